//! The simulated controllers and the loop that runs them.
//!
//! Every controller implements the `Controller` trait and shares one work queue, one set of timers and one
//! event log with the others. There are three groups:
//!
//! - Drains and [`pod_replacement`] run in every sandbox.
//! - The resource controllers bind and provision volumes, create and release the claims of pods, and publish
//!   devices ([`device_drivers`]). They run in a sandbox that has [`Controllers::new`].
//! - The kubelets and the node, workload and disruption controllers of the [`manager`] are optional.
//!
//! The controllers are deterministic: they run in simulated time, are cloned with the sandbox, draw random
//! numbers from one seed and iterate in a defined order.

mod context;
pub mod device_drivers;
mod drain;
mod event_log;
pub mod manager;
mod pod_claims;
mod pod_index;
pub mod pod_replacement;
mod protection;
mod provisioner;
mod resource_claims;
mod timers;
mod volumes;
pub(crate) mod workload_status;

use std::collections::BTreeMap;

use schedscope_api::watch::WatchEvent;
use schedscope_api::workloads::ControllerObject;
use schedscope_api::{NamespacedName, Str, Time};
use schedscope_scheduler::Scheduler;

use crate::edit::{EditError, EditOutcome};
use crate::store::{Applied, SandboxApi};
use context::{Controller, ControllerContext, SharedState};
use device_drivers::DeviceDrivers;
use drain::Drainer;
pub use event_log::{ControllerEvent, ControllerEventLog};
use manager::workloads::store::WorkloadStore;
use manager::{ControllerKind, ControllerManager, ControllerSettings, ControllersView};
use pod_claims::PodClaimController;
use pod_replacement::PodReplacement;
use protection::ProtectionController;
use resource_claims::ResourceClaimController;
use volumes::VolumeController;

/// The controllers of a sandbox. The default has only drains and pod replacement.
#[derive(Clone, Debug)]
pub struct Controllers {
    state: SharedState,
    running: RunningControllers,
    /// Workloads and node groups to adopt when the manager starts.
    initial_objects: Vec<ControllerObject>,
}

#[derive(Clone, Debug, Default)]
struct RunningControllers {
    resources: Option<ResourceControllers>,
    manager: Option<ControllerManager>,
    replacement: PodReplacement,
    drainer: Drainer,
}

impl RunningControllers {
    /// Returns the controllers in the order in which they receive an event, a work item or a timer.
    fn iter_mut(&mut self) -> impl Iterator<Item = &mut dyn Controller> {
        let always: [&mut dyn Controller; 2] = [&mut self.replacement, &mut self.drainer];
        let resources = self.resources.iter_mut().flat_map(ResourceControllers::controllers);
        resources.chain(self.manager.iter_mut().flat_map(ControllerManager::controllers)).chain(always)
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
            running: RunningControllers::default(),
            initial_objects: Vec::new(),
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
        let running = RunningControllers { resources: Some(resources), ..RunningControllers::default() };
        Self { state: SharedState::new(seed), running, initial_objects: Vec::new() }
    }

    /// Sets the device drivers of the resource controllers.
    #[must_use]
    pub fn with_drivers(mut self, drivers: DeviceDrivers) -> Self {
        if let Some(resources) = &mut self.running.resources {
            resources.drivers = drivers;
        }
        self
    }

    /// Enables the optional controllers, with initial workloads and node groups.
    #[must_use]
    pub fn with_manager(mut self, settings: ControllerSettings, objects: Vec<ControllerObject>) -> Self {
        self.state.settings = settings;
        self.running.manager = Some(ControllerManager::default());
        self.initial_objects = objects;
        self
    }

    /// Starts the controllers and reconciles every existing object.
    pub fn start(&mut self, api: &mut SandboxApi, now: Time) {
        if let Some(resources) = &mut self.running.resources {
            api.set_has_controllers();
            observe_existing(&mut self.state.context(api, now), &mut resources.controllers());
        }
        if self.has_manager() {
            self.start_manager(api, now);
        }
        self.reconcile(api, now);
    }

    fn start_manager(&mut self, api: &mut SandboxApi, now: Time) {
        let cx = &mut self.state.context(api, now);
        let manager = self.running.manager.get_or_insert_default();
        observe_existing(cx, &mut manager.controllers());
        manager.start(cx, std::mem::take(&mut self.initial_objects));
    }

    /// Queues work for a watch event.
    pub fn observe(&mut self, event: &WatchEvent, api: &mut SandboxApi, now: Time) {
        let cx = &mut self.state.context(api, now);
        self.running.iter_mut().for_each(|controller| controller.observe(cx, event));
    }

    /// Reconciles all queued items, including those queued in the process. The resulting watch events must be
    /// observed before the next call.
    pub fn reconcile(&mut self, api: &mut SandboxApi, now: Time) {
        let cx = &mut self.state.context(api, now);
        while let Some(item) = cx.queue.pop_first() {
            self.running.iter_mut().for_each(|controller| controller.reconcile(cx, &item));
        }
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

    /// Returns the time and description of the next timer.
    pub fn next_timeout(&self) -> Option<(Time, Str)> {
        self.state.timers.first().map(|(at, timer)| (*at, Str::from(timer.describe())))
    }

    /// Whether finite work is in progress, such as provisioning, a pod that is starting, stopping or running
    /// for a limited time, a drain, or a booting node.
    pub(crate) fn has_pending_work(&self) -> bool {
        let RunningControllers { resources, manager, drainer, .. } = &self.running;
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

    /// Returns a view of the optional controllers, if they have been started.
    pub(crate) fn view(&self, api: &SandboxApi) -> Option<ControllersView> {
        self.running.manager.as_ref().map(|manager| manager.view(&self.state, api))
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

    /// Creates or updates a workload or node group, starting the manager if necessary.
    pub(crate) fn apply(&mut self, api: &mut SandboxApi, now: Time, object: ControllerObject) -> Applied {
        if !self.has_manager() {
            self.start_manager(api, now);
        }
        self.running.manager.get_or_insert_default().apply(&mut self.state.context(api, now), object)
    }

    /// Starts draining a node. Unless `is_forced`, fails if one of its pods has no controller.
    pub(crate) fn drain(
        &mut self,
        api: &mut SandboxApi,
        now: Time,
        node: &Str,
        is_forced: bool,
    ) -> Result<EditOutcome, EditError> {
        let retry = if self.has_manager() { drain::Retry::Timer } else { drain::Retry::WatchEvent };
        self.running.drainer.start(&mut self.state.context(api, now), node, is_forced, retry)
    }

    /// Enables the replacement of preemption victims, unless the optional controllers recreate pods.
    pub(crate) const fn replace_victims(&mut self) {
        self.running.replacement.replaces_victims |= !self.has_manager();
    }

    /// Handles the preemption of a pod, before it is deleted.
    pub(crate) fn on_preempted(&mut self, pod: &NamespacedName, api: &mut SandboxApi, now: Time) {
        let mut cx = self.state.context(api, now);
        if let Some(pod) = cx.pod(pod).filter(|_| self.running.replacement.replaces_victims) {
            cx.replace_on_deletion(&pod);
        }
    }

    /// Returns the map from each replacement pod to the pod that it replaces.
    pub(crate) const fn replacements(&self) -> &BTreeMap<NamespacedName, NamespacedName> {
        &self.running.replacement.replaced
    }
}

/// Delivers every existing object to controllers that are starting, like a watch's initial list.
fn observe_existing(cx: &mut ControllerContext<'_>, controllers: &mut [&mut dyn Controller]) {
    let events: Vec<WatchEvent> = cx.api.objects().iter().map(WatchEvent::Added).collect();
    for event in &events {
        controllers.iter_mut().for_each(|controller| controller.observe(cx, event));
    }
}
