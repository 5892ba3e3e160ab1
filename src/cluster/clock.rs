//! The clocks of a live session.

#![expect(clippy::disallowed_methods, reason = "a live cluster runs on wall-clock time")]

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use schedscope_api::Time;

/// Returns the wall-clock time. The engine clamps it, so that the core never sees it go backward.
pub fn now() -> Time {
    let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Time::from_nanos(u64::try_from(since_epoch.as_nanos()).unwrap_or(u64::MAX))
}

/// Measures elapsed time, including the time for which the process or the machine is suspended.
///
/// The monotonic clock stops while a machine sleeps, and the wall clock can be set back. The longer of their
/// measurements counts.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Stopwatch {
    monotonic: Instant,
    wall: Time,
}

impl Stopwatch {
    pub fn start() -> Self {
        Self { monotonic: Instant::now(), wall: now() }
    }

    pub fn elapsed(self) -> Duration {
        self.monotonic.elapsed().max(now().saturating_since(self.wall))
    }

    /// Returns a stopwatch that was started just before the machine slept for `duration`.
    #[cfg(test)]
    pub fn before_sleep_of(duration: Duration) -> Self {
        Self { wall: Time::ZERO + (now() - Time::ZERO - duration), ..Self::start() }
    }
}
