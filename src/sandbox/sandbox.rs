//! The sandbox driver, which connects the scheduler core, the in-memory API and simulated time.
//!
//! Effects are executed immediately unless a fault delays them, and their changes return to the core as watch
//! events, so the scheduler observes its own writes no earlier than in a real cluster. This module reads no clock;
//! the caller advances time.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use schedscope_api::autoscaling::Autoscaler;
use schedscope_api::control_plane::Halted;
use schedscope_api::inventory::{InputPart, Inventory};
use schedscope_api::manifest::{Loaded, ManifestErrors, Source};
use schedscope_api::objects::{Node, Pod};
use schedscope_api::watch::WatchEvent;
use schedscope_api::workloads::{ControllerObject, Workload};
use schedscope_api::{Duration, Kind, NamespacedName, Object, Str, Time};
use schedscope_recording::recorder::{InputLog, SharedInputLog};
use schedscope_recording::{InputSink, Mark, MarkKind, handle_input};
use schedscope_scheduler::effect::{ApiFailure, Effect, EffectKind};
use schedscope_scheduler::extender_policy::ExtenderPolicy;
use schedscope_scheduler::framework::Framework;
use schedscope_scheduler::framework::extender::{ExtenderCall, ExtenderResponse};
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::{Scheduler, SchedulerError, SchedulerOptions, TieBreak};

use crate::backlog::DormantPods;
use crate::change_feed::{ChangeFeed, FeedEntry};
use crate::controllers::kubelet_admission::StartFailure;
use crate::controllers::manager::{ControllersView, workloads};
use crate::controllers::{ControllerEventLog, Controllers, RunningControllers, node_status, workload_status};
use crate::edit::{self, ApplySummary, Edit, EditError, EditOutcome, EditTarget, EditableManifest};
use crate::faults::{FaultsView, Injector};
use crate::file_order::FileOrder;
use crate::missed_requeue::LastChange;
use crate::pod_timing::StartTime;
use crate::scenario::plan::Plan;
use crate::scenario::{self, Scenario};
use crate::store::object_limit::ObjectLimit;
use crate::store::requests::{self, ClientRequest, ClientVerb, RequestResult};
use crate::store::{ApiError, Applied, SandboxApi, writes};
use crate::variation::{HeldPods, Variation};
use crate::workloads::{JobFailure, UncertainSidecars, Workloads};

/// Minimum time between scheduling cycles, so that no two pods have the same queue timestamp.
pub const TICK: Duration = Duration::from_micros(1);

/// A simulated cluster with its scheduler.
#[derive(Clone, Debug)]
pub struct Sandbox {
    scheduler: Scheduler,
    pub(crate) api: SandboxApi,
    pub(crate) now: Time,
    start: Time,
    /// The time by which the clock advances after each scheduling cycle.
    cycle_time: Duration,
    /// Effects from the core that have not been executed yet.
    effects: VecDeque<Effect>,
    held_pods: HeldPods,
    last_change: LastChange,
    pub(crate) dormant_pods: DormantPods,
    pub(crate) faults: Injector,
    extenders: ExtenderPolicy,
    pub(crate) controllers: Controllers,
    /// The running scenario, if any.
    pub(crate) scenario: Option<Scenario>,
    /// Set between `begin_capture` and `end_capture`.
    capture: Option<Capture>,
    /// Watch events of the last capture.
    last_events: Vec<WatchEvent>,
    input_log: Option<SharedInputLog>,
    /// The number of inputs that the scheduler has received from this sandbox.
    n_inputs: u64,
    change_feed: ChangeFeed,
    inventory: Arc<Inventory>,
    /// The namespace of applied objects that have none, if it is not `default`.
    manifest_namespace: Option<Str>,
    /// Set if the input is a snapshot. The mutex only lets clones of the sandbox on other threads share it.
    loaded: Option<Arc<Mutex<LoadedState>>>,
}

/// A snapshot of a cluster before the simulation changed it.
#[derive(Clone, Debug)]
pub struct LoadedState {
    /// The scheduler with the loaded objects. Its pods have the conditions that the cluster's scheduler set.
    pub scheduler: Scheduler,
    /// The inventory of the input, without what edits added.
    pub inventory: Arc<Inventory>,
    /// The signs that the input lacks objects, once an analysis has searched for them.
    pub signs_of_gaps: Arc<OnceLock<SignsOfGaps>>,
}

/// What a pass over all loaded objects shows about others that are missing.
#[derive(Clone, Debug)]
pub struct SignsOfGaps {
    /// The references to objects that the input lacks.
    pub dangling_references: Vec<Reference>,
    /// The lowest number of nodes that a message of the cluster's scheduler counts.
    pub fewest_counted_nodes: Option<usize>,
    /// Whether other objects suggest pods in namespaces that have none.
    pub has_few_namespaces: bool,
}

/// A dependency of one object on another.
#[derive(Clone, Debug)]
pub struct Reference {
    /// The object that cannot be in its state without the other.
    pub from: (Kind, NamespacedName),
    /// The other object.
    pub to: (Kind, NamespacedName),
}

/// The extender calls and watch events of one operation.
#[derive(Clone, Debug, Default)]
struct Capture {
    /// Responses to use instead of calling the extenders.
    queued_responses: VecDeque<ExtenderResponse>,
    responses: Vec<ExtenderResponse>,
    events: Vec<WatchEvent>,
}

impl Sandbox {
    /// Creates a scheduler for a cluster and delivers every object to it like a watch's initial list, pending
    /// pods last.
    ///
    /// # Errors
    /// Returns an error if no scheduler can be built from the profiles.
    pub fn new(
        profiles: Vec<Framework>,
        options: SchedulerOptions,
        api: SandboxApi,
        start: Time,
    ) -> Result<Self, SchedulerError> {
        Self::recorded(profiles, options, api, start, None)
    }

    /// Like `new`, but records every input from the start.
    ///
    /// # Errors
    /// Returns an error if no scheduler can be built from the profiles.
    pub fn recorded(
        profiles: Vec<Framework>,
        options: SchedulerOptions,
        mut api: SandboxApi,
        start: Time,
        log: Option<InputLog>,
    ) -> Result<Self, SchedulerError> {
        let scheduler = Scheduler::new(profiles, options)?;
        api.take_events();
        api.start_pods_after_existing(start);

        let mut objects = api.objects().clone();
        let pods = std::mem::take(&mut objects.pods);
        let mut sandbox =
            Self { input_log: log.map(SharedInputLog::new), ..Self::from_parts(scheduler, api, start) };

        for object in objects.iter() {
            sandbox.handle(Input::Added(object));
        }
        if sandbox.input_log.is_some() {
            for pod in pods.values().filter(|pod| pod.is_assigned()) {
                sandbox.handle(Input::Added(Object::Pod(Arc::clone(pod))));
            }
        } else {
            sandbox.scheduler.add_assigned_pods(start, &pods);
        }
        for pod in sandbox.api.initial_queue() {
            sandbox.now += TICK;
            sandbox.handle(Input::Added(Object::Pod(pod)));
        }

        sandbox.settle();
        sandbox.scheduler.prepare_snapshot();
        Ok(sandbox)
    }

    /// Creates a sandbox around a running scheduler, with the objects that it has observed and its pending effects.
    /// Nothing is executed until [`Self::settle`] or the next operation.
    pub(crate) fn resume(
        scheduler: Scheduler,
        start: Time,
        now: Time,
        effects: impl IntoIterator<Item = Effect>,
    ) -> Self {
        let mut api = SandboxApi::resumed(scheduler.objects().clone(), SandboxApi::default().quota, now);
        api.start_pods_after_existing(now);
        Self {
            now,
            last_change: LastChange::at(now),
            effects: effects.into_iter().collect(),
            ..Self::from_parts(scheduler, api, start)
        }
    }

    fn from_parts(scheduler: Scheduler, mut api: SandboxApi, start: Time) -> Self {
        api.set_release(scheduler.gates().release());
        Self {
            scheduler,
            api,
            now: start,
            start,
            effects: VecDeque::new(),
            held_pods: HeldPods::default(),
            last_change: LastChange::at(start),
            dormant_pods: DormantPods::default(),
            faults: Injector::default(),
            extenders: ExtenderPolicy::Omit,
            controllers: Controllers::default(),
            scenario: None,
            capture: None,
            last_events: Vec::new(),
            input_log: None,
            n_inputs: 0,
            change_feed: ChangeFeed::default(),
            inventory: Arc::default(),
            manifest_namespace: None,
            cycle_time: Duration::ZERO,
            loaded: None,
        }
        .with_omissions_listed()
    }

    /// Returns a copy of the cluster and its controllers with a newly started scheduler. The copy has no faults and
    /// is not recorded.
    ///
    /// # Errors
    /// Returns an error if no scheduler can be built from the profiles.
    pub fn with_new_scheduler(
        &self,
        profiles: Vec<Framework>,
        options: SchedulerOptions,
    ) -> Result<Self, SchedulerError> {
        let started = Self::new(profiles, options, self.api.clone(), self.now)?;
        let controllers = self.controllers.clone();
        let manifest_namespace = self.manifest_namespace.clone();
        Ok(Self {
            start: self.start,
            cycle_time: self.cycle_time,
            controllers,
            manifest_namespace,
            ..started
        }
        .with_input_of(self))
    }

    /// Sets what is known about the input from which the cluster was loaded. For a snapshot, the current state
    /// becomes [`Self::as_loaded`].
    #[must_use]
    pub fn with_inventory(mut self, inventory: Inventory) -> Self {
        self.api.set_inventory(&inventory);
        let inventory = Arc::new(inventory);
        let loaded = inventory.is_snapshot.then(|| {
            let state = LoadedState {
                scheduler: self.scheduler.clone(),
                inventory: Arc::clone(&inventory),
                signs_of_gaps: Arc::default(),
            };
            Arc::new(Mutex::new(state))
        });
        Self { inventory, loaded, ..self }.with_omissions_listed()
    }

    /// Declares that the cluster derives from the same input as `other`.
    #[must_use]
    pub fn with_input_of(self, other: &Self) -> Self {
        Self { inventory: Arc::clone(&other.inventory), loaded: other.loaded.clone(), ..self }
            .with_omissions_listed()
    }

    /// Returns a copy of the state before the simulation, or `None` if the input is not a snapshot.
    pub fn as_loaded(&self) -> Option<LoadedState> {
        Some(self.loaded.as_ref()?.lock().unwrap_or_else(PoisonError::into_inner).clone())
    }

    /// Returns what is known about the input from which the cluster was loaded.
    pub const fn inventory(&self) -> &Arc<Inventory> {
        &self.inventory
    }

    /// Returns the inventory mutably, to record what a change approximates or omits.
    pub fn inventory_mut(&mut self) -> &mut Inventory {
        Arc::make_mut(&mut self.inventory)
    }

    /// Returns the injected faults and what they hold back.
    pub fn faults(&self) -> FaultsView {
        self.faults.view(self.now)
    }

    /// Removes the injected faults, and completes what they hold back.
    #[must_use]
    pub fn without_faults(mut self) -> Self {
        if !self.faults().is_empty() {
            self.faults.clear();
            self.settle();
        }
        self
    }

    /// Sets whether extenders are called. By default, they are omitted.
    #[must_use]
    pub fn with_extenders(self, extenders: ExtenderPolicy) -> Self {
        Self { extenders, ..self }.with_omissions_listed()
    }

    /// Makes the inventory, from which every report takes its warnings, agree with the policy for extenders.
    fn with_omissions_listed(mut self) -> Self {
        if self.scheduler.has_extenders() {
            let urls = self.scheduler.extender_urls();
            let are_called = matches!(self.extenders, ExtenderPolicy::Query(_));
            self.inventory_mut().set_extenders_omitted(urls, !are_called);
        }
        self
    }

    /// Restarts the scheduler with a valid configuration. Its extenders are omitted, because no flag has allowed them.
    pub(crate) fn restart_scheduler(&mut self, configuration: String) {
        let earlier = self.scheduler.extender_urls();
        self.extenders = ExtenderPolicy::Omit;
        self.faults.cancel_calls();
        self.input(Input::Command(Command::Configure { configuration }));

        let current = self.scheduler.extender_urls();
        self.inventory_mut().ignored.retain(|it| it.part != InputPart::Setting);
        self.inventory_mut().set_extenders_omitted(earlier, false);
        self.inventory_mut().set_extenders_omitted(current, true);
    }

    /// Returns whether a restart, which omits the extenders, would change more than the user has edited.
    pub(crate) fn depends_on_extenders(&self) -> bool {
        self.scheduler.has_extenders() && !matches!(self.extenders, ExtenderPolicy::Omit)
    }

    /// Adds controllers and lets them reconcile the cluster immediately.
    #[must_use]
    pub fn with_controllers(mut self, mut controllers: Controllers) -> Self {
        let order = controllers.input_order();
        controllers.start(&mut self.api, self.now);
        self.controllers = controllers;
        self.deliver_events_in(&order);
        self.settle();
        self
    }

    /// Starts the controllers of all workloads, including the inferred ones. If each has the pods that it
    /// requires, nothing changes.
    ///
    /// No other optional controller starts: a pod is ready once it is bound, never finishes, and no CronJob fires.
    #[must_use]
    pub fn with_workload_controllers(mut self) -> Self {
        self.controllers.set_starts_manager_on_apply(false);
        workloads::simulate_all(&mut self.controllers.context(&mut self.api, self.now));
        self.settle();
        self
    }

    /// Starts reconciling one workload, without changing it.
    pub fn start_controller_of(&mut self, workload: &Workload) {
        let cx = &mut self.controllers.context(&mut self.api, self.now);
        workloads::simulate(cx, &(workload.kind(), workload.key()));
        self.settle();
    }

    /// Resumes a rollout that was in progress in the input. The rollout of an inferred or custom workload is otherwise
    /// left as it was loaded, because its strategy is unknown.
    pub fn continue_rollout_of(&mut self, workload: &Workload) {
        let cx = &mut self.controllers.context(&mut self.api, self.now);
        let key = (workload.kind(), workload.key());
        if let Some(current) = cx.workloads.get(&key).map(|it| Workload::clone(&it.workload)) {
            workloads::update(cx, &key, current);
        }
        self.settle();
    }

    /// Stops reconciling the workloads that control a pod, so that the caller can replace or copy the pod.
    pub fn suspend_owners(&mut self, pod: &Pod) {
        self.controllers.context(&mut self.api, self.now).workloads.suspend_owners(pod);
    }

    /// Returns the workloads.
    pub const fn workloads(&self) -> Workloads<'_> {
        Workloads::new(self.controllers.workloads(), &self.api)
    }

    /// Returns the PodDisruptionBudgets that were written without a status.
    pub fn new_budgets(&self) -> Vec<NamespacedName> {
        self.controllers.new_budgets()
    }

    /// Returns which simulated controllers run.
    pub fn running_controllers(&self) -> RunningControllers {
        self.controllers.running()
    }

    /// Creates one pod of a workload, with its claims, as its controller would. Returns the pod's key.
    ///
    /// # Errors
    /// Returns the API's error if the pod is rejected.
    pub fn create_pod_of(&mut self, workload: Workload) -> Result<NamespacedName, ApiError> {
        self.now += TICK;
        let mut cx = self.controllers.context(&mut self.api, self.now);
        let created = workloads::single_pod::create(&mut cx, &self.scheduler, workload);
        self.settle();
        created
    }

    /// Lets each cycle take simulated time, so that timers expire while a user only steps.
    #[must_use]
    pub fn with_cycle_time(self, cycle_time: Duration) -> Self {
        Self { cycle_time, ..self }
    }

    /// Sets the namespace of applied objects that have none, like kubectl's `--namespace`.
    #[must_use]
    pub fn with_manifest_namespace(self, namespace: Option<&str>) -> Self {
        Self { manifest_namespace: namespace.map(Str::from), ..self }
    }

    /// Returns the namespace of the applied objects that name none.
    pub fn manifest_namespace(&self) -> &str {
        self.manifest_namespace.as_deref().unwrap_or("default")
    }

    /// Decodes a manifest for [`Self::apply_manifest`]. An object with `generateName` gets a name that is not in
    /// use, so applying a manifest twice creates it twice.
    ///
    /// # Errors
    /// Returns the syntax and decoding errors.
    pub fn load_manifest(&self, source: &Source) -> Result<Loaded, ManifestErrors> {
        let mut loaded = edit::manifest::decode(source, self.manifest_namespace.clone())?;
        // With the resourceVersion, the names of earlier manifests need not be tried again.
        let seed = self.scheduler().seed().wrapping_add(self.api.next_version());
        loaded.generate_names(seed, |name, key| {
            let stored = Kind::ALL.iter().find(|kind| kind.as_str() == name);
            stored.is_some_and(|kind| self.api.objects().get(*kind, key).is_some())
                || (name != Kind::Pod.as_str() && self.workloads().iter().any(|it| it.workload.key() == *key))
        });
        Ok(loaded)
    }

    /// Creates or replaces the objects and workloads of a manifest, and adds those that are not simulated to the
    /// inventory.
    ///
    /// # Errors
    /// Returns an error if an object is invalid. The cluster is unchanged in that case.
    pub fn apply_manifest(&mut self, loaded: Loaded) -> Result<ApplySummary, EditError> {
        let pools = Arc::clone(&loaded.inventory.autoscaling);
        let corrected = edit::manifest::corrected(&loaded, &self.inventory);
        let ignored = edit::manifest::still_ignored(&loaded, &self.inventory);
        let order =
            FileOrder::new(loaded.controller_objects.iter().filter_map(ControllerObject::as_workload));
        let mut summary = edit::manifest::apply(&mut self.controllers, &mut self.api, loaded, self.now)?;
        corrected.iter().for_each(|id| self.forget_invalid(id));
        if ignored != self.inventory.ignored {
            self.inventory_mut().ignored = ignored;
        }

        for pool in pools.groups.values().filter(|it| it.autoscaler == Autoscaler::Karpenter) {
            let result = match Arc::make_mut(&mut self.inventory_mut().autoscaling).apply(pool) {
                None => Applied::Created,
                Some(old) if old == pool.spec => Applied::Unchanged,
                Some(_) => Applied::Configured,
            };
            summary.add(&format!("nodepool/{}", pool.name()), result);
        }
        for (kind, count) in summary.not_simulated() {
            *self.inventory_mut().not_simulated.entry(kind.clone()).or_default() += count;
        }

        // The pods of the manifest arrive before any controller has created one.
        self.deliver_events_in(&order);
        self.controllers.reconcile(&mut self.api, self.now);
        self.deliver_events_in(&order);
        self.settle();
        Ok(summary)
    }

    /// Returns what is uncertain about the containers of a new pod, if no other pod of its workload shows them.
    pub fn uncertain_sidecars(&self, pod: &Pod) -> UncertainSidecars {
        workloads::neighbors::uncertain_sidecars(self.controllers.workloads(), &self.api, pod)
            .unwrap_or_default()
    }

    /// Gives new pods the containers that are otherwise [withheld](UncertainSidecars::withheld).
    pub const fn presume_all_sidecars(&mut self) {
        self.controllers.presume_all_sidecars();
    }

    /// Ends the warning about an invalid object of the input, which has been replaced or deleted.
    pub(crate) fn forget_invalid(&mut self, id: &(Str, NamespacedName)) {
        if self.inventory.invalid_objects.contains_key(id) {
            Arc::make_mut(&mut self.inventory_mut().invalid_objects).remove(id);
        }
    }

    /// Replaces a workload with a modified copy, like `kubectl patch`, or creates it. Its controller runs from then
    /// on, even if nothing has changed.
    ///
    /// # Errors
    /// Returns an error if an immutable field is changed or the sandbox has no controllers.
    pub fn apply_workload(&mut self, workload: Workload) -> Result<Applied, EditError> {
        self.now += TICK;
        let mut cx = self.controllers.workload_context(&mut self.api, self.now)?;
        workloads::updates::validate(cx.workloads, &workload)?;
        let applied = workloads::updates::patch(&mut cx, workload);
        self.settle();
        Ok(applied)
    }

    /// Adds one node as [`Edit::AddNodes`] does, and returns its name. `like` may be a modified copy of a node.
    ///
    /// # Errors
    /// Returns an error if the node is invalid or exceeds the object limit.
    pub(crate) fn add_node_like(&mut self, like: &Node) -> Result<Str, EditError> {
        self.now += TICK;
        let names = edit::new_node::add(&mut self.controllers.context(&mut self.api, self.now), like, 1);
        self.settle();
        Ok(names?.pop().unwrap_or_default())
    }

    /// Makes the sandbox predict what a real cluster does from its current state: see [`crate::controllers::prediction`].
    /// Preempted and deleted pods are replaced, and no edit starts the kubelets.
    #[must_use]
    pub fn with_prediction(mut self, variation: Variation) -> Self {
        self.api.prediction = Some(variation);
        self.cycle_time = Duration::ZERO;
        if let Some(seed) = variation.tie_seed(self.scheduler.seed()) {
            self.scheduler.reseed(seed);
        }
        self.scheduler.set_victim_order(variation.order);
        if variation.takes_first_tied_node {
            self.scheduler.set_tie_break(TieBreak::ByName);
        }
        self.controllers.start_prediction(&self.inventory, &mut self.api, self.now);
        self
    }

    /// Returns how long a pod takes to become ready, if the sandbox is a prediction.
    pub fn start_time(&self, pod: &Pod) -> Option<StartTime> {
        self.controllers.start_time(pod)
    }

    /// Returns the pods that were starting when the prediction began, and which it lets become ready.
    pub fn starting_pods(&self) -> impl Iterator<Item = &Arc<Pod>> {
        self.controllers.starting_pods()
    }

    /// Returns the node whose turn it is in an upgrade, or `None` if no upgrade is in progress.
    pub fn upgrading_node(&self) -> Option<&Str> {
        self.controllers.upgrading_node()
    }

    /// Returns why a simulated kubelet does not start a bound pod.
    pub fn start_failure(&self, pod: &NamespacedName) -> Option<&StartFailure> {
        self.controllers.start_failure(pod)
    }

    /// Stops the work of the components that are down.
    #[must_use]
    pub const fn with_halted(mut self, halted: Halted) -> Self {
        self.api.halted = halted;
        self
    }

    /// Returns the work that is not done, because a component is down.
    pub const fn halted(&self) -> Halted {
        self.api.halted
    }

    /// Starts the workload controllers that a prediction has started in `other`, so that the two are comparable.
    pub fn resume_controllers_of(&mut self, other: &Self) {
        for key in other.controllers.resumed() {
            workloads::simulate(&mut self.controllers.context(&mut self.api, self.now), key);
        }
        self.settle();
    }

    /// Returns the Jobs that have failed, or have lost an index, since the sandbox became a prediction.
    pub const fn failed_jobs(&self) -> &BTreeMap<NamespacedName, JobFailure> {
        self.controllers.failed_jobs()
    }

    /// Returns the map from each replacement pod to the pod that it replaces.
    pub fn replacements(&self) -> &BTreeMap<NamespacedName, NamespacedName> {
        self.controllers.replacements()
    }

    /// Attaches a scenario that starts at the current time.
    #[must_use]
    pub fn with_scenario(mut self, plan: Arc<Plan>) -> Self {
        self.controllers.set_starts_manager_on_apply(true);
        self.scenario = Some(Scenario::new(plan, self.api.objects(), self.now));
        scenario::run::run_due(&mut self);
        self
    }

    /// Returns the scenario, if any.
    pub fn scenario(&self) -> Option<&Scenario> {
        self.scenario.as_ref()
    }

    /// Sets the limit on the number of objects that the simulation creates.
    pub const fn set_object_limit(&mut self, limit: ObjectLimit) {
        self.api.quota.limit = limit;
    }

    /// Returns the controllers' event log, if there are controllers.
    pub fn controllers(&self) -> Option<&ControllerEventLog> {
        self.controllers.event_log()
    }

    /// Returns the scheduler.
    pub fn scheduler(&self) -> &Scheduler {
        &self.scheduler
    }

    /// Returns the scheduler mutably, to drain its internal errors or toggle tracing.
    pub fn scheduler_mut(&mut self) -> &mut Scheduler {
        &mut self.scheduler
    }

    /// Returns the in-memory API.
    pub fn api(&self) -> &SandboxApi {
        &self.api
    }

    /// Returns the current simulated time.
    pub fn now(&self) -> Time {
        self.now
    }

    /// Returns the watch events of the last captured operation.
    pub fn last_events(&self) -> &[WatchEvent] {
        &self.last_events
    }

    /// Returns the time at which the simulation started.
    pub fn start(&self) -> Time {
        self.start
    }

    /// Returns the simulated time since the start.
    pub fn elapsed(&self) -> Duration {
        self.now - self.start
    }

    /// Finishes the current scheduling cycle or runs a whole one. Returns false if no pod can be tried.
    pub fn step_cycle(&mut self) -> bool {
        self.step(Command::ScheduleOne)
    }

    /// Runs one phase, starting a cycle if necessary. Returns false if there is nothing to do.
    pub fn step_phase(&mut self) -> bool {
        self.step(Command::NextPhase)
    }

    /// Starts the cycle of a pod ahead of the queue, and runs its Pop phase. Returns false if no cycle has started.
    pub fn pop(&mut self, pod: &NamespacedName) -> bool {
        let Some(uid) = self.scheduler.objects().pods.get(pod).map(|pod| pod.uid().clone()) else {
            return false;
        };
        let was_queued = self.scheduler.is_queued(&uid);
        self.now += TICK;
        self.input(Input::Command(Command::Pop(uid.clone())));
        was_queued && !self.scheduler.is_queued(&uid)
    }

    /// Whether a step would do anything.
    pub fn can_step(&self) -> bool {
        !self.api.halted.scheduling
            && (self.scheduler.can_schedule() || self.scheduler.has_stepped_binding_cycle())
    }

    fn step(&mut self, command: Command) -> bool {
        if !self.can_step() {
            return false;
        }

        let n_ended = self.n_ended_cycles();
        self.now += TICK;
        self.input(Input::Command(command));

        // The time passes now rather than at the next Pop, so that the first pod in activeQ is the one that is popped.
        if self.n_ended_cycles() > n_ended {
            self.advance_time_to(self.now + self.cycle_time);
        }
        true
    }

    fn n_ended_cycles(&self) -> u64 {
        self.scheduler.counts().cycles.saturating_sub(self.scheduler.is_in_cycle().into())
    }

    /// Passes one input to the core at the current time, then executes all resulting work.
    pub fn input(&mut self, input: Input) {
        self.handle(input);
        self.settle();
    }

    fn handle(&mut self, input: Input) {
        self.n_inputs += 1;
        let mut log = self.input_log.as_mut().filter(|log| log.is_active);
        self.effects.extend(handle_input(&mut self.scheduler, self.now, input, log.as_mut_slice()));
    }

    /// Starts capturing watch events and extender responses. The next extender calls receive `responses` instead
    /// of being sent or omitted.
    pub fn begin_capture(&mut self, responses: impl IntoIterator<Item = ExtenderResponse>) {
        self.capture =
            Some(Capture { queued_responses: responses.into_iter().collect(), ..Capture::default() });
        self.last_events.clear();
    }

    /// Stops capturing. Returns the extender responses; the watch events become [`Self::last_events`].
    pub fn end_capture(&mut self) -> Vec<ExtenderResponse> {
        let capture = self.capture.take().unwrap_or_default();
        self.last_events = capture.events;
        capture.responses
    }

    /// Runs a closure and captures the resulting watch events as [`Self::last_events`].
    pub fn capture_events<R>(&mut self, operation: impl FnOnce(&mut Self) -> R) -> R {
        self.begin_capture([]);
        let result = operation(self);
        self.end_capture();
        result
    }

    /// Locks the input log, if there is one, at this sandbox's position. Drop the guard before the sandbox handles
    /// another input.
    pub fn input_log(&self) -> Option<MutexGuard<'_, InputLog>> {
        self.input_log.as_ref().map(SharedInputLog::lock)
    }

    /// Returns the handle to the input log, to attach, activate or reposition it.
    pub const fn input_log_handle(&mut self) -> &mut Option<SharedInputLog> {
        &mut self.input_log
    }

    /// Whether inputs are logged. False on a clone and while an operation is re-executed.
    pub(crate) fn is_recording(&self) -> bool {
        self.input_log.as_ref().is_some_and(|log| log.is_active)
    }

    /// Adds a marker to the input log, if there is one.
    pub fn mark(&mut self, name: &str) {
        self.log_mark(Mark::new(self.now, MarkKind::Marker, name));
    }

    /// Adds a note to the input log, if there is one.
    pub fn note(&mut self, text: &str) {
        self.log_mark(Mark::new(self.now, MarkKind::Note, text));
    }

    /// Adds a mark to the input log, if there is one.
    pub fn log_mark(&mut self, mark: Mark) {
        if let Some(log) = &mut self.input_log {
            log.mark(mark, &self.scheduler);
        }
    }

    /// Logs what the user has just changed, unless this is a copy or the change is being re-executed.
    pub fn log_change(&mut self, describe: impl FnOnce() -> String) {
        if self.is_recording() {
            self.log_mark(Mark::new(self.now, MarkKind::Change, &describe()));
        }
    }

    /// Ends the recording, if there is one, with a final digest of the scheduler.
    pub fn finish_recording(&mut self, reason: &str) {
        if let Some(log) = self.input_log.take() {
            log.lock().finish(&self.scheduler, reason);
        }
    }

    /// Enables the change feed and marks the API as served.
    pub fn enable_change_feed(&mut self) {
        self.change_feed.is_enabled = true;
        self.api.set_served();
        // A client that creates a workload waits for its pods to run.
        self.controllers.set_starts_manager_on_apply(true);
        self.controllers.touch_workloads();
        self.settle();
    }

    /// Drains the change feed.
    pub fn drain_change_feed(&mut self) -> Vec<FeedEntry> {
        self.change_feed.drain()
    }

    /// Executes a client request at the current time.
    ///
    /// # Errors
    /// Returns the error status if the request is rejected. The cluster is unchanged in that case.
    pub fn execute_request(&mut self, request: &ClientRequest) -> RequestResult {
        self.now += TICK;
        let is_for_node = request.resource.get().projection == Some(Kind::Node);
        let old_node = self.api.objects().node(&request.key.name).cloned();

        let result = workload_status::validate(&self.controllers, &self.api, self.now, request)
            .and_then(|()| requests::execute(&mut self.api, request, self.now));
        if result.is_ok() {
            if matches!(request.verb, ClientVerb::Bind { .. }) {
                self.controllers.log_binding(self.now, request);
            }
            workload_status::notify(&mut self.controllers, &mut self.api, self.now, request);
            if is_for_node && self.controllers.is_running() {
                let cx = &mut self.controllers.context(&mut self.api, self.now);
                node_status::report(cx, &request.key.name, old_node.as_deref());
            }

            let id = (request.resource.get().kind.into(), request.key.clone());
            if self.inventory.invalid_objects.contains_key(&id)
                && !requests::leaves_decisive_error(&self.api, request)
            {
                self.forget_invalid(&id);
            }
        }

        let n_inputs = self.n_inputs;
        self.settle();
        // Clients also write Leases and Events, which the scheduler does not see.
        if result.is_ok() && self.n_inputs > n_inputs {
            self.log_change(|| request.text());
        }
        result
    }

    /// Returns the time of the next timer.
    pub fn next_timeout(&self) -> Option<Time> {
        let scenario = self.scenario.as_ref().and_then(Scenario::next_timeout).map(|(at, _)| at);
        let controllers = self.controllers.next_timeout();
        let faults = self.faults.next_timeout().map(|(at, _)| at);
        [scenario, controllers, self.api.next_timeout(), faults, self.scheduler.poll_timeout()]
            .into_iter()
            .flatten()
            .min()
    }

    /// Like [`Self::next_timeout`], with a description of the timer.
    pub fn next_timeout_reason(&self) -> Option<(Time, Str)> {
        let scenario = self.scenario.as_ref().and_then(Scenario::next_timeout);
        let scenario = scenario.map(|(at, action)| (at, Str::from(action.to_string())));
        let controllers = self.controllers.next_timeout_reason();
        let api = self.api.next_timeout().map(|at| (at, Str::from("a terminating pod is removed")));
        let faults = self.faults.next_timeout().map(|(at, text)| (at, Str::from(text)));

        // On a tie, the scheduler's timer is reported last.
        let timers = [scenario, controllers, api, faults, self.scheduler.next_timeout_reason()];
        timers.into_iter().flatten().min_by_key(|(at, _)| *at)
    }

    /// Whether the sandbox is idle, apart from calls that hang and from the periodic flush of pods that fit nowhere.
    pub fn is_settled(&self) -> bool {
        let is_hung = self.faults.has_hung_call() && !self.scheduler.has_timed_work();
        let is_idle = !self.scheduler.can_schedule() && (is_hung || !self.scheduler.has_pending_work());
        (is_idle || self.api.halted.scheduling)
            && self.faults.next_timeout().is_none()
            && self.api.next_timeout().is_none()
            && !self.controllers.has_pending_work()
            && !self.scenario.as_ref().is_some_and(Scenario::has_pending_work)
            && (self.api.halted.scheduling || !self.last_change.awaits_flush(&self.scheduler))
    }

    /// Advances time to `to`, stopping at each timer. Calls `at_stop` at every stop and returns early if it
    /// returns false.
    pub fn advance_to(&mut self, to: Time, mut at_stop: impl FnMut(&mut Self) -> bool) {
        while self.next_timeout().is_some_and(|at| at <= to) {
            self.advance_to_next_timeout();
            if !at_stop(self) {
                return;
            }
        }
        self.advance_time_to(to);
    }

    /// Advances time to the next timer. Returns false if there is none.
    pub fn advance_to_next_timeout(&mut self) -> bool {
        let Some(at) = self.next_timeout() else { return false };
        // Always advance, even if the timer is not in the future.
        self.now = at.max(self.now + TICK);
        self.fire_timers();
        true
    }

    /// Advances time to `to` without stopping at timers.
    pub fn advance_time_to(&mut self, to: Time) {
        if to > self.now {
            self.now = to;
            self.fire_timers();
        }
    }

    /// Advances the clock to `to` in preparation for an input at that time, firing only the timers that are
    /// due earlier.
    pub fn advance_clock_to(&mut self, to: Time) {
        while self.next_timeout().is_some_and(|at| at < to) && self.now < to {
            self.advance_to_next_timeout();
        }
        self.now = self.now.max(to);
    }

    /// Applies an external change to the cluster without advancing time.
    pub fn apply_external_change<R>(&mut self, change: impl FnOnce(&mut SandboxApi, Time) -> R) -> R {
        let changed = change(&mut self.api, self.now);
        self.settle();
        changed
    }

    /// Fires the timers that are due at the current time.
    pub fn fire_timers(&mut self) {
        self.api.advance(self.now);
        self.controllers.advance(&mut self.api, self.now);
        self.settle();
        if self.controllers.autoscale(&self.scheduler, &mut self.api, self.now) {
            self.settle();
        }
        self.input(Input::Timeout);
        scenario::run::run_due(self);
    }

    /// Returns a view of the controllers, if there are workloads or optional controllers.
    pub fn controllers_view(&self) -> Option<ControllersView> {
        self.controllers.view(&self.api)
    }

    /// Applies an edit and executes all resulting work.
    ///
    /// # Errors
    /// Returns an error if the edit is invalid. The cluster is unchanged in that case.
    pub fn edit(&mut self, edit: &Edit) -> Result<EditOutcome, EditError> {
        let n_inputs = self.n_inputs;
        let outcome = edit::apply::apply(self, edit)?;

        // A position in a recording is a number of inputs, so without one a rewind could not undo this change.
        // While no timer is due, a timeout decides nothing.
        let is_timer_due = || self.scheduler.poll_timeout().is_some_and(|at| at <= self.now);
        if self.input_log.is_some() && self.n_inputs == n_inputs && !is_timer_due() {
            self.input(Input::Timeout);
        }
        self.log_change(|| edit.recorded_text(&outcome));
        Ok(outcome)
    }

    /// Returns an object or the scheduler's configuration as YAML for [`Edit::Replace`].
    ///
    /// # Errors
    /// Returns an error if the target does not exist or cannot be edited.
    pub fn editable_manifest(&self, target: &EditTarget) -> Result<EditableManifest, EditError> {
        if *target == EditTarget::Configuration && self.depends_on_extenders() {
            return Err(EditError::ConfigurationHasExtenders);
        }
        EditableManifest::new(target, &self.scheduler, &self.api, self.workloads())
    }

    /// Changes the cluster, then executes all resulting work.
    pub(crate) fn change<T>(&mut self, change: impl FnOnce(&mut SandboxApi, Time) -> T) -> T {
        self.now += TICK;
        self.apply_external_change(change)
    }

    /// Delivers watch events to the core and executes its effects until neither remain.
    pub fn settle(&mut self) {
        loop {
            self.deliver_events();
            self.controllers.reconcile(&mut self.api, self.now);
            if self.api.has_events()
                || workloads::new_nodes::bind_next(
                    &mut self.controllers.context(&mut self.api, self.now),
                    &mut self.scheduler,
                )
            {
                continue;
            }

            if let Some(effect) = self.faults.pop_call(self.now) {
                self.execute_effect(effect);
                continue;
            }

            match self.effects.pop_front() {
                Some(effect) => {
                    if let Some(effect) = self.faults.pass_call(effect, self.now) {
                        self.execute_effect(effect);
                    }
                }
                None if self.change_feed.is_enabled
                    && workload_status::publish(&mut self.controllers, &mut self.api, self.now) => {}
                None => match self.held_pods.pop(self.can_step()) {
                    Some(event) => self.send_to_scheduler(event),
                    None => return,
                },
            }
        }
    }

    fn call_extender(&mut self, call: &ExtenderCall) -> ExtenderResponse {
        let Some(capture) = &mut self.capture else { return self.extenders.respond(call) };
        let response = capture.queued_responses.pop_front().unwrap_or_else(|| self.extenders.respond(call));
        capture.responses.push(response.clone());
        response
    }

    fn deliver_events(&mut self) {
        for event in self.observe_events() {
            self.send_to_scheduler(event);
        }
        self.feed_unstructured_changes();
    }

    /// Like `deliver_events`, but lets the new pods arrive one after another, because activeQ sorts those that arrive at
    /// the same time by name.
    fn deliver_events_in(&mut self, order: &FileOrder) {
        let events = self.observe_events();
        for (index, arrival) in order.arrivals(events, self.workloads()).into_iter().enumerate() {
            if index > 0 {
                self.now += TICK;
            }
            arrival.into_iter().for_each(|event| self.send_to_scheduler(event));
        }
        self.feed_unstructured_changes();
    }

    /// Passes the new watch events to everything but the scheduler, and returns those that are due for it.
    fn observe_events(&mut self) -> Vec<WatchEvent> {
        while let Some(event) = self.faults.pop_event(self.now) {
            self.deliver_to_scheduler(event);
        }

        let events = self.api.take_events();
        for event in &events {
            self.controllers.observe(event, &mut self.api, self.now);
            if let Some(scenario) = &mut self.scenario {
                scenario.observe(event, self.now);
            }
            self.change_feed.push(|| FeedEntry::Object(event.clone()));
        }
        self.held_pods.hold(events, self.api.variation().order)
    }

    fn feed_unstructured_changes(&mut self) {
        for change in self.api.take_unstructured_changes() {
            self.change_feed.push(|| FeedEntry::Document(change));
        }
    }

    fn send_to_scheduler(&mut self, event: WatchEvent) {
        if let Some(event) = self.faults.pass_event(event, self.now) {
            self.deliver_to_scheduler(event);
        }
    }

    fn deliver_to_scheduler(&mut self, event: WatchEvent) {
        self.last_change.observe(&event, self.now);
        if let Some(capture) = &mut self.capture {
            capture.events.push(event.clone());
        }
        for (_, pod) in self.dormant_pods.wake(&event).into_iter().flatten() {
            self.handle(Input::Added(pod.into()));
        }
        self.handle(Input::from(event));
    }

    fn execute_effect(&mut self, effect: Effect) {
        if self.scheduler.observed_periods().is_observing()
            && let Some(result) = effect.predicted_result()
        {
            return self.handle(result);
        }

        let id = effect.id;
        let retries_binds = self.scheduler.gates().has(schedscope_scheduler::config::Behavior::BindRetry);
        if let Some(failed) = self.faults.fail_call(&effect, self.now, retries_binds) {
            let crate::faults::FailedCall::Final(failure) = failed else { return };
            return self.handle(match effect.kind {
                EffectKind::Write(_) => Input::Written { id, result: Err(failure) },
                _ => Input::EffectDone { id, result: Err(failure) },
            });
        }

        let result = match effect.kind {
            EffectKind::Event(event) => return self.change_feed.push(|| FeedEntry::Event(event)),
            EffectKind::CallExtender(call) => {
                let answer = self.call_extender(&call);
                return self.handle(Input::ExtenderResponded { id, answer });
            }
            EffectKind::Write(write) => {
                let result = writes::execute(&mut self.api, &write, self.now);
                self.deliver_events();
                return self.handle(Input::Written { id, result: result.map_err(ApiFailure::from) });
            }
            EffectKind::Bind { pod, uid, node } => self.api.admit_and_bind(&pod, &uid, &node, self.now),
            EffectKind::PatchPodStatus { pod, uid, condition, nominated_node_name, .. } => {
                self.api.patch_pod_status(&pod, &uid, condition, nominated_node_name, self.now)
            }
            EffectKind::PatchPodGroupStatus { pod_group, condition, .. } => {
                self.api.patch_pod_group_status(&pod_group, condition, self.now)
            }
            EffectKind::DeletePod { pod, uid } => {
                self.controllers.on_deleted(&pod, &mut self.api, self.now);
                self.api.evict_pod(&pod, &uid, self.now)
            }
        };

        // Deliver the watch event before the call's response, as often happens in a real cluster.
        self.deliver_events();
        self.handle(Input::EffectDone { id, result: result.map_err(ApiFailure::from) });
    }
}
