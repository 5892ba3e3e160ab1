//! DRA state that persists across scheduling cycles: claims, slices, and the classes that back extended
//! resources.
//!
//! Follows `DefaultDRAManager` of `plugins/dynamicresources/dra_manager.go`, which DynamicResources and the
//! node resource plugins share.

mod allocated;
mod claims;
mod classes;
mod node_selection;
mod slices;
mod taint_rules;

pub use allocated::{
    AllocatedDevices, AllocatedState, ConsumedCapacity, DeviceId, PoolId, PoolUse, add_capacity,
};
pub use claims::{AssumeError, Claims, EXTENDED_RESOURCE_CLAIM_ANNOTATION};
pub use classes::{DeviceClasses, ExtendedResources};
pub use node_selection::{
    InvalidNodeSelector, can_skip_operations, device_matches, node_matches, supports_allocation,
};
pub use slices::{DeviceSlices, IndexedSlice};
pub use taint_rules::TaintRules;

use std::sync::Arc;

use crate::config::{Behavior, FeatureGates, Gate};
use crate::framework::resource::is_extended_resource_name;
use crate::framework::saved::{RestoreError, StateReader, StateWriter, Value, save_fields, with_field};
use crate::framework::{ObjectChange, PluginState, QueueUpdate};
use schedscope_api::objects::{DeviceClass, DeviceTaintRule, RESOURCE_DEVICE_CLASS_PREFIX};
use schedscope_api::{Digest, Digestible, Kind, Object, ObjectStore, TypedObject};
use schedscope_cel::SelectorCache;

/// The DRA state shared by plugins.
#[derive(Clone, Debug)]
pub struct DeviceState {
    /// The ResourceClaims.
    pub claims: Claims,
    /// The ResourceSlices, with the taints of the DeviceTaintRules.
    pub slices: Arc<DeviceSlices>,
    /// The DeviceClasses.
    pub classes: Arc<DeviceClasses>,
    /// The classes that back extended resources. Empty if DRAExtendedResource is disabled.
    pub extended_resources: Arc<ExtendedResources>,
    /// The feature gates and the release.
    pub gates: FeatureGates,
}

impl DeviceState {
    /// Creates the state for an empty cluster.
    pub fn new(gates: &FeatureGates) -> Self {
        Self {
            claims: Claims::new(gates.is_enabled(Gate::DRAConsumableCapacity)),
            slices: Arc::default(),
            classes: Arc::default(),
            extended_resources: Arc::default(),
            gates: *gates,
        }
    }

    /// Returns the devices that are not free for an allocation.
    pub(crate) fn allocated(&self, objects: &ObjectStore) -> AllocatedState {
        let mut state = self.claims.allocated_state();

        // A claim stays in flight after its allocation is written, and older releases count its shares twice.
        if self.gates.has(Behavior::ShareAccountingFixes) {
            for (_, claim) in
                self.claims.in_flight().filter(|(_, claim)| self.claims.is_written(objects, claim))
            {
                Arc::make_mut(&mut state.in_flight).remove(claim, true);
            }
        }
        state
    }

    /// Applies the rules again to the slices that the old or new version of a rule selects. Returns the slices that
    /// change.
    fn rule_changed(&mut self, objects: &ObjectStore, versions: [Option<&Object>; 2]) -> Vec<ObjectChange> {
        let versions = versions.into_iter().flatten().filter_map(DeviceTaintRule::of);
        let mut changes = Vec::new();
        for slice in objects.resource_slices.values() {
            if !versions.clone().any(|rule| taint_rules::affects(rule, slice, &self.gates)) {
                continue;
            }
            let slices = Arc::make_mut(&mut self.slices);
            let old = slices.get(slice).cloned();
            slices.insert(slice, TaintRules::of(slice, objects, &self.gates));
            let new = slices.get(slice).cloned();
            if old != new {
                changes.push((old.map(Object::from), new.map(Object::from)));
            }
        }
        changes
    }
}

/// Creates a cache of compiled device selectors with the CEL features that the gates enable.
pub(crate) fn selector_cache(gates: &FeatureGates) -> SelectorCache {
    SelectorCache::new(schedscope_cel::Features {
        consumable_capacity: gates.is_enabled(Gate::DRAConsumableCapacity),
        list_type_attributes: gates.is_enabled(Gate::DRAListTypeAttributes),
    })
}

/// Whether a DeviceClass can back a resource with this name (`IsDRAExtendedResourceName`).
pub(crate) fn is_dra_extended_resource_name(resource: &str) -> bool {
    is_extended_resource_name(resource) || resource.starts_with(RESOURCE_DEVICE_CLASS_PREFIX)
}

impl Digestible for DeviceState {
    fn digest(&self, digest: &mut Digest) {
        // Slices and classes are derived from the objects.
        self.claims.digest(digest);
    }
}

impl PluginState for DeviceState {
    fn save(&self, writer: &mut StateWriter) -> Option<Value> {
        let mut saved = save_fields!(writer; extended_resources: *self.extended_resources);
        saved["claims"] = self.claims.save_state(writer);
        Some(saved)
    }

    fn restore(&mut self, saved: &Value, reader: &StateReader<'_>) -> Result<(), RestoreError> {
        self.extended_resources = Arc::new(reader.field(saved, "extended_resources")?);
        with_field(saved, "claims", |saved| self.claims.restore_state(saved, reader))
    }

    fn kinds(&self) -> &'static [Kind] {
        &[Kind::ResourceClaim, Kind::ResourceSlice, Kind::DeviceClass, Kind::DeviceTaintRule]
    }

    fn object_changed(
        &mut self,
        objects: &ObjectStore,
        old: Option<&Object>,
        new: Option<&Object>,
    ) -> QueueUpdate {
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
                    slices.insert(new, TaintRules::of(new, objects, &self.gates));
                }
            }
            Some(Kind::DeviceTaintRule) => {
                return QueueUpdate::Instead(self.rule_changed(objects, [old, new]));
            }
            Some(Kind::DeviceClass) => {
                let old = old.and_then(DeviceClass::of);
                let new = new.and_then(DeviceClass::of);

                let classes = Arc::make_mut(&mut self.classes);
                if let Some(old) = old {
                    classes.remove(&old.metadata.name);
                }
                if let Some(new) = new {
                    classes.insert(new.metadata.name.clone(), Arc::clone(new));
                }

                if self.gates.is_enabled(Gate::DRAExtendedResource) {
                    let resources = Arc::make_mut(&mut self.extended_resources);
                    if self.gates.has(Behavior::NewestDeviceClassWins) {
                        *resources = ExtendedResources::by_precedence(classes);
                    } else if self.gates.has(Behavior::ExtendedResourceParity) {
                        resources.changed(old.map(AsRef::as_ref), new);
                    } else {
                        *resources = ExtendedResources::explicit_only(classes);
                    }
                }
            }
            _ => {}
        }
        QueueUpdate::AsReported
    }
}
