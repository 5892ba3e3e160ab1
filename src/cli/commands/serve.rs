//! `schedscope serve`: runs as a headless scheduler.
//!
//! Follows `cmd/kube-scheduler/app`: leader election is on by default, health and metrics endpoints are
//! served, and the process exits when it loses the lease.

pub(super) mod args;
mod https;
mod metric_flags;

use std::collections::BTreeMap;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Context as _, bail};
use kube::Client;
use schedscope_analysis::assumed::cluster_warnings;
use schedscope_api::inventory::Inventory;
use schedscope_api::{KubernetesVersion, ObjectStore};
use schedscope_cluster::clock::now;
use schedscope_cluster::connect::{self, Connection, Target};
use schedscope_cluster::engine::{Engine, Mode};
use schedscope_cluster::exec_auth::Terminal;
use schedscope_cluster::extender::HttpTransport;
use schedscope_cluster::heartbeat::Heartbeat;
use schedscope_cluster::leader_election::LeaseName;
use schedscope_cluster::leadership::Leadership;
use schedscope_cluster::lease::ElectionOptions;
use schedscope_cluster::metrics::families::Metric;
use schedscope_cluster::metrics::meter::SchedulerMeter;
use schedscope_cluster::metrics::registry::Registry;
use schedscope_cluster::mutation_log::OperatorSettings;
use schedscope_cluster::version::read_versions;
use schedscope_recording::{Header, secret_file};
use schedscope_scheduler::config::view::yaml_documents;
use schedscope_scheduler::config::{FeatureGates, SchedulerConfig};
use schedscope_scheduler::framework::RequestOptions;
use schedscope_scheduler::framework::extender::Extender;
use schedscope_session::live::{HeadlessHooks, LiveSetup, SessionThread, spawn};
use schedscope_session::serving::health::{Health, ProcessState};
use schedscope_session::serving::http::Endpoints;
use schedscope_session::serving::zpages::ZPages;
use schedscope_session::{Command, RunCommand, SessionHandle};
#[cfg(unix)]
use schedscope_tui::remote;
use serde_json::json;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::{mpsc, watch};
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;

use crate::cli::commands::serve::args::{LogArgs, ServeArgs};
use crate::cli::commands::serve::https::listen;
use crate::cli::configuration::config_file;
use crate::cli::configuration::config_request::ConfigRequest;
use crate::cli::flags::GateArgs;
use crate::cli::logging::klog::{Klog, LogFormat};
use crate::cli::output::{print, queued_output};
use crate::cli::program::Program;
use crate::cli::signals::StopSignals;
use crate::cli::sources::connection;
use crate::cli::sources::setup::{self, RunMode};
use crate::cli::{exit_code, history};

/// Maximum time to wait for in-flight writes at shutdown.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);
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
    history::validate(&args.history, &args.record)?;
    let heartbeat = args.stall.heartbeat()?;
    let started = now();
    let request = ConfigRequest::strict(args.config.as_deref(), &gates(args)?)?;
    // The configuration names the cluster, whose version determines the configuration's defaults.
    let provisional = with_flags(request.select_any(program)?.config, args);
    config_file::refuse_rules(&provisional)?;
    let election = election(&provisional)?;
    let lease_name = election.as_ref().map(|(lease, _)| lease.name.clone()).unwrap_or_default();
    start_log(&args.log)?;
    for (flag, reason) in args.without_effect() {
        tracing::info!(flag, reason, "Flag has no effect");
    }
    if let Some(path) = &args.write_config_to {
        write_config(path, &provisional).with_context(|| format!("--write-config-to: {}", path.display()))?;
        return Ok(exit_code::OK);
    }
    let metric_filter = args.metrics.filter()?;
    let serving = runtime("serve")?;
    let network = runtime("network")?;
    let mut cluster = network.block_on(Cluster::connect(args, &provisional))?;
    let selection = request.select(cluster.inventory.detected_version(), program)?;
    let (version, configuration) = (selection.version, with_flags(selection.config, args));
    cluster.inventory.version = Some(version);
    tracing::info!(
        version = env!("CARGO_PKG_VERSION"),
        kubernetes = %version.release,
        clusterVersion = %version.cluster.version,
        versionSource = version.cluster.source.code(),
        "Starting Kubernetes Scheduler"
    );
    for warning in cluster_warnings(&ObjectStore::default(), &cluster.inventory).iter() {
        tracing::warn!("{}", warning.message());
    }

    let registry = Arc::new(Registry::new(metric_filter));
    set_static_metrics(&registry, &configuration.gates);
    let state = Arc::new(ProcessState { heartbeat: heartbeat.clone(), ..ProcessState::default() });
    let (inspection_sender, inspections) = mpsc::unbounded_channel();
    let (leadership_sender, leadership) = watch::channel(Leadership::None);

    let watchdog = Arc::clone(&state.watchdog);
    let hooks = HeadlessHooks {
        registry: Arc::clone(&registry),
        inspections,
        leadership: leadership_sender,
        watchdog,
    };
    let is_elected = election.is_some();
    if let Some((lease, _)) = &election {
        let lock = format!("{}/{}", lease.namespace, lease.name);
        tracing::info!(lock, "Attempting to acquire leader lease...");
        registry.set(Metric::LeaderElectionMasterStatus, &[&lease_name], 0.0);
    }
    let prepared = prepare(args, (&configuration, program), cluster, &registry, election, hooks, heartbeat);
    let (setup, client) = network.block_on(prepared)?;
    let flight = setup.flight.clone();
    let target = setup.target.clone();
    if target.is_insecure {
        tracing::warn!(server = target.server, "The API server certificate is not verified");
    }
    let audit = setup.operator.audit.as_ref().map(|audit| ("audit", audit.dropped()));
    let endpoints = Arc::new(Endpoints {
        health: Health::new(Arc::clone(&state), Arc::clone(&registry), is_elected),
        state,
        registry,
        configz: configz(&configuration),
        zpages: ZPages { started, gates: configuration.gates, flags: with_defaults(flags, &configuration) },
        flight: flight.clone(),
        dropped_lines: audit.into_iter().chain(queued_output::dropped_lines()).collect(),
        inspections: inspection_sender,
        requests: RequestOptions::from_gates(&configuration.gates),
    });
    serving.block_on(listen(&args.server, &endpoints))?;
    let (session, thread) = spawn(setup, &client, network).context("starting the session")?;
    let session = Arc::new(Mutex::new(session));
    #[cfg(unix)]
    let _consoles = match &args.console_socket {
        None => None,
        Some(path) => {
            let path = crate::cli::console::socket::path(path.as_ref())?;
            let _context = serving.enter();
            let server = remote::server::open(&path, Arc::clone(&session), flight.clone())
                .with_context(|| format!("--console-socket: {}", path.display()))?;
            tracing::info!(socket = %path.display(), "Consoles may attach");
            Some(server)
        }
    };
    let watching = Arc::clone(&endpoints);
    serving.spawn(async move { watching.watch_for_sync().await });
    let end = serving.block_on(wait_for_shutdown(leadership, &endpoints, &lease_name));
    let code = finish(&serving, end?, &session, thread, &endpoints);
    history::finish(flight.as_ref())?;
    code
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
    secret_file::options().create(true).write(true).truncate(true).open(path)?.write_all(text.as_bytes())?;
    tracing::info!(file = %path.display(), "Wrote configuration");
    Ok(())
}

/// Gives each flag that is not set and has a field in the configuration the value of that field.
fn with_defaults(
    mut flags: BTreeMap<String, String>,
    configuration: &SchedulerConfig,
) -> BTreeMap<String, String> {
    let document = &configuration.document;
    let (client, leader) = (&document.client_connection, &document.leader_election);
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

fn runtime(name: &str) -> anyhow::Result<Runtime> {
    let built = Builder::new_multi_thread().worker_threads(2).thread_name(name).enable_all().build();
    built.with_context(|| format!("starting the threads of {name}"))
}

/// Applies the flags that override fields of the configuration.
fn with_flags(mut configuration: SchedulerConfig, args: &ServeArgs) -> SchedulerConfig {
    let leader = &mut configuration.document.leader_election;
    let flags = &args.election;
    leader.leader_elect = flags.leader_elect.or(leader.leader_elect).or(Some(true));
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
    let (document, flags) = (&mut configuration.document, &args.client);
    let client = &mut document.client_connection;
    // DIVERGES: kube-scheduler ignores `--kubeconfig` if `--config` is set; here it applies if the configuration names no
    // kubeconfig.
    if let Some(path) = flags.kubeconfig.as_ref().filter(|_| client.kubeconfig.is_empty()) {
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
    let (major, minor) = (parts.next().unwrap_or_default(), parts.next().unwrap_or_default());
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

/// A cluster that responds.
struct Cluster {
    connection: Connection,
    client: Client,
    target: Target,
    /// The cluster's version.
    inventory: Inventory,
}

impl Cluster {
    async fn connect(args: &ServeArgs, configuration: &SchedulerConfig) -> anyhow::Result<Self> {
        let configured = PathBuf::from(&configuration.document.client_connection.kubeconfig);
        let connection = Connection {
            kubeconfig: Some(configured).filter(|path| !path.as_os_str().is_empty()),
            server: args.master.clone(),
            ..Connection::default()
        };
        let (client, target) = connection::open(&connection, &Terminal::default()).await?;
        let inventory = read_versions(&client).await;
        Ok(Self { connection, client, target, inventory })
    }
}

async fn prepare(
    args: &ServeArgs,
    (configuration, program): (&SchedulerConfig, &Program),
    Cluster { connection, client, target, inventory }: Cluster,
    registry: &Arc<Registry>,
    election: Option<(LeaseName, ElectionOptions)>,
    hooks: HeadlessHooks,
    heartbeat: Heartbeat,
) -> anyhow::Result<(LiveSetup, Client)> {
    let configured = &configuration.document.client_connection;
    let extenders = Extender::all_from_config(&configuration.extenders);
    let transport = Arc::new(HttpTransport::new(&extenders)?);
    // Tracing starts disabled and is enabled only while a console is attached.
    let mut options = setup::options(configuration, connection::random_seed(), RunMode::Headless);
    options.queue.pod_max_in_unschedulable_pods_duration = args.client.pod_max_in_unschedulable_pods_duration;
    let kinds = connection::watched_kinds(configuration);
    let header = Header::new(configuration, &options, now(), &target.context)
        .map(|it| it.with_version(inventory.version));
    let meter = Arc::new(SchedulerMeter::new(Arc::clone(registry)));
    let mut profiles = Vec::new();
    for profile in setup::profiles(configuration, program)? {
        meter.init_profile_metrics(&profile);
        profiles.push(profile.with_meter(Arc::<SchedulerMeter>::clone(&meter)));
    }
    let engine =
        Engine::new(profiles, setup::profiles(configuration, program)?, options, &kinds, Mode::Observe)
            .context("building the scheduler")?
            .with_heartbeat(heartbeat)
            .with_inventory(inventory);
    let flight = history::start(&args.history, &args.record, header, &engine, program)?;
    let kubectl = connection::kubectl_flags(&connection, &target);
    let setup = LiveSetup {
        engine,
        kinds,
        fallback_namespace: None,
        target,
        qps: f64::from(configured.qps),
        burst: u32::try_from(configured.burst).unwrap_or(100),
        host: connect::host_name(),
        transport,
        is_running: true,
        election,
        is_armed: true,
        flight,
        has_console: false,
        operator: OperatorSettings {
            write_verbosity: Some(3),
            ..connection::operator_settings(&args.audit, args.serve_anyway, configuration, kubectl)?
        },
        headless: Some(hooks),
    };
    Ok((setup, client))
}

/// The reason for shutting down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ShutdownReason {
    /// A stop signal was received.
    Signal,
    /// The leader election lease was lost.
    LeaseLost,
    /// The scheduler's thread has stalled.
    Stalled,
    /// The session ended on its own.
    SessionEnded,
}

async fn wait_for_shutdown(
    mut leadership: watch::Receiver<Leadership>,
    endpoints: &Endpoints,
    lease: &str,
) -> anyhow::Result<ShutdownReason> {
    let mut signals = StopSignals::new().context("waiting for signals")?;
    let mut has_led = false;
    loop {
        tokio::select! {
            () = signals.next() => return Ok(ShutdownReason::Signal),
            () = endpoints.state.heartbeat.stalled() => return Ok(ShutdownReason::Stalled),
            changed = leadership.changed() => {
                if changed.is_err() {
                    return Ok(ShutdownReason::SessionEnded);
                }
                let leadership = leadership.borrow_and_update().clone();
                match leadership {
                    Leadership::Leading => {
                        has_led = true;
                        endpoints.set_leader_gauge(lease, true);
                        tracing::info!(lock = lease, "Successfully acquired lease");
                    }
                    Leadership::Waiting { holder } if !holder.is_empty() => {
                        tracing::info!(lock = lease, holder, "Another instance holds the lease");
                    }
                    Leadership::Refused { reason } => bail!("not started: {reason}; use --serve-anyway to override"),
                    Leadership::None if has_led => {
                        endpoints.set_leader_gauge(lease, false);
                        endpoints.state.has_lost_lease.store(true, Ordering::Relaxed);
                        return Ok(ShutdownReason::LeaseLost);
                    }
                    _ => {}
                }
            }
        }
    }
}

/// Shuts down the session, releases the lease and returns the exit code. After a stop signal, first waits for
/// in-flight writes.
fn finish(
    serving: &Runtime,
    end: ShutdownReason,
    session: &Mutex<SessionHandle>,
    thread: SessionThread,
    endpoints: &Endpoints,
) -> anyhow::Result<u8> {
    let send = |command| session.lock().unwrap_or_else(PoisonError::into_inner).send(command);
    endpoints.state.is_shutting_down.store(true, Ordering::Relaxed);
    if end == ShutdownReason::Signal {
        tracing::info!("Requested to terminate, exiting");
        let is_finished = serving.block_on(async {
            let mut signals = StopSignals::new()?;
            send(Command::Run(RunCommand::Pause));
            let cluster_effects = async {
                while endpoints.has_pending_effects().await {
                    tokio::time::sleep(Duration::from_millis(20)).await;
                }
            };
            tokio::select! {
                () = signals.next() => return Ok::<_, std::io::Error>(false),
                ended = tokio::time::timeout(SHUTDOWN_TIMEOUT, cluster_effects) => if ended.is_err() {
                    tracing::warn!("Timed out waiting for in-flight API calls");
                }
            }
            send(Command::Quit);
            let waiting = tokio::task::spawn_blocking(move || thread.wait());
            tokio::select! {
                () = signals.next() => Ok(false),
                exited_cleanly = waiting => Ok(exited_cleanly.unwrap_or(false)),
            }
        });
        if !is_finished.context("waiting for signals")? {
            // A second signal, or the thread has failed.
            queued_output::flush_before_abort();
            std::process::exit(1);
        }
        return Ok(exit_code::OK);
    }
    send(Command::Quit);
    let exited_cleanly = thread.wait();
    match end {
        ShutdownReason::LeaseLost => tracing::error!("Leaderelection lost"),
        ShutdownReason::Stalled => {
            tracing::error!("Exiting, because the scheduler made no progress for --stall-timeout")
        }
        _ => tracing::error!(panicked = !exited_cleanly, "The session has ended"),
    }
    Ok(exit_code::LEASE_LOST)
}
