//! What to do about an in-place resize that is pending.

use schedscope_api::objects::{Container, Pod};
use schedscope_api::shell::ShellCommand;
use serde_json::{Map, Value, json};

use crate::causes::{PendingResize, ResizePreemption};
use crate::instruction::Instruction;
use crate::wording::request_text;

pub(super) fn for_resize(
    pod: &Pod,
    PendingResize { node, is_deferred, shortfall, preemption, .. }: &PendingResize,
) -> Instruction {
    let is_preempting =
        matches!(preemption, Some(ResizePreemption::Victims(_) | ResizePreemption::VictimTerminating));
    let way_forward = match (is_deferred, shortfall) {
        _ if is_preempting => format!("Wait until the preempted pods have left {node}"),
        (true, Some((resource, lacking))) => {
            format!("Free {} {resource} on {node}, and the resize follows", request_text(resource, *lacking))
        }
        (true, None) if *preemption == Some(ResizePreemption::NotNeeded) => {
            format!("Wait until the kubelet of {node} tries the resize again")
        }
        (true, None) => format!("The resize follows when {node} has room"),
        (false, _) => "Recreate the pod with the new requests, so that it can get another node".to_owned(),
    };
    Instruction {
        command: revert(pod),
        ..Instruction::owner(format!("{way_forward}. Or revert the resize."))
    }
}

/// Returns what to do about the resize of `resized`, which keeps another pod Pending.
pub(super) fn for_reservation(resized: &Pod) -> Instruction {
    let text = format!("If {} can do without the resize, agree with its owner to revert it.", resized.key());
    Instruction { command: revert(resized), ..Instruction::owner(text) }
}

/// Returns the command that sets the resources of a pod's containers to those with which they run.
fn revert(pod: &Pod) -> Option<ShellCommand> {
    let mut spec = Map::new();
    for (field, containers) in
        [("containers", &pod.spec.containers), ("initContainers", &pod.spec.init_containers)]
    {
        let patches: Vec<Value> = containers.iter().filter_map(|it| container_patch(pod, it)).collect();
        if !patches.is_empty() {
            spec.insert(field.to_owned(), patches.into());
        }
    }
    if spec.is_empty() {
        return None;
    }

    let patch =
        ShellCommand::kubectl("patch").object("pod", &pod.metadata.name).namespace(&pod.metadata.namespace);
    Some(patch.flag("--subresource", "resize").flag("-p", &json!({"spec": spec}).to_string()))
}

fn container_patch(pod: &Pod, container: &Container) -> Option<Value> {
    let applied = pod.container_status(&container.name)?.resources.as_ref()?;
    let is_resized = *applied.requests.as_ref()? != container.resources.requests
        || applied.limits != container.resources.limits;
    is_resized.then(|| json!({"name": container.name, "resources": applied}))
}
