//! The description of PodTopologySpread, and the explanations of its results.

use std::any::Any;

use schedscope_api::objects::TopologySpreadConstraint;

use super::constraints::SCHEDULE_ANYWAY;
use super::{PodTopologySpread, SpreadOnNode, explain_spread, explain_spread_score, filtering, scoring};
use crate::framework::wording::amount::{decimal, rounding};
use crate::framework::wording::text::counted;
use crate::framework::{
    About, ActionType, Code, EventResource, ExplainContext, ExplainPlugin, HintMeaning, PluginExplanation,
    PodTerm, ScoreOrigin, ScoreRule, ScoreTerm, StateContext, StateDescription, Status,
};

const HINTS: &[HintMeaning] = &[
    HintMeaning {
        resource: EventResource::Pod,
        actions: ActionType::ALL,
        queue: "the pod matches a constraint, or no longer does",
        skip: "the pod is not scheduled, or still matches no constraint",
    },
    HintMeaning {
        resource: EventResource::Node,
        actions: ActionType::ALL,
        queue: "the node changes the domains of a constraint",
        skip: "the node changes no domain of a constraint",
    },
];

impl ExplainPlugin for PodTopologySpread {
    fn about(&self) -> About {
        About {
            text: "Rejects nodes where the pod would exceed the maxSkew of a DoNotSchedule constraint. For \
                   ScheduleAnyway constraints, prefers domains with fewer matching pods.",
            see: "Scheduling, Preemption and Eviction / Pod Topology Spread Constraints; KEP-895, \
                   KEP-3022 (minDomains), KEP-3094 (node inclusion)",
            abbreviation: Some("Spread"),
            skips_filter_if: Some("the pod has no DoNotSchedule constraint"),
            skips_score_if: Some("the pod has no ScheduleAnyway constraint"),
            requeued_by: Some("a pod or node change that reduces the skew"),
            hints: HINTS,
        }
    }

    fn describe_state(&self, data: &dyn Any, context: &StateContext<'_>) -> Option<StateDescription> {
        filtering::describe(data, context.snapshot).or_else(|| scoring::describe(data))
    }

    fn explain_filter(
        &self,
        context: &ExplainContext<'_>,
        rejection: Option<&Status>,
    ) -> Option<PluginExplanation> {
        spread(context, rejection.map_or(Code::Success, Status::code)).map(PluginExplanation::from_arithmetic)
    }

    fn score_terms(&self, context: &ExplainContext<'_>) -> Vec<ScoreTerm> {
        let is_soft =
            |constraint: &TopologySpreadConstraint| constraint.when_unsatisfiable == SCHEDULE_ANYWAY;
        let key_and_skew = |constraint: &TopologySpreadConstraint| {
            (constraint.topology_key.as_str().into(), constraint.max_skew)
        };

        let own = &context.pod.pod.spec.topology_spread_constraints;
        if own.is_empty() {
            let origin = if self.is_system_defaulted { ScoreOrigin::Default } else { ScoreOrigin::Profile };
            let defaults = self.parser.defaults.iter().filter(|constraint| is_soft(constraint));
            return vec![ScoreTerm { origin, rule: ScoreRule::Spread(defaults.map(key_and_skew).collect()) }];
        }

        let term = |(position, constraint)| ScoreTerm {
            origin: ScoreOrigin::Pod(PodTerm::Spread(position)),
            rule: ScoreRule::Spread(vec![key_and_skew(constraint)]),
        };
        own.iter().enumerate().filter(|(_, constraint)| is_soft(constraint)).map(term).collect()
    }

    fn explain_score(&self, context: &ExplainContext<'_>, raw: i64) -> Vec<String> {
        spread_score(context, raw).unwrap_or_default()
    }
}

/// Maximum number of domains listed.
const N_DOMAINS: usize = 8;

/// Lists the pod counts for each constraint.
fn spread(context: &ExplainContext<'_>, code: Code) -> Option<Vec<String>> {
    let spreads = explain_spread(context.state, context.snapshot, context.node)?;
    let passes = spreads.iter().all(SpreadOnNode::is_kept);
    (passes == (code == Code::Success)).then(|| spreads.iter().flat_map(spread_lines).collect())
}

/// Formats the skew calculation: `topology.kubernetes.io/zone=a: 3 matching + 1 (the pod itself) - 1 (the
/// fewest, in c) = 3 > maxSkew 2`.
fn spread_lines(spread: &SpreadOnNode) -> Vec<String> {
    let SpreadOnNode { key, max_skew, min_domains, n_pods, own, fewest, n_domains, .. } = spread;
    let Some(domain) = &spread.domain else {
        return vec![format!("{key}: the node does not have that label")];
    };

    let skew = spread.skew();
    let relation = if skew > i64::from(*max_skew) { ">" } else { "<=" };
    let own = match own {
        0 => String::from(" (the pod itself does not match)"),
        own => format!(" + {own} (the pod itself)"),
    };
    let fewest = match &spread.min_domain {
        Some(domain) => format!("{fewest} (minimum, in {domain})"),
        None => format!("{fewest} (only {n_domains} of at least {min_domains} domains)"),
    };
    let mut lines = vec![format!(
        "{key}={domain}: {n_pods} matching{own} - {fewest} = {skew} {relation} maxSkew {max_skew}"
    )];

    let counts = spread.domains.iter().take(N_DOMAINS).map(|(domain, n)| format!("{domain} {n}"));
    let counts: Vec<String> = counts.collect();
    let n_more = spread.domains.len().saturating_sub(counts.len());
    let more = if n_more > 0 { format!(", {n_more} more domains with matches") } else { String::new() };
    let n_none = n_domains.saturating_sub(spread.domains.len());
    let none = if n_none > 0 { format!(", none in {n_none}") } else { String::new() };
    lines.push(format!(
        "matching pods in {}: {}{more}{none}",
        counted(*n_domains, "domain"),
        counts.join(", ")
    ));
    lines
}

/// Breaks down PodTopologySpread's raw score by constraint. Returns `None` if the rounded sum differs from
/// `raw`.
fn spread_score(context: &ExplainContext<'_>, raw: i64) -> Option<Vec<String>> {
    let spreads = explain_spread_score(context.state, context.snapshot, context.node)?;
    let sum: f64 = spreads.iter().map(|spread| spread.points).sum();
    if sum.round() as i64 != raw {
        return None;
    }

    let mut lines: Vec<String> = spreads
        .iter()
        .map(|spread| match &spread.domain {
            Some(domain) => format!(
                "{}={domain}: {} matching x {:.3} + (maxSkew {} - 1) = {}",
                spread.key,
                spread.n_pods,
                spread.weight,
                spread.max_skew,
                decimal(spread.points)
            ),
            None => format!("{}: the node does not have that label: 0", spread.key),
        })
        .collect();

    let terms: Vec<String> = spreads.iter().map(|spread| decimal(spread.points)).collect();
    let addition = if terms.len() > 1 { format!("{} = ", terms.join(" + ")) } else { String::new() };
    lines.push(format!("raw: {addition}{}; lower is better", rounding(sum)));
    Some(lines)
}
