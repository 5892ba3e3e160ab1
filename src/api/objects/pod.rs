//! The `Pod` type with its spec and status.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde::{Deserialize, Serialize};

use super::meta::{Condition, LabelSelector, Labels, ObjectMeta, is_zero, str_is_empty};
use super::nullable;
use super::policy::PriorityClass;
use super::security::{Handler, Lifecycle, Named, SecurityContext, is_default};
use super::volume::Volume;
use crate::shared::Shareable;
use crate::{NamespacedName, Quantity, Shared, Str, Time, Uid};

/// Quantities by resource name, sorted by name.
pub type ResourceList = BTreeMap<Str, Quantity>;

/// The annotations that determine whether a pod is evicted by a drain or an autoscaler.
pub const EVICTION_ANNOTATIONS: &[&str] = &[
    "cluster-autoscaler.kubernetes.io/safe-to-evict",
    "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes",
    "karpenter.sh/do-not-disrupt",
    "karpenter.sh/do-not-evict",
    "kubernetes.io/config.mirror",
];

api_types! {
    /// A `v1` Pod. It is assigned once `spec.nodeName` is set.
    pub struct Pod {
        pub metadata: ObjectMeta,
        pub spec: PodSpec,
        pub status: Shared<PodStatus>,
    }
}

/// Calls `$function` with the same field of two pods, for each field that can be large and that most updates leave
/// unchanged.
macro_rules! for_each_large_field {
    ($function:path, $pod:ident, $other:ident) => {
        $function(&mut $pod.metadata.labels, &$other.metadata.labels);
        $function(&mut $pod.metadata.annotations, &$other.metadata.annotations);
        $function(&mut $pod.metadata.owner_references, &$other.metadata.owner_references);
        $function(&mut $pod.spec.node_selector, &$other.spec.node_selector);
        $function(&mut $pod.spec.affinity, &$other.spec.affinity);
        $function(&mut $pod.spec.tolerations, &$other.spec.tolerations);
        $function(&mut $pod.spec.topology_spread_constraints, &$other.spec.topology_spread_constraints);
        $function(&mut $pod.spec.containers, &$other.spec.containers);
        $function(&mut $pod.spec.init_containers, &$other.spec.init_containers);
        $function(&mut $pod.spec.security_context, &$other.spec.security_context);
        $function(&mut $pod.spec.volumes, &$other.spec.volumes);
        $function(&mut $pod.status, &$other.status);
    };
}

impl Pod {
    /// Whether this is the mirror of a pod that a kubelet runs from a file.
    pub fn is_static(&self) -> bool {
        self.metadata.annotations.contains_key("kubernetes.io/config.mirror")
            || self.metadata.controller().is_some_and(|owner| owner.kind == "Node")
    }

    /// Returns whether the pod exists only for its node, as a DaemonSet pod or a static pod does.
    pub fn is_tied_to_node(&self) -> bool {
        self.is_static() || self.metadata.controller().is_some_and(|owner| owner.kind == "DaemonSet")
    }

    /// Returns the number of containers and sidecars (KEP-753), which are those that can be ready.
    pub fn n_lasting_containers(&self) -> usize {
        let sidecars =
            self.spec.init_containers.iter().filter(|it| it.restart_policy.as_deref() == Some("Always"));
        self.spec.containers.len() + sidecars.count()
    }

    /// Shares the memory of the large fields that are equal in `other`, which is usually an earlier version of the pod.
    /// The pod's value does not change.
    pub fn share_fields_with(&mut self, other: &Self) {
        for_each_large_field!(Shared::share_if_equal, self, other);
    }

    /// Returns a copy in which the large fields that share memory with `other` are empty.
    #[must_use]
    pub fn without_fields_shared_with(&self, other: &Self) -> Self {
        let mut pod = self.clone();
        for_each_large_field!(Shared::reset_if_shared, pod, other);
        pod
    }

    /// Returns the namespace and name.
    pub fn key(&self) -> NamespacedName {
        self.metadata.key()
    }

    /// Returns `metadata.uid`.
    pub fn uid(&self) -> &Uid {
        &self.metadata.uid
    }

    /// Returns `spec.priority`, or 0 if it is unset (`corev1helpers.PodPriority`).
    pub fn priority(&self) -> i32 {
        self.spec.priority.unwrap_or(0)
    }

    /// Returns whether the pod has at least the priority of `system-cluster-critical`.
    pub fn has_critical_priority(&self) -> bool {
        self.priority() >= PriorityClass::CLUSTER_CRITICAL
    }

    /// Returns whether the pod is bound to a node.
    pub fn is_assigned(&self) -> bool {
        !self.spec.node_name.is_empty()
    }

    /// Returns the claim name of each `persistentVolumeClaim` volume. The generated claims of ephemeral
    /// volumes are not included.
    pub fn claim_names(&self) -> impl Iterator<Item = &str> {
        let claims = self.spec.volumes.iter().filter_map(|volume| volume.get("persistentVolumeClaim"));
        claims
            .filter(|claim| !claim.is_null())
            .map(|claim| claim.get("claimName").and_then(serde_json::Value::as_str).unwrap_or_default())
    }

    /// Returns whether the pod's phase is `Succeeded` or `Failed`. The scheduler ignores such pods.
    pub fn is_terminal(&self) -> bool {
        matches!(self.status.phase.as_str(), "Succeeded" | "Failed")
    }

    /// Returns whether the pod has a deletion timestamp.
    pub fn is_terminating(&self) -> bool {
        self.metadata.deletion_timestamp.is_some()
    }

    /// Returns whether the `DisruptionTarget` condition marks the pod as preempted by the scheduler.
    pub fn is_preempted(&self) -> bool {
        self.condition("DisruptionTarget").is_some_and(|condition| {
            condition.status == "True" && condition.reason == "PreemptionByScheduler"
        })
    }

    /// Returns whether the pod has a node, whose kubelet waits for room to resize it (KEP-1287).
    pub fn has_deferred_resize(&self) -> bool {
        self.is_assigned()
            && self.condition("PodResizePending").is_some_and(|condition| condition.reason == "Deferred")
    }

    /// Returns the name of the pod's PodGroup, if any.
    pub fn pod_group_name(&self) -> Option<&Str> {
        self.spec.scheduling_group.as_ref().map(|group| &group.pod_group_name)
    }

    /// Returns the condition of the given type, if present.
    pub fn condition(&self, type_: &str) -> Option<&PodCondition> {
        self.status.conditions.iter().find(|condition| condition.type_ == type_)
    }

    /// Returns the status of the container or init container with this name.
    pub fn container_status(&self, name: &str) -> Option<&ContainerStatus> {
        let mut all = self.status.container_statuses.iter().chain(&self.status.init_container_statuses);
        all.find(|status| *status.name == *name)
    }

    /// Returns what the `Ready` condition states.
    pub fn readiness(&self) -> PodReadiness {
        match self.condition("Ready") {
            Some(condition) if condition.status == "True" => PodReadiness::Ready,
            Some(_) => PodReadiness::NotReady,
            None => PodReadiness::Unreported,
        }
    }
}

/// The state of a pod's `Ready` condition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PodReadiness {
    /// The condition is `True`.
    Ready,
    /// The condition is `False` or `Unknown`.
    NotReady,
    /// The pod has no such condition: no kubelet has reported it, or its manifest omits the status.
    Unreported,
}

/// `spec` of a pod.
// Declared without `api_types!`, because `restart_policy` has its own deserializer.
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PodSpec {
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "str_is_empty")]
    pub node_name: Str,
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "str_is_empty")]
    pub scheduler_name: Str,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub priority: Option<i32>,
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "String::is_empty")]
    pub priority_class_name: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub preemption_policy: Shared<Option<String>>,
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "BTreeMap::is_empty")]
    pub node_selector: Labels,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub affinity: Shared<Option<Affinity>>,
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "Vec::is_empty")]
    pub tolerations: Shared<Vec<Toleration>>,
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "Vec::is_empty")]
    pub topology_spread_constraints: Shared<Vec<TopologySpreadConstraint>>,
    #[serde(default, deserialize_with = "nullable")]
    pub containers: Shared<Vec<Container>>,
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "Vec::is_empty")]
    pub init_containers: Shared<Vec<Container>>,
    /// The name of the pod's RuntimeClass. Only admission reads this field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub runtime_class_name: Shared<Option<Str>>,
    /// How long the pod may run. Only the `Terminating` and `NotTerminating` scopes of quotas read this field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub active_deadline_seconds: Shared<Option<i64>>,
    /// Resource overhead of the container runtime, from the RuntimeClass.
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "BTreeMap::is_empty")]
    pub overhead: Shared<ResourceList>,
    /// Pod-level resources (KEP-2837).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resources: Shared<Option<ResourceRequirements>>,
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "Vec::is_empty")]
    pub scheduling_gates: Shared<Vec<PodSchedulingGate>>,
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "std::ops::Not::not")]
    pub host_network: bool,
    #[serde(default, rename = "hostPID", deserialize_with = "nullable", skip_serializing_if = "is_default")]
    pub host_pid: bool,
    #[serde(default, rename = "hostIPC", deserialize_with = "nullable", skip_serializing_if = "is_default")]
    pub host_ipc: bool,
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "is_default")]
    pub security_context: Shared<SecurityContext>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub os: Shared<Option<Named>>,
    /// Whether the pod uses the host's user namespace; `false` gives it its own (KEP-127).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host_users: Option<bool>,
    /// `Isolated` for a pod without a network, which its node must support.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pod_network: Shared<Option<Str>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub termination_grace_period_seconds: Option<i64>,
    /// `None` for `Always`, the policy of almost all pods. Only the kubelet reads this field.
    #[serde(default, deserialize_with = "not_always", skip_serializing_if = "Option::is_none")]
    pub restart_policy: Shared<Option<String>>,
    /// The resource claims that the pod's containers may use (KEP-4381).
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "Vec::is_empty")]
    pub resource_claims: Shared<Vec<PodResourceClaim>>,
    /// The group that the pod is scheduled with (KEP-4671).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scheduling_group: Shared<Option<PodSchedulingGroup>>,
    /// What v1.35 has in place of `scheduling_group`. It is not simulated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub workload_ref: Shared<Option<Named>>,
    /// Volumes in unstructured form. The volume plugins read them, and ImageLocality reads image volumes.
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "Vec::is_empty")]
    pub volumes: Shared<Vec<Volume>>,
}

impl PodSpec {
    /// Returns `spec.restartPolicy`, which defaults to `Always`.
    pub fn restart_policy(&self) -> &str {
        self.restart_policy.as_deref().unwrap_or("Always")
    }

    /// Returns the first negative resource quantity as its field path relative to `spec` and the API server's
    /// error message.
    pub fn find_negative_quantity(&self) -> Option<(String, String)> {
        let in_list = |field: &str, list: &ResourceList| {
            let (name, amount) = list.iter().find(|(_, amount)| amount.signum() < 0)?;
            let reason = format!("Invalid value: \"{amount}\": must be greater than or equal to 0");
            Some((format!("{field}[{name}]"), reason))
        };
        let in_resources = |resources: &ResourceRequirements| {
            in_list("resources.limits", &resources.limits)
                .or_else(|| in_list("resources.requests", &resources.requests))
        };
        let in_containers = |field: &str, containers: &[Container]| {
            containers.iter().enumerate().find_map(|(index, container)| {
                let (path, reason) = in_resources(&container.resources)?;
                Some((format!("{field}[{index}].{path}"), reason))
            })
        };

        in_containers("containers", &self.containers)
            .or_else(|| in_containers("initContainers", &self.init_containers))
            .or_else(|| self.resources.as_ref().and_then(in_resources))
            .or_else(|| in_list("overhead", &self.overhead))
    }
}

fn not_always<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Shared<Option<String>>, D::Error> {
    let policy = Option::<String>::deserialize(deserializer)?;
    Ok(policy.filter(|policy| !policy.is_empty() && policy != "Always").into())
}

api_types! {
    /// The observed state of a pod. The scheduler writes its nomination and the `PodScheduled` condition here.
    pub struct PodStatus {
        #[serde(skip_serializing_if = "String::is_empty")]
        pub phase: String,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub conditions: Vec<PodCondition>,
        #[serde(skip_serializing_if = "str_is_empty")]
        pub nominated_node_name: Str,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub start_time: Option<Time>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub container_statuses: Shared<Vec<ContainerStatus>>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub init_container_statuses: Shared<Vec<ContainerStatus>>,
        /// Pod-level resources that the kubelet has allocated.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub allocated_resources: Option<ResourceList>,
        /// Pod-level resources that are currently applied.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub resources: Option<ActualResources>,
        /// The claims that were generated from templates.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub resource_claim_statuses: Vec<PodResourceClaimStatus>,
        /// The claim that backs the pod's extended resources (KEP-5004).
        #[serde(skip_serializing_if = "Option::is_none")]
        pub extended_resource_claim_status: Option<PodExtendedResourceClaimStatus>,
        /// The node allocatable resources that the pod's devices consume (KEP-5517).
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub node_allocatable_resource_claim_statuses: Vec<NodeAllocatableResourceClaimStatus>,
    }
}

impl Shareable for PodStatus {
    fn empty() -> &'static Self {
        static EMPTY: LazyLock<PodStatus> = LazyLock::new(PodStatus::default);
        &EMPTY
    }
}

/// An entry of a pod's `status.conditions`, such as `PodScheduled` or `Ready`.
pub type PodCondition = Condition;

api_types! {
    /// The fields of a container that affect scheduling, admission, or whether and when it starts.
    pub struct Container {
        pub name: Str,
        #[serde(skip_serializing_if = "str_is_empty")]
        pub image: Str,
        #[serde(skip_serializing_if = "is_default")]
        pub image_pull_policy: PullPolicy,
        #[serde(skip_serializing_if = "ResourceRequirements::is_empty")]
        pub resources: Shared<ResourceRequirements>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub ports: Vec<ContainerPort>,
        /// `Always` on an init container makes it a sidecar (KEP-753).
        #[serde(skip_serializing_if = "Option::is_none")]
        pub restart_policy: Option<String>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub restart_policy_rules: Vec<ContainerRestartRule>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub host_cgroup_namespace: Option<bool>,
        #[serde(skip_serializing_if = "is_default")]
        pub security_context: Shared<SecurityContext>,
        #[serde(skip_serializing_if = "is_default")]
        pub liveness_probe: Shared<Handler>,
        #[serde(skip_serializing_if = "is_default")]
        pub readiness_probe: Shared<Handler>,
        #[serde(skip_serializing_if = "is_default")]
        pub startup_probe: Shared<Handler>,
        #[serde(skip_serializing_if = "is_default")]
        pub lifecycle: Lifecycle,
    }

    /// A rule for handling a container exit (KEP-5307).
    pub struct ContainerRestartRule {
        /// `Restart` or `RestartAllContainers`.
        pub action: String,
    }

    /// Requests and limits.
    pub struct ResourceRequirements {
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        pub requests: ResourceList,
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        pub limits: ResourceList,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub claims: Vec<ContainerResourceClaim>,
    }
}

/// A container's `imagePullPolicy`, as far as it decides on which nodes the container can start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String")]
pub enum PullPolicy {
    /// Also stands for `Always`.
    #[default]
    IfNotPresent,
    Never,
}

impl From<String> for PullPolicy {
    fn from(text: String) -> Self {
        if text == "Never" { Self::Never } else { Self::IfNotPresent }
    }
}

impl Shareable for ResourceRequirements {
    fn empty() -> &'static Self {
        const { &Self { requests: BTreeMap::new(), limits: BTreeMap::new(), claims: Vec::new() } }
    }
}

impl ResourceRequirements {
    fn is_empty(&self) -> bool {
        self.requests.is_empty() && self.limits.is_empty() && self.claims.is_empty()
    }
}

api_types! {
    /// A reference from a container to one of the pod's claims, limited to one request if `request` is set.
    pub struct ContainerResourceClaim {
        pub name: Str,
        #[serde(skip_serializing_if = "str_is_empty")]
        pub request: Str,
    }

    /// An entry of a container's `ports`. It affects scheduling only if it has a host port.
    pub struct ContainerPort {
        pub container_port: i32,
        pub host_port: i32,
        #[serde(rename = "hostIP", skip_serializing_if = "String::is_empty")]
        pub host_ip: String,
        #[serde(skip_serializing_if = "String::is_empty")]
        pub protocol: String,
    }

    /// The status of a container. The scheduler reads its resources to account for in-path resizes.
    pub struct ContainerStatus {
        pub name: Str,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub allocated_resources: Option<ResourceList>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub resources: Option<ActualResources>,
    }

    /// The resources that the container runtime has applied, as a status reports them.
    pub struct ActualResources {
        /// An empty list reports that nothing is requested, and `None` reports nothing.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub requests: Option<ResourceList>,
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        pub limits: ResourceList,
    }

    /// A gate that holds a pod in PreEnqueue.
    pub struct PodSchedulingGate {
        /// The gate's name.
        pub name: String,
    }

    /// A pod's reference to the group with which it is scheduled.
    pub struct PodSchedulingGroup {
        #[serde(skip_serializing_if = "str_is_empty")]
        pub pod_group_name: Str,
    }

    /// A reference to a `ResourceClaim`, either by name or through a template.
    pub struct PodResourceClaim {
        pub name: String,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub resource_claim_name: Option<String>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub resource_claim_template_name: Option<String>,
    }

    /// The claim generated from a template. If the claim name is `None`, no claim was needed.
    pub struct PodResourceClaimStatus {
        pub name: String,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub resource_claim_name: Option<String>,
    }

    /// The claim that backs a pod's extended resources, with the mapping from containers to its requests.
    pub struct PodExtendedResourceClaimStatus {
        pub request_mappings: Vec<ContainerExtendedResourceRequest>,
        pub resource_claim_name: Str,
    }

    /// The mapping from a container's extended resource to a device request.
    pub struct ContainerExtendedResourceRequest {
        pub container_name: Str,
        pub resource_name: Str,
        pub request_name: Str,
    }

    /// The node allocatable resources that the devices of a claim consume.
    pub struct NodeAllocatableResourceClaimStatus {
        pub resource_claim_name: Str,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub containers: Vec<Str>,
        pub resources: ResourceList,
    }

    /// A toleration. An empty operator means `Equal`; an empty effect tolerates all effects.
    pub struct Toleration {
        #[serde(skip_serializing_if = "str_is_empty")]
        pub key: Str,
        #[serde(skip_serializing_if = "String::is_empty")]
        pub operator: String,
        #[serde(skip_serializing_if = "str_is_empty")]
        pub value: Str,
        #[serde(skip_serializing_if = "String::is_empty")]
        pub effect: String,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub toleration_seconds: Option<i64>,
    }

    /// Affinity of a pod.
    pub struct Affinity {
        #[serde(skip_serializing_if = "Option::is_none")]
        pub node_affinity: Option<NodeAffinity>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub pod_affinity: Option<PodAffinity>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub pod_anti_affinity: Option<PodAffinity>,
    }

    /// Required and preferred node affinity.
    pub struct NodeAffinity {
        #[serde(rename = "requiredDuringSchedulingIgnoredDuringExecution", skip_serializing_if = "Option::is_none")]
        pub required: Option<NodeSelector>,
        #[serde(rename = "preferredDuringSchedulingIgnoredDuringExecution", skip_serializing_if = "Vec::is_empty")]
        pub preferred: Vec<PreferredSchedulingTerm>,
    }

    /// A node selector. Its terms are ORed.
    pub struct NodeSelector {
        pub node_selector_terms: Vec<NodeSelectorTerm>,
    }

    /// A node selector term. Its expressions and fields are ANDed; an empty term matches nothing.
    pub struct NodeSelectorTerm {
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub match_expressions: Vec<NodeSelectorRequirement>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub match_fields: Vec<NodeSelectorRequirement>,
    }

    /// One requirement; `operator` is `In`, `NotIn`, `Exists`, `DoesNotExist`, `Gt` or `Lt`.
    pub struct NodeSelectorRequirement {
        pub key: String,
        pub operator: String,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub values: Vec<String>,
    }

    /// A preferred term with its weight, 1 to 100.
    pub struct PreferredSchedulingTerm {
        pub weight: i32,
        pub preference: NodeSelectorTerm,
    }

    /// Required and preferred inter-pod affinity or anti-affinity.
    pub struct PodAffinity {
        #[serde(rename = "requiredDuringSchedulingIgnoredDuringExecution", skip_serializing_if = "Vec::is_empty")]
        pub required: Vec<PodAffinityTerm>,
        #[serde(rename = "preferredDuringSchedulingIgnoredDuringExecution", skip_serializing_if = "Vec::is_empty")]
        pub preferred: Vec<WeightedPodAffinityTerm>,
    }

    /// A term of pod affinity or anti-affinity.
    pub struct PodAffinityTerm {
        #[serde(skip_serializing_if = "Option::is_none")]
        pub label_selector: Option<LabelSelector>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub namespaces: Vec<String>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub namespace_selector: Option<LabelSelector>,
        pub topology_key: String,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub match_label_keys: Vec<String>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub mismatch_label_keys: Vec<String>,
    }

    /// A preferred term with its weight, 1 to 100.
    pub struct WeightedPodAffinityTerm {
        pub weight: i32,
        pub pod_affinity_term: PodAffinityTerm,
    }

    /// A constraint on how matching pods are spread across topology domains.
    pub struct TopologySpreadConstraint {
        #[serde(skip_serializing_if = "is_zero")]
        pub max_skew: i32,
        pub topology_key: String,
        pub when_unsatisfiable: String,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub label_selector: Option<LabelSelector>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub min_domains: Option<i32>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub node_affinity_policy: Option<String>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub node_taints_policy: Option<String>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub match_label_keys: Vec<String>,
    }
}
