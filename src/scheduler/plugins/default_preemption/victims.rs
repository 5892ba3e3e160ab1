//! Selects the pods to evict from one node so that the preemptor fits.
//!
//! The rules are those of "Pod Priority and Preemption" in the Kubernetes documentation: only pods of lower
//! priority are evicted, as few as necessary, and PodDisruptionBudgets are respected on a best-effort basis.
//!
//! Which pods are in the way cannot be computed from their requests, because any Filter plugin may depend on them,
//! and trying every subset is too slow. The search therefore starts from the other end. It removes all pods of
//! lower priority, and then puts them back one at a time. A pod with which the preemptor still fits is *reprieved*,
//! and the others are the victims. An early pod has the best chance, so those that a budget protects come first,
//! and then the most important.
//!
//! # Example
//!
//! A node has 4 CPUs, and the preemptor requests 2. There is no budget.
//!
//! | Pod | Priority | CPUs | CPUs with the preemptor | Result |
//! |---|--:|--:|--:|---|
//! | `a` | 30 | 1 | 3 | Reprieved |
//! | `b` | 20 | 2 | 5 | Victim |
//! | `c` | 10 | 1 | 4 | Reprieved |
//!
//! `c` stays although it has the lowest priority, because evicting `b` is both necessary and enough.
//!
//! # Invariants
//!
//! - The preemptor passes Filter after each step, and so without the victims.
//! - The victims are returned with the most important first. The choice among nodes reads the first one's priority.
//! - The set need not be the smallest possible. It must be the one that kube-scheduler selects.

use std::cmp::Reverse;
use std::sync::Arc;

use super::budgets::DisruptionBudgets;
use crate::config::{Behavior, FeatureGates};
use crate::framework::preemption::{Reprieve, Victims};
use crate::framework::runtime::DryRun;
use crate::framework::{Handle, NodeInfo, PodInfo, PodSummary, SchedulingOperation, Status};
use schedscope_api::Time;

/// Returns the start time that preemption assumes for a pod that has not started.
pub const fn default_start_time(gates: &FeatureGates, now: Time) -> Time {
    if gates.has(Behavior::VictimOrderByUid) { Time::MAX } else { now }
}

/// The sort key that puts the most important pod first: highest priority, then earliest start.
// DIVERGES: Among more than 12 preemptible pods, kube-scheduler's unstable sort can reorder those of equal priority and
// start time; here they keep their order, so a different one of them can be evicted.
fn rank(pod: &PodSummary, default_start: Time) -> (Reverse<i32>, Time) {
    (Reverse(pod.priority), pod.start_time.unwrap_or(default_start))
}

/// A pod of lower priority than the preemptor.
#[derive(Clone, Copy)]
struct Preemptible<'a> {
    summary: &'a PodSummary,
    info: &'a Arc<PodInfo>,
    /// Whether evicting the pod would violate a budget.
    violates_budget: bool,
}

/// Establishes the order among pods of equal rank.
fn order_equal_pods(pods: &mut [Preemptible<'_>], handle: &Handle<'_>) {
    let is_by_uid = handle.framework.gates.has(Behavior::VictimOrderByUid);
    if is_by_uid {
        pods.sort_by_key(|pod| pod.info.uid());
    }

    // A UID such as `pod/shop/web` stands in for a random one, so any order is possible.
    if !is_by_uid || pods.iter().any(|pod| pod.info.uid().contains('/')) {
        handle.victim_order.apply(pods);
    }
}

/// Sorts the pods into reprieve order: first those whose eviction would violate a budget, then the others, each group
/// by rank.
fn sort_for_reprieve(pods: &mut [Preemptible<'_>], budgets: &DisruptionBudgets<'_>, default_start: Time) {
    pods.sort_by_key(|pod| rank(pod.summary, default_start));
    if budgets.is_empty() {
        return;
    }

    // The allowed disruptions are spent on the most important pods that a budget covers.
    let mut spending = budgets.spending();
    pods.iter_mut().for_each(|pod| pod.violates_budget = spending.evict(&pod.info.pod));
    pods.sort_by_key(|pod| !pod.violates_budget);
}

/// Returns the status of a node that has no pod of lower priority.
pub(super) fn no_victims(operation: SchedulingOperation) -> Status {
    Status::unresolvable(match operation {
        SchedulingOperation::InitialPlacement => "No preemption victims found for incoming pod",
        SchedulingOperation::PodResize => "No preemption victims found for pod resize",
    })
}

/// Returns the victims on a node; there are none if the pod fits already.
///
/// # Errors
/// Returns the status if the node has no lower-priority pod, the pod does not fit even after evicting all
/// of them, or a plugin fails.
pub fn select_victims_on_node(
    dry_run: &DryRun<'_>,
    node: &NodeInfo,
    budgets: &DisruptionBudgets<'_>,
) -> Result<Victims, Status> {
    let priority = dry_run.pod().priority;
    let handle = dry_run.handle();
    let gates = &handle.framework.gates;
    let default_start = default_start_time(gates, handle.now);

    let mut preemptible = Vec::with_capacity(node.pods().len());
    let lower = node.summarized_pods().filter(|(summary, _)| summary.priority < priority);
    preemptible.extend(lower.map(|(summary, info)| Preemptible { summary, info, violates_budget: false }));
    if !handle.preemption.protected.is_empty() {
        preemptible.retain(|pod| !handle.preemption.is_protected(pod.info.uid()));
    }
    if preemptible.is_empty() {
        return Err(no_victims(dry_run.handle().framework.operation));
    }

    // First remove all pods of lower priority. If the preemptor does not fit then, it cannot fit.
    let mut simulation = dry_run.simulate(node);
    for pod in &preemptible {
        simulation.remove_pod(pod.summary, pod.info)?;
    }
    // This also rules out a node where the preemptor has affinity to a preemptible pod, a documented limitation.
    let status = simulation.filter();
    if !status.is_success() {
        return Err(status);
    }

    // Then put them back one at a time. A pod with which the preemptor no longer fits is a victim.
    let mut victims = Victims::default();
    order_equal_pods(&mut preemptible, handle);
    sort_for_reprieve(&mut preemptible, budgets, default_start);
    for Preemptible { summary, info: pod, violates_budget } in preemptible {
        simulation.add_pod(summary, pod)?;
        let rejection = Some(simulation.filter()).filter(|status| !status.is_success());
        if rejection.is_some() {
            simulation.remove_pod(summary, pod)?;
            victims.pods.push(Arc::clone(pod));
            victims.num_pdb_violations += i64::from(violates_budget);
        }

        if dry_run.keeps_evidence() {
            simulation.report_reprieve(pod, rejection.as_ref());
            victims.tried.push(Reprieve { pod: Arc::clone(pod), violates_budget, rejection });
        }
    }

    if gates.has(Behavior::VictimOrderByUid) {
        victims.pods.sort_by(|a, b| a.uid().cmp(b.uid()));
    }
    victims.pods.sort_by_key(|pod| rank(&PodSummary::of(pod), default_start));
    Ok(victims)
}
