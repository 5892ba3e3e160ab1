//! Consumable capacity: how much of a device a request consumes, and whether that much is free (KEP-5075).
//!
//! The rounding rules are those of `CapacityRequestPolicy` in the API reference of `resource.k8s.io/v1`.

use std::collections::BTreeMap;

use super::features::Features;
use crate::config::Behavior;
use crate::plugins::helper::devices::ConsumedCapacity;
use schedscope_api::objects::{
    CapacityRequestPolicy, CapacityRequestPolicyRange, CapacityRequirements, DeviceCapacity,
};
use schedscope_api::quantity::Format;
use schedscope_api::{Quantity, Str};

/// The consumption of a capacity cannot be computed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("capacity {name:?}: {problem}")]
pub struct CapacityError {
    name: Str,
    problem: Problem,
}

const UNREPRESENTABLE: &str = "capacity request cannot be represented in the device's range arithmetic";

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
enum Problem {
    #[error("capacity value is negative")]
    Negative,
    #[error("{UNREPRESENTABLE}: request {0} {text}", text = .1.text("is not a representable milli value", "exceeds MaxInt64"))]
    Request(Quantity, Unit),
    #[error(
        "{UNREPRESENTABLE}: rounding request {0} up to the next step passes {text}",
        text = .1.text("the milli-value range", "MaxInt64")
    )]
    Overflow(Quantity, Unit),
}

/// The unit in which the steps of a range are computed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Unit {
    Milli,
    /// Fractions are rounded up first.
    Whole,
}

impl Unit {
    /// Returns milli-units if they are enabled and express the range exactly.
    fn of(range: &CapacityRequestPolicyRange, features: Features) -> Self {
        let is_exact =
            [range.min, range.max, range.step].into_iter().flatten().all(|it| Self::Milli.holds(it));
        if features.fractional_capacity_range && is_exact { Self::Milli } else { Self::Whole }
    }

    /// Whether an amount can be computed with in this unit.
    fn holds(self, amount: Quantity) -> bool {
        match self {
            Self::Milli => self.quantity(self.count(amount)) == amount,
            Self::Whole => amount <= Quantity::from_value(i64::MAX),
        }
    }

    const fn count(self, amount: Quantity) -> i64 {
        match self {
            Self::Milli => amount.milli_value(),
            Self::Whole => amount.value(),
        }
    }

    const fn quantity(self, count: i64) -> Quantity {
        match self {
            Self::Milli if count % 1000 == 0 => Quantity::from_value(count / 1000),
            Self::Milli => Quantity::from_milli(count),
            Self::Whole => Quantity::from_value(count),
        }
    }

    const fn text(self, milli: &'static str, whole: &'static str) -> &'static str {
        match self {
            Self::Milli => milli,
            Self::Whole => whole,
        }
    }
}

/// Returns the amount that a request consumes of each capacity of a device. Returns `None` if the device lacks a
/// requested capacity, a request policy rejects the request, or the amounts do not fit beside the `consumed` ones.
///
/// # Errors
/// Returns an error if an amount is negative or out of range, in the releases that check this.
// DIVERGES: If several capacities of a device are negative or out of range, kube-scheduler reports any one of them;
// here the first by name.
pub(crate) fn share_of(
    capacity: &BTreeMap<Str, DeviceCapacity>,
    requested: Option<&CapacityRequirements>,
    consumed: &[Option<&ConsumedCapacity>],
    features: Features,
) -> Result<Option<ConsumedCapacity>, CapacityError> {
    let mut requested_names = requested.into_iter().flat_map(|requested| requested.requests.keys());
    if !requested_names.all(|name| capacity.contains_key(name)) {
        return Ok(None);
    }

    let mut share = ConsumedCapacity::new();
    for (name, capacity) in capacity {
        let amount = requested.and_then(|requested| requested.requests.get(name)).copied();
        let amount = consumption(amount, capacity, features)
            .map_err(|problem| CapacityError { name: name.clone(), problem })?;
        let in_use = consumed.iter().flatten().filter_map(|amounts| amounts.get(name));
        if let Some(amount) = amount
            && in_use.fold(amount, |sum, used| sum + *used) <= capacity.value
        {
            share.insert(name.clone(), amount);
        }
    }

    Ok((share.len() == capacity.len()).then_some(share))
}

/// Returns the amount that a request consumes of one capacity, or `None` if the request policy rejects it.
fn consumption(
    requested: Option<Quantity>,
    capacity: &DeviceCapacity,
    features: Features,
) -> Result<Option<Quantity>, Problem> {
    let amount = match (requested, &capacity.request_policy) {
        (Some(amount), Some(policy)) => smallest_valid_amount(policy, amount, features),
        (Some(amount), None) => Ok(Some(amount)),
        // A request that omits a capacity consumes the default, or else all of it.
        (None, Some(policy)) => Ok(policy.default.or_else(|| {
            let valid = smallest_valid_amount(policy, capacity.value, features);
            valid.ok().flatten().filter(|valid| *valid == capacity.value)
        })),
        (None, None) => Ok(Some(capacity.value)),
    };

    match amount {
        _ if !features.has(Behavior::ConsumableCapacityFixes) => Ok(amount.ok().flatten()),
        Ok(Some(amount)) if amount.signum() < 0 => Err(Problem::Negative),
        other => other,
    }
}

/// Returns the smallest amount of at least `requested` that a policy allows, if there is one.
fn smallest_valid_amount(
    policy: &CapacityRequestPolicy,
    requested: Quantity,
    features: Features,
) -> Result<Option<Quantity>, Problem> {
    let no_range = CapacityRequestPolicyRange::default();
    let range = policy.valid_range.as_ref().unwrap_or(&no_range);
    let is_default = |amount: &Quantity| policy.default == Some(*amount);

    let rounded = match (range.min, range.step) {
        (Some(min), _) if requested < min => Some(min),
        (Some(_), Some(step)) if step.is_zero() => None,
        (Some(min), Some(step)) => {
            let unit = Unit::of(range, features);
            if !unit.holds(requested) {
                return Err(Problem::Request(requested, unit));
            }

            let count = next_step(unit.count(requested), unit.count(min), unit.count(step));
            let count = count.ok_or(Problem::Overflow(requested, unit))?;
            let keeps_format = features.has(Behavior::ConsumableCapacityFixes);
            let format = if keeps_format { step.format() } else { Format::BinarySi };
            Some(unit.quantity(count).with_format(format))
        }
        (None, _) if !policy.valid_values.is_empty() => {
            let listed = policy.valid_values.iter().copied().find(|valid| *valid >= requested);
            listed.or_else(|| Some(requested).filter(is_default))
        }
        _ => Some(requested),
    };

    Ok(rounded.filter(|amount| is_default(amount) || range.max.is_none_or(|max| *amount <= max)))
}

/// Returns the smallest `min + n * step` of at least `requested`, or `None` on overflow or if `step` is 0.
fn next_step(requested: i64, min: i64, step: i64) -> Option<i64> {
    requested.checked_add(min.checked_sub(requested)?.checked_rem_euclid(step)?)
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::config::FeatureGates;

    /// Returns the consumed amount for each request ("" omits the capacity), or "-" if the device cannot
    /// serve it.
    fn consumed<const N: usize>(capacity: &str, requests: [&str; N]) -> [String; N] {
        let capacity: BTreeMap<Str, DeviceCapacity> =
            serde_saphyr::from_str(&format!("bw: {capacity}")).unwrap();
        requests.map(|amount| {
            let requested = (!amount.is_empty())
                .then(|| CapacityRequirements { requests: [("bw".into(), amount.parse().unwrap())].into() });
            let features = Features::new(&FeatureGates::default());
            let share = share_of(&capacity, requested.as_ref(), &[], features).unwrap();
            share.map_or_else(|| "-".to_owned(), |share| share["bw"].to_string())
        })
    }

    // The expected amounts, with their suffixes, are those that kube-scheduler v1.36.3 allocates.

    #[test]
    fn without_a_policy_a_request_consumes_its_amount_or_everything() {
        assert_eq!(consumed("{value: 100G}", ["", "0", "7G", "101G"]), ["100G", "0", "7G", "-"]);
    }

    #[test]
    fn a_range_rounds_up_to_its_minimum_and_steps() {
        let stepped =
            "{value: 100G, requestPolicy: {default: 2G, validRange: {min: 2G, step: 3G, max: 11G}}}";
        assert_eq!(
            consumed(stepped, ["", "1", "2G", "2001M", "11G", "11001M"]),
            ["2G", "2G", "1953125Ki", "5000000000", "11000000000", "-"]
        );
        let continuous = "{value: 100G, requestPolicy: {default: 1Mi, validRange: {min: 1Mi, max: 6Mi}}}";
        assert_eq!(consumed(continuous, ["1k", "1500k", "6Mi", "7Mi"]), ["1Mi", "1500k", "6Mi", "-"]);
    }

    #[test]
    fn steps_are_whole_units() {
        let halves = "{value: 100G, requestPolicy: {default: 500m, validRange: {min: 500m, step: 500m}}}";
        assert_eq!(consumed(halves, ["250m", "500m", "750m", "1250m"]), ["500m", "1", "1", "2"]);
    }

    #[test]
    fn valid_values_round_up_to_the_next_one() {
        let listed = "{value: 100G, requestPolicy: {default: 4, validValues: [4, 16, 64]}}";
        assert_eq!(consumed(listed, ["", "0", "5", "16", "65"]), ["4", "4", "16", "16", "-"]);
    }

    #[test]
    fn without_a_default_the_whole_capacity_must_be_valid() {
        for policy in ["validRange: {min: 1, max: 5}", "validRange: {min: 1, step: 3}", "validValues: [2]"] {
            assert_eq!(consumed(&format!("{{value: 8, requestPolicy: {{{policy}}}}}"), [""]), ["-"]);
        }
    }
}
