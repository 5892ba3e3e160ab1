//! Generates nodes: pools of similar machines spread across zones.

use schedscope_api::Rng;

use super::{GenerateOptions, WorkloadType, pick};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub(super) enum Pool {
    General,
    /// High-memory nodes for databases and caches.
    Memory,
    /// GPU nodes, tainted to exclude other workloads.
    Gpu,
}

impl Pool {
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// A machine type: name, CPU in millicores and memory in MiB.
struct Machine(&'static str, u64, u64);

const GENERAL: [Machine; 3] =
    [Machine("std-8", 8_000, 32_768), Machine("std-16", 16_000, 65_536), Machine("std-32", 32_000, 131_072)];
const MEMORY: [Machine; 2] = [Machine("mem-8", 8_000, 65_536), Machine("mem-16", 16_000, 131_072)];
const GPU: [Machine; 1] = [Machine("gpu-32", 32_000, 262_144)];

/// Number of GPUs, and also of DRA devices, on each node of the GPU pool.
pub(super) const GPUS: u64 = 8;

#[derive(Clone, Debug)]
pub(super) struct Node {
    pub name: String,
    pub pool: Pool,
    pub zone: usize,
    pub machine: &'static str,
    /// Allocatable CPU, in millicores.
    pub cpu: u64,
    /// Allocatable memory, in MiB.
    pub memory: u64,
    /// Maximum number of pods.
    pub max_pods: u64,
    pub is_cordoned: bool,
    /// Whether the node has a `PreferNoSchedule` maintenance taint.
    pub has_maintenance_taint: bool,
    pub used_cpu: u64,
    pub used_memory: u64,
    pub used_pods: u64,
    pub used_gpus: u64,
    /// Number of allocated devices.
    pub used_devices: u64,
}

/// Generates the nodes pool by pool, assigning zones round-robin.
pub(super) fn generate(options: &GenerateOptions, rng: &mut Rng) -> Vec<Node> {
    // A pool's size is proportional to its share of the pods, excluding DaemonSets.
    let share = |kinds: &[WorkloadType]| {
        let weight = |filter: &dyn Fn(WorkloadType) -> bool| -> usize {
            options.mix.iter().filter(|(kind, _)| filter(*kind)).map(|(_, weight)| *weight as usize).sum()
        };
        options.nodes * weight(&|it| kinds.contains(&it)) / weight(&|it| it != WorkloadType::System).max(1)
    };

    let has = |kinds: &[WorkloadType]| options.mix.iter().any(|(kind, _)| kinds.contains(kind));
    let gpus = [WorkloadType::Gpu, WorkloadType::Devices];
    let gpu = if has(&gpus) { share(&gpus).max(1) } else { 0 };
    let memory = share(&[WorkloadType::Db, WorkloadType::Cache]);
    // Keep at least one node in the general pool.
    let gpu = gpu.min(options.nodes.saturating_sub(1));
    let memory = memory.min(options.nodes.saturating_sub(1 + gpu));
    let general = options.nodes - gpu - memory;

    let per_node = (options.pods / options.nodes.max(1)) as u64;
    let max_pods = 110.max(per_node * 2 + 20);

    let mut nodes = Vec::with_capacity(options.nodes);
    for (pool, count, machines) in [
        (Pool::General, general, &GENERAL as &[Machine]),
        (Pool::Memory, memory, &MEMORY),
        (Pool::Gpu, gpu, &GPU),
    ] {
        for index in 0..count {
            let Some(Machine(machine, cpu, memory)) = pick(rng, machines) else { continue };
            let zone = index % options.zones;
            nodes.push(Node {
                name: format!("{}-{}-{:04}", pool.as_str(), zone_letter(zone), index / options.zones + 1),
                pool,
                zone,
                machine,
                cpu: *cpu,
                memory: *memory,
                max_pods,
                is_cordoned: pool == Pool::General && count > 20 && rng.below(100) == 0,
                has_maintenance_taint: pool == Pool::General && count > 20 && rng.below(100) == 0,
                used_cpu: 0,
                used_memory: 0,
                used_pods: 0,
                used_gpus: 0,
                used_devices: 0,
            });
        }
    }
    nodes
}

/// Returns the suffix of a zone: `a`, `b`, ... `z`, `z26`, ...
pub(super) fn zone_letter(zone: usize) -> String {
    match u8::try_from(zone) {
        Ok(zone @ 0..26) => char::from(b'a' + zone).to_string(),
        _ => format!("z{zone}"),
    }
}
