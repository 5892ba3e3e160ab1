//! Opens a byte stream to the API server: TCP, then the proxy's tunnel if there is one, then TLS.

use std::sync::Arc;
use std::time::Duration;

use http::{HeaderValue, Uri};
use hyper::rt::{Read, Write};
use hyper_rustls::{DefaultServerNameResolver, FixedServerNameResolver, HttpsConnector, ResolveServerName};
use hyper_util::client::legacy::connect::proxy::{SocksV5, Tunnel};
use hyper_util::client::legacy::connect::{Connection, HttpConnector};
use kube::Config;
use kube::client::ConfigExt as _;
use tower::util::BoxCloneSyncService;
use tower::{BoxError, Service, ServiceExt as _};

/// Idle time after which TCP keep-alive probes start, and their interval. They detect a dead HTTP/1.1 connection.
const TCP_KEEP_ALIVE: Duration = Duration::from_secs(15);
/// Number of unanswered probes after which the connection is closed.
const TCP_KEEP_ALIVE_PROBES: u32 = 3;

/// A byte stream that reports its negotiated protocol.
pub(super) trait Stream: Read + Write + Connection + Send + Unpin {}

impl<T: Read + Write + Connection + Send + Unpin> Stream for T {}

pub(super) struct Dialer {
    server: Uri,
    connector: BoxCloneSyncService<Uri, Box<dyn Stream>, BoxError>,
}

impl Dialer {
    pub fn new(config: &Config) -> Result<Self, BoxError> {
        let mut tcp = HttpConnector::new();
        tcp.enforce_http(false);
        tcp.set_nodelay(true);
        tcp.set_keepalive(Some(TCP_KEEP_ALIVE));
        tcp.set_keepalive_interval(Some(TCP_KEEP_ALIVE));
        tcp.set_keepalive_retries(Some(TCP_KEEP_ALIVE_PROBES));

        let Some(proxy) = &config.proxy_url else { return Self::over(tcp, config) };
        let (proxy, authorization) = crate::userinfo::split(proxy)?;
        match proxy.scheme_str() {
            Some("socks5") => Self::over(SocksV5::new(proxy, tcp), config),
            Some("http") => Self::over(tunnel(proxy, authorization, tcp), config),
            Some("https") => {
                let tls = config.rustls_https_connector_with_connector(tcp)?;
                Self::over(tunnel(proxy, authorization, tls), config)
            }
            _ => Err(kube::Error::ProxyProtocolUnsupported { proxy_url: Box::new(proxy) }.into()),
        }
    }

    /// Creates a dialer that adds TLS to the streams of `inner`, unless the server's scheme is `http`.
    fn over<C>(inner: C, config: &Config) -> Result<Self, BoxError>
    where
        C: Service<Uri> + Clone + Send + Sync + 'static,
        C::Response: Stream + 'static,
        C::Future: Send + 'static,
        C::Error: Into<BoxError>,
    {
        let mut tls = config.rustls_client_config()?;
        tls.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        let server_name: Arc<dyn ResolveServerName + Send + Sync> = match &config.tls_server_name {
            Some(name) => Arc::new(FixedServerNameResolver::new(name.clone().try_into()?)),
            None => Arc::new(DefaultServerNameResolver::default()),
        };
        let connector = HttpsConnector::new(inner, tls, false, server_name)
            .map_response(|stream| Box::new(stream) as Box<dyn Stream>);
        Ok(Self { server: config.cluster_url.clone(), connector: BoxCloneSyncService::new(connector) })
    }

    pub async fn dial(&self) -> Result<Box<dyn Stream>, BoxError> {
        self.connector.clone().oneshot(self.server.clone()).await
    }
}

fn tunnel<C>(proxy: Uri, authorization: Option<HeaderValue>, connector: C) -> Tunnel<C> {
    let tunnel = Tunnel::new(proxy, connector);
    match authorization {
        Some(header) => tunnel.with_auth(header),
        None => tunnel,
    }
}
