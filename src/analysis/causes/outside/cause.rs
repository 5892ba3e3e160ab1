//! The list of causes outside the scheduler, with their stable codes.

use schedscope_api::finished_pod::{KubeletEviction, KubeletRejection, PodFailure};
use schedscope_api::inventory::{FailingContainer, Unprocessed, UnreadyContainer};
use schedscope_api::objects::NodeCondition;
use schedscope_api::startup::StartupError;
use schedscope_api::{Duration, NamespacedName, Str};

use super::preemption_loop::PreemptionLoop;
use super::queue::{SkippedRequeue, Starvation};
use super::resize::PendingResize;
use super::volume_in_use::VolumeInUse;

/// The time within which kube-scheduler retries an unschedulable pod without an event: 5 minutes, checked every 30 s.
pub(crate) const PERIODIC_RETRY: Duration = Duration::from_secs(330);

/// Why a pod is Pending, or is not created, if the scheduler's filters are not the cause.
#[derive(Clone, Debug, PartialEq, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum OutsideCause {
    /// The pod has scheduling gates.
    Gated {
        /// The gates. Never empty.
        gates: Vec<Gate>,
    },
    /// The operator of a schedscope scheduler holds the pod.
    Held {
        /// The message of the condition, which names the operator.
        message: String,
        /// The protected pod that it would have to evict, if the condition is that pod's.
        victim: Option<NamespacedName>,
    },
    /// The input has no sign of the scheduler that the pod names.
    SchedulerMissing {
        /// The pod's `schedulerName`.
        name: Str,
        /// The scheduler that was probably meant.
        nearest: Option<Str>,
    },
    /// The pod's scheduler runs, or may run, but has no profile in the simulation.
    OtherScheduler {
        /// The pod's `schedulerName`.
        name: Str,
        /// The message with which that scheduler rejected the pod.
        message: Option<String>,
    },
    /// The pod fits, but its scheduler has attempted no pod since this one was created.
    SchedulerDown {
        /// The pod's `schedulerName`.
        name: Str,
        /// The age of the pod or, if that is new, of the scheduler's expired Lease.
        waited: Duration,
        /// A kube-scheduler pod, if the input has such pods and none of them is ready.
        pod: Option<NamespacedName>,
        /// The holder of the scheduler's Lease, if that is being renewed.
        leader: Option<Str>,
    },
    /// schedscope holds the Lease of the pod's scheduler, and attempts no pod. Its operator has probably paused it.
    SchedulerPaused {
        /// The pod's `schedulerName`.
        name: Str,
        /// The holder of the Lease, which names the user and the host.
        leader: Str,
    },
    /// The pod fits, but its last attempt ended with an error.
    BindingFailed {
        /// The pod's `schedulerName`.
        name: Str,
        /// The scheduler's message.
        message: String,
    },
    /// The pod fits, but the cluster does not bind it, and the input shows no other cause.
    Unexplained {
        /// The pod's `schedulerName`.
        name: Str,
    },
    /// The pod fits on a node that became ready after its last attempt, and the next attempt is overdue.
    NotRetried {
        /// The node.
        node: Str,
        /// How long it has been ready.
        waited: Duration,
    },
    /// The pod fits, but the change that let it fit has not requeued it.
    RequeueSkipped(SkippedRequeue),
    /// The pod fits, but other pods take every scheduling cycle.
    Starved(Starvation),
    /// The pod preempts again and again.
    PreemptionLoop(PreemptionLoop),
    /// The scheduler has selected a node, and binds the pod once a volume is provisioned there.
    #[strum(serialize = "volume-provisioning")]
    Provisioning {
        /// The unbound claim.
        claim: NamespacedName,
        /// The selected node.
        node: Str,
        /// The provisioner, if the claim or its StorageClass names it.
        provisioner: Option<Str>,
        /// Whether the provisioner is a CSI driver that no CSINode lists.
        is_driver_missing: bool,
    },
    /// A volume that only one node can attach is in use on another node.
    VolumeInUse(VolumeInUse),
    /// A volume cannot be attached to the pod's node.
    #[strum(serialize = "volume-attach-failed")]
    VolumeAttach {
        /// The pod's node.
        node: Str,
        /// The error in the Event, if it is recognized.
        error: Option<StartupError>,
    },
    /// A volume cannot be mounted.
    #[strum(serialize = "volume-mount-failed")]
    VolumeMount {
        /// The pod's node.
        node: Str,
        /// The error in the Event, if it is recognized.
        error: Option<StartupError>,
    },
    /// An image cannot be pulled.
    #[strum(serialize = "image-pull")]
    Image {
        /// The container, with the error from its state or from an Event.
        container: UnreadyContainer,
        /// The image.
        image: Str,
    },
    /// A container cannot be created, usually because a ConfigMap or Secret is missing.
    #[strum(serialize = "container-config")]
    Configuration {
        /// The container, or `None` if a volume refers to the missing object.
        container: Option<Str>,
        /// The error, if it is recognized.
        error: Option<StartupError>,
    },
    /// The pod sandbox, which holds the pod's network, cannot be created.
    PodSandbox {
        /// The pod's node.
        node: Str,
        /// The error in the Event, if it is recognized.
        error: Option<StartupError>,
    },
    /// An init container fails or is still running.
    InitContainer(UnreadyContainer),
    /// The pod is bound to a node that is not ready.
    #[strum(serialize = "bound-node-not-ready")]
    NodeNotReady {
        /// The pod's node.
        node: Str,
        /// The node's Ready condition.
        condition: NodeCondition,
    },
    /// The pod is bound to a node that is not in the cluster.
    #[strum(serialize = "bound-node-missing")]
    NodeMissing {
        /// The pod's node.
        node: Str,
        /// Whether the input is known to have all nodes.
        is_certain: bool,
    },
    /// The pod is bound, and the input shows no error.
    Starting {
        /// The pod's node.
        node: Str,
        /// The waiting reason of a container, or `None` if the kubelet has reported none.
        reason: Option<Str>,
    },
    /// The pod has a node and is Pending, and the input lacks what its kubelet reports.
    NotStarted {
        /// The pod's node.
        node: Str,
    },
    /// The API server rejects the pods of a workload, so they do not exist.
    NotCreated(CreateFailure),
    /// The controller has not processed a workload, so its pods do not exist.
    ControllerInactive {
        /// The workload's kind.
        kind: Str,
        /// What it has not processed.
        change: Unprocessed,
    },
    /// A workload has fewer pods than replicas, and the input shows no reason.
    ReplicasMissing,
    /// The pod is deleted, and is not removed.
    Terminating {
        /// The pod's node.
        node: Str,
        /// What the removal waits for.
        block: TerminationBlock,
    },
    /// The pod is in the phase Running, and it or its node is not ready.
    NotReady {
        /// The pod's node.
        node: Str,
        /// Whether the node is ready, so that the fault is the pod's own.
        is_node_ready: bool,
        /// What the pod's status says about it.
        evidence: Unreadiness,
    },
    /// The pod runs, and its StatefulSet keeps failing to update or delete it.
    UpdateFailed {
        /// The reason of the StatefulSet's Event.
        reason: Str,
    },
    /// The kubelet has not admitted the pod.
    KubeletRejected {
        /// The pod's node.
        node: Str,
        /// The reason.
        rejection: KubeletRejection,
        /// The number of other pods of the same controller that it has rejected for that reason.
        n_others: usize,
        /// Whether the pod's template sets `nodeName`, if the input has a template.
        is_pinned: Option<bool>,
    },
    /// The kubelet has stopped the pod.
    KubeletEvicted {
        /// The pod's node.
        node: Str,
        /// The reason.
        eviction: KubeletEviction,
        /// The number of other pods of the same controller that it has evicted for that reason.
        n_others: usize,
    },
    /// The pod has ended without success for another reason.
    PodFailed(PodFailure),
    /// The pod runs, and its kubelet has not applied its new requests.
    ResizePending(PendingResize),
    /// A container has started on this node, and the kubelet still reports it as waiting, as it does during the hook.
    PostStartHook(Str),
}

/// What the removal of a deleted pod waits for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TerminationBlock {
    /// The node is unreachable, so its kubelet cannot confirm that the pod has stopped.
    NodeUnreachable,
    /// The grace period has ended, and this finalizer remains.
    Finalizer(Str),
    /// The grace period has ended, and the kubelet has not stopped the pod.
    Kubelet,
}

/// A scheduling gate of a pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gate {
    /// The gate's name.
    pub name: String,
    /// What is expected to remove the gate.
    pub owner: GateOwner,
    /// The queue in which the pod waits, if the gate's controller has queues.
    pub queue: Option<Str>,
}

/// What is expected to remove a scheduling gate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GateOwner {
    /// A well-known controller.
    Known(&'static KnownGate),
    /// The controller of the domain in the gate's name.
    Domain(Str),
    /// The name has no domain.
    Unknown,
}

/// A scheduling gate of a well-known controller.
#[derive(Debug, PartialEq, Eq)]
pub struct KnownGate {
    /// The gate's name.
    pub name: &'static str,
    /// The controller that adds and removes the gate.
    pub controller: &'static str,
    /// When the controller removes the gate, as a clause.
    pub condition: &'static str,
    /// The pod label that names the queue, if the controller has queues.
    pub queue_label: Option<&'static str>,
}

/// The API server's rejection of a pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CreateFailure {
    /// The API server's message, without the name of the pod.
    pub message: String,
    /// Whether the rejection is simulated. Otherwise the cluster has reported it.
    pub is_predicted: bool,
}

impl CreateFailure {
    /// Returns which admission plugin the message comes from.
    pub(crate) fn kind(&self) -> CreateFailureKind {
        let has_any = |phrases: [&str; 2]| phrases.iter().any(|phrase| self.message.contains(phrase));

        if has_any(["exceeded quota", "failed quota"]) {
            CreateFailureKind::Quota
        } else if has_any([" usage per ", " limit to request ratio per "]) {
            CreateFailureKind::LimitRange
        } else {
            CreateFailureKind::Other
        }
    }
}

/// What has rejected the creation of a pod. It converts into the code of the cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub(crate) enum CreateFailureKind {
    Quota,
    LimitRange,
    #[strum(serialize = "create-failed")]
    Other,
}

impl OutsideCause {
    /// Every value of [`Self::code`].
    pub const CODES: &[&str] = &[
        "gated",
        "held",
        "scheduler-missing",
        "other-scheduler",
        "scheduler-down",
        "scheduler-paused",
        "binding-failed",
        "unexplained",
        "not-retried",
        "requeue-skipped",
        "starved",
        "preemption-loop",
        "volume-provisioning",
        "volume-in-use",
        "volume-attach-failed",
        "volume-mount-failed",
        "image-pull",
        "container-config",
        "pod-sandbox",
        "init-container",
        "bound-node-not-ready",
        "bound-node-missing",
        "starting",
        "not-started",
        "quota",
        "limit-range",
        "create-failed",
        "controller-inactive",
        "terminating",
        "not-ready",
        "update-failed",
        "replicas-missing",
        "kubelet-rejected",
        "kubelet-evicted",
        "pod-failed",
        "resize-pending",
        "post-start-hook",
    ];

    /// Returns whether a ResourceQuota prevents the creation of the pod.
    pub(crate) fn is_quota(&self) -> bool {
        matches!(self, Self::NotCreated(failure) if failure.kind() == CreateFailureKind::Quota)
    }

    /// Returns whether the details are in the Events of a bound pod, and no fix can be simulated.
    pub(crate) const fn is_in_events(&self) -> bool {
        matches!(
            self,
            Self::NodeMissing { .. }
                | Self::NodeNotReady { .. }
                | Self::NotStarted { .. }
                | Self::PodSandbox { .. }
                | Self::Starting { .. }
                | Self::VolumeAttach { .. }
                | Self::VolumeMount { .. }
        )
    }

    /// Returns the stable code of the cause.
    pub fn code(&self) -> &'static str {
        match self {
            Self::NotCreated(failure) => failure.kind().into(),
            _ => self.into(),
        }
    }
}

/// What the status of a running pod says about why it is not ready.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unreadiness {
    /// The runtime cannot start the process of the container with this name.
    StartError(Str),
    /// A container does not run, or does not pass a probe.
    Container(FailingContainer),
    /// No container explains it, as for a readiness gate.
    Condition {
        /// The reason of the Ready condition, which may be empty.
        reason: String,
        /// Its message, which may be empty.
        message: String,
    },
}
