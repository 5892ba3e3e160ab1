//! The GET requests for objects and for the pages of a list.

use http::header::{ACCEPT, ACCEPT_ENCODING};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ListMeta;
use kube::Client;
use kube::client::Body;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use schedscope_api::objects::nullable;

use crate::connect::{describe_error, status_message};

/// Number of objects per page, as in kubectl.
const PAGE_SIZE: u32 = 500;
/// The characters to escape in a path segment or a query value.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_');

/// A failed request.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RequestError {
    /// The user lacks the permission.
    #[error("forbidden")]
    Forbidden {
        /// The server's message.
        message: String,
    },
    /// The server does not accept the credentials. Contains its message.
    #[error("{0}")]
    Unauthorized(String),
    /// The resource is not served.
    #[error("not found")]
    NotFound,
    /// The server no longer has the snapshot of the first page, or the changes since a version. Contains its message.
    #[error("{0}")]
    Expired(String),
    /// Any other failure, with its message.
    #[error("{0}")]
    Other(String),
}

impl RequestError {
    /// Creates the error for a status code.
    pub(crate) fn of_status(code: u16, message: String) -> Self {
        match code {
            401 => Self::Unauthorized(message),
            403 => Self::Forbidden { message },
            404 => Self::NotFound,
            410 => Self::Expired(message),
            _ => Self::Other(message),
        }
    }

    pub(crate) fn other(error: &(dyn std::error::Error + 'static)) -> Self {
        Self::Other(describe_error(error))
    }
}

/// One page of a list.
#[derive(Deserialize)]
#[serde(bound = "T: DeserializeOwned")]
pub(crate) struct Page<T = Value> {
    #[serde(default, deserialize_with = "nullable")]
    pub metadata: ListMeta,
    /// The objects, or the rows of a Table.
    #[serde(alias = "rows", deserialize_with = "nullable")]
    pub items: Vec<T>,
    /// The columns of a Table.
    #[serde(default, rename = "columnDefinitions", deserialize_with = "nullable")]
    pub columns: Vec<Value>,
}

/// What a list returns.
#[derive(Clone, Copy)]
pub(crate) enum Form<'a> {
    Objects,
    /// The objects that match this field selector.
    Matching(&'a str),
    /// The rows that kubectl prints.
    Table,
}

/// Escapes a path segment or a query value.
pub(crate) fn escaped(text: &str) -> String {
    utf8_percent_encode(text, RESERVED).to_string()
}

/// Returns the path of the discovery document of an API version.
pub(crate) fn version_path(api_version: &str) -> String {
    match api_version.split_once('/') {
        Some((group, version)) => format!("/apis/{}/{}", escaped(group), escaped(version)),
        None => format!("/api/{}", escaped(api_version)),
    }
}

/// Returns the path of a collection, or of the object `name` in it.
pub(crate) fn path(api_version: &str, namespace: Option<&str>, resource: &str, name: Option<&str>) -> String {
    let segments = namespace.into_iter().flat_map(|it| ["namespaces", it]).chain([resource]).chain(name);
    segments.fold(version_path(api_version), |path, segment| format!("{path}/{}", escaped(segment)))
}

/// Requests the page of a collection that follows `token`, or the first page if `token` is empty.
pub(crate) async fn page<T: DeserializeOwned>(
    client: &Client,
    path: &str,
    form: Form<'_>,
    token: &str,
) -> Result<Page<T>, RequestError> {
    let mut url = format!("{path}?limit={PAGE_SIZE}");
    if !token.is_empty() {
        url += &format!("&continue={}", escaped(token));
    }
    match form {
        Form::Objects | Form::Matching("") => get(client, &url).await,
        Form::Matching(selector) => get(client, &format!("{url}&fieldSelector={}", escaped(selector))).await,
        Form::Table => get_as(client, &url, "application/json;as=Table;v=v1;g=meta.k8s.io").await,
    }
}

/// Sends a GET request and decodes the response.
pub(crate) async fn get<T: DeserializeOwned>(client: &Client, url: &str) -> Result<T, RequestError> {
    get_as(client, url, "application/json").await
}

async fn get_as<T: DeserializeOwned>(
    client: &Client,
    url: &str,
    media_type: &str,
) -> Result<T, RequestError> {
    let request = http::Request::get(url).header(ACCEPT, media_type).header(ACCEPT_ENCODING, "gzip");
    let request = request.body(Body::empty()).map_err(|error| RequestError::other(&error))?;
    let response = client.send(request).await.map_err(|error| RequestError::other(&error))?;

    // `Client::request` would log a body that it cannot decode, and the body may contain secrets.
    let body = checked(response).await?.collect_bytes().await.map_err(|error| RequestError::other(&error))?;
    serde_json::from_slice(&body).map_err(|error| RequestError::other(&error))
}

/// Returns the body of a successful response.
pub(crate) async fn checked(response: http::Response<Body>) -> Result<Body, RequestError> {
    let (head, body) = response.into_parts();
    if head.status.is_success() {
        return Ok(body);
    }

    let body = body.collect_bytes().await.unwrap_or_default();
    Err(RequestError::of_status(head.status.as_u16(), status_message(head.status, &body)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_cannot_add_path_segments_or_a_query() {
        assert_eq!(
            path("apps/v1", Some("shop"), "deployments", None),
            "/apis/apps/v1/namespaces/shop/deployments"
        );
        assert_eq!(
            path("v1", Some("a"), "configmaps", Some("../secrets/x?watch")),
            "/api/v1/namespaces/a/configmaps/..%2Fsecrets%2Fx%3Fwatch"
        );
    }
}
