//! Places generated pods on nodes, subject to their constraints and the free capacity.

use std::collections::{BTreeMap, BTreeSet};

use schedscope_api::Rng;

use super::nodes::{GPUS, Node, Pool};
use super::workloads::{Cluster, Workload};
use super::{GenerateOptions, WorkloadType};

/// Number of nodes sampled per round. The least utilized one is chosen.
const CHOICES: usize = 6;
/// Number of sampling rounds before falling back to a scan of all nodes.
const ROUNDS: usize = 8;

/// Assigns a node to every pod that is not marked pending. A pod that fits nowhere stays pending.
pub(super) fn assign_nodes(
    options: &GenerateOptions,
    nodes: &mut [Node],
    cluster: &mut Cluster,
    rng: &mut Rng,
) {
    let mut by_pool_and_zone: BTreeMap<(Pool, usize), Vec<usize>> = BTreeMap::new();
    for (index, node) in nodes.iter().enumerate() {
        by_pool_and_zone.entry((node.pool, node.zone)).or_default().push(index);
    }

    let mut taken: BTreeSet<(usize, usize)> = BTreeSet::new();
    // Number of pods of the current workload in each zone.
    let mut zones = vec![0_u64; options.zones];
    let mut previous_workload = usize::MAX;
    let mut daemon_node = 0;
    for pod in &mut cluster.pods {
        let Some(workload) = cluster.workloads.get(pod.workload) else { continue };
        if pod.workload != previous_workload {
            previous_workload = pod.workload;
            daemon_node = 0;
            zones.fill(0);
        }

        if workload.kind == WorkloadType::System {
            pod.node = reserve(nodes, daemon_node, workload, &mut pod.device).then_some(daemon_node);
            daemon_node += 1;
            continue;
        }
        if pod.is_pending {
            continue;
        }

        // Prefer the zone with the fewest pods; a hard spread constraint allows no other.
        let mut order: Vec<usize> = (0..options.zones).collect();
        order.sort_by_key(|zone| zones.get(*zone).copied().unwrap_or(0));
        if matches!(workload.spread, Some((_, true))) {
            let pool = workload.pool;
            let min = order.iter().map(|zone| zones.get(*zone).copied().unwrap_or(0)).min().unwrap_or(0);
            order.retain(|zone| {
                zones.get(*zone).copied().unwrap_or(0) == min && by_pool_and_zone.contains_key(&(pool, *zone))
            });
        }

        for zone in order {
            // A small cluster may have no dedicated pool.
            let fallback = if workload.pool == Pool::Memory { Pool::General } else { workload.pool };
            let found = [workload.pool, fallback].into_iter().find_map(|pool| {
                let candidates = by_pool_and_zone.get(&(pool, zone))?;
                choose(nodes, candidates, workload, pod.workload, &taken, rng)
            });
            if let Some(index) = found
                && reserve(nodes, index, workload, &mut pod.device)
            {
                pod.node = Some(index);
                if workload.has_anti_affinity {
                    taken.insert((pod.workload, index));
                }
                if let Some(n) = zones.get_mut(zone) {
                    *n += 1;
                }
                break;
            }
        }
    }
}

fn has_capacity(node: &Node, workload: &Workload) -> bool {
    node.used_cpu + workload.cpu <= node.cpu
        && node.used_memory + workload.memory <= node.memory
        && node.used_pods < node.max_pods
        && (workload.gpus == 0 || node.used_gpus + workload.gpus <= GPUS)
        && (workload.kind != WorkloadType::Devices || node.used_devices < GPUS)
}

fn choose(
    nodes: &[Node],
    candidates: &[usize],
    workload: &Workload,
    workload_index: usize,
    taken: &BTreeSet<(usize, usize)>,
    rng: &mut Rng,
) -> Option<usize> {
    let is_free = |index: &usize| {
        nodes.get(*index).is_some_and(|node| !node.is_cordoned && has_capacity(node, workload))
            && !(workload.has_anti_affinity && taken.contains(&(workload_index, *index)))
    };
    let utilization =
        |index: &usize| nodes.get(*index).map_or(u64::MAX, |node| node.used_cpu * 1_000 / node.cpu.max(1));

    for _ in 0..ROUNDS {
        let drawn: Vec<usize> =
            (0..CHOICES).filter_map(|_| candidates.get(rng.below(candidates.len())).copied()).collect();
        if let Some(best) = drawn.into_iter().filter(is_free).min_by_key(|index| (utilization(index), *index))
        {
            return Some(best);
        }
    }

    candidates.iter().copied().find(is_free)
}

fn reserve(nodes: &mut [Node], index: usize, workload: &Workload, device: &mut Option<u64>) -> bool {
    let Some(node) = nodes.get_mut(index).filter(|node| has_capacity(node, workload)) else { return false };
    node.used_cpu += workload.cpu;
    node.used_memory += workload.memory;
    node.used_pods += 1;
    node.used_gpus += workload.gpus;
    if workload.kind == WorkloadType::Devices {
        *device = Some(node.used_devices);
        node.used_devices += 1;
    }
    true
}
