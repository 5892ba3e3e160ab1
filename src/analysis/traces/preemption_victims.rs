//! Potential preemption victims on a node and the PodDisruptionBudgets that protect them.
//!
//! Mirrors the criteria of DefaultPreemption (`pkg/scheduler/framework/plugins/defaultpreemption`) without
//! affecting its decisions.

use schedscope_api::SelectsPods as _;
use schedscope_api::objects::{Pod, PodDisruptionBudget};
use schedscope_api::{BudgetTable, NamespacedName, Str, Time};
use schedscope_scheduler::config::Behavior;
use schedscope_scheduler::framework::NodeInfo;
use schedscope_scheduler::framework::preemption::{Candidate, Reprieve};
use schedscope_scheduler::view::View;

/// Maximum number of pods that are named on each side of the first victim.
const N_NEIGHBORS: usize = 3;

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
pub fn matching_budgets(pdbs: &BudgetTable, pod: &Pod) -> Vec<(Str, i32)> {
    let counts = |budget: &PodDisruptionBudget| {
        !pod.metadata.labels.is_empty()
            && !budget.selector().is_empty()
            && !budget.status.disrupted_pods.contains_key(&*pod.metadata.name)
    };
    pdbs.covering(&pod.metadata.namespace, &pod.metadata.labels)
        .into_iter()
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

/// Returns a sentence about the first victim whose PodDisruptionBudget this release does not apply in a preemption.
pub fn ignored_budget(view: &View, candidate: &Candidate) -> Option<String> {
    if view.gates.has(Behavior::EmptyBudgetSelector) {
        return None;
    }

    candidate.victims.pods.iter().find_map(|victim| {
        let pod = &victim.pod;
        let mut covering = view.pdbs.covering(&pod.metadata.namespace, &pod.metadata.labels).into_iter();
        let budget = covering.find(|budget| pod.metadata.labels.is_empty() || budget.selector().is_empty())?;

        Some(format!(
            "The PodDisruptionBudget {} of {} is ignored: in this release, preemption honors no budget with an empty selector, and \
             none for a pod without labels.",
            budget.metadata.name,
            pod.key()
        ))
    })
}

/// Returns a sentence about the order in which the pods of a candidate were spared, unless there was no choice.
pub(crate) fn reprieve_order(candidate: &Candidate) -> Option<String> {
    let tried = &candidate.victims.tried;
    let first_victim = tried.iter().position(|it| it.rejection.is_some())?;
    if tried.iter().all(|it| it.rejection.is_some()) {
        return None;
    }

    let describe = |Reprieve { pod, violates_budget, rejection }: &Reprieve| {
        let budget = if *violates_budget { ", protected" } else { "" };
        let result = if rejection.is_some() { "victim" } else { "spared" };
        format!("{} ({}{budget}, {result})", pod.pod.metadata.name, pod.pod.priority())
    };
    let start = first_victim.saturating_sub(N_NEIGHBORS);
    let end = tried.len().min(first_victim + N_NEIGHBORS + 1);

    let mut parts = Vec::from_iter((start > 0).then(|| format!("{start} spared")));
    parts.extend(tried[start..end].iter().map(describe));
    parts.extend((end < tried.len()).then(|| format!("{} more", tried.len() - end)));

    let budgets = if tried.iter().any(|it| it.violates_budget) { "PodDisruptionBudget, then " } else { "" };
    Some(format!(
        "Pods are spared while the preemptor fits, by {budgets}priority, then earliest start: {}.",
        parts.join(", ")
    ))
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
