//! Keeps count of the pods of controllers. A rollout syncs after each change of a pod, so a sync must not read all pods.

use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{PodTable, SharedHashMap, Uid};

use super::store::controller_uid;
use crate::controllers::manager::pods::is_active;
use crate::store::SandboxApi;
use crate::store::eviction::counts_as_ready;

/// The numbers of a controller's pods.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct ReplicaCounts {
    /// The pods that are neither terminal nor terminating.
    pub active: usize,
    /// The active pods that are ready.
    pub ready: usize,
}

impl ReplicaCounts {
    fn add(&mut self, api: &SandboxApi, pod: &Pod, sign: isize) {
        if !is_active(pod) {
            return;
        }
        self.active = self.active.saturating_add_signed(sign);
        if counts_as_ready(api, pod) {
            self.ready = self.ready.saturating_add_signed(sign);
        }
    }
}

/// The counts of the controllers that have been asked about.
#[derive(Clone, Debug, Default)]
pub(super) struct ReplicaCounter {
    by_controller: SharedHashMap<Uid, ReplicaCounts>,
    /// The pods that the counts describe.
    counted: PodTable,
    /// Readiness depends on it.
    has_kubelets: bool,
}

impl ReplicaCounter {
    /// Returns the current counts of a controller. Only the first call reads `candidates`, which must include all of its pods.
    pub(super) fn count<'a>(
        &mut self,
        api: &SandboxApi,
        uid: &Uid,
        candidates: impl Iterator<Item = &'a Arc<Pod>>,
    ) -> ReplicaCounts {
        self.catch_up(api);
        if let Some(counts) = self.by_controller.get(uid) {
            return *counts;
        }

        let mut counts = ReplicaCounts::default();
        for pod in candidates.filter(|pod| controller_uid(&pod.metadata).is_some_and(|owner| *owner == **uid))
        {
            counts.add(api, pod, 1);
        }
        self.by_controller.insert(uid.clone(), counts);
        counts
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
        if self.counted.ptr_eq(pods) {
            return;
        }
        let earlier = std::mem::replace(&mut self.counted, pods.clone());
        if self.by_controller.is_empty() {
            return;
        }

        for (pod, sign) in pods.changes_since(&earlier).flat_map(|it| [(it.old, -1), (it.new, 1)]) {
            if let Some(pod) = pod
                && let Some(uid) = controller_uid(&pod.metadata)
                && let Some(counts) = self.by_controller.get_mut(&*uid)
            {
                counts.add(api, pod, sign);
            }
        }
    }
}
