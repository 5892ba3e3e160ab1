//! The state that a pod group cycle carries from phase to phase.

use std::cmp::Reverse;
use std::collections::VecDeque;
use std::sync::Arc;

use crate::cycle::{Cycle, Failure};
use crate::effect::EffectId;
use crate::framework::pod_group::{Placement, PodGroupInfo};
use crate::framework::{Code, NominatingInfo, PodInfo, QueuedPodInfo, Reason, Snapshot, Status};
use crate::pod_group_trace::{GroupStep, GroupTrace, RunPurpose, RunTrace};
use crate::queue::PoppedFrom;
use schedscope_api::objects::Pod;
use schedscope_api::{Digest, NamespacedName, Str, Time};

/// The status message for a group that does not fit (`errPodGroupUnschedulable`).
const UNSCHEDULABLE: &str = "pod group is unschedulable";

/// The state of a pod group cycle between two phases.
#[derive(Clone, Debug)]
pub(crate) struct GroupCycle {
    pub info: PodGroupInfo,
    pub profile_name: Str,
    /// The members in scheduling order.
    pub members: Vec<QueuedPodInfo>,
    /// The cycle number of the last member.
    pub number: u64,
    /// The next phase.
    pub step: GroupStep,
    /// The current or most recent pass over the placements.
    pub run: Run,
    /// The result of the pass that schedules the group.
    pub result: Option<GroupResult>,
    pub search: Option<VictimSearch>,
    /// The failure and nomination of the current member, if it fits only after preemption.
    pub pending_nomination: Option<(Failure, NominatingInfo)>,
    /// Whether the members have no common profile. The group's condition is then not updated.
    pub has_mixed_profiles: bool,
    /// Number of members submitted.
    pub n_submitted: usize,
    /// The range of effect IDs for the last submitted member. They must complete before the next member is
    /// submitted.
    pub calls: Option<(EffectId, EffectId)>,
    /// Whether the cycle is waiting for its victims to be evicted (without `SchedulerAsyncPreemption`).
    pub is_evicting: bool,
    /// Whether the user is stepping through the cycle.
    pub is_stepped: bool,
    /// The trace, if tracing is enabled.
    pub trace: Option<Box<GroupTrace>>,
}

impl GroupCycle {
    pub(crate) fn update_trace(&mut self, change: impl FnOnce(&mut GroupTrace)) {
        if let Some(trace) = &mut self.trace {
            change(trace);
        }
    }

    /// Returns the trace so far.
    pub fn trace(&self) -> Option<&GroupTrace> {
        self.trace.as_deref()
    }

    /// Returns the number of members that have not been submitted.
    pub fn n_pending(&self) -> usize {
        self.members.len().saturating_sub(self.n_submitted)
    }

    pub fn digest(&self, digest: &mut Digest) {
        digest.str(&self.info.namespace).str(&self.info.name).str(self.step.as_str());
        digest.len(self.members.len()).len(self.n_submitted);
        self.run.digest(digest);
        digest.bool(self.result.is_some()).bool(self.pending_nomination.is_some());
        digest.len(self.search.as_ref().map_or(0, |search| search.victims.len()));
    }

    /// Returns the action for the next member.
    pub(crate) fn next_action(&self) -> Submission {
        match &self.result {
            Some(result) => submission(result, result.members.get(self.n_submitted)),
            None => Submission::Return(
                Failure::Status(Status::unschedulable(UNSCHEDULABLE)),
                NominatingInfo::clear(),
            ),
        }
    }

    /// Returns the key of the PodGroup.
    pub fn key(&self) -> NamespacedName {
        NamespacedName { namespace: self.info.namespace.clone(), name: self.info.name.clone() }
    }

    /// Returns the queue that the first member was popped from. Only traces use it.
    pub fn popped_from(&self) -> PoppedFrom {
        self.trace().map_or(PoppedFrom::ActiveQ, |trace| trace.popped_from)
    }

    /// Updates the trace of the current pass, if tracing is enabled.
    pub(crate) fn update_run_trace(&mut self, change: impl FnOnce(&mut RunTrace)) {
        if let Some(run) = self.trace.as_mut().and_then(|trace| trace.runs.last_mut()) {
            change(run);
        }
    }
}

/// The result of a group in one placement, or across all placements.
#[derive(Clone, Debug)]
pub(crate) struct GroupResult {
    /// The results of the members that were evaluated, in order.
    pub members: Vec<MemberResult>,
    pub status: Status,
    pub is_waiting_on_preemption: bool,
}

impl GroupResult {
    /// Creates the result for a rejection or an error that applies to the whole group.
    pub const fn from_status(status: Status) -> Self {
        Self { members: Vec::new(), status, is_waiting_on_preemption: false }
    }
}

/// The result of a member in one placement.
#[derive(Clone, Debug)]
pub(crate) struct MemberResult {
    pub cycle: Cycle,
    pub outcome: MemberOutcome,
    /// Pods that plugins requested to activate once the member is assumed in the cache.
    pub pods_to_activate: Vec<Arc<Pod>>,
}

/// How a member's cycle ended.
#[derive(Clone, Debug)]
pub(crate) enum MemberOutcome {
    /// The member was rejected, or an error occurred.
    Failed { failure: Failure, nominating_info: NominatingInfo },
    /// The member fits, and Permit returned Success or Wait.
    Fits { permit: Status },
    /// The member fits only after preemption.
    NeedsPreemption { failure: Failure, nominating_info: NominatingInfo, permit: Status },
}

/// The state of a pass over all placements.
#[derive(Clone, Debug)]
pub(crate) struct Run {
    pub purpose: RunPurpose,
    pub placements: Vec<Placement>,
    /// Index of the current placement.
    pub index: usize,
    pub trial: Trial,
    /// The result of the first placement, which is reported if no placement is feasible.
    pub first: Option<GroupResult>,
    /// The indices and results of the feasible placements.
    pub feasible: Vec<(usize, GroupResult)>,
}

impl Default for Run {
    fn default() -> Self {
        Self::new(RunPurpose::Schedule)
    }
}

impl Run {
    pub fn new(purpose: RunPurpose) -> Self {
        Self {
            purpose,
            placements: Vec::new(),
            index: 0,
            trial: Trial::new(None),
            first: None,
            feasible: Vec::new(),
        }
    }

    pub fn digest(&self, digest: &mut Digest) {
        digest.len(self.placements.len()).len(self.index).len(self.feasible.len());
        for member in &self.trial.members {
            digest.str(member.cycle.queued.uid()).str(member.cycle.host.as_deref().unwrap_or_default());
        }
        digest.str(self.trial.status().code().as_str());
    }
}

/// The evaluation of a group's members in one placement.
#[derive(Clone, Debug)]
pub(crate) struct Trial {
    /// The snapshot positions of the placement's nodes; `None` for all nodes.
    pub positions: Option<Arc<[usize]>>,
    /// The results so far, in the order of the members.
    pub members: Vec<MemberResult>,
}

impl Trial {
    pub const fn new(positions: Option<Arc<[usize]>>) -> Self {
        Self { positions, members: Vec::new() }
    }

    /// Returns the error that ended the evaluation. A rejection is not an error.
    pub fn error(&self) -> Option<&Failure> {
        match &self.members.last()?.outcome {
            MemberOutcome::Failed { failure, .. } if !failure.is_rejection() => Some(failure),
            _ => None,
        }
    }

    /// Returns the members that form the group's quorum: those up to the last one that Permit allowed. Empty
    /// without a quorum.
    pub fn quorum(&self) -> &[MemberResult] {
        let is_allowed = |member: &MemberResult| match &member.outcome {
            MemberOutcome::Fits { permit } | MemberOutcome::NeedsPreemption { permit, .. } => {
                permit.is_success()
            }
            MemberOutcome::Failed { .. } => false,
        };
        self.members
            .iter()
            .rposition(is_allowed)
            .and_then(|last| self.members.get(..=last))
            .unwrap_or_default()
    }

    pub(crate) fn needs_preemption(&self) -> bool {
        self.error().is_none()
            && self
                .quorum()
                .iter()
                .any(|member| matches!(member.outcome, MemberOutcome::NeedsPreemption { .. }))
    }

    /// Returns the status of the group, given the results so far.
    pub fn status(&self) -> Status {
        match self.error() {
            Some(error) => {
                Status::error(format!("failed to schedule other pod from a pod group: {}", error.message()))
            }
            None if self.quorum().is_empty() => Status::unschedulable(UNSCHEDULABLE),
            None if self.needs_preemption() => {
                let reasons = [UNSCHEDULABLE, "pod group is waiting for preemption to complete"];
                Status::with_reasons(Code::Unschedulable, reasons.map(Reason::from).into())
            }
            None => Status::SUCCESS,
        }
    }

    /// Returns the result of the group in this placement.
    pub fn finish(self) -> GroupResult {
        GroupResult {
            status: self.status(),
            is_waiting_on_preemption: self.needs_preemption(),
            members: self.members,
        }
    }
}

/// A unit of eviction: a single pod, or all pods of a group.
#[derive(Clone, Debug)]
pub(crate) struct EvictionUnit {
    pub pods: Vec<Arc<PodInfo>>,
    pub priority: i32,
    /// The start time of the first pod found.
    pub started: Time,
}

impl EvictionUnit {
    /// Returns whether the pods belong to a group, regardless of its disruption mode.
    pub(crate) fn is_grouped(&self) -> bool {
        self.pods.first().is_some_and(|info| info.pod.pod_group_name().is_some())
    }

    pub fn keys(&self) -> Vec<NamespacedName> {
        self.pods.iter().map(|info| info.pod.key()).collect()
    }

    /// Returns the sort key that puts the most important unit first: higher priority, then members of a
    /// group, then more pods, then earlier start. Equal units keep their order, as single victims do in
    /// DefaultPreemption.
    pub fn rank(&self) -> (Reverse<i32>, Reverse<usize>, Time) {
        let n_group_pods = if self.is_grouped() { self.pods.len() } else { 0 };
        (Reverse(self.priority), Reverse(n_group_pods), self.started)
    }
}

/// The state of the victim search.
#[derive(Clone, Debug)]
pub(crate) struct VictimSearch {
    /// The snapshot from before the search.
    pub backup: Snapshot,
    /// The removed units that have not been considered for reprieve yet, in reprieve order.
    pub waiting: VecDeque<EvictionUnit>,
    /// The unit that was added back and is reprieved if the group still fits.
    pub reprieve_candidate: Option<EvictionUnit>,
    /// The units that must be evicted.
    pub victims: Vec<EvictionUnit>,
}

/// The action for a member.
pub(crate) enum Submission {
    Bind,
    Return(Failure, NominatingInfo),
}

fn submission(group: &GroupResult, member: Option<&MemberResult>) -> Submission {
    let group_failure = || Failure::Status(group.status.clone());
    if group.status.is_error() {
        // Prefer the member's own error to the group's.
        let failure = match member.map(|member| &member.outcome) {
            Some(MemberOutcome::Failed { failure, .. }) if !failure.is_rejection() => failure.clone(),
            Some(_) | None => group_failure(),
        };
        return Submission::Return(failure, NominatingInfo::clear());
    }

    let rejected_with_group = |permit: &Status| {
        let reasons = vec![Reason::from(UNSCHEDULABLE), Reason::from(permit.message())];
        let failure = Failure::Status(Status::with_reasons(Code::Unschedulable, reasons));
        Submission::Return(failure, NominatingInfo::clear())
    };

    let Some(member) = member else { return Submission::Return(group_failure(), NominatingInfo::Noop) };
    match &member.outcome {
        MemberOutcome::Fits { .. } if group.status.is_success() => Submission::Bind,
        MemberOutcome::Fits { .. } if group.is_waiting_on_preemption => {
            let node = member.cycle.host.clone().unwrap_or_default();
            Submission::Return(group_failure(), NominatingInfo::Override(node))
        }
        MemberOutcome::NeedsPreemption { permit, .. } if !group.is_waiting_on_preemption => {
            rejected_with_group(permit)
        }
        MemberOutcome::Fits { permit } => rejected_with_group(permit),
        MemberOutcome::NeedsPreemption { failure, nominating_info, .. }
        | MemberOutcome::Failed { failure, nominating_info } => {
            Submission::Return(failure.clone(), nominating_info.clone())
        }
    }
}
