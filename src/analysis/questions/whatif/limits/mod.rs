//! What a what-if does not simulate, and whether that can change its answer.
//!
//! [`LimitRow::of`] is the table of these limits, from which the reference is generated. After each run, the other
//! modules test the condition of each row, and return a [`Limit`] with the objects for which it holds.
//!
//! For example, no webhook is called. That matters only if a drain evicts a pod whose evictions a webhook intercepts.
//! The webhook can then turn a pass into a failure, so the limit becomes a problem with the verdict `UNKNOWN`.

mod admission;
mod finished_run;
mod jobs;
mod limit;
mod nodes;
mod releases;
mod starts;
mod table;

use std::collections::BTreeSet;

pub(super) use finished_run::FinishedRun;
pub use limit::{Limit, LimitKind};
pub use table::{Bearing, LimitRow};

/// Returns the limits whose conditions hold.
pub(super) fn limits_of(run: FinishedRun<'_>) -> BTreeSet<Limit> {
    let tests = [nodes::limits, admission::limits, releases::limits, jobs::limits, starts::limits];
    tests.into_iter().flat_map(|test| test(run)).collect()
}
