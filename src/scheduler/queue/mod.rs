//! The scheduling queue: holds all unscheduled pods and determines when each is scheduled next.
//!
//! Mirrors `pkg/scheduler/backend/queue`. A pod is in exactly one of these states:
//! - *activeQ*: ready to be scheduled, in the order of the QueueSort plugin;
//! - *backoffQ*: failed recently and waits for its backoff to expire. Pods that failed with an error are in a
//!   separate queue, which is never popped early;
//! - *unschedulablePods*: rejected, or gated by a PreEnqueue plugin, and waits for an event;
//! - *in flight*: popped, and the attempt has not finished.
//!
//! The queue reads no clock and calls only plugins: the caller passes the current time. It does not own the
//! [`Nominator`], because plugins read the nominator during queue operations. Operations return their effect
//! on nominations as [`NominationChanges`].

mod active_queue;
mod backoff_policy;
mod backoff_queue;
mod digest;
mod hints;
mod move_log;
mod nominator;
mod pending;
mod scheduling_queue;
mod sorted_pods;
#[cfg(test)]
mod tests;
mod unschedulable_pods;

pub use backoff_policy::Backoff;
pub use move_log::{HintResult, MoveLogLevel, PluginHint, QueueMove};
pub use nominator::{NominationChanges, Nominator};
pub use pending::{BackoffPod, InFlightPod, PendingPods, UnschedulablePod};
pub use scheduling_queue::SchedulingQueue;

use std::collections::BTreeMap;

use crate::config::FeatureGates;
use crate::framework::runtime::QueueingHintMap;
use crate::framework::saved::saved_enum;
use crate::framework::{Framework, Handle, QueuedPodInfo};
use crate::named_enum::named_enum;
use schedscope_api::objects::Pod;
use schedscope_api::{Duration, NamespacedName, Str};

/// Backoff and timeout settings of the queue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QueueOptions {
    /// Backoff after the first failure. Doubles with each further failure.
    pub pod_initial_backoff: Duration,
    /// Maximum backoff. Zero disables backoff.
    pub pod_max_backoff: Duration,
    /// Maximum time in unschedulablePods before a pod is retried without an event.
    pub pod_max_in_unschedulable_pods_duration: Duration,
    /// Whether backoffQ is popped when activeQ is empty (`SchedulerPopFromBackoffQ`). This also truncates
    /// backoff deadlines to whole seconds.
    pub pop_from_backoff_q: bool,
    /// Whether the pods of a group are scheduled together (`GenericWorkload`). A member that fails is then
    /// retried after its backoff, without waiting for an event.
    pub has_pod_groups: bool,
    /// The feature gates and the behaviors of the release.
    pub gates: FeatureGates,
}

impl Default for QueueOptions {
    fn default() -> Self {
        Self {
            pod_initial_backoff: Duration::from_secs(1),
            pod_max_backoff: Duration::from_secs(10),
            pod_max_in_unschedulable_pods_duration: Duration::from_secs(5 * 60),
            pop_from_backoff_q: true,
            has_pod_groups: false,
            gates: FeatureGates::default(),
        }
    }
}

/// The parts of a profile that the queue uses.
#[derive(Clone, Debug, Default)]
pub struct QueueProfile {
    /// The profile's framework, used to run the PreEnqueue plugins.
    pub framework: Framework,
    /// The events that the plugins registered, with their queueing hints.
    pub hints: QueueingHintMap,
    /// The part of `framework` that evaluates deferred resizes, unless the profile ignores them.
    pub resize_framework: Option<Framework>,
}

impl QueueProfile {
    /// Creates the profile of a framework.
    pub fn new(framework: Framework, hints: QueueingHintMap) -> Self {
        Self { resize_framework: framework.for_resizes(), framework, hints }
    }

    /// Returns the plugins that run for a queued pod.
    pub(crate) fn framework_for(&self, pod: &Pod) -> &Framework {
        match &self.resize_framework {
            Some(framework) if pod.has_deferred_resize() => framework,
            _ => &self.framework,
        }
    }

    pub(crate) fn frameworks_mut(&mut self) -> impl Iterator<Item = &mut Framework> {
        std::iter::once(&mut self.framework).chain(&mut self.resize_framework)
    }
}

/// The context that queue operations require.
#[derive(Clone, Copy)]
pub struct QueueEnv<'a> {
    /// The handle for PreEnqueue plugins and hint functions. Its framework is replaced by that of the pod's
    /// profile.
    pub handle: Handle<'a>,
    /// The profiles by `schedulerName`.
    pub profiles: &'a BTreeMap<Str, QueueProfile>,
}

named_enum! {
    /// One of the queues that a pod can enter.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum QueueName {
        /// activeQ.
        Active,
        /// backoffQ, including its error queue.
        Backoff,
        /// unschedulablePods.
        Unschedulable,
    }
}

impl QueueName {
    /// Returns the name of the structure in kube-scheduler's queue.
    pub const fn label(self) -> &'static str {
        match self {
            Self::Active => "activeQ",
            Self::Backoff => "backoffQ",
            Self::Unschedulable => "unschedulablePods",
        }
    }
}

named_enum! {
    /// How to requeue a pod after an event, combining the hints of all plugins.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum QueueingStrategy {
        /// The pod stays in unschedulablePods.
        Skip,
        /// The pod moves to activeQ, or to backoffQ if its backoff has not expired.
        AfterBackoff => "QueueAfterBackoff",
        /// The pod moves to activeQ, ignoring its backoff.
        Immediately => "QueueImmediately",
    }
}

named_enum! {
    /// The queue that a pod was popped from.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum PoppedFrom {
        /// activeQ.
        ActiveQ => "activeQ",
        /// backoffQ, because activeQ was empty.
        BackoffQ => "backoffQ",
    }
}

/// A pod that was popped for scheduling.
#[derive(Clone, Debug, PartialEq)]
pub struct Popped {
    /// The pod, with this attempt already counted. It still lists the plugins that rejected the previous
    /// attempt; the failure handler replaces them.
    pub info: QueuedPodInfo,
    /// The queue that the pod was popped from.
    pub from: PoppedFrom,
}

/// An error from returning a pod to the queue.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum QueueError {
    /// A pod with the same name is already queued.
    #[error("Pod {pod} is already present in {}", description(*.queue))]
    AlreadyPresent {
        /// The pod.
        pod: NamespacedName,
        /// The queue that contains the pod.
        queue: QueueName,
    },
}

const fn description(queue: QueueName) -> &'static str {
    match queue {
        QueueName::Active => "the active queue",
        QueueName::Backoff => "the backoff queue",
        QueueName::Unschedulable => "unschedulable queue",
    }
}

saved_enum!(PoppedFrom { ActiveQ, BackoffQ });
