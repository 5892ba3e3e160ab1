//! Mouse input: hit testing against the last frame, and dragging of borders.

use ratatui::layout::{Position, Rect};

use crate::layout::{Axis, Place, Splits, border_at};
use crate::panes::PaneId;

/// A mouse event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MouseInput {
    /// The left button was pressed.
    Click,
    /// The mouse moved with the left button down.
    Drag,
    /// The button was released.
    Release,
    /// The wheel scrolled up.
    ScrollUp,
    /// The wheel scrolled down.
    ScrollDown,
    /// The wheel scrolled left.
    ScrollLeft,
    /// The wheel scrolled right.
    ScrollRight,
}

/// The screen areas of the last frame.
#[derive(Default)]
pub(super) struct ScreenMap {
    pub(super) area: Rect,
    /// Whether input since that frame may have changed the layout.
    pub(super) is_outdated: bool,
    /// The visible panes, including their frames.
    pub(super) places: Vec<Place>,
    /// The areas inside the frames.
    pub(super) contents: Vec<(PaneId, Rect)>,
    pub(super) tabs: Vec<(PaneId, Rect)>,
}

impl ScreenMap {
    pub(super) fn frame_at(&self, position: Position) -> Option<PaneId> {
        self.places.iter().find(|place| place.area.contains(position)).map(|place| place.pane)
    }

    pub(super) fn contents_at(&self, position: Position) -> Option<PaneId> {
        pane_at(&self.contents, position)
    }

    pub(super) fn tab_at(&self, position: Position) -> Option<PaneId> {
        pane_at(&self.tabs, position)
    }
}

fn pane_at(areas: &[(PaneId, Rect)], position: Position) -> Option<PaneId> {
    areas.iter().find(|(_, area)| area.contains(position)).map(|(id, _)| *id)
}

/// A border between two layout slots that is being dragged.
pub(super) struct BorderDrag {
    first: PaneId,
    second: PaneId,
    axis: Axis,
    /// The column or row at which the border last moved.
    at: u16,
}

impl BorderDrag {
    /// Starts dragging the border at a position, if there is one.
    pub(super) fn start(position: Position, places: &[Place]) -> Option<Self> {
        let (first, second, axis) = border_at(places, position.x, position.y)?;
        let at = if axis == Axis::Width { position.x } else { position.y };
        Some(Self { first: first.slot, second: second.slot, axis, at })
    }

    pub(super) fn move_to(&mut self, position: Position, places: &[Place], splits: &mut Splits) {
        let (at, extent) = match self.axis {
            Axis::Width => (position.x, places.iter().map(|place| place.area.right()).max()),
            Axis::Height => (position.y, places.iter().map(|place| place.area.bottom()).max()),
        };
        let distance = i32::from(at) - i32::from(self.at);
        // The timeline strip is sized in rows.
        let is_strip = self.axis == Axis::Height && self.second == PaneId::Timeline;
        let scale = if is_strip { 100 } else { i32::from(extent.unwrap_or(1).max(1)) };
        let by = i8::try_from((distance * 100 / scale).clamp(-80, 80)).unwrap_or(0);
        if by != 0 {
            splits.move_border(self.first, self.second, self.axis, by);
            self.at = at;
        }
    }
}
