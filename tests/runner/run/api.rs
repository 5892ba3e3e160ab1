//! The in-memory API of a scripted run. Writes behave like those of the reference implementation's fake API.
//!
//! It is simpler than the sandbox's API: a Binding is accepted in any pod state, deletes and patches match by
//! name only, and every write creates a new version even if nothing changes. A patch round-trips through
//! JSON, which truncates the object's timestamps to whole seconds.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::objects::{Condition, ObjectMeta, Pod, PodCondition, PodGroup};
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Kind, NamespacedName, Object, ObjectStore, Str, Time, Uid};
use schedscope_sandbox::store::admission::{PodLevelDefaulting, PriorityClasses, admit_spec};
use schedscope_sandbox::store::{ApiError, keep_status, not_found};
use schedscope_scheduler::framework::{ApiWrite, WriteVerb};
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::script::Graceful;

/// The stored objects and the undelivered watch events.
#[derive(Clone, Debug)]
pub(super) struct RunApi {
    pod_level: PodLevelDefaulting,
    objects: ObjectStore,
    events: Vec<WatchEvent>,
    version: u64,
    /// Number of times that each object name has been created.
    generations: BTreeMap<(Kind, NamespacedName), u32>,
}

impl RunApi {
    /// Creates an empty API.
    pub fn new(pod_level: PodLevelDefaulting) -> Self {
        Self {
            pod_level,
            objects: ObjectStore::default(),
            events: Vec::new(),
            version: 0,
            generations: BTreeMap::new(),
        }
    }

    /// Returns the current objects.
    pub fn objects(&self) -> &ObjectStore {
        &self.objects
    }

    /// Takes the watch events since the last call, in order.
    pub fn take_events(&mut self) -> Vec<WatchEvent> {
        std::mem::take(&mut self.events)
    }

    /// Creates or replaces an object. `has_status` is whether a claim's manifest sets a status.
    pub fn apply(
        &mut self,
        object: Object,
        has_status: bool,
        classes: &PriorityClasses<'_>,
        now: Time,
    ) -> Result<(), ApiError> {
        let mut object = admit_spec(object, classes, self.pod_level, now)?;
        let (kind, key) = (object.kind(), object.key());
        if matches!(&object, Object::Pod(pod) if pod.is_terminal()) {
            // The scheduler's watch excludes terminated pods, so it sees a deletion.
            self.remove(kind, &key);
            return Ok(());
        }
        let Some(old) = self.objects.get(kind, &key) else {
            self.create(object, now);
            return Ok(());
        };
        let metadata = object.metadata_mut();
        metadata.uid = old.metadata().uid.clone();
        metadata.creation_timestamp = old.metadata().creation_timestamp;
        self.write(keep_owned(&old, object, has_status));
        Ok(())
    }

    fn create(&mut self, mut object: Object, now: Time) {
        let (kind, key) = (object.kind(), object.key());
        let metadata = object.metadata_mut();
        if metadata.uid.is_empty() {
            let generations = self.generations.entry((kind, key.clone())).or_default();
            *generations += 1;
            let count = if *generations > 1 { format!("#{generations}") } else { String::new() };
            let name = format!("{}/{}/{}", kind.as_str().to_lowercase(), key.namespace, key.name);
            metadata.uid = Uid::from(format!("{name}{count}"));
        }
        metadata.creation_timestamp.get_or_insert(now);
        self.write(object);
    }

    /// Deletes an object immediately.
    pub fn delete(&mut self, kind: Kind, key: &NamespacedName) -> Result<(), ApiError> {
        if self.remove(kind, key) { Ok(()) } else { Err(not_found(kind, key)) }
    }

    /// Starts the graceful deletion of a pod. An unassigned pod is deleted immediately.
    pub fn terminate(&mut self, key: &NamespacedName, now: Time) -> Result<(), ApiError> {
        let mut pod = self.pod(key)?;
        if !pod.is_assigned() {
            return self.delete(Kind::Pod, key);
        }
        pod.metadata.deletion_timestamp = Some(now);
        self.write(pod.into());
        Ok(())
    }

    /// Evicts a pod.
    pub fn evict(&mut self, key: &NamespacedName, graceful: Graceful, now: Time) -> Result<(), ApiError> {
        match graceful {
            Graceful::Off => self.delete(Kind::Pod, key),
            Graceful::On | Graceful::For(_) => self.terminate(key, now),
        }
    }

    /// Binds a pod on behalf of another client.
    pub fn bind_elsewhere(&mut self, key: &NamespacedName, node: &str, now: Time) -> Result<(), ApiError> {
        let mut pod = self.pod(key)?;
        pod.spec.node_name = Str::from(node);
        pod.status.start_time = Some(now);
        self.write(pod.into());
        Ok(())
    }

    /// Applies a Binding.
    pub fn bind(&mut self, key: &NamespacedName, node: &Str, now: Time) -> Result<(), ApiError> {
        let mut pod = self.pod(key)?;
        pod.spec.node_name = node.clone();
        pod.status.nominated_node_name = Str::from("");
        pod.status.start_time.get_or_insert(now);
        self.write(pod.into());
        Ok(())
    }

    /// Patches a pod's condition fields and nominated node. An empty node name clears the nomination.
    pub fn patch_status(
        &mut self,
        key: &NamespacedName,
        condition: Option<&ConditionPatch>,
        nominated_node_name: Option<&Str>,
    ) -> Result<(), ApiError> {
        let mut pod = self.pod(key)?;
        if let Some(condition) = condition {
            condition.apply(&mut pod);
        }
        if let Some(node) = nominated_node_name {
            pod.status.nominated_node_name = node.clone();
        }
        truncate_times(&mut pod);
        self.write(pod.into());
        Ok(())
    }

    /// Sets a condition of a pod group.
    pub fn patch_group_status(
        &mut self,
        key: &NamespacedName,
        mut condition: Condition,
        now: Time,
    ) -> Result<(), ApiError> {
        let old = self.objects.pod_groups.get(key).ok_or_else(|| not_found(Kind::PodGroup, key))?;
        let mut group = PodGroup::clone(old);
        let conditions = &mut group.status.conditions;
        condition.last_transition_time = Some(now.truncate_to_second());
        match conditions.iter_mut().find(|existing| existing.type_ == condition.type_) {
            Some(existing) => *existing = condition,
            None => conditions.push(condition),
        }
        self.write(group.into());
        Ok(())
    }

    /// Returns the terminating pods whose grace period has expired, in byte order of `namespace/name`.
    pub fn expired_pods(&self, graceful: Graceful, now: Time) -> Vec<NamespacedName> {
        let Graceful::For(grace) = graceful else { return Vec::new() };
        let has_ended = |pod: &&Arc<Pod>| {
            let since = pod.metadata.deletion_timestamp.map(truncate_to_millis);
            since.is_some_and(|since| !grace.is_zero() && since + grace <= now)
        };
        let mut keys: Vec<NamespacedName> =
            self.objects.pods.values().filter(has_ended).map(|pod| pod.key()).collect();
        keys.sort_by_cached_key(ToString::to_string);
        keys
    }

    /// Executes a plugin's write.
    pub fn execute_write(&mut self, write: &ApiWrite, now: Time) -> Result<Object, ApiError> {
        let (kind, key) = (write.object.kind(), write.object.key());
        let find = |api: &Self| api.objects.get(kind, &key).ok_or_else(|| not_found(kind, &key));
        match write.verb {
            WriteVerb::Create => {
                let mut object = write.object.clone();
                if object.metadata().name.ends_with('-') {
                    // `generateName` is not implemented.
                    object.metadata_mut().name = Str::from("");
                }
                let key = object.key();
                self.create(object, now);
                self.objects.get(kind, &key).ok_or_else(|| not_found(kind, &key))
            }
            WriteVerb::Delete => {
                let old = find(self)?;
                self.remove(kind, &key);
                Ok(old)
            }
            WriteVerb::Update | WriteVerb::UpdateStatus => {
                find(self)?;
                self.write(write.object.clone());
                find(self)
            }
            WriteVerb::PatchStatus | WriteVerb::RemoveReservation => {
                self.write(patched(find(self)?, &write.object));
                find(self)
            }
        }
    }

    /// Returns whether the write is a patch of a pod's device statuses that changes nothing.
    pub fn is_empty_patch(&self, write: &ApiWrite) -> bool {
        let (WriteVerb::PatchStatus, Object::Pod(new)) = (write.verb, &write.object) else { return false };
        self.objects.pods.get(&new.key()).is_some_and(|old| {
            let (old, new) = (&old.status, &new.status);
            old.extended_resource_claim_status == new.extended_resource_claim_status
                && old.node_allocatable_resource_claim_statuses
                    == new.node_allocatable_resource_claim_statuses
        })
    }

    /// Returns a copy of a pod for modification.
    pub fn pod(&self, key: &NamespacedName) -> Result<Pod, ApiError> {
        self.objects.pods.get(key).map(|pod| Pod::clone(pod)).ok_or_else(|| not_found(Kind::Pod, key))
    }

    fn write(&mut self, mut object: Object) {
        self.version += 1;
        object.metadata_mut().resource_version = self.version.to_string();
        self.events.push(match self.objects.insert(object.clone()) {
            None => WatchEvent::Added(object),
            Some(old) => WatchEvent::Modified { old, new: object },
        });
    }

    fn remove(&mut self, kind: Kind, key: &NamespacedName) -> bool {
        let Some(object) = self.objects.remove(kind, key) else { return false };
        self.version += 1;
        self.events.push(WatchEvent::Deleted(object));
        true
    }
}

/// The changed fields of a pod condition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ConditionPatch {
    pub type_: String,
    pub status: Option<String>,
    pub reason: Option<String>,
    pub message: Option<String>,
    pub observed_generation: Option<i64>,
}

impl ConditionPatch {
    /// Computes the difference between `new` and the condition of the same type in `base`.
    pub fn between(base: &Pod, new: &PodCondition) -> Self {
        let none = PodCondition::default();
        let old = base.condition(&new.type_).unwrap_or(&none);
        let changed = |old: &String, new: &String| (old != new).then(|| new.clone());
        Self {
            type_: new.type_.clone(),
            status: changed(&old.status, &new.status),
            reason: changed(&old.reason, &new.reason),
            message: changed(&old.message, &new.message),
            observed_generation: (old.observed_generation != new.observed_generation)
                .then_some(new.observed_generation),
        }
    }

    fn apply(&self, pod: &mut Pod) {
        let conditions = &mut pod.status.conditions;
        let existing = conditions.iter().position(|condition| condition.type_ == self.type_);
        let index = existing.unwrap_or_else(|| {
            conditions.push(PodCondition { type_: self.type_.clone(), ..PodCondition::default() });
            conditions.len() - 1
        });
        let Some(condition) = conditions.get_mut(index) else { return };
        let set = |field: &mut String, new: &Option<String>| {
            if let Some(new) = new {
                field.clone_from(new);
            }
        };
        set(&mut condition.status, &self.status);
        set(&mut condition.reason, &self.reason);
        set(&mut condition.message, &self.message);
        if let Some(generation) = self.observed_generation {
            condition.observed_generation = generation;
        }
    }
}

/// Truncates a time to milliseconds.
pub(super) fn truncate_to_millis(time: Time) -> Time {
    Time::from_nanos(time.as_nanos() - time.as_nanos() % 1_000_000)
}

/// Truncates a pod's timestamps to whole seconds, as a JSON round trip does.
fn truncate_times(pod: &mut Pod) {
    let times = [
        &mut pod.metadata.creation_timestamp,
        &mut pod.metadata.deletion_timestamp,
        &mut pod.status.start_time,
    ];
    for time in times.into_iter().flatten() {
        *time = time.truncate_to_second();
    }
}

/// Applies a status patch: the removal of a claim's consumers, or the device-related status fields of a pod.
fn patched(mut object: Object, new: &Object) -> Object {
    match (&mut object, new) {
        (Object::Pod(pod), Object::Pod(new)) => {
            let pod = Arc::make_mut(pod);
            let (status, new) = (&mut pod.status, &new.status);
            status.extended_resource_claim_status.clone_from(&new.extended_resource_claim_status);
            status
                .node_allocatable_resource_claim_statuses
                .clone_from(&new.node_allocatable_resource_claim_statuses);
            truncate_times(pod);
        }
        (Object::ResourceClaim(claim), Object::ResourceClaim(new)) => {
            let claim = Arc::make_mut(claim);
            claim.status.reserved_for.retain(|it| !new.status.reserved_for.contains(it));
            if let Some(allocation) = &mut claim.status.allocation {
                let at = allocation.allocation_timestamp.map(Time::truncate_to_second);
                allocation.allocation_timestamp = at;
            }
        }
        (object, new) => *object = new.clone(),
    }
    object
}

/// Returns the claims in a manifest that set any status field, even an empty one such as `reservedFor: []`.
pub(super) fn claims_with_status(text: &str) -> BTreeSet<NamespacedName> {
    #[derive(Deserialize)]
    struct Document {
        #[serde(default)]
        kind: String,
        #[serde(default)]
        metadata: ObjectMeta,
        #[serde(default)]
        status: Option<BTreeMap<String, IgnoredAny>>,
    }
    let documents: Vec<Document> = serde_saphyr::from_multiple(text).unwrap_or_default();
    let claims = documents.into_iter().filter(|document| document.kind == Kind::ResourceClaim.as_str());
    let with_status = claims.filter(|claim| claim.status.as_ref().is_some_and(|status| !status.is_empty()));
    with_status
        .map(|claim| {
            let mut key = claim.metadata.key();
            if key.namespace.is_empty() {
                key.namespace = Str::from("default");
            }
            key
        })
        .collect()
}

/// Carries over the fields that a manifest cannot clear: a pod's node, deletion timestamp and omitted status
/// fields, and a claim's status if the manifest has none.
fn keep_owned(old: &Object, mut new: Object, has_status: bool) -> Object {
    if let (Object::ResourceClaim(old), Object::ResourceClaim(new)) = (old, &mut new)
        && !has_status
    {
        Arc::make_mut(new).status = old.status.clone();
    }
    let (Object::Pod(old), Object::Pod(new)) = (old, &new) else { return new };
    let mut pod = Pod::clone(new);
    if pod.spec.node_name.is_empty() {
        pod.spec.node_name = old.spec.node_name.clone();
    }
    pod.metadata.deletion_timestamp = pod.metadata.deletion_timestamp.or(old.metadata.deletion_timestamp);
    keep_status(&mut pod.status, &old.status);
    pod.into()
}
