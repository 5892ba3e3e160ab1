//! Go-compatible formatting and parsing of numbers, durations and quoted strings.
//!
//! kube-scheduler's documents and error messages use these formats. Follows Go's `encoding/json`, `strconv`
//! and `time` packages as far as a configuration needs them.

use std::fmt;

const SECOND: u64 = 1_000_000_000;
const UNITS: [(&str, u64); 8] = [
    ("ns", 1),
    ("us", 1_000),
    ("\u{b5}s", 1_000),
    ("\u{3bc}s", 1_000),
    ("ms", 1_000_000),
    ("s", SECOND),
    ("m", 60 * SECOND),
    ("h", 3_600 * SECOND),
];

/// A signed duration in nanoseconds (`metav1.Duration`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct GoDuration(pub i64);

impl GoDuration {
    /// Creates a duration from seconds.
    pub const fn from_secs(secs: i64) -> Self {
        Self(secs.saturating_mul(SECOND as i64))
    }

    /// Parses a duration such as `1h15m30.5s`, `-1.5h` or `300ms`. Returns `None` if it is invalid or
    /// overflows.
    pub fn parse(text: &str) -> Option<Self> {
        let (is_negative, mut rest) = match text.strip_prefix('-') {
            Some(rest) => (true, rest),
            None => (false, text.strip_prefix('+').unwrap_or(text)),
        };
        if rest == "0" {
            return Some(Self(0));
        }
        if rest.is_empty() {
            return None;
        }

        let mut total: u64 = 0;
        while !rest.is_empty() {
            let (amount, tail) = split_amount(rest)?;
            let part = amount.in_nanos()?;
            total = total.checked_add(part).filter(|total| *total <= MAX_MAGNITUDE)?;
            rest = tail;
        }

        match (is_negative, i64::try_from(total)) {
            (true, _) => 0_i64.checked_sub_unsigned(total).map(Self),
            (false, Ok(nanos)) => Some(Self(nanos)),
            (false, Err(_)) => None,
        }
    }

    /// Converts to an unsigned duration. A negative duration becomes zero.
    pub fn to_std(self) -> crate::Duration {
        crate::Duration::from_nanos(u64::try_from(self.0).unwrap_or(0))
    }
}

/// The magnitude of `i64::MIN`, which is the largest that a duration can have.
const MAX_MAGNITUDE: u64 = i64::MIN.unsigned_abs();

/// A decimal number and its unit.
struct Amount<'a> {
    whole: &'a str,
    fraction: &'a str,
    nanos_per_unit: u64,
}

impl Amount<'_> {
    fn in_nanos(&self) -> Option<u64> {
        let whole = if self.whole.is_empty() { 0 } else { self.whole.parse::<u64>().ok()? };
        let nanos = whole.checked_mul(self.nanos_per_unit).filter(|nanos| *nanos <= MAX_MAGNITUDE)?;
        // Digits beyond what 63 bits hold are dropped, and the product is a float, as in Go.
        let mut digits = 0_u64;
        let mut scale = 1_f64;
        for digit in self.fraction.bytes().map(|byte| u64::from(byte - b'0')) {
            let next = digits.checked_mul(10).and_then(|shifted| shifted.checked_add(digit));
            let Some(next) = next.filter(|next| *next <= MAX_MAGNITUDE) else { break };
            digits = next;
            scale *= 10.0;
        }
        nanos.checked_add((digits as f64 * (self.nanos_per_unit as f64 / scale)) as u64)
    }
}

/// Splits off the first number and its unit, and returns them with the remaining text.
fn split_amount(text: &str) -> Option<(Amount<'_>, &str)> {
    let end_of_digits = |text: &str| text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len());
    let (whole, rest) = text.split_at(end_of_digits(text));
    let (fraction, rest) = match rest.strip_prefix('.') {
        Some(rest) => rest.split_at(end_of_digits(rest)),
        None => ("", rest),
    };
    if whole.is_empty() && fraction.is_empty() {
        return None;
    }
    let end = rest.find(|c: char| c == '.' || c.is_ascii_digit()).unwrap_or(rest.len());
    let (name, rest) = rest.split_at(end);
    let (_, unit) = UNITS.iter().find(|(unit, _)| *unit == name)?;
    Some((Amount { whole, fraction, nanos_per_unit: *unit }, rest))
}

impl fmt::Display for GoDuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let nanos = self.0.unsigned_abs();
        if self.0 < 0 {
            f.write_str("-")?;
        }
        if nanos == 0 {
            return f.write_str("0s");
        }

        let (unit, digits, name) = match nanos {
            0..1_000 => (1, 0, "ns"),
            1_000..1_000_000 => (1_000, 3, "\u{b5}s"),
            1_000_000..SECOND => (1_000_000, 6, "ms"),
            _ => (SECOND, 9, "s"),
        };

        let whole = nanos / unit;
        let (hours, minutes) = if unit == SECOND { (whole / 3_600, whole / 60 % 60) } else { (0, 0) };
        if hours > 0 {
            write!(f, "{hours}h")?;
        }
        if hours > 0 || minutes > 0 {
            write!(f, "{minutes}m")?;
        }

        let whole = if unit == SECOND { whole % 60 } else { whole };
        let fraction = format!("{:0digits$}", nanos % unit);
        let fraction = fraction.trim_end_matches('0');
        if digits == 0 || fraction.is_empty() {
            write!(f, "{whole}{name}")
        } else {
            write!(f, "{whole}.{fraction}{name}")
        }
    }
}

/// Formats a finite number as `encoding/json` does: `0.1`, `100`, `1e+21`, `5e-7`.
pub fn json_number(number: f64) -> String {
    let size = number.abs();
    if size != 0.0 && !(1e-6..1e21).contains(&size) {
        return signed_exponent(&format!("{number:e}"));
    }
    format!("{number}")
}

/// Like `json_number`, for an `f32`.
pub fn json_number32(number: f32) -> String {
    let size = number.abs();
    if size != 0.0 && !(1e-6..1e21).contains(&size) {
        return signed_exponent(&format!("{number:e}"));
    }
    format!("{number}")
}

fn signed_exponent(text: &str) -> String {
    match text.split_once('e') {
        Some((digits, exponent)) if !exponent.starts_with('-') => format!("{digits}e+{exponent}"),
        _ => text.to_owned(),
    }
}

/// Quotes a string like Go's `%q`.
pub fn quoted(text: &str) -> String {
    let mut quoted = String::with_capacity(text.len() + 2);
    quoted.push('"');
    for c in text.chars() {
        match c {
            '"' => quoted.push_str("\\\""),
            '\\' => quoted.push_str("\\\\"),
            '\u{7}' => quoted.push_str("\\a"),
            '\u{8}' => quoted.push_str("\\b"),
            '\u{c}' => quoted.push_str("\\f"),
            '\n' => quoted.push_str("\\n"),
            '\r' => quoted.push_str("\\r"),
            '\t' => quoted.push_str("\\t"),
            '\u{b}' => quoted.push_str("\\v"),
            c if c.is_ascii_control() => quoted.push_str(&format!("\\x{:02x}", u32::from(c))),
            // Escape characters that are unsafe in a terminal; all others are written unchanged.
            c if c.is_control()
                || matches!(c, '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}') =>
            {
                quoted.push_str(&format!("\\u{:04x}", u32::from(c)));
            }
            c => quoted.push(c),
        }
    }
    quoted.push('"');
    quoted
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_parsed_and_formatted_as_in_go() {
        for (text, nanos, written) in [
            ("0", 0, "0s"),
            ("15s", 15_000_000_000, "15s"),
            ("10m", 600_000_000_000, "10m0s"),
            ("1h2m3.5s", 3_723_500_000_000, "1h2m3.5s"),
            ("1500ms", 1_500_000_000, "1.5s"),
            ("-1.5h", -5_400_000_000_000, "-1h30m0s"),
            ("3us", 3_000, "3\u{b5}s"),
            ("999ms", 999_000_000, "999ms"),
            ("1.5ms", 1_500_000, "1.5ms"),
            (".5s", 500_000_000, "500ms"),
            ("+5ns", 5, "5ns"),
            ("9223372036.854775807s", i64::MAX, "2562047h47m16.854775807s"),
            ("-9223372036.854775808s", i64::MIN, "-2562047h47m16.854775808s"),
        ] {
            let duration = GoDuration::parse(text);
            assert_eq!(duration, Some(GoDuration(nanos)), "{text}");
            assert_eq!(GoDuration(nanos).to_string(), written);
        }
        for text in ["", "15", "15 s", "s", ".s", "-", "1d", "9223372036.854775808s", "1h-2m", "99999999999h"]
        {
            assert_eq!(GoDuration::parse(text), None, "{text}");
        }
    }

    #[test]
    fn numbers_are_formatted_as_in_go() {
        for (number, json) in [
            (0.0, "0"),
            (0.5, "0.5"),
            (100.0, "100"),
            (1_234_567.5, "1234567.5"),
            (1e21, "1e+21"),
            (1e20, "100000000000000000000"),
            (5e-7, "5e-7"),
            (0.000_05, "0.00005"),
            (-1.5e-9, "-1.5e-9"),
        ] {
            assert_eq!(json_number(number), json);
        }
        assert_eq!(json_number32(0.1), "0.1");
        assert_eq!(json_number32(123_456_789.0), "123456790");
    }

    #[test]
    fn strings_are_quoted_as_in_go() {
        assert_eq!(quoted("a\"b\\\n\u{1}\u{e9}"), r#""a\"b\\\n\x01é""#);
    }
}
