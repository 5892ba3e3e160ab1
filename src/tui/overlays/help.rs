//! The help overlay, which shows the keys on one screen and searches keys, commands, symbols and terms.

use std::mem;
use std::sync::Arc;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Line;

use schedscope_analysis::explain::glossary;
use schedscope_debugger::breakpoints::expr::Field;
use schedscope_scheduler::view::View;

use super::{Contents, Overlay, OverlayCx, OverlayOutcome, below, dialog, put_prompt};
use crate::action::{Action, Context};
use crate::commands::command_names;
use crate::keymap::{Binding, KeyTarget};
use crate::panes::names;
use crate::prepared::{Freshness, Prepared};
use crate::theme::Role;
use crate::widgets::glyphs::Glyphs;
use crate::widgets::line_editor::LineEditor;
use crate::widgets::text;

/// The inner size, which fits a screen of 80x24.
const SIZE: (u16, u16) = (76, 20);
const KEYS_WIDTH: u16 = 13;
/// The width of one of the two columns of the key overview.
const COLUMN_WIDTH: u16 = 37;

/// A heading, and rows of actions with a common label.
type Group = (&'static str, &'static [(&'static [Action], &'static str)]);

const LEFT: [Group; 2] = [
    (
        "STEP AND RUN",
        &[
            (&[Action::StepCycle, Action::BackCycle], "next, previous cycle"),
            (&[Action::StepPhase, Action::BackPhase], "next, previous phase"),
            (&[Action::StepInto], "step into the phase"),
            (&[Action::ToggleRun], "run or pause"),
            (&[Action::Faster, Action::Slower], "faster, slower"),
            (&[Action::AdvanceToTimeout], "skip to next timer"),
            (&[Action::NextMarker], "go to the next marker"),
            (&[Action::BreakHere], "break on selection"),
            (&[Action::ToggleRecording], "start, stop recording"),
        ],
    ),
    (
        "SELECTED ITEM",
        &[
            (&[Action::Open, Action::Pick], "open, pick node or pod"),
            (&[Action::Explain, Action::Fix], "explain, find a fix"),
            (&[Action::Describe, Action::Yaml], "describe, YAML"),
            (&[Action::Edit], "edit and retry"),
            (&[Action::CopyName, Action::Delete], "copy the name, delete"),
            (&[Action::ToggleCordon, Action::Drain], "cordon, drain a node"),
        ],
    ),
];

const RIGHT: [Group; 2] = [
    (
        "NAVIGATE",
        &[
            (&[Action::SelectNext, Action::SelectPrevious], "down, up (or arrows)"),
            (&[Action::ScrollLeft, Action::ScrollRight], "left, right; fold"),
            (&[Action::SelectFirst, Action::SelectLast], "first, last row"),
            (&[Action::PageDown, Action::PageUp], "page down, up"),
            (&[Action::FocusNext, Action::FocusPrevious], "next, previous pane"),
            (&[Action::ShowOverview, Action::ShowStep], "Overview, Step"),
            (&[Action::ShowInspect, Action::ShowHistory], "Inspect, History"),
            (&[Action::Zoom], "zoom the pane"),
            (&[Action::NextMode, Action::CompareBranch], "mode, compare branch"),
            (&[Action::StartFilter, Action::NextSort], "filter, sort the pane"),
            (&[Action::Back], "go back, cancel"),
        ],
    ),
    (
        "GENERAL",
        &[
            (&[Action::Undo, Action::Redo, Action::Compare], "undo, redo, compare"),
            (&[Action::OpenPalette], "all other commands"),
            (&[Action::OpenHelp, Action::Quit], "help, quit"),
            (&[Action::Suspend, Action::Redraw], "suspend, redraw"),
        ],
    ),
];

/// The help overlay.
#[derive(Default)]
pub struct Help {
    filter: LineEditor,
    /// The search results, cached by query and width.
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

impl HelpLine {
    fn heading(title: &str) -> Self {
        Self { keys: title.to_owned(), is_heading: true, ..Self::default() }
    }

    fn prose(text: String) -> Self {
        Self { text, is_prose: true, ..Self::default() }
    }

    fn render(&self, row: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        if self.is_heading {
            cx.put(buf, row.x, row.y, row.width, &self.keys, Role::Heading);
            return;
        }
        let end = cx.put(buf, row.x, row.y, row.width, &self.keys, Role::Key);
        let x = if self.is_prose { row.x } else { end.saturating_add(2).max(row.x + KEYS_WIDTH + 2) };
        cx.put(buf, x, row.y, row.right().saturating_sub(x), &self.text, Role::Text);
    }
}

impl Help {
    fn search(&mut self, query: &str, width: usize, cx: &OverlayCx<'_>) -> Arc<Vec<HelpLine>> {
        let lines = self.lines.update(&(query.to_owned(), width), cx.job_request(Freshness::Any), |_| {
            let mut lines = matching_controls(query, width, cx);
            let query = query.to_owned();
            let view = Arc::clone(&cx.view.scheduler);
            move || {
                push_terms(&mut lines, &query, width, &view);
                if lines.is_empty() {
                    lines.push(HelpLine::prose("No matching key, command or term.".to_owned()));
                }
                lines
            }
        });
        lines.unwrap_or_default()
    }
}

/// Appends a heading and its lines, unless there are none.
fn push_section(lines: &mut Vec<HelpLine>, title: &str, section: Vec<HelpLine>) {
    if !section.is_empty() {
        lines.extend((!lines.is_empty()).then(HelpLine::default));
        lines.push(HelpLine::heading(title));
        lines.extend(section);
    }
}

fn entry((keys, text): (String, String)) -> HelpLine {
    HelpLine { keys, text, ..HelpLine::default() }
}

/// Returns the key overview in one column, or in two if `width` allows it.
fn overview(width: u16, cx: &OverlayCx<'_>) -> Vec<Vec<HelpLine>> {
    let key = |action: &Action| {
        let in_pane = cx.keymap.key_for(*action, cx.pane_contexts);
        // The keys of other panes are listed too, so that the overview is the same everywhere.
        let of_other_pane = action.info().contexts.iter().all(|context| !cx.pane_contexts.contains(context));
        match in_pane {
            None if of_other_pane => cx.keymap.key_for(*action, action.info().contexts),
            key => key,
        }
    };

    let mut columns = vec![Vec::new()];
    for (index, (title, rows)) in LEFT.iter().chain(&RIGHT).enumerate() {
        if index == LEFT.len() && width >= 2 * COLUMN_WIDTH {
            columns.push(Vec::new());
        }

        let rows = rows.iter().filter_map(|(actions, label)| {
            let keys: Vec<String> = actions.iter().filter_map(key).collect();
            (!keys.is_empty()).then(|| entry((keys.join(" "), (*label).to_owned())))
        });
        if let Some(column) = columns.last_mut() {
            push_section(column, title, rows.collect());
        }
    }

    let is_listed = |action| {
        LEFT.iter().chain(&RIGHT).flat_map(|(_, rows)| *rows).any(|(actions, _)| actions.contains(&action))
    };
    let mut others = cx.keymap.active(cx.pane_contexts);
    others.retain(|binding| binding.description.is_some() || !binding.action().is_some_and(is_listed));
    if let Some(column) = columns.last_mut() {
        push_section(column, "OTHER", entries(&others).into_iter().map(entry).collect());
    }

    columns
}

/// Returns the keys, commands and symbols that match the query, and the sections whose title starts with it.
fn matching_controls(query: &str, width: usize, cx: &OverlayCx<'_>) -> Vec<HelpLine> {
    let commands = command_names().map(|command| {
        let usage = format!(":{} {}", command.line, command.arguments);
        (usage.trim_end().to_owned(), command.description.to_owned())
    });
    let sections = [
        ("KEYS", entries(&cx.keymap.active(cx.pane_contexts))),
        ("COMMANDS", commands.collect()),
        ("SYMBOLS", symbols(cx.glyphs)),
        ("CONDITIONS", conditions()),
    ];

    let indent = usize::from(KEYS_WIDTH) + 2;
    let mut lines = Vec::new();
    for (title, mut entries) in sections {
        if !title.to_lowercase().starts_with(query) {
            entries.retain(|(keys, text)| {
                let entry = format!("{keys} {text}").to_lowercase();
                query.split_whitespace().all(|word| entry.contains(word))
            });
        }

        let mut section = Vec::new();
        for (mut keys, description) in entries {
            if text::width(&keys) > usize::from(KEYS_WIDTH) {
                section.push(entry((mem::take(&mut keys), String::new())));
            }
            let wrapped = text::wrap(&description, width.saturating_sub(indent).max(1));
            section.extend(wrapped.into_iter().map(|line| entry((mem::take(&mut keys), line))));
        }
        push_section(&mut lines, title, section);
    }

    lines
}

/// Appends the glossary entries that match the query.
fn push_terms(lines: &mut Vec<HelpLine>, query: &str, width: usize, view: &View) {
    for entry in glossary::session_entries(view) {
        if entry.names().any(|name| name.to_lowercase().contains(query))
            || names::is_short_for(query, entry.term)
        {
            let body = entry.body();
            let paragraphs = body.split('\n').filter(|paragraph| !paragraph.is_empty());
            let wrapped = paragraphs.flat_map(|paragraph| text::wrap(paragraph, width));
            push_section(lines, entry.term, wrapped.map(HelpLine::prose).collect());
        }
    }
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
        (glyphs.real, "real node of a bound pod"),
        (glyphs.arrow, "the node that a pod is nominated to"),
        ("sysnode", "the priority of system-node-critical"),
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

/// Returns one entry per action or command line: all its keys and its description.
fn entries(bindings: &[&Binding]) -> Vec<(String, String)> {
    let mut entries: Vec<(String, String)> = Vec::new();
    for binding in bindings {
        let description = match (&binding.description, &binding.target) {
            (Some(description), _) => description.clone(),
            (None, Some(KeyTarget::Action(action))) => action.info().description.to_owned(),
            (None, Some(KeyTarget::Command(line))) => format!(":{line}"),
            (None, None) => continue,
        };
        match entries.iter_mut().find(|(_, other)| *other == description) {
            Some((keys, _)) => *keys = format!("{keys} {}", binding.key),
            None => entries.push((binding.key.to_string(), description)),
        }
    }
    entries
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

    fn contents(&mut self, _cx: &OverlayCx<'_>) -> Contents {
        Contents::from_lines("help", "Type help to list the commands.")
    }

    fn render(&mut self, screen: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        let overview = overview(SIZE.0.min(screen.width.saturating_sub(4)).saturating_sub(2), cx);
        // The user's own bindings may need more rows.
        let n_rows = overview.iter().map(|lines| lines.len() + 2).max().unwrap_or(0);
        let height = text::length(n_rows).max(SIZE.1);
        let inner = dialog(screen, (SIZE.0, height), 50, &Line::from("help"), buf, cx);
        if inner.height < 3 || inner.width == 0 {
            return;
        }
        let query = self.filter.text().trim().to_lowercase();
        let body = below(inner, 2);
        let results;
        let columns: &[Vec<HelpLine>] = if query.is_empty() {
            &overview
        } else {
            results = self.search(&query, usize::from(body.width), cx);
            std::slice::from_ref(&*results)
        };
        self.height = usize::from(body.height);
        self.n_lines = columns.iter().map(Vec::len).max().unwrap_or(0);
        self.offset = self.offset.min(self.n_lines.saturating_sub(self.height));
        let width = if columns.len() > 1 { COLUMN_WIDTH } else { body.width };
        for (lines, x) in columns.iter().zip([body.x, body.x + COLUMN_WIDTH + 1]) {
            let width = width.min(body.right().saturating_sub(x));
            for (line, y) in lines.iter().skip(self.offset).zip(body.y..body.bottom()) {
                line.render(Rect { x, y, width, height: 1 }, buf, cx);
            }
        }

        let find = Rect { height: 1, ..inner };
        put_prompt(find, buf, &self.filter, cx);
        if self.filter.is_empty() {
            let x = find.x + 4;
            let hint = "Type to search keys, commands, symbols and terms";
            cx.put(buf, x, find.y, find.right().saturating_sub(x), hint, Role::Muted);
        }
        let n_below = self.n_lines.saturating_sub(self.offset + self.height);
        if self.offset + n_below > 0 {
            let mark = format!("{} above, {n_below} below", self.offset);
            let width = u16::try_from(text::width(&mark)).unwrap_or(0).min(inner.width);
            cx.put(buf, inner.right() - width, find.y + 1, width, &mark, Role::Muted);
        }
    }
}
