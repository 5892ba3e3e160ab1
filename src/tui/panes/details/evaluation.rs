//! Details pages for a full evaluation: all plugins for a pod on every node, or on one node.

use std::sync::Arc;

use schedscope_analysis::explain::write_dry_run;
use schedscope_analysis::traces;
use schedscope_analysis::traces::{DecisionMode, FilterSummary, OneChange};
use schedscope_analysis::wording;
use schedscope_api::time::human_duration;
use schedscope_api::{NamespacedName, Str};
use schedscope_debugger::inspect::{Inspect, InspectResult, Inspected};
use schedscope_scheduler::framework::Code;
use schedscope_scheduler::full_evaluation::{PairScores, PodEvaluation};
use schedscope_scheduler::trace::CycleOutcome;

use super::attempt::{self, code_parts};
use super::history::Shown;
use super::input;
use super::page::Page;
use crate::action::{Action, Context};
use crate::panes::{Cx, predicted};
use crate::theme::Role;

/// Maximum number of entries for nodes that are one change away from fitting.
const N_LISTED: usize = 10;
/// Larger groups of nodes with the same required change are collapsed into one entry.
const COLLAPSE_THRESHOLD: usize = 3;

/// Returns the result of `query` if it was the session's most recent inspection.
pub(super) fn inspection<'c>(query: &Inspect, cx: &Cx<'c>) -> Option<&'c Arc<Inspected>> {
    cx.view.inspected.as_ref().filter(|inspected| inspected.query == *query)
}

pub(super) fn open_key(cx: &Cx<'_>) -> String {
    cx.key_in(Action::Open, &[Context::Details, Context::List])
}

/// Adds a notice if the result is missing or stale.
pub(super) fn staleness_notice(page: &mut Page, inspected: Option<&Arc<Inspected>>, cx: &Cx<'_>) {
    let Some(inspected) = inspected else {
        let key = open_key(cx);
        page.text(
            format!("The query is pending or was superseded. Press {key} here to run it again."),
            Role::Muted,
        );
        return;
    };

    let age = cx.view.scheduler.now.saturating_since(inspected.at);
    if !age.is_zero() {
        let ago = human_duration(age);
        page.text(
            format!(
                "As of {ago} ago: not updated while the session runs. Press {} to refresh.",
                open_key(cx)
            ),
            Role::Warning,
        );
    }
}

pub(super) fn evaluation(
    page: &mut Page,
    pod: &NamespacedName,
    node: Option<&Str>,
    shown: Shown,
    cx: &Cx<'_>,
) {
    let mut title = vec![(String::from("pod "), Role::Muted), (pod.to_string(), Role::Strong)];
    let query = match node {
        None => {
            title.push((String::from(", every plugin, each node"), Role::Muted));
            Inspect::Pod(pod.clone())
        }
        Some(node) => {
            title.push((format!(" {} ", cx.glyphs.times), Role::Muted));
            title.push((node.to_string(), Role::Strong));
            title.push((String::from(", every plugin"), Role::Muted));
            Inspect::Pair(pod.clone(), node.clone())
        }
    };
    let object = cx.view.scheduler.pods.get(pod);
    let has_chart = match (object, node) {
        _ if shown == Shown::Present => Some(false),
        (Some(pod), None) => input::explanation(page, pod, cx),
        _ => None,
    };
    // The report has the warnings and the cluster's verdict.
    let unexplained = if has_chart.is_some() { None } else { object };

    let inspected = inspection(&query, cx);
    if let Some(InspectResult::Evaluation(evaluation)) = inspected.map(|inspected| &inspected.result)
        && evaluation.assigned_to.is_some()
        && node.is_none()
    {
        page.report(|out| write_dry_run(out, &evaluation.trace));
        rejections(page, evaluation);
        let key = cx.key(Action::StepPhase);
        page.text(
            format!("This is a dry run, not the original decision. {key} steps it on a fork."),
            Role::Muted,
        );
        return staleness_notice(page, inspected, cx);
    }

    if node.is_none() {
        paused_scores(page, pod, cx);
    }
    if has_chart.is_some() {
        page.gap();
    }
    page.title(title);
    staleness_notice(page, inspected, cx);
    if let Some(pod) = unexplained {
        input::warnings(page, pod, cx);
    }
    // Filter plugins do not report scheduling gates or victims that are still terminating.
    let row = traces::locate_pod(&cx.view.scheduler, pod).and_then(|location| location.queue_row());
    if row.is_some_and(|row| row.gated_by.is_some() || row.nominated_node.is_some())
        && let Some(description) =
            traces::describe_pod(&cx.view.scheduler, pod, predicted::current_decision(cx))
    {
        page.text(description.headline, Role::Strong);
    }
    match inspected.map(|inspected| &inspected.result) {
        Some(InspectResult::Evaluation(evaluation)) => {
            if let Some(node) = &evaluation.assigned_to {
                page.text(format!("The pod is on {node}; it is evaluated as if scheduled now."), Role::Muted);
            }
            match node {
                None => all_nodes(page, evaluation, has_chart == Some(true)),
                Some(node) => pair(page, evaluation, node, cx),
            }
        }
        Some(InspectResult::Unavailable(why)) => page.text(why.clone(), Role::Muted),
        Some(InspectResult::Object(_) | InspectResult::Calls(_)) | None => {}
    }
    if let Some(pod) = unexplained {
        input::agreeing_verdict(page, pod, cx);
    }
}

/// Adds which node leads and why, if the pod's cycle is paused after Score.
fn paused_scores(page: &mut Page, pod: &NamespacedName, cx: &Cx<'_>) {
    let Some(trace) = cx.view.scheduler.cycle.as_deref() else { return };
    if trace.pod_key() != *pod || trace.score.is_none() || trace.outcome != CycleOutcome::InProgress {
        return;
    }

    page.gap();
    let standing = traces::selection(trace).unwrap_or_else(|| traces::leader(trace));
    page.text(format!("In cycle {}: {standing}.", trace.number), Role::Strong);
    attempt::margins(page, trace);
    attempt::weight_changes(page, trace, cx);
}

fn all_nodes(page: &mut Page, evaluation: &PodEvaluation, has_chart: bool) {
    for verdict in evaluation
        .pre_filter
        .iter()
        .filter(|verdict| !verdict.status.is_success() && !verdict.status.is_skip())
    {
        let label = format!(
            "{} rejects it at PreFilter, for every node: {}.",
            verdict.plugin,
            verdict.status.message()
        );
        page.text(label, Role::StatusUnresolvable);
    }

    let role = if evaluation.n_feasible > 0 { Role::StatusSuccess } else { Role::StatusUnschedulable };
    page.text(traces::evaluation_headline(evaluation), role);
    if !has_chart {
        rejections(page, evaluation);
    }

    let away = traces::one_change_away(evaluation);
    if !away.is_empty() {
        page.heading(format!("one change away {}", away.len()));
        let mut n_left = away.len();
        let alike = away.chunk_by(|a, b| (a.plugin, &a.reason) == (b.plugin, &b.reason));
        let entries = alike
            .flat_map(|alike| alike.chunks(if alike.len() > COLLAPSE_THRESHOLD { alike.len() } else { 1 }));
        for entry in entries.take(N_LISTED) {
            one_change(page, evaluation, entry);
            n_left -= entry.len();
        }
        page.more(n_left, 0);
    }

    if away.is_empty()
        && evaluation.n_feasible == 0
        && let Some(nearest) = traces::nearest_node(evaluation)
    {
        page.heading(format!("closest match: {}", nearest.node));
        for rejection in nearest.rejections.iter() {
            page.item(
                rejection.plugin,
                traces::explain_rejection(evaluation, &nearest.node, rejection.plugin).unwrap_or_default(),
            );
        }
    }

    if evaluation.n_feasible > 0 || evaluation.trace.preemption().is_some() {
        page.heading("predicted result");
        page.text(traces::cycle_status_line(&evaluation.trace, DecisionMode::Applied), Role::Text);
    }
}

/// Adds a chart of the reasons for which nodes are rejected.
fn rejections(page: &mut Page, evaluation: &PodEvaluation) {
    for (name, n) in FilterSummary::of_cycle(&evaluation.trace).by_name() {
        page.count(n, evaluation.nodes.len(), name, Role::Text);
    }
}

/// Adds an entry for nodes that a single plugin rejects for the same reason.
fn one_change(page: &mut Page, evaluation: &PodEvaluation, alike: &[OneChange]) {
    let [first, others @ ..] = alike else { return };
    page.item_in(first.node.to_string(), format!("{}: {}", first.plugin, first.reason), Role::Text);
    page.note(
        traces::explain_rejection(evaluation, &first.node, first.plugin).unwrap_or_default(),
        Role::Muted,
    );
    if !others.is_empty() {
        let names = wording::first_and_more(others.iter().map(|change| &change.node), 3);
        page.note(format!("For the same reason: {names}"), Role::Muted);
    }
}

fn pair(page: &mut Page, evaluation: &PodEvaluation, node: &Str, cx: &Cx<'_>) {
    let is_feasible = evaluation.nodes.first().is_some_and(|node| node.rejections.is_empty());
    let role = if is_feasible { Role::StatusSuccess } else { Role::StatusUnschedulable };
    page.text(traces::node_headline(evaluation), role);
    if let Some(Ok(scores)) = &evaluation.scores {
        page.text(traces::score_comparison(scores, is_feasible), Role::Text);
    }

    page.heading("Filter");
    let mut verdicts = traces::plugin_verdicts(evaluation);
    verdicts.sort_by_key(|verdict| match verdict.explanation.code {
        Some(Code::Skip) | None => 2,
        Some(Code::Success) => 1,
        Some(_) => 0,
    });

    for verdict in verdicts {
        let explanation = verdict.explanation;
        let code = explanation.code.unwrap_or(Code::Skip);
        page.title(vec![code_parts(code, cx), (format!("  {}", verdict.plugin), Role::Strong)]);

        let is_rejection = !matches!(code, Code::Success | Code::Skip);
        page.note(explanation.text(), if is_rejection { Role::Text } else { Role::Muted });
        if is_rejection {
            for line in explanation.arithmetic {
                page.note(line, Role::Number);
            }
        }
    }

    page.heading("Score");
    match &evaluation.scores {
        Some(Ok(scores)) => points(page, scores),
        Some(Err(status)) => page.text(format!("No scores: {}.", status.message()), Role::Muted),
        None => {}
    }

    if let Some(info) = evaluation.trace.snapshot.get(node) {
        page.heading("node resources and requests");
        for used in traces::resource_uses(info) {
            page.used(used);
        }
    }
}

fn points(page: &mut Page, scores: &PairScores) {
    if scores.outcome.plugins.is_empty() {
        page.text("This profile has no Score plugins, or all were skipped.", Role::Muted);
    }

    for plugin in &scores.outcome.plugins {
        let of_node = |list: &Vec<i64>| list.get(scores.at).copied().unwrap_or_default();
        let raw = of_node(&plugin.raw);
        let normalized = of_node(&plugin.normalized);
        let points = normalized.saturating_mul(plugin.weight);
        page.item(plugin.plugin, format!("{points:>5} = {normalized} x {} (raw {raw})", plugin.weight));
    }

    let total = scores.outcome.totals.get(scores.at).copied().unwrap_or_default();
    page.item_in("total", format!("{total:>5}"), Role::Strong);

    let skipped: Vec<&str> = scores.skipped.iter().copied().collect();
    if !skipped.is_empty() {
        page.item("skipped", wording::listed(&skipped, 8));
    }
}
