//! Evaluates all members of a pod group in one placement, on the snapshot only (KEP-4671).
//!
//! Whether a group fits depends on all of its members together: each takes capacity from the next, and may attract
//! or repel it through affinity. But nothing may be bound or enter the cache before the result is known, and the
//! same members may still be tried in other placements.
//!
//! A *trial* runs the ordinary cycle of each member up to Permit, and assumes it only in the snapshot, where the
//! later members see it. Each member keeps the previous version of its node. At the end, the members are unreserved
//! in reverse order and those versions are put back. Only the result of the trial remains.
//!
//! # Example
//!
//! A gang needs three pods, and a rack has room for two, both on `node-1`. The first member keeps the empty node,
//! and the second keeps the node with the first member. The third is rejected. Reverting the second and then the
//! first leaves the node empty for the next trial. In the other order, the first member would stay on it.
//!
//! # Invariants
//!
//! - After a trial is reverted, the snapshot, the nominations and the plugins' reservations are as they were before
//!   it.
//! - A trial never moves an earlier member to make room for a later one. A group can therefore fail although it
//!   fits in another order, as it does in kube-scheduler.

use std::sync::Arc;

use crate::Scheduler;
use crate::cycle::{Cycle, Failure, Next};
use crate::framework::{Framework, NominatingInfo, Status};
use crate::pod_group_trace::{GroupStep, MemberTrial, MemberVerdict, RunPurpose};
use crate::trace::{AfterFailure, Bypass, CycleOutcome, Phase};
use schedscope_api::Str;

use super::state::{GroupCycle, GroupResult, MemberOutcome, MemberResult};

impl Scheduler {
    /// Starts the cycle of the next member, or ends the placement.
    pub(super) fn try_next_member(&mut self, group: &mut GroupCycle) {
        let trial = &group.run.trial;
        let info = match group.members.get(trial.members.len()) {
            Some(info) if trial.error().is_none() => info,
            _ => {
                group.step = GroupStep::EndPlacement;
                return;
            }
        };

        let mut cycle = self.new_cycle(info.clone(), group.number);
        cycle.placement.clone_from(&trial.positions);
        cycle.is_stepped = group.is_stepped;
        cycle.state.pod_group_cycle = Some(group.number);
        cycle.state.skip_all_post_filter_plugins = group.run.purpose != RunPurpose::Schedule;

        let popped_from = group.popped_from();
        self.add_trace(&mut cycle, popped_from);
        self.cycle = Some(cycle);
    }

    /// Records the result of a member's cycle, or continues the cycle on the nominated node if the member
    /// needs preemption.
    pub(crate) fn handle_member_result(&mut self, mut cycle: Cycle, next: Next) {
        let Some(mut group) = self.group.take() else { return };
        cycle.is_stepped = false;

        let outcome = match next {
            Next::Failed(failure, NominatingInfo::Override(node)) if !node.is_empty() => {
                // Later members must see this one on its nominated node, as if the preemption had completed.
                cycle.host = Some(node.clone());
                cycle.next = Phase::Assume;
                cycle.bypass_until(Phase::Assume, Bypass::NoChoice);
                group.pending_nomination = Some((failure, NominatingInfo::Override(node)));
                self.cycle = Some(cycle);
                self.group = Some(group);
                return;
            }
            Next::Failed(failure, nominating_info) => MemberOutcome::Failed { failure, nominating_info },
            Next::Tried(permit) => match group.pending_nomination.take() {
                Some((failure, nominating_info)) => {
                    MemberOutcome::NeedsPreemption { failure, nominating_info, permit }
                }
                None => MemberOutcome::Fits { permit },
            },
            Next::Phase(_) | Next::Suspended(_) | Next::Bind => MemberOutcome::Failed {
                failure: Failure::Status(Status::error("the attempt did not end with Permit")),
                nominating_info: NominatingInfo::clear(),
            },
        };

        group.pending_nomination = None;
        record_member_trace(&mut group, &mut cycle, &outcome);
        let pods_to_activate = std::mem::take(&mut self.pods_to_activate);
        group.run.trial.members.push(MemberResult { cycle, outcome, pods_to_activate });
        self.group = Some(group);
    }

    /// Assumes the member on its node in the snapshot only.
    pub(crate) fn assume_in_snapshot(&mut self, cycle: &mut Cycle, host: &Str) {
        let Some(assumed) = cycle.assumed.clone() else { return };
        cycle.node_before = self.shared.snapshot.get(host).cloned();
        if let Some(before) = &cycle.node_before {
            let mut node = before.as_ref().clone();
            node.add_pod(Arc::clone(&assumed));
            self.shared.snapshot.replace(Arc::new(node));
        }
        self.shared.snapshot_pod_groups.assume_member(&assumed.pod);
        self.shared.nominator.delete_nominated_pod_if_exists(&assumed.pod);
    }

    /// Removes the member from its node in the snapshot. Members must be removed in reverse order.
    pub(crate) fn forget_in_snapshot(&mut self, cycle: &mut Cycle) {
        if let Some(before) = cycle.node_before.take() {
            self.shared.snapshot.replace(before);
        }
        let pod_info = Arc::clone(cycle.pod_info());
        self.shared.snapshot_pod_groups.forget(&pod_info.pod);
        let nominated = pod_info.pod.status.nominated_node_name.clone();
        if !nominated.is_empty() {
            let nominating_info = NominatingInfo::Override(nominated);
            self.shared.nominator.add_nominated_pod(&self.shared.objects, pod_info, &nominating_info);
        }
    }

    /// Unreserves and forgets all members that were assumed in the placement.
    pub(super) fn revert_trial(&mut self, result: &mut GroupResult, framework: &Framework) {
        for member in result.members.iter_mut().rev() {
            if !matches!(member.outcome, MemberOutcome::Failed { .. }) {
                self.unreserve_and_forget(&mut member.cycle, framework);
            }
        }
    }
}

fn record_member_trace(group: &mut GroupCycle, cycle: &mut Cycle, outcome: &MemberOutcome) {
    let keeps_trace = group.run.purpose == RunPurpose::Schedule;
    let Some(trace) = &mut group.trace else { return };
    let Some(placement) = trace.runs.last_mut().and_then(|run| run.placements.last_mut()) else { return };

    let node = cycle.host.clone().unwrap_or_default();
    let verdict = match outcome {
        MemberOutcome::Fits { permit } => MemberVerdict::Fits { node, permit: permit.clone() },
        MemberOutcome::NeedsPreemption { failure, permit, .. } => {
            MemberVerdict::NeedsPreemption { node, message: failure.message(), permit: permit.clone() }
        }
        MemberOutcome::Failed { failure, .. } if failure.is_rejection() => {
            MemberVerdict::Rejected { message: failure.message() }
        }
        MemberOutcome::Failed { failure, .. } => MemberVerdict::Error { message: failure.message() },
    };

    cycle.update_trace(|trace| {
        trace.phases.finish();
        trace.outcome = match &verdict {
            MemberVerdict::Fits { node, .. } => CycleOutcome::Tried { node: node.clone() },
            MemberVerdict::NeedsPreemption { node, message, .. } => {
                CycleOutcome::Unschedulable { message: message.clone(), nominated_node: Some(node.clone()) }
            }
            MemberVerdict::Rejected { message } => {
                CycleOutcome::Unschedulable { message: message.clone(), nominated_node: None }
            }
            MemberVerdict::Error { message } => {
                CycleOutcome::Error { message: message.clone(), then: AfterFailure::Requeued }
            }
        };
    });

    placement.members.push(MemberTrial {
        pod: cycle.queued.pod().key(),
        verdict,
        selection: cycle.trace.as_ref().and_then(|trace| trace.selection.clone()),
        n_feasible: cycle.feasible.len(),
        trace: if keeps_trace { cycle.trace.clone() } else { None },
    });
}
