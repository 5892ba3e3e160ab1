//! NodeResourcesFit: rejects nodes without enough free resources for the pod's requests, and scores nodes by
//! free capacity, by allocated capacity, or by a function of utilization.
//!
//! Follows `plugins/noderesources/fit.go`. The queueing hints are in [`super::fit_hints`].

use std::any::Any;
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use super::request_sum;
use super::resource_allocation::{Amounts, ResourceAllocationScorer, ScoredDevices};
use super::shortage::{N_CACHED_SHORTAGES, Shortage, comparison_sets};
use super::strategies::Strategy;
use super::usage::Usage;
use crate::config::plugin_args::NodeResourcesFitArgs;
use crate::config::{Behavior, FeatureGates, Gate};
use crate::framework::pod_resources::{RequestParts, pod_requests};
use crate::framework::resource::{is_extended_resource_name, names as resources};
use crate::framework::wording::amount::exact;
use crate::framework::wording::text::summary;
use crate::framework::{
    Code, CycleState, EnqueueExtensions, ExplainContext, ExplainPlugin, FilterBatch, FilterPlugin, Handle,
    NodeInfo, NodeList, NodeScores, PlacementScorePlugin, Plugin, PluginStates, PodDependence, PodInfo,
    PreFilterPlugin, PreFilterResult, PreScorePlugin, Reason, RequestOptions, Resource, SchedulingOperation,
    ScorePlugin, SignFragment, SignPlugin, StateDescription, Status, score_each,
};
use crate::plugins::helper::devices::DeviceState;
use crate::plugins::helper::signers;
use crate::plugins::names;
use schedscope_api::Str;
use schedscope_api::objects::Pod;

/// The NodeResourcesFit plugin.
#[derive(Clone, Debug)]
pub struct Fit {
    ignored_resources: BTreeSet<String>,
    ignored_resource_groups: BTreeSet<String>,
    /// The options for computing the requests of the incoming pod.
    options: RequestOptions,
    /// The options for computing the requests of assigned pods.
    pub(super) assigned_options: RequestOptions,
    pub(super) scorer: ResourceAllocationScorer,
    pub(super) strategy: Strategy,
    pub(super) gates: FeatureGates,
}

/// The pod's requests, computed in PreFilter.
#[derive(Debug)]
struct PreFilterState {
    operation: SchedulingOperation,
    requests: Resource,
    /// The scalar resources backed by DRA devices. They are delegated to DynamicResources on nodes that have
    /// none allocatable.
    devices: BTreeSet<Str>,
    /// Cached rejection statuses, by [`Shortage::cache_index`]. Thousands of nodes may be rejected, but for only a
    /// few distinct reasons.
    rejections: [OnceLock<Status>; N_CACHED_SHORTAGES],
}

/// The pod's request for each scored resource.
#[derive(Debug)]
struct PreScoreState {
    requests: Vec<i64>,
    devices: Option<ScoredDevices>,
}

impl Fit {
    /// Creates the plugin with the given arguments.
    pub fn new(args: NodeResourcesFitArgs, gates: &FeatureGates) -> Self {
        let scored_options = if gates.has(Behavior::PodLevelScore) {
            RequestOptions::from_gates(gates)
        } else {
            RequestOptions::CONTAINERS_ONLY
        };

        Self {
            ignored_resources: args.ignored_resources.into_iter().collect(),
            ignored_resource_groups: args.ignored_resource_groups.into_iter().collect(),
            options: RequestOptions::from_gates(gates).spec_only(),
            assigned_options: RequestOptions::from_gates(gates),
            scorer: ResourceAllocationScorer::new(&args.resources, scored_options, false, gates),
            strategy: Strategy::new(args.scoring_strategy),
            gates: *gates,
        }
    }

    /// Returns the requests of an unassigned pod (`computePodResourceRequest`).
    pub(super) fn requests_of(&self, pod: &Pod) -> Resource {
        without_negatives(Resource::from_list(&pod_requests(pod, self.options, None)))
    }

    /// Describes the state that PreFilter or PreScore writes.
    pub(super) fn describe(&self, data: &dyn Any, pod: &Pod) -> Option<StateDescription> {
        if let Some(PreScoreState { requests, .. }) = data.downcast_ref() {
            return Some(self.scorer.describe("PreScoreNodeResourcesFit", requests, pod));
        }

        let PreFilterState { requests, .. } = data.downcast_ref()?;
        let native = [
            (resources::CPU, requests.milli_cpu),
            (resources::MEMORY, requests.memory),
            (resources::EPHEMERAL_STORAGE, requests.ephemeral_storage),
        ];
        let all = native.into_iter().chain(requests.scalar_resources.iter().map(|(name, n)| (&**name, *n)));
        let amounts: Vec<_> = all.filter(|(_, n)| *n != 0).map(|(name, n)| (name, exact(name, n))).collect();

        let short = summary(amounts.iter().map(|(name, amount)| format!("{name} {amount}")), "no requests");
        let mut description = StateDescription::new("PreFilterNodeResourcesFit", short);
        for (name, amount) in amounts {
            request_sum::describe(
                &mut description,
                name,
                &amount,
                &RequestParts::of(pod, self.options, name),
            );
        }
        Some(description)
    }

    /// Whether a change of a DeviceClass can requeue a pod.
    pub(super) const fn watches_device_classes(&self) -> bool {
        self.gates.is_enabled(Gate::DRAExtendedResource) && self.gates.has(Behavior::ExtendedResourceParity)
    }

    fn rejection(&self, shortage: &Shortage<'_>) -> Status {
        let is_unresolvable =
            shortage.exceeds_allocatable && self.gates.has(Behavior::OversizedRequestUnresolvable);
        let code = if is_unresolvable { Code::UnschedulableAndUnresolvable } else { Code::Unschedulable };
        Status::with_reasons(code, shortage.resources().map(Reason::insufficient).collect())
            .with_plugin(self.name())
    }

    /// Returns the requests that Filter compares with each node.
    pub(super) fn filtered_requests<'a>(&self, context: &ExplainContext<'a>) -> Cow<'a, Resource> {
        match context.state.read::<PreFilterState>() {
            Some(state) => Cow::Borrowed(&state.requests),
            None => Cow::Owned(self.requests_of(&context.pod.pod)),
        }
    }

    fn usage<'a>(&self, state: &PreFilterState, pod: &PodInfo, node: &'a NodeInfo) -> Usage<'a> {
        match state.operation {
            SchedulingOperation::InitialPlacement => Usage::of(node),
            SchedulingOperation::PodResize => {
                Usage::beside_resize(node, pod, &state.requests, self.assigned_options)
            }
        }
    }

    /// Returns what Filter counts as used on the node.
    pub(super) fn filtered_usage<'a>(&self, context: &ExplainContext<'a>) -> Usage<'a> {
        match context.state.read::<PreFilterState>() {
            Some(state) => self.usage(state, context.pod, context.node),
            None => Usage::of(context.node),
        }
    }

    /// Whether Filter compares the request for the resource with what is free on this node.
    pub(super) fn compares(&self, state: &CycleState, node: &NodeInfo, name: &str) -> bool {
        let is_delegated = |state: &PreFilterState| is_delegated_to_dra(&state.devices, node, name);
        !self.ignores(name) && !state.read::<PreFilterState>().is_some_and(is_delegated)
    }

    /// Returns the amounts from which Score computed a node's score.
    pub(super) fn scored_amounts(&self, context: &ExplainContext<'_>) -> Vec<(Str, Amounts)> {
        let devices = context.state.read::<PreScoreState>().and_then(|state| state.devices.as_ref());
        self.scorer.explained_amounts(context, devices)
    }

    /// Whether Filter ignores the resource.
    fn ignores(&self, name: &str) -> bool {
        if self.ignored_resources.is_empty() && self.ignored_resource_groups.is_empty() {
            return false;
        }
        let group = name.split('/').next().unwrap_or(name);
        is_extended_resource_name(name)
            && (self.ignored_resources.contains(name) || self.ignored_resource_groups.contains(group))
    }
}

fn without_negatives(mut requests: Resource) -> Resource {
    let amounts = [&mut requests.milli_cpu, &mut requests.memory, &mut requests.ephemeral_storage];
    for amount in amounts.into_iter().chain(requests.scalar_resources.values_mut()) {
        *amount = (*amount).max(0);
    }
    requests
}

/// Whether [`backed_by_devices`] finds any resource. Computes the requests only if a DeviceClass could back one.
pub(super) fn is_any_backed_by_devices(handle: &Handle<'_>, requests: impl FnOnce() -> Resource) -> bool {
    let has_classes = handle.state(|devices: &DeviceState| !devices.extended_resources.is_empty());
    has_classes == Some(true) && !backed_by_devices(handle, &requests()).is_empty()
}

/// Returns the requested scalar resources that are backed by a DeviceClass (KEP-5004). Empty if
/// DRAExtendedResource is disabled, because no class is then indexed.
pub(super) fn backed_by_devices(handle: &Handle<'_>, requests: &Resource) -> BTreeSet<Str> {
    if requests.scalar_resources.is_empty() {
        return BTreeSet::new();
    }
    let backed = handle.state(|devices: &DeviceState| {
        let scalars = requests.scalar_resources.iter().filter(|(_, amount)| **amount != 0);
        let backed = scalars.filter(|(name, _)| devices.extended_resources.class(name).is_some());
        backed.map(|(name, _)| name.clone()).collect()
    });
    backed.unwrap_or_default()
}

/// Whether the resource is delegated to DynamicResources on this node (`shouldDelegateResourceToDRA`).
pub(super) fn is_delegated_to_dra(devices: &BTreeSet<Str>, node: &NodeInfo, name: &str) -> bool {
    !devices.is_empty()
        && devices.contains(name)
        && node.allocatable().scalar_resources.get(name).is_none_or(|amount| *amount <= 0)
}

impl Plugin for Fit {
    fn name(&self) -> &'static str {
        names::NODE_RESOURCES_FIT
    }
    fn handles_resizes(&self) -> bool {
        true
    }
    fn add_states(&self, states: &mut PluginStates) {
        states.add(DeviceState::new(&self.gates));
    }
    implements! {
        as_pre_filter: PreFilterPlugin,
        as_filter: FilterPlugin,
        as_pre_score: PreScorePlugin,
        as_score: ScorePlugin,
        as_enqueue_extensions: EnqueueExtensions,
        as_placement_score: PlacementScorePlugin,
        as_sign: SignPlugin,
        as_explain: ExplainPlugin,
    }
}

impl PreFilterPlugin for Fit {
    fn pre_filter(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        _: &[Arc<NodeInfo>],
    ) -> (Option<PreFilterResult>, Status) {
        let precomputed =
            pod.plain_resources().map(|resources| without_negatives(resources.requests.clone()));
        let requests = precomputed.unwrap_or_else(|| self.requests_of(&pod.pod));
        let devices = backed_by_devices(handle, &requests);
        state.write(
            self.name(),
            PreFilterState {
                operation: handle.framework.operation,
                requests,
                devices,
                rejections: Default::default(),
            },
        );
        (None, Status::SUCCESS)
    }
}

impl FilterPlugin for Fit {
    fn filter(&self, _: &Handle<'_>, state: &CycleState, pod: &PodInfo, node: &NodeInfo) -> Status {
        let Some(state) = state.read::<PreFilterState>() else {
            return Status::error("error reading \"PreFilterNodeResourcesFit\" from cycleState: not found");
        };
        let is_skipped = |name: &str| self.ignores(name) || is_delegated_to_dra(&state.devices, node, name);
        let shortage = Shortage::of(&state.requests, node, &self.usage(state, pod, node), is_skipped);
        if shortage.is_empty() {
            return Status::SUCCESS;
        }
        match shortage.cache_index() {
            Some(index) => state.rejections[index].get_or_init(|| self.rejection(&shortage)).clone(),
            None => self.rejection(&shortage),
        }
    }

    fn filter_nodes(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        batch: &mut FilterBatch<'_>,
    ) {
        let filter = |node: &NodeInfo| self.filter(handle, state, pod, node);
        match state.read::<PreFilterState>() {
            Some(state) if !state.operation.is_resize() => batch
                .filter_by_membership(&comparison_sets(handle, &state.requests, batch.remaining()), filter),
            _ => batch.filter_each(filter),
        }
    }

    fn pod_dependence<'a>(&self, _: &'a CycleState, pod: &'a PodInfo) -> PodDependence<'a> {
        if pod.pod.has_deferred_resize() { PodDependence::All } else { PodDependence::Totals }
    }
}

impl PreScorePlugin for Fit {
    fn pre_score(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        _: NodeList<'_>,
    ) -> Status {
        let requests = self.scorer.incoming_requests(pod);
        let devices = self.scorer.devices(handle);
        state.write(self.name(), PreScoreState { requests, devices });
        Status::SUCCESS
    }
}

impl ScorePlugin for Fit {
    fn score(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        node: &NodeInfo,
    ) -> Result<i64, Status> {
        let (requests, devices) = match state.read::<PreScoreState>() {
            Some(state) => (Cow::Borrowed(&state.requests), Cow::Borrowed(&state.devices)),
            // PreScore is not enabled for this plugin.
            None => (Cow::Owned(self.scorer.incoming_requests(pod)), Cow::Owned(self.scorer.devices(handle))),
        };
        Ok(self.strategy.score(self.scorer.amounts(node, &requests, devices.as_ref().as_ref())))
    }

    fn score_nodes(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        positions: &[usize],
    ) -> Result<NodeScores, Status> {
        let from_columns = state.read::<PreScoreState>().and_then(|state| {
            let score = |amounts: &[Amounts]| self.strategy.score(amounts.iter().copied());
            self.scorer.score_pairs(handle.snapshot.columns(), positions, &state.requests, score)
        });
        from_columns.map_or_else(
            || score_each(self, handle, state, pod, NodeList::at(handle.snapshot.list(), positions)),
            Ok,
        )
    }
}

impl SignPlugin for Fit {
    fn is_signable(&self, handle: &Handle<'_>, pod: &Pod) -> bool {
        (self.gates.has(Behavior::BatchingWithDeviceClasses)
            || !self.gates.is_enabled(Gate::DRAExtendedResource))
            && !is_any_backed_by_devices(handle, || self.requests_of(pod))
    }

    fn sign_pod(&self, pod: &Pod) -> Result<Vec<SignFragment>, Status> {
        Ok(vec![signers::resources(&self.requests_of(pod))?])
    }
}

#[cfg(test)]
mod tests {

    use serde_json::json;

    use super::*;
    use crate::plugins::fixtures::{filter, node_with_allocatable, pod_requesting, scores};

    fn fit(args: &serde_json::Value) -> Fit {
        Fit::new(
            NodeResourcesFitArgs::from_value(Some(args), "", &FeatureGates::default()).unwrap(),
            &FeatureGates::default(),
        )
    }

    fn pod(requests: &str) -> String {
        pod_requesting("a", "", requests)
    }

    /// Returns the Filter code and reasons for one node.
    fn result(args: &serde_json::Value, new: &str, node: &str, pods: &[&str]) -> (Code, Vec<String>) {
        let status = filter(&fit(args), new, &[node], pods).unwrap().remove(0);
        (status.code(), status.reason_messages())
    }

    #[test]
    fn requests_must_fit_the_free_resources() {
        let node = node_with_allocatable(
            "n",
            "cpu: 10m, memory: 20, pods: 32, ephemeral-storage: 20, example.com/aaa: 5",
        );
        let used = pod_requesting("used", "n", "cpu: 5m, memory: 19");
        let run = |requests: &str| result(&json!({}), &pod(requests), &node, &[&used]);
        let insufficient = |reasons: &[&str]| {
            (Code::Unschedulable, reasons.iter().map(|reason| (*reason).to_owned()).collect::<Vec<_>>())
        };
        assert_eq!(run("cpu: 5m, memory: 1"), (Code::Success, vec![]));
        assert_eq!(run("cpu: 6m, memory: 1"), insufficient(&["Insufficient cpu"]));
        assert_eq!(run("cpu: 6m, memory: 2"), insufficient(&["Insufficient cpu", "Insufficient memory"]));
        assert_eq!(run("ephemeral-storage: 20, example.com/aaa: 5"), (Code::Success, vec![]));
        // A request above allocatable is unresolvable, regardless of the other insufficient resources.
        let (code, reasons) = run("cpu: 11m, memory: 2, example.com/bbb: 1");
        assert_eq!(code, Code::UnschedulableAndUnresolvable);
        assert_eq!(reasons, ["Insufficient cpu", "Insufficient memory", "Insufficient example.com/bbb"]);
        // A request of 0 is ignored.
        assert_eq!(run("example.com/bbb: 0, hugepages-2Mi: 0"), (Code::Success, vec![]));
    }

    #[test]
    fn pod_count_limit_applies_to_pods_without_requests() {
        let full = node_with_allocatable("n", "cpu: 10m, memory: 20, pods: 1");
        let used = pod_requesting("used", "n", "cpu: 20m");
        assert_eq!(
            result(&json!({}), &pod(""), &full, &[&used]),
            (Code::Unschedulable, vec!["Too many pods".to_owned()])
        );
        // The node's CPU is overcommitted, but the pod requests none.
        let not_full = node_with_allocatable("n", "cpu: 10m, memory: 20, pods: 2");
        assert_eq!(result(&json!({}), &pod(""), &not_full, &[&used]), (Code::Success, vec![]));
        // A node without allocatable pods accepts no pod.
        assert_eq!(result(&json!({}), &pod(""), &node_with_allocatable("n", ""), &[]).1, ["Too many pods"]);
    }

    #[test]
    fn extended_resources_can_be_ignored_by_name_or_domain() {
        let node = node_with_allocatable("n", "cpu: 10m, pods: 32");
        let args = json!({"ignoredResources": ["example.com/aaa"], "ignoredResourceGroups": ["example.org"]});
        let run = |requests: &str| result(&args, &pod(requests), &node, &[]).1;
        assert!(run("example.com/aaa: 2").is_empty());
        assert!(run("example.org/ccc: 2").is_empty());
        assert_eq!(run("example.com/bbb: 2"), ["Insufficient example.com/bbb"]);
        assert_eq!(run("hugepages-2Mi: 2Mi"), ["Insufficient hugepages-2Mi"]);
    }

    #[test]
    fn pod_level_requests_apply_to_filter_but_not_to_score() {
        let requests = "{metadata: {uid: a}, spec: {resources: {requests: {cpu: 2}}, containers: [{}]}}";
        let small = node_with_allocatable("n", "cpu: 1, memory: 1Gi, pods: 9");
        assert_eq!(result(&json!({}), requests, &small, &[]).1, ["Insufficient cpu"]);
        let args = json!({"scoringStrategy": {"type": "MostAllocated", "resources": [{"name": "cpu"}]}});
        // The container requests nothing, so the default of 100m counts.
        let large = node_with_allocatable("n", "cpu: 4, memory: 1Gi, pods: 9");
        assert_eq!(scores(&fit(&args), requests, &[&large], &[]), Ok(vec![(2, 2)]));
    }

    /// Returns the raw score on a node with 4 CPUs and 10000 bytes, of which 1 CPU and 5000 bytes are
    /// requested.
    fn score(strategy: &serde_json::Value, requests: &str) -> i64 {
        let node = node_with_allocatable("n", "cpu: 4, memory: 10000, pods: 9, example.com/gpu: 8");
        let used = pod_requesting("used", "n", "cpu: 1, memory: 5000");
        let plugin = fit(&json!({"scoringStrategy": strategy}));
        scores(&plugin, &pod(requests), &[&node], &[&used]).unwrap()[0].0
    }

    #[test]
    fn each_scoring_strategy_computes_its_score() {
        let cpu_and_memory = json!([{"name": "cpu", "weight": 1}, {"name": "memory", "weight": 1}]);
        let strategy = |name: &str| json!({"type": name, "resources": cpu_and_memory});
        // The free fractions are (4 - 2) / 4 for cpu and (10000 - 8000) / 10000 for memory: (50 + 20) / 2.
        assert_eq!(score(&strategy("LeastAllocated"), "cpu: 1, memory: 3000"), 35);
        assert_eq!(score(&strategy("MostAllocated"), "cpu: 1, memory: 3000"), 65);
        // A request above capacity counts as 0% free and 100% allocated.
        assert_eq!(score(&strategy("LeastAllocated"), "cpu: 9, memory: 3000"), 10);
        assert_eq!(score(&strategy("MostAllocated"), "cpu: 9, memory: 3000"), 90);
        let ratio = json!({"type": "RequestedToCapacityRatio", "resources": cpu_and_memory,
            "requestedToCapacityRatio": {"shape": [
                {"utilization": 0, "score": 0}, {"utilization": 100, "score": 10}]}});
        assert_eq!(score(&ratio, "cpu: 1, memory: 3000"), 65);
    }

    #[test]
    fn score_is_weighted_and_skips_unrequested_extended_resources() {
        let weighted = |name: &str| {
            json!({"type": name, "resources": [
                {"name": "cpu", "weight": 3}, {"name": "example.com/gpu", "weight": 1}]})
        };
        // Only cpu counts: 2 of 4 are requested.
        assert_eq!(score(&weighted("MostAllocated"), "cpu: 1"), 50);
        // cpu 50, gpu 2 of 8: (3 * 50 + 25) / 4
        assert_eq!(score(&weighted("MostAllocated"), "cpu: 1, example.com/gpu: 2"), 43);
        let ratio = |scores: [i32; 2]| {
            json!({"type": "RequestedToCapacityRatio",
                "resources": [{"name": "cpu", "weight": 3}, {"name": "example.com/gpu", "weight": 1}],
                "requestedToCapacityRatio": {"shape": [
                    {"utilization": 0, "score": scores[0]}, {"utilization": 100, "score": scores[1]}]}})
        };
        // The same average, 43.75, but rounded instead of truncated.
        assert_eq!(score(&ratio([0, 10]), "cpu: 1, example.com/gpu: 2"), 44);
        // A resource that scores 0 does not count at all: gpu 8 of 8 gives 0, cpu gives 50.
        assert_eq!(score(&ratio([10, 0]), "cpu: 1, example.com/gpu: 8"), 50);
    }
}
