//! TopologyPlacementGenerator: generates one placement per domain for a pod group whose pods must share a
//! topology domain (KEP-5732). Requires the TopologyAwareWorkloadScheduling feature gate, off by default.
//!
//! Follows `plugins/topologyaware/topology_placement.go`. Placements are sorted by domain.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::names;
use crate::framework::pod_group::{Placement, PodGroupInfo};
use crate::framework::{About, ExplainPlugin, Handle, NodeInfo, PlacementGeneratePlugin, Plugin, Status};
use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Str};

/// The TopologyPlacementGenerator plugin.
#[derive(Clone, Copy, Debug, Default)]
pub struct TopologyPlacement;

impl Plugin for TopologyPlacement {
    fn name(&self) -> &'static str {
        names::TOPOLOGY_PLACEMENT_GENERATOR
    }
    implements! { as_placement_generate: PlacementGeneratePlugin, as_explain: ExplainPlugin }
}

fn domain<'a>(node: &'a NodeInfo, topology_key: &str) -> Option<&'a Str> {
    node.node()?.metadata.labels.get(topology_key)
}

/// The reason why the scheduled pods of a group have no common domain.
#[derive(Debug, thiserror::Error)]
enum DomainError {
    #[error("getting node for pod {pod}: nodeinfo not found for node name {node:?}")]
    NodeNotFound { pod: NamespacedName, node: Str },
    #[error("no topology domain found for pod {0}")]
    NoDomain(NamespacedName),
    #[error("more than 1 domain found for pod group: {0}, {1}")]
    SeveralDomains(Str, Str),
}

/// Returns the single domain that contains all the pods, or `None` if there are no pods.
fn domain_of_pods<'a>(
    handle: &Handle<'a>,
    topology_key: &str,
    pods: impl Iterator<Item = &'a Arc<Pod>>,
) -> Result<Option<&'a Str>, DomainError> {
    let mut found: Option<&Str> = None;
    for pod in pods {
        let not_found = || DomainError::NodeNotFound { pod: pod.key(), node: pod.spec.node_name.clone() };
        let node = handle.snapshot.get(&pod.spec.node_name).ok_or_else(not_found)?;
        let domain = domain(node, topology_key).ok_or_else(|| DomainError::NoDomain(pod.key()))?;
        if let Some(other) = found.filter(|other| *other != domain) {
            return Err(DomainError::SeveralDomains(other.clone(), domain.clone()));
        }
        found = Some(domain);
    }
    Ok(found)
}

impl PlacementGeneratePlugin for TopologyPlacement {
    fn generate_placements(
        &self,
        handle: &Handle<'_>,
        group: &PodGroupInfo,
        parent: &Placement,
    ) -> Result<Vec<Placement>, Status> {
        let key = NamespacedName { namespace: group.namespace.clone(), name: group.name.clone() };
        let Some(object) = handle.objects.pod_groups.get(&key) else {
            return Err(Status::error(format!("podgroup.scheduling.k8s.io {:?} not found", group.name)));
        };
        let Some(topology_key) = object.topology_key() else { return Ok(vec![parent.clone()]) };

        let state = handle.snapshot_pod_groups.get(&group.namespace, &group.name).map_err(Status::error)?;
        let required = domain_of_pods(handle, topology_key, state.scheduled_pods()).map_err(|error| {
            Status::error(format!("cannot determine domain for already scheduled pods: {error}"))
        })?;

        let mut domains: BTreeMap<&Str, Vec<Arc<NodeInfo>>> = BTreeMap::new();
        for node in &parent.nodes {
            let Some(domain) = domain(node, topology_key) else { continue };
            if required.is_none_or(|required| required == domain) {
                domains.entry(domain).or_default().push(Arc::clone(node));
            }
        }

        let placement = |(name, nodes): (&Str, Vec<Arc<NodeInfo>>)| Placement { name: name.clone(), nodes };
        Ok(domains.into_iter().map(placement).collect())
    }
}

impl ExplainPlugin for TopologyPlacement {
    fn about(&self) -> About {
        About {
            text: "For a PodGroup with a topology constraint, proposes one placement per domain of the \
                   topology key. The group is then evaluated in each placement.",
            see: "Scheduling, Preemption and Eviction / Topology-Aware Workload Scheduling; KEP-5732",
            ..About::default()
        }
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::plugins::fixtures::{cluster, group_info, group_member, parse, pod};
    use schedscope_api::objects::PodGroup;

    /// Returns the placements of the group `train` as `domain: nodes`, or the error. `scheduled` lists the
    /// nodes of its scheduled pods.
    fn placements(constraints: &str, scheduled: &[&str]) -> Result<Vec<String>, String> {
        let nodes = [
            "{metadata: {name: a1, labels: {rack: a}}}",
            "{metadata: {name: a2, labels: {rack: a}}}",
            "{metadata: {name: b1, labels: {rack: b}}}",
            "{metadata: {name: x1}}",
        ];
        let pods =
            scheduled.iter().enumerate().map(|(i, node)| group_member(&format!("p{i}"), "train", node));
        let mut fixture = cluster(&nodes, &pods.collect::<Vec<_>>());
        let spec = format!("spec: {{schedulingConstraints: {constraints}}}");
        fixture.put(parse::<PodGroup>(&format!("{{metadata: {{name: train, namespace: default}}, {spec}}}")));
        let members: Vec<Arc<Pod>> = fixture.objects.pods.values().cloned().collect();
        for pod in &members {
            fixture.pod_groups.put(pod);
        }
        if members.is_empty() {
            fixture.pod_groups.put(&pod(&group_member("w", "train", "")));
        }
        let info = group_info("train");
        let parent = Placement { name: "all".into(), nodes: fixture.snapshot.list().to_vec() };
        let found = TopologyPlacement.generate_placements(&fixture.handle(), &info, &parent);
        let found = found.map_err(|status| status.message())?;
        let text = |placement: &Placement| {
            let nodes: Vec<&str> = placement.nodes.iter().map(|node| node.name().as_ref()).collect();
            format!("{}: {}", placement.name, nodes.join(" "))
        };
        Ok(found.iter().map(text).collect())
    }

    #[test]
    fn group_without_constraints_gets_one_placement_with_all_nodes() {
        assert_eq!(placements("null", &[]).unwrap(), ["all: a1 a2 b1 x1"]);
    }

    #[test]
    fn each_domain_is_a_placement_and_nodes_without_the_label_are_in_none() {
        assert_eq!(placements("{topology: [{key: rack}]}", &[]).unwrap(), ["a: a1 a2", "b: b1"]);
        assert!(placements("{topology: [{key: row}]}", &[]).unwrap().is_empty());
    }

    #[test]
    fn placements_are_limited_to_the_domain_of_already_scheduled_pods() {
        assert_eq!(placements("{topology: [{key: rack}]}", &["b1"]).unwrap(), ["b: b1"]);
        let error = |nodes: &[&str]| placements("{topology: [{key: rack}]}", nodes).unwrap_err();
        assert_eq!(
            error(&["a1", "b1"]),
            "cannot determine domain for already scheduled pods: more than 1 domain found for pod group: a, b"
        );
        assert_eq!(
            error(&["x1"]),
            "cannot determine domain for already scheduled pods: no topology domain found for pod default/p0"
        );
    }
}
