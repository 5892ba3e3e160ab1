//! The errors of Go's `encoding/json`, with Go's messages.

use super::time::TimeError;
use schedscope_api::quantity::QuantityReason;

/// An error decoding the response of an extender.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the variants describe the fields")]
pub enum JsonError {
    /// The text has no value.
    #[error("EOF")]
    Empty,
    /// The text ends inside the value.
    #[error("unexpected EOF")]
    UnexpectedEnd,
    /// `byte` is not valid at the position that `context` describes (`SyntaxError`).
    #[error("invalid character {} {context}", quote_char(*byte))]
    InvalidCharacter { byte: u8, context: String },
    /// A top-level JSON `value` does not fit the Go type `ty` (`UnmarshalTypeError`).
    #[error("json: cannot unmarshal {value} into Go value of type {ty}")]
    ValueType { value: String, ty: &'static str },
    /// A JSON `value` does not fit the Go type `ty` of the field at `path` in the struct `owner`.
    #[error("json: cannot unmarshal {value} into Go struct field {owner}.{} of type {ty}", path.join("."))]
    FieldType { value: String, owner: &'static str, path: Vec<&'static str>, ty: &'static str },
    /// A quantity is invalid.
    #[error("{}", .0.upstream_message())]
    Quantity(QuantityReason),
    /// A time is invalid.
    #[error(transparent)]
    Time(#[from] TimeError),
    /// Go accepts the value, but schedscope's object types do not. Holds serde's message.
    #[error("json: {0}")]
    Projection(String),
}

/// Quotes a byte as Go does. A byte of a multi-byte character is shown as the code point with that value.
fn quote_char(byte: u8) -> String {
    match byte {
        b'\'' => "'\\''".to_owned(),
        0x07 => "'\\a'".to_owned(),
        0x08 => "'\\b'".to_owned(),
        0x0b => "'\\v'".to_owned(),
        0x0c => "'\\f'".to_owned(),
        b'\n' => "'\\n'".to_owned(),
        b'\r' => "'\\r'".to_owned(),
        b'\t' => "'\\t'".to_owned(),
        b'\\' => "'\\\\'".to_owned(),
        0..=0x1f | 0x7f => format!("'\\x{byte:02x}'"),
        0x80..=0xa0 | 0xad => format!("'\\u{byte:04x}'"),
        _ => format!("'{}'", char::from(byte)),
    }
}
