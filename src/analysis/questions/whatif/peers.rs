//! Finds the workloads that stand in for each other, such as a canary and its stable release.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::Str;
use schedscope_api::objects::{Pod, Service};
use schedscope_api::{Selector, SelectsPods as _};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::store::eviction::budgets_of;

use crate::causes::WorkloadName;
use crate::cluster::ClusterState;

/// The word in a name or a label key that marks a workload as a shard. Shards have different data, so they cannot
/// replace each other.
const SHARD: &str = "shard";
/// The labels, with any prefix, that tell apart pods which run one program for different purposes.
const ROLE_LABELS: [&str; 3] = ["component", "role", SHARD];
/// The labels, with any prefix, that name an application.
const APPLICATION_LABELS: [&str; 2] = ["app", "app.kubernetes.io/name"];

/// Interchangeable workloads that together own all pods behind a Service or under a PodDisruptionBudget.
pub(super) struct PeerGroup {
    /// The Service or the PodDisruptionBudget.
    pub name: WorkloadName,
    /// Each workload with one of its pods.
    pub members: BTreeMap<WorkloadName, Arc<Pod>>,
}

impl PeerGroup {
    /// Returns the group of a pod, if it has one.
    pub fn of(pod: &Pod, cluster: &Sandbox) -> Option<Self> {
        for budget in budgets_of(cluster.api(), pod) {
            let name = WorkloadName::beside(pod, "PodDisruptionBudget", &budget.metadata.name);
            let group = Self::selected(name, cluster, &budget.selector());

            if group.has_one_role() && group.is_one_application(pod, cluster) {
                return Some(group);
            }
        }

        // Members have the same Services, so any one of those selects them all.
        services_of(pod, cluster).find_map(|service| {
            let name = WorkloadName::beside(pod, "Service", &service.metadata.name);
            let group = Self::selected(name, cluster, &service.selector());
            (group.has_one_role() && group.has_same_services(cluster)).then_some(group)
        })
    }

    fn selected(name: WorkloadName, cluster: &Sandbox, selector: &Selector) -> Self {
        let pods = cluster.api().objects().pods.matching(&name.key.namespace, selector).into_iter();
        let owned = pods.map(|pod| (ClusterState::of(cluster).replica_owner(pod), Arc::clone(pod)));
        let members = owned.filter(|(workload, _)| &*workload.kind != "Job").collect();
        Self { name, members }
    }

    fn has_one_role(&self) -> bool {
        self.members.len() > 1
            && !self.members.keys().any(|it| it.key.name.contains(SHARD))
            && self.agrees_on(|_, pod| {
                BTreeSet::from_iter(pod.spec.containers.iter().map(|it| untagged(&it.image)))
            })
            && self.agrees_on(|_, pod| labels_named(pod, &ROLE_LABELS))
    }

    /// Whether the members are instances of one application, judging by their Services, labels and names. A shared
    /// PodDisruptionBudget is not enough, because it may cover all components of a release.
    fn is_one_application(&self, member: &Pod, cluster: &Sandbox) -> bool {
        let share_labels = |names: &[&str]| {
            !labels_named(member, names).is_empty() && self.agrees_on(|_, pod| labels_named(pod, names))
        };
        let is_labeled_so = share_labels(&APPLICATION_LABELS) || share_labels(&ROLE_LABELS);

        if self.has_same_services(cluster) {
            services_of(member, cluster).next().is_some() || is_labeled_so || self.is_numbered()
        } else {
            is_labeled_so && self.is_numbered()
        }
    }

    /// Whether the same Services select all members. If a Service selects only some, such as the primary of a database,
    /// the other members cannot take over its traffic.
    fn has_same_services(&self, cluster: &Sandbox) -> bool {
        self.agrees_on(|_, pod| Vec::from_iter(services_of(pod, cluster).map(|it| &it.metadata.name)))
    }

    /// Whether the names are like `mon-a` and `mon-b`. Each such member may have a Service, as its stable address.
    fn is_numbered(&self) -> bool {
        self.members.keys().all(|it| stem(it).is_some()) && self.agrees_on(|workload, _| stem(workload))
    }

    fn agrees_on<'a, T: PartialEq>(&'a self, property: impl Fn(&'a WorkloadName, &'a Pod) -> T) -> bool {
        let mut values = self.members.iter().map(|(workload, pod)| property(workload, pod));
        values.next().is_some_and(|first| values.all(|it| it == first))
    }
}

/// Returns the Services that select a pod.
pub(crate) fn services_of<'a>(pod: &'a Pod, cluster: &'a Sandbox) -> impl Iterator<Item = &'a Arc<Service>> {
    cluster.api().objects().services.covering(&pod.metadata.namespace, &pod.metadata.labels).into_iter()
}

/// Returns a name without its last part, if that is a number or one letter.
fn stem(workload: &WorkloadName) -> Option<&str> {
    let (stem, last) = workload.key.name.rsplit_once('-')?;
    (last.len() == 1 || last.parse::<u32>().is_ok()).then_some(stem)
}

/// Returns an image without its tag and its digest.
fn untagged(image: &str) -> &str {
    let name = image.rfind('/').unwrap_or(0);
    image[name..].find([':', '@']).map_or(image, |length| &image[..name + length])
}

fn labels_named<'a>(pod: &'a Pod, names: &[&str]) -> Vec<(&'a Str, &'a Str)> {
    let has_name = |key: &str| names.iter().any(|name| key.ends_with(name));
    pod.metadata.labels.iter().filter(|(key, _)| has_name(key)).collect()
}
