//! The command line, whose output has the same formats as the oracle's.
//!
//! `decide` evaluates each pending pod in isolation and prints one line of JSON per pod. `run` runs a script
//! against a cluster and prints the results. `bench` schedules all pending pods and prints the cost as one
//! line of JSON per cluster.
//!
//! A directory argument expands to its cluster.yaml, pending.yaml (or .json) and extenders.yaml, and to its
//! config.yaml unless another configuration is given.
#![expect(clippy::print_stderr, reason = "the command line reports errors and warnings")]

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Context as _;
use clap::{Args, Parser, Subcommand};
use schedscope_api::manifest::Source;
use schedscope_api::manifest::limits::{DEFAULT_MAX_INPUT_MIB, set_max_input_mib};
use schedscope_api::{KubernetesVersion, NamespacedName};
use schedscope_files::{BaseDirectory, InputBudget, read_regular_text};
use schedscope_recording::recorder::{Recorder, RecorderOptions};
use schedscope_recording::{Compression, Header};
use schedscope_scheduler::config::{Behavior, ConfigLoadOptions, FeatureGates, Release, SchedulerConfig};
use schedscope_scheduler::framework::Evaluation;
use schedscope_scheduler::plugins::registry::in_tree_registry;

use crate::{Case, CaseSources, EPOCH, bench, run};

/// The exit code for invalid input, which clap also uses for an invalid command line.
const INVALID_INPUT: u8 = 2;
/// The manifest files of a case directory, in load order.
const MANIFESTS: [&str; 4] = ["cluster.yaml", "cluster.json", "pending.yaml", "pending.json"];
/// The configuration file of a case directory.
const CONFIG: &str = "config.yaml";
/// The file of a case directory that defines the responses of its extenders.
const EXTENDERS: &str = "extenders.yaml";

/// Compare schedscope's scheduler with kube-scheduler
#[derive(Debug, Parser)]
#[command(name = "schedscope-conformance", version)]
struct Cli {
    #[command(subcommand)]
    command: Command,
    /// Maximum size of the input that is loaded into memory, in MiB
    #[arg(long, global = true, value_name = "MIB", default_value_t = DEFAULT_MAX_INPUT_MIB)]
    max_input_size: u64,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Evaluate each pending pod in isolation and print one line of JSON per pod
    Decide(DecideArgs),
    /// Schedule the pending pods of each cluster and print the cost of the scheduling cycles
    Bench(BenchArgs),
    /// Run a script against a cluster and print the result of each command
    Run(ScriptArgs),
    /// List the behaviors of a release
    Behaviors(GateArgs),
}

#[derive(Debug, Args)]
struct ScriptArgs {
    /// Script file with one command per line
    #[arg(long, value_name = "FILE")]
    script: PathBuf,
    /// Use this KubeSchedulerConfiguration instead of the directory's config.yaml
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    #[command(flatten)]
    gates: GateArgs,
    /// Directory with cluster.yaml, pending.yaml, config.yaml, and the files that the script references
    #[arg(value_name = "DIR")]
    directory: PathBuf,
}

#[derive(Debug, Args)]
struct BenchArgs {
    /// Compare with a scheduler that records to this new file; use with a single directory
    #[arg(long, value_name = "FILE")]
    record: Option<PathBuf>,
    /// Compare with a scheduler that collects metrics as `serve` does
    #[arg(long, conflicts_with = "record")]
    metered: bool,
    /// Call Filter and Score once for each node instead of once for many; the placements are the same
    #[arg(long, conflicts_with_all = ["record", "metered"])]
    per_node: bool,
    #[command(flatten)]
    gates: GateArgs,
    /// Directories with cluster.yaml, pending.yaml and config.yaml
    #[arg(required = true, value_name = "DIR")]
    directories: Vec<PathBuf>,
}

#[derive(Debug, Args)]
struct DecideArgs {
    /// Use this KubeSchedulerConfiguration instead of a directory's config.yaml
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    #[command(flatten)]
    gates: GateArgs,
    /// Evaluate only this pod, given as namespace/name or name; can be repeated
    #[arg(long = "pod", value_name = "POD")]
    pods: Vec<String>,
    /// Manifests, or directories with cluster.yaml, pending.yaml and config.yaml
    #[arg(required = true, value_name = "FILE|DIR")]
    paths: Vec<PathBuf>,
}

#[derive(Debug, Args)]
struct GateArgs {
    /// Set feature gates in kube-scheduler's syntax, such as GenericWorkload=true,GangScheduling=true
    #[arg(long, value_name = "LIST", default_value = "", hide_default_value = true)]
    feature_gates: String,
    /// Reproduce the scheduler of this Kubernetes version, such as 1.35 or 1.35.12 [default: 1.36.3]
    #[arg(long, value_name = "VERSION")]
    kubernetes_version: Option<KubernetesVersion>,
    /// Add this behavior to the release or remove it, to find out whether a case depends on it
    #[arg(long, value_name = "BEHAVIOR", value_parser = parse_behavior)]
    invert: Option<Behavior>,
}

fn parse_behavior(name: &str) -> anyhow::Result<Behavior> {
    Behavior::ALL
        .iter()
        .copied()
        .find(|behavior| behavior.as_str() == name)
        .context("no behavior has this name")
}

impl GateArgs {
    fn release(&self) -> Release {
        let Some(version) = self.kubernetes_version else { return Release::default() };
        let release = Release::nearest(version);
        if !Release::supports(version) {
            eprintln!("warning: Kubernetes {version} is not supported, and is simulated as {release}");
        }
        release
    }
}

/// Runs the program with the arguments of the process, and returns its exit code.
pub fn main() -> ExitCode {
    let cli = Cli::parse();
    set_max_input_mib(cli.max_input_size);
    match execute(&cli.command, &mut io::stdout().lock()) {
        Err(error) if !is_closed_pipe(&error) => {
            eprintln!("schedscope-conformance: {error:#}");
            ExitCode::from(INVALID_INPUT)
        }
        _ => ExitCode::SUCCESS,
    }
}

fn is_closed_pipe(error: &anyhow::Error) -> bool {
    error.downcast_ref::<io::Error>().is_some_and(|error| error.kind() == io::ErrorKind::BrokenPipe)
}

fn execute(command: &Command, out: &mut dyn Write) -> anyhow::Result<()> {
    match command {
        Command::Decide(args) => print_decisions(args, out),
        Command::Bench(args) => print_benchmarks(args, out),
        Command::Run(args) => print_script_output(args, out),
        Command::Behaviors(args) => print_behaviors(args, out),
    }
}

fn print_behaviors(args: &GateArgs, out: &mut dyn Write) -> anyhow::Result<()> {
    let gates = FeatureGates::parse_for(args.release(), &args.feature_gates)?;
    for behavior in Behavior::ALL.iter().filter(|behavior| gates.has(**behavior)) {
        writeln!(out, "{}", behavior.as_str())?;
    }
    Ok(())
}

fn print_decisions(args: &DecideArgs, out: &mut dyn Write) -> anyhow::Result<()> {
    let case = Case::new(read_sources(&args.paths, args.config.as_deref(), &args.gates)?)?;
    for key in case.pending().iter().filter(|key| is_selected(args, key)) {
        let decision = case.decide(key).with_context(|| format!("pod {key}"))?;
        writeln!(out, "{}", serde_json::to_string(&decision)?)?;
    }
    Ok(())
}

fn is_selected(args: &DecideArgs, key: &NamespacedName) -> bool {
    let named = |pod: &String| *pod == key.to_string() || **pod == *key.name;
    args.pods.is_empty() || args.pods.iter().any(named)
}

fn print_benchmarks(args: &BenchArgs, out: &mut dyn Write) -> anyhow::Result<()> {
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
            Some(file) => bench_recording(case, config.as_ref(), file)?,
        };
        writeln!(out, "{report}")?;
    }
    Ok(())
}

/// Reads the case in a directory, and returns it with the text of its configuration.
fn read_bench_case(directory: &Path, gates: &GateArgs) -> anyhow::Result<(Case, Option<Source>)> {
    // The benchmark simulates no extenders, so a case that has some is an error.
    let sources = CaseSources { extenders: None, ..read_directory(directory, None, gates)? };
    let config = sources.config.clone();
    Ok((Case::new(sources)?, config))
}

/// Measures the overhead of recording and the time spent waiting for the recording to finish.
fn bench_recording(case: Case, config: Option<&Source>, file: &Path) -> anyhow::Result<serde_json::Value> {
    let gates = bench::options(&case).gates;
    let configuration = match config {
        None => SchedulerConfig::default_for_gates(&gates),
        Some(source) => {
            let registry = in_tree_registry();
            let has_plugin = |name: &str| registry.contains(name);
            SchedulerConfig::load(&source.text, ConfigLoadOptions { gates: &gates, has_plugin: &has_plugin })?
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

fn print_script_output(args: &ScriptArgs, out: &mut dyn Write) -> anyhow::Result<()> {
    let sources = read_directory(&args.directory, args.config.as_deref(), &args.gates)?;
    let script = read_source(&args.script, &InputBudget::default())?.text;
    let directory = BaseDirectory::new(&args.directory);
    let read_file =
        |name: &str| directory.resolve(name).and_then(|path| read_regular_text(&path)).map_err(Into::into);
    let mut text = String::new();
    let result = run::run(&sources, &script, &read_file, &mut |line| {
        text.push_str(line);
        text.push('\n');
    });
    out.write_all(text.as_bytes())?;
    Ok(result?)
}

/// Reads the case in a directory, which must have a manifest.
fn read_directory(directory: &Path, config: Option<&Path>, gates: &GateArgs) -> anyhow::Result<CaseSources> {
    let has_manifests = !files_in(directory, &MANIFESTS).is_empty();
    anyhow::ensure!(has_manifests, "{}: there is no {}", directory.display(), MANIFESTS.join(" or "));
    read_sources(&[directory.to_owned()], config, gates)
}

/// Reads a case from manifests and directories.
fn read_sources(paths: &[PathBuf], config: Option<&Path>, gates: &GateArgs) -> anyhow::Result<CaseSources> {
    let mut manifests = Vec::new();
    let mut config = config.map(Path::to_path_buf);
    let mut extenders = None;
    for path in paths {
        if path.is_dir() {
            manifests.extend(files_in(path, &MANIFESTS));
            config = config.or_else(|| files_in(path, &[CONFIG]).pop());
            extenders = files_in(path, &[EXTENDERS]).pop().or(extenders);
        } else {
            manifests.push(path.clone());
        }
    }
    let budget = InputBudget::default();
    let read = |path: PathBuf| read_source(&path, &budget);
    Ok(CaseSources {
        manifests: manifests.into_iter().map(read).collect::<anyhow::Result<_>>()?,
        config: config.map(read).transpose()?,
        extenders: extenders.map(read).transpose()?,
        feature_gates: gates.feature_gates.clone(),
        release: gates.release(),
        inverted: gates.invert,
    })
}

/// Reads a file, or standard input for `-`.
fn read_source(path: &Path, budget: &InputBudget) -> anyhow::Result<Source> {
    let name = path.display().to_string();
    let bytes = if name == "-" { budget.read(io::stdin().lock()) } else { budget.read_file(path) };
    let bytes = bytes.with_context(|| name.clone())?;
    let text = String::from_utf8(bytes).with_context(|| name.clone())?;
    Ok(Source { name, text })
}

fn files_in(directory: &Path, names: &[&str]) -> Vec<PathBuf> {
    names.iter().map(|name| directory.join(name)).filter(|path| path.is_file()).collect()
}

#[cfg(test)]
mod tests {

    use super::*;

    const NODE: &str = "{apiVersion: v1, kind: Node, metadata: {name: a}, status: {allocatable: {cpu: 4, pods: 9}}, \
                        spec: {taints: [{key: gpu, value: present, effect: NoSchedule}]}}";
    const POD: &str = "{apiVersion: v1, kind: Pod, metadata: {name: web, namespace: shop}, spec: {containers: [{name: c, image: i}]}}";

    /// Runs a command line on a case with one tainted node and one pod. `DIR` is the directory of the case.
    fn output(command_line: &str, script: &str) -> anyhow::Result<String> {
        let directory = tempfile::tempdir().unwrap();
        for (name, text) in [("cluster.yaml", NODE), ("pending.yaml", POD), ("script.txt", script)] {
            std::fs::write(directory.path().join(name), text).unwrap();
        }
        let path = directory.path().to_str().unwrap();
        let words = std::iter::once("schedscope-conformance").chain(command_line.split(' '));
        let cli = Cli::try_parse_from(words.map(|word| word.replace("DIR", path))).unwrap();
        let mut out = Vec::new();
        execute(&cli.command, &mut out)?;
        Ok(String::from_utf8(out).unwrap())
    }

    #[test]
    fn script_runs_against_its_directory() {
        let text = output("run --script DIR/script.txt DIR", "# one pod\ndrain\nqueue\n").unwrap();
        assert!(text.starts_with("# start\n"), "{text}");
        assert!(text.contains("> drain\n  cycle shop/web attempt=1 from=activeQ\n"), "{text}");
    }

    #[test]
    fn script_reads_no_file_outside_its_directory() {
        let error = output("run --script DIR/script.txt DIR", "apply ../private.yaml\n").unwrap_err();
        assert!(error.to_string().contains("only files below"), "{error}");
    }

    #[test]
    fn kubernetes_version_selects_the_release() {
        let named_taint = "untolerated taint {gpu: present}";
        assert!(output("decide --kubernetes-version 1.33 DIR", "").unwrap().contains(named_taint));
        assert!(!output("decide DIR", "").unwrap().contains(named_taint));
        assert!(output("decide --invert UnnamedTaintMessage DIR", "").unwrap().contains(named_taint));
    }
}
