//! The sections of a live pod's page that `kubectl describe` has too: its containers and its real Events.

use schedscope_analysis::wording::counted;
use schedscope_api::time::format_age;
use schedscope_api::{NamespacedName, Time};
use schedscope_cluster::list::{ContainerReport, ContainerState, Termination};

use super::page::Page;
use crate::panes::Cx;
use crate::theme::Role;
use crate::unwatched;

const N_EVENTS: usize = 10;

/// Adds the containers and the Events, if the console shows the present of a live cluster.
pub(super) fn write(page: &mut Page, pod: &NamespacedName, cx: &Cx<'_>) {
    if cx.view.reads.is_none() {
        return;
    }
    let (report, gap) =
        unwatched::read(cx.view, "Its containers and Events", |reads| reads.pod_reports.get(pod));
    let Some(report) = report else { return page.text(gap.unwrap_or_default(), Role::Muted) };

    if !report.containers.is_empty() {
        page.heading("containers");
    }
    for report in &report.containers {
        container(page, report, cx);
    }

    page.heading("events in the cluster");
    match &report.events {
        Err(error) => page.text(format!("They cannot be read: {error}."), Role::Muted),
        Ok(events) if events.is_empty() => {
            page.text("None. Events expire after an hour by default.", Role::Muted)
        }
        Ok(events) => {
            for event in events.iter().take(N_EVENTS) {
                let repeats = if event.count > 1 { format!(" (x{})", event.count) } else { String::new() };
                let role = if event.is_warning { Role::Warning } else { Role::Text };
                let age = event.at.map(|at| ago(at, cx)).unwrap_or_default();
                page.item_in(age, format!("{}{repeats}: {}", event.reason, event.message), role);
            }
            page.more(events.len(), N_EVENTS);
        }
    }
}

fn container(page: &mut Page, report: &ContainerReport, cx: &Cx<'_>) {
    let (mut state, is_fine) = match &report.state {
        ContainerState::Waiting { reason, .. } => (with_reason("Waiting", reason), false),
        ContainerState::Running { since } => {
            let readiness = if report.is_ready { "ready" } else { "not ready" };
            let started = since.map(|at| format!(", started {}", ago(at, cx))).unwrap_or_default();
            (format!("Running, {readiness}{started}"), report.is_ready)
        }
        ContainerState::Terminated(end) => (termination("Terminated", end, cx), end.exit_code == 0),
    };
    if report.n_restarts > 0 {
        state +=
            &format!("; {}", counted(usize::try_from(report.n_restarts).unwrap_or(usize::MAX), "restart"));
    }

    let name = if report.is_init { format!("{} (init)", report.name) } else { report.name.clone() };
    page.item_in(name, state, if is_fine { Role::Text } else { Role::Warning });
    if let ContainerState::Waiting { message, .. } = &report.state {
        page.note(message, Role::Muted);
    }
    if let Some(end) = &report.last_termination {
        page.note(
            termination("Last termination", end, cx),
            if end.exit_code == 0 { Role::Text } else { Role::Warning },
        );
    }
}

fn termination(title: &str, end: &Termination, cx: &Cx<'_>) -> String {
    let when = end.at.map(|at| format!(", {}", ago(at, cx))).unwrap_or_default();
    format!("{}, exit code {}{when}", with_reason(title, &end.reason), end.exit_code)
}

fn with_reason(state: &str, reason: &str) -> String {
    if reason.is_empty() { state.to_owned() } else { format!("{state}: {reason}") }
}

fn ago(at: Time, cx: &Cx<'_>) -> String {
    format!("{} ago", format_age(cx.view.now.saturating_since(at)))
}
