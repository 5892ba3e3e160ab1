//! Leader election with a Lease, following the `coordination.k8s.io/v1` `LeaseSpec` API reference.
//!
//! This module does no I/O: it takes the Lease as read and the current time, and returns the record to write. The clocks
//! of different instances are never compared. A candidate measures on its own clock how long the record has been
//! unchanged, and acquires the Lease when that reaches `leaseDurationSeconds`.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use schedscope_api::Time;

/// Leader election settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ElectionOptions {
    /// The holder identity of this instance.
    pub identity: String,
    /// How long other candidates wait before they acquire a Lease that is not renewed.
    pub lease_duration: Duration,
    /// How long the leader retries a renewal before it steps down.
    pub renew_deadline: Duration,
    /// The interval between attempts.
    pub retry_period: Duration,
}

/// The fields of a Lease's `spec` that leader election uses.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct LeaseRecord {
    /// `holderIdentity`; empty if the Lease was released.
    pub holder: String,
    /// `leaseDurationSeconds`: how long candidates wait after the last observed renewal.
    pub duration_secs: i32,
    /// `acquireTime`: when the current holder acquired the Lease.
    pub acquired: Option<Time>,
    /// `renewTime`: when the current holder last updated the Lease.
    pub renewed: Option<Time>,
    /// `leaseTransitions`: how often the holder has changed.
    pub transitions: i32,
}

/// The next action of a candidate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LeaseStep {
    /// Create the Lease.
    Create(LeaseRecord),
    /// Update the Lease, provided that it has not changed since it was read.
    Update(LeaseRecord),
    /// Wait: another instance holds the Lease, or has held it since this one renewed it.
    Held {
        /// The identity of the holder. Empty if it has released the Lease.
        by: String,
    },
}

/// The state of the Lease from the point of view of one instance.
enum LeaseState<'a> {
    Absent,
    Ours(&'a LeaseRecord),
    /// Released or expired.
    Available(&'a LeaseRecord),
    HeldByOther(&'a LeaseRecord),
}

/// How long after the expiry of its Lease a leader is still reported as healthy.
const TOLERANCE: Duration = Duration::from_secs(20);

/// The leader election health check. A leader that cannot renew its Lease steps down at the renew deadline, so one that
/// has neither renewed nor stepped down is stuck.
#[derive(Debug, Default)]
pub struct Watchdog(Mutex<Option<Time>>);

impl Watchdog {
    /// Records the state of the election after an attempt to acquire or renew the Lease.
    pub fn record_election(&self, election: &Election) {
        let healthy_until = election.is_leader().then(|| {
            let options = election.options();
            election.observed_at + options.lease_duration + TOLERANCE
        });
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = healthy_until;
    }

    /// Records that this instance has given up its Lease.
    pub(crate) fn record_release(&self) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = None;
    }

    /// Returns whether the check passes. It always passes on an instance that is not the leader.
    pub fn is_healthy(&self, now: Time) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).is_none_or(|healthy_until| now <= healthy_until)
    }
}

/// The leader election state of one instance.
#[derive(Clone, Debug)]
pub struct Election {
    options: ElectionOptions,
    observed: LeaseRecord,
    /// When `observed` last changed, by the local clock.
    observed_at: Time,
}

impl Election {
    /// Creates a candidate that has not read the Lease yet.
    pub fn new(options: ElectionOptions) -> Self {
        Self { options, observed: LeaseRecord::default(), observed_at: Time::ZERO }
    }

    /// Returns the leader election settings.
    pub fn options(&self) -> &ElectionOptions {
        &self.options
    }

    /// Returns the identity of the last observed holder.
    pub fn leader(&self) -> &str {
        &self.observed.holder
    }

    /// Returns whether this instance is the last observed holder.
    pub fn is_leader(&self) -> bool {
        self.observed.holder == self.options.identity
    }

    /// Returns the next action, given the Lease as just read. `current` is `None` if the Lease does not exist.
    pub fn step(&mut self, current: Option<&LeaseRecord>, now: Time) -> LeaseStep {
        let claim = LeaseRecord {
            holder: self.options.identity.clone(),
            duration_secs: i32::try_from(self.options.lease_duration.as_secs()).unwrap_or(i32::MAX),
            acquired: Some(now),
            renewed: Some(now),
            transitions: 0,
        };

        let own_transitions = self.is_leader().then_some(self.observed.transitions);
        match self.observe(current, now) {
            LeaseState::Absent => LeaseStep::Create(claim),
            LeaseState::Ours(&LeaseRecord { acquired, transitions, .. }) => {
                LeaseStep::Update(LeaseRecord { acquired, transitions, ..claim })
            }
            // Another instance has led since the last renewal, so the decisions of this one are outdated.
            LeaseState::Available(lease) if own_transitions.is_some_and(|own| own != lease.transitions) => {
                LeaseStep::Held { by: lease.holder.clone() }
            }
            LeaseState::Available(lease) => {
                LeaseStep::Update(LeaseRecord { transitions: lease.transitions.saturating_add(1), ..claim })
            }
            LeaseState::HeldByOther(lease) => LeaseStep::Held { by: lease.holder.clone() },
        }
    }

    /// Stores the Lease as read and classifies it. Any change of the record restarts the expiry timer.
    fn observe<'a>(&mut self, current: Option<&'a LeaseRecord>, now: Time) -> LeaseState<'a> {
        let Some(lease) = current else { return LeaseState::Absent };
        if *lease != self.observed {
            self.observed = lease.clone();
            self.observed_at = now;
        }
        let duration = Duration::from_secs(u64::try_from(lease.duration_secs).unwrap_or(0));
        if self.is_leader() {
            LeaseState::Ours(lease)
        } else if lease.holder.is_empty() || now - self.observed_at >= duration {
            LeaseState::Available(lease)
        } else {
            LeaseState::HeldByOther(lease)
        }
    }

    /// Records that the API server accepted a write of `record`.
    pub fn written(&mut self, record: LeaseRecord, now: Time) {
        self.observed = record;
        self.observed_at = now;
    }

    /// Returns the record that releases the Lease for immediate takeover, or `None` if this instance no longer holds it.
    pub fn release(&self, current: &LeaseRecord, now: Time) -> Option<LeaseRecord> {
        (current.holder == self.options.identity).then(|| LeaseRecord {
            holder: String::new(),
            duration_secs: 1,
            acquired: Some(now),
            renewed: Some(now),
            transitions: current.transitions,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn election(identity: &str) -> Election {
        Election::new(ElectionOptions {
            identity: identity.to_owned(),
            lease_duration: Duration::from_secs(15),
            renew_deadline: Duration::from_secs(10),
            retry_period: Duration::from_secs(2),
        })
    }

    fn at(secs: u64) -> Time {
        Time::from_secs(1_000_000 + secs)
    }

    /// Runs one attempt against the stored `lease` and returns whether the instance holds it.
    fn attempt(election: &mut Election, lease: &mut Option<LeaseRecord>, now: Time) -> bool {
        match election.step(lease.as_ref(), now) {
            LeaseStep::Create(record) | LeaseStep::Update(record) => {
                *lease = Some(record.clone());
                election.written(record, now);
                true
            }
            LeaseStep::Held { .. } => false,
        }
    }

    #[test]
    fn candidates_wait_while_the_leader_renews() {
        let mut a = election("a");
        let mut b = election("b");
        let mut lease = None;
        assert!(attempt(&mut a, &mut lease, at(0)));
        for second in 1..60 {
            assert!(attempt(&mut a, &mut lease, at(second)));
            assert!(!attempt(&mut b, &mut lease, at(second)), "second {second}");
        }
        assert_eq!((b.leader(), lease.map(|lease| lease.transitions)), ("a", Some(0)));
    }

    #[test]
    fn a_lease_expires_by_the_local_clock() {
        let mut a = election("a");
        let mut b = election("b");
        let mut lease = None;
        attempt(&mut a, &mut lease, at(0));
        // The clock of b is an hour ahead; only the time since it first read the record counts.
        assert!(!attempt(&mut b, &mut lease, at(3_600)));
        assert!(!attempt(&mut b, &mut lease, at(3_614)));
        assert!(attempt(&mut b, &mut lease, at(3_615)));
        let lease_now = lease.clone().unwrap_or_default();
        assert_eq!((lease_now.holder.as_str(), lease_now.transitions), ("b", 1));
        assert!(!attempt(&mut a, &mut lease, at(16)), "the old leader sees that it was replaced");
        assert!(!a.is_leader());
    }

    #[test]
    fn a_renewal_keeps_the_acquire_time() {
        let mut a = election("a");
        let mut lease = None;
        attempt(&mut a, &mut lease, at(0));
        attempt(&mut a, &mut lease, at(2));
        let lease = lease.unwrap_or_default();
        assert_eq!((lease.acquired, lease.renewed), (Some(at(0)), Some(at(2))));
        assert_eq!((a.is_leader(), a.observed_at), (true, at(2)));
    }

    #[test]
    fn a_candidate_waits_for_the_duration_in_the_lease_and_then_writes_its_own() {
        let other = LeaseRecord { holder: "b".to_owned(), duration_secs: 40, ..LeaseRecord::default() };
        let mut a = election("a");
        for second in [0, 39] {
            assert_eq!(a.step(Some(&other), at(second)), LeaseStep::Held { by: "b".to_owned() });
        }
        let acquired = LeaseRecord {
            holder: "a".to_owned(),
            duration_secs: 15,
            acquired: Some(at(40)),
            renewed: Some(at(40)),
            transitions: 1,
        };
        assert_eq!(a.step(Some(&other), at(40)), LeaseStep::Update(acquired));
    }

    #[test]
    fn a_released_lease_is_free_at_once() {
        let mut a = election("a");
        let mut b = election("b");
        let mut lease = None;
        attempt(&mut a, &mut lease, at(0));
        assert!(!attempt(&mut b, &mut lease, at(1)));
        let released = lease.as_ref().and_then(|current| a.release(current, at(2)));
        assert_eq!(released.as_ref().map(|record| record.duration_secs), Some(1));
        lease = released;
        assert!(attempt(&mut b, &mut lease, at(2)));
        assert_eq!(a.release(&lease.unwrap_or_default(), at(3)), None, "the Lease now belongs to b");
    }

    #[test]
    fn a_leader_has_lost_its_lease_even_if_its_successor_has_released_it() {
        let mut a = election("a");
        let mut b = election("b");
        let mut lease = None;
        attempt(&mut a, &mut lease, at(0));
        attempt(&mut b, &mut lease, at(1));
        assert!(attempt(&mut b, &mut lease, at(16)));

        lease = lease.and_then(|current| b.release(&current, at(20)));
        assert!(!attempt(&mut a, &mut lease, at(30)));
    }

    #[test]
    fn a_leader_is_unhealthy_twenty_seconds_after_its_lease_expires() {
        let mut a = election("a");
        let mut b = election("b");
        let mut lease = None;
        let watchdog = Watchdog::default();
        assert!(watchdog.is_healthy(at(0)));
        attempt(&mut a, &mut lease, at(0));
        watchdog.record_election(&a);
        assert!(watchdog.is_healthy(at(35)) && !watchdog.is_healthy(at(36)));
        attempt(&mut a, &mut lease, at(10));
        watchdog.record_election(&a);
        assert!(watchdog.is_healthy(at(45)) && !watchdog.is_healthy(at(46)));
        // A standby instance is healthy even if the Lease is never renewed.
        attempt(&mut b, &mut lease, at(11));
        watchdog.record_election(&b);
        assert!(watchdog.is_healthy(at(10_000)));
    }
}
