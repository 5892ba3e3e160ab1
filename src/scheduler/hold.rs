//! Keeps a pod in unschedulablePods until the operator releases it. kube-scheduler has no counterpart.
//!
//! The pod's `PodScheduled` condition reports the hold, so that other users see it and the next leader can continue it.

use std::sync::Arc;

use schedscope_api::objects::{Pod, PodCondition};
use schedscope_api::{Str, Uid};

use crate::Scheduler;
use crate::framework::{NominatingInfo, QueuedPodInfo};

/// The reason in the condition of a held pod.
pub const HELD: &str = QueuedPodInfo::HELD;
/// The reason in the condition of a pod that has not been attempted since its release.
pub const RELEASED: &str = "ReleasedByOperator";

/// Returns the message of the hold that a pod's condition reports, if any.
pub fn reported(pod: &Pod) -> Option<&str> {
    let condition = pod.condition("PodScheduled")?;
    (condition.reason == HELD).then_some(&condition.message)
}

/// Returns the pods that a scheduler holds, each with the message of its hold.
pub fn held_pods(scheduler: &Scheduler) -> impl Iterator<Item = (&Arc<Pod>, &Str)> {
    let held = scheduler.queue.held().filter_map(|key| scheduler.objects().pods.get(key));
    held.filter_map(|pod| Some((pod, scheduler.last_messages.get(pod.uid())?)))
}

/// Executes [`Command::Hold`](crate::input::Command::Hold).
pub(crate) fn hold(scheduler: &mut Scheduler, uid: &Uid, message: &str) {
    let Some(pod) = scheduler.queue.hold(uid) else { return };

    scheduler.last_messages.insert(uid.clone(), message.into());
    set_condition(scheduler, &pod, HELD, message);
}

/// Executes [`Command::Release`](crate::input::Command::Release).
pub(crate) fn release(scheduler: &mut Scheduler, uid: &Uid) {
    let Some(pod) = scheduler.queue.release(&scheduler.shared.queue_env(), uid) else { return };

    scheduler.last_messages.remove(uid);
    set_condition(scheduler, &pod, RELEASED, "");
}

fn set_condition(scheduler: &mut Scheduler, pod: &Arc<Pod>, reason: &str, message: &str) {
    // A pod whose resize is held remains scheduled.
    if pod.is_assigned() {
        return;
    }

    let condition = PodCondition {
        type_: "PodScheduled".to_owned(),
        status: "False".to_owned(),
        reason: reason.to_owned(),
        message: message.to_owned(),
        last_transition_time: None,
        observed_generation: scheduler.observed_generation(pod, "PodScheduled"),
    };
    scheduler.patch_pod(pod, Some(condition), &NominatingInfo::Noop);
}
