//! `schedscope serve`: runs as a headless scheduler, or as an observer of the cluster's own.
//!
//! Follows `cmd/kube-scheduler/app`: leader election is on by default, health and metrics endpoints are
//! served, and the process exits when it loses the lease.

pub(super) mod args;
mod https;
mod log_reporter;
mod metric_flags;

use std::collections::BTreeMap;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context as _, bail};
use schedscope_analysis::warnings::cluster_warnings;
use schedscope_api::inventory::Inventory;
use schedscope_api::{KubernetesVersion, ObjectStore};
use schedscope_cluster::absence::GiveWay;
use schedscope_cluster::clock::local_now;
use schedscope_cluster::connect::{self, Connection};
use schedscope_cluster::leader_election::LeaseName;
use schedscope_cluster::lease::ElectionOptions;
use schedscope_cluster::login::Login;
use schedscope_cluster::metrics::families::Metric;
use schedscope_cluster::metrics::registry::Registry;
use schedscope_cluster::mutation_log::OperatorSettings;
use schedscope_cluster::read_only::ReadOnly;
use schedscope_files::{Output, secret_file};
use schedscope_scheduler::config::v1::DEFAULT_SCHEDULER_NAME;
use schedscope_scheduler::config::view::yaml_documents;
use schedscope_scheduler::config::{FeatureGates, SchedulerConfig};
use schedscope_scheduler::framework::RequestOptions;
use schedscope_session::live::{Headless, WriteAccess};
use schedscope_session::serving::cluster_metrics::ClusterMetrics;
use schedscope_session::serving::health::{Health, ProcessState};
use schedscope_session::serving::http::Endpoints;
use schedscope_session::serving::zpages::ZPages;
#[cfg(unix)]
use schedscope_tui::remote;
use serde_json::json;
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;

use crate::cli::commands::serve::args::{LogArgs, ServeArgs};
use crate::cli::commands::serve::https::listen;
use crate::cli::commands::serve::log_reporter::LogReporter;
use crate::cli::configuration::config_file;
use crate::cli::configuration::config_request::{ConfigRequest, ConfigText};
use crate::cli::flags::GateArgs;
use crate::cli::live_session::config::{LiveConfig, LiveSchedulers, at_start};
use crate::cli::live_session::headless::{Ending, HeadlessSession};
use crate::cli::live_session::{Cluster, SessionPlan, runtime};
use crate::cli::logging::klog::{Klog, LogFormat};
use crate::cli::output::{print, queued_output};
use crate::cli::program::Program;
use crate::cli::sources::connection;
use crate::cli::sources::setup::{self, RunMode};
use crate::cli::{exit_code, history};

/// The factor by which `renewDeadline` must exceed `retryPeriod` (`JitterFactor`).
const JITTER: f64 = 1.2;

/// Runs until a stop signal arrives, the lease is lost or the scheduler stalls, and returns the exit code. `flags` has the
/// value of each flag.
pub(super) fn run(
    args: &ServeArgs,
    flags: BTreeMap<String, String>,
    program: &Program,
) -> anyhow::Result<u8> {
    if matches!(args.version.as_str(), "true" | "raw") {
        print(concat!("schedscope ", env!("CARGO_PKG_VERSION"), "\n"))?;
        return Ok(exit_code::OK);
    }

    queued_output::queue_streams()?;
    args.check_mode()?;
    history::validate(&args.history, &args.record)?;
    let heartbeat = args.stall.heartbeat()?;
    let absence = args.stall.absence_policy(GiveWay::Resume)?;
    let started = local_now();

    let request = if args.observe {
        ConfigRequest::new(ConfigText::read(args.config.as_deref())?, &gates(args)?, &args.profiles)
    } else {
        ConfigRequest::strict(args.config.as_deref(), &gates(args)?)?
    };

    // The configuration names the cluster, whose version determines the configuration's defaults.
    let provisional = with_flags(request.select_any(program)?.config, args);
    if !args.observe {
        config_file::refuse_rules(&provisional)?;
    }
    let election = election(&provisional)?;
    let lease_name = election.as_ref().map(|(lease, _)| lease.name.clone()).unwrap_or_default();

    start_log(&args.log)?;
    if let Some(path) = &args.write_config_to {
        log_flags_without_effect(args);
        write_config(path, &provisional).with_context(|| format!("--write-config-to: {}", path.display()))?;
        return Ok(exit_code::OK);
    }

    let metric_filter = args.metrics.filter()?;
    let connection = select_cluster(args, &provisional)?;
    log_flags_without_effect(args);

    let serving = runtime("serve")?;
    let network = runtime("network")?;
    let (cluster, client) = network.block_on(Cluster::connect(&connection, &Login::default()))?;

    let (version, configuration, inventory, alternatives) = if args.observe {
        let schedulers = network.block_on(LiveSchedulers::read(&cluster.client, None, &request, program))?;
        let LiveConfig { resolved, inventory, alternatives } =
            schedulers.resolve(&request, &cluster.versions, program)?;
        resolved.notes.iter().for_each(|note| tracing::info!("{note}"));
        (resolved.version, resolved.config, inventory, alternatives)
    } else {
        let selection = request.select(cluster.versions.detected_version(), program)?;
        let inventory = Inventory { version: Some(selection.version), ..cluster.versions.clone() };
        (selection.version, selection.config, inventory, Vec::new())
    };
    let configuration = with_flags(configuration, args);

    let role = if args.observe { "Observer of the Kubernetes Scheduler" } else { "Kubernetes Scheduler" };
    tracing::info!(
        version = env!("CARGO_PKG_VERSION"),
        kubernetes = %version.release,
        clusterVersion = %version.cluster.version,
        versionSource = version.cluster.source.code(),
        "Starting {role}"
    );
    let omissions = at_start(&inventory, &configuration, args.observe && !args.profiles.allow_extenders);
    for warning in cluster_warnings(&ObjectStore::default(), &omissions).iter() {
        tracing::warn!("{}", warning.message());
    }

    let registry = Arc::new(Registry::new(metric_filter.clone()));
    set_static_metrics(&registry, &configuration.gates);
    let state = Arc::new(ProcessState { heartbeat: heartbeat.clone(), ..ProcessState::default() });
    let is_elected = election.is_some();
    if let Some((lease, _)) = &election {
        let lock = format!("{}/{}", lease.namespace, lease.name);
        tracing::info!(lock, "Attempting to acquire leader lease...");
        registry.set(Metric::LeaderElectionMasterStatus, &[&lease_name], 0.0);
    }

    let target = &cluster.target;
    if target.is_insecure {
        tracing::warn!(server = target.server, "The API server certificate is not verified");
    }
    let access = WriteAccess {
        client,
        election,
        watchdog: Arc::clone(&state.watchdog),
        registry: Some(Arc::clone(&registry)),
        is_armed: true,
    };

    let kubectl = connection.kubectl_flags(target);
    let operator = connection::operator_settings(&args.audit, args.serve_anyway, &configuration, kubectl)?;

    // Tracing starts disabled and is enabled only while a console is attached.
    let mut options = setup::options(&configuration, connection::random_seed(), RunMode::Headless);
    options.queue.pod_max_in_unschedulable_pods_duration = args.client.pod_max_in_unschedulable_pods_duration;
    let plan = SessionPlan {
        config: &configuration,
        inventory,
        alternatives,
        options,
        // An observer drops the only client that can write.
        writes: (!args.observe).then_some(access).ok_or(ReadOnly::Observer),
        operator: OperatorSettings { write_verbosity: Some(3), absence, ..operator },
        allows_extenders: args.profiles.allow_extenders,
        fallback_namespace: None,
        is_running: true,
        heartbeat,
        history: &args.history,
        record: &args.record,
    };
    let setup = plan.build(cluster, program)?;

    let (headless, monitor) = Headless::new(args.observe);
    let audit = setup.operator.audit.as_ref().map(|audit| ("audit", audit.dropped()));
    let endpoints = Arc::new(Endpoints {
        health: Health::new(Arc::clone(&state), Arc::clone(&registry), is_elected),
        state,
        registry,
        cluster_metrics: ClusterMetrics::new(args.observe, metric_filter),
        configz: configz(&configuration),
        zpages: ZPages { started, gates: configuration.gates, flags: with_defaults(flags, &configuration) },
        flight: setup.flight.clone(),
        dropped_lines: audit.into_iter().chain(queued_output::dropped_lines()).collect(),
        engine: monitor.engine.clone(),
        requests: RequestOptions::from_gates(&configuration.gates),
    });
    serving.block_on(listen(&args.server, &endpoints))?;

    let session = HeadlessSession::start(setup, headless, monitor, network)?;
    #[cfg(unix)]
    let _consoles = match &args.console_socket {
        None => None,
        Some(path) => {
            let path = crate::cli::console::socket::path(path.as_ref())?;
            let _context = serving.enter();
            let server = remote::server::open(&path, Arc::clone(&session.handle), endpoints.flight.clone())
                .with_context(|| format!("--console-socket: {}", path.display()))?;
            tracing::info!(socket = %path.display(), "Consoles may attach");
            Some(server)
        }
    };

    let watching = Arc::clone(&endpoints);
    serving.spawn(async move { watching.watch_for_sync().await });
    match serving.block_on(session.run(&mut LogReporter::new(&endpoints, lease_name)))? {
        (Ending::Signal, true) => return Ok(exit_code::OK),
        (Ending::LeaseLost, _) => tracing::error!("Leaderelection lost"),
        (Ending::Stalled, _) => {
            tracing::error!("Exiting, because the scheduler made no progress for --stall-timeout");
        }
        (_, is_clean) => tracing::error!(panicked = !is_clean, "The session has ended"),
    }
    Ok(exit_code::LEASE_LOST)
}

/// Returns the connection to the cluster, and logs its server. Sends no request.
fn select_cluster(args: &ServeArgs, configuration: &SchedulerConfig) -> anyhow::Result<Connection> {
    let kubeconfig = PathBuf::from(&configuration.document.client_connection.kubeconfig);
    let connection = Connection {
        kubeconfig: Some(kubeconfig).filter(|path| !path.as_os_str().is_empty()),
        context: args.client.context.clone(),
        server: args.master.clone(),
        ..connection::from_environment()
    };
    let (_, target) = connect::configure(&connection)?;

    // The current context is whichever cluster the user has last worked on, and nearly all of its pods have this profile.
    let is_named =
        connection.kubeconfig.is_some() || connection.context.is_some() || connection.server.is_some();
    let mut profiles = configuration.document.profiles.iter();
    let serves_default = profiles.any(|it| it.scheduler_name.as_deref() == Some(DEFAULT_SCHEDULER_NAME));
    if serves_default && !args.observe && target.is_from_kubeconfig && !is_named {
        bail!(
            "not started: serve would become {DEFAULT_SCHEDULER_NAME} of the current context {:?} ({}). \
             Name the cluster with --context or --kubeconfig, or use --observe, which never writes",
            target.context,
            target.server
        );
    }

    tracing::info!(server = target.server, context = target.context, "Connecting to the API server");
    Ok(connection)
}

fn log_flags_without_effect(args: &ServeArgs) {
    for (flag, reason) in args.without_effect() {
        tracing::info!(flag, reason, "Flag has no effect");
    }
}

fn start_log(args: &LogArgs) -> anyhow::Result<()> {
    let splits_streams = match args.logging_format {
        LogFormat::Text => args.log_text_split_stream,
        LogFormat::Json => args.log_json_split_stream,
    };
    let klog = Klog { format: args.logging_format, verbosity: args.verbosity, splits_streams };
    crate::cli::logging::log_filter::registry().with(klog).try_init().context("starting the log")
}

/// Returns the flags that select the release and its gates, with `--emulated-version` applied.
fn gates(args: &ServeArgs) -> anyhow::Result<GateArgs> {
    let mut gates = args.gates.clone();
    for entry in &args.emulated_version {
        let text = entry.trim();
        let version: KubernetesVersion = (text.strip_prefix("kube=").unwrap_or(text).parse())
            .with_context(|| format!("--emulated-version {entry:?}"))?;
        if gates.kubernetes_version.get_or_insert(version).without_patch() != version.without_patch() {
            bail!("--emulated-version {entry:?} conflicts with another version on the command line");
        }
    }
    Ok(gates)
}

fn write_config(path: &Path, configuration: &SchedulerConfig) -> anyhow::Result<()> {
    let text = yaml_documents([configuration.document.to_document()])?;

    // As with kube-scheduler, the path can be `/dev/stdout` or a pipe.
    if path.symlink_metadata().is_ok_and(|existing| !existing.is_file()) {
        secret_file::options().truncate(true).open(path)?.write_all(text.as_bytes())?;
    } else {
        Output::new(path).replacing(true).write(text)?;
    }
    tracing::info!(file = %path.display(), "Wrote configuration");
    Ok(())
}

/// Gives each flag that is not set and has a field in the configuration the value of that field.
fn with_defaults(
    mut flags: BTreeMap<String, String>,
    configuration: &SchedulerConfig,
) -> BTreeMap<String, String> {
    let document = &configuration.document;
    let client = &document.client_connection;
    let leader = &document.leader_election;

    for (flag, field) in [
        ("contention-profiling", document.enable_contention_profiling.unwrap_or_default().to_string()),
        ("kube-api-burst", client.burst.to_string()),
        ("kube-api-content-type", client.content_type.clone()),
        ("kube-api-qps", client.qps.to_string()),
        ("leader-elect", leader.leader_elect.unwrap_or_default().to_string()),
        ("leader-elect-lease-duration", leader.lease_duration.to_string()),
        ("leader-elect-renew-deadline", leader.renew_deadline.to_string()),
        ("leader-elect-resource-lock", leader.resource_lock.clone()),
        ("leader-elect-resource-name", leader.resource_name.clone()),
        ("leader-elect-resource-namespace", leader.resource_namespace.clone()),
        ("leader-elect-retry-period", leader.retry_period.to_string()),
        ("profiling", document.enable_profiling.unwrap_or_default().to_string()),
    ] {
        if let Some(value) = flags.get_mut(flag).filter(|value| value.is_empty()) {
            *value = field;
        }
    }

    flags
}

/// Applies the flags that override fields of the configuration.
fn with_flags(mut configuration: SchedulerConfig, args: &ServeArgs) -> SchedulerConfig {
    // `/configz` and `--write-config-to` show the Lease that is used.
    configuration.document.leader_election.resource_name = connection::lease(&configuration).name;
    configuration.has_lease_name = true;

    let leader = &mut configuration.document.leader_election;
    let flags = &args.election;
    leader.leader_elect = Some(!args.observe && flags.leader_elect.or(leader.leader_elect).unwrap_or(true));
    for (flag, field) in [
        (&flags.leader_elect_resource_name, &mut leader.resource_name),
        (&flags.leader_elect_resource_namespace, &mut leader.resource_namespace),
        (&flags.leader_elect_resource_lock, &mut leader.resource_lock),
    ] {
        if let Some(value) = flag {
            field.clone_from(value);
        }
    }

    for (flag, field) in [
        (flags.leader_elect_lease_duration, &mut leader.lease_duration),
        (flags.leader_elect_renew_deadline, &mut leader.renew_deadline),
        (flags.leader_elect_retry_period, &mut leader.retry_period),
    ] {
        if let Some(value) = flag {
            field.0 = i64::try_from(value.as_nanos()).unwrap_or(i64::MAX);
        }
    }

    let document = &mut configuration.document;
    let flags = &args.client;
    let client = &mut document.client_connection;
    // The configuration of an observer is that of another scheduler, and names that scheduler's credentials.
    if args.observe {
        client.kubeconfig.clear();
    }
    // DIVERGES: kube-scheduler ignores `--kubeconfig` if `--config` is set; here it applies if the configuration names no
    // kubeconfig.
    if client.kubeconfig.is_empty()
        && let Some(path) = &flags.kubeconfig
    {
        client.kubeconfig = path.display().to_string();
    }

    if args.config.is_none() {
        client.qps = flags.kube_api_qps.unwrap_or(client.qps);
        client.burst = flags.kube_api_burst.unwrap_or(client.burst);
        if let Some(content_type) = &flags.kube_api_content_type {
            client.content_type.clone_from(content_type);
        }
        document.enable_profiling = flags.profiling.or(document.enable_profiling);
        document.enable_contention_profiling =
            flags.contention_profiling.or(document.enable_contention_profiling);
    }

    configuration
}

/// Returns the validated lease and options for leader election, or `None` if leader election is disabled.
fn election(configuration: &SchedulerConfig) -> anyhow::Result<Option<(LeaseName, ElectionOptions)>> {
    let Some((lease, options)) = connection::election(None, configuration) else { return Ok(None) };
    if options.lease_duration <= options.renew_deadline {
        bail!("leader election: leaseDuration must be greater than renewDeadline");
    }
    if options.renew_deadline.as_secs_f64() <= JITTER * options.retry_period.as_secs_f64() {
        bail!("leader election: renewDeadline must be greater than retryPeriod*JitterFactor");
    }
    if options.retry_period.is_zero() {
        bail!("leader election: retryPeriod must be greater than zero");
    }
    Ok(Some((lease, options)))
}

/// Sets the static metrics: feature gates, build info and version.
fn set_static_metrics(registry: &Registry, gates: &FeatureGates) {
    for (gate, spec) in gates.release().gates() {
        let stage = spec.stage.as_str();
        let number = if gates.is_enabled(gate) { 1.0 } else { 0.0 };
        registry.set(Metric::KubernetesFeatureEnabled, &[gate.as_str(), stage], number);
    }

    let version = &gates.release().to_string();
    let mut parts = version.trim_start_matches('v').split('.');
    let major = parts.next().unwrap_or_default();
    let minor = parts.next().unwrap_or_default();
    let platform = format!("{}/{}", std::env::consts::OS, std::env::consts::ARCH);
    let labels = ["", "rustc", "", "", version, "", major, minor, &platform];
    registry.set(Metric::KubernetesBuildInfo, &labels, 1.0);

    let binary = format!("{major}.{minor}");
    let previous_minor = minor.parse::<u32>().map(|minor| format!("{major}.{}", minor.saturating_sub(1)));
    let labels = [&binary, "kube", &binary, &previous_minor.unwrap_or_default()];
    registry.set(Metric::VersionInfo, &labels, 1.0);

    registry.count_families();
}

/// Returns the response body of `/configz`.
fn configz(configuration: &SchedulerConfig) -> String {
    json!({"componentconfig": configuration.document.to_document()}).to_string()
}
