//! Formats the latency of plugins.

use schedscope_analysis::wording;
use schedscope_api::Duration;
use schedscope_cluster::metrics::plugin_latency::Histogram;

use super::page::Page;
use crate::panes::Cx;
use crate::theme::Role;

/// Returns the reason why latencies are not measured.
pub(in crate::panes) fn not_measured(cx: &Cx<'_>) -> &'static str {
    if cx.view.live.is_some() {
        "not measured here: see this scheduler's /metrics endpoint (scheduler_plugin_execution_duration_seconds and related metrics)"
    } else {
        "not measured during a replay"
    }
}

/// Formats a histogram's mean, maximum and count.
pub(in crate::panes) fn latency_summary(histogram: &Histogram) -> String {
    let mean = short(histogram.mean());
    let longest = short(histogram.longest);
    format!(
        "mean {mean}, max {longest}, {}",
        wording::counted(usize::try_from(histogram.n).unwrap_or(usize::MAX), "sample")
    )
}

/// Adds a bar for each non-empty bucket.
pub(super) fn buckets(page: &mut Page, histogram: &Histogram) {
    let count = |n: u64| usize::try_from(n).unwrap_or(usize::MAX);
    for (bucket, n) in histogram.buckets.iter().enumerate().filter(|(_, n)| **n > 0) {
        let description = Histogram::upper(bucket)
            .map_or_else(|| "longer".to_owned(), |upper| format!("under {}", short(upper)));
        page.count(count(*n), count(histogram.n), description, Role::Muted);
    }
}

/// Formats a short duration: `850ns`, `12us`, `3.4ms`, `1.2s`.
fn short(duration: Duration) -> String {
    let nanos = duration.as_nanos();
    let (unit, name) = match nanos {
        0..1_000 => return format!("{nanos}ns"),
        1_000..1_000_000 => (1_000, "us"),
        1_000_000..1_000_000_000 => (1_000_000, "ms"),
        _ => (1_000_000_000, "s"),
    };
    match nanos / unit {
        whole @ 0..10 => format!("{whole}.{}{name}", nanos % unit * 10 / unit),
        whole => format!("{whole}{name}"),
    }
}
