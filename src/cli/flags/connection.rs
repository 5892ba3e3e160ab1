//! kubectl's flags for the connection to a cluster.

use std::path::PathBuf;

use clap::{Arg, Args};
use schedscope_tui::commands::parse_duration;

use super::go_flags::with_optional_bool;

/// kubectl's flags for selecting a cluster and a user.
#[derive(Clone, Default, Args)]
#[command(next_help_heading = "Connection", mut_args = with_kubectl_syntax)]
pub struct ConnectionArgs {
    /// Path to the kubeconfig file; defaults to KUBECONFIG, ~/.kube/config, or the service account when
    /// running in a pod
    #[arg(long, value_name = "FILE")]
    pub kubeconfig: Option<PathBuf>,
    /// Name of the kubeconfig context to use
    #[arg(long, value_name = "NAME")]
    pub context: Option<String>,
    /// Name of the kubeconfig cluster to use
    #[arg(long, value_name = "NAME")]
    pub cluster: Option<String>,
    /// Name of the kubeconfig user to use
    #[arg(long, value_name = "NAME")]
    pub user: Option<String>,
    /// Address of the API server
    #[arg(short = 's', long, value_name = "URL")]
    pub server: Option<String>,
    /// Bearer token for authentication to the API server
    #[arg(long, value_name = "TOKEN", hide_env_values = true)]
    pub token: Option<String>,
    /// Username to impersonate
    #[arg(long = "as", value_name = "USER")]
    pub impersonate: Option<String>,
    /// Group to impersonate; can be repeated
    #[arg(long = "as-group", value_name = "GROUP")]
    pub impersonate_groups: Vec<String>,
    /// UID to impersonate
    #[arg(long = "as-uid", value_name = "UID")]
    pub impersonate_uid: Option<String>,
    /// User extras to impersonate; can be repeated
    #[arg(long = "as-user-extra", value_name = "KEY=VALUE", value_parser = key_and_value)]
    pub impersonate_extra: Vec<(String, String)>,
    /// Path to a client certificate file for TLS
    #[arg(long, value_name = "FILE")]
    pub client_certificate: Option<PathBuf>,
    /// Path to a client key file for TLS
    #[arg(long, value_name = "FILE")]
    pub client_key: Option<PathBuf>,
    /// Username for basic authentication
    #[arg(long, value_name = "NAME")]
    pub username: Option<String>,
    /// Password for basic authentication
    #[arg(long, value_name = "PASSWORD", hide_env_values = true)]
    pub password: Option<String>,
    /// Path to a certificate file for the certificate authority
    #[arg(long, value_name = "FILE")]
    pub certificate_authority: Option<PathBuf>,
    /// Server name to use for server certificate validation
    #[arg(long, value_name = "NAME")]
    pub tls_server_name: Option<String>,
    /// Skip verification of the server's certificate (insecure)
    #[arg(long)]
    pub insecure_skip_tls_verify: bool,
    /// Timeout for a single request, such as 30s; defaults to 2m, and 0 means no timeout
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    pub request_timeout: Option<std::time::Duration>,
    /// Do not ask the server to compress responses
    #[arg(long)]
    pub disable_compression: bool,
    /// Accepted as by kubectl, and ignored: nothing is cached
    #[arg(long, value_name = "DIR")]
    pub cache_dir: Option<PathBuf>,
    /// Accepted as by kubectl, and ignored: the server's version is detected
    #[arg(long)]
    pub match_server_version: bool,
}

impl std::fmt::Debug for ConnectionArgs {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // Credentials must not appear in any output.
        f.debug_struct("ConnectionArgs").field("context", &self.context).finish_non_exhaustive()
    }
}

fn key_and_value(text: &str) -> anyhow::Result<(String, String)> {
    let (key, value) = text.split_once('=').ok_or_else(|| anyhow::anyhow!("expected KEY=VALUE"))?;
    Ok((key.to_owned(), value.to_owned()))
}

/// The command passes all of its flags, and not only these.
fn with_kubectl_syntax(flag: Arg) -> Arg {
    if flag.get_help_heading() == Some("Connection") { with_optional_bool(flag) } else { flag }
}
