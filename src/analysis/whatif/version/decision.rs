//! A scheduling decision without its random part, and how two of them differ.

use schedscope_api::{NamespacedName, Str};
use schedscope_scheduler::trace::{CycleOutcome, CycleTrace};

/// What a scheduler decides for a pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReleaseDecision {
    /// The pod fits. These nodes share the highest score, sorted by name.
    Fits(Vec<Str>),
    /// The pod preempts other pods.
    Preempts {
        /// The nominated node, which may have been selected from a random sample.
        node: Str,
        /// The victims, sorted.
        victims: Vec<NamespacedName>,
        /// kube-scheduler's message.
        message: String,
    },
    /// The pod stays Pending with this message.
    Pending(String),
}

/// How the decisions of two releases differ. The variants are ordered by severity, worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum DecisionChange {
    /// The pod gets a node only with the current release.
    BecomesPending,
    /// The pod fits with the current release, and preempts other pods with the target.
    NeedsPreemption,
    /// The pod preempts different pods on the same node.
    OtherVictims,
    /// The pod gets a node only with the target release.
    BecomesSchedulable,
    /// The pod preempts other pods with the current release, and fits with the target.
    AvoidsPreemption,
    /// No node is among the best for both releases.
    Moves,
    /// The best nodes differ, but some are the best for both releases.
    MayMove,
    /// Only the message differs.
    Message,
}

impl ReleaseDecision {
    /// Returns the decision of a dry run.
    pub(super) fn of(trace: &CycleTrace) -> Option<Self> {
        Some(match &trace.outcome {
            CycleOutcome::Tried { node } => {
                let ties = trace.selection.as_ref().map(|selection| selection.ties.clone());
                Self::Fits(ties.filter(|ties| !ties.is_empty()).unwrap_or_else(|| vec![node.clone()]))
            }
            CycleOutcome::Unschedulable { message, nominated_node: Some(node) } => {
                let evidence =
                    trace.post_filter.iter().filter_map(|post_filter| post_filter.evidence.as_ref());
                let selected = evidence.flat_map(|it| &it.candidates).filter(|it| it.node_name == *node);
                let mut victims: Vec<_> =
                    selected.flat_map(|it| &it.victims.pods).map(|it| it.pod.key()).collect();
                victims.sort();
                Self::Preempts { node: node.clone(), victims, message: message.clone() }
            }
            CycleOutcome::Unschedulable { message, .. } | CycleOutcome::Error { message } => {
                Self::Pending(message.clone())
            }
            _ => return None,
        })
    }
}

impl DecisionChange {
    /// Compares two decisions. Returns `None` if they are equal, or if only random choices may separate them.
    pub(super) fn between(before: &ReleaseDecision, after: &ReleaseDecision) -> Option<Self> {
        use ReleaseDecision::{Fits, Pending, Preempts};
        Some(match (before, after) {
            _ if before == after => return None,
            (Pending(_), Pending(_)) => Self::Message,
            (_, Pending(_)) => Self::BecomesPending,
            (Pending(_), _) => Self::BecomesSchedulable,
            (Fits(_), Preempts { .. }) => Self::NeedsPreemption,
            (Preempts { .. }, Fits(_)) => Self::AvoidsPreemption,
            (Preempts { node: old, .. }, Preempts { node: new, .. }) if old != new => return None,
            (Preempts { victims: old, .. }, Preempts { victims: new, .. }) if old != new => {
                Self::OtherVictims
            }
            (Preempts { .. }, Preempts { .. }) => Self::Message,
            (Fits(old), Fits(new)) if old.iter().any(|node| new.binary_search(node).is_ok()) => Self::MayMove,
            (Fits(_), Fits(_)) => Self::Moves,
        })
    }

    /// Returns the stable name in JSON output.
    pub fn code(self) -> &'static str {
        self.into()
    }

    /// Returns whether a pod is worse off.
    pub const fn is_harmful(self) -> bool {
        matches!(self, Self::BecomesPending | Self::NeedsPreemption | Self::OtherVictims)
    }
}
