//! Recognizes placeholder pods and per-node agents. They handle no client requests, so stopping them is not an outage.

use std::collections::BTreeSet;

use schedscope_api::autoscaling::labels::pool_of;
use schedscope_api::label::HOSTNAME;
use schedscope_api::objects::{Node, Pod};
use schedscope_api::{NamespacedName, ObjectStore, Str};

/// Parts of the names that the documentation of autoscalers gives to placeholder pods and their PriorityClasses.
const PLACEHOLDER_WORDS: [&str; 4] = ["balloon", "capacity-reservation", "overprovision", "placeholder"];

/// The labels of pods of which an operator runs one for each node.
const NODE_AGENT_LABELS: [(&str, &str); 3] = [
    ("app", "rook-ceph-crashcollector"),
    ("app", "rook-ceph-exporter"),
    ("longhorn.io/component", "instance-manager"),
];

/// Returns the images of a pod without their registries, tags and digests.
pub fn repositories(pod: &Pod) -> impl Iterator<Item = &str> {
    pod.spec.containers.iter().filter_map(|it| it.image.rsplit('/').next()?.split([':', '@']).next())
}

/// Whether a pod only holds room until it is preempted. A negative priority alone may be that of real batch work.
///
/// See <https://kubernetes.io/docs/tasks/administer-cluster/node-overprovisioning/>.
pub fn is_placeholder(pod: &Pod, objects: &ObjectStore) -> bool {
    if pod.priority() >= 0 {
        return false;
    }

    let runs_pause = repositories(pod).all(|image| image.split('-').next() == Some("pause"));
    let is_named_so = PLACEHOLDER_WORDS
        .iter()
        .any(|word| pod.metadata.name.contains(word) || pod.spec.priority_class_name.contains(word));
    (runs_pause || is_named_so) && !has_clients_or_data(pod, objects)
}

/// Whether a bound pod is a per-node agent, like a DaemonSet pod: it is tied to its node and named after it, and every
/// other node with the same role and pool has such a pod. The guard pods of OpenShift are an example.
pub fn is_node_agent(pod: &Pod, objects: &ObjectStore) -> bool {
    let has_label =
        |(key, value): &(&str, &str)| pod.metadata.labels.get(*key).is_some_and(|it| **it == **value);
    if NODE_AGENT_LABELS.iter().any(has_label) {
        return true;
    }

    let is_tied = pod.metadata.controller().is_none() || pod.spec.node_selector.contains_key(HOSTNAME);
    if !is_tied {
        return false;
    }
    let Some(prefix) = name_before_node(pod) else { return false };

    let first = NamespacedName::new(pod.metadata.namespace.clone(), prefix);
    let namesakes = objects
        .pods
        .range(first..)
        .take_while(|(key, _)| key.namespace == pod.metadata.namespace && key.name.starts_with(prefix));
    let counterparts = namesakes.filter(|(_, it)| name_before_node(it) == Some(prefix));
    let covered: BTreeSet<&Str> = counterparts.map(|(_, it)| &it.spec.node_name).collect();
    if covered.len() < 2 || has_clients_or_data(pod, objects) {
        return false;
    }

    // A cordoned node may have been drained.
    let own = objects.node(&pod.spec.node_name).map(|node| roles_and_pool(node));
    let mut others =
        objects.nodes.values().filter(|node| !covered.contains(node.name()) && !node.spec.unschedulable);
    others.all(|node| Some(roles_and_pool(node)) != own)
}

fn roles_and_pool(node: &Node) -> (Vec<&Str>, Option<&str>) {
    let roles = node.metadata.labels.keys().filter(|key| key.starts_with("node-role.kubernetes.io/"));
    (roles.collect(), pool_of(node))
}

/// Returns `guard` for the pod `guard-n1` or `guard-n1-x7k2p` on the node `n1`.
fn name_before_node(pod: &Pod) -> Option<&str> {
    let (prefix, rest) = pod.metadata.name.rsplit_once(&format!("-{}", pod.spec.node_name))?;
    (rest.is_empty() || rest.starts_with('-')).then_some(prefix)
}

fn has_clients_or_data(pod: &Pod, objects: &ObjectStore) -> bool {
    let has_service = || !objects.services.covering(&pod.metadata.namespace, &pod.metadata.labels).is_empty();
    let has_host_port = pod.spec.containers.iter().flat_map(|it| &it.ports).any(|port| port.host_port > 0);

    has_host_port || pod.claim_names().next().is_some() || has_service()
}
