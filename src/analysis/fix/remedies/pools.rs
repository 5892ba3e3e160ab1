//! Remedies for a pod that depends on an autoscaler: to wait, or to change what keeps a pool from adding a node.

use std::sync::Arc;

use schedscope_api::Quantity;
use schedscope_api::autoscaling::{Autoscaler, Fault, NodeGroup, STATUS_CONFIG_MAP};
use schedscope_api::objects::{Node, Pod, ResourceList, Taint};
use schedscope_api::quantity::Format;
use schedscope_api::shell::ShellCommand;
use schedscope_sandbox::job::JobHandle;
use schedscope_scheduler::framework::resource::is_extended_resource_name;

use super::advice::Advice;
use super::context::{Context, Situation};
use super::next_step::Actor::{Administrator, Controller, Owner};
use super::next_step::{NextStep, describe, get, step};
use super::proposal::{Proposal, Remedies};
use super::{labels, taints};
use crate::autoscaling::{
    Arrival, Estimator, LabelConflict, MAX_PODS, Pool, PoolAnswer, PoolReason, ScaleUp, unschedulable_pods,
};
use crate::causes::Cause;
use crate::fix::change::{Change, Risk, TemplateEdit};
use crate::fix::pool_edit::{NODE_POOLS, PoolEdit, PoolSetting};

/// Maximum number of pools for which changes are proposed.
const MAX_POOLS: usize = 4;
const JOIN_FAILURE: &str = "The instance has not joined the cluster. Check its role's access to the cluster, its route to the API server, \
    its image and its user data.";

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
        proposal.into_iter().for_each(|it| out.add(it));
    }
}

fn edit(pool: &Pool, risk: Risk, setting: PoolSetting) -> Proposal {
    Proposal::new(risk, [Change::Pool(PoolEdit { pool: pool.group.id(), setting })])
}

/// The autoscaler uses new room for any Pending pod, so the limits have to suffice for all that the pool can take.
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
        limits.extend((needed > *limit).then(|| (resource.clone(), rounded_up(needed))));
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
    let (key, value) = (&required.key, required.values.first()?);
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

/// The pool has the labels that the pod selects, since those are checked before its taints.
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

/// Returns what to do about the best answer of any pool.
pub(super) fn next_step(situation: &Situation<'_>, answer: &PoolAnswer) -> NextStep {
    let (pool, autoscaler) = (&answer.pool, answer.pool.autoscaler);
    let events = describe("pod", &situation.pod.key());
    let is_empty =
        !pool.name.is_empty() && situation.diagnosis.pool_nodes.get(pool).is_some_and(Vec::is_empty);
    let details = match autoscaler {
        Autoscaler::Karpenter if pool.name.is_empty() => get(NODE_POOLS),
        Autoscaler::Karpenter => ShellCommand::kubectl("describe").arg(NODE_POOLS).name(&pool.name),
        Autoscaler::ClusterAutoscaler => get("configmaps")
            .switch("-A")
            .flag("--field-selector", &format!("metadata.name={STATUS_CONFIG_MAP}"))
            .flag("-o", "yaml"),
    };
    let fallback =
        |action: String| NextStep { is_fallback: true, ..step(Administrator, details.clone(), action) };
    let found = match &answer.reason {
        PoolReason::Requested(_) => step(
            Controller,
            events,
            format!("{autoscaler} is adding a node. No change is needed unless it fails to join."),
        ),
        PoolReason::Fits => step(
            Controller,
            events,
            format!("{autoscaler} can add a node. If it does not, the pod's Events show why."),
        ),
        PoolReason::Overdue(_)
        | PoolReason::AutoscalerDown
        | PoolReason::Stale(_)
        | PoolReason::Fault(Fault::NoStatus) => {
            step(Administrator, details, format!("Check that {autoscaler} runs, and read its log."))
        }
        PoolReason::Stuck(claim, condition) => {
            let action = match condition.type_.as_str() {
                "Launched" => "Resolve the cloud's error, such as a missing permission or quota.",
                "Registered" => JOIN_FAILURE,
                _ => {
                    "Repair the component that the condition names, such as the owner of a startup taint or a device plugin. Karpenter waits for this node indefinitely."
                }
            };
            step(
                Administrator,
                ShellCommand::kubectl("describe").arg("nodeclaims.karpenter.sh").name(claim),
                action,
            )
        }
        PoolReason::Fault(Fault::NodesFail(_)) => step(Administrator, details, JOIN_FAILURE),
        PoolReason::NominationRejected(node, _) => step(
            Administrator,
            ShellCommand::kubectl("describe").object("node", node),
            format!(
                "Remove what keeps the pod off {node}. Karpenter adds no node while it expects the pod there."
            ),
        ),
        PoolReason::Fault(Fault::Backoff { .. }) => step(
            Administrator,
            details,
            "Resolve the cloud's error, such as an exceeded quota or a full subnet. If it lacks instances, add a group with another type or zone. The autoscaler retries by itself.",
        ),
        PoolReason::Fault(Fault::NoInstanceTypes) => step(
            Administrator,
            details,
            format!(
                "Look for requirements of {pool} that exclude each other, and allow more instance types or zones."
            ),
        ),
        PoolReason::Fault(Fault::Unhealthy) => {
            step(Administrator, get("nodes"), "Find out why these nodes are not ready, and repair them.")
        }
        PoolReason::Refused(text) if is_empty && text.starts_with("NotTriggerScaleUp") => step(
            Administrator,
            events,
            "The autoscaler knows an empty group only from the cloud's template. If a real node would suit the pod, declare its labels and resources there, such as with the tags k8s.io/cluster-autoscaler/node-template/ on AWS.",
        ),
        PoolReason::Refused(text) if text.contains("resources") => step(
            Administrator,
            events,
            format!(
                "Allow more or larger instance types in {pool}, or lower the requests. Karpenter adds the DaemonSets, and may estimate less memory than a real node has."
            ),
        ),
        PoolReason::Refused(_) => step(
            Administrator,
            events,
            format!(
                "Change the pool or the pod as the Event of {autoscaler} indicates. If the cloud lacks capacity or quota, allow more instance types or zones."
            ),
        ),
        PoolReason::Fault(Fault::NotInInput | Fault::Invalid(_))
        | PoolReason::NoExample
        | PoolReason::NoTemplate
        | PoolReason::Devices
        | PoolReason::NotSimulated
        | PoolReason::ZoneFailed => step(
            Administrator,
            events,
            format!("Before any change, check in the pod's Events whether {autoscaler} adds a node."),
        ),
        PoolReason::Expendable => {
            step(Owner, events, "If the pod should cause a scale-up, give it a priority of at least -10.")
        }
        PoolReason::SelectsByName | PoolReason::Misread(_) => {
            step(Owner, events, "Select nodes only by labels that a NodePool offers.")
        }
        PoolReason::TooSmall { resource, .. } => step(
            Administrator,
            details,
            format!("To keep the request, provide a pool whose instance types have more {resource}."),
        ),
        PoolReason::Limit { .. } | PoolReason::MaxSize(_) | PoolReason::Fault(Fault::Static) => {
            fallback(format!("Allow {pool} more nodes."))
        }
        PoolReason::Fault(Fault::NotReady(_)) => {
            fallback(format!("Correct what the conditions of {pool} report."))
        }
        PoolReason::Fault(Fault::Deleted)
        | PoolReason::Label(_)
        | PoolReason::Taint(_)
        | PoolReason::Rejected(_)
        | PoolReason::TypeExcluded(..)
        | PoolReason::MinValues(..) => {
            fallback("Change or create a pool so that its nodes meet the pod's requirements.".to_owned())
        }
    };
    NextStep { code: answer.reason.code(), ..found }
}
