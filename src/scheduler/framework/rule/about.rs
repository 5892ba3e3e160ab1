//! Explains a rule and its results.

use schedscope_cel::Scalar;

use super::{RulePlugin, node_variables};
use crate::config::RulePoint;
use crate::framework::explain::{About, ExplainContext, ExplainPlugin, PluginExplanation};
use crate::framework::status::Status;

impl ExplainPlugin for RulePlugin {
    fn about(&self) -> About {
        let text = match self.point {
            RulePoint::Filter => {
                "A rule: rejects the nodes for which its CEL expression is false. Preemption can help only if the \
                 expression reads node.pods or node.requested."
            }
            RulePoint::Score => {
                "A rule: scores each node with the value of its CEL expression. It has no NormalizeScore, so a \
                 value outside 0 to 100 ends the cycle with an Error."
            }
            _ => {
                "A rule: returns the status that its CEL expression names. If that is false, it rejects the pod."
            }
        };
        About {
            text,
            see: "docs/reference/rules.md",
            requeued_by: Some("any cluster event"),
            ..About::default()
        }
    }

    fn explain_filter(
        &self,
        context: &ExplainContext<'_>,
        rejection: Option<&Status>,
    ) -> Option<PluginExplanation> {
        let variables = node_variables(context.state, context.pod, context.node);
        let result = self.expression.evaluate(variables.values()).ok()?;
        let (value, passes) = match &result {
            Scalar::Bool(value) => (value.to_string(), *value),
            Scalar::String(text) => {
                (format!("'{text}'"), self.status_on_node(&result, context.node).is_success())
            }
            Scalar::Int(_) | Scalar::Other(_) => return None,
        };

        // With nominated pods, only one of the two passes may account for the result.
        let is_cause = passes == rejection.is_none() && !rejection.is_some_and(Status::is_error);
        is_cause.then(|| PluginExplanation::new(format!("The rule {} is {value}.", self.text)))
    }

    fn explain_score(&self, _: &ExplainContext<'_>, raw: i64) -> Vec<String> {
        vec![format!("{} = {raw}", self.text)]
    }
}
