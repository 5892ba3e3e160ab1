//! The numbers of a controller's pods.

use std::sync::Arc;

use schedscope_api::Time;
use schedscope_api::objects::Pod;

use super::pod_summaries::PodSummary;
use crate::controllers::manager::pods::{is_active, ready_since};
use crate::store::SandboxApi;
use crate::store::eviction::counts_as_ready;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ReplicaCounts {
    /// The pods that are neither terminal nor terminating.
    pub active: usize,
    /// The active pods that are ready.
    pub ready: usize,
    /// Since when these are ready, as far as they state it. It is sorted.
    pub ready_times: Arc<Vec<Time>>,
}

impl PodSummary for ReplicaCounts {
    fn add(&mut self, api: &SandboxApi, pod: &Arc<Pod>) {
        self.active += usize::from(is_active(pod));
        if !is_active(pod) || !counts_as_ready(api, pod) {
            return;
        }

        self.ready += 1;
        if let Some(since) = ready_since(pod) {
            let at = self.ready_times.partition_point(|other| *other <= since);
            Arc::make_mut(&mut self.ready_times).insert(at, since);
        }
    }

    fn remove(&mut self, api: &SandboxApi, pod: &Arc<Pod>) {
        self.active = self.active.saturating_sub(is_active(pod).into());
        if !is_active(pod) || !counts_as_ready(api, pod) {
            return;
        }

        self.ready = self.ready.saturating_sub(1);
        if let Some(at) = ready_since(pod).and_then(|since| self.ready_times.binary_search(&since).ok()) {
            Arc::make_mut(&mut self.ready_times).remove(at);
        }
    }
}
