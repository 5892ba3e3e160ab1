//! Parses RFC 3339 times as Go's `time.Parse` does, with the same error messages.

use std::fmt::Write;

use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};

const LAYOUT: &str = "2006-01-02T15:04:05Z07:00";

/// The numeric fields of the date and time: preceding separator, layout element, number of digits (0 means
/// one or two), maximum value and name.
const NUMBERS: [(&str, &str, usize, i16, &str); 6] = [
    ("", "2006", 4, 9999, "year"),
    ("-", "01", 2, 12, "month"),
    ("-", "02", 2, 99, "day"),
    ("T", "15", 0, 23, "hour"),
    (":", "04", 2, 59, "minute"),
    (":", "05", 2, 59, "second"),
];

/// A text that is not an RFC 3339 time (Go's `time.ParseError`).
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("parsing time {}{reason}", quote(text))]
pub struct TimeError {
    text: String,
    reason: Reason,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
enum Reason {
    /// The remaining text does not match a layout element.
    #[error(" as {}: cannot parse {} as {}", quote(LAYOUT), quote(.0), quote(.1))]
    Mismatch(String, &'static str),
    #[error(": {0} out of range")]
    OutOfRange(&'static str),
    #[error(": extra text: {}", quote(.0))]
    ExtraText(String),
}

/// Converts a time to UTC and whole seconds, as the API server serializes it.
///
/// # Errors
/// Returns Go's error if the text is not a valid time.
pub(super) fn normalize(text: &str) -> Result<String, TimeError> {
    parse(text).map(|time| time.to_string()).map_err(|reason| TimeError { text: text.to_owned(), reason })
}

fn parse(text: &str) -> Result<Timestamp, Reason> {
    let mut rest = text;
    let mut found = [0i16; 6];
    for ((prefix, part, digits, max, name), slot) in NUMBERS.into_iter().zip(&mut found) {
        rest = rest.strip_prefix(prefix).ok_or_else(|| Reason::Mismatch(rest.to_owned(), prefix))?;
        let (number, after) = number(rest, digits).ok_or_else(|| Reason::Mismatch(rest.to_owned(), part))?;
        if number > max || (name == "month" && number == 0) {
            return Err(Reason::OutOfRange(name));
        }
        *slot = number;
        rest = after;
    }
    // Go accepts fractional seconds even though the layout has none.
    if let Some(fraction) = rest.strip_prefix(['.', ','])
        && fraction.starts_with(|character: char| character.is_ascii_digit())
    {
        rest = fraction.trim_start_matches(|character: char| character.is_ascii_digit());
    }
    let (offset, after) = zone(rest)?;
    if !after.is_empty() {
        return Err(Reason::ExtraText(after.to_owned()));
    }
    let [year, month, day, hour, minute, second] = found;
    let small = |number: i16| i8::try_from(number).unwrap_or(i8::MAX);
    let civil = DateTime::new(year, small(month), small(day), small(hour), small(minute), small(second), 0);
    let time = civil.and_then(|civil| TimeZone::UTC.to_timestamp(civil));
    let time = time.and_then(|time| time.checked_sub(SignedDuration::from_secs(offset)));
    time.map_err(|_| Reason::OutOfRange("day"))
}

/// Parses a number with `digits` digits, or one or two if that is 0. Also returns the remaining text.
fn number(text: &str, digits: usize) -> Option<(i16, &str)> {
    let is_digit = |at: usize| text.as_bytes().get(at).is_some_and(u8::is_ascii_digit);
    let length = match digits {
        0 if is_digit(1) => 2,
        0 => 1,
        _ => digits,
    };
    let number = text.get(..length).filter(|_| (0..length).all(is_digit))?;
    Some((number.parse().ok()?, text.get(length..)?))
}

/// Parses a time zone offset in seconds. Also returns the remaining text.
fn zone(text: &str) -> Result<(i64, &str), Reason> {
    if let Some(after) = text.strip_prefix('Z') {
        return Ok((0, after));
    }
    let mismatch = || Reason::Mismatch(text.to_owned(), "Z07:00");
    let (clock, after) = text.split_at_checked(6).ok_or_else(mismatch)?;
    let sign = match clock.as_bytes().first() {
        Some(b'+') => 1,
        Some(b'-') => -1,
        _ => return Err(mismatch()),
    };
    let (hours, minutes) = clock.get(1..).and_then(|clock| clock.split_once(':')).ok_or_else(mismatch)?;
    let (hours, _) = number(hours, 2).ok_or_else(mismatch)?;
    let (minutes, _) = number(minutes, 2).ok_or_else(mismatch)?;
    if minutes > 60 {
        return Err(Reason::OutOfRange("time zone offset minute"));
    }
    if hours > 24 {
        return Err(Reason::OutOfRange("time zone offset hour"));
    }
    Ok((sign * (i64::from(hours) * 60 + i64::from(minutes)) * 60, after))
}

/// Quotes a string, escaping control and non-ASCII characters as bytes.
fn quote(text: &str) -> String {
    let mut quoted = String::from("\"");
    for character in text.chars() {
        match character {
            '"' | '\\' => quoted.extend(['\\', character]),
            ' '..='\u{7f}' => quoted.push(character),
            _ => {
                for byte in character.encode_utf8(&mut [0; 4]).bytes() {
                    // Writing to a string does not fail.
                    let _ = write!(quoted, "\\x{byte:02x}");
                }
            }
        }
    }
    quoted.push('"');
    quoted
}

#[cfg(test)]
mod tests {
    use super::*;

    fn description(text: &str) -> String {
        normalize(text).unwrap_or_else(|error| error.to_string())
    }

    #[test]
    fn times_are_converted_to_utc() {
        for (text, time) in [
            ("2026-01-01T00:00:00Z", "2026-01-01T00:00:00Z"),
            ("2026-01-01T01:30:05.25+01:30", "2026-01-01T00:00:05Z"),
            ("2025-12-31T3:00:00-21:00", "2026-01-01T00:00:00Z"),
            ("2026-01-01T00:00:00,5Z", "2026-01-01T00:00:00Z"),
            ("2026-01-01T1:00:00Z", "2026-01-01T01:00:00Z"),
        ] {
            assert_eq!(description(text), time);
        }
    }

    /// The expected messages come from Go 1.26: `time.Parse(time.RFC3339, text)`.
    #[test]
    fn parse_errors_match_go() {
        for (text, error) in [
            ("yesterday", "as \"2006-01-02T15:04:05Z07:00\": cannot parse \"yesterday\" as \"2006\""),
            ("", "as \"2006-01-02T15:04:05Z07:00\": cannot parse \"\" as \"2006\""),
            ("2026/01/01", "as \"2006-01-02T15:04:05Z07:00\": cannot parse \"/01/01\" as \"-\""),
            ("2026-1-01", "as \"2006-01-02T15:04:05Z07:00\": cannot parse \"1-01\" as \"01\""),
            (
                "2026-01-01 00:00:00Z",
                "as \"2006-01-02T15:04:05Z07:00\": cannot parse \" 00:00:00Z\" as \"T\"",
            ),
            ("2026-01-01T00:00:00", "as \"2006-01-02T15:04:05Z07:00\": cannot parse \"\" as \"Z07:00\""),
            (
                "2026-01-01T00:00:00+0100",
                "as \"2006-01-02T15:04:05Z07:00\": cannot parse \"+0100\" as \"Z07:00\"",
            ),
        ] {
            assert_eq!(description(text), format!("parsing time \"{text}\" {error}"));
        }
        for (text, error) in [
            ("2026-13-01T00:00:00Z", "month out of range"),
            ("2026-00-01T00:00:00Z", "month out of range"),
            ("2026-02-29T00:00:00Z", "day out of range"),
            ("2026-01-00T00:00:00Z", "day out of range"),
            ("2026-01-01T24:00:00Z", "hour out of range"),
            ("2026-01-01T00:60:00Z", "minute out of range"),
            ("2026-01-01T00:00:60Z", "second out of range"),
            ("2026-01-01T00:00:00+25:00", "time zone offset hour out of range"),
            ("2026-01-01T00:00:00+01:61", "time zone offset minute out of range"),
            ("2026-01-01T00:00:00Z!", "extra text: \"!\""),
        ] {
            assert_eq!(description(text), format!("parsing time \"{text}\": {error}"));
        }
        assert_eq!(
            description("é\"\n"),
            "parsing time \"\\xc3\\xa9\\\"\\x0a\" as \"2006-01-02T15:04:05Z07:00\": cannot parse \"\\xc3\\xa9\\\"\\x0a\" as \"2006\""
        );
    }
}
