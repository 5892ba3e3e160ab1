//! Finds the labels that a new node needs to satisfy both a pod and a pool.
//!
//! Requirements on different labels are independent. For one label, the only cases that they can distinguish are the
//! values that they list, the integers next to their `Gt` and `Lt` bounds, any other value, and a missing label.
//! Testing those cases is therefore exhaustive.

use std::collections::BTreeSet;

use schedscope_api::autoscaling::labels::{
    ARCH, CAPACITY_TYPE, INSTANCE_TYPE, NODE_POOL, OS, canonical, describes_instance, is_provider_label,
    karpenter_pool_of,
};
use schedscope_api::label::{HOSTNAME, ZONE};
use schedscope_api::node_selector::required_terms;
use schedscope_api::objects::{
    Labels, Node, NodeSelectorRequirement, PersistentVolumeClaim, Pod, PreferredSchedulingTerm, TaintEffect,
};
use schedscope_api::{NamespacedName, ObjectStore, Str};
use schedscope_scheduler::plugins::helper::taints::any_tolerates;

use super::answer::LabelConflict;
use crate::cluster::dependencies::claim_keys;

/// Maximum number of terms for one pod, and of label sets for one term. Both multiply.
pub(super) const MAX_ALTERNATIVES: usize = 64;
/// Maximum number of keys and values in the terms of a pod. The search takes quadratic time.
const MAX_SIZE: usize = 512;
/// Stands for every value that no requirement mentions. It is a number, so that it shows the lack of an upper bound.
pub(super) const OTHER_VALUE: &str = "999999999999";

/// Requirements that a node must meet together, each with the claim that it is from.
pub(super) type Term = Vec<(NodeSelectorRequirement, Option<Str>)>;

pub(super) fn requirement<T: ToString>(
    key: &str,
    operator: &str,
    values: impl IntoIterator<Item = T>,
) -> NodeSelectorRequirement {
    let values = values.into_iter().map(|value| value.to_string()).collect();
    NodeSelectorRequirement { key: key.to_owned(), operator: operator.to_owned(), values }
}

/// Returns the alternatives that a pod's node selector, its required node affinity and its volumes leave.
pub(super) fn terms_of(objects: &ObjectStore, pod: &Pod) -> Vec<Term> {
    let selector = pod.spec.node_selector.iter().map(|(key, value)| (requirement(key, "In", [value]), None));
    let affinity = required_terms(pod).iter().map(|term| term.match_expressions.clone()).collect();
    let claims = claim_keys(pod).filter_map(|key| objects.persistent_volume_claims.get(&key));
    let volumes =
        claims.filter_map(|claim| Some((volume_terms(objects, claim)?, Some(claim.metadata.name.clone()))));
    let mut terms: Vec<Term> = vec![selector.collect()];
    for (alternatives, claim) in volumes.chain([(affinity, None)]).filter(|(it, _)| !it.is_empty()) {
        let tagged =
            |list: &Vec<NodeSelectorRequirement>| list.iter().map(|it| (it.clone(), claim.clone())).collect();
        let combined =
            terms.iter().flat_map(|term| alternatives.iter().map(|it| [term.clone(), tagged(it)].concat()));
        terms = combined.take(MAX_ALTERNATIVES).collect();
    }
    terms
}

/// Returns whether terms are incomplete, or too large to search.
pub(super) fn is_too_large(terms: &[Term]) -> bool {
    terms.len() == MAX_ALTERNATIVES
        || terms.iter().flatten().map(|(it, _)| 1 + it.values.len()).sum::<usize>() > MAX_SIZE
}

fn volume_terms(
    objects: &ObjectStore,
    claim: &PersistentVolumeClaim,
) -> Option<Vec<Vec<NodeSelectorRequirement>>> {
    if claim.spec.volume_name.is_empty() {
        let class = objects.storage_classes.get(&NamespacedName::cluster(claim.class()))?;
        let terms = class.allowed_topologies.iter().map(|term| term.match_label_expressions.iter());
        return Some(
            terms.map(|term| term.map(|it| requirement(&it.key, "In", &it.values)).collect()).collect(),
        );
    }
    let volume = objects.persistent_volumes.get(&NamespacedName::cluster(claim.spec.volume_name.clone()))?;
    let selector = volume.spec.node_affinity.as_ref()?.required.as_ref()?;
    Some(selector.node_selector_terms.iter().map(|term| term.match_expressions.clone()).collect())
}

/// Returns the keys, other than the hostname, of the spread constraints that a pod must satisfy.
pub(super) fn spread_keys(pod: &Pod) -> impl Iterator<Item = &str> {
    let required =
        pod.spec.topology_spread_constraints.iter().filter(|it| it.when_unsatisfiable == "DoNotSchedule");
    required.map(|it| it.topology_key.as_str()).filter(|key| *key != HOSTNAME)
}

/// Returns the topology keys of a pod's required pod affinity, anti-affinity and spread constraints, except the
/// hostname. Whether a value of such a label suits the pod depends on where other pods run.
pub(super) fn topology_keys(pod: &Pod) -> BTreeSet<&str> {
    let affinities =
        pod.spec.affinity.iter().flat_map(|it| it.pod_affinity.iter().chain(&it.pod_anti_affinity));
    let keys = affinities.flat_map(|it| &it.required).map(|term| &*term.topology_key);
    keys.filter(|key| *key != HOSTNAME).chain(spread_keys(pod)).collect()
}

pub(super) fn allows(requirement: &NodeSelectorRequirement, value: Option<&str>) -> bool {
    let is_listed = value.is_some_and(|value| requirement.values.iter().any(|it| it == value));
    let order = || Some(value?.parse::<i64>().ok()?.cmp(&requirement.values.first()?.parse().ok()?));
    match requirement.operator.as_str() {
        "In" => is_listed,
        "NotIn" => !is_listed,
        "Exists" => value.is_some(),
        "DoesNotExist" => value.is_none(),
        "Gt" => order().is_some_and(|it| it.is_gt()),
        "Gte" => order().is_some_and(|it| it.is_ge()),
        "Lt" => order().is_some_and(|it| it.is_lt()),
        "Lte" => order().is_some_and(|it| it.is_le()),
        _ => false,
    }
}

/// Returns whether no value of a label, nor its lack, satisfies a term.
fn contradicts_itself(term: &Term, key: &str) -> bool {
    let unrestricted = vec![requirement::<&str>(key, "NotIn", [])];
    LabelSpace { requirements: unrestricted, ..LabelSpace::default() }.values(key, term, None).is_empty()
}

/// Karpenter takes the lack of a custom label to satisfy contradictory requirements, or `Exists` with `NotIn`.
pub(super) fn is_misread(pod: &Pod, term: &Term, key: &str) -> bool {
    let term = with_preferences(pod, term);
    let operators: BTreeSet<&str> =
        term.iter().filter(|(it, _)| it.key == key).map(|(it, _)| &*it.operator).collect();
    !describes_instance(key) && (contradicts_itself(&term, key) || operators == ["Exists", "NotIn"].into())
}

fn preferred_terms(pod: &Pod) -> impl Iterator<Item = &PreferredSchedulingTerm> {
    pod.spec.affinity.iter().flat_map(|it| &it.node_affinity).flat_map(|it| &it.preferred)
}

/// Returns a term as Karpenter tries it first, with the pod's strongest preference as a requirement.
fn with_preferences(pod: &Pod, term: &Term) -> Term {
    let strongest = preferred_terms(pod).min_by_key(|it| std::cmp::Reverse(it.weight));
    let added = strongest
        .into_iter()
        .flat_map(|it| &it.preference.match_expressions)
        .filter(|it| it.values.len() < MAX_ALTERNATIVES)
        .take(MAX_ALTERNATIVES);
    term.iter().cloned().chain(added.map(|it| (it.clone(), None))).collect()
}

/// Returns the terms that Karpenter is certain to try without a pod's preferences. It gives up all alternatives but the
/// last before it gives up a preference, and ignores a pod that prefers to avoid all of its nodes.
pub(super) fn reliable_terms<'t>(pod: &Pod, template: &Node, terms: &'t [Term]) -> &'t [Term] {
    let affinity = pod.spec.affinity.iter();
    let mut for_pods = affinity.flat_map(|it| it.pod_affinity.iter().chain(&it.pod_anti_affinity));
    let is_avoided = template.spec.taints.iter().any(|taint| {
        taint.effect == TaintEffect::PreferNoSchedule && !any_tolerates(&pod.spec.tolerations, taint, true)
    });
    let has_preference = preferred_terms(pod).next().is_some()
        || for_pods.any(|it| !it.preferred.is_empty())
        || pod.spec.topology_spread_constraints.iter().any(|it| it.when_unsatisfiable == "ScheduleAnyway")
        || is_avoided;

    let mut on_own_nodes = terms.first().map(|term| with_preferences(pod, term)).unwrap_or_default();
    on_own_nodes.push((requirement::<&str>(NODE_POOL, "Exists", []), None));
    match terms {
        _ if contradicts_itself(&on_own_nodes, NODE_POOL) => &[],
        // For pod affinity, it leaves out the domains of such a pool.
        _ if is_avoided && topology_keys(pod).len() > spread_keys(pod).count() => &[],
        [.., last] if has_preference => std::slice::from_ref(last),
        all => all,
    }
}

/// Returns what the first term lacks in a node's labels, unless they satisfy any term.
pub(super) fn conflict_with(terms: &[Term], labels: &Labels) -> Option<LabelConflict> {
    let conflicts = terms.iter().map(|term| {
        let value = |key: &str| labels.get(key).or_else(|| labels.get(canonical(key))).map(|it| &**it);
        let (unmet, claim) = term.iter().find(|(it, _)| !allows(it, value(&it.key)))?;
        // The name of a new node is not known.
        let offered = value(&unmet.key)
            .filter(|it| Some(*it) != value(HOSTNAME))
            .map(|it| requirement(&unmet.key, "In", [it]));
        Some(LabelConflict {
            required: vec![unmet.clone()],
            claim: claim.clone(),
            offered: Vec::from_iter(offered),
        })
    });
    conflicts.collect::<Option<Vec<_>>>()?.into_iter().next()
}

/// The labels that the nodes of a NodePool may have.
#[derive(Default)]
pub(super) struct LabelSpace {
    /// The pool's requirements, with one for each of its labels.
    pub requirements: Vec<NodeSelectorRequirement>,
    /// The zones in which the pool is known to be able to launch a node.
    pub known_zones: BTreeSet<Str>,
    /// The zones of all nodes.
    pub cluster_zones: BTreeSet<Str>,
}

impl LabelSpace {
    /// Returns the labels of the nodes that satisfy a term: one set for each combination of topology domains. With an
    /// `example`, they are those of its instance type. Otherwise the type and the zone may not exist.
    pub fn solve(
        &self,
        pod: &Pod,
        term: &Term,
        example: Option<&Node>,
    ) -> Result<Vec<Labels>, LabelConflict> {
        let topology = topology_keys(pod);
        let inherited = example.iter().flat_map(|node| node.metadata.labels.keys()).map(|key| &**key);
        let mut keys: BTreeSet<&str> = inherited.filter(|key| describes_instance(key)).collect();
        keys.extend(self.all(term).map(|it| it.key.as_str()));
        keys.extend(topology.iter().chain(&[OS, CAPACITY_TYPE, ZONE]));

        let mut solutions = vec![Labels::default()];
        for key in keys.iter().map(|key| canonical(key)).collect::<BTreeSet<_>>() {
            let mut values = self.values(key, term, example);
            if !topology.iter().any(|it| canonical(it) == key) {
                // The anti-affinity of other pods may exclude any zone.
                values.truncate(if key == ZONE { MAX_ALTERNATIVES } else { 1 });
            } else if example.is_some() {
                // Karpenter spreads only over the domains that a pool names or an instance type has.
                values.retain(|value| {
                    value.as_deref().is_some_and(|it| describes_instance(key) || self.names(key, it))
                });
            }
            if values.is_empty() {
                return Err(self.conflict(key, term));
            }
            let with = |labels: &Labels, value: &Option<Str>| {
                let mut labels = labels.clone();
                let aliases = keys.iter().copied().filter(|it| canonical(it) == key).chain([key]);
                labels.extend(aliases.filter_map(|alias| Some((alias.into(), value.clone()?))));
                labels
            };
            let combined = solutions.iter().flat_map(|labels| values.iter().map(|value| with(labels, value)));
            solutions = combined.take(MAX_ALTERNATIVES).collect();
        }
        Ok(solutions)
    }

    /// Returns the values of a label that the pool and a term allow. `None` is the lack of the label.
    pub fn values(&self, key: &str, term: &Term, example: Option<&Node>) -> Vec<Option<Str>> {
        let on_key: Vec<_> = self.all(term).filter(|it| canonical(&it.key) == key).collect();
        let some = |values: &[&str]| values.iter().map(|it| Some(Str::from(*it))).collect::<Vec<_>>();
        let all_zones = self.cluster_zones.iter().cloned().map(Some);

        let mut values: Vec<Option<Str>> = match (key, example) {
            (CAPACITY_TYPE, Some(_)) => some(&["on-demand", "spot"]),
            (CAPACITY_TYPE, None) => some(&["on-demand", "spot", "reserved"]),
            (OS, None) => some(&["linux", "windows"]),
            (ARCH | INSTANCE_TYPE, None) => distinguished_values(&on_key),
            (ZONE, Some(node)) if self.all(term).any(|it| it.key.ends_with("/zone-id")) => {
                some(node.label(ZONE).as_slice())
            }
            // The pool has some zone, and nothing depends on which.
            (ZONE, Some(_)) if self.known_zones.is_empty() && on_key.is_empty() => vec![None],
            (ZONE, Some(_)) => self.known_zones.iter().cloned().map(Some).collect(),
            (ZONE, None) => all_zones.chain(distinguished_values(&on_key)).collect(),
            (_, Some(node)) if is_provider_label(key) && karpenter_pool_of(node).is_none() => {
                some(node.label(key).as_slice())
            }
            (_, Some(node)) if describes_instance(key) => vec![node.label(key).map(Str::from)],
            _ if describes_instance(key) || self.on(key).next().is_some() => {
                distinguished_values(&on_key).into_iter().chain([None]).collect()
            }
            _ => vec![None],
        };

        let mut seen = BTreeSet::new();
        values.retain(|value| {
            seen.insert(value.clone()) && on_key.iter().all(|it| allows(it, value.as_deref()))
        });
        values
    }

    /// Returns the values of a label that the pool names or an example has, and [`OTHER_VALUE`] for further zones.
    pub fn domains(&self, key: &str, examples: &[Node]) -> BTreeSet<Str> {
        let mut domains = BTreeSet::new();
        if describes_instance(key) {
            domains.extend(
                examples.iter().flat_map(|node| self.values(key, &Term::new(), Some(node))).flatten(),
            );
        }

        let mut lists = self.on(key).filter(|it| it.operator == "In").peekable();
        if key == ZONE && lists.peek().is_none() {
            domains.insert(OTHER_VALUE.into());
        }
        domains.extend(lists.take(1).flat_map(|it| &it.values).map(|value| Str::from(value.as_str())));
        domains
    }

    /// Returns the requirements of a term and of the pool.
    pub fn all<'a>(&'a self, term: &'a Term) -> impl Iterator<Item = &'a NodeSelectorRequirement> {
        term.iter().map(|(it, _)| it).chain(&self.requirements)
    }

    fn on(&self, key: &str) -> impl Iterator<Item = &NodeSelectorRequirement> {
        self.requirements.iter().filter(move |it| canonical(&it.key) == key)
    }

    fn names(&self, key: &str, value: &str) -> bool {
        self.on(key).any(|it| it.operator == "In" && allows(it, Some(value)))
    }

    fn conflict(&self, key: &str, term: &Term) -> LabelConflict {
        let required = || term.iter().filter(|(it, _)| canonical(&it.key) == key);
        // One requirement of the pool usually suffices to rule out the pod.
        let is_decisive = |it: &&NodeSelectorRequirement| {
            Self { requirements: vec![(*it).clone()], ..Self::default() }.values(key, term, None).is_empty()
        };
        LabelConflict {
            required: required().map(|(it, _)| it.clone()).collect(),
            claim: required().find_map(|(_, claim)| claim.clone()),
            offered: self
                .on(key)
                .find(is_decisive)
                .map_or_else(|| self.on(key).cloned().collect(), |it| vec![it.clone()]),
        }
    }
}

fn distinguished_values(requirements: &[&NodeSelectorRequirement]) -> Vec<Option<Str>> {
    let mentioned = requirements.iter().flat_map(|it| &it.values);
    let numbers = mentioned.clone().filter_map(|value| value.parse::<i64>().ok());
    let neighbors =
        numbers.flat_map(|n| [n.saturating_sub(1), n.saturating_add(1)]).map(|n| n.max(0).to_string());
    let all = mentioned.cloned().chain(neighbors).chain([OTHER_VALUE, "0"].map(str::to_owned));
    all.map(|value| Some(value.into())).collect()
}
