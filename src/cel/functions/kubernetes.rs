//! The Kubernetes CEL libraries for quantities and semantic versions.

use std::cmp::Ordering;
use std::sync::Arc;

use super::super::semver::{Version, VersionError};
use super::super::value::{Fault, Native, Outcome, Value, with_string};
use schedscope_api::Quantity;
use schedscope_api::quantity::{Format, QuantityError};

pub(super) fn native(overload: &str) -> Option<Native> {
    Some(match overload {
        "string_to_quantity" => |args| with_string(args, |text| parse(text).map(Value::quantity)),
        "is_quantity_string" => |args| with_string(args, |text| Ok(Value::Bool(parse(text).is_ok()))),
        "quantity_sign" => |args| amount(args, |a| Ok(Value::Int(i64::from(a.signum())))),
        "quantity_is_greater_than" | "semver_is_greater_than" => {
            |args| compare(args, |order| Value::Bool(order.is_gt()))
        }
        "quantity_is_less_than" | "semver_is_less_than" => {
            |args| compare(args, |order| Value::Bool(order.is_lt()))
        }
        "quantity_compare_to" | "semver_compare_to" => |args| compare(args, |order| Value::Int(order as i64)),
        "quantity_get_float" => |args| amount(args, |a| Ok(Value::Double(a.as_approximate_f64()))),
        "quantity_get_int" => |args| {
            amount(args, |a| {
                a.as_int64().map(Value::Int).ok_or_else(|| Fault::new("cannot convert value to integer"))
            })
        },
        "quantity_is_integer" => |args| amount(args, |a| Ok(Value::Bool(a.as_int64().is_some()))),
        "quantity_add" | "quantity_add_int" => |args| combine(args, |a, b| a + b),
        "quantity_sub" | "quantity_sub_int" => |args| combine(args, |a, b| a - b),
        "string_to_semver" | "string_bool_to_semver" => |args| {
            let version = semver(args)?.map_err(Fault::from_error)?;
            Ok(Value::Semver(Arc::new(version)))
        },
        "is_semver_string" | "is_semver_string_bool" => |args| Ok(Value::Bool(semver(args)?.is_ok())),
        "semver_major" => |args| part(args, Version::major),
        "semver_minor" => |args| part(args, Version::minor),
        "semver_patch" => |args| part(args, Version::patch),
        _ => return None,
    })
}

fn parse(text: &str) -> Result<Quantity, Fault> {
    text.parse().map_err(|error: QuantityError| Fault::new(error.reason.upstream_message()))
}

fn amount(args: &[Value], apply: impl Fn(Quantity) -> Outcome) -> Outcome {
    match args {
        [Value::Quantity { amount, .. }] => apply(*amount),
        _ => Err(Fault::no_overload()),
    }
}

fn compare(args: &[Value], to_value: impl Fn(Ordering) -> Value) -> Outcome {
    match args {
        [Value::Quantity { amount: a, .. }, Value::Quantity { amount: b, .. }] => Ok(to_value(a.cmp(b))),
        [Value::Semver(a), Value::Semver(b)] => Ok(to_value(a.cmp(b))),
        _ => Err(Fault::no_overload()),
    }
}

fn combine(args: &[Value], apply: fn(Quantity, Quantity) -> Quantity) -> Outcome {
    let (a, b) = match args {
        [Value::Quantity { amount: a, .. }, Value::Quantity { amount: b, .. }] => (*a, *b),
        [Value::Quantity { amount, .. }, Value::Int(value)] => {
            (*amount, Quantity::from_value(*value).with_format(Format::DecimalExponent))
        }
        _ => return Err(Fault::no_overload()),
    };
    Ok(Value::Quantity { amount: apply(a, b), computed: true })
}

fn semver(args: &[Value]) -> Result<Result<Version, VersionError>, Fault> {
    match args {
        [Value::String(text)] | [Value::String(text), Value::Bool(false)] => Ok(Version::parse(text)),
        [Value::String(text), Value::Bool(true)] => Ok(Version::parse_normalized(text)),
        _ => Err(Fault::no_overload()),
    }
}

fn part(args: &[Value], component: fn(&Version) -> u64) -> Outcome {
    match args {
        [Value::Semver(version)] => Ok(Value::Int(component(version).cast_signed())),
        _ => Err(Fault::no_overload()),
    }
}
