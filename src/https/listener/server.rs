//! The accept loop for HTTP/1.1 and HTTP/2 over TLS.

use std::convert::Infallible;
use std::io;
use std::net::{Ipv6Addr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use http::{Request, Response};
use hyper::body::{Body, Bytes, Incoming};
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto;
use rustls::ServerConfig;
use rustls::pki_types::CertificateDer;
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;

use super::Limits;
use super::activity::{Activity, Timeout, TrackedRequest};
use super::body::{RequestBody, ResponseBody};
use super::table::{ConnectionTable, EntryRef, Peer};

/// Length of the listen queue; the kernel may cap it. When the queue overflows, a client retries only after a second.
const BACKLOG: u32 = 4096;
/// Size of the HTTP/1 buffers, which also limits the size of the request headers.
const HTTP1_BUFFER_BYTES: usize = 32 << 10;
/// Maximum size of the headers of an HTTP/2 request.
const HTTP2_HEADER_BYTES: u32 = 16 << 10;
const HTTP2_WINDOW_BYTES: u32 = 256 << 10;
/// Maximum amount of unsent response data per HTTP/2 stream.
const HTTP2_SEND_BUFFER_BYTES: usize = 64 << 10;
/// Time for an orderly shutdown of an idle connection (`GOAWAY`, `close_notify`).
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Debug, thiserror::Error)]
enum ConnectionError {
    #[error("setting TCP_NODELAY: {0}")]
    Socket(io::Error),
    #[error("TLS handshake: {0}")]
    Tls(io::Error),
    #[error("{0}")]
    Http(Box<dyn std::error::Error + Send + Sync>),
    #[error(transparent)]
    Timeout(#[from] Timeout),
}

/// A request's view of its connection.
#[derive(Debug)]
pub struct RequestContext {
    peer: SocketAddr,
    certificates: Arc<[CertificateDer<'static>]>,
    request: Arc<TrackedRequest>,
}

impl RequestContext {
    /// Returns the client's address.
    pub const fn peer(&self) -> SocketAddr {
        self.peer
    }

    /// Returns the certificate chain that the client presented, if any. The caller must verify it.
    pub fn client_certificates(&self) -> &[CertificateDer<'static>] {
        &self.certificates
    }

    /// Exempts the request from the idle timeout and makes its connection active, until the response ends.
    ///
    /// Call this only after authorization, and not for endpoints that are open to every client.
    pub fn mark_authorized(&self) {
        self.request.update(|request| request.is_authorized = true);
    }
}

/// Opens a listener with a long listen queue. Must be called within a tokio runtime.
///
/// # Errors
/// Returns an error if the address is in use or not available.
pub fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    let (socket, address) = new_socket(address)?;
    listen(socket, address)
}

/// Like [`bind`], but other processes of the same user can listen on the same port (`SO_REUSEPORT`).
///
/// # Errors
/// Also returns an error if the platform does not support that.
pub fn bind_shared(address: SocketAddr) -> io::Result<TcpListener> {
    let (socket, address) = new_socket(address)?;
    #[cfg(unix)]
    socket.set_reuseport(true)?;
    if cfg!(unix) { listen(socket, address) } else { Err(io::ErrorKind::Unsupported.into()) }
}

/// Returns a socket and the address to bind it to. As in Go, `0.0.0.0` and `::` each mean both families.
fn new_socket(address: SocketAddr) -> io::Result<(TcpSocket, SocketAddr)> {
    if address.ip().is_unspecified()
        && let Ok(socket) = TcpSocket::new_v6()
        && socket2::SockRef::from(&socket).set_only_v6(false).is_ok()
    {
        return Ok((socket, (Ipv6Addr::UNSPECIFIED, address.port()).into()));
    }

    Ok((if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?, address))
}

fn listen(socket: TcpSocket, address: SocketAddr) -> io::Result<TcpListener> {
    // Allows a restart while old connections are in TIME_WAIT. On Windows it would allow hijacking the port.
    socket.set_reuseaddr(cfg!(unix))?;
    socket.bind(address)?;
    socket.listen(BACKLOG)
}

/// Accepts connections and passes their requests to `handler`. Runs until it is dropped.
pub async fn serve<H, F, B>(listener: TcpListener, tls: ServerConfig, limits: Limits, handler: H)
where
    H: Fn(Request<RequestBody>, RequestContext) -> F + Clone + Send + 'static,
    F: Future<Output = Response<B>> + Send + 'static,
    B: Body<Data = Bytes, Error = Infallible> + Send + Unpin + 'static,
{
    let acceptor = TlsAcceptor::from(Arc::new(tls));
    let mut table = ConnectionTable::new(limits.connections);

    loop {
        let (stream, peer) = table.accept(|| listener.accept()).await;
        let slot = table.admit(Peer::Address(peer.ip().to_canonical())).await;
        let connection = serve_connection(stream, acceptor.clone(), slot.entry(), limits, handler.clone());
        tokio::spawn(async move {
            match slot.run(connection).await {
                Some(Ok(())) => {}
                Some(Err(error)) => tracing::debug!(%peer, err = %error, "Connection closed"),
                None => tracing::debug!(%peer, "Connection closed to make room for a new one"),
            }
        });
    }
}

async fn serve_connection<H, F, B>(
    stream: TcpStream,
    acceptor: TlsAcceptor,
    entry: EntryRef,
    limits: Limits,
    handler: H,
) -> Result<(), ConnectionError>
where
    H: Fn(Request<RequestBody>, RequestContext) -> F + Send + 'static,
    F: Future<Output = Response<B>> + Send + 'static,
    B: Body<Data = Bytes, Error = Infallible> + Send + Unpin + 'static,
{
    stream.set_nodelay(true).map_err(ConnectionError::Socket)?;
    let peer = stream.peer_addr().map_err(ConnectionError::Socket)?;
    let handshake = timeout(limits.handshake_timeout, acceptor.accept(stream)).await;
    let stream = handshake.map_err(|_| Timeout::Handshake)?.map_err(ConnectionError::Tls)?;
    let certificates: Arc<[CertificateDer<'static>]> =
        stream.get_ref().1.peer_certificates().unwrap_or_default().into();

    let activity = Activity::new(entry);
    let requests = activity.clone();
    let service = service_fn(move |request: Request<Incoming>| {
        let tracked = requests.start_request();
        let context =
            RequestContext { peer, certificates: Arc::clone(&certificates), request: Arc::clone(&tracked) };
        let response = handler(request.map(|body| RequestBody::new(body, Arc::clone(&tracked))), context);
        async move { Ok::<_, Infallible>(response.await.map(|body| ResponseBody::new(body, tracked))) }
    });

    let mut builder = auto::Builder::new(TokioExecutor::new());
    // A client can start HTTP/2 without negotiating it.
    if !acceptor.config().alpn_protocols.iter().any(|protocol| protocol == b"h2") {
        builder = builder.http1_only();
    }
    // hyper's own header timeout covers neither HTTP/2 nor protocol detection; `Activity` replaces it.
    builder.http1().header_read_timeout(None).max_buf_size(HTTP1_BUFFER_BYTES);
    builder
        .http2()
        .max_concurrent_streams(limits.streams)
        .max_header_list_size(HTTP2_HEADER_BYTES)
        .initial_connection_window_size(HTTP2_WINDOW_BYTES)
        .max_send_buf_size(HTTP2_SEND_BUFFER_BYTES);
    let mut connection = pin!(builder.serve_connection(TokioIo::new(stream), service));
    let expired = tokio::select! {
        result = connection.as_mut() => return result.map_err(ConnectionError::Http),
        expired = activity.timed_out(&limits) => expired,
    };
    if expired == Timeout::Idle {
        // Lets a client that is just sending a request retry it on a new connection.
        connection.as_mut().graceful_shutdown();
        if let Ok(result) = timeout(SHUTDOWN_TIMEOUT, connection).await {
            return result.map_err(ConnectionError::Http);
        }
    }
    Err(expired.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_unspecified_address_of_ipv4_accepts_every_family_that_the_machine_has() {
        let listener = bind("0.0.0.0:0".parse().unwrap()).unwrap();
        let port = listener.local_addr().unwrap().port();

        for host in ["127.0.0.1", "::1"] {
            let has_family = std::net::TcpListener::bind((host, 0)).is_ok();
            assert_eq!(std::net::TcpStream::connect((host, port)).is_ok(), has_family, "{host}");
        }
    }
}
