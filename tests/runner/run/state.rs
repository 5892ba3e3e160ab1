//! Formats the state of all unbound pods after each command.

use std::cmp::Reverse;

use schedscope_api::time::go_duration;
use schedscope_api::{Duration, Time};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::config::{Behavior, FeatureGates};
use schedscope_scheduler::view::{QueueRow, View};

use super::api::truncate_to_millis;
use crate::EPOCH;

/// Returns the state lines, except the `now` line.
pub(super) fn lines(scheduler: &Scheduler, now: Time) -> Vec<String> {
    let view = scheduler.view();
    let mut lines = queues(&view, now, scheduler.gates());
    let mut others: Vec<String> = waiting(scheduler).collect();
    others.extend(scheduler.in_flight_pods().iter().map(|pod| format!("in-flight {}", pod.key())));
    others.extend(
        scheduler.assumed_pods().map(|pod| format!("assumed {} -> {}", pod.key(), pod.spec.node_name)),
    );
    let nominations = scheduler.nominations().filter(|(node, _)| scheduler.is_node_cached(node));
    others.extend(nominations.map(|(node, pod)| format!("nominated {} -> {node}", pod.key())));
    others.sort();
    lines.extend(others);
    lines
}

fn queues(view: &View, now: Time, gates: &FeatureGates) -> Vec<String> {
    // The reference lists the pods of one microsecond by name.
    let micros = |time: Time| (time - EPOCH).as_micros();
    let name = |row: &QueueRow| row.pod.key().to_string();

    let mut active: Vec<&QueueRow> = view.active_q.iter().collect();
    active.sort_by_cached_key(|row| (Reverse(row.pod.priority()), micros(row.since), name(row)));

    let mut backoff: Vec<&QueueRow> = view.backoff_q.iter().collect();
    backoff.sort_by_cached_key(|row| (row.backoff_expiration.map(micros), name(row)));

    let mut unschedulable: Vec<&QueueRow> = view.unschedulable_pods.iter().collect();
    unschedulable.sort_by_cached_key(|row| name(row));

    [("activeQ", active), ("backoffQ", backoff), ("unschedulable", unschedulable)]
        .into_iter()
        .flat_map(|(queue, rows)| rows.into_iter().map(move |row| queue_line(queue, row, now, gates)))
        .collect()
}

fn queue_line(queue: &str, row: &QueueRow, now: Time, gates: &FeatureGates) -> String {
    let mut line = format!("{queue} {} attempts={}", row.pod.key(), row.attempts);
    if let Some(expiration) = row.backoff_expiration {
        line.push_str(&format!(" until=+{}", until(expiration, now)));
    }
    if let Some(plugin) = row.gated_by.as_deref() {
        // The reference prints only what its release stores.
        let plugin = if gates.has(Behavior::GatingPluginEvents) { plugin } else { "?" };
        line.push_str(&format!(" gated-by={plugin}"));
    }
    for (label, plugins) in
        [("rejected-by", &row.unschedulable_plugins), ("pending-by", &row.pending_plugins)]
    {
        if !plugins.is_empty() {
            line.push_str(&format!(" {label}={}", plugins.join(",")));
        }
    }
    if row.consecutive_errors > 0 && gates.has(Behavior::SeparateErrorBackoff) {
        line.push_str(&format!(" errors={}", row.consecutive_errors));
    }
    let nominated = &row.pod.status.nominated_node_name;
    if !nominated.is_empty() {
        line.push_str(&format!(" nominated={nominated}"));
    }
    line
}

/// Formats the duration from `now` to `time`, rounded to milliseconds. Negative if `time` is in the past.
fn until(time: Time, now: Time) -> String {
    let rounded = |duration: Duration| {
        let nanos = u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX);
        Duration::from_millis(nanos.saturating_add(500_000) / 1_000_000)
    };
    if time >= now {
        return go_duration(rounded(time - now));
    }
    let over = rounded(now - time);
    if over.is_zero() { go_duration(over) } else { format!("-{}", go_duration(over)) }
}

/// Formats the pods held by Permit plugins. Includes pods whose binding cycle ended before it started to
/// wait, and pods that finished waiting but have not resumed.
fn waiting(scheduler: &Scheduler) -> impl Iterator<Item = String> {
    scheduler.waiting_pods().iter().map(|waiting| {
        let pod = waiting.pod_info.pod.key();
        let plugins: Vec<&str> = waiting.pending_plugins.keys().map(AsRef::as_ref).collect();
        let line = format!("waiting {pod} on {} by {}", waiting.node_name, plugins.join(","));
        // The deadline is printed by the main clock, which retried and slow calls do not advance.
        // A binding cycle that started later belongs to another attempt.
        let start = scheduler.binding_cycle_start(waiting.pod_info.uid());
        let since = start.map_or(waiting.since, |start| start.min(waiting.since));
        match waiting.pending_plugins.values().min() {
            Some(timeout) => format!("{line} until +{}", since_start(truncate_to_millis(since + *timeout))),
            None => line,
        }
    })
}

/// Formats a time relative to the start of the run.
pub(super) fn since_start(time: Time) -> String {
    go_duration(time - EPOCH)
}
