//! ResourceSlices indexed by node and by pool, with cached selector results.
//!
//! Follows the ResourceSlice lister passed to upstream's allocator (`NewAllocator`). Selector results are
//! cached across cycles, because they depend only on the slice and the selector.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use super::allocated::PoolId;
use super::taint_rules::TaintRules;
use schedscope_api::Str;
use schedscope_api::objects::{Device, DeviceAttribute, ResourceSlice};
use schedscope_cel::{Attribute, DeviceSelector, EvalError};

/// Maximum number of selectors with cached results per slice. Exceeding it clears the cache.
const CACHED_SELECTORS_MAX: usize = 16;

/// A selector expression and its results so far, in the order of the slice's devices.
type Verdicts = (Arc<str>, Vec<Option<bool>>);

/// A slice with its devices prepared for selector evaluation.
#[derive(Debug)]
pub struct IndexedSlice {
    /// The slice, with the taints of `rules`.
    pub slice: Arc<ResourceSlice>,
    /// The DeviceTaintRules for the slice.
    pub rules: TaintRules,
    prepared: OnceLock<Vec<schedscope_cel::Device>>,
    verdicts: Mutex<Vec<Verdicts>>,
}

impl IndexedSlice {
    fn new(slice: &Arc<ResourceSlice>, rules: TaintRules) -> Self {
        Self { slice: rules.apply(slice), rules, prepared: OnceLock::new(), verdicts: Mutex::default() }
    }

    /// Returns whether a selector matches the device at `index`, or false if there is no such device.
    ///
    /// # Errors
    /// Returns an error if evaluating the selector fails.
    pub fn matches(&self, index: usize, selector: &DeviceSelector) -> Result<bool, EvalError> {
        let expression = selector.expression();
        {
            let verdicts = self.verdicts.lock().unwrap_or_else(PoisonError::into_inner);
            let cached = verdicts.iter().find(|(cached, _)| cached.as_ref() == expression);
            if let Some(&Some(accepts)) = cached.and_then(|(_, verdicts)| verdicts.get(index)) {
                return Ok(accepts);
            }
        }

        let devices = &self.slice.spec.devices;
        let prepared = self
            .prepared
            .get_or_init(|| devices.iter().map(|device| prepare(&self.slice.spec.driver, device)).collect());
        let Some(device) = prepared.get(index) else { return Ok(false) };
        let accepts = selector.matches(device)?;

        let mut verdicts = self.verdicts.lock().unwrap_or_else(PoisonError::into_inner);
        let position = verdicts.iter().position(|(cached, _)| cached.as_ref() == expression);
        let position = position.unwrap_or_else(|| {
            if verdicts.len() >= CACHED_SELECTORS_MAX {
                verdicts.clear();
            }
            verdicts.push((expression.into(), vec![None; devices.len()]));
            verdicts.len() - 1
        });
        if let Some(cached) = verdicts.get_mut(position).and_then(|(_, verdicts)| verdicts.get_mut(index)) {
            *cached = Some(accepts);
        }
        Ok(accepts)
    }

    /// Like `matches`, but evaluates the device as a whole, with `allowMultipleAllocations` unset.
    ///
    /// # Errors
    /// Returns an error if evaluating the selector fails.
    pub(crate) fn matches_as_whole(
        &self,
        index: usize,
        selector: &DeviceSelector,
    ) -> Result<bool, EvalError> {
        match self.slice.spec.devices.get(index) {
            Some(device) if device.allow_multiple_allocations == Some(true) => {
                let whole = Device { allow_multiple_allocations: None, ..device.clone() };
                selector.matches(&prepare(&self.slice.spec.driver, &whole))
            }
            _ => self.matches(index, selector),
        }
    }
}

/// Converts a device into the input of a CEL selector.
fn prepare(driver: &Str, device: &Device) -> schedscope_cel::Device {
    let attributes = device.attributes.iter().map(|(name, value)| (name.as_ref(), attribute(value)));
    let capacity = device.capacity.iter().map(|(name, capacity)| (name.as_ref(), capacity.value));
    schedscope_cel::Device::new(driver.clone(), attributes, capacity, device.allow_multiple_allocations)
}

/// Returns the attribute's value, checking the fields in upstream's order (`getAttributeValue`).
fn attribute(value: &DeviceAttribute) -> Attribute {
    if !value.ints.is_empty() {
        Attribute::Ints(value.ints.clone())
    } else if !value.bools.is_empty() {
        Attribute::Bools(value.bools.clone())
    } else if !value.strings.is_empty() {
        Attribute::Strings(value.strings.clone())
    } else if !value.versions.is_empty() {
        Attribute::Versions(value.versions.clone())
    } else if let Some(int) = value.int {
        Attribute::Int(int)
    } else if let Some(bool) = value.bool {
        Attribute::Bool(bool)
    } else if let Some(string) = &value.string {
        Attribute::String(string.clone())
    } else if let Some(version) = &value.version {
        Attribute::Version(version.clone())
    } else {
        Attribute::Unset
    }
}

type ByName = BTreeMap<Str, Arc<IndexedSlice>>;

/// All ResourceSlices.
#[derive(Clone, Default)]
pub struct DeviceSlices {
    on_node: BTreeMap<Str, ByName>,
    shared: ByName,
    by_pool: BTreeMap<PoolId, ByName>,
}

impl fmt::Debug for DeviceSlices {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "DeviceSlices({})", self.iter().count())
    }
}

impl DeviceSlices {
    /// Inserts a slice. Any previous slice with the same name and another node or pool must have been removed.
    pub fn insert(&mut self, slice: &Arc<ResourceSlice>, rules: TaintRules) {
        let name = slice.metadata.name.clone();
        let slice = Arc::new(IndexedSlice::new(slice, rules));
        match node_of(&slice.slice) {
            Some(node) => {
                self.on_node.entry(node.clone()).or_default().insert(name.clone(), Arc::clone(&slice))
            }
            None => self.shared.insert(name.clone(), Arc::clone(&slice)),
        };
        self.by_pool.entry(PoolId::of(&slice.slice)).or_default().insert(name, slice);
    }

    /// Removes a slice.
    pub fn remove(&mut self, slice: &ResourceSlice) {
        let name = &slice.metadata.name;
        match node_of(slice) {
            Some(node) => remove_from_index(&mut self.on_node, node, name),
            None => drop(self.shared.remove(name)),
        }
        remove_from_index(&mut self.by_pool, &PoolId::of(slice), name);
    }

    /// Returns the stored version of a slice.
    pub fn get(&self, slice: &ResourceSlice) -> Option<&Arc<ResourceSlice>> {
        Some(&self.by_pool.get(&PoolId::of(slice))?.get(&slice.metadata.name)?.slice)
    }

    /// Returns the slices that may be relevant to a node.
    pub fn for_node(&self, node: &str) -> impl Iterator<Item = &Arc<IndexedSlice>> {
        let on_node = self.on_node.get(node).into_iter().flat_map(BTreeMap::values);
        on_node.chain(self.shared.values())
    }

    /// Returns the slices of a pool, across all generations.
    pub(crate) fn of_pool(&self, id: &PoolId) -> impl Iterator<Item = &Arc<IndexedSlice>> {
        self.by_pool.get(id).into_iter().flat_map(BTreeMap::values)
    }

    /// Iterates over all slices, grouped by pool.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<ResourceSlice>> {
        self.by_pool.values().flat_map(BTreeMap::values).map(|slice| &slice.slice)
    }
}

/// Returns the node of a node-local slice. A slice with shared counters is never treated as node-local.
fn node_of(slice: &ResourceSlice) -> Option<&Str> {
    if !slice.spec.shared_counters.is_empty() {
        return None;
    }
    slice.spec.node_name.as_ref().filter(|node| !node.is_empty())
}

fn remove_from_index<K: Ord>(map: &mut BTreeMap<K, ByName>, key: &K, name: &Str) {
    if let Some(slices) = map.get_mut(key) {
        slices.remove(name);
        if slices.is_empty() {
            map.remove(key);
        }
    }
}
