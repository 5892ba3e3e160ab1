//! Samples the series of runs for their plots.

use schedscope_api::time::human_duration;
use schedscope_api::{Duration, Time};
use schedscope_recording::comparison::{ResourceKind, RunResult};

use crate::document::{Curve, Plot};

/// Returns the mean share of a resource in each interval.
pub(super) fn allocation(runs: &[(&str, &RunResult)], resource: &ResourceKind) -> Plot {
    let samples = sample(runs, |run, from, to| {
        run.usage.resources.get(resource).map_or(0, |allocation| allocation.mean_share(from, to))
    });

    let top = highest(&samples).max(1).next_multiple_of(100);
    plot(runs, samples, top, format!("{}%", top / 10))
}

/// Returns the highest number of Pending pods in each interval, or `None` if no pod waits.
pub(super) fn pending_pods(runs: &[(&str, &RunResult)]) -> Option<Plot> {
    let samples = sample(runs, |run, from, to| {
        // Every pod is Pending for a moment.
        let pods = &run.usage.pending_pods;
        let has_waited = pods.integral(from, to) * 100 >= i128::from(to.as_nanos() - from.as_nanos());
        if has_waited { u64::try_from(pods.peak(from, to)).unwrap_or(0) } else { 0 }
    });

    let top = highest(&samples);
    (top > 0).then(|| plot(runs, samples, top, top.to_string()))
}

fn longest(runs: &[(&str, &RunResult)]) -> Duration {
    runs.iter().map(|(_, run)| run.duration()).max().unwrap_or_default()
}

fn highest(samples: &[Vec<u64>]) -> u64 {
    samples.iter().flatten().copied().max().unwrap_or(0)
}

/// Returns for each run a value for each interval that it reaches.
fn sample(runs: &[(&str, &RunResult)], value: impl Fn(&RunResult, Time, Time) -> u64) -> Vec<Vec<u64>> {
    let interval = longest(runs) / u32::try_from(Plot::N_POINTS).unwrap_or(u32::MAX);

    let of_run = |run: &RunResult| {
        let starts = std::iter::successors(Some(run.start), |from| Some(from.saturating_add(interval)));
        let starts = starts.take(Plot::N_POINTS).take_while(|from| *from < run.end);
        starts.map(|from| value(run, from, from.saturating_add(interval).min(run.end))).collect()
    };
    runs.iter().map(|(_, run)| of_run(run)).collect()
}

fn plot(runs: &[(&str, &RunResult)], samples: Vec<Vec<u64>>, top: u64, label: String) -> Plot {
    let height = |value: u64| {
        let scaled = value.saturating_mul(Plot::FULL_HEIGHT.into()).div_ceil(top);
        u16::try_from(scaled).unwrap_or(Plot::FULL_HEIGHT)
    };
    let curves = runs.iter().zip(samples).map(|((name, _), values)| Curve {
        name: (*name).to_owned(),
        points: values.into_iter().map(height).collect(),
    });

    Plot { top: label, duration: human_duration(longest(runs)), curves: curves.collect() }
}
