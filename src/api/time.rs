//! Timestamps and durations of the scheduler core.
//!
//! The core reads no clock: the driver passes a [`Time`] with every input. `Time` counts nanoseconds since
//! the Unix epoch and is totally ordered. Unlike `std::time::Instant`, it can be written to a recording.

use std::fmt;
use std::ops::{Add, AddAssign, Sub};

pub use std::time::Duration;

/// A timestamp in nanoseconds since 1970-01-01T00:00:00Z. Earlier times do not occur in a cluster and are
/// parsed as zero.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Time(u64);

impl Time {
    /// The Unix epoch.
    pub const ZERO: Self = Self(0);
    /// The latest representable time.
    pub const MAX: Self = Self(u64::MAX);

    /// Creates a time from nanoseconds since the Unix epoch.
    pub const fn from_nanos(nanos: u64) -> Self {
        Self(nanos)
    }

    /// Creates a time from seconds since the Unix epoch.
    pub const fn from_secs(secs: u64) -> Self {
        Self(secs.saturating_mul(1_000_000_000))
    }

    /// Returns the nanoseconds since the Unix epoch.
    pub const fn as_nanos(self) -> u64 {
        self.0
    }

    /// Truncates to whole seconds, as the scheduling queue does for its backoff windows.
    pub const fn truncate_to_second(self) -> Self {
        Self(self.0 - self.0 % 1_000_000_000)
    }

    /// Returns the time elapsed since `earlier`, or zero if `earlier` is later.
    pub const fn saturating_since(self, earlier: Self) -> Duration {
        Duration::from_nanos(self.0.saturating_sub(earlier.0))
    }

    /// Adds `by`, saturating at [`Time::MAX`].
    pub fn saturating_add(self, by: Duration) -> Self {
        Self(self.0.saturating_add(u64::try_from(by.as_nanos()).unwrap_or(u64::MAX)))
    }

    /// Parses an RFC 3339 timestamp as the API server writes it. Returns `None` if it is invalid.
    pub fn parse_rfc3339(text: &str) -> Option<Self> {
        let timestamp: jiff::Timestamp = text.parse().ok()?;
        Some(Self(u64::try_from(timestamp.as_nanosecond()).unwrap_or(0)))
    }

    /// Formats as RFC 3339 in UTC with whole seconds (`metav1.Time`).
    pub fn to_rfc3339(self) -> String {
        self.truncate_to_second().to_rfc3339_nanos()
    }

    /// Formats as RFC 3339 in UTC with microsecond precision (`metav1.MicroTime`).
    pub fn to_rfc3339_micros(self) -> String {
        match jiff::Timestamp::from_nanosecond(i128::from(self.0)) {
            Ok(timestamp) => format!("{timestamp:.6}"),
            Err(_) => String::from("-"),
        }
    }

    /// Formats as RFC 3339 in UTC with as many fractional digits as needed.
    pub fn to_rfc3339_nanos(self) -> String {
        match jiff::Timestamp::from_nanosecond(i128::from(self.0)) {
            Ok(timestamp) => timestamp.to_string(),
            Err(_) => String::from("-"),
        }
    }
}

impl fmt::Debug for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{:09}", self.0 / 1_000_000_000, self.0 % 1_000_000_000)
    }
}

impl Add<Duration> for Time {
    type Output = Self;
    fn add(self, by: Duration) -> Self {
        self.saturating_add(by)
    }
}

impl AddAssign<Duration> for Time {
    fn add_assign(&mut self, by: Duration) {
        *self = self.saturating_add(by);
    }
}

impl Sub for Time {
    type Output = Duration;
    fn sub(self, earlier: Self) -> Duration {
        self.saturating_since(earlier)
    }
}

impl serde::Serialize for Time {
    /// Writes whole seconds to human-readable formats, as the API server does, and full precision to others.
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let is_human_readable = serializer.is_human_readable();
        serializer.serialize_str(&if is_human_readable { self.to_rfc3339() } else { self.to_rfc3339_nanos() })
    }
}

impl<'de> serde::Deserialize<'de> for Time {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = <std::borrow::Cow<'de, str>>::deserialize(deserializer)?;
        Self::parse_rfc3339(&text).ok_or_else(|| {
            serde::de::Error::custom(format_args!(
                "{text:?} is not an RFC 3339 time like 2026-01-01T00:00:00Z"
            ))
        })
    }
}

/// Formats a duration in the compact style of Kubernetes tools: `350ms`, `4.2s`, `4m12s`, `3h05m`, `2d4h`.
pub fn human_duration(duration: Duration) -> String {
    let millis = duration.as_millis();
    let secs = duration.as_secs();
    match secs {
        0 => format!("{millis}ms"),
        1..=9 => format!("{}.{}s", secs, (millis % 1000) / 100),
        10..=59 => format!("{secs}s"),
        60..=3599 => format!("{}m{:02}s", secs / 60, secs % 60),
        3600..=86_399 => format!("{}h{:02}m", secs / 3600, secs % 3600 / 60),
        _ => format!("{}d{}h", secs / 86_400, secs % 86_400 / 3600),
    }
}

/// Formats a duration with about two significant figures, like the AGE column of kubectl.
pub fn format_age(duration: Duration) -> String {
    let seconds = duration.as_secs();
    let minutes = seconds / 60;
    let hours = seconds / 3600;
    let two_units = |high: u64, unit: &str, low: u64, lower: &str| match low {
        0 => format!("{high}{unit}"),
        _ => format!("{high}{unit}{low}{lower}"),
    };

    match (minutes, hours) {
        (0..2, _) => format!("{seconds}s"),
        (2..10, _) => two_units(minutes, "m", seconds % 60, "s"),
        (10..180, _) => format!("{minutes}m"),
        (_, 0..8) => two_units(hours, "h", minutes % 60, "m"),
        (_, 8..48) => format!("{hours}h"),
        (_, 48..192) => two_units(hours / 24, "d", hours % 24, "h"),
        (_, 192..17_520) => format!("{}d", hours / 24),
        (_, 17_520..70_080) => two_units(hours / 24 / 365, "y", hours / 24 % 365, "d"),
        _ => format!("{}y", hours / 24 / 365),
    }
}

/// Parses a duration such as `90` (seconds), `1m30s`, `500ms`, `1.5h` or `2d`: any that Go accepts and that is not
/// negative, and more. Returns `None` if it is invalid or overflows.
pub fn parse_human_duration(text: &str) -> Option<Duration> {
    if let Some(exact) = crate::GoDuration::parse(text) {
        return (exact.0 >= 0).then(|| exact.to_std());
    }
    if !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.') {
        return Duration::try_from_secs_f64(text.parse().ok()?).ok();
    }

    let mut rest = text;
    let mut total = Duration::ZERO;
    while !rest.is_empty() {
        let (number, after) = rest.split_at_checked(rest.find(|c: char| !c.is_ascii_digit() && c != '.')?)?;
        let unit_end = after.find(|c: char| c.is_ascii_digit()).unwrap_or(after.len());
        let (unit, after) = after.split_at_checked(unit_end)?;

        let seconds = match unit {
            "ms" => 0.001,
            "s" => 1.0,
            "m" => 60.0,
            "h" => 3_600.0,
            "d" => 86_400.0,
            _ => return None,
        };

        let number: f64 = number.parse().ok()?;
        total = total.checked_add(Duration::try_from_secs_f64(number * seconds).ok()?)?;
        rest = after;
    }

    (!text.is_empty()).then_some(total)
}

/// Formats a duration as Go does, to match upstream's messages: `500ms`, `1.5s`, `10s`, `1m30s`, `15m0s`.
/// Saturates at Go's maximum of about 292 years.
pub fn go_duration(duration: Duration) -> String {
    crate::GoDuration(i64::try_from(duration.as_nanos()).unwrap_or(i64::MAX)).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rfc3339_round_trips_at_whole_seconds() {
        let time = Time::parse_rfc3339("2026-01-01T00:00:00Z");
        assert_eq!(time.map(Time::to_rfc3339).as_deref(), Some("2026-01-01T00:00:00Z"));
        assert_eq!(Time::parse_rfc3339("yesterday"), None);
    }

    #[test]
    fn rfc3339_round_trips_with_nanoseconds() {
        for nanos in [0, 1, 1_500_000_000, 1_767_225_600_000_000_001, u64::MAX] {
            let time = Time::from_nanos(nanos);
            assert_eq!(Time::parse_rfc3339(&time.to_rfc3339_nanos()), Some(time));
        }
    }

    #[test]
    fn truncate_to_second_rounds_down() {
        assert_eq!(Time::from_nanos(3_999_999_999).truncate_to_second(), Time::from_secs(3));
    }

    #[test]
    fn go_duration_matches_go_formatting() {
        let format = |nanos| go_duration(Duration::from_nanos(nanos));
        assert_eq!(format(0), "0s");
        assert_eq!(format(1_500), "1.5µs");
        assert_eq!(format(500_000_000), "500ms");
        assert_eq!(format(1_500_000_000), "1.5s");
        assert_eq!(format(90_000_000_000), "1m30s");
        assert_eq!(format(900_000_000_000), "15m0s");
        assert_eq!(format(3_600_000_000_000), "1h0m0s");
    }

    #[test]
    fn parse_human_duration_accepts_seconds_and_units() {
        let seconds = |text: &str| parse_human_duration(text).map(|duration| duration.as_secs_f64());
        assert_eq!(seconds("90"), Some(90.0));
        assert_eq!(seconds("1.5"), Some(1.5));
        assert_eq!(seconds("1m30s"), Some(90.0));
        assert_eq!(seconds("1.5h"), Some(5_400.0));
        assert_eq!(seconds("500ms"), Some(0.5));
        assert_eq!(seconds("2d"), Some(172_800.0));
        for invalid in ["", "s", ".", "1x", "-1s", "1m30", "inf", "1e5", "99999999999999999999"] {
            assert_eq!(seconds(invalid), None, "{invalid}");
        }
    }

    #[test]
    fn human_duration_is_formatted_like_kubectl() {
        let format = |ms| human_duration(Duration::from_millis(ms));
        assert_eq!(format(350), "350ms");
        assert_eq!(format(4_250), "4.2s");
        assert_eq!(format(252_000), "4m12s");
        assert_eq!(format(11_100_000), "3h05m");
        assert_eq!(format(187_200_000), "2d4h");
    }
}
