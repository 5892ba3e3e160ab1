//! Run-time values of CEL expressions.
//!
//! Follows cel-go's `common/types` and the value types of `k8s.io/apiserver/pkg/cel` in equality (which for
//! some types fails instead of returning false), ordering and formatting in errors. Lists and maps are
//! reference-counted, and device data is read in place.

use core::net::IpAddr;
use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use super::device::{DeviceData, Prepared};
use super::map::Map;
use super::semver::Version;
use super::time::Timestamp;
use super::types;
use super::url::Url;
use schedscope_api::Quantity;

/// An evaluation failure.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Fault {
    /// An error value, which `&&` and `||` can absorb.
    #[error("{0}")]
    Error(Arc<str>),
    /// An error that aborts the evaluation.
    #[error(transparent)]
    Fatal(Fatal),
}

/// The reason why an evaluation was aborted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Fatal {
    /// The cost limit was exceeded.
    #[error("operation cancelled: actual cost limit exceeded")]
    CostLimit,
    /// Upstream panics when it looks up a value of this Go type in a set.
    #[error("internal error: runtime error: hash of unhashable type {0}")]
    Unhashable(&'static str),
    /// Upstream's cost tracker panics when it treats a value as a list. Holds the Go type and the first
    /// method that it lacks.
    #[error("internal error: interface conversion: {0} is not traits.Lister: missing method {1}")]
    NotAList(&'static str, &'static str),
}

impl Fault {
    pub(super) fn new(text: impl Into<Arc<str>>) -> Self {
        Self::Error(text.into())
    }

    /// Converts an error of a CEL function to an error value.
    pub(super) fn from_error(error: impl fmt::Display) -> Self {
        Self::new(error.to_string())
    }

    pub(super) fn no_overload() -> Self {
        Self::new("no such overload")
    }
}

pub(super) type Outcome = Result<Value, Fault>;

/// The implementation of an overload.
pub(super) type Native = fn(&[Value]) -> Outcome;

/// Applies a function to its only argument, which must be a string.
pub(super) fn with_string(args: &[Value], apply: impl Fn(&str) -> Outcome) -> Outcome {
    match args {
        [Value::String(text)] => apply(text),
        _ => Err(Fault::no_overload()),
    }
}

#[derive(Clone, Debug)]
pub(super) enum Value {
    Null,
    Bool(bool),
    Int(i64),
    Uint(u64),
    Double(f64),
    String(Arc<str>),
    Bytes(Arc<[u8]>),
    List(List),
    Map(Map),
    Optional(Option<Arc<Self>>),
    /// A type, by its name.
    Type(Arc<str>),
    /// A duration in nanoseconds.
    Duration(i64),
    Timestamp(Timestamp),
    /// A quantity. One that results from arithmetic (`computed`) never compares equal as the right-hand
    /// operand.
    Quantity {
        amount: Quantity,
        computed: bool,
    },
    Semver(Arc<Version>),
    Ip(IpAddr),
    Cidr {
        address: IpAddr,
        bits: u8,
    },
    Url(Arc<Url>),
    /// A named format, by the name of its constant.
    Format(&'static str),
}

/// A list, stored as elements or as the concatenation of two lists.
#[derive(Clone, Debug)]
pub(super) struct List {
    parts: Parts,
    length: usize,
    /// Number of values that a full traversal visits, including nested lists and maps.
    weight: u64,
}

#[derive(Clone, Debug)]
enum Parts {
    Items(Arc<Vec<Value>>),
    Joined(Arc<(List, List)>),
}

impl List {
    pub(super) fn new(items: Vec<Value>) -> Self {
        let weight = items.iter().map(Value::weight).fold(1, u64::saturating_add);
        Self { length: items.len(), weight, parts: Parts::Items(Arc::new(items)) }
    }

    pub(super) fn len(&self) -> usize {
        self.length
    }

    /// Returns whether the list is a concatenation of two lists.
    pub(super) fn is_joined(&self) -> bool {
        matches!(self.parts, Parts::Joined(_))
    }

    /// Appends elements, in place if the list is not shared.
    pub(super) fn extend(mut self, added: &Self) -> Self {
        if let Parts::Items(items) = &mut self.parts {
            Arc::make_mut(items).extend(added.iter());
            self.length = self.length.saturating_add(added.length);
            self.weight = self.weight.saturating_add(added.weight);
            return self;
        }
        self.joined(added.clone())
    }

    pub(super) fn get(&self, mut index: usize) -> Option<Value> {
        let mut list = self;
        loop {
            match &list.parts {
                Parts::Items(items) => return items.get(index).cloned(),
                Parts::Joined(parts) => {
                    let before = parts.0.len();
                    if index < before {
                        list = &parts.0;
                    } else {
                        index -= before;
                        list = &parts.1;
                    }
                }
            }
        }
    }

    /// Iterates over the elements in order.
    pub(super) fn iter(&self) -> impl Iterator<Item = Value> {
        let mut pending = vec![self];
        let mut current: std::slice::Iter<'_, Value> = [].iter();
        std::iter::from_fn(move || {
            loop {
                if let Some(value) = current.next() {
                    return Some(value.clone());
                }
                match &pending.pop()?.parts {
                    Parts::Items(items) => current = items.iter(),
                    Parts::Joined(parts) => {
                        pending.push(&parts.1);
                        pending.push(&parts.0);
                    }
                }
            }
        })
    }

    /// Concatenates two lists.
    pub(super) fn joined(self, other: Self) -> Self {
        if self.len() == 0 {
            return other;
        }
        if other.len() == 0 {
            return self;
        }
        let length = self.length.saturating_add(other.length);
        let weight = self.weight.saturating_add(other.weight);
        Self { parts: Parts::Joined(Arc::new((self, other))), length, weight }
    }

    pub(super) fn contains(&self, value: &Value) -> bool {
        self.iter().any(|element| value.equal(&element) == Ok(true))
    }
}

impl Value {
    pub(super) fn string(text: impl Into<Arc<str>>) -> Self {
        Self::String(text.into())
    }

    pub(super) fn list(items: Vec<Self>) -> Self {
        Self::List(List::new(items))
    }

    pub(super) fn some(value: Self) -> Self {
        Self::Optional(Some(Arc::new(value)))
    }

    pub(super) fn quantity(amount: Quantity) -> Self {
        Self::Quantity { amount, computed: false }
    }

    /// Converts a device attribute to a value.
    pub(super) fn attribute(prepared: &Prepared) -> Self {
        match prepared {
            Prepared::Int(value) => Self::Int(*value),
            Prepared::Bool(value) => Self::Bool(*value),
            Prepared::String(value) => Self::String(value.clone()),
            Prepared::Version(value) => Self::Semver(value.clone()),
            Prepared::Ints(values) => Self::list(values.iter().map(|v| Self::Int(*v)).collect()),
            Prepared::Bools(values) => Self::list(values.iter().map(|v| Self::Bool(*v)).collect()),
            Prepared::Strings(values) => Self::list(values.iter().map(|v| Self::String(v.clone())).collect()),
            Prepared::Versions(values) => {
                Self::list(values.iter().map(|v| Self::Semver(v.clone())).collect())
            }
        }
    }

    /// Returns the number of values that a full traversal visits.
    pub(super) fn weight(&self) -> u64 {
        match self {
            Self::List(list) => list.weight,
            Self::Map(map) => map.weight(),
            Self::Optional(Some(value)) => value.weight(),
            _ => 1,
        }
    }

    /// Returns the value of the variable `device`.
    pub(super) fn device(device: &Arc<DeviceData>) -> Self {
        Self::Map(Map::Device(device.clone()))
    }

    pub(super) fn type_name(&self) -> &'static str {
        match self {
            Self::Null => "null_type",
            Self::Bool(_) => "bool",
            Self::Int(_) => "int",
            Self::Uint(_) => "uint",
            Self::Double(_) => "double",
            Self::String(_) => "string",
            Self::Bytes(_) => "bytes",
            Self::List(_) => "list",
            Self::Map(_) => "map",
            Self::Optional(_) => types::OPTIONAL,
            Self::Type(_) => "type",
            Self::Duration(_) => "google.protobuf.Duration",
            Self::Timestamp(_) => "google.protobuf.Timestamp",
            Self::Quantity { .. } => types::QUANTITY,
            Self::Semver(_) => types::SEMVER,
            Self::Ip(_) => types::IP,
            Self::Cidr { .. } => types::CIDR,
            Self::Url(_) => types::URL,
            Self::Format(_) => types::FORMAT,
        }
    }

    /// Returns whether this equals `other`. For some types, comparing with a different type is an error.
    pub(super) fn equal(&self, other: &Self) -> Result<bool, Fault> {
        if matches!(self, Self::Null) || matches!(other, Self::Null) {
            return Ok(matches!(self, Self::Null) && matches!(other, Self::Null));
        }
        Ok(match (self, other) {
            (Self::Bool(a), Self::Bool(b)) => a == b,
            (
                Self::Int(_) | Self::Uint(_) | Self::Double(_),
                Self::Int(_) | Self::Uint(_) | Self::Double(_),
            ) => self.compare_numbers(other) == Some(Ordering::Equal),
            (Self::String(a), Self::String(b)) => a == b,
            (Self::Bytes(a), Self::Bytes(b)) => a == b,
            (Self::Duration(a), Self::Duration(b)) => a == b,
            (Self::Timestamp(a), Self::Timestamp(b)) => a == b,
            (Self::Type(a), Self::Type(b)) => a == b,
            (Self::List(a), Self::List(b)) => return equal_lists(a, b),
            (Self::Map(a), Self::Map(b)) => a.equal(b),
            (Self::Optional(Some(a)), Self::Optional(Some(b))) => return a.equal_method(b),
            (Self::Optional(a), Self::Optional(b)) => a.is_none() && b.is_none(),
            (Self::Quantity { amount: a, .. }, Self::Quantity { amount: b, computed: false }) => a == b,
            (Self::Semver(a), Self::Semver(b)) => a == b,
            (Self::Ip(a), Self::Ip(b)) => a == b,
            (Self::Cidr { address: a, bits: x }, Self::Cidr { address: b, bits: y }) => a == b && x == y,
            (Self::Url(a), Self::Url(b)) => a.to_string() == b.to_string(),
            (Self::Format(a), Self::Format(b)) => a == b,
            _ if self.is_kubernetes_type() => return Err(Fault::no_overload()),
            _ => false,
        })
    }

    /// Like `equal`, but without the special case for null on the right-hand side.
    pub(super) fn equal_method(&self, other: &Self) -> Result<bool, Fault> {
        if self.is_kubernetes_type() && matches!(other, Self::Null) {
            return Err(Fault::no_overload());
        }
        self.equal(other)
    }

    /// Returns whether a Kubernetes library, and not CEL itself, defines the value's type.
    pub(super) fn is_kubernetes_type(&self) -> bool {
        matches!(
            self,
            Self::Quantity { .. }
                | Self::Semver(_)
                | Self::Ip(_)
                | Self::Cidr { .. }
                | Self::Url(_)
                | Self::Format(_)
        )
    }

    /// Compares two numbers of any numeric types. Returns `None` for NaN and for non-numeric values.
    fn compare_numbers(&self, other: &Self) -> Option<Ordering> {
        match (self, other) {
            (Self::Int(a), Self::Int(b)) => Some(a.cmp(b)),
            (Self::Uint(a), Self::Uint(b)) => Some(a.cmp(b)),
            (Self::Double(a), Self::Double(b)) => a.partial_cmp(b),
            (Self::Int(a), Self::Uint(b)) => Some(i128::from(*a).cmp(&i128::from(*b))),
            (Self::Uint(a), Self::Int(b)) => Some(i128::from(*a).cmp(&i128::from(*b))),
            (Self::Double(a), Self::Int(b)) => a.partial_cmp(&(*b as f64)),
            (Self::Double(a), Self::Uint(b)) => a.partial_cmp(&(*b as f64)),
            (Self::Int(_) | Self::Uint(_), Self::Double(_)) => {
                other.compare_numbers(self).map(Ordering::reverse)
            }
            _ => None,
        }
    }

    /// Compares two values, or fails if they have no order.
    pub(super) fn compare(&self, other: &Self) -> Result<Ordering, Fault> {
        let number = |value: &Self| matches!(value, Self::Int(_) | Self::Uint(_) | Self::Double(_));
        let nan = |value: &Self| matches!(value, Self::Double(v) if v.is_nan());
        if number(self) {
            if nan(self) || nan(other) {
                return Err(Fault::new("NaN values cannot be ordered"));
            }
            return self.compare_numbers(other).ok_or_else(Fault::no_overload);
        }

        match (self, other) {
            (Self::Bool(a), Self::Bool(b)) => Ok(a.cmp(b)),
            (Self::String(a), Self::String(b)) => Ok(a.cmp(b)),
            (Self::Bytes(a), Self::Bytes(b)) => Ok(a.cmp(b)),
            (Self::Duration(a), Self::Duration(b)) => Ok(a.cmp(b)),
            (Self::Timestamp(a), Self::Timestamp(b)) => Ok(a.cmp(b)),
            _ => Err(Fault::no_overload()),
        }
    }

    /// Converts the content of an optional for a selection. Upstream passes on the native Go value, and for
    /// some types fails to convert it back.
    pub(super) fn unwrapped(&self) -> Outcome {
        let go_type = match self {
            Self::Optional(None) => return Ok(Self::Null),
            Self::Optional(Some(value)) => return value.unwrapped(),
            Self::Map(map) => return Ok(Self::Map(map.plain())),
            Self::Quantity { .. } => "*resource.Quantity",
            Self::Semver(_) => "semver.Version",
            Self::Ip(_) => "netip.Addr",
            Self::Cidr { .. } => "netip.Prefix",
            Self::Url(_) => "*url.URL",
            other => return Ok(other.clone()),
        };
        Err(Fault::new(format!(
            "unsupported conversion to ref.Val: ({go_type}){}",
            super::text::go_value(self)
        )))
    }

    /// Returns whether values of this type are ordered.
    pub(super) fn is_comparable(&self) -> bool {
        matches!(
            self,
            Self::Bool(_)
                | Self::Int(_)
                | Self::Uint(_)
                | Self::Double(_)
                | Self::String(_)
                | Self::Bytes(_)
                | Self::Duration(_)
                | Self::Timestamp(_)
        )
    }

    /// Returns whether this is a zero value, for which `optional.ofNonZeroValue` returns `optional.none()`.
    pub(super) fn is_zero(&self) -> bool {
        match self {
            Self::Null => true,
            Self::Bool(value) => !value,
            Self::Int(value) => *value == 0,
            Self::Uint(value) => *value == 0,
            Self::Double(value) => value.abs() <= 0.0,
            Self::String(value) => value.is_empty(),
            Self::Bytes(value) => value.is_empty(),
            Self::List(list) => list.len() == 0,
            Self::Map(map) => map.len() == 0,
            Self::Duration(value) => *value == 0,
            Self::Timestamp(value) => value.is_go_zero(),
            _ => false,
        }
    }
}

/// A pair of elements that cannot be compared counts as equal. In a concatenated list it is an error instead, unless
/// another pair differs.
fn equal_lists(a: &List, b: &List) -> Result<bool, Fault> {
    if a.len() != b.len() {
        return Ok(false);
    }

    let mut first_fault = None;
    for (left, right) in (0..a.len()).map_while(|index| a.get(index).zip(b.get(index))) {
        match left.equal(&right) {
            Ok(true) => {}
            Ok(false) => return Ok(false),
            Err(fault) => first_fault = first_fault.or(Some(fault)),
        }
    }

    match first_fault {
        Some(fault) if a.is_joined() => Err(fault),
        _ => Ok(true),
    }
}
