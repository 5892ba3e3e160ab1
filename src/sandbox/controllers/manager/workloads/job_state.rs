//! The Job controller's counters for one Job.

use std::collections::{BTreeMap, BTreeSet};

use schedscope_api::objects::Pod;
use schedscope_api::workloads::{JobSpec, Workload};
use schedscope_api::{Str, Time, Uid};

use super::job_failure::FailureAction;

/// Annotation with the number of earlier failures of a pod's index, if the Job has `backoffLimitPerIndex`.
pub(super) const INDEX_FAILURES: &str = "batch.kubernetes.io/job-index-failure-count";
/// Annotation and label with the completion index of a pod of an indexed Job.
pub(super) const INDEX: &str = "batch.kubernetes.io/job-completion-index";

/// The most indexes that are read from one list. A few bytes of a status can stand for billions.
const MAX_INDEXES: usize = 100_000;

/// The controller's state for one Job.
#[derive(Clone, Debug, Default)]
pub(crate) struct JobState {
    pub succeeded: i32,
    pub failed: i32,
    pub completed: BTreeSet<i32>,
    pub failed_indexes: BTreeSet<i32>,
    /// The value of [`INDEX_FAILURES`] for the next pod of each index that is retried.
    pub index_failures: BTreeMap<i32, i32>,
    /// Whether a rule with the action `FailJob` has matched a pod.
    pub is_failed_by_policy: bool,
    pub started: Option<Time>,
    pub finished: Option<JobResult>,
    pub last_failure: Option<Time>,
    pub consecutive_failures: u32,
    /// Set if the Job is a Helm hook of an applied release, which completes before Helm continues.
    pub hook: Option<HookPhase>,
    /// Pods that still exist but were already counted or must not be counted.
    pub counted: BTreeSet<Uid>,
}

/// When and how a Job finished.
#[derive(Clone, Debug)]
pub(crate) struct JobResult {
    pub at: Time,
    pub is_success: bool,
    pub reason: Str,
}

/// When Helm runs a hook, relative to applying the other objects of its release.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HookPhase {
    Before,
    After,
}

impl JobState {
    /// Restores the state from the status of a Job in a dump.
    pub(super) fn from_status(workload: &Workload, now: Time) -> Self {
        let status = &workload.status;
        let terminal = status.conditions.iter().find(|condition| {
            condition.status == "True" && matches!(condition.type_.as_str(), "Complete" | "Failed")
        });
        let finished = terminal.map(|condition| JobResult {
            at: condition.last_transition_time.unwrap_or(now).min(now),
            is_success: condition.type_ == "Complete",
            reason: Str::from(condition.reason.as_str()),
        });

        // A dump has its own clock, so the deadline of an unfinished Job counts from its first sync.
        let started = if finished.is_some() { status.start_time.map(|at| at.min(now)) } else { None };

        Self {
            succeeded: status.succeeded,
            failed: status.failed,
            completed: read_indexes(&status.completed_indexes),
            failed_indexes: read_indexes(&status.failed_indexes),
            started,
            finished,
            ..Self::default()
        }
    }

    /// Counts a pod once. It has failed unless its phase is `Succeeded`.
    pub(super) fn on_pod_finished(&mut self, spec: &JobSpec, pod: &Pod, now: Time) {
        if self.finished.is_some() || !self.counted.insert(pod.uid().clone()) {
            return;
        }
        if pod.status.phase == "Succeeded" {
            self.consecutive_failures = 0;
            match index_of(pod) {
                Some(index) => {
                    self.completed.insert(index);
                    self.succeeded = i32::try_from(self.completed.len()).unwrap_or(i32::MAX);
                }
                None => self.succeeded += 1,
            }
        } else {
            self.fail(spec, pod, now);
        }
    }

    /// Counts a removed pod unless that is done, and forgets it.
    pub(super) fn on_pod_deleted(&mut self, spec: &JobSpec, pod: &Pod, now: Time) {
        self.on_pod_finished(spec, pod, now);
        self.counted.remove(pod.uid());
    }

    fn fail(&mut self, spec: &JobSpec, pod: &Pod, now: Time) {
        let action = FailureAction::for_pod(spec, pod);
        let n_counted = i32::from(action != FailureAction::Ignore);
        self.failed = self.failed.saturating_add(n_counted);
        self.is_failed_by_policy |= action == FailureAction::FailJob;
        self.consecutive_failures += 1;
        self.last_failure = Some(now);

        let Some((limit, index)) = spec.backoff_limit_per_index.zip(index_of(pod)) else { return };
        let n_earlier = pod.metadata.annotations.get(INDEX_FAILURES).and_then(|text| text.parse().ok());
        let n_failures = n_counted.saturating_add(n_earlier.unwrap_or(0));
        if n_failures > limit || action == FailureAction::FailIndex {
            self.failed_indexes.insert(index);
        } else {
            self.index_failures.insert(index, n_failures);
        }
    }
}

/// Parses a list of indexes in a status, such as `0-2,5`.
fn read_indexes(text: &str) -> BTreeSet<i32> {
    let range = |part: &str| {
        let (from, to) = part.split_once('-').unwrap_or((part, part));
        Some(from.parse().ok()?..=to.parse().ok()?)
    };
    text.split(',').filter_map(range).flatten().take(MAX_INDEXES).collect()
}

pub(super) fn index_of(pod: &Pod) -> Option<i32> {
    pod.metadata.annotations.get(INDEX)?.parse().ok()
}
