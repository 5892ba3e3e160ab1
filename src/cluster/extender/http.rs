//! The HTTP client for extender calls.
//!
//! Follows `HTTPExtender.send` and `makeTransport` of `pkg/scheduler/extender.go`. Error messages match those
//! of Go's `net/http`, because they appear in events and conditions. Every call uses a new connection.
//! Redirects with status 307 or 308 are not followed. A user name and password in the URL are sent as basic
//! authentication.

use std::io::Read;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, PoisonError};

use ureq::config::RedirectAuthHeaders;
use ureq::http::{HeaderValue, Uri};
use ureq::unversioned::resolver::{DefaultResolver, ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::{DefaultConnector, NextTimeout};
use ureq::{Agent, Error};

use schedscope_api::url::mask_urls;
use schedscope_api::{Duration, Url, go_quoted};
use schedscope_files::{InputBudget, InputTooLarge};
use schedscope_scheduler::extender_policy::{ExtenderQuery, ExtenderTransport};
use schedscope_scheduler::framework::extender::{Extender, ExtenderCall, ExtenderResponse, is_complete};

use super::http_errors::{awaiting_headers, reading_body};
use super::tls::{TlsError, tls_config};
use super::whole_objects::{self, WholeObjects};
use crate::transport::CLIENT_NAME;

const BUFFER_BYTES: usize = 16 * 1024;

/// A failed call. URLs are quoted and contain no credentials.
#[derive(Debug, thiserror::Error)]
enum CallError {
    #[error("Post {0}: there is no such extender")]
    UnknownExtender(String),
    #[error("Post {url}: unsupported protocol scheme {scheme:?}")]
    Scheme { url: String, scheme: String },
    #[error("parse {url}: {error}")]
    Url { url: String, error: http::Error },
    /// No response headers arrived. `reason` is in the format of Go's `net/http`.
    #[error("Post {url}: {}", mask_urls(reason))]
    Request { url: String, reason: String },
    /// The body is incomplete. The text is in the format of Go's `net/http`.
    #[error("{0}")]
    Body(String),
    #[error("reading the response: {0}")]
    TooLarge(#[from] InputTooLarge),
}

/// The HTTP clients for the configured extenders. The default has none.
#[derive(Debug, Default)]
pub struct HttpTransport {
    /// One client per extender, in the scheduler's order.
    clients: Vec<Client>,
    whole_objects: WholeObjects,
}

#[derive(Debug)]
struct Client {
    agent: Agent,
    last_address: LastAddress,
    /// The name to verify the server's certificate against. Empty to use the URL's host.
    server_name: String,
}

/// The first address of the most recently resolved host name.
type LastAddress = Arc<Mutex<Option<SocketAddr>>>;

impl HttpTransport {
    /// Creates clients for the extenders, reading any certificate files that the configuration names.
    ///
    /// # Errors
    /// Returns an error if an extender's certificates cannot be read or are inconsistent.
    pub fn new(extenders: &[Extender]) -> Result<Self, TlsError> {
        let clients: Result<_, _> = extenders.iter().map(Client::new).collect();
        Ok(Self { clients: clients?, whole_objects: WholeObjects::for_extenders(extenders) })
    }

    /// Returns the objects that replace those in the calls, for the reflectors to fill.
    pub const fn whole_objects(&self) -> &WholeObjects {
        &self.whole_objects
    }

    /// Sends a call with any verb, and blocks until it completes. A bind call modifies the cluster.
    pub fn call(&self, call: &ExtenderCall) -> ExtenderResponse {
        let whole = self.whole_objects.complete(&call.body);
        let result = match self.clients.get(call.extender) {
            Some(client) => client.call(call, whole.as_ref().unwrap_or(&call.body)),
            None => Err(CallError::UnknownExtender(go_quoted(call.url.redacted()))),
        };

        match result {
            Ok(ExtenderResponse::Http { status, body }) if whole.is_some() => {
                ExtenderResponse::Http { status, body: whole_objects::reduce(&body).unwrap_or(body) }
            }
            result => result.unwrap_or_else(|error| ExtenderResponse::Failed(error.to_string())),
        }
    }
}

impl ExtenderTransport for HttpTransport {
    fn query(&self, query: ExtenderQuery<'_>) -> ExtenderResponse {
        self.call(query.call())
    }
}

impl Client {
    fn new(extender: &Extender) -> Result<Self, TlsError> {
        let url = parse(&extender.url_prefix).ok().map(|(url, _)| url);
        let server_name = extender.tls.as_ref().map(|tls| tls.server_name.clone()).unwrap_or_default();
        let timeout = Some(extender.http_timeout).filter(|timeout| *timeout != Duration::MAX);

        let mut config = Agent::config_builder()
            .tls_config(tls_config(extender)?)
            .timeout_global(timeout)
            .http_status_as_error(false)
            .max_idle_connections(0)
            .redirect_auth_headers(RedirectAuthHeaders::SameHost)
            .user_agent(CLIENT_NAME);
        if !server_name.is_empty() || url.as_ref().and_then(Uri::host).is_some_and(is_loopback_host) {
            config = config.proxy(None);
        }

        let last_address = LastAddress::default();
        let resolver = RecordingResolver {
            inner: DefaultResolver::default(),
            last_address: Arc::clone(&last_address),
            renamed: if server_name.is_empty() { None } else { url.map(|url| (server_name.clone(), url)) },
        };
        let agent = Agent::with_parts(config.build(), DefaultConnector::default(), resolver);
        Ok(Self { agent, last_address, server_name })
    }

    fn call(&self, call: &ExtenderCall, body: &str) -> Result<ExtenderResponse, CallError> {
        let quoted = || go_quoted(call.url.redacted());
        let scheme = call.url.redacted().split_once("://").map_or("", |(scheme, _)| scheme);
        if !matches!(scheme, "http" | "https") {
            return Err(CallError::Scheme { url: quoted(), scheme: mask_urls(scheme).into_owned() });
        }

        let (url, authorization) =
            parse(&call.url).map_err(|error| CallError::Url { url: quoted(), error })?;
        let (renamed, host) = self.with_server_name(&url);

        let mut request = self.agent.post(renamed).header("Content-Type", "application/json");
        if let Some(host) = &host {
            request = request.header("Host", host);
        }
        if let Some(authorization) = authorization {
            request = request.header("Authorization", authorization);
        }

        let mut response = request.send(body.as_bytes()).map_err(|error| {
            let address = *self.last_address.lock().unwrap_or_else(PoisonError::into_inner);
            CallError::Request { url: quoted(), reason: awaiting_headers(&error, address, &url) }
        })?;

        let status = response.status().as_u16();
        // The body is ignored for any other status.
        let body =
            if status == 200 { read_body(&mut response.body_mut().as_reader())? } else { String::new() };
        Ok(ExtenderResponse::Http { status, body })
    }

    /// Returns the URL with its host replaced by the TLS server name, and the original host for the `Host`
    /// header.
    fn with_server_name(&self, url: &Uri) -> (Uri, Option<String>) {
        if self.server_name.is_empty() {
            return (url.clone(), None);
        }
        let Some(authority) = url.authority() else { return (url.clone(), None) };

        let port = authority.port().map(|port| format!(":{port}")).unwrap_or_default();
        let host = format!("{}{port}", authority.host());
        let mut parts = url.clone().into_parts();
        parts.authority = format!("{}{port}", self.server_name).parse().ok();
        match Uri::from_parts(parts) {
            Ok(renamed) => (renamed, Some(host)),
            Err(_) => (url.clone(), None),
        }
    }
}

/// Returns the URL to request, and the value of the `Authorization` header if the URL has credentials.
fn parse(url: &Url) -> Result<(Uri, Option<HeaderValue>), http::Error> {
    crate::userinfo::split(&url.expose_secret().parse::<Uri>()?)
}

fn is_loopback_host(host: &str) -> bool {
    let bare = host.trim_start_matches('[').trim_end_matches(']');
    host == "localhost" || bare.parse().is_ok_and(|address: IpAddr| address.is_loopback())
}

/// Reads a response body. A read error after a complete JSON value is ignored, because only that value is
/// decoded.
fn read_body(body: &mut impl Read) -> Result<String, CallError> {
    let mut bytes = Vec::new();
    let mut buffer = vec![0; BUFFER_BYTES];
    let budget = InputBudget::default();

    let read_error = loop {
        match body.read(&mut buffer) {
            Ok(0) => break None,
            Ok(length) => {
                budget.spend(length as u64)?;
                bytes.extend_from_slice(buffer.get(..length).unwrap_or_default());
            }
            Err(error) => break Some(error),
        }
    };

    let text = String::from_utf8_lossy(&bytes).into_owned();
    match read_error {
        Some(error) if !is_complete(&text) => Err(CallError::Body(reading_body(error))),
        _ => Ok(text),
    }
}

/// A DNS resolver that stores the resolved address for error messages.
#[derive(Debug)]
struct RecordingResolver {
    inner: DefaultResolver,
    last_address: LastAddress,
    /// A TLS server name, and the original URL whose host is resolved instead.
    renamed: Option<(String, Uri)>,
}

impl Resolver for RecordingResolver {
    fn resolve(
        &self,
        uri: &Uri,
        config: &ureq::config::Config,
        timeout: NextTimeout,
    ) -> Result<ResolvedSocketAddrs, Error> {
        let renamed = self.renamed.as_ref().filter(|(name, _)| uri.host() == Some(name));
        let uri = renamed.map_or(uri, |(_, url)| url);
        let found = self.inner.resolve(uri, config, timeout);
        let first = found.as_ref().ok().and_then(|addresses| addresses.iter().next().copied());
        *self.last_address.lock().unwrap_or_else(PoisonError::into_inner) = first;
        found.map_err(|error| match error {
            Error::Io(_) => Error::HostNotFound,
            other => other,
        })
    }
}
