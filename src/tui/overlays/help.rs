//! The help overlay, generated from the active keymap and the contexts of the focused pane.

use std::sync::Arc;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Line;

use schedscope_analysis::explain::glossary;
use schedscope_debugger::breakpoints::expr::Field;
use schedscope_scheduler::view::View;

use super::{Overlay, OverlayCx, OverlayOutcome, dialog};
use crate::action::{Action, Context};
use crate::commands::COMMANDS;
use crate::keymap::Binding;
use crate::keymap::key::chord_to_string;
use crate::panes::{PaneId, Subject, names};
use crate::prepared::{Freshness, Prepared};
use crate::theme::Role;
use crate::widgets::glyphs::Glyphs;
use crate::widgets::line_editor::LineEditor;
use crate::widgets::text;

const WIDTH: u16 = 92;
const KEYS_WIDTH: u16 = 18;
/// Maximum number of glossary terms shown for the selection.
const MAX_GLOSSARY_TERMS: usize = 3;

/// The help overlay.
#[derive(Default)]
pub struct Help {
    filter: LineEditor,
    /// The lines, cached by query and width.
    lines: Prepared<(String, usize), Vec<HelpLine>>,
    offset: usize,
    height: usize,
    n_lines: usize,
}

/// A line of help.
#[derive(Default)]
struct HelpLine {
    keys: String,
    text: String,
    is_heading: bool,
    /// Whether the line is prose that spans the full width.
    is_prose: bool,
}

impl Help {
    fn lines(&mut self, width: usize, cx: &OverlayCx<'_>) -> Arc<Vec<HelpLine>> {
        let query = self.filter.text().trim().to_lowercase();
        let lines = self.lines.update(&(query.clone(), width), cx.job_request(Freshness::Any), |_| {
            let (keys, view, selected) =
                (Self::keys(&query, cx), Arc::clone(&cx.view.scheduler), cx.selected.cloned());
            move || {
                let mut lines = glossary_lines(&query, width, &view, selected.as_ref());
                lines.extend((!lines.is_empty() && !keys.is_empty()).then(HelpLine::default));
                lines.extend(keys);
                if lines.is_empty() {
                    let text = "No matching key, command or term. Press esc to clear.".to_owned();
                    lines.push(HelpLine { text, is_prose: true, ..HelpLine::default() });
                }
                lines
            }
        });
        lines.unwrap_or_default()
    }

    /// Returns the keys, symbols and commands that match the query.
    fn keys(query: &str, cx: &OverlayCx<'_>) -> Vec<HelpLine> {
        let mut lines = Vec::new();
        let mut section = |title: String, entries: Vec<(String, String)>| {
            let entries: Vec<_> = entries
                .into_iter()
                .filter(|(keys, text)| keys.contains(query) || text.to_lowercase().contains(query))
                .collect();
            if entries.is_empty() {
                return;
            }
            if !lines.is_empty() {
                lines.push(HelpLine::default());
            }
            lines.push(HelpLine { keys: title, is_heading: true, ..HelpLine::default() });
            lines.extend(entries.into_iter().map(|(keys, text)| HelpLine {
                keys,
                text,
                ..HelpLine::default()
            }));
        };
        let active = cx.keymap.active(cx.pane_contexts);
        for context in cx.pane_contexts {
            let here: Vec<&Binding> =
                active.iter().copied().filter(|binding| binding.context == *context).collect();
            section(context_title(*context, cx.pane), entries(&here));
        }
        section("symbols".to_owned(), symbols(cx.glyphs));
        let commands = COMMANDS
            .iter()
            .map(|info| {
                let line = format!(":{} {}", info.name, info.arguments);
                (line.trim_end().to_owned(), info.description.to_owned())
            })
            .collect();
        section("commands".to_owned(), commands);
        section("conditions for breakpoints, watches and run-to".to_owned(), conditions());
        for context in [Context::TextInput, Context::Overlay, Context::Confirm, Context::BindPrompt] {
            section(context_title(context, cx.pane), entries(&cx.keymap.active(&[context])));
        }
        lines
    }
}

/// Returns the glossary entries that match the query, or those for the selection if the query is empty.
fn glossary_lines(query: &str, width: usize, view: &View, selected: Option<&Subject>) -> Vec<HelpLine> {
    let found: Vec<(String, String)> = if query.is_empty() {
        crate::glossary::of_subject(view, selected).into_iter().take(MAX_GLOSSARY_TERMS).collect()
    } else {
        let entries = glossary::session_entries(view);
        let is_like = |entry: &glossary::GlossaryEntry| {
            entry.term.to_lowercase().contains(query) || names::is_short_for(query, entry.term)
        };
        entries.filter(is_like).map(|entry| (entry.term.to_owned(), entry.body())).collect()
    };
    let mut lines = Vec::new();
    for (word, body) in found {
        if !lines.is_empty() {
            lines.push(HelpLine::default());
        }
        lines.push(HelpLine { keys: word, is_heading: true, ..HelpLine::default() });
        let paragraphs = body.split('\n').filter(|paragraph| !paragraph.is_empty());
        for line in paragraphs.flat_map(|paragraph| text::wrap(paragraph, width.saturating_sub(1))) {
            lines.push(HelpLine { text: line, is_prose: true, ..HelpLine::default() });
        }
    }
    lines
}

/// Returns the legend of symbols and abbreviations.
fn symbols(glyphs: &Glyphs) -> Vec<(String, String)> {
    [
        (glyphs.success, "Success: the plugin accepts the pod"),
        (glyphs.failure, "Unschedulable: rejected; preemption may help"),
        (glyphs.unresolvable, "UnschedulableAndUnresolvable: preemption cannot help"),
        (glyphs.skip, "Skip: the plugin does not apply to this pod"),
        (glyphs.wait, "Wait: waiting at Permit"),
        (glyphs.pending, "Pending: waiting for an external component"),
        (glyphs.error, "Error: retried after a backoff"),
        (glyphs.gate, "gated before activeQ, e.g. by a scheduling gate"),
        (glyphs.winner, "the chosen node"),
        (glyphs.tie, "same score as the chosen node"),
        (glyphs.arrow, "the node that a pod is nominated to"),
        ("sysnode", "the priority of system-node-critical"),
        ("past 4/9+2", "rewound to step 4 of 9, plus 2 phases"),
        ("updating", "a command or a pane is still being computed"),
    ]
    .map(|(sign, meaning)| (sign.to_owned(), meaning.to_owned()))
    .into()
}

/// Returns the operators and fields of the condition language.
fn conditions() -> Vec<(String, String)> {
    let line = |keys: &str, text: &str| (keys.to_owned(), text.to_owned());
    let mut lines = vec![
        line("== != < <= > >=", "compare; such as attempts >= 3"),
        line("~  !~", "matches a pattern with * and ?, or a substring; such as pod ~ shop/*"),
        line("&&  ||  !  ( )", "and, or, not; plugin and node fields refer to the same plugin result"),
        line("label(KEY)", "a label of the pod"),
        line("score(PLUGIN)", "its normalized score for the node; raw(PLUGIN) and weighted(PLUGIN) likewise"),
    ];
    lines.extend(Field::ALL.iter().map(|field| line(field.name(), field.description())));
    lines
}

/// Returns one entry per action: all its keys and its description.
fn entries(bindings: &[&Binding]) -> Vec<(String, String)> {
    let mut entries: Vec<(Action, String, String)> = Vec::new();
    for binding in bindings {
        let Some(action) = binding.action else { continue };
        let keys = chord_to_string(&binding.keys);
        let description =
            || binding.description.clone().unwrap_or_else(|| action.info().description.to_owned());
        match entries.iter_mut().find(|(candidate, _, _)| *candidate == action) {
            Some((_, candidate, _)) => {
                candidate.push_str("  ");
                candidate.push_str(&keys);
            }
            None => entries.push((action, keys, description())),
        }
    }
    entries.into_iter().map(|(_, keys, text)| (keys, text)).collect()
}

fn context_title(context: Context, pane: PaneId) -> String {
    match context {
        Context::Global => "everywhere".to_owned(),
        Context::Stepper => "stepping and time".to_owned(),
        Context::List => "navigation".to_owned(),
        Context::TextInput => "text input".to_owned(),
        Context::Overlay => "overlays".to_owned(),
        Context::Confirm => "confirmations".to_owned(),
        Context::BindPrompt => "binds awaiting confirmation".to_owned(),
        Context::Queues
        | Context::Cycle
        | Context::Matrix
        | Context::Waiting
        | Context::Nodes
        | Context::Details
        | Context::Log
        | Context::Timeline
        | Context::Agreement => format!("in the {} pane", pane.as_str()),
    }
}

impl Overlay for Help {
    fn contexts(&self) -> &'static [Context] {
        &[Context::TextInput, Context::List]
    }

    fn handle(&mut self, action: Action, _cx: &OverlayCx<'_>) -> OverlayOutcome {
        let last = self.n_lines.saturating_sub(self.height);
        self.offset = match action {
            Action::Accept => return OverlayOutcome::Close,
            Action::Cancel if self.filter.is_empty() => return OverlayOutcome::Close,
            Action::Cancel => {
                self.filter.set("");
                0
            }
            Action::HistoryPrevious => self.offset.saturating_sub(1),
            Action::HistoryNext => self.offset + 1,
            Action::PageDown => self.offset + self.height,
            Action::PageUp => self.offset.saturating_sub(self.height),
            action if self.filter.handle(action) => 0,
            _ => return OverlayOutcome::Ignored,
        }
        .min(last);
        OverlayOutcome::Changed
    }

    fn insert(&mut self, text: &str, _cx: &OverlayCx<'_>) -> OverlayOutcome {
        // Unlike in other overlays, `q` does not close: the rest of `queue` would be handled as key presses.
        if self.filter.is_empty() && text == "?" {
            return OverlayOutcome::Close;
        }
        self.filter.insert(text);
        self.offset = 0;
        OverlayOutcome::Changed
    }

    fn render(&mut self, screen: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        let title = Line::from(format!("help {} {}", cx.glyphs.dot, cx.pane.as_str()));
        let size = (WIDTH.min(screen.width.saturating_sub(4)), screen.height.saturating_sub(4));
        let inner = dialog(screen, size, 50, &title, buf, cx);
        if inner.height < 4 || inner.width == 0 {
            return;
        }
        cx.put(buf, inner.x, inner.y, inner.width, cx.pane.description(), Role::Text);
        let find = Rect { y: inner.y + 1, height: 1, ..inner };
        let x = cx.put(buf, find.x, find.y, find.width, "find: ", Role::Label);
        let field = Rect { x, width: find.right().saturating_sub(x), ..find };
        self.filter.render(field, buf, cx.theme, cx.glyphs);

        let body = Rect { y: inner.y + 3, height: inner.height - 3, ..inner };
        let lines = self.lines(usize::from(body.width), cx);
        self.height = usize::from(body.height);
        self.n_lines = lines.len();
        self.offset = self.offset.min(self.n_lines.saturating_sub(self.height));
        let keys_width = if body.width < 60 { KEYS_WIDTH.min(body.width / 2) } else { KEYS_WIDTH };
        for (line, y) in lines.iter().skip(self.offset).zip(body.y..body.bottom()) {
            if line.is_heading {
                cx.put(buf, body.x, y, body.width, &line.keys, Role::Heading);
                continue;
            }
            if line.is_prose {
                let available = body.width.saturating_sub(1);
                cx.put(buf, body.x + 1, y, available, &line.text, Role::Text);
                continue;
            }
            let end = cx.put(buf, body.x + 1, y, body.width.saturating_sub(1), &line.keys, Role::Key);
            let x = end.saturating_add(2).max(body.x + keys_width);
            cx.put(buf, x, y, body.right().saturating_sub(x), &line.text, Role::Text);
        }
        let n_below = self.n_lines.saturating_sub(self.offset + self.height);
        let mark = match (self.offset, n_below) {
            (0, 0) => String::new(),
            (above, below) => format!("{above} above, {below} below"),
        };
        let width = u16::try_from(text::width(&mark)).unwrap_or(0);
        let x = inner.right().saturating_sub(width);
        cx.put(buf, x, find.y, width, &mark, Role::Muted);
    }
}
