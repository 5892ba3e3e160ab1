//! `schedscope live`: the console on a live cluster.

use std::collections::BTreeMap;
use std::io::IsTerminal as _;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::Context as _;
use clap::Args;
use schedscope_analysis::provenance::{ClusterSource, Provenance};
use schedscope_api::label::NameFormat;
use schedscope_api::text::clean;
use schedscope_cluster::absence::GiveWay;
use schedscope_cluster::agreement::Comparison;
use schedscope_cluster::heartbeat::Heartbeat;
use schedscope_cluster::line_queue::DropCause;
use schedscope_cluster::login::Login;
use schedscope_cluster::mutation_log::{DefaultAudit, OperatorSettings};
use schedscope_cluster::read_only::ReadOnly;
use schedscope_session::flight::FlightRecorder;
use schedscope_session::live::{Headless, HeadlessEvent, LiveSetup, WriteAccess, spawn};
use schedscope_tui::input::{best_match_sentence, live_incompleteness};
use serde_json::json;

use crate::cli::configuration::config_file;
use crate::cli::configuration::config_request::{ConfigRequest, ConfigText};
use crate::cli::configuration::profiles::ProfileArgs;
use crate::cli::flags::{
    AuditLogArgs, ConnectionArgs, ConsoleArgs, GateArgs, HistoryArgs, OutputFormat, RecordArgs, StallArgs,
};
use crate::cli::live_session::config::{LiveConfig, LiveSchedulers, at_start};
use crate::cli::live_session::headless::{Ending, HeadlessSession, Reporter};
use crate::cli::live_session::{Cluster, SessionPlan, runtime};
use crate::cli::output::data_text;
use crate::cli::output::queued_output::{Output, queue_streams};
use crate::cli::program::Program;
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
    /// Feature gate flags.
    #[command(flatten)]
    pub gates: GateArgs,
    /// Recording flags.
    #[command(flatten)]
    pub record: RecordArgs,
    /// Watch this namespace instead of the context's for the kinds that are forbidden cluster-wide; the view is
    /// then partial and cannot be armed
    #[arg(short = 'n', long, value_name = "NAMESPACE", conflicts_with = "operate")]
    pub namespace: Option<String>,
    /// Act as the scheduler for the configured profiles: bind pods, report their status and preempt
    #[arg(long, conflicts_with_all = ["preset", "substitutes", "ignore_unknown_plugins"])]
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
    pub audit: AuditLogArgs,
    /// Stall detection flags.
    #[command(flatten)]
    pub stall: StallArgs,
    /// Start with scheduling paused
    #[arg(long)]
    pub paused: bool,
    /// Instead of opening the console, print each of the cluster's decisions next to the prediction, until
    /// interrupted
    #[arg(short = 'o', long, value_name = "FORMAT", value_parser = OutputFormat::parser(OutputFormat::BASIC))]
    pub output: Option<OutputFormat>,
    /// Console flags.
    #[command(flatten)]
    pub console: ConsoleArgs,
    /// Flight recorder flags.
    #[command(flatten)]
    pub history: HistoryArgs,
}

/// Opens the console, or prints decisions with `--output`, and returns the exit code.
pub(super) fn run(args: &LiveArgs, program: &Program) -> anyhow::Result<u8> {
    if args.output.is_some() || !std::io::stderr().is_terminal() {
        queue_streams()?;
    }

    // Validate everything before the terminal is initialized.
    let options = console::options(&args.console, program)?;
    history::validate(&args.history, &args.record)?;
    let heartbeat = args.stall.heartbeat()?;
    if let Some(namespace) = &args.namespace
        && let Some(error) = NameFormat::DNS_1123_LABEL.errors(namespace).next()
    {
        anyhow::bail!("--namespace {namespace:?}: {error}");
    }

    let request = if args.operate {
        ConfigRequest::strict(args.config.as_deref(), &args.gates)?
    } else {
        ConfigRequest::new(ConfigText::read(args.config.as_deref())?, &args.gates, &args.profiles)
    };
    request.select_any(program)?;

    let network = runtime("network")?;
    let login = Login::default();
    let (setup, provenance) =
        network.block_on(prepare(args, &request, program, &login, heartbeat.clone()))?;
    let flight = setup.flight.clone();

    if let Some(format) = args.output {
        console::start_plain_log(&args.console)?;
        let mut printer = Printer { format, provenance, server: setup.target.server.clone(), warning: None };
        let (headless, monitor) = Headless::new(true);
        let session = HeadlessSession::start(setup, headless, monitor, network)?;
        let (_, is_clean) = runtime("output")?.block_on(session.run(&mut printer))?;
        check_exit(is_clean, flight.as_ref(), &heartbeat)?;
        return Ok(exit_code::OK);
    }

    schedscope_tui::check(options.is_plain).map_err(|error| console::with_hint(&error))?;
    console::start_log(&args.console, &options.log)?;
    login.give_terminal_to_console();
    let (session, thread) = spawn(setup, network).context("starting the session")?;
    let reason = schedscope_tui::run(session, options).map_err(|error| console::with_hint(&error));

    let is_clean = thread.wait();
    history::finish(flight.as_ref())?;
    check_exit(is_clean, flight.as_ref(), &heartbeat)?;
    Ok(exit_code::from_console(reason?))
}

/// Fails if the session's thread has stalled or panicked.
fn check_exit(is_clean: bool, flight: Option<&FlightRecorder>, heartbeat: &Heartbeat) -> anyhow::Result<()> {
    anyhow::ensure!(
        !heartbeat.has_stalled(),
        "the scheduler made no progress for --stall-timeout; raise it if one scheduling cycle takes that long"
    );
    // The console no longer shows where the panic's recording is.
    let saved = flight.and_then(FlightRecorder::take_event).map(|event| format!("; {event}"));
    anyhow::ensure!(is_clean, "the session has ended with a panic{}", saved.unwrap_or_default());
    Ok(())
}

/// Prints the events of the session for `--output`.
struct Printer {
    format: OutputFormat,
    provenance: Provenance,
    server: String,
    /// The last printed warning that the watched cluster state is incomplete.
    warning: Option<String>,
}

impl Reporter for Printer {
    fn report(&mut self, event: HeadlessEvent) -> anyhow::Result<()> {
        let (object, lines) = match event {
            // The notices report the election.
            HeadlessEvent::Leadership(_) => return Ok(()),
            HeadlessEvent::Started(informers) => {
                let states: BTreeMap<&str, &str> =
                    informers.iter().map(|row| (row.kind.resource(), row.state.as_str())).collect();
                let mut object = serde_json::to_value(&self.provenance)?;
                object["started"] = json!(self.server);
                object["informers"] = json!(states);
                (object, vec![format!("watching {}", self.server), self.provenance.to_string()])
            }
            HeadlessEvent::Reviewed(informers, input) => {
                let warning = live_incompleteness(&informers, &input);
                if std::mem::replace(&mut self.warning, warning.clone()) == warning {
                    return Ok(());
                }
                let line = warning.as_ref().map(|text| format!("warning: {text}"));
                (json!({"warning": warning}), vec![line.unwrap_or_else(|| "every kind is synced".to_owned())])
            }
            HeadlessEvent::Notice(text) => (json!({"notice": text}), vec![text]),
            HeadlessEvent::Compared { comparison, is_partial } => {
                let Comparison { at, pod, ours, theirs, agreement, explanation, .. } = comparison;
                let ours = ours.map(|it| it.to_string());
                let agreement = agreement.as_str();
                let object = json!({
                    "at": at.to_rfc3339_micros(),
                    "pod": pod.to_string(),
                    "ours": ours,
                    "theirs": theirs.to_string(),
                    "agreement": agreement,
                    "why": &*explanation,
                    "partial": is_partial,
                });
                let ours = ours.as_deref().unwrap_or("-");
                (object, vec![format!("{agreement:9}  {pod}  ours {ours}  theirs {theirs}  {explanation}")])
            }
            HeadlessEvent::BestMatch(best) => {
                let message = best_match_sentence(&best);
                let object = json!({
                    "match": best.name(),
                    "bindings": best.matched.total,
                    "matched": best.matched.count,
                    "matchedByCurrent": best.current.count,
                    "message": message,
                });
                (object, vec![format!("warning: {message}")])
            }
        };

        match self.format {
            OutputFormat::Json => Output::Stdout.write(format!("{object}\n")),
            OutputFormat::Yaml => Output::Stdout.write(format!("---\n{}", data_text(self.format, &object)?)),
            _ => {
                lines.iter().for_each(|line| Output::Stdout.write(format!("{}\n", clean(line))));
            }
        }
        Ok(())
    }

    fn ending(&self) -> anyhow::Result<Option<Ending>> {
        match Output::Stdout.failure() {
            Some(error @ DropCause::Write(_)) => Err(error).context("writing to standard output"),
            _ => Ok(None),
        }
    }
}

/// Connects to the cluster, selects the configuration, and builds the session.
async fn prepare(
    args: &LiveArgs,
    request: &ConfigRequest,
    program: &Program,
    login: &Login,
    heartbeat: Heartbeat,
) -> anyhow::Result<(LiveSetup, Provenance)> {
    let absence = args.stall.absence_policy(GiveWay::Disarm)?;
    let connection = connection::from_args(&args.connection);
    let (cluster, client) = Cluster::connect(&connection, login).await?;

    let schedulers = if args.operate {
        LiveSchedulers::default()
    } else {
        LiveSchedulers::read(&cluster.client, args.namespace.as_deref(), request, program).await?
    };
    let LiveConfig { resolved, inventory, alternatives } =
        schedulers.resolve(request, &cluster.versions, program)?;
    let omits_extenders = !args.operate && !args.profiles.allow_extenders;
    resolved.print(&at_start(&inventory, &resolved.config, omits_extenders));
    let provenance = Provenance {
        source: ClusterSource::Context(cluster.target.context.clone()),
        kubernetes: resolved.version,
        scheduler_configuration: resolved.origin.clone(),
    };

    let config = &resolved.config;
    if args.operate {
        config_file::refuse_rules(config)?;
    }
    let writes = if resolved.is_verbatim && config_file::first_rule(config).is_none() {
        let election = connection::election(args.leader_elect, config);
        Ok(WriteAccess { client, election, watchdog: Arc::default(), registry: None, is_armed: args.operate })
    } else {
        Err(ReadOnly::Adapted)
    };

    let kubectl = connection.kubectl_flags(&cluster.target);
    let operator = connection::operator_settings(&args.audit, args.serve_anyway, config, kubectl)?;
    let path = directories::state_file("audit.jsonl", &directories::environment);
    let default_audit = Some(DefaultAudit { path, rotation: args.audit.rotation() });

    let namespace =
        args.namespace.as_deref().unwrap_or(cluster.client.as_client().default_namespace()).to_owned();
    let plan = SessionPlan {
        config,
        inventory,
        alternatives,
        options: setup::options(config, connection::random_seed(), RunMode::Console),
        writes,
        operator: OperatorSettings { default_audit, absence, ..operator },
        allows_extenders: args.profiles.allow_extenders,
        fallback_namespace: (!args.operate).then_some(&*namespace),
        is_running: !args.paused,
        heartbeat,
        history: &args.history,
        record: &args.record,
    };
    Ok((plan.build(cluster, program)?, provenance))
}
