//! The description of TaintToleration, and the explanations of its results.

use std::any::Any;

use schedscope_api::objects::{Node, Taint, TaintEffect};

use super::{PreScoreState, TaintToleration};
use crate::framework::{
    About, ActionType, EventResource, ExplainContext, ExplainPlugin, HintMeaning, NodeInfo,
    PluginExplanation, PodInfo, StateContext, StateDescription, Status,
};
use crate::plugins::helper::evidence::calculation;
use crate::plugins::helper::selectors::{describe_toleration, tolerates};
use crate::plugins::helper::taints::blocks_scheduling;
use crate::plugins::helper::text::summary;

const HINTS: &[HintMeaning] = &[
    HintMeaning {
        resource: EventResource::Node,
        actions: ActionType::ADD,
        queue: "the pod tolerates the taints of the node",
        skip: "the node has an untolerated taint",
    },
    HintMeaning {
        resource: EventResource::Node,
        actions: ActionType::ALL,
        queue: "the node no longer has an untolerated taint",
        skip: "the node still has an untolerated taint, or had none",
    },
    HintMeaning {
        resource: EventResource::WildCard,
        actions: ActionType::ALL,
        queue: "it is the pod itself",
        skip: "it is another pod",
    },
];

impl ExplainPlugin for TaintToleration {
    fn about(&self) -> About {
        About {
            text: "Rejects nodes with a NoSchedule or NoExecute taint that the pod does not tolerate. \
                   Prefers nodes with fewer untolerated PreferNoSchedule taints.",
            see: "Scheduling, Preemption and Eviction / Taints and Tolerations; KEP-5471 (operators Lt \
                   and Gt)",
            abbreviation: Some("Taint"),
            requeued_by: Some("a node without the taint, a new toleration"),
            hints: HINTS,
            ..About::default()
        }
    }

    fn describe_state(&self, data: &dyn Any, _: &StateContext<'_>) -> Option<StateDescription> {
        let PreScoreState { prefer_no_schedule } = data.downcast_ref()?;
        let tolerations = prefer_no_schedule.iter().map(describe_toleration);
        let short = summary(tolerations.clone(), "no toleration for PreferNoSchedule");
        let mut description = StateDescription::new("PreScoreTaintToleration", short);
        description.list("tolerationsPreferNoSchedule", "", tolerations, |rows, it| rows.field(it, ""));
        Some(description)
    }

    fn explain_filter(
        &self,
        context: &ExplainContext<'_>,
        rejection: Option<&Status>,
    ) -> Option<PluginExplanation> {
        match rejection {
            Some(_) => rejected(context.pod, context.node),
            None => Some(passed(context.pod, context.node)),
        }
    }

    fn explain_score(&self, context: &ExplainContext<'_>, raw: i64) -> Vec<String> {
        calculation(context, intolerable_taints, raw)
    }
}

fn hard_taints(node: &Node) -> impl Iterator<Item = &Taint> {
    node.spec.taints.iter().filter(|taint| blocks_scheduling(taint))
}

fn rejected(pod: &PodInfo, node: &NodeInfo) -> Option<PluginExplanation> {
    let tolerations = &pod.pod.spec.tolerations;
    let node = node.node()?;
    let taint = hard_taints(node).find(|taint| !tolerations.iter().any(|t| tolerates(t, taint)))?;
    let cause = match tolerations.len() {
        0 => String::from("the pod has no toleration"),
        1 => String::from("the pod's only toleration does not match it"),
        n => format!("none of the pod's {n} tolerations matches it"),
    };
    let compared = hard_taints(node).flat_map(|taint| taint_lines(taint, pod)).collect();
    let explanation = PluginExplanation::new(format!("Taint {taint} is not tolerated: {cause}."))
        .with_arithmetic(compared)
        .with_hint("Preemption cannot help: the pod needs a toleration, or the taint must be removed.");
    Some(explanation)
}

fn taint_lines(taint: &Taint, pod: &PodInfo) -> Vec<String> {
    let tolerations = &pod.pod.spec.tolerations;
    if let Some(by) = tolerations.iter().find(|toleration| tolerates(toleration, taint)) {
        return vec![format!("{taint}: tolerated by {}", describe_toleration(by))];
    }
    if tolerations.is_empty() {
        return vec![format!("{taint}: no tolerations")];
    }
    tolerations
        .iter()
        .map(|toleration| format!("{taint}: not tolerated by {}", describe_toleration(toleration)))
        .collect()
}

fn passed(pod: &PodInfo, node: &NodeInfo) -> PluginExplanation {
    let taints: Vec<&Taint> = node.node().map(|node| hard_taints(node).collect()).unwrap_or_default();
    let sentence = match taints.as_slice() {
        [] => String::from("The node has no NoSchedule or NoExecute taint."),
        [taint] => format!("Taint {taint} is tolerated."),
        several => format!("All {} taints are tolerated.", several.len()),
    };
    let compared = taints.iter().flat_map(|taint| taint_lines(taint, pod)).collect();
    PluginExplanation::new(sentence).with_arithmetic(compared)
}

fn intolerable_taints(context: &ExplainContext<'_>, lines: &mut Vec<String>) -> i64 {
    let tolerations = &context.pod.pod.spec.tolerations;
    let taints = context.node.node().map_or(&[][..], |node| &node.spec.taints);
    let soft = taints.iter().filter(|taint| taint.effect == TaintEffect::PreferNoSchedule);
    let mut value = 0;
    for taint in soft {
        let is_tolerated = tolerations.iter().any(|toleration| tolerates(toleration, taint));
        if !is_tolerated {
            value += 1;
        }
        let result = if is_tolerated { "tolerated" } else { "not tolerated: counts 1" };
        lines.push(format!("{taint} is {result}"));
    }
    value
}
