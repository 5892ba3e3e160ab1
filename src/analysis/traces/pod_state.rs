//! Describes a pod's scheduling state, its cause, and the events that requeue the pod.

use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::time::format_age;
use schedscope_api::time::human_duration;
use schedscope_api::{Duration, NamespacedName, Str, Time, Uid};
use schedscope_scheduler::config::Gate;
use schedscope_scheduler::framework::NodeInfo;
use schedscope_scheduler::plugins::names;
use schedscope_scheduler::pod_group_trace::MemberVerdict;
use schedscope_scheduler::trace::CycleOutcome;
use schedscope_scheduler::view::{BindingRow, QueueRow, View, WaitingRow};

use super::cycle::DecisionMode;
use super::phase::wait_text;
use super::pod_group_cycle::{group_status_line, member_verdict};
use super::registered_events::registered_events;
use crate::wording::text::listed;

/// The location of a pod in the scheduler.
#[derive(Clone, Copy, Debug)]
pub enum PodLocation<'a> {
    /// In activeQ, with its 1-based position.
    Active(usize, &'a QueueRow),
    /// In backoffQ.
    Backoff(&'a QueueRow),
    /// In unschedulablePods.
    Unschedulable(&'a QueueRow),
    /// In the current scheduling cycle.
    InCycle(&'a Arc<Pod>),
    /// In its pod group's cycle, while another member is being tried.
    InGroup(&'a Arc<Pod>),
    /// Waiting at Permit.
    Waiting(&'a WaitingRow),
    /// In its binding cycle.
    Binding(&'a BindingRow),
    /// On a node.
    Assigned(&'a Arc<Pod>, &'a Str),
}

impl<'a> PodLocation<'a> {
    /// Returns the pod.
    pub const fn pod(&self) -> &'a Arc<Pod> {
        match self {
            Self::Active(_, row) | Self::Backoff(row) | Self::Unschedulable(row) => &row.pod,
            Self::InCycle(pod) | Self::InGroup(pod) | Self::Assigned(pod, _) => pod,
            Self::Waiting(row) => &row.pod,
            Self::Binding(row) => &row.pod,
        }
    }

    /// Returns whether the pod is assumed on or bound to a node.
    pub fn is_on_node(&self) -> bool {
        matches!(self, Self::Waiting(_) | Self::Binding(_) | Self::Assigned(..)) || self.pod().is_assigned()
    }

    /// Returns the pod's queue row, if it is in a queue.
    pub const fn queue_row(&self) -> Option<&'a QueueRow> {
        match self {
            Self::Active(_, row) | Self::Backoff(row) | Self::Unschedulable(row) => Some(row),
            _ => None,
        }
    }
}

/// Locates a pod, or returns `None` if the scheduler does not track it.
pub fn locate_pod<'a>(view: &'a View, key: &NamespacedName) -> Option<PodLocation<'a>> {
    let is_match = |pod: &Pod| pod.metadata.name == key.name && pod.metadata.namespace == key.namespace;

    // A pod has only one location, and there can be many pods, so try the cheap lookups first.
    if let Some(row) = unschedulable_row(view, key) {
        return Some(PodLocation::Unschedulable(row));
    }
    if let Some(row) = view.waiting.iter().find(|row| is_match(&row.pod)) {
        return Some(PodLocation::Waiting(row));
    }
    if let Some(row) = view.binding.iter().find(|row| is_match(&row.pod)) {
        return Some(PodLocation::Binding(row));
    }

    let cycle = view.cycle.as_ref().filter(|cycle| !cycle.outcome.is_final());
    if let Some(cycle) = cycle.filter(|cycle| is_match(&cycle.pod_info.pod)) {
        return Some(PodLocation::InCycle(&cycle.pod_info.pod));
    }
    let is_member =
        |uid: &Uid| view.group.as_ref().is_some_and(|group| group.members.iter().any(|m| m.uid == *uid));
    if let Some(pod) = view.in_flight.iter().find(|pod| is_match(pod)).filter(|pod| is_member(pod.uid())) {
        return Some(PodLocation::InGroup(pod));
    }

    let on_node = |node: &'a Arc<NodeInfo>| {
        let info = node.pods().iter().find(|info| is_match(&info.pod))?;
        Some(PodLocation::Assigned(&info.pod, node.name()))
    };
    let on_node_named = |name: &Str| {
        on_node(view.nodes.get(view.nodes.binary_search_by(|node| node.name().cmp(name)).ok()?)?)
    };

    if view.foreign_pods.contains_key(key) {
        return None;
    }
    let reported = view.pods.get(key)?;
    // Such a pod can be on its node and in a queue at once.
    if reported.has_deferred_resize()
        && let Some(queued) = locate_in_queues(view, |pod| is_match(pod))
    {
        return Some(queued);
    }

    // Until a watch reports the binding, only the last attempt has the node.
    let attempt = view.pod_logs.get(key).and_then(|log| log.attempts.back());
    let bound = attempt.and_then(|attempt| match &attempt.outcome {
        CycleOutcome::Bound { node } | CycleOutcome::Binding { node } => Some(node),
        _ => None,
    });
    on_node_named(&reported.spec.node_name)
        .or_else(|| on_node_named(bound?))
        // The queue usually holds the same allocation, and comparing pointers avoids dereferencing each pod.
        .or_else(|| locate_in_queues(view, |pod| Arc::ptr_eq(pod, reported)))
        .or_else(|| locate_in_queues(view, |pod| is_match(pod)))
        .or_else(|| view.nodes.iter().find_map(on_node))
}

/// Locates a pod in backoffQ or activeQ.
fn locate_in_queues(view: &View, is_match: impl Fn(&Arc<Pod>) -> bool) -> Option<PodLocation<'_>> {
    view.backoff_q.iter().find(|row| is_match(&row.pod)).map(PodLocation::Backoff).or_else(|| {
        let (row, position) = view.active_q.iter().zip(1..).find(|(row, _)| is_match(&row.pod))?;
        Some(PodLocation::Active(position, row))
    })
}

/// Returns a pod's row in unschedulablePods, which is sorted by namespace and name.
fn unschedulable_row<'a>(view: &'a View, key: &NamespacedName) -> Option<&'a QueueRow> {
    let rows = &view.unschedulable_pods;
    let order = |row: &QueueRow| {
        let metadata = &row.pod.metadata;
        (&*metadata.namespace, &*metadata.name).cmp(&(&*key.namespace, &*key.name))
    };
    // A manually constructed view may be unsorted.
    const FEW: usize = 256;
    let found = rows.binary_search_by(order).ok();
    let found = found.or_else(|| rows.iter().take(FEW).position(|row| order(row).is_eq()));
    rows.get(found?)
}

/// A description of a pod's state and of what would change it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PodDescription {
    /// The pod's state and the reason for it.
    pub headline: String,
    /// What would change the state, or when. Empty for a bound pod.
    pub next: String,
}

impl PodDescription {
    fn new(headline: impl Into<String>, next: impl Into<String>) -> Self {
        Self { headline: headline.into(), next: next.into() }
    }
}

/// Describes a pod's state, or returns `None` if the scheduler does not track it.
pub fn describe_pod(view: &View, key: &NamespacedName, decision: DecisionMode) -> Option<PodDescription> {
    let location = locate_pod(view, key)?;
    let mut description = describe_location(view, key, location, decision);

    let pod = location.pod();
    if pod.has_deferred_resize() && !matches!(location, PodLocation::Assigned(..)) {
        description.headline =
            format!("On {}, and queued for its resize. {}", pod.spec.node_name, description.headline);
    }
    Some(description)
}

fn describe_location(
    view: &View,
    key: &NamespacedName,
    location: PodLocation<'_>,
    decision: DecisionMode,
) -> PodDescription {
    match location {
        PodLocation::Active(position, row) => active(view, position, row),
        PodLocation::Backoff(row) => backoff(view, row),
        PodLocation::Unschedulable(row) if decision == DecisionMode::Predicted && row.gated_by.is_none() => {
            let PodDescription { headline, next } = unschedulable(view, row, decision);
            PodDescription::new(format!("Predicted: {headline}"), next)
        }
        PodLocation::Unschedulable(row) => unschedulable(view, row, decision),
        PodLocation::InCycle(_) => {
            let progress = view.cycle.as_ref().map(|cycle| match cycle.phases.running() {
                Some((phase, waits_for)) => format!("{phase} is {}", wait_text(waits_for)),
                None => format!("{} is done", cycle.phases.last()),
            });
            let headline = format!("Being scheduled; {}.", progress.unwrap_or_default());
            PodDescription::new(headline, "The remaining phases determine the result.")
        }
        PodLocation::InGroup(_) => in_group(view, key),
        PodLocation::Waiting(row) => waiting(view, row),
        PodLocation::Binding(row) if row.pod.has_deferred_resize() => {
            PodDescription::new("The resize fits.", "Bind sets the condition SchedulerEvaluationCompleted.")
        }
        PodLocation::Binding(BindingRow { node, .. }) if decision == DecisionMode::Predicted => {
            PodDescription::new(
                format!(
                    "It would be bound to {node} by this scheduler's choice; the cluster has not decided."
                ),
                "This is a prediction: nothing is written.",
            )
        }
        PodLocation::Binding(row) => PodDescription::new(
            format!("It is reserved on {} and is being bound: {}.", row.node, row.phase),
            "If binding fails, the pod is requeued.",
        ),
        PodLocation::Assigned(pod, node) => {
            let state = if pod.is_terminating() { "Terminating" } else { "Scheduled" };
            PodDescription::new(format!("{state} on {node}."), "")
        }
    }
}

/// Describes a pod whose group is currently trying another member.
fn in_group(view: &View, key: &NamespacedName) -> PodDescription {
    let Some(group) = &view.group else { return PodDescription::new("", "") };
    let placement = group.schedule_run().and_then(|run| run.placements.last());
    let trial = placement.and_then(|placement| placement.members.iter().find(|member| member.pod == *key));
    let progress = match (trial.map(|trial| &trial.verdict), placement) {
        (Some(MemberVerdict::Rejected { message } | MemberVerdict::Error { message }), _) => {
            format!("it was rejected ({message})")
        }
        (Some(verdict), Some(placement)) if !placement.name.is_empty() => {
            format!("in placement {} it {}", placement.name, member_verdict(verdict))
        }
        (Some(verdict), _) => format!("it {}", member_verdict(verdict)),
        (None, _) => String::from("not evaluated yet"),
    };

    PodDescription {
        headline: format!("Being scheduled with its group {}: {progress}.", group.group),
        next: format!("The group: {}.", group_status_line(group)),
    }
}

fn active(view: &View, position: usize, row: &QueueRow) -> PodDescription {
    // The time in this queue says nothing about a pod that was Pending before this scheduler got it.
    if let Some(verdict) = row.pod.condition("PodScheduled")
        && verdict.status == "False"
        // The API server sets this reason, and only a scheduler's first attempt replaces it.
        && verdict.reason != "SchedulingGated"
        && row.attempts == 0
    {
        let age = verdict.last_transition_time.map(|since| format_age(view.now.saturating_since(since)));
        return PodDescription {
            headline: format!(
                "Unschedulable in the cluster{}.",
                age.map(|it| format!(" for {it}")).unwrap_or_default()
            ),
            next: format!("This scheduler has not tried it yet. It has position {position} in activeQ."),
        };
    }

    let waited = human_duration(view.now.saturating_since(row.since));
    if position == 1 {
        return PodDescription {
            headline: format!("First in activeQ, queued for {waited}: {}.", first_in_queue(view)),
            next: String::from("Next to be scheduled."),
        };
    }

    let ahead = position - 1;
    let n_higher =
        view.active_q.iter().take(ahead).filter(|other| other.pod.priority() > row.pod.priority()).count();
    let because = match (n_higher, ahead - n_higher) {
        (n, 0) => format!("{n} of higher priority"),
        (0, n) => format!("{n} of the same priority queued earlier"),
        (higher, same) => format!("{higher} of higher priority and {same} queued earlier"),
    };
    PodDescription {
        headline: format!("Position {position} in activeQ, queued for {waited}."),
        next: format!("Ahead of it: {because}."),
    }
}

/// Returns when a pod leaves backoffQ. The queue compares whole seconds, so that is the first one after the backoff
/// expires.
pub fn backoff_end(expiration: Time) -> Time {
    expiration.truncate_to_second() + Duration::from_secs(1)
}

/// Returns the time until a pod leaves backoffQ.
pub fn backoff_left(row: &QueueRow, now: Time) -> Option<Duration> {
    Some(backoff_end(row.backoff_expiration?).saturating_since(now))
}

fn backoff(view: &View, row: &QueueRow) -> PodDescription {
    let left = backoff_left(row, view.now).map(human_duration);
    let cause = if row.is_error_backoff { "an error" } else { "a rejection" };
    let headline = format!("In backoff after {cause} at attempt {}{}.", row.attempts, by_plugins(row));
    let when = match left {
        Some(left) => format!("Back in activeQ in {left}"),
        None => String::from("Back in activeQ when its backoff ends"),
    };
    let can_be_popped = !row.is_error_backoff && view.gates.is_enabled(Gate::SchedulerPopFromBackoffQ);
    let early = if can_be_popped { ", or as soon as activeQ is empty" } else { "" };
    PodDescription { headline, next: format!("{when}{early}.") }
}

fn unschedulable(view: &View, row: &QueueRow, decision: DecisionMode) -> PodDescription {
    if let Some(message) = row.hold() {
        return PodDescription {
            headline: format!("Held: {message}."),
            next: String::from("It enters activeQ when the operator releases it (:confirm release)."),
        };
    }
    if let Some(gate) = &row.gated_by {
        return gated(view, row, gate);
    }

    let since = human_duration(view.now.saturating_since(row.since));
    let headline = match rejectors(row).as_slice() {
        [] => format!("Unschedulable for {since}; no rejecting plugin was recorded."),
        plugins => format!(
            "Unschedulable for {since}: rejected by {} at attempt {}.",
            listed(plugins, 4),
            row.attempts
        ),
    };
    let headline = match &row.nominated_node {
        Some(node) if decision == DecisionMode::Predicted => {
            format!("It would be nominated to {node}; this scheduler evicts nothing. {headline}")
        }
        Some(node) => format!("Nominated to {node}: waiting for capacity to be freed. {headline}"),
        None => headline,
    };

    let flush = row.flush_at.map(|at| human_duration(at.saturating_since(view.now)));
    let registrations = registered_events(view, row).into_iter();
    let mut events: Vec<String> = registrations.filter_map(|registration| registration.description).collect();
    events.dedup();
    let next = match (events.join("; ").as_str(), flush) {
        ("", Some(flush)) => format!("Only the flush in {flush} can requeue it."),
        ("", None) => String::from("No event can requeue it."),
        (events, Some(flush)) => format!("Can be requeued by: {events}; the flush in {flush} at the latest."),
        (events, None) => format!("Can be requeued by: {events}."),
    };
    PodDescription { headline, next }
}

fn gated(view: &View, row: &QueueRow, plugin: &str) -> PodDescription {
    let gates: Vec<&str> = row.pod.spec.scheduling_gates.iter().map(|gate| gate.name.as_str()).collect();
    if plugin == names::SCHEDULING_GATES && !gates.is_empty() {
        let them = if gates.len() == 1 { "that gate is" } else { "the last of them is" };
        return PodDescription {
            headline: format!("Gated by {}: no attempts yet.", listed(&gates, 4)),
            next: format!("It enters activeQ when {them} removed."),
        };
    }

    PodDescription {
        headline: format!("Blocked by {plugin} at PreEnqueue."),
        next: match registered_events(view, row).into_iter().find_map(|registration| registration.description)
        {
            Some(registration) => format!("Can be requeued by: {registration}."),
            None => format!("{plugin} must allow it."),
        },
    }
}

fn waiting(view: &View, row: &WaitingRow) -> PodDescription {
    let plugins: Vec<&str> = row.plugins.iter().map(|(plugin, _)| plugin.as_ref()).collect();
    let deadline = row.plugins.iter().map(|(_, deadline)| *deadline).min();
    let headline =
        format!("It is reserved on {} and is held at Permit by {}.", row.node, listed(&plugins, 4));
    let next = match deadline {
        Some(at) => format!(
            "Each plugin must allow it; the first times out in {}.",
            human_duration(at.saturating_since(view.now))
        ),
        None => String::from("Each plugin must allow it."),
    };
    PodDescription { headline, next }
}

fn rejectors(row: &QueueRow) -> Vec<&str> {
    let plugins = row.unschedulable_plugins.iter().chain(&row.pending_plugins);
    plugins.map(AsRef::as_ref).filter(|name| !name.is_empty()).collect()
}

fn by_plugins(row: &QueueRow) -> String {
    let plugins = rejectors(row);
    if plugins.is_empty() { String::new() } else { format!(" by {}", listed(&plugins, 4)) }
}

/// Explains briefly why the head of activeQ is first.
pub fn first_in_queue(view: &View) -> String {
    let mut rows = view.active_q.iter();
    let Some(first) = rows.next() else { return String::from("activeQ is empty") };
    let Some(second) = rows.next() else { return String::from("the only pod in activeQ") };

    let a = first.pod.priority();
    let b = second.pod.priority();
    if a > b {
        return format!("priority {a} before {b}");
    }
    if a < b {
        // An out-of-tree QueueSort plugin uses a different order.
        return String::from("first by the profile's QueueSort plugin");
    }

    let earlier = second.since.saturating_since(first.since);
    if earlier.is_zero() {
        format!("same priority {a}, same time")
    } else if earlier.as_millis() == 0 {
        format!("same priority {a}, queued first")
    } else {
        format!("same priority {a}, queued {} earlier", human_duration(earlier))
    }
}
