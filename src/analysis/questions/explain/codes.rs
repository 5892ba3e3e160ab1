//! The closed lists of values in the explanation report. In JSON, a variant is its name in kebab case.

use serde::Serialize;

/// The scheduling status of a pod.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum PodStatus {
    /// The pod is on a node or is being bound to one.
    Placed,
    /// A scheduling cycle would find a node for the pod now.
    WouldBePlaced,
    /// No node is feasible.
    Pending,
    /// A PreEnqueue plugin gates the pod.
    Gated,
    /// The pod is reserved on a node and waiting at Permit.
    WaitingAtPermit,
    /// The pod's `schedulerName` matches no profile.
    #[default]
    Ignored,
    /// A scheduling cycle for the pod fails with an error.
    Error,
    /// The pod was preempted, or its kubelet has evicted it.
    Evicted,
    /// The pod was deleted or has finished.
    Deleted,
}

impl PodStatus {
    /// Returns whether the pod has a node or will get one without intervention.
    pub const fn is_placed(self) -> bool {
        matches!(self, Self::Placed | Self::WouldBePlaced)
    }

    /// Returns the status as display text.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Placed => "placed",
            Self::WouldBePlaced => "would be placed",
            Self::Pending => "pending",
            Self::Gated => "gated",
            Self::WaitingAtPermit => "waiting at Permit",
            Self::Ignored => "not evaluated",
            Self::Error => "in error",
            Self::Evicted => "evicted",
            Self::Deleted => "deleted",
        }
    }
}

/// The result of a decision in a recording.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum DecisionOutcome {
    /// The pod was bound.
    Bound,
    /// A node was selected, but the recording does not show the pod on it.
    Assigned,
    /// The pod waits at Permit.
    WaitingAtPermit,
    /// No node was feasible.
    #[default]
    Unschedulable,
    /// The scheduling cycle failed.
    Error,
}

/// How well a reconstruction matches the real decision.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum CertaintyLevel {
    /// It gives the same decision.
    Reproduced,
    /// The real node is one of several with the highest score.
    Tied,
    /// The real node is the best of a sample of the nodes.
    Sampled,
    /// It gives another decision.
    NotReproduced,
}

/// What happened to a pod or a node in a recording.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, strum::IntoStaticStr)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum EventKind {
    /// The pod was created.
    Created,
    /// The pod already existed when it was first seen.
    Listed,
    /// The pod was bound to a node.
    Bound,
    /// The scheduler found no feasible node.
    Rejected,
    /// The scheduler nominated a node after a rejection.
    Nominated,
    /// The scheduler selected the pod as a victim.
    Preempted,
    /// Another component marked the pod for disruption.
    Disrupted,
    /// A node changed.
    Node,
    /// A scheduling cycle failed.
    SchedulerError,
    /// The kubelet deferred a resize.
    ResizeDeferred,
    /// The kubelet evicted the pod.
    Evicted,
    /// The pod succeeded.
    Succeeded,
    /// The pod failed, or the kubelet rejected it.
    Failed,
    /// The deletion of the pod began.
    Terminating,
    /// The pod left the watch.
    Deleted,
}

/// Where a pod is in the scheduler.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, strum::Display)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum QueuePlace {
    /// Ready for a scheduling cycle.
    #[default]
    #[serde(rename = "activeQ")]
    #[strum(serialize = "activeQ")]
    ActiveQ,
    /// Waiting for its backoff to end.
    #[serde(rename = "backoffQ")]
    #[strum(serialize = "backoffQ")]
    BackoffQ,
    /// Waiting for a cluster event.
    #[serde(rename = "unschedulablePods")]
    #[strum(serialize = "unschedulablePods")]
    UnschedulablePods,
    /// In a scheduling cycle.
    InFlight,
    /// Reserved on a node, and waiting at Permit.
    WaitingAtPermit,
    /// In a binding cycle.
    Binding,
}

/// The result that a scheduling cycle would have.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum AttemptOutcome {
    /// A node is feasible.
    Fits,
    /// No node is feasible.
    Unschedulable,
    /// The cycle fails.
    Error,
}

/// How a node was selected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum ChosenBy {
    /// No other node is feasible.
    OnlyFeasible,
    /// The profile has no Score plugins, so the search ended at the first feasible node.
    FirstFeasible,
    /// It is the nominated node of the pod.
    Nominated,
    /// Opportunistic batching proposed it.
    BatchHint,
    /// It has the highest total score.
    HighestTotal,
    /// A tie for the highest total score was broken at random.
    Tie,
    /// A user selected it.
    Operator,
}

/// How a queried node compares with the selected one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum NodeStanding {
    /// It is the selected node.
    Chosen,
    /// It has the same total score.
    Tie,
    /// It has a lower total score.
    Behind,
    /// It would be selected instead of the node that the pod is on.
    Ahead,
    /// A Filter plugin rejects it.
    #[serde(rename = "refused")]
    Rejected,
    /// It is feasible, but one of the two nodes has no scores.
    #[default]
    NotScored,
}

/// The result of Filter for one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum FilterVerdict {
    /// Every plugin accepts the node.
    Feasible,
    /// A plugin rejects the node.
    #[serde(rename = "refused")]
    Rejected,
    /// PreFilter restricted the search to other nodes.
    Excluded,
    /// The search ended before this node.
    NotEvaluated,
}

/// The result of preemption.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum PreemptionOutcome {
    /// Evicting pods makes a node feasible.
    WouldPreempt,
    /// Evicting pods helps on no node.
    #[default]
    NoCandidates,
    /// The pod may not preempt others now.
    NotEligible,
    /// The profile does not enable DefaultPreemption.
    NotInProfile,
    /// The plugin returns an error.
    Failed,
}
