//! Arithmetic that runs for every scored node.

use crate::config::{Behavior, FeatureGates};

/// What the resource scores of a release do beyond the range of `i64`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Overflow {
    #[default]
    Wraps,
    /// A sum stops at the largest integer, and a percentage is exact.
    Saturates,
}

impl Overflow {
    pub(crate) const fn of(gates: &FeatureGates) -> Self {
        if gates.has(Behavior::SaturatingScores) { Self::Saturates } else { Self::Wraps }
    }

    #[inline]
    pub(crate) const fn sum(self, a: i64, b: i64) -> i64 {
        match self {
            Self::Wraps => a.wrapping_add(b),
            Self::Saturates => a.saturating_add(b),
        }
    }

    /// Returns `part * 100 / whole`. `whole` must not be 0.
    #[inline]
    pub(crate) fn percent(self, part: i64, whole: i64) -> i64 {
        let (product, has_wrapped) = part.overflowing_mul(100);
        if has_wrapped && self == Self::Saturates {
            return i64::try_from(i128::from(part) * 100 / i128::from(whole)).unwrap_or(i64::MAX);
        }
        quotient(product, whole)
    }
}

/// Returns `dividend.wrapping_div(divisor)`. The divisor must not be 0.
///
/// A 64-bit integer division is several times slower than a floating-point one on many processors. Below 2^52 both
/// operands are exact as `f64`, and a quotient that is not an integer is too far from the next one to round up to it.
#[inline]
pub fn quotient(dividend: i64, divisor: i64) -> i64 {
    if (dividend | divisor) >> 52 == 0 {
        (dividend as f64 / divisor as f64) as i64
    } else {
        dividend.wrapping_div(divisor)
    }
}

/// Returns `number.round() as i64`, without the library call that rounding needs on baseline x86-64.
#[inline]
pub fn rounded(number: f64) -> i64 {
    let whole = number as i64;
    let fraction = number - whole as f64;
    whole.saturating_add(i64::from(fraction >= 0.5) - i64::from(fraction <= -0.5))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn rounded_equals_round(quarters: i32, any: f64) {
            for number in [f64::from(quarters) / 4.0, (f64::from(quarters % 4) / 2.0).next_down(), any] {
                prop_assert_eq!(rounded(number), number.round() as i64);
            }
        }

        /// The dividends next to a multiple of the divisor are those where rounding could change the result.
        #[test]
        fn quotient_equals_integer_division(a: i64, a_shift in 0..64_u32, b: i64, b_shift in 0..64_u32, offset in -1..=1_i64) {
            let a: i64 = a >> a_shift;
            let divisor: i64 = b >> b_shift;
            prop_assume!(divisor != 0);
            let dividend = a.wrapping_sub(a.wrapping_rem(divisor)).wrapping_add(offset);
            prop_assert_eq!(quotient(dividend, divisor), dividend.wrapping_div(divisor));
        }
    }
}
