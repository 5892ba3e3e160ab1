//! Redacts objects, plugin arguments and extender responses, based on field names.
//!
//! Every string is treated as a name, unless [`known`] lists it for its field or decisions depend on its text.

use serde_json::{Map, Value};

use super::attributes::AttributeUse;
use super::known;
use super::names::Names;
use crate::encode::ObjectFields;
use crate::inventory::redacted_extender_url;
use crate::lossless_json::Exact;
use schedscope_api::{Kind, KubernetesVersion, Object};

/// Fields that hold a quantity, a duration, a time or another notation for numbers, in addition to those whose name
/// ends with `Time` or `Timestamp`.
const NUMERIC_FIELDS: &[&str] = &[
    "allocationMultiplier",
    "bindingTimeout",
    "capacity",
    "completedIndexes",
    "failedIndexes",
    "filterTimeout",
    "maximumVolumeSize",
    "maxSurge",
    "maxUnavailable",
    "minAvailable",
    "resourceVersion",
    "schedule",
    "sizeLimit",
    "timeAdded",
];
/// The kinds that describe or select devices.
const DEVICE_KINDS: [Kind; 5] = [
    Kind::DeviceClass,
    Kind::DeviceTaintRule,
    Kind::ResourceClaim,
    Kind::ResourceClaimTemplate,
    Kind::ResourceSlice,
];
/// The fields of [`DEVICE_KINDS`] that are preserved with all their content. A selector can read them and apply any
/// function to them, such as a regular expression, so no pseudonym gives the same decisions.
const SELECTABLE_FIELDS: &[&str] =
    &["capacity", "capacityKey", "consumedCapacity", "distinctAttribute", "driver", "matchAttribute"];
/// Maps from resource names to quantities.
const RESOURCES: &[&str] = &[
    "allocatable",
    "allocatedResources",
    "capacity",
    "default",
    "defaultRequest",
    "limits",
    "max",
    "maxLimitRequestRatio",
    "min",
    "overhead",
    "podFixed",
    "requests",
];
/// Maps of labels.
const LABELS: &[&str] = &["labels", "matchLabels", "nodeSelector", "selector"];
/// Maps of driver options. Their values are already masked.
const OPTIONS: &[&str] = &["options", "volumeAttributes"];
/// Fields that hold a label key or a list of label keys.
const LABEL_KEYS: &[&str] = &["key", "matchLabelKeys", "mismatchLabelKeys", "topologyKey", "topologyKeys"];
/// Annotations whose values are names, separated by commas.
const NAME_ANNOTATIONS: &[&str] = &[
    "pv.kubernetes.io/migrated-to",
    "pv.kubernetes.io/provisioned-by",
    "resource.kubernetes.io/pod-claim-name",
    "scheduling.k8s.io/group-name",
    "storage.alpha.kubernetes.io/migrated-plugins",
    "volume.beta.kubernetes.io/storage-class",
    "volume.beta.kubernetes.io/storage-provisioner",
    "volume.kubernetes.io/selected-node",
    "volume.kubernetes.io/storage-provisioner",
];

/// Returns the object with its names replaced by pseudonyms.
///
/// # Errors
/// Returns an error if the serialization round trip fails, which is not expected for any supported kind.
pub(super) fn object(names: &mut Names, object: &Object) -> serde_json::Result<Object> {
    let mut document = serde_json::to_value(Exact(&ObjectFields(object)))?;
    fields(names, &mut document, Some(object.kind()));
    Object::from_json(object.kind(), &document)
}

/// Redacts an object of `kind`, which is `None` if the scheduler does not watch it.
pub(super) fn fields(names: &mut Names, document: &mut Value, kind: Option<Kind>) {
    if let Value::Object(map) = document {
        map_fields(names, map, kind);
    }
}

fn field(names: &mut Names, key: &str, value: &mut Value, kind: Option<Kind>) {
    if kind.is_some_and(|kind| DEVICE_KINDS.contains(&kind)) && SELECTABLE_FIELDS.contains(&key) {
        return;
    }

    match value {
        Value::String(text) => *text = string(names, key, text),
        Value::Array(items) => {
            for item in items.iter_mut() {
                element(names, key, item, kind);
            }
            // The scheduler requires a sorted list.
            if key == "declaredFeatures" {
                items.sort_by(|a, b| a.as_str().cmp(&b.as_str()));
            }
        }
        Value::Object(_) if key == "os" => element(names, key, value, kind),
        // No selector reads the driver of a configuration.
        Value::Object(map) if key == "opaque" => map_fields(names, map, None),
        Value::Object(map) if key == "attributes" && kind == Some(Kind::ResourceSlice) => {
            attributes(names, map)
        }
        Value::Object(map) if key == "counters" => rename(map, |counter| names.name(counter)),
        Value::Object(map)
            if matches!(key, "nodeAllocatableResourceMappings" | "nodeAllocatableResources") =>
        {
            for mapping in map.values_mut() {
                fields(names, mapping, kind);
            }
            rename(map, |resource| names.resource(resource));
        }
        Value::Object(map) if key == "annotations" => annotations(names, map),
        Value::Object(map) if LABELS.contains(&key) && map.values().all(Value::is_string) => {
            labels(names, map)
        }
        Value::Object(map) if key == "overhead" && kind == Some(Kind::RuntimeClass) => {
            map_fields(names, map, kind)
        }
        Value::Object(map) if matches!(key, "hard" | "used") && kind == Some(Kind::ResourceQuota) => {
            quantities(names, map, Names::quota_resource);
        }
        Value::Object(map) if RESOURCES.contains(&key) && map.values().all(is_scalar) => {
            quantities(names, map, Names::resource);
        }
        // In the status of a node allocatable claim, `resources` has quantities instead of requests and limits.
        Value::Object(map) if key == "resources" && map.values().all(Value::is_string) => {
            quantities(names, map, Names::resource);
        }
        Value::Object(map) if key == "disruptedPods" => rename(map, |pod| names.name(pod)),
        Value::Object(map) if OPTIONS.contains(&key) => {
            map_fields(names, map, kind);
            rename(map, |option| names.name(option));
        }
        // In a selector requirement, the key determines how the values are redacted.
        Value::Object(_) => requirement_or_fields(names, value, kind),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

/// Redacts an element of a list.
fn element(names: &mut Names, key: &str, item: &mut Value, kind: Option<Kind>) {
    match item {
        Value::String(text) => *text = string(names, key, text),
        Value::Object(map) if matches!(key, "os" | "sysctls") => {
            map.values_mut().for_each(|name| element(names, key, name, kind));
        }
        Value::Object(map) if key == "resources" => {
            for (key, value) in map.iter_mut() {
                field(names, if key == "name" { "resourceName" } else { key.as_str() }, value, kind);
            }
        }
        Value::Object(_) => requirement_or_fields(names, item, kind),
        Value::Array(items) => items.iter_mut().for_each(|item| element(names, key, item, kind)),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

/// Redacts a selector requirement, taint or toleration, recognized by its `key` field, or else a generic
/// object.
fn requirement_or_fields(names: &mut Names, value: &mut Value, kind: Option<Kind>) {
    let Value::Object(map) = value else { return };
    let Some(key) = map.get("key").and_then(Value::as_str).map(str::to_owned) else {
        map_fields(names, map, kind);
        return;
    };

    let is_field = key == "metadata.name";
    let redact_value = |names: &mut Names, text: &str| {
        if is_field { names.name(text) } else { names.label_value(&key, text) }
    };

    for (field_key, value) in map.iter_mut() {
        match (field_key.as_str(), value) {
            ("key", Value::String(text)) => {
                if !is_field {
                    *text = names.label_key(text);
                }
            }
            ("value", Value::String(text)) => *text = redact_value(names, text),
            ("values", Value::Array(items)) => {
                for item in items {
                    if let Value::String(text) = item {
                        *text = redact_value(names, text);
                    }
                }
            }
            (_, value) => field(names, field_key, value, kind),
        }
    }
}

fn map_fields(names: &mut Names, map: &mut Map<String, Value>, kind: Option<Kind>) {
    for (key, value) in map.iter_mut() {
        field(names, key, value, kind);
    }
}

/// Redacts a string that is the value or a list element of the field `key`.
fn string(names: &mut Names, key: &str, text: &str) -> String {
    let is_numeric_field =
        NUMERIC_FIELDS.contains(&key) || key.ends_with("Time") || key.ends_with("Timestamp");
    match key {
        _ if is_numeric_field && known::is_numeric(text) => text.to_owned(),
        // The API server accepts only the time zones of the IANA database.
        "timeZone" => text.to_owned(),
        "kubeletVersion" => version(names, text),
        "apiGroup" => names.group(text),
        "apiVersion" => names.api_version(text),
        "kind" => names.kind(text),
        "expression" => schedscope_cel::without_comments(text),
        "uid" => names.uid(text),
        "image" | "reference" | "names" => names.image(text),
        "message" => names.message(text),
        "schedulerName" => names.scheduler(text),
        "extendedResourceName" | "ignoredResources" | "resourceName" => names.resource(text),
        _ if LABEL_KEYS.contains(&key) => names.label_key(text),
        _ => names.value(key, text),
    }
}

/// Removes the suffix of a version, which a custom build chooses freely, except for the mark that selects GKE's presets.
pub(super) fn version(names: &mut Names, text: &str) -> String {
    const GKE: &str = "-gke";
    match text.parse::<KubernetesVersion>() {
        Ok(version) if text.contains(GKE) => format!("{version}{GKE}"),
        Ok(version) => version.to_string(),
        Err(_) => names.name(text),
    }
}

fn is_scalar(value: &Value) -> bool {
    !value.is_object() && !value.is_array()
}

/// Redacts a map from resource names to quantities.
fn quantities(names: &mut Names, map: &mut Map<String, Value>, resource: fn(&mut Names, &str) -> String) {
    for value in map.values_mut() {
        if let Value::String(text) = value
            && !known::is_numeric(text)
        {
            *text = names.name(text);
        }
    }
    rename(map, |name| resource(names, name));
}

/// Keeps as much of a device's attributes as decisions depend on.
fn attributes(names: &mut Names, map: &mut Map<String, Value>) {
    map.retain(|name, _| names.attributes.get(name).is_some());
    for (name, value) in map.iter_mut() {
        if names.attributes.get(name) == Some(AttributeUse::Compared) {
            for (_, text) in
                value.as_object_mut().into_iter().flatten().filter(|(type_, _)| type_.starts_with("string"))
            {
                element(names, "", text, None);
            }
        }
    }
}

fn labels(names: &mut Names, map: &mut Map<String, Value>) {
    for (key, value) in map.iter_mut() {
        if let Value::String(text) = value {
            *text = names.label_value(key, text);
        }
    }
    rename(map, |key| names.label_key(key));
}

fn annotations(names: &mut Names, map: &mut Map<String, Value>) {
    for (key, value) in map.iter_mut() {
        if let Value::String(text) = value {
            let is_switch = matches!(text.as_str(), "true" | "false" | "yes");
            let is_setting = known::is_qualified_name(key) && is_switch
                || names.is_preserved(key) && (is_switch || text.parse::<i32>().is_ok());
            if NAME_ANNOTATIONS.contains(&key.as_str()) {
                *text = text.split(',').map(|name| names.name(name)).collect::<Vec<_>>().join(",");
            } else if !is_setting {
                // In an older recording, a masked value is a digest from which the original can be computed.
                *text = names.message(text);
            }
        }
    }
    rename(map, |key| names.label_key(key));
}

fn rename(map: &mut Map<String, Value>, mut new_key: impl FnMut(&str) -> String) {
    *map = std::mem::take(map).into_iter().map(|(key, value)| (new_key(&key), value)).collect();
}

/// Redacts a `KubeSchedulerConfiguration`.
pub(super) fn configuration(names: &mut Names, configuration: &mut Value) {
    for profile in items(configuration, "profiles") {
        if let Some(Value::String(name)) = profile.get_mut("schedulerName") {
            *name = names.scheduler(name);
        }
        for args in items(profile, "pluginConfig").filter_map(|config| config.get_mut("args")) {
            // The type of the arguments follows from the name of the plugin.
            let args = args.as_object_mut().into_iter().flatten();
            for (key, value) in args.filter(|(key, _)| !matches!(key.as_str(), "apiVersion" | "kind")) {
                field(names, key, value, None);
            }
        }
    }

    for (number, extender) in items(configuration, "extenders").enumerate() {
        if let Some(Value::String(url)) = extender.get_mut("urlPrefix") {
            *url = redacted_extender_url(number);
        }
        for verb in ["filterVerb", "prioritizeVerb", "preemptVerb", "bindVerb"] {
            if let Some(Value::String(path)) = extender.get_mut(verb) {
                *path = verb.trim_end_matches("Verb").to_owned();
            }
        }
        for resource in items(extender, "managedResources") {
            if let Some(Value::String(name)) = resource.get_mut("name") {
                *name = names.resource(name);
            }
        }
    }
}

/// Iterates over the list in the field `key`, if there is one.
pub(super) fn items<'a>(object: &'a mut Value, key: &str) -> std::slice::IterMut<'a, Value> {
    object.get_mut(key).and_then(Value::as_array_mut).map(|list| list.iter_mut()).unwrap_or_default()
}

/// Redacts the body of an extender response. Invalid JSON is replaced by other invalid JSON.
pub(super) fn extender_body(names: &mut Names, body: &str) -> String {
    let Ok(mut response) = serde_json::from_str::<Value>(body) else { return "{".to_owned() };
    extender_value(names, "", &mut response);
    response.to_string()
}

/// The fields of extender responses, in lower case, because their case is ignored. So are all other fields.
const EXTENDER_FIELDS: &[&str] = &[
    "error",
    "failedandunresolvablenodes",
    "failednodes",
    "host",
    "items",
    "nodenames",
    "nodenametometavictims",
    "nodenametovictims",
    "nodes",
    "numpdbviolations",
    "pods",
    "score",
    "uid",
];

/// Redacts the value or a list element of the field `key`. The value may have any type.
fn extender_value(names: &mut Names, key: &str, value: &mut Value) {
    let is_by_node = key.starts_with("failed") || key.starts_with("nodenameto");

    match value {
        Value::String(text) => {
            *text = match key {
                "host" | "nodenames" => names.name(text),
                "uid" => names.uid(text),
                _ => names.message(text),
            }
        }
        Value::Array(items) => items.iter_mut().for_each(|item| extender_value(names, key, item)),
        Value::Object(node) if key == "items" => map_fields(names, node, Some(Kind::Node)),
        Value::Object(nodes) if is_by_node => {
            for result in nodes.values_mut() {
                extender_value(names, "", result);
            }
            rename(nodes, |node| names.name(node));
        }
        Value::Object(map) => {
            map.retain(|key, _| EXTENDER_FIELDS.contains(&key.to_ascii_lowercase().as_str()));
            for (key, value) in map.iter_mut() {
                extender_value(names, &key.to_ascii_lowercase(), value);
            }
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn extender_response_keeps_only_the_fields_that_are_decoded() {
        let mut names = Names::default();
        let response = json!({
            "NodeNames": ["payroll"], "trace": "payroll", "Nodes": "payroll",
            "NodeNameToMetaVictims": {"payroll": {"Pods": [{"UID": "a", "Name": "payroll"}], "NumPDBViolations": 1}},
        });
        let redacted = extender_body(&mut names, &response.to_string());
        let node = names.name("payroll");
        let expected = json!({
            "NodeNames": [node], "Nodes": names.message("payroll"),
            "NodeNameToMetaVictims": {(names.name("payroll")): {"Pods": [{"UID": names.uid("a")}], "NumPDBViolations": 1}},
        });
        assert_eq!(redacted, expected.to_string());
    }

    #[test]
    fn device_selector_loses_its_comments() {
        let expression = "// for payroll\ndevice.driver == 'a//b' // ticket 7";
        assert_eq!(string(&mut Names::default(), "expression", expression), "device.driver == 'a//b'");
    }
}
