//! What a cluster states about its pods beyond the objects that a scheduler reads.
//!
//! A history records facts among the watch events. They affect no scheduling decision.

use serde::{Deserialize, Serialize};

use crate::finished_pod::PodEnd;
use crate::lifecycle::LifecycleMessage;
use crate::objects::Pod;
use crate::{Str, Time, Uid};

/// A statement for the history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Fact {
    /// An Event names the preemptor of a pod.
    Preempted(PreemptedEvent),
    /// A pod has reached the phase `Succeeded` or `Failed`. For a scheduler, its deletion follows.
    Finished(LastStatus),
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
    /// Why it has ended.
    pub end: PodEnd,
    /// The message of a kubelet that has rejected or evicted it, without the credentials in URLs. Otherwise empty.
    pub message: Str,
    /// The newest time in the status.
    pub at: Option<Time>,
}
