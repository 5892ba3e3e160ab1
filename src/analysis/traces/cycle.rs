//! One-line summaries of a scheduling cycle: its status, the selected node and its margin, and preemption
//! victims.

use std::collections::BTreeSet;

use schedscope_api::Str;
use schedscope_api::time::human_duration;
use schedscope_reconstruction::RECONSTRUCTED_CYCLE;
use schedscope_scheduler::framework::Status;
use schedscope_scheduler::framework::preemption::{Candidate, Criterion, PreemptionEvidence};
use schedscope_scheduler::trace::{
    AfterFailure, CycleOutcome, CycleTrace, FilterTrace, NodeVerdict, Phase, PhaseResult, SelectionReason,
    SelectionTrace, WaitsFor,
};

use super::filter_summary::FilterSummary;
use super::phase::wait_text;
use crate::wording::text::{counted, listed};

const N_VICTIMS_NAMED: usize = 3;

/// Whether a scheduler's decisions take effect, which determines how a binding is described.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DecisionMode {
    /// The binding is written.
    Applied,
    /// The scheduler only observes a cluster, so the binding is a prediction.
    Predicted,
}

/// Summarizes the cycle's result so far on one line.
pub fn cycle_status_line(trace: &CycleTrace, decision: DecisionMode) -> String {
    let Some(real) = trace.real_node() else { return outcome_text(trace, decision) };
    if is_real_decision(trace) {
        return outcome_text(trace, decision);
    }

    let outcome = match (&trace.outcome, &trace.selection) {
        (
            CycleOutcome::Tried { node } | CycleOutcome::Binding { node } | CycleOutcome::Bound { node },
            Some(selection),
        ) => {
            format!("would bind to {node}: {}", selection_text(trace, selection, node))
        }
        _ => outcome_text(trace, decision),
    };
    format!("real node: {real}; {outcome}")
}

/// Returns whether the outcome of a trace is an observed binding. A dry run can have the same number, but is never bound.
const fn is_real_decision(trace: &CycleTrace) -> bool {
    trace.number == RECONSTRUCTED_CYCLE && matches!(trace.outcome, CycleOutcome::Bound { .. })
}

fn outcome_text(trace: &CycleTrace, decision: DecisionMode) -> String {
    let is_predicted = decision == DecisionMode::Predicted;
    let bound = if is_predicted { "would bind" } else { "bound" };

    match &trace.outcome {
        CycleOutcome::InProgress => progress_text(trace),
        CycleOutcome::Tried { node } if trace.pod_info.pod.pod_group_name().is_none() => {
            format!("fits on {node}")
        }
        CycleOutcome::Tried { node } => format!("fits on {node}, if enough of its group fit"),
        CycleOutcome::Waiting { node } => match trace.phases.running() {
            Some((_, WaitsFor::Plugins(holders))) => {
                format!("reserved on {node}; waiting at Permit for {}", listed(holders, 3))
            }
            _ => format!("reserved on {node}; the wait at Permit has ended"),
        },
        CycleOutcome::Binding { node } if is_predicted => {
            format!("would bind to {node}; the cluster has not decided")
        }
        CycleOutcome::Binding { node } => match trace.phases.running() {
            Some((Phase::PreBind, waits_for)) => {
                format!("placed on {node}; PreBind is {}", wait_text(waits_for))
            }
            _ => format!("placed on {node}; the binding cycle runs"),
        },
        CycleOutcome::Bound { node } => match &trace.selection {
            Some(selection) => format!("{bound} to {node}: {}", selection_text(trace, selection, node)),
            None => format!("{bound} to {node}"),
        },
        CycleOutcome::ResizeFits { node } => format!("the resize fits on {node}, and is left to the kubelet"),
        CycleOutcome::Unschedulable { message, .. } if trace.is_resize() => {
            let predicted = if is_predicted { "predicted: " } else { "" };
            let node = &trace.pod_info.pod.spec.node_name;
            let cause = resize_rejection(trace).unwrap_or_else(|| message.clone());
            format!("{predicted}the resize waits on {node}{}; {cause}", preempted(trace))
        }
        CycleOutcome::Unschedulable { message, nominated_node } => {
            let cause = why_unschedulable(trace, message);
            match nominated_node {
                Some(node) if is_predicted || trace.is_trial => {
                    format!("would be nominated to {node}{}; {cause}", preempted(trace))
                }
                Some(node) => format!("nominated to {node}{}; {cause}", preempted(trace)),
                None if is_predicted => format!("predicted: {cause}"),
                None if let Some(error) = eviction_error(trace) => format!("{error}; {cause}"),
                None => cause,
            }
        }
        CycleOutcome::Error { message, then } => {
            let then = match then {
                _ if trace.is_trial => "",
                AfterFailure::Requeued => ", will be retried",
                AfterFailure::Dropped => ", and is dropped because it is deleted or bound",
            };
            // Bind has no message if every plugin skips the pod.
            format!(
                "failed{then}: {}",
                if message.is_empty() { "no Bind plugin took the pod" } else { message }
            )
        }
        CycleOutcome::Abandoned => String::from("abandoned: the scheduler restarted"),
        CycleOutcome::Skipped { reason } => format!("skipped: {reason}"),
    }
}

/// Returns why the only node of a resize has rejected it.
fn resize_rejection(trace: &CycleTrace) -> Option<String> {
    trace.filter.as_ref()?.verdicts.iter().find_map(NodeVerdict::status).map(Status::message)
}

/// Names the victims of the cycle's preemption: `, preempting batch/train-3`. Empty if there are none.
fn preempted(trace: &CycleTrace) -> String {
    let names: Vec<String> = trace.victims().map(|victim| victim.pod.key().to_string()).collect();
    match eviction_error(trace) {
        Some(error) => format!(", but {error}"),
        None if names.is_empty() => String::new(),
        None => format!(", preempting {}", listed(&names, N_VICTIMS_NAMED)),
    }
}

fn eviction_error(trace: &CycleTrace) -> Option<String> {
    Some(format!("an eviction failed: {}", trace.post_filter.as_ref()?.eviction_error.as_ref()?))
}

fn progress_text(trace: &CycleTrace) -> String {
    if let Some((phase, waits_for)) = trace.phases.running() {
        let evidence = trace.preemption().map(|evidence| format!(": {}", preemption(evidence)));
        return format!("{phase} is {}{}", wait_text(waits_for), evidence.unwrap_or_default());
    }
    if trace.is_resize()
        && let Some(node) = trace.selected_node()
    {
        return format!("the resize fits on {node}");
    }
    if let Some(text) = selection(trace) {
        return text;
    }
    if let Some(post_filter) = &trace.post_filter {
        return match (&post_filter.nominated_node, &post_filter.evidence) {
            (_, Some(evidence)) => preemption(evidence),
            (Some(node), None) => format!("would be nominated to {node}"),
            (None, None) => String::from("no node nominated"),
        };
    }

    if trace.score.is_some() {
        return leader(trace);
    }
    if let Some(filter) = &trace.filter {
        return filtered(trace, filter);
    }

    let n_nodes = counted(trace.nodes().len(), "node");
    if trace.pre_filter.is_none() {
        return format!("popped from {}; {n_nodes} in the snapshot", trace.popped_from.as_str());
    }
    if let Some(rejection) = pre_filter_rejection(trace) {
        return rejection;
    }

    let narrowing: Vec<&str> = narrowing_verdicts(trace).map(|(plugin, _)| plugin).collect();
    match n_nodes_after_pre_filter(trace) {
        Some(n_left) => format!("{} narrows the search to {n_left} of {n_nodes}", listed(&narrowing, 3)),
        None => format!("PreFilter excludes none of {n_nodes}"),
    }
}

/// Says where a pod was popped from, and when: `from activeQ, 2s after its last attempt`. It can have spent that
/// time in any of the queues.
pub fn popped(trace: &CycleTrace) -> String {
    let since = if trace.attempt > 1 { "its last attempt" } else { "it was queued" };
    format!("from {}, {} after {since}", trace.popped_from.as_str(), human_duration(trace.queued_for))
}

fn narrowing_verdicts(trace: &CycleTrace) -> impl Iterator<Item = (&'static str, &BTreeSet<Str>)> {
    trace
        .pre_filter
        .iter()
        .flatten()
        .filter_map(|verdict| Some((verdict.plugin, verdict.node_names.as_ref()?)))
}

/// Returns the number of existing nodes to which PreFilter has restricted the search, if it has.
pub fn n_nodes_after_pre_filter(trace: &CycleTrace) -> Option<usize> {
    let (_, names) = narrowing_verdicts(trace).next()?;
    let is_allowed = |name: &&Str| narrowing_verdicts(trace).all(|(_, names)| names.contains(*name));
    Some(names.iter().filter(is_allowed).filter(|name| trace.snapshot.get(name).is_some()).count())
}

fn pre_filter_rejection(trace: &CycleTrace) -> Option<String> {
    let PhaseResult::Ended(status) = trace.phases.get(Phase::PreFilter) else { return None };
    // No single plugin is responsible if several have restricted the pod to different nodes.
    let plugin = if status.plugin().is_empty() { "PreFilter" } else { status.plugin() };
    (status.is_rejected() && trace.pre_filter.is_some())
        .then(|| format!("{plugin} rejects the pod: {}", status.message()))
}

fn filtered(trace: &CycleTrace, filter: &FilterTrace) -> String {
    let n_feasible = filter.n_feasible();
    let n_nodes = counted(filter.verdicts.len(), "node");
    if let Some(shortcut) = &filter.shortcut {
        return format!("{shortcut} fits; no other is evaluated");
    }
    if n_feasible == 0 {
        return format!("none of {n_nodes} fits{}", reasons(trace, filter));
    }
    let fit = if n_feasible == 1 { "fits" } else { "fit" };
    let stopped_early = filter.verdicts.contains(&NodeVerdict::NotEvaluated);
    let suffix = if stopped_early { "; enough, so the search ended" } else { "" };
    format!("{n_feasible} of {n_nodes} {fit}{suffix}")
}

/// Lists the rejection reasons by descending count: `: 7 Insufficient cpu, 2 untolerated taint`.
fn reasons(trace: &CycleTrace, filter: &FilterTrace) -> String {
    let names = FilterSummary::of_cycle(trace).by_name();
    let mut parts: Vec<String> = names.iter().map(|(name, n)| format!("{n} {name}")).collect();

    for (verdict, text) in [
        (NodeVerdict::Excluded, "excluded by PreFilter"),
        (NodeVerdict::OutsidePlacement, "outside the placement"),
    ] {
        let n = filter.verdicts.iter().filter(|other| **other == verdict).count();
        parts.extend((n > 0).then(|| format!("{n} {text}")));
    }
    if parts.is_empty() { String::new() } else { format!(": {}", parts.join(", ")) }
}

/// Returns the cause of a rejection. `message` is that of its Event, which for a reconstruction is the cluster's.
fn why_unschedulable(trace: &CycleTrace, message: &str) -> String {
    let cause = match trace.phases.failed() {
        Some(Phase::PreFilter) => pre_filter_rejection(trace),
        Some(Phase::Filter) => {
            trace.filter.as_ref().filter(|it| it.n_feasible() == 0).map(|it| filtered(trace, it))
        }
        Some(phase) if matches!(trace.phases.get(phase), PhaseResult::Ended(_)) => {
            Some(format!("rejected at {phase}: {message}"))
        }
        Some(_) | None => None,
    };
    cause.unwrap_or_else(|| message.to_owned())
}

/// Describes the highest-scoring node before a node is selected. Empty before Score.
pub fn leader(trace: &CycleTrace) -> String {
    let Some(score) = &trace.score else { return String::new() };
    let totals = || score.nodes.iter().zip(score.scores.totals.iter().copied());
    let Some(best) = totals().map(|(_, total)| total).max() else { return String::new() };
    let mut leaders = totals().filter(|(_, total)| *total == best);
    let Some((first, _)) = leaders.next() else { return String::new() };
    let n_others = leaders.count();
    if n_others > 0 {
        return format!("{} tie at {best}; any of them can be selected", counted(n_others + 1, "node"));
    }
    match totals().filter(|(_, total)| *total < best).min_by_key(|(_, total)| std::cmp::Reverse(*total)) {
        Some((name, total)) => {
            format!("{first} leads with {best}, {} ahead of {name}", best.saturating_sub(total))
        }
        None => format!("{first} has {best}"),
    }
}

/// Explains why the node was selected, or returns `None` before selection.
pub fn selection(trace: &CycleTrace) -> Option<String> {
    let selection = trace.selection.as_ref()?;
    Some(selection_text(trace, selection, ""))
}

/// Explains a selection. `named` is the node that the enclosing sentence already mentions.
fn selection_text(trace: &CycleTrace, selection: &SelectionTrace, named: &str) -> String {
    let host = if selection.host.as_ref() == named { "it" } else { &selection.host };
    match selection.reason {
        SelectionReason::OnlyFeasible if named.is_empty() => {
            format!("only {host} fits, so nothing is scored")
        }
        SelectionReason::OnlyFeasible => String::from("the only one that fits, so nothing was scored"),
        SelectionReason::FirstFeasible => {
            format!("{host} is the first that fits, and the profile has no Score plugins")
        }
        SelectionReason::Operator => format!("{host} was picked by the operator"),
        SelectionReason::BatchHint => {
            format!("{} was next in the ranking of the previous, equivalent pod", selection.host)
        }
        SelectionReason::Nominated => {
            format!("{host} passes and the pod is nominated to it, so nothing is scored")
        }
        SelectionReason::HighestTotal => match (&selection.runner_up, selection.total) {
            (Some((runner_up, second)), Some(total)) => {
                let margin = total.saturating_sub(*second);
                let points = if margin == 1 { "point" } else { "points" };
                format!("{host} wins by {margin} {points} over {runner_up}")
            }
            (_, Some(total)) => format!("{host} wins with {total}"),
            (_, None) => format!("{host} wins"),
        },
        SelectionReason::Tie => {
            let n = counted(selection.ties.len(), "node");
            let total = selection.total.map(|total| format!(" at {total}")).unwrap_or_default();
            if is_real_decision(trace) {
                format!("{n} tie{total}; the cluster's scheduler chose {host}")
            } else if trace.real_node() == Some(&selection.host) {
                format!("{n} tie{total}, and {host} is one of them")
            } else {
                format!("{n} tie{total}; schedscope chose {host} at random")
            }
        }
    }
}

/// Describes a preemption: the node, the victims and the deciding criterion.
pub fn preemption(evidence: &PreemptionEvidence) -> String {
    let Some(selected) = &evidence.selected else {
        return match (evidence.candidates.len(), evidence.rejected.len()) {
            (0, 0) => String::from("preemption has no node to evaluate"),
            (0, n) => format!("preemption helps on none of {}", counted(n, "node")),
            (n, _) => format!("preemption found {} and selected none", counted(n, "candidate")),
        };
    };

    let candidate = evidence.selected_candidate();
    let cost = candidate.map_or_else(String::new, |candidate| format!(" costs {}", victims(candidate)));
    let by = match evidence.criterion {
        None => String::new(),
        Some(Criterion::OnlyCandidate) => String::from("; no other node is a candidate"),
        Some(criterion) => {
            format!("; chosen from {} by: {}", counted(evidence.candidates.len(), "node"), criterion.as_str())
        }
    };
    format!("preemption on {selected}{cost}{by}")
}

/// Lists the victims of a candidate: `2 pods (batch/train-3 prio 10 and batch/train-4 prio 0)`.
pub fn victims(candidate: &Candidate) -> String {
    let pods = &candidate.victims.pods;
    if pods.is_empty() {
        return String::from("no pod: preemption is already in progress");
    }
    let named: Vec<String> =
        pods.iter().map(|pod| format!("{} prio {}", pod.pod.key(), pod.pod.priority())).collect();
    let pdb = match candidate.victims.num_pdb_violations {
        0 => String::new(),
        1 => String::from(", violating 1 disruption budget"),
        n => format!(", {n} of them violating disruption budgets"),
    };
    format!("{} ({}){pdb}", counted(pods.len(), "pod"), listed(&named, N_VICTIMS_NAMED))
}

/// Returns the positions in Score of the node that wins or leads by its total alone, and of the runner-up.
fn first_and_second(trace: &CycleTrace) -> Option<(usize, usize)> {
    let score = trace.score.as_ref()?;
    let Some(selection) = &trace.selection else {
        let totals = &score.scores.totals;
        let best_without = |other: Option<usize>| {
            (0..totals.len()).filter(|at| Some(*at) != other).min_by_key(|at| std::cmp::Reverse(totals[*at]))
        };
        let first = best_without(None)?;
        let second = best_without(Some(first))?;
        return (totals[first] > totals[second]).then_some((first, second));
    };

    if selection.reason != SelectionReason::HighestTotal {
        return None;
    }
    score.position(&selection.host).zip(score.position(&selection.runner_up.as_ref()?.0))
}

/// Returns each plugin's weighted score difference between the best node and the runner-up, largest first. Empty
/// unless a node wins or leads by its total score.
pub fn margins(trace: &CycleTrace) -> Vec<(&'static str, i64)> {
    let Some((score, (winner, second))) = trace.score.as_ref().zip(first_and_second(trace)) else {
        return Vec::new();
    };

    let mut margins: Vec<(&'static str, i64)> = score
        .scores
        .plugins
        .iter()
        .filter_map(|scores| {
            let margin = scores.normalized.get(winner)?.saturating_sub(*scores.normalized.get(second)?);
            Some((scores.plugin, margin.saturating_mul(scores.weight)))
        })
        .filter(|(_, margin)| *margin != 0)
        .collect();
    margins.sort_by_key(|(_, margin)| std::cmp::Reverse(*margin));
    margins
}
