//! The obstacles of every node for one pod, and the choice of the nodes and the obstacle that matter.
//!
//! kube-scheduler's message counts the first rejection of each node. Its largest number is usually about nodes on
//! which the pod was never meant to run, and the one reason that a user can act on is among the small ones.
//!
//! The root cause is therefore selected in two steps. [`Assessment::intent`] sets aside the nodes that are meant
//! for other pods: those that the pod does not select, that lack its devices or volumes, or that are dedicated by a
//! taint. [`Assessment::root`] then takes the most fundamental obstacle that all remaining nodes share. If they
//! share none, it takes a spread constraint or an affinity that alone excludes a node, or else the obstacle that
//! most often is a node's only one.
//!
//! # Example
//!
//! A pod requests a GPU. 475 nodes have none, and 25 have GPUs and a taint that the pod does not tolerate. The 475
//! are set aside first. Setting aside the tainted nodes too would leave none, so that step is skipped, and the
//! taint is the root cause.
//!
//! # Invariants
//!
//! - A step never sets aside the last node. If the pod's selector matches no node at all, that is the cause.
//! - Every node is either intended or set aside for exactly one obstacle, so the rows of the funnel add up to the
//!   number of nodes.

use std::cell::LazyCell;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;

use schedscope_api::objects::{Node, Pod, Taint, Toleration};
use schedscope_api::workload_name::controller_of;
use schedscope_api::{Object, Str};
use schedscope_scheduler::framework::{Demand, FilterEvidence, NodeInfo, PodInfo};
use schedscope_scheduler::full_evaluation::{PodEvaluation, Rejection};
use schedscope_scheduler::input::Input;
use schedscope_scheduler::plugins::helper::taints::any_tolerates;
use schedscope_scheduler::plugins::names;
use schedscope_scheduler::trace::{CycleOutcome, CycleTrace};

use super::cause::NodeSet;
use super::labels::nearest;
use super::obstacle::{Classifier, Obstacle, daemon_node};
use super::shared_obstacles::SharedObstacles;
use super::taints::{TaintClass, is_virtual_node};
use crate::cluster::ClusterState;

/// A node and what keeps the pod off it.
#[derive(Debug)]
pub(super) struct Candidate<'a> {
    trace: &'a CycleTrace,
    /// The index in [`Assessment::nodes`].
    pub index: usize,
    pub info: &'a NodeInfo,
    pub node: &'a Node,
    pub rejections: &'a [Rejection],
    /// Most fundamental first, except that the state of the node is last unless the pod would fit without it.
    pub obstacles: Rc<[Obstacle]>,
}

impl<'a> Candidate<'a> {
    pub(super) fn evidence(&self, plugin: &str) -> FilterEvidence<'a> {
        self.trace.evidence(plugin, self.info)
    }

    /// Returns the taint that an obstacle stands for.
    pub(super) fn taint(&self, obstacle: &Obstacle) -> Option<&'a Taint> {
        let taints = self.evidence(names::TAINT_TOLERATION).taints;
        taints.into_iter().find(|taint| Obstacle::of_taint(taint) == *obstacle)
    }

    /// Returns the amounts of a resource, if the node has too little of it.
    pub(super) fn shortage(&self, resource: &str) -> Option<Demand> {
        self.evidence(names::NODE_RESOURCES_FIT).shortages.into_iter().find(|it| *it.resource == *resource)
    }

    pub(super) fn has(&self, obstacle: &Obstacle) -> bool {
        self.obstacles.contains(obstacle)
    }

    /// Returns whether the node is cordoned or unhealthy, and would not take the pod once it is usable either.
    fn is_unusable_and_unfit(&self) -> bool {
        // What terminating pods hold is released when the node recovers or its drain ends.
        let is_changing = || self.info.pods().iter().any(|it| it.pod.is_terminating());
        self.obstacles.iter().any(Obstacle::is_node_state)
            && (self.obstacles.iter().any(|it| matches!(it, Obstacle::TooSmall(_)))
                || !self.obstacles.iter().all(Obstacle::is_node_state) && !is_changing())
    }
}

/// Some nodes, sorted by name.
pub(super) type Nodes<'a> = [&'a Candidate<'a>];

/// Divides the nodes into those that a pod is meant for, and the others, each with the obstacle that excludes it.
pub(super) struct Intent<'a> {
    pub nodes: Vec<&'a Candidate<'a>>,
    pub set_aside: Vec<(&'a Candidate<'a>, &'a Obstacle)>,
}

/// The evaluation of a pod in terms of obstacles.
pub(super) struct Assessment<'a> {
    pub cluster: ClusterState<'a>,
    pub evaluation: &'a PodEvaluation,
    pub info: &'a PodInfo,
    pub pod: &'a Pod,
    /// All nodes, sorted by name.
    pub nodes: Vec<Candidate<'a>>,
    /// Each obstacle that any node has.
    obstacles: Vec<Obstacle>,
}

impl<'a> Assessment<'a> {
    pub(super) fn new(
        cluster: ClusterState<'a>,
        evaluation: &'a PodEvaluation,
        has_unusable_claim: bool,
    ) -> Self {
        let trace = &evaluation.trace;
        let info = &*trace.pod_info;
        let snapshot = &trace.snapshot;
        let own_node = daemon_node(&info.pod).filter(|name| snapshot.get(name).is_some());
        let has_compared_requests = evaluation
            .pre_filter
            .iter()
            .any(|it| it.plugin == names::NODE_RESOURCES_FIT && it.status.is_success());
        let mut shared =
            SharedObstacles::new(Classifier { trace, own_node, has_unusable_claim, has_compared_requests });

        let mut results = Vec::with_capacity(evaluation.nodes.len());
        for (at, result) in evaluation.nodes.iter().enumerate() {
            // An evaluation of all nodes is in the order of the snapshot.
            let is_in_order =
                snapshot.list().get(at).is_some_and(|info| Arc::ptr_eq(info.name(), &result.node));
            let position = if is_in_order { Some(at) } else { snapshot.position(&result.node) };
            results.extend(position.map(|it| (snapshot.name_ranks()[it], &*snapshot.list()[it], result)));
        }
        results.sort_unstable_by_key(|(rank, ..)| *rank);

        let mut nodes = Vec::with_capacity(results.len());
        for (_, info, result) in results {
            let Some(node) = info.node() else { continue };
            let obstacles = shared.of(info, result);
            let mut candidate = Candidate {
                trace,
                index: nodes.len(),
                info,
                node,
                rejections: &result.rejections,
                obstacles,
            };
            if candidate.is_unusable_and_unfit() {
                Rc::make_mut(&mut candidate.obstacles).sort_by_key(Obstacle::is_node_state);
            }
            nodes.push(candidate);
        }
        Self { cluster, evaluation, info, pod: &info.pod, nodes, obstacles: shared.distinct() }
    }

    /// Sets aside, step by step, the nodes that the pod is not meant for. A step that would leave no node is
    /// skipped, so its obstacle remains as a cause.
    pub(super) fn intent<'s>(&self, nodes: Vec<&'s Candidate<'s>>) -> Intent<'s> {
        use Obstacle::{Dedicated, Devices, Lacks, NoVolume, OtherNode, Selector, VolumeTopology};
        let is_attempted = |node: &Candidate<'_>, obstacle: &Obstacle| {
            node.taint(obstacle).is_some_and(|taint| near_toleration(self.pod, taint).is_some())
        };

        let mut intent = Intent { nodes, set_aside: Vec::new() };
        let mut set_aside =
            |is_of_kind: &dyn Fn(&Obstacle) -> bool,
             is_foreign: &dyn Fn(&Candidate<'_>, &Obstacle) -> bool| {
                let reason = |node: &'s Candidate<'s>| {
                    node.obstacles.iter().find(|it| is_of_kind(it) && is_foreign(node, it))
                };
                if !self.obstacles.iter().any(is_of_kind)
                    || intent.nodes.iter().all(|node| reason(node).is_some())
                {
                    return;
                }
                intent.nodes.retain(|node| {
                    let reason = reason(node);
                    intent.set_aside.extend(reason.map(|it| (*node, it)));
                    reason.is_none()
                });
            };

        // Each step applies only if it leaves a node, so the order decides which nodes count as intended.
        set_aside(&|it| matches!(it, OtherNode), &|_, _| true);
        set_aside(&|it| matches!(it, Selector), &|_, _| true);
        set_aside(&|it| matches!(it, Lacks(_)), &|_, _| true);
        set_aside(&|it| matches!(it, VolumeTopology), &|_, _| true);
        set_aside(&|it| matches!(it, NoVolume | Devices), &|_, _| true);
        for class in
            [TaintClass::Virtual, TaintClass::Platform, TaintClass::ControlPlane, TaintClass::Reserved]
        {
            set_aside(&|it| matches!(it, Dedicated(Some(of), _) if *of == class), &|node, it| {
                !is_attempted(node, it)
            });
        }
        let is_dedicated = |it: &Obstacle| matches!(it, Dedicated(..));
        set_aside(&is_dedicated, &|node, it| !is_attempted(node, it));

        // If only dedicated nodes are left, the workload's other revisions show which of them it is meant for.
        let siblings = LazyCell::new(|| self.cluster.pods_of(&self.cluster.replica_owner(self.pod)));
        let is_usual =
            |taint: &Taint| siblings.iter().any(|it| any_tolerates(&it.spec.tolerations, taint, true));
        set_aside(&is_dedicated, &|node, it| {
            !is_attempted(node, it) && !node.taint(it).is_some_and(is_usual)
        });

        set_aside(&Obstacle::is_node_state, &|node, _| node.is_unusable_and_unfit());
        intent
    }

    /// Returns the obstacle that is the root cause on the intended nodes, and the nodes that it is about. Returns
    /// `None` if there are no nodes or the pod fits on all of them.
    pub(super) fn root<'s>(&self, intended: &Nodes<'s>) -> Option<(&'s Obstacle, Vec<&'s Candidate<'s>>)> {
        // A node that could never hold the pod, or that already runs a replica, is not where it is expected to go.
        let nodes = prefer(intended.to_vec(), |node| {
            !node.obstacles.iter().any(|it| matches!(it, Obstacle::TooSmall(_) | Obstacle::TopologyLabel))
        });
        let nodes = prefer(nodes, |node| !self.has_replica_conflict(node));
        let first: &'s Candidate<'s> = nodes.first()?;
        let mut shared = first.obstacles.iter().filter(|it| nodes.iter().all(|node| node.has(it)));

        // Other pods can make room for a pod's CPU or memory, but a node has a fixed number of devices.
        let is_device =
            |it: &&Obstacle| matches!(it, Obstacle::Insufficient(resource) if resource.contains('/'));
        let common = shared.next().map(|it| match it {
            Obstacle::Insufficient(_) if !is_device(&it) => shared.find(is_device).unwrap_or(it),
            _ => it,
        });

        // These two restrict the pod to other nodes, and their causes include what blocks it there.
        let restricting = || {
            let mut sole = nodes
                .iter()
                .copied()
                .filter(|node| node.obstacles.len() == 1)
                .flat_map(|node| node.obstacles.iter());
            sole.find(|it| matches!(it, Obstacle::Skew | Obstacle::Affinity))
        };

        let most_frequent = || {
            let mut counts: BTreeMap<&'s Obstacle, (usize, usize)> = BTreeMap::new();
            for node in nodes.iter().copied() {
                let Some(obstacle) = node.obstacles.first() else { continue };
                let (n_sole, n) = counts.entry(obstacle).or_default();
                *n_sole += usize::from(node.obstacles.len() == 1);
                *n += 1;
            }
            counts.into_iter().min_by_key(|(_, counts)| Reverse(*counts)).map(|(obstacle, _)| obstacle)
        };

        let root = common.or_else(restricting).or_else(most_frequent)?;
        Some((root, having(intended, root)))
    }

    fn has_replica_conflict(&self, node: &Candidate<'_>) -> bool {
        let is_replica = |other: &Pod| {
            other.metadata.namespace == self.pod.metadata.namespace
                && controller_of(other) == controller_of(self.pod)
        };
        node.has(&Obstacle::AntiAffinity)
            || node.has(&Obstacle::HostPort) && node.info.pods().iter().any(|other| is_replica(&other.pod))
    }

    /// Returns the node that the pod would get if these other pods were gone, or `None` if there are no such pods.
    pub(super) fn node_without(&self, others: &[Arc<Pod>]) -> Option<&Candidate<'a>> {
        if others.is_empty() {
            return None;
        }
        let mut scheduler = self.cluster.scheduler.clone();
        for other in others {
            scheduler.handle(self.cluster.scheduler.now(), Input::Deleted(Object::Pod(Arc::clone(other))));
        }
        let CycleOutcome::Tried { node } = scheduler.evaluate(&self.info.pod)?.outcome else { return None };
        self.nodes.iter().find(|it| *it.info.name() == node)
    }

    /// Describes `nodes` as a part of `n_eligible` nodes.
    pub(super) fn node_set(&self, nodes: &Nodes<'_>, n_eligible: usize) -> NodeSet {
        let is_virtual = nodes.iter().all(|node| is_virtual_node(node.node));
        NodeSet { names: names_of(nodes), n_eligible, n_total: self.nodes.len(), is_virtual }
    }
}

/// Returns the nodes that satisfy `is_preferred`, or all if none does.
pub(super) fn prefer<'s>(
    mut nodes: Vec<&'s Candidate<'s>>,
    is_preferred: impl Fn(&Candidate<'_>) -> bool,
) -> Vec<&'s Candidate<'s>> {
    if nodes.iter().any(|node| is_preferred(node)) {
        nodes.retain(|node| is_preferred(node));
    }
    nodes
}

/// Returns the nodes that have an obstacle.
pub(super) fn having<'s>(nodes: &Nodes<'s>, obstacle: &Obstacle) -> Vec<&'s Candidate<'s>> {
    nodes.iter().copied().filter(|node| node.has(obstacle)).collect()
}

pub(super) fn names_of(nodes: &Nodes<'_>) -> Vec<Str> {
    nodes.iter().map(|node| node.info.name().clone()).collect()
}

/// Returns a toleration that does not match the taint, but has its key or a misspelling of it. A toleration for
/// another value of the key selects another pool, unless the value looks misspelled.
pub(super) fn near_toleration<'p>(pod: &'p Pod, taint: &Taint) -> Option<&'p Toleration> {
    let is_near = |written: &str, actual: &str| written == actual || nearest(written, [actual]).is_some();
    pod.spec.tolerations.iter().find(|it| {
        is_near(&it.key, &taint.key)
            && (it.value.is_empty() || taint.value.is_empty() || is_near(&it.value, &taint.value))
    })
}
