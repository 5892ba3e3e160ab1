//! The footer with the keys that apply to the current screen, and above it the last notice or the running job.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use ratatui::widgets::{Clear, Widget as _};

use schedscope_sandbox::job::JobProgress;
use schedscope_session::{NoticeLevel, RunState, SessionView};

use crate::action::{Action, Context, Hint};
use crate::chrome::ChromeCx;
use crate::keymap::Keymap;
use crate::selection::{NOT_IN_FOOTER, Selection, StepTarget, next_pod};
use crate::theme::Role;
use crate::widgets::glyphs::Glyphs;
use crate::widgets::short_names::shorten;
use crate::widgets::text;

/// The columns between two hints.
const GAP: u16 = 2;
/// Maximum width of a pod's name in a hint.
const NAME_WIDTH: usize = 22;

/// The content of the footer.
#[derive(Clone, Copy)]
pub(crate) struct Footer<'a> {
    /// The active keymap.
    pub keymap: &'a Keymap,
    /// The contexts in which keys are looked up.
    pub contexts: &'a [Context],
    /// The hints of the top overlay, or `None` if no overlay is open.
    pub overlay_hints: Option<&'a [(Action, &'static str)]>,
    /// The current selection.
    pub selection: Selection<'a>,
    /// Whether there is a filter, a zoom or a details page to leave.
    pub can_escape: bool,
    /// Whether the key for that otherwise returns from a fork or the past to the live cluster.
    pub can_return_to_cluster: bool,
    /// Whether the session writes to its cluster, or will once it holds the lease.
    pub may_write: bool,
}

/// Draws the key hints.
pub(crate) fn draw(area: Rect, buf: &mut Buffer, footer: &Footer<'_>, cx: &ChromeCx<'_>) {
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

    let offers = if footer.overlay_hints.is_none() { footer.selection.offers() } else { Vec::new() };
    let table = Action::TABLE.iter().filter_map(|info| {
        let offered = offers.iter().find(|offer| offer.action() == Some(info.action));
        let hint = offered.map(|offer| offer.hint).or_else(|| general_hint(info.action, footer))?;
        (hint.rank != NOT_IN_FOOTER).then_some((info.action, hint))
    });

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

/// Names the pod whose cycle a key runs, unless that is the next one of a simulation and no other seems to be.
fn cycle_label(footer: &Footer<'_>, cx: &ChromeCx<'_>) -> Option<String> {
    let view = cx.view;
    let control = view.live.as_ref().filter(|_| view.fork_view.is_none()).map(|live| &live.control);
    let seems_next = || footer.selection.can_skip_queue() && !footer.selection.is_rejected();

    let (pod, forks) = match footer.selection.step {
        StepTarget::Pod(pod) => {
            (pod.clone(), control.is_some_and(|control| !(control.is_armed() && control.is_paused)))
        }
        StepTarget::NextPod if control.map_or_else(seems_next, |control| control.is_paused) => {
            (next_pod(view)?, false)
        }
        StepTarget::NextPod | StepTarget::Explained(_) | StepTarget::Nothing => return None,
    };

    let name = shorten(&text::clean(&pod.to_string()), NAME_WIDTH, cx.glyphs);
    Some(if forks { format!("try {name} in a fork") } else { format!("schedule {name}") })
}

/// Returns the hint for an action that does not take the selection, if it would have an effect now.
fn general_hint(action: Action, footer: &Footer<'_>) -> Option<Hint> {
    let Selection { view, is_in_table, .. } = footer.selection;
    let can_control = footer.selection.can_control();
    let is_live = view.live.is_some() && view.fork_view.is_none();
    let is_in = |context| footer.contexts.contains(&context);

    let hint = match action {
        // The only way between the matrix and the map.
        Action::NextMode if is_in(Context::Matrix) => Hint { rank: 5, label: "mode" },
        Action::Back if !footer.can_escape => Hint { rank: 0, label: "live cluster" },
        Action::ToggleRun if is_in_table => Hint { rank: 14, label: "run" },
        Action::Open if is_in(Context::Branches) => Hint { rank: 10, label: "open" },
        _ => action.info().hint?,
    };

    let applies = match action {
        Action::Open | Action::CompareBranch => view.branches.len() > 1,
        Action::Back => footer.can_escape || footer.can_return_to_cluster,
        Action::StepCycle | Action::StepPhase if is_in_table => false,
        // In the other panes, this hint would displace that for stepping back.
        Action::StepInto => is_in(Context::Cycle) || is_in(Context::Inspector),
        // In a replay, the keys for its notes matter more.
        Action::Undo | Action::Compare => can_control && view.can_undo && !view.position.is_recorded,
        Action::Redo => can_control && view.can_redo,
        Action::BackCycle => can_control && view.scheduler.cycle.is_some(),
        Action::AdvanceToTimeout => can_control && view.next_timeout.is_some() && !is_live,
        Action::NextMarker => can_control && has_marker_ahead(view),
        _ => can_control || action.info().contexts != [Context::Stepper],
    };
    applies.then_some(hint)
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
