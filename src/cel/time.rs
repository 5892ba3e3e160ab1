//! CEL timestamps and durations.
//!
//! Timestamps are written as in RFC 3339, durations like `1h30m`.

use std::fmt;

use jiff::SignedDuration;
use jiff::civil::{DateTime, datetime};

/// A point in time from the year 1 to the year 9999, with the offset from UTC in which it was written.
#[derive(Clone, Copy, Debug)]
pub(super) struct Timestamp {
    seconds: i64,
    nanos: u32,
    /// Seconds east of UTC.
    offset: i32,
}

const MIN_SECONDS: i64 = -62_135_596_800;
const MAX_SECONDS: i64 = 253_402_300_799;

const EPOCH: DateTime = datetime(1970, 1, 1, 0, 0, 0, 0);
/// The Gregorian calendar, including weekdays, repeats after this many years.
const CYCLE_YEARS: i64 = 400;
const CYCLE_SECONDS: i64 = 146_097 * 86_400;

impl PartialEq for Timestamp {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Timestamp {}

impl PartialOrd for Timestamp {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Timestamp {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (self.seconds, self.nanos).cmp(&(other.seconds, other.nanos))
    }
}

/// A time outside the range of a [`Timestamp`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("timestamp overflow")]
pub(super) struct TimestampOverflow;

/// The components of a date and time.
pub(super) struct Civil {
    pub(super) year: i64,
    /// The month, starting at 1.
    pub(super) month: i64,
    /// The day of the month, starting at 1.
    pub(super) day: i64,
    pub(super) hour: i64,
    pub(super) minute: i64,
    pub(super) second: i64,
    /// The day of the week, starting at 0 for Sunday.
    pub(super) weekday: i64,
    /// The day of the year, starting at 0.
    pub(super) day_of_year: i64,
}

impl Timestamp {
    pub(super) fn new(seconds: i64, nanos: u32) -> Result<Self, TimestampOverflow> {
        if (MIN_SECONDS..=MAX_SECONDS).contains(&seconds) {
            Ok(Self { seconds, nanos, offset: 0 })
        } else {
            Err(TimestampOverflow)
        }
    }

    pub(super) fn seconds(self) -> i64 {
        self.seconds
    }

    pub(super) fn millis(self) -> i64 {
        i64::from(self.nanos / 1_000_000)
    }

    /// Returns whether this is `0001-01-01T00:00:00Z`, the zero value of a timestamp.
    pub(super) fn is_go_zero(self) -> bool {
        self.seconds == MIN_SECONDS && self.nanos == 0
    }

    pub(super) fn at_offset(self, offset: i32) -> Self {
        Self { offset, ..self }
    }

    fn total_nanos(self) -> i128 {
        i128::from(self.seconds) * 1_000_000_000 + i128::from(self.nanos)
    }

    pub(super) fn nanos_since(self, other: &Self) -> i128 {
        self.total_nanos() - other.total_nanos()
    }

    pub(super) fn plus(self, nanos: i128) -> Result<Self, TimestampOverflow> {
        let total_nanos = self.total_nanos() + nanos;
        let seconds = i64::try_from(total_nanos.div_euclid(1_000_000_000)).map_err(|_| TimestampOverflow)?;
        let nanos = u32::try_from(total_nanos.rem_euclid(1_000_000_000)).map_err(|_| TimestampOverflow)?;
        Self::new(seconds, nanos).map(|at| Self { offset: self.offset, ..at })
    }

    /// Parses RFC 3339. Returns `None` for invalid syntax, and an error for a time that is out of range.
    pub(super) fn parse(text: &str) -> Option<Result<Self, TimestampOverflow>> {
        let number = |range: std::ops::Range<usize>| -> Option<i16> {
            let part = text.get(range)?;
            if !part.bytes().all(|byte| byte.is_ascii_digit()) {
                return None;
            }
            part.parse().ok()
        };

        let is = |at: usize, c: char| text.get(at..at + 1).is_some_and(|s| s.starts_with(c));
        if !(is(4, '-') && is(7, '-') && is(10, 'T') && is(13, ':') && is(16, ':')) {
            return None;
        }

        let two_digits = |at: usize| i8::try_from(number(at..at + 2)?).ok();
        let year = number(0..4)?;
        let month = two_digits(5)?;
        let day = two_digits(8)?;
        let hour = two_digits(11)?;
        let minute = two_digits(14)?;
        let second = two_digits(17)?;
        let local = DateTime::new(year, month, day, hour, minute, second, 0).ok()?;

        let mut rest = text.get(19..)?;
        let mut nanos = 0;
        if let Some(fraction) = rest.strip_prefix(['.', ',']) {
            let digits = fraction.bytes().take_while(u8::is_ascii_digit).count();
            if digits == 0 {
                return None;
            }
            let significant: String = fraction.chars().take(digits.min(9)).collect();
            nanos = format!("{significant:0<9}").parse().ok()?;
            rest = fraction.get(digits..)?;
        }

        let offset = parse_offset(rest)?;
        let seconds = local.duration_since(EPOCH).as_secs() - i64::from(offset);
        Some(Self::new(seconds, nanos).map(|at| Self { offset, ..at }))
    }

    pub(super) fn civil(self) -> Civil {
        let local = self.seconds + i64::from(self.offset);
        // An offset can move the date past the year 9999, where jiff's range ends. Count whole cycles separately.
        let at = EPOCH.saturating_add(SignedDuration::from_secs(local.rem_euclid(CYCLE_SECONDS)));
        Civil {
            year: i64::from(at.year()) + local.div_euclid(CYCLE_SECONDS) * CYCLE_YEARS,
            month: at.month().into(),
            day: at.day().into(),
            hour: at.hour().into(),
            minute: at.minute().into(),
            second: at.second().into(),
            weekday: at.weekday().to_sunday_zero_offset().into(),
            day_of_year: i64::from(at.day_of_year()) - 1,
        }
    }

    /// Formats the date and the time of day, with as many fractional digits as needed.
    fn date_time(self, separator: char) -> String {
        let Civil { year, month, day, hour, minute, second, .. } = self.civil();
        let fraction = format!(".{:09}", self.nanos);
        let fraction = fraction.trim_end_matches('0').trim_end_matches('.');
        format!("{year:04}-{month:02}-{day:02}{separator}{hour:02}:{minute:02}:{second:02}{fraction}")
    }

    /// Formats the offset from UTC as a sign, hours and minutes.
    fn offset_text(self, separator: &str) -> String {
        let sign = if self.offset < 0 { '-' } else { '+' };
        let minutes = self.offset.abs() / 60;
        format!("{sign}{:02}{separator}{:02}", minutes / 60, minutes % 60)
    }

    /// Formats the timestamp like Go's `Time.String`.
    pub(super) fn go_text(self) -> String {
        let offset = self.offset_text("");
        let zone = if self.offset == 0 { "UTC" } else { offset.as_str() };
        format!("{} {offset} {zone}", self.date_time(' '))
    }
}

/// Formats as RFC 3339 with as many fractional digits as needed.
impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let zone = if self.offset == 0 { "Z".to_owned() } else { self.offset_text(":") };
        write!(f, "{}{zone}", self.date_time('T'))
    }
}

fn parse_offset(text: &str) -> Option<i32> {
    if text == "Z" {
        return Some(0);
    }
    let sign = match text.chars().next()? {
        '+' => 1,
        '-' => -1,
        _ => return None,
    };
    let (hours, minutes) = text.get(1..)?.split_once(':')?;
    let two = |part: &str| -> Option<i32> {
        (part.len() == 2 && part.bytes().all(|b| b.is_ascii_digit())).then(|| part.parse().ok()).flatten()
    };
    let hours = two(hours)?;
    let minutes = two(minutes)?;
    (hours <= 24 && minutes < 60).then_some(sign * (hours * 3600 + minutes * 60))
}

/// Parses a duration such as `-1h30.5m` into nanoseconds.
pub(super) fn parse_duration(text: &str) -> Option<i64> {
    let terms = text.strip_prefix(['+', '-']).unwrap_or(text);
    if terms == "0" {
        return Some(0);
    }

    // Numbers and units alternate, so they pair up if a number comes first and a unit last.
    let is_numeric = |c: char| c.is_ascii_digit() || c == '.';
    if !terms.starts_with(is_numeric) || terms.ends_with(is_numeric) {
        return None;
    }

    let numbers = terms.split(|c: char| !is_numeric(c)).filter(|number| !number.is_empty());
    let units = terms.split(is_numeric).filter(|unit| !unit.is_empty());
    let mut nanos: i128 = 0;
    for (number, unit) in numbers.zip(units) {
        nanos = nanos.checked_add(term_nanos(number, unit)?)?;
    }
    i64::try_from(if text.starts_with('-') { -nanos } else { nanos }).ok()
}

/// Returns the whole nanoseconds of one term of a duration. `number` consists of digits and points.
fn term_nanos(number: &str, unit: &str) -> Option<i128> {
    let unit = match unit {
        "ns" => SignedDuration::from_nanos(1),
        // The micro sign and the Greek letter mu look the same.
        "us" | "\u{b5}s" | "\u{3bc}s" => SignedDuration::from_micros(1),
        "ms" => SignedDuration::from_millis(1),
        "s" => SignedDuration::from_secs(1),
        "m" => SignedDuration::from_mins(1),
        "h" => SignedDuration::from_hours(1),
        _ => return None,
    };

    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    if number == "." || fraction.contains('.') {
        return None;
    }

    // With exactly 18 decimal places, every duration that fits an i64 fits an i128.
    let fixed_point: i128 = format!("{whole}{fraction:0<18.18}").parse().ok()?;
    Some(fixed_point.checked_mul(unit.as_nanos())? / 10_i128.pow(18))
}
