//! In-place resizes that a kubelet has deferred or refused (KEP-1287).
//!
//! The scheduler reserves a deferred amount, although the kubelet has not allocated it. It ignores an infeasible one.
//! Since v1.38, it also preempts for a deferred one (KEP-5836).

use std::fmt::{self, Display, Formatter};
use std::sync::Arc;

use schedscope_api::objects::{Pod, ResourceList};
use schedscope_api::{NamespacedName, ObjectStore, Quantity, Str};
use schedscope_scheduler::framework::SchedulingOperation;
use schedscope_scheduler::framework::pod_resources::{RequestOptions, pod_requests};
use schedscope_scheduler::trace::CycleOutcome;
use schedscope_scheduler::{Scheduler, deferred_resize};

use crate::wording::{listed, request_text};

/// A resize with the condition `PodResizePending`. `Display` gives sentences without a final period.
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
    /// What the next cycle of the resize does, if the scheduler has one.
    pub preemption: Option<ResizePreemption>,
}

/// Whether the scheduler makes room for a deferred resize. `Display` gives one sentence without a final period.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ResizePreemption {
    /// The resize fits, so it is up to the kubelet.
    NotNeeded,
    /// It evicts these pods.
    Victims(Vec<NamespacedName>),
    /// It waits for an earlier victim on the node.
    VictimTerminating,
    /// These components have disabled it on the node.
    DisabledOnNode(Vec<Str>),
    /// The pod's `preemptionPolicy` is `Never`.
    PolicyNever,
    /// The pods of lower priority do not free enough.
    NotHelpful,
}

impl ResizePreemption {
    pub(crate) fn of(scheduler: &Scheduler, pod: &Pod) -> Option<Self> {
        if pod.has_deferred_resize() && !SchedulingOperation::PodResize.is_needed_by(pod) {
            return Some(Self::NotNeeded);
        }

        let trace = deferred_resize::evaluate(scheduler, &Arc::new(pod.clone()))?;
        if trace.selected_node().is_some() {
            return Some(Self::NotNeeded);
        }
        if trace.post_filter.is_none() || !matches!(trace.outcome, CycleOutcome::Unschedulable { .. }) {
            return None;
        }

        let victims: Vec<NamespacedName> = trace.victims().map(|victim| victim.pod.key()).collect();
        let disabled_by = scheduler.objects().node(&pod.spec.node_name)?.resize_preemption_disabled_by();
        Some(if !victims.is_empty() {
            Self::Victims(victims)
        } else if !disabled_by.is_empty() {
            Self::DisabledOnNode(disabled_by.to_vec())
        } else if pod.spec.preemption_policy.as_deref() == Some("Never") {
            Self::PolicyNever
        } else if trace.preemption().is_none() {
            Self::VictimTerminating
        } else {
            Self::NotHelpful
        })
    }
}

impl Display for ResizePreemption {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotNeeded => f.write_str("The scheduler finds room for it, so it is up to the kubelet"),
            Self::Victims(pods) => {
                let names: Vec<String> = pods.iter().map(ToString::to_string).collect();
                write!(f, "The scheduler would preempt {} for it", listed(&names, 3))
            }
            Self::VictimTerminating => f.write_str("A preempted pod is still terminating there"),
            Self::DisabledOnNode(owners) => {
                write!(f, "The node's podPreemptionPolicy disables preemption for it ({})", listed(owners, 3))
            }
            Self::PolicyNever => f.write_str("Its preemptionPolicy is Never"),
            Self::NotHelpful => f.write_str("Preempting pods of lower priority would not free enough"),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Increase {
    container: Str,
    resource: Str,
    from: Quantity,
    to: Quantity,
}

impl PendingResize {
    pub(crate) fn of(scheduler: &Scheduler, pod: &Pod) -> Option<Self> {
        let objects = scheduler.objects();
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
        Some(Self {
            node,
            is_deferred,
            increases,
            shortfall,
            preemption: ResizePreemption::of(scheduler, pod),
        })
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
        let Self { node, is_deferred, increases, shortfall, preemption } = self;
        let describe = |Increase { container, resource, from, to }: &Increase| {
            let [from, to] = [from, to].map(|it| request_text(resource, *it));
            format!("of container {container} from {from} to {to} {resource}")
        };

        f.write_str("The resize ")?;
        if !increases.is_empty() {
            write!(f, "{} ", listed(&increases.iter().map(describe).collect::<Vec<_>>(), 2))?;
        }
        f.write_str(if *is_deferred { "is deferred" } else { "is infeasible" })?;

        match shortfall {
            Some((resource, lacking)) => {
                write!(f, ", because {node} lacks {} {resource}", request_text(resource, *lacking))?
            }
            None => write!(f, " on {node}")?,
        }

        if shortfall.is_some() && !is_deferred {
            f.write_str(" even without other pods")?;
        }
        preemption.as_ref().map_or(Ok(()), |preemption| write!(f, ". {preemption}"))
    }
}
