//! Evidence about nodes: Filter results, scores, the selected node and Permit.

use schedscope_analysis::explain;
use schedscope_analysis::explain::{NodeOutcome, ResultPhase, counted, listed};
use schedscope_api::NamespacedName;
use schedscope_scheduler::trace::{CycleOutcome, CycleTrace, NodeVerdict};

use super::queue;
use crate::lessons::answer::{display_name, names_in, normalize};
use crate::lessons::expression::LessonState;

const NAMES_MAX: usize = 6;

/// Returns each node's name with its Filter verdict. Empty if Filter did not run.
fn verdicts(trace: &CycleTrace) -> impl Iterator<Item = (&str, &NodeVerdict)> {
    let names = trace.nodes().iter().map(|node| &**node.name());
    names.zip(trace.filter.iter().flat_map(|filter| &filter.verdicts))
}

/// Describes a node's Filter result, or returns `None` if the node was not evaluated.
fn filter_result(trace: &CycleTrace, node: &str) -> Option<String> {
    match verdicts(trace).find(|(name, _)| *name == node)?.1 {
        NodeVerdict::Rejected(status) => {
            let result = explain::plugin_result(trace, ResultPhase::Filter, node, status.plugin());
            // A plugin without a sentence of its own repeats its name before its message.
            let is_generic = result.sentence.starts_with(status.plugin());
            let reason = if is_generic { format!("{}.", status.message()) } else { result.sentence };
            Some(format!("{} rejects {node}: {reason}", status.plugin()))
        }
        NodeVerdict::Feasible => Some(format!("{node} passes all filters.")),
        NodeVerdict::Excluded | NodeVerdict::NotEvaluated => None,
    }
}

/// Describes a node's Filter result with the values that the rejecting plugin compared.
pub(super) fn filter_calculation(trace: &CycleTrace, node: &str) -> Option<Vec<String>> {
    let mut lines = vec![filter_result(trace, node)?];
    if let (_, NodeVerdict::Rejected(status)) = verdicts(trace).find(|(name, _)| *name == node)? {
        lines.extend(explain::plugin_result(trace, ResultPhase::Filter, node, status.plugin()).arithmetic);
    }
    Some(lines)
}

pub(super) fn filter_results(trace: &CycleTrace) -> Vec<String> {
    if trace.filter.is_none() {
        return vec![explain::no_filter(trace)];
    }
    let lines: Vec<String> = verdicts(trace).filter_map(|(node, _)| filter_result(trace, node)).collect();
    if lines.is_empty() { vec![queue::cycle_result(trace)] } else { lines }
}

pub(super) fn rejections(trace: &CycleTrace) -> impl Iterator<Item = String> {
    let rejected = verdicts(trace).filter(|(_, verdict)| matches!(verdict, NodeVerdict::Rejected(_)));
    rejected.filter_map(|(node, _)| filter_result(trace, node))
}

pub(super) fn status_code(trace: &CycleTrace, node: &str) -> Option<Vec<String>> {
    let mut lines = vec![filter_result(trace, node)?];
    if let (_, NodeVerdict::Rejected(status)) = verdicts(trace).find(|(name, _)| *name == node)? {
        lines.push(format!("The status code is {}.", status.code().as_str()));
    }
    Some(lines)
}

pub(super) fn sampling(trace: &CycleTrace) -> Option<Vec<String>> {
    let filter = trace.filter.as_ref()?;
    let n_rejected = rejections(trace).count();
    let n_other = filter.verdicts.len() - filter.n_feasible() - n_rejected;
    Some(vec![
        format!(
            "Filter stops at {} in this cluster of {}.",
            counted(filter.n_to_find, "feasible node"),
            counted(filter.verdicts.len(), "node")
        ),
        format!("{} passed, {n_rejected} rejected, {n_other} not evaluated.", filter.n_feasible()),
    ])
}

pub(super) fn plugin_score(trace: &CycleTrace, plugin: &str, node: &str) -> Vec<String> {
    let result = explain::plugin_result(trace, ResultPhase::Score, node, plugin);
    std::iter::once(result.sentence).chain(result.arithmetic).collect()
}

/// Lists the total scores, and the weighted scores that add up to the total of `node`.
pub(super) fn totals(trace: &CycleTrace, node: Option<&str>) -> Vec<String> {
    let Some(score) = &trace.score else { return vec![explain::no_scores(trace)] };
    let totals = score.nodes.iter().zip(&score.scores.totals).map(|(node, total)| format!("{node} {total}"));
    let mut lines = vec![format!("Total scores: {}.", explain::first_and_more(totals, NAMES_MAX))];
    if let Some(at) = node.and_then(|node| score.position(node)) {
        lines.extend(score.scores.plugins.iter().filter_map(|scores| {
            let normalized = scores.normalized.get(at).filter(|normalized| **normalized != 0)?;
            Some(format!("{}: {normalized} with weight {}.", scores.plugin, scores.weight))
        }));
    }
    lines
}

pub(super) fn permit(trace: &CycleTrace) -> Vec<String> {
    let verdicts = trace.permit.iter().flatten().map(|verdict| {
        let result = format!("{} returns {} at Permit", verdict.plugin, verdict.status.code().as_str());
        match verdict.status.reasons() {
            [] => format!("{result}."),
            reasons => format!("{result}: {}.", reasons.join(", ")),
        }
    });
    std::iter::once(queue::cycle_result(trace)).chain(verdicts).collect()
}

/// Explains the selected node, or why there is none.
pub(super) fn selection(trace: &CycleTrace) -> Vec<String> {
    let Some(selection) = explain::selection(trace) else { return filter_results(trace) };
    let margins = explain::margins(trace).into_iter();
    let margins =
        margins.map(|(plugin, margin)| format!("{plugin}: {margin:+} compared with the runner-up."));
    std::iter::once(format!("{selection}.")).chain(margins).chain(rejections(trace)).collect()
}

/// Explains the node that a pod is on, or why it is on none.
pub(super) fn placement(state: &LessonState, pod: &NamespacedName) -> Vec<String> {
    let mut lines = vec![queue::location(state, pod)];
    if let Some(trace) = state.last_attempt(pod) {
        match trace.outcome {
            CycleOutcome::Unschedulable { nominated_node: None, .. } => lines.extend(filter_results(trace)),
            _ => lines.push(queue::cycle_result(trace)),
        }
    }
    lines
}

/// Lists the pods on a node, and the pods that it did not fit.
pub(super) fn pods(state: &LessonState, node: &str) -> Option<Vec<String>> {
    let info = state.view.nodes.iter().find(|info| &**info.name() == node)?;
    let names: Vec<String> = info.pods().iter().map(|info| display_name(&info.pod.key())).collect();
    let running = match names.as_slice() {
        [] => format!("No pod is on {node}."),
        names => format!("On {node}: {}.", listed(names, NAMES_MAX)),
    };
    let pending = state.view.unschedulable_pods.iter().filter_map(|row| {
        let pod = row.pod.key();
        Some(format!(
            "{} is Pending. {}",
            display_name(&pod),
            filter_result(state.last_attempt(&pod)?, node)?
        ))
    });
    Some(std::iter::once(running).chain(pending).collect())
}

pub(super) fn not_selected(trace: &CycleTrace, answer: &str) -> Option<Vec<String>> {
    let normalized = normalize(answer);
    if normalized == "none" {
        let n_feasible = trace.filter.as_ref()?.n_feasible();
        let n_nodes = trace.nodes().len();
        return Some(vec![format!(
            "Filter found {} among {n_nodes}, so a node is selected.",
            counted(n_feasible, "feasible node")
        )]);
    }

    let Some(node) = trace.nodes().iter().map(|node| node.name()).find(|name| normalize(name) == normalized)
    else {
        return Some(vec![format!("Cycle {} has no node named {answer}.", trace.number)]);
    };

    Some(match explain::node_outcome(trace, node)? {
        NodeOutcome::Rejected { .. } => filter_calculation(trace, node)?,
        NodeOutcome::Behind(behind) => {
            let (best, total) = behind.totals;
            let gaps = behind.gaps.iter().filter(|gap| gap.points != 0).map(|gap| {
                let (of_best, of_node) = gap.scores;
                format!(
                    "{} scores it {of_node} and the best node {of_best} (weight {}).",
                    gap.plugin, gap.weight
                )
            });
            let result =
                format!("{node} is feasible, but its total score is {total} and the highest is {best}.");
            std::iter::once(result).chain(gaps).collect()
        }
        NodeOutcome::NotConsidered(reason) => vec![format!("{node}: {reason}")],
        NodeOutcome::Tie { n_nodes } => {
            vec![format!("{n_nodes} nodes share the highest total score; any of them can be selected.")]
        }
        NodeOutcome::Chosen => return None,
    })
}

pub(super) fn not_placed(state: &LessonState, pod: &NamespacedName, answer: &str) -> Option<Vec<String>> {
    let trace = state.last_attempt(pod)?;
    if normalize(answer) != "none" {
        return not_selected(trace, answer);
    }
    let is_bound = matches!(trace.outcome, CycleOutcome::Bound { .. });
    let cycle = trace.number;
    let name = display_name(pod);
    is_bound.then(|| vec![format!("Cycle {cycle} binds {name} to a node, and nothing evicts it afterward.")])
}

/// Describes a name that matches no Filter plugin. It may be an abbreviation from the matrix.
fn not_a_filter_plugin(name: &str) -> String {
    format!("{name} is not the full name of a Filter plugin in this profile.")
}

pub(super) fn not_rejected_by(trace: &CycleTrace, node: &str, answer: &str) -> Option<Vec<String>> {
    let normalized = normalize(answer);
    if normalized == "none" {
        let (_, NodeVerdict::Rejected(status)) = verdicts(trace).find(|(name, _)| *name == node)? else {
            return None;
        };
        return Some(vec![format!("Filter rejects {node}: {}.", status.message())]);
    }
    let Some(plugin) = trace.filter.as_ref()?.plugins.iter().find(|plugin| normalize(plugin) == normalized)
    else {
        return Some(vec![not_a_filter_plugin(answer)]);
    };
    let result = explain::plugin_result(trace, ResultPhase::Filter, node, plugin);
    let verdict = format!("{plugin} on {node}: {}", result.sentence);
    Some(std::iter::once(verdict).chain(result.arithmetic).collect())
}

/// Lists the plugins in the answer that rejected no node, and the rejections that the answer omits.
pub(super) fn not_the_rejecting_plugins(trace: &CycleTrace, answer: &str) -> Option<Vec<String>> {
    // The plugins of other extension points matter only if Filter did not end the cycle.
    let filter = trace.filter.as_ref().filter(|filter| filter.n_feasible() == 0)?;
    let by_plugin = explain::FilterSummary::of_cycle(trace).by_plugin();
    let rejecting: Vec<String> = by_plugin.iter().map(|it| normalize(it.plugin)).collect();

    let surplus = names_in(answer).filter(|name| !rejecting.contains(&normalize(name))).map(|name| {
        if filter.plugins.iter().any(|plugin| normalize(plugin) == normalize(name)) {
            format!("{name} rejects no node.")
        } else {
            not_a_filter_plugin(name)
        }
    });

    let omitted = verdicts(trace).filter_map(|(node, verdict)| match verdict {
        NodeVerdict::Rejected(status)
            if names_in(answer).all(|name| normalize(name) != normalize(status.plugin())) =>
        {
            Some(format!("Another plugin rejects {node}: {}.", status.message()))
        }
        _ => None,
    });

    Some(surplus.chain(omitted).collect())
}

/// Lists just enough rejected or feasible nodes to rule out a count of feasible nodes.
pub(super) fn not_the_feasible_count(trace: &CycleTrace, answer: &str) -> Option<Vec<String>> {
    let count: usize = answer.parse().ok()?;
    let n_feasible = trace.filter.as_ref()?.n_feasible();
    if count < n_feasible {
        let feasible = verdicts(trace).filter(|(_, verdict)| **verdict == NodeVerdict::Feasible);
        return Some(feasible.take(count + 1).filter_map(|(node, _)| filter_result(trace, node)).collect());
    }
    let n_evaluated = n_feasible + rejections(trace).count();
    Some(match n_evaluated.checked_sub(count) {
        Some(n_others) => rejections(trace).take(n_others + 1).collect(),
        None => vec![format!("Filter evaluates only {}.", counted(n_evaluated, "node"))],
    })
}
