//! Pane sizes: the defaults plus the user's adjustments.
//!
//! Sizes are stored per slot as percentages of the divided area, so that they apply to any screen size.

use ratatui::layout::Rect;

use super::Place;
use crate::panes::PaneId;

/// Minimum pane width including the frame, if space allows.
const WIDTH_MIN: u16 = 16;
/// Minimum pane height including the frame.
const HEIGHT_MIN: u16 = 4;
/// Default height of the timeline strip in rows, including the frame.
const STRIP: u16 = 8;
/// Maximum size offset of a pane in percentage points.
const MAX_OFFSET: i8 = 80;

/// The dimension that a size refers to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Axis {
    /// Horizontal.
    Width,
    /// Vertical.
    Height,
}

/// Pane size offsets from the defaults, in percentage points (rows for the timeline strip).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Splits {
    widths: [i8; PaneId::COUNT],
    heights: [i8; PaneId::COUNT],
}

impl Default for Splits {
    fn default() -> Self {
        Self::NONE
    }
}

impl Splits {
    /// No offsets.
    pub const NONE: Self = Self { widths: [0; PaneId::COUNT], heights: [0; PaneId::COUNT] };

    /// Returns `(pane, width, height)` for each pane with a nonzero offset.
    pub fn differing(&self) -> impl Iterator<Item = (PaneId, i8, i8)> + '_ {
        PaneId::ALL
            .into_iter()
            .zip(self.widths)
            .zip(self.heights)
            .map(|((pane, width), height)| (pane, width, height))
            .filter(|(_, width, height)| (*width, *height) != (0, 0))
    }

    /// Sets a pane's offsets.
    pub fn set(&mut self, pane: PaneId, width: i8, height: i8) {
        self.widths[pane.index()] = width.clamp(-MAX_OFFSET, MAX_OFFSET);
        self.heights[pane.index()] = height.clamp(-MAX_OFFSET, MAX_OFFSET);
    }

    /// Grows a pane by `by` percentage points at its neighbor's expense, or shrinks it if `by` is negative.
    /// Returns false if the pane has no neighbor along `axis`.
    pub fn grow(&mut self, places: &[Place], pane: PaneId, axis: Axis, by: i8) -> bool {
        let Some(place) = places.iter().find(|place| place.pane == pane) else { return false };
        let next = places.iter().find(|other| follows(place, other, axis));
        let Some(other) = next.or_else(|| places.iter().find(|other| follows(other, place, axis))) else {
            return false;
        };
        self.move_border(place.slot, other.slot, axis, by);
        true
    }

    /// Moves the border between two adjacent panes.
    pub fn move_border(&mut self, first: PaneId, second: PaneId, axis: Axis, by: i8) {
        let offsets = match axis {
            Axis::Width => &mut self.widths,
            Axis::Height => &mut self.heights,
        };
        for (pane, by) in [(first, by), (second, by.saturating_neg())] {
            let value = &mut offsets[pane.index()];
            *value = value.saturating_add(by).clamp(-MAX_OFFSET, MAX_OFFSET);
        }
    }

    /// Returns the height of the timeline strip for a body of `body` rows.
    pub(super) fn strip(&self, body: u16) -> u16 {
        let height = i32::from(STRIP) + i32::from(self.heights[PaneId::Timeline.index()]);
        let most = i32::from(body.saturating_sub(4 * HEIGHT_MIN).max(STRIP));
        u16::try_from(height.clamp(i32::from(HEIGHT_MIN), most)).unwrap_or(STRIP)
    }
}

/// Returns whether `second` starts where `first` ends and the two share part of a border.
pub(super) fn follows(first: &Place, second: &Place, axis: Axis) -> bool {
    let (a, b) = (first.area, second.area);
    match axis {
        Axis::Width => a.right() == b.x && a.y < b.bottom() && b.y < a.bottom(),
        Axis::Height => a.bottom() == b.y && a.x < b.right() && b.x < a.right(),
    }
}

/// Returns the pane border at a position, if any: the panes before and after it and the axis along which it
/// moves.
pub fn border_at(places: &[Place], x: u16, y: u16) -> Option<(Place, Place, Axis)> {
    let pairs = places.iter().flat_map(|first| places.iter().map(move |second| (first, second)));
    for (first, second) in pairs {
        let (a, b) = (first.area, second.area);
        let is_within = |from: u16, to: u16, at: u16| (from..to).contains(&at);
        // The two frames touch, so either one can be dragged.
        if follows(first, second, Axis::Width)
            && (x + 1 == b.x || x == b.x)
            && is_within(a.y.max(b.y) + 1, a.bottom().min(b.bottom()).saturating_sub(1), y)
        {
            return Some((*first, *second, Axis::Width));
        }
        if follows(first, second, Axis::Height)
            && y + 1 == b.y
            && is_within(a.x.max(b.x) + 1, a.right().min(b.right()).saturating_sub(1), x)
        {
            return Some((*first, *second, Axis::Height));
        }
    }
    None
}

/// Splits an area into columns by percentage. Each share lists its panes. The last column gets the remainder.
pub(super) fn columns<const N: usize>(
    area: Rect,
    shares: [(i32, &[PaneId]); N],
    splits: &Splits,
) -> [Rect; N] {
    let shares = shares.map(|(share, panes)| {
        let moved: i32 = panes.iter().map(|pane| i32::from(splits.widths[pane.index()])).sum();
        share + moved
    });
    let mut x = area.x;
    cut(area.width, shares, WIDTH_MIN).map(|width| {
        let column = Rect { x, width, ..area };
        x += width;
        column
    })
}

/// Splits an area into rows by percentage. The last row gets the remainder.
pub(super) fn rows<const N: usize>(area: Rect, shares: [(i32, PaneId); N], splits: &Splits) -> [Rect; N] {
    let shares = shares.map(|(share, pane)| share + i32::from(splits.heights[pane.index()]));
    let mut y = area.y;
    cut(area.height, shares, HEIGHT_MIN).map(|height| {
        let row = Rect { y, height, ..area };
        y += height;
        row
    })
}

/// Divides a length by shares. Each part is at least `min` if `total` allows.
fn cut<const N: usize>(total: u16, shares: [i32; N], min: u16) -> [u16; N] {
    let shares = shares.map(|share| u64::try_from(share).unwrap_or(0));
    let sum = shares.iter().sum::<u64>().max(1);
    let mut parts = shares.map(|share| u16::try_from(u64::from(total) * share / sum).unwrap_or(total));
    let Some(last) = parts.last_mut() else { return parts };
    *last = 0;
    let used: u16 = parts.iter().sum();
    if let Some(last) = parts.last_mut() {
        *last = total.saturating_sub(used);
    }
    let min = min.min(total / u16::try_from(N).unwrap_or(1));
    // Grow undersized parts from the largest one, which exceeds `min` as long as any part is below it.
    while let Some(small) = (0..N).find(|i| parts[*i] < min) {
        let Some(large) = (0..N).max_by_key(|i| parts[*i]) else { break };
        let given = (min - parts[small]).min(parts[large].saturating_sub(min));
        if given == 0 {
            break;
        }
        parts[large] -= given;
        parts[small] += given;
    }
    parts
}
