//! The closed list of reasons for which a change does harm, with their stable codes.

use std::sync::Arc;

use schedscope_api::NamespacedName;
use schedscope_api::autoscaling::GroupId;
use schedscope_api::webhooks::PodWebhook;
use schedscope_sandbox::controllers::kubelet_admission::StartFailure;
use schedscope_sandbox::workloads::JobFailure;

use super::budgets::Blocker;
use crate::causes::Cause;
use crate::cluster::control_plane::ComponentState;
use crate::limits::Limit;

/// Why a change harms a workload or one of its pods.
#[derive(Clone, Debug, PartialEq, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum ProblemCause {
    /// The drain cannot remove a pod.
    Blocker(Blocker),
    /// A component of the control plane is down.
    ControlPlane(ComponentState),
    /// The workload has one ready pod.
    SingleReplica,
    /// All of its ready pods are on the node or in the zone.
    Colocated {
        /// Their number.
        n_pods: usize,
        /// Whether they are there against a rule of their own.
        has_unmet_rule: bool,
    },
    /// Nothing recreates the pod.
    NotReplaced,
    /// A pod fits on no node. A large report has the cause of only the first pods.
    Unschedulable(Option<Box<Cause>>),
    /// A pod waits for a new node of this pool.
    NewNode(GroupId),
    /// The pod selects only nodes that the changes make unavailable.
    NoSelectedNode,
    /// Only the nodes that the changes make unavailable have a resource that the pod requests.
    NoNodeWithResource,
    /// The changes make all nodes unavailable.
    NoNode,
    /// No controller runs that could replace the pod.
    NoControllers,
    /// No scheduler runs that could find a node for it.
    NoScheduler,
    /// This webhook for bindings fails closed, and has no ready pod.
    BindingWebhook(Arc<PodWebhook>),
    /// The pod is created during the change, and takes the room that a later pod of higher priority needs.
    ScheduledFirst,
    /// The pod tolerates its unreachable node, so it is never evicted.
    NotEvicted,
    /// The controller waits for the pod's deletion, which no kubelet confirms.
    DeletionUnconfirmed,
    /// The StatefulSet waits for its pods with lower ordinals.
    LowerOrdinals,
    /// The pod's Job fails, or its index in the Job does.
    JobFails(JobFailure),
    /// The replacement's ReadWriteOnce volume is attached to another node.
    VolumeAttached,
    /// This claim is being deleted, and exists only as long as the pod uses it.
    ClaimDeleted(NamespacedName),
    /// The pod fails in the input, and so does its identical replacement.
    Crashes,
    /// The replacement is scheduled on an unreachable node.
    NodeUnreachable,
    /// The kubelet does not start the replacement or the new pod.
    CannotStart(StartFailure),
    /// Admission rejects a pod, with this error.
    Rejected(String),
    /// A pod of higher priority takes a pod's place.
    Preempted,
    /// A replacement goes to the drained node.
    Returns,
    /// Its rollout does not finish.
    RolloutStalls,
    /// The pod's controller or scheduler is not simulated.
    NotSimulated,
    /// Something that is not simulated can turn a pass into a failure.
    Limit(Limit),
    /// The what-if has no verdict, with the headline of its warnings or with its error.
    Inconclusive(String),
}

impl ProblemCause {
    /// Returns the stable name in JSON output, by which the problems of an audit are grouped.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Blocker(blocker) => blocker.code(),
            Self::Unschedulable(cause) => cause.as_deref().map_or("unschedulable", Cause::code),
            Self::Limit(limit) => limit.code(),
            _ => self.into(),
        }
    }

    /// Whether it only follows from [`Self::ControlPlane`], which is then the only problem.
    pub(crate) const fn is_due_to_control_plane(&self) -> bool {
        matches!(self, Self::NoControllers | Self::NoScheduler)
    }
}
