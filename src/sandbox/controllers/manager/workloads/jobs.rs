//! The Job controller, which runs pods until the required number have succeeded.
//!
//! Follows `pkg/controller/job/job_controller.go`: completions and parallelism, work queues, indexed Jobs,
//! the backoff limit with its delays (10 s, doubling up to 10 min), limits per index, the policies for pod failure and
//! replacement, deadlines, suspension and the TTL after finishing. Not implemented: success policies.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::workloads::{JobSpec, WorkloadSpec};
use schedscope_api::{Duration, Str};

use super::deletion_order::{DeletionContext, Place};
use super::job_failure::JobFailure;
use super::job_state::{HookPhase, INDEX, INDEX_FAILURES, JobResult, JobState, index_of};
use super::operations::{create_pod, delete_pod, free_name, log_event, remove};
use super::ownership::WorkloadKey;
use super::store::Managed;
use super::templates;
use crate::controllers::context::ControllerContext;
use crate::controllers::event_log::EventMessage;
use crate::controllers::timers::Timer;

const BACKOFF_FIRST: Duration = Duration::from_secs(10);
const BACKOFF_MAX: Duration = Duration::from_secs(600);

/// Returns the number of pods that should be active.
pub(super) fn desired(managed: &Managed, spec: &JobSpec) -> i32 {
    if spec.suspend || managed.job.finished.is_some() {
        return 0;
    }
    let parallelism = spec.parallelism.unwrap_or(1);
    match completions(spec) {
        Some(completions) => parallelism.min(completions.saturating_sub(n_finished(&managed.job))).max(0),
        None if managed.job.succeeded > 0 => 0,
        None => parallelism,
    }
}

/// Returns the number of completions for which no further pod is created.
fn n_finished(job: &JobState) -> i32 {
    job.succeeded.saturating_add(i32::try_from(job.failed_indexes.len()).unwrap_or(i32::MAX))
}

/// Whether the controller would answer the loss of one more pod with nothing but a pod like it.
pub(crate) fn only_replaces(cx: &ControllerContext<'_>, managed: &Managed, spec: &JobSpec) -> bool {
    let pods = cx.workloads.pods_of(cx.api, managed.uid());
    let uncounted =
        pods.iter().filter(|pod| pod.is_terminating() && !managed.job.counted.contains(pod.uid()));
    let n_failed = managed.job.failed.saturating_add(i32::try_from(uncounted.count()).unwrap_or(i32::MAX));

    n_failed < spec.effective_backoff_limit()
        && desired(managed, spec) > 0
        && spec.backoff_limit_per_index.is_none()
        && !spec.waits_for_termination()
}

/// Returns the effective completions: `None` for a work queue (only `parallelism` is set), and 1 if neither
/// field is set.
fn completions(spec: &JobSpec) -> Option<i32> {
    match (spec.completions, spec.parallelism) {
        (None, None) => Some(1),
        (completions, _) => completions,
    }
}

pub(super) fn note(managed: &Managed, spec: &JobSpec) -> String {
    let JobState { succeeded, failed, finished, .. } = &managed.job;
    let total = completions(spec).map_or(String::new(), |completions| format!(" of {completions}"));
    let failed = if *failed > 0 { format!(", {failed} failed") } else { String::new() };
    match finished {
        Some(JobResult { is_success: true, .. }) => format!("complete: {succeeded} succeeded{failed}"),
        Some(JobResult { reason, .. }) => format!("failed: {reason}{failed}"),
        None if spec.suspend => "suspended".to_owned(),
        None => format!("{succeeded}{total} succeeded{failed}"),
    }
}

pub(super) fn sync(cx: &mut ControllerContext<'_>, managed: &Managed, spec: &JobSpec) {
    let key = managed.key();
    let pods = cx.workloads.pods_of(cx.api, managed.uid());
    let now = cx.now;

    // A pod that another component has deleted either keeps its place until it stops, or has failed already.
    let terminating: Vec<Arc<Pod>> = pods.into_iter().filter(|pod| pod.is_terminating()).collect();
    let (stopping, failed) =
        if spec.waits_for_termination() { (terminating, Vec::new()) } else { (Vec::new(), terminating) };
    cx.workloads.edit(&key, |managed| {
        for pod in &failed {
            managed.job.on_pod_finished(spec, pod, now);
        }
        if !spec.suspend {
            managed.job.started.get_or_insert(now);
        }
    });

    let Some(managed) = cx.workloads.get(&key).cloned() else { return };
    let mut active = cx.workloads.active_pods_of(cx.api, managed.uid());
    if let Some(JobResult { at, .. }) = &managed.job.finished {
        delete_all(cx, &managed, &active);
        // The result of a prediction is read at its end, and has to include the failure.
        if cx.has_manager
            && !cx.failed_jobs.contains_key(&key.1)
            && let Some(ttl) = spec.ttl_seconds_after_finished
        {
            let due = *at + Duration::from_secs(u64::try_from(ttl).unwrap_or(0));
            if due <= now {
                let event = EventMessage::progress("Deleted", "is deleted: ttlSecondsAfterFinished expired");
                cx.log_event("ttl-after-finished-controller", "Job", &key.1, event);
                remove(cx, &key);
            } else {
                cx.timers.set_at_latest(Timer::JobExpiry(key.1), due);
            }
        }
        return;
    }

    if spec.suspend {
        return delete_all(cx, &managed, &active);
    }
    if let Some(failure) = failure(cx, &managed, spec, &active) {
        let reason = (&failure).into();
        let has_indexes_left = matches!(failure, JobFailure::FailedIndexes(_))
            && spec.completions.is_some_and(|total| n_finished(&managed.job) < total);
        if cx.api.prediction.is_some() {
            cx.failed_jobs.insert(key.1.clone(), failure);
        }
        if !has_indexes_left {
            return finish(cx, &key, &active, false, reason);
        }
    }

    let is_complete = match completions(spec) {
        Some(completions) => managed.job.succeeded >= completions,
        None => managed.job.succeeded > 0 && active.is_empty(),
    };
    // Without kubelets no pod finishes, and a hook would keep resources from the rest of its release.
    let is_scheduled_hook = managed.job.hook.is_some()
        && !cx.api.has_kubelets()
        && i32::try_from(active.iter().filter(|pod| pod.is_assigned()).count())
            == Ok(desired(&managed, spec));
    if is_complete || is_scheduled_hook {
        return finish(cx, &key, &active, true, "CompletionsReached");
    }

    let n_desired = match completions(spec) {
        // After its first success, a work queue neither creates nor stops pods.
        None if managed.job.succeeded > 0 => active.len(),
        _ => usize::try_from(desired(&managed, spec)).unwrap_or(0),
    };
    if active.len() > n_desired {
        let context = DeletionContext { api: cx.api, now, restarts: cx.restarts };
        active.sort_by_cached_key(|pod| Place::of(context, pod, 0));
        active.truncate(active.len() - n_desired);
        return delete_all(cx, &managed, &active);
    }

    active.extend(stopping);
    if active.len() < n_desired {
        if managed.job.consecutive_failures > 0
            && let Some(last) = managed.job.last_failure
        {
            let doubled = 2_u32.saturating_pow(managed.job.consecutive_failures - 1);
            let at = last + BACKOFF_FIRST.saturating_mul(doubled).min(BACKOFF_MAX);
            if at > now {
                return cx.timers.set_at_latest(Timer::Workload(key), at);
            }
        }
        create(cx, &managed, spec, &active, n_desired - active.len());
    }
}

/// Returns why the Job has failed or is bound to.
fn failure(
    cx: &mut ControllerContext<'_>,
    managed: &Managed,
    spec: &JobSpec,
    active: &[Arc<Pod>],
) -> Option<JobFailure> {
    let job = &managed.job;
    if job.is_failed_by_policy {
        return Some(JobFailure::PodFailurePolicy);
    }

    let limit = spec.effective_backoff_limit();
    let restarts: u32 = if spec.template.spec.restart_policy() == "OnFailure" {
        active.iter().map(|pod| cx.restart_count(&pod.key())).sum()
    } else {
        0
    };
    let restarts = i32::try_from(restarts).unwrap_or(i32::MAX);
    if job.failed > limit || (restarts > 0 && (limit == 0 || restarts >= limit)) {
        return Some(JobFailure::BackoffLimitExceeded(limit));
    }

    if cx.has_manager
        && let Some((started, seconds)) = job.started.zip(spec.active_deadline_seconds)
    {
        let at = started + Duration::from_secs(u64::try_from(seconds).unwrap_or(0));
        if at <= cx.now {
            return Some(JobFailure::DeadlineExceeded);
        }
        cx.timers.set_at_latest(Timer::Workload(managed.key()), at);
    }

    match spec.max_failed_indexes {
        _ if job.failed_indexes.is_empty() => None,
        Some(max) if job.failed_indexes.len() > usize::try_from(max).unwrap_or(0) => {
            Some(JobFailure::MaxFailedIndexesExceeded(max))
        }
        _ => Some(JobFailure::FailedIndexes(job.failed_indexes.clone())),
    }
}

fn finish(
    cx: &mut ControllerContext<'_>,
    key: &WorkloadKey,
    active: &[Arc<Pod>],
    is_success: bool,
    reason: &'static str,
) {
    let result = JobResult { at: cx.now, is_success, reason: Str::from(reason) };
    cx.workloads.edit(key, |managed| managed.job.finished = Some(result));
    let Some(managed) = cx.workloads.get(key).cloned() else { return };

    delete_all(cx, &managed, active);

    let event = if is_success {
        EventMessage::progress("Completed", "Job completed")
    } else {
        EventMessage::warning(reason, "Job has failed").repeatable()
    };
    log_event(cx, &managed, event);
    cx.enqueue_with_parent(key.clone());
}

/// Deletes pods without counting them as failures.
fn delete_all(cx: &mut ControllerContext<'_>, managed: &Managed, pods: &[Arc<Pod>]) {
    let uids = pods.iter().map(|pod| pod.uid().clone());
    cx.workloads.edit(&managed.key(), |managed| managed.job.counted.extend(uids));
    for pod in pods {
        delete_pod(cx, managed, pod);
    }
}

fn create(
    cx: &mut ControllerContext<'_>,
    managed: &Managed,
    spec: &JobSpec,
    active: &[Arc<Pod>],
    count: usize,
) {
    let is_indexed = spec.completion_mode == "Indexed";
    let taken: BTreeSet<i32> = active.iter().filter_map(|pod| index_of(pod)).collect();
    let total = if is_indexed { spec.completions.unwrap_or(0) } else { 0 };
    let unavailable = [&taken, &managed.job.completed, &managed.job.failed_indexes];
    let free = (0..total).filter(|index| unavailable.iter().all(|indexes| !indexes.contains(index)));
    let free: Vec<Option<i32>> =
        if is_indexed { free.map(Some).take(count).collect() } else { vec![None; count] };

    for index in free {
        let pod = new_pod(cx, managed, index);
        let key = pod.key();
        if !create_pod(cx, managed, pod) {
            return;
        }
        if managed.job.hook == Some(HookPhase::Before) {
            cx.workloads.bind_first.insert((Reverse(0), key));
        }
    }
}

/// Builds a pod with an unused name. `index` is its completion index.
pub(super) fn new_pod(cx: &mut ControllerContext<'_>, managed: &Managed, index: Option<i32>) -> Pod {
    let name = free_name(cx, managed, &index.map(|index| format!("{index}-")).unwrap_or_default());
    let mut pod = templates::pod(managed, name);
    for (label, value) in [("job-name", &managed.workload.metadata.name), ("controller-uid", managed.uid())] {
        for label in [label.to_owned(), format!("batch.kubernetes.io/{label}")] {
            pod.metadata.labels.entry(label.into()).or_insert_with(|| value.clone());
        }
    }
    if let Some(index) = index {
        if matches!(&managed.workload.spec, WorkloadSpec::Job(spec) if spec.backoff_limit_per_index.is_some())
        {
            let n_failures = managed.job.index_failures.get(&index).unwrap_or(&0);
            pod.metadata.annotations.insert(Str::from(INDEX_FAILURES), n_failures.to_string().into());
        }

        let index = Str::from(index.to_string());
        pod.metadata.annotations.insert(Str::from(INDEX), index.clone());
        pod.metadata.labels.insert(Str::from(INDEX), index);
    }
    pod
}
