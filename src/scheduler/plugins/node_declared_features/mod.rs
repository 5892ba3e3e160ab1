//! NodeDeclaredFeatures: rejects nodes whose kubelet does not declare the features that the pod requires.
//!
//! Follows `plugins/nodedeclaredfeatures` and KEP-5328. A node declares features in
//! `status.declaredFeatures`; a pod's requirements are inferred from its spec.

mod about;
mod features;

use std::sync::Arc;

use self::features::FeatureSet;
use super::helper::signers;
use super::names;
use crate::config::{Behavior, FeatureGates, Gate};
use crate::framework::{
    ActionType, ClusterEventWithHint, CycleState, EnqueueExtensions, EventResource, ExplainPlugin,
    FilterPlugin, Handle, NodeInfo, Plugin, PodDependence, PodInfo, PreFilterPlugin, PreFilterResult, Reason,
    ReasonCode, SignFragment, SignPlugin, Status,
};
use crate::plugins::helper::hints::{Event, Hint, hinted, queue_if};
use schedscope_api::objects::{Node, Pod};

const REASON: Reason =
    Reason::fixed(ReasonCode::FeaturesMissing, "node(s) didn't match Pod's required features");

#[derive(Clone, Copy, Debug)]
pub struct NodeDeclaredFeatures {
    /// Whether the feature gate of the same name is enabled. If not, the plugin does nothing.
    is_enabled: bool,
    /// Whether the message names the missing features, which the node may list in any order.
    names_features: bool,
    /// The features that a pod can require in the release.
    checked: FeatureSet,
}

impl NodeDeclaredFeatures {
    pub fn new(gates: &FeatureGates) -> Self {
        Self {
            is_enabled: gates.is_enabled(Gate::NodeDeclaredFeatures),
            names_features: !gates.has(Behavior::DeclaredFeaturesBeta),
            checked: FeatureSet::checked_by(gates),
        }
    }
}

/// The features that the pod requires.
#[derive(Debug)]
struct PreFilterState {
    needed: FeatureSet,
}

impl Plugin for NodeDeclaredFeatures {
    fn name(&self) -> &'static str {
        names::NODE_DECLARED_FEATURES
    }
    implements! {
        as_pre_filter: PreFilterPlugin,
        as_filter: FilterPlugin,
        as_enqueue_extensions: EnqueueExtensions,
        as_sign: SignPlugin,
        as_explain: ExplainPlugin,
    }
}

impl PreFilterPlugin for NodeDeclaredFeatures {
    fn pre_filter(
        &self,
        _: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        _: &[Arc<NodeInfo>],
    ) -> (Option<PreFilterResult>, Status) {
        let needed = self.checked.needed_by(&pod.pod);
        if !self.is_enabled || needed.is_empty() {
            return (None, Status::skip());
        }
        state.write(self.name(), PreFilterState { needed });
        (None, Status::SUCCESS)
    }
}

impl FilterPlugin for NodeDeclaredFeatures {
    fn filter(&self, _: &Handle<'_>, state: &CycleState, _: &PodInfo, node: &NodeInfo) -> Status {
        if !self.is_enabled {
            return Status::SUCCESS;
        }
        let Some(PreFilterState { needed }) = state.read::<PreFilterState>() else {
            return Status::error(
                "error reading \"PreFilterNodeDeclaredFeatures\" from cycle-state: not found",
            );
        };

        let declared = node.node().map_or(&[][..], |node| &node.status.declared_features);
        if self.names_features {
            let missing = needed.names().filter(|name| !declared.iter().any(|it| it == name));
            let missing = missing.collect::<Vec<_>>().join(", ");
            if missing.is_empty() {
                return Status::SUCCESS;
            }
            let message =
                format!("node declared features check failed - unsatisfied requirements: {missing}");
            return Status::unresolvable(Reason::new(ReasonCode::FeaturesMissing, message));
        }

        if needed.is_subset(FeatureSet::declared_in(declared)) {
            Status::SUCCESS
        } else {
            Status::unresolvable(REASON)
        }
    }

    fn pod_dependence<'a>(&self, _: &'a CycleState, _: &'a PodInfo) -> PodDependence<'a> {
        PodDependence::None
    }
}

/// Returns each feature that the pod requires and whether the node declares it, or `None` if the plugin was
/// skipped. For display only.
pub(crate) fn explain_features(state: &CycleState, node: &NodeInfo) -> Option<Vec<(&'static str, bool)>> {
    let PreFilterState { needed } = state.read::<PreFilterState>()?;
    let declared = node.node().map_or(&[][..], |node| &node.status.declared_features);
    let declared: Vec<&str> = FeatureSet::declared_in(declared).names().collect();
    Some(needed.names().map(|name| (name, declared.contains(&name))).collect())
}

impl EnqueueExtensions for NodeDeclaredFeatures {
    fn events_to_register(&self) -> Vec<ClusterEventWithHint> {
        if !self.is_enabled {
            return Vec::new();
        }
        let checked = self.checked;
        let nodes = ActionType::ADD | ActionType::UPDATE_NODE_DECLARED_FEATURE;
        vec![
            hinted(EventResource::Node, nodes, after_node_change),
            hinted(EventResource::Pod, ActionType::UPDATE, move |pod, event| {
                after_pod_update(checked, pod, event)
            })
            .for_target_pod(),
        ]
    }
}

fn after_node_change(_: &Pod, event: Event<'_>) -> Hint {
    let (old, new) = event.changed::<Node>()?;
    queue_if(old.is_none_or(|old| old.status.declared_features != new.status.declared_features))
}

fn after_pod_update(checked: FeatureSet, pod: &Pod, event: Event<'_>) -> Hint {
    let old = event.old::<Pod>()?;
    let (_, new) = event.changed::<Pod>()?;
    queue_if(pod.uid() == new.uid() && checked.needed_by(old) != checked.needed_by(new))
}

impl SignPlugin for NodeDeclaredFeatures {
    fn sign_pod(&self, pod: &Pod) -> Result<Vec<SignFragment>, Status> {
        if !self.is_enabled {
            return Err(Status::error("target version cannot be nil"));
        }
        let needed = self.checked.needed_by(pod).to_string();
        Ok(vec![signers::fragment(signers::FEATURES, &needed)?])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::framework::QueueingHint;
    use crate::plugins::fixtures::{filter, hint, node_object, pod, pod_object};
    use schedscope_api::Object;

    fn plugin() -> NodeDeclaredFeatures {
        NodeDeclaredFeatures::new(&FeatureGates::default())
    }

    const NODES: [&str; 3] = [
        "{metadata: {name: old}}",
        "{metadata: {name: a}, status: {declaredFeatures: [RestartAllContainersOnContainerExits]}}",
        "{metadata: {name: b}, status: {declaredFeatures: [RestartAllContainersOnContainerExits, \
         UserNamespacesHostNetworkSupport]}}",
    ];

    fn fits(pod: &str) -> Vec<bool> {
        let statuses = filter(&plugin(), pod, &NODES, &[]).unwrap_or_default();
        assert!(statuses.iter().all(|status| status.is_success() || *status == Status::unresolvable(REASON)));
        statuses.iter().map(Status::is_success).collect()
    }

    #[test]
    fn node_must_declare_the_features_that_the_pod_requires() {
        let restarts = "containers: [{name: c, restartPolicyRules: [{action: RestartAllContainers}]}]";
        let host = "hostNetwork: true, hostUsers: false";
        assert_eq!(fits(&format!("{{spec: {{{restarts}}}}}")), [false, true, true]);
        assert_eq!(
            fits(&format!("{{spec: {{init{restarts}}}}}").replace("initc", "initC")),
            [false, true, true]
        );
        assert_eq!(fits(&format!("{{spec: {{{host}}}}}")), [false, false, true]);
        assert_eq!(fits(&format!("{{spec: {{{host}, {restarts}}}}}")), [false, false, true]);
    }

    #[test]
    fn pod_without_required_features_is_skipped() {
        let skipped = |spec: &str| filter(&plugin(), &format!("{{spec: {{{spec}}}}}"), &NODES, &[]);
        for spec in ["", "hostNetwork: true", "hostNetwork: true, hostUsers: true", "hostUsers: false"] {
            assert_eq!(skipped(spec), Err(Status::skip()), "{spec}");
        }
        let off = NodeDeclaredFeatures { is_enabled: false, ..plugin() };
        let pod = "{spec: {hostNetwork: true, hostUsers: false}}";
        assert_eq!(filter(&off, pod, &NODES, &[]), Err(Status::skip()));
        assert!(off.events_to_register().is_empty());
    }

    #[test]
    fn change_of_declared_or_required_features_requeues_the_pod() {
        let waiting = pod("{metadata: {name: p}, spec: {hostNetwork: true, hostUsers: false}}");
        let [old, declaring, _] = NODES.map(node_object);
        assert_eq!(hint(&plugin(), 0, &waiting, None, Some(&old)), Ok(QueueingHint::Queue));
        assert_eq!(hint(&plugin(), 0, &waiting, Some(&old), Some(&declaring)), Ok(QueueingHint::Queue));
        assert_eq!(hint(&plugin(), 0, &waiting, Some(&old), Some(&old)), Ok(QueueingHint::QueueSkip));
        let before = pod_object("{metadata: {name: p}}");
        let after = Object::Pod(Arc::clone(&waiting));
        assert_eq!(hint(&plugin(), 1, &waiting, Some(&before), Some(&after)), Ok(QueueingHint::Queue));
        assert_eq!(hint(&plugin(), 1, &waiting, Some(&after), Some(&after)), Ok(QueueingHint::QueueSkip));
        let other = pod_object("{metadata: {name: q}}");
        assert_eq!(hint(&plugin(), 1, &waiting, Some(&after), Some(&other)), Ok(QueueingHint::QueueSkip));
    }
}
