//! The state that a scheduling cycle and a binding cycle carry from phase to phase.

use std::sync::Arc;

use crate::framework::meter::Stamp;
use crate::framework::runtime::ScoreOutcome;
use crate::framework::saved::{
    RestoreError, Saved, StateReader, StateWriter, Value, save_fields, saved_enum, saved_struct,
};
use crate::framework::{
    CycleState, Diagnosis, FitError, NodeInfo, NodeList, NodeToStatus, NominatingInfo, PodInfo,
    PreFilterResult, QueuedPodInfo, Snapshot, Status,
};
use crate::queue::{PoppedFrom, QueueProfile};
use schedscope_api::objects::Pod;
use schedscope_api::{Kind, Str, Time};

use super::trace::{Bypass, CycleTrace, Interruption, Phase, PhaseResult};

/// The state of a scheduling cycle between two phases.
#[derive(Clone, Debug)]
pub(super) struct Cycle {
    /// The popped pod.
    pub queued: QueuedPodInfo,
    /// The queue that the pod was popped from.
    pub popped_from: PoppedFrom,
    /// The `schedulerName` of the pod's profile.
    pub profile_name: Str,
    pub state: CycleState,
    /// The start time on the metrics clock, if metrics are enabled.
    pub stamp: Option<Stamp>,
    /// The next phase.
    pub next: Phase,
    pub diagnosis: Diagnosis,
    pub pre_filter_result: Option<PreFilterResult>,
    /// The nodes that passed Filter.
    pub feasible: FeasibleNodes,
    pub scores: Option<ScoreOutcome>,
    /// Whether `feasible` contains only the pod's nominated node, because that node passed Filter.
    pub is_nominated_node: bool,
    /// The cycle number.
    pub number: u64,
    /// The pod's signature, if batching is enabled and all plugins can sign the pod.
    pub signature: Option<Str>,
    /// The node hint from the previous ranking.
    pub node_hint: Option<Str>,
    /// The selected node.
    pub host: Option<Str>,
    /// The pod with the selected node in its spec.
    pub assumed: Option<Arc<PodInfo>>,
    /// Whether the binding cycle advances only when the user steps it.
    pub is_stepped: bool,
    /// The snapshot indices of the candidate nodes, if a pod group's placement restricts them.
    pub placement: Option<Arc<[usize]>>,
    /// The previous state of the selected node, while the pod is assumed only in the snapshot.
    pub node_before: Option<Arc<NodeInfo>>,
    /// The start time, unless the cycle was restored from a snapshot.
    pub started: Option<Time>,
    /// The trace, if tracing is enabled. Views and clones share it until it changes.
    pub trace: Option<Arc<CycleTrace>>,
}

impl Cycle {
    /// Creates a cycle that has not run any phase.
    pub fn new(queued: QueuedPodInfo, number: u64, mut state: CycleState) -> Self {
        state.n_earlier_attempts = queued.attempts.saturating_sub(1);
        Self {
            profile_name: queued.pod().spec.scheduler_name.clone(),
            popped_from: PoppedFrom::ActiveQ,
            state,
            stamp: None,
            next: Phase::PreFilter,
            diagnosis: Diagnosis { node_to_status: NodeToStatus::new(), ..Diagnosis::default() },
            pre_filter_result: None,
            feasible: FeasibleNodes::InSnapshot(Vec::new()),
            scores: None,
            is_nominated_node: false,
            number,
            signature: None,
            node_hint: None,
            host: None,
            assumed: None,
            is_stepped: false,
            placement: None,
            node_before: None,
            started: None,
            trace: None,
            queued,
        }
    }

    /// Returns the pod as it was popped.
    pub fn pod_info(&self) -> &Arc<PodInfo> {
        &self.queued.pod_info
    }

    /// Returns whether the cycle evaluates the resize of a pod that has a node.
    pub fn is_resize(&self) -> bool {
        self.queued.operation().is_resize()
    }

    /// Updates the trace, if tracing is enabled.
    pub(crate) fn update_trace(&mut self, change: impl FnOnce(&mut CycleTrace)) {
        if let Some(trace) = &mut self.trace {
            change(Arc::make_mut(trace));
        }
    }

    /// Stores the result of a phase in the trace.
    pub(crate) fn set_result(&mut self, phase: Phase, result: impl FnOnce() -> PhaseResult) {
        self.update_trace(|trace| trace.phases.set(phase, result()));
    }

    /// Notes in the trace why the attempt goes on at `phase`.
    pub(crate) fn bypass_until(&mut self, phase: Phase, why: Bypass) {
        self.update_trace(|trace| trace.phases.bypass_until(phase, why));
    }

    /// Notes in the trace that the attempt was ended from outside.
    pub(crate) fn interrupt(&mut self, why: Interruption, status: &Status) {
        self.update_trace(|trace| trace.phases.interrupt(why, status));
    }

    /// Returns the assumed pod, which has the selected node in its spec.
    pub(crate) fn assumed_pod(&self) -> Arc<PodInfo> {
        Arc::clone(self.assumed.as_ref().unwrap_or_else(|| self.pod_info()))
    }
}

/// The nodes that passed Filter, in the order of the search.
#[derive(Clone, Debug)]
pub(super) enum FeasibleNodes {
    /// Positions in the cycle's snapshot.
    InSnapshot(Vec<usize>),
    /// The nodes that an extender returned, which need not be those of the snapshot.
    FromExtender(Vec<Arc<NodeInfo>>),
}

impl FeasibleNodes {
    pub fn len(&self) -> usize {
        match self {
            Self::InSnapshot(positions) => positions.len(),
            Self::FromExtender(nodes) => nodes.len(),
        }
    }

    /// Returns the nodes, given the cycle's snapshot.
    pub fn list<'a>(&'a self, snapshot: &'a Snapshot) -> NodeList<'a> {
        match self {
            Self::InSnapshot(positions) => NodeList::at(snapshot.list(), positions),
            Self::FromExtender(nodes) => NodeList::of(nodes),
        }
    }
}

/// How a phase of a scheduling cycle ends. No phase can be left without its result.
pub(super) struct Exit {
    pub result: PhaseResult,
    pub next: Next,
}

impl Exit {
    pub const fn ended(status: Status, next: Next) -> Self {
        Self { result: PhaseResult::Ended(status), next }
    }

    /// Succeeds, and continues with a phase.
    pub const fn to(phase: Phase) -> Self {
        Self::ended(Status::SUCCESS, Next::Phase(phase))
    }

    /// Fails the cycle with a status and clears the pod's nomination.
    pub fn failed(status: Status) -> Self {
        Self::ended(status.clone(), Next::Failed(Failure::Status(status), NominatingInfo::clear()))
    }
}

/// What follows a phase.
pub(super) enum Next {
    /// The cycle continues with this phase.
    Phase(Phase),
    /// The cycle failed.
    Failed(Failure, NominatingInfo),
    /// The cycle failed, and finishes once the preemption victims are evicted.
    Suspended(NominatingInfo),
    /// The scheduling cycle is over and the binding cycle begins.
    Bind,
    /// A pod group member fits in the current placement. Contains the Permit status.
    Tried(Status),
}

/// A cycle that is waiting for its preemption victims to be evicted.
#[derive(Clone, Debug)]
pub(super) struct Suspended {
    pub cycle: Cycle,
    /// The nomination to apply if the evictions succeed.
    pub nominating_info: NominatingInfo,
}

/// The state of a pod's binding cycle, from Permit to PostBind.
#[derive(Clone, Debug)]
pub(super) struct BindingCycle {
    pub cycle: Cycle,
    pub host: Str,
    pub since: Time,
    /// The next or running stage.
    pub stage: BindingStage,
    /// The start time of the stage on the metrics clock, if metrics are enabled.
    pub stage_stamp: Option<Stamp>,
    /// Index of the first extender that has not been called to bind.
    pub next_binder: usize,
    /// Whether any PreBind plugin has work.
    pub has_pre_bind_work: bool,
    /// The time at which the cycle became ready, while it waits to be resumed.
    pub ready_since: Option<Time>,
    /// Whether the cycle resumes ahead of other background tasks, because its nomination patch just completed.
    pub has_priority: bool,
    /// Whether the cycle has blocked before.
    pub has_waited: bool,
    /// The PreBind plugin that the cycle last waited for, if any.
    pub waited_in: Option<&'static str>,
    /// The PreBind plugins that have been called.
    pub pre_bind_started: Vec<&'static str>,
    /// The status of the first PreBind plugin that failed, kept until the plugins running in parallel finish.
    pub pre_bind_failure: Option<Status>,
    /// The result of PreBind, kept until the cycle is resumed.
    pub pre_bind_outcome: Option<Result<(), Status>>,
    /// The reason, if a preemption canceled the pod in PreBind.
    pub cancelled: Option<String>,
    /// The latest time at which pending PreBind plugins must be polled again.
    pub wake_at: Option<Time>,
    /// The kinds of objects that pending PreBind plugins watch.
    pub watched: Vec<Kind>,
}

/// The stage of a binding cycle.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum BindingStage {
    /// The cycle has not started.
    Begin,
    /// The `nominatedNodeName` patch is in flight.
    NominationCalled,
    /// Permit plugins may still be delaying the pod.
    WaitOnPermit,
    /// PreBind plugins run.
    PreBind,
    /// The Bind plugins are to be called.
    Bind,
    /// The Bind call is in flight.
    BindCalled,
    /// The Bind call succeeded.
    PostBind,
}

impl BindingStage {
    /// Returns whether the Binding has been sent.
    pub fn is_sent(self) -> bool {
        self >= Self::BindCalled
    }

    /// Returns the phase that the stage belongs to.
    pub const fn phase(self) -> Phase {
        match self {
            Self::Begin | Self::NominationCalled | Self::WaitOnPermit => Phase::WaitOnPermit,
            Self::PreBind => Phase::PreBind,
            Self::Bind | Self::BindCalled => Phase::Bind,
            Self::PostBind => Phase::PostBind,
        }
    }
}

/// Why a scheduling or binding cycle failed.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Failure {
    /// The cluster has no nodes (`ErrNoNodesAvailable`).
    NoNodes,
    /// The pod fits on no node, or was rejected at Reserve or Permit.
    Fit(FitError),
    /// Any other failure.
    Status(Status),
}

impl Failure {
    /// Returns the message for the Event and the condition.
    pub fn message(&self) -> String {
        match self {
            Self::NoNodes => "no nodes available to schedule pods".to_owned(),
            Self::Fit(fit_error) => fit_error.message(),
            Self::Status(status) => status.message(),
        }
    }

    /// Returns the status of a failure in a binding cycle, which has only one node.
    pub fn status(&self) -> Status {
        let of_node = |error: &FitError| Some(error.diagnosis.node_to_status.iter().next()?.1.clone());
        match self {
            Self::Fit(error) if let Some(status) = of_node(error) => status,
            Self::NoNodes | Self::Fit(_) => Status::unschedulable(self.message()),
            Self::Status(status) if status.is_skip() => Status::error("every Bind plugin has returned Skip"),
            Self::Status(status) => status.clone(),
        }
    }

    /// Returns whether the failure is a rejection (reason `Unschedulable`) rather than an error
    /// (`SchedulerError`).
    pub fn is_rejection(&self) -> bool {
        match self {
            Self::NoNodes | Self::Fit(_) => true,
            Self::Status(status) => status.is_rejected(),
        }
    }
}

/// Returns the plugins that run for a pod, as it was queued. Profiles do not change while the scheduler runs.
pub(super) fn framework_of<'a>(
    profiles: &'a std::collections::BTreeMap<Str, QueueProfile>,
    pod: &Pod,
) -> Option<&'a crate::framework::Framework> {
    profiles.get(&pod.spec.scheduler_name).map(|profile| profile.framework_for(pod))
}

/// Only a cycle that has not run PreFilter or has passed Permit is saved, so the results of Filter and Score are omitted.
impl Saved for Cycle {
    fn save(&self, writer: &mut StateWriter) -> Value {
        save_fields!(writer;
            queued: self.queued,
            number: self.number,
            state: self.state,
            popped_from: self.popped_from,
            host: self.host,
            assumed: self.assumed,
            node_before: self.node_before,
            is_stepped: self.is_stepped,
        )
    }

    fn restore(saved: &Value, reader: &StateReader<'_>) -> Result<Self, RestoreError> {
        Ok(Self {
            popped_from: reader.field(saved, "popped_from")?,
            host: reader.field(saved, "host")?,
            assumed: reader.field(saved, "assumed")?,
            node_before: reader.field(saved, "node_before")?,
            is_stepped: reader.field(saved, "is_stepped")?,
            ..Self::new(
                reader.field(saved, "queued")?,
                reader.field(saved, "number")?,
                reader.field(saved, "state")?,
            )
        })
    }
}

saved_struct!(BindingCycle {
    cycle, host, since, stage, next_binder, has_pre_bind_work, ready_since, has_priority, has_waited, waited_in,
    pre_bind_started, pre_bind_failure, pre_bind_outcome, cancelled => Message, wake_at, watched;
    stage_stamp: None
});
saved_enum!(BindingStage { Begin, NominationCalled, WaitOnPermit, PreBind, Bind, BindCalled, PostBind });
