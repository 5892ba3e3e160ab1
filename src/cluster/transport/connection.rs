//! One HTTP/2 or HTTP/1.1 connection to the API server.

use std::error::Error;
use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use h2::{Ping, PingPong, Reason};
use http::header::{CONTENT_LENGTH, HOST};
use http::request::Parts;
use http::{HeaderValue, Request, Response, Uri};
use http_body_util::Full;
use hyper::body::{Body, Bytes, Frame, Incoming};
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use tokio::sync::Mutex;
use tokio::time::{sleep, timeout};
use tower::BoxError;

use super::dialer::Stream;
use super::fence::Fence;
use super::find_cause;
use crate::write_gate::{self, WriteDenied};

/// Maximum amount of unread data per HTTP/2 response.
const STREAM_WINDOW_BYTES: u32 = 1 << 20;
/// Larger than the windows of all streams together, so that an unread watch never blocks another response.
const CONNECTION_WINDOW_BYTES: u32 = 1 << 30;

#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum TransportError {
    /// The request is a write without a valid pass, and was not sent.
    #[error("{0}")]
    Denied(#[from] WriteDenied),
    /// No connection could be opened.
    #[error("cannot connect")]
    Connect(#[source] Arc<dyn Error + Send + Sync>),
    /// The server has not processed the request, so it is safe to send it again.
    #[error("the server did not accept the request")]
    NotProcessed(#[source] Arc<dyn Error + Send + Sync>),
    /// The server may or may not have processed the request.
    #[error("the connection was lost")]
    Broken(#[source] Arc<dyn Error + Send + Sync>),
    /// The server may still process the request.
    #[error("the API server did not respond within {0:?} (--request-timeout)")]
    TimedOut(Duration),
}

impl TransportError {
    /// Returns the kind of the I/O error that has caused this one.
    pub fn io_kind(&self) -> Option<io::ErrorKind> {
        let (Self::Connect(cause) | Self::NotProcessed(cause) | Self::Broken(cause)) = self else {
            return None;
        };
        let in_http2 = || find_cause::<h2::Error>(&**cause)?.get_io();
        let error = find_cause::<io::Error>(&**cause).or_else(in_http2)?;

        // The TLS connector wraps the error of its handshake.
        let inner = error.get_ref().and_then(|inner| inner.downcast_ref::<io::Error>());
        Some(inner.unwrap_or(error).kind())
    }
}

/// When an HTTP/2 connection is tested with a ping.
#[derive(Clone, Copy, Debug)]
pub(super) struct HealthCheck {
    /// A ping is sent after an interval in which no response data was received.
    pub interval: Duration,
    /// The connection is closed if the server does not acknowledge the ping within this time.
    pub timeout: Duration,
}

enum Sender {
    Http2(h2::client::SendRequest<Bytes>),
    Http1(Mutex<http1::SendRequest<Full<Bytes>>>),
}

/// The state that a connection shares with the task that drives it.
#[derive(Default)]
struct Status {
    /// Whether the connection accepts no new requests. Responses in progress may still complete.
    is_closed: AtomicBool,
    /// Whether response data was received since the last health check.
    has_received: AtomicBool,
}

/// An open connection. It is closed when it is dropped.
pub(super) struct Connection {
    sender: Sender,
    status: Arc<Status>,
    fence: Fence,
}

impl Connection {
    /// Starts the protocol that TLS has negotiated.
    pub async fn open(stream: Box<dyn Stream>, health_check: HealthCheck) -> Result<Self, BoxError> {
        let status = Arc::new(Status::default());
        let is_http2 = stream.connected().is_negotiated_h2();
        let fence = Fence::default();
        let stream = fence.around(stream);

        if !is_http2 {
            let (sender, driver) = http1::handshake(stream).await?;
            spawn_driver(&status, async { Ok(driver.await?) });
            return Ok(Self { sender: Sender::Http1(Mutex::new(sender)), status, fence });
        }

        let (sender, mut driver) = h2::client::Builder::new()
            .initial_window_size(STREAM_WINDOW_BYTES)
            .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
            .initial_max_send_streams(0)
            .enable_push(false)
            .handshake(TokioIo::new(stream))
            .await?;

        // Wait for the server's stream limit. A request above it could wait behind watches for minutes.
        poll_fn(|cx| match Pin::new(&mut driver).poll(cx) {
            Poll::Ready(result) => Poll::Ready(result.and(Err(Reason::REFUSED_STREAM.into()))),
            Poll::Pending if sender.current_max_send_streams() > 0 => Poll::Ready(Ok(())),
            Poll::Pending => Poll::Pending,
        })
        .await?;

        let pings = driver.ping_pong().ok_or("the HTTP/2 connection cannot send pings")?;
        let failure = wait_until_unhealthy(pings, Arc::clone(&status), health_check);
        spawn_driver(&status, async {
            tokio::select! {
                biased;
                result = driver => Ok(result?),
                error = failure => Err(error),
            }
        });
        Ok(Self { sender: Sender::Http2(sender), status, fence })
    }

    pub(crate) const fn is_multiplexed(&self) -> bool {
        matches!(self.sender, Sender::Http2(_))
    }

    pub fn is_closed(&self) -> bool {
        self.status.is_closed.load(Ordering::Relaxed)
    }

    /// Returns the maximum number of concurrent requests.
    pub fn capacity(&self) -> usize {
        match &self.sender {
            Sender::Http2(sender) => sender.current_max_send_streams(),
            Sender::Http1(_) => 1,
        }
    }

    /// Sends a request. The body of the response holds `self` until it is dropped.
    pub async fn send(
        self: Arc<Self>,
        parts: &Parts,
        body: &Bytes,
    ) -> Result<Response<ResponseBody>, TransportError> {
        let _watched = write_gate::admit(parts)?.map(|write| self.fence.watch(write));

        let mut request = Request::new(());
        *request.method_mut() = parts.method.clone();
        *request.uri_mut() = parts.uri.clone();
        *request.headers_mut() = parts.headers.clone();
        let response = match &self.sender {
            Sender::Http2(sender) => self.send_http2(sender.clone(), request, body).await?.map(Source::Http2),
            Sender::Http1(sender) => {
                self.send_http1(&mut *sender.lock().await, request, body).await?.map(Source::Http1)
            }
        };
        self.status.has_received.store(true, Ordering::Relaxed);
        Ok(response.map(|source| ResponseBody { source, connection: self }))
    }

    async fn send_http2(
        &self,
        mut sender: h2::client::SendRequest<Bytes>,
        mut request: Request<()>,
        body: &Bytes,
    ) -> Result<Response<h2::RecvStream>, TransportError> {
        if !body.is_empty() {
            request.headers_mut().insert(CONTENT_LENGTH, body.len().into());
        }

        let (response, mut stream) =
            sender.send_request(request, body.is_empty()).map_err(|error| self.close_unsent(error))?;
        if !body.is_empty()
            && let Err(error) = stream.send_data(body.clone(), true)
        {
            // The stream has ended, and the response has the reason.
            tracing::debug!(target: "live", "the body of a request was not sent: {error}");
        }

        response.await.map_err(|error| match error.reason() {
            // GOAWAY fails only the streams after the last one that the server may have processed.
            Some(_) if error.is_remote() && error.is_go_away() => self.close_unsent(error),
            Some(Reason::REFUSED_STREAM) if error.is_remote() => {
                TransportError::NotProcessed(Arc::new(error))
            }
            _ => TransportError::Broken(Arc::new(error)),
        })
    }

    async fn send_http1(
        &self,
        sender: &mut http1::SendRequest<Full<Bytes>>,
        mut request: Request<()>,
        body: &Bytes,
    ) -> Result<Response<Incoming>, TransportError> {
        // HTTP/1.1 has the authority in a header, and only the path in the request line.
        let uri = std::mem::take(request.uri_mut()).into_parts();
        *request.uri_mut() = uri.path_and_query.map(Uri::from).unwrap_or_default();
        if let Some(host) = uri.authority.and_then(|it| HeaderValue::from_str(it.as_str()).ok()) {
            request.headers_mut().insert(HOST, host);
        }

        sender.ready().await.map_err(|error| self.close_unsent(error))?;
        sender.try_send_request(request.map(|()| Full::new(body.clone()))).await.map_err(|mut error| {
            match error.take_message() {
                Some(_) => self.close_unsent(error.into_error()),
                None => TransportError::Broken(Arc::new(error.into_error())),
            }
        })
    }

    fn close_unsent(&self, error: impl Error + Send + Sync + 'static) -> TransportError {
        self.status.is_closed.store(true, Ordering::Relaxed);
        TransportError::NotProcessed(Arc::new(error))
    }
}

/// Runs a connection's I/O until it ends.
fn spawn_driver(status: &Arc<Status>, driver: impl Future<Output = Result<(), BoxError>> + Send + 'static) {
    let status = Arc::clone(status);
    tokio::spawn(async move {
        // The requests in flight fail, and their callers report that.
        if let Err(error) = driver.await {
            tracing::debug!(target: "live", "a connection to the API server was closed: {error}");
        }
        status.is_closed.store(true, Ordering::Relaxed);
    });
}

async fn wait_until_unhealthy(mut pings: PingPong, status: Arc<Status>, check: HealthCheck) -> BoxError {
    loop {
        sleep(check.interval).await;
        if status.has_received.swap(false, Ordering::Relaxed) {
            continue;
        }
        match timeout(check.timeout, pings.ping(Ping::opaque())).await {
            Ok(Ok(_)) => {}
            Ok(Err(error)) => return error.into(),
            Err(elapsed) => {
                tracing::warn!(target: "live", "the API server did not respond to a ping; reconnecting");
                return elapsed.into();
            }
        }
    }
}

enum Source {
    Http2(h2::RecvStream),
    Http1(Incoming),
}

pub(super) struct ResponseBody {
    source: Source,
    connection: Arc<Connection>,
}

impl Body for ResponseBody {
    type Data = Bytes;
    type Error = TransportError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, TransportError>>> {
        let frame = match &mut self.source {
            Source::Http1(body) => ready!(Pin::new(body).poll_frame(cx)).map(|frame| frame.map_err(broken)),
            Source::Http2(stream) => match ready!(stream.poll_data(cx)) {
                Some(Ok(data)) => {
                    let released = stream.flow_control().release_capacity(data.len());
                    Some(released.map(|()| Frame::data(data)).map_err(broken))
                }
                // A server that responds before it has read the whole request ends the stream this way.
                Some(Err(error)) if error.is_reset() && error.reason() == Some(Reason::NO_ERROR) => None,
                Some(Err(error)) => Some(Err(broken(error))),
                None => None,
            },
        };

        self.connection.status.has_received.store(true, Ordering::Relaxed);
        Poll::Ready(frame)
    }
}

fn broken(error: impl Error + Send + Sync + 'static) -> TransportError {
    TransportError::Broken(Arc::new(error))
}
