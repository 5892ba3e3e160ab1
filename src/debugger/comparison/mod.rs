//! Compares an experiment with its baseline, or two branches.
//!
//! A comparison re-executes both sides on copies from the point where they diverge, and runs each past its end until it
//! is idle, so that the result does not depend on how far each has been run. The history is not modified. Differences
//! are reported per pod: the first attempt whose result differs, and the plugin results of that attempt on both sides.
//!
//! Arrays of two have one element for each side.

mod baseline;
mod cycles;
mod run;
mod runner;
mod sides;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::NamespacedName;
use schedscope_recording::comparison::{DifferenceCause, PodDifference, Preempted, RunDifference, RunResult};

pub use self::cycles::ComparedCycles;
use self::run::{Attempt, Positions, Run};
pub use self::runner::CYCLES_MAX;
pub use self::sides::Sides;
use crate::changes::Experiment;
use crate::history::{BranchId, History};
use crate::script::Request;
use crate::target::Target;

/// A comparison of two branches, of which the first may be a baseline.
#[derive(Clone, Debug, PartialEq)]
pub struct BranchComparison {
    /// What is compared.
    pub sides: Sides,
    /// Number of operations before the branches diverge.
    pub diverged_at: usize,
    /// The digest of the scheduler at the end of each branch, before the comparison runs it any further.
    pub digests: [u64; 2],
    /// Number of cycles run on a clone past the end of each branch.
    pub beyond: [usize; 2],
    /// The number of the last cycle that either branch had run before that.
    pub present_cycle: u64,
    /// The difference between the final states, without the pods that are counted in `n_tie_breaks`. Its pods are in the
    /// order of their cycles.
    pub difference: RunDifference,
    /// The first decision that differs. Its pod is not in `difference` if it ends on the same node, or on an equal one.
    pub first: Option<PodDifference>,
    /// Number of pods that are bound in both branches, to different nodes only because of random tie-breaks.
    pub n_tie_breaks: usize,
    /// Number of pods bound in each branch.
    pub bound: [u64; 2],
    /// What happens on each side from where they diverge, until both have settled.
    pub results: [Arc<RunResult>; 2],
}

impl BranchComparison {
    /// Returns the number of pods that both branches have and place differently. A replica can have another name in each.
    pub fn n_moved(&self) -> usize {
        self.difference.pods.len() - self.n_named_once() + self.difference.pairs.n_moved
    }

    /// Returns how many of [`Self::n_moved`] are decided in cycles that the branches have already run.
    pub fn n_moved_so_far(&self) -> usize {
        let decided = || self.difference.pods.iter().filter(|pod| !self.is_future(pod));
        let n_in_both = decided().filter(|pod| pod.ends.iter().all(Option::is_some)).count();
        let n_bound_once =
            decided().filter(|pod| pod.ends[0].is_none() && pod.final_node(1).is_some()).count();
        n_in_both + n_bound_once.min(self.difference.pairs.n_moved)
    }

    /// Returns whether a difference arises only if the branches run on.
    pub fn is_future(&self, pod: &PodDifference) -> bool {
        pod.cycle().is_some_and(|cycle| cycle > self.present_cycle)
    }

    /// Returns the number of pods that both branches have.
    pub fn n_common(&self) -> usize {
        let RunDifference { pods, n_equal, pairs, .. } = &self.difference;
        pods.len() - self.n_named_once() + n_equal + self.n_tie_breaks + pairs.total
    }

    /// Returns the number of pods that have no counterpart in the other branch.
    pub fn n_unpaired(&self) -> usize {
        self.n_named_once().saturating_sub(2 * self.difference.pairs.total)
    }

    fn n_named_once(&self) -> usize {
        self.difference.pods.iter().filter(|pod| pod.ends.iter().any(Option::is_none)).count()
    }
}

/// Compares two branches. Returns `None` if either does not exist or the job is canceled.
pub(crate) fn of_branches(
    history: &History<Target>,
    branches: [usize; 2],
) -> Option<(BranchComparison, ComparedCycles)> {
    let ids = branches.map(BranchId);
    let from = diverged_at(history, ids)?;

    let [first, second] = ids.map(|id| Run::new(history, id, from..history.end_of(id), |_| Some(())));
    compare(history, Sides::Branches(branches), [first?, second?])
}

/// Compares the current branch without an experiment and with it. `script` starts at the experiment. Returns `None` if
/// the job is canceled.
pub(crate) fn of_experiment(
    history: &History<Target>,
    experiment: &Experiment,
    script: &[Request],
) -> Option<(BranchComparison, ComparedCycles)> {
    let from = experiment.start();
    let owner = history.owner(history.branch(), from)?;

    let baseline = Run::new(history, owner, from..from, |runner| {
        runner.fork()?;
        baseline::run(runner, script, experiment)
    })?;
    let changed = Run::new(history, history.branch(), from..history.end(), |_| Some(()))?;

    let sides = Sides::Experiment {
        changes: experiment.descriptions(),
        is_recorded: history.is_recorded_branch(owner),
    };
    compare(history, sides, [baseline, changed])
}

fn compare(
    history: &History<Target>,
    sides: Sides,
    runs: [Run; 2],
) -> Option<(BranchComparison, ComparedCycles)> {
    let outcomes = runs.each_ref().map(|run| &run.outcome);
    let mut difference = RunDifference::new(outcomes);
    let mut pods = std::mem::take(&mut difference.pods);
    let n_differing = pods.len();

    // A preemptor can end on the same node in both runs, with other victims.
    let preemptors = mark_victims(&mut pods, &runs);
    let is_listed = |key: &NamespacedName| pods.binary_search_by(|it| it.pod.cmp(key)).is_ok();
    let unlisted: Vec<&NamespacedName> = preemptors.iter().filter(|key| !is_listed(key)).collect();
    pods.extend(unlisted.into_iter().map(|key| PodDifference::new(key, outcomes)));

    let mut positions = find_decisions(history, &runs, &mut pods);
    for (side, run) in runs.iter().enumerate() {
        run.trace_decisions(history, side, &mut pods, &positions)?;
    }
    add_cycles_of_victims(&mut positions, &pods, &runs);

    let first = first_difference(&pods).cloned();
    pods.truncate(n_differing);
    pods.retain(|pod| !is_tie_break(pod));
    pods.sort_by_key(|pod| (pod.cycle().unwrap_or(u64::MAX), pod.preempted.is_some()));

    // The side that settles first stays as it is.
    let end = runs[0].result.end.max(runs[1].result.end);
    let comparison = BranchComparison {
        results: runs.each_ref().map(|run| Arc::new(RunResult { end, ..run.result.clone() })),
        n_tie_breaks: n_differing - pods.len(),
        first,
        present_cycle: runs[0].present_cycle.max(runs[1].present_cycle),
        diverged_at: runs[0].path.stored.start.saturating_sub(history.start()),
        digests: runs.each_ref().map(|run| run.digest),
        beyond: runs.each_ref().map(|run| run.beyond),
        difference: RunDifference { pods, ..difference },
        bound: runs.each_ref().map(|run| run.bound),
        sides: sides.clone(),
    };
    Some((comparison, ComparedCycles::new(sides, runs.map(|run| run.path), positions)))
}

/// Marks the pods that only one run preempts. Returns their preemptors.
fn mark_victims(pods: &mut [PodDifference], runs: &[Run; 2]) -> BTreeSet<NamespacedName> {
    for difference in &mut *pods {
        let (side, (by, attempt)) = match runs.each_ref().map(|run| run.victims.get(&difference.pod)) {
            [Some(preemption), None] => (0, preemption),
            [None, Some(preemption)] => (1, preemption),
            _ => continue,
        };
        difference.preempted = Some(Preempted { side, by: by.clone(), cycle: attempt.decision.cycle });
    }
    pods.iter().filter_map(|difference| Some(difference.preempted.as_ref()?.by.clone())).collect()
}

/// Sets the decisions of each pod to its attempts that differ, and returns their positions.
fn find_decisions(history: &History<Target>, runs: &[Run; 2], pods: &mut [PodDifference]) -> Positions {
    let pending = pods.iter().filter(|it| it.ends.iter().flatten().any(|end| end.node.is_none()));
    let shared = runs[0].earlier_attempts(history, pending.map(|it| &it.pod).collect());

    let mut positions = Positions::new();
    for difference in pods {
        let mut attempts = differing_attempts(runs.each_ref().map(|run| run.attempts_of(&difference.pod)));

        // If only one run retries a pod, its last failure tells why it stays Pending in the other.
        for (side, attempt) in attempts.iter_mut().enumerate() {
            if attempt.is_none() && difference.ends[side].as_ref().is_some_and(|end| end.node.is_none()) {
                *attempt = runs[side].attempts_of(&difference.pod).last().or(shared.get(&difference.pod));
            }
        }

        difference.attempt = attempts.iter().flatten().map(|attempt| attempt.number).max().unwrap_or(1);
        difference.decisions = attempts.map(|attempt| Some(attempt?.decision.clone()));
        positions.insert(difference.pod.clone(), attempts.map(|attempt| Some(attempt?.position)));
    }
    positions
}

/// Returns a pod's first attempts whose results differ. If one run only has more attempts, returns the first of those
/// that found a node.
fn differing_attempts(attempts: [&[Attempt]; 2]) -> [Option<&Attempt>; 2] {
    let mut pairs = attempts[0].iter().zip(attempts[1]);
    if let Some((a, b)) = pairs.find(|(a, b)| !a.has_result_of(b)) {
        return [Some(a), Some(b)];
    }

    let n_same = attempts[0].len().min(attempts[1].len());
    attempts.map(|own| {
        let more = &own[n_same..];
        more.iter().find(|attempt| attempt.decision.chosen_node().is_some()).or(more.last())
    })
}

/// Maps each preemption victim to the positions of its preemptor's cycles.
fn add_cycles_of_victims(positions: &mut Positions, pods: &[PodDifference], runs: &[Run; 2]) {
    for difference in pods {
        let Some(Preempted { side, by, .. }) = &difference.preempted else { continue };

        let mut cycles = positions.get(by).copied().unwrap_or_default();
        cycles[*side] = runs[*side].victims.get(&difference.pod).map(|(_, attempt)| attempt.position);
        positions.insert(difference.pod.clone(), cycles);
    }
}

fn is_tie_break(pod: &PodDifference) -> bool {
    let is_bound_in_both = pod.final_node(0).is_some() && pod.final_node(1).is_some();
    is_bound_in_both && pod.preempted.is_none() && pod.causes() == [DifferenceCause::TieBreak]
}

/// Returns the earliest decision that both runs make differently, or else the earliest that only one makes.
fn first_difference(pods: &[PodDifference]) -> Option<&PodDifference> {
    let decided = || pods.iter().filter(|pod| pod.preempted.is_none() && pod.cycle().is_some());
    let is_in_both = |pod: &&PodDifference| pod.decisions.iter().all(Option::is_some);

    // A tie-break matters only if it can have led to another difference.
    if decided().filter(is_in_both).any(|pod| !is_tie_break(pod)) {
        return decided().filter(is_in_both).min_by_key(|pod| pod.cycle());
    }
    decided().filter(|pod| !is_tie_break(pod)).min_by_key(|pod| pod.cycle())
}

/// Returns the number of operations that two branches share.
fn diverged_at(history: &History<Target>, [a, b]: [BranchId; 2]) -> Option<usize> {
    let parents: BTreeMap<BranchId, (Option<(BranchId, usize)>, usize)> =
        history.branches().map(|(id, parent, end)| (id, (parent, end))).collect();

    // Maps a branch and each of its ancestors to the position where the lineage leaves it.
    let lineage = |mut id: BranchId| {
        let mut lineage = BTreeMap::new();
        let mut until = parents.get(&id)?.1;
        loop {
            lineage.insert(id, until);
            match parents.get(&id)?.0 {
                Some((parent, at)) => {
                    until = until.min(at);
                    id = parent;
                }
                None => return Some(lineage),
            }
        }
    };

    let a = lineage(a)?;
    let b = lineage(b)?;
    a.iter().filter_map(|(id, until)| Some((*until).min(*b.get(id)?))).max()
}
