//! What follows from the way in which a pod has ended.

use schedscope_api::finished_pod::{KubeletEviction, KubeletRejection, PodFailure, is_start_error};

use super::nodes;
use crate::instruction::Instruction;

/// `is_pinned` is whether the pod's template sets `nodeName`, if that is known.
pub(super) fn for_rejection(
    node: &str,
    rejection: &KubeletRejection,
    is_pinned: Option<bool>,
) -> Option<Instruction> {
    let alternative = match rejection {
        KubeletRejection::OutOf(resource) if &**resource == "pods" => "move other pods away".to_owned(),
        KubeletRejection::OutOf(resource) => format!("lower the {resource} request"),
        KubeletRejection::NodeAffinity => "correct the selector or the node's labels".to_owned(),
        KubeletRejection::NodePorts => "use another host port".to_owned(),
        KubeletRejection::Pressure(condition) => return Some(nodes::repair(condition)),
        KubeletRejection::SysctlForbidden => {
            return Some(Instruction::owner(
                "Remove the sysctl, or select nodes whose kubelet lists it in allowedUnsafeSysctls.",
            ));
        }
        KubeletRejection::Other(_) => return None,
    };

    // The scheduler makes the same checks, so it was bypassed or had another view of the node.
    Some(match is_pinned {
        Some(true) => Instruction::owner(format!(
            "Remove nodeName from the template, because it bypasses the scheduler. To stay on {node}, {alternative}."
        )),
        None => Instruction::owner(format!(
            "Recreate the pod. If its manifest sets nodeName, which bypasses the scheduler, remove that or {alternative}."
        )),
        Some(false) => Instruction::administrator(format!(
            "If this repeats, check {node} for static pods without a mirror pod, for a second scheduler, and for \
             restarts of its kubelet."
        )),
    })
}

pub(super) fn for_eviction(node: &str, eviction: &KubeletEviction) -> Option<Instruction> {
    Some(match eviction {
        KubeletEviction::LowOn(resource) => nodes::repair(match &**resource {
            "memory" => "MemoryPressure",
            "pids" => "PIDPressure",
            _ => "DiskPressure",
        }),
        KubeletEviction::EmptyDirLimit(volume) => {
            Instruction::owner(format!("Raise the sizeLimit of the volume {volume}, or write less to it."))
        }
        KubeletEviction::StorageLimit => Instruction::owner(
            "Raise the ephemeral-storage limit, or write less to logs, emptyDir volumes and the container's files.",
        ),
        KubeletEviction::Preemption => Instruction::administrator(format!(
            "Make room on {node} before you add or enlarge a static pod there, because no scheduler reserves it."
        )),
        KubeletEviction::NodeShutdown => {
            Instruction::administrator("Drain a node before a planned shutdown.")
        }
        KubeletEviction::Unknown => return None,
    })
}

pub(super) fn for_failure(failure: &PodFailure) -> Option<Instruction> {
    Some(match failure {
        PodFailure::Container { name, reason, .. } if is_start_error(reason) => for_start_error(name),
        PodFailure::Container { name, reason, .. } if &**reason == "OOMKilled" => Instruction::owner(
            format!("Raise the memory limit of the container {name}, or make it use less."),
        ),
        PodFailure::Container { name, .. } => {
            Instruction::owner(format!("Read the log of the container {name}."))
        }
        PodFailure::Deadline => {
            Instruction::owner("Find out what delays the pod, or raise its activeDeadlineSeconds.")
        }
        PodFailure::Disrupted(_) | PodFailure::Other(_) => return None,
    })
}

pub(super) fn for_start_error(container: &str) -> Instruction {
    Instruction::owner(format!(
        "Check that the image has the command of the container {container}, and that its mounts are valid. It has \
         no log, but its status has the error."
    ))
}
