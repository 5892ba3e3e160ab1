//! Next steps for a Pending pod, derived from whether and why an autoscaled pool adds a node for it.
//!
//! A limit, a label or a taint of a pool has no instruction, because the search for fixes tries to change it.

use schedscope_api::autoscaling::{Autoscaler, Fault, GroupId, STATUS_CONFIG_MAP};
use schedscope_api::shell::ShellCommand;

use super::commands::{describe, describe_node, get, logs};
use super::context::Context;
use crate::autoscaling::{NO_CAPACITY, NODE_POOLS, PoolAnswer, PoolReason, autoscaler_pods};
use crate::evidence::has_sign_of_device;
use crate::instruction::{Instruction, NextStep};

/// The labels with which charts name the pods of an application.
const NAME_LABELS: [&str; 3] = ["app.kubernetes.io/name", "app", "k8s-app"];
const JOIN_FAILURE: &str = "The instance has not joined the cluster. Check its boot log, its image, its user data, its \
                            role's access to the cluster and its route to the API server.";

/// Returns the step for the best answer of any pool.
pub(crate) fn for_pool(cx: Context<'_>, answer: &PoolAnswer) -> NextStep {
    NextStep { code: answer.reason.code(), action: instruction(cx, answer), command: command(cx, answer) }
}

fn instruction(cx: Context<'_>, answer: &PoolAnswer) -> Option<Instruction> {
    let pool = &answer.pool;
    let autoscaler = pool.autoscaler;

    Some(match &answer.reason {
        PoolReason::Requested(_) => Instruction::wait("No change is needed unless the node fails to join."),
        PoolReason::Fits => {
            Instruction::wait(format!("If {autoscaler} adds no node, the pod's Events show why."))
        }
        PoolReason::Overdue(_) | PoolReason::AutoscalerDown | PoolReason::Stale(_) => {
            check_autoscaler(autoscaler)
        }
        PoolReason::Stuck(_, condition) => Instruction::administrator(match condition.type_.as_str() {
            "Launched" => "Resolve the cloud's error, such as a missing permission or quota.",
            "Registered" => JOIN_FAILURE,
            _ => {
                "Repair the component that the condition names, such as the owner of a startup taint or a device \
                 plugin. Karpenter waits for this node indefinitely."
            }
        }),
        PoolReason::NotRegistered { .. } => Instruction::administrator(JOIN_FAILURE),
        PoolReason::NominationRejected(node, _) => Instruction::administrator(format!(
            "Remove what keeps the pod off {node}. Karpenter adds no node while it expects the pod there."
        )),
        PoolReason::Fault(fault) => return for_fault(pool, fault),
        PoolReason::Refused(text) => return for_refusal(cx, pool, text),
        PoolReason::Expendable => {
            Instruction::owner("If the pod should cause a scale-up, give it a priority of at least -10.")
        }
        PoolReason::SelectsByName => Instruction::owner(
            "Select nodes by a custom label of their pool, and not by their name or kubernetes.io/hostname.",
        ),
        PoolReason::Misread(_) => Instruction::owner("Select nodes only by labels that a NodePool offers."),
        // The pool's template is a copy of a node on which the device is not advertised yet.
        PoolReason::TooSmall { resource, available, .. }
            if available.is_zero() && has_sign_of_device(cx.cluster, resource) =>
        {
            return None;
        }
        PoolReason::TooSmall { resource, .. } => Instruction::administrator(format!(
            "To keep the request, provide a pool whose instance types have more {resource}."
        )),
        _ if !answer.is_informative() => unknown_pool(autoscaler),
        _ => return None,
    })
}

fn for_fault(pool: &GroupId, fault: &Fault) -> Option<Instruction> {
    Some(match fault {
        Fault::NotInInput | Fault::Invalid(_) => unknown_pool(pool.autoscaler),
        Fault::NoStatus => check_autoscaler(pool.autoscaler),
        Fault::NodesFail(_) => Instruction::administrator(JOIN_FAILURE),
        Fault::Backoff { .. } => Instruction::administrator(
            "Resolve the cloud's error, such as an exceeded quota or a full subnet. If it lacks instances, add a group \
             with another type or zone. The autoscaler retries by itself.",
        ),
        Fault::NoInstanceTypes => Instruction::administrator(format!(
            "Look for requirements of {pool} that exclude each other, and allow more instance types or zones."
        )),
        Fault::Unhealthy => Instruction::administrator("Repair or remove the nodes that are not ready."),
        Fault::Static => Instruction::administrator(format!("Raise the replicas of {pool}.")),
        Fault::NotReady(_) | Fault::Deleted => return None,
    })
}

/// Returns what to do about a refusal that nothing else in the input explains. `text` starts with the Event's reason.
fn for_refusal(cx: Context<'_>, pool: &GroupId, text: &str) -> Option<Instruction> {
    let group = cx.cluster.inventory.autoscaling.groups.get(pool);
    let is_empty = group.is_some_and(|it| it.status.n_registered == 0) && !pool.name.is_empty();

    let action = if text.starts_with("NotTriggerScaleUp") && is_empty {
        "The autoscaler knows an empty group only from the cloud's template. If a real node would suit the pod, \
         declare its labels and resources there, such as with the tags k8s.io/cluster-autoscaler/node-template/ on AWS."
            .to_owned()
    } else if text.contains("resources") {
        format!(
            "Allow more or larger instance types in {pool}, or lower the requests. Karpenter adds the DaemonSets, and \
             may estimate less memory than a real node has."
        )
    } else {
        return None;
    };

    Some(Instruction::administrator(action))
}

fn check_autoscaler(autoscaler: Autoscaler) -> Instruction {
    Instruction::administrator(format!("Check that {autoscaler} runs, and read its log."))
}

fn unknown_pool(autoscaler: Autoscaler) -> Instruction {
    Instruction::administrator(format!(
        "Before any change, check in the pod's Events whether {autoscaler} adds a node."
    ))
}

fn command(cx: Context<'_>, answer: &PoolAnswer) -> ShellCommand {
    match &answer.reason {
        PoolReason::Stuck(claim, _) => {
            ShellCommand::kubectl("describe").arg("nodeclaims.karpenter.sh").name(claim)
        }
        PoolReason::NominationRejected(node, _) => describe_node(node),
        PoolReason::Fault(Fault::Unhealthy) => get("nodes"),
        PoolReason::Overdue(_)
        | PoolReason::AutoscalerDown
        | PoolReason::Stale(_)
        | PoolReason::Fault(Fault::NoStatus) => {
            autoscaler_log(cx, answer.pool.autoscaler).unwrap_or_else(|| describe_pool(&answer.pool))
        }
        // The Event is on a NodeClaim that Karpenter has deleted.
        PoolReason::Refused(reason) if **reason == *NO_CAPACITY => {
            get("events").switch("-A").flag("--field-selector", &format!("reason={NO_CAPACITY}"))
        }
        PoolReason::Requested(_)
        | PoolReason::Fits
        | PoolReason::Refused(_)
        | PoolReason::Expendable
        | PoolReason::SelectsByName
        | PoolReason::Misread(_) => describe("pod", cx.key),
        _ if !answer.is_informative() => describe("pod", cx.key),
        _ => describe_pool(&answer.pool),
    }
}

/// Returns the command for the log of an autoscaler, or for its pod if that has not started.
fn autoscaler_log(cx: Context<'_>, autoscaler: Autoscaler) -> Option<ShellCommand> {
    let pods = autoscaler_pods(cx.cluster.objects(), autoscaler);
    let Some(pod) = pods.iter().find(|it| it.status.phase == "Running") else {
        return Some(describe("pod", &pods.first()?.key()));
    };

    // Only the leader logs its decisions, and any replica may be that.
    let label = NAME_LABELS.iter().find_map(|key| pod.metadata.labels.get_key_value(*key));
    Some(match label {
        Some((key, value)) if pods.len() > 1 => ShellCommand::kubectl("logs")
            .flag("-l", &format!("{key}={value}"))
            .namespace(&pod.metadata.namespace)
            .flag("--tail", "200"),
        _ => logs(&pod.key()),
    })
}

fn describe_pool(pool: &GroupId) -> ShellCommand {
    match pool.autoscaler {
        Autoscaler::Karpenter if pool.name.is_empty() => get(NODE_POOLS),
        Autoscaler::Karpenter => ShellCommand::kubectl("describe").arg(NODE_POOLS).name(&pool.name),
        Autoscaler::ClusterAutoscaler => get("configmaps")
            .switch("-A")
            .flag("--field-selector", &format!("metadata.name={STATUS_CONFIG_MAP}"))
            .flag("-o", "yaml"),
    }
}
