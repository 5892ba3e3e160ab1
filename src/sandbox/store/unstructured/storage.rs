//! Storage for unstructured objects.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde_json::{Map, Value};

use schedscope_api::{Kind, NamespacedName, Object};

use super::fields::set_metadata;
use super::merge::three_way_merge;
use crate::store::resources::ResourceId;

/// A change to an unstructured object that has no projection. Other changes are reported as a
/// [`WatchEvent`](schedscope_api::watch::WatchEvent).
#[derive(Clone, Debug, PartialEq)]
pub struct UnstructuredChange {
    /// The object's resource.
    pub resource: ResourceId,
    /// The object's namespace and name.
    pub key: NamespacedName,
    /// The object before the change; `None` if it was created.
    pub old: Option<Arc<Value>>,
    /// The object after the change; `None` if it was deleted.
    pub new: Option<Arc<Value>>,
}

/// Unstructured objects by resource and key.
#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::store) struct UnstructuredStore {
    objects: BTreeMap<ResourceId, BTreeMap<NamespacedName, Arc<Value>>>,
    /// Number of deleted objects per resource and name.
    deletions: BTreeMap<(ResourceId, NamespacedName), u32>,
    /// Changes that have not been drained yet.
    pub changes: Vec<UnstructuredChange>,
    /// Terminal pods, which exist only in unstructured form.
    pub terminal_pods: BTreeSet<NamespacedName>,
}

impl UnstructuredStore {
    pub fn get(&self, id: ResourceId, key: &NamespacedName) -> Option<&Arc<Value>> {
        self.objects.get(&id)?.get(key)
    }

    /// Returns the objects of a resource that exist only in unstructured form, sorted by key.
    pub(crate) fn without_projection(
        &self,
        id: ResourceId,
    ) -> impl Iterator<Item = (&NamespacedName, &Arc<Value>)> {
        let objects = self.objects.get(&id).into_iter().flatten();
        objects.filter(move |(key, _)| self.projection_kind(id, key).is_none())
    }

    /// Returns the kind of an object's projection; `None` for a terminal pod or a resource without one.
    pub(crate) fn projection_kind(&self, id: ResourceId, key: &NamespacedName) -> Option<Kind> {
        if id == ResourceId::PODS && self.terminal_pods.contains(key) {
            return None;
        }
        id.get().projection
    }

    /// Stores an object without recording a change. Returns the object that it replaces.
    pub fn insert(&mut self, id: ResourceId, key: NamespacedName, value: Arc<Value>) -> Option<Arc<Value>> {
        self.objects.entry(id).or_default().insert(key, value)
    }

    /// Stores an object with the given resourceVersion and records the change.
    pub fn write(
        &mut self,
        id: ResourceId,
        key: NamespacedName,
        mut value: Value,
        version: u64,
    ) -> Arc<Value> {
        set_metadata(&mut value, "resourceVersion", version.to_string());
        let new = Arc::new(value);
        let old = self.insert(id, key.clone(), Arc::clone(&new));
        self.changes.push(UnstructuredChange { resource: id, key, old, new: Some(Arc::clone(&new)) });
        new
    }

    /// Removes an object and records the change.
    pub fn remove(&mut self, id: ResourceId, key: &NamespacedName) {
        let old = self.take(id, key);
        *self.deletions.entry((id, key.clone())).or_default() += 1;
        self.changes.push(UnstructuredChange { resource: id, key: key.clone(), old, new: None });
    }

    /// Drops the unstructured form of an object whose projection was removed.
    pub fn forget(&mut self, kind: Kind, key: &NamespacedName) {
        if let Some(id) = self.resource_of(kind) {
            self.take(id, key);
        }
    }

    /// Returns the UID for a new object.
    pub(crate) fn next_uid(&self, id: ResourceId, key: &NamespacedName) -> String {
        generate_uid(id.get().kind, key, self.deletions.get(&(id, key.clone())))
    }

    /// Returns the unstructured form of a projection: the stored object with later changes merged in.
    pub(crate) fn merge_projection(&self, object: &Object) -> Value {
        let kind = object.kind();
        let current = to_json(object);
        let Some(stored) = self.resource_of(kind).and_then(|id| self.get(id, &object.key())) else {
            let mut value = Map::new();
            value.insert("apiVersion".to_owned(), kind.api_version().into());
            value.insert("kind".to_owned(), kind.as_str().into());
            if let Value::Object(fields) = current {
                value.extend(fields);
            }
            return Value::Object(value);
        };
        match Object::from_json(kind, stored) {
            Ok(original) => three_way_merge(stored, &to_json(&original), &current),
            Err(_) => current,
        }
    }

    /// Returns the resource of a kind, skipping the search if nothing is stored.
    fn resource_of(&self, kind: Kind) -> Option<ResourceId> {
        if self.objects.is_empty() { None } else { ResourceId::from_projection_kind(kind) }
    }

    fn take(&mut self, id: ResourceId, key: &NamespacedName) -> Option<Arc<Value>> {
        if id == ResourceId::PODS {
            self.terminal_pods.remove(key);
        }
        self.objects.get_mut(&id)?.remove(key)
    }
}

/// Generates a UID such as `pod/shop/web`, or `pod/shop/web#2` if one object with that name was deleted.
pub(in crate::store) fn generate_uid(kind: &str, key: &NamespacedName, deletions: Option<&u32>) -> String {
    let suffix = deletions.map(|count| format!("#{}", count + 1)).unwrap_or_default();
    [&kind.to_lowercase(), "/", &key.namespace, "/", &key.name, &suffix].concat()
}

fn to_json(object: &Object) -> Value {
    object.to_json().unwrap_or_default()
}
