//! The node labels that name a pool, and those whose values an autoscaler's cloud provider decides.

use crate::label::ZONE;
use crate::objects::{Labels, Node};

/// The label with the name of a node's NodePool.
pub const NODE_POOL: &str = "karpenter.sh/nodepool";
/// The label that tells spot from on-demand instances.
pub const CAPACITY_TYPE: &str = "karpenter.sh/capacity-type";
/// The label with a node's instance type.
pub const INSTANCE_TYPE: &str = "node.kubernetes.io/instance-type";
/// The label with a node's processor architecture.
pub const ARCH: &str = "kubernetes.io/arch";
/// The label with a node's operating system.
pub const OS: &str = "kubernetes.io/os";

/// The labels that name a node's pool, most specific first. The same names count with any other prefix.
pub const POOL_LABELS: [&str; 10] = [
    NODE_POOL,
    "karpenter.sh/provisioner-name",
    "cloud.google.com/gke-nodepool",
    "eks.amazonaws.com/nodegroup",
    "alpha.eksctl.io/nodegroup-name",
    "kubernetes.azure.com/agentpool",
    "doks.digitalocean.com/node-pool",
    "kops.k8s.io/instancegroup",
    "sandbox.schedscope.dev/node-group",
    "worker.gardener.cloud/pool",
];

/// The annotations with the name of a node's Machine, which starts with the name of its group.
pub const MACHINE_ANNOTATIONS: [&str; 2] = ["cluster.x-k8s.io/machine", "machine.openshift.io/machine"];

/// The prefixes of the labels with which Karpenter's cloud providers describe an instance.
pub const PROVIDER_PREFIXES: [&str; 9] = [
    "eks.amazonaws.com/compute-type",
    "eks.amazonaws.com/instance-",
    "eks.amazonaws.com/nodeclass",
    "karpenter.azure.com/",
    "karpenter.k8s.aws/",
    "karpenter.k8s.",
    "karpenter.kwok.sh/",
    "kubernetes.azure.com/",
    "topology.k8s.aws/",
];

/// The labels that describe an instance in every cloud, each with its deprecated key.
const STANDARD_LABELS: [(&str, Option<&str>); 6] = [
    (INSTANCE_TYPE, Some("beta.kubernetes.io/instance-type")),
    (OS, Some("beta.kubernetes.io/os")),
    (ZONE, Some("failure-domain.beta.kubernetes.io/zone")),
    (ARCH, Some("beta.kubernetes.io/arch")),
    ("node.kubernetes.io/windows-build", None),
    ("topology.kubernetes.io/region", Some("failure-domain.beta.kubernetes.io/region")),
];

/// The labels that state an instance's capacity, each with the resource and its amount for the value 1.
pub const SIZE_LABELS: [(&str, &str, i64); 6] = [
    ("eks.amazonaws.com/instance-cpu", "cpu", 1),
    ("eks.amazonaws.com/instance-memory", "memory", 1 << 20),
    ("karpenter.azure.com/sku-cpu", "cpu", 1),
    ("karpenter.azure.com/sku-memory", "memory", 1 << 20),
    ("karpenter.k8s.aws/instance-cpu", "cpu", 1),
    ("karpenter.k8s.aws/instance-memory", "memory", 1 << 20),
];

/// The API groups of the node classes that launch EC2 instances.
const EC2_PROVIDERS: [&str; 2] = ["eks.amazonaws.com", "karpenter.k8s.aws"];
/// EC2's general purpose, compute optimized and memory optimized categories, which have no accelerator.
pub const PLAIN_CATEGORIES: [&str; 4] = ["c", "m", "r", "t"];

/// Returns the name of a node's pool, whether or not an autoscaler manages it.
pub fn pool_of(node: &Node) -> Option<&str> {
    let ranked = node.metadata.labels.iter().filter_map(|(key, value)| {
        let name = key.split_once('/').map_or(&**key, |(_, name)| name);
        let has_name = |label: &&str| label.strip_suffix(name).is_some_and(|prefix| prefix.ends_with('/'));
        Some((POOL_LABELS.iter().position(has_name)?, &**value))
    });
    ranked.min().map(|(_, pool)| pool)
}

/// Returns the name of a node's pool if one of the [`POOL_LABELS`] shows that a provider manages its instances.
pub fn managed_pool_of(node: &Node) -> Option<&str> {
    POOL_LABELS.iter().filter(|key| !key.starts_with("sandbox.")).find_map(|key| node.label(key))
}

/// Returns the name of a node's NodePool, or of its Provisioner in old versions of Karpenter.
pub fn karpenter_pool_of(node: &Node) -> Option<&str> {
    POOL_LABELS.iter().take_while(|key| key.starts_with("karpenter.sh/")).find_map(|key| node.label(key))
}

/// Returns the standard label that always has the same value as `key`, as a CSI driver's zone does, or else `key`.
pub fn canonical(key: &str) -> &str {
    if key.starts_with("topology.") && key.ends_with("/zone") {
        return ZONE;
    }
    STANDARD_LABELS.iter().find(|(_, old)| *old == Some(key)).map_or(key, |(current, _)| current)
}

/// Returns whether only the nodes that Karpenter has launched are known to have a label.
pub fn is_provider_label(key: &str) -> bool {
    PROVIDER_PREFIXES.iter().any(|prefix| key.starts_with(prefix))
}

/// Returns whether a label follows from the instance, so that a node has it although its NodePool does not mention it.
pub fn describes_instance(key: &str) -> bool {
    key == CAPACITY_TYPE || is_provider_label(key) || STANDARD_LABELS.iter().any(|it| it.0 == canonical(key))
}

/// Returns the labels that follow from the name of an instance type, for the provider with this API group.
///
/// Source: "Amazon EC2 instance type naming conventions". In `m6g.large`, the option `g` is a Graviton processor.
pub fn implied_labels(instance_type: &str, provider: &str) -> Option<Labels> {
    if !EC2_PROVIDERS.contains(&provider) {
        return None;
    }

    let (family, size) = instance_type.split_once('.')?;
    let (category, rest) = family.split_at(family.find(|c: char| c.is_ascii_digit())?);
    if !PLAIN_CATEGORIES.contains(&category) && !["d", "g", "i", "p", "x"].contains(&category) {
        return None;
    }

    let options = rest.trim_start_matches(|c: char| c.is_ascii_digit());
    let parts = [
        ("category", category),
        ("family", family),
        ("generation", rest.strip_suffix(options)?),
        ("size", size),
    ];

    let mut labels = Labels::default();
    labels.extend(parts.map(|(key, value)| (format!("{provider}/instance-{key}").into(), value.into())));
    labels.insert(INSTANCE_TYPE.into(), instance_type.into());
    if PLAIN_CATEGORIES.contains(&category) {
        let arch = if options.starts_with('g') { "arm64" } else { "amd64" };
        labels.insert(ARCH.into(), arch.into());
    }

    Some(labels)
}
