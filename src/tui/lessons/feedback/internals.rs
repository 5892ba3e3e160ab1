//! Evidence about the scheduler's internal structures: plugin calls, the CycleState, the snapshot and the heaps.

use schedscope_analysis::explain::{counted, listed};
use schedscope_debugger::calls::{CallLog, CallResult};
use schedscope_scheduler::framework::call_observer::Method;
use schedscope_scheduler::internals::Internals;
use schedscope_scheduler::view::View;

use super::queue::cycle_result;
use crate::lessons::answer::{Answer, display_name};
use crate::lessons::expression::LessonState;
use crate::lessons::internals;

const NAMES_MAX: usize = 6;

/// Lists the calls of a plugin, and the results of others that save calls.
pub(super) fn calls(log: &CallLog, plugin: &str) -> Vec<String> {
    let counts = log.counts();
    let methods = Method::ALL.into_iter().filter(|method| *method != Method::SignPod);
    let made = methods.map(|method| (method, counts.n_calls(method, Some(plugin))));
    let made: Vec<String> = made.filter(|(_, n)| *n > 0).map(|(method, n)| format!("{method} {n}")).collect();
    let total = if made.is_empty() { "none".to_owned() } else { made.join(", ") };

    let savings = internals::calls(log).filter_map(|call| match &call.result {
        CallResult::Status(status) if status.is_skip() && call.plugin == Some(plugin) => {
            Some(format!("The {} of {plugin} returns Skip.", call.method))
        }
        CallResult::Restricted(nodes) => {
            let nodes: Vec<_> = nodes.iter().collect();
            Some(format!("{} restricts the search to {}.", call.plugin?, listed(&nodes, NAMES_MAX)))
        }
        _ => None,
    });

    let calls = format!("Calls of {plugin}: {total}.");
    [calls].into_iter().chain(savings).chain([cycle_result(&log.trace)]).collect()
}

pub(super) fn order(log: &CallLog, internals: &Internals) -> Vec<String> {
    let zones = internals.nodes.zones().filter(|zone| !zone.name.is_empty());
    let zones = zones.map(|zone| format!("Zone {}: {}.", zone.name, listed(zone.nodes, NAMES_MAX)));
    [format!("Filter evaluates {}.", listed(internals::visited(log), NAMES_MAX))]
        .into_iter()
        .chain(zones)
        .collect()
}

pub(super) fn signature(log: &CallLog) -> String {
    let n_calls = log.counts().n_plugin_calls(Method::SignPod);
    match internals::unsigned(log) {
        Some(plugin) => format!("{plugin} cannot sign the pod, so the pod has no signature."),
        None => format!("SignPod succeeds in {}.", counted(n_calls, "plugin")),
    }
}

pub(super) fn requests(log: &CallLog) -> Vec<String> {
    let lines = internals::requests(log)
        .map(|(phase, request)| format!("{phase} writes {} {}.", request.kind, request.key.name));
    lines.chain([cycle_result(&log.trace)]).collect()
}

pub(super) fn reprieves(log: &CallLog) -> Vec<String> {
    let lines = internals::reprieves(log).map(|(pod, call)| match &call.result {
        CallResult::Status(status) => {
            format!("With {} added back: {}.", display_name(&pod), status.message())
        }
        _ => format!("With {} added back, the pod still fits.", display_name(&pod)),
    });
    lines.chain([cycle_result(&log.trace)]).collect()
}

/// Lists the keys of the CycleState, and what the copies did with each.
pub(super) fn keys(log: &CallLog) -> Vec<String> {
    let copied: Vec<String> = internals::copied_keys(log).collect();
    let has_copy = internals::calls(log).any(|call| call.is_on_copy());
    let keys = internals::keys(log).map(|key| match (has_copy, copied.contains(&key)) {
        (true, true) => format!("Clone copies {key}."),
        (true, false) => format!("{key} is shared."),
        (false, _) => format!("After {}, the CycleState has the key {key}.", log.trace.phase),
    });
    keys.collect()
}

/// Describes an entry of the CycleState: the rows that share the first label of `field`, or else its readers.
pub(super) fn entry(log: &CallLog, key: &str, field: Option<&str>) -> Option<Vec<String>> {
    let (id, entry) = internals::entries(log).find(|(_, entry)| entry.key == key)?;
    let counts = log.counts();
    let Some(first) = field.and_then(|field| field.split(' ').next()) else {
        let writers = counts.writers(id).map(|method| format!("{method} writes {key}."));
        let readers =
            counts.readers(id).map(|(method, n)| format!("{method} reads it {}.", counted(n, "time")));
        return Some(writers.chain(readers).collect());
    };
    let rows = internals::fields(&entry).filter(|(path, value)| path.starts_with(first) && !value.is_empty());
    Some(rows.map(|(path, value)| format!("{path}: {value}")).collect())
}

pub(super) fn snapshot(internals: &Internals) -> Vec<String> {
    let nodes = &internals.nodes;
    let previous = nodes.last_update().map_or(0, |update| update.previous_generation);
    let generations = nodes.snapshot().list().iter();
    let generations =
        generations.map(|node| format!("{} has generation {}.", node.name(), node.generation()));
    [format!("Before Pop, the snapshot had generation {previous}.")].into_iter().chain(generations).collect()
}

pub(super) fn watch_event(internals: &Internals) -> Option<Vec<String>> {
    let event = internals.watch_events.last()?;
    let before = event.queue_before;
    let after = event.queue_after;
    let cache = event.generation.map_or("is unchanged".to_owned(), |it| format!("has generation {it}"));
    Some(vec![
        format!("After {} {} {}, the cache {cache}.", event.action, event.kind, event.object.name),
        format!(
            "In-flight events in the queue: {}, then {}.",
            before.in_flight_events, after.in_flight_events
        ),
        format!("The snapshot has generation {}.", internals.nodes.snapshot().generation()),
    ])
}

pub(super) fn heaps(state: &LessonState) -> Vec<String> {
    let pods = internals::queued(&state.internals).map(|(heap, entry)| {
        let pod = entry.info.pod();
        let since = Answer::Time(entry.info.timestamp.saturating_since(state.start));
        format!(
            "{} (priority {}) is in {heap}, with timestamp {since}.",
            display_name(&pod.key()),
            pod.priority()
        )
    });
    let lines: Vec<String> = pods.collect();
    if lines.is_empty() { vec!["The queue is empty.".to_owned()] } else { lines }
}

pub(super) fn call_order(view: &View, plugin: &str) -> Option<Vec<String>> {
    let profile = internals::profile(view)?;
    let places = profile.points.iter().filter_map(|(point, plugins)| {
        let at = plugins.iter().position(|(name, _)| *name == plugin)?;
        Some(format!("{point} ({} of {})", at + 1, plugins.len()))
    });
    Some(vec![format!("{} calls {plugin} at {}.", profile.name, places.collect::<Vec<_>>().join(", "))])
}
