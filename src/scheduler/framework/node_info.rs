//! A node with aggregated information about its pods.
//!
//! Mirrors `framework.NodeInfo`, `HostPortInfo` and `ImageStateSummary` of `pkg/scheduler/framework/types.go`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::objects::{Node, Pod};
use schedscope_api::{NamespacedName, Str};

use super::label_bits::LabelBits;
use super::pod_info::PodInfo;
use super::resource::Resource;

/// Aggregated information about one node. The node object is `None` if pods refer to a node that does not
/// exist. Such an entry is never part of a snapshot.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct NodeInfo {
    name: Str,
    node: Option<Arc<Node>>,
    pods: Vec<Arc<PodInfo>>,
    /// The label bits of `pods`, stored contiguously because the pods are scattered across the heap.
    label_bits: Vec<LabelBits>,
    n_pods_with_affinity: usize,
    used_ports: HostPortInfo,
    requested: Resource,
    non_zero_requested: Resource,
    allocatable: Resource,
    /// Reference-counted, because dry runs clone nodes frequently.
    image_states: Arc<BTreeMap<Str, ImageStateSummary>>,
    /// Number of pod volumes that refer to each claim (`PVCRefCounts`). `None` if there are none, as on most
    /// nodes.
    claims: Option<Arc<BTreeMap<NamespacedName, u32>>>,
}

/// A summary of an image on a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub struct ImageStateSummary {
    /// The image size in bytes.
    pub size: i64,
    /// Number of nodes in the cluster that have the image.
    pub num_nodes: usize,
}

impl NodeInfo {
    /// Creates an entry without a node object or pods.
    pub fn new(name: Str) -> Self {
        Self { name, ..Self::default() }
    }

    /// Creates an entry for a node, without pods or images.
    pub fn with_node(node: Arc<Node>) -> Self {
        let mut info = Self::new(node.name().clone());
        info.set_node(node);
        info
    }

    /// Returns the node's name.
    pub fn name(&self) -> &Str {
        &self.name
    }

    /// Returns the node, if it exists.
    pub fn node(&self) -> Option<&Arc<Node>> {
        self.node.as_ref()
    }

    /// Returns the pods on the node, including assumed ones, in insertion order. A removal moves the last pod
    /// into the gap.
    pub fn pods(&self) -> &[Arc<PodInfo>] {
        &self.pods
    }

    /// Returns whether any pod has pod affinity or anti-affinity terms (`PodsWithAffinity` is not empty).
    pub fn has_pods_with_affinity(&self) -> bool {
        self.n_pods_with_affinity > 0
    }

    /// Iterates, in order, over the pods that have these labels and a few false positives, without reading
    /// the other pods.
    pub fn pods_that_may_have(&self, labels: LabelBits) -> impl Iterator<Item = &Arc<PodInfo>> {
        self.pods
            .iter()
            .zip(&self.label_bits)
            .filter(move |(_, bits)| bits.may_have(labels))
            .map(|(pod, _)| pod)
    }

    /// Returns the host ports in use.
    pub fn used_ports(&self) -> &HostPortInfo {
        &self.used_ports
    }

    /// Returns the sum of all requests.
    pub fn requested(&self) -> &Resource {
        &self.requested
    }

    /// Returns the sum of all requests, with defaults for containers that request no CPU or memory.
    pub fn non_zero_requested(&self) -> &Resource {
        &self.non_zero_requested
    }

    /// Returns `status.allocatable`.
    pub fn allocatable(&self) -> &Resource {
        &self.allocatable
    }

    /// Returns the images on the node, keyed by each of their names.
    pub fn image_states(&self) -> &BTreeMap<Str, ImageStateSummary> {
        &self.image_states
    }

    /// Iterates, in sorted order, over the claims that the pods' volumes refer to by name.
    pub fn claims(&self) -> impl Iterator<Item = &NamespacedName> {
        self.claims.iter().flat_map(|claims| claims.keys())
    }

    /// Replaces the images.
    pub fn set_image_states(&mut self, image_states: BTreeMap<Str, ImageStateSummary>) {
        self.image_states = Arc::new(image_states);
    }

    /// Sets or updates the node object.
    pub fn set_node(&mut self, node: Arc<Node>) {
        self.allocatable = Resource::from_list(&node.status.allocatable);
        self.name = node.name().clone();
        self.node = Some(node);
    }

    /// Removes the node object. Its pods remain until they are removed.
    pub fn remove_node(&mut self) {
        self.node = None;
        self.allocatable = Resource::default();
        self.image_states = Arc::default();
    }

    /// Adds a pod.
    pub fn add_pod(&mut self, pod_info: Arc<PodInfo>) {
        self.account(&pod_info, true);
        self.label_bits.push(pod_info.label_bits);
        self.pods.push(pod_info);
    }

    /// Removes a pod by UID and returns it, or `None` if it is not on the node.
    pub fn remove_pod(&mut self, pod: &Pod) -> Option<Arc<PodInfo>> {
        let index = self.pods.iter().position(|info| info.uid() == pod.uid())?;
        // Upstream fills the gap with the last pod; the order of pods is visible in the order of victims.
        let pod_info = self.pods.swap_remove(index);
        self.label_bits.swap_remove(index);
        self.account(&pod_info, false);
        Some(pod_info)
    }

    fn account(&mut self, pod_info: &PodInfo, add: bool) {
        let resources = &pod_info.resources;
        let non_zero = Resource {
            milli_cpu: resources.non_zero_milli_cpu,
            memory: resources.non_zero_memory,
            ..Resource::default()
        };
        if add {
            self.requested.add(&resources.requests);
            self.non_zero_requested.add(&non_zero);
            self.n_pods_with_affinity += usize::from(pod_info.affinity.is_some());
        } else {
            self.requested.sub(&resources.requests);
            self.non_zero_requested.sub(&non_zero);
            self.n_pods_with_affinity -= usize::from(pod_info.affinity.is_some());
        }
        if !pod_info.claims.is_empty() {
            self.count_claims(&pod_info.claims, add);
        }
        for port in host_ports(&pod_info.pod) {
            if add {
                self.used_ports.add(&port);
            } else {
                self.used_ports.remove(&port);
            }
        }
    }

    fn count_claims(&mut self, claims: &[NamespacedName], add: bool) {
        let counts = Arc::make_mut(self.claims.get_or_insert_default());
        for claim in claims {
            if add {
                *counts.entry(claim.clone()).or_default() += 1;
            } else if let Some(count) = counts.get_mut(claim) {
                *count -= 1;
                if *count == 0 {
                    counts.remove(claim);
                }
            }
        }
        if counts.is_empty() {
            self.claims = None;
        }
    }
}

/// A host port used by a pod. An empty address means all addresses (`0.0.0.0`), and an empty protocol means
/// TCP.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct HostPort {
    /// The address of the host.
    pub ip: Str,
    /// `TCP`, `UDP` or `SCTP`.
    pub protocol: Str,
    /// The port.
    pub port: i32,
}

/// Returns the host ports that a pod's containers and sidecars request (`schedutil.GetHostPorts`).
pub fn host_ports(pod: &Pod) -> Vec<HostPort> {
    let sidecars = pod.spec.init_containers.iter().filter(|c| c.restart_policy.as_deref() == Some("Always"));
    sidecars
        .chain(&pod.spec.containers)
        .flat_map(|container| &container.ports)
        .filter(|port| port.host_port > 0)
        .map(|port| HostPort {
            ip: Str::from(if port.host_ip.is_empty() { HostPortInfo::ALL } else { &port.host_ip }),
            protocol: Str::from(if port.protocol.is_empty() { "TCP" } else { &port.protocol }),
            port: port.host_port,
        })
        .collect()
}

/// The host ports in use on a node (`framework.HostPortInfo`).
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct HostPortInfo {
    ports: BTreeSet<HostPort>,
}

impl HostPortInfo {
    /// The wildcard address.
    pub const ALL: &'static str = "0.0.0.0";

    /// Marks a port as used.
    pub fn add(&mut self, port: &HostPort) {
        self.ports.insert(port.clone());
    }

    /// Releases a port.
    pub fn remove(&mut self, port: &HostPort) {
        self.ports.remove(port);
    }

    /// Returns the number of ports in use.
    pub fn len(&self) -> usize {
        self.ports.len()
    }

    /// Returns whether no port is in use.
    pub fn is_empty(&self) -> bool {
        self.ports.is_empty()
    }

    /// Iterates over the ports in use, in sorted order.
    pub fn iter(&self) -> impl Iterator<Item = &HostPort> {
        self.ports.iter()
    }

    /// Returns whether `requested` conflicts with a port in use (`HostPortInfo.CheckConflict`). The wildcard
    /// address conflicts with every address.
    pub fn conflicts_with(&self, requested: &HostPort) -> bool {
        if requested.port <= 0 {
            return false;
        }
        self.ports.iter().any(|taken| {
            taken.port == requested.port
                && taken.protocol == requested.protocol
                && (taken.ip == requested.ip
                    || taken.ip.as_ref() == Self::ALL
                    || requested.ip.as_ref() == Self::ALL)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pods_are_found_by_label_after_a_removal() {
        let pods = [("a", "db"), ("b", "web"), ("c", "db"), ("d", "web")].map(|(uid, app)| {
            let mut pod = Pod::default();
            pod.metadata.uid = Str::from(uid);
            pod.metadata.labels.insert(Str::from("app"), Str::from(app));
            Arc::new(PodInfo::new(Arc::new(pod)))
        });
        let mut node = NodeInfo::default();
        pods.iter().for_each(|pod| node.add_pod(Arc::clone(pod)));
        node.remove_pod(&pods[0].pod);
        let found = node.pods_that_may_have(LabelBits::of([("app", "web")]));
        assert_eq!(found.map(|pod| &**pod.uid()).collect::<Vec<_>>(), ["d", "b"]);
    }
}
