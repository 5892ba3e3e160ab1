//! Kubernetes object types, limited to the fields that the scheduler reads.
//!
//! Field names and semantics follow the Kubernetes API v1.36; see the API reference for undocumented fields.
//! As in Go's decoder, missing and `null` fields decode to the type's zero value.

#![expect(missing_docs, reason = "the fields are those of the Kubernetes API reference")]

/// Declares structs that are encoded like the API's: field names are in camel case, and a field that is missing or
/// `null` decodes to its default value.
macro_rules! api_types {
    ($($(#[$attr:meta])* pub struct $name:ident { $($(#[$field_attr:meta])* pub $field:ident: $type:ty,)* })+) => {
        $($(#[$attr])*
        #[derive(Clone, Debug, PartialEq, Eq, Default, serde::Serialize, serde::Deserialize)]
        #[serde(rename_all = "camelCase")]
        pub struct $name {
            $($(#[$field_attr])* #[serde(default, deserialize_with = "crate::objects::nullable")] pub $field: $type,)*
        })+
    };
}

mod admission;
mod devices;
pub(crate) mod meta;
mod node;
mod pod;
mod policy;
mod scheduling;
mod security;
mod storage;
mod volume;
mod workloads;

pub use admission::{
    LimitRange, LimitRangeItem, LimitRangeSpec, ResourceQuota, ResourceQuotaSpec, ResourceQuotaStatus,
    RuntimeClass, RuntimeOverhead, RuntimeScheduling, STORAGE_CLASS_QUOTA_INFIX, ScopeRequirement,
    ScopeSelector,
};
pub use devices::{
    AllocatedDeviceStatus, AllocationResult, CapacityRequestPolicy, CapacityRequestPolicyRange,
    CapacityRequirements, CelDeviceSelector, Counter, CounterSet, Device, DeviceAllocationConfiguration,
    DeviceAllocationResult, DeviceAttribute, DeviceCapacity, DeviceClaim, DeviceClaimConfiguration,
    DeviceClass, DeviceClassSpec, DeviceConfiguration, DeviceConstraint, DeviceCounterConsumption,
    DeviceRequest, DeviceRequestAllocationResult, DeviceSelector, DeviceSubRequest, DeviceTaint,
    DeviceTaintRule, DeviceTaintRuleSpec, DeviceTaintSelector, DeviceToleration, ExactDeviceRequest,
    NodeAllocatableResourceMapping, OpaqueDeviceConfiguration, RESOURCE_DEVICE_CLASS_PREFIX, ResourceClaim,
    ResourceClaimConsumerReference, ResourceClaimSpec, ResourceClaimStatus, ResourceClaimTemplate,
    ResourceClaimTemplateSpec, ResourcePool, ResourceSlice, ResourceSliceSpec,
};
pub use meta::{Condition, LabelSelector, LabelSelectorRequirement, Labels, ObjectMeta, OwnerReference};
pub use node::{
    ContainerImage, Node, NodeCondition, NodePodPreemptionPolicy, NodeSpec, NodeStatus, Taint, TaintEffect,
};
pub use pod::{
    ActualResources, Affinity, Container, ContainerExtendedResourceRequest, ContainerPort,
    ContainerResourceClaim, ContainerRestartRule, ContainerStatus, EVICTION_ANNOTATIONS, NodeAffinity,
    NodeAllocatableResourceClaimStatus, NodeSelector, NodeSelectorRequirement, NodeSelectorTerm, Pod,
    PodAffinity, PodAffinityTerm, PodCondition, PodExtendedResourceClaimStatus, PodReadiness,
    PodResourceClaim, PodResourceClaimStatus, PodSchedulingGate, PodSchedulingGroup, PodSpec, PodStatus,
    PreferredSchedulingTerm, PullPolicy, ResourceList, ResourceRequirements, Toleration,
    TopologySpreadConstraint, WeightedPodAffinityTerm,
};
pub use policy::{
    IntOrString, Namespace, PodDisruptionBudget, PodDisruptionBudgetSpec, PodDisruptionBudgetStatus,
    PriorityClass,
};
pub use scheduling::{
    BasicSchedulingPolicy, GangSchedulingPolicy, PodGroup, PodGroupSchedulingConstraints,
    PodGroupSchedulingPolicy, PodGroupSpec, PodGroupStatus, TopologyConstraint,
};
pub use security::{
    Capabilities, Handler, HandlerTarget, Lifecycle, Named, SeLinuxOptions, SecurityContext, SecurityProfile,
    SleepAction, WindowsOptions,
};
pub use storage::{
    BETA_STORAGE_CLASS_ANNOTATION, CSIDriver, CSIDriverSpec, CSINode, CSINodeDriver, CSINodeSpec,
    CSIPersistentVolumeSource, CSIStorageCapacity, MIGRATED_PLUGINS_ANNOTATION, NO_PROVISIONER,
    ObjectReference, PersistentVolume, PersistentVolumeClaim, PersistentVolumeClaimSpec,
    PersistentVolumeClaimStatus, PersistentVolumeSpec, PersistentVolumeStatus, StorageClass,
    TopologySelectorLabelRequirement, TopologySelectorTerm, VolumeAttachment, VolumeAttachmentSource,
    VolumeAttachmentSpec, VolumeAttachmentStatus, VolumeNodeAffinity, VolumeNodeResources,
};
pub use volume::Volume;
pub use workloads::{
    LabelSelectorSpec, MapSelectorSpec, ReplicaSet, ReplicationController, ScaledSelectorSpec, Service,
    StatefulSet,
};

use serde::{Deserialize, Deserializer};

/// Deserializes `null` as the default value. Go serializes nil slices and maps as `null`, so dumps contain
/// it.
pub fn nullable<'de, D, T>(deserializer: D) -> Result<T, D::Error>
where
    D: Deserializer<'de>,
    T: Default + Deserialize<'de>,
{
    Ok(Option::<T>::deserialize(deserializer)?.unwrap_or_default())
}
