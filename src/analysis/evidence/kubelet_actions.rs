//! What kubelets have done with other pods, where that explains a pod.

use std::collections::BTreeSet;
use std::fmt::{self, Display, Formatter};

use schedscope_api::objects::Pod;
use schedscope_api::time::format_age;
use schedscope_api::{Duration, NamespacedName, Quantity, Str};

use crate::causes::outside::resize::{deferred, unallocated};
use crate::causes::{Cause, OutsideCause, ResizePreemption, outside};
use crate::cluster::ClusterState;
use crate::wording::{as_clause, listed, request_text};

/// The last pod of the same workload that a kubelet has rejected or evicted. `Display` gives one sentence without a
/// final period.
#[derive(Clone, Debug, PartialEq)]
pub struct StoppedReplica {
    name: Str,
    age: Option<Duration>,
    cause: OutsideCause,
}

impl StoppedReplica {
    pub(super) fn find(cluster: ClusterState<'_>, pod: &Pod) -> Option<Self> {
        let workload = cluster.replica_owner(pod);
        let finished = cluster.inventory.finished_pods_in(&pod.metadata.namespace);
        let stopped =
            finished.filter(|it| it.end.is_by_kubelet() && cluster.replica_owner(&it.pod) == workload);
        let last = stopped.max_by_key(|it| it.at)?;

        Some(Self {
            name: last.pod.metadata.name.clone(),
            age: cluster.inventory.captured_at.zip(last.at).map(|(now, at)| now.saturating_since(at)),
            cause: outside::find(cluster, &last.pod)?,
        })
    }
}

impl Display for StoppedReplica {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "The replica {} ended", self.name)?;
        if let Some(age) = self.age {
            write!(f, " {} ago", format_age(age))?;
        }
        write!(f, ": {}", as_clause(&self.cause.to_string()))
    }
}

/// A deferred resize on a node that has enough of a resource for a Pending pod without its deferred resizes. `Display`
/// gives one sentence without a final period.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResizeReservation {
    /// The pod with the largest deferred amount on the node.
    pub pod: NamespacedName,
    node: Str,
    resource: Str,
    amount: Quantity,
    /// The pods that the scheduler would evict for the resize.
    victims: Vec<String>,
}

impl ResizeReservation {
    pub(super) fn find(cluster: ClusterState<'_>, cause: &Cause) -> Option<Self> {
        let (Cause::Full(shortage) | Cause::Fragmented(shortage)) = cause else { return None };
        let objects = cluster.objects();
        let resource = &shortage.resource;
        let requested = match &**resource {
            "cpu" => Quantity::from_milli(shortage.requested),
            _ => Quantity::from_value(shortage.requested),
        };

        let resizing =
            BTreeSet::from_iter(objects.pods.with_pending_resize().values().map(|pod| &pod.spec.node_name));
        shortage.nodes.names.iter().filter(|node| resizing.contains(node)).find_map(|node| {
            let pods = objects.pods.on_node(node).into_iter();
            let (amount, pod) =
                pods.map(|it| (deferred(it, resource), it)).max_by_key(|(amount, _)| *amount)?;
            if amount.is_zero() || unallocated(objects, node, resource)? < requested {
                return None;
            }

            let victims = match ResizePreemption::of(cluster.scheduler, pod) {
                Some(ResizePreemption::Victims(pods)) => pods.iter().map(ToString::to_string).collect(),
                _ => Vec::new(),
            };
            Some(Self { pod: pod.key(), node: node.clone(), resource: resource.clone(), amount, victims })
        })
    }
}

impl Display for ResizeReservation {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Self { pod, node, resource, amount, victims } = self;
        let preemption = if victims.is_empty() {
            String::new()
        } else {
            format!(", and would preempt {} for it", listed(victims, 3))
        };

        write!(
            f,
            "The scheduler reserves {} {resource} for the deferred resize of pod {pod}{preemption}. \
             Without deferred resizes, {node} has enough",
            request_text(resource, *amount)
        )
    }
}
