//! DRA state that persists across scheduling cycles: claims, slices, and the classes that back extended
//! resources.
//!
//! Follows `DefaultDRAManager` of `plugins/dynamicresources/dra_manager.go`, which DynamicResources and the
//! node resource plugins share. DeviceTaintRules are not implemented; their feature gate is off by default.

mod allocated;
mod claims;
mod classes;
mod node_selection;
mod slices;

pub use allocated::{
    AllocatedDevices, AllocatedState, ConsumedCapacity, DeviceId, PoolId, PoolUse, add_capacity,
};
pub use claims::{AssumeError, Claims, EXTENDED_RESOURCE_CLAIM_ANNOTATION};
pub use classes::{DeviceClasses, ExtendedResources};
pub use node_selection::{InvalidNodeSelector, device_matches, node_matches};
pub use slices::{DeviceSlices, IndexedSlice};

use std::sync::Arc;

use crate::config::{FeatureGates, Gate};
use crate::framework::resource::is_extended_resource_name;
use crate::framework::{PluginState, QueueUpdate};
use schedscope_api::objects::{DeviceClass, RESOURCE_DEVICE_CLASS_PREFIX};
use schedscope_api::{Digest, Digestible, Kind, Object, ObjectStore, TypedObject};
use schedscope_cel::SelectorCache;

/// The DRA state shared by plugins.
#[derive(Clone, Debug)]
pub struct DeviceState {
    /// The ResourceClaims.
    pub claims: Claims,
    /// The ResourceSlices.
    pub slices: Arc<DeviceSlices>,
    /// The DeviceClasses.
    pub classes: Arc<DeviceClasses>,
    /// The classes that back extended resources. Empty if DRAExtendedResource is disabled.
    pub extended_resources: Arc<ExtendedResources>,
    with_extended_resources: bool,
}

impl DeviceState {
    /// Creates the state for an empty cluster.
    pub fn new(gates: &FeatureGates) -> Self {
        Self {
            claims: Claims::new(gates.is_enabled(Gate::DRAConsumableCapacity)),
            slices: Arc::default(),
            classes: Arc::default(),
            extended_resources: Arc::default(),
            with_extended_resources: gates.is_enabled(Gate::DRAExtendedResource),
        }
    }
}

/// Creates a cache of compiled device selectors with the CEL features that the gates enable.
pub fn selector_cache(gates: &FeatureGates) -> SelectorCache {
    SelectorCache::new(schedscope_cel::Features {
        consumable_capacity: gates.is_enabled(Gate::DRAConsumableCapacity),
        list_type_attributes: gates.is_enabled(Gate::DRAListTypeAttributes),
    })
}

/// Whether a DeviceClass can back a resource with this name (`IsDRAExtendedResourceName`).
pub fn is_dra_extended_resource_name(resource: &str) -> bool {
    is_extended_resource_name(resource) || resource.starts_with(RESOURCE_DEVICE_CLASS_PREFIX)
}

impl Digestible for DeviceState {
    fn digest(&self, digest: &mut Digest) {
        // Slices and classes are derived from the objects.
        self.claims.digest(digest);
    }
}

impl PluginState for DeviceState {
    fn kinds(&self) -> &'static [Kind] {
        &[Kind::ResourceClaim, Kind::ResourceSlice, Kind::DeviceClass]
    }

    fn object_changed(&mut self, _: &ObjectStore, old: Option<&Object>, new: Option<&Object>) -> QueueUpdate {
        match old.or(new).map(Object::kind) {
            Some(Kind::ResourceClaim) => {
                return self.claims.changed(old.and_then(TypedObject::of), new.and_then(TypedObject::of));
            }
            Some(Kind::ResourceSlice) => {
                let slices = Arc::make_mut(&mut self.slices);
                if let Some(Object::ResourceSlice(old)) = old {
                    slices.remove(old);
                }
                if let Some(Object::ResourceSlice(new)) = new {
                    slices.insert(Arc::clone(new));
                }
            }
            Some(Kind::DeviceClass) => {
                let (old, new) = (old.and_then(DeviceClass::of), new.and_then(DeviceClass::of));
                let classes = Arc::make_mut(&mut self.classes);
                if let Some(old) = old {
                    classes.remove(&old.metadata.name);
                }
                if let Some(new) = new {
                    classes.insert(new.metadata.name.clone(), Arc::clone(new));
                }
                if self.with_extended_resources {
                    Arc::make_mut(&mut self.extended_resources).changed(old.map(AsRef::as_ref), new);
                }
            }
            _ => {}
        }
        QueueUpdate::AsReported
    }
}
