//! The pods that crash in a prediction: those that do so in the input, and their replacements.

use std::collections::{BTreeMap, BTreeSet};

use schedscope_api::inventory::Inventory;
use schedscope_api::objects::Pod;
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Object, ObjectStore, Str, Uid};

use super::pod_replacement::{controller_reference, is_stateful};
use crate::store::ObjectRef;
use crate::store::eviction::is_ready;

/// The values of STATUS in `kubectl get pods` that a move to another node does not change.
const STATUSES: [&str; 5] =
    ["CrashLoopBackOff", "CreateContainerConfigError", "Error", "OOMKilled", "RunContainerError"];

/// What a pod shares with its replacement, unless the template has changed in between.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Replica {
    controller: ObjectRef,
    revision: Option<Str>,
    stable_name: Option<Str>,
}

impl Replica {
    fn of(pod: &Pod) -> Self {
        Self {
            controller: controller_reference(pod),
            revision: pod.metadata.labels.get("controller-revision-hash").cloned(),
            stable_name: is_stateful(pod).then(|| pod.metadata.name.clone()),
        }
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Crashes {
    pods: BTreeSet<Uid>,
    /// The number of crashing pods that were deleted and have no replacement yet.
    unreplaced: BTreeMap<Replica, usize>,
}

impl Crashes {
    /// Adds the pods that crash according to the input.
    pub(crate) fn add_reported(&mut self, inventory: &Inventory, objects: &ObjectStore) {
        for (key, columns) in &inventory.pod_columns {
            if let Some(pod) = objects.pods.get(key)
                && STATUSES.contains(&columns.status.trim_start_matches("Init:"))
                && (columns.uid.is_empty() || columns.uid == *pod.uid())
                && !is_ready(pod)
                && !pod.is_terminating()
            {
                self.pods.insert(pod.uid().clone());
            }
        }
    }

    pub(super) fn contains(&self, pod: &Pod) -> bool {
        self.pods.contains(pod.uid())
    }

    pub(super) fn observe(&mut self, event: &WatchEvent) {
        let Object::Pod(pod) = event.object() else { return };
        let is_leaving = pod.is_terminating() || matches!(event, WatchEvent::Deleted(_));
        if is_leaving && self.pods.remove(pod.uid()) {
            *self.unreplaced.entry(Replica::of(pod)).or_default() += 1;
        } else if matches!(event, WatchEvent::Added(_))
            && let Some(count @ 1..) = self.unreplaced.get_mut(&Replica::of(pod))
        {
            *count -= 1;
            self.pods.insert(pod.uid().clone());
        }
    }
}
