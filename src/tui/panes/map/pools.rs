//! Whether each autoscaled pool adds a node for the pod that the map shows.

use std::collections::BTreeMap;

use schedscope_analysis::autoscaling::{Arrival, PoolReason};
use schedscope_analysis::diagnosis::Diagnosis;
use schedscope_api::autoscaling::Fault;

use crate::theme::Role;

/// Maximum number of pools in the legend.
const MAX_REMARKS: usize = 2;

#[derive(Debug, Default)]
pub(super) struct PoolArrivals {
    /// The answer of each node's pool, by the index of the node.
    by_node: BTreeMap<usize, Arrival>,
    /// Each pool with its answer, best first, and whether it has a node.
    remarks: Vec<(String, bool)>,
    can_any_come: bool,
}

impl PoolArrivals {
    pub(super) fn new(diagnosis: &Diagnosis, index_of: impl Fn(&str) -> Option<usize>) -> Self {
        let mut arrivals = Self::default();
        // A row has little room, and why its nodes reject the pod says more than that its pool was not read.
        for answer in diagnosis.pools.iter().filter(|it| it.reason != PoolReason::Fault(Fault::NotInInput)) {
            arrivals.can_any_come |= answer.arrival == Arrival::CanCome;
            let nodes = diagnosis.pool_nodes.get(&answer.pool).map_or(&[][..], Vec::as_slice);
            arrivals
                .by_node
                .extend(nodes.iter().filter_map(|node| Some((index_of(node.name())?, answer.arrival))));
            arrivals
                .remarks
                .push((format!("{}: {}", answer.pool, phrase(answer.arrival).0), !nodes.is_empty()));
        }
        arrivals
    }

    /// Returns the best answer of the pools of some nodes. On GKE, a pool has one group in each zone.
    pub(super) fn of_nodes(&self, nodes: &[usize]) -> Option<(String, Role)> {
        nodes.iter().filter_map(|node| self.by_node.get(node)).min().copied().map(phrase)
    }

    /// Returns the entries of the legend: the pools that have no row of their own, or else the best.
    pub(super) fn remarks(&self, has_rows: bool) -> impl Iterator<Item = String> {
        let unseen = self.remarks.iter().filter(move |(_, has_nodes)| !(has_rows && *has_nodes));
        let shown = unseen.take(if has_rows { MAX_REMARKS } else { 1 }).map(|(remark, _)| remark.clone());
        // A row has no room for the condition.
        shown.chain(self.can_any_come.then(|| String::from("a new node needs capacity in the cloud")))
    }
}

fn phrase(arrival: Arrival) -> (String, Role) {
    let (words, role) = match arrival {
        Arrival::IsComing => ("a node is coming", Role::Strong),
        Arrival::CanCome => ("a node can come", Role::Strong),
        Arrival::Unknown => ("new node unknown", Role::Warning),
        Arrival::CannotCome => ("no node can come", Role::StatusUnresolvable),
    };
    (words.to_owned(), role)
}
