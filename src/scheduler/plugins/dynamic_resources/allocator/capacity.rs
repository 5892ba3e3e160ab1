//! Consumable capacity: how much of a device a request consumes, and whether that much is free (KEP-5075).
//!
//! The rounding rules are those of `CapacityRequestPolicy` in the API reference of `resource.k8s.io/v1`.

use std::borrow::Cow;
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
pub enum CapacityError {
    #[error("capacity {name:?}: {problem}")]
    Amount { name: String, problem: Problem },
    #[error("capacity {bare:?} requested both as {bare:?} and as {qualified:?}")]
    RequestedTwice { bare: String, qualified: String },
}

const UNREPRESENTABLE: &str = "capacity request cannot be represented in the device's range arithmetic";

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Problem {
    #[error("capacity value is negative")]
    Negative,
    #[error("capacity value is negative: request {0}")]
    NegativeRequest(Quantity),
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
pub enum Unit {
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

    /// Whether an amount can be represented in this unit: exactly in milli-units, or without overflow in whole units.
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

/// The name of a capacity of a device.
struct CapacityName<'a> {
    published: &'a Str,
    /// The name with the driver's prefix added or removed, in the releases that equate the two.
    alias: Option<Cow<'a, str>>,
}

impl<'a> CapacityName<'a> {
    fn new(published: &'a Str, driver: &str, features: Features) -> Self {
        let alias = match published.split_once('/') {
            _ if !features.has(Behavior::QualifiedCapacityNames) => None,
            Some((domain, bare)) => (domain == driver).then_some(bare.into()),
            None => Some(format!("{driver}/{published}").into()),
        };
        Self { published, alias }
    }

    fn spellings(&self) -> impl Iterator<Item = &str> {
        std::iter::once(&**self.published).chain(self.alias.as_deref())
    }

    fn qualified(&self) -> &str {
        self.spellings().max_by_key(|it| it.len()).unwrap_or_default()
    }

    fn bare(&self) -> &str {
        self.spellings().min_by_key(|it| it.len()).unwrap_or_default()
    }

    fn amounts_in(&self, list: &BTreeMap<Str, Quantity>) -> impl Iterator<Item = Quantity> {
        self.spellings().filter_map(|name| list.get(name).copied())
    }

    fn error(&self, problem: Problem) -> CapacityError {
        CapacityError::Amount { name: self.qualified().to_owned(), problem }
    }
}

/// Each capacity of a device, with the amount that a request names for it.
pub(super) struct Demands<'a>(Vec<(CapacityName<'a>, &'a DeviceCapacity, Option<Quantity>)>);

impl<'a> Demands<'a> {
    /// Returns `None` if the device lacks a requested capacity.
    pub(super) fn new(
        driver: &str,
        capacities: &'a BTreeMap<Str, DeviceCapacity>,
        requested: Option<&CapacityRequirements>,
        features: Features,
    ) -> Result<Option<Self>, CapacityError> {
        let no_requests = BTreeMap::new();
        let requests = requested.map_or(&no_requests, |it| &it.requests);

        let mut demands = Vec::new();
        for (published, capacity) in capacities {
            let name = CapacityName::new(published, driver, features);
            // If a device publishes both spellings, the qualified one counts.
            if name.qualified() != &**published && capacities.contains_key(name.qualified()) {
                continue;
            }
            if name.amounts_in(requests).count() > 1 {
                return Err(CapacityError::RequestedTwice {
                    bare: name.bare().to_owned(),
                    qualified: name.qualified().to_owned(),
                });
            }

            let amount = name.amounts_in(requests).next();
            demands.push((name, capacity, amount));
        }

        let n_found = demands.iter().filter(|(.., amount)| amount.is_some()).count();
        Ok((n_found == requests.len()).then_some(Self(demands)))
    }

    /// Whether no requested amount exceeds the whole capacity. Request policies do not apply.
    pub(super) fn are_within_totals(&self) -> Result<bool, CapacityError> {
        if let Some((name, ..)) = self.0.iter().find(|(.., amount)| amount.is_some_and(|it| it.signum() < 0))
        {
            return Err(name.error(Problem::Negative));
        }
        Ok(self.0.iter().all(|(_, capacity, amount)| amount.is_none_or(|it| it <= capacity.value)))
    }

    /// Returns the amount that the request consumes of each capacity. Returns `None` if a request policy rejects the
    /// request, or the amounts do not fit beside the `consumed` ones.
    ///
    /// # Errors
    /// Returns an error if an amount is negative or out of range, in the releases that check this.
    // DIVERGES: If several capacities of a device are negative or out of range, kube-scheduler reports any one of them;
    // here the first by name.
    pub(super) fn share(
        &self,
        consumed: &[Option<&ConsumedCapacity>],
        features: Features,
    ) -> Result<Option<ConsumedCapacity>, CapacityError> {
        let mut share = ConsumedCapacity::new();
        for (name, capacity, amount) in &self.0 {
            let amount = consumption(*amount, capacity, features).map_err(|problem| name.error(problem))?;
            let in_use = consumed.iter().flatten().flat_map(|amounts| name.amounts_in(amounts));
            if let Some(amount) = amount
                && in_use.fold(amount, |sum, used| sum + used) <= capacity.value
            {
                share.insert(name.published.clone(), amount);
            }
        }

        Ok((share.len() == self.0.len()).then_some(share))
    }
}

/// Returns the amount that a request consumes of one capacity, or `None` if the request policy rejects it.
fn consumption(
    requested: Option<Quantity>,
    capacity: &DeviceCapacity,
    features: Features,
) -> Result<Option<Quantity>, Problem> {
    if let Some(amount) = requested.filter(|it| it.signum() < 0)
        && features.has(Behavior::NegativeAmountsInvalid)
    {
        return Err(Problem::NegativeRequest(amount));
    }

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
            let share = Demands::new("driver", &capacity, requested.as_ref(), features)
                .unwrap()
                .unwrap()
                .share(&[], features)
                .unwrap();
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
