//! The scheduler state that plugins can read: everything except the queue, the cache and the cycles.
//!
//! It is a separate struct so that a queue operation can run plugins while the queue is mutably borrowed.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use crate::config::plugin_names::is_in_tree;
use crate::framework::explain::Explainers;
use crate::framework::extender::{EXTENDER_NAME, Extender};
use crate::framework::meter::Metering;
use crate::framework::pod_group::PodGroupStates;
use crate::framework::pod_resources::have_same_requests;
use crate::framework::preemption::PreemptionState;
use crate::framework::runtime::waiting_pods::WaitingPods;
use crate::framework::{
    CallResults, Framework, Handle, HandleRequest, PluginStates, PodClassInterner, PodInfo, PodResources,
    RequestOptions, Snapshot, TieBreak,
};
use crate::queue::{Nominator, QueueEnv, QueueProfile};
use schedscope_api::objects::Pod;
use schedscope_api::{ObjectStore, Permutation, Rng, Str, Time};

use super::nominated_pass::HandleSource;
use super::options::SchedulerOptions;
use super::view::{OutOfTreePlugin, RegisteredEvents};

/// The scheduler state that plugins can read.
#[derive(Clone, Debug)]
pub(super) struct SharedState {
    pub now: Time,
    pub objects: ObjectStore,
    pub snapshot: Snapshot,
    pub nominator: Nominator,
    pub pod_groups: PodGroupStates,
    /// The state of the group whose cycle is running, including members assumed in the snapshot.
    pub snapshot_pod_groups: PodGroupStates,
    pub waiting_pods: WaitingPods,
    pub preemption: PreemptionState,
    pub extenders: Arc<Vec<Extender>>,
    pub states: PluginStates,
    pub call_results: RefCell<CallResults>,
    pub tie_break: TieBreak,
    pub victim_order: Permutation,
    pub rng: RefCell<Rng>,
    pub requests: RefCell<Vec<HandleRequest>>,
    pub profiles: Arc<BTreeMap<Str, QueueProfile>>,
    /// The registered events by profile and plugin, for the read model.
    pub listeners: Arc<RegisteredEvents>,
    /// The out-of-tree plugins, for the read model.
    pub out_of_tree_plugins: Arc<[OutOfTreePlugin]>,
    /// The options for computing resource requests, derived from the feature gates.
    pub request_options: RequestOptions,
    pod_classes: PodClassInterner,
    /// An empty framework for operations that belong to no profile.
    no_framework: Arc<Framework>,
}

impl SharedState {
    pub fn new(profiles: BTreeMap<Str, QueueProfile>, options: &SchedulerOptions) -> Self {
        let mut states = PluginStates::default();
        for plugin in profiles.values().flat_map(|profile| &profile.framework.all) {
            states.add_all(plugin.as_ref());
        }

        Self {
            now: Time::ZERO,
            objects: ObjectStore::default(),
            snapshot: Snapshot::empty(options.evaluation),
            nominator: Nominator::default(),
            pod_groups: PodGroupStates::default(),
            snapshot_pod_groups: PodGroupStates::default(),
            waiting_pods: WaitingPods::default(),
            preemption: PreemptionState::default(),
            states,
            call_results: RefCell::default(),
            tie_break: options.tie_break,
            victim_order: Permutation::default(),
            rng: RefCell::new(Rng::new(options.seed)),
            requests: RefCell::new(Vec::new()),
            out_of_tree_plugins: out_of_tree_plugins(&profiles),
            listeners: Arc::new(registered_events(&profiles, !options.extenders.is_empty())),
            profiles: Arc::new(profiles),
            extenders: Arc::new(options.extenders.clone()),
            request_options: RequestOptions::from_gates(&options.gates),
            pod_classes: PodClassInterner::default(),
            no_framework: Arc::new(Framework::default()),
        }
    }

    /// Returns the handle for the plugins of `framework`.
    pub fn handle<'a>(&'a self, framework: &'a Framework) -> Handle<'a> {
        Handle {
            now: self.now,
            snapshot: &self.snapshot,
            objects: &self.objects,
            nominator: &self.nominator,
            pod_groups: &self.pod_groups,
            snapshot_pod_groups: &self.snapshot_pod_groups,
            framework,
            waiting_pods: &self.waiting_pods,
            preemption: &self.preemption,
            extenders: if framework.operation.is_resize() { &[] } else { &self.extenders },
            states: &self.states,
            call_results: &self.call_results,
            tie_break: self.tie_break,
            victim_order: self.victim_order,
            rng: &self.rng,
            requests: &self.requests,
        }
    }

    /// Returns the metrics recorder for measurements that are not specific to a profile.
    pub fn metering(&self) -> &Metering {
        &self.any_framework().metering
    }

    /// Returns the profile's plugins that can explain their results.
    pub(crate) fn explainers_of(&self, scheduler_name: &str) -> Explainers {
        self.profile(scheduler_name).map(|profile| profile.framework.explainers.clone()).unwrap_or_default()
    }

    /// Returns the framework of the first profile, for settings that all profiles share.
    pub(crate) fn any_framework(&self) -> &Framework {
        self.profiles.values().next().map_or(&self.no_framework, |profile| &profile.framework)
    }

    /// Returns the context for a queue operation.
    pub(crate) fn queue_env(&self) -> QueueEnv<'_> {
        QueueEnv { handle: self.handle(&self.no_framework), profiles: &self.profiles }
    }

    /// Returns the profile with this `schedulerName`.
    pub fn profile(&self, scheduler_name: &str) -> Option<&QueueProfile> {
        self.profiles.get(scheduler_name)
    }

    /// Drains the requests that plugins have made.
    pub(crate) fn take_requests(&self) -> Vec<HandleRequest> {
        std::mem::take(&mut *self.requests.borrow_mut())
    }

    /// Parses a pod with the request options of this scheduler.
    pub fn pod_info(&self, pod: Arc<Pod>) -> Arc<PodInfo> {
        let resources = PodResources::with_options(&pod, self.request_options);
        self.pod_info_with(pod, resources)
    }

    /// Like [`Self::pod_info`], but reuses the requests of an earlier version of the pod. Few updates change them.
    pub fn updated_pod_info(&self, pod: Arc<Pod>, earlier: Option<&PodInfo>) -> Arc<PodInfo> {
        match earlier.filter(|it| have_same_requests(&it.pod, &pod, self.request_options)) {
            Some(earlier) => self.pod_info_with(pod, earlier.resources.clone()),
            None => self.pod_info(pod),
        }
    }

    /// Like [`Self::pod_info`], for a pod whose requests are known.
    pub fn pod_info_with(&self, pod: Arc<Pod>, resources: PodResources) -> Arc<PodInfo> {
        let class = self.pod_classes.key_of(&pod);
        Arc::new(PodInfo::from_parts(pod, resources, class))
    }
}

impl HandleSource for SharedState {
    fn handle_for(&self, pod: &PodInfo) -> Option<Handle<'_>> {
        Some(self.handle(self.profile(&pod.pod.spec.scheduler_name)?.framework_for(&pod.pod)))
    }
}

/// Returns the out-of-tree plugins of all profiles, sorted by name.
fn out_of_tree_plugins(profiles: &BTreeMap<Str, QueueProfile>) -> Arc<[OutOfTreePlugin]> {
    let mut by_name: BTreeMap<&'static str, OutOfTreePlugin> = BTreeMap::new();
    for plugin in profiles.values().flat_map(|profile| &profile.framework.all) {
        let name = plugin.name();
        if is_in_tree(name) {
            continue;
        }
        by_name.entry(name).or_insert_with(|| OutOfTreePlugin {
            name,
            about: plugin.as_explain().map(|plugin| plugin.about()),
            filters: plugin.as_filter().is_some(),
            scores: plugin.as_score().is_some(),
        });
    }
    by_name.into_values().collect()
}

/// Returns the registered events, by profile and plugin.
fn registered_events(profiles: &BTreeMap<Str, QueueProfile>, has_extenders: bool) -> RegisteredEvents {
    let profile_events = |(name, profile): (&Str, &QueueProfile)| {
        let plugins = profile.framework.all.iter().map(|plugin| plugin.name());
        let extenders = has_extenders.then_some(EXTENDER_NAME);
        let events = |plugin: &'static str| (Str::from(plugin), profile.hints.events_of(plugin).collect());
        (name.clone(), plugins.chain(extenders).map(events).collect())
    };
    profiles.iter().map(profile_events).collect()
}
