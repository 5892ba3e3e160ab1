//! Lists the branches of a session and compares two of them.
//!
//! A comparison re-executes both branches on clones from the point where they diverge, and runs each past its
//! end until it is idle, so that the result does not depend on how far each branch has been run. Neither
//! branch is modified. Differences are reported per pod: the first attempt whose result differs, and the
//! plugin results of that attempt in both branches.

use std::collections::{BTreeMap, BTreeSet};

use schedscope_api::{Duration, NamespacedName, Str};
use schedscope_recording::{CycleResult, NodeResult, NodeScoreSummary};
use schedscope_scheduler::trace::{CycleTrace, SelectionReason};

use crate::history::{BranchId, History};
use crate::operation::Operation;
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
    /// Numbers of bound pods, failed cycles and all cycles at the end of the branch.
    pub totals: (u64, u64, u64),
}

/// A pod whose final state differs between two branches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    /// The pod.
    pub pod: NamespacedName,
    /// The pod's final state in each branch.
    pub ends: [PodFinalState; 2],
    /// The pod's first attempt that differs, counted from 1.
    pub attempt: usize,
    /// The decision of that attempt in each branch. `None` if the branch has no such attempt.
    pub decisions: [Option<Decision>; 2],
}

/// A pod's final state in a branch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PodFinalState {
    /// Bound to this node.
    Bound(Str),
    /// Not bound to a node.
    Pending,
    /// The pod does not exist.
    Deleted,
}

/// The decision of one scheduling cycle.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decision {
    /// The cycle number.
    pub cycle: u64,
    /// The selected node, if any.
    pub node: Option<Str>,
    /// The plugin results for this node and for the node selected in the other branch.
    pub result: Option<CycleResult>,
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
    /// Number of pods with the same final state.
    pub n_equal: usize,
    /// Pods with different final states, sorted by name.
    pub differences: Vec<Difference>,
    /// Number of pods bound in each branch.
    pub bound: [u64; 2],
    /// Number of failed cycles in each branch.
    pub failed: [u64; 2],
}

/// Returns a summary of every branch. `is_live` is whether the first branch is a live cluster.
pub(crate) fn views(history: &History<Target>, is_live: bool) -> Vec<BranchView> {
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
            // A branch forked mid-cycle starts with the phase steps up to that point, so prefer its first
            // edit.
            let entries = || (from..end).filter_map(|position| history.entry_of(id, position));
            let change = entries().map(|entry| &entry.op).find(|op| matches!(op, Operation::Edit(_)));
            let change = match (parent, change.or_else(|| entries().map(|entry| &entry.op).next())) {
                (None, _) if is_live && id.0 == 0 => "the live cluster".to_owned(),
                (None, _) if history.is_recorded_branch(id) => "the recording".to_owned(),
                (None, _) => "the session".to_owned(),
                (Some(_), op) => op.map(change_text).unwrap_or_default(),
            };
            BranchView {
                number: id.0,
                parent: parent.map(|(parent, at)| displayed_parent(parent, at).0),
                from: from - history.start().min(from),
                from_elapsed: before.map_or(Duration::ZERO, |entry| entry.summary.at - start),
                change,
                n_ops: end - from.min(end),
                totals: last
                    .map(|entry| (entry.summary.bound, entry.summary.failed, entry.summary.cycles))
                    .unwrap_or_default(),
            }
        })
        .collect()
}

/// Returns a short description of an operation.
fn change_text(op: &Operation) -> String {
    match op {
        Operation::Recorded(_) => "continued as recorded".to_owned(),
        Operation::Fork(_) => "forked the recording".to_owned(),
        Operation::StepPhase => "stepped by phases".to_owned(),
        Operation::StepCycle => "ran a scheduling cycle".to_owned(),
        Operation::Pop(pod) => format!("scheduled {pod} ahead of the queue"),
        Operation::NextTimeout | Operation::TimeTo(_) => "advanced the clock".to_owned(),
        Operation::Request(request) => request.text(),
        Operation::Edit(edit) => edit.past_tense(),
    }
}

/// Compares two branches. Returns `None` if either does not exist or the job was canceled.
pub(crate) fn compare(history: &History<Target>, branches: [usize; 2]) -> Option<BranchComparison> {
    let ids = branches.map(BranchId);
    let diverged_at = diverged_at(history, ids)?;
    let runs = [BranchRun::new(history, ids[0], diverged_at)?, BranchRun::new(history, ids[1], diverged_at)?];
    let mut comparison = BranchComparison {
        branches,
        diverged_at: diverged_at - history.start().min(diverged_at),
        beyond: [runs[0].beyond, runs[1].beyond],
        n_equal: 0,
        differences: Vec::new(),
        bound: [runs[0].bound, runs[1].bound],
        failed: [runs[0].failed, runs[1].failed],
    };
    let pods: BTreeSet<&NamespacedName> = runs.iter().flat_map(|run| run.ends.keys()).collect();
    for pod in pods {
        let ends = [runs[0].end(pod), runs[1].end(pod)];
        if ends[0] == ends[1] {
            comparison.n_equal += 1;
            continue;
        }
        let attempts = [runs[0].attempts_of(pod), runs[1].attempts_of(pod)];
        let n_same = attempts[0].iter().zip(attempts[1]).take_while(|(a, b)| a.1 == b.1).count();
        let decisions = attempts.map(|attempts| {
            attempts.get(n_same).map(|(cycle, node)| Decision {
                cycle: *cycle,
                node: node.clone(),
                result: None,
            })
        });
        comparison.differences.push(Difference { pod: pod.clone(), ends, attempt: n_same + 1, decisions });
    }
    for side in [0, 1] {
        explain(history, ids[side], diverged_at, side, &mut comparison.differences)?;
    }
    Some(comparison)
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
    let (a, b) = (lineage(a)?, lineage(b)?);
    a.iter().filter_map(|(id, until)| Some((*until).min(*b.get(id)?))).max()
}

/// One attempt of a pod: the cycle number and the selected node, if any.
type Attempt = (u64, Option<Str>);

/// The result of running a branch to completion.
struct BranchRun {
    attempts: BTreeMap<NamespacedName, Vec<Attempt>>,
    ends: BTreeMap<NamespacedName, PodFinalState>,
    beyond: usize,
    bound: u64,
    failed: u64,
}

impl BranchRun {
    fn new(history: &History<Target>, branch: BranchId, from: usize) -> Option<Self> {
        let mut attempts: BTreeMap<NamespacedName, Vec<Attempt>> = BTreeMap::new();
        let (mut target, beyond) = run_branch(history, branch, from, |trace| {
            let node = trace.selection.as_ref().map(|selection| selection.host.clone());
            let earlier = attempts.entry(trace.pod_key()).or_default();
            match earlier.last_mut() {
                Some(last) if last.0 == trace.number => last.1 = node.or_else(|| last.1.take()),
                _ => earlier.push((trace.number, node)),
            }
            true
        })?;
        let counts = target.scheduler().counts();
        let objects = target.fork().api().objects();
        let ends = objects.pods.iter().map(|(key, pod)| {
            let end = if pod.is_assigned() {
                PodFinalState::Bound(pod.spec.node_name.clone())
            } else {
                PodFinalState::Pending
            };
            (key.clone(), end)
        });
        Some(Self { attempts, ends: ends.collect(), beyond, bound: counts.bound, failed: counts.failed })
    }

    fn end(&self, pod: &NamespacedName) -> PodFinalState {
        self.ends.get(pod).cloned().unwrap_or(PodFinalState::Deleted)
    }

    fn attempts_of(&self, pod: &NamespacedName) -> &[Attempt] {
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
        let next = history.entry_of(branch, position).filter(|_| position >= from);
        let group_copy = next.and_then(|entry| group_stepping_copy(&copy, entry));
        let n_before = copy.scheduler().counts().cycles;
        let Some(entry) = history.reexecute(&mut copy, branch, position) else { break };
        let is_step = entry.op.is_step();
        position += 1;
        if position <= from || !is_step {
            continue;
        }
        // All members of a pod group are scheduled in one step.
        let should_continue = match group_copy.filter(|_| copy.scheduler().counts().cycles > n_before + 1) {
            Some(mut sandbox) => visit_traces(&mut sandbox, &mut visit),
            None => copy.scheduler().newest_trace().is_none_or(&mut visit),
        };
        if !should_continue {
            return Some((copy, 0));
        }
    }
    // Past the end of a recording, continue as a sandbox.
    let sandbox = copy.fork();
    let has_groups = !sandbox.scheduler().objects().pod_groups.is_empty();
    let mut beyond = 0;
    while beyond < CYCLES_MAX {
        history.job().report(position - start + beyond, 0).ok()?;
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
    Some((copy, beyond))
}

/// Re-executes one branch and stores the plugin results of the attempts that differ.
fn explain(
    history: &History<Target>,
    branch: BranchId,
    from: usize,
    side: usize,
    differences: &mut [Difference],
) -> Option<()> {
    // The members of a pod group share a cycle number.
    let mut unexplained: BTreeMap<(u64, NamespacedName), usize> = differences
        .iter()
        .enumerate()
        .filter_map(|(index, difference)| {
            let cycle = difference.decisions.get(side)?.as_ref()?.cycle;
            Some(((cycle, difference.pod.clone()), index))
        })
        .take(EXPLAINED_MAX)
        .collect();
    if unexplained.is_empty() {
        return Some(());
    }
    let run = run_branch(history, branch, from, |trace| {
        let key = (trace.number, trace.pod_key());
        let host = trace.selection.as_ref().map(|selection| &selection.host);
        if let Some(index) = unexplained.get(&key).copied()
            && let Some(difference) = differences.get_mut(index)
            && let Some(Some(decision)) = difference.decisions.get(side)
            && decision.node.as_ref() == host
        {
            unexplained.remove(&key);
            let node = |side: usize| difference.node(side).map(Str::from);
            let (own_node, other_node) = (node(side), node(1 - side));
            let result = CycleResult::new(trace, own_node.as_ref(), other_node.as_ref());
            if let Some(Some(decision)) = difference.decisions.get_mut(side) {
                decision.result = Some(result);
            }
        }
        !unexplained.is_empty()
    });
    run.map(drop)
}

impl Difference {
    /// Explains the difference: which plugin rejected a node in one branch, or whose score changed the
    /// selected node. Returns one sentence per cause, most significant first.
    pub fn causes(&self, names: [&str; 2]) -> Vec<String> {
        let mut lines = Vec::new();
        let results = self.decisions.each_ref().map(|decision| decision.as_ref()?.result.as_ref());
        let nodes = [self.node(0), self.node(1)];
        for side in [0, 1] {
            let (Some(result), Some(other)) = (results[side], nodes[1 - side]) else { continue };
            let name = names[side];
            match &result.other_node {
                Some(NodeResult::Rejected { plugin, reason }) => {
                    lines.push(format!("{name}: {plugin} rejects {other}: {reason}"));
                }
                Some(NodeResult::NodeAbsent) => lines.push(format!("{name}: {other} does not exist")),
                Some(NodeResult::Excluded) => lines.push(format!("{name}: PreFilter excludes {other}")),
                Some(NodeResult::NotEvaluated) => {
                    lines
                        .push(format!("{name}: {other} was not evaluated, enough feasible nodes were found"));
                }
                Some(NodeResult::Feasible(_)) | None => {}
            }
        }
        if let (Some((a, b)), Some(a_node), Some(b_node)) = (self.scores(), nodes[0], nodes[1]) {
            lines.extend(score_causes(a, b, [a_node, b_node], names));
        }
        for side in [0, 1] {
            if self.decisions[side].is_none() {
                lines.push(format!("{}: the pod is not retried", names[side]));
            }
        }
        lines
    }

    /// Returns the plugins that caused the difference, most significant first.
    pub fn deciding_plugins(&self) -> Vec<String> {
        let rejecting = self.decisions.iter().flatten().filter_map(|decision| {
            match decision.result.as_ref()?.other_node.as_ref()? {
                NodeResult::Rejected { plugin, .. } => Some(plugin.clone()),
                NodeResult::NodeAbsent => Some("node does not exist".to_owned()),
                _ => None,
            }
        });
        let mut names: Vec<String> = rejecting.collect();
        if names.is_empty() {
            let scores = self.scores();
            names.extend(
                scores.iter().flat_map(|(a, b)| score_shifts(*a, *b)).map(|(plugin, ..)| plugin.to_owned()),
            );
        }
        names.dedup();
        names
    }

    /// Returns whether a tie was broken at random in either branch.
    pub fn is_random(&self) -> bool {
        let mut results = self.decisions.iter().flatten().filter_map(|decision| decision.result.as_ref());
        results.any(|result| result.selection == Some(SelectionReason::Tie))
    }

    /// Returns the scores of both selected nodes in each branch, if both nodes were feasible in both.
    fn scores(&self) -> Option<([&NodeScoreSummary; 2], [&NodeScoreSummary; 2])> {
        let [Some(a), Some(b)] = self.decisions.each_ref().map(|decision| decision.as_ref()?.result.as_ref())
        else {
            return None;
        };
        match (&a.own_node, &a.other_node, &b.other_node, &b.own_node) {
            (
                Some(NodeResult::Feasible(a_own)),
                Some(NodeResult::Feasible(a_other)),
                Some(NodeResult::Feasible(b_other)),
                Some(NodeResult::Feasible(b_own)),
            ) => Some(([a_own, a_other], [b_other, b_own])),
            _ => None,
        }
    }

    fn node(&self, side: usize) -> Option<&str> {
        let decision = self.decisions.get(side)?.as_ref().and_then(|decision| decision.node.as_deref());
        decision.or(match self.ends.get(side)? {
            PodFinalState::Bound(node) => Some(node),
            PodFinalState::Pending | PodFinalState::Deleted => None,
        })
    }
}

/// Returns the plugins that favor the second node more in the second branch than in the first, with the first
/// node's margin in each branch. The largest shift comes first.
fn score_shifts<'p>(a: [&'p NodeScoreSummary; 2], b: [&'p NodeScoreSummary; 2]) -> Vec<(&'p str, i64, i64)> {
    let margin = |scores: [&NodeScoreSummary; 2], plugin: &str| {
        let score = |scores: &NodeScoreSummary| {
            scores.plugins.iter().find(|(name, _)| name == plugin).map_or(0, |(_, score)| *score)
        };
        score(scores[0]).saturating_sub(score(scores[1]))
    };
    let plugins: BTreeSet<&str> =
        a.into_iter().chain(b).flat_map(|scores| &scores.plugins).map(|(name, _)| name.as_str()).collect();
    let mut shifts: Vec<(&str, i64, i64)> =
        plugins.into_iter().map(|plugin| (plugin, margin(a, plugin), margin(b, plugin))).collect();
    shifts.retain(|(_, in_a, in_b)| in_b < in_a);
    shifts.sort_by_key(|(plugin, in_a, in_b)| (in_b.saturating_sub(*in_a), *plugin));
    shifts
}

fn score_causes(
    a: [&NodeScoreSummary; 2],
    b: [&NodeScoreSummary; 2],
    nodes: [&str; 2],
    names: [&str; 2],
) -> Vec<String> {
    let ([a_node, b_node], [a_name, b_name]) = (nodes, names);
    let describe = |(plugin, in_a, in_b): (&str, i64, i64)| {
        format!("{plugin}: {a_node} against {b_node} is {in_a:+} in {a_name}, {in_b:+} in {b_name}")
    };
    let mut lines: Vec<String> = score_shifts(a, b).into_iter().take(3).map(describe).collect();
    let total = |scores: [&NodeScoreSummary; 2]| Some((scores[0].total?, scores[1].total?));
    if let (Some((a0, a1)), Some((b0, b1))) = (total(a), total(b)) {
        lines.push(format!(
            "totals of {a_node} and {b_node}: {a0} and {a1} in {a_name}, {b0} and {b1} in {b_name}"
        ));
    }
    lines
}
