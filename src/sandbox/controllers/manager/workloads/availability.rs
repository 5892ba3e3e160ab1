//! A pod is available once it has been ready for its workload's `minReadySeconds`.

use std::ops::Range;

use schedscope_api::objects::Pod;
use schedscope_api::{Duration, Time};

use super::store::Managed;
use crate::controllers::context::ControllerContext;
use crate::controllers::manager::pods::ready_since;
use crate::controllers::timers::Timer;
use crate::store::eviction::counts_as_ready;

/// Returns the times at which the pods became ready that are not available yet. A time in the future comes from the clock
/// of a dump, and is not among them.
pub(super) fn too_recent(managed: &Managed, now: Time) -> Range<Time> {
    let end = now.as_nanos().saturating_add(1);
    let delay = managed.workload.min_ready_seconds().saturating_mul(1_000_000_000);
    Time::from_nanos(end.saturating_sub(delay))..Time::from_nanos(end)
}

/// Counts the ready pods that are not available yet, and schedules a sync of the workload for when the first will be.
/// `ready_times` is sorted.
pub(super) fn count_too_recent(
    cx: &mut ControllerContext<'_>,
    managed: &Managed,
    ready_times: &[Time],
) -> usize {
    let recent = too_recent(managed, cx.now);
    let [start, end] = [recent.start, recent.end].map(|bound| ready_times.partition_point(|it| *it < bound));

    if let Some(&first) = ready_times[start..end].first() {
        let at = first + Duration::from_secs(managed.workload.min_ready_seconds());
        cx.timers.set_at_latest(Timer::Workload(managed.key()), at);
    }
    end - start
}

/// Whether a pod is available. If it is ready but not for long enough, schedules a sync of the workload for when it will be.
pub(super) fn is_available(cx: &mut ControllerContext<'_>, managed: &Managed, pod: &Pod) -> bool {
    counts_as_ready(cx.api, pod) && count_too_recent(cx, managed, ready_since(pod).as_slice()) == 0
}
