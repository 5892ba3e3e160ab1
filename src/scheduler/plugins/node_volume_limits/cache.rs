//! A cache of each node's volume usage, invalidated when an object that it depends on changes.
//!
//! Upstream computes the usage for every pod and node. Here a cycle recomputes it only for nodes whose pods,
//! claims, volumes, attachments or limits have changed since the previous one.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::attachments::Attachments;
use super::limits::{LimitCounts, limits};
use super::usage::{CountedVolume, Lookup, Migration, VolumeError, Volumes};
use crate::framework::saved::{StateWriter, Value};
use crate::framework::{NodeInfo, PluginState, PodsVersion, QueueUpdate};
use crate::plugins::helper::{ephemeral, volumes};
use schedscope_api::objects::{CSINode, Pod};
use schedscope_api::{Digest, Digestible, Kind, NamespacedName, Object, ObjectStore, SharedHashMap, Str};

/// A node's volume usage and limits, without the incoming pod.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct NodeUsage {
    /// The pods from which the usage was computed.
    pods: PodsVersion,
    pub(super) csi_node: Option<Arc<CSINode>>,
    pub(super) migration: Migration,
    /// The volume limit of each driver. Drivers without a limit are omitted.
    pub(super) limits: BTreeMap<Str, i64>,
    /// The volumes used by pods on the node, or the lookup error. Not computed if the node has no limits.
    pub(super) used: Result<Volumes, VolumeError>,
    /// The attached volumes that no pod on the node uses.
    pub(super) attached: Volumes,
    /// The number of used and attached volumes of each driver.
    pub(super) present: BTreeMap<Str, i64>,
    /// The claims and volumes that the usage depends on, whether or not they exist.
    claims: Vec<NamespacedName>,
    volumes: Vec<Str>,
}

/// Counts volumes by driver.
fn per_driver<'a>(drivers: impl IntoIterator<Item = &'a Str>) -> BTreeMap<Str, i64> {
    let mut counts = BTreeMap::new();
    for driver in drivers {
        *counts.entry(driver.clone()).or_default() += 1;
    }
    counts
}

/// Returns the PVC behind a pod volume, or `None` for an inline volume.
fn claim_of(pod: &Pod, counted: CountedVolume<'_>, volume_name: &str) -> Option<NamespacedName> {
    let namespace = pod.metadata.namespace.clone();
    match counted {
        CountedVolume::Claim(name) => Some(NamespacedName::new(namespace, name)),
        CountedVolume::Ephemeral => {
            Some(NamespacedName::new(namespace, ephemeral::claim_name(pod, volume_name)))
        }
        CountedVolume::Inline(_) => None,
    }
}

impl NodeUsage {
    /// Computes the usage of a node from scratch.
    pub(super) fn of(
        node: &NodeInfo,
        objects: &ObjectStore,
        attachments: &Attachments,
        portworx_is_opt_in: bool,
    ) -> Self {
        let csi_node = objects.csi_nodes.get(&NamespacedName::cluster(node.name().clone())).cloned();
        let mut usage = Self {
            pods: node.pods_version(),
            limits: csi_node.as_deref().map(limits).unwrap_or_default(),
            migration: Migration::of(csi_node.as_deref(), portworx_is_opt_in),
            csi_node,
            used: Ok(Volumes::new()),
            attached: Volumes::new(),
            present: BTreeMap::new(),
            claims: Vec::new(),
            volumes: Vec::new(),
        };

        if !usage.limits.is_empty() {
            usage.collect_volumes(node, objects, attachments);
        }
        usage
    }

    fn collect_volumes(&mut self, node: &NodeInfo, objects: &ObjectStore, attachments: &Attachments) {
        let lookup = Lookup { objects, migration: self.migration };
        let mut used = Volumes::new();
        let mut first_error = None;
        for pod in node.pods() {
            let counted = pod.pod.spec.volumes.iter();
            let counted = counted
                .filter_map(|volume| claim_of(&pod.pod, CountedVolume::of(volume)?, volumes::name(volume)));
            self.claims.extend(counted);
            if let Err(error) = lookup.add_existing(&pod.pod, &mut used) {
                first_error.get_or_insert(error);
            }
        }

        let claims = self.claims.iter().filter_map(|claim| objects.persistent_volume_claims.get(claim));
        self.volumes.extend(claims.map(|claim| claim.spec.volume_name.clone()));
        self.volumes.extend(attachments.volume_names(node.name(), objects).cloned());

        self.attached = attachments.volumes(node.name(), objects);
        // A volume counts once, however many pods use it.
        self.attached.retain(|name, _| !used.contains_key(name));
        self.present = per_driver(used.values().chain(self.attached.values()));
        self.used = first_error.map_or(Ok(used), Err);
    }
}

/// The state that the plugin keeps across scheduling cycles.
#[derive(Clone, Debug, Default)]
pub(super) struct UsageCache {
    pub(super) attachments: Attachments,
    pub(super) limits: LimitCounts,
    pub(super) by_node: SharedHashMap<Str, Arc<NodeUsage>>,
    /// The nodes whose cached usage depends on each claim or volume.
    by_claim: SharedHashMap<NamespacedName, Vec<Str>>,
    by_volume: SharedHashMap<Str, Vec<Str>>,
}

impl UsageCache {
    /// Returns the cached usage of a node if it was computed for exactly the node's current pods.
    pub(super) fn get(&self, node: &NodeInfo) -> Option<&Arc<NodeUsage>> {
        self.by_node.get(node.name()).filter(|usage| usage.pods.is_current_for(node))
    }

    pub(super) fn insert(&mut self, name: &Str, usage: Arc<NodeUsage>) {
        self.invalidate(name);
        for claim in &usage.claims {
            self.by_claim.entry(claim.clone()).or_default().push(name.clone());
        }
        for volume in &usage.volumes {
            self.by_volume.entry(volume.clone()).or_default().push(name.clone());
        }
        self.by_node.insert(name.clone(), usage);
    }

    fn invalidate(&mut self, node: &Str) {
        fn unlink<K: std::hash::Hash + Eq + Clone>(
            index: &mut SharedHashMap<K, Vec<Str>>,
            key: &K,
            node: &Str,
        ) {
            if let Some(nodes) = index.get_mut(key) {
                nodes.retain(|other| other != node);
                if nodes.is_empty() {
                    index.remove(key);
                }
            }
        }
        let Some(usage) = self.by_node.remove(node) else { return };
        usage.claims.iter().for_each(|claim| unlink(&mut self.by_claim, claim, node));
        usage.volumes.iter().for_each(|volume| unlink(&mut self.by_volume, volume, node));
    }

    fn changed(&mut self, object: &Object) {
        let nodes = match object {
            Object::VolumeAttachment(attachment) => vec![attachment.spec.node_name.clone()],
            Object::CSINode(node) => vec![node.metadata.name.clone()],
            Object::PersistentVolumeClaim(claim) => {
                self.by_claim.get(&claim.metadata.key()).cloned().unwrap_or_default()
            }
            Object::PersistentVolume(volume) => {
                self.by_volume.get(volume.name()).cloned().unwrap_or_default()
            }
            // A StorageClass may affect many claims and rarely changes, so the whole cache is cleared.
            _ => {
                self.by_node.clear();
                self.by_claim.clear();
                self.by_volume.clear();
                return;
            }
        };

        for node in &nodes {
            self.invalidate(node);
        }
    }
}

/// The state is derived from the objects, so the digest omits its contents.
impl Digestible for UsageCache {
    fn digest(&self, digest: &mut Digest) {
        digest.len(self.attachments.len());
    }
}

impl PluginState for UsageCache {
    const IS_CACHE: bool = true;

    fn save(&self, _: &mut StateWriter) -> Option<Value> {
        Some(Value::Null)
    }

    fn kinds(&self) -> &'static [Kind] {
        &[
            Kind::CSINode,
            Kind::PersistentVolume,
            Kind::PersistentVolumeClaim,
            Kind::StorageClass,
            Kind::VolumeAttachment,
        ]
    }

    fn object_changed(&mut self, _: &ObjectStore, old: Option<&Object>, new: Option<&Object>) -> QueueUpdate {
        self.attachments.changed(old, new);
        self.limits.changed(old, new);
        for object in old.into_iter().chain(new) {
            self.changed(object);
        }
        QueueUpdate::AsReported
    }
}
