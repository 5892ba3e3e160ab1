//! Lists the branches of a session and compares two of them.
//!
//! A comparison re-executes both branches on clones from the point where they diverge, and runs each past its
//! end until it is idle, so that the result does not depend on how far each branch has been run. Neither
//! branch is modified. Differences are reported per pod: the first attempt whose result differs, and the
//! plugin results of that attempt in both branches.

use std::collections::BTreeMap;
use std::ops::Range;

use schedscope_api::{Duration, NamespacedName};
use schedscope_recording::comparison::{
    CycleDecision, DifferenceCause, PodDifference, RunDifference, RunOutcome,
};
use schedscope_scheduler::trace::CycleTrace;

use crate::history::{BranchId, History};
use crate::marks::Marks;
use crate::operation::{Operation, applied_counts};
use crate::phases::{group_stepping_copy, visit_traces};
use crate::target::Target;

/// Maximum number of scheduling cycles run past the end of a branch.
const CYCLES_MAX: usize = 2_000;
/// Maximum number of differences explained. The rest are only counted.
const EXPLAINED_MAX: usize = 200;

/// A summary of a branch for display.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BranchView {
    /// The branch number.
    pub number: usize,
    /// The branch that this one forked from. `None` for the root.
    pub parent: Option<usize>,
    /// Number of operations before the fork point.
    pub from: usize,
    /// Elapsed simulated time at the fork point.
    pub from_elapsed: Duration,
    /// A description of the change that started the branch.
    pub change: String,
    /// Number of operations after the fork point.
    pub n_ops: usize,
    /// Numbers of bound pods and failed cycles at the end of the branch, without predictions.
    pub totals: (u64, u64),
}

/// A comparison of two branches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BranchComparison {
    /// The branch numbers.
    pub branches: [usize; 2],
    /// Number of operations before the branches diverge.
    pub diverged_at: usize,
    /// Number of cycles run on a clone past the end of each branch.
    pub beyond: [usize; 2],
    /// The difference between the final states, without the pods that are counted in `n_tie_breaks`.
    pub difference: RunDifference,
    /// Number of pods that are bound in both branches, to different nodes only because of random tie-breaks.
    pub n_tie_breaks: usize,
    /// Number of pods bound in each branch.
    pub bound: [u64; 2],
    /// Number of failed cycles in each branch.
    pub failed: [u64; 2],
}

impl BranchComparison {
    /// Returns the number of pods that both branches have and place differently. A replica can have another name in each.
    pub fn n_moved(&self) -> usize {
        self.difference.pods.len() - self.n_named_once() + self.difference.pairs.n_moved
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

/// Returns a summary of every branch. `is_live` is whether the first branch is a live cluster.
pub(crate) fn views(history: &History<Target>, marks: &Marks, is_live: bool) -> Vec<BranchView> {
    let start = history.machine().start();
    let parents: Vec<Option<(BranchId, usize)>> = history.branches().map(|(_, parent, _)| parent).collect();

    // A branch that forks at the start of another branch is shown with that branch's parent.
    let displayed_parent = |mut parent: BranchId, at: usize| loop {
        match parents.get(parent.0).copied().flatten() {
            Some((before, first)) if at <= first => parent = before,
            Some(_) | None => return parent,
        }
    };

    history
        .branches()
        .map(|(id, parent, end)| {
            let from = parent.map_or(history.start(), |(_, at)| at);
            let before = from.checked_sub(1).and_then(|position| history.entry_of(id, position));
            let last = end.checked_sub(1).and_then(|position| history.entry_of(id, position));
            let recorded = marks.all().find(|placed| placed.branch == id.0 && !placed.is_destination());
            let change = match recorded {
                Some(change) if parent.is_some() => change.mark.text.to_string(),
                _ => describe_branch(history, id, parent.is_some(), from..end, is_live),
            };

            BranchView {
                number: id.0,
                parent: parent.map(|(parent, at)| displayed_parent(parent, at).0),
                from: from - history.start().min(from),
                from_elapsed: before.map_or(Duration::ZERO, |entry| entry.summary.at - start),
                change,
                n_ops: end - from.min(end),
                totals: last.map(|entry| entry.summary.applied).unwrap_or_default(),
            }
        })
        .collect()
}

/// Returns what started a branch whose own operations are at `positions`.
fn describe_branch(
    history: &History<Target>,
    id: BranchId,
    has_parent: bool,
    positions: Range<usize>,
    is_live: bool,
) -> String {
    if !has_parent {
        let root = if is_live && id.0 == 0 {
            "the live cluster"
        } else if history.is_recorded_branch(id) {
            "the recording"
        } else {
            "the session"
        };
        return root.to_owned();
    }

    // A branch forked mid-cycle starts with the phase steps up to that point, so prefer its first edit.
    let ops =
        || positions.clone().filter_map(|position| history.entry_of(id, position)).map(|entry| &entry.op);
    let first_edit = ops().find(|op| matches!(op, Operation::Edit(_) | Operation::Reevaluate(_)));
    first_edit.or_else(|| ops().next()).map(Operation::past_tense).unwrap_or_default()
}

/// Compares two branches. Returns `None` if either does not exist or the job was canceled.
pub(crate) fn compare(history: &History<Target>, branches: [usize; 2]) -> Option<BranchComparison> {
    let ids = branches.map(BranchId);
    let diverged_at = diverged_at(history, ids)?;
    let runs = [BranchRun::new(history, ids[0], diverged_at)?, BranchRun::new(history, ids[1], diverged_at)?];

    let mut difference = RunDifference::new(runs.each_ref().map(|run| &run.outcome));
    for pod in &mut difference.pods {
        let attempts = runs.each_ref().map(|run| run.attempts_of(&pod.pod));
        let n_same = attempts[0].iter().zip(attempts[1]).take_while(|(a, b)| a.node == b.node).count();
        pod.attempt = n_same + 1;
        pod.decisions = attempts.map(|attempts| attempts.get(n_same).cloned());
    }

    for side in [0, 1] {
        trace_decisions(history, ids[side], diverged_at, side, &mut difference.pods)?;
    }

    let n_moved = difference.pods.len();
    difference.pods.retain(|pod| {
        pod.causes() != [DifferenceCause::TieBreak]
            || [0, 1].iter().any(|side| pod.final_node(*side).is_none())
    });

    Some(BranchComparison {
        n_tie_breaks: n_moved - difference.pods.len(),
        branches,
        diverged_at: diverged_at - history.start().min(diverged_at),
        beyond: runs.each_ref().map(|run| run.beyond),
        difference,
        bound: runs.each_ref().map(|run| run.bound),
        failed: runs.each_ref().map(|run| run.failed),
    })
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

/// The result of running a branch to completion.
struct BranchRun {
    attempts: BTreeMap<NamespacedName, Vec<CycleDecision>>,
    outcome: RunOutcome,
    beyond: usize,
    bound: u64,
    failed: u64,
}

impl BranchRun {
    fn new(history: &History<Target>, branch: BranchId, from: usize) -> Option<Self> {
        let mut attempts: BTreeMap<NamespacedName, Vec<CycleDecision>> = BTreeMap::new();
        let (mut target, beyond) = run_branch(history, branch, from, |trace| {
            let node = trace.selection.as_ref().map(|selection| selection.host.clone());
            let earlier = attempts.entry(trace.pod_key()).or_default();
            match earlier.last_mut() {
                Some(last) if last.cycle == trace.number => last.node = node.or_else(|| last.node.take()),
                _ => earlier.push(CycleDecision { cycle: trace.number, node, ..CycleDecision::default() }),
            }
            true
        })?;
        let (bound, failed) = applied_counts(target.scheduler());
        let outcome = RunOutcome::from_final_state(target.fork().api().objects());
        Some(Self { attempts, outcome, beyond, bound, failed })
    }

    fn attempts_of(&self, pod: &NamespacedName) -> &[CycleDecision] {
        self.attempts.get(pod).map_or(&[], Vec::as_slice)
    }
}

/// Re-executes a branch on a clone from position `from`, then runs past its end until it is idle. Calls `visit`
/// with the latest trace after each step and stops if it returns `false`. Returns the clone and the number of
/// cycles run past the end, or `None` if the job was canceled.
fn run_branch(
    history: &History<Target>,
    branch: BranchId,
    from: usize,
    mut visit: impl FnMut(&CycleTrace) -> bool,
) -> Option<(Target, usize)> {
    let (start, mut copy) = history.copy_before(branch, from)?;
    copy.scheduler_mut().set_tracing(true);

    let mut position = start;
    loop {
        // The total is unknown, because it includes the cycles past the end.
        history.job().report(position - start, 0).ok()?;

        let group_copy = match history.entry_of(branch, position) {
            Some(entry) if position >= from => group_stepping_copy(&copy, entry),
            _ => None,
        };

        let n_before = copy.scheduler().counts().cycles;
        let Some(entry) = history.reexecute(&mut copy, branch, position) else { break };
        let is_step = entry.op.is_step();
        position += 1;
        if position <= from || !is_step {
            continue;
        }

        // All members of a pod group are scheduled in one step.
        let ran_several_cycles = copy.scheduler().counts().cycles > n_before + 1;
        let should_continue = match group_copy {
            Some(mut sandbox) if ran_several_cycles => visit_traces(&mut sandbox, &mut visit),
            _ => copy.scheduler().newest_trace().is_none_or(&mut visit),
        };
        if !should_continue {
            return Some((copy, 0));
        }
    }

    let beyond = run_past_end(history, &mut copy, position - start, visit)?;
    Some((copy, beyond))
}

/// Runs `target` until it is idle, and returns the number of cycles. `n_done` is the progress of the job so far.
fn run_past_end(
    history: &History<Target>,
    target: &mut Target,
    n_done: usize,
    mut visit: impl FnMut(&CycleTrace) -> bool,
) -> Option<usize> {
    // Past the end of a recording, continue as a sandbox.
    let sandbox = target.fork();
    let has_groups = !sandbox.scheduler().objects().pod_groups.is_empty();

    let mut beyond = 0;
    while beyond < CYCLES_MAX {
        history.job().report(n_done + beyond, 0).ok()?;
        let should_continue = if sandbox.can_step() && has_groups {
            beyond += 1;
            visit_traces(sandbox, &mut visit)
        } else if sandbox.step_cycle() {
            beyond += 1;
            sandbox.scheduler().newest_trace().is_none_or(&mut visit)
        } else {
            !sandbox.is_settled() && sandbox.advance_to_next_timeout()
        };
        if !should_continue {
            break;
        }
    }
    Some(beyond)
}

/// Re-executes the branch of one side, and adds the plugin results to the decisions of `pods`.
fn trace_decisions(
    history: &History<Target>,
    branch: BranchId,
    from: usize,
    side: usize,
    pods: &mut [PodDifference],
) -> Option<()> {
    let mut untraced: BTreeMap<_, &mut PodDifference> = BTreeMap::new();
    for difference in pods {
        if let Some(decision) = &difference.decisions[side]
            && untraced.len() < EXPLAINED_MAX
        {
            // The members of a pod group share a cycle number, and each may be tried on several nodes.
            let key = (decision.cycle, difference.pod.clone(), decision.node.clone());
            untraced.insert(key, difference);
        }
    }

    if untraced.is_empty() {
        return Some(());
    }

    run_branch(history, branch, from, |trace| {
        let node = trace.selection.as_ref().map(|selection| selection.host.clone());
        if let Some(difference) = untraced.remove(&(trace.number, trace.pod_key(), node)) {
            let decision = CycleDecision::new(trace, difference.node(side), difference.node(1 - side));
            difference.decisions[side] = Some(decision);
        }
        !untraced.is_empty()
    })?;
    Some(())
}
