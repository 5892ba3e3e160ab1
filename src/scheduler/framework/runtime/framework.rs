//! A profile's framework: its plugins by extension point, and how each point is run.
//!
//! Mirrors `pkg/scheduler/framework/runtime/framework.go`. The order of the extension points within a cycle
//! is implemented in the scheduler.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::outcomes::{
    PermitOutcome, PluginScores, PluginVerdict, PostFilterOutcome, PreFilterOutcome, ScoreOutcome,
};
use super::profile::ProfileError;
use super::registry::{FactoryContext, Registry, RegistryError, extends};
use crate::config::{
    EffectivePlugins, ExtensionPoint, FeatureGates, Gate, PluginCatalog, Profile, plugin_names,
};
use crate::framework::call_observer::{Call, Method, Returned};
use crate::framework::explain::Explainers;
use crate::framework::meter::{Measurement, Meter, Metering, Stamp};
use crate::framework::pod_group::{Placement, PlacementScore, PodGroupAssignments, PodGroupInfo};
use crate::framework::reason::{Reason, ReasonCode};
use crate::framework::{
    Code, CycleState, Evaluation, FilterPlugin, Handle, MAX_NODE_SCORE, MIN_NODE_SCORE, NodeInfo, NodeList,
    NodeScores, NodeToStatus, NominatingInfo, Plugin, PodInfo, PostFilterResult, PreFilterExtensions,
    PreFilterResult, SchedulingOperation, ScorePlugin, Status,
};
use schedscope_api::objects::Pod;
use schedscope_api::{Duration, Str};

/// Maximum time that a pod may wait at Permit (`maxTimeout`).
const PERMIT_TIMEOUT_MAX: Duration = Duration::from_secs(15 * 60);

/// Returns whether PreFilter has skipped the Filter plugin at this position of the profile.
fn is_filter_skipped(state: &CycleState, position: usize, plugin: &Arc<dyn Plugin>) -> bool {
    match u32::try_from(position).ok().and_then(|position| 1_u64.checked_shl(position)) {
        Some(bit) => state.skip_filter_bits & bit != 0,
        None => state.skip_filter_plugins.contains(plugin.name()),
    }
}

fn score_node(
    plugin: &dyn ScorePlugin,
    handle: &Handle<'_>,
    state: &CycleState,
    pod: &PodInfo,
    node: &NodeInfo,
) -> Result<i64, Status> {
    state.begin_call();
    let score = plugin.score(handle, state, pod, node);
    let returned = || score.as_ref().map_or_else(Returned::Status, |score| Returned::Score(*score));
    state.end_call(|| Call::new(Method::Score, plugin.name(), returned()).on(node));
    score
}

/// A scoring plugin with its weight.
#[derive(Clone, Debug)]
pub struct WeightedPlugin {
    /// The plugin.
    pub plugin: Arc<dyn Plugin>,
    /// The multiplier for the plugin's normalized scores.
    pub weight: i64,
}

/// The plugins of a profile, by extension point, in the order in which they run.
#[derive(Clone, Debug, Default)]
#[expect(missing_docs, reason = "the fields are the extension points")]
pub struct PluginsByPoint {
    pub pre_enqueue: Vec<Arc<dyn Plugin>>,
    pub queue_sort: Vec<Arc<dyn Plugin>>,
    pub pre_filter: Vec<Arc<dyn Plugin>>,
    pub filter: Vec<Arc<dyn Plugin>>,
    pub post_filter: Vec<Arc<dyn Plugin>>,
    pub pre_score: Vec<Arc<dyn Plugin>>,
    pub score: Vec<WeightedPlugin>,
    pub reserve: Vec<Arc<dyn Plugin>>,
    pub permit: Vec<Arc<dyn Plugin>>,
    pub pre_bind: Vec<Arc<dyn Plugin>>,
    pub bind: Vec<Arc<dyn Plugin>>,
    pub post_bind: Vec<Arc<dyn Plugin>>,
    pub placement_generate: Vec<Arc<dyn Plugin>>,
    pub placement_score: Vec<WeightedPlugin>,
}

/// The framework of one profile.
#[derive(Clone, Debug, Default)]
pub struct Framework {
    /// `schedulerName` of the profile.
    pub profile_name: Str,
    /// The profile's own `percentageOfNodesToScore`.
    pub percentage_of_nodes_to_score: Option<i32>,
    /// The feature gates and the release for which the plugins were created.
    pub gates: FeatureGates,
    /// The operation whose cycles these plugins run.
    pub operation: SchedulingOperation,
    /// The plugins.
    pub plugins: PluginsByPoint,
    /// Every plugin of the profile once, in the order in which they were configured.
    pub all: Vec<Arc<dyn Plugin>>,
    /// The meter, if any.
    pub metering: Metering,
    /// The registry from which the plugins were created.
    pub registry: Registry,
    /// The plugins that provide their own explanations.
    pub explainers: Explainers,
}

impl Framework {
    /// Instantiates the plugins of a profile and registers them at their extension points.
    ///
    /// # Errors
    /// Returns an error if a plugin is unknown, does not implement the extension point, is enabled twice or
    /// has invalid arguments, or if the profile does not have exactly one QueueSort plugin and at least one
    /// Bind plugin.
    pub fn new(profile: &Profile, registry: &Registry, gates: &FeatureGates) -> Result<Self, ProfileError> {
        let mut args = BTreeMap::new();
        for config in &profile.plugin_config {
            if args.insert(config.name.as_str(), &config.args).is_some() {
                return Err(ProfileError::RepeatedConfig(config.name.clone()));
            }
        }

        let context = FactoryContext { gates, profile_name: &profile.scheduler_name };
        let mut instances: BTreeMap<String, Arc<dyn Plugin>> = BTreeMap::new();
        let mut all = Vec::new();
        for name in profile.plugins.enabled_names() {
            match registry.build(name, args.get(name).copied(), &context) {
                Ok(plugin) => {
                    all.push(Arc::clone(&plugin));
                    instances.insert(name.to_owned(), plugin);
                }
                // Reported below, together with the extension point at which the plugin is enabled.
                Err(RegistryError::Unknown(_)) => {}
                Err(error) => return Err(ProfileError::Factory(error)),
            }
        }

        let mut framework = Self {
            profile_name: profile.scheduler_name.clone(),
            percentage_of_nodes_to_score: profile.percentage_of_nodes_to_score,
            gates: *gates,
            explainers: Explainers::of(&all),
            all,
            registry: registry.clone(),
            ..Self::default()
        };

        let has_point = |name: &str, point| {
            let plugin = instances.get(name)?;
            // The release determines whether an in-tree plugin exists, and where it may be enabled.
            if plugin_names::is_in_tree(name) {
                PluginCatalog::default().extends(name, point, gates)
            } else {
                Some(extends(plugin.as_ref(), point))
            }
        };
        let effective =
            EffectivePlugins::expand(&profile.plugins, &profile.scheduler_name, gates, &has_point)?;

        let at = |point| -> Vec<Arc<dyn Plugin>> {
            effective.at(point).iter().filter_map(|plugin| instances.get(&plugin.name).cloned()).collect()
        };
        let weighted = |point| -> Vec<WeightedPlugin> {
            let weights = effective.at(point).iter().map(|plugin| i64::from(plugin.weight));
            at(point)
                .into_iter()
                .zip(weights)
                .map(|(plugin, weight)| WeightedPlugin { weight, plugin })
                .collect()
        };

        framework.plugins = PluginsByPoint {
            pre_enqueue: at(ExtensionPoint::PreEnqueue),
            queue_sort: at(ExtensionPoint::QueueSort),
            pre_filter: at(ExtensionPoint::PreFilter),
            filter: at(ExtensionPoint::Filter),
            post_filter: at(ExtensionPoint::PostFilter),
            pre_score: at(ExtensionPoint::PreScore),
            score: weighted(ExtensionPoint::Score),
            reserve: at(ExtensionPoint::Reserve),
            permit: at(ExtensionPoint::Permit),
            pre_bind: at(ExtensionPoint::PreBind),
            bind: at(ExtensionPoint::Bind),
            post_bind: at(ExtensionPoint::PostBind),
            placement_generate: at(ExtensionPoint::PlacementGenerate),
            placement_score: weighted(ExtensionPoint::PlacementScore),
        };
        Ok(framework)
    }

    /// Returns the part of the profile that evaluates deferred resizes, or `None` if the profile ignores them.
    pub(crate) fn for_resizes(&self) -> Option<Self> {
        let is_enabled_at = |point: &[Arc<dyn Plugin>]| {
            point.iter().any(|plugin| plugin.name() == plugin_names::DEFERRED_POD_SCHEDULING)
        };
        let is_enabled = self.gates.is_enabled(Gate::InPlacePodVerticalScalingSchedulerPreemption)
            && is_enabled_at(&self.plugins.filter)
            && is_enabled_at(&self.plugins.bind);
        if !is_enabled {
            return None;
        }

        let restricted = |point: &[Arc<dyn Plugin>]| {
            point.iter().filter(|plugin| plugin.handles_resizes()).cloned().collect()
        };
        let plugins = PluginsByPoint {
            pre_enqueue: restricted(&self.plugins.pre_enqueue),
            pre_filter: restricted(&self.plugins.pre_filter),
            filter: restricted(&self.plugins.filter),
            post_filter: restricted(&self.plugins.post_filter),
            bind: restricted(&self.plugins.bind),
            ..PluginsByPoint::default()
        };
        let metering =
            self.metering.meter().map(|meter| Metering::new(meter, plugins.filter.len())).unwrap_or_default();
        Some(Self { operation: SchedulingOperation::PodResize, plugins, metering, ..self.clone() })
    }

    /// Attaches a meter.
    #[must_use]
    pub fn with_meter(mut self, meter: Arc<dyn Meter>) -> Self {
        self.metering = Metering::new(meter, self.plugins.filter.len());
        self
    }

    /// Returns whether the profile has PostFilter plugins.
    pub fn has_post_filter_plugins(&self) -> bool {
        !self.plugins.post_filter.is_empty()
    }

    /// Returns whether the profile has Score plugins.
    pub fn has_score_plugins(&self) -> bool {
        !self.plugins.score.is_empty()
    }

    /// Runs PreFilter (`RunPreFilterPlugins`) and records in `state` which Filter plugins to skip.
    pub fn run_pre_filter_plugins(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
    ) -> PreFilterOutcome {
        let since = self.metering.stamp();
        let outcome = self.call_pre_filter_plugins(handle, state, pod);
        self.metering.point(&self.profile_name, "PreFilter", outcome.status.code(), since);
        self.record_evaluations("PreFilter", &outcome.verdicts);
        let skips = |name| move |verdict: &PluginVerdict| verdict.plugin == name && verdict.status.is_skip();
        let filters = self.plugins.filter.iter().take(64).enumerate();
        let skipped = filters.filter(|(_, plugin)| outcome.verdicts.iter().any(skips(plugin.name())));
        state.skip_filter_bits = skipped.fold(0, |bits, (i, _)| bits | 1 << i);
        outcome
    }

    fn call_pre_filter_plugins(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
    ) -> PreFilterOutcome {
        let nodes = handle.snapshot.list();
        let verdicts = Vec::with_capacity(self.plugins.pre_filter.len());
        let mut outcome = PreFilterOutcome { verdicts, ..PreFilterOutcome::default() };
        let mut rejection = Status::SUCCESS;
        state.skip_filter_plugins.clear();

        for plugin in &self.plugins.pre_filter {
            let Some(pre_filter) = plugin.as_pre_filter() else { continue };
            let name = plugin.name();

            let since = self.metering.stamp_if(state.is_sample);
            state.begin_call();
            let (result, status) = pre_filter.pre_filter(handle, state, pod, nodes);
            state.end_call(|| {
                Call::new(Method::PreFilter, name, Returned::PreFilter(&status, result.as_ref()))
            });
            self.metering.plugin(name, "PreFilter", status.code(), since);

            outcome.verdicts.push(PluginVerdict {
                plugin: name,
                status: status.clone(),
                node_names: result.as_ref().map(|result| result.node_names.clone()),
            });

            match status.code() {
                Code::Success => {}
                Code::Skip => {
                    state.skip_filter_plugins.insert(name);
                    continue;
                }
                // Preemption cannot help, so the remaining plugins need not run.
                Code::UnschedulableAndUnresolvable => {
                    return outcome.end_with(status.with_plugin(name));
                }
                // Preemption may help and needs the state of every plugin.
                Code::Unschedulable => {
                    rejection = status.with_plugin(name);
                    continue;
                }
                Code::Error | Code::Wait | Code::Pending => {
                    let text = format!("running PreFilter plugin {name:?}: {}", status.message());
                    return outcome.end_with(Status::error(text).with_plugin(name));
                }
            }

            // The pod is restricted to the nodes that all plugins allow.
            let Some(result) = result else { continue };
            outcome.plugins_with_nodes.insert(Str::from(name));
            let merged = match outcome.result.take() {
                None => result,
                Some(before) => PreFilterResult {
                    node_names: before.node_names.intersection(&result.node_names).cloned().collect(),
                },
            };
            let is_empty = merged.node_names.is_empty();
            outcome.result = Some(merged);
            if is_empty {
                let names: Vec<&str> = outcome.plugins_with_nodes.iter().map(AsRef::as_ref).collect();
                let text = match names.as_slice() {
                    [only] => format!("node(s) didn't satisfy plugin {only}"),
                    several => {
                        format!("node(s) didn't satisfy plugin(s) [{}] simultaneously", several.join(" "))
                    }
                };
                outcome.status = Status::unresolvable(Reason::new(ReasonCode::ExcludedByPreFilter, text));
                return outcome;
            }
        }

        outcome.status = rejection;
        outcome
    }

    /// Iterates over the Filter plugins that PreFilter has not skipped, with their positions in the profile.
    pub fn active_filters<'a>(
        &'a self,
        state: &'a CycleState,
    ) -> impl Iterator<Item = (usize, &'a dyn FilterPlugin)> {
        let active = self
            .plugins
            .filter
            .iter()
            .enumerate()
            .filter(|(i, plugin)| !is_filter_skipped(state, *i, plugin));
        active.filter_map(|(i, plugin)| Some((i, plugin.as_filter()?)))
    }

    /// Runs Filter for one node (`RunFilterPlugins`): the first plugin that fails decides.
    pub fn run_filter_plugins(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        node: &NodeInfo,
    ) -> Status {
        let filters = self.active_filters(state).map(|(_, filter)| filter);
        let status = self.first_failure(filters, handle, state, pod, node);
        self.count_filter_evaluations(&status, 1);
        status
    }

    /// Runs the Filter plugins on one node until one fails. The caller counts the evaluations.
    #[inline]
    pub(super) fn first_failure<'a>(
        &self,
        filters: impl Iterator<Item = &'a dyn FilterPlugin>,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        node: &NodeInfo,
    ) -> Status {
        for filter in filters {
            let since = self.metering.stamp_if(state.is_sample);
            state.begin_call();
            let status = filter.filter(handle, state, pod, node);
            state.end_call(|| Call::new(Method::Filter, filter.name(), Returned::Status(&status)).on(node));

            if since.is_some() {
                self.metering.plugin(filter.name(), "Filter", status.code(), since);
            }
            if !status.is_success() {
                return status.into_filter_failure(filter.name());
            }
        }
        Status::SUCCESS
    }

    /// Counts the evaluations with which [`Self::run_filter_plugins`] reaches this status on `n_nodes` nodes. The
    /// metrics therefore do not depend on how many calls a batch or a dry run saves.
    #[inline]
    pub(super) fn count_filter_evaluations(&self, status: &Status, n_nodes: usize) {
        if !self.metering.is_enabled() {
            return;
        }
        let last = match status.is_success() {
            true => self.plugins.filter.len().checked_sub(1),
            false => self.plugins.filter.iter().position(|plugin| plugin.name() == status.plugin()),
        };
        if let Some(last) = last {
            self.metering.filtered(last, n_nodes);
        }
    }

    /// Reports the duration of Filter and the number of evaluations of each plugin.
    pub fn report_filter(&self, state: &CycleState, error: Option<&Status>, since: Option<Stamp>) {
        let code = error.map_or(Code::Success, Status::code);
        self.metering.point(&self.profile_name, "Filter", code, since);
        self.record_filter_evaluations(state);
    }

    /// Reports the number of evaluations of each Filter plugin in this cycle, if a meter is set.
    pub fn record_filter_evaluations(&self, state: &CycleState) {
        let plugins = self.plugins.filter.iter().enumerate();
        let names = plugins.map(|(i, plugin)| (!is_filter_skipped(state, i, plugin)).then(|| plugin.name()));
        self.metering.record_filter_evaluations(&self.profile_name, names);
    }

    /// Lets the Filter plugins store in `state` the data needed to explain their results for `nodes`.
    pub fn keep_filter_evidence(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        nodes: &[Arc<NodeInfo>],
    ) {
        for plugin in &self.plugins.filter {
            if let Some(filter) = plugin.as_filter() {
                filter.keep_evidence(handle, state, pod, nodes);
            }
        }
    }

    /// Runs Filter for one node, taking its nominated pods into account
    /// (`RunFilterPluginsWithNominatedPods`).
    ///
    /// The first pass adds the nominated pods of equal or higher priority. If it succeeds, a second pass runs
    /// without them, because affinity must also hold in their absence.
    pub fn run_filter_plugins_with_nominated_pods(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        node: &NodeInfo,
    ) -> Status {
        if let Some(added) = self.add_nominated_pods(handle, state, pod, node) {
            let status = match added {
                Ok((state, node)) => self.run_filter_plugins(handle, &state, pod, &node),
                Err(status) => Status::error(status.message()),
            };
            if !status.is_success() {
                return status;
            }
        } else if state.is_observed() && !handle.nominator.nominated_pods_for_node(node.name()).is_empty() {
            // kube-scheduler makes the copy even if it then adds no pod, as when only this pod is nominated.
            state.clone_for_nominated_pods(self, node);
        }

        self.run_filter_plugins(handle, state, pod, node)
    }

    /// Returns copies of the state and the node with the nominated pods of equal or higher priority added
    /// (`addNominatedPods`), or `None` if there are no such pods.
    #[inline]
    pub(crate) fn add_nominated_pods(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        node: &NodeInfo,
    ) -> Option<Result<(CycleState, NodeInfo), Status>> {
        let nominated = handle.nominator.nominated_pods_for_node(node.name()).iter();
        let mut nominated = nominated.filter(|other| other.takes_precedence_over(pod)).peekable();
        nominated.peek()?;

        let mut state = state.clone_for_nominated_pods(self, node);
        let mut node = node.clone();
        for other in nominated {
            node.add_pod(Arc::clone(other));
            let status = self.run_pre_filter_extension_add_pod(handle, &mut state, pod, other, &node);
            if !status.is_success() {
                return Some(Err(status));
            }
        }
        Some(Ok((state, node)))
    }

    /// Updates every PreFilter state for a dry run that adds `pod_to_add` to the node.
    pub fn run_pre_filter_extension_add_pod(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod_to_schedule: &PodInfo,
        pod_to_add: &PodInfo,
        node: &NodeInfo,
    ) -> Status {
        self.run_pre_filter_extensions(
            Call::step(Method::AddPod, node, Some(pod_to_add)),
            state,
            |extensions, state| extensions.add_pod(handle, state, pod_to_schedule, pod_to_add, node),
        )
    }

    /// Updates every PreFilter state for a dry run that removes `pod_to_remove` from the node.
    pub fn run_pre_filter_extension_remove_pod(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod_to_schedule: &PodInfo,
        pod_to_remove: &PodInfo,
        node: &NodeInfo,
    ) -> Status {
        self.run_pre_filter_extensions(
            Call::step(Method::RemovePod, node, Some(pod_to_remove)),
            state,
            |extensions, state| extensions.remove_pod(handle, state, pod_to_schedule, pod_to_remove, node),
        )
    }

    fn run_pre_filter_extensions(
        &self,
        step: Call<'_>,
        state: &mut CycleState,
        call: impl Fn(&dyn PreFilterExtensions, &mut CycleState) -> Status,
    ) -> Status {
        let method = step.method;
        state.report(|| step);

        for plugin in &self.plugins.pre_filter {
            let Some(extensions) = plugin.as_pre_filter().and_then(|p| p.pre_filter_extensions()) else {
                continue;
            };
            if state.skip_filter_plugins.contains(plugin.name()) {
                continue;
            }

            state.begin_call();
            let status = call(extensions, state);
            state.end_call(|| Call {
                plugin: Some(plugin.name()),
                returned: Returned::Status(&status),
                ..step
            });

            if !status.is_success() {
                let text = format!("running {method} on plugin {:?}: {}", plugin.name(), status.message());
                return Status::error(text);
            }
        }
        Status::SUCCESS
    }

    /// Runs PostFilter (`RunPostFilterPlugins`). Stops at the first success and otherwise merges the
    /// rejection reasons.
    pub fn run_post_filter_plugins(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        node_to_status: &NodeToStatus,
    ) -> PostFilterOutcome {
        let since = self.metering.stamp();
        state.is_in_post_filter = true;
        let outcome = self.call_post_filter_plugins(handle, state, pod, node_to_status);
        state.is_in_post_filter = false;

        self.metering.point(&self.profile_name, "PostFilter", outcome.status.code(), since);
        self.record_filter_evaluations(state);
        outcome
    }

    fn call_post_filter_plugins(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        node_to_status: &NodeToStatus,
    ) -> PostFilterOutcome {
        if state.skip_all_post_filter_plugins {
            let status = Status::unschedulable("All PostFilter plugins are skipped");
            return PostFilterOutcome { result: None, status, verdicts: Vec::new() };
        }

        let mut last_result = None;
        let mut reasons = Vec::new();
        let mut rejector = "";
        let mut verdicts = Vec::new();

        for plugin in &self.plugins.post_filter {
            let Some(post_filter) = plugin.as_post_filter() else { continue };
            let name = plugin.name();

            let since = self.metering.stamp_if(state.is_sample);
            if name == "DefaultPreemption" {
                self.metering.take(Measurement::PreemptionAttempted);
            }
            state.begin_call();
            let (result, status) = post_filter.post_filter(handle, state, pod, node_to_status);
            state.end_call(|| Call::new(Method::PostFilter, name, Returned::Status(&status)));
            self.metering.plugin(name, "PostFilter", status.code(), since);

            verdicts.push(PluginVerdict::new(name, &status));
            match status.code() {
                Code::Success => return PostFilterOutcome { result, status, verdicts },
                Code::UnschedulableAndUnresolvable => {
                    return PostFilterOutcome { result, status: status.with_plugin(name), verdicts };
                }
                Code::Unschedulable | Code::Pending => {
                    let is_informative = |result: &PostFilterResult| {
                        result.nominating_info != NominatingInfo::Noop || result.evidence.is_some()
                    };
                    if result.as_ref().is_some_and(is_informative) {
                        last_result = result;
                    }
                }
                Code::Error | Code::Wait | Code::Skip => {
                    let status = Status::error(status.message()).with_plugin(name);
                    return PostFilterOutcome { result: None, status, verdicts };
                }
            }

            reasons.extend(status.reasons().iter().cloned());
            if rejector.is_empty() {
                rejector = name;
            }
        }

        let status = Status::with_reasons(Code::Unschedulable, reasons).with_plugin(rejector);
        PostFilterOutcome { result: last_result, status, verdicts }
    }

    /// Runs PreScore (`RunPreScorePlugins`) and records in `state` which Score plugins to skip.
    pub fn run_pre_score_plugins(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        nodes: NodeList<'_>,
    ) -> (Status, Vec<PluginVerdict>) {
        let (status, verdicts) = self.run_point("PreScore", |verdicts| {
            state.skip_score_plugins.clear();
            for plugin in &self.plugins.pre_score {
                let Some(pre_score) = plugin.as_pre_score() else { continue };
                let name = plugin.name();

                let since = self.metering.stamp_if(state.is_sample);
                state.begin_call();
                let status = pre_score.pre_score(handle, state, pod, nodes);
                state.end_call(|| Call::new(Method::PreScore, name, Returned::Status(&status)));
                self.metering.plugin(name, "PreScore", status.code(), since);
                verdicts.push(PluginVerdict::new(name, &status));

                if status.is_skip() {
                    state.skip_score_plugins.insert(name);
                } else if !status.is_success() {
                    let text = format!("running PreScore plugin {name:?}: {}", status.message());
                    return Status::error(text);
                }
            }
            Status::SUCCESS
        });

        self.record_evaluations("PreScore", &verdicts);
        (status, verdicts)
    }

    /// Runs Score and NormalizeScore (`RunScorePlugins`).
    ///
    /// # Errors
    /// Returns the status that ends the cycle if a plugin fails or a normalized score is outside 0 to 100.
    pub fn run_score_plugins(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        nodes: NodeList<'_>,
    ) -> Result<ScoreOutcome, Status> {
        let since = self.metering.stamp();
        let outcome = self.call_score_plugins(handle, state, pod, nodes, |score| {
            let is_batch = handle.snapshot.evaluation() == Evaluation::Batch && !state.is_observed();
            if is_batch && let Some(positions) = nodes.positions() {
                return score.score_nodes(handle, state, pod, positions);
            }
            let scores = nodes.iter().map(|node| score_node(score, handle, state, pod, node));
            scores.collect::<Result<_, _>>().map(NodeScores::Each)
        });

        let code = outcome.as_ref().map_or_else(Status::code, |_| Code::Success);
        self.metering.point(&self.profile_name, "Score", code, since);
        self.metering.record_with(|meter| {
            if outcome.is_err() {
                return;
            }
            let n = u64::try_from(nodes.len()).unwrap_or(u64::MAX);
            for (weighted, _) in self.active_scores(state) {
                let profile = &*self.profile_name;
                let plugin = weighted.plugin.name();
                meter.take(Measurement::Evaluated { profile, plugin, point: "Score", n });
            }
        });
        outcome
    }

    /// Runs Score for the last of `nodes` only, and NormalizeScore for all. `cached` returns the raw score that a
    /// plugin gave the node at an index of `nodes` in an earlier cycle.
    ///
    /// # Errors
    /// Returns the same errors as [`Framework::run_score_plugins`].
    pub fn rescore_last_node(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        nodes: NodeList<'_>,
        cached: impl Fn(&str, usize) -> i64,
    ) -> Result<ScoreOutcome, Status> {
        self.call_score_plugins(handle, state, pod, nodes, |score| {
            let scores = nodes.iter().enumerate().map(|(index, node)| match index + 1 < nodes.len() {
                true => Ok(cached(score.name(), index)),
                false => score_node(score, handle, state, pod, node),
            });
            scores.collect::<Result<_, _>>().map(NodeScores::Each)
        })
    }

    /// Iterates over the Score plugins that PreScore has not skipped.
    fn active_scores<'a>(
        &'a self,
        state: &'a CycleState,
    ) -> impl Iterator<Item = (&'a WeightedPlugin, &'a dyn ScorePlugin)> {
        let active =
            self.plugins.score.iter().filter(|it| !state.skip_score_plugins.contains(it.plugin.name()));
        active.filter_map(|weighted| Some((weighted, weighted.plugin.as_score()?)))
    }

    fn call_score_plugins(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        nodes: NodeList<'_>,
        raw_scores: impl Fn(&dyn ScorePlugin) -> Result<NodeScores, Status>,
    ) -> Result<ScoreOutcome, Status> {
        let mut outcome = ScoreOutcome { plugins: Vec::new(), totals: vec![0; nodes.len()] };
        // A plugin that gives all nodes the same score has a single entry in `scores`, which is added here.
        let mut for_all = 0;
        for (&WeightedPlugin { weight, .. }, score) in self.active_scores(state) {
            let name = score.name();
            let since = self.metering.stamp_if(state.is_sample);
            let scored = raw_scores(score);
            let calls =
                scored.as_ref().map_or_else(|status| (status.code(), 1), |_| (Code::Success, nodes.len()));
            self.metering.plugin_calls(name, "Score", since, &[calls]);

            let scored = scored.map_err(|status| {
                let text = status.message();
                Status::error(format!("running Score plugins: plugin {name:?} failed with: {text}"))
            })?;
            let mut scores = match scored {
                NodeScores::Equal(score) => vec![score; nodes.len().min(1)],
                NodeScores::Each(scores) if scores.len() == nodes.len() => scores,
                NodeScores::Each(scores) => {
                    let n_scores = scores.len();
                    let n_nodes = nodes.len();
                    let text = format!("plugin {name:?} returned {n_scores} scores for {n_nodes} nodes");
                    return Err(Status::error(format!("running Score plugins: {text}")));
                }
            };
            let raw = (!state.skip_evidence).then(|| scores.clone());

            if let Some(extensions) = score.score_extensions() {
                let since = self.metering.stamp_if(state.is_sample);
                state.begin_call();
                let status =
                    extensions.normalize_score(handle, state, pod, nodes.take(scores.len()), &mut scores);
                let returned = match &raw {
                    Some(raw) if status.is_success() => Returned::Normalized(raw, &scores),
                    Some(_) | None => Returned::Status(&status),
                };
                state.end_call(|| Call::new(Method::NormalizeScore, name, returned));
                self.metering.plugin(name, "ScoreExtensionNormalize", status.code(), since);
                if !status.is_success() {
                    let text = status.message();
                    return Err(Status::error(format!(
                        "running Normalize on Score plugins: plugin {name:?} failed with: {text}"
                    )));
                }
            }

            if let Some(score) =
                scores.iter().find(|score| !(MIN_NODE_SCORE..=MAX_NODE_SCORE).contains(*score))
            {
                return Err(Status::error(format!(
                    "applying score defaultWeights on Score plugins: plugin {name:?} returns an invalid score \
                     {score}, it should in the range of [{MIN_NODE_SCORE}, {MAX_NODE_SCORE}] after normalizing"
                )));
            }

            match (scores.as_slice(), weight) {
                ([score], _) => for_all += score * weight,
                (_, 1) => outcome.totals.iter_mut().zip(&scores).for_each(|(total, score)| *total += score),
                _ => {
                    outcome.totals.iter_mut().zip(&scores).for_each(|(total, score)| *total += score * weight)
                }
            }

            if let Some(raw) = raw {
                let [raw, normalized] =
                    [raw, scores].map(|scores| scores.into_iter().cycle().take(nodes.len()).collect());
                outcome.plugins.push(PluginScores { plugin: name, weight, raw, normalized });
            }
        }

        for total in &mut outcome.totals {
            *total += for_all;
        }
        Ok(outcome)
    }

    /// Runs Reserve (`RunReservePluginsReserve`).
    pub fn run_reserve_plugins_reserve(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        node_name: &Str,
    ) -> (Status, Vec<PluginVerdict>) {
        self.run_point("Reserve", |verdicts| {
            for plugin in &self.plugins.reserve {
                let Some(reserve) = plugin.as_reserve() else { continue };
                let name = plugin.name();

                let since = self.metering.stamp_if(state.is_sample);
                state.begin_call();
                let status = reserve.reserve(handle, state, pod, node_name);
                state.end_call(|| Call::new(Method::Reserve, name, Returned::Status(&status)));
                self.metering.plugin(name, "Reserve", status.code(), since);
                verdicts.push(PluginVerdict::new(name, &status));

                if !status.is_success() {
                    return status.into_failure("Reserve", name);
                }
            }
            Status::SUCCESS
        })
    }

    /// Runs Unreserve on every Reserve plugin in reverse order, including plugins whose Reserve did not run.
    pub fn run_reserve_plugins_unreserve(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        node_name: &Str,
    ) {
        let since = self.metering.stamp();

        for plugin in self.plugins.reserve.iter().rev() {
            if let Some(reserve) = plugin.as_reserve() {
                let since = self.metering.stamp_if(state.is_sample);
                state.begin_call();
                reserve.unreserve(handle, state, pod, node_name);
                state.end_call(|| Call::new(Method::Unreserve, plugin.name(), Returned::Nothing));
                self.metering.plugin(plugin.name(), "Unreserve", Code::Success, since);
            }
        }

        self.metering.point(&self.profile_name, "Unreserve", Code::Success, since);
    }

    /// Runs Permit (`RunPermitPlugins`).
    pub fn run_permit_plugins(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        node_name: &Str,
    ) -> PermitOutcome {
        let mut waits = BTreeMap::new();
        let (status, verdicts) = self.run_point("Permit", |verdicts| {
            let mut wait_status = Status::SUCCESS;
            for plugin in &self.plugins.permit {
                let Some(permit) = plugin.as_permit() else { continue };
                let name = plugin.name();

                let since = self.metering.stamp_if(state.is_sample);
                state.begin_call();
                let (status, timeout) = permit.permit(handle, state, pod, node_name);
                state.end_call(|| Call::new(Method::Permit, name, Returned::Status(&status)));
                self.metering.plugin(name, "Permit", status.code(), since);
                verdicts.push(PluginVerdict::new(name, &status));

                match status.code() {
                    Code::Success => {}
                    Code::Wait => {
                        waits.insert(Str::from(name), timeout.min(PERMIT_TIMEOUT_MAX));
                        wait_status = status;
                    }
                    Code::Unschedulable | Code::UnschedulableAndUnresolvable | Code::Pending => {
                        waits.clear();
                        return status.with_plugin(name);
                    }
                    Code::Error | Code::Skip => {
                        let text = format!("running Permit plugin {name:?}: {}", status.message());
                        waits.clear();
                        return Status::error(text).with_plugin(name);
                    }
                }
            }

            wait_status.append_reason("one or more plugins asked to wait and no plugin rejected pod");
            wait_status
        });

        PermitOutcome { waits, status, verdicts }
    }

    /// Runs PreBindPreFlight (`RunPreBindPreFlights`). Returns Success if any PreBind plugin has work to do,
    /// and Skip if none has.
    pub fn run_pre_bind_pre_flights(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        node_name: &Str,
    ) -> (Status, Vec<PluginVerdict>) {
        self.run_point("PreBindPreFlight", |verdicts| {
            let mut outcome = Status::skip();
            state.skip_pre_bind_plugins.clear();
            state.parallel_pre_bind_plugins.clear();

            for plugin in &self.plugins.pre_bind {
                let Some(pre_bind) = plugin.as_pre_bind() else { continue };
                let name = plugin.name();

                let since = self.metering.stamp_if(state.is_sample);
                state.begin_call();
                let (result, status) = pre_bind.pre_bind_pre_flight(handle, state, pod, node_name);
                let returned = Returned::PreFlight(&status, result.allow_parallel);
                state.end_call(|| Call::new(Method::PreBindPreFlight, name, returned));
                self.metering.plugin(name, "PreBindPreFlight", status.code(), since);
                verdicts.push(PluginVerdict::new(name, &status));

                if result.allow_parallel {
                    state.parallel_pre_bind_plugins.insert(name);
                }
                match status.code() {
                    Code::Success => outcome = Status::SUCCESS,
                    Code::Skip => {
                        state.skip_pre_bind_plugins.insert(name);
                    }
                    Code::Error => {
                        let text = format!("running PreBindPreFlight {name:?}: {}", status.message());
                        return Status::error(text);
                    }
                    code @ (Code::Unschedulable
                    | Code::UnschedulableAndUnresolvable
                    | Code::Wait
                    | Code::Pending) => {
                        let text = format!(
                            "PreBindPreFlight {name} returned {:?}, which is unsupported. \
                             It is supposed to return Success, Skip, or Error status",
                            code.as_str()
                        );
                        return Status::error(text);
                    }
                }
            }
            outcome
        })
    }

    /// Runs PostBind.
    pub fn run_post_bind_plugins(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        node_name: &Str,
    ) {
        let since = self.metering.stamp();

        for plugin in &self.plugins.post_bind {
            if let Some(post_bind) = plugin.as_post_bind() {
                let since = self.metering.stamp_if(state.is_sample);
                state.begin_call();
                post_bind.post_bind(handle, state, pod, node_name);
                state.end_call(|| Call::new(Method::PostBind, plugin.name(), Returned::Nothing));
                self.metering.plugin(plugin.name(), "PostBind", Code::Success, since);
            }
        }

        self.metering.point(&self.profile_name, "PostBind", Code::Success, since);
    }

    /// Runs PlacementGenerate (`RunPlacementGeneratePlugins`). The first plugin divides the nodes into
    /// placements. Without a plugin, all nodes form one placement.
    ///
    /// # Errors
    /// Returns an error if the plugin fails or finds no placement.
    pub fn run_placement_generate_plugins(
        &self,
        handle: &Handle<'_>,
        group: &PodGroupInfo,
        nodes: &[Arc<NodeInfo>],
    ) -> Result<Vec<Placement>, Status> {
        let all = Placement { nodes: nodes.to_vec(), ..Placement::default() };
        let first = self.plugins.placement_generate.first();
        let Some((plugin, generate)) =
            first.and_then(|plugin| Some((plugin, plugin.as_placement_generate()?)))
        else {
            return Ok(vec![all]);
        };

        let placements = generate
            .generate_placements(handle, group, &all)
            .map_err(|status| status.with_plugin(plugin.name()))?;
        if placements.is_empty() {
            return Err(Status::unschedulable("no feasible placements found").with_plugin(plugin.name()));
        }
        Ok(placements)
    }

    /// Runs PlacementScore and NormalizePlacementScore (`RunPlacementScorePlugins`).
    ///
    /// # Errors
    /// Returns an error if a plugin fails or a normalized score is outside the range 0 to 100.
    pub fn run_placement_score_plugins(
        &self,
        handle: &Handle<'_>,
        group: &PodGroupInfo,
        assignments: &[PodGroupAssignments],
    ) -> Result<ScoreOutcome, Status> {
        let mut outcome = ScoreOutcome { plugins: Vec::new(), totals: vec![0; assignments.len()] };
        for weighted in &self.plugins.placement_score {
            let name = weighted.plugin.name();
            let Some(score) = weighted.plugin.as_placement_score() else { continue };

            let failed = |point: &str, status: &Status| {
                let text = status.message();
                Status::error(format!("running {point}: plugin {name:?} failed with: {text}"))
            };

            let mut scores = Vec::with_capacity(assignments.len());
            for assignment in assignments {
                let raw = score
                    .score_placement(handle, group, assignment)
                    .map_err(|status| failed("PlacementScore plugins", &status))?;
                scores.push(PlacementScore { name: assignment.placement.name.clone(), score: raw });
            }
            let raw = scores.iter().map(|score| score.score).collect();

            if let Some(extensions) = score.placement_score_extensions() {
                let status = extensions.normalize_placement_score(handle, group, &mut scores);
                if !status.is_success() {
                    return Err(failed("NormalizePlacementScore on PlacementScore plugins", &status));
                }
            }

            for (total, score) in outcome.totals.iter_mut().zip(&scores) {
                if !(MIN_NODE_SCORE..=MAX_NODE_SCORE).contains(&score.score) {
                    return Err(Status::error(format!(
                        "applying score defaultWeights on PlacementScore plugins: plugin {name:?} returns an invalid \
                         score {}, it should in the range of [{MIN_NODE_SCORE}, {MAX_NODE_SCORE}] after normalizing",
                        score.score
                    )));
                }
                *total += score.score * weighted.weight;
            }

            outcome.plugins.push(PluginScores {
                plugin: name,
                weight: weighted.weight,
                raw,
                normalized: scores.iter().map(|score| score.score).collect(),
            });
        }
        Ok(outcome)
    }

    /// Returns the PreFilter, Filter, PreScore and Score plugins, whose results depend on the pod and the
    /// node.
    fn filter_and_score_plugins(&self) -> impl Iterator<Item = &Arc<dyn Plugin>> {
        let points = &self.plugins;
        let scores = points.score.iter().map(|weighted| &weighted.plugin);
        points.pre_filter.iter().chain(&points.filter).chain(&points.pre_score).chain(scores)
    }

    /// Returns whether all filtering and scoring plugins support signing. If one does not, no pod of the
    /// profile can be signed.
    pub fn can_sign_pods(&self) -> bool {
        self.filter_and_score_plugins().all(|plugin| plugin.as_sign().is_some())
    }

    /// Returns the pod's signature, or `None` if a plugin cannot sign this pod or
    /// [`Framework::can_sign_pods`] is false.
    pub fn sign_pod(&self, handle: &Handle<'_>, pod: &Pod) -> Option<Str> {
        let since = self.metering.stamp();
        let signature = self.call_sign_plugins(handle, pod);
        // Upstream counts a pod that cannot be signed as a success, too.
        self.metering.point(&self.profile_name, "Sign", Code::Success, since);
        signature
    }

    /// Reports each plugin's part of the signature, up to the first plugin that cannot sign the pod.
    pub(crate) fn report_signing(&self, handle: &Handle<'_>, state: &CycleState, pod: &Pod) {
        let mut called = BTreeSet::new();
        for plugin in self.filter_and_score_plugins().filter(|plugin| called.insert(plugin.name())) {
            let signer = plugin.as_sign().filter(|signer| signer.is_signable(handle, pod));
            let fragments = signer.and_then(|signer| signer.sign_pod(pod).ok());
            state.report(|| {
                Call::new(Method::SignPod, plugin.name(), Returned::Signature(fragments.as_deref()))
            });
            if fragments.is_none() {
                return;
            }
        }
    }

    fn call_sign_plugins(&self, handle: &Handle<'_>, pod: &Pod) -> Option<Str> {
        // Under the default configuration no pod is signable, so this check comes before any fragment is built.
        let is_signable =
            |plugin: &Arc<dyn Plugin>| plugin.as_sign().is_some_and(|it| it.is_signable(handle, pod));
        if self.filter_and_score_plugins().all(is_signable) { self.signature_of(pod) } else { None }
    }

    /// Returns the signature of a pod that is known to be signable.
    pub(crate) fn signature_of(&self, pod: &Pod) -> Option<Str> {
        let mut fragments: BTreeMap<&'static str, String> = BTreeMap::new();
        let mut signers: Vec<&'static str> = Vec::new();
        for plugin in self.filter_and_score_plugins() {
            if signers.contains(&plugin.name()) {
                continue;
            }
            signers.push(plugin.name());
            let signed = plugin.as_sign()?.sign_pod(pod).ok()?;
            fragments.extend(signed.into_iter().map(|fragment| (fragment.key, fragment.value)));
        }

        let mut text = pod.spec.scheduler_name.to_string();
        for (key, value) in fragments {
            // The length prefix keeps adjacent values unambiguous.
            text.push_str(&format!("\n{key} {} {value}", value.len()));
        }
        Some(Str::from(text))
    }

    /// Runs the plugins of an extension point and records its duration. `run` adds each plugin's verdict.
    fn run_point(
        &self,
        point: &'static str,
        run: impl FnOnce(&mut Vec<PluginVerdict>) -> Status,
    ) -> (Status, Vec<PluginVerdict>) {
        let since = self.metering.stamp();
        let mut verdicts = Vec::new();
        let status = run(&mut verdicts);
        self.metering.point(&self.profile_name, point, status.code(), since);
        (status, verdicts)
    }

    /// Records one evaluation for each plugin that did not return Skip.
    fn record_evaluations(&self, point: &'static str, verdicts: &[PluginVerdict]) {
        self.metering.record_with(|meter| {
            for verdict in verdicts.iter().filter(|verdict| !verdict.status.is_skip()) {
                let profile = &*self.profile_name;
                let plugin = verdict.plugin;
                meter.take(Measurement::Evaluated { profile, plugin, point, n: 1 });
            }
        });
    }
}
