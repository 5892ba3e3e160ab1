//! The variables `pod`, `node` and `calls` of a rule.
//!
//! They have only fields that recordings contain, so that a replay reproduces the decisions. That excludes
//! annotations and messages. A field is converted when it is read.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock, OnceLock};

use schedscope_api::objects::{
    Affinity, Condition, Container, ContainerImage, ContainerPort, LabelSelector, LabelSelectorRequirement,
    NodeAffinity, NodeSelector, NodeSelectorRequirement, NodeSelectorTerm, NodeSpec, NodeStatus, ObjectMeta,
    OwnerReference, PodAffinity, PodAffinityTerm, PodResourceClaim, PodSchedulingGate, PodSchedulingGroup,
    PodSpec, PodStatus, PreferredSchedulingTerm, ResourceRequirements, Taint, TaintEffect, Toleration,
    TopologySpreadConstraint, Volume, WeightedPodAffinityTerm,
};
use schedscope_api::shared::Shareable;
use schedscope_api::{Quantity, Shared, Str, Time};
use schedscope_cel::{Data, Declarations, Shape};

use crate::config::RulePoint;
use crate::framework::node_info::NodeInfo;
use crate::framework::pod_info::PodInfo;
use crate::framework::resource::Resource;

const NODE_FIELDS: &[&str] = &["metadata", "spec", "status", "allocatable", "requested", "pods"];
/// The number of leading fields that the Node object determines.
const N_OBJECT_FIELDS: usize = 4;

/// Returns the variables of the rules at a point.
pub(super) fn declarations(point: RulePoint) -> &'static Declarations {
    static WITHOUT_NODE: LazyLock<Declarations> = LazyLock::new(|| declare(0));
    static WITH_NODE_OBJECT: LazyLock<Declarations> = LazyLock::new(|| declare(N_OBJECT_FIELDS));
    static WITH_NODE_INFO: LazyLock<Declarations> = LazyLock::new(|| declare(NODE_FIELDS.len()));

    match point {
        RulePoint::PreEnqueue | RulePoint::PreFilter | RulePoint::PostFilter | RulePoint::PreScore => {
            &WITHOUT_NODE
        }
        RulePoint::Filter | RulePoint::Score | RulePoint::Reserve | RulePoint::Permit => &WITH_NODE_INFO,
        // During a binding cycle, the snapshot belongs to the scheduling cycle of another pod.
        RulePoint::PreBindPreFlight | RulePoint::PreBind | RulePoint::Bind => &WITH_NODE_OBJECT,
    }
}

fn declare(n_node_fields: usize) -> Declarations {
    let shapes = [
        ObjectMeta::shape(),
        NodeSpec::shape(),
        NodeStatus::shape(),
        Resource::shape(),
        Resource::shape(),
        Vec::<PodInfo>::shape(),
    ];
    let node_fields = NODE_FIELDS.iter().copied().zip(shapes).take(n_node_fields).collect();

    let mut variables = vec![("pod", PodInfo::shape()), ("calls", Shape::Int)];
    if n_node_fields > 0 {
        variables.push(("node", Shape::Object("NodeInfo", node_fields)));
    }
    Declarations::new(&variables)
}

/// The values for one evaluation.
pub(super) struct Variables {
    values: [(&'static str, Data); 3],
    were_pods_read: Arc<AtomicBool>,
}

impl Variables {
    /// Creates the values. Without a node, reading one of its fields is an error.
    pub(super) fn new(pod: &PodInfo, node: Option<&NodeInfo>, n_calls: u32) -> Self {
        let were_pods_read = Arc::new(AtomicBool::new(false));
        let info = node.cloned();
        let flag = Arc::clone(&were_pods_read);
        // A read costs one unit, so a nested comprehension must not convert the pods each time.
        let pods = OnceLock::new();
        let node = Data::object(NODE_FIELDS, move |field| {
            flag.fetch_or(matches!(field, "requested" | "pods"), Ordering::Relaxed);
            let info = info.as_ref()?;
            Some(match field {
                "metadata" => info.node()?.metadata.data(),
                "spec" => info.node()?.spec.data(),
                "status" => info.node()?.status.data(),
                "allocatable" => info.allocatable().data(),
                "requested" => info.requested().data(),
                "pods" => pods.get_or_init(|| Data::list(info.pods().iter().map(|pod| pod.data()))).clone(),
                _ => return None,
            })
        });

        let values = [("pod", pod.data()), ("node", node), ("calls", Data::int(n_calls.into()))];
        Self { values, were_pods_read }
    }

    pub(super) const fn values(&self) -> &[(&'static str, Data)] {
        &self.values
    }

    /// Returns whether an evaluation has read anything that depends on the node's pods.
    pub(super) fn were_pods_read(&self) -> bool {
        self.were_pods_read.load(Ordering::Relaxed)
    }
}

/// A type that an expression can read.
trait Readable {
    fn shape() -> Shape;
    fn data(&self) -> Data;
}

/// Implements [`Readable`] for types, given the shape and the conversion.
macro_rules! values {
    ($($type:ty: $shape:ident, |$value:ident| $data:expr;)+) => {
        $(impl Readable for $type {
            fn shape() -> Shape {
                Shape::$shape
            }
            fn data(&self) -> Data {
                let $value = self;
                $data
            }
        })+
    };
}

values! {
    bool: Bool, |value| Data::bool(*value);
    i32: Int, |value| Data::int(i64::from(*value));
    i64: Int, |value| Data::int(*value);
    Str: String, |text| Data::string(Arc::clone(text));
    String: String, |text| Data::string(text.as_str());
    Quantity: Quantity, |amount| Data::string(amount.to_string());
    TaintEffect: String, |effect| Data::string(effect.as_str());
    Option<Time>: String, |time| Data::string(time.map(|time| time.to_rfc3339()).unwrap_or_default());
    Volume: Dyn, |volume| Data::map(volume.iter().map(|(key, it)| (key.as_str().into(), Data::json(it))));
}

impl<T: Readable + Default> Readable for Option<T> {
    fn shape() -> Shape {
        T::shape()
    }
    fn data(&self) -> Data {
        self.as_ref().map_or_else(|| T::default().data(), T::data)
    }
}

impl<T: Readable + Shareable> Readable for Shared<T> {
    fn shape() -> Shape {
        T::shape()
    }
    fn data(&self) -> Data {
        T::data(self)
    }
}

impl<T: Readable> Readable for Vec<T> {
    fn shape() -> Shape {
        Shape::List(Box::new(T::shape()))
    }
    fn data(&self) -> Data {
        Data::list(self.iter().map(T::data))
    }
}

impl<T: Readable> Readable for BTreeMap<Str, T> {
    fn shape() -> Shape {
        Shape::Map(Box::new(T::shape()))
    }
    fn data(&self) -> Data {
        Data::map(self.iter().map(|(key, value)| (Arc::clone(key), value.data())))
    }
}

/// Returns the shape of the field that `_field` selects.
fn shape_of<T, F: Readable>(_field: fn(&T) -> &F) -> Shape {
    F::shape()
}

/// Implements [`Readable`] for structs, given the name of each field in an expression and its path in the struct.
macro_rules! objects {
    ($($type:ident { $($name:literal: $($path:ident).+),+ })+) => {
        $(impl Readable for $type {
            fn shape() -> Shape {
                let fields = vec![$(($name, shape_of(|it: &Self| &it.$($path).+))),+];
                Shape::Object(stringify!($type), fields)
            }
            fn data(&self) -> Data {
                let object = self.clone();
                Data::object(&[$($name),+], move |field| match field {
                    $($name => Some(object.$($path).+.data()),)+
                    _ => None,
                })
            }
        })+
    };
}

objects! {
    PodInfo { "metadata": pod.metadata, "spec": pod.spec, "status": pod.status, "requests": resources.requests }
    Resource {
        "milliCPU": milli_cpu, "memory": memory, "ephemeralStorage": ephemeral_storage,
        "allowedPodNumber": allowed_pod_number, "scalarResources": scalar_resources
    }
    ObjectMeta {
        "name": name, "namespace": namespace, "uid": uid, "labels": labels, "ownerReferences": owner_references,
        "creationTimestamp": creation_timestamp, "deletionTimestamp": deletion_timestamp
    }
    OwnerReference { "apiVersion": api_version, "kind": kind, "name": name, "uid": uid, "controller": controller }
    Condition { "type": type_, "status": status, "reason": reason }
    NodeSpec { "unschedulable": unschedulable, "taints": taints }
    Taint { "key": key, "value": value, "effect": effect }
    NodeStatus {
        "capacity": capacity, "allocatable": allocatable, "conditions": conditions, "images": images,
        "declaredFeatures": declared_features
    }
    ContainerImage { "names": names, "sizeBytes": size_bytes }
    PodSpec {
        "containers": containers, "initContainers": init_containers, "priority": priority,
        "priorityClassName": priority_class_name, "preemptionPolicy": preemption_policy, "nodeName": node_name,
        "nodeSelector": node_selector, "affinity": affinity, "tolerations": tolerations,
        "topologySpreadConstraints": topology_spread_constraints, "schedulerName": scheduler_name,
        "schedulingGates": scheduling_gates, "schedulingGroup": scheduling_group, "hostNetwork": host_network,
        "overhead": overhead, "resources": resources, "resourceClaims": resource_claims, "volumes": volumes
    }
    PodStatus {
        "phase": phase, "conditions": conditions, "nominatedNodeName": nominated_node_name, "startTime": start_time
    }
    Container { "name": name, "image": image, "resources": resources, "ports": ports, "restartPolicy": restart_policy }
    ContainerPort { "containerPort": container_port, "hostPort": host_port, "hostIP": host_ip, "protocol": protocol }
    ResourceRequirements { "requests": requests, "limits": limits }
    PodResourceClaim {
        "name": name, "resourceClaimName": resource_claim_name,
        "resourceClaimTemplateName": resource_claim_template_name
    }
    PodSchedulingGate { "name": name }
    PodSchedulingGroup { "podGroupName": pod_group_name }
    Toleration {
        "key": key, "operator": operator, "value": value, "effect": effect, "tolerationSeconds": toleration_seconds
    }
    Affinity { "nodeAffinity": node_affinity, "podAffinity": pod_affinity, "podAntiAffinity": pod_anti_affinity }
    NodeAffinity {
        "requiredDuringSchedulingIgnoredDuringExecution": required,
        "preferredDuringSchedulingIgnoredDuringExecution": preferred
    }
    NodeSelector { "nodeSelectorTerms": node_selector_terms }
    NodeSelectorTerm { "matchExpressions": match_expressions, "matchFields": match_fields }
    NodeSelectorRequirement { "key": key, "operator": operator, "values": values }
    PreferredSchedulingTerm { "weight": weight, "preference": preference }
    PodAffinity {
        "requiredDuringSchedulingIgnoredDuringExecution": required,
        "preferredDuringSchedulingIgnoredDuringExecution": preferred
    }
    PodAffinityTerm {
        "labelSelector": label_selector, "namespaces": namespaces, "namespaceSelector": namespace_selector,
        "topologyKey": topology_key, "matchLabelKeys": match_label_keys, "mismatchLabelKeys": mismatch_label_keys
    }
    WeightedPodAffinityTerm { "weight": weight, "podAffinityTerm": pod_affinity_term }
    LabelSelector { "matchLabels": match_labels, "matchExpressions": match_expressions }
    LabelSelectorRequirement { "key": key, "operator": operator, "values": values }
    TopologySpreadConstraint {
        "maxSkew": max_skew, "topologyKey": topology_key, "whenUnsatisfiable": when_unsatisfiable,
        "labelSelector": label_selector, "minDomains": min_domains, "nodeAffinityPolicy": node_affinity_policy,
        "nodeTaintsPolicy": node_taints_policy, "matchLabelKeys": match_label_keys
    }
}
