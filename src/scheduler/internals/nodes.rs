//! The three versions of each node: as the watches report it, in the cache, and in the snapshot.

use std::fmt;
use std::sync::{Arc, OnceLock};

use super::LISTED_MAX;
use crate::cache::{Cache, SnapshotUpdate};
use crate::framework::{NodeInfo, Snapshot};
use schedscope_api::{NamespacedName, ObjectStore, Str};

/// The watched objects, the cache and the snapshot. Only the first comparison of the cache with the snapshot
/// takes time in proportion to the cluster.
#[derive(Clone, Default)]
pub struct NodeStores {
    objects: ObjectStore,
    cache: Cache,
    snapshot: Snapshot,
    /// The first nodes of the snapshot that the cache no longer has, and the number of all outdated nodes.
    outdated: OnceLock<(Vec<Str>, usize)>,
}

impl fmt::Debug for NodeStores {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NodeStores").finish_non_exhaustive()
    }
}

/// One node in each store.
#[derive(Clone, Debug)]
pub struct NodeVersions<'a> {
    /// The node's name.
    pub name: &'a Str,
    /// Number of bound pods that the watches report, or `None` if they report no such node.
    pub n_reported_pods: Option<usize>,
    /// The entry of the cache. It has no node object if only pods refer to the name.
    pub cached: Option<&'a Arc<NodeInfo>>,
    /// The pods of `cached` whose binding no watch event has confirmed.
    pub assumed: Vec<NamespacedName>,
    /// The entry of the snapshot.
    pub snapshot: Option<&'a Arc<NodeInfo>>,
    /// What the last update of the snapshot did with the entry. Unknown in a scheduler that was just restored.
    pub copy: Option<SnapshotCopy>,
}

/// What an update of the snapshot did with a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SnapshotCopy {
    /// The node had changed in the cache, and was copied.
    Copied,
    /// The snapshot kept its earlier copy.
    Reused,
}

/// A zone of the node tree.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Zone<'a> {
    /// The region, or empty.
    pub region: &'a str,
    /// The zone, or empty.
    pub name: &'a str,
    /// The nodes, in the order in which they were added.
    pub nodes: &'a [Str],
}

impl NodeStores {
    pub(crate) fn new(objects: &ObjectStore, cache: &Cache, snapshot: Snapshot) -> Self {
        Self { objects: objects.clone(), cache: cache.clone(), snapshot, outdated: OnceLock::new() }
    }

    fn outdated(&self) -> &(Vec<Str>, usize) {
        self.outdated.get_or_init(|| {
            let names = self.snapshot.list().iter().map(|node| node.name());
            let mut removed: Vec<Str> = names.filter(|name| !self.cache.has_entry(name)).cloned().collect();
            let n_outdated = removed.len() + self.cache.changed_after(self.snapshot.generation()).count();
            removed.truncate(LISTED_MAX);
            (removed, n_outdated)
        })
    }

    /// Returns the generation of the cache, which counts the changes to its nodes.
    pub const fn generation(&self) -> u64 {
        self.cache.generation()
    }

    /// Returns the snapshot of the last cycle. It is empty before the first.
    pub const fn snapshot(&self) -> &Snapshot {
        &self.snapshot
    }

    /// Returns the last update of the snapshot.
    pub fn last_update(&self) -> Option<SnapshotUpdate> {
        if self.cache.is_snapshot_only_prepared() {
            return None;
        }
        self.cache.last_update()
    }

    /// Returns the number of nodes in the cache.
    pub fn n_cached(&self) -> usize {
        self.cache.n_tree_nodes()
    }

    /// Returns the number of nodes that were added, changed or removed since the last update of the snapshot.
    pub fn n_outdated(&self) -> usize {
        self.outdated().1
    }

    /// Returns the zones of the cache, in the order in which the snapshot interleaves them.
    pub fn zones(&self) -> impl ExactSizeIterator<Item = Zone<'_>> {
        self.cache.zones().map(|((region, name), nodes)| Zone { region, name, nodes })
    }

    /// Returns the versions of one node.
    pub fn get<'a>(&'a self, name: &'a Str) -> NodeVersions<'a> {
        let cached = self.cache.get(name);
        let pods = cached.into_iter().flat_map(|node| node.pods()).map(|info| &info.pod);
        let snapshot = self.snapshot.get(name);
        let is_reported = self.objects.nodes.contains_key(&NamespacedName::cluster(name.clone()));
        NodeVersions {
            name,
            n_reported_pods: is_reported.then(|| self.objects.pods.on_node(name).len()),
            cached,
            assumed: pods.filter(|pod| self.cache.is_assumed_pod(pod)).map(|pod| pod.key()).collect(),
            snapshot,
            copy: snapshot.zip(self.last_update()).map(|(node, update)| {
                let is_copied = node.generation() > update.previous_generation;
                if is_copied { SnapshotCopy::Copied } else { SnapshotCopy::Reused }
            }),
        }
    }

    /// Returns the names of a bounded number of nodes: those that only the snapshot still has, and then those that
    /// changed most recently.
    pub fn recent(&self) -> impl Iterator<Item = &Str> {
        self.outdated().0.iter().chain(self.cache.changed_after(0).rev()).take(LISTED_MAX)
    }
}
