//! The traces of the attempts that end beside the newest cycle.

use std::sync::Arc;

use schedscope_api::Uid;

use crate::effect::ApiFailure;
use crate::trace::CycleTrace;

/// The attempts that have ended since the newest cycle began.
#[derive(Clone, Debug, Default)]
pub(crate) struct RecentAttempts {
    /// In the order in which they ended.
    traces: Vec<Arc<CycleTrace>>,
    /// The lowest number of a cycle that was open when the newest one began, which includes that one.
    oldest_cycle: u64,
}

impl RecentAttempts {
    /// Forgets the attempts that have ended, because a cycle begins while `oldest_cycle` is still open.
    pub(crate) fn begin(&mut self, oldest_cycle: u64) {
        self.traces.clear();
        self.oldest_cycle = oldest_cycle;
    }

    pub(crate) fn add(&mut self, trace: Arc<CycleTrace>) {
        self.traces.push(trace);
    }

    pub(crate) const fn oldest_cycle(&self) -> u64 {
        self.oldest_cycle
    }

    pub(crate) fn traces(&self) -> &[Arc<CycleTrace>] {
        &self.traces
    }

    /// Adds the failure of an asynchronous eviction to the preemptor's trace, if it is still recent.
    pub(crate) fn add_eviction_error(&mut self, preemptor: &Uid, victim: &Uid, failure: &ApiFailure) {
        let is_preemptor = |trace: &&mut Arc<CycleTrace>| {
            trace.uid() == preemptor && trace.victims().any(|pod| pod.uid() == victim)
        };
        if let Some(trace) = self.traces.iter_mut().find(is_preemptor)
            && let Some(post_filter) = &mut Arc::make_mut(trace).post_filter
        {
            post_filter.eviction_error.get_or_insert_with(|| failure.to_string());
        }
    }
}
