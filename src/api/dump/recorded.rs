//! Turns one state of a recording into a dump.

use serde_json::{Map, Value};

use super::{ClusterDump, DumpMetadata, ListOutcome, ObjectList, ResourceOutcome, ResourceType};
use crate::inventory::{Coverage, Inventory, is_bound_by_sandbox};
use crate::{Kind, Object, ObjectStore, Time};

/// Returns the objects that a scheduler had at the time `at`, with the coverage that `inventory` states.
///
/// # Errors
/// Returns an error if a field has no JSON form.
pub fn dump_of_state(
    objects: &ObjectStore,
    inventory: &Inventory,
    at: Time,
) -> serde_json::Result<ClusterDump> {
    let mut metadata = DumpMetadata {
        server_version: inventory.version.map(|version| version.cluster.version.to_string()),
        captured_at: Some(at),
        only_watches: inventory.is_snapshot,
        outage: inventory.outage,
        ..DumpMetadata::default()
    };

    let mut lists = Vec::new();
    for &kind in Kind::ALL {
        let resource = ResourceType::new(kind.api_version(), kind.as_str(), kind.resource());
        let coverage = match inventory.coverage(kind.as_str()) {
            _ if has_lost_objects(inventory, kind) => &Coverage::Unavailable,
            coverage if inventory.is_snapshot => coverage,
            _ => &Coverage::Listed,
        };
        if let Some(outcome) = outcome_of(coverage) {
            metadata.resources.push(ResourceOutcome { resource: resource.clone(), outcome });
        }

        let items: Vec<String> = objects.of_kind(kind).iter().map(manifest).collect::<Result<_, _>>()?;
        if !items.is_empty() {
            lists.push(ObjectList { resource, items });
        }
    }

    Ok(ClusterDump { metadata, lists })
}

/// Returns whether objects of a kind were skipped or cut off when the input was loaded. Those of no known kind count as pods.
fn has_lost_objects(inventory: &Inventory, kind: Kind) -> bool {
    inventory.has_lost(kind.as_str()) || kind == Kind::Pod && inventory.has_lost("")
}

fn outcome_of(coverage: &Coverage) -> Option<ListOutcome> {
    match coverage {
        Coverage::Listed => Some(ListOutcome::Listed),
        Coverage::Namespaces(names) => {
            Some(ListOutcome::ListedInNamespace { namespace: names.first()?.to_string() })
        }
        Coverage::Forbidden => Some(ListOutcome::Forbidden),
        Coverage::Unavailable => {
            Some(ListOutcome::Failed { message: "the source of this dump lacks them".to_owned() })
        }
        Coverage::Absent | Coverage::Present | Coverage::NotRead => None,
    }
}

fn manifest(object: &Object) -> serde_json::Result<String> {
    let mut manifest = Map::new();
    manifest.insert("apiVersion".to_owned(), object.kind().api_version().into());
    manifest.insert("kind".to_owned(), object.kind().as_str().into());
    if let Value::Object(fields) = object.to_json()? {
        manifest.extend(fields);
    }

    // In a dump, this phase would mean that a kubelet fails to start the pod.
    if matches!(object, Object::Pod(pod) if pod.is_assigned() && is_bound_by_sandbox(pod)) {
        manifest["status"]["phase"] = "Running".into();
    }
    serde_json::to_string(&manifest)
}
