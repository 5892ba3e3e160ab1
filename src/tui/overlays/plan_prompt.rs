//! The prompt for a plan that awaits confirmation.
//!
//! The prompt is drawn at the bottom of the screen so that the matrix or the map of the cycle stays visible, and it
//! forwards their navigation keys. An answer applies to the displayed plan, and accepts it only once all of it was shown.
//! A key that was meant for the previous plan must not accept the next one, least of all its evictions.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Line;

use schedscope_analysis::explain;
use schedscope_api::Duration;
use schedscope_api::summary::counted;
use schedscope_api::time::human_duration;
use schedscope_cluster::confirmation::Proposal;
use schedscope_scheduler::plan::{Plan, PlannedChange};
use schedscope_scheduler::trace::CycleOutcome;
use schedscope_session::{LiveCommand, RunState, SessionView};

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

/// The plan confirmation prompt.
pub struct PlanPrompt {
    /// The number of the proposal for which the user opened the prompt.
    opened_for: u64,
    /// The number of the last displayed proposal with evictions, until it is answered.
    unanswered_eviction: Option<u64>,
    displayed: Option<DisplayedPlan>,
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
}

impl PlanPrompt {
    /// Creates the prompt for a proposal. It stays open for the following ones.
    pub const fn new(proposal: &Proposal) -> Self {
        Self { opened_for: proposal.number, unanswered_eviction: None, displayed: None }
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
            locked_until: (proposal.number != self.opened_for).then_some(now + ACCEPT_DELAY),
            top: 0,
            next_page: None,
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
        let mut hints = vec![
            (self.accepting_action(), accept),
            (Action::Decline, "decline and hold"),
            (Action::Close, "later"),
        ];
        if cx.view.scheduler.can_select_node {
            hints.push((Action::PickNode, "pick the selected node"));
        }
        put_hints(area, buf, &hints, CONTEXTS, cx);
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
        return "waiting for the next plan".to_owned();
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
        && let Some(why) = explain::selection(trace)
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

impl Overlay for PlanPrompt {
    fn contexts(&self) -> &'static [Context] {
        CONTEXTS
    }

    fn is_obsolete(&self, view: &SessionView) -> bool {
        // A stalled connection can show the replaced eviction for any length of time, and both have the same key.
        if let Some(Proposal { number, plan, .. }) = proposal(view) {
            return plan.n_evictions() > 0 && self.unanswered_eviction.is_some_and(|shown| shown != *number);
        }

        // The prompt stays open between two plans, where its keys would otherwise act on the panes.
        let asks = view.live.as_ref().is_some_and(|live| live.control.asks());
        let is_in_cycle =
            view.scheduler.cycle.as_ref().is_some_and(|trace| trace.outcome == CycleOutcome::InProgress);
        let has_work =
            view.run_state != RunState::Paused && (is_in_cycle || view.scheduler.counts.active > 0);
        !(asks && has_work)
    }

    fn handle(&mut self, action: Action, _cx: &OverlayCx<'_>) -> OverlayOutcome {
        if action == Action::Close {
            return OverlayOutcome::Close;
        }
        let Some(displayed) = &mut self.displayed else { return OverlayOutcome::Pane(action) };

        match (action, displayed.next_page) {
            (Action::Accept | Action::Evict | Action::Decline, _) if displayed.locked_until.is_some() => {}
            (Action::Accept | Action::Evict, _) if action != displayed.accepting_action() => {}
            (Action::Accept | Action::Evict | Action::PageDown, Some(next_page)) => displayed.top = next_page,
            (Action::Accept | Action::Evict | Action::Decline, _) => {
                self.unanswered_eviction = None;
                let answer =
                    LiveCommand::Confirm { number: displayed.number, is_approved: action != Action::Decline };
                return OverlayOutcome::SendCommand(answer.into());
            }
            (Action::PageUp, _) if displayed.top > 0 => displayed.top = 0,
            _ => return OverlayOutcome::Pane(action),
        }
        OverlayOutcome::Changed
    }

    fn deadline(&self) -> Option<Duration> {
        self.displayed.as_ref()?.locked_until
    }

    fn plan_action(&self) -> Option<Action> {
        self.displayed.as_ref().map(DisplayedPlan::accepting_action)
    }

    fn docked_height(&self, screen: Rect, view: &SessionView) -> u16 {
        let n_lines = proposal(view).map_or(0, |proposal| lines(&proposal.plan, view, screen).len());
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
        let displayed = self.display(proposal, cx.now);
        displayed.next_page = Some(displayed.top + usize::from(n_rows)).filter(|end| *end < lines.len());
        for ((line, role), y) in lines.iter().skip(displayed.top).zip(inner.y..hint_area.y) {
            cx.put(buf, inner.x + 1, y, width, line, *role);
        }
        displayed.draw_hints(hint_area, buf, cx);
    }
}
