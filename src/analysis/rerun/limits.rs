//! What a rerun cannot take from its recording.

use std::collections::BTreeMap;

use schedscope_api::NamespacedName;
use schedscope_api::inventory::{IgnoredInput, InputPart};
use schedscope_api::summary::counted;

use crate::wording::first_and_more;

/// Maximum number of pods that a warning names.
const MAX_NAMED_PODS: usize = 3;

/// A kind of recorded input that a rerun does not repeat.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::Display)]
pub enum Omission {
    /// What changed in a gap is applied at its end.
    #[strum(to_string = "gaps in the recording")]
    Gap,
    /// The rerun keeps its own configuration.
    #[strum(to_string = "configuration changes")]
    Configuration,
    /// A selected node, an aborted cycle or a held pod.
    #[strum(to_string = "decisions of the operator")]
    Operator,
    /// A rerun calls no extender.
    #[strum(to_string = "extender responses")]
    Extender,
    /// An object that is not valid in the state of the rerun.
    #[strum(to_string = "objects that the sandbox rejects")]
    Rejected,
    /// A pod that a controller created when another completed, which it never does in the rerun.
    #[strum(to_string = "pods that follow a pod that has not completed")]
    Successor,
}

/// A kind of input that a rerun repeats at its recorded time, although it may depend on where the pods ran.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FixedInput {
    /// A node is added or deleted, which an autoscaler might have decided otherwise.
    NodeChange,
    /// A node is cordoned, and no pod is evicted from it. The drain of an empty node looks the same.
    Cordon,
    /// A pod that has a controller is deleted, perhaps because other pods have become ready or have failed.
    ReplicaDeletion,
    /// A Job creates a pod long after another has ended, as it does after the backoff for a failure.
    JobRetry,
    /// A PodDisruptionBudget gets a new status, which counts the pods of the recording.
    BudgetUpdate,
}

impl FixedInput {
    fn note(self, count: usize) -> String {
        let (noun, what, limit) = match self {
            Self::NodeChange => {
                ("node", "added or deleted at the recorded times", "a rerun has no autoscaler")
            }
            Self::Cordon => {
                ("node", "cordoned without an eviction", "if that was a drain, a rerun does not repeat it")
            }
            Self::ReplicaDeletion => (
                "pod",
                "of workloads deleted at the recorded times",
                "a rollout or a failing Job does not wait for the pods of a rerun",
            ),
            Self::JobRetry => (
                "pod",
                "of Jobs created at the recorded times",
                "a retry does not wait for the failure in a rerun",
            ),
            Self::BudgetUpdate => (
                "update",
                "of PodDisruptionBudgets repeated",
                "their status does not count the pods of a rerun",
            ),
        };
        format!("{} {what}: {limit}", counted(count, noun))
    }
}

/// The respects in which a rerun may differ from what would have happened.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RerunLimits {
    /// The number of omitted inputs of each kind.
    pub omitted: BTreeMap<Omission, usize>,
    /// The number of inputs of each kind that keep their recorded time.
    pub fixed: BTreeMap<FixedInput, usize>,
    /// The pods that may complete, and that run for longer than the recording shows. They never complete in the rerun.
    pub unknown_run_times: Vec<NamespacedName>,
    /// Whether a pod that the recording has bound is Pending at the end of the rerun.
    pub leaves_pods_pending: bool,
}

impl RerunLimits {
    pub(super) fn omit(&mut self, omission: Omission) {
        *self.omitted.entry(omission).or_default() += 1;
    }

    pub(super) fn repeat(&mut self, input: FixedInput, count: usize) {
        if count > 0 {
            *self.fixed.entry(input).or_default() += count;
        }
    }

    /// Returns one line for each kind of input that is not repeated as it would have happened.
    pub fn notes(&self) -> Vec<String> {
        let omitted = self.omitted.iter().map(|(kind, n)| format!("left out: {kind} ({n})"));
        omitted.chain(self.fixed.iter().map(|(kind, n)| kind.note(*n))).collect()
    }

    /// Returns the warning about unknown run times, if there are any. `name` is that of the configuration.
    pub fn warning(&self, name: &str) -> Option<IgnoredInput> {
        if self.unknown_run_times.is_empty() {
            return None;
        }

        let message = format!(
            "With {name}, {} longer than the recording shows, and may have completed earlier: {}.",
            match self.unknown_run_times.len() {
                1 => "1 pod runs".to_owned(),
                n => format!("{n} pods run"),
            },
            first_and_more(self.unknown_run_times.iter(), MAX_NAMED_PODS)
        );
        let part = InputPart::RunTimes { is_decisive: self.leaves_pods_pending };
        Some(IgnoredInput { part, source: name.to_owned(), message })
    }
}
