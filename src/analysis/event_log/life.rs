//! What Events show of one pod, and the watch events that correspond to it.

use std::sync::Arc;

use schedscope_api::inventory::Inventory;
use schedscope_api::lifecycle::{LifecycleEvent, LifecycleStep, Preemption};
use schedscope_api::objects::{Pod, PodCondition};
use schedscope_api::{Duration, NamespacedName, Object, Str, Time, Uid};
use schedscope_sandbox::reevaluation::unbound;

/// How long a deleted pod is assumed to keep its resources. No Event shows that.
#[derive(Clone, Copy, Debug)]
pub(crate) enum StopTime {
    /// Its containers exit at the first signal.
    Prompt,
    /// They use the whole grace period.
    GracePeriod,
    /// It has no running container, or the deletion is forced.
    Immediate,
}

impl StopTime {
    /// Returns all variants, the most likely one first. If no Event shows a kubelet stopping a container, that is
    /// `Immediate`, because the pods probably had no running containers.
    pub fn candidates(inventory: &Inventory) -> [Self; 3] {
        if inventory.lifecycle.iter().any(|event| matches!(event.step, LifecycleStep::Stopped(_))) {
            [Self::Prompt, Self::GracePeriod, Self::Immediate]
        } else {
            [Self::Immediate, Self::Prompt, Self::GracePeriod]
        }
    }

    fn of(self, pod: &Pod) -> Duration {
        let grace_period =
            u64::try_from(pod.spec.termination_grace_period_seconds.unwrap_or(30)).unwrap_or(0);
        Duration::from_secs(match self {
            Self::Prompt => grace_period.min(1),
            Self::GracePeriod => grace_period,
            Self::Immediate => 0,
        })
    }
}

/// One pod with at least one Event. A time is `None` if its Event is missing.
#[derive(Clone, Debug, Default)]
pub(crate) struct PodLife {
    pub key: NamespacedName,
    pub uid: Uid,
    /// The pod of the input, or else a copy from its controller's template. `None` if neither exists.
    pub pod: Option<Arc<Pod>>,
    /// Whether a scheduler still sees the pod.
    pub exists: bool,
    /// Empty if the pod had no node, or no Event names it.
    pub node: Str,
    pub bound: Option<Time>,
    pub preempted: Option<(Time, Preemption)>,
    /// When its termination began.
    pub deleted: Option<Time>,
    /// Whether its controller reports the deletion, and so does not replace it.
    pub(super) is_scaled_down: bool,
    /// The time of its first Event.
    pub(super) first_seen: Time,
    pub(super) created: Option<Time>,
    pub(super) controller: Option<Str>,
    pub(super) rejections: Vec<Rejection>,
    /// The `resourceVersion` with which it was bound.
    pub(super) version: Option<u64>,
    /// A time at which it is known or assumed to have left its node.
    pub(super) gone_by: Option<Time>,
}

#[derive(Clone, Debug)]
pub(super) struct Rejection {
    pub at: Time,
    pub message: Str,
    pub nominated: Option<Str>,
}

/// The versions of an object, each with the time from which it holds. `None` is the object's absence.
pub(super) type Versions = Vec<(Time, Option<Object>)>;

impl PodLife {
    pub(super) fn new(event: &LifecycleEvent) -> Self {
        Self { key: event.pod.clone(), uid: event.uid.clone(), first_seen: event.at, ..Self::default() }
    }

    pub(super) fn record(&mut self, event: &LifecycleEvent) {
        let at = event.at;

        match &event.step {
            LifecycleStep::Created(controller) => {
                self.created = Some(at.min(self.first_seen));
                self.controller = Some(controller.clone());
            }

            LifecycleStep::Rejected { message, .. } if self.bound.is_none() => {
                self.rejections.push(Rejection { at, message: message.clone(), nominated: None });
            }
            LifecycleStep::Rejected { .. } => {}
            LifecycleStep::Bound { node, version, .. } => {
                self.bound = Some(at);
                self.node = node.clone();
                self.version = *version;
            }

            LifecycleStep::Preempted(preemption) => {
                let (first, _) = self.preempted.get_or_insert_with(|| (at, preemption.clone()));
                self.node = preemption.node.clone();
                self.deleted = Some(self.deleted.map_or(*first, |stopped| stopped.min(*first)));
            }
            LifecycleStep::Deleted(controller) => {
                self.deleted = Some(at);
                self.is_scaled_down = true;
                self.controller = Some(controller.clone());
            }
            LifecycleStep::Stopped(node) if self.preempted.is_none() => {
                self.deleted = Some(at);
                self.node = node.clone();
            }
            LifecycleStep::Stopped(_) => {}
        }
    }

    /// Returns the name of the controller, or else the one that the name of the pod suggests.
    pub(super) fn controller_name(&self) -> &str {
        self.controller.as_deref().unwrap_or_else(|| self.key.name.rsplit_once('-').unwrap_or_default().0)
    }

    /// Returns whether it is unknown which resources the pod held at a time.
    pub fn is_uncertain_at(&self, at: Time) -> bool {
        let was_never_bound = self.node.is_empty() && (self.created.is_some() || !self.rejections.is_empty());
        let is_complete = self.pod.is_some() && !self.node.is_empty() && self.deleted.is_some();
        let may_overlap =
            self.bound.is_none_or(|bound| bound < at) && self.deleted.is_none_or(|deleted| deleted > at);
        let may_be_terminating = self.pod.as_ref().zip(self.deleted).is_some_and(|(pod, deleted)| {
            (deleted..deleted.saturating_add(StopTime::GracePeriod.of(pod))).contains(&at)
                && self.gone_by.is_none_or(|gone| gone > at)
        });

        !self.exists && !was_never_bound && (may_be_terminating || !is_complete && may_overlap)
    }

    /// Returns the versions of the pod, oldest first. One that precedes all Events has the time zero.
    pub(super) fn versions(&self, stop_time: StopTime) -> Versions {
        let Some(last) = &self.pod else { return Vec::new() };
        let mut pod = unbound(last);
        let mut versions = Versions::new();
        // The clocks of the reporters differ, but the steps have only one possible order.
        let mut add = |at: Time, pod: Option<&Pod>| {
            let previous = versions.last().map_or(at, |(previous, _)| *previous);
            versions.push((at.max(previous), pod.cloned().map(Object::from)));
        };

        if self.bound.is_some() || self.node.is_empty() {
            add(self.created.unwrap_or(self.first_seen), Some(&pod));
            for rejection in &self.rejections {
                pod.status.conditions =
                    vec![condition("PodScheduled", "False", "Unschedulable", &rejection.message)];
                if let Some(node) = &rejection.nominated {
                    pod.status.nominated_node_name = node.clone();
                }
                add(rejection.at, Some(&pod));
            }
        }

        if !self.node.is_empty() {
            let bound = self.bound.or_else(|| arrival(last)).or(self.created).unwrap_or_default();
            pod.spec.node_name = self.node.clone();
            pod.status.phase = "Running".to_owned();
            pod.status.nominated_node_name = Str::default();
            pod.status.start_time = last.status.start_time.or(Some(bound.truncate_to_second()));
            pod.status.conditions = vec![condition("PodScheduled", "True", "", "")];
            add(bound, Some(&pod));
        }

        if let Some(deleted) = self.deleted {
            if self.preempted.is_some() {
                pod.status.conditions.push(condition(
                    "DisruptionTarget",
                    "True",
                    "PreemptionByScheduler",
                    "",
                ));
            }
            pod.metadata.deletion_timestamp = Some(deleted);
            add(deleted, Some(&pod));
        }

        if !self.exists {
            // A preemptor reports its nomination after the eviction, and has seen the victim.
            let least = if self.preempted.is_some() { StopTime::Prompt.of(last) } else { Duration::ZERO };
            let stopped = self.deleted.map(|deleted| deleted.saturating_add(stop_time.of(last).max(least)));
            add(stopped.into_iter().chain(self.gone_by).min().unwrap_or_default(), None);
        }
        versions
    }
}

/// Returns when a pod reached the state that it has in the input, to the second: the time of its binding, or else of
/// its creation.
pub(super) fn arrival(pod: &Pod) -> Option<Time> {
    let scheduled = pod.condition("PodScheduled").and_then(|condition| condition.last_transition_time);
    scheduled.max(pod.metadata.creation_timestamp)
}

pub(super) const fn just_before(time: Time) -> Time {
    Time::from_nanos(time.as_nanos().saturating_sub(1))
}

fn condition(type_: &str, status: &str, reason: &str, message: &str) -> PodCondition {
    PodCondition {
        type_: type_.to_owned(),
        status: status.to_owned(),
        reason: reason.to_owned(),
        message: message.to_owned(),
        ..PodCondition::default()
    }
}
