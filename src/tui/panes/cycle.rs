//! The cycle pane: the result so far of the current or last scheduling cycle, and a tree of its extension points and
//! plugins. In a pane that is too low for the tree to give an overview, the pipeline names the phases in one line.
//!
//! It draws the [`rows`] of an attempt. If the cycle is part of a pod group's cycle, the group is shown above it.

mod group;
mod meanwhile;
pub(super) mod pipeline;
mod plugin_rows;
mod preemption;
pub mod rows;

use std::sync::Arc;

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::style::Style;
use ratatui::text::{Line, Span, Text};
use ratatui::widgets::StatefulWidget;
use tui_tree_widget::{Tree, TreeItem, TreeState};

use schedscope_api::{Kind, NamespacedName, Str};
use schedscope_scheduler::framework::Code;
use schedscope_scheduler::framework::preemption::Candidate;
use schedscope_scheduler::pod_group_trace::GroupTrace;
use schedscope_scheduler::trace::{CycleOutcome, CycleTrace, Phase};
use schedscope_session::RunState;

use super::find::Find;
use super::sign::Sign;
use super::{Content, Cx, Outcome, Pane, PaneId, Request, Subject, log, names, predicted};
use crate::action::{Action, Context};
use crate::input;
use crate::prepared::{Freshness, Prepared};
use crate::theme::Role;
use crate::widgets::short_names::{shorten, shorten_within};
use crate::widgets::table::selection;
use crate::widgets::{frame, text};
use rows::{Count, CycleRows, PhaseRow, PluginRow, RowResult};

const PHASE_WIDTH: usize = 13;
/// Width of the plugin name column, if space allows.
const PLUGIN_WIDTH: usize = 18;
/// Width of that column in a pane of at least `FULL_NAMES_FROM` columns: the longest in-tree name.
const FULL_PLUGIN_WIDTH: usize = 31;
const FULL_NAMES_FROM: usize = 100;
/// Width of the pod name in the title until the pane's width is known. The minimum follows.
const POD_WIDTH: usize = 40;
const POD_WIDTH_MIN: usize = 8;
/// Minimum width for drawing the tree, which is its indentation.
const MIN_WIDTH: u16 = 10;
/// The number of lines up to which the verdict takes precedence over other panes.
const MAX_VERDICT_LINES: u16 = 6;

/// The height from which the tree shows enough phases to do without the pipeline.
const TREE_ALONE_FROM: u16 = 13;

/// Minimum number of skipped plugins that are folded into one row.
const FOLD_THRESHOLD: usize = 3;

/// Maximum number of preemption candidates that are all unfolded. Otherwise only the selected one is.
const N_CANDIDATES_UNFOLDED: usize = 3;
/// The phases with plugin rows, in the order in which they are folded to fit the pane.
const FOLD_ORDER: [Phase; 9] = [
    Phase::PreScore,
    Phase::Reserve,
    Phase::PreBind,
    Phase::Bind,
    Phase::Permit,
    Phase::PreFilter,
    Phase::Score,
    Phase::Filter,
    Phase::PostFilter,
];

/// Identifies a row of the tree.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum RowId {
    Phase(Phase),
    Plugin(Phase, Str),
    Candidate(Str),
    Victim(Str),
    Note(Phase),
    /// The skipped plugins of a phase.
    Skipped(Phase),
    /// The preemption candidates that have no row of their own.
    MoreCandidates,
    /// The failure of an eviction.
    EvictionError,
    /// The rollback after a failure of an assumed pod.
    Unreserve,
    /// The start of the binding cycle.
    BindingCycle,
    /// A pod group's cycle.
    Group,
    Placement(usize),
    Member(usize, NamespacedName),
    Search,
    GroupVictim(NamespacedName),
}

/// A trace with its rows, which are computed once.
struct Tally {
    trace: Arc<CycleTrace>,
    rows: CycleRows,
}

/// The cycle pane.
#[derive(Debug)]
pub struct CyclePane {
    /// The rows of the tree that the last frame had no space for.
    n_hidden: usize,
    find: Find,
    tally: Prepared<(), Tally>,
    tree: TreeState<RowId>,
    /// Where the tree was last drawn.
    area: Rect,
    /// Whether the pipeline was drawn above the tree, and marks the current phase in its place.
    has_pipeline: bool,
    /// The cycle number, phase and height that were last drawn.
    last_drawn: Option<(u64, Phase, u16)>,
    /// The group cycle number and placement index that were last unfolded.
    unfolded: Option<(u64, usize)>,
}

impl Default for CyclePane {
    fn default() -> Self {
        let mut tree = TreeState::default();
        for phase in Phase::ALL.into_iter().filter(|phase| *phase != Phase::PreScore) {
            tree.open(vec![RowId::Phase(phase)]);
        }
        tree.open(vec![RowId::Group]);
        Self {
            find: Find::default(),
            tally: Prepared::default(),
            tree,
            area: Rect::default(),
            has_pipeline: false,
            last_drawn: None,
            n_hidden: 0,
            unfolded: None,
        }
    }
}

impl CyclePane {
    /// Creates the pane with the phases unfolded and no selection.
    pub fn new() -> Self {
        Self::default()
    }

    /// Unfolds the placement being evaluated, once, and folds the previous one.
    fn unfold_new_placement(&mut self, trace: &CycleTrace, cx: &Cx<'_>) {
        let run = group_of(trace, cx).and_then(|group| Some((group.number, group.schedule_run()?)));
        let newest = run.and_then(|(number, run)| Some((number, run.placements.len().checked_sub(1)?)));
        if newest == self.unfolded {
            return;
        }
        let id = |index| vec![RowId::Group, RowId::Placement(index)];
        if let Some((_, index)) = self.unfolded {
            self.tree.close(&id(index));
        }
        if let Some((_, index)) = newest {
            self.tree.open(id(index));
        }
        self.unfolded = newest;
    }

    /// Unfolds the victims of a preemption and the rows of `main`. Unless the user has selected a row, also unfolds
    /// as many other phases as fit.
    fn fold_to_fit(&mut self, main: Phase, tally: &Tally, cx: &Cx<'_>) {
        let trace = &*tally.trace;
        let nominated = trace.post_filter.as_ref().and_then(|result| result.nominated_node.as_ref());
        let candidates = candidates(trace);
        for Candidate { node_name, .. } in candidates {
            if candidates.len() <= N_CANDIDATES_UNFOLDED || Some(node_name) == nominated {
                self.tree.open(vec![RowId::Phase(Phase::PostFilter), RowId::Candidate(node_name.clone())]);
            }
        }

        if !self.tree.selected().is_empty() || self.find.is_on() {
            return;
        }

        for phase in FOLD_ORDER {
            self.tree.open(vec![RowId::Phase(phase)]);
        }

        // Only the number of rows matters here.
        let items = self.items(tally, &[], cx);
        for phase in FOLD_ORDER.into_iter().filter(|phase| *phase != main) {
            // The rows of PreScore repeat those of Score.
            if phase == Phase::PreScore || self.tree.flatten(&items).len() > usize::from(self.area.height) {
                self.tree.close(&[RowId::Phase(phase)]);
            }
        }
    }

    /// Builds the tree. Only the plugin rows of the `labeled` phases get their text.
    fn items(&self, tally: &Tally, labeled: &[Phase], cx: &Cx<'_>) -> Vec<Item> {
        let width = usize::from(self.area.width);
        let current = (!self.has_pipeline).then(|| pipeline::current(&tally.trace));
        TreeDrawer {
            trace: &tally.trace,
            tally,
            tree: &self.tree,
            find: &self.find,
            labeled,
            current,
            width,
            cx,
        }
        .items()
    }

    fn subject(&self, trace: &CycleTrace) -> Option<Subject> {
        match self.tree.selected().last()? {
            RowId::Phase(phase) | RowId::Note(phase) => Some(Subject::Phase(*phase)),
            RowId::Plugin(phase, plugin) => Some(Subject::Plugin { plugin: plugin.clone(), phase: *phase }),
            RowId::Candidate(node) => Some(Subject::Node(node.clone())),
            RowId::Member(_, pod) | RowId::GroupVictim(pod) => Some(Subject::Pod(pod.clone())),
            RowId::Group
            | RowId::Placement(_)
            | RowId::Search
            | RowId::Skipped(_)
            | RowId::EvictionError
            | RowId::Unreserve
            | RowId::BindingCycle
            | RowId::MoreCandidates => None,
            RowId::Victim(uid) => {
                let evidence = trace.preemption()?;
                let mut victims = evidence.candidates.iter().flat_map(|candidate| &candidate.victims.pods);
                victims.find(|victim| victim.uid() == uid).map(|victim| Subject::Pod(victim.pod.key()))
            }
        }
    }
}

impl Pane for CyclePane {
    fn id(&self) -> PaneId {
        PaneId::Cycle
    }

    fn title(&self, cx: &Cx<'_>) -> Line<'static> {
        let Some(trace) = self.tally.get().map(|tally| &tally.trace) else { return Line::from("cycle") };
        let muted = cx.theme.style(Role::Muted);
        let dot = format!(" {} ", cx.glyphs.dot);
        let number = predicted::cycle_name(cx.view, trace.number);
        let priority = format!("prio {}", names::priority(trace.pod_info.pod.priority()));
        let pod = text::clean(&trace.pod_key().to_string()).into_owned();

        // Truncate the pod name so that the rest of the title stays visible. The frame also holds two spaces.
        let fixed = text::width(&number) + text::width(&priority) + 3 * text::width(&dot) + 2;
        let mut attempt = format!("attempt {}", trace.attempt);
        let full_width = fixed + text::width(&pod) + text::width(&attempt);
        if self.area.width != 0 && full_width > usize::from(self.area.width) {
            attempt = format!("att. {}", trace.attempt);
        }

        let others = fixed + text::width(&attempt);
        let available = match usize::from(self.area.width) {
            0 => POD_WIDTH,
            width => width.saturating_sub(others).max(POD_WIDTH_MIN),
        };
        let pod = shorten(&pod, available, cx.glyphs);

        // Show the profile if it fits in the remaining space.
        let profile = trace.profile.to_string();
        let with_profile = text::width(&pod) + text::width(&dot) + text::width(&profile);
        let has_profile = self.area.width == 0 || with_profile <= available;

        let mut spans = vec![
            Span::raw(number),
            Span::styled(dot.clone(), muted),
            Span::styled(pod, cx.theme.style(Role::Name)),
        ];
        // The attempts of the cluster's scheduler are not observable.
        let attempt = predicted::reevaluation_name(cx.view, trace.number).is_none().then_some(attempt);
        for part in [Some(priority), attempt, has_profile.then_some(profile)].into_iter().flatten() {
            spans.push(Span::styled(dot.clone(), muted));
            spans.push(text::span(part, muted));
        }

        Line::from(spans)
    }

    fn content(&self, width: u16, cx: &Cx<'_>) -> Content {
        if let Some(trace) = &cx.view.scheduler.cycle {
            // While the session runs, each verdict would move the panes below.
            let n_verdict = match self.tally.get() {
                Some(tally) if cx.view.run_state == RunState::Paused => {
                    let verdict = cx.sentence_names().shorten(&tally.rows.verdict);
                    text::wrap(&verdict, usize::from(width.saturating_sub(2))).len()
                }
                _ => 0,
            };

            let n_group = u16::from(group_of(trace, cx).is_some() || is_split_from_group(trace, cx));
            let n_meanwhile = text::length(meanwhile::lines(trace, cx).len());
            // The pipeline is the first line.
            Content::AtLeast(1 + text::length(n_verdict).clamp(2, MAX_VERDICT_LINES) + n_group + n_meanwhile)
        } else if cx.view.scheduler.has_just_restarted {
            Content::Empty("no cycle since the restart")
        } else if cx.view.scheduler.counts.cycles > 0 {
            // A snapshot has no traces, and neither has a scheduler that ran without a console.
            Content::Empty("no trace of the last cycle")
        } else {
            Content::Empty("no scheduling cycle yet")
        }
    }

    fn contexts(&self) -> &'static [Context] {
        &[Context::Cycle, Context::List]
    }

    fn handle(&mut self, action: Action, cx: &Cx<'_>) -> Outcome {
        let Some(trace) = &cx.view.scheduler.cycle else { return Outcome::Ignored };
        let page = usize::from(self.area.height.saturating_sub(1).max(1));
        let tree = &mut self.tree;

        match action {
            Action::SelectNext => tree.key_down(),
            Action::SelectPrevious => tree.key_up(),
            Action::SelectFirst => tree.select_first(),
            Action::SelectLast => tree.select_last(),
            Action::PageDown => tree.select_relative(|at| at.map_or(0, |at| at.saturating_add(page))),
            Action::PageUp => tree.select_relative(|at| at.map_or(0, |at| at.saturating_sub(page))),
            Action::ScrollLeft => tree.key_left(),
            Action::ScrollRight => tree.key_right(),
            Action::FoldAll => {
                tree.close_all();
                let top: Vec<RowId> = tree.selected().iter().take(1).cloned().collect();
                tree.select(top)
            }
            Action::UnfoldAll => {
                for phase in Phase::ALL {
                    tree.open(vec![RowId::Phase(phase)]);
                    tree.open(vec![RowId::Phase(phase), RowId::Skipped(phase)]);
                }

                tree.open(vec![RowId::Group]);
                let group = group_of(trace, cx).and_then(|group| group.schedule_run());
                for index in 0..group.map_or(0, |run| run.placements.len()) {
                    tree.open(vec![RowId::Group, RowId::Placement(index)]);
                }

                for candidate in candidates(trace) {
                    let id = RowId::Candidate(candidate.node_name.clone());
                    tree.open(vec![RowId::Phase(Phase::PostFilter), id]);
                }
                true
            }
            Action::Open => {
                return match self.subject(trace) {
                    Some(subject) => Outcome::Request(Request::OpenDetails(subject)),
                    // Rows without a details page are folded or unfolded in place.
                    None if self.tree.toggle_selected() => Outcome::Changed,
                    None => Outcome::Ignored,
                };
            }
            _ => return Outcome::Ignored,
        };

        self.tree.scroll_selected_into_view();
        Outcome::Changed
    }

    fn n_hidden(&self) -> usize {
        self.n_hidden
    }

    fn render(&mut self, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) {
        self.n_hidden = 0;
        let area = area.intersection(buf.area);
        let Some(trace) = &cx.view.scheduler.cycle else {
            self.tally = Prepared::default();
            let rest = render_pipeline(area, buf, None, cx);
            frame::empty(rest, buf, &no_cycle_message(cx), cx);
            return;
        };

        let tally = self.tally.update(&(), cx.job_request(Freshness::Any), |_| {
            let trace = Arc::clone(trace);
            let decision = predicted::cycle_decision(trace.number, cx);
            move || Tally { rows: CycleRows::new(&trace, decision), trace }
        });
        let Some(tally) = tally.as_deref() else { return };
        let trace = &tally.trace;
        if area.width < MIN_WIDTH || area.height == 0 {
            return;
        }

        self.has_pipeline = area.height < TREE_ALONE_FROM;
        let mut rest = if self.has_pipeline { render_pipeline(area, buf, Some(trace), cx) } else { area };
        render_verdict(&mut rest, buf, tally, cx);
        // Keep the group's status visible regardless of the scroll position.
        if let Some(group) = group_of(trace, cx)
            && rest.height > 1
        {
            group::render_status(take_line(&mut rest), buf, group, cx);
        } else if is_split_from_group(trace, cx) && rest.height > 0 {
            let Rect { x, y, width, .. } = take_line(&mut rest);
            let note = "Split for teaching: kube-scheduler gives a whole gang one cycle.";
            cx.put(buf, x + 1, y, width - 2, note, Role::Muted);
        }

        for (line, role) in meanwhile::lines(trace, cx).into_iter().take(rest.height.into()) {
            let Rect { x, y, width, .. } = take_line(&mut rest);
            cx.put(buf, x + 1, y, width - 2, &line, role);
        }

        self.area = Rect { x: rest.x + 1, width: rest.width - 2, ..rest };
        if rest.is_empty() {
            return;
        }

        self.unfold_new_placement(trace, cx);
        let current = pipeline::current(trace);
        let position = Some((trace.number, current, rest.height));
        let has_moved = std::mem::replace(&mut self.last_drawn, position) != position;
        // The last phases of a bound pod say nothing about why it is on its node.
        let main = if matches!(trace.outcome, CycleOutcome::Bound { .. }) { Phase::Select } else { current };
        if has_moved {
            self.fold_to_fit(main, tally, cx);
        }

        let is_open = |phase: &Phase| self.tree.opened().contains([RowId::Phase(*phase)].as_slice());
        let open_phases: Vec<Phase> = Phase::ALL.into_iter().filter(is_open).collect();
        let items = self.items(tally, &open_phases, cx);
        if items.is_empty() && self.find.is_on() {
            frame::empty(
                self.area,
                buf,
                "No phase or plugin of this cycle matches: esc clears the filter.",
                cx,
            );
            return;
        }

        // Sibling identifiers are unique by construction.
        let Ok(tree) = Tree::new(&items) else { return };
        let open = format!("{} ", cx.glyphs.unfolded);
        let closed = format!("{} ", cx.glyphs.folded);
        let tree = tree
            .node_open_symbol(&open)
            .node_closed_symbol(&closed)
            .node_no_children_symbol("  ")
            .highlight_style(selection(cx));

        if has_moved {
            // The widget only scrolls to rows that it has rendered, so render them off-screen first.
            let offscreen = Rect { width: 1, ..self.area };
            StatefulWidget::render(tree.clone(), offscreen, &mut Buffer::empty(offscreen), &mut self.tree);
            let has_next = !trace.outcome.is_final() || trace.unreserve.is_some();
            if !self.has_pipeline {
                show_phase(&mut self.tree, &items, current, false, usize::from(rest.height));
            }
            show_phase(&mut self.tree, &items, main, has_next, usize::from(rest.height));
        }

        StatefulWidget::render(tree, self.area, buf, &mut self.tree);

        let n_rows = self.tree.flatten(&items).len();
        let beside_frame = Rect { width: self.area.width + 1, ..self.area };
        self.n_hidden = n_rows.saturating_sub(beside_frame.height.into());
        frame::scrollbar(beside_frame, buf, self.tree.get_offset(), n_rows, cx);
    }

    fn hit(&mut self, position: Position, _cx: &Cx<'_>) -> Outcome {
        let Some(row) = self.tree.rendered_at(position).map(<[RowId]>::to_vec) else {
            return Outcome::Ignored;
        };
        let is_on_symbol = usize::from(position.x.saturating_sub(self.area.x)) < row.len() * 2;
        if is_on_symbol {
            self.tree.toggle(row.clone());
        }
        self.tree.select(row);
        Outcome::Changed
    }

    fn on_hide(&mut self) {
        self.tally = Prepared::default();
    }

    fn set_filter(&mut self, filter: Option<&str>) {
        self.find.set(filter);
    }

    fn reveal(&mut self, subject: &Subject, cx: &Cx<'_>) -> bool {
        let Some(trace) = &cx.view.scheduler.cycle else { return false };
        let path = match subject {
            Subject::Phase(phase) => vec![RowId::Phase(*phase)],
            Subject::Plugin { plugin, phase } => {
                let mut path = vec![RowId::Phase(*phase)];
                if folded_plugins(*phase, &plugin_rows::of_phase(trace, *phase)).contains(&&**plugin)
                    && !self.find.is_on()
                {
                    path.push(RowId::Skipped(*phase));
                }
                path.push(RowId::Plugin(*phase, plugin.clone()));
                path
            }
            _ => return false,
        };

        let is_reached = match path.first() {
            Some(RowId::Phase(phase)) => *phase <= pipeline::current(trace),
            _ => false,
        };
        if !is_reached {
            return false;
        }

        for depth in 1..=path.len() {
            self.tree.open(path[..depth].to_vec());
        }
        self.tree.select(path);
        true
    }

    fn selected(&self, cx: &Cx<'_>) -> Option<Subject> {
        let trace = cx.view.scheduler.cycle.as_ref()?;
        Some(self.subject(trace).unwrap_or_else(|| Subject::Pod(trace.pod_key())))
    }
}

fn no_cycle_message(cx: &Cx<'_>) -> String {
    if let Some(why) = [Kind::Pod, Kind::Node].into_iter().find_map(|kind| input::why_unknown(cx.view, kind))
    {
        format!("No pod can be evaluated. {why}")
    } else if cx.view.scheduler.active_q.is_empty() && cx.view.live.is_some() && cx.view.fork_view.is_none() {
        format!("{}, and activeQ is empty.", why_no_cycle(cx))
    } else if cx.view.scheduler.active_q.is_empty() {
        let add = cx.key(Action::AddPod);
        let advance = cx.key(Action::AdvanceToTimeout);
        format!("{}, and activeQ is empty. {add} adds a pod, {advance} advances the clock.", why_no_cycle(cx))
    } else {
        step_hint(cx)
    }
}

/// Returns the message that says how to run the first cycle.
pub(super) fn step_hint(cx: &Cx<'_>) -> String {
    let phase = cx.key(Action::StepPhase);
    let cycle = cx.key(Action::StepCycle);
    format!("{}. Press {phase} for one phase, {cycle} for a whole cycle.", why_no_cycle(cx))
}

fn why_no_cycle(cx: &Cx<'_>) -> &'static str {
    if cx.view.scheduler.has_just_restarted {
        "No cycle since the scheduler restarted"
    } else if cx.view.scheduler.counts.cycles > 0 {
        "The last cycle has no trace"
    } else {
        "No scheduling attempts yet"
    }
}

/// Removes the first line from `area` and returns it.
fn take_line(area: &mut Rect) -> Rect {
    let line = Rect { height: area.height.min(1), ..*area };
    *area = Rect { y: area.y + line.height, height: area.height - line.height, ..*area };
    line
}

/// Draws the pipeline on the first line, unless there is only one. Returns the rest of the area.
fn render_pipeline(mut area: Rect, buf: &mut Buffer, trace: Option<&CycleTrace>, cx: &Cx<'_>) -> Rect {
    if area.height > 1 {
        let Rect { x, y, width, .. } = take_line(&mut area);
        let width = width.saturating_sub(2);
        text::put_line(buf, x + 1, y, width, &pipeline::line(trace, None, usize::from(width), cx), cx.glyphs);
    }
    area
}

/// Draws the verdict so far and, if it fits, the next phase on the right. Removes its lines from `area`.
fn render_verdict(area: &mut Rect, buf: &mut Buffer, tally: &Tally, cx: &Cx<'_>) {
    let trace = &tally.trace;
    let role = match log::outcome_role(&trace.outcome) {
        Role::Text => Role::Strong,
        role => role,
    };

    let next = match trace.phases.next() {
        Some(phase) => format!("{} next: {phase}", cx.glyphs.next),
        None => String::new(),
    };

    let available = area.width.saturating_sub(2);
    let next_width = text::length(text::width(&next));
    let verdict = cx.sentence_names().shorten(&tally.rows.verdict);
    if !next.is_empty() && usize::from(next_width) + text::width(&verdict) < usize::from(available) {
        let x = area.right() - 1 - next_width;
        cx.put(buf, x, area.y, next_width, &next, Role::Accent);
    }

    let verdict = Line::from(text::span(&verdict, cx.theme.style(role)));
    for line in text::wrap_line(&verdict, usize::from(available), usize::from(area.height)) {
        let Rect { x, y, .. } = take_line(area);
        text::put_line(buf, x + 1, y, available, &line, cx.glyphs);
    }
}

/// Scrolls as little as possible to show the rows of a phase and, if `has_next`, the row after them.
fn show_phase(tree: &mut TreeState<RowId>, items: &[Item], phase: Phase, has_next: bool, height: usize) {
    let rows: Vec<RowId> =
        tree.flatten(items).into_iter().filter_map(|row| row.identifier.first().cloned()).collect();
    let is_of_phase = |row: &RowId| *row == RowId::Phase(phase);
    let Some(first) = rows.iter().position(is_of_phase) else { return };
    let last = rows.iter().rposition(is_of_phase).unwrap_or(first);
    let end = (last + 1 + usize::from(has_next)).min(rows.len());
    let offset = tree.get_offset().min(rows.len().saturating_sub(height));
    let target = offset.max(end.saturating_sub(height)).min(first);
    tree.scroll_up(tree.get_offset().saturating_sub(target));
    if target > tree.get_offset() {
        tree.scroll_down(target - tree.get_offset());
    }
}

/// Returns the pod group cycle that this scheduling cycle belongs to, if any.
fn group_of<'a>(trace: &CycleTrace, cx: &Cx<'a>) -> Option<&'a GroupTrace> {
    let group = cx.view.scheduler.group.as_deref()?;
    let is_member = group.members.iter().any(|member| member.uid == *trace.uid());
    (is_member && trace.number >= group.number && trace.started >= group.started).then_some(group)
}

fn is_split_from_group(trace: &CycleTrace, cx: &Cx<'_>) -> bool {
    cx.view.scheduler.splits_groups && trace.pod_info.pod.pod_group_name().is_some()
}

fn candidates(trace: &CycleTrace) -> &[Candidate] {
    trace.preemption().map_or(&[], |evidence| &evidence.candidates)
}

struct TreeDrawer<'a> {
    trace: &'a CycleTrace,
    tally: &'a Tally,
    tree: &'a TreeState<RowId>,
    find: &'a Find,
    /// The phases whose plugin rows can be visible.
    labeled: &'a [Phase],
    /// The current phase, which is drawn in brackets. `None` if the pipeline above the tree marks it.
    current: Option<Phase>,
    width: usize,
    cx: &'a Cx<'a>,
}

type Item = TreeItem<'static, RowId>;

impl TreeDrawer<'_> {
    fn style(&self, role: Role) -> Style {
        self.cx.theme.style(role)
    }

    fn items(&self) -> Vec<Item> {
        let group = group_of(self.trace, self.cx).and_then(|group| group::group_row(self, group));
        let rows = &self.tally.rows.phases;
        let phases: Vec<Phase> = rows.iter().map(|row| row.phase).collect();
        let binding_start = pipeline::binding_start(&phases).filter(|_| !self.find.is_on());

        let phases = rows.iter().flat_map(|row| {
            let divider = (Some(row.phase) == binding_start).then(|| self.binding_cycle());
            divider.into_iter().chain(self.phase(row))
        });
        group.into_iter().chain(phases).chain(self.unreserve()).collect()
    }

    fn binding_cycle(&self) -> Item {
        let rule = self.cx.glyphs.border.horizontal_top.repeat(2);
        let label = format!("{rule} binding cycle: the next pod does not wait for it {rule}");
        TreeItem::new_leaf(
            RowId::BindingCycle,
            self.line(vec![text::span(label, self.style(Role::Muted))], 0),
        )
    }

    /// Returns the row that follows the failed phase of an assumed pod.
    fn unreserve(&self) -> Option<Item> {
        const NAME: &str = "Unreserve";
        let plugins = self.trace.unreserve.as_ref()?;
        if !self.find.matches([NAME]) {
            return None;
        }

        let plugins = if plugins.is_empty() { "no plugins".to_owned() } else { plugins.join(", ") };
        let mut spans = self.find.spans(NAME, self.style(Role::Strong), self.cx);
        spans.push(Span::raw(" ".repeat(PHASE_WIDTH - NAME.len())));
        spans.push(text::span(format!("{plugins}; assumed pod forgotten"), self.style(Role::Warning)));
        Some(TreeItem::new_leaf(RowId::Unreserve, self.line(spans, 0)))
    }

    fn phase(&self, row: &PhaseRow) -> Option<Item> {
        let phase = row.phase;
        let children = self.with_skipped_folded(row, self.children(row));
        let is_found = self.find.matches([phase.as_str()]);
        if self.find.is_on() && !is_found && children.is_empty() {
            return None;
        }

        let name_role = match row.result {
            RowResult::Next => Role::Accent,
            RowResult::Running | RowResult::Ended(_) => Role::Strong,
            RowResult::NotReached | RowResult::Bypassed | RowResult::Interrupted => Role::Muted,
        };
        let name = if self.current == Some(phase) { format!("[{phase}]") } else { phase.to_string() };
        let mut spans = self.find.spans(&name, self.style(name_role), self.cx);

        let is_reevaluation = predicted::reevaluation_name(self.cx.view, self.trace.number).is_some();
        let summary = match row.result {
            RowResult::Next => format!("{} next", self.cx.glyphs.next),
            _ if phase == Phase::Pop && is_reevaluation => String::from("not observable"),
            _ => self.cx.sentence_names().shorten(&row.text).into_owned(),
        };
        if !summary.is_empty() {
            spans.push(Span::raw(" ".repeat(PHASE_WIDTH.saturating_sub(name.len()).max(1))));
            spans.push(text::span(summary, self.style(row.role())));
        }

        let mut line = self.line(spans, 0);
        if self.cx.is_phase_highlighted(phase) {
            line = line.style(self.style(Role::Lit));
        }
        TreeItem::new(RowId::Phase(phase), line, children).ok()
    }

    /// Builds a tree line, truncated to the width at `depth`. `is_highlighted` highlights the whole line as a result
    /// of the last step.
    fn line(&self, spans: Vec<Span<'static>>, depth: usize) -> Line<'static> {
        let available = self.width.saturating_sub(depth * 2 + 2);
        let line = Line::from(spans);
        let spans = shorten_within(&line, available, self.cx.glyphs).unwrap_or(line).spans;

        let mut out: Vec<Span<'static>> = Vec::with_capacity(spans.len());
        let mut left = available;
        let whole: usize = spans.iter().map(|span| text::width(&span.content)).sum();

        for span in spans {
            let width = text::width(&span.content);
            if whole > available && width >= left {
                let cut = text::truncate(&span.content, left, self.cx.glyphs);
                let mut cut = cut.into_owned();
                if !cut.ends_with(self.cx.glyphs.ellipsis) && left > 0 {
                    let prefix = text::prefix(&cut, left.saturating_sub(1)).to_owned();
                    cut = prefix + self.cx.glyphs.ellipsis;
                }
                out.push(Span::styled(cut, span.style));
                break;
            }
            left -= width.min(left);
            out.push(span);
        }

        Line::from(out)
    }

    fn children(&self, row: &PhaseRow) -> Vec<Item> {
        let digits =
            |row: &PluginRow| if let Some(Count::Nodes(n)) = row.count { n.to_string().len() } else { 0 };
        let n_digits = row.plugins.iter().map(digits).max().unwrap_or_default();

        let plugins =
            row.plugins.iter().filter_map(|plugin| self.plugin(row.phase, plugin, n_digits)).collect();
        if row.phase == Phase::PostFilter { preemption::post_filter_rows(self, plugins) } else { plugins }
    }

    /// Folds skipped plugins into one row. Most plugins skip most pods and would crowd out the rest.
    fn with_skipped_folded(&self, row: &PhaseRow, rows: Vec<Item>) -> Vec<Item> {
        let phase = row.phase;
        let skipped = folded_plugins(phase, &row.plugins);
        if skipped.is_empty() || self.find.is_on() {
            return rows;
        }

        let is_skipped =
            |row: &Item| matches!(row.identifier(), RowId::Plugin(_, plugin) if skipped.contains(&&**plugin));
        let (folded, mut rows): (Vec<Item>, Vec<Item>) = rows.into_iter().partition(is_skipped);

        let names = names::plugins(&skipped, self.width.saturating_sub(16));
        let label = text::span(
            format!("{} {} skip: {names}", self.cx.glyphs.skip, skipped.len()),
            self.style(Role::Muted),
        );
        rows.extend(TreeItem::new(RowId::Skipped(phase), self.line(vec![label], 1), folded));
        rows
    }

    fn name_width(&self) -> usize {
        let widest = if self.width < FULL_NAMES_FROM { PLUGIN_WIDTH } else { FULL_PLUGIN_WIDTH };
        widest.min(self.width.saturating_sub(6) / 2).max(8)
    }

    /// Builds a plugin row: status symbol, name, count and reason.
    fn plugin(&self, phase: Phase, row: &PluginRow, n_digits: usize) -> Option<Item> {
        let (plugin, note) = (row.plugin, row.note.as_str());
        let name_width = self.name_width();
        if !self.find.matches([plugin, phase.as_str(), note]) {
            return None;
        }

        let id = RowId::Plugin(phase, Str::from(plugin));
        if !self.labeled.contains(&phase) {
            return Some(TreeItem::new_leaf(id, Text::default()));
        }

        let count = &match row.count {
            Some(Count::Nodes(n)) => format!("{n:>n_digits$} {}", if n == 1 { "node " } else { "nodes" }),
            Some(Count::Weight(weight)) => format!("{:>4}", format!("{}{weight}", self.cx.glyphs.times)),
            None => String::new(),
        };
        // A blocked call has the sign of a wait.
        let code = row.code.unwrap_or(Code::Wait);
        let is_skipped = matches!(code, Code::Skip);
        let name_style = self.style(if is_skipped { Role::Muted } else { Role::Text });
        // A long name may exceed its column if the row has room for that.
        let room = self.width.saturating_sub(8 + text::width(count) + text::width(note)).max(name_width);
        let name = names::plugin(plugin, room);

        let is_rejection = matches!(row.count, Some(Count::Nodes(_)));
        let status_style =
            if is_rejection { self.style(Sign::of_plugin(plugin).role()) } else { self.cx.theme.code(code) };

        let mut spans = Vec::with_capacity(5);
        spans.push(Span::styled([self.cx.glyphs.code(code), " "].concat(), status_style));
        spans.extend(self.find.spans(
            &text::truncate(&text::clean(name), room, self.cx.glyphs),
            name_style,
            self.cx,
        ));

        let used = text::width(name).min(name_width);
        if !count.is_empty() || !note.is_empty() {
            spans.push(Span::raw(" ".repeat(name_width - used + 1)));
        }
        if !count.is_empty() {
            spans.push(Span::styled(format!("{count} "), self.style(Role::Number)));
        }
        if !note.is_empty() {
            let role =
                if is_skipped || code == Code::Success { self.style(Role::Muted) } else { status_style };
            spans.push(text::span(note, role));
        }

        let line = self.line(spans, 1);
        Some(TreeItem::new_leaf(id, line))
    }
}

/// Returns the skipped plugins of a phase, or nothing if there are too few to fold.
fn folded_plugins(phase: Phase, rows: &[PluginRow]) -> Vec<&'static str> {
    let skipped: Vec<&str> = rows.iter().filter(|row| row.has_skipped()).map(|row| row.plugin).collect();
    let can_fold = matches!(phase, Phase::PreFilter | Phase::Filter | Phase::Score);
    if can_fold && skipped.len() >= FOLD_THRESHOLD { skipped } else { Vec::new() }
}
