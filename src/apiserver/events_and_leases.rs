//! Events and Leases, which the server stores for its clients outside of the sandbox.
//!
//! They do not affect the cluster, and clients write them constantly, so as session operations they would
//! flood the history. The two Event APIs expose one set of objects in two representations
//! (`pkg/apis/core/v1/conversion.go`).

use std::sync::Arc;

use serde_json::{Map, Value, json};

use schedscope_api::{NamespacedName, Time};
use schedscope_sandbox::store::requests::{ClientRequest, ClientVerb, StatusError};
use schedscope_sandbox::store::resources::ResourceId;

use crate::status::check_version;
use crate::watch_cache::{CachedObject, Changes, WatchCache};

/// Maximum number of Events stored. The oldest are dropped first.
const MAX_EVENTS: usize = 5_000;

/// The Event fields whose names differ, as pairs of the core name and the `events.k8s.io` name.
const EVENT_FIELDS: [(&str, &str); 7] = [
    ("involvedObject", "regarding"),
    ("message", "note"),
    ("source", "deprecatedSource"),
    ("firstTimestamp", "deprecatedFirstTimestamp"),
    ("lastTimestamp", "deprecatedLastTimestamp"),
    ("count", "deprecatedCount"),
    ("reportingComponent", "reportingController"),
];

/// Returns whether a resource is stored by the server rather than in the sandbox.
pub(super) fn is_ephemeral(id: ResourceId) -> bool {
    matches!(id.get().kind, "Event" | "Lease")
}

fn is_event(id: ResourceId) -> bool {
    id.get().kind == "Event"
}

fn event_resources() -> impl Iterator<Item = ResourceId> {
    ResourceId::all().filter(|id| is_event(*id))
}

/// Converts an Event to the representation of the resource `id`.
fn convert_event(id: ResourceId, event: &Value) -> Value {
    let is_core = id.get().group.is_empty();
    let mut fields = Map::new();
    for (field, value) in event.as_object().into_iter().flatten() {
        let renamed = EVENT_FIELDS.iter().find_map(|(core, other)| match is_core {
            true => (other == field).then_some(*core),
            false => (core == field).then_some(*other),
        });
        fields.insert(renamed.unwrap_or(field).to_owned(), value.clone());
    }
    fields.insert("apiVersion".to_owned(), id.get().api_version().into());

    if is_core {
        // kubectl takes an Event's count and age from the fields of the older API.
        if let Some(count) = fields.get("series").map(|series| series["count"].clone()) {
            fields.insert("count".to_owned(), count);
        }
        fields.entry("eventTime").or_insert(Value::Null);
    }

    // Struct and time fields are written even if empty, so that queries on them find them.
    let empty_fields: &[(&str, Value)] = if is_core {
        &[
            ("involvedObject", json!({})),
            ("source", json!({})),
            ("firstTimestamp", Value::Null),
            ("lastTimestamp", Value::Null),
            ("reportingComponent", json!("")),
            ("reportingInstance", json!("")),
        ]
    } else {
        &[
            ("regarding", json!({})),
            ("eventTime", Value::Null),
            ("deprecatedSource", json!({})),
            ("deprecatedFirstTimestamp", Value::Null),
            ("deprecatedLastTimestamp", Value::Null),
        ]
    };
    for (field, empty) in empty_fields {
        fields.entry(*field).or_insert_with(|| empty.clone());
    }
    Value::Object(fields)
}

/// Inserts or replaces an object. An Event is stored under both API groups.
pub(super) fn put(changes: &mut Changes<'_>, id: ResourceId, object: &Value) {
    if !is_event(id) {
        changes.put(id, object.clone());
        return;
    }
    for id in event_resources() {
        changes.put(id, convert_event(id, object));
        while changes.count(id) > MAX_EVENTS
            && let Some(oldest) = changes.oldest(id)
        {
            changes.remove(id, &oldest);
        }
    }
}

/// Removes an object. An Event is removed from both API groups.
pub(super) fn remove(changes: &mut Changes<'_>, id: ResourceId, key: &NamespacedName) {
    if is_event(id) {
        event_resources().for_each(|id| _ = changes.remove(id, key));
    } else {
        changes.remove(id, key);
    }
}

/// Removes all Events and Leases of a deleted namespace.
pub(super) fn remove_all_in(changes: &mut Changes<'_>, namespace: &str) {
    for id in ResourceId::all().filter(|id| is_ephemeral(*id)) {
        for key in changes.keys_in(id, namespace) {
            changes.remove(id, &key);
        }
    }
}

/// Applies a client write to an Event or a Lease.
///
/// # Errors
/// Returns an error if the object already exists or is not found, the resource version conflicts, the patch
/// fails, or the verb is not supported.
pub(super) fn write(
    cache: &WatchCache,
    request: &ClientRequest,
    now: Time,
) -> Result<Arc<CachedObject>, StatusError> {
    let id = request.resource;
    let key = &request.key;
    cache.change(|changes| {
        let old = changes.get(id, key);
        let not_found = || StatusError::not_found(id, &key.name);

        let new = match (&request.verb, old) {
            (ClientVerb::Create(_), Some(_)) => {
                let message = format!("{} {:?} already exists", id.get().qualified(), key.name);
                return Err(StatusError::new(409, "AlreadyExists", message));
            }
            (ClientVerb::Delete(_), old) => {
                let old = old.ok_or_else(not_found)?;
                remove(changes, id, key);
                return Ok(old);
            }
            (_, Some(old)) => updated(id, &old, request.written_object(Some(&old.to_value()), now)?)?,
            (_, None) => {
                let mut object = request.written_object(None, now)?;
                let uid = format!("{}/{key}#{}", id.get().kind.to_lowercase(), now.as_nanos());
                let created = now.truncate_to_second().to_rfc3339();
                set_server_fields(&mut object, id, key, uid.into(), created.into());
                object
            }
        };

        put(changes, id, &new);
        changes.get(id, key).ok_or_else(not_found)
    })
}

/// Checks the resourceVersion of an update, and keeps the UID and creation timestamp.
fn updated(id: ResourceId, old: &CachedObject, mut new: Value) -> Result<Value, StatusError> {
    check_version(id, old, &new)?;
    let created = old.to_value()["metadata"]["creationTimestamp"].clone();
    set_server_fields(&mut new, id, &old.key, old.uid.as_str().into(), created);
    Ok(new)
}

fn set_server_fields(object: &mut Value, id: ResourceId, key: &NamespacedName, uid: Value, created: Value) {
    let Some(fields) = object.as_object_mut() else { return };
    fields.insert("apiVersion".to_owned(), id.get().api_version().into());
    fields.insert("kind".to_owned(), id.get().kind.into());
    let metadata = fields.entry("metadata").or_insert_with(|| json!({}));
    let Some(metadata) = metadata.as_object_mut() else { return };
    metadata.insert("name".to_owned(), key.name.to_string().into());
    metadata.insert("namespace".to_owned(), key.namespace.to_string().into());
    metadata.insert("uid".to_owned(), uid);
    metadata.insert("creationTimestamp".to_owned(), created);
}

#[cfg(test)]
mod tests {
    use schedscope_sandbox::store::field_manager::FieldManager;
    use schedscope_sandbox::store::requests::DeleteOptions;
    use schedscope_sandbox::store::requests::patch::PatchKind;
    use schedscope_sandbox::store::unstructured::UpdateScope;

    use super::*;

    fn send(
        cache: &WatchCache,
        resource: ResourceId,
        key: &NamespacedName,
        verb: ClientVerb,
    ) -> Result<Arc<CachedObject>, StatusError> {
        let request = ClientRequest { resource, key: key.clone(), verb, manager: FieldManager::default() };
        write(cache, &request, Time::ZERO)
    }

    #[test]
    fn event_is_visible_through_both_api_groups() {
        let cache = WatchCache::new(0, Time::ZERO);
        let new = ResourceId::of("events.k8s.io", "events").unwrap();
        let core = ResourceId::of("", "events").unwrap();
        let key = NamespacedName::new("default", "web.1");
        let event = json!({
            "metadata": {"name": "web.1", "namespace": "default"},
            "eventTime": "2026-01-01T00:00:00.000000Z",
            "regarding": {"kind": "Pod", "name": "web"}, "note": "0/1", "reason": "FailedScheduling",
            "reportingController": "default-scheduler",
        });
        send(&cache, new, &key, ClientVerb::Create(Arc::new(event))).unwrap();
        let stored = cache.get(core, &key).unwrap().to_value();
        assert_eq!((&stored["message"], &stored["involvedObject"]["name"]), (&"0/1".into(), &"web".into()));
        assert_eq!(stored["reportingComponent"], "default-scheduler");
        for field in ["firstTimestamp", "lastTimestamp"] {
            assert_eq!(stored.get(field), Some(&Value::Null), "{field}");
        }
        assert_eq!((&stored["source"], &stored["reportingInstance"]), (&json!({}), &json!("")));
        let patch = json!({"series": {"count": 3, "lastObservedTime": "2026-01-01T00:01:00.000000Z"}});
        let verb = ClientVerb::Patch {
            kind: PatchKind::Strategic,
            patch: Arc::new(patch),
            scope: UpdateScope::Main,
        };
        send(&cache, new, &key, verb).unwrap();
        let stored = cache.get(core, &key).unwrap().to_value();
        assert_eq!((&stored["count"], stored["apiVersion"].as_str()), (&3.into(), Some("v1")));
        send(&cache, core, &key, ClientVerb::Delete(DeleteOptions::default())).unwrap();
        assert!(cache.get(new, &key).is_none());
    }

    #[test]
    fn lease_update_with_stale_resource_version_conflicts() {
        let cache = WatchCache::new(0, Time::ZERO);
        let leases = ResourceId::of("coordination.k8s.io", "leases").unwrap();
        let key = NamespacedName::new("kube-system", "kube-scheduler");
        let write = |verb| send(&cache, leases, &key, verb);
        let lease = json!({"spec": {"holderIdentity": "a"}});
        let created = write(ClientVerb::Create(Arc::new(lease))).unwrap().to_value();
        let scope = UpdateScope::Main;
        write(ClientVerb::Update(Arc::new(created.clone()), scope)).unwrap();
        assert_eq!(write(ClientVerb::Update(Arc::new(created), scope)).unwrap_err().code, 409);
    }
}
