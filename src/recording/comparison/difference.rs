//! The difference between two runs, and whether a plugin or a tie-break caused it.
//!
//! Arrays of two have one element for each run, and a `side` is an index into them.

use std::collections::BTreeSet;
use std::fmt;

use schedscope_api::{NamespacedName, Str};
use schedscope_scheduler::config::plugin_names::DEFAULT_PREEMPTION;
use schedscope_scheduler::trace::SelectionReason;

use super::decision::{CycleDecision, NodeResult, NodeScoreSummary};
use super::outcome::{NodeLoad, PodFinalState, RunOutcome, Waits};
use super::workloads::{ReplicaPairs, WorkloadDifference};

/// The difference between the outcomes of two runs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RunDifference {
    /// Number of pods with the same placement.
    pub n_equal: usize,
    /// The pods that were placed differently, sorted by name.
    pub pods: Vec<PodDifference>,
    /// How the replicas among those that only one run has correspond to each other.
    pub pairs: ReplicaPairs,
    /// The workloads that are spread differently.
    pub workloads: Vec<WorkloadDifference>,
    /// The nodes whose final load differs, sorted by name.
    pub nodes: Vec<(Str, [NodeLoad; 2])>,
    /// The wait times.
    pub waits: [Waits; 2],
}

impl RunDifference {
    /// Compares two outcomes. The decisions are left to the caller, which can run the scheduler again to trace them.
    pub fn new(runs: [&RunOutcome; 2]) -> Self {
        let [a, b] = runs;
        let mut difference = Self {
            pairs: ReplicaPairs::new(runs),
            workloads: WorkloadDifference::all(&runs),
            waits: runs.map(RunOutcome::waits),
            ..Self::default()
        };

        let pods: BTreeSet<&NamespacedName> = a.pods().chain(b.pods()).collect();
        for pod in pods {
            if a.contains(pod) && b.contains(pod) && a.node(pod) == b.node(pod) {
                difference.n_equal += 1;
            } else {
                difference.pods.push(PodDifference::new(pod, runs));
            }
        }

        let nodes: BTreeSet<&Str> = a.loads.keys().chain(b.loads.keys()).collect();
        for node in nodes {
            let loads = runs.map(|run| run.loads.get(node).copied().unwrap_or_default());
            if loads[0] != loads[1] {
                difference.nodes.push((node.clone(), loads));
            }
        }

        difference
    }
}

/// A pod that was placed differently in two runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PodDifference {
    /// The pod.
    pub pod: NamespacedName,
    /// The final states. `None` if the run does not have the pod.
    pub ends: [Option<PodFinalState>; 2],
    /// The pod's first attempt that is not known to have the same result in both runs, counted from 1.
    pub attempt: usize,
    /// The cycles that explain the difference. `None` if the run has no such cycle.
    pub decisions: [Option<CycleDecision>; 2],
    /// Set if the pod is known to be a victim in only one run.
    pub preempted: Option<Preempted>,
}

/// The eviction of a pod by a preemption.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Preempted {
    /// The run in which it happened.
    pub side: usize,
    /// The preemptor.
    pub by: NamespacedName,
    /// The number of the preemptor's cycle.
    pub cycle: u64,
}

/// Why a pod was placed differently.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DifferenceCause<'a> {
    /// The plugin rejected in one run the node of the other, or its scores favored that node less.
    Plugin(&'a str),
    /// The node of one run did not exist in the other.
    NodeAbsent,
    /// No plugin result accounts for the difference, and a tie was broken at random.
    TieBreak,
    /// Nothing in the pod's own cycles accounts for the difference.
    EarlierCycles,
}

impl fmt::Display for DifferenceCause<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match *self {
            Self::Plugin(plugin) => plugin,
            Self::NodeAbsent => "node does not exist",
            Self::TieBreak => "tie-break",
            Self::EarlierCycles => "earlier cycles",
        })
    }
}

/// A plugin that favors the first run's node less in the second run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ScoreShift<'a> {
    /// The plugin.
    pub plugin: &'a str,
    /// Its score for the first run's node minus that for the second run's node.
    pub margins: [i64; 2],
}

impl PodDifference {
    /// Creates the difference of a pod's final states, without decisions.
    pub fn new(pod: &NamespacedName, runs: [&RunOutcome; 2]) -> Self {
        let ends = runs.map(|run| run.final_state(pod));
        Self { pod: pod.clone(), ends, attempt: 1, decisions: [None, None], preempted: None }
    }

    /// Returns the number of the cycle by which both runs have decided, if any cycle explains the difference.
    pub fn cycle(&self) -> Option<u64> {
        let own = || self.decisions.iter().flatten().map(|decision| decision.cycle).max();
        self.preempted.as_ref().map(|preempted| preempted.cycle).or_else(own)
    }

    /// Returns the node that the pod was bound to in a run.
    pub fn final_node(&self, side: usize) -> Option<&Str> {
        self.ends.get(side)?.as_ref()?.node.as_ref()
    }

    /// Returns the node that a run's decision selected or nominated, or else the pod's final node.
    pub fn node(&self, side: usize) -> Option<&Str> {
        let decision = self.decisions.get(side)?.as_ref();
        decision.and_then(CycleDecision::chosen_node).or_else(|| self.final_node(side))
    }

    /// Returns a run's result for the other run's node, unless the same plugin rejects that node in both. That is the
    /// case for the node of a preemption, which is full.
    pub fn result_for_other_node(&self, side: usize) -> Option<&NodeResult> {
        let result = self.decisions.get(side)?.as_ref()?.other_node.as_ref()?;
        let in_other_run = self.decisions[1 - side].as_ref().and_then(|decision| decision.own_node.as_ref());

        match (result, in_other_run) {
            (NodeResult::Rejected { plugin, .. }, Some(NodeResult::Rejected { plugin: other, .. }))
                if plugin == other =>
            {
                None
            }
            _ => Some(result),
        }
    }

    /// Returns at least one cause, the most significant first.
    pub fn causes(&self) -> Vec<DifferenceCause<'_>> {
        let mut causes = Vec::new();
        for side in [0, 1] {
            match self.result_for_other_node(side) {
                Some(NodeResult::Rejected { plugin, .. }) => causes.push(DifferenceCause::Plugin(plugin)),
                Some(NodeResult::NodeAbsent) => causes.push(DifferenceCause::NodeAbsent),
                _ => {}
            }
        }

        causes.extend(self.score_shifts().into_iter().map(|shift| DifferenceCause::Plugin(shift.plugin)));
        causes.dedup();

        if let [Some(a), Some(b)] = &self.decisions
            && causes.is_empty()
            && a.preemption != b.preemption
        {
            causes.push(DifferenceCause::Plugin(DEFAULT_PREEMPTION));
        }

        if causes.is_empty() {
            let has_tie =
                self.decisions.iter().flatten().any(|it| it.selection == Some(SelectionReason::Tie));
            causes.push(if has_tie { DifferenceCause::TieBreak } else { DifferenceCause::EarlierCycles });
        }
        causes
    }

    /// Returns for each run the scores of the first run's node and of the second's, if both were feasible in both.
    pub fn scores(&self) -> Option<[[&NodeScoreSummary; 2]; 2]> {
        let [Some(a), Some(b)] = &self.decisions else { return None };
        let [b_own, b_other] = b.scores()?;
        Some([a.scores()?, [b_other, b_own]])
    }

    /// Returns the plugins whose scores shifted toward the second run's node, the largest shift first.
    pub fn score_shifts(&self) -> Vec<ScoreShift<'_>> {
        let Some(scores) = self.scores() else { return Vec::new() };
        let results = scores.into_iter().flatten().flat_map(|node| &node.plugins);
        let plugins: BTreeSet<&str> = results.map(|(plugin, _)| plugin.as_str()).collect();
        let mut shifts = Vec::new();
        for plugin in plugins {
            let margins =
                scores.map(|[first, second]| first.score(plugin).saturating_sub(second.score(plugin)));
            if margins[1] < margins[0] {
                shifts.push(ScoreShift { plugin, margins });
            }
        }
        shifts.sort_by_key(|shift| shift.margins[1].saturating_sub(shift.margins[0]));
        shifts
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a pod for which each run scored its own node and the other run's node as given.
    fn scored(selection: SelectionReason, scores: [[i64; 2]; 2]) -> PodDifference {
        let node = |score| {
            let plugins = vec![("ImageLocality".to_owned(), score)];
            Some(NodeResult::Feasible(NodeScoreSummary { total: Some(score), plugins }))
        };
        let decisions = scores.map(|[own, other]| {
            let selection = Some(selection);
            Some(CycleDecision {
                selection,
                own_node: node(own),
                other_node: node(other),
                ..CycleDecision::default()
            })
        });
        PodDifference {
            pod: NamespacedName::default(),
            ends: [None, None],
            attempt: 1,
            decisions,
            preempted: None,
        }
    }

    #[test]
    fn tie_break_is_the_cause_only_if_no_score_shifted() {
        let tie = SelectionReason::Tie;
        let highest = SelectionReason::HighestTotal;
        assert_eq!(scored(tie, [[50, 50], [80, 80]]).causes(), [DifferenceCause::TieBreak]);
        assert_eq!(scored(tie, [[50, 50], [80, 50]]).causes(), [DifferenceCause::Plugin("ImageLocality")]);
        assert_eq!(scored(highest, [[50, 50], [50, 50]]).causes(), [DifferenceCause::EarlierCycles]);
    }
}
