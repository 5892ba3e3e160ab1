//! Pods in the phase `Succeeded` or `Failed`, and why they have ended.
//!
//! The phase does not show that: a pod that its kubelet evicts has succeeded if it exits with 0 on SIGTERM. See
//! <https://kubernetes.io/docs/concepts/scheduling-eviction/node-pressure-eviction/>.

use std::fmt::{self, Display, Formatter};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::objects::Pod;
use crate::reported::{ObjectId, Observation, Reported};
use crate::{Str, Time};

/// The reasons with which a kubelet rejects a pod, and for which [`KubeletRejection`] has no variant.
const OTHER_REJECTIONS: [(&str, &str); 9] = [
    ("AppArmor", "the node cannot enforce its AppArmor profile"),
    ("PodFeatureUnsupported", "it uses a feature that the node lacks"),
    ("PodOSNotSupported", "it is for another operating system"),
    ("PodOSSelectorNodeLabelDoesNotMatch", "it is for another operating system"),
    ("SMTAlignmentError", "its cpu request is not a number of whole cores"),
    ("TaintToleration", "it does not tolerate a NoExecute taint of the node"),
    ("TopologyAffinityError", "its resources cannot be aligned on NUMA nodes"),
    ("UnexpectedAdmissionError", "its devices, cpus or memory cannot be allocated"),
    ("VolumeAttachmentLimitExceeded", "the node cannot attach more volumes"),
];
/// Maximum length of a resource name with its prefix.
const MAX_NAME_LEN: usize = 317;

/// A pod in the phase `Succeeded` or `Failed`, which a scheduler's watch excludes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct FinishedPod {
    /// The pod. In a recording, it has only its identity, its controller, its node and its phase.
    pub pod: Arc<Pod>,
    /// The newest time in its status, or else its creation time.
    pub at: Option<Time>,
    /// Why it has ended.
    pub end: PodEnd,
}

/// Why a pod has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum PodEnd {
    /// Its containers have exited with 0 by themselves.
    Succeeded,
    /// Its kubelet did not admit it.
    Rejected(KubeletRejection),
    /// Its kubelet stopped it.
    Evicted(KubeletEviction),
    /// It has failed in another way.
    Failed(PodFailure),
}

/// Why a kubelet does not admit a pod. `Display` gives a clause about the pod, followed by the kubelet's reason.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum KubeletRejection {
    /// The node has too little of this resource.
    OutOf(Str),
    /// The node does not match the pod's node selector or required node affinity.
    NodeAffinity,
    /// Another pod has one of its host ports.
    NodePorts,
    /// The node has this condition, such as `DiskPressure`.
    Pressure(Str),
    /// The pod sets an unsafe sysctl that the kubelet does not allow.
    SysctlForbidden,
    /// Another well-known `status.reason`.
    Other(Str),
}

/// Why a kubelet stops a pod. `Display` gives a clause about the pod.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum KubeletEviction {
    /// The node was low on this resource.
    LowOn(Str),
    /// The emptyDir volume with this name exceeded its `sizeLimit`.
    EmptyDirLimit(Str),
    /// The pod or a container exceeded its limit for `ephemeral-storage`.
    StorageLimit,
    /// A critical pod, such as a static pod, needed its resources.
    Preemption,
    /// The node was shutting down.
    NodeShutdown,
    /// The input lacks the kubelet's message, or that is not recognized.
    Unknown,
}

/// How a pod has failed without its kubelet rejecting or evicting it. `Display` gives a sentence without a period.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum PodFailure {
    /// A container has failed.
    Container {
        /// Its name.
        name: Str,
        /// The reason of its terminated state, such as `OOMKilled`.
        reason: Str,
        /// Its exit code.
        exit_code: i32,
    },
    /// The pod has exceeded its `activeDeadlineSeconds`.
    Deadline,
    /// The control plane has ended it, with this reason in the `DisruptionTarget` condition.
    Disrupted(Str),
    /// The pod has this `status.reason`, which may be empty.
    Other(Str),
}

/// The parts of a finished pod's status that [`Pod`] does not store.
pub(crate) struct FinalStatus {
    pub reason: Str,
    pub message: String,
    pub failed_container: Option<PodFailure>,
}

impl FinishedPod {
    /// Finds out why a pod has ended. Events stand in for a message that the input lacks.
    pub(crate) fn new(pod: Arc<Pod>, status: &FinalStatus, reported: &Reported) -> Self {
        let disruption = pod.condition("DisruptionTarget").filter(|it| it.status == "True");
        let is_by_kubelet = disruption.is_some_and(|it| it.reason == "TerminationByKubelet");
        let event = kubelet_events(reported, &pod).find(|it| matches!(&*it.reason, "Evicted" | "Preempting"));

        let reason = match event {
            Some(event) if status.reason.is_empty() => &event.reason,
            _ => &status.reason,
        };
        let messages = [Some(&status.message), disruption.map(|it| &it.message), event.map(|it| &it.message)];
        let message = messages.into_iter().flatten().find(|it| !it.is_empty()).map_or("", String::as_str);

        let end = if let Some(rejection) = KubeletRejection::parse(reason, message) {
            PodEnd::Rejected(rejection)
        } else if let Some(eviction) = KubeletEviction::parse(reason, message) {
            PodEnd::Evicted(eviction)
        } else if is_by_kubelet || &**reason == "Evicted" {
            PodEnd::Evicted(KubeletEviction::Unknown)
        } else if let Some(condition) = disruption {
            PodEnd::Failed(PodFailure::Disrupted(leading_name(&condition.reason)))
        } else if &**reason == "DeadlineExceeded" {
            PodEnd::Failed(PodFailure::Deadline)
        } else if pod.status.phase == "Succeeded" {
            PodEnd::Succeeded
        } else {
            PodEnd::Failed(status.failed_container.clone().unwrap_or(PodFailure::Other(leading_name(reason))))
        };

        let changed = pod.status.conditions.iter().filter_map(|it| it.last_transition_time).max();
        let at = changed.max(pod.status.start_time).max(pod.metadata.creation_timestamp);
        Self { pod, at, end }
    }
}

impl PodEnd {
    /// Whether the kubelet has rejected or evicted the pod.
    pub const fn is_by_kubelet(&self) -> bool {
        matches!(self, Self::Rejected(_) | Self::Evicted(_))
    }
}

/// Returns the Events that a kubelet has reported for a pod, without those of an earlier pod with its name.
pub fn kubelet_events<'a>(reported: &'a Reported, pod: &'a Pod) -> impl Iterator<Item = &'a Observation> {
    let object = reported.get(&ObjectId::new("Pod", &pod.metadata.namespace, &pod.metadata.name));
    let observations = object.into_iter().flat_map(|it| &it.observations);
    observations.filter(|it| &*it.reporter == "kubelet" && (it.uid.is_empty() || it.uid == *pod.uid()))
}

/// Whether the reason of a container's state means that the runtime could not start its process, so that it has no log.
pub fn is_start_error(reason: &str) -> bool {
    matches!(reason, "ContainerCannotRun" | "RunContainerError" | "StartError")
}

/// Returns the name with which a text starts. No more of a message is kept, so that the result can be shared.
pub(crate) fn leading_name(text: &str) -> Str {
    let is_allowed = |c: &char| c.is_ascii_alphanumeric() || "-_./".contains(*c);
    text.chars().take_while(is_allowed).take(MAX_NAME_LEN).collect::<String>().trim_end_matches('.').into()
}

fn name_after(message: &str, phrase: &str) -> Option<Str> {
    let (_, rest) = message.split_once(phrase)?;
    Some(leading_name(rest)).filter(|name| !name.is_empty())
}

impl KubeletRejection {
    /// Recognizes a rejection in the reason and the message of a pod's status or Event.
    pub fn parse(reason: &str, message: &str) -> Option<Self> {
        match reason {
            "NodeAffinity" => Some(Self::NodeAffinity),
            "NodePorts" => Some(Self::NodePorts),
            "SysctlForbidden" => Some(Self::SysctlForbidden),
            "Evicted" => name_after(message, "The node had condition: [").map(Self::Pressure),
            _ if OTHER_REJECTIONS.iter().any(|(known, _)| *known == reason) => {
                Some(Self::Other(reason.into()))
            }
            _ => reason.strip_prefix("OutOf").map(leading_name).map(Self::OutOf),
        }
    }

    /// Returns the `status.reason` of a pod that is rejected in this way.
    pub fn reason(&self) -> String {
        match self {
            Self::OutOf(resource) => format!("OutOf{resource}"),
            Self::NodeAffinity => "NodeAffinity".to_owned(),
            Self::NodePorts => "NodePorts".to_owned(),
            Self::Pressure(_) => "Evicted".to_owned(),
            Self::SysctlForbidden => "SysctlForbidden".to_owned(),
            Self::Other(reason) => reason.to_string(),
        }
    }
}

impl KubeletEviction {
    fn parse(reason: &str, message: &str) -> Option<Self> {
        if reason == "Preempting" || message.contains("preempted by Kubelet") {
            Some(Self::Preemption)
        } else if matches!(reason, "NodeShutdown" | "Shutdown") || message.contains("node shutdown") {
            Some(Self::NodeShutdown)
        } else if message.contains("ephemeral local storage") || message.contains("local ephemeral storage") {
            Some(Self::StorageLimit)
        } else if let Some(volume) = name_after(message, "Usage of EmptyDir volume \"") {
            Some(Self::EmptyDirLimit(volume))
        } else {
            name_after(message, "low on resource: ").map(Self::LowOn)
        }
    }
}

impl Display for KubeletRejection {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::OutOf(resource) if &**resource == "pods" => f.write_str("the node is at its pod limit")?,
            Self::OutOf(resource) => write!(f, "the node has too little free {resource}")?,
            Self::NodeAffinity => f.write_str("the node does not match its node selector or affinity")?,
            Self::NodePorts => f.write_str("its host port is in use")?,
            Self::Pressure(condition) => write!(f, "the node has {condition}")?,
            Self::SysctlForbidden => f.write_str("it sets an unsafe sysctl")?,
            Self::Other(reason) => {
                let known = OTHER_REJECTIONS.iter().find(|(known, _)| **known == **reason);
                f.write_str(known.map_or("the node cannot run it", |(_, clause)| clause))?;
            }
        }
        write!(f, " ({})", self.reason())
    }
}

impl Display for KubeletEviction {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::LowOn(resource) => write!(f, "the node was low on {resource}"),
            Self::EmptyDirLimit(volume) => write!(f, "its emptyDir volume {volume} exceeded its sizeLimit"),
            Self::StorageLimit => f.write_str("it exceeded its ephemeral-storage limit"),
            Self::Preemption => f.write_str("a static or critical pod preempted it"),
            Self::NodeShutdown => f.write_str("the node was shutting down"),
            Self::Unknown => f.write_str("the input does not show why"),
        }
    }
}

impl Display for PodFailure {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Container { name, reason, .. } if is_start_error(reason) => {
                write!(f, "The process of container {name} could not be started ({reason})")
            }
            Self::Container { name, reason, exit_code } => {
                write!(f, "Container {name} exited with code {exit_code} ({reason})")
            }
            Self::Deadline => f.write_str("It ran for longer than its activeDeadlineSeconds"),
            Self::Disrupted(reason) => write!(f, "The control plane ended it ({reason})"),
            Self::Other(reason) if reason.is_empty() => {
                f.write_str("It failed, and the input does not show why")
            }
            Self::Other(reason) => write!(f, "It failed with the reason {reason}"),
        }
    }
}
