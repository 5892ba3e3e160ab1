//! Pods that fit, and that the scheduling queue holds back.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use schedscope_api::inventory::Inventory;
use schedscope_api::lifecycle::{LifecycleEvent, LifecycleStep};
use schedscope_api::objects::Pod;
use schedscope_api::time::format_age;
use schedscope_api::{Duration, NamespacedName, Object, ObjectStore, Str};
use schedscope_sandbox::ClusterSnapshot;
use schedscope_sandbox::trial_scheduler::TrialScheduler;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::queue::QueueName;

use super::cause::PERIODIC_RETRY;
use crate::cluster::node_outage::binding_time;
use crate::cluster::recorded::RecordedVerdict;
use crate::wording::counted;

/// The time in activeQ from which a pod counts as starved. It is three times the longest default backoff.
const MAX_TIME_IN_ACTIVE: Duration = Duration::from_secs(30);
/// The number of unschedulable pods from which starvation is suspected, if their attempts are not visible.
const MIN_SUSPECTED: usize = 10;
/// Number of recent bindings that are searched for the one that let a pod fit. Each costs a scheduling cycle.
const MAX_BINDINGS: usize = 128;

/// A pod that fits stays in unschedulablePods until the periodic flush.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SkippedRequeue {
    /// The plugins that rejected it, and whose queueing hints therefore decided. Empty if they are not known.
    plugins: BTreeSet<Str>,
    /// What let it fit, if that is known.
    since: Option<Relief>,
    /// The time since its rejection.
    waited: Duration,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Relief {
    /// The binding of this pod.
    Binding(NamespacedName),
    /// The termination of this pod, which the Pending pod had preempted.
    Victim(NamespacedName),
}

impl SkippedRequeue {
    pub(super) fn in_queue(scheduler: &Scheduler, pod: &Pod) -> Option<Self> {
        let (entry, QueueName::Unschedulable) = scheduler.queue_entry(pod.uid())? else { return None };
        let profile = scheduler.profiles().find(|profile| profile.profile_name == pod.spec.scheduler_name)?;

        // A dry run does not repeat the rejection of an extender or of a later phase.
        let plugins = &entry.unschedulable_plugins;
        let is_filter = |name: &Str| profile.plugins.filter.iter().any(|plugin| *plugin.name() == **name);
        let is_obsolete = !plugins.is_empty() && plugins.iter().all(is_filter) && !scheduler.has_extenders();

        let waited = scheduler.now().saturating_since(entry.timestamp);
        (is_obsolete && entry.gating_plugin.is_empty()).then(|| Self {
            plugins: plugins.clone(),
            since: None,
            waited,
        })
    }

    /// Looks for a change since the cluster's scheduler rejected a pod that lets the pod fit, but has not requeued it:
    /// the termination of its last victim, or the binding of another pod. `loaded` has the objects of the input.
    pub(crate) fn in_cluster(
        loaded: &Scheduler,
        inventory: &Inventory,
        pod: &NamespacedName,
    ) -> Option<Self> {
        let objects = loaded.objects();
        let pod = objects.pods.get(pod)?;
        let verdict = RecordedVerdict::of(pod, inventory)?;
        let waited = verdict.age.filter(|age| *age <= PERIODIC_RETRY)?;

        if waited > MAX_TIME_IN_ACTIVE
            && let Some(victim) = last_victim(objects, inventory, pod)
            && TrialScheduler::new(loaded).select_node(pod).is_some()
        {
            return Some(Self { plugins: BTreeSet::new(), since: Some(Relief::Victim(victim)), waited });
        }
        if !can_need_other_pods(pod) {
            return None;
        }

        let rejected = verdict.at?.truncate_to_second();
        let bound = |other: &Pod| binding_time(other, objects.node(&other.spec.node_name)?);
        let mut later: Vec<&Arc<Pod>> =
            objects.pods.values().filter(|other| bound(other) >= Some(rejected)).collect();
        later.sort_by_key(|other| std::cmp::Reverse(bound(other)));

        let (needed, plugins) = skipped_binding(loaded, pod, &later)?;
        Some(Self { plugins, since: Some(Relief::Binding(needed)), waited })
    }
}

/// Returns the last pod that `pod` has preempted, if all of them are gone.
fn last_victim(objects: &ObjectStore, inventory: &Inventory, pod: &Pod) -> Option<NamespacedName> {
    let is_victim = |event: &&LifecycleEvent| matches!(&event.step, LifecycleStep::Preempted(it) if it.preemptor_uid == *pod.uid());
    let mut victims = inventory.lifecycle.iter().filter(is_victim);

    let exists =
        |victim: &LifecycleEvent| objects.pods.get(&victim.pod).is_some_and(|it| *it.uid() == victim.uid);
    if victims.clone().any(exists) { None } else { victims.next_back().map(|victim| victim.pod.clone()) }
}

/// Finds the pod whose binding made `pod` schedulable without requeuing it, and the plugins whose queueing hints
/// skipped that event.
///
/// `later` are the pods that were bound after `pod` was rejected, newest first. They are removed from a copy of the
/// scheduler until `pod` no longer fits. `pod` is then attempted, and the last removed pod is added again to see
/// whether that requeues it.
fn skipped_binding(
    scheduler: &Scheduler,
    pod: &Arc<Pod>,
    later: &[&Arc<Pod>],
) -> Option<(NamespacedName, BTreeSet<Str>)> {
    let mut trial = TrialScheduler::new(scheduler);
    trial.select_node(pod)?;
    let needed = later.iter().copied().take(MAX_BINDINGS).find(|other| {
        trial.handle(Input::Deleted(Object::Pod(Arc::clone(other))));
        trial.select_node(pod).is_none()
    })?;

    let mut before =
        ClusterSnapshot::new(trial.scheduler(), Inventory::default(), scheduler.now()).into_reported();
    before.input(Input::Command(Command::Pop(pod.uid().clone())));
    before.step_cycle();
    before.input(Input::Added(Object::Pod(Arc::clone(needed))));

    let (entry, queue) = before.scheduler().queue_entry(pod.uid())?;
    (queue == QueueName::Unschedulable).then(|| (needed.key(), entry.unschedulable_plugins.clone()))
}

fn can_need_other_pods(pod: &Pod) -> bool {
    let affinity = pod.spec.affinity.as_ref().and_then(|affinity| affinity.pod_affinity.as_ref());
    affinity.is_some() || !pod.spec.topology_spread_constraints.is_empty()
}

impl fmt::Display for SkippedRequeue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.since {
            Some(Relief::Binding(needed)) => write!(f, "The pod has fit since {needed} was bound")?,
            Some(Relief::Victim(victim)) => write!(f, "The pod fits now that its victim {victim} is gone")?,
            None => f.write_str("The pod fits now")?,
        }

        if self.plugins.is_empty() {
            write!(f, ", but has not been retried for {}", format_age(self.waited))?;
        } else {
            let plugins = Vec::from_iter(self.plugins.iter().map(|name| &**name)).join(" or ");
            write!(f, ", but no queueing hint of {plugins} has requeued it")?;
        }

        match PERIODIC_RETRY.checked_sub(self.waited) {
            Some(left) => {
                write!(f, ". By default, the periodic flush retries it within {}", format_age(left))
            }
            None => Ok(()),
        }
    }
}

/// Unschedulable pods of higher priority return to activeQ faster than they are attempted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Starvation {
    /// The time without an attempt.
    waited: Duration,
    n_ahead: usize,
    /// One of the pods ahead, with its priority.
    example: (NamespacedName, i32),
    /// Whether the queue shows their attempts.
    is_certain: bool,
}

impl Starvation {
    pub(super) fn in_queue(scheduler: &Scheduler, pod: &Pod) -> Option<Self> {
        let (own, QueueName::Active) = scheduler.queue_entry(pod.uid())? else { return None };
        let waited = scheduler.now().saturating_since(own.timestamp);
        // A pod that has just been requeued also has an old timestamp.
        if own.attempts > 0 || waited < MAX_TIME_IN_ACTIVE {
            return None;
        }

        let starvation = Self::behind(scheduler, pod, waited, |other| {
            let entry = scheduler.queue_entry(other.uid());
            entry.is_some_and(|(entry, _)| entry.attempts > 1 && entry.timestamp > own.timestamp)
        })?;
        Some(Self { is_certain: true, ..starvation })
    }

    /// Examines a pod that the cluster's scheduler has not attempted for `waited`, although it has attempted others.
    pub(super) fn in_cluster(
        scheduler: &Scheduler,
        inventory: &Inventory,
        pod: &Pod,
        waited: Duration,
    ) -> Option<Self> {
        let shares_queue = |other: &Pod| other.spec.scheduler_name == pod.spec.scheduler_name;
        let is_rejected =
            |other: &Pod| shares_queue(other) && RecordedVerdict::of(other, inventory).is_some();
        let starvation =
            Self::behind(scheduler, pod, waited, is_rejected).filter(|it| it.n_ahead >= MIN_SUSPECTED)?;

        // A pod that is behind this one in the queue would starve too.
        let is_overtaken = scheduler.objects().pods.values().any(|other| {
            other.priority() <= pod.priority()
                && other.metadata.creation_timestamp > pod.metadata.creation_timestamp
                && (is_rejected(other) || shares_queue(other) && other.is_assigned())
        });
        (!is_overtaken).then_some(starvation)
    }

    fn behind(
        scheduler: &Scheduler,
        pod: &Pod,
        waited: Duration,
        is_retried: impl Fn(&Pod) -> bool,
    ) -> Option<Self> {
        let pending = scheduler.objects().pods.unassigned().values();
        let mut ahead = pending.filter(|other| other.priority() > pod.priority() && is_retried(other));

        let first = ahead.next()?;
        Some(Self {
            waited,
            n_ahead: 1 + ahead.count(),
            example: (first.key(), first.priority()),
            is_certain: false,
        })
    }
}

impl fmt::Display for Starvation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (example, priority) = &self.example;
        write!(
            f,
            "The pod fits, but has had no attempt for {}. The cycles {}go to {} of higher priority, such as {example} (priority {priority})",
            format_age(self.waited),
            if self.is_certain { "" } else { "probably " },
            counted(self.n_ahead, "unschedulable pod"),
        )
    }
}
