//! An index of the pods on each node, grouped by the fields that pod affinity and topology spread depend on.
//!
//! Most pods in a cluster are replicas with the same namespace, labels and affinity. Such pods form a
//! [`PodClass`], so a term is evaluated once per class instead of once per pod. The index serves the plugins
//! for which upstream keeps lists of the nodes that have pods with affinity (`HavePodsWithAffinityList`) and
//! scans every pod on them. It is updated incrementally with the nodes of a [`Snapshot`](super::Snapshot) and
//! always equals a rebuilt index, except for the order of the classes.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use rustc_hash::{FxHashMap, FxHasher};

use schedscope_api::Str;
use schedscope_api::objects::Labels;

use super::affinity_terms::PodAffinityTerms;
use super::node_info::NodeInfo;
use super::pod_info::PodInfo;

/// A set of pods that affinity terms and spread constraints cannot distinguish.
#[derive(Clone, Debug)]
pub struct PodClass {
    /// A representative pod, which may have been deleted.
    sample: Arc<PodInfo>,
    /// Node positions with their number of these pods, sorted by position.
    nodes: Vec<(u32, u32)>,
}

impl PodClass {
    /// Returns `metadata.namespace`.
    pub fn namespace(&self) -> &Str {
        &self.sample.pod.metadata.namespace
    }

    /// Returns `metadata.labels`.
    pub fn labels(&self) -> &Labels {
        &self.sample.pod.metadata.labels
    }

    /// Returns whether the pods are terminating.
    pub fn is_terminating(&self) -> bool {
        self.sample.pod.is_terminating()
    }

    /// Returns the pods' affinity and anti-affinity terms, if any.
    pub fn affinity(&self) -> Option<&PodAffinityTerms> {
        self.sample.affinity.as_deref()
    }

    /// Iterates over the nodes that have such pods, in order, yielding the snapshot position and the number
    /// of pods.
    pub fn nodes(&self) -> impl Iterator<Item = (usize, i64)> + '_ {
        self.nodes.iter().map(|(position, count)| (*position as usize, i64::from(*count)))
    }

    fn contains(&self, pod: &PodInfo) -> bool {
        let (sample, other) = (&self.sample, pod);
        sample.pod.metadata.labels == other.pod.metadata.labels
            && sample.pod.metadata.namespace == other.pod.metadata.namespace
            && sample.pod.is_terminating() == other.pod.is_terminating()
            && sample.affinity == other.affinity
    }
}

/// The pods of all nodes of a snapshot, by class.
#[derive(Clone, Debug, Default)]
pub struct PodIndex {
    /// The classes. One without nodes is a free slot.
    classes: Vec<PodClass>,
    free: Vec<u32>,
    /// Classes by the hash of namespace and labels.
    by_hash: FxHashMap<u64, Vec<u32>>,
    /// The class of each pod, indexed by the node's position and the pod's index on the node.
    pod_classes: Vec<Vec<u32>>,
}

impl PodIndex {
    /// Builds the index from all pods on `nodes`.
    pub fn new(nodes: &[Arc<NodeInfo>]) -> Self {
        let mut index = Self { pod_classes: Vec::with_capacity(nodes.len()), ..Self::default() };
        for (position, node) in nodes.iter().enumerate() {
            let classes = node.pods().iter().map(|pod| index.add_pod(position, pod)).collect();
            index.pod_classes.push(classes);
        }
        index
    }

    /// Iterates over the non-empty classes in unspecified order.
    pub fn classes(&self) -> impl Iterator<Item = &PodClass> {
        self.classes.iter().filter(|class| !class.nodes.is_empty())
    }

    /// Updates the index after the pods of the node at `position` have changed.
    pub fn replace_node(&mut self, position: usize, old: &NodeInfo, new: &NodeInfo) {
        let Some(slot) = self.pod_classes.get_mut(position) else { return };
        let (old_pods, old_classes) = (old.pods(), std::mem::take(slot));
        let mut classes = Vec::with_capacity(new.pods().len());
        for (i, pod) in new.pods().iter().enumerate() {
            let same = old_pods.get(i).zip(old_classes.get(i)).filter(|(old, _)| Arc::ptr_eq(old, pod));
            classes.push(match same {
                Some((_, class)) => *class,
                None => self.add_pod(position, pod),
            });
        }
        for (i, class) in old_classes.into_iter().enumerate() {
            let is_unchanged =
                old_pods.get(i).zip(new.pods().get(i)).is_some_and(|(old, new)| Arc::ptr_eq(old, new));
            if !is_unchanged {
                self.remove_pod(position, class);
            }
        }
        if let Some(slot) = self.pod_classes.get_mut(position) {
            *slot = classes;
        }
    }

    /// Counts a pod on the node at `position` and returns its class.
    fn add_pod(&mut self, position: usize, pod: &Arc<PodInfo>) -> u32 {
        let hash = class_hash(pod);
        let candidates = self.by_hash.entry(hash).or_default();
        let existing = candidates
            .iter()
            .copied()
            .find(|id| self.classes.get(*id as usize).is_some_and(|c| c.contains(pod)));
        let id = existing.unwrap_or_else(|| {
            let class = PodClass { sample: Arc::clone(pod), nodes: Vec::new() };
            let id = match self.free.pop() {
                Some(id) => {
                    if let Some(slot) = self.classes.get_mut(id as usize) {
                        *slot = class;
                    }
                    id
                }
                None => {
                    self.classes.push(class);
                    as_u32(self.classes.len() - 1)
                }
            };
            candidates.push(id);
            id
        });
        if let Some(class) = self.classes.get_mut(id as usize) {
            let position = as_u32(position);
            match class.nodes.binary_search_by_key(&position, |(position, _)| *position) {
                Ok(i) => class.nodes[i].1 += 1,
                Err(i) => class.nodes.insert(i, (position, 1)),
            }
        }
        id
    }

    /// Removes a pod of class `id` from the node at `position`.
    fn remove_pod(&mut self, position: usize, id: u32) {
        let Some(class) = self.classes.get_mut(id as usize) else { return };
        let position = as_u32(position);
        let Ok(i) = class.nodes.binary_search_by_key(&position, |(position, _)| *position) else { return };
        class.nodes[i].1 -= 1;
        if class.nodes[i].1 == 0 {
            class.nodes.remove(i);
        }
        if class.nodes.is_empty() {
            let hash = class_hash(&class.sample);
            if let Some(classes) = self.by_hash.get_mut(&hash) {
                classes.retain(|other| *other != id);
                if classes.is_empty() {
                    self.by_hash.remove(&hash);
                }
            }
            self.free.push(id);
        }
    }
}

fn class_hash(pod: &PodInfo) -> u64 {
    let mut hasher = FxHasher::default();
    pod.pod.metadata.namespace.hash(&mut hasher);
    pod.pod.metadata.labels.hash(&mut hasher);
    hasher.finish()
}

/// Narrows a node position or class id. There are never enough nodes or pods to overflow.
fn as_u32(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}

/// Two indexes are equal if they have the same classes on the same nodes, in any order.
impl PartialEq for PodIndex {
    fn eq(&self, other: &Self) -> bool {
        let is_in = |class: &PodClass| {
            other
                .classes()
                .any(|candidate| candidate.contains(&class.sample) && candidate.nodes == class.nodes)
        };
        self.classes().count() == other.classes().count() && self.classes().all(is_in)
    }
}

#[cfg(test)]
mod tests {
    #![expect(clippy::unwrap_used, reason = "tests")]

    use super::*;
    use schedscope_api::Rng;
    use schedscope_api::objects::{Node, Pod};

    fn pod(uid: &str, app: &str, rest: &str) -> Arc<PodInfo> {
        let yaml = format!(
            "{{metadata: {{name: {uid}, uid: {uid}, namespace: ns, labels: {{app: {app}}}}}, spec: {{{rest}}}}}"
        );
        Arc::new(PodInfo::new(Arc::new(serde_saphyr::from_str::<Pod>(&yaml).unwrap())))
    }

    fn empty_nodes(n: usize) -> Vec<Arc<NodeInfo>> {
        (0..n).map(|_| Arc::new(NodeInfo::with_node(Arc::new(Node::default())))).collect()
    }

    #[test]
    fn copies_of_a_pod_are_one_class() {
        let mut nodes = empty_nodes(2);
        Arc::make_mut(&mut nodes[1]).add_pod(pod("a", "web", ""));
        Arc::make_mut(&mut nodes[1]).add_pod(pod("b", "web", "nodeName: n"));
        Arc::make_mut(&mut nodes[0]).add_pod(pod("c", "web", ""));
        Arc::make_mut(&mut nodes[0]).add_pod(pod("d", "web", "affinity: {podAffinity: {}}"));
        let index = PodIndex::new(&nodes);
        let mut classes: Vec<_> =
            index.classes().map(|c| (c.affinity().is_some(), c.nodes().collect::<Vec<_>>())).collect();
        classes.sort();
        assert_eq!(classes, [(false, vec![(0, 1), (1, 2)]), (true, vec![(0, 1)])]);
    }

    #[test]
    fn incremental_updates_match_a_rebuilt_index() {
        let mut rng = Rng::new(7);
        let mut nodes = empty_nodes(5);
        let mut index = PodIndex::new(&nodes);
        for step in 0..500_u32 {
            let position = rng.below(5);
            let old = Arc::clone(&nodes[position]);
            let node = Arc::make_mut(&mut nodes[position]);
            if rng.below(2) == 0 || node.pods().is_empty() {
                let app = ["web", "db", "cache"][rng.below(3)];
                let affinity = ["", "affinity: {podAffinity: {}}"][rng.below(2)];
                node.add_pod(pod(&step.to_string(), app, affinity));
            } else {
                let i = rng.below(node.pods().len());
                let removed = Arc::clone(&node.pods()[i].pod);
                node.remove_pod(&removed).unwrap();
            }
            index.replace_node(position, &old, &nodes[position]);
            assert_eq!(index, PodIndex::new(&nodes), "after step {step}");
        }
        assert!(index.classes.len() <= 6, "the slots of empty classes are reused");
    }
}
