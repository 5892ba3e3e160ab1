//! How victims count against PodDisruptionBudgets.

use schedscope_api::objects::{Pod, PodDisruptionBudget};
use schedscope_api::{BudgetTable, ObjectStore};

use crate::config::{Behavior, FeatureGates};

/// The budgets that protect victims.
#[derive(Clone, Copy, Debug)]
pub struct DisruptionBudgets<'a> {
    table: &'a BudgetTable,
    /// Older releases ignore a budget whose selector is empty, and a pod without labels.
    honors_empty: bool,
    /// Whether a pod that violates a budget is not counted against the following ones. They are ordered by name
    /// here, and at random in kube-scheduler.
    stops_at_first_violation: bool,
}

/// The disruptions that a series of evictions has used.
#[derive(Debug)]
pub(crate) struct Spending<'a> {
    budgets: DisruptionBudgets<'a>,
    /// What each budget that has counted a pod still allows.
    remaining: Vec<(&'a PodDisruptionBudget, i64)>,
}

impl<'a> DisruptionBudgets<'a> {
    /// Returns the budgets as DefaultPreemption applies them.
    pub const fn new(objects: &'a ObjectStore, gates: &FeatureGates) -> Self {
        Self {
            table: &objects.pod_disruption_budgets,
            honors_empty: gates.has(Behavior::EmptyBudgetSelector),
            stops_at_first_violation: gates.has(Behavior::FirstViolatedBudgetOnly),
        }
    }

    /// Sets whether a pod that violates a budget is spared from the following ones.
    pub(crate) const fn stopping_at_first_violation(self, stops_at_first_violation: bool) -> Self {
        Self { stops_at_first_violation, ..self }
    }

    pub(super) fn is_empty(self) -> bool {
        self.table.is_empty()
    }

    /// Starts a series of evictions.
    pub(crate) const fn spending(self) -> Spending<'a> {
        Spending { budgets: self, remaining: Vec::new() }
    }

    fn counts(self, budget: &PodDisruptionBudget, pod: &Pod) -> bool {
        let has_requirements = budget
            .spec
            .selector
            .iter()
            .any(|it| !it.match_labels.is_empty() || !it.match_expressions.is_empty());

        // The eviction of a disrupted pod is already subtracted.
        (self.honors_empty || has_requirements && !pod.metadata.labels.is_empty())
            && !budget.status.disrupted_pods.contains_key(&*pod.metadata.name)
    }
}

impl<'a> Spending<'a> {
    /// Counts the eviction of a pod, and returns whether it violates a budget.
    pub(crate) fn evict(&mut self, pod: &Pod) -> bool {
        let budgets = self.budgets;
        let covering = budgets.table.covering(&pod.metadata.namespace, &pod.metadata.labels);

        let mut is_violation = false;
        for budget in covering.into_iter().filter(|budget| budgets.counts(budget, pod)) {
            is_violation |= self.spend(budget) < 0;
            if is_violation && budgets.stops_at_first_violation {
                break;
            }
        }
        is_violation
    }

    /// Uses one disruption of a budget, and returns how many remain.
    fn spend(&mut self, budget: &'a PodDisruptionBudget) -> i64 {
        if let Some((_, remaining)) = self.remaining.iter_mut().find(|(it, _)| std::ptr::eq(*it, budget)) {
            *remaining -= 1;
            return *remaining;
        }

        let remaining = i64::from(budget.status.disruptions_allowed) - 1;
        self.remaining.push((budget, remaining));
        remaining
    }
}
