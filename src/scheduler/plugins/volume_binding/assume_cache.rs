//! The assume cache: changes to volumes and claims that have not yet been observed from the API server.
//!
//! Follows `plugins/volumebinding/passive_assume_cache.go` and `assume_cache.go`. An assumed object overrides
//! the one reported by the watch as long as both have the same resource version. Each profile has its own
//! cache.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::framework::saved::{RestoreError, Saved, StateReader, StateWriter, Value, saved_struct};
use crate::framework::{PluginState, QueueUpdate};
use schedscope_api::objects::{ObjectMeta, PersistentVolume, PersistentVolumeClaim};
use schedscope_api::{Digest, Digestible, Kind, NamespacedName, Object, ObjectStore, Str, TypedObject};

use super::annotations::SELECTED_NODE;
use super::error::VolumeError;
use super::volumes::VolumeIndex;

/// An object that can be assumed.
pub(super) trait Assumable: TypedObject {
    fn metadata(&self) -> &ObjectMeta;
    /// Returns the object as last reported by the watch.
    fn reported<'a>(objects: &'a ObjectStore, key: &NamespacedName) -> Option<&'a Arc<Self>>;

    fn version(&self) -> &str {
        &self.metadata().resource_version
    }
}

impl Assumable for PersistentVolume {
    fn metadata(&self) -> &ObjectMeta {
        &self.metadata
    }
    fn reported<'a>(objects: &'a ObjectStore, key: &NamespacedName) -> Option<&'a Arc<Self>> {
        objects.persistent_volumes.get(key)
    }
}

impl Assumable for PersistentVolumeClaim {
    fn metadata(&self) -> &ObjectMeta {
        &self.metadata
    }
    fn reported<'a>(objects: &'a ObjectStore, key: &NamespacedName) -> Option<&'a Arc<Self>> {
        objects.persistent_volume_claims.get(key)
    }
}

/// Assumed objects of one kind by key.
#[derive(Clone, Debug)]
pub(super) struct AssumeCache<T>(BTreeMap<NamespacedName, Arc<T>>);

impl<T> Default for AssumeCache<T> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<T: Assumable> AssumeCache<T> {
    /// Returns the assumed version of the object if it is current, otherwise the reported one.
    fn latest<'a>(&'a self, reported: &'a Arc<T>) -> &'a Arc<T> {
        if self.0.is_empty() {
            return reported;
        }
        let assumed = self.0.get(&reported.metadata().key());
        assumed.filter(|assumed| assumed.version() == reported.version()).unwrap_or(reported)
    }

    /// Stores the object as assumed. Fails if it was deleted or its resource version changed.
    pub(super) fn assume(&mut self, objects: &ObjectStore, object: Arc<T>) -> Result<(), VolumeError> {
        let key = object.metadata().key();
        let reported = T::reported(objects, &key)
            .ok_or_else(|| VolumeError::NotFound { kind: T::KIND, key: key.clone() })?;
        if reported.version() != object.version() {
            let stored = reported.version().to_owned();
            let assumed = object.version().to_owned();
            return Err(VolumeError::OutOfSync { key, stored, assumed });
        }
        self.0.insert(key, object);
        Ok(())
    }

    /// Drops the assumed object if it has the same resource version.
    pub(super) fn restore(&mut self, object: &T) {
        let key = object.metadata().key();
        if self.0.get(&key).is_some_and(|assumed| assumed.version() == object.version()) {
            self.0.remove(&key);
        }
    }

    /// Drops an assumed object if a watch event deleted it or changed its resource version.
    fn may_expire(&mut self, key: &NamespacedName, new: Option<&T>) {
        let is_current = |assumed: &Arc<T>| {
            new.is_some_and(|new| new.metadata().key() == *key && new.version() == assumed.version())
        };
        if self.0.get(key).is_some_and(|assumed| !is_current(assumed)) {
            self.0.remove(key);
        }
    }

    fn digest(&self, digest: &mut Digest, add: impl Fn(&T, &mut Digest)) {
        digest.len(self.0.len());
        for (key, object) in &self.0 {
            digest.str(&key.namespace).str(&key.name).str(object.version());
            add(object, digest);
        }
    }
}

/// The assumed volumes and claims of one profile.
#[derive(Clone, Debug, Default)]
pub struct Assumed {
    pub(super) volumes: AssumeCache<PersistentVolume>,
    pub(super) claims: AssumeCache<PersistentVolumeClaim>,
}

impl Assumed {
    /// Returns the assumed version of the volume, or else the reported one.
    pub fn volume<'a>(&'a self, reported: &'a Arc<PersistentVolume>) -> &'a Arc<PersistentVolume> {
        self.volumes.latest(reported)
    }

    /// Returns the assumed version of the claim, or else the reported one. `None` if the claim does not
    /// exist.
    pub fn claim<'a>(
        &'a self,
        objects: &'a ObjectStore,
        key: &NamespacedName,
    ) -> Option<&'a Arc<PersistentVolumeClaim>> {
        objects.persistent_volume_claims.get(key).map(|reported| self.claims.latest(reported))
    }

    /// Whether nothing is assumed.
    pub fn is_empty(&self) -> bool {
        self.volumes.0.is_empty() && self.claims.0.is_empty()
    }

    /// Returns the volumes that are assumed to be bound, sorted by name.
    pub fn volumes(&self) -> impl Iterator<Item = &Arc<PersistentVolume>> {
        self.volumes.0.values()
    }

    /// Returns the claims that are assumed to have a selected node, sorted by key.
    pub fn claims(&self) -> impl Iterator<Item = &Arc<PersistentVolumeClaim>> {
        self.claims.0.values()
    }
}

/// The state that the plugin keeps across scheduling cycles.
#[derive(Clone, Debug, Default)]
pub struct VolumeState {
    /// The volumes and capacities reported by watches.
    pub(super) index: Arc<VolumeIndex>,
    assumed: BTreeMap<Str, Assumed>,
    empty: Assumed,
}

impl VolumeState {
    /// Returns the assume cache of a profile.
    pub fn assumed(&self, profile: &str) -> &Assumed {
        self.assumed.get(profile).unwrap_or(&self.empty)
    }

    /// Returns a mutable reference to the assume cache of a profile, creating it if needed.
    pub(crate) fn assumed_mut(&mut self, profile: &Str) -> &mut Assumed {
        self.assumed.entry(profile.clone()).or_default()
    }
}

impl<T> Saved for AssumeCache<T>
where
    Arc<T>: Saved,
{
    fn save(&self, writer: &mut StateWriter) -> Value {
        self.0.save(writer)
    }

    fn restore(saved: &Value, reader: &StateReader<'_>) -> Result<Self, RestoreError> {
        Saved::restore(saved, reader).map(Self)
    }
}

saved_struct!(Assumed { volumes, claims });

impl PluginState for VolumeState {
    fn save(&self, writer: &mut StateWriter) -> Option<Value> {
        Some(self.assumed.save(writer))
    }

    fn restore(&mut self, saved: &Value, reader: &StateReader<'_>) -> Result<(), RestoreError> {
        self.assumed = Saved::restore(saved, reader)?;
        Ok(())
    }

    fn kinds(&self) -> &'static [Kind] {
        &[Kind::PersistentVolume, Kind::PersistentVolumeClaim, Kind::CSIStorageCapacity, Kind::CSINode]
    }

    fn object_changed(&mut self, _: &ObjectStore, old: Option<&Object>, new: Option<&Object>) -> QueueUpdate {
        let Some(key) = new.or(old).map(Object::key) else { return QueueUpdate::AsReported };

        match old.or(new).map(Object::kind) {
            Some(Kind::PersistentVolume) => {
                let old = old.and_then(TypedObject::of);
                let new = new.and_then(TypedObject::of);
                Arc::make_mut(&mut self.index).put_volume(old.map(AsRef::as_ref), new);
                for assumed in self.assumed.values_mut() {
                    assumed.volumes.may_expire(&key, new.map(AsRef::as_ref));
                }
            }
            Some(Kind::PersistentVolumeClaim) => {
                let new = new.and_then(TypedObject::of).map(AsRef::as_ref);
                for assumed in self.assumed.values_mut() {
                    assumed.claims.may_expire(&key, new);
                }
            }
            Some(Kind::CSIStorageCapacity) => {
                let old = old.and_then(TypedObject::of).map(AsRef::as_ref);
                Arc::make_mut(&mut self.index).put_capacity(old, new.and_then(TypedObject::of));
            }
            Some(Kind::CSINode) => {
                let new = new.and_then(TypedObject::of).map(AsRef::as_ref);
                Arc::make_mut(&mut self.index).put_csi_node(&key.name, new);
            }
            _ => {}
        }
        QueueUpdate::AsReported
    }
}

impl Digestible for VolumeState {
    fn digest(&self, digest: &mut Digest) {
        let used = || self.assumed.iter().filter(|(_, assumed)| !assumed.is_empty());
        digest.len(used().count());
        for (profile, assumed) in used() {
            digest.str(profile);
            assumed.volumes.digest(digest, |volume, digest| {
                let claim = volume.spec.claim_ref.as_ref();
                digest.str(claim.map_or("", |claim| &claim.uid));
            });
            assumed.claims.digest(digest, |claim, digest| {
                digest.str(claim.metadata.annotations.get(SELECTED_NODE).map_or("", AsRef::as_ref));
            });
        }
    }
}
