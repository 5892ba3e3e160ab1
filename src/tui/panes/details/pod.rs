//! The details page for a pod: what would requeue it, the events since its last attempt, and its attempts.

use schedscope_analysis::traces;
use schedscope_analysis::traces::{DecisionMode, GangMemberState, PodLocation};
use schedscope_analysis::wording;
use schedscope_api::objects::Pod;
use schedscope_api::time::human_duration;
use schedscope_api::workload_name::apparent_owner;
use schedscope_api::{Kind, NamespacedName, Time};
use schedscope_scheduler::config::NotEvaluated;
use schedscope_scheduler::framework::{PodInfo, RequestOptions};
use schedscope_scheduler::pod_log::{Attempt, PodLog, VerdictClass};
use schedscope_scheduler::trace::CycleOutcome;
use schedscope_scheduler::view::{BindingRow, QueueRow, View};

use super::evaluation::open_key;
use super::page::Page;
use super::{input, object, pod_report};
use crate::action::Action;
use crate::panes::log::{outcome_role, outcome_text};
use crate::panes::{Cx, predicted};
use crate::resource_list::replicas_by_node;
use crate::theme::Role;

const N_EVENTS: usize = 8;
/// Maximum number of distinct verdicts shown per attempt.
const N_VERDICTS: usize = 6;
const N_MEMBERS: usize = 20;

pub(super) fn pod(page: &mut Page, key: &NamespacedName, cx: &Cx<'_>) {
    let view = &cx.view.scheduler;
    let has_cause = view.pods.get(key).is_some_and(|pod| input::cause(page, pod, cx));
    if let Some(pod) = view.foreign_pods.get(key) {
        let reason = NotEvaluated::new(&pod.spec.scheduler_name, view.profiles.names());
        page.text(format!("Waiting for another scheduler and not evaluated: {reason}."), Role::Warning);
        page.item("profiles", view.listeners.keys().map(AsRef::as_ref).collect::<Vec<&str>>().join(", "));
        input::warnings(page, pod, cx);
        input::evidence(page, pod, cx);
        pod_report::write(page, key, cx);
        return;
    }

    let Some(location) = traces::locate_pod(view, key) else {
        if !input::end(page, key, cx) {
            page.text(why_not_found(view, key), Role::Muted);
        }
        pod_report::write(page, key, cx);
        events(page, key, cx);
        return;
    };

    let pod = location.pod();
    input::warnings(page, pod, cx);
    let mut has_chart = input::evidence(page, pod, cx);

    let is_blocked = cx.view.live.is_some() && view.nodes.is_empty() && !pod.is_assigned();
    if is_blocked && let Some(why) = crate::input::why_unknown(cx.view, Kind::Node) {
        page.text(format!("Not evaluated. {why}"), Role::Text);
    } else if let Some(description) = traces::describe_pod(view, key, predicted::current_decision(cx)) {
        let role = match location {
            _ if has_cause => Role::Text,
            PodLocation::Unschedulable(row) if row.gated_by.is_none() => Role::StatusUnschedulable,
            PodLocation::Assigned(..) => Role::StatusSuccess,
            PodLocation::Waiting(_) => Role::StatusWait,
            _ => Role::Text,
        };
        page.text(description.headline, role);

        // Show why the pod is pending before what would unblock it.
        let last = view.pod_logs.get(key).and_then(|log| log.attempts.back());
        if !has_chart
            && let PodLocation::Unschedulable(_) = location
            && let Some(attempt) = last
        {
            histogram(page, attempt);
            has_chart = true;
        }
        page.text(description.next, Role::Text);
    }

    if matches!(location, PodLocation::Assigned(..)) {
        replicas(page, pod, cx);
    }

    if pod.has_deferred_resize() {
        if predicted::observes(cx) {
            page.text("Predictions for a resize are not compared with the cluster.", Role::Muted);
        } else if cx.view.live.is_none() || cx.view.fork_view.is_some() {
            page.text("A simulated kubelet never completes a resize.", Role::Muted);
        }
    }

    // The chart and the last message already state the result of a failed cycle.
    let is_stated = has_chart && matches!(location, PodLocation::Unschedulable(_));
    if !is_stated
        && let Some(cycle) = &view.cycle
        && cycle.pod_key() == *key
    {
        let verdict = traces::cycle_status_line(cycle, predicted::cycle_decision(cycle.number, cx));
        page.text(format!("Cycle {}: {}.", cycle.number, verdict.trim_end_matches('.')), Role::Text);
    }

    if let Some(message) = last_message(&location, pod, cx) {
        page.heading("last message");
        page.text(message, Role::Text);
    }
    input::agreeing_verdict(page, pod, cx);

    if let PodLocation::Binding(row) = location {
        binding(page, row, view);
    }
    group(page, pod, view);

    // A pod without a node is explained by the scheduler, and one with a node by its kubelet.
    let is_assigned = matches!(location, PodLocation::Assigned(..));
    if is_assigned {
        pod_report::write(page, key, cx);
    }

    // Plain mode has no footer that would offer these.
    if cx.shown.is_empty() && location.queue_row().is_some() {
        let key = open_key(cx);
        let fix = cx.key(Action::Fix);
        page.text(format!("{key} runs every plugin on every node; {fix} suggests fixes."), Role::Muted);
    }

    let log = view.pod_logs.get(key).map(AsRef::as_ref);
    if let Some(log) = log {
        if location.queue_row().is_some() {
            since_last_attempt(page, log, view);
        }
        attempts(page, log, has_chart, cx);
    }
    if let Some(row) = location.queue_row() {
        registered_events(page, view, row);
    }

    page.heading("pod");
    page.item("name", key.to_string());
    let class = match pod.spec.priority_class_name.as_str() {
        "" => String::new(),
        class => format!(" ({class})"),
    };
    page.item("priority", format!("{}{class}", pod.priority()));

    let info = info_of(view, pod);
    let requests = info.map(|info| traces::requests(info).join(", ")).unwrap_or_else(|| declared(pod, view));
    page.item("requests", if requests.is_empty() { String::from("nothing") } else { requests });
    for rule in traces::rules(pod) {
        page.item(rule.kind, rule.text);
    }
    if pod.spec.preemption_policy.as_deref() == Some("Never") {
        page.item("preemption", "never preempts");
    }

    if let Some(row) = location.queue_row() {
        page.item("attempts", row.attempts.to_string());
        page.item("in the queue", human_duration(view.now.saturating_since(row.since)));
        let label = if predicted::observes(cx) { "predicted node" } else { "nominated to" };
        page.item(label, row.nominated_node.as_deref().unwrap_or_default());
    }

    object::named_by(page, pod, cx);
    page.item("created", pod.metadata.creation_timestamp.map(Time::to_rfc3339).unwrap_or_default());
    if let Some(owner) = pod.metadata.controller() {
        page.item("owner", format!("{} {}", owner.kind, owner.name));
    }

    if !is_assigned {
        pod_report::write(page, key, cx);
    }
    events(page, key, cx);
}

/// Adds where the replicas of a bound pod's workload are, if it has several.
fn replicas(page: &mut Page, pod: &Pod, cx: &Cx<'_>) {
    const MAX_NAMED: usize = 8;

    let by_node = replicas_by_node(pod, cx.view);
    if by_node.values().sum::<usize>() > 1 {
        let counts: Vec<String> =
            by_node.iter().map(|(node, n_pods)| format!("{n_pods} on {node}")).collect();
        page.text(
            format!("Pods of {}: {}.", apparent_owner(pod), wording::listed(&counts, MAX_NAMED)),
            Role::Text,
        );
    }
}

/// Returns the message of the last attempt, from the queue or from the PodScheduled condition, unless it is
/// shown as the cluster's verdict.
fn last_message(location: &PodLocation<'_>, pod: &Pod, cx: &Cx<'_>) -> Option<String> {
    if let Some(message) = location.queue_row().and_then(|row| row.message.as_ref()) {
        return Some(message.to_string());
    }
    let condition = pod.condition("PodScheduled").filter(|condition| condition.status == "False")?;
    let is_from_cluster =
        cx.view.input.verdict(pod).is_some_and(|it| it.recorded.message == condition.message);
    (!condition.message.is_empty() && !is_from_cluster).then(|| condition.message.clone())
}

/// Returns the pod's `PodInfo` from the current cycle or from its node, if available.
fn info_of<'v>(view: &'v View, pod: &Pod) -> Option<&'v PodInfo> {
    let in_cycle =
        view.cycle.as_ref().map(|cycle| cycle.pod_info.as_ref()).filter(|info| info.uid() == pod.uid());
    in_cycle.or_else(|| {
        let at = view.nodes.binary_search_by(|node| node.name().cmp(&pod.spec.node_name)).ok()?;
        let node = view.nodes.get(at)?;
        node.pods().iter().map(AsRef::as_ref).find(|info| info.uid() == pod.uid())
    })
}

/// Formats the requests of a pod that has no `PodInfo` yet.
fn declared(pod: &Pod, view: &View) -> String {
    let options = RequestOptions::from_gates(&view.gates);
    traces::requests(&PodInfo::with_options(std::sync::Arc::new(pod.clone()), options)).join(", ")
}

fn ago(view: &View, at: Time) -> String {
    format!("{} ago", human_duration(view.now.saturating_since(at)))
}

/// Adds what the pod is waiting for in PreBind, and the remaining timeout.
fn binding(page: &mut Page, row: &BindingRow, view: &View) {
    for wait in &row.waits {
        page.heading(format!("{} waits for", wait.plugin));
        for description in &wait.operations {
            page.text(description.clone(), Role::Text);
        }
        if let Some(until) = wait.until {
            page.item("times out in", human_duration(until.saturating_since(view.now)));
        }
        if let Some(next) = wait.next_poll {
            page.item("next check in", human_duration(next.saturating_since(view.now)));
        }
    }
}

/// Explains why a pod is in none of the scheduler's queues or nodes.
pub(super) fn why_not_found(view: &View, key: &NamespacedName) -> String {
    match view.pods.get(key) {
        Some(pod) if pod.is_assigned() => {
            format!("It is bound to {}, which does not exist.", pod.spec.node_name)
        }
        Some(_) => String::from("It has no node and is not in any queue of this scheduler."),
        None => String::from("Pod not found: it was deleted or has terminated."),
    }
}

/// Adds the registered events of the plugins that rejected or gated the pod.
fn registered_events(page: &mut Page, view: &View, row: &QueueRow) {
    let registered_events = traces::registered_events(view, row);
    let listening: Vec<_> =
        registered_events.iter().filter(|registration| !registration.plugin.is_empty()).collect();
    if listening.is_empty() || view.listeners.is_empty() {
        return;
    }
    page.heading("events registered by its plugins");
    for registration in listening {
        let events = if registration.events.is_empty() {
            String::from("none")
        } else {
            registration.events.join(", ")
        };
        page.item(registration.plugin.to_string(), events);
    }
}

/// Adds the events since the last attempt and their results, newest first.
fn since_last_attempt(page: &mut Page, log: &PodLog, view: &View) {
    let mut lines = traces::since_last_attempt(view, log);
    if log.attempts.is_empty() && lines.is_empty() {
        return;
    }

    page.heading(if log.attempts.is_empty() { "since it was queued" } else { "since its last attempt" });
    if lines.is_empty() {
        page.text("No registered event has occurred.", Role::Muted);
    }

    lines.reverse();
    for line in lines {
        let role = if line.has_moved { Role::StatusSuccess } else { Role::Text };
        page.item_in(ago(view, line.at), line.text, role);
        for (plugin, hint, reason) in line.hints {
            let role = if hint == "Skip" { Role::Muted } else { Role::Text };
            page.note(format!("{plugin} {hint}: {reason}"), role);
        }
    }

    if log.n_older_moves > 0 {
        page.text(format!("Earlier events no longer kept: {}.", log.n_older_moves), Role::Muted);
    }
}

/// Adds the attempts, newest first, each with its differences from the previous one. The newest has a chart
/// unless the page already has one.
fn attempts(page: &mut Page, log: &PodLog, has_chart: bool, cx: &Cx<'_>) {
    let view = &cx.view.scheduler;
    if log.attempts.is_empty() && log.in_progress.is_none() {
        return;
    }

    page.heading("attempts and changes");
    if let Some(trigger) = &log.in_progress {
        page.item_in("now", format!("triggered by {}", traces::triggered_by(trigger)), Role::Accent);
    }

    for (index, attempt) in log.attempts.iter().enumerate().rev() {
        let before = index.checked_sub(1).and_then(|before| log.attempts.get(before));
        let description = traces::describe_attempt(attempt, before.map(AsRef::as_ref));
        page.title(vec![
            (format!("cycle {}", attempt.number), Role::Strong),
            (format!(" (attempt {})", attempt.attempt), Role::Text),
            (format!(" {} ", cx.glyphs.dot), Role::Muted),
            (ago(view, attempt.started), Role::Text),
            (format!(" {} ", cx.glyphs.dot), Role::Muted),
            (
                short_outcome(&attempt.outcome, predicted::cycle_decision(attempt.number, cx)),
                outcome_role(&attempt.outcome),
            ),
        ]);
        page.note(format!("by {}", description.trigger), Role::Muted);

        if !has_chart && index + 1 == log.attempts.len() {
            histogram(page, attempt);
        }
        for difference in description.differences {
            let role = if difference.is_now_feasible { Role::Winner } else { Role::Accent };
            page.note(format!("{} {}", cx.glyphs.next, difference.text), role);
        }
    }

    if log.n_older_attempts > 0 {
        page.text(format!("Older attempts no longer kept: {}.", log.n_older_attempts), Role::Muted);
    }
}

/// Adds bars with the node count of each verdict.
fn histogram(page: &mut Page, attempt: &Attempt) {
    let Some(verdicts) = &attempt.verdicts else { return };
    let counts = verdicts.counts();
    let total = counts.iter().map(|(_, n)| n).sum();
    for (class, n) in counts.iter().take(N_VERDICTS) {
        let role = if **class == VerdictClass::Feasible { Role::StatusSuccess } else { Role::Text };
        page.count(*n, total, traces::verdict(class), role);
    }
    let rest: usize = counts.iter().skip(N_VERDICTS).map(|(_, n)| n).sum();
    if rest > 0 {
        page.count(rest, total, "others", Role::Muted);
    }
}

/// Adds the pod's group: its quorum and which members are waiting or blocking.
pub(super) fn group(page: &mut Page, pod: &Pod, view: &View) {
    let Some(gang) = traces::gang(view, pod) else { return };
    page.heading("pod group");
    page.text(traces::gang_headline(&gang), Role::Text);
    for member in gang.members.iter().take(N_MEMBERS) {
        let (location, role) = match &member.state {
            GangMemberState::Bound(node) => (format!("bound to {node}"), Role::StatusSuccess),
            GangMemberState::Binding(node) => (format!("binding to {node}"), Role::StatusSuccess),
            GangMemberState::Waiting(node) => (format!("waiting at Permit, {node}"), Role::StatusWait),
            GangMemberState::InCycle => (String::from("being scheduled"), Role::Accent),
            GangMemberState::Pending(why) => (why.clone(), Role::StatusUnschedulable),
        };
        page.item_in(member.pod.name.to_string(), location, role);
    }
    page.more(gang.members.len(), N_MEMBERS);
}

pub(super) fn short_outcome(outcome: &CycleOutcome, decision: DecisionMode) -> String {
    let mood = if decision == DecisionMode::Predicted { "would be " } else { "" };
    match outcome {
        CycleOutcome::Unschedulable { nominated_node: Some(node), .. } => {
            format!("{mood}nominated to {node}")
        }
        CycleOutcome::Unschedulable { .. } => format!("{mood}unschedulable"),
        other => outcome_text(other, decision),
    }
}

/// Adds the simulated kubelet and controller events for an object.
pub(super) fn controller_events(page: &mut Page, kind: &str, key: &NamespacedName, cx: &Cx<'_>) {
    let Some(controllers) = &cx.view.controllers else { return };
    let controller_events: Vec<_> = controllers
        .events
        .iter()
        .rev()
        .filter(|event| event.kind == kind && event.object == *key)
        .take(N_EVENTS)
        .collect();
    if !controller_events.is_empty() {
        page.heading("controller events");
        for event in controller_events {
            page.item(ago(&cx.view.scheduler, event.at), format!("{}: {}", event.reason, event.note));
        }
    }
}

/// Adds the pod's controller events and the Events that the scheduler emitted for it.
fn events(page: &mut Page, key: &NamespacedName, cx: &Cx<'_>) {
    let view = &cx.view.scheduler;
    controller_events(page, "Pod", key, cx);
    let events: Vec<_> =
        view.events.iter().rev().filter(|event| event.regarding == *key).take(N_EVENTS).collect();
    if !events.is_empty() {
        page.heading(if cx.view.reads.is_some() { "events of this scheduler" } else { "events" });
        for event in events {
            page.item(ago(view, event.at), format!("{}: {}", event.reason, predicted::note(event, cx)));
        }
    }
}
