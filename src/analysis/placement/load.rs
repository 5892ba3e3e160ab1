//! How full the nodes are with a given number of replicas, as NodeResourcesFit measures it.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use schedscope_api::Str;
use schedscope_scheduler::framework::{NodeInfo, Resource};
use schedscope_scheduler::plugins::helper::demands::requested;

use crate::wording::amount_of;

/// The difference in utilization, in millionths, from which a node counts as much fuller than another.
const IMBALANCE: i64 = 250_000;

/// The feasible nodes without the replicas.
#[derive(Clone, Debug)]
pub(crate) struct NodeLoads(BTreeMap<Str, NodeLoad>);

/// Utilizations are weighted averages of the scored resources, in millionths.
#[derive(Clone, Copy, Debug)]
struct NodeLoad {
    of_others: i64,
    of_replica: i64,
    /// The number of replicas that fit.
    capacity: usize,
}

impl NodeLoad {
    fn new(node: &NodeInfo, requests: &Resource, scored: &[(Str, i64)]) -> Self {
        let total_weight = scored.iter().map(|(_, weight)| weight).sum::<i64>().max(1);
        let utilization = |amounts: &Resource| {
            let weighted = scored.iter().map(|(name, weight)| {
                let allocatable = i128::from(amount_of(node.allocatable(), name).max(1));
                i128::from(amount_of(amounts, name)) * 1_000_000 / allocatable * i128::from(*weight)
            });
            i64::try_from(weighted.sum::<i128>() / i128::from(total_weight)).unwrap_or(i64::MAX)
        };

        let mut capacity = node.allocatable().allowed_pod_number.saturating_sub(node.num_pods());
        for (name, request) in requested(requests) {
            let free = amount_of(node.allocatable(), name).saturating_sub(amount_of(node.requested(), name));
            capacity = capacity.min(free / request);
        }

        Self {
            of_others: utilization(node.requested()),
            of_replica: utilization(requests),
            capacity: usize::try_from(capacity).unwrap_or(0),
        }
    }

    fn with(self, n_replicas: usize) -> i64 {
        let n_replicas = i64::try_from(n_replicas).unwrap_or(i64::MAX);
        self.of_others.saturating_add(self.of_replica.saturating_mul(n_replicas))
    }
}

impl NodeLoads {
    /// `requests` are those of one replica, and `scored` the resources that count, with their weights.
    pub fn new<'n>(
        nodes: impl Iterator<Item = &'n NodeInfo>,
        requests: &Resource,
        scored: &[(Str, i64)],
    ) -> Self {
        Self(nodes.map(|node| (node.name().clone(), NodeLoad::new(node, requests, scored))).collect())
    }

    /// Returns the nodes that the replicas take if each goes to the fullest node that has room.
    pub fn packed(&self, mut n_replicas: usize) -> BTreeSet<Str> {
        let mut fullest_first: Vec<(&Str, &NodeLoad)> = self.0.iter().collect();
        fullest_first.sort_by_key(|(_, load)| Reverse(load.with(1)));

        let mut taken = BTreeSet::new();
        for (name, load) in fullest_first {
            if n_replicas == 0 {
                break;
            }
            taken.insert(name.clone());
            n_replicas = n_replicas.saturating_sub(load.capacity);
        }
        taken
    }

    /// Returns the node that would be the least utilized after receiving one more replica and, for each node with
    /// replicas, how many of them raise its utilization far above that level.
    pub fn imbalance(&self, replicas: &BTreeMap<Str, usize>) -> Option<(&Str, BTreeMap<Str, usize>)> {
        let n_on = |name: &Str| replicas.get(name).copied().unwrap_or(0);
        let with_room = self.0.iter().filter(|(name, load)| n_on(name) < load.capacity);
        let (lowest, emptiest) = with_room.map(|(name, load)| (load.with(n_on(name) + 1), name)).min()?;

        let excess = replicas.iter().filter_map(|(name, n_replicas)| {
            let load = self.0.get(name)?;
            let n_excess =
                (1..=*n_replicas).filter(|n| load.with(*n).saturating_sub(lowest) > IMBALANCE).count();
            Some((name.clone(), n_excess))
        });
        Some((emptiest, excess.collect()))
    }
}
