//! The clocks of a live session.
//!
//! The times in objects come from the cluster's clocks, so ages and verdicts use the API server's time. A process has one
//! cluster, and therefore one such clock.

#![expect(clippy::disallowed_methods, reason = "a live cluster runs on wall-clock time")]

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use http::header::DATE;
use http::{Response, StatusCode};
use jiff::fmt::rfc2822::DateTimeParser;

use schedscope_api::Time;

/// A smaller difference between the clocks is not corrected. `Date` has only whole seconds.
const TOLERANCE: Duration = Duration::from_secs(2);

static SERVER_CLOCK: Mutex<ServerClock> = Mutex::new(ServerClock::Unknown);

/// What the responses have shown of the server's clock.
#[derive(Clone, Copy, Debug)]
enum ServerClock {
    Unknown,
    Local,
    /// It showed this time at this instant. A later correction of the local clock changes nothing.
    Differs(Time, Instant),
}

impl ServerClock {
    fn now(self) -> Time {
        match self {
            Self::Unknown | Self::Local => local_now(),
            Self::Differs(time, instant) => time + instant.elapsed(),
        }
    }

    /// Takes note of the `date` of a response that has just arrived, for a request that this clock saw at `sent`.
    fn observe(&mut self, date: Time, sent: Time) {
        let is_first = matches!(self, Self::Unknown);
        let is_ahead = date > self.now() + TOLERANCE;
        // A running scheduler would stand still if its time went back, as it could with several API servers.
        let is_behind = is_first && date + TOLERANCE < sent;

        if is_ahead || is_behind {
            *self = Self::Differs(date + Duration::from_millis(500), Instant::now());
        } else if is_first {
            *self = Self::Local;
        }
    }
}

fn server_clock() -> MutexGuard<'static, ServerClock> {
    SERVER_CLOCK.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns the API server's time, or the local time until the server has responded. The engine clamps it, so that the
/// core never sees it go backward.
pub fn now() -> Time {
    server_clock().now()
}

/// Sets the clock by a response to a request that was sent at `sent`.
pub(crate) fn observe<B>(response: &Response<B>, sent: Time) {
    // These often come from a load balancer.
    if response.status().is_server_error() || response.status() == StatusCode::TOO_MANY_REQUESTS {
        return;
    }

    let date = response.headers().get(DATE).and_then(|date| DateTimeParser::new().parse_timestamp(date).ok());
    if let Some(nanos) = date.and_then(|date| u64::try_from(date.as_nanosecond()).ok()) {
        server_clock().observe(Time::from_nanos(nanos), sent);
    }
}

/// Returns the time of this machine, for durations that no server may influence.
pub fn local_now() -> Time {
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
        Self { monotonic: Instant::now(), wall: local_now() }
    }

    pub fn elapsed(self) -> Duration {
        self.monotonic.elapsed().max(local_now().saturating_since(self.wall))
    }

    /// Returns a stopwatch that was started just before the machine slept for `duration`.
    #[cfg(test)]
    pub fn before_sleep_of(duration: Duration) -> Self {
        Self { wall: Time::ZERO + (local_now() - Time::ZERO - duration), ..Self::start() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns by how many minutes the clock is ahead of the local one, after responses that are ahead by `minutes`.
    fn lead_after(minutes: &[i64]) -> i64 {
        let seconds = |time: Time| i64::try_from(time.as_nanos() / 1_000_000_000).unwrap();
        let mut clock = ServerClock::Unknown;
        for lead in minutes {
            let date = Time::from_secs((seconds(local_now()) + lead * 60).try_into().unwrap());
            clock.observe(date, clock.now());
        }
        (seconds(clock.now()) - seconds(local_now()) + 30).div_euclid(60)
    }

    #[test]
    fn the_first_response_sets_the_clock_and_later_ones_only_advance_it() {
        assert_eq!([lead_after(&[]), lead_after(&[0]), lead_after(&[5]), lead_after(&[-5])], [0, 0, 5, -5]);
        assert_eq!([lead_after(&[0, -5]), lead_after(&[5, 0]), lead_after(&[-5, 3])], [0, 5, 3]);
    }
}
