//! `schedscope sandbox --serve-api`: serves the sandbox as a Kubernetes API, with or without the console.

use std::path::Path;
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Context as _, bail};
use schedscope_api::objects::{Namespace, ObjectMeta, Pod, PriorityClass};
use schedscope_api::shell::{ConnectionFlags, ShellCommand};
use schedscope_api::{Object, Str, Time, manifest};
use schedscope_apiserver::quantities_to_strings;
use schedscope_apiserver::server::{BoundListener, Server};
use schedscope_apiserver::watch_cache::WatchCache;
use schedscope_sandbox::scenario::Scenario;
use schedscope_sandbox::scenario::plan::{Expect, Expectation};
use schedscope_sandbox::store::SandboxApi;
use schedscope_sandbox::store::resources::ResourceId;
use schedscope_sandbox::store::unstructured::{self, string_at};
use schedscope_scheduler::config::{DISABLED_SUFFIX, Gate, SchedulerConfig};
use schedscope_session::{RunCommand, SessionHandle, SessionView, Speed, spawn_served};
use serde_json::Value;

use super::kubeconfig::{KubeconfigFile, select_path};
use crate::cli::commands::sandbox::SandboxArgs;
use crate::cli::output::progress;
use crate::cli::output::{print, print_input_warnings, print_notice, print_summary};
use crate::cli::program::Program;
use crate::cli::signals::StopSignals;
use crate::cli::sources::scenario;
use crate::cli::sources::setup::{self, Prepare, Recording, RunMode, Setup};
use crate::cli::{console, exit_code};

/// The namespaces that every cluster has.
const NAMESPACES: [&str; 4] = ["default", "kube-node-lease", "kube-public", "kube-system"];

/// Serves until the console exits or a stop signal arrives, and returns the exit code.
pub(super) fn run(args: &SandboxArgs, program: &Program) -> anyhow::Result<u8> {
    let Some(address) = args.api.serve_api else { bail!("--serve-api is not set") };

    // Validate everything before the terminal is initialized.
    let options = if args.api.no_console { None } else { Some(console::options(&args.console, program)?) };
    options.iter().try_for_each(|options| super::check_before_recording(&args.record, options))?;
    let listener = BoundListener::bind(address).context("--serve-api")?;

    let now = now();
    let setup = build(args, now, program)?;
    let file = select_path(args.api.kubeconfig_out.as_deref())?;

    if let Some(options) = &options {
        schedscope_tui::check(options.is_plain).map_err(|error| console::with_hint(&error))?;
        console::start_log(&args.console, &options.log)?;
    }

    // Resource versions start from the clock, so that they increase across runs and clients cannot confuse
    // two runs.
    let watch_cache = WatchCache::new(now.as_nanos() / 1_000, now);
    let speed = Speed::Times(args.api.speed);
    // Nothing else tells a scenario to wait for a scheduler that is still starting.
    let awaits_scheduler = args.api.no_console && args.api.no_scheduler && args.scenario.scenario.is_some();
    let banner = format!("serving at {}; for kubectl: {}", listener.url(), export_kubeconfig(&file)?);
    let session_cache = Arc::clone(&watch_cache);
    let loaded = setup.load_messages();
    let inventory = Arc::clone(setup.sandbox.inventory());
    let (session, writer) = spawn_served(
        setup.sandbox,
        setup.provenance.source.short_name().into(),
        loaded,
        setup.recording_control,
        session_cache,
        (!args.api.paused && !awaits_scheduler).then_some(speed),
        &banner,
    )
    .context("starting the session")?;

    let server = listener.serve(Arc::clone(&watch_cache), writer);
    let kubeconfig = KubeconfigFile::write(&file, &server.kubeconfig)?;

    let code = match options {
        None => {
            print_summary(&setup.summary);
            for line in &setup.notes {
                print_notice(line);
            }
            print_input_warnings(&inventory);
            if awaits_scheduler {
                print_notice("the scenario starts when a client watches pods");
            }
            serve_headless(&server, &file, session, awaits_scheduler.then_some((&*watch_cache, speed)))
        }
        Some(options) => {
            for line in &setup.notes {
                tracing::info!(target: "load", "{line}");
            }
            tracing::info!(target: "api", "{banner}");
            let reason = schedscope_tui::run(session, options).map_err(|error| console::with_hint(&error));
            reason.map(exit_code::from_console)
        }
    };

    drop(kubeconfig);
    drop(server);
    setup.recorder.map(Recording::finish).transpose()?;
    code
}

/// Builds the sandbox of the files or the scenario.
fn build(args: &SandboxArgs, now: Time, program: &Program) -> anyhow::Result<Setup> {
    let SandboxArgs { input, record, .. } = args;
    let mode = RunMode::Console;
    let prepare: Box<Prepare<'_>> = Box::new(|configuration, api, sources| {
        if args.api.no_scheduler {
            disable_profiles(configuration);
        }
        add_builtin_objects(api, now);
        for error in unstructured::serve_manifests(api, manifest::unstructured(sources).map(as_stored), now) {
            print_notice(&format!("not served: {error}"));
        }
    });

    let Some(name) = &args.scenario.scenario else {
        // Clients create their own pod groups, even in the sample cluster.
        let is_grouping = true;
        let preparation = setup::Preparation {
            start: now,
            is_grouping,
            prepare: Some(prepare),
            progress: &progress::start,
        };
        return setup::build_prepared(input, record, mode, program, preparation);
    };

    let loaded = scenario::load(name, input)?;
    let counts_cycles = |it: &&Expectation| matches!(it.condition, Expect::Totals { preempted, attempts, .. } if preempted.or(attempts).is_some());
    if args.api.no_scheduler
        && let Some(expectation) = loaded.file.plan.expectations().find(counts_cycles)
    {
        bail!(
            "{name}:{}: preempted and attempts count only the built-in scheduler, which --no-scheduler disables",
            expectation.line
        );
    }
    scenario::build_prepared(&loaded, input, record, mode, program, now, Some(prepare))
}

/// Returns an object of a manifest as an API server would store it.
fn as_stored(mut object: Value) -> Value {
    if let Some(id) = ResourceId::of_kind(string_at(&object, "/apiVersion"), string_at(&object, "/kind")) {
        quantities_to_strings(id, &mut object);
    }
    object
}

fn now() -> Time {
    #[expect(clippy::disallowed_methods, reason = "the command line reads the clock")]
    let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Time::from_secs(since_epoch.as_secs())
}

/// Renames all profiles, also in the document that a recording stores.
fn disable_profiles(configuration: &mut SchedulerConfig) {
    for (profile, written) in configuration.profiles.iter_mut().zip(&mut configuration.document.profiles) {
        let name = format!("{}{DISABLED_SUFFIX}", profile.scheduler_name);
        profile.scheduler_name = name.as_str().into();
        written.scheduler_name = Some(name);
    }
}

/// Adds the default namespaces and priority classes.
fn add_builtin_objects(api: &mut SandboxApi, now: Time) {
    let mut namespaces: Vec<Str> = NAMESPACES.map(Str::from).to_vec();
    let in_use = api.objects().iter().map(|object| object.key().namespace);
    namespaces.extend(in_use.filter(|namespace| !namespace.is_empty()));
    namespaces.sort_unstable();
    namespaces.dedup();

    let named = |name: Str| ObjectMeta { name, ..ObjectMeta::default() };
    let namespaces = namespaces.into_iter().map(|name| Object::from(Namespace { metadata: named(name) }));
    let classes = PriorityClass::BUILT_IN.into_iter().map(|(name, value)| {
        Object::from(PriorityClass { metadata: named(name.into()), value, ..PriorityClass::default() })
    });
    for object in namespaces.chain(classes) {
        // An existing object is kept.
        let _ = api.create(object, now);
    }
}

/// Returns the shell command that points kubectl at a kubeconfig file.
fn export_kubeconfig(file: &Path) -> anyhow::Result<String> {
    let export = ShellCommand::new("export").arg(&format!("KUBECONFIG={}", file.display()));
    export.line(&ConnectionFlags::default()).context("--kubeconfig-out")
}

/// Serves until a stop signal or the end of the scenario. With `start`, the session is paused until a client watches pods.
fn serve_headless(
    server: &Server,
    file: &Path,
    mut session: SessionHandle,
    mut start: Option<(&WatchCache, Speed)>,
) -> anyhow::Result<u8> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().context("starting")?;
    runtime.block_on(async {
        let mut signals = StopSignals::new().context("waiting for signals")?;
        print(&format!("{}\n{}\n", server.url, export_kubeconfig(file)?))?;

        loop {
            tokio::select! {
                () = signals.next() => {
                    if !session.view().input.has_scenario {
                        return Ok(exit_code::OK);
                    }
                    print_notice("the scenario was stopped before its end");
                    return Ok(exit_code::INCONCLUSIVE);
                }
                Some(speed) = async move { start?.0.pods_watched().await; Some(start?.1) } => {
                    start = None;
                    session.send(RunCommand::SetSpeed(speed));
                    session.send(RunCommand::Continue);
                }
                is_alive = session.changed() => if !is_alive {
                    bail!("the session has ended");
                }
            }

            let view = session.view();
            if let Some(failure) = &view.failure {
                bail!("the session has ended: {failure}");
            }
            if let Some(finished) = &view.finished_scenario {
                return report(finished, &view);
            }
        }
    })
}

/// Prints the result of a scenario, and returns the exit code.
fn report(finished: &Scenario, view: &SessionView) -> anyhow::Result<u8> {
    print(&scenario::report(finished))?;

    let scheduler = &view.scheduler;
    let is_own = |pod: &&Arc<Pod>| scheduler.profiles.names().any(|name| *name == pod.spec.scheduler_name);
    if let Some(pod) = finished.grouped_pod().filter(is_own)
        && !scheduler.gates.is_enabled(Gate::GenericWorkload)
    {
        print_notice(&format!(
            "the result is inconclusive: without feature gates, the group of {} is ignored",
            pod.key()
        ));
        return Ok(exit_code::INCONCLUSIVE);
    }
    Ok(if scenario::has_passed(finished) { exit_code::OK } else { exit_code::PENDING })
}
