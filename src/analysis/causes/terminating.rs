//! Detects a pod that only waits for other pods to terminate.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::workload_name::controller_of;
use schedscope_sandbox::store::node_state::has_lost_node;

use super::assessment::Assessment;
use super::cause::Cause;
use super::outside::{self, OutsideCause};
use crate::cluster::ClusterState;
use crate::cluster::node_outage::unready_condition;

/// Returns the terminating pods whose room may become free.
pub(crate) fn leaving_pods(cluster: ClusterState<'_>) -> Vec<Arc<Pod>> {
    let objects = cluster.objects();
    let reported = cluster.inventory.terminating_pods.keys().filter_map(|key| objects.pods.get(key));

    // A pod on a node that has failed in the simulation does not leave, so its room is as taken as any other.
    let nodes = objects.pods.nodes_with_terminating_pods();
    let ready = nodes.filter(|node| unready_condition(objects, node).is_none());
    let others = ready.flat_map(|node| objects.pods.on_node(node)).filter(|pod| !has_lost_node(pod));

    let leaving = reported.chain(others).filter(|pod| pod.is_terminating() && pod.is_assigned());
    let by_key: BTreeMap<_, _> = leaving.map(|pod| (pod.key(), Arc::clone(pod))).collect();
    by_key.into_values().collect()
}

/// Evaluates the pod without the terminating pods, and returns the cause if it then fits.
pub(super) fn find(assessment: &Assessment<'_>) -> Option<Cause> {
    let cluster = assessment.cluster;
    let pod = assessment.pod;
    let all = &cluster.objects().pods;

    let mut leaving = leaving_pods(cluster);
    let node = assessment.node_without(&leaving)?.info.name();

    // A pod on another node matters only through a rule that spans nodes, which mostly selects the same namespace.
    let scopes: [&dyn Fn(&Pod) -> bool; 2] =
        [&|it| it.spec.node_name == *node, &|it| it.metadata.namespace == pod.metadata.namespace];
    let is_replica = |it: &&Arc<Pod>| {
        it.metadata.namespace == pod.metadata.namespace && controller_of(it) == controller_of(pod)
    };
    // With more replicas waiting than pods leaving, the shortage outlasts the termination.
    if controller_of(pod).0 != "DaemonSet"
        && all.unassigned().values().filter(is_replica).count() > leaving.len()
    {
        return None;
    }

    for is_in_scope in scopes {
        let fewer: Vec<Arc<Pod>> = leaving.iter().filter(|it| is_in_scope(it)).cloned().collect();
        if fewer.len() < leaving.len() && assessment.node_without(&fewer).is_some() {
            leaving = fewer;
        }
    }

    let stuck = leaving.iter().find_map(|it| {
        let cause = outside::find(cluster, it).filter(|it| matches!(it, OutsideCause::Terminating { .. }))?;
        Some((it.key(), cause))
    });
    Some(Cause::AwaitsTermination { pods: leaving.iter().map(|it| it.key()).collect(), stuck })
}
