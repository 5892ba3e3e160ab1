//! A recording, split into what users did and what followed from the scheduler's decisions.

use std::sync::Arc;

use schedscope_api::objects::Node;
use schedscope_api::{Duration, Kind, NamespacedName, Object, Str, Time};
use schedscope_recording::Header;
use schedscope_scheduler::input::Command;

use super::images::{ImageCatalog, ImageChange};
use super::limits::RerunLimits;
use super::moment::Moment;
use super::pods::{PodId, RecordedPods};

/// What a rerun takes from a recording. Any number of reruns can share it.
#[derive(Debug)]
pub struct Script {
    pub(super) header: Header,
    /// What happens at its recorded time, in order.
    pub(super) entries: Vec<(Moment, Entry)>,
    pub(super) pods: RecordedPods,
    pub(super) images: ImageCatalog,
    /// The typical time from one cycle to the next while pods were queued.
    pub(super) cycle_time: Duration,
    pub(super) end: Time,
    /// The limits that all reruns have.
    pub(super) limits: RerunLimits,
}

/// Something that happens at its recorded time, whatever the scheduler decides.
#[derive(Debug)]
pub(super) enum Entry {
    /// Creates or replaces an object other than a pod.
    Apply(Object),
    /// Replaces a node, whose images depend on the pods that the rerun has placed there.
    UpdateNode(Arc<Node>, ImageChange),
    Remove(Kind, NamespacedName),
    CreatePod(PodId),
    /// Deletes a pod, or the pod that stands for it in the rerun.
    DeletePod(PodId),
    /// Evicts a pod, if the rerun has it on the node that is being vacated.
    EvictPod(PodId),
    /// Evicts the pods that only the rerun has on a node, which is drained or lost.
    Vacate(Str),
    /// The initial list of objects is complete.
    Listed,
    /// The recorded scheduler runs a cycle or a phase. A rerun keeps that pace, including the pauses of a user.
    Step(Step),
    /// Whether the recorded scheduler has nothing to do from now on, so that its pace is no limit.
    Idle(bool),
    Timeout,
    /// A command that does not depend on the state of a cycle.
    Command(Command),
}

#[derive(Debug)]
pub(super) enum Step {
    Cycle,
    Phase {
        starts_cycle: bool,
    },
    /// The start of a pod's cycle ahead of the queue.
    Pop(NamespacedName),
}
