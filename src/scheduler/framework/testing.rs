//! A test fixture for plugins that provides a [`Handle`].

use std::cell::RefCell;

use schedscope_api::{Kind, NamespacedName, Object, ObjectStore, Permutation, Rng, Time};

use super::extender::Extender;
use super::external_call::CallResults;
use super::handle::{Handle, HandleRequest, NoNominations, PodNominator, TieBreak};
use super::plugin_state::PluginStates;
use super::pod_group::PodGroupStates;
use super::preemption::PreemptionState;
use super::runtime::Framework;
use super::runtime::waiting_pods::WaitingPods;
use super::snapshot::Snapshot;

/// The owner of all state that a [`Handle`] borrows.
pub struct HandleFixture {
    /// The current time for every call.
    pub now: Time,
    /// The node snapshot.
    pub snapshot: Snapshot,
    /// The API objects.
    pub objects: ObjectStore,
    /// The nominated pods.
    pub nominator: Box<dyn PodNominator>,
    /// The scheduling state of each pod group.
    pub pod_groups: PodGroupStates,
    /// The framework that plugins may run.
    pub framework: Framework,
    /// The waiting pods.
    pub waiting_pods: WaitingPods,
    /// The preemptions in progress.
    pub preemption: PreemptionState,
    /// The extenders.
    pub extenders: Vec<Extender>,
    /// The state that plugins keep between cycles.
    pub states: PluginStates,
    /// The responses to external calls.
    pub call_results: RefCell<CallResults>,
    /// The random number generator.
    pub rng: RefCell<Rng>,
    /// The requests that plugins made through the handle.
    pub requests: RefCell<Vec<HandleRequest>>,
}

impl Default for HandleFixture {
    fn default() -> Self {
        Self {
            now: Time::from_secs(1_767_225_600),
            snapshot: Snapshot::default(),
            objects: ObjectStore::default(),
            nominator: Box::new(NoNominations),
            pod_groups: PodGroupStates::default(),
            framework: Framework::default(),
            waiting_pods: WaitingPods::default(),
            preemption: PreemptionState::default(),
            extenders: Vec::new(),
            states: PluginStates::default(),
            call_results: RefCell::default(),
            rng: RefCell::new(Rng::new(0)),
            requests: RefCell::new(Vec::new()),
        }
    }
}

impl HandleFixture {
    /// Adds or updates an object, as a watch event would.
    pub fn put(&mut self, object: impl Into<Object>) {
        let object = object.into();
        let old = self.objects.insert(object.clone());
        self.states.object_changed(&self.objects, old.as_ref(), Some(&object));
    }

    /// Removes an object, as a watch delete event would.
    pub fn remove(&mut self, kind: Kind, key: &NamespacedName) {
        if let Some(old) = self.objects.remove(kind, key) {
            self.states.object_changed(&self.objects, Some(&old), None);
        }
    }

    /// Returns the handle to pass to a plugin.
    pub fn handle(&self) -> Handle<'_> {
        Handle {
            now: self.now,
            snapshot: &self.snapshot,
            objects: &self.objects,
            nominator: self.nominator.as_ref(),
            pod_groups: &self.pod_groups,
            snapshot_pod_groups: &self.pod_groups,
            framework: &self.framework,
            waiting_pods: &self.waiting_pods,
            preemption: &self.preemption,
            extenders: &self.extenders,
            states: &self.states,
            call_results: &self.call_results,
            tie_break: TieBreak::Random,
            victim_order: Permutation::default(),
            rng: &self.rng,
            requests: &self.requests,
        }
    }
}
