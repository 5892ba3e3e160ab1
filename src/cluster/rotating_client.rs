//! An API client that supports credential rotation.
//!
//! kube's client reads client certificate files only once, and runs credential plugins itself, on a terminal
//! that the console may own by then. This wrapper sends each request through an inner kube client, which is
//! recreated when the files change (`client-go/transport/cert_rotation.go`) or the plugin returns a new
//! certificate, and adds the plugin's token (`client-go/plugin/pkg/client/auth/exec`). Requests in flight
//! complete on their original connection. It also reads token files, because kube
//! does not remove their line break.

#![expect(clippy::disallowed_methods, reason = "credentials expire by the wall clock")]

use std::io;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::header::AUTHORIZATION;
use http::{HeaderValue, Request, Response, StatusCode};
use jiff::Timestamp;
use kube::client::{Body, ClientBuilder};
use kube::config::AuthInfo;
use kube::{Client, Config};
use secrecy::{ExposeSecret, SecretString};
use tokio::sync::Mutex;
use tower::{BoxError, Service};

use crate::connect::{ClientConfig, describe_error};
use crate::exec_auth::{Credential, CredentialError, CredentialPlugin};
use crate::login::Login;
use crate::reload::fingerprint;
use crate::transport;

/// Minimum interval between checks of the certificate and token files. Checks are triggered by requests.
const POLL_INTERVAL: Duration = Duration::from_secs(10);

/// Creates a client.
///
/// # Errors
/// Returns an error if the credential files cannot be read or the plugin returns no credential.
pub async fn client(
    ClientConfig { mut config, oidc }: ClientConfig,
    login: &Login,
) -> Result<Client, BoxError> {
    let auth = &mut config.auth_info;
    if let Some(token) = &mut auth.token {
        *token = token.expose_secret().trim().into();
        // kube panics at such a token.
        HeaderValue::from_str(token.expose_secret()).map_err(|_| "the token contains a control character")?;
    }

    let files: Vec<PathBuf> =
        [&auth.client_certificate, &auth.client_key].into_iter().flatten().map(PathBuf::from).collect();

    // Credentials in the kubeconfig itself take precedence over a plugin.
    let exec = auth.exec.take();
    let plugin = oidc.map(CredentialPlugin::from).or(exec.filter(|_| !has_credential(auth)).map(Into::into));
    let token_file = auth.token_file.take().map(PathBuf::from);
    if files.is_empty() && plugin.is_none() && token_file.is_none() {
        return transport::client(&config);
    }

    // A token in the kubeconfig itself stands in while the file is missing.
    let file_token = match (&token_file, auth.token.take_if(|_| token_file.is_some())) {
        (Some(path), Some(inline)) => Some(read_token(path).unwrap_or(inline)),
        (Some(path), None) => Some(read_token(path)?),
        (None, _) => None,
    };

    let login = plugin.map(|plugin| {
        login.set_plugin(plugin);
        login.clone()
    });
    let namespace = config.default_namespace.clone();
    let fingerprint = fingerprint(&files);
    let credential = match &login {
        Some(login) => renew(login).await?,
        None => None,
    };
    let client = build_client(&config, credential.as_deref())?;

    let state = State { client, fingerprint, checked_at: Instant::now(), credential, file_token };
    let shared = Shared { config, files, token_file, login, state: Mutex::new(state) };
    Ok(ClientBuilder::new(RotatingService(Arc::new(shared)), namespace).build())
}

/// Returns whether the kubeconfig provides credentials without an exec plugin.
fn has_credential(auth: &AuthInfo) -> bool {
    auth.token.is_some()
        || auth.token_file.is_some()
        || auth.username.is_some()
        || auth.client_certificate.is_some()
        || auth.client_certificate_data.is_some()
        || auth.auth_provider.is_some()
}

struct Shared {
    config: Config,
    files: Vec<PathBuf>,
    token_file: Option<PathBuf>,
    /// Set if the credential comes from a plugin.
    login: Option<Login>,
    state: Mutex<State>,
}

struct State {
    client: Client,
    /// A hash of the certificate files.
    fingerprint: Option<u64>,
    checked_at: Instant,
    credential: Option<Arc<Credential>>,
    file_token: Option<SecretString>,
}

fn read_token(path: &Path) -> io::Result<SecretString> {
    let named =
        |error: io::Error| io::Error::new(error.kind(), format!("tokenFile {}: {error}", path.display()));
    let bytes = schedscope_files::read(path).map_err(named)?;

    match String::from_utf8_lossy(&bytes).trim() {
        "" => Err(named(io::Error::other("the file is empty"))),
        token => Ok(token.into()),
    }
}

async fn renew(login: &Login) -> Result<Option<Arc<Credential>>, BoxError> {
    let login = login.clone();
    let result = tokio::task::spawn_blocking(move || login.renew()).await;
    Ok(result.map_err(|_| CredentialError::Canceled)??.map(Arc::new))
}

/// Creates an inner client for the configuration and the current credential.
fn build_client(config: &Config, credential: Option<&Credential>) -> Result<Client, BoxError> {
    let mut config = config.clone();
    if let Some((cert, key)) = credential.and_then(|credential| credential.pair.clone()) {
        // Base64-encode, as in a kubeconfig.
        config.auth_info.client_certificate_data = Some(STANDARD.encode(cert));
        config.auth_info.client_key_data = Some(STANDARD.encode(key).into());
    }
    transport::client(&config)
}

impl Shared {
    /// Returns the current client, the plugin's credential and the token file's token, renewing them if needed.
    async fn current(&self) -> Result<(Client, Option<Arc<Credential>>, Option<SecretString>), BoxError> {
        let mut state = self.state.lock().await;
        if state.checked_at.elapsed() >= POLL_INTERVAL {
            state.checked_at = Instant::now();
            if let Some(Ok(token)) = self.token_file.as_deref().map(read_token) {
                state.file_token = Some(token);
            }

            let fingerprint = fingerprint(&self.files);
            // A missing file is assumed to be in the middle of being replaced.
            if fingerprint.is_some() && fingerprint != state.fingerprint {
                match build_client(&self.config, state.credential.as_deref()) {
                    Ok(client) => {
                        state.client = client;
                        state.fingerprint = fingerprint;
                        tracing::info!(target: "live", "the client certificate has changed and was reloaded");
                    }
                    // For example, the certificate has been replaced but its key has not yet.
                    Err(error) => {
                        tracing::warn!(target: "live", "the client certificate has changed and cannot be used: {}", describe_error(&*error));
                    }
                }
            }
        }

        let is_valid = |credential: &Arc<Credential>| credential.is_valid(Timestamp::now());
        if let Some(login) = &self.login
            && (login.has_fresh_credential() || !state.credential.as_ref().is_some_and(is_valid))
        {
            self.refresh_credential(&mut state, login).await?;
        }

        Ok((state.client.clone(), state.credential.clone(), state.file_token.clone()))
    }

    async fn refresh_credential(&self, state: &mut State, login: &Login) -> Result<(), BoxError> {
        let Some(credential) = renew(login).await? else { return Ok(()) };
        let has_changed = state.credential.as_ref().is_none_or(|current| current.pair != credential.pair);
        if has_changed {
            state.client = build_client(&self.config, Some(&credential))?;
        }
        state.credential = Some(credential);
        Ok(())
    }

    /// Runs the plugin again after the server rejected `credential`, unless that has already been renewed.
    async fn renew_rejected(&self, credential: &Arc<Credential>) {
        let Some(login) = &self.login else { return };
        let mut state = self.state.lock().await;
        if !state.credential.as_ref().is_some_and(|current| Arc::ptr_eq(current, credential)) {
            return;
        }
        if let Err(error) = self.refresh_credential(&mut state, login).await {
            tracing::warn!(target: "live", "{error}");
        }
    }
}

#[derive(Clone)]
struct RotatingService(Arc<Shared>);

impl Service<Request<Body>> for RotatingService {
    type Response = Response<Body>;
    type Error = BoxError;
    type Future = Pin<Box<dyn Future<Output = Result<Response<Body>, BoxError>> + Send>>;

    fn poll_ready(&mut self, _context: &mut Context<'_>) -> Poll<Result<(), BoxError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, mut request: Request<Body>) -> Self::Future {
        let shared = Arc::clone(&self.0);
        Box::pin(async move {
            let (client, credential, file_token) = shared.current().await?;

            let token = credential.as_ref().and_then(|credential| credential.token.as_deref());
            if let Some(token) = token.or(file_token.as_ref().map(SecretString::expose_secret))
                && !request.headers().contains_key(AUTHORIZATION)
            {
                let mut value = HeaderValue::from_str(&format!("Bearer {token}"))?;
                value.set_sensitive(true);
                request.headers_mut().insert(AUTHORIZATION, value);
            }

            let response = client.send(request).await?;
            match (&credential, &shared.login) {
                (Some(credential), _) if response.status() == StatusCode::UNAUTHORIZED => {
                    shared.renew_rejected(credential).await;
                }
                (_, Some(login)) => login.record_success(),
                (_, None) => {}
            }
            Ok(response)
        })
    }
}
