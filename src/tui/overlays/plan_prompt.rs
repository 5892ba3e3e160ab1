//! The prompt for a plan that awaits confirmation.
//!
//! The prompt is drawn at the bottom of the screen so that the matrix or the map of the cycle stays visible. It
//! lists the other nodes below the plan. An answer applies to the displayed plan, and accepts it only once all of it was shown.
//! A key that was meant for the previous plan must not accept the next one, least of all its evictions. Neither must a
//! letter of a word, so an answer is a key with a pause before and after it.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Line;

use schedscope_analysis::traces;
use schedscope_api::Duration;
use schedscope_api::summary::counted;
use schedscope_api::time::human_duration;
use schedscope_cluster::confirmation::{Proposal, Refusal};
use schedscope_sandbox::edit::Edit;
use schedscope_scheduler::plan::{OtherNode, Plan, PlannedChange};
use schedscope_scheduler::trace::CycleOutcome;
use schedscope_session::{LiveCommand, RunState, SessionCommand, SessionView};

use super::{Contents, Overlay, OverlayCx, OverlayOutcome, clear, put_hints};
use crate::action::{Action, Context};
use crate::theme::Role;
use crate::widgets::{frame, text};

const CONTEXTS: &[Context] = &[Context::PlanPrompt, Context::Matrix, Context::List];
/// The rows of the frame and the hints.
const CHROME_HEIGHT: u16 = 3;
/// The columns of the frame and its padding.
const CHROME_WIDTH: u16 = 4;
/// The time for which a plan that replaces another cannot be answered.
const ACCEPT_DELAY: Duration = Duration::from_secs(1);
/// The pause before and after an answer.
const ANSWER_PAUSE: Duration = Duration::from_millis(400);
/// Maximum number of other nodes on the screen.
const MAX_OTHER_NODES: usize = 4;

const HELP: [(Action, &str); 9] = [
    (Action::Accept, "accept a plan without evictions."),
    (Action::Evict, "accept a plan that evicts pods. An eviction cannot be undone."),
    (
        Action::Decline,
        "decline the plan. Its victims are protected until :confirm release POD, and its pod can preempt others. \
         Without victims, its pods are held.",
    ),
    (Action::Spare, "protect one victim, and show the next plan."),
    (Action::Hold, "protect the victims, and hold the plan's pods until :confirm release POD."),
    (Action::SelectNext, "select one of the other nodes."),
    (Action::Pick, "show the plan for the selected node. :cycle pick NODE does so for any node."),
    (Action::Close, "leave the plan waiting. :confirm shows it again."),
    (
        Action::OpenPalette,
        "enter a command. :disarm holds an eviction; :cycle abort queues the pod again without a hold.",
    ),
];

/// The plan confirmation prompt.
#[derive(Default)]
pub struct PlanPrompt {
    /// The number of the proposal for which the user opened the prompt, unless it opened by itself.
    opened_for: Option<u64>,
    /// The number of the last displayed proposal with evictions, until it is answered.
    unanswered_eviction: Option<u64>,
    displayed: Option<DisplayedPlan>,
    /// The end of the pause after the last key.
    quiet_at: Duration,
    /// The answer that is sent at `quiet_at`, unless another key comes first.
    answer: Option<LiveCommand>,
}

/// What the last frame has shown of a plan.
struct DisplayedPlan {
    number: u64,
    evicts: bool,
    /// Cleared by a frame and not by the clock, so that the keys that arrive while drawing is blocked are ignored too.
    locked_until: Option<Duration>,
    /// The index of the first displayed line.
    top: usize,
    /// The index of the first line below the displayed ones, if there is one.
    next_page: Option<usize>,
    /// The index of the selected one among the other nodes.
    other_node: Option<usize>,
}

impl PlanPrompt {
    /// Creates the prompt for a proposal. It stays open for the following ones.
    pub fn new(proposal: &Proposal) -> Self {
        Self { opened_for: Some(proposal.number), ..Self::default() }
    }

    /// Records that a frame shows this proposal.
    fn display(&mut self, proposal: &Proposal, now: Duration) -> &mut DisplayedPlan {
        self.displayed.take_if(|displayed| displayed.number != proposal.number);

        let evicts = proposal.plan.n_evictions() > 0;
        if evicts && self.displayed.is_none() {
            self.unanswered_eviction = Some(proposal.number);
        }

        let displayed = self.displayed.get_or_insert_with(|| DisplayedPlan {
            number: proposal.number,
            evicts,
            locked_until: (Some(proposal.number) != self.opened_for).then_some(now + ACCEPT_DELAY),
            top: 0,
            next_page: None,
            other_node: None,
        });

        displayed.locked_until.take_if(|until| *until <= now);
        displayed
    }
}

impl DisplayedPlan {
    const fn accepting_action(&self) -> Action {
        if self.evicts { Action::Evict } else { Action::Accept }
    }

    fn draw_hints(&self, area: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        if self.locked_until.is_some() {
            let text = "NEW PLAN: read it first. It can be answered in a moment.";
            cx.put(buf, area.x, area.y, area.width, text, Role::Warning);
            return;
        }

        let accept = match (self.next_page, self.evicts) {
            (Some(_), _) => "show more",
            (None, true) => "evict",
            (None, false) => "accept",
        };
        let has_others = proposal(cx.view).is_some_and(|proposal| !proposal.other_nodes.is_empty());

        let mut hints = match self.other_node {
            Some(_) => vec![(Action::Pick, "pick this node"), (Action::SelectPrevious, "back up")],
            None => vec![(self.accepting_action(), accept)],
        };
        if self.evicts {
            hints.extend([
                (Action::Decline, "decline"),
                (Action::Spare, "spare one"),
                (Action::Hold, "hold"),
            ]);
        } else {
            hints.push((Action::Decline, "decline and hold"));
        }
        hints.push((Action::Close, "later"));
        hints
            .extend((has_others && self.other_node.is_none()).then_some((Action::SelectNext, "other nodes")));
        hints.push((Action::OpenHelp, "help"));
        put_hints(area, buf, &hints, &[CONTEXTS, &[Context::Global]].concat(), cx);
    }

    fn draw_other_nodes(&self, area: Rect, buf: &mut Buffer, proposal: &Proposal, cx: &OverlayCx<'_>) {
        let Some(n_rows) = usize::from(area.height).checked_sub(1) else { return };
        cx.put(buf, area.x, area.y, area.width, &other_nodes_heading(proposal), Role::Heading);

        let first = self.other_node.map_or(0, |index| (index + 1).saturating_sub(n_rows));
        for ((index, other), y) in
            proposal.other_nodes.iter().enumerate().skip(first).zip(area.y + 1..area.bottom())
        {
            let (mark, role) = if Some(index) == self.other_node {
                (cx.glyphs.next, Role::Selection)
            } else {
                (" ", Role::Text)
            };
            cx.put(buf, area.x, y, area.width, &format!("{mark} {}", describe_other_node(other)), role);
        }
    }
}

/// Returns the plan that awaits confirmation, if there is one.
pub fn proposal(view: &SessionView) -> Option<&Proposal> {
    view.live.as_ref()?.proposal.as_ref()
}

/// Summarizes a plan in one line.
pub fn summary(plan: &Plan) -> String {
    let n_victims = plan.n_evictions();
    let n_bindings =
        plan.changes.iter().filter(|change| matches!(change, PlannedChange::Bind { .. })).count();
    let subject = match &plan.group {
        Some(group) => format!("pod group {group}"),
        None => plan.pods.first().map(|(pod, _)| pod.to_string()).unwrap_or_default(),
    };
    match (n_victims, n_bindings) {
        (1.., _) if plan.operation.is_resize() => {
            format!("evict {} to resize {subject}", counted(n_victims, "pod"))
        }
        (1.., _) => format!("evict {} for {subject}", counted(n_victims, "pod")),
        (0, 2..) => format!("bind {n_bindings} pods of {subject}"),
        _ => plan.changes.first().map(ToString::to_string).unwrap_or_default(),
    }
}

fn title(cx: &OverlayCx<'_>) -> String {
    let Some(Proposal { plan, since, .. }) = proposal(cx.view) else {
        return "no plan is waiting".to_owned();
    };

    let age = human_duration(Duration::from_secs(cx.view.now.saturating_since(*since).as_secs()));
    format!("{}? {} waiting {age}", summary(plan), cx.glyphs.dot)
}

/// Returns the lines of a plan, wrapped for `screen`.
fn lines(plan: &Plan, view: &SessionView, screen: Rect) -> Vec<(String, Role)> {
    let width = usize::from(screen.width.saturating_sub(CHROME_WIDTH)).max(1);
    let wrap =
        |(line, role): (String, Role)| text::wrap(&line, width).into_iter().map(move |part| (part, role));

    sentences(plan, view).into_iter().flat_map(wrap).collect()
}

/// Returns the changes of a plan, why the scheduler has chosen them, and what follows.
fn sentences(plan: &Plan, view: &SessionView) -> Vec<(String, Role)> {
    let role = |change: &PlannedChange| match change {
        PlannedChange::Evict { controller: None, .. }
        | PlannedChange::Evict { violates_budget: true, .. } => Role::Danger,
        PlannedChange::Evict { .. } => Role::Warning,
        PlannedChange::Bind { .. } | PlannedChange::Write(_) => Role::Strong,
        PlannedChange::Volume { .. } | PlannedChange::Devices { .. } => Role::Text,
    };
    let mut lines: Vec<(String, Role)> =
        plan.changes.iter().map(|change| (change.to_string(), role(change))).collect();

    let is_own_cycle = plan.group.is_none() && view.fork_view.is_none();
    if is_own_cycle
        && let Some(trace) = &view.scheduler.cycle
        && let Some(why) = traces::selection(trace)
    {
        lines.push((why, Role::Muted));
    }

    if plan.is_partial {
        lines.push((
            "The cycle then continues, and asks again before any other write.".to_owned(),
            Role::Muted,
        ));
    } else if matches!(plan.changes.last(), Some(PlannedChange::Evict { .. })) && !plan.operation.is_resize()
    {
        lines.push(("The binding is a separate plan, once the victims are gone.".to_owned(), Role::Muted));
    }

    lines
}

fn other_nodes_heading(proposal: &Proposal) -> String {
    let noun = if proposal.plan.n_evictions() > 0 { "other candidate" } else { "other feasible node" };
    counted(proposal.other_nodes.len(), noun)
}

fn describe_other_node(other: &OtherNode) -> String {
    let victims = other.evictions.iter().filter_map(|change| {
        let PlannedChange::Evict { pod, controller, violates_budget, .. } = change else { return None };
        let budget = if *violates_budget { " (violates its PDB)" } else { "" };
        let owner = if controller.is_none() { " (no controller)" } else { "" };
        Some(format!("{pod}{budget}{owner}"))
    });
    let victims: Vec<String> = victims.collect();

    match (other.total, victims.len()) {
        (Some(total), _) => format!("{}: score {total}", other.node),
        (None, 0) => other.node.to_string(),
        (None, n) => format!("{}: evict {}: {}", other.node, counted(n, "pod"), victims.join(", ")),
    }
}

/// Returns the rows for the other nodes and their heading, if the plan has `n_lines` and both share `n_rows`.
fn other_nodes_height(proposal: &Proposal, n_lines: usize, n_rows: usize) -> usize {
    let n_nodes = proposal.other_nodes.len().min(MAX_OTHER_NODES);
    if n_nodes == 0 || n_rows < 3 { 0 } else { (n_nodes + 1).min(n_rows.saturating_sub(n_lines).max(2)) }
}

impl Overlay for PlanPrompt {
    fn contexts(&self) -> &'static [Context] {
        CONTEXTS
    }

    fn is_obsolete(&self, view: &SessionView) -> bool {
        // A stalled connection can show the replaced eviction for any length of time, and both have the same key.
        if let Some(Proposal { number, plan, .. }) = proposal(view) {
            return plan.n_evictions() > 0 && self.unanswered_eviction.is_some_and(|shown| shown != *number);
        }

        // If it closed, it would open by itself for the next eviction.
        let Some(control) = view.live.as_ref().map(|live| &live.control) else { return true };
        if control.is_armed() && self.unanswered_eviction.is_some() {
            return false;
        }

        // The prompt stays open between two plans, where its keys would otherwise act on the panes.
        let is_in_cycle =
            view.scheduler.cycle.as_ref().is_some_and(|trace| trace.outcome == CycleOutcome::InProgress);
        let has_work =
            view.run_state != RunState::Paused && (is_in_cycle || view.scheduler.counts.active > 0);
        !(control.asks() && has_work)
    }

    fn handle(&mut self, action: Action, cx: &OverlayCx<'_>) -> OverlayOutcome {
        let held_back = self.answer.take();
        if action == Action::Close {
            return held_back.map_or(OverlayOutcome::Close, |answer| OverlayOutcome::Session(answer.into()));
        }
        // After `y`, it ends the line and starts no word.
        if action == Action::Open
            && let Some(answer) = held_back
        {
            self.unanswered_eviction = None;
            return OverlayOutcome::SendCommand(answer.into());
        }

        let follows_key = cx.now < std::mem::replace(&mut self.quiet_at, cx.now + ANSWER_PAUSE);
        let Some(displayed) = &mut self.displayed else { return OverlayOutcome::Pane(action) };
        let shown = proposal(cx.view).filter(|proposal| proposal.number == displayed.number);
        let n_others = shown.map_or(0, |proposal| proposal.other_nodes.len());

        match (action, displayed.next_page, displayed.other_node) {
            (Action::SelectNext, _, selected) if n_others > 0 => {
                displayed.other_node = Some(selected.map_or(0, |index| (index + 1).min(n_others - 1)));
            }
            (Action::SelectPrevious, _, selected) if n_others > 0 => {
                displayed.other_node = selected.and_then(|index| index.checked_sub(1));
            }
            // With another node selected, no key accepts the node that is planned.
            (Action::Pick | Action::Open | Action::Accept | Action::Evict, _, Some(index)) => {
                let pick = shown.and_then(|it| Some((it.plan.pods.first()?, it.other_nodes.get(index)?)));
                let Some(((pod, _), other)) = pick else { return OverlayOutcome::Ignored };

                self.unanswered_eviction = None;
                return OverlayOutcome::SendCommand(Edit::SelectNode(pod.clone(), other.node.clone()).into());
            }
            (Action::Pick, ..) if n_others > 0 => displayed.other_node = Some(0),
            (Action::Pick, ..) => return OverlayOutcome::Command(action.name().to_owned()),

            (Action::Accept | Action::Evict | Action::Decline | Action::Hold, ..)
                if displayed.locked_until.is_some() => {}
            (Action::Spare, ..) if displayed.evicts && !follows_key => {
                return OverlayOutcome::StartCommand("confirm spare ".to_owned());
            }
            (Action::Spare, ..) => {}
            (Action::Accept | Action::Evict, ..) if action != displayed.accepting_action() => {}
            (Action::Accept | Action::Evict | Action::PageDown, Some(next_page), _) => {
                displayed.top = next_page
            }
            (Action::Accept | Action::Evict | Action::Decline | Action::Hold, ..) => {
                let answer = match action {
                    Action::Decline => LiveCommand::Refuse(displayed.number, Refusal::Decline),
                    Action::Hold => LiveCommand::Refuse(displayed.number, Refusal::Hold),
                    _ => LiveCommand::Accept(displayed.number),
                };
                self.answer = (!follows_key).then_some(answer);
            }
            (Action::PageUp, ..) if displayed.top > 0 => displayed.top = 0,
            _ => return OverlayOutcome::Pane(action),
        }
        OverlayOutcome::Changed
    }

    fn insert(&mut self, _text: &str, _cx: &OverlayCx<'_>) -> OverlayOutcome {
        self.answer = None;
        OverlayOutcome::Changed
    }

    fn take_answer(&mut self, now: Duration) -> Option<SessionCommand> {
        let answer = self.answer.take_if(|_| self.quiet_at <= now)?;
        self.unanswered_eviction = None;
        Some(answer.into())
    }

    fn deadline(&self) -> Option<Duration> {
        self.answer.as_ref().map(|_| self.quiet_at).or_else(|| self.displayed.as_ref()?.locked_until)
    }

    fn help(&self, cx: &OverlayCx<'_>) -> Option<Contents> {
        let contexts = [CONTEXTS, &[Context::Global]].concat();
        let lines = HELP.iter().filter_map(|(action, text)| {
            Some(format!("Press {} to {text}", cx.keymap.key_for(*action, &contexts)?))
        });

        Some(Contents::new("a plan", |out| {
            out.paragraph(
                "The cycle has stopped before its first irreversible write. No other cycle starts meanwhile.",
            );
            lines.for_each(|line| out.paragraph(line));
        }))
    }

    fn plan_action(&self) -> Option<Action> {
        self.displayed.as_ref().map(DisplayedPlan::accepting_action)
    }

    fn docked_height(&self, screen: Rect, view: &SessionView) -> u16 {
        let n_lines = proposal(view).map_or(0, |proposal| {
            lines(&proposal.plan, view, screen).len() + other_nodes_height(proposal, 0, usize::MAX)
        });
        text::length(n_lines).saturating_add(CHROME_HEIGHT).min(screen.height / 2)
    }

    fn contents(&mut self, cx: &OverlayCx<'_>) -> Contents {
        let title = title(cx);
        let Some(proposal) = proposal(cx.view) else {
            self.displayed = None;
            return Contents::from_lines(title, "");
        };

        // Text has no pages, so all of the plan is shown.
        self.display(proposal, cx.now).next_page = None;
        Contents::new(title, |out| {
            for (sentence, _) in sentences(&proposal.plan, cx.view) {
                out.paragraph(sentence);
            }

            if proposal.plan.n_evictions() > 0 {
                out.paragraph(
                    "Declining protects the victims, and the pod can preempt others. To protect one victim, enter \
                     confirm spare POD. To keep the pod Pending, enter confirm hold.",
                );
            }
            if !proposal.other_nodes.is_empty() {
                out.paragraph(format!("{}, for cycle pick NODE:", other_nodes_heading(proposal)));
                proposal.other_nodes.iter().for_each(|other| out.paragraph(describe_other_node(other)));
            }
        })
    }

    fn render(&mut self, screen: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        let proposal = proposal(cx.view);
        let screen = screen.intersection(buf.area);
        let height = self.docked_height(screen, cx.view);
        let area = Rect { y: screen.bottom() - height, height, ..screen };
        clear(area, buf, cx);
        let title = Line::styled(title(cx), cx.theme.style(Role::TitleFocused));
        let inner = frame::frame(area, buf, &title, cx.theme.style(Role::ArmedBorder), cx.glyphs);
        if inner.is_empty() {
            self.displayed = None;
            return;
        }

        let width = screen.width.saturating_sub(CHROME_WIDTH);
        let n_rows = height.saturating_sub(CHROME_HEIGHT);
        let hint_area = Rect::new(inner.x + 1, inner.y + n_rows, width, 1);
        let Some(proposal) = proposal else {
            self.displayed = None;
            return put_hints(hint_area, buf, &[(Action::Close, "later")], CONTEXTS, cx);
        };

        let lines = lines(&proposal.plan, cx.view, screen);
        let n_other_rows = text::length(other_nodes_height(proposal, lines.len(), usize::from(n_rows)));
        let others_area = Rect { y: hint_area.y - n_other_rows, height: n_other_rows, ..hint_area };

        let displayed = self.display(proposal, cx.now);
        let end = displayed.top + usize::from(n_rows - n_other_rows);
        displayed.next_page = (end < lines.len()).then_some(end);
        for ((line, role), y) in lines.iter().skip(displayed.top).zip(inner.y..others_area.y) {
            cx.put(buf, inner.x + 1, y, width, line, *role);
        }

        displayed.draw_other_nodes(others_area, buf, proposal, cx);
        displayed.draw_hints(hint_area, buf, cx);
    }
}
