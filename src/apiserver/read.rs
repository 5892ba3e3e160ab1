//! The LIST handler and content negotiation.

use std::sync::Arc;

use http::StatusCode;
use hyper::body::Bytes;
use serde_json::{Value, json};

use schedscope_api::{NamespacedName, Time};
use schedscope_sandbox::store::requests::StatusError;
use schedscope_sandbox::store::resources::ResourceId;

use crate::body::{ApiResponse, ApiResult, json_response, raw_json, to_bytes};
use crate::filter::Filter;
use crate::route::Query;
use crate::table::{Include, partial, table};
use crate::watch_cache::{CachedObject, ObjectList, WatchCache};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Representation {
    /// Full objects.
    Full,
    /// Rows of a `Table`.
    Table(Include),
    /// `PartialObjectMetadata`.
    Metadata,
}

impl Representation {
    /// Returns the first supported representation in an Accept header.
    pub(super) fn negotiate(accept: &str, query: &Query) -> Self {
        for clause in accept.split(',') {
            let parts: Vec<&str> = clause.split(';').map(str::trim).collect();
            match parts.iter().find_map(|part| part.strip_prefix("as=")) {
                Some("Table") if parts.contains(&"v=v1") => {
                    return Self::Table(Include::parse(query.get("includeObject")));
                }
                Some("PartialObjectMetadata" | "PartialObjectMetadataList") if parts.contains(&"v=v1") => {
                    return Self::Metadata;
                }

                None if matches!(parts.first(), Some(&("application/json" | "application/*" | "*/*"))) => {
                    return Self::Full;
                }
                _ => {}
            }
        }
        Self::Full
    }

    /// Serializes one object for a GET response or a watch event.
    pub(super) fn encode(self, id: ResourceId, object: &CachedObject, now: Time) -> Bytes {
        match self {
            Self::Full => object.json.clone(),
            Self::Table(include) => {
                let metadata = json!({"resourceVersion": object.version.to_string()});
                to_bytes(&table(id, [object], &metadata, include, now))
            }
            Self::Metadata => to_bytes(&partial(&object.to_value())),
        }
    }

    pub(super) fn respond(
        self,
        code: StatusCode,
        id: ResourceId,
        object: &CachedObject,
        now: Time,
    ) -> ApiResponse {
        raw_json(code, self.encode(id, object, now))
    }
}

/// Handles a LIST request.
///
/// # Errors
/// Returns an error if the requested resourceVersion cannot be served, or if `continue` or `limit` is
/// invalid.
pub(super) fn list(
    cache: &WatchCache,
    id: ResourceId,
    namespace: Option<&str>,
    filter: &Filter,
    query: &Query,
    representation: Representation,
) -> ApiResult {
    let ObjectList { objects, version, now } = cache.list(id, namespace);
    check_version(query, version)?;
    let mut objects: Vec<_> = objects.into_iter().filter(|object| filter.matches(object)).collect();

    let from = query.get("continue");
    if !from.is_empty() {
        let Some((namespace, name)) = from.split_once('/') else {
            return Err(StatusError::bad_request("continue key is not valid"));
        };
        let from = NamespacedName::new(namespace, name);
        objects.retain(|object| object.key > from);
    }

    let mut metadata = json!({"resourceVersion": version.to_string()});
    let limit = match query.get("limit") {
        "" => 0,
        limit => limit
            .parse()
            .map_err(|_| StatusError::bad_request(format!("limit: {limit:?} is not a number")))?,
    };
    if limit > 0 && objects.len() > limit {
        metadata["remainingItemCount"] = (objects.len() - limit).into();
        objects.truncate(limit);
        let last = objects.last().map(|object| format!("{}/{}", object.key.namespace, object.key.name));
        metadata["continue"] = last.into();
    }

    Ok(match representation {
        Representation::Table(include) => {
            let objects = objects.iter().map(AsRef::as_ref);
            json_response(StatusCode::OK, &table(id, objects, &metadata, include, now))
        }
        Representation::Metadata => {
            let items: Vec<Value> = objects.iter().map(|object| partial(&object.to_value())).collect();
            let list = json!({
                "kind": "PartialObjectMetadataList", "apiVersion": "meta.k8s.io/v1", "metadata": metadata,
                "items": items,
            });
            json_response(StatusCode::OK, &list)
        }
        Representation::Full => raw_json(StatusCode::OK, full_list(id, &objects, &metadata)),
    })
}

/// Serializes a list by joining the cached JSON of its objects.
fn full_list(id: ResourceId, objects: &[Arc<CachedObject>], metadata: &Value) -> Bytes {
    let kind = id.get().kind;
    let api_version = id.get().api_version();
    let head = format!(
        "{{\"kind\":\"{kind}List\",\"apiVersion\":\"{api_version}\",\"metadata\":{metadata},\"items\":["
    );

    let length: usize = objects.iter().map(|object| object.json.len() + 1).sum();
    let mut body = Vec::with_capacity(head.len() + length + 2);
    body.extend_from_slice(head.as_bytes());
    for (index, object) in objects.iter().enumerate() {
        if index > 0 {
            body.push(b',');
        }
        body.extend_from_slice(&object.json);
    }
    body.extend_from_slice(b"]}");
    Bytes::from(body)
}

/// Checks that the current version satisfies the requested resourceVersion.
fn check_version(query: &Query, version: u64) -> Result<(), StatusError> {
    if !query.get("continue").is_empty() {
        return Ok(());
    }
    let Some(requested) = requested_version(query)? else { return Ok(()) };
    if requested > version {
        let message = format!("Too large resource version: {requested}, current: {version}");
        let causes =
            vec![json!({"reason": "ResourceVersionTooLarge", "message": "Too large resource version"})];
        return Err(StatusError { causes, ..StatusError::new(504, "Timeout", message) });
    }
    if requested < version && query.get("resourceVersionMatch") == "Exact" {
        let message = format!("resource version {requested} is no longer available");
        return Err(StatusError::new(410, "Expired", message));
    }
    Ok(())
}

/// Parses the `resourceVersion` parameter. Returns `None` if it is unset or 0.
pub(super) fn requested_version(query: &Query) -> Result<Option<u64>, StatusError> {
    match query.get("resourceVersion") {
        "" | "0" => Ok(None),
        text => text.parse().map(Some).map_err(|_| {
            StatusError::bad_request(format!("resourceVersion: Invalid value: {text:?}: must be a number"))
        }),
    }
}
