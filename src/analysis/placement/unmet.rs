//! Lists the workloads whose pods are not where their own rules ask. It schedules nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use schedscope_api::NamespacedName;
use schedscope_api::distribution::Distribution;
use schedscope_api::objects::Pod;
use schedscope_api::workload_name::{WorkloadName, controller_of};

use super::goal::{Defect, Goal};
use super::replicas::{Replicas, nodes_of};
use super::report::{defect_text, violation};
use super::rules::RuleResolver;
use crate::cluster::ClusterState;

/// The most domains whose numbers of pods follow a violation.
const MAX_NUMBERS: usize = 4;

/// The most important rule in a pod spec that a workload does not meet. `Display` gives a clause with the distribution,
/// which is not sanitized.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnmetRule {
    /// The workload, all of whose pods have a node.
    pub workload: WorkloadName,
    /// The number of its pods.
    pub n_pods: usize,
    /// The newest pod in a domain that has too many.
    pub misplaced: NamespacedName,
    /// The pods, over the topology of the rule.
    pub distribution: Distribution,
    /// Whether Filter enforces the rule for a new pod.
    pub is_required: bool,
    violation: String,
    defect: Option<String>,
}

impl UnmetRule {
    /// Examines the selected workloads. Those that miss a required rule come first.
    pub fn all(cluster: ClusterState<'_>, is_selected: impl Fn(&WorkloadName) -> bool) -> Vec<Self> {
        Self::among(cluster, cluster.objects().pods.values(), is_selected)
    }

    /// Like [`Self::all`], but reads only the pods of these workloads.
    pub(crate) fn of(cluster: ClusterState<'_>, workloads: &BTreeSet<&WorkloadName>) -> Vec<Self> {
        let pods = workloads.iter().flat_map(|workload| cluster.pods_of(workload));
        let pods = BTreeMap::from_iter(pods.map(|pod| (pod.key(), pod)));
        Self::among(cluster, pods.values(), |workload| workloads.contains(workload))
    }

    fn among<'p>(
        cluster: ClusterState<'_>,
        pods: impl Iterator<Item = &'p Arc<Pod>>,
        is_selected: impl Fn(&WorkloadName) -> bool,
    ) -> Vec<Self> {
        let mut resolver = None;
        let mut rules = Vec::new();

        for (workload, pods) in pods_by_workload(cluster, pods) {
            if is_selected(&workload)
                && pods.iter().any(|pod| has_rules(pod))
                && let Some(replicas) = Replicas::new(workload, pods.into_iter().cloned().collect())
            {
                let resolver = resolver.get_or_insert_with(|| RuleResolver::new(cluster.scheduler));
                let goals = resolver.goals(&replicas);
                rules.extend(goals.iter().find_map(|goal| Self::new(cluster, &replicas, goal)));
            }
        }

        rules.sort_by_key(|rule| !rule.is_required);
        rules
    }

    fn new(cluster: ClusterState<'_>, replicas: &Replicas, goal: &Goal) -> Option<Self> {
        // Charts come with preferences for zones and node types that many clusters do not have.
        let is_inapplicable =
            goal.lacks_domains() || goal.defect == Some(Defect::NoNode) && !goal.is_required;
        let nodes = nodes_of(&replicas.pods, cluster.objects());
        if is_inapplicable || nodes.len() < replicas.pods.len() {
            return None;
        }

        let overfull = goal.misplaced(&nodes);
        let (pod, _) = replicas.pods.iter().zip(&nodes).rfind(|(_, node)| {
            goal.topology.domain_of(node).is_some_and(|domain| overfull.contains_key(domain))
        })?;

        Some(Self {
            workload: replicas.workload.clone(),
            n_pods: nodes.len(),
            misplaced: pod.key(),
            distribution: goal.distribution(&nodes),
            is_required: goal.is_required,
            violation: violation(goal, &nodes),
            defect: goal.defect.as_ref().map(|defect| defect_text(goal, defect)),
        })
    }

    /// Returns the workload with its namespace, and the clause.
    pub fn line(&self) -> String {
        format!("{} in {}: {self}", self.workload, self.workload.key.namespace)
    }
}

impl fmt::Display for UnmetRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.violation)?;
        // Without their names, the numbers of more than a few domains say nothing.
        if self.n_pods > 1 && self.distribution.pods.len() <= MAX_NUMBERS {
            write!(f, " (pods per {}: {})", self.distribution.topology.noun(), self.distribution)?;
        }
        self.defect.iter().try_for_each(|defect| write!(f, "; {defect}"))
    }
}

fn has_rules(pod: &Pod) -> bool {
    let spec = &pod.spec;
    spec.affinity.as_ref().is_some()
        || !spec.topology_spread_constraints.is_empty()
        || !spec.node_selector.is_empty()
}

fn pods_by_workload<'p>(
    cluster: ClusterState<'_>,
    pods: impl Iterator<Item = &'p Arc<Pod>>,
) -> BTreeMap<WorkloadName, Vec<&'p Arc<Pod>>> {
    // Finding the workload is the expensive part, so it is done once for each direct controller.
    let mut by_controller: BTreeMap<_, Vec<&Arc<Pod>>> = BTreeMap::new();
    for pod in pods.filter(|pod| !pod.is_terminating()) {
        by_controller.entry((&pod.metadata.namespace, controller_of(pod))).or_default().push(pod);
    }

    let mut workloads: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for pods in by_controller.into_values() {
        workloads.entry(cluster.replica_owner(pods[0])).or_default().extend(pods);
    }
    workloads
}
