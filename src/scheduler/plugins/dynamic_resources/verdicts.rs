//! Remembers on which nodes a set of claims can be allocated, from one cycle to the next.
//!
//! A search for devices is the dearest Filter, and a cycle runs it on hundreds of nodes. But a cluster has few different
//! claims, and a binding changes the devices of one node. So the verdict for any other node is that of the last cycle
//! with the same claims.
//!
//! A verdict must be dropped when anything changes that [`Allocator::allocate`] reads: the specs of the claims, the
//! slices, the classes, the node, or the use of the node's pools. The name of a claim appears only in results and errors,
//! and neither is kept.

use std::collections::VecDeque;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};

use rustc_hash::FxHashMap;

use super::allocator::Allocator;
use schedscope_api::Str;
use schedscope_api::objects::{Node, ResourceClaim};

/// Maximum number of different sets of claims. The one that was used least recently is dropped.
const MAX_TABLES: usize = 32;

/// The tables of a plugin. Its clones share them, because a table is checked before each use.
#[derive(Clone, Default)]
pub(super) struct VerdictCache(Arc<Mutex<VecDeque<Verdicts>>>);

impl fmt::Debug for VerdictCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("VerdictCache")
    }
}

impl VerdictCache {
    /// Calls `filter` with the verdicts that hold for these claims now. The lock is not held meanwhile.
    pub fn with(
        &self,
        allocator: &Arc<Allocator>,
        claims: &[Arc<ResourceClaim>],
        filter: impl FnOnce(&mut Verdicts),
    ) {
        let tables = || self.0.lock().unwrap_or_else(PoisonError::into_inner);

        let known = {
            let mut tables = tables();
            let position = tables.iter().position(|table| table.is_for(claims));
            position.and_then(|position| tables.remove(position))
        };
        let mut table = known.unwrap_or_else(|| Verdicts::new(allocator, claims));
        table.update(allocator);

        filter(&mut table);

        let mut tables = tables();
        tables.push_front(table);
        tables.truncate(MAX_TABLES);
    }
}

/// Whether each node has devices for one set of claims.
pub(super) struct Verdicts {
    claims: Vec<Arc<ResourceClaim>>,
    /// The state for which the verdicts hold.
    allocator: Arc<Allocator>,
    nodes: FxHashMap<Str, (Arc<Node>, bool)>,
}

impl Verdicts {
    fn new(allocator: &Arc<Allocator>, claims: &[Arc<ResourceClaim>]) -> Self {
        Self { claims: claims.to_vec(), allocator: Arc::clone(allocator), nodes: FxHashMap::default() }
    }

    fn is_for(&self, claims: &[Arc<ResourceClaim>]) -> bool {
        self.claims.iter().map(|claim| &claim.spec).eq(claims.iter().map(|claim| &claim.spec))
    }

    /// Drops the verdicts that may not hold for a newer state.
    fn update(&mut self, new: &Arc<Allocator>) {
        let old = std::mem::replace(&mut self.allocator, Arc::clone(new));
        if !Arc::ptr_eq(&old.slices, &new.slices) || !Arc::ptr_eq(&old.classes, &new.classes) {
            return self.nodes.clear();
        }

        let changed = new.allocated.changed_pools(&old.allocated);
        for slice in changed.flat_map(|pool| new.slices.of_pool(pool)) {
            match slice.slice.spec.node_name.as_ref().filter(|name| !name.is_empty()) {
                Some(node) => _ = self.nodes.remove(node),
                // Any node may reach these devices.
                None => return self.nodes.clear(),
            }
        }
    }

    /// Returns whether a node has devices for the claims, or `None` if the search fails there.
    pub fn has_devices(&mut self, node: &Arc<Node>) -> Option<bool> {
        if let Some((known, verdict)) = self.nodes.get(node.name())
            && Arc::ptr_eq(known, node)
        {
            return Some(*verdict);
        }

        let verdict = self.allocator.allocate(node, &self.claims).ok()?.is_some();
        self.nodes.insert(node.name().clone(), (Arc::clone(node), verdict));
        Some(verdict)
    }
}
