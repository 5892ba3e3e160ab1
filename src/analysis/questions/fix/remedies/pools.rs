//! Remedies for a pod that depends on an autoscaler: changes of what keeps a pool from adding a node.

use std::sync::Arc;

use schedscope_api::Quantity;
use schedscope_api::autoscaling::{Autoscaler, Fault, NodeGroup};
use schedscope_api::objects::{Node, Pod, ResourceList, Taint};
use schedscope_api::quantity::Format;
use schedscope_sandbox::job::JobHandle;
use schedscope_scheduler::framework::resource::is_extended_resource_name;

use super::advice::Advice;
use super::context::Context;
use super::proposal::{Proposal, Remedies};
use super::{labels, taints};
use crate::autoscaling::{
    Arrival, Estimator, LabelConflict, MAX_PODS, Pool, PoolAnswer, PoolReason, ScaleUp, unschedulable_pods,
};
use crate::causes::Cause;
use crate::fix::change::{Change, Risk, TemplateEdit};
use crate::fix::pool_edit::{PoolEdit, PoolSetting};

/// Maximum number of pools for which changes are proposed.
const MAX_POOLS: usize = 4;

/// Returns whether an autoscaler may manage a node, and so would remove a copy of it or replace it without its changes.
pub(super) fn is_managed(cx: &Context<'_>, node: &Node) -> bool {
    cx.pools.iter().any(|pool| pool.has_member(node.name()) || pool.has_unknown_members())
}

/// Returns whether a pool has the labels and taints for the pod, whether or not it can grow.
pub(super) fn has_own_pool(cx: &Context<'_>) -> bool {
    cx.diagnosis.pools.iter().any(|it| !it.reason.is_mismatch() && it.reason != PoolReason::NoTemplate)
}

pub(super) fn propose(cx: &Context<'_>, out: &mut Remedies) {
    let answers = &cx.diagnosis.pools;
    // A pool that is meant for other pods is changed only if no pool is meant for this one.
    for answer in answers.iter().filter(|it| !(has_own_pool(cx) && it.reason.is_mismatch())).take(MAX_POOLS) {
        let Some(pool) = cx.pools.iter().find(|it| it.group.id() == answer.pool) else { continue };
        let proposal = match &answer.reason {
            PoolReason::Limit { .. } | PoolReason::MaxSize(_) => raise_limits(cx, pool),
            PoolReason::Label(conflict) => offer_label(cx, pool, conflict),
            PoolReason::Taint(taint) if answer.arrival == Arrival::CannotCome => Some(tolerate(cx, taint)),
            PoolReason::Fault(Fault::NotReady(condition)) => {
                let class =
                    (condition.type_ == "NodeClassReady").then(|| pool.group.spec.rules.node_class.clone());
                Some(edit(pool, Risk::Low, PoolSetting::Ready(class)))
            }
            _ => None,
        };
        if let Some(proposal) = proposal {
            out.add(proposal);
        }
    }
}

fn edit(pool: &Pool, risk: Risk, setting: PoolSetting) -> Proposal {
    Proposal::new(risk, [Change::Pool(PoolEdit { pool: pool.group.id(), setting })])
}

/// Proposes higher limits for a pool. The autoscaler adds nodes for any Pending pod, so the new limits must suffice for
/// all Pending pods that the pool can run.
fn raise_limits(cx: &Context<'_>, pool: &Pool) -> Option<Proposal> {
    let id = pool.group.id();
    let mut estimator = Estimator::new(cx.cluster).without_limits(&id);
    let mut pods = unschedulable_pods(cx.cluster.scheduler);
    pods.retain(|pod| pod.uid() != cx.pod.uid());
    pods.insert(0, Arc::clone(cx.pod));
    pods.truncate(MAX_PODS);

    let review = |_: &Pod, answer: PoolAnswer| {
        let is_used = answer.pool == id && matches!(answer.reason, PoolReason::Fits | PoolReason::NoExample);
        PoolAnswer { arrival: if is_used { Arrival::CanCome } else { Arrival::Unknown }, ..answer }
    };
    let plan = ScaleUp::plan(&mut estimator, &pods, &review, &JobHandle::default()).ok()?;
    let is_made_up = plan.nodes.first()?.answer.reason == PoolReason::NoExample;

    let grown = &estimator.pools().iter().find(|it| it.group.id() == id)?.group.status;
    let NodeGroup { spec, status, .. } = &pool.group;
    let mut limits = ResourceList::new();
    for (resource, limit) in &spec.rules.limits {
        let [before, mut needed] =
            [status, grown].map(|it| it.usage.get(resource).copied().unwrap_or_default());
        // A made-up node is no larger than its pods, and instance sizes usually double.
        if is_made_up {
            needed += needed - before;
        }
        if needed > *limit {
            limits.insert(resource.clone(), rounded_up(needed));
        }
    }
    let max = Some(grown.target_size).filter(|size| *size > spec.max);

    // A limit of 0 turns a pool off on purpose, and no instance may be as large as a made-up node.
    let is_off = spec.max == 0 || spec.rules.limits.values().any(|it| it.is_zero());
    let risk = if is_off || is_made_up { Risk::Medium } else { Risk::Low };
    (!limits.is_empty() || max.is_some())
        .then(|| edit(pool, risk, PoolSetting::Limits(limits, max)).with_notes([Advice::LimitCapsCost]))
}

/// Rounds a number of bytes up to whole gibibytes, and any other amount to a whole number.
fn rounded_up(amount: Quantity) -> Quantity {
    let unit: i64 = if amount.value() >= 1 << 20 { 1 << 30 } else { 1 };
    let format = if unit > 1 { Format::BinarySi } else { Format::DecimalSi };
    Quantity::from_value(amount.value().saturating_add(unit - 1) / unit * unit).with_format(format)
}

fn offer_label(cx: &Context<'_>, pool: &Pool, conflict: &LabelConflict) -> Option<Proposal> {
    let required = conflict.required.iter().find(|it| it.operator == "In")?;
    let key = &required.key;
    let value = required.values.first()?;

    let mismatch = match cx.diagnosis.cause() {
        Some(Cause::NodeSelector(it)) => Some(it),
        _ => None,
    };
    // A label that some nodes have selects those, unless it states a fact. One with a typo is corrected in the pod.
    let is_meant = labels::is_fact(key) || mismatch.is_some_and(|it| it.suggestion.is_none());
    if pool.group.autoscaler != Autoscaler::Karpenter || !is_meant {
        return None;
    }

    match conflict.offered.as_slice() {
        [] if labels::is_user_defined(key) => {
            let has_nodes = !pool.members.is_empty();
            let setting = PoolSetting::Label(key.as_str().into(), value.as_str().into());
            let risk = if has_nodes { Risk::Medium } else { Risk::Low };
            Some(edit(pool, risk, setting).with_notes(has_nodes.then_some(Advice::NodesDrift)))
        }
        [offered] if offered.operator == "In" => {
            let index = pool.group.spec.rules.requirements.iter().position(|it| it == offered)?;
            let risk = match key.rsplit('/').next() {
                // A zone that only the pod names may not exist.
                Some("zone") if conflict.claim.is_some() || mismatch.is_none() => Risk::Low,
                // The image is that of the node class.
                Some("os") => return None,
                Some("arch") => Risk::High,
                _ => Risk::Medium,
            };
            let setting = PoolSetting::Value { index, key: offered.key.clone(), value: value.clone() };
            Some(edit(pool, risk, setting).with_notes([Advice::SharedPool]))
        }
        _ => None,
    }
}

/// Proposes a toleration for a pool's taint. The pool is known to have the labels that the pod selects, because labels
/// are checked before taints.
fn tolerate(cx: &Context<'_>, taint: &Taint) -> Proposal {
    let edit = TemplateEdit::AddToleration(taints::toleration(taint));
    let mut devices = cx.pod_info.resources.requests.scalar_resources.keys();
    if cx.selected_keys().any(|key| !labels::is_generic(key))
        || devices.any(|name| is_extended_resource_name(name))
    {
        Proposal::edit(Risk::Low, edit)
    } else {
        Proposal::edit(Risk::High, edit).with_notes([Advice::ReservedNodes(taint.key.clone())])
    }
}
