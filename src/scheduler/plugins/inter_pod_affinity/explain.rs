//! The counts behind a Filter result or a score. For display only; they do not affect scheduling.

use super::counts::TopologyCounts;

use schedscope_api::Str;

/// The count of matching pods in a node's domain for one topology key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PodsInDomain {
    /// The topology key.
    pub key: Str,
    /// The node's domain, or `None` if the node does not have the label.
    pub domain: Option<Str>,
    /// The number of pods, or the sum of the weights.
    pub number: i64,
    /// The number of the incoming pod's terms with this key. Their counts are summed.
    pub n_terms: usize,
}

/// The inputs of the three Filter checks for one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AffinityOnNode {
    /// The pods that match all of the incoming pod's required affinity terms.
    pub affinity: Vec<PodsInDomain>,
    /// Whether the incoming pod may be the first of its group: it matches its own terms, and no existing pod
    /// does.
    pub may_be_first: bool,
    /// The pods that match one of the incoming pod's required anti-affinity terms.
    pub anti_affinity: Vec<PodsInDomain>,
    /// The existing pods whose anti-affinity the incoming pod would violate.
    pub existing_anti_affinity: Vec<PodsInDomain>,
}

impl AffinityOnNode {
    /// Whether the node passes Filter.
    pub fn is_kept(&self) -> bool {
        let has_all = self.affinity.iter().all(|pods| pods.domain.is_some() && pods.number > 0);
        let has_keys = self.affinity.iter().all(|pods| pods.domain.is_some());
        let has_none = |pods: &[PodsInDomain]| pods.iter().all(|pods| pods.number <= 0);
        (has_all || has_keys && self.may_be_first)
            && has_none(&self.anti_affinity)
            && has_none(&self.existing_anti_affinity)
    }
}

pub(super) fn in_domains(
    counts: &TopologyCounts,
    position: Option<usize>,
    n_terms: impl Fn(&str) -> usize,
) -> Vec<PodsInDomain> {
    let keys = counts.keys().map(|(domains, counts)| {
        let domain = position.and_then(|position| domains.at(position));
        PodsInDomain {
            key: domains.key().clone(),
            domain: domain.and_then(|domain| domains.values().get(domain as usize).cloned()),
            number: domain.map_or(0, |domain| counts.get(domain)),
            n_terms: n_terms(domains.key()),
        }
    });
    keys.collect()
}
