//! Labels for the constraints that the resource bars cannot show: node labels, host ports and claims.

use std::collections::BTreeSet;

use schedscope_api::label::HOSTNAME;
use schedscope_api::objects::{Node, Pod};

/// Returns the labels of a node that a pod's selector, required affinity or spread constraints read, such as `zone=a`.
/// Those with a value that is `shown` beside the node are omitted.
pub(super) fn relevant_labels(pod: &Pod, node: &Node, shown: &[&str]) -> Vec<String> {
    let spec = &pod.spec;
    let mut keys: BTreeSet<&str> = spec.node_selector.keys().map(|key| &**key).collect();
    keys.extend(spec.topology_spread_constraints.iter().map(|it| &*it.topology_key));
    if let Some(affinity) = &*spec.affinity {
        let selector = affinity.node_affinity.iter().flat_map(|it| &it.required);
        let terms = selector.flat_map(|it| &it.node_selector_terms);
        keys.extend(terms.flat_map(|term| &term.match_expressions).map(|it| &*it.key));
        let rules = affinity.pod_affinity.iter().chain(&affinity.pod_anti_affinity);
        keys.extend(rules.flat_map(|it| &it.required).map(|it| &*it.topology_key));
    }

    keys.retain(|key| *key != HOSTNAME && node.label(key).is_some_and(|value| !shown.contains(&value)));
    keys.into_iter()
        .filter_map(|key| Some(format!("{}={}", key.rsplit('/').next()?, node.label(key)?)))
        .collect()
}

/// Returns the name of a pod with the host ports and the claims that it holds, such as `dns :53/UDP`.
pub(super) fn name_with_holdings(pod: &Pod) -> String {
    let ports = pod.spec.containers.iter().flat_map(|it| &it.ports).filter(|it| it.host_port > 0).map(|it| {
        let protocol = if it.protocol.is_empty() { "TCP" } else { &it.protocol };
        format!("{}:{}/{protocol}", it.host_ip, it.host_port)
    });
    let claims = pod.claim_names().map(|name| format!("pvc/{name}"));
    [pod.metadata.name.to_string()].into_iter().chain(ports).chain(claims).collect::<Vec<_>>().join(" ")
}
