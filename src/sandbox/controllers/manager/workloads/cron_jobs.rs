//! The CronJob controller, which creates a Job at each scheduled time.
//!
//! Follows `pkg/controller/cronjob/cronjob_controllerv2.go`: only the latest missed time is run, and not if
//! it is past `startingDeadlineSeconds`. `Forbid` skips a run while a Job is active, and `Replace` deletes
//! that Job. Times are UTC; any other `timeZone` is ignored with a warning.

use std::sync::Arc;

use schedscope_api::cron::Schedule;
use schedscope_api::objects::ObjectMeta;
use schedscope_api::workloads::{CronJobSpec, Workload, WorkloadKind, WorkloadSpec};
use schedscope_api::{Duration, Str, Time};

use super::operations::{add_owned, log_event, remove};
use super::store::Managed;
use crate::controllers::context::ControllerContext;
use crate::controllers::event_log::EventMessage;
use crate::controllers::timers::Timer;

pub(super) fn note(managed: &Managed, spec: &CronJobSpec) -> String {
    let last = managed.last_schedule.map_or_else(|| "never".to_owned(), Time::to_rfc3339);
    let state = if spec.suspend { "suspended".to_owned() } else { format!("last {last}") };
    format!("{}; {state}", spec.schedule)
}

pub(super) fn sync(cx: &mut ControllerContext<'_>, managed: &Managed, spec: &CronJobSpec) {
    let key = managed.key();
    let jobs = cx.workloads.owned_by(WorkloadKind::Job, managed);
    clean_up(cx, spec, &jobs);

    let schedule = match Schedule::parse(&spec.schedule) {
        Ok(schedule) => schedule,
        Err(error) => {
            let note = format!("unparseable schedule: {error}");
            return log_event(cx, managed, EventMessage::warning("UnparseableSchedule", note));
        }
    };
    if !matches!(spec.time_zone.as_str(), "" | "UTC" | "Etc/UTC") {
        let note = format!(
            "its schedule is interpreted as UTC: time zones such as {} are not supported",
            spec.time_zone
        );
        log_event(cx, managed, EventMessage::warning("UnknownTimeZone", note));
    }
    if spec.suspend {
        return;
    }

    let last = managed.last_schedule.unwrap_or_else(|| managed.created()).min(cx.now);
    let due = schedule.latest(last, cx.now);
    if let Some(at) = schedule.next(due.unwrap_or(last)) {
        cx.timers.set(Timer::Workload(key.clone()), at);
    }

    let Some(at) = due else { return };
    cx.workloads.edit(&key, |managed| managed.last_schedule = Some(at));
    let deadline = spec.starting_deadline_seconds.and_then(|seconds| u64::try_from(seconds).ok());
    if deadline.is_some_and(|seconds| at + Duration::from_secs(seconds) < cx.now) {
        let note = format!("Missed scheduled time to start a job: {}", at.to_rfc3339());
        return log_event(cx, managed, EventMessage::warning("MissSchedule", note));
    }

    let running: Vec<&Arc<Managed>> = jobs.iter().filter(|job| job.job.finished.is_none()).collect();
    match spec.concurrency_policy.as_str() {
        "Forbid" if !running.is_empty() => {
            let note = "Not starting job because prior execution is running and concurrency policy is Forbid";
            return log_event(cx, managed, EventMessage::normal("JobAlreadyActive", note));
        }
        "Replace" => running.iter().for_each(|job| remove(cx, &job.key())),
        _ => {}
    }

    let job = job_at(managed, spec, at);
    if cx.workloads.get(&(WorkloadKind::Job, job.key())).is_none() {
        add_owned(cx, managed, job, None);
    }
}

/// Builds the Job for a scheduled time.
pub(super) fn job_at(managed: &Managed, spec: &CronJobSpec, at: Time) -> Workload {
    let template = &spec.job_template;
    let name = format!("{}-{}", managed.workload.metadata.name, at.as_nanos() / 60_000_000_000);
    let metadata = ObjectMeta {
        name: Str::from(name),
        namespace: managed.workload.metadata.namespace.clone(),
        labels: template.metadata.labels.clone(),
        annotations: template.metadata.annotations.clone(),
        ..ObjectMeta::default()
    };
    Workload::new(metadata, WorkloadSpec::Job(Box::new(template.spec.clone())))
}

/// Deletes finished Jobs beyond the history limits, oldest first.
fn clean_up(cx: &mut ControllerContext<'_>, spec: &CronJobSpec, jobs: &[Arc<Managed>]) {
    for (is_success, limit) in [
        (true, spec.successful_jobs_history_limit.unwrap_or(3)),
        (false, spec.failed_jobs_history_limit.unwrap_or(1)),
    ] {
        let has_outcome = |job: &&Arc<Managed>| {
            job.job.finished.as_ref().is_some_and(|result| result.is_success == is_success)
        };
        let mut finished: Vec<_> = jobs.iter().filter(has_outcome).collect();
        finished.sort_by_key(|job| (job.created(), job.workload.metadata.name.clone()));
        let surplus = finished.len().saturating_sub(usize::try_from(limit).unwrap_or(0));
        for job in finished.into_iter().take(surplus) {
            remove(cx, &job.key());
        }
    }
}
