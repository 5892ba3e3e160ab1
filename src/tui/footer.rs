//! The footer with the keys that apply to the current screen, and above it the last notice or the running job.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};
use ratatui::widgets::{Clear, Widget as _};

use schedscope_api::NamespacedName;
use schedscope_sandbox::job::JobProgress;
use schedscope_scheduler::trace::CycleOutcome;
use schedscope_session::{NoticeLevel, RunState, SessionView};

use crate::action::{Action, Context, Hint};
use crate::chrome::{ChromeCx, SessionRole};
use crate::keymap::Keymap;
use crate::panes::Subject;
use crate::theme::Role;
use crate::widgets::glyphs::Glyphs;
use crate::widgets::text;

/// The columns between two hints.
const GAP: u16 = 2;
/// Maximum width of a pod's name in a hint.
const NAME_WIDTH: usize = 22;

/// The content of the footer.
#[derive(Clone, Copy)]
pub struct Footer<'a> {
    /// The active keymap.
    pub keymap: &'a Keymap,
    /// The contexts in which keys are looked up.
    pub contexts: &'a [Context],
    /// The hints of the top overlay, or `None` if no overlay is open.
    pub overlay_hints: Option<&'a [(Action, &'static str)]>,
    /// The current selection.
    pub selected: Option<&'a Subject>,
    /// The pod that the focused pane is about.
    pub pod: Option<&'a NamespacedName>,
    /// Whether there is a filter, a zoom or a details page to leave.
    pub can_escape: bool,
    /// Whether the key for that otherwise returns from a fork or the past to the live cluster.
    pub can_return_to_cluster: bool,
    /// Whether the step keys apply to the selected pod, as in the pending table and the pages opened from it.
    pub steps_selected_pod: bool,
    /// Whether the session writes to its cluster, or will once it holds the lease.
    pub may_write: bool,
}

/// Draws the key hints.
pub fn draw(area: Rect, buf: &mut Buffer, footer: &Footer<'_>, cx: &ChromeCx<'_>) {
    buf.set_style(area, cx.theme.style(Role::Footer));
    // Each hint includes the gap after it, which the last one does not need.
    let available = usize::from(area.width.saturating_sub(2) + GAP);
    let mut x = area.x + 1;
    for KeyHint { key, label, .. } in fitting(hints(footer, cx), available) {
        x = cx.put(buf, x, area.y, area.right().saturating_sub(x), &key, Role::Key);
        if !label.is_empty() {
            x = cx.put(buf, x + 1, area.y, area.right().saturating_sub(x + 1), &label, Role::KeyLabel);
        }
        x += GAP;
    }
}

/// Returns the line of the running job, or else the notice, wrapped to take at most half of `screen`.
pub(crate) fn notice_lines(
    job: Option<String>,
    notice: Option<(NoticeLevel, &str)>,
    screen: Rect,
    cx: &ChromeCx<'_>,
) -> Vec<Span<'static>> {
    let notice = notice.map(|(level, sentence)| match level {
        // It may say that nothing was done, so it has no check mark.
        NoticeLevel::Info => (format!("{} {sentence}", cx.glyphs.dot), Role::Info),
        NoticeLevel::Warning => (format!("{} {sentence}", cx.glyphs.error), Role::Warning),
        NoticeLevel::Error => (format!("{} {sentence}", cx.glyphs.failure), Role::Error),
    });
    let Some((sentence, role)) = job.map(|job| (job, Role::Warning)).or(notice) else { return Vec::new() };

    // A dialog shows the further lines of an error.
    let first = sentence.lines().next().unwrap_or_default();
    let mut lines = text::wrap(first, usize::from(screen.width.saturating_sub(2)));
    // The last line gets all remaining text, so that it ends in an ellipsis.
    let rest = lines.split_off(usize::from(screen.height / 2).min(lines.len() - 1)).join(" ");
    lines.into_iter().chain([rest]).map(|line| text::span(line, cx.theme.style(role))).collect()
}

/// Draws the lines of a notice at the bottom of `area`.
pub(crate) fn draw_notice(area: Rect, buf: &mut Buffer, lines: &[Span<'_>], cx: &ChromeCx<'_>) {
    for (line, y) in lines.iter().rev().zip((area.y..area.bottom()).rev()) {
        let row = Rect { y, height: 1, ..area };
        Clear.render(row, buf);
        buf.set_style(row, cx.theme.style(Role::Screen));
        text::put(buf, row.x + 1, y, row.width.saturating_sub(2), &line.content, line.style, cx.glyphs);
    }
}

/// Formats a running job with its progress and the key that cancels it.
pub(crate) fn job_line(job: &JobProgress, keymap: &Keymap, contexts: &[Context], glyphs: &Glyphs) -> String {
    /// Width of the progress bar in cells.
    const CELLS: u8 = 10;
    let progress = match job.percent() {
        Some(percent) => {
            let full = usize::from(percent / (100 / CELLS));
            let bar = glyphs.bar_used.repeat(full) + &glyphs.bar_free.repeat(usize::from(CELLS) - full);
            format!("{bar} {percent} %")
        }
        None if job.done > 0 => format!("{} steps", job.done),
        None => glyphs.ellipsis.to_owned(),
    };
    let mut leaving = [Action::Back, Action::Close, Action::Cancel].into_iter();
    let key = leaving.find_map(|action| keymap.key_for(action, contexts));
    let stop = key.map(|key| format!("  {key} to cancel")).unwrap_or_default();
    format!("{}  {progress}{stop}", text::clean(&job.label))
}

struct KeyHint {
    rank: u8,
    key: String,
    label: String,
}

impl KeyHint {
    /// Returns the width, including the gap to the next hint.
    fn width(&self) -> usize {
        text::width(&self.key)
            + usize::from(!self.label.is_empty())
            + text::width(&self.label)
            + usize::from(GAP)
    }
}

/// Returns the hints that apply, in display order.
fn hints(footer: &Footer<'_>, cx: &ChromeCx<'_>) -> Vec<KeyHint> {
    let own =
        footer.overlay_hints.into_iter().flatten().map(|(action, label)| (*action, Hint { rank: 1, label }));

    let is_in_table = footer.contexts.contains(&Context::Pending);
    let table = Action::TABLE.iter().filter_map(|info| {
        let in_table = if is_in_table { pending_table_hint(info.action) } else { None };
        let steps_pod = footer.steps_selected_pod && footer.selected.is_some();
        let for_pod = if steps_pod { selected_pod_hint(info.action) } else { None };
        // The only way between the matrix and the map.
        let is_switch = info.action == Action::NextMode && footer.contexts.contains(&Context::Matrix);
        let to_map = is_switch.then_some(Hint { rank: 5, label: "mode" });
        let is_return = info.action == Action::Back && !footer.can_escape;
        let to_cluster = is_return.then_some(Hint { rank: 0, label: "live cluster" });
        let picks_pod = info.action == Action::Pick && footer.selected.and_then(Subject::node).is_none();
        let to_pod =
            picks_pod.then_some(Hint { rank: if footer.may_write { 2 } else { 14 }, label: "take it next" });
        Some((info.action, to_cluster.or(in_table).or(for_pod).or(to_map).or(to_pod).or(info.hint)?))
    });
    let table = table.filter(|(action, _)| applies(*action, footer, cx));

    let keys = own.chain(table).filter_map(|(action, hint)| {
        let is_running = cx.view.run_state != RunState::Paused;
        let label = match action {
            Action::ToggleRun if is_running => "pause".to_owned(),
            Action::StepCycle => cycle_label(footer, cx).unwrap_or_else(|| hint.label.to_owned()),
            _ => hint.label.to_owned(),
        };
        Some(KeyHint { rank: hint.rank, key: footer.keymap.key_for(action, footer.contexts)?, label })
    });

    let mut hints = Vec::new();
    if footer.may_write && footer.overlay_hints.is_none() {
        hints.push(KeyHint { rank: 0, key: ":disarm".to_owned(), label: String::new() });
    }
    hints.extend(keys);
    hints
}

/// Returns the hint for an action that matters more in the pending table than elsewhere.
const fn pending_table_hint(action: Action) -> Option<Hint> {
    let (rank, label) = match action {
        Action::Open => (1, "cause"),
        Action::Edit => (3, "edit"),
        // The page with the cause shows this key.
        Action::Explain => (10, "explain"),
        _ => return None,
    };
    Some(Hint { rank, label })
}

/// Returns the hint for an action while the step keys apply to the selected pod.
const fn selected_pod_hint(action: Action) -> Option<Hint> {
    let (rank, label) = match action {
        Action::Fix => (1, "fix"),
        Action::StepPhase => (4, "step it"),
        Action::ToggleRun => (14, "run"),
        _ => return None,
    };
    Some(Hint { rank, label })
}

/// Names the pod whose cycle a key runs, if it is the selected one or that of a paused live scheduler.
fn cycle_label(footer: &Footer<'_>, cx: &ChromeCx<'_>) -> Option<String> {
    let view = cx.view;
    let control = view.live.as_ref().filter(|_| view.fork_view.is_none()).map(|live| &live.control);
    let (pod, forks) = if footer.steps_selected_pod {
        (footer.pod?.clone(), control.is_some_and(|control| !(control.is_armed() && control.is_paused)))
    } else {
        (control.filter(|control| control.is_paused).and_then(|_| next_pod(view))?, false)
    };

    let name =
        text::truncate_name(&Line::raw(text::clean(&pod.to_string()).into_owned()), NAME_WIDTH, cx.glyphs);
    Some(if forks { format!("try {name} in a fork") } else { format!("schedule {name}") })
}

/// Returns the pod of the cycle that is in progress, or else the head of activeQ.
fn next_pod(view: &SessionView) -> Option<NamespacedName> {
    let current = view.scheduler.cycle.as_ref().filter(|trace| trace.outcome == CycleOutcome::InProgress);
    current.map(|trace| trace.pod_key()).or_else(|| Some(view.scheduler.active_q.first()?.pod.key()))
}

/// Returns whether an action would have an effect now.
fn applies(action: Action, footer: &Footer<'_>, cx: &ChromeCx<'_>) -> bool {
    let view = cx.view;
    let can_control = view.failure.is_none() && cx.session_role != Some(SessionRole::Observer);
    let pod = footer.pod;
    // Finding a pod in the queues is proportional to their size, unlike this lookup.
    let is_pending = pod.and_then(|pod| view.scheduler.pods.get(pod)).is_some_and(|pod| !pod.is_assigned());
    let is_live = view.live.is_some() && view.fork_view.is_none();

    match action {
        Action::Open | Action::CompareBranch if footer.contexts.contains(&Context::Branches) => {
            view.branches.len() > 1
        }
        Action::Open => footer.overlay_hints.is_none() && footer.selected.is_some(),
        Action::Back => footer.can_escape || footer.can_return_to_cluster,
        Action::StepCycle | Action::StepPhase if footer.steps_selected_pod => can_control && is_pending,
        // In the other panes, this hint would displace that for stepping back.
        Action::StepInto
            if !footer.contexts.iter().any(|it| matches!(it, Context::Cycle | Context::Inspector)) =>
        {
            false
        }
        // In a replay, the keys for its notes matter more.
        Action::Undo | Action::Compare => can_control && view.can_undo && !view.position.is_recorded,
        Action::Redo => can_control && view.can_redo,
        Action::BackCycle => can_control && view.scheduler.cycle.is_some(),
        Action::AdvanceToTimeout => can_control && view.next_timeout.is_some() && !is_live,
        Action::NextMarker => can_control && has_marker_ahead(view),
        Action::Explain => match footer.selected {
            Some(Subject::Cell { .. } | Subject::Plugin { .. } | Subject::Phase(_)) => true,
            Some(Subject::Evaluation(..)) => false,
            _ => pod.is_some(),
        },
        Action::Fix => is_pending,
        Action::Pick if footer.selected.and_then(Subject::node).is_some() => {
            can_control && view.scheduler.can_select_node
        }
        Action::Pick => {
            can_control
                && footer.contexts.contains(&Context::Queues)
                && is_pending
                && pod != next_pod(view).as_ref()
        }
        Action::Edit => {
            footer.overlay_hints.is_none()
                && cx.session_role.is_none()
                && can_control
                && footer.selected.is_some_and(|subject| {
                    matches!(
                        subject,
                        Subject::Pod(_) | Subject::Node(_) | Subject::Workload(..) | Subject::Evaluation(..)
                    ) || subject.rule(view).is_some()
                })
        }
        Action::ToggleCordon | Action::Drain => {
            can_control && matches!(footer.selected, Some(Subject::Node(_)))
        }
        Action::Yaml => {
            matches!(
                footer.selected,
                Some(Subject::Pod(_) | Subject::Node(_) | Subject::Object(..) | Subject::Workload(..))
            )
        }
        _ => can_control || action.info().contexts != [Context::Stepper],
    }
}

fn has_marker_ahead(view: &SessionView) -> bool {
    // The markers of a recording that is still being read are not all known.
    view.position.is_recorded && view.replay.is_some()
        || view.timeline.marks.last().is_some_and(|mark| mark.at.position > view.position.index)
}

/// Keeps the hints with the lowest ranks that fit in `available` columns.
fn fitting(mut hints: Vec<KeyHint>, available: usize) -> Vec<KeyHint> {
    while hints.iter().map(KeyHint::width).sum::<usize>() > available {
        let Some((index, _)) = hints.iter().enumerate().max_by_key(|(_, hint)| hint.rank) else { break };
        hints.remove(index);
    }
    hints
}
