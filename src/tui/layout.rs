//! Computes pane positions as a pure function of the screen size, the focus and what the panes contain.
//!
//! In every [`ConsoleView`], panes are stacked in columns and
//! share their horizontal borders. A pane gets the lines that its [`Content`] can fill, and an empty one is only its
//! title line. Every size of at least 40 columns by 10 rows shows the outcome of a step.

use ratatui::layout::Rect;

use crate::console_view::ConsoleView;
use crate::panes::{Content, PaneId};
use crate::widgets::share::{Demand, grow, share};

/// Minimum screen width in columns.
pub const MIN_WIDTH: u16 = 40;
/// Minimum screen height in rows. See [`MIN_WIDTH`].
pub const MIN_HEIGHT: u16 = 10;

/// Lines of an empty pane that has the focus, which shows its message in full.
const FOCUSED_EMPTY: u16 = 3;
/// The lines below which a list or a picture is of little use.
const USEFUL: u16 = 4;
/// The lines that the pane with the result of the current phase gets before further panes are shown.
const RESULT: u16 = 9;
/// Minimum width at which the Step view has two columns.
const TWO_COLUMNS_FROM: u16 = 110;
/// Minimum width at which the left one of these is wide enough for the cycle.
const WIDE_FROM: u16 = 180;

/// The user's choices that affect the layout.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Arrangement {
    pub(crate) view: ConsoleView,
    pub(crate) focus: PaneId,
    /// Whether the focused pane fills the screen.
    pub(crate) is_zoomed: bool,
    /// Whether the user has stepped since last going to the queues. On a small screen, the queues then give up
    /// their space to the cycle and the matrix.
    pub(crate) is_stepping: bool,
    /// Whether the focus is on the pending table, on a list of resources, or on the details of one of its rows.
    pub(crate) is_in_table: bool,
}

impl Arrangement {
    pub(crate) const START: Self = Self {
        view: ConsoleView::Step,
        focus: PaneId::Queues,
        is_zoomed: false,
        is_stepping: false,
        is_in_table: false,
    };

    /// Focuses a pane, and opens its view.
    pub(crate) fn focus_on(&mut self, id: PaneId) {
        self.view = ConsoleView::of(id).unwrap_or(self.view);
        self.focus = id;
        self.is_stepping = false;
        self.is_in_table =
            matches!(id, PaneId::Pending | PaneId::Resources) || id == PaneId::Details && self.is_in_table;
    }

    pub(crate) fn is_overview(&self) -> bool {
        self.view == ConsoleView::Overview
    }

    /// Returns whether the focused pane covers the others of its view.
    fn has_one_pane(&self) -> bool {
        let is_page = self.focus == PaneId::Details && self.view != ConsoleView::Step;
        self.is_zoomed || is_page || self.focus == PaneId::Resources
    }
}

/// The properties of a session that affect the layout.
#[derive(Clone, Copy)]
pub(crate) struct SessionContents<'a> {
    /// Returns what a pane contains if its inner area has this width.
    pub(crate) of_pane: &'a dyn Fn(PaneId, u16) -> Content,
    /// Whether something is selected that the details can preview.
    pub(crate) has_selection: bool,
    /// Whether a lesson is open, whose answers a preview would reveal.
    pub(crate) has_lesson: bool,
    /// Whether the session watches a live cluster, which adds the agreement and the informers.
    pub(crate) is_live: bool,
    /// Whether the tabs and the footer have a line each.
    pub(crate) has_controls: bool,
}

/// A pane's position on the screen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PanePosition {
    /// The pane that is shown.
    pub pane: PaneId,
    /// What the pane contains.
    pub content: Content,
    /// The screen area, from the title line on. The title line of the pane below is its bottom border.
    pub area: Rect,
    /// Whether the pane is at the top of its column.
    pub is_first: bool,
    /// Whether the pane is at the bottom of its column, and so includes a bottom border.
    pub is_last: bool,
}

impl PanePosition {
    /// Returns whether the pane is only its title line.
    pub(crate) const fn is_collapsed(&self) -> bool {
        self.area.height == 1
    }

    /// Returns the area inside the borders.
    pub fn inner(&self) -> Rect {
        let Rect { x, y, width, height } = self.area;
        Rect::new(x + 1, y + 1, width.saturating_sub(2), height.saturating_sub(1 + u16::from(self.is_last)))
    }
}

/// The computed screen areas.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Layout {
    /// The screen is below the minimum size.
    TooSmall,
    /// The screen is large enough for panes.
    Panes {
        /// The status line at the top.
        status: Rect,
        /// The tab row.
        tabs: Rect,
        /// The panes on the screen. They do not overlap.
        panes: Vec<PanePosition>,
        /// The line at the bottom.
        footer: Rect,
    },
}

/// Computes the layout for an area.
pub(crate) fn layout(area: Rect, arrangement: &Arrangement, contents: &SessionContents<'_>) -> Layout {
    if area.width < MIN_WIDTH || area.height < MIN_HEIGHT {
        return Layout::TooSmall;
    }
    let n_control = u16::from(contents.has_controls);
    let status = Rect { height: 1, ..area };
    let tabs = Rect { y: status.bottom(), height: n_control, ..area };
    let footer = Rect { y: area.bottom() - n_control, height: n_control, ..area };
    let body = Rect { y: tabs.bottom(), height: footer.y - tabs.bottom(), ..area };

    let planner = Planner { arrangement, contents };
    let is_large = body.width >= TWO_COLUMNS_FROM && body.height >= 2 * RESULT;

    let panes = match arrangement.view {
        _ if arrangement.has_one_pane() => column(body, &[planner.slot(arrangement.focus, body, 1)]),
        ConsoleView::Overview => planner.overview(body),
        ConsoleView::Step if is_large && body.width >= WIDE_FROM && !contents.has_lesson => {
            planner.step_on_wide_screen(body)
        }
        ConsoleView::Step if is_large => planner.step_in_two_columns(body),
        ConsoleView::Step => planner.step_in_one_column(body),
        ConsoleView::Inspect => planner.inspect(body),
        // The counts of the timeline would give away an answer that is covered in the log.
        ConsoleView::History if contents.has_lesson => {
            column(body, &[planner.slot(arrangement.focus, body, 1)])
        }
        ConsoleView::History => planner.history(body),
    };
    Layout::Panes { status, tabs, panes, footer }
}

/// A pane with the lines that it requests in its column.
#[derive(Clone, Copy)]
struct Slot {
    pane: PaneId,
    content: Content,
    demand: Demand,
    /// The lines that the pane gets before any pane gets more than its own minimum.
    minimum: u16,
    /// Whether the pane is omitted if the minimums do not fit.
    is_optional: bool,
}

impl Slot {
    fn at_most(mut self, lines: u16) -> Self {
        self.demand.lines = self.demand.lines.min(lines);
        self.at_least(self.minimum)
    }

    fn at_least(self, lines: u16) -> Self {
        Self { minimum: lines.min(self.demand.lines), ..self }
    }

    /// Returns the number of lines that the pane needs to show its full form.
    fn answer(self) -> u16 {
        match self.content {
            Content::Shrinking { from, .. } => from,
            _ => self.demand.lines,
        }
    }

    const fn is_empty(self) -> bool {
        matches!(self.content, Content::Empty(_))
    }
}

/// Selects the panes for each screen and size.
struct Planner<'a> {
    arrangement: &'a Arrangement,
    contents: &'a SessionContents<'a>,
}

impl Planner<'_> {
    /// Returns the request of a pane in a column. Only the focus and the outcome of a step are never omitted.
    fn slot(&self, pane: PaneId, column: Rect, weight: u16) -> Slot {
        let content = (self.contents.of_pane)(pane, column.width.saturating_sub(2));
        let is_focused = pane == self.arrangement.focus;
        let (lines, minimum) = match content {
            Content::Empty(_) if is_focused => (FOCUSED_EMPTY, 1),
            Content::Empty(_) => (0, 0),
            Content::Lines(lines) | Content::Shrinking { lines, .. } => (lines.max(1), USEFUL),
            Content::AtLeast(lines) => (u16::MAX, lines),
            Content::Fill => (u16::MAX, USEFUL),
        };
        let weight = if matches!(content, Content::Empty(_)) { 1 } else { weight };
        let is_optional = !is_focused && (pane != PaneId::Cycle || lines == 0);
        Slot { pane, content, demand: Demand { lines, weight }, minimum: minimum.min(lines), is_optional }
    }

    /// Like `slot`, with twice the weight if the pane has the focus.
    fn growing_slot(&self, pane: PaneId, column: Rect, weight: u16) -> Slot {
        self.slot(pane, column, if pane == self.arrangement.focus { 2 * weight } else { weight })
    }

    /// Stacks the Pending workloads and the map. The details preview the selection in the lines that these leave.
    fn overview(&self, body: Rect) -> Vec<PanePosition> {
        use PaneId::{Details, Nodes, Pending};
        let pending = self.growing_slot(Pending, body, 2);
        let nodes = self.growing_slot(Nodes, body, 3);

        let with_preview =
            [pending.at_least(u16::MAX), nodes.at_least(u16::MAX), self.slot(Details, body, 2)];
        if self.contents.has_selection && fits(body, &with_preview) {
            return column(body, &with_preview);
        }

        // On a small screen, the causes are worth more than the map of one of them.
        let limit = if self.arrangement.focus == Pending { 2 * RESULT } else { body.height / 3 };
        let pending = pending.at_least(pending.answer().min(limit));
        tight_column(body, &fitting(body, &[pending, nodes], &[Nodes, Pending]))
    }

    /// Places the queues and the cycle beside the matrix and the details.
    fn step_on_wide_screen(&self, body: Rect) -> Vec<PanePosition> {
        use PaneId::{Cycle, Details, Matrix, Queues};
        let (left, right) = split_columns(body, 42);

        // A fixed height keeps the pipeline below it in place.
        let queues = Slot { demand: Demand { lines: u16::MAX, weight: 1 }, ..self.slot(Queues, left, 1) };
        let left_slots = [queues, self.slot(Cycle, left, 1)];
        let right_slots = [self.slot(Matrix, right, 1), self.slot(Details, right, 1)];
        [column(left, &left_slots), column(right, &right_slots)].concat()
    }

    /// Places the queues and the details beside the cycle and the matrix. Before the first cycle, the details take
    /// its lines. They stay in their column when they get the focus.
    fn step_in_two_columns(&self, body: Rect) -> Vec<PanePosition> {
        use PaneId::{Cycle, Details, Matrix, Queues};
        let is_page = self.arrangement.focus == Details;
        let has_cycle = !self.slot(Cycle, body, 1).is_empty();
        // A page that the user has opened needs long lines.
        let (left, right) = split_columns(body, if is_page && has_cycle { 56 } else { 38 });

        let mut left_slots = vec![self.slot(Queues, left, 1).at_least(if is_page { USEFUL } else { RESULT })];
        let mut right_slots = vec![self.slot(Cycle, right, 1), self.slot(Matrix, right, 2)];
        if is_page || !self.contents.has_lesson {
            let (slots, area) = if has_cycle { (&mut left_slots, left) } else { (&mut right_slots, right) };
            slots.push(self.slot(Details, area, if is_page { 4 } else { 1 }));
        }
        [column(left, &left_slots), column(right, &right_slots)].concat()
    }

    /// Stacks the queues, the cycle and the matrix. The details take the place of two of them.
    fn step_in_one_column(&self, body: Rect) -> Vec<PanePosition> {
        use PaneId::{Cycle, Details, Matrix, Queues};
        let queues = self.slot(Queues, body, 4);
        let cycle = self.slot(Cycle, body, 2);
        let matrix = self.slot(Matrix, body, 8);

        let stack = |slots: &[Slot], order: &[PaneId]| column(body, &fitting(body, slots, order));
        let is_below_lesson = self.contents.has_lesson && body.height < 2 * RESULT && !cycle.is_empty();
        // A few nodes keep their names.
        let small_matrix = match matrix.content {
            Content::Shrinking { from, .. } if from <= USEFUL + 2 => matrix.at_least(from.max(3)),
            _ => matrix.at_least(3),
        };

        match self.arrangement.focus {
            // The text of a lesson leaves few lines, and the focused pane has its evidence.
            Matrix if is_below_lesson => {
                stack(&[queues.at_least(2), cycle, matrix.at_least(u16::MAX)], &[Queues])
            }
            Queues if is_below_lesson => stack(&[queues.at_least(3), cycle, small_matrix], &[Matrix]),
            Cycle if is_below_lesson => stack(&[cycle.at_least(RESULT), small_matrix], &[Matrix]),
            Details if cycle.is_empty() => column(body, &[self.slot(Details, body, 1)]),
            Details => column(body, &[cycle.at_most(cycle.minimum), self.slot(Details, body, 1)]),
            Queues if cycle.is_empty() || !self.arrangement.is_stepping => {
                // A lesson is about its cluster, so there the nodes are worth more than the last pods.
                let queues = queues.at_least(if self.contents.has_lesson { USEFUL } else { 2 * RESULT });
                stack(&[queues, cycle, small_matrix], &[Cycle, Matrix])
            }
            _ if cycle.is_empty() => stack(&[queues.at_least(2), cycle, small_matrix], &[Cycle, Queues]),
            _ => {
                // A fixed height keeps the pipeline below it in place.
                let queues = queues.at_most((body.height / 6).max(2)).at_least(u16::MAX);
                let matrix = matrix.at_least(if body.height < 2 * RESULT { USEFUL } else { RESULT });
                tight_column(body, &fitting(body, &[queues, cycle, matrix], &[Queues, Matrix]))
            }
        }
    }

    /// Gives the screen to the inspector or the informers. The other one keeps its title.
    fn inspect(&self, body: Rect) -> Vec<PanePosition> {
        let mut slots = self.slots_of_view(body);
        for slot in slots.iter_mut().filter(|slot| slot.pane != self.arrangement.focus) {
            *slot = slot.at_most(0);
        }
        column(body, &slots)
    }

    fn history(&self, body: Rect) -> Vec<PanePosition> {
        use PaneId::{Agreement, Branches, Log, Timeline};
        column(body, &fitting(body, &self.slots_of_view(body), &[Branches, Agreement, Log, Timeline]))
    }

    fn slots_of_view(&self, body: Rect) -> Vec<Slot> {
        let available = PaneId::of(self.contents.is_live);
        let panes = self.arrangement.view.panes().iter();
        let shown = panes.filter(|pane| available.contains(pane) || **pane == self.arrangement.focus);
        shown.map(|pane| self.growing_slot(*pane, body, 1)).collect()
    }
}

/// Returns the lines that a column has for the contents of these panes.
fn lines_for(area: Rect, slots: &[Slot]) -> Option<u16> {
    area.height.checked_sub(u16::try_from(slots.len()).ok()? + u16::from(has_border(slots)))
}

/// Returns whether a column has a bottom border of its own. The title line of an empty pane also serves as one.
fn has_border(slots: &[Slot]) -> bool {
    slots.last().is_some_and(|slot| slot.demand.lines > 0)
}

/// Returns whether each pane gets its minimum.
fn fits(area: Rect, slots: &[Slot]) -> bool {
    lines_for(area, slots) >= Some(slots.iter().map(|slot| slot.minimum).fold(0, u16::saturating_add))
}

/// Omits optional panes in this order until the others fit.
fn fitting(area: Rect, slots: &[Slot], order: &[PaneId]) -> Vec<Slot> {
    let mut slots = slots.to_vec();
    for pane in order {
        if !fits(area, &slots) {
            slots.retain(|slot| slot.pane != *pane || !slot.is_optional);
        }
    }
    slots
}

/// Stacks panes so that they fill an area. The last non-empty pane other than the timeline gets any leftover lines.
fn column(area: Rect, slots: &[Slot]) -> Vec<PanePosition> {
    let available = lines_for(area, slots).unwrap_or(0);
    let minimums: Vec<Demand> = slots.iter().map(|slot| Demand { lines: slot.minimum, weight: 1 }).collect();
    let mut heights = share(available, &minimums);
    let demands: Vec<Demand> = slots.iter().map(|slot| slot.demand).collect();
    grow(&mut heights, available, &demands);

    let unused = available - heights.iter().sum::<u16>();
    let can_fill = |slot: &Slot| slot.demand.lines > 0 && slot.pane != PaneId::Timeline;
    let filler = slots.iter().rposition(can_fill).unwrap_or(0);

    let mut y = area.y;
    let mut places = Vec::with_capacity(slots.len());
    for (at, (&Slot { pane, content, .. }, lines)) in slots.iter().zip(heights).enumerate() {
        let is_last = at + 1 == slots.len();
        let extra = if at == filler { unused } else { 0 };
        let height = 1 + lines + extra + u16::from(is_last && has_border(slots));
        places.push(PanePosition {
            pane,
            content,
            area: Rect { y, height, ..area },
            is_first: at == 0,
            is_last,
        });
        y += height;
    }

    places
}

/// Like `column`, but a pane that is too short for its full form gives the lines that its smaller form does not need to
/// the other panes.
fn tight_column(area: Rect, slots: &[Slot]) -> Vec<PanePosition> {
    let shrunk = slots.iter().zip(column(area, slots)).map(|(slot, place)| match slot.content {
        Content::Shrinking { from, small, .. } if place.inner().height < from => {
            slot.at_most(small.max(USEFUL))
        }
        _ => *slot,
    });
    column(area, &shrunk.collect::<Vec<_>>())
}

fn split_columns(area: Rect, left_percent: u32) -> (Rect, Rect) {
    let left = u16::try_from(u32::from(area.width) * left_percent / 100).unwrap_or(area.width);
    (Rect { width: left, ..area }, Rect { x: area.x + left, width: area.width - left, ..area })
}

#[cfg(test)]
mod tests;
