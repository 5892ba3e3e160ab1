//! Tracks nominated pods, whose node capacity is reserved against pods of equal or lower priority.
//!
//! Mirrors `pkg/scheduler/backend/queue/nominator.go`. A nomination can exist in memory before the API server
//! stores it, and a pod's `status.nominatedNodeName` can be newer than the nomination here.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::framework::saved::{RestoreError, Saved, StateReader, StateWriter, Value, save_fields};
use crate::framework::{NominatingInfo, PodInfo, PodNominator, PodResources, RequestOptions};
use schedscope_api::objects::Pod;
use schedscope_api::{Digest, Digestible, ObjectStore, Str, Uid};

/// The nominated pods by node.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct Nominator {
    pods_by_node: BTreeMap<Str, Vec<Arc<PodInfo>>>,
    node_by_pod: BTreeMap<Uid, Str>,
    /// The members of the pod group whose cycle is running. They are in no queue, so only their identity is
    /// stored.
    in_flight: BTreeSet<Uid>,
}

/// The nomination changes that result from a queue operation, in order. Pass them to [`Nominator::apply`].
#[derive(Clone, Debug, PartialEq, Default)]
#[must_use = "the changes must be applied to the nominator"]
pub struct NominationChanges(pub(super) Vec<NominationChange>);

#[derive(Clone, Debug, PartialEq)]
pub(super) enum NominationChange {
    /// The pod entered activeQ and is nominated according to its status.
    Add(Arc<PodInfo>),
    /// The pod was updated.
    Update { old: Arc<Pod>, new: Arc<PodInfo> },
    /// The pod was deleted from the queue.
    Delete(Uid),
}

impl NominationChanges {
    /// Returns whether there are no changes.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl Nominator {
    /// Applies the changes from a queue operation. `objects` contains the pods from the latest watch events.
    pub fn apply(&mut self, objects: &ObjectStore, changes: NominationChanges) {
        for change in changes.0 {
            match change {
                NominationChange::Add(pod_info) => {
                    self.add_nominated_pod(objects, pod_info, &NominatingInfo::Noop);
                }
                NominationChange::Update { old, new } => self.update_nominated_pod(objects, &old, new),
                NominationChange::Delete(uid) => self.delete(&uid),
            }
        }
    }

    /// Nominates a pod to the node in `info`, or to the node in its status if `info` is
    /// [`NominatingInfo::Noop`]. Always clears any previous nomination. A pod that is missing from `objects`
    /// or already assigned is not nominated.
    pub(crate) fn add_nominated_pod(
        &mut self,
        objects: &ObjectStore,
        pod_info: Arc<PodInfo>,
        info: &NominatingInfo,
    ) {
        self.delete(pod_info.uid());

        let node_name = match info {
            NominatingInfo::Override(node_name) => node_name.clone(),
            NominatingInfo::Noop => pod_info.pod.status.nominated_node_name.clone(),
        };
        // An override with an empty name nominates to no node. Upstream stores the pod under the empty name.
        if node_name.is_empty() {
            return;
        }
        if objects.pods.get(&pod_info.pod.key()).is_none_or(|pod| pod.is_assigned()) {
            return;
        }

        self.node_by_pod.insert(pod_info.uid().clone(), node_name.clone());
        let is_in_flight = self.in_flight.contains(pod_info.uid());
        let pod_info = if is_in_flight { Arc::new(identity_only(&pod_info)) } else { pod_info };
        self.pods_by_node.entry(node_name).or_default().push(pod_info);
    }

    /// Marks the members of a pod group as in flight at the start of its cycle. kube-scheduler looks up
    /// nominated pods in its queues, so nominated members count as pods without requests, labels or priority.
    pub(crate) fn mark_group_in_flight(&mut self, members: impl Iterator<Item = Uid>) {
        self.in_flight = members.collect();
        for pod_info in self.pods_by_node.values_mut().flatten() {
            if self.in_flight.contains(pod_info.uid()) {
                *pod_info = Arc::new(identity_only(pod_info));
            }
        }
    }

    /// Clears the in-flight members when they return to the queue or proceed to binding.
    pub(crate) fn clear_group_in_flight(&mut self) {
        self.in_flight.clear();
    }

    /// Replaces a pod with a newer version. Preserves an in-memory nomination if neither version has one in
    /// its status.
    pub(crate) fn update_nominated_pod(&mut self, objects: &ObjectStore, old: &Pod, new: Arc<PodInfo>) {
        // A nomination that neither version of the pod shows exists only in memory, and is kept.
        let is_in_status =
            !old.status.nominated_node_name.is_empty() || !new.pod.status.nominated_node_name.is_empty();
        let info = match self.node_by_pod.get(old.uid()) {
            Some(node) if !is_in_status => NominatingInfo::Override(node.clone()),
            _ => NominatingInfo::Noop,
        };

        self.delete(old.uid());
        self.add_nominated_pod(objects, new, &info);
    }

    /// Removes the pod's nomination, if any.
    pub(crate) fn delete_nominated_pod_if_exists(&mut self, pod: &Pod) {
        self.delete(pod.uid());
    }

    fn delete(&mut self, uid: &str) {
        let Some(node_name) = self.node_by_pod.remove(uid) else { return };
        let Some(pods) = self.pods_by_node.get_mut(&node_name) else { return };
        pods.retain(|pod| pod.uid().as_ref() != uid);
        if pods.is_empty() {
            self.pods_by_node.remove(&node_name);
        }
    }

    /// Returns the node that a pod is nominated to.
    pub(crate) fn nominated_node_of(&self, uid: &str) -> Option<&Str> {
        self.node_by_pod.get(uid)
    }

    /// Returns all nominations, sorted by node and then in insertion order.
    pub fn iter(&self) -> impl Iterator<Item = (&Str, &Arc<PodInfo>)> {
        self.pods_by_node.iter().flat_map(|(node, pods)| pods.iter().map(move |pod| (node, pod)))
    }

    /// Returns the number of nominated pods.
    pub fn len(&self) -> usize {
        self.node_by_pod.len()
    }

    /// Returns whether no pod is nominated.
    pub fn is_empty(&self) -> bool {
        self.node_by_pod.is_empty()
    }
}

/// Returns a copy of the pod with only its namespace, name and UID.
fn identity_only(pod_info: &PodInfo) -> PodInfo {
    let mut pod = Pod::default();
    pod.metadata.namespace = pod_info.pod.metadata.namespace.clone();
    pod.metadata.name = pod_info.pod.metadata.name.clone();
    pod.metadata.uid = pod_info.uid().clone();
    PodInfo {
        resources: PodResources::default(),
        ..PodInfo::with_options(Arc::new(pod), RequestOptions::CONTAINERS_ONLY)
    }
}

impl PodNominator for Nominator {
    fn nominated_pods_for_node(&self, node_name: &str) -> &[Arc<PodInfo>] {
        self.pods_by_node.get(node_name).map_or(&[], Vec::as_slice)
    }

    fn nominated_pods(&self) -> Box<dyn Iterator<Item = (&Str, &Arc<PodInfo>)> + '_> {
        Box::new(self.iter())
    }
}

impl Digestible for Nominator {
    fn digest(&self, digest: &mut Digest) {
        digest.len(self.len());
        for (node, pod) in self.iter() {
            digest.str(node).str(pod.uid());
        }
    }
}

impl Saved for Nominator {
    fn save(&self, writer: &mut StateWriter) -> Value {
        save_fields!(writer; pods_by_node: self.pods_by_node, in_flight: self.in_flight => Uid)
    }

    fn restore(saved: &Value, reader: &StateReader<'_>) -> Result<Self, RestoreError> {
        let pods_by_node = reader.field(saved, "pods_by_node")?;
        let in_flight = reader.field(saved, "in_flight")?;
        let nominator = Self { pods_by_node, node_by_pod: BTreeMap::new(), in_flight };
        let node_by_pod = nominator.iter().map(|(node, pod)| (pod.uid().clone(), node.clone())).collect();
        Ok(Self { node_by_pod, ..nominator })
    }
}
