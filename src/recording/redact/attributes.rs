//! Finds the device attributes that decisions depend on. The others hold addresses, serial numbers and host names.

use std::collections::BTreeMap;

use serde_json::Value;

use schedscope_api::{Kind, Object};

use crate::encode::ObjectFields;
use crate::lossless_json::Exact;

/// The CEL functions that read a map without naming its keys.
const WHOLE_MAP_FUNCTIONS: [&str; 6] = ["all", "exists", "exists_one", "filter", "map", "size"];

/// How claims and device classes use an attribute.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum AttributeUse {
    /// A constraint compares it between devices, so a pseudonym gives the same decisions.
    Compared,
    /// A selector reads it, and can apply any function to it.
    Selected,
}

/// The attributes that the objects seen so far use, by their names without the domain.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct UsedAttributes {
    by_name: BTreeMap<String, AttributeUse>,
    /// Whether a selector iterates over attributes.
    selects_all: bool,
}

impl UsedAttributes {
    pub fn get(&self, attribute: &str) -> Option<AttributeUse> {
        if self.selects_all {
            Some(AttributeUse::Selected)
        } else {
            self.by_name.get(without_domain(attribute)).copied()
        }
    }

    /// Adds the uses in an object. Returns whether any is new.
    pub fn add_object(&mut self, object: &Object) -> serde_json::Result<bool> {
        if !matches!(object.kind(), Kind::DeviceClass | Kind::ResourceClaim | Kind::ResourceClaimTemplate) {
            return Ok(false);
        }
        let before = self.clone();
        self.add(&serde_json::to_value(Exact(&ObjectFields(object)))?);
        Ok(*self != before)
    }

    /// Adds the uses in the JSON of an object.
    pub fn add(&mut self, value: &Value) {
        value.as_array().into_iter().flatten().for_each(|item| self.add(item));
        for (key, field) in value.as_object().into_iter().flatten() {
            match (key.as_str(), field) {
                ("metadata", _) => {}
                ("expression", Value::String(expression)) => self.add_selector(expression),
                ("matchAttribute" | "distinctAttribute", Value::String(name)) => {
                    self.by_name.entry(without_domain(name).to_owned()).or_insert(AttributeUse::Compared);
                }
                _ => self.add(field),
            }
        }
    }

    /// Takes each field name and each whole string literal for an attribute, because `cel.bind` can alias their map.
    fn add_selector(&mut self, expression: &str) {
        let tokens = schedscope_cel::token_texts(expression);
        let tokens: Vec<&str> = tokens.iter().map(String::as_str).collect();
        if !tokens.contains(&"attributes") {
            return;
        }

        for start in 0..tokens.len() {
            let name = match *tokens.get(start..).unwrap_or_default() {
                ["attributes", ".", function, "(", ..]
                | ["attributes", "[", _, "]", ".", function, "(", ..] => {
                    self.selects_all |= WHOLE_MAP_FUNCTIONS.contains(&function);
                    continue;
                }
                ["." | "?", field, ..] if !field.ends_with(['"', '\'']) => field,
                [literal, ..] if literal.ends_with(['"', '\'']) => {
                    literal.trim_start_matches(['r', 'R']).trim_matches(['"', '\''])
                }
                _ => continue,
            };
            self.by_name.insert(name.to_owned(), AttributeUse::Selected);
        }
    }
}

fn without_domain(attribute: &str) -> &str {
    attribute.rsplit('/').next().unwrap_or(attribute)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_selector_uses_the_attributes_that_it_names_or_iterates_over() {
        let cases: [(&str, &[&str]); 7] = [
            ("device.driver == 'host'", &[]),
            ("device.attributes['host.example.com'].model == 'a' // not .host", &["model"]),
            ("device.attributes['d'][\"model\"].matches('^a')", &["model"]),
            ("device.attributes['d'].?model.orValue('') == 'a'", &["model"]),
            ("cel.bind(host, device.attributes['d'], host.model == 'a')", &["model"]),
            ("'host' in device.attributes['d']", &["d/host"]),
            ("device.attributes['d'].exists(name, name.startsWith('h'))", &["d/host", "model"]),
        ];
        for (expression, expected) in cases {
            let mut used = UsedAttributes::default();
            used.add_selector(expression);
            let found: Vec<&str> =
                ["d/host", "model"].into_iter().filter(|name| used.get(name).is_some()).collect();
            assert_eq!(found, expected, "{expression}");
        }
    }
}
