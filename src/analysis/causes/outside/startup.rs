//! Pods that have a node and are still Pending.

use schedscope_api::Duration;
use schedscope_api::finished_pod::{PodEnd, kubelet_events};
use schedscope_api::inventory::{FailureEvent, UnreadyContainer};
use schedscope_api::objects::{NodeCondition, Pod};
use schedscope_api::startup::StartupError;
use schedscope_sandbox::controllers::kubelet_admission::StartFailure;

use super::cause::OutsideCause;
use super::finished;
use super::volume_in_use::VolumeInUse;
use crate::cluster::ClusterState;
use crate::cluster::node_outage::unready_condition;

/// The waiting reasons of a container whose image cannot be pulled.
const IMAGE_REASONS: [&str; 7] = [
    "ErrImageNeverPull",
    "ErrImagePull",
    "ImageInspectError",
    "ImagePullBackOff",
    "InvalidImageName",
    "RegistryUnavailable",
    "SignatureValidationFailed",
];

/// The time within which a pod's status shows that a container has started.
const STATUS_DELAY: Duration = Duration::from_secs(10);

/// Returns the cause for a bound pod that does not start.
pub(super) fn find(cluster: ClusterState<'_>, pod: &Pod) -> Option<OutsideCause> {
    if pod.status.phase != "Pending" {
        return None;
    }
    if let Some(cause) = simulated_failure(cluster, pod) {
        return Some(cause);
    }

    let objects = cluster.objects();
    let node = pod.spec.node_name.clone();
    let in_use = || VolumeInUse::find(cluster, pod).map(OutsideCause::VolumeInUse);
    // Without a kubelet, a pod that the simulation binds stays Pending, so its phase is no evidence.
    let Some(loaded) = cluster.inventory.pending_pod(pod) else { return in_use() };

    // A container status shows that the node has had a kubelet, so it may only be missing from the input.
    let is_certain = cluster.has_all_nodes();
    if objects.node(&node).is_none()
        && (is_certain || loaded.container.is_none() && !objects.nodes.is_empty())
    {
        return Some(OutsideCause::NodeMissing { node, is_certain });
    }
    // A kubelet without a network plugin still starts the pods that use the host's network, such as that of the plugin.
    let holds_pod = |it: &&NodeCondition| {
        !pod.spec.host_network || StartupError::parse(&it.message) != Some(StartupError::NoNetworkPlugin)
    };
    if let Some(condition) = unready_condition(objects, &node).filter(holds_pod) {
        return Some(OutsideCause::NodeNotReady { node, condition: condition.clone() });
    }

    let (failures, events): (Vec<&FailureEvent>, Vec<&FailureEvent>) = cluster
        .inventory
        .failure_events_of("Pod", &pod.metadata)
        .partition(|event| &*event.reason == "Failed");
    let container = loaded.container.as_ref();
    if let Some(cause) = container.and_then(|it| of_container(pod, it, failures.first().copied())) {
        return Some(cause);
    }
    if pod.status.start_time.is_none()
        && container.is_none()
        && let Some(cause) = finished::imminent_rejection(cluster, pod)
    {
        return Some(cause);
    }
    if container.is_some() && is_in_post_start_hook(cluster, pod) {
        return Some(OutsideCause::PostStartHook(node));
    }
    if !loaded.has_kubelet_status {
        return in_use().or(Some(OutsideCause::NotStarted { node }));
    }

    // The kubelet mounts volumes, then creates the sandbox, then pulls images. Earlier errors are resolved.
    let has_sandbox = pod.condition("PodReadyToStartContainers").is_some_and(|it| it.status == "True");
    // A failed attachment also makes the mount time out, with a newer Event that has no details.
    let is_detailed = |event: &FailureEvent| event.error.is_some() || &*event.reason != "FailedMount";
    let newest = events.into_iter().max_by_key(|event| (is_detailed(event), event.last_seen));
    let cause = (!has_sandbox).then(|| in_use().or_else(|| Some(of_event(pod, newest?)))).flatten();
    cause.or_else(|| Some(OutsideCause::Starting { node, reason: container.map(|it| it.reason.clone()) }))
}

/// Returns why a simulated kubelet does not start a pod.
fn simulated_failure(cluster: ClusterState<'_>, pod: &Pod) -> Option<OutsideCause> {
    match cluster.sandbox.start_failure(&pod.key())?.clone() {
        StartFailure::Rejected(rejection) => finished::cause_of(cluster, pod, &PodEnd::Rejected(rejection)),
        StartFailure::NodeMissing => Some(OutsideCause::NodeMissing {
            node: pod.spec.node_name.clone(),
            is_certain: cluster.has_all_nodes(),
        }),
        StartFailure::ImageAbsent(image) => {
            let mut containers = pod.spec.init_containers.iter().chain(&pod.spec.containers);
            let name = containers.find(|it| it.image == image)?.name.clone();
            let container =
                UnreadyContainer { name, reason: "ErrImageNeverPull".into(), ..UnreadyContainer::default() };
            Some(OutsideCause::Image { container, image })
        }
    }
}

/// Whether the kubelet's last Event is that it has started a container, and its status is overdue.
fn is_in_post_start_hook(cluster: ClusterState<'_>, pod: &Pod) -> bool {
    let last = kubelet_events(&cluster.inventory.reported, pod).max_by_key(|event| event.at);
    let started = last.filter(|event| &*event.reason == "Started").and_then(|event| event.at);

    // Until then, the Event may be that of an init container.
    let initialized =
        pod.condition("Initialized").filter(|it| it.status == "True").and_then(|it| it.last_transition_time);
    if !pod.spec.init_containers.is_empty() && (initialized.is_none() || started <= initialized) {
        return false;
    }

    started
        .zip(cluster.inventory.captured_at)
        .is_some_and(|(at, now)| now.saturating_since(at) >= STATUS_DELAY)
}

fn of_container(
    pod: &Pod,
    container: &UnreadyContainer,
    event: Option<&FailureEvent>,
) -> Option<OutsideCause> {
    let error = container.error.clone().or_else(|| event?.error.clone());
    match &*container.reason {
        "ContainerCreating" | "PodInitializing" => None,
        "CreateContainerConfigError" | "CreateContainerError" => {
            Some(OutsideCause::Configuration { container: Some(container.name.clone()), error })
        }
        reason if IMAGE_REASONS.contains(&reason) => {
            let mut specs = pod.spec.init_containers.iter().chain(&pod.spec.containers);
            let image =
                specs.find(|it| it.name == container.name).map(|it| it.image.clone()).unwrap_or_default();
            Some(OutsideCause::Image { container: UnreadyContainer { error, ..container.clone() }, image })
        }
        _ => container.is_init.then(|| OutsideCause::InitContainer(container.clone())),
    }
}

fn of_event(pod: &Pod, event: &FailureEvent) -> OutsideCause {
    let node = pod.spec.node_name.clone();
    let error = event.error.clone();
    match (&*event.reason, &event.error) {
        ("FailedAttachVolume", _) => OutsideCause::VolumeAttach { node, error },
        ("FailedCreatePodSandBox" | "NetworkNotReady", _) => OutsideCause::PodSandbox { node, error },
        (_, Some(StartupError::ObjectMissing { .. } | StartupError::KeyMissing { .. })) => {
            OutsideCause::Configuration { container: None, error }
        }
        _ => OutsideCause::VolumeMount { node, error },
    }
}
