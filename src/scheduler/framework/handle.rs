//! The handle through which a plugin reads scheduler state and requests effects.
//!
//! Mirrors `fwk.Handle`. A plugin holds no references into the scheduler. Each call receives a [`Handle`]
//! that is valid only for that call. The core performs the requested effects after the plugin returns.

use std::cell::RefCell;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, ObjectStore, Permutation, Rng, Str, Time, Uid};

use super::api_write::{ApiWrite, WriteResult};
use super::cycle_state::CycleState;
use super::extender::{Extender, ExtenderCall, ExtenderResponse};
use super::external_call::{CallResult, CallResults, ExternalCall};
use super::plugin_state::{ObjectChange, PluginState, PluginStates};
use super::pod_group::PodGroupStates;
use super::pod_info::PodInfo;
use super::preemption::{Candidate, PreemptionState};
use super::runtime::Framework;
use super::runtime::waiting_pods::WaitingPods;
use super::snapshot::Snapshot;

/// Read access to the pods that are nominated to nodes (`fwk.PodNominator`).
pub trait PodNominator {
    /// Returns the pods that are nominated to a node, in order of nomination.
    fn nominated_pods_for_node(&self, node_name: &str) -> &[Arc<PodInfo>];

    /// Iterates over all nominated pods, each with the name of its node.
    fn nominated_pods(&self) -> Box<dyn Iterator<Item = (&Str, &Arc<PodInfo>)> + '_>;
}

/// A nominator without any nominated pods.
#[derive(Clone, Copy, Debug, Default)]
pub struct NoNominations;

impl PodNominator for NoNominations {
    fn nominated_pods_for_node(&self, _node_name: &str) -> &[Arc<PodInfo>] {
        &[]
    }

    fn nominated_pods(&self) -> Box<dyn Iterator<Item = (&Str, &Arc<PodInfo>)> + '_> {
        Box::new(std::iter::empty())
    }
}

/// How to choose among nodes that tie.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum TieBreak {
    /// At random, using the core's seeded generator.
    #[default]
    Random,
    /// The first by name. Pods that tie repeatedly pile up on one node, as they can in kube-scheduler since v1.35.
    ByName,
}

/// An effect that a plugin requests.
#[derive(Clone, Debug, PartialEq)]
pub enum HandleRequest {
    /// Allow a pod that is waiting at Permit to proceed (`WaitingPod.Allow`).
    AllowWaitingPod {
        /// The waiting pod.
        uid: Uid,
        /// The plugin that allows the pod.
        plugin: Str,
    },
    /// Reject a pod that is waiting at Permit (`WaitingPod.Reject`).
    RejectWaitingPod {
        /// The waiting pod.
        uid: Uid,
        /// The plugin that rejects the pod.
        plugin: Str,
        /// The reason for the rejection.
        message: String,
    },
    /// Move the pods to activeQ immediately, wherever they are in the queue (`PodActivator.Activate`).
    Activate(Vec<Arc<Pod>>),
    /// Move the pods to activeQ once this cycle has succeeded (`PodsToActivate`).
    ActivateAfterCycle(Vec<Arc<Pod>>),
    /// Evict the victims of a candidate, for a pod that is nominated to its node.
    Preempt {
        /// The preempting pod.
        preemptor: Arc<Pod>,
        /// The node and its victims.
        candidate: Candidate,
        /// The plugin that requested the preemption.
        plugin: Str,
        /// Whether the cycle continues during the evictions (`SchedulerAsyncPreemption`). Otherwise it waits
        /// for them and fails with an error if one fails.
        is_async: bool,
    },
    /// Clear the pod's `nominatedNodeName` with a status patch, if it is set. The result is not awaited.
    ClearNomination(Arc<Pod>),
    /// Write to the API. During the pod's PreBind, the result is returned through
    /// [`CycleState::take_write_result`](super::CycleState::take_write_result) and PreBind is called again.
    /// At any other time the result is not awaited.
    Write {
        /// The pod for which the write is made.
        pod: Uid,
        /// The requesting plugin.
        plugin: &'static str,
        /// The write to perform.
        write: ApiWrite,
    },
    /// Record an Event about a pod (`EventRecorder`).
    Event {
        /// The pod.
        pod: NamespacedName,
        /// The reason, such as `BindingConditionsPending`. The Event type is `Normal`.
        reason: &'static str,
        /// The action, such as `Scheduling`.
        action: &'static str,
        /// The message.
        note: String,
    },
    /// Run the queueing hints of rejected pods for a change that no watch reported, such as an assumed one.
    NotifyQueue(ObjectChange),
}

/// A plugin's view of the scheduler for the duration of one call.
#[derive(Clone, Copy)]
pub struct Handle<'a> {
    /// The time of the input that is being handled.
    pub now: Time,
    /// The cycle's snapshot of the nodes.
    pub snapshot: &'a Snapshot,
    /// The objects as last reported by the watches.
    pub objects: &'a ObjectStore,
    /// The nominated pods.
    pub nominator: &'a dyn PodNominator,
    /// The state of each pod group. Empty unless the GenericWorkload feature gate is enabled.
    pub pod_groups: &'a PodGroupStates,
    /// The state of the pod group in the current cycle, including the pods assumed so far in that cycle.
    pub snapshot_pod_groups: &'a PodGroupStates,
    /// The profile's framework, for plugins that run other plugins.
    pub framework: &'a Framework,
    /// The pods that wait at Permit.
    pub waiting_pods: &'a WaitingPods,
    /// The preemptions in progress.
    pub preemption: &'a PreemptionState,
    /// The extenders, ignorable ones last.
    pub extenders: &'a [Extender],
    /// Plugin state that persists across scheduling cycles.
    pub states: &'a PluginStates,
    /// The responses to external requests received so far.
    pub call_results: &'a RefCell<CallResults>,
    /// How ties are broken.
    pub tie_break: TieBreak,
    /// The order in which a node's pods are considered for preemption, if their priority and start time are equal.
    pub victim_order: Permutation,
    /// The core's random number generator.
    pub rng: &'a RefCell<Rng>,
    /// The effects requested so far.
    pub requests: &'a RefCell<Vec<HandleRequest>>,
}

impl Handle<'_> {
    /// Calls an extender. On `None` the plugin must return immediately, with any status. The call is then
    /// performed, and the plugin is rerun from the start with the response available.
    pub fn call_extender(&self, call: ExtenderCall) -> Option<ExtenderResponse> {
        match self.call_results.borrow_mut().next_result(ExternalCall::Extender(call))? {
            CallResult::Extender(answer) => Some(answer),
            CallResult::Write(_) => None,
        }
    }

    /// Writes to the API within a scheduling cycle. The plugin must have declared this with
    /// [`PostFilterPlugin::may_write`](super::PostFilterPlugin::may_write).
    ///
    /// On `None` the plugin must return immediately, with any status. The write is then performed, and the
    /// plugin is rerun from the start with the result available. The decision to write must depend only on
    /// the [`CycleState`](super::CycleState), because the objects may have changed between runs.
    pub fn write(&self, write: ApiWrite) -> Option<WriteResult> {
        match self.call_results.borrow_mut().next_result(ExternalCall::Write(write))? {
            CallResult::Write(result) => Some(result),
            CallResult::Extender(_) => None,
        }
    }

    /// Reads a plugin's persistent state. Returns `None` if no state of this type was added.
    pub fn state<T: PluginState, R>(&self, read: impl FnOnce(&T) -> R) -> Option<R> {
        self.states.read(read)
    }

    /// Modifies a plugin's persistent state. Returns `None` if no state of this type was added.
    pub fn change_state<T: PluginState, R>(&self, change: impl FnOnce(&mut T) -> R) -> Option<R> {
        self.states.change(change)
    }

    /// Returns the pod group states for the cycle of `state`. In a pod group cycle they include the pods
    /// assumed in that cycle.
    pub fn pod_groups_in(&self, state: &CycleState) -> &PodGroupStates {
        if state.pod_group_cycle.is_some() { self.snapshot_pod_groups } else { self.pod_groups }
    }

    /// Requests an effect.
    pub fn request(&self, request: HandleRequest) {
        self.requests.borrow_mut().push(request);
    }
}
