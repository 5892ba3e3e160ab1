//! Expressions over declared variables.

use std::fmt;
use std::sync::Arc;

use super::compile::{Failure, compile};
use super::eval::{Budget, evaluate};
use super::plan::Plan;
use super::quantity_strings::COMPARED_AS_STRINGS;
use super::syntax::ast::{Expr, ExprKind, Literal, operator};
use super::syntax::parse;
use super::syntax::source::Source;
use super::types::Type;
use super::value::{Fault, Value};
use super::variables::{Data, Declarations};

/// The cost limit of one evaluation. It is lower than that of a device selector, because an expression is evaluated
/// for every node.
const BUDGET: Budget = Budget { limit: 100_000, has_surcharges: true };
/// Number of characters of the expression that an error quotes.
const QUOTED_CHARS: usize = 20;
/// The conversions that resolve type errors, by parts of their messages. The first match applies.
const CONVERSIONS: &[(&[&str], &str)] = &[
    (
        &["(bool, string, bool)", "(bool, bool, string)", "(bool, string, int)", "(bool, int, string)"],
        "Both results of `? :` need the same type: write 'Success' for true, or dyn('Error') beside a score.",
    ),
    (
        &["(kubernetes.Quantity, kubernetes.Quantity)"],
        "Quantities have methods in place of operators: isGreaterThan, isLessThan, add and sub.",
    ),
    (
        &["(int, kubernetes.Quantity)", "(kubernetes.Quantity, int)", "int, not kubernetes.Quantity"],
        "Convert the quantity: quantity('16Gi').asInteger(). One CPU is 1000 milliCPU.",
    ),
    (
        &["(string, int)", "(int, string)", "(string, double)", "(double, string)", "int, not string"],
        "Quantities are strings: convert one with quantity(x).asInteger() or quantity(x).asApproximateFloat(), and \
         other digits with int(x).",
    ),
    (
        &["kubernetes.Quantity", COMPARED_AS_STRINGS],
        "Convert both sides: quantity(x).isGreaterThan(quantity('16Gi')), or quantity(x) == quantity('16Gi').",
    ),
    (
        &["(int, double)", "(double, int)"],
        "Convert the integer: double(x) * 0.8. Or use only integers: x * 8 / 10.",
    ),
    (&["int, not double"], "Convert the result: int(x)."),
];

/// A type that the result of an expression can have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResultType {
    /// `bool`.
    Bool,
    /// `int`.
    Int,
    /// `string`.
    String,
}

impl ResultType {
    const fn to_type(self) -> Type {
        match self {
            Self::Bool => Type::Bool,
            Self::Int => Type::Int,
            Self::String => Type::String,
        }
    }
}

/// The result of an expression.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Scalar {
    /// A `bool`.
    Bool(bool),
    /// An `int`.
    Int(i64),
    /// A `string`.
    String(Arc<str>),
    /// A value of the type with this name.
    Other(String),
}

impl Scalar {
    /// Returns the error for a caller that cannot use this result.
    pub fn mismatch(&self, expected: ResultType) -> RuntimeError {
        let found = match self {
            Self::Bool(_) => "bool",
            Self::Int(_) => "int",
            Self::String(_) => "string",
            Self::Other(name) => name,
        };
        RuntimeError(Fault::new(format!("must evaluate to {}, not {found}", expected.to_type())))
    }
}

/// A compiled expression.
#[derive(Debug)]
pub struct Expression(Plan);

impl Expression {
    /// Parses and type-checks an expression, which must have one of the types in `results`.
    ///
    /// # Errors
    /// Returns the first error in the expression.
    pub fn compile(
        text: &str,
        declared: &Declarations,
        results: &[ResultType],
    ) -> Result<Self, ExpressionError> {
        let is_expected = |found: &Type| found.is_dyn() || results.iter().any(|it| it.to_type() == *found);

        let compiled = compile(text, declared, is_expected);
        compiled.map(Self).map_err(|failure| {
            let (offset, message) = match failure {
                Failure::Issues(issues) => {
                    let first = issues.into_iter().min_by_key(|issue| issue.position);
                    first.map(|issue| (issue.position, without_token_list(issue.message))).unwrap_or_default()
                }
                Failure::ResultType(found) => {
                    let expected: Vec<String> = results.iter().map(|it| it.to_type().to_string()).collect();
                    (None, format!("must evaluate to {}, not {found}", expected.join(" or ")))
                }
                Failure::Plan(error) => (None, error.to_string()),
            };
            ExpressionError { text: text.to_owned(), offset, message }
        })
    }

    /// Evaluates the expression. One of type `dyn` can have any result.
    ///
    /// # Errors
    /// Returns an error if the evaluation fails or exceeds the cost limit.
    pub fn evaluate(&self, variables: &[(&str, Data)]) -> Result<Scalar, RuntimeError> {
        Ok(match evaluate(&self.0, variables, BUDGET).0.map_err(RuntimeError)? {
            Value::Bool(result) => Scalar::Bool(result),
            Value::Int(result) => Scalar::Int(result),
            Value::String(result) => Scalar::String(result),
            other => Scalar::Other(other.type_name().to_string()),
        })
    }
}

/// Returns the string literals with which the result of an expression can start: the whole expression, a branch of
/// `? :`, the default of `orValue`, or the left side of `+`. An expression that does not parse has none.
pub fn result_literals(text: &str) -> Vec<Arc<str>> {
    let Ok(parsed) = parse(&Source::new(text)) else { return Vec::new() };

    let mut literals = Vec::new();
    let mut results: Vec<&Expr> = vec![&parsed.root];
    while let Some(result) = results.pop() {
        match &result.kind {
            ExprKind::Literal(Literal::String(literal)) => literals.push(Arc::clone(literal)),
            ExprKind::Call { function, args, .. } => match (function.as_str(), args.as_slice()) {
                (operator::CONDITIONAL, [_, if_true, if_false]) => results.extend([if_false, if_true]),
                (operator::ADD, [first, _]) | ("orValue", [first]) => results.push(first),
                _ => {}
            },
            _ => {}
        }
    }
    literals
}

/// Shortens a syntax error that lists every token that can start an expression, as those of device selectors must.
fn without_token_list(message: String) -> String {
    match message.rsplit_once(" expecting {") {
        Some((found, tokens)) if tokens.contains("NUM_FLOAT") => format!("{found} expecting an expression"),
        _ => message,
    }
}

/// An error compiling an [`Expression`]. It displays as one line.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub struct ExpressionError {
    text: String,
    offset: Option<usize>,
    message: String,
}

impl ExpressionError {
    /// Returns the number of characters before the error, unless it concerns the whole expression.
    pub const fn offset(&self) -> Option<usize> {
        self.offset
    }

    /// Returns the message without the position.
    pub fn message(&self) -> &str {
        &self.message
    }

    /// Returns sentences that suggest a conversion, if one can resolve the error.
    pub fn suggestion(&self) -> Option<&'static str> {
        let applies = |parts: &[&str]| parts.iter().any(|part| self.message.contains(part));
        CONVERSIONS.iter().find(|(parts, _)| applies(parts)).map(|(_, suggestion)| *suggestion)
    }
}

impl fmt::Display for ExpressionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let message =
            self.suggestion().map_or_else(|| self.message.clone(), |it| format!("{}. {it}", self.message));
        let Some(offset) = self.offset else { return f.write_str(&message) };
        let before: String = self.text.chars().take(offset).collect();
        if before.contains('\n') {
            write!(f, "line {}, ", before.split('\n').count())?;
        }
        write!(f, "column {}, ", before.chars().rev().take_while(|c| *c != '\n').count() + 1)?;
        let mut rest = self.text.chars().skip(offset).take_while(|c| *c != '\n');
        let quoted: String = rest.by_ref().take(QUOTED_CHARS).collect();
        match rest.next() {
            _ if quoted.is_empty() => write!(f, "at the end: {message}"),
            Some(_) => write!(f, "at `{quoted}…`: {message}"),
            None => write!(f, "at `{quoted}`: {message}"),
        }
    }
}

/// An error evaluating an [`Expression`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub struct RuntimeError(Fault);

impl fmt::Display for RuntimeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let message = self.0.to_string();
        match message.strip_prefix("no such key: ") {
            Some(key) => write!(f, "{message} (if it may be missing, use [?'{key}'].orValue(DEFAULT))"),
            None => f.write_str(&message),
        }
    }
}
