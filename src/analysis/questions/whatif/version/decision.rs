//! A scheduling decision without its random part, and how two of them differ.

use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Str};
use schedscope_scheduler::framework::Code;
use schedscope_scheduler::framework::preemption::Criterion;
use schedscope_scheduler::trace::{CycleOutcome, CycleTrace, NodeVerdict};
use schedscope_scheduler::{Scheduler, deferred_resize};

/// What a scheduler decides for a pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReleaseDecision {
    /// The pod fits. These nodes share the highest score, sorted by name.
    Fits(Vec<Str>),
    /// The pod preempts other pods.
    Preempts {
        /// The nominated node.
        node: Str,
        /// Whether a tie or the sample of candidates can lead to another node.
        is_random: bool,
        /// The victims, sorted.
        victims: Vec<NamespacedName>,
        /// kube-scheduler's message.
        message: String,
    },
    /// The pod stays Pending with this message.
    Pending(String),
    /// The pod's resize on this node is left to the kubelet, and evicts no pod.
    Deferred(Str),
}

/// How the decisions of two releases differ. The variants are ordered by severity, worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum DecisionChange {
    /// The pod gets a node only with the current release.
    BecomesPending,
    /// The pod fits with the current release, and preempts other pods with the target.
    NeedsPreemption,
    /// The pod preempts different pods, and not because of a random choice.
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
                Self::preempts(trace, node, message)
            }
            CycleOutcome::Unschedulable { message, .. } | CycleOutcome::Error { message, .. } => {
                Self::Pending(message.clone())
            }
            _ => return None,
        })
    }

    /// Returns what a scheduler does about a deferred resize.
    pub(super) fn of_resize(scheduler: &Scheduler, pod: &Arc<Pod>) -> Self {
        let node = &pod.spec.node_name;
        if let Some(trace) = deferred_resize::evaluate(scheduler, pod)
            && let CycleOutcome::Unschedulable { message, .. } = &trace.outcome
            && trace.victims().next().is_some()
        {
            return Self::preempts(&trace, node, message);
        }
        Self::Deferred(node.clone())
    }

    fn preempts(trace: &CycleTrace, node: &Str, message: &str) -> Self {
        let mut victims: Vec<NamespacedName> = trace.victims().map(|victim| victim.pod.key()).collect();
        victims.sort();
        Self::Preempts {
            node: node.clone(),
            is_random: is_random(trace),
            victims,
            message: message.to_owned(),
        }
    }
}

/// Returns whether the node of a preemption depends on chance. The search for candidates starts at a random node, and in a
/// large cluster ends before it has tried all on which preemption may help.
fn is_random(trace: &CycleTrace) -> bool {
    let Some(evidence) = trace.preemption() else { return true };
    let may_help = |verdict: &&NodeVerdict| matches!(verdict, NodeVerdict::Rejected(it) if it.code() == Code::Unschedulable);
    let n_possible = trace.filter.iter().flat_map(|filter| &filter.verdicts).filter(may_help).count();

    evidence.criterion == Some(Criterion::Random)
        || evidence.candidates.len() + evidence.rejected.len() < n_possible
}

impl DecisionChange {
    /// Compares two decisions. Returns `None` if they are equal, or if only random choices may separate them.
    pub(super) fn between(before: &ReleaseDecision, after: &ReleaseDecision) -> Option<Self> {
        use ReleaseDecision::{Deferred, Fits, Pending, Preempts};
        Some(match (before, after) {
            _ if before == after => return None,
            (Pending(_), Pending(_)) => Self::Message,
            (_, Pending(_)) => Self::BecomesPending,
            (Pending(_), _) => Self::BecomesSchedulable,
            (Fits(_) | Deferred(_), Preempts { .. }) => Self::NeedsPreemption,
            (Preempts { .. }, Fits(_) | Deferred(_)) => Self::AvoidsPreemption,
            (Deferred(_), _) | (_, Deferred(_)) => return None,
            (Preempts { node: old, is_random: a, .. }, Preempts { node: new, is_random: b, .. })
                if old != new && (*a || *b) =>
            {
                return None;
            }
            (Preempts { victims: old, .. }, Preempts { victims: new, .. }) if old != new => {
                Self::OtherVictims
            }
            (Preempts { message: old, .. }, Preempts { message: new, .. }) if old == new => return None,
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
