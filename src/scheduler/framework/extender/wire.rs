//! Encodes the bodies of extender requests as in `k8s.io/kube-scheduler/extender/v1`. Field names are
//! capitalized, and the unused one of two alternative fields is null. Pods and nodes are in API format,
//! limited to the fields that this scheduler models. A live session replaces them with whole objects.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::Serialize;

use crate::framework::node_info::NodeInfo;
use crate::framework::preemption::Victims;
use schedscope_api::Str;
use schedscope_api::objects::{Node, Pod};

/// `ExtenderArgs`.
#[derive(Serialize)]
#[serde(rename_all = "PascalCase")]
struct Args<'a> {
    pod: &'a Pod,
    nodes: Option<NodeList<'a>>,
    node_names: Option<Vec<&'a Str>>,
}

#[derive(Serialize)]
struct NodeList<'a> {
    metadata: Empty,
    items: Vec<&'a Node>,
}

#[derive(Serialize)]
struct Empty {}

/// `ExtenderPreemptionArgs`.
#[derive(Serialize)]
#[serde(rename_all = "PascalCase")]
struct PreemptionArgs<'a> {
    pod: &'a Pod,
    node_name_to_victims: Option<BTreeMap<&'a Str, WireVictims<&'a Pod>>>,
    node_name_to_meta_victims: Option<BTreeMap<&'a Str, WireVictims<MetaPod<'a>>>>,
}

#[derive(Serialize)]
struct WireVictims<P> {
    #[serde(rename = "Pods")]
    pods: Vec<P>,
    #[serde(rename = "NumPDBViolations")]
    num_pdb_violations: i64,
}

#[derive(Serialize)]
struct MetaPod<'a> {
    #[serde(rename = "UID")]
    uid: &'a str,
}

/// `ExtenderBindingArgs`.
#[derive(Serialize)]
struct BindingArgs<'a> {
    #[serde(rename = "PodName")]
    pod_name: &'a str,
    #[serde(rename = "PodNamespace")]
    pod_namespace: &'a str,
    #[serde(rename = "PodUID")]
    pod_uid: &'a str,
    #[serde(rename = "Node")]
    node: &'a str,
}

/// Encodes the body of a filter or prioritize request, with only node names if `by_name` is set.
pub(super) fn nodes(pod: &Pod, nodes: &[Arc<NodeInfo>], by_name: bool) -> String {
    let list = || NodeList {
        metadata: Empty {},
        items: nodes.iter().filter_map(|info| info.node().map(AsRef::as_ref)).collect(),
    };
    let names = || nodes.iter().map(|info| info.name()).collect();
    to_json(&Args { pod, nodes: (!by_name).then(list), node_names: by_name.then(names) })
}

/// Encodes the body of a preempt request, with only the victims' UIDs if `by_uid` is set.
pub(super) fn victims(pod: &Pod, victims: &BTreeMap<Str, Victims>, by_uid: bool) -> String {
    to_json(&PreemptionArgs {
        pod,
        node_name_to_victims: (!by_uid).then(|| victims_by_node(victims, |pod| pod)),
        node_name_to_meta_victims: by_uid.then(|| victims_by_node(victims, |pod| MetaPod { uid: pod.uid() })),
    })
}

fn victims_by_node<'a, P>(
    victims: &'a BTreeMap<Str, Victims>,
    encode_pod: impl Fn(&'a Pod) -> P,
) -> BTreeMap<&'a Str, WireVictims<P>> {
    let wire = |victims: &'a Victims| WireVictims {
        pods: victims.pods.iter().map(|info| encode_pod(&info.pod)).collect(),
        num_pdb_violations: victims.num_pdb_violations,
    };
    victims.iter().map(|(node, victims)| (node, wire(victims))).collect()
}

/// Encodes the body of a bind request.
pub(super) fn bind(pod: &Pod, node: &str) -> String {
    to_json(&BindingArgs {
        pod_name: &pod.metadata.name,
        pod_namespace: &pod.metadata.namespace,
        pod_uid: pod.uid(),
        node,
    })
}

/// Serializes a body. This cannot fail, because all types here are representable in JSON.
fn to_json(body: &impl Serialize) -> String {
    serde_json::to_string(body).unwrap_or_default()
}
