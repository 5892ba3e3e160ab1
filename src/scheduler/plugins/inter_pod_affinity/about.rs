//! The description of InterPodAffinity, and the explanations of its results.

use std::any::Any;

use super::{InterPodAffinity, PodsInDomain, explain_affinity, explain_affinity_score, filtering, scoring};
use crate::framework::wording::text::counted;
use crate::framework::{
    About, ActionType, Code, EventResource, ExplainContext, ExplainPlugin, HintMeaning, PluginExplanation,
    ScoreTerm, StateContext, StateDescription, Status,
};

const HINTS: &[HintMeaning] = &[
    HintMeaning {
        resource: EventResource::TargetPod,
        actions: ActionType::ALL,
        queue: "the pod's own labels changed",
        skip: "the pod's own labels changed",
    },
    HintMeaning {
        resource: EventResource::Pod,
        actions: ActionType::ALL,
        queue: "the pod matches the affinity, or no longer matches the anti-affinity",
        skip: "the pod is not scheduled, or does not match the (anti-)affinity terms; this hint does not resolve namespaceSelector",
    },
    HintMeaning {
        resource: EventResource::Node,
        actions: ActionType::ALL.without(ActionType::UPDATE_NODE_TAINT),
        queue: "the node changes the domains of an (anti-)affinity",
        skip: "the node changes no domain of an (anti-)affinity",
    },
];

impl ExplainPlugin for InterPodAffinity {
    fn about(&self) -> About {
        About {
            text: "Rejects nodes whose topology domain violates the pod's required affinity or \
                   anti-affinity, or the anti-affinity of existing pods. Preferred terms of both the pod \
                   and existing pods affect the score.",
            see: "Scheduling, Preemption and Eviction / Assigning Pods to Nodes (Inter-pod affinity and \
                   anti-affinity); KEP-3633 (matchLabelKeys)",
            abbreviation: Some("PodAff"),
            skips_filter_if: Some("no required (anti-)affinity applies between the pod and existing pods"),
            skips_score_if: Some("no preferred pod affinity or anti-affinity applies to the pod"),
            requeued_by: Some("a pod or node change that affects its (anti-)affinity"),
            hints: HINTS,
        }
    }

    fn describe_state(&self, data: &dyn Any, _: &StateContext<'_>) -> Option<StateDescription> {
        filtering::describe(data).or_else(|| scoring::describe(data))
    }

    fn explain_filter(
        &self,
        context: &ExplainContext<'_>,
        rejection: Option<&Status>,
    ) -> Option<PluginExplanation> {
        affinity(context, rejection.map_or(Code::Success, Status::code))
            .map(PluginExplanation::from_arithmetic)
    }

    fn score_terms(&self, context: &ExplainContext<'_>) -> Vec<ScoreTerm> {
        scoring::score_terms(context, i64::from(self.args.hard_pod_affinity_weight))
    }

    fn explain_score(&self, context: &ExplainContext<'_>, raw: i64) -> Vec<String> {
        affinity_score(context, raw).unwrap_or_default()
    }
}

/// Lists the number of matching pods in the node's domains.
fn affinity(context: &ExplainContext<'_>, code: Code) -> Option<Vec<String>> {
    let evidence = explain_affinity(context.state, context.snapshot, context.node)?;

    let mut lines = Vec::new();
    for pods in &evidence.affinity {
        // A pod that matches all terms is counted once per term with this topology key.
        let n_terms = i64::try_from(pods.n_terms).unwrap_or(1).max(1);
        let first = match (pods.number, evidence.may_be_first) {
            (0, true) => " (allowed: no other pod matches, and the pod matches its own terms)",
            _ => "",
        };
        lines.push(
            line("affinity", pods, pods.number / n_terms, "match all its terms; 1 is required") + first,
        );
    }

    for pods in &evidence.anti_affinity {
        let condition = match pods.n_terms {
            0 | 1 => String::from("match its term; none allowed"),
            n => format!("match one of {n} terms with this key; none allowed"),
        };
        lines.push(line("anti-affinity", pods, pods.number, &condition));
    }

    for pods in evidence.existing_anti_affinity.iter().filter(|pods| pods.domain.is_some()) {
        let condition = "have anti-affinity to this pod; none allowed";
        lines.push(line("existing pods' anti-affinity", pods, pods.number, condition));
    }

    (evidence.is_kept() == (code == Code::Success)).then_some(lines)
}

fn line(rule: &str, pods: &PodsInDomain, n_pods: i64, condition: &str) -> String {
    match &pods.domain {
        Some(domain) => {
            let n = usize::try_from(n_pods).unwrap_or_default();
            format!("{rule}: {} in {}={domain} {condition}", counted(n, "pod"), pods.key)
        }
        None => format!("{rule}: the node does not have the label {}", pods.key),
    }
}

/// Breaks down InterPodAffinity's raw score by topology key. Returns `None` if the sum differs from `raw`.
fn affinity_score(context: &ExplainContext<'_>, raw: i64) -> Option<Vec<String>> {
    let sums = explain_affinity_score(context.state, context.snapshot, context.node)?;
    if sums.iter().map(|pods| pods.number).sum::<i64>() != raw {
        return None;
    }
    let lines = sums.iter().map(|pods| match &pods.domain {
        Some(domain) => {
            format!("{}={domain}: weights of matching terms add up to {:+}", pods.key, pods.number)
        }
        None => format!("{}: the node does not have that label: 0", pods.key),
    });
    let mut lines: Vec<String> = lines.collect();
    lines.push(format!("raw: {raw}"));
    Some(lines)
}
