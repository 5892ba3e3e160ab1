//! NodeUnschedulable: rejects cordoned nodes unless the pod tolerates the taint
//! `node.kubernetes.io/unschedulable:NoSchedule`.
//!
//! Follows `plugins/nodeunschedulable/node_unschedulable.go`.

mod about;

use std::sync::Arc;

use super::helper::{signers, taints};
use super::names;
use crate::config::{Behavior, FeatureGates, Gate};
use crate::framework::{
    ActionType, ClusterEventWithHint, CycleState, EnqueueExtensions, EventResource, ExplainPlugin,
    FilterBatch, FilterPlugin, Handle, NodeInfo, Plugin, PodDependence, PodInfo, PreFilterPlugin,
    PreFilterResult, Reason, ReasonCode, SignFragment, SignPlugin, Status,
};
use crate::plugins::helper::hints::{Event, Hint, hinted, queue_if};
use schedscope_api::objects::{Node, Pod, TaintEffect};

const REASON: Reason = Reason::fixed(ReasonCode::NodeCordoned, "node(s) were unschedulable");
const TAINT_KEY: &str = "node.kubernetes.io/unschedulable";

#[derive(Clone, Copy, Debug, Default)]
pub struct NodeUnschedulable {
    /// Whether TaintTolerationComparisonOperators is enabled.
    comparison_operators: bool,
    /// Whether the plugin implements PreFilter.
    has_pre_filter: bool,
}

impl NodeUnschedulable {
    pub const fn new(gates: &FeatureGates) -> Self {
        Self {
            comparison_operators: gates.is_enabled(Gate::TaintTolerationComparisonOperators),
            has_pre_filter: gates.has(Behavior::TaintPreFilter),
        }
    }

    fn tolerates(self, pod: &Pod) -> bool {
        let effect = TaintEffect::NoSchedule;
        let mut tolerations = pod.spec.tolerations.iter();
        tolerations.any(|toleration| {
            taints::tolerates(toleration, TAINT_KEY, "", &effect, self.comparison_operators)
        })
    }
}

fn after_node_change(_: &Pod, event: Event<'_>) -> Hint {
    let (old, new) = event.changed::<Node>()?;
    queue_if(old.is_none_or(|node| node.spec.unschedulable) && !new.spec.unschedulable)
}

impl Plugin for NodeUnschedulable {
    fn name(&self) -> &'static str {
        names::NODE_UNSCHEDULABLE
    }
    fn as_pre_filter(&self) -> Option<&dyn PreFilterPlugin> {
        if self.has_pre_filter { Some(self) } else { None }
    }
    implements! {
        as_filter: FilterPlugin,
        as_enqueue_extensions: EnqueueExtensions,
        as_sign: SignPlugin,
        as_explain: ExplainPlugin,
    }
}

impl PreFilterPlugin for NodeUnschedulable {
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

impl FilterPlugin for NodeUnschedulable {
    fn filter(&self, _: &Handle<'_>, _: &CycleState, pod: &PodInfo, node: &NodeInfo) -> Status {
        let is_cordoned = node.node().is_some_and(|node| node.spec.unschedulable);
        if is_cordoned && !self.tolerates(&pod.pod) {
            return Status::unresolvable(REASON);
        }
        Status::SUCCESS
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

impl EnqueueExtensions for NodeUnschedulable {
    fn events_to_register(&self) -> Vec<ClusterEventWithHint> {
        let plugin = *self;
        vec![
            hinted(EventResource::Node, ActionType::ADD | ActionType::UPDATE_NODE_TAINT, after_node_change),
            hinted(EventResource::Pod, ActionType::UPDATE_POD_TOLERATION, move |pod, event| {
                let (_, updated) = event.changed::<Pod>()?;
                queue_if(updated.uid() == pod.uid() && plugin.tolerates(updated))
            })
            .for_target_pod(),
        ]
    }
}

impl SignPlugin for NodeUnschedulable {
    fn sign_pod(&self, pod: &Pod) -> Result<Vec<SignFragment>, Status> {
        Ok(vec![signers::tolerations(pod)?])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::framework::QueueingHint;
    use crate::plugins::fixtures::{filter, hint, node_object, pod, pod_object};
    use schedscope_api::Object;

    const TOLERANT: &str = "{metadata: {uid: a}, spec: {tolerations: [{key: node.kubernetes.io/unschedulable, \
                            operator: Exists, effect: NoSchedule}]}}";

    #[test]
    fn cordoned_node_accepts_only_pods_with_the_toleration() {
        let plugin = NodeUnschedulable::default();
        let run = |pod: &str, node: &str| filter(&plugin, pod, &[node], &[]).unwrap_or_default().remove(0);
        let cordoned = "{spec: {unschedulable: true}}";
        assert_eq!(run("{}", cordoned), Status::unresolvable("node(s) were unschedulable"));
        assert_eq!(run(TOLERANT, cordoned), Status::SUCCESS);
        assert_eq!(run("{}", "{}"), Status::SUCCESS);
    }

    #[test]
    fn schedulable_node_or_added_toleration_requeues_the_pod() {
        use QueueingHint::{Queue, QueueSkip};
        let plugin = NodeUnschedulable::default();
        let waiting = pod("{metadata: {uid: a}}");
        let schedulable = node_object("{}");
        let cordoned = node_object("{spec: {unschedulable: true}}");
        let node = |old: Option<&Object>, new| hint(&plugin, 0, &waiting, old, Some(new));
        assert_eq!(node(None, &schedulable), Ok(Queue));
        assert_eq!(node(None, &cordoned), Ok(QueueSkip));
        assert_eq!(node(Some(&cordoned), &schedulable), Ok(Queue));
        assert_eq!(node(Some(&schedulable), &schedulable), Ok(QueueSkip));
        assert_eq!(node(Some(&schedulable), &cordoned), Ok(QueueSkip));
        assert!(node(None, &pod_object("{}")).is_err());

        let before = pod_object("{metadata: {uid: a}}");
        let toleration = |new: &str| hint(&plugin, 1, &waiting, Some(&before), Some(&pod_object(new)));
        assert_eq!(toleration(TOLERANT), Ok(Queue));
        assert_eq!(toleration("{metadata: {uid: a}, spec: {tolerations: [{key: x}]}}"), Ok(QueueSkip));
        assert_eq!(toleration(&TOLERANT.replace("uid: a", "uid: b")), Ok(QueueSkip));
    }
}
