//! The page for what the cluster did with a pod or a workload, in an observed history.

use schedscope_analysis::assumed::Severity;
use schedscope_analysis::explain::counted;
use schedscope_analysis::explain::report::{Explanation, HistoryReport, TextFormat, render_comparison};
use schedscope_api::Time;
use schedscope_session::HistorySubject;

use super::evaluation::{open_key, staleness_notice};
use super::input;
use super::page::Page;
use crate::chrome::time_of_day;
use crate::panes::Cx;
use crate::theme::Role;

/// Number of the latest events that are listed. Of earlier ones, only evictions are.
const N_EVENTS: usize = 200;

/// Adds the report on a subject, or why there is none. Returns whether there is one.
pub(super) fn history(page: &mut Page, subject: &HistorySubject, cx: &Cx<'_>) -> bool {
    let Some(explained) = cx.view.explained.as_ref().filter(|explained| explained.subject == *subject) else {
        staleness_notice(page, None, cx);
        return false;
    };
    match &explained.result {
        Ok(Some(found)) => report(page, found, cx),
        Ok(None) => page.text("No decision of the cluster's scheduler was observed.", Role::Muted),
        Err(error) => page.text(format!("The history cannot be explained: {error}."), Role::Error),
    }
    if explained.at != cx.view.now {
        let (time, key) = (time_of_day(explained.at), open_key(cx));
        page.text(format!("As of {time}. Press {key} to refresh."), Role::Muted);
    }
    matches!(explained.result, Ok(Some(_)))
}

fn report(page: &mut Page, found: &HistoryReport, cx: &Cx<'_>) {
    let Explanation { diagnosis: summary, choice, against, eviction, .. } = &found.explanation;
    page.text(&summary.headline, if found.is_inconclusive { Role::Warning } else { Role::Strong });
    for remark in &summary.remarks {
        page.text(remark, Role::Text);
    }
    for warning in found.warnings.iter().filter(|warning| warning.severity < Severity::Note) {
        page.text(format!("{} {}", cx.glyphs.error, warning.message()), Role::Warning);
    }
    if let Some(against) = against {
        page.code(&render_comparison(against, TextFormat::Text));
    }
    if let Some(choice) = choice {
        let earlier = if eviction.is_some() { "it had been bound to " } else { "" };
        page.heading(format!("why {earlier}{}", choice.node));
        page.text(&choice.sentence, Role::Text);
    }
    input::funnel(page, summary);
    if let Some(message) = &summary.message {
        page.heading("scheduler's message");
        page.text(message, Role::Text);
    }
    events(page, &found.explanation);
    if let Some((pod, at)) = &found.related {
        page.text(format!("Next: :goto {} and :explain {pod}", at.to_rfc3339_nanos()), Role::Muted);
    }
}

fn events(page: &mut Page, explanation: &Explanation) {
    let n_earlier = explanation.events.len().saturating_sub(N_EVENTS);
    if !explanation.events.is_empty() {
        page.heading("events");
    }
    let (earlier, latest) = explanation.events.split_at(n_earlier);
    let evictions = earlier.iter().filter(|event| matches!(event.kind, "preempted" | "disrupted"));
    if n_earlier > 0 {
        page.text(
            format!("Of the first {}, only evictions are listed.", counted(n_earlier, "event")),
            Role::Muted,
        );
    }
    for event in evictions.chain(latest) {
        let time = Time::parse_rfc3339(&event.time).map_or_else(|| event.time.clone(), time_of_day);
        let pod = if event.pod == explanation.pod { String::new() } else { format!("{}: ", event.pod) };
        page.item(time, format!("{pod}{}", event.message));
    }
}
