//! Classifies node labels by who sets them and what they state.
//!
//! Source: <https://kubernetes.io/docs/reference/labels-annotations-taints/> and the cloud providers' documentation.

pub(super) use schedscope_api::autoscaling::labels::{INSTANCE_TYPE, OS};
use schedscope_api::label::HOSTNAME;
use schedscope_api::objects::Node;

/// Label names, without the prefix, that state a fact wherever they are used.
const FACT_NAMES: &[&str] = &[
    "arch",
    "capacity-type",
    "capacityType",
    "compute-type",
    "gke-preemptible",
    "gke-spot",
    "hostname",
    "instance-type",
    "machine-family",
    "os",
    "region",
    "scalesetpriority",
    "windows-build",
    "zone",
    "zone-id",
];

/// Words in a label's name that refer to hardware, as in `gke-tpu-topology`.
const HARDWARE_WORDS: &[&str] = &["accelerator", "fpga", "gpu", "neuron", "tpu"];

/// Domains whose labels are all discovered from the hardware or its location.
const FACT_DOMAINS: &[&str] = &[
    "amd.com",
    "feature.node.kubernetes.io",
    "intel.com",
    "karpenter.k8s.aws",
    "nvidia.com",
    "topology.kubernetes.io",
];

/// Domains whose labels Kubernetes, a cloud provider or an autoscaler sets.
const MANAGED_DOMAINS: &[&str] = &[
    "amazonaws.com",
    "azure.com",
    "cloud.google.com",
    "eksctl.io",
    "gke.io",
    "k8s.io",
    "karpenter.sh",
    "kubernetes.io",
];

const OPERATING_SYSTEMS: &[&str] = &["linux", "windows"];
const ARCHITECTURES: &[&str] = &["386", "amd64", "arm", "arm64", "loong64", "ppc64le", "riscv64", "s390x"];

fn split(key: &str) -> (&str, &str) {
    key.split_once('/').unwrap_or(("", key))
}

fn is_in_domain(key: &str, domains: &[&str]) -> bool {
    let (prefix, _) = split(key);
    let mut subdomains = domains.iter().filter_map(|domain| prefix.strip_suffix(*domain));
    subdomains.any(|subdomain| subdomain.is_empty() || subdomain.ends_with('.'))
}

/// Returns whether the label states what or where a node is. A pod that selects it depends on that.
pub(super) fn is_fact(key: &str) -> bool {
    let (_, name) = split(key);
    let mut words = name.split(['-', '_', '.']);
    FACT_NAMES.contains(&name)
        || words.any(|word| HARDWARE_WORDS.contains(&word))
        || is_in_domain(key, FACT_DOMAINS)
}

/// Returns whether administrators set the label by hand.
pub(super) fn is_user_defined(key: &str) -> bool {
    let is_custom_role = split(key).0 == "node-role.kubernetes.io" && !is_control_plane_role(key);
    is_custom_role || !(is_fact(key) || key == "agentpool" || is_in_domain(key, MANAGED_DOMAINS))
}

pub(super) fn is_zone(key: &str) -> bool {
    split(key).1 == "zone"
}

/// Returns whether the label is shared by nodes of many pools, so that selecting it selects no pool.
pub(super) fn is_generic(key: &str) -> bool {
    matches!(split(key).1, "os" | "arch" | "zone" | "region")
}

pub(super) fn is_control_plane_role(key: &str) -> bool {
    matches!(split(key), ("node-role.kubernetes.io", "control-plane" | "controlplane" | "etcd" | "master"))
}

pub(super) fn is_control_plane(node: &Node) -> bool {
    node.metadata.labels.keys().any(|key| is_control_plane_role(key))
        || node.spec.taints.iter().any(|taint| is_control_plane_role(&taint.key))
}

/// Returns whether `from` can only be a misspelling of the value `to` of a factual label.
///
/// Similar values are usually different facts: `arm64` and `amd64`, `us-east-1a` and `us-east-1c`.
pub(super) fn is_same_fact(key: &str, from: &str, to: &str) -> bool {
    let normalized = |text: &str| -> String {
        text.chars().filter(char::is_ascii_alphanumeric).map(|it| it.to_ascii_lowercase()).collect()
    };

    if key == HOSTNAME && to.strip_prefix(from).is_some_and(|domain| domain.starts_with('.')) {
        return true;
    }

    let from = normalized(from);
    let to = normalized(to);
    match (split(key).1, from.as_str()) {
        _ if from == to || has_swapped_letters(&from, &to) => true,
        ("arch", "x8664" | "x64") => to == "amd64",
        ("arch", "aarch64") => to == "arm64",
        ("arch", other) => !ARCHITECTURES.contains(&other),
        ("os", other) => !OPERATING_SYSTEMS.contains(&other),
        _ => false,
    }
}

fn has_swapped_letters(a: &str, b: &str) -> bool {
    let different: Vec<(char, char)> = a.chars().zip(b.chars()).filter(|(a, b)| a != b).collect();
    a.len() == b.len()
        && matches!(different[..], [(w, x), (y, z)] if w == z && x == y && w.is_alphabetic() && x.is_alphabetic())
}

/// Returns whether two names contain different numbers, as `pool-1` and `pool-2` do. Those are rarely typos.
pub(super) fn differ_in_numbers(a: &str, b: &str) -> bool {
    !a.chars().filter(char::is_ascii_digit).eq(b.chars().filter(char::is_ascii_digit))
}
