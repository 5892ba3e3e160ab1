//! Details pages for the parts of a scheduling cycle: matrix cells, plugins and phases.

use schedscope_analysis::traces;
use schedscope_analysis::traces::{FilterSummary, NodeOutcome, PluginRejections, RejectedNodes, ResultPhase};
use schedscope_analysis::wording;
use schedscope_api::Str;
use schedscope_api::time::human_duration;
use schedscope_debugger::weight_changes::WeightChange;
use schedscope_scheduler::framework::Code;
use schedscope_scheduler::framework::runtime::PluginVerdict;
use schedscope_scheduler::trace::{CycleTrace, Phase, PhaseResult, WaitsFor};

use super::page::Page;
use super::{blocked_pods, cycle_state, devices, preemption};
use crate::action::Action;
use crate::overlays::weights;
use crate::panes::cycle::rows::RowResult;
use crate::panes::sign::Sign;
use crate::panes::{CellKind, Cx, predicted};
use crate::theme::{Role, code_role};

const N_NODES_NAMED: usize = 8;
const N_SCORES: usize = 50;

const N_ORIGINS: usize = 4;
const NO_ATTEMPT: &str = "No scheduling attempts yet.";

/// Returns a status code's symbol and name, with its role.
pub(super) fn code_parts(code: Code, cx: &Cx<'_>) -> (String, Role) {
    (format!("{} {code}", cx.glyphs.code(code)), code_role(code))
}

pub(super) fn cell(page: &mut Page, node: &Str, plugin: &Str, kind: CellKind, cx: &Cx<'_>) {
    let Some(trace) = &cx.view.scheduler.cycle else {
        page.text(NO_ATTEMPT, Role::Muted);
        return;
    };

    let point = match kind {
        CellKind::Filter => ResultPhase::Filter,
        CellKind::Score => ResultPhase::Score,
    };
    let explanation = traces::plugin_result(trace, point, node, plugin);
    let label = explanation.text();
    page.text(label.as_str(), Role::Text);
    if let Some(code) = explanation.code {
        page.item_in("status", code.to_string(), code_role(code));
    }
    if kind == CellKind::Score && explanation.code == Some(Code::Success) {
        let origins = traces::score_origins(trace, plugin);
        page.item(
            "origin",
            wording::first_and_more(origins.iter().map(|origin| &origin.description), N_ORIGINS),
        );
    }

    if !explanation.arithmetic.is_empty() {
        page.heading("calculation");
        for line in explanation.arithmetic {
            page.text(line, Role::Number);
        }
    }

    if kind == CellKind::Filter
        && traces::allocates_devices(plugin)
        && let Some(info) = trace.snapshot.get(node)
    {
        devices::table(page, trace, info, cx);
    }
    node_outcome(page, trace, node, &label);

    page.heading("the pod");
    page.item("name", trace.pod_key().to_string());
    page.item("requests", traces::requests(&trace.pod_info).join(", "));
    for rule in traces::rules(&trace.pod_info.pod) {
        page.item(rule.kind, rule.text);
    }

    if let Some(info) = trace.snapshot.get(node) {
        page.heading("the node in this cycle's snapshot");
        for used in traces::resource_uses(info) {
            page.used(used);
        }
    }

    let state = match kind {
        CellKind::Filter => &trace.filter_state,
        CellKind::Score => &trace.cycle_state,
    };
    cycle_state::of_plugin(page, trace, state, plugin);
}

/// Adds what would have to change for the node to be selected, omitting the line `label`. Adds nothing for the
/// selected node. Returns whether it added anything.
pub(super) fn node_outcome(page: &mut Page, trace: &CycleTrace, node: &str, label: &str) -> bool {
    let Some(outcome) = traces::node_outcome(trace, node).filter(|outcome| *outcome != NodeOutcome::Chosen)
    else {
        return false;
    };
    page.heading(format!("changes needed to schedule {} on {node}", trace.pod_key()));
    let lines = outcome.lines().into_iter().filter(|line| line != label);
    for (i, line) in lines.enumerate() {
        page.text(line, if i == 0 { Role::Accent } else { Role::Text });
    }
    true
}

pub(super) fn plugin(page: &mut Page, plugin: &Str, phase: Phase, cx: &Cx<'_>) {
    if let Some(rule) = cx.view.rules.iter().find(|rule| *rule.name == **plugin) {
        page.code(&rule.expression);
    }

    let Some(trace) = &cx.view.scheduler.cycle else {
        page.text(NO_ATTEMPT, Role::Muted);
        blocked_pods::plugin(page, plugin, cx);
        return;
    };

    let verdict = trace.verdicts(phase).iter().find(|verdict| *verdict.plugin == **plugin);
    if let Some(verdict) = verdict {
        page.title(vec![code_parts(verdict.status.code(), cx)]);
        plugin_verdict(page, trace, verdict, phase);
    }

    match phase {
        Phase::Filter => rejected_nodes(page, trace, plugin),
        Phase::Score => scores(page, trace, plugin),
        Phase::PostFilter => post_filter(page, trace, cx),
        _ => {}
    }

    cycle_state::of_plugin(page, trace, &trace.cycle_state, plugin);
    blocked_pods::plugin(page, plugin, cx);
}

fn plugin_verdict(page: &mut Page, trace: &CycleTrace, verdict: &PluginVerdict, phase: Phase) {
    let code = verdict.status.code();
    match (&verdict.node_names, code) {
        (Some(names), _) => {
            let names: Vec<&str> = names.iter().map(AsRef::as_ref).collect();
            page.text(
                format!("Restricts the search to {}.", wording::listed(&names, N_NODES_NAMED)),
                Role::Text,
            );
        }
        (None, Code::Skip) if phase == Phase::PreFilter => {
            let why = traces::skip_reason(trace, verdict.plugin);
            page.text(format!("Skips Filter for this pod: {why}."), Role::Text);
        }
        (None, Code::Skip) if phase == Phase::PreScore => {
            page.text("Skips Score for this pod.", Role::Text);
        }
        (None, _) => page.text(verdict.status.message(), code_role(code)),
    }
}

/// Adds the nodes that a plugin rejected, grouped by reason.
fn rejected_nodes(page: &mut Page, trace: &CycleTrace, plugin: &str) {
    let Some(filter) = &trace.filter else { return };
    if filter.skipped.contains(plugin) {
        page.text(format!("Skipped for this pod: {}.", traces::skip_reason(trace, plugin)), Role::Text);
        return;
    }

    for call in filter.extenders.iter().filter(|call| call.column == plugin) {
        page.text(traces::describe_extender_call(call), Role::Text);
    }

    let summary = FilterSummary::of_cycle(trace);
    let groups = summary.groups_of(plugin);
    if !filter.reaches(plugin) {
        page.text("Not reached: earlier plugins rejected every node.", Role::Text);
    } else if let Some((_, error)) = filter.error().filter(|(_, error)| error.plugin() == plugin) {
        page.text(traces::status_text(error), Role::StatusError);
    } else if groups.is_empty() {
        page.text("Rejected no nodes.", Role::Text);
    }

    for RejectedNodes { status, positions, .. } in groups {
        let nodes = positions.iter().filter_map(|position| trace.nodes().get(*position));
        let nodes: Vec<&str> = nodes.map(|node| &**node.name()).collect();
        page.text(
            format!("{}: {}", wording::counted(nodes.len(), "node"), status.message()),
            code_role(status.code()),
        );
        page.text(wording::listed(&nodes, N_NODES_NAMED), Role::Muted);
    }
}

fn scores(page: &mut Page, trace: &CycleTrace, plugin: &str) {
    let Some(score) = &trace.score else { return };
    let Some(scores) = score.of_plugin(plugin) else {
        page.text("Skipped Score for this pod.", Role::Text);
        return;
    };

    if let Some(call) = score.extender(plugin) {
        page.item("extender", call.url.to_string());
        if call.is_omitted() {
            page.item("result", "not called".to_owned());
        } else if let Some(error) = &call.error {
            page.item_in("failed", error.to_string(), Role::StatusError);
        }
    }

    page.text(
        format!(
            "Weight {}. A node's weighted score is its normalized score times the weight.",
            scores.weight
        ),
        Role::Text,
    );

    let mut rows: Vec<(&Str, i64, i64)> = score
        .nodes
        .iter()
        .zip(&scores.raw)
        .zip(&scores.normalized)
        .map(|((node, raw), normalized)| (node, *raw, *normalized))
        .collect();
    rows.sort_by_key(|(_, _, normalized)| std::cmp::Reverse(*normalized));

    page.heading("raw, normalized, weighted");
    let n_more = rows.len().saturating_sub(N_SCORES);
    for (node, raw, normalized) in rows.into_iter().take(N_SCORES) {
        let points = normalized.saturating_mul(scores.weight);
        page.item(node.to_string(), format!("{raw:>6} {normalized:>5} {points:>6}"));
    }
    if n_more > 0 {
        page.text(
            format!("{} with an equal or lower score.", wording::counted(n_more, "more node")),
            Role::Muted,
        );
    }
}

pub(super) fn phase(page: &mut Page, phase: Phase, cx: &Cx<'_>) {
    match &cx.view.scheduler.cycle {
        None => page.text(NO_ATTEMPT, Role::Muted),
        Some(trace) => {
            // The results below describe a success, and a rejection at Filter or PostFilter.
            let result = trace.phases.get(phase);
            let is_described = matches!(result, PhaseResult::Ended(status)
                if status.is_success() || status.is_rejected() && matches!(phase, Phase::Filter | Phase::PostFilter));
            if !is_described {
                page.text(
                    traces::why_not_run(trace, phase),
                    RowResult::of(trace, phase).role().unwrap_or(Role::Text),
                );
            }
            if matches!(result, PhaseResult::Ended(_) | PhaseResult::Running(_)) {
                phase_outcome(page, trace, phase, cx);
            }
        }
    }
    page.heading(format!("about {phase}"));
    page.text(phase_description(phase), Role::Muted);
}

fn phase_outcome(page: &mut Page, trace: &CycleTrace, phase: Phase, cx: &Cx<'_>) {
    match phase {
        Phase::Pop => {
            page.item("pod", trace.pod_key().to_string());
            page.item("from", trace.popped_from.as_str());
            page.item("queued for", human_duration(trace.queued_for));
            page.item("attempt", trace.attempt.to_string());
            page.item("nodes", trace.nodes().len().to_string());
        }
        Phase::Filter => {
            page.text(
                traces::cycle_status_line(trace, predicted::cycle_decision(trace.number, cx)),
                Role::Text,
            );
            rejections(page, trace, cx);
        }
        Phase::PostFilter => post_filter(page, trace, cx),
        Phase::Score => page.text(traces::leader(trace), Role::Text),
        Phase::Select => {
            page.text(traces::selection(trace).unwrap_or_default(), Role::Winner);
            margins(page, trace);
        }
        _ => {}
    }

    if !trace.verdicts(phase).is_empty()
        && trace.phases.get(phase) != &PhaseResult::Running(WaitsFor::Evictions)
    {
        page.heading("results");
        results(page, trace, phase, cx);
    }
}

/// Adds the evidence of each Filter plugin that rejected nodes, for the first of them. The last plugin comes first,
/// because its nodes have passed all others.
pub(super) fn rejections(page: &mut Page, trace: &CycleTrace, cx: &Cx<'_>) {
    let summary = FilterSummary::of_cycle(trace);
    let rejections = summary.by_plugin();
    if !rejections.is_empty() {
        page.heading("rejected by");
    }

    for PluginRejections { plugin, n, .. } in rejections.into_iter().rev() {
        let first = summary.groups_of(plugin).first().and_then(|group| group.positions.first().copied());
        let Some(node) = first.and_then(|position| trace.nodes().get(position)) else { continue };

        let sign = Sign::of_plugin(plugin);
        let others = if n > 1 { format!(" and {} more", n - 1) } else { String::new() };
        page.title(vec![
            (format!("{} {plugin}", sign.draw(0, cx).0), sign.role()),
            (format!(" on {}{others}", node.name()), Role::Muted),
        ]);
        page.note(traces::plugin_result(trace, ResultPhase::Filter, node.name(), plugin).text(), Role::Text);
    }
}

/// Adds the score differences between the selected node and the runner-up, if any.
pub(super) fn margins(page: &mut Page, trace: &CycleTrace) {
    let margins = traces::margins(trace);
    if !margins.is_empty() {
        page.heading("score margin by plugin");
    }
    for (plugin, margin) in margins {
        page.title(vec![(format!("{margin:>+5} "), Role::Number), (plugin.to_owned(), Role::Text)]);
    }
}

/// Adds the smallest changes of weight with which a cycle selects another node.
pub(super) fn weight_changes(page: &mut Page, trace: &CycleTrace, cx: &Cx<'_>) {
    const MAX_LISTED: usize = 3;
    let changes = WeightChange::all_of(trace);
    if changes.is_empty() {
        return;
    }

    page.heading("weights that select another node");
    for change in changes.iter().take(MAX_LISTED) {
        page.text(weights::sentence(change), Role::Text);
    }
    page.text(format!("{} lists all, and tries them.", cx.key(Action::Weights)), Role::Muted);
}

/// Adds the status that each plugin returned in a phase.
fn results(page: &mut Page, trace: &CycleTrace, phase: Phase, cx: &Cx<'_>) {
    if phase == Phase::Bind && predicted::cycle_decision(trace.number, cx) == traces::DecisionMode::Predicted
    {
        page.text("Not sent: this scheduler only observes.", Role::StatusWait);
        return;
    }
    for verdict in trace.verdicts(phase) {
        page.item_in(verdict.plugin, traces::status_text(&verdict.status), code_role(verdict.status.code()));
    }
}

pub(super) const fn phase_description(phase: Phase) -> &'static str {
    match phase {
        Phase::Pop => "The pod is popped from the queue, and the node snapshot is updated.",
        Phase::PreFilter => {
            "Each plugin checks the pod once. It can restrict the nodes, skip Filter, or end the attempt."
        }
        Phase::Filter => "Plugins check each node in order, until one rejects it.",
        Phase::PostFilter => "No node fits. Plugins try to make the pod schedulable, usually by preemption.",
        Phase::PreScore => "Each plugin prepares to score the feasible nodes, or skips Score.",
        Phase::Score => "Each plugin scores each node from 0 to 100, multiplied by its weight.",
        Phase::Select => {
            "The highest total wins. schedscope breaks a tie at random. Since v1.35, kube-scheduler favors the node \
             that passed Filter first."
        }
        Phase::Assume => "The pod is added to its node in the cache, before it is bound.",
        Phase::Reserve => "Plugins reserve resources for the pod.",
        Phase::Permit => "Plugins approve the pod, make it wait, or reject it.",
        Phase::WaitOnPermit => "The pod waits until all Permit plugins allow it.",
        Phase::PreBind => "Plugins do the work required before binding, such as provisioning volumes.",
        Phase::Bind => "A Bind plugin creates the Binding, unless the scheduler only observes.",
        Phase::PostBind => "Plugins are notified that the pod is bound.",
    }
}

fn post_filter(page: &mut Page, trace: &CycleTrace, cx: &Cx<'_>) {
    if let Some(evidence) = trace.preemption() {
        preemption::preemption(page, evidence, cx);
    }
}
