//! The API listener: HTTP/1.1 and HTTP/2 over TLS with a self-signed certificate, on loopback only.
//!
//! kubectl sends its token only over TLS, so there is no plain HTTP.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;

use rustls::ServerConfig;
use tokio::net::TcpListener;
use tokio::runtime::Runtime;

use schedscope_https::certs::{CertError, self_signed};
use schedscope_https::listener::{self, Limits};

use crate::credentials;
use crate::handler::{HandlerState, handle};
use crate::publish::SessionWriter;
use crate::watch_cache::WatchCache;

/// Maximum number of concurrent requests per HTTP/2 connection. client-go runs all of its watches on one connection.
const MAX_STREAMS: u32 = 200;

/// An error starting the server.
#[derive(Debug, thiserror::Error)]
pub enum ServeError {
    /// The address is not a loopback address.
    #[error(
        "{0} is not a loopback address: anyone who can read the token file has write access, so \
         the API is only served locally; use 127.0.0.1:PORT"
    )]
    NotLoopback(SocketAddr),
    /// Binding the address failed.
    #[error("listening on {0}: {1}")]
    Listen(SocketAddr, std::io::Error),
    /// Generating the certificate failed.
    #[error(transparent)]
    Cert(#[from] CertError),
    /// The system's random number generator is unavailable.
    #[error("failed to generate a random token")]
    NoToken,
    /// Starting the runtime's threads failed.
    #[error("starting threads: {0}")]
    Threads(std::io::Error),
}

/// A running server. Dropping it shuts it down.
pub struct Server {
    /// `https://127.0.0.1:PORT`.
    pub url: String,
    /// A kubeconfig with address, certificate and token.
    pub kubeconfig: String,
    runtime: Option<Runtime>,
}

impl fmt::Debug for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Server").field("url", &self.url).finish_non_exhaustive()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            // Do not wait for open watches.
            runtime.shutdown_background();
        }
    }
}

/// A bound listener with its credentials, not yet serving.
#[derive(Debug)]
pub struct BoundListener {
    listener: TcpListener,
    runtime: Runtime,
    address: SocketAddr,
    tls: ServerConfig,
    cert: String,
    token: String,
}

impl BoundListener {
    /// Binds a loopback address. Port 0 selects a free port.
    ///
    /// # Errors
    /// Returns an error if the address is not a loopback address or is not available, or if the threads
    /// cannot be started.
    pub fn bind(address: SocketAddr) -> Result<Self, ServeError> {
        if !address.ip().is_loopback() {
            return Err(ServeError::NotLoopback(address));
        }

        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(2)
            .thread_name("api")
            .enable_all()
            .build()
            .map_err(ServeError::Threads)?;

        let listen_error = |error| ServeError::Listen(address, error);
        let listener = {
            let _context = runtime.enter();
            listener::bind(address).map_err(listen_error)?
        };
        let address = SocketAddr::new(address.ip(), listener.local_addr().map_err(listen_error)?.port());

        let (tls, cert) = self_signed(&address.ip().to_string())?;
        let token = credentials::token().ok_or(ServeError::NoToken)?;
        Ok(Self { listener, runtime, address, tls, cert, token })
    }

    /// Returns the server's URL: `https://127.0.0.1:PORT`.
    pub fn url(&self) -> String {
        format!("https://{}", self.address)
    }

    /// Starts serving the objects in `cache`.
    pub fn serve(self, cache: Arc<WatchCache>, writer: SessionWriter) -> Server {
        let url = self.url();
        let Self { listener, runtime, tls, cert, token, .. } = self;
        let kubeconfig = credentials::kubeconfig(&url, &cert, &token);
        let state = Arc::new(HandlerState { cache, writer, token });
        let limits = Limits { streams: MAX_STREAMS, ..Limits::default() };
        let handler = move |request, context| handle(Arc::clone(&state), request, context);
        runtime.spawn(listener::serve(listener, tls, limits, handler));
        Server { url, kubeconfig, runtime: Some(runtime) }
    }
}
