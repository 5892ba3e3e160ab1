//! Exec credential plugins: runs the program that a kubeconfig names to obtain credentials, and again when
//! they expire.
//!
//! Follows `client-go/plugin/pkg/client/auth/exec`. A plugin's output may be secret, so errors never quote it.
//! [`Login`](crate::login::Login) decides when a plugin runs, and who sees its standard error.

use std::io::{self, PipeReader, Read as _};
use std::process::{Command, ExitStatus, Stdio};
use std::thread::{self, JoinHandle};

use jiff::Timestamp;
use kube::config::{ExecConfig, ExecInteractiveMode};
use serde::Deserialize;
use serde_json::json;

use schedscope_api::objects::nullable;

use crate::oidc::OidcUser;

/// Maximum size of a plugin's output, in bytes.
const MAX_OUTPUT: u64 = 1 << 20;

/// An error obtaining credentials from a plugin.
#[derive(Debug, thiserror::Error)]
pub enum CredentialError {
    /// The kubeconfig specifies no command.
    #[error("the kubeconfig specifies no command for its credential plugin")]
    NoCommand,
    /// The plugin requires interaction, but the console owns the terminal.
    #[error("the credential plugin {0} requires input (interactiveMode: Always): enter :login")]
    TerminalTaken(String),
    /// The plugin requires interaction, but standard input is not a terminal.
    #[error(
        "the credential plugin {0} requires input (interactiveMode: Always), but standard input \
         is not a terminal"
    )]
    NoTerminal(String),
    /// The plugin cannot be started.
    #[error("the credential plugin {command} of the kubeconfig cannot be started: {error}{hint}")]
    NotStarted {
        /// The plugin's command.
        command: String,
        /// The cause.
        error: std::io::Error,
        /// The kubeconfig's `installHint`, prefixed with a dash. Empty if there is none.
        hint: String,
    },
    /// The plugin exited with a failure.
    #[error("the credential plugin {command} of the kubeconfig has failed ({status})")]
    Failed {
        /// The plugin's command.
        command: String,
        /// The exit status.
        status: ExitStatus,
    },
    /// The plugin's output is not a valid credential.
    #[error("the credential plugin {command} of the kubeconfig returned invalid output: {reason}")]
    InvalidOutput {
        /// The plugin's command.
        command: String,
        /// What is wrong with the output.
        reason: OutputError,
    },
    /// The ID token of this user has expired, and kubectl has not saved another.
    #[error(
        "the ID token of user {0:?} has expired, and only kubectl renews it: run any kubectl command as this user, \
         which needs a kubeconfig that it can write"
    )]
    IdTokenExpired(String),
    /// The program is exiting, or the user logs in on the terminal instead.
    #[error("the credential plugin was stopped before it returned")]
    Canceled,
    /// The credentials do not come from a plugin.
    #[error("the kubeconfig has no credential plugin (exec) for this user")]
    NoPlugin,
}

/// A defect in a plugin's output. It never quotes the output.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum OutputError {
    #[error("not an ExecCredential")]
    Malformed,
    #[error("its apiVersion does not match the kubeconfig")]
    ApiVersion,
    #[error("it has no status")]
    NoStatus,
    #[error("it has only one of certificate and key")]
    IncompletePair,
    #[error("it has neither a token nor a certificate")]
    Empty,
}

/// Credentials returned by a plugin.
#[derive(Clone, Default)]
pub struct Credential {
    /// A bearer token.
    pub token: Option<String>,
    /// A certificate and its key, as PEM.
    pub pair: Option<(String, String)>,
    /// The expiration time. If `None`, the credential is valid until the server rejects it.
    pub(crate) expires: Option<Timestamp>,
}

impl Credential {
    /// Returns whether the credential is unexpired at `now`.
    pub fn is_valid(&self, now: Timestamp) -> bool {
        self.expires.is_none_or(|expires| now <= expires)
    }
}

impl std::fmt::Debug for Credential {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Credential").field("expires", &self.expires).finish_non_exhaustive()
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ExecCredential {
    api_version: Option<String>,
    status: Option<Status>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Status {
    expiration_timestamp: Option<Timestamp>,
    #[serde(default, deserialize_with = "nullable")]
    token: String,
    #[serde(default, deserialize_with = "nullable")]
    client_certificate_data: String,
    #[serde(default, deserialize_with = "nullable")]
    client_key_data: String,
}

/// An exec credential plugin.
#[derive(Clone, Debug)]
pub(crate) struct CredentialPlugin {
    exec: ExecConfig,
    /// Set if the command saves the credential in the kubeconfig instead of printing it.
    oidc: Option<OidcUser>,
}

impl From<ExecConfig> for CredentialPlugin {
    fn from(exec: ExecConfig) -> Self {
        Self { exec, oidc: None }
    }
}

impl From<OidcUser> for CredentialPlugin {
    fn from(user: OidcUser) -> Self {
        Self { exec: user.renewal(), oidc: Some(user) }
    }
}

/// Who can read and write the terminal while a plugin runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TerminalUse {
    /// Standard input is not a terminal.
    Absent,
    Console,
    Plugin,
}

/// One run of a plugin. Its caller starts the command and waits for it.
#[derive(Debug)]
pub(crate) struct PluginRun {
    pub command: Command,
    pub is_interactive: bool,
    plugin: CredentialPlugin,
    output: JoinHandle<io::Result<Vec<u8>>>,
}

impl PluginRun {
    /// Returns the credential of a command that has ended with `status`.
    pub fn finish(self, status: io::Result<ExitStatus>) -> Result<Credential, CredentialError> {
        let Self { command, plugin, output, .. } = self;
        // It holds the pipe open.
        drop(command);

        // The request of kubectl may fail although it has renewed the token.
        if let Some(user) = &plugin.oidc {
            return user.renewed();
        }

        let status = status.map_err(|error| plugin.not_started(error))?;
        if !status.success() {
            return Err(CredentialError::Failed { command: plugin.name(), status });
        }

        let output = output.join().ok().and_then(Result::ok).unwrap_or_default();
        plugin
            .parse(&output)
            .map_err(|reason| CredentialError::InvalidOutput { command: plugin.name(), reason })
    }
}

fn read_all(reader: PipeReader) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    reader.take(MAX_OUTPUT).read_to_end(&mut bytes)?;
    Ok(bytes)
}

impl CredentialPlugin {
    pub fn name(&self) -> String {
        self.exec.command.clone().unwrap_or_default()
    }

    /// Returns a valid credential that needs no run.
    pub fn saved(&self) -> Result<Option<Credential>, CredentialError> {
        self.oidc.as_ref().map_or(Ok(None), OidcUser::unexpired)
    }

    fn not_started(&self, error: io::Error) -> CredentialError {
        let hint = self.exec.install_hint.as_ref().map(|hint| format!(" — {hint}")).unwrap_or_default();
        CredentialError::NotStarted { command: self.name(), error, hint }
    }

    fn is_interactive(&self, terminal: TerminalUse) -> Result<bool, CredentialError> {
        match (&self.exec.interactive_mode, terminal) {
            (Some(ExecInteractiveMode::Never), _) => Ok(false),
            (Some(ExecInteractiveMode::Always), TerminalUse::Console) => {
                Err(CredentialError::TerminalTaken(self.name()))
            }
            (Some(ExecInteractiveMode::Always), TerminalUse::Absent) => {
                Err(CredentialError::NoTerminal(self.name()))
            }
            _ => Ok(terminal == TerminalUse::Plugin),
        }
    }

    /// Prepares a run, whose standard error is that of this process.
    pub fn prepare(&self, terminal: TerminalUse) -> Result<PluginRun, CredentialError> {
        let name = self.exec.command.as_deref().ok_or(CredentialError::NoCommand)?;
        let is_interactive = self.is_interactive(terminal)?;

        let mut spec = json!({"interactive": is_interactive});
        if self.exec.provide_cluster_info {
            spec["cluster"] = json!(self.exec.cluster);
        }
        let exec_info = json!({"apiVersion": self.exec.api_version, "kind": "ExecCredential", "spec": spec});

        let (reader, writer) = io::pipe().map_err(|error| self.not_started(error))?;
        let output =
            thread::Builder::new().spawn(|| read_all(reader)).map_err(|error| self.not_started(error))?;

        let variables = self.exec.env.iter().flatten();
        let variables = variables
            .filter_map(|entry| Some((entry.get("name")?, entry.get("value").map_or("", String::as_str))));
        let mut command = Command::new(schedscope_files::find_program(name));
        command
            .args(self.exec.args.iter().flatten())
            .envs(variables)
            .env("KUBERNETES_EXEC_INFO", exec_info.to_string())
            .stdin(if is_interactive { Stdio::inherit() } else { Stdio::null() })
            .stdout(writer);
        let plugin = Self { exec: self.exec.clone(), oidc: self.oidc.as_ref().map(OidcUser::reloaded) };
        Ok(PluginRun { command, is_interactive, plugin, output })
    }

    fn parse(&self, output: &[u8]) -> Result<Credential, OutputError> {
        let output: ExecCredential = serde_saphyr::from_slice(output).map_err(|_| OutputError::Malformed)?;
        if self.exec.api_version.is_some() && output.api_version != self.exec.api_version {
            return Err(OutputError::ApiVersion);
        }
        let status = output.status.ok_or(OutputError::NoStatus)?;
        let pair = match (status.client_certificate_data, status.client_key_data) {
            (cert, key) if cert.is_empty() && key.is_empty() => None,
            (cert, key) if cert.is_empty() || key.is_empty() => return Err(OutputError::IncompletePair),
            pair => Some(pair),
        };
        let token = Some(status.token).filter(|token| !token.is_empty());
        if token.is_none() && pair.is_none() {
            return Err(OutputError::Empty);
        }
        Ok(Credential { token, pair, expires: status.expiration_timestamp })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plugin(mode: Option<ExecInteractiveMode>, script: &str) -> CredentialPlugin {
        let exec = json!({
            "apiVersion": "client.authentication.k8s.io/v1", "command": "sh", "args": ["-c", script],
            "env": [{"name": "WORD", "value": "w"}],
        });
        let mut exec: ExecConfig = serde_json::from_value(exec).unwrap();
        exec.interactive_mode = mode;
        exec.into()
    }

    fn run(script: &str) -> Result<Credential, CredentialError> {
        let mut run = plugin(Some(ExecInteractiveMode::Never), script).prepare(TerminalUse::Absent)?;
        let status = run.command.status();
        run.finish(status)
    }

    #[test]
    fn interactive_mode_follows_kubectl_and_console_counts_as_no_terminal() {
        let is_interactive =
            |mode, terminal| plugin(mode, "").is_interactive(terminal).map_err(|error| error.to_string());
        let if_available = Some(ExecInteractiveMode::IfAvailable);
        assert_eq!(is_interactive(Some(ExecInteractiveMode::Never), TerminalUse::Plugin), Ok(false));
        assert_eq!(is_interactive(if_available.clone(), TerminalUse::Plugin), Ok(true));
        assert_eq!(is_interactive(if_available.clone(), TerminalUse::Absent), Ok(false));
        assert_eq!(is_interactive(if_available, TerminalUse::Console), Ok(false));
        assert_eq!(is_interactive(None, TerminalUse::Console), Ok(false));

        let always = Some(ExecInteractiveMode::Always);
        assert_eq!(is_interactive(always.clone(), TerminalUse::Plugin), Ok(true));
        let no_terminal = is_interactive(always.clone(), TerminalUse::Absent).unwrap_err();
        assert!(no_terminal.ends_with("standard input is not a terminal"), "{no_terminal}");
        let taken = is_interactive(always, TerminalUse::Console).unwrap_err();
        assert!(taken.contains(":login"), "{taken}");
    }

    #[test]
    fn plugin_receives_exec_info_and_its_token_is_parsed() {
        let script = r#"
            test "$WORD" = w || exit 3
            case $KUBERNETES_EXEC_INFO in *'"interactive":false'*) ;; *) exit 4 ;; esac
            echo '{"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential",
                   "status": {"token": "t", "expirationTimestamp": "2026-01-01T00:00:00Z"}}'"#;
        let credential = run(script).unwrap();
        assert_eq!(credential.token.as_deref(), Some("t"));
        let at = |text: &str| text.parse::<Timestamp>().unwrap();
        assert!(credential.is_valid(at("2025-12-31T23:59:59Z")));
        assert!(!credential.is_valid(at("2026-01-01T00:00:01Z")));
        assert!(!format!("{credential:?}").contains("\"t\""));
    }

    #[test]
    fn plugin_output_is_omitted_from_errors() {
        for script in [
            "echo secret; exit 1",
            "echo secret",
            r#"echo '{"apiVersion": "secret", "status": {"token": "secret"}}'"#,
            r#"echo '{"apiVersion": "client.authentication.k8s.io/v1", "status": {"clientKeyData": "secret"}}'"#,
            r#"echo '{"apiVersion": "client.authentication.k8s.io/v1", "status": {}}'"#,
            r#"echo '{"apiVersion": "client.authentication.k8s.io/v1"}'"#,
        ] {
            let text = run(script).unwrap_err().to_string();
            assert!(text.contains("the credential plugin sh") && !text.contains("secret"), "{text}");
        }
    }
}
