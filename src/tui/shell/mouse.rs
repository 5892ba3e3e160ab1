//! Mouse input and hit testing against the last frame.

use ratatui::layout::{Position, Rect};

use crate::console_view::ConsoleView;
use crate::layout::PanePosition;
use crate::panes::PaneId;

/// A mouse event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MouseInput {
    /// The left button was pressed.
    Click,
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
    pub(super) places: Vec<PanePosition>,
    /// The areas inside the frames.
    pub(super) contents: Vec<(PaneId, Rect)>,
    pub(super) tabs: Vec<(ConsoleView, Rect)>,
}

impl ScreenMap {
    pub(super) fn frame_at(&self, position: Position) -> Option<PaneId> {
        self.places.iter().find(|place| place.area.contains(position)).map(|place| place.pane)
    }

    pub(super) fn contents_at(&self, position: Position) -> Option<PaneId> {
        item_at(&self.contents, position)
    }

    pub(super) fn tab_at(&self, position: Position) -> Option<ConsoleView> {
        item_at(&self.tabs, position)
    }
}

fn item_at<T: Copy>(areas: &[(T, Rect)], position: Position) -> Option<T> {
    areas.iter().find(|(_, area)| area.contains(position)).map(|(id, _)| *id)
}
