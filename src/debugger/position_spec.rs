//! The one syntax of a position in a recording or a history, for flags, `FILE@POSITION` and the console.

use std::fmt;
use std::str::FromStr;

use schedscope_api::time::{human_duration, parse_human_duration};
use schedscope_api::{Duration, Time};

const SECONDS_PER_DAY: u64 = 24 * 60 * 60;

/// A position as the user specifies it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PositionSpec {
    /// Just after the initial cluster is loaded.
    Start,
    /// The last position.
    End,
    /// After the scheduling cycle with this number.
    Cycle(u64),
    /// After the input with this number. A sandbox does not number its inputs.
    Input(u64),
    /// At the first marker with this name, in any case.
    Marker(String),
    /// At this offset from the start, or at the end if that is earlier.
    Elapsed(Duration),
    /// At this time.
    Time(Time),
    /// At the latest occurrence of this time of day, in seconds since midnight UTC.
    TimeOfDay(u64),
    /// After this percentage of the operations.
    Percent(u8),
}

/// Text that starts like a position, but is not one.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not a position: expected {forms}", forms = PositionSpec::FORMS)]
pub struct InvalidPosition(String);

impl PositionSpec {
    /// An example of each form, for help and errors.
    pub const FORMS: &str = "12 or cycle:12 (after that cycle), 2m14s (since the start), 50%, 03:10 (UTC), \
                             2026-01-01T03:10:00Z, input:345, start, end, or a marker as NAME or marker:NAME";

    /// Returns the time that a `Time` or a `TimeOfDay` stands for in a recording from `first` to `last`. Returns `None`
    /// if the recording does not cover it, and for other positions.
    pub fn time_within(&self, (first, last): (Time, Time)) -> Option<Time> {
        let time = match *self {
            Self::Time(time) => time,
            Self::TimeOfDay(seconds) => {
                let days = whole_seconds(last).checked_sub(seconds)? / SECONDS_PER_DAY;
                Time::from_secs(days * SECONDS_PER_DAY + seconds)
            }
            _ => return None,
        };
        (first.truncate_to_second()..=last).contains(&time).then_some(first.max(time))
    }
}

const fn whole_seconds(time: Time) -> u64 {
    time.saturating_since(Time::ZERO).as_secs()
}

/// Parses `HH:MM` or `HH:MM:SS`, optionally followed by `Z` or an offset, as seconds since midnight UTC.
fn parse_time_of_day(hour: &str, rest: &str) -> Option<u64> {
    let zone = if rest.contains(['Z', 'z', '+', '-']) { "" } else { "Z" };
    let time = Time::parse_rfc3339(&format!("2000-01-01T{hour:0>2}:{rest}{zone}"))?;
    Some(whole_seconds(time) % SECONDS_PER_DAY)
}

impl FromStr for PositionSpec {
    type Err = InvalidPosition;

    fn from_str(text: &str) -> Result<Self, InvalidPosition> {
        let is_number = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit() || b".-".contains(&byte));

        let position = match (text.split_once(':'), text.strip_suffix('%')) {
            (Some(("cycle", number)), _) => number.parse().ok().map(Self::Cycle),
            (Some(("input", number)), _) => number.parse().ok().map(Self::Input),
            (Some(("marker", name)), _) => Some(Self::Marker(name.to_owned())),
            (Some((hour, rest)), _) if matches!(hour.len(), 1 | 2) && is_number(hour) => {
                parse_time_of_day(hour, rest).map(Self::TimeOfDay)
            }
            (_, Some(number)) if is_number(number) => {
                number.parse().ok().filter(|percent| *percent <= 100).map(Self::Percent)
            }
            _ if is_number(text) => text.parse().ok().map(Self::Cycle),
            _ if text == "start" => Some(Self::Start),
            _ if text == "end" => Some(Self::End),
            _ => {
                let elapsed = parse_human_duration(text).map(Self::Elapsed);
                let time = elapsed.or_else(|| Time::parse_rfc3339(text).map(Self::Time));
                Some(time.unwrap_or_else(|| Self::Marker(text.to_owned())))
            }
        };

        position.ok_or_else(|| InvalidPosition(text.to_owned()))
    }
}

impl fmt::Display for PositionSpec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Start => f.write_str("start"),
            Self::End => f.write_str("end"),
            Self::Cycle(number) => write!(f, "cycle {number}"),
            Self::Input(number) => write!(f, "input {number}"),
            Self::Marker(name) => write!(f, "marker {name:?}"),
            Self::Elapsed(elapsed) => f.write_str(&human_duration(*elapsed)),
            Self::Time(time) => write!(f, "time {}", time.to_rfc3339()),
            Self::TimeOfDay(seconds) => {
                write!(f, "time {:02}:{:02}:{:02} UTC", seconds / 3600, seconds / 60 % 60, seconds % 60)
            }
            Self::Percent(percent) => write!(f, "{percent}%"),
        }
    }
}
