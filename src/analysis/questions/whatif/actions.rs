//! The actions of a what-if simulation on which its verdict depends.

use std::collections::BTreeSet;

use schedscope_api::autoscaling::labels::canonical;
use schedscope_api::label::ZONE;
use schedscope_api::{NamespacedName, Str};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::pod_replacement::{EvictionOutcome, eviction_outcome, is_controlled_by};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::store::eviction::budgets_of;
use schedscope_sandbox::store::eviction::counts_as_ready;
use schedscope_sandbox::store::node_state::is_out_of_service;

use super::budgets::Blocker;
use super::effect::{PodEffect, PodOutcome};
use super::problem_cause::ProblemCause;
use super::report::{Verdict, WhatIfReport};
use crate::autoscaling::Arrival;
use crate::causes::Cause;
use crate::warnings::Action;

/// Returns the actions that may turn out differently in the cluster, and would then change the verdict.
pub(super) fn actions<'a>(report: &'a WhatIfReport, start: &Sandbox, end: &'a Sandbox) -> Vec<Action<'a>> {
    let mut actions = match report.simulated_verdict() {
        Verdict::Blocked | Verdict::Unsafe | Verdict::Stalls => failures(report, end),
        // That nothing worse happens depends on the pods that do recover.
        Verdict::Downtime | Verdict::Degraded => {
            [failures(report, end), successes(report, start, end)].concat()
        }
        Verdict::Unknown | Verdict::BriefDowntime | Verdict::NoEffect | Verdict::RollsOut | Verdict::Safe => {
            successes(report, start, end)
        }
    };
    actions.push(Action::CountsPods);
    actions
}

pub(super) fn successes<'a>(report: &'a WhatIfReport, start: &Sandbox, end: &'a Sandbox) -> Vec<Action<'a>> {
    let consumed = consumed_budgets(report, start, end);
    let drained = report.drain.iter().flat_map(|drain| &drain.nodes);
    let mut actions: Vec<Action<'a>> =
        drained.filter(|node| drain_needs_kubelet(node, start, end)).map(Action::UsesKubelet).collect();

    for effect in &report.pods {
        if effect.is_in_rollout {
            actions.extend(effect.from.as_ref().map(Action::UsesKubelet));
        }

        let Some(node) = &effect.to else { continue };
        let Some(pod) = end.api().objects().pods.get(effect.current()) else { continue };
        actions.push(Action::Binds(pod));
        if !report.edits.iter().any(|edit| matches!(edit, Edit::NodeUp(restored) if restored == node)) {
            actions.push(Action::UsesKubelet(node));
        }
        if start.api().objects().pods.get(effect.current()).is_none_or(|old| old.uid() != pod.uid()) {
            actions.push(Action::Creates(pod));
        }

        let replaced = start.api().objects().pods.get(&effect.pod);
        if effect.other_cause.is_none() && replaced.is_none_or(|old| counts_as_ready(start.api(), old)) {
            actions.push(Action::Starts(pod));
        }

        let refills_budget =
            budgets_of(end.api(), pod).iter().any(|it| consumed.contains(&it.metadata.key()));
        if (effect.is_in_rollout || refills_budget) && effect.other_cause.is_none() {
            actions.push(Action::Awaits(pod));
        }
    }
    actions
}

/// Whether a drain waits for a node's kubelet to stop a pod. The pods of a node that is out of service are deleted by force.
fn drain_needs_kubelet(node: &Str, start: &Sandbox, end: &Sandbox) -> bool {
    let pods = start.api().objects().pods.on_node(node);
    pods.into_iter().any(|pod| !pod.is_terminal() && eviction_outcome(pod) != EvictionOutcome::NodeBound)
        && !end.api().objects().node(node).is_some_and(|it| is_out_of_service(it))
}

/// Returns the budgets that allowed a drain to evict a ready pod, perhaps only because a replacement counted as ready.
fn consumed_budgets(report: &WhatIfReport, start: &Sandbox, end: &Sandbox) -> BTreeSet<NamespacedName> {
    if report.drain.is_none() {
        return BTreeSet::new();
    }
    let moved = report.with_outcome(PodOutcome::Moved);
    let evicted = moved.filter_map(|effect| start.api().objects().pods.get(&effect.pod));
    let ready = evicted.filter(|pod| counts_as_ready(start.api(), pod));
    ready.flat_map(|pod| budgets_of(end.api(), pod)).map(|budget| budget.metadata.key()).collect()
}

fn failures<'a>(report: &'a WhatIfReport, end: &'a Sandbox) -> Vec<Action<'a>> {
    let blocked = report.drain.iter().flat_map(|drain| &drain.blocked);
    let mut actions: Vec<Action<'a>> = blocked.filter_map(|group| refused_eviction(&group.blocker)).collect();
    actions.extend(report.unavailable_webhooks().into_iter().map(Action::FailsToCall));
    actions.extend(report.pods.iter().filter_map(|effect| left_pending(effect, report, end)));
    actions
}

/// Returns the action behind a blocker, unless it follows from the objects or from scheduling.
pub(super) fn refused_eviction(blocker: &Blocker) -> Option<Action<'_>> {
    if let Blocker::EvictionWebhook(webhook) = blocker {
        return Some(Action::FailsToCall(webhook));
    }
    let refusal = blocker.permanent_refusal()?;
    Some(Action::StopsAt(&refusal.budget, refusal.operator.as_ref()))
}

/// Returns the action of leaving a pod Pending, unless no new node can take it.
pub(super) fn left_pending<'a>(
    effect: &'a PodEffect,
    report: &'a WhatIfReport,
    end: &Sandbox,
) -> Option<Action<'a>> {
    if effect.outcome != PodOutcome::Pending {
        return None;
    }
    if let Some(ProblemCause::BindingWebhook(webhook)) = &effect.other_cause {
        return Some(Action::FailsToCall(webhook));
    }

    let pod = end.api().objects().pods.get(effect.current());
    let answer = report.growth.refused.get(&effect.workload);
    let gets_no_node = matches!(&effect.cause, Some(Cause::VolumeTopology { volume, .. }) if canonical(&volume.key) != ZONE)
        || pod.is_some_and(|pod| is_controlled_by(pod, "DaemonSet"))
        || answer.is_some_and(|it| it.arrival == Arrival::CannotCome);

    (!gets_no_node).then(|| Action::LeavesPending(answer.map(|it| &it.pool)))
}
