//! The changes that are never proposed, although they would get the pod a node.

use schedscope_api::autoscaling::Autoscaler;
use schedscope_api::label::HOSTNAME;
use schedscope_api::node_selector::RequiredNodeAffinity;
use schedscope_api::objects::{Node, Pod, Taint, TaintEffect};
use schedscope_api::{NamespacedName, Quantity};
use schedscope_scheduler::framework::resource::names::{CPU, EPHEMERAL_STORAGE, HUGEPAGES_PREFIX, MEMORY};

use super::context::{Context, is_owned_by};
use super::{labels, pools, requests, sidecars};
use crate::causes::Setting;
use crate::causes::{Cause, GateOwner, OutsideCause, TaintClass, is_virtual_node, known_taint};
use crate::evidence::Evidence;
use crate::fix::change::{Change, TemplateEdit};
use crate::whatif::has_host_data;

/// A request is never lowered below its value divided by this, unless its unit is wrong.
const MAX_REDUCTION: i64 = 4;

/// Returns whether a change may be proposed for the pod.
pub(super) fn permits(cx: &Context<'_>, change: &Change) -> bool {
    match change {
        Change::Template(edit) => permits_edit(cx, edit),
        Change::Uncordon(node) => cx.node(node).is_some_and(is_in_service),
        Change::LabelNode { node, key, .. } => {
            labels::is_user_defined(key)
                && cx.node(node).is_some_and(|node| node.label(key).is_none() && !pools::is_managed(cx, node))
        }
        Change::RemoveTaint { taint, .. } => match class_of(taint) {
            Some(TaintClass::ControlPlane) => !has_workers(cx),
            Some(_) => false,
            None => true,
        },
        Change::AddNodes { .. } if pools::has_own_pool(cx) => false,
        // cluster-autoscaler adds no node in a zone that it has no group for. Karpenter's pool can be widened instead.
        Change::AddNodes { like, labels, .. } => {
            let is_new_group = labels.iter().any(|(key, _)| labels::is_zone(key))
                && cx.pools.iter().all(|pool| pool.group.autoscaler == Autoscaler::ClusterAutoscaler);
            cx.node(like)
                .is_some_and(|node| can_use_copy(cx, node) && (is_new_group || !pools::is_managed(cx, node)))
        }
        // An autoscaler reverts any number but 0.
        Change::ScaleDown { workload, replicas: 1.. } if cx.cluster.autoscaler_of(workload).is_some() => {
            false
        }
        Change::ScaleDown { workload, replicas } if *workload == cx.workload => *replicas > 0,
        Change::ScaleDown { workload, .. } => &*workload.kind == "Deployment",
        Change::Evict(pod) => cx.objects().pods.get(pod).is_some_and(|pod| is_movable(cx, pod)),
        Change::Strategy(_)
        | Change::Pool(_)
        | Change::CreatePriorityClass { .. }
        | Change::ClaimClass { .. }
        | Change::ClearSelectedNode(_)
        | Change::RecreateClaim(_)
        | Change::RollBack { .. }
        | Change::ReplacePendingPods
        | Change::Restart
        | Change::Profile(_) => true,
    }
}

fn permits_edit(cx: &Context<'_>, edit: &TemplateEdit) -> bool {
    match edit {
        TemplateEdit::AddToleration(toleration) => {
            let key = toleration.key.clone();
            let value = toleration.value.clone();
            let taint = Taint { key, value, effect: TaintEffect::from(toleration.effect.clone()) };
            !taint.key.is_empty() && may_tolerate(cx, &taint)
        }
        TemplateEdit::CorrectNodeSelector { from, to } => keeps_fact((&from.0, &from.1), (&to.0, &to.1)),
        TemplateEdit::CorrectNodeAffinity { from, to } => {
            let is_kept =
                |new: &String| from.values.iter().any(|old| keeps_fact((&from.key, old), (&to.key, new)));
            to.values.iter().all(is_kept)
        }
        TemplateEdit::RemoveNodeSelector(key) => !cx.is_daemon() && !labels::is_fact(key),
        TemplateEdit::PreferNodeAffinity(it) => !cx.is_daemon() && !labels::is_fact(&it.key),
        TemplateEdit::SetRequest { container, resource, from, to } => {
            let working = container.as_ref().and_then(|name| requests::working_request(cx, resource, name));
            !container.as_ref().is_some_and(|name| sidecars::is_injected(cx, name))
                && (is_plausible(resource, *from, *to) || working == Some(*to))
                && !is_overridden(cx)
        }
        TemplateEdit::CorrectClaimName { from, to } => !labels::differ_in_numbers(from, to),
        TemplateEdit::RemoveGate(name) => match cx.diagnosis.cause() {
            Some(Cause::Outside(OutsideCause::Gated { gates })) => {
                gates.iter().any(|gate| *gate.name == **name && matches!(gate.owner, GateOwner::Unknown))
            }
            _ => false,
        },
        TemplateEdit::RestrictNodes(_)
        | TemplateEdit::RemoveResource(_)
        | TemplateEdit::RenameResource { .. }
        | TemplateEdit::SetPriorityClass(_)
        | TemplateEdit::PreferAntiAffinity(_)
        | TemplateEdit::PreferAffinity(_)
        | TemplateEdit::JoinPod { .. }
        | TemplateEdit::SpreadReplicas { .. }
        | TemplateEdit::RequireTerm(_)
        | TemplateEdit::AffinityNamespace { .. }
        | TemplateEdit::CorrectTopologyKey { .. }
        | TemplateEdit::Spread { .. }
        | TemplateEdit::RemoveSpread(_)
        | TemplateEdit::SetSchedulerName(_) => true,
    }
}

/// Returns whether admission has replaced the value that the template sets, as a VerticalPodAutoscaler does.
fn is_overridden(cx: &Context<'_>) -> bool {
    matches!(
        cx.diagnosis.evidence.first(),
        Some(Evidence::DiffersFromTemplate(_, Setting { value: Some(_), .. }))
    ) && !is_owned_by(cx.pod, &["Job"])
}

pub(super) fn class_of(taint: &Taint) -> Option<TaintClass> {
    known_taint(taint).map(|known| known.class)
}

pub(super) fn has_workers(cx: &Context<'_>) -> bool {
    cx.nodes().any(|node| !labels::is_control_plane(node))
}

/// Returns whether a pod may tolerate the taint. Taints that state what a node is require a pod that selects it.
pub(super) fn may_tolerate(cx: &Context<'_>, taint: &Taint) -> bool {
    match class_of(taint) {
        Some(class) if class.is_lifecycle() => false,
        Some(TaintClass::ControlPlane) => {
            let selection = RequiredNodeAffinity::of(cx.pod);
            let selects_only_those = cx.selected_keys().any(|key| !labels::is_generic(key))
                && cx.nodes().filter(|node| selection.matches(node)).all(labels::is_control_plane);
            !has_workers(cx) || selects_only_those || cx.selected_keys().any(labels::is_control_plane_role)
        }
        Some(TaintClass::Platform) => {
            let name = if taint.key.ends_with("arch") { "/arch" } else { "/os" };
            cx.selected_keys().any(|key| key.ends_with(name))
        }
        Some(TaintClass::Virtual) => {
            !cx.is_daemon() && cx.selected_keys().any(|key| !labels::is_generic(key))
        }
        _ => true,
    }
}

/// Returns whether the node is healthy and stays in the cluster, apart from a cordon.
pub(super) fn is_in_service(node: &Node) -> bool {
    let mut classes = node.spec.taints.iter().filter_map(class_of);
    node.metadata.deletion_timestamp.is_none()
        && !classes.any(|class| class.is_lifecycle() && class != TaintClass::Cordon)
}

/// Returns whether the selected label `from` may be replaced with `to`. A label that describes a node's hardware or
/// location may only have its spelling corrected, because the pod may depend on that property.
pub(super) fn keeps_fact(from: (&str, &str), to: (&str, &str)) -> bool {
    !(labels::is_fact(from.0) || labels::is_fact(to.0)) || labels::is_same_fact(to.0, from.1, to.1)
}

/// Returns whether a copy of the node could run the pod, which is not so if the pod is tied to the node itself.
fn can_use_copy(cx: &Context<'_>, node: &Node) -> bool {
    let objects = cx.objects();
    let volumes = cx.pod.claim_names().filter_map(|name| {
        let key = NamespacedName::new(cx.pod.metadata.namespace.clone(), name);
        let claim = objects.persistent_volume_claims.get(&key)?;
        objects.persistent_volumes.get(&NamespacedName::cluster(claim.spec.volume_name.clone()))
    });
    let has_local_volume = volumes
        .filter_map(|volume| volume.spec.node_affinity.as_ref()?.required.as_ref())
        .flat_map(|selector| &selector.node_selector_terms)
        .flat_map(|term| &term.match_expressions)
        .any(|it| it.key == HOSTNAME || it.values.iter().any(|value| **value == **node.name()));
    let is_pinned = cx.is_daemon() || has_local_volume || cx.selected_keys().any(|key| key == HOSTNAME);
    !is_pinned && !is_virtual_node(node)
}

/// Returns whether a running pod may be evicted so that its controller recreates it on another node.
pub(super) fn is_movable(cx: &Context<'_>, pod: &Pod) -> bool {
    let has = |key: &str, value: &str| pod.metadata.annotations.get(key).is_some_and(|it| **it == *value);
    let budgets = cx.objects().pod_disruption_budgets.covering(&pod.metadata.namespace, &pod.metadata.labels);
    is_owned_by(pod, &["ReplicaSet", "StatefulSet", "ReplicationController"])
        && !pod.is_terminating()
        && !pod.has_critical_priority()
        && !has("cluster-autoscaler.kubernetes.io/safe-to-evict", "false")
        && !has("karpenter.sh/do-not-disrupt", "true")
        && !cx.is_sibling(pod)
        && !has_host_data(pod)
        && budgets.iter().all(|budget| budget.status.disruptions_allowed > 0)
}

/// Returns whether a container that requests `from` could work with `to`.
fn is_plausible(resource: &str, from: Quantity, to: Quantity) -> bool {
    // The factors are those between `m` and no suffix, `M` or `Mi`, and between `Mi` and `Gi`.
    let (minimum, unit_factors): (Quantity, &[i64]) = match resource {
        CPU => (Quantity::from_milli(10), &[1000, 1_000_000_000, 1000 << 20]),
        MEMORY | EPHEMERAL_STORAGE => (Quantity::from_value(32 << 20), &[1024]),
        _ if resource.starts_with(HUGEPAGES_PREFIX) => return false,
        _ => (Quantity::from_value(1), &[]),
    };
    let times = |factor: i64| to.multiplied(Quantity::from_value(factor));
    let is_other_unit = unit_factors.iter().any(|factor| times(*factor) == from);
    to >= minimum && (is_other_unit || times(MAX_REDUCTION) >= from)
}
