//! The plugin that evaluates a [`Rule`].
//!
//! It declares neither a signature, nor events, nor which pods it reads. So the framework assumes the worst: pods are
//! not batched, every event requeues a rejected pod, and a dry run evaluates the rule after every change.

mod variables;

use schedscope_cel::{Expression, ResultType, RuntimeError};

use super::cycle_state::CycleState;
use super::explain::{About, ExplainContext, ExplainPlugin, PluginExplanation};
use super::handle::Handle;
use super::node_info::NodeInfo;
use super::plugin::{FilterPlugin, Plugin, ScorePlugin};
use super::pod_info::PodInfo;
use super::static_name::static_name;
use super::status::{Code, Status};
use crate::config::{Rule, RuleError, RulePoint};
use variables::{DECLARATIONS, Variables};

/// A compiled rule.
#[derive(Debug)]
pub struct RulePlugin {
    name: &'static str,
    point: RulePoint,
    /// The expression on one line.
    text: String,
    expression: Expression,
}

impl RulePlugin {
    /// Compiles a rule.
    ///
    /// # Errors
    /// Returns an error if the name or the expression is invalid.
    pub fn new(rule: &Rule) -> Result<Self, RuleError> {
        Rule::check_name(&rule.name)?;
        let result = match rule.point {
            RulePoint::Filter => ResultType::Bool,
            RulePoint::Score => ResultType::Int,
        };
        let expression = Expression::compile(&rule.expression, &DECLARATIONS, result)?;
        let text = schedscope_cel::without_comments(&rule.expression);
        let name = static_name(&rule.name).ok_or(RuleError::TooManyNames)?;
        Ok(Self { name, point: rule.point, text, expression })
    }

    /// Returns the fields that a rule can read below a path such as `["node", "spec"]`, or its variables for none.
    pub fn fields(path: &[&str]) -> Vec<&'static str> {
        DECLARATIONS.names_after(path)
    }
}

fn failure(node: &NodeInfo, error: &RuntimeError) -> Status {
    Status::error(format!("node {}: {error}", node.name()))
}

impl Plugin for RulePlugin {
    fn name(&self) -> &'static str {
        self.name
    }
    fn as_filter(&self) -> Option<&dyn FilterPlugin> {
        if self.point == RulePoint::Filter { Some(self) } else { None }
    }
    fn as_score(&self) -> Option<&dyn ScorePlugin> {
        if self.point == RulePoint::Score { Some(self) } else { None }
    }
    fn as_explain(&self) -> Option<&dyn ExplainPlugin> {
        Some(self)
    }
}

impl FilterPlugin for RulePlugin {
    fn filter(&self, _: &Handle<'_>, _: &CycleState, pod: &PodInfo, node: &NodeInfo) -> Status {
        let variables = Variables::new(pod, node);
        match self.expression.to_bool(variables.values()) {
            Ok(true) => Status::SUCCESS,
            Ok(false) => {
                // Preemption cannot change a result that did not depend on the node's pods.
                let code = match variables.were_pods_read() {
                    true => Code::Unschedulable,
                    false => Code::UnschedulableAndUnresolvable,
                };
                Status::new(code, format!("node(s) didn't satisfy rule {}", self.name))
            }
            Err(error) => failure(node, &error),
        }
    }
}

impl ScorePlugin for RulePlugin {
    fn score(&self, _: &Handle<'_>, _: &CycleState, pod: &PodInfo, node: &NodeInfo) -> Result<i64, Status> {
        self.expression.to_int(Variables::new(pod, node).values()).map_err(|error| failure(node, &error))
    }
}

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
        // With nominated pods, only one of the two passes may account for the result.
        let value = self.expression.to_bool(Variables::new(context.pod, context.node).values()).ok()?;
        let is_cause = value == rejection.is_none() && !rejection.is_some_and(Status::is_error);
        is_cause.then(|| PluginExplanation::new(format!("The rule {} is {value}.", self.text)))
    }

    fn explain_score(&self, _: &ExplainContext<'_>, raw: i64) -> Vec<String> {
        vec![format!("{} = {raw}", self.text)]
    }
}
