//! Collects the result of a run from its watch events, whether it is a recording, a branch or a simulation.

use std::sync::Arc;

use schedscope_api::watch::WatchEvent;
use schedscope_api::{Duration, Object, Time};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::framework::{NodeInfo, RequestOptions};
use schedscope_scheduler::input::Input;
use schedscope_scheduler::view::Counts;

use super::outcome::RunOutcome;
use super::usage::{Usage, UsageLog};

/// All that a comparison reads about one run.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RunResult {
    /// The placements and the waits.
    pub outcome: RunOutcome,
    /// The use of the cluster over time.
    pub usage: Usage,
    /// The start of the run.
    pub start: Time,
    /// Its end.
    pub end: Time,
    /// Number of preempted pods.
    pub n_preempted: usize,
    /// Total and failed scheduling cycles.
    pub attempts: (u64, u64),
    /// Number of pods without a node at the end whose `schedulerName` matches no profile.
    pub n_not_evaluated: usize,
    /// The nodes at the end.
    pub nodes: Vec<Arc<NodeInfo>>,
}

impl RunResult {
    /// Returns the length of the run.
    pub const fn duration(&self) -> Duration {
        self.end.saturating_since(self.start)
    }
}

/// A run in progress.
#[derive(Debug)]
pub struct RunLog {
    outcome: RunOutcome,
    usage: UsageLog,
    start: Time,
    now: Time,
    n_preempted: usize,
    attempts: (u64, u64),
    counts: Counts,
}

impl RunLog {
    /// Starts with the objects that a scheduler has. The waits of its Pending pods count from `now`.
    pub fn new(scheduler: &Scheduler, now: Time) -> Self {
        let mut log = Self {
            outcome: RunOutcome::default(),
            usage: UsageLog::new(RequestOptions::from_gates(scheduler.gates())),
            start: now,
            now,
            n_preempted: 0,
            attempts: (0, 0),
            counts: scheduler.counts(),
        };
        scheduler.objects().iter().for_each(|object| log.on_change(now, None, Some(&object)));
        log
    }

    /// Processes an input of the scheduler.
    pub fn on_input(&mut self, at: Time, input: &Input) {
        match input {
            Input::Added(new) => self.on_change(at, None, Some(new)),
            Input::Updated { old, new } => self.on_change(at, Some(old), Some(new)),
            Input::Deleted(old) => self.on_change(at, Some(old), None),
            _ => {}
        }
    }

    /// Processes the watch events of a sandbox's operation.
    pub fn on_events(&mut self, at: Time, events: &[WatchEvent]) {
        events.iter().for_each(|event| self.on_input(at, &event.clone().into()));
    }

    /// Leaves out the cycles between two states of a scheduler, such as those in a gap of a recording.
    pub fn skip_cycles(&mut self, before: Counts, after: Counts) {
        self.attempts.0 += before.cycles.saturating_sub(self.counts.cycles);
        self.attempts.1 += before.failed.saturating_sub(self.counts.failed);
        self.counts = after;
    }

    /// Ends the run.
    pub fn finish(mut self, scheduler: &Scheduler, end: Time) -> RunResult {
        let end = end.max(self.now);
        self.skip_cycles(scheduler.counts(), scheduler.counts());
        self.outcome.finish(end, scheduler.objects(), RequestOptions::from_gates(scheduler.gates()));

        let pending = scheduler.objects().pods.unassigned().values();
        RunResult {
            n_not_evaluated: pending.filter(|pod| !scheduler.has_profile(&pod.spec.scheduler_name)).count(),
            nodes: scheduler.view().nodes.to_vec(),
            outcome: self.outcome,
            usage: self.usage.usage,
            start: self.start,
            end,
            n_preempted: self.n_preempted,
            attempts: self.attempts,
        }
    }

    fn on_change(&mut self, at: Time, old: Option<&Object>, new: Option<&Object>) {
        self.now = self.now.max(at);
        if let Some(old) = old {
            self.usage.count(self.now, old, -1);
        }
        if let Some(new) = new {
            self.usage.count(self.now, new, 1);
        }

        match (old, new) {
            (_, Some(Object::Pod(pod))) => self.outcome.on_pod_changed(self.now, pod),
            (Some(Object::Pod(pod)), None) => self.outcome.on_pod_deleted(self.now, pod),
            _ => {}
        }
        if let Some(Object::Pod(old)) = old
            && let Some(Object::Pod(new)) = new
        {
            self.n_preempted += usize::from(new.is_preempted() && !old.is_preempted());
        }
    }
}
