//! Builds the ResourceClaim for a pod's extended resources that are backed by DRA devices (KEP-5004).
//!
//! Nothing is claimed for a resource that the node provides through a device plugin.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::allocator::request::EXACT_COUNT;
use super::pod_claims::{PLACEHOLDER_CLAIM_NAME, claim_not_ready};
use super::state::{PodClaim, StateData};
use crate::framework::pod_resources::is_sidecar;
use crate::framework::{NodeInfo, PodResources, RequestOptions, Status};
use crate::plugins::helper::devices::{
    DeviceState, EXTENDED_RESOURCE_CLAIM_ANNOTATION, ExtendedResources, is_dra_extended_resource_name,
};
use schedscope_api::objects::{
    Container, ContainerExtendedResourceRequest, DeviceRequest, ExactDeviceRequest, ObjectMeta,
    OwnerReference, Pod, ResourceClaim,
};
use schedscope_api::{ObjectStore, Str, Uid};

/// Returns the claim for a pod's extended resources and the pod's scalar requests, or `None` if no
/// DeviceClass backs any of them. A claim from an earlier attempt is returned unchanged.
pub(super) fn claim_of_pod(
    devices: &DeviceState,
    objects: &ObjectStore,
    pod: &Pod,
) -> Option<(Arc<ResourceClaim>, BTreeMap<Str, i64>)> {
    if devices.extended_resources.is_empty() {
        return None;
    }

    let requests = PodResources::with_options(pod, RequestOptions::default().spec_only()).requests;
    let is_device = |(name, amount): (&Str, &i64)| {
        *amount != 0
            && is_dra_extended_resource_name(name)
            && devices.extended_resources.class(name).is_some()
    };
    if !requests.scalar_resources.iter().any(is_device) {
        return None;
    }

    let existing = devices.claims.of_pod(objects, &pod.metadata.name, pod.uid());
    let claim = existing.cloned().unwrap_or_else(|| Arc::new(new_claim(pod)));
    Some((claim, requests.scalar_resources))
}

/// Creates a claim without requests, because they depend on the node.
fn new_claim(pod: &Pod) -> ResourceClaim {
    let owner = OwnerReference {
        api_version: "v1".to_owned(),
        kind: "Pod".to_owned(),
        name: pod.metadata.name.to_string(),
        uid: pod.uid().to_string(),
        controller: true,
    };
    let annotation = (Str::from(EXTENDED_RESOURCE_CLAIM_ANNOTATION), Str::from("true"));

    ResourceClaim {
        metadata: ObjectMeta {
            namespace: pod.metadata.namespace.clone(),
            name: Str::from(PLACEHOLDER_CLAIM_NAME),
            // Identifies the claim while it is in flight, until the API server assigns a UID.
            uid: Uid::from(format!("extended-resources-of-{}", pod.uid())),
            owner_references: vec![owner].into(),
            annotations: [annotation].into(),
            ..ObjectMeta::default()
        },
        ..ResourceClaim::default()
    }
}

/// Returns the claim's `metadata.generateName`.
pub(super) fn generate_name(pod: &Pod) -> Str {
    Str::from(format!("{}-extended-resources-", pod.metadata.name))
}

/// The claim with its requests for one node, and the mapping of containers to those requests.
pub(super) type NodeClaim = (Arc<ResourceClaim>, Vec<ContainerExtendedResourceRequest>);

/// Returns the claim for extended resources on a node, or `None` if none is needed there.
///
/// # Errors
/// Returns a rejection if neither a device plugin nor a DeviceClass provides a requested resource, or the
/// claim is stale.
// DIVERGES: With the alpha feature DRAExtendedResource, kube-scheduler v1.34 allocates separate devices for init containers,
// uses no devices on a node with an allocatable amount of 0, and does not check huge pages that a node lacks. Here
// these cases are handled as in v1.35.
pub(super) fn claim_on_node(
    state: &StateData,
    pod: &Pod,
    node: &NodeInfo,
) -> Result<Option<NodeClaim>, Status> {
    let Some(PodClaim { claim, .. }) = state.extended_claim() else { return Ok(None) };
    if !claim.spec.devices.requests.is_empty() {
        return Err(claim_not_ready("cannot schedule extended resource claim"));
    }

    let resources = device_backed_resources(state, node)?;
    let needs_devices = !resources.is_empty() || state.named_claims().next().is_some();
    if claim.status.allocation.is_some() || !needs_devices {
        return Ok(None);
    }

    let (requests, mappings) = requests_and_mappings(pod, &resources, &state.extended_resources);
    let mut claim = ResourceClaim::clone(claim);
    claim.spec.devices.requests = requests;
    Ok(Some((Arc::new(claim), mappings)))
}

/// Returns the pod's extended resources that DRA devices must provide on the node.
fn device_backed_resources<'a>(state: &'a StateData, node: &NodeInfo) -> Result<BTreeSet<&'a Str>, Status> {
    let allocatable = &node.allocatable().scalar_resources;
    let requested = state.scalar_resources.iter().filter(|(_, amount)| **amount != 0).map(|(name, _)| name);
    let (mut with_class, without_class): (BTreeSet<&Str>, BTreeSet<&Str>) = requested
        .filter(|name| is_dra_extended_resource_name(name))
        .partition(|name| state.extended_resources.class(name).is_some());
    if without_class.iter().any(|name| !allocatable.contains_key(*name)) {
        return Err(Status::unresolvable("cannot fit resource"));
    }
    with_class.retain(|name| allocatable.get(*name).is_none_or(|amount| *amount == 0));
    Ok(with_class)
}

/// A container's request for one extended resource.
struct Demand<'a> {
    container: &'a Container,
    /// The index of the container in start order: init containers, then regular containers.
    position: usize,
    /// The index of the resource among the container's requests, sorted by name.
    resource_index: usize,
    count: i64,
    /// Whether the container is a regular container or a sidecar, and so holds its devices while the pod runs.
    is_long_running: bool,
}

impl Demand<'_> {
    fn request_name(&self) -> Str {
        Str::from(format!("container-{}-request-{}", self.position, self.resource_index))
    }
}

/// Returns the containers that request a resource, in start order.
fn demands<'a>(pod: &'a Pod, resource: &str) -> impl Iterator<Item = Demand<'a>> {
    let spec = &pod.spec;
    let containers = spec.init_containers.iter().chain(&spec.containers).enumerate();
    containers.filter_map(move |(position, container)| {
        let mut requests = container.resources.requests.iter().enumerate();
        let (resource_index, (_, amount)) = requests.find(|(_, (name, _))| name.as_ref() == resource)?;
        // kube-scheduler ignores an amount that is not written as an integer.
        let count = amount.as_int64().filter(|count| *count != 0)?;
        let is_long_running = position >= spec.init_containers.len() || is_sidecar(container);
        Some(Demand { container, position, resource_index, count, is_long_running })
    })
}

/// The device requests for one extended resource, and the containers that use them.
struct Plan<'a> {
    /// Name and device count.
    requests: Vec<(Str, i64)>,
    /// A container and the name of a request that it uses.
    uses: Vec<(&'a Container, Str)>,
}

impl<'a> Plan<'a> {
    /// Plans as many devices as the pod's effective request (KEP-753).
    ///
    /// Each long-running container has a request of its own. An init container borrows the requests of the
    /// long-running containers that start after it has exited. If those are too small, it also uses one extra
    /// request, which all init containers share because they run one at a time.
    fn new(pod: &'a Pod, resource: &str) -> Self {
        let (owners, borrowers): (Vec<_>, Vec<_>) =
            demands(pod, resource).partition(|demand| demand.is_long_running);
        let lenders = |borrower: &Demand<'_>| {
            let position = borrower.position;
            owners.iter().filter(move |owner| owner.position > position)
        };
        let shortfall = |borrower: &Demand<'_>| {
            lenders(borrower).fold(borrower.count, |missing, owner| missing.saturating_sub(owner.count))
        };
        // The extra request is named after the first init container that needs all of it.
        let extra = borrowers
            .iter()
            .min_by_key(|borrower| Reverse(shortfall(borrower)))
            .map(|borrower| (borrower.request_name(), shortfall(borrower)))
            .filter(|(_, count)| *count > 0);

        let mut uses: Vec<_> = owners.iter().map(|owner| (owner.container, owner.request_name())).collect();
        for borrower in &borrowers {
            let mut missing = borrower.count;
            let borrowed = lenders(borrower).map(|owner| (owner.request_name(), owner.count));
            for (request, count) in borrowed.chain(extra.clone()) {
                uses.push((borrower.container, request));
                missing = missing.saturating_sub(count);
                if missing <= 0 {
                    break;
                }
            }
        }
        let requests = owners.iter().map(|owner| (owner.request_name(), owner.count)).chain(extra).collect();
        Self { requests, uses }
    }
}

/// Returns the claim's requests, sorted by name, and the `requestMappings` for the pod's status.
fn requests_and_mappings(
    pod: &Pod,
    resources: &BTreeSet<&Str>,
    classes: &ExtendedResources,
) -> (Vec<DeviceRequest>, Vec<ContainerExtendedResourceRequest>) {
    let mut requests = Vec::new();
    let mut mappings = Vec::new();
    for &resource in resources {
        let Some(class) = classes.class(resource) else { continue };
        let plan = Plan::new(pod, resource);

        requests.extend(plan.requests.into_iter().map(|(name, count)| DeviceRequest {
            name,
            exactly: Some(ExactDeviceRequest {
                device_class_name: class.metadata.name.clone(),
                allocation_mode: Str::from(EXACT_COUNT),
                count,
                ..ExactDeviceRequest::default()
            }),
            first_available: Vec::new(),
        }));
        mappings.extend(plan.uses.into_iter().map(|(container, request_name)| {
            ContainerExtendedResourceRequest {
                container_name: container.name.clone(),
                resource_name: resource.clone(),
                request_name,
            }
        }));
    }

    requests.sort_by(|a, b| a.name.cmp(&b.name));
    (requests, mappings)
}

#[cfg(test)]
mod tests {

    use super::*;

    /// Plans for containers such as `i3 s1 c2`: an init container with 3 devices, a sidecar with 1 and a regular
    /// container with 2. Returns the number of devices and each use as `container:owner of the request`, by position.
    fn plan(containers: &str) -> (i64, String) {
        let mut pod = Pod::default();
        for (position, text) in containers.split(' ').enumerate() {
            let (kind, count) = text.split_at(1);
            let mut container = Container { name: position.to_string().into(), ..Container::default() };
            container.resources.requests.insert("example.com/gpu".into(), count.parse().unwrap());
            container.restart_policy = (kind == "s").then(|| "Always".into());
            let list = if kind == "c" { &mut pod.spec.containers } else { &mut pod.spec.init_containers };
            list.push(container);
        }
        let Plan { requests, uses } = Plan::new(&pod, "example.com/gpu");
        let uses = uses
            .iter()
            .map(|(container, request)| format!("{}:{}", container.name, request.split('-').nth(1).unwrap()));
        (requests.iter().map(|(_, count)| count).sum(), uses.collect::<Vec<_>>().join(" "))
    }

    /// The expected values are those of kube-scheduler v1.36.3.
    #[test]
    fn init_containers_reuse_the_devices_of_later_containers() {
        for (containers, devices, uses) in [
            ("i4 c1 c3 c2", 6, "1:1 2:2 3:3 0:1 0:2"),
            ("i9 c1 c3 c2", 9, "1:1 2:2 3:3 0:1 0:2 0:3 0:0"),
            ("i3 i5 c1", 5, "2:2 0:2 0:1 1:2 1:1"),
            ("i5 i5 c1", 5, "2:2 0:2 0:0 1:2 1:0"),
            ("i3 i2 c0", 3, "0:0 1:0"),
            ("s2 i3 s1 c1", 5, "0:0 2:2 3:3 1:2 1:3 1:1"),
            ("i3 s4 i2 c1", 6, "1:1 3:3 0:1 2:3 2:2"),
            ("i3 s1 i3 c1", 4, "1:1 3:3 0:1 0:3 0:2 2:3 2:2"),
            ("c1500m c1", 1, "1:1"),
        ] {
            assert_eq!(plan(containers), (devices, uses.to_owned()), "{containers}");
        }
    }
}
