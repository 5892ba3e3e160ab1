//! NodeName: if the pod sets `spec.nodeName`, rejects all other nodes.
//!
//! Follows `plugins/nodename/node_name.go`.

mod about;

use std::sync::Arc;

use super::helper::signers;
use super::names;
use crate::config::{Behavior, FeatureGates};
use crate::framework::{
    ActionType, ClusterEventWithHint, CycleState, EnqueueExtensions, EventResource, ExplainPlugin,
    FilterBatch, FilterPlugin, Handle, NodeInfo, Plugin, PodDependence, PodInfo, PreFilterPlugin,
    PreFilterResult, Reason, ReasonCode, SignFragment, SignPlugin, Status,
};
use crate::plugins::helper::hints::always;
use schedscope_api::objects::Pod;

const REASON: Reason =
    Reason::fixed(ReasonCode::WrongNodeName, "node(s) didn't match the requested node name");

#[derive(Clone, Copy, Debug, Default)]
pub struct NodeName {
    /// Whether the plugin implements PreFilter.
    has_pre_filter: bool,
}

impl NodeName {
    pub const fn new(gates: &FeatureGates) -> Self {
        Self { has_pre_filter: gates.has(Behavior::NodeNamePreFilter) }
    }
}

impl Plugin for NodeName {
    fn name(&self) -> &'static str {
        names::NODE_NAME
    }
    fn handles_resizes(&self) -> bool {
        true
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

impl PreFilterPlugin for NodeName {
    fn pre_filter(
        &self,
        _: &Handle<'_>,
        _: &mut CycleState,
        pod: &PodInfo,
        _: &[Arc<NodeInfo>],
    ) -> (Option<PreFilterResult>, Status) {
        let requested = &pod.pod.spec.node_name;
        let only_node = || PreFilterResult { node_names: [requested.clone()].into() };
        ((!requested.is_empty()).then(only_node), Status::SUCCESS)
    }
}

impl FilterPlugin for NodeName {
    fn filter(&self, _: &Handle<'_>, _: &CycleState, pod: &PodInfo, node: &NodeInfo) -> Status {
        let requested = &pod.pod.spec.node_name;
        if requested.is_empty() || requested == node.name() {
            Status::SUCCESS
        } else {
            Status::unresolvable(REASON)
        }
    }

    fn filter_nodes(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        batch: &mut FilterBatch<'_>,
    ) {
        if !pod.pod.spec.node_name.is_empty() {
            batch.filter_each(|node| self.filter(handle, state, pod, node));
        }
    }

    fn pod_dependence<'a>(&self, _: &'a CycleState, _: &'a PodInfo) -> PodDependence<'a> {
        PodDependence::None
    }
}

impl EnqueueExtensions for NodeName {
    fn events_to_register(&self) -> Vec<ClusterEventWithHint> {
        vec![always(EventResource::Node, ActionType::ADD)]
    }
}

impl SignPlugin for NodeName {
    fn sign_pod(&self, pod: &Pod) -> Result<Vec<SignFragment>, Status> {
        Ok(vec![signers::fragment(signers::NODE_NAME, &pod.spec.node_name)?])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plugins::fixtures::filter;

    #[test]
    fn pod_with_a_node_name_fits_only_that_node() {
        let run = |pod: &str| {
            filter(&NodeName::default(), pod, &["{metadata: {name: foo}}"], &[]).unwrap_or_default().remove(0)
        };
        assert_eq!(run("{}"), Status::SUCCESS);
        assert_eq!(run("{spec: {nodeName: foo}}"), Status::SUCCESS);
        assert_eq!(
            run("{spec: {nodeName: bar}}"),
            Status::unresolvable("node(s) didn't match the requested node name")
        );
    }
}
