//! Stops a scheduling cycle before its first irreversible write, until the operator has answered.
//!
//! A cycle that the operator has paused needs an answer only for evictions, but its plan is checked in the same way.
//! There is one proposal at a time, so no decision rests on another that may yet be declined.

use std::sync::Arc;

use schedscope_api::{NamespacedName, Time};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::effect::EffectKind;
use schedscope_scheduler::input::Input;
use schedscope_scheduler::plan::{OtherNode, Outdated, Plan, PlannedChange};

use crate::informers::Informers;

/// A plan that awaits the operator's answer.
#[derive(Clone, Debug)]
pub struct Proposal {
    /// Identifies the proposal in an answer, so that an answer never applies to a plan that was not shown.
    pub number: u64,
    /// What the cycle would write.
    pub plan: Arc<Plan>,
    /// The nodes that can be picked instead.
    pub other_nodes: Arc<[OtherNode]>,
    /// When the cycle started waiting.
    pub since: Time,
}

/// How an operator refuses a plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// Protects its victims, so that its pods can preempt only others. If it has none, holds its pods.
    Decline,
    /// Protects one of its victims, and proposes the next plan.
    Spare(NamespacedName),
    /// Protects its victims, and holds its pods.
    Hold,
}

impl Refusal {
    /// Returns whether the pods of the plan stay Pending. Otherwise they are scheduled again.
    pub fn holds_pods_of(&self, plan: &Plan) -> bool {
        *self == Self::Hold || plan.n_evictions() == 0
    }
}

/// How a proposal ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Resolution {
    /// The plan is carried out.
    Accepted,
    /// The operator refused it.
    Declined,
    /// The operator aborted the cycle or left. The plan's pods are retried. If the operator left evictions
    /// unconfirmed, that counts as [`Refusal::Hold`].
    Unanswered,
    /// It no longer holds. Its pods are scheduled again.
    Outdated(Outdated),
    /// The session was disarmed.
    Withdrawn,
}

/// Checks that the plan for `input` suits the cluster as it is now, and that this is known.
fn check_plan(
    plan: &Plan,
    input: &Input,
    scheduler: &Scheduler,
    informers: &Informers,
) -> Result<(), Outdated> {
    match informers.stale_kind() {
        Some(kind) => Err(Outdated::StaleView(kind)),
        None => plan.check(scheduler, input),
    }
}

/// A cycle during which the scheduler was paused or ran to a stop. Its snapshot can have any age.
#[derive(Debug)]
pub(crate) struct PausedCycle {
    number: u64,
    /// Whether it has updated a volume or a claim.
    has_written: bool,
    /// Whether the operator has left, so that a confirmation prompt would stay unanswered.
    pub is_abandoned: bool,
}

impl PausedCycle {
    /// Returns the cycle that is in progress, or else the next one.
    pub fn of(scheduler: &Scheduler) -> Self {
        let current = Self { number: scheduler.counts().cycles, has_written: false, is_abandoned: false };
        if current.is_in_progress(scheduler) {
            current
        } else {
            Self { number: current.number + 1, ..current }
        }
    }

    pub fn is_in_progress(&self, scheduler: &Scheduler) -> bool {
        self.number == scheduler.counts().cycles
            && (scheduler.is_in_cycle() || scheduler.has_stepped_binding_cycle())
    }

    /// Checks the plan for `input`, which the caller passes to the scheduler if the plan holds.
    pub fn check(
        &mut self,
        plan: &Plan,
        input: &Input,
        scheduler: &Scheduler,
        informers: &Informers,
    ) -> Result<(), Outdated> {
        match check_plan(plan, input, scheduler, informers) {
            // The cycle itself has changed its volumes or devices.
            Err(Outdated::Changed) if self.has_written => {}
            result => result?,
        }

        self.has_written |= plan.changes.iter().any(|change| matches!(change, PlannedChange::Write(_)));
        Ok(())
    }
}

/// The proposals of a session.
#[derive(Debug, Default)]
pub(crate) struct Confirmations {
    /// The open proposal, and the input that is withheld from the scheduler for it.
    open: Option<(Proposal, Input)>,
    n_proposals: u64,
    /// The accepted plans that may have writes left.
    accepted: Vec<Arc<Plan>>,
    resolved: Vec<(Arc<Plan>, Resolution)>,
}

impl Confirmations {
    pub fn proposal(&self) -> Option<&Proposal> {
        self.open.as_ref().map(|(proposal, _)| proposal)
    }

    /// Withholds `input`, which commits the scheduler to `plan`, and opens a proposal.
    pub fn propose(&mut self, plan: Plan, input: Input, scheduler: &Scheduler, now: Time) {
        self.n_proposals += 1;

        let other_nodes = OtherNode::all(scheduler, &input).into();
        let proposal = Proposal { number: self.n_proposals, plan: Arc::new(plan), other_nodes, since: now };
        self.open = Some((proposal, input));
    }

    /// Checks whether the proposal with this number is still valid, and returns `Accepted` or `Outdated`. Returns
    /// `None` if that proposal is not open.
    pub fn judge(&self, number: u64, scheduler: &Scheduler, informers: &Informers) -> Option<Resolution> {
        let (proposal, input) = self.open.as_ref().filter(|(proposal, _)| proposal.number == number)?;

        match check_plan(&proposal.plan, input, scheduler, informers) {
            Ok(()) => Some(Resolution::Accepted),
            Err(reason) => Some(Resolution::Outdated(reason)),
        }
    }

    /// Closes the open proposal. Returns its plan and the withheld input.
    pub fn close(&mut self) -> Option<(Arc<Plan>, Input)> {
        self.open.take().map(|(proposal, input)| (proposal.plan, input))
    }

    pub fn record(&mut self, plan: Arc<Plan>, resolution: Resolution) {
        if resolution == Resolution::Accepted {
            self.accepted.push(Arc::clone(&plan));
        }
        self.resolved.push((plan, resolution));
    }

    pub fn take_resolved(&mut self) -> Vec<(Arc<Plan>, Resolution)> {
        std::mem::take(&mut self.resolved)
    }

    pub fn has_accepted(&self, effect: &EffectKind) -> bool {
        self.accepted.iter().flat_map(|plan| &plan.changes).any(|change| change.is_made_by(effect))
    }

    /// Forgets the plans that are finished. A later attempt of the same pod must not pass for a confirmed one.
    pub fn forget_finished(&mut self, scheduler: &Scheduler) {
        self.accepted.retain(|plan| plan.is_running(scheduler));
    }
}

#[cfg(test)]
#[path = "tests/confirmation/mod.rs"]
mod tests;
