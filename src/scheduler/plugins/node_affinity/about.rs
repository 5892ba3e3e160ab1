//! The description of NodeAffinity, and the explanations of its results.

use std::any::Any;
use std::sync::Arc;

use schedscope_api::node_selector::{NodeRequirement, SelectorSource, required_terms};
use schedscope_api::objects::{Node, NodeSelectorTerm};

use super::{NodeAffinity, PreFilterState, PreScoreState, REASON_ENFORCED, affinity_of};
use crate::framework::wording::selectors::{describe, describe_term};
use crate::framework::wording::text::{counted, listed, summary};
use crate::framework::{
    About, ActionType, EventResource, ExplainContext, ExplainPlugin, FilterEvidence, HintMeaning, NodeInfo,
    PluginExplanation, PodInfo, PodTerm, ScoreOrigin, ScoreTerm, StateContext, StateDescription, Status,
};
use crate::plugins::helper::calculation::calculation;

const HINTS: &[HintMeaning] = &[
    HintMeaning {
        resource: EventResource::WildCard,
        actions: ActionType::ADD,
        queue: "the node has the required labels",
        skip: "the node lacks the required labels",
    },
    HintMeaning {
        resource: EventResource::WildCard,
        actions: ActionType::ALL.without(ActionType::UPDATE_NODE_TAINT),
        queue: "the node has the required labels",
        skip: "the node lacks the required labels, or already had them",
    },
];

impl ExplainPlugin for NodeAffinity {
    fn about(&self) -> About {
        About {
            text: "Rejects nodes that do not match the pod's nodeSelector and required node affinity. \
                   Scores a node by the weights of the preferred terms that it matches.",
            see: "Scheduling, Preemption and Eviction / Assigning Pods to Nodes (Node affinity)",
            abbreviation: Some("NodeAff"),
            skips_filter_if: Some(
                "the pod has no nodeSelector or required node affinity, and the profile adds none",
            ),
            skips_score_if: Some("neither the pod nor the profile has a preferred node affinity"),
            hints: HINTS,
            ..About::default()
        }
    }

    fn describe_state(&self, data: &dyn Any, context: &StateContext<'_>) -> Option<StateDescription> {
        // Both entries are parsed forms of the pod's spec.
        if data.is::<PreFilterState>() {
            return Some(describe_required(context.pod));
        }
        data.is::<PreScoreState>().then(|| describe_preferred(context.pod))
    }

    fn filter_evidence<'a>(&self, context: &ExplainContext<'a>) -> FilterEvidence<'a> {
        let Some(node) = context.node.node() else { return FilterEvidence::default() };
        let pod = &context.pod.pod;
        let PreFilterState { required, entries } = match context.state.read() {
            Some(state) => state,
            None => &PreFilterState::of(pod),
        };
        let has_matching_term = required.affinity().is_some_and(|it| it.matches(node));
        let entries = entries.get_or_init(|| NodeRequirement::of_pod(pod).map(Arc::new).collect());
        let deciding = entries.iter().filter(|it| it.term.is_none() || !has_matching_term);
        let requirements = deciding.filter(|it| !it.is_met_by(node)).cloned().collect();
        FilterEvidence { requirements, ..FilterEvidence::default() }
    }

    fn explain_filter(
        &self,
        context: &ExplainContext<'_>,
        rejection: Option<&Status>,
    ) -> Option<PluginExplanation> {
        match rejection {
            Some(status) if status.reasons().contains(&REASON_ENFORCED) => None,
            Some(_) => {
                rejected(context.pod, context.node.node()?, &self.filter_evidence(context).requirements)
            }
            None => Some(PluginExplanation::new(passed(context.pod, context.node))),
        }
    }

    fn score_terms(&self, context: &ExplainContext<'_>) -> Vec<ScoreTerm> {
        let preferred = affinity_of(&context.pod.pod).into_iter().flat_map(|affinity| &affinity.preferred);
        let own = preferred.enumerate().map(|(position, term)| {
            let description = format!("preference for {}", describe_term(&term.preference));
            ScoreTerm::new(ScoreOrigin::Pod(PodTerm::NodeAffinity(position)), description)
        });

        let added = self
            .added
            .added_preferred
            .is_some()
            .then(|| ScoreTerm::new(ScoreOrigin::Profile, "addedAffinity"));
        own.chain(added).collect()
    }

    fn explain_score(&self, context: &ExplainContext<'_>, raw: i64) -> Vec<String> {
        calculation(context, preferred_terms, raw)
    }
}

const EMPTY_TERM: &str = "an empty term matches no node";

/// Describes the node's actual label or field value for a requirement that the node does not meet.
fn found(unmet: &NodeRequirement, node: &Node) -> String {
    let key = &unmet.declared.key;
    match (unmet.source, node.label(key)) {
        _ if !unmet.is_valid() => format!("the requirement on {key} is invalid, and matches no node"),
        (SelectorSource::Field, _) => format!("the node has metadata.name={}", node.name()),
        (_, None) => format!("the node has no label {key}"),
        (_, Some("")) => format!("the node's label {key} is empty"),
        (_, Some(value)) => format!("the node has {key}={value}"),
    }
}

/// States why a term does not match the node, or returns `None` if it does.
fn mismatch(term: &NodeSelectorTerm, node: &Node) -> Option<String> {
    if *term == NodeSelectorTerm::default() {
        return Some(EMPTY_TERM.to_owned());
    }
    NodeRequirement::of_term(0, term).find(|it| !it.is_met_by(node)).map(|it| found(&it, node))
}

fn rejected(pod: &PodInfo, node: &Node, unmet: &[Arc<NodeRequirement>]) -> Option<PluginExplanation> {
    const HINT: &str = "Preemption cannot help: label the node, or change the pod's rule.";

    if let Some(entry) = unmet.iter().find(|it| it.source == SelectorSource::NodeSelector) {
        let key = &entry.declared.key;
        let value = entry.declared.values.concat();
        let sentence = format!("The node selector requires {key}={value}; {}.", found(entry, node));
        return Some(PluginExplanation::new(sentence).with_hint(HINT));
    }

    let terms = required_terms(&pod.pod);
    let sentence = match (terms.len(), unmet.first()) {
        (0, _) => return None,
        (1, None) => format!("The required term is empty; {EMPTY_TERM}."),
        (1, Some(it)) => format!("The required term is {}; {}.", describe(&it.declared), found(it, node)),
        (n, _) => format!("None of the {n} required terms matches."),
    };
    let lines = (1..).zip(terms).filter_map(|(number, term)| {
        Some(format!("term {number}: {} - {}", describe_term(term), mismatch(term, node)?))
    });
    Some(PluginExplanation::new(sentence).with_arithmetic(lines.collect()).with_hint(HINT))
}

fn passed(pod: &PodInfo, node: &NodeInfo) -> String {
    let Some(node) = node.node() else { return String::from("The required node affinity matches.") };
    let matching = required_terms(&pod.pod).iter().find(|term| mismatch(term, node).is_none());
    let selector: Vec<String> =
        pod.pod.spec.node_selector.iter().map(|(key, value)| format!("{key}={value}")).collect();
    match (matching, selector.is_empty()) {
        (Some(term), true) => format!("The node meets {}.", describe_term(term)),
        (Some(term), false) => {
            format!("The node meets {} and has {}.", describe_term(term), listed(&selector, 4))
        }
        (None, false) => format!("The node has {}, as the node selector requires.", listed(&selector, 4)),
        (None, true) => String::from("The node matches what the profile requires."),
    }
}

fn preferred_terms(context: &ExplainContext<'_>, lines: &mut Vec<String>) -> i64 {
    let affinity =
        context.pod.pod.spec.affinity.as_ref().and_then(|affinity| affinity.node_affinity.as_ref());
    let mut value = 0;
    for preferred in affinity.map_or(&[][..], |affinity| &affinity.preferred) {
        let mismatch = context.node.node().and_then(|node| mismatch(&preferred.preference, node));
        if mismatch.is_none() {
            value += i64::from(preferred.weight);
        }
        let term = describe_term(&preferred.preference);
        lines.push(match &mismatch {
            None => format!("{term}: {}", preferred.weight),
            Some(mismatch) => format!("{term}: 0, {mismatch}"),
        });
    }
    value
}

fn describe_required(pod: &PodInfo) -> StateDescription {
    let labels = pod.pod.spec.node_selector.iter().map(|(key, value)| format!("{key}={value}"));
    let terms: Vec<String> = required_terms(&pod.pod).iter().map(describe_term).collect();
    let any_term = (!terms.is_empty()).then(|| terms.join(" or "));
    let short = summary(labels.clone().chain(any_term), "only the profile's addedAffinity");
    let mut description = StateDescription::new("PreFilterNodeAffinity", short);
    description.list("labelSelector", "", labels, |rows, label| rows.field(label, ""));
    description
        .list("nodeSelector", "", (1..).zip(terms), |rows, (i, term)| rows.field(format!("term {i}"), term));
    description
}

fn describe_preferred(pod: &PodInfo) -> StateDescription {
    let affinity = pod.pod.spec.affinity.as_ref().and_then(|affinity| affinity.node_affinity.as_ref());
    let terms = affinity.map_or(&[][..], |affinity| &affinity.preferred);
    let mut description =
        StateDescription::new("PreScoreNodeAffinity", counted(terms.len(), "preferred term"));
    description.list("preferredNodeAffinity", "", terms, |rows, term| {
        rows.count(describe_term(&term.preference), i64::from(term.weight), "");
    });
    description
}
