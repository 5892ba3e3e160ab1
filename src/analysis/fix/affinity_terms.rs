//! Candidate fixes that drop a single affinity expression or term instead of the whole affinity.
//!
//! Node affinity terms are ORed and their expressions are ANDed, so a term matches once its failing
//! expressions are removed. Pod affinity and anti-affinity terms are ANDed, so any one of them may be the
//! blocker.

use schedscope_api::Str;
use schedscope_api::node_selector::ParsedNodeSelector;
use schedscope_api::objects::{
    Node, NodeSelector, NodeSelectorRequirement, NodeSelectorTerm, Pod, PodAffinityTerm,
};

use super::change::{Change, ChangeKind};
use super::patch::PatchOp;

/// Returns the JSON pointer to the required terms of an affinity type.
pub(super) fn required_path(field: &str) -> String {
    format!("/spec/affinity/{field}/requiredDuringSchedulingIgnoredDuringExecution")
}

/// Proposes dropping the failing requirements of each term that the node partly matches. Never empties a
/// term, because an empty term matches no node.
pub(super) fn relax_node_affinity(selector: &NodeSelector, node: &Node) -> Vec<Change> {
    let mut changes = Vec::new();
    for (at, term) in selector.node_selector_terms.iter().enumerate() {
        let root = format!("{}/nodeSelectorTerms/{at}", required_path("nodeAffinity"));
        let is_met = |is_field: bool, requirement: &NodeSelectorRequirement| {
            let mut alone = NodeSelectorTerm::default();
            let list = if is_field { &mut alone.match_fields } else { &mut alone.match_expressions };
            list.push(requirement.clone());
            let alone = NodeSelector { node_selector_terms: vec![alone] };
            ParsedNodeSelector::lenient(&alone, "").matches(node)
        };
        let lists = [("matchExpressions", &term.match_expressions), ("matchFields", &term.match_fields)];
        let (mut ops, mut texts) = (Vec::new(), Vec::new());
        for (list, requirements) in lists {
            // Remove in reverse order, so that the indices stay valid.
            for (index, requirement) in requirements.iter().enumerate().rev() {
                if !is_met(list == "matchFields", requirement) {
                    ops.push(PatchOp::remove(format!("{root}/{list}/{index}")));
                    texts.push(describe(requirement));
                }
            }
        }
        if ops.is_empty() || ops.len() == term.match_expressions.len() + term.match_fields.len() {
            continue;
        }
        texts.reverse();
        let description = format!("drop {} from the required node affinity", texts.join(", "));
        changes.push(Change::for_pod(ChangeKind::DropNodeAffinity, description, cost(ops.len()), ops));
    }
    changes
}

/// Proposes dropping each required pod affinity term, if there are several. Verification determines which one
/// blocks the pod.
pub(super) fn relax_pod_affinity(pod: &Pod) -> Vec<Change> {
    let terms = pod.spec.affinity.as_ref().and_then(|affinity| affinity.pod_affinity.as_ref());
    let terms = terms.map_or(&[][..], |affinity| &affinity.required);
    let indices = (0..terms.len()).filter(|_| terms.len() > 1);
    indices
        .filter_map(|at| {
            drop_terms(ChangeKind::DropPodAffinity, "podAffinity", "required pod affinity", terms, &[at])
        })
        .collect()
}

/// Proposes dropping the required pod anti-affinity terms with these topology keys, individually and
/// together.
pub(super) fn relax_pod_anti_affinity(pod: &Pod, keys: &[&Str]) -> Vec<Change> {
    let terms = pod.spec.affinity.as_ref().and_then(|affinity| affinity.pod_anti_affinity.as_ref());
    let terms = terms.map_or(&[][..], |affinity| &affinity.required);
    let has_key = |term: &PodAffinityTerm| keys.iter().any(|key| ***key == *term.topology_key);
    let matching: Vec<usize> =
        terms.iter().enumerate().filter(|(_, term)| has_key(term)).map(|(at, _)| at).collect();
    let mut sets: Vec<Vec<usize>> = matching.iter().map(|at| vec![*at]).collect();
    if matching.len() > 1 {
        sets.push(matching);
    }
    sets.retain(|set| set.len() < terms.len());
    let (kind, description) = (ChangeKind::DropPodAntiAffinity, "required pod anti-affinity");
    sets.iter().filter_map(|set| drop_terms(kind, "podAntiAffinity", description, terms, set)).collect()
}

fn drop_terms(
    kind: ChangeKind,
    field: &str,
    description: &str,
    terms: &[PodAffinityTerm],
    indices: &[usize],
) -> Option<Change> {
    let root = required_path(field);
    let ops: Vec<PatchOp> = indices.iter().rev().map(|at| PatchOp::remove(format!("{root}/{at}"))).collect();
    let texts: Option<Vec<String>> = indices
        .iter()
        .map(|at| Some(format!("term {} (over {})", at + 1, terms.get(*at)?.topology_key)))
        .collect();
    let description = format!("drop {} of the {description}", texts?.join(", "));
    Some(Change::for_pod(kind, description, cost(ops.len()), ops))
}

/// Returns the cost of dropping `n` items: less than dropping the whole affinity for one, and never more for
/// several.
fn cost(n: usize) -> u32 {
    if n == 1 { 4 } else { 5 }
}

fn describe(requirement: &NodeSelectorRequirement) -> String {
    let NodeSelectorRequirement { key, operator, values } = requirement;
    if values.is_empty() {
        format!("{key} {operator}")
    } else {
        format!("{key} {operator} [{}]", values.join(", "))
    }
}
