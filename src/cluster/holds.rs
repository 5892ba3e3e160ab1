//! The commands that start, continue and end the [holds](schedscope_scheduler::hold) of a live scheduler.
//!
//! A pod group is held and released as a whole, because its other members would select the same victims.

use std::sync::Arc;

use schedscope_api::NamespacedName;
use schedscope_api::objects::Pod;
use schedscope_scheduler::input::Command;
use schedscope_scheduler::plan::Plan;
use schedscope_scheduler::{Scheduler, hold};

/// Returns the commands that hold the pods of a plan.
pub(crate) fn of_plan(scheduler: &Scheduler, plan: &Plan, message: &str) -> Vec<Command> {
    let Some((first, _)) = plan.pods.first() else { return Vec::new() };
    with_group(scheduler, first).map(|pod| command(pod, message)).collect()
}

/// Returns the commands that repeat the scheduler's holds. They write the conditions that are missing.
pub(crate) fn current(scheduler: &Scheduler) -> Vec<Command> {
    hold::held_pods(scheduler).map(|(pod, message)| command(pod, message)).collect()
}

/// Returns the commands that continue the holds of an earlier leader.
pub(crate) fn reported(scheduler: &Scheduler) -> Vec<Command> {
    let pending = scheduler.objects().pods.unassigned().values();
    pending.filter_map(|pod| Some(command(pod, hold::reported(pod)?))).collect()
}

/// Returns the commands that release a pod and its group. There are none if they are not held.
pub fn release(scheduler: &Scheduler, key: &NamespacedName) -> Vec<Command> {
    let is_held = |pod: &&Arc<Pod>| scheduler.gating_plugin(pod.uid()).as_deref() == Some(hold::HELD);
    with_group(scheduler, key).filter(is_held).map(|pod| Command::Release(pod.uid().clone())).collect()
}

fn command(pod: &Pod, message: &str) -> Command {
    Command::Hold { uid: pod.uid().clone(), message: message.to_owned() }
}

/// Returns a pending pod, and the pending members of its group.
fn with_group<'a>(scheduler: &'a Scheduler, key: &'a NamespacedName) -> impl Iterator<Item = &'a Arc<Pod>> {
    let pods = &scheduler.objects().pods;
    let group = pods.get(key).and_then(|pod| pod.pod_group_name());

    pods.unassigned_in(&key.namespace).filter(move |pod| match group {
        Some(_) => pod.pod_group_name() == group,
        None => pod.metadata.name == key.name,
    })
}
