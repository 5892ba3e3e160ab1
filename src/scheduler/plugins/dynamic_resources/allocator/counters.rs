//! The shared counters of partitionable devices (KEP-4815).

use std::collections::BTreeMap;

use super::features::Features;
use super::pools::Pool;
use crate::config::Behavior;
use crate::plugins::helper::devices::{AllocatedState, PoolId};
use schedscope_api::Quantity;
use schedscope_api::objects::Device;

/// Amounts by counter set and counter.
pub type CounterSets<'a> = BTreeMap<&'a str, BTreeMap<&'a str, Quantity>>;

/// The names of a counter set and of one of its counters.
type CounterName<'a> = (&'a str, &'a str);

/// Identifies the pools whose devices are charged to the same counters.
///
/// Before [`Behavior::CountersPerDriver`], pools with the same name share the counters of the one that is charged first.
// DIVERGES: kube-scheduler confuses the counters of equally named pools of different drivers across all nodes of a
// scheduling cycle; here only within one node. Its result depends on the order in which nodes are filtered.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Account<'a> {
    driver: Option<&'a str>,
    pool: &'a str,
}

impl<'a> Account<'a> {
    pub(super) fn of(id: &'a PoolId, features: Features) -> Self {
        Self { driver: features.has(Behavior::CountersPerDriver).then_some(&*id.driver), pool: &id.pool }
    }

    pub(super) fn covers(self, id: &PoolId) -> bool {
        *id.pool == *self.pool && self.driver.is_none_or(|driver| *id.driver == *driver)
    }
}

/// The remaining counters of a pool, sorted by name. Immutable: each charge produces a new balance.
pub(super) struct Balance<'a>(Vec<(CounterName<'a>, Quantity)>);

impl<'a> Balance<'a> {
    /// Returns the pool's counters minus the consumption of its allocated and in-flight devices, on any node.
    pub(super) fn opening(pool: &'a Pool<'_>, allocated: &AllocatedState) -> Self {
        let counters = pool.counter_sets.iter().flat_map(|(&set_name, set)| {
            set.counters.iter().map(move |(name, counter)| ((set_name, &**name), counter.value))
        });
        let mut balance = Self(counters.collect());
        let pool_use = allocated.pool(&pool.id);
        let slices = pool.device_slices.iter().chain(&pool.other_slices);
        for device in slices.flat_map(|slice| &slice.slice.spec.devices) {
            if pool_use.iter().flatten().any(|used| used.is_allocated(&device.name)) {
                balance.subtract(device);
            }
        }
        balance
    }

    /// Returns the amounts by counter set. They can be negative.
    pub(super) fn into_sets(self) -> CounterSets<'a> {
        let mut sets = CounterSets::new();
        for ((set, counter), amount) in self.0 {
            sets.entry(set).or_default().insert(counter, amount);
        }
        sets
    }

    /// Returns the balance after allocating a device, or `None` if any counter is then negative, even one
    /// that the device does not use.
    pub(super) fn after(&self, device: &Device) -> Option<Self> {
        let mut balance = Self(self.0.clone());
        balance.subtract(device);
        balance.0.iter().all(|(_, amount)| amount.signum() >= 0).then_some(balance)
    }

    /// Subtracts a device's consumption. Counters that the pool does not define are unlimited.
    fn subtract(&mut self, device: &Device) {
        for consumption in &device.consumes_counters {
            for (name, counter) in &consumption.counters {
                let name = (&*consumption.counter_set, &**name);
                if let Ok(index) = self.0.binary_search_by(|(other, _)| other.cmp(&name)) {
                    self.0[index].1 -= counter.value;
                }
            }
        }
    }
}
