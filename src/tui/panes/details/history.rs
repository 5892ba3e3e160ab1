//! The page for what the cluster did with a pod or a workload, in an observed history.

use schedscope_analysis::document::Document;
use schedscope_analysis::explain::report::{HistoryReport, write_history};
use schedscope_analysis::warnings;
use schedscope_session::HistorySubject;

use super::evaluation::{open_key, staleness_notice};
use super::page::Page;
use crate::chrome::time_of_day;
use crate::panes::Cx;
use crate::theme::Role;

/// Maximum number of events that are listed. A page scrolls, so it has more than the command line.
const MAX_EVENTS: usize = 200;

/// Adds the report on a subject, or why there is none. Returns whether there is one.
pub(super) fn history(page: &mut Page, subject: &HistorySubject, cx: &Cx<'_>) -> bool {
    let Some(explained) = cx.view.explained.as_ref().filter(|explained| explained.subject == *subject) else {
        staleness_notice(page, None, cx);
        return false;
    };
    match &explained.result {
        Ok(Some(found)) => report(page, found),
        Ok(None) => page.text("No decision of the cluster's scheduler was observed.", Role::Muted),
        Err(error) => page.text(format!("The history cannot be explained: {error}."), Role::Error),
    }
    if explained.at != cx.view.now {
        let time = time_of_day(explained.at);
        let key = open_key(cx);
        page.text(format!("As of {time}. Press {key} to refresh."), Role::Muted);
    }
    matches!(explained.result, Ok(Some(_)))
}

fn report(page: &mut Page, found: &HistoryReport) {
    page.report(|out| {
        let report = Document::build(out.detail(), |out| write_history(out, &found.explanation, MAX_EVENTS));
        warnings::write_qualified(out, report, &found.warnings);
        warnings::write_caveats(out, &found.warnings);
    });

    if let Some((pod, at)) = &found.related {
        page.text(format!("Next: :goto {} and :explain {pod}", at.to_rfc3339_nanos()), Role::Muted);
    }
}
