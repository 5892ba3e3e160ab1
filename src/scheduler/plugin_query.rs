//! Queries to plugins outside a scheduling cycle.

use std::sync::Arc;

use crate::framework::{Framework, Handle};

use super::Scheduler;

impl Scheduler {
    /// Runs a query against the plugins of a profile, on an up-to-date snapshot.
    ///
    /// The query does not affect scheduling: plugin requests are discarded and the random number generator is
    /// restored. Returns `None` if the profile does not exist or a cycle is in progress.
    pub fn query_plugins<R>(
        &mut self,
        scheduler_name: &str,
        query: impl FnOnce(&Handle<'_>, &Framework) -> R,
    ) -> Option<R> {
        if self.is_in_cycle() {
            return None;
        }
        let profiles = Arc::clone(&self.shared.profiles);
        let framework = &profiles.get(scheduler_name)?.framework;

        self.cache.update_snapshot(&mut self.shared.snapshot);
        let rng = self.shared.rng.borrow().clone();
        let result = query(&self.shared.handle(framework), framework);

        // A query must not affect later decisions.
        self.shared.rng.replace(rng);
        self.shared.take_requests();
        self.shared.call_results.borrow_mut().clear();
        Some(result)
    }
}
