//! Transient states that resolve without intervention, such as an image pull, and how long each normally takes.
//!
//! Within that time, the report advises waiting. After it, the state is reported as a failure.

use std::fmt::{self, Display, Formatter};

use schedscope_api::objects::Pod;
use schedscope_api::startup::StartupError;
use schedscope_api::time::format_age;
use schedscope_api::{Duration, NamespacedName, Str, Time};

use super::reports::ClusterReport;
use super::vendors::suggests_device;
use crate::autoscaling::NODE_START;
use crate::causes::{Cause, ClaimCause, OutsideCause, TaintClass, known_taint};
use crate::cluster::ClusterState;

const PROVISIONING: Duration = Duration::from_secs(2 * 60);
/// After this time, kube-controller-manager stops waiting for a kubelet to unmount a volume.
const DETACHMENT: Duration = Duration::from_secs(6 * 60);
/// An image of many gigabytes can take this long.
const IMAGE_PULL: Duration = Duration::from_secs(15 * 60);
/// Only a slow application takes longer.
const POD_START: Duration = Duration::from_secs(2 * 60);
/// The taints for the conditions with which a node registers.
const NEW_NODE_TAINTS: [&str; 2] = ["node.kubernetes.io/not-ready", "node.kubernetes.io/network-unavailable"];

/// What a pod waits for, and for how long it has. `Display` gives one sentence without a final period.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wait {
    /// What is under way.
    pub process: Process,
    /// The time from its start to the capture of the input.
    pub elapsed: Duration,
}

/// Something that a component of the cluster completes without help.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Process {
    /// This new node gets its network and its devices, and loses its startup taints.
    NodeStart(Str),
    /// A provisioner creates the volume of a claim.
    Provisioning,
    /// A volume is detached from the node of its last pod.
    Detachment,
    /// The kubelet pulls an image, according to the pod's last Event.
    ImagePull,
    /// The kubelet creates the containers, runs the init containers, and probes the others.
    PodStart,
}

impl Wait {
    /// Interprets the cause of a pod as a wait for a process that ends by itself, such as an image pull. Returns `None`
    /// if the cause is an error, or if the input does not show when the wait began.
    pub(super) fn find(
        cluster: ClusterState<'_>,
        pod: &Pod,
        cause: &Cause,
        reports: &[ClusterReport],
    ) -> Option<Self> {
        let now = cluster.inventory.captured_at?;
        let (process, start) = node_start(cluster, cause).or_else(|| for_pod(cluster, pod, cause))?;

        let is_pulling = process == Process::PodStart && reports.iter().any(|it| it.reason == "Pulling");
        let process = if is_pulling { Process::ImagePull } else { process };
        let wait = Self { process, elapsed: now.saturating_since(start) };

        // An old node in that state may have been healthy for most of its age.
        let is_old_node = matches!(wait.process, Process::NodeStart(_)) && wait.is_overdue();
        (!is_old_node).then_some(wait)
    }

    /// Returns the time within which the wait normally ends.
    pub const fn normal_duration(&self) -> Duration {
        match self.process {
            Process::NodeStart(_) => NODE_START,
            Process::Provisioning => PROVISIONING,
            Process::Detachment => DETACHMENT,
            Process::ImagePull => IMAGE_PULL,
            Process::PodStart => POD_START,
        }
    }

    /// Returns whether the wait has become a fault.
    pub fn is_overdue(&self) -> bool {
        self.elapsed >= self.normal_duration()
    }
}

/// If the cause is normal while a node starts, returns the startup of the newest affected node, with its creation time.
fn node_start(cluster: ClusterState<'_>, cause: &Cause) -> Option<(Process, Time)> {
    let objects = cluster.objects();
    let names: Vec<&Str> = match cause {
        Cause::NodeCondition { nodes, taint, .. } if NEW_NODE_TAINTS.contains(&&*taint.key) => {
            nodes.names.iter().collect()
        }
        Cause::Taint { nodes, taint, .. } if known_taint(taint)?.class == TaintClass::Startup => {
            nodes.names.iter().collect()
        }
        Cause::ResourceNotAdvertised { resource, nearest: None, is_elsewhere: false, .. } => objects
            .nodes
            .values()
            .filter(|node| suggests_device(node, resource))
            .map(|node| node.name())
            .collect(),
        Cause::Outside(OutsideCause::NodeNotReady { node, condition }) if condition.status == "False" => {
            vec![node]
        }
        Cause::Outside(OutsideCause::PodSandbox { node, error: Some(StartupError::NoNetworkPlugin) }) => {
            vec![node]
        }
        _ => return None,
    };

    let joined = |name: &Str| reported(cluster, objects.node(name)?.metadata.creation_timestamp);
    let (start, name) = names.into_iter().filter_map(|name| Some((joined(name)?, name))).max()?;
    Some((Process::NodeStart(name.clone()), start))
}

fn for_pod(cluster: ClusterState<'_>, pod: &Pod, cause: &Cause) -> Option<(Process, Time)> {
    let created = cluster.inventory.pending_pod(pod).and_then(|it| it.created);
    let scheduled = pod.condition("PodScheduled").and_then(|it| it.last_transition_time).max(created);
    let claimed = |key: &NamespacedName| {
        reported(cluster, cluster.objects().persistent_volume_claims.get(key)?.metadata.creation_timestamp)
    };
    let status = cluster.inventory.pod_columns.get(&pod.key()).map(|it| &*it.status);

    let (process, start) = match cause {
        Cause::Claim { claim, detail: ClaimCause::NotProvisioned { is_driver_missing: false, .. } } => {
            (Process::Provisioning, claimed(claim).or(created))
        }
        Cause::Outside(cause) => match cause {
            OutsideCause::Provisioning { claim, is_driver_missing: false, .. } => {
                (Process::Provisioning, claimed(claim).max(created))
            }
            OutsideCause::VolumeInUse(volume) if volume.awaits_detachment() => {
                (Process::Detachment, scheduled)
            }
            OutsideCause::Starting { .. } => (Process::PodStart, scheduled),
            OutsideCause::InitContainer(it) if it.reason.is_empty() && it.exit_code.is_none() => {
                (Process::PodStart, scheduled)
            }
            OutsideCause::NotReady { is_node_ready: true, .. } if status == Some("Running") => {
                (Process::PodStart, scheduled)
            }
            _ => return None,
        },
        _ => return None,
    };
    Some((process, start?))
}

/// Returns `time` if it comes from the input. A sandbox fills in missing timestamps from its own clock, so a time that
/// is not before the capture of the input is discarded.
fn reported(cluster: ClusterState<'_>, time: Option<Time>) -> Option<Time> {
    time.filter(|time| Some(*time) < cluster.inventory.captured_at)
}

impl Display for Wait {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let elapsed = format_age(self.elapsed);
        match &self.process {
            Process::NodeStart(node) => write!(f, "Node {node} has been starting for {elapsed}")?,
            Process::Provisioning => write!(f, "The claim has waited for its volume for {elapsed}")?,
            Process::Detachment => write!(f, "The pod has waited for the detachment for {elapsed}")?,
            Process::ImagePull => write!(f, "The pod has waited for its image for {elapsed}")?,
            Process::PodStart => write!(f, "The pod has been starting for {elapsed}")?,
        }

        let minutes = self.normal_duration().as_secs() / 60;
        if self.is_overdue() {
            write!(f, ", which normally takes less than {minutes} minutes")
        } else {
            write!(f, ", and up to {minutes} minutes are normal")
        }
    }
}
