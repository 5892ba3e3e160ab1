//! Defaults for fields that the scheduler does not read but clients rely on.
//!
//! Taken from `pkg/apis/*/v1/defaults.go` in Kubernetes v1.36, limited to the fields that kubectl or a
//! controller expects to be set.

use serde_json::{Map, Value, json};

use crate::store::resources::Resource;

pub(crate) fn apply_defaults(resource: &Resource, object: &mut Value) {
    let apply: fn(&mut Map<String, Value>) = match (resource.group, resource.kind) {
        ("", "Pod") => default_pod,
        ("apps", "Deployment") => |spec| {
            set_default(spec, "replicas", json!(1));
            default_rolling_update(spec, "strategy", json!("25%"), json!("25%"));
            set_default(spec, "revisionHistoryLimit", json!(10));
            set_default(spec, "progressDeadlineSeconds", json!(600));
        },
        ("apps", "ReplicaSet") | ("", "ReplicationController") => {
            |spec| set_default(spec, "replicas", json!(1))
        }
        ("apps", "StatefulSet") => |spec| {
            set_default(spec, "replicas", json!(1));
            set_default(spec, "podManagementPolicy", json!("OrderedReady"));
            let rolling = json!({"type": "RollingUpdate", "rollingUpdate": {"partition": 0}});
            set_default(spec, "updateStrategy", rolling);
            set_default(spec, "revisionHistoryLimit", json!(10));
        },
        ("apps", "DaemonSet") => |spec| {
            default_rolling_update(spec, "updateStrategy", json!(1), json!(0));
            set_default(spec, "revisionHistoryLimit", json!(10));
        },
        ("batch", "Job") => |spec| {
            if !spec.contains_key("completions") && !spec.contains_key("parallelism") {
                spec.insert("completions".to_owned(), json!(1));
            }
            set_default(spec, "parallelism", json!(1));
            let backoff_limit = if spec.contains_key("backoffLimitPerIndex") { i32::MAX } else { 6 };
            set_default(spec, "backoffLimit", json!(backoff_limit));
            set_default(spec, "completionMode", json!("NonIndexed"));
            set_default(spec, "suspend", json!(false));
        },
        ("batch", "CronJob") => |spec| {
            set_default(spec, "concurrencyPolicy", json!("Allow"));
            set_default(spec, "suspend", json!(false));
            set_default(spec, "successfulJobsHistoryLimit", json!(3));
            set_default(spec, "failedJobsHistoryLimit", json!(1));
        },
        ("", "Service") => |spec| {
            set_default(spec, "type", json!("ClusterIP"));
            set_default(spec, "sessionAffinity", json!("None"));
        },
        _ => return,
    };

    let spec = object.as_object_mut().map(|fields| fields.entry("spec").or_insert_with(|| json!({})));
    if let Some(spec) = spec.and_then(Value::as_object_mut) {
        apply(spec);
    }
}

fn set_default(fields: &mut Map<String, Value>, field: &str, value: Value) {
    if fields.get(field).is_none_or(Value::is_null) {
        fields.insert(field.to_owned(), value);
    }
}

/// Completes an update strategy field by field, because an apply can remove any one of them.
fn default_rolling_update(
    spec: &mut Map<String, Value>,
    field: &str,
    max_unavailable: Value,
    max_surge: Value,
) {
    set_default(spec, field, json!({}));
    let Some(strategy) = spec.get_mut(field).and_then(Value::as_object_mut) else { return };
    set_default(strategy, "type", json!("RollingUpdate"));
    if strategy.get("type").and_then(Value::as_str) != Some("RollingUpdate") {
        return;
    }

    set_default(strategy, "rollingUpdate", json!({}));
    if let Some(limits) = strategy.get_mut("rollingUpdate").and_then(Value::as_object_mut) {
        set_default(limits, "maxUnavailable", max_unavailable);
        set_default(limits, "maxSurge", max_surge);
    }
}

/// Applies the defaults of a pod spec.
pub(in crate::store) fn default_pod(spec: &mut Map<String, Value>) {
    set_default(spec, "restartPolicy", json!("Always"));
    set_default(spec, "dnsPolicy", json!("ClusterFirst"));
    set_default(spec, "terminationGracePeriodSeconds", json!(30));
    set_default(spec, "enableServiceLinks", json!(true));
    set_default(spec, "serviceAccountName", json!("default"));
    set_default(spec, "securityContext", json!({}));
    for list in ["containers", "initContainers"] {
        for container in spec.get_mut(list).and_then(Value::as_array_mut).into_iter().flatten() {
            let Some(container) = container.as_object_mut() else { continue };
            let image = container.get("image").and_then(Value::as_str).unwrap_or_default();
            let name = image.rsplit('/').next().unwrap_or_default();
            let is_latest = name.ends_with(":latest") || !name.contains([':', '@']);
            let policy = if is_latest { "Always" } else { "IfNotPresent" };
            set_default(container, "imagePullPolicy", json!(policy));
            set_default(container, "terminationMessagePath", json!("/dev/termination-log"));
            set_default(container, "terminationMessagePolicy", json!("File"));
            set_default(container, "resources", json!({}));
            for port in container.get_mut("ports").and_then(Value::as_array_mut).into_iter().flatten() {
                if let Some(port) = port.as_object_mut() {
                    set_default(port, "protocol", json!("TCP"));
                }
            }
        }
    }
}
