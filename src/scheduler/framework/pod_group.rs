//! The pod group types that plugins use: the scheduling state of each group's pods, and placements for a
//! whole group.
//!
//! Mirrors `pkg/scheduler/backend/cache/podgroupstate.go`, and `PodGroupInfo`, `Placement` and
//! `PodGroupAssignments` in `staging/src/k8s.io/kube-scheduler/framework/types.go` (KEP-4671). The core
//! maintains the states while the GenericWorkload feature gate is enabled. The pod group scheduling cycle
//! itself is implemented in the scheduler.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::framework::saved::{saved_enum, saved_struct};
use schedscope_api::objects::Pod;
use schedscope_api::{Digest, Digestible, NamespacedName, Str, Uid};

use super::node_info::NodeInfo;

/// The scheduling stage of a pod in a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PodGroupStage {
    /// The pod is waiting to be scheduled.
    Unscheduled,
    /// The pod is assumed on a node but not bound yet.
    Assumed,
    /// The pod is bound.
    Assigned,
}

/// The known pods of one group, ordered by UID.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct PodGroupState {
    pods: BTreeMap<Uid, (PodGroupStage, Arc<Pod>)>,
    /// The sequence number with which each pod was added.
    arrivals: BTreeMap<Uid, u64>,
}

impl PodGroupState {
    /// Returns the number of pods in the group.
    pub fn all_pods_count(&self) -> usize {
        self.pods.len()
    }

    /// Returns the number of assumed or assigned pods.
    pub fn scheduled_pods_count(&self) -> usize {
        self.scheduled_pods().count()
    }

    /// Iterates over the assumed and assigned pods. An assumed pod has the selected node in its spec.
    pub fn scheduled_pods(&self) -> impl Iterator<Item = &Arc<Pod>> {
        self.pods.values().filter(|(stage, _)| *stage != PodGroupStage::Unscheduled).map(|(_, pod)| pod)
    }

    /// Iterates over the pods at a stage.
    pub fn pods_at(&self, stage: PodGroupStage) -> impl Iterator<Item = &Arc<Pod>> {
        self.pods.values().filter(move |(current, _)| *current == stage).map(|(_, pod)| pod)
    }

    /// Returns the sequence number with which a pod was added, or `u64::MAX` for an unknown pod.
    pub fn arrival(&self, uid: &Uid) -> u64 {
        self.arrivals.get(uid).copied().unwrap_or(u64::MAX)
    }

    fn put(&mut self, stage: PodGroupStage, pod: Arc<Pod>) {
        self.pods.insert(pod.uid().clone(), (stage, pod));
    }
}

/// The states of all groups that have pods.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct PodGroupStates {
    groups: BTreeMap<NamespacedName, PodGroupState>,
    n_arrived: u64,
}

/// The error for a pod group of which the scheduler has no pods.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("pod group state not found for pod group {0}")]
pub struct PodGroupNotFound(pub NamespacedName);

fn group_key(pod: &Pod) -> Option<NamespacedName> {
    let name = pod.pod_group_name()?.clone();
    Some(NamespacedName { namespace: pod.metadata.namespace.clone(), name })
}

impl PodGroupStates {
    /// Returns the state of a group.
    ///
    /// # Errors
    /// Returns an error if the group has no pods.
    pub fn get(&self, namespace: &Str, name: &Str) -> Result<&PodGroupState, PodGroupNotFound> {
        let key = NamespacedName { namespace: namespace.clone(), name: name.clone() };
        self.groups.get(&key).ok_or(PodGroupNotFound(key))
    }

    /// Returns whether no group has pods.
    pub fn is_empty(&self) -> bool {
        self.groups.is_empty()
    }

    /// Returns a snapshot of only this group, for its scheduling cycle to read and modify.
    pub fn snapshot_of(&self, namespace: &Str, name: &Str) -> Self {
        let key = NamespacedName { namespace: namespace.clone(), name: name.clone() };
        let group = self.groups.get(&key).map(|group| (key, group.clone()));
        Self { groups: group.into_iter().collect(), n_arrived: self.n_arrived }
    }

    /// Adds or updates a pod, taking its stage from its spec. An assumed pod stays assumed until it is
    /// assigned.
    pub fn put(&mut self, pod: &Arc<Pod>) {
        let Some(key) = group_key(pod) else { return };
        let group = self.groups.entry(key).or_default();
        if !group.arrivals.contains_key(pod.uid()) {
            self.n_arrived += 1;
            group.arrivals.insert(pod.uid().clone(), self.n_arrived);
        }
        if pod.is_assigned() {
            group.put(PodGroupStage::Assigned, Arc::clone(pod));
        } else if group.pods.get(pod.uid()).is_none_or(|(stage, _)| *stage != PodGroupStage::Assumed) {
            group.put(PodGroupStage::Unscheduled, Arc::clone(pod));
        }
    }

    /// Removes a pod, and its group if that becomes empty.
    pub fn remove(&mut self, pod: &Pod) {
        let Some(key) = group_key(pod) else { return };
        let Some(group) = self.groups.get_mut(&key) else { return };
        group.pods.remove(pod.uid());
        group.arrivals.remove(pod.uid());
        if group.pods.is_empty() {
            self.groups.remove(&key);
        }
    }

    /// Marks a pod as assumed on the snapshot node named in its spec. Ignores a pod that has been deleted.
    pub fn assume_member(&mut self, pod: &Arc<Pod>) {
        self.change(pod, PodGroupStage::Assumed);
    }

    /// Marks a pod as assumed on the node named in its spec.
    ///
    /// If the pod was the last of its group and was deleted during its cycle, this recreates the group and
    /// counts the pod as assigned from then on, as upstream does.
    pub fn assume(&mut self, pod: &Arc<Pod>) {
        let has_group = group_key(pod).is_none_or(|key| self.groups.contains_key(&key));
        if has_group {
            self.assume_member(pod);
        } else {
            self.put(pod);
        }
    }

    /// Marks an assumed pod as unscheduled again. `pod` is the API server's version.
    pub fn forget(&mut self, pod: &Arc<Pod>) {
        self.change(pod, PodGroupStage::Unscheduled);
    }

    fn change(&mut self, pod: &Arc<Pod>, stage: PodGroupStage) {
        let Some(group) = group_key(pod).and_then(|key| self.groups.get_mut(&key)) else { return };
        // Leave deleted and bound pods unchanged.
        if group.pods.get(pod.uid()).is_some_and(|(stage, _)| *stage != PodGroupStage::Assigned) {
            group.put(stage, Arc::clone(pod));
        }
    }
}

impl Digestible for PodGroupStates {
    fn digest(&self, digest: &mut Digest) {
        digest.len(self.groups.len()).u64(self.n_arrived);
        for (key, group) in &self.groups {
            digest.str(&key.namespace).str(&key.name).len(group.pods.len());
            for (uid, (stage, _)) in &group.pods {
                digest.str(uid).u64(*stage as u64);
            }
        }
    }
}

/// A group that is to be scheduled.
#[derive(Clone, Debug, PartialEq)]
pub struct PodGroupInfo {
    /// The group's namespace.
    pub namespace: Str,
    /// The group's name.
    pub name: Str,
    /// The pods that are to be scheduled, in the order in which they are tried.
    pub unscheduled_pods: Vec<Arc<Pod>>,
}

/// A candidate set of nodes for a whole group.
#[derive(Clone, Debug, Default)]
pub struct Placement {
    /// The display name.
    pub name: Str,
    /// The nodes.
    pub nodes: Vec<Arc<NodeInfo>>,
}

/// The proposed nodes for the pods of a group within one placement.
#[derive(Clone, Debug, Default)]
pub struct PodGroupAssignments {
    /// The placement.
    pub placement: Placement,
    /// Each pod with the name of its node.
    pub proposed: Vec<(Arc<Pod>, Str)>,
}

/// The score of a placement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlacementScore {
    /// The placement's name.
    pub name: Str,
    /// The score: any value before normalization, 0 to 100 after it.
    pub score: i64,
}

saved_enum!(PodGroupStage { Unscheduled, Assumed, Assigned });
saved_struct!(PodGroupState { pods => Uid, arrivals => Uid });
saved_struct!(PodGroupStates { groups, n_arrived });

#[cfg(test)]
mod tests {

    use super::*;
    use schedscope_api::objects::PodSchedulingGroup;

    fn pod(name: &str, node: &str) -> Arc<Pod> {
        let mut pod = Pod::default();
        pod.metadata.name = name.into();
        pod.metadata.namespace = "default".into();
        pod.metadata.uid = name.into();
        pod.spec.node_name = node.into();
        pod.spec.scheduling_group = Some(PodSchedulingGroup { pod_group_name: "g".into() }).into();
        Arc::new(pod)
    }

    fn counts(states: &PodGroupStates) -> (usize, usize) {
        let group = states.get(&"default".into(), &"g".into()).unwrap();
        (group.all_pods_count(), group.scheduled_pods_count())
    }

    #[test]
    fn assumed_and_assigned_pods_are_scheduled() {
        let mut states = PodGroupStates::default();
        states.put(&pod("a", ""));
        states.put(&pod("b", ""));
        states.put(&pod("c", "n"));
        assert_eq!(counts(&states), (3, 1));
        states.assume(&pod("a", "n"));
        assert_eq!(counts(&states), (3, 2));
        states.put(&pod("a", ""));
        assert_eq!(counts(&states), (3, 2), "an update of an assumed pod");
        states.forget(&pod("a", ""));
        assert_eq!(counts(&states), (3, 1));
        states.put(&pod("b", "n"));
        states.forget(&pod("b", ""));
        assert_eq!(counts(&states), (3, 2), "a bound pod cannot be forgotten");
    }

    #[test]
    fn group_without_pods_is_removed() {
        let mut states = PodGroupStates::default();
        states.put(&pod("a", ""));
        states.remove(&pod("a", ""));
        states.assume_member(&pod("a", "n"));
        assert_eq!(
            states.get(&"default".into(), &"g".into()).unwrap_err().to_string(),
            "pod group state not found for pod group default/g"
        );
    }
    #[test]
    fn assuming_the_deleted_last_pod_recreates_its_group() {
        let mut states = PodGroupStates::default();
        states.put(&pod("a", ""));
        states.remove(&pod("a", ""));
        states.assume(&pod("a", "n"));
        assert_eq!(counts(&states), (1, 1));
        states.forget(&pod("a", ""));
        assert_eq!(counts(&states), (1, 1), "no watch event removes the pod");
    }

    #[test]
    fn assuming_a_deleted_pod_is_ignored_while_its_group_has_other_pods() {
        let mut states = PodGroupStates::default();
        states.put(&pod("a", ""));
        states.put(&pod("b", ""));
        states.remove(&pod("a", ""));
        states.assume(&pod("a", "n"));
        assert_eq!(counts(&states), (1, 0));
    }
}
