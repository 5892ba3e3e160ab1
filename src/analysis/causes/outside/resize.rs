//! In-place resizes that a kubelet has deferred or refused (KEP-1287).
//!
//! The scheduler reserves a deferred amount, although the kubelet has not allocated it. It ignores an infeasible one.

use std::fmt::{self, Display, Formatter};

use schedscope_api::objects::{Pod, ResourceList};
use schedscope_api::{ObjectStore, Quantity, Str};
use schedscope_scheduler::framework::pod_resources::{RequestOptions, pod_requests};

use crate::explain::{listed, request_text};

/// A resize with the condition `PodResizePending`. `Display` gives one sentence without a final period.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PendingResize {
    /// The pod's node.
    pub node: Str,
    /// Whether the kubelet tries again when resources are freed. Otherwise the resize is infeasible.
    pub is_deferred: bool,
    /// The requests of containers that exceed what is allocated.
    increases: Vec<Increase>,
    /// A resource and how much of it the node lacks. For an infeasible resize, it lacks that even without other pods.
    pub shortfall: Option<(Str, Quantity)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Increase {
    container: Str,
    resource: Str,
    from: Quantity,
    to: Quantity,
}

impl PendingResize {
    pub(crate) fn of(objects: &ObjectStore, pod: &Pod) -> Option<Self> {
        let is_deferred = reason(pod)? == "Deferred";
        let node = pod.spec.node_name.clone();
        let increases = increases(pod);

        let shortfall = increases.iter().find_map(|Increase { resource, .. }| {
            let requested = amount(&pod_requests(pod, RequestOptions::default().spec_only(), None), resource);
            let available = if is_deferred {
                unallocated(objects, &node, resource)? + allocated(pod, resource)
            } else {
                amount(&objects.node(&node)?.status.allocatable, resource)
            };
            (requested > available).then(|| (resource.clone(), requested - available))
        });
        Some(Self { node, is_deferred, increases, shortfall })
    }
}

fn reason(pod: &Pod) -> Option<&str> {
    pod.condition("PodResizePending").filter(|it| it.status == "True").map(|it| it.reason.as_str())
}

fn amount(list: &ResourceList, resource: &str) -> Quantity {
    list.get(resource).copied().unwrap_or(Quantity::ZERO)
}

fn increases(pod: &Pod) -> Vec<Increase> {
    let mut found = Vec::new();
    for container in pod.spec.init_containers.iter().chain(&pod.spec.containers) {
        let Some(status) = pod.container_status(&container.name) else { continue };
        let applied = status.resources.as_ref().and_then(|it| it.requests.as_ref());
        let Some(allocated) = status.allocated_resources.as_ref().or(applied) else { continue };

        for (resource, &to) in &container.resources.requests {
            let from = amount(allocated, resource);
            if to > from {
                found.push(Increase {
                    container: container.name.clone(),
                    resource: resource.clone(),
                    from,
                    to,
                });
            }
        }
    }
    found
}

/// Returns how much of a resource the scheduler reserves for a pod beyond what its kubelet has allocated.
pub(crate) fn deferred(pod: &Pod, resource: &str) -> Quantity {
    if reason(pod) != Some("Deferred") {
        return Quantity::ZERO;
    }
    let of_resource = increases(pod).into_iter().filter(|it| *it.resource == *resource);
    of_resource.fold(Quantity::ZERO, |sum, it| sum + (it.to - it.from))
}

fn allocated(pod: &Pod, resource: &str) -> Quantity {
    amount(&pod_requests(pod, RequestOptions::default(), None), resource) - deferred(pod, resource)
}

/// Returns how much of a resource the kubelet of a node has not allocated to a pod.
pub(crate) fn unallocated(objects: &ObjectStore, node: &Str, resource: &str) -> Option<Quantity> {
    let allocatable = amount(&objects.node(node)?.status.allocatable, resource);
    Some(
        objects.pods.on_node(node).into_iter().fold(allocatable, |rest, pod| rest - allocated(pod, resource)),
    )
}

impl Display for PendingResize {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Self { node, is_deferred, increases, shortfall } = self;
        let describe = |Increase { container, resource, from, to }: &Increase| {
            let [from, to] = [from, to].map(|it| request_text(resource, *it));
            format!("of container {container} from {from} to {to} {resource}")
        };

        f.write_str("The resize ")?;
        if !increases.is_empty() {
            write!(f, "{} ", listed(&increases.iter().map(describe).collect::<Vec<_>>(), 2))?;
        }
        f.write_str(if *is_deferred { "is deferred" } else { "is infeasible" })?;

        let Some((resource, lacking)) = shortfall else { return write!(f, " on {node}") };
        write!(f, ", because {node} lacks {} {resource}", request_text(resource, *lacking))?;
        if *is_deferred { Ok(()) } else { f.write_str(" even without other pods") }
    }
}
