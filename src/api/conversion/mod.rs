//! Converts objects from other API versions to the versions that [`crate::objects`] and [`crate::workloads`] decode.
//!
//! The differences between versions are those of the Deprecated API Migration Guide and the API reference of each
//! version. Where a default changed between versions, the conversion makes the old default explicit, as the API
//! server did when it stored the object.

#[cfg(test)]
mod tests;

use serde_json::{Map, Value, json};

use crate::Kind;
use crate::workloads::WorkloadKind;

type Fields = Map<String, Value>;
/// Rewrites the fields of an object in place.
type Rewrite = fn(&mut Fields) -> Result<(), ConversionError>;

const DEVICE_KINDS: &[&str] = &["DeviceClass", "ResourceClaim", "ResourceClaimTemplate", "ResourceSlice"];
const STORAGE_KINDS: &[&str] =
    &["CSIDriver", "CSINode", "CSIStorageCapacity", "StorageClass", "VolumeAttachment"];

/// The other versions of each kind, newest first.
const OTHER_VERSIONS: &[(&str, &[&str], Rewrite)] = &[
    ("resource.k8s.io/v1beta2", DEVICE_KINDS, same_fields),
    ("resource.k8s.io/v1beta2", &["DeviceTaintRule"], same_fields),
    ("resource.k8s.io/v1alpha3", &["DeviceTaintRule"], same_fields),
    ("resource.k8s.io/v1beta1", &["DeviceClass"], same_fields),
    ("resource.k8s.io/v1beta1", &["ResourceClaim"], |claim| nest_requests(claim, &["spec", "devices"])),
    ("resource.k8s.io/v1beta1", &["ResourceClaimTemplate"], |template| {
        nest_requests(template, &["spec", "spec", "devices"])
    }),
    ("resource.k8s.io/v1beta1", &["ResourceSlice"], flatten_devices),
    ("policy/v1beta1", &["PodDisruptionBudget"], disruption_budget),
    ("storage.k8s.io/v1beta1", STORAGE_KINDS, same_fields),
    ("storage.k8s.io/v1alpha1", &["CSIStorageCapacity", "VolumeAttachment"], same_fields),
    ("scheduling.k8s.io/v1beta1", &["PodGroup"], pod_group),
    ("scheduling.k8s.io/v1alpha3", &["PodGroup"], pod_group),
    ("scheduling.k8s.io/v1beta1", &["PriorityClass"], same_fields),
    ("scheduling.k8s.io/v1alpha1", &["PriorityClass"], same_fields),
    ("node.k8s.io/v1beta1", &["RuntimeClass"], same_fields),
    ("batch/v1beta1", &["CronJob"], same_fields),
    ("batch/v2alpha1", &["CronJob"], same_fields),
    ("apps/v1beta2", &["DaemonSet", "Deployment", "ReplicaSet", "StatefulSet"], same_fields),
    ("apps/v1beta1", &["Deployment"], |deployment| {
        early_workload(deployment, json!({"revisionHistoryLimit": 2}))
    }),
    ("apps/v1beta1", &["StatefulSet"], updated_on_delete),
    ("extensions/v1beta1", &["DaemonSet"], updated_on_delete),
    ("extensions/v1beta1", &["Deployment"], extensions_deployment),
    ("extensions/v1beta1", &["ReplicaSet"], |set| early_workload(set, json!({}))),
];

/// The fields of a v1beta1 device request that later versions nest in `exactly`.
const EXACT_REQUEST_FIELDS: &[&str] =
    &["deviceClassName", "selectors", "allocationMode", "count", "adminAccess", "tolerations", "capacity"];

/// An object that cannot be converted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ConversionError {
    /// The kind is known, but not in this version.
    #[error("{version} is not supported for {kind}: use {}", .supported.join(" or "))]
    UnsupportedVersion {
        /// The object's `apiVersion`.
        version: String,
        /// The object's kind.
        kind: String,
        /// The supported versions, newest first.
        supported: Vec<&'static str>,
    },
    /// The object is to be created in a version that no supported release serves.
    #[error("Kubernetes no longer serves {kind} in {version}: use {current}")]
    RemovedVersion {
        /// The object's `apiVersion`.
        version: String,
        /// The object's kind.
        kind: String,
        /// The version that replaces it.
        current: &'static str,
    },
    /// The object declares resource.k8s.io/v1beta1 but has the structure of a later version.
    #[error(
        "resource.k8s.io/v1beta1 has no field {field:?} in {parent}: use resource.k8s.io/v1, or the structure of v1beta1"
    )]
    LaterField {
        /// The path of the mapping that has the field.
        parent: String,
        /// The name of the field.
        field: String,
    },
}

/// The conversion of one kind from one older version.
#[derive(Clone, Copy, Debug)]
pub struct Conversion {
    current: &'static str,
    rewrite: Rewrite,
}

impl Conversion {
    /// Returns the conversion that objects of this version and kind require. Returns `None` if the version is the
    /// current one, or if the kind is not a built-in kind that this crate decodes.
    ///
    /// # Errors
    /// Returns an error for any other version in the API group of a built-in kind.
    pub fn find(version: &str, kind: &str) -> Result<Option<Self>, ConversionError> {
        let Some(current) = current_version(kind).filter(|current| *current != version) else {
            return Ok(None);
        };
        let older =
            OTHER_VERSIONS.iter().find(|(older, kinds, _)| *older == version && kinds.contains(&kind));
        match older {
            Some((_, _, rewrite)) => Ok(Some(Self { current, rewrite: *rewrite })),
            None if api_group(version) != api_group(current) => Ok(None),
            None => Err(ConversionError::UnsupportedVersion {
                version: version.to_owned(),
                kind: kind.to_owned(),
                supported: supported_versions(kind),
            }),
        }
    }

    /// Checks that an API server of some supported release can create the object in its old version.
    ///
    /// See <https://kubernetes.io/docs/reference/using-api/deprecation-guide/>.
    pub(crate) fn require_served(self, version: &str, kind: &str) -> Result<Self, ConversionError> {
        if api_group(version) == "resource.k8s.io" || kind == "PodGroup" {
            return Ok(self);
        }
        Err(ConversionError::RemovedVersion {
            version: version.to_owned(),
            kind: kind.to_owned(),
            current: self.current,
        })
    }

    /// Converts an object, including its `apiVersion`. Values of the wrong type are left for the decoder to report.
    ///
    /// # Errors
    /// Returns an error if the object has the structure of another version.
    pub fn apply(self, object: &mut Value) -> Result<(), ConversionError> {
        let Some(fields) = object.as_object_mut() else { return Ok(()) };
        fields.insert("apiVersion".to_owned(), self.current.into());
        (self.rewrite)(fields)
    }
}

/// Returns the versions in which a built-in kind can be read, newest first.
pub fn supported_versions(kind: &str) -> Vec<&'static str> {
    let older =
        OTHER_VERSIONS.iter().filter(|(_, kinds, _)| kinds.contains(&kind)).map(|(version, ..)| *version);
    current_version(kind).into_iter().chain(older).collect()
}

/// Returns the API group of an `apiVersion`, which is empty for the core group.
pub fn api_group(api_version: &str) -> &str {
    api_version.rsplit_once('/').map_or("", |(group, _)| group)
}

fn current_version(kind: &str) -> Option<&'static str> {
    let object = Kind::ALL.iter().find(|it| it.as_str() == kind).map(|it| it.api_version());
    object.or_else(|| WorkloadKind::ALL.iter().find(|it| it.as_str() == kind).map(|it| it.api_version()))
}

/// Since v1.37, `disruptionMode` is `{single: {}}` or `{all: {}}`.
fn pod_group(group: &mut Fields) -> Result<(), ConversionError> {
    let mode = mapping(group, &["spec"]).and_then(|spec| spec.get_mut("disruptionMode"));
    if let Some(mode) = mode.filter(|mode| mode.is_object()) {
        *mode = if mode["all"].is_object() { "PodGroup" } else { "Pod" }.into();
    }
    Ok(())
}

fn mapping<'a>(fields: &'a mut Fields, path: &[&str]) -> Option<&'a mut Fields> {
    path.iter().try_fold(fields, |fields, name| fields.get_mut(*name)?.as_object_mut())
}

/// Iterates over the mappings in the list `name`, with their indices.
fn mappings<'a>(
    fields: &'a mut Fields,
    name: &str,
) -> impl Iterator<Item = (usize, &'a mut Fields)> + use<'a> {
    let items = fields.get_mut(name).and_then(Value::as_array_mut).into_iter().flatten();
    items.enumerate().filter_map(|(index, item)| Some((index, item.as_object_mut()?)))
}

/// Returns whether a value is the zero value of its type, which Go does not distinguish from an absent field.
fn is_zero(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Bool(flag) => !flag,
        Value::Number(number) => number.as_i64() == Some(0),
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.is_empty(),
    }
}

fn same_fields(_: &mut Fields) -> Result<(), ConversionError> {
    Ok(())
}

/// Moves the fields of each request into `exactly`, unless the request has only subrequests.
fn nest_requests(object: &mut Fields, path: &[&str]) -> Result<(), ConversionError> {
    let Some(devices) = mapping(object, path) else { return Ok(()) };
    for (index, request) in mappings(devices, "requests") {
        if request.contains_key("exactly") {
            let parent = format!("{}.requests[{index}]", path.join("."));
            return Err(ConversionError::LaterField { parent, field: "exactly".to_owned() });
        }
        let exactly: Fields =
            EXACT_REQUEST_FIELDS.iter().filter_map(|name| request.shift_remove_entry(*name)).collect();
        if !exactly.values().all(is_zero) {
            request.insert("exactly".to_owned(), exactly.into());
        }
    }
    Ok(())
}

/// Moves the fields of `basic` into each device.
fn flatten_devices(slice: &mut Fields) -> Result<(), ConversionError> {
    let Some(spec) = mapping(slice, &["spec"]) else { return Ok(()) };
    // These fields became optional values, for which the zero value counts as set.
    spec.retain(|name, value| !(matches!(name.as_str(), "nodeName" | "allNodes") && is_zero(value)));
    for (index, device) in mappings(spec, "devices") {
        if let Some(field) = device.keys().find(|name| !matches!(name.as_str(), "name" | "basic")) {
            let parent = format!("spec.devices[{index}]");
            return Err(ConversionError::LaterField { parent, field: field.clone() });
        }
        if let Some(basic) = mapping(device, &["basic"]).map(std::mem::take) {
            device.shift_remove("basic");
            device.extend(basic);
        }
    }
    Ok(())
}

/// An empty selector selects no pods in policy/v1beta1, but all pods of the namespace in policy/v1.
fn disruption_budget(budget: &mut Fields) -> Result<(), ConversionError> {
    let Some(spec) = mapping(budget, &["spec"]) else { return Ok(()) };
    let Some(selector) = mapping(spec, &["selector"]) else { return Ok(()) };
    selector.retain(|_, value| !is_zero(value));
    // The API server serves the empty selector of a policy/v1 budget in this form.
    let selects_all = json!({"matchExpressions": [
        {"key": "pdb.kubernetes.io/deprecated-v1beta1-empty-selector-match", "operator": "DoesNotExist"},
    ]});
    if selector.is_empty() {
        spec.shift_remove("selector");
    } else if selects_all.as_object() == Some(&*selector) {
        selector.clear();
    }
    Ok(())
}

/// Converts a workload from before apps/v1beta2, whose selector and labels default to the labels of its template.
/// `defaults` holds the other defaults of `spec` that differ from those of apps/v1.
fn early_workload(workload: &mut Fields, mut defaults: Value) -> Result<(), ConversionError> {
    let labels = mapping(workload, &["spec", "template", "metadata", "labels"]).map(|labels| labels.clone());
    if let Some(labels) = labels {
        defaults["selector"] = json!({"matchLabels": labels});
        if let Some(metadata) = mapping(workload, &["metadata"])
            && metadata.get("labels").is_none_or(is_zero)
        {
            metadata.insert("labels".to_owned(), labels.into());
        }
    }
    let Some(spec) = mapping(workload, &["spec"]) else { return Ok(()) };
    spec.retain(|name, _| !matches!(name.as_str(), "rollbackTo" | "templateGeneration"));
    set_defaults(spec, &defaults);
    Ok(())
}

fn updated_on_delete(workload: &mut Fields) -> Result<(), ConversionError> {
    early_workload(workload, json!({"updateStrategy": {}}))?;
    if let Some(strategy) = mapping(workload, &["spec", "updateStrategy"]) {
        set_defaults(strategy, &json!({"type": "OnDelete"}));
    }
    Ok(())
}

fn extensions_deployment(deployment: &mut Fields) -> Result<(), ConversionError> {
    early_workload(deployment, json!({"revisionHistoryLimit": i32::MAX, "strategy": {}}))?;
    let Some(strategy) = mapping(deployment, &["spec", "strategy"]) else { return Ok(()) };
    if strategy.get("type").and_then(Value::as_str) != Some("Recreate") {
        set_defaults(strategy, &json!({"type": "RollingUpdate", "rollingUpdate": {}}));
    }
    if let Some(limits) = mapping(strategy, &["rollingUpdate"]) {
        set_defaults(limits, &json!({"maxSurge": 1, "maxUnavailable": 1}));
    }
    Ok(())
}

/// Copies each field of `defaults` that is absent or null in `fields`.
fn set_defaults(fields: &mut Fields, defaults: &Value) {
    for (name, default) in defaults.as_object().into_iter().flatten() {
        if fields.get(name).is_none_or(Value::is_null) {
            fields.insert(name.clone(), default.clone());
        }
    }
}
