//! A strict reader for the fields of a scenario in YAML, JSON or TOML.
//!
//! Fields are looked up by name, and any field that was never looked up is an error. All errors are
//! collected, each with file, line and field.

use std::cell::RefCell;
use std::fmt::{self, Display};

use toml::Spanned;
use toml::de::{DeTable, DeValue};

use schedscope_api::Duration;
use schedscope_api::manifest::limits::MAX_OBJECT_BYTES;
use schedscope_api::manifest::printable_text;
use schedscope_api::manifest::value::{Document, Entry, Node, Value};
use schedscope_api::time::parse_human_duration;

use crate::generate::parse_share;

/// An error in a scenario file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScenarioError {
    /// File name.
    pub file: String,
    /// Line number, starting at 1.
    pub line: usize,
    /// Field path, such as `steps[2].at`; empty if the error concerns the whole file.
    pub field: String,
    /// Error message, without a final period.
    pub reason: String,
}

impl Display for ScenarioError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}: ", printable_text(&self.file), self.line)?;
        if !self.field.is_empty() {
            write!(f, "{}: ", printable_text(&self.field))?;
        }
        f.write_str(&printable_text(&self.reason))
    }
}

/// All errors in a scenario file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", .0.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n"))]
pub struct ScenarioErrors(pub Vec<ScenarioError>);

pub(super) struct SourceText<'a> {
    pub file: &'a str,
    pub text: &'a str,
    pub errors: RefCell<Vec<ScenarioError>>,
    /// The offsets of the line feeds. Every step has a line number, and a file can have many thousands.
    line_ends: Vec<usize>,
}

impl<'a> SourceText<'a> {
    pub fn new(file: &'a str, text: &'a str) -> Self {
        let line_ends = text.match_indices('\n').map(|(offset, _)| offset).collect();
        Self { file, text, errors: RefCell::default(), line_ends }
    }

    /// Returns the 1-based line number of a byte offset.
    pub fn line(&self, offset: usize) -> usize {
        1 + self.line_ends.partition_point(|end| *end < offset)
    }

    pub fn report(&self, offset: usize, field: &str, reason: impl Display) {
        self.errors.borrow_mut().push(ScenarioError {
            file: self.file.to_owned(),
            line: self.line(offset),
            field: field.to_owned(),
            reason: reason.to_string(),
        });
    }

    /// Parses the text into a tree, as TOML if the file name ends in `.toml`.
    pub fn tree(&self) -> Option<Node> {
        if self.file.ends_with(".toml") {
            // The TOML parser builds its whole tree before any value can be counted.
            if self.text.len() > MAX_OBJECT_BYTES {
                let mib = MAX_OBJECT_BYTES >> 20;
                self.report(0, "", format!("a scenario in TOML is limited to {mib} MiB; convert it to YAML"));
                return None;
            }

            let (table, errors) = DeTable::parse_recoverable(self.text);
            if let Some(error) = errors.first() {
                self.report(error.span().map_or(0, |span| span.start), "", error.message());
                return None;
            }
            return Some(Node { value: table_value(table.get_ref()), offset: table.span().start });
        }

        match Document::read(self.text) {
            Ok(document) => {
                for problem in &document.problems {
                    self.report(problem.offset, "", &problem.reason);
                }
                if let Some(second) = document.second {
                    let reason = "a scenario must be a single document, but a second one begins here";
                    self.report(second, "", reason);
                }
                Some(document.root)
            }
            Err(error) => {
                self.report(error.offset, "", error.reason);
                None
            }
        }
    }
}

fn table_value(table: &DeTable<'_>) -> Value {
    let entries = table.iter().map(|(key, value)| Entry {
        is_merged: false,
        key: key.get_ref().to_string(),
        offset: key.span().start,
        value: toml_node(value),
    });
    let mut entries: Vec<Entry> = entries.collect();
    entries.sort_by_key(|entry| entry.offset);
    Value::Map(entries)
}

fn toml_node(value: &Spanned<DeValue<'_>>) -> Node {
    let parsed = match value.get_ref() {
        DeValue::String(text) => Value::Text(text.to_string()),
        DeValue::Integer(number) => match i64::from_str_radix(number.as_str(), number.radix()) {
            Ok(number) => Value::Number(number.to_string()),
            Err(_) => Value::Text(number.as_str().to_owned()),
        },
        DeValue::Float(number) => Value::Number(number.as_str().to_owned()),
        DeValue::Boolean(value) => Value::Bool(*value),
        DeValue::Datetime(time) => Value::Text(time.to_string()),
        DeValue::Array(items) => Value::List(items.iter().map(toml_node).collect()),
        DeValue::Table(table) => table_value(table),
    };
    Node { value: parsed, offset: value.span().start }
}

/// A value with its source offset and field path.
#[derive(Clone)]
pub(super) struct Field<'a> {
    pub source: &'a SourceText<'a>,
    pub node: &'a Node,
    /// Byte offset used in errors. For a mapping entry, this is the offset of the key.
    pub offset: usize,
    pub path: String,
}

impl<'a> Field<'a> {
    pub fn report(&self, reason: impl Display) {
        self.source.report(self.offset, &self.path, reason);
    }

    fn expected<T>(&self, expected: &str) -> Option<T> {
        self.invalid(format!("{expected} is expected, not {}", self.node.describe()))
    }

    /// Reports an error and returns `None`.
    pub fn invalid<T>(&self, reason: impl Display) -> Option<T> {
        self.report(reason);
        None
    }

    pub fn line(&self) -> usize {
        self.source.line(self.offset)
    }

    /// Returns the value as a string. A number is returned as written.
    pub fn text(&self) -> Option<String> {
        match &self.node.value {
            Value::Text(text) | Value::Number(text) => Some(text.clone()),
            _ => self.expected("a string"),
        }
    }

    pub fn number(&self) -> Option<u64> {
        match &self.node.value {
            Value::Number(text) if text.parse::<u64>().is_ok() => text.parse().ok(),
            _ => self.expected("a whole number"),
        }
    }

    /// Parses a ratio between 0 and 1, or a percentage such as `70%`, into thousandths.
    pub fn share(&self) -> Option<u32> {
        let share = match &self.node.value {
            Value::Number(text) | Value::Text(text) => parse_share(text),
            _ => None,
        };
        share.or_else(|| self.expected("a share such as 0.7 or 70%"))
    }

    pub fn flag(&self) -> Option<bool> {
        match self.node.value {
            Value::Bool(value) => Some(value),
            _ => self.expected("true or false"),
        }
    }

    /// Parses a Go duration such as `1h30m`.
    pub fn duration(&self) -> Option<Duration> {
        let text = match &self.node.value {
            Value::Text(text) | Value::Number(text) => text.as_str(),
            _ => "",
        };
        parse_human_duration(text).or_else(|| self.expected("a duration such as 90s, 5m or 1h30m"))
    }

    pub fn list(&self) -> Vec<Self> {
        let element = |(index, node): (usize, &'a Node)| {
            let path = format!("{}[{index}]", self.path);
            Field { source: self.source, node, offset: node.offset, path }
        };
        match &self.node.value {
            Value::List(items) => items.iter().enumerate().map(element).collect(),
            Value::Null => Vec::new(),
            _ => self.expected("a list").unwrap_or_default(),
        }
    }

    /// Returns the elements of a list, or else the value itself as the only element.
    pub(crate) fn one_or_more(&self) -> Vec<Self> {
        match &self.node.value {
            Value::List(_) => self.list(),
            _ => vec![self.clone()],
        }
    }

    pub fn is_text(&self) -> bool {
        matches!(self.node.value, Value::Text(_))
    }

    /// Returns the value as a mapping, reporting duplicate keys.
    pub fn table(&self) -> Option<Table<'a>> {
        match &self.node.value {
            Value::Map(entries) => {
                for (index, entry) in entries.iter().enumerate() {
                    let is_same = |before: &Entry| before.key == entry.key && !before.is_merged;
                    if !entry.is_merged && entries.iter().take(index).any(is_same) {
                        self.source.report(entry.offset, &child(&self.path, &entry.key), "duplicate field");
                    }
                }
                Some(Table { field: self.clone(), entries, looked_up: RefCell::new(Vec::new()) })
            }
            _ => self.expected("a mapping"),
        }
    }

    /// Serializes the value as JSON, which is a valid manifest format.
    pub fn json(&self) -> String {
        self.node.to_json().to_string()
    }
}

fn child(path: &str, key: &str) -> String {
    if path.is_empty() { key.to_owned() } else { format!("{path}.{key}") }
}

/// A mapping that tracks which of its fields were looked up.
pub(super) struct Table<'a> {
    pub field: Field<'a>,
    entries: &'a [Entry],
    looked_up: RefCell<Vec<&'static str>>,
}

impl<'a> Table<'a> {
    /// Returns a field, or `None` if it is missing or null.
    pub fn get(&self, key: &'static str) -> Option<Field<'a>> {
        self.looked_up.borrow_mut().push(key);
        let entry = self.entries.iter().rfind(|entry| entry.key == key)?;
        if entry.value.value == Value::Null {
            return None;
        }
        let source = self.field.source;
        Some(Field { source, node: &entry.value, offset: entry.offset, path: child(&self.field.path, key) })
    }

    pub fn report(&self, reason: impl Display) {
        self.field.report(reason);
    }

    /// Returns a field, or reports it as missing with a description of the expected value.
    pub fn require(&self, key: &'static str, expected: &str) -> Option<Field<'a>> {
        self.get(key).or_else(|| self.field.invalid(format!("{key} is missing: {expected}")))
    }

    /// Reports every field that was not looked up as unknown.
    pub fn finish(self) {
        let looked_up = self.looked_up.into_inner();
        for entry in self.entries.iter().filter(|entry| !looked_up.contains(&entry.key.as_str())) {
            let reason = format!("unknown field; valid fields are {}", looked_up.join(", "));
            self.field.source.report(entry.offset, &child(&self.field.path, &entry.key), reason);
        }
    }
}
