//! Finds the pod that should provide the network, driver or resource that a pod lacks, or remove the taint that blocks it.
//!
//! No API field links the two, except for a webhook and a pod affinity, so pods are recognized by their names. Any tenant can choose a name, which is why a
//! match is only probable, and leads only to read-only commands.

use std::fmt::{self, Display, Formatter};
use std::sync::Arc;

use schedscope_api::inventory::Coverage;
use schedscope_api::node_selector::{NodeRequirement, RequiredNodeAffinity};
use schedscope_api::objects::{
    Node, NodeCondition, NodeSelectorRequirement, ObjectMeta, Pod, PodReadiness, PodSpec, Taint,
};
use schedscope_api::startup::StartupError;
use schedscope_api::webhooks::unreachable_webhook;
use schedscope_api::workloads::{Workload, WorkloadKind};
use schedscope_api::{NamespacedName, Str};
use schedscope_sandbox::workloads::{WorkloadOrigin, WorkloadRef};
use schedscope_scheduler::plugins::helper::taints::untolerated;

use super::vendors::{stem_of, suggests_device, vendor_of};
use super::webhooks::SilentWebhook;
use crate::causes::outside::provisioner::{csi_driver, is_csi_driver};
use crate::causes::outside::{CreateFailure, missing_pods, top_controller};
use crate::causes::{
    AffinityTargets, Cause, ClaimCause, DiagnosisOutcome, OutsideCause, TaintClass, WorkloadName,
    daemon_node, find_outcome, known_taint,
};
use crate::cluster::ClusterState;
use crate::cluster::dependencies::claim_keys;
use crate::cluster::node_outage::unready_condition;
use crate::wording::as_clause;
use crate::wording::selectors::describe;

/// Maximum number of nodes on which the pod of a provider is looked for.
const MAX_NODES: usize = 50;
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
    /// The answer of this admission webhook.
    Webhook(Box<SilentWebhook>),
    /// This other pod, which the required pod affinity selects, must get a node first.
    Neighbor(NamespacedName),
}

/// The state of what should meet a [`Need`].
#[derive(Clone, Debug, PartialEq)]
pub enum Provider {
    /// Nothing in the input is named like it.
    Absent,
    /// No pod is named like it, and the source has not read the workloads, one of which may lack its pods.
    WorkloadsUnread,
    /// The webhook has been removed, or made optional, since it failed.
    Unneeded,
    /// The node calls a network plugin that has no pod, while another has one.
    Replaced {
        /// The `type` in the node's CNI configuration.
        plugin: Str,
        /// The pod of the other plugin.
        by: NamespacedName,
    },
    /// Its workload has no pod, or none for the node.
    WithoutPod(WorkloadName, Option<Exclusion>),
    /// The API server rejects the pods of its workload.
    NotCreated(WorkloadName, CreateFailure),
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

/// Returns what a pod needs from another component, and the state of that provider, if the provider is broken or is the
/// only possible origin of `cause`. `nodes` are the nodes that the cause is about. `pod` is `None` if the cause is that
/// the pod is not created.
pub(super) fn find(
    cluster: ClusterState<'_>,
    pod: Option<&Pod>,
    cause: &Cause,
    nodes: &[Str],
) -> Option<(Need, Provider)> {
    let need = Need::of(cluster, pod, cause)?;

    let names = match (pod, cause) {
        (Some(pod), _) if pod.is_assigned() => std::slice::from_ref(&pod.spec.node_name),
        (_, Cause::Taint { nodes, .. } | Cause::NodeCondition { nodes, .. }) => &nodes.names,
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
    let is_broken =
        matches!(provider, Provider::NotCreated(..) | Provider::Pending(..) | Provider::Unready(..));
    (is_broken || blames_provider(cause)).then_some((need, provider))
}

/// Whether a cause can only originate in the provider. For other causes, the provider is reported only if it is broken.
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
        | Cause::Claim { detail: ClaimCause::Capacity { unregistered_driver: None, .. }, .. } => false,
        _ => true,
    }
}

impl Need {
    /// Returns what a pod with this cause waits for, if another pod provides that.
    pub(crate) fn of(cluster: ClusterState<'_>, pod: Option<&Pod>, cause: &Cause) -> Option<Self> {
        let driver = || claim_keys(pod?).find_map(|claim| csi_driver(cluster.objects(), &claim));

        match cause {
            Cause::Outside(OutsideCause::NotCreated(failure)) => {
                SilentWebhook::of_rejection(cluster, &failure.message).map(|it| Self::Webhook(Box::new(it)))
            }
            Cause::Outside(OutsideCause::BindingFailed { message, .. }) => {
                SilentWebhook::of_rejection(cluster, message).map(|it| Self::Webhook(Box::new(it)))
            }
            Cause::PodAffinity { targets: AffinityTargets::Pending(other), .. } => {
                Some(Self::Neighbor(other.clone()))
            }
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
            Cause::Claim { detail: ClaimCause::NotProvisioned { provisioner, .. }, .. }
            | Cause::Outside(OutsideCause::Provisioning { provisioner: Some(provisioner), .. }) => {
                Some(Self::Volume(provisioner.clone()))
            }
            Cause::Claim {
                detail: ClaimCause::Capacity { unregistered_driver, largest: None, .. }, ..
            } => unregistered_driver.clone().map(Self::Mount).or_else(|| driver().map(Self::Volume)),
            Cause::Outside(OutsideCause::VolumeAttach { .. }) => driver().map(Self::Volume),
            Cause::Outside(OutsideCause::VolumeMount { .. }) => driver().map(Self::Mount),
            _ => None,
        }
    }

    /// Returns whether the pods of a workload are, or are named like, the provider.
    pub(crate) fn is_met_by_workload(&self, workload: &Workload) -> bool {
        let template = workload.template();
        let metadata = ObjectMeta { labels: template.metadata.labels.clone(), ..workload.metadata.clone() };

        self.is_met_by(&metadata, &template.spec)
    }

    /// Returns whether a pod is, or is named like, the provider.
    pub(crate) fn is_met_by(&self, metadata: &ObjectMeta, spec: &PodSpec) -> bool {
        let has_any = |words: &[&str]| words.iter().any(|word| is_named(metadata, spec, word));
        let is_of = |vendor: &str| has_any(&[vendor]) || metadata.namespace.contains(vendor);
        let is_driver = |driver: &str| stem_of(driver).is_some_and(is_of) && has_any(DRIVER_ROLES);
        match self {
            Self::Network => (has_any(NETWORK_PLUGINS) || has_any(&["cni"])) && !has_any(NO_NETWORK_PLUGINS),
            Self::Volume(driver) | Self::Mount(driver) => is_driver(driver),
            Self::Webhook(webhook) => webhook.is_served_by(metadata),
            Self::Neighbor(pod) => metadata.key() == *pod,
            Self::Taint(key) | Self::Resource(key) => match (taint_owner(key), key.split_once('/')) {
                (Some(words), _) => has_any(words),
                (None, Some((domain, _))) if domain.contains("csi") => is_driver(domain),
                (None, _) => vendor_of(key).is_some_and(is_of),
            },
        }
    }

    /// Whether each node needs its own pod of the provider.
    pub(crate) fn is_per_node(&self) -> bool {
        match self {
            Self::Network | Self::Mount(_) | Self::Resource(_) => true,
            Self::Taint(key) => taint_owner(key).is_none(),
            Self::Volume(_) | Self::Webhook(_) | Self::Neighbor(_) => false,
        }
    }

    /// Whether the API links the need to its provider. Otherwise a name suggests the provider.
    fn is_linked(&self) -> bool {
        match self {
            Self::Webhook(webhook) => webhook.has_service(),
            Self::Neighbor(_) => true,
            _ => false,
        }
    }

    /// Returns what is needed, as the object of a sentence.
    pub(super) fn object(&self) -> String {
        match self {
            Self::Network => "the pod network".to_owned(),
            Self::Taint(key) => format!("the removal of the taint {key}"),
            Self::Volume(_) | Self::Mount(_) => "a volume".to_owned(),
            Self::Resource(name) => name.to_string(),
            Self::Webhook(_) => "the webhook's answer".to_owned(),
            Self::Neighbor(_) => "a running pod".to_owned(),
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

fn workloads(cluster: ClusterState<'_>) -> impl Iterator<Item = WorkloadRef<'_>> {
    cluster.workloads.iter()
}

/// A running pod counts as ready if the input omits its conditions.
pub(super) fn is_ready(pod: &Pod) -> bool {
    pod.status.phase == "Running" && pod.readiness() != PodReadiness::NotReady
}

struct Search<'a> {
    cluster: ClusterState<'a>,
    need: &'a Need,
    /// The nodes on which the need is not met.
    nodes: Vec<&'a Arc<Node>>,
}

impl<'a> Search<'a> {
    fn provider(&self, subject: Option<&Pod>, cause: &Cause) -> Option<Provider> {
        if matches!(self.need, Need::Webhook(webhook) if !webhook.is_required) {
            return Some(Provider::Unneeded);
        }

        let pods = self.pods();
        let role = if self.need.is_per_node() { &["plugin"][..] } else { &["controller", "provisioner"] };
        let has_role = |pod: &Pod| role.iter().any(|word| pod.metadata.name.contains(word));
        if pods.is_empty() {
            return self.without_pod();
        }

        // A pod can only be its own provider if it waits for a node, and the cause is certainly a provider's fault.
        let may_wait_for_itself = blames_provider(cause) && subject.is_some_and(|it| !it.is_assigned());
        let is_subject = |pod: &Pod| subject.is_some_and(|it| it.uid() == pod.uid());
        let candidates = pods.iter().filter(|pod| may_wait_for_itself || !is_subject(pod));
        let pod = candidates.min_by_key(|pod| {
            let is_unlikely = match self.need {
                // One ready pod is enough to answer.
                Need::Webhook(_) => !is_ready(pod),
                _ => !self.need.is_per_node() && !has_role(pod),
            };
            (is_subject(pod), is_unlikely, is_ready(pod), !has_role(pod))
        })?;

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
        match find_outcome(self.cluster, pod) {
            DiagnosisOutcome::Blocked(cause) if pod.status.phase != "Running" => {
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
            kinds.contains(&workload.kind()) && self.need.is_met_by_workload(workload)
        });

        // A variant for another platform has a longer name, such as `calico-node-windows`.
        if let Some(WorkloadRef { workload, origin, .. }) =
            named.min_by_key(|it| it.workload.metadata.name.len())
        {
            let exclusion = match self.nodes.first() {
                Some(node) if origin != WorkloadOrigin::Inferred => exclusion(workload, node),
                _ => None,
            };

            let name = WorkloadName { kind: workload.kind_name().into(), key: workload.key() };
            if let Some(failure) = rejection_of(self.cluster, workload) {
                return Some(Provider::NotCreated(name, failure));
            }
            return (has_all_pods || exclusion.is_some()).then_some(Provider::WithoutPod(name, exclusion));
        }

        let may_be_unseen = match self.need {
            Need::Network => objects.nodes.values().any(|it| unready_condition(objects, it.name()).is_none()),
            // The controller of a CSI driver may be part of a managed control plane, and CSINodes show the rest.
            Need::Volume(driver) => is_csi_driver(driver) || driver.starts_with("kubernetes.io/"),
            Need::Taint(key) => taint_owner(key).is_none() && vendor_of(key).is_none(),
            Need::Resource(key) => vendor_of(key).is_none(),
            Need::Mount(_) => false,
            Need::Webhook(webhook) => {
                !webhook.has_service() && *self.cluster.inventory.coverage("Service") != Coverage::Listed
            }
            Need::Neighbor(_) => true,
        };
        if !has_all_pods || may_be_unseen {
            return None;
        }

        let is_unread = |kind: &WorkloadKind| {
            let coverage = self.cluster.inventory.coverage(kind.as_str());
            // An input without any DaemonSet was most likely made without that kind.
            let is_omitted = *coverage == Coverage::Absent && *kind == WorkloadKind::DaemonSet;
            self.need.is_per_node() && is_omitted
                || matches!(coverage, Coverage::NotRead | Coverage::Forbidden | Coverage::Unavailable)
        };
        Some(if kinds.iter().any(is_unread) { Provider::WorkloadsUnread } else { Provider::Absent })
    }
}

/// Returns why the API server rejects the pods of a workload, if it does.
fn rejection_of(cluster: ClusterState<'_>, workload: &Workload) -> Option<CreateFailure> {
    let top = top_controller(cluster.sandbox, workload);
    let missing = missing_pods(cluster.sandbox, Some(&workload.metadata.namespace));

    match missing.into_iter().find(|it| it.workload == top)?.cause {
        OutsideCause::NotCreated(failure) => Some(failure),
        _ => None,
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
            Self::Webhook(webhook) => write!(f, "serves the webhook {}", webhook.name),
            Self::Neighbor(_) => f.write_str("matches the pod affinity"),
        }
    }
}

impl Provider {
    /// Returns whether the state is a fault, also on a node that is still starting.
    pub(super) fn has_failed(&self) -> bool {
        match self {
            Self::Absent | Self::WorkloadsUnread | Self::Replaced { .. } | Self::NotCreated(..) => true,
            Self::WithoutPod(_, exclusion) => exclusion.is_some(),
            Self::Pending(_, cause) => match &**cause {
                Cause::Outside(OutsideCause::Starting { .. } | OutsideCause::NotStarted { .. }) => false,
                Cause::Outside(OutsideCause::InitContainer(it)) => {
                    !it.reason.is_empty() || it.exit_code.is_some()
                }
                _ => true,
            },
            Self::Unready(_, status) => status.is_some(),
            Self::Unneeded | Self::Ready(_) => false,
        }
    }

    /// Writes the state as a sentence without a final period.
    pub(super) fn describe(&self, need: &Need, f: &mut Formatter<'_>) -> fmt::Result {
        let role = if need.is_linked() { need.to_string() } else { format!("probably {need}") };

        match self {
            Self::Unneeded => f.write_str(
                "That webhook no longer rejects pods: it is removed, or its failurePolicy is Ignore",
            ),
            Self::WorkloadsUnread => write!(
                f,
                "No pod in the input {role}. The workloads were not read, so one may exist whose pods are not created"
            ),
            Self::Absent if matches!(need, Need::Webhook(_)) => write!(f, "No pod in the input {need}"),
            Self::Absent => write!(f, "No pod in the input is named like one that {need}"),
            Self::Replaced { plugin, by } => write!(
                f,
                "The node calls the network plugin {plugin}, which has no pod in the input, although {by} runs there"
            ),
            Self::WithoutPod(workload, exclusion) => {
                write!(f, "{workload} in {} {role}, and has no pod", workload.key.namespace)?;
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
            Self::NotCreated(workload, failure) => {
                write!(f, "{workload} in {} {role}, and its pods are rejected: ", workload.key.namespace)?;
                match unreachable_webhook(&failure.message) {
                    Some(webhook) => write!(f, "the webhook {webhook} does not answer"),
                    None => f.write_str(failure.message.trim_end_matches('.')),
                }
            }
            Self::Pending(pod, cause) => {
                write!(f, "Pod {pod} {role}, and is Pending: {}", as_clause(&cause.brief()))
            }
            Self::Unready(pod, None) => write!(f, "Pod {pod} {role}, and is not ready"),
            Self::Unready(pod, Some(status)) => write!(f, "Pod {pod} {role}, and is not ready ({status})"),
            Self::Ready(pod) => write!(f, "Pod {pod} {role}, and is ready"),
        }
    }
}
