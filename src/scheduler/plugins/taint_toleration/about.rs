//! The description of TaintToleration, and the explanations of its results.

use std::any::Any;

use schedscope_api::objects::{Taint, TaintEffect, Toleration};

use super::{PreScoreState, TaintToleration};
use crate::framework::wording::selectors::describe_toleration;
use crate::framework::wording::text::summary;
use crate::framework::{
    About, ActionType, EventResource, ExplainContext, ExplainPlugin, FilterEvidence, HintMeaning, NodeInfo,
    PluginExplanation, PodInfo, ScoreOrigin, ScoreTerm, StateContext, StateDescription, Status,
};
use crate::plugins::helper::taints::{blocks_scheduling, tolerates, untolerated};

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

    fn filter_evidence<'a>(&self, context: &ExplainContext<'a>) -> FilterEvidence<'a> {
        let tolerations = &context.pod.pod.spec.tolerations;
        let taints = untolerated(taints_of(context.node), tolerations, self.comparison_operators);
        FilterEvidence { taints: taints.collect(), ..FilterEvidence::default() }
    }

    fn explain_filter(
        &self,
        context: &ExplainContext<'_>,
        rejection: Option<&Status>,
    ) -> Option<PluginExplanation> {
        let taints: Vec<&Taint> = taints_of(context.node).iter().filter(|it| blocks_scheduling(it)).collect();
        let explanation = match rejection {
            Some(_) => rejected(context.pod, self.filter_evidence(context).taints.first()?),
            None => passed(&taints),
        };
        let compared = taints.iter().flat_map(|taint| taint_lines(*self, taint, context.pod));
        Some(explanation.with_arithmetic(compared.collect()))
    }

    fn score_terms(&self, _: &ExplainContext<'_>) -> Vec<ScoreTerm> {
        vec![ScoreTerm::new(ScoreOrigin::Default, "avoidance of PreferNoSchedule taints")]
    }

    fn explain_score(&self, context: &ExplainContext<'_>, _: i64) -> Vec<String> {
        let soft = taints_of(context.node).iter().filter(|it| it.effect == TaintEffect::PreferNoSchedule);
        let line = |taint| match toleration_for(*self, taint, context.pod) {
            Some(_) => format!("{taint} is tolerated"),
            None => format!("{taint} is not tolerated: counts 1"),
        };
        soft.map(line).collect()
    }
}

fn toleration_for<'p>(plugin: TaintToleration, taint: &Taint, pod: &'p PodInfo) -> Option<&'p Toleration> {
    let Taint { key, value, effect } = taint;
    pod.pod.spec.tolerations.iter().find(|it| tolerates(it, key, value, effect, plugin.comparison_operators))
}

fn taint_lines(plugin: TaintToleration, taint: &Taint, pod: &PodInfo) -> Vec<String> {
    let tolerations = &pod.pod.spec.tolerations;
    if let Some(by) = toleration_for(plugin, taint, pod) {
        return vec![format!("{taint}: tolerated by {}", describe_toleration(by))];
    }
    if tolerations.is_empty() {
        return vec![format!("{taint}: no tolerations")];
    }
    tolerations.iter().map(|it| format!("{taint}: not tolerated by {}", describe_toleration(it))).collect()
}

fn taints_of(node: &NodeInfo) -> &[Taint] {
    node.node().map_or(&[], |node| &node.spec.taints)
}

fn rejected(pod: &PodInfo, taint: &Taint) -> PluginExplanation {
    let cause = match pod.pod.spec.tolerations.len() {
        0 => String::from("the pod has no toleration"),
        1 => String::from("the pod's only toleration does not match it"),
        n => format!("none of the pod's {n} tolerations matches it"),
    };
    PluginExplanation::new(format!("Taint {taint} is not tolerated: {cause}."))
        .with_hint("Preemption cannot help: the pod needs a toleration, or the taint must be removed.")
}

fn passed(taints: &[&Taint]) -> PluginExplanation {
    PluginExplanation::new(match taints {
        [] => String::from("The node has no NoSchedule or NoExecute taint."),
        [taint] => format!("Taint {taint} is tolerated."),
        several => format!("All {} taints are tolerated.", several.len()),
    })
}
