//! The snapshot of all nodes that a scheduling cycle works on.
//!
//! Plain shared data: the cache updates it between cycles, and plugins read it. Mirrors
//! `pkg/scheduler/backend/cache/snapshot.go`.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use rustc_hash::FxHashMap;

use schedscope_api::objects::Node;
use schedscope_api::{NamespacedName, Str};

use super::affinity_terms::PodAffinityTerms;
use super::node_info::NodeInfo;
use super::pod_index::PodIndex;
use super::topology::Domains;

/// A point-in-time view of the nodes. Cloning copies one `Arc` per node.
#[derive(Clone, Debug, Default)]
pub struct Snapshot {
    nodes: Vec<Arc<NodeInfo>>,
    index: Arc<BTreeMap<Str, usize>>,
    generation: u64,
    lists: Option<Arc<NodeLists>>,
    derived: Derived,
}

/// The node lists (indexed by node position) and used PVCs, as frozen by `freeze_lists`.
#[derive(Clone, Debug)]
struct NodeLists {
    with_affinity: Vec<bool>,
    with_required_anti_affinity: Vec<bool>,
    used_claims: BTreeSet<NamespacedName>,
}

/// Indexes derived from the nodes, built on first use. A cloned snapshot starts without them.
#[derive(Default)]
struct Derived {
    positions: OnceLock<FxHashMap<usize, usize>>,
    pods: OnceLock<PodIndex>,
    /// The number of nodes on which each PVC is used.
    claims: OnceLock<FxHashMap<NamespacedName, usize>>,
    domains: Mutex<BTreeMap<Str, Arc<Domains>>>,
}

impl Clone for Derived {
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl fmt::Debug for Derived {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Derived").finish_non_exhaustive()
    }
}

impl Derived {
    /// Updates the indexes after the node at `position` was replaced.
    fn update(&mut self, position: usize, old: &NodeInfo, new: &NodeInfo) {
        if let (Some(old), Some(new)) = (old.node(), new.node())
            && !Arc::ptr_eq(old, new)
        {
            if let Some(positions) = self.positions.get_mut() {
                positions.remove(&address(old));
                positions.insert(address(new), position);
            }
            if old.metadata.labels != new.metadata.labels {
                self.domains.get_mut().unwrap_or_else(PoisonError::into_inner).clear();
            }
        }
        if let Some(pods) = self.pods.get_mut() {
            pods.replace_node(position, old, new);
        }
        if let Some(claims) = self.claims.get_mut() {
            for claim in new.claims() {
                *claims.entry(claim.clone()).or_default() += 1;
            }
            for claim in old.claims() {
                if let Some(n_nodes) = claims.get_mut(claim) {
                    *n_nodes -= 1;
                    if *n_nodes == 0 {
                        claims.remove(claim);
                    }
                }
            }
        }
    }
}

/// Returns the address of a node object, which is unique among live objects.
fn address(node: &Arc<Node>) -> usize {
    Arc::as_ptr(node).addr()
}

/// Snapshots are equal if they have equal nodes in the same order, regardless of their history.
impl PartialEq for Snapshot {
    fn eq(&self, other: &Self) -> bool {
        self.nodes == other.nodes
    }
}

impl Snapshot {
    /// Creates a snapshot of the nodes, in the given order.
    pub fn new(nodes: Vec<Arc<NodeInfo>>) -> Self {
        let index = nodes.iter().enumerate().map(|(i, node)| (node.name().clone(), i)).collect();
        Self { nodes, index: Arc::new(index), generation: 0, lists: None, derived: Derived::default() }
    }

    /// Returns the nodes in the order in which a cycle visits them.
    pub fn list(&self) -> &[Arc<NodeInfo>] {
        &self.nodes
    }

    /// Returns the number of nodes.
    pub fn num_nodes(&self) -> usize {
        self.nodes.len()
    }

    /// Returns the node with this name.
    pub fn get(&self, name: &str) -> Option<&Arc<NodeInfo>> {
        self.nodes.get(self.position(name)?)
    }

    /// Returns the index of the named node in [`Snapshot::list`].
    pub fn position(&self, name: &str) -> Option<usize> {
        self.index.get(name).copied()
    }

    /// Replaces a node with a newer version. Returns false if the snapshot has no such node.
    pub fn replace(&mut self, node: Arc<NodeInfo>) -> bool {
        let Some(position) = self.position(node.name()) else { return false };
        let Some(slot) = self.nodes.get_mut(position) else { return false };
        let old = std::mem::replace(slot, node);
        self.derived.update(position, &old, slot);
        true
    }

    /// Returns the index in [`Snapshot::list`] of the same node object (by pointer), regardless of the pods
    /// on `node`. Faster than a lookup by name. Returns `None` for a different object with the same name.
    pub fn position_of(&self, node: &NodeInfo) -> Option<usize> {
        let positions = self.derived.positions.get_or_init(|| {
            let nodes = self.nodes.iter().enumerate();
            nodes.filter_map(|(position, info)| Some((address(info.node()?), position))).collect()
        });
        positions.get(&address(node.node()?)).copied()
    }

    /// Returns the topology domains of a key.
    pub fn domains(&self, key: &str) -> Arc<Domains> {
        let mut cached = self.derived.domains.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(domains) = cached.get(key) {
            return Arc::clone(domains);
        }
        let key = Str::from(key);
        let domains = Arc::new(Domains::new(key.clone(), &self.nodes));
        cached.insert(key, Arc::clone(&domains));
        domains
    }

    /// Returns the pods on all nodes, indexed by class.
    pub fn pods(&self) -> &PodIndex {
        self.derived.pods.get_or_init(|| PodIndex::new(&self.nodes))
    }

    /// Freezes the lists of nodes that have pods with affinity, and the set of used PVCs, so that pods
    /// assumed later do not change them. kube-scheduler builds these lists when it updates the snapshot, and
    /// simulating a pod group changes only the nodes.
    pub fn freeze_lists(&mut self) {
        let with_affinity = self.nodes.iter().map(|node| node.has_pods_with_affinity()).collect();
        let is_anti = |terms: &PodAffinityTerms| !terms.required_anti_affinity.is_empty();
        let has_anti = |node: &Arc<NodeInfo>| {
            node.pods().iter().any(|info| info.affinity.as_deref().is_some_and(is_anti))
        };
        let with_required_anti_affinity = self.nodes.iter().map(has_anti).collect();
        let used_claims = self.nodes.iter().flat_map(|node| node.claims()).cloned().collect();
        self.lists = Some(Arc::new(NodeLists { with_affinity, with_required_anti_affinity, used_claims }));
    }

    /// Unfreezes the lists, so that they reflect the current nodes again.
    pub fn unfreeze_lists(&mut self) {
        self.lists = None;
    }

    /// Returns the frozen list of nodes that have pods with affinity, as one flag per node position
    /// (`HavePodsWithAffinityList`). `None` if the lists are not frozen.
    pub fn list_with_affinity(&self) -> Option<&[bool]> {
        self.lists.as_ref().map(|lists| lists.with_affinity.as_slice())
    }

    /// Returns the frozen list of nodes that have pods with required anti-affinity
    /// (`HavePodsWithRequiredAntiAffinityList`). `None` if the lists are not frozen.
    pub fn list_with_required_anti_affinity(&self) -> Option<&[bool]> {
        self.lists.as_ref().map(|lists| lists.with_required_anti_affinity.as_slice())
    }

    /// Returns whether any pod on a node references the PVC by name (`IsPVCUsedByPods`).
    pub fn is_claim_used(&self, claim: &NamespacedName) -> bool {
        if let Some(lists) = &self.lists {
            return lists.used_claims.contains(claim);
        }
        let claims = self.derived.claims.get_or_init(|| {
            let mut claims = FxHashMap::default();
            for claim in self.nodes.iter().flat_map(|node| node.claims()) {
                *claims.entry(claim.clone()).or_default() += 1;
            }
            claims
        });
        claims.contains_key(claim)
    }

    /// Returns the latest cache generation included in this snapshot, or 0 if it was not created by a cache.
    pub const fn generation(&self) -> u64 {
        self.generation
    }

    /// Sets [`Snapshot::generation`].
    pub const fn set_generation(&mut self, generation: u64) {
        self.generation = generation;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::framework::PodInfo;
    use schedscope_api::objects::Pod;

    fn node(name: &str, zone: &str) -> Arc<Node> {
        let mut node = Node::default();
        node.metadata.name = Str::from(name);
        node.metadata.labels.insert(Str::from("zone"), Str::from(zone));
        Arc::new(node)
    }

    #[test]
    fn position_of_compares_node_objects_by_identity() {
        let (a, b) = (node("a", "x"), node("b", "x"));
        let infos = [&a, &b].map(|node| Arc::new(NodeInfo::with_node(Arc::clone(node))));
        let mut snapshot = Snapshot::new(infos.into());
        assert_eq!(snapshot.position_of(&NodeInfo::with_node(Arc::clone(&b))), Some(1));
        let newer = NodeInfo::with_node(node("b", "x"));
        assert_eq!(snapshot.position_of(&newer), None, "only the name is the same");
        assert!(snapshot.replace(Arc::new(newer.clone())));
        assert_eq!(snapshot.position_of(&newer), Some(1));
        assert_eq!(snapshot.position_of(&NodeInfo::with_node(b)), None);
    }

    #[test]
    fn domains_are_updated_when_node_labels_change() {
        let mut snapshot = Snapshot::new(vec![Arc::new(NodeInfo::with_node(node("a", "x")))]);
        assert_eq!(snapshot.domains("zone").find("x"), Some(0));
        snapshot.replace(Arc::new(NodeInfo::with_node(node("a", "y"))));
        assert_eq!(snapshot.domains("zone").find("x"), None);
        assert_eq!(snapshot.domains("zone").find("y"), Some(0));
    }

    #[test]
    fn claim_is_used_while_a_pod_on_a_node_references_it() {
        let pod = |uid: &str, claims: &[&str]| {
            let mut pod = Pod::default();
            pod.metadata.uid = Str::from(uid);
            pod.metadata.namespace = Str::from("shop");
            pod.spec.volumes = claims
                .iter()
                .map(|claim| {
                    let source = serde_json::json!({ "claimName": claim });
                    std::iter::once(("persistentVolumeClaim".to_owned(), source)).collect()
                })
                .collect();
            Arc::new(PodInfo::new(Arc::new(pod)))
        };
        let (one, two) = (pod("1", &["data", "logs", "data"]), pod("2", &["data"]));
        let mut a = NodeInfo::with_node(node("a", "x"));
        a.add_pod(Arc::clone(&one));
        let mut b = NodeInfo::with_node(node("b", "x"));
        b.add_pod(Arc::clone(&two));
        let mut snapshot = Snapshot::new(vec![Arc::new(a.clone()), Arc::new(b.clone())]);
        let used = |snapshot: &Snapshot| {
            ["data", "logs", "other"].map(|name| snapshot.is_claim_used(&NamespacedName::new("shop", name)))
        };
        assert_eq!(used(&snapshot), [true, true, false]);
        assert!(!snapshot.is_claim_used(&NamespacedName::new("other", "data")));
        a.remove_pod(&one.pod);
        snapshot.replace(Arc::new(a.clone()));
        assert_eq!(used(&snapshot), [true, false, false]);
        assert_eq!(a, NodeInfo::with_node(node("a", "x")), "no claim count remains");
        b.remove_pod(&two.pod);
        snapshot.replace(Arc::new(b));
        assert_eq!(used(&snapshot), [false, false, false]);
    }
}
