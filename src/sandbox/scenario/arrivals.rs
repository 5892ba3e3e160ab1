//! Arrival processes, which create objects over simulated time.
//!
//! Each process has its own random number generator, seeded from the scenario's seed and the process's
//! position in the file, so appending a process does not affect the others. Sampling uses only integer
//! arithmetic, so a seed yields the same times on every machine.

use std::collections::VecDeque;
use std::sync::Arc;

use schedscope_api::manifest::{Source, load};
use schedscope_api::{Duration, Kind, Object, Rng, Str, Time};

/// The kinds of objects that all copies of a template share.
pub(super) const SHARED_KINDS: &[Kind] = &[Kind::Namespace, Kind::PriorityClass];

/// Number of hours in a day.
pub(crate) const HOURS: usize = 24;
const HOUR_NANOS: u64 = 3_600_000_000_000;
/// The peak rate of a diurnal profile, whose values are in thousandths.
pub const PEAK: u32 = 1_000;
/// The default diurnal profile, in thousandths of the peak: low at night, with a peak before noon and a
/// higher one in the evening.
pub(crate) const DEFAULT_DIURNAL_PROFILE: [u32; HOURS] = [
    250, 180, 140, 120, 120, 160, 260, 420, 600, 720, 780, 800, 780, 740, 720, 720, 740, 800, 900, 980,
    1_000, 900, 650, 400,
];

/// The timing of arrivals.
#[derive(Clone, Debug, PartialEq)]
pub enum Process {
    /// At a fixed interval.
    Every(Duration),
    /// A Poisson process with this mean interval.
    Poisson(Duration),
    /// In bursts.
    Bursts {
        /// Interval between the starts of bursts; the mean interval if `is_random`.
        every: Duration,
        /// Whether bursts start at random times.
        is_random: bool,
        /// Minimum and maximum number of arrivals in a burst.
        size: (u32, u32),
        /// Time window over which a burst is spread.
        within: Duration,
    },
    /// A Poisson process whose rate depends on the time of day.
    Diurnal {
        /// Mean interval at the peak rate.
        at_peak: Duration,
        /// Rate for each hour, in thousandths of the peak, interpolated linearly between hours.
        hours: [u32; HOURS],
        /// The time of day at which the scenario begins.
        begins: Duration,
    },
    /// Objects from a recording, with their offsets from the start.
    Recorded(Arc<[(Duration, Object)]>),
}

/// How long a pod runs after it is bound.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lifetime {
    /// A fixed duration.
    Fixed(Duration),
    /// Uniformly distributed between two durations.
    Between(Duration, Duration),
    /// Exponentially distributed with this mean.
    Mean(Duration),
}

/// The specification of an arrival process.
#[derive(Clone, Debug, PartialEq)]
pub struct ArrivalPlan {
    /// Name of the process.
    pub name: Str,
    /// Timing of the arrivals.
    pub process: Process,
    /// Offset from the scenario's start at which arrivals begin.
    pub from: Duration,
    /// Offset from the scenario's start at which arrivals end.
    pub until: Option<Duration>,
    /// Maximum number of arrivals.
    pub count: Option<u64>,
    /// Manifest template. `${n}` expands to the arrival's number, starting at 1. Without placeholders, the
    /// number is appended to every name.
    pub template: Arc<str>,
    /// Number of copies of the template per arrival. `${i}` expands to the copy's index, starting at 0.
    pub copies: u32,
    /// How long the pods run after binding. If `None`, the process does not remove them.
    pub lifetime: Option<Lifetime>,
}

#[derive(Clone, Debug)]
pub(super) struct Arrivals {
    pub plan: Arc<ArrivalPlan>,
    /// The parsed template, if it has no placeholders and only the names vary.
    objects: Option<Arc<[Object]>>,
    rng: Rng,
    start: Time,
    next: Option<Time>,
    /// Start time of the latest burst.
    burst_at: Time,
    /// Remaining arrival times of the current burst.
    burst: VecDeque<Time>,
    n: u64,
}

impl Arrivals {
    /// Creates a process for a scenario that begins at `start`.
    pub fn new(plan: Arc<ArrivalPlan>, seed: u64, start: Time) -> Self {
        let has_placeholders = plan.template.contains("${n}") || plan.template.contains("${i}");
        let source = Source { name: plan.name.to_string(), text: plan.template.to_string() };
        // Generated names are made when a copy is applied, so such a template stays text too.
        let loaded = if has_placeholders { None } else { load(&[source]).ok() };
        let objects =
            loaded.filter(|it| !it.has_only_generated_names(SHARED_KINDS)).map(|it| it.objects.into());

        let begin = start + plan.from;
        let mut arrivals = Self {
            plan,
            objects,
            rng: Rng::new(seed),
            start,
            next: None,
            burst_at: begin,
            burst: VecDeque::new(),
            n: 0,
        };

        // Random processes draw a first interval, so that the start is not a special case.
        arrivals.next = match arrivals.plan.process {
            Process::Every(_) => Some(begin),
            Process::Bursts { is_random: false, size, within, .. } => {
                arrivals.fill_burst(begin, size, within);
                arrivals.burst.pop_front()
            }
            _ => arrivals.draw(begin),
        };
        arrivals.keep_within_bounds();
        arrivals
    }

    /// Returns the time of the next arrival.
    pub const fn next(&self) -> Option<Time> {
        self.next
    }

    /// Returns the number of arrivals so far.
    pub const fn n(&self) -> u64 {
        self.n
    }

    /// Returns the manifest or objects of the current arrival and draws the next arrival time.
    pub fn arrive(&mut self) -> Arrival {
        let Some(at) = self.next else { return Arrival::Objects(Vec::new()) };
        self.n += 1;
        let arrival = self.next_payload();
        self.next = self.draw(at);
        self.keep_within_bounds();
        arrival
    }

    fn keep_within_bounds(&mut self) {
        let is_late = |next: &Time| self.plan.until.is_some_and(|until| *next > self.start + until);
        if self.plan.count.is_some_and(|count| self.n >= count) || self.next.as_ref().is_some_and(is_late) {
            self.next = None;
        }
    }

    fn next_payload(&self) -> Arrival {
        if let Process::Recorded(items) = &self.plan.process {
            let index = usize::try_from(self.n - 1).unwrap_or(usize::MAX);
            let object = items.get(index).map(|(_, object)| object.clone());
            return Arrival::Objects(object.into_iter().collect());
        }

        let number = self.n.to_string();
        let Some(objects) = &self.objects else {
            let expand =
                |copy: u32| self.plan.template.replace("${n}", &number).replace("${i}", &copy.to_string());
            return Arrival::Manifest((0..self.plan.copies).map(expand).collect::<Vec<_>>().join("\n---\n"));
        };

        let mut copies = Vec::new();
        for copy in 0..self.plan.copies {
            let suffix = if self.plan.copies > 1 { format!("{number}-{copy}") } else { number.clone() };
            for mut object in objects.iter().cloned() {
                if !SHARED_KINDS.contains(&object.kind()) {
                    let metadata = object.metadata_mut();
                    metadata.name = Str::from(format!("{}-{suffix}", metadata.name));
                }
                copies.push(object);
            }
        }
        Arrival::Objects(copies)
    }

    /// Draws the time of the first arrival after `after`.
    fn draw(&mut self, after: Time) -> Option<Time> {
        match self.plan.process.clone() {
            Process::Every(interval) => Some(after + interval),
            Process::Poisson(mean) => Some(after + exponential(&mut self.rng, mean)),
            Process::Bursts { every, is_random, size, within } => {
                if self.burst.is_empty() {
                    let interval = if is_random { exponential(&mut self.rng, every) } else { every };
                    self.fill_burst(self.burst_at + interval, size, within);
                }
                self.burst.pop_front().map(|at| at.max(after))
            }
            Process::Diurnal { at_peak, hours, begins } => {
                // Thinning: sample at the peak rate and accept each sample with the relative rate at that
                // time of day.
                let mut at = after;
                let end = self.plan.until.map(|until| self.start + until);
                loop {
                    at += exponential(&mut self.rng, at_peak);
                    if end.is_some_and(|end| at > end) {
                        return None;
                    }
                    let time_of_day = (begins + (at - self.start)).as_nanos();
                    let share = share_at(&hours, u64::try_from(time_of_day).unwrap_or(u64::MAX));
                    if self.rng.below(PEAK as usize) < share as usize {
                        return Some(at);
                    }
                }
            }
            Process::Recorded(items) => {
                let index = usize::try_from(self.n).unwrap_or(usize::MAX);
                items.get(index).map(|(offset, _)| self.start + self.plan.from + *offset)
            }
        }
    }

    fn fill_burst(&mut self, at: Time, (min, max): (u32, u32), within: Duration) {
        self.burst_at = at;
        let spread = usize::try_from(max.saturating_sub(min)).unwrap_or(0) + 1;
        let size = min as usize + self.rng.below(spread);
        let range = usize::try_from(within.as_micros()).unwrap_or(usize::MAX);
        let mut offsets: Vec<u64> =
            (0..size.max(1)).map(|_| self.rng.below(range.saturating_add(1)) as u64).collect();
        offsets.sort_unstable();
        self.burst = offsets.into_iter().map(|micros| at + Duration::from_micros(micros)).collect();
    }

    /// Draws a lifetime for the current arrival.
    pub fn lifetime(&mut self) -> Option<Duration> {
        Some(match self.plan.lifetime? {
            Lifetime::Fixed(duration) => duration,
            Lifetime::Between(min, max) => {
                let range = usize::try_from((max.saturating_sub(min)).as_millis()).unwrap_or(usize::MAX);
                min + Duration::from_millis(self.rng.below(range.saturating_add(1)) as u64)
            }
            Lifetime::Mean(mean) => exponential(&mut self.rng, mean),
        })
    }
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Arrival {
    /// Manifest text.
    Manifest(String),
    /// Parsed objects.
    Objects(Vec<Object>),
}

/// Samples an exponentially distributed duration with microsecond precision. Uses von Neumann's comparison
/// method, which avoids the logarithm, whose last bit is machine-dependent.
fn exponential(rng: &mut Rng, mean: Duration) -> Duration {
    let mut whole: u64 = 0;
    loop {
        let first = rng.next_u64();
        let mut last = first;
        let mut is_odd = true;
        loop {
            let next = rng.next_u64();
            if next >= last {
                break;
            }
            last = next;
            is_odd = !is_odd;
        }

        if is_odd {
            let mean = mean.as_nanos();
            let part = (mean * u128::from(first >> 32)) >> 32;
            let nanos = mean * u128::from(whole) + part;
            return Duration::from_micros(u64::try_from(nanos / 1_000).unwrap_or(u64::MAX));
        }
        whole += 1;
    }
}

/// Returns the rate at a time of day given in nanoseconds, in thousandths of the peak.
fn share_at(hours: &[u32; HOURS], time_of_day: u64) -> u32 {
    let hour = usize::try_from(time_of_day / HOUR_NANOS).unwrap_or(0) % HOURS;
    let into = time_of_day % HOUR_NANOS;
    let at = |hour: usize| u64::from(hours.get(hour % HOURS).copied().unwrap_or(PEAK));
    let current = at(hour);
    let next = at(hour + 1);
    // Use seconds to avoid overflow.
    let into = into / 1_000_000_000;
    let whole = 3_600;
    u32::try_from((current * (whole - into) + next * into) / whole).unwrap_or(PEAK)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testkit::sandboxes::START;

    const POD: &str =
        "{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: c, image: i}]}}";

    fn plan(process: Process) -> ArrivalPlan {
        ArrivalPlan {
            name: "web".into(),
            process,
            from: Duration::ZERO,
            until: Some(Duration::from_secs(3_600)),
            count: None,
            template: POD.into(),
            copies: 1,
            lifetime: None,
        }
    }

    fn offsets(plan: ArrivalPlan, seed: u64) -> Vec<Duration> {
        let mut arrivals = Arrivals::new(Arc::new(plan), seed, START);
        std::iter::from_fn(|| {
            let at = arrivals.next()?;
            arrivals.arrive();
            Some(at - START)
        })
        .collect()
    }

    #[test]
    fn a_poisson_process_has_its_rate_over_many_seeds() {
        let process = Process::Poisson(Duration::from_secs(10));
        let counts: Vec<usize> = (0..200).map(|seed| offsets(plan(process.clone()), seed).len()).collect();
        // The expected count per hour is 360, and a Poisson distribution's variance equals its mean.
        let mean = counts.iter().sum::<usize>() as f64 / 200.0;
        let variance = counts.iter().map(|count| (*count as f64 - mean).powi(2)).sum::<f64>() / 199.0;
        // Four standard errors: sqrt(360 / 200) for the mean, 360 * sqrt(2 / 199) for the variance.
        assert!((mean - 360.0).abs() < 4.0 * 1.342, "{mean}");
        assert!((variance - 360.0).abs() < 4.0 * 36.1, "{variance}");
    }

    #[test]
    fn intervals_are_exponentially_distributed() {
        let mut rng = Rng::new(3);
        let mean = Duration::from_secs(1);
        let drawn: Vec<f64> = (0..20_000).map(|_| exponential(&mut rng, mean).as_secs_f64()).collect();
        // Check the CDF, 1 - e^-x, at several points. Four standard errors are at most 0.0142.
        for (x, expected) in [(0.1, 0.0952), (0.5, 0.3935), (1.0, 0.6321), (2.0, 0.8647), (4.0, 0.9817)] {
            let share = drawn.iter().filter(|drawn| **drawn < x).count() as f64 / 20_000.0;
            assert!((share - expected).abs() < 0.0142, "{x}: {share}");
        }
    }

    #[test]
    fn arrival_times_are_deterministic_and_depend_on_the_seed() {
        let process = Process::Poisson(Duration::from_secs(7));
        assert_eq!(offsets(plan(process.clone()), 5), offsets(plan(process.clone()), 5));
        assert_ne!(offsets(plan(process.clone()), 5), offsets(plan(process), 6));
    }

    #[test]
    fn fixed_intervals_respect_from_until_and_count() {
        let early = ArrivalPlan {
            from: Duration::from_secs(60),
            until: Some(Duration::from_secs(120)),
            ..plan(Process::Every(Duration::from_secs(30)))
        };
        assert_eq!(offsets(early.clone(), 1), [60, 90, 120].map(Duration::from_secs));
        assert_eq!(offsets(ArrivalPlan { count: Some(2), ..early }, 1).len(), 2);
    }

    #[test]
    fn burst_arrives_within_its_window() {
        let process = Process::Bursts {
            every: Duration::from_secs(600),
            is_random: false,
            size: (5, 8),
            within: Duration::from_secs(10),
        };
        let offsets = offsets(plan(process), 9);
        for burst in 0..6_u64 {
            let begin = Duration::from_secs(600 * burst);
            let n =
                offsets.iter().filter(|at| **at >= begin && **at <= begin + Duration::from_secs(10)).count();
            assert!((5..=8).contains(&n), "burst {burst}: {n}");
        }
        assert!(offsets.is_sorted());
    }

    #[test]
    fn diurnal_rate_follows_the_hourly_profile() {
        let mut hours = [0; HOURS];
        hours[9] = PEAK;
        hours[10] = PEAK;
        let process =
            Process::Diurnal { at_peak: Duration::from_secs(10), hours, begins: Duration::from_secs(0) };
        let day = ArrivalPlan { until: Some(Duration::from_secs(86_400)), ..plan(process) };
        let offsets = offsets(day, 4);
        let hour = |n: u64| offsets.iter().filter(|at| at.as_secs() / 3_600 == n).count();
        assert_eq!((hour(7), hour(12)), (0, 0));
        // Expect 360 in the peak hour, with a standard deviation of 19, and half as many in the adjacent
        // hours.
        assert!((284..436).contains(&hour(9)), "{}", hour(9));
        assert!((126..234).contains(&hour(8)), "{}", hour(8));
    }

    #[test]
    fn names_are_numbered_and_placeholders_are_expanded() {
        let mut arrivals = Arrivals::new(Arc::new(plan(Process::Every(Duration::from_secs(1)))), 1, START);
        arrivals.arrive();
        let Arrival::Objects(objects) = arrivals.arrive() else { unreachable!() };
        assert_eq!(&*objects.first().unwrap().key().name, "web-2");
        let marked = ArrivalPlan {
            template: "{name: 'job-${n}-${i}'}".into(),
            copies: 2,
            ..plan(Process::Every(Duration::from_secs(1)))
        };
        let mut arrivals = Arrivals::new(Arc::new(marked), 1, START);
        assert_eq!(
            arrivals.arrive(),
            Arrival::Manifest("{name: 'job-1-0'}\n---\n{name: 'job-1-1'}".to_owned())
        );
    }
}
