//! The read model: an immutable snapshot of the scheduler for display.
//!
//! A view is built on request and shares all objects by reference. A screen holds an `Arc<View>` while it
//! draws. The scheduler never reads a view.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use crate::config::FeatureGates;
use crate::framework::explain::About;
use crate::framework::saved::saved_struct;
use crate::framework::{ClusterEvent, NodeInfo};
use schedscope_api::objects::{Pod, PodGroup, ResourceClaim};
use schedscope_api::{BudgetTable, Duration, Kind, NamespacedName, SharedMap, Str, Time, Uid};

use super::internals::Profiles;
use super::observed_periods::ObservedPeriods;
use super::pod_group_trace::GroupTrace;
use super::pod_log::PodLog;
use super::pod_names::PodNames;
use super::trace::{CycleOutcome, CycleTrace, Phase};
use crate::queue::QueueMove;

/// A pod in one of the three queues.
#[derive(Clone, Debug)]
pub struct QueueRow {
    /// The pod.
    pub pod: Arc<Pod>,
    /// Attempts so far.
    pub attempts: u32,
    /// When the pod was added to the queue or last failed.
    pub since: Time,
    /// When the backoff expires (backoffQ only).
    pub backoff_expiration: Option<Time>,
    /// Total duration of the backoff (backoffQ only).
    pub backoff_duration: Option<Duration>,
    /// Whether the backoff is due to an error rather than a rejection.
    pub is_error_backoff: bool,
    /// Number of consecutive errors.
    pub consecutive_errors: u32,
    /// The PreEnqueue plugin that gates the pod, if any.
    pub gated_by: Option<Str>,
    /// The plugins that rejected the pod.
    pub unschedulable_plugins: Vec<Str>,
    /// The plugins that returned Pending.
    pub pending_plugins: Vec<Str>,
    /// The node that the pod is nominated to.
    pub nominated_node: Option<Str>,
    /// The message from the pod's last failed attempt.
    pub message: Option<Str>,
    /// When the leftover flush will move the pod (only in unschedulablePods; some releases skip gated pods).
    pub flush_at: Option<Time>,
}

impl QueueRow {
    /// Returns the message that names the operator, if the pod is held.
    pub fn hold(&self) -> Option<&str> {
        if self.gated_by.as_deref() == Some(crate::framework::QueuedPodInfo::HELD) {
            self.message.as_deref()
        } else {
            None
        }
    }
}

/// A pod that waits at Permit.
#[derive(Clone, Debug)]
pub struct WaitingRow {
    /// The pod.
    pub pod: Arc<Pod>,
    /// The node that the pod is assumed on.
    pub node: Str,
    /// The start time of the wait.
    pub since: Time,
    /// The plugins that delay the pod, each with its deadline.
    pub plugins: Vec<(Str, Time)>,
}

/// A pod between Permit and PostBind.
#[derive(Clone, Debug)]
pub struct BindingRow {
    /// The pod.
    pub pod: Arc<Pod>,
    /// The node that the pod is assumed on.
    pub node: Str,
    /// The start time of the binding cycle.
    pub since: Time,
    /// The current phase.
    pub phase: Phase,
    /// The pending operations of the PreBind plugins that report them.
    pub waits: Vec<BindingWait>,
}

/// The pending operations of a PreBind plugin.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BindingWait {
    /// The plugin.
    pub plugin: &'static str,
    /// Descriptions of the operations, in order.
    pub operations: Vec<String>,
    /// The deadline, or `None` if it is not set yet.
    pub until: Option<Time>,
    /// Time of the next check.
    pub next_poll: Option<Time>,
}

/// An assumed change to an object that no watch event has confirmed yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Assumption {
    /// The plugin that assumed the change.
    pub plugin: &'static str,
    /// The kind of the object.
    pub kind: Kind,
    /// The object.
    pub object: NamespacedName,
    /// A description of the change.
    pub change: String,
}

/// A summary of a finished cycle.
#[derive(Clone, Debug)]
pub struct CycleSummary {
    /// The cycle number.
    pub number: u64,
    /// The start time.
    pub started: Time,
    /// The pod.
    pub pod: NamespacedName,
    /// The UID of the pod.
    pub uid: Uid,
    /// The selected node, even if the cycle failed afterward.
    pub host: Option<Str>,
    /// The outcome.
    pub outcome: CycleOutcome,
}

/// A Kubernetes Event that the scheduler wrote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObjectEvent {
    /// Time of the Event.
    pub at: Time,
    /// `Normal` or `Warning`.
    pub type_: &'static str,
    /// Such as `Scheduled` or `FailedScheduling`.
    pub reason: &'static str,
    /// The action, such as `Binding`.
    pub action: &'static str,
    /// The pod that the event is about.
    pub regarding: NamespacedName,
    /// A related pod. For a preemption victim, this is the preemptor.
    pub related: Option<NamespacedName>,
    /// The text.
    pub note: String,
}

impl ObjectEvent {
    /// Creates an Event of type `Normal` without a related pod.
    pub(crate) const fn normal(
        at: Time,
        reason: &'static str,
        action: &'static str,
        regarding: NamespacedName,
        note: String,
    ) -> Self {
        Self { at, type_: "Normal", reason, action, regarding, related: None, note }
    }

    /// Creates the warning for a failed or skipped attempt.
    pub(crate) fn failed_scheduling(at: Time, pod: NamespacedName, note: String) -> Self {
        Self { type_: "Warning", ..Self::normal(at, "FailedScheduling", "Scheduling", pod, note) }
    }
}

/// A move between queues, or a hint evaluation that may or may not have moved the pod.
#[derive(Clone, Debug)]
pub struct QueueMoveRecord {
    /// Time of the entry.
    pub at: Time,
    /// The pod.
    pub pod: NamespacedName,
    /// A human-readable description, such as `to activeQ by NodeAdd`.
    pub text: String,
    /// The move log entry.
    pub entry: QueueMove,
}

/// The scheduler's current sizes and cumulative counters.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Pods in activeQ.
    pub active: usize,
    /// Pods in backoffQ.
    pub backoff: usize,
    /// Pods in unschedulablePods, gated ones included.
    pub unschedulable: usize,
    /// Gated pods.
    pub gated: usize,
    /// Pods in the three queues that have a node, and wait for room for a resize.
    pub resizing: usize,
    /// Pods that wait at Permit.
    pub waiting: usize,
    /// Running binding cycles, excluding those that wait at Permit.
    pub binding: usize,
    /// Nodes.
    pub nodes: usize,
    /// Pods on nodes, assumed ones included.
    pub assigned: usize,
    /// Pods that this scheduler has bound.
    pub bound: u64,
    /// Scheduling cycles.
    pub cycles: u64,
    /// Failures in the scheduling or the binding cycle.
    pub failed: u64,
    /// Pods that this scheduler has preempted.
    pub preempted: u64,
    /// Nodes that Filter evaluated, summed over all cycles.
    pub evaluated: u64,
}

/// An out-of-tree plugin.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OutOfTreePlugin {
    /// The plugin's name.
    pub name: &'static str,
    /// The plugin's own description, if it provides one.
    pub about: Option<About>,
    /// Whether the plugin implements Filter.
    pub filters: bool,
    /// Whether the plugin implements Score.
    pub scores: bool,
}

/// The registered events, by profile and plugin.
pub type RegisteredEvents = BTreeMap<Str, BTreeMap<Str, Vec<ClusterEvent>>>;

/// Pods by name.
pub type Pods = SharedMap<NamespacedName, Arc<Pod>>;

/// A snapshot of the scheduler's state.
#[derive(Clone, Debug, Default)]
pub struct View {
    /// The time of the last input.
    pub now: Time,
    /// The release and the feature gates of the scheduler.
    pub gates: FeatureGates,
    /// Counts.
    pub counts: Counts,
    /// See [`Scheduler::n_unscheduled`](crate::Scheduler::n_unscheduled).
    pub n_unscheduled: usize,
    /// Whether each member of a pod group has a cycle of its own, although kube-scheduler would use one for the group.
    pub splits_groups: bool,
    /// The periods in which the cycles were only predictions.
    pub observed_periods: ObservedPeriods,
    /// All non-terminal pods as of the latest watch events. An assumed pod has no node here yet.
    pub pods: Pods,
    /// The search index of the pods' names.
    pub pod_names: PodNames,
    /// activeQ, in pop order.
    pub active_q: Vec<QueueRow>,
    /// podBackoffQ and then podErrorBackoffQ, each in pop order.
    pub backoff_q: Vec<QueueRow>,
    /// unschedulablePods by name.
    pub unschedulable_pods: Vec<QueueRow>,
    /// Unscheduled pods whose `schedulerName` matches no profile. They are in no queue.
    pub foreign_pods: Pods,
    /// Waiting pods.
    pub waiting: Vec<WaitingRow>,
    /// Binding cycles.
    pub binding: Vec<BindingRow>,
    /// The pods in flight, in the order in which they were popped.
    pub in_flight: Vec<Arc<Pod>>,
    /// The cached nodes with their pods, sorted by name.
    pub nodes: Vec<Arc<NodeInfo>>,
    /// The current cycle, or the last one.
    pub cycle: Option<Arc<CycleTrace>>,
    /// The other attempts that have ended since that cycle began, in that order, and then those in their binding cycle.
    pub other_cycles: Vec<Arc<CycleTrace>>,
    /// Whether no cycle has started since a restart with another configuration.
    pub has_just_restarted: bool,
    /// Whether a cycle with feasible nodes is between Filter and Permit, so that the user can select its node.
    pub can_select_node: bool,
    /// The current pod group cycle, or the last one. `None` if there has been none.
    pub group: Option<Arc<GroupTrace>>,
    /// A bounded history of finished cycles, oldest first.
    pub history: Arc<VecDeque<CycleSummary>>,
    /// The number of entries that `history` has received.
    pub n_summaries: u64,
    /// A bounded history of recorded Events, oldest first.
    pub events: Arc<VecDeque<ObjectEvent>>,
    /// The number of entries that `events` has received.
    pub n_events: u64,
    /// A bounded history of the errors that no Event reports, oldest first.
    pub errors: Arc<VecDeque<(Time, String)>>,
    /// The bounded history of each pod, by name.
    pub pod_logs: SharedMap<NamespacedName, Arc<PodLog>>,
    /// The registered events, by profile and plugin.
    pub listeners: Arc<RegisteredEvents>,
    /// The out-of-tree plugins, sorted by name.
    pub out_of_tree_plugins: Arc<[OutOfTreePlugin]>,
    /// The changes to volumes and claims that plugins have assumed and no watch event has confirmed.
    pub assumptions: Vec<Assumption>,
    /// The ResourceClaims that have allocated devices, including assumed allocations.
    pub device_claims: Vec<Arc<ResourceClaim>>,
    /// The disruption budgets, by name.
    pub pdbs: BudgetTable,
    /// The pod groups, by name.
    pub pod_groups: Vec<Arc<PodGroup>>,
    /// A bounded history of moves between queues, oldest first.
    pub moves: Arc<VecDeque<QueueMoveRecord>>,
    /// The profiles with their plugins.
    pub profiles: Profiles,
    /// Number of entries dropped from `history`, `events` and `moves` to stay within their limits.
    pub n_dropped: u64,
}

impl View {
    /// Returns the attempts that have ended after the first `n`, as far as the history has them.
    pub fn summaries_after(&self, n: u64) -> impl Iterator<Item = &CycleSummary> {
        last_entries(&self.history, self.n_summaries.saturating_sub(n))
    }

    /// Returns the Events after the first `n`, as far as the history has them.
    pub fn events_after(&self, n: u64) -> impl Iterator<Item = &ObjectEvent> {
        last_entries(&self.events, self.n_events.saturating_sub(n))
    }
}

fn last_entries<T>(entries: &VecDeque<T>, n: u64) -> impl Iterator<Item = &T> {
    entries.range(entries.len().saturating_sub(usize::try_from(n).unwrap_or(usize::MAX))..)
}

// The scheduler computes the omitted counts on demand.
saved_struct!(Counts {
    bound, cycles, failed, preempted, evaluated;
    active: 0, backoff: 0, unschedulable: 0, gated: 0, waiting: 0, binding: 0, nodes: 0, assigned: 0, resizing: 0
});
