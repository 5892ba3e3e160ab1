//! Simulated controllers: kubelets, workload controllers, node lifecycle, disruption budgets and an
//! autoscaler.
//!
//! - `kubelets`, `images`: pod lifecycle, image pulls and node failure
//! - `node_lifecycle`: taints from conditions, unreachable nodes and taint-based eviction
//! - `podgc`: garbage collection of pods on deleted nodes
//! - `workloads`: Deployment, ReplicaSet, StatefulSet, DaemonSet, Job, CronJob
//! - [`disruption`], `drains`: PodDisruptionBudget status and evictions that respect it
//! - `autoscaler`: scaling of node groups
//! - [`settings`]: enabled controllers and timings; [`commands`]: user commands
//!
//! The controllers are deterministic and run in simulated time: they are cloned with the simulator, draw
//! random numbers from one seed and iterate in a defined order. They affect the rest of the cluster only
//! through API objects, and log their actions to the controller event log.

mod autoscaler;
pub mod commands;
pub mod disruption;
mod drains;
mod images;
mod kubelets;
mod node_lifecycle;
pub(crate) mod podgc;
mod pods;
pub mod settings;
mod timers;
mod workloads;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub use autoscaler::GroupRow;
use node_lifecycle::Evictions;
use timers::{Timer, Timers};

use autoscaler::{Autoscaler, Plan};
pub use commands::ControllerCommand;
use drains::Drains;
use kubelets::Kubelets;
pub use settings::{ControllerKind, ControllerSettings};
use workloads::Workloads;
pub use workloads::{WorkloadRow, WorkloadState};
pub(super) use workloads::{has_same_spec, template_pointer};

use schedscope_api::objects::{Labels, Node, OwnerReference, Pod};
use schedscope_api::watch::WatchEvent;
use schedscope_api::workloads::{Living, WorkloadKind};
use schedscope_api::{Duration, Kind, NamespacedName, Object, Rng, Str, Time};
use schedscope_scheduler::Scheduler;

use super::{ControllerEvent, ControllerEventLog, EventMessage};
use crate::store::SandboxApi;

/// Maximum number of events in a view.
const EVENTS_SHOWN: u64 = 200;

/// A work item. Items are processed in the order of the variants.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Item {
    Node(Str),
    Pod(NamespacedName),
    Eviction(NamespacedName),
    /// The owners of a pod that has changed.
    Owner(NamespacedName),
    /// The budgets of a namespace that cover, or have covered, a pod with these labels.
    Covering(Str, Labels),
    Workload(WorkloadKind, NamespacedName),
    Budget(NamespacedName),
}

/// Pod keys by node name.
type ByNode = BTreeMap<Str, BTreeSet<NamespacedName>>;

/// The context passed to a controller.
struct ControllerContext<'a> {
    api: &'a mut SandboxApi,
    now: Time,
    controller_log: &'a mut ControllerEventLog,
    rng: &'a mut Rng,
    timer_queue: &'a mut Timers,
    due: &'a mut BTreeSet<Item>,
    settings: &'a ControllerSettings,
    by_node: &'a ByNode,
}

impl ControllerContext<'_> {
    fn log_event(
        &mut self,
        part: &'static str,
        kind: &'static str,
        key: &NamespacedName,
        said: EventMessage,
    ) {
        self.controller_log.add(self.now, part, kind, key, said);
    }

    /// Returns a random duration up to `most`, with millisecond precision.
    fn random_duration(&mut self, most: Duration) -> Duration {
        let millis = usize::try_from(most.as_millis()).unwrap_or(usize::MAX);
        let drawn = self.rng.below(millis.saturating_add(1));
        Duration::from_millis(u64::try_from(drawn).unwrap_or(0))
    }

    /// Returns the pods bound to a node.
    fn pods_on(&self, node: &str) -> Vec<Arc<Pod>> {
        let keys = self.by_node.get(node).into_iter().flatten();
        keys.filter_map(|key| self.api.objects().pods.get(key))
            .filter(|pod| *pod.spec.node_name == *node)
            .cloned()
            .collect()
    }
}

/// The simulated workload and node controllers of a sandbox.
#[derive(Clone, Debug, PartialEq)]
pub struct ControllerManager {
    settings: ControllerSettings,
    rng: Rng,
    timer_queue: Timers,
    due: BTreeSet<Item>,
    by_node: ByNode,
    kubelets: Kubelets,
    evictions: Evictions,
    workloads: Workloads,
    drains: Drains,
    autoscaler: Autoscaler,
}

/// A read-only view of the simulated controllers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ControllersView {
    /// Each controller and whether it is enabled.
    pub parts: Vec<(ControllerKind, bool)>,
    /// The workloads, grouped by kind.
    pub workloads: Vec<WorkloadRow>,
    /// The node groups.
    pub groups: Vec<GroupRow>,
    /// The most recent events, oldest first.
    pub controller_events: Vec<ControllerEvent>,
}

impl ControllerManager {
    /// Creates the controllers with a random number generator seeded by `seed`.
    pub fn new(seed: u64, settings: ControllerSettings) -> Self {
        Self {
            settings,
            // Use a different random stream than the scheduler's tie-breaking and the provisioner.
            rng: Rng::new(seed ^ 0x6c69_7669_6e67),
            timer_queue: Timers::default(),
            due: BTreeSet::new(),
            by_node: BTreeMap::new(),
            kubelets: Kubelets::default(),
            evictions: Evictions::default(),
            workloads: Workloads::default(),
            drains: Drains::default(),
            autoscaler: Autoscaler::default(),
        }
    }

    /// Returns the settings.
    pub const fn settings(&self) -> &ControllerSettings {
        &self.settings
    }

    /// Splits `self` into mutable borrows of the controllers and their context.
    fn parts<'a>(
        &'a mut self,
        api: &'a mut SandboxApi,
        now: Time,
        controller_log: &'a mut ControllerEventLog,
    ) -> ControllerResources<'a> {
        let Self {
            settings,
            rng,
            timer_queue,
            due,
            by_node,
            kubelets,
            evictions,
            workloads,
            drains,
            autoscaler,
        } = self;
        ControllerResources {
            cx: ControllerContext { api, now, controller_log, rng, timer_queue, due, settings, by_node },
            kubelets,
            evictions,
            workloads,
            drains,
            autoscaler,
        }
    }

    /// Starts the controllers with the initial workloads and node groups. Existing pods are adopted, not
    /// recreated.
    pub(crate) fn start(
        &mut self,
        api: &mut SandboxApi,
        now: Time,
        controller_log: &mut ControllerEventLog,
        living: Vec<Living>,
    ) {
        api.set_node_controllers(
            self.settings.has(ControllerKind::Kubelets),
            self.settings.has(ControllerKind::Nodes),
        );
        for object in api.objects().iter() {
            self.observe(&WatchEvent::Added(object));
        }
        self.adopt_existing(api, now, controller_log, living);
    }

    /// Adopts the workloads and node groups that were loaded with the cluster.
    fn adopt_existing(
        &mut self,
        api: &mut SandboxApi,
        now: Time,
        controller_log: &mut ControllerEventLog,
        living: Vec<Living>,
    ) {
        let mut lent = self.parts(api, now, controller_log);
        let mut found = Vec::new();
        for object in living {
            match object {
                Living::Workload(workload) => found.push(*workload),
                Living::NodeGroup(group) => {
                    lent.autoscaler.apply(&mut lent.cx, *group);
                }
            }
        }
        lent.workloads.adopt_existing(&mut lent.cx, found);
    }

    /// Creates or updates workloads and node groups. Returns kubectl-style result messages.
    pub(crate) fn apply(
        &mut self,
        api: &mut SandboxApi,
        now: Time,
        controller_log: &mut ControllerEventLog,
        living: Vec<Living>,
    ) -> Vec<String> {
        let mut lent = self.parts(api, now, controller_log);
        let mut said = Vec::new();
        for object in living {
            let label = object.label();
            let done = match object {
                Living::Workload(workload) => lent.workloads.apply(&mut lent.cx, *workload),
                Living::NodeGroup(group) => lent.autoscaler.apply(&mut lent.cx, *group),
            };
            said.push(format!("{label} {done}"));
        }
        said
    }

    /// Queues work for a watch event.
    pub(crate) fn observe(&mut self, event: &WatchEvent) {
        let (object, is_gone) = match event {
            WatchEvent::Added(object) | WatchEvent::Modified { new: object, .. } => (object, false),
            WatchEvent::Deleted(object) => (object, true),
        };
        if matches!(object, Object::Pod(_) | Object::PodDisruptionBudget(_)) {
            self.drains.unblock_all();
        }
        match object {
            Object::Node(node) => {
                self.due.insert(Item::Node(node.name().clone()));
                self.workloads.observe_node(&mut self.due);
            }
            Object::Pod(pod) => self.observe_pod(event, pod, is_gone),
            Object::PodDisruptionBudget(_) if !is_gone => {
                self.due.insert(Item::Budget(object.key()));
            }
            Object::ReplicaSet(_) | Object::StatefulSet(_) if is_gone => {
                let kind = if object.kind() == Kind::ReplicaSet {
                    WorkloadKind::ReplicaSet
                } else {
                    WorkloadKind::StatefulSet
                };
                self.due.insert(Item::Workload(kind, object.key()));
            }
            _ => {}
        }
    }

    fn observe_pod(&mut self, event: &WatchEvent, pod: &Pod, is_gone: bool) {
        let key = pod.key();
        if pod.is_assigned() {
            let node = &pod.spec.node_name;
            if is_gone {
                if let Some(keys) = self.by_node.get_mut(node) {
                    keys.remove(&key);
                    if keys.is_empty() {
                        self.by_node.remove(node);
                    }
                }
            } else {
                self.by_node.entry(node.clone()).or_default().insert(key.clone());
            }
        }
        if let WatchEvent::Modified { old, new } = event
            && let (Object::Pod(old), Object::Pod(new)) = (old, new)
        {
            if !is_relevant_update(old, new) {
                return;
            }
            if old.metadata.labels != new.metadata.labels {
                self.due.insert(Item::Covering(key.namespace.clone(), old.metadata.labels.clone()));
            }
        }
        self.due.insert(Item::Covering(key.namespace.clone(), pod.metadata.labels.clone()));
        self.workloads.observe_pod(pod, is_gone, &mut self.due);
        self.due.extend([Item::Pod(key.clone()), Item::Eviction(key.clone()), Item::Owner(key)]);
    }

    /// Reconciles all queued items, including those queued in the process.
    pub(crate) fn work(&mut self, api: &mut SandboxApi, now: Time, controller_log: &mut ControllerEventLog) {
        while let Some(item) = self.due.pop_first() {
            let mut lent = self.parts(api, now, controller_log);
            let ControllerResources { cx, kubelets, evictions, workloads, autoscaler, .. } = &mut lent;
            match item {
                Item::Node(name) => {
                    match cx.api.objects().node(&name).cloned() {
                        Some(node) => kubelets.images.sync_node(&node),
                        None => kubelets.forget_node(cx, &name),
                    }
                    if podgc::sync_quarantine(cx, &name) && cx.settings.has(ControllerKind::Kubelets) {
                        kubelets.resume(cx);
                    }
                    node_lifecycle::sync_node(cx, &name);
                    autoscaler.schedule_scan(cx);
                }
                Item::Pod(key) => {
                    let node = cx.pod(&key).map(|pod| pod.spec.node_name.clone());
                    let lost = node.filter(|node| !node.is_empty() && cx.api.objects().node(node).is_none());
                    if let Some(node) = lost {
                        podgc::sync_quarantine(cx, &node);
                    }
                    if cx.settings.has(ControllerKind::Kubelets) {
                        kubelets.sync_pod(cx, &key);
                    }
                }
                Item::Eviction(key) => {
                    if cx.settings.has(ControllerKind::Nodes) {
                        evictions.sync_pod(cx, &key);
                    }
                }
                Item::Owner(key) => {
                    autoscaler.schedule_scan(cx);
                    let pod = cx.pod(&key);
                    let labels = pod.as_ref().map(|pod| pod.metadata.labels.clone());
                    cx.due.extend(labels.map(|labels| Item::Covering(key.namespace.clone(), labels)));
                    let owner = pod.and_then(|pod| pod.metadata.controller().cloned());
                    if let Some((kind, key)) = owner.and_then(|owner| workloads.owner_of(&owner).cloned()) {
                        let above = workloads.get(&(kind, key.clone()));
                        let above = above.and_then(|item| item.workload.metadata.controller());
                        let above = above.and_then(|above| workloads.owner_of(above)).cloned();
                        cx.due.extend(above.map(|(kind, key)| Item::Workload(kind, key)));
                        cx.due.insert(Item::Workload(kind, key));
                    }
                }
                Item::Workload(kind, key) => {
                    if cx.api.is_served() {
                        workloads.touch((kind, key.clone()));
                    }
                    let slim = match kind {
                        WorkloadKind::ReplicaSet => Some(Kind::ReplicaSet),
                        WorkloadKind::StatefulSet => Some(Kind::StatefulSet),
                        _ => None,
                    };
                    let is_gone = slim.is_some_and(|slim| cx.api.objects().get(slim, &key).is_none());
                    let of = (kind, key);
                    if is_gone && workloads.get(&of).is_some() {
                        // The projection was deleted, which means that the workload itself was deleted.
                        let _ = workloads.delete(cx, &of);
                    } else if cx.settings.has(ControllerKind::Workloads) {
                        workloads.sync(cx, kubelets, &of);
                    }
                }
                Item::Covering(namespace, labels) => {
                    let keys = crate::store::eviction::covering(cx.api, &namespace, &labels)
                        .map(|budget| budget.metadata.key());
                    cx.due.extend(keys.map(Item::Budget));
                }
                Item::Budget(key) => {
                    if cx.settings.has(ControllerKind::Budgets) {
                        disruption::sync(cx, workloads, &key);
                    }
                }
            }
        }
    }

    /// Returns the time and description of the next timer.
    pub(crate) fn next_timeout(&self) -> Option<(Time, Str)> {
        self.timer_queue.first().map(|(at, alarm)| (*at, Str::from(alarm.describe())))
    }

    /// Whether finite work is in progress, such as a pod that is starting, stopping or running for a limited
    /// time, a drain, or a booting node.
    pub(crate) fn has_pending_work(&self) -> bool {
        let is_end = |alarm: &Timer| {
            matches!(alarm, Timer::Boot(_) | Timer::NodeMonitorGrace(_) | Timer::Orphans(_) | Timer::Evict(_))
                || matches!(alarm, Timer::Workload(kind, _) if *kind != WorkloadKind::CronJob)
        };
        let has_pods = self.settings.has(ControllerKind::Kubelets) && self.kubelets.has_pending_work();
        has_pods
            || self.timer_queue.iter().any(is_end)
            || self.drains.has_pending_work()
            || !self.autoscaler.is_idle()
    }

    /// Fires the timers that are due at `now`.
    pub(crate) fn advance(
        &mut self,
        api: &mut SandboxApi,
        now: Time,
        controller_log: &mut ControllerEventLog,
    ) {
        while let Some(alarm) = self.timer_queue.pop_due(now) {
            let mut lent = self.parts(api, now, controller_log);
            let ControllerResources { cx, kubelets, evictions, workloads, drains, autoscaler } = &mut lent;
            match alarm {
                Timer::Boot(node) => autoscaler.joins(cx, &node),
                Timer::Pod(key) => {
                    if cx.settings.has(ControllerKind::Kubelets)
                        && let Some(ended) = kubelets.step_pod(cx, &key)
                    {
                        workloads.ended(cx, &ended);
                    }
                }
                Timer::Report(node) => {
                    if cx.settings.has(ControllerKind::Kubelets) && !kubelets.is_down(&node) {
                        kubelets.images.report(cx, &node);
                    }
                }
                Timer::NodeMonitorGrace(node) => {
                    if cx.settings.has(ControllerKind::Nodes) && kubelets.is_down(&node) {
                        node_lifecycle::mark_unreachable(cx, &node);
                    }
                }
                Timer::Orphans(node) => podgc::collect(cx, workloads, &node),
                Timer::Evict(key) => {
                    if cx.settings.has(ControllerKind::Nodes) {
                        evictions.time_out(cx, &key);
                    }
                }
                Timer::Drain(node) => {
                    // Sync the budgets first, so that changes at this same instant count.
                    let budgets: Vec<NamespacedName> =
                        cx.api.objects().pod_disruption_budgets.keys().cloned().collect();
                    if cx.settings.has(ControllerKind::Budgets) {
                        budgets.iter().for_each(|key| disruption::sync(cx, workloads, key));
                    }
                    drains.evict_remaining(cx, &node);
                }
                Timer::Workload(kind, key) => {
                    cx.due.insert(Item::Workload(kind, key));
                }
                Timer::Scan => autoscaler.is_scan_due = cx.settings.has(ControllerKind::Autoscaler),
            }
        }
    }

    /// Whether the autoscaler is due to query the scheduler.
    pub(crate) const fn is_scan_due(&self) -> bool {
        self.autoscaler.is_scan_due
    }

    /// Runs an autoscaler scan against the scheduler and executes the resulting plan.
    pub(crate) fn scan(
        &mut self,
        scheduler: &Scheduler,
        api: &mut SandboxApi,
        now: Time,
        controller_log: &mut ControllerEventLog,
    ) {
        self.autoscaler.is_scan_due = false;
        let plan: Plan = self.autoscaler.plan(scheduler, api);
        let mut lent = self.parts(api, now, controller_log);
        if lent.cx.settings.has(ControllerKind::Budgets) {
            let budgets: Vec<NamespacedName> =
                lent.cx.api.objects().pod_disruption_budgets.keys().cloned().collect();
            budgets.iter().for_each(|key| disruption::sync(&mut lent.cx, lent.workloads, key));
        }
        lent.autoscaler.execute_plan(&mut lent.cx, plan);
    }

    /// Marks a workload as possibly changed since its state was last published.
    pub(crate) fn touch(&mut self, kind: WorkloadKind, key: NamespacedName) {
        self.workloads.touch((kind, key));
    }

    /// Marks all workloads as changed.
    pub(crate) fn touch_all(&mut self) {
        let keys: Vec<(WorkloadKind, NamespacedName)> =
            self.workloads.iter().map(|(key, _)| key.clone()).collect();
        keys.into_iter().for_each(|key| self.workloads.touch(key));
    }

    /// Drains the workloads marked as changed, each with its current state, or `None` if it was deleted.
    pub(crate) fn take_touched(
        &mut self,
        api: &SandboxApi,
    ) -> Vec<(WorkloadKind, NamespacedName, Option<WorkloadState>)> {
        let touched = self.workloads.take_touched().into_iter();
        let state = |key: &workloads::Key| self.workloads.state(key, api);
        touched.map(|key| (state(&key), key)).map(|(state, (kind, key))| (kind, key, state)).collect()
    }

    /// Returns a view of the controllers.
    pub fn view(&self, api: &SandboxApi, controller_log: &ControllerEventLog) -> ControllersView {
        ControllersView {
            parts: ControllerKind::ALL.iter().map(|part| (*part, self.settings.has(*part))).collect(),
            workloads: self.workloads.rows(api),
            groups: self.autoscaler.rows(api),
            controller_events: controller_log
                .since(controller_log.n_events().saturating_sub(EVENTS_SHOWN))
                .cloned()
                .collect(),
        }
    }

    /// Handles the deletion of a workload whose dependents are orphaned.
    pub(crate) fn orphan(
        &mut self,
        api: &mut SandboxApi,
        now: Time,
        controller_log: &mut ControllerEventLog,
        (kind, key): (WorkloadKind, NamespacedName),
    ) {
        let ControllerResources { mut cx, workloads, .. } = self.parts(api, now, controller_log);
        workloads.orphan(&mut cx, &(kind, key));
    }

    /// Returns the keys of all workloads.
    pub(crate) fn workloads(&self) -> impl Iterator<Item = &(WorkloadKind, NamespacedName)> {
        self.workloads.iter().map(|(key, _)| key)
    }

    /// Whether a node is down.
    pub fn is_down(&self, node: &Node) -> bool {
        self.kubelets.is_down(node.name())
    }

    /// Whether a pod's owner is a simulated workload that would recreate the pod.
    pub fn runs(&self, owner: &OwnerReference) -> bool {
        self.settings.has(ControllerKind::Workloads) && self.workloads.owner_of(owner).is_some()
    }

    /// Finds a workload by kind and name. Without a namespace, the name must be unique across namespaces.
    pub fn find(&self, kind: WorkloadKind, namespace: Option<&Str>, name: &str) -> Option<NamespacedName> {
        let is_it = |key: &&NamespacedName| {
            *key.name == *name && namespace.is_none_or(|namespace| key.namespace == *namespace)
        };
        let of_kind = self.workloads.iter().map(|(key, _)| key).filter(|(of, _)| *of == kind);
        let mut found = of_kind.map(|(_, key)| key).filter(is_it);
        found.next().filter(|_| found.next().is_none()).cloned()
    }
}

/// Whether a pod update is relevant to the controllers. The scheduler's updates for repeated attempts are
/// not.
fn is_relevant_update(old: &Pod, new: &Pod) -> bool {
    old.spec.node_name != new.spec.node_name
        || old.status.phase != new.status.phase
        || old.metadata.deletion_timestamp != new.metadata.deletion_timestamp
        || old.metadata.labels != new.metadata.labels
        || old.metadata.owner_references != new.metadata.owner_references
        || old.spec.tolerations != new.spec.tolerations
        || old.condition("Ready") != new.condition("Ready")
        || old.condition("PodScheduled").map(|condition| &condition.reason)
            != new.condition("PodScheduled").map(|condition| &condition.reason)
}

/// Mutable borrows of the controllers and their context.
struct ControllerResources<'a> {
    cx: ControllerContext<'a>,
    kubelets: &'a mut Kubelets,
    evictions: &'a mut Evictions,
    workloads: &'a mut Workloads,
    drains: &'a mut Drains,
    autoscaler: &'a mut Autoscaler,
}
