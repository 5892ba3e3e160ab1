//! Merges an applied configuration into an object, and removes the fields that its manager has released.

use std::collections::{BTreeMap, VecDeque};

use serde_json::{Map, Value};

use super::field_set::FieldSet;
use super::schema::{Schema, field_element};

/// Returns `live` with the values of `config`. `null` stands for an unset value on both sides.
pub(super) fn merged(live: &Value, config: &Value, schema: Schema) -> Value {
    match config {
        // An empty template block, such as `labels:`, does not remove the entries of other managers.
        Value::Null if schema.is_granular(live) => live.clone(),
        Value::Object(applied) if schema.is_granular(config) => {
            let mut fields = live.as_object().cloned().unwrap_or_else(Map::new);
            for (name, value) in applied {
                let value = merged(&live[name], value, schema.field(name));
                fields.insert(name.clone(), value);
            }
            fields.retain(|name, value| !(value.is_null() && applied.contains_key(name)));
            Value::Object(fields)
        }
        Value::Array(applied) if schema.is_granular(config) => {
            Value::Array(merged_items(live.as_array().map_or(&[], Vec::as_slice), applied, schema))
        }
        _ => config.clone(),
    }
}

/// Merges lists with keys. The applied items get the order of the configuration. Any other item stays behind the
/// applied items that preceded it, as far as that order allows.
fn merged_items(live: &[Value], applied: &[Value], schema: Schema) -> Vec<Value> {
    let live: Vec<(String, &Value)> = live.iter().map(|item| (schema.item_element(item), item)).collect();
    let live_by_key: BTreeMap<&String, &Value> = live.iter().map(|(key, item)| (key, *item)).collect();

    let mut positions = BTreeMap::new();
    let mut existing = VecDeque::new();
    let mut results = Vec::new();
    for (position, item) in applied.iter().enumerate() {
        let key = schema.item_element(item);
        let old = live_by_key.get(&key).copied();
        if old.is_some() {
            existing.push_back(position);
        }
        results.push(merged(old.unwrap_or(&Value::Null), item, schema.item()));
        positions.insert(key, position);
    }

    // Items that are not applied keep their place. The applied ones are inserted between them, in the applied order.
    let mut results = results.into_iter().enumerate().peekable();
    let mut items = Vec::new();
    for (key, item) in &live {
        match positions.get(key) {
            None => items.push(Value::clone(item)),
            Some(position) if existing.front() == Some(position) => {
                existing.pop_front();
                while let Some((_, result)) = results.next_if(|(next, _)| next <= position) {
                    items.push(result);
                }
            }
            Some(_) => {}
        }
    }
    items.extend(results.map(|(_, result)| result));
    items
}

/// Removes the paths of `previous` that are not in `owned`. A list item is removed with all of its fields. An object
/// or list is removed only once it is empty, because it can hold values that the sandbox wrote and that have no owner.
pub(super) fn prune(value: &mut Value, previous: &FieldSet, owned: &FieldSet, schema: Schema) {
    if !schema.is_granular(value) {
        return;
    }

    let none = FieldSet::default();
    let sets = |element: &str| Some((previous.child(element)?, owned.child(element).unwrap_or(&none)));
    match value {
        Value::Object(fields) => fields.retain(|name, value| {
            let Some((previous, owned)) = sets(&field_element(name)) else { return true };
            let schema = schema.field(name);
            prune(value, previous, owned, schema);
            !owned.is_empty() || !schema.children(value).is_empty()
        }),
        Value::Array(items) => items.retain_mut(|item| {
            let Some((previous, owned)) = sets(&schema.item_element(item)) else { return true };
            prune(item, previous, owned, schema.item());
            owned.is_member() || !previous.is_member()
        }),
        _ => {}
    }
}
