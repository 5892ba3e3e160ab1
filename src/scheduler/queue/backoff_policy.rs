//! The backoff delay of a pod after a failed attempt.
//!
//! The delay starts at `podInitialBackoffSeconds` and doubles with each failure, up to `podMaxBackoffSeconds`
//! (KubeSchedulerConfiguration reference). KEP-5142 adds the rounding to whole seconds.

use crate::config::Behavior;
use crate::framework::QueuedPodInfo;
use schedscope_api::{Duration, Time};

use super::QueueOptions;
use super::hints::has_rejectors;

/// The operands of a pod's backoff.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Backoff {
    /// The delay after the first failure.
    pub initial: Duration,
    /// The failures that count: the consecutive errors if the last attempt was one, and else the rejections.
    pub failures: u32,
    /// The longest delay.
    pub max: Duration,
}

impl Backoff {
    /// Returns `min(initial * 2^(failures - 1), max)`, or zero without a failure.
    pub fn delay(self) -> Duration {
        let factor = self.failures.checked_sub(1).map_or(0, |doublings| 2_u32.saturating_pow(doublings));
        self.initial.saturating_mul(factor).min(self.max)
    }
}

/// Exponential backoff with an upper limit.
#[derive(Clone, Copy, Debug)]
pub(super) struct BackoffPolicy {
    initial: Duration,
    /// Zero disables backoff.
    max: Duration,
    /// Whether deadlines are rounded down to whole seconds, so that priority orders the pods within a second.
    has_whole_seconds: bool,
    /// Whether rejections and consecutive errors are counted separately. Otherwise all attempts count.
    separates_errors: bool,
}

impl BackoffPolicy {
    pub(super) const fn new(options: &QueueOptions) -> Self {
        Self {
            initial: options.pod_initial_backoff,
            max: options.pod_max_backoff,
            has_whole_seconds: options.pop_from_backoff_q,
            separates_errors: options.gates.has(Behavior::SeparateErrorBackoff),
        }
    }

    /// Returns the backoff after the pod's last failure.
    pub(super) const fn backoff(&self, info: &QueuedPodInfo) -> Backoff {
        let failures = match (self.separates_errors, info.consecutive_errors_count) {
            (false, _) => info.attempts,
            (true, 0) => info.unschedulable_count,
            (true, errors) => errors,
        };
        Backoff { initial: self.initial, failures, max: self.max }
    }

    /// Counts an attempt that failed at `now` and starts the pod's backoff. Rejections and errors are counted
    /// separately, and a rejection ends a series of errors.
    pub(super) fn record_failure(&self, info: &mut QueuedPodInfo, now: Time) {
        let failures = if has_rejectors(info) {
            info.consecutive_errors_count = 0;
            &mut info.unschedulable_count
        } else {
            &mut info.consecutive_errors_count
        };
        *failures += 1;
        let deadline = self.round(now + self.backoff(info).delay());
        info.timestamp = now;
        info.backoff_expiration = if self.max.is_zero() { Time::ZERO } else { deadline };
    }

    /// Returns whether the pod's backoff has expired. The backoff includes the instant, or whole second, of
    /// its deadline.
    pub(super) fn has_expired(&self, info: &QueuedPodInfo, now: Time) -> bool {
        info.backoff_expiration < self.round(now)
    }

    /// Returns `time` with the precision of the deadlines.
    pub(super) fn round(&self, time: Time) -> Time {
        if self.has_whole_seconds { time.truncate_to_second() } else { time }
    }
}
