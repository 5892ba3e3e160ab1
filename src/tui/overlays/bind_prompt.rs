//! The confirmation prompt for a pending bind.
//!
//! The prompt is drawn at the bottom of the screen so that the matrix of the bind's cycle stays visible, and
//! it forwards matrix navigation keys. The answer always applies to the displayed bind.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};

use schedscope_analysis::explain;
use schedscope_api::time::human_duration;
use schedscope_cluster::view::{ConfirmRow, LiveView};
use schedscope_scheduler::effect::EffectId;
use schedscope_session::{Command, LiveCommand, SessionView};

use super::{Overlay, OverlayCx, OverlayOutcome, clear, put_hints};
use crate::action::{Action, Context};
use crate::theme::Role;
use crate::widgets::frame;

const CONTEXTS: &[Context] = &[Context::BindPrompt, Context::Matrix, Context::List];
/// Height in rows, including the frame.
const HEIGHT: u16 = 6;
/// Maximum number of other pending binds that are listed.
const MAX_LISTED: usize = 4;

/// The bind confirmation prompt.
#[derive(Default)]
pub struct BindPrompt {
    /// The displayed bind.
    displayed: Option<EffectId>,
}

fn waiting(view: &SessionView) -> &[ConfirmRow] {
    view.live.as_deref().map_or(&[], |live: &LiveView| &live.to_confirm)
}

/// Returns the prompt text for the oldest pending bind.
pub fn question(row: &ConfirmRow, view: &SessionView) -> String {
    let trace = view.scheduler.cycle.as_ref().filter(|trace| trace.pod_key() == row.pod);
    match trace.and_then(|trace| explain::selection(trace)) {
        Some(why) => format!("bind {} to {}?  {why}", row.pod, row.node),
        None => format!("bind {} to {}?", row.pod, row.node),
    }
}

impl Overlay for BindPrompt {
    fn contexts(&self) -> &'static [Context] {
        CONTEXTS
    }

    fn is_obsolete(&self, view: &SessionView) -> bool {
        waiting(view).is_empty()
    }

    fn handle(&mut self, action: Action, _cx: &OverlayCx<'_>) -> OverlayOutcome {
        let send = |command| OverlayOutcome::SendCommand(Command::Live(command));
        match (action, self.displayed) {
            (Action::ConfirmBind, Some(id)) => send(LiveCommand::Confirm { id, is_approved: true }),
            (Action::DeclineBind, Some(id)) => send(LiveCommand::Confirm { id, is_approved: false }),
            (Action::ConfirmAllBinds, _) => send(LiveCommand::ConfirmAll { is_approved: true }),
            (Action::DeclineAllBinds, _) => send(LiveCommand::ConfirmAll { is_approved: false }),
            (Action::DeferBinds, _) => OverlayOutcome::Close,
            (action, _) => OverlayOutcome::Pane(action),
        }
    }

    fn render(&mut self, screen: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        let rows = waiting(cx.view);
        let Some((first, others)) = rows.split_first() else { return };
        self.displayed = Some(first.id);
        let screen = screen.intersection(buf.area);
        let height = HEIGHT.min(screen.height);
        let area = Rect { y: screen.bottom() - height, height, ..screen };
        clear(area, buf, cx);
        let title = Line::from(vec![
            Span::raw("bind? "),
            Span::styled(format!("1 of {}", rows.len()), cx.theme.style(Role::Strong)),
        ])
        .style(cx.theme.style(Role::TitleFocused));
        let inner = frame::frame(area, buf, &title, cx.theme.style(Role::ArmedBorder), cx.glyphs);
        let put = |y: u16, line: &str, role: Role, buf: &mut Buffer| {
            if y < inner.height {
                let width = inner.width.saturating_sub(2);
                cx.put(buf, inner.x + 1, inner.y + y, width, line, role);
            }
        };
        put(0, &question(first, cx.view), Role::Danger, buf);
        let age = human_duration(first.age);
        put(
            1,
            &format!("It has waited {age}. If rejected, the pod is retried after its backoff."),
            Role::Text,
            buf,
        );
        put(2, &describe_queued(others, cx), Role::Muted, buf);
        let hints = [
            (Action::ConfirmBind, "bind"),
            (Action::DeclineBind, "decline"),
            (Action::ConfirmAllBinds, "bind all"),
            (Action::DeclineAllBinds, "decline all"),
            (Action::DeferBinds, "later"),
        ];
        if inner.height > 3 {
            let line =
                Rect { x: inner.x + 1, y: inner.y + 3, width: inner.width.saturating_sub(2), height: 1 };
            put_hints(line, buf, &hints, CONTEXTS, cx);
        }
    }
}

/// Summarizes the pending binds after the first.
fn describe_queued(others: &[ConfirmRow], cx: &OverlayCx<'_>) -> String {
    if others.is_empty() {
        return "No other binds are waiting.".to_owned();
    }
    let named: Vec<String> = others
        .iter()
        .take(MAX_LISTED)
        .map(|row| format!("{} {} {}", row.pod, cx.glyphs.arrow, row.node))
        .collect();
    let rest = others.len().saturating_sub(MAX_LISTED);
    let more = if rest > 0 { format!(" and {rest} more") } else { String::new() };
    format!("next: {}{more}", named.join(", "))
}
