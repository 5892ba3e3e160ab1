//! Finds quantities that are compared as strings, by which `'8Gi' > '16Gi'` and `'0.5' != '500m'`.

use schedscope_api::Quantity;

use super::checker::Checked;
use super::syntax::ast::{Expr, ExprKind, Literal, operator};
use super::syntax::source::{Issue, Position};
use super::types::Type;
use super::variables::Declarations;

pub(super) const COMPARED_AS_STRINGS: &str = "this compares quantities as strings, character by character";

/// Returns an issue for each such comparison, if the variables have quantities in the form of strings.
pub(super) fn misleading_comparisons(
    root: &Expr,
    checked: &Checked,
    positions: &[Position],
    declared: &Declarations,
) -> Vec<Issue> {
    if declared.quantity_fields.is_empty() {
        return Vec::new();
    }

    let is_string = |expr: &Expr| checked.types.get(expr.id) == Some(&Type::String);
    let is_quantity_field = |expr: &Expr| match &expr.kind {
        ExprKind::Select { operand, field, test_only: false } => matches!(
            checked.types.get(operand.id),
            Some(Type::Struct(object)) if declared.quantity_fields.contains(&(object, field))
        ),
        _ => false,
    };

    let is_misleading = |expr: &&Expr| {
        let ExprKind::Call { function, args, .. } = &expr.kind else { return false };
        if !args.iter().all(is_string) {
            return false;
        }

        let reads_quantity = || descendants(expr).any(is_quantity_field);
        let mut literals = args.iter().filter_map(quantity_literal);
        match function.as_str() {
            operator::LESS | operator::LESS_EQUALS | operator::GREATER | operator::GREATER_EQUALS => {
                literals.next().is_some() || reads_quantity()
            }
            // Fields are in canonical form.
            operator::EQUALS | operator::NOT_EQUALS => {
                literals.any(|(text, amount)| amount.to_string() != text) && reads_quantity()
            }
            _ => false,
        }
    };

    let issue = |expr: &Expr| Issue {
        position: positions.get(expr.id).copied().flatten(),
        message: COMPARED_AS_STRINGS.to_owned(),
    };
    descendants(root).filter(is_misleading).map(issue).collect()
}

fn quantity_literal(expr: &Expr) -> Option<(&str, Quantity)> {
    let ExprKind::Literal(Literal::String(text)) = &expr.kind else { return None };
    // A suffix alone, such as `m`, is also a valid quantity.
    text.contains(|it: char| it.is_ascii_digit()).then_some((text, text.parse().ok()?))
}

/// Iterates over an expression and all of its parts.
fn descendants(root: &Expr) -> impl Iterator<Item = &Expr> {
    let mut open = vec![root];
    std::iter::from_fn(move || open.pop().inspect(|expr| open.extend(expr.children())))
}
