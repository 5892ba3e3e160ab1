//! A pod with the values that are precomputed when it is added.
//!
//! Mirrors `framework.PodInfo` and `QueuedPodInfo` of `pkg/scheduler/framework/types.go`.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::scheduling_operation::SchedulingOperation;
use crate::framework::saved::saved_struct;
use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Str, Time, Uid};

use super::affinity_terms::PodAffinityTerms;
use super::events::ClusterEvent;
use super::label_bits::LabelBits;
use super::pod_class_key::PodClassKey;
use super::pod_resources::{PodResources, RequestOptions, has_plain_requests};

/// A pod and its precomputed values.
#[derive(Clone, Debug, PartialEq)]
pub struct PodInfo {
    /// The pod as it is in the API.
    pub pod: Arc<Pod>,
    /// The pod's requests, as NodeInfo counts them.
    pub resources: PodResources,
    /// The pod's affinity and anti-affinity terms, if any.
    pub affinity: Option<Arc<PodAffinityTerms>>,
    /// The claims that the pod's volumes refer to by name, one per volume.
    pub claims: Vec<NamespacedName>,
    /// A Bloom filter of the pod's labels.
    pub label_bits: LabelBits,
    /// What the pod has in common with its replicas.
    pub class: Arc<PodClassKey>,
    /// [`Pod::priority`]. This and the following fields save reading the pod when many are compared.
    pub priority: i32,
    /// `status.startTime`.
    pub start_time: Option<Time>,
    /// Whether its controller is a DaemonSet or a node.
    pub is_daemon: bool,
}

impl PodInfo {
    /// Precomputes a pod's values with the default feature gates.
    pub fn new(pod: Arc<Pod>) -> Self {
        Self::with_options(pod, RequestOptions::default())
    }

    /// Precomputes a pod's values with the given request options.
    pub fn with_options(pod: Arc<Pod>, options: RequestOptions) -> Self {
        let class = Arc::new(PodClassKey::new(&pod));
        let resources = PodResources::with_options(&pod, options);
        Self::from_parts(pod, resources, class)
    }

    /// Like [`Self::with_options`], given the pod's class.
    pub(crate) fn from_parts(pod: Arc<Pod>, resources: PodResources, class: Arc<PodClassKey>) -> Self {
        let namespace = &pod.metadata.namespace;
        Self {
            resources,
            affinity: class.affinity().cloned(),
            claims: pod.claim_names().map(|name| NamespacedName::new(namespace.clone(), name)).collect(),
            label_bits: class.label_bits(),
            class,
            priority: pod.priority(),
            start_time: pod.status.start_time,
            is_daemon: pod.metadata.controller().is_some_and(|it| matches!(&*it.kind, "DaemonSet" | "Node")),
            pod,
        }
    }

    /// Returns [`Self::resources`] if they are the same under all [`RequestOptions`], as for nearly every pending pod.
    pub fn plain_resources(&self) -> Option<&PodResources> {
        has_plain_requests(&self.pod).then_some(&self.resources)
    }

    /// Returns whether `other` must leave room for this pod on its nominated node, which it must unless it has a higher
    /// priority.
    pub fn takes_precedence_over(&self, other: &Self) -> bool {
        self.priority >= other.priority && self.uid() != other.uid()
    }

    /// Returns `metadata.uid`.
    pub fn uid(&self) -> &Uid {
        self.pod.uid()
    }
}

/// A pod in the scheduling queue, with the state of its attempts.
#[derive(Clone, Debug, PartialEq)]
pub struct QueuedPodInfo {
    /// The pod.
    pub pod_info: Arc<PodInfo>,
    /// The version of the pod that was signed for batching, when it was added or last updated in the queue.
    /// Updates while it was in flight are included only in newer releases.
    pub signed_pod: Arc<Pod>,
    /// When the pod entered the queue or last failed.
    pub timestamp: Time,
    /// Scheduling attempts so far.
    pub attempts: u32,
    /// When the pod's backoff ends, or zero if it has none.
    pub backoff_expiration: Time,
    /// Number of attempts that ended as unschedulable. Determines the backoff duration.
    pub unschedulable_count: u32,
    /// Number of consecutive errors. If above 0, it determines the backoff duration instead.
    pub consecutive_errors_count: u32,
    /// Whether the pod was last moved by the flush of unschedulable pods.
    pub was_flushed_from_unschedulable: bool,
    /// When the pod was last flushed since its last attempt, if that postpones the next flush.
    pub flush_timestamp: Option<Time>,
    /// When the pod first entered activeQ, or `None` if it has always been gated.
    pub initial_attempt_timestamp: Option<Time>,
    /// The plugins that rejected the pod.
    pub unschedulable_plugins: BTreeSet<Str>,
    /// The plugins that returned Pending.
    pub pending_plugins: BTreeSet<Str>,
    /// The PreEnqueue plugin that gates the pod, or empty if there is none.
    pub gating_plugin: Str,
    /// The events that the gating plugin registered.
    pub gating_plugin_events: Vec<ClusterEvent>,
}

impl QueuedPodInfo {
    /// Stands in for the gating plugin of a pod that the operator holds.
    pub(crate) const HELD: &str = "HeldByOperator";

    /// Creates the entry for a newly added pod.
    pub fn new(pod_info: Arc<PodInfo>, now: Time) -> Self {
        Self {
            signed_pod: Arc::clone(&pod_info.pod),
            pod_info,
            timestamp: now,
            attempts: 0,
            backoff_expiration: Time::ZERO,
            unschedulable_count: 0,
            consecutive_errors_count: 0,
            was_flushed_from_unschedulable: false,
            flush_timestamp: None,
            initial_attempt_timestamp: None,
            unschedulable_plugins: BTreeSet::new(),
            pending_plugins: BTreeSet::new(),
            gating_plugin: Str::from(""),
            gating_plugin_events: Vec::new(),
        }
    }

    /// Returns the pod.
    pub fn pod(&self) -> &Arc<Pod> {
        &self.pod_info.pod
    }

    /// Returns `metadata.uid`.
    pub fn uid(&self) -> &Uid {
        self.pod_info.uid()
    }

    /// Returns what the pod is queued for.
    pub fn operation(&self) -> SchedulingOperation {
        SchedulingOperation::of(self.pod())
    }

    /// Returns the time from which the pod's wait for the next flush is counted.
    pub fn waiting_since(&self) -> Time {
        self.flush_timestamp.unwrap_or(self.timestamp)
    }

    /// Returns whether the operator holds the pod. It then counts as gated.
    pub(crate) fn is_held(&self) -> bool {
        *self.gating_plugin == *Self::HELD
    }

    /// Returns whether a PreEnqueue plugin gates the pod.
    pub fn is_gated(&self) -> bool {
        !self.gating_plugin.is_empty()
    }

    /// Iterates over all plugins that rejected the pod, including those that returned Pending.
    pub fn rejector_plugins(&self) -> impl Iterator<Item = &Str> {
        self.unschedulable_plugins.union(&self.pending_plugins)
    }
}

saved_struct!(QueuedPodInfo {
    pod_info, signed_pod, timestamp, attempts, backoff_expiration, unschedulable_count, consecutive_errors_count,
    was_flushed_from_unschedulable, flush_timestamp, initial_attempt_timestamp, unschedulable_plugins => Keyword,
    pending_plugins => Keyword, gating_plugin => Keyword, gating_plugin_events
});
