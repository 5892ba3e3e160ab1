//! What the pods on a node take of it, as NodeResourcesFit counts that for each kind of cycle.

use std::borrow::Cow;

use schedscope_api::Quantity;
use schedscope_api::objects::Pod;

use crate::framework::pod_resources::pod_requests;
use crate::framework::{NodeInfo, PodInfo, RequestOptions, Resource};

/// The part of a node that is not available for a pod's requests.
pub(super) struct Usage<'a> {
    pub requested: Cow<'a, Resource>,
    /// The number of pods, unless the pod has its slot already.
    pub n_pods: Option<i64>,
}

impl<'a> Usage<'a> {
    /// Returns the usage that a pod without a node finds.
    pub fn of(node: &'a NodeInfo) -> Self {
        Self { requested: Cow::Borrowed(node.requested()), n_pods: Some(node.num_pods()) }
    }

    /// Returns a node's usage without the `desired` requests of a pod that is being resized on it (KEP-5836). Other
    /// pods with a deferred resize count with their allocated resources, or this pod would preempt for their resizes
    /// too.
    pub fn beside_resize(
        node: &NodeInfo,
        pod: &PodInfo,
        desired: &Resource,
        options: RequestOptions,
    ) -> Self {
        let mut requested = Resource::default();
        for other in node.pods() {
            if other.uid() != pod.uid() && other.pod.has_deferred_resize() {
                requested.add(&Resource::from_list(&pod_requests(
                    &without_resize(&other.pod),
                    options,
                    None,
                )));
            } else {
                requested.add(&other.resources.requests);
            }
        }

        requested.subtract(desired);
        Self { requested: Cow::Owned(requested), n_pods: None }
    }
}

/// Returns the pod with a spec that asks for what its kubelet has allocated.
fn without_resize(pod: &Pod) -> Pod {
    let mut reverted = pod.clone();
    let spec = &mut reverted.spec;

    for container in spec.init_containers.iter_mut().chain(spec.containers.iter_mut()) {
        let Some(status) = pod.container_status(&container.name) else { continue };

        // DIVERGES: In the cycle of a resize, a container of another deferred pod without `allocatedResources` has no
        // requests in kube-scheduler if its state is running; here if its status reports resources without requests.
        if let Some(allocated) = &status.allocated_resources {
            container.resources.requests.clone_from(allocated);
        } else if status.resources.as_ref().is_some_and(|actual| actual.requests.is_none()) {
            container.resources.requests.clear();
        }
    }

    if let Some(resources) = &mut *spec.resources
        && let Some(allocated) = &pod.status.allocated_resources
    {
        let requests = resources.requests.keys().filter_map(|name| {
            let overhead = pod.spec.overhead.get(name).copied().unwrap_or(Quantity::ZERO);
            Some((name.clone(), (*allocated.get(name)? - overhead).max(Quantity::ZERO)))
        });
        resources.requests = requests.collect();
    }
    reverted
}
