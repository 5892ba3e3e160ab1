//! The confirmation dialog for arming a session. Shows the writes, the cluster, the user and other active
//! schedulers.
//!
//! The user must type the context name, so a stray key press cannot arm the session.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Line;

use schedscope_cluster::preflight::{OwnLease, PreflightCheck};
use schedscope_cluster::view::LiveView;
use schedscope_session::{LiveCommand, SessionCommand};

use super::{
    Contents, Overlay, OverlayCx, OverlayOutcome, below, dialog, put_hints, put_prompt, put_wrapped,
};
use crate::action::{Action, Context};
use crate::chrome::time_of_day;
use crate::theme::Role;
use crate::widgets::line_editor::LineEditor;
use crate::widgets::text;

const CONTEXTS: &[Context] = &[Context::TextInput];
const WIDTH: u16 = 74;
const LABEL: u16 = 9;
const TITLE: &str = "arm?";
const EFFECTS: &str = "Once armed, schedscope binds pods in this cluster, evicts pods by preemption, and updates volumes and claims.";

/// The arming dialog.
pub struct Arm {
    is_forced: bool,
    editor: LineEditor,
    /// Whether the submitted text did not match.
    is_mismatch: bool,
}

impl Arm {
    /// Creates the dialog. `is_forced` arms even if another scheduler serves the same scheduler names.
    pub fn new(is_forced: bool) -> Self {
        Self { is_forced, editor: LineEditor::new(""), is_mismatch: false }
    }

    fn expected_text(live: &LiveView) -> &str {
        if live.target.context.is_empty() { "arm" } else { &live.target.context }
    }

    fn instruction(&self, live: &LiveView) -> (String, Role) {
        let expected_text = Self::expected_text(live);
        if self.is_mismatch {
            (format!("Input does not match {expected_text}: not armed."), Role::Warning)
        } else {
            (format!("Type {expected_text} to arm. Once armed, :disarm stops all writes."), Role::Text)
        }
    }

    fn lines(&self, live: &LiveView) -> Vec<(&'static str, String, Role)> {
        let operator = &live.operator;
        let user = match operator.user.is_from_server {
            true => format!("{} (reported by the API server)", operator.user.name),
            false => format!("{} (from the kubeconfig)", operator.user.name),
        };
        let lease = match &operator.lease {
            Some(lease) => format!("writes only while it holds {lease}"),
            None => "none: another instance could write at the same time".to_owned(),
        };
        let mode = match live.control.is_confirming {
            true => "starts paused, in the present; asks before each decision",
            false => "starts paused, in the present; a step or :run writes",
        };

        let mut lines = vec![
            ("context", live.target.context.clone(), Role::Strong),
            ("server", live.target.server.clone(), Role::Strong),
            ("user", user, Role::Strong),
            ("serves", live.profiles.join(", "), Role::Strong),
            ("lease", lease, if operator.lease.is_some() { Role::Text } else { Role::Warning }),
            ("mode", mode.to_owned(), Role::Text),
        ];
        if live.target.is_insecure {
            lines.push(("TLS", "the server's certificate is NOT verified".to_owned(), Role::Danger));
        }

        match &operator.preflight {
            None => lines.push(("others", "querying the API server".to_owned(), Role::Muted)),
            Some(preflight) if !preflight.rivals.is_empty() => {
                for rival in &preflight.rivals {
                    lines.push(("others", rival.to_string(), Role::Danger));
                }
                let text = if self.is_forced {
                    "Both would bind the same pods. Overridden by :arm anyway."
                } else {
                    "Arming will be refused; override with :arm anyway."
                };
                lines.push(("", text.to_owned(), Role::Danger));
            }
            Some(preflight) => {
                let (text, role) = describe_others(preflight, live);
                lines.push(("others", text, role));
            }
        }

        lines
    }
}

/// Describes what is known about other schedulers, if none prevents arming.
fn describe_others(preflight: &PreflightCheck, live: &LiveView) -> (String, Role) {
    let warning = match (&preflight.own_lease, preflight.unreadable.first(), live.comparisons.first()) {
        (OwnLease::Unreadable { error }, ..) => error.clone(),
        (OwnLease::Held { holder }, ..) => {
            let lease = live.operator.lease.as_deref().unwrap_or_default();
            format!(
                "{holder} holds {lease}. schedscope stands by. After :run, it takes over if that scheduler stops."
            )
        }
        (_, Some((lease, error)), _) => format!("unknown: {lease}: {error}"),
        (_, _, Some(last)) => format!(
            "another scheduler decided on {} at {}. There is no sign that it still runs.",
            last.pod,
            time_of_day(last.at)
        ),
        _ => return ("no other scheduler holds a lease for these names".to_owned(), Role::Text),
    };

    (warning, Role::Warning)
}

impl Overlay for Arm {
    fn contexts(&self) -> &'static [Context] {
        CONTEXTS
    }

    fn handle(&mut self, action: Action, cx: &OverlayCx<'_>) -> OverlayOutcome {
        let Some(live) = &cx.view.live else { return OverlayOutcome::Close };
        match action {
            Action::Accept if self.editor.text().trim() == Self::expected_text(live) => {
                let command = if self.is_forced { LiveCommand::ForceArm } else { LiveCommand::Arm };
                OverlayOutcome::Session(SessionCommand::Live(command))
            }
            Action::Accept => {
                self.is_mismatch = true;
                OverlayOutcome::Changed
            }
            Action::Cancel => OverlayOutcome::Close,
            action if self.editor.handle(action) => {
                self.is_mismatch = false;
                OverlayOutcome::Changed
            }
            _ => OverlayOutcome::Ignored,
        }
    }

    fn awaits_first_character(&self) -> bool {
        self.editor.is_empty()
    }

    fn insert(&mut self, text: &str, _cx: &OverlayCx<'_>) -> OverlayOutcome {
        self.editor.insert(text);
        self.is_mismatch = false;
        OverlayOutcome::Changed
    }

    fn contents(&mut self, cx: &OverlayCx<'_>) -> Contents {
        Contents::new(TITLE, |out| {
            let Some(live) = &cx.view.live else { return };

            out.paragraph(EFFECTS);
            for (label, value, _) in self.lines(live) {
                out.paragraph(format!("{label:width$}{value}", width = usize::from(LABEL)));
            }
            out.paragraph(self.instruction(live).0);
        })
    }

    fn render(&mut self, screen: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        let Some(live) = &cx.view.live else { return };

        let width = WIDTH.min(screen.width.saturating_sub(4));
        let inside = usize::from(width.saturating_sub(LABEL)).max(1);
        let lines = self.lines(live);
        let n_lines: usize = lines.iter().map(|(_, value, _)| text::wrap(value, inside).len()).sum();
        let n_question = text::wrap(EFFECTS, usize::from(width)).len();
        let height = text::length(n_lines + n_question + 6);
        let mut area = dialog(screen, (width + 2, height), 30, &Line::from(TITLE), buf, cx);

        let n_written = put_wrapped(area, buf, EFFECTS, 0, Role::Danger, cx);
        area = below(area, n_written + 1);

        for (label, value, role) in lines {
            let style = cx.theme.style(Role::Label);
            if area.is_empty() {
                break;
            }
            text::put(buf, area.x, area.y, LABEL, label, style, cx.glyphs);
            let value_area =
                Rect { x: area.x.saturating_add(LABEL), width: area.width.saturating_sub(LABEL), ..area };
            let n_written = put_wrapped(value_area, buf, &value, 0, role, cx);
            area = below(area, n_written);
        }

        area = below(area, 1);
        if area.is_empty() {
            return;
        }

        let (instruction, role) = self.instruction(live);
        let n_written = put_wrapped(area, buf, &instruction, 0, role, cx);
        area = below(area, n_written);
        if area.is_empty() {
            return;
        }

        put_prompt(Rect { height: 1, ..area }, buf, &self.editor, cx);
        area = below(area, 1);
        if !area.is_empty() {
            put_hints(area, buf, &[(Action::Accept, "arm"), (Action::Cancel, "cancel")], CONTEXTS, cx);
        }
    }
}
