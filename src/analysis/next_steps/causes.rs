//! Derives the instruction for the user from the details of a cause.
//!
//! A cause that is only a resource shortage or a conflict of scheduling rules gets no instruction. Its remedies can be
//! simulated, so they are reported as verified fixes or as changes that were tried without success.

use super::context::Context;
use super::{claims, commands, control_plane, finished_pods, kubelet, nodes, other_pods, resizes};
use crate::causes::{Cause, OutsideCause, Unreadiness};
use crate::cluster::node_outage::unready_condition;
use crate::instruction::{Instruction, NextStep};

/// Returns the step that follows from a cause alone, without further evidence.
pub(super) fn step(cx: Context<'_>, cause: &Cause) -> NextStep {
    NextStep {
        code: cause.code(),
        action: instruction(cx, cause),
        command: commands::for_cause(cause, cx.key),
    }
}

fn instruction(cx: Context<'_>, cause: &Cause) -> Option<Instruction> {
    match cause {
        Cause::NoNodes if !cx.has_pools => {
            Some(Instruction::administrator("Add a node, or check why the kubelets do not register."))
        }
        Cause::NodeSelector(mismatch) => nodes::for_selector(cx, mismatch),
        Cause::NodeCondition { condition: Some(condition), .. } => Some(nodes::for_condition(condition)),
        Cause::NodeCondition { taint, .. } | Cause::Taint { taint, .. } => nodes::for_taint(taint),
        Cause::ResourceNotAdvertised { resource, nearest, zero_on, is_elsewhere: false }
            if nearest.is_none() || !zero_on.is_empty() =>
        {
            Some(nodes::for_missing_resource(cx, resource, zero_on))
        }
        Cause::PodLimit { limit, .. } => Some(nodes::for_pod_limit(*limit)),
        Cause::TopologyLabelMissing { topology_key, nearest: None, .. } => {
            Some(nodes::for_missing_label(topology_key))
        }

        Cause::AntiAffinity { holders, .. } => other_pods::for_anti_affinity(holders, cx.evidence),
        Cause::ExistingAntiAffinity { holders, .. } => other_pods::for_existing_anti_affinity(holders),
        Cause::PodAffinity { selector, targets, .. } => other_pods::for_affinity(selector, targets),
        Cause::Gang { group, min_count, n_members } => other_pods::for_gang(group, *min_count, *n_members),

        Cause::VolumeTopology { volume, .. } if !volume.is_bound => {
            Some(claims::create_volume(&volume.claim.name))
        }
        Cause::VolumeConflict { volumes } => Some(claims::for_conflict(volumes)),
        Cause::Claim { claim, detail } => claims::for_claim(cx, claim, detail),
        Cause::Devices { detail, .. } => claims::for_devices(detail),

        Cause::Preempting { node, .. } => Some(Instruction::wait(format!(
            "The pod is scheduled when the preempted pods on {node} have terminated."
        ))),
        Cause::AwaitsTermination { stuck: None, .. } => Some(Instruction::wait(
            "The pod fits by the end of the grace period, unless another pod takes the room first.",
        )),
        Cause::AwaitsTermination { stuck: Some((other, cause)), .. } => outside(cx.of_other(other), cause),
        Cause::Outside(cause) => outside(cx, cause),
        _ => None,
    }
}

fn outside(cx: Context<'_>, cause: &OutsideCause) -> Option<Instruction> {
    match cause {
        OutsideCause::Gated { gates } => Some(control_plane::for_gates(gates)),
        OutsideCause::NotCreated(failure) => control_plane::for_rejection(&failure.message),
        OutsideCause::UpdateFailed { .. } => Some(Instruction::owner(
            "If the StatefulSet's Event shows a change that an existing pod does not allow, delete the affected pods \
             one at a time, and the StatefulSet recreates them.",
        )),

        OutsideCause::Provisioning { provisioner: Some(driver), is_driver_missing: true, .. } => {
            Some(claims::install_driver(driver))
        }
        OutsideCause::Provisioning { claim, .. } => claims::for_provisioning(cx, claim),
        OutsideCause::VolumeInUse(volume) => volume.instruction(),

        OutsideCause::VolumeAttach { node, error } | OutsideCause::VolumeMount { node, error } => {
            kubelet::for_volume(node, error.as_ref()?)
        }
        OutsideCause::Image { container, .. } => kubelet::for_image(container),
        OutsideCause::Configuration { error, .. } => kubelet::for_configuration(error.as_ref()?),
        OutsideCause::PodSandbox { node, error } => kubelet::for_pod_sandbox(cx, node, error.as_ref()?),
        OutsideCause::InitContainer(container) => Some(kubelet::for_init_container(container)),
        OutsideCause::Starting { node, .. } => kubelet::for_starting(cx, node),
        OutsideCause::PostStartHook(_) => Some(Instruction::owner(
            "Check what the postStart hook waits for. It has no timeout, so move long work into an init container.",
        )),
        OutsideCause::NotReady { evidence: Unreadiness::StartError(name), .. } => {
            Some(finished_pods::for_start_error(name))
        }
        OutsideCause::KubeletRejected { node, rejection, is_pinned, .. } => {
            finished_pods::for_rejection(node, rejection, *is_pinned)
        }
        OutsideCause::KubeletEvicted { node, eviction, .. } => finished_pods::for_eviction(node, eviction),
        OutsideCause::PodFailed(failure) => finished_pods::for_failure(failure),
        OutsideCause::ResizePending(resize) => Some(resizes::for_resize(cx.pod?, resize)),
        OutsideCause::Terminating { node, block } => Some(kubelet::for_termination(node, block)),

        OutsideCause::NodeNotReady { condition, .. } => Some(nodes::for_condition(condition)),
        OutsideCause::NotReady { node, is_node_ready: false, .. } => {
            unready_condition(cx.cluster.objects(), node).map(nodes::for_condition)
        }
        OutsideCause::NodeMissing { node, .. } => Some(Instruction::owner(format!(
            "If {node} is gone for good, delete the pod. If its manifest sets nodeName, remove that first."
        ))),

        _ => control_plane::for_inaction(cause, cx.key),
    }
}
