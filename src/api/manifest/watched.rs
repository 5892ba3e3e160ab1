//! Reads [facts](crate::fact) from single objects as a watch delivers them.

use std::sync::Arc;

use serde_json::Value;

use super::lifecycle::of_event;
use super::pod_columns::read_final_status;
use super::tree::{Node, append_json};
use crate::Time;
use crate::fact::{LastStatus, PodReference, PreemptedEvent};
use crate::finished_pod::FinishedPod;
use crate::lifecycle::{LifecycleEvent, LifecycleStep};
use crate::objects::Pod;
use crate::reported::Reported;
use crate::url::mask_urls;

/// Maximum number of characters that are kept of a kubelet's message.
const MAX_MESSAGE_LEN: usize = 1_024;
/// Maximum length of a name or a UID. The API server does not validate the references in an Event.
const MAX_NAME_LEN: usize = 253;

fn tree(object: Value) -> Vec<Node<'static>> {
    let mut nodes = Vec::new();
    append_json(object, 0, &mut nodes);
    nodes
}

/// Reads why a pod in the phase `Succeeded` or `Failed` has ended. `object` is its whole JSON form.
pub fn read_last_status(pod: Arc<Pod>, object: Value) -> LastStatus {
    let status = read_final_status(&tree(object), 0);
    let FinishedPod { pod, end, .. } = FinishedPod::new(pod, &status, &Reported::default());

    let disruption = pod.condition("DisruptionTarget");
    let message = match disruption {
        _ if !end.is_by_kubelet() => "",
        Some(condition) if status.message.is_empty() => &condition.message,
        _ => &status.message,
    };
    let message: String = mask_urls(message.trim()).chars().take(MAX_MESSAGE_LEN).collect();

    let at = disruption
        .filter(|condition| condition.reason == "TerminationByKubelet")
        .and_then(|condition| condition.last_transition_time);
    LastStatus {
        pod: PodReference::from(&*pod),
        node: pod.spec.node_name.clone(),
        end,
        message: message.into(),
        at,
    }
}

/// Reads an Event of core/v1 or events.k8s.io/v1. Returns `None` unless it identifies a victim and its preemptor.
pub fn read_preempted_event(object: Value) -> Option<PreemptedEvent> {
    // The victim's condition has the time.
    let LifecycleEvent { pod, uid, step, .. } = of_event(&tree(object), 0, Some(Time::ZERO))?;
    let LifecycleStep::Preempted(preemption) = step else { return None };

    let names = [&pod.name, &uid, &preemption.preemptor_uid];
    if names.iter().any(|name| name.is_empty() || name.len() > MAX_NAME_LEN) {
        return None;
    }

    let victim = PodReference { namespace: pod.namespace, name: pod.name, uid };
    Some(PreemptedEvent { victim, node: preemption.node, preemptor: preemption.preemptor_uid })
}
