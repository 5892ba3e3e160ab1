//! The HTTPS endpoints of `serve`: health, metrics and the configuration.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use http::header::{ACCEPT, CACHE_CONTROL, CONTENT_TYPE, RETRY_AFTER};
use http::{HeaderValue, Method, Request, Response, StatusCode};
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Bytes;
use rustls::ServerConfig;
use serde_json::json;
use tokio::net::TcpListener;

use schedscope_cluster::clock::local_now;
use schedscope_cluster::engine::Engine;
use schedscope_cluster::line_queue::{self, DroppedLines};
use schedscope_cluster::metrics::families::Metric;
use schedscope_cluster::metrics::family::Family;
use schedscope_cluster::metrics::registry::Registry;
use schedscope_cluster::metrics::scrape;
use schedscope_https::listener;
use schedscope_https::listener::{Limits, RequestBody, RequestContext};
use schedscope_scheduler::framework::RequestOptions;

use super::auth::{Denial, Guard};
use super::cluster_metrics::{ClusterMetrics, ClusterSample};
use super::health::{Health, ProcessState};
use super::recording::{self, RECORDING_PATH};
use super::zpages::{Page, PageError, ZPages};
use crate::flight::FlightRecorder;
use crate::live::EngineHandle;

/// The state behind the endpoints.
#[derive(Debug)]
pub struct Endpoints {
    /// The health endpoints.
    pub health: Health,
    /// The process state that the health checks read.
    pub state: Arc<ProcessState>,
    /// The metrics registry.
    pub registry: Arc<Registry>,
    /// The metrics about the cluster.
    pub cluster_metrics: ClusterMetrics,
    /// The response body of `/configz`.
    pub configz: String,
    /// The pages `/statusz` and `/flagz`.
    pub zpages: ZPages,
    /// The flight recorder. `None` if no history is kept.
    pub flight: Option<FlightRecorder>,
    /// The counters of the log and the audit file, each with its label in the metric.
    pub dropped_lines: Vec<(&'static str, DroppedLines)>,
    /// Queries the scheduler.
    pub engine: EngineHandle,
    /// Options for computing pod resource requests.
    pub requests: RequestOptions,
}

/// Serves the endpoints. Runs until it is dropped.
pub async fn serve(
    listener: TcpListener,
    tls: ServerConfig,
    limits: Limits,
    guard: Arc<Guard>,
    endpoints: Arc<Endpoints>,
) {
    let handler = move |request: Request<RequestBody>, context: RequestContext| {
        let guard = Arc::clone(&guard);
        let endpoints = Arc::clone(&endpoints);
        // No endpoint reads a body.
        let request = request.map(drop);
        async move { handle(&context, &guard, &endpoints, &request).await }
    };
    listener::serve(listener, tls, limits, handler).await;
}

type HttpResponse = Response<UnsyncBoxBody<Bytes, Infallible>>;

fn respond(status: u16, content_type: &'static str, text: String) -> HttpResponse {
    let mut response = Response::new(Full::new(Bytes::from(text)).boxed_unsync());
    *response.status_mut() = StatusCode::from_u16(status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    let headers = response.headers_mut();
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-cache, private"));
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
    headers.insert("x-content-type-options", HeaderValue::from_static("nosniff"));
    response
}

const PLAIN: &str = "text/plain; charset=utf-8";
const PROMETHEUS: &str = "text/plain; version=0.0.4; charset=utf-8; escaping=underscores";

/// Builds a failure `Status` response, formatted like upstream's.
fn failure(code: u16, reason: &str, message: &str, has_details: bool) -> HttpResponse {
    let mut status = json!({
        "kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Failure", "message": message,
        "reason": reason,
    });
    if has_details {
        status["details"] = json!({});
    }
    status["code"] = json!(code);
    respond(code, "application/json", serde_json::to_string_pretty(&status).unwrap_or_default())
}

fn deny(denial: &Denial) -> HttpResponse {
    let message = denial.to_string();
    match denial {
        Denial::Unauthorized => failure(401, "Unauthorized", &message, false),
        Denial::Forbidden { .. } => failure(403, "Forbidden", &message, true),
        Denial::Overloaded => {
            let mut response = failure(429, "TooManyRequests", &message, true);
            response.headers_mut().insert(RETRY_AFTER, HeaderValue::from_static("1"));
            response
        }
        Denial::Failed { .. } => failure(500, "InternalError", &message, true),
    }
}

async fn handle(
    context: &RequestContext,
    guard: &Guard,
    endpoints: &Endpoints,
    request: &Request<()>,
) -> HttpResponse {
    let path = request.uri().path();
    // For non-resource URLs, the authorization verb is the HTTP method.
    let check =
        guard.check(context.client_certificates(), request.headers(), request.method().as_str(), path);
    let user = match check.await {
        Ok(user) => user,
        Err(denial) => {
            if path == RECORDING_PATH {
                tracing::warn!(address = %context.peer(), err = %denial, "Refused a recording");
            }
            return deny(&denial);
        }
    };

    let query = request.uri().query().unwrap_or_default();
    if let Some((status, text)) = endpoints.health.respond(path, query) {
        return respond(status, PLAIN, text);
    }

    context.mark_authorized();
    if !matches!(*request.method(), Method::GET | Method::HEAD) {
        return respond(405, PLAIN, "Method Not Allowed\n".to_owned());
    }
    match path {
        "/metrics" => respond(200, PROMETHEUS, endpoints.metrics().await),
        "/metrics/slis" => {
            let text = endpoints.registry.text(|family| family.name.starts_with("kubernetes_healthcheck"));
            respond(200, PROMETHEUS, text)
        }
        "/metrics/resources" => match endpoints.resources().await {
            Some(text) => respond(200, PROMETHEUS, text),
            None => respond(503, PLAIN, "the scheduler is not responding\n".to_owned()),
        },
        RECORDING_PATH => match recording::body(endpoints.flight.as_ref(), query, user, context.peer()) {
            Ok(body) => respond(200, "application/zstd", String::new()).map(|_| body),
            Err(error) => respond(error.status().as_u16(), PLAIN, format!("{error}\n")),
        },
        "/configz" => respond(200, "application/json", endpoints.configz.clone()),
        _ => zpage(&endpoints.zpages, request),
    }
}

fn zpage(pages: &ZPages, request: &Request<()>) -> HttpResponse {
    let accept = request.headers().get(ACCEPT).and_then(|value| value.to_str().ok()).unwrap_or_default();
    match pages.render(request.uri().path(), accept, local_now()) {
        None => respond(404, PLAIN, "404 page not found\n".to_owned()),
        Some(Ok(Page { content_type, body })) => {
            let mut response = respond(200, PLAIN, body);
            response.headers_mut().extend(HeaderValue::try_from(content_type).map(|it| (CONTENT_TYPE, it)));
            response
        }
        Some(Err(error @ PageError::NotAcceptable)) => {
            failure(406, "NotAcceptable", &error.to_string(), false)
        }
        Some(Err(error)) => failure(500, "InternalError", &error.to_string(), true),
    }
}

/// Whether a metric family is served by its own endpoint instead of `/metrics`.
fn has_own_endpoint(family: &Family) -> bool {
    family.name.starts_with("kubernetes_healthcheck") || family.name.starts_with("kube_pod_resource")
}

impl Endpoints {
    /// Renders `/metrics`.
    async fn metrics(&self) -> String {
        scrape::set_process_metrics(&self.registry);
        let is_observer = self.cluster_metrics.is_observer;
        let sample =
            move |engine: &Engine| (engine.scheduler().gauges(), ClusterSample::new(engine, is_observer));
        let mut cluster = String::new();
        if let Some((gauges, sample)) = self.engine.inspect(sample).await {
            scrape::set_scheduler_gauges(&self.registry, &gauges);
            cluster = self.cluster_metrics.text(sample).await;
        }
        let history = self.flight.as_ref().map(FlightRecorder::metrics).unwrap_or_default();
        // The cycles and queues of an observer would be mistaken for those of the cluster's scheduler.
        let is_predicted = |family: &Family| is_observer && family.name.starts_with("scheduler_");
        let text = self.registry.text(|family| !has_own_endpoint(family) && !is_predicted(family));
        text + &cluster + &line_queue::metrics(&self.dropped_lines) + &history
    }

    /// Renders `/metrics/resources`. Only the leader reports pods, so that they are not counted twice.
    async fn resources(&self) -> Option<String> {
        let pods = self.engine.inspect(|engine| {
            let pods = &engine.informers().objects().pods;
            let is_leading = engine.control().is_armed();
            if is_leading { pods.values().cloned().collect() } else { Vec::new() }
        });
        let pods = pods.await?;
        let requests = self.requests;
        tokio::task::spawn_blocking(move || scrape::resources_text(&pods, requests)).await.ok()
    }

    /// Polls until every kind has synced or is optional and forbidden, then sets `has_synced`.
    pub async fn watch_for_sync(&self) {
        let has_synced =
            |engine: &Engine| engine.informers().has_started() && engine.informers().partial_view().is_none();
        while !self.engine.inspect(has_synced).await.unwrap_or(false) {
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
        self.state.has_synced.store(true, Ordering::Relaxed);
        tracing::info!(v = 3, "Handlers synced");
    }

    /// Sets the leader election gauge.
    pub fn set_leader_gauge(&self, lease: &str, is_leader: bool) {
        self.registry.set(Metric::LeaderElectionMasterStatus, &[lease], f64::from(is_leader));
    }
}
