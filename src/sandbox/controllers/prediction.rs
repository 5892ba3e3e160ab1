//! What a cluster's own components do in response to a change, for a sandbox that predicts its outcome.
//!
//! The optional controllers would replace the observed state with their own: they start every bound pod and finish
//! every Job. A prediction instead acts only on the objects that change, so its cost does not depend on the size of
//! the cluster, and a pod that is not ready stays so unless it is starting.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::inventory::{Coverage, Inventory};
use schedscope_api::objects::{Node, PersistentVolumeClaim, Pod, PodReadiness, Taint, TaintEffect};
use schedscope_api::watch::WatchEvent;
use schedscope_api::workload_name::{WorkloadName, apparent_owner};
use schedscope_api::workloads::{WorkloadKind, WorkloadSpec};
use schedscope_api::{Duration, Kind, NamespacedName, Object, ObjectStore, Str, Uid};

use super::context::{Controller, ControllerContext, Item};
use super::failing_pods::FailingPods;
use super::kubelet_admission::is_created_on_node;
use super::manager::node_lifecycle::{evict, mark_ready, mark_unreachable, toleration_time};
use super::manager::workloads::ownership::WorkloadKey;
use super::manager::workloads::store::WorkloadOrigin;
use super::manager::workloads::{self, jobs};
use super::pod_replacement::{EvictionOutcome, eviction_outcome, own_claims};
use super::timers::Timer;
use crate::edit::cluster::pods_on;
use crate::edit::kubectl::UNSCHEDULABLE_TAINT;
use crate::pod_timing::StartTimes;
use crate::store::node_state::{
    NODE_NOT_READY, has_lost_node, has_taint, is_unreachable, keeps_terminating_pods,
};
use crate::store::{pod_condition, set_condition};

/// The reason of the Ready condition of a pod whose volume is attached to another node.
const MULTI_ATTACH: &str = "MultiAttach";
/// The reason of the Ready condition of a pod that replaces a failing one.
const CRASHES: &str = "CrashLoopBackOff";
/// The reason of the Ready condition of a pod that has a [`StartFailure`](super::kubelet_admission::StartFailure).
const CANNOT_START: &str = "CannotStart";
/// The reason of the Ready condition of a pod that only needs time.
const STARTING: &str = "Starting";
/// The time after which a starting pod of the input is ready, if it is already overdue.
const MIN_TIME_LEFT: Duration = Duration::from_secs(1);
/// A longer toleration counts as indefinite.
const MAX_TOLERATION: Duration = Duration::from_secs(7 * 24 * 3600);

/// Stands in for the node lifecycle, pod garbage collection and attach/detach controllers, and resumes the
/// controllers of workloads whose pods are bound.
#[derive(Clone, Debug, Default)]
pub(super) struct PredictionController {
    /// The bound pods that are not ready yet, with the reason.
    waiting: BTreeMap<NamespacedName, &'static str>,
    /// The nodes that were unreachable before their latest change.
    were_unreachable: BTreeSet<Str>,
    /// The StatefulSets and Jobs that have lost a pod.
    to_resume: BTreeSet<WorkloadKey>,
    failing: FailingPods,
    /// The CSI drivers whose volumes are taken to need no attachment. See [`unattached_drivers`].
    unattached_drivers: BTreeSet<Str>,
    /// `None` until the prediction begins.
    pub start_times: Option<Arc<StartTimes>>,
    /// The pods that were starting then.
    pub starting: BTreeMap<Uid, Arc<Pod>>,
    /// The workloads with a pod on a node that has changed. It is filled only if pods were starting.
    on_changed_nodes: BTreeSet<WorkloadName>,
}

impl Controller for PredictionController {
    fn observe(&mut self, cx: &mut ControllerContext<'_>, event: &WatchEvent) {
        if !is_enabled(cx) {
            return;
        }

        self.failing.observe(event);

        // A StatefulSet may replace a pod with one of another revision, or only after its other pods are ready.
        // A Job may fail instead.
        if let Object::Pod(pod) = event.object()
            && cx.to_replace.contains(pod.uid())
            && let Some(owner) = idle_owner(cx, pod, &[WorkloadKind::StatefulSet, WorkloadKind::Job])
        {
            cx.to_replace.remove(pod.uid());
            self.to_resume.insert(owner.clone());
            cx.queue.insert(Item::Workload(owner));
        }

        match event {
            WatchEvent::Modified { old: Object::Node(old), new: Object::Node(new) } => {
                if is_unreachable(old) {
                    self.were_unreachable.insert(new.name().clone());
                }
                if !self.starting.is_empty() {
                    self.on_changed_nodes
                        .extend(pods_on(cx.api, new.name()).iter().map(|pod| apparent_owner(pod)));
                }
                cx.queue.insert(Item::Node(new.name().clone()));
            }
            WatchEvent::Modified { old: Object::Pod(old), new: Object::Pod(new) }
                if new.is_assigned() && !old.is_assigned() =>
            {
                self.on_bound(cx, new);
            }
            WatchEvent::Added(Object::Pod(pod)) if is_created_on_node(pod) => {
                self.on_bound(cx, pod);
            }
            WatchEvent::Deleted(Object::Pod(pod)) if pod.claim_names().next().is_some() => {
                let blocked = self.waiting.iter().filter(|(_, reason)| **reason == MULTI_ATTACH);
                cx.queue.extend(blocked.map(|(key, _)| Item::Pod(key.clone())));
            }
            _ => {}
        }
    }

    fn reconcile(&mut self, cx: &mut ControllerContext<'_>, item: &Item) {
        match item {
            _ if !is_enabled(cx) => {}
            Item::Node(name) => self.sync_node(cx, name),
            Item::Pod(key) => self.start_pod(cx, key),
            Item::Workload(key) if self.to_resume.contains(key) => {
                self.to_resume.remove(key);
                resume(cx, key);
            }
            _ => {}
        }
    }

    fn on_timer(&mut self, cx: &mut ControllerContext<'_>, timer: &Timer) {
        match timer {
            Timer::Start(pod) if self.waiting.contains_key(pod) => {
                _ = cx.queue.insert(Item::Pod(pod.clone()))
            }
            Timer::Evict(pod) if is_enabled(cx) => evict_unless_tolerant(cx, pod),
            _ => {}
        }
    }
}

impl PredictionController {
    /// Starts the prediction by reading from the input which pods are still starting and which are failing.
    pub(super) fn begin(&mut self, cx: &mut ControllerContext<'_>, inventory: &Arc<Inventory>) {
        if self.start_times.is_some() || !is_enabled(cx) {
            return;
        }

        self.unattached_drivers = unattached_drivers(cx.api.objects(), inventory);

        let times = StartTimes::new(cx.api.objects().clone(), Arc::clone(inventory));
        for (pod, time_left) in times.starting_pods() {
            if !self.has_volume_elsewhere(cx.api.objects(), pod) {
                self.waiting.insert(pod.key(), STARTING);
                cx.timers.set(Timer::Start(pod.key()), cx.now + time_left.max(MIN_TIME_LEFT));
                self.starting.insert(pod.uid().clone(), Arc::clone(pod));
            }
        }
        self.start_times = Some(Arc::new(times));
        self.failing.add_reported(cx, inventory, &self.starting);
    }

    fn has_volume_elsewhere(&self, objects: &ObjectStore, pod: &Pod) -> bool {
        let namespace = &pod.metadata.namespace;
        pod.claim_names().any(|name| {
            let key = NamespacedName::new(namespace.clone(), name);
            // A StatefulSet creates a pod only once its predecessor is gone, so its claims need no search.
            let is_contested = own_claims(pod).all(|(_, own)| own != key)
                && objects.persistent_volume_claims.get(&key).is_some_and(|claim| {
                    is_exclusive(objects, claim)
                        && volume_driver(objects, claim)
                            .is_none_or(|it| !self.unattached_drivers.contains(it))
                });
            is_contested
                && objects.pods_in(namespace).any(|other| {
                    other.spec.node_name != pod.spec.node_name
                        && has_started(other)
                        && other.claim_names().any(|it| it == name)
                })
        })
    }

    /// Returns how long a bound pod takes to become ready, unless it does so immediately.
    fn start_time(&self, cx: &ControllerContext<'_>, pod: &Pod) -> Option<Duration> {
        let expected = self.start_times.as_ref()?.of(pod).duration();
        Some(cx.api.variation().start_time(expected)).filter(|time| !time.is_zero())
    }

    /// Taints a cordoned node, and removes the terminating pods of one that has returned or is out of service.
    fn sync_node(&mut self, cx: &mut ControllerContext<'_>, name: &Str) {
        let was_unreachable = self.were_unreachable.remove(name);
        let Some(node) = cx.api.objects().node(name).cloned() else { return };
        if node.spec.unschedulable && !has_taint(&node, UNSCHEDULABLE_TAINT) {
            let mut tainted = Node::clone(&node);
            let effect = TaintEffect::NoSchedule;
            tainted.spec.taints.push(Taint { key: UNSCHEDULABLE_TAINT.into(), value: "".into(), effect });
            cx.api.write(tainted.into());
        }
        if was_unreachable && !keeps_terminating_pods(&node) {
            for pod in pods_on(cx.api, name).iter().filter(|pod| pod.is_terminating()) {
                cx.replace_on_deletion(pod);
                cx.api.remove(Kind::Pod, &pod.key());
            }
        }
    }

    /// Starts a pod again after the reboot of its node. Returns false if there is no prediction that times the start.
    pub(super) fn restart_pod(&mut self, cx: &mut ControllerContext<'_>, key: &NamespacedName) -> bool {
        if !is_enabled(cx) {
            return false;
        }
        self.waiting.insert(key.clone(), NODE_NOT_READY);
        self.start_pod(cx, key);
        true
    }

    fn on_bound(&mut self, cx: &mut ControllerContext<'_>, pod: &Pod) {
        // A StatefulSet's pod has the name of its predecessor.
        self.waiting.remove(&pod.key());
        cx.queue.insert(Item::Pod(pod.key()));
    }

    /// Lets a bound pod become ready once it has started, unless something keeps it from serving.
    fn start_pod(&mut self, cx: &mut ControllerContext<'_>, key: &NamespacedName) {
        let waited_for = self.waiting.remove(key);
        let Some(pod) = cx.pod(key).filter(|pod| pod.is_assigned()) else { return };

        let is_starting = waited_for == Some(STARTING);
        let waits_for = if !is_starting && cx.admission.admit(cx.api.objects(), &pod).is_some() {
            Some(CANNOT_START)
        } else if self.has_volume_elsewhere(cx.api.objects(), &pod) {
            Some(MULTI_ATTACH)
        } else if self.failing.contains(cx, &pod) {
            Some(CRASHES)
        } else if cx.api.objects().node(&pod.spec.node_name).is_some_and(|node| is_unreachable(node))
            && eviction_outcome(&pod) != EvictionOutcome::NodeBound
        {
            Some(NODE_NOT_READY)
        } else if is_starting {
            cx.timers.is_set(&Timer::Start(key.clone())).then_some(STARTING)
        } else if let Some(delay) = self.start_time(cx, &pod) {
            cx.timers.set(Timer::Start(key.clone()), cx.now + delay);
            Some(STARTING)
        } else {
            None
        };
        if let Some(reason) = waits_for {
            self.waiting.insert(key.clone(), reason);
        }

        if waits_for != waited_for {
            let (status, reason) = waits_for.map_or(("True", ""), |reason| ("False", reason));
            let mut updated = Pod::clone(&pod);
            if waits_for == Some(CANNOT_START) {
                "Pending".clone_into(&mut updated.status.phase);
            } else if waits_for.is_none() && self.starting.contains_key(pod.uid()) {
                "Running".clone_into(&mut updated.status.phase);
            }
            set_condition(&mut updated.status, pod_condition("Ready", status, reason, ""), cx.now);
            cx.update_pod(&pod, updated);
        }

        // A busy cluster always has rollouts under way, and each run would have to finish all of them.
        let is_unrelated =
            self.starting.contains_key(pod.uid()) && !self.on_changed_nodes.contains(&apparent_owner(&pod));
        if !is_unrelated {
            resume_owner(cx, &pod, &[WorkloadKind::StatefulSet, WorkloadKind::Deployment]);
        }
    }
}

fn is_enabled(cx: &ControllerContext<'_>) -> bool {
    cx.api.prediction.is_some() && !cx.has_manager
}

/// Handles the failure of a node that has just been tainted as unreachable. Its pods stop serving now, and their
/// tolerations count from the time at which the node lifecycle controller notices.
pub(crate) fn lose_node(cx: &mut ControllerContext<'_>, name: &Str) {
    if is_enabled(cx) {
        mark_unreachable(cx, name);
        evict_intolerant(cx, name, cx.settings.node_monitor_grace);
    }
}

/// Reverses [`lose_node`] for the pods that are still there.
pub(crate) fn restore_node(cx: &mut ControllerContext<'_>, name: &Str) {
    if !is_enabled(cx) {
        return;
    }
    mark_ready(cx, name);
    for pod in pods_on(cx.api, name).iter().filter(|pod| has_lost_node(pod)) {
        let mut ready = Pod::clone(pod);
        set_condition(&mut ready.status, pod_condition("Ready", "True", "", ""), cx.now);
        cx.update_pod(pod, ready);
    }
}

/// Evicts each pod of a node when it no longer tolerates the NoExecute taints, which take effect after `delay`.
pub(crate) fn evict_intolerant(cx: &mut ControllerContext<'_>, name: &Str, delay: Duration) {
    if !is_enabled(cx) {
        return;
    }
    let Some(node) = cx.api.objects().node(name).cloned() else { return };

    for pod in pods_on(cx.api, name) {
        let stays = is_unreachable(&node) && eviction_outcome(&pod) == EvictionOutcome::NodeBound;
        match toleration_time(&pod, &node).filter(|time| *time <= MAX_TOLERATION && !stays) {
            Some(time) if (delay + time).is_zero() => evict_unless_tolerant(cx, &pod.key()),
            Some(time) => cx.timers.set_at_latest(Timer::Evict(pod.key()), cx.now + delay + time),
            None => {}
        }
    }
}

fn evict_unless_tolerant(cx: &mut ControllerContext<'_>, key: &NamespacedName) {
    cx.timers.cancel(&Timer::Evict(key.clone()));
    if let Some(pod) = cx.pod(key).filter(|pod| !pod.is_terminating())
        && let Some(node) = cx.api.objects().node(&pod.spec.node_name).cloned()
        && let Some(time) = toleration_time(&pod, &node)
    {
        evict(cx, &pod, &node, time.as_secs());
    }
}

/// Starts the top controller of a pod, if it is an [`idle_owner`].
pub(super) fn resume_owner(cx: &mut ControllerContext<'_>, pod: &Pod, kinds: &[WorkloadKind]) {
    if let Some(key) = idle_owner(cx, pod, kinds) {
        resume(cx, &key);
    }
}

fn resume(cx: &mut ControllerContext<'_>, key: &WorkloadKey) {
    cx.resumed.insert(key.clone());
    workloads::simulate(cx, key);
}

/// Returns the top controller of a pod if it has one of these kinds and is not simulated yet, unless replacing the pod
/// with a copy is all that it would do. A Job is independent of its CronJob.
fn idle_owner(cx: &ControllerContext<'_>, pod: &Pod, kinds: &[WorkloadKind]) -> Option<WorkloadKey> {
    let owner = cx.workloads.controller_of(&pod.metadata)?;
    let top = cx.workloads.parent(owner).filter(|_| owner.kind() != WorkloadKind::Job).unwrap_or(owner);
    if top.is_simulated || top.is_suspended || !kinds.contains(&top.kind()) {
        return None;
    }
    let has_work = match top.kind() {
        WorkloadKind::DaemonSet => true,
        // The replicas and the strategy of an inferred workload are guesses.
        _ if top.origin == WorkloadOrigin::Inferred => false,
        WorkloadKind::Deployment => {
            cx.workloads.children(top).iter().filter(|set| set.replicas() > 0).count() > 1
        }
        _ => !matches!(&top.workload.spec, WorkloadSpec::Job(spec) if jobs::only_replaces(cx, top, spec)),
    };
    has_work.then(|| top.key())
}

/// Whether a prediction has bound the pod, and its ReadWriteOnce volume is attached to another node.
pub fn waits_for_volume(pod: &Pod) -> bool {
    pod.condition("Ready").is_some_and(|condition| condition.reason == MULTI_ATTACH)
}

/// Whether a prediction has bound the pod in place of one that fails.
pub fn crashes(pod: &Pod) -> bool {
    pod.condition("Ready").is_some_and(|condition| condition.reason == CRASHES)
}

/// Whether a pod has attached its volumes.
fn has_started(pod: &Pod) -> bool {
    let is_ready = pod.readiness() != PodReadiness::NotReady;
    let is_starting = pod.condition("Ready").is_some_and(|condition| condition.reason == STARTING);
    pod.is_assigned() && (is_ready || is_starting || has_lost_node(pod) || pod.status.phase == "Running")
}

/// Returns whether a bound claim's volume can be attached to only one node. Access modes are not enforced for a
/// volume that needs no attachment.
pub fn is_exclusive(objects: &ObjectStore, claim: &PersistentVolumeClaim) -> bool {
    let volume = objects.persistent_volumes.get(&NamespacedName::cluster(claim.spec.volume_name.clone()));
    let modes = volume.map_or(&claim.spec.access_modes, |volume| &volume.spec.access_modes);
    let needs_attachment = volume.map(|volume| &volume.spec).is_none_or(|spec| {
        let driver = spec
            .csi
            .as_ref()
            .and_then(|csi| objects.csi_drivers.get(&NamespacedName::cluster(csi.driver.clone())));
        [&spec.nfs, &spec.host_path, &spec.local, &spec.azure_file].iter().all(|source| source.is_none())
            && driver.is_none_or(|driver| driver.spec.attach_required != Some(false))
    });
    !claim.spec.volume_name.is_empty()
        && needs_attachment
        && !modes.is_empty()
        && modes.iter().all(|mode| mode.starts_with("ReadWriteOnce"))
}

/// Returns the CSI driver of a claim's volume.
pub fn volume_driver<'a>(objects: &'a ObjectStore, claim: &PersistentVolumeClaim) -> Option<&'a Str> {
    let volume = objects.persistent_volumes.get(&NamespacedName::cluster(claim.spec.volume_name.clone()))?;
    Some(&volume.spec.csi.as_ref()?.driver)
}

/// Returns the drivers whose CSIDriver the input may lack, and for which it shows no attached volume.
///
/// A driver without a CSIDriver attaches its volumes. One that does not, such as that of NFS, has neither
/// VolumeAttachments nor entries in `status.volumesInUse` of the nodes that mount its volumes.
pub fn unattached_drivers(objects: &ObjectStore, inventory: &Inventory) -> BTreeSet<Str> {
    if !inventory.is_snapshot || *inventory.coverage(Kind::CSIDriver.as_str()) == Coverage::Listed {
        return BTreeSet::new();
    }

    let sources = objects.persistent_volumes.values().filter_map(|volume| volume.spec.csi.as_ref());
    let mut drivers: BTreeSet<Str> = sources.map(|csi| csi.driver.clone()).collect();
    drivers.retain(|driver| !objects.csi_drivers.contains_key(&NamespacedName::cluster(driver.clone())));
    for attachment in objects.volume_attachments.values() {
        drivers.remove(&*attachment.spec.attacher);
    }

    for node in inventory.volumes_in_use.keys() {
        if drivers.is_empty() {
            break;
        }
        for pod in objects.pods.on_node(node) {
            let keys =
                pod.claim_names().map(|name| NamespacedName::new(pod.metadata.namespace.clone(), name));
            let claims = keys.filter_map(|key| objects.persistent_volume_claims.get(&key));
            for driver in claims.filter_map(|claim| volume_driver(objects, claim)) {
                drivers.remove(driver);
            }
        }
    }
    drivers
}
