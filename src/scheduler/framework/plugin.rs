//! The extension points of the Scheduling Framework as traits.
//!
//! Mirrors `staging/src/k8s.io/kube-scheduler/framework/interface.go`. A plugin implements [`Plugin`] and the
//! traits of its extension points, and declares those points by overriding the accessors of `Plugin`:
//!
//! ```
//! use schedscope_scheduler::framework::{CycleState, FilterPlugin, Handle, NodeInfo, Plugin, PodInfo, Status};
//!
//! #[derive(Debug)]
//! struct EvenNames;
//!
//! impl Plugin for EvenNames {
//!     fn name(&self) -> &'static str {
//!         "EvenNames"
//!     }
//!     fn as_filter(&self) -> Option<&dyn FilterPlugin> {
//!         Some(self)
//!     }
//! }
//!
//! impl FilterPlugin for EvenNames {
//!     fn filter(&self, _: &Handle<'_>, _: &CycleState, _: &PodInfo, node: &NodeInfo) -> Status {
//!         if node.name().len() % 2 == 0 { Status::SUCCESS } else { Status::unresolvable("node name is odd") }
//!     }
//! }
//! ```
//!
//! A plugin is immutable and shared. It stores per-cycle data in the [`CycleState`], so that the whole
//! scheduler can be cloned and replayed.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::sync::Arc;

use schedscope_api::objects::{Pod, PodCondition};
use schedscope_api::{Duration, Kind, Str, Time};

use super::cycle_state::CycleState;
use super::diagnosis::NodeToStatus;
use super::events::ClusterEventWithHint;
use super::explain::ExplainPlugin;
use super::filter_batch::FilterBatch;
use super::handle::Handle;
use super::node_info::NodeInfo;
use super::node_list::NodeList;
use super::plugin_state::PluginStates;
use super::pod_group::{Placement, PlacementScore, PodGroupAssignments, PodGroupInfo};
use super::pod_info::{PodInfo, QueuedPodInfo};
use super::pod_summary::PodSummary;
use super::preemption::PreemptionEvidence;
use super::saved::{RestoreError, StateReader, StateWriter, Value};
use super::status::Status;

/// The highest score that a plugin may give after normalization.
pub const MAX_NODE_SCORE: i64 = 100;
/// The lowest score that a plugin may give.
pub const MIN_NODE_SCORE: i64 = 0;

macro_rules! accessors {
    ($($(#[$doc:meta])* $accessor:ident -> $trait:ident;)+) => {
        /// A plugin: a name and the extension points that it takes part in.
        pub trait Plugin: Debug + Send + Sync {
            /// Returns the plugin's name as used in configurations, messages and traces.
            fn name(&self) -> &'static str;
            /// Registers the state that the plugin keeps across scheduling cycles. Called once when a
            /// scheduler is created.
            fn add_states(&self, _states: &mut PluginStates) {}
            /// Returns whether the plugin also runs in the cycle of a deferred resize (KEP-5836). That cycle has only
            /// PreEnqueue, PreFilter, Filter, PostFilter and Bind.
            fn handles_resizes(&self) -> bool { false }
            $($(#[$doc])* fn $accessor(&self) -> Option<&dyn $trait> { None })+
        }
    };
}

accessors! {
    /// Returns the plugin's PreEnqueue implementation, if any.
    as_pre_enqueue -> PreEnqueuePlugin;
    /// Returns the plugin's QueueSort implementation, if any.
    as_queue_sort -> QueueSortPlugin;
    /// Returns the plugin's event registration, if any.
    as_enqueue_extensions -> EnqueueExtensions;
    /// Returns the plugin's PreFilter implementation, if any.
    as_pre_filter -> PreFilterPlugin;
    /// Returns the plugin's Filter implementation, if any.
    as_filter -> FilterPlugin;
    /// Returns the plugin's PostFilter implementation, if any.
    as_post_filter -> PostFilterPlugin;
    /// Returns the plugin's PreScore implementation, if any.
    as_pre_score -> PreScorePlugin;
    /// Returns the plugin's Score implementation, if any.
    as_score -> ScorePlugin;
    /// Returns the plugin's Reserve implementation, if any.
    as_reserve -> ReservePlugin;
    /// Returns the plugin's Permit implementation, if any.
    as_permit -> PermitPlugin;
    /// Returns the plugin's PreBind implementation, if any.
    as_pre_bind -> PreBindPlugin;
    /// Returns the plugin's Bind implementation, if any.
    as_bind -> BindPlugin;
    /// Returns the plugin's PostBind implementation, if any.
    as_post_bind -> PostBindPlugin;
    /// Returns the plugin's PlacementGenerate implementation, if any.
    as_placement_generate -> PlacementGeneratePlugin;
    /// Returns the plugin's PlacementScore implementation, if any.
    as_placement_score -> PlacementScorePlugin;
    /// Returns the plugin's implementation of pod signing, if any.
    as_sign -> SignPlugin;
    /// Returns the plugin's implementation of user-facing explanations, if any.
    as_explain -> ExplainPlugin;
    /// Returns the plugin's implementation of saving its cycle state, if any.
    as_save -> SavePlugin;
}

/// Saves what a plugin has written to the [`CycleState`] of a pod in its binding cycle, for a
/// [snapshot](crate::state). Only data that is read after Permit has to be saved.
pub trait SavePlugin: Plugin {
    /// Returns the data of a pod that is assumed on a node, or null if there is none.
    fn save(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        node_name: &Str,
        writer: &mut StateWriter,
    ) -> Value;

    /// Writes the data to `state` again. It is not called for null.
    ///
    /// # Errors
    /// Returns an error if `saved` is not what [`Self::save`] returns.
    fn restore(
        &self,
        state: &mut CycleState,
        node_name: &Str,
        saved: &Value,
        reader: &StateReader<'_>,
    ) -> Result<(), RestoreError>;
}

/// Decides whether a pod may enter activeQ.
pub trait PreEnqueuePlugin: Plugin {
    /// Checks the pod. Any status other than Success keeps it in unschedulablePods, gated by this plugin.
    fn pre_enqueue(&self, handle: &Handle<'_>, pod: &Arc<Pod>) -> Status;
}

/// Orders activeQ. All profiles of a scheduler must use the same QueueSort plugin.
pub trait QueueSortPlugin: Plugin {
    /// Returns whether `a` should be scheduled before `b`.
    fn less(&self, a: &QueuedPodInfo, b: &QueuedPodInfo) -> bool;
}

/// Registers the events that may make a pod schedulable after the plugin rejected it.
pub trait EnqueueExtensions: Plugin {
    /// Returns the events, each with its queueing hint function.
    fn events_to_register(&self) -> Vec<ClusterEventWithHint>;
}

/// The nodes to which PreFilter restricts the search. They need not exist. A `None` result means all nodes.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct PreFilterResult {
    /// The only nodes that Filter evaluates for the pod.
    pub node_names: BTreeSet<Str>,
}

/// Processes the pod once before any node is filtered.
pub trait PreFilterPlugin: Plugin {
    /// Runs PreFilter. Skip disables this plugin's Filter for this pod, and a rejection applies to all nodes.
    fn pre_filter(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        nodes: &[Arc<NodeInfo>],
    ) -> (Option<PreFilterResult>, Status);

    /// Returns the callbacks that update the plugin's state when a dry run adds or removes pods.
    fn pre_filter_extensions(&self) -> Option<&dyn PreFilterExtensions> {
        None
    }
}

/// Updates PreFilter state incrementally when a dry run for preemption or nominated pods changes a node.
pub trait PreFilterExtensions {
    /// Updates the state after `pod_to_add` is added to the node.
    fn add_pod(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod_to_schedule: &PodInfo,
        pod_to_add: &PodInfo,
        node: &NodeInfo,
    ) -> Status;
    /// Updates the state after `pod_to_remove` is removed from the node.
    fn remove_pod(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod_to_schedule: &PodInfo,
        pod_to_remove: &PodInfo,
        node: &NodeInfo,
    ) -> Status;
}

/// A test of a pod. It is faster if it can decide by the summary.
type PodPredicate<'a> = Box<dyn Fn(&PodSummary, &PodInfo) -> bool + 'a>;

/// What a Filter plugin reads of the pods on a node, directly or through its [`PreFilterExtensions`]. A dry run for
/// preemption or nominated pods uses it to skip work. Declaring less than the plugin reads gives wrong results.
pub enum PodDependence<'a> {
    /// Nothing: the status is the same whichever pods are on the node.
    None,
    /// Only [`NodeInfo::requested`], [`NodeInfo::non_zero_requested`] and [`NodeInfo::num_pods`].
    Totals,
    /// Only the pods for which the function returns `true`, and only through the extensions.
    Counted(PodPredicate<'a>),
    /// Only the pods for which the function returns `true`.
    Matching(PodPredicate<'a>),
    /// Anything.
    All,
}

/// Decides whether a pod can run on a node. Only [`FilterPlugin::filter`] is required. The scheduler may call it for
/// nodes whose result it then discards.
pub trait FilterPlugin: Plugin {
    /// Returns Success, Unschedulable, UnschedulableAndUnresolvable or Error.
    fn filter(&self, handle: &Handle<'_>, state: &CycleState, pod: &PodInfo, node: &NodeInfo) -> Status;

    /// Filters many nodes of the snapshot, with the same results as [`Self::filter`]. Override it only for speed.
    fn filter_nodes(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        batch: &mut FilterBatch<'_>,
    ) {
        batch.filter_each(|node| self.filter(handle, state, pod, node));
    }

    /// Returns what [`Self::filter`] reads of the pods on a node in this cycle. Override it only for speed.
    fn pod_dependence<'a>(&self, _state: &'a CycleState, _pod: &'a PodInfo) -> PodDependence<'a> {
        PodDependence::All
    }

    /// Stores in `state` the data needed to explain the Filter results for these nodes, unless it is already
    /// there or can be derived from the pod and the nodes. Called after Filter, before anything changes.
    fn keep_evidence(
        &self,
        _handle: &Handle<'_>,
        _state: &mut CycleState,
        _pod: &PodInfo,
        _nodes: &[Arc<NodeInfo>],
    ) {
    }
}

/// How a nomination changes `status.nominatedNodeName`.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub enum NominatingInfo {
    /// Leave the field unchanged (`ModeNoop`).
    #[default]
    Noop,
    /// Set the field to this node name, or clear it if the name is empty (`ModeOverride`).
    Override(Str),
}

impl NominatingInfo {
    /// Returns the value that clears the nomination.
    pub fn clear() -> Self {
        Self::Override(Str::from(""))
    }

    /// Returns the node to nominate, or `None` if the nomination is cleared or unchanged.
    pub fn nominated_node(&self) -> Option<&Str> {
        match self {
            Self::Override(node) if !node.is_empty() => Some(node),
            Self::Override(_) | Self::Noop => None,
        }
    }
}

/// How PostFilter changes the pod's nomination.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct PostFilterResult {
    /// The change to the pod's nominated node.
    pub nominating_info: NominatingInfo,
    /// The details of the preemption decision, if any.
    pub evidence: Option<Arc<PreemptionEvidence>>,
}

/// Tries to make a pod schedulable when no node is feasible.
pub trait PostFilterPlugin: Plugin {
    /// Runs PostFilter. Success ends the extension point, and Unschedulable lets the next plugin run.
    fn post_filter(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        node_to_status: &NodeToStatus,
    ) -> (Option<PostFilterResult>, Status);

    /// Returns whether the plugin may call [`Handle::write`] in this cycle, in which case PostFilter can be
    /// rerun.
    fn may_write(&self, _state: &CycleState) -> bool {
        false
    }
}

/// Processes the pod and the feasible nodes once before they are scored.
pub trait PreScorePlugin: Plugin {
    /// Runs PreScore. Skip disables this plugin's Score for this pod.
    fn pre_score(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        nodes: NodeList<'_>,
    ) -> Status;
}

/// The raw scores of a list of nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NodeScores {
    /// The score of each node, in the order of the list.
    Each(Vec<i64>),
    /// The score of every node. NormalizeScore then receives only the first node, and its result applies to all.
    Equal(i64),
}

/// Ranks the feasible nodes.
pub trait ScorePlugin: Plugin {
    /// Returns the raw score of a node. An error aborts the scheduling cycle.
    fn score(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        node: &NodeInfo,
    ) -> Result<i64, Status>;

    /// Returns the raw scores of the nodes at `positions` in the snapshot, with the same results as [`Self::score`].
    /// Override it only for speed.
    fn score_nodes(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        positions: &[usize],
    ) -> Result<NodeScores, Status> {
        score_each(self, handle, state, pod, NodeList::at(handle.snapshot.list(), positions))
    }

    /// Returns the score normalization, or `None` if raw scores are already in the range 0 to 100.
    fn score_extensions(&self) -> Option<&dyn ScoreExtensions> {
        None
    }
}

/// Calls [`ScorePlugin::score`] for each node.
///
/// # Errors
/// Returns the first error of the plugin.
pub fn score_each(
    plugin: &(impl ScorePlugin + ?Sized),
    handle: &Handle<'_>,
    state: &CycleState,
    pod: &PodInfo,
    nodes: NodeList<'_>,
) -> Result<NodeScores, Status> {
    nodes
        .iter()
        .map(|node| plugin.score(handle, state, pod, node))
        .collect::<Result<_, _>>()
        .map(NodeScores::Each)
}

/// Normalizes the raw scores of all nodes to the range 0 to 100.
pub trait ScoreExtensions {
    /// Normalizes the scores in place. They are in the order of `nodes`.
    fn normalize_score(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        nodes: NodeList<'_>,
        scores: &mut [i64],
    ) -> Status;
}

/// Reserves the resources that the pod will use on the selected node.
pub trait ReservePlugin: Plugin {
    /// Reserves resources. A rejection or an error triggers Unreserve on all Reserve plugins.
    fn reserve(&self, handle: &Handle<'_>, state: &mut CycleState, pod: &PodInfo, node_name: &Str) -> Status;
    /// Releases the reservation. Must be safe to call when nothing was reserved.
    fn unreserve(&self, handle: &Handle<'_>, state: &mut CycleState, pod: &PodInfo, node_name: &Str);
}

/// Approves, delays or rejects the binding of an assumed pod.
pub trait PermitPlugin: Plugin {
    /// Returns the status and, for Wait, the timeout.
    fn permit(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        node_name: &Str,
    ) -> (Status, Duration);
}

/// How a plugin's PreBind must be run for a pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub struct PreBindPreFlightResult {
    /// Whether PreBind may run in parallel with other plugins that allow it.
    pub allow_parallel: bool,
}

/// The progress of a PreBind plugin.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PreBindProgress {
    /// The plugin has finished with this status.
    Done(Status),
    /// The plugin is waiting. It is called again only when one of its writes completes, when an object of the
    /// [`PreBindPlugin::watched_kinds`] changes, when the pod is preempted, or at `wake_at`.
    Pending {
        /// The latest time at which to call the plugin again.
        wake_at: Option<Time>,
    },
}

/// Performs the work required before the pod is bound, such as binding its volumes.
pub trait PreBindPlugin: Plugin {
    /// Returns Success if PreBind has work to do for this pod, or Skip if not.
    fn pre_bind_pre_flight(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        node_name: &Str,
    ) -> (PreBindPreFlightResult, Status);

    /// Returns the kinds of objects whose changes may unblock a pending PreBind.
    fn watched_kinds(&self) -> &'static [Kind] {
        &[]
    }

    /// Starts or resumes PreBind and returns its progress. `cancelled` holds the reason if the pod was
    /// preempted meanwhile or a parallel plugin failed. The plugin should then return an error with that
    /// message.
    fn pre_bind(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        node_name: &Str,
        cancelled: Option<&str>,
    ) -> PreBindProgress;
}

/// What a Bind plugin does with a pod.
#[derive(Clone, Debug, PartialEq)]
pub enum BindAction {
    /// Defer to the next Bind plugin.
    Skip,
    /// Bind the pod by posting a `Binding` to the API server.
    PostBinding,
    /// Set a condition of a pod that already has the node.
    SetCondition(PodCondition),
    /// Finish with this status, without an API call.
    Done(Status),
}

/// Binds the pod to its node.
pub trait BindPlugin: Plugin {
    /// Decides how the pod is bound.
    fn bind(&self, handle: &Handle<'_>, state: &mut CycleState, pod: &PodInfo, node_name: &Str)
    -> BindAction;
}

/// Runs after a pod has been bound.
pub trait PostBindPlugin: Plugin {
    /// Notifies the plugin of the binding. This call is informational and cannot fail.
    fn post_bind(&self, handle: &Handle<'_>, state: &mut CycleState, pod: &PodInfo, node_name: &Str);
}

/// Proposes placements for a pod group.
pub trait PlacementGeneratePlugin: Plugin {
    /// Divides `parent` into placements that are tried one by one.
    ///
    /// # Errors
    /// Returns a status that ends the group's scheduling cycle.
    fn generate_placements(
        &self,
        handle: &Handle<'_>,
        group: &PodGroupInfo,
        parent: &Placement,
    ) -> Result<Vec<Placement>, Status>;
}

/// Ranks the placements in which enough pods of a group fit.
pub trait PlacementScorePlugin: Plugin {
    /// Returns the raw score of a placement.
    ///
    /// # Errors
    /// Returns a status that ends the group's scheduling cycle.
    fn score_placement(
        &self,
        handle: &Handle<'_>,
        group: &PodGroupInfo,
        assignments: &PodGroupAssignments,
    ) -> Result<i64, Status>;

    /// Returns the score normalization, or `None` if raw scores are already in the range 0 to 100.
    fn placement_score_extensions(&self) -> Option<&dyn PlacementScoreExtensions> {
        None
    }
}

/// Normalizes the raw scores of all placements to the range 0 to 100.
pub trait PlacementScoreExtensions {
    /// Normalizes the scores in place.
    fn normalize_placement_score(
        &self,
        handle: &Handle<'_>,
        group: &PodGroupInfo,
        scores: &mut [PlacementScore],
    ) -> Status;
}

/// A part of a pod's signature. Pods with equal signatures get the same results from the plugin.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SignFragment {
    /// The name of the signed field.
    pub key: &'static str,
    /// The field's value in canonical form.
    pub value: String,
}

/// Declares which fields of a pod the plugin's results depend on.
pub trait SignPlugin: Plugin {
    /// Returns whether the pod can be signed in the current cluster state. Called before
    /// [`SignPlugin::sign_pod`].
    fn is_signable(&self, _handle: &Handle<'_>, _pod: &Pod) -> bool {
        true
    }

    /// Returns the signature fragments. An error status makes the pod unsignable.
    fn sign_pod(&self, pod: &Pod) -> Result<Vec<SignFragment>, Status>;
}
