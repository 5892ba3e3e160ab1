//! `schedscope sandbox --serve-api`: serves the sandbox as a Kubernetes API, with or without the console.

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Context as _, bail};
use schedscope_api::objects::{Namespace, ObjectMeta, PriorityClass};
use schedscope_api::shell::{ConnectionFlags, ShellCommand};
use schedscope_api::{Object, Str, Time, manifest};
use schedscope_apiserver::server::{BoundListener, Server};
use schedscope_apiserver::watch_cache::WatchCache;
use schedscope_files::secret_file;
use schedscope_sandbox::store::{SandboxApi, unstructured};
use schedscope_scheduler::config::SchedulerConfig;
use schedscope_session::{SessionHandle, Speed, spawn_served};

use crate::cli::commands::sandbox::SandboxArgs;
use crate::cli::output::{print, print_input_warnings, print_notice, print_summary};
use crate::cli::program::Program;
use crate::cli::signals::StopSignals;
use crate::cli::sources::setup::{self, Recording, RunMode};
use crate::cli::{console, directories, exit_code};

/// The namespaces that every cluster has.
const NAMESPACES: [&str; 4] = ["default", "kube-node-lease", "kube-public", "kube-system"];
/// The priority classes that every cluster has.
const PRIORITY_CLASSES: [(&str, i32); 2] =
    [("system-cluster-critical", 2_000_000_000), ("system-node-critical", 2_000_001_000)];
/// Suffix that disables a profile: no pod has the resulting `schedulerName`.
const IDLE_SUFFIX: &str = "/off";

/// Serves until the console exits or a stop signal arrives, and returns the exit code.
pub(super) fn run(args: &SandboxArgs, program: &Program) -> anyhow::Result<u8> {
    let Some(address) = args.api.serve_api else { bail!("--serve-api is not set") };

    // Validate everything before the terminal is initialized.
    let options = if args.api.no_console { None } else { Some(console::options(&args.console)?) };
    let file = match &args.api.kubeconfig_out {
        Some(file) => file.clone(),
        None => state_file().context("--kubeconfig-out: HOME is not set; specify a path")?,
    };
    let listener = BoundListener::bind(address).context("--serve-api")?;

    let now = now();
    let has_scheduler = !args.api.no_scheduler;
    let mode = RunMode::Console;
    // Clients create their own pod groups, even in the sample cluster.
    let is_grouping = true;
    let setup = setup::build_prepared(
        &args.input,
        &args.record,
        mode,
        program,
        now,
        is_grouping,
        Some(Box::new(|configuration, api, sources| {
            prepare(configuration, api, has_scheduler, now);
            for error in unstructured::serve_manifests(api, manifest::unstructured(sources), now) {
                print_notice(&format!("not served: {error}"));
            }
        })),
    )?;

    if let Some(options) = &options {
        schedscope_tui::check(options.is_plain).map_err(|error| console::with_hint(&error))?;
        console::start_log(&args.console, &options.log)?;
    }

    // Resource versions start from the clock, so that they increase across runs and clients cannot confuse
    // two runs.
    let watch_cache = WatchCache::new(now.as_nanos() / 1_000, now);
    let speed = if args.api.paused { None } else { Some(Speed::Times(args.api.speed)) };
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
        speed,
        &banner,
    )
    .context("starting the session")?;

    let server = listener.serve(watch_cache, writer);
    write_kubeconfig(&file, &server.kubeconfig)?;

    let code = match options {
        None => {
            print_summary(&setup.summary);
            for line in &setup.notes {
                print_notice(line);
            }
            print_input_warnings(&inventory);
            serve_until_signal(&server, &file, session)?
        }
        Some(options) => {
            for line in &setup.notes {
                tracing::info!(target: "load", "{line}");
            }
            tracing::info!(target: "api", "{banner}");
            let reason = schedscope_tui::run(session, options).map_err(|error| console::with_hint(&error))?;
            exit_code::from_console(reason)
        }
    };

    // The kubeconfig is now stale. Remove it, unless it was replaced in the meantime.
    if schedscope_files::read_regular_text(&file).is_ok_and(|text| text == server.kubeconfig) {
        let _ = fs::remove_file(&file);
    }
    drop(server);
    setup.recorder.map(Recording::finish).transpose()?;
    Ok(code)
}

fn now() -> Time {
    #[expect(clippy::disallowed_methods, reason = "the command line reads the clock")]
    let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Time::from_secs(since_epoch.as_secs())
}

/// Adds the default namespaces and priority classes, and disables all profiles unless `has_scheduler` is set.
fn prepare(configuration: &mut SchedulerConfig, api: &mut SandboxApi, has_scheduler: bool, now: Time) {
    if !has_scheduler {
        for profile in &mut configuration.profiles {
            profile.scheduler_name = format!("{}{IDLE_SUFFIX}", profile.scheduler_name).into();
        }
    }

    let mut namespaces: Vec<Str> = NAMESPACES.map(Str::from).to_vec();
    let in_use = api.objects().iter().map(|object| object.key().namespace);
    namespaces.extend(in_use.filter(|namespace| !namespace.is_empty()));
    namespaces.sort_unstable();
    namespaces.dedup();

    let named = |name: Str| ObjectMeta { name, ..ObjectMeta::default() };
    let namespaces = namespaces.into_iter().map(|name| Object::from(Namespace { metadata: named(name) }));
    let classes = PRIORITY_CLASSES.into_iter().map(|(name, value)| {
        Object::from(PriorityClass { metadata: named(name.into()), value, ..PriorityClass::default() })
    });
    for object in namespaces.chain(classes) {
        // An existing object is kept.
        let _ = api.create(object, now);
    }
}

/// Returns the path of `schedscope/sandbox.kubeconfig` under `XDG_STATE_HOME`.
fn state_file() -> Option<PathBuf> {
    directories::state_file("sandbox.kubeconfig", &directories::environment)
}

/// Recreates the kubeconfig file with owner-only permissions, because it grants write access to the sandbox.
/// Fails rather than overwrite a file that a sandbox did not write.
fn write_kubeconfig(file: &Path, text: &str) -> anyhow::Result<()> {
    let exists = file.symlink_metadata().is_ok();
    if exists && !schedscope_files::read_regular_text(file).is_ok_and(|text| is_sandbox_kubeconfig(&text)) {
        bail!(
            "--kubeconfig-out: {} already exists and was not created by schedscope: specify another file",
            file.display()
        );
    }

    let write = || {
        if let Some(directory) = file.parent().filter(|directory| !directory.as_os_str().is_empty()) {
            fs::create_dir_all(directory)?;
        }
        if exists {
            fs::remove_file(file)?;
        }
        let mut out = secret_file::options().create_new(true).open(file)?;
        out.write_all(text.as_bytes())
    };
    write().with_context(|| format!("--kubeconfig-out: writing {}", file.display()))
}

/// Returns whether a kubeconfig was written by an earlier sandbox.
fn is_sandbox_kubeconfig(text: &str) -> bool {
    let config: Option<serde_json::Value> = serde_json::from_str(text).ok();
    config.is_some_and(|config| {
        let clusters = config["clusters"].as_array().map_or(&[][..], Vec::as_slice);
        matches!(clusters, [cluster] if cluster["name"] == "schedscope")
    })
}

/// Returns the shell command that points kubectl at a kubeconfig file.
fn export_kubeconfig(file: &Path) -> anyhow::Result<String> {
    let export = ShellCommand::new("export").arg(&format!("KUBECONFIG={}", file.display()));
    export.line(&ConnectionFlags::default()).context("--kubeconfig-out")
}

fn serve_until_signal(server: &Server, file: &Path, mut session: SessionHandle) -> anyhow::Result<u8> {
    print(&format!("{}\n{}\n", server.url, export_kubeconfig(file)?))?;

    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().context("starting")?;
    runtime.block_on(async {
        let mut signals = StopSignals::new().context("waiting for signals")?;
        loop {
            tokio::select! {
                () = signals.next() => return Ok(exit_code::OK),
                is_alive = session.changed() => if !is_alive {
                    bail!("the session has ended");
                }
            }
            if let Some(failure) = &session.view().failure {
                bail!("the session has ended: {failure}");
            }
        }
    })
}
