//! Generates manifests for a cluster of a given size and workload mix. Implements `schedscope generate`.
//!
//! Node pools span several zones and run a mix of workloads: web services spread across zones, services with
//! PodDisruptionBudgets, databases with volumes, caches with anti-affinity, low-priority batch jobs, GPU
//! training, pods with ResourceClaims, and per-node agents. Requests are scaled to reach the target CPU
//! utilization. Running pods are placed according to their own constraints, without using the scheduler;
//! pending pods have no node. The same options produce the same bytes on every machine.

mod nodes;
mod placement;
mod workloads;
mod write;

use std::fmt;

use schedscope_api::Rng;

use crate::store::object_limit::{ObjectLimit, TooManyObjects};

/// A type of workload in a generated cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum WorkloadType {
    /// Web services: many replicas, spread over the zones.
    Web,
    /// Services with PodDisruptionBudgets and preferred anti-affinity.
    Api,
    /// Low-priority Jobs.
    Batch,
    /// Databases: StatefulSets with volumes, at most one replica per node.
    Db,
    /// Caches: high memory requests, at most one replica per node.
    Cache,
    /// Training on nodes with GPUs (an extended resource).
    Gpu,
    /// Pods with ResourceClaims (DynamicResources).
    Devices,
    /// Agents on every node (DaemonSets).
    System,
}

impl WorkloadType {
    /// All workload types.
    pub const ALL: [Self; 8] =
        [Self::Web, Self::Api, Self::Batch, Self::Db, Self::Cache, Self::Gpu, Self::Devices, Self::System];

    /// Returns the name used on the command line.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// Options for generating a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GenerateOptions {
    /// Number of nodes.
    pub nodes: usize,
    /// Number of pods, including pending ones.
    pub pods: usize,
    /// Number of zones.
    pub zones: usize,
    /// Workload types with their relative share of the pods.
    pub mix: Vec<(WorkloadType, u32)>,
    /// Random seed.
    pub seed: u64,
    /// Target share of the nodes' CPU requested by running pods, in thousandths.
    pub utilization: u32,
    /// Number of pending pods.
    pub pending: usize,
}

/// An invalid option.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OptionsError {
    /// The number of nodes is zero.
    #[error("nodes: must be at least 1")]
    NoNodes,
    /// The number of nodes or pods exceeds the object limit.
    #[error(transparent)]
    TooManyObjects(#[from] TooManyObjects),
    /// The number of zones is zero or exceeds the number of nodes.
    #[error("zones: {0} is not from 1 to the number of nodes, {1}")]
    Zones(usize, usize),
    /// The number of pending pods exceeds the number of pods.
    #[error("pending: {0} is more than all pods, {1}")]
    Pending(usize, usize),
    /// The utilization exceeds 100%.
    #[error("utilization: must be from 0 to 1")]
    Utilization,
    /// The mix has no workload type.
    #[error("specify at least one workload type, such as web,batch")]
    EmptyMix,
    /// The name is not a [`WorkloadType`].
    #[error("unknown workload type {0:?}: expected one of {names}", names = WorkloadType::ALL.map(WorkloadType::as_str).join(", "))]
    UnknownType(String),
    /// The share in this entry of the mix is out of range.
    #[error("{0:?}: the share must be a number from 1 to 1000")]
    InvalidShare(String),
    /// The mix lists this type twice.
    #[error("duplicate workload type {0}")]
    DuplicateType(String),
}

impl Default for GenerateOptions {
    fn default() -> Self {
        Self {
            nodes: 20,
            pods: 200,
            zones: 3,
            mix: vec![
                (WorkloadType::Web, 4),
                (WorkloadType::Api, 3),
                (WorkloadType::Batch, 2),
                (WorkloadType::Db, 1),
                (WorkloadType::System, 1),
            ],
            seed: 1,
            utilization: 600,
            pending: 10,
        }
    }
}

impl GenerateOptions {
    /// Validates the options.
    ///
    /// # Errors
    /// Returns an error that names the invalid option.
    pub fn check(&self, limit: ObjectLimit) -> Result<(), OptionsError> {
        if self.nodes == 0 {
            return Err(OptionsError::NoNodes);
        }
        for (field, count) in [("nodes", self.nodes), ("pods", self.pods)] {
            limit.check(count, || field.to_owned())?;
        }
        if self.zones == 0 || self.zones > self.nodes {
            return Err(OptionsError::Zones(self.zones, self.nodes));
        }
        if self.pending > self.pods {
            return Err(OptionsError::Pending(self.pending, self.pods));
        }
        if self.utilization > 1_000 {
            return Err(OptionsError::Utilization);
        }
        if self.mix.is_empty() {
            return Err(OptionsError::EmptyMix);
        }
        Ok(())
    }
}

/// Parses a workload mix such as `web,batch,gpu` or `web=5,batch=2`.
///
/// # Errors
/// Returns an error if the mix is empty, a share is invalid, or a type is repeated or unknown.
pub fn parse_mix(text: &str) -> Result<Vec<(WorkloadType, u32)>, OptionsError> {
    let mut mix = Vec::new();
    for part in text.split(',').map(str::trim).filter(|part| !part.is_empty()) {
        let (name, weight) = part.split_once('=').unwrap_or((part, "1"));
        let kind = WorkloadType::ALL.into_iter().find(|kind| kind.as_str() == name);
        let kind = kind.ok_or_else(|| OptionsError::UnknownType(name.to_owned()))?;
        let weight = weight.parse().ok().filter(|weight| (1..=1_000).contains(weight));
        let weight = weight.ok_or_else(|| OptionsError::InvalidShare(part.to_owned()))?;
        if mix.iter().any(|(listed, _)| *listed == kind) {
            return Err(OptionsError::DuplicateType(name.to_owned()));
        }
        mix.push((kind, weight));
    }
    if mix.is_empty() { Err(OptionsError::EmptyMix) } else { Ok(mix) }
}

/// Parses a ratio such as `0.6` or `60%` into thousandths.
pub fn parse_share(text: &str) -> Option<u32> {
    let (number, whole) = text.strip_suffix('%').map_or((text, 1.0), |text| (text, 100.0));
    let share = number.parse::<f64>().ok()? / whole;
    // The result is in `0..=1000`, so the cast is lossless.
    (0.0..=1.0).contains(&share).then(|| (share * 1_000.0).round() as u32)
}

/// One manifest file of a generated cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ManifestFile {
    /// File name.
    pub file: &'static str,
    /// YAML documents, each preceded by `---`.
    pub text: String,
}

/// A generated cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Generated {
    /// The manifests.
    pub files: Vec<ManifestFile>,
    /// Number of pods bound to a node.
    pub n_running: usize,
    /// Number of pending pods.
    pub n_pending: usize,
    /// Share of the nodes' CPU requested by running pods, in thousandths.
    pub utilization: u32,
}

impl fmt::Display for Generated {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} pods on nodes, {} pending, {}.{}% of the CPU requested",
            self.n_running,
            self.n_pending,
            self.utilization / 10,
            self.utilization % 10
        )
    }
}

/// Generates a cluster.
pub fn generate(options: &GenerateOptions) -> Generated {
    let mut rng = Rng::new(options.seed);
    let mut nodes = nodes::generate(options, &mut rng);
    let mut cluster = workloads::generate(options, &nodes, &mut rng);
    placement::assign_nodes(options, &mut nodes, &mut cluster, &mut rng);
    let requested: u64 = nodes.iter().map(|node| node.used_cpu).sum();
    let allocatable: u64 = nodes.iter().map(|node| node.cpu).sum();
    let n_running = cluster.pods.iter().filter(|pod| pod.node.is_some()).count();
    Generated {
        n_running,
        n_pending: cluster.pods.len() - n_running,
        utilization: u32::try_from(requested * 1_000 / allocatable.max(1)).unwrap_or(u32::MAX),
        files: write::files(&nodes, &cluster),
    }
}

/// Generates a cluster and returns only the manifest texts.
pub fn manifests(options: &GenerateOptions) -> Vec<String> {
    generate(options).files.into_iter().map(|part| part.text).collect()
}

fn pick<'a, T>(rng: &mut Rng, from: &'a [T]) -> Option<&'a T> {
    from.get(rng.below(from.len()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::SandboxApi;
    use crate::testkit::sandboxes::START;
    use schedscope_api::manifest::{Source, load};
    use schedscope_api::objects::ResourceList;

    fn all_workload_types() -> GenerateOptions {
        GenerateOptions {
            nodes: 40,
            pods: 400,
            mix: WorkloadType::ALL.iter().map(|kind| (*kind, 1)).collect(),
            pending: 30,
            ..GenerateOptions::default()
        }
    }

    fn loaded(options: &GenerateOptions) -> SandboxApi {
        let files = generate(options).files.into_iter();
        let sources: Vec<_> = files.map(|it| Source { name: it.file.to_owned(), text: it.text }).collect();
        let loaded = load(&sources).unwrap_or_else(|error| unreachable!("{error}"));
        assert_eq!(loaded.report.notes(), Vec::<String>::new());
        SandboxApi::from_manifests(loaded, &sources, START).unwrap().0
    }

    #[test]
    #[ignore = "slow"]
    fn pod_names_are_unique() {
        let options = GenerateOptions { nodes: 250, pods: 1_000, ..GenerateOptions::default() };
        assert_eq!(loaded(&options).objects().pods.len(), 1_000);
    }

    #[test]
    #[ignore = "slow: the default suite loads a smaller cluster"]
    fn pod_names_are_unique_in_a_large_cluster() {
        let options = GenerateOptions { nodes: 5_000, pods: 20_000, ..GenerateOptions::default() };
        assert_eq!(loaded(&options).objects().pods.len(), 20_000);
    }

    #[test]
    fn output_loads_without_warnings_and_has_the_requested_size() {
        for seed in [1, 2, 3] {
            let options = GenerateOptions { seed, ..all_workload_types() };
            let api = loaded(&options);
            assert_eq!((api.objects().nodes.len(), api.objects().pods.len()), (40, 400));
            let generated = generate(&options);
            let n_pending = api.objects().pods.values().filter(|pod| !pod.is_assigned()).count();
            assert_eq!(n_pending, generated.n_pending);
            assert!(n_pending >= 30, "{n_pending}");
        }
    }

    #[test]
    fn output_is_deterministic_and_depends_on_the_seed() {
        assert_eq!(generate(&all_workload_types()), generate(&all_workload_types()));
        assert_ne!(
            generate(&all_workload_types()),
            generate(&GenerateOptions { seed: 2, ..all_workload_types() })
        );
    }

    #[test]
    fn cpu_utilization_is_close_to_the_target() {
        for utilization in [300, 500, 700] {
            let base = GenerateOptions { nodes: 100, pods: 1_500, pending: 0, ..GenerateOptions::default() };
            let actual = generate(&GenerateOptions { utilization, ..base }).utilization;
            assert!(actual.abs_diff(utilization) < 80, "{utilization}: {actual}");
        }
    }

    #[test]
    fn cpu_requests_do_not_exceed_node_allocatable() {
        let api = loaded(&all_workload_types());
        for node in api.objects().nodes.values() {
            let pods = api.objects().pods.values().filter(|pod| pod.spec.node_name == *node.name());
            let cpu = |resources: &ResourceList| resources.get("cpu").map_or(0, |cpu| cpu.milli_value());
            let containers = pods.flat_map(|pod| &pod.spec.containers);
            let requested: i64 = containers.map(|container| cpu(&container.resources.requests)).sum();
            assert!(requested <= cpu(&node.status.allocatable), "{}", node.name());
        }
    }

    #[test]
    fn parses_mix_with_shares() {
        assert_eq!(parse_mix("web, batch=3").unwrap(), [(WorkloadType::Web, 1), (WorkloadType::Batch, 3)]);
        let error = parse_mix("web,wep").unwrap_err().to_string();
        assert!(error.starts_with("unknown workload type \"wep\": expected one of web,"));
        assert!(parse_mix("web=0").is_err() && parse_mix("").is_err() && parse_mix("web,web").is_err());
    }
}
