//! Tries a plan on the current state of the cluster, in a copy of the scheduler that has abandoned its cycle.

use std::sync::Arc;

use schedscope_api::{Kind, NamespacedName, Object, Str};

use super::{Plan, PlannedChange, finish_cycle, scratch_copy};
use crate::Scheduler;
use crate::abort::{abort, fail_binding, unsent_bindings};
use crate::cycle::{Next, framework_of};
use crate::framework::{QueuedPodInfo, Status};
use crate::input::Input;
use crate::node_choice::{NodeRefusal, filter_node};
use crate::trace::Phase;

/// Why a plan no longer holds.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Outdated {
    /// A pod of the plan was deleted, or bound by another component.
    #[error("pod {0} is no longer pending")]
    NotPending(NamespacedName),
    /// A selected node is gone, or now rejects its pod.
    #[error(transparent)]
    Node(#[from] NodeRefusal),
    /// A victim was deleted or replaced.
    #[error("the victim {0} is gone")]
    VictimGone(NamespacedName),
    /// As many pods fit without the evictions.
    #[error("the evictions are no longer needed")]
    EvictionsNotNeeded,
    /// No pod fits after the evictions.
    #[error("the evictions would not make room")]
    EvictionsNotEnough,
    /// The cycle would now make other changes.
    #[error("its volumes, devices or victims have changed")]
    Changed,
    /// The plan cannot be checked, because the watch of this kind has failed. Only the driver can detect that.
    #[error("the view of {} is stale", .0.resource())]
    StaleView(Kind),
}

pub(super) fn against_cluster(plan: &Plan, scheduler: &Scheduler) -> Result<(), Outdated> {
    let mut idle = scratch_copy(scheduler);
    idle.shared.extenders = Arc::default();
    abort(&mut idle, "");
    finish_cycle(&mut idle);
    check_evictions(plan, &idle, scheduler.has_extenders())?;

    idle.update_snapshot();
    if plan.group.is_some() {
        idle.shared.snapshot.freeze_lists();
        idle.shared.nominator.mark_group_in_flight(plan.pods.iter().map(|(_, uid)| uid.clone()));
    }
    for change in &plan.changes {
        if let PlannedChange::Bind { pod, node, .. } = change
            && !reserve(&mut idle, plan, pod, node)?.iter().all(|change| plan.changes.contains(change))
        {
            return Err(Outdated::Changed);
        }
    }
    Ok(())
}

/// Filters one node for a pod and reserves the pod there, so that it counts for the next member of its group.
fn reserve(
    copy: &mut Scheduler,
    plan: &Plan,
    key: &NamespacedName,
    node: &Str,
) -> Result<Vec<PlannedChange>, Outdated> {
    let pod = copy.objects().pods.get(key).cloned().ok_or_else(|| Outdated::NotPending(key.clone()))?;
    let profiles = Arc::clone(&copy.shared.profiles);
    let framework = framework_of(&profiles, &pod).ok_or(Outdated::Changed)?;
    let mut cycle = copy.new_cycle(QueuedPodInfo::new(copy.shared.pod_info(pod), copy.now()), plan.cycle);
    cycle.state.pod_group_cycle = plan.group.as_ref().map(|_| plan.cycle);

    let rejected = |message| NodeRefusal::Rejected {
        node: node.clone(),
        by: Phase::PreFilter.as_str().to_owned(),
        message,
    };
    match copy.pre_filter(&mut cycle, framework).next {
        Next::Phase(Phase::Filter) => filter_node(copy, &cycle, framework, node)?,
        Next::Failed(failure, _) => return Err(rejected(failure.message()).into()),
        _ => return Err(rejected(cycle.diagnosis.pre_filter_msg).into()),
    }

    cycle.host = Some(node.clone());
    let is_reserved = matches!(copy.assume(&mut cycle).next, Next::Phase(_))
        && matches!(copy.reserve(&mut cycle, framework).next, Next::Phase(_));
    if is_reserved { Ok(PlannedChange::of_reserved(&cycle)) } else { Err(Outdated::Changed) }
}

/// Checks that more pods of the plan fit after its evictions than without them.
fn check_evictions(plan: &Plan, idle: &Scheduler, has_extenders: bool) -> Result<(), Outdated> {
    let pods = &idle.objects().pods;
    let mut victims = Vec::new();
    let mut nodes = Vec::new();
    for change in &plan.changes {
        if let PlannedChange::Evict { pod, uid, node, .. } = change {
            let current = pods.get(pod).filter(|current| current.uid() == uid);
            victims.push(current.ok_or_else(|| Outdated::VictimGone(pod.clone()))?);
            nodes.push(node);
        }
    }

    // The victims of the first members of a group need not be enough for it.
    if victims.is_empty() || plan.is_partial {
        return Ok(());
    }

    // Preemption counts on terminating pods without evicting them again. A group can do so on any node.
    let is_used = |node: &Str| nodes.contains(&node) || plan.group.is_some() && !node.is_empty();
    victims.retain(|victim| !victim.is_terminating() || !victim.is_assigned());
    victims.extend(pods.values().filter(|pod| pod.is_terminating() && is_used(&pod.spec.node_name)));

    let mut evicted = idle.clone();
    for victim in victims {
        // An assumed pod keeps its resources until its binding cycle ends.
        fail_binding(&mut evicted, victim.uid().clone(), &Status::error("preempted"));
        evicted.handle(idle.now(), Input::Deleted(Object::Pod(Arc::clone(victim))));
    }

    match n_placed(plan, evicted) {
        0 => Err(Outdated::EvictionsNotEnough),
        // An extender may reject the nodes that seem to have room.
        n if !has_extenders && n <= n_placed(plan, idle.clone()) => Err(Outdated::EvictionsNotNeeded),
        _ => Ok(()),
    }
}

/// Returns the number of pods that a new cycle for the pods of the plan would bind.
fn n_placed(plan: &Plan, mut copy: Scheduler) -> usize {
    if let Some((_, uid)) = plan.pods.first() {
        copy.begin_cycle_of(uid);
    }
    finish_cycle(&mut copy);
    unsent_bindings(&copy).count()
}
