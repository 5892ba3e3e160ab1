//! Transforms that strip unused fields from watched objects to save memory.
//!
//! Objects are decoded into the fields that plugins read (`schedscope_api::objects`), so managedFields,
//! environment variables, arguments and similar fields are never stored. Plugins read even less of an assigned
//! pod, which is only counted and matched, never scheduled again. In a large cluster nearly all pods are
//! assigned. They keep what the simulation of a drain reads, including the limits that admission checks in a replacement.

use serde_json::{Map, Value};

use schedscope_api::objects::EVICTION_ANNOTATIONS;

/// An annotation that contains a copy of the whole object.
const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";
/// Volume types that are available on every node, have no limits and hold no data that an eviction loses.
const PLAIN_VOLUMES: &[&str] = &["configMap", "secret", "projected", "downwardAPI"];
/// Pod conditions that neither a plugin nor an eviction reads.
const UNUSED_CONDITIONS: &[&str] = &["ContainersReady", "Initialized", "PodReadyToStartContainers"];

/// The notice about stripped fields that is shown with an assigned pod, in short lines.
pub const STRIPPED_FIELDS_NOTICE: &[&str] = &[
    "not cached for pods that have a node: most annotations, statuses",
    "of containers, volumes of files (configMap, secret, projected, ...), and",
    "the conditions ContainersReady, Initialized, PodReadyToStartContainers;",
    "kubectl get -o yaml shows them",
];

/// Removes unused fields from an object.
pub(crate) fn strip_unused_fields(object: &mut Map<String, Value>) {
    if let Some(annotations) = map_in(object, &["metadata", "annotations"]) {
        annotations.remove(LAST_APPLIED);
    }
}

/// Removes unused fields from a pod. Removes more if the pod is assigned.
pub(crate) fn strip_unused_pod_fields(pod: &mut Map<String, Value>) {
    strip_unused_fields(pod);
    let node_name = map_in(pod, &["spec"]).and_then(|spec| spec.get("nodeName")?.as_str());
    if node_name.is_none_or(str::is_empty) {
        return;
    }

    if let Some(annotations) = map_in(pod, &["metadata", "annotations"]) {
        annotations.retain(|key, _| EVICTION_ANNOTATIONS.contains(&key.as_str()));
    }

    for (containers, statuses) in
        [("containers", "containerStatuses"), ("initContainers", "initContainerStatuses")]
    {
        let requests = requests_by_name(pod, containers);
        retain(pod, "status", statuses, |status| is_resized(status, &requests));
    }

    retain(pod, "spec", "volumes", |volume| !is_plain_volume(volume));
    retain(pod, "status", "conditions", |condition| {
        condition.get("type").and_then(Value::as_str).is_none_or(|type_| !UNUSED_CONDITIONS.contains(&type_))
    });
}

/// Returns each container's requests, by container name.
fn requests_by_name(pod: &mut Map<String, Value>, containers: &str) -> Map<String, Value> {
    let containers = list_in(pod, "spec", containers).into_iter().flatten();
    containers
        .filter_map(|container| {
            let name = container.get("name")?.as_str()?.to_owned();
            Some((name, container.pointer("/resources/requests").cloned().unwrap_or_default()))
        })
        .collect()
}

/// Whether a volume is irrelevant to scheduling and eviction. A projected `podCertificate` source is not, because its
/// key can require a feature of the node.
fn is_plain_volume(volume: &Value) -> bool {
    let mut sources = volume.pointer("/projected/sources").and_then(Value::as_array).into_iter().flatten();
    PLAIN_VOLUMES.iter().any(|kind| volume.get(*kind).is_some())
        && sources.all(|source| source.get("podCertificate").is_none())
}

/// Returns whether a container's allocated resources differ from its requests, as during a resize.
fn is_resized(status: &Value, requests: &Map<String, Value>) -> bool {
    let name = status.get("name").and_then(Value::as_str).unwrap_or_default();
    let requested = requests.get(name).unwrap_or(&Value::Null);
    let differs = |actual: Option<&Value>| actual.is_some_and(|actual| actual != requested);
    let runs_without_requests =
        status.get("resources").is_some() && status.pointer("/resources/requests").is_none();

    runs_without_requests && !requested.is_null()
        || differs(status.get("allocatedResources"))
        || differs(status.pointer("/resources/requests"))
}

fn map_in<'a>(object: &'a mut Map<String, Value>, path: &[&str]) -> Option<&'a mut Map<String, Value>> {
    path.iter().try_fold(object, |object, field| object.get_mut(*field)?.as_object_mut())
}

fn list_in<'a>(pod: &'a mut Map<String, Value>, section: &str, list: &str) -> Option<&'a mut Vec<Value>> {
    map_in(pod, &[section])?.get_mut(list)?.as_array_mut()
}

fn retain(pod: &mut Map<String, Value>, section: &str, list: &str, predicate: impl FnMut(&Value) -> bool) {
    if let Some(list) = list_in(pod, section, list) {
        list.retain(predicate);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn an_assigned_pod_keeps_its_certificates_and_the_status_of_a_container_that_gains_requests() {
        let pod = json!({
            "spec": {
                "nodeName": "a",
                "containers": [{"name": "c", "resources": {"requests": {"cpu": "1"}}}],
                "volumes": [{"name": "v", "projected": {"sources": [{"podCertificate": {"keyType": "MLDSA44"}}]}}],
            },
            "status": {"containerStatuses": [{"name": "c", "resources": {}}]},
        });

        let mut stripped = pod.clone();
        strip_unused_pod_fields(stripped.as_object_mut().unwrap());
        assert_eq!(stripped, pod);
    }

    fn pod(node: &str) -> Value {
        json!({
            "metadata": {"name": "p", "annotations": {"a": "b", "karpenter.sh/do-not-disrupt": "true", LAST_APPLIED: "{}"}},
            "spec": {
                "nodeName": node,
                "containers": [
                    {"name": "same", "resources": {"requests": {"cpu": "1"}, "limits": {"cpu": "2"}}},
                    {"name": "resized", "resources": {"requests": {"cpu": "1"}}},
                ],
                "volumes": [
                    {"name": "c", "configMap": {"name": "c"}},
                    {"name": "e", "emptyDir": {}},
                    {"name": "h", "hostPath": {"path": "/data"}},
                    {"name": "v", "persistentVolumeClaim": {"claimName": "v"}},
                    {"name": "d", "gcePersistentDisk": {"pdName": "d"}},
                ],
            },
            "status": {
                "conditions": [
                    {"type": "Initialized", "status": "True"},
                    {"type": "Ready", "status": "True"},
                    {"type": "DisruptionTarget", "status": "True"},
                    {"type": "PodResizePending", "status": "True"},
                ],
                "containerStatuses": [
                    {"name": "same", "allocatedResources": {"cpu": "1"}, "resources": {"requests": {"cpu": "1"}}},
                    {"name": "resized", "allocatedResources": {"cpu": "2"}},
                ],
            },
        })
    }

    fn stripped(mut pod: Value) -> Value {
        strip_unused_pod_fields(pod.as_object_mut().unwrap());
        pod
    }

    #[test]
    fn unassigned_pod_loses_only_the_last_applied_annotation() {
        let mut expected = pod("");
        expected["metadata"]["annotations"] = json!({"a": "b", "karpenter.sh/do-not-disrupt": "true"});
        assert_eq!(stripped(pod("")), expected);
    }

    #[test]
    fn assigned_pod_keeps_only_fields_that_plugins_and_drains_read() {
        let mut expected = pod("n1");
        expected["metadata"]["annotations"] = json!({"karpenter.sh/do-not-disrupt": "true"});
        // The first entry of each of these lists is unused.
        for list in ["/spec/volumes", "/status/conditions", "/status/containerStatuses"] {
            expected.pointer_mut(list).and_then(Value::as_array_mut).unwrap().remove(0);
        }
        assert_eq!(stripped(pod("n1")), expected);
    }

    #[test]
    fn malformed_fields_are_left_for_the_decoder() {
        let malformed =
            json!({"metadata": 1, "spec": {"nodeName": "n", "containers": {}, "volumes": "x"}, "status": []});
        assert_eq!(stripped(malformed.clone()), malformed);
    }
}
