//! Potential preemption victims on a node and the PodDisruptionBudgets that protect them.
//!
//! Mirrors the criteria of DefaultPreemption (`pkg/scheduler/framework/plugins/defaultpreemption`) without
//! affecting its decisions.

use std::sync::Arc;

use schedscope_api::objects::{Pod, PodDisruptionBudget};
use schedscope_api::{NamespacedName, Selector, Str, Time};
use schedscope_scheduler::framework::NodeInfo;
use schedscope_scheduler::framework::preemption::Candidate;
use schedscope_scheduler::view::View;

/// A pod that a higher-priority pod could preempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Evictable {
    /// The pod.
    pub pod: NamespacedName,
    /// The pod's priority.
    pub priority: i32,
    /// Whether the pod is already terminating.
    pub is_terminating: bool,
    /// The matching PodDisruptionBudgets, each with its `disruptionsAllowed`.
    pub budgets: Vec<(Str, i32)>,
}

impl Evictable {
    /// Returns whether a matching budget allows no more disruptions.
    pub fn is_protected(&self) -> bool {
        self.budgets.iter().any(|(_, allowed)| *allowed <= 0)
    }
}

/// Returns the PodDisruptionBudgets that match a pod, each with its `disruptionsAllowed`.
pub fn matching_budgets(pdbs: &[Arc<PodDisruptionBudget>], pod: &Pod) -> Vec<(Str, i32)> {
    let counts = |budget: &PodDisruptionBudget| {
        let Ok(selector) = Selector::from_label_selector(budget.spec.selector.as_ref()) else { return false };
        !pod.metadata.labels.is_empty()
            && !selector.is_empty()
            && budget.metadata.namespace == pod.metadata.namespace
            && selector.matches(&pod.metadata.labels)
            && !budget.status.disrupted_pods.contains_key(&*pod.metadata.name)
    };
    pdbs.iter()
        .filter(|budget| counts(budget))
        .map(|budget| (budget.metadata.name.clone(), budget.status.disruptions_allowed))
        .collect()
}

/// Returns the node's pods with a priority less than `below`, lowest priority first, which is the order of
/// preemption.
pub fn evictable(view: &View, node: &NodeInfo, below: i32) -> Vec<Evictable> {
    let mut pods: Vec<Evictable> = node
        .pods()
        .iter()
        .map(|info| &info.pod)
        .filter(|pod| pod.priority() < below)
        .map(|pod| Evictable {
            pod: pod.key(),
            priority: pod.priority(),
            is_terminating: pod.is_terminating(),
            budgets: matching_budgets(&view.pdbs, pod),
        })
        .collect();
    pods.sort_by(|a, b| (a.priority, &a.pod).cmp(&(b.priority, &b.pod)));
    pods
}

/// The values by which preemption candidates are ranked, in order of precedence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CandidateNumbers {
    /// Number of victims that violate a PodDisruptionBudget.
    pub n_pdb_violations: i64,
    /// The highest priority among the victims.
    pub highest_priority: i32,
    /// The sum of the victims' priorities.
    pub sum_priorities: i64,
    /// Number of victims.
    pub n_victims: usize,
    /// Earliest start time among the highest-priority victims, or `None` if none of them has one.
    pub started: Option<Time>,
}

/// Returns a candidate's ranking values, or `None` if it has no victims and is therefore selected
/// immediately.
pub fn candidate_numbers(candidate: &Candidate) -> Option<CandidateNumbers> {
    let pods = &candidate.victims.pods;
    let highest = pods.iter().map(|info| info.pod.priority()).max()?;
    let most_important = pods.iter().filter(|info| info.pod.priority() == highest);
    Some(CandidateNumbers {
        n_pdb_violations: candidate.victims.num_pdb_violations,
        highest_priority: highest,
        sum_priorities: pods.iter().map(|info| i64::from(info.pod.priority())).sum(),
        n_victims: pods.len(),
        started: most_important.filter_map(|info| info.pod.status.start_time).min(),
    })
}
