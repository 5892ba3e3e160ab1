//! What a comparison keeps of a scheduling cycle: the results for the nodes that the two runs selected.

use schedscope_api::{NamespacedName, Str};
use schedscope_scheduler::trace::{CycleTrace, NodeVerdict, SelectionReason};

/// The scores of a node in a scheduling cycle.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeScoreSummary {
    /// The total score, or `None` if nodes were not scored.
    pub total: Option<i64>,
    /// The weighted score of each plugin and extender, in order.
    pub plugins: Vec<(String, i64)>,
}

impl NodeScoreSummary {
    /// Returns the weighted score of a plugin, which is 0 if it did not run.
    pub(super) fn score(&self, plugin: &str) -> i64 {
        self.plugins.iter().find(|(name, _)| name == plugin).map_or(0, |(_, score)| *score)
    }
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

/// The preemption that a scheduling cycle selected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Preemption {
    /// The nominated node.
    pub node: Str,
    /// The pods to evict, sorted by name.
    pub victims: Vec<NamespacedName>,
}

impl Preemption {
    fn of(trace: &CycleTrace) -> Option<Self> {
        let node = trace.preemption()?.selected.clone()?;
        let mut victims: Vec<NamespacedName> = trace.victims().map(|victim| victim.pod.key()).collect();
        victims.sort();
        Some(Self { node, victims })
    }
}

/// The decision of one scheduling cycle. The selection and the results are known only if the cycle was traced.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CycleDecision {
    /// The cycle number.
    pub cycle: u64,
    /// Whether the cycle was only a prediction.
    pub is_predicted: bool,
    /// The selected node, if any.
    pub node: Option<Str>,
    /// Set if no node was feasible, and the pod preempted others.
    pub preemption: Option<Preemption>,
    /// Why the node was selected.
    pub selection: Option<SelectionReason>,
    /// The result for the pod's node in this run.
    pub own_node: Option<NodeResult>,
    /// The result for the pod's node in the other run.
    pub other_node: Option<NodeResult>,
}

impl CycleDecision {
    /// Summarizes a cycle with the results for two nodes.
    pub fn new(trace: &CycleTrace, own_node: Option<&Str>, other_node: Option<&Str>) -> Self {
        Self {
            cycle: trace.number,
            is_predicted: false,
            node: trace.selection.as_ref().map(|selection| selection.host.clone()),
            preemption: Preemption::of(trace),
            selection: trace.selection.as_ref().map(|selection| selection.reason),
            own_node: own_node.map(|node| node_result(trace, node)),
            other_node: other_node.map(|node| node_result(trace, node)),
        }
    }

    /// Returns the node that was selected or nominated.
    pub fn chosen_node(&self) -> Option<&Str> {
        self.node.as_ref().or(self.preemption.as_ref().map(|preemption| &preemption.node))
    }

    /// Returns the scores of the own node and of the other node, if both were feasible.
    pub fn scores(&self) -> Option<[&NodeScoreSummary; 2]> {
        match (&self.own_node, &self.other_node) {
            (Some(NodeResult::Feasible(own)), Some(NodeResult::Feasible(other))) => Some([own, other]),
            _ => None,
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
        Some(NodeVerdict::Rejected(status) | NodeVerdict::Failed(status)) => {
            NodeResult::Rejected { plugin: status.plugin().to_owned(), reason: status.reasons().join("; ") }
        }
        Some(NodeVerdict::Excluded) => NodeResult::Excluded,
        Some(NodeVerdict::OutsidePlacement | NodeVerdict::NotEvaluated) | None => NodeResult::NotEvaluated,
    }
}

fn score_summary(trace: &CycleTrace, node: &Str) -> NodeScoreSummary {
    let scored = trace.score.as_ref().and_then(|score| {
        let index = score.nodes.iter().position(|name| name == node)?;
        let plugins = score.scores.plugins.iter().filter_map(|plugin| {
            let weighted = plugin.normalized.get(index)?.saturating_mul(plugin.weight);
            Some((plugin.plugin.to_owned(), weighted))
        });
        Some(NodeScoreSummary { total: score.scores.totals.get(index).copied(), plugins: plugins.collect() })
    });
    scored.unwrap_or(NodeScoreSummary { total: None, plugins: Vec::new() })
}
