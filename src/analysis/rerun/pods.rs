//! The life of each recorded pod, and which pods a controller created because of another.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::{Index, IndexMut};
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{Duration, Str, Time};
use schedscope_sandbox::controllers::pod_replacement::{
    EvictionOutcome, eviction_outcome, is_controlled_by, is_stateful,
};
use schedscope_sandbox::controllers::{simulated_run_time, simulated_stop_time};
use schedscope_sandbox::store::grace_period;

use super::moment::Moment;

/// A controller reacts to a completed pod within this time. A later pod has another cause.
const MAX_SUCCESSOR_DELAY: Duration = Duration::from_secs(5);
/// The longest backoff of a Job, which counts a disrupted pod as a failure.
const MAX_REPLACEMENT_DELAY: Duration = Duration::from_secs(6 * 60);

/// The position of a pod among the recorded ones, which are in the order of their creation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PodId(usize);

/// Who bound a pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Binder {
    /// The recorded scheduler, or the cluster's scheduler that it observed.
    Scheduler,
    /// A scheduler for which the recording has no profile.
    OtherScheduler,
    /// A user or a controller.
    Client,
}

#[derive(Debug)]
pub(super) struct Binding {
    pub moment: Moment,
    pub node: Str,
    pub by: Binder,
}

/// Why a pod stopped running or waiting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Departure {
    Completed,
    Deleted,
    Preempted,
    /// Its node was drained or lost.
    Evicted,
}

/// What the recording shows about one pod.
#[derive(Debug)]
pub(super) struct RecordedPod {
    pub initial: Arc<Pod>,
    pub created: Moment,
    pub binding: Option<Binding>,
    /// The pod after each change by a client.
    pub edits: Vec<(Moment, Arc<Pod>)>,
    /// The pod after each report of its kubelet.
    pub statuses: Vec<(Moment, Arc<Pod>)>,
    /// The start of its termination, or its removal if it had none.
    pub departure: Option<(Moment, Departure)>,
    pub removed: Option<Moment>,
    /// The first pod in this pod's chain of replacements. A rerun may disrupt fewer or more pods than the recording, so
    /// it treats the whole chain as one replica.
    pub replica: PodId,
    /// The pod that its controller created because this one was disrupted or had completed.
    pub next: Option<PodId>,
    /// Whether it is the next pod of another.
    pub has_predecessor: bool,
}

impl RecordedPod {
    /// Returns the moment from which its run counts.
    pub fn start(&self) -> Moment {
        self.binding.as_ref().map_or(self.created, |binding| binding.moment)
    }

    pub fn has_departed_as(&self, departure: Departure) -> bool {
        self.departure.is_some_and(|(_, own)| own == departure)
    }

    pub fn is_disrupted(&self) -> bool {
        self.has_departed_as(Departure::Preempted) || self.has_departed_as(Departure::Evicted)
    }

    /// Whether it left its node without a termination.
    pub fn was_removed_at_once(&self) -> bool {
        self.binding.is_some() && self.removed.is_some() && self.stop_time().is_none()
    }

    /// Returns the moment from which the pod's controller can create a replacement. A StatefulSet reuses the name, so
    /// it must wait until the pod is removed.
    pub fn vacancy(&self) -> Option<Moment> {
        if is_stateful(&self.initial) { self.removed } else { self.departure.map(|(moment, _)| moment) }
    }

    /// Returns the time from its binding until its kubelet started it, if the recording has both.
    fn start_delay(&self) -> Option<Duration> {
        let (running, _) = self.statuses.iter().find(|(_, pod)| pod.status.phase == "Running")?;
        (self.initial.status.phase != "Running").then(|| running.since(self.start()))
    }

    /// Returns the time that it took to stop, if it was terminated on a node.
    fn stop_time(&self) -> Option<Duration> {
        let (departed, _) = self.departure?;
        let removed = self.removed?;
        (self.binding.is_some() && removed != departed).then(|| removed.since(departed))
    }
}

/// The pods of a recording.
#[derive(Debug, Default)]
pub(super) struct RecordedPods {
    pods: Vec<RecordedPod>,
    end: Time,
    /// The median time from a binding to the start. Set only if the recording has the kubelets of a sandbox.
    simulated_start_delay: Option<Duration>,
    /// The median time to stop. Set only if the recording is of a real cluster.
    observed_stop_time: Option<Duration>,
    has_completions: bool,
}

impl RecordedPods {
    pub fn push(&mut self, created: Moment, initial: Arc<Pod>) -> PodId {
        let id = PodId(self.pods.len());
        self.pods.push(RecordedPod {
            initial,
            created,
            binding: None,
            edits: Vec::new(),
            statuses: Vec::new(),
            departure: None,
            removed: None,
            replica: id,
            next: None,
            has_predecessor: false,
        });
        id
    }

    pub fn iter(&self) -> impl Iterator<Item = (PodId, &RecordedPod)> {
        self.pods.iter().enumerate().map(|(index, pod)| (PodId(index), pod))
    }

    /// Completes the pods of a recording that ends at `end`. `changes` are the times at which a user changed the cluster.
    pub fn finish(&mut self, end: Time, changes: &BTreeSet<Time>, is_observed: bool) {
        // A deletion without a grace period looks like a completion, apart from the user's command.
        for (moment, departure) in self.pods.iter_mut().filter_map(|pod| pod.departure.as_mut()) {
            if *departure == Departure::Completed && changes.contains(&moment.at) {
                *departure = Departure::Deleted;
            }
        }

        self.end = end;
        self.has_completions = self.pods.iter().any(|pod| pod.has_departed_as(Departure::Completed));
        if is_observed {
            self.observed_stop_time = median(self.pods.iter().filter_map(RecordedPod::stop_time).collect());
        } else {
            self.simulated_start_delay =
                median(self.pods.iter().filter_map(RecordedPod::start_delay).collect());
        }

        self.link();
    }

    /// Links each new pod to the earlier pod of the same controller that it replaces.
    ///
    /// No API field records that. The pods of a controller are interchangeable, so a new pod is matched with the oldest
    /// one that ended shortly before it was created. In a StatefulSet, the names must also be equal.
    fn link(&mut self) {
        let mut vacancies: BTreeMap<(Str, Str), Vec<(Moment, PodId)>> = BTreeMap::new();
        for (index, pod) in self.pods.iter().enumerate() {
            if let Some(group) = replica_group(&pod.initial)
                && let Some(vacancy) = pod.vacancy()
                && !pod.has_departed_as(Departure::Deleted)
            {
                vacancies.entry(group).or_default().push((vacancy, PodId(index)));
            }
        }
        let sorted = |mut list: Vec<_>| {
            list.sort_unstable();
            VecDeque::from(list)
        };
        let mut vacancies: BTreeMap<_, _> =
            vacancies.into_iter().map(|(group, list)| (group, sorted(list))).collect();

        for id in (0..self.pods.len()).map(PodId) {
            let created = self[id].created;
            let Some(open) = replica_group(&self[id].initial).and_then(|group| vacancies.get_mut(&group))
            else {
                continue;
            };

            while let Some((vacancy, earlier)) = open.pop_front_if(|(vacancy, _)| *vacancy < created) {
                let is_replacement = self[earlier].is_disrupted();
                let max_delay = if is_replacement { MAX_REPLACEMENT_DELAY } else { MAX_SUCCESSOR_DELAY };
                if created.since(vacancy) > max_delay {
                    continue;
                }

                self[earlier].next = Some(id);
                if is_replacement {
                    self[id].replica = self[earlier].replica;
                }
                self[id].has_predecessor = true;
                break;
            }
        }
    }

    /// Returns the number of pods that a Job created after one of its pods had ended, but too late to count as its next.
    pub fn n_job_retries(&self) -> usize {
        let mut first_ends: BTreeMap<(Str, Str), Moment> = BTreeMap::new();
        let mut n_retries = 0;
        for pod in self.pods.iter().filter(|pod| is_controlled_by(&pod.initial, "Job")) {
            let Some(job) = replica_group(&pod.initial) else { continue };
            let is_late = first_ends.get(&job).is_some_and(|end| *end < pod.created);
            n_retries += usize::from(is_late && !pod.has_predecessor);

            if let Some((end, Departure::Completed)) = pod.departure {
                first_ends.entry(job).and_modify(|first| *first = end.min(*first)).or_insert(end);
            }
        }
        n_retries
    }

    /// Returns the last of the pods that have replaced a pod, or the pod itself.
    pub fn last_replacement(&self, mut id: PodId) -> &RecordedPod {
        while let Some(next) = self[id].next
            && self[id].is_disrupted()
        {
            id = next;
        }
        &self[id]
    }

    /// Returns the time that the recording shows a pod to run, whether it then completed or not.
    pub fn time_shown(&self, id: PodId) -> Duration {
        let pod = &self[id];
        let until = pod.departure.map_or(self.end, |(moment, _)| moment.at);
        pod.binding.as_ref().map_or(Duration::ZERO, |binding| until.saturating_since(binding.moment.at))
    }

    /// Returns when a pod completes if it is bound as recorded and is left to run, or `None` if that is unknown.
    pub fn completion(&self, id: PodId) -> Option<Moment> {
        let pod = &self[id];
        if let Some((moment, Departure::Completed)) = pod.departure {
            return Some(moment);
        }

        // It would have taken as long as its replacement, or as its `run-time` annotation states.
        let last = self.last_replacement(id);
        let run_time = match last.departure {
            Some((moment, Departure::Completed)) => moment.since(last.start()),
            _ if is_service(&pod.initial) => return None,
            _ => {
                let typical_delay = self.simulated_start_delay?;
                simulated_run_time(&pod.initial)?.saturating_add(pod.start_delay().unwrap_or(typical_delay))
            }
        };
        (run_time > self.time_shown(id)).then(|| pod.start().later_by(run_time))
    }

    /// Whether a pod may be of a kind that ends by itself. A recording does not have its `restartPolicy`.
    pub fn can_complete(&self, id: PodId) -> bool {
        let pod = &self[id].initial;
        is_controlled_by(pod, "Job") || self.has_completions && !is_service(pod)
    }

    /// Returns when a pod is gone if its termination starts at `now`, or `None` if it is stuck.
    pub fn removal(&self, id: PodId, terminating: &Pod, now: Moment) -> Option<Moment> {
        let pod = &self[id];
        if let Some(((departed, _), removed)) = pod.departure.zip(pod.removed)
            && pod.stop_time().is_some()
        {
            return Some(removed.after(departed, now.at));
        }

        let grace = grace_period(terminating);
        let simulated = self.simulated_start_delay.map(|_| simulated_stop_time(&pod.initial));
        let time = simulated.or(self.observed_stop_time).map_or(grace, |time| time.min(grace));

        let is_stuck = pod.removed.is_none()
            && pod.departure.is_some_and(|(moment, _)| self.end.saturating_since(moment.at) > time);
        (!is_stuck).then(|| now.later_by(time))
    }
}

impl Index<PodId> for RecordedPods {
    type Output = RecordedPod;

    fn index(&self, id: PodId) -> &RecordedPod {
        &self.pods[id.0]
    }
}

impl IndexMut<PodId> for RecordedPods {
    fn index_mut(&mut self, id: PodId) -> &mut RecordedPod {
        &mut self.pods[id.0]
    }
}

/// Whether the pod's controller only accepts containers that are always restarted.
fn is_service(pod: &Pod) -> bool {
    pod.is_static()
        || ["ReplicaSet", "StatefulSet", "DaemonSet"].iter().any(|kind| is_controlled_by(pod, kind))
}

/// Returns what the pods that can take each other's place have in common: the controller, and in a StatefulSet the name.
fn replica_group(pod: &Pod) -> Option<(Str, Str)> {
    let owner = pod.metadata.controller()?;
    if eviction_outcome(pod) != EvictionOutcome::Recreated {
        return None;
    }

    let controller = format!("{}/{}/{}", owner.kind, pod.metadata.namespace, owner.name);
    let name = if is_stateful(pod) { pod.metadata.name.clone() } else { Str::default() };
    Some((controller.into(), name))
}

pub(super) fn median(mut times: Vec<Duration>) -> Option<Duration> {
    times.sort_unstable();
    times.get(times.len() / 2).copied()
}
