//! Exec credential plugins: runs the program that a kubeconfig names to obtain credentials, and again when
//! they expire.
//!
//! Follows `client-go/plugin/pkg/client/auth/exec`, with one addition: while the console owns the terminal, a
//! plugin may neither read from nor write to it. `interactiveMode: IfAvailable` then runs non-interactively,
//! and `Always` fails. A plugin's output may be secret, so errors never quote it, and the stderr of a
//! non-interactive plugin is discarded.

use std::io::IsTerminal as _;
use std::process::{Command, ExitStatus, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use jiff::Timestamp;
use kube::config::{ExecConfig, ExecInteractiveMode};
use serde::Deserialize;
use serde_json::json;

/// A shared flag for whether the console owns the terminal.
#[derive(Clone, Debug, Default)]
pub struct Terminal(Arc<AtomicBool>);

impl Terminal {
    /// Marks the terminal as taken. Called before the console opens.
    pub fn take(&self) {
        self.0.store(true, Ordering::Relaxed);
    }

    fn is_taken(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

/// An error obtaining credentials from a plugin.
#[derive(Debug, thiserror::Error)]
pub enum CredentialError {
    /// The kubeconfig specifies no command.
    #[error("the kubeconfig specifies no command for its credential plugin")]
    NoCommand,
    /// The plugin requires interaction, but the console owns the terminal.
    #[error(
        "the credential plugin {0} requires input (interactiveMode: Always) while the console is \
         using the terminal: quit and restart to authenticate"
    )]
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
    /// The program is exiting.
    #[error("shutting down before the credential plugin returned")]
    Canceled,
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
    expires: Option<Timestamp>,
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
    #[serde(default)]
    token: String,
    #[serde(default)]
    client_certificate_data: String,
    #[serde(default)]
    client_key_data: String,
}

/// An exec credential plugin.
#[derive(Clone, Debug)]
pub struct CredentialPlugin {
    exec: ExecConfig,
    terminal: Terminal,
}

impl CredentialPlugin {
    /// Creates a plugin that may use the terminal until `terminal` is taken.
    pub fn new(exec: ExecConfig, terminal: Terminal) -> Self {
        Self { exec, terminal }
    }

    fn command(&self) -> String {
        self.exec.command.clone().unwrap_or_default()
    }

    fn is_interactive(&self, has_terminal: bool) -> Result<bool, CredentialError> {
        let is_taken = self.terminal.is_taken();
        match self.exec.interactive_mode {
            Some(ExecInteractiveMode::Never) => Ok(false),
            Some(ExecInteractiveMode::Always) if is_taken => {
                Err(CredentialError::TerminalTaken(self.command()))
            }
            Some(ExecInteractiveMode::Always) if !has_terminal => {
                Err(CredentialError::NoTerminal(self.command()))
            }
            Some(ExecInteractiveMode::Always) => Ok(true),
            Some(ExecInteractiveMode::IfAvailable) | None => Ok(has_terminal && !is_taken),
        }
    }

    /// Runs the plugin and waits for its credential.
    ///
    /// # Errors
    /// Returns an error if the plugin cannot be started, requires an unavailable terminal, fails, or prints
    /// no valid credential.
    pub fn run(&self) -> Result<Credential, CredentialError> {
        let name = self.exec.command.as_deref().ok_or(CredentialError::NoCommand)?;
        let is_interactive = self.is_interactive(std::io::stdin().is_terminal())?;

        let mut spec = json!({"interactive": is_interactive});
        if self.exec.provide_cluster_info {
            spec["cluster"] = json!(self.exec.cluster);
        }
        let exec_info = json!({"apiVersion": self.exec.api_version, "kind": "ExecCredential", "spec": spec});

        let variables = self.exec.env.iter().flatten();
        let variables = variables.filter_map(|entry| Some((entry.get("name")?, entry.get("value")?)));
        let output = Command::new(name)
            .args(self.exec.args.iter().flatten())
            .envs(variables)
            .env("KUBERNETES_EXEC_INFO", exec_info.to_string())
            .stdin(if is_interactive { Stdio::inherit() } else { Stdio::null() })
            // stderr may contain secrets, so it is shown only to a user who is being prompted.
            .stderr(if is_interactive { Stdio::inherit() } else { Stdio::null() })
            .stdout(Stdio::piped())
            .output()
            .map_err(|error| CredentialError::NotStarted {
                command: name.to_owned(),
                error,
                hint: self.exec.install_hint.as_ref().map(|hint| format!(" — {hint}")).unwrap_or_default(),
            })?;

        if !output.status.success() {
            return Err(CredentialError::Failed { command: name.to_owned(), status: output.status });
        }
        self.parse(&output.stdout)
            .map_err(|reason| CredentialError::InvalidOutput { command: name.to_owned(), reason })
    }

    fn parse(&self, output: &[u8]) -> Result<Credential, OutputError> {
        let output: ExecCredential = serde_json::from_slice(output).map_err(|_| OutputError::Malformed)?;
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
        CredentialPlugin::new(exec, Terminal::default())
    }

    #[test]
    fn interactive_mode_follows_kubectl_and_console_counts_as_no_terminal() {
        let is_interactive = |mode, has_terminal, is_taken| {
            let plugin = plugin(mode, "");
            if is_taken {
                plugin.terminal.take();
            }
            plugin.is_interactive(has_terminal).map_err(|error| error.to_string())
        };
        let if_available = Some(ExecInteractiveMode::IfAvailable);
        assert_eq!(is_interactive(Some(ExecInteractiveMode::Never), true, false), Ok(false));
        assert_eq!(is_interactive(if_available.clone(), true, false), Ok(true));
        assert_eq!(is_interactive(if_available.clone(), false, false), Ok(false));
        assert_eq!(is_interactive(if_available, true, true), Ok(false));
        assert_eq!(is_interactive(None, true, true), Ok(false));
        let always = Some(ExecInteractiveMode::Always);
        assert_eq!(is_interactive(always.clone(), true, false), Ok(true));
        let no_terminal = is_interactive(always.clone(), false, false).unwrap_err();
        assert!(no_terminal.ends_with("standard input is not a terminal"), "{no_terminal}");
        let taken = is_interactive(always, true, true).unwrap_err();
        assert!(taken.contains("quit and restart"), "{taken}");
    }

    #[test]
    fn plugin_receives_exec_info_and_its_token_is_parsed() {
        let script = r#"
            test "$WORD" = w || exit 3
            case $KUBERNETES_EXEC_INFO in *'"interactive":false'*) ;; *) exit 4 ;; esac
            echo '{"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential",
                   "status": {"token": "t", "expirationTimestamp": "2026-01-01T00:00:00Z"}}'"#;
        let credential = plugin(Some(ExecInteractiveMode::Never), script).run().unwrap();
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
            let text = plugin(Some(ExecInteractiveMode::Never), script).run().unwrap_err().to_string();
            assert!(text.contains("the credential plugin sh") && !text.contains("secret"), "{text}");
        }
    }
}
