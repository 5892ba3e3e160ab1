//! Collects the attempts of a playback, each with its Events, until their sections can be written in order.
//!
//! A binding cycle can end after any number of later cycles, whose sections wait for it.

use std::collections::VecDeque;
use std::sync::Arc;

use schedscope_analysis::document::Block;
use schedscope_api::Uid;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::trace::{CycleOutcome, CycleTrace, Phase};
use schedscope_scheduler::view::{CycleSummary, ObjectEvent, View};

/// The marks in the section of a cycle, each with the phase after which it was made.
pub(super) type Asides = VecDeque<(Option<Phase>, Block)>;

pub(super) struct Attempt {
    /// The attempt with its outcome so far.
    pub summary: CycleSummary,
    pub is_predicted: bool,
    /// `None` if no stop had the trace.
    pub trace: Option<Arc<CycleTrace>>,
    pub events: Vec<ObjectEvent>,
    pub asides: Asides,
    has_ended: bool,
}

impl Attempt {
    fn is(&self, number: u64, pod: &Uid) -> bool {
        self.summary.number == number && self.summary.uid == *pod
    }

    /// Returns whether an Event can be this attempt's. It has no UID, and two attempts for one name can overlap.
    fn can_have(&self, event: &ObjectEvent) -> bool {
        let has_result = self.events.iter().any(|it| matches!(it.reason, "Scheduled" | "FailedScheduling"));
        let is_bound = matches!(self.summary.outcome, CycleOutcome::Bound { .. });
        let fits_outcome = match event.reason {
            "Scheduled" => is_bound && !has_result,
            "FailedScheduling" => self.has_ended && !is_bound && !has_result,
            _ => true,
        };
        self.summary.pod == event.regarding && fits_outcome
    }
}

/// The attempts whose sections are not written yet, in the order in which they began.
#[derive(Default)]
pub(super) struct Attempts {
    pending: VecDeque<Attempt>,
    /// The number of the first cycle of the report. Earlier ones can still end during it.
    first_cycle: Option<u64>,
    n_cycles: u64,
    n_outcomes: u64,
    n_summaries: u64,
    n_events: u64,
}

impl Attempts {
    /// Returns whether a view of the scheduler can have anything that is new since the last call.
    pub(super) fn is_behind(&mut self, scheduler: &Scheduler) -> bool {
        let n_outcomes = std::mem::replace(&mut self.n_outcomes, scheduler.n_outcomes());
        let can_change =
            |it: &Attempt| !it.has_ended || it.trace.as_ref().is_some_and(|it| it.preemption().is_some());
        self.first_cycle.is_none()
            || scheduler.counts().cycles != self.n_cycles
            || n_outcomes != self.n_outcomes
            || self.pending.iter().any(can_change)
    }

    pub(super) fn newest(&mut self) -> Option<&mut Attempt> {
        self.pending.back_mut()
    }

    /// Adds what has happened since the last view. Returns the attempts that have begun.
    pub(super) fn follow(&mut self, view: &View) -> impl Iterator<Item = &Attempt> {
        let n_known = self.pending.len();
        self.n_cycles = view.counts.cycles;
        if self.first_cycle.is_none() {
            self.begin(view);
        }

        for trace in view.other_cycles.iter().chain(&view.cycle) {
            if let Some(attempt) = self.attempt(summary_of(trace), view) {
                attempt.trace = Some(Arc::clone(trace));
            }
        }
        for summary in view.summaries_after(self.n_summaries) {
            if let Some(attempt) = self.attempt(summary.clone(), view) {
                attempt.has_ended = true;
            }
        }
        for event in view.events_after(self.n_events) {
            if let Some(attempt) = self.pending.iter_mut().rfind(|attempt| attempt.can_have(event)) {
                attempt.events.push(event.clone());
            }
        }

        (self.n_summaries, self.n_events) = (view.n_summaries, view.n_events);
        self.pending.range(n_known..)
    }

    /// Starts the report with the cycle that the first view shows, and its Events.
    fn begin(&mut self, view: &View) {
        let first = view.cycle.as_ref();
        self.first_cycle = Some(first.map_or(view.counts.cycles + 1, |trace| trace.number));

        let is_recent = |event: &&ObjectEvent| first.is_some_and(|trace| event.at >= trace.started);
        let n_recent = view.events.iter().rev().take_while(is_recent).count();
        self.n_events = view.n_events.saturating_sub(n_recent as u64);
    }

    /// Updates the outcome of an attempt, which is added if it is new. Returns `None` for one before the report.
    fn attempt(&mut self, summary: CycleSummary, view: &View) -> Option<&mut Attempt> {
        if Some(summary.number) < self.first_cycle {
            return None;
        }

        let Some(index) = self.pending.iter().rposition(|it| it.is(summary.number, &summary.uid)) else {
            let is_predicted = view.observed_periods.contains_cycle(summary.number);
            let (events, asides) = Default::default();
            self.pending.push_back(Attempt {
                summary,
                is_predicted,
                trace: None,
                events,
                asides,
                has_ended: false,
            });
            return self.pending.back_mut();
        };
        let attempt = self.pending.get_mut(index)?;
        attempt.summary = summary;
        Some(attempt)
    }

    /// Removes the attempts of the first cycles, as far as nothing about them can change any more.
    pub(super) fn take_finished(&mut self) -> Vec<Attempt> {
        // The trace of the newest cycle still receives the failure of an eviction.
        let open =
            self.pending.iter().filter(|attempt| !attempt.has_ended).map(|attempt| attempt.summary.number);
        let first_open = open.fold(self.n_cycles, u64::min);

        // A view can still have the trace of one that is removed here.
        self.first_cycle = self.first_cycle.max(Some(first_open));
        std::iter::from_fn(|| self.pending.pop_front_if(|it| it.summary.number < first_open)).collect()
    }

    pub(super) fn take_all(&mut self) -> Vec<Attempt> {
        self.pending.drain(..).collect()
    }
}

fn summary_of(trace: &CycleTrace) -> CycleSummary {
    CycleSummary {
        number: trace.number,
        started: trace.started,
        pod: trace.pod_key(),
        uid: trace.uid().clone(),
        host: trace.selected_node().cloned(),
        outcome: trace.outcome.clone(),
    }
}
