//! Parsed breakpoint conditions and watch expressions.

use std::fmt;

use super::context::EvalContext;
use super::eval::{self, Hit};
use super::expr::{Expr, Field, Operand};
use super::parse::{self, BreakpointParseError};

/// A parsed breakpoint condition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Condition {
    text: String,
    expr: Expr,
}

impl Condition {
    /// Parses a condition.
    ///
    /// # Errors
    /// Returns an error with the location of the problem if `text` is invalid.
    pub fn parse(text: &str) -> Result<Self, BreakpointParseError> {
        Ok(Self { text: text.trim().to_owned(), expr: parse::condition(text)? })
    }

    /// Returns the source text.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Returns the plugin names that the condition references.
    pub(super) fn plugins(&self) -> Vec<&str> {
        self.expr.plugins()
    }

    /// Returns the node names that the condition compares with.
    pub fn nodes(&self) -> Vec<&str> {
        let mut names = self.expr.names(&[Field::Node, Field::Chosen, Field::Last, Field::Nominated]);
        names.retain(|name| !name.is_empty());
        names
    }

    /// Returns the pod names that the condition compares with, each with or without its namespace.
    pub(super) fn pods(&self) -> Vec<&str> {
        self.expr.names(&[Field::Pod, Field::Victim])
    }

    /// Returns the hit if the condition is true in `context`.
    pub(super) fn hit(&self, context: &EvalContext<'_>) -> Option<Hit> {
        eval::hit(&self.expr, context)
    }

    pub(super) fn is_true(&self, context: &EvalContext<'_>) -> bool {
        eval::is_true(&self.expr, context)
    }
}

impl fmt::Display for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// A watch expression: a field or a condition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WatchExpression {
    text: String,
    kind: WatchKind,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum WatchKind {
    Value(Operand),
    Condition(Expr),
}

impl WatchExpression {
    /// Parses a field such as `chosen` or `score(NodeResourcesFit)`, or a condition.
    ///
    /// # Errors
    /// Returns an error with the location of the problem if `text` is invalid.
    pub fn parse(text: &str) -> Result<Self, BreakpointParseError> {
        let kind = match parse::value(text) {
            Some(operand) => WatchKind::Value(operand),
            None => WatchKind::Condition(parse::condition(text)?),
        };
        Ok(Self { text: text.trim().to_owned(), kind })
    }

    /// Returns the plugin names that the expression references.
    pub(super) fn plugins(&self) -> Vec<&str> {
        match &self.kind {
            WatchKind::Value(operand) => operand.plugin().into_iter().collect(),
            WatchKind::Condition(expr) => expr.plugins(),
        }
    }

    /// Returns the source text.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Evaluates the expression over the contexts of one cycle, given oldest first. Returns `-` if there is
    /// no value.
    pub(super) fn value(&self, contexts: &[EvalContext<'_>]) -> String {
        match &self.kind {
            WatchKind::Value(operand) => eval::format_watch(operand, contexts),
            WatchKind::Condition(expr) => {
                let is_true = contexts.iter().any(|context| eval::is_true(expr, context));
                if is_true { "yes" } else { "no" }.to_owned()
            }
        }
    }
}
