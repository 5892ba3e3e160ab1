//! Queries about the scheduler's internal structures, from the data that the inspector displays.

use std::any::TypeId;
use std::collections::BTreeSet;

use schedscope_api::{NamespacedName, Str};
use schedscope_debugger::calls::{ApiRequest, CallLog, CallResult, PluginCall};
use schedscope_scheduler::framework::StateDescription;
use schedscope_scheduler::framework::call_observer::Method;
use schedscope_scheduler::internals::{HeapName, Internals, ProfileView, QueueEntry, SnapshotCopy};
use schedscope_scheduler::trace::Phase;
use schedscope_scheduler::view::View;

/// Iterates over the listed calls of a cycle.
pub(super) fn calls(log: &CallLog) -> impl Iterator<Item = &PluginCall> {
    log.phases.values().flat_map(|phase| &phase.calls)
}

/// Returns the first listed nodes in the order in which Filter evaluated them.
pub(super) fn visited(log: &CallLog) -> &[Str] {
    log.phases.get(&Phase::Filter).map_or(&[], |filter| &filter.listed_nodes)
}

/// Returns the plugin that could not sign the pod.
pub(super) fn unsigned(log: &CallLog) -> Option<&'static str> {
    calls(log).find(|call| call.result == CallResult::Signature(None))?.plugin
}

/// Iterates over the requests to the API server, each with the phase that sent it.
pub(super) fn requests(log: &CallLog) -> impl Iterator<Item = (Phase, &ApiRequest)> {
    log.phases.iter().flat_map(|(phase, listed)| {
        listed.calls.iter().filter_map(move |call| match &call.result {
            CallResult::Sent(request) => Some((*phase, request)),
            _ => None,
        })
    })
}

/// Iterates over the pods that a dry run added back, each with its call. A pod stays if the call has no result.
pub(super) fn reprieves(log: &CallLog) -> impl Iterator<Item = (NamespacedName, &PluginCall)> {
    let calls = calls(log).filter(|call| call.method == Method::Reprieve);
    calls.filter_map(|call| Some((call.other_pod.as_ref()?.key(), call)))
}

/// Iterates over the entries that plugins have stored in the CycleState.
pub(super) fn entries(log: &CallLog) -> impl Iterator<Item = (TypeId, StateDescription)> {
    let all = log.trace.cycle_state.entries().map(|entry| (entry.id(), log.trace.describe(&entry)));
    all.filter(|(_, entry)| !entry.is_schedscope_only())
}

/// Iterates over all keys of the CycleState, the scheduler's own first.
pub(super) fn keys(log: &CallLog) -> impl Iterator<Item = String> {
    [StateDescription::pods_to_activate().key].into_iter().chain(entries(log).map(|(_, entry)| entry.key))
}

/// Returns the keys of the entries that Clone copied.
pub(super) fn copied_keys(log: &CallLog) -> impl Iterator<Item = String> {
    let mut copied = BTreeSet::new();
    for call in calls(log) {
        if let CallResult::Copied(plugins) = &call.result {
            copied.extend(call.state.entries().filter(|it| plugins.contains(&it.plugin())).map(|it| it.id()));
        }
    }
    entries(log).filter(move |(id, _)| copied.contains(id)).map(|(_, entry)| entry.key)
}

/// Iterates over the rows of an entry, as the labels that lead to a row and its value.
pub(super) fn fields(entry: &StateDescription) -> impl Iterator<Item = (String, String)> {
    entry
        .paths()
        .map(|(path, row)| (path.join(" "), row.count.map_or_else(|| row.value.clone(), |n| n.to_string())))
}

/// Iterates over the recently changed nodes that the last Pop copied to the snapshot.
pub(super) fn copied_nodes(internals: &Internals) -> impl Iterator<Item = &Str> {
    let nodes = &internals.nodes;
    nodes.recent().filter(|name| nodes.get(name).copy == Some(SnapshotCopy::Copied))
}

/// Iterates over the first pods of each structure of the queue.
pub(super) fn queued(internals: &Internals) -> impl Iterator<Item = (HeapName, &QueueEntry)> {
    internals.queue.heaps.iter().flat_map(|heap| heap.first.iter().map(|entry| (heap.name, entry)))
}

/// Returns the profile of the last cycle.
pub(super) fn profile(view: &View) -> Option<ProfileView> {
    view.profiles.get(&view.cycle.as_ref()?.profile)
}
