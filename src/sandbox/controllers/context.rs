//! The interface between a controller and the loop that runs it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::objects::{Labels, Pod};
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Duration, NamespacedName, Rng, Str, Time, Uid};

use super::event_log::{ControllerEventLog, EventMessage};
use super::kubelet_admission::KubeletAdmission;
use super::manager::workloads::job_failure::JobFailure;
use super::manager::workloads::ownership::WorkloadKey;
use super::manager::workloads::store::WorkloadStore;
use super::manager::{ControllerKind, ControllerSettings};
use super::pod_index::PodIndex;
use super::pod_replacement::{EvictionOutcome, eviction_outcome, is_stateful};
use super::settled::SettledObjects;
use super::timers::{Timer, Timers};
use crate::store::SandboxApi;

/// A simulated controller.
///
/// Every running controller receives every watch event, work item and timer, and ignores those that do not
/// concern it. Reconciliation is idempotent: if nothing needs to change, nothing is written.
pub(super) trait Controller {
    /// Updates caches and queues work for a watch event. Must not write to the API.
    fn observe(&mut self, _cx: &mut ControllerContext<'_>, _event: &WatchEvent) {}

    /// Moves the object of a work item toward its desired state.
    fn reconcile(&mut self, cx: &mut ControllerContext<'_>, item: &Item);

    /// Handles a timer that has fired.
    fn on_timer(&mut self, _cx: &mut ControllerContext<'_>, _timer: &Timer) {}
}

/// An item of the work queue. Items are reconciled in the order of the variants, then of their keys.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Item {
    /// The ResourceSlices of a node.
    Devices(Str),
    /// The claims that a pod's spec requires.
    PodClaims(NamespacedName),
    Volume(NamespacedName),
    VolumeClaim(NamespacedName),
    ResourceClaim(NamespacedName),
    /// The claims in a namespace that the deleted pod with this UID owned.
    OrphanedClaims(Str, Uid),
    Node(Str),
    Pod(NamespacedName),
    /// The taint-based eviction of a pod.
    Eviction(NamespacedName),
    /// The owners and budgets of a pod that has changed.
    Owner(NamespacedName),
    /// The budgets of a namespace that cover, or have covered, a pod with these labels.
    CoveringBudgets(Str, Labels),
    Workload(WorkloadKey),
    Budget(NamespacedName),
    /// The deleted pods that need a replacement.
    Replacements,
    /// The drains that are retried on watch events.
    Drains,
}

/// The state that the controllers share.
#[derive(Clone, Debug)]
pub(super) struct SharedState {
    pub settings: ControllerSettings,
    pub event_log: ControllerEventLog,
    pub queue: BTreeSet<Item>,
    pub timers: Timers,
    pub workloads: WorkloadStore,
    pub settled: SettledObjects,
    pub has_manager: bool,
    pub resumed: BTreeSet<WorkloadKey>,
    pub failed_jobs: BTreeMap<NamespacedName, JobFailure>,
    pub admission: KubeletAdmission,
    rng: Rng,
    pods_by_node: PodIndex,
    restarts: BTreeMap<NamespacedName, u32>,
    to_replace: BTreeSet<Uid>,
}

impl SharedState {
    pub fn new(seed: u64) -> Self {
        Self {
            settings: ControllerSettings::default(),
            event_log: ControllerEventLog::default(),
            queue: BTreeSet::new(),
            timers: Timers::default(),
            workloads: WorkloadStore::default(),
            settled: SettledObjects::default(),
            has_manager: false,
            resumed: BTreeSet::new(),
            failed_jobs: BTreeMap::new(),
            admission: KubeletAdmission::default(),
            // Use a different random stream than the scheduler's tie-breaking and the provisioner.
            rng: Rng::new(seed ^ 0x6c69_7669_6e67),
            pods_by_node: PodIndex::default(),
            restarts: BTreeMap::new(),
            to_replace: BTreeSet::new(),
        }
    }

    pub fn context<'a>(&'a mut self, api: &'a mut SandboxApi, now: Time) -> ControllerContext<'a> {
        ControllerContext {
            api,
            now,
            settings: &mut self.settings,
            event_log: &mut self.event_log,
            queue: &mut self.queue,
            timers: &mut self.timers,
            workloads: &mut self.workloads,
            settled: &mut self.settled,
            has_manager: self.has_manager,
            resumed: &mut self.resumed,
            failed_jobs: &mut self.failed_jobs,
            admission: &mut self.admission,
            rng: &mut self.rng,
            pods_by_node: &mut self.pods_by_node,
            restarts: &mut self.restarts,
            to_replace: &mut self.to_replace,
        }
    }
}

/// Everything that a controller can read and change besides its own state.
pub(crate) struct ControllerContext<'a> {
    pub api: &'a mut SandboxApi,
    pub now: Time,
    pub settings: &'a mut ControllerSettings,
    event_log: &'a mut ControllerEventLog,
    pub queue: &'a mut BTreeSet<Item>,
    pub timers: &'a mut Timers,
    pub workloads: &'a mut WorkloadStore,
    pub settled: &'a mut SettledObjects,
    /// Whether the optional controllers run. Without them no pod ever finishes, so the schedules and deadlines
    /// of workloads do not apply.
    pub has_manager: bool,
    /// The workloads whose controllers a prediction has started.
    pub resumed: &'a mut BTreeSet<WorkloadKey>,
    /// The Jobs that have failed during a prediction.
    pub failed_jobs: &'a mut BTreeMap<NamespacedName, JobFailure>,
    pub admission: &'a mut KubeletAdmission,
    pub rng: &'a mut Rng,
    /// Maintained by the kubelets, so it is empty unless the optional controllers run.
    pub pods_by_node: &'a mut PodIndex,
    /// Container restart counts, for the pods that have restarted.
    pub restarts: &'a mut BTreeMap<NamespacedName, u32>,
    /// UIDs of the pods to replace when they are deleted.
    pub to_replace: &'a mut BTreeSet<Uid>,
}

impl ControllerContext<'_> {
    /// Logs an event about the object of this kind and key.
    pub(crate) fn log_event(
        &mut self,
        controller: &'static str,
        kind: &'static str,
        key: &NamespacedName,
        event: EventMessage,
    ) {
        self.event_log.add(self.now, controller, kind, key, event);
    }

    pub(crate) fn log_node_event(&mut self, controller: &'static str, node: &Str, event: EventMessage) {
        self.log_event(controller, "Node", &NamespacedName::cluster(node.clone()), event);
    }

    /// Returns a random duration up to `max`, with millisecond precision.
    pub(crate) fn random_duration(&mut self, max: Duration) -> Duration {
        let millis = usize::try_from(max.as_millis()).unwrap_or(usize::MAX);
        Duration::from_millis(u64::try_from(self.rng.below(millis.saturating_add(1))).unwrap_or(0))
    }

    pub fn pod(&self, key: &NamespacedName) -> Option<Arc<Pod>> {
        self.api.objects().pods.get(key).cloned()
    }

    /// Returns the pods bound to a node, from [`Self::pods_by_node`].
    pub fn pods_on(&self, node: &str) -> Vec<Arc<Pod>> {
        self.pods_by_node.pods(self.api, node).filter(|pod| *pod.spec.node_name == *node).cloned().collect()
    }

    /// Writes a pod if it has changed.
    pub fn update_pod(&mut self, old: &Pod, new: Pod) {
        if *old != new {
            self.api.write(new.into());
        }
    }

    pub(crate) fn restart_count(&self, pod: &NamespacedName) -> u32 {
        self.restarts.get(pod).copied().unwrap_or(0)
    }

    /// Queues a workload and the workload that controls it.
    pub(crate) fn enqueue_with_parent(&mut self, key: WorkloadKey) {
        let parent = self.workloads.get(&key).and_then(|managed| self.workloads.parent(managed));
        self.queue.extend(parent.map(|parent| Item::Workload(parent.key())));
        self.queue.insert(Item::Workload(key));
    }

    /// Notifies the owner of a pod that reached a terminal phase, which no watch event reports.
    pub(crate) fn on_pod_finished(&mut self, pod: &Pod) {
        if let Some(owner) = self.workloads.record_finished_pod(pod, self.now) {
            self.queue.insert(Item::Workload(owner));
        }
    }

    /// Marks a pod for replacement on deletion, if its controller would recreate it and is not simulated.
    pub fn replace_on_deletion(&mut self, pod: &Pod) {
        let is_simulated = self.settings.is_enabled(ControllerKind::Workloads)
            && self.workloads.controller_of(&pod.metadata).is_some_and(|owner| owner.is_simulated);
        // Only a StatefulSet waits until a terminating pod is gone. Other controllers have replaced it already.
        let is_replaced = pod.is_terminating() && !is_stateful(pod);
        if eviction_outcome(pod) == EvictionOutcome::Recreated && !is_simulated && !is_replaced {
            self.to_replace.insert(pod.uid().clone());
        }
    }
}
