//! Finds the pod that should provide the network, driver or resource that a pod lacks, or remove the taint that blocks it.
//!
//! No API field links the two, so pods are recognized by their names. Any tenant can choose a name, which is why a
//! match is only probable, and leads only to read-only commands.

use std::fmt::{self, Display, Formatter};
use std::sync::Arc;

use schedscope_api::inventory::Coverage;
use schedscope_api::node_selector::{NodeRequirement, RequiredNodeAffinity};
use schedscope_api::objects::{
    Node, NodeCondition, NodeSelectorRequirement, ObjectMeta, Pod, PodSpec, Taint,
};
use schedscope_api::startup::StartupError;
use schedscope_api::workloads::{Workload, WorkloadKind};
use schedscope_api::{NamespacedName, Str};
use schedscope_sandbox::workloads::{WorkloadOrigin, WorkloadRef};
use schedscope_scheduler::plugins::helper::taints::untolerated;

use crate::assumed::dependencies::claim_keys;
use crate::causes::outside::provisioner::{csi_driver, is_csi_driver};
use crate::causes::outside::unready_condition;
use crate::causes::{
    Cause, ClaimProblem, ClusterState, Outcome, OutsideCause, TaintClass, WorkloadName, as_clause,
    daemon_node, diagnose_causes, known_taint,
};
use crate::explain::selectors::describe;

/// Maximum number of nodes on which the pod of a provider is looked for.
const MAX_NODES: usize = 50;
/// The parts of a domain that identify no vendor or driver.
const SHARED_WORDS: [&str; 6] = ["csi", "driver", "example", "k8s", "kubernetes", "x-k8s"];
/// Network plugins, as their DaemonSets or containers are named.
const NETWORK_PLUGINS: &[&str] = &[
    "antrea",
    "aws-node",
    "azure-cns",
    "calico",
    "cilium",
    "flannel",
    "kindnet",
    "kube-router",
    "multus",
    "ovn",
    "weave",
];
/// Parts of the names of pods that only accompany a network plugin, or have a similar name.
const NO_NETWORK_PLUGINS: &[&str] = &["csi", "envoy", "termination"];
/// Parts of the names of the pods of a storage driver.
const DRIVER_ROLES: &[&str] = &["csi", "plugin", "provisioner"];
/// The taints whose keys do not name what removes them, with parts of the names of that.
const TAINT_OWNERS: &[(&str, &[&str])] = &[
    (
        "node.cloudprovider.kubernetes.io/uninitialized",
        &["cloud-controller", "cloud-node-manager", "cloud-provider", "-ccm", "-cpi"],
    ),
    ("node.cluster.x-k8s.io/uninitialized", &["capi-controller"]),
    ("karpenter.sh/unregistered", &["karpenter"]),
];

/// What a pod needs from another pod. `Display` gives what that one does, such as `provides nvidia.com/gpu`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Need {
    /// The pod network.
    Network,
    /// The removal of the taint with this key.
    Taint(Str),
    /// A volume that this driver or provisioner creates or attaches.
    Volume(Str),
    /// A volume that this CSI driver mounts on the pod's node.
    Mount(Str),
    /// This extended resource.
    Resource(Str),
}

/// The state of what should meet a [`Need`].
#[derive(Clone, Debug, PartialEq)]
pub enum Provider {
    /// Nothing in the input is named like it.
    Absent,
    /// The node calls a network plugin that has no pod, while another has one.
    Replaced {
        /// The `type` in the node's CNI configuration.
        plugin: Str,
        /// The pod of the other plugin.
        by: NamespacedName,
    },
    /// Its workload has no pod, or none for the node.
    WithoutPod(WorkloadName, Option<Exclusion>),
    /// Its pod is Pending for this cause.
    Pending(NamespacedName, Box<Cause>),
    /// Its pod has started and is not ready. The status is that of `kubectl get pods`, if the input shows it.
    Unready(NamespacedName, Option<Str>),
    /// Its pod is ready.
    Ready(NamespacedName),
}

/// Why a DaemonSet has no pod for the node with this name.
#[derive(Clone, Debug, PartialEq)]
pub enum Exclusion {
    /// It does not tolerate this taint.
    Taint(Str, Taint),
    /// The node does not meet this requirement.
    Requirement(Str, NodeSelectorRequirement),
}

/// Returns the provider on which the cause of a pod depends, if its state says something. `nodes` are those of the cause.
pub(super) fn find(
    cluster: ClusterState<'_>,
    pod: &Pod,
    cause: &Cause,
    nodes: &[Str],
) -> Option<(Need, Provider)> {
    let need = Need::of(cluster, pod, cause)?;
    let names = match cause {
        _ if pod.is_assigned() => std::slice::from_ref(&pod.spec.node_name),
        Cause::Taint { nodes, .. } | Cause::NodeCondition { nodes, .. } => &nodes.names,
        _ => nodes,
    };
    let mut nodes: Vec<&Arc<Node>> = Vec::new();
    if let Need::Resource(resource) = &need {
        nodes.extend(cluster.objects().nodes.values().filter(|node| suggests_device(node, resource)));
    }
    if nodes.is_empty() {
        nodes.extend(names.iter().filter_map(|name| cluster.objects().node(name)));
    }
    nodes.truncate(MAX_NODES);
    let provider = Search { cluster, need: &need, nodes }.provider(pod, cause)?;
    let is_broken = matches!(provider, Provider::Pending(..) | Provider::Unready(..));
    (is_broken || blames_provider(cause)).then_some((need, provider))
}

/// Whether a cause is the provider's fault for certain. Otherwise only a broken provider is evidence.
fn blames_provider(cause: &Cause) -> bool {
    match cause {
        Cause::Taint { taint, .. } => known_taint(taint).is_some(),
        Cause::Outside(OutsideCause::PodSandbox { error, .. }) => {
            matches!(error, Some(StartupError::NoNetworkPlugin | StartupError::NetworkPlugin { .. }))
        }
        Cause::Outside(OutsideCause::VolumeMount { error, .. }) => {
            *error == Some(StartupError::DriverMissing)
        }
        Cause::Outside(OutsideCause::VolumeAttach { .. })
        | Cause::Claim { problem: ClaimProblem::Capacity { unregistered_driver: None, .. }, .. } => false,
        _ => true,
    }
}

impl Need {
    /// Returns what a pod with this cause waits for, if another pod provides that.
    pub(crate) fn of(cluster: ClusterState<'_>, pod: &Pod, cause: &Cause) -> Option<Self> {
        let driver = || claim_keys(pod).find_map(|claim| csi_driver(cluster.objects(), &claim));
        match cause {
            Cause::NodeCondition { condition: Some(condition), .. }
            | Cause::Outside(OutsideCause::NodeNotReady { condition, .. }) => {
                lacks_network(condition).then_some(Self::Network)
            }
            Cause::Outside(OutsideCause::PodSandbox { error, .. }) => {
                let is_of_node = matches!(error, Some(StartupError::NoSpace | StartupError::NoRuntime));
                (!is_of_node).then_some(Self::Network)
            }
            Cause::Taint { taint, .. } => known_taint(taint)
                .is_none_or(|it| it.class == TaintClass::Startup)
                .then(|| Self::Taint(taint.key.clone())),
            Cause::ResourceNotAdvertised { resource, is_elsewhere: false, nearest: None, .. } => {
                resource.contains('/').then(|| Self::Resource(resource.clone()))
            }
            Cause::Claim { problem: ClaimProblem::NotProvisioned { provisioner, .. }, .. }
            | Cause::Outside(OutsideCause::Provisioning { provisioner: Some(provisioner), .. }) => {
                Some(Self::Volume(provisioner.clone()))
            }
            Cause::Claim {
                problem: ClaimProblem::Capacity { unregistered_driver, largest: None, .. },
                ..
            } => unregistered_driver.clone().map(Self::Mount).or_else(|| driver().map(Self::Volume)),
            Cause::Outside(OutsideCause::VolumeAttach { .. }) => driver().map(Self::Volume),
            Cause::Outside(OutsideCause::VolumeMount { .. }) => driver().map(Self::Mount),
            _ => None,
        }
    }

    /// Returns whether a pod or a workload is named like the provider.
    pub(crate) fn is_met_by(&self, metadata: &ObjectMeta, spec: &PodSpec) -> bool {
        let has_any = |words: &[&str]| words.iter().any(|word| is_named(metadata, spec, word));
        let is_of = |vendor: &str| has_any(&[vendor]) || metadata.namespace.contains(vendor);
        let is_driver = |driver: &str| stem_of(driver).is_some_and(is_of) && has_any(DRIVER_ROLES);
        match self {
            Self::Network => (has_any(NETWORK_PLUGINS) || has_any(&["cni"])) && !has_any(NO_NETWORK_PLUGINS),
            Self::Volume(driver) | Self::Mount(driver) => is_driver(driver),
            Self::Taint(key) | Self::Resource(key) => match (taint_owner(key), key.split_once('/')) {
                (Some(words), _) => has_any(words),
                (None, Some((domain, _))) if domain.contains("csi") => is_driver(domain),
                (None, _) => vendor_of(key).is_some_and(is_of),
            },
        }
    }

    /// Whether each node needs its own pod of the provider.
    fn is_per_node(&self) -> bool {
        match self {
            Self::Network | Self::Mount(_) | Self::Resource(_) => true,
            Self::Taint(key) => taint_owner(key).is_none(),
            Self::Volume(_) => false,
        }
    }
}

fn lacks_network(condition: &NodeCondition) -> bool {
    condition.type_ == "NetworkUnavailable"
        && condition.status == "True"
        && condition.reason != "NoRouteCreated"
        || StartupError::parse(&condition.message) == Some(StartupError::NoNetworkPlugin)
}

fn is_named(metadata: &ObjectMeta, spec: &PodSpec, word: &str) -> bool {
    // The random suffix of a pod's name can spell a short word.
    let name =
        metadata.controller().filter(|it| it.kind == "DaemonSet").map_or(&*metadata.name, |it| &it.name);
    name.contains(word) || spec.containers.iter().any(|it| it.name.contains(word))
}

fn taint_owner(key: &str) -> Option<&'static [&'static str]> {
    TAINT_OWNERS.iter().find(|(known, _)| *known == key).map(|(_, words)| *words)
}

/// Returns `nvidia` for `nvidia.com/gpu`.
fn vendor_of(key: &str) -> Option<&str> {
    key.split_once('/')?.0.rsplit('.').nth(1).filter(|it| !SHARED_WORDS.contains(it))
}

/// Returns `ebs` for `ebs.csi.aws.com`, and `nfs` for `k8s-sigs.io/nfs-subdir-external-provisioner`.
fn stem_of(driver: &str) -> Option<&str> {
    driver.rsplit('/').next()?.split(['.', '-']).find(|it| !SHARED_WORDS.contains(it))
}

/// Returns whether a name has the vendor or the kind of a device as a word.
fn mentions_device(name: &str, resource: &str) -> bool {
    let words = [vendor_of(resource), resource.rsplit('/').next(), Some("accelerator")];
    name.split(['-', '.', '/', '_']).any(|word| words.contains(&Some(word)))
}

fn suggests_device(node: &Node, resource: &str) -> bool {
    let labels = node.metadata.labels.iter().flat_map(|(key, value)| [key, value]);
    let mut names = labels.chain(node.spec.taints.iter().map(|taint| &taint.key));
    node.status.allocatable.contains_key(resource) || names.any(|name| mentions_device(name, resource))
}

/// Returns whether a node or a DaemonSet is named, labeled or tainted after an extended resource or its vendor.
pub(crate) fn has_sign_of_device(cluster: ClusterState<'_>, resource: &str) -> bool {
    let is_named =
        |it: &ObjectMeta| [&it.name, &it.namespace].iter().any(|name| mentions_device(name, resource));
    workloads(cluster)
        .any(|it| it.workload.kind() == WorkloadKind::DaemonSet && is_named(&it.workload.metadata))
        || cluster.objects().nodes.values().any(|node| suggests_device(node, resource))
}

fn workloads(cluster: ClusterState<'_>) -> impl Iterator<Item = WorkloadRef<'_>> {
    cluster.workloads.iter()
}

/// A running pod counts as ready if the input omits its conditions.
pub(super) fn is_ready(pod: &Pod) -> bool {
    pod.status.phase == "Running" && pod.condition("Ready").is_none_or(|it| it.status == "True")
}

struct Search<'a> {
    cluster: ClusterState<'a>,
    need: &'a Need,
    /// The nodes on which the need is not met.
    nodes: Vec<&'a Arc<Node>>,
}

impl<'a> Search<'a> {
    fn provider(&self, subject: &Pod, cause: &Cause) -> Option<Provider> {
        let pods = self.pods();
        let role = if self.need.is_per_node() { &["plugin"][..] } else { &["controller", "provisioner"] };
        let has_role = |pod: &Pod| role.iter().any(|word| pod.metadata.name.contains(word));
        let others = pods.iter().filter(|pod| pod.uid() != subject.uid());
        let Some(pod) = others
            .min_by_key(|pod| (!self.need.is_per_node() && !has_role(pod), is_ready(pod), !has_role(pod)))
        else {
            return if pods.is_empty() { self.without_pod() } else { None };
        };
        if let Cause::Outside(OutsideCause::PodSandbox {
            error: Some(StartupError::NetworkPlugin { name, .. }),
            ..
        }) = cause
            && let Some(known) = NETWORK_PLUGINS.iter().find(|known| name.contains(**known))
            && !pods.iter().any(|pod| is_named(&pod.metadata, &pod.spec, known))
            && !workloads(self.cluster).any(|it| it.workload.metadata.name.contains(known))
        {
            return Some(Provider::Replaced { plugin: name.clone(), by: pod.key() });
        }
        Some(self.state_of(pod))
    }

    fn pods(&self) -> Vec<&'a Arc<Pod>> {
        let all = &self.cluster.objects().pods;
        let provides =
            |pod: &&Arc<Pod>| self.need.is_met_by(&pod.metadata, &pod.spec) && !pod.is_terminating();
        if !self.need.is_per_node() {
            return all.values().filter(provides).collect();
        }
        let bound = self.nodes.iter().flat_map(|node| all.on_node(node.name()));
        let bound =
            bound.filter(|pod| pod.metadata.controller().is_some_and(|owner| owner.kind == "DaemonSet"));
        let is_for_nodes =
            |pod: &&Arc<Pod>| self.nodes.iter().any(|node| daemon_node(pod) == Some(node.name()));
        bound.chain(all.unassigned().values().filter(is_for_nodes)).filter(provides).collect()
    }

    fn state_of(&self, pod: &Arc<Pod>) -> Provider {
        if is_ready(pod) {
            return Provider::Ready(pod.key());
        }
        match diagnose_causes(self.cluster, pod).outcome {
            Outcome::Blocked(cause) if pod.status.phase != "Running" => {
                Provider::Pending(pod.key(), Box::new(cause))
            }
            _ => {
                let columns = self.cluster.inventory.pod_columns.get(&pod.key());
                Provider::Unready(
                    pod.key(),
                    columns.map(|it| it.status.clone()).filter(|it| &**it != "Running"),
                )
            }
        }
    }

    fn without_pod(&self) -> Option<Provider> {
        let objects = self.cluster.objects();
        let has_all_pods = match self.cluster.inventory.coverage("Pod") {
            Coverage::Present => objects.pods_in(&"kube-system".into()).next().is_some(),
            coverage => *coverage == Coverage::Listed,
        };
        let kinds = if self.need.is_per_node() {
            &[WorkloadKind::DaemonSet][..]
        } else {
            &[WorkloadKind::DaemonSet, WorkloadKind::Deployment, WorkloadKind::StatefulSet]
        };
        let named = workloads(self.cluster).filter(|WorkloadRef { workload, .. }| {
            kinds.contains(&workload.kind())
                && self.need.is_met_by(&workload.metadata, &workload.template().spec)
        });
        // A variant for another platform has a longer name, such as `calico-node-windows`.
        if let Some(WorkloadRef { workload, origin, .. }) =
            named.min_by_key(|it| it.workload.metadata.name.len())
        {
            let node = self.nodes.first().filter(|_| origin != WorkloadOrigin::Inferred);
            let exclusion = node.and_then(|node| exclusion(workload, node));
            let name = WorkloadName { kind: workload.kind_name().into(), key: workload.key() };
            return (has_all_pods || exclusion.is_some()).then_some(Provider::WithoutPod(name, exclusion));
        }
        let may_be_built_in = match self.need {
            Need::Network => objects.nodes.values().any(|it| unready_condition(objects, it.name()).is_none()),
            // The controller of a CSI driver may be part of a managed control plane, and CSINodes show the rest.
            Need::Volume(driver) => is_csi_driver(driver) || driver.starts_with("kubernetes.io/"),
            Need::Taint(key) => taint_owner(key).is_none() && vendor_of(key).is_none(),
            Need::Resource(key) => vendor_of(key).is_none(),
            Need::Mount(_) => false,
        };
        (has_all_pods && !may_be_built_in).then_some(Provider::Absent)
    }
}

fn exclusion(workload: &Workload, node: &Node) -> Option<Exclusion> {
    if workload.kind() != WorkloadKind::DaemonSet {
        return None;
    }
    let pod = Pod { spec: workload.template().spec.clone(), ..Pod::default() };
    if !RequiredNodeAffinity::of(&pod).matches(node) {
        let unmet = NodeRequirement::of_pod(&pod).find(|it| !it.is_met_by(node))?;
        return Some(Exclusion::Requirement(node.name().clone(), unmet.declared));
    }
    // The controller adds tolerations for the taints of Kubernetes, but none that lets a pod onto an unready node.
    let mut taints = untolerated(&node.spec.taints, &pod.spec.tolerations, true);
    let is_added = |it: &Taint| {
        it.key.starts_with("node.kubernetes.io/") && !it.to_string().ends_with("/not-ready:NoSchedule")
    };
    Some(Exclusion::Taint(node.name().clone(), taints.find(|it| !is_added(it))?.clone()))
}

impl Display for Need {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Network => f.write_str("provides the pod network"),
            Self::Taint(_) => f.write_str("removes that taint"),
            Self::Volume(name) | Self::Mount(name) | Self::Resource(name) => write!(f, "provides {name}"),
        }
    }
}

impl Provider {
    /// Writes the state as a sentence without a final period.
    pub(super) fn describe(&self, need: &Need, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Absent => write!(f, "No pod in the input is named like one that {need}"),
            Self::Replaced { plugin, by } => {
                write!(
                    f,
                    "The node calls the network plugin {plugin}, which has no pod in the input, although {by} runs there"
                )
            }
            Self::WithoutPod(workload, exclusion) => {
                write!(f, "{workload} in {} probably {need}, and has no pod", workload.key.namespace)?;
                match exclusion {
                    Some(Exclusion::Taint(node, taint)) => {
                        write!(f, " on {node}: it does not tolerate {taint}")
                    }
                    Some(Exclusion::Requirement(node, it)) => {
                        write!(f, " on {node}: it requires {}", describe(it))
                    }
                    None if need.is_per_node() => f.write_str(" on the node"),
                    None => Ok(()),
                }
            }
            Self::Pending(pod, cause) => {
                write!(f, "Pod {pod} probably {need}, and is Pending: {}", as_clause(&cause.brief()))
            }
            Self::Unready(pod, None) => write!(f, "Pod {pod} probably {need}, and is not ready"),
            Self::Unready(pod, Some(status)) => {
                write!(f, "Pod {pod} probably {need}, and is not ready ({status})")
            }
            Self::Ready(pod) => write!(f, "Pod {pod} probably {need}, and is ready"),
        }
    }
}
