//! Remedies for taints and cordons.

use schedscope_api::Str;
use schedscope_api::objects::{Node, Taint, Toleration};
use schedscope_scheduler::framework::resource::is_extended_resource_name;
use schedscope_scheduler::plugins::helper::taints::any_tolerates;
use schedscope_scheduler::plugins::names::TAINT_TOLERATION;

use super::advice::Advice;
use super::context::Context;
use super::proposal::{Proposal, Remedies};
use super::{capacity, labels, policy};
use crate::causes::{NodeSet, TaintClass, known_taint};
use crate::fix::change::{Change, Risk, TemplateEdit};

/// Explains a well-known taint and who removes it, as far as the cause does not.
pub(super) fn explain(cx: &Context<'_>, taint: &Taint, out: &mut Remedies) {
    let Some(known) = known_taint(taint) else { return };
    let stated = cx.diagnosis.causes.outcome.to_string();
    let is_advised = |clause| {
        out.advice.iter().any(|it| matches!(it, Advice::Taint { reasons, .. } if reasons.contains(&clause)))
    };
    // If there are workers, what keeps the pod off those is what has to change.
    let is_resolvable = known.class != TaintClass::ControlPlane || !policy::has_workers(cx);
    let reasons = std::iter::once(known.meaning)
        .chain(is_resolvable.then_some(known.resolution))
        .filter(|it| !stated.contains(it) && !is_advised(*it))
        .collect();
    if !out.advice.iter().any(|it| matches!(it, Advice::Taint { key, .. } if *key == taint.key)) {
        out.advise(Advice::Taint { key: taint.key.clone(), reasons });
    }
}

pub(super) fn cordoned(cx: &Context<'_>, names: &[Str], out: &mut Remedies) {
    let nodes = names.iter().filter_map(|name| cx.node(name));
    let (mut usable, unusable): (Vec<&Node>, Vec<&Node>) =
        nodes.partition(|node| policy::is_in_service(node));
    usable.sort_by_key(|node| cx.n_rejections(node.name(), &[]));

    let (reserved, ordinary): (Vec<&Node>, Vec<&Node>) =
        usable.iter().copied().partition(|node| is_reserved_by_cordon(cx, node));
    for count in [1, cx.n_pending] {
        out.add(Proposal::new(Risk::Low, uncordons(&ordinary, count)).with_notes([Advice::ConfirmUncordon]));
    }

    if usable.is_empty() {
        let taints = unusable.iter().flat_map(|node| &node.spec.taints);
        let is_reason = |class: TaintClass| class.is_lifecycle() && class != TaintClass::Cordon;
        for taint in taints.filter(|taint| policy::class_of(taint).is_some_and(is_reason)) {
            explain(cx, taint, out);
        }
    }

    if reserved.is_empty() {
        capacity::add_nodes(cx, names, out);
        return;
    }

    let is_worker = |name: &&Str| reserved.iter().all(|node| node.name() != *name);
    let workers: Vec<Str> = names.iter().filter(is_worker).cloned().collect();
    capacity::add_nodes(cx, &workers, out);
    for count in [1, cx.n_pending] {
        let notes = [Advice::OpensControlPlane, Advice::ConfirmUncordon];
        out.add(Proposal::new(Risk::High, uncordons(&reserved, count)).with_notes(notes));
    }
}

fn uncordons(nodes: &[&Node], count: usize) -> Vec<Change> {
    nodes.iter().take(count).map(|node| Change::Uncordon(node.name().clone())).collect()
}

/// Returns whether only its cordon keeps workloads off a control plane node, in a cluster that has workers.
fn is_reserved_by_cordon(cx: &Context<'_>, node: &Node) -> bool {
    let has_taint = node.spec.taints.iter().any(|it| policy::class_of(it) == Some(TaintClass::ControlPlane));
    labels::is_control_plane(node) && !has_taint && policy::has_workers(cx)
}

/// `has_near_toleration` is whether the pod has a toleration that was probably meant for the taint.
pub(super) fn untolerated(
    cx: &Context<'_>,
    nodes: &NodeSet,
    taint: &Taint,
    has_near_toleration: bool,
    out: &mut Remedies,
) {
    let untolerated = |node: &Node| {
        cx.node_info(node.name()).into_iter().flat_map(|it| cx.evidence(TAINT_TOLERATION, it).taints)
    };
    let candidates = nodes.names.iter().filter_map(|name| cx.node(name));
    let closest = candidates.min_by_key(|node| {
        (!is_meant_for(cx, node), untolerated(node).count(), cx.n_rejections(node.name(), &[]))
    });
    let Some(node) = closest else { return };

    // The nodes share the key, but can differ in the value.
    let taint = untolerated(node).find(|it| it.key == taint.key).unwrap_or(taint);
    let class = policy::class_of(taint);
    if class == Some(TaintClass::ControlPlane) && !policy::has_workers(cx) {
        out.add(Proposal::new(Risk::Low, removals(cx, nodes, taint)).with_notes([Advice::NoWorkers]));
        return;
    }

    if !policy::may_tolerate(cx, taint) {
        explain(cx, taint, out);
        // Other lifecycle taints would also be on a new node: it would lack the same network plugin, for example.
        if class == Some(TaintClass::Removal) {
            capacity::add_nodes(cx, &nodes.names, out);
        }
        return;
    }

    let edit = TemplateEdit::AddToleration(toleration(taint));
    let is_add_on = class == Some(TaintClass::Reserved) && &*cx.pod.metadata.namespace == "kube-system";
    let siblings = cx.cluster.pods_of(&cx.cluster.replica_owner(cx.pod));
    let was_tolerated = siblings.iter().any(|it| any_tolerates(&it.spec.tolerations, taint, true));
    if has_near_toleration || was_tolerated || is_add_on || is_meant_for(cx, node) {
        out.add(Proposal::edit(Risk::Low, edit));
    } else if class == Some(TaintClass::Spot) {
        out.add(Proposal::edit(Risk::Medium, edit).with_notes([Advice::SpotNodes]));
    } else {
        out.add(Proposal::edit(Risk::High, edit).with_notes([Advice::ReservedNodes(taint.key.clone())]));
    }
}

/// Returns whether the pod selects the node's pool, or requests a device that the node has.
fn is_meant_for(cx: &Context<'_>, node: &Node) -> bool {
    let is_taint_key = |key: &str| node.spec.taints.iter().any(|taint| *taint.key == *key);
    let selects_pool = cx
        .selected_keys()
        .any(|key| node.label(key).is_some() && (!labels::is_generic(key) || is_taint_key(key)));
    let mut requested = cx.pod_info.resources.requests.scalar_resources.iter();
    selects_pool
        || requested.any(|(name, amount)| {
            *amount > 0
                && is_extended_resource_name(name)
                && node.status.allocatable.get(name).is_some_and(|it| !it.is_zero())
        })
}

pub(super) fn toleration(taint: &Taint) -> Toleration {
    Toleration {
        key: taint.key.clone(),
        operator: String::from(if taint.value.is_empty() { "Exists" } else { "Equal" }),
        value: taint.value.clone(),
        effect: taint.effect.as_str().to_owned(),
        toleration_seconds: None,
    }
}

fn removals(cx: &Context<'_>, nodes: &NodeSet, taint: &Taint) -> Vec<Change> {
    let nodes = nodes.names.iter().filter_map(|name| cx.node(name));
    let removal = |node: &Node| {
        let taint = node.spec.taints.iter().find(|it| it.key == taint.key)?.clone();
        Some(Change::RemoveTaint { node: node.name().clone(), taint })
    };
    nodes.filter_map(removal).collect()
}
