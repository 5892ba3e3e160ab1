//! Compiles the source of an expression into a plan.
//!
//! Follows `CompileCELExpression` in `k8s.io/dynamic-resource-allocation/cel` in its errors, their messages
//! and the allowed result types.

use super::Features;
use super::checker::check;
use super::plan::{Plan, PlanError, plan};
use super::quantity_strings::misleading_comparisons;
use super::syntax::parse;
use super::syntax::source::{Issue, Source};
use super::types::Type;
use super::validators::validate;
use super::variables::Declarations;

/// An error from compiling a selector. The message is upstream's (`CompilationResult.Error`) without the
/// prefix "CEL compile error", and can span several lines.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(transparent)]
pub struct CompileError(Reason);

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
enum Reason {
    /// The syntax, type or validation errors, each rendered with its source line.
    #[error("compilation failed: {0}")]
    Issues(String),
    #[error("must evaluate to bool or the unknown type, not {0}")]
    ResultType(String),
    #[error("program instantiation failed: {0}")]
    Plan(PlanError),
}

/// Why an expression does not compile.
pub(super) enum Failure {
    Issues(Vec<Issue>),
    ResultType(Type),
    Plan(PlanError),
}

pub(super) fn compile(
    expression: &str,
    declared: &Declarations,
    is_result_type: impl Fn(&Type) -> bool,
) -> Result<Plan, Failure> {
    let parsed = parse(&Source::new(expression)).map_err(Failure::Issues)?;
    let checked = check(&parsed.root, &parsed.positions, declared).map_err(Failure::Issues)?;

    let mut issues = validate(&parsed.root, &checked, &parsed.positions);
    issues.extend(misleading_comparisons(&parsed.root, &checked, &parsed.positions, declared));
    if !issues.is_empty() {
        return Err(Failure::Issues(issues));
    }

    let result = checked.types.get(parsed.root.id).cloned().unwrap_or(Type::Error);
    if !is_result_type(&result) {
        return Err(Failure::ResultType(result));
    }

    plan(&parsed.root, &checked).map_err(Failure::Plan)
}

pub(super) fn compile_selector(expression: &str, features: Features) -> Result<Plan, CompileError> {
    let is_result_type =
        |ty: &Type| matches!(ty, Type::Bool | Type::Any) || features.list_type_attributes && *ty == Type::Dyn;
    compile(expression, &Declarations::for_device(features), is_result_type).map_err(|failure| {
        CompileError(match failure {
            Failure::Issues(issues) => Reason::Issues(Source::new(expression).render(issues)),
            Failure::ResultType(found) => Reason::ResultType(found.full_name()),
            Failure::Plan(error) => Reason::Plan(error),
        })
    })
}
