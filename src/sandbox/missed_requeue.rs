//! Pods that fit but stay in unschedulablePods, because no queueing hint moved them.
//!
//! Only the periodic flush retries such a pod, after `--pod-max-in-unschedulable-pods-duration`. A simulation that
//! ended earlier would report it as Pending for good.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::time::human_duration;
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Duration, Kind, NamespacedName, Object, Str, Time, Uid};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::framework::QueuedPodInfo;
use schedscope_scheduler::input::Input;
use schedscope_scheduler::plugins::names;
use schedscope_scheduler::queue::QueueName;

use crate::trial_scheduler::TrialScheduler;

/// The filters that accept a node that they have rejected only after it has changed or has lost a pod.
pub(crate) const LOCAL_FILTERS: [&str; 6] = [
    names::NODE_AFFINITY,
    names::NODE_NAME,
    names::NODE_PORTS,
    names::NODE_RESOURCES_FIT,
    names::NODE_UNSCHEDULABLE,
    names::TAINT_TOLERATION,
];
/// The filters for volumes and devices. The binding of another pod does not make them accept a node either.
const CLAIM_FILTERS: [&str; 5] = [
    names::DYNAMIC_RESOURCES,
    names::NODE_VOLUME_LIMITS,
    names::VOLUME_BINDING,
    names::VOLUME_RESTRICTIONS,
    names::VOLUME_ZONE,
];
/// Number of recent changes that are searched for the one that let a pod fit. Each costs a scheduling cycle.
const MAX_CHANGES: usize = 128;

/// When the scheduler last saw a change that can let a rejected pod fit.
///
/// A pod that was rejected after that needs no other attempt. That also ends the wait for a pod that fits in a dry run,
/// and that an extender or a Permit plugin rejects every time.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LastChange {
    any: Time,
    other_than_binding: Time,
}

impl LastChange {
    pub const fn at(time: Time) -> Self {
        Self { any: time, other_than_binding: time }
    }

    pub fn observe(&mut self, event: &WatchEvent, now: Time) {
        if !concerns_other_pods(event) {
            return;
        }
        self.any = now;

        let only_takes_room =
            matches!(event, WatchEvent::Modified { old: Object::Pod(old), .. } if !holds_room(old));
        if !only_takes_room {
            self.other_than_binding = now;
        }
    }

    /// Returns whether the next flush moves a pod that fits.
    pub fn awaits_flush(self, scheduler: &Scheduler) -> bool {
        let pending = scheduler.objects().pods.unassigned().values();
        let mut outdated: Vec<&Arc<Pod>> =
            pending.filter(|pod| self.is_after_rejection(scheduler, pod)).collect();
        if outdated.is_empty() {
            return false;
        }

        // Replicas have adjacent names.
        outdated.dedup_by(|a, b| {
            a.metadata.namespace == b.metadata.namespace
                && a.metadata.labels == b.metadata.labels
                && a.spec == b.spec
        });
        let mut trial = TrialScheduler::new(scheduler);
        outdated.into_iter().any(|pod| trial.select_node(pod).is_some())
    }

    fn is_after_rejection(self, scheduler: &Scheduler, pod: &Pod) -> bool {
        let Some((entry, QueueName::Unschedulable)) = scheduler.queue_entry(pod.uid()) else { return false };
        let is_unaided = |name: &Str| LOCAL_FILTERS.contains(&&**name) || CLAIM_FILTERS.contains(&&**name);
        let changed = if entry.unschedulable_plugins.iter().all(is_unaided) {
            self.other_than_binding
        } else {
            self.any
        };
        entry.gating_plugin.is_empty() && entry.timestamp < changed
    }
}

fn holds_room(pod: &Pod) -> bool {
    pod.is_assigned() || !pod.status.nominated_node_name.is_empty()
}

/// Whether an event is more than the arrival or the failed attempt of a Pending pod.
fn concerns_other_pods(event: &WatchEvent) -> bool {
    match event {
        WatchEvent::Added(Object::Pod(pod)) => pod.is_assigned(),
        WatchEvent::Modified { old: Object::Pod(old), new: Object::Pod(new) } => {
            new.is_assigned() || old.spec != new.spec || old.metadata.labels != new.metadata.labels
        }
        _ => {
            !matches!(event.object().kind(), Kind::PodGroup | Kind::PodDisruptionBudget | Kind::ResourceQuota)
        }
    }
}

/// Whether an event is about a Pending pod that has or had a nominated node.
fn concerns_nomination(event: &WatchEvent) -> bool {
    let is_nominated =
        |object: &Object| matches!(object, Object::Pod(pod) if !pod.status.nominated_node_name.is_empty());
    is_nominated(event.object()) || matches!(event, WatchEvent::Modified { old, .. } if is_nominated(old))
}

/// Pods that only the periodic flush got scheduled. `Display` gives full sentences, which are not sanitized.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MissedRequeue {
    /// The first of the pods. The other fields are about this one.
    pub pod: NamespacedName,
    /// The number of further pods.
    pub n_others: usize,
    /// The time from its rejection until the flush.
    pub delay: Duration,
    /// The plugins that rejected it, and whose queueing hints therefore decided.
    pub plugins: BTreeSet<Str>,
    /// The change that let it fit, unless that was before the run or too many changes ago.
    pub skipped: Option<SkippedEvent>,
}

/// A watch event that did not requeue a pod. `Display` gives a phrase such as `the binding of Pod shop/db-0`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SkippedEvent {
    action: &'static str,
    kind: Kind,
    key: NamespacedName,
}

impl SkippedEvent {
    /// Describes an event, and returns the input that undoes it.
    fn with_undo(event: &WatchEvent) -> (Self, Input) {
        let (action, undo) = match event.clone() {
            WatchEvent::Added(object) => ("creation", Input::Deleted(object)),
            WatchEvent::Deleted(object) => ("deletion", Input::Added(object)),
            WatchEvent::Modified { old: Object::Pod(old), new: Object::Pod(new) }
                if !old.is_assigned() && new.is_assigned() =>
            {
                ("binding", Input::Deleted(Object::Pod(new)))
            }
            WatchEvent::Modified { old, new } => ("update", Input::Updated { old: new, new: old }),
        };
        (Self { action, kind: event.object().kind(), key: event.object().key() }, undo)
    }
}

impl fmt::Display for SkippedEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the {} of {} {}", self.action, self.kind, self.key)
    }
}

impl fmt::Display for MissedRequeue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let delay = human_duration(Duration::from_secs(self.delay.as_secs()));
        write!(f, "Pod {} waits {delay} for the scheduler's periodic retry", self.pod)?;
        if self.n_others > 0 {
            write!(f, ", like {} more", self.n_others)?;
        }

        let plugins = Vec::from_iter(self.plugins.iter().map(|name| &**name)).join(" or ");
        match &self.skipped {
            Some(event) => {
                write!(f, ". It fits after {event}, but no queueing hint of {plugins} requeues it.")
            }
            None => f.write_str(". The change that lets it fit does not requeue it."),
        }
    }
}

/// The state just after a flush.
#[derive(Clone, Debug)]
struct Flush {
    at: Time,
    /// A copy of the scheduler. That of an earlier flush is reused if nothing that affects filtering has changed since.
    scheduler: Scheduler,
    changes: VecDeque<WatchEvent>,
}

/// Follows a run, to find the pods that are bound in the attempt after a flush.
#[derive(Debug, Default)]
pub struct FlushObserver {
    /// The most recent changes, oldest first.
    changes: VecDeque<WatchEvent>,
    n_unschedulable: usize,
    last_flush: Option<Flush>,
    has_changed_since_flush: bool,
    /// The pods that the last flush has moved, unless they have failed again.
    flushed: BTreeMap<Uid, QueuedPodInfo>,
    first_bound: Option<(QueuedPodInfo, Flush)>,
    n_bound: usize,
}

impl FlushObserver {
    /// Starts to follow a scheduler.
    pub fn new(scheduler: &Scheduler) -> Self {
        Self { n_unschedulable: scheduler.queue_len(QueueName::Unschedulable), ..Self::default() }
    }

    /// Takes the state after each step of the run, and the step's watch events.
    pub fn observe(&mut self, scheduler: &Scheduler, events: &[WatchEvent]) {
        self.has_changed_since_flush |=
            events.iter().any(|it| concerns_other_pods(it) || concerns_nomination(it));
        for event in events.iter().filter(|event| concerns_other_pods(event)) {
            if self.changes.len() == MAX_CHANGES {
                self.changes.pop_front();
            }
            self.changes.push_back(event.clone());

            if let Object::Pod(pod) = event.object()
                && pod.is_assigned()
                && let Some(entry) = self.flushed.remove(pod.uid())
            {
                self.n_bound += 1;
                if self.first_bound.is_none() {
                    self.first_bound = self.last_flush.clone().map(|flush| (entry, flush));
                }
            }
        }

        let n_unschedulable = scheduler.queue_len(QueueName::Unschedulable);
        if n_unschedulable < std::mem::replace(&mut self.n_unschedulable, n_unschedulable) {
            self.observe_moves(scheduler);
        }
    }

    fn observe_moves(&mut self, scheduler: &Scheduler) {
        let mut is_flush = false;
        for pod in scheduler.objects().pods.unassigned().values() {
            let Some((entry, queue)) = scheduler.queue_entry(pod.uid()) else { continue };
            if entry.was_flushed_from_unschedulable && queue != QueueName::Unschedulable {
                let earlier = self.flushed.insert(pod.uid().clone(), entry.clone());
                is_flush |= earlier.is_none_or(|it| it.attempts != entry.attempts);
            } else {
                self.flushed.remove(pod.uid());
            }
        }

        if !is_flush || self.first_bound.is_some() {
            return;
        }

        // A pod that never fits is flushed hundreds of times a day, so the copy is made only if it would differ.
        let at = scheduler.now();
        match &mut self.last_flush {
            Some(flush) if !self.has_changed_since_flush => flush.at = at,
            flush => {
                let mut scheduler = scheduler.clone();
                // The original would have to copy a shared log before its next entry.
                scheduler.clear_event_logs();
                *flush = Some(Flush { at, scheduler, changes: self.changes.clone() });
            }
        }
        self.has_changed_since_flush = false;
    }

    /// Returns the pods that needed a flush, if any did. It undoes the recent changes until the first no longer fits.
    pub fn missed_requeue(&self) -> Option<MissedRequeue> {
        let (entry, flush) = self.first_bound.as_ref()?;
        let pod = &entry.pod_info.pod;

        let mut trial = TrialScheduler::new(&flush.scheduler);
        let skipped = trial.select_node(pod).and_then(|_| {
            flush.changes.iter().rev().map(SkippedEvent::with_undo).find_map(|(event, undo)| {
                trial.handle(undo);
                trial.select_node(pod).is_none().then_some(event)
            })
        });

        Some(MissedRequeue {
            pod: pod.key(),
            n_others: self.n_bound - 1,
            delay: flush.at.saturating_since(entry.timestamp),
            plugins: entry.unschedulable_plugins.clone(),
            skipped,
        })
    }
}
