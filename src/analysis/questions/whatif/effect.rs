//! What a change does to one pod.

use schedscope_api::{NamespacedName, Str};

use super::problem_cause::ProblemCause;
use crate::causes::{Cause, WorkloadName};

/// What happens to a pod because of a change. The variants are ordered by severity, worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum PodOutcome {
    /// A drain cannot remove the pod from its node.
    Blocked,
    /// The pod's replacement, or a new pod, fits on no node.
    Pending,
    /// Admission rejects the pod's replacement.
    Rejected,
    /// The pod is evicted, or its node or its Job fails, and no controller recreates it.
    Lost,
    /// The pod's replacement, or a new pod, has a node and does not become ready.
    NotReady,
    /// A pod with a higher priority preempts the pod.
    Preempted,
    /// The pod's replacement runs on a drained node.
    Returns,
    /// The pod is evicted, and the behavior of its controller is unknown. The node or cause is that of a copy.
    ReplacementUnknown,
    /// The pod needs a node from a scheduler that is not simulated.
    NotEvaluated,
    /// The pod is Pending, and is scheduled only without the change.
    Displaced,
    /// The pod is Pending with and without a change that makes nodes available.
    StillPending,
    /// The pod is a placeholder, and is preempted or finds no room.
    Yields,
    /// The pod exists only for a node that is drained or lost, although it is not of a DaemonSet.
    StopsWithNode,
    /// The pod is evicted and its replacement is scheduled.
    Moved,
    /// The pod is deleted or updated, and its replacement is scheduled.
    Replaced,
    /// The pod is Pending, and is scheduled only with the change.
    Scheduled,
    /// The pod is new and is scheduled.
    Added,
    /// The pod is deleted on purpose, or with the node that it belongs to.
    Removed,
}

impl PodOutcome {
    /// Returns the stable name in JSON output.
    pub fn code(self) -> &'static str {
        self.into()
    }
}

/// A pod that a change affects.
#[derive(Clone, Debug, PartialEq)]
pub struct PodEffect {
    /// The pod, by its name before the change if it existed.
    pub pod: NamespacedName,
    /// The pod that replaces it in the simulation.
    pub replacement: Option<NamespacedName>,
    /// The controller of which the pod is a replica.
    pub workload: WorkloadName,
    /// What happens to the pod.
    pub outcome: PodOutcome,
    /// The pod's node without the change.
    pub from: Option<Str>,
    /// The node of the pod or its replacement with the change.
    pub to: Option<Str>,
    /// Why the pod or its replacement is Pending. In a large report, only the first pods have one.
    pub cause: Option<Cause>,
    /// kube-scheduler's message, if the pod or its replacement is Pending.
    pub message: Option<String>,
    /// What else keeps the pod from running again.
    pub other_cause: Option<ProblemCause>,
    /// Whether the simulation made up the name in `pod`.
    pub has_generated_name: bool,
    /// Whether the effect is part of a rollout, whose status accounts for it.
    pub is_in_rollout: bool,
}

impl PodEffect {
    /// Creates an effect without a replacement, nodes or reasons.
    pub const fn new(pod: NamespacedName, workload: WorkloadName, outcome: PodOutcome) -> Self {
        Self {
            pod,
            replacement: None,
            workload,
            outcome,
            from: None,
            to: None,
            cause: None,
            message: None,
            other_cause: None,
            has_generated_name: false,
            is_in_rollout: false,
        }
    }

    /// Returns the name under which the user knows the pod. That of a new replica is its workload's, with `-*`.
    pub fn known_name(&self) -> NamespacedName {
        let NamespacedName { namespace, name } = &self.workload.key;
        if self.has_generated_name {
            NamespacedName::new(namespace.clone(), format!("{name}-*"))
        } else {
            self.pod.clone()
        }
    }

    /// Returns the name of the pod, or of its replacement, after the change.
    pub fn current(&self) -> &NamespacedName {
        self.replacement.as_ref().unwrap_or(&self.pod)
    }

    /// Whether the pod does not run after the change, or is disrupted although the change is not about it.
    pub const fn is_harmful(&self) -> bool {
        use PodOutcome::{Lost, NotReady, Pending, Preempted, Rejected, ReplacementUnknown, Returns};
        !self.is_in_rollout
            && match self.outcome {
                Pending | Rejected | Lost | Preempted | Returns => true,
                NotReady => !matches!(self.other_cause, Some(ProblemCause::Crashes)),
                // Whether or not the controller recreates the pod, it does not run.
                ReplacementUnknown => self.to.is_none(),
                _ => false,
            }
    }
}
