//! The devices that a search on one node chooses from, and the checks that depend on a single device.

use super::capacity::{CapacityError, Demands};
use super::features::Features;
use super::pools::Pool;
use super::request::Request;
use crate::config::Behavior;
use crate::plugins::helper::devices::{
    AllocatedState, ConsumedCapacity, DeviceId, IndexedSlice, PoolUse, can_skip_operations,
};
use schedscope_api::objects::{Device, DeviceTaint, DeviceToleration, Node, ResourceSliceSpec};

/// A device of a usable pool.
pub struct CandidateDevice<'a> {
    pub pool: &'a Pool<'a>,
    /// The index of the pool among all pools of the node, including unusable ones.
    pub pool_index: usize,
    pub slice: &'a IndexedSlice,
    pub index_in_slice: usize,
    pub device: &'a Device,
    /// The usage of the pool by allocated claims and by in-flight claims.
    pool_use: [Option<&'a PoolUse>; 2],
}

impl<'a> CandidateDevice<'a> {
    /// Lists the devices of the usable pools in order of preference. A device's index in this list is its *position*.
    pub fn list(pools: &'a [Pool<'a>], allocated: &'a AllocatedState) -> Vec<Self> {
        let mut candidates = Vec::new();
        for (pool_index, pool) in pools.iter().enumerate().filter(|(_, pool)| pool.is_usable()) {
            let pool_use = allocated.pool(&pool.id);
            for slice in pool.device_slices() {
                let devices = slice.slice.spec.devices.iter().enumerate();
                candidates.extend(devices.map(|(index_in_slice, device)| Self {
                    pool,
                    pool_index,
                    slice,
                    index_in_slice,
                    device,
                    pool_use,
                }));
            }
        }
        candidates
    }

    pub fn id(&self) -> DeviceId {
        DeviceId { pool: self.pool.id.clone(), device: self.device.name.clone() }
    }

    pub(crate) fn slice_spec(&self) -> &'a ResourceSliceSpec {
        &self.slice.slice.spec
    }

    /// Whether the device, rather than its slice, specifies the nodes that can access it.
    pub(crate) fn has_own_node_selection(&self) -> bool {
        self.slice_spec().per_device_node_selection == Some(true)
    }

    /// Whether an allocated or in-flight claim has the whole device.
    pub(crate) fn is_allocated_exclusively(&self) -> bool {
        self.pool_use.iter().flatten().any(|used| used.devices.contains(&self.device.name))
    }

    /// Whether an allocated or in-flight claim has a share of the device, even one without capacity.
    pub(crate) fn has_shares(&self) -> bool {
        self.pool_use.iter().flatten().any(|used| used.shares.contains_key(&self.device.name))
    }

    /// Whether several requests can each have a share of the device (KEP-5075).
    pub(super) fn is_shareable(&self, features: Features) -> bool {
        features.consumable_capacity && self.device.allow_multiple_allocations == Some(true)
    }

    /// Whether a claim still has a share from a time at which the device was shareable.
    pub(crate) fn has_leftover_share(&self, features: Features) -> bool {
        features.has(Behavior::ShareAccountingFixes) && !self.is_shareable(features) && self.has_shares()
    }

    /// Whether the node declares the features that the device needs.
    pub(crate) fn is_supported_on(&self, node: &Node, features: Features) -> bool {
        self.slice_spec().skip_node_operations.is_empty()
            || features.optional_node_operations && can_skip_operations(node)
    }

    /// Returns the capacity that a request would consume, or `None` if too little is left beside the `consumed` amounts.
    pub(crate) fn share_for(
        &self,
        request: &Request<'_>,
        consumed: &[Option<&ConsumedCapacity>],
        features: Features,
    ) -> Result<Option<ConsumedCapacity>, CapacityError> {
        if !features.consumable_capacity {
            return Ok(Some(ConsumedCapacity::new()));
        }

        match Demands::new(&self.pool.id.driver, &self.device.capacity, request.capacity, features)? {
            None => Ok(None),
            Some(demands) if request.consumes(features) => demands.share(consumed, features),
            Some(demands) => Ok(demands.are_within_totals()?.then(ConsumedCapacity::new)),
        }
    }

    /// Returns the capacity consumed by allocated claims and by in-flight claims.
    pub(crate) fn allocated_capacity(&self) -> [Option<&'a ConsumedCapacity>; 2] {
        self.pool_use.map(|used| used?.capacity.get(&self.device.name))
    }
}

/// Whether a `NoSchedule` or `NoExecute` taint is not tolerated (KEP-5055). Other effects are informational.
pub fn has_untolerated_taint(taints: &[DeviceTaint], tolerations: &[DeviceToleration]) -> bool {
    taints.iter().any(|taint| {
        matches!(taint.effect.as_ref(), "NoSchedule" | "NoExecute")
            && !tolerations.iter().any(|toleration| tolerates(toleration, taint))
    })
}

/// Whether a toleration matches a taint.
fn tolerates(toleration: &DeviceToleration, taint: &DeviceTaint) -> bool {
    let is_or_empty = |tolerated: &str, actual: &str| tolerated.is_empty() || tolerated == actual;
    is_or_empty(&toleration.effect, &taint.effect)
        && is_or_empty(&toleration.key, &taint.key)
        && match toleration.operator.as_ref() {
            "" | "Equal" => toleration.value == taint.value,
            "Exists" => true,
            _ => false,
        }
}
