//! Capacity analysis: schedules copies of a pod in a cloned sandbox until one is unschedulable.
//!
//! This is the approach of the kubernetes-sigs cluster-capacity tool. The result comes from scheduling rather
//! than arithmetic, so every constraint applies. Pods that are already pending are scheduled first, as they
//! would be in the cluster.

pub mod json;
mod report;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::objects::{Labels, Pod};
use schedscope_api::{Duration, NamespacedName, Str};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::pod_replacement::{copy_own_claims, recreated_pod};
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::run::run_with_observer;
use schedscope_sandbox::store::ApiError;
use schedscope_scheduler::full_evaluation::{PodEvaluation, Rejection};

pub use self::report::{CapacityNode, CapacityReason, CapacityReport};
use crate::analysis::{Analysis, AnalysisError, StopReason, require_profile};
use crate::causes::unknown_cause;
use crate::cluster::ClusterState;
use crate::rollout::working_copy;
use crate::subject::{Subject, SubjectError};
use crate::traces::{FilterSummary, failure_message};
use crate::warnings::{Action, Answer, Aspect, StatedOutcome, Warnings};
use crate::whatif::limits_of_copies;

/// The number of copies at which the count stops, unless the user asks for another.
pub const DEFAULT_MAX_REPLICAS: usize = 100_000;

/// Answers `capacity` in every front end. `subject` is the result of resolving a name in `cluster`, because a pod that
/// admission denies has an answer too.
///
/// # Errors
/// Returns any other error of `subject`, and those of [`Analysis::run`].
pub fn capacity<E: From<SubjectError> + From<AnalysisError>>(
    mut cluster: Sandbox,
    subject: Result<Subject, SubjectError>,
    may_preempt: bool,
    max_replicas: usize,
    job: &JobHandle,
) -> Result<CapacityReport, E> {
    let pod = match subject {
        Err(SubjectError::Denied(key, denial)) => {
            return Ok(CapacityReport { denial: Some(*denial), ..CapacityReport::new(key, may_preempt) });
        }
        subject => subject?.take_template(&mut cluster)?,
    };

    if !cluster.scheduler().has_profile(&pod.spec.scheduler_name) {
        let report = CapacityReport::new(pod.key(), may_preempt);
        let warnings = Answer::for_pod(&cluster, pod, StatedOutcome::Counted).warnings();
        return Ok(CapacityReport { is_evaluated: false, warnings, ..report });
    }
    Ok(CapacityQuery { pod, may_preempt, max_replicas }.run(&cluster, job)?)
}

/// Counts how many more copies of a pod fit. Progress is the number of copies scheduled.
#[derive(Clone, Debug)]
pub struct CapacityQuery {
    /// The pod to make copies of.
    pub pod: Arc<Pod>,
    /// Whether copies may preempt.
    pub may_preempt: bool,
    /// Maximum number of copies to schedule.
    pub max_replicas: usize,
}

impl Analysis for CapacityQuery {
    type Report = CapacityReport;

    fn run(self, base: &Sandbox, job: &JobHandle) -> Result<CapacityReport, AnalysisError> {
        require_profile(base, &self.pod)?;

        let mut sandbox = working_copy(base);
        run_with_observer(&mut sandbox, Duration::ZERO, &mut |_, _| true)?;
        sandbox.suspend_owners(&self.pod);

        let start = sandbox.clone();
        let before = &start.api().objects().pods;
        let mut report = CapacityReport::new(self.pod.key(), self.may_preempt);
        report.n_pending_before = sandbox.scheduler().n_unscheduled();

        let mut copies: Vec<Arc<Pod>> = Vec::new();
        let mut rejected = None;
        for name in unused_names(&sandbox, &self.pod) {
            if copies.len() >= self.max_replicas {
                report.stopped_early = Some(StopReason::ReplicaLimit);
                break;
            }
            if job.report(copies.len(), 0).is_err() {
                report.stopped_early = Some(StopReason::Canceled);
                break;
            }

            let mut pod = replica(&self.pod, name, self.may_preempt);
            let key = pod.key();
            let created = sandbox.apply_external_change(|api, now| {
                copy_own_claims(api, &self.pod, &mut pod, now)?;
                api.create(pod.into(), now)
            });
            sandbox.api().quota.check()?;
            if let Err(ApiError::Forbidden { denial, .. }) = created {
                report.denial = Some(*denial);
                break;
            }
            created.map_err(|error| AnalysisError::CreatePod(error.into()))?;

            if self.may_preempt {
                run_with_observer(&mut sandbox, Duration::ZERO, &mut |_, _| true)?;
            } else {
                settle(&mut sandbox, &key);
            }

            let Some(pod) = sandbox.api().objects().pods.get(&key) else { break };
            if !pod.is_assigned() {
                rejected = Some(Arc::clone(pod));
                break;
            }
            if let Some(failure) = sandbox.start_failure(&key) {
                report.message = format!("it is bound to {}, but {failure}", pod.spec.node_name);
                break;
            }
            copies.push(Arc::clone(pod));
        }

        sandbox.api().quota.check()?;
        if self.may_preempt {
            let after = &sandbox.api().objects().pods;
            // Do not count copies that were later preempted.
            copies.retain(|copy| is_running(after.get(&copy.key())));
            // The replacement of a StatefulSet's pod has the same name.
            let stopped = after.changes_since(before).filter(|it| {
                let same = it.new.filter(|new| it.old.is_some_and(|old| old.uid() == new.uid()));
                is_running(it.old) && !is_running(same)
            });
            report.evicted = stopped.map(|change| change.key.clone()).collect();
        }

        report.n = copies.len();
        let examples = BTreeMap::from_iter(copies.iter().map(|copy| (&copy.spec.node_name, copy)));
        let workload = ClusterState::of(&sandbox).replica_owner(&self.pod);
        let limits = limits_of_copies(&start, &sandbox, &workload, examples.into_values());

        let mut by_node: BTreeMap<Str, usize> = BTreeMap::new();
        for copy in copies {
            *by_node.entry(copy.spec.node_name.clone()).or_default() += 1;
        }
        let has_no_copy = report.n == 0 && rejected.is_some();
        if has_no_copy && let Some(cause) = unknown_cause(ClusterState::of(&sandbox), &self.pod) {
            report.message = cause.to_string();
        } else {
            add_node_results(&sandbox, rejected.as_ref(), by_node, &mut report);
        }

        report.warnings = warnings(&sandbox, self.pod, &report, rejected);
        if report.n > 0 {
            report.warnings.add_limits(limits, sandbox.inventory());
        }
        Ok(report)
    }
}

/// Returns the warnings for the copies of a pod, given the first copy that was rejected.
fn warnings(
    sandbox: &Sandbox,
    pod: Arc<Pod>,
    report: &CapacityReport,
    rejected: Option<Arc<Pod>>,
) -> Warnings {
    let subject = match rejected {
        Some(copy) if report.n == 0 => (copy, StatedOutcome::Unschedulable),
        _ => (pod, StatedOutcome::Counted),
    };

    let mut aspects = vec![Aspect::Replicas];
    if report.n == 0 && report.denial.is_some() {
        aspects.push(Aspect::Certain);
    }

    let copy = Arc::clone(&subject.0);
    let mut actions = vec![Action::CountsPods];
    if report.n > 0 {
        actions.extend([Action::Creates(&copy), Action::Binds(&copy)]);
    }
    Answer { sandbox, pods: vec![subject], aspects }.warnings_after(&actions)
}

/// Runs scheduling cycles until the outcome of a pod that does not preempt is decided.
fn settle(sandbox: &mut Sandbox, key: &NamespacedName) {
    let uid = sandbox.api().objects().pods.unassigned().get(key).map(|pod| pod.uid().clone());
    let Some(uid) = uid else { return };

    let mut n_steps = 2 * sandbox.scheduler().n_pending() + 8;
    let is_decided = |sandbox: &Sandbox| {
        !sandbox.api().objects().pods.unassigned().contains_key(key)
            || sandbox.scheduler().last_message(&uid).is_some()
    };
    while n_steps > 0 && !is_decided(sandbox) {
        n_steps -= 1;
        if sandbox.step_cycle() {
            continue;
        }
        if sandbox.is_settled() || !sandbox.advance_to_next_timeout() {
            return;
        }
    }
}

fn is_running(pod: Option<&Arc<Pod>>) -> bool {
    pod.is_some_and(|pod| pod.is_assigned() && !pod.is_terminating())
}

fn unused_names(sandbox: &Sandbox, pod: &Pod) -> impl Iterator<Item = Str> + use<> {
    let others = sandbox.api().objects().pods_in(&pod.metadata.namespace);
    let taken: BTreeSet<Str> = others.map(|other| other.metadata.name.clone()).collect();
    let base = pod.metadata.name.clone();
    (1..u64::MAX).map(move |n| Str::from(format!("{base}-{n}"))).filter(move |name| !taken.contains(name))
}

fn replica(pod: &Pod, name: Str, may_preempt: bool) -> Pod {
    let mut copy = recreated_pod(pod, name);
    copy.metadata.annotations = Labels::default();
    if !may_preempt {
        copy.spec.preemption_policy = Some("Never".to_owned()).into();
    }
    copy
}

/// Adds the per-node results and rejection reasons to the report.
fn add_node_results(
    sandbox: &Sandbox,
    rejected: Option<&Arc<Pod>>,
    mut by_node: BTreeMap<Str, usize>,
    report: &mut CapacityReport,
) {
    let evaluation = rejected.and_then(|pod| sandbox.scheduler().evaluate_fully(pod, None));
    if let Some(evaluation) = &evaluation
        && let Some(pod) = rejected
    {
        report.message = failure_message(sandbox.scheduler(), pod, &evaluation.trace);
        report.reasons = limiting_reasons(evaluation);
        for node in &evaluation.nodes {
            let mut stopped_by = Vec::new();
            for Rejection { plugin, status, .. } in node.rejections.iter() {
                stopped_by
                    .extend(status.reasons().iter().map(|reason| ((*plugin).to_owned(), reason.clone())));
            }
            let n = by_node.remove(&node.node).unwrap_or_default();
            report.nodes.push(CapacityNode { node: node.node.clone(), n, stopped_by });
        }
    }

    let rest = by_node.into_iter();
    report.nodes.extend(rest.map(|(node, n)| CapacityNode { node, n, stopped_by: Vec::new() }));
    report.nodes.sort_by(|a, b| b.n.cmp(&a.n).then_with(|| a.node.cmp(&b.node)));
}

/// Returns the reasons for which nodes are rejected, most limiting first.
fn limiting_reasons(evaluation: &PodEvaluation) -> Vec<CapacityReason> {
    let has_one_reason = |position: usize| match &*evaluation.nodes[position].rejections {
        [only] => only.status.reasons().len() == 1,
        _ => false,
    };

    let mut by_reason = FilterSummary::of_evaluation(evaluation).by_reason();
    by_reason.retain(|it| !it.reason.as_str().is_empty());
    let reasons = by_reason.into_iter().map(|it| CapacityReason {
        plugin: it.plugin.to_owned(),
        n_nodes: it.positions.len(),
        n_alone: it.positions.iter().filter(|position| has_one_reason(**position)).count(),
        reason: it.reason,
    });

    let mut reasons: Vec<CapacityReason> = reasons.collect();
    reasons.sort_by(|a, b| {
        b.n_nodes.cmp(&a.n_nodes).then(b.n_alone.cmp(&a.n_alone)).then_with(|| a.reason.cmp(&b.reason))
    });
    reasons
}
