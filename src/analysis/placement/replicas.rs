//! The pods whose placement is judged together.

use std::sync::Arc;

use schedscope_api::objects::{Node, Pod};
use schedscope_api::{ObjectStore, Selector};

use crate::causes::WorkloadName;
use crate::cluster::ClusterState;

/// The pods of a workload, all of which have a node. Pods without a controller belong together if they are alike.
#[derive(Clone, Debug)]
pub(crate) struct Replicas {
    pub workload: WorkloadName,
    /// In the order of their creation.
    pub pods: Vec<Arc<Pod>>,
    /// The pod whose rules are the current ones.
    pub newest: Arc<Pod>,
}

impl Replicas {
    /// Returns the replicas to which `pod` belongs. See [`Self::new`].
    pub fn of(cluster: ClusterState<'_>, pod: &Pod) -> Option<Self> {
        if !pod.is_assigned() || pod.is_terminating() {
            return None;
        }

        let workload = cluster.replica_owner(pod);
        if pod.metadata.controller().is_some() || pod.metadata.labels.is_empty() {
            let pods = cluster.pods_of(&workload);
            return Self::new(workload, pods);
        }

        let others = cluster.objects().pods_in(&pod.metadata.namespace);
        Self::new(workload, others.filter(|other| is_alike(pod, other)).cloned().collect())
    }

    /// Returns `None` if a pod is still waiting for a node, or no scheduler chooses among nodes for these pods.
    pub fn new(workload: WorkloadName, mut pods: Vec<Arc<Pod>>) -> Option<Self> {
        if &*workload.kind == "DaemonSet" || pods.iter().any(|pod| !pod.is_assigned() || pod.is_static()) {
            return None;
        }

        pods.sort_by_key(|pod| (pod.status.start_time, pod.metadata.creation_timestamp));
        Some(Self { workload, newest: Arc::clone(pods.last()?), pods })
    }

    /// Returns whether a pod of any time belongs to the same workload.
    pub fn includes(&self, cluster: ClusterState<'_>, pod: &Pod) -> bool {
        match self.newest.metadata.controller() {
            Some(_) => cluster.replica_owner(pod) == self.workload,
            None => is_alike(&self.newest, pod),
        }
    }

    /// Returns what follows the word `pods` in a sentence: `of deploy/web`, or `with app=web`.
    pub fn description(&self) -> String {
        match self.newest.metadata.controller() {
            Some(_) => format!("of {}", self.workload),
            None => format!("with {}", Selector::from_labels(&self.newest.metadata.labels)),
        }
    }
}

fn is_alike(pod: &Pod, other: &Pod) -> bool {
    let resources = pod.spec.containers.iter().map(|container| &container.resources);

    other.metadata.labels == pod.metadata.labels
        && other.metadata.controller().is_none()
        && !other.is_terminating()
        && other.spec.node_selector == pod.spec.node_selector
        && other.spec.affinity == pod.spec.affinity
        && resources.eq(other.spec.containers.iter().map(|container| &container.resources))
}

/// Returns the node of each pod whose node exists.
pub(crate) fn nodes_of(pods: &[Arc<Pod>], objects: &ObjectStore) -> Vec<Arc<Node>> {
    pods.iter().filter_map(|pod| objects.node(&pod.spec.node_name)).cloned().collect()
}
