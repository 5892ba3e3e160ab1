//! How long pods take to become ready and to stop, as far as the input shows that.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use schedscope_api::inventory::Inventory;
use schedscope_api::objects::{Container, Pod, PodReadiness};
use schedscope_api::workload_name::{WorkloadName, apparent_owner};
use schedscope_api::{Duration, NamespacedName, ObjectStore, Time};
use schedscope_scheduler::framework::pod_resources::is_sidecar;

/// A pod that became ready later than this, beyond its probes' delays, had probably been ready before.
const MAX_START: Duration = Duration::from_secs(30 * 60);
/// How much longer than expected a pod can take before it counts as stuck.
const MAX_OVERRUN: Duration = Duration::from_secs(2 * 60);
/// The time within which a kubelet reports a pod that it has accepted.
const FIRST_STATUS: Duration = Duration::from_secs(5);
/// A longer delay in a spec counts as this long, so that it cannot overflow the simulated clock.
const MAX_DELAY: Duration = Duration::from_secs(7 * 24 * 3600);
/// Maximum number of replicas that are compared.
const MAX_SAMPLES: usize = 20;
/// A generated name keeps at least this much of its workload's name.
const MAX_PREFIX_LEN: usize = 47;

/// The time from a pod's binding until it is ready.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StartTime {
    /// Its workload's replicas show that it takes about this long.
    Estimated(Duration),
    /// Only the delays in its spec are known, which add up to this.
    AtLeast(Duration),
}

impl StartTime {
    pub(crate) const fn duration(self) -> Duration {
        let (Self::Estimated(duration) | Self::AtLeast(duration)) = self;
        duration
    }
}

/// What the pods show about their starts when a prediction begins. All of its runs share this.
#[derive(Debug)]
pub(crate) struct StartTimes {
    objects: ObjectStore,
    inventory: Arc<Inventory>,
    fastest: Mutex<BTreeMap<WorkloadName, Option<Duration>>>,
}

impl StartTimes {
    pub(crate) fn new(objects: ObjectStore, inventory: Arc<Inventory>) -> Self {
        Self { objects, inventory, fastest: Mutex::default() }
    }

    /// Returns the start time of a pod, which need not exist.
    pub fn of(&self, pod: &Pod) -> StartTime {
        let mut fastest = self.fastest.lock().unwrap_or_else(PoisonError::into_inner);
        let observed = *fastest.entry(apparent_owner(pod)).or_insert_with_key(|it| self.fastest_replica(it));

        let minimum = min_start_time(pod);
        observed.map_or(StartTime::AtLeast(minimum), |it| StartTime::Estimated(it.max(minimum)))
    }

    /// Returns the shortest observed start time among a workload's replicas. The Ready condition records only its last
    /// transition, so a replica that became unready and recovered appears to have started more slowly.
    fn fastest_replica(&self, workload: &WorkloadName) -> Option<Duration> {
        let NamespacedName { namespace, name } = &workload.key;
        let prefix = name.get(..MAX_PREFIX_LEN).unwrap_or(name);
        let following = self.objects.pods.range(NamespacedName::new(namespace.clone(), prefix)..);
        let named =
            following.take_while(|(key, _)| key.namespace == *namespace && key.name.starts_with(prefix));

        let starts = named.filter_map(|(_, pod)| Some((pod, self.observed_start(pod)?)));
        starts
            .filter(|(pod, _)| apparent_owner(pod) == *workload)
            .take(MAX_SAMPLES)
            .map(|(_, time)| time)
            .min()
    }

    fn observed_start(&self, pod: &Pod) -> Option<Duration> {
        let scheduled = true_since(pod, "PodScheduled")?;
        let time = true_since(pod, "Ready")?.saturating_since(scheduled);
        let is_plausible = pod.status.phase == "Running" && time <= MAX_START + min_start_time(pod);
        (is_plausible && self.is_undisturbed(pod, scheduled)).then_some(time)
    }

    /// Whether no container has restarted, and the pod's node has been ready ever since it was `scheduled`.
    fn is_undisturbed(&self, pod: &Pod, scheduled: Time) -> bool {
        let node = self.objects.node(&pod.spec.node_name);
        let node_ready = node.and_then(|it| it.status.conditions.iter().find(|it| it.type_ == "Ready"));
        node_ready.is_none_or(|it| it.status == "True" && it.last_transition_time <= Some(scheduled))
            && self.inventory.pod_columns.get(&pod.key()).is_none_or(|it| it.restarts == 0)
    }

    /// Returns the bound pods that are starting and show no error, each with the time that it still takes. A pod can
    /// occur twice.
    pub(crate) fn starting_pods(&self) -> impl Iterator<Item = (&Arc<Pod>, Duration)> {
        let keys = self.inventory.pod_columns.keys().chain(self.inventory.pending_pods.keys());
        keys.filter_map(|key| self.objects.pods.get(key)).filter_map(|pod| Some((pod, self.time_left(pod)?)))
    }

    fn time_left(&self, pod: &Pod) -> Option<Duration> {
        let scheduled = true_since(pod, "PodScheduled")?;
        if pod.readiness() == PodReadiness::Ready
            || pod.is_terminating()
            || !self.is_undisturbed(pod, scheduled)
        {
            return None;
        }

        let is_progressing = match self.inventory.pod_columns.get(&pod.key()) {
            Some(columns) => is_progress(&columns.status),
            None => self.inventory.pending_pod(pod).is_some(),
        };
        let has_failed = pod.status.phase == "Pending"
            && self.inventory.failure_events_of("Pod", &pod.metadata).next().is_some();

        // A kubelet sets the condition with the pod's first status, so a later transition is from true.
        let unready_since =
            pod.condition("Ready").and_then(|it| it.last_transition_time).unwrap_or(scheduled);
        let was_ready =
            unready_since.saturating_since(pod.status.start_time.unwrap_or(scheduled)) > FIRST_STATUS;

        // The later a pod already is, the longer it is likely to take.
        let age = self.inventory.captured_at?.saturating_since(scheduled);
        let expected = self.of(pod).duration();
        (is_progressing && !has_failed && !was_ready && age < expected + MAX_OVERRUN)
            .then(|| expected.abs_diff(age))
    }
}

/// Whether a value of STATUS in `kubectl get pods` is a step of a normal start, as `Init:1/2` is.
pub fn is_progress(status: &str) -> bool {
    matches!(status, "Pending" | "ContainerCreating" | "PodInitializing" | "Running")
        || status.strip_prefix("Init:").is_some_and(|rest| rest.contains('/'))
}

fn true_since(pod: &Pod, condition: &str) -> Option<Time> {
    pod.condition(condition).filter(|it| it.status == "True")?.last_transition_time
}

fn seconds(number: impl Into<i64>) -> Duration {
    Duration::from_secs(u64::try_from(number.into()).unwrap_or(0)).min(MAX_DELAY)
}

/// Returns the time before which the delays of probes and hooks keep a pod from becoming ready.
///
/// The delays of a container's probes all count from its start. A sidecar's startup probe holds up the next container.
pub fn min_start_time(pod: &Pod) -> Duration {
    let started = |it: &Container| {
        seconds(it.startup_probe.initial_delay_seconds).max(seconds(it.lifecycle.post_start.sleep.seconds))
    };
    let ready = |it: &Container| started(it).max(seconds(it.readiness_probe.initial_delay_seconds));

    let mut next_start = Duration::ZERO;
    let mut latest = Duration::ZERO;
    for sidecar in pod.spec.init_containers.iter().filter(|it| is_sidecar(it)) {
        latest = latest.max(next_start + ready(sidecar));
        next_start += started(sidecar);
    }
    pod.spec.containers.iter().map(|it| next_start + ready(it)).fold(latest, Duration::max).min(MAX_DELAY)
}

/// Returns the longest `sleep` in the preStop hooks of a pod, which all run at once.
pub(crate) fn min_stop_time(pod: &Pod) -> Duration {
    let containers = pod.spec.init_containers.iter().chain(&pod.spec.containers);
    containers.map(|it| seconds(it.lifecycle.pre_stop.sleep.seconds)).max().unwrap_or_default()
}
