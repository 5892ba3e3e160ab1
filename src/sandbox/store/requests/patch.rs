//! Applies JSON Patches (RFC 6902), JSON merge patches (RFC 7386) and strategic merge patches.
//!
//! Strategic merge identifies the merge key of a list by the list's field name, which is sufficient for the kinds that
//! the sandbox stores. A list without a known merge key is replaced, like an atomic list.

use json_patch::jsonptr::Pointer;
use json_patch::{AddOperation, CopyOperation, MoveOperation, PatchOperation, ReplaceOperation};
use serde::Deserialize as _;
use serde_json::{Map, Value};

/// Maximum number of operations in a JSON Patch, as in kube-apiserver.
const MAX_OPERATIONS: usize = 10_000;
/// Maximum total size of the values that a JSON Patch copies, in bytes of JSON, as in kube-apiserver. Each `copy` can
/// double the size of the object.
const MAX_COPIED_BYTES: usize = 3 << 20;
/// Maximum nesting depth of an object. Cloning, serializing and dropping a value are recursive.
pub(super) const MAX_DEPTH: usize = 100;

/// The format of a patch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PatchKind {
    /// `application/json-patch+json`.
    Json,
    /// `application/merge-patch+json`.
    Merge,
    /// `application/strategic-merge-patch+json`.
    Strategic,
}

/// The reason why a patch was rejected.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PatchError {
    /// The body is not of the JSON type that the patch type requires.
    #[error("the request body must be {0}")]
    WrongType(&'static str),
    /// A JSON Patch has too many operations.
    #[error("The allowed maximum operations in a JSON patch is {MAX_OPERATIONS}, got {0}")]
    TooManyOperations(usize),
    /// An operation of a JSON Patch is unknown or incomplete.
    #[error("invalid operation: {0}")]
    InvalidOperation(String),
    /// An operation of a JSON Patch does not apply to the object, or a `test` failed.
    #[error("operation on {path} failed: {reason}")]
    OperationFailed {
        /// The target of the operation.
        path: String,
        /// Why it failed.
        reason: String,
    },
    /// The `copy` operations of a JSON Patch exceed the size limit.
    #[error("the copy operations exceed the limit of {MAX_COPIED_BYTES} bytes")]
    CopyLimit,
    /// The result is nested too deeply.
    #[error("the result is nested more than {MAX_DEPTH} levels deep")]
    TooDeep,
    /// A strategic merge patch has an unknown `$patch` directive.
    #[error("unknown patch type {0:?}")]
    UnknownDirective(String),
    /// A list element in a strategic merge patch lacks its merge key.
    #[error("an element of {list} in the patch has no {}", .keys.join(" or "))]
    MissingMergeKey {
        /// The field name of the list.
        list: String,
        /// The fields that can serve as the merge key.
        keys: &'static [&'static str],
    },
}

/// Returns a copy of `document` with the patch applied.
///
/// # Errors
/// Returns an error if the patch is malformed, does not apply to the document, or exceeds a limit.
pub fn patched(document: &Value, kind: PatchKind, patch: &Value) -> Result<Value, PatchError> {
    let mut result = document.clone();
    match kind {
        PatchKind::Json => apply_json_patch(&mut result, patch)?,
        _ if !patch.is_object() => return Err(PatchError::WrongType("an object")),
        PatchKind::Merge => json_patch::merge(&mut result, patch),
        PatchKind::Strategic => strategic_merge(&mut result, patch)?,
    }
    Ok(result)
}

/// Applies the operations one at a time, so that the limits are checked before the document grows.
fn apply_json_patch(document: &mut Value, patch: &Value) -> Result<(), PatchError> {
    let operations = patch.as_array().filter(|operations| operations.iter().all(Value::is_object));
    let operations = operations.ok_or(PatchError::WrongType("an array of operations"))?;
    if operations.len() > MAX_OPERATIONS {
        return Err(PatchError::TooManyOperations(operations.len()));
    }

    let mut copied_bytes = 0;
    for operation in operations {
        let operation = PatchOperation::deserialize(operation)
            .map_err(|error| PatchError::InvalidOperation(error.to_string()))?;
        if let Some(value) = written_value(document, &operation) {
            if operation.path().count() + depth(value) > MAX_DEPTH {
                return Err(PatchError::TooDeep);
            }
            if matches!(operation, PatchOperation::Copy(_)) {
                copied_bytes += value.to_string().len();
            }
            if copied_bytes > MAX_COPIED_BYTES {
                return Err(PatchError::CopyLimit);
            }
        }

        // Unlike RFC 6902, kube-apiserver treats an unset field as null in `test` and `replace`, and clients rely on it.
        let operation = match operation {
            PatchOperation::Test(test) if test.value.is_null() && is_unset_field(document, &test.path) => {
                continue;
            }
            PatchOperation::Replace(ReplaceOperation { path, value }) if is_unset_field(document, &path) => {
                PatchOperation::Add(AddOperation { path, value })
            }
            operation => operation,
        };

        // This variant does not roll back on failure, which is unnecessary because the caller discards the document.
        json_patch::patch_unsafe(document, &[operation]).map_err(|error| PatchError::OperationFailed {
            path: error.path.to_string(),
            reason: error.kind.to_string(),
        })?;
    }
    Ok(())
}

/// Returns the value that an operation would store at its path, if any.
fn written_value<'a>(document: &'a Value, operation: &'a PatchOperation) -> Option<&'a Value> {
    match operation {
        PatchOperation::Add(AddOperation { value, .. })
        | PatchOperation::Replace(ReplaceOperation { value, .. }) => Some(value),
        PatchOperation::Copy(CopyOperation { from, .. })
        | PatchOperation::Move(MoveOperation { from, .. }) => document.pointer(from.as_str()),
        PatchOperation::Remove(_) | PatchOperation::Test(_) => None,
    }
}

/// Returns the number of nested arrays and objects; 0 for a scalar.
pub(super) fn depth(value: &Value) -> usize {
    match value {
        Value::Array(items) => 1 + items.iter().map(depth).max().unwrap_or(0),
        Value::Object(fields) => 1 + fields.values().map(depth).max().unwrap_or(0),
        _ => 0,
    }
}

/// Returns whether `path` names a field that is missing from an existing object.
fn is_unset_field(document: &Value, path: &Pointer) -> bool {
    let parent = path.parent().and_then(|parent| document.pointer(parent.as_str()));
    parent.is_some_and(Value::is_object) && document.pointer(path.as_str()).is_none()
}

/// Returns the `patchMergeKey` of a list by its field name, or nothing for an atomic list. Lists with one name can have
/// different keys, so the first key that an element has applies.
pub fn merge_keys(list: &str) -> &'static [&'static str] {
    match list {
        "containers"
        | "initContainers"
        | "ephemeralContainers"
        | "volumes"
        | "env"
        | "imagePullSecrets"
        | "schedulingGates"
        | "resourceClaims"
        | "resourceClaimStatuses"
        | "secrets" => &["name"],
        "conditions" | "addresses" => &["type"],
        "ownerReferences" => &["uid"],
        "ports" => &["containerPort", "port"],
        "volumeMounts" => &["mountPath"],
        "volumeDevices" => &["devicePath"],
        "topologySpreadConstraints" => &["topologyKey"],
        "hostAliases" | "podIPs" | "hostIPs" => &["ip"],
        _ => &[],
    }
}

fn strategic_merge(target: &mut Value, patch: &Value) -> Result<(), PatchError> {
    let Value::Object(patch) = patch else {
        *target = patch.clone();
        return Ok(());
    };
    match patch.get("$patch").and_then(Value::as_str) {
        Some("replace") => {
            let rest = patch.iter().filter(|(field, _)| *field != "$patch");
            *target = Value::Object(rest.map(|(field, value)| (field.clone(), value.clone())).collect());
            return Ok(());
        }
        Some("delete") => {
            *target = Value::Object(Map::new());
            return Ok(());
        }
        Some("merge") | None => {}
        Some(other) => return Err(PatchError::UnknownDirective(other.to_owned())),
    }

    if !target.is_object() {
        *target = Value::Object(Map::new());
    }
    let Value::Object(fields) = target else { return Ok(()) };
    if let Some(retained) = patch.get("$retainKeys").and_then(Value::as_array) {
        fields.retain(|field, _| retained.iter().any(|retained| retained.as_str() == Some(field)));
    }

    for (field, value) in patch {
        if let Some(list) = field.strip_prefix("$deleteFromPrimitiveList/") {
            let deleted = value.as_array().cloned().unwrap_or_default();
            if let Some(Value::Array(elements)) = fields.get_mut(list) {
                elements.retain(|element| !deleted.contains(element));
            }
        } else if field.starts_with('$') {
            continue;
        } else if value.is_null() {
            fields.shift_remove(field);
        } else if let Value::Array(changes) = value {
            let order = patch.get(&format!("$setElementOrder/{field}")).and_then(Value::as_array);
            let elements = fields.entry(field.clone()).or_insert_with(|| Value::Array(Vec::new()));
            merge_list(field, elements, changes, order)?;
        } else {
            strategic_merge(fields.entry(field.clone()).or_insert(Value::Null), value)?;
        }
    }

    // An order may be given for a list that is not changed otherwise.
    for (field, order) in patch {
        if let Some(list) = field.strip_prefix("$setElementOrder/")
            && let Some(order) = order.as_array()
            && !patch.contains_key(list)
            && let Some(Value::Array(elements)) = fields.get_mut(list)
        {
            set_order(list, elements, order);
        }
    }
    Ok(())
}

fn merge_list(
    list: &str,
    target: &mut Value,
    changes: &[Value],
    order: Option<&Vec<Value>>,
) -> Result<(), PatchError> {
    if !target.is_array() {
        *target = Value::Array(Vec::new());
    }
    let Value::Array(elements) = target else { return Ok(()) };

    let directive = |change: &Value| change.get("$patch").and_then(Value::as_str).map(str::to_owned);
    let replaces = |change: &Value| {
        directive(change).as_deref() == Some("replace")
            && change.as_object().is_some_and(|map| map.len() == 1)
    };
    if changes.iter().any(replaces) {
        *elements = changes.iter().filter(|change| !replaces(change)).cloned().collect();
        return Ok(());
    }

    if list == "finalizers" {
        for change in changes {
            if !elements.contains(change) {
                elements.push(change.clone());
            }
        }
        return Ok(());
    }

    let keys = merge_keys(list);
    if keys.is_empty() || changes.iter().any(|change| !change.is_object()) {
        *elements = changes.to_vec();
        return Ok(());
    }

    for change in changes {
        let Some(key) = keys.iter().find(|key| change.get(key).is_some()) else {
            return Err(PatchError::MissingMergeKey { list: list.to_owned(), keys });
        };

        // A Service can use the same port number for two protocols.
        let protocol = if list == "ports" { change.get("protocol") } else { None };
        let is_same = |element: &Value| {
            element.get(key) == change.get(key)
                && protocol.is_none_or(|protocol| {
                    element.get("protocol").and_then(Value::as_str).unwrap_or("TCP")
                        == protocol.as_str().unwrap_or("TCP")
                })
        };

        if directive(change).as_deref() == Some("delete") {
            elements.retain(|element| !is_same(element));
            continue;
        }
        match elements.iter_mut().find(|element| is_same(element)) {
            Some(element) => strategic_merge(element, change)?,
            None => {
                let mut element = Value::Object(Map::new());
                strategic_merge(&mut element, change)?;
                elements.push(element);
            }
        }
    }

    if let Some(order) = order {
        set_order(list, elements, order);
    }
    Ok(())
}

/// Applies a `$setElementOrder` directive. Elements that it does not list keep their order and come last.
fn set_order(list: &str, elements: &mut [Value], order: &[Value]) {
    let keys = merge_keys(list);
    let position = |element: &Value| {
        let matches = |listed: &Value| {
            keys.iter().any(|key| listed.get(key).is_some() && listed.get(key) == element.get(key))
                || (keys.is_empty() && listed == element)
        };
        order.iter().position(matches).unwrap_or(order.len())
    };
    elements.sort_by_key(position);
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::store::requests::StatusError;

    #[test]
    fn a_json_patch_supports_all_operations_of_rfc_6902() {
        let document = json!({"a": {"b/c": 1}, "l": [1, 2]});
        let patch = json!([
            {"op": "test", "path": "/a/b~1c", "value": 1},
            {"op": "add", "path": "/l/-", "value": 3},
            {"op": "add", "path": "/l/0", "value": 0},
            {"op": "remove", "path": "/l/1"},
            {"op": "replace", "path": "/a/b~1c", "value": 2},
            {"op": "copy", "from": "/a/b~1c", "path": "/x"},
            {"op": "move", "from": "/a", "path": "/y"},
        ]);
        assert_eq!(
            patched(&document, PatchKind::Json, &patch),
            Ok(json!({"l": [0, 2, 3], "x": 2, "y": {"b/c": 2}}))
        );
    }

    fn status_code(kind: PatchKind, patch: &Value) -> u16 {
        let document = json!({"a": {"b": 1}, "l": [1, 2]});
        patched(&document, kind, patch).map_or_else(|error| StatusError::from(error).code, |_| 200)
    }

    /// The status codes were recorded from kube-apiserver v1.34.3.
    #[test]
    fn status_codes_match_kube_apiserver() {
        for (patch, code) in [
            (json!({}), 400),
            (json!([1]), 400),
            (json!([]), 200),
            (json!([{"op": "twist", "path": "/l"}]), 422),
            (json!([{"op": "remove"}]), 422),
            (json!([{"op": "remove", "path": "l"}]), 422),
            (json!([{"op": "remove", "path": "/z"}]), 422),
            (json!([{"op": "copy", "path": "/z"}]), 422),
            (json!([{"op": "move", "from": "/z", "path": "/y"}]), 422),
            (json!([{"op": "add", "path": "/z/y", "value": 1}]), 422),
            (json!([{"op": "add", "path": "/l/9", "value": 1}]), 422),
            (json!([{"op": "replace", "path": "/a/z", "value": 1}]), 200),
            (json!([{"op": "replace", "path": "/z/y", "value": 1}]), 422),
            (json!([{"op": "replace", "path": "/l/2", "value": 1}]), 422),
            (json!([{"op": "test", "path": "/l/0", "value": 9}]), 422),
            (json!([{"op": "test", "path": "/z", "value": 1}]), 422),
            (json!([{"op": "test", "path": "/z", "value": null}]), 200),
            (json!([{"op": "test", "path": "/z/y", "value": null}]), 422),
            (json!([{"op": "test", "path": "/l/2", "value": null}]), 422),
        ] {
            assert_eq!(status_code(PatchKind::Json, &patch), code, "{patch}");
        }
        assert_eq!(status_code(PatchKind::Merge, &json!([])), 400);
        assert_eq!(status_code(PatchKind::Strategic, &json!([])), 400);
    }

    /// The limits were measured with kube-apiserver v1.34.3.
    #[test]
    fn json_patch_limits_match_kube_apiserver() {
        let additions = |count| Value::from(vec![json!({"op": "add", "path": "/x", "value": 1}); count]);
        assert_eq!(status_code(PatchKind::Json, &additions(10_000)), 200);
        assert_eq!(status_code(PatchKind::Json, &additions(10_001)), 413);
        let three_copies = |length| {
            let copy = json!({"op": "copy", "from": "/x", "path": "/y"});
            json!([{"op": "add", "path": "/x", "value": "a".repeat(length)}, copy, copy, copy])
        };
        assert_eq!(status_code(PatchKind::Json, &three_copies((1 << 20) - 2)), 200);
        assert_eq!(status_code(PatchKind::Json, &three_copies((1 << 20) - 1)), 422);
    }

    #[test]
    fn repeated_copies_cannot_exhaust_memory() {
        let doublings: Value =
            (0..64).map(|n| json!({"op": "copy", "from": "/a", "path": format!("/a/{n}")})).collect();
        let document = json!({"a": {"b": "x".repeat(1_000)}});
        assert_eq!(patched(&document, PatchKind::Json, &doublings), Err(PatchError::CopyLimit));
    }

    #[test]
    fn repeated_moves_cannot_overflow_the_stack() {
        let wrap = [
            json!({"op": "add", "path": "/outer", "value": {}}),
            json!({"op": "move", "from": "/a", "path": "/outer/a"}),
            json!({"op": "move", "from": "/outer", "path": "/a"}),
        ];
        let patch: Value = wrap.into_iter().cycle().take(9_999).collect();
        assert_eq!(patched(&json!({"a": 1}), PatchKind::Json, &patch), Err(PatchError::TooDeep));
    }

    #[test]
    fn a_failed_operation_is_reported_with_its_path() {
        let patch = json!([{"op": "test", "path": "/a", "value": 2}]);
        let message = patched(&json!({"a": 1}), PatchKind::Json, &patch).map_err(|error| error.to_string());
        assert_eq!(message, Err("operation on /a failed: value did not match".to_owned()));
    }

    #[test]
    fn a_merge_patch_replaces_lists_and_null_removes_a_field() {
        let document = json!({"a": {"b": 1, "c": 2}, "l": [1, 2]});
        let patch = json!({"a": {"b": null, "d": 3}, "l": [3]});
        assert_eq!(
            patched(&document, PatchKind::Merge, &patch),
            Ok(json!({"a": {"c": 2, "d": 3}, "l": [3]}))
        );
    }

    #[test]
    fn a_strategic_patch_merges_lists_by_their_keys() {
        let document = json!({
            "metadata": {"finalizers": ["a"]},
            "spec": {
                "containers": [{"name": "c", "image": "1", "args": ["x"]}, {"name": "d", "image": "1"}],
                "taints": [{"key": "a"}],
            },
            "status": {"conditions": [{"type": "Ready", "status": "False"}]},
        });
        let patch = json!({
            "metadata": {"finalizers": ["b"], "$deleteFromPrimitiveList/finalizers": ["a"]},
            "spec": {
                "$setElementOrder/containers": [{"name": "e"}, {"name": "c"}],
                "containers": [
                    {"name": "c", "image": "2"},
                    {"name": "d", "$patch": "delete"},
                    {"name": "e", "image": "1"},
                ],
                "taints": [{"key": "b"}],
            },
            "status": {"conditions": [{"type": "Ready", "status": "True"}, {"type": "New", "status": "True"}]},
        });
        assert_eq!(
            patched(&document, PatchKind::Strategic, &patch),
            Ok(json!({
                "metadata": {"finalizers": ["b"]},
                "spec": {
                    "containers": [{"name": "e", "image": "1"}, {"name": "c", "image": "2", "args": ["x"]}],
                    "taints": [{"key": "b"}],
                },
                "status": {"conditions": [{"type": "Ready", "status": "True"}, {"type": "New", "status": "True"}]},
            }))
        );
    }

    #[test]
    fn a_strategic_patch_supports_replace_and_retain_keys() {
        let document = json!({"strategy": {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": 1}}, "labels": {"a": "b"}});
        let patch = json!({
            "strategy": {"$retainKeys": ["type"], "type": "Recreate"},
            "labels": {"$patch": "replace", "c": "d"},
        });
        assert_eq!(
            patched(&document, PatchKind::Strategic, &patch),
            Ok(json!({"strategy": {"type": "Recreate"}, "labels": {"c": "d"}}))
        );
        assert!(patched(&json!({}), PatchKind::Strategic, &json!({"containers": [{"image": "i"}]})).is_err());
    }
}
