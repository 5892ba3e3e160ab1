//! The snapshot of all nodes that a scheduling cycle works on.
//!
//! Plain shared data: the cache updates it between cycles, and plugins read it. Mirrors
//! `pkg/scheduler/backend/cache/snapshot.go`.

use std::fmt;
use std::sync::{Arc, OnceLock};

use schedscope_api::objects::Taint;
use schedscope_api::{NamespacedName, SharedHashMap, Str};

use super::Evaluation;
use super::index::{Columns, ImageIndex, LabelIndex, NodeGroups, NodeLabels, NodeNames, PodIndex};
use super::node_info::NodeInfo;
use super::node_set::NodeSet;
use super::topology::Domains;

/// A point-in-time view of the nodes, with the [indexes](super::index) over them. A clone shares all of it.
#[derive(Clone, Default)]
pub struct Snapshot {
    nodes: Arc<Vec<Arc<NodeInfo>>>,
    generation: u64,
    evaluation: Evaluation,
    names: Arc<NodeNames>,
    columns: Arc<Columns>,
    pods: PodIndex,
    /// The number of nodes on which each PVC is used.
    claims: SharedHashMap<NamespacedName, usize>,
    // These indexes are built on first use, for all clones that have the same labels, taints or images.
    labels: Arc<LabelIndex>,
    taints: Arc<OnceLock<NodeGroups>>,
    images: Arc<OnceLock<ImageIndex>>,
    lists: Option<Arc<NodeLists>>,
}

/// The node lists and used PVCs, as frozen by `freeze_lists`.
struct NodeLists {
    with_affinity: NodeSet,
    with_required_anti_affinity: NodeSet,
    claims: SharedHashMap<NamespacedName, usize>,
}

impl fmt::Debug for Snapshot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut debug = f.debug_struct("Snapshot");
        debug.field("nodes", &self.nodes).field("generation", &self.generation).finish_non_exhaustive()
    }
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
        let mut snapshot = Self::default();
        snapshot.set_nodes(nodes);
        snapshot
    }

    /// Creates a snapshot without nodes that is evaluated in the given way.
    pub fn empty(evaluation: Evaluation) -> Self {
        Self { evaluation, ..Self::default() }
    }

    /// Returns how Filter and Score evaluate the nodes.
    pub const fn evaluation(&self) -> Evaluation {
        self.evaluation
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
        self.names.position(name)
    }

    /// Returns the index in [`Snapshot::list`] of the same node object (by pointer), regardless of the pods
    /// on `node`. Returns `None` for a different object with the same name.
    pub fn position_of(&self, node: &NodeInfo) -> Option<usize> {
        let position = self.position(node.name())?;
        Arc::ptr_eq(self.nodes.get(position)?.node()?, node.node()?).then_some(position)
    }

    /// Returns the `n`th name, in sorted order, of the nodes at distinct `positions`.
    pub fn nth_name(&self, positions: impl Iterator<Item = usize>, n: usize) -> Option<&Str> {
        self.names.nth_name(positions, n)
    }

    /// Returns for each node of [`Snapshot::list`] the index of its name in sorted order.
    pub fn name_ranks(&self) -> &[usize] {
        self.names.ranks()
    }

    pub(super) const fn names(&self) -> &Arc<NodeNames> {
        &self.names
    }

    /// Replaces the list of nodes. The pods of the nodes that remain are not indexed again.
    pub fn set_nodes(&mut self, nodes: Vec<Arc<NodeInfo>>) {
        let names = NodeNames::new(nodes.iter().map(|node| node.name().clone()).collect());

        // Only the pods of nodes that have changed are indexed again.
        let mut added = NodeSet::all(nodes.len());
        let mut pods = PodIndex::exhaustive();
        if self.evaluation == Evaluation::Batch {
            let new_position = |old: &Arc<NodeInfo>| {
                names.position(old.name()).filter(|position| Arc::ptr_eq(old, &nodes[*position]))
            };
            let new_positions: Vec<Option<usize>> = self.nodes.iter().map(new_position).collect();
            for position in new_positions.iter().flatten() {
                added.remove(*position);
            }
            pods = std::mem::take(&mut self.pods);
            pods.move_nodes(&new_positions);
        }
        pods.add_nodes(added.iter().map(|position| (position, &nodes[position])));

        let mut claims = SharedHashMap::default();
        for claim in nodes.iter().flat_map(|node| node.claims()) {
            *claims.entry(claim.clone()).or_default() += 1;
        }

        *self = Self {
            generation: self.generation,
            names: Arc::new(names),
            columns: Arc::new(Columns::new(&nodes)),
            pods,
            claims,
            nodes: Arc::new(nodes),
            ..Self::empty(self.evaluation)
        };
    }

    /// Replaces a node with a newer version. Returns false if the snapshot has no such node.
    pub fn replace(&mut self, node: Arc<NodeInfo>) -> bool {
        let Some(position) = self.position(node.name()) else { return false };
        if Arc::ptr_eq(&self.nodes[position], &node) {
            return true;
        }

        if taints_of(&self.nodes[position]) != taints_of(&node) {
            // If the groups are built only now, the clones that still have the old node share them.
            let mut groups = self.taint_groups().clone();
            groups.regroup(position, |other| taints_of(&self.nodes[other]) == taints_of(&node));
            self.taints = Arc::new(groups.into());
        }

        let old = &std::mem::replace(&mut Arc::make_mut(&mut self.nodes)[position], node);
        let new = &Arc::clone(&self.nodes[position]);
        Arc::make_mut(&mut self.columns).replace_node(position, new);
        self.pods.replace_node(position, old, new);
        self.count_claims(old, new);

        if old.node().map(Arc::as_ptr) != new.node().map(Arc::as_ptr)
            && old.node().map(|node| &node.metadata.labels) != new.node().map(|node| &node.metadata.labels)
        {
            self.labels = Arc::default();
        }

        if !std::ptr::eq(old.image_states(), new.image_states())
            && let Some(images) = Arc::make_mut(&mut self.images).get_mut()
        {
            images.replace_node(position, old, new);
        }
        true
    }

    fn count_claims(&mut self, old: &NodeInfo, new: &NodeInfo) {
        if old.claims().eq(new.claims()) {
            return;
        }
        for claim in new.claims() {
            *self.claims.entry(claim.clone()).or_default() += 1;
        }
        for claim in old.claims() {
            match self.claims.get_mut(claim) {
                Some(n_nodes) if *n_nodes > 1 => *n_nodes -= 1,
                Some(_) | None => drop(self.claims.remove(claim)),
            }
        }
    }

    /// Returns the resources and other numbers of all nodes.
    pub fn columns(&self) -> &Columns {
        &self.columns
    }

    /// Returns the pods on all nodes, indexed by class.
    pub const fn pods(&self) -> &PodIndex {
        &self.pods
    }

    /// Returns the topology domains of a key.
    pub fn domains(&self, key: &str) -> Arc<Domains> {
        self.labels.domains(&self.nodes, key)
    }

    /// Returns the index that finds the nodes that a node selector matches.
    pub fn labels(&self) -> NodeLabels<'_> {
        self.labels.over(&self.nodes)
    }

    /// Returns the nodes grouped by their taints and `spec.unschedulable`. Every node is in a group.
    pub fn taint_groups(&self) -> &NodeGroups {
        self.taints.get_or_init(|| NodeGroups::new(self.nodes.iter().map(|node| Some(taints_of(node)))).0)
    }

    /// Returns the nodes by image.
    pub fn images(&self) -> &ImageIndex {
        self.images.get_or_init(|| ImageIndex::new(&self.nodes))
    }

    /// Freezes the lists of nodes that have pods with affinity, and the set of used PVCs, so that pods
    /// assumed later do not change them. kube-scheduler builds these lists when it updates the snapshot, and
    /// simulating a pod group changes only the nodes.
    pub fn freeze_lists(&mut self) {
        let all = NodeSet::all(self.nodes.len());
        self.lists = Some(Arc::new(NodeLists {
            with_affinity: all.select(|position| self.nodes[position].has_pods_with_affinity()),
            with_required_anti_affinity: all
                .select(|position| self.nodes[position].has_pods_with_required_anti_affinity()),
            claims: self.claims.clone(),
        }));
    }

    /// Unfreezes the lists, so that they reflect the current nodes again.
    pub fn unfreeze_lists(&mut self) {
        self.lists = None;
    }

    /// Returns the frozen list of nodes that have pods with affinity (`HavePodsWithAffinityList`). `None` if the
    /// lists are not frozen.
    pub fn list_with_affinity(&self) -> Option<&NodeSet> {
        self.lists.as_ref().map(|lists| &lists.with_affinity)
    }

    /// Returns the frozen list of nodes that have pods with required anti-affinity
    /// (`HavePodsWithRequiredAntiAffinityList`). `None` if the lists are not frozen.
    pub fn list_with_required_anti_affinity(&self) -> Option<&NodeSet> {
        self.lists.as_ref().map(|lists| &lists.with_required_anti_affinity)
    }

    /// Returns whether any pod on a node references the PVC by name (`IsPVCUsedByPods`).
    pub fn is_claim_used(&self, claim: &NamespacedName) -> bool {
        self.lists.as_ref().map_or(&self.claims, |lists| &lists.claims).contains_key(claim)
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

/// Returns the node's taints and whether it is cordoned.
fn taints_of(node: &NodeInfo) -> (&[Taint], bool) {
    node.node().map_or((&[], false), |node| (&node.spec.taints, node.spec.unschedulable))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::framework::PodInfo;
    use schedscope_api::objects::{Node, Pod};

    fn node(name: &str, zone: &str) -> Arc<Node> {
        let mut node = Node::default();
        node.metadata.name = Str::from(name);
        node.metadata.labels.insert(Str::from("zone"), Str::from(zone));
        Arc::new(node)
    }

    #[test]
    fn position_of_compares_node_objects_by_identity() {
        let a = node("a", "x");
        let b = node("b", "x");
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
        let one = pod("1", &["data", "logs", "data"]);
        let two = pod("2", &["data"]);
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
