//! The HTTP transport to the API server: HTTP/2 where the server offers it, and HTTP/1.1 otherwise.
//!
//! kube's own transport supports only HTTP/1.1, so it needs a connection for each request in flight. This one
//! multiplexes requests, and opens another connection only if all are at the server's stream limit. No request ever
//! waits for another, so writes cannot delay a Lease renewal or a watch. The callers limit their own concurrency,
//! which limits the number of connections.

mod connection;
mod dialer;
mod fence;
mod gzip;
mod pool;
pub(crate) mod proxy;
#[cfg(test)]
mod tests;
mod tls;

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use http::header::{ACCEPT_ENCODING, HeaderValue, USER_AGENT};
use http::request::Parts;
use http::{Request, Response};
use http_body_util::{BodyExt as _, Either, Full, Limited};
use hyper::body::Bytes;
use kube::client::{Body, ConfigExt as _};
use kube::{Client, Config};
use tower::{BoxError, ServiceBuilder};

pub(crate) use self::connection::TransportError;
use self::connection::{HealthCheck, ResponseBody};
use self::dialer::Dialer;
use self::pool::Pool;
pub(crate) use self::tls::{certificates_in, decode};
use crate::clock;

/// The `User-Agent` of every request. The API server writes it to its audit log, and derives the field manager from it.
pub(crate) const CLIENT_NAME: &str = concat!("schedscope/", env!("CARGO_PKG_VERSION"));

/// Detects a dead connection within 45 s, as client-go does.
const HEALTH_CHECK: HealthCheck =
    HealthCheck { interval: Duration::from_secs(15), timeout: Duration::from_secs(15) };

/// Maximum size of a response that is not streamed in bytes, compressed or not. It fits a page of 500 objects of 1 MiB.
pub(crate) const MAX_RESPONSE_SIZE: usize = 512 << 20;

/// Marks a request whose response is passed on as it arrives. The timeout covers only the headers.
#[derive(Clone, Copy)]
pub(crate) struct Streamed;

/// Returns the first error of type `T` among an error and its causes.
pub(crate) fn find_cause<'a, T: Error + 'static>(error: &'a (dyn Error + 'static)) -> Option<&'a T> {
    let mut causes = std::iter::successors(Some(error), |&error| error.source());
    causes.find_map(|cause| cause.downcast_ref())
}

/// Creates a client with its own connections. The configuration's `read_timeout` limits every request except watches.
///
/// # Errors
/// Returns an error if the credentials, the TLS settings or the proxy of the configuration are unusable.
pub(crate) fn client(config: &Config) -> Result<Client, BoxError> {
    client_with(config, HEALTH_CHECK)
}

fn client_with(config: &Config, health_check: HealthCheck) -> Result<Client, BoxError> {
    let pool = Arc::new(Pool::new(Dialer::new(config)?, health_check));
    let is_compression_disabled = config.disable_compression;
    let limit = config.read_timeout;
    let send = move |request: Request<Body>| {
        let pool = Arc::clone(&pool);
        async move {
            let (mut parts, body) = request.into_parts();
            parts.headers.insert(USER_AGENT, HeaderValue::from_static(CLIENT_NAME));
            if is_compression_disabled {
                parts.headers.remove(ACCEPT_ENCODING);
            }

            let exchange = exchange(&pool, &parts, body);
            match limit.filter(|_| !is_watch(&parts)) {
                Some(limit) => tokio::time::timeout(limit, exchange)
                    .await
                    .map_err(|_| TransportError::TimedOut(limit))?,
                None => exchange.await,
            }
        }
    };

    let service = ServiceBuilder::new()
        .layer(config.base_uri_layer())
        .option_layer(config.auth_layer()?)
        .layer(config.extra_headers_layer()?)
        .service_fn(send);
    Ok(Client::new(service, config.default_namespace.clone()))
}

/// Sends a request and reads its response, so that a connection that breaks in the body fails the attempt too.
async fn exchange(
    pool: &Pool,
    parts: &Parts,
    body: Body,
) -> Result<Response<Either<Full<Bytes>, ResponseBody>>, BoxError> {
    let body = body.collect_bytes().await?;
    let sent = clock::now();
    let response = pool.send(parts, &body).await?;
    clock::observe(&response, sent);

    let is_stream = is_watch(parts) || parts.extensions.get::<Streamed>().is_some();
    if is_stream && response.status().is_success() {
        return Ok(response.map(Either::Right));
    }

    let (head, body) = response.into_parts();
    let mut response =
        Response::from_parts(head, Limited::new(body, MAX_RESPONSE_SIZE).collect().await?.to_bytes());
    if parts.headers.contains_key(ACCEPT_ENCODING) && gzip::is_compressed(&response) {
        response = gzip::decompress(response).await?;
    }
    Ok(response.map(|body| Either::Left(Full::new(body))))
}

fn is_watch(request: &Parts) -> bool {
    request.uri.query().is_some_and(|query| query.split('&').any(|pair| pair == "watch=true"))
}
