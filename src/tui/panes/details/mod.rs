//! The details pane, which describes the selected object or result.
//!
//! The shell passes it the selection, or the cycle being stepped. The frame's title names the subject, so a page
//! starts with its answer.

mod attempt;
mod blocked_pods;
mod change;
mod cycle;
mod cycle_state;
mod devices;
mod evaluation;
mod history;
mod input;
pub(super) mod latency;
mod links;
mod object;
mod objects;
mod page;
mod pod;
mod pod_report;
mod preemption;
mod search;
mod topology;

use std::mem::discriminant;

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::text::{Line, Span};

use schedscope_api::NamespacedName;
use schedscope_recording::SavedPane;
use schedscope_session::{HistorySubject, Need, NoticeLevel};

use self::history::Shown;
use super::{Cx, Outcome, Pane, PaneId, Request, Subject};
use crate::action::{Action, Context};
use crate::keymap::Keymap;
use crate::prepared::{Freshness, Prepared};
use crate::theme::{Role, Theme};
use crate::widgets::{frame, text};
use links::{Link, links, marked};
use page::Page;
use search::Search;

const WIDTH_MIN: usize = 12;

/// The view of the subject that is shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, strum::EnumString, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
enum Mode {
    /// The summary and numbers.
    #[default]
    Page,
    /// A pod's topology spread and affinity rules, per domain.
    Rules,
    /// The object as YAML.
    Yaml,
}

impl Mode {
    const fn next(self, is_pod: bool) -> Self {
        match self {
            Self::Page if is_pod => Self::Rules,
            Self::Page | Self::Rules => Self::Yaml,
            Self::Yaml => Self::Page,
        }
    }
}

/// The details pane.
#[derive(Debug, Default)]
pub struct DetailsPane {
    search: Search,
    /// The pinned subject, or `None` to follow the selection.
    pinned: Option<Subject>,
    /// The subject that was last drawn. `offset` is its scroll position.
    last_subject: Option<Subject>,
    offset: usize,
    mode: Mode,
    /// The index of the selected link.
    link: Option<usize>,
    area: Rect,
    rendered: Prepared<PageKey, RenderedPage>,
}

/// The inputs that determine a rendered page.
#[derive(Clone, Debug, PartialEq)]
struct PageKey {
    subject: Subject,
    /// The pod that is evaluated against the node, if the subject is a node.
    pod: Option<NamespacedName>,
    mode: Mode,
    width: usize,
    theme: Theme,
    keymap: Keymap,
    is_ascii: bool,
    is_text: bool,
    is_focused: bool,
    /// Whether the cycle pane is visible, which has the verdict of the cycle.
    is_beside_cycle: bool,
}

struct RenderedPage {
    lines: Vec<Line<'static>>,
    links: Vec<Link>,
}

impl RenderedPage {
    fn new(PageKey { subject, mode, width, .. }: &PageKey, cx: &Cx<'_>) -> Self {
        let mut page = match (mode, subject) {
            (Mode::Yaml, _) => objects::yaml(subject, cx),
            (Mode::Rules, Subject::Pod(key)) => topology::rules(key, cx),
            (Mode::Page | Mode::Rules, _) => page_of(subject, cx),
        };
        let lines = page.lines(*width, cx);
        let links = if *mode == Mode::Yaml { Vec::new() } else { links(&lines, subject, page.names(), cx) };
        Self { lines, links }
    }
}

impl DetailsPane {
    /// Creates a pane that follows the selection.
    pub fn new() -> Self {
        Self::default()
    }

    fn subject<'a>(&'a self, cx: &Cx<'a>) -> Option<&'a Subject> {
        self.pinned.as_ref().or(cx.selected)
    }

    /// Updates the page. A new subject resets the scroll position, and a new kind of subject also resets the
    /// mode.
    fn sync(&mut self, freshness: Freshness, cx: &Cx<'_>) {
        let mut subject = self.subject(cx).cloned();
        let needs_diagnosis = matches!(subject, Some(Subject::Pod(_) | Subject::Attempt(_)));
        if needs_diagnosis && !cx.focused && self.rendered.get().is_some() && cx.defers_diagnoses() {
            subject.clone_from(&self.last_subject);
        }

        if self.last_subject != subject {
            if self.last_subject.is_some()
                && self.last_subject.as_ref().map(discriminant) != subject.as_ref().map(discriminant)
            {
                self.mode = Mode::Page;
            }
            self.offset = 0;
            self.link = None;
            self.last_subject.clone_from(&subject);
        }

        let Some(subject) = subject else {
            self.rendered = Prepared::default();
            return;
        };

        let page_key = PageKey {
            pod: if matches!(subject, Subject::Node(_)) { cx.pod.cloned() } else { None },
            subject,
            mode: self.mode,
            width: usize::from(self.area.width.saturating_sub(2)).max(WIDTH_MIN),
            theme: cx.theme.clone(),
            keymap: cx.keymap.clone(),
            is_ascii: cx.glyphs.is_ascii,
            is_text: cx.is_text,
            is_focused: cx.focused,
            is_beside_cycle: cx.shown.contains(&PaneId::Cycle),
        };
        let chosen = self.link.and_then(|at| self.links().get(at)).map(|link| link.to.clone());
        self.rendered.update(&page_key, cx.job_request(freshness), |_| {
            let page_key = page_key.clone();
            cx.job(move |cx| {
                let shown: &[PaneId] = if page_key.is_beside_cycle { &[PaneId::Cycle] } else { &[] };
                RenderedPage::new(&page_key, &Cx { shown, pod: page_key.pod.as_ref(), ..*cx })
            })
        });

        if let Some(line) = self.rendered.get().and_then(|page| self.search.update(&page.lines, self.offset))
        {
            // A match is often a heading, so the lines below it must be visible too.
            let height = usize::from(self.area.height);
            if line >= self.offset + height * 2 / 3 {
                self.offset = line.saturating_sub(height / 3);
            }
            self.scroll_to(line);
        }

        // Keep the same link selected when the page is rebuilt.
        let same = self.links().iter().enumerate().filter(|(_, link)| Some(&link.to) == chosen.as_ref());
        self.link = self.link.and_then(|was| same.map(|(at, _)| at).min_by_key(|at| at.abs_diff(was)));
    }

    /// Scrolls a line into view, with some lines above it.
    fn scroll_to(&mut self, line: usize) {
        let height = usize::from(self.area.height);
        if !(self.offset..self.offset + height).contains(&line) {
            self.offset = line.saturating_sub(height / 3);
        }
    }

    fn links(&self) -> &[Link] {
        self.rendered.get().map_or(&[], |rendered| &rendered.links)
    }

    fn last_offset(&self) -> usize {
        self.rendered
            .get()
            .map_or(0, |rendered| rendered.lines.len())
            .saturating_sub(usize::from(self.area.height))
    }

    /// Selects the next or previous link, starting from the selected link if it is visible, otherwise from
    /// the viewport.
    fn move_link(&mut self, is_next: bool) {
        let height = usize::from(self.area.height).max(1);
        let visible = self.offset..self.offset + height;
        let from =
            self.link.filter(|at| self.links().get(*at).is_some_and(|link| visible.contains(&link.line)));
        let is_below = |link: &Link| link.line >= visible.start;

        self.link = match (from, is_next) {
            (Some(at), true) => Some((at + 1).min(self.links().len().saturating_sub(1))),
            (Some(at), false) => Some(at.saturating_sub(1)),
            (None, true) => self.links().iter().position(is_below).or(self.links().len().checked_sub(1)),
            (None, false) => {
                let last = self.links().iter().rposition(|link| link.line < visible.end);
                last.or((!self.links().is_empty()).then_some(0))
            }
        };

        if let Some(link) = self.link.and_then(|at| self.links().get(at)) {
            self.offset = self.offset.min(link.line).max((link.line + 1).saturating_sub(height));
        }
    }

    fn follow_link(&mut self, cx: &Cx<'_>) -> Outcome {
        if let Some(link) = self.link.and_then(|at| self.links().get(at)) {
            let to = link.to.clone();
            self.pinned = None;
            return Outcome::Request(Request::OpenDetails(to));
        }
        let sentence = if self.links().is_empty() {
            "This page has no links.".to_owned()
        } else {
            let key = cx.key_in(Action::ScrollRight, &[Context::Details, Context::List]);
            format!("No link is selected: {key} selects the next one, enter opens it.")
        };
        Outcome::Request(Request::Notice(NoticeLevel::Info, sentence))
    }
}

impl Pane for DetailsPane {
    fn id(&self) -> PaneId {
        PaneId::Details
    }

    fn needs(&self, cx: &Cx<'_>) -> Vec<Need> {
        match self.subject(cx) {
            Some(Subject::Pod(pod)) => vec![Need::Supplement, Need::Pod(pod.clone())],
            Some(_) => vec![Need::Supplement],
            None => Vec::new(),
        }
    }

    fn title(&self, cx: &Cx<'_>) -> Line<'static> {
        let muted = cx.theme.style(Role::Muted);
        let dot = cx.glyphs.dot;

        let mut spans = vec![Span::raw("details")];
        if let Some(PageKey { subject, pod, .. }) = self.rendered.query() {
            spans.push(Span::styled(format!(" {dot} "), muted));
            spans.push(text::span(subject.title(cx.glyphs), muted));
            if let Some(pod) = pod {
                spans.push(text::span(format!(" {dot} for {pod}"), muted));
            }
            if let Some(trace) = &cx.view.scheduler.cycle
                && *subject == Subject::Attempt(trace.number)
            {
                spans.push(text::span(format!(" {dot} {}", trace.pod_key()), muted));
            }
        }

        match self.mode {
            Mode::Page => {}
            Mode::Rules => spans.push(Span::styled(format!(" {dot} spread and affinity"), muted)),
            Mode::Yaml => spans.push(Span::styled(format!(" {dot} YAML"), muted)),
        }
        if let Some(status) = self.search.status() {
            spans.push(Span::styled(format!(" {dot} {status}"), muted));
        }
        if self.pinned.is_some() {
            spans.push(Span::styled(format!(" {dot} pinned"), cx.theme.style(Role::Accent)));
        }

        Line::from(spans)
    }

    fn contexts(&self) -> &'static [Context] {
        if self.search.is_on() {
            &[Context::Search, Context::Details, Context::List]
        } else {
            &[Context::Details, Context::List]
        }
    }

    fn handle(&mut self, action: Action, cx: &Cx<'_>) -> Outcome {
        // Scrolling and links apply to the requested page, even if it has not been drawn yet.
        self.sync(if action.is_pane_action() { Freshness::SameQuery } else { Freshness::Any }, cx);

        let page = usize::from(self.area.height).saturating_sub(1).max(1);
        let last = self.last_offset();
        self.offset = match action {
            Action::SelectNext => self.offset + 1,
            Action::SelectPrevious => self.offset.saturating_sub(1),
            Action::PageDown => self.offset + page,
            Action::PageUp => self.offset.saturating_sub(page),
            Action::SelectFirst => 0,
            Action::SelectLast => last,
            Action::NextMode => {
                self.mode = self.mode.next(matches!(self.subject(cx), Some(Subject::Pod(_))));
                0
            }
            // For an evaluation, the shell opens the pod first.
            Action::Describe | Action::Yaml
                if !matches!(self.subject(cx), None | Some(Subject::Evaluation(..))) =>
            {
                self.mode = if action == Action::Yaml { Mode::Yaml } else { Mode::Page };
                0
            }
            Action::ScrollRight | Action::ScrollLeft => {
                self.move_link(action == Action::ScrollRight);
                return Outcome::Changed;
            }
            Action::NextMatch | Action::PreviousMatch => {
                if let Some(line) = self.search.step(action == Action::NextMatch) {
                    self.scroll_to(line);
                }
                self.offset
            }
            Action::Open if self.link.is_none() => {
                return match self.subject(cx).and_then(|subject| full_evaluation_subject(subject, cx)) {
                    Some(subject) => Outcome::Request(Request::OpenDetails(subject)),
                    None => self.follow_link(cx),
                };
            }
            Action::Open => return self.follow_link(cx),
            Action::CopyText if self.mode == Mode::Yaml => {
                return match self.subject(cx).map(|subject| objects::yaml(subject, cx).code_text()) {
                    Some(yaml) if !yaml.is_empty() => Outcome::Request(Request::Copy(yaml)),
                    _ => Outcome::Ignored,
                };
            }
            Action::ToggleFollow => {
                self.pinned = match self.pinned {
                    Some(_) => None,
                    None => cx.selected.cloned(),
                };
                self.offset
            }
            _ => return Outcome::Ignored,
        };

        if !matches!(action, Action::NextMode | Action::ToggleFollow) {
            self.offset = self.offset.min(last);
        }
        Outcome::Changed
    }

    fn render(&mut self, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) {
        self.area = area.intersection(buf.area);
        self.sync(Freshness::Any, cx);

        if self.last_subject.is_none() {
            let why = "Nothing is selected: select a pod, a node or a cell to see its details.";
            frame::empty(self.area, buf, why, cx);
        }
        let Some(rendered) = self.rendered.get() else { return };
        if self.area.width <= 2 || self.area.height == 0 {
            return;
        }

        let lines = &rendered.lines;
        if !cx.focused {
            self.link = None;
        }
        self.offset = self.offset.min(self.last_offset());
        let link = self.link.and_then(|at| self.links().get(at));

        for ((at, line), y) in lines.iter().enumerate().skip(self.offset).zip(self.area.y..self.area.bottom())
        {
            let marked = link.filter(|link| link.line == at).map(|link| marked(line, link, cx));
            let line = marked.as_ref().unwrap_or(line);
            let found = self.search.highlighted(at, line, cx);
            let line = found.as_ref().unwrap_or(line);
            if self.search.current() == Some(at) {
                cx.put(buf, self.area.x, y, 1, cx.glyphs.next, Role::Accent);
            }
            text::put_line(buf, self.area.x + 1, y, self.area.width.saturating_sub(2), line, cx.glyphs);
        }

        frame::scrollbar(self.area, buf, self.offset, lines.len(), cx);
    }

    fn hit(&mut self, position: Position, cx: &Cx<'_>) -> Outcome {
        let line = self.offset + usize::from(position.y.saturating_sub(self.area.y));
        let column = usize::from(position.x.saturating_sub(self.area.x + 1));
        let clicked =
            self.links().iter().position(|link| link.line == line && link.columns.contains(&column));
        // The first click selects a link and the second follows it.
        if std::mem::replace(&mut self.link, clicked) == clicked && clicked.is_some() {
            return self.follow_link(cx);
        }
        Outcome::Changed
    }

    fn n_hidden(&self) -> usize {
        self.last_offset()
    }

    fn on_hide(&mut self) {
        self.rendered = Prepared::default();
    }

    fn accessible_text(&self) -> Option<Vec<String>> {
        let lines = &self.rendered.get()?.lines;
        let all = || lines.iter().map(ToString::to_string).collect();
        Some(self.search.matching_text(lines).unwrap_or_else(all))
    }

    fn save(&self, _cx: &Cx<'_>) -> SavedPane {
        let mode = if self.mode == Mode::Page { "" } else { self.mode.into() };
        SavedPane { row: self.offset, ..SavedPane::in_mode(mode) }
    }

    fn restore(&mut self, saved: &SavedPane, cx: &Cx<'_>) {
        self.last_subject = cx.selected.cloned();
        self.mode = saved.mode.parse().unwrap_or_default();
        self.offset = saved.row;
    }

    fn set_filter(&mut self, filter: Option<&str>) {
        self.search.set(filter);
    }

    fn reveal(&mut self, _subject: &Subject, _cx: &Cx<'_>) -> bool {
        self.pinned = None;
        self.mode = Mode::Page;
        true
    }

    fn selected(&self, _cx: &Cx<'_>) -> Option<Subject> {
        self.pinned.clone()
    }
}

/// Returns the subject for a full evaluation of `subject` by all plugins.
fn full_evaluation_subject(subject: &Subject, cx: &Cx<'_>) -> Option<Subject> {
    match subject {
        Subject::Pod(_) | Subject::Cell { .. } | Subject::Attempt(_) => {
            Some(Subject::Evaluation(subject.pod_in(cx.view)?, subject.node().cloned()))
        }
        Subject::Node(node) => Some(Subject::Evaluation(cx.pod?.clone(), Some(node.clone()))),
        Subject::Evaluation(..)
        | Subject::Object(..)
        | Subject::Workload(..)
        | Subject::Explanation(_)
        | Subject::NodeHistory(_)
        | Subject::Profile(_) => Some(subject.clone()),
        Subject::Plugin { .. } | Subject::Phase(_) | Subject::Event(_) | Subject::Change(_) => None,
    }
}

/// Draws the whole page of a subject in this many columns, without a frame.
pub(crate) fn draw_page(subject: &Subject, width: u16, cx: &Cx<'_>) -> Buffer {
    let lines = page_of(subject, cx).lines(width.into(), cx);

    let mut buf = Buffer::empty(Rect::new(0, 0, width, text::length(lines.len())));
    for (line, y) in lines.iter().zip(0..buf.area.height) {
        text::put_line(&mut buf, 0, y, width, line, cx.glyphs);
    }
    buf
}

fn page_of(subject: &Subject, cx: &Cx<'_>) -> Page {
    let mut page = Page::default();
    match subject {
        Subject::Pod(key) => pod::pod(&mut page, key, cx),
        Subject::Node(name) => {
            objects::node(&mut page, name, cx);
            let key = NamespacedName::cluster(name.clone());
            pod::controller_events(&mut page, "Node", &key, cx);
        }
        Subject::Event(event) => objects::event(&mut page, event, cx),
        Subject::Cell { node, plugin, kind } => attempt::cell(&mut page, node, plugin, *kind, cx),
        Subject::Plugin { plugin, phase } => attempt::plugin(&mut page, plugin, *phase, cx),
        Subject::Phase(phase) => attempt::phase(&mut page, *phase, cx),
        Subject::Attempt(number) => cycle::cycle(&mut page, *number, cx),
        Subject::Evaluation(pod, node) => {
            let in_history = subject.in_history(cx.view);
            let shown = in_history.map_or(Shown::Nothing, |it| history::pod(&mut page, pod, &it, cx));
            if shown != Shown::Decision {
                evaluation::evaluation(&mut page, pod, node.as_ref(), shown, cx);
            }
        }
        Subject::NodeHistory(name) => history::report(&mut page, &HistorySubject::Node(name.clone()), cx),
        Subject::Explanation(name) => {
            history::report(&mut page, &HistorySubject::Named(name.clone(), None), cx)
        }
        Subject::Object(kind, key) => object::object(&mut page, *kind, key, cx),
        Subject::Workload(kind, key) => {
            object::workload(&mut page, *kind, key, cx);
            pod::controller_events(&mut page, kind.as_str(), key, cx);
        }
        Subject::Profile(name) => object::profile(&mut page, name, cx),
        Subject::Change(_) => change::change(&mut page, subject.change(cx.view), cx),
    }
    page
}
