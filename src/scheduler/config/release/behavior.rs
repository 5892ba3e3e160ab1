//! The named differences between kube-scheduler releases that no feature gate controls.

use std::fmt;

/// Defines [`Behavior`]. The text of a variant is both its documentation and its description for users.
macro_rules! behaviors {
    ($($name:ident: $description:literal,)+) => {
        /// A change in kube-scheduler that some releases have and others lack.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Behavior { $(#[doc = $description] $name),+ }

        impl Behavior {
            /// Every behavior, grouped by component.
            pub const ALL: &'static [Self] = &[$(Self::$name),+];

            /// Returns the name.
            pub const fn as_str(self) -> &'static str {
                match self { $(Self::$name => stringify!($name)),+ }
            }

            /// Returns one sentence that describes a release with this behavior.
            pub const fn description(self) -> &'static str {
                match self { $(Self::$name => $description),+ }
            }
        }
    };
}

behaviors! {
    // Filter and Score plugins
    BalancedAllocationDelta: "NodeResourcesBalancedAllocation scores how much the pod changes the balance of a node.",
    UnnamedTaintMessage: "TaintToleration's message does not name the taint.",
    ReadWriteOncePodMessage: "The message for a ReadWriteOncePod claim that another pod uses is reworded.",
    OversizedRequestUnresolvable: "Preemption skips a node whose allocatable resources are less than the pod's requests.",
    ImageVolumeLocality: "ImageLocality scores the images of image volumes.",
    ImageVolumeThreshold: "ImageLocality counts an image volume like a container in the size that scores 100.",
    DeclaredFeaturesBeta: "NodeDeclaredFeatures checks the host network in user namespaces, and its message names no feature.",
    CsiDriverOptIn: "VolumeLimitScaling requires a CSI driver on the node only if it sets preventPodSchedulingIfMissing.",
    PortworxAlwaysMigrated: "NodeVolumeLimits counts in-tree Portworx volumes even if the CSINode does not list them as migrated.",
    ResizeByPodTotals: "A pod that is being resized requests the largest of its desired, allocated and actual totals.",
    NodeNamePreFilter: "NodeName runs at PreFilter, and is the first Filter plugin.",
    TaintPreFilter: "NodeUnschedulable and TaintToleration run at PreFilter.",
    NamespaceSelectorFix: "A pod's namespaceSelector selects only the namespaces whose labels match it.",
    EmptySpreadSelector: "A topology spread constraint with an empty labelSelector counts every pod of the namespace.",
    PodLevelScore: "NodeResourcesFit scores a pod by its pod-level requests and by the resources in its status.",
    StatusIncludesOverhead: "The pod-level amounts in a status include the overhead, and allocatedResources counts by itself.",
    SaturatingScores: "Resource scores do not overflow, however large the amounts are.",
    IsolationFeatures: "NodeDeclaredFeatures checks PID limits, cgroup options, isolated networks, OCI profiles and ML-DSA keys.",
    SearchEndsAtLastNode: "The search ends at the last feasible node that it needs, not at the next feasible one.",

    // Dynamic Resource Allocation
    DynamicResourcesScore: "DynamicResources prefers nodes that satisfy an earlier firstAvailable subrequest.",
    UnusablePoolsSkipped: "Incomplete and invalid resource pools are skipped, and an invalid pool rejects only the node.",
    ExtendedResourceParity: "Extended resources that DRA provides are scored and have implicit names, and a new DeviceClass requeues pods.",
    BatchingWithDeviceClasses: "DRAExtendedResource disables batching only for pods that request a resource of a DeviceClass.",
    ClaimLimitPerRequest: "The limit of 32 devices per claim is checked request by request.",
    SharedAdminAccess: "A device that one claim of a pod uses with admin access remains available to its other claims.",
    CountersPerDriver: "Resource pools of different drivers have separate counters even if their names are equal.",
    AllDevicesSubrequestFix: "A subrequest with allocationMode All is independent of the first subrequest.",
    AllocationTimeoutError: "A timeout of the device allocator fails the scheduling cycle instead of rejecting the node.",
    ClaimOwnerMessage: "The message about a ResourceClaim that was generated for another pod capitalizes Pod.",
    QuietDeallocation: "DynamicResources adds to the FailedScheduling message only if it deallocates a claim.",
    DeviceSelectorErrorDetails: "The runtime error of a CEL selector names the device and suggests optional chaining.",
    DistinctAttributeFix: "A distinctAttribute constraint compares all devices, including those of one request.",
    ConsumableCapacityFixes: "Invalid capacity requests are errors, and allocationMode All includes exhausted devices.",
    CounterSliceNodeSelection: "A ResourceSlice with shared counters makes its pool visible only on the nodes that it selects.",
    CompactAllocationConfig: "An allocation lists each configuration once, without requests if it applies to all.",
    ClaimLifecycleFixes: "Deleting an allocated claim requeues pods, and an allocation stays in flight until PreBind ends.",
    TaintRuleSelectorRequired: "A DeviceTaintRule without a device selector taints no device instead of all devices.",
    AllDevicesRejectsNode: "An incomplete or invalid pool rejects the node for allocationMode All, instead of failing the cycle.",
    QualifiedCapacityNames: "A capacity is the same with and without its driver's prefix.",
    NegativeAmountsInvalid: "A negative capacity request is an error, and a negative counter makes its pool invalid.",
    FreeAdminAccess: "Admin access to a device consumes neither capacity nor counters.",
    ShareAccountingFixes: "A share counts once during PreBind, and blocks a device that is no longer shareable.",
    AttributeSets: "matchAttribute and distinctAttribute compare lists as sets, and ignore the build part of a version.",
    NewestDeviceClassWins: "The newest DeviceClass provides an extended resource, whatever the order of events.",
    LateExtendedClaimStatus: "A pod's extendedResourceClaimStatus is written after the watch has reported the claim.",
    UnreserveKeepsAllocation: "A failed PreBind does not free the devices of a claim whose allocation was written.",

    // Preemption
    SingleNominationPatch: "If preemption cannot help, one status patch sets the condition and clears the nomination.",
    PreemptorGatedUntilEvicted: "A preemptor is gated until its last victim is evicted, and a missing victim counts as evicted.",
    PreemptionCancelsBinding: "Preemption cancels the binding of a victim at Permit or PreBind, and ends when an eviction fails.",
    InMemoryPreemptionActivation: "A preemptor is activated at once if its last victim was only waiting at Permit or in PreBind.",
    SkipTerminatingVictims: "Preemption does not delete a victim that is already terminating.",
    PreemptionSuccessMessage: "The FailedScheduling message names the node and the number of victims of a preemption.",
    FirstViolatedBudgetOnly: "A victim that violates a PodDisruptionBudget does not count against further budgets.",
    VictimOrderByUid: "Of two pods with equal priority and start time, the one with the larger UID is preempted first.",
    EmptyBudgetSelector: "Preemption honors a PodDisruptionBudget with an empty selector, and budgets cover pods without labels.",
    ExtendersAddVictims: "A node that needs no victim is no error in preemption, and an extender can add victims to it.",
    MissingVictimActivation: "A preemptor is activated at once if its last victim was already deleted.",

    // Binding cycles and failure handling
    VolumeNotFoundMessage: "VolumeBinding reports a volume or claim that is deleted during PreBind in the API server's words.",
    StaleFailureStateFix: "A failure without preemption always clears the nomination, and never affects a recreated pod.",
    StatusPatchFromLatestPod: "Status patches use the latest pod and retry conflicts; a failed binding clears its nomination.",
    ParallelPreBind: "PreBind plugins that allow it run in parallel.",
    BindRetry: "A Binding is sent up to four times if the API server is unavailable or returns an internal error.",

    // Queue, events and queueing hints
    SeparateErrorBackoff: "Backoff grows with the rejections or the consecutive errors of a pod, not with all its attempts.",
    ActivationSkipsPreEnqueue: "A pod that is activated out of backoffQ does not run PreEnqueue again.",
    GatingPluginEvents: "A gated pod is reconsidered only on the events of the plugin that gates it.",
    SignatureOnEnqueue: "A pod is signed for batching when it is added to or updated in the queue, not in each cycle.",
    SinglePodEventHandler: "Deleting an assumed pod frees its node at once, and binding a nominated pod requeues no other pods.",
    NominatedPodHints: "Affinity and spread hints consider nominated pods, a pod's own labels and others' anti-affinity.",
    GatedPodFlush: "The flush of unschedulablePods after five minutes also runs PreEnqueue for gated pods.",
    GatedPodFlushInterval: "A pod that is still gated after a flush is next flushed five minutes later.",
    TargetPodEvents: "Plugins register separately for events of assigned pods, of unscheduled pods and of the rejected pod itself.",
    ExplicitTaintEvents: "A change of a node's taints requeues only the pods whose rejecting plugin registered that event.",
    AnyAntiAffinityTermHint: "A pod is requeued when a pod that matches any of its anti-affinity terms is deleted or relabeled.",
    NominateOnAdd: "The nominatedNodeName of a new pod reserves capacity even while the pod is gated.",
    BatchRescoring: "Opportunistic batching rescores the last selected node if it still fits, and skips nominated pods.",
    ScaleUpEvent: "An increase of a pod's requests is the event UpdatePodScaleUp.",
    NominatedNodeShrinkHint: "A nominated pod is requeued when its node becomes too small for it.",
    NamespaceSelectorHints: "InterPodAffinity's hints evaluate a namespaceSelector with the labels of the namespace.",
    StrongestUpdateHint: "An update that changes several properties of a pod requeues it once, by the strongest hint.",
    SignatureOnRequeue: "A pod is signed again when it returns to the queue.",

    // Configuration
    JsonValuesInErrors: "Configuration errors show values as JSON instead of Go syntax, with shorter messages.",
    LabelKeyErrorText: "Configuration errors about labels use the term label key, and state lengths in bytes.",
    BindingTimeoutArgument: "DynamicResources has the argument bindingTimeout.",
    ScoringStrategyValidation: "NodeResourcesFit accepts requestedToCapacityRatio only with the strategy of that name.",
    PlacementExtensionPoints: "Pod groups have their own scheduling cycle, with PlacementGenerate and PlacementScore.",
    PodGroupPostFilter: "Pod groups have the extension point PodGroupPostFilter, and GenericWorkload enables gang scheduling.",
    PlacementFeasible: "Pod groups have the extension point PlacementFeasible, and DefaultPreemption has a Reserve for them.",
    ResizeEndsAtBind: "A deferred resize preempts on its node until it fits, which Bind then reports in a condition.",
}

impl fmt::Display for Behavior {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// A set of behaviors.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Behaviors(u128);

const _: () = assert!(Behavior::ALL.len() <= u128::BITS as usize);

impl Behaviors {
    /// Returns whether the set contains `behavior`.
    pub const fn contains(self, behavior: Behavior) -> bool {
        self.0 & (1 << behavior as u32) != 0
    }

    /// Adds or removes `behavior`.
    pub const fn set(&mut self, behavior: Behavior, is_present: bool) {
        let bit = 1 << behavior as u32;
        self.0 = if is_present { self.0 | bit } else { self.0 & !bit };
    }
}
