//! The static types of CEL expressions, and their names in error messages.

use std::fmt;
use std::sync::Arc;

use super::stack::with_stack;

/// The static type of an expression.
#[expect(clippy::enum_variant_names, reason = "CEL calls the type of types `type`")]
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Type {
    Dyn,
    Any,
    Error,
    Null,
    Bool,
    Int,
    Uint,
    Double,
    String,
    Bytes,
    Duration,
    Timestamp,
    List(Arc<Self>),
    Map(Arc<Self>, Arc<Self>),
    /// The type of types.
    Type(Option<Arc<Self>>),
    /// A named type with parameters.
    Opaque(&'static str, Arc<[Self]>),
    /// An object with fields or functions of its own.
    Struct(&'static str),
    /// A type parameter of an overload, such as `A` in `list(A)`.
    Param(char),
    /// A type variable: a type that is inferred from how the expression is used.
    Var(usize),
}

pub(super) const OPTIONAL: &str = "optional_type";
pub(super) const DEVICE: &str = "kubernetes.DRADevice";
pub(super) const QUANTITY: &str = "kubernetes.Quantity";
pub(super) const SEMVER: &str = "kubernetes.Semver";
pub(super) const URL: &str = "kubernetes.URL";
pub(super) const FORMAT: &str = "kubernetes.NamedFormat";
pub(super) const IP: &str = "net.IP";
pub(super) const CIDR: &str = "net.CIDR";

impl Type {
    pub(super) fn list(element: Self) -> Self {
        Self::List(Arc::new(element))
    }

    pub(super) fn map(key: Self, value: Self) -> Self {
        Self::Map(Arc::new(key), Arc::new(value))
    }

    pub(super) fn optional(value: Self) -> Self {
        Self::Opaque(OPTIONAL, Arc::new([value]))
    }

    /// Returns the type parameters, in order.
    pub(super) fn parameters(&self) -> Vec<&Self> {
        match self {
            Self::List(element) => vec![element],
            Self::Map(key, value) => vec![key, value],
            Self::Type(ty) => ty.as_deref().into_iter().collect(),
            Self::Opaque(_, parameters) => parameters.iter().collect(),
            _ => Vec::new(),
        }
    }

    /// Returns the run-time name, without parameters.
    pub(super) fn name(&self) -> String {
        match self {
            Self::Dyn => "dyn",
            Self::Any => "google.protobuf.Any",
            Self::Error => "error",
            Self::Null => "null_type",
            Self::Bool => "bool",
            Self::Int => "int",
            Self::Uint => "uint",
            Self::Double => "double",
            Self::String => "string",
            Self::Bytes => "bytes",
            Self::Duration => "google.protobuf.Duration",
            Self::Timestamp => "google.protobuf.Timestamp",
            Self::List(_) => "list",
            Self::Map(..) => "map",
            Self::Type(_) => "type",
            Self::Opaque(name, _) | Self::Struct(name) => name,
            Self::Param(letter) => return letter.to_string(),
            Self::Var(number) => return format!("_var{number}"),
        }
        .to_owned()
    }

    /// Returns the run-time name, with parameters.
    pub(super) fn full_name(&self) -> String {
        let parameters = self.parameters();
        match self {
            Self::Param(_) | Self::Var(_) => format!("<{}>", self.name()),
            _ if parameters.is_empty() => self.name(),
            _ => {
                let parameters: Vec<String> = parameters.into_iter().map(Self::full_name).collect();
                format!("{}({})", self.name(), parameters.join(", "))
            }
        }
    }

    pub(super) fn is_dyn(&self) -> bool {
        matches!(self, Self::Dyn | Self::Any)
    }

    /// Returns whether `null` is accepted in place of a value of this type.
    pub(super) fn is_nullable(&self) -> bool {
        matches!(self, Self::Duration | Self::Timestamp | Self::Opaque(..) | Self::Struct(_))
    }

    /// Returns `(T, true)` for `optional_type(T)`, and `(self, false)` for any other type.
    pub(super) fn unwrap_optional(&self) -> (Self, bool) {
        match self {
            Self::Opaque(OPTIONAL, parameters) => (parameters.first().cloned().unwrap_or(Self::Dyn), true),
            other => (other.clone(), false),
        }
    }

    /// Returns whether the types are equal apart from their parameters.
    pub(super) fn has_same_constructor(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::List(_), Self::List(_)) | (Self::Map(..), Self::Map(..)) => true,
            (Self::Opaque(a, _), Self::Opaque(b, _)) => a == b,
            _ => self == other,
        }
    }

    /// Copies the type, replacing each part for which `replacement` returns a type.
    pub(super) fn replace(&self, replacement: &mut impl FnMut(&Self) -> Option<Self>) -> Self {
        with_stack(|| {
            replacement(self).unwrap_or_else(|| match self {
                Self::List(element) => Self::list(element.replace(replacement)),
                Self::Map(key, value) => Self::map(key.replace(replacement), value.replace(replacement)),
                Self::Type(Some(ty)) => Self::Type(Some(ty.replace(replacement).into())),
                Self::Opaque(name, parameters) => {
                    Self::Opaque(name, parameters.iter().map(|ty| ty.replace(replacement)).collect())
                }
                other => other.clone(),
            })
        })
    }
}

/// Formats the type as it appears in type errors.
impl fmt::Display for Type {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = match self {
            Self::Any => "any".to_owned(),
            Self::Duration => "duration".to_owned(),
            Self::Timestamp => "timestamp".to_owned(),
            Self::Error => "!error!".to_owned(),
            Self::Null => "null".to_owned(),
            _ => self.name(),
        };
        f.write_str(&name)?;
        let parameters = self.parameters();
        for (i, parameter) in parameters.iter().enumerate() {
            write!(f, "{}{parameter}", if i == 0 { "(" } else { ", " })?;
        }
        if parameters.is_empty() { Ok(()) } else { f.write_str(")") }
    }
}
