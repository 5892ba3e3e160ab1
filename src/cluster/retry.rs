//! The one policy by which requests to the API server are sent again, which is that of client-go.
//!
//! A request is repeated after the `Retry-After` of a 429 or a 5xx response, and a GET also after its connection broke.
//! The transport limits the duration of each attempt.

use std::io::ErrorKind;
use std::time::Duration;

use http::header::RETRY_AFTER;
use http::{Request, Response, StatusCode};
use kube::Client;
use kube::client::Body;
use tower::service_fn;

use crate::transport::{TransportError, find_cause};

/// Maximum number of times that a request is sent again.
const MAX_RETRIES: usize = 10;
/// The pause after a broken connection.
pub(crate) const RECONNECT_DELAY: Duration = Duration::from_secs(1);

/// The result of sending a request once. A response can have any status.
pub(crate) type Attempt<B> = kube::Result<Response<B>>;

/// Marks a request whose sender applies the policy itself, because it has something to do between the attempts.
#[derive(Clone, Copy)]
pub(crate) struct SingleAttempt;

/// Returns the pause after which a request is sent again, or `None` if its result is final.
pub(crate) fn delay<B>(method: &str, attempt: &Attempt<B>) -> Option<Duration> {
    match attempt {
        Ok(response) => {
            let status = response.status();
            let seconds = response.headers().get(RETRY_AFTER)?.to_str().ok()?.parse::<u32>().ok()?;
            let is_temporary = status == StatusCode::TOO_MANY_REQUESTS || status.is_server_error();
            is_temporary.then(|| Duration::from_secs(seconds.into()))
        }
        // Any other request may have had its effect.
        Err(error) => (method == "GET" && is_broken(error)).then_some(RECONNECT_DELAY),
    }
}

/// Returns whether the peer has dropped a connection that it had accepted.
fn is_broken(error: &kube::Error) -> bool {
    match find_cause(error) {
        // That is a TLS alert, which the next attempt would get too.
        Some(error @ TransportError::Broken(_)) => error.io_kind() != Some(ErrorKind::InvalidData),
        Some(error @ TransportError::Connect(_)) => {
            matches!(error.io_kind(), Some(ErrorKind::ConnectionReset | ErrorKind::UnexpectedEof))
        }
        _ => false,
    }
}

/// Calls `send` until its result is final. `on_retry` receives each result that is not.
pub(crate) async fn until_final<B, F: Future<Output = Attempt<B>>>(
    method: &str,
    send: impl Fn() -> F,
    on_retry: impl Fn(&Attempt<B>),
) -> Attempt<B> {
    for _ in 0..MAX_RETRIES {
        let attempt = send().await;
        let Some(delay) = delay(method, &attempt) else { return attempt };

        on_retry(&attempt);
        drop(attempt);
        tokio::time::sleep(delay).await;
    }
    send().await
}

/// Returns a client that applies the policy to every request, except those with [`SingleAttempt`].
pub(crate) fn retrying(inner: Client) -> Client {
    let namespace = inner.default_namespace().to_owned();
    let send = move |request: Request<Body>| {
        let inner = inner.clone();
        async move {
            if request.extensions().get::<SingleAttempt>().is_some() {
                return inner.send(request).await;
            }

            let (parts, body) = request.into_parts();
            let body = body.collect_bytes().await?;
            let send = || inner.send(Request::from_parts(parts.clone(), body.clone().into()));
            until_final(parts.method.as_str(), send, |_| {}).await
        }
    };
    Client::new(service_fn(send), namespace)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    #[test]
    fn only_throttling_and_server_errors_with_retry_after_are_repeated() {
        let seconds = |status: u16, retry_after: &str| {
            let response = Response::builder().status(status).header(RETRY_AFTER, retry_after);
            delay("POST", &Ok(response.body(()).unwrap())).map(|delay| delay.as_secs())
        };
        assert_eq!([seconds(429, "16"), seconds(503, "1")], [Some(16), Some(1)]);
        assert_eq!([seconds(503, ""), seconds(409, "1"), seconds(200, "1")], [None; 3]);
    }

    #[test]
    fn only_a_read_is_repeated_after_its_connection_broke() {
        let failed = |method, stage: fn(_) -> TransportError, kind: ErrorKind| {
            let error = stage(Arc::new(std::io::Error::from(kind)) as _);
            delay::<()>(method, &Err(kube::Error::Service(error.into()))).is_some()
        };
        assert!(failed("GET", TransportError::Broken, ErrorKind::ConnectionReset));
        assert!(failed("GET", TransportError::Connect, ErrorKind::ConnectionReset));
        assert!(!failed("POST", TransportError::Broken, ErrorKind::ConnectionReset));
        assert!(!failed("GET", TransportError::Connect, ErrorKind::ConnectionRefused));
        assert!(!failed("GET", TransportError::Broken, ErrorKind::InvalidData));
    }
}
