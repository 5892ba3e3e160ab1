//! The simulated controllers and the loop that runs them.
//!
//! Every controller implements the `Controller` trait and shares one work queue, one set of timers and one
//! event log with the others. There are three groups:
//!
//! - Drains and [`pod_replacement`] run in every sandbox. So do the workload controllers, but they reconcile only
//!   the workloads that are new or edited, unless all are requested.
//! - The resource controllers bind and provision volumes, create and release the claims of pods, publish
//!   devices ([`device_drivers`]) and compute the status of new budgets. They run in a sandbox that has [`Controllers::new`], and leave the objects of
//!   a [`ClusterInput`] as the cluster has left them.
//! - The kubelets and the node and disruption controllers of the [`manager`] are optional. Without them, a
//!   [`prediction`] stands in for them.
//!
//! The controllers are deterministic: they run in simulated time, are cloned with the sandbox, draw random
//! numbers from one seed and iterate in a defined order.

pub(crate) mod context;
pub mod device_drivers;
mod drain;
mod event_log;
mod failing_pods;
pub mod kubelet_admission;
pub mod manager;
pub(crate) mod node_status;
mod node_upgrade;
mod pod_claims;
mod pod_index;
pub mod pod_replacement;
pub mod prediction;
mod protection;
mod provisioner;
mod resource_claims;
mod settled;
mod timers;
mod volumes;
pub(crate) mod workload_status;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::autoscaling::NodeGroup;
use schedscope_api::inventory::Inventory;
use schedscope_api::objects::Pod;
use schedscope_api::watch::WatchEvent;
use schedscope_api::workloads::{ControllerObject, Workload, WorkloadKind};
use schedscope_api::{NamespacedName, Object, ObjectStore, Str, Time};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::plugins::volume_binding::SELECTED_NODE;

use crate::edit::{EditError, EditOutcome, UpgradeStrategy};
use crate::file_order::FileOrder;
use crate::pod_timing::StartTime;
use crate::store::requests::ClientRequest;
use crate::store::{ApiError, Applied, ObjectRef, SandboxApi};
use crate::workloads::JobFailure;
use context::{Controller, ControllerContext, Item, SharedState};
use device_drivers::DeviceDrivers;
use drain::Drainer;
use event_log::EventMessage;
pub use event_log::{ControllerEvent, ControllerEventLog};
use kubelet_admission::StartFailure;
use manager::disruption::NewBudgetController;
pub use manager::images::{MAX_REPORTED_IMAGES, is_same_image};
pub use manager::kubelets::{simulated_run_time, simulated_stop_time};
use manager::workloads::ownership::WorkloadKey;
use manager::workloads::store::{Managed, WorkloadStore};
use manager::workloads::{self, WorkloadController};
use manager::{ControllerKind, ControllerManager, ControllerSettings, ControllersView};
use node_upgrade::NodeUpgrade;
use pod_claims::PodClaimController;
use pod_replacement::PodReplacement;
use prediction::PredictionController;
use protection::ProtectionController;
use resource_claims::ResourceClaimController;
use settled::SettledObjects;
use timers::Timer;
use volumes::VolumeController;

/// What the controllers need from the input besides the stored objects.
#[derive(Clone, Debug, Default)]
pub struct ClusterInput {
    settled: SettledObjects,
    /// Boxed, so that none of the tables through which they pass has to hold them all at once.
    #[expect(clippy::vec_box)]
    workloads: Vec<Box<Workload>>,
    node_groups: Vec<NodeGroup>,
    new_budgets: Vec<NamespacedName>,
    is_snapshot: bool,
    /// Whether the objects are those of a running scheduler, whose controllers may have been at work.
    is_resumed: bool,
}

impl ClusterInput {
    /// Describes an input by its `objects` before admission, and its workloads and node groups. `is_snapshot` is
    /// whether it was read from a cluster.
    pub fn new(objects: &[Object], controller_objects: Vec<ControllerObject>, is_snapshot: bool) -> Self {
        let mut input = Self { settled: SettledObjects::new(objects), is_snapshot, ..Self::default() };
        for object in controller_objects {
            match object {
                ControllerObject::Workload(workload) => input.workloads.push(workload),
                ControllerObject::NodeGroup(group) => input.node_groups.push(*group),
            }
        }
        input
    }

    /// Names the PodDisruptionBudgets whose status the controllers compute. The others keep theirs.
    #[must_use]
    pub fn with_new_budgets(self, new_budgets: Vec<NamespacedName>) -> Self {
        Self { new_budgets, ..self }
    }

    /// Describes the objects that a running scheduler has observed. The volume bindings that it has started
    /// are completed.
    pub(crate) fn resumed(objects: &ObjectStore, workloads: Vec<ControllerObject>) -> Self {
        let is_binding = |object: &Object| match object {
            Object::PersistentVolumeClaim(claim) => {
                claim.spec.volume_name.is_empty() && claim.metadata.annotations.contains_key(SELECTED_NODE)
            }
            Object::PersistentVolume(volume) => {
                volume.spec.claim_ref.is_some() && volume.status.phase == "Available"
            }
            _ => false,
        };
        let objects: Vec<Object> = objects.iter().filter(|object| !is_binding(object)).collect();
        Self { is_resumed: true, ..Self::new(&objects, workloads, false) }
    }
}

/// Which simulated controllers run in a sandbox.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RunningControllers {
    /// Only the scheduler changes objects.
    None,
    /// The volume and device controllers, which is the default.
    Resources,
    /// These, and the controllers of this many workloads that are new or edited.
    Workloads(usize),
    /// The volume and device controllers, and these optional ones.
    Requested(Vec<ControllerKind>),
}

/// The controllers of a sandbox. The default has only drains and pod replacement.
#[derive(Clone, Debug)]
pub struct Controllers {
    state: SharedState,
    running: ControllerSet,
    /// The input to load at the start.
    input: Option<ClusterInput>,
    /// The node groups to adopt when the manager starts.
    node_groups: Vec<NodeGroup>,
    /// Whether applying a workload also starts the optional controllers, so that its pods run.
    starts_manager_on_apply: bool,
}

#[derive(Clone, Debug, Default)]
struct ControllerSet {
    resources: Option<ResourceControllers>,
    /// Starts with the resource controllers, but receives no list of the existing objects.
    new_budgets: Option<NewBudgetController>,
    manager: Option<ControllerManager>,
    workloads: WorkloadController,
    replacement: PodReplacement,
    drainer: Drainer,
    upgrade: Option<NodeUpgrade>,
    prediction: PredictionController,
}

impl ControllerSet {
    /// Returns the controllers in the order in which they receive an event, a work item or a timer.
    fn iter_mut(&mut self) -> impl Iterator<Item = &mut dyn Controller> {
        let always: [&mut dyn Controller; 4] =
            [&mut self.workloads, &mut self.prediction, &mut self.replacement, &mut self.drainer];
        let resources = self.resources.iter_mut().flat_map(ResourceControllers::controllers);
        let new_budgets = self.new_budgets.iter_mut().map(|it| -> &mut dyn Controller { it });
        let manager = self.manager.iter_mut().flat_map(ControllerManager::controllers);
        resources.chain(new_budgets).chain(manager).chain(always)
    }
}

#[derive(Clone, Debug)]
struct ResourceControllers {
    drivers: DeviceDrivers,
    pod_claims: PodClaimController,
    protection: ProtectionController,
    volumes: VolumeController,
    resource_claims: ResourceClaimController,
}

impl ResourceControllers {
    fn controllers(&mut self) -> [&mut dyn Controller; 5] {
        let Self { drivers, pod_claims, protection, volumes, resource_claims } = self;
        [drivers, pod_claims, protection, volumes, resource_claims]
    }
}

impl Default for Controllers {
    fn default() -> Self {
        Self {
            state: SharedState::new(0),
            running: ControllerSet::default(),
            input: None,
            node_groups: Vec::new(),
            starts_manager_on_apply: true,
        }
    }
}

impl Controllers {
    /// Creates the resource controllers. `seed` seeds the random numbers of all controllers.
    pub fn new(seed: u64) -> Self {
        let resources = ResourceControllers {
            drivers: DeviceDrivers::default(),
            pod_claims: PodClaimController::default(),
            protection: ProtectionController,
            volumes: VolumeController::new(seed),
            resource_claims: ResourceClaimController,
        };
        let running = ControllerSet { resources: Some(resources), ..ControllerSet::default() };
        Self { state: SharedState::new(seed), running, ..Self::default() }
    }

    /// Sets the device drivers of the resource controllers.
    #[must_use]
    pub fn with_drivers(mut self, drivers: DeviceDrivers) -> Self {
        if let Some(resources) = &mut self.running.resources {
            resources.drivers = drivers;
        }
        self
    }

    /// Sets the input. Its workloads become data, and only the handwritten ones without pods are reconciled.
    #[must_use]
    pub fn with_input(mut self, mut input: ClusterInput) -> Self {
        self.state.settled = std::mem::take(&mut input.settled);
        self.node_groups = std::mem::take(&mut input.node_groups);
        self.starts_manager_on_apply = !input.is_snapshot;
        self.input = Some(input);
        self
    }

    /// Returns the order of the input's handwritten workloads. It is empty once the controllers have started.
    pub(crate) fn input_order(&self) -> FileOrder {
        let workloads = self.input.iter().flat_map(|input| &input.workloads).map(Box::as_ref);
        FileOrder::new(workloads.filter(|it| it.is_handwritten()))
    }

    /// Returns the budgets whose status the resource controllers compute.
    pub(crate) fn new_budgets(&self) -> Vec<NamespacedName> {
        self.running.new_budgets.iter().flat_map(NewBudgetController::budgets).cloned().collect()
    }

    /// Enables the optional controllers, which reconcile all workloads.
    #[must_use]
    pub fn with_manager(mut self, settings: ControllerSettings) -> Self {
        self.state.settings = settings;
        self.running.manager = Some(ControllerManager::default());
        self
    }

    /// Starts the controllers and reconciles the existing objects that are not settled.
    pub fn start(&mut self, api: &mut SandboxApi, now: Time) {
        self.running.drainer = Drainer::new(api.objects());
        if let Some(resources) = &mut self.running.resources {
            api.set_has_controllers();
            let cx = &mut self.state.context(api, now);
            observe_existing(cx, &mut resources.controllers());

            let budgets = self.input.iter().flat_map(|input| &input.new_budgets);
            let controller = self.running.new_budgets.get_or_insert_default();
            budgets.for_each(|key| controller.adopt(cx, key.clone()));
        }

        let mut unfinished = Vec::new();
        if let Some(input) = self.input.take() {
            let cx = &mut self.state.context(api, now);
            unfinished = workloads::loading::load(cx, input.workloads, input.is_snapshot);
            if input.is_resumed {
                unfinished.extend(workloads::loading::restore_scales(cx));
            }
        }

        if self.has_manager() {
            self.start_manager(api, now);
            workloads::simulate_all(&mut self.state.context(api, now));
        } else if self.is_running() {
            unfinished.iter().for_each(|key| workloads::simulate(&mut self.state.context(api, now), key));
        }

        self.reconcile(api, now);
    }

    fn start_manager(&mut self, api: &mut SandboxApi, now: Time) {
        self.state.has_manager = true;
        let cx = &mut self.state.context(api, now);
        let manager = self.running.manager.get_or_insert_default();
        observe_existing(cx, &mut manager.controllers());
        manager.start(cx, std::mem::take(&mut self.node_groups));
        // The schedules and deadlines of the simulated workloads apply from now on.
        cx.queue.extend(cx.workloads.iter().map(|managed| Item::Workload(managed.key())));
    }

    /// Queues work for a watch event.
    pub fn observe(&mut self, event: &WatchEvent, api: &mut SandboxApi, now: Time) {
        let cx = &mut self.state.context(api, now);
        if cx.api.prediction.is_some() || cx.api.has_kubelets() {
            cx.queue.extend(cx.admission.observe(event).into_iter().map(Item::Pod));
        }
        self.running.iter_mut().for_each(|controller| controller.observe(cx, event));
    }

    /// Reconciles all queued items, including those queued in the process. The resulting watch events must be
    /// observed before the next call.
    pub fn reconcile(&mut self, api: &mut SandboxApi, now: Time) {
        let cx = &mut self.state.context(api, now);
        while let Some(item) = cx.queue.pop_first() {
            self.running.iter_mut().for_each(|controller| controller.reconcile(cx, &item));
        }
        self.running
            .upgrade
            .take_if(|upgrade| !upgrade.advance(cx, &mut self.running.drainer, &mut self.running.prediction));
    }

    /// Fires the timers that are due at `now`.
    pub fn advance(&mut self, api: &mut SandboxApi, now: Time) {
        let cx = &mut self.state.context(api, now);
        while let Some(timer) = cx.timers.pop_due(now) {
            self.running.iter_mut().for_each(|controller| controller.on_timer(cx, &timer));
        }
    }

    /// Runs an autoscaler scan against the scheduler if one is due, and returns whether it was.
    pub(crate) fn autoscale(&mut self, scheduler: &Scheduler, api: &mut SandboxApi, now: Time) -> bool {
        self.manager(api, now).is_ok_and(|(manager, mut cx)| manager.autoscaler.scan(&mut cx, scheduler))
    }

    /// Returns the time of the next timer.
    pub fn next_timeout(&self) -> Option<Time> {
        self.state.timers.first().map(|(at, _)| *at)
    }

    /// Returns the time and description of the next timer.
    pub(crate) fn next_timeout_reason(&self) -> Option<(Time, Str)> {
        self.state.timers.first().map(|(at, timer)| (*at, Str::from(timer.describe())))
    }

    /// Whether finite work is in progress, such as provisioning, a pod that is starting, stopping or running
    /// for a limited time, a drain, or a booting node.
    pub(crate) fn has_pending_work(&self) -> bool {
        let ControllerSet { resources, manager, drainer, .. } = &self.running;
        resources.as_ref().is_some_and(|resources| resources.volumes.provisioner.has_pending_work())
            || manager.as_ref().is_some_and(|manager| manager.has_pending_work(&self.state.settings))
            || self.state.timers.has_pending_work()
            || drainer.has_pending_work()
    }

    /// Whether the resource controllers run, which the optional controllers require.
    pub(crate) const fn is_running(&self) -> bool {
        self.running.resources.is_some()
    }

    /// Whether the optional controllers have been started. Each of them may still be disabled.
    pub(crate) const fn has_manager(&self) -> bool {
        self.running.manager.is_some()
    }

    /// Returns the event log, if the resource controllers run.
    pub(crate) fn event_log(&self) -> Option<&ControllerEventLog> {
        self.is_running().then_some(&self.state.event_log)
    }

    /// Logs a client's Binding, which has no cycle that could report it.
    pub(crate) fn log_binding(&mut self, now: Time, request: &ClientRequest) {
        let message = EventMessage::normal("Binding", format!("a client {}", request.text())).repeatable();
        self.state.event_log.add(now, "api", "Pod", &request.key, message);
    }

    /// Returns a view of the workloads and the optional controllers, if there are any.
    pub(crate) fn view(&self, api: &SandboxApi) -> Option<ControllersView> {
        let manager = self.running.manager.as_ref();
        (manager.is_some() || self.state.workloads.iter().any(|managed| managed.is_listed()))
            .then(|| ControllersView::new(manager, &self.state, api))
    }

    pub(crate) fn running(&self) -> RunningControllers {
        if self.has_manager() {
            let enabled = ControllerKind::ALL.iter().filter(|kind| self.state.settings.is_enabled(**kind));
            return RunningControllers::Requested(enabled.copied().collect());
        }
        let store = &self.state.workloads;
        let is_simulated = |managed: &&Arc<Managed>| managed.is_simulated;
        let top = store.simulated().filter(|it| store.parent(it).filter(is_simulated).is_none());
        match top.count() {
            0 if self.is_running() => RunningControllers::Resources,
            0 => RunningControllers::None,
            count => RunningControllers::Workloads(count),
        }
    }

    /// Whether a CronJob can keep creating work for ever.
    pub(crate) fn has_schedules(&self) -> bool {
        let workloads = self.state.workloads.iter_from(WorkloadKind::CronJob, "");
        self.has_manager()
            && workloads.take_while(|it| it.kind() == WorkloadKind::CronJob).any(|it| it.is_simulated)
    }

    pub(crate) const fn workloads(&self) -> &WorkloadStore {
        &self.state.workloads
    }

    /// Marks all workloads as changed, so that their status is published.
    pub(crate) fn touch_workloads(&mut self) {
        self.state.workloads.touch_all();
    }

    pub(crate) fn context<'a>(&'a mut self, api: &'a mut SandboxApi, now: Time) -> ControllerContext<'a> {
        self.state.context(api, now)
    }

    /// Returns a context for editing a workload, or an error if no controller could reconcile it.
    pub(crate) fn workload_context<'a>(
        &'a mut self,
        api: &'a mut SandboxApi,
        now: Time,
    ) -> Result<ControllerContext<'a>, EditError> {
        if self.is_running() { Ok(self.state.context(api, now)) } else { Err(EditError::NoControllers) }
    }

    /// Returns the optional controllers with a context, or an error if they have not been started.
    pub(crate) fn manager<'a>(
        &'a mut self,
        api: &'a mut SandboxApi,
        now: Time,
    ) -> Result<(&'a mut ControllerManager, ControllerContext<'a>), EditError> {
        let error =
            if self.is_running() { EditError::ControllersNotRunning } else { EditError::NoControllers };
        Ok((self.running.manager.as_mut().ok_or(error)?, self.state.context(api, now)))
    }

    /// Enables exactly the optional controllers in `names`, starting the manager if necessary.
    pub(crate) fn set_enabled(
        &mut self,
        api: &mut SandboxApi,
        now: Time,
        names: &str,
    ) -> Result<EditOutcome, EditError> {
        let settings = self.state.settings.clone().with_enabled(names)?;
        if self.is_running() && !self.has_manager() {
            self.state.settings = settings.clone();
            self.start_manager(api, now);
        }
        let (manager, mut cx) = self.manager(api, now)?;
        for kind in ControllerKind::ALL {
            manager.switch(&mut cx, *kind, settings.is_enabled(*kind));
        }
        Ok(EditOutcome::ControllersSet(settings))
    }

    /// Creates or updates a workload or node group. The other workloads that are only data stay so.
    pub(crate) fn apply(&mut self, api: &mut SandboxApi, now: Time, object: ControllerObject) -> Applied {
        let needs_manager = self.starts_manager_on_apply || matches!(object, ControllerObject::NodeGroup(_));
        if needs_manager && !self.has_manager() {
            self.start_manager(api, now);
        }
        let cx = &mut self.state.context(api, now);
        match object {
            ControllerObject::Workload(workload) => workloads::updates::apply(cx, *workload),
            ControllerObject::NodeGroup(group) => {
                self.running.manager.get_or_insert_default().apply(cx, *group)
            }
        }
    }

    /// Checks that the quotas have room for an object of a manifest, if it is a new workload.
    pub(crate) fn admit(
        &mut self,
        api: &mut SandboxApi,
        now: Time,
        object: &ControllerObject,
    ) -> Result<(), ApiError> {
        let cx = &mut self.state.context(api, now);
        match object.as_workload() {
            Some(new) if cx.workloads.get(&(new.kind(), new.key())).is_none() => {
                workloads::object_counts::admit(cx, new, &ObjectRef::new(new.kind_name(), new.key()))
            }
            _ => Ok(()),
        }
    }

    /// Lets the workloads that have no pods yet get every container that admission adds to another in their namespace.
    pub(crate) const fn presume_all_sidecars(&mut self) {
        self.state.workloads.neighbors.gives_all_containers = true;
    }

    /// Starts draining nodes. Unless `is_forced`, fails if one of their pods has no controller.
    pub(crate) fn drain(
        &mut self,
        api: &mut SandboxApi,
        now: Time,
        nodes: &[Str],
        is_forced: bool,
    ) -> Result<EditOutcome, EditError> {
        if self.running.upgrade.is_some() {
            return Err(EditError::ConcurrentUpgrade);
        }
        self.running.drainer.start(&mut self.state.context(api, now), nodes, is_forced)
    }

    /// Returns the node whose turn it is in an upgrade.
    pub(crate) fn upgrading_node(&self) -> Option<&Str> {
        self.running.upgrade.as_ref()?.current_node()
    }

    /// Starts upgrading nodes in turn.
    pub(crate) fn upgrade(
        &mut self,
        api: &mut SandboxApi,
        now: Time,
        nodes: Vec<Str>,
        strategy: UpgradeStrategy,
    ) -> Result<EditOutcome, EditError> {
        if self.running.upgrade.is_some() || !self.running.drainer.is_idle() {
            return Err(EditError::ConcurrentUpgrade);
        }
        let outcome = EditOutcome::UpgradeStarted(nodes.len(), strategy, node_upgrade::DRAIN_INTERVAL);
        self.running.upgrade = Some(NodeUpgrade::start(&mut self.state.context(api, now), nodes, strategy)?);
        Ok(outcome)
    }

    /// Returns the workloads whose controllers a prediction has started.
    pub(crate) const fn resumed(&self) -> &BTreeSet<WorkloadKey> {
        &self.state.resumed
    }

    pub(crate) const fn failed_jobs(&self) -> &BTreeMap<NamespacedName, JobFailure> {
        &self.state.failed_jobs
    }

    pub(crate) fn start_failure(&self, pod: &NamespacedName) -> Option<&StartFailure> {
        self.state.admission.failure(pod)
    }

    /// Starts to predict from the state that the input reports.
    pub(crate) fn start_prediction(&mut self, inventory: &Arc<Inventory>, api: &mut SandboxApi, now: Time) {
        self.starts_manager_on_apply = false;
        self.running.prediction.begin(&mut self.state.context(api, now), inventory);
    }

    pub(crate) fn start_time(&self, pod: &Pod) -> Option<StartTime> {
        self.running.prediction.start_times.as_ref().map(|times| times.of(pod))
    }

    pub(crate) fn starting_pods(&self) -> impl Iterator<Item = &Arc<Pod>> {
        self.running.prediction.starting.values()
    }

    /// Returns when a pod is next evicted because its `tolerationSeconds` expire, a predicted pod becomes ready, or an
    /// upgrade goes on.
    pub(crate) fn next_awaited_change(&self) -> Option<Time> {
        self.state.timers.next(|timer| match timer {
            Timer::Evict(_) | Timer::Upgrade => true,
            // Simulated kubelets may start the pods of a CronJob for ever.
            Timer::Start(_) => !self.has_manager(),
            _ => false,
        })
    }

    /// Sets whether applying a workload starts the optional controllers. By default it does, except in a snapshot.
    pub(crate) const fn set_starts_manager_on_apply(&mut self, starts: bool) {
        self.starts_manager_on_apply = starts;
    }

    /// Handles the preemption of a pod or its deletion by a user, before it is deleted. A prediction replaces it.
    pub(crate) fn on_deleted(&mut self, pod: &NamespacedName, api: &mut SandboxApi, now: Time) {
        let mut cx = self.state.context(api, now);
        if cx.api.prediction.is_none() {
            return;
        }
        let Some(pod) = cx.pod(pod) else { return };

        prediction::resume_owner(&mut cx, &pod, &[WorkloadKind::DaemonSet]);
        cx.replace_on_deletion(&pod);
    }

    /// Returns the map from each replacement pod to the pod that it replaces.
    pub(crate) const fn replacements(&self) -> &BTreeMap<NamespacedName, NamespacedName> {
        &self.running.replacement.replaced
    }
}

/// Delivers every existing object to controllers that are starting, like a watch's initial list.
fn observe_existing(cx: &mut ControllerContext<'_>, controllers: &mut [&mut dyn Controller]) {
    let objects = cx.api.objects().clone();
    for event in objects.iter().map(WatchEvent::Added) {
        controllers.iter_mut().for_each(|controller| controller.observe(cx, &event));
    }
}
