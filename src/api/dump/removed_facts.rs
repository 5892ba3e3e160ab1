//! Facts about an object that follow from fields which a dump removes. A dump states them as annotations.

use serde_json::Value;

use crate::admission_policies::{POLICY, mentioned_fields};
use crate::objects::{Labels, ObjectMeta};

/// Marks a workload whose last applied manifest had `spec.replicas`.
pub const APPLIED_REPLICAS: &str = "schedscope.dev/applied-replicas";
/// Marks a workload whose containers have no readiness probe and no startup probe.
pub const NO_READINESS_PROBE: &str = "schedscope.dev/no-readiness-probe";

/// Lists the fields of pods that the expressions of a ValidatingAdmissionPolicy mention.
pub const POLICY_FIELDS: &str = "schedscope.dev/policy-fields";
/// The manifest with which the next `kubectl apply` compares its own, to find the fields that it has to remove.
const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// Returns whether `kubectl apply` resets a workload to one replica if its manifest has no `replicas`.
///
/// See <https://kubernetes.io/docs/concepts/workloads/autoscaling/horizontal-pod-autoscale/#migrating-deployments-and-statefulsets-to-horizontal-autoscaling>.
pub fn has_applied_replicas(metadata: &ObjectMeta) -> bool {
    let annotations = &metadata.annotations;
    annotations.contains_key(APPLIED_REPLICAS)
        || annotations.get(LAST_APPLIED).is_some_and(|it| has_replicas(it))
}

/// Removes the annotations that describe the last applied manifest.
pub fn forget_applied_manifest(annotations: &mut Labels) {
    annotations.remove(APPLIED_REPLICAS);
    annotations.remove(LAST_APPLIED);
}

fn has_replicas(manifest: &str) -> bool {
    serde_json::from_str::<Value>(manifest).is_ok_and(|it| it["spec"]["replicas"].is_number())
}

/// Returns whether the pods of a template count as ready once their containers run. It is false for a template of which
/// a dump may have removed the probes. `is_stored` is whether the workload was read from an API server.
pub(crate) fn lacks_readiness_probe(template: &Value, is_stored: bool) -> bool {
    let spec = &template["spec"];

    // An API server always sets `dnsPolicy`, and a dump removes it.
    let is_reduced = is_stored && spec["dnsPolicy"].is_null();
    let has_gates = spec["readinessGates"].as_array().is_some_and(|gates| !gates.is_empty());
    if is_reduced || has_gates {
        return false;
    }

    let has_probe = |it: &Value| it["readinessProbe"].is_object() || it["startupProbe"].is_object();
    spec["containers"].as_array().is_some_and(|containers| !containers.iter().any(has_probe))
}

/// Adds the annotations that apply to an object which is about to be reduced.
pub(super) fn annotate(kind: &str, object: &mut Value) {
    let facts = match kind {
        "DaemonSet" | "Deployment" | "StatefulSet" => of_workload(object),
        _ if kind == POLICY.0 => Vec::from_iter(
            mentioned_fields(object).map(|names| (POLICY_FIELDS, Vec::from_iter(names).join(","))),
        ),
        _ => return,
    };

    let Some(Value::Object(metadata)) = object.get_mut("metadata") else { return };
    for (key, value) in facts {
        let annotations = metadata.entry("annotations").or_insert_with(|| Value::Object(Default::default()));
        if let Value::Object(annotations) = annotations {
            annotations.insert(key.to_owned(), value.into());
        }
    }
}

fn of_workload(workload: &Value) -> Vec<(&'static str, String)> {
    let last_applied = workload["metadata"]["annotations"][LAST_APPLIED].as_str();
    let facts = [
        (APPLIED_REPLICAS, last_applied.is_some_and(has_replicas)),
        (NO_READINESS_PROBE, lacks_readiness_probe(&workload["spec"]["template"], true)),
    ];
    facts.into_iter().filter(|(_, holds)| *holds).map(|(key, _)| (key, "true".to_owned())).collect()
}
