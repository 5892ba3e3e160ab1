//! Decodes the JSON of an extender's response with the tolerance that extenders rely on.
//!
//! As in kube-scheduler, only the first value is read, field names are case-insensitive, unknown fields are
//! ignored, and a missing or `null` field has the zero value of its type.

use serde::de::value::{MapDeserializer, SeqDeserializer};
use serde::de::{DeserializeOwned, DeserializeSeed, Error as _, IntoDeserializer, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, forward_to_deserialize_any};
use serde_json::{Error, Map, Value};

/// An error decoding the response of an extender. All messages but the last match kube-scheduler's.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the variants describe the fields")]
pub enum JsonError {
    /// The body has no value.
    #[error("EOF")]
    Empty,
    /// The body ends inside the value.
    #[error("unexpected EOF")]
    UnexpectedEnd,
    /// The body is a word that only begins like `literal`.
    #[error("invalid character {found:?} in literal {literal} (expecting {expected:?})")]
    Literal { literal: &'static str, found: char, expected: char },
    /// The whole body is a value of the wrong type.
    #[error("json: cannot unmarshal {found} into Go value of type v1.{expected}")]
    BodyType { found: &'static str, expected: &'static str },
    // DIVERGES: The error message for a malformed response of an extender can differ from kube-scheduler's.
    /// Any other error, with serde's message.
    #[error("invalid response from the extender: {0}")]
    Invalid(String),
}

/// The body of a response.
pub(super) trait Body: DeserializeOwned {
    /// The name of the type in `k8s.io/kube-scheduler/extender/v1`.
    const NAME: &'static str;
    /// The JSON type of the body.
    const JSON_TYPE: &'static str = "object";
}

/// Returns whether the text starts with a complete value. A number is complete only if something follows it.
pub fn is_complete(text: &str) -> bool {
    let ends_with_digit = text.ends_with(|c: char| c.is_ascii_digit());
    first_value(text).is_ok_and(|value| !(value.is_number() && ends_with_digit))
}

/// Decodes the first value of the text.
pub(super) fn decode<T: Body>(text: &str) -> Result<T, JsonError> {
    let value = first_value(text)?;
    let found = match value {
        Value::Null => T::JSON_TYPE,
        Value::Bool(_) => "bool",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    };
    if found != T::JSON_TYPE {
        return Err(JsonError::BodyType { found, expected: T::NAME });
    }
    // DIVERGES: In the nodes that an extender returns, only the fields that the scheduler reads are checked.
    T::deserialize(Tolerant(&value)).map_err(|error| JsonError::Invalid(error.to_string()))
}

/// Parses the only part of a response body that the scheduler reads.
///
/// # Errors
/// Returns the error with which the call fails if the text does not start with a JSON value.
pub fn first_value(text: &str) -> Result<Value, JsonError> {
    let start = text.trim_start_matches([' ', '\t', '\r', '\n']);
    if start.is_empty() {
        return Err(JsonError::Empty);
    }
    // DIVERGES: A response of an extender is invalid if it has an unpaired surrogate, a number beyond the range of a
    // float, `-0` as an integer, or 128 levels of nesting.
    Value::deserialize(&mut serde_json::Deserializer::from_str(text)).map_err(|error| {
        if error.is_eof() {
            return JsonError::UnexpectedEnd;
        }
        misspelled_literal(start).unwrap_or_else(|| JsonError::Invalid(error.to_string()))
    })
}

/// Returns the error for a plain text such as `not found`, whose first letter begins a JSON literal.
fn misspelled_literal(text: &str) -> Option<JsonError> {
    let literal = ["null", "true", "false"].into_iter().find(|literal| literal.get(..1) == text.get(..1))?;
    let (found, expected) = text.chars().zip(literal.chars()).find(|(found, expected)| found != expected)?;
    Some(JsonError::Literal { literal, found, expected })
}

/// A deserializer that matches field names in any case, and reads `null` as the zero value of a string, an
/// `i64`, a list, a map or a struct.
#[derive(Clone, Copy)]
struct Tolerant<'de>(&'de Value);

impl<'de> Deserializer<'de> for Tolerant<'de> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.0 {
            Value::Array(items) => visitor.visit_seq(SeqDeserializer::new(items.iter().map(Self))),
            Value::Object(object) => {
                let entries = object.iter().map(|(key, value)| (key.as_str(), Self(value)));
                visitor.visit_map(MapDeserializer::new(entries))
            }
            scalar => scalar.deserialize_any(visitor),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.0.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.0.is_null() { visitor.visit_str("") } else { self.deserialize_any(visitor) }
    }

    fn deserialize_i64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.0.is_null() { visitor.visit_i64(0) } else { self.deserialize_any(visitor) }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.0.is_null() {
            return visitor.visit_seq(SeqDeserializer::new(std::iter::empty::<Self>()));
        }
        self.deserialize_any(visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.0.is_null() {
            return visitor.visit_map(Fields { object: None, names: &[] });
        }
        self.deserialize_any(visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        names: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        match self.0 {
            Value::Null | Value::Object(_) => visitor.visit_map(Fields { object: self.0.as_object(), names }),
            // A derived visitor would accept a list of the fields.
            _ => Err(Error::custom("expected an object")),
        }
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i128 u8 u16 u32 u64 u128 f32 f64 char str bytes byte_buf unit unit_struct
        newtype_struct tuple tuple_struct enum identifier ignored_any
    }
}

impl<'de> IntoDeserializer<'de, Error> for Tolerant<'de> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

/// Yields every field of a struct, with `null` for those that the object lacks.
struct Fields<'de> {
    object: Option<&'de Map<String, Value>>,
    /// The fields whose values are not yet read.
    names: &'static [&'static str],
}

impl<'de> MapAccess<'de> for Fields<'de> {
    type Error = Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, Error> {
        let Some(&name) = self.names.first() else { return Ok(None) };
        seed.deserialize(name.into_deserializer()).map(Some)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Error> {
        static NULL: Value = Value::Null;
        let Some((name, rest)) = self.names.split_first() else {
            return Err(Error::custom("a value without a field"));
        };
        self.names = rest;
        // DIVERGES: kube-scheduler merges the values of a field that an extender's response repeats; here only one is used.
        let entry =
            self.object.and_then(|object| object.iter().rfind(|(key, _)| key.eq_ignore_ascii_case(name)));
        let value = entry.map_or(&NULL, |(_, value)| value);
        seed.deserialize(Tolerant(value)).map_err(|error| Error::custom(format_args!("{name}: {error}")))
    }
}
