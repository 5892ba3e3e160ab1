//! Explains the full evaluation of a pod: which plugins reject which nodes, which nodes are one change away
//! from feasible, and each plugin's result for a given node.

use schedscope_api::Str;
use schedscope_api::objects::Pod;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::framework::{Demand, FilterEvidence};
use schedscope_scheduler::full_evaluation::{NodeEvaluation, PairScores, PodEvaluation, Rejection};
use schedscope_scheduler::trace::{CycleOutcome, CycleTrace};

use super::filter_summary::{FilterSummary, PluginRejections, sole_rejection};
use super::plugin_result::{explain_evaluated, explain_filter_result, skip_reason};
use super::result_explanation::ResultExplanation;
use crate::wording::amount::{percent, short};
use crate::wording::text::{counted, listed};

/// A node that is one change away from feasible, because exactly one plugin rejects it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OneChange {
    /// The node.
    pub node: Str,
    /// The plugin.
    pub plugin: &'static str,
    /// The untolerated taints, the resource shortfalls, or else the plugin's reason.
    pub reason: String,
    /// The largest shortfall in millionths of the node's allocatable amount, or 0 if resources are not the
    /// cause.
    shortage: i64,
}

/// Returns the nodes that exactly one plugin rejects, sorted by shortfall, then by plugin, reason and name.
pub fn one_change_away(evaluation: &PodEvaluation) -> Vec<OneChange> {
    let mut changes: Vec<OneChange> = evaluation
        .nodes
        .iter()
        .filter_map(|node| Some(one_change(evaluation, &node.node, sole_rejection(evaluation, node)?)))
        .collect();
    let order = |change: &OneChange| (change.shortage, change.plugin);
    changes.sort_by(|a, b| {
        order(a).cmp(&order(b)).then_with(|| (&a.reason, &a.node).cmp(&(&b.reason, &b.node)))
    });
    changes
}

/// Returns the first node with the fewest rejections.
pub fn nearest_node(evaluation: &PodEvaluation) -> Option<&NodeEvaluation> {
    evaluation.nodes.iter().min_by_key(|node| node.rejections.len())
}

/// Explains why a plugin rejects a node, with the relevant label, taint, port or amount. Returns `None` if it
/// does not.
pub fn explain_rejection(evaluation: &PodEvaluation, node: &str, plugin: &str) -> Option<String> {
    let rejections = &evaluation.nodes.iter().find(|other| *other.node == *node)?.rejections;
    let rejection = rejections.iter().find(|rejection| rejection.plugin == plugin)?;
    let info = evaluation.trace.snapshot.get(node)?;
    Some(explain_evaluated(&evaluation.trace, info, rejection).sentence)
}

fn one_change(evaluation: &PodEvaluation, node: &Str, rejection: &Rejection) -> OneChange {
    let plugin = rejection.plugin;
    let info = evaluation.trace.snapshot.get(node);
    let FilterEvidence { shortages: missing, taints, .. } =
        info.map(|info| evaluation.trace.evidence(plugin, info)).unwrap_or_default();

    let message = rejection.status.message();
    let taints: Vec<String> = taints.iter().map(ToString::to_string).collect();
    let mut reason = if !taints.is_empty() {
        format!("untolerated taint {}", listed(&taints, 4))
    } else if missing.is_empty() {
        if message.is_empty() { rejection.status.code().to_string() } else { message }
    } else {
        listed(&missing.iter().map(describe_shortfall).collect::<Vec<_>>(), 4)
    };
    if rejection.is_for_nominated {
        reason.push_str(" (including nominated pods)");
    }

    let millionths = |demand: &Demand| percent(demand.shortfall().saturating_mul(10_000), demand.allocatable);
    let shortage =
        missing.iter().map(|demand| millionths(demand).unwrap_or(i64::MAX)).max().unwrap_or_default();
    OneChange { node: node.clone(), plugin, reason, shortage }
}

fn describe_shortfall(demand: &Demand) -> String {
    let note = if demand.requested > demand.allocatable { ", request exceeds allocatable" } else { "" };
    format!("{} {} short{note}", demand.resource, short(&demand.resource, demand.shortfall()))
}

/// Returns why a full evaluation failed, or else the message of the pod's last attempt.
pub(crate) fn failure_message(scheduler: &Scheduler, pod: &Pod, trace: &CycleTrace) -> String {
    match &trace.outcome {
        CycleOutcome::Unschedulable { message, .. } | CycleOutcome::Error { message, .. } => message.clone(),
        _ => scheduler.last_message(pod.uid()).map(ToString::to_string).unwrap_or_default(),
    }
}

/// Counts the rejections of each plugin, highest count first.
pub fn rejection_counts(evaluation: &PodEvaluation) -> Vec<PluginRejections> {
    let mut counts = FilterSummary::of_evaluation(evaluation).by_plugin();
    counts.sort_by_key(|count| (std::cmp::Reverse(count.n), count.plugin));
    counts
}

/// Summarizes the evaluation of all nodes in one sentence.
pub fn evaluation_headline(evaluation: &PodEvaluation) -> String {
    let n = evaluation.nodes.len();
    let n_alone = evaluation.nodes.iter().filter(|node| sole_rejection(evaluation, node).is_some()).count();
    let away = match n_alone {
        0 => String::from("none is one change away"),
        1 => String::from("1 is one change away"),
        n => format!("{n} are one change away"),
    };
    match (n, evaluation.n_feasible) {
        (0, _) => String::from("There are no nodes."),
        (n, 0) => format!("None of {} fits; {away}.", counted(n, "node")),
        (n, fit) if fit == n => format!("It fits on every one of {}.", counted(n, "node")),
        (n, fit) => format!("It fits on {fit} of {}; of the others {away}.", counted(n, "node")),
    }
}

/// A plugin's result for a pod and a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PluginVerdict {
    /// The plugin.
    pub plugin: &'static str,
    /// The result and its explanation.
    pub explanation: ResultExplanation,
}

/// Explains a single-node evaluation: the PreFilter plugins that rejected the pod, then every Filter plugin.
pub fn plugin_verdicts(evaluation: &PodEvaluation) -> Vec<PluginVerdict> {
    let Some(node) = evaluation.nodes.first() else { return Vec::new() };
    let Some(info) = evaluation.trace.snapshot.get(&node.node) else { return Vec::new() };

    let rejecting = node.rejections.iter().map(|rejection| rejection.plugin);
    let at_pre_filter = rejecting.filter(|plugin| !evaluation.plugins.contains(plugin));

    let verdict = |plugin: &'static str| {
        let rejection = node.rejections.iter().find(|rejection| rejection.plugin == plugin);
        let trace = &evaluation.trace;
        let mut explanation = match rejection {
            Some(rejection) => explain_evaluated(trace, info, rejection),
            None if evaluation.skipped.contains(plugin) => {
                ResultExplanation::skipped(format!("Skipped: {}.", skip_reason(trace, plugin)))
            }
            None => explain_filter_result(trace, info, plugin, None, trace.nominated.get(&node.node)),
        };
        if rejection.is_some_and(|rejection| rejection.is_for_nominated) {
            let hint = "The pod would fit without the nominated pods of equal or higher priority.";
            explanation.hint = Some(hint.to_owned());
        }
        PluginVerdict { plugin, explanation }
    };

    at_pre_filter.chain(evaluation.plugins.iter().copied()).map(verdict).collect()
}

/// Summarizes a single-node evaluation in one sentence.
pub fn node_headline(evaluation: &PodEvaluation) -> String {
    let Some(node) = evaluation.nodes.first() else { return String::from("Node not found.") };
    let plugins: Vec<&str> = node.rejections.iter().map(|rejection| rejection.plugin).collect();
    match plugins.as_slice() {
        [] => format!("No plugin rejects {}: the pod fits.", node.node),
        [only] => format!("Only {only} rejects {}: one change away.", node.node),
        _ if sole_rejection(evaluation, node).is_some() => {
            format!("{} is rejected only because it is cordoned: one change away.", node.node)
        }
        several => format!(
            "{} plugins reject {}: {}. All of them must pass.",
            several.len(),
            node.node,
            listed(several, 6)
        ),
    }
}

/// Compares the node's total score with the best other node in one sentence.
pub fn score_comparison(scores: &PairScores, is_feasible: bool) -> String {
    let total = scores.outcome.totals.get(scores.at).copied().unwrap_or_default();
    let others = scores.nodes.iter().zip(&scores.outcome.totals).enumerate().filter(|(i, _)| *i != scores.at);
    let best =
        others.map(|(_, (node, total))| (*total, node)).max_by(|a, b| a.0.cmp(&b.0).then(b.1.cmp(a.1)));

    let has = if is_feasible { "It has" } else { "If it passed all filters, it would have" };
    match best {
        None => format!("{has} {total} points; no other node fits."),
        Some((best, node)) if best > total => {
            format!("{has} {total} points, {} fewer than {node} ({best}).", best - total)
        }
        Some((best, node)) if best == total => {
            format!("{has} {total} points, the same as {node}: either could be selected.")
        }
        Some((best, node)) => {
            format!("{has} {total} points, {} more than the next, {node} ({best}).", total - best)
        }
    }
}
