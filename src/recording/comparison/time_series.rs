//! A number that changes at instants of a run.

use schedscope_api::Time;

/// A step function of time. It is 0 before its first change.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TimeSeries {
    /// Each time with the value from then on, in order.
    steps: Vec<(Time, i64)>,
}

impl TimeSeries {
    /// Changes the value from `at` on, which must not be before the previous change.
    pub(super) fn add(&mut self, at: Time, amount: i64) {
        let value = self.last().saturating_add(amount);

        self.steps.pop_if(|(time, _)| *time >= at);
        if value != self.last() {
            self.steps.push((at, value));
        }
    }

    /// Returns the final value.
    pub fn last(&self) -> i64 {
        self.steps.last().map_or(0, |(_, value)| *value)
    }

    /// Returns the value after all changes up to and including `time`.
    pub fn at(&self, time: Time) -> i64 {
        self.steps[..self.n_steps_until(time)].last().map_or(0, |(_, value)| *value)
    }

    /// Returns the times of the changes, in order.
    pub fn changes(&self) -> impl DoubleEndedIterator<Item = Time> {
        self.steps.iter().map(|(time, _)| *time)
    }

    /// Returns the sum of each value times the nanoseconds for which it holds between two times.
    pub fn integral(&self, from: Time, to: Time) -> i128 {
        let area = |value: i64, since: Time, until: Time| {
            i128::from(value).saturating_mul(until.as_nanos().saturating_sub(since.as_nanos()).into())
        };

        let mut sum = 0_i128;
        let mut current = (from, self.at(from));
        for &(time, value) in self.between(from, to) {
            sum = sum.saturating_add(area(current.1, current.0, time));
            current = (time, value);
        }
        sum.saturating_add(area(current.1, current.0, to))
    }

    /// Returns the highest value between two times.
    pub fn peak(&self, from: Time, to: Time) -> i64 {
        self.between(from, to).iter().map(|(_, value)| *value).fold(self.at(from), i64::max)
    }

    fn between(&self, from: Time, to: Time) -> &[(Time, i64)] {
        self.steps.get(self.n_steps_until(from)..self.n_steps_until(to)).unwrap_or_default()
    }

    fn n_steps_until(&self, time: Time) -> usize {
        self.steps.partition_point(|(at, _)| *at <= time)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn integral_weighs_each_value_by_its_time_within_the_range() {
        let at = Time::from_nanos;
        let mut series = TimeSeries::default();
        for (time, amount) in [(10, 2), (20, 5), (20, -5), (30, 1), (50, -3)] {
            series.add(at(time), amount);
        }

        assert_eq!(series.changes().collect::<Vec<_>>(), [10, 30, 50].map(at));
        assert_eq!([9, 10, 49, 50].map(|time| series.at(at(time))), [0, 2, 3, 0]);
        assert_eq!(series.integral(at(0), at(100)), 2 * 20 + 3 * 20);
        assert_eq!(series.integral(at(25), at(40)), 2 * 5 + 3 * 10);
    }
}
