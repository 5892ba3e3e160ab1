//! Formats resource amounts in Kubernetes quantity notation.
//!
//! Exact forms are lossless. The others are for readers, and amounts that are read together share a [`Scale`].

use crate::framework::resource::names;

const BINARY: [(i64, &str); 5] =
    [(1 << 50, "Pi"), (1 << 40, "Ti"), (1 << 30, "Gi"), (1 << 20, "Mi"), (1 << 10, "Ki")];

/// Formats millicores exactly: `1500m`, `4`.
pub fn cpu(milli: i64) -> String {
    if milli % 1000 == 0 { format!("{}", milli / 1000) } else { format!("{milli}m") }
}

/// Formats millicores exactly, always in cores: `0.25`, `1.5`, `4`.
pub fn cores(milli: i64) -> String {
    short(names::CPU, milli)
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

/// Formats an amount of the named resource exactly.
pub fn exact(resource: &str, amount: i64) -> String {
    match resource {
        names::CPU => cpu(amount),
        _ if is_bytes(resource) => bytes(amount),
        _ => format!("{amount}"),
    }
}

/// Formats one amount of the named resource for a reader. CPU is always in cores.
pub fn short(resource: &str, amount: i64) -> String {
    Scale::of(resource, &[amount]).show(amount)
}

/// The unit and the precision of amounts that are read together.
#[derive(Clone, Copy, Debug)]
pub struct Scale {
    /// The unit in millicores, bytes or devices.
    size: i64,
    suffix: &'static str,
    decimals: u32,
}

impl Scale {
    const BASE: Self = Self::new(1, "", 0);
    /// The scales of bytes, coarsest first.
    const BYTES: [Self; 6] = [
        Self::new(1 << 30, "Gi", 2),
        Self::new(1 << 30, "Gi", 3),
        Self::new(1 << 20, "Mi", 0),
        Self::new(1 << 20, "Mi", 1),
        Self::new(1 << 20, "Mi", 2),
        Self::new(1 << 10, "Ki", 0),
    ];

    const fn new(size: i64, suffix: &'static str, decimals: u32) -> Self {
        Self { size, suffix, decimals }
    }

    /// Returns the coarsest scale that suits the first amount, and in which different amounts look different.
    pub fn of<const N: usize>(resource: &str, amounts: &[i64; N]) -> Self {
        Self::such_that(resource, amounts, |_| true)
    }

    /// Like [`Self::of`], for a calculation: `holds` must be true of the digits that are shown.
    pub(crate) fn such_that<const N: usize>(
        resource: &str,
        amounts: &[i64; N],
        holds: impl Fn([i128; N]) -> bool,
    ) -> Self {
        if resource == names::CPU {
            return Self::new(1_000, "", 3);
        }
        let first = amounts.iter().find(|amount| **amount != 0).map_or(0, |amount| amount.saturating_abs());
        let is_faithful = |scale: &Self| {
            let all = || amounts.iter().chain(&[0]);
            all().all(|a| all().all(|b| a == b || scale.digits(*a) != scale.digits(*b)))
                && holds(amounts.map(|amount| scale.digits(amount)))
        };
        let mut scales = Self::BYTES.into_iter().filter(|scale| is_bytes(resource) && first >= scale.size);
        scales.find(is_faithful).unwrap_or(Self::BASE)
    }

    /// Returns the rounded amount without its decimal point.
    fn digits(self, amount: i64) -> i128 {
        let size = i128::from(self.size);
        (i128::from(amount) * 10_i128.pow(self.decimals) + size / 2).div_euclid(size)
    }

    /// Formats a minimum, which must not be rounded down.
    pub fn show_at_least(self, amount: i64) -> String {
        let half_step = (self.size - 1) / 2 / 10_i64.pow(self.decimals);
        self.show(amount.saturating_add(half_step))
    }

    /// Formats an amount, rounded to the nearest: `62.54Gi`, `0.25`.
    pub fn show(self, amount: i64) -> String {
        let digits = self.digits(amount);
        let one = 10_i128.pow(self.decimals);
        let sign = if digits < 0 { "-" } else { "" };
        let number =
            format!("{sign}{}.{:02$}", digits.abs() / one, digits.abs() % one, self.decimals as usize);
        let suffix = if amount == 0 { "" } else { self.suffix };
        format!("{}{suffix}", number.trim_end_matches('0').trim_end_matches('.'))
    }
}

/// Formats amounts of one resource in their common [`Scale`].
pub fn comparable<const N: usize>(resource: &str, amounts: &[i64; N]) -> [String; N] {
    let scale = Scale::of(resource, amounts);
    amounts.map(|amount| scale.show(amount))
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
        let formatted = [0, 1, 250, 1_500, 2_000, 10_000, 19_230, -500].map(|milli| short("cpu", milli));
        assert_eq!(formatted, ["0", "0.001", "0.25", "1.5", "2", "10", "19.23", "-0.5"]);
    }

    #[test]
    fn the_kibibytes_of_a_kubelet_are_shown_in_the_unit_of_the_request() {
        assert_eq!(comparable("memory", &[24 * GI, 65_574_652 << 10, 0]), ["24Gi", "62.54Gi", "0"]);
        assert_eq!(comparable("memory", &[GI / 2, 400_000 << 10, -GI]), ["512Mi", "391Mi", "-1024Mi"]);
    }

    #[test]
    fn short_amounts_have_the_largest_unit_that_they_reach() {
        let formatted = [GI / 2 * 5, 16_374_028 << 10, 1_120 << 20, -GI / 2 * 3, GI / 2, 1_023]
            .map(|it| short("memory", it));
        assert_eq!(formatted, ["2.5Gi", "15.62Gi", "1.09Gi", "-1.5Gi", "512Mi", "1023"]);
    }

    #[test]
    fn a_minimum_is_rounded_up() {
        let minimum = |amount| Scale::of("memory", &[amount]).show_at_least(amount);
        assert_eq!([900_000_000, GI / 2, 3 * GI].map(minimum), ["859Mi", "512Mi", "3Gi"]);
    }

    #[test]
    fn different_amounts_are_formatted_differently_when_compared() {
        assert_eq!(comparable("memory", &[2 * GI, 2 * GI + 1024]), ["2097152Ki", "2097153Ki"]);
        assert_eq!(comparable("memory", &[2 * GI, GI]), ["2Gi", "1Gi"]);
        assert_eq!(comparable("cpu", &[1500, 4000]), ["1.5", "4"]);
    }

    #[test]
    fn percentages_do_not_overflow() {
        assert_eq!(percent(i64::MAX, i64::MAX), Some(100));
        assert_eq!(percent(1, 0), None);
    }
}
