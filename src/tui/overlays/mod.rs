//! Overlays drawn above the panes: the palette, help, dialogs, messages and text inputs.
//!
//! Overlays form a stack, and only the top one receives keys. An overlay has no side effects: it returns an
//! [`OverlayOutcome`] that the shell acts on.

use std::cell::Cell;
use std::time::Duration;

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::text::{Line, Span};

use schedscope_analysis::document::{Detail, Document};
use schedscope_analysis::warnings::{self, Warnings};
use schedscope_session::{SessionCommand, SessionView};

use crate::action::{Action, Context};
use crate::changes::Changes;
use crate::keymap::Keymap;
use crate::log_lines::LogLines;
use crate::panes::{Cx, PaneId, Subject};
use crate::prepared::{Freshness, JobRequest, Jobs, ViewStamp};
use crate::theme::library::Themes;
use crate::theme::{Role, Theme};
use crate::widgets::frame::{self, below};
use crate::widgets::glyphs::Glyphs;
use crate::widgets::grid::GridColumn;
use crate::widgets::line_editor::LineEditor;
use crate::widgets::sentence_names::SentenceNames;
use crate::widgets::table::{Item, Rows, Table};
use crate::widgets::{document, text};

pub mod arm;
pub(crate) mod audit;
mod availability;
pub mod breakpoints;
pub mod compare;
pub mod confirm;
pub mod filter;
pub mod finder;
pub mod fixes;
pub mod help;
pub mod input;
pub mod lesson;
pub mod message;
pub mod palette;
pub mod plan_prompt;
pub mod weights;
pub mod what_if;

/// The context passed to an overlay.
#[derive(Clone, Copy)]
pub struct OverlayCx<'a> {
    /// The latest view.
    pub view: &'a SessionView,
    /// The time since the console started.
    pub now: Duration,
    /// Styles by role.
    pub theme: &'a Theme,
    /// The available themes.
    pub themes: &'a Themes,
    /// The glyph set.
    pub glyphs: &'a Glyphs,
    /// The active keymap.
    pub keymap: &'a Keymap,
    /// The current selection.
    pub selected: Option<&'a Subject>,
    /// The focused pane below the overlay.
    pub pane: PaneId,
    /// Whether the filter of that pane hides every row.
    pub has_no_match: bool,
    /// Receives the position of the text cursor.
    pub caret: &'a Cell<Option<Position>>,
    /// The contexts of that pane, global ones included.
    pub pane_contexts: &'a [Context],
    /// The command history, oldest first.
    pub history: &'a [String],
    /// The job queue for work that is too slow for a frame, or `None` to run it inline.
    pub jobs: Option<&'a Jobs>,
}

impl OverlayCx<'_> {
    /// Draws a text input.
    fn put_input(&self, area: Rect, buf: &mut Buffer, editor: &LineEditor) {
        self.caret.set(editor.render(area, buf, self.theme, self.glyphs));
    }

    /// Returns a text with the short names of its nodes and pods.
    fn shorten_names(&self, text: &str) -> String {
        SentenceNames::new(Some(&self.view.scheduler), self.glyphs).shorten(text).into_owned()
    }

    /// Calls `f` with the context for a pane that is part of an overlay.
    fn with_pane_cx<T>(&self, f: impl FnOnce(&Cx<'_>) -> T) -> T {
        f(&Cx {
            view: self.view,
            theme: self.theme,
            glyphs: self.glyphs,
            focused: false,
            changed: &Changes::default(),
            now: Duration::ZERO,
            selected: None,
            pod: None,
            log: &LogLines::default(),
            shown: &[],
            keymap: self.keymap,
            jobs: self.jobs,
            is_text: false,
        })
    }

    /// Writes text in the style of a role, and returns the column after it. See [`text::put`].
    pub(crate) fn put(&self, buf: &mut Buffer, x: u16, y: u16, width: u16, text: &str, role: Role) -> u16 {
        text::put(buf, x, y, width, text, self.theme.style(role), self.glyphs)
    }

    /// Requests a result that is not recomputed for newer views, so it stays stable while the user navigates.
    fn job_request(&self, freshness: Freshness) -> JobRequest<'_> {
        JobRequest { freshness, stamp: ViewStamp::default(), jobs: self.jobs }
    }
}

/// The result of handling an action or typed text.
#[derive(Clone, Debug, PartialEq)]
pub enum OverlayOutcome {
    /// The input was not handled.
    Ignored,
    /// The overlay needs a redraw.
    Changed,
    /// Close the overlay.
    Close,
    /// Close the overlay and show a warning.
    Warn(String),
    /// Close the input of a filter, which has this text.
    KeepFilter(String),
    /// Close the overlay and run a command line.
    Command(String),
    /// Close the overlay and open the command line with this text.
    StartCommand(String),
    /// Close the overlay and send a command to the session.
    Session(SessionCommand),
    /// Close the overlay and navigate to a subject.
    GoTo(Subject),
    /// Send a command to the session and keep the overlay open.
    SendCommand(SessionCommand),
    /// Like `SendCommand`, and show the cycle that the command goes to.
    ShowCycle(SessionCommand),
    /// Like `Session`, and show the cycle that the command runs.
    RunCycle(SessionCommand),
    /// Set or clear the focused pane's filter and keep the overlay open.
    Filter(Option<String>),
    /// Forward an action to the focused pane and keep the overlay open.
    Pane(Action),
    /// Copy the first string, show the second as a notice, and keep the overlay open.
    Copy(String, String),
    /// Show the overlay's [`Overlay::contents`] above it.
    ShowContents,
}

/// All that an overlay says, without its layout and its keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Contents {
    /// The title, which is not sanitized.
    pub title: String,
    /// The text.
    pub body: Document,
    /// Why the text may not hold in the cluster.
    pub warnings: Warnings,
}

impl Contents {
    pub(crate) fn new(title: impl Into<String>, write: impl FnOnce(&mut Document)) -> Self {
        Self {
            title: title.into(),
            body: Document::build(Detail::Full, write),
            warnings: Warnings::default(),
        }
    }

    /// Creates contents with one paragraph for each line of a text.
    pub(crate) fn from_lines(title: impl Into<String>, text: &str) -> Self {
        Self { title: title.into(), body: Document::from_lines(text), warnings: Warnings::default() }
    }

    /// Creates the full report of an analysis, with what the command line prints around it by default. If the report
    /// `has_verdict`, its first word states if it is inconclusive.
    pub(crate) fn of_analysis(
        title: impl Into<String>,
        warnings: &Warnings,
        has_verdict: bool,
        write: impl FnOnce(&mut Document),
    ) -> Self {
        let report = Document::build(Detail::Full, write);

        let mut body = Document::new(Detail::Scrolled);
        if has_verdict {
            body.append(report);
            warnings::write_verdicts(&mut body, warnings);
        } else {
            warnings::write_qualified(&mut body, report, warnings);
        }

        Self { title: title.into(), body, warnings: warnings.clone() }
    }

    /// Returns the title, the body and the warnings as sanitized text.
    pub(crate) fn to_text(&self) -> String {
        let mut document = Document::new(Detail::Scrolled);
        document.paragraph(&self.title);
        document.append(self.body.clone());
        warnings::write_caveats(&mut document, &self.warnings);

        document.to_text(None)
    }
}

/// A component drawn above the panes.
pub trait Overlay {
    /// Returns the contexts in which keys are looked up. If the first is [`Context::TextInput`], keys that
    /// are unbound there are inserted as text.
    fn contexts(&self) -> &'static [Context];

    /// Handles an action.
    fn handle(&mut self, action: Action, cx: &OverlayCx<'_>) -> OverlayOutcome;

    /// Inserts typed or pasted text.
    fn insert(&mut self, _text: &str, _cx: &OverlayCx<'_>) -> OverlayOutcome {
        OverlayOutcome::Ignored
    }

    /// Returns the actions and labels for the footer, if the overlay draws no hints of its own.
    fn hints(&self) -> &'static [(Action, &'static str)] {
        &[]
    }

    /// Returns whether the overlay is obsolete and should close automatically.
    fn is_obsolete(&self, _view: &SessionView) -> bool {
        false
    }

    /// Returns when the overlay next changes without input, on the clock of [`OverlayCx::now`].
    fn deadline(&self) -> Option<Duration> {
        None
    }

    /// Returns the action that accepts the displayed plan, if the overlay is the prompt for one.
    fn plan_action(&self) -> Option<Action> {
        None
    }

    /// Takes the answer that the overlay has held back, if it is due at `now`.
    fn take_answer(&mut self, _now: Duration) -> Option<SessionCommand> {
        None
    }

    /// Returns whether the overlay is a question whose text input is still empty, so that `:` and `?` are no part of it.
    fn awaits_first_character(&self) -> bool {
        false
    }

    /// Returns what the overlay's keys do, unless the general help covers them.
    fn help(&self, _cx: &OverlayCx<'_>) -> Option<Contents> {
        None
    }

    /// Returns whether the overlay is a message with this title.
    fn is_message(&self, _title: &str) -> bool {
        false
    }

    /// Returns the number of rows at the bottom of `screen` that the overlay takes from the panes instead of covering
    /// them. They include the row of the footer.
    fn docked_height(&self, _screen: Rect, _view: &SessionView) -> u16 {
        0
    }

    /// Returns all that the overlay says. Plain mode prints this instead of drawing the overlay.
    fn contents(&mut self, cx: &OverlayCx<'_>) -> Contents;

    /// Draws the overlay on the screen.
    fn render(&mut self, screen: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>);
}

/// Draws an empty, horizontally centered box of at most `size` with a title, and returns its inner area.
/// `top` is the percentage of the spare height left above the box.
fn boxed(
    screen: Rect,
    size: (u16, u16),
    top: u16,
    title: &Line<'_>,
    buf: &mut Buffer,
    cx: &OverlayCx<'_>,
) -> Rect {
    let screen = screen.intersection(buf.area);
    let width = size.0.saturating_add(2).min(screen.width.saturating_sub(2));
    let rows_above_hints = screen.height.saturating_sub(1);
    let height = size.1.saturating_add(2).min(rows_above_hints);

    let spare = u32::from(rows_above_hints - height);
    let y = screen.y + u16::try_from(spare * u32::from(top) / 100).unwrap_or(0);
    let area = Rect { x: screen.x + (screen.width - width) / 2, y, width, height };

    clear(area, buf, cx);
    let title = title.clone().style(cx.theme.style(Role::TitleFocused));
    frame::frame(area, buf, &title, cx.theme.style(Role::OverlayBorder), cx.glyphs)
}

/// Like `boxed`, with a column of padding on each side of the returned area.
fn dialog(
    screen: Rect,
    size: (u16, u16),
    top: u16,
    title: &Line<'_>,
    buf: &mut Buffer,
    cx: &OverlayCx<'_>,
) -> Rect {
    let inner = boxed(screen, size, top, title, buf, cx);
    Rect { x: inner.x + 1, width: inner.width.saturating_sub(2), ..inner }
}

/// Where a dialog with the result of an analysis is, and how much room its contents require.
#[derive(Clone, Copy)]
struct ResultArea {
    /// The columns and rows of the contents.
    size: (u16, u16),
    /// The position, as for [`dialog`].
    top: u16,
    /// The rows of the contents that come before all but the first warnings.
    n_essential: u16,
}

/// Like `dialog`, with the warnings of an analysis below the returned area. They get at most a quarter of the
/// screen's height, and less if they are only notes, or if the essential rows would not fit.
fn result_dialog(
    screen: Rect,
    ResultArea { size, top, n_essential }: ResultArea,
    title: &Line<'_>,
    warnings: &Warnings,
    buf: &mut Buffer,
    cx: &OverlayCx<'_>,
) -> Rect {
    /// The borders, the margins and the row above the warnings.
    const FRAME_ROWS: u16 = 5;

    if warnings.relevant().next().is_none() {
        return dialog(screen, size, top, title, buf, cx);
    }

    let (share, role) = if warnings.headline().is_some() { (4, Role::Warning) } else { (12, Role::Muted) };
    let body = crate::input::result_warnings(warnings);
    let width = size.0.min(screen.width.saturating_sub(4)).saturating_sub(2);
    let n_lines = text::length(text::wrap(&body, usize::from(width)).len());
    let n_spare = screen.height.saturating_sub(n_essential.saturating_add(FRAME_ROWS));
    let n_rows = n_lines.min(screen.height / share).min(n_spare.max(2)).max(1);

    let mut title = title.clone();
    if warnings.is_inconclusive() {
        title.push_span(Span::styled(" (inconclusive)", cx.theme.style(Role::Warning)));
    }

    let inner = dialog(screen, (size.0, size.1.saturating_add(n_rows + 1)), top, &title, buf, cx);
    put_wrapped(below(inner, usize::from(inner.height.saturating_sub(n_rows))), buf, &body, 0, role, cx);
    Rect { height: inner.height.saturating_sub(n_rows + 1), ..inner }
}

/// Returns the position after a navigation action, given the position `at`, the `page` size and the `last`
/// position. Returns `None` for other actions.
fn moved(action: Action, at: usize, page: usize, last: usize) -> Option<usize> {
    let to = match action {
        Action::SelectNext => at + 1,
        Action::SelectPrevious => at.saturating_sub(1),
        Action::PageDown => at + page,
        Action::PageUp => at.saturating_sub(page),
        Action::SelectFirst => 0,
        Action::SelectLast => last,
        _ => return None,
    };
    Some(to.min(last))
}

fn clear(area: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
    let area = area.intersection(buf.area);
    for position in area.positions() {
        if let Some(cell) = buf.cell_mut(position) {
            cell.reset();
        }
    }
    buf.set_style(area, cx.theme.style(Role::Screen));
    buf.set_style(area, cx.theme.style(Role::Overlay));
}

/// Draws wrapped text starting at line `offset` and returns the total line count. The last visible line ends
/// in an ellipsis if more follow.
fn put_wrapped(
    area: Rect,
    buf: &mut Buffer,
    body: &str,
    offset: usize,
    role: Role,
    cx: &OverlayCx<'_>,
) -> usize {
    let lines = text::wrap(body, usize::from(area.width));
    let has_more = lines.len().saturating_sub(offset) > usize::from(area.height);
    for (line, y) in lines.iter().skip(offset).zip(area.y..area.bottom()) {
        let mark = if has_more && y + 1 == area.bottom() { cx.glyphs.ellipsis } else { "" };
        cx.put(buf, area.x, y, area.width, &format!("{line}{mark}"), role);
    }
    lines.len()
}

/// Returns the lines of a document in a dialog.
fn document_lines(body: &Document, width: u16, cx: &OverlayCx<'_>) -> Vec<Line<'static>> {
    cx.with_pane_cx(|cx| document::lines(body, usize::from(width), &cx.sentence_names(), cx))
}

/// Draws lines, starting at the one with the index `offset`.
fn put_lines(area: Rect, buf: &mut Buffer, lines: &[Line<'_>], offset: usize, cx: &OverlayCx<'_>) {
    for (line, y) in lines.iter().skip(offset).zip(area.y..area.bottom()) {
        text::put_line(buf, area.x, y, area.width, line, cx.glyphs);
    }
}

/// Returns the first key bound to an action in `contexts`, for hints.
fn key(action: Action, contexts: &[Context], cx: &OverlayCx<'_>) -> String {
    cx.keymap.key_for(action, contexts).unwrap_or_default()
}

/// Writes hints such as `enter accept  esc cancel` into the first line of an area.
fn put_hints(
    area: Rect,
    buf: &mut Buffer,
    hints: &[(Action, &str)],
    contexts: &[Context],
    cx: &OverlayCx<'_>,
) {
    let mut x = area.x;
    for (action, label) in hints {
        let key = key(*action, contexts, cx);
        let needed = text::width(&key) + 1 + text::width(label);
        if key.is_empty() || needed > usize::from(area.right().saturating_sub(x)) {
            continue;
        }

        x = cx.put(buf, x, area.y, area.right() - x, &key, Role::Key);
        x = cx.put(buf, x + 1, area.y, area.right() - x, label, Role::KeyLabel) + 2;
    }
}

/// Draws a table that has the focus in a part of a dialog.
fn put_table<T: Item>(
    area: Rect,
    buf: &mut Buffer,
    table: &mut Table<T::Key>,
    contents: (&[GridColumn], &Rows<T>),
    if_empty: &str,
    cx: &OverlayCx<'_>,
) {
    // The table has a margin of its own.
    let area = Rect { x: area.x.saturating_sub(1), width: area.width.saturating_add(2), ..area };
    cx.with_pane_cx(|cx| table.render(area, buf, contents, if_empty, &Cx { focused: true, ..*cx }));
}

/// Draws the prompt glyph and an input field in `line`.
fn put_prompt(line: Rect, buf: &mut Buffer, editor: &LineEditor, cx: &OverlayCx<'_>) {
    let x = cx.put(buf, line.x, line.y, line.width, &format!("{} ", cx.glyphs.prompt), Role::Accent);
    cx.put_input(Rect { x, width: line.right().saturating_sub(x), ..line }, buf, editor);
}
