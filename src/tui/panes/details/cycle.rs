//! The details page for a whole scheduling cycle: the current one in full, an earlier one as a summary.

use schedscope_analysis::traces;
use schedscope_api::NamespacedName;
use schedscope_api::time::human_duration;
use schedscope_scheduler::trace::{CycleOutcome, CycleTrace};
use schedscope_scheduler::view::View;

use super::page::Page;
use super::{attempt, cycle_state, input, pod, preemption};
use crate::panes::cycle::pipeline;
use crate::panes::log::{outcome_role, outcome_text};
use crate::panes::{Cx, PaneId, names, predicted};
use crate::theme::Role;

pub(super) fn cycle(page: &mut Page, number: u64, cx: &Cx<'_>) {
    let view = &cx.view.scheduler;
    if let Some(trace) = view.cycle.as_ref().filter(|trace| trace.number == number) {
        return current(page, trace, cx);
    }
    let Some(line) = view.history.iter().find(|line| line.number == number) else {
        page.text("This cycle is no longer in the history: only the most recent are kept.", Role::Muted);
        return;
    };
    let outcome = outcome_text(&line.outcome, predicted::cycle_decision(number, cx));
    page.text(format!("{}: {outcome}", line.pod), outcome_role(&line.outcome));
    page.item("started", format!("{} ago", human_duration(view.now.saturating_since(line.started))));
    attempt_of(page, &line.pod, number, view);
}

fn current(page: &mut Page, trace: &CycleTrace, cx: &Cx<'_>) {
    let view = &cx.view.scheduler;
    let key = trace.pod_key();

    if cx.focused || !cx.shown.contains(&PaneId::Cycle) {
        let verdict = traces::cycle_status_line(trace, predicted::cycle_decision(trace.number, cx));
        page.text(format!("{key}: {verdict}."), outcome_role(&trace.outcome));
    }

    if let Some(pod) = view.pods.get(&key) {
        if matches!(trace.outcome, CycleOutcome::Unschedulable { nominated_node: None, .. }) {
            // The cluster may have changed since the cycle.
            if let Some(cause) = input::root_cause(pod, cx) {
                page.text(format!("Now: {cause}."), Role::StatusUnschedulable);
            }
        }
        input::warnings(page, pod, cx);
    }

    pod::group(page, &trace.pod_info.pod, view);
    if let Some(evidence) = trace.preemption().filter(|evidence| evidence.selected.is_some()) {
        page.heading("preemption");
        preemption::preemption(page, evidence, cx);
    }

    attempt::margins(page, trace);
    attempt::rejections(page, trace, cx);

    if !trace.outcome.is_final() {
        let phase = pipeline::current(trace);
        page.heading(phase.as_str());
        page.text(attempt::phase_description(phase), Role::Muted);
    }

    page.heading("pod");
    page.item("priority", names::priority(trace.pod_info.pod.priority()));
    page.item("requests", traces::requests(&trace.pod_info).join(", "));
    for rule in traces::rules(&trace.pod_info.pod) {
        page.item(rule.kind, rule.text);
    }

    attempt_of(page, &key, trace.number, view);
    cycle_state::overview(page, trace, cx);
}

/// Adds what triggered a finished cycle, and how it differs from the pod's previous one.
fn attempt_of(page: &mut Page, pod: &NamespacedName, number: u64, view: &View) {
    let found = view.pod_logs.get(pod).and_then(|log| traces::attempt_and_previous(log, number));
    let Some((attempt, before)) = found else { return };
    let description = traces::describe_attempt(attempt, before);
    page.item("attempt", attempt.attempt.to_string());
    page.item("trigger", description.trigger);
    // The matrix has the verdicts of the current cycle.
    if view.cycle.as_ref().is_none_or(|trace| trace.number != number) {
        page.item("nodes", description.verdicts);
    }

    if let Some(before) = before {
        page.heading(format!("changes since cycle {}", before.number));
        for difference in description.differences {
            let role = if difference.is_now_feasible { Role::Winner } else { Role::Accent };
            page.text(difference.text, role);
        }
    }
}
