//! The description of NodeAffinity, and the explanations of its results.

use std::any::Any;

use super::{NodeAffinity, PreFilterState, PreScoreState};
use crate::framework::{
    About, ActionType, EventResource, ExplainContext, ExplainPlugin, HintMeaning, NodeInfo,
    PluginExplanation, PodInfo, StateContext, StateDescription, Status,
};
use crate::plugins::helper::evidence::calculation;
use crate::plugins::helper::selectors::{Mismatch, describe_term, first_mismatch, required_terms};
use crate::plugins::helper::text::{counted, listed, summary};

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
            skips_filter_if: Some("the pod has no node affinity and the profile adds none"),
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

    fn explain_filter(
        &self,
        context: &ExplainContext<'_>,
        rejection: Option<&Status>,
    ) -> Option<PluginExplanation> {
        match rejection {
            Some(_) => rejected(context.pod, context.node),
            None => Some(PluginExplanation::new(passed(context.pod, context.node))),
        }
    }

    fn explain_score(&self, context: &ExplainContext<'_>, raw: i64) -> Vec<String> {
        calculation(context, preferred_terms, raw)
    }
}

fn rejected(pod: &PodInfo, node: &NodeInfo) -> Option<PluginExplanation> {
    const HINT: &str = "Preemption cannot help: label the node, or change the pod's rule.";
    let node = node.node()?;
    for (key, required) in &pod.pod.spec.node_selector {
        let found = match node.label(key) {
            Some(value) if value == required.as_ref() => continue,
            Some(value) => format!("the node has {key}={value}"),
            None => format!("the node has no label {key}"),
        };
        let sentence = format!("The node selector requires {key}={required}; {found}.");
        return Some(PluginExplanation::new(sentence).with_hint(HINT));
    }
    let terms = required_terms(&pod.pod);
    let mismatches: Vec<Mismatch> = terms.iter().filter_map(|term| first_mismatch(term, node)).collect();
    if mismatches.len() < terms.len() || terms.is_empty() {
        // The pod's own terms match, so the profile's added affinity caused the rejection.
        return None;
    }
    let sentence = match mismatches.as_slice() {
        [only] => format!("The required term is {}; {}.", only.requirement, only.found),
        several => format!("None of the {} required terms matches.", several.len()),
    };
    let lines = terms
        .iter()
        .zip(&mismatches)
        .enumerate()
        .map(|(i, (term, missing))| format!("term {}: {} - {}", i + 1, describe_term(term), missing.found))
        .collect();
    Some(PluginExplanation::new(sentence).with_arithmetic(lines).with_hint(HINT))
}

fn passed(pod: &PodInfo, node: &NodeInfo) -> String {
    let Some(node) = node.node() else { return String::from("The required node affinity matches.") };
    let matching = required_terms(&pod.pod).iter().find(|term| first_mismatch(term, node).is_none());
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
        let mismatch = context.node.node().and_then(|node| first_mismatch(&preferred.preference, node));
        if mismatch.is_none() {
            value += i64::from(preferred.weight);
        }
        let term = describe_term(&preferred.preference);
        lines.push(match &mismatch {
            None => format!("{term}: {}", preferred.weight),
            Some(mismatch) => format!("{term}: 0, {}", mismatch.found),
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
