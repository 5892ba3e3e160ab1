//! Evaluates a pod's topology spread constraints and pod affinity terms per domain, including where the pod
//! is allowed.
//!
//! Mirrors `podtopologyspread` and `interpodaffinity` on the nodes of a view. The plugins make the decision.
//! A test compares the result for each domain with the plugins' results for its nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::node_selector::RequiredNodeAffinity;
use schedscope_api::objects::{Labels, Node, Pod, PodAffinityTerm, TopologySpreadConstraint};
use schedscope_api::{NamespacedName, Selector, Str};
use schedscope_scheduler::config::Gate;
use schedscope_scheduler::framework::{AffinityTerm, LabelBits, NodeInfo, PodInfo};
use schedscope_scheduler::plugins::helper::taints::first_untolerated;
use schedscope_scheduler::view::View;

use crate::wording::text::listed;

const N_EXAMPLES: usize = 6;

/// Counts pods and adds their names to `examples` until it is full.
fn count<'p>(pods: impl Iterator<Item = &'p Arc<PodInfo>>, examples: &mut Vec<NamespacedName>) -> usize {
    pods.inspect(|info| examples.extend((examples.len() < N_EXAMPLES).then(|| info.pod.key()))).count()
}

/// A topology domain: the nodes that share one value of a label.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DomainRow {
    /// The label value.
    pub name: Str,
    /// Number of eligible nodes.
    pub n_nodes: usize,
    /// Number of matching pods.
    pub n_pods: i64,
    /// The skew that would result from placing the pod in this domain.
    pub skew: i64,
    /// Whether this constraint allows the pod in this domain.
    pub is_allowed: bool,
}

/// A constraint with its domains.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SpreadView {
    /// The topology key.
    pub key: Str,
    /// The largest skew that is allowed.
    pub max_skew: i32,
    /// Whether the constraint filters nodes (`DoNotSchedule`) rather than only affecting the score.
    pub is_hard: bool,
    /// The selector for matching pods.
    pub selector: String,
    /// Whether the pod matches the selector itself.
    pub counts_itself: bool,
    /// The global minimum of matching pods, or 0 if there are fewer domains than `minDomains`.
    pub minimum: i64,
    /// The value of `minDomains`, if there are fewer domains than that.
    pub too_few_domains: Option<i32>,
    /// The first few matching pods.
    pub examples: Vec<NamespacedName>,
    /// The domains by name.
    pub domains: Vec<DomainRow>,
    /// Number of nodes that lack the label or are excluded by the node inclusion policies.
    pub n_left_out: usize,
}

/// The kind of an inter-pod affinity term.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AffinityKind {
    /// The pod's required affinity.
    Required,
    /// The pod's preferred affinity.
    Preferred,
    /// The pod's required anti-affinity.
    RequiredAnti,
    /// The pod's preferred anti-affinity.
    PreferredAnti,
    /// The required anti-affinity of existing pods.
    ExistingAnti,
}

impl AffinityKind {
    /// Returns the kind as a verb phrase whose subject is the pod.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Required => "requires",
            Self::Preferred => "prefers",
            Self::RequiredAnti => "avoids",
            Self::PreferredAnti => "prefers to avoid",
            Self::ExistingAnti => "is excluded",
        }
    }
}

/// An affinity or anti-affinity term of the pod, or an anti-affinity term of existing pods.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AffinityView {
    /// The kind of term.
    pub kind: AffinityKind,
    /// The topology key.
    pub key: Str,
    /// A description of the pods that the term refers to.
    pub pods: String,
    /// The domains that contain such pods, each with their number.
    pub domains: Vec<(Str, usize)>,
    /// The first few of those pods.
    pub examples: Vec<NamespacedName>,
    /// Whether the term has a `namespaceSelector`, which cannot be evaluated here without namespace labels.
    pub has_namespace_selector: bool,
}

struct Constraint<'c> {
    spec: &'c TopologySpreadConstraint,
    selector: Selector,
    /// Labels that matching pods share with the pod (`matchLabelKeys`).
    shared_labels: Labels,
    has_comparison_operators: bool,
}

impl Constraint<'_> {
    fn matches(&self, labels: &Labels) -> bool {
        self.selector.matches(labels)
            && self.shared_labels.iter().all(|(key, value)| labels.get(key) == Some(value))
    }

    fn is_hard(&self) -> bool {
        self.spec.when_unsatisfiable == "DoNotSchedule"
    }

    fn includes_node(&self, pod: &Pod, required: &RequiredNodeAffinity, node: &Node) -> bool {
        let honors = |policy: &Option<String>, default: bool| {
            policy.as_ref().map_or(default, |policy| policy == "Honor")
        };
        if honors(&self.spec.node_affinity_policy, true) && !required.matches(node) {
            return false;
        }
        !honors(&self.spec.node_taints_policy, false)
            || first_untolerated(&node.spec.taints, &pod.spec.tolerations, self.has_comparison_operators)
                .is_none()
    }
}

/// Evaluates a pod's spread constraints on the nodes of a view. The profile's default constraints are not included.
pub fn spreads(view: &View, pod: &Pod) -> Vec<SpreadView> {
    let has_comparison_operators = view.gates.is_enabled(Gate::TaintTolerationComparisonOperators);

    let mut parsed = Vec::new();
    for spec in &pod.spec.topology_spread_constraints {
        let Ok(selector) = Selector::from_label_selector(spec.label_selector.as_ref()) else { continue };
        // A selector that matches nothing is not narrowed by `matchLabelKeys`.
        let keys: &[_] = if selector.is_nothing() { &[] } else { &spec.match_label_keys };
        let shared_labels = keys.iter().filter_map(|key| pod.metadata.labels.get_key_value(key.as_str()));
        let shared_labels = shared_labels.map(|(key, value)| (key.clone(), value.clone())).collect();
        parsed.push(Constraint { spec, selector, shared_labels, has_comparison_operators });
    }

    parsed.iter().map(|constraint| spread(&view.nodes, pod, constraint, &parsed)).collect()
}

fn spread(
    nodes: &[Arc<NodeInfo>],
    pod: &Pod,
    constraint: &Constraint<'_>,
    all: &[Constraint<'_>],
) -> SpreadView {
    let key = constraint.spec.topology_key.as_str();
    let required = RequiredNodeAffinity::of(pod);

    // A node is eligible only if it has the topology keys of all constraints with the same
    // `whenUnsatisfiable`.
    let other_keys: Vec<&str> = all
        .iter()
        .filter(|other| other.is_hard() == constraint.is_hard())
        .map(|other| other.spec.topology_key.as_str())
        .filter(|other| *other != key)
        .collect();

    let mut examples = Vec::new();
    let mut domains: BTreeMap<&Str, (usize, i64)> = BTreeMap::new();
    let mut n_left_out = 0;
    let needed = LabelBits::needed_by(constraint.spec.label_selector.as_ref());
    for info in nodes {
        let Some(node) = info.node() else { continue };
        let has_all = other_keys.iter().all(|key| node.metadata.labels.contains_key(*key));
        let value = match node.metadata.labels.get(key) {
            Some(value) if has_all && constraint.includes_node(pod, &required, node) => value,
            _ => {
                n_left_out += 1;
                continue;
            }
        };

        let is_counted = |other: &Pod| {
            other.metadata.namespace == pod.metadata.namespace
                && !other.is_terminating()
                && (!constraint.selector.is_empty() || !constraint.shared_labels.is_empty())
                && constraint.matches(&other.metadata.labels)
        };
        let n_pods =
            count(info.pods_that_may_have(needed).filter(|other| is_counted(&other.pod)), &mut examples);
        let (n_nodes, pods) = domains.entry(value).or_default();
        *n_nodes += 1;
        *pods += i64::try_from(n_pods).unwrap_or(i64::MAX);
    }

    let min_domains = constraint.spec.min_domains.unwrap_or(1);
    let is_too_few = domains.len() < usize::try_from(min_domains).unwrap_or_default();
    let fewest = domains.values().map(|(_, pods)| *pods).min().unwrap_or_default();
    let minimum = if is_too_few { 0 } else { fewest };

    let counts_itself = constraint.matches(&pod.metadata.labels);
    let max_skew = constraint.spec.max_skew;
    let domains = domains
        .into_iter()
        .map(|(name, (n_nodes, n_pods))| {
            let skew = n_pods + i64::from(counts_itself) - minimum;
            let is_allowed = !constraint.is_hard() || skew <= i64::from(max_skew);
            DomainRow { name: name.clone(), n_nodes, n_pods, skew, is_allowed }
        })
        .collect();

    let shared_labels = constraint.shared_labels.iter().map(|(key, value)| format!("{key}={value}"));
    let selector: Vec<String> = [constraint.selector.to_string()]
        .into_iter()
        .filter(|text| !text.is_empty())
        .chain(shared_labels)
        .collect();

    SpreadView {
        key: key.into(),
        max_skew,
        is_hard: constraint.is_hard(),
        selector: selector.join(","),
        counts_itself,
        minimum,
        too_few_domains: is_too_few.then_some(min_domains),
        domains,
        n_left_out,
        examples,
    }
}

/// Evaluates the affinity terms that apply to a pod: its own, then the anti-affinity of existing pods.
pub fn affinities(nodes: &[Arc<NodeInfo>], pod: &PodInfo) -> Vec<AffinityView> {
    let spec = pod.pod.spec.affinity.as_ref();
    let mut views = Vec::new();
    let mut add = |kind, term: &PodAffinityTerm| {
        if let Ok(parsed) = AffinityTerm::new(&pod.pod.metadata.namespace, term) {
            views.push(evaluate_term(nodes, kind, term, &parsed));
        }
    };

    if let Some(affinity) = spec.and_then(|affinity| affinity.pod_affinity.as_ref()) {
        affinity.required.iter().for_each(|term| add(AffinityKind::Required, term));
        affinity.preferred.iter().for_each(|term| add(AffinityKind::Preferred, &term.pod_affinity_term));
    }
    if let Some(affinity) = spec.and_then(|affinity| affinity.pod_anti_affinity.as_ref()) {
        affinity.required.iter().for_each(|term| add(AffinityKind::RequiredAnti, term));
        affinity.preferred.iter().for_each(|term| add(AffinityKind::PreferredAnti, &term.pod_affinity_term));
    }
    views.extend(existing_anti_affinities(nodes, &pod.pod));
    views
}

fn evaluate_term(
    nodes: &[Arc<NodeInfo>],
    kind: AffinityKind,
    term: &PodAffinityTerm,
    parsed: &AffinityTerm,
) -> AffinityView {
    let namespace_labels = Labels::new();
    let mut examples = Vec::new();
    let mut domains: BTreeMap<Str, usize> = BTreeMap::new();
    let needed = LabelBits::needed_by(term.label_selector.as_ref());

    for info in nodes {
        let Some(value) = info.node().and_then(|node| node.metadata.labels.get(parsed.topology_key())) else {
            continue;
        };

        let matches = |other: &&Arc<PodInfo>| {
            let metadata = &other.pod.metadata;
            parsed.matches(&metadata.namespace, &metadata.labels, &namespace_labels)
        };
        let n = count(info.pods_that_may_have(needed).filter(matches), &mut examples);
        if n > 0 {
            *domains.entry(value.clone()).or_default() += n;
        }
    }

    let pods = Selector::from_label_selector(term.label_selector.as_ref())
        .map(|selector| selector.to_string())
        .unwrap_or_default();
    AffinityView {
        kind,
        key: parsed.topology_key().clone(),
        pods: if pods.is_empty() { String::from("any pod") } else { pods },
        domains: domains.into_iter().collect(),
        examples,
        has_namespace_selector: term.namespace_selector.is_some(),
    }
}

/// Returns the domains from which the required anti-affinity of existing pods excludes the pod.
fn existing_anti_affinities(nodes: &[Arc<NodeInfo>], pod: &Pod) -> Vec<AffinityView> {
    let namespace_labels = Labels::new();
    let metadata = &pod.metadata;
    let mut by_key: BTreeMap<Str, (BTreeMap<Str, usize>, BTreeSet<String>)> = BTreeMap::new();

    for info in nodes.iter().filter(|info| info.has_pods_with_affinity()) {
        let Some(node) = info.node() else { continue };
        for other in info.pods().iter().filter(|other| other.affinity.is_some() && other.uid() != pod.uid()) {
            let terms = other.affinity.iter().flat_map(|affinity| &affinity.required_anti_affinity);
            for term in
                terms.filter(|term| term.matches(&metadata.namespace, &metadata.labels, &namespace_labels))
            {
                let Some(value) = node.metadata.labels.get(term.topology_key()) else { continue };
                let (domains, owners) = by_key.entry(term.topology_key().clone()).or_default();
                *domains.entry(value.clone()).or_default() += 1;
                owners.insert(other.pod.key().to_string());
            }
        }
    }

    by_key
        .into_iter()
        .map(|(key, (domains, owners))| AffinityView {
            kind: AffinityKind::ExistingAnti,
            key,
            pods: listed(&owners.into_iter().collect::<Vec<_>>(), 3),
            domains: domains.into_iter().collect(),
            examples: Vec::new(),
            has_namespace_selector: false,
        })
        .collect()
}
