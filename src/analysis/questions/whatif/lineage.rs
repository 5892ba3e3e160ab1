//! Relates the pods at the end of a run to those at its start.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, PodChange, Uid};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::pod_replacement::{EvictionOutcome, eviction_outcome};
use schedscope_sandbox::store::node_state::has_lost_node;

use crate::causes::WorkloadName;
use crate::cluster::ClusterState;

/// Maximum length of a chain of replacements that is followed.
const MAX_GENERATIONS: usize = 64;

/// A pod that was on a node at the start and is gone, terminating or on a failed node at the end.
pub(super) struct Departure {
    pub pod: Arc<Pod>,
    pub workload: WorkloadName,
    pub replacement: Option<Arc<Pod>>,
}

/// The pods that changed during a run.
pub(super) struct Lineage {
    pub departures: BTreeMap<Uid, Departure>,
    /// The pods that were not on a node at the start and replace none that was, as they are at the end.
    pub arrivals: BTreeMap<WorkloadName, Vec<Arc<Pod>>>,
}

impl Lineage {
    pub fn new(start: &Sandbox, end: &Sandbox) -> Self {
        let old_pods = &start.api().objects().pods;
        let new_pods = &end.api().objects().pods;
        let mut arrivals: BTreeMap<WorkloadName, Vec<Arc<Pod>>> = BTreeMap::new();
        let mut by_origin: BTreeMap<&NamespacedName, &Arc<Pod>> = BTreeMap::new();
        let mut created: BTreeMap<WorkloadName, BTreeMap<NamespacedName, &Arc<Pod>>> = BTreeMap::new();

        for (key, old) in old_pods.unassigned() {
            if let Some(pod) = new_pods.get(key).filter(|pod| pod.uid() == old.uid() && !pod.is_terminating())
            {
                arrivals.entry(ClusterState::of(end).replica_owner(pod)).or_default().push(Arc::clone(pod));
            }
        }

        let changes: Vec<PodChange<'_>> = new_pods.changes_since(old_pods).collect();
        for &PodChange { key, old, new } in &changes {
            let Some(pod) = new.filter(|pod| !pod.is_terminating()) else { continue };
            if old.is_none_or(|old| old.uid() != pod.uid()) {
                by_origin.insert(origin(start, end, key), pod);
                created.entry(ClusterState::of(end).replica_owner(pod)).or_default().insert(key.clone(), pod);
            }
        }

        let mut departures = Vec::new();
        for &PodChange { key, old, new } in &changes {
            let Some(pod) = old.filter(|pod| pod.is_assigned() && !pod.is_terminating()) else { continue };
            let is_stranded = |new: &Pod| has_lost_node(new) && !has_lost_node(pod);
            if new.is_none_or(|new| new.uid() != pod.uid() || new.is_terminating() || is_stranded(new)) {
                let workload = ClusterState::of(start).replica_owner(pod);
                let replacement =
                    by_origin.get(key).and_then(|new| created.get_mut(&workload)?.remove(&new.key()));
                departures.push(Departure {
                    pod: Arc::clone(pod),
                    workload,
                    replacement: replacement.cloned(),
                });
            }
        }

        // While a Job waits for one pod to stop, any new pod of that Job is for another.
        let is_awaited = |pod: &Pod| {
            new_pods.contains_key(&pod.key())
                && end.workloads().job_of(pod).is_some_and(|(_, spec)| spec.waits_for_termination())
        };

        // A simulated controller does not record which pod it replaces. Pair pods on the same node first.
        for is_same_node_required in [true, false] {
            for departure in
                departures.iter_mut().filter(|it| it.replacement.is_none() && !is_awaited(&it.pod))
            {
                let Some(candidates) = created.get_mut(&departure.workload) else { continue };
                let is_any_node =
                    !is_same_node_required && eviction_outcome(&departure.pod) != EvictionOutcome::NodeBound;
                let mut pods = candidates.values();
                let found =
                    pods.find(|new| is_any_node || new.spec.node_name == departure.pod.spec.node_name);
                let key = found.map(|new| new.key());
                departure.replacement = key.and_then(|key| candidates.remove(&key)).cloned();
            }
        }

        for (workload, pods) in created {
            arrivals.entry(workload).or_default().extend(pods.into_values().cloned());
        }
        Self { departures: departures.into_iter().map(|it| (it.pod.uid().clone(), it)).collect(), arrivals }
    }
}

/// Follows a chain of replacements back to a pod of `start`. Returns `key` if the pod replaces none.
fn origin<'a>(start: &Sandbox, end: &'a Sandbox, key: &'a NamespacedName) -> &'a NamespacedName {
    std::iter::successors(Some(key), |key| end.replacements().get(*key))
        .take(MAX_GENERATIONS)
        .find(|key| start.api().objects().pods.contains_key(*key))
        .unwrap_or(key)
}
