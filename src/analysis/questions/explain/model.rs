//! The data model of the explanation report. Its fields and their comments are those of `docs/explain.schema.json`.

use schedscope_scheduler::framework::{ReasonCode, Status};
use serde::Serialize;

use super::codes::{
    AttemptOutcome, CertaintyLevel, ChosenBy, DecisionOutcome, EventKind, FilterVerdict, NodeStanding,
    PodStatus, PreemptionOutcome, QueuePlace,
};
use super::summary::Summary;
use crate::traces::OriginReport;

/// The version of the JSON schema.
pub const SCHEMA: &str = "schedscope.dev/explain/v1";

/// A decision in a recording: a recorded scheduling cycle, or a reconstructed one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct DecisionReport {
    /// The number of a recorded cycle.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cycle: Option<u64>,
    /// The start of a recorded cycle, or when the decision was observed, in RFC 3339 format.
    pub time: String,
    /// The pod's attempt count, including this attempt, for a recorded cycle.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub attempt: Option<u32>,
    /// The result.
    pub outcome: DecisionOutcome,
    /// The selected node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// The time at which the pod was deleted, in RFC 3339 format.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deleted_at: Option<String>,
    /// How sure a reconstruction is.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub certainty: Option<CertaintyReport>,
    /// For a reconstruction, the pods that were evicted by the pod's preemptions.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub victims: Vec<VictimReport>,
}

/// How sure it is that a reconstruction shows the reasons for a decision.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct CertaintyReport {
    /// The level.
    pub level: CertaintyLevel,
    /// The number of tied nodes, or the size of the sample.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub nodes: Option<usize>,
    /// The level as a phrase, with what contradicts the decision.
    pub message: String,
}

/// The preemption that evicted a pod.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct EvictionReport {
    /// When the pod was marked as a victim, in RFC 3339 format.
    pub time: String,
    /// The pod's node.
    pub node: String,
    /// The pods that selected the victim according to Events, or else all that can have.
    pub preemptors: Vec<String>,
    /// Whether Events name the preemptors.
    #[serde(rename = "namedByEvents")]
    pub is_named_by_events: bool,
    /// How sure the reconstruction of the preemption is.
    pub certainty: CertaintyReport,
}

/// Something that happened to a pod in a recording.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct EventReport {
    /// When it happened, in RFC 3339 format.
    pub time: String,
    /// The start of the gap in which it happened. The gap ends at `time`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub gap_start: Option<String>,
    /// Namespace and name. Empty for a change of a node.
    pub pod: String,
    /// The kind of event.
    pub kind: EventKind,
    /// What happened.
    pub message: String,
}

/// Why a pod is Pending, or why it is on its node.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Explanation {
    /// The schema version.
    #[cfg_attr(test, schemars(extend("const" = SCHEMA)))]
    pub schema: &'static str,
    /// Namespace and name.
    pub pod: String,
    /// The pod's `schedulerName`.
    pub profile: String,
    /// The pod's priority.
    pub priority: i32,
    /// The pod's requests, such as `cpu 500m`.
    pub requests: Vec<String>,
    /// The pod's scheduling status.
    pub status: PodStatus,
    /// The root cause and the funnel.
    pub diagnosis: Summary,
    /// The result of a scheduling cycle in one sentence.
    pub headline: String,
    /// What would requeue the pod, or when. Empty if unknown.
    pub next: String,
    /// Whether the pod is hypothetical and does not exist in the cluster.
    pub is_hypothetical: bool,
    /// The pod's node, if it has one. Without `decision`, the remaining fields then treat the pod as if it had to be
    /// scheduled now, which may differ from the original decision.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub assigned_to: Option<String>,
    /// The recorded scheduling cycle that the report is about, if any. The remaining fields then describe that cycle.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub decision: Option<DecisionReport>,
    /// The preemption that evicted the pod in a recording.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub eviction: Option<EvictionReport>,
    /// What happened to the pod, or to the pods of the workload, in a recording. Oldest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub events: Vec<EventReport>,
    /// The pod's state in the scheduling queue, if it is queued.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub queue: Option<QueueReport>,
    /// The result that a scheduling cycle would have now. Absent if no profile matches.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub attempt: Option<AttemptReport>,
    /// Rejection reasons, counted as in the FailedScheduling event: only the first rejecting plugin per node.
    pub reasons: Vec<ReasonCount>,
    /// PreFilter results that rejected the pod, failed or restricted the node set.
    pub pre_filter: Vec<PreFilterReport>,
    /// Number of nodes that each plugin rejects, regardless of other plugins.
    pub refusers: Vec<RejectorReport>,
    /// The nodes that exactly one plugin rejects, smallest shortfall first.
    pub one_change_away: Vec<OneChangeReport>,
    /// Why the selected node was chosen, if one would be.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub choice: Option<ChoiceReport>,
    /// The evaluation of the pod against the queried node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub against: Option<NodeComparisonReport>,
    /// The victims of preemption, or why it does not help. Absent if preemption is not needed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub preemption: Option<PreemptionReport>,
    /// A one-sentence summary of the pod's gang, if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub gang: Option<String>,
    /// The result for each node.
    pub nodes: Vec<NodeReport>,
    /// Caveats about how the report was produced.
    pub notes: Vec<String>,
}

impl Explanation {
    /// Returns whether the results are those of a new dry run for a pod that already has a node.
    pub(super) const fn is_as_if_scheduled_now(&self) -> bool {
        self.assigned_to.is_some() && self.decision.is_none()
    }
}

/// The state of a pod in the scheduling queue.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct QueueReport {
    /// The queue or the cycle that holds the pod.
    pub place: QueuePlace,
    /// Attempts so far.
    pub attempts: u32,
    /// Time spent in that state, in seconds.
    pub seconds: f64,
    /// Seconds until the pod's backoff ends.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub backoff_seconds_left: Option<f64>,
    /// The PreEnqueue plugin that gates the pod.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub gated_by: Option<String>,
    /// The plugins that rejected the pod in its last attempt.
    pub rejected_by: Vec<String>,
    /// The plugins that hold the pod at Permit or returned Pending.
    pub pending_plugins: Vec<String>,
    /// The pod's nominated node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub nominated_node: Option<String>,
    /// The message of the pod's last attempt.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_message: Option<String>,
}

/// The result that a scheduling cycle would have.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct AttemptReport {
    /// Whether a node is feasible.
    pub outcome: AttemptOutcome,
    /// The message of the FailedScheduling event or of the error. Empty if the pod fits.
    pub message: String,
    /// Total number of nodes.
    pub nodes: usize,
    /// Number of nodes that pass every filter.
    pub feasible: usize,
}

/// A rejection reason and the number of nodes that it applies to.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ReasonCount {
    /// The code of the reason.
    #[cfg_attr(test, schemars(with = "crate::json::tests::ReasonCode"))]
    pub code: &'static str,
    /// The plugin. Empty for an extender or if the status names no plugin.
    pub plugin: String,
    /// The reason message.
    pub reason: String,
    /// Number of nodes rejected for this reason.
    #[cfg_attr(test, schemars(range(min = 1)))]
    pub nodes: usize,
    /// Whether preemption may help on these nodes (the status was Unschedulable).
    pub preemption_may_help: bool,
    /// The first few of these nodes.
    pub examples: Vec<String>,
}

/// The result of a PreFilter plugin.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct PreFilterReport {
    /// The plugin.
    pub plugin: &'static str,
    /// The status code, as spelled upstream.
    #[cfg_attr(test, schemars(with = "crate::json::tests::StatusCode"))]
    pub code: &'static str,
    /// The code of the reason. Absent if the plugin only restricts the node set.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "Option<crate::json::tests::ReasonCode>"))]
    pub reason_code: Option<&'static str>,
    /// The status message.
    pub message: String,
    /// The nodes to which the plugin restricts the search.
    pub nodes: Vec<String>,
}

/// Rejection counts for one plugin.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RejectorReport {
    /// The plugin.
    pub plugin: &'static str,
    /// Number of nodes that the plugin rejects.
    #[cfg_attr(test, schemars(range(min = 1)))]
    pub nodes: usize,
    /// Number of those nodes that no other plugin rejects.
    pub alone: usize,
    /// The plugin's most frequent reason.
    pub reason: String,
}

/// A node that is one change away from feasible.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct OneChangeReport {
    /// The node.
    pub node: String,
    /// The plugin.
    pub plugin: &'static str,
    /// The code of the plugin's first reason.
    #[cfg_attr(test, schemars(with = "crate::json::tests::ReasonCode"))]
    pub code: &'static str,
    /// A short description of the obstacle.
    pub what: String,
    /// A detailed explanation. Set only for the first nodes in the list.
    pub why: String,
    /// The insufficient resources.
    pub shortfalls: Vec<Shortfall>,
}

/// A resource that is insufficient on a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Shortfall {
    /// The resource; `pods` is the number of pods.
    pub resource: String,
    /// The pod's request, in millicores, bytes or a count.
    pub requested: i64,
    /// The amount not requested by other pods.
    pub free: i64,
    /// The node's allocatable amount.
    pub allocatable: i64,
    /// The request minus the free amount.
    #[cfg_attr(test, schemars(range(min = 1)))]
    pub short: i64,
}

/// Why a node was chosen.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ChoiceReport {
    /// The node.
    pub node: String,
    /// How the node was selected.
    pub by: ChosenBy,
    /// The reason as a sentence.
    pub sentence: String,
    /// The rule behind the decisive score, and what the filters have left, as sentences.
    pub reasons: Vec<String>,
    /// The node's total score, if nodes were scored.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub total: Option<i64>,
    /// All nodes that tie for the highest total. The scheduler can select any of them.
    pub ties: Vec<String>,
    /// The best node below the highest total.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub runner_up: Option<String>,
    /// The plugin that contributes most to the lead over the second node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub decisive: Option<&'static str>,
    /// The second node of `points`: the pod's real node if that is not chosen, or else the runner-up or a tied node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compared_with: Option<String>,
    /// The scores of the chosen node and of the second node, by plugin.
    pub points: Vec<PluginScorePair>,
    /// The best nodes by their totals, the chosen one first.
    pub ranking: Vec<Ranked>,
}

/// A node and its total score.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Ranked {
    /// The node.
    pub node: String,
    /// The node's total score.
    pub total: i64,
}

/// The scores of two nodes from one Score plugin.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PluginScorePair {
    /// The plugin, or an extender.
    pub plugin: String,
    /// The weight of the plugin or the extender.
    pub weight: i64,
    /// The first node's score.
    pub first: Points,
    /// The second node's score.
    pub second: Points,
    /// The first node's weighted score minus the second's.
    pub difference: i64,
    /// The rules behind the scores.
    pub origins: Vec<OriginReport>,
}

/// The score of a node by a plugin.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Points {
    /// The value returned by Score.
    pub raw: i64,
    /// The score after NormalizeScore, from 0 to 100.
    pub normalized: i64,
    /// The normalized score multiplied by the weight.
    pub weighted: i64,
}

/// The evaluation of a pod against one node.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct NodeComparisonReport {
    /// The node.
    pub node: String,
    /// The result for the node.
    pub verdict: NodeStanding,
    /// A one-sentence summary.
    pub headline: String,
    /// Supporting details.
    pub lines: Vec<String>,
    /// Every plugin's rejection of the node.
    pub refusals: Vec<RejectionReport>,
    /// The node whose scores it is compared with.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compared_with: Option<String>,
    /// The total scores of the compared node and of this node. A rejected node is scored as if it were
    /// feasible.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub totals: Option<[i64; 2]>,
    /// The plugin that contributes most to the compared node's lead.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub decisive: Option<&'static str>,
    /// The scores of both nodes by plugin, the compared node first.
    pub points: Vec<PluginScorePair>,
}

/// A plugin's rejection of a node.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct RejectionReport {
    /// The plugin.
    pub plugin: String,
    /// The status code, as spelled upstream.
    #[cfg_attr(test, schemars(with = "crate::json::tests::StatusCode"))]
    pub status: &'static str,
    /// The code of each reason.
    #[cfg_attr(test, schemars(with = "Vec<crate::json::tests::ReasonCode>"))]
    pub codes: Vec<&'static str>,
    /// The reason messages.
    pub reasons: Vec<String>,
    /// A detailed explanation. Empty in the list of all nodes.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub why: String,
    /// The calculation behind the rejection.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub arithmetic: Vec<String>,
    /// Whether the node is rejected only because of nominated pods of equal or higher priority.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_for_nominated: bool,
}

impl RejectionReport {
    /// Creates a report without a detailed explanation. An empty `plugin` stands for an extender.
    pub(super) fn new(plugin: &str, status: &Status, is_for_nominated: bool) -> Self {
        let plugin = if plugin.is_empty() { ReasonCode::Extender.as_str() } else { plugin };
        Self {
            plugin: plugin.to_owned(),
            status: status.code().as_str(),
            codes: status.reasons().iter().map(|reason| reason.code(plugin).as_str()).collect(),
            reasons: status.reason_messages(),
            why: String::new(),
            arithmetic: Vec::new(),
            is_for_nominated,
        }
    }
}

/// The result for one node.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct NodeReport {
    /// The node's name.
    pub node: String,
    /// The result of Filter.
    pub verdict: FilterVerdict,
    /// The node's total score, if it was scored.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub total: Option<i64>,
    /// The first rejection, which is the one that a scheduling cycle reports. Absent if the node is not
    /// rejected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refused_by: Option<RejectionReport>,
    /// All rejections, with every plugin evaluated regardless of the others.
    pub all_refusals: Vec<RejectionReport>,
}

/// The result of preemption.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct PreemptionReport {
    /// Whether preemption helps.
    pub outcome: PreemptionOutcome,
    /// A one-sentence summary.
    pub sentence: String,
    /// What the plugin adds to the FailedScheduling message.
    pub message: String,
    /// The node that the pod would be nominated to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// The pods that would be evicted from that node, most important first.
    pub victims: Vec<VictimReport>,
    /// The order in which the pods of that node are spared, as a sentence, if some are.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reprieve_order: Option<String>,
    /// Number of victims that violate a PodDisruptionBudget.
    #[cfg_attr(test, schemars(range(min = 0)))]
    pub budget_violations: i64,
    /// The criterion that selected the node among several candidates.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub criterion: Option<&'static str>,
    /// The nodes on which preemption would help, each with its number of victims.
    pub candidates: Vec<CandidateReport>,
    /// The reasons why preemption does not help, each with its number of nodes.
    pub no_help: Vec<PreemptionReasonCount>,
}

/// A pod that would be evicted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct VictimReport {
    /// Namespace and name.
    pub pod: String,
    /// The pod's priority.
    pub priority: i32,
}

/// A node where preemption would help.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct CandidateReport {
    /// The node.
    pub node: String,
    /// Number of pods that would be evicted.
    pub victims: usize,
    /// Number of victims that violate a PodDisruptionBudget.
    #[cfg_attr(test, schemars(range(min = 0)))]
    pub budget_violations: i64,
}

/// A reason why preemption does not help.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PreemptionReasonCount {
    /// The reason.
    pub reason: String,
    /// Number of nodes to which the reason applies.
    #[cfg_attr(test, schemars(range(min = 1)))]
    pub nodes: usize,
}
