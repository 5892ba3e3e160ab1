//! The connections of a client: selects one for each request, and opens them as needed.

use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use http::Response;
use http::request::Parts;
use hyper::body::Bytes;
use tokio::time::{sleep, timeout};

use super::connection::{Connection, HealthCheck, ResponseBody, TransportError};
use super::dialer::Dialer;

/// Timeout for opening a connection, including the TLS and HTTP/2 handshakes.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(30);
/// The delays before a request that the server has not processed is sent again, in milliseconds.
const RETRY_DELAYS_MS: [u64; 5] = [0, 0, 10, 100, 1_000];

pub(super) struct Pool {
    dialer: Dialer,
    health_check: HealthCheck,
    /// Oldest first. Each request in flight holds one more reference to its connection.
    connections: Mutex<Vec<Arc<Connection>>>,
    /// Held while a connection that may be multiplexed is opened, so that the waiting requests share it. Contains the
    /// error of the last attempt.
    dialing: tokio::sync::Mutex<Option<TransportError>>,
    /// Number of completed attempts under `dialing`.
    n_dials: AtomicU64,
    /// Whether the last connection used HTTP/1.1. Such connections are opened in parallel.
    is_http1: AtomicBool,
}

impl Pool {
    pub fn new(dialer: Dialer, health_check: HealthCheck) -> Self {
        Self {
            dialer,
            health_check,
            connections: Mutex::default(),
            dialing: tokio::sync::Mutex::default(),
            n_dials: AtomicU64::new(0),
            is_http1: AtomicBool::new(false),
        }
    }

    /// Sends a request, and sends it again only if the server is known not to have processed it.
    pub async fn send(&self, parts: &Parts, body: &Bytes) -> Result<Response<ResponseBody>, TransportError> {
        let mut delays = RETRY_DELAYS_MS.into_iter();
        loop {
            match (self.acquire().await?.send(parts, body).await, delays.next()) {
                (Err(TransportError::NotProcessed(_)), Some(delay)) => {
                    sleep(Duration::from_millis(delay)).await;
                }
                (result, _) => return result,
            }
        }
    }

    /// Returns a connection that has capacity for one more request.
    async fn acquire(&self) -> Result<Arc<Connection>, TransportError> {
        if let Some(connection) = self.find_available() {
            return Ok(connection);
        }

        let n_dials = self.n_dials.load(Ordering::Relaxed);
        let mut last_error = self.dialing.lock().await;
        if let Some(connection) = self.find_available() {
            return Ok(connection);
        }

        // Requests that waited for a failed attempt fail with it, instead of timing out one after the other.
        if let Some(error) = last_error.as_ref()
            && self.n_dials.load(Ordering::Relaxed) != n_dials
        {
            return Err(error.clone());
        }

        if self.is_http1.load(Ordering::Relaxed) {
            drop(last_error);
            return self.open().await;
        }

        let result = self.open().await;
        *last_error = result.as_ref().err().cloned();
        self.n_dials.fetch_add(1, Ordering::Relaxed);
        result
    }

    fn find_available(&self) -> Option<Arc<Connection>> {
        let mut connections = self.connections();
        connections.retain(|connection| !connection.is_closed());
        let n_requests = |connection: &Arc<Connection>| Arc::strong_count(connection) - 1;
        connections.iter().find(|connection| n_requests(connection) < connection.capacity()).cloned()
    }

    async fn open(&self) -> Result<Arc<Connection>, TransportError> {
        let opening = async { Connection::open(self.dialer.dial().await?, self.health_check).await };
        let opened = timeout(CONNECT_TIMEOUT, opening).await;
        let opened = opened.unwrap_or_else(|_| Err(io::Error::from(io::ErrorKind::TimedOut).into()));
        let connection = Arc::new(opened.map_err(|error| TransportError::Connect(error.into()))?);
        self.is_http1.store(!connection.is_multiplexed(), Ordering::Relaxed);
        self.connections().push(Arc::clone(&connection));
        Ok(connection)
    }

    fn connections(&self) -> MutexGuard<'_, Vec<Arc<Connection>>> {
        self.connections.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
