//! Merges changes to the fields that the scheduler reads back into the unstructured object.
//!
//! This is a three-way merge of the object as it was written, its original projection, and the current
//! projection. Where the projections are equal the object is unchanged; where they differ the difference is
//! applied.

use serde_json::{Map, Value};

/// Merge keys that identify the elements of a list.
const MERGE_KEYS: [&str; 6] = ["name", "type", "key", "uid", "topologyKey", "device"];

/// Returns `stored` with every difference between `before` and `after` applied.
pub(super) fn three_way_merge(stored: &Value, before: &Value, after: &Value) -> Value {
    if before == after {
        return stored.clone();
    }
    match (stored, before, after) {
        (Value::Object(stored), Value::Object(before), Value::Object(after)) => {
            Value::Object(merge_fields(stored, before, after))
        }
        (Value::Array(stored), Value::Array(before), Value::Array(after)) if stored.len() == before.len() => {
            Value::Array(merge_elements(stored, before, after))
        }
        _ => after.clone(),
    }
}

fn merge_fields(
    stored: &Map<String, Value>,
    before: &Map<String, Value>,
    after: &Map<String, Value>,
) -> Map<String, Value> {
    let mut merged = Map::new();
    for (field, value) in stored {
        let value = match (before.get(field), after.get(field)) {
            (Some(_), None) => continue,
            (Some(before), Some(after)) => three_way_merge(value, before, after),
            // The projection omitted the field because it was empty.
            (None, Some(after)) => three_way_merge(value, &empty_like(after), after),
            (None, None) => value.clone(),
        };
        merged.insert(field.clone(), value);
    }

    for (field, after) in after {
        if !stored.contains_key(field) && before.get(field) != Some(after) {
            merged.insert(field.clone(), after.clone());
        }
    }
    merged
}

fn empty_like(value: &Value) -> Value {
    match value {
        Value::Object(_) => Value::Object(Map::new()),
        Value::Array(_) => Value::Array(Vec::new()),
        _ => Value::Null,
    }
}

fn merge_elements(stored: &[Value], before: &[Value], after: &[Value]) -> Vec<Value> {
    let mut is_used = vec![false; before.len()];
    let mut find = |matches: &dyn Fn(&Value) -> bool| {
        let index = before.iter().zip(&is_used).position(|(value, used)| !used && matches(value))?;
        if let Some(used) = is_used.get_mut(index) {
            *used = true;
        }
        Some((stored.get(index)?, before.get(index)?))
    };

    let mut merged = Vec::with_capacity(after.len());
    for value in after {
        let found = find(&|old| old == value).or_else(|| find(&|old| has_same_key(old, value)));
        merged.push(match found {
            Some((stored, before)) => three_way_merge(stored, before, value),
            None => value.clone(),
        });
    }
    merged
}

fn has_same_key(a: &Value, b: &Value) -> bool {
    let key = MERGE_KEYS.iter().find(|field| a.get(field).is_some() && b.get(field).is_some());
    key.is_some_and(|field| a.get(field) == b.get(field))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn keeps_unread_fields_and_applies_changes() {
        let stored = json!({
            "metadata": {"name": "a", "annotations": {"x": "y"}},
            "spec": {"hostname": "h", "containers": [{"name": "c", "env": [{"name": "E", "value": "1"}]}]},
        });
        let before = json!({"metadata": {"name": "a"}, "spec": {"containers": [{"name": "c"}]}});
        let after = json!({
            "metadata": {"name": "a", "uid": "u"},
            "spec": {"nodeName": "n", "containers": [{"name": "c", "resources": {"requests": {"cpu": "1"}}}]},
            "status": {"phase": "Pending"},
        });
        assert_eq!(
            three_way_merge(&stored, &before, &after),
            json!({
                "metadata": {"name": "a", "annotations": {"x": "y"}, "uid": "u"},
                "spec": {
                    "hostname": "h",
                    "containers": [{
                        "name": "c",
                        "env": [{"name": "E", "value": "1"}],
                        "resources": {"requests": {"cpu": "1"}},
                    }],
                    "nodeName": "n",
                },
                "status": {"phase": "Pending"},
            })
        );
    }

    #[test]
    fn applies_removed_and_added_list_elements() {
        let stored = json!({"taints": [{"key": "a", "timeAdded": "t"}, {"key": "b", "timeAdded": "t"}]});
        let before = json!({"taints": [{"key": "a"}, {"key": "b"}]});
        let after = json!({"taints": [{"key": "b"}, {"key": "c"}]});
        assert_eq!(
            three_way_merge(&stored, &before, &after),
            json!({"taints": [{"key": "b", "timeAdded": "t"}, {"key": "c"}]})
        );
        assert_eq!(three_way_merge(&stored, &before, &json!({})), json!({}));
    }
}
