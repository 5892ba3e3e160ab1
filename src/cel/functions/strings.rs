//! CEL string functions.
//!
//! Implements version 2 of cel-go's strings library, and `find` and `findAll` from Kubernetes. Indexes count
//! characters.

use std::sync::Arc;

use super::super::cost::MAX_ELEMENTS;
use super::super::regex::Regex;
use super::super::text::go_value;
use super::super::value::{Fatal, Fault, Native, Outcome, Value, with_string};
use super::printf;

/// A string size in bytes that no evaluation within the cost limit can reach. Exceeding it fails immediately,
/// whereas upstream counts the cost only after building the string.
const MAX_TEXT: usize = 32 << 20;

pub(super) fn native(overload: &str) -> Option<Native> {
    Some(match overload {
        "contains_string" => |args| with_strings(args, |a, b| Ok(Value::Bool(a.contains(b)))),
        "starts_with_string" => |args| with_strings(args, |a, b| Ok(Value::Bool(a.starts_with(b)))),
        "ends_with_string" => |args| with_strings(args, |a, b| Ok(Value::Bool(a.ends_with(b)))),
        "string_char_at_int" => char_at,
        "string_index_of_string" | "string_index_of_string_int" => |args| search(args, Occurrence::First),
        "string_last_index_of_string" | "string_last_index_of_string_int" => {
            |args| search(args, Occurrence::Last)
        }
        "string_lower_ascii" => |args| with_string(args, |text| Ok(Value::string(text.to_ascii_lowercase()))),
        "string_upper_ascii" => |args| with_string(args, |text| Ok(Value::string(text.to_ascii_uppercase()))),
        "string_trim" => |args| with_string(args, |text| Ok(Value::string(text.trim()))),
        "string_replace_string_string" | "string_replace_string_string_int" => replace,
        "string_split_string" | "string_split_string_int" => split,
        "string_substring_int" | "string_substring_int_int" => substring,
        "string_format" => format,
        "strings_quote" => |args| with_string(args, |text| Ok(Value::string(quote(text)))),
        "list_join" | "list_join_string" => join,
        "string_find_string" => find,
        "string_find_all_string" | "string_find_all_string_int" => find_all,
        _ => return None,
    })
}

fn with_strings(args: &[Value], apply: impl Fn(&str, &str) -> Outcome) -> Outcome {
    match args {
        [Value::String(a), Value::String(b)] => apply(a, b),
        _ => Err(Fault::no_overload()),
    }
}

fn out_of_range(index: i64) -> Fault {
    Fault::new(format!("index out of range: {index}"))
}

fn number(index: usize) -> Value {
    Value::Int(i64::try_from(index).unwrap_or(i64::MAX))
}

fn char_at(args: &[Value]) -> Outcome {
    let [Value::String(text), Value::Int(index)] = args else { return Err(Fault::no_overload()) };
    let length = text.chars().count();
    let at = usize::try_from(*index).ok().filter(|at| *at <= length).ok_or_else(|| out_of_range(*index))?;
    Ok(Value::string(text.chars().nth(at).map(String::from).unwrap_or_default()))
}

/// Which occurrence of a substring a search returns.
#[derive(Clone, Copy)]
enum Occurrence {
    First,
    Last,
}

impl Occurrence {
    fn index_in(self, text: &str, needle: &str) -> Option<usize> {
        let (before, _) = match self {
            Self::First => text.split_once(needle),
            Self::Last => text.rsplit_once(needle),
        }?;
        Some(before.chars().count())
    }

    /// Like `index_in`, for the first occurrence that starts at or after `offset`, or the last at or before it.
    fn index_from(self, text: &str, needle: &str, offset: usize) -> Option<usize> {
        let (start, _) = text.char_indices().nth(offset)?;
        match self {
            Self::First => self.index_in(&text[start..], needle).map(|index| offset + index),
            Self::Last => {
                let head: String = text.chars().take(offset + needle.chars().count()).collect();
                self.index_in(&head, needle)
            }
        }
    }
}

fn search(args: &[Value], occurrence: Occurrence) -> Outcome {
    let index = match args {
        [Value::String(text), Value::String(needle)] => occurrence.index_in(text, needle),
        [Value::String(text), Value::String(needle), Value::Int(offset)] => {
            if needle.is_empty() {
                return Ok(Value::Int(*offset));
            }
            let offset = usize::try_from(*offset).map_err(|_| out_of_range(*offset))?;
            occurrence.index_from(text, needle, offset)
        }
        _ => return Err(Fault::no_overload()),
    };
    Ok(index.map_or(Value::Int(-1), number))
}

fn replace(args: &[Value]) -> Outcome {
    let (text, old, new, limit) = match args {
        [Value::String(text), Value::String(old), Value::String(new)] => (text, old, new, -1),
        [Value::String(text), Value::String(old), Value::String(new), Value::Int(limit)] => {
            (text, old, new, *limit)
        }
        _ => return Err(Fault::no_overload()),
    };
    let max_matches = if old.is_empty() { text.len() + 1 } else { text.len() / old.len() };
    if max_matches.saturating_mul(new.len()).saturating_add(text.len()) > MAX_TEXT {
        return Err(Fault::Fatal(Fatal::CostLimit));
    }
    Ok(Value::string(match usize::try_from(limit) {
        Ok(limit) => text.replacen(&**old, new, limit),
        Err(_) => text.replace(&**old, new),
    }))
}

fn split(args: &[Value]) -> Outcome {
    let (text, separator, limit) = match args {
        [Value::String(text), Value::String(separator)] => (text, separator, -1),
        [Value::String(text), Value::String(separator), Value::Int(limit)] => (text, separator, *limit),
        _ => return Err(Fault::no_overload()),
    };
    if text.len() > MAX_ELEMENTS {
        return Err(Fault::Fatal(Fatal::CostLimit));
    }

    // A negative limit means no limit.
    let limit = usize::try_from(limit).ok();
    let parts: Vec<Value> = match limit {
        Some(0) => Vec::new(),
        _ if separator.is_empty() => explode(text, limit),
        Some(limit) => text.splitn(limit, &**separator).map(Value::string).collect(),
        None => text.split(&**separator).map(Value::string).collect(),
    };
    Ok(Value::list(parts))
}

/// Splits into characters. The last part holds the remainder once `limit` is reached.
fn explode(text: &str, limit: Option<usize>) -> Vec<Value> {
    let mut parts = Vec::new();
    let mut rest = text;
    while let Some(c) = rest.chars().next() {
        if limit.is_some_and(|limit| parts.len() + 1 == limit) {
            parts.push(Value::string(rest));
            return parts;
        }
        let (first, after) = rest.split_at(c.len_utf8());
        parts.push(Value::string(first));
        rest = after;
    }
    parts
}

fn substring(args: &[Value]) -> Outcome {
    let (text, start, end) = match args {
        [Value::String(text), Value::Int(start)] => (text, *start, None),
        [Value::String(text), Value::Int(start), Value::Int(end)] => (text, *start, Some(*end)),
        _ => return Err(Fault::no_overload()),
    };
    let length = text.chars().count();
    if let Some(end) = end.filter(|end| start > *end) {
        return Err(Fault::new(format!("invalid substring range. start: {start}, end: {end}")));
    }
    let within = |index: i64| {
        usize::try_from(index).ok().filter(|at| *at <= length).ok_or_else(|| out_of_range(index))
    };
    let from = within(start)?;
    let to = end.map_or(Ok(length), within)?;
    Ok(Value::string(text.chars().skip(from).take(to - from).collect::<String>()))
}

fn format(args: &[Value]) -> Outcome {
    match args {
        [Value::String(pattern), Value::List(values)] => {
            let text = printf::format(pattern, values).map_err(Fault::from_error)?;
            Ok(Value::string(text))
        }
        _ => Err(Fault::no_overload()),
    }
}

fn quote(text: &str) -> String {
    let mut out = String::with_capacity(text.len() + 2);
    out.push('"');
    for c in text.chars() {
        match c {
            '\u{7}' => out.push_str("\\a"),
            '\u{8}' => out.push_str("\\b"),
            '\u{c}' => out.push_str("\\f"),
            '\n' => out.push_str("\\n"),
            '\r' => out.push_str("\\r"),
            '\t' => out.push_str("\\t"),
            '\u{b}' => out.push_str("\\v"),
            '\\' => out.push_str("\\\\"),
            '"' => out.push_str("\\\""),
            c => out.push(c),
        }
    }
    out.push('"');
    out
}

fn join(args: &[Value]) -> Outcome {
    let (list, separator) = match args {
        [Value::List(list)] => (list, Arc::from("")),
        [Value::List(list), Value::String(separator)] => (list, separator.clone()),
        _ => return Err(Fault::no_overload()),
    };

    let mut out = String::new();
    for (index, element) in list.iter().enumerate() {
        if index > 0 {
            out.push_str(&separator);
        }
        let Value::String(text) = element else {
            return Err(Fault::new(format!("join: invalid input: {}", go_value(&element))));
        };
        out.push_str(&text);
        if out.len() > MAX_TEXT {
            return Err(Fault::Fatal(Fatal::CostLimit));
        }
    }
    Ok(Value::string(out))
}

fn compile(pattern: &str) -> Result<Regex, Fault> {
    Regex::new(pattern).map_err(|error| Fault::new(format!("Illegal regex: {error}")))
}

fn find(args: &[Value]) -> Outcome {
    with_strings(args, |text, pattern| Ok(Value::string(compile(pattern)?.find(text).unwrap_or_default())))
}

fn find_all(args: &[Value]) -> Outcome {
    match args {
        [Value::String(text), Value::String(pattern)] => Ok(match_list(&compile(pattern)?, text, -1)),
        [Value::String(text), Value::String(pattern), Value::Int(limit)] => {
            Ok(match_list(&compile(pattern)?, text, *limit))
        }
        _ => Err(Fault::no_overload()),
    }
}

/// Returns up to `limit` matches, or all of them if `limit` is negative.
pub(super) fn match_list(regex: &Regex, text: &str, limit: i64) -> Value {
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);
    Value::list(regex.find_all(text).take(limit).map(Value::string).collect())
}
