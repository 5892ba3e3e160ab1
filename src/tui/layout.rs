//! Computes pane positions as a pure function of the screen size, the focus and what the panes contain.
//!
//! There are two screens: the overview of the cluster, and the stepper. On both, panes are stacked in columns and
//! share their horizontal borders. A pane gets the lines that its [`Content`] can fill, and an empty one is only its
//! title line. Every size of at least 40 columns by 10 rows shows the outcome of a step.

use ratatui::layout::Rect;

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
/// Minimum width at which two panes that require long lines are side by side.
const WIDE_FROM: u16 = 170;

/// A named selection of panes that are shown together.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum LayoutPreset {
    /// As many panes as fit.
    #[default]
    Operate,
    /// The queues above a large cycle pane and matrix, for a projector.
    Teach,
}

impl LayoutPreset {
    /// All presets.
    pub const ALL: [Self; 2] = [Self::Operate, Self::Teach];

    /// Returns the preset's name.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// Returns a one-line description.
    pub const fn description(self) -> &'static str {
        match self {
            Self::Operate => "As many panes as fit",
            Self::Teach => "The cycle and the matrix, enlarged",
        }
    }

    /// Parses a preset name.
    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|preset| preset.as_str() == name)
    }
}

/// The user's choices that affect the layout.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Arrangement {
    /// The layout preset.
    pub preset: LayoutPreset,
    /// The focused pane.
    pub focus: PaneId,
    /// Whether the focused pane fills the screen.
    pub is_zoomed: bool,
    /// Whether the user has stepped since last going to the queues. On a small screen, the queues then give up
    /// their space to the cycle and the matrix.
    pub is_stepping: bool,
    /// Whether the screen is the overview of the cluster, or else the stepper.
    pub is_overview: bool,
    /// Whether the focus is on the pending table, on a list of resources, or on the details of one of its rows.
    pub is_in_table: bool,
    /// The pane without a place of its own that the user went to. It stays while its details are open.
    guest: Option<PaneId>,
}

impl Arrangement {
    /// The initial arrangement.
    pub const START: Self = Self {
        preset: LayoutPreset::Operate,
        focus: PaneId::Queues,
        is_zoomed: false,
        is_stepping: false,
        is_overview: false,
        is_in_table: false,
        guest: None,
    };

    /// Focuses a pane and makes it visible.
    pub(crate) fn focus_on(&mut self, id: PaneId) {
        self.focus = id;
        self.is_stepping = false;
        self.is_in_table =
            matches!(id, PaneId::Pending | PaneId::Resources) || id == PaneId::Details && self.is_in_table;
        match id {
            PaneId::Pending => self.is_overview = true,
            // These fill the screen.
            PaneId::Resources | PaneId::Inspector => {}
            // These are on both screens.
            PaneId::Nodes | PaneId::Details => {}
            PaneId::Timeline if self.is_overview => {}
            PaneId::Queues | PaneId::Cycle | PaneId::Matrix => (self.is_overview, self.guest) = (false, None),
            _ => (self.is_overview, self.guest) = (false, Some(id)),
        }
    }

    /// Returns whether the focused pane fills the screen.
    fn has_one_pane(&self) -> bool {
        let is_page = self.focus == PaneId::Details && (self.is_overview || self.is_in_table);
        self.is_zoomed || is_page || matches!(self.focus, PaneId::Resources | PaneId::Inspector)
    }

    /// Switches to a preset.
    pub(crate) const fn set_preset(&mut self, preset: LayoutPreset) {
        self.preset = preset;
        self.is_zoomed = false;
        self.is_stepping = true;
    }
}

/// The properties of a session that affect the layout.
#[derive(Clone, Copy)]
pub struct SessionContents<'a> {
    /// Returns what a pane contains if its inner area has this width.
    pub of_pane: &'a dyn Fn(PaneId, u16) -> Content,
    /// Whether the result of the current cycle is a preemption, which the map shows and the matrix does not.
    pub is_preempting: bool,
    /// Whether something is selected that the details can preview.
    pub has_selection: bool,
    /// Whether the session watches a live cluster, so that the agreement pane is shown if it fits.
    pub is_live: bool,
    /// Whether the session replays a recording, so that the timeline is shown if it fits.
    pub is_replay: bool,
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
pub enum Layout {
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
pub fn layout(area: Rect, arrangement: &Arrangement, contents: &SessionContents<'_>) -> Layout {
    if area.width < MIN_WIDTH || area.height < MIN_HEIGHT {
        return Layout::TooSmall;
    }
    let line = |y| Rect { y, height: 1, ..area };
    let body = Rect { y: area.y + 2, height: area.height - 3, ..area };
    let planner = Planner { arrangement, contents };
    let panes = match (arrangement.preset, area.width, area.height) {
        _ if arrangement.has_one_pane() => column(body, &[planner.slot(arrangement.focus, body, 1)]),
        _ if arrangement.is_overview => planner.overview(body),
        (LayoutPreset::Operate, 120.., 30..) => planner.two_columns(body),
        _ => planner.one_column(body),
    };
    Layout::Panes { status: line(area.y), tabs: line(area.y + 1), panes, footer: line(area.bottom() - 1) }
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

    /// Returns the lines without which a part of the answer is missing. Only a smaller form gets over half a column.
    fn answer(self, column: Rect) -> u16 {
        match self.content {
            Content::Shrinking { from, small, .. } => from.min(column.height / 2).max(small),
            _ => self.demand.lines.min(column.height / 3),
        }
    }

    const fn is_empty(self) -> bool {
        matches!(self.content, Content::Empty(_))
    }

    /// Returns the height of a column that has only this pane.
    const fn height(self) -> u16 {
        if self.demand.lines == 0 { 1 } else { self.demand.lines.saturating_add(2) }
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

    /// Stacks the Pending workloads, the map and the timeline. The details preview the selection if there is room.
    fn overview(&self, body: Rect) -> Vec<PanePosition> {
        use PaneId::{Details, Nodes, Pending, Timeline};

        let pending = self.growing_slot(Pending, body, 2);
        let nodes = self.growing_slot(Nodes, body, 3);
        let timeline = self.growing_slot(Timeline, body, 2);

        let stack = || {
            let beside_map = body.height.saturating_sub(USEFUL + 4).max(USEFUL);
            let limit = if self.arrangement.focus == Pending { beside_map } else { body.height / 3 };
            let pending = pending.at_least(pending.answer(body).min(limit));

            // The chart gets only the lines that the answers leave.
            let all = [pending, nodes.at_least(nodes.answer(body)), timeline];
            let slots: &[Slot] = if fits(body, &all) {
                &all
            } else if timeline.is_optional && !timeline.is_empty() {
                &[pending, nodes]
            } else {
                &[pending, nodes, timeline]
            };
            tight_column(body, &fitting(body, slots, &[Timeline, Nodes, Pending]))
        };
        if !self.contents.has_selection {
            return stack();
        }

        if body.width >= WIDE_FROM && body.height >= 3 * RESULT && !timeline.is_empty() {
            let above = pending.demand.lines.saturating_add(nodes.height()).saturating_add(1);
            let (top, bottom) = split_rows(body, above.min(body.height * 2 / 3));
            let (left, right) = split_columns(bottom, 60);
            let beside = [(Timeline, left), (Details, right)].map(|(pane, area)| self.alone(pane, area));
            return [column(top, &[pending, nodes]), beside.concat()].concat();
        }

        // The preview gets only the lines that the table and the map leave.
        let details = self.slot(Details, body, 2);
        let whole = |slot: Slot| slot.at_least(u16::MAX);
        let with_preview = [whole(pending), whole(nodes), details, timeline.at_least(RESULT)];
        if fits(body, &with_preview) {
            return column(body, &with_preview);
        }
        stack()
    }

    fn alone(&self, pane: PaneId, area: Rect) -> Vec<PanePosition> {
        column(area, &[self.slot(pane, area, 1)])
    }

    /// Places panes side by side at the bottom. Returns the remaining area and their places.
    fn strip(&self, body: Rect, panes: &[PaneId]) -> (Rect, Vec<PanePosition>) {
        let areas = match panes {
            [_, _] => <[Rect; 2]>::from(split_columns(body, 60)),
            _ => [body; 2],
        };
        let limit = body.height / if panes.contains(&self.arrangement.focus) { 3 } else { 6 };
        let slots = panes.iter().zip(areas).map(|(pane, area)| self.slot(*pane, area, 1).at_most(limit));
        let slots: Vec<Slot> = slots.collect();
        let height = slots.iter().map(|slot| slot.height()).max().unwrap_or(0);
        let (rest, Rect { y, .. }) = split_rows(body, body.height - height);
        let places =
            slots.into_iter().zip(areas).flat_map(|(slot, area)| column(Rect { y, height, ..area }, &[slot]));
        (rest, places.collect())
    }

    /// Places the queues and the details beside the cycle, the matrix and the map.
    fn two_columns(&self, body: Rect) -> Vec<PanePosition> {
        use PaneId::{Agreement, Cycle, Details, Log, Matrix, Nodes, Queues, Timeline};
        let is_large = body.width >= WIDE_FROM && body.height >= 4 * RESULT;
        let below: &[PaneId] = match (is_large, self.contents.is_replay) {
            (true, _) => &[Timeline, Log],
            (false, true) => &[Timeline],
            (false, false) => &[],
        };

        let (body, strip) = self.strip(body, below);
        let (left, right) = split_columns(body, 37);

        // The details that the user has opened need long lines more than the map does.
        let (narrow, wide) =
            if self.arrangement.focus == Details { (Nodes, Details) } else { (Details, Nodes) };

        let has_agreement = is_large && self.contents.is_live;
        let mut left_slots = vec![self.slot(Queues, left, 5), self.slot(narrow, left, 2)];
        if has_agreement {
            left_slots.push(self.slot(Agreement, left, 3));
        }

        let is_placed = |pane: &PaneId| below.contains(pane) || has_agreement && *pane == Agreement;
        let result = self.arrangement.guest.filter(|guest| !is_placed(guest)).unwrap_or(Matrix);
        let right_slots =
            [self.slot(Cycle, right, 2), self.slot(result, right, 5), self.growing_slot(wide, right, 4)];
        [column(left, &left_slots), column(right, &right_slots), strip].concat()
    }

    /// Stacks the queues, the cycle, the pane with the result of its phase, and the map if it fits as well.
    fn one_column(&self, body: Rect) -> Vec<PanePosition> {
        use PaneId::{Cycle, Matrix, Nodes, Queues};
        let Arrangement { focus, is_stepping, preset, .. } = *self.arrangement;

        let queues = self.slot(Queues, body, 4);
        let cycle = self.slot(Cycle, body, 2);
        let matrix = self.slot(Matrix, body, 8);
        let map = self.slot(Nodes, body, 8);

        let stack = |slots: &[Slot], order: &[PaneId]| column(body, &fitting(body, slots, order));
        let result = if matrix.is_empty() || self.contents.is_preempting { map } else { matrix };
        // A few nodes keep their names.
        let small = |slot: Slot| match slot.content {
            Content::Shrinking { from, .. } if from <= USEFUL + 2 => slot.at_least(from.max(3)),
            _ => slot.at_least(3),
        };

        match focus {
            Queues if cycle.is_empty() || !is_stepping => {
                // A lesson is about its cluster, so there the map is worth more than the last pods.
                let queues = queues.at_least(if preset == LayoutPreset::Teach { USEFUL } else { 2 * RESULT });
                stack(&[queues, cycle, small(result)], &[Cycle, result.pane])
            }
            Cycle if cycle.is_empty() => stack(&[queues.at_least(2), cycle, small(map)], &[Queues]),
            Matrix if cycle.is_empty() => stack(&[queues.at_least(2), matrix, small(map)], &[Queues]),
            _ if body.width >= 110 && body.height >= 2 * RESULT && !cycle.is_empty() => self.grid(body),
            Queues | Cycle | Matrix => {
                // A fixed height keeps the pipeline below it in place.
                let queues = queues.at_most((body.height / 6).max(2)).at_least(u16::MAX);
                let result = if focus == Matrix { matrix } else { result };
                let result = result.at_least(if body.height < 2 * RESULT { USEFUL } else { RESULT });
                match result.pane {
                    Nodes => stack(&[queues, cycle, result], &[Queues, Nodes]),
                    _ => stack(&[queues, cycle, result, map.at_least(RESULT)], &[Nodes, Queues, Matrix]),
                }
            }
            _ if cycle.is_empty() => self.alone(focus, body),
            _ => column(body, &[cycle.at_most(cycle.minimum), self.slot(focus, body, 1)]),
        }
    }

    /// Places the queues beside the map, above the cycle beside the matrix.
    fn grid(&self, body: Rect) -> Vec<PanePosition> {
        use PaneId::{Cycle, Matrix, Nodes, Queues};
        let (top, bottom) = split_rows(body, (body.height / 2).min(body.height - RESULT - 2).min(2 * RESULT));
        let (queues, map) = split_columns(top, 48);
        let (cycle, result) = split_columns(bottom, 48);
        let focus = self.arrangement.focus;
        let other = if matches!(focus, Queues | Nodes | Cycle) { Matrix } else { focus };
        let panes = [(Queues, queues), (Nodes, map), (Cycle, cycle), (other, result)];
        panes.into_iter().flat_map(|(pane, area)| self.alone(pane, area)).collect()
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

/// Stacks panes so that they fill an area. The last one with contents, other than a flat chart, gets the lines that none requests.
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

/// Like `column`. A pane that is too low for its full form leaves the lines that its smaller form cannot fill.
fn tight_column(area: Rect, slots: &[Slot]) -> Vec<PanePosition> {
    let shrunk = slots.iter().zip(column(area, slots)).map(|(slot, place)| match slot.content {
        Content::Shrinking { from, small, .. } if place.inner().height < from => {
            slot.at_most(small.max(USEFUL))
        }
        _ => *slot,
    });
    column(area, &shrunk.collect::<Vec<_>>())
}

fn split_rows(area: Rect, top: u16) -> (Rect, Rect) {
    (Rect { height: top, ..area }, Rect { y: area.y + top, height: area.height - top, ..area })
}

fn split_columns(area: Rect, left_percent: u32) -> (Rect, Rect) {
    let left = u16::try_from(u32::from(area.width) * left_percent / 100).unwrap_or(area.width);
    (Rect { width: left, ..area }, Rect { x: area.x + left, width: area.width - left, ..area })
}

#[cfg(test)]
mod tests;
