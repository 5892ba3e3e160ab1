//! Proposes moving running pods to other nodes, so that one node has enough free.

use std::cmp::Reverse;
use std::sync::Arc;

use schedscope_api::Str;
use schedscope_api::node_selector::RequiredNodeAffinity;
use schedscope_scheduler::framework::resource::names::PODS;
use schedscope_scheduler::framework::{NodeInfo, PodInfo};
use schedscope_scheduler::plugins::helper::taints::first_untolerated;
use schedscope_scheduler::plugins::names::NODE_RESOURCES_FIT;

use super::capacity::n_fit;
use super::context::Context;
use super::policy;
use super::proposal::{Proposal, Remedies};
use crate::fix::change::{Change, Risk};
use crate::wording::amount_of;

/// Maximum number of pods that one proposal evicts.
const MAX_EVICTIONS: usize = 3;
/// Maximum number of nodes whose pods are considered.
const MAX_NODES: usize = 16;
/// Maximum number of proposals. The second is a fallback for constraints that only the simulation evaluates.
const MAX_PROPOSALS: usize = 2;

pub(super) fn defragment(cx: &Context<'_>, names: &[Str], out: &mut Remedies) {
    let only_full = names.iter().filter(|name| cx.n_rejections(name, &[NODE_RESOURCES_FIT]) == 0);
    let mut nodes: Vec<&NodeInfo> = only_full.filter_map(|name| cx.node_info(name)).collect();
    nodes.sort_by_cached_key(|node| {
        let missing = cx.evidence(NODE_RESOURCES_FIT, node).shortages;
        (missing.len(), missing.first().map(|demand| demand.shortfall()))
    });
    let mut options: Vec<_> = nodes.iter().take(MAX_NODES).filter_map(|node| victims(cx, node)).collect();
    options.sort_by_key(Vec::len);
    for victims in options.iter().take(MAX_PROPOSALS) {
        out.add(Proposal::new(Risk::Medium, victims.iter().map(|info| Change::Evict(info.pod.key()))));
    }
}

/// Returns few pods whose eviction lets the pod fit on the node, preferring small, stateless ones of low priority.
fn victims(cx: &Context<'_>, node: &NodeInfo) -> Option<Vec<Arc<PodInfo>>> {
    let mut movable: Vec<&Arc<PodInfo>> = (node.pods().iter())
        .filter(|info| policy::is_movable(cx, &info.pod) && fits_elsewhere(cx, info, node))
        .collect();

    let mut remaining = node.clone();
    let mut victims = Vec::new();
    let first_shortage = |node: &NodeInfo| cx.evidence(NODE_RESOURCES_FIT, node).shortages.into_iter().next();
    while let Some(demand) = first_shortage(&remaining) {
        let frees = |info: &PodInfo| match &*demand.resource {
            PODS => 1,
            resource => amount_of(&info.resources.requests, resource),
        };
        let (at, _) =
            movable.iter().enumerate().filter(|(_, info)| frees(info) > 0).min_by_key(|(_, info)| {
                let useful = frees(info).min(demand.shortfall());
                (Reverse(useful), !info.claims.is_empty(), info.pod.priority(), frees(info), info.pod.key())
            })?;

        if victims.len() == MAX_EVICTIONS {
            return None;
        }
        victims.push(remaining.remove_pod(&movable.remove(at).pod)?);
    }
    (!victims.is_empty()).then_some(victims)
}

/// Returns whether another node that the pod selects and tolerates has enough free for it.
fn fits_elsewhere(cx: &Context<'_>, info: &PodInfo, current: &NodeInfo) -> bool {
    let affinity = RequiredNodeAffinity::of(&info.pod);
    cx.node_infos().iter().any(|other| {
        other.name() != current.name()
            && n_fit(info, other) > 0
            && other.node().is_some_and(|node| {
                !node.spec.unschedulable
                    && affinity.matches(node)
                    && first_untolerated(&node.spec.taints, &info.pod.spec.tolerations, true).is_none()
            })
    })
}
