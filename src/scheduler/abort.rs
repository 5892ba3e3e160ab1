//! Ends the current attempt with an error before it has bound or evicted a pod. kube-scheduler has no counterpart.

use std::sync::Arc;

use schedscope_api::Uid;

use crate::Scheduler;
use crate::cycle::{Cycle, Failure, framework_of};
use crate::framework::{NominatingInfo, Status};
use crate::pending_effect::PendingEffect;
use crate::pod_group_cycle;
use crate::trace::{AfterFailure, CycleOutcome, Interruption};

/// Executes [`Command::Abort`](crate::input::Command::Abort).
pub(crate) fn abort(scheduler: &mut Scheduler, message: &str) {
    let is_evicting =
        scheduler.suspended.is_some() || scheduler.group.as_ref().is_some_and(|group| group.is_evicting);
    if is_evicting || !scheduler.is_in_cycle() && !scheduler.has_stepped_binding_cycle() {
        return;
    }

    // Calls that are still outstanding belong to the aborted phase, so their results are discarded.
    for id in std::mem::take(&mut scheduler.external_calls).keys() {
        scheduler.pending_effects.remove(id);
    }
    scheduler.shared.call_results.get_mut().clear();
    for run in scheduler.preemption_runs.extract_if(.., |run| !run.is_started) {
        scheduler.shared.preemption.preempting.remove(&run.preemptor.uid);
    }

    let status = Status::error(message);
    let bindings: Vec<Uid> = unsent_bindings(scheduler).map(|cycle| cycle.queued.uid().clone()).collect();
    for uid in bindings {
        fail_binding(scheduler, uid, &status);
    }

    for cycle in unreserve(scheduler, &status) {
        requeue(scheduler, cycle, &status);
    }

    scheduler.drive();
}

/// Returns the binding cycles that the latest scheduling cycle has started, and that have not sent their Binding.
pub(crate) fn unsent_bindings(scheduler: &Scheduler) -> impl Iterator<Item = &Cycle> {
    let unsent = scheduler.binding_cycles.iter().filter(|binding| !binding.stage.is_sent());
    unsent.map(|binding| &binding.cycle).filter(|cycle| cycle.number == scheduler.counts.cycles)
}

/// Fails the binding cycle of a pod, if it has one.
pub(crate) fn fail_binding(scheduler: &mut Scheduler, uid: Uid, status: &Status) {
    let Some((_, mut binding)) = scheduler.binding_cycles.take(&uid) else { return };
    scheduler.shared.waiting_pods.remove(&uid);
    // Its result would resume the pod's next binding cycle.
    let nomination = PendingEffect::Nomination { uid };
    scheduler.pending_effects.retain(|_, effect| *effect != nomination);
    binding.cycle.interrupt(Interruption::Aborted, status);
    scheduler.end_failed_binding(*binding, Failure::Status(status.clone()));
}

/// Ends the binding cycle that an earlier pod with this UID has left, before the UID is assumed again.
///
/// An API server never repeats a UID, but a file or a recording can. The cache, the waiting pods, the plugins and the
/// results of calls all identify a pod by it, so two cycles would undo each other's work.
// DIVERGES: If a pod has the UID of a deleted pod whose binding cycle still runs, kube-scheduler runs both cycles; here the
// earlier one ends when the new pod is assumed.
pub(crate) fn supersede_binding(scheduler: &mut Scheduler, uid: &Uid) {
    let Some((_, mut binding)) = scheduler.binding_cycles.take(uid) else { return };
    scheduler.shared.waiting_pods.remove(uid);

    let profiles = Arc::clone(&scheduler.shared.profiles);
    if let Some(framework) = framework_of(&profiles, binding.cycle.queued.pod()) {
        scheduler.unreserve_and_forget(&mut binding.cycle, framework);
    }
    scheduler.pending_effects.retain(|_, effect| effect.resumed_pod() != Some(uid));

    // The usual handling of a failure would requeue the new pod, and patch its status.
    let message = "another pod with the same UID is being scheduled".to_owned();
    binding.cycle.interrupt(Interruption::Superseded, &Status::error(&message));
    scheduler.finish_attempt(binding.cycle, CycleOutcome::Error { message, then: AfterFailure::Dropped });
}

/// Reverts the scheduling cycle, and returns a cycle for each of its pods.
fn unreserve(scheduler: &mut Scheduler, status: &Status) -> Vec<Cycle> {
    let n_effects = scheduler.effects.len();
    let profiles = Arc::clone(&scheduler.shared.profiles);

    let mut current = scheduler.cycle.take();
    if let Some(cycle) = current.as_mut().filter(|cycle| cycle.assumed.is_some())
        && let Some(framework) = framework_of(&profiles, cycle.queued.pod())
    {
        scheduler.unreserve_and_forget(cycle, framework);
    }

    let cycles = match scheduler.group {
        Some(_) => pod_group_cycle::abort(scheduler, status.clone()),
        None => Vec::from_iter(current),
    };

    // PreBind has not run, so Unreserve has nothing of this cycle to revert in the cluster.
    for effect in scheduler.effects.drain(n_effects..) {
        scheduler.pending_effects.remove(&effect.id);
    }
    cycles
}

fn requeue(scheduler: &mut Scheduler, mut cycle: Cycle, status: &Status) {
    cycle.interrupt(Interruption::Aborted, status);

    // The ranking assumes that the pod is on the selected node.
    scheduler.batches.remove(&cycle.profile_name);
    let current = scheduler.objects().pods.get(&cycle.queued.pod().key());
    if current
        .is_some_and(|pod| pod.uid() == cycle.queued.uid() && cycle.queued.operation().is_needed_by(pod))
    {
        // A nomination stays, because pods may have been evicted for it.
        scheduler.handle_scheduling_failure(cycle, Failure::Status(status.clone()), &NominatingInfo::Noop);
    } else {
        scheduler.skip_attempt(cycle, status.message());
    }
}
