//! Formats resource amounts in Kubernetes quantity notation.
//!
//! Exact forms are lossless. Short forms fit a column and keep about three digits.

use crate::framework::resource::names;

const BINARY: [(i64, &str); 5] =
    [(1 << 50, "Pi"), (1 << 40, "Ti"), (1 << 30, "Gi"), (1 << 20, "Mi"), (1 << 10, "Ki")];

/// Formats millicores exactly: `1500m`, `4`.
pub fn cpu(milli: i64) -> String {
    if milli % 1000 == 0 { format!("{}", milli / 1000) } else { format!("{milli}m") }
}

/// Formats millicores exactly, always in cores: `0.25`, `1.5`, `4`.
pub fn cores(milli: i64) -> String {
    let (sign, magnitude) = (if milli < 0 { "-" } else { "" }, milli.unsigned_abs());
    let text = format!("{sign}{}.{:03}", magnitude / 1000, magnitude % 1000);
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

/// Formats bytes exactly, in the largest unit that divides them: `3Gi`, `2560Mi`, `1000`.
pub fn bytes(amount: i64) -> String {
    if amount == 0 {
        return String::from("0");
    }
    match BINARY.iter().find(|(unit, _)| amount % unit == 0) {
        Some((unit, suffix)) => format!("{}{suffix}", amount / unit),
        None => format!("{amount}"),
    }
}

/// Formats bytes in at most six columns, rounded toward zero: `3Gi`, `2.5Gi`, `512Mi`.
pub fn bytes_short(amount: i64) -> String {
    let magnitude = amount.saturating_abs();
    let Some((unit, suffix)) = BINARY.iter().find(|(unit, _)| magnitude >= *unit) else {
        return format!("{amount}");
    };
    let whole = amount / unit;
    let tenths = i128::from(magnitude % unit) * 10 / i128::from(*unit);
    if tenths == 0 || whole.saturating_abs() >= 100 {
        format!("{whole}{suffix}")
    } else {
        format!("{whole}.{tenths}{suffix}")
    }
}

/// Formats an amount of the named resource exactly.
pub fn exact(resource: &str, amount: i64) -> String {
    match resource {
        names::CPU => cpu(amount),
        _ if is_bytes(resource) => bytes(amount),
        _ => format!("{amount}"),
    }
}

/// Formats an amount of the named resource to fit a column.
pub fn short(resource: &str, amount: i64) -> String {
    match resource {
        names::CPU => cpu_short(amount),
        _ if is_bytes(resource) => bytes_short(amount),
        _ => format!("{amount}"),
    }
}

/// Like [`short`], for one of several amounts in a column or a chart. CPU is always in cores.
pub fn in_series(resource: &str, amount: i64) -> String {
    if resource == names::CPU { cores(amount) } else { short(resource, amount) }
}

/// Formats millicores, rounded toward zero, in at most five columns up to 99999 cores: `1500m`, `4`, `16.1`.
pub fn cpu_short(milli: i64) -> String {
    let tenths = milli / 100;
    match milli {
        _ if milli % 1000 == 0 => format!("{}", milli / 1000),
        -999..10_000 => format!("{milli}m"),
        -99_999..1_000_000 if tenths % 10 != 0 => format!("{}.{}", tenths / 10, (tenths % 10).abs()),
        _ => format!("{}", milli / 1000),
    }
}

/// Formats amounts of one resource for comparison. CPU uses a single unit, and different amounts never look
/// the same.
pub fn comparable<const N: usize>(resource: &str, amounts: &[i64; N]) -> [String; N] {
    let rounded = amounts.map(|amount| short(resource, amount));
    let pairs = || amounts.iter().zip(&rounded);
    let is_ambiguous = pairs().any(|(a, a_text)| pairs().any(|(b, b_text)| a != b && a_text == b_text));
    if is_ambiguous || resource == names::CPU { for_arithmetic(resource, amounts) } else { rounded }
}

/// Formats amounts of one resource without rounding, for use in a calculation.
pub(crate) fn for_arithmetic<const N: usize>(resource: &str, amounts: &[i64; N]) -> [String; N] {
    amounts.map(|amount| if resource == names::CPU { format!("{amount}m") } else { exact(resource, amount) })
}

/// Formats a real number in a calculation: `80`, `92.50`. Only a whole number looks like one, and 91.999 is `91.99`.
pub(crate) fn decimal(value: f64) -> String {
    if value.fract() == 0.0 {
        format!("{value:.0}")
    } else {
        format!("{:.2}", value.min(value.floor() + 0.99))
    }
}

/// Formats a real result that becomes a score by truncation: `80`, or `92.50, truncated to 92`.
pub fn truncation(value: f64) -> String {
    converted(value, "truncated", value.trunc())
}

/// Formats a real result that becomes a score by rounding: `80`, or `92.50, rounded to 93`.
pub(crate) fn rounding(value: f64) -> String {
    converted(value, "rounded", value.round())
}

fn converted(value: f64, verb: &str, whole: f64) -> String {
    if value.fract() == 0.0 { decimal(value) } else { format!("{}, {verb} to {whole:.0}", decimal(value)) }
}

/// Returns `part` as a percentage of `whole`, rounded down, or `None` if `whole` is not positive.
pub fn percent(part: i64, whole: i64) -> Option<i64> {
    if whole <= 0 {
        return None;
    }
    i64::try_from(i128::from(part) * 100 / i128::from(whole)).ok()
}

fn is_bytes(resource: &str) -> bool {
    matches!(resource, names::MEMORY | names::EPHEMERAL_STORAGE)
        || resource.starts_with(names::HUGEPAGES_PREFIX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const GI: i64 = 1 << 30;

    #[test]
    fn exact_amounts_are_lossless() {
        assert_eq!(cpu(1500), "1500m");
        assert_eq!(cpu(4000), "4");
        assert_eq!(bytes(3 * GI), "3Gi");
        assert_eq!(bytes(GI / 2 * 5), "2560Mi");
        assert_eq!(bytes(16_374_028 * 1024), "16374028Ki");
        assert_eq!(bytes(1000), "1000");
        assert_eq!(bytes(0), "0");
    }

    #[test]
    fn cpu_in_a_series_has_one_unit() {
        let formatted = [0, 1, 250, 1_500, 2_000, 10_000, 19_230, -500].map(|milli| in_series("cpu", milli));
        assert_eq!(formatted, ["0", "0.001", "0.25", "1.5", "2", "10", "19.23", "-0.5"]);
    }

    #[test]
    fn short_cpu_fits_five_columns() {
        let formatted = [750, 3920, 4000, 16_150, 31_660, 20_050, 128_000, 999_999, 1_234_567].map(cpu_short);
        assert_eq!(formatted, ["750m", "3920m", "4", "16.1", "31.6", "20", "128", "999.9", "1234"]);
    }

    #[test]
    fn short_amounts_fit_six_columns() {
        assert_eq!(bytes_short(GI / 2 * 5), "2.5Gi");
        assert_eq!(bytes_short(16_374_028 * 1024), "15.6Gi");
        assert_eq!(bytes_short(200 * GI + GI / 2), "200Gi");
        assert_eq!(bytes_short(-GI / 2 * 3), "-1.5Gi");
        for amount in [1, 1023, 1 << 20, GI - 1, i64::MAX, 999 * GI] {
            assert!(bytes_short(amount).len() <= 6, "{}", bytes_short(amount));
        }
    }

    #[test]
    fn different_amounts_are_formatted_differently_when_compared() {
        assert_eq!(comparable("memory", &[2 * GI, 2 * GI + 1024]), ["2Gi", "2097153Ki"]);
        assert_eq!(comparable("memory", &[2 * GI, GI]), ["2Gi", "1Gi"]);
        assert_eq!(comparable("cpu", &[1500, 4000]), ["1500m", "4000m"]);
    }

    #[test]
    fn percentages_do_not_overflow() {
        assert_eq!(percent(i64::MAX, i64::MAX), Some(100));
        assert_eq!(percent(1, 0), None);
    }
}
