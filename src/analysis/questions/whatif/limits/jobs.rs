//! Finds the limitations of the simulation that apply when it interrupts the pod of a Job.

use schedscope_api::Duration;
use schedscope_api::objects::Pod;
use schedscope_api::workloads::{JobSpec, PodFailureRule, Workload};
use schedscope_sandbox::workloads::WorkloadOrigin;

use super::{FinishedRun, Limit};
use crate::whatif::{PodEffect, PodOutcome};

pub(super) fn limits(run: FinishedRun<'_>) -> Vec<Limit> {
    let mut limits = Vec::new();
    for effect in run.report.pods.iter().filter(|it| it.outcome != PodOutcome::Blocked) {
        let Some(pod) = run.old_pod(effect).filter(|pod| pod.is_assigned()) else { continue };
        let Some((job, spec)) = run.start.workloads().job_of(pod) else { continue };
        let name = || effect.workload.clone();

        if effect.outcome == PodOutcome::Removed {
            let may_finish =
                run.end.api().has_kubelets() && run.changes.vacated.contains(&pod.spec.node_name);
            limits.extend(may_finish.then(|| Limit::JobRunTime(name())));
            continue;
        }

        limits.extend((job.origin == WorkloadOrigin::Inferred).then(|| Limit::JobSpec(name())));
        limits.extend(depends_on_exit_code(run, pod, spec).then(|| Limit::JobExitCode(name())));

        if let Some(time_left) = time_left(run, job.workload, spec)
            && let Some(delay) = replacement_delay(run, effect)
        {
            limits.push(if delay > time_left {
                Limit::JobOverdue(name())
            } else {
                Limit::JobDeadline(name())
            });
        }
    }
    limits
}

/// Whether a rule for exit codes can be the first that matches an interrupted pod.
fn depends_on_exit_code(run: FinishedRun<'_>, pod: &Pod, spec: &JobSpec) -> bool {
    let node = &pod.spec.node_name;
    let is_evicted = run.changes.vacated.contains(node);
    let is_for_evictions = |rule: &PodFailureRule| {
        let mut patterns = rule.on_pod_conditions.iter();
        patterns.any(|it| it.type_ == "DisruptionTarget" && it.status.as_ref().is_none_or(|it| it == "True"))
    };

    let has_kubelet = run.changes.node_states.get(node) != Some(&false);
    let mut reached = spec.failure_rules().iter().take_while(|rule| !(is_evicted && is_for_evictions(rule)));
    has_kubelet && reached.any(|rule| rule.on_exit_codes.is_some())
}

/// Returns the most time that a Job has until its deadline, if it has one.
fn time_left(run: FinishedRun<'_>, job: &Workload, spec: &JobSpec) -> Option<Duration> {
    let deadline = Duration::from_secs(u64::try_from(spec.active_deadline_seconds?).ok()?);
    let times = run.start.inventory().captured_at.zip(job.status.start_time);
    let age = times.map_or(Duration::ZERO, |(now, started)| now.saturating_since(started));
    Some(deadline.saturating_sub(age))
}

/// Returns how long after the changes the replacement of a pod is created.
fn replacement_delay(run: FinishedRun<'_>, effect: &PodEffect) -> Option<Duration> {
    let replacement = run.end.api().objects().pods.get(effect.replacement.as_ref()?)?;
    Some(replacement.metadata.creation_timestamp?.saturating_since(run.start.now()))
}
