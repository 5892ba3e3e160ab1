//! `schedscope live`: the console on a live cluster.

mod config;

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io::IsTerminal as _;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use clap::Args;
use schedscope_api::label::Format;
use schedscope_cluster::clock::now as live_now;
use schedscope_cluster::connect::{self, Connection};
use schedscope_cluster::engine::{Engine, Mode};
use schedscope_cluster::exec_auth::Terminal;
use schedscope_cluster::extender::HttpTransport;
use schedscope_cluster::heartbeat::Heartbeat;
use schedscope_cluster::line_queue::DropCause;
use schedscope_cluster::mutation_log::{DefaultAudit, OperatorSettings};
use schedscope_cluster::version::read_versions;
use schedscope_recording::Header;
use schedscope_scheduler::framework::extender::Extender;
use schedscope_session::flight::FlightRecorder;
use schedscope_session::live::{LiveSetup, SessionThread, spawn};
use schedscope_session::{Command, SessionHandle, SessionView};
use schedscope_tui::widgets::text::clean;
use serde_json::json;
use tokio::runtime::Builder;

use crate::cli::commands::live::config::{LiveConfig, LiveSchedulers};
use crate::cli::configuration::config_file;
use crate::cli::configuration::config_request::{ConfigRequest, ConfigText};
use crate::cli::configuration::embedded_config::TrustArgs;
use crate::cli::configuration::profiles::ProfileArgs;
use crate::cli::flags::{
    AuditArgs, ConnectionArgs, ConsoleArgs, GateArgs, HistoryArgs, OutputFormat, RecordArgs, StallArgs,
};
use crate::cli::output::provenance::{ClusterSource, Provenance};
use crate::cli::output::queued_output::{Output, queue_streams};
use crate::cli::program::Program;
use crate::cli::signals::StopSignals;
use crate::cli::sources::connection;
use crate::cli::sources::setup::{self, RunMode};
use crate::cli::{console, directories, exit_code, history};

/// Arguments of `schedscope live`.
#[derive(Clone, Debug, Args)]
pub struct LiveArgs {
    /// Cluster connection flags.
    #[command(flatten)]
    pub connection: ConnectionArgs,
    /// Use this KubeSchedulerConfiguration, or the one in this ConfigMap, instead of the default
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// Flags that adapt the configuration to the cluster's own scheduler.
    #[command(flatten)]
    pub profiles: ProfileArgs,
    /// Whether the extenders in a ConfigMap are called.
    #[command(flatten)]
    pub trust: TrustArgs,
    /// Feature gate flags.
    #[command(flatten)]
    pub gates: GateArgs,
    /// Recording flags.
    #[command(flatten)]
    pub record: RecordArgs,
    /// Watch this namespace for the kinds that are forbidden cluster-wide; the view is then partial and cannot
    /// be armed
    #[arg(short = 'n', long, value_name = "NAMESPACE", conflicts_with = "operate")]
    pub namespace: Option<String>,
    /// Act as the scheduler for the configured profiles: bind pods, report their status and preempt
    #[arg(long, conflicts_with_all = ["preset", "substitutes", "OmitArgs"])]
    pub operate: bool,
    /// Acquire the leaderElection lease before writing, so that only one instance writes; defaults to the
    /// value in the configuration, or true
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub leader_elect: Option<bool>,
    /// Serve a schedulerName even if another scheduler holds the lease for it
    #[arg(long)]
    pub serve_anyway: bool,
    /// Audit flags.
    #[command(flatten)]
    pub audit: AuditArgs,
    /// Stall detection flags.
    #[command(flatten)]
    pub stall: StallArgs,
    /// Start with scheduling paused
    #[arg(long)]
    pub paused: bool,
    /// Instead of opening the console, print each of the cluster's decisions next to the prediction, until
    /// interrupted
    #[arg(short = 'o', long, value_enum)]
    pub output: Option<OutputFormat>,
    /// Console flags.
    #[command(flatten)]
    pub console: ConsoleArgs,
    /// Flight recorder flags.
    #[command(flatten)]
    pub history: HistoryArgs,
}

/// Interval at which `--output` checks whether standard output has failed, while nothing changes.
const OUTPUT_CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// Opens the console, or prints decisions with `--output`, and returns the exit code.
pub(super) fn run(args: &LiveArgs, program: &Program) -> anyhow::Result<u8> {
    if args.output.is_some() || !std::io::stderr().is_terminal() {
        queue_streams()?;
    }
    // Validate everything before the terminal is initialized.
    let options = console::options(&args.console)?;
    history::validate(&args.history, &args.record)?;
    let heartbeat = args.stall.heartbeat()?;
    if let Some(namespace) = &args.namespace
        && let Some(error) = Format::DNS_1123_LABEL.errors(namespace).next()
    {
        anyhow::bail!("--namespace {namespace:?}: {error}");
    }
    let request = if args.operate {
        ConfigRequest::strict(args.config.as_deref(), &args.gates)?
    } else {
        ConfigRequest::new(ConfigText::read(args.config.as_deref())?, &args.gates, &args.profiles, args.trust)
    };
    request.select_any(program)?;
    let runtime = Builder::new_multi_thread()
        .worker_threads(2)
        .thread_name("network")
        .enable_all()
        .build()
        .context("starting the network threads")?;
    let connection = connection::from_args(&args.connection);
    let terminal = Terminal::default();
    let (setup, provenance, client) =
        runtime.block_on(prepare(args, &connection, &request, program, &terminal, heartbeat.clone()))?;
    let flight = setup.flight.clone();
    if let Some(output) = args.output {
        console::start_plain_log(&args.console)?;
        let (session, thread) = spawn(setup, &client, runtime).context("starting the session")?;
        let code = print(session, &provenance, output, &heartbeat);
        wait_for(thread, flight.as_ref(), &heartbeat)?;
        return code;
    }
    schedscope_tui::check(options.is_plain).map_err(|error| console::with_hint(&error))?;
    console::start_log(&args.console, &options.log)?;
    terminal.take();
    let (session, thread) = spawn(setup, &client, runtime).context("starting the session")?;
    let reason = schedscope_tui::run(session, options).map_err(|error| console::with_hint(&error));
    wait_for(thread, flight.as_ref(), &heartbeat)?;
    Ok(exit_code::from_console(reason?))
}

/// Waits until the session thread has released its resources and exited, and its recordings are written.
fn wait_for(
    session: SessionThread,
    flight: Option<&FlightRecorder>,
    heartbeat: &Heartbeat,
) -> anyhow::Result<()> {
    let is_clean = session.wait();
    // The console no longer shows where the panic's recording is.
    let saved = flight.and_then(FlightRecorder::take_event).map(|event| format!("; {event}"));
    history::finish(flight)?;
    anyhow::ensure!(
        !heartbeat.has_stalled(),
        "the scheduler made no progress for --stall-timeout; raise it if one scheduling cycle takes that long"
    );
    anyhow::ensure!(is_clean, "the session has ended with a panic{}", saved.unwrap_or_default());
    Ok(())
}

/// Prints session updates until a stop signal arrives or the session has failed, and returns the exit code.
fn print(
    mut session: SessionHandle,
    provenance: &Provenance,
    output: OutputFormat,
    heartbeat: &Heartbeat,
) -> anyhow::Result<u8> {
    let runtime = Builder::new_current_thread().enable_all().build().context("waiting for signals")?;
    runtime.block_on(async {
        let mut signals = StopSignals::new()?;
        let mut cursor = PrintCursor::default();
        loop {
            cursor.print(&session.view(), provenance, output)?;
            if let Some(error @ DropCause::Write(_)) = Output::Stdout.failure() {
                return Err(error).context("writing to standard output");
            }
            tokio::select! {
                () = tokio::time::sleep(OUTPUT_CHECK_INTERVAL) => {}
                () = heartbeat.stalled() => break,
                () = signals.next() => break,
                is_alive = session.changed() => if !is_alive { break },
            }
        }
        session.send(Command::Quit);
        Ok(exit_code::OK)
    })
}

/// Tracks which updates have been printed.
#[derive(Default)]
struct PrintCursor {
    has_started: bool,
    warning: Option<String>,
    comparison: u64,
    /// The arguments of the last best match.
    arguments: Option<String>,
    notice: u64,
}

impl PrintCursor {
    fn print(
        &mut self,
        view: &SessionView,
        provenance: &Provenance,
        output: OutputFormat,
    ) -> anyhow::Result<()> {
        let Some(live) = &view.live else { return Ok(()) };
        let mut out = String::new();
        if live.has_started && !self.has_started {
            self.has_started = true;
            let informers: BTreeMap<&str, &str> =
                live.informers.iter().map(|row| (row.kind.resource(), row.state.as_str())).collect();
            match output {
                OutputFormat::Json => {
                    let mut line = serde_json::to_value(provenance)?;
                    line["started"] = json!(live.target.server);
                    line["informers"] = json!(informers);
                    writeln!(out, "{line}")?;
                }
                OutputFormat::Table => {
                    writeln!(
                        out,
                        "watching {}\n{}",
                        clean(&live.target.server),
                        clean(&provenance.to_string())
                    )?;
                }
            }
        }
        // Until the start, the log reports the kinds that fail.
        let warning = schedscope_tui::input::incompleteness(view).filter(|_| live.has_started);
        if warning != self.warning {
            match (output, &warning) {
                (OutputFormat::Json, _) => writeln!(out, "{}", json!({"warning": warning}))?,
                (OutputFormat::Table, Some(text)) => writeln!(out, "warning: {}", clean(text))?,
                (OutputFormat::Table, None) => writeln!(out, "every kind is synced")?,
            }
            self.warning = warning;
        }
        if let Some(notice) = view.notice.as_ref().filter(|notice| notice.number > self.notice) {
            self.notice = notice.number;
            match output {
                OutputFormat::Json => writeln!(out, "{}", json!({"notice": notice.text}))?,
                OutputFormat::Table => writeln!(out, "{}", clean(&notice.text))?,
            }
        }
        let new: Vec<_> =
            live.comparisons.iter().take_while(|comparison| comparison.number > self.comparison).collect();
        for comparison in new.into_iter().rev() {
            let ours = comparison.ours.as_ref().map(ToString::to_string);
            match output {
                OutputFormat::Json => writeln!(
                    out,
                    "{}",
                    json!({
                        "at": comparison.at.to_rfc3339_micros(),
                        "pod": comparison.pod.to_string(),
                        "ours": ours,
                        "theirs": comparison.theirs.to_string(),
                        "agreement": comparison.agreement.as_str(),
                        "why": &*comparison.explanation,
                        "partial": live.partial.is_some(),
                    })
                )?,
                OutputFormat::Table => writeln!(
                    out,
                    "{:9}  {}  ours {}  theirs {}  {}",
                    comparison.agreement.as_str(),
                    clean(&comparison.pod.to_string()),
                    clean(ours.as_deref().unwrap_or("-")),
                    clean(&comparison.theirs.to_string()),
                    clean(&comparison.explanation),
                )?,
            }
            self.comparison = comparison.number;
        }
        if let Some(best) = live.best_match.as_ref().filter(|best| self.arguments != Some(best.arguments())) {
            self.arguments = Some(best.arguments());
            let message = schedscope_tui::input::best_match_sentence(best);
            match output {
                OutputFormat::Json => writeln!(
                    out,
                    "{}",
                    json!({
                        "match": best.name(),
                        "bindings": best.matched.total,
                        "matched": best.matched.count,
                        "matchedByCurrent": best.current.count,
                        "message": message,
                    })
                )?,
                OutputFormat::Table => writeln!(out, "warning: {message}")?,
            }
        }
        for line in out.split_inclusive('\n') {
            Output::Stdout.write(line.to_owned());
        }
        Ok(())
    }
}

/// Connects to the cluster, checks that it responds, and builds the scheduler.
async fn prepare(
    args: &LiveArgs,
    connection: &Connection,
    request: &ConfigRequest,
    program: &Program,
    terminal: &Terminal,
    heartbeat: Heartbeat,
) -> anyhow::Result<(LiveSetup, Provenance, kube::Client)> {
    let (client, target) = connection::open(connection, terminal).await?;
    // With a configuration of its own, the session may be armed, and must serve no other scheduler names.
    let schedulers = if args.operate || args.config.is_some() || program.configuration.is_some() {
        LiveSchedulers::default()
    } else {
        LiveSchedulers::read(&client, args.namespace.as_deref()).await?
    };
    let LiveConfig { resolved, inventory, alternatives } =
        schedulers.resolve(request, &read_versions(&client).await, program)?;
    resolved.print(&inventory);
    let provenance = Provenance {
        source: ClusterSource::Context(target.context.clone()),
        kubernetes: resolved.version,
        scheduler_configuration: resolved.origin.clone(),
    };
    let configuration = &resolved.config;
    if args.operate {
        config_file::refuse_rules(configuration)?;
    }
    let is_analysis_only = !resolved.is_verbatim || config_file::first_rule(configuration).is_some();
    let extenders = Extender::all_from_config(&configuration.extenders);
    let transport = Arc::new(HttpTransport::new(&extenders)?);
    let options = setup::options(configuration, connection::random_seed(), RunMode::Console);
    let kinds = connection::watched_kinds(configuration);
    let header = Header::new(configuration, &options, live_now(), &target.context)
        .map(|it| it.with_version(inventory.version));
    let engine = {
        let profiles = || setup::profiles(configuration, program);
        Engine::new(profiles()?, profiles()?, options, &kinds, Mode::Observe)
    }
    .context("building the scheduler")?
    .with_alternatives(alternatives)
    .with_heartbeat(heartbeat)
    .with_inventory(inventory);
    let flight = history::start(&args.history, &args.record, header, &engine, program)?;
    let kubectl = connection::kubectl_flags(connection, &target);
    let operator = connection::operator_settings(&args.audit, args.serve_anyway, configuration, kubectl)?;
    let path = directories::state_file("audit.jsonl", &directories::environment);
    let default_audit = Some(DefaultAudit { path, rotation: args.audit.rotation() });
    let setup = LiveSetup {
        engine,
        kinds,
        fallback_namespace: args.namespace.as_deref().map(Into::into),
        target,
        qps: f64::from(configuration.document.client_connection.qps),
        burst: u32::try_from(configuration.document.client_connection.burst).unwrap_or(100),
        host: connect::host_name(),
        transport,
        is_running: !args.paused,
        election: connection::election(args.leader_elect, configuration),
        is_armed: args.operate,
        headless: None,
        flight,
        has_console: args.output.is_none(),
        operator: OperatorSettings { is_analysis_only, default_audit, ..operator },
    };
    Ok((setup, provenance, client))
}
