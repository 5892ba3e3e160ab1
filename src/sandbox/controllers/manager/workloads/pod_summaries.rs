//! Keeps summaries of the pods of controllers up to date. A rollout syncs after each change of a pod, so a sync must not
//! read all pods.

use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{PodTable, SharedHashMap, Uid};

use super::ownership::{controller_uid, owned_pods};
use crate::controllers::pod_index::PodIndex;
use crate::store::SandboxApi;

/// Up to this many pods of a controller, a debug build compares what has been kept with a fresh result.
pub(super) const MAX_RECHECKED: usize = 16;

/// What a controller needs to know about its pods. A clone must be O(1).
pub(super) trait PodSummary: Clone + Default + PartialEq {
    fn add(&mut self, api: &SandboxApi, pod: &Arc<Pod>);

    /// Undoes [`Self::add`].
    fn remove(&mut self, api: &SandboxApi, pod: &Arc<Pod>);
}

/// The summaries of the controllers that have been asked about.
#[derive(Clone, Debug, Default)]
pub(super) struct PodSummaries<S> {
    by_controller: SharedHashMap<Uid, S>,
    /// The pods that the summaries describe.
    summarized: PodTable,
    /// Readiness depends on it.
    has_kubelets: bool,
}

impl<S: PodSummary> PodSummaries<S> {
    /// Returns the current summary of a controller. After the first call, it takes time in proportion to the changes.
    pub(super) fn get(&mut self, api: &SandboxApi, index: &PodIndex, uid: &Uid) -> S {
        let summarize = || {
            let mut summary = S::default();
            owned_pods(api, index, uid).for_each(|pod| summary.add(api, pod));
            summary
        };

        self.catch_up(api);
        if let Some(kept) = self.by_controller.get(uid) {
            debug_assert!(
                index.pods(api, uid).nth(MAX_RECHECKED).is_some() || *kept == summarize(),
                "the summary of {uid} has drifted"
            );
            return kept.clone();
        }

        let summary = summarize();
        self.by_controller.insert(uid.clone(), summary.clone());
        summary
    }

    pub(super) fn forget(&mut self, uid: &Uid) {
        self.by_controller.remove(uid);
    }

    fn catch_up(&mut self, api: &SandboxApi) {
        if self.has_kubelets != api.has_kubelets() {
            self.has_kubelets = api.has_kubelets();
            self.by_controller.clear();
        }

        let pods = &api.objects().pods;
        if self.summarized.ptr_eq(pods) {
            return;
        }
        let earlier = std::mem::replace(&mut self.summarized, pods.clone());
        if self.by_controller.is_empty() {
            return;
        }

        for change in pods.changes_since(&earlier) {
            if let Some(old) = change.old
                && let Some(summary) = self.summary_of(old)
            {
                summary.remove(api, old);
            }
            if let Some(new) = change.new
                && let Some(summary) = self.summary_of(new)
            {
                summary.add(api, new);
            }
        }
    }

    fn summary_of(&mut self, pod: &Pod) -> Option<&mut S> {
        self.by_controller.get_mut(&*controller_uid(&pod.metadata)?)
    }
}
