//! `ResourceClaim` and `ResourceClaimTemplate` (`resource.k8s.io/v1`, KEP-4381).
//!
//! This module defines only the types. The DynamicResources plugin allocates claims.

use std::collections::BTreeMap;

use super::{DeviceSelector, OpaqueDeviceConfiguration};
use crate::objects::meta::{Condition, ObjectMeta, is_zero, str_is_empty};
use crate::objects::pod::NodeSelector;
use crate::{Quantity, Str, Time, Uid};

api_types! {
    /// A claim for devices.
    pub struct ResourceClaim {
        pub metadata: ObjectMeta,
        pub spec: ResourceClaimSpec,
        pub status: ResourceClaimStatus,
    }

    /// A template from which one claim is generated for each pod that references it.
    pub struct ResourceClaimTemplate {
        pub metadata: ObjectMeta,
        pub spec: ResourceClaimTemplateSpec,
    }

    /// `spec` of a template: labels, annotations and spec of the claims.
    pub struct ResourceClaimTemplateSpec {
        pub metadata: ObjectMeta,
        pub spec: ResourceClaimSpec,
    }

    /// The devices that a claim requests. Immutable after creation.
    pub struct ResourceClaimSpec {
        pub devices: DeviceClaim,
    }

    /// The device requests of a claim, with their constraints and configuration.
    pub struct DeviceClaim {
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub requests: Vec<DeviceRequest>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub constraints: Vec<DeviceConstraint>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub config: Vec<DeviceClaimConfiguration>,
    }

    /// A device request: either `exactly`, or the first of several subrequests that can be satisfied.
    pub struct DeviceRequest {
        pub name: Str,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub exactly: Option<ExactDeviceRequest>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub first_available: Vec<DeviceSubRequest>,
    }

    /// A request for devices of one class.
    pub struct ExactDeviceRequest {
        pub device_class_name: Str,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub selectors: Vec<DeviceSelector>,
        /// `ExactCount` or `All`.
        #[serde(skip_serializing_if = "str_is_empty")]
        pub allocation_mode: Str,
        #[serde(skip_serializing_if = "is_zero")]
        pub count: i64,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub admin_access: Option<bool>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub tolerations: Vec<DeviceToleration>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub capacity: Option<CapacityRequirements>,
    }

    /// A subrequest in a prioritized list of alternatives (KEP-4816).
    pub struct DeviceSubRequest {
        pub name: Str,
        pub device_class_name: Str,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub selectors: Vec<DeviceSelector>,
        /// `ExactCount` or `All`.
        #[serde(skip_serializing_if = "str_is_empty")]
        pub allocation_mode: Str,
        #[serde(skip_serializing_if = "is_zero")]
        pub count: i64,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub tolerations: Vec<DeviceToleration>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub capacity: Option<CapacityRequirements>,
    }

    /// The requested amounts of a device's capacity, by capacity name (KEP-5075).
    pub struct CapacityRequirements {
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        pub requests: BTreeMap<Str, Quantity>,
    }

    /// A constraint across the devices of the listed requests, or of all requests if the list is empty.
    pub struct DeviceConstraint {
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub requests: Vec<Str>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub match_attribute: Option<Str>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub distinct_attribute: Option<Str>,
    }

    /// Driver configuration for the devices of the listed requests.
    pub struct DeviceClaimConfiguration {
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub requests: Vec<Str>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub opaque: Option<OpaqueDeviceConfiguration>,
    }

    /// A toleration of a device taint (KEP-5055). An empty operator means `Equal`; an empty effect matches all
    /// effects.
    pub struct DeviceToleration {
        #[serde(skip_serializing_if = "str_is_empty")]
        pub key: Str,
        #[serde(skip_serializing_if = "str_is_empty")]
        pub operator: Str,
        #[serde(skip_serializing_if = "str_is_empty")]
        pub value: Str,
        #[serde(skip_serializing_if = "str_is_empty")]
        pub effect: Str,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub toleration_seconds: Option<i64>,
    }

    /// The devices allocated to a claim, and the consumers that reserve it.
    pub struct ResourceClaimStatus {
        #[serde(skip_serializing_if = "Option::is_none")]
        pub allocation: Option<AllocationResult>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub reserved_for: Vec<ResourceClaimConsumerReference>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub devices: Vec<AllocatedDeviceStatus>,
    }

    /// A consumer that is allowed to use an allocated claim.
    pub struct ResourceClaimConsumerReference {
        #[serde(skip_serializing_if = "str_is_empty")]
        pub api_group: Str,
        pub resource: Str,
        pub name: Str,
        pub uid: Uid,
    }

    /// The devices allocated to a claim, and the nodes where they are available (all nodes if there is no
    /// selector).
    pub struct AllocationResult {
        pub devices: DeviceAllocationResult,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub node_selector: Option<NodeSelector>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub allocation_timestamp: Option<Time>,
    }

    /// The allocated devices of a claim and their configuration.
    pub struct DeviceAllocationResult {
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub results: Vec<DeviceRequestAllocationResult>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub config: Vec<DeviceAllocationConfiguration>,
    }

    /// One device allocated for a request. `request` has the form `main/sub` if a subrequest was selected.
    pub struct DeviceRequestAllocationResult {
        pub request: Str,
        pub driver: Str,
        pub pool: Str,
        pub device: Str,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub admin_access: Option<bool>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub tolerations: Vec<DeviceToleration>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub binding_conditions: Vec<Str>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub binding_failure_conditions: Vec<Str>,
        #[serde(rename = "shareID", skip_serializing_if = "Option::is_none")]
        pub share_id: Option<Uid>,
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        pub consumed_capacity: BTreeMap<Str, Quantity>,
        /// The calls of the kubelet to the driver that are left out. The node must declare that it can do so.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub skip_node_operations: Vec<Str>,
    }

    /// Driver configuration of an allocation; `source` is `FromClass` or `FromClaim`.
    pub struct DeviceAllocationConfiguration {
        pub source: Str,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub requests: Vec<Str>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub opaque: Option<OpaqueDeviceConfiguration>,
    }

    /// The driver-reported status of an allocated device (KEP-4817). The scheduler reads the conditions.
    pub struct AllocatedDeviceStatus {
        pub driver: Str,
        pub pool: Str,
        pub device: Str,
        #[serde(rename = "shareID", skip_serializing_if = "Option::is_none")]
        pub share_id: Option<Str>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub conditions: Vec<Condition>,
    }
}
