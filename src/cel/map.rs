//! CEL map values: maps built by expressions, objects, and the maps that expose a device.
//!
//! Looking up an attribute or capacity domain that a device does not have returns an empty map, as with
//! upstream's `newStringInterfaceMapWithDefault`.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use super::device::DeviceData;
use super::text::go_value;
use super::value::{Fault, Value};

#[derive(Clone, Debug)]
pub(super) enum Map {
    Entries(Arc<Entries>),
    Object(LazyObject),
    /// The variable `device`.
    Device(Arc<DeviceData>),
    /// Attributes by domain.
    Attributes(Arc<DeviceData>),
    /// Capacities by domain.
    Capacities(Arc<DeviceData>),
    /// The attributes of one domain, by the index of the domain.
    AttributesOf(Arc<DeviceData>, usize),
    /// The capacities of one domain.
    CapacitiesOf(Arc<DeviceData>, usize),
}

type FieldReader = dyn Fn(&str) -> Option<Value> + Send + Sync;

/// An object of a declared type. Its keys are the fields that are not zero, but every field can be read.
#[derive(Clone)]
pub(super) struct LazyObject {
    pub(super) fields: &'static [&'static str],
    pub(super) read: Arc<FieldReader>,
}

impl LazyObject {
    fn keys(&self) -> impl Iterator<Item = &'static str> {
        self.fields.iter().copied().filter(|name| (self.read)(name).is_some_and(|field| !field.is_zero()))
    }
}

impl fmt::Debug for LazyObject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("LazyObject").field(&self.fields).finish()
    }
}

/// Map entries in insertion order, with an index of those that have simple keys.
#[derive(Clone, Debug, Default)]
pub(super) struct Entries {
    entries: Vec<(Value, Value)>,
    index: BTreeMap<Key, usize>,
    weight: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Key {
    Null,
    Bool(bool),
    Int(i64),
    Uint(u64),
    /// The bits of a double other than NaN. Positive and negative zero are the same key.
    Double(u64),
    String(Arc<str>),
    Duration(i64),
}

fn simple_key(value: &Value) -> Option<Key> {
    match value {
        Value::Null => Some(Key::Null),
        Value::Bool(value) => Some(Key::Bool(*value)),
        Value::Int(value) => Some(Key::Int(*value)),
        Value::Uint(value) => Some(Key::Uint(*value)),
        Value::Double(value) if value.is_nan() => None,
        Value::Double(value) => Some(Key::Double((value + 0.0).to_bits())),
        Value::String(value) => Some(Key::String(value.clone())),
        Value::Duration(value) => Some(Key::Duration(*value)),
        _ => None,
    }
}

impl Entries {
    /// Adds an entry, or replaces the one whose key has the same type and value.
    pub(super) fn put(&mut self, key: Value, value: Value) {
        self.weight = self.weight.saturating_add(key.weight()).saturating_add(value.weight());
        if let Some(simple) = simple_key(&key) {
            if let Some(existing) = self.index.get(&simple).copied()
                && let Some(entry) = self.entries.get_mut(existing)
            {
                entry.1 = value;
                return;
            }
            self.index.insert(simple, self.entries.len());
        }
        self.entries.push((key, value));
    }

    /// Removes the entry whose key has the same type and value.
    pub(super) fn remove(&mut self, key: &Value) {
        let Some(found) = simple_key(key).and_then(|simple| self.index.remove(&simple)) else { return };
        self.entries.remove(found);
        for index in self.index.values_mut().filter(|index| **index > found) {
            *index -= 1;
        }
    }

    fn get(&self, key: &Key) -> Option<Value> {
        let found = *self.index.get(key)?;
        self.entries.get(found).map(|(_, value)| value.clone())
    }

    /// Looks up a key. A numeric key also matches equal keys of other numeric types.
    fn find(&self, key: &Value) -> Option<Value> {
        if let Some(found) = simple_key(key).and_then(|simple| self.get(&simple)) {
            return Some(found);
        }
        match key {
            Value::Double(value) => {
                let as_int = whole(*value).and_then(|whole| i64::try_from(whole).ok());
                let as_uint = whole(*value).and_then(|whole| u64::try_from(whole).ok());
                as_int
                    .and_then(|value| self.get(&Key::Int(value)))
                    .or_else(|| as_uint.and_then(|value| self.get(&Key::Uint(value))))
            }
            Value::Int(value) => self.get(&Key::Uint(u64::try_from(*value).ok()?)),
            Value::Uint(value) => self.get(&Key::Int(i64::try_from(*value).ok()?)),
            _ => None,
        }
    }
}

/// Converts a double to an integer if the conversion is exact.
#[expect(clippy::cast_possible_truncation, reason = "checked to be whole and within 66 bits")]
pub(super) fn whole(value: f64) -> Option<i128> {
    (value.fract().abs() <= 0.0 && value.abs() < 7.0e19).then_some(value as i128)
}

impl Map {
    pub(super) fn new(entries: Entries) -> Self {
        Self::Entries(Arc::new(entries))
    }

    pub(super) fn len(&self) -> usize {
        match self {
            Self::Entries(entries) => entries.entries.len(),
            Self::Object(object) => object.keys().count(),
            Self::Device(_) => DEVICE_FIELDS.len(),
            Self::Attributes(device) => device.attributes.len(),
            Self::Capacities(device) => device.capacity.len(),
            Self::AttributesOf(device, domain) => device.attributes.get(*domain).map_or(0, |(_, d)| d.len()),
            Self::CapacitiesOf(device, domain) => device.capacity.get(*domain).map_or(0, |(_, d)| d.len()),
        }
    }

    /// Returns the number of values that a full traversal visits. A device's maps are small and count as 1.
    pub(super) fn weight(&self) -> u64 {
        match self {
            Self::Entries(entries) => entries.weight.saturating_add(1),
            _ => 1,
        }
    }

    /// Returns whether the map contains the key. Unlike a lookup, this reports a missing domain as missing.
    pub(super) fn contains(&self, key: &Value) -> bool {
        match (self, key) {
            (Self::Attributes(device), Value::String(key)) => position(&device.attributes, key).is_some(),
            (Self::Capacities(device), Value::String(key)) => position(&device.capacity, key).is_some(),
            (Self::Attributes(_) | Self::Capacities(_), _) => false,
            _ => self.find(key).is_some(),
        }
    }

    pub(super) fn find(&self, key: &Value) -> Option<Value> {
        let name = match (self, key) {
            (Self::Entries(entries), _) => return entries.find(key),
            (_, Value::String(name)) => Some(name),
            _ => None,
        };
        let or_empty = |map: Option<Self>| Value::Map(map.unwrap_or_else(|| Self::new(Entries::default())));

        match self {
            Self::Entries(_) => None,
            Self::Object(object) => (object.read)(name?),
            Self::Device(device) => device_field(device, name?),
            Self::Attributes(device) => {
                let domain = name.and_then(|name| position(&device.attributes, name));
                Some(or_empty(domain.map(|domain| Self::AttributesOf(device.clone(), domain))))
            }
            Self::Capacities(device) => {
                let domain = name.and_then(|name| position(&device.capacity, name));
                Some(or_empty(domain.map(|domain| Self::CapacitiesOf(device.clone(), domain))))
            }
            Self::AttributesOf(device, domain) => {
                let entries = &device.attributes.get(*domain)?.1;
                entries.get(position(entries, name?)?).map(|(_, value)| Value::attribute(value))
            }
            Self::CapacitiesOf(device, domain) => {
                let entries = &device.capacity.get(*domain)?.1;
                entries.get(position(entries, name?)?).map(|(_, amount)| Value::quantity(*amount))
            }
        }
    }

    /// Returns the keys in order.
    pub(super) fn keys(&self) -> Vec<Value> {
        fn names<T>(entries: &[(Arc<str>, T)]) -> Vec<Value> {
            entries.iter().map(|(name, _)| Value::String(name.clone())).collect()
        }
        match self {
            Self::Entries(entries) => entries.entries.iter().map(|(key, _)| key.clone()).collect(),
            Self::Object(object) => object.keys().map(Value::string).collect(),
            Self::Device(_) => DEVICE_FIELDS.iter().map(|name| Value::string(*name)).collect(),
            Self::Attributes(device) => names(&device.attributes),
            Self::Capacities(device) => names(&device.capacity),
            Self::AttributesOf(device, domain) => {
                device.attributes.get(*domain).map(|(_, entries)| names(entries)).unwrap_or_default()
            }
            Self::CapacitiesOf(device, domain) => {
                device.capacity.get(*domain).map(|(_, entries)| names(entries)).unwrap_or_default()
            }
        }
    }

    /// Returns the keys and values in order.
    pub(super) fn entries(&self) -> Vec<(Value, Value)> {
        let value = |key: Value| self.find(&key).map(|value| (key, value));
        match self {
            Self::Entries(entries) => entries.entries.clone(),
            _ => self.keys().into_iter().filter_map(value).collect(),
        }
    }

    /// Returns an ordinary copy of the map, in which a missing domain does not default to an empty map.
    pub(super) fn plain(&self) -> Self {
        if !matches!(self, Self::Attributes(_) | Self::Capacities(_)) {
            return self.clone();
        }
        Self::new(self.copy_entries())
    }

    pub(super) fn equal(&self, other: &Self) -> bool {
        self.len() == other.len()
            && self.entries().iter().all(|(key, value)| {
                // An error counts as equal here.
                other.find(key).is_some_and(|other| value.equal(&other) != Ok(false))
            })
    }

    /// Returns the map with entries added (`cel.@mapInsert`). A key that already exists is an error.
    pub(super) fn with_entries(mut self, added: Vec<(Value, Value)>) -> Result<Self, Fault> {
        for (key, value) in added {
            if self.find(&key).is_some() {
                return Err(Fault::new(format!("insert failed: key {} already exists", go_value(&key))));
            }
            let mut entries = match self {
                Self::Entries(entries) => entries,
                other => Arc::new(other.copy_entries()),
            };
            Arc::make_mut(&mut entries).put(key, value);
            self = Self::Entries(entries);
        }
        Ok(self)
    }

    fn copy_entries(&self) -> Entries {
        let mut entries = Entries::default();
        self.entries().into_iter().for_each(|(key, value)| entries.put(key, value));
        entries
    }
}

const DEVICE_FIELDS: [&str; 4] = ["allowMultipleAllocations", "attributes", "capacity", "driver"];

fn device_field(device: &Arc<DeviceData>, name: &str) -> Option<Value> {
    match name {
        "driver" => Some(Value::String(device.driver.clone())),
        "attributes" => Some(Value::Map(Map::Attributes(device.clone()))),
        "capacity" => Some(Value::Map(Map::Capacities(device.clone()))),
        "allowMultipleAllocations" => Some(Value::Bool(device.allow_multiple_allocations)),
        _ => None,
    }
}

/// Returns the index of a name in sorted entries.
fn position<T>(entries: &[(Arc<str>, T)], name: &str) -> Option<usize> {
    entries.binary_search_by(|(existing, _)| (**existing).cmp(name)).ok()
}
