//! One side of a comparison, with the attempts of its pods.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{ControlFlow, Range};

use schedscope_api::NamespacedName;
use schedscope_recording::comparison::{CycleDecision, PodDifference, RunOutcome, RunResult};
use schedscope_scheduler::trace::CycleTrace;

use super::runner::Runner;
use crate::history::{BranchId, History};
use crate::operation::{Operation, applied_counts};
use crate::target::Target;

/// Maximum number of differences explained. The rest are only counted.
const EXPLAINED_MAX: usize = 200;

/// For each pod, the position on each side at which the cycle that explains its difference is over.
pub(super) type Positions = BTreeMap<NamespacedName, [Option<usize>; 2]>;

/// The sequence of operations that reproduces a run.
#[derive(Debug)]
pub(super) struct Path {
    pub branch: BranchId,
    /// The positions of the branch's operations that the run starts with.
    pub stored: Range<usize>,
    /// The operations after those.
    pub added: Vec<Operation>,
}

/// A scheduling cycle of a pod, without the results of the plugins.
#[derive(Clone, Debug)]
pub(super) struct Attempt {
    pub decision: CycleDecision,
    /// The pod's own count, from 1.
    pub number: usize,
    /// The position after the last step of the cycle.
    pub position: usize,
}

impl Attempt {
    fn new(trace: &CycleTrace, position: usize) -> Self {
        Self { decision: CycleDecision::new(trace, None, None), number: trace.attempt as usize, position }
    }

    pub fn has_result_of(&self, other: &Self) -> bool {
        self.decision.node == other.decision.node && self.decision.preemption == other.decision.preemption
    }
}

/// One side, run until it is idle.
pub(super) struct Run {
    pub path: Path,
    attempts: BTreeMap<NamespacedName, Vec<Attempt>>,
    /// The preemptor of each victim, with its attempt.
    pub victims: BTreeMap<NamespacedName, (NamespacedName, Attempt)>,
    /// The pods at the end, also those that were bound before the run.
    pub outcome: RunOutcome,
    pub result: RunResult,
    pub present_cycle: u64,
    pub digest: u64,
    pub beyond: usize,
    pub bound: u64,
}

impl Run {
    /// Executes the `stored` operations of a branch, then `to_present`, and then runs until the scheduler is idle.
    pub fn new(
        history: &History<Target>,
        branch: BranchId,
        stored: Range<usize>,
        to_present: impl FnOnce(&mut Runner<'_>) -> Option<()>,
    ) -> Option<Self> {
        let mut attempts: BTreeMap<NamespacedName, Vec<Attempt>> = BTreeMap::new();
        let mut visit = |trace: &CycleTrace, position| {
            let mut attempt = Attempt::new(trace, position);
            let earlier = attempts.entry(trace.pod_key()).or_default();

            // A cycle is reported after each of its phases, and a member of a pod group for each placement.
            if let Some(same) = earlier.pop_if(|last| last.decision.cycle == trace.number) {
                attempt.decision.node = attempt.decision.node.or(same.decision.node);
            }
            earlier.push(attempt);
            ControlFlow::Continue(())
        };

        let mut runner = Runner::new(history, branch, stored.start, &mut visit)?;
        runner.follow_to(stored.end)?;
        to_present(&mut runner)?;
        let digest = runner.target().scheduler().digest();
        let present_cycle = runner.target().scheduler().counts().cycles;

        runner.fork()?;
        let beyond = runner.settle()?;
        let (mut target, added, result) = runner.finish();

        let (bound, _) = applied_counts(target.scheduler());
        let outcome = RunOutcome::from_final_state(target.fork().api().objects());
        let path = Path { branch, stored, added };
        let victims = victims(&attempts);
        Some(Self { path, attempts, victims, outcome, result, present_cycle, digest, beyond, bound })
    }

    pub fn attempts_of(&self, pod: &NamespacedName) -> &[Attempt] {
        self.attempts.get(pod).map_or(&[], Vec::as_slice)
    }

    /// Returns the last attempt of each of these pods before the run, if that found no node.
    pub fn earlier_attempts(
        &self,
        history: &History<Target>,
        mut pods: BTreeSet<&NamespacedName>,
    ) -> BTreeMap<NamespacedName, Attempt> {
        let mut attempts = BTreeMap::new();
        for at in (0..self.path.stored.start).rev() {
            let Some(entry) = history.entry_of(self.path.branch, at) else { break };
            if pods.is_empty() {
                break;
            }

            if let Some(cycle) = &entry.summary.attempt
                && pods.remove(&cycle.pod)
                && cycle.host.is_none()
            {
                let decision = CycleDecision { cycle: cycle.number, ..CycleDecision::default() };
                attempts.insert(cycle.pod.clone(), Attempt { decision, number: 1, position: at + 1 });
            }
        }
        attempts
    }

    /// Repeats the run, and adds the plugin results to the decisions of its side in `pods`.
    pub fn trace_decisions(
        &self,
        history: &History<Target>,
        side: usize,
        pods: &mut [PodDifference],
        positions: &Positions,
    ) -> Option<()> {
        let mut by_cycle: Vec<&mut PodDifference> = pods.iter_mut().collect();
        by_cycle.sort_by_key(|difference| difference.cycle());

        // The members of a pod group share a step, and each may be tried on several nodes.
        let mut untraced = BTreeMap::new();
        let mut first_cycle = u64::MAX;
        for difference in by_cycle {
            if let Some(decision) = &difference.decisions[side]
                && let Some(position) = positions.get(&difference.pod).and_then(|both| both[side])
                && untraced.len() < EXPLAINED_MAX
            {
                first_cycle = first_cycle.min(decision.cycle);
                untraced.insert((position, difference.pod.clone(), decision.node.clone()), difference);
            }
        }
        if untraced.is_empty() {
            return Some(());
        }

        let mut visit = |trace: &CycleTrace, position| {
            let node = trace.selection.as_ref().map(|selection| selection.host.clone());
            if let Some(difference) = untraced.remove(&(position, trace.pod_key(), node)) {
                let decision = CycleDecision::new(trace, difference.node(side), difference.node(1 - side));
                difference.decisions[side] = Some(decision);
            }
            if untraced.is_empty() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        };

        let Path { branch, stored, added } = &self.path;
        let mut runner =
            Runner::new(history, *branch, self.position_before(history, first_cycle), &mut visit)?;
        if runner.follow_to(stored.end).is_some() {
            added.iter().try_for_each(|op| runner.apply(op.clone()));
        }
        history.job().check().ok()
    }

    /// Returns a position before the start of `cycle`: the start of the run, or an earlier one if the cycle began
    /// before that.
    fn position_before(&self, history: &History<Target>, cycle: u64) -> usize {
        let Path { branch, stored, .. } = &self.path;
        let has_started =
            |at: &usize| history.entry_of(*branch, *at).is_some_and(|it| it.summary.cycles >= cycle);
        (0..stored.start).rev().take_while(has_started).last().unwrap_or(stored.start)
    }
}

fn victims(
    attempts: &BTreeMap<NamespacedName, Vec<Attempt>>,
) -> BTreeMap<NamespacedName, (NamespacedName, Attempt)> {
    let mut victims = BTreeMap::new();
    for (pod, own) in attempts {
        for attempt in own {
            for victim in attempt.decision.preemption.iter().flat_map(|preemption| &preemption.victims) {
                victims.insert(victim.clone(), (pod.clone(), attempt.clone()));
            }
        }
    }
    victims
}
