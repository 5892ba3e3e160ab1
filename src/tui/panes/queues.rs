//! The queues pane: sections for activeQ, backoffQ, unschedulablePods, and waiting or binding pods.
//!
//! A single selection spans all sections and follows its pod when the pod moves to another section. An empty
//! section is only its title. A pane that is too low for sections is a single list, with the counts in its title.

mod reason;
mod row;

use std::hash::Hasher;
use std::ops::Range;
use std::sync::Arc;

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::text::{Line, Span};
use rustc_hash::FxHasher;

use schedscope_analysis::traces;
use schedscope_analysis::traces::PodLocation;
use schedscope_api::objects::Pod;
use schedscope_api::{Kind, NamespacedName};
use schedscope_scheduler::view::{QueueRow, View};
use schedscope_session::ForkView;

use super::find::{Haystack, RowVersion, VisibleRows};
use super::{Content, Cx, Outcome, Pane, PaneId, Subject, predicted};
use crate::action::{Action, Context};
use crate::input;
use crate::prepared::{Freshness, Prepared};
use crate::theme::Role;
use crate::widgets::cursor::Cursor;
use crate::widgets::grid::{Grid, Row, cell};
use crate::widgets::share::{Demand, share};
use crate::widgets::table::{self, Query, Sort, Table};
use crate::widgets::{frame, text};
use reason::{CauseCache, Causes};
use row::{REASON, RowBuilder, sort_key};

const N_SECTIONS: usize = 4;
/// Minimum height for dividing the pane into sections.
const SECTIONS_FROM_HEIGHT: u16 = 9;
/// The width that the title and the columns of a single list require.
const SINGLE_LIST_WIDTH: u16 = 70;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Section {
    Active,
    Backoff,
    Unschedulable,
    InFlight,
}

impl Section {
    const ALL: [Self; N_SECTIONS] = [Self::Active, Self::Backoff, Self::Unschedulable, Self::InFlight];

    const fn name(self) -> (&'static str, Role) {
        match self {
            Self::Active => ("activeQ", Role::QueueActive),
            Self::Backoff => ("backoffQ", Role::QueueBackoff),
            Self::Unschedulable => ("unschedulable", Role::QueueUnschedulable),
            Self::InFlight => ("waiting", Role::StatusWait),
        }
    }
}

/// The queues pane.
#[derive(Debug, Default)]
pub struct QueuesPane {
    /// Its rows are indexed across all sections, and each section is sorted by itself.
    table: Table<NamespacedName>,
    /// The viewport of each section.
    viewports: [Cursor<NamespacedName>; N_SECTIONS],
    /// Whether the pane was last drawn as a single list.
    is_single_list: bool,
    /// The pod that each section's viewport follows.
    anchors: [Option<Arc<Pod>>; N_SECTIONS],
    /// The rows, cached by the filter and the order.
    rows: Prepared<Query, Rows>,
    causes: CauseCache,
}

/// The rows of each section that pass the filter.
struct Rows {
    view: Arc<View>,
    visible: [VisibleRows; N_SECTIONS],
    sort: Option<Sort>,
    /// The causes by which the rows are sorted. They are also shown, so that the cells are in order.
    causes: Option<Arc<Causes>>,
    /// The filter's search index. Maintained from the second view on, so that it is ready for the first
    /// keystroke.
    haystacks: Option<Arc<[Haystack; N_SECTIONS]>>,
    /// The index of the pod that was selected when the rows were built. Precomputed because finding it can
    /// scan all pods.
    located: Option<(NamespacedName, Option<usize>)>,
}

impl Rows {
    fn new(view: Arc<View>, Query { find, sort }: &Query, before: Option<&Self>, cx: &Cx<'_>) -> Self {
        let previous = before.and_then(|before| before.haystacks.clone());
        let is_newer = before.is_some_and(|before| !Arc::ptr_eq(&before.view, &view));
        let haystacks = if is_newer || previous.is_none() && find.is_on() {
            Some(Arc::new(Self::haystacks(&view, &previous.unwrap_or_default())))
        } else {
            previous
        };

        let visible = match &haystacks {
            Some(haystacks) if find.is_on() && !find.selects_labels() => {
                haystacks.each_ref().map(|haystack| VisibleRows::matching(find, haystack))
            }
            _ => {
                let n_in_flight = view.waiting.len() + view.binding.len();
                [view.active_q.len(), view.backoff_q.len(), view.unschedulable_pods.len(), n_in_flight]
                    .map(VisibleRows::All)
            }
        };

        let causes = sort.filter(|sort| sort.column == REASON).map(|_| {
            let queued = view.unschedulable_pods.iter().chain(&view.backoff_q).chain(&view.active_q);
            Arc::new(Causes::of(queued, before.and_then(|before| before.causes.as_deref()), cx))
        });
        let mut rows = Self { view, visible, sort: *sort, causes, haystacks, located: None };
        if sort.is_none() && !find.selects_labels() {
            return rows;
        }

        for section in Section::ALL {
            let pod =
                |local| Some((rows.visible[section as usize].get(local)?, &**rows.pod(section, local)?));
            let mut pods: Vec<(usize, &Pod)> = (0..rows.len(section)).filter_map(pod).collect();
            if find.selects_labels() {
                pods.retain(|(_, pod)| find.matches_object(|| Some(&pod.metadata.labels), || false));
            }

            if let Some(sort) = sort
                && let Some(causes) = &rows.causes
            {
                let builder = RowBuilder { find, causes, cx };
                sort.apply(&mut pods, |&(at, _)| {
                    rows.build(section, at, true, &builder).map(|row| row.cells[REASON].line.to_string())
                });
            } else if let Some(sort) = sort {
                sort.apply(&mut pods, |&(at, pod)| {
                    sort_key(sort.column, at, pod, rows.queue(section).get(at))
                });
            }

            let positions = pods.into_iter().map(|(at, _)| at).collect();
            rows.visible[section as usize] = VisibleRows::Some(positions);
        }
        rows
    }

    /// Builds the haystacks. Rows are keyed by address, so the view behind the previous haystacks must still
    /// be alive.
    fn haystacks(
        view: &View,
        [active, backoff, unschedulable, previous_in_flight]: &[Haystack; N_SECTIONS],
    ) -> [Haystack; N_SECTIONS] {
        fn texts(row: &QueueRow) -> impl Iterator<Item = &str> {
            let plugins = row.unschedulable_plugins.iter().chain(&row.gated_by);
            let reasons =
                plugins.map(|plugin| &**plugin).chain(row.message.as_deref().map(reason::rejections));
            pod_texts(&row.pod).into_iter().chain(reasons.flat_map(|reason| ["\n", reason]))
        }

        fn versioned(row: &QueueRow) -> (RowVersion, &QueueRow) {
            let texts = row.unschedulable_plugins.iter().chain(&row.gated_by).chain(&row.message);
            let mut hasher = FxHasher::default();
            texts.for_each(|text| hasher.write_usize(text.as_ptr().addr()));
            (RowVersion { row: Arc::as_ptr(&row.pod).addr(), version: hasher.finish() }, row)
        }

        let waiting = view.waiting.iter().map(|row| &row.pod);
        let in_flight = waiting.chain(view.binding.iter().map(|row| &row.pod));
        [
            Haystack::new(view.active_q.iter().map(versioned), texts, active),
            Haystack::new(view.backoff_q.iter().map(versioned), texts, backoff),
            Haystack::new(view.unschedulable_pods.iter().map(versioned), texts, unschedulable),
            Haystack::new(
                in_flight.map(|pod| (RowVersion { row: Arc::as_ptr(pod).addr(), version: 0 }, &**pod)),
                pod_texts,
                previous_in_flight,
            ),
        ]
    }

    fn len(&self, section: Section) -> usize {
        self.visible[section as usize].len()
    }

    fn total(&self) -> usize {
        self.visible.iter().map(VisibleRows::len).sum()
    }

    /// Converts an index across all sections into a section and a local index.
    fn locate(&self, index: usize) -> Option<(Section, usize)> {
        let mut rest = index;
        for section in Section::ALL {
            match rest.checked_sub(self.len(section)) {
                None => return Some((section, rest)),
                Some(remaining) => rest = remaining,
            }
        }
        None
    }

    /// Returns the index of a section's first row across all sections.
    fn start(&self, section: Section) -> usize {
        self.visible.iter().take(section as usize).map(VisibleRows::len).sum()
    }

    fn queue(&self, section: Section) -> &[QueueRow] {
        match section {
            Section::Active => &self.view.active_q,
            Section::Backoff => &self.view.backoff_q,
            Section::Unschedulable => &self.view.unschedulable_pods,
            Section::InFlight => &[],
        }
    }

    fn pod(&self, section: Section, local: usize) -> Option<&Arc<Pod>> {
        let index = self.visible[section as usize].get(local)?;
        if section != Section::InFlight {
            return self.queue(section).get(index).map(|row| &row.pod);
        }
        let n_waiting = self.view.waiting.len();
        match index.checked_sub(n_waiting) {
            None => self.view.waiting.get(index).map(|row| &row.pod),
            Some(index) => self.view.binding.get(index).map(|row| &row.pod),
        }
    }

    fn key(&self, section: Section, local: usize) -> NamespacedName {
        self.pod(section, local).map_or_else(|| NamespacedName::cluster(""), |pod| pod.key())
    }

    /// Returns the local index of this pod object, compared by pointer.
    fn find_object_in(&self, section: Section, pod: &Arc<Pod>) -> Option<usize> {
        (0..self.len(section)).find(|local| self.pod(section, *local).is_some_and(|it| Arc::ptr_eq(it, pod)))
    }

    /// Returns a pod's index across all sections.
    fn find(&self, key: &NamespacedName) -> Option<usize> {
        if let Some((pod, index)) = &self.located
            && pod == key
        {
            return *index;
        }

        let view = &self.view;
        let (section, position) = match traces::locate_pod(view, key)? {
            PodLocation::Active(_, row) => (Section::Active, view.active_q.element_offset(row)?),
            PodLocation::Backoff(row) => (Section::Backoff, view.backoff_q.element_offset(row)?),
            PodLocation::Unschedulable(row) => {
                (Section::Unschedulable, view.unschedulable_pods.element_offset(row)?)
            }
            PodLocation::Waiting(row) => (Section::InFlight, view.waiting.element_offset(row)?),
            PodLocation::Binding(row) => {
                (Section::InFlight, view.waiting.len() + view.binding.element_offset(row)?)
            }
            PodLocation::InCycle(_) | PodLocation::InGroup(_) | PodLocation::Assigned(..) => return None,
        };
        Some(self.start(section) + self.visible[section as usize].index_of(position)?)
    }

    /// Converts an index across all sections into a section and a position in its unfiltered list.
    fn position(&self, index: usize) -> Option<(Section, usize)> {
        let (section, local) = self.locate(index)?;
        Some((section, self.visible[section as usize].get(local)?))
    }

    /// Builds the cells of the row at a position in a section's unfiltered list.
    fn build(
        &self,
        section: Section,
        at: usize,
        has_sections: bool,
        builder: &RowBuilder<'_>,
    ) -> Option<Row> {
        let (mut name, role) = section.name();
        let mut row = match (section, at.checked_sub(self.view.waiting.len())) {
            (Section::InFlight, None) => builder.waiting(self.view.waiting.get(at)?),
            (Section::InFlight, Some(at)) => {
                name = binding_label(builder.cx);
                builder.binding(self.view.binding.get(at)?)
            }
            _ => builder.queued(self.queue(section).get(at)?),
        };

        let theme = builder.cx.theme;
        if !has_sections {
            row.cells[0] = cell(name, theme.style(role));
        } else if section == Section::Active {
            row.cells[0] = cell((at + 1).to_string(), theme.style(Role::Muted));
        }
        Some(row)
    }

    fn key_at(&self, index: usize) -> NamespacedName {
        match self.locate(index) {
            Some((section, local)) => self.key(section, local),
            None => NamespacedName::cluster(""),
        }
    }
}

fn pod_texts(pod: &Pod) -> [&str; 3] {
    [&pod.metadata.namespace, "/", &pod.metadata.name]
}

impl QueuesPane {
    /// Creates the pane with no selection.
    pub fn new() -> Self {
        Self::default()
    }

    /// Updates the rows and the selection.
    fn sync(&mut self, freshness: Freshness, cx: &Cx<'_>) -> Option<Arc<Rows>> {
        // While the user types, filter the cached view first; the latest view follows.
        let rows = self.rows.update_quickly(
            &self.table.query,
            cx.job_request(freshness),
            |before, reuses_view| {
                let query = self.table.query.clone();
                let selected = self.table.cursor.key().cloned();
                let view = match &before {
                    Some(rows) if reuses_view => Arc::clone(&rows.view),
                    _ => Arc::clone(&cx.view.scheduler),
                };
                cx.job(move |cx| {
                    let rows = Rows::new(view, &query, before.as_deref(), cx);
                    Rows { located: selected.map(|pod| (pod.clone(), rows.find(&pod))), ..rows }
                })
            },
        )?;

        self.table.follow_sort(rows.sort);
        self.table.cursor.sync_by(rows.total(), |index| rows.key_at(index), |key| rows.find(key));
        Some(rows)
    }

    /// Selects the first row of the next or previous non-empty section.
    fn go_to_section(&mut self, rows: &Rows, forward: bool) {
        let at = self.table.cursor.index().and_then(|index| rows.locate(index));
        let Some((section, local)) = at else { return };
        let has_rows = |section: &Section| rows.len(*section) > 0;
        let target = if forward {
            Section::ALL.into_iter().skip(section as usize + 1).find(has_rows)
        } else if local > 0 {
            Some(section)
        } else {
            Section::ALL.into_iter().take(section as usize).rfind(has_rows)
        };
        if let Some(target) = target {
            self.table.cursor.select(rows.start(target), |index| rows.key_at(index));
        }
    }
}

impl Pane for QueuesPane {
    fn id(&self) -> PaneId {
        PaneId::Queues
    }

    fn title(&self, cx: &Cx<'_>) -> Line<'static> {
        let Some(rows) = self.rows.get() else { return Line::from("activeQ") };
        let mut title = section_title(Section::Active, rows, cx);
        if self.is_single_list {
            for section in &Section::ALL[1..] {
                title.spans.push(Span::raw(format!(" {} ", cx.glyphs.dot)));
                title.spans.extend(section_title(*section, rows, cx).spans);
            }
        }
        title
    }

    fn content(&self, width: u16, cx: &Cx<'_>) -> Content {
        let view = &cx.view.scheduler;
        let n_with_reason = view.backoff_q.len() + view.unschedulable_pods.len() + view.waiting.len();
        let n_pods = view.active_q.len() + view.binding.len() + n_with_reason;
        if n_pods == 0 && width >= SINGLE_LIST_WIDTH && input::why_unknown(cx.view, Kind::Pod).is_none() {
            return Content::Empty("empty");
        }
        // One line for each pod is too short for a reason.
        let has_reason = n_with_reason > 0 || view.binding.iter().any(|row| !row.waits.is_empty());
        if (1..=N_SECTIONS).contains(&n_pods) && !has_reason && width >= SINGLE_LIST_WIDTH {
            return Content::lines(1 + n_pods);
        }
        Content::lines(
            (N_SECTIONS + n_pods + 2 * n_with_reason + view.binding.len()).max(SECTIONS_FROM_HEIGHT.into()),
        )
    }

    fn contexts(&self) -> &'static [Context] {
        &[Context::Queues, Context::List]
    }

    fn handle(&mut self, action: Action, cx: &Cx<'_>) -> Outcome {
        let Some(rows) = self.sync(Freshness::SameQuery, cx) else { return Outcome::Ignored };
        match action {
            Action::NextSection => self.go_to_section(&rows, true),
            Action::PreviousSection => self.go_to_section(&rows, false),
            Action::Open => return Outcome::open(self.selected(cx)),
            _ => return Outcome::changed_if(self.table.handle_by(action, |index| rows.key_at(index))),
        }
        Outcome::Changed
    }

    fn render(&mut self, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) {
        let area = area.intersection(buf.area);
        self.is_single_list = area.height < SECTIONS_FROM_HEIGHT;
        self.table.clear();
        let Some(rows) = self.sync(Freshness::Any, cx) else { return };
        if area.is_empty() {
            return;
        }
        if self.is_single_list {
            self.render_list(area, buf, &rows, cx);
        } else {
            self.render_sections(area, buf, &rows, cx);
        }
    }

    fn hit(&mut self, position: Position, _cx: &Cx<'_>) -> Outcome {
        let Some(rows) = self.rows.get() else { return Outcome::Ignored };
        Outcome::changed_if(self.table.hit_by(position, |index| rows.key_at(index)))
    }

    fn on_hide(&mut self) {
        self.rows = Prepared::default();
    }

    fn set_filter(&mut self, filter: Option<&str>) {
        self.table.query.find.set(filter);
    }

    fn sort_by_initial(&mut self, initial: char) -> bool {
        self.table.sort_by_initial(initial)
    }

    fn reveal(&mut self, subject: &Subject, cx: &Cx<'_>) -> bool {
        let Some(pod) = subject.pod() else { return false };
        if matches!(traces::locate_pod(&cx.view.scheduler, pod), None | Some(PodLocation::Assigned(..))) {
            return false;
        }
        // The selection follows its pod, so the cached rows suffice if they contain it.
        [Freshness::SameQuery, Freshness::Newest].into_iter().any(|freshness| {
            let Some(rows) = self.sync(freshness, cx) else { return false };
            let Some(index) = rows.find(pod) else { return false };
            self.table.cursor.select(index, |index| rows.key_at(index));
            true
        })
    }

    fn has_no_row(&self) -> bool {
        self.table.cursor.index().is_none()
    }

    fn selected(&self, _cx: &Cx<'_>) -> Option<Subject> {
        self.table.cursor.key().cloned().map(Subject::Pod)
    }
}

impl QueuesPane {
    /// Builds the rows in ranges of indexes across all sections.
    fn build(&mut self, ranges: &[Range<usize>], rows: &Rows, cx: &Cx<'_>) -> Vec<Vec<Row>> {
        // Diagnose the unschedulable pods first, in case there are more pods than the limit allows.
        let positions = ranges.iter().rev().cloned().flatten().filter_map(|index| rows.position(index));
        let queued = positions.filter_map(|(section, at)| rows.queue(section).get(at));
        let causes = rows.causes.clone().or_else(|| self.causes.update(queued, cx));
        let builder = RowBuilder { find: &self.table.query.find, causes: &causes.unwrap_or_default(), cx };
        let build = |index| {
            let position = rows.position(index);
            position
                .and_then(|(section, at)| rows.build(section, at, !self.is_single_list, &builder))
                .unwrap_or_default()
        };
        ranges.iter().map(|range| range.clone().map(build).collect()).collect()
    }

    /// Draws a row at the top of `area`, and returns its height.
    fn draw_row(
        &mut self,
        (index, row): (usize, &Row),
        grid: &Grid,
        area: Rect,
        buf: &mut Buffer,
        cx: &Cx<'_>,
    ) -> u16 {
        let height = text::length(grid.height(row)).min(area.height);
        if height > 0 {
            grid.draw_row(row, area.y, height, buf, cx);
            self.table.mark(index, row, Rect { height, ..area }, buf, cx);
        }
        height
    }

    fn empty_message(&self, cx: &Cx<'_>) -> String {
        if self.table.query.find.is_on() {
            return table::no_match(cx);
        }

        let is_cluster = cx.view.live.is_some() && cx.view.fork_view != Some(ForkView::Fork);
        let message =
            if is_cluster { "No pod is queued." } else { "No pod is queued. :create pod adds one." };
        input::why_unknown(cx.view, Kind::Pod).unwrap_or_else(|| message.to_owned())
    }

    fn render_list(&mut self, area: Rect, buf: &mut Buffer, rows: &Rows, cx: &Cx<'_>) {
        if rows.total() == 0 {
            return frame::empty(area, buf, &self.empty_message(cx), cx);
        }

        let body = table::body(area);
        self.table.cursor.set_height(usize::from(body.height));
        let visible = self.table.cursor.visible();

        let mut built = self.build(std::slice::from_ref(&visible), rows, cx);
        let grid = self.table.with_sort_sign(row::grid(false, built.iter().flatten(), area));
        row::wrap(&mut built, &grid, 0, usize::from(body.height).saturating_sub(rows.total()));

        if body != area {
            self.table.draw_headings(&grid, area.y, buf, cx);
        }
        let mut rest = body;
        for row in visible.zip(built.iter().flatten()) {
            let height = self.draw_row(row, &grid, rest, buf, cx);
            rest = frame::below(rest, height.into());
        }
        frame::scrollbar(body, buf, self.table.cursor.offset(), rows.total(), cx);
    }

    fn render_sections(&mut self, area: Rect, buf: &mut Buffer, rows: &Rows, cx: &Cx<'_>) {
        // Each section has a line above it: the headings, or its title.
        let available = area.height - N_SECTIONS as u16;
        // No row is lower than one line, so these windows contain all rows that can be visible.
        let heights = section_heights(available, rows.visible.iter().map(VisibleRows::len));
        let windows = Section::ALL.map(|section| self.scroll(section, heights[section as usize], rows));

        let mut built = self.build(&windows, rows, cx);
        let grid = self.table.with_sort_sign(row::grid(true, built.iter().flatten(), area));
        row::wrap(&mut built, &grid, 1, usize::from(available).saturating_sub(rows.total()));

        let row_heights: Vec<Vec<usize>> =
            built.iter().map(|section| section.iter().map(|row| grid.height(row)).collect()).collect();
        let needs = Section::ALL.map(|section| match &row_heights[section as usize] {
            heights if heights.len() == rows.len(section) => heights.iter().sum(),
            _ => usize::MAX,
        });

        if rows.total() == 0 {
            frame::empty(Rect { height: 1, ..area }, buf, &self.empty_message(cx), cx);
        } else {
            self.table.draw_headings(&grid, area.y, buf, cx);
        }

        let mut y = area.y;
        for (section, height) in Section::ALL.into_iter().zip(section_heights(available, needs.into_iter())) {
            if section != Section::Active {
                frame::divider(area, y, buf, &section_title(section, rows, cx), cx);
            }

            let at = section as usize;
            let body = Rect { y: y + 1, height: u16::try_from(height).unwrap_or(0), ..area };
            let mut first = windows[at].start;
            if height < needs[at] {
                let tallest = row_heights[at].iter().copied().max().unwrap_or(1);
                first = self.scroll(section, height / tallest, rows).start;
                let n_lines = rows.len(section).saturating_mul(tallest).max(height + 1);
                frame::scrollbar(body, buf, (first - rows.start(section)) * tallest, n_lines, cx);
            }

            let mut rest = body;
            for row in windows[at].clone().zip(&built[at]).skip_while(|(index, _)| *index < first) {
                let height = self.draw_row(row, &grid, rest, buf, cx);
                rest = frame::below(rest, height.into());
            }
            y = body.bottom();
        }
    }

    /// Scrolls a section that shows `n_rows` rows. Returns their indexes across all sections.
    fn scroll(&mut self, section: Section, n_rows: usize, rows: &Rows) -> Range<usize> {
        let viewport = &mut self.viewports[section as usize];
        // A scrolled viewport follows its pod by pointer, which avoids comparing very many names. An
        // unscrolled one stays at the top, where the highest-priority pod appears.
        let anchor = self.anchors[section as usize].take();
        let anchor = if viewport.offset() > 0 { anchor } else { None };
        let find = |_: &NamespacedName| anchor.as_ref().and_then(|pod| rows.find_object_in(section, pod));
        viewport.sync_by(rows.len(section), |local| rows.key(section, local), find);
        viewport.set_height(n_rows);

        let selected = self.table.cursor.index().and_then(|index| rows.locate(index));
        if let Some((_, local)) = selected.filter(|(at, _)| *at == section) {
            viewport.select(local, |local| rows.key(section, local));
            // A page is as high as the section that has the selection.
            self.table.cursor.set_height(n_rows);
        } else {
            viewport.select(0, |local| rows.key(section, local));
        }

        self.anchors[section as usize] =
            viewport.index().and_then(|local| rows.pod(section, local)).map(Arc::clone);

        let start = rows.start(section);
        let visible = viewport.visible();
        start + visible.start..start + visible.end
    }
}

/// Divides lines among sections that need these numbers of lines.
fn section_heights(available: u16, needs: impl Iterator<Item = usize>) -> Vec<usize> {
    let demand = |need| Demand { lines: text::length(need), weight: 1 };
    share(available, &needs.map(demand).collect::<Vec<_>>()).into_iter().map(usize::from).collect()
}

/// Returns the label of the pods in a binding cycle. A session that only observes binds none.
fn binding_label(cx: &Cx<'_>) -> &'static str {
    if predicted::observes(cx) { "predicted" } else { "binding" }
}

fn section_title(section: Section, rows: &Rows, cx: &Cx<'_>) -> Line<'static> {
    let view = &rows.view;
    let (name, role) = section.name();
    let number = cx.theme.style(Role::Strong);
    let muted = cx.theme.style(Role::Muted);

    let mut spans = vec![Span::styled(name, cx.theme.style(role))];
    if section == Section::InFlight {
        spans.push(Span::styled(format!(" {}", view.waiting.len()), number));
        if !view.binding.is_empty() {
            let binding = binding_label(cx);
            spans.push(Span::styled(format!(" {} {binding}", cx.glyphs.dot), cx.theme.style(role)));
            spans.push(Span::styled(format!(" {}", view.binding.len()), number));
        }
        return Line::from(spans);
    }

    let n_all = rows.queue(section).len();
    let n_shown = rows.len(section);
    if n_shown < n_all {
        spans.push(Span::styled(format!(" {n_shown} of {n_all}"), number));
    } else {
        spans.push(Span::styled(format!(" {}", input::count(cx.view, Kind::Pod, n_all)), number));
    }
    if section == Section::Unschedulable && view.counts.gated > 0 {
        spans.push(Span::styled(format!(" ({} gated)", view.counts.gated), muted));
    }
    Line::from(spans)
}
