//! Validation of expressions that passed type checking.
//!
//! Implements the validators of the Kubernetes CEL environment. They reject invalid duration, timestamp and
//! regular expression literals, lists and maps of mixed types, and `format` calls whose arguments do not
//! match the format string.

use super::checker::Checked;
use super::declarations::FUNCTIONS;
use super::functions::{check_format, fits, native};
use super::plan::constant;
use super::regex::Regex;
use super::stack::with_stack;
use super::syntax::ast::{Expr, ExprKind, Id, Literal};
use super::syntax::source::{Issue, Position};
use super::types::Type;
use super::value::Value;

/// Returns all validation errors of an expression.
pub(super) fn validate(root: &Expr, checked: &Checked, positions: &[Position]) -> Vec<Issue> {
    let mut validator = Validator { checked, positions, issues: Vec::new() };
    let mut nodes = Vec::new();
    collect(root, false, &mut nodes);

    for function in ["duration", "timestamp", "matches"] {
        for (expr, _) in &nodes {
            validator.literal_argument(expr, function);
        }
    }
    for (expr, in_format) in &nodes {
        if !in_format {
            validator.list(expr);
        }
    }
    for (expr, in_format) in &nodes {
        if !in_format {
            validator.map(expr);
        }
    }
    for (expr, _) in &nodes {
        validator.format(expr);
    }
    validator.issues
}

/// Collects all nodes, each with whether it is inside a `format` call.
fn collect<'a>(expr: &'a Expr, in_format: bool, nodes: &mut Vec<(&'a Expr, bool)>) {
    nodes.push((expr, in_format));
    let in_format =
        in_format || matches!(&expr.kind, ExprKind::Call { function, .. } if function == "format");
    for child in expr.children() {
        with_stack(|| collect(child, in_format, nodes));
    }
}

/// Returns whether a conversion function accepts a value.
fn converts(function: &str, arg: Value) -> bool {
    let args = [arg];
    let mut fitting = FUNCTIONS.get(function).into_iter().flatten().filter(|overload| fits(overload, &args));
    fitting.next().and_then(|overload| native(overload.id)).is_some_and(|convert| convert(&args).is_ok())
}

struct Validator<'a> {
    checked: &'a Checked,
    positions: &'a [Position],
    issues: Vec<Issue>,
}

impl Validator<'_> {
    fn report(&mut self, id: Id, message: String) {
        let position = self.positions.get(id).copied().flatten();
        self.issues.push(Issue { position, message });
    }

    fn type_of(&self, expr: &Expr) -> Type {
        self.checked.types.get(expr.id).cloned().unwrap_or(Type::Dyn)
    }

    fn literal_argument(&mut self, expr: &Expr, name: &str) {
        let ExprKind::Call { function, args, .. } = &expr.kind else { return };
        if function != name {
            return;
        }
        let Some(arg) = args.first() else { return };
        let ExprKind::Literal(literal) = &arg.kind else { return };

        let is_valid = match (name, literal) {
            ("matches", Literal::String(pattern)) => Regex::new(pattern).is_ok(),
            ("matches", _) => true,
            _ => converts(name, constant(literal)),
        };
        if !is_valid {
            self.report(arg.id, format!("invalid {name} argument"));
        }
    }

    fn compare(&mut self, id: Id, expected: &Type, actual: &Type) -> bool {
        let same = expected == actual;
        if !same {
            self.report(id, format!("expected type '{expected}' but found '{actual}'"));
        }
        same
    }

    fn list(&mut self, expr: &Expr) {
        let ExprKind::List(elements) = &expr.kind else { return };
        let mut expected: Option<Type> = None;
        for element in elements {
            let ty = self.type_of(&element.value);
            let ty = if element.optional { ty.unwrap_optional().0 } else { ty };
            if !self.compare(element.value.id, expected.get_or_insert_with(|| ty.clone()), &ty) {
                break;
            }
        }
    }

    fn map(&mut self, expr: &Expr) {
        let ExprKind::Map(entries) = &expr.kind else { return };
        let mut expected: Option<(Type, Type)> = None;
        for entry in entries {
            let key = self.type_of(&entry.key);
            let value = self.type_of(&entry.value);
            let value = if entry.optional { value.unwrap_optional().0 } else { value };
            let (expected_key, expected_value) = expected.get_or_insert_with(|| (key.clone(), value.clone()));
            self.compare(entry.key.id, expected_key, &key);
            self.compare(entry.value.id, expected_value, &value);
        }
    }

    fn format(&mut self, expr: &Expr) {
        let ExprKind::Call { target: Some(target), function, args } = &expr.kind else { return };
        let [list] = args.as_slice() else { return };
        if function != "format" {
            return;
        }
        let ExprKind::Literal(Literal::String(pattern)) = &target.kind else { return };
        let ExprKind::List(elements) = &list.kind else { return };

        let args: Vec<&Expr> = elements.iter().map(|element| &element.value).collect();
        if let Some((id, error)) = check_format(expr.id, pattern, &args, self.checked) {
            self.report(id, error.to_string());
        }
    }
}
