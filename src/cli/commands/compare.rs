//! `schedscope compare`: runs one cluster, recording or scenario under several configurations.

use std::collections::BTreeSet;
use std::io::{BufRead, Cursor, Write as _};
use std::iter::once;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context as _, bail};
use clap::Args;
use schedscope_analysis::Analysis as _;
use schedscope_analysis::document::{Column, Detail, Document, Table};
use schedscope_analysis::explain::counted;
use schedscope_analysis::rerun::{Rerun, read_script};
use schedscope_analysis::warnings::{Answer, Aspect, StatedOutcome, Warnings, cluster_warnings};
use schedscope_analysis::whatif::recorded::recorded_summary;
use schedscope_analysis::whatif::{Simulation, SimulationSummary, Totals};
use schedscope_api::inventory::{InputPart, Inventory};
use schedscope_api::{Duration, NamespacedName, Object, ObjectStore, SelectedVersion};
use schedscope_recording::comparison::{RunDifference, RunOutcome, WorkloadDifference};
use schedscope_recording::recorder::new_file;
use schedscope_recording::{Compression, ReadError};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::pod_replacement::{EvictionOutcome, eviction_outcome};
use schedscope_sandbox::controllers::{ClusterInput, Controllers};
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::store::SandboxApi;
use schedscope_scheduler::config::{FeatureGates, Release, SchedulerConfig};
use serde_json::{Value, json};

use crate::cli::configuration::config_request::{ConfigRequest, ConfigText};
use crate::cli::configuration::profiles::{ClusterSchedulers, ConfigSelection, ProfileArgs};
use crate::cli::configuration::recorded_release;
use crate::cli::exit_code;
use crate::cli::flags::{GateArgs, InputArgs, OutputFormat, RecordArgs, file_only};
use crate::cli::output::print_notice;
use crate::cli::output::provenance::{ConfigurationSource, Provenance};
use crate::cli::output::report::{Printer, print_data};
use crate::cli::output::totals::{largest_free_text, totals_document, waits};
use crate::cli::program::Program;
use crate::cli::sources::analysis_target::{AnalysisArgs, AnalysisTarget};
use crate::cli::sources::recording_source::RecordingSource;
use crate::cli::sources::scenario;
use crate::cli::sources::setup::{self, RunMode};
use schedscope_analysis::whatif::text::percent;

const SCHEMA: &str = "schedscope.dev/compare/v1";
/// Maximum number of pods that are listed without `-v`.
const MAX_LISTED_PODS: usize = 10;

/// Arguments of `schedscope compare`.
#[derive(Clone, Debug, Args)]
#[command(
    after_help = "Without -f, --rec or --sample, the current kubeconfig context is read. Each configuration schedules the same pods on a copy of the same cluster, with the same seed, until the scheduler is idle. For a recording without a position (@T), the whole session is replayed with each configuration. Wait times are most meaningful for a recording or a scenario: with manifests, all pods exist from the start. -v lists all pods that are placed differently.\n\n\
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
    /// Output format
    #[arg(short = 'o', long, value_name = "FORMAT", default_value = "text", value_parser = OutputFormat::parser(OutputFormat::OF_REPORT))]
    pub output: OutputFormat,
    /// The cluster to analyze.
    #[command(flatten)]
    pub target: AnalysisArgs,
}

struct ConfigResult {
    name: String,
    totals: Totals,
    outcome: RunOutcome,
    warnings: Warnings,
}

impl ConfigResult {
    /// Runs a sandbox until it is idle.
    fn simulate(name: String, sandbox: &Sandbox, cycle_time: Duration) -> anyhow::Result<Self> {
        let SimulationSummary { totals, outcome, ignored } =
            Simulation { cycle_time }.run(sandbox, &JobHandle::default())?;

        let pending =
            sandbox.api().objects().pods.values().filter(|pod| !pod.is_assigned() && !pod.is_terminal());
        let pods = pending.map(|pod| (Arc::clone(pod), StatedOutcome::Counted)).collect();
        let mut warnings = Answer { sandbox, pods, aspects: vec![Aspect::AllPods] }.warnings();
        warnings
            .merge(cluster_warnings(&ObjectStore::default(), &Inventory { ignored, ..Inventory::default() }));
        Ok(Self { name, totals, outcome, warnings })
    }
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

    let (results, mut provenance) = match (&args.scenario, whole) {
        (Some(name), _) => compare_scenario(args, name, program)?,
        (None, Some(file)) => compare_recording(args, file, program)?,
        (None, None) => compare_cluster(args, program)?,
    };
    let names: Vec<String> = results.iter().map(|result| result.name.clone()).collect();
    provenance.scheduler_configuration = ConfigurationSource::Compared(names);

    let mut warnings = Warnings::default();
    for result in &results {
        warnings.merge(result.warnings.clone());
    }

    match args.output.text() {
        Some(format) => Printer::new(&warnings, &provenance, format, args.target.input.verbose)
            .print(|out| write(out, &results))?,
        None => print_data(args.output, &document(&results), &warnings, &provenance)?,
    }
    Ok(exit_code::from_answer(true, &warnings))
}

/// Returns the flags that select one entry of `--configs`. A file takes precedence over a name.
fn select(entry: &Path, input: &InputArgs) -> InputArgs {
    let name = if entry.exists() { None } else { entry.to_str() };

    let mut input = input.clone();
    input.profiles.preset = name.and_then(|name| name.parse().ok());
    input.config = (name != Some("default") && input.profiles.preset.is_none()).then(|| entry.to_owned());
    input
}

/// Reads the configurations of `--configs`, each with its display name.
fn selections(
    args: &CompareArgs,
    version: SelectedVersion,
    gates: &FeatureGates,
    program: &Program,
) -> anyhow::Result<Vec<(String, ConfigSelection)>> {
    let gates = GateArgs { list: gates.to_list(), kubernetes_version: None };
    let read = |entry: &PathBuf| {
        let input = select(entry, &args.target.input);
        let text = ConfigText::read(input.config.as_deref())?;
        let request = ConfigRequest::new(text, &gates, &input.profiles);
        let selection = request.select(Some(version.cluster), program)?;
        Ok((entry.display().to_string(), selection))
    };
    args.configs.iter().map(read).collect()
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

fn compare_cluster(args: &CompareArgs, program: &Program) -> anyhow::Result<(Vec<ConfigResult>, Provenance)> {
    let input = &args.target.input;
    // The flags refer to the profiles of the configurations that are compared.
    let mut source = args.target.clone();
    source.input.profiles = ProfileArgs::default();
    let target = AnalysisTarget::load(&source, program)?;

    let base = target.cluster.fork();
    let version = Release::select(base.inventory().version.map(|version| version.cluster));
    let selections = selections(args, version, base.scheduler().gates(), program)?;
    let now = base.now();
    let is_queued = |object: &Object| matches!(object, Object::Pod(pod) if !pod.is_assigned());
    let mut objects: Vec<Object> = base.api().objects().iter().filter(|object| !is_queued(object)).collect();
    objects.extend(base.api().initial_queue().into_iter().map(Object::Pod));
    let schedulers = ClusterSchedulers::of_objects(&objects);

    let mut results = Vec::new();
    for (name, selection) in selections {
        let (configuration, omissions) = resolve(selection, &schedulers, program)?;
        let mut objects = objects.clone();
        if args.reschedule {
            objects.iter_mut().for_each(|object| unbind(object, &configuration));
        }

        let options = setup::options(&configuration, input.seed, RunMode::Headless);
        let cluster = ClusterInput::new(&objects, Vec::new(), false).with_new_budgets(base.new_budgets());
        let mut api = SandboxApi::new(objects, now)?;
        api.quota.limit = input.limit.max_objects;
        let mut sandbox =
            setup::new_sandbox(&configuration, options, api, now, None, program)?.with_input_of(base);

        let inventory = sandbox.inventory_mut();
        inventory.omitted_plugins = omissions.omitted_plugins;
        inventory.omitted_extenders = omissions.omitted_extenders;
        inventory.approximations = omissions.approximations;
        inventory.ignored.extend(omissions.ignored);
        sandbox = sandbox.with_extenders(setup::extender_policy(&configuration, &input.profiles)?);
        if !input.controllers.is_scheduler_only() {
            sandbox = sandbox.with_controllers(Controllers::new(input.seed).with_input(cluster));
        }

        results.push(ConfigResult::simulate(name, &sandbox, Duration::ZERO)?);
    }

    Ok((results, target.provenance.clone()))
}

/// Unbinds a pod, unless it is terminating, tied to its node, or has no profile that could schedule it again.
fn unbind(object: &mut Object, configuration: &SchedulerConfig) {
    let Object::Pod(pod) = object else { return };
    if !pod.is_assigned()
        || pod.is_terminating()
        || eviction_outcome(pod) == EvictionOutcome::NodeBound
        || configuration.profile(&pod.spec.scheduler_name).is_none()
    {
        return;
    }
    let pod = Arc::make_mut(pod);
    pod.spec.node_name = "".into();
    pod.status = schedscope_api::objects::PodStatus::default().into();
}

fn compare_scenario(
    args: &CompareArgs,
    name: &str,
    program: &Program,
) -> anyhow::Result<(Vec<ConfigResult>, Provenance)> {
    let scenario = scenario::load(name, &args.target.input)?;

    let mut results = Vec::new();
    let mut provenance = None;
    for path in &args.configs {
        let input = select(path, &args.target.input);
        let setup = scenario::build(&scenario, &input, &RecordArgs::default(), RunMode::Headless, program)?;
        let name = path.display().to_string();
        results.push(ConfigResult::simulate(name, &setup.sandbox, scenario.file.plan.attempt)?);
        provenance = Some(setup.provenance);
    }

    Ok((results, provenance.context("--configs: specify at least one configuration")?))
}

fn compare_recording(
    args: &CompareArgs,
    file: &Path,
    program: &Program,
) -> anyhow::Result<(Vec<ConfigResult>, Provenance)> {
    let recorded = RecordingSource::find(file)?;
    let context = || format!("playing {}", recorded.name());
    let registry = &program.registry;
    let header = recorded.header()?;
    let flags = &args.target.input.gates;
    let version = flags.select(header.version().map(|version| version.cluster));
    let gates = recorded_release::gates(&header.feature_gates().with_context(context)?, version, flags)?;

    let SimulationSummary { totals, outcome, .. } =
        recorded_summary(&mut || recorded.open(), registry).with_context(context)?;
    if header.observed {
        print_notice(
            "as recorded: the placements are the cluster's, and attempts and preemptions are predictions unless the \
             session was armed",
        );
    }

    // Without a cycle, nothing shows that the first list is complete.
    let part = if totals.attempts.0 == 0 { InputPart::InitialList } else { InputPart::RecordingEnd };
    let ignored = recorded.index()?.damage_at_end().map(|damage| damage.ignored(part)).into_iter().collect();
    let warnings = cluster_warnings(&ObjectStore::default(), &Inventory { ignored, ..Inventory::default() });
    let mut results = vec![ConfigResult { name: "as recorded".to_owned(), totals, outcome, warnings }];

    let schedulers = ClusterSchedulers::recorded(&mut || recorded.open()).with_context(context)?;
    let compression = args
        .record
        .as_ref()
        .map(|path| Compression::from_file_name(&path.to_string_lossy()))
        .unwrap_or_default();
    let script = read_script(&mut || recorded.open(), registry).with_context(context)?;
    for (name, selection) in selections(args, version, &gates, program)? {
        let (configuration, mut omissions) = resolve(selection.without_extenders(), &schedulers, program)?;
        for scheduler in schedulers.names().filter(|scheduler| configuration.profile(scheduler).is_none()) {
            print_notice(&format!(
                "{name} has no profile for the schedulerName {scheduler:?}: its pods are not evaluated"
            ));
        }

        let rerun = Rerun::new(&script, &configuration, registry).with_context(context)?;
        let (recording, limits) = rerun.record(Some(version), compression).with_context(context)?;
        omissions.ignored.extend(limits.warning(&name));
        for note in limits.notes() {
            print_notice(&format!("{name}: {note}"));
        }
        if let Some(path) = &args.record {
            let context = || format!("--record: {}", path.display());
            new_file(path).with_context(context)?.write_all(&recording).with_context(context)?;
        }

        let bytes: Arc<[u8]> = recording.into();
        let mut open =
            || -> Result<Box<dyn BufRead>, ReadError> { Ok(Box::new(Cursor::new(Arc::clone(&bytes)))) };
        let SimulationSummary { totals, outcome, .. } =
            recorded_summary(&mut open, registry).with_context(|| name.clone())?;
        let warnings = cluster_warnings(&ObjectStore::default(), &omissions);
        results.push(ConfigResult { name, totals, outcome, warnings });
    }

    Ok((results, Provenance::recorded(recorded.name(), recorded.has_only_observed()?, version)))
}

/// The placements of the pods that all runs have to schedule.
struct PlacementTable<'a> {
    n_pods: usize,
    /// Those on which the runs disagree, with the node in each run.
    different: Vec<(NamespacedName, Vec<Option<&'a str>>)>,
}

impl<'a> PlacementTable<'a> {
    fn new(results: &'a [ConfigResult]) -> Self {
        let runs: Vec<&'a RunOutcome> = results.iter().map(|result| &result.outcome).collect();
        let is_in_all = |pod: &NamespacedName| runs.iter().all(|run| run.contains(pod));
        let n_pods = runs.first().map_or(0, |first| first.pods().filter(|pod| is_in_all(pod)).count());
        let differences = runs.windows(2).flat_map(|pair| RunDifference::new([pair[0], pair[1]]).pods);
        let pods: BTreeSet<NamespacedName> = differences.map(|it| it.pod).filter(is_in_all).collect();
        let mut different = Vec::new();
        for pod in pods {
            let nodes: Vec<Option<&'a str>> =
                runs.iter().map(|&run| run.node(&pod).map(|node| &**node)).collect();
            different.push((pod, nodes));
        }
        // Pods that only some configurations schedule matter most.
        different.sort_by_key(|(_, nodes)| !nodes.contains(&None));
        Self { n_pods, different }
    }
}

fn workload_differences(results: &[ConfigResult]) -> Vec<WorkloadDifference> {
    let runs: Vec<&RunOutcome> = results.iter().map(|result| &result.outcome).collect();
    WorkloadDifference::all(&runs)
}

fn write_distributions(out: &mut Document, results: &[ConfigResult]) {
    let differences = workload_differences(results);
    if differences.is_empty() {
        return;
    }

    let n_listed = out.max_listed();
    let names = [Column::word("NAMESPACE"), Column::name("WORKLOAD")];
    let columns = names.into_iter().chain(results.iter().map(|result| Column::word(&result.name)));
    let rows = differences.iter().take(n_listed).map(|WorkloadDifference { workload, distributions }| {
        let names = [workload.key.namespace.to_string(), workload.to_string()];
        names.into_iter().chain(distributions.iter().map(ToString::to_string))
    });

    out.heading("Placed pods by node, for the workloads that are spread differently:");
    out.table(Table::new(columns, rows));
    out.more(0, differences.len().saturating_sub(n_listed));
}

fn write_placements(out: &mut Document, results: &[ConfigResult]) {
    let PlacementTable { n_pods, different } = PlacementTable::new(results);
    let share = format!("{} of {}", different.len(), counted(n_pods, "pod"));

    out.gap();
    if different.is_empty() {
        return out.paragraph(format!("{share} placed differently."));
    }
    out.paragraph(format!("{share} placed differently. Ties between nodes can contribute to this."));

    let n_listed = if out.includes(Detail::Full) { different.len() } else { MAX_LISTED_PODS };
    let columns = once(Column::name("POD")).chain(results.iter().map(|result| Column::word(&result.name)));
    let rows = different.iter().take(n_listed).map(|(pod, nodes)| {
        once(pod.to_string()).chain(nodes.iter().map(|node| node.unwrap_or("<none>").to_owned()))
    });
    out.gap();
    out.table(Table::new(columns, rows));

    if different.len() > n_listed {
        out.gap();
        out.paragraph(format!("{} more not shown (-v lists them).", different.len() - n_listed));
    }
}

fn write(out: &mut Document, results: &[ConfigResult]) {
    let mut header = vec![
        "PLACED",
        "PENDING",
        "PREEMPTED",
        "ATTEMPTS",
        "CPU MEAN",
        "SD",
        "MEMORY MEAN",
        "SD",
        "EMPTY",
        "LARGEST FREE",
        "WAIT P50",
        "P90",
        "P99",
    ];
    let has_other_schedulers = results.iter().any(|result| result.totals.not_evaluated > 0);
    if has_other_schedulers {
        header.insert(2, "NOT EVALUATED");
    }

    let rows: Vec<Vec<String>> = results
        .iter()
        .map(|ConfigResult { name, totals, .. }| {
            let utilization = |resource: &str| {
                let measure = totals.measures.resource(resource);
                let format_value = |value: Option<u64>| value.map_or_else(|| "-".to_owned(), percent);
                [format_value(measure.map(|it| it.mean)), format_value(measure.map(|it| it.deviation))]
            };

            let mut row = vec![
                name.clone(),
                totals.placed.to_string(),
                totals.pending.to_string(),
                totals.preempted.to_string(),
                totals.attempts.0.to_string(),
            ];
            if has_other_schedulers {
                row.insert(3, totals.not_evaluated.to_string());
            }
            row.extend(utilization("cpu"));
            row.extend(utilization("memory"));
            row.push(format!("{}/{}", totals.measures.empty_nodes, totals.measures.nodes));
            row.push(largest_free_text(totals));
            row.extend(waits(totals));
            row
        })
        .collect();

    out.table(Table::new(
        once(Column::name("CONFIGURATION")).chain(header.into_iter().map(Column::number)),
        rows,
    ));
    if results.len() > 1 {
        write_distributions(out, results);
        write_placements(out, results);
    }
}

fn document(results: &[ConfigResult]) -> Value {
    let configurations = results.iter().map(|ConfigResult { name, totals, .. }| {
        let mut entry = totals_document(totals);
        if let Some(map) = entry.as_object_mut() {
            map.insert("name".to_owned(), name.as_str().into());
        }
        entry
    });
    let different = PlacementTable::new(results).different;
    let pods = different.iter().map(|(pod, nodes)| json!({"pod": pod.to_string(), "nodes": nodes}));
    let workloads = workload_differences(results).into_iter().map(|WorkloadDifference { workload, distributions }| {
        json!({"namespace": workload.key.namespace, "workload": workload.to_string(), "distributions": distributions})
    });

    json!({
        "schema": SCHEMA,
        "configurations": configurations.collect::<Vec<_>>(),
        "spreadDifferently": workloads.collect::<Vec<_>>(),
        "placedDifferently": pods.collect::<Vec<_>>(),
    })
}
