//! The sentence for each cause outside the scheduler.

use std::fmt::{self, Display, Formatter};

use schedscope_api::finished_pod::KubeletEviction;
use schedscope_api::inventory::Unprocessed;
use schedscope_api::inventory::{ContainerProgress, FailingContainer, UnreadyContainer};
use schedscope_api::startup::StartupError;
use schedscope_api::time::format_age;
use schedscope_api::url::mask_urls;
use schedscope_api::webhooks::unreachable_webhook;

use super::cause::{CreateFailure, Gate, GateOwner, OutsideCause, TerminationBlock, Unreadiness};
use crate::wording::{counted, listed};

/// Maximum number of further gates that are named.
const MAX_GATES: usize = 3;

/// The alternate form leaves out asides.
impl Display for OutsideCause {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Gated { gates } => gated(f, gates),
            Self::Held { message, victim: Some(victim) } => {
                write!(f, "Held in schedscope, because its victim {victim} is protected: {}", clause(message))
            }
            Self::Held { message, victim: None } => {
                write!(f, "Held in schedscope, according to its condition: {}", clause(message))
            }
            Self::SchedulerMissing { name, nearest } => {
                write!(
                    f,
                    "No sign that the scheduler \"{name}\" runs: it has not bound or rejected any pod"
                )?;
                nearest.iter().try_for_each(|nearest| write!(f, " (did you mean \"{nearest}\"?)"))
            }
            Self::OtherScheduler { name, message: None } => {
                write!(f, "Waiting for the scheduler \"{name}\", which is not simulated")
            }
            Self::OtherScheduler { name, message: Some(message) } => {
                write!(f, "Rejected by the scheduler \"{name}\", which is not simulated: {}", clause(message))
            }
            Self::SchedulerDown { name, waited, pod, leader } => {
                write!(f, "The pod fits, but {name} has attempted no pod for {}", format_age(*waited))?;
                match (pod, leader) {
                    (Some(pod), _) => write!(f, ": {pod} is not ready"),
                    (None, Some(leader)) => write!(f, ", although {leader} renews its Lease"),
                    (None, None) => f.write_str(" and may not be running"),
                }
            }
            Self::SchedulerPaused { name, leader } => {
                write!(
                    f,
                    "The scheduler may be paused: {leader} holds the Lease of {name} and attempts no pod"
                )
            }
            Self::BindingFailed { name, message } => match unreachable_webhook(message) {
                Some(webhook) => {
                    write!(f, "The pod fits, but the webhook {webhook} for its binding does not answer")
                }
                None => write!(f, "The pod fits, but {name} has failed to bind it"),
            },
            Self::Unexplained { name } => {
                write!(f, "The pod fits, but {name} attempts only other pods")
            }
            Self::NotRetried { node, waited } => write!(
                f,
                "The pod fits on {node}, which has been ready for {}, but the scheduler has not retried it",
                format_age(*waited)
            ),
            Self::RequeueSkipped(skipped) => write!(f, "{skipped}"),
            Self::Starved(starvation) => write!(f, "{starvation}"),
            Self::PreemptionLoop(preemptions) => write!(f, "{preemptions}"),
            Self::ControllerInactive { kind, change } => {
                let what = match change {
                    Unprocessed::Creation => "the workload",
                    Unprocessed::Update => "the latest change",
                    Unprocessed::PodDeletion => "the deletion of a pod",
                };
                write!(f, "The {kind} controller has not processed {what}")
            }
            Self::UpdateFailed { reason } => write!(f, "Its StatefulSet cannot change the pod ({reason})"),
            Self::ReplicasMissing => f.write_str(
                "Its controller has not created all replicas, or the input lacks some of its pods",
            ),
            Self::Terminating { node, block } => match block {
                TerminationBlock::NodeUnreachable => {
                    write!(
                        f,
                        "Node {node} is unreachable and cannot confirm that the deleted pod has stopped"
                    )
                }
                TerminationBlock::Finalizer(name) => write!(f, "Finalizer {name} holds the deleted pod"),
                TerminationBlock::Kubelet => {
                    write!(f, "The kubelet of {node} has not stopped the deleted pod within its grace period")
                }
            },
            Self::KubeletRejected { node, rejection, n_others, .. } => {
                write!(f, "Rejected by the kubelet of {node}{}, because {rejection}", like_others(*n_others))
            }
            Self::KubeletEvicted { node, eviction, n_others } => {
                let conjunction = if *eviction == KubeletEviction::Unknown { "and" } else { "because" };
                write!(
                    f,
                    "Evicted by the kubelet of {node}{}, {conjunction} {eviction}",
                    like_others(*n_others)
                )
            }
            Self::PodFailed(failure) => failure.fmt(f),
            Self::ResizePending(resize) => resize.fmt(f),
            Self::PostStartHook(node) => {
                write!(
                    f,
                    "A container has started on {node}, but its postStart hook has probably not returned"
                )
            }
            Self::NotReady { node, is_node_ready: true, evidence } => not_ready(f, node, evidence),
            Self::NotReady { node, is_node_ready: false, .. } => write!(f, "Its node {node} is not ready"),
            Self::Provisioning { claim, provisioner: Some(driver), is_driver_missing: true, .. } => {
                write!(f, "The CSI driver {driver} of claim {} is not registered on any node", claim.name)
            }
            Self::Provisioning { claim, node, provisioner, .. } => {
                let provisioner = provisioner.as_deref().unwrap_or("the provisioner");
                write!(
                    f,
                    "Node {node} is selected, but {provisioner} has not provisioned claim {}",
                    claim.name
                )
            }
            Self::VolumeInUse(volume) => volume.fmt(f),
            Self::VolumeAttach { node, error } => {
                write!(f, "Scheduled on {node}, but a volume cannot be attached")?;
                detail(f, error.as_ref(), "the FailedAttachVolume Event")
            }
            Self::VolumeMount { node, error } => {
                write!(f, "Scheduled on {node}, but a volume cannot be mounted")?;
                detail(f, error.as_ref(), "the FailedMount Event")
            }
            Self::Image { container: UnreadyContainer { reason, error, .. }, image } => {
                write!(f, "Scheduled, but the image {} cannot be pulled", mask_urls(image))?;
                error.iter().try_for_each(|error| write!(f, ": {error}"))?;
                write!(f, " ({reason})")
            }
            Self::Configuration { container, error } => {
                match container {
                    Some(name) => write!(f, "Scheduled, but container {name} cannot be created")?,
                    None => f.write_str("Scheduled, but a volume cannot be mounted")?,
                }
                detail(f, error.as_ref(), "the container's status")
            }
            Self::PodSandbox { node, error } => {
                write!(f, "Scheduled on {node}, but the pod's sandbox and network cannot be set up")?;
                detail(f, error.as_ref(), "the pod's Events")
            }
            Self::InitContainer(UnreadyContainer {
                name,
                reason,
                exit_code,
                exit_reason,
                is_sidecar,
                ..
            }) => {
                let role = if *is_sidecar { "sidecar" } else { "init container" };
                write!(f, "Scheduled, but {role} {name} ")?;
                match (exit_code, &**reason) {
                    (_, "") if *is_sidecar => f.write_str("has not passed its startup probe")?,
                    (Some(code), _) => write!(f, "fails with exit code {code}")?,
                    (None, "") => f.write_str("has not completed")?,
                    (None, _) => f.write_str("fails")?,
                }

                // `Error` only says that the exit code is not 0.
                let is_news = &**exit_reason != "Error" && exit_reason != reason;
                let reasons = is_news.then_some(exit_reason).into_iter().chain([reason]);
                let reasons: Vec<&str> = reasons.map(|it| &**it).filter(|it| !it.is_empty()).collect();
                if reasons.is_empty() { Ok(()) } else { write!(f, " ({})", reasons.join(", ")) }
            }
            Self::NodeNotReady { node, condition } => {
                write!(f, "Scheduled on {node}, but the node is not ready")?;
                let mut details = [&condition.message, &condition.reason].into_iter();
                details.find(|it| !it.is_empty()).map_or(Ok(()), |it| write!(f, ": {}", clause(it)))
            }
            Self::NodeMissing { node, is_certain: true } => {
                write!(f, "Bound to node {node}, which does not exist")
            }
            Self::NodeMissing { node, is_certain: false } => {
                write!(f, "Bound to node {node}, which is not in the input and has reported no status")
            }
            Self::Starting { node, reason: Some(reason) } => {
                write!(f, "Scheduled on {node} and starting ({reason})")?;
                if f.alternate() { Ok(()) } else { f.write_str("; the input shows no error") }
            }
            Self::Starting { node, reason: None } => {
                write!(f, "Scheduled on {node}, but its kubelet has not reported the pod's containers")
            }
            Self::NotStarted { node } => {
                write!(f, "Scheduled on {node} and not started; the reason is not in the input")
            }
            Self::NotCreated(CreateFailure { message, is_predicted }) => {
                let verb = if *is_predicted { "cannot be created" } else { "are not created" };
                write!(f, "Pods {verb}: {}", clause(message))
            }
        }
    }
}

fn not_ready(f: &mut Formatter<'_>, node: &str, evidence: &Unreadiness) -> fmt::Result {
    match evidence {
        Unreadiness::StartError(name) => {
            write!(f, "The container runtime of {node} cannot start the process of container {name}")
        }
        Unreadiness::Container(FailingContainer { name, progress, last_termination }) => {
            let state = match progress {
                ContainerProgress::NotRunning => "is not running",
                ContainerProgress::StartupProbe => "has not passed its startup probe",
                ContainerProgress::ReadinessProbe => "has not passed its readiness probe",
            };
            write!(f, "It has started on {node}, but container {name} {state}")?;

            last_termination.iter().try_for_each(|(reason, code)| {
                let separator = if reason.is_empty() { "" } else { ", " };
                write!(f, " (last termination: {reason}{separator}exit code {code})")
            })
        }
        Unreadiness::Condition { reason, message } => {
            write!(f, "It has started on {node}, but its Ready condition is false")?;
            if !reason.is_empty() {
                write!(f, " ({reason})")?;
            }
            if message.is_empty() { Ok(()) } else { write!(f, ": {}", clause(message)) }
        }
    }
}

fn like_others(n_others: usize) -> String {
    if n_others == 0 { String::new() } else { format!(", like {}", counted(n_others, "other replica")) }
}

fn gated(f: &mut Formatter<'_>, gates: &[Gate]) -> fmt::Result {
    let Some((Gate { name, owner, queue }, others)) = gates.split_first() else { return Ok(()) };
    write!(f, "Scheduling gate {name} holds the pod")?;
    queue.iter().try_for_each(|queue| write!(f, " in queue {queue}"))?;
    match owner {
        GateOwner::Known(_) if f.alternate() => {}
        GateOwner::Known(gate) => write!(f, "; {} removes it when {}", gate.controller, gate.condition)?,
        GateOwner::Domain(domain) => write!(f, " until the controller of {domain} removes it")?,
        GateOwner::Unknown => f.write_str(" until the user or controller that added it removes it")?,
    }
    let names: Vec<&str> = others.iter().map(|gate| gate.name.as_str()).collect();
    if names.is_empty() { Ok(()) } else { write!(f, " (also gated by {})", listed(&names, MAX_GATES)) }
}

/// Appends a recognized error, or else where to find the original message.
fn detail(f: &mut Formatter<'_>, error: Option<&StartupError>, source: &str) -> fmt::Result {
    match error {
        Some(error) => write!(f, ": {error}"),
        None => write!(f, " (see {source})"),
    }
}

/// Returns a message without its final period.
fn clause(message: &str) -> &str {
    message.trim_end().trim_end_matches('.')
}
