//! Decodes JSON into a known type as Go's `encoding/json` does, with the same error messages.
//!
//! Extender responses are third-party JSON, and decoding errors appear in Events and pod conditions. They are
//! therefore decoded by Go's rules: only the first value is read; keys are case-insensitive; unknown keys are
//! ignored; `null` leaves a value unchanged or resets it; the first type mismatch is reported at the end;
//! duplicate keys are decoded into the same value. The result is JSON with the type's field names, ready for
//! serde.

mod decode;
mod error;
mod scan;
mod text;
mod time;

#[cfg(test)]
mod tests;

use serde_json::Value;

pub use error::JsonError;
pub use time::TimeError;

/// A Go type, as far as decoding and its errors depend on it.
#[derive(Debug)]
pub(super) enum GoType {
    Bool,
    Int32,
    Int64,
    /// A type of kind string, with its name.
    Text(&'static str),
    Pointer(&'static Self),
    Slice(&'static str, &'static Self),
    /// A map with string keys.
    Map(&'static str, &'static Self),
    Struct(&'static GoStruct),
    /// `resource.Quantity`, which has its own `UnmarshalJSON`.
    Quantity,
    /// `metav1.Time`, which has its own `UnmarshalJSON`.
    Time,
    /// `metav1.FieldsV1`, which accepts any JSON.
    Anything,
}

/// A Go struct.
#[derive(Debug)]
pub(super) struct GoStruct {
    /// The name without the package.
    pub name: &'static str,
    /// The package-qualified name.
    pub full_name: &'static str,
    pub fields: &'static [GoField],
}

/// A field of a Go struct.
#[derive(Debug)]
pub(super) struct GoField {
    /// The name in JSON.
    pub name: &'static str,
    pub ty: &'static GoType,
    /// The embedded struct that declares the field, or empty for a direct field.
    pub embedded: &'static str,
}

impl GoType {
    /// Returns the type name used in error messages.
    fn name(&self) -> &'static str {
        match self {
            Self::Bool => "bool",
            Self::Int32 => "int32",
            Self::Int64 => "int64",
            Self::Text(name) | Self::Slice(name, _) | Self::Map(name, _) => name,
            Self::Pointer(target) => target.name(),
            Self::Struct(go_struct) => go_struct.full_name,
            Self::Quantity => "resource.Quantity",
            Self::Time => "v1.Time",
            Self::Anything => "v1.FieldsV1",
        }
    }
}

/// Returns whether the text starts with a complete value. A number is complete only if something follows it.
pub fn is_complete(text: &str) -> bool {
    scan::first_value(text)
        .is_ok_and(|value| value.end < text.len() || !text.ends_with(|c: char| c.is_ascii_digit()))
}

/// Decodes the first value of the text. Go zero values are null or omitted, except that strings are never
/// null.
///
/// # Errors
/// Returns the error that Go's decoder would return.
pub(super) fn decode(text: &str, ty: &GoType) -> Result<Value, JsonError> {
    let value = text.get(scan::first_value(text)?).unwrap_or_default();
    decode::decode(value, ty)
}
