//! Computes what would have to change for a node to be selected: which rejection to remove, or which plugin's
//! score to raise.
//!
//! Uses only the cycle's trace and reruns no plugin. Each change is considered in isolation. In practice, a
//! different score for one node can shift the normalized scores of the others, and a different placement
//! affects the next cycle.

use schedscope_scheduler::framework::{MAX_NODE_SCORE, Status};
use schedscope_scheduler::trace::{CycleTrace, FilterTrace, NodeVerdict, ScoreTrace, SelectionReason};
use schedscope_scheduler::weights::{DecidingWeight, deciding_weights};

use super::plugin_result::{OUTSIDE_PLACEMENT, ResultPhase, excluded, not_evaluated, plugin_result};
use crate::wording::text::{counted, listed};

/// The reason why a node was or was not selected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NodeOutcome {
    /// The node was selected.
    Chosen,
    /// The node ties for the highest total score.
    Tie {
        /// Number of tied nodes.
        n_nodes: usize,
    },
    /// A plugin rejected the node.
    Rejected {
        /// The plugin, or the name under which the trace records an extender.
        plugin: String,
        /// All reasons for the rejection. Each must be resolved.
        reasons: Vec<String>,
        /// An explanation with the actual numbers.
        sentence: String,
        /// The Filter plugins that did not run because of the rejection. They may reject the node too.
        not_called: Vec<&'static str>,
    },
    /// The node was not evaluated or not scored, for the given reason.
    NotConsidered(String),
    /// The node scored lower than the best node.
    Behind(Behind),
}

/// A comparison of a lower-scoring node with the best node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Behind {
    /// The node with the highest total, preferring the selected node in a tie.
    pub best: String,
    /// The total scores of the best node and of this node.
    pub totals: (i64, i64),
    /// The gap per plugin, largest first. Plugins that score both nodes equally and cannot change the outcome
    /// are omitted.
    pub gaps: Vec<Gap>,
    /// Plugins whose weight alone could make this node win.
    pub weights: Vec<DecidingWeight>,
}

/// The score difference between the best node and this node for one plugin.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gap {
    /// The plugin.
    pub plugin: &'static str,
    /// The plugin's weight.
    pub weight: i64,
    /// The normalized scores of the best node and of this one.
    pub scores: (i64, i64),
    /// The best node's weighted lead. Negative if it is behind.
    pub points: i64,
    /// The lowest normalized score that would give this node the highest total, or `None` if 100 is not
    /// enough.
    pub needed: Option<i64>,
}

impl Behind {
    /// Returns the additional score needed for a tie.
    pub const fn distance(&self) -> i64 {
        self.totals.0.saturating_sub(self.totals.1)
    }
}

/// Returns what would have to change for `node` to be selected, or `None` if Filter has not run or the node
/// does not exist.
pub fn node_outcome(trace: &CycleTrace, node: &str) -> Option<NodeOutcome> {
    let position = trace.snapshot.position(node)?;
    let filter = trace.filter.as_ref()?;
    let selection = trace.selection.as_ref();
    if selection.is_some_and(|selection| selection.host.as_ref() == node) {
        return Some(NodeOutcome::Chosen);
    }

    if let Some(status) = filter.by_extenders.get(node).filter(|status| !status.is_success()) {
        return Some(rejected(trace, filter, node, status));
    }
    match filter.verdicts.get(position)? {
        NodeVerdict::Rejected(status) | NodeVerdict::Failed(status) => {
            return Some(rejected(trace, filter, node, status));
        }
        NodeVerdict::Excluded => return Some(NodeOutcome::NotConsidered(excluded(trace, node))),
        NodeVerdict::OutsidePlacement => {
            return Some(NodeOutcome::NotConsidered(OUTSIDE_PLACEMENT.to_owned()));
        }
        NodeVerdict::NotEvaluated => return Some(NodeOutcome::NotConsidered(not_evaluated(filter))),
        NodeVerdict::Feasible => {}
    }

    if let Some(picked) = selection.filter(|selection| selection.reason == SelectionReason::Operator) {
        return Some(NodeOutcome::NotConsidered(format!("It fits. The operator picked {}.", picked.host)));
    }
    match &trace.score {
        Some(score) => behind(trace, score, node),
        None => Some(NodeOutcome::NotConsidered(
            match selection.map(|selection| (selection.reason, &selection.host)) {
                Some((SelectionReason::Nominated, host)) => {
                    format!("It fits. The pod is nominated to {host}, which passed, so nothing was scored.")
                }
                Some((_, host)) => format!("It fits. {host} was selected without scoring."),
                None => String::from("It fits. Score has not run."),
            },
        )),
    }
}

fn rejected(trace: &CycleTrace, filter: &FilterTrace, node: &str, status: &Status) -> NodeOutcome {
    let plugin = status.plugin();
    let at = filter.plugins.iter().position(|name| *name == plugin);
    let after = at.into_iter().flat_map(|at| filter.plugins.iter().skip(at + 1).copied());
    let not_called = after.filter(|plugin| !filter.skipped.contains(plugin)).collect();
    NodeOutcome::Rejected {
        plugin: if plugin.is_empty() { String::from("an extender") } else { plugin.to_owned() },
        reasons: status.reason_messages(),
        sentence: at
            .map(|_| plugin_result(trace, ResultPhase::Filter, node, plugin).text())
            .unwrap_or_default(),
        not_called,
    }
}

fn behind(trace: &CycleTrace, score: &ScoreTrace, node: &str) -> Option<NodeOutcome> {
    let totals = &score.scores.totals;
    let subject = score.position(node)?;
    let highest = totals.iter().copied().max()?;
    let subject_total = *totals.get(subject)?;

    let n_best = totals.iter().filter(|total| **total == highest).count();
    if subject_total == highest {
        return Some(match n_best {
            1 => {
                NodeOutcome::NotConsidered(String::from("It has the highest score. No node is selected yet."))
            }
            n_nodes => NodeOutcome::Tie { n_nodes },
        });
    }

    let chosen = trace.selection.as_ref().and_then(|selection| score.position(&selection.host));
    let chosen = chosen.filter(|chosen| totals.get(*chosen) == Some(&highest));
    let best = chosen.or_else(|| totals.iter().position(|total| *total == highest))?;
    let distance = highest.saturating_sub(subject_total);

    let plugins = score.scores.plugins.iter();
    let mut gaps: Vec<Gap> = plugins
        .filter_map(|scores| {
            let pair = (*scores.normalized.get(best)?, *scores.normalized.get(subject)?);
            let points = pair.0.saturating_sub(pair.1).saturating_mul(scores.weight);
            // A plugin that scores every node 0 does not apply to this pod.
            let applies = scores.weight > 0 && scores.normalized.iter().any(|score| *score > 0);
            // Winning takes one point more than a tie.
            let steps = if applies { Some(distance / scores.weight + 1) } else { None };
            let needed = steps.map(|steps| pair.1.saturating_add(steps));
            Some(Gap {
                plugin: scores.plugin,
                weight: scores.weight,
                scores: pair,
                points,
                needed: needed.filter(|needed| *needed <= MAX_NODE_SCORE),
            })
        })
        .collect();
    gaps.retain(|gap| gap.points != 0 || gap.needed.is_some());
    gaps.sort_by_key(|gap| std::cmp::Reverse(gap.points));

    Some(NodeOutcome::Behind(Behind {
        best: score.nodes.get(best)?.to_string(),
        totals: (highest, subject_total),
        weights: deciding_weights(&score.scores, subject),
        gaps,
    }))
}

impl NodeOutcome {
    /// Returns the explanation as sentences: the conclusion first, then the details.
    pub fn lines(&self) -> Vec<String> {
        match self {
            Self::Chosen => vec![String::from("Nothing: it was selected.")],
            Self::Tie { n_nodes } => {
                let n = counted(*n_nodes, "node");
                vec![format!(
                    "Tie: {n} have the highest total; any of them can be selected. One more point would win."
                )]
            }
            Self::NotConsidered(reason) => vec![reason.clone()],
            Self::Rejected { plugin, reasons, sentence, not_called } => {
                rejected_lines(plugin, reasons, sentence, not_called)
            }
            Self::Behind(behind) => behind.lines(),
        }
    }
}

fn rejected_lines(plugin: &str, reasons: &[String], sentence: &str, not_called: &[&str]) -> Vec<String> {
    let summary = match reasons {
        [] => format!("{plugin} must stop rejecting it."),
        [only] => format!("{plugin} must stop rejecting it: {only}."),
        several => {
            format!("{plugin} must stop rejecting it for all of: {}.", several.join(", "))
        }
    };

    let mut lines = vec![summary];
    if !sentence.is_empty() {
        lines.push(sentence.to_owned());
    }
    if not_called.is_empty() {
        lines.push(String::from("No other filter rejects it. The node would then be scored."));
    } else {
        lines.push(format!("Not evaluated: {}.", listed(not_called, 6)));
    }
    lines
}

impl Behind {
    fn lines(&self) -> Vec<String> {
        let (best, subject) = self.totals;
        let distance = self.distance();
        let more = distance.saturating_add(1);
        let mut lines = vec![format!(
            "Needs {more} more points: it has {subject}, {} has {best}, {distance} ahead.",
            self.best
        )];

        let sufficient: Vec<String> = self
            .gaps
            .iter()
            .filter_map(|gap| Some(format!("{} at {} instead of {}", gap.plugin, gap.needed?, gap.scores.1)))
            .collect();
        lines.push(match sufficient.as_slice() {
            [] => String::from("No single plugin's score is enough, even at 100."),
            some => format!("Any one of these is enough: {}.", listed(some, 8)),
        });

        for gap in self.gaps.iter().filter(|gap| gap.points != 0) {
            let Gap { plugin, weight, scores: (best_score, score), points, .. } = gap;
            lines.push(format!("{plugin}: ({best_score} - {score}) x {weight} = {points:+}"));
        }
        for DecidingWeight { plugin, current, sufficient } in &self.weights {
            lines.push(format!(
                "Or {plugin} with weight {sufficient} instead of {current}, with the same scores."
            ));
        }
        lines
    }
}
