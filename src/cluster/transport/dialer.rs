//! Opens a byte stream to the API server: TCP, then the proxy's tunnel if there is one, then TLS.

use std::sync::Arc;
use std::time::Duration;

use http::{HeaderValue, Uri};
use hyper::rt::{Read, Write};
use hyper_rustls::{DefaultServerNameResolver, FixedServerNameResolver, HttpsConnector, ResolveServerName};
use hyper_util::client::legacy::connect::proxy::{SocksV5, Tunnel};
use hyper_util::client::legacy::connect::{Connection, HttpConnector};
use kube::Config;
use percent_encoding::percent_decode_str;
use rustls::ClientConfig;
use tower::util::BoxCloneSyncService;
use tower::{BoxError, Service, ServiceExt as _};

/// Idle time after which TCP keep-alive probes start, and their interval. They detect a dead HTTP/1.1 connection.
const TCP_KEEP_ALIVE: Duration = Duration::from_secs(15);
/// Number of unanswered probes after which the connection is closed.
const TCP_KEEP_ALIVE_PROBES: u32 = 3;
const SOCKS_PORT: u16 = 1080;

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

        let tls = super::tls::client_config(config)?;
        let Some(url) = &config.proxy_url else { return Self::over(tcp, tls, config) };
        let (proxy, authorization) = crate::userinfo::split(url)?;
        match proxy.scheme_str() {
            // With either scheme, Go leaves it to the proxy to resolve the server's name.
            Some("socks5" | "socks5h") => Self::over(socks(url, tcp)?, tls, config),
            Some("http") => Self::over(tunnel(proxy, authorization, tcp), tls, config),
            Some("https") => {
                let to_proxy = HttpsConnector::new(tcp, tls.clone(), true, server_name(config)?);
                Self::over(tunnel(proxy, authorization, to_proxy), tls, config)
            }
            _ => Err(kube::Error::ProxyProtocolUnsupported { proxy_url: Box::new(proxy) }.into()),
        }
    }

    /// Creates a dialer that adds TLS to the streams of `inner`, unless the server's scheme is `http`.
    fn over<C>(inner: C, mut tls: ClientConfig, config: &Config) -> Result<Self, BoxError>
    where
        C: Service<Uri> + Clone + Send + Sync + 'static,
        C::Response: Stream + 'static,
        C::Future: Send + 'static,
        C::Error: Into<BoxError>,
    {
        tls.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        let connector = HttpsConnector::new(inner, tls, false, server_name(config)?)
            .map_response(|stream| Box::new(stream) as Box<dyn Stream>);
        Ok(Self { server: config.cluster_url.clone(), connector: BoxCloneSyncService::new(connector) })
    }

    pub async fn dial(&self) -> Result<Box<dyn Stream>, BoxError> {
        self.connector.clone().oneshot(self.server.clone()).await
    }
}

fn server_name(config: &Config) -> Result<Arc<dyn ResolveServerName + Send + Sync>, BoxError> {
    Ok(match &config.tls_server_name {
        Some(name) => Arc::new(FixedServerNameResolver::new(name.clone().try_into()?)),
        None => Arc::new(DefaultServerNameResolver::default()),
    })
}

fn socks<C>(url: &Uri, connector: C) -> Result<SocksV5<C>, BoxError> {
    let address =
        format!("socks5://{}:{}", url.host().unwrap_or_default(), url.port_u16().unwrap_or(SOCKS_PORT));
    let socks = SocksV5::new(address.parse()?, connector);

    let Some((userinfo, _)) = url.authority().and_then(|it| it.as_str().rsplit_once('@')) else {
        return Ok(socks);
    };
    let (user, password) = userinfo.split_once(':').unwrap_or((userinfo, ""));
    let decode = |text| percent_decode_str(text).decode_utf8_lossy().into_owned();
    Ok(socks.with_auth(decode(user), decode(password)))
}

fn tunnel<C>(proxy: Uri, authorization: Option<HeaderValue>, connector: C) -> Tunnel<C> {
    let tunnel = Tunnel::new(proxy, connector);
    match authorization {
        Some(header) => tunnel.with_auth(header),
        None => tunnel,
    }
}
