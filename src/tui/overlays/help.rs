//! The help overlay: what can be done with the selection, the keys, and a search of everything else.

use std::mem;
use std::sync::Arc;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::{Contents, Overlay, OverlayCx, OverlayOutcome, below, dialog, put_prompt};
use crate::action::{Action, Context};
use crate::help::{self, Entry, HelpIndex, Section};
use crate::keymap::Binding;
use crate::prepared::{Freshness, Prepared};
use crate::selection::{Offer, Selection};
use crate::theme::Role;
use crate::widgets::line_editor::LineEditor;
use crate::widgets::text;

/// The inner size, which fits a screen of 80x24.
const SIZE: (u16, u16) = (76, 20);
/// The width of the keys before a description, with the gap.
const KEYS_WIDTH: usize = 15;
/// The width of one of the two columns of the key overview, with the gap.
const COLUMN_WIDTH: usize = 38;

/// A heading, and rows of related actions with a common label.
type Group = (&'static str, &'static [(&'static [Action], &'static str)]);

const LEFT: &[Group] = &[
    (
        "STEP AND RUN",
        &[
            (&[Action::StepCycle, Action::BackCycle], "next, previous cycle"),
            (&[Action::StepPhase, Action::BackPhase], "next, previous phase"),
            (&[Action::StepInto], "step into the phase"),
            (&[Action::ToggleRun], "run or pause"),
            (&[Action::Faster, Action::Slower], "faster, slower"),
            (&[Action::AdvanceToTimeout], "skip to next timer"),
        ],
    ),
    (
        "SESSION",
        &[
            (&[Action::Undo, Action::Redo], "undo, redo a change"),
            (&[Action::Compare], "what a change did"),
            (&[Action::ToggleRecording], "start, stop recording"),
            (&[Action::NextMarker], "go to the next marker"),
        ],
    ),
];

const RIGHT: &[Group] = &[(
    "NAVIGATE",
    &[
        (&[Action::SelectNext, Action::SelectPrevious], "down, up (or arrows)"),
        (&[Action::ScrollLeft, Action::ScrollRight], "left, right; fold"),
        (&[Action::SelectFirst, Action::SelectLast], "first, last row"),
        (&[Action::FocusNext, Action::FocusPrevious], "next, previous pane"),
        (&[Action::ShowOverview, Action::ShowStep, Action::ShowInspect, Action::ShowHistory], "the views"),
        (&[Action::Zoom], "zoom the pane"),
        (&[Action::NextMode], "the pane's next mode"),
        (&[Action::StartFilter], "filter the rows"),
        (&[Action::NextSort], "sort the rows"),
        (&[Action::Back], "go back, cancel"),
        (&[Action::OpenPalette], "all other commands"),
        (&[Action::Quit], "quit"),
    ],
)];

/// The parts of a line, each with its column. They are not sanitized.
type HelpLine = Vec<(usize, String, Role)>;

/// The help overlay.
#[derive(Default)]
pub struct Help {
    /// The title of the selection, and what can be done with it.
    selection: Option<(String, Vec<&'static Offer>)>,
    query: LineEditor,
    /// The search results, cached by query and width.
    results: Prepared<(String, usize), Vec<HelpLine>>,
    offset: usize,
    height: usize,
    n_lines: usize,
}

impl Help {
    /// Creates the overview of the keys, which starts with those for the selection.
    pub(crate) fn new(selection: &Selection<'_>, title: Option<String>) -> Self {
        Self { selection: title.map(|title| (title, selection.offers())), ..Self::default() }
    }

    /// Starts with the results for a query.
    pub(crate) fn searching(self, query: String) -> Self {
        Self { query: LineEditor::new(query), ..self }
    }

    fn search(&mut self, width: usize, cx: &OverlayCx<'_>) -> Arc<Vec<HelpLine>> {
        let query = self.query.text().trim().trim_start_matches(':').to_owned();
        let lines = self.results.update(&(query.clone(), width), cx.job_request(Freshness::Any), |_| {
            let index = HelpIndex::new(cx.keymap, cx.glyphs);
            let view = Arc::clone(&cx.view.scheduler);
            move || match index.search(&query, &view) {
                sections if sections.is_empty() => prose(&help::no_match(&query, &view), width),
                sections => result_lines(sections, width),
            }
        });
        lines.unwrap_or_default()
    }

    /// Returns the offers for the selection, the main keys in one or two columns, and the remaining keys.
    fn overview(&self, width: usize, cx: &OverlayCx<'_>) -> Vec<HelpLine> {
        let mut lines = Vec::new();
        if let Some((title, offers)) = &self.selection {
            push_section(&mut lines, &format!("SELECTED: {title}"), offer_lines(offers, width, cx));
            lines.push(HelpLine::new());
        }

        let top = lines.len();
        lines.extend(group_lines(LEFT, cx));
        let (top, x) = if width + 2 >= 2 * COLUMN_WIDTH { (top, COLUMN_WIDTH) } else { (lines.len() + 1, 0) };
        for (line, y) in group_lines(RIGHT, cx).into_iter().zip(top..) {
            lines.resize_with(lines.len().max(y + 1), HelpLine::new);
            lines[y].extend(line.into_iter().map(|(column, part, role)| (x + column, part, role)));
        }

        let grouped = LEFT.iter().chain(RIGHT).flat_map(|(_, rows)| *rows).flat_map(|(actions, _)| *actions);
        let offered = self.selection.iter().flat_map(|(_, offers)| offers).filter_map(|it| it.action());
        let listed: Vec<Action> = grouped.copied().chain(offered).collect();
        let is_own = |binding: &Binding| binding.description.is_some() || binding.action().is_none();

        let mut others = cx.keymap.active(cx.pane_contexts);
        others.retain(|it| is_own(it) || it.action().is_some_and(|action| !listed.contains(&action)));
        others.sort_by_key(|binding| !is_own(binding));
        push_section(&mut lines, "OTHER KEYS", entry_lines(help::keys(others), width));
        lines
    }
}

/// Appends a heading and its lines, unless there are none.
fn push_section(lines: &mut Vec<HelpLine>, title: &str, section: Vec<HelpLine>) {
    if !section.is_empty() {
        lines.extend((!lines.is_empty()).then(HelpLine::new));
        lines.push(vec![(0, title.to_owned(), Role::Heading)]);
        lines.extend(section);
    }
}

/// Puts offers side by side, each with its key or else its command.
fn offer_lines(offers: &[&Offer], width: usize, cx: &OverlayCx<'_>) -> Vec<HelpLine> {
    let mut lines: Vec<HelpLine> = Vec::new();
    let mut x = width;
    for offer in offers {
        let key = offer.action().and_then(|action| cx.keymap.key_for(action, cx.pane_contexts));
        let label = if key.is_none() && offer.hint.label == offer.line { "" } else { offer.hint.label };
        let key = key.unwrap_or_else(|| format!(":{}", offer.line));

        let needed = text::width(format!("{key} {label}").trim_end());
        if x + needed > width {
            lines.push(HelpLine::new());
            x = 0;
        }
        if let Some(line) = lines.last_mut() {
            line.push((x + text::width(&key) + 1, label.to_owned(), Role::Text));
            line.push((x, key, Role::Key));
        }
        x += needed + 2;
    }
    lines
}

fn group_lines(groups: &[Group], cx: &OverlayCx<'_>) -> Vec<HelpLine> {
    let key = |action: &Action| {
        // The keys of other panes are listed too, so that the overview is the same everywhere.
        let of_other_pane = action.info().contexts.iter().all(|context| !cx.pane_contexts.contains(context));
        cx.keymap.key_for(*action, if of_other_pane { action.info().contexts } else { cx.pane_contexts })
    };

    let mut lines = Vec::new();
    for (title, rows) in groups {
        let entries = rows.iter().filter_map(|(actions, label)| {
            let keys: Vec<String> = actions.iter().filter_map(key).collect();
            (!keys.is_empty()).then(|| Entry::new(keys.join(" "), *label))
        });
        push_section(&mut lines, title, entry_lines(entries.collect(), COLUMN_WIDTH));
    }
    lines
}

/// Returns each name beside its wrapped description, or above it if it is long.
fn entry_lines(entries: Vec<Entry>, width: usize) -> Vec<HelpLine> {
    let mut lines = Vec::new();
    for Entry { mut name, description, .. } in entries {
        if text::width(&name) + 2 > KEYS_WIDTH {
            lines.extend(
                text::wrap(&mem::take(&mut name), width).into_iter().map(|it| vec![(0, it, Role::Key)]),
            );
        }
        for line in text::wrap(&description, width.saturating_sub(KEYS_WIDTH).max(1)) {
            lines.push(vec![(0, mem::take(&mut name), Role::Key), (KEYS_WIDTH, line, Role::Text)]);
        }
    }
    lines
}

fn prose(body: &str, width: usize) -> Vec<HelpLine> {
    let paragraphs = body.split('\n').filter(|paragraph| !paragraph.is_empty());
    paragraphs.flat_map(|it| text::wrap(it, width)).map(|line| vec![(0, line, Role::Text)]).collect()
}

fn result_lines(sections: Vec<Section>, width: usize) -> Vec<HelpLine> {
    let mut lines = Vec::new();
    for section in sections {
        match section {
            Section::Entries(title, entries) => push_section(&mut lines, title, entry_lines(entries, width)),
            Section::Definition(term, body) => push_section(&mut lines, &term, prose(&body, width)),
        }
    }
    lines
}

impl Overlay for Help {
    fn contexts(&self) -> &'static [Context] {
        &[Context::TextInput, Context::List]
    }

    fn handle(&mut self, action: Action, _cx: &OverlayCx<'_>) -> OverlayOutcome {
        let last = self.n_lines.saturating_sub(self.height);
        self.offset = match action {
            Action::Accept if self.query.is_empty() => return OverlayOutcome::Close,
            // Users end a query with this key, and then expect its results.
            Action::Accept => self.offset,
            Action::Cancel => return OverlayOutcome::Close,
            Action::HistoryPrevious => self.offset.saturating_sub(1),
            Action::HistoryNext => self.offset + 1,
            Action::PageDown => self.offset + self.height,
            Action::PageUp => self.offset.saturating_sub(self.height),
            action if self.query.handle(action) => 0,
            _ => return OverlayOutcome::Ignored,
        }
        .min(last);

        OverlayOutcome::Changed
    }

    fn insert(&mut self, text: &str, _cx: &OverlayCx<'_>) -> OverlayOutcome {
        // Unlike in other overlays, `q` does not close: the rest of `queue` would be handled as key presses.
        if self.query.is_empty() && text == "?" {
            return OverlayOutcome::Close;
        }
        self.query.insert(text);
        self.offset = 0;
        OverlayOutcome::Changed
    }

    fn contents(&mut self, _cx: &OverlayCx<'_>) -> Contents {
        Contents::from_lines("help", "Type help to list the commands.")
    }

    fn render(&mut self, screen: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        let width = usize::from(SIZE.0.min(screen.width.saturating_sub(4)).saturating_sub(2)).max(1);
        let overview = self.overview(width, cx);
        let height = text::length(overview.len() + 2).max(SIZE.1);
        let inner = dialog(screen, (SIZE.0, height), 50, &"help".into(), buf, cx);
        if inner.height < 3 || inner.width == 0 {
            return;
        }

        let body = below(inner, 2);
        let is_searching = !self.query.text().trim().is_empty();
        let lines = if is_searching { self.search(width, cx) } else { Arc::new(overview) };
        self.height = usize::from(body.height);
        self.n_lines = lines.len();
        self.offset = self.offset.min(self.n_lines.saturating_sub(self.height));
        for (line, row) in lines.iter().skip(self.offset).zip(body.rows()) {
            for (column, part, role) in line {
                let x = row.x.saturating_add(text::length(*column));
                cx.put(buf, x, row.y, row.right().saturating_sub(x), part, *role);
            }
        }

        let prompt = Rect { height: 1, ..inner };
        put_prompt(prompt, buf, &self.query, cx);
        if self.query.is_empty() {
            let x = prompt.x + 4;
            let hint = "Type to search keys, commands, symbols and terms";
            cx.put(buf, x, prompt.y, prompt.right().saturating_sub(x), hint, Role::Muted);
        }

        let n_below = self.n_lines.saturating_sub(self.offset + self.height);
        if self.offset + n_below > 0 {
            let mark = format!("{} above, {n_below} below", self.offset);
            let width = text::length(text::width(&mark)).min(inner.width);
            cx.put(buf, inner.right() - width, prompt.y + 1, width, &mark, Role::Muted);
        }
    }
}
