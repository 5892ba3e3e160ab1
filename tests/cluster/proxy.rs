//! A proxy between schedscope and the API server that injects network and server faults.
//!
//! The proxy accepts plain HTTP and forwards requests with admin credentials. A fault applies to a given
//! number of matching requests. All requests and response codes are recorded.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use futures::{StreamExt as _, stream};
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt as _, Full, StreamBody};
use hyper::body::{Bytes, Incoming};
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use k8s_openapi::jiff::fmt::rfc2822::DateTimePrinter;
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::config::{KubeConfigOptions, Kubeconfig};
use kube::{Client, Config};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::{oneshot, watch};

use super::harness::ControlPlane;
use crate::support::wait::{Runtime, pause_async, wait_for};

/// A fault to inject into a request.
#[derive(Clone, Debug)]
pub enum Fault {
    /// The proxy responds itself, with this status code and an optional `Retry-After` in seconds.
    Respond(u16, Option<u64>),
    /// The connection breaks before the request reaches the server.
    Broken,
    /// The server processes the request, but the connection breaks before the response.
    ResponseLost,
    /// The server processes the request, but the client receives a 500, as if a commit had timed out.
    ErrorAfterCommit,
    /// The request is forwarded only after [`Proxy::release`].
    Held,
    /// Each frame of the response is delayed by this duration.
    Slow(Duration),
    /// The watch fails with 410 Gone (resource version expired).
    Gone,
    /// The watch is accepted, then fails with this status code and message in the stream.
    StreamError(u16, &'static str),
    /// The watch is accepted, then ends without an event.
    EmptyStream,
    /// The watch is accepted, then stays open without an event.
    SilentStream,
}

/// A request and the status code that the client received.
#[derive(Clone, Debug)]
pub struct Exchange {
    pub method: String,
    /// The path and the query.
    pub path: String,
    pub body: String,
    /// The status code, or 0 if there was no response.
    pub status: u16,
    /// When the request reached the proxy, before any delay.
    pub received: Instant,
}

impl Exchange {
    /// Returns whether the request deletes a pod, or marks it for that.
    pub fn is_eviction(&self) -> bool {
        self.method == "DELETE" || self.body.contains("PreemptionByScheduler")
    }
}

struct Rule {
    method: &'static str,
    /// Substrings that must all occur in the path and query.
    parts: Vec<String>,
    fault: Fault,
    n_left: usize,
}

#[derive(Default)]
struct State {
    rules: VecDeque<Rule>,
    exchanges: Vec<Exchange>,
    /// Dropping a sender releases a held request.
    held: Vec<oneshot::Sender<()>>,
    delay: Duration,
    is_offline: bool,
    idle_timeout: Option<Duration>,
    /// The seconds that are added to every time in a response.
    clock_shift: i64,
}

/// A running proxy, stopped on drop.
pub struct Proxy {
    kubeconfig: PathBuf,
    state: Arc<Mutex<State>>,
    cut: watch::Sender<()>,
    _runtime: Runtime,
    _dir: tempfile::TempDir,
}

type Body = UnsyncBoxBody<Bytes, kube::Error>;

impl Proxy {
    pub fn start(cluster: &ControlPlane) -> Self {
        let runtime = Runtime::new().unwrap();
        let state = Arc::new(Mutex::new(State::default()));
        let (cut, was_cut) = watch::channel(());
        let client = client(&runtime, &cluster.kubeconfig());
        let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).unwrap();
        let server = format!("http://{}", listener.local_addr().unwrap());
        runtime.spawn(serve(listener, client, Arc::clone(&state), was_cut));
        let dir = tempfile::tempdir().unwrap();
        let kubeconfig = dir.path().join("kubeconfig");
        let text = json!({
            "apiVersion": "v1", "kind": "Config", "current-context": "proxy",
            "clusters": [{"name": "proxy", "cluster": {"server": server}}],
            "users": [{"name": "anonymous", "user": {}}],
            "contexts": [{"name": "proxy", "context": {"cluster": "proxy", "user": "anonymous"}}],
        });
        std::fs::write(&kubeconfig, text.to_string()).unwrap();
        Self { kubeconfig, state, cut, _runtime: runtime, _dir: dir }
    }

    /// Returns the path of a kubeconfig that points to the proxy.
    pub fn kubeconfig(&self) -> &Path {
        &self.kubeconfig
    }

    /// Injects `fault` into the next `n` requests that use `method` and contain all `parts` in their path and
    /// query.
    pub fn fault(&self, method: &'static str, parts: &[&str], fault: Fault, n: usize) {
        let parts = parts.iter().map(|part| (*part).to_owned()).collect();
        self.state.lock().unwrap().rules.push_back(Rule { method, parts, fault, n_left: n });
    }

    /// Waits until a request is held by [`Fault::Held`].
    #[track_caller]
    pub fn wait_until_held(&self) {
        wait_for("a request is held", || self.n_held() > 0);
    }

    pub fn n_held(&self) -> usize {
        self.state.lock().unwrap().held.len()
    }

    /// Forwards the requests that are held.
    pub fn release(&self) {
        self.state.lock().unwrap().held.clear();
    }

    /// Breaks every connection.
    pub fn cut(&self) {
        self.cut.send_replace(());
    }

    /// Delays each new request by this time.
    pub fn set_delay(&self, delay: Duration) {
        self.state.lock().unwrap().delay = delay;
    }

    /// Resets each new response that is silent for this time, as a load balancer does.
    pub fn set_idle_timeout(&self, timeout: Duration) {
        self.state.lock().unwrap().idle_timeout = Some(timeout);
    }

    /// Makes the cluster's clock appear this many seconds ahead, in the `Date` header and in every JSON body.
    pub fn shift_clock(&self, seconds: i64) {
        self.state.lock().unwrap().clock_shift = seconds;
    }

    /// Sets whether every connection breaks, including new ones.
    pub fn set_offline(&self, is_offline: bool) {
        self.state.lock().unwrap().is_offline = is_offline;
        if is_offline {
            self.cut();
        }
    }

    /// Returns the recorded requests other than reads.
    pub fn writes(&self) -> Vec<Exchange> {
        self.state
            .lock()
            .unwrap()
            .exchanges
            .iter()
            .filter(|exchange| exchange.method != "GET")
            .cloned()
            .collect()
    }

    /// Returns the writes that have arrived after `start`, other than those of an election and the reviews.
    pub fn scheduling_writes_since(&self, start: Instant) -> Vec<Exchange> {
        let mut writes = self.writes();
        writes
            .retain(|it| start < it.received && !it.path.contains("/leases") && !it.path.contains("reviews"));
        writes
    }

    /// Returns the recorded requests that use `method` and contain `part` in their path and query.
    pub fn exchanges(&self, method: &str, part: &str) -> Vec<Exchange> {
        let state = self.state.lock().unwrap();
        state
            .exchanges
            .iter()
            .filter(|exchange| exchange.method == method && exchange.path.contains(part))
            .cloned()
            .collect()
    }
}

fn client(runtime: &Runtime, kubeconfig: &Path) -> Client {
    let kubeconfig = Kubeconfig::read_from(kubeconfig).unwrap();
    runtime.block_on(async {
        let mut config =
            Config::from_custom_kubeconfig(kubeconfig, &KubeConfigOptions::default()).await.unwrap();
        config.default_retry = false;
        Client::try_from(config).unwrap()
    })
}

async fn serve(listener: TcpListener, client: Client, state: Arc<Mutex<State>>, cut: watch::Receiver<()>) {
    loop {
        let Ok((stream, _)) = listener.accept().await else { return };
        let (client, state, mut cut) = (client.clone(), Arc::clone(&state), cut.clone());
        cut.mark_unchanged();
        tokio::spawn(async move {
            let service =
                service_fn(move |request| handle_request(client.clone(), Arc::clone(&state), request));
            let connection =
                hyper::server::conn::http1::Builder::new().serve_connection(TokioIo::new(stream), service);
            tokio::select! {
                _ = connection => {}
                _ = cut.changed() => {}
            }
        });
    }
}

/// An error that breaks the connection without a response.
#[derive(Debug, thiserror::Error)]
#[error("broken on purpose")]
struct Break;

async fn handle_request(
    client: Client,
    state: Arc<Mutex<State>>,
    request: Request<Incoming>,
) -> Result<Response<Body>, Break> {
    // Real time: writes are compared with the duration of a Lease.
    let received = Instant::now();
    let delay = state.lock().unwrap().delay;
    if !delay.is_zero() {
        // Real time: network latency is the injected fault.
        pause_async(delay).await;
    }

    let method = request.method().to_string();
    let path = request.uri().path_and_query().map(ToString::to_string).unwrap_or_default();
    let fault = if state.lock().unwrap().is_offline {
        Some(Fault::Broken)
    } else {
        let mut state = state.lock().unwrap();
        let found = state.rules.iter_mut().find(|rule| {
            rule.n_left > 0 && rule.method == method && rule.parts.iter().all(|part| path.contains(part))
        });
        found.map(|rule| {
            rule.n_left -= 1;
            rule.fault.clone()
        })
    };
    let (request, body) = request.into_parts();
    let body = body.collect().await.map_err(|_| Break)?.to_bytes();
    let message = |status: u16| {
        let body = String::from_utf8_lossy(&body).into_owned();
        let exchange = Exchange { method: method.clone(), path: path.clone(), body, status, received };
        state.lock().unwrap().exchanges.push(exchange);
    };
    match fault {
        Some(Fault::Respond(status, retry_after)) => {
            message(status);
            let mut response = Response::builder().status(status);
            if let Some(seconds) = retry_after {
                // Like API Priority and Fairness, respond with a plain text body and a Retry-After header.
                response = response.header("Retry-After", seconds);
                return Ok(response
                    .body(full("Too many requests, please try again later.\n".into()))
                    .unwrap());
            }
            let reason = match status {
                409 => "Conflict",
                500 => "InternalError",
                503 => "ServiceUnavailable",
                _ => "Unknown",
            };
            let body = json!({
                "kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Failure",
                "message": "on purpose", "reason": reason, "code": status,
            });
            return Ok(response.body(full(body.to_string())).unwrap());
        }
        Some(Fault::Gone) => {
            message(410);
            let event = json!({"type": "ERROR", "object": {
                "kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Failure",
                "message": "too old resource version", "reason": "Expired", "code": 410,
            }});
            return Ok(Response::new(full(format!("{event}\n"))));
        }
        Some(Fault::StreamError(code, text)) => {
            message(200);
            let event = json!({"type": "ERROR", "object": {
                "kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Failure",
                "message": text, "reason": "InternalError", "code": code,
            }});
            return Ok(Response::new(full(format!("{event}\n"))));
        }
        Some(Fault::EmptyStream) => {
            message(200);
            return Ok(Response::new(full(String::new())));
        }
        Some(Fault::SilentStream) => {
            message(200);
            return Ok(Response::new(StreamBody::new(stream::pending()).boxed_unsync()));
        }
        Some(Fault::Broken) => {
            message(0);
            return Err(Break);
        }
        Some(Fault::Held) => {
            let (sender, released) = oneshot::channel();
            state.lock().unwrap().held.push(sender);
            released.await.expect_err("the sender is only ever dropped");
        }
        _ => {}
    }
    let mut passed = Request::builder().method(&*method).uri(&path);
    for name in ["content-type", "accept"] {
        if let Some(value) = request.headers.get(name) {
            passed = passed.header(name, value);
        }
    }
    let passed = passed.body(kube::client::Body::from(body.to_vec())).unwrap();
    let Ok(response) = client.send(passed).await else {
        message(0);
        return Err(Break);
    };
    if matches!(fault, Some(Fault::ResponseLost)) {
        message(0);
        return Err(Break);
    }
    if matches!(fault, Some(Fault::ErrorAfterCommit)) {
        message(500);
        return Ok(Response::builder()
            .status(500)
            .header("Retry-After", 0)
            .body(full("timeout".into()))
            .unwrap());
    }
    let (parts, body) = response.into_parts();
    message(parts.status.as_u16());
    let body = match fault {
        Some(Fault::Slow(pause)) => slow(body, pause),
        _ => body.boxed_unsync(),
    };
    let (idle_timeout, clock_shift) = {
        let state = state.lock().unwrap();
        (state.idle_timeout, SignedDuration::from_secs(state.clock_shift))
    };
    let body = if clock_shift.is_zero() { body } else { shifted(body, clock_shift) };
    let body = match idle_timeout {
        Some(timeout) => reset_when_idle(body, timeout),
        None => body,
    };

    // Real time: the clock is the injected fault.
    let date = DateTimePrinter::new().timestamp_to_rfc9110_string(&(Timestamp::now() + clock_shift)).unwrap();
    let mut response = Response::builder().status(parts.status).header("Date", date);
    for name in ["content-type", "retry-after"] {
        if let Some(value) = parts.headers.get(name) {
            response = response.header(name, value);
        }
    }
    Ok(response.body(body).unwrap())
}

fn full(text: String) -> Body {
    Full::new(Bytes::from(text)).map_err(|never: Infallible| match never {}).boxed_unsync()
}

/// Delays each frame of `body` by `pause`.
fn slow(body: kube::client::Body, pause: Duration) -> Body {
    let frames = stream::unfold(body, move |mut body| async move {
        let frame = body.frame().await?;
        // Real time: network latency is the injected fault.
        pause_async(pause).await;
        Some((frame, body))
    });
    StreamBody::new(frames.boxed()).boxed_unsync()
}

fn reset_when_idle(body: Body, timeout: Duration) -> Body {
    let frames = stream::unfold(body, move |mut body| async move {
        let frame = tokio::time::timeout(timeout, body.frame()).await;
        Some((frame.unwrap_or_else(|_| Some(Err(kube::Error::Service(Box::new(Break)))))?, body))
    });
    StreamBody::new(frames).boxed_unsync()
}

/// Shifts every string that is a time. None has a brace or a line break, so a frame is cut after the last of these.
fn shifted(body: Body, shift: SignedDuration) -> Body {
    let shift_text = move |text: &str| match text.parse::<Timestamp>() {
        Ok(time) if text.contains('.') => format!("{:.6}", time + shift),
        Ok(time) => (time + shift).to_string(),
        Err(_) => text.to_owned(),
    };

    let mut unsent = Vec::new();
    let frames = body.map_frame(move |frame| {
        frame.map_data(|data| {
            unsent.extend_from_slice(&data);
            let end = unsent.iter().rposition(|byte| matches!(byte, b'\n' | b'}')).map_or(0, |at| at + 1);
            let text = String::from_utf8(unsent.drain(..end).collect()).unwrap();
            Bytes::from(text.split('"').map(shift_text).collect::<Vec<_>>().join("\""))
        })
    });
    frames.boxed_unsync()
}

/// Returns the path suffix of a pod's `binding` subresource.
pub fn binding(pod: &str) -> String {
    format!("/pods/{pod}/binding")
}

/// Returns a Binding of `pod` to `node`.
pub fn binding_to(pod: &str, node: &str) -> Value {
    json!({
        "apiVersion": "v1", "kind": "Binding", "metadata": {"namespace": "default", "name": pod},
        "target": {"kind": "Node", "name": node},
    })
}

/// Binds a pod as another component would.
pub fn bind(cluster: &ControlPlane, pod: &str, node: &str) {
    let path = format!("/api/v1/namespaces/default{}", binding(pod));
    cluster.send("POST", &path, "application/json", &binding_to(pod, node)).unwrap();
}
