//! Explains a plugin's Filter result or score for a node, with the actual numbers.

use schedscope_scheduler::framework::{Code, NodeInfo, PluginExplanation, Status};
use schedscope_scheduler::plugins::names;
use schedscope_scheduler::trace::{CycleTrace, FilterTrace, NodeVerdict};

use super::result_explanation::{ResultExplanation, explain_context};
use super::text::counted;
use super::{filter_results, score_results, topology_results, volume_results};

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
        NodeVerdict::Feasible | NodeVerdict::Rejected(_) => {}
    }
    if filter.skipped.contains(plugin) {
        return ResultExplanation::skipped(format!("{plugin} skipped: {}.", skip_reason(plugin)));
    }
    match verdict {
        NodeVerdict::Rejected(status) if status.plugin() == plugin => {
            explain_filter_result(trace, node, plugin, Some(status))
        }
        NodeVerdict::Rejected(status) if is_after(filter, order, status) => {
            ResultExplanation::not_called(format!("Not run: {} had rejected the node.", status.plugin()))
        }
        _ => explain_filter_result(trace, node, plugin, None),
    }
}

/// Explains why a Filter plugin rejected a node or, if `rejection` is `None`, why the node passed.
pub(super) fn explain_filter_result(
    trace: &CycleTrace,
    node: &NodeInfo,
    plugin: &str,
    rejection: Option<&Status>,
) -> ResultExplanation {
    let code = rejection.map_or(Code::Success, Status::code);
    let custom = trace
        .explainers
        .get(plugin)
        .and_then(|custom| custom.explain_filter(&explain_context(trace, node), rejection));
    if let Some(PluginExplanation { sentence, arithmetic, hint }) = custom {
        return ResultExplanation {
            hint,
            ..ResultExplanation::new(code, sentence).with_arithmetic(arithmetic)
        };
    }
    let explanation = match rejection {
        Some(status) => filter_results::rejected(trace, node, plugin, status),
        None => filter_results::passed(&trace.pod_info, node, plugin),
    };
    // A plugin's details are `None` if they are unavailable or disagree with `code`.
    let details = match plugin {
        names::VOLUME_BINDING => volume_results::binding(trace, node),
        names::VOLUME_ZONE => volume_results::zones(trace, node, code),
        names::NODE_VOLUME_LIMITS => volume_results::limits(trace, node, code),
        names::VOLUME_RESTRICTIONS => volume_results::restrictions(trace, node, code),
        names::POD_TOPOLOGY_SPREAD => topology_results::spread(trace, node, code),
        names::INTER_POD_AFFINITY => topology_results::affinity(trace, node, code),
        names::NODE_DECLARED_FEATURES => topology_results::features(trace, node),
        _ => None,
    };
    ResultExplanation { arithmetic: details.unwrap_or(explanation.arithmetic), ..explanation }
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
    match rejection {
        Some(verdict) => {
            let unbound_claims = match verdict.plugin {
                names::VOLUME_BINDING => volume_results::unbound(&trace.cycle_state),
                _ => String::new(),
            };
            format!(
                "Filter did not run: {} ended the attempt at PreFilter: {}.{unbound_claims}",
                verdict.plugin,
                verdict.status.message()
            )
        }
        None => String::from("Filter has not run yet."),
    }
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
    match &filter.nominated_node {
        Some(node) => format!("Not evaluated: the nominated node {node} passed."),
        None => format!(
            "Not evaluated: the search ends at {} (percentageOfNodesToScore).",
            counted(filter.n_to_find, "feasible node")
        ),
    }
}

/// Returns the reason why a Filter plugin returns Skip at PreFilter.
pub fn skip_reason(plugin: &str) -> &'static str {
    match plugin {
        names::NODE_AFFINITY => "the pod has no node affinity and the profile adds none",
        names::NODE_PORTS => "the pod requests no host ports",
        names::INTER_POD_AFFINITY => "no required (anti-)affinity applies between the pod and existing pods",
        names::POD_TOPOLOGY_SPREAD => "the pod has no DoNotSchedule constraint",
        names::VOLUME_BINDING
        | names::VOLUME_ZONE
        | names::VOLUME_RESTRICTIONS
        | names::NODE_VOLUME_LIMITS => "the pod has no relevant volumes",
        names::DYNAMIC_RESOURCES => "the pod has no resource claims",
        _ => "it does not apply to this pod",
    }
}
