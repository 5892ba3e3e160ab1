//! The section of a details page that shows the CycleState, as the plugins describe it.

use schedscope_scheduler::framework::{CycleState, StateDescription, StateRow};
use schedscope_scheduler::trace::CycleTrace;

use super::page::Page;
use crate::panes::Cx;
use crate::theme::Role;

const HEADING: &str = "CycleState in this cycle";

/// Adds the entries of out-of-tree plugins in full, and then the summary of each other entry.
pub(super) fn overview(page: &mut Page, trace: &CycleTrace, cx: &Cx<'_>) {
    if trace.cycle_state.entries().next().is_none() {
        return;
    }
    page.heading(HEADING);
    let plugins = &cx.view.scheduler.out_of_tree_plugins;
    let (out_of_tree, in_tree): (Vec<_>, Vec<_>) =
        trace.cycle_state.entries().partition(|entry| plugins.iter().any(|it| it.name == entry.plugin()));
    for entry in out_of_tree {
        in_full(page, trace.describe(&entry));
    }
    for entry in in_tree {
        let StateDescription { key, summary, .. } = trace.describe(&entry);
        page.text(key, Role::Label);
        page.note(summary, Role::Text);
    }
}

/// Adds the entries of one plugin in full.
pub(super) fn of_plugin(page: &mut Page, trace: &CycleTrace, state: &CycleState, plugin: &str) {
    let mut entries = state.entries().filter(|entry| entry.plugin() == plugin).peekable();
    if entries.peek().is_some() {
        page.heading(HEADING);
    }
    for entry in entries {
        in_full(page, trace.describe(&entry));
    }
}

fn in_full(page: &mut Page, StateDescription { key, summary, rows }: StateDescription) {
    page.text(key, Role::Strong);
    if rows.is_empty() {
        page.note(summary, Role::Text);
    }
    // Only neighboring counts are comparable, so each run of them has its own scale.
    for run in rows.chunk_by(|a, b| a.count.is_some() && b.count.is_some()) {
        // A bar cannot show a negative number.
        let sizes: Option<Vec<usize>> = run.iter().map(|row| usize::try_from(row.count?).ok()).collect();
        let Some(sizes) = sizes else {
            run.iter().for_each(|row| page.code(&line(row)));
            continue;
        };
        let largest = sizes.iter().copied().max().unwrap_or_default();
        for (StateRow { label, value, .. }, size) in run.iter().zip(sizes) {
            let note = if value.is_empty() { String::new() } else { format!(" ({value})") };
            page.count(size, largest, format!("{label}{note}"), Role::Text);
        }
    }
}

fn line(StateRow { label, value, count, depth }: &StateRow) -> String {
    let indent = "  ".repeat(depth.saturating_add(1).min(8));
    match (count, value.as_str()) {
        (None, "") => format!("{indent}{label}"),
        (None, value) => format!("{indent}{label}: {value}"),
        (Some(count), value) => format!("{indent}{label}: {count} {value}"),
    }
}
