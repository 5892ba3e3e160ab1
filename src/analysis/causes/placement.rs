//! The causes that concern the placement of other pods: host ports, inter-pod affinity and topology spread.

use std::collections::{BTreeMap, BTreeSet};

use schedscope_api::objects::{Labels, Node, Pod};
use schedscope_api::selector::Operator;
use schedscope_api::{NamespacedName, Selector, Str};
use schedscope_scheduler::config::Behavior;
use schedscope_scheduler::framework::{AffinityTerm, PodInfo};
use schedscope_scheduler::plugins::names::NODE_PORTS;
use schedscope_scheduler::plugins::pod_topology_spread::{SpreadOnNode, explain_spread};

use super::assessment::{Assessment, Candidate, Nodes};
use super::cause::{AffinityTargets, Cause, NodeSet, Skew, SkewReason};
use super::holders::holders;
use super::labels::nearest_key;
use super::obstacle::Obstacle;

/// Returns the cause that blocks the pod on some other nodes.
pub(super) type Blocker<'b> = &'b dyn for<'n> Fn(Vec<&'n Candidate<'n>>) -> Option<Box<Cause>>;

/// Describes the first host port that is in use on the first of `nodes`.
pub(super) fn host_port(assessment: &Assessment<'_>, nodes: &Nodes<'_>, set: NodeSet) -> Option<Cause> {
    let (port, _) = nodes.first()?.evidence(NODE_PORTS).ports.into_iter().next()?;
    let users = nodes.iter().flat_map(|node| node.evidence(NODE_PORTS).ports).filter(|(it, _)| *it == port);
    let holders = holders(assessment.cluster, assessment.pod, users.map(|(_, pod)| (pod, 1)));
    Some(Cause::HostPort { nodes: set, port: port.port, protocol: port.protocol.to_string(), holders })
}

fn selects(assessment: &Assessment<'_>, term: &AffinityTerm, pod: &Pod) -> bool {
    static NO_LABELS: Labels = Labels::new();
    let namespace = &pod.metadata.namespace;
    let object = assessment.cluster.objects().namespaces.get(&NamespacedName::cluster(namespace.clone()));
    term.matches(namespace, &pod.metadata.labels, object.map_or(&NO_LABELS, |it| &it.metadata.labels))
}

/// Returns the bound pods that a term selects, each with its domain. Pods with equal labels are matched once.
fn selected<'s>(assessment: &'s Assessment<'_>, term: &AffinityTerm) -> Vec<(&'s Pod, &'s str)> {
    static NO_LABELS: Labels = Labels::new();
    let snapshot = &assessment.evaluation.trace.snapshot;
    let drops_selector = assessment.evaluation.trace.gates.has(Behavior::NamespaceSelectorFix);
    let term = term.clone().with_selected_namespaces(assessment.cluster.objects(), drops_selector);

    let candidates = snapshot.pods().candidates_of(&term).into_iter();
    let classes = candidates.filter(|it| term.matches(it.key().namespace(), it.key().labels(), &NO_LABELS));
    let positions: BTreeSet<usize> =
        classes.flat_map(|class| class.nodes()).map(|(position, _)| position).collect();

    let mut found = Vec::new();
    for node in positions.into_iter().filter_map(|position| snapshot.list().get(position)) {
        let Some(domain) = node.node().and_then(|node| node.label(term.topology_key())) else { continue };
        let pods = node.pods().iter().map(|info| &*info.pod);
        let pods = pods.filter(|pod| term.matches(&pod.metadata.namespace, &pod.metadata.labels, &NO_LABELS));
        found.extend(pods.map(|pod| (pod, domain)));
    }
    found
}

fn domains_of<'n>(nodes: &Nodes<'n>, key: &str) -> BTreeSet<&'n str> {
    nodes.iter().filter_map(|node| node.node.label(key)).collect()
}

/// Describes the first anti-affinity term of the pod that excludes some of `nodes`.
pub(super) fn anti_affinity(assessment: &Assessment<'_>, nodes: &Nodes<'_>) -> Option<Cause> {
    assessment.info.affinity.as_ref()?.required_anti_affinity.iter().enumerate().find_map(|(index, term)| {
        let domains = domains_of(nodes, term.topology_key());
        let mut pods = selected(assessment, term);
        pods.retain(|(_, domain)| domains.contains(domain));
        let n_domains = pods.iter().map(|(_, domain)| *domain).collect::<BTreeSet<_>>().len();
        let holders = holders(assessment.cluster, assessment.pod, pods.into_iter().map(|(pod, _)| (pod, 1)));
        let first = holders.first()?;

        let n_pods = || assessment.cluster.pods_of(&first.workload).len();
        let declared =
            assessment.cluster.declared_workload(assessment.pod, true).and_then(|it| it.replicas());
        let replicas = (holders.len() == 1 && first.is_own).then(|| {
            declared.and_then(|n| usize::try_from(n).ok()).filter(|n| *n > n_domains).unwrap_or_else(n_pods)
        });

        Some(Cause::AntiAffinity {
            term: index,
            topology_key: term.topology_key().clone(),
            n_domains,
            replicas,
            holders,
        })
    })
}

/// Describes the running pods whose anti-affinity excludes some of `nodes`.
pub(super) fn existing_anti_affinity(assessment: &Assessment<'_>, nodes: &Nodes<'_>) -> Option<Cause> {
    let mut domains: BTreeMap<&Str, BTreeSet<&str>> = BTreeMap::new();
    let mut found: Vec<(&Str, &PodInfo)> = Vec::new();
    for node in assessment.nodes.iter().filter(|node| node.info.has_pods_with_affinity()) {
        for other in node.info.pods() {
            for term in other.affinity.iter().flat_map(|terms| &terms.required_anti_affinity) {
                let key = term.topology_key();
                let excluded = domains.entry(key).or_insert_with(|| domains_of(nodes, key));
                if node.node.label(key).is_some_and(|it| excluded.contains(it))
                    && selects(assessment, term, assessment.pod)
                {
                    found.push((key, other));
                    break;
                }
            }
        }
    }

    let topology_key = found.first()?.0.clone();
    let pods = found.iter().filter(|(key, _)| **key == topology_key).map(|(_, other)| (&*other.pod, 1));
    let holders = holders(assessment.cluster, assessment.pod, pods);
    Some(Cause::ExistingAntiAffinity { topology_key, holders })
}

/// Describes the first affinity term of the pod that `nodes` do not satisfy.
pub(super) fn affinity(
    assessment: &Assessment<'_>,
    nodes: &Nodes<'_>,
    set: NodeSet,
    blocker: Blocker<'_>,
) -> Option<Cause> {
    let terms = &assessment.info.affinity.as_ref()?.required_affinity;
    if let Some(term) = terms.iter().find(|term| domains_of(nodes, term.topology_key()).is_empty()) {
        return Some(label_missing(assessment, term.topology_key(), set));
    }

    let first = nodes.first()?.node;
    let unmet = terms.iter().enumerate().filter_map(|(index, term)| {
        let pods = selected(assessment, term);
        let is_satisfied = pods.iter().any(|(_, domain)| first.label(term.topology_key()) == Some(*domain));
        (!is_satisfied).then_some((index, term, pods))
    });
    let (index, term, pods) = unmet.min_by_key(|(.., pods)| !pods.is_empty())?;

    let declared = assessment.pod.spec.affinity.as_ref()?.pod_affinity.as_ref()?.required.get(index)?;
    let selector = Selector::from_label_selector(declared.label_selector.as_ref()).ok()?;
    let topology_key = term.topology_key().clone();

    let domains: BTreeSet<&str> = pods.into_iter().map(|(_, domain)| domain).collect();
    let targets = if domains.is_empty() {
        let others =
            assessment.cluster.objects().pods.values().filter(|other| other.uid() != assessment.pod.uid());
        let labeled: Vec<&Pod> =
            others.map(|it| &**it).filter(|it| selector.matches(&it.metadata.labels)).collect();
        match (labeled.iter().find(|other| selects(assessment, term, other)), labeled.first()) {
            (Some(other), _) if other.is_assigned() => return None,
            (Some(other), _) => AffinityTargets::Pending(other.key()),
            (None, Some(other)) => AffinityTargets::OtherNamespace(other.metadata.namespace.clone()),
            (None, None) => AffinityTargets::Missing,
        }
    } else {
        let is_near =
            |node: &&Candidate<'_>| node.node.label(&topology_key).is_some_and(|it| domains.contains(it));
        let near: Vec<&Candidate<'_>> = assessment.nodes.iter().filter(is_near).collect();
        if near.iter().all(|node| node.has(&Obstacle::Affinity)) {
            // Another term fails there, so no single term is the cause.
            return None;
        }
        let blocker = blocker(near);
        AffinityTargets::Blocked { domains: domains.into_iter().map(Str::from).collect(), blocker }
    };

    Some(Cause::PodAffinity { term: index, selector: selector_text(&selector), topology_key, targets })
}

/// Formats a selector as `kubectl get -l` accepts it.
fn selector_text(selector: &Selector) -> String {
    let requirements = selector.requirements().iter().map(|it| match (it.operator(), it.values()) {
        (Operator::In, [value]) => format!("{}={value}", it.key()),
        _ => it.to_string(),
    });
    let text = requirements.collect::<Vec<_>>().join(",");
    if text.is_empty() { "<none>".to_owned() } else { text }
}

fn label_missing(assessment: &Assessment<'_>, key: &Str, nodes: NodeSet) -> Cause {
    let all: Vec<&Node> = assessment.nodes.iter().map(|node| node.node).collect();
    Cause::TopologyLabelMissing { nodes, topology_key: key.clone(), nearest: nearest_key(key, &all) }
}

/// Describes the first spread constraint that a node violates.
pub(super) fn spread(
    assessment: &Assessment<'_>,
    node: &Candidate<'_>,
    set: NodeSet,
    blocker: Blocker<'_>,
) -> Option<Cause> {
    let trace = &assessment.evaluation.trace;
    let spreads = explain_spread(&trace.filter_state, &trace.snapshot, node.info)?;
    let violated = spreads.iter().find(|spread| !spread.is_kept())?;
    let SpreadOnNode { key, max_skew, min_domains, own, fewest, .. } = violated;
    if violated.domain.is_none() {
        return Some(label_missing(assessment, key, set));
    }

    let mut constraints = assessment.pod.spec.topology_spread_constraints.iter();
    let declared =
        constraints.find(|it| *it.topology_key == **key && it.when_unsatisfiable == "DoNotSchedule");
    let ignores_affinity = declared.is_some_and(|it| it.node_affinity_policy.as_deref() == Some("Ignore"));
    let honors_taints = declared.is_some_and(|it| it.node_taints_policy.as_deref() == Some("Honor"));
    let is_tainted = |node: &Candidate<'_>| node.obstacles.iter().any(Obstacle::is_taint);

    let mut members: BTreeMap<&str, Vec<&Candidate<'_>>> = BTreeMap::new();
    for node in &assessment.nodes {
        let is_selected = !node.has(&Obstacle::Selector) && !node.has(&Obstacle::OtherNode);
        let has_labels = spreads.iter().all(|spread| node.node.label(&spread.key).is_some());
        let is_counted =
            has_labels && (is_selected || ignores_affinity) && !(honors_taints && is_tainted(node));
        if is_counted && let Some(domain) = node.node.label(key) {
            members.entry(domain).or_default().push(node);
        }
    }

    let counts: BTreeMap<&str, i64> = violated.domains.iter().map(|(domain, n)| (&**domain, *n)).collect();
    let count = |domain: &str| counts.get(domain).copied().unwrap_or_default();
    let mut domains: Vec<(Str, i64)> =
        members.keys().map(|domain| (Str::from(*domain), count(domain))).collect();
    domains.sort_by_key(|(_, n)| *n);

    members.retain(|domain, _| count(domain) + own - fewest <= i64::from(*max_skew));
    let is_all_tainted = members.values().flatten().all(|node| is_tainted(node));
    members.retain(|_, nodes| is_all_tainted || !nodes.iter().all(|node| is_tainted(node)));
    let allowed: Vec<Str> = members.keys().copied().map(Str::from).collect();
    let mut nodes: Vec<&Candidate<'_>> = members.into_values().flatten().collect();
    nodes.sort_by(|a, b| a.info.name().cmp(b.info.name()));

    let reason = match blocker(nodes) {
        _ if allowed.is_empty() => SkewReason::MinDomains(*min_domains),
        Some(blocker) if is_all_tainted => SkewReason::TaintedDomains { domains: allowed, blocker },
        blocker => SkewReason::BlockedDomains { domains: allowed, blocker },
    };
    Some(Cause::Spread(Skew { topology_key: key.clone(), max_skew: *max_skew, domains, reason }))
}
