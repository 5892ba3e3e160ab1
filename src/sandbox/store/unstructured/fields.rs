//! Accessors for the fields of unstructured objects.

use serde_json::{Value, json};

use schedscope_api::NamespacedName;

/// Metadata fields that the server sets, regardless of what the client sends.
pub(in crate::store) const SERVER_METADATA: [&str; 6] =
    ["uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp", "selfLink"];

/// Returns the namespace and name of an unstructured object.
pub fn key_of(object: &Value) -> NamespacedName {
    NamespacedName::new(string_at(object, "/metadata/namespace"), string_at(object, "/metadata/name"))
}

pub(crate) fn is_owned_by(object: &Value, uid: &str) -> bool {
    array_at(object, "/metadata/ownerReferences").iter().any(|owner| owner["uid"] == uid)
}

/// Returns the string at a JSON pointer, or an empty one.
pub fn string_at<'a>(object: &'a Value, pointer: &str) -> &'a str {
    object.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}

/// Returns the array at a JSON pointer, or an empty one.
pub fn array_at<'a>(object: &'a Value, pointer: &str) -> &'a [Value] {
    object.pointer(pointer).and_then(Value::as_array).map_or(&[], Vec::as_slice)
}

/// Sets a top-level field, or removes it if `value` is `None`.
pub(in crate::store) fn set_field(object: &mut Value, field: &str, value: Option<Value>) {
    let Some(fields) = object.as_object_mut() else { return };
    match value {
        Some(value) => fields.insert(field.to_owned(), value),
        None => fields.shift_remove(field),
    };
}

/// Sets a metadata field.
pub fn set_metadata(object: &mut Value, field: &str, value: impl Into<Value>) {
    if let Some(fields) = object.as_object_mut() {
        let metadata = fields.entry("metadata").or_insert(Value::Null);
        if metadata.is_null() {
            *metadata = json!({});
        }
        set_field(metadata, field, Some(value.into()));
    }
}

/// Sets `metadata.managedFields`, or removes it if `entries` is `None`.
pub(in crate::store) fn set_managed_fields(object: &mut Value, entries: Option<Value>) {
    if let Some(entries) = entries {
        set_metadata(object, "managedFields", entries);
    } else if let Some(metadata) = object.get_mut("metadata") {
        set_field(metadata, "managedFields", None);
    }
}

/// Removes the metadata fields that the server sets.
pub(in crate::store) fn strip_server_metadata(object: &mut Value) {
    if let Some(metadata) = object.get_mut("metadata") {
        for field in SERVER_METADATA {
            set_field(metadata, field, None);
        }
    }
}
