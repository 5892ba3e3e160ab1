//! DeferredPodScheduling: takes part only in the cycle of a bound pod whose resize is deferred (KEP-5836).

use std::sync::Arc;

use super::helper::hints::{Event, Hint, hinted, queue_if};
use super::names;
use crate::framework::SchedulingOperation::PodResize;
use crate::framework::{
    About, ActionType, BindAction, BindPlugin, ClusterEventWithHint, CycleState, EnqueueExtensions,
    EventResource, ExplainPlugin, FilterPlugin, Handle, HintMeaning, NodeInfo, Plugin, PodDependence,
    PodInfo, PreFilterPlugin, PreFilterResult, Reason, ReasonCode, SignFragment, SignPlugin, Status,
    evaluation_completed,
};
use schedscope_api::Str;
use schedscope_api::objects::{Node, Pod};

const OTHER_NODE: Reason = Reason::fixed(ReasonCode::WrongNodeName, "pod assigned to different node");
const DISABLED: Reason =
    Reason::fixed(ReasonCode::ResizePreemptionDisabled, "node had resize preemption disabled");

const HINTS: &[HintMeaning] = &[HintMeaning {
    resource: EventResource::Node,
    actions: ActionType::ALL,
    queue: "the pod's node now allows preemption for a resize",
    skip: "it is another node, or the change does not enable preemption for a resize",
}];

#[derive(Clone, Copy, Debug)]
pub struct DeferredPodScheduling;

impl Plugin for DeferredPodScheduling {
    fn name(&self) -> &'static str {
        names::DEFERRED_POD_SCHEDULING
    }
    fn handles_resizes(&self) -> bool {
        true
    }
    implements! {
        as_pre_filter: PreFilterPlugin,
        as_filter: FilterPlugin,
        as_bind: BindPlugin,
        as_enqueue_extensions: EnqueueExtensions,
        as_sign: SignPlugin,
        as_explain: ExplainPlugin,
    }
}

impl PreFilterPlugin for DeferredPodScheduling {
    fn pre_filter(
        &self,
        handle: &Handle<'_>,
        _: &mut CycleState,
        pod: &PodInfo,
        _: &[Arc<NodeInfo>],
    ) -> (Option<PreFilterResult>, Status) {
        if !handle.framework.operation.is_resize() {
            return (None, Status::skip());
        }
        (Some(PreFilterResult { node_names: [pod.pod.spec.node_name.clone()].into() }), Status::SUCCESS)
    }
}

impl FilterPlugin for DeferredPodScheduling {
    fn filter(&self, handle: &Handle<'_>, _: &CycleState, pod: &PodInfo, node: &NodeInfo) -> Status {
        if !handle.framework.operation.is_resize() {
            return Status::SUCCESS;
        }

        if pod.pod.spec.node_name != *node.name() {
            Status::unresolvable(OTHER_NODE)
        } else if node.node().is_some_and(|node| !allows_preemption(node)) {
            Status::unresolvable(DISABLED)
        } else {
            Status::SUCCESS
        }
    }

    fn pod_dependence<'a>(&self, _: &'a CycleState, _: &'a PodInfo) -> PodDependence<'a> {
        PodDependence::None
    }
}

impl BindPlugin for DeferredPodScheduling {
    fn bind(&self, handle: &Handle<'_>, _: &mut CycleState, pod: &PodInfo, _: &Str) -> BindAction {
        if !handle.framework.operation.is_resize() {
            return BindAction::Skip;
        }

        let latest = handle.objects.pods.get(&pod.pod.key());
        let Some(latest) =
            latest.filter(|latest| latest.uid() == pod.uid() && PodResize.is_needed_by(latest))
        else {
            return BindAction::Done(Status::SUCCESS);
        };

        let old = pod.pod.metadata.generation;
        let new = latest.metadata.generation;
        if old != new {
            let reason = format!("pod spec changed from generation {old} to {new} during scheduling");
            return BindAction::Done(Status::unschedulable(reason));
        }
        BindAction::SetCondition(evaluation_completed(latest))
    }
}

impl EnqueueExtensions for DeferredPodScheduling {
    fn events_to_register(&self) -> Vec<ClusterEventWithHint> {
        vec![
            hinted(EventResource::Node, ActionType::UPDATE_NODE_PREEMPTION_POLICY, after_node_change),
            hinted(EventResource::Node, ActionType::ADD, after_node_change),
        ]
    }
}

fn after_node_change(pod: &Pod, event: Event<'_>) -> Hint {
    let (old, new) = event.changed::<Node>()?;
    let was_allowed = old.is_some_and(|old| allows_preemption(old));
    queue_if(pod.spec.node_name == *new.name() && allows_preemption(new) && !was_allowed)
}

fn allows_preemption(node: &Node) -> bool {
    node.resize_preemption_disabled_by().is_empty()
}

impl SignPlugin for DeferredPodScheduling {
    fn is_signable(&self, _: &Handle<'_>, pod: &Pod) -> bool {
        !pod.has_deferred_resize()
    }

    fn sign_pod(&self, _: &Pod) -> Result<Vec<SignFragment>, Status> {
        Ok(Vec::new())
    }
}

impl ExplainPlugin for DeferredPodScheduling {
    fn about(&self) -> About {
        About {
            text: "Since v1.38, a bound pod whose resize is deferred is queued, so that it can preempt on its node. \
                   This plugin limits that cycle to the node and reports its end, and skips all other pods.",
            see: "Configure Pods and Containers / Resize CPU and Memory Resources assigned to Containers; KEP-5836",
            abbreviation: Some("Resize"),
            requeued_by: Some("a change of its node's podPreemptionPolicy"),
            hints: HINTS,
            ..About::default()
        }
    }
}
