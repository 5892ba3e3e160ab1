//! Resolves the cluster and credentials from kubectl's connection flags and the kubeconfig.
//!
//! Precedence follows kubectl: `--kubeconfig`, `KUBECONFIG`, `~/.kube/config`, and finally the in-cluster
//! service account. Individual flags override the kubeconfig. No message produced here contains a secret.

use std::fmt;
use std::io::ErrorKind;
use std::path::PathBuf;
use std::time::Duration;

use kube::client::AuthError;
use kube::config::{AuthInfo, KubeconfigError};
use kube::{Client, Config};

use schedscope_api::Url;
use schedscope_api::shell::ConnectionFlags;
use schedscope_api::url::mask_urls;

use crate::exec_auth::CredentialError;
pub use crate::kubeconfig::files::FileError;
use crate::kubeconfig::files::Files;
use crate::login::Login;
use crate::oidc::OidcUser;
pub use crate::transport::proxy::{InvalidProxy, ProxyVariables};
use crate::{kubeconfig, retry, rotating_client};

/// Ends a request that never gets a response. Twice the default timeout of kube-apiserver.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(120);

/// kubectl's connection flags, and the environment variables that it reads.
#[derive(Clone, Default)]
pub struct Connection {
    /// The kubeconfig's path.
    pub kubeconfig: Option<PathBuf>,
    /// The files in `KUBECONFIG`, or else `~/.kube/config`.
    pub kubeconfig_list: Vec<PathBuf>,
    /// The proxies for a cluster without `proxy-url`.
    pub proxies: ProxyVariables,
    /// The kubeconfig context to use.
    pub context: Option<String>,
    /// The kubeconfig cluster to use.
    pub cluster: Option<String>,
    /// The kubeconfig user to use.
    pub user: Option<String>,
    /// The address of the API server.
    pub server: Option<String>,
    /// A bearer token. A secret.
    pub token: Option<String>,
    /// The user to impersonate.
    pub impersonate: Option<String>,
    /// The groups to impersonate.
    pub impersonate_groups: Vec<String>,
    /// The UID to impersonate.
    pub impersonate_uid: Option<String>,
    /// The user extras to impersonate, as key-value pairs.
    pub impersonate_extra: Vec<(String, String)>,
    /// The path of the client certificate.
    pub client_certificate: Option<PathBuf>,
    /// The path of the client key. The key is a secret.
    pub client_key: Option<PathBuf>,
    /// The user name for basic authentication.
    pub username: Option<String>,
    /// The password. A secret.
    pub password: Option<String>,
    /// The path of the CA certificate that verifies the server.
    pub certificate_authority: Option<PathBuf>,
    /// The name to verify the server's certificate against.
    pub tls_server_name: Option<String>,
    /// Whether to skip verification of the server's certificate.
    pub is_insecure: bool,
    /// The timeout of a single request, except watches. Zero means no timeout.
    pub request_timeout: Option<Duration>,
    /// Whether responses are requested without compression.
    pub is_compression_disabled: bool,
}

impl Connection {
    /// Returns the flags that make kubectl connect in the same way, without the token, the password and the credentials
    /// of the server's URL.
    pub fn kubectl_flags(&self, target: &ConnectionInfo) -> ConnectionFlags {
        let shown = |path: &Option<PathBuf>| path.as_ref().map(|path| path.display().to_string());
        let single = [
            ("--kubeconfig", shown(&self.kubeconfig)),
            // The kubeconfig's current context may change before the user runs the command.
            ("--context", target.is_from_kubeconfig.then(|| target.context.clone())),
            ("--cluster", self.cluster.clone()),
            ("--user", self.user.clone()),
            ("--server", self.server.as_deref().map(|server| Url::from(server).without_credentials())),
            ("--certificate-authority", shown(&self.certificate_authority)),
            ("--tls-server-name", self.tls_server_name.clone()),
            ("--insecure-skip-tls-verify", self.is_insecure.then(|| "true".to_owned())),
            ("--request-timeout", self.request_timeout.map(|timeout| format!("{timeout:?}"))),
            ("--disable-compression", self.is_compression_disabled.then(|| "true".to_owned())),
            ("--client-certificate", shown(&self.client_certificate)),
            ("--client-key", shown(&self.client_key)),
            ("--username", self.username.clone()),
            ("--as", self.impersonate.clone()),
            ("--as-uid", self.impersonate_uid.clone()),
        ];

        let single = single.into_iter().filter_map(|(flag, value)| Some((flag, value?)));
        let groups = self.impersonate_groups.iter().map(|group| ("--as-group", group.clone()));
        let extras =
            self.impersonate_extra.iter().map(|(key, value)| ("--as-user-extra", format!("{key}={value}")));
        ConnectionFlags(single.chain(groups).chain(extras).collect())
    }
}

impl fmt::Debug for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // The token stays out of logs.
        f.debug_struct("Connection")
            .field("kubeconfig", &self.kubeconfig)
            .field("context", &self.context)
            .field("cluster", &self.cluster)
            .field("user", &self.user)
            .field("server", &self.server.as_deref().map(Url::from))
            .field("has_token", &self.token.is_some())
            .field("impersonate", &self.impersonate)
            .field("is_insecure", &self.is_insecure)
            .finish_non_exhaustive()
    }
}

/// An error connecting to a cluster.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    /// A kubeconfig cannot be read.
    #[error(transparent)]
    File(#[from] FileError),
    /// The kubeconfig lacks the requested entry, or the entry is unusable.
    #[error("{location}: {error}")]
    Kubeconfig {
        /// The kubeconfig's location.
        location: String,
        /// The error message.
        error: String,
    },
    /// The server's address cannot be parsed.
    #[error("--server: {0}")]
    InvalidServer(#[from] http::uri::InvalidUri),
    /// The configuration both names a certificate authority and skips verification.
    #[error("specifying a root certificates file with the insecure flag is not allowed: remove one of them")]
    InsecureWithAuthority,
    /// A proxy in the environment cannot be parsed.
    #[error(transparent)]
    InvalidProxy(#[from] InvalidProxy),
    /// No API server is configured.
    #[error(
        "no cluster found: no kubeconfig ({kubeconfig}), and not running in a pod ({in_cluster}); \
         specify one with --kubeconfig or --server"
    )]
    NoCluster {
        /// The error from loading the kubeconfig.
        kubeconfig: String,
        /// The error from loading the in-cluster configuration.
        in_cluster: String,
    },
    /// The server is unreachable or rejected the request.
    #[error("{server}: {error}")]
    Server {
        /// The server's address.
        server: String,
        /// The error message.
        error: String,
    },
    /// The client cannot be created from the configuration.
    #[error("creating the client: {0}")]
    Client(String),
}

/// A description of the connection, for display.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConnectionInfo {
    /// The kubeconfig context, or `in-cluster`.
    pub context: String,
    /// Whether `context` names a kubeconfig context.
    pub is_from_kubeconfig: bool,
    /// The user name, as far as the kubeconfig and flags provide it.
    pub user: String,
    /// The server's address.
    pub server: String,
    /// Whether verification of the server's certificate is skipped.
    pub is_insecure: bool,
}

/// What a [`client`] is created from.
#[derive(Debug)]
pub struct ClientConfig {
    pub(crate) config: Config,
    pub(crate) oidc: Option<OidcUser>,
}

impl From<Config> for ClientConfig {
    fn from(config: Config) -> Self {
        Self { config, oidc: None }
    }
}

/// Resolves the flags and the kubeconfig into a client configuration.
///
/// # Errors
/// Returns an error if the kubeconfig or `--server` is invalid, or if no cluster is configured.
pub fn configure(connection: &Connection) -> Result<(ClientConfig, ConnectionInfo), ConnectError> {
    let paths =
        connection.kubeconfig.clone().map_or_else(|| connection.kubeconfig_list.clone(), |path| vec![path]);
    let is_required = connection.kubeconfig.is_some() || connection.context.is_some();
    let (mut config, mut target) = match Files::read(&paths) {
        // As for kubectl, a default kubeconfig that selects nothing is the same as none.
        Ok(files) if !is_required && connection.cluster.is_none() && files.current_context().is_none() => {
            without_kubeconfig(connection, &KubeconfigError::CurrentContextNotSet)?
        }
        Err(FileError::Read(path, error)) if !is_required && error.kind() == ErrorKind::NotFound => {
            without_kubeconfig(connection, &FileError::Read(path, error))?
        }
        files => kubeconfig::select(&files?, connection)?,
    };

    let oidc = OidcUser::take_from(
        &mut config.auth_info,
        target.user.clone(),
        paths,
        connection.kubectl_flags(&target),
    );
    apply_flags(connection, &mut config, &mut target)?;
    Ok((ClientConfig { config, oidc: oidc.filter(|_| connection.token.is_none()) }, target))
}

fn without_kubeconfig(
    connection: &Connection,
    kubeconfig: &(dyn std::error::Error + 'static),
) -> Result<(Config, ConnectionInfo), ConnectError> {
    let target = |context: &str, user: &str| ConnectionInfo {
        context: context.to_owned(),
        is_from_kubeconfig: false,
        user: user.to_owned(),
        server: String::new(),
        is_insecure: false,
    };

    match Config::incluster() {
        Ok(config) => Ok((config, target("in-cluster", "the pod's service account"))),
        Err(in_cluster) => match &connection.server {
            Some(server) => Ok((Config::new(parse_server(server)?), target("--server", ""))),
            None => Err(ConnectError::NoCluster {
                kubeconfig: describe_error(kubeconfig),
                in_cluster: describe_error(&in_cluster),
            }),
        },
    }
}

fn apply_flags(
    connection: &Connection,
    config: &mut Config,
    target: &mut ConnectionInfo,
) -> Result<(), ConnectError> {
    if let Some(server) = &connection.server {
        config.cluster_url = parse_server(server)?;
    }

    apply_credential_flags(connection, &mut config.auth_info, target);
    apply_impersonation_flags(connection, &mut config.auth_info, target);

    // As in kubectl, either flag replaces both settings of the kubeconfig.
    if connection.certificate_authority.is_some() || connection.is_insecure {
        config.root_cert = None;
        config.root_cert_file.clone_from(&connection.certificate_authority);
        config.accept_invalid_certs = connection.is_insecure;
    }
    if config.accept_invalid_certs && (config.root_cert.is_some() || config.root_cert_file.is_some()) {
        return Err(ConnectError::InsecureWithAuthority);
    }

    // The name in the kubeconfig belongs to its own server.
    if connection.tls_server_name.is_some() || connection.server.is_some() {
        config.tls_server_name.clone_from(&connection.tls_server_name);
    }
    if config.proxy_url.is_none() {
        config.proxy_url = connection.proxies.proxy_for(&config.cluster_url)?;
    }

    config.disable_compression |= connection.is_compression_disabled;
    config.read_timeout =
        Some(connection.request_timeout.unwrap_or(REQUEST_TIMEOUT)).filter(|it| !it.is_zero());

    target.server = display_url(&config.cluster_url);
    // The client does not send credentials from the URL, but its libraries would log them.
    config.cluster_url = parse_server(&target.server)?;
    target.is_insecure = config.accept_invalid_certs;
    Ok(())
}

fn apply_credential_flags(connection: &Connection, auth: &mut AuthInfo, target: &mut ConnectionInfo) {
    if let Some(token) = &connection.token {
        auth.token = Some(token.clone().into());
        auth.token_file = None;
        auth.exec = None;
        auth.client_certificate = None;
        auth.client_certificate_data = None;
        "--token".clone_into(&mut target.user);
    }

    if let Some(name) = &connection.username {
        auth.username = Some(name.clone());
        target.user.clone_from(name);
    }
    if let Some(password) = &connection.password {
        auth.password = Some(password.clone().into());
    }

    if let Some(path) = &connection.client_certificate {
        auth.client_certificate = Some(path.to_string_lossy().into_owned());
        auth.client_certificate_data = None;
        "--client-certificate".clone_into(&mut target.user);
    }
    if let Some(path) = &connection.client_key {
        auth.client_key = Some(path.to_string_lossy().into_owned());
        auth.client_key_data = None;
    }
}

fn apply_impersonation_flags(connection: &Connection, auth: &mut AuthInfo, target: &mut ConnectionInfo) {
    if let Some(uid) = &connection.impersonate_uid {
        auth.impersonate_uid = Some(uid.clone());
    }
    for (key, value) in &connection.impersonate_extra {
        let extra = auth.impersonate_user_extra.get_or_insert_default();
        extra.entry(key.clone()).or_default().push(value.clone());
    }
    if let Some(user) = &connection.impersonate {
        auth.impersonate = Some(user.clone());
        target.user.clone_from(user);
    }
    if !connection.impersonate_groups.is_empty() {
        auth.impersonate_groups = Some(connection.impersonate_groups.clone());
    }
}

/// Checks that the server is reachable and accepts the credentials.
///
/// # Errors
/// Returns an error with an actionable message if the check fails.
pub async fn check_connection(client: &Client, target: &ConnectionInfo) -> Result<(), ConnectError> {
    let error = match client.apiserver_version().await {
        Ok(_) => return Ok(()),
        // A user who may not read the version may still be allowed to list and watch.
        Err(kube::Error::Api(status)) if status.code == 403 => return Ok(()),
        Err(kube::Error::Api(status)) => status.message,
        Err(error) => describe_error(&error),
    };
    Err(ConnectError::Server { server: target.server.clone(), error })
}

/// Returns the host name, which distinguishes scheduler instances.
pub fn host_name() -> String {
    let name = gethostname::gethostname().to_string_lossy().into_owned();
    if name.is_empty() { "unknown".to_owned() } else { name }
}

/// Creates a client that keeps working when credentials rotate. An interactive credential plugin may use the
/// terminal until the console takes it over.
///
/// # Errors
/// Returns an error if the credentials are missing or unusable.
pub async fn client(config: ClientConfig, login: &Login) -> Result<Client, ConnectError> {
    let client = rotating_client::client(config, login).await;
    client.map(retry::retrying).map_err(|error| ConnectError::Client(describe_error(&*error)))
}

pub(crate) fn parse_server(text: &str) -> Result<http::Uri, http::uri::InvalidUri> {
    let text = if text.contains("://") { text.to_owned() } else { format!("https://{text}") };
    text.parse()
}

fn display_url(uri: &http::Uri) -> String {
    Url::from(uri.to_string()).without_credentials()
}

/// Formats an error with its chain of causes. Never includes credential plugin output or kubeconfig contents,
/// which may be secret.
pub fn describe_error(error: &(dyn std::error::Error + 'static)) -> String {
    let chain = || std::iter::successors(Some(error), |&error| error.source());
    if let Some(text) = chain().find_map(redacted_message) {
        return text;
    }

    // kube appends the whole Status in debug format.
    if let Some(kube::Error::Api(status)) = error.downcast_ref()
        && !status.message.is_empty()
    {
        return mask_urls(&status.message).into_owned();
    }

    let mut text = error.to_string();
    for cause in chain().skip(1).map(ToString::to_string) {
        if !text.contains(&cause) {
            text = format!("{text}: {cause}");
        }
    }

    // Libraries and the API server quote URLs.
    mask_urls(&text).into_owned()
}

/// Returns the message of an unsuccessful response. A proxy may respond without a `Status`.
pub(crate) fn status_message(status: http::StatusCode, body: &[u8]) -> String {
    let document = serde_json::from_slice::<serde_json::Value>(body).unwrap_or_default();
    match document["message"].as_str().unwrap_or(String::from_utf8_lossy(body).trim()) {
        "" => status.to_string(),
        message => mask_urls(message).into_owned(),
    }
}

/// Returns a replacement message for errors whose own message may contain secrets.
fn redacted_message(error: &(dyn std::error::Error + 'static)) -> Option<String> {
    const PLUGIN: &str = "the credential plugin of the kubeconfig";
    match error.downcast_ref() {
        Some(AuthError::AuthExecRun { out, .. }) => Some(format!("{PLUGIN} has failed ({})", out.status)),
        Some(AuthError::AuthExecParse(error)) => {
            let position = error.location().map(|at| format!(": line {}, column {}", at.line(), at.column()));
            Some(format!("cannot parse the output of {PLUGIN}{}", position.unwrap_or_default()))
        }
        Some(AuthError::AuthExec(_)) => Some(format!("{PLUGIN} has failed")),
        _ => error.downcast_ref::<CredentialError>().map(ToString::to_string),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn address_is_displayed_without_password() {
        let display = |text: &str| text.parse().map(|uri| display_url(&uri)).unwrap_or_default();
        assert_eq!(display("https://ann:secret@api.example:6443/base"), "https://api.example:6443/base");
        assert_eq!(display("https://api.example:6443"), "https://api.example:6443/");
    }

    #[test]
    fn certificate_authority_flag_overrides_an_insecure_kubeconfig() {
        let is_insecure = |certificate_authority: Option<&str>| {
            let connection = Connection {
                certificate_authority: certificate_authority.map(PathBuf::from),
                ..Connection::default()
            };
            let mut config = Config::new(parse_server("https://api.example:6443").ok()?);
            config.accept_invalid_certs = true;
            apply_flags(&connection, &mut config, &mut ConnectionInfo::default()).ok()?;
            Some(config.accept_invalid_certs)
        };
        assert_eq!((is_insecure(None), is_insecure(Some("ca.crt"))), (Some(true), Some(false)));
    }

    #[test]
    fn credential_plugin_output_is_omitted_from_errors() {
        use std::os::unix::process::ExitStatusExt as _;
        let out = std::process::Output {
            status: std::process::ExitStatus::from_raw(256),
            stdout: b"secret-out".to_vec(),
            stderr: b"secret-err".to_vec(),
        };
        let auth = AuthError::AuthExecRun { cmd: "plugin --password=secret".to_owned(), out: Box::new(out) };
        let text = describe_error(&kube::Error::Auth(auth));
        assert!(text.starts_with("the credential plugin") && !text.contains("secret"), "{text}");
    }
}
