//! `schedscope conformance`: machine-readable output for comparison with kube-scheduler's results in the same
//! format.
//!
//! `decide` evaluates each pending pod in isolation and prints one line of JSON per pod. `run` runs a script
//! against a cluster and prints the results. `bench` schedules all pending pods and prints the cost as one
//! line of JSON per cluster.
//!
//! A directory argument expands to its cluster.yaml, pending.yaml (or .json) and extenders.yaml, and to its
//! config.yaml unless another configuration is given.

use std::io::{ErrorKind, Write as _, stdout};
use std::path::{Path, PathBuf};

use anyhow::Context as _;

use crate::api::NamespacedName;
use crate::api::manifest::Source;
use crate::cli::args::{BenchArgs, DecideArgs, GateArgs, ScriptArgs};
use crate::cli::conformance::{Case, CaseSources, EPOCH, bench, run};
use crate::cli::output::print;
use crate::cli::program::Program;
use crate::cli::report::print_version_warning;
use crate::cli::{exit_code, input};
use crate::config::{LoadOptions, Release, SchedulerConfig};
use crate::framework::Evaluation;
use crate::recording::files::BaseDirectory;
use crate::recording::recorder::{Recorder, RecorderOptions};
use crate::recording::{Compression, Header};

/// The manifest files of a case directory, in load order.
const MANIFESTS: [&str; 4] = ["cluster.yaml", "cluster.json", "pending.yaml", "pending.json"];
/// The configuration file of a case directory.
const CONFIG: &str = "config.yaml";
/// The file of a case directory that defines the responses of its extenders.
const EXTENDERS: &str = "extenders.yaml";

/// Evaluates each pending pod, prints the decisions and returns the exit code.
pub(in crate::cli) fn decide(args: &DecideArgs) -> anyhow::Result<u8> {
    let case = Case::new(sources(args)?)?;
    let mut out = stdout().lock();
    for key in case.pending().iter().filter(|key| is_selected(args, key)) {
        let decision = case.decide(key).with_context(|| format!("pod {key}"))?;
        let mut line = serde_json::to_string(&decision)?;
        line.push('\n');
        match out.write_all(line.as_bytes()) {
            Err(error) if error.kind() == ErrorKind::BrokenPipe => return Ok(exit_code::OK),
            other => other?,
        }
    }
    Ok(exit_code::OK)
}

/// Benchmarks each directory, prints the reports and returns the exit code.
pub(in crate::cli) fn bench(args: &BenchArgs, program: &Program) -> anyhow::Result<u8> {
    for directory in &args.directories {
        let (loaded, reading) = bench::timed(|| read_bench_case(directory, &args.gates));
        let (case, config) = loaded?;
        let report = match &args.record {
            None if args.metered => serde_json::to_value(bench::measure_metering(case)?)?,
            None => {
                let evaluation = if args.per_node { Evaluation::PerNode } else { Evaluation::Batch };
                let mut report = bench::measure_cycles(case, evaluation)
                    .with_context(|| directory.display().to_string())?;
                report.load_seconds += reading.as_secs_f64();
                serde_json::to_value(report)?
            }
            Some(file) => bench_recording(case, config.as_ref(), file, program)?,
        };
        writeln!(stdout(), "{report}")?;
    }
    Ok(exit_code::OK)
}

/// Reads the case in a directory, and returns it with the text of its configuration.
fn read_bench_case(directory: &Path, gates: &GateArgs) -> anyhow::Result<(Case, Option<Source>)> {
    let manifests = files_in(directory, &MANIFESTS);
    anyhow::ensure!(!manifests.is_empty(), "{}: no cluster manifests found", directory.display());
    let sources = CaseSources {
        manifests: input::read_sources(&manifests)?,
        config: input::read_sources(&files_in(directory, &[CONFIG]))?.pop(),
        feature_gates: gates.list.clone(),
        release: release(gates),
        ..CaseSources::default()
    };
    let config = sources.config.clone();
    Ok((Case::new(sources)?, config))
}

/// Measures the overhead of recording and the time spent waiting for the recording to finish.
fn bench_recording(
    case: Case,
    config: Option<&Source>,
    file: &Path,
    program: &Program,
) -> anyhow::Result<serde_json::Value> {
    let gates = bench::options(&case).gates;
    let configuration = match config {
        None => SchedulerConfig::default_for_gates(&gates),
        Some(source) => {
            let has_plugin = |name: &str| program.registry.contains(name);
            SchedulerConfig::load(&source.text, LoadOptions { gates: &gates, has_plugin: &has_plugin })?
        }
    };
    let header = Header::new(&configuration, &bench::options(&case), EPOCH, "bench")?;
    let options = RecorderOptions {
        compression: Compression::from_file_name(&file.to_string_lossy()),
        ..RecorderOptions::default()
    };
    let report = bench::measure_recording(case, Recorder::create(file, &header, options)?)?;
    Ok(serde_json::to_value(report)?)
}

/// Runs a script, prints its output and returns the exit code.
pub(in crate::cli) fn run(args: &ScriptArgs) -> anyhow::Result<u8> {
    let directory = &args.directory;
    let sources = script_sources(args)?;
    let script = input::read_file(&args.script)?.text;
    let reader = input::ConfinedReader::new(BaseDirectory::new(directory));
    let read_file = |name: &str| reader.read(name).map_err(Into::into);
    let mut text = String::new();
    let result = run::run(&sources, &script, &read_file, &mut |line| {
        text.push_str(line);
        text.push('\n');
    });
    print(&text)?;
    result?;
    Ok(exit_code::OK)
}

/// Reads the manifests, configuration and extenders that a script runs against.
pub(in crate::cli) fn script_sources(args: &ScriptArgs) -> anyhow::Result<CaseSources> {
    let directory = &args.directory;
    let confined = |names: &[&str]| -> anyhow::Result<Vec<PathBuf>> {
        let present = names.iter().filter(|name| directory.join(name).symlink_metadata().is_ok());
        let checked = present.map(|name| {
            let path = directory.join(name);
            BaseDirectory::new(directory).resolve(name).with_context(|| path.display().to_string())?;
            Ok(path)
        });
        checked.collect()
    };
    let config = args.config.clone().map_or_else(|| confined(&[CONFIG]), |path| Ok(vec![path]))?;
    let manifests = confined(&MANIFESTS)?;
    anyhow::ensure!(!manifests.is_empty(), "{}: there is no {}", directory.display(), MANIFESTS.join(" or "));
    Ok(CaseSources {
        manifests: input::read_sources(&manifests)?,
        config: input::read_sources(&config)?.pop(),
        extenders: input::read_sources(&confined(&[EXTENDERS])?)?.pop(),
        feature_gates: args.gates.list.clone(),
        release: release(&args.gates),
    })
}

/// Returns the release of `--kubernetes-version`, or else the one that the stored cases were recorded with.
fn release(gates: &GateArgs) -> Release {
    if gates.kubernetes_version.is_none() {
        return Release::default();
    }
    let version = gates.select(None);
    print_version_warning(version);
    version.into()
}

fn is_selected(args: &DecideArgs, key: &NamespacedName) -> bool {
    let named = |pod: &String| *pod == key.to_string() || **pod == *key.name;
    args.pods.is_empty() || args.pods.iter().any(named)
}

fn sources(args: &DecideArgs) -> anyhow::Result<CaseSources> {
    let mut manifests: Vec<PathBuf> = Vec::new();
    let mut config = args.config.clone();
    let mut extenders: Vec<PathBuf> = Vec::new();
    for path in &args.paths {
        if path.is_dir() {
            manifests.extend(files_in(path, &MANIFESTS));
            config = config.or_else(|| files_in(path, &[CONFIG]).pop());
            extenders.extend(files_in(path, &[EXTENDERS]));
        } else {
            manifests.push(path.clone());
        }
    }
    let config: Vec<PathBuf> = config.into_iter().collect();
    Ok(CaseSources {
        manifests: input::read_sources(&manifests)?,
        config: input::read_sources(&config)?.pop(),
        extenders: input::read_sources(&extenders)?.pop(),
        feature_gates: args.gates.list.clone(),
        release: release(&args.gates),
    })
}

fn files_in(directory: &Path, names: &[&str]) -> Vec<PathBuf> {
    names.iter().map(|name| directory.join(name)).filter(|path| path.is_file()).collect()
}
