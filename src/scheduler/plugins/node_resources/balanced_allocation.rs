//! NodeResourcesBalancedAllocation: prefers nodes on which the pod makes the utilization of the resources
//! more even.
//!
//! Follows `plugins/noderesources/balanced_allocation.go`.

use std::any::Any;
use std::borrow::Cow;

use super::fit::is_any_backed_by_devices;
use super::resource_allocation::{Amounts, ResourceAllocationScorer, ScoredDevices};
use crate::config::plugin_args::NodeResourcesBalancedAllocationArgs;
use crate::config::{Behavior, FeatureGates};
use crate::framework::pod_resources::pod_requests;
use crate::framework::{
    CycleState, ExplainContext, ExplainPlugin, Handle, MAX_NODE_SCORE, NodeInfo, NodeList, NodeScores,
    Plugin, PluginStates, PodInfo, PreScorePlugin, RequestOptions, Resource, ScorePlugin, SignFragment,
    SignPlugin, StateDescription, Status, score_each,
};
use crate::plugins::helper::devices::DeviceState;
use crate::plugins::helper::signers;
use crate::plugins::names;
use schedscope_api::Str;
use schedscope_api::objects::Pod;

/// The NodeResourcesBalancedAllocation plugin.
#[derive(Clone, Debug)]
pub struct BalancedAllocation {
    scorer: ResourceAllocationScorer,
    options: RequestOptions,
    /// Whether the score is the change in balance, instead of the balance with the pod.
    pub(super) scores_change: bool,
    gates: FeatureGates,
}

/// The pod's request for each scored resource.
#[derive(Debug)]
struct PreScoreState {
    requests: Vec<i64>,
    devices: Option<ScoredDevices>,
}

impl BalancedAllocation {
    /// Creates the plugin with the given arguments.
    pub fn new(args: &NodeResourcesBalancedAllocationArgs, gates: &FeatureGates) -> Self {
        let options = RequestOptions::from_gates(gates);
        // Device claims in the status of the incoming pod are not counted.
        let incoming_options = RequestOptions { device_claims: false, ..options };
        let scorer = ResourceAllocationScorer::new(&args.resources, incoming_options, true, gates);
        Self { scorer, options, scores_change: gates.has(Behavior::BalancedAllocationDelta), gates: *gates }
    }

    /// Describes the state that PreScore writes.
    pub(super) fn describe(&self, data: &dyn Any, pod: &Pod) -> Option<StateDescription> {
        let PreScoreState { requests, .. } = data.downcast_ref()?;
        Some(self.scorer.describe("PreScoreNodeResourcesBalancedAllocation", requests, pod))
    }

    /// Returns the amounts from which Score computed a node's score.
    pub(super) fn scored_amounts(&self, context: &ExplainContext<'_>) -> Vec<(Str, Amounts)> {
        let devices = context.state.read::<PreScoreState>().and_then(|state| state.devices.as_ref());
        self.scorer.explained_amounts(context, devices)
    }

    /// Returns the score of a node with these resource amounts.
    #[inline(always)]
    pub(super) fn score_of(&self, amounts: impl Iterator<Item = Amounts> + Clone) -> i64 {
        let with_pod = balance(amounts.clone().map(|amounts| fraction(amounts.requested, amounts))) as i64;
        if !self.scores_change {
            return with_pod;
        }
        let without_pod = balance(amounts.map(|amounts| fraction(amounts.allocated, amounts))) as i64;
        // Both values are between 50 and 100, so their difference moves the score from 75 toward 50 or 100.
        MAX_NODE_SCORE / 2 + (MAX_NODE_SCORE / 2 + with_pod - without_pod) / 2
    }
}

impl Plugin for BalancedAllocation {
    fn name(&self) -> &'static str {
        names::NODE_RESOURCES_BALANCED_ALLOCATION
    }
    fn add_states(&self, states: &mut PluginStates) {
        states.add(DeviceState::new(&self.gates));
    }
    implements! {
        as_pre_score: PreScorePlugin,
        as_score: ScorePlugin,
        as_sign: SignPlugin,
        as_explain: ExplainPlugin,
    }
}

impl PreScorePlugin for BalancedAllocation {
    fn pre_score(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        _: NodeList<'_>,
    ) -> Status {
        let requests = self.scorer.incoming_requests(pod);
        // Otherwise all pods without requests would go to the most balanced node.
        if requests.iter().all(|request| *request == 0) {
            return Status::skip();
        }
        state.write(self.name(), PreScoreState { requests, devices: self.scorer.devices(handle) });
        Status::SUCCESS
    }
}

impl ScorePlugin for BalancedAllocation {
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
        if requests.iter().all(|request| *request == 0) {
            return Ok(0);
        }
        Ok(self.score_of(self.scorer.amounts(node, &requests, devices.as_ref().as_ref())))
    }

    fn score_nodes(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        positions: &[usize],
    ) -> Result<NodeScores, Status> {
        let from_columns = state.read::<PreScoreState>().and_then(|state| {
            let score = |amounts: &[Amounts]| self.score_of(amounts.iter().copied());
            self.scorer.score_pairs(handle.snapshot.columns(), positions, &state.requests, score)
        });
        from_columns.map_or_else(
            || score_each(self, handle, state, pod, NodeList::at(handle.snapshot.list(), positions)),
            Ok,
        )
    }
}

pub(super) fn fraction(used: i64, amounts: Amounts) -> f64 {
    (used as f64 / amounts.allocatable as f64).min(1.0)
}

/// Returns 100 × (1 − standard deviation of the fractions), which is 100 if all are equal.
#[inline]
pub(super) fn balance(fractions: impl Iterator<Item = f64> + Clone) -> f64 {
    let count = fractions.clone().count();
    let deviation = match count {
        0 | 1 => 0.0,
        // Equivalent to the general formula, with fewer rounding steps.
        2 => {
            let mut fractions = fractions;
            let first = fractions.next().unwrap_or(0.0);
            let second = fractions.next().unwrap_or(0.0);
            ((first - second) / 2.0).abs()
        }
        _ => {
            let mean = fractions.clone().fold(0.0, |sum, fraction| sum + fraction) / count as f64;
            let squares = fractions.fold(0.0, |sum, fraction| sum + (fraction - mean) * (fraction - mean));
            (squares / count as f64).sqrt()
        }
    };

    (1.0 - deviation) * MAX_NODE_SCORE as f64
}

impl SignPlugin for BalancedAllocation {
    fn is_signable(&self, handle: &Handle<'_>, pod: &Pod) -> bool {
        let requests = || Resource::from_list(&pod_requests(pod, self.options.spec_only(), None));
        !is_any_backed_by_devices(handle, requests)
    }

    fn sign_pod(&self, pod: &Pod) -> Result<Vec<SignFragment>, Status> {
        let requests = Resource::from_list(&pod_requests(pod, self.options.spec_only(), None));
        Ok(vec![signers::resources(&requests)?])
    }
}

#[cfg(test)]
mod tests {

    use serde_json::json;

    use super::*;
    use crate::plugins::fixtures::{pod_requesting, scores};

    fn plugin(resources: &serde_json::Value) -> BalancedAllocation {
        let args = json!({"resources": resources});
        let args = NodeResourcesBalancedAllocationArgs::from_value(Some(&args), "").unwrap();
        BalancedAllocation::new(&args, &FeatureGates::default())
    }

    fn pod(requests: &str) -> String {
        pod_requesting("new", "", requests)
    }

    fn raw(resources: &serde_json::Value, requests: &str, nodes: &[&str], pods: &[&str]) -> Vec<i64> {
        let scores = scores(&plugin(resources), &pod(requests), nodes, pods).unwrap();
        scores.into_iter().map(|(raw, _)| raw).collect()
    }

    fn cpu_and_memory() -> serde_json::Value {
        json!([{"name": "cpu"}, {"name": "memory"}])
    }

    #[test]
    fn pod_without_requests_is_skipped() {
        assert_eq!(scores(&plugin(&cpu_and_memory()), &pod(""), &[], &[]), Err(Status::skip()));
        assert_eq!(scores(&plugin(&cpu_and_memory()), &pod("cpu: 0"), &[], &[]), Err(Status::skip()));
    }

    /// The expected scores are those of kube-scheduler v1.36.3.
    #[test]
    fn the_score_falls_from_75_as_the_pod_unbalances_the_node() {
        let nodes = [
            "{metadata: {name: a}, status: {allocatable: {cpu: 12, memory: 48Gi}}}",
            "{metadata: {name: b}, status: {allocatable: {cpu: 6, memory: 64Gi}}}",
            "{metadata: {name: c}, status: {allocatable: {cpu: 32, memory: 20Gi}}}",
        ];
        assert_eq!(raw(&cpu_and_memory(), "cpu: 3, memory: 12Gi", &nodes, &[]), [75, 67, 62]);
        assert_eq!(raw(&cpu_and_memory(), "cpu: 5, memory: 1Gi", &nodes, &[]), [65, 54, 72]);
        assert_eq!(raw(&cpu_and_memory(), "memory: 18Gi", &nodes, &[]), [65, 67, 52]);
    }

    #[test]
    fn improving_the_balance_scores_above_75() {
        let node = "{metadata: {name: n}, status: {allocatable: {cpu: 4000m, memory: 10000}}}";
        let heavy = "{metadata: {name: p, uid: p}, spec: {nodeName: n, containers: [{resources: {requests: {cpu: 2000m}}}]}}";
        // The deviation goes from 0.25 to 0: 50 + (50 + 100 - 75) / 2
        assert_eq!(raw(&cpu_and_memory(), "memory: 5000", &[node], &[heavy]), [87]);
    }

    #[test]
    fn extended_resources_count_only_if_the_pod_requests_them() {
        let three = json!([{"name": "cpu"}, {"name": "memory"}, {"name": "example.com/gpu"}]);
        let node =
            "{metadata: {name: n}, status: {allocatable: {cpu: 4000m, memory: 10000, example.com/gpu: 8}}}";
        assert_eq!(raw(&three, "cpu: 2000m, memory: 5000", &[node], &[]), [75]);
        // 0.5, 0.5 and 0.25: a deviation of 0.1178
        assert_eq!(raw(&three, "cpu: 2000m, memory: 5000, example.com/gpu: 2", &[node], &[]), [69]);
    }
}
