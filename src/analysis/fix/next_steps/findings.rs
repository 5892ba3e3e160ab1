//! What follows from the findings of a diagnosis. They look further than the cause, so they take precedence over it.

use schedscope_api::NamespacedName;
use schedscope_api::shell::ShellCommand;

use super::commands::{describe, get, logs};
use super::evidence::Evidence;
use super::next_step::{Instruction, NextStep};
use super::{causes, claims};
use crate::causes::Cause;
use crate::observed::{Exclusion, Finding, Need, Provider, has_sign_of_device};

/// Returns the step for a cause, if a finding shows where that cause comes from.
pub(super) fn for_cause(evidence: Evidence<'_>, cause: &Cause) -> Option<NextStep> {
    let need = evidence.pod.and_then(|pod| Need::of(evidence.cluster, pod, cause));

    let (action, command) = evidence.findings.iter().find_map(|finding| match finding {
        Finding::Provider(of, provider) if need.as_ref() == Some(of) => for_provider(evidence, of, provider),
        Finding::ClaimElsewhere(namespace) if matches!(cause, Cause::Claim { .. }) => {
            let text = format!(
                "If that claim was meant, run the workload in {namespace}. A new claim in the pod's namespace starts \
                 without its data."
            );
            Some((Instruction::owner(text), get("persistentvolumeclaims").switch("-A")))
        }
        Finding::ClaimListedTwice(claim) => {
            let text = format!("Keep one volume for {claim}, and refer to it from all of its volumeMounts.");
            Some((Instruction::owner(text), describe("pod", evidence.key)))
        }
        _ => None,
    })?;

    Some(NextStep { code: cause.code(), action: Some(action), command })
}

/// Returns the step for a finding about the pod's own workload. `root` is the pod's root cause.
pub(super) fn for_workload(evidence: Evidence<'_>, root: &Cause, finding: &Finding) -> Option<NextStep> {
    let NamespacedName { namespace, name } = evidence.key;

    let (text, command) = match finding {
        // For a pod without a node, the simulation shows whether the new template helps.
        Finding::OldRevision { .. } if evidence.pod?.is_assigned() => (
            format!(
                "If the template is already corrected, delete the pod {name}. The StatefulSet then recreates it from \
                 the template."
            ),
            get("controllerrevisions").namespace(namespace),
        ),
        Finding::Scaled(_, autoscaler) => (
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

/// Returns the instruction and the command for the state of a provider, or `None` if the cause itself says more.
fn for_provider(
    evidence: Evidence<'_>,
    need: &Need,
    provider: &Provider,
) -> Option<(Instruction, ShellCommand)> {
    let all_logs = |pod| logs(pod).switch("--all-containers");

    let (text, command) = match provider {
        _ if matches!(need, Need::Resource(it) if !has_sign_of_device(evidence.cluster, it)) => return None,
        Provider::Ready(_) if claims::provisioning_error(evidence).is_some() => return None,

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
        Provider::Pending(pod, cause) => {
            let NextStep { action, command, .. } = causes::step(evidence.of_other(pod), cause);
            let how = action.map(|it| format!(" {}", it.text)).unwrap_or_default();
            (format!("Fix {pod} first.{how}"), command)
        }
        Provider::Unready(pod, _) => {
            (format!("Fix {pod} first: read its log, with --previous if it restarts."), all_logs(pod))
        }
        Provider::Ready(pod) => (format!("Read the log of {pod}, and {}.", check_of(need)), all_logs(pod)),
    };

    Some((Instruction::administrator(text), command))
}

/// Returns what can keep a provider that is ready from meeting a need.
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
        // The cause has the same instruction.
        Need::Resource(_) | Need::Mount(_) => return None,
    })
}
