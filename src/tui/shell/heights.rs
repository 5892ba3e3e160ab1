//! Keeps the panes in place while a session runs and their contents change with every view.

use std::cell::Cell;
use std::time::Duration;

use crate::panes::{Content, PaneId};

/// How long a pane keeps lines that it no longer fills.
const HOLD_TIME: Duration = Duration::from_secs(10);

/// The recent maximum of each pane's lines, with the time at which it was last reached.
#[derive(Default)]
pub(super) struct HeldHeights([Cell<(u16, Duration)>; PaneId::COUNT]);

impl HeldHeights {
    /// Returns `content`, or the larger content that the pane had recently.
    pub(super) fn hold(&self, id: PaneId, content: Content, now: Duration) -> Content {
        let lines = match content {
            Content::Empty(_) => 0,
            Content::Lines(lines) | Content::Shrinking { lines, .. } => lines,
            Content::AtLeast(_) | Content::Fill => u16::MAX,
        };
        let peak = &self.0[id.index()];
        let (held, since) = peak.get();
        if lines < held && now < since + HOLD_TIME {
            return Content::Lines(held);
        }
        peak.set((lines, now));
        content
    }
}
