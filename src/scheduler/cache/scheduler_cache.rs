//! The `Cache` type: node and pod updates, assumed pods and snapshots.
//!
//! The cache changes with every watch event, but a scheduling cycle needs a view that stays the same, which is the
//! snapshot. Copying all nodes for each cycle would take longer than the cycle, although usually only one node has
//! changed.
//!
//! So every change advances a counter, the *generation*, and files the changed node under the new number. A
//! snapshot stores the generation that it has reached, and its update copies only the nodes with a higher one. A
//! copy shares its `NodeInfo` with the cache until that node changes again.
//!
//! A pod is *assumed* from the selection of its node until the watch reports it there. It counts against the node
//! like a bound pod, so that the next cycle can start without waiting for the API server.
//!
//! # Example
//!
//! The snapshot is at generation 7. A pod is assumed on `a` (8), a pod is deleted from `b` (9), and the watch
//! confirms the first pod, which removes it from `a` and adds it again (11). The index now has `b` at 9 and `a` at
//! 11, so the update copies two nodes.
//!
//! # Invariants
//!
//! - Every change of a node or its pods goes through `change_node`, and each entry is in `by_generation` exactly
//!   once.
//! - An updated snapshot has the same nodes and pods as one that is built from nothing.
//! - Pods and nodes come from different watches, so a pod can arrive before its node or leave after it. Such an
//!   entry has no node object, and is in no snapshot.
//!
//! Mirrors `pkg/scheduler/backend/cache/cache.go`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

use rustc_hash::FxHashMap;

use crate::framework::saved::{
    RestoreError, StateReader, StateWriter, Value, save_all, save_fields, saved_struct, with_field,
};
use crate::framework::{Evaluation, NodeInfo, PodInfo, Snapshot};
use schedscope_api::objects::{Node, Pod};
use schedscope_api::{Digest, Digestible, NamespacedName, SharedHashMap, SharedMap, Str, Uid};

use super::image_states::ImageStates;
use super::node_tree::NodeTree;

/// An error from a cache operation. The cache is left unchanged.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum CacheError {
    #[error("cannot get cache key for pod with empty UID")]
    EmptyUid,
    #[error("pod {uid}({pod}) is in the cache, so can't be assumed")]
    AlreadyInCache { uid: Uid, pod: NamespacedName },
    #[error("pod {uid}({pod}) was already in added state")]
    AlreadyAdded { uid: Uid, pod: NamespacedName },
    #[error("pod {uid}({pod}) was assumed on {assumed} but assigned to {assigned}")]
    AssumedElsewhere { uid: Uid, pod: NamespacedName, assumed: Str, assigned: Str },
    #[error("pod {uid}({pod}) wasn't assumed so cannot be forgotten")]
    NotAssumed { uid: Uid, pod: NamespacedName },
    #[error("pod {uid}({pod}) is not added to scheduler cache, so cannot be updated")]
    UpdateOfUnknown { uid: Uid, pod: NamespacedName },
    #[error("assumed pod {uid}({pod}) should not be updated")]
    UpdateOfAssumed { uid: Uid, pod: NamespacedName },
    #[error("pod {uid}({pod}) is not found in scheduler cache, so cannot be removed from it")]
    RemovalOfUnknown { uid: Uid, pod: NamespacedName },
    #[error("pod {uid}({pod}) does not exist in scheduler cache")]
    UnknownPod { uid: Uid, pod: NamespacedName },
    #[error("node {name} is not found")]
    UnknownNode { name: Str },
}

/// The cache entry of a node, or of a node name that only pods refer to.
#[derive(Clone, Debug)]
struct CachedNode {
    info: Arc<NodeInfo>,
    /// The cache generation of the entry's last change.
    generation: u64,
    /// The version of the image counts in `info`, or `None` if the node's images have changed since.
    image_version: Option<u64>,
    /// The digest of `info`, computed lazily and reset on every change.
    digest: OnceLock<u64>,
}

saved_struct!(CachedNode { info, generation, image_version; digest: OnceLock::new() });

impl CachedNode {
    fn digest(&self) -> u64 {
        *self.digest.get_or_init(|| {
            let mut digest = Digest::new();
            let node = self.info.node();
            digest.bool(node.is_some());
            digest.str(node.map_or("", |node| &node.metadata.uid));
            digest.str(node.map_or("", |node| &node.metadata.resource_version));
            digest.len(self.info.pods().len());
            for pod_info in self.info.pods() {
                digest.str(pod_info.uid()).str(&pod_info.pod.metadata.resource_version);
            }
            digest.finish()
        })
    }
}

/// An update of a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SnapshotUpdate {
    /// The generation of the snapshot before the update. The nodes with a higher one were copied.
    pub previous_generation: u64,
    /// Number of nodes that were copied.
    pub n_copied: usize,
}

/// The scheduler cache. Clones are cheap and copy on write.
#[derive(Clone, Debug, Default)]
pub struct Cache {
    nodes: SharedHashMap<Str, CachedNode>,
    /// The keys of `nodes`, sorted.
    names: Arc<BTreeSet<Str>>,
    /// Node names by the generation of their last change, for incremental snapshot updates.
    by_generation: SharedMap<u64, Str>,
    generation: u64,
    tree: Arc<NodeTree>,
    images: Arc<ImageStates>,
    pods: SharedHashMap<Uid, Arc<PodInfo>>,
    assumed: BTreeSet<Uid>,
    /// `Some` between [`Cache::prepare_snapshot`] and the first update. The value is whether the order of the nodes or
    /// their images have changed since the snapshot was prepared.
    has_prepared_stale_nodes: Option<bool>,
    /// Kept for display, and not saved.
    last_update: Option<SnapshotUpdate>,
}

impl Cache {
    /// Adds or updates a node (`AddNode`, `UpdateNode`) and returns its `NodeInfo`, which includes pods that were
    /// added before the node.
    pub(crate) fn put_node(&mut self, node: Arc<Node>) -> Arc<NodeInfo> {
        let name = node.name().clone();
        let old = self.nodes.get(&name).and_then(|entry| entry.info.node()).cloned();

        let changes_images = !old.as_ref().is_some_and(|old| self.images.is_unchanged_by(old, &node));
        if changes_images {
            self.note_node_change();
            let images = Arc::make_mut(&mut self.images);
            if let Some(old) = &old {
                images.remove_node(old);
            }
            images.add_node(&node);
        }

        if !self.tree.has(&node) {
            self.note_node_change();
            Arc::make_mut(&mut self.tree).append(&node);
        }

        let entry = self.change_node(&name, |info| info.set_node(node));
        if changes_images {
            entry.image_version = None;
        }
        Arc::clone(&entry.info)
    }

    /// Removes a node (`RemoveNode`). Its entry is kept while it has pods, because their delete events may
    /// arrive later; such an entry is excluded from snapshots.
    ///
    /// # Errors
    /// Returns an error if the node is not in the cache.
    pub(crate) fn remove_node(&mut self, node: &Node) -> Result<(), CacheError> {
        let name = node.name();
        let Some(old) = self.nodes.get(name).and_then(|entry| entry.info.node()).map(Arc::clone) else {
            return Err(CacheError::UnknownNode { name: name.clone() });
        };
        self.note_node_change();
        Arc::make_mut(&mut self.images).remove_node(&old);
        Arc::make_mut(&mut self.tree).remove(name);
        self.change_node(name, NodeInfo::remove_node);
        self.drop_if_unused(name);
        Ok(())
    }

    /// Adds a bound pod (`AddPod`). This confirms an assumed pod, which may have been bound to a different
    /// node.
    ///
    /// # Errors
    /// Returns an error if the pod is already in the cache and is not assumed.
    pub fn add_pod(&mut self, pod_info: Arc<PodInfo>) -> Result<(), CacheError> {
        let uid = pod_uid(&pod_info.pod)?;
        match self.pods.get(uid).map(Arc::clone) {
            None => {}
            Some(assumed) if self.assumed.contains(uid) => self.remove_pod_from_node(&assumed.pod),
            Some(_) => {
                return Err(CacheError::AlreadyAdded { uid: uid.clone(), pod: pod_info.pod.key() });
            }
        }
        self.add_pod_to_node(pod_info);
        Ok(())
    }

    /// Like [`Self::add_pod`] for each pod, but changes each node once. None of the pods may be assumed. Returns the
    /// errors for the pods that were not added.
    pub(crate) fn add_pods(&mut self, pods: Vec<Arc<PodInfo>>) -> Vec<CacheError> {
        let mut errors = Vec::new();
        let mut generation = self.generation;

        // Each node's pods, with the generation before the last of them.
        let mut by_node: FxHashMap<Str, (u64, Vec<Arc<PodInfo>>)> = FxHashMap::default();
        for info in pods {
            let uid = info.uid();
            if uid.is_empty() {
                errors.push(CacheError::EmptyUid);
            } else if let Some(first) = self.pods.insert(uid.clone(), Arc::clone(&info)) {
                self.pods.insert(uid.clone(), first);
                errors.push(CacheError::AlreadyAdded { uid: uid.clone(), pod: info.pod.key() });
            } else {
                let (previous, pods) = by_node.entry(info.pod.spec.node_name.clone()).or_default();
                *previous = generation;
                generation += 1;
                pods.push(info);
            }
        }

        // Each node ends with the generation that it would have if the pods were added one by one.
        let mut nodes = Vec::from_iter(by_node);
        nodes.sort_unstable_by_key(|(_, (previous, _))| *previous);
        for (name, (previous, pods)) in nodes {
            self.generation = previous;
            self.change_node(&name, |info| info.add_pods(pods));
        }
        errors
    }

    /// Updates a bound pod (`UpdatePod`).
    ///
    /// # Errors
    /// Returns an error if the pod is not in the cache or is only assumed. An assumed pod must be added
    /// first.
    pub fn update_pod(&mut self, old: &Pod, new: Arc<PodInfo>) -> Result<(), CacheError> {
        let uid = pod_uid(old)?;
        let Some(cached) = self.pods.get(uid).map(Arc::clone) else {
            return Err(CacheError::UpdateOfUnknown { uid: uid.clone(), pod: old.key() });
        };
        if self.assumed.contains(uid) {
            return Err(CacheError::UpdateOfAssumed { uid: uid.clone(), pod: old.key() });
        }
        // DIVERGES: kube-scheduler exits if the pod was on another node. Here the cache follows the watch.
        self.remove_pod_from_node(&cached.pod);
        self.add_pod_to_node(new);
        Ok(())
    }

    /// Removes a pod from its node (`RemovePod`).
    ///
    /// # Errors
    /// Returns an error if the pod is not in the cache.
    pub fn remove_pod(&mut self, pod: &Pod) -> Result<(), CacheError> {
        let uid = pod_uid(pod)?;
        let Some(cached) = self.pods.get(uid).map(Arc::clone) else {
            return Err(CacheError::RemovalOfUnknown { uid: uid.clone(), pod: pod.key() });
        };
        // DIVERGES: kube-scheduler exits if the pod was on another node. Here the cache follows the watch.
        self.remove_pod_from_node(&cached.pod);
        Ok(())
    }

    /// Assumes a pod on the node in its `spec.nodeName` (`AssumePod`), so that it counts against that node
    /// before it is bound.
    ///
    /// # Errors
    /// Returns an error if the pod is already in the cache.
    pub(crate) fn assume_pod(&mut self, pod_info: Arc<PodInfo>) -> Result<(), CacheError> {
        let uid = pod_uid(&pod_info.pod)?.clone();
        if self.pods.contains_key(&uid) {
            return Err(CacheError::AlreadyInCache { uid, pod: pod_info.pod.key() });
        }
        self.add_pod_to_node(pod_info);
        self.assumed.insert(uid);
        Ok(())
    }

    /// Removes an assumed pod that will not be bound (`ForgetPod`). Succeeds if the pod is no longer in the
    /// cache.
    ///
    /// # Errors
    /// Returns an error if the cached pod is not assumed or is on a different node.
    pub fn forget_pod(&mut self, pod: &Pod) -> Result<(), CacheError> {
        let uid = pod_uid(pod)?;
        let Some(cached) = self.pods.get(uid).map(Arc::clone) else { return Ok(()) };
        if cached.pod.spec.node_name != pod.spec.node_name {
            return Err(CacheError::AssumedElsewhere {
                uid: uid.clone(),
                pod: pod.key(),
                assumed: pod.spec.node_name.clone(),
                assigned: cached.pod.spec.node_name.clone(),
            });
        }
        if !self.assumed.contains(uid) {
            return Err(CacheError::NotAssumed { uid: uid.clone(), pod: pod.key() });
        }
        self.remove_pod_from_node(&cached.pod);
        Ok(())
    }

    /// Returns the number of assumed pods.
    pub(crate) fn n_assumed(&self) -> usize {
        self.assumed.len()
    }

    /// Returns whether the pod is assumed.
    pub(crate) fn is_assumed_pod(&self, pod: &Pod) -> bool {
        self.assumed.contains(pod.uid())
    }

    /// Returns the cached version of a pod. The node that it refers to may already be deleted.
    ///
    /// # Errors
    /// Returns an error if the pod is not in the cache.
    pub(crate) fn get_pod(&self, pod: &Pod) -> Result<&Arc<PodInfo>, CacheError> {
        let uid = pod_uid(pod)?;
        self.pods.get(uid).ok_or_else(|| CacheError::UnknownPod { uid: uid.clone(), pod: pod.key() })
    }

    /// Iterates over the assumed pods, sorted by UID.
    pub fn assumed_pods(&self) -> impl Iterator<Item = &Arc<PodInfo>> {
        self.assumed.iter().filter_map(|uid| self.pods.get(uid))
    }

    /// Returns the number of nodes, including node names that only pods refer to.
    pub(crate) fn node_count(&self) -> usize {
        self.nodes.len()
    }

    /// Returns the number of pods, including assumed pods.
    #[cfg(test)]
    pub(crate) fn pod_count(&self) -> usize {
        self.pods.len()
    }

    /// Iterates over all entries, sorted by node name. An entry without a node object is a name that only
    /// pods refer to. Image counts are those of the last snapshot.
    pub fn nodes(&self) -> impl Iterator<Item = &Arc<NodeInfo>> {
        self.entries().map(|(_, entry)| &entry.info)
    }

    fn entries(&self) -> impl Iterator<Item = (&Str, &CachedNode)> {
        self.names.iter().filter_map(|name| Some((name, self.nodes.get(name)?)))
    }

    /// Returns whether the cache has a node with this name, or a pod that refers to it.
    pub(crate) fn has_entry(&self, name: &Str) -> bool {
        self.nodes.contains_key(name)
    }

    /// Returns the entry with this name.
    pub(crate) fn get(&self, name: &Str) -> Option<&Arc<NodeInfo>> {
        self.nodes.get(name).map(|entry| &entry.info)
    }

    /// Returns the number of changes to entries so far.
    pub(crate) const fn generation(&self) -> u64 {
        self.generation
    }

    /// Iterates over the names of the entries that changed after a generation, oldest change first.
    pub(crate) fn changed_after(&self, generation: u64) -> impl DoubleEndedIterator<Item = &Str> {
        self.by_generation.range(generation.saturating_add(1)..).map(|(_, name)| name)
    }

    /// Returns the number of nodes that have a node object.
    pub(crate) fn n_tree_nodes(&self) -> usize {
        self.tree.len()
    }

    /// Iterates over the zones of the node tree, as region and zone with the names of the nodes.
    pub(crate) fn zones(&self) -> impl ExactSizeIterator<Item = ((&str, &str), &[Str])> {
        self.tree.zones()
    }

    /// Returns the last [`Self::update_snapshot`] since the cache was created or restored.
    pub(crate) const fn last_update(&self) -> Option<SnapshotUpdate> {
        self.last_update
    }

    /// Updates a snapshot incrementally (`UpdateSnapshot`). Only nodes that changed since the snapshot's last
    /// update are copied, and the node list is rebuilt only if nodes were added or removed.
    pub fn update_snapshot(&mut self, snapshot: &mut Snapshot) {
        let previous_generation = if self.is_snapshot_only_prepared() { 0 } else { snapshot.generation() };
        let n_changed = self.copy_changed_nodes(snapshot);
        let n_copied = if previous_generation == 0 { snapshot.num_nodes() } else { n_changed };
        self.last_update = Some(SnapshotUpdate { previous_generation, n_copied });
    }

    /// Brings the snapshot to the cache's generation, and returns the number of nodes that it copied.
    fn copy_changed_nodes(&mut self, snapshot: &mut Snapshot) -> usize {
        // The order of the nodes and their image counts must be those at the time of the first update.
        let is_stale = self.has_prepared_stale_nodes.take() == Some(true);
        let first_new = if is_stale { 1 } else { snapshot.generation() + 1 };
        if self.generation < first_new {
            return 0;
        }

        let nodes = &mut self.nodes;
        let image_version = self.images.version();
        let mut has_new_node = is_stale;
        let mut n_copied = 0;

        for (_, name) in self.by_generation.range(first_new..) {
            let Some(entry) = nodes.get_mut(name) else { continue };
            let Some(node) = entry.info.node() else { continue };
            if entry.image_version != Some(image_version) {
                entry.image_version = Some(image_version);
                let states = self.images.for_node(node);
                if *entry.info.image_states() != states {
                    Arc::make_mut(&mut entry.info).set_image_states(states);
                }
            }

            has_new_node |= !snapshot.replace(Arc::clone(&entry.info));
            n_copied += 1;
        }

        if has_new_node || snapshot.num_nodes() != self.tree.len() {
            let list = self.tree.list().into_iter().filter_map(|name| nodes.get(name));
            snapshot.set_nodes(list.map(|entry| Arc::clone(&entry.info)).collect());
        } else if snapshot.evaluation() == Evaluation::PerNode {
            snapshot.set_nodes(snapshot.list().to_vec());
        }

        snapshot.set_generation(self.generation);
        n_copied
    }

    /// Does the work of a snapshot's first update in advance, so that clones share it. Does not change the result of
    /// that update.
    pub fn prepare_snapshot(&mut self, snapshot: &mut Snapshot) {
        if snapshot.generation() == 0 {
            self.update_snapshot(snapshot);
            self.has_prepared_stale_nodes = Some(false);
        }
    }

    /// Returns whether a snapshot has been prepared and still awaits its first update.
    pub(crate) const fn is_snapshot_only_prepared(&self) -> bool {
        self.has_prepared_stale_nodes.is_some()
    }

    /// Saves the cache and the snapshot that it updates. The order and the nodes of the snapshot may be out of date.
    pub(crate) fn save(&self, snapshot: &Snapshot, writer: &mut StateWriter) -> Value {
        let is_current =
            |info: &&Arc<NodeInfo>| self.nodes.get(info.name()).is_some_and(|it| Arc::ptr_eq(&it.info, info));
        let mut saved = save_fields!(writer;
            generation: self.generation,
            assumed: self.assumed => Uid,
            has_prepared_stale_nodes: self.has_prepared_stale_nodes,
            snapshot_generation: snapshot.generation(),
            outdated_nodes: snapshot.list().iter().filter(|info| !is_current(info)).cloned().collect::<Vec<_>>(),
        );
        saved["entries"] = save_all(self.entries().map(|(_, entry)| entry), writer);
        saved["tree"] = save_all(self.tree.by_zone(), writer);
        saved["images"] = self.images.save(writer);
        saved["snapshot"] = save_all(snapshot.list().iter().map(|info| info.name()), writer);
        saved
    }

    /// Fills an empty cache and an empty snapshot with what [`Self::save`] returned.
    pub(crate) fn restore(
        &mut self,
        snapshot: &mut Snapshot,
        saved: &Value,
        reader: &StateReader<'_>,
    ) -> Result<(), RestoreError> {
        let invalid = |field| RestoreError::expected("each node once").within(field);
        self.generation = reader.field(saved, "generation")?;
        self.assumed = reader.field(saved, "assumed")?;
        self.has_prepared_stale_nodes = reader.field(saved, "has_prepared_stale_nodes")?;

        for mut entry in reader.field::<Vec<CachedNode>>(saved, "entries")? {
            Arc::make_mut(&mut entry.info).set_generation(entry.generation);
            let name = entry.info.name().clone();
            for pod in entry.info.pods() {
                if pod.pod.spec.node_name != name
                    || self.pods.insert(pod.uid().clone(), Arc::clone(pod)).is_some()
                {
                    return Err(RestoreError::expected("each pod once, on its own node").within("entries"));
                }
            }

            let is_new = self.by_generation.insert(entry.generation, name.clone()).is_none();
            if !is_new
                || entry.generation > self.generation
                || !Arc::make_mut(&mut self.names).insert(name.clone())
            {
                return Err(invalid("entries"));
            }
            self.nodes.insert(name, entry);
        }

        let tree = Arc::make_mut(&mut self.tree);
        let images = Arc::make_mut(&mut self.images);
        for name in reader.field::<Vec<Str>>(saved, "tree")? {
            let node =
                self.nodes.get(&name).and_then(|entry| entry.info.node()).filter(|node| !tree.has(node));
            let node = node.ok_or_else(|| invalid("tree"))?;
            tree.append(node);
            images.add_node(node);
        }
        with_field(saved, "images", |saved| images.restore(saved, reader))?;
        if self.tree.len() != self.nodes().filter(|info| info.node().is_some()).count() {
            return Err(invalid("tree"));
        }

        let outdated: Vec<Arc<NodeInfo>> = reader.field(saved, "outdated_nodes")?;
        let mut infos: BTreeMap<&Str, &Arc<NodeInfo>> =
            self.nodes().chain(&outdated).map(|info| (info.name(), info)).collect();
        let take = |name: &Str| infos.remove(name).filter(|info| info.node().is_some()).cloned();
        let list: Option<Vec<_>> = reader.field::<Vec<Str>>(saved, "snapshot")?.iter().map(take).collect();

        snapshot.set_nodes(list.ok_or_else(|| invalid("snapshot"))?);
        snapshot.set_generation(reader.field(saved, "snapshot_generation")?);
        Ok(())
    }

    fn note_node_change(&mut self) {
        self.has_prepared_stale_nodes = self.has_prepared_stale_nodes.map(|_| true);
    }

    fn add_pod_to_node(&mut self, pod_info: Arc<PodInfo>) {
        self.pods.insert(pod_info.uid().clone(), Arc::clone(&pod_info));
        let name = pod_info.pod.spec.node_name.clone();
        self.change_node(&name, |info| info.add_pod(pod_info));
    }

    fn remove_pod_from_node(&mut self, pod: &Pod) {
        self.pods.remove(pod.uid());
        self.assumed.remove(pod.uid());
        let name = &pod.spec.node_name;
        self.change_node(name, |info| {
            info.remove_pod(pod);
        });
        self.drop_if_unused(name);
    }

    /// Applies `change` to an entry, creating it if necessary, and advances its generation.
    fn change_node(&mut self, name: &Str, change: impl FnOnce(&mut NodeInfo)) -> &mut CachedNode {
        self.generation += 1;

        let entry = self.nodes.entry(name.clone()).or_insert_with(|| {
            Arc::make_mut(&mut self.names).insert(name.clone());
            CachedNode {
                info: Arc::new(NodeInfo::new(name.clone())),
                generation: 0,
                image_version: None,
                digest: OnceLock::new(),
            }
        });

        self.by_generation.remove(&entry.generation);
        self.by_generation.insert(self.generation, name.clone());
        entry.generation = self.generation;
        entry.digest = OnceLock::new();

        let info = Arc::make_mut(&mut entry.info);
        info.set_generation(self.generation);
        change(info);
        entry
    }

    /// Drops an entry that has neither a node nor pods.
    fn drop_if_unused(&mut self, name: &Str) {
        let Some(entry) = self.nodes.get(name) else { return };
        if entry.info.node().is_none() && entry.info.pods().is_empty() {
            self.by_generation.remove(&entry.generation);
            self.nodes.remove(name);
            Arc::make_mut(&mut self.names).remove(name);
        }
    }
}

fn pod_uid(pod: &Pod) -> Result<&Uid, CacheError> {
    if pod.uid().is_empty() { Err(CacheError::EmptyUid) } else { Ok(pod.uid()) }
}

impl Digestible for Cache {
    fn digest(&self, digest: &mut Digest) {
        digest.len(self.nodes.len());
        for (name, entry) in self.entries() {
            digest.str(name).u64(entry.digest());
        }
        digest.len(self.assumed.len());
        for uid in &self.assumed {
            digest.str(uid);
        }
        let order = self.tree.list();
        digest.len(order.len());
        for name in order {
            digest.str(name);
        }
    }
}
