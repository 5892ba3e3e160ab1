//! Completes recorded objects, which have only the fields that a scheduler reads, so that an API server accepts them.
//!
//! Nothing that is added or removed here affects a scheduling decision.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::{ClusterDump, ObjectList, ResourceType};
use crate::Kind;
use crate::objects::EVICTION_ANNOTATIONS;

/// Marks a controller whose pod template is not the real one.
pub(crate) const PLACEHOLDER_ANNOTATION: &str = "schedscope.dev/placeholder-template";
/// The value of a required field that was not recorded.
const PLACEHOLDER: &str = "not-recorded";

/// The sources of a PersistentVolume that a recording keeps.
const VOLUME_SOURCES: [&str; 11] = [
    "awsElasticBlockStore",
    "azureDisk",
    "azureFile",
    "cinder",
    "csi",
    "gcePersistentDisk",
    "hostPath",
    "local",
    "nfs",
    "portworxVolume",
    "vsphereVolume",
];

/// Adds the required fields and the objects that admission requires, and removes what only an API server may set.
/// The lists must be in the order of [`Kind::ALL`]. `is_masked` returns whether the value of an annotation is not the real one.
///
/// # Errors
/// Returns an error if an item is not JSON.
pub fn make_creatable(dump: &mut ClusterDump, is_masked: fn(&str) -> bool) -> serde_json::Result<()> {
    let mut referenced = Referenced::default();

    // Objects refer to those of earlier lists.
    for list in dump.lists.iter_mut().rev() {
        for text in std::mem::take(&mut list.items) {
            let mut object: Value = serde_json::from_str(&text)?;
            clean_metadata(&mut object["metadata"], is_masked);
            if referenced.complete(&list.resource.kind, &mut object) {
                list.items.push(object.to_string());
            }
        }
    }

    for ((kind, name), mut object) in referenced.missing {
        object["metadata"] = json!({"name": name});
        insert(dump, 0, ResourceType::new(kind.api_version(), kind.as_str(), kind.resource()), object);
    }

    // Admission requires them, and only a controller would create them.
    let before_pods = dump.lists.iter().position(|list| list.resource.kind == "Pod").unwrap_or(0);
    for namespace in referenced.namespaces_of_pods {
        let account = json!({"metadata": {"name": "default", "namespace": namespace}});
        insert(dump, before_pods, ResourceType::new("v1", "ServiceAccount", "serviceaccounts"), account);
    }
    Ok(())
}

/// Adds an object to the list of its type. A new list gets this position.
fn insert(dump: &mut ClusterDump, position: usize, resource: ResourceType, mut object: Value) {
    object["apiVersion"] = resource.api_version.as_str().into();
    object["kind"] = resource.kind.as_str().into();

    match dump.lists.iter_mut().find(|list| list.resource == resource) {
        Some(list) => list.items.push(object.to_string()),
        None => dump.lists.insert(position, ObjectList { resource, items: vec![object.to_string()] }),
    }
}

/// The objects and owners that the objects processed so far refer to.
#[derive(Default)]
struct Referenced {
    /// The fields of each Namespace, PriorityClass and RuntimeClass that the dump lacks, by name.
    missing: BTreeMap<(Kind, String), Value>,
    namespaces_of_pods: BTreeSet<String>,
    /// The number of pods of each owner, by its UID.
    n_pods: BTreeMap<String, usize>,
}

impl Referenced {
    /// Returns false for an object that every API server creates by itself.
    fn complete(&mut self, kind: &str, object: &mut Value) -> bool {
        let name = text(&object["metadata"]["name"]).to_owned();
        if let Some(namespace) = object["metadata"]["namespace"].as_str() {
            self.missing.insert((Kind::Namespace, namespace.to_owned()), json!({}));
        }

        match kind {
            "Pod" => {
                self.add_pod(object);
                complete_pod(object);
                object.get_mut("status").into_iter().for_each(complete_pod_status);
            }
            "ReplicaSet" | "StatefulSet" | "ReplicationController" => {
                let n_pods = self.n_pods.get(text(&object["metadata"]["uid"])).copied().unwrap_or(0);
                add_template(object, n_pods);
            }

            "PriorityClass" if is_built_in_class(&name) => return false,
            "PriorityClass" => drop(self.missing.remove(&(Kind::PriorityClass, name))),
            "RuntimeClass" => {
                self.missing.remove(&(Kind::RuntimeClass, name));
                set_default(object, "handler", PLACEHOLDER);
            }

            "Service" if name == "kubernetes" && object["metadata"]["namespace"] == "default" => {
                return false;
            }
            // A headless Service needs no ports.
            "Service" => object["spec"]["clusterIP"] = "None".into(),
            "Namespace" => {
                self.missing.remove(&(Kind::Namespace, name));
                // Some exist already, with other UIDs.
                remove(&mut object["metadata"], "uid");
            }
            "DeviceClass" | "ResourceClaim" | "ResourceClaimTemplate" => clear_parameters(object),
            "PersistentVolume" => complete_volume(&mut object["spec"]),
            _ => {}
        }
        true
    }

    /// Admission derives the priority and the overhead of a pod from its classes, and rejects other values.
    fn add_pod(&mut self, pod: &mut Value) {
        self.namespaces_of_pods.insert(text(&pod["metadata"]["namespace"]).to_owned());
        for owner in items(&mut pod["metadata"], "ownerReferences") {
            *self.n_pods.entry(text(&owner["uid"]).to_owned()).or_default() += 1;
        }

        let spec = &mut pod["spec"];
        let priority = spec["priority"].as_i64().unwrap_or(0);
        if priority != 0 {
            set_default(spec, "priorityClassName", &format!("priority-{priority}"));
        }

        let name = text(&spec["priorityClassName"]);
        if !name.is_empty() && !is_built_in_class(name) {
            let class = json!({"value": priority, "preemptionPolicy": spec["preemptionPolicy"]});
            self.missing.insert((Kind::PriorityClass, name.to_owned()), class);
        }

        if let Some(name) = spec["runtimeClassName"].as_str() {
            let overhead = spec.get("overhead").map(|resources| json!({"podFixed": resources}));
            self.missing.insert(
                (Kind::RuntimeClass, name.to_owned()),
                json!({"handler": PLACEHOLDER, "overhead": overhead}),
            );
        }
    }
}

fn is_built_in_class(name: &str) -> bool {
    name.starts_with("system-")
}

fn clean_metadata(metadata: &mut Value, is_masked: fn(&str) -> bool) {
    remove(metadata, "resourceVersion");

    // The API server validates the values of some annotations. Of those that a drain reads, the presence counts.
    if let Some(annotations) = metadata.get_mut("annotations").and_then(Value::as_object_mut) {
        annotations
            .retain(|key, value| !is_masked(text(value)) || EVICTION_ANNOTATIONS.contains(&key.as_str()));
    }
}

fn add_template(controller: &mut Value, n_pods: usize) {
    let has_plain_selector = controller["kind"] == "ReplicationController";
    let selector = &controller["spec"]["selector"];
    let mut labels = if has_plain_selector { selector.clone() } else { selector["matchLabels"].clone() };

    for requirement in selector["matchExpressions"].as_array().into_iter().flatten() {
        if matches!(text(&requirement["operator"]), "In" | "Exists") {
            set_default(&mut labels, text(&requirement["key"]), text(&requirement["values"][0]));
        }
    }

    let containers = json!([{"name": PLACEHOLDER, "image": PLACEHOLDER}]);
    controller["spec"]["template"] =
        json!({"metadata": {"labels": labels}, "spec": {"containers": containers}});
    controller["spec"]["replicas"] = n_pods.into();
    controller["metadata"]["annotations"][PLACEHOLDER_ANNOTATION] = "true".into();
}

fn complete_volume(spec: &mut Value) {
    // The volume names a real disk, which a driver in another cluster must not delete.
    spec["persistentVolumeReclaimPolicy"] = "Retain".into();

    if VOLUME_SOURCES.iter().all(|source| spec[source].is_null()) {
        spec["flexVolume"] = json!({"driver": PLACEHOLDER});
    }
}

/// Replaces the digests of the opaque parameters of devices, which must be objects.
fn clear_parameters(value: &mut Value) {
    if let Some(parameters) = value.pointer_mut("/opaque/parameters") {
        *parameters = json!({});
    }

    match value {
        Value::Object(fields) => fields.values_mut().for_each(clear_parameters),
        Value::Array(items) => items.iter_mut().for_each(clear_parameters),
        _ => {}
    }
}

fn complete_pod(pod: &mut Value) {
    let spec = &mut pod["spec"];
    if items(spec, "volumes").any(|volume| volume.get("projected").is_some()) {
        spec["serviceAccountName"] = "default".into();
    }

    complete_security_context(spec);
    for list in ["initContainers", "containers"] {
        items(spec, list).for_each(complete_container);
    }

    items(spec, "topologySpreadConstraints").for_each(remove_merged_keys);
    for rule in ["/affinity/podAffinity", "/affinity/podAntiAffinity"] {
        let Some(rule) = spec.pointer_mut(rule) else { continue };
        items(rule, "requiredDuringSchedulingIgnoredDuringExecution").for_each(remove_merged_keys);
        for preferred in items(rule, "preferredDuringSchedulingIgnoredDuringExecution") {
            remove_merged_keys(&mut preferred["podAffinityTerm"]);
        }
    }
}

/// The API server ignores the status of a new pod, but kubectl checks its required fields in a `List`.
fn complete_pod_status(status: &mut Value) {
    let is_ready = items(status, "conditions")
        .any(|condition| condition["type"] == "Ready" && condition["status"] == "True");

    for list in ["initContainerStatuses", "containerStatuses"] {
        for container in items(status, list) {
            container["ready"] = is_ready.into();
            container["restartCount"] = 0.into();
            container["image"] = PLACEHOLDER.into();
            container["imageID"] = PLACEHOLDER.into();
        }
    }
}

fn complete_container(container: &mut Value) {
    set_default(container, "image", PLACEHOLDER);
    complete_security_context(container);

    for path in
        ["/livenessProbe", "/readinessProbe", "/startupProbe", "/lifecycle/postStart", "/lifecycle/preStop"]
    {
        if let Some(handler) = container.pointer_mut(path).filter(|handler| handler.get("sleep").is_none()) {
            remove(handler, "httpGet");
            remove(handler, "tcpSocket");
            handler["exec"] = json!({"command": ["true"]});
        }
    }
}

fn complete_security_context(owner: &mut Value) {
    if let Some(context) = owner.get_mut("securityContext") {
        items(context, "sysctls").for_each(|sysctl| set_default(sysctl, "value", PLACEHOLDER));
    }

    for path in ["/securityContext/seccompProfile", "/securityContext/appArmorProfile"] {
        if let Some(profile) = owner.pointer_mut(path).filter(|profile| profile["type"] == "Localhost") {
            profile["localhostProfile"] = PLACEHOLDER.into();
        }
    }
}

/// Removes the label keys that an API server has already merged into the selector of a term. It rejects a key in both.
fn remove_merged_keys(term: &mut Value) {
    let requirements = term["labelSelector"]["matchExpressions"].as_array().cloned().unwrap_or_default();

    for field in ["matchLabelKeys", "mismatchLabelKeys"] {
        if let Some(keys) = term.get_mut(field).and_then(Value::as_array_mut) {
            keys.retain(|key| requirements.iter().all(|requirement| requirement["key"] != *key));
        }
    }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn items<'v>(object: &'v mut Value, field: &str) -> impl Iterator<Item = &'v mut Value> + use<'v> {
    object.get_mut(field).and_then(Value::as_array_mut).into_iter().flatten()
}

fn set_default(object: &mut Value, field: &str, value: &str) {
    if text(&object[field]).is_empty() {
        object[field] = value.into();
    }
}

fn remove(object: &mut Value, field: &str) {
    if let Some(fields) = object.as_object_mut() {
        fields.shift_remove(field);
    }
}
