//! Client CA and request-header (front proxy) authentication.
//!
//! Follows `DelegatingAuthenticationOptions` in `k8s.io/apiserver`: each CA is read from a file, or else from
//! the watched ConfigMap `kube-system/extension-apiserver-authentication`. The last valid configuration stays
//! in effect if its source is deleted or becomes invalid.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use futures::StreamExt as _;
use http::HeaderMap;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::runtime::watcher::Event;
use kube::runtime::{WatchStreamExt as _, watcher};
use kube::{Api, Client};
use percent_encoding::percent_decode_str;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::danger::ClientCertVerifier;
use x509_parser::prelude::{FromDer as _, X509Certificate};

use schedscope_api::shell::{ConnectionFlags, ShellCommand};
use schedscope_cluster::connect::describe_error;
use schedscope_cluster::metrics::registry::Registry;
use schedscope_cluster::metrics::work_queue::WorkQueue;
use schedscope_cluster::reload::watch_files;
use schedscope_https::certs::{PemError, client_verifier};
/// Name of the ConfigMap that the API server maintains.
const CONFIG_MAP: &str = "extension-apiserver-authentication";
/// Interval at which the ConfigMap is reprocessed even if it has not changed.
const RESYNC_INTERVAL: Duration = Duration::from_secs(60);

/// The request-header configuration for front proxies.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProxyHeaders {
    /// Allowed common names of a proxy's certificate. Empty allows any.
    pub allowed_names: Vec<String>,
    /// Headers with the username. The first one with a value is used.
    pub user: Vec<String>,
    /// Headers with the user's UID. The first one with a value is used.
    pub uid: Vec<String>,
    /// Headers with groups. All values are used.
    pub group: Vec<String>,
    /// Prefixes of the headers with user extras.
    pub extra_prefix: Vec<String>,
}

/// The sources of the certificate authorities.
#[derive(Clone, Debug)]
pub struct AuthorityOptions {
    /// `--client-ca-file`.
    pub client_ca: Option<PathBuf>,
    /// `--requestheader-client-ca-file` and the related header flags.
    pub proxy_ca: Option<(PathBuf, ProxyHeaders)>,
    /// Whether to look up missing configuration in the cluster.
    pub lookup_in_cluster: bool,
}

/// An error in loading a certificate authority.
#[derive(Debug, thiserror::Error)]
pub enum AuthorityError {
    /// The file of a command-line flag is unusable.
    #[error("{0}: {1}")]
    Flag(&'static str, Box<Self>),
    /// A file cannot be read.
    #[error("{path}: {1}", path = .0.display())]
    Read(PathBuf, std::io::Error),
    /// A file contains no valid CA certificate.
    #[error("{path}: {1}", path = .0.display())]
    InvalidFile(PathBuf, PemError),
    /// A bundle in the ConfigMap contains no valid CA certificate.
    #[error(transparent)]
    InvalidBundle(#[from] PemError),
    /// The ConfigMap has no bundle under this key.
    #[error("missing content for CA bundle {0:?}")]
    MissingBundle(&'static str),
    /// The ConfigMap's value for this key is not a JSON list.
    #[error("{0}: {1}")]
    InvalidList(&'static str, serde_json::Error),
    /// The ConfigMap cannot be read.
    #[error("unable to load configmap/{CONFIG_MAP} in kube-system: {0}")]
    Lookup(String),
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct User {
    pub name: String,
    pub uid: String,
    pub groups: Vec<String>,
    pub extra: BTreeMap<String, Vec<String>>,
}

impl User {
    /// Returns the user of a verified certificate: its common name, with its organizations as groups.
    fn from_certificate(cert: &CertificateDer<'_>) -> Option<Self> {
        let (_, cert) = X509Certificate::from_der(cert).ok()?;
        let name = cert.subject().iter_common_name().next()?.as_str().ok()?.to_owned();
        let groups = cert.subject().iter_organization();
        let groups = groups.filter_map(|group| Some(group.as_str().ok()?.to_owned())).collect();
        Some(Self { name, groups, ..Self::default() })
    }

    pub fn anonymous() -> Self {
        let groups = vec!["system:unauthenticated".to_owned()];
        Self { name: "system:anonymous".to_owned(), groups, ..Self::default() }
    }

    pub fn authenticated(mut self) -> Self {
        let group = "system:authenticated".to_owned();
        if !self.groups.contains(&group) {
            self.groups.push(group);
        }
        self
    }
}

/// A loaded CA bundle, with the settings that were loaded with it.
struct Bundle<T> {
    pem: Vec<u8>,
    settings: T,
    verifier: Arc<dyn ClientCertVerifier>,
}

struct CurrentBundle<T>(RwLock<Option<Arc<Bundle<T>>>>);

impl<T: PartialEq> CurrentBundle<T> {
    fn get(&self) -> Option<Arc<Bundle<T>>> {
        self.0.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Replaces the bundle. Returns whether it changed.
    fn set(&self, pem: Vec<u8>, settings: T) -> Result<bool, PemError> {
        if self.get().is_some_and(|current| current.pem == pem && current.settings == settings) {
            return Ok(false);
        }
        let bundle = Bundle { verifier: client_verifier(&pem)?, pem, settings };
        *self.0.write().unwrap_or_else(PoisonError::into_inner) = Some(Arc::new(bundle));
        Ok(true)
    }

    /// Replaces the bundle with the content of a file. Returns whether it changed.
    fn load(&self, path: &Path, settings: T) -> Result<bool, AuthorityError> {
        let pem =
            schedscope_files::read(path).map_err(|error| AuthorityError::Read(path.to_owned(), error))?;
        self.set(pem, settings).map_err(|error| AuthorityError::InvalidFile(path.to_owned(), error))
    }
}

/// The client and front proxy certificate authorities.
pub struct Authorities {
    options: AuthorityOptions,
    clients: CurrentBundle<()>,
    proxies: CurrentBundle<ProxyHeaders>,
}

impl std::fmt::Debug for Authorities {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Authorities")
    }
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum AuthResult {
    /// The request is authenticated as this user.
    Authenticated(User),
    /// The authenticator does not apply, or found no identity.
    NoOpinion,
    /// The certificate was rejected.
    Rejected,
}

impl Authorities {
    /// Loads the CA files. Authorities from the cluster are loaded later.
    ///
    /// # Errors
    /// Returns an error if a file cannot be read or contains no CA certificate.
    pub fn new(options: AuthorityOptions) -> Result<Self, AuthorityError> {
        let clients = CurrentBundle(RwLock::default());
        let proxies = CurrentBundle(RwLock::default());
        let in_flag = |flag| move |error| AuthorityError::Flag(flag, Box::new(error));
        if let Some(path) = &options.client_ca {
            clients.load(path, ()).map_err(in_flag("--client-ca-file"))?;
        }
        if let Some((path, headers)) = &options.proxy_ca {
            proxies.load(path, headers.clone()).map_err(in_flag("--requestheader-client-ca-file"))?;
        }
        Ok(Self { options, clients, proxies })
    }

    pub(super) fn authenticate_client(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
    ) -> AuthResult {
        let Some(clients) = self.clients.get() else { return AuthResult::NoOpinion };
        if clients.verifier.verify_client_cert(leaf, intermediates, UnixTime::now()).is_err() {
            return AuthResult::Rejected;
        }
        let user = User::from_certificate(leaf).filter(|user| !user.name.is_empty());
        user.map_or(AuthResult::NoOpinion, AuthResult::Authenticated)
    }

    /// Authenticates a request from a front proxy by its certificate and headers.
    pub(super) fn authenticate_proxy(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        headers: &HeaderMap,
    ) -> AuthResult {
        let Some(proxies) = self.proxies.get() else { return AuthResult::NoOpinion };
        if proxies.verifier.verify_client_cert(leaf, intermediates, UnixTime::now()).is_err() {
            return AuthResult::Rejected;
        }

        let allowed = &proxies.settings.allowed_names;
        if !allowed.is_empty()
            && !User::from_certificate(leaf).is_some_and(|proxy| allowed.contains(&proxy.name))
        {
            return AuthResult::Rejected;
        }

        user_from_headers(&proxies.settings, headers).map_or(AuthResult::NoOpinion, AuthResult::Authenticated)
    }

    const fn needs_config_map(&self) -> bool {
        let options = &self.options;
        options.lookup_in_cluster && (options.client_ca.is_none() || options.proxy_ca.is_none())
    }

    /// Checks that the configuration in the cluster can be read, if any is looked up there.
    ///
    /// # Errors
    /// Returns an error if the request fails. A ConfigMap that does not exist is not an error.
    pub async fn check_lookup(&self, client: &Client) -> Result<(), AuthorityError> {
        if self.needs_config_map() {
            let maps: Api<ConfigMap> = Api::namespaced(client.clone(), "kube-system");
            maps.get_opt(CONFIG_MAP).await.map_err(|error| AuthorityError::Lookup(describe_error(&error)))?;
        }
        Ok(())
    }

    /// Keeps the authorities up to date until the future is dropped.
    pub async fn run(self: &Arc<Self>, client: Option<Client>, registry: &Arc<Registry>) {
        let options = &self.options;
        let client_ca = async {
            let Some(path) = &options.client_ca else { return };
            let queue = WorkQueue::new(registry, "DynamicCABundle-client-ca-bundle");
            watch_files("client-ca-bundle", vec![path.clone()], queue, || self.clients.load(path, ())).await;
        };
        let proxy_ca = async {
            let Some((path, headers)) = &options.proxy_ca else { return };
            let queue = WorkQueue::new(registry, "DynamicCABundle-request-header");
            watch_files("request-header", vec![path.clone()], queue, || {
                self.proxies.load(path, headers.clone())
            })
            .await;
        };
        let needs_config_map = self.needs_config_map();
        let cluster = async {
            if !needs_config_map {
                return;
            }
            match client {
                Some(client) => self.watch_config_map(client, registry).await,
                None => tracing::warn!(
                    "No authentication-kubeconfig provided in order to lookup {CONFIG_MAP} in kube-system, so its client CA configuration is not used"
                ),
            }
        };

        tokio::join!(client_ca, proxy_ca, cluster);
    }

    async fn watch_config_map(&self, client: Client, registry: &Arc<Registry>) {
        let bundles = WorkQueue::new(registry, "DynamicConfigMapCABundle-client-ca");
        let headers = WorkQueue::new(registry, "RequestHeaderAuthRequestController");

        let maps: Api<ConfigMap> = Api::namespaced(client, "kube-system");
        let config = watcher::Config::default().fields(&format!("metadata.name={CONFIG_MAP}"));
        let mut events = std::pin::pin!(watcher::watcher(maps, config).default_backoff());
        let mut resync = tokio::time::interval(RESYNC_INTERVAL);
        resync.reset();

        let mut config_map: Option<ConfigMap> = None;
        let mut logged_errors: Vec<String> = Vec::new();
        loop {
            let event = tokio::select! {
                event = events.next() => match event {
                    Some(event) => event,
                    None => return,
                },
                _ = resync.tick() => Ok(Event::InitDone),
            };

            match event {
                Ok(Event::Init) => {
                    config_map = None;
                    continue;
                }
                Ok(Event::InitApply(map)) => {
                    config_map = Some(map);
                    continue;
                }
                Ok(Event::Apply(map)) => config_map = Some(map),
                Ok(Event::Delete(_)) => config_map = None,
                Ok(Event::InitDone) => {}
                Err(error) => {
                    let error = describe_error(&error);
                    if logged_errors != [error.as_str()] {
                        let fix = role_binding_command();
                        tracing::warn!(
                            err = error,
                            "Unable to get configmap/{CONFIG_MAP} in kube-system. Usually fixed by '{fix}'"
                        );
                        logged_errors = vec![error];
                    }
                    continue;
                }
            }

            let data = config_map.as_ref().and_then(|map| map.data.as_ref());
            let mut errors = Vec::new();
            for result in self.load_config_map(data, &bundles, &headers) {
                match result {
                    Ok(false) => {}
                    Ok(true) => tracing::info!(v = 2, "Loaded new CA bundles from {CONFIG_MAP}"),
                    Err(error) => errors.push(error.to_string()),
                }
            }

            for error in errors.iter().filter(|error| !logged_errors.contains(error)) {
                tracing::warn!(err = error, "Some client certificates are not accepted");
            }
            logged_errors = errors;
        }
    }

    /// Loads from the ConfigMap the configuration that no file provides.
    fn load_config_map(
        &self,
        data: Option<&BTreeMap<String, String>>,
        bundles: &WorkQueue,
        headers: &WorkQueue,
    ) -> Vec<Result<bool, AuthorityError>> {
        let get = |key: &str| data.and_then(|data| data.get(key)).filter(|text| !text.is_empty());
        let pem =
            |key| get(key).map(|text| text.clone().into_bytes()).ok_or(AuthorityError::MissingBundle(key));
        let list = |key| match get(key) {
            None => Ok(Vec::new()),
            Some(text) => serde_json::from_str(text).map_err(|error| AuthorityError::InvalidList(key, error)),
        };

        let mut results = Vec::new();
        if self.options.client_ca.is_none() {
            results.push(bundles.run(|| Ok(self.clients.set(pem("client-ca-file")?, ())?)));
        }
        if self.options.proxy_ca.is_none() {
            let headers = headers.run(|| {
                Ok(ProxyHeaders {
                    allowed_names: list("requestheader-allowed-names")?,
                    user: list("requestheader-username-headers")?,
                    uid: list("requestheader-uid-headers")?,
                    group: list("requestheader-group-headers")?,
                    extra_prefix: list("requestheader-extra-headers-prefix")?,
                })
            });
            results.push(headers.and_then(|headers| {
                bundles.run(|| Ok(self.proxies.set(pem("requestheader-client-ca-file")?, headers)?))
            }));
        }

        results
    }
}

/// Returns the user that a front proxy asserts in the request headers.
fn user_from_headers(names: &ProxyHeaders, headers: &HeaderMap) -> Option<User> {
    let values = |name: &str| {
        let values = headers.get_all(name).into_iter();
        values.filter_map(|value| value.to_str().ok()).filter(|value| !value.is_empty())
    };
    let first = |names: &[String]| {
        // As in Go, only the first value of a header is used.
        names.iter().find_map(|name| {
            let value = headers.get(name.as_str())?.to_str().ok()?;
            (!value.is_empty()).then(|| value.to_owned())
        })
    };

    let name = first(&names.user)?;
    let groups = names.group.iter().flat_map(|name| values(name)).map(ToOwned::to_owned).collect();

    let mut extra: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for prefix in names.extra_prefix.iter().map(|prefix| prefix.to_ascii_lowercase()) {
        for header in headers.keys() {
            let Some(key) = header.as_str().strip_prefix(&prefix) else { continue };
            let values = headers.get_all(header).into_iter().filter_map(|value| value.to_str().ok());
            extra.entry(unescaped(key)).or_default().extend(values.map(ToOwned::to_owned));
        }
    }

    Some(User { name, uid: first(&names.uid).unwrap_or_default(), groups, extra })
}

/// The command that grants read access to the ConfigMap, with placeholders for the names.
fn role_binding_command() -> String {
    ShellCommand::kubectl("create")
        .object("rolebinding", "ROLEBINDING_NAME")
        .namespace("kube-system")
        .flag("--role", "extension-apiserver-authentication-reader")
        .flag("--serviceaccount", "YOUR_NS:YOUR_SA")
        .line(&ConnectionFlags::default())
        .unwrap_or_else(|error| error.to_string())
}

/// Percent-decodes the key of a user extra. A key that is not validly encoded is returned unchanged.
fn unescaped(key: &str) -> String {
    let starts_with_hex_pair = |rest: &str| rest.bytes().take(2).filter(u8::is_ascii_hexdigit).count() == 2;
    match percent_decode_str(key).decode_utf8() {
        Ok(decoded) if key.split('%').skip(1).all(starts_with_hex_pair) => decoded.into_owned(),
        _ => key.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use http::{HeaderName, HeaderValue};

    fn names() -> ProxyHeaders {
        let list = |text: &str| vec![text.to_owned()];
        ProxyHeaders {
            allowed_names: Vec::new(),
            user: vec!["X-Remote-User".to_owned(), "X-User".to_owned()],
            uid: list("X-Remote-Uid"),
            group: list("X-Remote-Group"),
            extra_prefix: list("X-Remote-Extra-"),
        }
    }

    fn asserted(headers: &[(&str, &str)]) -> Option<User> {
        let mut map = HeaderMap::new();
        for (name, value) in headers {
            map.append(name.parse::<HeaderName>().unwrap(), HeaderValue::from_str(value).unwrap());
        }
        user_from_headers(&names(), &map)
    }

    // The rules of "Authenticating Proxy" in the Kubernetes documentation.
    #[test]
    fn reads_user_groups_and_extras_from_front_proxy_headers() {
        assert_eq!(asserted(&[("x-remote-group", "g")]), None);
        let user = asserted(&[
            ("x-user", "second"),
            ("x-remote-group", "a"),
            ("x-remote-group", "b"),
            ("x-remote-extra-acme.com%2Fproject", "p"),
            ("x-remote-extra-100%", "q"),
            ("x-remote-uid", "u"),
        ]);
        let extra = [("100%", "q"), ("acme.com/project", "p")];
        let extra = extra.map(|(key, value)| (key.to_owned(), vec![value.to_owned()])).into();
        let groups = vec!["a".to_owned(), "b".to_owned()];
        assert_eq!(user, Some(User { name: "second".to_owned(), uid: "u".to_owned(), groups, extra }));
    }
}
