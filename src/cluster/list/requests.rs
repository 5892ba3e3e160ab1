//! The GET requests of a one-time read.

use std::time::Duration;

use http::header::{ACCEPT, ACCEPT_ENCODING};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ListMeta;
use kube::Client;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use schedscope_api::objects::nullable;
use schedscope_api::url::mask_urls;

use crate::connect::describe_error;

/// Number of objects per page, as in kubectl.
const PAGE_SIZE: u32 = 500;
/// Maximum number of retries after the server has throttled a request (client-go's `maxRetries`).
const MAX_RETRIES: usize = 10;
/// The delay before a retry, which is the API server's default for `Retry-After`.
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// The characters to escape in a path segment or a query value.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_');

/// A failed request.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RequestError {
    /// The user lacks the permission.
    #[error("forbidden")]
    Forbidden,
    /// The resource is not served.
    #[error("not found")]
    NotFound,
    /// The server no longer has the snapshot of the first page.
    #[error("the continue token of the list expired")]
    Expired,
    /// Any other failure, with its message.
    #[error("{0}")]
    Other(String),
}

/// One page of a list.
#[derive(Deserialize)]
pub(super) struct Page {
    #[serde(default, deserialize_with = "nullable")]
    pub metadata: ListMeta,
    /// The objects, or the rows of a Table.
    #[serde(alias = "rows", deserialize_with = "nullable")]
    pub items: Vec<Value>,
    /// The columns of a Table.
    #[serde(default, rename = "columnDefinitions", deserialize_with = "nullable")]
    pub columns: Vec<Value>,
}

/// What a list returns.
#[derive(Clone, Copy)]
pub(super) enum Form<'a> {
    Objects,
    /// The objects that match this field selector.
    Matching(&'a str),
    /// The rows that kubectl prints.
    Table,
}

/// Escapes a path segment or a query value.
pub(super) fn escaped(text: &str) -> String {
    utf8_percent_encode(text, RESERVED).to_string()
}

/// Returns the path of the discovery document of an API version.
pub(super) fn version_path(api_version: &str) -> String {
    match api_version.split_once('/') {
        Some((group, version)) => format!("/apis/{}/{}", escaped(group), escaped(version)),
        None => format!("/api/{}", escaped(api_version)),
    }
}

/// Returns the path of a collection, or of the object `name` in it.
pub(super) fn path(api_version: &str, namespace: Option<&str>, resource: &str, name: Option<&str>) -> String {
    let segments = namespace.into_iter().flat_map(|it| ["namespaces", it]).chain([resource]).chain(name);
    segments.fold(version_path(api_version), |path, segment| format!("{path}/{}", escaped(segment)))
}

/// Requests the page of a collection that follows `token`, or the first page if `token` is empty.
pub(super) async fn page(
    client: &Client,
    path: &str,
    form: Form<'_>,
    token: &str,
) -> Result<Page, RequestError> {
    let mut url = format!("{path}?limit={PAGE_SIZE}");
    if !token.is_empty() {
        url += &format!("&continue={}", escaped(token));
    }
    match form {
        Form::Objects => get(client, &url).await,
        Form::Matching(selector) => get(client, &format!("{url}&fieldSelector={}", escaped(selector))).await,
        Form::Table => get_as(client, &url, "application/json;as=Table;v=v1;g=meta.k8s.io").await,
    }
}

/// Sends a GET request and decodes the response.
pub(super) async fn get<T: DeserializeOwned>(client: &Client, url: &str) -> Result<T, RequestError> {
    get_as(client, url, "application/json").await
}

async fn get_as<T: DeserializeOwned>(
    client: &Client,
    url: &str,
    media_type: &str,
) -> Result<T, RequestError> {
    let other = |error: &(dyn std::error::Error + 'static)| RequestError::Other(describe_error(error));
    let mut n_retries = 0;
    loop {
        let request = http::Request::get(url).header(ACCEPT, media_type).header(ACCEPT_ENCODING, "gzip");
        let request = request.body(Vec::new()).map_err(|error| other(&error))?;

        // `Client::request` would log a body that it cannot decode, and the body may contain secrets.
        let status = match client.request_text(request).await {
            Ok(text) => return serde_json::from_str(&text).map_err(|error| other(&error)),
            Err(kube::Error::Api(status)) => status,
            Err(error) => return Err(other(&error)),
        };

        match status.code {
            429 if n_retries < MAX_RETRIES => n_retries += 1,
            403 => return Err(RequestError::Forbidden),
            404 => return Err(RequestError::NotFound),
            410 => return Err(RequestError::Expired),
            _ => return Err(RequestError::Other(mask_urls(&status.message).into_owned())),
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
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
