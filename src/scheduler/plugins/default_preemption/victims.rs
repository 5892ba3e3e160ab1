//! Selects the pods to evict from one node so that the preemptor fits.
//!
//! The rules are those of "Pod Priority and Preemption" in the Kubernetes documentation: only pods of lower priority
//! are evicted, as few as necessary, and PodDisruptionBudgets are respected on a best-effort basis.

use std::cmp::Reverse;
use std::sync::Arc;

use crate::framework::preemption::{Reprieve, Victims};
use crate::framework::{CycleState, Handle, NodeInfo, PodInfo, Status};
use schedscope_api::objects::Pod;
use schedscope_api::{ObjectStore, Selector, Str, Time};

/// A PodDisruptionBudget with its selector parsed.
#[derive(Clone, Debug)]
pub struct DisruptionBudget {
    namespace: Str,
    selector: Selector,
    allowed: i32,
    /// `status.disruptedPods`: pods whose eviction is already subtracted from `allowed`.
    disrupted: Vec<String>,
}

impl DisruptionBudget {
    /// Returns every budget that can protect a pod. Preemption ignores a budget whose selector is missing, empty or
    /// invalid.
    pub fn all(objects: &ObjectStore) -> Vec<Self> {
        let budgets = objects.pod_disruption_budgets.values();
        let parsed = budgets.filter_map(|budget| {
            let selector = Selector::from_label_selector(budget.spec.selector.as_ref()).ok()?;
            let protects = !selector.is_empty() && !selector.is_nothing();
            protects.then(|| Self {
                namespace: budget.metadata.namespace.clone(),
                selector,
                allowed: budget.status.disruptions_allowed,
                disrupted: budget.status.disrupted_pods.keys().cloned().collect(),
            })
        });
        parsed.collect()
    }

    /// Returns the number of further evictions that the budget allows (`status.disruptionsAllowed`).
    pub const fn allowed(&self) -> i32 {
        self.allowed
    }

    /// Whether evicting the pod counts against the budget. A pod without labels counts against no budget.
    pub fn counts(&self, pod: &Pod) -> bool {
        !pod.metadata.labels.is_empty()
            && self.namespace == pod.metadata.namespace
            && self.selector.matches(&pod.metadata.labels)
            && !self.disrupted.iter().any(|name| *name == *pod.metadata.name)
    }
}

/// Returns `status.startTime`, or `now` for a pod that has not started.
pub(super) fn start_time(pod: &Pod, now: Time) -> Time {
    pod.status.start_time.unwrap_or(now)
}

/// The sort key that puts the most important pod first: highest priority, then earliest start.
// DIVERGES: Among more than 12 preemptible pods, kube-scheduler's unstable sort can reorder those of equal priority and
// start time; here they keep their order, so a different one of them can be evicted.
fn rank(info: &PodInfo, now: Time) -> (Reverse<i32>, Time) {
    (Reverse(info.pod.priority()), start_time(&info.pod, now))
}

/// Returns the pods in reprieve order: first those whose eviction would violate a budget, then the others,
/// each group sorted by rank.
fn reprieve_order(pods: Vec<Arc<PodInfo>>, budgets: &[DisruptionBudget], now: Time) -> Vec<Reprieve> {
    let mut order: Vec<Reprieve> =
        pods.into_iter().map(|pod| Reprieve { pod, violates_budget: false, rejection: None }).collect();
    order.sort_by_key(|entry| rank(&entry.pod, now));
    for budget in budgets {
        // The allowed disruptions are spent on the most important pods that the budget covers.
        let covered = order.iter_mut().filter(|entry| budget.counts(&entry.pod.pod));
        for entry in covered.skip(usize::try_from(budget.allowed).unwrap_or(0)) {
            entry.violates_budget = true;
        }
    }
    order.sort_by_key(|entry| !entry.violates_budget);
    order
}

/// Derives the victims from the recorded reprieve attempts.
fn victims_of(tried: Vec<Reprieve>, now: Time) -> Victims {
    let evicted = || tried.iter().filter(|entry| entry.rejection.is_some());
    let num_pdb_violations = evicted().map(|entry| i64::from(entry.violates_budget)).sum();
    let mut pods: Vec<Arc<PodInfo>> = evicted().map(|entry| Arc::clone(&entry.pod)).collect();
    pods.sort_by_key(|pod| rank(pod, now));
    Victims { pods, num_pdb_violations, tried }
}

/// Returns the victims on a node; there are none if the pod fits already. `state` and `node` are modified, so
/// pass copies.
///
/// # Errors
/// Returns the status if the node has no lower-priority pod, the pod does not fit even after evicting all
/// of them, or a plugin fails.
pub fn select_victims_on_node(
    handle: &Handle<'_>,
    state: &mut CycleState,
    pod: &PodInfo,
    node: &mut NodeInfo,
    budgets: &[DisruptionBudget],
) -> Result<Victims, Status> {
    let priority = pod.pod.priority();
    let preemptible: Vec<Arc<PodInfo>> =
        node.pods().iter().filter(|other| other.pod.priority() < priority).cloned().collect();
    if preemptible.is_empty() {
        return Err(Status::unresolvable("No preemption victims found for incoming pod"));
    }
    let mut simulation = Simulation { handle, state, preemptor: pod, node };
    // This also rules out a node where the preemptor has affinity to a preemptible pod, a documented limitation.
    if let Some(rejection) = simulation.rejection_after(Change::Evict, &preemptible)? {
        return Err(rejection);
    }
    let mut tried = reprieve_order(preemptible, budgets, handle.now);
    for entry in &mut tried {
        entry.rejection = simulation.rejection_after(Change::Restore, std::slice::from_ref(&entry.pod))?;
        if entry.rejection.is_some() {
            simulation.apply(Change::Evict, &entry.pod)?;
        }
    }
    Ok(victims_of(tried, handle.now))
}

/// A simulated change to the pods of a node.
#[derive(Clone, Copy)]
enum Change {
    Evict,
    Restore,
}

/// A copy of a node and of the preemptor's cycle state, kept consistent with each other.
struct Simulation<'a, 'h> {
    handle: &'a Handle<'h>,
    state: &'a mut CycleState,
    preemptor: &'a PodInfo,
    node: &'a mut NodeInfo,
}

impl Simulation<'_, '_> {
    /// Applies the change to the pods and runs the Filter plugins. Returns `None` if the preemptor then fits.
    fn rejection_after(&mut self, change: Change, pods: &[Arc<PodInfo>]) -> Result<Option<Status>, Status> {
        pods.iter().try_for_each(|pod| self.apply(change, pod))?;
        let Self { handle, state, preemptor, node } = self;
        let status = handle.framework.run_filter_plugins_with_nominated_pods(handle, state, preemptor, node);
        Ok((!status.is_success()).then_some(status))
    }

    /// Updates the node and the PreFilter state. Any failure of a PreFilter extension is returned as an error status.
    fn apply(&mut self, change: Change, pod: &Arc<PodInfo>) -> Result<(), Status> {
        let Self { handle, state, preemptor, node } = self;
        let status = match change {
            Change::Evict => {
                node.remove_pod(&pod.pod).ok_or_else(|| {
                    let (key, name) = (pod.pod.key(), node.name());
                    Status::error(format!("no corresponding pod {key} in pods of node {name}"))
                })?;
                handle.framework.run_pre_filter_extension_remove_pod(handle, state, preemptor, pod, node)
            }
            Change::Restore => {
                node.add_pod(Arc::clone(pod));
                handle.framework.run_pre_filter_extension_add_pod(handle, state, preemptor, pod, node)
            }
        };
        if status.is_success() { Ok(()) } else { Err(Status::error(status.message())) }
    }
}
