//! Positions in a recording.

use schedscope_api::{Duration, Time};

/// A position in a recording. Many inputs have the same time, and their order can decide a placement.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Moment {
    pub at: Time,
    pub order: u64,
}

impl Moment {
    /// Shifts this recorded moment to a rerun in which `cause` happens at `now`, keeping the delay between the two.
    pub fn after(self, cause: Self, now: Time) -> Self {
        Self { at: now.saturating_add(self.since(cause)), ..self }
    }

    pub const fn since(self, earlier: Self) -> Duration {
        self.at.saturating_since(earlier.at)
    }

    pub fn later_by(self, time: Duration) -> Self {
        Self { at: self.at.saturating_add(time), ..self }
    }
}
