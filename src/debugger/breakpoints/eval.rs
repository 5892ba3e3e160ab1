//! Evaluates conditions with three-valued logic: a comparison with an unavailable field is neither true nor
//! false.

use schedscope_api::time::human_duration;
use schedscope_api::{Duration, wildcard};

use super::context::{EvalContext, Row, Value};
use super::expr::{Expr, Field, Op, Operand};
use super::relation::Relation;

/// The location and field values at which a condition matched.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hit {
    /// A description of the location.
    pub location: String,
    /// The fields that the condition references, with their values.
    pub values: Vec<(String, String)>,
}

impl Hit {
    /// Returns a field's value, if the hit includes it.
    pub fn value(&self, field: Field) -> Option<&str> {
        self.values.iter().find(|(name, _)| name == field.name()).map(|(_, value)| value.as_str())
    }
}

impl std::fmt::Display for Hit {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.location)?;
        for (i, (field, value)) in self.values.iter().enumerate() {
            write!(f, "{} {field} {value}", if i == 0 { ":" } else { "," })?;
        }
        Ok(())
    }
}

/// Returns whether `expr` is true in `context` or in any of its rows.
pub(super) fn is_true(expr: &Expr, context: &EvalContext<'_>) -> bool {
    // A row may provide the missing fields.
    eval(expr, context, None)
        .unwrap_or_else(|| context.rows(&mut |row| eval(expr, context, Some(row)) == Some(true)))
}

/// Returns the hit for the context itself, or else for its first matching row.
pub(super) fn hit(expr: &Expr, context: &EvalContext<'_>) -> Option<Hit> {
    if let Some(is_true) = eval(expr, context, None) {
        return is_true.then(|| hit_with_values(expr, context, None));
    }
    let mut found = None;
    context.rows(&mut |row| {
        let is_match = eval(expr, context, Some(row)) == Some(true);
        if is_match {
            found = Some(hit_with_values(expr, context, Some(row)));
        }
        is_match
    });
    found
}

fn hit_with_values(expr: &Expr, context: &EvalContext<'_>, row: Option<&Row<'_>>) -> Hit {
    let mut values: Vec<(String, String)> = Vec::new();
    expr.fields(&mut |operand| {
        let name = operand.to_string();
        if operand.is_variable()
            && values.iter().all(|(listed, _)| *listed != name)
            && let Some(value) = value(operand, context, row)
        {
            values.push((name, text(&value)));
        }
    });

    // Include the row's plugin, node and reason even if the condition does not reference them.
    for field in [Field::Plugin, Field::Node, Field::Reason] {
        let operand = Operand::Field(field);
        let is_listed = values.iter().any(|(listed, _)| *listed == field.name());
        if row.is_some()
            && !is_listed
            && let Some(value) = value(&operand, context, row)
        {
            values.push((field.name().to_owned(), text(&value)));
        }
    }

    values.retain(|(_, value)| !value.is_empty());
    Hit { location: context.location(), values }
}

/// Formats a field from the latest context that provides it: one value, or one per node.
pub(super) fn format_watch(operand: &Operand, contexts: &[EvalContext<'_>]) -> String {
    for context in contexts.iter().rev() {
        if let Some(value) = value(operand, context, None) {
            return text(&value);
        }
        if let Some(values) = format_row_values(operand, context) {
            return values;
        }
    }
    "-".to_owned()
}

/// Lists the distinct values of a field in the rows of a context. Returns `None` if no row has the field.
fn format_row_values(operand: &Operand, context: &EvalContext<'_>) -> Option<String> {
    const MAX_VALUES: usize = 6;

    let mut values: Vec<String> = Vec::new();
    let mut n_distinct = 0;
    context.rows(&mut |row| {
        let Some(found) = value(operand, context, Some(row)) else { return false };
        let node = context.field(Field::Node, Some(row)).map(|node| text(&node));
        let found = match node {
            Some(node) if *operand != Operand::Field(Field::Node) => format!("{node} {}", text(&found)),
            _ => text(&found),
        };

        if !values.contains(&found) {
            n_distinct += 1;
            if values.len() < MAX_VALUES {
                values.push(found);
            }
        }
        n_distinct > MAX_VALUES
    });
    if values.is_empty() {
        return None;
    }

    let more = if n_distinct > values.len() { ", …" } else { "" };
    Some(values.join(", ") + more)
}

fn value<'a>(operand: &'a Operand, context: &EvalContext<'a>, row: Option<&Row<'a>>) -> Option<Value<'a>> {
    Some(match operand {
        Operand::Field(field) => return context.field(*field, row),
        Operand::Label(key) => return context.label(key),
        Operand::Score(kind, plugin) => return context.score(*kind, plugin, row),
        Operand::Text(text) => Value::Text(text),
        Operand::Number(number) => Value::Number(*number),
        Operand::Millis(millis) => Value::Millis(*millis),
        Operand::Flag(flag) => Value::Flag(*flag),
    })
}

fn text(value: &Value<'_>) -> String {
    match value {
        Value::Text(text) => (*text).to_owned(),
        Value::Reasons(reasons) => reasons.join("; "),
        Value::Name("", name) => (*name).to_owned(),
        Value::Name(namespace, name) => format!("{namespace}/{name}"),
        Value::Event(event) => event.text(),
        Value::Number(number) => number.to_string(),
        Value::Millis(millis) => {
            human_duration(Duration::from_millis(u64::try_from(*millis).unwrap_or_default()))
        }
        Value::Flag(flag) => if *flag { "yes" } else { "no" }.to_owned(),
    }
}

fn eval<'a>(expr: &'a Expr, context: &EvalContext<'a>, row: Option<&Row<'a>>) -> Option<bool> {
    match expr {
        Expr::Not(inner) => eval(inner, context, row).map(|is_true| !is_true),
        Expr::And(left, right) | Expr::Or(left, right) => {
            // The value of either operand that decides the result by itself.
            let decisive = Some(matches!(expr, Expr::Or(..)));
            let left = eval(left, context, row);
            if left == decisive {
                return decisive;
            }

            // Otherwise, an unknown left operand makes the result unknown unless the right one decides it.
            let right = eval(right, context, row);
            if right == decisive || left.is_some() { right } else { None }
        }
        Expr::Compare { left, op, right } => {
            compare(&value(left, context, row)?, *op, &value(right, context, row)?)
        }
        Expr::Is(operand) => Some(match value(operand, context, row)? {
            Value::Flag(flag) => flag,
            Value::Number(number) | Value::Millis(number) => number != 0,
            other => !text(&other).is_empty(),
        }),
    }
}

fn compare(left: &Value<'_>, op: Op, right: &Value<'_>) -> Option<bool> {
    Some(match op {
        Op::Relation(Relation::Equal) => is_equal(left, right),
        Op::Relation(Relation::NotEqual) => !is_equal(left, right),
        Op::Relation(order) => order.holds(number(left)?, number(right)?),
        Op::Like => is_like(left, right),
        Op::NotLike => !is_like(left, right),
    })
}

fn number(value: &Value<'_>) -> Option<i64> {
    match value {
        Value::Number(number) | Value::Millis(number) => Some(*number),
        _ => None,
    }
}

fn is_equal(left: &Value<'_>, right: &Value<'_>) -> bool {
    match (left, right) {
        (Value::Name(namespace, name), Value::Text(text)) => match text.split_once('/') {
            Some((expected_namespace, expected_name)) => {
                *namespace == expected_namespace && *name == expected_name
            }
            None => name == text,
        },
        (Value::Event(event), Value::Text(text)) => event.matches_pattern(text),
        (Value::Reasons(reasons), Value::Text(text)) => reasons.iter().any(|reason| reason.as_str() == *text),
        (Value::Text(left), Value::Text(right)) => left.eq_ignore_ascii_case(right),
        _ => match (number(left), number(right)) {
            (Some(left), Some(right)) => left == right,
            _ => text(left) == text(right),
        },
    }
}

fn is_like(left: &Value<'_>, right: &Value<'_>) -> bool {
    let pattern = text(right);
    match left {
        Value::Reasons(reasons) => reasons.iter().any(|reason| matches(&pattern, reason.as_str())),
        // A pattern without a namespace matches the name alone.
        Value::Name(_, name) if !pattern.contains('/') => matches(&pattern, name),
        other => matches(&pattern, &text(other)),
    }
}

/// Returns whether `text` matches a pattern, ignoring case. `*` matches any characters and `?` matches one; a
/// pattern with neither matches any substring.
fn matches(pattern: &str, text: &str) -> bool {
    let pattern = pattern.to_lowercase();
    let text = text.to_lowercase();
    if pattern.contains(['*', '?']) { wildcard::matches(&pattern, &text) } else { text.contains(&pattern) }
}
