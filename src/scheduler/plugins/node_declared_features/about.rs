//! The description of NodeDeclaredFeatures, and the explanations of its results.

use std::any::Any;

use super::{NodeDeclaredFeatures, PreFilterState, explain_features};
use crate::framework::{
    About, ActionType, EventResource, ExplainContext, ExplainPlugin, HintMeaning, PluginExplanation,
    StateContext, StateDescription, Status,
};

const HINTS: &[HintMeaning] = &[HintMeaning {
    resource: EventResource::WildCard,
    actions: ActionType::ALL,
    queue: "the declared or required features changed",
    skip: "the declared and required features are unchanged",
}];

impl ExplainPlugin for NodeDeclaredFeatures {
    fn about(&self) -> About {
        About {
            text: "Rejects nodes whose status.declaredFeatures lacks a feature that the pod requires. This \
                   keeps pods off kubelets that are too old to run them.",
            see: "Architecture / Nodes (Node declared features); KEP-5328",
            abbreviation: Some("Feat"),
            requeued_by: Some("a new node, a newly declared feature, fewer required features"),
            hints: HINTS,
            ..About::default()
        }
    }

    fn describe_state(&self, data: &dyn Any, _: &StateContext<'_>) -> Option<StateDescription> {
        let PreFilterState { needed } = data.downcast_ref()?;
        let mut description = StateDescription::new("PreFilterNodeDeclaredFeatures", needed.to_string());
        description.list("reqs", "", needed.names(), |rows, feature| rows.field(feature, ""));
        Some(description)
    }

    fn explain_filter(&self, context: &ExplainContext<'_>, _: Option<&Status>) -> Option<PluginExplanation> {
        features(context).map(PluginExplanation::from_arithmetic)
    }
}

/// Lists the required features, and whether the node declares them.
fn features(context: &ExplainContext<'_>) -> Option<Vec<String>> {
    let features = explain_features(context.state, context.node)?;
    let lines = features.into_iter().map(|(feature, is_declared)| {
        format!("{feature}: needed, {}", if is_declared { "declared" } else { "not declared by the node" })
    });
    Some(lines.collect())
}
