//! The pods of a snapshot, indexed by their labels and by the pods that their affinity terms can match.
//!
//! Affinity and topology spread ask two questions in each cycle: which existing pods does a term of the new pod
//! match, and which existing pods have a term that matches the new pod? Answering either by a scan costs one match
//! for each pod of the cluster.
//!
//! Most pods in a cluster are replicas with the same namespace, labels and affinity. Such pods form a [`PodClass`],
//! so a term is evaluated once per class instead of once per pod. Two inverted indexes then exclude most classes.
//! One files a class under its namespace and each of its labels. The other files it under a label that each of its
//! terms requires.
//!
//! # Example
//!
//! A term selects `app=db, tier=backend` in the namespace `shop`. Two classes have `app=db`, 300 have
//! `tier=backend` and 40 are in `shop`. Every match is in all three lists, so the shortest is enough, and the term
//! is evaluated twice.
//!
//! # Invariants
//!
//! - A lookup returns *candidates*: every class that matches and a few that do not, in unspecified order. The
//!   caller evaluates the term on each.
//! - A condition that cannot be indexed, such as `NotIn`, only makes the result larger.
//! - A class exists exactly as long as one of its pods is on a node of the snapshot.

use std::hash::BuildHasher;
use std::sync::Arc;

use rustc_hash::{FxBuildHasher, FxHashMap};

use super::pod_class::PodClass;
use crate::framework::affinity_terms::AffinityTerm;
use crate::framework::node_info::NodeInfo;
use crate::framework::pod_class_key::PodClassKey;
use schedscope_api::objects::Labels;
use schedscope_api::selector::Operator;
use schedscope_api::{Selector, SharedHashMap, Str};

/// Identifies a class. Ids are never reused, so a new one sorts last.
type ClassId = u64;

/// The hash of a condition on a pod: a namespace, a label, both, or neither. A collision only adds candidates.
type Token = u64;

fn token(namespace: Option<&str>, label: Option<(&str, &str)>) -> Token {
    FxBuildHasher.hash_one((namespace, label))
}

/// A term that lists more namespaces than this is indexed as if it selected all of them.
const N_NAMESPACES_MAX: usize = 4;

/// The sorted ids of the classes that are filed under each token.
#[derive(Clone, Debug, Default)]
struct Postings(SharedHashMap<Token, Arc<Vec<ClassId>>>);

impl Postings {
    fn get(&self, token: Token) -> &[ClassId] {
        self.0.get(&token).map_or(&[], |ids| ids.as_slice())
    }

    fn insert(&mut self, tokens: impl IntoIterator<Item = Token>, id: ClassId) {
        for token in tokens {
            let ids = Arc::make_mut(self.0.entry(token).or_default());
            if ids.last() != Some(&id) {
                ids.push(id);
            }
        }
    }

    fn remove(&mut self, tokens: impl IntoIterator<Item = Token>, id: ClassId) {
        for token in tokens {
            let Some(ids) = self.0.get_mut(&token).map(Arc::make_mut) else { continue };
            if let Ok(index) = ids.binary_search(&id) {
                ids.remove(index);
            }
            if ids.is_empty() {
                self.0.remove(&token);
            }
        }
    }
}

/// Returns the tokens that describe a class's pods: their namespace, and each of their labels.
fn label_tokens(key: &PodClassKey) -> impl Iterator<Item = Token> {
    let labels = key.labels().iter().map(|(key, value)| token(None, Some((key, value))));
    labels.chain([token(Some(key.namespace()), None)])
}

/// Returns tokens of which every pod that one of the class's terms matches satisfies at least one.
fn term_tokens(key: &PodClassKey) -> Vec<Token> {
    let mut tokens = Vec::new();
    for term in key.affinity().into_iter().flat_map(|terms| terms.iter()) {
        let namespaces: Vec<Option<&str>> = match term.only_namespaces() {
            Some(names) if names.len() <= N_NAMESPACES_MAX => {
                names.iter().map(|name| Some(&**name)).collect()
            }
            Some(_) | None => vec![None],
        };

        for namespace in namespaces {
            match term.selector().required_label() {
                Some((key, values)) => {
                    tokens.extend(values.iter().map(|it| token(namespace, Some((key, it)))))
                }
                None => tokens.push(token(namespace, None)),
            }
        }
    }
    tokens
}

/// The pods of all nodes of a snapshot, by class.
#[derive(Clone, Debug, Default)]
pub struct PodIndex {
    classes: SharedHashMap<ClassId, Arc<PodClass>>,
    ids: SharedHashMap<Arc<PodClassKey>, ClassId>,
    next_id: ClassId,
    by_label: Postings,
    by_term: Postings,
    /// Whether every lookup returns all classes.
    is_exhaustive: bool,
}

impl PodIndex {
    /// Creates an empty index whose lookups return all classes, as the reference for the others.
    pub(crate) fn exhaustive() -> Self {
        Self { is_exhaustive: true, ..Self::default() }
    }

    /// Iterates over the classes in unspecified order.
    pub fn classes(&self) -> impl Iterator<Item = &PodClass> {
        self.classes.values().map(Arc::as_ref)
    }

    /// Returns the candidates for the pods in a namespace that match the selector.
    pub fn candidates_in(&self, namespace: &Str, selector: &Selector) -> Vec<&PodClass> {
        self.candidates(Some(std::iter::once(namespace)), selector)
    }

    /// Returns the candidates for the pods that the term matches.
    pub fn candidates_of(&self, term: &AffinityTerm) -> Vec<&PodClass> {
        self.candidates(term.only_namespaces().map(|names| names.iter()), term.selector())
    }

    /// Returns the classes of the most selective condition that every match satisfies.
    fn candidates<'n>(
        &self,
        namespaces: Option<impl Iterator<Item = &'n Str>>,
        selector: &Selector,
    ) -> Vec<&PodClass> {
        if selector.is_nothing() {
            return Vec::new();
        }

        // Each condition gives lists of classes that together contain every match. The shortest ones are used.
        let in_namespaces =
            namespaces.map(|names| names.map(|name| self.by_label.get(token(Some(name), None))));
        let requirements = selector.requirements().iter().filter(|it| it.operator() == Operator::In);
        let with_labels = requirements.map(|requirement| {
            let labels =
                requirement.values().iter().map(|value| token(None, Some((requirement.key(), value))));
            labels.map(|token| self.by_label.get(token)).collect::<Vec<_>>()
        });
        let conditions = with_labels.chain(in_namespaces.map(Iterator::collect));
        match conditions.min_by_key(|lists| lists.iter().map(|ids| ids.len()).sum::<usize>()) {
            Some(lists) => self.classes_in(lists),
            None => self.classes().collect(),
        }
    }

    /// Returns the candidates for the pods that have an affinity or anti-affinity term that matches a pod with this
    /// namespace and these labels.
    pub fn candidates_with_terms_for(&self, namespace: &str, labels: &Labels) -> Vec<&PodClass> {
        if self.by_term.0.is_empty() && !self.is_exhaustive {
            return Vec::new();
        }
        let labels = labels.iter().map(|(key, value)| Some((&**key, &**value))).chain([None]);
        let tokens = labels.flat_map(|label| [token(Some(namespace), label), token(None, label)]);
        self.classes_in(tokens.map(|token| self.by_term.get(token)))
    }

    fn classes_in<'a>(&'a self, lists: impl IntoIterator<Item = &'a [ClassId]>) -> Vec<&'a PodClass> {
        if self.is_exhaustive {
            return self.classes().collect();
        }
        let mut ids: Vec<ClassId> = lists.into_iter().flatten().copied().collect();
        ids.sort_unstable();
        ids.dedup();
        ids.iter().filter_map(|id| self.classes.get(id)).map(Arc::as_ref).collect()
    }

    /// Adds the pods of nodes that are new at their positions.
    pub(crate) fn add_nodes<'a>(&mut self, nodes: impl Iterator<Item = (usize, &'a Arc<NodeInfo>)>) {
        // Most pods share their key, so grouping by its address saves reading it for each pod.
        let mut by_address: FxHashMap<*const PodClassKey, usize> = FxHashMap::default();
        let mut added: Vec<(&Arc<PodClassKey>, Vec<usize>)> = Vec::new();
        let mut addresses = Vec::new();

        for (position, node) in nodes {
            // A loop that only reads lets the processor fetch several pods at once.
            addresses.extend(node.pods().iter().map(|pod| Arc::as_ptr(&pod.class)));
            for (pod, address) in node.pods().iter().zip(addresses.drain(..)) {
                let index = *by_address.entry(address).or_insert_with(|| {
                    added.push((&pod.class, Vec::new()));
                    added.len() - 1
                });
                added[index].1.push(position);
            }
        }

        for (key, positions) in added {
            if self.ids.contains_key(key) {
                for position in positions {
                    self.count(key, position, 1);
                }
            } else {
                self.insert(PodClass::new(
                    Arc::clone(key),
                    positions.into_iter().map(|position| (position, 1)),
                ));
            }
        }
    }

    /// Moves each node to its new position, which is indexed by the old one. `None` removes the node.
    pub(crate) fn move_nodes(&mut self, new_positions: &[Option<usize>]) {
        for (id, old) in self.classes.clone() {
            let moved =
                old.nodes().filter_map(|(position, count)| Some(((*new_positions.get(position)?)?, count)));
            match PodClass::new(Arc::clone(old.key()), moved) {
                class if class.nodes().len() == 0 => self.remove(class.key(), id),
                class => drop(self.classes.insert(id, Arc::new(class))),
            }
        }
    }

    /// Updates the index after the pods of the node at `position` have changed.
    pub(crate) fn replace_node(&mut self, position: usize, old: &NodeInfo, new: &NodeInfo) {
        // Additions come first, so that a class is not removed and recreated when its only pod is updated.
        for (pods, others, change) in [(new.pods(), old.pods(), 1), (old.pods(), new.pods(), -1)] {
            for (index, pod) in pods.iter().enumerate() {
                let is_unchanged = others
                    .get(index)
                    .is_some_and(|other| Arc::ptr_eq(other, pod) || Arc::ptr_eq(&other.class, &pod.class));
                if !is_unchanged {
                    self.count(&pod.class, position, change);
                }
            }
        }
    }

    fn count(&mut self, key: &Arc<PodClassKey>, position: usize, change: i32) {
        let Some(&id) = self.ids.get(key) else {
            return self.insert(PodClass::new(Arc::clone(key), std::iter::once((position, 1))));
        };
        let Some(class) = self.classes.get_mut(&id).map(Arc::make_mut) else { return };
        class.count(position, change);
        if class.nodes().len() == 0 {
            self.remove(key, id);
        }
    }

    fn insert(&mut self, class: PodClass) {
        let id = self.next_id;
        self.next_id += 1;
        self.by_label.insert(label_tokens(class.key()), id);
        self.by_term.insert(term_tokens(class.key()), id);
        self.ids.insert(Arc::clone(class.key()), id);
        self.classes.insert(id, Arc::new(class));
    }

    fn remove(&mut self, key: &Arc<PodClassKey>, id: ClassId) {
        self.by_label.remove(label_tokens(key), id);
        self.by_term.remove(term_tokens(key), id);
        self.ids.remove(key);
        self.classes.remove(&id);
    }
}

/// Two indexes are equal if they have the same classes on the same nodes.
impl PartialEq for PodIndex {
    fn eq(&self, other: &Self) -> bool {
        let is_in_other = |class: &PodClass| {
            let same = other.ids.get(class.key()).and_then(|id| other.classes.get(id));
            same.is_some_and(|same| same.nodes().eq(class.nodes()))
        };
        self.classes.len() == other.classes.len() && self.classes().all(is_in_other)
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::framework::PodInfo;
    use schedscope_api::Rng;
    use schedscope_api::objects::{Node, Pod};

    const ANTI_AFFINITY: &str = "affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: \
                                 [{labelSelector: {matchLabels: {app: web}}, topologyKey: zone}]}}";

    fn pod(uid: &str, app: &str, rest: &str) -> Arc<PodInfo> {
        let yaml = format!(
            "{{metadata: {{name: {uid}, uid: {uid}, namespace: ns, labels: {{app: {app}}}}}, spec: {{{rest}}}}}"
        );
        Arc::new(PodInfo::new(Arc::new(serde_saphyr::from_str::<Pod>(&yaml).unwrap())))
    }

    fn empty_nodes(n: usize) -> Vec<Arc<NodeInfo>> {
        (0..n).map(|_| Arc::new(NodeInfo::with_node(Arc::new(Node::default())))).collect()
    }

    fn indexed(nodes: &[Arc<NodeInfo>]) -> PodIndex {
        let mut index = PodIndex::default();
        index.add_nodes(nodes.iter().enumerate());
        index
    }

    #[test]
    fn copies_of_a_pod_are_one_class() {
        let mut nodes = empty_nodes(2);
        Arc::make_mut(&mut nodes[1]).add_pod(pod("a", "web", ""));
        Arc::make_mut(&mut nodes[1]).add_pod(pod("b", "web", "nodeName: n"));
        Arc::make_mut(&mut nodes[0]).add_pod(pod("c", "web", ""));
        Arc::make_mut(&mut nodes[0]).add_pod(pod("d", "web", "affinity: {podAffinity: {}}"));
        let index = indexed(&nodes);
        let mut classes: Vec<_> =
            index.classes().map(|c| (c.key().affinity().is_some(), c.nodes().collect::<Vec<_>>())).collect();
        classes.sort();
        assert_eq!(classes, [(false, vec![(0, 1), (1, 2)]), (true, vec![(0, 1)])]);
    }

    #[test]
    fn incremental_updates_match_a_rebuilt_index() {
        let mut rng = Rng::new(7);
        let mut nodes = empty_nodes(5);
        let mut index = indexed(&nodes);
        for step in 0..500_u32 {
            let position = rng.below(5);
            let old = Arc::clone(&nodes[position]);
            let node = Arc::make_mut(&mut nodes[position]);
            if rng.below(2) == 0 || node.pods().is_empty() {
                let app = ["web", "db", "cache"][rng.below(3)];
                let affinity = ["", ANTI_AFFINITY][rng.below(2)];
                node.add_pod(pod(&step.to_string(), app, affinity));
            } else {
                let i = rng.below(node.pods().len());
                let removed = Arc::clone(&node.pods()[i].pod);
                node.remove_pod(&removed).unwrap();
            }
            index.replace_node(position, &old, &nodes[position]);
            assert_eq!(index, indexed(&nodes), "after step {step}");
        }
        for (position, node) in nodes.iter().enumerate() {
            index.replace_node(position, node, &NodeInfo::default());
        }
        let sizes = [index.classes.len(), index.ids.len(), index.by_label.0.len(), index.by_term.0.len()];
        assert_eq!(sizes, [0; 4], "nothing is retained for deleted pods");
    }
}
