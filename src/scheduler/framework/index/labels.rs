//! The nodes of a snapshot by label, for topology domains and node selectors.

use std::sync::{Arc, Mutex, PoisonError};

use rustc_hash::FxHashMap;

use crate::framework::node_info::NodeInfo;
use crate::framework::node_set::NodeSet;
use crate::framework::topology::Domains;
use schedscope_api::Str;
use schedscope_api::node_selector::{ParsedNodeSelector, RequiredNodeAffinity, Term};
use schedscope_api::selector::{Operator, Requirement};

/// Maximum number of label keys that stay indexed. Pods choose the keys, so there must be a limit.
const N_KEYS_MAX: usize = 256;

/// The domains of the label keys that have been queried. Valid while no node's labels or position change.
#[derive(Debug, Default)]
pub struct LabelIndex {
    by_key: Mutex<FxHashMap<Str, Arc<Domains>>>,
}

impl LabelIndex {
    pub fn domains(&self, nodes: &[Arc<NodeInfo>], key: &str) -> Arc<Domains> {
        let mut by_key = self.by_key.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(domains) = by_key.get(key) {
            return Arc::clone(domains);
        }
        if by_key.len() == N_KEYS_MAX {
            by_key.clear();
        }
        let domains = Arc::new(Domains::new(Str::from(key), nodes));
        by_key.insert(domains.key().clone(), Arc::clone(&domains));
        domains
    }

    pub const fn over<'a>(&'a self, nodes: &'a [Arc<NodeInfo>]) -> NodeLabels<'a> {
        NodeLabels { index: self, nodes }
    }
}

/// Evaluates node selectors on all nodes of a snapshot at once. Each method returns the nodes for which the
/// argument's `matches` method returns `true`.
#[derive(Clone, Copy, Debug)]
pub struct NodeLabels<'a> {
    index: &'a LabelIndex,
    nodes: &'a [Arc<NodeInfo>],
}

impl NodeLabels<'_> {
    /// Returns the nodes that satisfy a pod's `nodeSelector` and required node affinity.
    pub fn matching_required(self, required: &RequiredNodeAffinity) -> NodeSet {
        let mut nodes = match required.affinity() {
            Some(selector) => self.matching_selector(selector),
            None => NodeSet::all(self.nodes.len()),
        };
        for (key, value) in required.node_selector() {
            let domains = self.index.domains(self.nodes, key);
            nodes.intersect(&domains.groups().nodes_in(domains.find(value)));
        }
        nodes
    }

    /// Returns the nodes that match any term of the selector.
    pub fn matching_selector(self, selector: &ParsedNodeSelector) -> NodeSet {
        let mut nodes = NodeSet::empty(self.nodes.len());
        selector.terms().iter().for_each(|term| nodes.unite(&self.matching_term(term)));
        nodes
    }

    /// Returns the nodes that match the term.
    pub fn matching_term(self, term: &Term) -> NodeSet {
        let mut nodes = NodeSet::all(self.nodes.len());
        term.expressions().iter().for_each(|requirement| self.require(requirement, &mut nodes));
        if term.has_fields() {
            return nodes.select(|position| term.matches_name(self.nodes[position].name()));
        }
        nodes
    }

    /// Removes the nodes that do not satisfy the requirement.
    fn require(self, requirement: &Requirement, nodes: &mut NodeSet) {
        let domains = self.index.domains(self.nodes, requirement.key());
        let listed =
            || domains.groups().nodes_in(requirement.values().iter().filter_map(|it| domains.find(it)));
        match requirement.operator() {
            Operator::In => nodes.intersect(&listed()),
            Operator::NotIn => nodes.subtract(&listed()),
            Operator::Exists => nodes.intersect(domains.labeled()),
            Operator::DoesNotExist => nodes.subtract(domains.labeled()),
            Operator::GreaterThan | Operator::LessThan => {
                let matches = |position: usize| {
                    self.nodes[position].node().is_some_and(|node| requirement.matches(&node.metadata.labels))
                };
                nodes.intersect(&domains.groups().select(matches));
            }
        }
    }
}
