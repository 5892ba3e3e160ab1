//! A node with aggregated information about its pods.
//!
//! Mirrors `framework.NodeInfo`, `HostPortInfo` and `ImageStateSummary` of `pkg/scheduler/framework/types.go`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::framework::saved::{RestoreError, Saved, StateReader, StateWriter, Value, save_fields};
use schedscope_api::objects::{Node, Pod};
use schedscope_api::{NamespacedName, Str};

use super::label_bits::LabelBits;
use super::pod_info::PodInfo;
use super::pod_summary::PodSummary;
use super::resource::Resource;

/// Aggregated information about one node. The node object is `None` if pods refer to a node that does not
/// exist. Such an entry is never part of a snapshot.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct NodeInfo {
    name: Str,
    node: Option<Arc<Node>>,
    /// Reference-counted, so that a dry run that changes only the totals does not copy the list.
    pods: Arc<Pods>,
    num_pods: i64,
    requested: Resource,
    non_zero_requested: Resource,
    allocatable: Resource,
    /// Reference-counted, because dry runs clone nodes frequently.
    image_states: Arc<BTreeMap<Str, ImageStateSummary>>,
    generation: Generation,
}

/// The generation of the cache at a node's last change. All generations compare equal, so that this field does not
/// affect the comparison of nodes.
#[derive(Clone, Copy, Debug, Default)]
struct Generation(u64);

impl PartialEq for Generation {
    fn eq(&self, _other: &Self) -> bool {
        true
    }
}

/// The pods of a node, and what is derived from them except for the totals.
#[derive(Debug, PartialEq, Default)]
struct Pods {
    list: Vec<Arc<PodInfo>>,
    /// The summary of each pod of `list`.
    summaries: Vec<PodSummary>,
    n_with_affinity: i32,
    n_with_required_anti_affinity: i32,
    used_ports: HostPortInfo,
    /// Number of pod volumes that refer to each claim (`PVCRefCounts`).
    claims: BTreeMap<NamespacedName, i32>,
    /// The number of pods that [`has_unnamed_storage`].
    n_with_unnamed_storage: i32,
    daemon_requests: Resource,
}

/// The pods that a node had at some time, for a cache of what is derived from them.
#[derive(Clone, Debug, PartialEq)]
pub struct PodsVersion(Arc<Pods>);

impl PodsVersion {
    /// Returns whether the node has had no change of its pods since. This takes constant time.
    pub fn is_current_for(&self, node: &NodeInfo) -> bool {
        Arc::ptr_eq(&self.0, &node.pods)
    }
}

impl Clone for Pods {
    /// Leaves room for one more pod, because adding one is the usual reason for a copy.
    fn clone(&self) -> Self {
        fn with_room<T: Clone>(items: &[T]) -> Vec<T> {
            let mut copy = Vec::with_capacity(items.len() + 1);
            copy.extend_from_slice(items);
            copy
        }
        Self {
            list: with_room(&self.list),
            summaries: with_room(&self.summaries),
            used_ports: self.used_ports.clone(),
            claims: self.claims.clone(),
            daemon_requests: self.daemon_requests.clone(),
            ..*self
        }
    }
}

impl Pods {
    /// Updates the derived data for a pod that is added (`change` is 1) or removed (-1).
    fn account(&mut self, pod_info: &PodInfo, change: i32) {
        if let Some(terms) = &pod_info.affinity {
            self.n_with_affinity += change;
            self.n_with_required_anti_affinity +=
                change * i32::from(!terms.required_anti_affinity.is_empty());
        }
        for claim in &pod_info.claims {
            let count = self.claims.entry(claim.clone()).or_default();
            *count += change;
            if *count <= 0 {
                self.claims.remove(claim);
            }
        }
        for port in host_ports(&pod_info.pod) {
            if change > 0 { self.used_ports.add(&port) } else { self.used_ports.remove(&port) }
        }
        self.n_with_unnamed_storage += change * i32::from(has_unnamed_storage(pod_info));

        if pod_info.is_daemon && change > 0 {
            self.daemon_requests.add(&pod_info.resources.requests);
        } else if pod_info.is_daemon {
            // Nothing can be subtracted from a sum that has stopped at the largest integer.
            self.daemon_requests = Resource::default();
            for daemon in self.list.iter().filter(|other| other.is_daemon) {
                self.daemon_requests.add(&daemon.resources.requests);
            }
        }
    }
}

/// Returns whether a pod may have an attached volume that is not that of a claim which it names.
fn has_unnamed_storage(pod_info: &PodInfo) -> bool {
    let is_known = |field: &str| {
        matches!(
            field,
            "name"
                | "configMap"
                | "csi"
                | "downwardAPI"
                | "emptyDir"
                | "hostPath"
                | "image"
                | "nfs"
                | "persistentVolumeClaim"
                | "projected"
                | "secret"
        )
    };
    let mut fields = pod_info.pod.spec.volumes.iter().flat_map(|volume| volume.iter());
    fields.any(|(field, _)| !is_known(field)) || pod_info.claims.iter().any(|claim| claim.name.is_empty())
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
        &self.pods.list
    }

    /// Returns the current version of [`Self::pods`].
    pub fn pods_version(&self) -> PodsVersion {
        PodsVersion(Arc::clone(&self.pods))
    }

    /// Returns the number of pods, as one of the totals that [`PodDependence::Totals`](super::PodDependence) names.
    pub const fn num_pods(&self) -> i64 {
        self.num_pods
    }

    /// Returns whether any pod has pod affinity or anti-affinity terms (`PodsWithAffinity` is not empty).
    pub fn has_pods_with_affinity(&self) -> bool {
        self.pods.n_with_affinity > 0
    }

    /// Returns whether any pod has required anti-affinity terms (`PodsWithRequiredAntiAffinity` is not empty).
    pub fn has_pods_with_required_anti_affinity(&self) -> bool {
        self.pods.n_with_required_anti_affinity > 0
    }

    /// Iterates, in order, over the pods that have these labels and a few false positives, without reading
    /// the other pods.
    pub fn pods_that_may_have(&self, labels: LabelBits) -> impl Iterator<Item = &Arc<PodInfo>> {
        self.summarized_pods()
            .filter(move |(summary, _)| summary.label_bits.may_have(labels))
            .map(|(_, pod)| pod)
    }

    /// Iterates over [`Self::pods`], each with its summary.
    pub fn summarized_pods(&self) -> impl Iterator<Item = (&PodSummary, &Arc<PodInfo>)> {
        self.pods.summaries.iter().zip(&self.pods.list)
    }

    /// Returns the host ports in use.
    pub fn used_ports(&self) -> &HostPortInfo {
        &self.pods.used_ports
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
        self.pods.claims.keys()
    }

    /// Returns the most volumes that the pods can have attached, or `i64::MAX` if their claims do not show that.
    pub(super) fn max_volumes(&self) -> i64 {
        let n_claims = i64::try_from(self.pods.claims.len()).ok();
        n_claims.filter(|_| self.pods.n_with_unnamed_storage == 0).unwrap_or(i64::MAX)
    }

    /// Returns the sum of the requests of the DaemonSet and static pods.
    pub fn daemon_requests(&self) -> &Resource {
        &self.pods.daemon_requests
    }

    /// Returns the generation of the cache at this entry's last change, or 0 if it is unknown.
    pub const fn generation(&self) -> u64 {
        self.generation.0
    }

    /// Sets [`Self::generation`].
    pub(crate) const fn set_generation(&mut self, generation: u64) {
        self.generation = Generation(generation);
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
        let summary = PodSummary::of(&pod_info);
        self.add_to_totals(&summary, &pod_info);
        let pods = Arc::make_mut(&mut self.pods);
        pods.account(&pod_info, 1);
        if pods.summaries.len() == pods.summaries.capacity() {
            // Doubling would leave a third of the summaries of a cluster unused.
            pods.summaries.reserve_exact(4 + pods.summaries.len() / 8);
        }
        pods.summaries.push(summary);
        pods.list.push(pod_info);
    }

    /// Adds pods in order, and allocates only once.
    pub(crate) fn add_pods(&mut self, added: Vec<Arc<PodInfo>>) {
        let pods = Arc::make_mut(&mut self.pods);
        pods.summaries.reserve_exact(added.len());
        pods.list.reserve_exact(added.len());
        added.into_iter().for_each(|pod_info| self.add_pod(pod_info));
    }

    /// Removes a pod by UID and returns it, or `None` if it is not on the node.
    pub fn remove_pod(&mut self, pod: &Pod) -> Option<Arc<PodInfo>> {
        // The same object is found without reading the other pods.
        let same = self.pods().iter().position(|info| std::ptr::eq(Arc::as_ptr(&info.pod), pod));
        let index = same.or_else(|| self.pods().iter().position(|info| info.uid() == pod.uid()))?;
        let pods = Arc::make_mut(&mut self.pods);
        // Upstream fills the gap with the last pod; the order of pods is visible in the order of victims.
        let pod_info = pods.list.swap_remove(index);
        let summary = pods.summaries.swap_remove(index);
        pods.account(&pod_info, -1);

        if self.is_saturated() {
            self.recount_totals();
        } else {
            self.subtract_from_totals(&summary, &pod_info);
        }
        Some(pod_info)
    }

    /// Whether a total has stopped at the largest integer, so that nothing can be subtracted from it.
    pub(super) fn is_saturated(&self) -> bool {
        let non_zero = &self.non_zero_requested;
        [non_zero.milli_cpu, non_zero.memory, self.requested.ephemeral_storage].contains(&i64::MAX)
            || self.requested.scalar_resources.values().any(|total| *total == i64::MAX)
    }

    fn recount_totals(&mut self) {
        self.num_pods = 0;
        self.requested = Resource::default();
        self.non_zero_requested = Resource::default();

        let pods = Arc::clone(&self.pods);
        for (summary, pod_info) in pods.summaries.iter().zip(&pods.list) {
            self.add_to_totals(summary, pod_info);
        }
    }

    /// Counts a pod and its requests in the totals, without adding it to the list.
    #[inline]
    pub(super) fn add_to_totals(&mut self, summary: &PodSummary, pod_info: &PodInfo) {
        self.num_pods += 1;
        self.change_totals(summary, pod_info, i64::saturating_add);
    }

    /// Reverses [`Self::add_to_totals`].
    #[inline]
    pub(super) fn subtract_from_totals(&mut self, summary: &PodSummary, pod_info: &PodInfo) {
        self.num_pods -= 1;
        self.change_totals(summary, pod_info, i64::saturating_sub);
    }

    fn change_totals(&mut self, summary: &PodSummary, pod_info: &PodInfo, change: impl Fn(i64, i64) -> i64) {
        let requested = &mut self.requested;
        let non_zero = &mut self.non_zero_requested;
        let totals = [
            &mut requested.milli_cpu,
            &mut requested.memory,
            &mut requested.ephemeral_storage,
            &mut non_zero.milli_cpu,
            &mut non_zero.memory,
        ];
        for (total, amount) in totals.into_iter().zip(summary.requests) {
            *total = change(*total, amount);
        }

        if summary.has_scalar_resources {
            for (name, amount) in &pod_info.resources.requests.scalar_resources {
                let total = requested.scalar_resources.entry(name.clone()).or_default();
                *total = change(*total, *amount);
            }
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

/// The totals are computed again from the pods.
impl Saved for Arc<NodeInfo> {
    fn save(&self, writer: &mut StateWriter) -> Value {
        let images = self.image_states.iter().map(|(name, it)| (name.clone(), it.size, it.num_nodes));
        let images: Vec<_> = images.collect();
        save_fields!(writer; name: self.name, node: self.node, pods: self.pods.list, images: images => Image)
    }

    fn restore(saved: &Value, reader: &StateReader<'_>) -> Result<Self, RestoreError> {
        let mut info = NodeInfo::new(reader.field(saved, "name")?);
        if let Some(node) = reader.field::<Option<Arc<Node>>>(saved, "node")? {
            if *node.name() != info.name {
                return Err(RestoreError::expected("the node with this name").within("node"));
            }
            info.set_node(node);
        }
        reader.field::<Vec<_>>(saved, "pods")?.into_iter().for_each(|pod| info.add_pod(pod));
        let images = reader.field::<Vec<_>>(saved, "images")?.into_iter();
        info.set_image_states(
            images.map(|(name, size, num_nodes)| (name, ImageStateSummary { size, num_nodes })).collect(),
        );
        Ok(Self::new(info))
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
