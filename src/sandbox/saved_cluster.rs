//! Turns the present state of a sandbox into a dump, which `-f` loads as the same cluster.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use schedscope_api::dump::{
    Additions, ClusterDump, ListOutcome, ObjectList, ResourceOutcome, ResourceType, SavedSandbox,
    dump_of_state, retain_allowed_configuration, retain_allowed_fields,
};
use schedscope_api::inventory::Coverage;
use schedscope_api::workloads::{WorkloadKind, WorkloadStatus};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::config::{ConfigLoadOptions, SchedulerConfig};

use crate::Sandbox;
use crate::edit::editable::workload_manifest;
use crate::workloads::{WorkloadOrigin, WorkloadRef};

/// Returns the objects and the workloads of a sandbox, with its scheduler's version, feature gates and configuration.
/// Like any dump, it has only the fields of the allow list.
///
/// # Errors
/// Returns an error if a field has no JSON form.
pub fn dump_of_sandbox(sandbox: &Sandbox) -> serde_json::Result<ClusterDump> {
    let scheduler = sandbox.scheduler();
    let mut dump = dump_of_state(sandbox.api().objects(), sandbox.inventory(), sandbox.now())?;
    dump.metadata.sandbox = Some(SavedSandbox { feature_gates: scheduler.gates().to_list() });
    for &kind in WorkloadKind::ALL {
        add_workloads(&mut dump, sandbox, kind)?;
    }

    let annotations: Vec<String> = scheduler.registry().annotations().map(str::to_owned).collect();
    let additions = Additions { annotations: &annotations, has_all_messages: false };
    for ObjectList { resource, items } in &mut dump.lists {
        for item in items {
            let object = serde_json::from_str(item)?;
            *item =
                retain_allowed_fields(&resource.api_version, &resource.kind, object, additions).to_string();
        }
    }

    dump.lists.extend(configuration_list(scheduler));
    Ok(dump)
}

/// Adds the workloads of a kind. They replace the ReplicaSets and StatefulSets of the scheduler, which have no template.
fn add_workloads(dump: &mut ClusterDump, sandbox: &Sandbox, kind: WorkloadKind) -> serde_json::Result<()> {
    let plural = format!("{}s", kind.as_str().to_lowercase());
    let resource = ResourceType::new(kind.api_version(), kind.as_str(), &plural);

    let inventory = sandbox.inventory();
    let is_complete = !inventory.is_snapshot || *inventory.coverage(kind.as_str()) == Coverage::Listed;
    if is_complete && dump.metadata.resources.iter().all(|it| it.resource != resource) {
        dump.metadata
            .resources
            .push(ResourceOutcome { resource: resource.clone(), outcome: ListOutcome::Listed });
    }

    // Loading infers the others again, and says so.
    let workloads = sandbox.workloads().iter();
    let known = workloads.filter(|it| it.workload.kind() == kind && it.origin != WorkloadOrigin::Inferred);
    let mut manifests: Vec<Value> = Vec::new();
    let mut keys = BTreeSet::new();
    for it in known {
        keys.insert((it.workload.metadata.namespace.to_string(), it.workload.metadata.name.to_string()));
        manifests.push(manifest_with_status(it));
    }

    let watched = dump.lists.extract_if(.., |list| list.resource == resource).flat_map(|list| list.items);
    for item in watched {
        let manifest: Value = serde_json::from_str(&item)?;
        let text = |field: &str| manifest["metadata"][field].as_str().unwrap_or_default().to_owned();
        if !keys.contains(&(text("namespace"), text("name"))) {
            manifests.push(manifest);
        }
    }

    if !manifests.is_empty() {
        dump.lists.push(ObjectList { resource, items: manifests.iter().map(Value::to_string).collect() });
    }
    Ok(())
}

fn manifest_with_status(it: WorkloadRef<'_>) -> Value {
    let mut status = it.workload.status.clone();
    // These counts are the input's. Loading takes them as evidence of missing pods.
    if it.is_simulated {
        status = WorkloadStatus { ready_replicas: 0, available_replicas: 0, number_ready: 0, ..status };
    }

    let mut manifest = workload_manifest(it.workload);
    if status != WorkloadStatus::default() {
        manifest["status"] = json!(status);
    }
    manifest
}

/// Returns the scheduler's configuration in a ConfigMap, as a cluster has it, unless it is the default.
fn configuration_list(scheduler: &Scheduler) -> Option<ObjectList> {
    let has_plugin = |name: &str| scheduler.registry().contains(name);
    let default = SchedulerConfig::with_defaults(ConfigLoadOptions {
        gates: scheduler.gates(),
        has_plugin: &has_plugin,
    });

    let configuration = allowed_configuration(&scheduler.configuration().to_document(), scheduler);
    if configuration == allowed_configuration(&default.document.to_document(), scheduler) {
        return None;
    }

    let config_map = json!({
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": "scheduler-config", "namespace": "kube-system"},
        "data": {"config.yaml": configuration.to_string()},
    });
    Some(ObjectList {
        resource: ResourceType::new("v1", "ConfigMap", "configmaps"),
        items: vec![config_map.to_string()],
    })
}

/// Reduces a configuration as for a dump of a cluster, but keeps the rules, which a user of the sandbox has written.
fn allowed_configuration(original: &Value, scheduler: &Scheduler) -> Value {
    let mut allowed = original.clone();
    retain_allowed_configuration(&mut allowed);

    let rules = scheduler.rules();
    let is_rule = |entry: &&Value| rules.iter().any(|rule| entry["name"] == *rule.name);
    let profiles = allowed.get_mut("profiles").and_then(Value::as_array_mut).into_iter().flatten();
    for (index, profile) in profiles.enumerate() {
        let arguments = original["profiles"][index]["pluginConfig"].as_array().into_iter().flatten();
        let kept = profile["pluginConfig"].as_array().into_iter().flatten();
        profile["pluginConfig"] = kept.chain(arguments.filter(is_rule)).cloned().collect();
    }
    allowed
}
