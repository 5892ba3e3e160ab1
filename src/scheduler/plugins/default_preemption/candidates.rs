//! Finds the candidate nodes for preemption and selects one.
//!
//! A *candidate* is a node on which the pod fits once its victims are gone. Finding the victims runs Filter once
//! for each pod of lower priority, which is too slow for every node of a large cluster. The search therefore skips
//! the nodes whose rejection no eviction can change, starts at a random one of the others, and stops when it has
//! enough candidates: by default a tenth of those nodes, and at least 100. It continues beyond that while every
//! candidate violates a PodDisruptionBudget.
//!
//! The candidates are then compared by these criteria, each of which only breaks the ties of the one before:
//!
//! 1. the fewest victims that violate a budget;
//! 2. the lowest priority of the most important victim;
//! 3. the lowest sum of the victims' priorities;
//! 4. the fewest victims;
//! 5. the latest start of the most important victims, which have done the least work.
//!
//! # Example
//!
//! `node-1` requires the eviction of one pod of priority 50, and `node-2` that of three pods of priority 10. No
//! budget applies. `node-2` is selected by the second criterion, so the number of victims is never compared.
//!
//! # Invariants
//!
//! - The random numbers come from the scheduler's seeded generator, so a replay finds the same candidates.
//!   kube-scheduler evaluates nodes in parallel, and here they are evaluated in order.
//! - A node that the search did not reach gets no status, even if a shortcut already shows that it has no victims.
//!   The counts in the FailedScheduling message depend on that.
//!
//! Follows `findCandidates`, `DryRunPreemption` and `pickOneNodeForPreemption` of
//! `pkg/scheduler/framework/preemption/preemption.go`.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use indexmap::IndexSet;

use super::DefaultPreemption;
use super::extenders::may_add_victims;
use super::victims::{default_start_time, no_victims, select_victims_on_node};
use crate::config::Behavior;
use crate::config::plugin_args::DefaultPreemptionArgs;
use crate::framework::index::NodeColumn;
use crate::framework::preemption::{Candidate, Criterion, PreemptionState, Victims};
use crate::framework::runtime::DryRun;
use crate::framework::{
    Code, CycleState, Evaluation, Handle, NodeSet, NodeToStatus, PodInfo, Rejections, SchedulingOperation,
    Snapshot, Status, TieBreak,
};
use schedscope_api::{NamespacedName, Rng, Str, Time};

/// The result of the preemption dry runs.
#[derive(Default)]
pub(super) struct DryRuns {
    /// The nodes on which the pod fits after preemption; those without PDB violations come first.
    pub candidates: Vec<Candidate>,
    /// The status of each evaluated node that is not a candidate.
    pub rejections: Rejections,
    /// The position of the node that was evaluated first.
    start: usize,
}

impl DryRuns {
    /// Returns the names and reasons of the rejected nodes, in the order in which they were evaluated.
    pub fn rejected(&self, snapshot: &Snapshot) -> Vec<(Str, Str)> {
        let mut latest: Option<(&Status, Str)> = None;
        let mut rejected: Vec<(usize, Str)> = Vec::with_capacity(self.rejections.len());
        for (position, status) in self.rejections.iter() {
            let known = latest.take().filter(|(other, _)| *other == status);
            let (_, reason) = latest.insert(known.unwrap_or_else(|| (status, Str::from(status.message()))));
            rejected.push((position, reason.clone()));
        }
        rejected.sort_by_key(|(position, _)| (*position < self.start, *position));
        rejected
            .into_iter()
            .map(|(position, reason)| (snapshot.list()[position].name().clone(), reason))
            .collect()
    }
}

/// Dry-runs preemption on the nodes where it may help, from a random offset, until there are enough
/// candidates.
///
/// # Errors
/// Returns an error if there are no nodes, or if there is no candidate and a dry run failed.
pub(super) fn find_candidates(
    plugin: &DefaultPreemption,
    handle: &Handle<'_>,
    state: &CycleState,
    pod: &PodInfo,
    node_to_status: &NodeToStatus,
) -> Result<DryRuns, Status> {
    if handle.snapshot.num_nodes() == 0 {
        return Err(Status::error("no nodes available"));
    }

    let snapshot = handle.snapshot;
    let n_nodes = snapshot.num_nodes();
    let mut nodes = node_to_status.nodes_for_status_code(snapshot, Code::Unschedulable);
    if nodes.is_empty() {
        return Ok(DryRuns::default());
    }

    let offset = match handle.tie_break {
        TieBreak::Random => handle.rng.borrow_mut().below(nodes.len()),
        TieBreak::ByName => 0,
    };
    let start = nodes.nth(offset).unwrap_or(0);
    let limit = num_candidates(plugin.args, nodes.len());

    // A node without a pod of lower priority has no victims, so it needs no dry run.
    let with_victims = match snapshot.evaluation() {
        Evaluation::Batch => {
            snapshot.columns().below(NodeColumn::LowestPriority, i64::from(pod.priority), &nodes)
        }
        Evaluation::PerNode => nodes.clone(),
    };
    nodes.subtract(&with_victims);

    let mut dry_runs = DryRuns { start, ..DryRuns::default() };
    if !with_victims.is_empty()
        && let Some(last) =
            evaluate(plugin, &DryRun::new(handle, state, pod), &with_victims, limit, &mut dry_runs)?
    {
        let unvisited = if last < start { [last..start, 0..0] } else { [last..n_nodes, 0..start] };
        for range in unvisited {
            nodes.subtract(&NodeSet::range(n_nodes, range));
        }
    }

    dry_runs.rejections.add_all(&nodes, no_victims(handle.framework.operation));
    Ok(dry_runs)
}

/// Returns the protected pods among the victims that would be selected if no pod were protected.
pub(super) fn protected_victims(
    plugin: &DefaultPreemption,
    handle: &Handle<'_>,
    state: &CycleState,
    pod: &PodInfo,
    node_to_status: &NodeToStatus,
) -> Vec<NamespacedName> {
    if handle.preemption.protected.is_empty() {
        return Vec::new();
    }

    // Without randomness, the result is the same in each attempt.
    let preemption = &PreemptionState::default();
    let unprotected = Handle { preemption, tie_break: TieBreak::ByName, ..*handle };
    let candidates =
        find_candidates(plugin, &unprotected, state, pod, node_to_status).unwrap_or_default().candidates;
    let default_start = default_start_time(&handle.framework.gates, handle.now);
    let Some((best, _)) = pick_candidate(&candidates, default_start, TieBreak::ByName, handle.rng) else {
        return Vec::new();
    };

    let victims = candidates[best].victims.pods.iter();
    victims.filter(|victim| handle.preemption.is_protected(victim.uid())).map(|it| it.pod.key()).collect()
}

/// Selects the victims on each of the nodes until there are `limit` candidates. Returns the position of the last node
/// if that ended the search.
fn evaluate(
    plugin: &DefaultPreemption,
    dry_run: &DryRun<'_>,
    nodes: &NodeSet,
    limit: usize,
    dry_runs: &mut DryRuns,
) -> Result<Option<usize>, Status> {
    let handle = dry_run.handle();
    let start = dry_runs.start;
    let budgets = plugin.budgets(handle.objects);

    let mut non_violating = Vec::new();
    let mut violating = Vec::new();
    let mut errors: BTreeMap<Str, String> = BTreeMap::new();
    let mut last = None;

    let from_start = nodes.iter().skip_while(|position| *position < start);
    let wrapped = nodes.iter().take_while(|position| *position < start);
    for position in from_start.chain(wrapped) {
        let node = &handle.snapshot.list()[position];
        let status = match select_victims_on_node(dry_run, node, &budgets) {
            Ok(victims)
                if victims.pods.is_empty() && !handle.framework.gates.has(Behavior::ExtendersAddVictims) =>
            {
                let name = node.name();
                Status::error(format!("expected at least one victim pod on node {name:?}"))
            }
            Ok(victims) if victims.pods.is_empty() && !may_add_victims(handle, &dry_run.pod().pod) => {
                // kube-scheduler uses these words for a resize too.
                no_victims(SchedulingOperation::InitialPlacement)
            }
            Ok(victims) => {
                let list = if victims.num_pdb_violations == 0 { &mut non_violating } else { &mut violating };
                if list.len() < limit {
                    list.push(Candidate { node_name: node.name().clone(), victims });
                }
                // Stop only once there are enough candidates and at least one of them violates no PDB.
                if !non_violating.is_empty() && non_violating.len() + violating.len() >= limit {
                    last = Some(position);
                    break;
                }
                continue;
            }
            Err(status) => status,
        };

        if status.is_error() {
            errors.insert(node.name().clone(), status.message());
        }
        dry_runs.rejections.add(position, status);
    }

    non_violating.append(&mut violating);
    if non_violating.is_empty() && !errors.is_empty() {
        return Err(Status::error(aggregate(errors.into_values())));
    }
    dry_runs.candidates = non_violating;
    Ok(last)
}

/// Returns the number of candidates to collect from `n_nodes` potential nodes.
fn num_candidates(args: DefaultPreemptionArgs, n_nodes: usize) -> usize {
    let non_negative = |number: i32| usize::try_from(number).unwrap_or(0);
    let part = n_nodes.saturating_mul(non_negative(args.min_candidate_nodes_percentage)) / 100;
    part.max(non_negative(args.min_candidate_nodes_absolute)).min(n_nodes)
}

/// Joins distinct errors into one message (`utilerrors.Aggregate`). The errors are ordered by node name, so
/// that the message does not depend on the search offset.
fn aggregate(errors: impl Iterator<Item = String>) -> String {
    let texts: IndexSet<String> = errors.collect();
    let joined = texts.iter().map(String::as_str).collect::<Vec<_>>().join(", ");
    if texts.len() == 1 { joined } else { format!("[{joined}]") }
}

/// Selects the least disruptive candidate and returns its index and the deciding criterion. Ties are resolved
/// by `tie_break`. Returns `None` if there are no candidates.
pub fn pick_candidate(
    candidates: &[Candidate],
    default_start: Time,
    tie_break: TieBreak,
    rng: &RefCell<Rng>,
) -> Option<(usize, Criterion)> {
    let (best, criterion) = best_candidates(candidates, default_start);
    let index = match (best.as_slice(), tie_break) {
        ([], _) => return None,
        ([only], _) => *only,
        (several, TieBreak::Random) => *several.get(rng.borrow_mut().below(several.len()))?,
        (several, TieBreak::ByName) => *several
            .iter()
            .min_by_key(|index| candidates.get(**index).map(|candidate| &candidate.node_name))?,
    };
    Some((index, criterion))
}

/// Returns the indices of the best candidates, which tie on all criteria, and the deciding criterion.
/// `default_start` is the [`default_start_time`].
pub fn best_candidates(candidates: &[Candidate], default_start: Time) -> (Vec<usize>, Criterion) {
    let mut remaining: Vec<usize> = (0..candidates.len()).collect();
    if remaining.len() < 2 {
        return (remaining, Criterion::OnlyCandidate);
    }

    // Higher is better. Priorities are shifted to be nonnegative, so that a few victims are preferred to many
    // with negative priority.
    type Rule<'a> = &'a dyn Fn(&Victims) -> i128;
    let rules: [(Criterion, Rule<'_>); 5] = [
        (Criterion::MinPdbViolations, &|victims| -i128::from(victims.num_pdb_violations)),
        (Criterion::MinHighestPriority, &|victims| {
            -victims.pods.first().map_or(0, |first| i128::from(first.priority))
        }),
        (Criterion::MinSumPriorities, &|victims| {
            let shifted = |info: &Arc<PodInfo>| i128::from(info.priority) + (1 << 31);
            -victims.pods.iter().map(shifted).sum::<i128>()
        }),
        (Criterion::MinNumVictims, &|victims| -(victims.pods.len() as i128)),
        (Criterion::LatestStartTime, &|victims| {
            i128::from(earliest_start(victims, default_start).as_nanos())
        }),
    ];

    for (criterion, score) in rules {
        let scores: Vec<i128> = remaining.iter().map(|index| score(&candidates[*index].victims)).collect();
        let highest = scores.iter().max().copied();
        remaining =
            remaining.into_iter().zip(scores).filter(|(_, s)| Some(*s) == highest).map(|(i, _)| i).collect();
        if remaining.len() == 1 {
            return (remaining, criterion);
        }
    }
    (remaining, Criterion::Random)
}

/// Returns the earliest start time among the highest-priority victims.
fn earliest_start(victims: &Victims, default_start: Time) -> Time {
    let highest = victims.pods.iter().map(|info| info.priority).max();
    let most_important = victims.pods.iter().filter(|info| Some(info.priority) == highest);
    most_important.map(|info| info.start_time.unwrap_or(default_start)).min().unwrap_or(Time::ZERO)
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::plugins::fixtures::pod_info;

    const NOW: Time = Time::from_secs(1_767_225_600);

    /// Builds a candidate. Each victim is a priority and a start time in seconds since the start of 2025.
    fn candidate(name: &str, violations: i64, victims: &[(i32, u64)]) -> Candidate {
        let victim = |(priority, start): &(i32, u64)| {
            let start = Time::from_secs(1_735_689_600 + start).to_rfc3339();
            Arc::new(pod_info(&format!(
                "{{spec: {{priority: {priority}}}, status: {{startTime: '{start}'}}}}"
            )))
        };
        let pods = victims.iter().map(victim).collect();
        let victims = Victims { pods, num_pdb_violations: violations, tried: Vec::new() };
        Candidate { node_name: Str::from(name), victims }
    }

    fn pick(candidates: &[Candidate]) -> (usize, Criterion) {
        pick_candidate(candidates, NOW, TieBreak::Random, &RefCell::new(Rng::new(1))).unwrap()
    }

    #[test]
    fn criteria_are_applied_in_order() {
        assert_eq!(pick(&[candidate("a", 3, &[(5, 0)])]), (0, Criterion::OnlyCandidate));
        let by_violations = pick(&[candidate("a", 1, &[(1, 0)]), candidate("b", 0, &[(9, 0)])]);
        assert_eq!(by_violations, (1, Criterion::MinPdbViolations));
        let assert_second_wins = |first: &[(i32, u64)], second: &[(i32, u64)], criterion: Criterion| {
            assert_eq!(pick(&[candidate("a", 0, first), candidate("b", 0, second)]), (1, criterion));
        };
        assert_second_wins(&[(9, 0)], &[(8, 0), (8, 0)], Criterion::MinHighestPriority);
        assert_second_wins(&[(9, 0), (5, 0)], &[(9, 0), (4, 0)], Criterion::MinSumPriorities);
        // With negative priorities, one victim still has a smaller sum than two.
        assert_second_wins(&[(-5, 0), (-5, 0)], &[(-5, 0)], Criterion::MinSumPriorities);
        // The sums tie only if the extra victim counts as 0, which requires the lowest possible priority.
        assert_second_wins(&[(9, 0), (i32::MIN, 0)], &[(9, 0)], Criterion::MinNumVictims);
        // Only the earliest start among the highest-priority victims counts.
        let earlier = [(9, 20), (9, 10), (1, 90)];
        let later = [(9, 30), (9, 15), (1, 0)];
        assert_second_wins(&earlier, &later, Criterion::LatestStartTime);
    }

    #[test]
    fn only_ties_are_broken_at_random() {
        let equal =
            [candidate("a", 0, &[(9, 0)]), candidate("b", 0, &[(9, 0)]), candidate("c", 0, &[(10, 0)])];
        let rng = RefCell::new(Rng::new(7));
        let picks: Vec<_> =
            (0..64).map(|_| pick_candidate(&equal, NOW, TieBreak::Random, &rng).unwrap()).collect();
        assert!(picks.contains(&(0, Criterion::Random)) && picks.contains(&(1, Criterion::Random)));
        assert!(!picks.iter().any(|(index, _)| *index == 2));
        assert_eq!(pick_candidate(&[], NOW, TieBreak::Random, &rng), None);
    }

    #[test]
    fn victim_without_a_start_time_counts_as_started_now() {
        let mut fresh = candidate("b", 0, &[(9, 0)]);
        fresh.victims.pods = vec![Arc::new(pod_info("{spec: {priority: 9}}"))];
        assert_eq!(pick(&[candidate("a", 0, &[(9, 0)]), fresh]), (1, Criterion::LatestStartTime));
    }

    /// The expected numbers are the candidates that kube-scheduler v1.36.3 collects when every node qualifies.
    #[test]
    fn the_number_of_candidates_is_the_larger_minimum_limited_by_the_nodes() {
        let candidates = |n_nodes, min_candidate_nodes_percentage, min_candidate_nodes_absolute| {
            let args = DefaultPreemptionArgs { min_candidate_nodes_percentage, min_candidate_nodes_absolute };
            num_candidates(args, n_nodes)
        };
        assert_eq!(candidates(37, 30, 4), 11);
        assert_eq!(candidates(37, 30, 15), 15);
        assert_eq!(candidates(9, 50, 25), 9);
        assert_eq!(candidates(23, 0, 6), 6);
        assert_eq!(candidates(23, 100, 0), 23);
        assert_eq!(candidates(19, 15, 0), 2);
    }
}
