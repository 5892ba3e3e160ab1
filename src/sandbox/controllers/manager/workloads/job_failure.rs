//! What the failure of a pod means for its Job.
//!
//! See [Handling Pod and container
//! failures](https://kubernetes.io/docs/concepts/workloads/controllers/job/#handling-pod-and-container-failures).

use std::collections::BTreeSet;

use schedscope_api::objects::Pod;
use schedscope_api::workloads::{JobSpec, PodFailureRule};

use super::job_state::index_of;
use crate::controllers::manager::pods::is_collected;
use crate::store::node_state::has_lost_node;

/// The exit codes of a container that ends on SIGTERM, and of one that is killed after its grace period.
const SIGNAL_EXIT_CODES: [i32; 2] = [143, 137];
/// The exit code that the simulated kubelets report for a container that fails by itself.
const ERROR_EXIT_CODE: i32 = 1;

/// Why a Job fails. The variants are named as the reasons of its `Failed` condition.
#[derive(Clone, Debug, PartialEq, Eq, strum::IntoStaticStr)]
pub enum JobFailure {
    /// It has more failures than this `backoffLimit`.
    BackoffLimitExceeded(i32),
    /// It runs for longer than its `activeDeadlineSeconds`.
    DeadlineExceeded,
    /// A rule with the action `FailJob` matches one of its pods.
    PodFailurePolicy,
    /// More of its indexes have failed than this `maxFailedIndexes`.
    MaxFailedIndexesExceeded(i32),
    /// These indexes are not retried. The others continue, and the Job fails when they have finished.
    FailedIndexes(BTreeSet<i32>),
}

impl JobFailure {
    /// Whether the work of one of the Job's pods is left undone.
    pub fn abandons(&self, pod: &Pod) -> bool {
        match self {
            Self::FailedIndexes(indexes) => index_of(pod).is_some_and(|index| indexes.contains(&index)),
            _ => true,
        }
    }
}

/// The `action` of a rule of a `podFailurePolicy`. The mildest is first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::EnumString)]
pub(super) enum FailureAction {
    Ignore,
    Count,
    FailIndex,
    FailJob,
}

impl FailureAction {
    /// Returns the action of the first rule that matches a pod that has failed or was deleted. It is not known which
    /// signal ends a deleted pod, so the one with the harsher action counts.
    pub(super) fn for_pod(spec: &JobSpec, pod: &Pod) -> Self {
        let for_exit_code = |code| {
            let matching = spec.failure_rules().iter().filter(|rule| matches(rule, pod, code));
            matching.filter_map(|rule| rule.action.parse().ok()).next().unwrap_or(Self::Count)
        };

        if !pod.is_assigned() || has_lost_node(pod) || is_collected(pod) {
            // No kubelet reports an exit code.
            for_exit_code(None)
        } else if pod.status.phase == "Failed" {
            for_exit_code(Some(ERROR_EXIT_CODE))
        } else {
            let [terminated, killed] = SIGNAL_EXIT_CODES.map(Some).map(for_exit_code);
            terminated.max(killed)
        }
    }
}

/// Whether a rule matches a pod whose containers all have this exit code.
fn matches(rule: &PodFailureRule, pod: &Pod, exit_code: Option<i32>) -> bool {
    if let Some(requirement) = &rule.on_exit_codes {
        return exit_code
            .is_some_and(|code| requirement.values.contains(&code) == (requirement.operator == "In"));
    }

    rule.on_pod_conditions.iter().any(|pattern| {
        let status = pattern.status.as_deref().unwrap_or("True");
        pod.condition(&pattern.type_).is_some_and(|condition| condition.status == status)
    })
}
