//! Explains a plugin's Filter result or score for a node, with the actual numbers.

use schedscope_scheduler::framework::extender::EXTENDER_NAME;
use schedscope_scheduler::framework::{
    Code, CycleState, ExplainContext, NodeInfo, PluginExplanation, Status,
};
use schedscope_scheduler::full_evaluation::Rejection;
use schedscope_scheduler::sampling::SamplingRule;
use schedscope_scheduler::trace::{CycleTrace, FilterTrace, NodeVerdict, NominatedPass, Phase};

use super::phase::why_not_run;
use super::result_explanation::{NOT_APPLICABLE, ResultExplanation};
use super::{extender_results, score_results};
use crate::wording::text::{counted, listed};

pub(super) const OUTSIDE_PLACEMENT: &str =
    "Not evaluated: the node is outside the placement of the pod's group.";

/// The extension point whose result is explained.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ResultPhase {
    /// The plugin's Filter result.
    Filter,
    /// The plugin's score.
    Score,
}

/// Explains the result of `plugin` for `node` in this scheduling cycle.
pub fn plugin_result(trace: &CycleTrace, phase: ResultPhase, node: &str, plugin: &str) -> ResultExplanation {
    let Some(info) = trace.snapshot.get(node) else {
        return ResultExplanation::not_called(format!("Node {node} did not exist when this attempt began."));
    };
    match phase {
        ResultPhase::Filter => filter_result(trace, info, plugin),
        ResultPhase::Score => score_results::score_result(trace, info, plugin),
    }
}

fn filter_result(trace: &CycleTrace, node: &NodeInfo, plugin: &str) -> ResultExplanation {
    let Some(filter) = &trace.filter else { return ResultExplanation::not_called(no_filter(trace)) };
    let position = trace.snapshot.position(node.name());
    let Some(verdict) = position.and_then(|position| filter.verdicts.get(position)) else {
        return ResultExplanation::not_called("Filter has not reached this node.");
    };
    let Some(order) = filter.plugins.iter().position(|name| *name == plugin) else {
        return ResultExplanation::not_called(format!("{plugin} does not filter in this profile."));
    };

    match verdict {
        NodeVerdict::Excluded => return ResultExplanation::not_called(excluded(trace, node.name())),
        NodeVerdict::NotEvaluated => return ResultExplanation::not_called(not_evaluated(filter)),
        NodeVerdict::OutsidePlacement => return ResultExplanation::not_called(OUTSIDE_PLACEMENT),
        NodeVerdict::Feasible | NodeVerdict::Rejected(_) | NodeVerdict::Failed(_) => {}
    }
    if filter.skipped.contains(plugin) {
        return ResultExplanation::skipped(format!("{plugin} skipped: {}.", skip_reason(trace, plugin)));
    }

    if let Some(status) = verdict.status().filter(|status| is_after(filter, order, status)) {
        let what = if status.is_error() { "failed on" } else { "rejected" };
        return ResultExplanation::not_called(format!("Not run: {} had {what} the node.", status.plugin()));
    }

    let rejection = verdict.status().filter(|status| status.plugin() == plugin);
    if plugin == EXTENDER_NAME {
        return extender_results::filter_result(trace, filter, node.name(), rejection);
    }
    explain_filter_result(trace, node, plugin, rejection, trace.nominated.get(node.name()))
}

/// Explains a rejection in a full evaluation, which counts nominated pods only if the node passes without them.
pub(crate) fn explain_evaluated(
    trace: &CycleTrace,
    node: &NodeInfo,
    rejection: &Rejection,
) -> ResultExplanation {
    let nominated = if rejection.is_for_nominated { trace.nominated.get(node.name()) } else { None };
    explain_filter_result(trace, node, rejection.plugin, Some(&rejection.status), nominated)
}

/// Explains why a Filter plugin rejected a node or, if `rejection` is `None`, why the node passed.
pub(super) fn explain_filter_result(
    trace: &CycleTrace,
    node: &NodeInfo,
    plugin: &str,
    rejection: Option<&Status>,
    nominated: Option<&NominatedPass>,
) -> ResultExplanation {
    let code = rejection.map_or(Code::Success, Status::code);
    let explain = |state: &CycleState, node: &NodeInfo| {
        let context = ExplainContext { state, ..trace.filter_context(node) };
        // A plugin explains its verdict on the node, and an error is none.
        let explainer = trace.explainers.get(plugin).filter(|_| code != Code::Error)?;
        let mut own = explainer.explain_filter(&context, rejection)?;
        if own.sentence.is_empty() {
            own.sentence = describe_status(plugin, rejection);
        }
        Some(own)
    };

    let mut own = explain(&trace.filter_state, node);
    if let Some(pass) = nominated {
        let state = pass.state_on(node);
        let first = explain(state.as_ref().unwrap_or(&trace.filter_state), &pass.added_to(node));
        if first != own {
            own = both_passes(pass, first, own, rejection.is_some());
        }
    }

    let PluginExplanation { sentence, arithmetic, hint } =
        own.unwrap_or_else(|| PluginExplanation::new(describe_status(plugin, rejection)));
    let hint = hint.or_else(|| preemption_hint(trace, node, code).map(String::from));
    let repeats_status = sentence == describe_status(plugin, rejection);
    ResultExplanation { code: Some(code), sentence, arithmetic, hint, repeats_status }
}

/// Combines the explanations of the Filter passes with and without the nominated pods. A plugin has none for a pass
/// that does not account for its result.
fn both_passes(
    pass: &NominatedPass,
    first: Option<PluginExplanation>,
    second: Option<PluginExplanation>,
    is_rejected: bool,
) -> Option<PluginExplanation> {
    let names: Vec<String> = pass.pods.iter().map(|pod| pod.pod.key().to_string()).collect();
    let noun = if names.len() == 1 { "pod" } else { "pods" };
    let pods = format!("the nominated {noun} {}", listed(&names, 4));

    // The second pass does not run after a rejection in the first.
    let second = if first.is_some() && is_rejected { None } else { second };
    let mut arithmetic = Vec::new();
    for (word, explanation) in [("with", &first), ("without", &second)] {
        if let Some(explanation) = explanation.as_ref().filter(|it| !it.arithmetic.is_empty()) {
            arithmetic.push(format!("{word} {pods}:"));
            arithmetic.extend(explanation.arithmetic.iter().map(|line| format!("  {line}")));
        }
    }

    let verb = if first.is_some() { "counts" } else { "does not count" };
    let PluginExplanation { sentence, hint, .. } = first.or(second)?;
    Some(PluginExplanation { sentence: format!("{sentence} This {verb} {pods}."), arithmetic, hint })
}

fn describe_status(plugin: &str, rejection: Option<&Status>) -> String {
    let Some(status) = rejection else { return format!("{plugin} accepts the node.") };
    match status.message().as_str() {
        "" => format!("{plugin} returned {} without a reason.", status.code()),
        message => format!("{plugin} returned {}: {message}.", status.code()),
    }
}

/// Returns whether preemption can help, based on the status code until PostFilter has tried the node.
fn preemption_hint(trace: &CycleTrace, node: &NodeInfo, code: Code) -> Option<&'static str> {
    let evidence = trace.preemption();
    let was_evaluated = || evidence.is_some_and(|it| it.rejected.iter().any(|(name, _)| name == node.name()));
    match code {
        Code::Unschedulable if was_evaluated() => {
            Some("Preemption was evaluated on this node and cannot help.")
        }
        Code::Unschedulable if trace.pod_info.pod.spec.preemption_policy.as_deref() == Some("Never") => {
            Some("The pod never preempts.")
        }
        Code::Unschedulable => Some("Preemption may help."),
        Code::UnschedulableAndUnresolvable => Some("Preemption cannot help."),
        _ => None,
    }
}

/// Returns whether the plugin at index `order` runs after the one that returned `status`.
fn is_after(filter: &FilterTrace, order: usize, status: &Status) -> bool {
    filter.plugins.iter().position(|name| *name == status.plugin()).is_some_and(|rejecter| order > rejecter)
}

/// Explains why a scheduling cycle has no Filter verdicts.
pub fn no_filter(trace: &CycleTrace) -> String {
    let rejection = trace
        .pre_filter
        .iter()
        .flatten()
        .find(|verdict| !verdict.status.is_success() && !verdict.status.is_skip());
    let Some(verdict) = rejection else { return why_not_run(trace, Phase::Filter) };

    let mut sentences = vec![format!(
        "Filter did not run: {} ended the attempt at PreFilter: {}.",
        verdict.plugin,
        verdict.status.message()
    )];
    if let Some(explainer) = trace.explainers.get(verdict.plugin) {
        sentences.extend(explainer.explain_pre_filter(&trace.cycle_state));
    }
    sentences.join(" ")
}

pub(super) fn excluded(trace: &CycleTrace, node: &str) -> String {
    let narrowing = trace.pre_filter.iter().flatten().find_map(|verdict| {
        let names = verdict.node_names.as_ref()?;
        (!names.contains(node)).then_some((verdict.plugin, names.len()))
    });
    match narrowing {
        Some((plugin, n)) => {
            format!("Excluded: {plugin} narrowed the search to {} at PreFilter.", counted(n, "node"))
        }
        None => String::from("Excluded by PreFilter."),
    }
}

pub(super) fn not_evaluated(filter: &FilterTrace) -> String {
    if let Some(shortcut) = &filter.shortcut {
        return format!("Not evaluated: {shortcut} passed.");
    }
    if let Some((_, error)) = filter.error() {
        return format!("Not evaluated: the search ended with an error of {}.", error.plugin());
    }
    if filter.search.is_some_and(|search| search.sampling.rule == SamplingRule::FirstFeasible) {
        return String::from(
            "Not evaluated: without Score plugins, the search ends at the first feasible node.",
        );
    }
    format!(
        "Not evaluated: the search ends at {} (percentageOfNodesToScore).",
        counted(filter.n_to_find, "feasible node")
    )
}

/// Returns the reason why a Filter plugin returns Skip at PreFilter.
pub fn skip_reason(trace: &CycleTrace, plugin: &str) -> &'static str {
    trace.explainers.about(plugin).skips_filter_if.unwrap_or(NOT_APPLICABLE)
}
