//! Resource quantities such as `500m`, `1.5Gi` and `12e6`, with exact arithmetic.
//!
//! The syntax, the rounding to nano units and the canonical form are those of "Quantity" in the Kubernetes API
//! reference. Every amount is a 128-bit mantissa and a power of ten. Literals of more than 18 digits are limited to
//! about 1.7e29 units.

use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::{Add, AddAssign, Neg, Sub, SubAssign};
use std::str::FromStr;

use literal::Literal;

/// The power of ten of a nano unit, the precision of a parsed quantity.
const NANO: i32 = -9;
/// Decimal suffixes and their powers of ten, in the order that [`Quantity::to_lossless_string`] prefers.
const DECIMAL_SUFFIXES: [(&str, i32); 10] =
    [("", 0), ("m", -3), ("k", 3), ("M", 6), ("G", 9), ("u", -6), ("n", -9), ("T", 12), ("P", 15), ("E", 18)];
/// Binary suffixes, each 1024 times the previous one.
const BINARY_SUFFIXES: [&str; 6] = ["Ki", "Mi", "Gi", "Ti", "Pi", "Ei"];
/// All powers of ten that fit an `i128`.
const POWERS_OF_TEN: [i128; 39] = {
    let mut powers = [1; 39];
    let mut exponent = 1;
    while exponent < powers.len() {
        powers[exponent] = powers[exponent - 1] * 10;
        exponent += 1;
    }
    powers
};

/// The kind of suffix that a quantity is written with.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub enum Format {
    /// `12M`, powers of 1000.
    #[default]
    DecimalSi,
    /// `12Mi`, powers of 1024.
    BinarySi,
    /// `12e6`.
    DecimalExponent,
}

/// An amount of a resource. Comparison is by amount: `1Gi` equals `1024Mi`.
#[derive(Clone, Copy)]
pub struct Quantity {
    /// The amount is `mantissa * 10^scale`. The mantissa is stored in halves to keep the alignment of a `u64`.
    mantissa_high: i64,
    mantissa_low: u64,
    scale: i32,
    /// Set for short literals (see [`Literal::compact_scale`]) and for their sums while those fit 64 bits.
    /// Kubernetes converts only these to integers ([`Self::as_int64`]). It has no effect on the amount.
    compact: bool,
    format: Format,
}

/// A string that is not a valid quantity.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{text:?} is not a quantity: {reason}")]
pub struct QuantityError {
    /// The input.
    pub text: String,
    /// Why it is invalid.
    pub reason: QuantityReason,
}

/// Why a string is not a valid quantity.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum QuantityReason {
    /// Upstream's `ErrFormatWrong`.
    #[error("it must be a number and a suffix, like 500m, 1.5Gi or 2e3")]
    Format,
    /// Upstream's `ErrNumeric`.
    #[error("its number has no digits")]
    Number,
    /// Upstream's `ErrSuffix`.
    #[error("there is no suffix {0:?}, only n u m k M G T P E, Ki Mi Gi Ti Pi Ei and exponents like e3")]
    Suffix(String),
}

impl QuantityReason {
    /// Returns the message of the corresponding error in Kubernetes.
    pub const fn upstream_message(&self) -> &'static str {
        match self {
            Self::Format => {
                "quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'"
            }
            Self::Number => "unable to parse numeric part of quantity",
            Self::Suffix(_) => "unable to parse quantity's suffix",
        }
    }
}

impl Quantity {
    /// The quantity 0.
    pub const ZERO: Self = Self::from_value(0);

    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "splits a number into halves"
    )]
    const fn new(mantissa: i128, scale: i32, compact: bool, format: Format) -> Self {
        Self { mantissa_high: (mantissa >> 64) as i64, mantissa_low: mantissa as u64, scale, compact, format }
    }

    const fn mantissa(self) -> i128 {
        (self.mantissa_high as i128) << 64 | self.mantissa_low as i128
    }

    /// Creates a quantity from whole units (`NewQuantity` with `DecimalSI`).
    pub const fn from_value(value: i64) -> Self {
        Self::new(value as i128, 0, true, Format::DecimalSi)
    }

    /// Creates a quantity from milli units (`NewMilliQuantity` with `DecimalSI`).
    pub const fn from_milli(milli: i64) -> Self {
        Self::new(milli as i128, -3, true, Format::DecimalSi)
    }

    /// Returns the same amount in another format.
    #[must_use]
    pub const fn with_format(mut self, format: Format) -> Self {
        self.format = format;
        self
    }

    /// Returns the kind of suffix that the quantity was written with.
    pub const fn format(self) -> Format {
        self.format
    }

    /// Returns the amount in whole units (`Quantity.Value`), rounded and clamped like [`Self::scaled_value`].
    pub const fn value(self) -> i64 {
        self.scaled_value(0)
    }

    /// Returns the amount in milli units (`Quantity.MilliValue`), rounded and clamped like
    /// [`Self::scaled_value`].
    pub const fn milli_value(self) -> i64 {
        self.scaled_value(-3)
    }

    /// Returns the amount in units of `10^scale`, rounded away from zero and clamped to the range of an `i64`
    /// (`Quantity.ScaledValue`).
    // DIVERGES: Where converting a quantity to an integer overflows in kube-scheduler, the result wraps around or is 0;
    // here it is exact, or the nearest 64-bit integer.
    // DIVERGES: kube-scheduler rounds some negative fractional quantities, such as -0.1Ki, towards positive values;
    // here all are rounded away from zero.
    #[expect(clippy::cast_possible_truncation, reason = "the range is checked")]
    pub const fn scaled_value(self, scale: i32) -> i64 {
        match self.mantissa_at(scale) {
            Some(value) if fits_i64(value) => value as i64,
            _ if self.signum() < 0 => i64::MIN,
            _ => i64::MAX,
        }
    }

    /// Returns the amount in units of `10^scale`, rounded away from zero, or `None` on overflow.
    const fn mantissa_at(self, scale: i32) -> Option<i128> {
        let mantissa = self.mantissa();
        if scale == self.scale || mantissa == 0 {
            return Some(mantissa);
        }
        match (power_of_ten(self.scale.abs_diff(scale)), scale < self.scale) {
            (Some(power), true) => mantissa.checked_mul(power),
            (None, true) => None,
            (Some(power), false) => {
                let quotient = mantissa / power;
                Some(if quotient * power == mantissa { quotient } else { quotient + mantissa.signum() })
            }
            (None, false) => Some(mantissa.signum()),
        }
    }

    /// Rounds the amount away from zero to a multiple of `10^scale` (`Quantity.RoundUp`).
    #[must_use]
    pub const fn round_up(self, scale: i32) -> Self {
        match self.mantissa_at(scale) {
            Some(mantissa) if scale > self.scale => Self::new(mantissa, scale, self.compact, self.format),
            _ => self,
        }
    }

    /// Returns whether the amount is stored with a precision finer than `10^scale`, so that [`Self::round_up`] may
    /// change it.
    pub const fn is_finer_than(self, scale: i32) -> bool {
        self.scale < scale
    }

    /// Returns the product in the format of `self`, or `self` if the mantissa overflows 128 bits.
    #[must_use]
    pub fn multiplied(self, factor: Self) -> Self {
        let scale = self.scale.saturating_add(factor.scale);
        match self.mantissa().checked_mul(factor.mantissa()) {
            Some(mantissa) => Self::new(mantissa, scale, false, self.format),
            None => self,
        }
    }

    /// Returns the amount as an integer (`Quantity.AsInt64`, and `asInteger` in CEL).
    ///
    /// As in Kubernetes, the result depends on the notation: it is `None` for `1.0`, `1000m`, `1.5Gi` and `1Pi`.
    pub fn as_int64(self) -> Option<i64> {
        if !self.compact || self.scale < 0 {
            return None;
        }
        i64::try_from(self.mantissa_at(0)?).ok()
    }

    /// Returns the approximate amount (`Quantity.AsApproximateFloat64`).
    #[expect(clippy::cast_precision_loss, reason = "the result is an approximation")]
    pub fn as_approximate_f64(self) -> f64 {
        self.mantissa() as f64 * 10_f64.powi(self.scale)
    }

    /// Returns whether the amount is 0.
    pub const fn is_zero(self) -> bool {
        self.mantissa() == 0
    }

    /// Returns the sign of the amount: -1, 0 or 1.
    pub const fn signum(self) -> i32 {
        self.mantissa().signum() as i32
    }

    /// Returns the mantissa without trailing zeros, and its power of ten. Equal amounts give equal pairs.
    const fn normalized(self) -> (i128, i32) {
        let mut mantissa = self.mantissa();
        let mut scale = self.scale;
        if mantissa == 0 {
            return (0, 0);
        }
        while mantissa % 10 == 0 {
            mantissa /= 10;
            scale = scale.saturating_add(1);
        }
        (mantissa, scale)
    }

    /// Returns the amount if it is an integer that fits an `i128`.
    fn as_integer(self) -> Option<i128> {
        let mantissa = self.mantissa_at(0)?;
        let (_, scale) = self.normalized();
        (scale >= 0).then_some(mantissa)
    }

    /// Returns a string that parses to an [identical](Self::is_identical) quantity. Some results of
    /// arithmetic have no such string; for those it returns the canonical form, which has the same amount.
    pub fn to_lossless_string(self) -> String {
        let canonical = self.to_string();
        let round_trips = |text: &str| text.parse::<Self>().is_ok_and(|parsed| parsed.is_identical(self));
        if round_trips(&canonical) {
            return canonical;
        }
        let other = lossless::candidates(self).into_iter().find(|text| round_trips(text));
        other.unwrap_or(canonical)
    }

    /// Returns whether both quantities have the same representation, not just the same amount.
    pub fn is_identical(self, other: Self) -> bool {
        let parts = |quantity: Self| (quantity.mantissa(), quantity.scale, quantity.compact, quantity.format);
        parts(self) == parts(other)
    }
}

const fn power_of_ten(exponent: u32) -> Option<i128> {
    let index = exponent as usize;
    if index < POWERS_OF_TEN.len() { Some(POWERS_OF_TEN[index]) } else { None }
}

const fn fits_i64(value: i128) -> bool {
    i64::MIN as i128 <= value && value <= i64::MAX as i128
}

impl Default for Quantity {
    fn default() -> Self {
        Self::ZERO
    }
}

impl PartialEq for Quantity {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for Quantity {}

impl PartialOrd for Quantity {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Quantity {
    fn cmp(&self, other: &Self) -> Ordering {
        let scale = self.scale.min(other.scale);
        match (self.mantissa_at(scale), other.mantissa_at(scale)) {
            (Some(left), Some(right)) => left.cmp(&right),
            // Only one side is scaled up. If it overflows, it has the larger magnitude and its sign decides.
            (None, _) => self.signum().cmp(&0),
            (_, None) => 0.cmp(&other.signum()),
        }
    }
}

impl Hash for Quantity {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.normalized().hash(state);
    }
}

impl Neg for Quantity {
    type Output = Self;
    fn neg(self) -> Self {
        let mantissa = self.mantissa().saturating_neg();
        Self::new(mantissa, self.scale, self.compact && fits_i64(mantissa), self.format)
    }
}

impl Add for Quantity {
    type Output = Self;
    /// Returns the sum, in the format of the first operand unless that is 0 (`Quantity.Add`). If the mantissa
    /// overflows 128 bits, the result is the operand with the larger power of ten.
    fn add(self, other: Self) -> Self {
        let format = if self.is_zero() { other.format } else { self.format };
        let compact = self.compact && other.compact;
        // A zero must not add decimal places: `1 + 0m` still converts to an integer.
        let scale = match (self.is_zero(), other.is_zero()) {
            (_, true) if compact => self.scale,
            (true, false) if compact => other.scale,
            _ => self.scale.min(other.scale),
        };

        if let Some(left) = self.mantissa_at(scale)
            && let Some(right) = other.mantissa_at(scale)
            && let Some(sum) = left.checked_add(right)
        {
            return Self::new(sum, scale, compact && [left, right, sum].into_iter().all(fits_i64), format);
        }

        let dominant = if self.scale >= other.scale { self } else { other };
        Self { compact: false, format, ..dominant }
    }
}

impl Sub for Quantity {
    type Output = Self;
    /// Returns the difference, in the format of the first operand unless that is 0 (`Quantity.Sub`).
    fn sub(self, other: Self) -> Self {
        self + -other
    }
}

impl AddAssign for Quantity {
    fn add_assign(&mut self, other: Self) {
        *self = *self + other;
    }
}

impl SubAssign for Quantity {
    fn sub_assign(&mut self, other: Self) {
        *self = *self - other;
    }
}

impl FromStr for Quantity {
    type Err = QuantityError;

    /// Parses a quantity (`ParseQuantity`). Surrounding white space is an error.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Literal::parse(text)
            .and_then(|literal| literal.evaluate())
            .map_err(|reason| QuantityError { text: text.to_owned(), reason })
    }
}

impl fmt::Display for Quantity {
    /// Writes the canonical form (`CanonicalizeBytes`): no fraction, and the largest suffix that loses no
    /// precision.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_zero() {
            return f.pad("0");
        }
        let whole = if self.format == Format::BinarySi { self.as_integer() } else { None };
        let text = match whole {
            Some(whole) if whole.unsigned_abs() >= 1024 => binary_text(whole),
            _ => self.decimal_text(),
        };
        f.pad(&text)
    }
}

fn binary_text(mut whole: i128) -> String {
    let mut suffixes = BINARY_SUFFIXES.into_iter();
    let mut suffix = "";
    while whole % 1024 == 0
        && let Some(next) = suffixes.next()
    {
        suffix = next;
        whole /= 1024;
    }
    format!("{whole}{suffix}")
}

impl Quantity {
    fn decimal_text(self) -> String {
        let (mantissa, scale) = self.normalized();
        let exponent = scale - scale.rem_euclid(3);
        let zeros = |count: i32| "0".repeat(usize::try_from(count).unwrap_or(0));
        if self.format == Format::DecimalExponent {
            let number = format!("{mantissa}{}", zeros(scale - exponent));
            return if exponent == 0 { number } else { format!("{number}e{exponent}") };
        }
        // There is no suffix above E.
        let exponent = exponent.min(18);
        let suffix =
            DECIMAL_SUFFIXES.iter().find(|(_, power)| *power == exponent).map_or("", |(suffix, _)| suffix);
        format!("{mantissa}{}{suffix}", zeros(scale - exponent))
    }
}

impl fmt::Debug for Quantity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl serde::Serialize for Quantity {
    /// Writes the canonical form to human-readable formats, and the lossless [`Self::to_lossless_string`] to others.
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            serializer.collect_str(self)
        } else {
            serializer.serialize_str(&self.to_lossless_string())
        }
    }
}

impl<'de> serde::Deserialize<'de> for Quantity {
    /// Accepts a string, with optional surrounding white space, or an unquoted number.
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(QuantityVisitor)
    }
}

struct QuantityVisitor;

impl QuantityVisitor {
    fn parse<E: serde::de::Error>(text: &str) -> Result<Quantity, E> {
        text.trim().parse().map_err(E::custom)
    }
}

impl serde::de::Visitor<'_> for QuantityVisitor {
    type Value = Quantity;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a quantity like 500m, 1.5Gi or 2e3")
    }

    fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<Quantity, E> {
        Self::parse(text)
    }

    fn visit_i64<E: serde::de::Error>(self, number: i64) -> Result<Quantity, E> {
        Self::parse(&number.to_string())
    }

    fn visit_u64<E: serde::de::Error>(self, number: u64) -> Result<Quantity, E> {
        Self::parse(&number.to_string())
    }

    fn visit_i128<E: serde::de::Error>(self, number: i128) -> Result<Quantity, E> {
        Self::parse(&number.to_string())
    }

    fn visit_u128<E: serde::de::Error>(self, number: u128) -> Result<Quantity, E> {
        Self::parse(&number.to_string())
    }

    /// A float reaches the API server as JSON, in its shortest form.
    fn visit_f64<E: serde::de::Error>(self, number: f64) -> Result<Quantity, E> {
        Self::parse(&crate::go_text::json_number(number))
    }

    /// `null` is 0, as in the API server.
    fn visit_unit<E: serde::de::Error>(self) -> Result<Quantity, E> {
        Ok(Quantity::ZERO)
    }
}

mod literal;
mod lossless;
#[cfg(test)]
mod tests;
