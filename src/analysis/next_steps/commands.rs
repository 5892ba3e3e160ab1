//! The read-only command that shows more about a cause.

use schedscope_api::NamespacedName;
use schedscope_api::finished_pod::{KubeletEviction, PodFailure, is_start_error};
use schedscope_api::inventory::ContainerProgress;
use schedscope_api::shell::ShellCommand;

use crate::causes::{
    AffinityTargets, Cause, ClaimCause, CreateFailureKind, DeviceCause, NodeSet, OutsideCause,
    TerminationBlock, Unreadiness,
};

pub(super) fn get(kinds: &str) -> ShellCommand {
    ShellCommand::kubectl("get").arg(kinds)
}

pub(super) fn describe(kind: &str, key: &NamespacedName) -> ShellCommand {
    ShellCommand::kubectl("describe").object(kind, &key.name).namespace(&key.namespace)
}

pub(super) fn describe_node(name: &str) -> ShellCommand {
    ShellCommand::kubectl("describe").object("node", name)
}

pub(super) fn logs(pod: &NamespacedName) -> ShellCommand {
    ShellCommand::kubectl("logs").name(&pod.name).namespace(&pod.namespace)
}

pub(super) fn node_labels() -> ShellCommand {
    get("nodes").switch("--show-labels")
}

fn describe_first(nodes: &NodeSet) -> ShellCommand {
    nodes.names.first().map_or_else(|| get("nodes"), |name| describe_node(name))
}

/// Returns the command for the cause of a pod. If the pods are not created, `subject` is their workload.
pub(super) fn for_cause(cause: &Cause, subject: &NamespacedName) -> ShellCommand {
    let pods = || get("pods").namespace(&subject.namespace).flag("-o", "wide");
    let all_pods = || get("pods").switch("-A").flag("-o", "wide");

    match cause {
        Cause::NoNodes | Cause::NodesUnknown { .. } => get("nodes"),
        Cause::NotInInput { kind, key } if kind.is_namespaced() => describe(kind.resource(), key),
        Cause::NotInInput { kind, key } => {
            ShellCommand::kubectl("describe").object(kind.resource(), &key.name)
        }
        Cause::NodeSelector(_)
        | Cause::TopologyLabelMissing { .. }
        | Cause::ResourceNotAdvertised { is_elsewhere: true, .. } => node_labels(),
        Cause::NodeCondition { nodes, .. }
        | Cause::Taint { nodes, .. }
        | Cause::Cordoned { nodes }
        | Cause::PodLimit { nodes, .. } => describe_first(nodes),
        Cause::ResourceNotAdvertised { resource, .. } if resource.contains('/') => {
            get("daemonsets").switch("-A")
        }
        Cause::ResourceNotAdvertised { .. } => ShellCommand::kubectl("describe").arg("nodes"),
        Cause::TooLarge(oversize) => describe_node(&oversize.node),
        Cause::Fragmented(shortage) | Cause::Full(shortage) => describe_node(&shortage.node),
        Cause::Preempting { node, .. } => describe_node(node),
        Cause::HostPort { holders, .. }
        | Cause::AntiAffinity { holders, .. }
        | Cause::ExistingAntiAffinity { holders, .. } => {
            let is_local = holders.iter().all(|it| it.workload.key.namespace == subject.namespace);
            if is_local { pods() } else { all_pods() }
        }
        Cause::PodAffinity { targets: AffinityTargets::Pending(other), .. } => describe("pod", other),
        Cause::PodAffinity { .. } => all_pods().switch("--show-labels"),
        Cause::Spread(_) | Cause::OldRevision { .. } => pods(),
        Cause::VolumeTopology { volume, .. } => {
            ShellCommand::kubectl("describe").object("persistentvolume", &volume.volume)
        }
        Cause::VolumeConflict { .. } => get("persistentvolumeclaims").namespace(&subject.namespace),
        Cause::Claim { claim, detail } => for_claim(claim, detail),
        Cause::AttachLimit { .. } => get("volumeattachments"),
        Cause::Devices { claim, detail } => for_devices(claim, detail),
        Cause::Gang { group, .. } => get("podgroups").namespace(&group.namespace),
        Cause::AwaitsTermination { stuck: Some((other, cause)), .. } => for_outside(cause, other),
        Cause::AwaitsTermination { pods, stuck: None } => describe("pod", pods.first().unwrap_or(subject)),
        Cause::Plugin { .. } => describe("pod", subject),
        Cause::Outside(cause) => for_outside(cause, subject),
    }
}

fn for_claim(claim: &NamespacedName, detail: &ClaimCause) -> ShellCommand {
    match detail {
        ClaimCause::Missing { .. } => get("persistentvolumeclaims").namespace(&claim.namespace),
        ClaimCause::ClassMissing { .. } | ClaimCause::NoClass { .. } | ClaimCause::ClassTopology(_) => {
            get("storageclasses")
        }
        ClaimCause::VolumeMissing(_) | ClaimCause::NoVolume { .. } => get("persistentvolumes"),
        ClaimCause::Capacity { unregistered_driver: Some(_), .. } => get("csinodes"),
        ClaimCause::Capacity { .. } => get("csistoragecapacities").switch("-A"),
        ClaimCause::Terminating
        | ClaimCause::SelectedNode(_)
        | ClaimCause::InUse(_)
        | ClaimCause::NotProvisioned { .. } => describe("persistentvolumeclaim", claim),
    }
}

fn for_devices(claim: &NamespacedName, detail: &DeviceCause) -> ShellCommand {
    match detail {
        DeviceCause::ClaimMissing | DeviceCause::TemplateMissing(_) => {
            get("resourceclaims,resourceclaimtemplates").namespace(&claim.namespace)
        }
        DeviceCause::ClassMissing(_) => get("deviceclasses"),
        DeviceCause::NoMatch { .. } | DeviceCause::Tainted(_) | DeviceCause::NodeFeatureMissing => {
            get("resourceslices").flag("-o", "yaml")
        }
        DeviceCause::Exhausted { .. } => get("resourceclaims").switch("-A"),
    }
}

fn for_outside(cause: &OutsideCause, subject: &NamespacedName) -> ShellCommand {
    let events = |selector| get("events").namespace(&subject.namespace).flag("--field-selector", selector);
    let describe_all = |kinds| ShellCommand::kubectl("describe").arg(kinds).namespace(&subject.namespace);

    match cause {
        OutsideCause::SchedulerDown { pod: Some(scheduler), .. } => describe("pod", scheduler),
        OutsideCause::SchedulerMissing { nearest: None, .. }
        | OutsideCause::OtherScheduler { message: None, .. }
        | OutsideCause::SchedulerDown { .. } => get("leases").switch("-A"),
        OutsideCause::SchedulerPaused { .. }
        | OutsideCause::NotRetried { .. }
        | OutsideCause::ControllerInactive { .. } => get("leases").namespace("kube-system"),
        OutsideCause::Terminating { node, block: TerminationBlock::NodeUnreachable }
        | OutsideCause::NodeNotReady { node, .. }
        | OutsideCause::NotReady { node, is_node_ready: false, .. } => describe_node(node),
        OutsideCause::PreemptionLoop(_) => {
            get("events").switch("-A").flag("--field-selector", "reason=Preempted")
        }
        OutsideCause::NodeMissing { .. } => get("nodes"),
        OutsideCause::Provisioning { is_driver_missing: true, .. } => get("csinodes"),
        OutsideCause::Provisioning { claim, .. } => describe("persistentvolumeclaim", claim),
        OutsideCause::VolumeInUse(_) => get("volumeattachments"),
        OutsideCause::InitContainer(container) if container.has_log() => {
            logs(subject).flag("--container", &container.name)
        }
        OutsideCause::NotReady { evidence: Unreadiness::Container(container), .. }
            if container.progress == ContainerProgress::NotRunning
                && container.last_termination.is_some() =>
        {
            logs(subject).flag("--container", &container.name)
        }
        OutsideCause::KubeletRejected { node, .. }
        | OutsideCause::KubeletEvicted {
            node,
            eviction: KubeletEviction::LowOn(_) | KubeletEviction::Preemption | KubeletEviction::NodeShutdown,
            ..
        } => describe_node(node),
        OutsideCause::KubeletEvicted { .. } => events("reason=Evicted"),
        OutsideCause::PodFailed(PodFailure::Container { name, reason, .. }) if !is_start_error(reason) => {
            logs(subject).flag("--container", name)
        }
        OutsideCause::UpdateFailed { .. } => events("involvedObject.kind=StatefulSet"),
        OutsideCause::ReplicasMissing => events("type=Warning"),
        OutsideCause::NotCreated(failure) => match failure.kind() {
            CreateFailureKind::Quota => describe_all("resourcequotas"),
            CreateFailureKind::LimitRange => describe_all("limitranges"),
            CreateFailureKind::Other => events("reason=FailedCreate"),
        },
        _ => describe("pod", subject),
    }
}
