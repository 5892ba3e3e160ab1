//! The choices that are random in a real cluster, and that a prediction therefore has to vary.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Duration, Object, Permutation, Rng, Time, Uid};

use crate::pod_timing::min_stop_time;

/// Time that a pod takes to stop if it does not use its grace period.
const FAST_STOP: Duration = Duration::from_secs(1);
/// How much longer than expected a pod takes to become ready in the run in which pods start slowly.
const SLOW_START: Duration = Duration::from_secs(5);
/// Time that a slow controller takes to react to the deletion of a pod.
const CONTROLLER_DELAY: Duration = Duration::from_millis(100);
/// Interval at which `kubectl drain` checks whether the evicted pods are gone.
const DRAIN_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Time that may pass between a prediction and the change.
const LEAD_TIME: Duration = Duration::from_secs(600);
/// A prediction whose first run takes more scheduling cycles is repeated only [`MIN_REPEATS`] times.
const MAX_CYCLES_FOR_ALL_RUNS: u64 = 2000;
/// One that takes more, such as the outage of hundreds of nodes, is not repeated.
const MAX_CYCLES_FOR_REPEATS: u64 = 10_000;
/// One order, its reverse, and the opposite timings.
const MIN_REPEATS: usize = 3;

/// The orders and timings of one run of a prediction. The default keeps the simulation's own order, lets pods use
/// their whole grace period, and lets controllers react before the scheduler.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Variation {
    /// The order of simultaneous events, and of equally important victims.
    pub(crate) order: Permutation,
    /// Whether every tie goes to the same node. Random ties spread pods, but kube-scheduler piles them up since v1.35.
    pub(crate) takes_first_tied_node: bool,
    /// Whether pods stop long before their grace period ends.
    pub stops_fast: bool,
    /// Whether the scheduler reacts to the deletion of a pod before the pod's controller does.
    pub has_slow_controllers: bool,
}

impl Variation {
    /// Returns the variations to run after the default, which took `n_cycles` scheduling cycles. Orders are paired with
    /// their reverse, so that each of two simultaneous events comes first in some run, whatever the names of their objects.
    pub fn repeats(n_cycles: u64) -> impl Iterator<Item = Self> {
        let new = |seed, is_reversed, stops_fast, has_slow_controllers| Self {
            order: Permutation { seed, is_reversed },
            takes_first_tied_node: false,
            stops_fast,
            has_slow_controllers,
        };
        let all = [
            Self { takes_first_tied_node: true, ..new(1, false, false, false) },
            new(1, true, false, false),
            new(4, false, true, true),
            new(2, false, true, false),
            new(2, true, true, false),
            new(3, false, false, true),
            new(3, true, false, true),
        ];

        let n_repeats = if n_cycles > MAX_CYCLES_FOR_REPEATS {
            0
        } else if n_cycles > MAX_CYCLES_FOR_ALL_RUNS {
            MIN_REPEATS
        } else {
            all.len()
        };
        all.into_iter().take(n_repeats)
    }

    /// Returns the seed for the scheduler's ties, or `None` if the scheduler keeps its random numbers.
    pub(crate) fn tie_seed(self, seed: u64) -> Option<u64> {
        let number = 2 * self.order.seed + u64::from(self.order.is_reversed);
        (self.order.seed > 0).then(|| seed ^ Rng::new(number).next_u64())
    }

    /// Returns how long a pod with this grace period takes to stop.
    pub(crate) fn stop_time(self, pod: &Pod, grace: Duration) -> Duration {
        if self.stops_fast { grace.min(min_stop_time(pod).max(FAST_STOP)) } else { grace }
    }

    /// Whether pods take longer than expected to become ready.
    pub const fn starts_slowly(self) -> bool {
        self.stops_fast && self.has_slow_controllers
    }

    /// Returns how long a bound pod takes to become ready.
    pub(crate) fn start_time(self, expected: Duration) -> Duration {
        if self.starts_slowly() { expected + SLOW_START } else { expected }
    }

    /// Returns how long `kubectl drain` takes to go on to the next node. It waits in one run of each pair.
    pub(crate) const fn drain_delay(self) -> Duration {
        if self.order.is_reversed { DRAIN_POLL_INTERVAL } else { Duration::ZERO }
    }

    /// Ranks a pod's timestamp for the scale-down of a ReplicaSet, newest first. The controller compares ages on a
    /// logarithmic scale, so any of several pods of a similar age can go first. The default run compares exactly.
    pub(crate) fn age_rank(self, since: Time, now: Time) -> u64 {
        if self.order == Permutation::default() {
            return u64::MAX - since.as_nanos();
        }
        (now.saturating_since(since) + LEAD_TIME).as_nanos().ilog2().into()
    }

    /// Ranks a pod among those that a controller has no reason to prefer. The default run gives all the same rank.
    pub(crate) fn tie_rank(self, pod: &Uid) -> u64 {
        if self.order == Permutation::default() {
            return 0;
        }
        let rank =
            pod.bytes().fold(self.order.seed, |state, byte| Rng::new(state ^ u64::from(byte)).next_u64());
        if self.order.is_reversed { !rank } else { rank }
    }

    /// Returns how long a controller takes to react to the deletion of a pod, unless it does so immediately.
    pub(crate) fn controller_delay(self) -> Option<Duration> {
        self.has_slow_controllers.then_some(CONTROLLER_DELAY)
    }
}

/// New Pending pods that have not reached the scheduler yet.
///
/// The simulation creates pods at the same instant, so the queue would sort them by priority. In a cluster they arrive
/// one after another, and a pod can take the room that a more important one needs a moment later.
#[derive(Clone, Debug, Default)]
pub(crate) struct HeldPods {
    order: VecDeque<Uid>,
    pods: BTreeMap<Uid, Arc<Pod>>,
    /// Whether the scheduler has been busy since the last pod arrived.
    is_waiting: bool,
}

impl HeldPods {
    /// Holds back the new pods among simultaneous events, and returns the events that the scheduler receives now.
    /// A pod that changes while it is held arrives just before that change.
    pub fn hold(&mut self, events: Vec<WatchEvent>, order: Permutation) -> Vec<WatchEvent> {
        if order == Permutation::default() {
            return events;
        }

        let mut new = Vec::new();
        let mut due = Vec::new();
        for event in events {
            match event {
                WatchEvent::Added(Object::Pod(pod)) if !pod.is_assigned() => {
                    new.push((pod.key(), pod.uid().clone()));
                    self.pods.insert(pod.uid().clone(), pod);
                }
                event => {
                    if let Object::Pod(pod) = event.object() {
                        due.extend(self.release(pod.uid()));
                    }
                    due.push(event);
                }
            }
        }

        // The evictions that caused them were permuted too, and a second reversal would undo the first.
        new.sort();
        order.apply(&mut new);
        self.order.extend(new.into_iter().map(|(_, uid)| uid));
        due
    }

    /// Returns the creation of the next pod, unless the scheduler is still busy after the previous one.
    pub fn pop(&mut self, is_scheduler_busy: bool) -> Option<WatchEvent> {
        self.is_waiting &= is_scheduler_busy;
        while !self.is_waiting {
            let uid = self.order.pop_front()?;
            if let Some(event) = self.release(&uid) {
                self.is_waiting = true;
                return Some(event);
            }
        }
        None
    }

    fn release(&mut self, uid: &Uid) -> Option<WatchEvent> {
        self.pods.remove(uid).map(|pod| WatchEvent::Added(Object::Pod(pod)))
    }
}
