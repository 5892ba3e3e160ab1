//! The details page for a change of the session.

use schedscope_debugger::changes::ChangeView;

use super::page::Page;
use crate::change_report;
use crate::overlays::fixes::connection;
use crate::panes::Cx;
use crate::theme::Role;

pub(super) fn change(page: &mut Page, change: Option<&ChangeView>, cx: &Cx<'_>) {
    let Some(change) = change else { return page.text("This branch has no such change.", Role::Muted) };

    page.text(&*change.description, Role::Strong);
    page.report(|out| change_report::write(out, change, &connection(cx.view)));
}
