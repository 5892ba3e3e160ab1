//! The plugin that evaluates a [`Rule`].
//!
//! It declares neither a signature, nor events, nor which pods it reads. So the framework assumes the worst: pods are
//! not batched, every event requeues a rejected pod, and a dry run evaluates the rule after every change.

mod about;
mod calls;
mod pre_bind;
mod response;
mod variables;

use std::fmt::Display;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{Duration, Str};
use schedscope_cel::{Expression, ResultType, Scalar};

use super::cycle_state::CycleState;
use super::diagnosis::NodeToStatus;
use super::explain::ExplainPlugin;
use super::handle::Handle;
use super::node_info::NodeInfo;
use super::node_list::NodeList;
use super::plugin::{
    BindAction, BindPlugin, FilterPlugin, PermitPlugin, Plugin, PostFilterPlugin, PostFilterResult,
    PreBindPlugin, PreEnqueuePlugin, PreFilterPlugin, PreFilterResult, PreScorePlugin, ReservePlugin,
    SavePlugin, ScorePlugin,
};
use super::plugin_state::PluginStates;
use super::pod_info::PodInfo;
use super::pod_resources::RequestOptions;
use super::static_name::static_name;
use super::status::{Code, Status};
use crate::config::{ExtensionPoint, Rule, RuleError, RulePoint};
use calls::RuleCalls;
use response::Response;
use variables::{Variables, declarations};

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
    /// Returns an error if the name or the expression is invalid, or the expression has a status that is.
    pub fn new(rule: &Rule) -> Result<Self, RuleError> {
        Rule::check_name(&rule.name)?;

        // At Filter and Score, a string that names no status is rather a label or a quantity that lacks a comparison.
        let statuses = schedscope_cel::result_literals(&rule.expression);
        let mut results = vec![result_type(rule.point)];
        if !statuses.is_empty() || !is_per_node(rule.point) {
            results.push(ResultType::String);
        }
        let expression = Expression::compile(&rule.expression, declarations(rule.point), &results)?;
        for status in statuses {
            Response::parse(&status, &rule.name, rule.point)?;
        }

        let text = schedscope_cel::without_comments(&rule.expression);
        let name = static_name(&rule.name).ok_or(RuleError::TooManyNames)?;
        Ok(Self { name, point: rule.point, text, expression })
    }

    /// Returns the fields that a rule can read below a path such as `["node", "spec"]`, or its variables for none.
    pub fn fields(point: RulePoint, path: &[&str]) -> Vec<&'static str> {
        declarations(point).names_after(path)
    }

    /// Calls a rule that the framework calls once for a pod.
    fn call(&self, handle: &Handle<'_>, pod: &PodInfo, node: Option<&NodeInfo>) -> Response {
        let count = |calls: &mut RuleCalls| calls.count(self.name, &pod.pod, handle.objects);
        let variables = Variables::new(pod, node, handle.change_state(count).unwrap_or_default());

        let response = match self.expression.evaluate(variables.values()) {
            Ok(Scalar::Bool(true)) if self.point == RulePoint::Bind => Ok(Status::skip().into()),
            Ok(Scalar::Bool(true)) => Ok(Status::SUCCESS.into()),
            Ok(Scalar::Bool(false)) => Ok(self.rejection(Code::Unschedulable).into()),
            Ok(Scalar::String(text)) => Response::parse(&text, self.name, self.point).map_err(Status::error),
            Ok(other) => Err(Status::error(other.mismatch(ResultType::Bool))),
            Err(error) => Err(Status::error(error)),
        };
        response.unwrap_or_else(Response::from)
    }

    fn call_in_binding_cycle(&self, handle: &Handle<'_>, pod: &PodInfo, node_name: &Str) -> Response {
        let node = handle.objects.node(node_name).map(|node| NodeInfo::with_node(Arc::clone(node)));
        self.call(handle, pod, node.as_ref())
    }

    fn call_on_snapshot(&self, handle: &Handle<'_>, pod: &PodInfo, node_name: &Str) -> Response {
        self.call(handle, pod, handle.snapshot.get(node_name).map(AsRef::as_ref))
    }

    fn rejection(&self, code: Code) -> Status {
        response::status(code, "", self.name, self.point)
    }

    /// Converts a result of Filter or Score that does not have the usual type.
    fn status_on_node(&self, result: &Scalar, node: &NodeInfo) -> Status {
        if let Scalar::String(text) = result
            && let Ok(response) = Response::parse(text, self.name, self.point)
        {
            return response.status;
        }
        failure(node, result.mismatch(result_type(self.point)))
    }

    /// Returns the plugin if it is enabled at this extension point.
    fn at(&self, point: ExtensionPoint) -> Option<&Self> {
        (self.point.extension_point() == point).then_some(self)
    }
}

const fn result_type(point: RulePoint) -> ResultType {
    if matches!(point, RulePoint::Score) { ResultType::Int } else { ResultType::Bool }
}

const fn is_per_node(point: RulePoint) -> bool {
    matches!(point, RulePoint::Filter | RulePoint::Score)
}

/// Returns the variables of Filter or Score. How often these run depends on the search and on dry runs, so `calls`
/// counts the attempts instead.
fn node_variables(state: &CycleState, pod: &PodInfo, node: &NodeInfo) -> Variables {
    Variables::new(pod, Some(node), state.n_earlier_attempts)
}

fn failure(node: &NodeInfo, error: impl Display) -> Status {
    Status::error(format!("node {}: {error}", node.name()))
}

impl Plugin for RulePlugin {
    fn name(&self) -> &'static str {
        self.name
    }
    fn add_states(&self, states: &mut PluginStates) {
        if !is_per_node(self.point) {
            states.add(RuleCalls::default());
        }
    }
    fn as_pre_enqueue(&self) -> Option<&dyn PreEnqueuePlugin> {
        Some(self.at(ExtensionPoint::PreEnqueue)?)
    }
    fn as_pre_filter(&self) -> Option<&dyn PreFilterPlugin> {
        Some(self.at(ExtensionPoint::PreFilter)?)
    }
    fn as_filter(&self) -> Option<&dyn FilterPlugin> {
        Some(self.at(ExtensionPoint::Filter)?)
    }
    fn as_post_filter(&self) -> Option<&dyn PostFilterPlugin> {
        Some(self.at(ExtensionPoint::PostFilter)?)
    }
    fn as_pre_score(&self) -> Option<&dyn PreScorePlugin> {
        Some(self.at(ExtensionPoint::PreScore)?)
    }
    fn as_score(&self) -> Option<&dyn ScorePlugin> {
        Some(self.at(ExtensionPoint::Score)?)
    }
    fn as_reserve(&self) -> Option<&dyn ReservePlugin> {
        Some(self.at(ExtensionPoint::Reserve)?)
    }
    fn as_permit(&self) -> Option<&dyn PermitPlugin> {
        Some(self.at(ExtensionPoint::Permit)?)
    }
    fn as_pre_bind(&self) -> Option<&dyn PreBindPlugin> {
        Some(self.at(ExtensionPoint::PreBind)?)
    }
    fn as_bind(&self) -> Option<&dyn BindPlugin> {
        Some(self.at(ExtensionPoint::Bind)?)
    }
    fn as_save(&self) -> Option<&dyn SavePlugin> {
        Some(self.at(ExtensionPoint::PreBind)?)
    }
    fn as_explain(&self) -> Option<&dyn ExplainPlugin> {
        Some(self)
    }
}

impl PreEnqueuePlugin for RulePlugin {
    fn pre_enqueue(&self, handle: &Handle<'_>, pod: &Arc<Pod>) -> Status {
        let options = RequestOptions::from_gates(&handle.framework.gates);
        self.call(handle, &PodInfo::with_options(Arc::clone(pod), options), None).status
    }
}

impl PreFilterPlugin for RulePlugin {
    fn pre_filter(
        &self,
        handle: &Handle<'_>,
        _: &mut CycleState,
        pod: &PodInfo,
        _: &[Arc<NodeInfo>],
    ) -> (Option<PreFilterResult>, Status) {
        (None, self.call(handle, pod, None).status)
    }
}

impl FilterPlugin for RulePlugin {
    fn filter(&self, _: &Handle<'_>, state: &CycleState, pod: &PodInfo, node: &NodeInfo) -> Status {
        let variables = node_variables(state, pod, node);
        match self.expression.evaluate(variables.values()) {
            Ok(Scalar::Bool(true)) => Status::SUCCESS,
            Ok(Scalar::Bool(false)) if variables.were_pods_read() => self.rejection(Code::Unschedulable),
            // Preemption cannot change a result that did not depend on the node's pods.
            Ok(Scalar::Bool(false)) => self.rejection(Code::UnschedulableAndUnresolvable),
            Ok(other) => self.status_on_node(&other, node),
            Err(error) => failure(node, error),
        }
    }
}

impl PostFilterPlugin for RulePlugin {
    fn post_filter(
        &self,
        handle: &Handle<'_>,
        _: &mut CycleState,
        pod: &PodInfo,
        _: &NodeToStatus,
    ) -> (Option<PostFilterResult>, Status) {
        (None, self.call(handle, pod, None).status)
    }
}

impl PreScorePlugin for RulePlugin {
    fn pre_score(&self, handle: &Handle<'_>, _: &mut CycleState, pod: &PodInfo, _: NodeList<'_>) -> Status {
        self.call(handle, pod, None).status
    }
}

impl ScorePlugin for RulePlugin {
    fn score(
        &self,
        _: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        node: &NodeInfo,
    ) -> Result<i64, Status> {
        let status = match self.expression.evaluate(node_variables(state, pod, node).values()) {
            Ok(Scalar::Int(score)) => return Ok(score),
            Ok(other) => self.status_on_node(&other, node),
            Err(error) => failure(node, error),
        };
        if status.is_success() { Ok(0) } else { Err(status) }
    }
}

impl ReservePlugin for RulePlugin {
    fn reserve(&self, handle: &Handle<'_>, _: &mut CycleState, pod: &PodInfo, node_name: &Str) -> Status {
        self.call_on_snapshot(handle, pod, node_name).status
    }

    fn unreserve(&self, _: &Handle<'_>, _: &mut CycleState, _: &PodInfo, _: &Str) {}
}

impl PermitPlugin for RulePlugin {
    fn permit(
        &self,
        handle: &Handle<'_>,
        _: &mut CycleState,
        pod: &PodInfo,
        node_name: &Str,
    ) -> (Status, Duration) {
        let Response { status, duration } = self.call_on_snapshot(handle, pod, node_name);
        // The framework lowers the timeout to its maximum.
        (status, duration.unwrap_or(Duration::MAX))
    }
}

impl BindPlugin for RulePlugin {
    fn bind(&self, handle: &Handle<'_>, _: &mut CycleState, pod: &PodInfo, node_name: &Str) -> BindAction {
        let status = self.call_in_binding_cycle(handle, pod, node_name).status;
        if status.is_skip() { BindAction::Skip } else { BindAction::Done(status) }
    }
}
