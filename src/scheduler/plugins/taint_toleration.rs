//! TaintToleration: rejects nodes with untolerated NoSchedule or NoExecute taints, and prefers nodes with
//! fewer untolerated PreferNoSchedule taints.
//!
//! Follows `plugins/tainttoleration/taint_toleration.go`.

mod about;

use super::helper::normalize_score::DefaultNormalizer;
use super::helper::{signers, taints};
use super::names;
use crate::config::{Behavior, FeatureGates, Gate};
use crate::framework::{
    ActionType, ClusterEventWithHint, CycleState, EnqueueExtensions, EventResource, ExplainPlugin,
    FilterBatch, FilterPlugin, Handle, NodeInfo, NodeList, NodeScores, Plugin, PodDependence, PodInfo,
    PreFilterPlugin, PreFilterResult, PreScorePlugin, Reason, ReasonCode, ScoreExtensions, ScorePlugin,
    SignFragment, SignPlugin, Status,
};
use crate::plugins::helper::hints::{Event, after_own_update, hinted, queue_if};
use schedscope_api::objects::{Node, Pod, Taint, TaintEffect, Toleration};
use std::sync::{Arc, LazyLock};

const REASON: Reason = Reason::fixed(ReasonCode::UntoleratedTaint, "node(s) had untolerated taint(s)");
static UNTOLERATED: LazyLock<Status> =
    LazyLock::new(|| Status::unresolvable(REASON).with_plugin(names::TAINT_TOLERATION));

#[derive(Clone, Copy, Debug, Default)]
pub struct TaintToleration {
    /// Whether TaintTolerationComparisonOperators is enabled.
    comparison_operators: bool,
    /// Whether the message names the first untolerated taint.
    names_taint: bool,
    /// Whether the plugin implements PreFilter.
    has_pre_filter: bool,
}

impl TaintToleration {
    pub const fn new(gates: &FeatureGates) -> Self {
        Self {
            comparison_operators: gates.is_enabled(Gate::TaintTolerationComparisonOperators),
            names_taint: !gates.has(Behavior::UnnamedTaintMessage),
            has_pre_filter: gates.has(Behavior::TaintPreFilter),
        }
    }
}

/// The pod's tolerations that apply to PreferNoSchedule taints.
#[derive(Debug)]
struct PreScoreState {
    prefer_no_schedule: Vec<Toleration>,
}

impl Plugin for TaintToleration {
    fn name(&self) -> &'static str {
        names::TAINT_TOLERATION
    }
    fn as_pre_filter(&self) -> Option<&dyn PreFilterPlugin> {
        if self.has_pre_filter { Some(self) } else { None }
    }
    implements! {
        as_filter: FilterPlugin,
        as_pre_score: PreScorePlugin,
        as_score: ScorePlugin,
        as_enqueue_extensions: EnqueueExtensions,
        as_sign: SignPlugin,
        as_explain: ExplainPlugin,
    }
}

impl PreFilterPlugin for TaintToleration {
    fn pre_filter(
        &self,
        _: &Handle<'_>,
        _: &mut CycleState,
        _: &PodInfo,
        _: &[Arc<NodeInfo>],
    ) -> (Option<PreFilterResult>, Status) {
        (None, Status::SUCCESS)
    }
}

impl FilterPlugin for TaintToleration {
    fn filter(&self, _: &Handle<'_>, _: &CycleState, pod: &PodInfo, node: &NodeInfo) -> Status {
        let taints = node.node().map_or(&[][..], |node| &node.spec.taints);
        let tolerations = &pod.pod.spec.tolerations;
        match taints::first_untolerated(taints, tolerations, self.comparison_operators) {
            Some(Taint { key, value, .. }) if self.names_taint => {
                let message = format!("node(s) had untolerated taint {{{key}: {value}}}");
                Status::unresolvable(Reason::new(ReasonCode::UntoleratedTaint, message))
            }
            Some(_) => UNTOLERATED.clone(),
            None => Status::SUCCESS,
        }
    }

    fn filter_nodes(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        batch: &mut FilterBatch<'_>,
    ) {
        batch.filter_groups(handle.snapshot.taint_groups(), |node| self.filter(handle, state, pod, node));
    }

    fn pod_dependence<'a>(&self, _: &'a CycleState, _: &'a PodInfo) -> PodDependence<'a> {
        PodDependence::None
    }
}

impl PreScorePlugin for TaintToleration {
    fn pre_score(&self, _: &Handle<'_>, state: &mut CycleState, pod: &PodInfo, _: NodeList<'_>) -> Status {
        let counts = |toleration: &&Toleration| {
            toleration.effect.is_empty() || toleration.effect == TaintEffect::PreferNoSchedule.as_str()
        };
        let prefer_no_schedule = pod.pod.spec.tolerations.iter().filter(counts).cloned().collect();
        state.write(self.name(), PreScoreState { prefer_no_schedule });
        Status::SUCCESS
    }
}

impl ScorePlugin for TaintToleration {
    fn score(&self, _: &Handle<'_>, state: &CycleState, _: &PodInfo, node: &NodeInfo) -> Result<i64, Status> {
        let state = state.read::<PreScoreState>().ok_or_else(|| {
            Status::error("failed to read \"PreScoreTaintToleration\" from cycleState: not found")
        })?;
        let taints = node.node().map_or(&[][..], |node| &node.spec.taints);
        let untolerated = taints.iter().filter(|taint| {
            taint.effect == TaintEffect::PreferNoSchedule
                && !taints::any_tolerates(&state.prefer_no_schedule, taint, self.comparison_operators)
        });
        Ok(i64::try_from(untolerated.count()).unwrap_or(i64::MAX))
    }

    fn score_nodes(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        positions: &[usize],
    ) -> Result<NodeScores, Status> {
        let nodes = handle.snapshot.list();
        handle
            .snapshot
            .taint_groups()
            .scores(positions, |position| self.score(handle, state, pod, &nodes[position]))
    }

    fn score_extensions(&self) -> Option<&dyn ScoreExtensions> {
        Some(&DefaultNormalizer { reverse: true })
    }
}

impl EnqueueExtensions for TaintToleration {
    fn events_to_register(&self) -> Vec<ClusterEventWithHint> {
        let comparison = self.comparison_operators;
        let after_node_change = move |pod: &Pod, event: Event<'_>| {
            let (old, new) = event.changed::<Node>()?;
            let is_rejected = |node: &Arc<Node>| {
                taints::first_untolerated(&node.spec.taints, &pod.spec.tolerations, comparison).is_some()
            };
            queue_if(old.is_none_or(is_rejected) && !is_rejected(new))
        };
        vec![
            hinted(EventResource::Node, ActionType::ADD | ActionType::UPDATE_NODE_TAINT, after_node_change),
            hinted(EventResource::Pod, ActionType::UPDATE_POD_TOLERATION, after_own_update).for_target_pod(),
        ]
    }
}

impl SignPlugin for TaintToleration {
    fn sign_pod(&self, pod: &Pod) -> Result<Vec<SignFragment>, Status> {
        Ok(vec![signers::tolerations(pod)?])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::framework::QueueingHint;
    use crate::plugins::fixtures::{filter, hint, node_object, pod, pod_object, scores};
    use schedscope_api::Object;

    fn tainted(taints: &str) -> String {
        format!("{{metadata: {{name: n}}, spec: {{taints: [{taints}]}}}}")
    }

    #[test]
    fn no_schedule_and_no_execute_taints_must_be_tolerated() {
        let filter = |pod: &str, taints: &str| {
            filter(&TaintToleration::default(), pod, &[&tainted(taints)], &[]).unwrap_or_default().remove(0)
        };
        let dedicated = "{key: dedicated, value: user1, effect: NoSchedule}";
        let untolerated =
            Status::unresolvable("node(s) had untolerated taint(s)").with_plugin("TaintToleration");
        assert_eq!(filter("{}", dedicated), untolerated);
        let tolerant = "{spec: {tolerations: [{key: dedicated, value: user1, effect: NoSchedule}]}}";
        assert_eq!(filter(tolerant, dedicated), Status::SUCCESS);
        assert_eq!(filter(&tolerant.replace("user1", "user2"), dedicated), untolerated);
        assert_eq!(filter("{}", "{key: a, effect: NoExecute}"), untolerated);
        assert_eq!(filter("{}", "{key: a, effect: PreferNoSchedule}"), Status::SUCCESS);
        // A toleration for one effect does not match another effect.
        assert_eq!(filter(tolerant, "{key: dedicated, value: user1, effect: NoExecute}"), untolerated);
    }

    #[test]
    fn fewest_untolerated_prefer_no_schedule_taints_score_highest() {
        let plugin = TaintToleration::default();
        let two = tainted("{key: a, effect: PreferNoSchedule}, {key: b, effect: PreferNoSchedule}");
        let two = two.replace("name: n", "name: two");
        let one = tainted("{key: a, effect: PreferNoSchedule}").replace("name: n", "name: one");
        let none = tainted("{key: c, effect: NoSchedule}").replace("name: n", "name: none");
        let nodes = [none.as_str(), one.as_str(), two.as_str()];
        // Raw and normalized score of each node.
        assert_eq!(scores(&plugin, "{}", &nodes, &[]), Ok(vec![(0, 100), (1, 50), (2, 0)]));
        let tolerant = "{spec: {tolerations: [{key: a, operator: Exists}]}}";
        assert_eq!(scores(&plugin, tolerant, &nodes, &[]), Ok(vec![(0, 100), (0, 100), (1, 0)]));
        // A toleration of another effect does not count.
        let other = "{spec: {tolerations: [{key: a, operator: Exists, effect: NoSchedule}]}}";
        assert_eq!(scores(&plugin, other, &nodes, &[]), Ok(vec![(0, 100), (1, 50), (2, 0)]));
    }

    #[test]
    fn tolerated_node_or_toleration_change_requeues_the_pod() {
        use QueueingHint::{Queue, QueueSkip};
        let plugin = TaintToleration::default();
        let waiting = pod("{metadata: {uid: a}, spec: {tolerations: [{key: a, operator: Exists}]}}");
        let good = node_object(&tainted("{key: a, effect: NoSchedule}"));
        let bad = node_object(&tainted("{key: b, effect: NoSchedule}"));
        let node = |old: Option<&Object>, new| hint(&plugin, 0, &waiting, old, Some(new));
        assert_eq!(node(None, &good), Ok(Queue));
        assert_eq!(node(None, &bad), Ok(QueueSkip));
        assert_eq!(node(Some(&bad), &good), Ok(Queue));
        assert_eq!(node(Some(&good), &good), Ok(QueueSkip));
        // A PreferNoSchedule taint cannot have caused the rejection.
        let preference = node_object(&tainted("{key: b, effect: PreferNoSchedule}"));
        assert_eq!(node(Some(&preference), &good), Ok(QueueSkip));
        let toleration = |new: &str| {
            let new = pod_object(new);
            hint(&plugin, 1, &waiting, Some(&new), Some(&new))
        };
        assert_eq!(toleration("{metadata: {uid: a}}"), Ok(Queue));
        assert_eq!(toleration("{metadata: {uid: b}}"), Ok(QueueSkip));
    }
}
