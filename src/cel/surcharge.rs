//! The cost of work that cel-go does not count: compiling a regular expression, and reading nested values to compare
//! or format them. Device selectors are exempt, because they must reach their limit exactly where kube-scheduler's do.

use super::map::Map;
use super::plan::{Call, Dispatch};
use super::regex::Regex;
use super::stack::with_stack;
use super::syntax::ast::operator;
use super::value::Value;

/// The cost of compiling any regular expression.
const REGEX: u64 = 200;
/// The further cost of each unit of [`Regex::expanded_size`].
const REGEX_UNIT: u64 = 4;
/// The cost of a field of an object, which is converted on every read.
const FIELD: u64 = 2;

/// Returns the cost to charge before a call. Counting stops once it exceeds `limit`.
pub(super) fn surcharge(call: &Call, args: &[Value], limit: u64) -> u64 {
    let contents = || sum(0, args.iter().cloned(), limit);
    match (call.function.as_str(), args) {
        _ if matches!(call.dispatch, Dispatch::Regex(_)) => 0,
        ("matches" | "find" | "findAll", [_, Value::String(pattern), ..]) => {
            Regex::expanded_size(pattern).saturating_mul(REGEX_UNIT).saturating_add(REGEX)
        }
        ("validate", _) => REGEX,
        (operator::IN, [_, Value::List(_)])
        | (operator::EQUALS | operator::NOT_EQUALS | "indexOf" | "lastIndexOf" | "format", _) => contents(),
        ("distinct" | "sets.contains" | "sets.equivalent" | "sets.intersects", _) => {
            let lengths = args.iter().map(|arg| if let Value::List(list) = arg { list.len() } else { 1 });
            contents().saturating_mul(lengths.min().unwrap_or(1) as u64)
        }
        _ => 0,
    }
}

/// Adds the cost of reading everything inside the values to `total`.
fn sum(mut total: u64, values: impl Iterator<Item = Value>, limit: u64) -> u64 {
    for value in values {
        if total > limit {
            break;
        }
        total = with_stack(|| add_contents(total, &value, limit));
    }
    total
}

fn add_contents(total: u64, value: &Value, limit: u64) -> u64 {
    match value {
        Value::List(list) => sum(total.saturating_add(list.len() as u64), list.iter(), limit),
        Value::Map(Map::Object(object)) => {
            let fields = object.fields.iter().filter_map(|name| (object.read)(name));
            sum(total + FIELD * object.fields.len() as u64, fields, limit)
        }
        Value::Map(map) => sum(total + map.len() as u64, map.entries().into_iter().map(|(_, it)| it), limit),
        Value::Optional(Some(content)) => add_contents(total, content, limit),
        _ => total,
    }
}
