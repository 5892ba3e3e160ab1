//! The choices that are random in a real cluster, and that a prediction therefore has to vary.

use std::collections::BTreeMap;

use schedscope_api::watch::WatchEvent;
use schedscope_api::{Duration, NamespacedName, Object, Rng};

/// Time that a pod takes to stop if it does not use its grace period.
const FAST_STOP: Duration = Duration::from_secs(1);
/// Time that a pod takes to become ready in the run in which pods start more slowly than they stop.
const SLOW_START: Duration = Duration::from_secs(5);
/// Time that a slow controller takes to react to the deletion of a pod.
const CONTROLLER_DELAY: Duration = Duration::from_millis(100);
/// A prediction whose first run takes more scheduling cycles is repeated only [`MIN_REPEATS`] times.
const MAX_CYCLES_FOR_ALL_RUNS: u64 = 2000;
/// One order, its reverse, and the opposite timings.
const MIN_REPEATS: usize = 3;

/// The orders and timings of one run of a prediction. The default keeps the simulation's own order, lets pods use
/// their whole grace period, and lets controllers react before the scheduler.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Variation {
    /// Selects the order of simultaneous events. 0 is the simulation's own.
    shuffle: u64,
    is_reversed: bool,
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
        let new = |shuffle, is_reversed, stops_fast, has_slow_controllers| Self {
            shuffle,
            is_reversed,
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
        let n_repeats = if n_cycles > MAX_CYCLES_FOR_ALL_RUNS { MIN_REPEATS } else { all.len() };
        all.into_iter().take(n_repeats)
    }

    /// Returns the seed for the scheduler's ties, or `None` if the scheduler keeps its random numbers.
    pub(crate) fn tie_seed(self, seed: u64) -> Option<u64> {
        let number = 2 * self.shuffle + u64::from(self.is_reversed);
        (self.shuffle > 0).then(|| seed ^ Rng::new(number).next_u64())
    }

    /// Returns how long a pod with this grace period takes to stop.
    pub(crate) fn stop_time(self, grace: Duration) -> Duration {
        if self.stops_fast { grace.min(FAST_STOP) } else { grace }
    }

    /// Returns how long a bound pod takes to become ready, unless it does so immediately.
    pub fn start_time(self) -> Option<Duration> {
        (self.stops_fast && self.has_slow_controllers).then_some(SLOW_START)
    }

    /// Returns how long a controller takes to react to the deletion of a pod, unless it does so immediately.
    pub(crate) fn controller_delay(self) -> Option<Duration> {
        self.has_slow_controllers.then_some(CONTROLLER_DELAY)
    }

    /// Puts simultaneous items in the order of this run.
    pub(crate) fn arrange<T>(self, items: &mut [T]) {
        if self.shuffle == 0 {
            return;
        }
        let mut rng = Rng::new(self.shuffle);
        for last in (1..items.len()).rev() {
            items.swap(last, rng.below(last + 1));
        }
        if self.is_reversed {
            items.reverse();
        }
    }

    /// Removes the creations of Pending pods from simultaneous events, and returns them in the order of this run.
    /// The events of a pod that has several stay, because their order matters.
    pub(crate) fn take_arrivals(self, events: &mut Vec<WatchEvent>) -> Vec<WatchEvent> {
        if self.shuffle == 0 {
            return Vec::new();
        }
        let mut counts: BTreeMap<NamespacedName, usize> = BTreeMap::new();
        for event in events.iter() {
            if let Object::Pod(pod) = event.object() {
                *counts.entry(pod.key()).or_default() += 1;
            }
        }
        let is_arrival = |event: &WatchEvent| match event {
            WatchEvent::Added(Object::Pod(pod)) => !pod.is_assigned() && counts.get(&pod.key()) == Some(&1),
            _ => false,
        };
        let (mut arrivals, others): (Vec<_>, Vec<_>) =
            std::mem::take(events).into_iter().partition(is_arrival);
        *events = others;
        // The evictions that caused them were arranged too, and a second reversal would undo the first.
        arrivals.sort_by_key(|event| event.object().key());
        self.arrange(&mut arrivals);
        arrivals
    }
}
