//! The order in which a controller deletes surplus pods.
//!
//! It is that of `ActivePodsWithRanks` in `controller_utils.go`, with exact ages instead of powers of two, except in the
//! varied runs of a prediction.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, PodTable, SharedHashMap, SharedSet, Str, Time, Uid};

use super::ownership::controller_uid;
use crate::controllers::manager::pods::{annotation, is_active, ready_since};
use crate::controllers::pod_index::PodIndex;
use crate::store::SandboxApi;
use crate::store::eviction::counts_as_ready;
use crate::variation::Variation;

const DELETION_COST: &str = "controller.kubernetes.io/pod-deletion-cost";

/// The state of the cluster that the order depends on.
#[derive(Clone, Copy)]
pub(super) struct DeletionContext<'a> {
    pub api: &'a SandboxApi,
    pub now: Time,
    pub restarts: &'a BTreeMap<NamespacedName, u32>,
}

/// A ReplicaSet that has surplus pods.
pub(super) struct ShrinkingSet<'a> {
    pub uid: &'a Uid,
    /// All ReplicaSets of its Deployment, if it has one.
    pub siblings: Vec<Uid>,
    /// Pods by the UID of their controller.
    pub index: &'a PodIndex,
}

/// A pod's place in the order. The fields are compared from the first on, and the lowest place is deleted first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Place {
    is_assigned: bool,
    phase: u8,
    is_ready: bool,
    cost: i32,
    /// The active pods of the same Deployment on the node.
    n_related: Reverse<usize>,
    time_ready: u64,
    n_restarts: Reverse<u32>,
    age: u64,
    tie: (u64, Uid),
}

impl Place {
    pub fn of(cx: DeletionContext<'_>, pod: &Pod, n_related: usize) -> Self {
        let phase = match pod.status.phase.as_str() {
            "Pending" => 0,
            "Running" => 2,
            _ => 1,
        };
        let cost = pod.metadata.annotations.get(DELETION_COST).map(AsRef::as_ref);
        let cost = cost.or_else(|| annotation(pod, "deletion-cost"));

        let variation = cx.api.variation();
        let now = cx.api.time_of_input(cx.now);
        let is_ready = counts_as_ready(cx.api, pod);
        let since = if is_ready { ready_since(pod).unwrap_or(Time::ZERO) } else { Time::ZERO };

        Self {
            is_assigned: pod.is_assigned(),
            phase,
            is_ready,
            cost: cost.and_then(|cost| cost.parse().ok()).unwrap_or(0),
            n_related: Reverse(n_related),
            time_ready: variation.age_rank(since, now),
            n_restarts: Reverse(cx.restarts.get(&pod.key()).copied().unwrap_or(0)),
            age: variation.age_rank(pod.metadata.creation_timestamp.unwrap_or(Time::MAX), now),
            tie: (variation.tie_rank(pod.uid()), pod.uid().clone()),
        }
    }
}

/// What the places depend on, other than pods and time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Basis {
    /// The ReplicaSet, and the others of its Deployment.
    related_sets: Vec<Uid>,
    variation: Variation,
    has_kubelets: bool,
}

impl Basis {
    fn of(cx: DeletionContext<'_>, set: &ShrinkingSet<'_>) -> Self {
        Self {
            related_sets: set.siblings.iter().chain([set.uid]).cloned().collect(),
            variation: cx.api.variation(),
            has_kubelets: cx.api.has_kubelets(),
        }
    }

    fn is_related(&self, pod: &Pod) -> bool {
        is_active_in(&self.related_sets, pod)
    }
}

fn is_active_in(sets: &[Uid], pod: &Pod) -> bool {
    is_active(pod)
        && controller_uid(&pod.metadata).is_some_and(|owner| sets.iter().any(|uid| **uid == *owner))
}

/// The active pods of a ReplicaSet, sorted. A rollout deletes them one by one, so it sorts only those that have changed.
#[derive(Clone, Debug, Default)]
pub(super) struct DeletionOrder {
    basis: Basis,
    /// The pods that the places describe.
    sorted: PodTable,
    queue: SharedSet<(Place, NamespacedName)>,
    places: SharedHashMap<NamespacedName, Place>,
}

impl DeletionOrder {
    /// Returns the first `count` pods of the ReplicaSet.
    pub fn first(&mut self, cx: DeletionContext<'_>, set: &ShrinkingSet<'_>, count: usize) -> Vec<Arc<Pod>> {
        self.catch_up(cx, set);

        let mut first = Vec::new();
        while first.len() < count
            && let Some((place, key)) = self.queue.remove_min()
            && let Some(pod) = cx.api.objects().pods.get(&key)
        {
            // Time only moves a pod back, so it is enough to check the places at the front.
            let current = Place::of(cx, pod, place.n_related.0);
            if current == place {
                first.push((place, pod));
            } else {
                self.put(key, Some(current));
            }
        }

        // A pod leaves the order once its deletion has succeeded.
        self.queue.extend(first.iter().map(|(place, pod)| (place.clone(), pod.key())));
        first.into_iter().map(|(_, pod)| Arc::clone(pod)).collect()
    }

    fn catch_up(&mut self, cx: DeletionContext<'_>, set: &ShrinkingSet<'_>) {
        let pods = &cx.api.objects().pods;
        let basis = Basis::of(cx, set);
        let changed = if basis == self.basis { self.changed_pods(cx) } else { None };
        let changed = changed.unwrap_or_else(|| {
            *self = Self { basis, ..Self::default() };
            set.index.pods(cx.api, set.uid).map(|pod| pod.key()).collect()
        });
        self.sorted = pods.clone();

        let mut n_related: BTreeMap<&Str, usize> = BTreeMap::new();
        for key in changed {
            let pod = pods.get(&key).filter(|pod| is_active_in(std::slice::from_ref(set.uid), pod));
            let place = pod.map(|pod| {
                let node = &pod.spec.node_name;
                let count =
                    || pods.on_node_unsorted(node).iter().filter(|it| self.basis.is_related(it)).count();
                Place::of(cx, pod, *n_related.entry(node).or_insert_with(count))
            });
            self.put(key, place);
        }
    }

    /// Returns the pods whose place may have changed, or `None` if it is quicker to start over.
    fn changed_pods(&self, cx: DeletionContext<'_>) -> Option<BTreeSet<NamespacedName>> {
        let pods = &cx.api.objects().pods;
        let mut changed = BTreeSet::new();
        let mut nodes = BTreeSet::new();
        for (n_read, change) in pods.changes_since(&self.sorted).enumerate() {
            if n_read > self.places.len() {
                return None;
            }
            let [old_node, new_node] = [change.old, change.new]
                .map(|pod| pod.filter(|pod| self.basis.is_related(pod)).map(|pod| &pod.spec.node_name));
            if old_node.or(new_node).is_some() {
                changed.insert(change.key.clone());
            }
            if old_node != new_node {
                nodes.extend(old_node.into_iter().chain(new_node));
            }
        }

        // A restart need not change its pod.
        let neighbors = nodes.into_iter().flat_map(|node| pods.on_node_unsorted(node)).map(|pod| pod.key());
        changed
            .extend(neighbors.chain(cx.restarts.keys().cloned()).filter(|key| self.places.contains_key(key)));
        Some(changed)
    }

    /// Moves a pod to a place, or removes it.
    fn put(&mut self, key: NamespacedName, place: Option<Place>) {
        if let Some(old) = self.places.remove(&key) {
            self.queue.remove(&(old, key.clone()));
        }
        if let Some(place) = place {
            self.queue.insert((place.clone(), key.clone()));
            self.places.insert(key, place);
        }
    }
}
