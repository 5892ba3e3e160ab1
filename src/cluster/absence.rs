//! Limits the time for which pods wait for an operator who presses no key.
//!
//! The timer runs on the session's thread, and a console only reports keys. It therefore expires even if the console
//! is blocked on a frozen terminal.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// Maximum length of the countdown at the end of the timeout.
const COUNTDOWN: Duration = Duration::from_secs(30);

/// How a session stops waiting for its operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GiveWay {
    /// It disarms, so that the cluster's own scheduler takes over.
    Disarm,
    /// It schedules without pauses, breakpoints and confirmations.
    Resume,
}

/// When and how a session stops waiting for an inactive operator.
#[derive(Clone, Copy, Debug)]
pub struct AbsencePolicy {
    /// The time for which pods may wait without a key press.
    pub timeout: Duration,
    /// What happens then.
    pub give_way: GiveWay,
}

impl Default for AbsencePolicy {
    fn default() -> Self {
        Self { timeout: Duration::from_secs(120), give_way: GiveWay::Disarm }
    }
}

/// What a console shows until its operator presses a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Absence {
    /// The session disarms or resumes after this time, unless a key is pressed.
    Countdown(GiveWay, Duration),
    /// The timeout has expired, and the session has disarmed or resumed.
    Expired(GiveWay),
}

/// Reports key presses from a console's thread to the [`AbsenceTimer`]. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct Presence(Arc<AtomicBool>);

impl Presence {
    /// Records a key press, or other input from the operator.
    pub fn record(&self) {
        self.0.store(true, Ordering::Relaxed);
    }

    fn take(&self) -> bool {
        self.0.swap(false, Ordering::Relaxed)
    }
}

/// Measures for how long pods have waited since the last key press.
#[derive(Debug)]
pub struct AbsenceTimer {
    policy: AbsencePolicy,
    presence: Presence,
    /// `None` while no pod waits.
    started: Option<Instant>,
    /// Whether the timer has expired since the last key press.
    has_expired: bool,
}

impl AbsenceTimer {
    /// Creates a timer that is not running.
    pub fn new(policy: AbsencePolicy) -> Self {
        Self { policy, presence: Presence::default(), started: None, has_expired: false }
    }

    /// Returns the handle that restarts the timer.
    pub fn presence(&self) -> Presence {
        self.presence.clone()
    }

    /// Starts, restarts or stops the timer. Returns what the session must do if it expires now.
    pub fn poll(&mut self, are_pods_waiting: bool, now: Instant) -> Option<GiveWay> {
        if self.presence.take() {
            self.started = None;
            self.has_expired = false;
        }

        self.started = are_pods_waiting.then(|| self.started.unwrap_or(now));
        if !self.time_left(now)?.is_zero() {
            return None;
        }

        self.started = None;
        self.has_expired = true;
        Some(self.policy.give_way)
    }

    /// Returns the time until the timer expires, if it is running.
    pub fn time_left(&self, now: Instant) -> Option<Duration> {
        Some(self.policy.timeout.saturating_sub(now - self.started?))
    }

    /// Returns what the operator must be warned of, if anything.
    pub fn absence(&self, now: Instant) -> Option<Absence> {
        let AbsencePolicy { timeout, give_way } = self.policy;
        match self.time_left(now) {
            Some(left) if left <= COUNTDOWN.min(timeout / 2) => Some(Absence::Countdown(give_way, left)),
            _ => self.has_expired.then_some(Absence::Expired(give_way)),
        }
    }
}

#[cfg(test)]
#[expect(clippy::disallowed_methods, reason = "an `Instant` has no other constructor")]
mod tests {
    use super::*;

    fn clock() -> impl Fn(u64) -> Instant {
        // Real time: only an origin.
        let origin = Instant::now();
        move |seconds| origin + Duration::from_secs(seconds)
    }

    #[test]
    fn the_session_counts_down_and_gives_way_two_minutes_after_pods_start_to_wait() {
        let at = clock();
        let mut timer = AbsenceTimer::new(AbsencePolicy::default());
        assert_eq!(timer.poll(false, at(0)), None);
        assert_eq!(timer.poll(true, at(1_000)), None);

        assert_eq!(timer.absence(at(1_089)), None);
        assert_eq!(
            timer.absence(at(1_100)),
            Some(Absence::Countdown(GiveWay::Disarm, Duration::from_secs(20)))
        );

        assert_eq!(timer.poll(true, at(1_119)), None);
        assert_eq!(timer.poll(true, at(1_120)), Some(GiveWay::Disarm));
    }

    #[test]
    fn a_key_or_an_empty_queue_restarts_the_timer() {
        let at = clock();
        let mut timer = AbsenceTimer::new(AbsencePolicy::default());
        timer.poll(true, at(0));

        timer.presence().record();
        timer.poll(true, at(100));
        assert_eq!(timer.poll(true, at(219)), None);

        timer.poll(false, at(219));
        assert_eq!(timer.poll(true, at(300)), None);
    }

    #[test]
    fn the_expiry_is_shown_until_the_operator_returns() {
        let at = clock();
        let mut timer = AbsenceTimer::new(AbsencePolicy::default());
        timer.poll(true, at(0));
        timer.poll(true, at(120));

        timer.poll(false, at(9_000));
        assert_eq!(timer.absence(at(9_000)), Some(Absence::Expired(GiveWay::Disarm)));

        timer.presence().record();
        timer.poll(false, at(9_001));
        assert_eq!(timer.absence(at(9_001)), None);
    }
}
