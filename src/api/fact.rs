//! Facts: observations that the scheduler does not read, such as `Preempted` Events, the final status of pods and watch
//! outages.
//!
//! A history records facts among the watch events. They affect no scheduling decision.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::finished_pod::PodEnd;
use crate::lifecycle::LifecycleMessage;
use crate::objects::Pod;
use crate::{Duration, Str, Time, Uid};

/// Maximum time between two inputs in the history of a running session, and between two reports of one [`Outage`].
pub const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(15);
/// The time without an input after which a session is no longer taken to be running.
pub const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(20);
/// How long a dead connection can go unnoticed, until its pings or keep-alive probes time out.
pub const MAX_DETECTION_TIME: Duration = Duration::from_secs(60);

/// An observation that a history records, but that affects no scheduling decision.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Fact {
    /// An Event names the preemptor of a pod.
    Preempted(PreemptedEvent),
    /// A pod has reached the phase `Succeeded` or `Failed`. For a scheduler, its deletion follows, unless that was in a gap.
    Finished(LastStatus),
    /// The watch of pods or nodes is or was behind the cluster. It is repeated while it lasts.
    Outage(Outage),
}

/// Identifies one pod among those that have had its name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct PodReference {
    /// `metadata.namespace`.
    pub namespace: Str,
    /// `metadata.name`.
    pub name: Str,
    /// `metadata.uid`.
    pub uid: Uid,
}

impl From<&Pod> for PodReference {
    fn from(pod: &Pod) -> Self {
        let key = pod.key();
        Self { namespace: key.namespace, name: key.name, uid: pod.uid().clone() }
    }
}

/// An Event with the reason `Preempted`. Tenants can write Events, so it proves nothing by itself.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct PreemptedEvent {
    /// The pod that the Event is about.
    pub victim: PodReference,
    /// The victim's node.
    pub node: Str,
    /// The UID of the preemptor.
    pub preemptor: Uid,
}

impl PreemptedEvent {
    /// Reads the message of an Event about `victim`. Returns `None` unless it names a pod as the preemptor.
    pub fn parse(victim: &Pod, message: &str) -> Option<Self> {
        let message = LifecycleMessage::parse("Preempted", message)?;
        Some(Self {
            victim: victim.into(),
            node: message.get("{node}")?.into(),
            preemptor: message.get("{uid}")?.into(),
        })
    }
}

/// The status with which a pod has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastStatus {
    /// The pod.
    pub pod: PodReference,
    /// Its node, under the key by which the index of a recording finds it.
    #[serde(rename = "nodeName", default)]
    pub node: Str,
    /// Why it has ended.
    pub end: PodEnd,
    /// The message of a kubelet that has rejected or evicted it, without the credentials in URLs. Otherwise empty.
    pub message: Str,
    /// When its kubelet set the condition `DisruptionTarget`. No field has the time of another end.
    pub at: Option<Time>,
}

/// A period in which changes were received late or not at all. `Display` gives `from TIME to TIME` or `since TIME`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Outage {
    /// The last time at which the objects are known to have been current.
    pub start: Time,
    /// When they were current again, if that is known.
    pub end: Option<Time>,
    /// Whether only the result of the changes to pods is known. Otherwise, a resumed watch has delivered each of them.
    pub has_lost_events: bool,
}

impl Outage {
    /// Creates a period whose events were all received by its end.
    pub const fn delay(start: Time, end: Time) -> Self {
        Self { start, end: Some(end), has_lost_events: false }
    }
}

impl fmt::Display for Outage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let start = self.start.to_rfc3339();
        match self.end {
            Some(end) => write!(f, "from {start} to {}", end.to_rfc3339()),
            None => write!(f, "since {start}"),
        }
    }
}
