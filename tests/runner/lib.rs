//! Conformance cases: evaluates each pending pod against the initial cluster state and reports all
//! intermediate results. The calls and the output format match those used to generate the golden decisions
//! from kube-scheduler's own plugins.
//!
//! Plugins are called in isolation outside any scheduling cycle ([`Scheduler::query_plugins`]). Outcome, host, message
//! and evictions come from a real cycle on a fresh scheduler. There is no API server and no running clock, so
//! every pod sees the same cluster.

mod attempt;
pub mod bench;
pub mod command;
mod decision;
mod extenders;
pub mod fake_extenders;
mod plugin_results;
pub mod run;

use std::collections::BTreeMap;
use std::sync::Arc;

// Only main.rs uses it. `cargo test` does not build that file, and would report an unused dependency.
use mimalloc as _;
use schedscope_api::manifest::{FileOptions, Loader, ManifestErrors, Source};
use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Object, ObjectStore, Time, Uid};
use schedscope_sandbox::store::ApiError;
use schedscope_sandbox::store::admission::{PodLevelDefaulting, PriorityClasses, admit};
use schedscope_scheduler::config::plugin_args::DefaultPreemptionArgs;
use schedscope_scheduler::config::{
    Behavior, ConfigReadOptions, Diagnostics, FeatureGates, GateDifference, GateErrors, PluginCatalog,
    Release, SchedulerConfig,
};
use schedscope_scheduler::framework::extender::Extender;
use schedscope_scheduler::framework::runtime::{ProfileError, build_profiles};
use schedscope_scheduler::framework::{Framework, PodInfo, RequestOptions};
use schedscope_scheduler::input::Input;
use schedscope_scheduler::plugins::default_preemption::DefaultPreemption;
use schedscope_scheduler::plugins::names;
use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_scheduler::trace::CycleTrace;
use schedscope_scheduler::{Scheduler, SchedulerError, SchedulerOptions};

use attempt::{Attempt, ChosenFirst};
use extenders::CaseExtenders;
use fake_extenders::FakeExtenderError;

pub use decision::{Decision, DryRun, ExtenderCallRecord, PluginStatus, PreFilterStatus, Score};

/// The fixed time of the cluster's clock: 2026-01-01T00:00:00Z.
pub const EPOCH: Time = Time::from_secs(1_767_225_600);
/// The time at which pods are scheduled. The oracle's own clock is fixed at [`EPOCH`], but preemption and the
/// device timeout read the system clock, which is later than any timestamp in a case.
const WALL_CLOCK: Time = Time::from_secs(1_798_761_600);

/// The input files of a case.
#[derive(Clone, Debug, Default)]
pub struct CaseSources {
    /// The manifests of the existing objects and the pending pods.
    pub manifests: Vec<Source>,
    /// The scheduler configuration. `None` selects the defaults.
    pub config: Option<Source>,
    /// The scripted extender responses (`extenders.yaml`). Required if the configuration has extenders.
    pub extenders: Option<Source>,
    /// Feature gates in the syntax of `--feature-gates`.
    pub feature_gates: String,
    /// The release of kube-scheduler to reproduce.
    pub release: Release,
    /// A behavior in which the scheduler differs from that release.
    pub inverted: Option<Behavior>,
}

impl CaseSources {
    fn gates(&self) -> Result<FeatureGates, CaseError> {
        let gates = FeatureGates::parse_for(self.release, self.feature_gates.trim())?;
        Ok(match self.inverted {
            Some(behavior) => gates.with_difference(GateDifference::Behavior(behavior, !gates.has(behavior))),
            None => gates,
        })
    }
}

/// An error loading or evaluating a case.
#[derive(Debug, thiserror::Error)]
pub enum CaseError {
    /// The feature gates are invalid.
    #[error(transparent)]
    Gates(#[from] GateErrors),
    /// The configuration is invalid.
    #[error(transparent)]
    Config(#[from] Diagnostics),
    /// The extender rules cannot be parsed or do not match the configured extenders.
    #[error("{name}: {error}")]
    Extenders {
        /// The file name.
        name: String,
        /// The cause.
        error: FakeExtenderError,
    },
    /// The configuration has extenders, but the case has no rules for them.
    #[error("the configuration has extenders, but no extenders.yaml defines their responses")]
    NoRules,
    /// An extender call cannot be simulated.
    #[error(transparent)]
    Call(#[from] FakeExtenderError),
    /// A manifest cannot be read.
    #[error(transparent)]
    Manifest(#[from] ManifestErrors),
    /// Admission rejected an object.
    #[error(transparent)]
    Admission(#[from] ApiError),
    /// A profile cannot be built.
    #[error(transparent)]
    Profile(#[from] ProfileError),
    /// A scheduler cannot be created from the profiles.
    #[error(transparent)]
    Scheduler(#[from] SchedulerError),
    /// The core ran no cycle for the pod.
    #[error("no scheduling cycle ran for the pod")]
    NoAttempt,
    /// The pod to evaluate is not in the queue.
    #[error("pod {0}: is not in the scheduling queue")]
    NotInQueue(NamespacedName),
}

/// A cluster with its profiles.
#[derive(Clone, Debug)]
pub struct Case {
    gates: FeatureGates,
    percentage_of_nodes_to_score: i32,
    profiles: Vec<CaseProfile>,
    /// The admitted objects, by kind, in the order in which the API server lists them.
    objects: Vec<Object>,
    pending: Vec<NamespacedName>,
    /// The extenders, if any.
    extenders: Option<CaseExtenders>,
}

/// A profile, with its DefaultPreemption plugin if that is enabled at PostFilter.
#[derive(Clone, Debug)]
struct CaseProfile {
    framework: Framework,
    preemption: Option<DefaultPreemption>,
}

impl Case {
    /// Loads a case.
    ///
    /// # Errors
    /// Returns an error if the feature gates, configuration, manifests or extender rules are invalid.
    pub fn new(sources: CaseSources) -> Result<Self, CaseError> {
        let gates = sources.gates()?;
        let config = read_config(sources.config.as_ref(), &gates)?;
        let registry = in_tree_registry();
        let frameworks = build_profiles(&config.profiles, &registry, &gates)?;
        let profiles = frameworks.into_values().zip(&config.profiles).map(|(framework, profile)| {
            let args = profile.plugin_config.iter().find(|config| config.name == names::DEFAULT_PREEMPTION);
            // Building the profile has already validated the arguments.
            let args =
                DefaultPreemptionArgs::from_value(args.map(|config| &config.args), "").unwrap_or_default();
            let mut post_filter = framework.plugins.post_filter.iter();
            let preempts = post_filter.any(|plugin| plugin.name() == names::DEFAULT_PREEMPTION);
            CaseProfile { framework, preemption: preempts.then(|| DefaultPreemption::new(args, &gates)) }
        });
        let profiles = profiles.collect();
        let (objects, pending) = read_objects(sources.manifests, &gates)?;
        let extenders = Extender::all_from_config(&config.extenders);
        let simulated = match &sources.extenders {
            _ if extenders.is_empty() => None,
            None => return Err(CaseError::NoRules),
            Some(Source { name, text }) => {
                let mut api = ObjectStore::default();
                for object in &objects {
                    api.insert(object.clone());
                }
                let error = |error| CaseError::Extenders { name: name.clone(), error };
                Some(CaseExtenders::new(extenders, text, api).map_err(error)?)
            }
        };
        Ok(Self {
            gates,
            percentage_of_nodes_to_score: config.percentage_of_nodes_to_score,
            profiles,
            objects,
            pending,
            extenders: simulated,
        })
    }

    /// Returns the pending pods in manifest order.
    pub fn pending(&self) -> &[NamespacedName] {
        &self.pending
    }

    /// Returns the number of nodes.
    pub fn num_nodes(&self) -> usize {
        self.objects.iter().filter(|object| matches!(object, Object::Node(_))).count()
    }

    /// Computes the decision for one pod.
    ///
    /// # Errors
    /// Returns an error if the pod is not in [`Case::pending`] or the scheduler cannot be created.
    pub fn decide(&self, key: &NamespacedName) -> Result<Decision, CaseError> {
        let pod = self.pod(key).ok_or_else(|| CaseError::NotInQueue(key.clone()))?;
        let scheduler_name = &pod.spec.scheduler_name;
        let profile = self.profiles.iter().find(|profile| profile.framework.profile_name == *scheduler_name);
        let mut decision =
            Decision { pod: key.to_string(), profile: scheduler_name.to_string(), ..Decision::default() };
        let Some(profile) = profile else {
            decision.no_profile = true;
            decision.outcome = "ignored".to_owned();
            return Ok(decision);
        };
        let mut scheduler = self.scheduler(pod.uid())?;
        let pod = PodInfo::with_options(Arc::clone(pod), RequestOptions::from_gates(&self.gates));
        let probed = scheduler.query_plugins(scheduler_name, |handle, framework| {
            plugin_results::run(&mut decision, handle, framework, &pod, self.extenders.clone())
        });
        if let Some(probed) = probed.filter(|_| decision.outcome.is_empty()) {
            let attempt = Attempt {
                pod: &pod,
                preemption: profile.preemption.as_ref(),
                extenders: self.extenders.as_ref(),
            };
            attempt.run(&mut decision, scheduler, probed)?;
        }
        Ok(decision)
    }

    /// Returns the trace of the pod's cycle up to the selection of a node, including the calls to extenders.
    ///
    /// # Errors
    /// Returns an error if the pod does not exist or is not attempted.
    pub fn trace(&self, key: &NamespacedName) -> Result<Arc<CycleTrace>, CaseError> {
        let pod = self.pod(key).ok_or_else(|| CaseError::NotInQueue(key.clone()))?;
        attempt::trace(self.scheduler(pod.uid())?, pod, self.extenders.clone())
    }

    /// Returns a scheduler that has the cluster loaded, has run no cycle, and schedules the given pod first.
    ///
    /// # Errors
    /// Returns an error if the pod does not exist or the scheduler cannot be created.
    pub fn scheduler_for(&self, key: &NamespacedName) -> Result<Scheduler, CaseError> {
        let pod = self.pod(key).ok_or_else(|| CaseError::NotInQueue(key.clone()))?;
        Ok(self.scheduler(pod.uid())?)
    }

    fn pod(&self, key: &NamespacedName) -> Option<&Arc<Pod>> {
        self.objects.iter().find_map(|object| match object {
            Object::Pod(pod) if pod.key() == *key => Some(pod),
            _ => None,
        })
    }

    /// Creates a scheduler that has the cluster loaded and schedules the pod with UID `first` first.
    fn scheduler(&self, first: &Uid) -> Result<Scheduler, SchedulerError> {
        let profiles = self.profiles.iter().map(|profile| {
            let mut framework = profile.framework.clone();
            framework.plugins.queue_sort = vec![Arc::new(ChosenFirst { uid: first.clone() })];
            framework
        });
        let options = SchedulerOptions {
            percentage_of_nodes_to_score: self.percentage_of_nodes_to_score,
            gates: self.gates,
            extenders: self.extenders.as_ref().map(|simulated| simulated.list.clone()).unwrap_or_default(),
            // Evaluate each pod individually, not as part of a pod group.
            is_grouping: false,
            ..SchedulerOptions::default()
        };
        let mut scheduler = Scheduler::new(profiles.collect(), options)?;
        for object in &self.objects {
            scheduler.handle(WALL_CLOCK, Input::Added(object.clone()));
            while scheduler.poll_effect().is_some() {}
        }
        Ok(scheduler)
    }
}

fn read_config(config: Option<&Source>, gates: &FeatureGates) -> Result<SchedulerConfig, CaseError> {
    match config {
        None => Ok(SchedulerConfig::default_for_gates(gates)),
        Some(Source { name, text }) => {
            let catalog = PluginCatalog::default();
            Ok(SchedulerConfig::read(text, ConfigReadOptions { source: name, gates, catalog: &catalog })?)
        }
    }
}

/// Runs `second` on a new thread while `first` runs on this one, as `schedscope` does to load a large cluster.
fn join(first: &mut dyn FnMut(), second: &mut (dyn FnMut() + Send)) {
    std::thread::scope(|scope| {
        scope.spawn(second);
        first();
    });
}

/// Returns the objects in API server list order and the pending pods in manifest order.
fn read_objects(
    manifests: Vec<Source>,
    gates: &FeatureGates,
) -> Result<(Vec<Object>, Vec<NamespacedName>), CaseError> {
    let mut loader = Loader::verbatim().with_join(join);
    // The text takes as much memory as the objects, so each source is freed once it is decoded.
    for source in manifests {
        loader.add(&source, &FileOptions::default());
    }
    let objects = loader.finish()?.objects;
    let mut classes = BTreeMap::new();
    for object in &objects {
        if let Object::PriorityClass(class) = object {
            classes.insert(object.key(), Arc::clone(class));
        }
    }
    let classes = PriorityClasses::new(&classes);
    let (mut admitted, mut pending) = (Vec::with_capacity(objects.len()), Vec::new());
    for object in objects {
        let kind = object.kind();
        let mut object = admit(object, &classes, PodLevelDefaulting::of(gates), EPOCH)?;
        match &object {
            Object::Pod(pod) if pod.is_terminal() => continue,
            Object::Pod(pod) if !pod.is_assigned() && !pod.is_terminating() => pending.push(pod.key()),
            _ => {}
        }
        let metadata = object.metadata_mut();
        metadata.creation_timestamp.get_or_insert(EPOCH);
        if metadata.uid.is_empty() {
            metadata.uid = Uid::from(format!("{kind}/{}", metadata.key()));
        }
        admitted.push(object);
    }
    // An API server sorts by `namespace/name` as one string.
    admitted.sort_by_cached_key(|object| {
        let metadata = object.metadata();
        (object.kind(), [&*metadata.namespace, "/", &*metadata.name].concat())
    });
    Ok((admitted, pending))
}
