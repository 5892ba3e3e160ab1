//! The groups of gang schedulers that are not part of kube-scheduler, and so are not simulated.

use std::fmt;

use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Str};

use crate::cluster::ClusterState;
use crate::wording::{counted, listed};

/// The label or annotation that names the PodGroup of a pod, and what reads it.
const GROUP_KEYS: [(&str, &str); 3] = [
    ("scheduling.x-k8s.io/pod-group", "Coscheduling"),
    ("pod-group.scheduling.sigs.k8s.io", "Coscheduling"),
    ("scheduling.k8s.io/group-name", "Volcano"),
];
/// Maximum number of members that are named.
const MAX_NAMED: usize = 3;

/// A PodGroup of which fewer than `minMember` pods are bound.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IncompleteGang {
    name: Str,
    scheduler: &'static str,
    min_member: usize,
    n_members: usize,
    bound: Vec<Str>,
}

impl IncompleteGang {
    pub(super) fn find(cluster: ClusterState<'_>, pod: &Pod) -> Option<Self> {
        let (name, scheduler) = group_of(pod)?;
        let namespace = &pod.metadata.namespace;
        let min_member =
            *cluster.inventory.min_members.get(&NamespacedName::new(namespace.clone(), name.clone()))?;

        let others = cluster.objects().pods_in(namespace).filter(|other| !other.is_terminating());
        let members: Vec<_> = others.filter(|other| group_of(other) == Some((name, scheduler))).collect();
        let bound: Vec<Str> =
            members.iter().filter(|it| it.is_assigned()).map(|it| it.metadata.name.clone()).collect();

        // A group of which a member has finished was complete once.
        let mut finished = cluster.inventory.finished_pods_in(namespace);
        let has_started = finished.any(|other| group_of(&other.pod) == Some((name, scheduler)));
        let is_incomplete = !has_started && min_member > 1 && bound.len() < min_member.min(members.len());
        is_incomplete.then(|| Self {
            name: name.clone(),
            scheduler,
            min_member,
            n_members: members.len(),
            bound,
        })
    }
}

fn group_of(pod: &Pod) -> Option<(&Str, &'static str)> {
    let value = |key: &str| pod.metadata.labels.get(key).or_else(|| pod.metadata.annotations.get(key));
    GROUP_KEYS.into_iter().find_map(|(key, scheduler)| Some((value(key)?, scheduler)))
}

impl fmt::Display for IncompleteGang {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { name, scheduler, min_member, n_members, bound } = self;
        let bound = match &bound[..] {
            [] => "none is".to_owned(),
            [only] => format!("only {only} is"),
            several => format!("only {} are", listed(several, MAX_NAMED)),
        };

        let members = counted(*n_members, "pod");
        write!(
            f,
            "PodGroup {name} needs {min_member} members. Of its {members}, {bound} bound. {scheduler} is not simulated"
        )
    }
}
