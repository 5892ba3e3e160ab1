//! Validates the pods that clients update.
//!
//! Follows `ValidatePodUpdate` in `pkg/apis/core/validation`.

use serde_json::{Map, Value, json};

use schedscope_api::Str;
use schedscope_api::objects::Pod;

use crate::store::admission::{DEFAULT_TOLERATION_SECONDS, NOT_READY_TAINT, UNREACHABLE_TAINT};
use crate::store::error::ApiError;
use crate::store::unstructured::{array_at, default_pod, string_at};

/// Pod spec fields that the server fills in if a client omits them.
const DEFAULTED_FIELDS: [&str; 12] = [
    "priority",
    "priorityClassName",
    "preemptionPolicy",
    "schedulerName",
    "terminationGracePeriodSeconds",
    "restartPolicy",
    "dnsPolicy",
    "enableServiceLinks",
    "securityContext",
    "serviceAccountName",
    "serviceAccount",
    "nodeName",
];

const FORBIDDEN_UPDATE_MESSAGE: &str = "Forbidden: pod updates may not change fields other than `spec.containers[*].image`,\
                          `spec.initContainers[*].image`,`spec.activeDeadlineSeconds`,`spec.tolerations` (only \
                          additions to existing tolerations),`spec.terminationGracePeriodSeconds` (allow it to be set \
                          to 1 if it was previously negative)";

/// Validates a pod update. Omitted server-populated fields are copied from the old pod.
pub(super) fn check_update(name: &Str, old: &Value, new: &mut Value) -> Result<(), ApiError> {
    let forbidden = || ApiError::invalid("Pod", name, "spec", FORBIDDEN_UPDATE_MESSAGE);
    let Some(old_spec) = old.get("spec").and_then(Value::as_object) else { return Ok(()) };
    let new_spec = new.get_mut("spec").and_then(Value::as_object_mut).ok_or_else(forbidden)?;

    for field in DEFAULTED_FIELDS {
        if let Some(value) = old_spec.get(field) {
            new_spec.entry(field).or_insert_with(|| value.clone());
        }
    }
    keep_default_tolerations(old, new_spec);

    let old_gates = array_at(old, "/spec/schedulingGates");
    let is_gated = !old_gates.is_empty();
    let is_unchanged = immutable_fields(old_spec, is_gated) == immutable_fields(new_spec, is_gated);
    if let Some(added) = array_at(new, "/spec/schedulingGates").iter().find(|gate| !old_gates.contains(gate))
    {
        let gate = string_at(added, "/name");
        let reason = format!("Forbidden: only deletion is allowed, but found new scheduling gate '{gate}'");
        return Err(ApiError::invalid("Pod", name, "spec.schedulingGates", reason));
    }

    let tolerations = array_at(new, "/spec/tolerations");
    let keeps_tolerations = array_at(old, "/spec/tolerations").iter().all(|old| tolerations.contains(old));
    if is_unchanged && keeps_tolerations { Ok(()) } else { Err(forbidden()) }
}

/// Restores the tolerations that admission added, which is repeated on every update in kube-apiserver.
fn keep_default_tolerations(old: &Value, spec: &mut Map<String, Value>) {
    for key in [NOT_READY_TAINT, UNREACHABLE_TAINT] {
        let default = json!({
            "key": key, "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": DEFAULT_TOLERATION_SECONDS,
        });
        if array_at(old, "/spec/tolerations").contains(&default)
            && let Value::Array(tolerations) = spec.entry("tolerations").or_insert_with(|| json!([]))
            && !tolerations.iter().any(|toleration| toleration["key"] == key)
        {
            tolerations.push(default);
        }
    }
}

/// Whether an update may change the spec of `old` to that of `new`. Both must have their defaults.
pub(crate) fn is_valid_pod_update(old: &Pod, new: &Pod) -> bool {
    let written = json!({"spec": new.spec});
    let mut completed = written.clone();
    check_update(&old.metadata.name, &json!({"spec": old.spec}), &mut completed).is_ok()
        && completed == written
}

/// Returns a pod spec without the fields that an update may change.
fn immutable_fields(spec: &Map<String, Value>, is_gated: bool) -> Map<String, Value> {
    let mut spec = spec.clone();
    default_pod(&mut spec);
    spec.retain(|field, _| match field.as_str() {
        "tolerations" | "schedulingGates" | "activeDeadlineSeconds" => false,
        // Scheduling directives may be narrowed while a pod is gated. The narrowing is not validated.
        "nodeSelector" | "affinity" => !is_gated,
        _ => true,
    });

    for field in ["containers", "initContainers"] {
        let containers = spec.get_mut(field).and_then(Value::as_array_mut).into_iter().flatten();
        for container in containers.filter_map(Value::as_object_mut) {
            container.shift_remove("image");
            container.shift_remove("imagePullPolicy");
        }
    }
    spec
}
