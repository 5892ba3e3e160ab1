//! A lossless notation for quantities, used in recordings.
//!
//! The canonical form keeps only the amount and the format. A replay also needs the power of ten and whether the
//! quantity is compact, because [`Quantity::as_int64`] depends on both: `1.0` and `1.5Gi` do not convert to integers,
//! but their canonical forms `1` and `1536Mi` do.

use super::{BINARY_SUFFIXES, DECIMAL_SUFFIXES, Format, NANO, Quantity};

/// A literal with this many decimal places is never compact.
const NON_COMPACT_DIGITS: usize = 20;

/// Returns the notations that may parse to an identical quantity, in order of preference.
pub(super) fn candidates(quantity: Quantity) -> Vec<String> {
    let mantissa = quantity.mantissa();
    let sign = if mantissa < 0 { "-" } else { "" };
    let digits = mantissa.unsigned_abs().to_string();

    match (quantity.compact, quantity.format) {
        (true, Format::DecimalExponent) => vec![format!("{mantissa}e{}", quantity.scale)],
        (true, Format::DecimalSi) => DECIMAL_SUFFIXES
            .iter()
            .filter_map(|(suffix, exponent)| {
                let places =
                    usize::try_from(exponent - quantity.scale).ok().filter(|places| *places <= 36)?;
                Some(format!("{sign}{}{suffix}", with_point(&digits, places)))
            })
            .collect(),
        (true, Format::BinarySi) => {
            let steps = BINARY_SUFFIXES.iter().enumerate();
            steps
                .map(|(step, suffix)| {
                    format!("{sign}{}{suffix}", mantissa.unsigned_abs() >> (10 * (step + 1)))
                })
                .collect()
        }
        (false, Format::BinarySi) if quantity.scale == 0 => vec![format!("{sign}{digits}Ei")],
        (false, Format::BinarySi) => {
            // One 1024th has ten decimal places.
            let Some(scaled) = mantissa.unsigned_abs().checked_mul(10_000_000_000 / 1024) else {
                return Vec::new();
            };
            vec![format!("{sign}{}Ki", with_point(&scaled.to_string(), 19))]
        }
        (false, format) if quantity.scale == NANO => {
            let number = with_point(&digits, 9);
            let places = number.split_once('.').map_or(0, |(_, fraction)| fraction.len());
            let zeros = "0".repeat(NON_COMPACT_DIGITS.saturating_sub(places));
            let suffix = if format == Format::DecimalExponent { "e0" } else { "" };
            vec![format!("{sign}{number}{zeros}{suffix}")]
        }
        (false, _) => Vec::new(),
    }
}

/// Inserts a decimal point before the last `places` digits.
fn with_point(digits: &str, places: usize) -> String {
    if places == 0 {
        return digits.to_owned();
    }
    let padded = format!("{}{digits}", "0".repeat((places + 1).saturating_sub(digits.len())));
    let (whole, fraction) = padded.split_at(padded.len() - places);
    format!("{whole}.{fraction}")
}

#[cfg(test)]
mod tests {

    use proptest::prelude::*;

    use super::*;

    fn assert_round_trip(text: &str) {
        let quantity: Quantity = text.parse().unwrap();
        let parsed: Quantity = quantity.to_lossless_string().parse().unwrap();
        assert!(parsed.is_identical(quantity), "{text} became {}", quantity.to_lossless_string());
    }

    #[test]
    fn every_representation_round_trips() {
        for text in [
            "0",
            "0m",
            "0Ki",
            "0.0Ki",
            "0e3",
            "0.000",
            "1",
            "-1",
            "100m",
            "0.5",
            "0.50",
            "-0.125",
            "1.5Gi",
            "0.1Ki",
            "-2.7Mi",
            "1024",
            "1Ki",
            "1024Ki",
            "123456789012Ki",
            "8Ei",
            "9Ei",
            "99999999999999999999Ei",
            "12e6",
            "1.5e3",
            "12E-3",
            "1e30",
            "-1e30",
            "0.0000000001",
            "1n",
            "1.5n",
            "1u",
            "123456789012345678",
            "1234567890123456789",
            "0.1234567890123456789",
            "1e-12",
            "500M",
            "0.3Gi",
            "3.000",
            "1000000000000000000E",
            "Ki",
            "+7",
            "5E",
            "5e0",
            "0.0009765625Ki",
        ] {
            assert_round_trip(text);
        }
    }

    #[test]
    fn canonical_forms_are_unchanged() {
        for text in ["500m", "4", "64Gi", "110", "12e6", "1536Mi"] {
            assert_eq!(text.parse::<Quantity>().unwrap().to_lossless_string(), text);
        }
    }

    proptest! {
        #[test]
        fn every_valid_literal_round_trips(
            text in r"[+-]?[0-9]{0,24}(\.[0-9]{0,24})?(n|u|m|k|M|G|T|P|E|Ki|Mi|Gi|Ti|Pi|Ei|[eE][+-]?[0-9]{1,2})?"
        ) {
            if text.parse::<Quantity>().is_ok() {
                assert_round_trip(&text);
            }
        }
    }
}
