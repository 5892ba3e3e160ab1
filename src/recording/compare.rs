//! Compares two recordings: pods that were placed differently and why, node load, and scheduling latency.
//!
//! Placements are read from the inputs, and from the snapshots that the inputs do not lead to.
//! If any differ, both recordings are replayed with tracing to
//! collect the scores of those pods on the two nodes. Pods are matched by namespace and name, so recordings
//! of different sessions on the same cluster can be compared.

use std::collections::{BTreeMap, BTreeSet};
use std::io::BufRead;

use super::branch::BranchReader;
use super::reader::Open;
use super::record::Record;
use super::replay::{ReplayError, Replayer, object_changes};
use schedscope_api::{Duration, Kind, NamespacedName, Object, ObjectStore, Str, Time};
use schedscope_scheduler::effect::EffectKind;
use schedscope_scheduler::framework::runtime::Registry;
use schedscope_scheduler::framework::{PodResources, RequestOptions};
use schedscope_scheduler::input::Input;
use schedscope_scheduler::trace::{CycleTrace, NodeVerdict, SelectionReason};

/// The final state of a pod that was pending in a recording.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PodOutcome {
    /// The node that the pod was bound to, if any.
    pub node: Option<Str>,
    /// Whether the pod was deleted.
    pub is_deleted: bool,
    /// Time spent pending, until the pod was bound or deleted or the recording ended.
    pub waited: Duration,
    /// The last message of the `PodScheduled` condition. Empty if the pod was bound.
    pub message: String,
}

/// The scores of a node in a scheduling cycle.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeScoreSummary {
    /// The total score, or `None` if nodes were not scored.
    pub total: Option<i64>,
    /// The weighted score of each plugin and extender, in order.
    pub plugins: Vec<(String, i64)>,
}

/// The result for one node in a scheduling cycle.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NodeResult {
    /// The node passed the filters.
    Feasible(NodeScoreSummary),
    /// A plugin rejected the node.
    Rejected {
        /// The plugin.
        plugin: String,
        /// The plugin's reasons.
        reason: String,
    },
    /// The cycle ended before the node was evaluated.
    NotEvaluated,
    /// PreFilter excluded the node.
    Excluded,
    /// The node did not exist.
    NodeAbsent,
}

/// The scheduling cycle that placed a pod, or its last failed cycle.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CycleResult {
    /// The cycle number.
    pub cycle: u64,
    /// Why the node was selected, or `None` if no node was selected.
    pub selection: Option<SelectionReason>,
    /// The result for the node that was selected in this recording.
    pub own_node: Option<NodeResult>,
    /// The result for the node that was selected in the other recording.
    pub other_node: Option<NodeResult>,
}

impl CycleResult {
    /// Summarizes a cycle with the results for two nodes: `own_node` for this side of a comparison, `other_node` for the
    /// other.
    pub fn new(trace: &CycleTrace, own_node: Option<&Str>, other_node: Option<&Str>) -> Self {
        Self {
            cycle: trace.number,
            selection: trace.selection.as_ref().map(|selection| selection.reason),
            own_node: own_node.map(|node| node_result(trace, node)),
            other_node: other_node.map(|node| node_result(trace, node)),
        }
    }
}

/// A pod that was placed differently in the two recordings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MovedPod {
    /// The pod.
    pub pod: NamespacedName,
    /// The final state in the first recording, or `None` if the pod was never pending there.
    pub a: Option<PodOutcome>,
    /// The final state in the second recording, or `None` if the pod was never pending there.
    pub b: Option<PodOutcome>,
    /// The deciding cycle in the first recording, if available.
    pub cycle_a: Option<CycleResult>,
    /// The deciding cycle in the second recording, if available.
    pub cycle_b: Option<CycleResult>,
}

/// The load of a node at the end of a recording.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub struct NodeLoad {
    /// Number of pods.
    pub pods: u64,
    /// Requested CPU in millicores.
    pub milli_cpu: i64,
    /// Requested memory in bytes.
    pub memory: i64,
}

/// Statistics of the time that bound pods spent pending.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub struct WaitStats {
    /// Number of pods that were bound.
    pub n: usize,
    /// The median wait.
    pub median: Duration,
    /// The 95th percentile of the waits.
    pub p95: Duration,
    /// The longest wait.
    pub max: Duration,
    /// Number of pods that are still pending at the end.
    pub n_pending: usize,
}

/// The differences between two recordings.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct Comparison {
    /// Number of pods with the same placement.
    pub n_equal: usize,
    /// The pods that were placed differently, sorted by name.
    pub moved: Vec<MovedPod>,
    /// The nodes whose final load differs, sorted by name.
    pub nodes: Vec<(Str, NodeLoad, NodeLoad)>,
    /// The wait statistics of each recording.
    pub waits: (WaitStats, WaitStats),
}

/// Compares two recordings. A truncated recording is read up to the truncation.
///
/// # Errors
/// Returns an error if a recording cannot be read or this build cannot create its scheduler.
pub fn compare<R: BufRead>(
    open_a: Open<'_, R>,
    open_b: Open<'_, R>,
    registry: &Registry,
) -> Result<Comparison, ReplayError> {
    let (a, b) = (ClusterHistory::read(open_a, registry)?, ClusterHistory::read(open_b, registry)?);
    let mut comparison = Comparison { waits: (a.waits(), b.waits()), ..Comparison::default() };
    let pods: BTreeSet<&NamespacedName> = a.pods.keys().chain(b.pods.keys()).collect();
    for pod in pods {
        let outcome =
            |cluster: &ClusterHistory| cluster.pods.get(pod).map(|history| history.outcome(cluster.last));
        let (outcome_a, outcome_b) = (outcome(&a), outcome(&b));
        let placement = |outcome: &Option<PodOutcome>| outcome.as_ref().map(|outcome| outcome.node.clone());
        if placement(&outcome_a) == placement(&outcome_b) {
            comparison.n_equal += 1;
        } else {
            let pod = (*pod).clone();
            comparison.moved.push(MovedPod { pod, a: outcome_a, b: outcome_b, cycle_a: None, cycle_b: None });
        }
    }
    let (loads_a, loads_b) = (a.loads(), b.loads());
    let nodes: BTreeSet<&Str> = loads_a.keys().chain(loads_b.keys()).collect();
    for node in nodes {
        let load = |loads: &BTreeMap<Str, NodeLoad>| loads.get(node).copied().unwrap_or_default();
        if load(&loads_a) != load(&loads_b) {
            comparison.nodes.push((node.clone(), load(&loads_a), load(&loads_b)));
        }
    }
    if !comparison.moved.is_empty() {
        let node = |outcome: &Option<PodOutcome>| outcome.as_ref().and_then(|outcome| outcome.node.clone());
        let nodes_a: BTreeMap<NamespacedName, (Option<Str>, Option<Str>)> = comparison
            .moved
            .iter()
            .map(|moved| (moved.pod.clone(), (node(&moved.a), node(&moved.b))))
            .collect();
        let nodes_b = nodes_a.iter().map(|(pod, (a, b))| (pod.clone(), (b.clone(), a.clone()))).collect();
        let mut results_a = cycle_results(open_a, registry, &nodes_a)?;
        let mut results_b = cycle_results(open_b, registry, &nodes_b)?;
        for moved in &mut comparison.moved {
            moved.cycle_a = results_a.remove(&moved.pod);
            moved.cycle_b = results_b.remove(&moved.pod);
        }
    }
    Ok(comparison)
}

/// The history of a pending pod, derived from the inputs of a recording.
#[derive(Clone, Debug)]
struct PodHistory {
    since: Time,
    node: Option<(Str, Time)>,
    deleted_at: Option<Time>,
    message: String,
}

impl PodHistory {
    fn outcome(&self, last: Time) -> PodOutcome {
        let until = self.node.as_ref().map(|(_, at)| *at).or(self.deleted_at).unwrap_or(last);
        PodOutcome {
            node: self.node.as_ref().map(|(node, _)| node.clone()),
            is_deleted: self.deleted_at.is_some(),
            waited: until - self.since,
            message: self.message.clone(),
        }
    }
}

/// The cluster state and pod histories derived from the inputs of a recording.
#[derive(Clone, Debug, Default)]
struct ClusterHistory {
    pods: BTreeMap<NamespacedName, PodHistory>,
    objects: ObjectStore,
    request_options: RequestOptions,
    last: Time,
}

impl ClusterHistory {
    /// Reads the final branch of a recording. What changed in a gap counts as changed at its end.
    fn read<R: BufRead>(open: Open<'_, R>, registry: &Registry) -> Result<Self, ReplayError> {
        let mut branch = BranchReader::open(open)?;
        // A header with unknown gates does not prevent the comparison of what was recorded.
        let gates = branch.header().feature_gates().unwrap_or_default();
        let mut cluster = Self { request_options: RequestOptions::from_gates(&gates), ..Self::default() };
        while let Some(record) = branch.next_record()? {
            match record {
                Record::Input { at, input, .. } => cluster.input(at, *input),
                Record::Snapshot(snapshot) if !snapshot.is_continuous() => {
                    let mut replayer = Replayer::new(branch.header(), registry, false)?;
                    replayer.restore(&snapshot)?;
                    for change in object_changes(&cluster.objects, replayer.scheduler().objects()) {
                        cluster.input(snapshot.at, change);
                    }
                }
                _ => {}
            }
        }
        Ok(cluster)
    }

    fn input(&mut self, at: Time, input: Input) {
        self.last = at;
        match input {
            Input::Added(object) | Input::Updated { new: object, .. } => self.update(at, object),
            Input::Deleted(object) => {
                let key = object.key();
                if let (Kind::Pod, Some(pod)) = (object.kind(), self.pods.get_mut(&key)) {
                    pod.deleted_at = Some(at);
                }
                self.objects.remove(object.kind(), &key);
            }
            _ => {}
        }
    }

    fn update(&mut self, at: Time, object: Object) {
        if let Object::Pod(pod) = &object {
            let is_pending = !pod.is_assigned() && !pod.is_terminal();
            let new = || PodHistory { since: at, node: None, deleted_at: None, message: String::new() };
            if is_pending {
                let history = self.pods.entry(pod.key()).or_insert_with(new);
                if history.deleted_at.is_some() {
                    *history = new();
                }
                if let Some(condition) = pod.condition("PodScheduled") {
                    history.message.clone_from(&condition.message);
                }
            } else if let Some(history) = self.pods.get_mut(&pod.key())
                && history.node.is_none()
                && pod.is_assigned()
            {
                history.node = Some((pod.spec.node_name.clone(), at));
                history.message.clear();
            }
        }
        self.objects.insert(object);
    }

    fn loads(&self) -> BTreeMap<Str, NodeLoad> {
        let mut loads: BTreeMap<Str, NodeLoad> = BTreeMap::new();
        let assigned = self.objects.pods.values().filter(|pod| pod.is_assigned() && !pod.is_terminal());
        for pod in assigned {
            let load = loads.entry(pod.spec.node_name.clone()).or_default();
            let requests = PodResources::with_options(pod, self.request_options).requests;
            load.pods += 1;
            load.milli_cpu = load.milli_cpu.saturating_add(requests.milli_cpu);
            load.memory = load.memory.saturating_add(requests.memory);
        }
        loads
    }

    fn waits(&self) -> WaitStats {
        let mut waits: Vec<Duration> =
            self.pods.values().filter_map(|pod| pod.node.as_ref().map(|(_, at)| *at - pod.since)).collect();
        waits.sort_unstable();
        let percentile = |percent: usize| {
            let rank = (waits.len() * percent).div_ceil(100).saturating_sub(1);
            waits.get(rank).copied().unwrap_or_default()
        };
        let n_pending =
            self.pods.values().filter(|pod| pod.node.is_none() && pod.deleted_at.is_none()).count();
        WaitStats {
            n: waits.len(),
            median: percentile(50),
            p95: percentile(95),
            max: percentile(100),
            n_pending,
        }
    }
}

/// Replays a recording with tracing and summarizes the last cycle of each pod in `pods`, with the results for
/// two nodes: the pod's node in this recording and in the other one.
fn cycle_results<R: BufRead>(
    open: Open<'_, R>,
    registry: &Registry,
    pods: &BTreeMap<NamespacedName, (Option<Str>, Option<Str>)>,
) -> Result<BTreeMap<NamespacedName, CycleResult>, ReplayError> {
    let mut branch = BranchReader::open(open)?;
    let mut replayer = Replayer::new(branch.header(), registry, true)?;
    let mut results = BTreeMap::new();
    loop {
        match branch.next_record()? {
            Some(Record::Input { at, input, .. }) => replayer.input(at, *input),
            Some(Record::Snapshot(snapshot)) if !snapshot.is_continuous() => replayer.restore(&snapshot)?,
            Some(_) => continue,
            None => return Ok(results),
        }
        let decided = replayer.effects().iter().filter_map(|effect| match &effect.kind {
            EffectKind::Bind { pod, .. } | EffectKind::PatchPodStatus { pod, .. } => Some(pod),
            _ => None,
        });
        for pod in decided {
            let Some((own_node, other_node)) = pods.get(pod) else { continue };
            if let Some(trace) = replayer.scheduler().trace_of(pod) {
                results.insert(pod.clone(), CycleResult::new(trace, own_node.as_ref(), other_node.as_ref()));
            }
        }
    }
}

fn node_result(trace: &CycleTrace, node: &Str) -> NodeResult {
    let Some(index) = trace.nodes().iter().position(|info| info.name() == node) else {
        return NodeResult::NodeAbsent;
    };
    let by_extenders = trace.filter.as_ref().and_then(|filter| filter.by_extenders.get(node));
    if let Some(status) = by_extenders {
        return NodeResult::Rejected {
            plugin: status.plugin().to_owned(),
            reason: status.reasons().join("; "),
        };
    }
    match trace.filter.as_ref().and_then(|filter| filter.verdicts.get(index)) {
        Some(NodeVerdict::Feasible) => NodeResult::Feasible(score_summary(trace, node)),
        Some(NodeVerdict::Rejected(status)) => {
            NodeResult::Rejected { plugin: status.plugin().to_owned(), reason: status.reasons().join("; ") }
        }
        Some(NodeVerdict::Excluded) => NodeResult::Excluded,
        Some(NodeVerdict::NotEvaluated) | None => NodeResult::NotEvaluated,
    }
}

fn score_summary(trace: &CycleTrace, node: &Str) -> NodeScoreSummary {
    let scored = trace.score.as_ref().and_then(|score| {
        let index = score.nodes.iter().position(|name| name == node)?;
        let plugins = score.scores.plugins.iter().filter_map(|plugin| {
            let weighted = plugin.normalized.get(index)?.saturating_mul(plugin.weight);
            Some((plugin.plugin.to_owned(), weighted))
        });
        let extenders =
            score.extenders.iter().filter_map(|(name, scores)| Some((name.to_string(), *scores.get(index)?)));
        Some(NodeScoreSummary {
            total: score.scores.totals.get(index).copied(),
            plugins: plugins.chain(extenders).collect(),
        })
    });
    scored.unwrap_or(NodeScoreSummary { total: None, plugins: Vec::new() })
}
