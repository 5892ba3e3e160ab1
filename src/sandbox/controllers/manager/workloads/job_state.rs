//! The Job controller's counters for one Job.

use std::collections::BTreeSet;

use schedscope_api::objects::Pod;
use schedscope_api::workloads::Workload;
use schedscope_api::{Str, Time, Uid};

/// Annotation and label with the completion index of a pod of an indexed Job.
pub(super) const INDEX: &str = "batch.kubernetes.io/job-completion-index";

/// The controller's state for one Job.
#[derive(Clone, Debug, Default)]
pub(crate) struct JobState {
    pub succeeded: i32,
    pub failed: i32,
    pub completed: BTreeSet<i32>,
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
            started,
            finished,
            ..Self::default()
        }
    }

    /// Counts a pod that succeeded or failed.
    pub(super) fn on_pod_finished(&mut self, pod: &Pod, now: Time) {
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
            self.fail(now);
        }
    }

    pub(super) fn fail(&mut self, now: Time) {
        self.failed += 1;
        self.consecutive_failures += 1;
        self.last_failure = Some(now);
    }

    /// Handles a removed pod. One that had not been counted is a failure.
    pub(super) fn on_pod_deleted(&mut self, pod: &Pod) {
        if !self.counted.remove(pod.uid()) && self.finished.is_none() {
            self.failed += 1;
        }
    }
}

/// Parses `status.completedIndexes`, such as `0-2,5`.
fn read_indexes(text: &str) -> BTreeSet<i32> {
    let mut indexes = BTreeSet::new();
    for part in text.split(',').filter(|part| !part.is_empty()) {
        let (from, to) = part.split_once('-').unwrap_or((part, part));
        if let Ok(from) = from.parse::<i32>()
            && let Ok(to) = to.parse::<i32>()
        {
            indexes.extend(from..=to.min(from.saturating_add(100_000)));
        }
    }
    indexes
}

pub(super) fn index_of(pod: &Pod) -> Option<i32> {
    pod.metadata.annotations.get(INDEX)?.parse().ok()
}
