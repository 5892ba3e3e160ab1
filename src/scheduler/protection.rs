//! Keeps preemption from selecting a pod until the operator releases it. kube-scheduler has no counterpart.
//!
//! A condition of the pod reports the protection. It is in the status, which the roles `edit` and `admin` cannot write,
//! and it ends with the pod. The scheduler never reads it: a driver that continues a protection repeats its command.

use std::sync::Arc;

use schedscope_api::objects::{Pod, PodCondition};
use schedscope_api::{NamespacedName, Str, Uid};

use crate::Scheduler;
use crate::effect::EffectKind;
use crate::framework::NominatingInfo;
use crate::framework::preemption::Protection;
use crate::hold::RELEASED;

/// The type of the condition.
const CONDITION: &str = "ProtectedByOperator";
/// Its reason while the pod is protected.
const DECLINED: &str = "EvictionDeclined";

/// Returns the message of the protection that a pod's condition reports, if any.
pub fn reported(pod: &Pod) -> Option<&str> {
    let condition = pod.condition(CONDITION)?;
    (condition.status == "True").then_some(&condition.message)
}

/// Returns whether an effect writes the condition.
pub fn is_written_by(effect: &EffectKind) -> bool {
    matches!(effect, EffectKind::PatchPodStatus { condition: Some(condition), .. } if condition.type_ == CONDITION)
}

/// Returns the pods that a scheduler protects, each with the message of its protection.
pub fn protected_pods(scheduler: &Scheduler) -> impl Iterator<Item = (&Arc<Pod>, &Str)> {
    let protections = scheduler.shared.preemption.protected.values();
    protections.filter_map(|it| Some((scheduler.objects().pods.get(&it.pod)?, &it.message)))
}

/// Returns whether a scheduler protects a pod.
pub fn is_protected(scheduler: &Scheduler, uid: &Uid) -> bool {
    scheduler.shared.preemption.is_protected(uid)
}

/// Returns the protected pods that `pod` would evict, if no other candidate remains for it.
pub fn victims_in_the_way(scheduler: &Scheduler, pod: &Arc<Pod>) -> Vec<NamespacedName> {
    let trace = scheduler.evaluate_with_post_filter(pod);
    trace.and_then(|trace| Some(trace.preemption()?.protected.clone())).unwrap_or_default()
}

/// Executes [`Command::Protect`](crate::input::Command::Protect).
pub(crate) fn protect(scheduler: &mut Scheduler, uid: &Uid, message: &str) {
    let Some(pod) = find(scheduler, uid) else { return };

    let protection = Protection { pod: pod.key(), message: message.into() };
    scheduler.shared.preemption.protected.insert(uid.clone(), protection);
    set_condition(scheduler, &pod, "True", DECLINED, message);
}

/// Executes [`Command::Unprotect`](crate::input::Command::Unprotect).
pub(crate) fn unprotect(scheduler: &mut Scheduler, uid: &Uid) {
    let Some(pod) = find(scheduler, uid) else { return };

    scheduler.shared.preemption.protected.remove(uid);
    set_condition(scheduler, &pod, "False", RELEASED, "");

    // No event requeues the pods that can now preempt it.
    let preemptors = scheduler.queue.unschedulable_pods().filter(|other| other.priority() > pod.priority());
    let preemptors: Vec<Arc<Pod>> = preemptors.cloned().collect();
    scheduler.queue.activate(&scheduler.shared.queue_env(), &preemptors);
}

fn find(scheduler: &Scheduler, uid: &Uid) -> Option<Arc<Pod>> {
    scheduler.objects().pods.values().find(|pod| pod.uid() == uid).cloned()
}

fn set_condition(scheduler: &mut Scheduler, pod: &Arc<Pod>, status: &str, reason: &str, message: &str) {
    let condition = PodCondition {
        type_: CONDITION.to_owned(),
        status: status.to_owned(),
        reason: reason.to_owned(),
        message: message.to_owned(),
        ..PodCondition::default()
    };
    scheduler.patch_pod(pod, Some(condition), &NominatingInfo::Noop);
}
