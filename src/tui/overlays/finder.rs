//! Going to anything by a part of its name: actions and commands, pods, nodes, plugins, marks, layouts, themes, settings, words.
//!
//! All names are gathered when it opens. What is typed is looked for as fzf does: letters in order, words in any order,
//! `^`, `$`, `'` and `!` as there. Only the best are kept and shown, and how many there are is said; what is typed
//! behind something else is looked for among what that found. Where very many have the letters, the first of them are
//! put in order, which is said, too.

use std::sync::{Arc, LazyLock};

use nucleo_matcher::pattern::{CaseMatching, Normalization, Pattern};
use nucleo_matcher::{Config, Matcher, Utf32Str};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Line;

use crate::api::Str;
use crate::api::objects::Pod;
use crate::driver::session::SessionView;
use crate::explain::glossary::{self, WordKind, first_phase};
use crate::tui::action::{Action, Context};
use crate::tui::commands::{self, CommandCx};
use crate::tui::layout::Preset;
use crate::tui::panes::Subject;
use crate::tui::prepared::{Need, Prepared};
use crate::tui::theme::Role;
use crate::tui::widgets::line_editor::LineEditor;
use crate::tui::widgets::text;

use super::{Overlay, OverlayCx, OverlayOutcome, boxed, key};

const WIDTH: u16 = 96;
const N_VISIBLE: u16 = 14;
/// How many of what is found can be gone to.
const N_KEPT: usize = 200;
/// How many of what is found are put in order by how well they fit.
const N_SCORED: usize = 20_000;
/// What turns the meaning of a word round, or ties it to a place.
const SIGNS: [char; 5] = ['!', '^', '$', '\'', '\\'];
const KIND_WIDTH: u16 = 9;
/// The kind of what can only be read about.
const WORD: &str = "word";

/// What comes of an item.
#[derive(Clone, Debug, PartialEq)]
enum Target {
    /// A command line that is complete.
    Command(String),
    /// A command line that needs more.
    Unfinished(String),
    /// A pod.
    Pod(Arc<Pod>),
    /// Another thing that has a page.
    Page(Box<Subject>),
}

/// Something that can be gone to.
#[derive(Clone, Debug)]
struct Item {
    kind: &'static str,
    name: String,
    description: &'static str,
    action: Option<Action>,
    target: Target,
}

/// How near a name is to what is typed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Nearness {
    /// It is that.
    Whole,
    /// It begins with that.
    Beginning,
    /// It has the letters.
    Letters,
}

impl Item {
    /// Of a pod the name without its namespace counts as well.
    fn nearness(&self, typed: &str) -> Nearness {
        if self.kind == WORD || typed.is_empty() {
            return Nearness::Letters;
        }
        let bare = self.name.rsplit_once('/').map(|(_, bare)| bare);
        let begins = |name: &str| {
            let head = name.as_bytes().get(..typed.len());
            head.is_some_and(|head| head.eq_ignore_ascii_case(typed.as_bytes()))
        };
        let mut names =
            std::iter::once(self.name.as_str()).chain(bare).filter(|name| begins(name)).peekable();
        let is_near = names.peek().is_some();
        if names.any(|name| name.len() == typed.len()) {
            Nearness::Whole
        } else if is_near {
            Nearness::Beginning
        } else {
            Nearness::Letters
        }
    }
}

/// All items, gathered by whoever looks at them first.
type Items = LazyLock<Vec<Item>, Box<dyn FnOnce() -> Vec<Item> + Send>>;

/// What was found.
struct Search {
    items: Arc<Items>,
    /// What was looked for, and all items that have it, in their order.
    typed: String,
    found: Vec<u32>,
    /// The best of them, the best first.
    best: Vec<u32>,
    /// Whether only the first [`N_SCORED`] of them were put in order.
    is_rough: bool,
}

impl Search {
    fn new(items: Arc<Items>, typed: String, before: Option<&Self>) -> Self {
        let n = u32::try_from(items.len()).unwrap_or(u32::MAX);
        if typed.trim().is_empty() {
            return Self {
                items,
                typed,
                found: (0..n).collect(),
                best: (0..n).take(N_KEPT).collect(),
                is_rough: false,
            };
        }
        // A letter more can only lose items, unless it is one that turns the meaning round.
        let wider = before.filter(|before| typed.starts_with(&before.typed) && !typed.contains(SIGNS));
        let among = wider.map_or_else(|| (0..n).collect(), |before| before.found.clone());
        let is_plain = typed.is_ascii() && !typed.contains(SIGNS);
        let among: Vec<u32> = among
            .into_iter()
            .filter(|index| {
                let item = items.get(*index as usize);
                !is_plain || item.is_some_and(|item| has_letters(&item.name, &typed))
            })
            .collect();
        // That so many have the letters means that more will be typed: until then the first are put in order.
        let n_scored = if is_plain { N_SCORED } else { usize::MAX };
        let mut matcher = Matcher::new(Config::DEFAULT);
        let is_rough = among.len() > n_scored;
        let pattern = Pattern::parse(&typed, CaseMatching::Ignore, Normalization::Smart);
        let mut chars = Vec::new();
        let scored: Vec<(u32, u32)> = among
            .iter()
            .take(n_scored)
            .filter_map(|index| {
                let index = *index;
                let item = items.get(index as usize)?;
                let score = pattern.score(Utf32Str::new(&item.name, &mut chars), &mut matcher)?;
                Some((score, index))
            })
            .collect();
        let found = if is_rough { among } else { scored.iter().map(|(_, index)| *index).collect() };
        let typed_word = typed.trim().to_owned();
        // A name that is typed in whole or from its beginning comes first; of equal ones what can be gone to before what
        // can be read about, then the shorter name, then the earlier item.
        let rank = |(score, index): &(u32, u32)| {
            let item = items.get(*index as usize);
            let nearness = item.map_or(Nearness::Letters, |item| item.nearness(&typed_word));
            let is_word = item.is_some_and(|item| item.kind == WORD);
            let length = item.map_or(0, |item| item.name.len());
            (nearness, std::cmp::Reverse(*score), is_word, length, *index)
        };
        let mut ranked: Vec<_> = scored.iter().map(rank).collect();
        if ranked.len() > N_KEPT {
            ranked.select_nth_unstable(N_KEPT);
            ranked.truncate(N_KEPT);
        }
        ranked.sort_unstable();
        Self { best: ranked.into_iter().map(|(.., index)| index).collect(), items, typed, found, is_rough }
    }

    fn best(&self) -> impl Iterator<Item = &Item> {
        self.best.iter().filter_map(|index| self.items.get(*index as usize))
    }
}

/// The finder.
pub struct Finder {
    editor: LineEditor,
    items: Arc<Items>,
    search: Prepared<String, Search>,
    chosen: usize,
    offset: usize,
}

impl Finder {
    /// With nothing typed.
    pub fn new(cx: &OverlayCx<'_>) -> Self {
        let (own, view) = (own_items(cx), cx.view.clone());
        let items: Items = LazyLock::new(Box::new(move || with_cluster(own, &view)));
        Self {
            editor: LineEditor::default(),
            items: Arc::new(items),
            search: Prepared::default(),
            chosen: 0,
            offset: 0,
        }
    }

    fn search(&mut self, need: Need, cx: &OverlayCx<'_>) -> Option<Arc<Search>> {
        let typed = self.editor.text().trim_start().to_owned();
        self.search.update(&typed, cx.wanted(need), |before| {
            let (items, typed) = (Arc::clone(&self.items), typed.clone());
            move || Search::new(items, typed, before.as_deref())
        })
    }

    fn move_by(&mut self, rows: isize, cx: &OverlayCx<'_>) {
        let last = self.search(Need::Answer, cx).map_or(0, |search| search.best.len().saturating_sub(1));
        self.chosen = self.chosen.saturating_add_signed(rows).min(last);
    }

    fn accept(&mut self, cx: &OverlayCx<'_>) -> OverlayOutcome {
        match self
            .search(Need::Answer, cx)
            .and_then(|search| Some(search.best().nth(self.chosen)?.target.clone()))
        {
            None => OverlayOutcome::Changed,
            Some(Target::Command(line)) => OverlayOutcome::Command(line),
            Some(Target::Unfinished(line)) => OverlayOutcome::Type(format!("{line} ")),
            Some(Target::Pod(pod)) => OverlayOutcome::GoTo(Subject::Pod(pod.key())),
            Some(Target::Page(subject)) => OverlayOutcome::GoTo(*subject),
        }
    }

    fn render_row(&self, row: Rect, buf: &mut Buffer, item: &Item, is_chosen: bool, cx: &OverlayCx<'_>) {
        let style = |role| cx.theme.style(role);
        let keys = item.action.map(|action| key(action, cx.pane_contexts, cx)).unwrap_or_default();
        let keys_width = u16::try_from(text::width(&keys)).unwrap_or(0);
        let kind_width = KIND_WIDTH.min(row.width / 4);
        text::put(buf, row.x + 1, row.y, kind_width, item.kind, style(Role::Label), cx.glyphs);
        let x = row.x + 1 + kind_width + 1;
        let room = row.right().saturating_sub(x).saturating_sub(keys_width + 2);
        let name_width = if item.description.is_empty() || room < 50 { room } else { 36 };
        let end = text::put(buf, x, row.y, name_width, &item.name, style(Role::Name), cx.glyphs);
        let at = end.max(x + name_width.min(36)) + 1;
        let rest = row.right().saturating_sub(at).saturating_sub(keys_width + 2);
        text::put(buf, at, row.y, rest, item.description, style(Role::Muted), cx.glyphs);
        let at = row.right().saturating_sub(keys_width + 1);
        text::put(buf, at, row.y, keys_width, &keys, style(Role::Key), cx.glyphs);
        if is_chosen {
            buf.set_style(row, style(Role::Selection));
        }
    }
}

/// Whether a name has the letters of each word in their order, no matter the case; true of a name that is more than
/// ASCII, of which the matcher knows more.
fn has_letters(name: &str, typed: &str) -> bool {
    !name.is_ascii()
        || typed.split_whitespace().all(|word| {
            let mut letters = name.bytes();
            word.bytes().all(|wanted| letters.any(|letter| letter.eq_ignore_ascii_case(&wanted)))
        })
}

fn item(kind: &'static str, name: String, description: &'static str, target: Target) -> Item {
    Item { kind, name, description, action: None, target }
}

/// What the console has, whatever the cluster is; what a person has marked first.
fn own_items(cx: &OverlayCx<'_>) -> Vec<Item> {
    let command_cx = CommandCx { view: cx.view, selected: cx.selected, themes: cx.themes };
    let mut items: Vec<Item> = commands::complete("", &command_cx)
        .into_iter()
        .map(|candidate| Item {
            kind: if candidate.action.is_some() { "action" } else { "command" },
            description: commands::description_of(&candidate.line),
            action: candidate.action,
            target: if candidate.is_complete {
                Target::Command(candidate.line.clone())
            } else {
                Target::Unfinished(candidate.line.clone())
            },
            name: candidate.line,
        })
        .collect();
    items.splice(
        0..0,
        cx.marks
            .iter()
            .map(|mark| item("mark", mark.title(cx.glyphs), "", Target::Page(Box::new(mark.clone())))),
    );
    items.extend(commands::Setting::all().map(|setting| {
        let line = format!("set {setting}");
        item("setting", line.clone(), setting.description(), Target::Command(line))
    }));
    items.extend(Preset::ALL.map(|preset| {
        let line = format!("layout {}", preset.as_str());
        item("layout", line.clone(), preset.description(), Target::Command(line))
    }));
    items.extend(cx.themes.names().map(|name| {
        let line = format!("theme {name}");
        item("theme", line.clone(), "", Target::Command(line))
    }));
    let view = &cx.view.scheduler;
    for entry in glossary::entries_of(view) {
        if matches!(entry.kind, WordKind::Plugin | WordKind::OwnPlugin) {
            let phase = first_phase(view, entry.word);
            let target = Target::Page(Box::new(Subject::Plugin { plugin: Str::from(entry.word), phase }));
            items.push(item("plugin", entry.word.to_owned(), "What it says in this attempt", target));
        }
        let line = format!("explain {}", entry.word);
        items.push(item(WORD, line.clone(), entry.kind.as_str(), Target::Command(line)));
    }
    items
}

/// Those, the nodes, and the pods.
fn with_cluster(mut items: Vec<Item>, view: &SessionView) -> Vec<Item> {
    items.reserve_exact(view.scheduler.nodes.len() + commands::pods(view).count());
    items.extend(view.scheduler.nodes.iter().map(|node| {
        item("node", node.name().to_string(), "", Target::Page(Box::new(Subject::Node(node.name().clone()))))
    }));
    items.extend(
        commands::pods(view)
            .map(|pod| item("pod", commands::full_name(pod), "", Target::Pod(Arc::clone(pod)))),
    );
    items
}

impl Overlay for Finder {
    fn contexts(&self) -> &'static [Context] {
        &[Context::TextInput, Context::List]
    }

    fn handle(&mut self, action: Action, cx: &OverlayCx<'_>) -> OverlayOutcome {
        match action {
            Action::Accept => return self.accept(cx),
            Action::Cancel => return OverlayOutcome::Close,
            Action::DeleteBackward if self.editor.is_empty() => return OverlayOutcome::Close,
            Action::HistoryPrevious => self.move_by(-1, cx),
            Action::HistoryNext | Action::Complete => self.move_by(1, cx),
            Action::PageDown => self.move_by(N_VISIBLE as isize, cx),
            Action::PageUp => self.move_by(-(N_VISIBLE as isize), cx),
            action if self.editor.handle(action) => self.chosen = 0,
            _ => return OverlayOutcome::Ignored,
        }
        OverlayOutcome::Changed
    }

    fn insert(&mut self, text: &str, _cx: &OverlayCx<'_>) -> OverlayOutcome {
        self.editor.insert(text);
        self.chosen = 0;
        OverlayOutcome::Changed
    }

    fn render(&mut self, screen: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        let width = WIDTH.min(screen.width.saturating_sub(4));
        let inner = boxed(screen, (width, N_VISIBLE + 2), 30, &Line::from("go to"), buf, cx);
        if inner.height == 0 {
            return;
        }
        let line = Rect { x: inner.x + 1, width: inner.width.saturating_sub(2), height: 1, ..inner };
        let prompt = format!("{} ", cx.glyphs.prompt);
        let x = text::put(buf, line.x, line.y, line.width, &prompt, cx.theme.style(Role::Accent), cx.glyphs);
        let search = self.search(Need::Any, cx);
        let count = search.as_ref().map_or_else(
            || String::from("gathering names"),
            |search| {
                let rough = if search.is_rough { ", the best of the first 20000" } else { "" };
                format!("{} of {}{rough}", search.found.len(), search.items.len())
            },
        );
        let count_width = u16::try_from(text::width(&count)).unwrap_or(0);
        let has_room = line.width > count_width + 20;
        let end = if has_room { line.right() - count_width - 1 } else { line.right() };
        self.editor.render(Rect { x, width: end.saturating_sub(x), ..line }, buf, cx.theme, cx.glyphs);
        if has_room {
            text::put(buf, end + 1, line.y, count_width, &count, cx.theme.style(Role::Muted), cx.glyphs);
        }
        let list = Rect { y: inner.y + 2.min(inner.height), height: inner.height.saturating_sub(2), ..inner };
        let height = usize::from(list.height);
        self.offset = self.offset.min(self.chosen).max((self.chosen + 1).saturating_sub(height));
        let Some(search) = search else { return };
        for ((index, item), y) in search.best().enumerate().skip(self.offset).zip(list.y..list.bottom()) {
            self.render_row(Rect { y, height: 1, ..list }, buf, item, index == self.chosen, cx);
        }
        if search.best.is_empty() {
            let why = "Nothing has these letters in this order: take some away.";
            text::put(buf, line.x, list.y, line.width, why, cx.theme.style(Role::Muted), cx.glyphs);
        }
    }
}
