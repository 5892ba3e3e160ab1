//! PreScore counts matching pods by domain, and Score weights the counts by the number of domains.
//!
//! See KEP-895 (Pod Topology Spread). The exact scores are those recorded from kube-scheduler.

use std::any::Any;
use std::collections::BTreeSet;
use std::sync::Arc;

use super::PodTopologySpread;
use super::constraints::{Constraint, Inclusion, SCHEDULE_ANYWAY};
use super::explain::SpreadScore;
use crate::framework::topology::{Domain, DomainCounts, Domains};
use crate::framework::wording::text::{counted, short_key, summary};
use crate::framework::{
    CycleState, Handle, MAX_NODE_SCORE, NodeInfo, NodeList, NodeScores, NodeSet, Plugin, PodInfo,
    PreScorePlugin, ScoreExtensions, ScorePlugin, Snapshot, StateDescription, Status,
};
use crate::plugins::helper::arithmetic::{quotient, rounded};
use schedscope_api::Str;
use schedscope_api::label::HOSTNAME;
use schedscope_api::objects::Pod;

/// The state that PreScore computes for Score.
#[derive(Debug)]
struct PreScoreState {
    /// The nodes that lack a topology key. They score 0.
    ignored: BTreeSet<Str>,
    spreads: Vec<Spread>,
}

/// The distribution of the pods that match one constraint.
#[derive(Debug)]
struct Spread {
    constraint: Constraint,
    domains: Arc<Domains>,
    pods: Pods,
    /// The number of domains that have nodes to score.
    size: usize,
    /// The weight of each matching pod, which grows with the number of domains.
    weight: f64,
}

/// The counts of matching pods.
#[derive(Debug)]
enum Pods {
    /// Counts by domain, and whether each domain has nodes to score.
    Domain(DomainCounts, Vec<bool>),
    /// Counts by snapshot position, for the hostname key.
    Node(Vec<i64>),
}

impl Spread {
    /// Returns what the constraint adds to the raw score of a node whose domain has `n_pods` matching pods.
    fn contribution(&self, n_pods: i64) -> f64 {
        n_pods as f64 * self.weight + f64::from(self.constraint.max_skew.wrapping_sub(1))
    }

    /// Returns the number of matching pods for the node at a position, or `None` if it lacks the topology key.
    fn pods_at(&self, position: usize) -> Option<i64> {
        let domain = self.domains.at(position)?;
        Some(match &self.pods {
            Pods::Domain(counts, _) => counts.get(domain),
            Pods::Node(counts) => counts.get(position).copied().unwrap_or(0),
        })
    }
}

/// Returns the nodes of the list that lack any of the topology keys.
fn nodes_without_keys(snapshot: &Snapshot, nodes: NodeList<'_>, keys: &[Arc<Domains>]) -> BTreeSet<Str> {
    let all = NodeSet::all(snapshot.num_nodes());
    if nodes.positions().is_some() && keys.iter().all(|domains| *domains.labeled() == all) {
        return BTreeSet::new();
    }
    let lacks_key =
        |(node, position): &(&NodeInfo, _)| keys.iter().any(|it| it.of(node, *position) == Domain::Absent);
    nodes.with_positions(snapshot).filter(lacks_key).map(|(node, _)| node.name().clone()).collect()
}

/// Returns whether each domain has nodes to score, and the number of such domains. Nodes without the key share a
/// domain with those whose value is empty.
fn count_domains<'a>(
    domains: &Domains,
    nodes: impl Iterator<Item = (&'a NodeInfo, Option<usize>)>,
) -> (Vec<bool>, usize) {
    let mut is_present = vec![false; domains.len()];
    let mut foreign: BTreeSet<&str> = BTreeSet::new();

    nodes.for_each(|(node, position)| {
        let value = match domains.of(node, position) {
            Domain::Known(domain) => {
                is_present[domain as usize] = true;
                return;
            }
            Domain::Absent => "",
            Domain::Foreign => node.node().and_then(|node| node.label(domains.key())).unwrap_or(""),
        };
        if let Some(domain) = domains.find(value) {
            is_present[domain as usize] = true;
        } else {
            foreign.insert(value);
        }
    });

    let size = is_present.iter().filter(|is_present| **is_present).count() + foreign.len();
    (is_present, size)
}

/// Like [`count_domains`], for nodes of the snapshot that all have the key. It stops once it has seen every domain.
fn count_domains_at(domains: &Domains, positions: &[usize]) -> (Vec<bool>, usize) {
    let mut is_present = vec![false; domains.len()];
    let mut size = 0;

    for domain in positions.iter().filter_map(|position| domains.at(*position)) {
        size += usize::from(!std::mem::replace(&mut is_present[domain as usize], true));
        if size == is_present.len() {
            break;
        }
    }
    (is_present, size)
}

/// Counts the matching pods in each domain. The pods on nodes without the key belong to the domain of the empty value.
fn pods_by_domain(
    snapshot: &Snapshot,
    constraint: &Constraint,
    pod: &Pod,
    domains: &Arc<Domains>,
    included: Option<&NodeSet>,
) -> Vec<i64> {
    let mut counts = constraint.pods_by_domain(snapshot, pod, domains, included);
    if let Some(blank) = domains.find("") {
        let nodes = constraint.counted_classes(snapshot, pod).flat_map(|class| class.nodes());
        let unlabeled =
            nodes.filter(|(at, _)| domains.at(*at).is_none() && included.is_none_or(|it| it.contains(*at)));
        counts[blank as usize] += unlabeled.map(|(_, n_pods)| i64::from(n_pods)).sum::<i64>();
    }
    counts
}

impl PreScoreState {
    fn new(
        snapshot: &Snapshot,
        pod: &Pod,
        constraints: Vec<Constraint>,
        inclusion: impl Fn() -> Inclusion,
        nodes: NodeList<'_>,
        requires_all_keys: bool,
    ) -> Self {
        let domains: Vec<Arc<Domains>> =
            constraints.iter().map(|constraint| snapshot.domains(&constraint.topology_key)).collect();
        let required_keys = if requires_all_keys { domains.as_slice() } else { &[] };
        let ignored = nodes_without_keys(snapshot, nodes, required_keys);

        let spreads = constraints.into_iter().zip(&domains).map(|(constraint, domains)| {
            let (pods, size) = if constraint.topology_key.as_ref() == HOSTNAME {
                (
                    Pods::Node(pods_by_node(snapshot, &constraint, pod)),
                    nodes.len().saturating_sub(ignored.len()),
                )
            } else {
                let included = inclusion().nodes(snapshot, &constraint, required_keys);
                let counts = pods_by_domain(snapshot, &constraint, pod, domains, included.as_ref());
                let scored = nodes.with_positions(snapshot).filter(|(node, _)| !is_ignored(&ignored, node));
                let (is_scored, size) = match nodes.positions() {
                    Some(positions)
                        if ignored.is_empty() && domains.labeled().len() == snapshot.num_nodes() =>
                    {
                        count_domains_at(domains, positions)
                    }
                    _ => count_domains(domains, scored),
                };
                (Pods::Domain(DomainCounts::new(counts), is_scored), size)
            };

            // Unlike `f64::ln`, libm returns the same bits on every platform.
            Spread {
                constraint,
                domains: Arc::clone(domains),
                pods,
                size,
                weight: libm::log((size + 2) as f64),
            }
        });

        let spreads = spreads.collect();
        Self { ignored, spreads }
    }
}

/// Returns whether the node is one of `ignored`. Does not read the node if none is ignored, as in most clusters.
fn is_ignored(ignored: &BTreeSet<Str>, node: &NodeInfo) -> bool {
    !ignored.is_empty() && ignored.contains(node.name())
}

/// Counts the matching pods on each node. Inclusion policies do not apply.
fn pods_by_node(snapshot: &Snapshot, constraint: &Constraint, pod: &Pod) -> Vec<i64> {
    let mut counts = vec![0; snapshot.num_nodes()];
    for (position, n_pods) in constraint.counted_classes(snapshot, pod).flat_map(|class| class.nodes()) {
        counts[position] += i64::from(n_pods);
    }
    counts
}

/// Counts the matching pods on a node that differs from its version in the snapshot.
fn pods_on(node: &NodeInfo, constraint: &Constraint, pod: &Pod) -> i64 {
    if !constraint.counts_pods {
        return 0;
    }
    let is_counted = |other: &Pod| {
        !other.is_terminating()
            && other.metadata.namespace == pod.metadata.namespace
            && constraint.selector.matches(&other.metadata.labels)
    };
    let n_pods = node.pods().iter().filter(|other| is_counted(&other.pod)).count();
    i64::try_from(n_pods).unwrap_or(i64::MAX)
}

impl PreScorePlugin for PodTopologySpread {
    fn pre_score(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        nodes: NodeList<'_>,
    ) -> Status {
        if handle.snapshot.num_nodes() == 0 {
            return Status::skip();
        }

        let has_constraints = !pod.pod.spec.topology_spread_constraints.is_empty();
        let constraints = match self.parser.constraints(&pod.pod, handle.objects, SCHEDULE_ANYWAY) {
            Ok(constraints) if constraints.is_empty() => return Status::skip(),
            Ok(constraints) => constraints,
            Err(error) => return Status::error(format!("calculating preScoreState: {error}")),
        };

        // The system default constraints still spread by hostname across nodes without a zone.
        let requires_all_keys = has_constraints || !self.is_system_defaulted;
        let inclusion = || Inclusion::new(&pod.pod, self.comparison_operators);
        let counted =
            PreScoreState::new(handle.snapshot, &pod.pod, constraints, inclusion, nodes, requires_all_keys);
        state.write(self.name(), counted);
        Status::SUCCESS
    }
}

fn not_found() -> Status {
    Status::error("error reading \"PreScorePodTopologySpread\" from cycleState: not found")
}

impl ScorePlugin for PodTopologySpread {
    /// Returns the weighted number of matching pods. Normalization inverts it, so fewer is better.
    fn score(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        node: &NodeInfo,
    ) -> Result<i64, Status> {
        let state = state.read::<PreScoreState>().ok_or_else(not_found)?;
        if is_ignored(&state.ignored, node) {
            return Ok(0);
        }

        let position = handle.snapshot.position_of(node);
        let in_snapshot = position.and_then(|position| handle.snapshot.list().get(position));
        let is_unmodified = in_snapshot.is_some_and(|listed| std::ptr::eq(listed.as_ref(), node));

        let mut score = 0.0;
        for spread in &state.spreads {
            let n_pods = match (&spread.pods, spread.domains.of(node, position)) {
                (_, Domain::Absent) => continue,
                (Pods::Domain(counts, _), Domain::Known(domain)) => counts.get(domain),
                (Pods::Domain(_, _), Domain::Foreign) => 0,
                (Pods::Node(counts), _) if is_unmodified => {
                    position.and_then(|position| counts.get(position)).copied().unwrap_or(0)
                }
                (Pods::Node(_), _) => pods_on(node, &spread.constraint, &pod.pod),
            };
            score += spread.contribution(n_pods);
        }
        Ok(score.round() as i64)
    }

    fn score_nodes(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        _: &PodInfo,
        positions: &[usize],
    ) -> Result<NodeScores, Status> {
        let state = state.read::<PreScoreState>().ok_or_else(not_found)?;

        let mut sums = vec![0.0; positions.len()];
        for spread in &state.spreads {
            for (sum, position) in sums.iter_mut().zip(positions) {
                *sum += spread.pods_at(*position).map_or(0.0, |n_pods| spread.contribution(n_pods));
            }
        }

        let nodes = handle.snapshot.list();
        let score = |(sum, &position): (f64, &usize)| {
            if is_ignored(&state.ignored, &nodes[position]) { 0 } else { rounded(sum) }
        };
        Ok(NodeScores::Each(sums.into_iter().zip(positions).map(score).collect()))
    }

    fn score_extensions(&self) -> Option<&dyn ScoreExtensions> {
        Some(self)
    }
}

/// The lowest and highest raw score of the nodes that are not ignored.
#[derive(Clone, Copy)]
struct ScoreRange {
    min: i64,
    /// At least 0.
    max: i64,
}

impl ScoreRange {
    const EMPTY: Self = Self { min: i64::MAX, max: 0 };

    fn including(self, raw: i64) -> Self {
        Self { min: self.min.min(raw), max: self.max.max(raw) }
    }

    /// Mirrors a raw score within the range, so that the lowest becomes the highest, and scales it to 100.
    fn invert(self, raw: i64) -> i64 {
        // kube-scheduler gives this one score 0. It requires a `maxSkew` below 1, which an API server rejects.
        if raw == -1 {
            return 0;
        }
        if self.max == 0 {
            return MAX_NODE_SCORE;
        }
        let mirrored = self.max.wrapping_add(self.min).wrapping_sub(raw);
        quotient(MAX_NODE_SCORE.wrapping_mul(mirrored), self.max)
    }
}

impl ScoreExtensions for PodTopologySpread {
    fn normalize_score(
        &self,
        _: &Handle<'_>,
        state: &CycleState,
        _: &PodInfo,
        nodes: NodeList<'_>,
        scores: &mut [i64],
    ) -> Status {
        let Some(state) = state.read::<PreScoreState>() else { return not_found() };
        let unless_ignored = |index: usize, raw: i64| {
            let is_counted = state.ignored.is_empty()
                || nodes.get(index).is_none_or(|node| !state.ignored.contains(node.name()));
            is_counted.then_some(raw)
        };

        let counted = scores.iter().enumerate().filter_map(|(index, raw)| unless_ignored(index, *raw));
        let range = counted.fold(ScoreRange::EMPTY, ScoreRange::including);
        for (index, score) in scores.iter_mut().enumerate() {
            *score = unless_ignored(index, *score).map_or(0, |raw| range.invert(raw));
        }
        Status::SUCCESS
    }
}

/// Returns the contribution of each `ScheduleAnyway` constraint to a node's score, or `None` if the plugin
/// was skipped or the node is ignored because it lacks a topology key.
pub fn explain_spread_score(
    state: &CycleState,
    snapshot: &Snapshot,
    node: &NodeInfo,
) -> Option<Vec<SpreadScore>> {
    let state = state.read::<PreScoreState>()?;
    if state.ignored.contains(node.name()) {
        return None;
    }

    let position = snapshot.position(node.name())?;
    let spreads = state.spreads.iter().map(|spread| {
        let domain = spread.domains.at(position);
        let n_pods = spread.pods_at(position);
        SpreadScore {
            key: spread.constraint.topology_key.clone(),
            domain: domain.and_then(|domain| spread.domains.values().get(domain as usize).cloned()),
            n_pods: n_pods.unwrap_or(0),
            weight: spread.weight,
            max_skew: spread.constraint.max_skew,
            points: n_pods.map_or(0.0, |n_pods| spread.contribution(n_pods)),
        }
    });
    Some(spreads.collect())
}

/// Describes the state that PreScore writes, or returns `None` for other data.
pub(super) fn describe(data: &dyn Any) -> Option<StateDescription> {
    let PreScoreState { ignored, spreads } = data.downcast_ref()?;
    let short = spreads.iter().map(|it| it.constraint.describe(short_key(&it.constraint.topology_key)));
    let mut description = StateDescription::new("PreScorePodTopologySpread", summary(short, ""));

    for (i, Spread { constraint, domains, pods, size, weight }) in spreads.iter().enumerate() {
        description.field(format!("Constraints[{i}]"), constraint.describe(&constraint.topology_key));
        let label = format!("TopologyValueToPodCounts[{i}]");
        match pods {
            Pods::Node(_) => description.field(label, "none: Score counts the pods of each node"),
            Pods::Domain(counts, is_scored) => {
                let scored = (0..).zip(is_scored).filter(|(_, is_scored)| **is_scored);
                description.list(label, counted(*size, "domain"), scored, |rows, (domain, _)| {
                    rows.count(domains.value(domain), counts.get(domain), "");
                });
            }
        }
        description.field(format!("TopologyNormalizingWeight[{i}]"), format!("ln({size} + 2) = {weight:.3}"));
    }

    description.list("IgnoredNodes", "", ignored, |rows, node| rows.field(node, "lacks a topology key"));
    Some(description)
}
