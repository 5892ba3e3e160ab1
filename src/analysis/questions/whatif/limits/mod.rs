//! Tests the conditions of the [limits](crate::limits) on a finished run.

mod admission;
mod finished_run;
mod jobs;
mod new_pods;
mod nodes;
mod object_quotas;
mod policies;
mod releases;
mod starts;

use std::collections::BTreeSet;

use crate::limits::{Limit, input};
pub(super) use finished_run::FinishedRun;

/// Returns the limits whose conditions hold.
pub(super) fn limits_of(run: FinishedRun<'_>) -> BTreeSet<Limit> {
    let inventory = run.end.inventory();
    let mut limits = input::of_placing(inventory, run.placed_pods().map(|pod| &**pod));
    limits.extend(input::of_objects(inventory));

    let tests = [
        nodes::limits,
        admission::limits,
        new_pods::limits,
        object_quotas::limits,
        releases::limits,
        jobs::limits,
        starts::limits,
    ];
    limits.extend(tests.into_iter().flat_map(|test| test(run)));
    limits
}
