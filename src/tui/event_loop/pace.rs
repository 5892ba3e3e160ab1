//! When the next frame may be drawn.

use std::time::{Duration, Instant};

/// The least time between two frames for so long after a key: what it has asked for is shown as soon as it is there.
const QUICK_FRAME: Duration = Duration::from_millis(3);
const QUICK_FOR: Duration = Duration::from_millis(50);

/// Keeps frames apart, but holds no answer to a key back.
pub(in crate::tui) struct Pace {
    frame: Duration,
    last_frame: Instant,
    quick_until: Instant,
}

impl Pace {
    /// `frame` is the least time between two frames while nobody types.
    pub(in crate::tui) const fn new(frame: Duration, now: Instant) -> Self {
        Self { frame, last_frame: now, quick_until: now }
    }

    /// The earliest time for the next frame.
    pub(in crate::tui) fn next_frame(&self) -> Instant {
        self.last_frame + if self.last_frame < self.quick_until { QUICK_FRAME } else { self.frame }
    }

    /// A frame is begun.
    pub(in crate::tui) const fn note_frame(&mut self, now: Instant) {
        self.last_frame = now;
    }

    /// A person has done something.
    pub(in crate::tui) fn note_input(&mut self, now: Instant) {
        self.quick_until = now + QUICK_FOR;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frames_follow_quickly_for_a_while_after_a_key_and_then_slowly_again() {
        let start = Instant::now();
        let at = |millis| start + Duration::from_millis(millis);
        let mut pace = Pace::new(Duration::from_millis(33), start);
        assert_eq!(pace.next_frame(), at(33));
        pace.note_input(at(1));
        assert_eq!(pace.next_frame(), at(3));
        pace.note_frame(at(20));
        assert_eq!(pace.next_frame(), at(23));
        pace.note_frame(at(60));
        assert_eq!(pace.next_frame(), at(93));
    }
}
