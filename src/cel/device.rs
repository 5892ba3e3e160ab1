//! The input of a device selector: a device's driver, attributes and capacities, prepared once for many
//! selectors.
//!
//! Follows `Device` and `getAttributeValue` in `k8s.io/dynamic-resource-allocation/cel`. A name without a
//! domain belongs to the driver's domain.

use std::sync::Arc;

use super::semver::{Version, VersionError};
use schedscope_api::{Quantity, Str};

/// A device attribute as in the API. If an API object sets several values, the caller uses the first in the
/// order of these variants, so lists take precedence over single values.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Attribute {
    /// `ints` (gate `DRAListTypeAttributes`).
    Ints(Vec<i64>),
    /// `bools` (gate `DRAListTypeAttributes`).
    Bools(Vec<bool>),
    /// `strings` (gate `DRAListTypeAttributes`).
    Strings(Vec<Str>),
    /// `versions` (gate `DRAListTypeAttributes`), not parsed yet.
    Versions(Vec<Str>),
    /// `int`.
    Int(i64),
    /// `bool`.
    Bool(bool),
    /// `string`.
    String(Str),
    /// `version`, not parsed yet.
    Version(Str),
    /// No value that this version supports. Every selector fails on such a device.
    Unset,
}

/// An attribute in the form that selectors evaluate.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Prepared {
    Ints(Vec<i64>),
    Bools(Vec<bool>),
    Strings(Vec<Str>),
    Versions(Vec<Arc<Version>>),
    Int(i64),
    Bool(bool),
    String(Str),
    Version(Arc<Version>),
}

/// Values by name within one domain, sorted by name.
pub(super) type Domain<T> = Vec<(Str, T)>;
/// Domains, sorted by name.
pub(super) type Domains<T> = Vec<(Str, Domain<T>)>;

/// A device prepared for selectors, with qualified names split and versions parsed. Create it once per device
/// and reuse it, so that selectors can read it without copying.
#[derive(Clone, Debug)]
pub struct Device(Arc<DeviceData>);

/// The shared data of a device.
#[derive(Debug)]
pub(super) struct DeviceData {
    pub(super) driver: Str,
    pub(super) allow_multiple_allocations: bool,
    pub(super) attributes: Domains<Prepared>,
    pub(super) capacity: Domains<Quantity>,
    /// The first attribute that no selector can read, with the error.
    pub(super) first_invalid: Option<AttributeError>,
    /// The first list attribute, with the error for selectors that lack the list feature.
    pub(super) first_list: Option<AttributeError>,
}

impl Device {
    /// Prepares a device of `driver`. Names are `domain/name` or `name`. For duplicate names the last value
    /// wins. `allow_multiple_allocations` defaults to false.
    pub fn new<'a>(
        driver: impl Into<Str>,
        attributes: impl IntoIterator<Item = (&'a str, Attribute)>,
        capacity: impl IntoIterator<Item = (&'a str, Quantity)>,
        allow_multiple_allocations: Option<bool>,
    ) -> Self {
        let driver = driver.into();
        let mut first_invalid: Option<AttributeError> = None;
        let mut first_list: Option<AttributeError> = None;
        let mut prepared = Vec::new();
        for (name, attribute) in attributes {
            if matches!(
                attribute,
                Attribute::Ints(_) | Attribute::Bools(_) | Attribute::Strings(_) | Attribute::Versions(_)
            ) {
                keep_first(&mut first_list, name, Unreadable::Unsupported);
            }
            match prepare(attribute) {
                Ok(value) => {
                    let (domain, id) = split_name(name, &driver);
                    prepared.push((domain, id, value));
                }
                Err(reason) => keep_first(&mut first_invalid, name, reason),
            }
        }

        let capacity = capacity.into_iter().map(|(name, quantity)| {
            let (domain, id) = split_name(name, &driver);
            (domain, id, quantity)
        });
        let capacity = by_domain(capacity.collect());

        Self(Arc::new(DeviceData {
            driver,
            allow_multiple_allocations: allow_multiple_allocations.unwrap_or(false),
            attributes: by_domain(prepared),
            capacity,
            first_invalid,
            first_list,
        }))
    }

    /// Returns the driver name.
    pub fn driver(&self) -> &str {
        &self.0.driver
    }

    /// Returns the device's shared data.
    pub(super) fn inner(&self) -> &Arc<DeviceData> {
        &self.0
    }

    /// Returns the error that makes every selector fail on this device, if any. Upstream visits attributes in
    /// random order. This reports the first by name.
    pub(super) fn unreadable(&self, lists: bool) -> Option<&AttributeError> {
        let first_invalid = self.0.first_invalid.as_ref();
        if lists {
            return first_invalid;
        }

        match (first_invalid, &self.0.first_list) {
            (Some(invalid), Some(list)) if invalid.name <= list.name => Some(invalid),
            (_, Some(list)) => Some(list),
            (_, None) => first_invalid,
        }
    }
}

/// An attribute that selectors cannot read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("attribute {name}: {reason}")]
pub(super) struct AttributeError {
    name: Str,
    reason: Unreadable,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
enum Unreadable {
    #[error("unsupported attribute value")]
    Unsupported,
    #[error("parse semantic version: {0}")]
    Version(VersionError),
}

/// Stores the error if its attribute is the first by name.
fn keep_first(first: &mut Option<AttributeError>, name: &str, reason: Unreadable) {
    if first.as_ref().is_none_or(|first| name < &*first.name) {
        *first = Some(AttributeError { name: name.into(), reason });
    }
}

fn prepare(attribute: Attribute) -> Result<Prepared, Unreadable> {
    let version = |text: &str| Version::parse(text).map(Arc::new).map_err(Unreadable::Version);
    Ok(match attribute {
        Attribute::Ints(values) => Prepared::Ints(values),
        Attribute::Bools(values) => Prepared::Bools(values),
        Attribute::Strings(values) => Prepared::Strings(values),
        Attribute::Versions(values) => {
            Prepared::Versions(values.iter().map(|text| version(text)).collect::<Result<_, _>>()?)
        }
        Attribute::Int(value) => Prepared::Int(value),
        Attribute::Bool(value) => Prepared::Bool(value),
        Attribute::String(value) => Prepared::String(value),
        Attribute::Version(text) => Prepared::Version(version(&text)?),
        Attribute::Unset => return Err(Unreadable::Unsupported),
    })
}

fn split_name(name: &str, driver: &Str) -> (Str, Str) {
    match name.split_once('/') {
        Some((domain, id)) => (domain.into(), id.into()),
        None => (driver.clone(), name.into()),
    }
}

fn by_domain<T>(mut values: Vec<(Str, Str, T)>) -> Domains<T> {
    // The sort is stable, so the last of several equal names replaces the others.
    values.sort_by(|a, b| (&a.0, &a.1).cmp(&(&b.0, &b.1)));
    let mut domains: Domains<T> = Vec::new();
    for (domain, id, value) in values {
        if domains.last().is_none_or(|(last, _)| *last != domain) {
            domains.push((domain, Vec::new()));
        }
        if let Some((_, entries)) = domains.last_mut() {
            match entries.last_mut() {
                Some(last) if last.0 == id => last.1 = value,
                _ => entries.push((id, value)),
            }
        }
    }
    domains
}
