//! Applies the result of a pod group cycle: binds or requeues each member and updates the group's condition
//! (`submitPodGroupAlgorithmResult`, `updatePodGroupCondition`).
//!
//! Members are submitted one at a time: the API calls for one member complete before the next is submitted.

use std::sync::Arc;

use crate::Scheduler;
use crate::cycle::{Cycle, Next};
use crate::effect::{EffectId, EffectKind};
use crate::framework::{Code, Framework, NominatingInfo, Status};
use crate::pending_effect::PendingEffect;
use crate::pod_group_trace::{GroupOutcome, GroupStep};
use crate::trace::{Interruption, Phase};
use schedscope_api::Str;
use schedscope_api::objects::Condition;

use super::state::{GroupCycle, GroupResult, MemberResult, Submission};

/// The type of the condition that indicates whether a group has been scheduled (`PodGroupScheduled`).
const POD_GROUP_SCHEDULED: &str = "PodGroupScheduled";

impl Scheduler {
    /// Submits the next member, or finishes the cycle.
    pub(super) fn submit_step(&mut self, mut group: Box<GroupCycle>, framework: &Framework) {
        if group.step == GroupStep::Submit && group.n_submitted < group.members.len() {
            let from = EffectId(self.next_effect_id);
            self.submit_member(&mut group, framework);
            group.calls = Some((from, EffectId(self.next_effect_id)));
            if group.n_submitted == group.members.len() {
                group.step = GroupStep::Condition;
            }

            let next = group.step;
            group.update_trace(|trace| trace.next = Some(next));
            self.group = Some(group);
            return;
        }

        let result = group.result.take().unwrap_or_else(|| GroupResult::from_status(Status::SUCCESS));
        if !group.has_mixed_profiles {
            self.update_pod_group_condition(&group, &result.status);
        }

        let message = result.status.message();
        group.update_trace(|trace| {
            trace.step = GroupStep::Condition;
            trace.next = None;
            trace.outcome = match result.status.code() {
                Code::Success => GroupOutcome::Scheduled,
                _ if result.is_waiting_on_preemption => GroupOutcome::WaitingOnPreemption { message },
                _ if result.status.is_rejected() => GroupOutcome::Unschedulable { message },
                _ => GroupOutcome::Error { message },
            };
        });

        self.shared.snapshot.unfreeze_lists();
        self.log.last_group = group.trace.map(Arc::from);
        self.start_preemptions();
    }

    fn submit_member(&mut self, group: &mut GroupCycle, framework: &Framework) {
        self.shared.nominator.clear_group_in_flight();

        let index = group.n_submitted;
        let Some(info) = group.members.get(index).cloned() else { return };
        let submission = group.next_action();
        group.n_submitted += 1;
        let Some(result) = &mut group.result else { return };

        // Each member's result is used only once.
        let member = result.members.get_mut(index).map(|member| MemberResult {
            cycle: member.cycle.clone(),
            outcome: member.outcome.clone(),
            pods_to_activate: std::mem::take(&mut member.pods_to_activate),
        });

        let popped_from = group.popped_from();
        let (mut cycle, pods_to_activate) = match member {
            Some(member) => (member.cycle, member.pods_to_activate),
            None => {
                let mut cycle = self.new_cycle(info, group.number);
                self.add_trace(&mut cycle, popped_from);
                (cycle, Vec::new())
            }
        };

        cycle.state.pod_group_cycle = None;
        cycle.state.skip_all_post_filter_plugins = false;
        cycle.placement = None;
        cycle.update_trace(|trace| trace.is_trial = false);

        match submission {
            Submission::Bind => {
                self.pods_to_activate = pods_to_activate;
                self.prepare_for_binding_cycle(cycle, framework);
            }
            Submission::Return(failure, nominating_info) => {
                if cycle.trace.as_ref().is_some_and(|trace| trace.phases.failed().is_none()) {
                    cycle.interrupt(Interruption::GroupFailed, &failure.status());
                }
                self.handle_scheduling_failure(cycle, failure, &nominating_info);
            }
        }
    }

    /// Runs Assume, Reserve and Permit again, this time against the cache (`prepareForBindingCycle`).
    fn prepare_for_binding_cycle(&mut self, mut cycle: Cycle, framework: &Framework) {
        cycle.next = Phase::Assume;
        cycle.update_trace(|trace| {
            trace.phases.repeat_from(Phase::Assume);
            trace.permit = None;
        });

        loop {
            match self.run_phase(&mut cycle, framework) {
                Next::Phase(_) => {}
                Next::Failed(failure, _) => {
                    self.handle_scheduling_failure(cycle, failure, &NominatingInfo::clear());
                    return;
                }
                Next::Bind | Next::Suspended(_) | Next::Tried(_) => return self.begin_binding_cycle(cycle),
            }
        }
    }

    fn update_pod_group_condition(&mut self, group: &GroupCycle, status: &Status) {
        let key = group.key();
        let Some(object) = self.shared.objects.pod_groups.get(&key).cloned() else {
            return self.record_internal_error(&format!("updating the status of pod group {key}: not found"));
        };

        let (is_true, reason) = match status.code() {
            Code::Success => (true, "Scheduled"),
            _ if status.is_rejected() => (false, "Unschedulable"),
            _ => (false, "SchedulerError"),
        };

        let existing = object.condition(POD_GROUP_SCHEDULED);
        // A scheduled group stays scheduled even if additional pods do not fit.
        if !is_true && existing.is_some_and(|existing| existing.status == "True") {
            return;
        }

        let condition = Condition {
            type_: POD_GROUP_SCHEDULED.to_owned(),
            status: if is_true { "True" } else { "False" }.to_owned(),
            reason: reason.to_owned(),
            message: status.message(),
            last_transition_time: None,
            observed_generation: object.metadata.generation,
        };
        let is_unchanged = existing.is_some_and(|old| {
            old.has_same_state(&condition) && old.observed_generation == condition.observed_generation
        });
        if is_unchanged {
            return;
        }

        let id =
            self.emit(EffectKind::PatchPodGroupStatus { pod_group: key.clone(), condition, base: object });
        let context = Str::from(format!("updating the status of pod group {key}"));
        self.pending_effects.insert(id, PendingEffect::Report { context });
    }
}
