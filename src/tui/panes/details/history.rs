//! The page for what happened to a pod or a workload in the history of a session.

use std::borrow::Cow;

use schedscope_analysis::document::Document;
use schedscope_analysis::explain::report::{HistoryReport, write_history};
use schedscope_analysis::warnings;
use schedscope_api::NamespacedName;
use schedscope_session::{Explained, HistorySubject};

use super::evaluation::{open_key, staleness_notice};
use super::input;
use super::page::Page;
use crate::chrome::time_of_day;
use crate::panes::{Cx, predicted};
use crate::theme::Role;

/// Maximum number of events that are listed. A page scrolls, so it has more than the command line.
const MAX_EVENTS: usize = 200;

/// Adds what the history has about a pod. Returns whether an evaluation at the current position should follow.
pub(super) fn pod(page: &mut Page, key: &NamespacedName, subject: &HistorySubject, cx: &Cx<'_>) -> bool {
    let pod = cx.view.scheduler.pods.get(key);
    if pod.is_none_or(|pod| !pod.is_assigned()) {
        // A watch reports the end of a pod as its deletion.
        if predicted::has_real_history(cx.view) && input::end(page, key, cx) {
            page.heading("history");
        }
        history(page, subject, cx);
        if pod.is_some() {
            page.heading("prediction at this position");
        }
        return pod.is_some();
    }

    match explained(subject, cx).map(|explained| &explained.result) {
        None | Some(Ok(None)) => true,
        Some(result) => {
            history(page, subject, cx);
            !matches!(result, Ok(Some(HistoryReport { cycle: Some(_), .. })))
        }
    }
}

/// Adds why a bound pod is evaluated in the present.
pub(super) fn why_not_rebuilt(
    page: &mut Page,
    key: &NamespacedName,
    subject: Option<&HistorySubject>,
    cx: &Cx<'_>,
) {
    if let Some(reason) = subject.and_then(|subject| explained(subject, cx)?.not_rebuilt.as_ref())
        && cx.view.scheduler.pods.get(key).is_some_and(|pod| pod.is_assigned() && !pod.is_static())
    {
        page.text(reason.to_string(), Role::Muted);
    }
}

fn explained<'c>(subject: &HistorySubject, cx: &Cx<'c>) -> Option<&'c Explained> {
    cx.view.explained.as_deref().filter(|explained| explained.subject == *subject)
}

/// Adds the report on a subject, or why there is none.
pub(super) fn history(page: &mut Page, subject: &HistorySubject, cx: &Cx<'_>) {
    let Some(explained) = explained(subject, cx) else {
        return staleness_notice(page, None, cx);
    };
    match &explained.result {
        Ok(Some(found)) => report(page, found, cx),
        Ok(None) => page.text("No decision of the cluster's scheduler was observed.", Role::Muted),
        Err(error) => page.text(format!("The history cannot be explained: {error}."), Role::Error),
    }
    if explained.at != cx.view.now {
        let time = time_of_day(explained.at);
        let key = open_key(cx);
        page.text(format!("As of {time}. Press {key} to refresh."), Role::Muted);
    }
}

fn report(page: &mut Page, found: &HistoryReport, cx: &Cx<'_>) {
    let mut explanation = Cow::Borrowed(&found.explanation);
    let pod = found.bound.as_ref().and_then(|pod| cx.view.scheduler.pods.get(&pod.key()));
    match pod.zip(cx.view.diagnoser.as_ref()).map(|(pod, diagnoser)| diagnoser.placement(pod)) {
        Some(Ok(Some(placement))) if placement.cause.is_some() => {
            explanation.to_mut().diagnosis.placement = Some(placement)
        }
        Some(Err(error)) => page.text(format!("The placement is not examined: {error}."), Role::Warning),
        Some(Ok(_)) | None => {}
    }

    page.report(|out| {
        let report = Document::build(out.detail(), |out| write_history(out, &explanation, MAX_EVENTS));
        warnings::write_qualified(out, report, &found.warnings);
        warnings::write_caveats(out, &found.warnings);
    });

    if let Some((pod, at)) = &found.related {
        page.text(format!("Next: :goto {} and :explain {pod}", at.to_rfc3339_nanos()), Role::Muted);
    }
}
