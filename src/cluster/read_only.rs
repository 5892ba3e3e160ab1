//! An API client that cannot modify a cluster, whatever its credentials allow.

use http::header::UPGRADE;
use http::{Method, Request};
use kube::Client;
use kube::client::Body;
use tower::{BoxError, service_fn};

/// Why a session has only a [`ReadOnlyClient`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadOnly {
    /// The configuration was adapted for analysis, and may have profiles for scheduler names that the user did not
    /// configure.
    #[error(
        "cannot arm: this session uses a preset, rules or an adapted configuration; restart it with --operate and --config"
    )]
    Adapted,
    /// The TLS files of an extender cannot be used. They usually exist only in the cluster.
    #[error("cannot arm: the tlsConfig of an extender cannot be used; restart with --operate to see why")]
    ExtenderTls,
    /// The process is an observer.
    #[error("cannot arm: this instance runs with --observe, and has no client that can write")]
    Observer,
}

#[derive(Debug, thiserror::Error)]
#[error("{method} {path} is not sent: the client is read-only")]
struct NotSent {
    method: Method,
    path: String,
}

/// A client that sends only plain GET requests.
#[derive(Clone)]
pub struct ReadOnlyClient(Client);

impl std::fmt::Debug for ReadOnlyClient {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ReadOnlyClient")
    }
}

impl ReadOnlyClient {
    /// Restricts a client. Must be called within the tokio runtime that serves the requests.
    pub fn new(inner: Client) -> Self {
        let namespace = inner.default_namespace().to_owned();
        let send = move |request: Request<Body>| {
            let inner = inner.clone();
            async move {
                // A GET that upgrades its connection can run a command in a pod.
                if request.method() != Method::GET || request.headers().contains_key(UPGRADE) {
                    let method = request.method().clone();
                    let path = request.uri().path().to_owned();
                    return Err(BoxError::from(NotSent { method, path }));
                }
                inner.send(request).await.map_err(BoxError::from)
            }
        };
        Self(Client::new(service_fn(send), namespace))
    }

    /// Returns the restricted client, for code that is written for any client.
    pub const fn as_client(&self) -> &Client {
        &self.0
    }
}
