//! The query and the result of a search for fixes.

use std::num::NonZeroUsize;

use serde::Serialize;
use serde_json::Value;

use schedscope_api::distribution::Distribution;
use schedscope_api::hidden::one_line;
use schedscope_api::shell::{ConnectionFlags, ShellCommand, UnsafeArgument};
use schedscope_api::{NamespacedName, Str};
use schedscope_sandbox::edit::Edit;

use super::change::{Change, Risk};
use super::consequence::{Consequence, FixFailure};
use super::remedies::Advice;
use super::step::FixStep;
use crate::analysis::StopReason;
use crate::autoscaling::PoolAnswer;
use crate::causes::{Cause, WorkloadName};
use crate::diagnosis::Diagnosis;
use crate::evidence::Evidence;
use crate::explain::Summary;
use crate::instruction::NextStep;
use crate::warnings::{Checked, Warnings};

/// The number of fixes to report, unless the user asks for another.
pub const DEFAULT_MAX_FIXES: NonZeroUsize = NonZeroUsize::new(3).expect("it is not zero");

/// Searches for fixes for a pod and its workload. Progress is the number of simulations. A canceled search
/// returns the fixes verified until then.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FixQuery {
    /// The pod.
    pub pod: NamespacedName,
    /// Whether the pod was created for the analysis, so that a fix changes its manifest and not the cluster.
    pub is_hypothetical: bool,
    /// Maximum number of fixes.
    pub max_fixes: usize,
}

impl FixQuery {
    /// Creates a search for a pod of the cluster.
    pub const fn new(pod: NamespacedName) -> Self {
        Self { pod, is_hypothetical: false, max_fixes: DEFAULT_MAX_FIXES.get() }
    }
}

/// A set of changes after which all pods of the workload run in the simulation.
#[derive(Clone, Debug, PartialEq)]
pub struct Fix {
    /// The changes.
    pub changes: Vec<Change>,
    /// The highest risk of the changes and their consequences.
    pub risk: Risk,
    /// The state of the workload after the steps.
    pub result: FixResult,
    /// What else happens, highest risk first.
    pub consequences: Vec<Consequence>,
    /// Remarks on the changes that no simulation can verify.
    pub notes: Vec<Advice>,
    /// The steps, in order.
    pub steps: Vec<FixStep>,
    /// The same changes for the user's manifests.
    pub snippets: Vec<Snippet>,
    /// Why the result may not hold in the cluster.
    pub(super) warnings: Warnings,
    /// The nodes that the autoscalers add after the steps.
    pub(super) new_nodes: Vec<Edit>,
}

impl Fix {
    /// Returns a one-line summary of the changes.
    pub fn title(&self) -> String {
        title(&self.changes)
    }

    /// Returns the fix as a single sandbox edit.
    pub fn edit(&self) -> Edit {
        Edit::Batch {
            description: self.title(),
            edits: self.steps.iter().flat_map(FixStep::edits).chain(self.new_nodes.clone()).collect(),
        }
    }

    /// Returns what the user does, in order.
    ///
    /// If a step is destructive, consecutive commands become one `&&` chain. Nothing is then deleted after a failure,
    /// even by a caller that ignores exit codes.
    pub fn actions(&self) -> Vec<FixAction<'_>> {
        let is_chained = self.steps.iter().any(FixStep::is_destructive);
        let mut actions: Vec<FixAction<'_>> = Vec::new();
        for step in &self.steps {
            let Some(command) = step.command() else {
                actions.push(FixAction::Manual(step));
                continue;
            };
            let command = match actions.pop_if(|last| is_chained && matches!(last, FixAction::Run(_))) {
                Some(FixAction::Run(chain)) => chain.and_then(command),
                _ => command,
            };
            actions.push(FixAction::Run(command));
        }
        actions
    }

    /// Returns one shell line for each action that is a command, for the cluster that `connection` selects.
    ///
    /// # Errors
    /// Returns an error if an argument cannot be printed safely. No lines are returned then, because a
    /// partial fix is not a fix.
    pub fn commands(&self, connection: &ConnectionFlags) -> Result<Vec<String>, UnsafeArgument> {
        let line = |action: &FixAction<'_>| match action {
            FixAction::Run(command) => Some(command.line(connection)),
            FixAction::Manual(_) => None,
        };
        self.actions().iter().filter_map(line).collect()
    }
}

/// One thing that the user does to apply a fix.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FixAction<'a> {
    /// Runs the commands of one or more steps.
    Run(ShellCommand),
    /// Performs a step that has no command.
    Manual(&'a FixStep),
}

fn title(changes: &[Change]) -> String {
    let mut title = changes.iter().map(Change::to_string).collect::<Vec<_>>().join("; ");
    if let Some(first) = title.get_mut(..1) {
        first.make_ascii_uppercase();
    }
    one_line(&title)
}

/// The state of a workload after a fix.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FixResult {
    /// The workload, or the pod if it has no controller.
    pub workload: WorkloadName,
    /// The number of its pods, all of which have a node.
    pub n_pods: usize,
    /// The Pending pod and its node, unless the fix replaces it by a pod with another name.
    pub placement: Option<(NamespacedName, Str)>,
    /// For a fix of a placement, the result of each run in which the pods meet their rules. Otherwise empty.
    pub distributions: Vec<Distribution>,
    /// For a fix of a placement, the result of its first run for the pods' other rules. It makes none of them worse.
    pub other_rules: Vec<RuleResult>,
}

/// How a placement does by one rule. Field names are the keys of its JSON form.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RuleResult {
    /// The rule as a noun phrase.
    pub rule: String,
    /// The pods, over the topology of the rule.
    pub distribution: Distribution,
    /// Whether the placement meets it.
    pub is_met: bool,
}

/// The fields to change in one manifest, as a strategic merge patch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Snippet {
    /// The object.
    pub object: WorkloadName,
    /// The fields. A null value removes a field.
    pub fields: Value,
    /// Whether the fields are relative to the pod spec, because its place in the object is unknown.
    pub is_pod_spec: bool,
    /// Whether the object may exist only in the user's manifest, so that no command can change it.
    pub may_be_unapplied: bool,
}

/// A set of changes that was considered and is not a fix.
#[derive(Clone, Debug, PartialEq)]
pub struct RejectedFix {
    /// The changes.
    pub changes: Vec<Change>,
    /// The reason.
    pub failure: FixFailure,
}

impl RejectedFix {
    /// Returns a one-line summary of the changes.
    pub fn title(&self) -> String {
        title(&self.changes)
    }
}

/// The result of a search for fixes.
#[derive(Clone, Debug, PartialEq)]
pub struct FixReport {
    /// The pod of the query.
    pub queried: NamespacedName,
    /// The same pod or, if the simulation schedules it but not all pods of its workload, one of those.
    pub pod: NamespacedName,
    /// The pod's top controller, or the pod if it has none.
    pub workload: WorkloadName,
    /// Whether the pod has a node in the input, and not only in the simulation.
    pub is_bound: bool,
    /// Whether the cause is that of pods which the workload lacks, and not that of `pod`.
    pub lacks_pods: bool,
    /// The pod's state without any change.
    pub diagnosis: Diagnosis,
    /// The same state in words.
    pub summary: Summary,
    /// The verified fixes, best first.
    pub fixes: Vec<Fix>,
    /// What else follows from the evidence. Without that or a fix, one step has only a command.
    pub next_steps: Vec<NextStep>,
    /// What else may help. It is not verified.
    pub advice: Vec<Advice>,
    /// The changes that failed verification.
    pub rejected: Vec<RejectedFix>,
    /// Why the search stopped before it had tried all candidates, if it did.
    pub stopped_early: Option<StopReason>,
    /// Why the result may not hold in the cluster.
    pub warnings: Warnings,
}

impl FixReport {
    /// Returns why the pod is Pending, or `None` if it needs no fix.
    pub fn cause(&self) -> Option<&Cause> {
        self.diagnosis.cause()
    }

    /// Returns whether all pods of the workload have nodes, but miss a placement rule.
    pub fn is_misplaced(&self) -> bool {
        self.summary.placement.as_ref().is_some_and(|placement| placement.cause.is_some())
    }

    /// Returns whether the pod only has to wait for an autoscaler.
    pub fn awaits_node(&self) -> bool {
        self.diagnosis.pools.first().is_some_and(PoolAnswer::is_promising)
    }

    /// Returns whether the pod awaits a node, or its cause ends by itself and has not lasted longer than is normal.
    pub fn only_waits(&self) -> bool {
        self.awaits_node()
            || self.cause().is_some_and(Cause::ends_with_termination)
            || self.diagnosis.evidence.iter().any(Evidence::is_normal_wait)
    }

    /// Returns whether the pod needs a fix in the cluster, or `None` if that is unknown.
    pub fn needs_fix(&self) -> Option<bool> {
        let is_blocked = self.cause().is_some() && !self.only_waits();
        Checked::new(is_blocked || self.is_misplaced(), &self.warnings).verdict()
    }
}
