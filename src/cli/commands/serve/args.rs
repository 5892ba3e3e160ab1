//! Flags of `schedscope serve`. They match kube-scheduler's where applicable.

use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{bail, ensure};
use clap::{Args, value_parser};
use schedscope_https::policy::TlsVersion;
use schedscope_https::sni::NamedCertKey;
use schedscope_tui::commands::parse_duration;

use crate::cli::commands::serve::metric_flags::MetricArgs;
use crate::cli::configuration::profiles::ProfileArgs;
use crate::cli::flags::go_flags::with_optional_bool;
use crate::cli::flags::{AuditLogArgs, GateArgs, HistoryArgs, RecordArgs, StallArgs};
use crate::cli::logging::klog::LogFormat;

/// Arguments of `schedscope serve`.
#[derive(Clone, Debug, Args)]
#[command(
    args_override_self = true,
    mut_args = with_optional_bool,
    after_help = "Exit codes: 0 stopped by SIGTERM or SIGINT; 1 the lease was lost, the scheduler stalled, or a second signal was received; 2 invalid input or usage."
)]
pub struct ServeArgs {
    /// Record and predict the decisions of the cluster's own scheduler, and never write to the cluster
    #[arg(long)]
    pub observe: bool,
    /// Use this KubeSchedulerConfiguration instead of the default
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// Write the configuration with all defaults to this file and exit; secrets in it are redacted
    #[arg(long, value_name = "FILE")]
    pub write_config_to: Option<PathBuf>,
    /// Address of the API server; overrides the kubeconfig
    #[arg(long, value_name = "URL")]
    pub master: Option<String>,
    /// Flags that adapt the configuration of an observer to the cluster's own scheduler.
    #[command(flatten)]
    pub profiles: ProfileArgs,
    /// Feature gate flags.
    #[command(flatten)]
    pub gates: GateArgs,
    /// Same as --kubernetes-version, in the form 1.35 or kube=1.35
    #[arg(long, value_name = "VERSION", value_delimiter = ',')]
    pub emulated_version: Vec<String>,
    /// No effect
    #[arg(long, value_name = "VERSION", value_delimiter = ',')]
    pub min_compatibility_version: Vec<String>,
    /// Print the version and exit; a value other than true or raw has no effect
    #[arg(long, value_name = "VALUE", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    #[arg(default_value = "false", hide_default_value = true)]
    pub version: String,
    /// Serve a schedulerName even if another scheduler holds the lease for it
    #[arg(long)]
    pub serve_anyway: bool,
    /// Listen on a Unix socket for `schedscope attach`; PATH defaults to schedscope/console.sock in
    /// XDG_RUNTIME_DIR
    #[arg(long, value_name = "PATH", num_args = 0..=1)]
    #[cfg(unix)]
    pub console_socket: Option<Option<PathBuf>>,
    /// Recording flags.
    #[command(flatten)]
    pub record: RecordArgs,
    /// Audit flags.
    #[command(flatten)]
    pub audit: AuditLogArgs,
    /// Stall detection flags.
    #[command(flatten)]
    pub stall: StallArgs,
    /// Flags for fields of the configuration.
    #[command(flatten)]
    pub client: ConfigFieldArgs,
    /// Leader election flags.
    #[command(flatten)]
    pub election: ElectionArgs,
    /// Secure serving flags.
    #[command(flatten)]
    pub server: ServerArgs,
    /// Metrics flags.
    #[command(flatten)]
    pub metrics: MetricArgs,
    /// Logging flags.
    #[command(flatten)]
    pub log: LogArgs,
    /// Flight recorder flags.
    #[command(flatten)]
    pub history: HistoryArgs,
}

impl ServeArgs {
    /// Fails if a flag does not apply with or without `--observe`. clap cannot check that, because it would take
    /// `--observe=false` for `--observe`.
    pub(super) fn check_mode(&self) -> anyhow::Result<()> {
        if !self.observe {
            ensure!(
                !self.profiles.is_set() && !self.profiles.allow_extenders,
                "--preset, --scheduler-profile, --ignore-unknown-plugins and --allow-extenders \
                 require --observe: a scheduler runs its configuration as it is written"
            );
            return Ok(());
        }

        let election = &self.election;
        let write_flags = [
            ("--leader-elect", election.leader_elect == Some(true)),
            ("--leader-elect-lease-duration", election.leader_elect_lease_duration.is_some()),
            ("--leader-elect-renew-deadline", election.leader_elect_renew_deadline.is_some()),
            ("--leader-elect-retry-period", election.leader_elect_retry_period.is_some()),
            ("--leader-elect-resource-lock", election.leader_elect_resource_lock.is_some()),
            ("--leader-elect-resource-name", election.leader_elect_resource_name.is_some()),
            ("--leader-elect-resource-namespace", election.leader_elect_resource_namespace.is_some()),
            ("--serve-anyway", self.serve_anyway),
            ("--audit", self.audit.path.is_some()),
        ];
        if let Some((flag, _)) = write_flags.iter().find(|(_, is_set)| *is_set) {
            bail!("{flag} cannot be used with --observe, which never writes to the cluster");
        }
        Ok(())
    }

    /// Returns the flags that are set although they have no effect, each with the reason.
    pub(super) fn without_effect(&self) -> Vec<(&'static str, &'static str)> {
        const NO_PROFILER: &str = "/debug/pprof is never served";
        const UNBUFFERED: &str = "log lines are written as soon as possible";

        let client = &self.client;
        let log = &self.log;
        let content_type = client.kube_api_content_type.as_deref();
        #[rustfmt::skip]
        let flags = [
            (client.profiling == Some(true), "--profiling", NO_PROFILER),
            (client.contention_profiling == Some(true), "--contention-profiling", NO_PROFILER),
            (content_type.is_some_and(|it| it != "application/json"), "--kube-api-content-type", "requests use JSON"),
            (self.server.permit_address_sharing, "--permit-address-sharing", "SO_REUSEADDR is always set on Unix"),
            (self.metrics.show_hidden_metrics_for_version.is_some(), "--show-hidden-metrics-for-version", "no metric is hidden"),
            (!self.min_compatibility_version.is_empty(), "--min-compatibility-version", "the defaults of the release apply"),
            (self.version != "false", "--version", "the reported version cannot be changed"),
            (!log.vmodule.is_empty(), "--vmodule", "it names kube-scheduler's source files; use -v"),
            (log.log_flush_frequency != Duration::from_secs(5), "--log-flush-frequency", UNBUFFERED),
            (log.log_text_info_buffer_size != "0", "--log-text-info-buffer-size", UNBUFFERED),
            (log.log_json_info_buffer_size != "0", "--log-json-info-buffer-size", UNBUFFERED),
        ];
        let mut found: Vec<_> = flags
            .into_iter()
            .filter(|(is_set, ..)| *is_set)
            .map(|(_, flag, reason)| (flag, reason))
            .collect();

        if self.config.is_some() {
            let fields = [
                ("--kube-api-qps", client.kube_api_qps.is_some()),
                ("--kube-api-burst", client.kube_api_burst.is_some()),
            ];
            for (flag, is_set) in fields {
                if is_set {
                    found.push((flag, "--config takes precedence"));
                }
            }
        }
        found
    }
}

/// The flags that kube-scheduler has deprecated, mostly in favor of the configuration file.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Client and queue")]
pub struct ConfigFieldArgs {
    /// Path to the kubeconfig file, unless --config sets clientConnection.kubeconfig; defaults to KUBECONFIG,
    /// ~/.kube/config, or the service account when running in a pod. Outside a pod, default-scheduler requires
    /// this flag or --context
    #[arg(long, value_name = "FILE")]
    pub kubeconfig: Option<PathBuf>,
    /// Name of the kubeconfig context to use
    #[arg(long, value_name = "NAME")]
    pub context: Option<String>,
    /// Maximum requests per second to the API server, unless --config is set; defaults to 50
    #[arg(long, value_name = "N", allow_negative_numbers = true)]
    pub kube_api_qps: Option<f32>,
    /// Maximum burst of requests to the API server, unless --config is set; defaults to 100
    #[arg(long, value_name = "N", value_parser = value_parser!(i32).range(0..))]
    pub kube_api_burst: Option<i32>,
    /// No effect: requests use JSON
    #[arg(long, value_name = "TYPE")]
    pub kube_api_content_type: Option<String>,
    /// Maximum time that a pod stays in unschedulablePods without an event
    #[arg(long, value_name = "DURATION", value_parser = parse_duration, default_value = "5m0s")]
    pub pod_max_in_unschedulable_pods_duration: Duration,
    /// No effect: /debug/pprof is never served
    #[arg(long)]
    pub profiling: Option<bool>,
    /// No effect: /debug/pprof is never served
    #[arg(long)]
    pub contention_profiling: Option<bool>,
}

/// Logging flags.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Logs")]
pub struct LogArgs {
    /// Log verbosity; 2 and above logs pods and their nodes
    #[arg(short = 'v', long = "v", value_name = "N", default_value_t = 0)]
    pub verbosity: u64,
    /// Log format
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t = LogFormat::Text)]
    pub logging_format: LogFormat,
    /// In text format, write errors to standard error and other messages to standard output
    #[arg(long)]
    pub log_text_split_stream: bool,
    /// In JSON format, write errors to standard error and other messages to standard output
    #[arg(long)]
    pub log_json_split_stream: bool,
    /// No effect: log lines are written as soon as possible
    #[arg(long, value_name = "DURATION", value_parser = parse_duration, default_value = "5s")]
    pub log_flush_frequency: Duration,
    /// No effect: log lines are written as soon as possible
    #[arg(long, value_name = "QUANTITY", default_value = "0")]
    pub log_text_info_buffer_size: String,
    /// No effect: log lines are written as soon as possible
    #[arg(long, value_name = "QUANTITY", default_value = "0")]
    pub log_json_info_buffer_size: String,
    /// No effect: use -v
    #[arg(long, value_name = "PATTERNS", default_value = "", hide_default_value = true)]
    pub vmodule: String,
}

/// Leader election flags. An unset flag falls back to the configuration.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Leader election")]
pub struct ElectionArgs {
    /// Acquire a lease before scheduling; defaults to true
    #[arg(long)]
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
    /// Let other processes listen on the same port (SO_REUSEPORT)
    #[arg(long)]
    pub permit_port_sharing: bool,
    /// No effect: SO_REUSEADDR is always set on Unix
    #[arg(long)]
    pub permit_address_sharing: bool,
    /// Serve only HTTP/1.1
    #[arg(long)]
    pub disable_http2_serving: bool,
    /// Maximum number of concurrent requests on an HTTP/2 connection; 0 means 16
    #[arg(long, value_name = "N", default_value_t = 0)]
    pub http2_max_streams_per_connection: u32,
    /// Minimum TLS version: VersionTLS12 (the default) or VersionTLS13; older versions are never served
    #[arg(long, value_name = "VERSION")]
    pub tls_min_version: Option<TlsVersion>,
    /// Cipher suites to allow, such as TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub tls_cipher_suites: Vec<String>,
    /// Key exchange groups to allow: 23 (P-256), 24 (P-384), 29 (X25519)
    #[arg(long, value_name = "IDS", value_delimiter = ',')]
    pub tls_curve_preferences: Vec<u16>,
    /// Certificate and key for the given server names, or for those in the certificate; may be repeated
    #[arg(long, value_name = "CERT,KEY[:NAMES]")]
    pub tls_sni_cert_key: Vec<NamedCertKey>,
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
    #[arg(long)]
    pub authentication_skip_lookup: bool,
    /// Start even if the lookup fails; client certificates then do not authenticate until it succeeds
    #[arg(long, default_value_t = true)]
    pub authentication_tolerate_lookup_failure: bool,
    /// Time to cache the result of a TokenReview
    #[arg(long, value_name = "DURATION", value_parser = parse_duration, default_value = "10s")]
    pub authentication_token_webhook_cache_ttl: Duration,
    /// Kubeconfig for SubjectAccessReviews; defaults to the service account when running in a pod
    #[arg(long, value_name = "FILE")]
    pub authorization_kubeconfig: Option<PathBuf>,
    /// HTTP paths that are served without authorization
    #[arg(long, value_name = "PATHS", value_delimiter = ',', default_value = "/healthz,/readyz,/livez")]
    pub authorization_always_allow_paths: Vec<String>,
    /// Time to cache a SubjectAccessReview that allows a request
    #[arg(long, value_name = "DURATION", value_parser = parse_duration, default_value = "10s")]
    pub authorization_webhook_cache_authorized_ttl: Duration,
    /// Time to cache a SubjectAccessReview that denies a request
    #[arg(long, value_name = "DURATION", value_parser = parse_duration, default_value = "10s")]
    pub authorization_webhook_cache_unauthorized_ttl: Duration,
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

#[cfg(test)]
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
