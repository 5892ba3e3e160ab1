//! Tracks allocated devices incrementally, claim by claim, so that no cycle has to read all claims.
//!
//! Follows `allocateddevices.go` and `structured/schedulerapi`. Allocations with admin access are not
//! counted. With the DRAConsumableCapacity feature gate, a share of a device counts as the capacity it
//! consumes; without it, as the whole device.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use imbl::ordmap::DiffItem;

use crate::framework::saved::{
    RestoreError, Saved, StateReader, StateWriter, Value, save_fields, saved_struct,
};
use schedscope_api::objects::{DeviceRequestAllocationResult, ResourceClaim, ResourceSlice};
use schedscope_api::{Digest, Digestible, Quantity, SharedMap, Str, Uid};

/// Consumed amounts by capacity name.
pub type ConsumedCapacity = BTreeMap<Str, Quantity>;

/// Adds the amounts in `more` to `sum`.
pub fn add_capacity(sum: &mut ConsumedCapacity, added: &ConsumedCapacity) {
    for (name, amount) in added {
        sum.entry(name.clone()).and_modify(|sum| *sum += *amount).or_insert(*amount);
    }
}

/// Subtracts the amounts in `less` from `sum`, ignoring capacities that are not in `sum`.
fn subtract_capacity(sum: &mut ConsumedCapacity, removed: &ConsumedCapacity) {
    for (name, amount) in removed {
        if let Some(sum) = sum.get_mut(name) {
            *sum -= *amount;
        }
    }
}

/// The identifier of a pool: its driver and name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PoolId {
    /// The driver name.
    pub driver: Str,
    /// The pool name.
    pub pool: Str,
}

impl PoolId {
    /// Returns the pool of a slice.
    pub fn of(slice: &ResourceSlice) -> Self {
        Self { driver: slice.spec.driver.clone(), pool: slice.spec.pool.name.clone() }
    }
}

impl fmt::Display for PoolId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.driver, self.pool)
    }
}

/// The identifier of a device.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DeviceId {
    /// The device's pool.
    pub pool: PoolId,
    /// The device name within the pool.
    pub device: Str,
}

impl DeviceId {
    /// Returns the device of an allocation result.
    pub fn of(result: &DeviceRequestAllocationResult) -> Self {
        Self {
            pool: PoolId { driver: result.driver.clone(), pool: result.pool.clone() },
            device: result.device.clone(),
        }
    }
}

impl fmt::Display for DeviceId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.pool, self.device)
    }
}

/// The allocated devices of one pool, by device name.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct PoolUse {
    /// The exclusively allocated devices.
    pub devices: BTreeSet<Str>,
    /// The share IDs of each shared device.
    pub shares: BTreeMap<Str, BTreeSet<Uid>>,
    /// The capacity consumed on each shared device.
    pub capacity: BTreeMap<Str, ConsumedCapacity>,
}

impl PoolUse {
    /// Whether the device is allocated, as a whole or in part.
    pub fn is_allocated(&self, device: &str) -> bool {
        self.devices.contains(device)
            || self.shares.contains_key(device)
            || self.capacity.contains_key(device)
    }

    fn is_empty(&self) -> bool {
        self.devices.is_empty() && self.shares.is_empty() && self.capacity.is_empty()
    }
}

/// The devices allocated to claims.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct AllocatedDevices {
    /// Every cycle keeps a copy until its pod is bound, so a change must not copy the other pools.
    pools: SharedMap<PoolId, Arc<PoolUse>>,
}

impl AllocatedDevices {
    /// Returns the allocations in a pool, or `None` if there are none.
    pub fn pool(&self, id: &PoolId) -> Option<&PoolUse> {
        self.pools.get(id).map(AsRef::as_ref)
    }

    /// Returns the pools whose use differs. If both derive from one clone, this takes time in proportion to the changes.
    fn changed_pools<'a>(&'a self, earlier: &'a Self) -> impl Iterator<Item = &'a PoolId> {
        earlier.pools.diff(&self.pools).map(|item| match item {
            DiffItem::Add(id, _) | DiffItem::Remove(id, _) | DiffItem::Update { new: (id, _), .. } => id,
        })
    }

    /// Whether no device is allocated.
    pub fn is_empty(&self) -> bool {
        self.pools.is_empty()
    }

    /// Adds the devices of a claim. `shares` is whether DRAConsumableCapacity is enabled.
    pub fn add(&mut self, claim: &ResourceClaim, shares: bool) {
        for result in allocated(claim) {
            let id = DeviceId::of(result);
            let pool_use = Arc::make_mut(self.pools.entry(id.pool).or_default());
            match &result.share_id {
                Some(share) if shares => {
                    pool_use.shares.entry(id.device.clone()).or_default().insert(share.clone());
                    if !result.consumed_capacity.is_empty() {
                        add_capacity(
                            pool_use.capacity.entry(id.device).or_default(),
                            &result.consumed_capacity,
                        );
                    }
                }
                _ => {
                    pool_use.devices.insert(id.device);
                }
            }
        }
    }

    /// Removes the devices of a claim.
    pub fn remove(&mut self, claim: &ResourceClaim, shares: bool) {
        for result in allocated(claim) {
            let id = DeviceId::of(result);
            let Some(pool_use) = self.pools.get_mut(&id.pool).map(Arc::make_mut) else { continue };

            match &result.share_id {
                Some(share) if shares => {
                    if let Some(share_ids) = pool_use.shares.get_mut(&id.device) {
                        share_ids.remove(share);
                        if share_ids.is_empty() {
                            pool_use.shares.remove(&id.device);
                        }
                    }
                    if let Some(consumed) = pool_use.capacity.get_mut(&id.device) {
                        subtract_capacity(consumed, &result.consumed_capacity);
                        if consumed.values().all(|amount| amount.is_zero()) {
                            pool_use.capacity.remove(&id.device);
                        }
                    }
                }
                _ => {
                    pool_use.devices.remove(&id.device);
                }
            }

            if pool_use.is_empty() {
                self.pools.remove(&id.pool);
            }
        }
    }
}

/// Returns the allocated devices of a claim, except those with admin access.
fn allocated(claim: &ResourceClaim) -> impl Iterator<Item = &DeviceRequestAllocationResult> {
    let allocation = claim.status.allocation.iter();
    let results = allocation.flat_map(|allocation| &allocation.devices.results);
    results.filter(|result| result.admin_access != Some(true))
}

impl Digestible for AllocatedDevices {
    fn digest(&self, digest: &mut Digest) {
        digest.len(self.pools.len());
        for (id, pool_use) in &self.pools {
            digest.str(&id.driver).str(&id.pool);

            digest.len(pool_use.devices.len());
            for device in &pool_use.devices {
                digest.str(device);
            }

            digest.len(pool_use.shares.len());
            for (device, shares) in &pool_use.shares {
                digest.str(device).len(shares.len());
                for share in shares {
                    digest.str(share);
                }
            }

            digest.len(pool_use.capacity.len());
            for (device, consumed) in &pool_use.capacity {
                digest.str(device).len(consumed.len());
                for (name, amount) in consumed {
                    digest.str(name).str(&amount.to_string());
                }
            }
        }
    }
}

/// The allocated devices, with in-flight allocations tracked separately.
#[derive(Clone, Debug, Default)]
pub struct AllocatedState {
    /// The devices of observed and assumed claims.
    pub by_claims: Arc<AllocatedDevices>,
    /// The devices of claims whose allocation has not been written yet.
    pub in_flight: Arc<AllocatedDevices>,
}

impl AllocatedState {
    /// Returns the allocations in a pool: first those of claims, then those in flight.
    pub fn pool(&self, id: &PoolId) -> [Option<&PoolUse>; 2] {
        [self.by_claims.pool(id), self.in_flight.pool(id)]
    }

    /// Returns the pools whose use differs from an earlier state. A pool can occur twice.
    pub(crate) fn changed_pools<'a>(&'a self, earlier: &'a Self) -> impl Iterator<Item = &'a PoolId> {
        self.by_claims
            .changed_pools(&earlier.by_claims)
            .chain(self.in_flight.changed_pools(&earlier.in_flight))
    }
}

saved_struct!(PoolId { driver => Keyword, pool });

impl Saved for AllocatedDevices {
    fn save(&self, writer: &mut StateWriter) -> Value {
        let pools: Vec<_> = self.pools.iter().map(|(id, used)| (id.clone(), PoolUse::clone(used))).collect();
        save_fields!(writer; pools: pools)
    }

    fn restore(saved: &Value, reader: &StateReader<'_>) -> Result<Self, RestoreError> {
        let pools: Vec<(PoolId, PoolUse)> = reader.field(saved, "pools")?;
        Ok(Self { pools: pools.into_iter().map(|(id, used)| (id, Arc::new(used))).collect() })
    }
}

impl Saved for PoolUse {
    fn save(&self, writer: &mut StateWriter) -> Value {
        let (shared, consumed): (Vec<Str>, Vec<ConsumedCapacity>) = self.capacity.clone().into_iter().unzip();
        save_fields!(writer; devices: self.devices, shares: self.shares, shared: shared, consumed: consumed => Keyword)
    }

    fn restore(saved: &Value, reader: &StateReader<'_>) -> Result<Self, RestoreError> {
        let shared: Vec<Str> = reader.field(saved, "shared")?;
        let capacity = shared.into_iter().zip(reader.field::<Vec<_>>(saved, "consumed")?).collect();
        Ok(Self {
            devices: reader.field(saved, "devices")?,
            shares: reader.field(saved, "shares")?,
            capacity,
        })
    }
}
