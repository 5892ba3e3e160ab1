//! Computes the strategic merge patch between two pod specs or manifests.
//!
//! They contain only the fields that affect scheduling. A list is therefore written in full only if its
//! elements have no other fields.

use serde_json::{Map, Value, json};

use schedscope_api::objects::PodSpec;

use crate::store::requests::patch::merge_keys;

/// A list whose elements cannot be addressed, because two have the same merge key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AmbiguousList(pub String);

/// Returns the `patchMergeKey` of a list in a pod spec. Other lists are atomic.
fn merge_key(list: &str) -> Option<&'static str> {
    merge_keys(list).first().copied()
}

/// Returns the patch that turns `old` into `new`.
///
/// # Errors
/// Returns an error if a changed element of a list cannot be addressed.
pub fn between(old: &PodSpec, new: &PodSpec) -> Result<Value, AmbiguousList> {
    between_documents(&json!(old), &json!(new))
}

pub(super) fn between_documents(old: &Value, new: &Value) -> Result<Value, AmbiguousList> {
    object_patch(old, new).map(Value::Object)
}

/// Whether a patch has the same effect as a JSON merge patch, which is the only kind that custom resources support.
pub fn is_plain(patch: &Value) -> bool {
    let mut fields = patch.as_object().into_iter().flatten();
    fields.all(|(name, value)| !(value.is_array() && merge_key(name).is_some()) && is_plain(value))
}

/// Returns a document that has `value` at a path of field names.
pub fn nested(path: &[&str], value: Value) -> Value {
    path.iter().rev().fold(value, |value, name| json!({*name: value}))
}

fn object_patch(old: &Value, new: &Value) -> Result<Map<String, Value>, AmbiguousList> {
    let mut patch = Map::new();
    for (name, value) in new.as_object().into_iter().flatten().filter(|(name, value)| old[*name] != **value) {
        let change = match (&old[name], value, merge_key(name)) {
            (old @ Value::Object(_), Value::Object(_), _) => Value::Object(object_patch(old, value)?),
            (Value::Array(old), Value::Array(new), Some(key)) => list_patch(name, key, old, new)?.into(),
            _ => value.clone(),
        };
        patch.insert(name.clone(), change);
    }

    for (name, value) in old.as_object().into_iter().flatten().filter(|(name, _)| new.get(*name).is_none()) {
        // A template that is only inferred may have more entries in its selector.
        let removal =
            if name == "nodeSelector" { object_patch(value, &Value::Null)?.into() } else { Value::Null };
        patch.insert(name.clone(), removal);
    }
    Ok(patch)
}

fn list_patch(list: &str, key: &str, old: &[Value], new: &[Value]) -> Result<Vec<Value>, AmbiguousList> {
    let count = |items: &[Value], item: &Value| items.iter().filter(|other| other[key] == item[key]).count();
    let changed = || new.iter().filter(|item| !old.contains(item));
    let removed = || old.iter().filter(|item| !new.contains(item));
    if changed().chain(removed()).any(|item| count(old, item) > 1 || count(new, item) > 1) {
        if list != "topologySpreadConstraints" {
            return Err(AmbiguousList(list.to_owned()));
        }
        return Ok(new.iter().cloned().chain([json!({"$patch": "replace"})]).collect());
    }

    let mut patch = Vec::new();
    for item in changed() {
        let before = old.iter().find(|other| other[key] == item[key]).unwrap_or(&Value::Null);
        let mut change = Map::from_iter([(key.to_owned(), item[key].clone())]);
        change.extend(object_patch(before, item)?);
        patch.push(Value::Object(change));
    }

    let deleted = removed().filter(|item| count(new, item) == 0);
    patch.extend(deleted.map(|item| json!({key: item[key], "$patch": "delete"})));
    Ok(patch)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn patch(old: Value, new: Value) -> Result<Value, AmbiguousList> {
        between(&serde_json::from_value(old).unwrap(), &serde_json::from_value(new).unwrap())
    }

    #[test]
    fn containers_are_addressed_by_name() {
        let spec = |cpu| json!({"containers": [{"name": "proxy"}, {"name": "app", "resources": {"requests": {"cpu": cpu}}}]});
        let expected = json!({"containers": [{"name": "app", "resources": {"requests": {"cpu": "1"}}}]});
        assert_eq!(patch(spec("2"), spec("1")), Ok(expected));
    }

    #[test]
    fn a_renamed_key_is_deleted() {
        let spec = |key: &str| json!({"nodeSelector": {key: "a", "os": "linux"}});
        assert_eq!(patch(spec("pol"), spec("pool")), Ok(json!({"nodeSelector": {"pool": "a", "pol": null}})));
    }

    #[test]
    fn the_last_entry_of_a_selector_is_deleted_by_its_key() {
        let removed = patch(json!({"nodeSelector": {"disk": "nvme"}}), json!({}));
        assert_eq!(removed, Ok(json!({"nodeSelector": {"disk": null}})));
    }

    #[test]
    fn constraints_with_the_same_key_are_replaced_as_a_list() {
        let soft = json!({"maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "ScheduleAnyway"});
        let hard =
            |skew| json!({"maxSkew": skew, "topologyKey": "zone", "whenUnsatisfiable": "DoNotSchedule"});
        let spec = |skew| json!({"topologySpreadConstraints": [soft, hard(skew)]});
        let expected = json!({"topologySpreadConstraints": [soft, hard(3), {"$patch": "replace"}]});
        assert_eq!(patch(spec(2), spec(3)), Ok(expected));
    }

    #[test]
    fn containers_with_the_same_name_have_no_patch() {
        let spec = |cpu| json!({"containers": [{"name": "app"}, {"name": "app", "resources": {"requests": {"cpu": cpu}}}]});
        assert_eq!(patch(spec("2"), spec("1")), Err(AmbiguousList("containers".to_owned())));
    }
}
