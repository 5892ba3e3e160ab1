//! The watch cache of a served sandbox: its objects as JSON, and a log of recent changes.
//!
//! The cache assigns its own resource versions. They keep increasing when the sandbox is rewound, so that no
//! version refers to two states; a watch from before the rewind fails with "too old", and the client relists.
//! Each object's version in the sandbox is also stored, as the precondition for writes.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use hyper::body::Bytes;
use serde_json::Value;
use tokio::sync::{Notify, watch};

use schedscope_api::objects::Labels;
use schedscope_api::{NamespacedName, Str, Time};
use schedscope_sandbox::store::requests::StatusError;
use schedscope_sandbox::store::resources::ResourceId;
use schedscope_sandbox::store::unstructured::{key_of, string_at};

use crate::body::to_bytes;

/// Maximum number of changes kept per resource for watches.
const MAX_CHANGES: usize = 8_192;

/// An object as it is served to clients.
#[derive(Debug, PartialEq)]
pub struct CachedObject {
    /// Namespace and name.
    pub key: NamespacedName,
    /// The serialized object, including its resource version.
    pub json: Bytes,
    /// The object's labels.
    pub labels: Labels,
    /// The values of the selectable fields, other than name and namespace.
    pub fields: Box<[(&'static str, String)]>,
    /// The resource version in the watch cache.
    pub version: u64,
    /// The resource version in the sandbox.
    pub store_version: String,
    /// `metadata.uid`.
    pub uid: String,
}

impl CachedObject {
    fn new(id: ResourceId, mut value: Value, version: u64) -> Self {
        if id == ResourceId::PODS {
            crate::container_statuses::add(&mut value);
        }

        // An API server sends even an empty spec, and clients read it without a check.
        if id.get().kind == "Node" && value["spec"].is_null() {
            value["spec"] = serde_json::json!({});
        }

        let store_version = string_at(&value, "/metadata/resourceVersion").to_owned();
        let uid = string_at(&value, "/metadata/uid").to_owned();
        let labels = value.pointer("/metadata/labels").and_then(Value::as_object);
        let labels = labels
            .into_iter()
            .flatten()
            .map(|(key, label)| (Str::from(key.as_str()), Str::from(label.as_str().unwrap_or_default())))
            .collect();
        let fields = crate::filter::fields_of(id, &value).into();
        let key = key_of(&value);
        if let Some(metadata) = value.get_mut("metadata").and_then(Value::as_object_mut) {
            metadata.insert("resourceVersion".to_owned(), version.to_string().into());
        }
        let json = to_bytes(&value);
        Self { key, json, labels, fields, version, store_version, uid }
    }

    /// Parses the serialized object.
    pub fn to_value(&self) -> Value {
        serde_json::from_slice(&self.json).unwrap_or_default()
    }
}

/// A change to an object, as reported to watches.
#[derive(Clone, Debug, PartialEq)]
pub struct Change {
    /// The resource version of the change.
    pub version: u64,
    /// The previous object, or `None` if it was created.
    pub old: Option<Arc<CachedObject>>,
    /// The new object, or its last state if it was deleted.
    pub new: Arc<CachedObject>,
    /// Whether the object was deleted.
    pub is_deleted: bool,
}

#[derive(Debug, Default)]
struct ResourceCache {
    objects: BTreeMap<NamespacedName, Arc<CachedObject>>,
    log: VecDeque<Change>,
    /// The version up to which changes have been dropped from the log.
    compacted_version: u64,
}

#[derive(Debug)]
struct State {
    version: u64,
    /// The initial version. No earlier changes are available.
    start: u64,
    now: Time,
    resources: BTreeMap<ResourceId, ResourceCache>,
}

/// The watch cache from which clients read a sandbox.
#[derive(Debug)]
pub struct WatchCache {
    state: Mutex<State>,
    /// Publishes the latest resource version.
    version_updates: watch::Sender<u64>,
    /// Has a permit once a client has watched pods.
    pods_watched: Notify,
}

/// The result of a list request.
#[derive(Debug)]
pub struct ObjectList {
    /// The objects, sorted by key.
    pub objects: Vec<Arc<CachedObject>>,
    /// The resource version of the list.
    pub version: u64,
    /// Simulated time.
    pub now: Time,
}

/// The error for a resource version whose changes are no longer in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TooOld {
    /// The oldest version from which changes are available.
    pub oldest_version: u64,
}

impl WatchCache {
    /// Creates an empty cache whose resource versions start after `version`.
    pub fn new(version: u64, now: Time) -> Arc<Self> {
        let state = State { version, start: version, now, resources: BTreeMap::new() };
        Arc::new(Self {
            state: Mutex::new(state),
            version_updates: watch::Sender::new(version),
            pods_watched: Notify::new(),
        })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Subscribes to the latest resource version.
    pub(crate) fn version_updates(&self) -> watch::Receiver<u64> {
        self.version_updates.subscribe()
    }

    /// Waits until a client has watched pods, which a scheduler does when it is ready. Only one task may wait.
    pub async fn pods_watched(&self) {
        self.pods_watched.notified().await;
    }

    pub(crate) fn on_watch(&self, id: ResourceId) {
        if id == ResourceId::PODS {
            self.pods_watched.notify_one();
        }
    }

    /// Returns the simulated time.
    pub fn now(&self) -> Time {
        self.state().now
    }

    /// Returns the latest resource version.
    pub fn version(&self) -> u64 {
        self.state().version
    }

    /// Returns an object by key.
    pub fn get(&self, id: ResourceId, key: &NamespacedName) -> Option<Arc<CachedObject>> {
        self.state().resources.get(&id)?.objects.get(key).cloned()
    }

    /// Returns an object by key, or 404.
    pub(super) fn require(
        &self,
        id: ResourceId,
        key: &NamespacedName,
    ) -> Result<Arc<CachedObject>, StatusError> {
        self.get(id, key).ok_or_else(|| StatusError::not_found(id, &key.name))
    }

    /// Lists the objects of a resource in one namespace, or in all if `namespace` is `None`.
    pub fn list(&self, id: ResourceId, namespace: Option<&str>) -> ObjectList {
        let state = self.state();
        let objects = match (state.resources.get(&id), namespace) {
            (None, _) => Vec::new(),
            (Some(resource), None) => resource.objects.values().cloned().collect(),
            (Some(resource), Some(namespace)) => resource.in_namespace(namespace).cloned().collect(),
        };
        ObjectList { objects, version: state.version, now: state.now }
    }

    /// Returns a resource's changes after `version`, and the latest version.
    ///
    /// # Errors
    /// Returns an error if those changes are no longer in the log.
    pub fn changes_since(&self, id: ResourceId, version: u64) -> Result<(Vec<Change>, u64), TooOld> {
        let state = self.state();
        let resource = state.resources.get(&id);
        let oldest_version = resource.map_or(0, |resource| resource.compacted_version).max(state.start);
        if version < oldest_version {
            return Err(TooOld { oldest_version });
        }
        let Some(resource) = resource else { return Ok((Vec::new(), state.version)) };
        let from = resource.log.partition_point(|change| change.version <= version);
        Ok((resource.log.range(from..).cloned().collect(), state.version))
    }

    /// Applies changes atomically, and then notifies subscribers.
    pub fn change<T>(&self, change: impl FnOnce(&mut Changes<'_>) -> T) -> T {
        let mut state = self.state();
        let outcome = change(&mut Changes { state: &mut state });
        let version = state.version;
        drop(state);
        self.version_updates.send_if_modified(|published| std::mem::replace(published, version) != version);
        outcome
    }
}

/// An in-progress atomic update of the watch cache.
#[derive(Debug)]
pub struct Changes<'a> {
    state: &'a mut State,
}

impl Changes<'_> {
    /// Sets the simulated time.
    pub fn set_now(&mut self, now: Time) {
        self.state.now = now;
    }

    /// Returns an object by key.
    pub fn get(&self, id: ResourceId, key: &NamespacedName) -> Option<Arc<CachedObject>> {
        self.state.resources.get(&id)?.objects.get(key).cloned()
    }

    /// Returns the keys of a resource's objects in a namespace.
    pub fn keys_in(&self, id: ResourceId, namespace: &str) -> Vec<NamespacedName> {
        let Some(resource) = self.state.resources.get(&id) else { return Vec::new() };
        resource.in_namespace(namespace).map(|object| object.key.clone()).collect()
    }

    /// Returns the number of objects of a resource.
    pub fn count(&self, id: ResourceId) -> usize {
        self.state.resources.get(&id).map_or(0, |resource| resource.objects.len())
    }

    /// Returns the key of a resource's least recently written object.
    pub fn oldest(&self, id: ResourceId) -> Option<NamespacedName> {
        let objects = self.state.resources.get(&id)?.objects.values();
        objects.min_by_key(|object| object.version).map(|object| object.key.clone())
    }

    /// Returns whether a resource's objects match `values` by key, UID and sandbox version. `values`
    /// must be sorted by key.
    pub fn matches(&self, id: ResourceId, values: &[(NamespacedName, Arc<Value>)]) -> bool {
        let none = BTreeMap::new();
        let objects = self.state.resources.get(&id).map_or(&none, |resource| &resource.objects);
        objects.len() == values.len()
            && objects.values().zip(values).all(|(object, (key, value))| {
                let is = |pointer: &str, text: &str| value.pointer(pointer).is_some_and(|it| it == text);
                object.key == *key
                    && is("/metadata/resourceVersion", &object.store_version)
                    && is("/metadata/uid", &object.uid)
            })
    }

    /// Inserts or replaces an object under a new resource version.
    pub fn put(&mut self, id: ResourceId, value: Value) -> Arc<CachedObject> {
        self.state.version += 1;
        let version = self.state.version;
        let new = Arc::new(CachedObject::new(id, value, version));
        let resource = self.state.resources.entry(id).or_default();
        let old = resource.objects.insert(new.key.clone(), Arc::clone(&new));
        resource.append(Change { version, old, new: Arc::clone(&new), is_deleted: false });
        new
    }

    /// Removes an object under a new resource version.
    pub fn remove(&mut self, id: ResourceId, key: &NamespacedName) -> Option<Arc<CachedObject>> {
        let resource = self.state.resources.get_mut(&id)?;
        let old = resource.objects.remove(key)?;
        self.state.version += 1;
        let version = self.state.version;
        let new = Arc::new(CachedObject::new(id, old.to_value(), version));
        resource.append(Change { version, old: Some(old), new: Arc::clone(&new), is_deleted: true });
        Some(new)
    }

    /// Replaces all objects of a resource and clears its change log, so that earlier versions are too old.
    pub fn replace(&mut self, id: ResourceId, values: &[(NamespacedName, Arc<Value>)]) {
        let mut resource = ResourceCache::default();
        for (key, value) in values {
            self.state.version += 1;
            let object = CachedObject::new(id, Value::clone(value), self.state.version);
            resource.objects.insert(key.clone(), Arc::new(object));
        }
        self.state.version += 1;
        resource.compacted_version = self.state.version;
        self.state.resources.insert(id, resource);
    }
}

impl ResourceCache {
    fn in_namespace(&self, namespace: &str) -> impl Iterator<Item = &Arc<CachedObject>> {
        let from = self.objects.range(NamespacedName::new(namespace, "")..);
        from.take_while(move |(key, _)| &*key.namespace == namespace).map(|(_, object)| object)
    }

    fn append(&mut self, change: Change) {
        self.log.push_back(change);
        if self.log.len() > MAX_CHANGES
            && let Some(oldest) = self.log.pop_front()
        {
            self.compacted_version = oldest.version;
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn config_maps() -> ResourceId {
        ResourceId::of("", "configmaps").unwrap()
    }

    fn map(name: &str, store_version: u64) -> Value {
        json!({"metadata": {"name": name, "namespace": "a", "uid": name, "resourceVersion": store_version.to_string()}})
    }

    #[test]
    fn every_change_gets_a_new_resource_version() {
        let cache = WatchCache::new(100, Time::ZERO);
        let mut version_updates = cache.version_updates();
        let first = cache.change(|changes| changes.put(config_maps(), map("m", 1)));
        assert_eq!(first.version, 101);
        assert_eq!(first.to_value()["metadata"]["resourceVersion"], "101");
        cache.change(|changes| changes.put(config_maps(), map("m", 2)));
        cache.change(|changes| changes.remove(config_maps(), &NamespacedName::new("a", "m"))).unwrap();
        assert!(version_updates.has_changed().unwrap());
        assert_eq!(*version_updates.borrow_and_update(), 103);
        let (changes, version) = cache.changes_since(config_maps(), 101).unwrap();
        assert_eq!(version, 103);
        let reported: Vec<(u64, bool, bool)> =
            changes.iter().map(|change| (change.version, change.old.is_some(), change.is_deleted)).collect();
        assert_eq!(reported, [(102, true, false), (103, true, true)]);
        assert_eq!(changes[1].new.to_value()["metadata"]["resourceVersion"], "103");
    }

    #[test]
    fn versions_before_a_replace_are_too_old() {
        let cache = WatchCache::new(0, Time::ZERO);
        cache.change(|changes| changes.put(config_maps(), map("m", 7)));
        let key = NamespacedName::new("a", "n");
        let values = [(key.clone(), Arc::new(map("n", 3)))];
        cache.change(|changes| {
            assert!(!changes.matches(config_maps(), &values));
            changes.replace(config_maps(), &values);
            assert!(changes.matches(config_maps(), &values));
        });
        assert_eq!(cache.changes_since(config_maps(), 1), Err(TooOld { oldest_version: 3 }));
        let listed = cache.list(config_maps(), Some("a"));
        assert_eq!((listed.objects.len(), listed.version), (1, 3));
        assert!(cache.changes_since(config_maps(), 3).unwrap().0.is_empty());
        assert_eq!(cache.get(config_maps(), &key).unwrap().store_version, "3");
    }

    #[test]
    fn versions_before_the_start_are_too_old_even_without_objects() {
        let cache = WatchCache::new(100, Time::ZERO);
        assert_eq!(cache.changes_since(config_maps(), 5), Err(TooOld { oldest_version: 100 }));
        assert!(cache.changes_since(config_maps(), 100).unwrap().0.is_empty());
    }

    #[test]
    fn change_log_keeps_only_the_latest_changes() {
        let cache = WatchCache::new(0, Time::ZERO);
        for n in 0..=MAX_CHANGES as u64 {
            cache.change(|changes| changes.put(config_maps(), map("m", n)));
        }
        assert_eq!(cache.changes_since(config_maps(), 0), Err(TooOld { oldest_version: 1 }));
        assert_eq!(cache.changes_since(config_maps(), 1).unwrap().0.len(), MAX_CHANGES);
    }
}
