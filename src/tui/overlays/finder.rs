//! A fuzzy finder for pods, nodes and plugins.
//!
//! It searches a snapshot of the cluster taken when it opens. The query syntax is fzf's: letters in order,
//! words in any order, and the operators `^`, `$`, `'` and `!`. Only the best matches are kept and shown,
//! along with the match count. If very many names match, only the most promising are counted and ranked, and
//! the count indicates this.

use std::cmp::Reverse;
use std::sync::Arc;

use memchr::memmem;
use nucleo_matcher::pattern::{Atom, AtomKind, CaseMatching, Normalization, Pattern};
use nucleo_matcher::{Config, Matcher, Utf32Str};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Line;

use schedscope_analysis::traces::glossary;
use schedscope_analysis::traces::glossary::{TermKind, first_phase};
use schedscope_api::Str;
use schedscope_scheduler::pod_names::{PodName, PodNames};

use super::{Contents, Overlay, OverlayCx, OverlayOutcome, below, boxed};
use crate::action::{Action, Context};
use crate::commands;
use crate::panes::Subject;
use crate::prepared::{Freshness, Prepared};
use crate::theme::Role;
use crate::widgets::line_editor::LineEditor;
use crate::widgets::text;

const WIDTH: u16 = 96;
const N_VISIBLE: u16 = 14;
const MAX_RESULTS: usize = 200;
/// Maximum number of matches that are scored per [`MatchQuality`].
const N_SCORED: usize = 2_000;
const KIND_WIDTH: u16 = 9;

/// A selectable result.
#[derive(Clone, Debug)]
struct Item {
    kind: &'static str,
    name: String,
    subject: Subject,
}

/// How closely a name matches the query.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum MatchQuality {
    /// The name equals the query.
    Exact,
    /// The name starts with the query.
    Prefix,
    /// The name contains every word of the query.
    Substring,
    /// The name contains the letters of each word in order.
    Subsequence,
}

/// A search candidate. Only the best nodes and pods are converted to items.
#[derive(Clone, Copy)]
enum SearchCandidate<'a> {
    Plugin(&'a Item),
    Node(&'a Str),
    Pod(PodName<'a>),
}

impl<'a> SearchCandidate<'a> {
    fn name(self) -> &'a str {
        match self {
            Self::Plugin(item) => &item.name,
            Self::Node(name) => name,
            Self::Pod(pod) => pod.full,
        }
    }

    /// Returns the name without the namespace.
    fn bare(self) -> &'a str {
        match self {
            Self::Pod(pod) => pod.bare(),
            Self::Plugin(_) | Self::Node(_) => {
                self.name().rsplit_once('/').map_or(self.name(), |(_, bare)| bare)
            }
        }
    }

    fn to_item(self) -> Item {
        let page = |kind, subject| Item { kind, name: self.name().to_owned(), subject };
        match self {
            Self::Plugin(item) => item.clone(),
            Self::Node(name) => page("node", Subject::Node(name.clone())),
            Self::Pod(pod) => page("pod", Subject::Pod(pod.key())),
        }
    }
}

struct Items {
    plugins: Vec<Item>,
    nodes: Vec<Str>,
    pods: PodNames,
    n_pods: usize,
}

impl Items {
    fn len(&self) -> usize {
        self.plugins.len() + self.nodes.len() + self.n_pods
    }

    /// Returns all candidates except pods whose name lacks one of `letters`.
    fn with_letters(&self, letters: &str) -> impl Iterator<Item = SearchCandidate<'_>> + use<'_> {
        let objects = self
            .nodes
            .iter()
            .map(SearchCandidate::Node)
            .chain(self.pods.with_letters(letters).map(SearchCandidate::Pod));
        objects.chain(self.plugins.iter().map(SearchCandidate::Plugin))
    }
}

/// A cheap prefilter that runs before the fuzzy matcher, which is too slow for 100,000 names.
struct Prefilter<'a> {
    typed: &'a str,
    /// The words that a name must match, in lowercase.
    words: Vec<String>,
    parts: Vec<memmem::Finder<'static>>,
    /// The required prefix and suffix, usually empty.
    ends: [String; 2],
    /// Substrings that a name must not contain.
    excluded: Vec<memmem::Finder<'static>>,
}

impl<'a> Prefilter<'a> {
    fn new(typed: &'a str, atoms: &[Atom]) -> Self {
        let text = |atom: &Atom| atom.needle_text().to_string();
        let finder = |word: &String| memmem::Finder::new(word).into_owned();
        let words: Vec<String> = atoms.iter().filter(|atom| !atom.negative).map(text).collect();
        let excluded = atoms.iter().filter(|atom| atom.negative && atom.kind == AtomKind::Substring);
        Self {
            typed,
            ends: [AtomKind::Prefix, AtomKind::Postfix].map(|kind| {
                atoms.iter().find(|atom| !atom.negative && atom.kind == kind).map(text).unwrap_or_default()
            }),
            parts: words.iter().map(finder).collect(),
            words,
            excluded: excluded.map(|atom| finder(&text(atom))).collect(),
        }
    }

    fn is_prefix_of(&self, name: &str) -> bool {
        let typed = self.typed.as_bytes();
        name.as_bytes().get(..typed.len()).is_some_and(|head| head.eq_ignore_ascii_case(typed))
    }

    fn lacks_prefix_or_suffix(&self, name: &str) -> bool {
        let [head, tail] = &self.ends;
        let differ = |(expected, letter): (u8, u8)| expected != letter.to_ascii_lowercase();
        (head.bytes().zip(name.bytes()).any(differ) || tail.bytes().rev().zip(name.bytes().rev()).any(differ))
            && name.is_ascii()
    }

    /// Returns the quality of a possible match if it is closer than `cutoff`. Weaker matches cost more to
    /// check.
    fn quality(&self, entry: SearchCandidate<'_>, cutoff: Option<MatchQuality>) -> Option<MatchQuality> {
        let name = entry.name();
        let beats_cutoff = |quality| cutoff.is_none_or(|cutoff| quality < cutoff);
        let has = |part: &memmem::Finder<'_>| part.find(name.as_bytes()).is_some();
        // Leave non-ASCII names to the matcher, which normalizes them.
        let has_letters =
            || self.words.iter().all(|word| commands::contains_subsequence(name, word)) || !name.is_ascii();

        let quality = match [entry.bare(), name].into_iter().find(|name| self.is_prefix_of(name)) {
            Some(name) if name.len() == self.typed.len() => MatchQuality::Exact,
            Some(_) => MatchQuality::Prefix,
            None if !beats_cutoff(MatchQuality::Substring)
                || self.lacks_prefix_or_suffix(name)
                || self.excluded.iter().any(has) =>
            {
                return None;
            }
            None if self.parts.iter().all(has) => MatchQuality::Substring,
            None if beats_cutoff(MatchQuality::Subsequence) && has_letters() => MatchQuality::Subsequence,
            None => return None,
        };

        beats_cutoff(quality).then_some(quality)
    }
}

struct Search {
    /// The number of ranked matches.
    n_found: usize,
    /// Whether there may be more matches.
    is_truncated: bool,
    /// The best matches, best first.
    best: Vec<Item>,
}

impl Search {
    /// Searches for names that match more closely than `cutoff`, or for all matches if it is `None`.
    fn new(items: &Items, typed: &str, mut cutoff: Option<MatchQuality>) -> Self {
        if typed.is_empty() {
            let best = items.with_letters("").take(MAX_RESULTS).map(SearchCandidate::to_item).collect();
            return Self { n_found: items.len(), is_truncated: false, best };
        }

        let mut pattern = Pattern::parse(typed, CaseMatching::Ignore, Normalization::Smart);
        // Atoms that can still reject a name after the prefilter go first.
        pattern.atoms.sort_by_key(|atom| atom.kind == AtomKind::Fuzzy);
        let prefilter = Prefilter::new(typed, &pattern.atoms);

        let mut matcher = Matcher::new(Config::DEFAULT);
        let mut chars = Vec::new();
        let mut ranked = Vec::new();
        let mut n_by_quality = [0; MatchQuality::Subsequence as usize + 1];

        for entry in items.with_letters(&prefilter.words.concat()) {
            let Some(quality) = prefilter.quality(entry, cutoff) else { continue };
            let name = entry.name();
            let score = match quality {
                // The matcher's score would only reflect whether a namespace precedes the match.
                MatchQuality::Exact | MatchQuality::Prefix => Some(u32::from(prefilter.is_prefix_of(name))),
                MatchQuality::Substring | MatchQuality::Subsequence => {
                    pattern.score(Utf32Str::new(name, &mut chars), &mut matcher)
                }
            };
            let Some(score) = score else { continue };

            // Exact and prefix matches rank first. Ties prefer the shorter name, then the earlier item.
            let rank = (quality.min(MatchQuality::Substring), Reverse(score), name.len(), ranked.len());
            ranked.push((rank, entry));

            n_by_quality[quality as usize] += 1;
            // With this many matches at one level, the user will refine the query.
            if n_by_quality[quality as usize] == N_SCORED {
                cutoff = Some(quality);
            }
        }

        ranked.sort_unstable_by_key(|(rank, _)| *rank);
        let best = ranked.iter().take(MAX_RESULTS).map(|(_, entry)| entry.to_item()).collect();
        Self { n_found: ranked.len(), is_truncated: cutoff.is_some(), best }
    }
}

/// The finder overlay.
pub struct Finder {
    editor: LineEditor,
    items: Arc<Items>,
    search: Prepared<String, Search>,
    selected_row: usize,
    offset: usize,
}

impl Finder {
    /// Creates a finder that starts with this query.
    pub fn new(query: &str, cx: &OverlayCx<'_>) -> Self {
        let view = &cx.view.scheduler;
        let nodes = view.nodes.iter().map(|node| node.name().clone()).collect();
        let items =
            Items { plugins: plugins(cx), nodes, pods: view.pod_names.clone(), n_pods: view.pods.len() };
        Self {
            editor: LineEditor::new(query),
            items: Arc::new(items),
            search: Prepared::default(),
            selected_row: 0,
            offset: 0,
        }
    }

    /// Returns whether a name contains the query as it stands.
    pub(crate) fn has_name_with_text(&self) -> bool {
        Search::new(&self.items, self.editor.text().trim(), Some(MatchQuality::Subsequence)).n_found > 0
    }

    fn search(&mut self, freshness: Freshness, cx: &OverlayCx<'_>) -> Option<Arc<Search>> {
        let typed = self.editor.text().trim().to_owned();
        self.search.update(&typed, cx.job_request(freshness), |_| {
            let items = Arc::clone(&self.items);
            let typed = typed.clone();
            move || Search::new(&items, &typed, None)
        })
    }

    fn move_by(&mut self, rows: isize, cx: &OverlayCx<'_>) {
        let last =
            self.search(Freshness::SameQuery, cx).map_or(0, |search| search.best.len().saturating_sub(1));
        self.selected_row = self.selected_row.saturating_add_signed(rows).min(last);
    }

    fn accept(&mut self, cx: &OverlayCx<'_>) -> OverlayOutcome {
        let typed = self.editor.text().trim();
        let selected_row = self.selected_row;
        let target = |search: &Search| Some(search.best.get(selected_row)?.subject.clone());
        // If Enter arrives before the search finishes, do not wait: prefix matches rank first anyway.
        let is_stale = self.search.query().is_none_or(|query| query != typed);
        let prefix_matches = is_stale.then(|| Search::new(&self.items, typed, Some(MatchQuality::Substring)));
        let subject = prefix_matches.as_ref().and_then(target);
        let subject = subject.or_else(|| target(&*self.search(Freshness::SameQuery, cx)?));
        subject.map_or(OverlayOutcome::Changed, OverlayOutcome::GoTo)
    }
}

fn render_row(row: Rect, buf: &mut Buffer, item: &Item, is_selected: bool, cx: &OverlayCx<'_>) {
    let kind_width = KIND_WIDTH.min(row.width / 4);
    cx.put(buf, row.x + 1, row.y, kind_width, item.kind, Role::Label);
    let x = row.x + 1 + kind_width + 1;
    cx.put(buf, x, row.y, row.right().saturating_sub(x + 1), &item.name, Role::Name);
    if is_selected {
        buf.set_style(row, cx.theme.style(Role::Selection));
    }
}

fn plugins(cx: &OverlayCx<'_>) -> Vec<Item> {
    let view = &cx.view.scheduler;
    glossary::session_entries(view)
        .filter(|entry| matches!(entry.kind, TermKind::Plugin | TermKind::OutOfTreePlugin))
        .map(|entry| Item {
            kind: "plugin",
            name: entry.term.to_owned(),
            subject: Subject::Plugin { plugin: Str::from(entry.term), phase: first_phase(view, entry.term) },
        })
        .collect()
}

impl Overlay for Finder {
    fn contexts(&self) -> &'static [Context] {
        &[Context::TextInput, Context::List]
    }

    fn hints(&self) -> &'static [(Action, &'static str)] {
        &[(Action::Accept, "open"), (Action::HistoryNext, "select")]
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
            action if self.editor.handle(action) => self.selected_row = 0,
            _ => return OverlayOutcome::Ignored,
        }
        OverlayOutcome::Changed
    }

    fn insert(&mut self, text: &str, _cx: &OverlayCx<'_>) -> OverlayOutcome {
        self.editor.insert(text);
        self.selected_row = 0;
        OverlayOutcome::Changed
    }

    fn contents(&mut self, _cx: &OverlayCx<'_>) -> Contents {
        Contents::from_lines("find", "Opens the pod, node, object or plugin whose name matches best.")
    }

    fn render(&mut self, screen: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        let width = WIDTH.min(screen.width.saturating_sub(4));
        let inner = boxed(screen, (width, N_VISIBLE + 2), 30, &Line::from("find"), buf, cx);
        if inner.height == 0 {
            return;
        }

        let line = Rect { x: inner.x + 1, width: inner.width.saturating_sub(2), height: 1, ..inner };
        let prompt = format!("{} ", cx.glyphs.prompt);
        let x = cx.put(buf, line.x, line.y, line.width, &prompt, Role::Accent);

        let search = self.search(Freshness::Any, cx);
        let count = match &search {
            None => String::from("searching"),
            Some(search) if search.is_truncated => {
                format!("at least {} of {} (partial)", search.n_found, self.items.len())
            }
            Some(search) => format!("{} of {}", search.n_found, self.items.len()),
        };

        let count_width = u16::try_from(text::width(&count)).unwrap_or(0);
        let has_room = line.width > count_width + 20;
        let end = if has_room { line.right() - count_width - 1 } else { line.right() };
        cx.put_input(Rect { x, width: end.saturating_sub(x), ..line }, buf, &self.editor);
        if has_room {
            cx.put(buf, end + 1, line.y, count_width, &count, Role::Muted);
        }

        let list = below(inner, 2);
        let height = usize::from(list.height);
        self.offset = self.offset.min(self.selected_row).max((self.selected_row + 1).saturating_sub(height));

        let Some(search) = search else { return };
        for ((index, item), y) in search.best.iter().enumerate().skip(self.offset).zip(list.y..list.bottom())
        {
            render_row(Rect { y, height: 1, ..list }, buf, item, index == self.selected_row, cx);
        }
        if search.best.is_empty() {
            let message = "No matches. Try a shorter query.";
            cx.put(buf, line.x, list.y, line.width, message, Role::Muted);
        }
    }
}
