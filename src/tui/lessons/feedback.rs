//! Explains why an answer is right or wrong, based on the trace of the relevant scheduling cycle.

use schedscope_analysis::explain;
use schedscope_analysis::explain::{NodeOutcome, ResultPhase};
use schedscope_scheduler::framework::runtime::PluginVerdict;
use schedscope_scheduler::trace::{CycleTrace, NodeVerdict};

use super::answer::normalize;
use super::expression::{Call, Expression, LessonState};
use super::script::object_name;

/// Maximum number of nodes listed individually.
const NODES_MAX: usize = 5;

/// Returns the evidence against a wrong answer. Empty if any evidence would give away the correct answer.
pub fn against(expression: &Expression, state: &LessonState, typed: &str) -> Vec<String> {
    if expression.is_comparison() {
        return Vec::new();
    }
    let call = expression.call();
    match (call.function.name, attempt(call, state)) {
        ("chosen" | "node", Some(trace)) => not_chosen(trace, typed),
        ("plugin", Some(trace)) => cell_of(call, trace, typed),
        ("plugins", Some(trace)) => non_rejecting_plugins(trace, typed),
        ("victims", Some(trace)) => costs(trace),
        ("feasible", Some(trace)) => one_node(trace, typed).into_iter().collect(),
        _ => Vec::new(),
    }
}

/// Describes a counterexample to the learner's count of feasible nodes: a rejected node if the count is too
/// high, a feasible node if it is too low.
fn one_node(trace: &CycleTrace, typed: &str) -> Option<String> {
    let filter = trace.filter.as_ref()?;
    let typed: usize = typed.trim().parse().ok()?;
    let is_counterexample = |verdict: &NodeVerdict| match typed > filter.n_feasible() {
        true => matches!(verdict, NodeVerdict::Rejected(_)),
        false => *verdict == NodeVerdict::Feasible,
    };
    let position = filter.verdicts.iter().position(is_counterexample)?;
    rejection(trace, trace.nodes().get(position)?.name())
}

/// Returns the explanation of the correct answer.
pub fn explain_correct(expression: &Expression, state: &LessonState) -> Vec<String> {
    let call = expression.call();
    if matches!(call.function.name, "queue" | "gate" | "attempts" | "backoff" | "tried-at" | "woken-by") {
        return describe_pod_state(call, state);
    }
    let Some(trace) = attempt(call, state) else { return Vec::new() };
    match call.function.name {
        "chosen" | "node" | "domain" => chosen(trace),
        "plugin" | "code" => {
            call.argument("NODE").and_then(|node| rejection(trace, node)).into_iter().collect()
        }
        "permit" => trace
            .permit
            .iter()
            .flatten()
            .filter(|verdict| !verdict.status.is_success())
            .map(verdict_line)
            .collect(),
        "plugins" | "feasible" | "rejected" | "evaluated" | "message" => rejection_summary(trace),
        "raw" | "score" | "weighted" => match (call.argument("PLUGIN"), call.argument("NODE")) {
            (Some(plugin), Some(node)) => {
                let cell = explain::plugin_result(trace, ResultPhase::Score, node, plugin);
                std::iter::once(cell.sentence).chain(cell.arithmetic).collect()
            }
            _ => Vec::new(),
        },
        "total" => {
            explain::leader(trace).split('\n').filter(|line| !line.is_empty()).map(str::to_owned).collect()
        }
        "victims" | "candidates" | "nominated" => preemption(trace),
        _ => Vec::new(),
    }
}

fn verdict_line(verdict: &PluginVerdict) -> String {
    let (code, reasons) = (verdict.status.code().as_str(), verdict.status.reasons().join(", "));
    format!("{}: {code}: {reasons}", verdict.plugin)
}

fn attempt<'a>(call: &Call, state: &'a LessonState) -> Option<&'a CycleTrace> {
    state.last_attempt(&object_name(call.argument("POD")?)).map(|trace| &**trace)
}

fn sentence(text: &str) -> String {
    let mut chars = text.chars();
    let Some(first) = chars.next() else { return String::new() };
    let end = if text.ends_with(['.', '!', '?']) { "" } else { "." };
    format!("{}{}{end}", first.to_uppercase(), chars.as_str())
}

/// Explains why the node in the answer was not selected.
fn not_chosen(trace: &CycleTrace, typed: &str) -> Vec<String> {
    let normalized = normalize(typed);
    if normalized == "none" {
        let n = trace.filter.as_ref().map_or(0, |filter| filter.n_feasible());
        return vec![format!("A feasible node exists: {n} passed all filters.")];
    }
    let node = trace.nodes().iter().find(|node| normalize(node.name()) == normalized);
    let Some(node) = node.map(|node| node.name().to_string()) else {
        return vec![format!("Node {typed} does not exist.")];
    };
    match explain::node_outcome(trace, &node) {
        Some(NodeOutcome::Rejected { plugin, sentence, reasons, .. }) => {
            let why = if sentence.is_empty() { format!("{}.", reasons.join(", ")) } else { sentence };
            vec![format!("{plugin} rejects {node}. {why}")]
        }
        Some(NodeOutcome::Behind(behind)) => {
            let (_, total) = behind.totals;
            let mut lines = vec![format!(
                "{node} is feasible, with a total score of {total}: another node scores {} higher.",
                behind.distance()
            )];
            lines.extend(behind.gaps.iter().filter(|gap| gap.points != 0).take(4).map(|gap| {
                format!(
                    "{}: this node {}, the best one {} (weight {})",
                    gap.plugin, gap.scores.1, gap.scores.0, gap.weight
                )
            }));
            lines
        }
        Some(NodeOutcome::NotConsidered(why)) => vec![sentence(&why)],
        Some(NodeOutcome::Tie { n_nodes }) => {
            vec![format!("{n_nodes} nodes share the highest total score; the tie was broken at random.")]
        }
        Some(NodeOutcome::Chosen) | None => Vec::new(),
    }
}

/// Describes the Filter result, on the question's node, of the plugin in the answer.
fn cell_of(call: &Call, trace: &CycleTrace, typed: &str) -> Vec<String> {
    let Some(node) = call.argument("NODE") else { return Vec::new() };
    let Some(filter) = &trace.filter else { return Vec::new() };
    let plugin = filter.plugins.iter().find(|plugin| normalize(plugin) == normalize(typed));
    match plugin {
        Some(plugin) => {
            let cell = explain::plugin_result(trace, ResultPhase::Filter, node, plugin);
            let head = format!("{plugin} on {node}: {}", cell.sentence);
            std::iter::once(head).chain(cell.arithmetic.into_iter().take(3)).collect()
        }
        None if normalize(typed) == "none" => vec![format!("The node {node} did not pass.")],
        None => vec![format!("{typed} is not a Filter plugin in this profile.")],
    }
}

/// Lists the plugins in the answer that rejected no node.
fn non_rejecting_plugins(trace: &CycleTrace, typed: &str) -> Vec<String> {
    let Some(filter) = &trace.filter else { return Vec::new() };
    let rejecting: Vec<&str> = filter.rejections().iter().map(|(plugin, ..)| *plugin).collect();
    let named = typed.split([',', ' ']).filter(|word| !word.is_empty() && *word != "and");
    named
        .filter(|word| rejecting.iter().all(|plugin| normalize(plugin) != normalize(word)))
        .filter(|word| normalize(word) != "none")
        .map(|word| format!("{word} rejected no nodes."))
        .collect()
}

fn chosen(trace: &CycleTrace) -> Vec<String> {
    let mut lines: Vec<String> = explain::selection(trace).iter().map(|text| sentence(text)).collect();
    let margins = explain::margins(trace);
    lines.extend(
        margins
            .iter()
            .take(4)
            .map(|(plugin, points)| format!("{plugin}: {points:+} compared with the runner-up")),
    );
    if lines.is_empty() { rejection_summary(trace) } else { lines }
}

fn rejection(trace: &CycleTrace, node: &str) -> Option<String> {
    let position = trace.snapshot.position(node)?;
    match trace.filter.as_ref()?.verdicts.get(position)? {
        NodeVerdict::Rejected(status) => {
            let cell = explain::plugin_result(trace, ResultPhase::Filter, node, status.plugin());
            Some(format!("{node}: {}: {}", status.plugin(), cell.sentence))
        }
        NodeVerdict::Feasible => Some(format!("{node}: it passed all filters.")),
        NodeVerdict::Excluded | NodeVerdict::NotEvaluated => None,
    }
}

/// Lists the Filter result of each node, with the rejecting plugin.
fn rejection_summary(trace: &CycleTrace) -> Vec<String> {
    let Some(_) = &trace.filter else { return vec![explain::no_filter(trace)] };
    let mut lines: Vec<String> =
        trace.nodes().iter().filter_map(|node| rejection(trace, node.name())).collect();
    if lines.len() > NODES_MAX {
        let n_more = lines.len() - NODES_MAX;
        lines.truncate(NODES_MAX);
        lines.push(format!("and {n_more} more nodes; see the matrix"));
    }
    lines
}

fn preemption(trace: &CycleTrace) -> Vec<String> {
    let evidence = trace.post_filter.as_ref().and_then(|post| post.evidence.as_ref());
    let Some(evidence) = evidence else { return Vec::new() };
    std::iter::once(sentence(&explain::preemption(evidence))).chain(costs(trace)).collect()
}

/// Lists the victims on each preemption candidate, sorted by node name.
fn costs(trace: &CycleTrace) -> Vec<String> {
    let evidence = trace.post_filter.as_ref().and_then(|post| post.evidence.as_ref());
    let mut candidates: Vec<_> = evidence.iter().flat_map(|evidence| &evidence.candidates).collect();
    candidates.sort_by(|a, b| a.node_name.cmp(&b.node_name));
    let line = |candidate: &&schedscope_scheduler::framework::preemption::Candidate| {
        format!("{}: {}", candidate.node_name, explain::victims(candidate))
    };
    candidates.iter().take(NODES_MAX).map(line).collect()
}

/// Describes the pod's current state and the event that triggered its latest attempt.
fn describe_pod_state(call: &Call, state: &LessonState) -> Vec<String> {
    let Some(pod) = call.argument("POD") else { return Vec::new() };
    let key = object_name(pod);
    let description = explain::describe_pod(&state.view, &key, explain::Decision::Applied);
    let mut lines: Vec<String> =
        description.iter().map(|description| sentence(&description.headline)).collect();
    let log = state.view.pod_logs.get(&key);
    let trigger = log.and_then(|log| log.attempts.back()).and_then(|attempt| attempt.triggered_by.as_ref());
    if let Some(trigger) = trigger {
        lines.push(format!("Its last attempt was triggered by {}.", explain::triggered_by(trigger)));
    }
    lines
}
