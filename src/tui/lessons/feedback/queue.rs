//! Evidence about the scheduling queue: a pod's state, its attempts and the events that requeue it.

use schedscope_analysis::explain;
use schedscope_analysis::explain::DecisionMode;
use schedscope_api::{NamespacedName, Time};
use schedscope_scheduler::QueueMove;
use schedscope_scheduler::trace::CycleTrace;

use crate::lessons::answer::{Answer, display_name, normalize};
use crate::lessons::expression::LessonState;
use crate::lessons::script::object_name;

pub(super) fn cycle_result(trace: &CycleTrace) -> String {
    format!("Cycle {}: {}.", trace.number, explain::cycle_status_line(trace, DecisionMode::Applied))
}

pub(super) fn location(state: &LessonState, pod: &NamespacedName) -> String {
    let name = display_name(pod);
    if let Some(description) = explain::describe_pod(&state.view, pod, DecisionMode::Applied) {
        return format!("{name}: {}", description.headline);
    }
    match state.view.foreign_pods.get(pod) {
        Some(pod) => format!("{name} is in no queue: no profile is named {}.", pod.spec.scheduler_name),
        None if state.objects.pods.contains_key(pod) => format!("{name} is in no queue and on no node."),
        None => format!("Pod {name} does not exist."),
    }
}

/// Describes where a pod is, its group, and the last thing that happened to it.
pub(super) fn state(state: &LessonState, pod: &NamespacedName) -> Vec<String> {
    let mut lines = vec![location(state, pod)];
    let gang = state.objects.pods.get(pod).and_then(|pod| explain::gang(&state.view, pod));
    lines.extend(gang.as_ref().map(explain::gang_headline));
    // An event can requeue a gated pod only as far as PreEnqueue, so its hints explain nothing.
    let row = explain::locate_pod(&state.view, pod).and_then(|location| location.queue_row());
    if row.is_some_and(|row| row.gated_by.is_some()) {
        return lines;
    }
    match queueing_hints(state, pod).pop() {
        Some(line) => lines.push(line),
        None => lines.extend(state.last_attempt(pod).map(|trace| attempt(state, trace))),
    }
    lines
}

/// Lists a pod's attempts and the events since the last one.
pub(super) fn attempts(state: &LessonState, pod: &NamespacedName) -> Vec<String> {
    let traces = state.attempts.iter().filter(|trace| trace.pod_key() == *pod);
    let attempts: Vec<String> = traces.map(|trace| attempt(state, trace)).collect();
    [attempts, queueing_hints(state, pod), vec![location(state, pod)]].concat()
}

/// Describes when and why an attempt started, and its result.
fn attempt(state: &LessonState, trace: &CycleTrace) -> String {
    let log = state.view.pod_logs.get(&trace.pod_key());
    let logged = log.and_then(|log| explain::attempt_and_previous(log, trace.number));
    let trigger =
        logged.map(|(attempt, _)| format!(" ({})", explain::describe_attempt(attempt, None).trigger));
    format!(
        "Attempt {} at {}{}: {}.",
        trace.attempt,
        Answer::Time(trace.started.saturating_since(state.start)),
        trigger.unwrap_or_default(),
        explain::cycle_status_line(trace, DecisionMode::Applied)
    )
}

/// Lists the events since a pod's last attempt for which queueing hints were evaluated.
fn queueing_hints(state: &LessonState, pod: &NamespacedName) -> Vec<String> {
    let events = state
        .view
        .pod_logs
        .get(pod)
        .map(|log| explain::since_last_attempt(&state.view, log))
        .unwrap_or_default();
    let lines = events.iter().filter(|event| !event.hints.is_empty()).map(|event| {
        let hints =
            event.hints.iter().map(|(plugin, hint, reason)| format!("{plugin} returned {hint} ({reason})"));
        format!("{}. {}.", event.text, hints.collect::<Vec<_>>().join("; "))
    });
    lines.collect()
}

pub(super) fn popped(trace: &CycleTrace) -> String {
    format!(
        "Cycle {} pops {} (priority {}) from {}.",
        trace.number,
        display_name(&trace.pod_key()),
        trace.pod_info.pod.priority(),
        trace.popped_from.as_str()
    )
}

/// Explains why a cycle did not pop the pod in the answer.
pub(super) fn not_popped(state: &LessonState, trace: &CycleTrace, answer: &str) -> Option<Vec<String>> {
    let key = object_name(&normalize(answer));
    let mut lines = vec![state.last_attempt(&key).map_or_else(|| location(state, &key), |own| popped(own))];

    if let Some(pod) = state.objects.pods.get(&key) {
        let own = pod.priority();
        let other = trace.pod_info.pod.priority();
        if own >= other {
            lines.push(popped(trace));
        } else {
            let name = display_name(&key);
            lines = vec![format!(
                "{name} has priority {own}; cycle {} pops a pod with priority {other}.",
                trace.number
            )];
        }
    }

    Some(lines)
}

/// Explains why the event in the answer did not trigger a pod's last attempt.
pub(super) fn not_the_trigger(
    state: &LessonState,
    pod: &NamespacedName,
    answer: &str,
) -> Option<Vec<String>> {
    let trace = state.last_attempt(pod)?;
    let record = state.view.moves.iter().rev().filter(|record| record.pod == *pod).find(|record| {
        let (QueueMove::Entered { event, .. } | QueueMove::HintsEvaluated { event, .. }) = &record.entry;
        normalize(&event.label()) == normalize(answer)
    });

    let since_start = |time: Time| Answer::Time(time.saturating_since(state.start));
    Some(vec![match record {
        Some(record) => format!("At {}: {}.", since_start(record.at), record.text),
        None => format!(
            "Attempt {} starts at {}, and the queue has logged no {answer} event for {}.",
            trace.attempt,
            since_start(trace.started),
            display_name(pod)
        ),
    }])
}
