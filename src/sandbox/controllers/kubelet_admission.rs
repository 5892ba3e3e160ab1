//! What a kubelet checks before it starts a pod.
//!
//! A kubelet fails a pod that it rejects. A controller then creates another one, which may be rejected too, without end.
//! In a prediction, and if the next pod is sure to be rejected, one pod that stays unready stands for all of them. It is
//! tried again when its node changes or loses a pod.

use std::collections::BTreeMap;
use std::fmt::{self, Display, Formatter};

use schedscope_api::finished_pod::KubeletRejection;
use schedscope_api::node_selector::RequiredNodeAffinity;
use schedscope_api::objects::{Node, Pod, PodReadiness, PullPolicy, TaintEffect};
use schedscope_api::url::mask_urls;
use schedscope_api::watch::WatchEvent;
use schedscope_api::{NamespacedName, Object, ObjectStore, Quantity, Str};
use schedscope_scheduler::framework::pod_resources::{RequestOptions, pod_request, pod_requests};
use schedscope_scheduler::framework::resource::names;
use schedscope_scheduler::framework::{HostPortInfo, host_ports};
use schedscope_scheduler::plugins::helper::taints::{tolerates, untolerated};

use super::manager::images::is_same_image;
use crate::store::admission::is_best_effort;

/// The default of the kubelet's `nodeStatusMaxImages`.
const MAX_LISTED_IMAGES: usize = 50;

/// Why a bound pod never starts. `Display` gives a clause about the pod, which is not sanitized.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StartFailure {
    /// The kubelet does not admit it.
    Rejected(KubeletRejection),
    /// The node lacks this image, which must not be pulled.
    ImageAbsent(Str),
    /// Its `nodeName` is not that of a node.
    NodeMissing,
}

/// The bound pods that kubelets have not started.
#[derive(Clone, Debug, Default)]
pub(crate) struct KubeletAdmission {
    pods: BTreeMap<NamespacedName, Unstarted>,
}

#[derive(Clone, Debug)]
struct Unstarted {
    node: Str,
    /// Whether the pod was created with its node.
    bypasses_scheduler: bool,
    /// `None` until the kubelet has seen the pod.
    failure: Option<StartFailure>,
}

impl KubeletAdmission {
    /// Tracks newly bound pods. Returns the pods whose admission must be retried, because the event changes their node
    /// or deletes a pod from it.
    pub fn observe(&mut self, event: &WatchEvent) -> Vec<NamespacedName> {
        let node = match event {
            WatchEvent::Added(Object::Pod(pod)) if is_created_on_node(pod) => {
                self.track(pod, true);
                return Vec::new();
            }
            WatchEvent::Modified { old: Object::Pod(old), new: Object::Pod(pod) }
                if pod.is_assigned() && !old.is_assigned() =>
            {
                self.track(pod, false);
                return Vec::new();
            }
            WatchEvent::Deleted(Object::Pod(pod)) => {
                self.pods.remove(&pod.key());
                &pod.spec.node_name
            }
            WatchEvent::Added(Object::Node(node)) | WatchEvent::Modified { new: Object::Node(node), .. } => {
                node.name()
            }
            _ => return Vec::new(),
        };
        self.pods.iter().filter(|(_, it)| it.node == *node).map(|(key, _)| key.clone()).collect()
    }

    fn track(&mut self, pod: &Pod, bypasses_scheduler: bool) {
        let node = pod.spec.node_name.clone();
        self.pods.insert(pod.key(), Unstarted { node, bypasses_scheduler, failure: None });
    }

    /// Returns why the last attempt to start a pod has failed.
    pub fn failure(&self, pod: &NamespacedName) -> Option<&StartFailure> {
        self.pods.get(pod)?.failure.as_ref()
    }

    /// Tries to start a bound pod. Returns why that fails.
    pub fn admit(&mut self, objects: &ObjectStore, pod: &Pod) -> Option<StartFailure> {
        let key = pod.key();
        if pod.metadata.controller().is_none()
            && let Some(lasting @ StartFailure::Rejected(_)) = self.failure(&key)
        {
            return Some(lasting.clone());
        }

        // A pod that had its node when the input was taken has been admitted, or its status says otherwise.
        let unstarted = self.pods.remove(&key);
        let is_new = unstarted.is_some();
        let bypasses_scheduler = unstarted.is_some_and(|it| it.bypasses_scheduler);
        if pod.status.phase == "Running" && !bypasses_scheduler {
            return None;
        }

        let failure = match objects.node(&pod.spec.node_name) {
            None if bypasses_scheduler && !objects.nodes.is_empty() => StartFailure::NodeMissing,
            None => return None,
            Some(node) => {
                let misfit = || if is_new { self.misfit(objects, node, pod) } else { None };
                match pressure(node, pod).or_else(misfit) {
                    Some(rejection) => StartFailure::Rejected(rejection),
                    None => StartFailure::ImageAbsent(absent_image(objects, node, pod)?),
                }
            }
        };

        let node = pod.spec.node_name.clone();
        self.pods.insert(key, Unstarted { node, bypasses_scheduler, failure: Some(failure.clone()) });
        Some(failure)
    }

    /// Returns why the kubelet rejects a pod for its resources, node affinity, host ports or taints, checked in that
    /// order. The kubelet repeats these filters because the scheduler may have been bypassed or may have lost a race.
    fn misfit(&self, objects: &ObjectStore, node: &Node, pod: &Pod) -> Option<KubeletRejection> {
        let on_node = objects.pods.on_node(node.name()).into_iter().map(AsRef::as_ref);
        let admitted: Vec<&Pod> =
            on_node.filter(|it| it.uid() != pod.uid() && !self.pods.contains_key(&it.key())).collect();

        let keeps_resources = |other: &&Pod| !is_critical(pod) || other.priority() >= pod.priority();
        let rivals: Vec<&Pod> = admitted.iter().copied().filter(keeps_resources).collect();
        if let Some(resource) = exhausted_resource(node, &rivals, pod) {
            return Some(KubeletRejection::OutOf(resource));
        }
        if !RequiredNodeAffinity::of(pod).matches(node) {
            return Some(KubeletRejection::NodeAffinity);
        }

        let mut used_ports = HostPortInfo::default();
        for port in admitted.into_iter().flat_map(host_ports) {
            used_ports.add(&port);
        }
        if host_ports(pod).iter().any(|port| used_ports.conflicts_with(port)) {
            return Some(KubeletRejection::NodePorts);
        }

        let mut taints = untolerated(&node.spec.taints, &pod.spec.tolerations, true);
        // Admission adds the tolerations for a node that is not ready.
        let is_untolerated = taints
            .any(|it| it.effect == TaintEffect::NoExecute && !it.key.starts_with("node.kubernetes.io/"));
        is_untolerated.then(|| KubeletRejection::Other("TaintToleration".into()))
    }
}

/// Whether a pod has a node that no scheduler has selected, and no kubelet has seen it yet.
pub(super) fn is_created_on_node(pod: &Pod) -> bool {
    pod.is_assigned() && !pod.is_static() && pod.status.conditions.is_empty()
}

fn is_critical(pod: &Pod) -> bool {
    pod.is_static() || pod.has_critical_priority()
}

/// Returns the kubelet's rejection of a pod because of node pressure. A toleration satisfies the scheduler for any
/// pressure taint, but the kubelet honors it only for MemoryPressure.
fn pressure(node: &Node, pod: &Pod) -> Option<KubeletRejection> {
    if is_critical(pod) {
        return None;
    }

    let tolerates_memory_pressure = || {
        let mut tolerations = pod.spec.tolerations.iter();
        tolerations
            .any(|it| tolerates(it, "node.kubernetes.io/memory-pressure", "", &TaintEffect::NoSchedule, true))
    };
    let mut conditions =
        node.status.conditions.iter().filter(|it| it.status == "True").map(|it| it.type_.as_str());
    let condition = conditions.find(|condition| match *condition {
        "DiskPressure" | "PIDPressure" => true,
        "MemoryPressure" => is_best_effort(&pod.spec) && !tolerates_memory_pressure(),
        _ => false,
    })?;
    Some(KubeletRejection::Pressure(condition.into()))
}

/// Returns the first resource of which the node has too little left for `pod`. Like the kubelet, ignores an extended
/// resource that the node does not advertise, or that a ResourceClaim provides (KEP-5004).
pub(crate) fn exhausted_resource(node: &Node, others: &[&Pod], pod: &Pod) -> Option<Str> {
    let mut own = pod_requests(pod, RequestOptions::default(), None);
    own.insert(names::PODS.into(), Quantity::from_value(1));
    own.retain(|resource, amount| !amount.is_zero() && !is_from_claim(pod, resource));

    let allocatable = &node.status.allocatable;
    let mut free = Vec::from_iter(own.keys().filter_map(|it| Some((it, *allocatable.get(it)?))));
    for other in others {
        let request = pod_request(other, RequestOptions::default());
        for (resource, rest) in free.iter_mut().filter(|(resource, _)| !is_from_claim(other, resource)) {
            let amount =
                if &***resource == names::PODS { Some(Quantity::from_value(1)) } else { request(resource) };
            *rest -= amount.unwrap_or(Quantity::ZERO);
        }
    }

    let exhausted = free.into_iter().find(|(resource, rest)| own.get(*resource).is_some_and(|it| rest < it));
    exhausted.map(|(resource, _)| resource.clone())
}

fn is_from_claim(pod: &Pod, resource: &str) -> bool {
    let mut mappings = pod.status.extended_resource_claim_status.iter().flat_map(|it| &it.request_mappings);
    mappings.any(|it| &*it.resource_name == resource)
}

fn absent_image(objects: &ObjectStore, node: &Node, pod: &Pod) -> Option<Str> {
    // Every real node has an image, so an empty list is one that the input omits.
    let is_list_complete = (1..MAX_LISTED_IMAGES).contains(&node.status.images.len());
    if is_list_complete { unlisted_local_image(objects, node, pod) } else { None }
}

/// Returns an image of a pod with `imagePullPolicy: Never` that a node neither lists nor runs.
pub fn unlisted_local_image(objects: &ObjectStore, node: &Node, pod: &Pod) -> Option<Str> {
    let is_listed = |image: &Str| {
        node.status.images.iter().flat_map(|it| &it.names).any(|name| is_same_image(name, image))
    };
    let is_running = |image: &Str| {
        let running = objects
            .pods
            .on_node(node.name())
            .into_iter()
            .filter(|it| it.status.phase == "Running" && it.readiness() == PodReadiness::Ready);
        running
            .flat_map(|it| it.spec.init_containers.iter().chain(&it.spec.containers))
            .any(|it| it.image == *image)
    };

    let containers = pod.spec.init_containers.iter().chain(&pod.spec.containers);
    let mut local = containers.filter(|it| it.image_pull_policy == PullPolicy::Never).map(|it| &it.image);
    local.find(|image| !is_listed(image) && !is_running(image)).cloned()
}

impl Display for StartFailure {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Rejected(rejection) => write!(f, "the kubelet rejects it, because {rejection}"),
            Self::ImageAbsent(image) => {
                write!(f, "the node lacks its image {}, whose imagePullPolicy is Never", mask_urls(image))
            }
            Self::NodeMissing => f.write_str("its nodeName is that of no node"),
        }
    }
}

#[cfg(test)]
mod tests {
    use schedscope_api::Rng;
    use serde_json::{Value, json};

    use super::*;

    const GPU: &str = "example.com/gpu";

    fn amounts(rng: &mut Rng, resources: &[&str], bound: usize) -> Value {
        let mut list = json!({});
        for resource in resources {
            if rng.below(3) > 0 {
                list[resource] = rng.below(bound).to_string().into();
            }
        }
        list
    }

    fn random_pod(rng: &mut Rng) -> Pod {
        let mut container = |name: &str| json!({"name": name, "resources": {"requests": amounts(rng, &["cpu", "memory", GPU], 4)}});
        let spec = json!({
            "initContainers": [container("init")],
            "containers": [container("a"), container("b")],
            "overhead": amounts(rng, &["cpu"], 2),
            "resources": {"requests": amounts(rng, &["memory"], 6)},
        });
        let mapping = json!({"containerName": "a", "resourceName": GPU, "requestName": "r"});
        let claim =
            (rng.below(4) == 0).then(|| json!({"requestMappings": [mapping], "resourceClaimName": "c"}));
        let pod = json!({"metadata": {"name": "p"}, "spec": spec, "status": {"extendedResourceClaimStatus": claim}});
        serde_json::from_value(pod).unwrap()
    }

    #[test]
    fn the_exhausted_resource_is_the_first_that_all_pods_together_request_too_much_of() {
        let mut rng = Rng::new(1);
        let mut seen = std::collections::BTreeSet::new();
        for _ in 0..500 {
            let mut allocatable = amounts(&mut rng, &["cpu", "memory", GPU], 24);
            allocatable["pods"] = (1 + rng.below(6)).to_string().into();
            let node = json!({"metadata": {"name": "n"}, "status": {"allocatable": allocatable}});
            let node: Node = serde_json::from_value(node).unwrap();
            let pods = Vec::from_iter((0..=rng.below(4)).map(|_| random_pod(&mut rng)));

            let request = |pod: &Pod, resource: &str| match resource {
                "pods" => 1,
                GPU if pod.status.extended_resource_claim_status.is_some() => 0,
                _ => pod_requests(pod, RequestOptions::default(), None)
                    .get(resource)
                    .map_or(0, |it| it.value()),
            };
            let expected = node.status.allocatable.iter().find(|(resource, amount)| {
                let total: i64 = pods.iter().map(|pod| request(pod, resource)).sum();
                request(&pods[0], resource) > 0 && total > amount.value()
            });

            let found = exhausted_resource(&node, &Vec::from_iter(&pods[1..]), &pods[0]);
            assert_eq!(found.as_ref(), expected.map(|(resource, _)| resource));
            seen.insert(found);
        }
        assert_eq!(seen.len(), 5, "each resource is exhausted in some case, and none in another");
    }
}
