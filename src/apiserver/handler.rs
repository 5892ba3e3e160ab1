//! Authenticates API requests and dispatches them to their handlers.

use std::sync::Arc;

use http::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, USER_AGENT, WARNING};
use http::{HeaderName, Method, Request, StatusCode};
use hyper::body::Bytes;
use serde_json::json;

use schedscope_api::Kind;
use schedscope_https::listener::{RequestBody, RequestContext};
use schedscope_sandbox::store::requests::StatusError;
use schedscope_sandbox::store::resources::ResourceId;

use crate::body::{self, ApiResponse, ApiResult, json_response, response};
use crate::discovery;
use crate::field_manager::manager_of;
use crate::field_validation;
use crate::filter::Filter;
use crate::protobuf;
use crate::publish::SessionWriter;
use crate::read::{self, Representation};
use crate::route::{Query, Route, Target, parse};
use crate::status::{StatusDetails, error_response, method_not_allowed, unknown_resource};
use crate::watch::watch;
use crate::watch_cache::WatchCache;
use crate::write::{WriteHandler, scale_of};

#[derive(Debug)]
pub(super) struct HandlerState {
    pub(super) cache: Arc<WatchCache>,
    pub(super) writer: SessionWriter,
    pub(super) token: String,
}

pub(super) async fn handle(
    state: Arc<HandlerState>,
    request: Request<RequestBody>,
    context: RequestContext,
) -> ApiResponse {
    let path = request.uri().path();
    if matches!(path, "/healthz" | "/livez" | "/readyz") {
        return response(StatusCode::OK, "text/plain; charset=utf-8", Bytes::from_static(b"ok"));
    }

    let mut details = StatusDetails::default();
    if !is_authenticated(&request, &state.token) {
        return error_response(&StatusError::new(401, "Unauthorized", "Unauthorized"), &details);
    }
    context.mark_authorized();

    if is_read(&request)
        && let Some(response) = discovery::handle(path, header(&request, ACCEPT))
    {
        return response;
    }

    let result = match parse(path) {
        Some(Route::Objects(target)) => {
            details =
                StatusDetails { name: target.name.clone().unwrap_or_default(), resource: Some(target.id) };
            objects(&state, request, target).await
        }
        Some(Route::Bindings(_)) if request.method() != Method::POST => Err(method_not_allowed()),
        Some(Route::Bindings(namespace)) => {
            let subresource = Some("binding".to_owned());
            let target = Target { id: ResourceId::PODS, namespace: Some(namespace), name: None, subresource };
            objects(&state, request, target).await
        }
        Some(Route::Review(group, resource)) => review(request, &group, &resource).await,
        _ => Err(unknown_resource()),
    };
    result.unwrap_or_else(|error| error_response(&error, &details))
}

/// Returns a header's value, or an empty string.
fn header(request: &Request<RequestBody>, name: HeaderName) -> &str {
    request.headers().get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
}

fn is_read(request: &Request<RequestBody>) -> bool {
    matches!(*request.method(), Method::GET | Method::HEAD)
}

fn is_authenticated(request: &Request<RequestBody>, token: &str) -> bool {
    let Some((scheme, sent)) = header(request, AUTHORIZATION).split_once(' ') else { return false };
    let sent = sent.trim().as_bytes();
    let token = token.as_bytes();
    // Compare every byte, so that timing does not leak the token.
    let differences = sent.iter().zip(token).fold(0, |differences, (a, b)| differences | (a ^ b));
    scheme.eq_ignore_ascii_case("bearer") && sent.len() == token.len() && differences == 0
}

async fn objects(state: &HandlerState, request: Request<RequestBody>, target: Target) -> ApiResult {
    let query = &Query::new(request.uri().query().unwrap_or_default());
    let representation = Representation::negotiate(header(&request, ACCEPT), query);
    if is_read(&request) {
        return read_objects(&state.cache, &target, query, representation);
    }

    if let Some(subresource) = target.subresource.as_deref()
        && !is_writable(target.id, subresource)
    {
        return Err(unsupported_subresource(target.id, subresource));
    }

    let method = request.method().clone();
    let content_type = header(&request, CONTENT_TYPE).to_owned();
    let manager = manager_of(&target, query, header(&request, USER_AGENT))?;
    let mut body = body::read(request.into_body(), &content_type).await?;
    if let Some(body) = &mut body {
        protobuf::quantities_to_strings(target.id, body);
    }

    let warnings = match &body {
        Some(body) if method != Method::DELETE => field_validation::check(&target, query, body)?,
        _ => Vec::new(),
    };

    let handler =
        WriteHandler { cache: &state.cache, writer: &state.writer, target, query, manager, representation };
    let mut response = handler.handle(&method, &content_type, body).await?;
    response.headers_mut().extend(warnings.into_iter().map(|warning| (WARNING, warning)));
    Ok(response)
}

fn read_objects(
    cache: &Arc<WatchCache>,
    target: &Target,
    query: &Query,
    representation: Representation,
) -> ApiResult {
    let id = target.id;
    let namespace = target.namespace.as_deref();

    match (&target.name, target.subresource.as_deref()) {
        (name, None) if name.is_none() || query.is_set("watch") => {
            // A watch on an object's path selects only that object.
            let by_name = name.as_ref().map(|name| format!("metadata.name={name}"));
            let fields = by_name.as_deref().unwrap_or_else(|| query.get("fieldSelector"));
            let filter = Filter::new(id, namespace, query.get("labelSelector"), fields)?;
            if query.is_set("watch") {
                watch(cache, id, namespace, filter, query, representation)
            } else {
                read::list(cache, id, namespace, &filter, query, representation)
            }
        }
        (_, None | Some("status")) => {
            Ok(representation.respond(StatusCode::OK, id, &*cache.require(id, &target.key())?, cache.now()))
        }
        (_, Some("scale")) if id.get().has_scale => {
            Ok(json_response(StatusCode::OK, &scale_of(&cache.require(id, &target.key())?.to_value())))
        }
        (_, Some(subresource)) => Err(unsupported_subresource(id, subresource)),
    }
}

fn is_writable(id: ResourceId, subresource: &str) -> bool {
    match subresource {
        "status" => id.get().has_status,
        "scale" => id.get().has_scale,
        "binding" | "eviction" => id == ResourceId::PODS,
        "finalize" => id.get().projection == Some(Kind::Namespace),
        _ => false,
    }
}

fn unsupported_subresource(id: ResourceId, name: &str) -> StatusError {
    if id == ResourceId::PODS && matches!(name, "log" | "exec" | "attach" | "portforward" | "proxy") {
        return StatusError::bad_request(format!(
            "pods/{name} is not supported: no container runs in a sandbox"
        ));
    }
    unknown_resource()
}

/// Handles authentication and authorization reviews. Any client with the token is allowed to do everything.
async fn review(request: Request<RequestBody>, group: &str, resource: &str) -> ApiResult {
    let content_type = header(&request, CONTENT_TYPE).to_owned();
    let is_post = request.method() == Method::POST;
    let body = body::read(request.into_body(), &content_type).await?.unwrap_or_default();

    let user = json!({"username": "sandbox-admin", "groups": ["system:masters", "system:authenticated"]});
    let (kind, status) = match resource {
        "selfsubjectaccessreviews" => ("SelfSubjectAccessReview", json!({"allowed": true})),
        "subjectaccessreviews" => ("SubjectAccessReview", json!({"allowed": true})),
        "selfsubjectrulesreviews" => (
            "SelfSubjectRulesReview",
            json!({
                "resourceRules": [{"verbs": ["*"], "apiGroups": ["*"], "resources": ["*"]}],
                "nonResourceRules": [{"verbs": ["*"], "nonResourceURLs": ["*"]}],
                "incomplete": false,
            }),
        ),
        "selfsubjectreviews" => ("SelfSubjectReview", json!({"userInfo": user})),
        "tokenreviews" => ("TokenReview", json!({"authenticated": false})),
        _ => return Err(unknown_resource()),
    };
    if !is_post {
        return Err(method_not_allowed());
    }

    let review = json!({
        "kind": kind, "apiVersion": format!("{group}/v1"), "metadata": {"creationTimestamp": null},
        "spec": body.get("spec").unwrap_or(&json!({})), "status": status,
    });
    Ok(json_response(StatusCode::CREATED, &review))
}
