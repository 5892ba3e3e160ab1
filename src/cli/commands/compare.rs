//! `schedscope compare`: runs one cluster, recording or scenario under several configurations.

use std::collections::BTreeSet;
use std::iter::once;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use anyhow::{Context as _, bail};
use clap::Args;
use schedscope_analysis::compare::json::candidate_document;
use schedscope_analysis::compare::{Candidate, ComparisonReport, Figures, simulate};
use schedscope_analysis::provenance::{ConfigurationSource, Provenance};
use schedscope_analysis::rerun::{FinishedRerun, Rerun, read_script};
use schedscope_analysis::warnings::{Answer, Aspect, StatedOutcome, Warnings, cluster_warnings};
use schedscope_api::inventory::{InputPart, Inventory};
use schedscope_api::{Duration, Object, ObjectStore, SelectedVersion, Str};
use schedscope_files::Output;
use schedscope_recording::Compression;
use schedscope_recording::comparison::{RunResult, WorkloadDifference, read_run};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::{ClusterInput, Controllers};
use schedscope_sandbox::store::SandboxApi;
use schedscope_scheduler::config::v1::DEFAULT_SCHEDULER_NAME;
use schedscope_scheduler::config::{FeatureGates, Release, SchedulerConfig};
use schedscope_session::on_all_cores;
use serde_json::{Value, json};

use crate::cli::configuration::config_request::{ConfigRequest, ConfigText};
use crate::cli::configuration::profiles::{ClusterSchedulers, ConfigSelection, ProfileArgs};
use crate::cli::configuration::recorded_release;
use crate::cli::exit_code;
use crate::cli::flags::{GateArgs, InputArgs, OutputFormat, RecordArgs, file_only};
use crate::cli::output::comparison::series_csv;
use crate::cli::output::report::{Printer, print_context, print_data};
use crate::cli::output::{print, print_notice, progress};
use crate::cli::program::Program;
use crate::cli::sources::analysis_target::{AnalysisArgs, AnalysisTarget};
use crate::cli::sources::recording_source::RecordingSource;
use crate::cli::sources::scenario;
use crate::cli::sources::setup::{self, RunMode};

const SCHEMA: &str = "schedscope.dev/compare/v1";

/// Arguments of `schedscope compare`.
#[derive(Clone, Debug, Args)]
#[command(
    after_help = "Without -f, --rec or --sample, the current kubeconfig context is read. Each configuration schedules the same pods on a copy of the same cluster, until the scheduler is idle, once for each seed. The first line names the differences that exceed the range of the seeds. For a recording without a position (@T), the whole session is rerun with each configuration. For a recording or a scenario, the totals cover the whole time. A file with one profile uses it for all pods. -v plots all resources, and lists all pods that are placed differently. -o csv writes the values over time.\n\n\
                  Exit codes: 0 success; 2 invalid input; 3 inconclusive: the input is incomplete, or something relevant is not simulated."
)]
pub struct CompareArgs {
    /// Comma-separated configuration files or presets to compare; `default` selects the default configuration
    #[arg(long, value_name = "FILE,FILE,...", value_delimiter = ',', required = true)]
    pub configs: Vec<PathBuf>,
    /// Run a scenario instead of a cluster: a file, or the name of a built-in scenario
    #[arg(long, value_name = "FILE|NAME", conflicts_with_all = ["filenames", "rec", "live", "ConnectionArgs"])]
    pub scenario: Option<String>,
    /// Unbind all pods except DaemonSet pods first, so that they are all rescheduled
    #[arg(long, conflicts_with = "scenario")]
    pub reschedule: bool,
    /// Save the rerun of a whole recording with one configuration to this new file, for `replay` or `recording diff`
    #[arg(long, value_name = "FILE", value_parser = file_only, requires = "rec", conflicts_with = "reschedule")]
    pub record: Option<PathBuf>,
    /// Number of runs of each configuration, each with another seed
    #[arg(long, value_name = "N", default_value_t = 5, value_parser = clap::value_parser!(u8).range(1..=100))]
    pub seeds: u8,
    /// Output format
    #[arg(short = 'o', long, value_name = "FORMAT", default_value = "text", value_parser = OutputFormat::parser(OutputFormat::OF_COMPARISON))]
    pub output: OutputFormat,
    /// The cluster to analyze.
    #[command(flatten)]
    pub target: AnalysisArgs,
}

/// One entry of `--configs`.
struct Entry {
    name: String,
    /// The flags that select it.
    input: InputArgs,
    text: ConfigText,
}

/// The result of one configuration with one seed.
struct SeedRun {
    result: RunResult,
    warnings: Warnings,
    notes: Vec<String>,
}

/// The runs of all configurations, with the warnings about their reliability.
#[derive(Default)]
struct Runs {
    candidates: Vec<Candidate>,
    warnings: Warnings,
}

/// Runs the comparison, prints it and returns the exit code.
pub(super) fn run(args: &CompareArgs, program: &Program) -> anyhow::Result<u8> {
    if args.target.input.config.is_some() || args.target.input.profiles.preset.is_some() {
        bail!("--config, --preset: specify the configurations with --configs");
    }

    let whole = if args.reschedule { None } else { args.target.whole_recording() };
    if args.record.is_some() && (whole.is_none() || args.configs.len() != 1) {
        bail!(
            "--record: specify one configuration and a whole recording, as in: --configs FILE --rec RECORDING"
        );
    }

    let (Runs { candidates, warnings }, mut provenance) = match (&args.scenario, whole) {
        (Some(name), _) => compare_scenario(args, name, program)?,
        (None, Some(file)) => compare_recording(args, file, program)?,
        (None, None) => compare_cluster(args, program)?,
    };
    let names = candidates.iter().map(|candidate| candidate.name.clone()).collect();
    provenance.scheduler_configuration = ConfigurationSource::Compared(names);

    let report = ComparisonReport::new("CONFIGURATION", candidates);
    match args.output.text() {
        Some(format) => {
            Printer::new(&warnings, &provenance, format, args.target.input.verbose).print(|out| {
                report.write_totals(out);
                if report.candidates.len() > 1 {
                    let placements = report.placements();
                    placements.write_workloads(out);
                    placements.write_pods(out);
                }
            })?
        }
        None if args.output == OutputFormat::Csv => {
            print_context(&warnings, &provenance, args.target.input.verbose);
            print(&series_csv(&report)?)?;
        }
        None => print_data(args.output, &document(&report), &warnings, &provenance)?,
    }
    Ok(exit_code::from_answer(true, &warnings))
}

/// Reads the entries of `--configs`. A file takes precedence over a name.
///
/// They are to schedule the same pods, so each gets the scheduler names of all, and those that are `recorded`.
fn entries(
    args: &CompareArgs,
    gates: &str,
    recorded: &ClusterSchedulers,
    program: &Program,
) -> anyhow::Result<Vec<Entry>> {
    let mut names: BTreeSet<Str> = recorded.names().cloned().chain([DEFAULT_SCHEDULER_NAME.into()]).collect();
    let gates = GateArgs { list: gates.to_owned(), ..args.target.input.gates };

    let mut entries = Vec::new();
    for path in &args.configs {
        let word = if path.exists() { None } else { path.to_str() };
        let mut input = args.target.input.clone();
        input.profiles.preset = word.and_then(|word| word.parse().ok());
        input.config = (word != Some("default") && input.profiles.preset.is_none()).then(|| path.clone());

        let name = path.display().to_string();
        let text = ConfigText::read(input.config.as_deref())?;
        let profiles =
            ConfigRequest::new(text.clone(), &gates, &input.profiles).select_any(program)?.config.profiles;
        if let [only] = &profiles[..]
            && &*only.scheduler_name != DEFAULT_SCHEDULER_NAME
        {
            print_notice(&format!("{name}: its only profile, {}, is used for all pods", only.scheduler_name));
        }

        names.extend(profiles.into_iter().map(|profile| profile.scheduler_name));
        entries.push(Entry { name, input, text });
    }

    entries.iter_mut().for_each(|entry| entry.input.profiles.compared_names.clone_from(&names));
    Ok(entries)
}

impl Entry {
    fn select(
        &self,
        version: SelectedVersion,
        gates: &FeatureGates,
        program: &Program,
    ) -> anyhow::Result<ConfigSelection> {
        let gates = GateArgs { list: gates.to_list(), kubernetes_version: None };
        ConfigRequest::new(self.text.clone(), &gates, &self.input.profiles)
            .select(Some(version.cluster), program)
    }
}

/// Adapts a configuration to the cluster. Returns it with what it omits or approximates.
fn resolve(
    selection: ConfigSelection,
    schedulers: &ClusterSchedulers,
    program: &Program,
) -> anyhow::Result<(SchedulerConfig, Inventory)> {
    let mut omissions = Inventory::default();
    let resolved = selection.resolve(schedulers, &mut omissions, program)?;
    resolved.notes.iter().for_each(|note| print_notice(note));
    Ok((resolved.config, omissions))
}

/// Returns the seeds of each configuration. The first is that of `--seed`, or else the `own` seed of the input.
fn seeds(args: &CompareArgs, own: u64) -> Vec<u64> {
    let flag = args.target.input.seed;
    let first = if flag == InputArgs::SEED { own } else { flag };

    // As a flag, the default seed selects the input's own.
    let others = (1..).map(|step| first.wrapping_add(step)).filter(|seed| *seed != InputArgs::SEED);
    once(first).chain(others).take(args.seeds.into()).collect()
}

/// Runs each entry with each seed, on all cores. `run` receives the index of the entry, and the seed.
fn run_all(
    entries: &[Entry],
    seeds: &[u64],
    run: impl Fn(usize, u64) -> anyhow::Result<SeedRun> + Sync,
) -> anyhow::Result<Runs> {
    let slots: Vec<OnceLock<_>> = (0..entries.len() * seeds.len()).map(|_| OnceLock::new()).collect();
    let n_started = AtomicUsize::new(0);
    let n_done = AtomicUsize::new(0);

    progress::of_job(&format!("simulating {} runs", slots.len()), |job| {
        on_all_cores(&|| {
            while let position = n_started.fetch_add(1, Ordering::Relaxed)
                && let Some(slot) = slots.get(position)
            {
                let finished = run(position / seeds.len(), seeds[position % seeds.len()]);
                let has_failed = finished.is_err();
                slot.get_or_init(|| finished);

                if has_failed || job.report(n_done.fetch_add(1, Ordering::Relaxed) + 1, slots.len()).is_err()
                {
                    n_started.fetch_add(slots.len(), Ordering::Relaxed);
                }
            }
        });
    });
    let finished: Vec<SeedRun> =
        slots.into_iter().filter_map(OnceLock::into_inner).collect::<anyhow::Result<_>>()?;

    let mut runs = Runs::default();
    let mut finished = finished.into_iter();
    for entry in entries {
        let first = finished.next().context("the comparison was canceled")?;
        first.notes.iter().for_each(|note| print_notice(&format!("{}: {note}", entry.name)));
        runs.warnings.merge(first.warnings);

        let others = finished.by_ref().take(seeds.len() - 1).map(|other| Figures::of(&other.result));
        runs.candidates.push(Candidate::new(&entry.name, Arc::new(first.result), others.collect()));
    }
    Ok(runs)
}

/// Returns the warnings about the pods that have no node in a sandbox.
fn pending_pod_warnings(sandbox: &Sandbox) -> Warnings {
    let pending = sandbox.api().objects().pods.unassigned().values();
    let pods = pending.map(|pod| (Arc::clone(pod), StatedOutcome::Counted)).collect();
    Answer { sandbox, pods, aspects: vec![Aspect::AllPods] }.warnings()
}

fn run_sandbox(mut sandbox: Sandbox, cycle_time: Duration) -> anyhow::Result<SeedRun> {
    let mut warnings = pending_pod_warnings(&sandbox);
    let result = simulate(&mut sandbox, cycle_time)?;

    if sandbox.scenario().is_some() {
        warnings.merge(pending_pod_warnings(&sandbox));
    }
    Ok(SeedRun { result, warnings, notes: Vec::new() })
}

fn compare_cluster(args: &CompareArgs, program: &Program) -> anyhow::Result<(Runs, Provenance)> {
    let input = &args.target.input;
    // The flags refer to the profiles of the configurations that are compared.
    let mut source = args.target.clone();
    source.input.profiles = ProfileArgs::default();
    let target = AnalysisTarget::load(&source, program)?;

    let base = target.cluster.fork();
    let version = Release::select(base.inventory().version.map(|version| version.cluster));
    let gates = base.scheduler().gates();
    let entries = entries(args, &gates.to_list(), &ClusterSchedulers::default(), program)?;

    let is_queued = |object: &Object| matches!(object, Object::Pod(pod) if !pod.is_assigned());
    let mut objects: Vec<Object> = base.api().objects().iter().filter(|object| !is_queued(object)).collect();
    objects.extend(base.api().initial_queue().into_iter().map(Object::Pod));
    let schedulers = ClusterSchedulers::of_objects(&objects);
    let resolved =
        entries.iter().map(|entry| resolve(entry.select(version, gates, program)?, &schedulers, program));
    let resolved = resolved.collect::<anyhow::Result<Vec<_>>>()?;

    let now = base.now();
    let new_budgets = base.new_budgets();
    // A scheduler cannot be shared between threads.
    let base = Mutex::new(base.clone());

    let runs = run_all(&entries, &seeds(args, input.seed), |index, seed| {
        let (configuration, omissions) = &resolved[index];
        let mut objects = objects.clone();
        if args.reschedule {
            objects.iter_mut().for_each(|object| unbind(object, configuration));
        }

        let options = setup::options(configuration, seed, RunMode::Headless);
        let cluster = ClusterInput::new(&objects, Vec::new(), false).with_new_budgets(new_budgets.clone());
        let mut api = SandboxApi::new(objects, now)?;
        api.quota.limit = input.limit.max_objects;
        let mut sandbox = setup::new_sandbox(configuration, options, api, now, None, program)?;
        sandbox = sandbox.with_input_of(&base.lock().unwrap_or_else(PoisonError::into_inner));

        let inventory = sandbox.inventory_mut();
        inventory.omitted_plugins.clone_from(&omissions.omitted_plugins);
        inventory.omitted_extenders.clone_from(&omissions.omitted_extenders);
        inventory.omissions.clone_from(&omissions.omissions);
        inventory.approximations.clone_from(&omissions.approximations);
        inventory.ignored.extend(omissions.ignored.iter().cloned());
        sandbox = sandbox.with_extenders(setup::extender_policy(configuration, &input.profiles)?);
        if !input.controllers.is_scheduler_only() {
            sandbox = sandbox.with_controllers(Controllers::new(seed).with_input(cluster));
        }

        run_sandbox(sandbox, Duration::ZERO)
    })?;
    Ok((runs, target.provenance.clone()))
}

/// Unbinds a pod, unless it is terminating, tied to its node, or has no profile that could schedule it again.
fn unbind(object: &mut Object, configuration: &SchedulerConfig) {
    let Object::Pod(pod) = object else { return };
    if !pod.is_assigned()
        || pod.is_terminating()
        || pod.is_tied_to_node()
        || configuration.profile(&pod.spec.scheduler_name).is_none()
    {
        return;
    }
    let pod = Arc::make_mut(pod);
    pod.spec.node_name = "".into();
    pod.status = schedscope_api::objects::PodStatus::default().into();
}

fn compare_scenario(args: &CompareArgs, name: &str, program: &Program) -> anyhow::Result<(Runs, Provenance)> {
    let scenario = scenario::load(name, &args.target.input)?;
    let flag = &args.target.input.gates.list;
    let gates = if flag.is_empty() { &scenario.file.feature_gates } else { flag };
    let entries = entries(args, gates, &ClusterSchedulers::default(), program)?;

    if scenario.file.config.is_some() {
        for Entry { name, .. } in entries.iter().filter(|entry| entry.input.config.is_none()) {
            print_notice(&format!("{name}: starts from the configuration in the scenario"));
        }
    }

    let provenance = OnceLock::new();
    let runs = run_all(&entries, &seeds(args, scenario.file.plan.seed), |index, seed| {
        let input = InputArgs { seed, ..entries[index].input.clone() };
        let setup = scenario::build(&scenario, &input, &RecordArgs::default(), RunMode::Headless, program)?;
        provenance.get_or_init(|| setup.provenance);
        run_sandbox(setup.sandbox, scenario.file.plan.attempt)
    })?;
    Ok((runs, provenance.into_inner().context("--configs: specify at least one configuration")?))
}

fn compare_recording(
    args: &CompareArgs,
    file: &Path,
    program: &Program,
) -> anyhow::Result<(Runs, Provenance)> {
    let recorded = RecordingSource::find(file)?;
    let context = || format!("playing {}", recorded.name());
    let registry = &program.registry;
    let header = recorded.header()?;
    let flags = &args.target.input.gates;
    let version = flags.select(header.version().map(|version| version.cluster));
    let gates = recorded_release::gates(&header.feature_gates().with_context(context)?, version, flags)?;

    let schedulers = ClusterSchedulers::recorded(&mut || recorded.open()).with_context(context)?;
    let entries = entries(args, &gates.to_list(), &schedulers, program)?;
    let select = |entry: &Entry| anyhow::Ok(entry.select(version, &gates, program)?.without_extenders());
    let resolved = entries.iter().map(|entry| resolve(select(entry)?, &schedulers, program));
    let resolved = resolved.collect::<anyhow::Result<Vec<_>>>()?;

    let as_recorded = read_run(&mut || recorded.open(), registry).with_context(context)?;
    let script = read_script(&mut || recorded.open(), registry).with_context(context)?;
    if header.observed {
        print_notice(
            "as recorded: the placements are the cluster's, and attempts are predictions unless the session was armed",
        );
    }

    let seeds = seeds(args, header.seed);
    let mut runs = run_all(&entries, &seeds, |index, seed| {
        let (configuration, omissions) = &resolved[index];
        let mut rerun = Rerun::new(&script, configuration, registry).with_context(context)?;
        rerun.options.seed = seed;

        let FinishedRerun { sandbox, result, limits } = match &args.record {
            Some(path) if seed == seeds[0] => save(&rerun, version, path)?,
            _ => rerun.run().with_context(context)?,
        };

        let mut omissions = omissions.clone();
        omissions.ignored.extend(limits.warning(&entries[index].name));
        let mut warnings = cluster_warnings(&ObjectStore::default(), &omissions);
        if result.n_not_evaluated > as_recorded.n_not_evaluated {
            warnings.merge(pending_pod_warnings(&sandbox));
        }
        Ok(SeedRun { result, warnings, notes: limits.notes() })
    })?;

    // Without a cycle, nothing shows that the first list is complete.
    let part = if as_recorded.attempts.0 == 0 { InputPart::InitialList } else { InputPart::RecordingEnd };
    let ignored = recorded.index()?.damage_at_end().map(|damage| damage.ignored(part)).into_iter().collect();
    runs.warnings
        .merge(cluster_warnings(&ObjectStore::default(), &Inventory { ignored, ..Inventory::default() }));
    runs.candidates.insert(0, Candidate::new("as recorded", Arc::new(as_recorded), Vec::new()));

    Ok((runs, Provenance::recorded(recorded.name(), recorded.has_only_observed()?, version)))
}

/// Runs a rerun, and writes its recording to a new file.
fn save(rerun: &Rerun<'_>, version: SelectedVersion, path: &Path) -> anyhow::Result<FinishedRerun> {
    let (recording, finished) =
        rerun.record(Some(version), Compression::from_file_name(&path.to_string_lossy()))?;

    Output::new(path).write(recording).context("--record")?;
    Ok(finished)
}

fn document(report: &ComparisonReport) -> Value {
    let placements = report.placements();
    let configurations = report.candidates.iter().map(|candidate| candidate_document(report, candidate));
    let pods = placements.pods.iter().map(|(pod, nodes)| json!({"pod": pod.to_string(), "nodes": nodes}));
    let workloads = placements.workloads.iter().map(|WorkloadDifference { workload, distributions }| {
        json!({"namespace": workload.key.namespace, "workload": workload.to_string(), "distributions": distributions})
    });

    json!({
        "schema": SCHEMA,
        "configurations": configurations.collect::<Vec<_>>(),
        "spreadDifferently": workloads.collect::<Vec<_>>(),
        "placedDifferently": pods.collect::<Vec<_>>(),
    })
}
