//! Defaulting and admission that an API server applies before the scheduler sees an object.
//!
//! This file implements the defaults of `pkg/apis/core/v1/defaults.go` for the fields that the scheduler reads, and
//! the Priority admission plugin, which apply to every object. A pod keeps an existing `spec.priority`, which pods
//! from a dump require; the upstream plugin would reject a mismatched value. `chain` adds the plugins that apply
//! only to new pods and claims.

mod amounts;
pub(crate) mod chain;
mod label_keys;
mod limit_range;
mod placement;
mod pod_level;
mod pod_security;
pub(super) mod quota;
mod reversal;
mod runtime_class;
mod storage;
mod validation;
pub(super) mod webhooks;

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use schedscope_api::objects::{
    Container, Namespace, Node, Pod, PodCondition, PodSpec, PodStatus, PriorityClass, ResourceClaimSpec,
    ResourceRequirements, ResourceSlice, Toleration,
};
use schedscope_api::{NamespacedName, Object, Quantity, Str, Time};

use super::error::ApiError;
use amounts::{fill, needs_rounding, round_up};
pub(crate) use placement::extended_resource_tolerations;
pub use pod_level::PodLevelDefaulting;
pub use pod_security::is_safe_sysctl;
pub(crate) use quota::is_best_effort;
pub(crate) use reversal::is_default_toleration;
pub use reversal::unmerge_label_keys;
pub use storage::CLAIM_PROTECTION;
pub(crate) use storage::default_class_for;
use storage::{default_pod_disks, default_storage};

/// Default termination grace period, in seconds.
pub(super) const DEFAULT_GRACE_PERIOD: i64 = 30;
/// Taint of a node whose Ready condition is False.
pub(crate) const NOT_READY_TAINT: &str = "node.kubernetes.io/not-ready";
/// Taint of a node whose Ready condition is Unknown.
pub(crate) const UNREACHABLE_TAINT: &str = "node.kubernetes.io/unreachable";
/// Default `tolerationSeconds` for the not-ready and unreachable taints.
pub(crate) const DEFAULT_TOLERATION_SECONDS: i64 = 300;
/// Message of the PodScheduled condition of a pod with scheduling gates.
const GATED_MESSAGE: &str = "Scheduling is blocked due to non-empty scheduling gates";

/// Applies defaults and admission to an object.
///
/// # Errors
/// Returns an error if a pod names a PriorityClass that does not exist or has a negative quantity.
pub fn admit(
    object: Object,
    classes: &PriorityClasses<'_>,
    pod_level: PodLevelDefaulting,
    now: Time,
) -> Result<Object, ApiError> {
    let mut object = admit_spec(object, classes, pod_level, now)?;
    if let Object::Pod(pod) = &mut object {
        default_status(Arc::make_mut(pod), now);
    }
    Ok(object)
}

/// Like `admit`, but does not initialize the status of a new pod.
///
/// # Errors
/// Returns an error if a pod names a PriorityClass that does not exist or has a negative quantity.
pub fn admit_spec(
    mut object: Object,
    classes: &PriorityClasses<'_>,
    pod_level: PodLevelDefaulting,
    now: Time,
) -> Result<Object, ApiError> {
    match &mut object {
        Object::Pod(pod) => {
            let pod = Arc::make_mut(pod);
            if let Some((field, reason)) = pod.spec.find_negative_quantity() {
                return Err(ApiError::invalid("Pod", &pod.metadata.name, &format!("spec.{field}"), reason));
            }
            default_pod_with(pod, pod_level);
            admit_priority(pod, classes)?;
        }
        Object::Node(node) => default_node(Arc::make_mut(node)),
        Object::Namespace(namespace) => default_namespace(Arc::make_mut(namespace)),
        Object::LimitRange(range) => limit_range::default_range(Arc::make_mut(range)),
        Object::ResourceQuota(quota) => round_up(&mut Arc::make_mut(quota).spec.hard),
        Object::RuntimeClass(class) => {
            Arc::make_mut(class).overhead.iter_mut().for_each(|overhead| round_up(&mut overhead.pod_fixed));
        }
        Object::ResourceClaim(claim) => default_claim(&mut Arc::make_mut(claim).spec),
        Object::ResourceClaimTemplate(template) => default_claim(&mut Arc::make_mut(template).spec.spec),
        Object::ResourceSlice(slice) => default_slice(Arc::make_mut(slice), now),
        Object::DeviceTaintRule(rule) => {
            Arc::make_mut(rule).spec.taint.time_added.get_or_insert(now.truncate_to_second());
        }
        other => default_storage(other),
    }
    Ok(object)
}

/// Adds the not-ready and unreachable tolerations, like the DefaultTolerationSeconds admission plugin.
fn default_tolerations(pod: &mut Pod) {
    for key in [NOT_READY_TAINT, UNREACHABLE_TAINT] {
        let matches = |toleration: &Toleration| {
            (toleration.key.is_empty() || &*toleration.key == key)
                && (toleration.effect.is_empty() || toleration.effect == "NoExecute")
        };
        if !pod.spec.tolerations.iter().any(matches) {
            pod.spec.tolerations.push(Toleration {
                key: Str::from(key),
                operator: "Exists".to_owned(),
                effect: "NoExecute".to_owned(),
                toleration_seconds: Some(DEFAULT_TOLERATION_SECONDS),
                ..Toleration::default()
            });
        }
    }
}

/// Defaults each device request to `ExactCount` with a count of 1.
fn default_claim(spec: &mut ResourceClaimSpec) {
    fn default_request(mode: &mut Str, count: &mut i64) {
        if mode.is_empty() {
            *mode = Str::from("ExactCount");
        }
        if mode.as_ref() == "ExactCount" && *count == 0 {
            *count = 1;
        }
    }

    for request in &mut spec.devices.requests {
        if let Some(exactly) = &mut request.exactly {
            default_request(&mut exactly.allocation_mode, &mut exactly.count);
        }
        for alternative in &mut request.first_available {
            default_request(&mut alternative.allocation_mode, &mut alternative.count);
        }
    }
}

fn default_slice(slice: &mut ResourceSlice, now: Time) {
    for device in &mut slice.spec.devices {
        for taint in &mut device.taints {
            taint.time_added.get_or_insert(now.truncate_to_second());
        }
        for mapping in device.node_allocatable_resource_mappings.values_mut() {
            mapping.allocation_multiplier.get_or_insert(Quantity::from_value(1));
        }
    }
}

/// The PriorityClasses of a cluster, including the two built-in system classes.
#[derive(Clone, Copy, Debug)]
pub struct PriorityClasses<'a> {
    stored: &'a BTreeMap<NamespacedName, Arc<PriorityClass>>,
}

impl<'a> PriorityClasses<'a> {
    /// Wraps the PriorityClasses of a store.
    pub const fn new(stored: &'a BTreeMap<NamespacedName, Arc<PriorityClass>>) -> Self {
        Self { stored }
    }

    /// Returns the value and preemption policy of a class.
    fn find(&self, name: &str) -> Option<(i32, Option<String>)> {
        if let Some(value) = PriorityClass::built_in_value(name) {
            return Some((value, None));
        }

        let class = self.stored.get(&NamespacedName::cluster(name))?;
        Some((class.value, class.preemption_policy.clone()))
    }

    /// Returns the priority of a pod that names this class, or no class. Returns `None` if the class is missing.
    pub fn priority_of(&self, name: &str) -> Option<i32> {
        if name.is_empty() {
            return Some(self.global_default().map_or(0, |class| class.value));
        }
        Some(self.find(name)?.0)
    }

    /// Returns the global default class. If there are several, the lowest value wins.
    fn global_default(&self) -> Option<&'a PriorityClass> {
        let defaults = self.stored.values().filter(|class| class.global_default);
        defaults.min_by_key(|class| class.value).map(AsRef::as_ref)
    }
}

fn admit_priority(pod: &mut Pod, classes: &PriorityClasses<'_>) -> Result<(), ApiError> {
    if pod.spec.priority.is_some() {
        return Ok(());
    }

    let name = &pod.spec.priority_class_name;
    let (value, policy) = if name.is_empty() {
        match classes.global_default() {
            Some(class) => {
                pod.spec.priority_class_name = class.metadata.name.to_string();
                (class.value, class.preemption_policy.clone())
            }
            None => (0, None),
        }
    } else {
        classes.find(name).ok_or_else(|| {
            let reason = format!("no PriorityClass with name {name} was found");
            ApiError::invalid("Pod", &pod.metadata.name, "spec.priorityClassName", reason)
        })?
    };

    pod.spec.priority = Some(value);
    if pod.spec.preemption_policy.is_none() {
        pod.spec.preemption_policy = policy.into();
    }
    Ok(())
}

fn default_namespace(namespace: &mut Namespace) {
    let name = namespace.metadata.name.clone();
    namespace.metadata.labels.insert(Str::from("kubernetes.io/metadata.name"), name);
}

fn default_node(node: &mut Node) {
    let status = &mut node.status;
    if status.allocatable.is_empty() {
        status.allocatable = status.capacity.clone();
    }
    for list in [&mut status.capacity, &mut status.allocatable] {
        if needs_rounding(list) {
            round_up(list);
        }
    }
}

/// Applies the defaults of a pod's spec that leave a stored pod of any release unchanged.
pub(crate) fn default_pod(pod: &mut Pod) {
    default_pod_with(pod, PodLevelDefaulting::OnDecode);
}

/// Applies the defaults of a pod's spec. A field that needs no change stays shared with other pods.
fn default_pod_with(pod: &mut Pod, pod_level: PodLevelDefaulting) {
    static DEFAULT_SCHEDULER: LazyLock<Str> = LazyLock::new(|| Str::from("default-scheduler"));

    let spec = &mut pod.spec;
    let is_host_network = spec.host_network;
    for containers in [&mut spec.containers, &mut spec.init_containers] {
        if containers.iter().any(|container| lacks_defaults(container, is_host_network)) {
            containers.iter_mut().for_each(|container| default_container(container, is_host_network));
        }
    }

    if pod_level == PodLevelDefaulting::OnCreate {
        // The containers' totals are computed from what the API has already rounded.
        round_up_spec(spec);
    }
    pod_level.apply(spec);

    spec.termination_grace_period_seconds.get_or_insert(DEFAULT_GRACE_PERIOD);
    if spec.scheduler_name.is_empty() {
        spec.scheduler_name = DEFAULT_SCHEDULER.clone();
    }

    default_pod_disks(pod);
    round_up_spec(&mut pod.spec);
    if status_needs_rounding(&pod.status) {
        round_up_status(&mut pod.status);
    }
}

/// Whether [`default_container`] would change a container.
fn lacks_defaults(container: &Container, is_host_network: bool) -> bool {
    let ResourceRequirements { requests, limits, .. } = &*container.resources;
    limits.keys().any(|name| !requests.contains_key(name))
        || container
            .ports
            .iter()
            .any(|port| port.protocol.is_empty() || is_host_network && port.host_port == 0)
}

fn default_container(container: &mut Container, is_host_network: bool) {
    let ResourceRequirements { requests, limits, .. } = &mut *container.resources;
    fill(requests, limits);
    for port in &mut container.ports {
        if is_host_network && port.host_port == 0 {
            port.host_port = port.container_port;
        }
        if port.protocol.is_empty() {
            port.protocol.push_str("TCP");
        }
    }
}

fn round_up_requirements(resources: &mut ResourceRequirements) {
    round_up(&mut resources.requests);
    round_up(&mut resources.limits);
}

fn requirements_need_rounding(resources: &ResourceRequirements) -> bool {
    needs_rounding(&resources.requests) || needs_rounding(&resources.limits)
}

fn round_up_spec(spec: &mut PodSpec) {
    if spec.resources.as_ref().is_some_and(requirements_need_rounding) {
        spec.resources.iter_mut().for_each(round_up_requirements);
    }
    for containers in [&mut spec.containers, &mut spec.init_containers] {
        if containers.iter().any(|container| requirements_need_rounding(&container.resources)) {
            containers.iter_mut().for_each(|container| round_up_requirements(&mut container.resources));
        }
    }
    if needs_rounding(&spec.overhead) {
        round_up(&mut spec.overhead);
    }
}

fn status_needs_rounding(status: &PodStatus) -> bool {
    let containers = status.container_statuses.iter().chain(&status.init_container_statuses);
    let containers = containers.map(|container| (&container.allocated_resources, &container.resources));
    containers.chain([(&status.allocated_resources, &status.resources)]).any(|(allocated, resources)| {
        let actual = resources.iter().flat_map(|it| it.requests.iter().chain([&it.limits]));
        allocated.iter().chain(actual).any(needs_rounding)
    })
}

fn round_up_status(status: &mut PodStatus) {
    let containers = status.container_statuses.iter_mut().chain(&mut status.init_container_statuses);
    let containers =
        containers.map(|container| (&mut container.allocated_resources, &mut container.resources));
    for (allocated, resources) in containers.chain([(&mut status.allocated_resources, &mut status.resources)])
    {
        let actual = resources.iter_mut().flat_map(|it| it.requests.iter_mut().chain([&mut it.limits]));
        allocated.iter_mut().chain(actual).for_each(round_up);
    }
}

/// Defaults the status of a pod. A pod with a node is assumed to be running.
fn default_status(pod: &mut Pod, now: Time) {
    if pod.status.phase.is_empty() {
        pod.status.phase = if pod.is_assigned() { "Running" } else { "Pending" }.to_owned();
    }
    if !pod.spec.scheduling_gates.is_empty() && pod.condition("PodScheduled").is_none() {
        let gated = super::pod_condition("PodScheduled", "False", "SchedulingGated", GATED_MESSAGE);
        pod.status.conditions.push(PodCondition { last_transition_time: Some(now), ..gated });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::tests::{objects, pod_text};
    use schedscope_api::ObjectStore;
    use schedscope_api::objects::ResourceList;

    /// Admits the last object, a pod, with the preceding objects in the store.
    fn admit_last(text: &str) -> Result<Pod, ApiError> {
        let mut store = ObjectStore::default();
        let mut all = objects(text);
        let last = all.pop().unwrap();
        for object in all {
            store.insert(object);
        }
        match admit(
            last,
            &PriorityClasses::new(&store.priority_classes),
            PodLevelDefaulting::OnDecode,
            Time::ZERO,
        )? {
            Object::Pod(pod) => Ok(Pod::clone(&pod)),
            other => unreachable!("{other:?}"),
        }
    }

    fn pod(spec: &str) -> Pod {
        admit_last(&pod_text("web", spec)).unwrap()
    }

    fn amounts(list: &ResourceList) -> Vec<String> {
        list.iter().map(|(name, amount)| format!("{name}={amount}")).collect()
    }

    #[test]
    fn request_defaults_to_limit() {
        let admitted = pod(
            "{containers: [{name: c, resources: {limits: {cpu: 1, memory: 1Gi}, requests: {cpu: 100m}}}], initContainers: [{name: i, resources: {limits: {cpu: 2}}}]}",
        );
        assert_eq!(amounts(&admitted.spec.containers[0].resources.requests), ["cpu=100m", "memory=1Gi"]);
        assert_eq!(amounts(&admitted.spec.init_containers[0].resources.requests), ["cpu=2"]);
    }

    #[test]
    fn quantities_are_rounded_up_to_thousandths() {
        let admitted = pod(
            "{overhead: {cpu: 1u}, containers: [{name: c, resources: {requests: {cpu: 250001u, memory: 1.1Ki}}}]}",
        );
        assert_eq!(amounts(&admitted.spec.containers[0].resources.requests), ["cpu=251m", "memory=1126400m"]);
        assert_eq!(amounts(&admitted.spec.overhead), ["cpu=1m"]);
    }

    #[test]
    fn ports_get_a_protocol_and_on_the_host_network_a_host_port() {
        let admitted = pod(
            "{hostNetwork: true, containers: [{name: c, ports: [{containerPort: 80}, {containerPort: 53, hostPort: 54, protocol: UDP}]}]}",
        );
        let ports = admitted.spec.containers[0].ports.iter();
        let ports: Vec<_> = ports.map(|port| (port.host_port, port.protocol.as_str())).collect();
        assert_eq!(ports, [(80, "TCP"), (54, "UDP")]);
    }

    #[test]
    fn unset_pod_fields_get_defaults() {
        let admitted = pod("{containers: [{name: c}]}");
        assert_eq!(&*admitted.spec.scheduler_name, "default-scheduler");
        assert_eq!(admitted.spec.termination_grace_period_seconds, Some(30));
        assert_eq!((admitted.spec.priority, admitted.status.phase.as_str()), (Some(0), "Pending"));
        assert_eq!(pod("{nodeName: n1}").status.phase, "Running");
    }

    #[test]
    fn fields_that_need_no_defaults_stay_shared() {
        let first = pod(
            "{nodeName: n1, containers: [{name: c, resources: {limits: {cpu: 1u}}, ports: [{containerPort: 80}]}]}",
        );
        let mut second = first.clone();
        default_pod(&mut second);
        assert!(schedscope_api::Shared::ptr_eq(&first.spec.containers, &second.spec.containers));
        assert!(schedscope_api::Shared::ptr_eq(&first.status, &second.status));
    }

    #[test]
    fn gated_pod_gets_scheduling_gated_condition() {
        let admitted = pod("{schedulingGates: [{name: example.com/quota}]}");
        let condition = admitted.condition("PodScheduled").unwrap();
        assert_eq!((condition.status.as_str(), condition.reason.as_str()), ("False", "SchedulingGated"));
    }

    /// KEP-2837: pod-level requests default to the containers' requests, or else to the pod-level limits.
    #[test]
    fn pod_level_requests_come_from_the_containers_or_the_limits() {
        let admitted = pod(
            "{resources: {limits: {cpu: 4, memory: 4Gi, hugepages-2Mi: 8Mi}}, containers: [{name: a, resources: {requests: {cpu: 1}}}, {name: b, resources: {requests: {cpu: 500m, example.com/gpu: 1}}}], initContainers: [{name: s, restartPolicy: Always, resources: {requests: {cpu: 250m}}}, {name: i, resources: {requests: {cpu: 2}}}]}",
        );
        let resources = admitted.spec.resources.as_ref().unwrap();
        assert_eq!(amounts(&resources.requests), ["cpu=2250m", "hugepages-2Mi=8Mi", "memory=4Gi"]);
        let none = pod("{resources: {}, containers: [{name: a, resources: {requests: {cpu: 1}}}]}");
        assert!(none.spec.resources.as_ref().unwrap().requests.is_empty());
        let requests_only = pod(
            "{resources: {requests: {cpu: 3}}, containers: [{name: a, resources: {limits: {hugepages-2Mi: 4Mi, cpu: 1}}}]}",
        );
        let resources = requests_only.spec.resources.as_ref().unwrap();
        assert_eq!(amounts(&resources.requests), ["cpu=3", "hugepages-2Mi=4Mi"]);
        assert_eq!(amounts(&resources.limits), ["hugepages-2Mi=4Mi"]);
    }

    const CLASSES: &str = "kind: PriorityClass\napiVersion: scheduling.k8s.io/v1\nmetadata: {name: gold}\nvalue: 1000\npreemptionPolicy: Never\n---\nkind: PriorityClass\napiVersion: scheduling.k8s.io/v1\nmetadata: {name: usual}\nvalue: 10\nglobalDefault: true\n---\nkind: PriorityClass\napiVersion: scheduling.k8s.io/v1\nmetadata: {name: late}\nvalue: 5\nglobalDefault: true\n---\n";

    #[test]
    fn priority_and_preemption_policy_come_from_the_class() {
        let with = |spec: &str| admit_last(&format!("{CLASSES}{}", pod_text("web", spec)));
        let admitted = with("{priorityClassName: gold}").unwrap().spec;
        assert_eq!((admitted.priority, admitted.preemption_policy.as_deref()), (Some(1000), Some("Never")));
        let admitted = with("{}").unwrap().spec;
        assert_eq!((admitted.priority, admitted.priority_class_name.as_str()), (Some(5), "late"));
        let admitted = with("{priorityClassName: system-node-critical}").unwrap().spec;
        assert_eq!(admitted.priority, Some(2_000_001_000));
        let admitted = with("{priorityClassName: system-cluster-critical}").unwrap().spec;
        assert_eq!(admitted.priority, Some(2_000_000_000));
        let admitted = with("{priorityClassName: missing, priority: 7}").unwrap().spec;
        assert_eq!(admitted.priority, Some(7));
        assert_eq!(
            with("{priorityClassName: missing}").unwrap_err().to_string(),
            "Pod \"web\" is invalid: spec.priorityClassName: no PriorityClass with name missing was found"
        );
    }

    #[test]
    fn node_allocatable_defaults_to_capacity() {
        let all = objects(
            "kind: Node\napiVersion: v1\nmetadata: {name: a}\nstatus: {capacity: {cpu: 4000001u}}\n---\nkind: Node\napiVersion: v1\nmetadata: {name: b}\nstatus: {capacity: {cpu: 4}, allocatable: {cpu: 3}}\n---\nkind: Namespace\napiVersion: v1\nmetadata: {name: shop}\n",
        );
        let store = ObjectStore::default();
        let classes = PriorityClasses::new(&store.priority_classes);
        let admitted: Vec<_> = all
            .into_iter()
            .map(|it| admit(it, &classes, PodLevelDefaulting::OnDecode, Time::ZERO).unwrap())
            .collect();
        let [Object::Node(a), Object::Node(b), Object::Namespace(shop)] = admitted.as_slice() else {
            unreachable!("three objects")
        };
        assert_eq!(amounts(&a.status.allocatable), ["cpu=4001m"]);
        assert_eq!(amounts(&b.status.allocatable), ["cpu=3"]);
        assert_eq!(shop.metadata.labels.get("kubernetes.io/metadata.name").map(|name| &**name), Some("shop"));
    }
}
