//! What follows from the state of nodes: their conditions, labels and resources.

use schedscope_api::Str;
use schedscope_api::label::HOSTNAME;
use schedscope_api::objects::{NodeCondition, Taint};
use schedscope_api::startup::StartupError;
use schedscope_scheduler::framework::resource::names::HUGEPAGES_PREFIX;

use super::context::Context;
use crate::causes::{SelectorAuthor, SelectorMismatch, SelectorSource, known_taint};
use crate::evidence::has_sign_of_device;
use crate::instruction::Instruction;
use crate::wording::listed;

/// Maximum number of nodes that are named.
const MAX_NAMES: usize = 3;

/// Returns what to do about a selector that its author did not choose, or that names a node.
pub(super) fn for_selector(cx: Context<'_>, mismatch: &SelectorMismatch) -> Option<Instruction> {
    let is_daemon = cx.pod.and_then(|it| it.metadata.controller()).is_some_and(|it| it.kind == "DaemonSet");
    let is_by_name = mismatch.source == SelectorSource::Field || mismatch.requirement.key == HOSTNAME;

    Some(match mismatch.author {
        SelectorAuthor::DaemonSetController => Instruction::administrator(
            "The DaemonSet controller created the pod for that node. If the node is gone for good, delete the pod, \
             and check that kube-controller-manager runs, which should have deleted it.",
        ),
        SelectorAuthor::Namespace(_) | SelectorAuthor::Admission if is_daemon => Instruction::administrator(
            "The DaemonSet controller reads only the template, so it creates pods for nodes that the added selector \
             excludes. To run on those nodes, exempt the DaemonSet from what adds the selector.",
        ),
        SelectorAuthor::Namespace(annotation) => Instruction::administrator(format!(
            "Label all worker nodes that are meant for the namespace, or change its annotation {annotation} and \
             recreate the pods."
        )),
        SelectorAuthor::Admission => Instruction::administrator(
            "Label all worker nodes that are meant for such pods, or change what adds the selector and recreate the \
             pods: the cluster's default node selector, a RuntimeClass or a mutating webhook.",
        ),
        SelectorAuthor::User
            if is_by_name && mismatch.together_with.is_empty() && mismatch.suggestion.is_none() =>
        {
            Instruction::owner(
                "The pod selects a node by name. Restore that node, or select nodes by a label that its replacement \
                 also has.",
            )
        }
        SelectorAuthor::User => return None,
    })
}

/// Returns how to clear the node condition that a taint stands for, if any.
pub(super) fn for_taint(taint: &Taint) -> Option<Instruction> {
    known_taint(taint)?.condition.map(repair)
}

pub(super) fn for_condition(condition: &NodeCondition) -> Instruction {
    let lacks_network = StartupError::parse(&condition.message) == Some(StartupError::NoNetworkPlugin);

    Instruction::administrator(match (condition.type_ == "Ready", condition.status.as_str()) {
        (true, "True") | (false, "False") => {
            "The condition has cleared. Read the logs of kube-controller-manager."
        }
        (true, "False") if lacks_network => {
            "Check that a network plugin is installed, and that its pod on the node is ready."
        }
        // Only a kubelet that runs and reaches the API server reports False.
        (true, "False") => {
            "Resolve the error that the kubelet reports, which often comes from the container runtime. On the node, \
             journalctl -u kubelet has the details."
        }
        _ => return repair(&condition.type_),
    })
}

/// Returns how to clear the node condition of this type.
pub(super) fn repair(condition: &str) -> Instruction {
    Instruction::administrator(match condition {
        "DiskPressure" => {
            "Free disk space on the nodes, for example by removing unused images and old logs, or enlarge their \
             disks. On a node, df -h and df -i show which file system is full."
        }
        "MemoryPressure" => {
            "Free memory on the nodes: find the pods that use more than they request, and raise their requests or \
             set limits."
        }
        "PIDPressure" => {
            "Find the pod that leaks processes on the nodes, and set the kubelet's podPidsLimit."
        }
        "NetworkUnavailable" => {
            "Check the pods of the network plugin on the nodes, and the routes that the cloud-controller-manager \
             creates."
        }
        _ => {
            "Check that the machine runs and reaches the API server, and that its kubelet, container runtime and \
             network plugin work. On the node, journalctl -u kubelet shows the errors."
        }
    })
}

pub(super) fn for_pod_limit(limit: i64) -> Instruction {
    Instruction::administrator(format!(
        "The limit of {limit} pods is the kubelet's maxPods. A higher one requires enough pod IP addresses per node, \
         and on managed clusters usually a new node pool."
    ))
}

pub(super) fn for_missing_label(topology_key: &str) -> Instruction {
    Instruction::administrator(format!(
        "To keep the rule, give each node the label {topology_key} with its true value. In a cloud, the \
         cloud-controller-manager sets the zone and region."
    ))
}

/// Returns what to do about a resource that no eligible node has, and that `zero_on` list with an amount of 0.
pub(super) fn for_missing_resource(cx: Context<'_>, resource: &str, zero_on: &[Str]) -> Instruction {
    Instruction::administrator(if resource.starts_with(HUGEPAGES_PREFIX) {
        format!(
            "Preallocate {resource} on a node with kernel parameters and restart its kubelet, or request a page \
             size that the nodes have."
        )
    } else if !zero_on.is_empty() {
        format!(
            "The device plugin for {resource} reports no healthy device on {}. Check its pods and the driver there.",
            listed(zero_on, MAX_NAMES)
        )
    } else if has_sign_of_device(cx.cluster, resource) {
        format!(
            "Install the device plugin for {resource}, with tolerations for the nodes that have the device."
        )
    } else {
        "No label, taint or DaemonSet in the input suggests this device. If a node has it, install its driver and \
         device plugin. Otherwise add such a node, or remove the request."
            .to_owned()
    })
}
