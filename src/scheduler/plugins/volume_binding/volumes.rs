//! PersistentVolumes and CSIStorageCapacities with parsed selectors, indexed by StorageClass.
//!
//! Follows the class index of `plugins/volumebinding/assume_cache.go`, `CheckNodeAffinity` of
//! `component-helpers/storage/volume` and `tryTranslatePVToCSI` of `binder.go`. The index is derived from
//! watch events only; assumed objects are stored separately.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use super::error::{AffinityMismatch, VolumeError};
use crate::plugins::helper::csi_translation::{InTreePlugin, TranslationError, persistent_to_csi};
use schedscope_api::node_selector::ParsedNodeSelector;
use schedscope_api::objects::{
    CSINode, CSIStorageCapacity, Labels, MIGRATED_PLUGINS_ANNOTATION, NodeSelector, PersistentVolume,
};
use schedscope_api::{NamespacedName, Selector, Str};

/// The parsed node affinity of a volume: the nodes that can access it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VolumeAffinity(Option<ParsedNodeSelector>);

impl VolumeAffinity {
    fn new(selector: Option<&NodeSelector>) -> Self {
        Self(selector.map(|selector| ParsedNodeSelector::lenient(selector, "")))
    }

    /// Returns a label that the affinity requires on a node, with its allowed values, or `None` if there is
    /// no such label.
    pub fn required_label(&self) -> Option<(&str, &[Str])> {
        self.0.as_ref()?.required_label()
    }

    /// Checks that a node with these labels can access the volume (`CheckNodeAffinity`).
    ///
    /// # Errors
    /// Returns the reason if the labels do not match or the selector is invalid.
    pub fn check(&self, labels: &Labels) -> Result<(), AffinityMismatch> {
        let Some(selector) = &self.0 else { return Ok(()) };
        if selector.try_matches_labels(labels)? { Ok(()) } else { Err(AffinityMismatch::NoMatchingTerms) }
    }
}

/// The CSI translation of an in-tree volume whose plugin is migrated to CSI.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Migrated {
    plugin: InTreePlugin,
    affinity: Result<VolumeAffinity, TranslationError>,
}

/// A volume with its selectors parsed.
#[derive(Clone, Debug, PartialEq)]
pub struct ParsedVolume {
    /// The volume from the latest watch event.
    pub volume: Arc<PersistentVolume>,
    /// The volume's own node affinity, before any CSI translation.
    pub affinity: VolumeAffinity,
    migrated: Option<Migrated>,
}

impl ParsedVolume {
    fn new(volume: &Arc<PersistentVolume>) -> Self {
        let affinity = volume.spec.node_affinity.as_ref().and_then(|affinity| affinity.required.as_ref());
        let plugin = InTreePlugin::of_persistent(volume).filter(|plugin| plugin.is_migrated());
        let migrated = plugin.map(|plugin| Migrated {
            plugin,
            affinity: persistent_to_csi(volume)
                .map(|translated| VolumeAffinity::new(translated.node_affinity.as_ref())),
        });
        Self { volume: Arc::clone(volume), affinity: VolumeAffinity::new(affinity), migrated }
    }
}

/// A CSIStorageCapacity with its selector parsed.
#[derive(Clone, Debug, PartialEq)]
pub struct ParsedCapacity {
    pub capacity: Arc<CSIStorageCapacity>,
    /// The nodes that can access the storage. Matches no node if `nodeTopology` is unset or invalid.
    pub nodes: Selector,
}

/// The volumes and capacities of a cluster.
#[derive(Clone, Default)]
pub struct VolumeIndex {
    volumes: BTreeMap<Str, Arc<ParsedVolume>>,
    volumes_by_class: BTreeMap<Str, BTreeMap<Str, Arc<ParsedVolume>>>,
    capacities_by_class: BTreeMap<Str, BTreeMap<NamespacedName, Arc<ParsedCapacity>>>,
    pub migrated: MigratedPlugins,
}

/// The in-tree plugins that are migrated to CSI, by node name.
#[derive(Clone, Debug, Default)]
pub struct MigratedPlugins(Arc<BTreeMap<Str, Vec<InTreePlugin>>>);

impl MigratedPlugins {
    /// Returns the node affinity of the volume that applies on a node. If the volume's in-tree plugin is
    /// migrated to CSI on that node (`isPluginMigratedToCSIOnNode`), this is the affinity of the translated
    /// volume.
    ///
    /// # Errors
    /// Returns an error if the plugin is migrated on the node and the volume cannot be translated.
    pub(crate) fn node_affinity_on<'a>(
        &self,
        node_name: &str,
        volume: &'a ParsedVolume,
    ) -> Result<&'a VolumeAffinity, VolumeError> {
        let Some(migrated) = &volume.migrated else { return Ok(&volume.affinity) };
        if self.0.get(node_name).is_some_and(|plugins| plugins.contains(&migrated.plugin)) {
            return migrated.affinity.as_ref().map_err(|error| VolumeError::Translation(error.clone()));
        }
        Ok(&volume.affinity)
    }
}

/// Prints only the counts, to keep a dump of the cycle state readable.
impl fmt::Debug for VolumeIndex {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let capacities: usize = self.capacities_by_class.values().map(BTreeMap::len).sum();
        f.debug_struct("VolumeIndex")
            .field("volumes", &self.volumes.len())
            .field("capacities", &capacities)
            .finish()
    }
}

impl VolumeIndex {
    /// Adds, updates or removes a volume.
    pub(crate) fn put_volume(&mut self, old: Option<&PersistentVolume>, new: Option<&Arc<PersistentVolume>>) {
        if let Some(old) = old {
            self.volumes.remove(old.name());
            if let Some(volumes) = self.volumes_by_class.get_mut(old.class()) {
                volumes.remove(old.name());
                if volumes.is_empty() {
                    self.volumes_by_class.remove(old.class());
                }
            }
        }
        if let Some(new) = new {
            let parsed = Arc::new(ParsedVolume::new(new));
            let of_class = self.volumes_by_class.entry(new.class().clone()).or_default();
            of_class.insert(new.name().clone(), Arc::clone(&parsed));
            self.volumes.insert(new.name().clone(), parsed);
        }
    }

    /// Adds, updates or removes a CSIStorageCapacity.
    pub(crate) fn put_capacity(
        &mut self,
        old: Option<&CSIStorageCapacity>,
        new: Option<&Arc<CSIStorageCapacity>>,
    ) {
        if let Some(old) = old
            && let Some(capacities) = self.capacities_by_class.get_mut(&old.storage_class_name)
        {
            capacities.remove(&old.metadata.key());
            if capacities.is_empty() {
                self.capacities_by_class.remove(&old.storage_class_name);
            }
        }

        if let Some(new) = new {
            let nodes = Selector::from_label_selector(new.node_topology.as_ref()).unwrap_or_default();
            let parsed = ParsedCapacity { capacity: Arc::clone(new), nodes };
            let capacities = self.capacities_by_class.entry(new.storage_class_name.clone()).or_default();
            capacities.insert(new.metadata.key(), Arc::new(parsed));
        }
    }

    /// Updates a node's migrated plugins from its CSINode. `new` is `None` if the CSINode was deleted.
    pub(crate) fn put_csi_node(&mut self, name: &Str, new: Option<&CSINode>) {
        let annotation = new.and_then(|node| node.metadata.annotations.get(MIGRATED_PLUGINS_ANNOTATION));
        let plugins = annotation.into_iter().flat_map(|names| names.split(','));
        let plugins: Vec<InTreePlugin> = plugins.filter_map(InTreePlugin::by_name).collect();
        let by_node = Arc::make_mut(&mut self.migrated.0);
        if plugins.is_empty() {
            by_node.remove(name);
        } else {
            by_node.insert(name.clone(), plugins);
        }
    }

    /// Returns the volume with the given name.
    pub fn volume(&self, name: &str) -> Option<&Arc<ParsedVolume>> {
        self.volumes.get(name)
    }

    /// Returns the volumes of a class, sorted by name. Upstream lists them in Go map order.
    pub fn of_class(&self, class: &str) -> impl Iterator<Item = &Arc<ParsedVolume>> {
        self.volumes_by_class.get(class).into_iter().flat_map(BTreeMap::values)
    }

    /// Returns the capacities of a class, sorted by namespace and name. Upstream lists them in Go map order.
    pub fn capacities(&self, class: &str) -> impl Iterator<Item = &Arc<ParsedCapacity>> {
        self.capacities_by_class.get(class).into_iter().flat_map(BTreeMap::values)
    }
}
