//! A bin-packing view of the cluster: total requests, free capacity by pod size, and stranded resources.

use schedscope_scheduler::framework::resource::names as resources;
use schedscope_scheduler::framework::{NodeInfo, Resource};
use schedscope_scheduler::view::View;

use super::amount::short;
use super::node::{ResourceUse, main_uses, other_uses};

/// The usage in percent at which a resource counts as exhausted.
const EXHAUSTED_THRESHOLD: i64 = 95;
/// The pod sizes for which free capacity is reported, in millicores and bytes.
const SIZES: [(i64, i64); 5] =
    [(500, GI), (1_000, 2 * GI), (2_000, 4 * GI), (4_000, 8 * GI), (8_000, 16 * GI)];
const GI: i64 = 1 << 30;

/// How many pods of one size still fit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SizeCapacity {
    /// The size, such as `500m cpu, 1Gi`.
    pub size: String,
    /// Number of pods that fit.
    pub n: i64,
    /// Number of nodes on which at least one fits.
    pub n_nodes: usize,
    /// Whether this is the size of the queried pod.
    pub is_queried: bool,
    /// Number of pods that would fit if all free capacity were on one node.
    pub n_if_consolidated: i64,
}

/// A bin-packing summary of the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Packing {
    /// The usage of each resource.
    pub usage: Vec<ResourceUse>,
    /// Free capacity for several pod sizes. Considers only requests, not taints or other constraints.
    pub capacity: Vec<SizeCapacity>,
    /// The most free CPU on a single node, and that node's free memory, in millicores and bytes.
    pub largest: Option<(i64, i64)>,
    /// Free CPU on nodes without memory or pod slots, and free memory on nodes without CPU or pod slots.
    pub stranded: (i64, i64),
}

/// Returns a node's free CPU, memory and pod slots, none of them negative.
fn free(node: &NodeInfo) -> (i64, i64, i64) {
    main_uses(node).map(|used| used.free().max(0)).into()
}

fn fits(cpu: i64, memory: i64, free: (i64, i64, i64)) -> i64 {
    let by = |free: i64, request: i64| if request > 0 { free / request } else { i64::MAX };
    by(free.0, cpu).min(by(free.1, memory)).min(free.2)
}

/// Returns the free CPU and memory that are unusable because another resource of the node is exhausted.
pub fn stranded(node: &NodeInfo) -> (i64, i64) {
    let (cpu, memory, _) = free(node);
    let [no_cpu, no_memory, no_pod_slots] =
        main_uses(node).map(|used| used.percent().is_some_and(|percent| percent >= EXHAUSTED_THRESHOLD));
    (if no_memory || no_pod_slots { cpu } else { 0 }, if no_cpu || no_pod_slots { memory } else { 0 })
}

/// Summarizes the cluster. Cordoned nodes have no free capacity. `queried` is an additional pod size to
/// report.
pub fn packing(view: &View, queried: Option<&Resource>) -> Packing {
    let queried =
        queried.map(|queried| (queried.milli_cpu, queried.memory)).filter(|queried| *queried != (0, 0));
    let sizes = queried.into_iter().chain(SIZES.into_iter().filter(|size| Some(*size) != queried));
    // For each size: the number of pods that fit, and the number of nodes.
    let mut fitting: Vec<((i64, i64), i64, usize)> = sizes.map(|size| (size, 0, 0)).collect();
    let mut packing = Packing::default();
    let mut all_free = (0_i64, 0_i64, 0_i64);
    for node in &view.nodes {
        for used in main_uses(node).into_iter().chain(other_uses(node)) {
            match packing.usage.iter_mut().find(|sum| sum.resource == used.resource) {
                Some(sum) => {
                    sum.requested = sum.requested.saturating_add(used.requested);
                    sum.allocatable = sum.allocatable.saturating_add(used.allocatable);
                }
                None => packing.usage.push(used),
            }
        }
        if node.node().is_some_and(|node| node.spec.unschedulable) {
            continue;
        }
        let free = free(node);
        all_free = (
            all_free.0.saturating_add(free.0),
            all_free.1.saturating_add(free.1),
            all_free.2.saturating_add(free.2),
        );
        if free.2 > 0 && packing.largest.is_none_or(|largest| (free.0, free.1) > largest) {
            packing.largest = Some((free.0, free.1));
        }
        let (cpu, memory) = stranded(node);
        packing.stranded.0 = packing.stranded.0.saturating_add(cpu);
        packing.stranded.1 = packing.stranded.1.saturating_add(memory);
        for ((cpu, memory), n, n_nodes) in &mut fitting {
            let fit = fits(*cpu, *memory, free);
            *n = n.saturating_add(fit);
            *n_nodes += usize::from(fit > 0);
        }
    }
    let capacity = fitting.into_iter().map(|((cpu, memory), n, n_nodes)| SizeCapacity {
        size: format!("{} cpu, {}", short(resources::CPU, cpu), short(resources::MEMORY, memory)),
        n,
        n_nodes,
        is_queried: queried == Some((cpu, memory)),
        n_if_consolidated: fits(cpu, memory, all_free),
    });
    packing.capacity = capacity.collect();
    packing
}
