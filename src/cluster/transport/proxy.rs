//! Selects the proxy for a server from the environment, as Go programs do.
//!
//! See <https://pkg.go.dev/golang.org/x/net/http/httpproxy#Config>.

use core::net::IpAddr;

use http::Uri;
use hyper_util::client::proxy::matcher::Matcher;

/// The values of the variables that select a proxy. A URL may contain a password.
#[derive(Clone, Default)]
pub struct ProxyVariables {
    https: String,
    http: String,
    no_proxy: String,
}

/// The variable with this name does not contain a URL.
#[derive(Debug, thiserror::Error)]
#[error("{0} is not a valid URL of a proxy")]
pub struct InvalidProxy(&'static str);

impl ProxyVariables {
    /// Reads `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`, or else their lower-case forms.
    pub fn read(variable: impl Fn(&str) -> Option<String>) -> Self {
        let value = |name: &str| {
            let value =
                [name, &name.to_lowercase()].into_iter().filter_map(&variable).find(|it| !it.is_empty());
            value.unwrap_or_default()
        };
        Self { https: value("HTTPS_PROXY"), http: value("HTTP_PROXY"), no_proxy: value("NO_PROXY") }
    }

    pub(crate) fn proxy_for(&self, server: &Uri) -> Result<Option<Uri>, InvalidProxy> {
        let is_plain = server.scheme_str() == Some("http");
        let (name, proxy) = if is_plain { ("HTTP_PROXY", &self.http) } else { ("HTTPS_PROXY", &self.https) };
        if proxy.is_empty() || is_loopback(server) || is_excluded(server, &self.no_proxy) {
            return Ok(None);
        }

        let scheme = if proxy.contains("://") { "" } else { "http://" };
        format!("{scheme}{proxy}").parse().map(Some).map_err(|_| InvalidProxy(name))
    }
}

fn is_loopback(server: &Uri) -> bool {
    let host = server.host().unwrap_or_default().trim_matches(['[', ']']);
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

/// hyper-util compares addresses, networks and domains. It knows neither ports nor patterns for subdomains only.
fn is_excluded(server: &Uri, no_proxy: &str) -> bool {
    let host = server.host().unwrap_or_default();
    let port = server.port_u16().unwrap_or(if server.scheme_str() == Some("http") { 80 } else { 443 });

    no_proxy.split(',').map(str::trim).any(|entry| {
        let has_port = |(name, _): &(&str, &str)| !name.contains(':') || name.ends_with(']');
        let (name, only_port) = entry.rsplit_once(':').filter(has_port).unwrap_or((entry, ""));
        let name = name.trim_matches(['[', ']']).trim_start_matches('*');

        let is_parent = name.strip_prefix('.').is_some_and(|domain| domain.eq_ignore_ascii_case(host));
        let is_match =
            Matcher::builder().all("http://proxy").no(name).build_lossy().intercept(server).is_none();
        entry == "*" || is_match && !is_parent && (only_port.is_empty() || only_port.parse() == Ok(port))
    })
}
