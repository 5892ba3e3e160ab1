//! The feature gates and the behaviors of the release that affect allocation.

use crate::config::{Behavior, FeatureGates, Gate};

/// The enabled allocator features (`structured.Features`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Features {
    /// `DRAAdminAccess`.
    pub admin_access: bool,
    /// `DRAConsumableCapacity`.
    pub consumable_capacity: bool,
    /// `DRADeviceBindingConditions` with `DRAResourceClaimDeviceStatus`.
    pub device_binding_and_status: bool,
    /// `DRADeviceTaints`.
    pub device_taints: bool,
    /// `DRAPartitionableDevices`.
    pub partitionable_devices: bool,
    /// `DRAPrioritizedList`.
    pub prioritized_list: bool,
    /// `DRAFractionalCapacityRange`.
    pub fractional_capacity_range: bool,
    /// `DRAOptionalNodeOperations`.
    pub optional_node_operations: bool,
    gates: FeatureGates,
}

impl Features {
    /// Derives the features from the feature gates (`AllocatorFeatures`).
    pub fn new(gates: &FeatureGates) -> Self {
        Self {
            admin_access: gates.is_enabled(Gate::DRAAdminAccess),
            consumable_capacity: gates.is_enabled(Gate::DRAConsumableCapacity),
            device_binding_and_status: gates.is_enabled(Gate::DRADeviceBindingConditions)
                && gates.is_enabled(Gate::DRAResourceClaimDeviceStatus),
            device_taints: gates.is_enabled(Gate::DRADeviceTaints),
            partitionable_devices: gates.is_enabled(Gate::DRAPartitionableDevices),
            prioritized_list: gates.is_enabled(Gate::DRAPrioritizedList),
            fractional_capacity_range: gates.is_enabled(Gate::DRAFractionalCapacityRange),
            optional_node_operations: gates.is_enabled(Gate::DRAOptionalNodeOperations),
            gates: *gates,
        }
    }

    /// Whether the release has `behavior`.
    pub const fn has(self, behavior: Behavior) -> bool {
        self.gates.has(behavior)
    }

    /// Whether upstream would use its incubating allocator, which supports `distinctAttribute` and
    /// `bindsToNode`.
    pub const fn is_incubating(self) -> bool {
        self.consumable_capacity
            || self.device_binding_and_status
            || self.fractional_capacity_range
            || self.has(Behavior::AttributeSets)
    }
}
