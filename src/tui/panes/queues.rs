//! The queues pane: sections for activeQ, backoffQ, unschedulablePods, and waiting or binding pods.
//!
//! A single selection spans all sections and follows its pod when the pod moves to another section.

mod row;

use std::hash::Hasher;
use std::sync::Arc;

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::text::{Line, Span};
use rustc_hash::FxHasher;

use schedscope_analysis::explain;
use schedscope_analysis::explain::PodLocation;
use schedscope_api::objects::Pod;
use schedscope_api::{Kind, NamespacedName};
use schedscope_scheduler::view::{QueueRow, View};

use super::find::{Find, Haystack, RowVersion, VisibleRows};
use super::{Cx, Outcome, Pane, PaneId, Subject};
use crate::action::{Action, Context};
use crate::input;
use crate::prepared::{Freshness, Prepared};
use crate::theme::Role;
use crate::widgets::cursor::Cursor;
use crate::widgets::table::{Row, Table};
use crate::widgets::{frame, text};
use row::{RowDrawer, columns};

const N_SECTIONS: usize = 4;
/// Minimum height for showing the section of waiting and binding pods.
const IN_FLIGHT_FROM_HEIGHT: u16 = 16;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Section {
    Active,
    Backoff,
    Unschedulable,
    InFlight,
}

impl Section {
    const ALL: [Self; N_SECTIONS] = [Self::Active, Self::Backoff, Self::Unschedulable, Self::InFlight];

    /// Returns the section's relative share of the height.
    const fn share(self) -> u16 {
        match self {
            Self::Active | Self::Unschedulable => 4,
            Self::Backoff | Self::InFlight => 2,
        }
    }
}

/// The queues pane.
#[derive(Debug, Default)]
pub struct QueuesPane {
    find: Find,
    /// The selected pod, indexed across all sections.
    cursor: Cursor<NamespacedName>,
    /// The viewport of each section.
    viewports: [Cursor<NamespacedName>; N_SECTIONS],
    layout: Layout,
    /// The pod that each section's viewport follows.
    anchors: [Option<Arc<Pod>>; N_SECTIONS],
    /// The rows, cached by the filter and by whether the waiting pane is visible.
    rows: Prepared<(Find, bool), Rows>,
}

/// The section heights. They change as little as possible when the data changes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Layout {
    area: Rect,
    n_sections: usize,
    heights: [u16; N_SECTIONS],
}

/// The rows of each section that pass the filter.
struct Rows {
    view: Arc<View>,
    visible: [VisibleRows; N_SECTIONS],
    /// The filter's search index. Maintained from the second view on, so that it is ready for the first
    /// keystroke.
    haystacks: Option<Arc<[Haystack; N_SECTIONS]>>,
    /// The index of the pod that was selected when the rows were built. Precomputed because finding it can
    /// scan all pods.
    located: Option<(NamespacedName, Option<usize>)>,
}

impl Rows {
    fn new(view: Arc<View>, find: &Find, has_waiting_pane: bool, before: Option<&Self>) -> Self {
        let previous = before.and_then(|before| before.haystacks.clone());
        let is_newer = before.is_some_and(|before| !Arc::ptr_eq(&before.view, &view));
        let haystacks = if is_newer || previous.is_none() && find.is_on() {
            Some(Arc::new(Self::haystacks(&view, &previous.unwrap_or_default())))
        } else {
            previous
        };
        let mut visible = match &haystacks {
            Some(haystacks) if find.is_on() => {
                haystacks.each_ref().map(|haystack| VisibleRows::matching(find, haystack))
            }
            _ => {
                let n_in_flight = view.waiting.len() + view.binding.len();
                [view.active_q.len(), view.backoff_q.len(), view.unschedulable_pods.len(), n_in_flight]
                    .map(VisibleRows::All)
            }
        };
        // Do not duplicate the pods shown in the waiting pane.
        if has_waiting_pane {
            visible[Section::InFlight as usize] = VisibleRows::All(0);
        }
        Self { view, visible, haystacks, located: None }
    }

    /// Builds the haystacks. Rows are keyed by address, so the view behind the previous haystacks must still
    /// be alive.
    fn haystacks(
        view: &View,
        [active, backoff, unschedulable, previous_in_flight]: &[Haystack; N_SECTIONS],
    ) -> [Haystack; N_SECTIONS] {
        fn texts(row: &QueueRow) -> impl Iterator<Item = &str> {
            let plugins = row.unschedulable_plugins.iter().chain(&row.gated_by);
            pod_texts(&row.pod).into_iter().chain(plugins.flat_map(|plugin| [" ", plugin]))
        }
        fn versioned(row: &QueueRow) -> (RowVersion, &QueueRow) {
            let plugins = row.unschedulable_plugins.iter().chain(&row.gated_by);
            let mut hasher = FxHasher::default();
            plugins.for_each(|plugin| hasher.write_usize(plugin.as_ptr().addr()));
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
        if let Some((_, at)) = self.located.as_ref().filter(|(pod, _)| pod == key) {
            return *at;
        }
        let view = &self.view;
        let (section, position) = match explain::locate_pod(view, key)? {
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

    fn key_at(&self, index: usize) -> NamespacedName {
        match self.locate(index) {
            Some((section, local)) => self.key(section, local),
            None => NamespacedName::cluster(""),
        }
    }
}

/// Returns the number of sections shown at this height.
fn n_sections(height: u16, cx: &Cx<'_>) -> usize {
    match height {
        0..=4 => 1,
        IN_FLIGHT_FROM_HEIGHT.. if !cx.shown.contains(&PaneId::Waiting) => N_SECTIONS,
        _ => N_SECTIONS - 1,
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
        let query = (self.find.clone(), cx.shown.contains(&PaneId::Waiting));
        // While the user types, filter the cached view first; the latest view follows.
        let rows = self.rows.update_quickly(&query, cx.job_request(freshness), |before, reuses_view| {
            let ((find, has_waiting_pane), selected) = (query.clone(), self.cursor.key().cloned());
            let view = Arc::clone(
                before.as_ref().filter(|_| reuses_view).map_or(&cx.view.scheduler, |rows| &rows.view),
            );
            move || {
                let rows = Rows::new(view, &find, has_waiting_pane, before.as_deref());
                Rows { located: selected.map(|pod| (pod.clone(), rows.find(&pod))), ..rows }
            }
        })?;
        self.cursor.sync_by(rows.total(), |index| rows.key_at(index), |key| rows.find(key));
        Some(rows)
    }

    /// Selects the first row of the next or previous non-empty section.
    fn go_to_section(&mut self, rows: &Rows, forward: bool) {
        let at = self.cursor.index().and_then(|index| rows.locate(index));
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
            self.cursor.select(rows.start(target), |index| rows.key_at(index));
        }
    }
}

impl Pane for QueuesPane {
    fn id(&self) -> PaneId {
        PaneId::Queues
    }

    fn title(&self, cx: &Cx<'_>) -> Line<'static> {
        let Some(rows) = self.rows.get() else { return Line::from("activeQ") };
        let view = &rows.view;
        let mut title = section_title(Section::Active, rows, cx);
        if !view.active_q.is_empty() {
            let why = format!(" {} {}", cx.glyphs.dot, explain::first_in_queue(view));
            title.spans.push(text::span(why, cx.theme.style(Role::Muted)));
        }
        title
    }

    fn tab_counts(&self, cx: &Cx<'_>) -> String {
        let counts = &cx.view.scheduler.counts;
        let dot = cx.glyphs.dot;
        [counts.active, counts.backoff, counts.unschedulable]
            .map(|n| input::count(cx.view, Kind::Pod, n))
            .join(dot)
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
            _ => return Outcome::changed_if(self.cursor.handle(action, |index| rows.key_at(index))),
        }
        Outcome::Changed
    }

    fn render(&mut self, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) {
        let area = area.intersection(buf.area);
        if area.is_empty() {
            return;
        }
        let Some(rows) = self.sync(Freshness::Any, cx) else { return };
        let needs = Section::ALL.map(|section| u16::try_from(rows.len(section)).unwrap_or(u16::MAX));
        let n_sections = n_sections(area.height, cx);
        self.layout = self.layout.adapted(area, n_sections, needs);
        // The page size is the height of the section that has the selection.
        let selected = self.cursor.index().and_then(|index| rows.locate(index));
        if let Some((section, _)) = selected {
            self.cursor.set_height(usize::from(self.layout.heights[section as usize]));
        }
        let mut y = area.y;
        for section in Section::ALL {
            let height = self.layout.heights[section as usize];
            if height == 0 {
                continue;
            }
            if section != Section::Active {
                frame::divider(area, y, buf, &section_title(section, &rows, cx), cx);
                y += 1;
            }
            let body = Rect { y, height, ..area };
            let here = selected.filter(|(at, _)| *at == section).map(|(_, local)| local);
            self.render_section(section, here, body, buf, &rows, cx);
            y += height;
        }
    }

    fn hit(&mut self, position: Position, _cx: &Cx<'_>) -> Outcome {
        let Some(rows) = self.rows.get() else { return Outcome::Ignored };
        let mut y = self.layout.area.y;
        for section in Section::ALL {
            let height = self.layout.heights[section as usize];
            if height == 0 {
                continue;
            }
            y += u16::from(section != Section::Active);
            let body = Rect { y, height, ..self.layout.area };
            let line = usize::from(position.y.saturating_sub(y));
            let local = self.viewports[section as usize].offset() + line;
            if body.contains(position) && local < rows.len(section) {
                self.cursor.select(rows.start(section) + local, |index| rows.key_at(index));
                return Outcome::Changed;
            }
            y += height;
        }
        Outcome::Ignored
    }

    fn on_hide(&mut self) {
        self.rows = Prepared::default();
    }

    fn set_filter(&mut self, filter: Option<&str>) {
        self.find.set(filter);
    }

    fn reveal(&mut self, subject: &Subject, cx: &Cx<'_>) -> bool {
        let Some(pod) = subject.pod() else { return false };
        if matches!(explain::locate_pod(&cx.view.scheduler, pod), None | Some(PodLocation::Assigned(..))) {
            return false;
        }
        // The selection follows its pod, so the cached rows suffice if they contain it.
        [Freshness::SameQuery, Freshness::Newest].into_iter().any(|freshness| {
            let Some(rows) = self.sync(freshness, cx) else { return false };
            let Some(index) = rows.find(pod) else { return false };
            self.cursor.select(index, |index| rows.key_at(index));
            true
        })
    }

    fn selected(&self, _cx: &Cx<'_>) -> Option<Subject> {
        self.cursor.key().cloned().map(Subject::Pod)
    }
}

impl QueuesPane {
    fn render_section(
        &mut self,
        section: Section,
        selected: Option<usize>,
        area: Rect,
        buf: &mut Buffer,
        rows: &Rows,
        cx: &Cx<'_>,
    ) {
        let n_rows = rows.len(section);
        if n_rows == 0 {
            frame::empty(area, buf, &empty_message(section, self.find.is_on(), cx), cx);
            return;
        }
        let viewport = &mut self.viewports[section as usize];
        // A scrolled viewport follows its pod by pointer, which avoids comparing very many names. An
        // unscrolled one stays at the top, where the highest-priority pod appears.
        let first = self.anchors[section as usize].take().filter(|_| viewport.offset() > 0);
        let find = |_: &NamespacedName| first.as_ref().and_then(|pod| rows.find_object_in(section, pod));
        viewport.sync_by(n_rows, |local| rows.key(section, local), find);
        if let Some(local) = selected {
            viewport.set_height(usize::from(area.height));
            viewport.select(local, |local| rows.key(section, local));
        }
        self.anchors[section as usize] =
            viewport.index().and_then(|local| rows.pod(section, local)).map(Arc::clone);
        let columns = columns(section, area.width, rows.queue(section).len());
        let table = Table::new(&columns).without_header().with_selection(selected.is_some());
        let drawer = RowDrawer { find: &self.find, width: usize::from(area.width), columns: &columns, cx };
        table.render(area, buf, viewport, cx, |local| {
            let Some(index) = rows.visible[section as usize].get(local) else { return Row::default() };
            let cells = match section {
                Section::Active => rows.view.active_q.get(index).map(|row| drawer.active(index, row)),
                Section::Backoff => rows.view.backoff_q.get(index).map(|row| drawer.backoff(row)),
                Section::Unschedulable => {
                    rows.view.unschedulable_pods.get(index).map(|row| drawer.unschedulable(row))
                }
                Section::InFlight => match index.checked_sub(rows.view.waiting.len()) {
                    None => rows.view.waiting.get(index).map(|row| drawer.waiting(row)),
                    Some(index) => rows.view.binding.get(index).map(|row| drawer.binding(row)),
                },
            };
            Row::new(cells.unwrap_or_default()).highlighted(cx.is_pod_highlighted(&rows.key(section, local)))
        });
    }
}

impl Layout {
    /// Returns the heights for an area and the row counts in `needs`. Sections keep their height. One that
    /// needs more takes spare lines from the others and keeps them until another section needs them.
    fn adapted(self, area: Rect, n_sections: usize, needs: [u16; N_SECTIONS]) -> Self {
        let n_dividers = u16::try_from(n_sections - 1).unwrap_or(0);
        let available = area.height.saturating_sub(n_dividers);
        let is_same = self.area.height == area.height && self.n_sections == n_sections;
        let heights = if is_same { self.heights } else { Self::shares(available, n_sections) };
        let mut layout = Self { area, n_sections, heights };
        for section in 0..n_sections {
            while layout.heights[section] < needs[section] {
                let spare = |at: &usize| layout.heights[*at].saturating_sub(needs[*at].max(1));
                let Some(donor) =
                    (0..n_sections).filter(|at| *at != section).max_by_key(spare).filter(|at| spare(at) > 0)
                else {
                    break;
                };
                layout.heights[donor] -= 1;
                layout.heights[section] += 1;
            }
        }
        layout
    }

    /// Divides the lines among the sections by share, with at least one each while lines remain.
    fn shares(available: u16, n_sections: usize) -> [u16; N_SECTIONS] {
        let mut heights = [0; N_SECTIONS];
        let sections = &Section::ALL[..n_sections];
        let whole: u16 = sections.iter().map(|section| section.share()).sum();
        let mut left = available;
        for section in sections {
            let share = u32::from(available) * u32::from(section.share()) / u32::from(whole);
            let height = u16::try_from(share).unwrap_or(available).max(1).min(left);
            heights[*section as usize] = height;
            left -= height;
        }
        heights[0] += left;
        heights
    }
}

fn section_title(section: Section, rows: &Rows, cx: &Cx<'_>) -> Line<'static> {
    let view = &rows.view;
    let (name, role) = match section {
        Section::Active => ("activeQ", Role::QueueActive),
        Section::Backoff => ("backoffQ", Role::QueueBackoff),
        Section::Unschedulable => ("unschedulable", Role::QueueUnschedulable),
        Section::InFlight => ("waiting", Role::StatusWait),
    };
    let number = cx.theme.style(Role::Strong);
    let muted = cx.theme.style(Role::Muted);
    let mut spans = vec![Span::styled(name, cx.theme.style(role))];
    if section == Section::InFlight {
        spans.push(Span::styled(format!(" {}", view.waiting.len()), number));
        spans.push(Span::styled(format!(" {} binding", cx.glyphs.dot), cx.theme.style(role)));
        spans.push(Span::styled(format!(" {}", view.binding.len()), number));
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
        spans.push(Span::styled(format!(" {} {} gated", cx.glyphs.dot, view.counts.gated), muted));
    }
    Line::from(spans)
}

fn empty_message(section: Section, is_filtered: bool, cx: &Cx<'_>) -> String {
    if is_filtered {
        let finder = cx.key(Action::OpenFinder);
        return match section {
            Section::Active => {
                format!("Nothing here matches. Esc clears the filter; {finder} searches all pods.")
            }
            _ => String::from("Nothing here matches."),
        };
    }
    if let Some(why) = input::why_unknown(cx.view, Kind::Pod) {
        return why;
    }
    String::from(match section {
        Section::Active => {
            let add = cx.key(Action::AddPod);
            return format!("activeQ is empty: no pod is ready to schedule. {add} adds one.");
        }
        Section::Backoff => "backoffQ is empty: no pod is backing off.",
        Section::Unschedulable => "No pod is unschedulable.",
        Section::InFlight => "No pod is waiting or binding.",
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn area(height: u16) -> Rect {
        Rect::new(0, 0, 40, height)
    }

    #[test]
    fn every_section_gets_a_line_if_height_allows() {
        for height in 0..60_u16 {
            for n_sections in [3, 4] {
                let layout = Layout::default().adapted(area(height), n_sections, [0; 4]);
                let n_dividers = u16::try_from(n_sections - 1).unwrap_or(0);
                let sum: u16 = layout.heights.iter().sum();
                assert_eq!(sum, height.saturating_sub(n_dividers), "{height}");
                if height > 2 * n_dividers + 2 {
                    assert!(layout.heights.iter().take(n_sections).all(|height| *height > 0));
                }
            }
        }
    }

    #[test]
    fn long_section_borrows_lines_and_keeps_them_when_it_shrinks() {
        let first = Layout::default().adapted(area(15), 3, [2, 1, 1, 0]);
        let grown = first.adapted(area(15), 3, [9, 1, 1, 0]);
        assert_eq!(grown.heights, [9, 2, 2, 0]);
        assert_eq!(grown.adapted(area(15), 3, [1, 1, 1, 0]), grown);
    }
}
