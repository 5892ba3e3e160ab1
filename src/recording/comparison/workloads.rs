//! Compares runs by workload, because a controller gives the same replica another name in each run.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use schedscope_api::distribution::{Distribution, Topology};
use schedscope_api::workload_name::WorkloadName;
use schedscope_api::{NamespacedName, Str};

use super::outcome::RunOutcome;

type PodsByNode = BTreeMap<Str, usize>;

/// A workload whose pods are spread more evenly in one run than in another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WorkloadDifference {
    /// The workload.
    pub workload: WorkloadName,
    /// Its pods in each run, over the nodes that any of the runs uses for it.
    pub distributions: Vec<Distribution>,
}

impl WorkloadDifference {
    /// Returns the differences, largest first. The same pod counts on different nodes are not a difference, because
    /// they result from ties.
    pub fn all(runs: &[&RunOutcome]) -> Vec<Self> {
        let mut differences = Vec::new();
        for (workload, counts) in count_pods(runs, |_| true) {
            let is_placed_in_all = counts.iter().all(|pods| !pods.is_empty());
            if !is_placed_in_all || counts.windows(2).all(|pair| shape(&pair[0]) == shape(&pair[1])) {
                continue;
            }

            let nodes: BTreeSet<Str> = counts.iter().flat_map(BTreeMap::keys).cloned().collect();
            let distribution = |pods| Distribution { topology: Topology::Node, pods }.over(&nodes);
            let distributions = counts.into_iter().map(distribution).collect();
            differences.push(Self { workload: workload.clone(), distributions });
        }

        differences.sort_by_cached_key(|difference| Reverse(difference.size()));
        differences
    }

    /// Returns by how many pods the fullest nodes of the runs differ.
    fn size(&self) -> usize {
        let fullest = self.distributions.iter().filter_map(|distribution| distribution.pods.values().max());
        fullest.clone().max().zip(fullest.min()).map_or(0, |(most, fewest)| most - fewest)
    }
}

/// The pods that only one of two runs has, each paired with such a pod of the same workload in the other run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReplicaPairs {
    /// Number of pairs.
    pub total: usize,
    /// Number of pairs on different nodes, if pods on the same node are paired first.
    pub n_moved: usize,
}

impl ReplicaPairs {
    pub(super) fn new(runs: [&RunOutcome; 2]) -> Self {
        let is_in_one = |pod: &NamespacedName| !runs.iter().all(|run| run.contains(pod));

        let mut pairs = Self::default();
        for counts in count_pods(&runs, is_in_one).values() {
            let [first, second] = &counts[..] else { continue };
            let total = usize::min(first.values().sum(), second.values().sum());
            let shared = first.iter().filter_map(|(node, n_pods)| Some(second.get(node)?.min(n_pods)));

            pairs.total += total;
            pairs.n_moved += total - shared.sum::<usize>();
        }
        pairs
    }
}

/// Counts the selected pods of each workload in each run.
fn count_pods<'r>(
    runs: &[&'r RunOutcome],
    is_selected: impl Fn(&NamespacedName) -> bool,
) -> BTreeMap<&'r WorkloadName, Vec<PodsByNode>> {
    let mut workloads = BTreeMap::new();
    for (position, run) in runs.iter().enumerate() {
        for (_, workload, node) in run.placements().filter(|(pod, ..)| is_selected(pod)) {
            let counts = workloads.entry(workload).or_insert_with(|| vec![PodsByNode::new(); runs.len()]);
            *counts[position].entry(node.clone()).or_default() += 1;
        }
    }
    workloads
}

fn shape(pods: &PodsByNode) -> Vec<usize> {
    let mut numbers: Vec<usize> = pods.values().copied().collect();
    numbers.sort_unstable();
    numbers
}
