//! Finds the node selection requirement that no node satisfies, and the existing label that was probably meant.

use std::collections::BTreeSet;
use std::sync::Arc;

use schedscope_api::Str;
use schedscope_api::namespace_selector::{DEFAULT_ANNOTATION, NamespaceSelector};
use schedscope_api::node_selector::{NodeRequirement, required_terms};
use schedscope_api::objects::{Node, NodeSelectorRequirement, Pod};
use schedscope_api::workload_name::controller_of;
use schedscope_api::workloads::{Workload, WorkloadSpec};
use schedscope_scheduler::plugins::names::NODE_AFFINITY;

use super::assessment::Nodes;
use super::cause::{LabelSuggestion, SelectorAuthor, SelectorMismatch, SelectorSource};
use crate::cluster::ClusterState;

/// The maximum length of a label key, in bytes.
const MAX_NAME_LENGTH: usize = 317;

/// Deprecated node labels and their replacements, from "Well-Known Labels, Annotations and Taints".
const REPLACED: [(&str, &str); 6] = [
    ("beta.kubernetes.io/arch", "kubernetes.io/arch"),
    ("beta.kubernetes.io/os", "kubernetes.io/os"),
    ("beta.kubernetes.io/instance-type", "node.kubernetes.io/instance-type"),
    ("failure-domain.beta.kubernetes.io/zone", "topology.kubernetes.io/zone"),
    ("failure-domain.beta.kubernetes.io/region", "topology.kubernetes.io/region"),
    ("node-role.kubernetes.io/master", "node-role.kubernetes.io/control-plane"),
];

/// Returns the existing name of which `wanted` is probably a misspelling.
///
/// Names that differ in a number or a short word, such as `zone-a` and `zone-b`, `a100` and `v100`, or `cpu` and
/// `gpu`, denote different things and are not misspellings. Neither are words that start differently, which include
/// opposites such as `internal` and `external`, or `trusted` and `untrusted`.
pub fn nearest<'a>(wanted: &str, existing: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let others = existing.into_iter().filter(|name| *name != wanted);
    others.filter_map(|name| Some((typo_distance(wanted, name)?, name))).min().map(|(_, name)| name)
}

fn typo_distance(a: &str, b: &str) -> Option<usize> {
    if a.len().abs_diff(b.len()) > 3 || a.len() > MAX_NAME_LENGTH {
        return None;
    }

    let words = |name: &str| -> Vec<String> {
        name.split(|c: char| !c.is_alphanumeric()).map(str::to_lowercase).collect()
    };
    let a = words(a);
    let b = words(b);
    if a.concat() == b.concat() {
        // The separators in `10-1-11` and `10-11-1` are significant.
        let numbers = |words: &[String]| -> Vec<String> {
            let parts = words.iter().flat_map(|word| word.split(|c: char| !c.is_ascii_digit()));
            parts.filter(|part| !part.is_empty()).map(str::to_owned).collect()
        };
        return (numbers(&a) == numbers(&b)).then_some(0);
    }

    // A typo is in exactly one word.
    let mut different = a.iter().zip(&b).filter(|(a, b)| a != b);
    let (x, y) = different.next()?;
    if a.len() != b.len() || different.next().is_some() {
        return None;
    }

    let distance = strsim::osa_distance(x, y);
    let length = x.len().max(y.len());
    let has_digit = x.chars().chain(y.chars()).any(|c| c.is_ascii_digit());
    let is_size = x.trim_start_matches('x') == y.trim_start_matches('x');
    let starts_alike = x.chars().take(distance).eq(y.chars().take(distance));
    (starts_alike && !has_digit && !is_size && length >= 4 && distance <= 1 + usize::from(length >= 8))
        .then_some(distance)
}

/// Returns the label key of `nodes` that replaces `key`, or of which `key` is a misspelling or lacks the prefix.
pub(super) fn nearest_key(key: &str, nodes: &[&Node]) -> Option<Str> {
    let keys: BTreeSet<&str> =
        nodes.iter().flat_map(|node| node.metadata.labels.keys()).map(|key| &**key).collect();
    if keys.contains(key) {
        return None;
    }
    let name_of = |key: &str| key.rsplit('/').next().unwrap_or_default().to_owned();
    let same_name = || {
        // In reverse order, `topology.` and `kubernetes.io/` come before their deprecated forms.
        keys.iter().rev().copied().find(|other| name_of(other) == name_of(key))
    };
    let replacement = replacement(key).filter(|new| keys.contains(new));
    replacement.or_else(|| nearest(key, keys.iter().copied())).or_else(same_name).map(Str::from)
}

fn replacement(key: &str) -> Option<&'static str> {
    REPLACED.iter().find(|(old, _)| *old == key).map(|(_, new)| *new)
}

/// A node, and the requirements for which NodeAffinity rejects it.
struct Compared<'a> {
    node: &'a Node,
    unmet: Vec<Arc<NodeRequirement>>,
}

/// Returns why none of `nodes` matches the pod. Of several affinity terms, one with a likely typo is preferred.
pub(super) fn mismatch(pod: &Pod, nodes: &Nodes<'_>) -> Option<SelectorMismatch> {
    let nodes =
        nodes.iter().map(|it| Compared { node: it.node, unmet: it.evidence(NODE_AFFINITY).requirements });
    let nodes: Vec<Compared<'_>> = nodes.collect();
    let mut all: Vec<NodeRequirement> = NodeRequirement::of_pod(pod).collect();
    all.sort_by_key(|it| it.source);
    let with_term = |term: usize| {
        let together: Vec<_> = all.iter().filter(|it| it.term.is_none_or(|it| it == term)).collect();
        first_unmet(&together, &nodes)
    };
    (0..required_terms(pod).len().max(1)).filter_map(with_term).min_by_key(|it| it.suggestion.is_none())
}

/// Returns who wrote the requirement of a mismatch into the pod.
pub(super) fn author(cluster: ClusterState<'_>, pod: &Pod, mismatch: &SelectorMismatch) -> SelectorAuthor {
    let (kind, name) = controller_of(pod);
    if mismatch.source == SelectorSource::Field && kind == "DaemonSet" {
        return SelectorAuthor::DaemonSetController;
    }
    let key = mismatch.requirement.key.as_str();
    let declared = cluster.declared_workload(pod, false);
    let is_in_template = declared.is_some_and(|it| it.template().spec.node_selector.contains_key(key));
    if mismatch.source != SelectorSource::NodeSelector || is_in_template {
        return SelectorAuthor::User;
    }
    if let Some(selector) = NamespaceSelector::of(cluster.objects(), &pod.metadata.namespace)
        && selector.labels.contains_key(key)
    {
        return match selector.annotation {
            DEFAULT_ANNOTATION => SelectorAuthor::Admission,
            annotation => SelectorAuthor::Namespace(annotation),
        };
    }

    let controller = declared.filter(|it| it.kind_name() == kind && *it.metadata.name == *name);
    if controller.is_some_and(|it| has_template_of(it, pod)) {
        SelectorAuthor::Admission
    } else {
        SelectorAuthor::User
    }
}

/// Returns whether a Pending pod was created from the template that its controller has now.
fn has_template_of(controller: &Workload, pod: &Pod) -> bool {
    let is_current = match &controller.spec {
        WorkloadSpec::Job(_) => true,
        // A rolling update replaces an unavailable pod at once.
        WorkloadSpec::DaemonSet(spec) => spec.update_strategy.type_ != "OnDelete",
        _ => pod.metadata.labels.contains_key("pod-template-hash"),
    };

    is_current && !controller.template().spec.containers.is_empty()
}

fn is_satisfied(requirement: &NodeRequirement, node: &Compared<'_>) -> bool {
    node.unmet.iter().all(|it| **it != *requirement)
}

fn first_unmet(all: &[&NodeRequirement], nodes: &[Compared<'_>]) -> Option<SelectorMismatch> {
    let describe = |unmet: &NodeRequirement, others: &[&NodeRequirement]| {
        let source = unmet.source;
        let requirement = unmet.declared.clone();
        let left = nodes.iter().filter(|node| others.iter().all(|other| is_satisfied(other, node)));
        let left: Vec<&Node> = left.map(|it| it.node).collect();
        let values: BTreeSet<&Str> =
            left.iter().filter_map(|node| node.metadata.labels.get(&*requirement.key)).collect();
        let may_be_typo = others.is_empty() && source != SelectorSource::Field;
        SelectorMismatch {
            source,
            author: SelectorAuthor::User,
            suggestion: if may_be_typo { suggestion(&requirement, &values, &left) } else { None },
            existing_values: values.into_iter().cloned().collect(),
            together_with: others.iter().map(|other| other.declared.clone()).collect(),
            requirement,
        }
    };

    if let Some(unmet) = all.iter().find(|it| !nodes.iter().any(|node| is_satisfied(it, node))) {
        return Some(describe(unmet, &[]));
    }

    let mut left = Vec::from_iter(nodes);
    let mut narrowing = Vec::new();
    for &next in all {
        let n_before = left.len();
        left.retain(|node| is_satisfied(next, node));
        if left.is_empty() {
            let conflicts = |other: &&NodeRequirement| {
                !nodes.iter().any(|node| is_satisfied(other, node) && is_satisfied(next, node))
            };
            let single = narrowing.iter().copied().find(conflicts);
            return Some(describe(next, &single.map_or(narrowing, |single| vec![single])));
        }
        if left.len() < n_before {
            narrowing.push(next);
        }
    }
    None
}

fn suggestion(
    unmet: &NodeSelectorRequirement,
    values: &BTreeSet<&Str>,
    nodes: &[&Node],
) -> Option<LabelSuggestion> {
    if !matches!(&*unmet.operator, "In" | "Exists") {
        return None;
    }

    if values.is_empty() {
        let key = nearest_key(&unmet.key, nodes)?;
        // Only the presence of a role label matters, and distributions give it different values.
        let is_accepted = |value: &&Str| {
            unmet.operator == "Exists"
                || unmet.values.iter().any(|it| **it == ***value)
                || key.starts_with("node-role.kubernetes.io/")
        };
        let value = nodes.iter().filter_map(|node| node.metadata.labels.get(&key)).find(is_accepted)?.clone();
        return Some(LabelSuggestion { is_replacement: replacement(&unmet.key) == Some(&*key), key, value });
    }

    let existing = || values.iter().map(|value| &***value);
    // Generated host names differ in a letter or two, so a similar name is another node.
    let same_host = |wanted: &str| {
        existing().find(|name| {
            typo_distance(wanted, name) == Some(0)
                || name.strip_prefix(wanted).is_some_and(|rest| rest.starts_with('.'))
        })
    };
    // uname reports architectures by other names than the label has.
    let alias = |wanted: &str| match wanted {
        "x86_64" | "x86-64" | "x64" => existing().find(|name| *name == "amd64"),
        "aarch64" => existing().find(|name| *name == "arm64"),
        _ => None,
    };

    let meant = |wanted: &str| match &*unmet.key {
        "kubernetes.io/hostname" => same_host(wanted),
        _ => nearest(wanted, existing()).or_else(|| alias(wanted)),
    };
    let value = unmet.values.iter().find_map(|wanted| meant(wanted))?;
    Some(LabelSuggestion { key: unmet.key.as_str().into(), value: value.into(), is_replacement: false })
}
