//! Whether the scheduler runs freely, and where its operator has asked it to stop.
//!
//! An eviction goes out without its plan only while the scheduler runs freely, and nothing has asked to stop in that
//! cycle. Each way to stop therefore marks the cycle here, and the engine reads the mark where it admits an input.

use std::fmt::Debug;

use schedscope_api::watch::WatchEvent;
use schedscope_scheduler::Scheduler;

use crate::confirmation::PausedCycle;

/// How far the scheduler runs without another command.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Pace {
    /// It advances only when it is stepped.
    Paused,
    /// It pauses when the next pod is bound or rejected.
    ToOutcome,
    /// It pauses when one of the [`StopConditions`] is true, which is what the operator waits for.
    ToCondition,
    /// It runs until a breakpoint is hit, if there is one.
    #[default]
    Free,
}

/// The breakpoints of a session. The engine evaluates them around each input of the scheduler.
pub trait StopConditions: Debug + Send {
    /// Returns whether any condition is set.
    fn is_active(&self) -> bool;

    /// Notes the state from which the next check looks for hits.
    fn begin(&mut self, scheduler: &Scheduler);

    /// Counts the hits since [`Self::begin`], and describes the one that stops the scheduler, if any. `event` is the
    /// input, if that was a watch event.
    fn check(&mut self, scheduler: &Scheduler, event: Option<WatchEvent>) -> Option<String>;
}

/// What the operator has asked of the scheduler's progress.
#[derive(Debug, Default)]
pub(crate) struct Supervision {
    pace: Pace,
    conditions: Option<Box<dyn StopConditions>>,
    /// The cycle in which the scheduler has not run freely throughout.
    pub cycle: Option<PausedCycle>,
    /// The cycle whose next step has had its hits counted, on a copy of the scheduler.
    counted_ahead: Option<PausedCycle>,
    /// Whether the scheduler has stopped after an input, whose writes wait until the operator continues.
    pub defers_writes: bool,
}

impl Supervision {
    pub const fn pace(&self) -> Pace {
        self.pace
    }

    pub fn set_pace(&mut self, pace: Pace, scheduler: &Scheduler) {
        // The last step can have started another cycle than the one that is marked.
        self.track_cycle(scheduler);
        self.pace = pace;
        self.defers_writes &= pace == Pace::Paused;
        self.track_cycle(scheduler);
    }

    pub fn set_conditions(&mut self, conditions: Box<dyn StopConditions>) {
        self.conditions = Some(conditions);
    }

    pub fn has_conditions(&self) -> bool {
        self.conditions.as_ref().is_some_and(|conditions| conditions.is_active())
    }

    /// Must run before a cycle can start or continue.
    pub fn track_cycle(&mut self, scheduler: &Scheduler) {
        self.cycle.take_if(|cycle| !cycle.is_in_progress(scheduler));
        if self.pace != Pace::Free && self.cycle.is_none() {
            self.cycle = Some(PausedCycle::of(scheduler));
        }
    }

    /// Prepares [`Self::check`] for the next input, and returns whether that is needed.
    pub fn begin(&mut self, scheduler: &Scheduler, is_step: bool) -> bool {
        let counted = self.counted_ahead.take_if(|_| is_step);
        if counted.is_some_and(|cycle| cycle.is_in_progress(scheduler)) || !self.has_conditions() {
            return false;
        }

        self.conditions.iter_mut().for_each(|conditions| conditions.begin(scheduler));
        true
    }

    /// Describes the stop that the last input has caused, if any.
    pub fn check(&mut self, scheduler: &Scheduler, event: Option<WatchEvent>) -> Option<String> {
        self.conditions.as_mut()?.check(scheduler, event)
    }

    /// Describes the stop that the next step causes, if any. `ahead` is a copy that has taken the step. Its hits are
    /// not counted again, however often the step is repeated or withheld.
    pub fn check_ahead(&mut self, scheduler: &Scheduler, ahead: &Scheduler) -> Option<String> {
        let is_new = self.begin(scheduler, true);
        self.counted_ahead = Some(PausedCycle::of(scheduler));
        if is_new { self.check(ahead, None) } else { None }
    }
}
