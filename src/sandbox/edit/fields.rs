//! Compares and merges manifests, field by field.

use std::fmt;

use serde_json::{Map, Value};

/// The fields that identify an element of a list, such as a container, a profile or a condition.
const IDENTIFIERS: [&str; 3] = ["name", "schedulerName", "type"];
/// The maps whose values can be anything, including secrets.
const OPAQUE: [&str; 2] = ["annotations", "extenders"];

/// A field that differs. `Display` gives `PATH: BEFORE -> AFTER`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FieldChange {
    /// The path, such as `spec.containers[app].resources.requests.cpu`.
    pub path: String,
    /// The value before and after, as text. Either is `None` if the field is not set.
    pub values: [Option<String>; 2],
}

/// What stands for a value that must not be shown.
const HIDDEN: &str = "(not shown)";

impl FieldChange {
    /// Returns whether the values are left out.
    pub fn is_hidden(&self) -> bool {
        self.values.iter().flatten().any(|value| value == HIDDEN)
    }

    /// Like `Display`, with only the end of the path.
    pub fn short(&self) -> String {
        let start = self.path.rmatch_indices('.').nth(1).map_or(0, |(at, _)| at + 1);
        Self { path: self.path[start..].to_owned(), ..self.clone() }.to_string()
    }
}

impl fmt::Display for FieldChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path = &self.path;
        match &self.values {
            [Some(_), Some(_)] if self.is_hidden() => write!(f, "{path}: changed {HIDDEN}"),
            [Some(before), Some(after)] => write!(f, "{path}: {before} -> {after}"),
            [None, after] => write!(f, "{path}: added {}", after.as_deref().unwrap_or_default()),
            [Some(before), None] => write!(f, "{path}: removed {before}"),
        }
    }
}

/// Returns the fields in which two manifests differ.
pub(super) fn changed_fields(old: &Value, new: &Value, shows_values: bool) -> Vec<FieldChange> {
    let mut changes = Vec::new();
    compare(String::new(), [old, new], shows_values, &mut changes);
    changes
}

fn compare(path: String, [old, new]: [&Value; 2], shows_values: bool, changes: &mut Vec<FieldChange>) {
    if old == new {
        return;
    }

    if let Some(names) = field_names(&[old, new]) {
        for name in names {
            let inner = if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") };
            compare(inner, [&old[name], &new[name]], shows_values && !OPAQUE.contains(&name), changes);
        }
    } else if let [Some(old), Some(new)] = [old, new].map(elements) {
        let removed = old.iter().filter(|it| counterpart(it, new).is_none()).map(|it| [it, &Value::Null]);
        let others = new.iter().map(|it| [counterpart(it, old).unwrap_or(&Value::Null), it]);

        for [old, new] in removed.chain(others) {
            match identity(old).or(identity(new)) {
                Some(name) => compare(format!("{path}[{name}]"), [old, new], shows_values, changes),
                None if old != new => changes.push(whole(path.clone(), [old, new], shows_values)),
                None => {}
            }
        }
    } else {
        changes.push(whole(path, [old, new], shows_values));
    }
}

fn whole(path: String, values: [&Value; 2], shows_values: bool) -> FieldChange {
    let text = |value: &Value| match value {
        Value::Null => None,
        _ if !shows_values => Some(HIDDEN.to_owned()),
        Value::String(text) => Some(text.clone()),
        other => Some(other.to_string()),
    };
    FieldChange { path, values: values.map(text) }
}

/// Returns `current` with the changes that turned `opened` into `saved`. Where both have changed a value, `saved` wins.
pub(super) fn merged(opened: &Value, saved: &Value, current: &Value) -> Value {
    if saved == opened {
        return current.clone();
    }
    if current == opened {
        return saved.clone();
    }

    if let Some(names) = field_names(&[current, saved, opened]) {
        let field = |name: &str| (name.to_owned(), merged(&opened[name], &saved[name], &current[name]));
        let fields: Map<String, Value> =
            names.into_iter().map(field).filter(|(_, it)| !it.is_null()).collect();
        return if fields.is_empty() && saved.is_null() { Value::Null } else { fields.into() };
    }

    let [Some(opened), Some(saved), Some(current)] = [opened, saved, current].map(elements) else {
        return saved.clone();
    };
    let kept = current.iter().filter_map(|it| match (counterpart(it, opened), counterpart(it, saved)) {
        (Some(_), None) => None,
        (None, None) => Some(it.clone()),
        (before, Some(after)) => Some(merged(before.unwrap_or(&Value::Null), after, it)),
    });
    let added = saved.iter().filter(|it| !opened.contains(it) && counterpart(it, current).is_none());
    kept.chain(added.cloned()).collect()
}

/// Returns the names of all fields, if each value is an object or not set, and one has a field.
fn field_names<'a>(values: &[&'a Value]) -> Option<Vec<&'a str>> {
    let mut names: Vec<&str> = Vec::new();
    for value in values.iter().filter(|value| !value.is_null()) {
        for name in value.as_object()?.keys() {
            if !names.contains(&name.as_str()) {
                names.push(name);
            }
        }
    }
    (!names.is_empty()).then_some(names)
}

/// A list that is not set has no elements.
fn elements(value: &Value) -> Option<&[Value]> {
    if value.is_null() { Some(&[]) } else { value.as_array().map(Vec::as_slice) }
}

fn identity(element: &Value) -> Option<&str> {
    IDENTIFIERS.iter().find_map(|name| element.get(name)?.as_str())
}

/// Returns the element of another version of a list that is the same thing.
fn counterpart<'a>(element: &Value, list: &'a [Value]) -> Option<&'a Value> {
    let name = identity(element);
    list.iter().find(|other| if name.is_some() { identity(other) == name } else { *other == element })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_field_is_named_by_its_path_and_an_annotation_has_no_value() {
        let pod = |cpu, token, tolerations| {
            let containers = json!([{"name": "proxy"}, {"name": "app", "cpu": cpu}]);
            json!({"annotations": {"token": token}, "containers": containers, "tolerations": tolerations})
        };

        let changes =
            changed_fields(&pod("1", "a", json!(null)), &pod("750m", "b", json!([{"key": "gpu"}])), true);

        let lines: Vec<String> = changes.iter().map(ToString::to_string).collect();
        let expected = [
            "annotations.token: changed (not shown)",
            "containers[app].cpu: 1 -> 750m",
            r#"tolerations: added {"key":"gpu"}"#,
        ];
        assert_eq!(lines, expected);
    }

    #[test]
    fn a_merge_does_not_restore_what_the_edit_has_only_kept() {
        let pod = |cpu, memory, tolerations: &[&str]| json!({"containers": [{"name": "app", "cpu": cpu, "memory": memory}], "tolerations": tolerations});
        let (opened, saved) = (pod("2", "1Gi", &["a", "old"]), pod("2", "4Gi", &["a", "b"]));

        assert_eq!(merged(&opened, &saved, &pod("1", "1Gi", &["old"])), pod("1", "4Gi", &["b"]));
    }
}
