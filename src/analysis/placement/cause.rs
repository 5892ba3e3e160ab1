//! Why the replicas of a workload miss a goal.

use schedscope_api::distribution::Distribution;
use schedscope_api::lifecycle::NodeOutage;
use schedscope_api::{NamespacedName, Str};
use schedscope_scheduler::full_evaluation::{PodEvaluation, Rejection};
use schedscope_scheduler::plugins::names;

use super::experiment::Factor;
use super::goal::{Defect, Goal};
use crate::cluster::node_outage::has_outage;

/// Maximum number of replicas for which experiments are run.
pub(super) const MAX_REPLICAS: usize = 1_000;

/// Why the replicas miss a goal.
#[derive(Clone, Debug, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub(crate) enum PlacementCause {
    IneffectiveRule(Defect),
    /// No placement meets both the goal and this other rule of the pods.
    Conflict(Box<Goal>),
    /// The scheduler with this name placed the pods, and is not simulated.
    OtherScheduler(Str),
    /// A filter rejects every node that would be better: the most frequent rejection, with its nodes.
    Filtered(Rejection, Vec<Str>),
    /// These better nodes are not ready.
    NodeDown(Vec<Str>),
    /// These better nodes are cordoned.
    Cordoned(Vec<Str>),
    /// A replica was evicted from this node, which its replacement could not use.
    Drain(Str),
    /// This replica was preempted on this node, which its replacement could not use.
    Preemption(NamespacedName, Str),
    /// No node had room, and the pod got this one by preempting others.
    Preemptor(Str),
    /// The replicas do better without any one of these factors. The most effective is first.
    Outweighed(Vec<(Factor, Distribution)>),
    /// They do better only without all of these factors.
    OutweighedTogether(Vec<Factor>, Distribution),
    /// These nodes were created after the pods were bound.
    NodesJoinedLater(Vec<Str>),
    /// The replicas were placed next to those of an old revision, which then left.
    Rollout,
    /// A replica was placed while the one that it replaced was still terminating.
    Terminating,
    /// The controller deleted replicas without replacing them.
    ScaleDown,
    /// Pods that no controller replaces have finished or were deleted.
    Deletion,
    /// The binding met the rule, and the other pods that it selects have changed since.
    OtherPodsMoved,
    /// A required node affinity no longer matches a node.
    Relabeled,
    /// Whether the goal is met depends on how ties are broken.
    Ties,
    /// On the state before the binding, the simulated scheduler selects a better node than the real one did.
    NotReproduced,
    /// The replicas do better now, and no history shows what was different.
    Unknown,
    /// No experiment gives a better placement.
    Unavoidable,
    TooManyReplicas,
}

impl PlacementCause {
    /// Returns why the filters reject all better nodes in an evaluation, or `None` if one fits or none exists.
    pub(super) fn of_rejections(
        evaluation: &PodEvaluation,
        is_better: impl Fn(&Str) -> bool,
    ) -> Option<Self> {
        let mut groups: Vec<(&Rejection, Vec<Str>)> = Vec::new();
        for node in evaluation.nodes.iter().filter(|node| is_better(&node.node)) {
            let rejection = node.rejections.first()?;
            match groups.iter_mut().find(|(other, _)| *other == rejection) {
                Some((_, nodes)) => nodes.push(node.node.clone()),
                None => groups.push((rejection, vec![node.node.clone()])),
            }
        }

        // A constraint on zones rejects nodes only because of what keeps the pod from the others.
        let is_root = |rejection: &Rejection| rejection.plugin != names::POD_TOPOLOGY_SPREAD;
        let (rejection, nodes) =
            groups.into_iter().max_by_key(|(rejection, nodes)| (is_root(rejection), nodes.len()))?;

        let snapshot = &evaluation.trace.snapshot;
        let all_have = |outage| {
            nodes.iter().all(|name| {
                snapshot.get(name).and_then(|it| it.node()).is_some_and(|it| has_outage(it, outage))
            })
        };
        Some(if all_have(NodeOutage::NotReady) {
            Self::NodeDown(nodes)
        } else if all_have(NodeOutage::Cordon) {
            Self::Cordoned(nodes)
        } else {
            Self::Filtered(rejection.clone(), nodes)
        })
    }

    /// Returns whether the cause is temporary, such as a cordon, so that replicas created afterwards are placed better.
    pub const fn can_end(&self) -> bool {
        !matches!(
            self,
            Self::IneffectiveRule(_)
                | Self::Conflict(_)
                | Self::OtherScheduler(_)
                | Self::Outweighed(_)
                | Self::OutweighedTogether(..)
                | Self::Rollout
                | Self::Ties
                | Self::NotReproduced
                | Self::Unavoidable
                | Self::TooManyReplicas
        )
    }

    /// Returns whether the cause is that better nodes did not accept the pods.
    pub const fn is_rejection(&self) -> bool {
        matches!(
            self,
            Self::Filtered(..)
                | Self::NodeDown(_)
                | Self::Cordoned(_)
                | Self::Drain(_)
                | Self::Preemption(..)
        )
    }
}
