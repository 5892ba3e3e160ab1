//! The page for the answer that a session has found about a pod, a workload or a node.

use schedscope_analysis::document::Document;
use schedscope_analysis::explain::{ExplainReport, write_history};
use schedscope_analysis::placement::{PlacementReport, StepEvent};
use schedscope_analysis::warnings;
use schedscope_api::NamespacedName;
use schedscope_session::{Explained, HistorySubject};

use super::evaluation::{open_key, staleness_notice};
use super::page::Page;
use super::{attempt, input};
use crate::action::Action;
use crate::chrome::time_of_day;
use crate::overlays::fixes::connection;
use crate::panes::{Cx, predicted};
use crate::theme::Role;

/// Maximum number of events that are listed. A page scrolls, so it has more than the command line.
pub(super) const MAX_EVENTS: usize = 200;

/// Which part of a pod's `explain` report has been added to the page.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Shown {
    Nothing,
    /// The report on its present state, which an evaluation can follow.
    Present,
    /// The real decision, or all that is known of a pod that no longer exists.
    Decision,
}

/// Adds what the session has found about a pod.
pub(super) fn pod(page: &mut Page, key: &NamespacedName, subject: &HistorySubject, cx: &Cx<'_>) -> Shown {
    let result = explained(subject, cx).map(|explained| &explained.result);
    let Some(pod) = cx.view.scheduler.pods.get(key) else {
        if result.is_none() {
            return Shown::Nothing;
        }
        report(page, subject, cx);
        return Shown::Decision;
    };

    match result {
        Some(Ok(ExplainReport::Past(past))) if pod.is_assigned() => {
            report(page, subject, cx);
            if past.cycle.is_some() { Shown::Decision } else { Shown::Present }
        }
        Some(Ok(ExplainReport::Past(_))) => {
            report(page, subject, cx);
            page.heading("prediction at this position");
            Shown::Nothing
        }
        // The evaluation that follows compares the nodes.
        Some(Ok(ExplainReport::Present(present)))
            if pod.is_assigned() && present.explanation.against.is_none() =>
        {
            report(page, subject, cx);
            Shown::Present
        }
        Some(Err(_)) => {
            report(page, subject, cx);
            Shown::Nothing
        }
        Some(Ok(ExplainReport::Present(_))) | None => Shown::Nothing,
    }
}

fn explained<'c>(subject: &HistorySubject, cx: &Cx<'c>) -> Option<&'c Explained> {
    cx.view.explained.as_deref().filter(|explained| explained.subject == *subject)
}

/// Adds the report on a subject, or why there is none.
pub(super) fn report(page: &mut Page, subject: &HistorySubject, cx: &Cx<'_>) {
    let Some(explained) = explained(subject, cx) else {
        return staleness_notice(page, None, cx);
    };

    match &explained.result {
        Ok(found) => {
            write_end(page, found, explained, cx);
            input::write_report(page, found);
            write_sequel(page, found, cx);
        }
        Err(error) => {
            page.text(
                format!("Nothing to explain: {}.", error.to_string().trim_end_matches('.')),
                Role::Warning,
            );
            if predicted::has_real_history(cx.view) {
                page.text("No decision of the cluster's scheduler was observed.", Role::Muted);
            }
        }
    }
    let summary = explained.result.as_ref().ok().map(|found| &found.explanation().diagnosis);
    match summary.and_then(|summary| summary.placement.as_ref()).filter(|it| it.cause.is_some()) {
        Some(placement) => write_keys(page, placement, explained, cx),
        None => explained.notices.iter().for_each(|notice| page.text(format!("{notice}."), Role::Muted)),
    }

    // The command line has no key to try them with, and plain mode prints its report.
    if let Some(cycle) = &explained.cycle
        && !cx.keymap.bindings().is_empty()
    {
        attempt::weight_changes(page, &cycle.trace, cx);
    }
    if let Some(events) = &explained.events {
        page.heading("history");
        page.report(|out| {
            let report =
                Document::build(out.detail(), |out| write_history(out, &events.explanation, MAX_EVENTS));
            warnings::write_qualified(out, report, &events.warnings);
        });
    }

    if explained.at != cx.view.now || explained.position.index != cx.view.position.index {
        let time = time_of_day(explained.at);
        let key = open_key(cx);
        page.text(format!("As of {time}. Press {key} to refresh."), Role::Muted);
    }
}

/// Adds the key hints for investigating an unmet placement rule: stepping the binding, and searching for fixes.
fn write_keys(page: &mut Page, placement: &PlacementReport, explained: &Explained, cx: &Cx<'_>) {
    if let (Some(step), Some(pod)) = (&placement.step, &explained.pod)
        && step.cycle_of.as_ref() == Some(pod)
    {
        let what = if step.kind == StepEvent::Bound { "that binding" } else { "the last binding before it" };
        page.text(format!("{} steps {what}, of {}.", cx.key(Action::StepPhase), pod.name), Role::Muted);
    }
    page.text(format!("{} searches for fixes.", cx.key(Action::Fix)), Role::Muted);
}

/// Adds the status with which a pod has ended. A watch reports only its deletion.
fn write_end(page: &mut Page, found: &ExplainReport, explained: &Explained, cx: &Cx<'_>) {
    if let (ExplainReport::Past(past), Some(pod)) = (found, &explained.pod)
        && !past.explanation.events.is_empty()
        && input::end(page, pod, cx)
    {
        page.heading("history");
    }
}

/// Adds what the command line prints as the next command.
fn write_sequel(page: &mut Page, found: &ExplainReport, cx: &Cx<'_>) {
    match found {
        ExplainReport::Past(past) => {
            if let Some((pod, at)) = &past.related {
                page.text(format!("Next: :goto {} and :explain {pod}", at.to_rfc3339_nanos()), Role::Muted);
            }
        }
        ExplainReport::Present(present) => {
            if let Some(reason) = &present.not_rebuilt {
                page.text(reason.to_string(), Role::Muted);
            }
            if let Some(step) = &present.next_step {
                page.report(|out| out.command("Next", 0, &step.command, &connection(cx.view)));
            }
        }
    }
}
