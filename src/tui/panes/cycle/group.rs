//! Tree rows for a pod group's cycle: its placements and each member's result in them.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};
use schedscope_analysis::wording;
use tui_tree_widget::TreeItem;

use schedscope_analysis::traces;
use schedscope_scheduler::framework::Code;
use schedscope_scheduler::pod_group_trace::{
    GroupOutcome, GroupTrace, MemberTrial, MemberVerdict, PlacementTrace,
};

use super::{Item, RowId, TreeDrawer};
use crate::panes::Cx;
use crate::theme::Role;
use crate::widgets::text;

/// Maximum group size for showing one symbol per member.
const N_SIGNS: usize = 24;

const fn outcome_role(group: &GroupTrace) -> Role {
    match &group.outcome {
        GroupOutcome::InProgress => Role::Text,
        GroupOutcome::Scheduled => Role::StatusSuccess,
        GroupOutcome::WaitingOnPreemption { .. } => Role::StatusWait,
        GroupOutcome::Unschedulable { .. } => Role::StatusUnschedulable,
        GroupOutcome::Error { .. } => Role::StatusError,
    }
}

fn code_of(verdict: &MemberVerdict) -> Code {
    match verdict {
        MemberVerdict::Fits { permit, .. } => permit.code(),
        MemberVerdict::NeedsPreemption { .. } => Code::Pending,
        MemberVerdict::Rejected { .. } => Code::Unschedulable,
        MemberVerdict::Error { .. } => Code::Error,
    }
}

/// Draws the group's status line: its name, a symbol per member of the chosen or latest placement, and its
/// outcome.
pub(super) fn render_status(area: Rect, buf: &mut Buffer, group: &GroupTrace, cx: &Cx<'_>) {
    let style = |role| cx.theme.style(role);
    let mut spans = vec![
        Span::styled("group ", style(Role::Muted)),
        text::span(group.group.to_string(), style(Role::Name)),
        Span::raw(" "),
    ];

    let run = group.schedule_run();
    let placement = run.and_then(|run| {
        let chosen = run.placements.iter().find(|placement| run.chosen.as_ref() == Some(&placement.name));
        chosen.or_else(|| run.placements.last())
    });
    let members = placement.map_or(&[][..], |placement| placement.members.as_slice());

    if group.members.len() <= N_SIGNS {
        for index in 0..group.members.len() {
            spans.push(match members.get(index) {
                Some(member) => {
                    let code = code_of(&member.verdict);
                    Span::styled(cx.glyphs.code(code), cx.theme.code(code))
                }
                None if index == members.len() && group.outcome == GroupOutcome::InProgress => {
                    Span::styled(cx.glyphs.next, style(Role::Accent))
                }
                None => Span::styled(cx.glyphs.dot, style(Role::Muted)),
            });
        }
        spans.push(Span::raw(" "));
    }

    spans.push(text::span(traces::group_status_line(group), style(outcome_role(group))));
    if let Some(next) = group.next {
        spans.push(Span::styled(format!(" {} then {next}", cx.glyphs.dot), style(Role::Muted)));
    }

    let width = area.width.saturating_sub(2);
    text::put_line(buf, area.x + 1, area.y, width, &Line::from(spans), cx.glyphs);
}

pub(super) fn group_row(drawer: &TreeDrawer<'_>, group: &GroupTrace) -> Option<Item> {
    let mut children = Vec::new();
    if let Some(run) = group.schedule_run() {
        for (index, placement) in run.placements.iter().enumerate() {
            if placement.name.is_empty() {
                children.extend(member_rows(drawer, group, index, placement, 1));
            } else {
                children.extend(placement_row(drawer, group, index, placement));
            }
        }
    }

    let n_more = group.runs.len().saturating_sub(1);
    if n_more > 0 {
        let note = format!("{} to find preemption victims", wording::counted(n_more, "trial"));
        let spans = vec![Span::styled(note, drawer.style(Role::Muted))];
        children.push(TreeItem::new_leaf(RowId::Search, drawer.line(spans, 1)));
    }

    for pod in &group.victims {
        let spans = vec![
            text::span(pod.to_string(), drawer.style(Role::Name)),
            Span::styled("  victim", drawer.style(Role::Muted)),
        ];
        let line = drawer.line(spans, 1);
        children.push(TreeItem::new_leaf(RowId::GroupVictim(pod.clone()), line));
    }

    let name = group.group.to_string();
    if drawer.find.is_on() && children.is_empty() && !drawer.find.matches([name.as_str()]) {
        return None;
    }

    let role = outcome_role(group);
    let mut spans = vec![Span::styled("group ", drawer.style(Role::Strong))];
    spans.extend(drawer.find.spans(&name, drawer.style(Role::Name), drawer.cx));
    spans.push(text::span(format!("  {}", traces::group_status_line(group)), drawer.style(role)));
    TreeItem::new(RowId::Group, drawer.line(spans, 0), children).ok()
}

fn placement_row(
    drawer: &TreeDrawer<'_>,
    group: &GroupTrace,
    index: usize,
    placement: &PlacementTrace,
) -> Option<Item> {
    let children = member_rows(drawer, group, index, placement, 2);
    if drawer.find.is_on() && children.is_empty() && !drawer.find.matches([placement.name.as_ref()]) {
        return None;
    }

    let run = group.schedule_run()?;
    let is_chosen = run.chosen.as_ref() == Some(&placement.name);
    let sign = if is_chosen { drawer.cx.glyphs.winner } else { " " };
    let style = drawer.style(if is_chosen { Role::Winner } else { Role::Name });

    let total = run.scores.as_ref().and_then(|(names, outcome)| {
        let at = names.iter().position(|name| *name == placement.name)?;
        outcome.totals.get(at)
    });
    let mut note = format!("  {}", wording::counted(placement.n_nodes, "node"));
    if let Some(total) = total {
        note.push_str(&format!(", total {total}"));
    }

    let spans = vec![
        Span::styled(format!("{sign} "), style),
        text::span(&placement.name, style),
        Span::styled(note, drawer.style(Role::Muted)),
        text::span(format!("  {}", traces::placement_verdict(placement)), drawer.style(Role::Text)),
    ];
    TreeItem::new(RowId::Placement(index), drawer.line(spans, 1), children).ok()
}

fn member_rows(
    drawer: &TreeDrawer<'_>,
    group: &GroupTrace,
    placement: usize,
    trace: &PlacementTrace,
    depth: usize,
) -> Vec<Item> {
    let tried = trace.members.iter().filter_map(|member| member_row(drawer, placement, member, depth));
    tried.chain(pending_member_rows(drawer, group, placement, trace, depth)).collect()
}

/// Builds rows for the members not yet evaluated in the placement in progress.
fn pending_member_rows(
    drawer: &TreeDrawer<'_>,
    group: &GroupTrace,
    placement: usize,
    trace: &PlacementTrace,
    depth: usize,
) -> Vec<Item> {
    if trace.status.is_some() {
        return Vec::new();
    }

    let rest = group.members.iter().skip(trace.members.len());
    let rows = rest.enumerate().filter_map(|(index, member)| {
        let name = member.pod.to_string();
        let is_next = index == 0;
        let (sign, status) =
            if is_next { (drawer.cx.glyphs.next, "  in progress") } else { (" ", "  not started") };
        if !drawer.find.matches([name.as_str(), status]) {
            return None;
        }

        let role = if is_next { Role::Accent } else { Role::Muted };
        let mut spans = vec![Span::styled(format!("{sign} "), drawer.style(role))];
        spans.extend(drawer.find.spans(&name, drawer.style(Role::Name), drawer.cx));
        spans.push(Span::styled(status, drawer.style(role)));
        let id = RowId::Member(placement, member.pod.clone());
        Some(TreeItem::new_leaf(id, drawer.line(spans, depth)))
    });
    rows.collect()
}

fn member_row(drawer: &TreeDrawer<'_>, placement: usize, member: &MemberTrial, depth: usize) -> Option<Item> {
    let name = member.pod.to_string();
    let verdict = traces::member_verdict(&member.verdict);
    if !drawer.find.matches([name.as_str(), verdict.as_str()]) {
        return None;
    }
    let code = code_of(&member.verdict);
    let mut spans =
        vec![Span::styled(format!("{} ", drawer.cx.glyphs.code(code)), drawer.cx.theme.code(code))];
    spans.extend(drawer.find.spans(&name, drawer.style(Role::Name), drawer.cx));
    spans.push(text::span(format!("  {verdict}"), drawer.style(Role::Muted)));
    let line = drawer.line(spans, depth);
    Some(TreeItem::new_leaf(RowId::Member(placement, member.pod.clone()), line))
}
