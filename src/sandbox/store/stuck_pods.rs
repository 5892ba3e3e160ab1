//! Tracks the pods that stay Terminating, until the quota controller stops charging them.
//!
//! It does so at its first resync that is a grace period after the deletion timestamp. Only `count/pods` still
//! counts such a pod. See <https://github.com/kubernetes/kubernetes/pull/46542>.

use std::collections::BTreeSet;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{Duration, NamespacedName, PodTable, Time, Uid};

/// The default of `--resource-quota-sync-period`.
const RESYNC_PERIOD: Duration = Duration::from_secs(300);

/// The pods whose deletion no kubelet confirms.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct StuckPods {
    /// The stuck pods that still count against ResourceQuotas, ordered by the time at which they stop counting.
    charged: BTreeSet<(Time, NamespacedName, Uid)>,
    released: BTreeSet<Uid>,
}

impl StuckPods {
    /// Adds a pod that should have stopped by `now`. Assumes the longest wait for the resync.
    pub fn insert(&mut self, pod: &Pod, grace_period: Duration, now: Time) {
        let due = now.saturating_add(grace_period).saturating_add(RESYNC_PERIOD);
        self.charged.insert((due, pod.key(), pod.uid().clone()));
    }

    pub fn next_release(&self) -> Option<Time> {
        self.charged.first().map(|(due, ..)| *due)
    }

    /// Returns the next of `pods` that quotas must stop charging at `now`.
    pub fn release_next(&mut self, pods: &PodTable, now: Time) -> Option<Arc<Pod>> {
        while self.next_release()? <= now {
            let (_, key, uid) = self.charged.pop_first()?;
            if let Some(pod) = pods.get(&key).filter(|pod| *pod.uid() == uid)
                && self.released.insert(uid)
            {
                return Some(Arc::clone(pod));
            }
        }
        None
    }

    /// Forgets a removed pod. Returns whether it had been released.
    pub fn remove(&mut self, uid: &Uid) -> bool {
        self.released.remove(uid)
    }
}
