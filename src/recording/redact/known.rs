//! The strings that Kubernetes defines, which identify no cluster. Redaction replaces every other string.
//!
//! Sources: the API reference and <https://kubernetes.io/docs/reference/labels-annotations-taints/>. The lists name
//! whole values, because anyone who may write an object can invent one that looks like Kubernetes' own.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use schedscope_api::Kind;
use schedscope_api::custom_workloads::OPERATOR_KINDS;

/// The values of enumerations, by the fields or label keys that hold them. Both are separated by spaces.
const KEYWORDS: &[(&str, &str)] = &[
    ("accessModes", "ReadOnlyMany ReadWriteMany ReadWriteOnce ReadWriteOncePod"),
    ("action", "Count FailIndex FailJob Ignore Restart RestartAllContainers"),
    (
        "add drop",
        "ALL AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID KILL MKNOD NET_BIND_SERVICE SETFCAP SETGID SETPCAP SETUID \
         SYS_CHROOT",
    ),
    ("allocationMode", "All ExactCount"),
    ("apiGroups apiVersions operations resources scope", "*"),
    ("apiVersions", "v1"),
    ("beta.kubernetes.io/arch kubernetes.io/arch", "386 amd64 arm arm64 ppc64le riscv64 s390x"),
    ("beta.kubernetes.io/os kubernetes.io/os os", "linux windows"),
    ("completionMode", "Indexed NonIndexed"),
    ("concurrencyPolicy", "Allow Forbid Replace"),
    (
        "declaredFeatures",
        "ExtendWebSocketsToKubelet InPlacePodLevelResourcesVerticalScaling InPlacePodVerticalScalingInitContainers \
         RestartAllContainersOnContainerExits UserNamespacesHostNetworkSupport CgroupNamespacesSupport CgroupOptions \
         DRAOptionalNodeOperations NetworkIsolatedPods PerPodPIDLimit PodCertificateMLDSA SecurityProfileOCI",
    ),
    ("defaultingType", "List System"),
    ("disruptionMode", "Pod PodGroup"),
    ("effect", "NoExecute NoSchedule None PreferNoSchedule"),
    ("failurePolicy", "Fail Ignore"),
    ("hostIP", "0.0.0.0"),
    ("keyType", "MLDSA44 MLDSA65 MLDSA87"),
    (
        "kind",
        "ConfigMap CronJob DaemonSet Deployment Event HorizontalPodAutoscaler Job Lease MutatingWebhookConfiguration \
         Scheduler ValidatingAdmissionPolicy ValidatingAdmissionPolicyBinding ValidatingWebhookConfiguration \
         Dedicated Managed Shared dedicated managed shared",
    ),
    ("medium", "HugePages Memory"),
    ("mountMode", "ReadOnly ReadWrite"),
    ("nodeAffinityPolicy nodeTaintsPolicy", "Honor Ignore"),
    ("operations", "CONNECT CREATE DELETE UPDATE"),
    ("operator", "DoesNotExist Equal Exists Gt Gte In Lt Lte NotIn"),
    ("persistentVolumeReclaimPolicy reclaimPolicy whenDeleted whenScaled", "Delete Recycle Retain"),
    ("phase", "Active Available Bound Failed Lost Pending Released Running Succeeded Terminating Unknown"),
    ("pod-security.kubernetes.io/enforce", "baseline privileged restricted"),
    ("podManagementPolicy", "OrderedReady Parallel"),
    ("podNetwork", "Isolated"),
    ("podReplacementPolicy", "Failed TerminatingOrFailed"),
    ("preemptionPolicy", "Never PreemptLowerPriority"),
    ("procMount", "Default Unmasked"),
    ("profile", "HighNodeUtilization LowNodeUtilization NoScoring"),
    ("imagePullPolicy", "Always IfNotPresent Never"),
    ("protocol", "SCTP TCP UDP"),
    ("qosClass", "BestEffort Burstable Guaranteed"),
    (
        "reason",
        "BackoffLimitExceeded BindingConditionsPending Completed CompletionsReached ContainerCannotRun \
         ContainerCreating ContainerStatusUnknown ContainersNotInitialized ContainersNotReady CrashLoopBackOff \
         CreateContainerConfigError CreateContainerError DeadlineExceeded Deferred DeferredPodResize DeletionByDeviceTaintManager \
         DeletionByPodGC DeletionByTaintManager DeploymentPaused DeploymentResumed ErrImageNeverPull ErrImagePull \
         Error Evicted EvictionByEvictionAPI EvictionDeclined Failed FailedAttachVolume FailedBinding FailedCreate \
         FailedCreatePodSandBox FailedDelete FailedMapVolume FailedMount FailedScheduling FoundNewReplicaSet HeldByOperator \
         ImageInspectError ImagePullBackOff Infeasible InsufficientPods InvalidImageName JobResumed JobSuspended Killing \
         KubeletHasDiskPressure KubeletHasInsufficientMemory KubeletHasInsufficientPID KubeletHasNoDiskPressure \
         KubeletHasSufficientMemory KubeletHasSufficientPID KubeletNotReady KubeletReady MinimumReplicasAvailable \
         MinimumReplicasUnavailable NetworkNotReady NewReplicaSetAvailable NewReplicaSetCreated NoRouteCreated \
         NodeAffinity NodeLost NodeNotReady NodeNotSchedulable NodeReady NodeSchedulable NodeShutdown \
         NodeStatusNeverUpdated NodeStatusUnknown OOMKilled \
         OutOfcpu OutOfmemory OutOfpods PodCompleted PodFailed PodFailurePolicy PodInitializing Preempted \
         PreemptionByScheduler ProgressDeadlineExceeded ReadinessGatesNotReady ReleasedByOperator ReplicaSetCreateError \
         ReplicaSetUpdated RouteCreated RunContainerError Scheduled SchedulerError SchedulingGated StartError \
         SuccessfulCreate SuccessfulDelete SufficientPods SyncFailed Terminated TerminationByKubelet UnexpectedAdmissionError Unschedulable \
         FailedIndexes MaxFailedIndexesExceeded NodePorts OutOfephemeral-storage PodOSNotSupported Preempting \
         SysctlForbidden TaintToleration TopologyAffinityError",
    ),
    ("resource", "podgroups pods"),
    ("resources", "*/* pods pods/*"),
    ("restartPolicy", "Always Never NotRequired OnFailure RestartContainer"),
    ("schedule", "@annually @daily @hourly @midnight @monthly @weekly @yearly"),
    ("scope", "Cluster Namespaced"),
    (
        "scopeName scopes",
        "BestEffort CrossNamespacePodAffinity NotBestEffort NotTerminating PriorityClass Terminating \
         VolumeAttributesClass",
    ),
    ("skipNodeOperations", "* NodePrepareResources NodeUnprepareResources"),
    ("source", "FromClaim FromClass"),
    ("status", "False True Unknown"),
    // A device's binding conditions name types of conditions.
    (
        "bindingConditions bindingFailureConditions type",
        "AllContainersRestarting Available Complete ContainersReady DiskPressure DisruptionAllowed DisruptionTarget \
         Failed FailureTarget Initialized MemoryPressure NetworkUnavailable PIDPressure PodGroupScheduled \
         PodReadyToStartContainers PodResizeInProgress PodResizePending PodScheduled Progressing ProtectedByOperator Ready \
         ReplicaFailure SchedulerEvaluationCompleted SuccessCriteriaMet Suspended",
    ),
    (
        "type",
        "BlockDevice CharDevice Container Directory DirectoryOrCreate File FileOrCreate LeastAllocated MostAllocated \
         Normal OnDelete PersistentVolumeClaim Pod Recreate RequestedToCapacityRatio RollingUpdate Socket Warning",
    ),
    (
        "sysctls",
        "kernel.shm_rmid_forced net.ipv4.ip_local_port_range net.ipv4.ip_local_reserved_ports \
         net.ipv4.ip_unprivileged_port_start net.ipv4.ping_group_range net.ipv4.tcp_fin_timeout \
         net.ipv4.tcp_keepalive_intvl net.ipv4.tcp_keepalive_probes net.ipv4.tcp_keepalive_time net.ipv4.tcp_rmem \
         net.ipv4.tcp_syncookies net.ipv4.tcp_wmem",
    ),
    (
        "type",
        "Localhost OCI RuntimeDefault Unconfined container_engine_t container_init_t container_kvm_t container_t",
    ),
    ("unhealthyPodEvictionPolicy", "AlwaysAllow IfHealthyBudget"),
    ("volumeBindingMode", "Immediate WaitForFirstConsumer"),
    ("volumeMode", "Block Filesystem"),
    ("whenUnsatisfiable", "DoNotSchedule ScheduleAnyway"),
    // Karpenter and cluster-autoscaler.
    ("consolidateAfter consolidationPolicy", "Never WhenEmpty"),
    ("nodes", "0 0%"),
    ("reasons", "Drifted Empty Underutilized"),
    ("karpenter.sh/capacity-type", "on-demand reserved spot"),
    ("kind", "EC2NodeClass NodeClaim NodeClass NodePool"),
    (
        "reason",
        "AwaitingReconciliation FailedScaleUp NoCompatibleInstanceTypes Nominated NotTriggerScaleUp TriggeredScaleUp",
    ),
    ("type", "Launched NodeClassReady NodeRegistrationHealthy Registered ValidationSucceeded"),
];

/// Keys of labels, annotations and taints, finalizers, and the storage drivers that CSI migration refers to.
const QUALIFIED_NAMES: &str = "app.kubernetes.io/component app.kubernetes.io/instance app.kubernetes.io/managed-by \
    app.kubernetes.io/name app.kubernetes.io/part-of app.kubernetes.io/version apps.kubernetes.io/pod-index \
    batch.kubernetes.io/controller-uid batch.kubernetes.io/job-completion-index batch.kubernetes.io/job-name \
    batch.kubernetes.io/job-tracking beta.kubernetes.io/arch beta.kubernetes.io/instance-type beta.kubernetes.io/os \
    cinder.csi.openstack.org cluster-autoscaler.kubernetes.io/safe-to-evict \
    cluster-autoscaler.kubernetes.io/scale-down-disabled controller.kubernetes.io/pod-deletion-cost \
    csi.vsphere.vmware.com deployment.kubernetes.io/desired-replicas deployment.kubernetes.io/max-replicas \
    deployment.kubernetes.io/revision disk.csi.azure.com ebs.csi.aws.com failure-domain.beta.kubernetes.io/region \
    failure-domain.beta.kubernetes.io/zone file.csi.azure.com karpenter.sh/do-not-consolidate \
    karpenter.sh/do-not-disrupt karpenter.sh/do-not-evict kubectl.kubernetes.io/last-applied-configuration \
    kubectl.kubernetes.io/restartedAt kubernetes.io/arch kubernetes.io/aws-ebs kubernetes.io/azure-disk \
    kubernetes.io/azure-file kubernetes.io/azure-file-resource-group kubernetes.io/cinder \
    kubernetes.io/config.mirror kubernetes.io/config.source kubernetes.io/gce-pd kubernetes.io/hostname \
    kubernetes.io/metadata.name kubernetes.io/no-provisioner kubernetes.io/os kubernetes.io/portworx-volume \
    kubernetes.io/pv-protection kubernetes.io/pvc-protection kubernetes.io/vsphere-volume \
    node-role.kubernetes.io/control-plane node-role.kubernetes.io/controlplane node-role.kubernetes.io/etcd \
    node-role.kubernetes.io/master node-role.kubernetes.io/worker node.cloudprovider.kubernetes.io/shutdown \
    node.cloudprovider.kubernetes.io/uninitialized node.kubernetes.io/disk-pressure node.kubernetes.io/instance-type \
    node.kubernetes.io/memory-pressure node.kubernetes.io/network-unavailable node.kubernetes.io/not-ready \
    node.kubernetes.io/out-of-service node.kubernetes.io/pid-pressure node.kubernetes.io/unreachable \
    node.kubernetes.io/unschedulable openshift.io/node-selector pd.csi.storage.gke.io \
    pdb.kubernetes.io/deprecated-v1beta1-empty-selector-match pv.kubernetes.io/bind-completed \
    pv.kubernetes.io/bound-by-controller pv.kubernetes.io/migrated-to pv.kubernetes.io/provisioned-by \
    pod-security.kubernetes.io/enforce pod-security.kubernetes.io/enforce-version \
    pxd.portworx.com resource.kubernetes.io/delete-protection resource.kubernetes.io/extended-resource-claim \
    resource.kubernetes.io/pod-claim-name rollout.argoproj.io/revision sandbox.schedscope.dev/node-group \
    sandbox.schedscope.dev/provisioning-error scheduler.alpha.kubernetes.io/node-selector \
    statefulset.kubernetes.io/pod-name storage.alpha.kubernetes.io/migrated-plugins \
    storageclass.beta.kubernetes.io/is-default-class storageclass.kubernetes.io/is-default-class \
    topology.cinder.csi.openstack.org/zone topology.ebs.csi.aws.com/zone topology.gke.io/zone \
    topology.kubernetes.io/region topology.kubernetes.io/zone volume.beta.kubernetes.io/storage-class \
    volume.beta.kubernetes.io/storage-provisioner volume.kubernetes.io/selected-node \
    volume.kubernetes.io/storage-provisioner";

/// The prefixes that give a meaning to a key or a resource, whatever follows them.
pub(super) const PREFIXES: &[&str] = &[
    "attachable-volumes-",
    "container.apparmor.security.beta.kubernetes.io/",
    "container.seccomp.security.alpha.kubernetes.io/",
    schedscope_api::objects::RESOURCE_DEVICE_CLASS_PREFIX,
    "hugepages-",
    "ignore-taint.cluster-autoscaler.kubernetes.io/",
    "node-role.kubernetes.io/",
    "node.kubernetes.io/",
    "startup-taint.cluster-autoscaler.kubernetes.io/",
    "status-taint.cluster-autoscaler.kubernetes.io/",
];

/// The resources of nodes, volumes and quotas. `count` is the allocatable number of volumes in a CSINode.
const RESOURCES: &str = "configmaps count cpu devices ephemeral-storage memory persistentvolumeclaims pids pods \
    replicationcontrollers resourcequotas secrets services services.loadbalancers services.nodeports storage";

/// The API groups of kinds that have no [`Kind`].
const GROUPS: &[&str] = &[
    "admissionregistration.k8s.io",
    "autoscaling",
    "batch",
    "config.openshift.io",
    "coordination.k8s.io",
    "eks.amazonaws.com",
    "extensions",
    "karpenter.k8s.aws",
    "karpenter.sh",
];

fn words(list: &'static str) -> BTreeSet<&'static str> {
    list.split_ascii_whitespace().collect()
}

/// Returns whether the API defines `value` for a field or a label.
pub(super) fn is_keyword(field: &str, value: &str) -> bool {
    static BY_FIELD: LazyLock<BTreeMap<&str, BTreeSet<&str>>> = LazyLock::new(|| {
        let mut by_field = BTreeMap::<_, BTreeSet<_>>::new();
        for &(fields, values) in KEYWORDS {
            for field in words(fields) {
                by_field.entry(field).or_default().extend(words(values));
            }
        }
        by_field
    });
    let is_minor_version = || value.strip_prefix("v1.").is_some_and(|minor| minor.parse::<u8>().is_ok());
    BY_FIELD.get(field).is_some_and(|values| values.contains(value))
        || field == "pod-security.kubernetes.io/enforce-version" && is_minor_version()
}

pub(super) fn is_qualified_name(name: &str) -> bool {
    static NAMES: LazyLock<BTreeSet<&str>> = LazyLock::new(|| words(QUALIFIED_NAMES));
    NAMES.contains(name)
}

pub(super) fn is_resource(name: &str) -> bool {
    RESOURCES.split_ascii_whitespace().any(|resource| resource == name)
        || name.strip_prefix("hugepages-").is_some_and(is_numeric)
}

/// Returns whether a kind is built in or belongs to a widely used operator.
pub(super) fn is_kind(kind: &str) -> bool {
    Kind::ALL.iter().any(|known| known.as_str() == kind)
        || is_keyword("kind", kind)
        || OPERATOR_KINDS.iter().any(|(_, kinds)| kinds.contains(&kind))
}

/// Returns whether an API group is built in or belongs to a widely used operator.
pub(super) fn is_group(group: &str) -> bool {
    Kind::ALL.iter().any(|kind| schedscope_api::conversion::api_group(kind.api_version()) == group)
        || GROUPS.contains(&group)
        || OPERATOR_KINDS.iter().any(|(known, _)| *known == group)
}

/// Returns whether a text has the form of `v1`, `v2beta1` or `v1alpha3`.
pub(super) fn is_version(text: &str) -> bool {
    let stage = text.strip_prefix('v').map(|rest| rest.trim_matches(|c: char| c.is_ascii_digit()));
    matches!(stage, Some("" | "alpha" | "beta"))
}

/// Returns whether a text is written in numbers, as times, quantities and schedules are: its only letters are those
/// of units and abbreviations, such as `Gi`, `ms` and `MON`.
pub(super) fn is_numeric(text: &str) -> bool {
    text.split(|c: char| !c.is_alphabetic()).all(|letters| letters.len() <= 3)
}
