//! Queues a bound pod whose resize is deferred, so that it can preempt on its own node (KEP-5836, since v1.38).
//!
//! The pod stays in the cache, where it counts with its new size. That holds the room that its victims free, so it is
//! neither assumed nor nominated. Its cycle goes from Select straight to Bind, which only sets a condition.

use std::sync::Arc;

use schedscope_api::go_quoted;
use schedscope_api::objects::Pod;

use crate::Scheduler;
use crate::cycle::{Cycle, Exit, Failure, Next};
use crate::failure::truncate_message;
use crate::framework::SchedulingOperation::PodResize;
use crate::framework::{NominatingInfo, Snapshot, Status};
use crate::pod_stages::PodStage;
use crate::trace::{CycleOutcome, CycleTrace, Phase, PhaseResult};
use crate::view::ObjectEvent;

/// Returns whether a pod has a deferred resize that this scheduler has yet to make room for.
pub(crate) fn is_waiting(scheduler: &Scheduler, pod: &Pod) -> bool {
    PodResize.is_needed_by(pod)
        && scheduler
            .shared
            .profile(&pod.spec.scheduler_name)
            .is_some_and(|profile| profile.resize_framework.is_some())
}

/// Returns whether a pod is in a queue or in a cycle for its resize.
pub fn is_queued(scheduler: &Scheduler, pod: &Pod) -> bool {
    is_waiting(scheduler, pod) && (scheduler.is_queued(pod.uid()) || scheduler.queue.is_in_flight(pod.uid()))
}

/// Dry-runs the cycle of a resize, with its preemption. Returns `None` if the pod would have no such cycle.
pub fn evaluate(scheduler: &Scheduler, pod: &Arc<Pod>) -> Option<CycleTrace> {
    if is_waiting(scheduler, pod) && !pod.is_terminating() {
        scheduler.evaluate_with_post_filter(pod)
    } else {
        None
    }
}

/// Updates the queue for a bound pod that was added, updated or deleted.
pub(crate) fn update_queue(scheduler: &mut Scheduler, old: Option<&Arc<Pod>>, new: Option<&Arc<Pod>>) {
    let old = old.filter(|pod| is_waiting(scheduler, pod));
    let new = new.filter(|pod| is_waiting(scheduler, pod));

    if let Some(new) = new {
        let pod_info = scheduler.shared.pod_info(Arc::clone(new));
        let env = scheduler.shared.queue_env();
        let _never_nominated = match old {
            Some(_) => scheduler.queue.update(&env, old, pod_info),
            None => scheduler.queue.add(&env, pod_info),
        };
    } else if let Some(old) = old {
        if scheduler.is_queued(old.uid()) {
            scheduler.record_stage(&old.key(), PodStage::Removed);
        }
        scheduler.remove_from_queue_and_nominator(old);
    }
}

/// Returns the error of a cycle whose pod has outlived its node.
pub(crate) fn missing_node(snapshot: &Snapshot, pod: &Pod) -> Option<Status> {
    if snapshot.get(&pod.spec.node_name).is_some() {
        return None;
    }

    let node = go_quoted(&pod.spec.node_name);
    let key = pod.key();
    Some(Status::error(format!(
        "getting node {node} from snapshot for deferred resize pod {key}: nodeinfo not found for node name {node}"
    )))
}

/// Goes on to Bind, unless the binding cycle that placed the pod is still running. A pod can have only one.
// DIVERGES: If a resize fits before the response to the pod's Binding has arrived, kube-scheduler reports that at once;
// here the attempt fails, and is repeated after a backoff.
pub(crate) fn after_selection(scheduler: &Scheduler, cycle: &Cycle) -> Exit {
    match scheduler.binding_cycles.get(cycle.queued.uid()) {
        Some(_) => Exit::failed(Status::error("the earlier binding cycle of the pod has not ended")),
        None => Exit::ended(Status::SUCCESS, Next::Bind),
    }
}

/// Ends a cycle whose Bind has succeeded.
pub(crate) fn complete(scheduler: &mut Scheduler, mut cycle: Cycle) {
    leave_queue(scheduler, &cycle);

    let node = cycle.queued.pod().spec.node_name.clone();
    cycle.set_result(Phase::Bind, || PhaseResult::Ended(Status::SUCCESS));
    scheduler.finish_attempt(cycle, CycleOutcome::ResizeFits { node });
}

/// Ends a failed cycle. Only an Event reports the failure, because the pod remains scheduled.
pub(crate) fn fail(scheduler: &mut Scheduler, cycle: Cycle, failure: Failure) {
    let key = cycle.queued.pod().key();
    let message = failure.message();
    let is_rejection = failure.is_rejection();
    let waiting = still_waiting(scheduler, &cycle);

    if let Some(pod) = &waiting {
        let pod_info = scheduler.shared.pod_info(Arc::clone(pod));
        scheduler.return_to_queue(&cycle, pod_info, failure);
        scheduler.last_messages.insert(pod.uid().clone(), message.as_str().into());
    } else {
        leave_queue(scheduler, &cycle);
    }

    if waiting.is_some() || !scheduler.objects().pods.contains_key(&key) {
        scheduler.record_event(ObjectEvent::failed_scheduling(
            scheduler.now(),
            key,
            truncate_message(&message),
        ));
    }
    scheduler.finish_failed(cycle, message, is_rejection, &NominatingInfo::Noop);
}

/// Ends a cycle that has failed at Bind. A rejection there means that the spec has changed, which is a new resize.
pub(crate) fn fail_at_bind(scheduler: &mut Scheduler, cycle: Cycle, failure: Failure) {
    if !failure.is_rejection() {
        return fail(scheduler, cycle, failure);
    }

    let evaluated = Arc::clone(cycle.queued.pod());
    let changed = still_waiting(scheduler, &cycle);
    scheduler.skip_attempt(cycle, failure.message());
    if changed.is_some() {
        update_queue(scheduler, Some(&evaluated), changed.as_ref());
    }
}

/// Returns the latest version of a cycle's pod, unless it is gone or no longer needs the cycle.
fn still_waiting(scheduler: &Scheduler, cycle: &Cycle) -> Option<Arc<Pod>> {
    let pod = scheduler.objects().pods.get(&cycle.queued.pod().key())?;
    (pod.uid() == cycle.queued.uid() && PodResize.is_needed_by(pod)).then(|| Arc::clone(pod))
}

fn leave_queue(scheduler: &mut Scheduler, cycle: &Cycle) {
    scheduler.queue.done(cycle.queued.uid());
    scheduler.last_messages.remove(cycle.queued.uid());
}
