//! `string.format`, with clauses such as `%s`, `%d` and `%.2f`.
//!
//! Follows cel-go's `ext/formatting.go` with the locale `en_US`.

use super::super::checker::Checked;
use super::super::syntax::ast::{Expr, ExprKind, Id};
use super::super::text::{go_general, plain_double};
use super::super::types::Type;
use super::super::value::{List, Value};
use super::conversions::seconds;
use schedscope_api::go_quoted;

/// A clause in a format string.
#[derive(Clone, Copy, Debug)]
enum Clause {
    Text,
    Decimal,
    Fixed(usize),
    Scientific(usize),
    Binary,
    Hex(bool),
    Octal,
}

/// A segment of a format string.
enum Piece {
    Literal(String),
    Clause(Clause),
}

/// An error from `string.format`. The messages match cel-go's.
#[derive(Debug, thiserror::Error)]
pub(crate) enum FormatError {
    #[error("index {0} out of range")]
    MissingArgument(usize),
    #[error("unexpected end of string")]
    UnexpectedEnd,
    #[error("{PRECISION_ERROR}: could not find end of precision specifier")]
    UnterminatedPrecision,
    #[error(
        "{PRECISION_ERROR}: error while converting precision to integer: strconv.Atoi: parsing {}: {}",
        go_quoted(digits),
        if digits.is_empty() { "invalid syntax" } else { "value out of range" }
    )]
    InvalidPrecision { digits: String },
    #[error("could not parse formatting clause: unrecognized formatting clause \"{0}\"")]
    UnknownClause(char),
    #[error("error during formatting: {accepted}, was given {actual}")]
    WrongType { accepted: &'static str, actual: String },
    #[error("error during formatting: no formatting function for map key of type {0}")]
    MapKey(&'static str),
    #[error("error during formatting: no formatting function for {0}")]
    Element(&'static str),
    #[error("error during formatting: could not convert argument \"invalid UTF-8\" to string")]
    InvalidUtf8,
    #[error("too many arguments supplied to string.format (expected {expected}, got {actual})")]
    ExtraArguments { expected: usize, actual: usize },
}

const PRECISION_ERROR: &str = "could not parse formatting clause: error while parsing precision";
const DEFAULT_PRECISION: usize = 6;
/// The value to which the precision is clamped. No double has more digits.
const MAX_PRECISION: usize = 1100;

/// Parses a format string. `count` is the number of arguments.
fn pieces(pattern: &str, count: usize) -> Result<Vec<Piece>, FormatError> {
    let mut out = Vec::new();
    let mut literal = String::new();
    let mut used = 0;
    let mut chars = pattern.chars().peekable();
    while let Some(c) = chars.next() {
        if c != '%' {
            literal.push(c);
            continue;
        }
        if chars.next_if_eq(&'%').is_some() {
            literal.push('%');
            continue;
        }

        if used >= count {
            return Err(FormatError::MissingArgument(used));
        }
        used += 1;

        let mut kind = chars.next().ok_or(FormatError::UnexpectedEnd)?;
        let mut precision = DEFAULT_PRECISION;
        if kind == '.' {
            let digits: String = std::iter::from_fn(|| chars.next_if(char::is_ascii_digit)).collect();
            kind = chars.next().ok_or(FormatError::UnterminatedPrecision)?;
            let Ok(number) = digits.parse::<i64>() else {
                return Err(FormatError::InvalidPrecision { digits });
            };
            precision = usize::try_from(number).unwrap_or(0).min(MAX_PRECISION);
        }

        let clause = match kind {
            's' => Clause::Text,
            'd' => Clause::Decimal,
            'f' => Clause::Fixed(precision),
            'e' => Clause::Scientific(precision),
            'b' => Clause::Binary,
            'x' => Clause::Hex(false),
            'X' => Clause::Hex(true),
            'o' => Clause::Octal,
            other => return Err(FormatError::UnknownClause(other)),
        };

        out.push(Piece::Literal(std::mem::take(&mut literal)));
        out.push(Piece::Clause(clause));
    }

    out.push(Piece::Literal(literal));
    Ok(out)
}

/// Formats `values` according to `pattern`.
pub(super) fn format(pattern: &str, values: &List) -> Result<String, FormatError> {
    let mut out = String::new();
    let mut arguments = values.iter();
    for piece in pieces(pattern, values.len())? {
        match piece {
            Piece::Literal(text) => out.push_str(&text),
            Piece::Clause(clause) => {
                let value = arguments.next().unwrap_or(Value::Null);
                out.push_str(&apply(clause, &value)?);
            }
        }
    }
    Ok(out)
}

/// Returns the error for a type that a clause does not accept.
fn wrong_type(clause: Clause, name: &str) -> FormatError {
    let accepted = match clause {
        Clause::Text => {
            "string clause can only be used on strings, bools, bytes, ints, doubles, maps, lists, types, durations, and timestamps"
        }
        Clause::Decimal => "decimal clause can only be used on integers",
        Clause::Fixed(_) => "fixed-point clause can only be used on doubles",
        Clause::Scientific(_) => "scientific clause can only be used on doubles",
        Clause::Binary => "only integers and bools can be formatted as binary",
        Clause::Hex(_) => "only integers, byte buffers, and strings can be formatted as hex",
        Clause::Octal => "octal clause can only be used on integers",
    };
    FormatError::WrongType { accepted, actual: name.to_owned() }
}

fn apply(clause: Clause, value: &Value) -> Result<String, FormatError> {
    let mismatch = || wrong_type(clause, value.type_name());
    Ok(match (clause, value) {
        (Clause::Text, value) => return as_text(value),
        (Clause::Decimal, Value::Int(value)) => value.to_string(),
        (Clause::Decimal, Value::Uint(value)) => value.to_string(),
        (Clause::Fixed(precision), value) => fixed(number(value).ok_or_else(mismatch)?, precision),
        (Clause::Scientific(precision), value) => scientific(number(value).ok_or_else(mismatch)?, precision),
        (Clause::Binary, Value::Int(value)) => signed(*value, |n| format!("{n:b}")),
        (Clause::Binary, Value::Uint(value)) => format!("{value:b}"),
        (Clause::Binary, Value::Bool(value)) => u8::from(*value).to_string(),
        (Clause::Hex(upper), Value::Int(value)) => cased(upper, signed(*value, |n| format!("{n:x}"))),
        (Clause::Hex(upper), Value::Uint(value)) => cased(upper, format!("{value:x}")),
        (Clause::Hex(upper), Value::String(text)) => cased(upper, hex(text.as_bytes())),
        (Clause::Hex(upper), Value::Bytes(bytes)) => cased(upper, hex(bytes)),
        (Clause::Octal, Value::Int(value)) => signed(*value, |n| format!("{n:o}")),
        (Clause::Octal, Value::Uint(value)) => format!("{value:o}"),
        _ => return Err(mismatch()),
    })
}

fn signed(value: i64, digits: impl Fn(u64) -> String) -> String {
    format!("{}{}", if value < 0 { "-" } else { "" }, digits(value.unsigned_abs()))
}

fn cased(upper: bool, text: String) -> String {
    if upper { text.to_ascii_uppercase() } else { text }
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn number(value: &Value) -> Option<f64> {
    match value {
        Value::Double(value) => Some(*value),
        Value::String(text) => match &**text {
            "NaN" => Some(f64::NAN),
            "Infinity" => Some(f64::INFINITY),
            "-Infinity" => Some(f64::NEG_INFINITY),
            _ => None,
        },
        _ => None,
    }
}

fn non_finite(value: f64) -> Option<String> {
    if value.is_nan() {
        Some("NaN".to_owned())
    } else if value.is_infinite() {
        Some(if value > 0.0 { "∞" } else { "-∞" }.to_owned())
    } else {
        None
    }
}

/// Formats in fixed-point notation with English thousands separators.
fn fixed(value: f64, precision: usize) -> String {
    if let Some(text) = non_finite(value) {
        return text;
    }

    let text = format!("{value:.precision$}");
    let (sign, digits) = text.strip_prefix('-').map_or(("", text.as_str()), |rest| ("-", rest));
    let (whole, point_and_fraction) = digits.split_at(digits.find('.').unwrap_or(digits.len()));

    let mut out = sign.to_owned();
    for (index, digit) in whole.chars().enumerate() {
        if index > 0 && (whole.len() - index) % 3 == 0 {
            out.push(',');
        }
        out.push(digit);
    }
    out.push_str(point_and_fraction);
    out
}

/// Formats in scientific notation as the English locale does.
fn scientific(value: f64, precision: usize) -> String {
    non_finite(value).unwrap_or_else(|| {
        let text = format!("{value:.precision$e}");
        let (mantissa, exponent) = text.split_once('e').unwrap_or((&text, "0"));
        let negative = exponent.starts_with('-');
        let digits = exponent.trim_start_matches('-');
        let superscript: String = format!("{digits:0>2}")
            .chars()
            .filter_map(|c| "⁰¹²³⁴⁵⁶⁷⁸⁹".chars().nth(c.to_digit(10)? as usize))
            .collect();
        format!("{mantissa}\u{202f}×\u{202f}10{}{superscript}", if negative { "⁻" } else { "" })
    })
}

fn as_text(value: &Value) -> Result<String, FormatError> {
    Ok(match value {
        Value::List(list) => {
            let elements: Result<Vec<String>, FormatError> =
                list.iter().map(|element| nested(&element)).collect();
            format!("[{}]", elements?.join(", "))
        }
        Value::Map(map) => {
            let mut entries = Vec::new();
            for (key, value) in map.entries() {
                let key = match &key {
                    Value::String(text) => go_quoted(text),
                    Value::Bool(_) | Value::Int(_) | Value::Uint(_) => as_text(&key)?,
                    other => return Err(FormatError::MapKey(other.type_name())),
                };
                entries.push((key, nested(&value)?));
            }

            entries.sort();
            let entries: Vec<String> =
                entries.into_iter().map(|(key, value)| format!("{key}:{value}")).collect();
            format!("{{{}}}", entries.join(", "))
        }
        Value::Int(value) => value.to_string(),
        Value::Uint(value) => value.to_string(),
        Value::Double(value) => go_general(*value),
        Value::Bool(value) => value.to_string(),
        Value::String(text) => text.to_string(),
        Value::Timestamp(value) => value.to_string(),
        Value::Bytes(bytes) => match std::str::from_utf8(bytes) {
            Ok(text) => text.to_owned(),
            Err(_) => return Err(FormatError::InvalidUtf8),
        },
        Value::Duration(nanos) => format!("{}s", plain_double(seconds(*nanos))),
        Value::Type(name) => name.to_string(),
        Value::Null => "null".to_owned(),
        other => return Err(wrong_type(Clause::Text, other.type_name())),
    })
}

/// Formats a value inside a list or map.
fn nested(value: &Value) -> Result<String, FormatError> {
    Ok(match value {
        Value::String(text) => go_quoted(text),
        Value::Bytes(_) => format!("b{}", go_quoted(&as_text(value)?)),
        Value::Timestamp(_) => format!("timestamp({})", go_quoted(&as_text(value)?)),
        Value::Duration(_) => format!("duration({})", go_quoted(&as_text(value)?)),
        Value::Double(value) if value.is_nan() => go_quoted("NaN"),
        Value::Double(value) if value.is_infinite() => go_quoted(if *value > 0.0 { "+Inf" } else { "-Inf" }),
        Value::Double(value) => format!("{value:.6}"),
        Value::Int(_)
        | Value::Uint(_)
        | Value::Bool(_)
        | Value::Null
        | Value::Type(_)
        | Value::List(_)
        | Value::Map(_) => as_text(value)?,
        other => return Err(FormatError::Element(other.type_name())),
    })
}

/// Checks a constant format string against its argument types. Returns the first error and its node.
pub(in super::super) fn check(
    call: Id,
    pattern: &str,
    args: &[&Expr],
    checked: &Checked,
) -> Option<(Id, FormatError)> {
    let pieces = match pieces(pattern, args.len()) {
        Ok(pieces) => pieces,
        Err(error) => return Some((call, error)),
    };
    let clauses: Vec<Clause> = pieces
        .iter()
        .filter_map(|piece| match piece {
            Piece::Clause(clause) => Some(*clause),
            Piece::Literal(_) => None,
        })
        .collect();
    for (clause, arg) in clauses.iter().zip(args) {
        if let Some(rejected) = find_rejected_argument(*clause, arg, checked) {
            let name = checked.types.get(rejected).map(Type::name).unwrap_or_default();
            return Some((rejected, wrong_type(*clause, &name)));
        }
    }
    let expected = clauses.len();
    let actual = args.len();
    (actual > expected).then_some((call, FormatError::ExtraArguments { expected, actual }))
}

/// Returns the node whose type a clause does not accept, if any.
fn find_rejected_argument(clause: Clause, arg: &Expr, checked: &Checked) -> Option<Id> {
    let ty = checked.types.get(arg.id)?;
    if matches!(ty, Type::Dyn) {
        return None;
    }

    let find_in = |part: &Expr| find_rejected_argument(clause, part, checked);
    match (clause, &arg.kind) {
        (Clause::Text, ExprKind::List(elements)) => {
            elements.iter().find_map(|element| find_in(&element.value))
        }
        (Clause::Text, ExprKind::Map(entries)) => {
            entries.iter().find_map(|entry| find_in(&entry.key).or_else(|| find_in(&entry.value)))
        }
        _ if accepts_type(clause, ty) => None,
        _ => Some(arg.id),
    }
}

fn accepts_type(clause: Clause, ty: &Type) -> bool {
    match clause {
        Clause::Text => matches!(
            ty,
            Type::List(_)
                | Type::Map(..)
                | Type::Int
                | Type::Uint
                | Type::Double
                | Type::Bool
                | Type::String
                | Type::Timestamp
                | Type::Bytes
                | Type::Duration
                | Type::Type(_)
                | Type::Null
        ),
        Clause::Decimal | Clause::Octal => matches!(ty, Type::Int | Type::Uint),
        Clause::Fixed(_) | Clause::Scientific(_) => matches!(ty, Type::Double | Type::String),
        Clause::Binary => matches!(ty, Type::Int | Type::Uint | Type::Bool),
        Clause::Hex(_) => matches!(ty, Type::Int | Type::Uint | Type::String | Type::Bytes),
    }
}
