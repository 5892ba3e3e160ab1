//! The breakpoints of the live scheduler, which its engine evaluates.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use schedscope_api::watch::WatchEvent;
use schedscope_cluster::supervision::StopConditions;
use schedscope_debugger::breakpoints::{Breakpoints, SchedulerProgress, Stop};
use schedscope_scheduler::Scheduler;

/// The breakpoints and their latest stop. The session edits them through one clone, and the engine has another.
#[derive(Clone, Debug, Default)]
pub(super) struct LiveBreakpoints(Arc<Mutex<BreakpointState>>);

#[derive(Debug, Default)]
pub(super) struct BreakpointState {
    pub list: Breakpoints,
    /// The hit at which the session is paused.
    pub stop: Option<Stop>,
    /// That hit, until it is reported.
    pub unreported: Option<Stop>,
    before: Option<SchedulerProgress>,
}

impl LiveBreakpoints {
    pub fn lock(&self) -> MutexGuard<'_, BreakpointState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl StopConditions for LiveBreakpoints {
    fn is_active(&self) -> bool {
        !self.lock().list.is_idle()
    }

    fn begin(&mut self, scheduler: &Scheduler) {
        self.lock().before = Some(SchedulerProgress::of(scheduler));
    }

    fn check(&mut self, scheduler: &Scheduler, event: Option<WatchEvent>) -> Option<String> {
        let mut state = self.lock();
        let before = state.before.take()?;
        let matches = state.list.matches(&before, scheduler, event.as_slice());
        let stop = matches.iter().find_map(|found| state.list.count(found))?;

        state.unreported = Some(stop.clone());
        Some(state.stop.insert(stop).to_string())
    }
}
