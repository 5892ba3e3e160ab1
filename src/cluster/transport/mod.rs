//! The HTTP transport to the API server: HTTP/2 where the server offers it, and HTTP/1.1 otherwise.
//!
//! kube's own transport supports only HTTP/1.1, so it needs a connection for each request in flight. This one
//! multiplexes requests, and opens another connection only if all are at the server's stream limit. No request ever
//! waits for another, so writes cannot delay a Lease renewal or a watch. The callers limit their own concurrency,
//! which limits the number of connections.

mod connection;
mod dialer;
mod gzip;
mod pool;
pub(crate) mod proxy;
#[cfg(test)]
mod tests;
mod tls;

use std::sync::Arc;
use std::time::Duration;

use http::Request;
use http::header::{ACCEPT_ENCODING, HeaderValue, USER_AGENT};
use http_body_util::Either;
use kube::client::{Body, ConfigExt as _};
use kube::{Client, Config};
use tower::{BoxError, ServiceBuilder};

use self::connection::HealthCheck;
pub(crate) use self::connection::TransportError;
use self::dialer::Dialer;
use self::pool::Pool;
pub(crate) use self::tls::{certificates_in, decode};

/// The `User-Agent` of every request. The API server writes it to its audit log, and derives the field manager from it.
pub(crate) const CLIENT_NAME: &str = concat!("schedscope/", env!("CARGO_PKG_VERSION"));

/// Detects a dead connection within 45 s, as client-go does.
const HEALTH_CHECK: HealthCheck =
    HealthCheck { interval: Duration::from_secs(15), timeout: Duration::from_secs(15) };

/// Creates a client with its own connections.
///
/// # Errors
/// Returns an error if the credentials, the TLS settings or the proxy of the configuration are unusable.
pub(crate) fn client(config: &Config) -> Result<Client, BoxError> {
    client_with(config, HEALTH_CHECK)
}

fn client_with(config: &Config, health_check: HealthCheck) -> Result<Client, BoxError> {
    let pool = Arc::new(Pool::new(Dialer::new(config)?, health_check));
    let is_compression_disabled = config.disable_compression;
    let send = move |request: Request<Body>| {
        let pool = Arc::clone(&pool);
        async move {
            let (mut parts, body) = request.into_parts();
            parts.headers.insert(USER_AGENT, HeaderValue::from_static(CLIENT_NAME));
            if is_compression_disabled {
                parts.headers.remove(ACCEPT_ENCODING);
            }

            let response = pool.send(&parts, &body.collect_bytes().await?).await?;
            if parts.headers.contains_key(ACCEPT_ENCODING) && gzip::is_compressed(&response) {
                return Ok(gzip::decompress(response).await?.map(Either::Left));
            }
            Ok::<_, BoxError>(response.map(Either::Right))
        }
    };

    let service = ServiceBuilder::new()
        .layer(config.base_uri_layer())
        .option_layer(config.auth_layer()?)
        .layer(config.extra_headers_layer()?)
        .service_fn(send);
    Ok(Client::new(service, config.default_namespace.clone()))
}
