//! What follows from the evidence of a diagnosis. It looks further than the cause, so it takes precedence over it.

use schedscope_api::NamespacedName;
use schedscope_api::objects::Pod;
use schedscope_api::shell::ShellCommand;

use super::commands::{describe, get, logs};
use super::context::Context;
use super::{causes, cycles, resizes};
use crate::causes::{Cause, OutsideCause};
use crate::evidence::{
    EarlierRevision, Evidence, Exclusion, Need, NodePlatform, Provider, has_sign_of_device,
};
use crate::instruction::{Instruction, NextStep};

/// Returns the step for a cause, if other evidence shows where that cause comes from.
pub(super) fn for_cause(cx: Context<'_>, cause: &Cause) -> Option<NextStep> {
    let need = Need::of(cx.cluster, cx.pod, cause);
    let cycle =
        cx.evidence.iter().find_map(|it| if let Evidence::Cycle(cycle) = it { Some(cycle) } else { None });
    if let Some(cycle) = cycle
        && need.is_some()
    {
        let (action, command) = cycles::break_cycle(cycle)?;
        return Some(NextStep { code: cause.code(), action: Some(action), command });
    }

    let mut evidence = cx.evidence.iter().enumerate();
    let (action, command) = evidence.find_map(|(position, evidence)| match evidence {
        Evidence::Provider(of, provider) if need.as_ref() == Some(of) => {
            let has_instruction = matches!(of, Need::Volume(_)) && causes::step(cx, cause).action.is_some();
            let rest = Context { evidence: &cx.evidence[position + 1..], ..cx };
            for_provider(rest, of, provider, has_instruction)
        }
        Evidence::StuckTerminating(pod, stuck) => {
            let step = causes::step(cx.of_other(pod), &Cause::Outside(stuck.clone()));
            Some((step.action?, step.command))
        }
        Evidence::NodePlatform(NodePlatform { platform, alternative, .. }) => {
            let text = match alternative {
                Some(label) => format!("Set the nodeSelector {label}, or build the image for {platform}."),
                None => format!("Build the image for {platform}. The cluster has no node of another platform."),
            };
            Some((Instruction::owner(text), describe("pod", cx.key)))
        }
        // A pod with a controller gets this as a verified fix.
        Evidence::VolumeHolder(holder) if cx.pod?.metadata.controller().is_none() => {
            let text = format!("Recreate the pod with a required pod affinity to {} on its node.", holder.pod.name);
            Some((Instruction::owner(text), describe("pod", &holder.pod)))
        }
        Evidence::ClaimElsewhere(namespace) if matches!(cause, Cause::Claim { .. }) => {
            let text = format!(
                "If that claim was meant, run the workload in {namespace}. A new claim in the pod's namespace starts \
                 without its data."
            );
            Some((Instruction::owner(text), get("persistentvolumeclaims").switch("-A")))
        }
        Evidence::BypassedBinding(claim) => {
            let text = "Replace nodeName with a nodeSelector for kubernetes.io/hostname, and recreate the pod.";
            Some((Instruction::owner(text), describe("persistentvolumeclaim", claim)))
        }
        // The limit is also the size of the pod's volumes in memory, so any error of its start can follow from it.
        Evidence::TinyRequest(request) if cx.pod?.is_assigned() && cause.may_fail_for_memory() => {
            let text = format!("Correct the memory request and limit of the container {}{}.", request.container, request.meant().map(|it| format!(" to {it}")).unwrap_or_default());
            Some((Instruction::owner(text), describe("pod", cx.key)))
        }
        Evidence::ClaimListedTwice(claim) => {
            let text = format!("Keep one volume for {claim}, and refer to it from all of its volumeMounts.");
            Some((Instruction::owner(text), describe("pod", cx.key)))
        }
        _ => None,
    })?;

    Some(NextStep { code: cause.code(), action: Some(action), command })
}

/// Returns the step for evidence about the pod's own workload. `root` is the pod's root cause.
pub(super) fn for_workload(cx: Context<'_>, root: &Cause, evidence: &Evidence) -> Option<NextStep> {
    let NamespacedName { namespace, name } = cx.key;

    let (text, command) = match evidence {
        // For a pod without a node, the simulation shows whether the new template helps.
        Evidence::OldRevision { .. } | Evidence::DiffersFromTemplate(..)
            if is_kept_by_stateful_set(cx.pod?) =>
        {
            (
                format!(
                    "If the template is already corrected, delete the pod {name}. The StatefulSet then recreates it from \
                 the template."
                ),
                get("controllerrevisions").namespace(namespace),
            )
        }
        Evidence::DiffersFromSibling(..) if evidence.is_operators_exception(cx.cluster, cx.pod?) => {
            let owner = cx.cluster.replica_owner(cx.pod?);
            (
                format!(
                    "Check what {owner} specifies for this replica. If that is correct, delete the pod {name}, so that its operator recreates it."
                ),
                describe(&owner.kind, &owner.key),
            )
        }
        // A Deployment whose ReplicaSets are in the input gets this as a verified fix.
        Evidence::DiffersFromSibling(sibling, _)
            if EarlierRevision::find(cx.cluster, cx.pod?, root).is_none() =>
        {
            let workload = cx.cluster.replica_owner(cx.pod?);
            let other = cx.cluster.objects().pods.get(sibling)?;
            if !has_earlier_revision(other, cx.pod?) {
                return None;
            }

            let then = if &*workload.kind == "StatefulSet" { ", and then delete this pod" } else { "" };
            let history = ShellCommand::kubectl("rollout").arg("history");
            (
                format!(
                    "Find the revision of {} in the history, and return to it with kubectl rollout undo --to-revision{then}.",
                    sibling.name
                ),
                history.object(&workload.kind, &workload.key.name).namespace(namespace),
            )
        }
        Evidence::ResizeReservation(reservation) => {
            let action = resizes::for_reservation(cx.cluster.objects().pods.get(&reservation.pod)?);
            let command = describe("pod", &reservation.pod);
            return Some(NextStep { code: root.code(), action: Some(action), command });
        }
        Evidence::Scaled(_, autoscaler) => (
            format!(
                "To run fewer replicas, change the limits or the metrics of {}, which reverts kubectl scale.",
                autoscaler.name
            ),
            describe(
                "horizontalpodautoscaler",
                &NamespacedName::new(namespace.clone(), autoscaler.name.clone()),
            ),
        ),
        _ => return None,
    };

    Some(NextStep { code: root.code(), action: Some(Instruction::owner(text)), command })
}

/// Returns whether a pod has a node and belongs to a StatefulSet, which does not replace it while it is not ready.
fn is_kept_by_stateful_set(pod: &Pod) -> bool {
    pod.is_assigned() && pod.metadata.controller().is_some_and(|owner| owner.kind == "StatefulSet")
}

/// Returns whether `other` is older than `pod`, and has another revision of a Deployment, StatefulSet or DaemonSet.
fn has_earlier_revision(other: &Pod, pod: &Pod) -> bool {
    let revision = |pod: &Pod| {
        let mut labels = ["pod-template-hash", "controller-revision-hash"].into_iter();
        labels.find_map(|key| pod.metadata.labels.get(key)).cloned()
    };

    revision(other) != revision(pod) && other.metadata.creation_timestamp < pod.metadata.creation_timestamp
}

/// Returns the instruction and the command for the state of a provider, or `None` if the step for the cause itself is
/// more specific. `cx` has the remaining evidence of the chain, after that about this provider. `has_instruction` is
/// whether an error that the provider has reported already leads to an instruction.
fn for_provider(
    cx: Context<'_>,
    need: &Need,
    provider: &Provider,
    has_instruction: bool,
) -> Option<(Instruction, ShellCommand)> {
    let all_logs = |pod| logs(pod).switch("--all-containers");

    let (text, command) = match provider {
        _ if matches!(need, Need::Resource(it) if !has_sign_of_device(cx.cluster, it)) => return None,
        // An error that is not recognized leaves the provisioner's log.
        Provider::Ready(_) if has_instruction => return None,

        Provider::Unneeded => {
            let text = "The controller creates the pods at its next attempt, after a backoff.";
            return Some((Instruction::wait(text), get("events").namespace(&cx.key.namespace)));
        }
        Provider::WorkloadsUnread => (
            format!("Look for a workload that {need} and lacks its pods. If there is none, install one."),
            get("daemonsets,deployments").switch("-A"),
        ),
        Provider::Absent => (installation(need)?, get("daemonsets,deployments").switch("-A")),
        Provider::Replaced { plugin, by } => (
            format!(
                "If {plugin} was uninstalled, move its CNI configuration out of /etc/cni/net.d on the node, and \
                 restart the container runtime, which uses the first file there."
            ),
            describe("pod", by),
        ),
        Provider::WithoutPod(workload, exclusion) => {
            let text = match exclusion {
                Some(Exclusion::Taint(_, taint)) => {
                    format!("Add a toleration for {} to {workload}.", taint.key)
                }
                Some(Exclusion::Requirement(node, it)) => {
                    format!("Correct the label {} of {node}, or what {workload} selects.", it.key)
                }
                None => format!("Find out why {workload} has no pod."),
            };
            (text, describe(&workload.kind, &workload.key))
        }
        Provider::Pending(pod, cause) => return Some(for_blocked(cx, pod, cause)),
        Provider::NotCreated(workload, failure) => {
            let cause = Cause::Outside(OutsideCause::NotCreated(failure.clone()));
            return Some(for_blocked(cx, &workload.key, &cause));
        }
        Provider::Unready(pod, _) => {
            (format!("Fix {pod} first: read its log, with --previous if it restarts."), all_logs(pod))
        }
        Provider::Ready(pod) => (format!("Read the log of {pod}, and {}.", check_of(need)), all_logs(pod)),
    };

    Some((Instruction::administrator(text), command))
}

/// Returns the instruction and the command at the end of the chain that starts with a provider that cannot start.
fn for_blocked(cx: Context<'_>, provider: &NamespacedName, cause: &Cause) -> (Instruction, ShellCommand) {
    let n_links = cx.evidence.iter().take_while(|it| matches!(it, Evidence::Provider(..))).count();
    let own = Context { evidence: &cx.evidence[..n_links], ..cx.of_other(provider) };

    if let Some(NextStep { action: Some(action), command, .. }) =
        for_cause(own, cause.blocker().unwrap_or(cause))
    {
        return (action, command);
    }

    let NextStep { action, command, .. } = causes::step(own, cause);
    let how = action.map_or_else(|| "Run schedscope fix for it.".to_owned(), |it| it.text);
    (Instruction::administrator(format!("Fix {provider} first. {how}")), command)
}

/// Returns what to check if the provider of a need is ready, and the need is still not met.
const fn check_of(need: &Need) -> &'static str {
    match need {
        Need::Network => {
            "check its configuration in /etc/cni/net.d on the node. If that is right, restart that pod, and then the \
             container runtime"
        }
        Need::Taint(_) => "check its permissions, and that it is configured for this node and this taint",
        Need::Volume(_) => "check its permissions and the parameters of the StorageClass",
        Need::Mount(_) => "check that it registers in the directory that the kubelet uses",
        Need::Resource(_) => "check that the node has the device, its driver and a container runtime for it",
        Need::Webhook(_) => "check its certificate, and that the API server can reach its port",
        Need::Neighbor(_) => "check its labels",
    }
}

fn installation(need: &Need) -> Option<String> {
    Some(match need {
        Need::Network => "Install a network plugin, unless your distribution has one built in.".to_owned(),
        Need::Taint(key) => format!(
            "Install the component that removes {key}, or check it if it runs outside the cluster. If the nodes do \
             not need it, remove the setting that adds the taint."
        ),
        Need::Volume(name) => {
            format!("Install the provisioner {name}, or use a StorageClass whose provisioner runs.")
        }
        Need::Webhook(webhook) => {
            format!(
                "If the webhook was uninstalled, remove {}. Otherwise deploy it again.",
                cycles::configuration(webhook)
            )
        }
        // The cause has the same instruction.
        Need::Resource(_) | Need::Mount(_) | Need::Neighbor(_) => return None,
    })
}
