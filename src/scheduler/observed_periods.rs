//! The periods in which a scheduler only observed a cluster.
//!
//! The driver then withholds every write, so the cycles are predictions. The scheduler keeps the periods so that each
//! clone, snapshot and replay of it has them. They affect no decision, and are not part of the digest.

use schedscope_api::Time;

use crate::framework::saved::saved_struct;
use crate::view::Counts;

/// The start or the end of a period.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Boundary {
    at: Time,
    counts: Counts,
}

/// The periods from each [`Observe`](crate::input::Command::Observe) command to the next
/// [`Operate`](crate::input::Command::Operate).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ObservedPeriods {
    /// Starts and ends in turn, oldest first.
    boundaries: Vec<Boundary>,
}

saved_struct!(Boundary { at, counts });
saved_struct!(ObservedPeriods { boundaries });

impl ObservedPeriods {
    /// Starts or ends a period at the time `at`, when the scheduler's counters are `counts`.
    pub fn set_observing(&mut self, is_observing: bool, at: Time, counts: Counts) {
        if is_observing != self.is_observing() {
            self.boundaries.push(Boundary { at, counts });
        }
    }

    /// Returns whether there is no period. Every session on a real cluster starts with one.
    pub fn is_empty(&self) -> bool {
        self.boundaries.is_empty()
    }

    /// Returns whether the last period has not ended.
    pub fn is_observing(&self) -> bool {
        self.boundaries.len() % 2 == 1
    }

    /// Returns whether the first period has not ended.
    pub fn has_only_observed(&self) -> bool {
        self.boundaries.len() == 1
    }

    /// Returns whether the cycle with this number started in a period, which makes it a prediction.
    pub fn contains_cycle(&self, number: u64) -> bool {
        self.iter().any(|(start, end)| {
            start.counts.cycles < number && end.is_none_or(|end| number <= end.counts.cycles)
        })
    }

    /// Returns whether a time is in a period, or at one of its ends.
    pub fn contains_time(&self, at: Time) -> bool {
        self.iter().any(|(start, end)| start.at <= at && end.is_none_or(|end| at <= end.at))
    }

    /// Returns how much a counter grew outside the periods. `now` has the scheduler's current counters.
    pub fn count_outside(&self, now: &Counts, counter: fn(&Counts) -> u64) -> u64 {
        self.iter().fold(counter(now), |rest, (start, end)| {
            let at_end = counter(end.map_or(now, |end| &end.counts));
            rest.saturating_sub(at_end.saturating_sub(counter(&start.counts)))
        })
    }

    fn iter(&self) -> impl Iterator<Item = (&Boundary, Option<&Boundary>)> {
        self.boundaries.chunks(2).filter_map(|period| Some((period.first()?, period.get(1))))
    }
}
