//! The trace of one scheduling cycle: the plugins that ran at each extension point and their results.
//!
//! A trace is diagnostic output: the scheduler never reads it. It references the nodes and the pod as they
//! were during the cycle, so that every number can be explained later.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use crate::config::FeatureGates;
use crate::framework::explain::Explainers;
use crate::framework::extender::ExtenderError;
use crate::framework::preemption::PreemptionEvidence;
use crate::framework::runtime::{PluginScores, PluginVerdict, ScoreOutcome};
use crate::framework::{
    CycleState, ExplainContext, FilterEvidence, NodeInfo, PodInfo, SchedulingOperation, ScoreOrigin,
    ScoreTerm, Snapshot, StateContext, StateDescription, StateEntry, Status,
};
use crate::sampling::NodeSampling;
use schedscope_api::{Duration, NamespacedName, Str, Time, Uid};

pub use crate::nominated_pass::NominatedPass;
pub use crate::phase_result::{Bypass, Interruption, Phase, PhaseResult, PhaseResults, WaitsFor};
pub use crate::prior_binding::{EvaluatedState, PriorBinding};
pub use crate::queue::PoppedFrom;

/// The Filter result for one node.
#[derive(Clone, Debug, PartialEq)]
pub enum NodeVerdict {
    /// The node passed all plugins.
    Feasible,
    /// The plugin named in the status rejected the node. Later plugins did not run.
    Rejected(Status),
    /// The plugin named in the status returned an error, which ends the search.
    Failed(Status),
    /// PreFilter excluded the node.
    Excluded,
    /// The node is not in the placement in which the pod's group is tried.
    OutsidePlacement,
    /// The search ended before it reached the node.
    NotEvaluated,
}

impl NodeVerdict {
    /// Returns the status of the plugin that the node did not pass.
    pub const fn status(&self) -> Option<&Status> {
        match self {
            Self::Rejected(status) | Self::Failed(status) => Some(status),
            Self::Feasible | Self::Excluded | Self::OutsidePlacement | Self::NotEvaluated => None,
        }
    }

    /// Returns whether the Filter plugins were called for the node.
    pub const fn is_evaluated(&self) -> bool {
        matches!(self, Self::Feasible) || self.status().is_some()
    }

    /// Returns whether the node was among those to search.
    pub const fn is_candidate(&self) -> bool {
        self.is_evaluated() || matches!(self, Self::NotEvaluated)
    }
}

/// A node that Filter evaluates first. If it passes, there is no search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Shortcut {
    /// The pod's `nominatedNodeName`.
    Nominated(Str),
    /// The next node in the ranking of the previous cycle (opportunistic batching).
    Hint(Str),
}

impl fmt::Display for Shortcut {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Nominated(node) => write!(f, "the nominated node {node}"),
            Self::Hint(node) => write!(f, "the hinted node {node}"),
        }
    }
}

/// The trace of the Filter phase.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct FilterTrace {
    /// The Filter plugins in the profile's order, and then `Extender` if any extender filters nodes for the pod.
    pub plugins: Vec<&'static str>,
    /// The Filter plugins that were skipped because their PreFilter returned Skip.
    pub skipped: BTreeSet<&'static str>,
    /// A verdict per node, in the order of [`CycleTrace::snapshot`].
    pub verdicts: Vec<NodeVerdict>,
    /// The rejections by extenders. May include nodes that plugins had already rejected or that are not in
    /// the snapshot.
    pub by_extenders: BTreeMap<Str, Status>,
    /// The filter calls to extenders, in order.
    pub extenders: Vec<ExtenderTrace>,
    /// The snapshot index at which the search started.
    pub start_index: usize,
    /// Number of feasible nodes after which the search ends.
    pub n_to_find: usize,
    /// How far the search went, or `None` if the nominated or hinted node made it unnecessary.
    pub search: Option<SearchExtent>,
    /// The node hint from the previous cycle's ranking.
    pub node_hint: Option<Str>,
    /// The node that passed before the search, so that no other was evaluated.
    pub shortcut: Option<Shortcut>,
}

/// The planned and the actual size of a search for feasible nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SearchExtent {
    /// The calculation of the number of feasible nodes to find.
    pub sampling: NodeSampling,
    /// Number of nodes that passed the Filter plugins.
    pub n_feasible: usize,
    /// Number of feasible and rejected nodes, by which the start index advances.
    pub n_processed: usize,
}

impl FilterTrace {
    /// Returns whether any node got as far as a plugin. Filter stops at the first plugin that rejects a node.
    pub fn reaches(&self, plugin: &str) -> bool {
        let earlier = self.plugins.split(|other| *other == plugin).next().unwrap_or_default();
        let is_stopped =
            |verdict: &NodeVerdict| verdict.status().is_some_and(|it| earlier.contains(&it.plugin()));
        self.verdicts.iter().any(|verdict| verdict.is_evaluated() && !is_stopped(verdict))
    }

    /// Returns the first error of a plugin, with the position of its node.
    pub fn error(&self) -> Option<(usize, &Status)> {
        let statuses = self.verdicts.iter().map(NodeVerdict::status).enumerate();
        statuses
            .filter_map(|(position, status)| Some((position, status?)))
            .find(|(_, status)| status.is_error())
    }

    /// Returns the number of feasible nodes.
    pub fn n_feasible(&self) -> usize {
        self.verdicts.iter().filter(|verdict| **verdict == NodeVerdict::Feasible).count()
    }

    /// Returns whether a plugin ran for the node at a position and returned Success.
    pub fn has_passed(&self, plugin: &str, position: usize) -> bool {
        let Some(verdict) = self.verdicts.get(position).filter(|it| it.is_evaluated()) else { return false };
        let stopped_at = verdict.status().map(Status::plugin);
        let is_reached =
            self.plugins.iter().take_while(|it| Some(**it) != stopped_at).any(|it| *it == plugin);
        is_reached && !self.skipped.contains(plugin)
    }
}

/// A filter or prioritize call to an extender.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExtenderTrace {
    /// The name under which the results appear among those of the plugins.
    pub column: &'static str,
    /// The extender's URL, without credentials.
    pub url: Str,
    /// The nodes in the request.
    pub nodes: BTreeSet<Str>,
    /// The nodes that a filter call removed.
    pub rejected: BTreeSet<Str>,
    /// Why the call has no result.
    pub error: Option<ExtenderError>,
}

impl ExtenderTrace {
    /// Returns whether the request was not sent.
    pub const fn is_omitted(&self) -> bool {
        matches!(self.error, Some(ExtenderError::Omitted))
    }

    /// Returns the error of a request that was sent.
    pub fn failure(&self) -> Option<&ExtenderError> {
        self.error.as_ref().filter(|_| !self.is_omitted())
    }
}

/// The trace of the PostFilter phase.
#[derive(Clone, Debug, PartialEq)]
pub struct PostFilterTrace {
    /// The result of each plugin.
    pub verdicts: Vec<PluginVerdict>,
    /// The node that a plugin has nominated, if any.
    pub nominated_node: Option<Str>,
    /// The error of the first eviction that failed. With asynchronous preemption, it arrives after the cycle.
    pub eviction_error: Option<String>,
    /// The candidates and victims that DefaultPreemption evaluated.
    pub evidence: Option<Arc<PreemptionEvidence>>,
}

/// The trace of the Score phase.
#[derive(Clone, Debug, PartialEq)]
pub struct ScoreTrace {
    /// The feasible nodes; the vectors of `scores` are in this order.
    pub nodes: Vec<Str>,
    /// The Score plugins that were skipped because their PreScore returned Skip.
    pub skipped: BTreeSet<&'static str>,
    /// Raw, normalized and weighted scores, and totals. Extenders follow the plugins, so that the columns add up.
    pub scores: ScoreOutcome,
    /// The feasible nodes as the plugins received them, if extenders filtered them; otherwise empty. A node that an
    /// extender returned as an object has no pods, and can differ from the snapshot in any field.
    pub from_extenders: Vec<Arc<NodeInfo>>,
    /// The prioritize calls to extenders.
    pub extenders: Vec<ExtenderTrace>,
}

impl ScoreTrace {
    /// Returns the index of a node in each list of scores, or `None` if it was not scored.
    pub fn position(&self, node: &str) -> Option<usize> {
        self.nodes.iter().position(|name| **name == *node)
    }

    /// Returns the call whose scores have this name, or `None` if they are a plugin's.
    pub fn extender(&self, column: &str) -> Option<&ExtenderTrace> {
        self.extenders.iter().find(|call| call.column == column)
    }

    /// Returns the scores of a plugin, or `None` if it did not score.
    pub fn of_plugin(&self, plugin: &str) -> Option<&PluginScores> {
        self.scores.plugins.iter().find(|scores| scores.plugin == plugin)
    }
}

/// Why a node was selected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SelectionReason {
    /// The node was the only feasible one, so scoring was skipped.
    OnlyFeasible,
    /// The profile has no Score plugins, so the search ended at the first feasible node.
    FirstFeasible,
    /// The pod was nominated to the node, which passed the filters.
    Nominated,
    /// The node was the hint from the previous ranking and passed the filters (opportunistic batching).
    BatchHint,
    /// The node has the highest total score.
    HighestTotal,
    /// Several nodes share the highest total score, and the tie was broken at random or by name.
    Tie,
    /// The user selected the node.
    Operator,
}

/// The trace of the node selection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SelectionTrace {
    /// The selected node.
    pub host: Str,
    /// Why the node was selected.
    pub reason: SelectionReason,
    /// The node's total score, or `None` if nodes were not scored.
    pub total: Option<i64>,
    /// All nodes with the highest total, including the selected one, sorted by name. Empty if the user selected.
    pub ties: Vec<Str>,
    /// The best node below the highest total, and its total.
    pub runner_up: Option<(Str, i64)>,
}

/// What becomes of a pod after a failed attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AfterFailure {
    /// It returns to the queue.
    Requeued,
    /// It was deleted or bound meanwhile, so the scheduler forgets it.
    Dropped,
}

/// The outcome of a cycle so far.
#[derive(Clone, Debug, PartialEq)]
pub enum CycleOutcome {
    /// The cycle has not finished.
    InProgress,
    /// The pod fits on the node in a dry run or a pod group's placement. A member's final outcome depends on
    /// the other members.
    Tried {
        /// The node.
        node: Str,
    },
    /// The pod is assumed on the node and waits at Permit.
    Waiting {
        /// The node.
        node: Str,
    },
    /// The binding cycle is running.
    Binding {
        /// The node.
        node: Str,
    },
    /// The pod is bound.
    Bound {
        /// The node.
        node: Str,
    },
    /// The pod's deferred resize needs no further preemption. It is left to the kubelet.
    ResizeFits {
        /// The pod's node.
        node: Str,
    },
    /// No node is feasible, or a plugin rejected the pod.
    Unschedulable {
        /// The message of the Event and the condition.
        message: String,
        /// The node that the pod is nominated to.
        nominated_node: Option<Str>,
    },
    /// An error occurred.
    Error {
        /// The error message.
        message: String,
        /// What became of the pod.
        then: AfterFailure,
    },
    /// The scheduler restarted during the attempt.
    Abandoned,
    /// The pod was skipped.
    Skipped {
        /// The reason for skipping the pod.
        reason: String,
    },
}

impl CycleOutcome {
    /// Returns whether the cycle has finished.
    pub const fn is_final(&self) -> bool {
        matches!(
            self,
            Self::Bound { .. }
                | Self::ResizeFits { .. }
                | Self::Unschedulable { .. }
                | Self::Error { .. }
                | Self::Abandoned
                | Self::Skipped { .. }
        )
    }
}

/// The trace of one cycle, which may still be in progress.
#[derive(Clone, Debug)]
pub struct CycleTrace {
    /// The cycle number, starting at 1.
    pub number: u64,
    /// The start time.
    pub started: Time,
    /// The pod as it was during the cycle.
    pub pod_info: Arc<PodInfo>,
    /// The pod's attempt count, including this attempt.
    pub attempt: u32,
    /// Time that the pod spent in the queue since it was added or last failed.
    pub queued_for: Duration,
    /// The queue that the pod was popped from.
    pub popped_from: PoppedFrom,
    /// Set if the pod was already bound, so that this cycle is not the one that placed it.
    pub prior_binding: Option<PriorBinding>,
    /// The profile (`schedulerName`).
    pub profile: Str,
    /// The profile's plugins that can explain their results.
    pub explainers: Explainers,
    /// The release and the feature gates of the scheduler.
    pub gates: FeatureGates,
    /// The node snapshot that the cycle used.
    pub snapshot: Snapshot,
    /// How each phase went.
    pub phases: PhaseResults,
    /// Whether this is the trial of a pod group's member, whose outcome does not apply until the group is decided.
    pub is_trial: bool,
    /// The result of each PreFilter plugin.
    pub pre_filter: Option<Vec<PluginVerdict>>,
    /// The Filter results.
    pub filter: Option<FilterTrace>,
    /// The PostFilter results.
    pub post_filter: Option<PostFilterTrace>,
    /// The result of each PreScore plugin.
    pub pre_score: Option<Vec<PluginVerdict>>,
    /// The scores.
    pub score: Option<ScoreTrace>,
    /// The node selection.
    pub selection: Option<SelectionTrace>,
    /// The result of each Reserve plugin.
    pub reserve: Option<Vec<PluginVerdict>>,
    /// The result of each Permit plugin.
    pub permit: Option<Vec<PluginVerdict>>,
    /// The result of each plugin's PreBindPreFlight. PreBind does not run for a plugin that returned Skip.
    pub pre_bind_pre_flight: Option<Vec<PluginVerdict>>,
    /// The result of each PreBind plugin.
    pub pre_bind: Option<Vec<PluginVerdict>>,
    /// The result of each binder extender and each Bind plugin that has returned.
    pub bind: Option<Vec<PluginVerdict>>,
    /// The PostBind plugins that ran.
    pub post_bind: Option<Vec<&'static str>>,
    /// The Unreserve plugins in the order in which they ran, if the pod was assumed and then forgotten.
    pub unreserve: Option<Vec<&'static str>>,
    /// The plugins' cycle state.
    pub cycle_state: CycleState,
    /// The cycle state at the end of Filter, from which the Filter results derive.
    pub filter_state: CycleState,
    /// The inputs of the first Filter pass, for each node with nominated pods of equal or higher priority.
    pub nominated: BTreeMap<Str, NominatedPass>,
    /// The outcome so far.
    pub outcome: CycleOutcome,
}

impl CycleTrace {
    /// Returns whether the cycle evaluates the resize of a pod that has a node.
    pub fn is_resize(&self) -> bool {
        SchedulingOperation::of(&self.pod_info.pod).is_resize()
    }

    /// Returns the pods that the cycle's preemption has selected, if it has succeeded.
    pub fn victims(&self) -> impl Iterator<Item = &Arc<PodInfo>> {
        let selected = self.preemption().and_then(PreemptionEvidence::selected_candidate);
        selected.into_iter().flat_map(|candidate| &candidate.victims.pods)
    }

    /// Returns the namespace and name of the pod.
    pub fn pod_key(&self) -> NamespacedName {
        self.pod_info.pod.key()
    }

    /// Returns the UID of the pod.
    pub fn uid(&self) -> &Uid {
        self.pod_info.uid()
    }

    /// Returns the nodes of the cycle's snapshot, in order.
    pub fn nodes(&self) -> &[Arc<NodeInfo>] {
        self.snapshot.list()
    }

    /// Returns the inputs that the Filter plugins had for a node, which may be a changed copy of the snapshot's.
    pub fn filter_context<'a>(&'a self, node: &'a NodeInfo) -> ExplainContext<'a> {
        ExplainContext {
            now: self.started,
            state: &self.filter_state,
            snapshot: &self.snapshot,
            pod: &self.pod_info,
            node,
            gates: &self.gates,
        }
    }

    /// Returns a plugin's detailed reasons for rejecting a node. Nominated pods are considered only if `node` includes
    /// them.
    pub fn evidence<'a>(&'a self, plugin: &str, node: &'a NodeInfo) -> FilterEvidence<'a> {
        let plugin = self.explainers.get(plugin);
        plugin.map(|it| it.filter_evidence(&self.filter_context(node))).unwrap_or_default()
    }

    /// Estimates the bytes that the trace retains once the cluster has changed.
    pub fn estimated_bytes(&self) -> usize {
        /// The cycle states, and the parts of the snapshot that one binding replaces.
        const BASE: usize = 30_000;
        /// The verdict of a node, and its places in the snapshot and in the plugins' states.
        const NODE: usize = 32;
        /// A raw and a normalized score, or a name.
        const CELL: usize = 16;

        let n_cells = self.score.as_ref().map_or(0, |it| it.nodes.len() * (it.scores.plugins.len() + 2));
        BASE + self.snapshot.num_nodes() * NODE + n_cells * CELL
    }

    /// Returns the rules behind the scores of a plugin or an extender. Call it only for one that has scored.
    pub fn score_terms(&self, plugin: &str) -> Vec<ScoreTerm> {
        let mut scored = self.score.iter().flat_map(|score| &score.nodes).chain(self.selected_node());
        let Some(node) = scored.find_map(|name| self.snapshot.get(name)) else { return Vec::new() };

        let context = ExplainContext { state: &self.cycle_state, ..self.filter_context(node) };
        let mut terms = self.explainers.get(plugin).map(|it| it.score_terms(&context)).unwrap_or_default();
        if terms.is_empty() {
            terms.push(ScoreTerm::new(ScoreOrigin::Profile, format!("{plugin} score")));
        }
        terms
    }

    /// Returns the status of each plugin in a phase. Empty if the phase has not run, or has no status per plugin.
    pub fn verdicts(&self, phase: Phase) -> &[PluginVerdict] {
        let verdicts = match phase {
            Phase::PreFilter => self.pre_filter.as_ref(),
            Phase::PostFilter => self.post_filter.as_ref().map(|post_filter| &post_filter.verdicts),
            Phase::PreScore => self.pre_score.as_ref(),
            Phase::Reserve => self.reserve.as_ref(),
            Phase::Permit => self.permit.as_ref(),
            Phase::PreBind => self.pre_bind.as_ref(),
            Phase::Bind => self.bind.as_ref(),
            Phase::Pop
            | Phase::Filter
            | Phase::Score
            | Phase::Select
            | Phase::Assume
            | Phase::WaitOnPermit
            | Phase::PostBind => None,
        };
        verdicts.map(Vec::as_slice).unwrap_or_default()
    }

    /// Returns the evidence of the preemption that PostFilter evaluated, if any.
    pub fn preemption(&self) -> Option<&PreemptionEvidence> {
        self.post_filter.as_ref()?.evidence.as_deref()
    }

    /// Describes an entry of this cycle's state, or of a copy of it.
    pub fn describe(&self, entry: &StateEntry<'_>) -> StateDescription {
        let filter = self.filter.as_ref();
        self.describe_with(entry, &|position| {
            filter.is_some_and(|it| it.has_passed(entry.plugin(), position))
        })
    }

    /// Describes an entry as it was when its plugin's Filter had passed only the nodes at some positions of the
    /// snapshot. Some plugins store a result for each such node.
    pub fn describe_with(
        &self,
        entry: &StateEntry<'_>,
        has_passed: &dyn Fn(usize) -> bool,
    ) -> StateDescription {
        let context = StateContext { snapshot: &self.snapshot, pod: &self.pod_info, has_passed };
        let plugin = self.explainers.get(entry.plugin());
        let described = plugin.and_then(|plugin| plugin.describe_state(entry.data(), &context));
        described.unwrap_or_else(|| StateDescription::from_debug(entry.plugin(), entry)).bounded()
    }

    /// Returns the node to which the pod was really bound, if the cycle evaluates it again.
    pub fn real_node(&self) -> Option<&Str> {
        self.prior_binding.as_ref().map(|binding| &binding.node)
    }

    /// Returns the selected node, if any.
    pub fn selected_node(&self) -> Option<&Str> {
        self.selection.as_ref().map(|selection| &selection.host)
    }
}
