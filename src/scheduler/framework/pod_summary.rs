//! The numbers of a pod that a node stores next to those of its other pods.

use schedscope_api::Time;

use super::label_bits::LabelBits;
use super::pod_info::PodInfo;

/// What a scan over many pods reads of each. The pods themselves are scattered across the heap, so reading them
/// costs several times as much.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PodSummary {
    /// A Bloom filter of the pod's labels.
    pub label_bits: LabelBits,
    /// `spec.priority`, or 0 if it is unset.
    pub priority: i32,
    /// `status.startTime`.
    pub start_time: Option<Time>,
    /// Whether the pod has required anti-affinity terms.
    pub has_required_anti_affinity: bool,
    pub(super) has_scalar_resources: bool,
    /// The requests for CPU, memory and ephemeral storage, then the nonzero requests for CPU and memory.
    pub(super) requests: [i64; 5],
}

impl PodSummary {
    /// Summarizes a pod.
    pub fn of(pod: &PodInfo) -> Self {
        let resources = &pod.resources;
        let requests = &resources.requests;

        Self {
            label_bits: pod.label_bits,
            priority: pod.priority,
            start_time: pod.start_time,
            has_required_anti_affinity: pod
                .affinity
                .as_ref()
                .is_some_and(|it| !it.required_anti_affinity.is_empty()),
            has_scalar_resources: !requests.scalar_resources.is_empty(),
            requests: [
                requests.milli_cpu,
                requests.memory,
                requests.ephemeral_storage,
                resources.non_zero_milli_cpu,
                resources.non_zero_memory,
            ],
        }
    }
}
