//! Executes the scheduler's writes against the cluster.
//!
//! Requests pass through a limiter of their rate (`clientConnection.qps` and `burst`) and their concurrency; Events use a
//! separate one.
//! Beyond the policy of all requests, they are retried where kube-scheduler retries them. Each one carries the
//! [`WritePass`] of its write.

use std::io::ErrorKind;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use http::header::CONTENT_TYPE;
use http::{Response, StatusCode};
use hyper::body::Bytes;
use kube::Client;
use kube::client::Body;
use serde_json::{Value, json};
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::{Instant, sleep, sleep_until};

use schedscope_api::objects::Pod;
use schedscope_api::{Object, Str, Time};
use schedscope_scheduler::config::{Behavior, FeatureGates};
use schedscope_scheduler::effect::{ApiFailure, ApiFailureReason, Effect, EffectKind, RETRY_DELAYS};
use schedscope_scheduler::event_recorder::{EventRecorder, EventWrite};
use schedscope_scheduler::framework::{ApiWrite, WriteVerb};
use schedscope_scheduler::input::Input;

use crate::connect::{describe_error, status_message};
use crate::foreign_bindings::RequestTally;
use crate::metrics::families::Metric;
use crate::metrics::registry::Registry;
use crate::requests;
use crate::requests::{ApiRequest, EventRequests};
use crate::retry::{self, Attempt, SingleAttempt};
use crate::transport::{TransportError, find_cause};
use crate::write_gate::WritePass;

/// Maximum number of times that an Event is sent, `EVENT_RETRY_DELAY` apart.
const MAX_EVENT_ATTEMPTS: usize = 12;
const EVENT_RETRY_DELAY: Duration = Duration::from_secs(10);
/// Maximum number of writes in flight, other than Events. Together with the Events, the watches and the Lease, they fit
/// in one connection of kube-apiserver, which allows 100 streams.
const MAX_CONCURRENT_WRITES: usize = 64;
/// Maximum number of Events in flight. It is low, so that a busy server spends its time on bindings first.
const MAX_CONCURRENT_EVENTS: usize = 8;
/// Maximum number of Events that are in flight or waiting. Further ones are dropped.
const MAX_PENDING_EVENTS: usize = 16_384;

/// The pseudo HTTP status of a request that was not sent because its pass is not valid.
const NOT_SENT: u16 = 1;

/// A token bucket with capacity `burst`, refilled at `qps` tokens per second, and a limit on the requests in flight.
#[derive(Debug)]
struct Limiter {
    interval: Duration,
    burst: u32,
    /// When the bucket would be full again.
    full_at: Mutex<Instant>,
    in_flight: Semaphore,
}

impl Limiter {
    fn new(qps: f64, burst: u32, concurrency: usize) -> Self {
        // A rate of zero or less is unlimited. The lower bound prevents overflows.
        let interval = if qps > 0.0 { Duration::from_secs_f64(1.0 / qps.max(0.001)) } else { Duration::ZERO };
        let full_at = Mutex::new(Instant::now());
        let in_flight = Semaphore::new(concurrency);
        Self { interval, burst: burst.max(1), full_at, in_flight }
    }

    /// Waits until a request may be sent. It counts as in flight until the result is dropped.
    async fn wait(&self) -> Option<SemaphorePermit<'_>> {
        // The token is taken last, so that requests that were held up do not exceed the burst. The semaphore is never
        // closed.
        let permit = self.in_flight.acquire().await.ok();
        let now = Instant::now();
        let at = {
            let mut full_at = self.full_at.lock().unwrap_or_else(PoisonError::into_inner);
            *full_at = (*full_at).max(now) + self.interval;
            // The bucket is `burst` tokens deep.
            full_at.checked_sub(self.interval * self.burst).unwrap_or(now)
        };
        if at > now {
            sleep_until(at).await;
        }
        permit
    }
}

/// Limits the number of Events that wait to be written.
#[derive(Debug)]
struct EventQueue {
    slots: Semaphore,
    n_dropped: AtomicU64,
}

impl EventQueue {
    /// Reserves a slot until the result is dropped. Returns `None` if the queue is full.
    fn enter(&self) -> Option<SemaphorePermit<'_>> {
        let slot = self.slots.try_acquire().ok();
        if slot.is_none() {
            let n_dropped = self.n_dropped.fetch_add(1, Ordering::Relaxed) + 1;
            if n_dropped % 1_000 == 1 {
                tracing::warn!(target: "live", dropped = n_dropped, "Dropping Events: too many are waiting to be written");
            }
        }
        slot
    }
}

/// A rate-limited client for writes to the API server.
#[derive(Clone, Debug)]
pub struct Writer {
    client: OpaqueClient,
    limiter: Arc<Limiter>,
    /// A separate limiter with the same rate, because Events have their own client upstream
    /// (`createClients`).
    event_limiter: Arc<Limiter>,
    event_queue: Arc<EventQueue>,
    events: Arc<Mutex<EventRecorder>>,
    /// The metrics registry for requests, and the value of the `host` label.
    metrics: Option<(Arc<Registry>, String)>,
    /// The gates and behaviors of the scheduler, which determine the requests that are retried.
    gates: FeatureGates,
    /// Set in the clone that executes a Binding.
    tally: Option<RequestTally>,
}

/// A client whose `Debug` output is opaque, because it holds credentials.
#[derive(Clone)]
struct OpaqueClient(Client);

impl std::fmt::Debug for OpaqueClient {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Client")
    }
}

#[derive(Clone, Debug)]
struct RequestError {
    /// The HTTP status. 0 if there was no response, and [`NOT_SENT`] if the request was not sent.
    code: u16,
    message: String,
    /// Whether the connection was refused, so that the server did not receive the request.
    is_refused: bool,
}

impl RequestError {
    const fn new(code: u16, message: String) -> Self {
        Self { code, message, is_refused: false }
    }

    /// Creates an error that has no HTTP status.
    fn local(error: impl std::fmt::Display) -> Self {
        Self::new(0, error.to_string())
    }

    /// Returns whether the error is an internal error, service unavailable or a refused connection.
    const fn is_transient(&self) -> bool {
        matches!(self.code, 500 | 503) || self.is_refused
    }
}

impl From<RequestError> for ApiFailure {
    fn from(error: RequestError) -> Self {
        let reason = match error.code {
            404 => ApiFailureReason::NotFound,
            409 => ApiFailureReason::Conflict,
            _ => ApiFailureReason::Other,
        };
        Self { reason, message: error.message }
    }
}

/// The objects that an effect refers to, as they were when it was emitted.
#[derive(Clone, Debug, Default)]
pub struct EffectContext {
    /// The pod that an Event is about.
    pub regarding: Option<Arc<Pod>>,
    /// The Event's related pod.
    pub related: Option<Arc<Pod>>,
    /// The `resourceVersion` that a pod must have for the patch of its status to apply.
    pub expected_version: Option<Str>,
}

impl Writer {
    /// Creates a writer limited to `qps` requests per second, with bursts of up to `burst`. `host` identifies
    /// the instance in Events.
    pub fn new(client: Client, qps: f64, burst: u32, host: &str) -> Self {
        Self {
            client: OpaqueClient(client),
            limiter: Arc::new(Limiter::new(qps, burst, MAX_CONCURRENT_WRITES)),
            event_limiter: Arc::new(Limiter::new(qps, burst, MAX_CONCURRENT_EVENTS)),
            event_queue: Arc::new(EventQueue {
                slots: Semaphore::new(MAX_PENDING_EVENTS),
                n_dropped: AtomicU64::new(0),
            }),
            events: Arc::new(Mutex::new(EventRecorder::new(host))),
            metrics: None,
            gates: FeatureGates::default(),
            tally: None,
        }
    }

    /// Retries the requests that the release of `gates` retries.
    #[must_use]
    pub const fn with_gates(mut self, gates: FeatureGates) -> Self {
        self.gates = gates;
        self
    }

    /// Counts the requests in `tally`, if there is one.
    #[must_use]
    pub fn with_tally(self, tally: Option<RequestTally>) -> Self {
        Self { tally, ..self }
    }

    /// Enables request metrics, labeled with the host of `server`.
    #[must_use]
    pub fn with_metrics(mut self, registry: Arc<Registry>, server: &str) -> Self {
        let host = server.split_once("://").map_or(server, |(_, rest)| rest);
        self.metrics = Some((registry, host.trim_end_matches('/').to_owned()));
        self
    }

    /// Executes an effect and returns the input that reports its result to the core. Returns `None` for
    /// Events and extender calls.
    pub async fn execute(
        &self,
        pass: &WritePass,
        effect: Effect,
        context: EffectContext,
        now: Time,
    ) -> Option<Input> {
        let id = effect.id;
        let result = match effect.kind {
            EffectKind::Event(event) => {
                let regarding = context.regarding.as_deref();
                let related = context.related.as_deref();
                let profile = regarding
                    .map_or_else(|| Str::from("default-scheduler"), |pod| pod.spec.scheduler_name.clone());
                let write = self.events().record(&event, &profile, regarding, related, now);
                if let Some(write) = write {
                    self.send_event(pass, write).await;
                }
                return None;
            }
            // Extenders are called by the session, which owns their transport.
            EffectKind::CallExtender(_) => return None,
            EffectKind::Write(write) => {
                let result = self.write(pass, write).await.map_err(ApiFailure::from);
                return Some(Input::Written { id, result });
            }
            EffectKind::Bind { pod, uid, node } => {
                let is_retried =
                    |error: &RequestError| self.gates.has(Behavior::BindRetry) && error.is_transient();
                self.send_retrying_if(pass, &requests::bind(&pod, &uid, &node), is_retried).await
            }
            EffectKind::DeletePod { pod, uid } => {
                match self.send(pass, &requests::delete_pod(&pod, &uid)).await {
                    // The UID precondition failed: a new pod has the same name, so the victim is already deleted.
                    Err(error) if error.code == 409 => Err(RequestError { code: 404, ..error }),
                    result => result,
                }
            }
            EffectKind::PatchPodStatus { pod, condition, nominated_node_name, base, .. } => {
                let node = nominated_node_name.as_ref();
                match requests::patch_pod_status(&pod, &base, condition.as_ref(), node, now) {
                    Some(mut request) => {
                        if let Some(version) = context.expected_version {
                            request.body["metadata"] = json!({"resourceVersion": &*version});
                        }
                        self.send_with_retry(pass, &request).await
                    }
                    None => Ok(Bytes::new()),
                }
            }
            EffectKind::PatchPodGroupStatus { pod_group, condition, base } => {
                let request = requests::patch_pod_group_status(&pod_group, &base, &condition, now);
                self.send_with_retry(pass, &request).await
            }
        };

        Some(Input::EffectDone { id, result: result.map(|_| ()).map_err(ApiFailure::from) })
    }

    /// Writes the Event series that have ended or are due for a refresh.
    pub async fn refresh_events(&self, pass: &WritePass, now: Time) {
        let writes = self.events().refresh(now);
        for write in writes {
            self.send_event(pass, write).await;
        }
    }

    fn events(&self) -> MutexGuard<'_, EventRecorder> {
        self.events.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn send_event(&self, pass: &WritePass, write: EventWrite) {
        let Some(_slot) = self.event_queue.enter() else { return };
        let EventRequests { request, if_missing } = requests::event(write);

        for _ in 0..MAX_EVENT_ATTEMPTS {
            let mut result = self.send_limited(pass, &self.event_limiter, &request).await;
            if let Err(error) = &result
                && let Some(recreate) = &if_missing
                && error.code == 404
            {
                result = self.send_limited(pass, &self.event_limiter, recreate).await;
            }

            match result {
                // Retry only if there was no response; a rejected Event would be rejected again.
                Err(error) if error.code == 0 => sleep(EVENT_RETRY_DELAY).await,
                Err(error) => {
                    tracing::debug!(target: "live", "an Event was rejected: {}", error.message);
                    return;
                }
                Ok(_) => return,
            }
        }
        tracing::warn!(target: "live", "an Event could not be written");
    }

    async fn write(&self, pass: &WritePass, write: ApiWrite) -> Result<Object, RequestError> {
        let kind = write.object.kind();
        let response = match write.verb {
            WriteVerb::Create => self.send(pass, &requests::create(&write.object)).await?,
            WriteVerb::Delete => {
                self.send(pass, &requests::delete(&write.object)).await?;
                return Ok(write.object);
            }
            WriteVerb::PatchStatus => {
                self.send_with_retry(pass, &requests::patch_status(&write.object)).await?
            }
            WriteVerb::RemoveReservation => {
                self.send_with_retry(pass, &requests::remove_reservation(&write.object)).await?
            }
            WriteVerb::Update | WriteVerb::UpdateStatus => self.update(pass, &write).await?,
        };

        parse(kind, &parse_json(&response)?)
    }

    /// Reads the server's copy of an object and updates it, unless its resourceVersion has changed.
    async fn update(&self, pass: &WritePass, write: &ApiWrite) -> Result<Bytes, RequestError> {
        let kind = write.object.kind();
        let path = requests::path_of(kind, &write.object.key(), "");
        let get = ApiRequest { method: "GET", path, content_type: "", body: Value::Null };
        let server = parse_json(&self.send(pass, &get).await?)?;
        let current = parse(kind, &server)?;

        let expected = &write.object.metadata().resource_version;
        if !expected.is_empty() && *expected != current.metadata().resource_version {
            let message = format!(
                "Operation cannot be fulfilled on {} {:?}: the object has been modified; please apply your \
                 changes to the latest version and try again",
                kind.resource(),
                &*write.object.metadata().name
            );
            return Err(RequestError::new(409, message));
        }

        self.send(pass, &requests::update(write.verb, server, &current, &write.object)).await
    }

    /// Sends a request and retries retriable errors with kube-scheduler's backoff.
    async fn send_with_retry(&self, pass: &WritePass, request: &ApiRequest) -> Result<Bytes, RequestError> {
        let retries_conflicts = self.gates.has(Behavior::StatusPatchFromLatestPod);
        self.send_retrying_if(pass, request, |error| {
            error.is_transient() || retries_conflicts && error.code == 409
        })
        .await
    }

    async fn send_retrying_if(
        &self,
        pass: &WritePass,
        request: &ApiRequest,
        is_retried: impl Fn(&RequestError) -> bool,
    ) -> Result<Bytes, RequestError> {
        for delay in RETRY_DELAYS {
            match self.send(pass, request).await {
                Err(error) if is_retried(&error) => sleep(delay).await,
                result => return result,
            }
        }
        self.send(pass, request).await
    }

    async fn send(&self, pass: &WritePass, request: &ApiRequest) -> Result<Bytes, RequestError> {
        self.send_limited(pass, &self.limiter, request).await
    }

    async fn send_limited(
        &self,
        pass: &WritePass,
        limiter: &Limiter,
        request: &ApiRequest,
    ) -> Result<Bytes, RequestError> {
        let send = || self.send_when_admitted(pass, limiter, request);
        let count_retry = |attempt: &Attempt<Bytes>| {
            self.count_attempt(Metric::RestClientRequestRetriesTotal, request.method, attempt);
        };

        match retry::until_final(request.method, send, count_retry).await {
            Ok(response) if response.status().is_success() => Ok(response.into_body()),
            Ok(response) => Err(response_error(request, &response)),
            Err(error) => Err(connection_error(&error)),
        }
    }

    /// Waits for the limiter, and sends a request once.
    async fn send_when_admitted(
        &self,
        pass: &WritePass,
        limiter: &Limiter,
        request: &ApiRequest,
    ) -> Attempt<Bytes> {
        let start = Instant::now();
        let _permit = limiter.wait().await;
        self.observe_duration(Metric::RestClientRateLimiterDurationSeconds, request.method, start);

        // The transport checks again, but would first wait for a connection.
        pass.check().map_err(|denied| kube::Error::Service(TransportError::from(denied).into()))?;
        self.tally.iter().for_each(RequestTally::record_sent);

        let start = Instant::now();
        // Boxed, so that a waiting write takes little memory.
        let attempt = Box::pin(self.round_trip(pass, request)).await;
        self.count_attempt(Metric::RestClientRequestsTotal, request.method, &attempt);
        self.observe_duration(Metric::RestClientRequestDurationSeconds, request.method, start);

        if has_changed_nothing(&attempt) {
            self.tally.iter().for_each(RequestTally::record_rejected);
        }
        attempt
    }

    fn count_attempt(&self, metric: Metric, method: &str, attempt: &Attempt<Bytes>) {
        if let Some((registry, host)) = &self.metrics {
            let status = attempt.as_ref().ok().map(Response::status);
            registry.add(metric, &[status.as_ref().map_or("<error>", StatusCode::as_str), host, method], 1.0);
        }
    }

    fn observe_duration(&self, metric: Metric, method: &str, start: Instant) {
        if let Some((registry, host)) = &self.metrics {
            registry.observe(metric, &[host, method], start.elapsed().as_secs_f64());
        }
    }

    fn count_bytes(&self, metric: Metric, method: &str, n: usize) {
        if let Some((registry, host)) = &self.metrics {
            let n = u32::try_from(n).unwrap_or(u32::MAX);
            registry.observe(metric, &[host, method], f64::from(n));
        }
    }

    async fn round_trip(&self, pass: &WritePass, request: &ApiRequest) -> Attempt<Bytes> {
        let body = if request.body.is_null() {
            Vec::new()
        } else {
            serde_json::to_vec(&request.body).map_err(kube::Error::SerdeError)?
        };
        self.count_bytes(Metric::RestClientRequestSizeBytes, request.method, body.len());

        let mut builder = http::Request::builder().method(request.method).uri(&request.path);
        builder = builder.extension(pass.clone()).extension(SingleAttempt);
        if !request.content_type.is_empty() {
            builder = builder.header(CONTENT_TYPE, request.content_type);
        }
        let http = builder.body(Body::from(body)).map_err(kube::Error::HttpError)?;

        let (parts, body) = self.client.0.send(http).await?.into_parts();
        let body = body.collect_bytes().await?;
        self.count_bytes(Metric::RestClientResponseSizeBytes, request.method, body.len());
        Ok(Response::from_parts(parts, body))
    }
}

/// Returns whether a request has certainly had no effect.
fn has_changed_nothing(attempt: &Attempt<Bytes>) -> bool {
    match attempt.as_ref().map_err(connection_error) {
        Ok(response) => response.status().is_client_error(),
        Err(error) => error.code == NOT_SENT || error.is_refused,
    }
}

/// Converts an unsuccessful response, and logs it if the operator has to act.
fn response_error(request: &ApiRequest, response: &Response<Bytes>) -> RequestError {
    let message = status_message(response.status(), response.body());
    let status = serde_json::from_slice::<Value>(response.body()).unwrap_or_default();

    match response.status() {
        // Admission, not RBAC, rejects the Events of pods whose namespace is being deleted.
        StatusCode::FORBIDDEN if status["details"]["causes"][0]["reason"] != "NamespaceTerminating" => {
            tracing::warn!(target: "live", "{message}; missing RBAC rule: {}", requests::rule(request));
        }
        StatusCode::UNPROCESSABLE_ENTITY => tracing::warn!(target: "live", "{message}"),
        _ => {}
    }
    RequestError::new(response.status().as_u16(), message)
}

/// Classifies an error for which there was no response.
fn connection_error(error: &kube::Error) -> RequestError {
    let is_refused = match find_cause(error) {
        Some(TransportError::Denied(denied)) => return RequestError::new(NOT_SENT, denied.to_string()),
        Some(TransportError::NotProcessed(_)) => true,
        Some(error @ TransportError::Connect(_)) => error.io_kind() == Some(ErrorKind::ConnectionRefused),
        _ => false,
    };
    RequestError { is_refused, ..RequestError::new(0, describe_error(error)) }
}

fn parse_json(body: &[u8]) -> Result<Value, RequestError> {
    serde_json::from_slice(body).map_err(RequestError::local)
}

fn parse(kind: schedscope_api::Kind, value: &Value) -> Result<Object, RequestError> {
    Object::from_json(kind, value).map_err(RequestError::local)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::heartbeat::Heartbeat;
    use crate::write_gate::WriteGate;
    use schedscope_api::{NamespacedName, Uid};
    use schedscope_scheduler::effect::EffectId;

    async fn within_deadline<T>(future: impl Future<Output = T>) -> T {
        tokio::time::timeout(std::time::Duration::from_secs(60), future).await.unwrap()
    }

    fn bind() -> Effect {
        let kind = EffectKind::Bind {
            pod: NamespacedName::new("shop", "a"),
            uid: Uid::from("u"),
            node: "n1".into(),
        };
        Effect { id: EffectId(1), kind }
    }

    async fn error_of(writer: &Writer, pass: WritePass) -> String {
        let input =
            within_deadline(writer.execute(&pass, bind(), EffectContext::default(), Time::ZERO)).await;
        let Some(Input::EffectDone { result: Err(failure), .. }) = input else { return String::new() };
        failure.message
    }

    /// Sends a Binding to a server that responds with `codes` in turn, and returns the number of requests.
    async fn count_bind_requests(version: &str, codes: &'static [u16]) -> usize {
        use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let config = kube::Config::new(format!("http://{}", listener.local_addr().unwrap()).parse().unwrap());
        let release = schedscope_scheduler::config::Release::nearest(version.parse().unwrap());
        let gates = FeatureGates::parse_for(release, "").unwrap();
        let writer =
            Writer::new(crate::transport::client(&config).unwrap(), 0.0, 1, "host").with_gates(gates);
        let mut n_requests = 0;
        let server = async {
            for code in codes.iter().cycle() {
                let (mut stream, _) = listener.accept().await.unwrap();
                stream.read_u8().await.unwrap();
                n_requests += 1;
                let response =
                    format!("HTTP/1.1 {code} X\r\nConnection: close\r\nContent-Length: 2\r\n\r\n{{}}");
                stream.write_all(response.as_bytes()).await.unwrap();
                stream.read_to_end(&mut Vec::new()).await.unwrap();
            }
        };
        tokio::select! {
            () = server => {}
            _ = error_of(&writer, WriteGate::open().pass()) => {}
        }
        n_requests
    }

    #[tokio::test]
    async fn bind_is_retried_only_after_transient_errors_and_only_in_releases_that_retry() {
        assert_eq!(count_bind_requests("1.37", &[500, 503, 201]).await, 3);
        assert_eq!(count_bind_requests("1.37", &[500]).await, 4);
        assert_eq!(count_bind_requests("1.37", &[409]).await, 1);
        assert_eq!(count_bind_requests("1.36", &[500]).await, 1);
    }

    #[tokio::test]
    async fn refused_connection_is_a_transient_error() {
        let config = kube::Config::new("http://127.0.0.1:1".parse().unwrap());
        let client = crate::transport::client(&config).unwrap();
        let error = within_deadline(client.apiserver_version()).await.unwrap_err();
        assert!(connection_error(&error).is_transient(), "{error:?}");
    }

    #[tokio::test]
    async fn writes_in_flight_are_limited_and_do_not_delay_other_requests() {
        use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

        // An HTTP/1.1 server that responds to no write.
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let config = kube::Config::new(format!("http://{}", listener.local_addr().unwrap()).parse().unwrap());
        let client = crate::transport::client(&config).unwrap();
        let writer = Writer::new(client.clone(), 0.0, 1, "host");
        for _ in 0..4 * MAX_CONCURRENT_WRITES {
            let writer = writer.clone();
            tokio::spawn(async move { error_of(&writer, WriteGate::open().pass()).await });
        }
        let mut writes = Vec::new();
        while writes.len() < MAX_CONCURRENT_WRITES {
            writes.push(within_deadline(listener.accept()).await.unwrap());
        }
        let lease = http::Request::get("/lease").body(Vec::new()).unwrap();
        let lease = tokio::spawn(async move { client.request_text(lease).await });
        let (mut next, _) = within_deadline(listener.accept()).await.unwrap();
        assert_eq!(
            within_deadline(next.read_u8()).await.unwrap(),
            b'G',
            "the next connection has another write"
        );
        next.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok").await.unwrap();
        assert_eq!(within_deadline(lease).await.unwrap().unwrap(), "ok");
    }

    #[test]
    fn events_are_dropped_and_counted_only_while_the_queue_is_full() {
        let queue = EventQueue { slots: Semaphore::new(2), n_dropped: AtomicU64::new(0) };
        let mut slots: Vec<_> = (0..5).filter_map(|_| queue.enter()).collect();
        assert_eq!((slots.len(), queue.n_dropped.load(Ordering::Relaxed)), (2, 3));
        slots.pop();
        assert!(queue.enter().is_some());
    }

    #[tokio::test]
    async fn no_request_is_sent_after_a_stall_even_if_the_session_is_armed() {
        let config = kube::Config::new("http://127.0.0.1:1".parse().unwrap());
        let writer = Writer::new(crate::transport::client(&config).unwrap(), 0.0, 1, "host");
        let heartbeat = Heartbeat::new(Duration::from_millis(30));
        let gate = WriteGate::new(None, heartbeat.clone());

        within_deadline(heartbeat.monitor()).await;
        gate.set_armed(true);
        assert_eq!(error_of(&writer, gate.pass()).await, "the session is disarmed");
    }

    #[tokio::test]
    async fn queued_request_is_not_sent_after_disarming() {
        let config = kube::Config::new("http://127.0.0.1:1".parse().unwrap());
        let writer = Writer::new(crate::transport::client(&config).unwrap(), 5.0, 1, "host");
        let gate = WriteGate::new(None, Heartbeat::default());
        assert_eq!(error_of(&writer, gate.pass()).await, "the session is disarmed");

        // The bucket's only token has been used, so this request waits.
        gate.set_armed(true);
        let pass = gate.pass();
        let waiting = tokio::spawn(async move { error_of(&writer, pass).await });
        tokio::task::yield_now().await;

        gate.set_armed(false);
        assert_eq!(waiting.await.unwrap(), "the session is disarmed");
    }

    #[tokio::test]
    async fn request_is_not_sent_if_the_gate_closes_while_it_waits_for_a_connection() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let config = kube::Config::new(format!("http://{}", listener.local_addr().unwrap()).parse().unwrap());
        let writer = Writer::new(crate::transport::client(&config).unwrap(), 0.0, 1, "host");
        let gate = WriteGate::open();

        // The first poll passes the limiter and hands the request to the client.
        let (error, ()) =
            tokio::join!(biased; error_of(&writer, gate.pass()), async { gate.set_armed(false) });
        assert_eq!(error, "the session is disarmed");
    }

    #[tokio::test]
    async fn the_client_sends_no_write_without_a_pass() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let config = kube::Config::new(format!("http://{}", listener.local_addr().unwrap()).parse().unwrap());
        let client = crate::transport::client(&config).unwrap();

        for method in ["POST", "PUT", "PATCH", "DELETE"] {
            let request = http::Request::builder().method(method).uri("/api/v1/namespaces/shop/pods/a");
            let error =
                within_deadline(client.request_text(request.body(Vec::new()).unwrap())).await.unwrap_err();
            assert_eq!(connection_error(&error).code, NOT_SENT, "{method}");
        }
    }
}
