//! Parses the text of a quantity: `[sign] digits [. digits] [suffix]`.

use super::{BINARY_SUFFIXES, DECIMAL_SUFFIXES, Format, NANO, Quantity, QuantityReason, power_of_ten};

/// Maximum number of digits in a compact literal without a binary suffix.
const COMPACT_DECIMAL_DIGITS: usize = 18;
/// Maximum number of digits in a compact literal for each of [`BINARY_SUFFIXES`].
const COMPACT_BINARY_DIGITS: [usize; 6] = [11, 8, 5, 2, 0, 0];
/// Nano units per unit.
const NANOS: i128 = 1_000_000_000;

/// The parts of a quantity's text.
pub(super) struct Literal<'a> {
    negative: bool,
    /// Digits before the point, possibly none.
    whole: &'a str,
    /// Digits after the point, possibly none.
    fraction: &'a str,
    multiplier: Multiplier,
    format: Format,
}

/// The meaning of a suffix.
#[derive(Clone, Copy)]
enum Multiplier {
    /// A power of ten.
    Decimal(i32),
    /// An index into [`BINARY_SUFFIXES`].
    Binary(usize),
}

impl<'a> Literal<'a> {
    pub(super) fn parse(text: &'a str) -> Result<Self, QuantityReason> {
        let (whole, rest) = split_digits(without_sign(text));
        let (fraction, suffix) = rest.strip_prefix('.').map_or(("", rest), split_digits);
        let exponent = without_sign(suffix.trim_start_matches(|c| "eEinumkKMGTP".contains(c)));
        if text.is_empty() || !exponent.bytes().all(|byte| byte.is_ascii_digit()) {
            return Err(QuantityReason::Format);
        }
        let (multiplier, format) =
            parse_suffix(suffix).ok_or_else(|| QuantityReason::Suffix(suffix.to_owned()))?;
        Ok(Self { negative: text.starts_with('-'), whole, fraction, multiplier, format })
    }

    pub(super) fn evaluate(&self) -> Result<Quantity, QuantityReason> {
        let compact_scale = self.compact_scale();
        // Kubernetes accepts `m` and `Ki` as 0, but not `Pi`.
        if compact_scale.is_none() && self.whole.is_empty() && self.fraction.is_empty() {
            return Err(QuantityReason::Number);
        }

        let mut scale = compact_scale.unwrap_or(NANO);
        let mut magnitude = self.magnitude(scale);
        let mut format = self.format;
        if format == Format::BinarySi && scale == NANO {
            // Binary quantities are capped at 2^63-1, and those below 1 have no binary notation.
            if magnitude > i128::from(i64::MAX) * NANOS {
                magnitude = i64::MAX.into();
                scale = 0;
            } else if (1..NANOS).contains(&magnitude) {
                format = Format::DecimalSi;
            }
        }

        let mantissa = if self.negative { -magnitude } else { magnitude };
        Ok(Quantity::new(mantissa, scale, compact_scale.is_some(), format))
    }

    /// Returns the power of ten of the last digit if the literal is compact: it has few digits, none finer
    /// than a nano unit, and no fraction before a binary suffix. The limits are those at which `isInteger`
    /// changes in Kubernetes.
    pub(super) fn compact_scale(&self) -> Option<i32> {
        let digits = self.whole.trim_start_matches('0').len().max(1) + self.fraction.len();
        match self.multiplier {
            Multiplier::Decimal(exponent) => {
                let scale = exponent.checked_sub(i32::try_from(self.fraction.len()).ok()?)?;
                (digits <= COMPACT_DECIMAL_DIGITS && scale >= NANO).then_some(scale)
            }
            Multiplier::Binary(index) => {
                (self.fraction.is_empty() && digits <= *COMPACT_BINARY_DIGITS.get(index)?).then_some(0)
            }
        }
    }

    /// Returns the absolute amount in units of `10^scale`, rounded up and clamped to `i128::MAX`.
    fn magnitude(&self, scale: i32) -> i128 {
        let (factor, exponent) = match self.multiplier {
            Multiplier::Decimal(exponent) => (1, exponent),
            Multiplier::Binary(index) => (1024_i128 << (10 * index), 0),
        };

        // Move the decimal point so that the digits before it count units of `10^scale`.
        let length = |digits: &str| i64::try_from(digits.len()).unwrap_or(i64::MAX);
        let point = length(self.whole).saturating_add(i64::from(exponent) - i64::from(scale));
        let digits = || self.whole.bytes().chain(self.fraction.bytes()).map(|digit| i128::from(digit - b'0'));
        let count = self.whole.len() + self.fraction.len();
        let before_point = usize::try_from(point.max(0)).unwrap_or(usize::MAX);

        let padding = u32::try_from(before_point.saturating_sub(count)).ok().and_then(power_of_ten);
        let integer = digits()
            .take(before_point)
            .fold(0_i128, |number, digit| number.saturating_mul(10).saturating_add(digit))
            .saturating_mul(padding.unwrap_or(i128::MAX));

        // Rounding up after each digit equals rounding up once. Zeros between the point and the first digit can be
        // ignored: they occur only with a factor of 1, where any non-zero fraction rounds up to 1.
        let fraction = digits()
            .rev()
            .take(count.saturating_sub(before_point))
            .fold(0, |carry, digit| (carry + digit * factor + 9) / 10);
        integer.saturating_mul(factor).saturating_add(fraction)
    }
}

fn without_sign(text: &str) -> &str {
    text.strip_prefix(['+', '-']).unwrap_or(text)
}

/// Splits `text` after its leading digits.
fn split_digits(text: &str) -> (&str, &str) {
    text.split_at(text.bytes().take_while(u8::is_ascii_digit).count())
}

fn parse_suffix(suffix: &str) -> Option<(Multiplier, Format)> {
    if let Some((_, exponent)) = DECIMAL_SUFFIXES.iter().find(|(name, _)| *name == suffix) {
        return Some((Multiplier::Decimal(*exponent), Format::DecimalSi));
    }
    if let Some(index) = BINARY_SUFFIXES.iter().position(|name| *name == suffix) {
        return Some((Multiplier::Binary(index), Format::BinarySi));
    }
    let exponent: i64 = suffix.strip_prefix(['e', 'E'])?.parse().ok()?;
    #[expect(clippy::cast_possible_truncation, reason = "Kubernetes uses the low 32 bits of the exponent")]
    Some((Multiplier::Decimal(exponent as i32), Format::DecimalExponent))
}
