//! Settings for a session on a live cluster, shared by `live`, `serve` and the analyses with `--live`.

use std::time::{SystemTime, UNIX_EPOCH};

use schedscope_api::Kind;
use schedscope_api::control_plane::OWN_HOLDER_PREFIX;
use schedscope_api::shell::ConnectionFlags;
use schedscope_cluster::connect::{self, Connection, ConnectionInfo, ProxyVariables};
use schedscope_cluster::leader_election::LeaseName;
use schedscope_cluster::lease::ElectionOptions;
use schedscope_cluster::login::Login;
use schedscope_cluster::mutation_log::OperatorSettings;
use schedscope_scheduler::config::v1::DEFAULT_SCHEDULER_NAME;
use schedscope_scheduler::config::{Gate, SchedulerConfig};

use crate::cli::directories;
use crate::cli::flags::{AuditLogArgs, ConnectionArgs};

/// Connects to the cluster and checks that it responds.
pub(crate) async fn open(
    connection: &Connection,
    login: &Login,
) -> anyhow::Result<(kube::Client, ConnectionInfo)> {
    let (config, target) = connect::configure(connection)?;
    let client = connect::client(config, login).await?;
    connect::check_connection(&client, &target).await?;
    Ok((client, target))
}

/// Returns the user of this process, as `user@host`.
pub(crate) fn operator_name() -> String {
    let mut names = ["USER", "LOGNAME", "USERNAME"].into_iter().filter_map(std::env::var_os);
    let user = names.find(|name| !name.is_empty()).unwrap_or_else(|| "unknown".into());
    format!("{}@{}", user.to_string_lossy(), connect::host_name())
}

/// Builds the operator settings, including the audit log.
pub(crate) fn operator_settings(
    audit: &AuditLogArgs,
    serves_anyway: bool,
    configuration: &SchedulerConfig,
    kubectl: ConnectionFlags,
) -> anyhow::Result<OperatorSettings> {
    Ok(OperatorSettings {
        audit: audit.open()?,
        serves_anyway,
        delays_caches: configuration.document.delay_cache_until_active,
        operator: operator_name(),
        kubectl,
        ..OperatorSettings::default()
    })
}

/// Returns the lease and options for leader election, or `None` if leader election is disabled.
pub(crate) fn election(
    leader_elect: Option<bool>,
    configuration: &SchedulerConfig,
) -> Option<(LeaseName, ElectionOptions)> {
    let leader = &configuration.document.leader_election;
    if !leader_elect.unwrap_or(leader.leader_elect.unwrap_or(true)) {
        return None;
    }
    let options = ElectionOptions {
        identity: format!("{OWN_HOLDER_PREFIX}{}_{:x}", operator_name(), random_seed()),
        lease_duration: leader.lease_duration.to_std(),
        renew_deadline: leader.renew_deadline.to_std(),
        retry_period: leader.retry_period.to_std(),
    };
    Some((lease(configuration), options))
}

/// Returns the Lease of a configuration. The holder of kube-scheduler's Lease keeps kube-scheduler out, so that Lease
/// is the default only for a scheduler that also takes over its pods.
// DIVERGES: kube-scheduler's Lease is named `kube-scheduler` by default, whatever its profiles; here it is named after
// the first profile if none is `default-scheduler`.
pub(crate) fn lease(configuration: &SchedulerConfig) -> LeaseName {
    let leader = &configuration.document.leader_election;
    let is_default_scheduler = configuration.profile(DEFAULT_SCHEDULER_NAME).is_some();
    match configuration.profiles.first() {
        Some(first) if !configuration.has_lease_name && !is_default_scheduler => {
            LeaseName::of_scheduler(&leader.resource_namespace, &first.scheduler_name)
        }
        _ => LeaseName { namespace: leader.resource_namespace.clone(), name: leader.resource_name.clone() },
    }
}

/// Returns a seed from the clock. A recording stores it.
pub(crate) fn random_seed() -> u64 {
    #[expect(clippy::disallowed_methods, reason = "the command line reads the clock")]
    let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::from(since_epoch.subsec_nanos()) ^ since_epoch.as_secs().rotate_left(32)
}

/// Returns the kinds to watch: all that the scheduler reads, except those needed only for files and those
/// behind a disabled feature gate.
pub(crate) fn watched_kinds(configuration: &SchedulerConfig) -> Vec<Kind> {
    Kind::ALL
        .iter()
        .copied()
        .filter(|kind| match kind {
            Kind::DeviceClass | Kind::ResourceClaim | Kind::ResourceSlice => {
                configuration.gates.is_enabled(Gate::DynamicResourceAllocation)
            }
            Kind::DeviceTaintRule => configuration.gates.is_enabled(Gate::DRADeviceTaintRules),
            Kind::PodGroup => configuration.gates.is_enabled(Gate::GenericWorkload),
            _ => kind.is_watched(),
        })
        .collect()
}

/// Converts the connection flags.
pub(crate) fn from_args(args: &ConnectionArgs) -> Connection {
    Connection {
        kubeconfig: args.kubeconfig.clone(),
        context: args.context.clone(),
        cluster: args.cluster.clone(),
        user: args.user.clone(),
        server: args.server.clone(),
        token: args.token.clone(),
        impersonate: args.impersonate.clone(),
        impersonate_groups: args.impersonate_groups.clone(),
        impersonate_uid: args.impersonate_uid.clone(),
        impersonate_extra: args.impersonate_extra.clone(),
        client_certificate: args.client_certificate.clone(),
        client_key: args.client_key.clone(),
        username: args.username.clone(),
        password: args.password.clone(),
        certificate_authority: args.certificate_authority.clone(),
        tls_server_name: args.tls_server_name.clone(),
        is_insecure: args.insecure_skip_tls_verify,
        request_timeout: args.request_timeout,
        is_compression_disabled: args.disable_compression,
        ..from_environment()
    }
}

/// Returns the connection that the environment selects without any flag.
pub(crate) fn from_environment() -> Connection {
    let list = std::env::var_os("KUBECONFIG").unwrap_or_default();
    let mut paths: Vec<_> =
        std::env::split_paths(&list).filter(|path| !path.as_os_str().is_empty()).collect();
    if paths.is_empty() {
        paths.extend(std::env::home_dir().map(|home| home.join(".kube").join("config")));
    }

    Connection {
        kubeconfig_list: paths,
        proxies: ProxyVariables::read(directories::environment),
        ..Connection::default()
    }
}
