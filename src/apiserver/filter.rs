//! Label and field selectors of lists and watches.
//!
//! Label selectors use the grammar of `apimachinery/pkg/labels`, and field selectors that of `pkg/fields`.
//! The selectable fields of each kind follow the field label conversions of kube-apiserver v1.36.

use serde_json::Value;

use schedscope_api::selector::SelectorSyntaxError;
use schedscope_api::{NamespacedName, Selector};
use schedscope_sandbox::store::requests::StatusError;
use schedscope_sandbox::store::resources::ResourceId;

use crate::watch_cache::CachedObject;

/// Returns the selectable fields of a kind, with their JSON pointers.
const fn selectable(kind: &str) -> &'static [(&'static str, &'static str)] {
    match kind.as_bytes() {
        b"Pod" => &[
            ("spec.nodeName", "/spec/nodeName"),
            ("spec.restartPolicy", "/spec/restartPolicy"),
            ("spec.schedulerName", "/spec/schedulerName"),
            ("spec.serviceAccountName", "/spec/serviceAccountName"),
            ("spec.hostNetwork", "/spec/hostNetwork"),
            ("status.phase", "/status/phase"),
            ("status.podIP", "/status/podIP"),
            ("status.nominatedNodeName", "/status/nominatedNodeName"),
        ],
        b"Node" => &[("spec.unschedulable", "/spec/unschedulable")],
        b"Namespace" => &[("status.phase", "/status/phase")],
        b"Secret" => &[("type", "/type")],
        b"Job" => &[("status.successful", "/status/succeeded")],
        b"ReplicaSet" | b"ReplicationController" => &[("status.replicas", "/status/replicas")],
        b"ResourceSlice" => &[("spec.nodeName", "/spec/nodeName"), ("spec.driver", "/spec/driver")],
        b"Event" => &[
            ("involvedObject.kind", "/involvedObject/kind"),
            ("involvedObject.namespace", "/involvedObject/namespace"),
            ("involvedObject.name", "/involvedObject/name"),
            ("involvedObject.uid", "/involvedObject/uid"),
            ("involvedObject.apiVersion", "/involvedObject/apiVersion"),
            ("involvedObject.resourceVersion", "/involvedObject/resourceVersion"),
            ("involvedObject.fieldPath", "/involvedObject/fieldPath"),
            ("regarding.kind", "/regarding/kind"),
            ("regarding.namespace", "/regarding/namespace"),
            ("regarding.name", "/regarding/name"),
            ("regarding.uid", "/regarding/uid"),
            ("regarding.apiVersion", "/regarding/apiVersion"),
            ("regarding.resourceVersion", "/regarding/resourceVersion"),
            ("regarding.fieldPath", "/regarding/fieldPath"),
            ("reason", "/reason"),
            ("type", "/type"),
            ("reportingComponent", "/reportingComponent"),
            ("reportingController", "/reportingController"),
            ("source", "/source/component"),
        ],
        _ => &[],
    }
}

/// Returns the values of an object's selectable fields.
pub(super) fn fields_of(id: ResourceId, object: &Value) -> Vec<(&'static str, String)> {
    let text = |pointer: &str| match object.pointer(pointer) {
        Some(Value::String(text)) => text.clone(),
        Some(value @ (Value::Bool(_) | Value::Number(_))) => value.to_string(),
        _ if pointer == "/spec/unschedulable" || pointer == "/spec/hostNetwork" => "false".to_owned(),
        _ if id.get().kind == "Namespace" => "Active".to_owned(),
        _ if id.get().kind == "Secret" => "Opaque".to_owned(),
        _ => String::new(),
    };
    selectable(id.get().kind).iter().map(|(field, pointer)| (*field, text(pointer))).collect()
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum SelectorError {
    #[error("field label not supported: {0}")]
    UnsupportedField(String),
    #[error("invalid field selector: {0:?}; can't understand {0:?}")]
    FieldSyntax(String),
    #[error(transparent)]
    Label(#[from] SelectorSyntaxError),
}

impl From<SelectorError> for StatusError {
    fn from(error: SelectorError) -> Self {
        Self::bad_request(error.to_string())
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Filter {
    namespace: Option<String>,
    labels: Selector,
    fields: Vec<FieldRequirement>,
}

/// A term of a field selector.
#[derive(Clone, Debug)]
struct FieldRequirement {
    field: String,
    /// Whether the field must equal the value or differ from it.
    is_equal: bool,
    value: String,
}

impl Filter {
    /// Parses the label and field selectors.
    ///
    /// # Errors
    /// Returns an error if a selector is malformed or uses an unsupported field.
    pub(super) fn new(
        id: ResourceId,
        namespace: Option<&str>,
        labels: &str,
        fields: &str,
    ) -> Result<Self, SelectorError> {
        let fields = parse_fields(fields)?;
        let supported = selectable(id.get().kind);
        for FieldRequirement { field, .. } in &fields {
            let is_supported = matches!(field.as_str(), "metadata.name" | "metadata.namespace")
                || supported.iter().any(|(name, _)| name == field);
            if !is_supported {
                return Err(SelectorError::UnsupportedField(field.clone()));
            }
        }

        let labels = Selector::parse(labels)?;
        Ok(Self { namespace: namespace.map(str::to_owned), labels, fields })
    }

    pub(super) fn matches(&self, object: &CachedObject) -> bool {
        let NamespacedName { namespace, name } = &object.key;
        self.namespace.as_ref().is_none_or(|expected| **expected == **namespace)
            && self.fields.iter().all(|FieldRequirement { field, is_equal, value: expected }| {
                let actual = match field.as_str() {
                    "metadata.name" => name,
                    "metadata.namespace" => &**namespace,
                    field => {
                        let found = object.fields.iter().find(|(name, _)| *name == field);
                        found.map_or("", |(_, value)| value.as_str())
                    }
                };
                (actual == expected) == *is_equal
            })
            && self.labels.matches(&object.labels)
    }
}

/// Parses a field selector such as `a=b,c!=d`. A backslash escapes a comma, an equals sign or a backslash.
fn parse_fields(text: &str) -> Result<Vec<FieldRequirement>, SelectorError> {
    let mut fields = Vec::new();
    for term in split_terms(text).iter().filter(|term| !term.trim().is_empty()) {
        let (field, is_equal, value) = if let Some((field, value)) = term.split_once("!=") {
            (field, false, value)
        } else if let Some((field, value)) = term.split_once("==").or_else(|| term.split_once('=')) {
            (field, true, value)
        } else {
            return Err(SelectorError::FieldSyntax(term.clone()));
        };
        fields.push(FieldRequirement {
            field: field.trim().to_owned(),
            is_equal,
            value: unescape_value(value),
        });
    }
    Ok(fields)
}

/// Splits a field selector at the commas that are not escaped.
fn split_terms(text: &str) -> Vec<String> {
    let mut terms = vec![String::new()];
    let mut is_escaped = false;
    for c in text.chars() {
        if c == ',' && !is_escaped {
            terms.push(String::new());
        } else if let Some(term) = terms.last_mut() {
            term.push(c);
        }
        is_escaped = c == '\\' && !is_escaped;
    }
    terms
}

fn unescape_value(text: &str) -> String {
    let mut unescaped = String::new();
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        unescaped.push(if c == '\\' { chars.next().unwrap_or('\\') } else { c });
    }
    unescaped
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::watch_cache::WatchCache;
    use schedscope_api::Time;

    fn matches(labels: &str, fields: &str) -> Result<bool, String> {
        let pods = ResourceId::of("", "pods").unwrap();
        let pod = json!({
            "metadata": {"name": "web", "namespace": "shop", "labels": {"app": "web", "tier": "front", "n": "5"}},
            "spec": {"nodeName": "a"},
            "status": {"phase": "Running"},
        });
        let object = WatchCache::new(0, Time::ZERO).change(|changes| changes.put(pods, pod));
        Filter::new(pods, Some("shop"), labels, fields)
            .map(|filter| filter.matches(&object))
            .map_err(|error| error.to_string())
    }

    #[test]
    fn label_selectors_use_kubectl_syntax() {
        for (selector, is_match) in [
            ("", true),
            ("app=web", true),
            ("app==web, tier!=back", true),
            ("app in (web, db),tier", true),
            ("app notin (web)", false),
            ("!missing", true),
            ("!app", false),
            ("missing!=x", true),
            ("n>4", true),
            ("n<4", false),
        ] {
            assert_eq!(matches(selector, ""), Ok(is_match), "{selector}");
        }
        assert!(matches("a b", "").is_err());
        assert!(matches("app=web=db", "").is_err());
    }

    #[test]
    fn field_selectors_support_only_the_fields_of_the_kind() {
        for (selector, is_match) in [
            ("metadata.name=web", true),
            ("spec.nodeName=a,status.phase!=Pending", true),
            ("spec.nodeName=", false),
            ("status.phase==Running", true),
        ] {
            assert_eq!(matches("", selector), Ok(is_match), "{selector}");
        }
        assert_eq!(matches("", "spec.color=red"), Err("field label not supported: spec.color".to_owned()));
        assert!(matches("", "nonsense").is_err());
    }
}
