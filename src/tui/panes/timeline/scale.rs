//! The horizontal axis of the timeline: the columns of a point, and the ticks.

use std::ops::Range;

use schedscope_api::time::human_duration;
use schedscope_api::{Duration, Time};
use schedscope_debugger::timeline::{Bin, Point, Series, Timeline};

/// Minimum number of columns between two ticks.
const TICK_GAP: u64 = 12;
/// The round intervals between ticks, in seconds. Shorter and longer ones are decimal.
const ROUND_SECONDS: [u64; 18] =
    [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1_800, 3_600, 7_200, 10_800, 21_600, 43_200, 86_400];

/// What the axis measures.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Axis {
    Time,
    Order,
}

/// The activity in one column.
pub(super) struct Column {
    pub bin: Bin,
    /// The number of bins in the column, which can differ by one from that of its neighbors.
    pub n_bins: u64,
    /// Whether the scan of a recording has reached the column.
    pub is_scanned: bool,
}

/// Divides a timeline into columns.
#[derive(Clone, Copy)]
pub(super) struct Scale<'t> {
    pub timeline: &'t Timeline,
    pub axis: Axis,
    pub end: Point,
    pub width: u16,
    /// The start of the session, if its times are those of a real cluster.
    pub origin: Option<Time>,
}

impl Scale<'_> {
    const fn series(&self) -> &Series {
        match self.axis {
            Axis::Time => &self.timeline.by_time,
            Axis::Order => &self.timeline.by_order,
        }
    }

    fn bin_of(&self, point: Point) -> u64 {
        self.series().bin_of(match self.axis {
            Axis::Time => self.timeline.micros(point.elapsed),
            Axis::Order => point.position as u64,
        })
    }

    fn n_bins(&self) -> u128 {
        u128::from(self.bin_of(self.end)) + 1
    }

    /// Returns the columns that show a point: one, or several if there are fewer bins than columns.
    pub fn columns_of(&self, point: Point) -> Range<u16> {
        let edge = |bin: u128| {
            let column = (bin * u128::from(self.width)).div_ceil(self.n_bins());
            u16::try_from(column).unwrap_or(u16::MAX).min(self.width)
        };
        let bin = u128::from(self.bin_of(point));
        let end = edge(bin + 1);
        edge(bin).min(end.saturating_sub(1))..end
    }

    /// Returns the activity in each column.
    pub fn columns(&self) -> Vec<Column> {
        let Timeline { n_scanned, end, .. } = self.timeline;
        let edge = |column: u16| {
            u64::try_from(u128::from(column) * self.n_bins() / u128::from(self.width)).unwrap_or(u64::MAX)
        };

        let column = |column: u16| {
            let first = edge(column);
            let n_bins = (edge(column + 1) - first).max(1);
            let mut bin = self.series().merged(first..first + n_bins);
            let is_scanned = *n_scanned >= end.position || first < self.series().n_bins();
            if !is_scanned {
                let position = end.position * (usize::from(column) + 1) / usize::from(self.width);
                bin = Bin { position: position.max(*n_scanned), ..Bin::default() };
            }
            Column { bin, n_bins, is_scanned }
        };

        (0..self.width).map(column).collect()
    }

    /// Returns the column and the label of each tick.
    pub fn ticks(&self) -> Vec<(u16, String)> {
        let millis = |duration: Duration| u64::try_from(duration.as_millis()).unwrap_or(u64::MAX);
        let origin = if self.axis == Axis::Time { self.origin } else { None };
        let offset = origin.map_or(0, |origin| millis(origin.saturating_since(Time::ZERO)));
        let (first, last) = match self.axis {
            Axis::Time => {
                [self.timeline.begin, self.end.elapsed].map(|it| millis(it).saturating_add(offset)).into()
            }
            Axis::Order => (0, self.end.position as u64),
        };

        let least =
            last.saturating_sub(first).saturating_mul(TICK_GAP).div_ceil(u64::from(self.width.max(1)));
        let interval = match self.axis {
            Axis::Time if least > 500 || origin.is_some() => {
                (ROUND_SECONDS.into_iter().map(|secs| secs * 1_000))
                    .find(|interval| *interval >= least)
                    .unwrap_or_else(|| round_up(least.div_ceil(86_400_000)).saturating_mul(86_400_000))
            }
            _ => round_up(least),
        };

        let tick = |n: u64| {
            let value = n * interval - offset;
            let point = Point {
                position: usize::try_from(value).unwrap_or(usize::MAX),
                elapsed: Duration::from_millis(value),
            };
            let label = match self.axis {
                Axis::Time => moment(origin, point.elapsed),
                Axis::Order => format!("step {value}"),
            };
            (self.columns_of(point).start, label)
        };
        (first.div_ceil(interval)..=last / interval).map(tick).collect()
    }
}

/// Formats a time of the session: as the time of day in UTC if there is an origin, and else as a duration.
pub(super) fn moment(origin: Option<Time>, elapsed: Duration) -> String {
    let Some(origin) = origin else { return short_duration(elapsed) };
    let seconds = origin.saturating_since(Time::ZERO).saturating_add(elapsed).as_secs();
    format!("{:02}:{:02}:{:02}Z", seconds / 3_600 % 24, seconds / 60 % 60, seconds % 60)
}

/// Returns the first of 1, 2, 5, 10, 20, 50 and so on that is at least `n`.
fn round_up(n: u64) -> u64 {
    let unit = 10_u64.pow(n.max(1).ilog10());
    [1, 2, 5, 10].into_iter().map(|factor| unit.saturating_mul(factor)).find(|round| *round >= n).unwrap_or(n)
}

/// Formats a duration without a last part that is zero: `0s`, `2s`, `5m`, `1h30m`.
pub(super) fn short_duration(duration: Duration) -> String {
    let text = human_duration(duration);
    let endings = [(".0s", "s"), ("m00s", "m"), ("h00m", "h"), ("d0h", "d")];
    let shortened =
        endings.iter().find_map(|(long, short)| Some(format!("{}{short}", text.strip_suffix(long)?)));
    shortened.unwrap_or_else(|| if text == "0ms" { "0s".to_owned() } else { text })
}
