//! Flags of `schedscope serve` and `schedscope attach`. They match kube-scheduler's where applicable.

use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;

use crate::cli::args::{ConsoleArgs, GateArgs, RecordArgs};
use crate::cli::klog::LogFormat;
use crate::tui::commands::parse_duration;

/// Arguments of `schedscope serve`.
#[derive(Clone, Debug, Args)]
#[command(
    after_help = "Exit codes: 0 stopped by SIGTERM or SIGINT; 1 the lease was lost, or a second signal was received; 2 invalid input or usage."
)]
pub struct ServeArgs {
    /// Use this KubeSchedulerConfiguration instead of the default
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// Path to the kubeconfig file; defaults to clientConnection.kubeconfig, then KUBECONFIG, ~/.kube/config,
    /// or the service account when running in a pod
    #[arg(long, value_name = "FILE")]
    pub kubeconfig: Option<PathBuf>,
    /// Address of the API server; overrides the kubeconfig
    #[arg(long, value_name = "URL")]
    pub master: Option<String>,
    /// Feature gate flags.
    #[command(flatten)]
    pub gates: GateArgs,
    /// Maximum requests per second to the API server; defaults to clientConnection.qps
    #[arg(long, value_name = "N")]
    pub kube_api_qps: Option<f64>,
    /// Maximum burst of requests to the API server; defaults to clientConnection.burst
    #[arg(long, value_name = "N")]
    pub kube_api_burst: Option<u32>,
    /// Leader election flags.
    #[command(flatten)]
    pub election: ElectionArgs,
    /// Secure serving flags.
    #[command(flatten)]
    pub server: ServerArgs,
    /// Recording flags.
    #[command(flatten)]
    pub record: RecordArgs,
    /// Listen on a Unix socket for `schedscope attach`; PATH defaults to schedscope/console.sock in
    /// XDG_RUNTIME_DIR
    #[arg(long, value_name = "PATH", num_args = 0..=1)]
    #[cfg(unix)]
    pub console_socket: Option<Option<PathBuf>>,
    /// Serve a schedulerName even if another scheduler holds the lease for it
    #[arg(long)]
    pub serve_anyway: bool,
    /// Also log every cluster write to this file as JSON Lines
    #[arg(long, value_name = "FILE")]
    pub audit: Option<PathBuf>,
    /// Log verbosity; 2 and above logs pods and their nodes
    #[arg(short = 'v', long = "v", value_name = "N", default_value_t = 0)]
    pub verbosity: u64,
    /// Log format
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t = LogFormat::Text)]
    pub logging_format: LogFormat,
}

/// Leader election flags. An unset flag falls back to the configuration.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Leader election")]
pub struct ElectionArgs {
    /// Acquire a lease before scheduling; defaults to true
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub leader_elect: Option<bool>,
    /// Time that other candidates wait before taking over an unrenewed lease; defaults to 15s
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    pub leader_elect_lease_duration: Option<Duration>,
    /// Time that the leader keeps retrying a renewal before it stops leading; defaults to 10s
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    pub leader_elect_renew_deadline: Option<Duration>,
    /// Interval between attempts to acquire or renew the lease; defaults to 2s
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    pub leader_elect_retry_period: Option<Duration>,
    /// Type of the resource used for locking
    #[arg(long, value_name = "KIND", value_parser = ["leases"])]
    pub leader_elect_resource_lock: Option<String>,
    /// Name of the lease; defaults to kube-scheduler
    #[arg(long, value_name = "NAME")]
    pub leader_elect_resource_name: Option<String>,
    /// Namespace of the lease; defaults to kube-system
    #[arg(long, value_name = "NAME")]
    pub leader_elect_resource_namespace: Option<String>,
}

/// Flags of the HTTPS server.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Secure serving")]
pub struct ServerArgs {
    /// IP address to listen on
    #[arg(long, value_name = "IP", default_value = "0.0.0.0")]
    pub bind_address: IpAddr,
    /// HTTPS port; 0 disables serving
    #[arg(long, value_name = "PORT", default_value_t = 10259)]
    pub secure_port: u16,
    /// Serving certificate, followed by any intermediate CA certificates
    #[arg(long, value_name = "FILE")]
    pub tls_cert_file: Option<PathBuf>,
    /// Private key of the serving certificate
    #[arg(long, value_name = "FILE")]
    pub tls_private_key_file: Option<PathBuf>,
    /// Directory for the generated certificate if none is given; by default it is kept in memory
    #[arg(long, value_name = "DIR")]
    pub cert_dir: Option<PathBuf>,
    /// CA bundle for client certificates; by default it is looked up in the cluster
    #[arg(long, value_name = "FILE")]
    pub client_ca_file: Option<PathBuf>,
    /// Front proxy flags.
    #[command(flatten)]
    pub proxy: ProxyArgs,
    /// Kubeconfig for TokenReviews; defaults to the service account when running in a pod
    #[arg(long, value_name = "FILE")]
    pub authentication_kubeconfig: Option<PathBuf>,
    /// Do not look up CA bundles in kube-system/extension-apiserver-authentication
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true", default_value_t = false)]
    pub authentication_skip_lookup: bool,
    /// Kubeconfig for SubjectAccessReviews; defaults to the service account when running in a pod
    #[arg(long, value_name = "FILE")]
    pub authorization_kubeconfig: Option<PathBuf>,
    /// HTTP paths that are served without authorization
    #[arg(long, value_name = "PATHS", value_delimiter = ',', default_value = "/healthz,/readyz,/livez")]
    pub authorization_always_allow_paths: Vec<String>,
}

/// Flags for request-header (front proxy) authentication.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Secure serving")]
pub struct ProxyArgs {
    /// CA bundle for front proxies whose request headers are trusted; by default it is looked up in the
    /// cluster
    #[arg(long, value_name = "FILE")]
    pub requestheader_client_ca_file: Option<PathBuf>,
    /// Common names allowed in a front proxy's client certificate; by default any name is allowed
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub requestheader_allowed_names: Vec<String>,
    /// Request headers to inspect for the username
    #[arg(long, value_name = "NAMES", value_delimiter = ',', default_value = "x-remote-user")]
    pub requestheader_username_headers: Vec<String>,
    /// Request headers to inspect for the user's UID
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub requestheader_uid_headers: Vec<String>,
    /// Request headers to inspect for groups
    #[arg(long, value_name = "NAMES", value_delimiter = ',', default_value = "x-remote-group")]
    pub requestheader_group_headers: Vec<String>,
    /// Request header prefixes to inspect for user extras
    #[arg(long, value_name = "NAMES", value_delimiter = ',', default_value = "x-remote-extra-")]
    pub requestheader_extra_headers_prefix: Vec<String>,
}

/// Arguments of `schedscope attach`.
#[derive(Clone, Debug, Args)]
pub struct AttachArgs {
    /// Socket of the instance; defaults to schedscope/console.sock in XDG_RUNTIME_DIR
    #[arg(long, value_name = "PATH", alias = "console-socket")]
    pub socket: Option<PathBuf>,
    /// Take control if no other console has it; use :take to take control later
    #[arg(long)]
    pub operate: bool,
    /// Console flags.
    #[command(flatten)]
    pub console: ConsoleArgs,
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test fails by panicking")]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Serve {
        #[command(flatten)]
        args: ServeArgs,
    }

    #[test]
    fn console_socket_path_is_optional() {
        let socket = |flags: &[&str]| {
            let words = ["serve"].iter().chain(flags);
            Serve::try_parse_from(words).unwrap().args.console_socket
        };
        assert_eq!(socket(&[]), None);
        assert_eq!(socket(&["--console-socket"]), Some(None));
        assert_eq!(socket(&["--console-socket", "-v", "2"]), Some(None));
        assert_eq!(socket(&["--console-socket", "a/b.sock"]), Some(Some(PathBuf::from("a/b.sock"))));
    }
}
