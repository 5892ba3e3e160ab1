//! A bounded log of the stages through which pods pass on their way to a node.
//!
//! It is kept while tracing and in lean mode, is never read by the scheduler, and is not part of the digest.

use schedscope_api::objects::Pod;
use schedscope_api::{Duration, NamespacedName, Str};

use super::Scheduler;
use crate::queue::QueueName;

/// Where a pod is in the scheduler.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PodStage {
    /// In a queue.
    Queued(QueueName),
    /// In a scheduling cycle.
    Scheduling,
    /// Waiting at Permit.
    Permit,
    /// In a binding cycle, after Permit.
    Binding,
    /// Bound, after the wait that `scheduler_pod_scheduling_sli_duration_seconds` measures.
    Bound(Duration),
    /// Deleted before it was bound, bound by another scheduler, or done with a resize.
    Removed,
}

impl PodStage {
    /// Returns whether the pod has left the scheduler.
    pub const fn is_final(self) -> bool {
        matches!(self, Self::Bound(_) | Self::Removed)
    }
}

/// A pod's entry into a stage.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StageChange {
    /// The pod.
    pub pod: NamespacedName,
    /// The name of the pod's controller, or else of its pod group. Set only when the pod enters a queue.
    pub owner: Option<Str>,
    /// The new stage.
    pub stage: PodStage,
}

impl Scheduler {
    /// Returns the total number of stage changes logged.
    pub const fn n_stage_changes(&self) -> u64 {
        self.log.n_stage_changes
    }

    /// Returns the stage changes after the first `n`, except those that were dropped from the log.
    pub fn stage_changes_after(&self, n: u64) -> impl Iterator<Item = &StageChange> {
        let n_new = usize::try_from(self.log.n_stage_changes.saturating_sub(n)).unwrap_or(usize::MAX);
        self.log.stage_changes.range(self.log.stage_changes.len().saturating_sub(n_new)..)
    }

    /// Returns the number of pods in a queue.
    pub fn queue_len(&self, queue: QueueName) -> usize {
        self.queue.len(queue)
    }

    pub(crate) fn record_stage(&mut self, pod: &NamespacedName, stage: PodStage) {
        if self.options.is_tracing || self.log.is_lean {
            let owner = match stage {
                PodStage::Queued(_) => self.shared.objects.pods.get(pod).and_then(|pod| owner_name(pod)),
                _ => None,
            };
            self.log.add_stage_change(StageChange { pod: pod.clone(), owner, stage });
        }
    }
}

fn owner_name(pod: &Pod) -> Option<Str> {
    let controller = pod.metadata.controller().map(|owner| Str::from(&*owner.name));
    controller.or_else(|| pod.pod_group_name().cloned())
}
