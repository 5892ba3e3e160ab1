//! `ResourceSlice`: the devices that drivers publish (`resource.k8s.io/v1`, KEP-4381).
//!
//! This module defines only the types. The DynamicResources allocator groups slices into pools.

use std::collections::BTreeMap;

use crate::objects::meta::{ObjectMeta, str_is_empty};
use crate::objects::pod::NodeSelector;
use crate::{Quantity, Str, Time};

api_types! {
    /// A subset of a pool's devices or counter sets.
    pub struct ResourceSlice {
        pub metadata: ObjectMeta,
        pub spec: ResourceSliceSpec,
    }

    /// `spec` of a slice. Exactly one of `node_name`, `node_selector`, `all_nodes` and
    /// `per_device_node_selection` determines where its devices are available.
    pub struct ResourceSliceSpec {
        pub driver: Str,
        pub pool: ResourcePool,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub node_name: Option<Str>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub node_selector: Option<NodeSelector>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub all_nodes: Option<bool>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub devices: Vec<Device>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub per_device_node_selection: Option<bool>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub shared_counters: Vec<CounterSet>,
        /// The calls of the kubelet to the driver that are left out. The node must declare that it can do so.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub skip_node_operations: Vec<Str>,
    }

    /// The pool that a slice belongs to. Only slices of the highest generation are used.
    pub struct ResourcePool {
        pub name: Str,
        pub generation: i64,
        pub resource_slice_count: i64,
    }

    /// Counters that devices of a pool share (KEP-4815).
    pub struct CounterSet {
        pub name: Str,
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        pub counters: BTreeMap<Str, Counter>,
    }

    /// The quantity of a counter.
    #[derive(Copy)]
    pub struct Counter {
        pub value: Quantity,
    }

    /// A unit of allocation that a driver publishes in a ResourceSlice.
    pub struct Device {
        pub name: Str,
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        pub attributes: BTreeMap<Str, DeviceAttribute>,
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        pub capacity: BTreeMap<Str, DeviceCapacity>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub consumes_counters: Vec<DeviceCounterConsumption>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub node_name: Option<Str>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub node_selector: Option<NodeSelector>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub all_nodes: Option<bool>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub taints: Vec<DeviceTaint>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub binds_to_node: Option<bool>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub binding_conditions: Vec<Str>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub binding_failure_conditions: Vec<Str>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub allow_multiple_allocations: Option<bool>,
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        pub node_allocatable_resource_mappings: BTreeMap<Str, NodeAllocatableResourceMapping>,
    }

    /// The mapping of a device to a node allocatable resource (KEP-5517).
    pub struct NodeAllocatableResourceMapping {
        #[serde(skip_serializing_if = "Option::is_none")]
        pub capacity_key: Option<Str>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub allocation_multiplier: Option<Quantity>,
    }

    /// The counters that a device consumes from a counter set.
    pub struct DeviceCounterConsumption {
        pub counter_set: Str,
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        pub counters: BTreeMap<Str, Counter>,
    }

    /// The amount of one named resource that a device provides.
    pub struct DeviceCapacity {
        pub value: Quantity,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub request_policy: Option<CapacityRequestPolicy>,
    }

    /// The policy for valid requests of a capacity (KEP-5075).
    pub struct CapacityRequestPolicy {
        #[serde(skip_serializing_if = "Option::is_none")]
        pub default: Option<Quantity>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub valid_values: Vec<Quantity>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub valid_range: Option<CapacityRequestPolicyRange>,
    }

    /// A range of valid capacity requests.
    pub struct CapacityRequestPolicyRange {
        #[serde(skip_serializing_if = "Option::is_none")]
        pub min: Option<Quantity>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub max: Option<Quantity>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub step: Option<Quantity>,
    }

    /// The value of an attribute: one of the fields is set.
    pub struct DeviceAttribute {
        #[serde(skip_serializing_if = "Option::is_none")]
        pub int: Option<i64>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub bool: Option<bool>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub string: Option<Str>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub version: Option<Str>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub ints: Vec<i64>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub bools: Vec<bool>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub strings: Vec<Str>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub versions: Vec<Str>,
    }

    /// A taint of a device (KEP-5055); `effect` is `None`, `NoSchedule` or `NoExecute`.
    pub struct DeviceTaint {
        pub key: Str,
        #[serde(skip_serializing_if = "str_is_empty")]
        pub value: Str,
        pub effect: Str,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub time_added: Option<Time>,
    }
}
