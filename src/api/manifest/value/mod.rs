//! An owned, editable copy of a value tree with source offsets, for configurations and scenarios.

mod parse;

use serde_json::{Map, Number};

use super::event::scalar_weight;
use crate::go_text::json_number;

pub use parse::Document;

/// A value with its source offset.
#[derive(Clone, Debug, PartialEq)]
pub struct Node {
    /// The value.
    pub value: Value,
    /// The byte offset at which the value starts.
    pub offset: usize,
}

/// An untyped value.
#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    /// A null value.
    Null,
    /// A boolean.
    Bool(bool),
    /// A number in its JSON notation.
    Number(String),
    /// A string.
    Text(String),
    /// A sequence.
    List(Vec<Node>),
    /// All entries in source order, including duplicate keys.
    Map(Vec<Entry>),
}

/// An entry of a mapping.
#[derive(Clone, Debug, PartialEq)]
pub struct Entry {
    /// The key, converted to a string.
    pub key: String,
    /// The byte offset at which the key starts.
    pub offset: usize,
    /// The value.
    pub value: Node,
    /// Whether a merge key has added the entry to its mapping.
    pub is_merged: bool,
}

impl Node {
    /// Returns the mapping entry for `key`, or the last one if the key is duplicated.
    pub fn get(&self, key: &str) -> Option<&Entry> {
        match &self.value {
            Value::Map(entries) => entries.iter().rfind(|entry| entry.key == key),
            _ => None,
        }
    }

    /// Like `get`, but ignores ASCII case.
    pub fn get_in_any_case(&self, key: &str) -> Option<&Entry> {
        match &self.value {
            Value::Map(entries) => entries.iter().rfind(|entry| entry.key.eq_ignore_ascii_case(key)),
            _ => None,
        }
    }

    /// Returns the number of keys and values in the tree. A long string counts as several values.
    pub fn weight(&self) -> usize {
        match &self.value {
            Value::List(items) => 1 + items.iter().map(Self::weight).sum::<usize>(),
            Value::Map(entries) => {
                let weights = entries.iter().map(|entry| scalar_weight(&entry.key) + entry.value.weight());
                1 + weights.sum::<usize>()
            }
            Value::Text(text) | Value::Number(text) => scalar_weight(text),
            Value::Null | Value::Bool(_) => 1,
        }
    }

    /// Converts the value to JSON. For duplicate keys, the last entry wins.
    pub fn to_json(&self) -> serde_json::Value {
        match &self.value {
            Value::Null => serde_json::Value::Null,
            Value::Bool(value) => (*value).into(),
            Value::Number(text) => number(text),
            Value::Text(text) => text.as_str().into(),
            Value::List(items) => items.iter().map(Self::to_json).collect(),
            Value::Map(entries) => {
                let mut map = Map::new();
                for entry in entries {
                    map.insert(entry.key.clone(), entry.value.to_json());
                }
                map.into()
            }
        }
    }

    /// Builds a tree from a JSON value. All offsets are 0.
    pub fn from_json(value: &serde_json::Value) -> Self {
        let value = match value {
            serde_json::Value::Null => Value::Null,
            serde_json::Value::Bool(value) => Value::Bool(*value),
            serde_json::Value::Number(number) => Value::Number(match number.as_f64() {
                Some(float) if number.is_f64() => json_number(float),
                _ => number.to_string(),
            }),
            serde_json::Value::String(text) => Value::Text(text.clone()),
            serde_json::Value::Array(items) => Value::List(items.iter().map(Self::from_json).collect()),
            serde_json::Value::Object(map) => Value::Map(
                map.iter()
                    .map(|(key, value)| Entry {
                        key: key.clone(),
                        offset: 0,
                        is_merged: false,
                        value: Self::from_json(value),
                    })
                    .collect(),
            ),
        };
        Self { value, offset: 0 }
    }

    /// Describes the value for a type mismatch error.
    pub fn describe(&self) -> String {
        match &self.value {
            Value::Null => "nothing".to_owned(),
            Value::Bool(value) => format!("the boolean {value}"),
            Value::Number(text) => format!("the number {text}"),
            Value::Text(text) => format!("the text {}", crate::go_quoted(text)),
            Value::List(_) => "a list".to_owned(),
            Value::Map(_) => "a mapping".to_owned(),
        }
    }
}

/// Parses `text` into a JSON number, or null if it is not one.
pub fn number(text: &str) -> serde_json::Value {
    if let Ok(number) = text.parse::<i64>() {
        return number.into();
    }
    if let Ok(number) = text.parse::<u64>() {
        return number.into();
    }
    text.parse::<f64>().ok().and_then(Number::from_f64).map_or(serde_json::Value::Null, Into::into)
}
