//! The scheduling cycle of a pod group: evaluates all its pending pods against one snapshot and binds them
//! only if enough of them fit (KEP-4671, KEP-5732, KEP-5710).
//!
//! Mirrors `pkg/scheduler/schedule_one_podgroup.go`. Like a pod's cycle, a group cycle advances one phase at
//! a time:
//! - the members are popped (`begin.rs`);
//! - PlacementGenerate partitions the nodes. In each placement, every member runs the phases up to Permit,
//!   with the preceding members assumed only in the snapshot. All assumptions are then reverted (`trial.rs`,
//!   `placements.rs`);
//! - if no placement is feasible, preemption victims are selected for the whole group (`victims.rs`);
//! - each member is assumed in the cache and bound, or returned to the queue (`submit.rs`).
//!
//! Binding cycles are paused while a group cycle runs.

mod begin;
mod placements;
mod state;
mod submit;
mod trial;
mod victims;

use std::sync::Arc;

use crate::framework::{Framework, Status};
use crate::queue::QueueProfile;

use super::Scheduler;
use super::cycle::Cycle;
use super::pod_group_trace::GroupStep;
pub(crate) use state::GroupCycle;
use state::{GroupResult, Submission, Trial};

/// The action for a member after its group has been evaluated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberAction {
    /// The member is assumed in the cache and bound.
    Bind,
    /// The member returns to the queue.
    Return,
    /// The member was deleted, or bound by another component.
    Drop,
}

impl Scheduler {
    /// Runs one phase of the current group cycle. The phases of a member's own cycle run separately.
    pub(super) fn group_step(&mut self, is_stepped: bool) {
        let Some(mut group) = self.group.take() else { return };
        group.is_stepped |= is_stepped;

        let profiles = Arc::clone(&self.shared.profiles);
        let Some(QueueProfile { framework, .. }) = profiles.get(&group.profile_name) else {
            let text = format!("profile not found for scheduler name {:?}", group.profile_name);
            group.result.get_or_insert_with(|| GroupResult::from_status(Status::error(text)));
            group.has_mixed_profiles = true;
            group.step = group.step.max(GroupStep::Submit);
            return self.submit_step(group, &Framework::default());
        };

        let step = group.step;
        group.update_trace(|trace| trace.step = step);
        match step {
            GroupStep::Pop | GroupStep::Generate => self.generate_placements(&mut group, framework),
            GroupStep::Place => self.begin_placement(&mut group),
            GroupStep::Members => self.try_next_member(&mut group),
            GroupStep::EndPlacement => self.end_placement(&mut group, framework),
            GroupStep::Choose => self.choose_placement(&mut group, framework),
            GroupStep::Preempt => self.search_victims(&mut group, framework),
            GroupStep::Submit | GroupStep::Condition => return self.submit_step(group, framework),
        }

        let next = group.step;
        group.update_trace(|trace| trace.next = Some(next));
        let is_evicting = group.is_evicting;
        self.group = Some(group);
        if is_evicting {
            self.start_preemptions();
        }
    }

    /// Returns whether the current group cycle is waiting for an API call to complete.
    pub(super) fn is_group_blocked(&self) -> bool {
        let Some(group) = &self.group else { return false };
        let has_calls =
            group.calls.is_some_and(|(from, to)| self.pending_effects.range(from..to).next().is_some());
        has_calls || group.is_evicting
    }

    /// Returns the next phase of the current group cycle.
    pub fn next_group_step(&self) -> Option<GroupStep> {
        self.group.as_ref().map(|group| group.step)
    }

    /// Returns the action for the next member, or `None` unless the group cycle is about to submit one.
    pub fn next_member_action(&self) -> Option<MemberAction> {
        let group = self.group.as_ref().filter(|group| group.step == GroupStep::Submit)?;
        let info = group.members.get(group.n_submitted)?;
        let current = self.shared.objects.pods.get(&info.pod().key());
        let is_pending = current.is_some_and(|pod| pod.uid() == info.uid() && !pod.is_assigned());
        Some(match group.next_action() {
            Submission::Bind => MemberAction::Bind,
            Submission::Return(..) if is_pending => MemberAction::Return,
            Submission::Return(..) => MemberAction::Drop,
        })
    }

    /// Resumes the group cycle if it runs automatically and is no longer blocked.
    pub(super) fn resume_group_cycle(&mut self) {
        if self.runs_automatically && self.group.is_some() && !self.is_waiting_in_cycle() {
            self.drive();
        }
    }
}

/// Reverts what the current group cycle is trying, and ends it with an error. Returns a cycle for each member that
/// was not submitted, for the caller to fail.
pub(crate) fn abort(scheduler: &mut Scheduler, error: Status) -> Vec<Cycle> {
    let Some(mut group) = scheduler.group.take() else { return Vec::new() };
    let profiles = Arc::clone(&scheduler.shared.profiles);
    if let Some(QueueProfile { framework, .. }) = profiles.get(&group.profile_name) {
        let mut tried = std::mem::replace(&mut group.run.trial, Trial::new(None)).finish();
        scheduler.revert_trial(&mut tried, framework);
    }

    if let Some(search) = group.search.take() {
        scheduler.shared.snapshot = search.backup;
    }
    scheduler.shared.nominator.clear_group_in_flight();

    let mut cycles = Vec::new();
    for member in group.members.iter().skip(group.n_submitted) {
        let mut cycle = scheduler.new_cycle(member.clone(), group.number);
        scheduler.add_trace(&mut cycle, group.popped_from());
        cycles.push(cycle);
    }

    group.n_submitted = group.members.len();
    group.result = Some(GroupResult::from_status(error));
    group.step = GroupStep::Condition;
    scheduler.group = Some(group);
    cycles
}
