//! The commands that start, continue and end the [holds](schedscope_scheduler::hold) of a live scheduler.
//!
//! A pod group is held and released as a whole, because its other members would select the same victims.
//!
//! The message of a hold lists the victims of the declined plan. It is written to the pod's condition, from which the
//! next leader reads them. Another pod whose plan evicts one of these victims gets a hold with the same message, and
//! all of these holds are released together.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{Duration, NamespacedName, Object, Str, Time, Uid};
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::plan::{Plan, PlannedChange};
use schedscope_scheduler::{Scheduler, hold};

/// The interval at which the condition of a held pod is written again while it is missing.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// Precedes the victims, which end the message of a hold.
const BEFORE_VICTIMS: &str = " a plan to evict ";

/// A victim of a plan that a hold protects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Protection {
    /// The victim.
    pub victim: NamespacedName,
    /// The message of the hold.
    pub message: Str,
}

/// Returns the message of the hold for a plan. `refusal` says who has refused it, such as `ann declined`.
pub(crate) fn message(refusal: &str, plan: &Plan) -> String {
    let victims: Vec<String> = victims(plan).map(ToString::to_string).collect();
    if victims.is_empty() {
        format!("{refusal} its plan")
    } else {
        format!("{refusal}{BEFORE_VICTIMS}{}", victims.join(", "))
    }
}

fn victims(plan: &Plan) -> impl Iterator<Item = &NamespacedName> {
    plan.changes.iter().filter_map(|change| match change {
        PlannedChange::Evict { pod, .. } => Some(pod),
        _ => None,
    })
}

fn named_victims(message: &str) -> impl Iterator<Item = NamespacedName> {
    let list = message.rsplit_once(BEFORE_VICTIMS).map_or("", |(_, list)| list);
    list.split(", ")
        .filter_map(|key| key.split_once('/'))
        .map(|(namespace, name)| NamespacedName::new(namespace, name))
}

/// Keeps the scheduler's holds and the pods' conditions consistent. Each method returns the commands to execute.
#[derive(Debug, Default)]
pub(crate) struct Holds {
    /// When the conditions are next checked. `None` if no pod is held, which saves every search.
    next_check: Option<Time>,
    /// Whether a hold had victims at the last check, or has been started since.
    may_protect: bool,
    /// The pods that were held when this scheduler became the leader, and that its watch has yet to deliver.
    inherited: BTreeMap<Uid, Arc<Pod>>,
}

impl Holds {
    /// Returns `false` if no plan can have a [`Self::protection`].
    pub fn may_protect(&self) -> bool {
        self.may_protect || !self.inherited.is_empty()
    }

    /// Returns the first victim of a plan that a hold protects.
    pub fn protection(&self, scheduler: &Scheduler, plan: &Plan) -> Option<Protection> {
        let victims: BTreeSet<&NamespacedName> = victims(plan).collect();
        if victims.is_empty() {
            return None;
        }

        let own = hold::held_pods(scheduler).map(|(pod, message)| (pod, &**message));
        let inherited = self.inherited.values().filter_map(|pod| Some((pod, hold::reported(pod)?)));
        own.chain(inherited).find_map(|(held, message)| {
            // Anyone who can write a pod's status can forge a hold, which must not shield a pod that it could not evict.
            let can_evict = |key: &NamespacedName| {
                scheduler.objects().pods.get(key).is_some_and(|victim| victim.priority() < held.priority())
            };
            let victim = named_victims(message).find(|key| victims.contains(key) && can_evict(key))?;
            Some(Protection { victim, message: message.into() })
        })
    }

    /// Sets the pods that the API server reports as held, which the scheduler may know without their hold, or not at all.
    pub fn inherit(&mut self, pods: impl IntoIterator<Item = Arc<Pod>>) {
        self.inherited = pods.into_iter().map(|pod| (pod.uid().clone(), pod)).collect();
    }

    /// Drops the inherited holds that protect the same victims as the hold of `released`. If their pods were deleted
    /// before the watch delivered them, they would otherwise never end.
    pub fn release_inherited(&mut self, scheduler: &Scheduler, released: &Uid) {
        if let Some((_, message)) = hold::held_pods(scheduler).find(|(pod, _)| pod.uid() == released) {
            self.inherited.retain(|_, pod| hold::reported(pod) != Some(message));
        }
    }

    /// Holds the pods of a plan.
    pub fn start(&mut self, scheduler: &Scheduler, plan: &Plan, message: &str, now: Time) -> Vec<Command> {
        let Some((first, _)) = plan.pods.first() else { return Vec::new() };

        self.next_check = Some(now + RETRY_INTERVAL);
        self.may_protect |= plan.n_evictions() > 0;
        with_group(scheduler, first).map(|pod| command(pod, message)).collect()
    }

    /// Continues the holds of earlier leaders and of this scheduler, which forgets its own when it is armed.
    pub fn take_over(&mut self, scheduler: &Scheduler, now: Time) -> Vec<Command> {
        let pending = scheduler.objects().pods.unassigned().values();
        let reported = pending.filter_map(|cached| {
            let inherited = self.inherited.remove(cached.uid());
            Some(command(cached, hold::reported(inherited.as_ref().unwrap_or(cached))?))
        });
        let commands: Vec<Command> = reported.chain(unreported(scheduler)).collect();

        self.next_check = (!commands.is_empty()).then_some(now + RETRY_INTERVAL);
        self.may_protect = !commands.is_empty();
        commands
    }

    /// Writes the missing conditions again, if that is due.
    pub fn retry(&mut self, scheduler: &Scheduler, now: Time) -> Vec<Command> {
        if self.next_check.is_none_or(|at| now < at) {
            return Vec::new();
        }

        // No condition reports the hold of a resize.
        let has_pending = hold::held_pods(scheduler).any(|(pod, _)| !pod.is_assigned());
        self.may_protect = hold::held_pods(scheduler).any(|(_, message)| message.contains(BEFORE_VICTIMS));
        self.next_check = (has_pending || self.may_protect).then_some(now + RETRY_INTERVAL);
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
            self.may_protect = true;
            return Vec::from_iter(hold::reported(&inherited).map(|message| command(new, message)));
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
                    release(scheduler, &new.key())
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
}

/// Repeats the holds that the pods' conditions do not report.
pub(crate) fn unreported(scheduler: &Scheduler) -> impl Iterator<Item = Command> {
    let pods = hold::held_pods(scheduler).filter(|(pod, _)| hold::reported(pod).is_none());
    pods.map(|(pod, message)| command(pod, message))
}

/// Returns the commands that release a pod, its group, and the pods that are held for the same victims. There are none if
/// the pod and its group are not held.
pub fn release(scheduler: &Scheduler, key: &NamespacedName) -> Vec<Command> {
    let group: BTreeSet<&Uid> = with_group(scheduler, key).map(|pod| pod.uid()).collect();
    let own = hold::held_pods(scheduler).find(|(pod, _)| group.contains(pod.uid()));
    let shared = own.map(|(_, message)| message).filter(|message| message.contains(BEFORE_VICTIMS));

    let released = hold::held_pods(scheduler)
        .filter(|(pod, message)| group.contains(pod.uid()) || Some(*message) == shared);
    released.map(|(pod, _)| Command::Release(pod.uid().clone())).collect()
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
