//! What the current scheduling cycle is about to write, found before it writes anything.
//!
//! kube-scheduler has no counterpart. The core is deterministic, so a clone that finishes the cycle shows what the
//! original will do. A driver that asks its operator withholds an input while [`Plan::preview`] returns a plan for it.

mod change;
mod check;
mod other_nodes;

use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Uid};

pub use self::change::PlannedChange;
pub use self::check::Outdated;
pub use self::other_nodes::OtherNode;
use crate::Scheduler;
use crate::abort::unsent_bindings;
use crate::cycle::Cycle;
use crate::effect::EffectKind;
use crate::framework::SchedulingOperation;
use crate::input::{Command, Input};
use crate::pod_group_trace::GroupStep;
use crate::preemption_run::PreemptionRun;
use crate::tasks::TaskMode;
use crate::trace::Phase;

/// The decision of one scheduling cycle, for a pod or a whole pod group.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Plan {
    /// The number of the cycle.
    pub cycle: u64,
    /// The pods that the cycle schedules.
    pub pods: Vec<(NamespacedName, Uid)>,
    /// What they are scheduled for.
    pub operation: SchedulingOperation,
    /// Their pod group, if they are scheduled together.
    pub group: Option<NamespacedName>,
    /// The writes other than conditions, nominations and Events, evictions first. Never empty.
    pub changes: Vec<PlannedChange>,
    /// Whether the cycle decides more after these writes, depending on their results.
    pub is_partial: bool,
}

impl Plan {
    /// Returns the plan that `input` would commit the current cycle to, or `None` if it commits to nothing. Only
    /// [`Command::NextPhase`] and the response that a cycle waits for can do so. Leaves the scheduler unchanged.
    pub fn preview(scheduler: &Scheduler, input: &Input) -> Option<Self> {
        let advances_cycle = match input {
            Input::Command(Command::NextPhase) => {
                scheduler.is_in_cycle() || scheduler.has_stepped_binding_cycle()
            }
            Input::ExtenderResponded { id, .. } | Input::Written { id, .. } => {
                scheduler.external_calls.contains_key(id)
            }
            _ => false,
        };
        if !advances_cycle {
            return None;
        }

        let mut trial = Trial { original: scheduler, copy: scratch_copy(scheduler) };
        trial.copy.handle(scheduler.now(), input.clone());
        if !trial.has_committed() {
            return None;
        }

        let cycle = scheduler.counts.cycles;
        if trial.copy.counts.cycles == cycle {
            finish_cycle(&mut trial.copy);
        }

        let changes = trial.changes();
        let copy = &trial.copy;
        let is_partial = !copy.external_calls.is_empty() || copy.group.is_some() && copy.suspended.is_some();
        let scheduled = scheduled_pods(scheduler);
        let operation = scheduled.first().map(|pod| SchedulingOperation::of(pod)).unwrap_or_default();
        let pods = scheduled.iter().map(|pod| (pod.key(), pod.uid().clone())).collect();
        let group = scheduler.group.as_ref().map(|group| group.key());
        (!changes.is_empty()).then_some(Self { cycle, pods, operation, group, changes, is_partial })
    }

    /// Returns whether the next phase can bind or evict a pod. A preview costs a copy of the scheduler, and this does not.
    pub fn may_write_next(scheduler: &Scheduler) -> bool {
        scheduler.group.is_some()
            || scheduler.next_cycle_phase() == Some(Phase::PostFilter)
            || scheduler.has_stepped_binding_cycle()
    }

    /// Returns whether [`Command::NextPhase`] continues the current cycle, and does not leave it waiting to start another.
    pub fn has_next_phase(scheduler: &Scheduler) -> bool {
        scheduler.is_in_cycle() || scratch_copy(scheduler).step_binding_cycle()
    }

    /// Returns a copy of the scheduler after `step`, if that step starts the writes of this plan.
    pub fn after_first_write(&self, scheduler: &Scheduler, step: &Input) -> Option<Scheduler> {
        let mut copy = scheduler.clone();
        copy.disable_metrics();
        copy.handle(scheduler.now(), step.clone());

        let is_planned = |kind: &EffectKind| kind.is_binding() || matches!(kind, EffectKind::Write(_));
        (self.n_evictions() > 0 || copy.effects.iter().any(|effect| is_planned(&effect.kind))).then_some(copy)
    }

    /// Checks that `input` would still produce this plan, and that the plan is valid on the current cluster, which may
    /// have changed since the cycle took its snapshot. Extenders are not called again.
    ///
    /// # Errors
    /// Returns the first reason for which the plan no longer holds.
    pub fn check(&self, scheduler: &Scheduler, input: &Input) -> Result<(), Outdated> {
        self.check_pods(scheduler)?;
        check::against_cluster(self, scheduler)?;
        if Self::preview(scheduler, input).as_ref() == Some(self) { Ok(()) } else { Err(Outdated::Changed) }
    }

    /// The part of [`Plan::check`] that is cheap enough for every watch event.
    ///
    /// # Errors
    /// Returns an error if a pod of the plan no longer needs a node, or room for its resize.
    pub fn check_pods(&self, scheduler: &Scheduler) -> Result<(), Outdated> {
        for (key, uid) in &self.pods {
            let current = scheduler.objects().pods.get(key).filter(|pod| pod.uid() == uid);
            if current.is_none_or(|pod| !self.operation.is_needed_by(pod) || pod.is_terminating()) {
                return Err(Outdated::NotPending(key.clone()));
            }
        }
        Ok(())
    }

    /// Returns the pods that the plan evicts.
    pub fn victims(&self) -> impl Iterator<Item = (&NamespacedName, &Uid)> {
        self.changes.iter().filter_map(|change| match change {
            PlannedChange::Evict { pod, uid, .. } => Some((pod, uid)),
            _ => None,
        })
    }

    /// Returns the number of pods that the plan evicts.
    pub fn n_evictions(&self) -> usize {
        self.victims().count()
    }

    /// Returns whether the scheduler may still emit effects of this plan.
    pub fn is_running(&self, scheduler: &Scheduler) -> bool {
        let mut preemptors = scheduler.preemption_runs.iter().flat_map(|run| &run.preemptor.pods);
        scheduler.is_in_cycle() && scheduler.counts.cycles == self.cycle
            || scheduler.binding_cycles.iter().any(|binding| binding.cycle.number == self.cycle)
            || preemptors.any(|pod| self.pods.iter().any(|(_, uid)| uid == pod.uid()))
    }
}

/// A copy of a scheduler that is ahead of the original in the current cycle.
struct Trial<'a> {
    original: &'a Scheduler,
    copy: Scheduler,
}

impl Trial<'_> {
    fn has_committed(&self) -> bool {
        let is_assumed = |cycle: &Cycle| cycle.assumed.is_some() && cycle.state.pod_group_cycle.is_none();
        self.original.next_group_step() >= Some(GroupStep::Submit)
            || self.copy.cycle.as_ref().is_some_and(is_assumed)
            || self.bindings().next().is_some()
            || self.preemptions().any(|run| run.is_started)
            || self.writes().next().is_some()
    }

    fn changes(&self) -> Vec<PlannedChange> {
        let victims = self.preemptions().flat_map(PreemptionRun::victims);
        let mut changes = PlannedChange::evictions(victims, self.original.objects(), self.original.gates());
        changes
            .extend(self.bindings().filter(|cycle| !cycle.is_resize()).flat_map(PlannedChange::of_reserved));
        changes.extend(self.writes());
        changes
    }

    /// Returns the preemptions that the original has not started.
    fn preemptions(&self) -> impl Iterator<Item = &PreemptionRun> {
        let earlier = &self.original.preemption_runs;
        let runs = self.copy.preemption_runs.iter();
        runs.filter(|run| !earlier.iter().any(|old| old.number == run.number && old.is_started))
    }

    /// Returns the binding cycles of the current scheduling cycle whose Binding the original has not sent.
    fn bindings(&self) -> impl Iterator<Item = &Cycle> {
        let cycles = self.copy.binding_cycles.iter().map(|binding| &binding.cycle);
        cycles.filter(|cycle| {
            let earlier = self.original.binding_cycles.get(cycle.queued.uid());
            cycle.number == self.original.counts.cycles && earlier.is_none_or(|old| !old.stage.is_sent())
        })
    }

    fn writes(&self) -> impl Iterator<Item = PlannedChange> {
        self.copy.effects.iter().filter_map(|effect| match &effect.kind {
            EffectKind::Write(write) => Some(PlannedChange::Write(write.clone())),
            _ => None,
        })
    }
}

fn scheduled_pods(scheduler: &Scheduler) -> Vec<&Arc<Pod>> {
    let unsubmitted = match &scheduler.group {
        Some(group) => group.members.get(group.n_submitted..).unwrap_or_default().iter().collect(),
        None => Vec::from_iter(scheduler.cycle.as_ref().map(|cycle| &cycle.queued)),
    };
    unsent_bindings(scheduler)
        .map(|cycle| &cycle.queued)
        .chain(unsubmitted)
        .map(|queued| queued.pod())
        .collect()
}

/// Returns a copy whose work is not measured, and whose evictions and binding cycles stay at their start.
pub(crate) fn scratch_copy(scheduler: &Scheduler) -> Scheduler {
    let mut copy = scheduler.clone();
    copy.disable_metrics();
    copy.options.task_mode = TaskMode::OnCommand;
    copy
}

/// Runs the cycle of a scratch copy until it ends or needs a response.
fn finish_cycle(copy: &mut Scheduler) {
    loop {
        // A pod group waits for the status patches of each member, but does not read their results.
        copy.pending_effects.clear();
        if !copy.is_in_cycle() || copy.is_waiting_in_cycle() {
            return;
        }
        copy.next_phase(false);
    }
}
