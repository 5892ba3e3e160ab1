//! Request and response bodies.

use std::convert::Infallible;

use http::header::{CACHE_CONTROL, CONTENT_TYPE};
use http::{HeaderValue, Response, StatusCode};
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt as _, Full, LengthLimitError, Limited};
use hyper::body::Bytes;
use serde_json::Value;

use schedscope_https::listener::RequestBody;
use schedscope_sandbox::store::requests::StatusError;

use crate::protobuf;

/// A response whose body is either complete or streamed.
pub(super) type ApiResponse = Response<UnsyncBoxBody<Bytes, Infallible>>;
pub(super) type ApiResult = Result<ApiResponse, StatusError>;

/// Maximum size of a request body in bytes, as in kube-apiserver.
const MAX_BODY_BYTES: usize = 3 << 20;

pub(super) fn response(code: StatusCode, content_type: &'static str, bytes: Bytes) -> ApiResponse {
    let mut response = Response::new(Full::new(bytes).boxed_unsync());
    *response.status_mut() = code;
    let headers = response.headers_mut();
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-cache, private"));
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
    response
}

pub(super) fn raw_json(code: StatusCode, bytes: Bytes) -> ApiResponse {
    response(code, "application/json", bytes)
}

pub(super) fn json_response(code: StatusCode, value: &Value) -> ApiResponse {
    raw_json(code, to_bytes(value))
}

pub(super) fn to_bytes(value: &Value) -> Bytes {
    Bytes::from(serde_json::to_vec(value).unwrap_or_default())
}

/// Returns a content type without its parameters.
pub(super) fn media_type(content_type: &str) -> &str {
    content_type.split(';').next().unwrap_or_default().trim()
}

/// Reads a request body and decodes it according to its content type. Returns `None` if it is empty.
///
/// # Errors
/// Returns an error if the body is too large, cannot be read or decoded, or has an unsupported content type.
pub(super) async fn read(body: RequestBody, content_type: &str) -> Result<Option<Value>, StatusError> {
    let collected = Limited::new(body, MAX_BODY_BYTES).collect().await.map_err(|error| {
        let message = format!("the request cannot be read: {error}");
        if error.is::<LengthLimitError>() {
            StatusError::new(413, "RequestEntityTooLarge", message)
        } else {
            StatusError::bad_request(message)
        }
    })?;
    let bytes = collected.to_bytes();
    if bytes.is_empty() {
        return Ok(None);
    }

    let value = match media_type(content_type) {
        "application/vnd.kubernetes.protobuf" => protobuf::decode(&bytes)?,
        "application/yaml" | "application/apply-patch+yaml" => {
            let text =
                std::str::from_utf8(&bytes).map_err(|error| StatusError::bad_request(error.to_string()))?;
            // JSON is valid YAML and parses faster, so try it first.
            serde_json::from_str(text)
                .or_else(|_| serde_saphyr::from_str(text))
                .map_err(|error| StatusError::bad_request(format!("error decoding YAML: {error}")))?
        }
        kind if matches!(kind, "" | "application/json") || kind.ends_with("+json") => {
            serde_json::from_slice(&bytes)
                .map_err(|error| StatusError::bad_request(format!("error decoding JSON: {error}")))?
        }
        other => {
            let message = format!(
                "the body of the request was in an unknown format - accepted media types include: \
                                   application/json, application/yaml, application/vnd.kubernetes.protobuf; not {other}"
            );
            return Err(StatusError::new(415, "UnsupportedMediaType", message));
        }
    };
    Ok(Some(value))
}
