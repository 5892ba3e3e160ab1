//! Generates workloads and their pods.

use std::collections::BTreeSet;

use schedscope_api::Rng;
use schedscope_api::names::letters;

use super::nodes::{Node, Pool};
use super::{GenerateOptions, WorkloadType, pick};

#[derive(Clone, Debug)]
pub(super) struct Workload {
    pub kind: WorkloadType,
    pub namespace: &'static str,
    pub name: String,
    /// Kind and name of the pods' controller.
    pub owner: (&'static str, String),
    pub replicas: usize,
    /// CPU request per pod, in millicores. `memory` (MiB) and `gpus` are also per pod.
    pub cpu: u64,
    pub memory: u64,
    pub gpus: u64,
    pub pool: Pool,
    /// Zone spread constraint: its `maxSkew`, and whether it is `DoNotSchedule`.
    pub spread: Option<(u64, bool)>,
    /// Whether the pods have required anti-affinity by hostname.
    pub has_anti_affinity: bool,
    pub priority_class: &'static str,
    /// `maxUnavailable` of the workload's PodDisruptionBudget, if it has one.
    pub budget: Option<u64>,
}

#[derive(Clone, Debug)]
pub(super) struct Pod {
    /// Index of the pod's workload.
    pub workload: usize,
    pub name: String,
    /// Index of the pod's node.
    pub node: Option<usize>,
    /// Whether the pod is deliberately left pending.
    pub is_pending: bool,
    /// Index of the allocated device.
    pub device: Option<u64>,
    /// Hours since the pod started.
    pub age: usize,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Cluster {
    pub workloads: Vec<Workload>,
    pub pods: Vec<Pod>,
}

struct Shape {
    namespace: &'static str,
    names: &'static [&'static str],
    /// Minimum and maximum replicas in a cluster of a few hundred pods.
    replicas: (usize, usize),
    /// Possible requests: CPU in millicores and memory in MiB.
    sizes: &'static [(u64, u64)],
    pool: Pool,
    owner_kind: &'static str,
    priority_class: &'static str,
}

fn shape(kind: WorkloadType) -> Shape {
    match kind {
        WorkloadType::Web => Shape {
            namespace: "shop",
            names: &["storefront", "search", "checkout", "catalog", "images", "account", "blog", "landing"],
            replicas: (3, 24),
            sizes: &[(100, 128), (250, 256), (500, 512), (1_000, 1_024)],
            pool: Pool::General,
            owner_kind: "ReplicaSet",
            priority_class: "serving",
        },
        WorkloadType::Api => Shape {
            namespace: "platform",
            names: &["orders", "payments", "users", "inventory", "pricing", "mail", "tokens", "gateway"],
            replicas: (2, 12),
            sizes: &[(250, 512), (500, 512), (500, 1_024), (1_000, 2_048)],
            pool: Pool::General,
            owner_kind: "ReplicaSet",
            priority_class: "serving",
        },
        WorkloadType::Batch => Shape {
            namespace: "batch",
            names: &["report", "import", "export", "thumbnails", "cleanup", "billing", "etl"],
            replicas: (1, 20),
            sizes: &[(500, 512), (1_000, 1_024), (2_000, 2_048), (4_000, 4_096)],
            pool: Pool::General,
            owner_kind: "Job",
            priority_class: "batch",
        },
        WorkloadType::Db => Shape {
            namespace: "data",
            names: &["orders-db", "users-db", "events-db", "ledger-db", "search-index"],
            replicas: (3, 5),
            sizes: &[(1_000, 4_096), (2_000, 8_192), (2_000, 16_384)],
            pool: Pool::Memory,
            owner_kind: "StatefulSet",
            priority_class: "data",
        },
        WorkloadType::Cache => Shape {
            namespace: "data",
            names: &["session-cache", "page-cache", "price-cache"],
            replicas: (3, 9),
            sizes: &[(250, 4_096), (500, 8_192)],
            pool: Pool::Memory,
            owner_kind: "StatefulSet",
            priority_class: "serving",
        },
        WorkloadType::Gpu => Shape {
            namespace: "ml",
            names: &["train-ranking", "train-vision", "train-speech", "finetune"],
            replicas: (1, 6),
            sizes: &[(2_000, 16_384), (4_000, 32_768)],
            pool: Pool::Gpu,
            owner_kind: "Job",
            priority_class: "training",
        },
        WorkloadType::Devices => Shape {
            namespace: "ml",
            names: &["infer-ranking", "infer-vision", "infer-speech"],
            replicas: (1, 6),
            sizes: &[(1_000, 4_096), (2_000, 8_192)],
            pool: Pool::Gpu,
            owner_kind: "ReplicaSet",
            priority_class: "serving",
        },
        WorkloadType::System => Shape {
            namespace: "kube-system",
            names: &["log-agent", "metrics-agent", "net-agent"],
            replicas: (0, 0),
            sizes: &[(50, 64), (100, 128)],
            pool: Pool::General,
            owner_kind: "DaemonSet",
            priority_class: "system-node-critical",
        },
    }
}

/// Generates the workloads and their pods, not yet assigned to nodes.
pub(super) fn generate(options: &GenerateOptions, nodes: &[Node], rng: &mut Rng) -> Cluster {
    let mut cluster = Cluster::default();
    let mut remaining = options.pods;

    // DaemonSets first. Each has one pod per node, so create only as many as fit in a third of all pods.
    if options.mix.iter().any(|(kind, _)| *kind == WorkloadType::System) {
        let is_alone = options.mix.len() == 1;
        let n_daemon_sets =
            if is_alone { remaining / nodes.len().max(1) } else { remaining / 3 / nodes.len().max(1) };
        for _ in 0..n_daemon_sets.min(3) {
            remaining -= nodes.len();
            add(&mut cluster, WorkloadType::System, nodes.len(), rng);
        }
    }

    let mix: Vec<(WorkloadType, u32)> =
        options.mix.iter().copied().filter(|(kind, _)| *kind != WorkloadType::System).collect();
    let mix = if mix.is_empty() { vec![(WorkloadType::Web, 1)] } else { mix };
    let total: u32 = mix.iter().map(|(_, weight)| *weight).sum();
    // Larger clusters get larger workloads.
    let scale = 1 + options.pods / 4_000;
    let n_pods = remaining;

    for (index, (kind, weight)) in mix.iter().enumerate() {
        let is_last = index + 1 == mix.len();
        let mut share = if is_last {
            remaining
        } else {
            (n_pods * *weight as usize / total.max(1) as usize).min(remaining)
        };
        remaining -= share;

        let (min, max) = shape(*kind).replicas;
        while share > 0 {
            let target = (min + rng.below(max.saturating_sub(min) + 1)) * scale;
            let replicas = target.clamp(1, share);
            add(&mut cluster, *kind, replicas, rng);
            share -= replicas;
        }
    }

    mark_pending(options, &mut cluster, rng);
    scale_requests(options, nodes, &mut cluster);
    cluster
}

/// Returns a random name suffix that is unique within the workload.
fn unique_suffix(taken: &mut BTreeSet<String>, rng: &mut Rng) -> String {
    loop {
        let suffix = letters(rng, 5);
        if taken.insert(suffix.clone()) {
            return suffix;
        }
    }
}

fn add(cluster: &mut Cluster, kind: WorkloadType, replicas: usize, rng: &mut Rng) {
    let shape = shape(kind);
    let n_existing = cluster.workloads.iter().filter(|it| it.kind == kind).count();
    let base = shape.names.get(n_existing % shape.names.len().max(1)).copied().unwrap_or("app");
    let round = n_existing / shape.names.len().max(1);
    let name = if round == 0 { base.to_owned() } else { format!("{base}-{}", round + 1) };
    let (cpu, memory) = pick(rng, shape.sizes).copied().unwrap_or((100, 128));
    let owner = match shape.owner_kind {
        "ReplicaSet" => format!("{name}-{}", letters(rng, 9)),
        _ => name.clone(),
    };

    let workload = cluster.workloads.len();
    let mut suffixes = BTreeSet::new();
    for index in 0..replicas {
        let name = match shape.owner_kind {
            "StatefulSet" => format!("{owner}-{index}"),
            _ => format!("{owner}-{}", unique_suffix(&mut suffixes, rng)),
        };
        let age = rng.below(600);
        cluster.pods.push(Pod { workload, name, node: None, is_pending: false, device: None, age });
    }

    let budget = match kind {
        WorkloadType::Web => Some((replicas as u64 / 4).max(1)),
        WorkloadType::Api | WorkloadType::Db | WorkloadType::Cache => Some(1),
        _ => None,
    };
    cluster.workloads.push(Workload {
        kind,
        namespace: shape.namespace,
        name,
        owner: (shape.owner_kind, owner),
        replicas,
        cpu,
        memory,
        gpus: if kind == WorkloadType::Gpu { [1, 1, 2].get(rng.below(3)).copied().unwrap_or(1) } else { 0 },
        pool: shape.pool,
        spread: match kind {
            WorkloadType::Web => Some((1, true)),
            WorkloadType::Api => Some((2, false)),
            _ => None,
        },
        has_anti_affinity: matches!(kind, WorkloadType::Db | WorkloadType::Cache),
        priority_class: shape.priority_class,
        budget: if replicas > 1 { budget } else { None },
    });
}

/// Marks `options.pending` randomly chosen pods as pending, excluding DaemonSet pods.
fn mark_pending(options: &GenerateOptions, cluster: &mut Cluster, rng: &mut Rng) {
    let Cluster { workloads, pods } = cluster;
    let is_candidate =
        |pod: &&mut Pod| workloads.get(pod.workload).is_some_and(|it| it.kind != WorkloadType::System);
    let mut candidates: Vec<&mut Pod> = pods.iter_mut().filter(is_candidate).collect();
    for _ in 0..options.pending.min(candidates.len()) {
        candidates.swap_remove(rng.below(candidates.len())).is_pending = true;
    }
}

/// Scales the requests of running pods to reach the target utilization in each pool.
fn scale_requests(options: &GenerateOptions, nodes: &[Node], cluster: &mut Cluster) {
    // Iterate, because clamped requests shift the remainder to the other workloads.
    for _ in 0..4 {
        for pool in [Pool::General, Pool::Memory, Pool::Gpu] {
            scale_pool(options, nodes, cluster, pool);
        }
    }
}

fn scale_pool(options: &GenerateOptions, nodes: &[Node], cluster: &mut Cluster, pool: Pool) {
    let is_in_pool = |node: &&Node| node.pool == pool;
    let allocatable_cpu: u64 = nodes.iter().filter(is_in_pool).map(|node| node.cpu).sum();
    let allocatable_memory: u64 = nodes.iter().filter(is_in_pool).map(|node| node.memory).sum();
    let smallest = nodes.iter().filter(is_in_pool).map(|node| (node.cpu, node.memory)).min();
    let Some((min_cpu, min_memory)) = smallest else { return };

    let running = cluster.pods.iter().filter(|pod| !pod.is_pending);
    let in_pool = running.filter_map(|pod| cluster.workloads.get(pod.workload)).filter(|it| it.pool == pool);
    let (requested_cpu, requested_memory) =
        in_pool.fold((0_u64, 0_u64), |(cpu, memory), it| (cpu + it.cpu, memory + it.memory));

    let target = |allocatable: u64| allocatable * u64::from(options.utilization) / 1_000;
    // Use a lower target for memory, so that only one resource is the bottleneck.
    let target_cpu = target(allocatable_cpu);
    let target_memory = target(allocatable_memory) * 4 / 5;

    for workload in cluster.workloads.iter_mut().filter(|workload| workload.pool == pool) {
        let cpu = workload.cpu * target_cpu / requested_cpu.max(1);
        let memory = workload.memory * target_memory / requested_memory.max(1);
        workload.cpu = (cpu / 5 * 5).clamp(10, (min_cpu / 3).max(10));
        workload.memory = (memory / 16 * 16).clamp(16, (min_memory / 3).max(16));
    }
}
