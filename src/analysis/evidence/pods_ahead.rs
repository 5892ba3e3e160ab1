//! Finds the Pending pods that are ahead in the queue and take the room that a pod would get from an uncordon.

use std::cmp::Reverse;
use std::sync::Arc;

use schedscope_api::objects::{Node, Pod};
use schedscope_api::{NamespacedName, Object, Str};
use schedscope_sandbox::trial_scheduler::TrialScheduler;
use schedscope_scheduler::input::Input;

use crate::cluster::ClusterState;

/// Maximum number of pod and node pairs that are evaluated. With a longer queue, `fix` still simulates the uncordon.
const MAX_PAIRS: usize = 2_000;

/// Returns the Pending pods that are ahead of `pod` in the queue and take the node that it would get, so that it fits
/// nowhere, even with preemption.
///
/// The simulation assumes that the terminating pods are gone, and that the nodes in `uncordoned` are schedulable.
pub(super) fn taking_room(
    cluster: ClusterState<'_>,
    pod: &Pod,
    uncordoned: &[Str],
) -> Option<Vec<NamespacedName>> {
    let pending = cluster.objects().pods.unassigned();
    if pending.len() * cluster.objects().nodes.len() > MAX_PAIRS {
        return None;
    }

    let position = |pod: &Pod| {
        let (entry, _) = cluster.scheduler.queue_entry(pod.uid())?;
        entry.gating_plugin.is_empty().then_some((Reverse(pod.priority()), entry.timestamp))
    };
    let own = position(pod)?;
    let mut ahead: Vec<&Arc<Pod>> =
        pending.values().filter(|it| position(it).is_some_and(|at| at < own)).collect();
    ahead.sort_by_key(|it| position(it));
    if ahead.is_empty() {
        return None;
    }

    let mut trial = TrialScheduler::new(cluster.scheduler);
    remove_bound_pods(&mut trial, cluster, Pod::is_terminating);
    for old in uncordoned.iter().filter_map(|name| cluster.objects().node(name)) {
        let mut new = Node::clone(old);
        new.spec.unschedulable = false;
        new.spec.taints.retain(|taint| &*taint.key != "node.kubernetes.io/unschedulable");
        trial.handle(Input::Updated { old: Object::Node(Arc::clone(old)), new: new.into() });
    }

    let pod = pending.get(&pod.key())?;
    let node = trial.select_node(pod)?;
    ahead.retain(|other| trial.schedule(other).as_ref() == Some(&node));
    if ahead.is_empty() || trial.select_node(pod).is_some() {
        return None;
    }

    if pod.spec.preemption_policy.as_deref() != Some("Never") {
        remove_bound_pods(&mut trial, cluster, |it| !it.is_terminating() && it.priority() < pod.priority());
    }
    trial.select_node(pod).is_none().then(|| ahead.iter().map(|it| it.key()).collect())
}

fn remove_bound_pods(
    trial: &mut TrialScheduler,
    cluster: ClusterState<'_>,
    is_removed: impl Fn(&Pod) -> bool,
) {
    for pod in cluster.objects().pods.values().filter(|it| it.is_assigned() && is_removed(it)) {
        trial.handle(Input::Deleted(Object::Pod(Arc::clone(pod))));
    }
}
