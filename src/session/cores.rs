//! The threads of an audit or a comparison.

use std::num::NonZero;
use std::thread;

/// The stack size in bytes for a thread that runs an analysis: that of the main thread on Linux.
pub const STACK_SIZE: usize = 8 << 20;

/// Runs `work` on this thread and on one more for each further core. See [`schedscope_analysis::audit::Workers`].
pub fn on_all_cores(work: &(dyn Fn() + Sync)) {
    thread::scope(|scope| {
        for _ in 1..thread::available_parallelism().map_or(1, NonZero::get) {
            let builder = thread::Builder::new().name("worker".to_owned()).stack_size(STACK_SIZE);
            if let Err(error) = builder.spawn_scoped(scope, work) {
                tracing::debug!(%error, "working on fewer threads");
            }
        }
        work();
    });
}
