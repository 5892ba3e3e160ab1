//! The command palette: an input line with completions and history.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};

use super::{Contents, Overlay, OverlayCx, OverlayOutcome, below, boxed, key};
use crate::action::{Action, Context};
use crate::commands::{
    CommandCx, CommandInfo, CompletionItem, ConsoleFeatures, MAX_COMPLETIONS, check_name, complete,
    is_partial_name,
};
use crate::help;
use crate::prepared::{Freshness, Prepared};
use crate::selection::Selection;
use crate::theme::Role;
use crate::widgets::line_editor::LineEditor;
use crate::widgets::text;

const WIDTH: u16 = 96;
const WITH_ARGUMENTS_FROM: u16 = 90;
const N_VISIBLE: u16 = 12;

/// The command palette.
#[derive(Default)]
pub struct Palette {
    features: ConsoleFeatures,
    /// The commands for the selection, which come first until the user types.
    offered: Vec<CompletionItem>,
    editor: LineEditor,
    candidates: Prepared<String, Vec<CompletionItem>>,
    /// The candidate that the user selected. Without one, submitting runs the typed line.
    selected_row: Option<usize>,
    offset: usize,
    /// The offset into the history, newest first; 0 is the typed line.
    history_offset: usize,
}

impl Palette {
    pub(crate) fn new(features: ConsoleFeatures, selection: &Selection<'_>) -> Self {
        let offered = selection.offers().into_iter().map(CompletionItem::of_offer).collect();
        Self { features, offered, ..Self::default() }
    }

    fn sync(&mut self, freshness: Freshness, cx: &OverlayCx<'_>) {
        let typed = self.editor.text().to_owned();
        let features = self.features;
        self.candidates.update(&typed, cx.job_request(freshness), |_| {
            let typed = typed.clone();
            let view = cx.view.clone();
            let selected = cx.selected.cloned();
            let themes = cx.themes.clone();
            let mut offered = if typed.trim().is_empty() { self.offered.clone() } else { Vec::new() };
            move || {
                let cx = CommandCx {
                    view: &view,
                    selected: selected.as_ref(),
                    pod: None,
                    themes: &themes,
                    is_script: false,
                };
                let mut candidates = complete(&typed, &cx);
                // A full name still runs, so that its error explains what the command requires.
                candidates.retain(|candidate| {
                    candidate.line == typed.trim()
                        || candidate.requirement.is_none_or(|it| it.is_met(&view, features))
                });

                candidates.retain(|candidate| offered.iter().all(|it| it.line != candidate.line));
                offered.extend(candidates);
                offered
            }
        });
    }

    fn candidates(&self) -> &[CompletionItem] {
        self.candidates.get().map_or(&[], |candidates| candidates)
    }

    /// Returns the selected candidate, or else the best one.
    fn candidate(&self) -> Option<&CompletionItem> {
        self.candidates().get(self.selected_row.unwrap_or(0))
    }

    /// Copies the selected candidate into the input line.
    fn insert_candidate(&mut self) {
        let Some(candidate) = self.candidate() else { return };
        let separator = if candidate.continues || candidate.is_complete && candidate.arguments.is_empty() {
            ""
        } else {
            " "
        };
        self.editor.set(format!("{}{separator}", candidate.line));
        self.selected_row = None;
    }

    fn accept(&mut self) -> OverlayOutcome {
        let typed = self.editor.text().trim();
        if typed.is_empty() && self.selected_row.is_none() {
            return OverlayOutcome::Close;
        }

        // Only what the user typed in full or selected is run: a partial name is completed, because its best
        // match may be a different command that changes the cluster.
        let is_name = !self.editor.text().trim_start().contains(char::is_whitespace);
        let Some(candidate) = self.candidate() else { return OverlayOutcome::Command(typed.to_owned()) };
        let is_chosen = self.selected_row.is_some() || (is_name && candidate.line == typed);

        if is_chosen && candidate.is_complete {
            OverlayOutcome::Command(candidate.line.clone())
        } else if is_chosen || (is_name && is_partial_name(typed, candidate)) {
            self.insert_candidate();
            OverlayOutcome::Changed
        } else {
            OverlayOutcome::Command(typed.to_owned())
        }
    }

    fn recall(&mut self, history_offset: usize, cx: &OverlayCx<'_>) {
        let line = history_offset.checked_sub(1).and_then(|n| cx.history.iter().rev().nth(n));
        match (history_offset, line) {
            (0, _) => self.editor.set(""),
            (_, Some(line)) => self.editor.set(line.clone()),
            (_, None) => return,
        }
        self.history_offset = history_offset;
        self.selected_row = None;
    }

    /// Returns the text shown when there are no candidates, usually the command's usage.
    fn empty_message(&self) -> String {
        let typed = self.editor.text().trim_start();
        let Some((name, _)) = typed.split_once(char::is_whitespace) else {
            let hint = help::command_for(typed).map(|usage| format!("; did you mean :{usage}?"));
            return format!("no matching command{}", hint.unwrap_or_default());
        };
        match CommandInfo::of_line(typed) {
            Some((info, _)) if info.arguments.is_empty() => format!(":{name} takes no arguments"),
            Some((info, _)) => format!(":{} {}", info.full_name(), info.arguments),
            None if check_name(name).is_ok() => String::new(),
            None => format!("there is no command {name:?}"),
        }
    }

    /// Draws the argument syntax after a complete command name.
    fn render_synopsis(&self, field: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        let typed = self.editor.text();
        let Some((info, rest)) = CommandInfo::of_line(typed) else { return };
        if !rest.trim().is_empty() || !self.editor.is_at_end() {
            return;
        }

        let x = field.x.saturating_add(text::length(text::width(typed) + 1));
        let available = field.right().saturating_sub(x);
        cx.put(buf, x, field.y, available, info.arguments, Role::Muted);
    }

    fn render_row(
        &self,
        row: Rect,
        buf: &mut Buffer,
        candidate: &CompletionItem,
        is_selected: bool,
        cx: &OverlayCx<'_>,
    ) {
        let style = |role| cx.theme.style(role);
        let keys = candidate.action.map(|action| key(action, cx.pane_contexts, cx)).unwrap_or_default();
        let keys_width = u16::try_from(text::width(&keys)).unwrap_or(0);
        let name_width = if row.width < 60 || candidate.description.is_empty() {
            row.width.saturating_sub(keys_width + 3)
        } else if row.width < WITH_ARGUMENTS_FROM {
            row.width / 4
        } else {
            38
        };

        // The input line has the arguments once the name is typed.
        let has_room = row.width >= WITH_ARGUMENTS_FROM
            && candidate.line.len() + candidate.arguments.len() < usize::from(name_width);
        let arguments = if has_room { candidate.arguments } else { "" };
        let name = Line::from(vec![
            text::span(&candidate.line, style(Role::Name)),
            Span::raw(" "),
            Span::styled(arguments, style(Role::Muted)),
        ]);
        let x = row.x + 1;
        let end =
            text::put_line(buf, x, row.y, name_width.min(row.width.saturating_sub(1)), &name, cx.glyphs);

        let x = end.max(x + name_width) + 1;
        let available = row.right().saturating_sub(x).saturating_sub(keys_width + 2);
        cx.put(buf, x, row.y, available, candidate.description, Role::Muted);

        let keys_x = row.right().saturating_sub(keys_width + 1);
        cx.put(buf, keys_x, row.y, keys_width, &keys, Role::Key);

        if is_selected {
            buf.set_style(row, style(Role::Selection));
        }
    }
}

impl Overlay for Palette {
    fn contexts(&self) -> &'static [Context] {
        &[Context::TextInput, Context::List]
    }

    fn hints(&self) -> &'static [(Action, &'static str)] {
        &[(Action::Accept, "run"), (Action::Complete, "complete"), (Action::HistoryPrevious, "history")]
    }

    fn handle(&mut self, action: Action, cx: &OverlayCx<'_>) -> OverlayOutcome {
        // Submitted arguments are taken literally, so do not wait for their candidates.
        let accepts_name =
            action == Action::Accept && !self.editor.text().trim_start().contains(char::is_whitespace);
        if accepts_name || matches!(action, Action::Complete | Action::HistoryNext | Action::PageDown) {
            self.sync(Freshness::SameQuery, cx);
        }

        let last = self.candidates().len().saturating_sub(1);
        match action {
            Action::Accept => return self.accept(),
            Action::Cancel => return OverlayOutcome::Close,
            Action::DeleteBackward if self.editor.is_empty() => return OverlayOutcome::Close,
            Action::Complete => self.insert_candidate(),
            Action::HistoryPrevious if self.selected_row.is_some() && self.history_offset == 0 => {
                self.selected_row = self.selected_row.and_then(|row| row.checked_sub(1));
            }
            Action::HistoryPrevious => self.recall(self.history_offset + 1, cx),
            Action::HistoryNext if self.history_offset > 0 => self.recall(self.history_offset - 1, cx),
            Action::HistoryNext => {
                self.selected_row = Some(self.selected_row.map_or(0, |row| row + 1).min(last))
            }
            Action::PageDown => {
                self.selected_row = Some((self.selected_row.unwrap_or(0) + usize::from(N_VISIBLE)).min(last))
            }
            Action::PageUp => {
                self.selected_row = self.selected_row.map(|row| row.saturating_sub(usize::from(N_VISIBLE)))
            }
            action if self.editor.handle(action) => {
                self.history_offset = 0;
                self.selected_row = None;
            }
            _ => return OverlayOutcome::Ignored,
        }

        OverlayOutcome::Changed
    }

    fn insert(&mut self, text: &str, _cx: &OverlayCx<'_>) -> OverlayOutcome {
        self.editor.insert(text);
        self.history_offset = 0;
        self.selected_row = None;
        OverlayOutcome::Changed
    }

    fn contents(&mut self, _cx: &OverlayCx<'_>) -> Contents {
        Contents::from_lines("command", self.editor.text())
    }

    fn render(&mut self, screen: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        self.sync(Freshness::Any, cx);

        let n_rows = text::length(self.candidates().len()).min(N_VISIBLE);
        let width = WIDTH.min(screen.width.saturating_sub(4));
        let title = match self.candidates().len() {
            MAX_COMPLETIONS => {
                format!("command {} top {MAX_COMPLETIONS}: keep typing to narrow", cx.glyphs.dot)
            }
            _ => String::from("command"),
        };
        // The box keeps its size as the list shrinks, so the layout does not jump.
        let inner = boxed(screen, (width, N_VISIBLE + 2), 30, &Line::from(title), buf, cx);
        if inner.height == 0 {
            return;
        }

        let line = Rect { x: inner.x + 1, width: inner.width.saturating_sub(2), height: 1, ..inner };
        let x = cx.put(buf, line.x, line.y, line.width, ":", Role::Accent);
        let field = Rect { x, width: line.right().saturating_sub(x), ..line };
        cx.put_input(field, buf, &self.editor);
        self.render_synopsis(field, buf, cx);

        let list = below(inner, 2);
        let height = usize::from(list.height.min(n_rows)).max(1);
        let row = self.selected_row.unwrap_or(0);
        self.offset = self.offset.clamp((row + 1).saturating_sub(height), row);

        let rows = self.candidates().iter().enumerate().skip(self.offset);
        for ((index, candidate), y) in rows.zip(list.y..list.bottom()) {
            self.render_row(
                Rect { y, height: 1, ..list },
                buf,
                candidate,
                Some(index) == self.selected_row,
                cx,
            );
        }

        if self.candidates.get().is_some_and(|candidates| candidates.is_empty()) {
            let message = self.empty_message();
            cx.put(buf, line.x, list.y, line.width, &message, Role::Muted);
        }
    }
}
