//! Expressions over declared variables.

use std::fmt;

use super::compile::{Failure, compile};
use super::eval::{Budget, evaluate};
use super::plan::Plan;
use super::quantity_strings::COMPARED_AS_STRINGS;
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

/// The type that an expression must have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResultType {
    /// `bool`.
    Bool,
    /// `int`.
    Int,
}

/// A compiled expression.
#[derive(Debug)]
pub struct Expression(Plan);

impl Expression {
    /// Parses and type-checks an expression.
    ///
    /// # Errors
    /// Returns the first error in the expression.
    pub fn compile(text: &str, declared: &Declarations, result: ResultType) -> Result<Self, ExpressionError> {
        let expected = match result {
            ResultType::Bool => Type::Bool,
            ResultType::Int => Type::Int,
        };

        let compiled = compile(text, declared, |found| *found == expected || found.is_dyn());
        compiled.map(Self).map_err(|failure| {
            let (offset, message) = match failure {
                Failure::Issues(issues) => {
                    let first = issues.into_iter().min_by_key(|issue| issue.position);
                    first.map(|issue| (issue.position, without_token_list(issue.message))).unwrap_or_default()
                }
                Failure::ResultType(found) => (None, format!("must evaluate to {expected}, not {found}")),
                Failure::Plan(error) => (None, error.to_string()),
            };
            ExpressionError { text: text.to_owned(), offset, message }
        })
    }

    /// Evaluates an expression of type `bool`.
    ///
    /// # Errors
    /// Returns an error if the evaluation fails or exceeds the cost limit, or its result has another type.
    pub fn to_bool(&self, variables: &[(&str, Data)]) -> Result<bool, RuntimeError> {
        match self.evaluate(variables)? {
            Value::Bool(result) => Ok(result),
            other => Err(RuntimeError::result_type(&Type::Bool, &other)),
        }
    }

    /// Evaluates an expression of type `int`.
    ///
    /// # Errors
    /// Returns the same errors as [`Self::to_bool`].
    pub fn to_int(&self, variables: &[(&str, Data)]) -> Result<i64, RuntimeError> {
        match self.evaluate(variables)? {
            Value::Int(result) => Ok(result),
            other => Err(RuntimeError::result_type(&Type::Int, &other)),
        }
    }

    fn evaluate(&self, variables: &[(&str, Data)]) -> Result<Value, RuntimeError> {
        evaluate(&self.0, variables, BUDGET).0.map_err(RuntimeError)
    }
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

impl RuntimeError {
    fn result_type(expected: &Type, found: &Value) -> Self {
        Self(Fault::new(format!("must evaluate to {expected}, not {}", found.type_name())))
    }
}

impl fmt::Display for RuntimeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let message = self.0.to_string();
        match message.strip_prefix("no such key: ") {
            Some(key) => write!(f, "{message} (if it may be missing, use [?'{key}'].orValue(DEFAULT))"),
            None => f.write_str(&message),
        }
    }
}
