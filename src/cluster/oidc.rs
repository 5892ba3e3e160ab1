//! The ID token of a user with `auth-provider: oidc`.
//!
//! A provider may accept each refresh token only once, so a program that uses it has to save the next one. schedscope writes
//! no kubeconfig, and never uses the refresh token. It runs kubectl, which saves both tokens, and reads the ID token again.

use std::collections::HashMap;
use std::fmt;
use std::path::PathBuf;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jiff::Timestamp;
use kube::config::{AuthInfo, ExecConfig, ExecInteractiveMode};
use serde_json::Value;

use schedscope_api::shell::ConnectionFlags;

use crate::exec_auth::{Credential, CredentialError};
use crate::kubeconfig::files::Files;

/// kubectl renews a token this many seconds before it expires.
const EXPIRY_MARGIN_SECS: i64 = 10;
/// A command that needs no permission, and makes kubectl renew an expired token.
const RENEWAL: [&str; 3] = ["get", "--raw", "/version"];

/// What a kubeconfig has of a login.
#[derive(Clone, PartialEq, Eq)]
struct SavedLogin {
    /// The issuer and the client ID.
    provider: [String; 2],
    id_token: String,
}

impl SavedLogin {
    fn take_from(user: &mut AuthInfo) -> Option<Self> {
        let mut config: HashMap<String, String> = user.auth_provider.take_if(|it| it.name == "oidc")?.config;
        let mut take = |key: &str| config.remove(key).unwrap_or_default();
        Some(Self {
            provider: ["idp-issuer-url", "client-id"].map(&mut take),
            id_token: take("id-token").trim().into(),
        })
    }

    fn credential(&self) -> Option<Credential> {
        let claims = URL_SAFE_NO_PAD.decode(self.id_token.split('.').nth(1)?.trim_end_matches('=')).ok()?;
        let expiry = serde_json::from_slice::<Value>(&claims).ok()?["exp"].as_i64()?;
        let expires = Timestamp::from_second(expiry.saturating_sub(EXPIRY_MARGIN_SECS)).ok()?;
        Some(Credential { token: Some(self.id_token.clone()), pair: None, expires: Some(expires) })
    }
}

/// A user of the kubeconfig who logs in with OpenID Connect.
#[derive(Clone)]
pub(crate) struct OidcUser {
    name: String,
    paths: Vec<PathBuf>,
    kubectl: ConnectionFlags,
    known_login: SavedLogin,
}

impl fmt::Debug for OidcUser {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OidcUser").field("name", &self.name).finish_non_exhaustive()
    }
}

impl OidcUser {
    /// Removes the provider from `user`, so that no library can refresh its tokens.
    pub fn take_from(
        user: &mut AuthInfo,
        name: String,
        paths: Vec<PathBuf>,
        kubectl: ConnectionFlags,
    ) -> Option<Self> {
        Some(Self { known_login: SavedLogin::take_from(user)?, name, paths, kubectl })
    }

    /// Returns the command that renews the token.
    pub fn renewal(&self) -> ExecConfig {
        let flags = self.kubectl.0.iter().map(|(flag, value)| format!("{flag}={value}"));
        ExecConfig {
            command: Some("kubectl".to_owned()),
            args: Some(RENEWAL.map(str::to_owned).into_iter().chain(flags).collect()),
            interactive_mode: Some(ExecInteractiveMode::Never),
            ..ExecConfig::default()
        }
    }

    /// Returns the saved token, or `None` if kubectl should renew it.
    pub fn unexpired(&self) -> Result<Option<Credential>, CredentialError> {
        let saved = self.read();
        let credential = saved.as_ref().unwrap_or(&self.known_login).credential();
        match credential.filter(|credential| credential.is_valid(Timestamp::now())) {
            // kubectl would spend the refresh token, and could not save the next one either.
            None if saved.is_none() => Err(self.expired()),
            credential => Ok(credential),
        }
    }

    /// Returns the user as the kubeconfig has it now.
    pub fn reloaded(&self) -> Self {
        Self { known_login: self.read().unwrap_or_else(|| self.known_login.clone()), ..self.clone() }
    }

    /// Returns the token after kubectl has run.
    pub fn renewed(&self) -> Result<Credential, CredentialError> {
        let saved = self.read().ok_or_else(|| self.expired())?;
        match saved.credential() {
            Some(credential) if credential.is_valid(Timestamp::now()) => Ok(credential),
            // On a clock that is ahead, a new token looks expired. The server decides then.
            Some(credential) if saved != self.known_login => Ok(Credential { expires: None, ..credential }),
            _ => Err(self.expired()),
        }
    }

    /// Reads the login again. A token for another provider must not reach this cluster.
    fn read(&self) -> Option<SavedLogin> {
        // A pipe cannot be read twice.
        let paths: Vec<PathBuf> = self.paths.iter().filter(|path| path.is_file()).cloned().collect();
        let mut user = Files::read(&paths).ok()?.entry("user", &self.name).ok()??.0;
        SavedLogin::take_from(&mut user).filter(|saved| saved.provider == self.known_login.provider)
    }

    fn expired(&self) -> CredentialError {
        CredentialError::IdTokenExpired(self.name.clone())
    }
}
