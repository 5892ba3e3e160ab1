//! The commands that start, continue and end the [holds](schedscope_scheduler::hold) of a live scheduler.
//!
//! A pod group is held and released as a whole, because its other members would select the same victims.
//!
//! A hold for a plan with evictions has the same message as the [protections](crate::protections) of its victims. They
//! are released together, also by a later leader.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{Duration, NamespacedName, Object, Str, Time, Uid};
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::plan::Plan;
use schedscope_scheduler::{Scheduler, hold, protection};

use crate::protections;

/// The interval at which a condition is written again while it is missing.
pub(crate) const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// Precedes the victims in a message.
const BEFORE_VICTIMS: &str = " the eviction of ";
/// Precedes them in the hold of a version that wrote no protections.
const BEFORE_UNMARKED_VICTIMS: &str = " a plan to evict ";

/// Returns the message for a plan with these victims. `refusal` says who has refused it, such as `ann declined`.
pub(crate) fn message<'a>(refusal: &str, victims: impl Iterator<Item = &'a NamespacedName>) -> String {
    let victims: Vec<String> = victims.map(ToString::to_string).collect();
    if victims.is_empty() {
        format!("{refusal} its plan")
    } else {
        format!("{refusal}{BEFORE_VICTIMS}{}", victims.join(", "))
    }
}

/// Continues the hold that the condition of `held` reports. If only its message names the victims, they are protected, and
/// the message is replaced so that no later leader protects them again.
fn resume(scheduler: &Scheduler, held: &Pod) -> Vec<Command> {
    let Some(message) = hold::reported(held) else { return Vec::new() };
    let Some((refusal, list)) = message.rsplit_once(BEFORE_UNMARKED_VICTIMS) else {
        return vec![command(held, message)];
    };
    let message = format!("{refusal}{BEFORE_VICTIMS}{list}");

    let keys = list.split(", ").filter_map(|key| key.split_once('/'));
    let victims = keys
        .filter_map(|(namespace, name)| scheduler.objects().pods.get(&NamespacedName::new(namespace, name)));
    // Anyone who can write a pod's status can forge a hold, which must not shield a pod that it could not evict.
    let victims = victims.filter(|victim| victim.priority() < held.priority());
    victims
        .map(|victim| protections::command(victim.uid(), &message))
        .chain([command(held, &message)])
        .collect()
}

/// Keeps the scheduler's holds and the pods' conditions consistent. Each method returns the commands to execute.
#[derive(Debug, Default)]
pub(crate) struct Holds {
    /// When the conditions are next checked. `None` if no pod is held, which saves every search.
    next_check: Option<Time>,
    /// The pods that were held when this scheduler became the leader, and that its watch has yet to deliver.
    inherited: BTreeMap<Uid, Arc<Pod>>,
    /// The preemptor of each plan whose victims this session has protected, with the message of the protections.
    refused: BTreeSet<(NamespacedName, Str)>,
}

impl Holds {
    /// Sets the pods that the API server reports as held, which the scheduler may know without their hold, or not at all.
    pub fn inherit(&mut self, pods: impl IntoIterator<Item = Arc<Pod>>) {
        self.inherited = pods.into_iter().map(|pod| (pod.uid().clone(), pod)).collect();
    }

    /// Notes that victims of a plan are protected with this message, so that releasing its pod releases them.
    pub fn record_refusal(&mut self, scheduler: &Scheduler, plan: &Plan, message: &str) {
        self.refused.retain(|(pod, _)| scheduler.objects().pods.get(pod).is_some());
        self.refused.extend(plan.pods.first().map(|(pod, _)| (pod.clone(), message.into())));
    }

    /// Holds the pods of a plan.
    pub fn start(&mut self, scheduler: &Scheduler, plan: &Plan, message: &str, now: Time) -> Vec<Command> {
        let Some((first, _)) = plan.pods.first() else { return Vec::new() };

        self.next_check = Some(now + RETRY_INTERVAL);
        with_group(scheduler, first).map(|pod| command(pod, message)).collect()
    }

    /// Continues the holds of earlier leaders and of this scheduler, which forgets its own when it is armed.
    pub fn take_over(&mut self, scheduler: &Scheduler, now: Time) -> Vec<Command> {
        let mut commands = Vec::new();
        for cached in scheduler.objects().pods.unassigned().values() {
            commands
                .extend(resume(scheduler, self.inherited.remove(cached.uid()).as_ref().unwrap_or(cached)));
        }
        // The victims of a hold can be in the cache before its pod.
        commands.extend(self.inherited.values().flat_map(|held| resume(scheduler, held)));
        commands.extend(unreported(scheduler));

        self.next_check = (!commands.is_empty()).then_some(now + RETRY_INTERVAL);
        commands
    }

    /// Writes the missing conditions again, if that is due.
    pub fn retry(&mut self, scheduler: &Scheduler, now: Time) -> Vec<Command> {
        if self.next_check.is_none_or(|at| now < at) {
            return Vec::new();
        }

        // No condition reports the hold of a resize.
        let has_pending = hold::held_pods(scheduler).any(|(pod, _)| !pod.is_assigned());
        self.next_check = has_pending.then_some(now + RETRY_INTERVAL);
        unreported(scheduler).collect()
    }

    /// Holds an inherited pod or a new member of a held group, or releases a pod that was released outside this session.
    /// The scheduler must receive `event` after this call, and before the commands.
    pub fn follow(&mut self, scheduler: &Scheduler, event: &Input, now: Time) -> Vec<Command> {
        if let Input::Added(Object::Pod(new)) | Input::Updated { new: Object::Pod(new), .. } = event
            && !scheduler.observed_periods().is_observing()
            && let Some(inherited) = self.inherited.remove(new.uid())
        {
            self.next_check = Some(now + RETRY_INTERVAL);
            return resume(scheduler, &inherited);
        }
        if self.next_check.is_none() {
            return Vec::new();
        }

        match event {
            Input::Updated { old: Object::Pod(old), new: Object::Pod(new) } if old.uid() == new.uid() => {
                let is_released = match new.condition("PodScheduled") {
                    // In a leader, this may be the late event of its own release, from before the current hold.
                    Some(condition) => {
                        condition.reason == hold::RELEASED && scheduler.observed_periods().is_observing()
                    }
                    None => true,
                };
                if is_released && hold::reported(old).is_some() {
                    self.release(scheduler, &new.key(), &[])
                } else {
                    Vec::new()
                }
            }
            Input::Added(Object::Pod(new)) | Input::Updated { new: Object::Pod(new), .. }
                if new.pod_group_name().is_some() =>
            {
                let member = hold::held_pods(scheduler).find(|(held, _)| {
                    held.metadata.namespace == new.metadata.namespace
                        && held.pod_group_name() == new.pod_group_name()
                });
                Vec::from_iter(member.map(|(_, message)| command(new, message)))
            }
            _ => Vec::new(),
        }
    }

    /// Returns the commands that end the hold of a pod and its group, and the protections that go with it or were
    /// started for it. The pods in `victims` lose their protection too. There are none if nothing is held or protected.
    pub fn release(
        &self,
        scheduler: &Scheduler,
        key: &NamespacedName,
        victims: &[NamespacedName],
    ) -> Vec<Command> {
        let group: BTreeSet<NamespacedName> = with_group(scheduler, key).map(|pod| pod.key()).collect();
        let holds = hold::held_pods(scheduler).map(|(pod, message)| (pod.key(), message));
        let refusals = holds.chain(self.refused.iter().map(|(pod, message)| (pod.clone(), message)));
        let messages: BTreeSet<&Str> =
            refusals.filter(|(pod, _)| group.contains(pod)).map(|(_, it)| it).collect();

        let (released, kept): (Vec<_>, Vec<_>) = protection::protected_pods(scheduler)
            .partition(|(pod, message)| messages.contains(message) || victims.contains(&pod.key()));

        // A hold has no purpose once the last victim of its plan is released.
        let has_ended = |message: &Str| {
            released.iter().any(|(_, it)| *it == message) && kept.iter().all(|(_, it)| *it != message)
        };
        let held = hold::held_pods(scheduler)
            .filter(|(pod, message)| group.contains(&pod.key()) || has_ended(message));

        let unprotected = released.iter().map(|(pod, _)| Command::Unprotect(pod.uid().clone()));
        unprotected.chain(held.map(|(pod, _)| Command::Release(pod.uid().clone()))).collect()
    }
}

/// Repeats the holds that the pods' conditions do not report.
pub(crate) fn unreported(scheduler: &Scheduler) -> impl Iterator<Item = Command> {
    let pods = hold::held_pods(scheduler).filter(|(pod, _)| hold::reported(pod).is_none());
    pods.map(|(pod, message)| command(pod, message))
}

fn command(pod: &Pod, message: &str) -> Command {
    Command::Hold { uid: pod.uid().clone(), message: message.to_owned() }
}

/// Returns a queued pod, and the pending members of its group.
fn with_group<'a>(scheduler: &'a Scheduler, key: &'a NamespacedName) -> impl Iterator<Item = &'a Arc<Pod>> {
    let pods = &scheduler.objects().pods;
    let pod = pods.get(key);
    let group = pod.and_then(|pod| pod.pod_group_name());

    let members = pods.unassigned_in(&key.namespace).filter(move |pod| match group {
        Some(_) => pod.pod_group_name() == group,
        None => pod.metadata.name == key.name,
    });
    members.chain(pod.filter(|pod| pod.has_deferred_resize()))
}
