//! Builds the API requests for the scheduler's effects, matching those of kube-scheduler.
//!
//! This module sends nothing. The scheduler stores only a projection of each object, so an update applies the
//! difference between the cached and the desired projection to the full object from the server.

use serde_json::{Map, Value, json};

use schedscope_api::objects::{Condition, Pod, PodCondition, PodGroup};
use schedscope_api::{Kind, NamespacedName, Object, Str, Time, Uid};
use schedscope_scheduler::event_recorder::EventWrite;
use schedscope_scheduler::framework::WriteVerb;

/// An API request.
#[derive(Clone, Debug, PartialEq)]
pub struct ApiRequest {
    /// The HTTP method.
    pub method: &'static str,
    /// The path on the server.
    pub path: String,
    /// The content type of the body, if there is one.
    pub content_type: &'static str,
    /// The body.
    pub body: Value,
}

impl ApiRequest {
    fn json(method: &'static str, path: String, body: Value) -> Self {
        Self { method, path, content_type: JSON, body }
    }

    fn strategic_merge(path: String, body: Value) -> Self {
        Self { method: "PATCH", path, content_type: "application/strategic-merge-patch+json", body }
    }
}

const JSON: &str = "application/json";
const MERGE: &str = "application/merge-patch+json";

/// Returns the API path of an object, including `subresource` unless that is empty.
pub fn path_of(kind: Kind, key: &NamespacedName, subresource: &str) -> String {
    let path = format!("{}/{}", collection(kind, &key.namespace), key.name);
    if subresource.is_empty() { path } else { format!("{path}/{subresource}") }
}

fn collection(kind: Kind, namespace: &str) -> String {
    let version = kind.api_version();
    let root = if version.contains('/') { "apis" } else { "api" };
    let resource = kind.resource();
    if kind.is_namespaced() {
        format!("/{root}/{version}/namespaces/{namespace}/{resource}")
    } else {
        format!("/{root}/{version}/{resource}")
    }
}

/// Returns the RBAC rule that a request requires, formatted as in a role.
pub fn rule(request: &ApiRequest) -> String {
    let mut parts = request.path.split('/').skip(1);
    let group = match parts.next() {
        Some("apis") => parts.next().unwrap_or_default(),
        _ => "",
    };
    // Skip the version.
    parts.next();

    let mut rest: Vec<&str> = parts.collect();
    if rest.first() == Some(&"namespaces") && rest.len() > 2 {
        rest.drain(..2);
    }
    let resource = match rest.as_slice() {
        [resource, _, subresource] => format!("{resource}/{subresource}"),
        [resource, ..] => (*resource).to_owned(),
        [] => String::new(),
    };

    let verb = match request.method {
        "POST" => "create",
        "PUT" => "update",
        "PATCH" => "patch",
        "DELETE" => "delete",
        _ => "get",
    };

    format!("{{apiGroups: [{group:?}], resources: [{resource:?}], verbs: [{verb:?}]}}")
}

/// Builds the POST of a Binding (`DefaultBinder`).
pub fn bind(pod: &NamespacedName, uid: &Uid, node: &Str) -> ApiRequest {
    let body = json!({
        "apiVersion": "v1",
        "kind": "Binding",
        "metadata": {"namespace": &*pod.namespace, "name": &*pod.name, "uid": &**uid},
        "target": {"kind": "Node", "name": &**node},
    });
    ApiRequest::json("POST", path_of(Kind::Pod, pod, "binding"), body)
}

/// Builds the DELETE of a preemption victim. The UID precondition protects a new pod with the same name.
pub fn delete_pod(pod: &NamespacedName, uid: &Uid) -> ApiRequest {
    let body = json!({"apiVersion": "v1", "kind": "DeleteOptions", "preconditions": {"uid": &**uid}});
    ApiRequest::json("DELETE", path_of(Kind::Pod, pod, ""), body)
}

pub(crate) struct EventRequests {
    pub request: ApiRequest,
    /// The request to send if the Event no longer exists on the server.
    pub if_missing: Option<ApiRequest>,
}

/// Builds the POST of a new Event, or the PATCH of its series.
pub(crate) fn event(EventWrite { event, patch }: EventWrite) -> EventRequests {
    let metadata = |field: &str| event["metadata"][field].as_str().unwrap_or_default();
    let collection = format!("/apis/events.k8s.io/v1/namespaces/{}/events", metadata("namespace"));
    let path = format!("{collection}/{}", metadata("name"));
    let create = ApiRequest::json("POST", collection, event);
    match patch {
        Some(patch) => {
            EventRequests { request: ApiRequest::strategic_merge(path, patch), if_missing: Some(create) }
        }
        None => EventRequests { request: create, if_missing: None },
    }
}

/// The strategic merge patch directive for the order of conditions. Without it, new conditions come first.
const ORDER: &str = "$setElementOrder/conditions";

/// Returns the order of the existing condition types, with `type_` appended if it is new.
fn order(conditions: &[PodCondition], type_: &str) -> Value {
    let is_new = conditions.iter().all(|condition| condition.type_ != type_);
    let types = conditions.iter().map(|condition| condition.type_.as_str()).chain(is_new.then_some(type_));
    types.map(|type_| json!({"type": type_})).collect()
}

/// Builds the PATCH of a pod's status with the condition, if any, and the nominated node, if changed
/// (`podutil.UpdatePodCondition`). Returns `None` if nothing changes.
pub fn patch_pod_status(
    pod: &NamespacedName,
    base: &Pod,
    condition: Option<&PodCondition>,
    nominated_node_name: Option<&Str>,
    now: Time,
) -> Option<ApiRequest> {
    let mut status = Map::new();
    if let Some(condition) = condition {
        let old = base.status.conditions.iter().find(|old| old.type_ == condition.type_);
        let mut condition = condition.clone();
        condition.last_transition_time = match old {
            Some(old) if old.status == condition.status => old.last_transition_time,
            _ => Some(now),
        };

        if old != Some(&condition) {
            let mut value = serde_json::to_value(&condition).unwrap_or_default();
            if let Value::Object(fields) = &mut value {
                // Explicitly clear the fields that are no longer set.
                for field in ["reason", "message"] {
                    fields.entry(field).or_insert(Value::Null);
                }
            }
            status.insert(ORDER.to_owned(), order(&base.status.conditions, &condition.type_));
            status.insert("conditions".to_owned(), Value::Array(vec![value]));
        }
    }

    if let Some(node) = nominated_node_name
        && *node != base.status.nominated_node_name
    {
        let value = if node.is_empty() { Value::Null } else { Value::from(&**node) };
        status.insert("nominatedNodeName".to_owned(), value);
    }

    if status.is_empty() {
        return None;
    }
    Some(ApiRequest::strategic_merge(path_of(Kind::Pod, pod, "status"), json!({"status": status})))
}

/// Builds the PATCH that sets a condition in a PodGroup's status.
pub fn patch_pod_group_status(
    group: &NamespacedName,
    base: &PodGroup,
    condition: &Condition,
    now: Time,
) -> ApiRequest {
    let old = base.status.conditions.iter().find(|old| old.type_ == condition.type_);
    let mut condition = condition.clone();
    condition.last_transition_time = match old {
        Some(old) if old.status == condition.status => old.last_transition_time,
        _ => Some(now),
    };
    let path = path_of(Kind::PodGroup, group, "status");
    ApiRequest::strategic_merge(path, json!({"status": {"conditions": [condition]}}))
}

/// Builds the POST of a new object. A name that ends with `-` is sent as `generateName`.
pub fn create(object: &Object) -> ApiRequest {
    let mut body = to_json(object);
    if object.metadata().name.ends_with('-')
        && let Some(Value::Object(metadata)) = body.get_mut("metadata")
        && let Some(name) = metadata.remove("name")
    {
        metadata.insert("generateName".to_owned(), name);
    }
    ApiRequest::json("POST", collection(object.kind(), &object.metadata().namespace), body)
}

/// Builds the DELETE of an object, with its UID as a precondition if it has one.
pub fn delete(object: &Object) -> ApiRequest {
    let uid = &object.metadata().uid;
    let mut body = json!({"apiVersion": "v1", "kind": "DeleteOptions"});
    if !uid.is_empty() {
        body["preconditions"] = json!({"uid": &**uid});
    }
    ApiRequest::json("DELETE", path_of(object.kind(), &object.key(), ""), body)
}

/// Builds the PATCH of the status fields that are set in `object`.
///
/// The status of a pod has other writers, and the projection of their fields is incomplete, so only the
/// scheduler's own fields are sent. An empty list of these is removed.
pub fn patch_status(object: &Object) -> ApiRequest {
    let all = to_json(object).get("status").cloned().unwrap_or_default();
    let status = match object {
        Object::Pod(_) => {
            let mut own =
                json!({"nodeAllocatableResourceClaimStatuses": all["nodeAllocatableResourceClaimStatuses"]});
            if let Some(claim) = all.get("extendedResourceClaimStatus") {
                own["extendedResourceClaimStatus"] = claim.clone();
            }
            own
        }
        _ => all,
    };
    let path = path_of(object.kind(), &object.key(), "status");
    ApiRequest { method: "PATCH", path, content_type: MERGE, body: json!({"status": status}) }
}

/// Builds the PATCH that deletes the consumers that `claim` lists. The UID protects a new claim of the same name.
pub fn remove_reservation(claim: &Object) -> ApiRequest {
    let fields = to_json(claim);
    let consumers = fields["status"]["reservedFor"].as_array().into_iter().flatten();
    let deletions: Vec<Value> = consumers.map(|it| json!({"$patch": "delete", "uid": it["uid"]})).collect();
    let body = json!({"metadata": {"uid": &*claim.metadata().uid}, "status": {"reservedFor": deletions}});
    ApiRequest::strategic_merge(path_of(claim.kind(), &claim.key(), "status"), body)
}

/// Builds the PUT of an object or its status. `server` is the full object from the server, and `current` is the
/// scheduler's projection of it.
pub fn update(verb: WriteVerb, server: Value, current: &Object, desired: &Object) -> ApiRequest {
    let subresource = if verb == WriteVerb::UpdateStatus { "status" } else { "" };
    let mut body = server;
    apply_diff(&mut body, &to_json(current), &to_json(desired));
    ApiRequest::json("PUT", path_of(desired.kind(), &desired.key(), subresource), body)
}

/// Serializes an object with its apiVersion and kind.
fn to_json(object: &Object) -> Value {
    let mut fields = object.to_json().unwrap_or_default();
    if let Value::Object(fields) = &mut fields {
        fields.insert("apiVersion".to_owned(), Value::from(object.kind().api_version()));
        fields.insert("kind".to_owned(), Value::from(object.kind().as_str()));
    }
    fields
}

/// Applies the difference between `old` and `new` to `target`, which is a superset of `old`.
fn apply_diff(target: &mut Value, old: &Value, new: &Value) {
    if old == new {
        return;
    }
    if let Value::Object(old) = old
        && let Value::Object(new) = new
        && let Value::Object(fields) = target
    {
        apply_field_diff(fields, old, new);
    } else {
        *target = new.clone();
    }
}

fn apply_field_diff(target: &mut Map<String, Value>, old: &Map<String, Value>, new: &Map<String, Value>) {
    for key in old.keys().filter(|key| !new.contains_key(*key)) {
        target.remove(key);
    }

    for (key, value) in new {
        let before = old.get(key).unwrap_or(&Value::Null);
        if before == value {
            continue;
        }
        let entry = target.entry(key.clone()).or_insert(Value::Null);
        apply_diff(entry, before, value);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use schedscope_api::objects::{ObjectReference, PersistentVolume};

    #[test]
    fn paths_follow_the_kubernetes_api() {
        let key = NamespacedName::new("ns", "p");
        assert_eq!(path_of(Kind::Pod, &key, "binding"), "/api/v1/namespaces/ns/pods/p/binding");
        let node = NamespacedName::cluster("n1");
        assert_eq!(path_of(Kind::Node, &node, ""), "/api/v1/nodes/n1");
        let claim = path_of(Kind::ResourceClaim, &key, "status");
        assert_eq!(claim, "/apis/resource.k8s.io/v1/namespaces/ns/resourceclaims/p/status");
    }

    #[test]
    fn rbac_rule_matches_the_resource_and_verb_of_a_request() {
        let pod = NamespacedName::new("namespaces", "p");
        let uid = Uid::from("u");
        let node = Str::from("n");
        assert_eq!(
            rule(&bind(&pod, &uid, &node)),
            r#"{apiGroups: [""], resources: ["pods/binding"], verbs: ["create"]}"#
        );
        let claim = ApiRequest::json("PUT", path_of(Kind::ResourceClaim, &pod, "status"), Value::Null);
        assert_eq!(
            rule(&claim),
            r#"{apiGroups: ["resource.k8s.io"], resources: ["resourceclaims/status"], verbs: ["update"]}"#
        );
        let path = path_of(Kind::PersistentVolume, &NamespacedName::cluster("v"), "");
        let volume = ApiRequest::json("GET", path, Value::Null);
        assert_eq!(rule(&volume), r#"{apiGroups: [""], resources: ["persistentvolumes"], verbs: ["get"]}"#);
    }

    #[test]
    fn update_keeps_fields_that_the_scheduler_does_not_read() {
        let server = json!({
            "apiVersion": "v1", "kind": "PersistentVolume",
            "metadata": {"name": "v", "managedFields": [{"manager": "x"}], "annotations": {"a": "b"}},
            "spec": {"capacity": {"storage": "1Gi"}, "persistentVolumeReclaimPolicy": "Retain"},
        });
        let current = Object::from_json(Kind::PersistentVolume, &server).unwrap();
        let Object::PersistentVolume(volume) = &current else { unreachable!() };
        let mut desired = PersistentVolume::clone(volume);
        desired.spec.claim_ref =
            Some(ObjectReference { name: "c".into(), namespace: "ns".into(), ..ObjectReference::default() });
        let request = update(WriteVerb::Update, server, &current, &desired.into());
        assert_eq!(request.body["spec"]["persistentVolumeReclaimPolicy"], "Retain");
        assert_eq!(request.body["metadata"]["managedFields"][0]["manager"], "x");
        assert_eq!(request.body["metadata"]["annotations"]["a"], "b");
        assert_eq!(request.body["spec"]["claimRef"]["name"], "c");
        assert_eq!(request.path, "/api/v1/persistentvolumes/v");
    }

    #[test]
    fn status_patch_of_a_plugin_has_no_field_that_another_component_writes() {
        let conditions =
            json!([{"type": "Ready", "status": "False", "message": "see https://example.test/a"}]);
        let own = json!({"requestMappings": [], "resourceClaimName": "gpu"});
        let pod = json!({"status": {"phase": "Pending", "conditions": conditions, "extendedResourceClaimStatus": own}});
        let body = patch_status(&Object::deserialize_kind(Kind::Pod, pod).unwrap()).body;
        assert_eq!(body["status"]["extendedResourceClaimStatus"]["resourceClaimName"], "gpu");
        assert!(
            body["status"].get("conditions").is_none() && body["status"].get("phase").is_none(),
            "{body}"
        );

        let device = json!({"driver": "d", "pool": "p", "device": "a", "conditions": conditions});
        let consumer = json!({"resource": "pods", "name": "web", "uid": "pod-1"});
        let claim = json!({"metadata": {"uid": "claim-1"}, "status": {"devices": [device], "reservedFor": [consumer]}});
        assert_eq!(
            remove_reservation(&Object::deserialize_kind(Kind::ResourceClaim, claim).unwrap()).body,
            json!({"metadata": {"uid": "claim-1"}, "status": {"reservedFor": [{"$patch": "delete", "uid": "pod-1"}]}})
        );
    }

    #[test]
    fn status_patch_without_changes_is_skipped() {
        let condition = PodCondition {
            type_: "PodScheduled".into(),
            status: "False".into(),
            reason: "Unschedulable".into(),
            ..PodCondition::default()
        };
        let mut pod = Pod::default();
        let key = NamespacedName::new("ns", "p");
        let now = Time::from_secs(10);
        let first = patch_pod_status(&key, &pod, Some(&condition), None, now);
        assert_eq!(first.unwrap().body["status"]["conditions"][0]["type"], "PodScheduled");
        pod.status.conditions.push(PodCondition { last_transition_time: Some(now), ..condition.clone() });
        assert_eq!(patch_pod_status(&key, &pod, Some(&condition), Some(&Str::from("")), now), None);
        let nominated = patch_pod_status(&key, &pod, None, Some(&Str::from("n1")), now);
        assert_eq!(nominated.unwrap().body, json!({"status": {"nominatedNodeName": "n1"}}));
    }

    #[test]
    fn event_is_created_and_its_series_is_patched() {
        const EVENTS: &str = "/apis/events.k8s.io/v1/namespaces/ns/events";
        let object = json!({"metadata": {"namespace": "ns", "name": "p.1"}});
        let first = event(EventWrite { event: object.clone(), patch: None });
        assert_eq!((first.request.method, first.request.path.as_str()), ("POST", EVENTS));
        let second = event(EventWrite { event: object, patch: Some(json!({"series": {"count": 2}})) });
        assert_eq!((second.request.method, second.request.path), ("PATCH", format!("{EVENTS}/p.1")));
        assert_eq!(second.if_missing, Some(first.request));
    }
}
