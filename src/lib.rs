//! schedscope: a terminal console with a complete Kubernetes scheduler inside it.
//!
//! This crate contains the command line, and exports what a plugin needs. To add a plugin, implement the traits in
//! [`framework`] over the Kubernetes objects in [`api`], register it with [`Main`], and test it with [`testkit`].
//!
//! Only the names in these modules are public. The `schedscope-*` crates are internal, and so is a type that can be
//! reached from here but has no name here, such as the indexes of a snapshot. They can change in any release.
//!
//! `docs/development/architecture.md` in the repository describes the design and its invariants.

// Only the benchmarks use it, but a dev-dependency cannot be optional.
#[cfg(feature = "bench")]
use criterion as _;

// Public for the tests that check the documentation against `cli::command`.
#[doc(hidden)]
pub mod cli;

#[doc(inline)]
pub use cli::Main;

/// Kubernetes objects, and the value types in them.
pub mod api {
    #[doc(inline)]
    pub use schedscope_api::{
        Duration, Kind, NamespacedName, Object, ObjectStore, Quantity, Rng, Selector, Shared, Str, Time, Uid,
    };

    /// The objects that a scheduler watches, with the fields that it reads.
    ///
    /// Names and meanings are those of the Kubernetes API reference. Any release can add a field, so end a pattern with
    /// `..` and a literal with `..Default::default()`.
    pub mod objects {
        #[doc(inline)]
        pub use schedscope_api::objects::{
            ActualResources, Affinity, AllocatedDeviceStatus, AllocationResult, BasicSchedulingPolicy,
            CSIDriver, CSIDriverSpec, CSINode, CSINodeDriver, CSINodeSpec, CSIPersistentVolumeSource,
            CSIStorageCapacity, Capabilities, CapacityRequestPolicy, CapacityRequestPolicyRange,
            CapacityRequirements, CelDeviceSelector, Condition, Container, ContainerExtendedResourceRequest,
            ContainerImage, ContainerPort, ContainerResourceClaim, ContainerRestartRule, ContainerStatus,
            Counter, CounterSet, Device, DeviceAllocationConfiguration, DeviceAllocationResult,
            DeviceAttribute, DeviceCapacity, DeviceClaim, DeviceClaimConfiguration, DeviceClass,
            DeviceClassSpec, DeviceConfiguration, DeviceConstraint, DeviceCounterConsumption, DeviceRequest,
            DeviceRequestAllocationResult, DeviceSelector, DeviceSubRequest, DeviceTaint, DeviceTaintRule,
            DeviceTaintRuleSpec, DeviceTaintSelector, DeviceToleration, ExactDeviceRequest,
            GangSchedulingPolicy, Handler, HandlerTarget, IntOrString, LabelSelector,
            LabelSelectorRequirement, LabelSelectorSpec, Labels, Lifecycle, LimitRange, LimitRangeItem,
            LimitRangeSpec, MapSelectorSpec, Named, Namespace, Node, NodeAffinity,
            NodeAllocatableResourceClaimStatus, NodeAllocatableResourceMapping, NodeCondition,
            NodePodPreemptionPolicy, NodeSelector, NodeSelectorRequirement, NodeSelectorTerm, NodeSpec,
            NodeStatus, ObjectMeta, ObjectReference, OpaqueDeviceConfiguration, OwnerReference,
            PersistentVolume, PersistentVolumeClaim, PersistentVolumeClaimSpec, PersistentVolumeClaimStatus,
            PersistentVolumeSpec, PersistentVolumeStatus, Pod, PodAffinity, PodAffinityTerm, PodCondition,
            PodDisruptionBudget, PodDisruptionBudgetSpec, PodDisruptionBudgetStatus,
            PodExtendedResourceClaimStatus, PodGroup, PodGroupSchedulingConstraints,
            PodGroupSchedulingPolicy, PodGroupSpec, PodGroupStatus, PodReadiness, PodResourceClaim,
            PodResourceClaimStatus, PodSchedulingGate, PodSchedulingGroup, PodSpec, PodStatus,
            PreferredSchedulingTerm, PriorityClass, PullPolicy, ReplicaSet, ReplicationController,
            ResourceClaim, ResourceClaimConsumerReference, ResourceClaimSpec, ResourceClaimStatus,
            ResourceClaimTemplate, ResourceClaimTemplateSpec, ResourceList, ResourcePool, ResourceQuota,
            ResourceQuotaSpec, ResourceQuotaStatus, ResourceRequirements, ResourceSlice, ResourceSliceSpec,
            RuntimeClass, RuntimeOverhead, RuntimeScheduling, ScaledSelectorSpec, ScopeRequirement,
            ScopeSelector, SeLinuxOptions, SecurityContext, SecurityProfile, Service, SleepAction,
            StatefulSet, StorageClass, Taint, TaintEffect, Toleration, TopologyConstraint,
            TopologySelectorLabelRequirement, TopologySelectorTerm, TopologySpreadConstraint, Volume,
            VolumeAttachment, VolumeAttachmentSource, VolumeAttachmentSpec, VolumeAttachmentStatus,
            VolumeNodeAffinity, VolumeNodeResources, WeightedPodAffinityTerm, WindowsOptions,
        };
    }

    /// Formats durations as kubectl does.
    pub mod time {
        #[doc(inline)]
        pub use schedscope_api::time::human_duration;
    }
}

/// The Scheduling Framework: the extension points as traits, and the types that they receive and return.
pub mod framework {
    // The extension points.
    #[doc(inline)]
    pub use schedscope_scheduler::framework::{
        BindAction, BindPlugin, FilterBatch, FilterPlugin, MAX_NODE_SCORE, MIN_NODE_SCORE, NodeScores,
        NominatingInfo, PermitPlugin, PlacementGeneratePlugin, PlacementScoreExtensions,
        PlacementScorePlugin, Plugin, PodDependence, PostBindPlugin, PostFilterPlugin, PostFilterResult,
        PreBindPlugin, PreBindPreFlightResult, PreBindProgress, PreEnqueuePlugin, PreFilterExtensions,
        PreFilterPlugin, PreFilterResult, PreScorePlugin, QueueSortPlugin, ReservePlugin, ScoreExtensions,
        ScorePlugin, SignFragment, SignPlugin,
    };

    // What they receive and return.
    #[doc(inline)]
    pub use schedscope_scheduler::framework::{
        Code, NodeInfo, NodeList, NodeToStatus, PluginError, PodInfo, PodResources, QueuedPodInfo, Reason,
        Resource, Snapshot, Status,
        pod_group::{Placement, PlacementScore, PodGroupAssignments, PodGroupInfo},
    };

    // Inputs, state and side effects.
    #[doc(inline)]
    pub use schedscope_scheduler::framework::{
        ApiWrite, CycleState, Handle, HandleRequest, ObjectChange, PluginState, PluginStates, QueueUpdate,
        SavePlugin, StateData, WriteResult, WriteVerb,
        api_write::ApiFailure,
        preemption::{Candidate, Victims},
    };

    // Events and queueing hints.
    #[doc(inline)]
    pub use schedscope_scheduler::framework::{
        ActionType, ClusterEvent, ClusterEventWithHint, EnqueueExtensions, EventResource, QueueingHint,
        QueueingHintFn,
    };

    // Explanations.
    #[doc(inline)]
    pub use schedscope_scheduler::framework::{
        About, Demand, ExplainContext, ExplainPlugin, FilterEvidence, HintMeaning, PluginExplanation,
        PodTerm, ScoreOrigin, ScoreRule, ScoreTerm, StateContext, StateDescription, StateRow,
    };

    /// The registration of a plugin.
    pub mod runtime {
        #[doc(inline)]
        pub use schedscope_scheduler::config::ExtensionPoint;
        #[doc(inline)]
        pub use schedscope_scheduler::framework::runtime::{FactoryContext, PluginDefinition};
    }

    /// Saves the state of a plugin in a snapshot of the scheduler, and restores it.
    pub mod saved {
        #[doc(inline)]
        pub use schedscope_scheduler::framework::saved::{RestoreError, Saved, StateReader, StateWriter};
    }
}

/// Builders and rigs for the tests of a plugin, and the explanation that the console shows for its results.
pub mod testkit {
    #[doc(inline)]
    pub use schedscope_analysis::traces::{ResultPhase, plugin_result};
    #[doc(inline)]
    pub use schedscope_sandbox::testkit::{NodeBuilder, PodBuilder, Rig, Table, TestCluster, node, pod};
}

/// The plugin author guide, included so that its examples run as doctests.
#[cfg(doctest)]
#[doc = include_str!("../docs/development/plugins.md")]
pub struct PluginGuide;
