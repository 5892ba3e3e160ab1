//! Chooses the node to copy, and how many copies the Pending pods need.

use schedscope_api::Str;
use schedscope_api::label::HOSTNAME;
use schedscope_scheduler::framework::resource::names::{CPU, EPHEMERAL_STORAGE, MEMORY};
use schedscope_scheduler::framework::{NodeInfo, PodInfo, host_ports};
use schedscope_scheduler::plugins::names;

use super::context::{Context, is_per_node};
use super::labels;
use super::proposal::{Proposal, Remedies};
use crate::causes::is_virtual_node;
use crate::fix::change::{Change, Risk};
use crate::wording::amount_of;

/// The plugins whose rejection of a node need not apply to a new node like it.
const DEPEND_ON_STATE: &[&str] = &[
    names::INTER_POD_AFFINITY,
    names::NODE_PORTS,
    names::NODE_RESOURCES_FIT,
    names::NODE_UNSCHEDULABLE,
    names::NODE_VOLUME_LIMITS,
    names::POD_TOPOLOGY_SPREAD,
];

/// Proposes enough nodes like one of `names` for all Pending pods.
pub(super) fn add_nodes(cx: &Context<'_>, names: &[Str], out: &mut Remedies) {
    if let Some((like, count)) = choose(cx, names.iter().filter_map(|name| cx.node_info(name))) {
        let like = like.name().clone();
        out.add(Proposal::new(Risk::Low, [Change::AddNodes { like, count, labels: Vec::new() }]));
    }
}

/// Proposes nodes with a label that the pod or its volume requires, such as a zone or a pool.
pub(super) fn add_nodes_with_label(cx: &Context<'_>, key: &Str, value: &Str, risk: Risk, out: &mut Remedies) {
    let Some((like, count)) = choose(cx, cx.node_infos().iter().map(|info| &**info)) else { return };
    // A node has its zone in several labels, such as those of its CSI drivers.
    let existing = like.node().into_iter().flat_map(|node| node.metadata.labels.keys());
    let others = existing.filter(|other| labels::is_zone(key) && labels::is_zone(other) && *other != key);
    let labels = std::iter::once(key).chain(others).map(|key| (key.clone(), value.clone())).collect();
    out.add(Proposal::new(risk, [Change::AddNodes { like: like.name().clone(), count, labels }]));
}

/// Returns the best node to copy and the number of copies, or `None` if the pod fits on no copy.
fn choose<'n>(cx: &Context<'_>, nodes: impl Iterator<Item = &'n NodeInfo>) -> Option<(&'n NodeInfo, usize)> {
    let ranked = nodes.filter_map(|info| {
        let node = info.node().filter(|node| !is_virtual_node(node))?;
        Some(((cx.n_rejections(info.name(), DEPEND_ON_STATE), labels::is_control_plane(node)), info))
    });
    let mut ranked: Vec<_> = ranked.collect();
    ranked.sort_by_key(|&(rank, info)| (rank, info.name()));

    // Counting reads the pods of a node, so it stops at the first node that no other can beat.
    let fewest = if is_exclusive(cx) { cx.n_pending } else { 1 };
    ranked.chunk_by(|a, b| a.0 == b.0).find_map(|equals| {
        let mut best: Option<(&'n NodeInfo, usize)> = None;
        for &(_, info) in equals {
            let per_node = pods_per_new_node(cx, info);
            let Some(count) = (per_node > 0).then(|| cx.n_pending.div_ceil(per_node)) else { continue };
            if best.is_none_or(|(_, best)| count < best) {
                best = Some((info, count));
            }
            if count == fewest {
                break;
            }
        }
        best
    })
}

/// Returns whether at most one of the Pending pods can run on a node.
fn is_exclusive(cx: &Context<'_>) -> bool {
    let anti_affinity = cx.pod.spec.affinity.as_ref().and_then(|it| it.pod_anti_affinity.as_ref());
    !host_ports(cx.pod).is_empty()
        || anti_affinity.is_some_and(|it| it.required.iter().any(|term| term.topology_key == HOSTNAME))
}

/// Returns how many of the Pending pods fit on a new node like this one, after its DaemonSet pods.
fn pods_per_new_node(cx: &Context<'_>, like: &NodeInfo) -> usize {
    let Some(node) = like.node() else { return 0 };
    let mut new = NodeInfo::with_node(node.clone());
    for info in like.pods().iter().filter(|info| is_per_node(&info.pod)) {
        new.add_pod(info.clone());
    }
    let ports = host_ports(cx.pod);
    if ports.iter().any(|port| new.used_ports().conflicts_with(port)) {
        return 0;
    }
    let n_fit = n_fit(&cx.pod_info, &new);
    if is_exclusive(cx) { n_fit.min(1) } else { n_fit }
}

/// Returns how many copies of a pod fit into the free resources of a node.
pub(super) fn n_fit(pod: &PodInfo, node: &NodeInfo) -> usize {
    let requests = &pod.resources.requests;
    let resources = [CPU, MEMORY, EPHEMERAL_STORAGE].into_iter();
    let by_resource =
        resources.chain(requests.scalar_resources.keys().map(|name| &**name)).filter_map(|name| {
            let requested = amount_of(requests, name);
            (requested > 0).then(|| free(node, name) / requested)
        });
    let n_pods = i64::try_from(node.pods().len()).unwrap_or(i64::MAX);
    let n_slots = node.allocatable().allowed_pod_number.saturating_sub(n_pods);
    usize::try_from(by_resource.fold(n_slots, i64::min)).unwrap_or(0)
}

/// Returns the amount of a resource that no pod on the node requests.
pub(super) fn free(node: &NodeInfo, resource: &str) -> i64 {
    amount_of(node.allocatable(), resource).saturating_sub(amount_of(node.requested(), resource)).max(0)
}
