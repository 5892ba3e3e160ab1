//! Instructions for the errors with which a kubelet fails to start or to stop a pod.
//!
//! An unrecognized error gets no instruction. The report then quotes it.

use schedscope_api::Str;
use schedscope_api::inventory::UnreadyContainer;
use schedscope_api::startup::StartupError;

use super::context::Context;
use super::nodes;
use crate::causes::TerminationBlock;
use crate::evidence::Evidence;
use crate::instruction::Instruction;
use crate::wording::counted;

pub(super) fn for_image(container: &UnreadyContainer) -> Option<Instruction> {
    Some(match (&container.error, &*container.reason) {
        (Some(StartupError::NoSpace), _) => nodes::repair("DiskPressure"),
        (Some(StartupError::Denied), _) => {
            Instruction::owner("Check the pod's imagePullSecrets, and that the image's repository exists.")
        }
        (Some(StartupError::NotFound), _) => {
            Instruction::owner("Correct the image's name and tag, or push the image.")
        }
        (Some(StartupError::RateLimited), _) => Instruction::owner(
            "Pull with credentials or from a mirror, or wait until the rate limit allows the next attempt.",
        ),
        (Some(StartupError::PlatformMismatch), _) => Instruction::owner(
            "Build the image for the node's platform, or select nodes of the image's platform.",
        ),
        (Some(StartupError::Untrusted), _) => Instruction::administrator(
            "Check the registry's certificate, and that the node's container runtime trusts its issuer.",
        ),
        (Some(StartupError::Unreachable), _) => Instruction::administrator(
            "Check the registry's host name, and that the node resolves and reaches it.",
        ),
        (_, "InvalidImageName") => Instruction::owner("Correct the image's name."),
        (_, "ErrImageNeverPull") => {
            Instruction::owner("Load the image onto the node, or change the container's imagePullPolicy.")
        }
        _ => return None,
    })
}

pub(super) fn for_volume(node: &str, error: &StartupError) -> Option<Instruction> {
    Some(Instruction::administrator(match error {
        StartupError::NoSpace => return Some(nodes::repair("DiskPressure")),
        StartupError::HostPath => {
            format!("Create the hostPath on {node}, correct its path and type, or select nodes that have it.")
        }
        StartupError::NoProgram => {
            format!("Install the tools for the volume's file system or protocol on {node}.")
        }
        StartupError::DriverMissing => {
            format!("Install the CSI driver's node plugin, and let it run on {node}.")
        }
        StartupError::Denied => {
            format!("Give {node} access to the storage, or correct the volume's credentials.")
        }
        StartupError::Unreachable => {
            format!("Check the storage's address, and that {node} resolves and reaches it.")
        }
        _ => return None,
    }))
}

pub(super) fn for_configuration(error: &StartupError) -> Option<Instruction> {
    Some(Instruction::owner(match error {
        StartupError::NoSpace => return Some(nodes::repair("DiskPressure")),
        StartupError::ObjectMissing { kind, name } => format!(
            "Create the {kind} {name} in the pod's namespace, or check what should create it, or correct the name."
        ),
        StartupError::KeyMissing { kind, name, key } => {
            format!("Add the key {key} to the {kind} {name}, or correct the reference.")
        }
        StartupError::RunsAsRoot => {
            "Set runAsUser to a user other than 0 with which the image works.".to_owned()
        }
        _ => return None,
    }))
}

pub(super) fn for_pod_sandbox(cx: Context<'_>, node: &Str, error: &StartupError) -> Option<Instruction> {
    Some(Instruction::administrator(match error {
        StartupError::NoSpace => return Some(nodes::repair("DiskPressure")),
        StartupError::NoAddress => {
            let pods = cx.cluster.objects().pods.on_node(node).into_iter();
            let n_users = pods.filter(|it| !it.spec.host_network && it.status.phase == "Running").count();

            format!(
                "Check the network plugin's free IP addresses for {node}, where the input has {} with one. If its \
                 range has many more, release the leaked ones. Enlarge it only if pods use it up.",
                counted(n_users, "pod")
            )
        }

        StartupError::NoNetworkPlugin => {
            format!("Check that the network plugin is installed and that its pod on {node} is ready.")
        }
        StartupError::NetworkPlugin { name, .. } => {
            format!(
                "Read the logs of the network plugin {name} on {node}, and check its CNI configuration there."
            )
        }
        StartupError::NoRuntime => format!(
            "Configure the handler of the pod's RuntimeClass on {node}, or restrict the class to nodes that have it."
        ),
        _ => return None,
    }))
}

pub(super) fn for_init_container(container: &UnreadyContainer) -> Instruction {
    Instruction::owner(if container.is_sidecar && container.reason.is_empty() {
        format!(
            "Read the log of the sidecar {}, and check that its startup probe can succeed.",
            container.name
        )
    } else if container.has_log() {
        format!(
            "Read the log of the init container {}, which shows what it fails on or waits for.",
            container.name
        )
    } else {
        "The container has not started, so it has no log. The pod's Events have the error.".to_owned()
    })
}

/// Returns what to do about a pod that shows no error, and has not started in the normal time.
pub(super) fn for_starting(cx: Context<'_>, node: &str) -> Option<Instruction> {
    let is_overdue = cx.evidence.iter().any(|it| matches!(it, Evidence::Wait(wait) if wait.is_overdue()));

    is_overdue.then(|| {
        Instruction::administrator(format!(
            "Check that the kubelet and the container runtime on {node} respond, and read their logs."
        ))
    })
}

pub(super) fn for_termination(node: &str, block: &TerminationBlock) -> Instruction {
    match block {
        TerminationBlock::NodeUnreachable => Instruction::restore_node(node),
        TerminationBlock::Finalizer(name) => Instruction::administrator(format!(
            "Check the controller that owns the finalizer {name}. Removing the finalizer skips its cleanup."
        )),
        TerminationBlock::Kubelet => Instruction::administrator(format!(
            "Read the logs of the kubelet and the container runtime on {node}. A forced deletion does not stop the \
             containers."
        )),
    }
}
