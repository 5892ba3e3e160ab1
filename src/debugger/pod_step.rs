//! Checks whether the cycle of a chosen pod can be stepped.

use schedscope_api::{NamespacedName, Str};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::reevaluation::Reevaluation;
use schedscope_scheduler::trace::CycleOutcome;
use schedscope_scheduler::{Scheduler, deferred_resize, hold};

/// The reason why the scheduler cannot attempt a pod.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum CannotStep {
    #[error("pod {0} not found")]
    NotFound(NamespacedName),
    #[error("no cycle to run: {pod} is already scheduled to {node}")]
    Scheduled { pod: NamespacedName, node: Str },
    #[error("no cycle to run: {pod} is gated by {plugin} at PreEnqueue")]
    Gated { pod: NamespacedName, plugin: Str },
    #[error("no cycle to run: {0} is held until :confirm release")]
    Held(NamespacedName),
    #[error("no cycle to run: no profile has the schedulerName {scheduler_name} of {pod}")]
    OtherScheduler { pod: NamespacedName, scheduler_name: Str },
    #[error("no cycle to run: {0} is a static pod, which its kubelet starts without a scheduler")]
    Static(NamespacedName),
    #[error("the history no longer has the cycle of {0}")]
    NotRetained(NamespacedName),
    #[error("no cycle to run: {0} is in no queue")]
    NotQueued(NamespacedName),
    #[error("the current cycle waits for an API call: advance time first")]
    Blocked,
}

/// The state of a pod whose cycle can be stepped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Readiness {
    /// The pod is in a queue and not gated.
    Queued,
    /// The next phase belongs to the pod or to its group.
    InCycle,
}

/// Returns whether a pod's cycle has to be started, or is the current one.
///
/// # Errors
/// Returns the reason if the pod has no cycle to step.
pub fn readiness(scheduler: &Scheduler, key: &NamespacedName) -> Result<Readiness, CannotStep> {
    let pod = scheduler.objects().pods.get(key).ok_or_else(|| CannotStep::NotFound(key.clone()))?;

    let is_current = scheduler
        .newest_trace()
        .is_some_and(|trace| trace.pod_info.uid() == pod.uid() && trace.outcome == CycleOutcome::InProgress);
    if is_current && (scheduler.is_in_cycle() || scheduler.has_stepped_binding_cycle()) {
        return Ok(Readiness::InCycle);
    }

    let scheduled = if pod.is_assigned() { Some(pod) } else { scheduler.assumed_pod(pod) };
    if let Some(scheduled) = scheduled
        && !deferred_resize::is_queued(scheduler, pod)
    {
        return Err(CannotStep::Scheduled { pod: key.clone(), node: scheduled.spec.node_name.clone() });
    }

    if !scheduler.has_profile(&pod.spec.scheduler_name) {
        let scheduler_name = pod.spec.scheduler_name.clone();
        return Err(CannotStep::OtherScheduler { pod: key.clone(), scheduler_name });
    }
    match scheduler.gating_plugin(pod.uid()) {
        Some(gate) if *gate == *hold::HELD => return Err(CannotStep::Held(key.clone())),
        Some(plugin) => return Err(CannotStep::Gated { pod: key.clone(), plugin }),
        None => {}
    }

    if scheduler.is_queued(pod.uid()) {
        Ok(Readiness::Queued)
    } else if scheduler.is_in_cycle() && scheduler.in_flight_pods().iter().any(|it| it.uid() == pod.uid()) {
        Ok(Readiness::InCycle)
    } else {
        Err(CannotStep::NotQueued(key.clone()))
    }
}

/// Tries a reevaluation on a copy, because one that fails must not create a branch.
pub(crate) fn validate(mut copy: Sandbox, reevaluation: &Reevaluation) -> Result<(), CannotStep> {
    let key = reevaluation.pod().key();
    if reevaluation.pod().is_static() {
        return Err(CannotStep::Static(key));
    }

    if copy.scheduler().is_in_cycle() {
        copy.step_cycle();
    }
    if reevaluation.start(&mut copy) {
        return Ok(());
    }

    readiness(copy.scheduler(), &key)?;
    Err(CannotStep::Blocked)
}
