//! The limit that follows from quotas on the number of objects that a sandbox does not count, such as ConfigMaps, and on devices.
//!
//! See <https://kubernetes.io/docs/concepts/policy/resource-quotas/#object-count-quota>.

use schedscope_api::conversion::api_group;
use schedscope_api::manifest::{Source, unstructured};
use schedscope_api::{NamespacedName, Quantity};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::edit::parse::workload_kind;
use serde_json::{Value, json};

use super::{FinishedRun, Limit};

/// The kinds that simulated admission counts, apart from workloads.
const COUNTED_KINDS: [&str; 2] = ["Pod", "PersistentVolumeClaim"];
/// What follows the name of a DeviceClass in the resource of a quota on its devices.
const DEVICES_SUFFIX: &str = ".deviceclass.resource.k8s.io/devices";
/// The most devices that a claim can get, which a request for all devices counts as.
const MAX_DEVICES: usize = 32;

pub(super) fn limits(run: FinishedRun<'_>) -> Vec<Limit> {
    let quotas = &run.end.api().objects().resource_quotas;
    if quotas.is_empty() {
        return Vec::new();
    }

    let mut limits = Vec::new();
    let mut objects = uncounted_objects(run);
    objects.extend(generated_claims(run));
    for quota in quotas.values() {
        let own = || objects.iter().filter(|it| namespace_of(run, it) == &*quota.metadata.namespace);
        for (resource, hard) in &quota.spec.hard {
            let requested: usize = own().map(|object| usage(object, resource)).sum();
            let used = quota.status.used.get(resource).copied().unwrap_or_default();
            if requested > 0
                && used + Quantity::from_value(i64::try_from(requested).unwrap_or(i64::MAX)) > *hard
            {
                limits.push(Limit::ObjectQuota(quota.metadata.key(), resource.clone()));
            }
        }
    }
    limits
}

/// Returns the objects of the applied manifests that may be new, and that no simulated quota has counted.
fn uncounted_objects(run: FinishedRun<'_>) -> Vec<Value> {
    let sources = Vec::from_iter(run.changes.edits.iter().filter_map(|edit| match edit {
        Edit::Apply { source, text } => Some(Source { name: source.clone(), text: text.clone() }),
        _ => None,
    }));

    let is_counted = |kind: &str| COUNTED_KINDS.contains(&kind) || workload_kind(kind).is_some();
    let is_known_service = |object: &Value| {
        let key = NamespacedName::new(namespace_of(run, object), text(&object["metadata"]["name"]));
        object["kind"] == "Service" && run.start.api().objects().services.contains_key(&key)
    };
    unstructured(&sources).filter(|it| !is_counted(text(&it["kind"])) && !is_known_service(it)).collect()
}

/// Returns the ResourceClaims that the run has created for pods.
fn generated_claims(run: FinishedRun<'_>) -> impl Iterator<Item = Value> {
    let known = &run.start.api().objects().resource_claims;
    let claims = run.end.api().objects().resource_claims.values();
    let created = claims
        .filter(|it| !it.metadata.owner_references.is_empty() && !known.contains_key(&it.metadata.key()));

    created.map(|claim| {
        json!({"apiVersion": "resource.k8s.io/v1", "kind": "ResourceClaim", "metadata": claim.metadata, "spec": claim.spec})
    })
}

fn namespace_of<'a>(run: FinishedRun<'a>, object: &'a Value) -> &'a str {
    object["metadata"]["namespace"].as_str().unwrap_or(run.start.manifest_namespace())
}

/// Returns what a new object adds to the usage of a quota's resource.
fn usage(object: &Value, resource: &str) -> usize {
    let spec = &object["spec"];
    if let Some(class) = resource.strip_suffix(DEVICES_SUFFIX) {
        return list(&spec["devices"]["requests"]).iter().map(|request| devices(request, class)).sum();
    }

    let service_type = if object["kind"] == "Service" { text(&spec["type"]) } else { "" };
    let n_ports = list(&spec["ports"]).len();

    match (resource, service_type) {
        ("services.loadbalancers", "LoadBalancer") => 1,
        ("services.nodeports", "NodePort") => n_ports,
        ("services.nodeports", "LoadBalancer") if spec["allocateLoadBalancerNodePorts"] != false => n_ports,
        _ => usize::from(is_of_resource(object, resource.trim_start_matches("count/"))),
    }
}

/// Returns the most devices of a class that a request of a ResourceClaim can get.
fn devices(request: &Value, class: &str) -> usize {
    // Before resource.k8s.io/v1beta2, a request has the fields of `exactly` itself.
    let alternatives = [request, &request["exactly"]].into_iter().chain(list(&request["firstAvailable"]));
    let count = |it: &Value| match it["count"].as_u64() {
        _ if it["allocationMode"] == "All" => MAX_DEVICES,
        Some(count) => usize::try_from(count).map_or(MAX_DEVICES, |count| count.min(MAX_DEVICES)),
        None => 1,
    };
    alternatives.filter(|it| it["deviceClassName"] == class).map(count).max().unwrap_or(0)
}

/// Whether an object belongs to `RESOURCE[.GROUP]`. Only discovery has the plural of a kind, so it is derived as in English.
fn is_of_resource(object: &Value, resource: &str) -> bool {
    let (plural, group) = resource.split_once('.').unwrap_or((resource, ""));
    let kind = text(&object["kind"]).to_lowercase();

    let plurals = [format!("{kind}s"), format!("{kind}es"), format!("{}ies", kind.trim_end_matches('y'))];
    group == api_group(text(&object["apiVersion"])) && plurals.iter().any(|it| it == plural)
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}
