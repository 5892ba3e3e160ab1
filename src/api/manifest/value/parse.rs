//! Parses a configuration or a scenario with the builder of manifests, and copies its tree into owned values.
//!
//! Follows `sigs.k8s.io/yaml` over go-yaml v2 and apimachinery's JSON reader: input that starts with `{` is
//! parsed only as JSON, only the first YAML document is used, and numbers keep their JSON form, because that
//! determines which field types accept them. A merged key is kept alongside the mapping's own key of the same
//! name. The result is a duplicate field error, as in kube-scheduler.

use std::collections::BTreeMap;

use super::{Entry, Node, Value};
use crate::go_text::json_number;
use crate::manifest::event::{Event, Events, Syntax};
use crate::manifest::json::Json;
use crate::manifest::limits::DecodeBudget;
use crate::manifest::scalar::{Scalar, resolve};
use crate::manifest::tree::{self, Anchors, Builder, Dialect};
use crate::manifest::yaml::Yaml;

/// The estimated memory of a value, in bytes.
const VALUE_MEMORY: usize = 128;

/// A parsed source.
#[derive(Clone, Debug)]
pub struct Document {
    /// The value of the first document; null if there is none.
    pub root: Node,
    /// Whether the source is JSON rather than YAML.
    pub is_json: bool,
    /// Errors about values that cannot be converted to JSON.
    pub problems: Vec<Syntax>,
    /// The byte offset of the second document, if there is one.
    pub second: Option<usize>,
}

impl Document {
    /// Parses a source.
    ///
    /// # Errors
    /// Returns an error if the source is neither YAML nor JSON.
    pub fn read(text: &str) -> Result<Self, Syntax> {
        if is_json(text) {
            let mut events = Json::new(text, 0);
            let document = Self::first(&mut events, true)?;
            return match events.next()? {
                Some(token) => Err(Syntax::new("unexpected data after the JSON value", token.offset)),
                None => Ok(document),
            };
        }

        let first = first_document(text);
        let mut events = Yaml::new(first, 0);
        let document = Self::first(&mut events, false)?;
        let second = match events.next() {
            Ok(Some(token)) => Some(token.offset),
            Ok(None) => (first.len() < text.len()).then_some(first.len()),
            Err(error) => Some(error.offset),
        };
        Ok(Self { second, ..document })
    }

    /// Parses every document of a source, one at a time.
    ///
    /// # Errors
    /// Returns an error if the source is neither YAML nor JSON.
    pub fn for_each(text: &str, mut visit: impl FnMut(Self)) -> Result<(), Syntax> {
        let is_json = is_json(text);
        let events: &mut dyn Events<'_> =
            if is_json { &mut Json::new(text, 0) } else { &mut Yaml::new(text, 0) };
        while let Some(nodes) = next_tree(events)? {
            visit(Self::from_tree(&nodes, is_json)?);
        }
        Ok(())
    }

    fn first<'a>(events: &mut dyn Events<'a>, is_json: bool) -> Result<Self, Syntax> {
        Self::from_tree(&next_tree(events)?.unwrap_or_default(), is_json)
    }

    fn from_tree(nodes: &[tree::Node<'_>], is_json: bool) -> Result<Self, Syntax> {
        let mut converter = Converter { nodes, is_json, problems: BTreeMap::new() };
        let root = converter.node(0, 0)?;
        let problems = converter.problems.into_iter().map(|(offset, reason)| Syntax::new(reason, offset));
        Ok(Self { root, is_json, problems: problems.collect(), second: None })
    }
}

fn is_json(text: &str) -> bool {
    text.trim_start().starts_with('{')
}

/// Returns the source up to the line that starts the second document.
fn first_document(text: &str) -> &str {
    let mut offset = 0;
    let mut has_content = false;
    for line in text.split_inclusive('\n') {
        let is_marker = |marker: &str| {
            line.strip_prefix(marker)
                .is_some_and(|rest| rest.is_empty() || rest.starts_with(char::is_whitespace))
        };
        let is_start = is_marker("---");
        if has_content && is_start {
            return text.get(..offset).unwrap_or(text);
        }

        let rest = if is_start { line.get(3..).unwrap_or(line) } else { line };
        let rest = rest.trim();
        has_content |= !(rest.is_empty() || rest.starts_with(['#', '%', '\u{feff}'])) || is_start;
        offset += line.len();
    }
    text
}

/// Builds the tree of the next document, or returns `None` at the end of the source.
fn next_tree<'a>(events: &mut dyn Events<'a>) -> Result<Option<Vec<tree::Node<'a>>>, Syntax> {
    let mut builder = Builder::new(Dialect::Verbatim);
    let mut anchors = Anchors::default();
    let budget = DecodeBudget::default();
    let mut previous_offset = 0;
    while let Some(token) = events.next()? {
        let offset = token.offset;
        if !matches!(token.event, Event::MapEnd | Event::SeqEnd) {
            budget.spend(VALUE_MEMORY, offset.saturating_sub(previous_offset));
            previous_offset = offset;
        }
        budget.check().map_err(|error| Syntax::new(error.to_string(), offset))?;

        let index = builder.nodes.len();
        let is_key = builder.expects_key();
        let stored = anchors.stored();
        let is_complete = builder.feed(token, &mut anchors)?;
        budget.spend(VALUE_MEMORY * (anchors.stored() - stored), 0);

        if is_key && let Some(key) = builder.nodes.get_mut(index) {
            if matches!(key.value, tree::Value::Map | tree::Value::Seq) {
                return Err(Syntax::new(tree::CONTAINER_KEY, offset));
            }
            // An error about a key that is an alias points at the alias, not at its anchor.
            key.start = tree::narrow(offset);
        }

        if is_complete {
            return Ok(Some(builder.nodes));
        }
    }
    Ok(None)
}

/// Copies a tree into owned values, resolving unquoted scalars and merge keys.
struct Converter<'t, 'a> {
    nodes: &'t [tree::Node<'a>],
    is_json: bool,
    /// The errors by offset, so that aliases do not repeat the errors of their anchor.
    problems: BTreeMap<usize, String>,
}

impl Converter<'_, '_> {
    /// Converts the value at `index`, which is inside `depth` containers. An empty tree is null.
    fn node(&mut self, index: usize, depth: usize) -> Result<Node, Syntax> {
        let nodes = self.nodes;
        let Some(node) = nodes.get(index) else { return Ok(Node { value: Value::Null, offset: 0 }) };
        let offset = node.start as usize;
        if matches!(node.value, tree::Value::Map | tree::Value::Seq) {
            // Aliases can nest deeper than the source does.
            Dialect::Verbatim.check_depth(depth, offset)?;
        }

        let value = match &node.value {
            tree::Value::Text(text) => Value::Text(text.to_string()),
            tree::Value::Plain(text) => self.scalar(text, offset),
            tree::Value::Seq => {
                let items = tree::items(nodes, index).map(|item| self.node(item, depth + 1));
                Value::List(items.collect::<Result<_, _>>()?)
            }
            tree::Value::Map => Value::Map(self.entries(index, depth + 1)?),
        };
        Ok(Node { value, offset })
    }

    fn scalar(&mut self, text: &str, offset: usize) -> Value {
        match resolve(text) {
            Scalar::Null => Value::Null,
            Scalar::Bool(value) => Value::Bool(value),
            Scalar::Text => Value::Text(text.to_owned()),
            // JSON distinguishes 3 from 3.0; in YAML they are the same number.
            _ if self.is_json => Value::Number(text.to_owned()),
            Scalar::Int(number) => Value::Number(number.to_string()),
            Scalar::Large(number) => Value::Number(number.to_string()),
            Scalar::Float(number) if number.is_finite() => Value::Number(json_number(number)),
            Scalar::Float(_) => {
                self.problems.insert(offset, format!("{text} is not a valid JSON number"));
                Value::Null
            }
        }
    }

    fn entries(&mut self, map: usize, depth: usize) -> Result<Vec<Entry>, Syntax> {
        let nodes = self.nodes;
        let mut entries = Vec::new();
        for (key, value) in tree::entries(nodes, map) {
            let Some(key) = nodes.get(key) else { continue };
            let offset = key.start as usize;
            let value = self.node(value, depth)?;

            // The builder converts every valid key but `<<` to a string, and `next_tree` rejects containers.
            match &key.value {
                tree::Value::Text(name) => {
                    entries.push(Entry { key: name.to_string(), offset, value, is_merged: false })
                }
                tree::Value::Plain(name) if name == "<<" => match merged(value) {
                    Some(more) => {
                        entries.extend(more.into_iter().map(|entry| Entry { is_merged: true, ..entry }))
                    }
                    None => {
                        self.problems.insert(offset, tree::INVALID_MERGE.to_owned());
                    }
                },
                tree::Value::Plain(name) => {
                    self.problems.insert(offset, tree::unquoted_key(name));
                    entries.push(Entry { key: name.to_string(), offset, value, is_merged: false });
                }
                tree::Value::Map | tree::Value::Seq => return Err(Syntax::new(tree::CONTAINER_KEY, offset)),
            }
        }
        Ok(entries)
    }
}

/// Returns the entries of a mapping or of a list of mappings, or `None` for any other value.
fn merged(node: Node) -> Option<Vec<Entry>> {
    match node.value {
        Value::Map(entries) => Some(entries),
        Value::List(items) => {
            let mut all = Vec::new();
            // The first mapping has precedence, as the last entry has.
            for item in items.into_iter().rev() {
                let Value::Map(entries) = item.value else { return None };
                all.extend(entries);
            }
            Some(all)
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use serde_json::json;

    fn read(text: &str) -> serde_json::Value {
        Document::read(text).unwrap().root.to_json()
    }

    #[test]
    fn yaml_1_1_scalars_are_converted_to_json_notation() {
        assert_eq!(
            read("{a}: 1\nb: yes\nc: 1_000\nd: 0x10\ne: 3.0\nf: 1e3\ng: '5'\nh: ~\ni: 2020-01-01\nj: 1e21\ny: z\n3: x\n"
                .strip_prefix("{a}: 1\n")
                .unwrap()),
            json!({"b": true, "c": 1000, "d": 16, "e": 3, "f": 1000, "g": "5", "h": null, "i": "2020-01-01",
                "j": 1e21, "true": "z", "3": "x"})
        );
        let Value::Map(entries) = Document::read("{\"a\": 3.0, \"b\": 3e1}").unwrap().root.value else {
            unreachable!()
        };
        let numbers: Vec<_> = entries.iter().map(|entry| entry.value.value.clone()).collect();
        assert_eq!(numbers, [Value::Number("3.0".into()), Value::Number("3e1".into())]);
    }

    #[test]
    fn only_the_first_document_is_used() {
        for text in ["a: 1\n---\nb: 2\n", "---\na: 1\n--- # more\nb: : [\n", "# c\n---\na: 1\n---\n"] {
            let document = Document::read(text).unwrap();
            assert_eq!(document.root.to_json(), json!({"a": 1}), "{text:?}");
            assert!(document.second.is_some(), "{text:?}");
        }
        assert!(Document::read("---\na: 1\n...\n").unwrap().second.is_none());
        assert_eq!(read("# nothing\n"), json!(null));
        assert!(Document::read("{\"a\": 1} {\"b\": 2}").is_err());
        assert!(Document::read("{\"a\": 1} x").is_err());
        assert!(Document::read("{a: 1}").is_err());
    }

    #[test]
    fn aliases_are_expanded_and_merged_duplicate_keys_are_kept() {
        assert_eq!(read("a: &x {b: 1}\nc: *x\n"), json!({"a": {"b": 1}, "c": {"b": 1}}));
        let document = Document::read("a: &x {b: 1}\nc:\n  <<: *x\n  d: 2\n").unwrap();
        assert_eq!(document.root.to_json()["c"], json!({"b": 1, "d": 2}));
        let document = Document::read("a: &x {b: 1}\nc:\n  <<: [*x]\n  b: 2\n").unwrap();
        let Value::Map(entries) = &document.root.get("c").unwrap().value.value else { unreachable!() };
        assert_eq!(entries.len(), 2, "the duplicate key must be detectable");
        assert_eq!(Document::read("a: {<<: 3}\n").unwrap().problems.len(), 1);
        assert!(Document::read("a: &x [*x]\n").is_err());
    }

    #[test]
    fn every_value_that_json_cannot_represent_is_reported_once() {
        let text = "1.5: &x .inf\nb: *x\nc: {<<: 3}\n";
        let problems = Document::read(text).unwrap().problems;
        let reasons: Vec<&str> = problems.iter().map(|problem| problem.reason.as_str()).collect();
        assert_eq!(
            reasons,
            ["the key \"1.5\" must be in quotes", ".inf is not a valid JSON number", tree::INVALID_MERGE]
        );
        assert_eq!(Some(problems[2].offset), text.find("<<"));
    }

    #[test]
    fn key_that_is_a_container_is_reported_before_later_errors() {
        let error = Document::read("name: {{ .Values.name }}\nb: : [\n").unwrap_err();
        assert_eq!(error, Syntax::new(tree::CONTAINER_KEY, 7));
    }

    #[test]
    fn nesting_is_limited_with_aliases_expanded() {
        let nested = |inner: &str| format!("{}{inner}{}", "[".repeat(110), "]".repeat(110));
        assert!(Document::read(&nested("1")).is_ok());
        for text in [nested(&nested("1")), format!("a: &x {}\nb: {}\n", nested("1"), nested("*x"))] {
            assert_eq!(Document::read(&text).unwrap_err().reason, "values are nested deeper than 200 levels");
        }
    }

    #[test]
    fn document_may_be_larger_than_one_object() {
        let long = "x".repeat(crate::manifest::limits::MAX_OBJECT_BYTES);
        assert_eq!(read(&format!("{{\"a\": \"{long}\", \"b\": 1}}"))["b"], 1);
    }
}
