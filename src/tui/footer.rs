//! The footer: the keys that apply to the current screen, and the last notice or the running job.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::widgets::{Clear, Widget as _};

use schedscope_sandbox::job::JobProgress;
use schedscope_session::{NoticeLevel, RunState, SessionView};

use crate::action::{Action, Context, Hint};
use crate::chrome::{ChromeCx, SessionRole};
use crate::keymap::Keymap;
use crate::panes::Subject;
use crate::theme::Role;
use crate::widgets::text;

/// The columns between two hints.
const GAP: u16 = 2;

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
    /// Whether there is a filter, a zoom or a details page to leave.
    pub can_escape: bool,
    /// Whether the step keys apply to the selected pod, as in the pending table and the pages opened from it.
    pub steps_selected_pod: bool,
    /// Whether the session writes to its cluster, or will once it holds the lease.
    pub may_write: bool,
    /// The last notice.
    pub notice: Option<(NoticeLevel, &'a str)>,
    /// The running, cancelable job, if any. It replaces the notice.
    pub job: Option<&'a JobProgress>,
}

/// Draws the footer: hints at the left, the notice at the right.
pub fn draw(area: Rect, buf: &mut Buffer, footer: &Footer<'_>, cx: &ChromeCx<'_>) {
    let style = |role| cx.theme.style(role);
    buf.set_style(area, style(Role::Footer));
    let notice = footer.notice.map(|(level, sentence)| {
        let (glyph, role) = match level {
            NoticeLevel::Info => (cx.glyphs.success, Role::Info),
            NoticeLevel::Warning => (cx.glyphs.error, Role::Warning),
            NoticeLevel::Error => (cx.glyphs.failure, Role::Error),
        };
        let first_line = sentence.lines().next().unwrap_or_default();
        (format!("{glyph} {}", text::clean(first_line)), role)
    });
    let notice = footer.job.map(|job| (job_line(job, footer, cx), Role::Warning)).or(notice);
    let available = usize::from(area.width).saturating_sub(2);
    let hints = hints(footer, cx);
    // A notice takes precedence over the hints, except those of rank 0. A mere confirmation also yields to rank 1.
    let kept_rank = u8::from(matches!(notice, Some((_, Role::Info))));
    let reserved: usize = hints.iter().filter(|hint| hint.rank <= kept_rank).map(KeyHint::width).sum();
    let notice_room = available - reserved.min(available / 2);
    let notice_width = notice.as_ref().map_or(0, |(line, _)| text::width(line).min(notice_room));
    // Each hint includes the gap after it, which the last one needs only before a notice.
    let hint_room = if notice_width > 0 { available - notice_width } else { available + usize::from(GAP) };
    let mut x = area.x + 1;
    for KeyHint { key, label, .. } in fitting(hints, hint_room) {
        x = cx.put(buf, x, area.y, area.right().saturating_sub(x), &key, Role::Key);
        if !label.is_empty() {
            x = cx.put(buf, x + 1, area.y, area.right().saturating_sub(x + 1), label, Role::KeyLabel);
        }
        x += GAP;
    }
    if let Some((line, role)) = notice {
        let width = u16::try_from(notice_width).unwrap_or(0);
        let x = area.right().saturating_sub(width + 1);
        // An error ends with its remedy, so wrap it onto the lines above instead of truncating it.
        let is_whole = footer.job.is_none() && role != Role::Info && text::width(&line) > notice_width;
        let lines = if is_whole { text::wrap(&line, notice_width) } else { vec![line] };
        let lines = &lines[..lines.len().min(usize::from(area.bottom() / 2))];
        for (line, y) in lines.iter().rev().zip((0..=area.y).rev()) {
            if y < area.y {
                Clear.render(Rect { y, ..area }, buf);
                buf.set_style(Rect { y, ..area }, style(Role::Screen).patch(style(Role::Footer)));
            }
            cx.put(buf, x, y, width, line, role);
        }
    }
}

/// Formats a running job with its progress and the key that cancels it.
fn job_line(job: &JobProgress, footer: &Footer<'_>, cx: &ChromeCx<'_>) -> String {
    /// Width of the progress bar in cells.
    const CELLS: u8 = 10;
    let progress = match job.percent() {
        Some(percent) => {
            let full = usize::from(percent / (100 / CELLS));
            let bar = cx.glyphs.bar_used.repeat(full) + &cx.glyphs.bar_free.repeat(usize::from(CELLS) - full);
            format!("{bar} {percent} %")
        }
        None if job.done > 0 => format!("{} steps", job.done),
        None => cx.glyphs.ellipsis.to_owned(),
    };
    let mut leaving = [Action::Back, Action::Close, Action::Cancel].into_iter();
    let key = leaving.find_map(|action| footer.keymap.key_for(action, footer.contexts));
    let stop = key.map(|key| format!("  {key} to cancel")).unwrap_or_default();
    format!("{}  {progress}{stop}", text::clean(&job.label))
}

struct KeyHint {
    rank: u8,
    key: String,
    label: &'static str,
}

impl KeyHint {
    /// Returns the width, including the gap to the next hint.
    fn width(&self) -> usize {
        text::width(&self.key)
            + usize::from(!self.label.is_empty())
            + text::width(self.label)
            + usize::from(GAP)
    }
}

/// Returns the hints that apply, in display order.
fn hints(footer: &Footer<'_>, cx: &ChromeCx<'_>) -> Vec<KeyHint> {
    let own =
        footer.overlay_hints.into_iter().flatten().map(|(action, label)| (*action, Hint { rank: 1, label }));
    let is_in_table = footer.contexts.contains(&Context::Pending);
    let table = Action::TABLE.iter().filter_map(|info| {
        let in_table = pending_table_hint(info.action).filter(|_| is_in_table);
        let for_pod = selected_pod_hint(info.action).filter(|_| footer.steps_selected_pod);
        Some((info.action, in_table.or(for_pod).or(info.hint)?))
    });
    let table = table.filter(|(action, _)| applies(*action, footer, cx));
    let keys = own.chain(table).filter_map(|(action, hint)| {
        let is_running = cx.view.run_state != RunState::Paused;
        let label = if action == Action::ToggleRun && is_running { "pause" } else { hint.label };
        Some(KeyHint { rank: hint.rank, key: footer.keymap.key_for(action, footer.contexts)?, label })
    });
    let disarm = (footer.may_write && footer.overlay_hints.is_none()).then(|| KeyHint {
        rank: 0,
        key: ":disarm".to_owned(),
        label: "",
    });
    disarm.into_iter().chain(keys).collect()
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
        Action::StepPhase => (2, "step this pod"),
        Action::StepCycle => (7, "schedule it"),
        Action::ToggleRun => (14, "run"),
        _ => return None,
    };
    Some(Hint { rank, label })
}

/// Returns whether an action would have an effect now.
fn applies(action: Action, footer: &Footer<'_>, cx: &ChromeCx<'_>) -> bool {
    let view = cx.view;
    let can_control = view.failure.is_none() && cx.session_role != Some(SessionRole::Observer);
    let pod = footer.selected.and_then(Subject::pod);
    let is_live = view.live.is_some() && view.fork_view.is_none();
    match action {
        Action::Open => footer.overlay_hints.is_none() && footer.selected.is_some(),
        Action::Back => footer.can_escape,
        Action::StepCycle | Action::StepPhase if footer.steps_selected_pod => can_control && pod.is_some(),
        Action::BackCycle => can_control && view.scheduler.cycle.is_some(),
        Action::AdvanceToTimeout => can_control && view.next_timeout.is_some() && !is_live,
        Action::NextMarker => can_control && has_marker_ahead(view),
        Action::Explain => match footer.selected {
            Some(Subject::Cell { .. } | Subject::Plugin { .. } | Subject::Phase(_)) => true,
            Some(Subject::Evaluation(..)) => false,
            _ => pod.is_some(),
        },
        Action::Fix => pod.is_some_and(|pod| {
            // Finding a pod in the queues is proportional to their size, unlike this lookup.
            view.scheduler.pods.get(pod).is_some_and(|pod| !pod.is_assigned())
        }),
        Action::Edit => {
            footer.overlay_hints.is_none()
                && cx.session_role.is_none()
                && can_control
                && matches!(
                    footer.selected,
                    Some(Subject::Pod(_) | Subject::Node(_) | Subject::Evaluation(..))
                )
        }
        Action::Yaml => {
            matches!(footer.selected, Some(Subject::Pod(_) | Subject::Node(_) | Subject::Object(..)))
        }
        _ => can_control || action.info().contexts != [Context::Stepper],
    }
}

fn has_marker_ahead(view: &SessionView) -> bool {
    // The markers of a recording that is still being read are not all known.
    view.position.is_recorded && view.replay.is_some()
        || view.timeline.marks.last().is_some_and(|mark| mark.position > view.position.index)
}

/// Keeps the hints with the lowest ranks that fit in `available` columns.
fn fitting(mut hints: Vec<KeyHint>, available: usize) -> Vec<KeyHint> {
    while hints.iter().map(KeyHint::width).sum::<usize>() > available {
        let Some((index, _)) = hints.iter().enumerate().max_by_key(|(_, hint)| hint.rank) else { break };
        hints.remove(index);
    }
    hints
}
