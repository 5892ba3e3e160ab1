//! Builds a sandbox from manifests: loading, admission and construction.

use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context as _, bail};
use schedscope_analysis::cluster::recorded::RecordedVerdict;
use schedscope_analysis::provenance::{ClusterSource, Provenance};
use schedscope_api::dump::SchedulerPod;
use schedscope_api::inventory::{Coverage, IgnoredInput, InputPart, Inventory};
use schedscope_api::manifest::{LoadOptions, LoadReport, Source};
use schedscope_api::summary::{LoadSummary, counted};
use schedscope_api::time::human_duration;
use schedscope_api::workloads::ControllerObject;
use schedscope_api::{Duration, Kind, Str, Time};
use schedscope_cluster::extender::HttpTransport;
use schedscope_input::{FileReport, LoadedInput, StartProgress};
use schedscope_recording::recorder::{InputLog, Recorder, RecorderOptions};
use schedscope_recording::{Compression, Header, HeaderError, Masking};
use schedscope_sandbox::controllers::Controllers;
use schedscope_sandbox::controllers::device_drivers::DeviceDrivers;
use schedscope_sandbox::controllers::manager::{ControllerKind, ControllerSettings};
use schedscope_sandbox::overflowing_pods::fail_overflowing_pods;
use schedscope_sandbox::store::SandboxApi;
use schedscope_sandbox::{Sandbox, sample};
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::config::{Gate, SchedulerConfig};
use schedscope_scheduler::extender_policy::ExtenderPolicy;
use schedscope_scheduler::framework::Framework;
use schedscope_scheduler::framework::extender::Extender;
use schedscope_scheduler::framework::runtime::build_profiles;
use schedscope_session::{LoadMessages, RecordingControl};

use crate::cli::configuration::config_request::{ConfigRequest, ConfigText};
use crate::cli::configuration::profiles::{ClusterSchedulers, ProfileArgs, ResolvedConfig};
use crate::cli::flags::controllers::{take_input, workload_notes};
use crate::cli::flags::{InputArgs, RecordArgs};
use crate::cli::output::{print_after_report, print_notice, print_summary_of_report, progress, rejections};
use crate::cli::program::Program;
use crate::cli::sources::dump;

/// The start of simulated time. It is fixed so that runs are reproducible.
pub(crate) const START: Time = Time::from_secs(1_767_225_600);

/// What to do about an input that lacks essential objects.
const DUMP_ADVICE: &str = "Create a complete dump with: schedscope dump -o cluster.tar.gz";

/// What to do about manifests that need a cluster to run in.
const NO_NODES_ADVICE: &str = "To use those of the built-in sample, add --sample. For other nodes, add -f with the output of \
                               schedscope generate, or with a dump: schedscope dump -o cluster.tar.gz";

/// A sandbox that is ready to run.
pub(crate) struct Setup {
    /// The sandbox.
    pub sandbox: Sandbox,
    /// What reports about the sandbox are based on.
    pub provenance: Provenance,
    /// What was loaded.
    pub summary: LoadSummary,
    /// Notices about the input to show the user.
    pub notes: Vec<String>,
    /// The file or ConfigMap that the configuration was imported from.
    pub configuration_source: Option<Source>,
    /// The cluster's scheduler pods, if the input is a dump that lists them.
    pub schedulers: Vec<SchedulerPod>,
    /// The recording, if `--record` was given.
    pub recorder: Option<Recording>,
    /// The recording control for the console; `None` without a console.
    pub recording_control: Option<RecordingControl>,
}

impl Setup {
    /// Returns the load summary and the notices for the console, or `None` if no file was loaded.
    pub fn load_messages(&self) -> Option<LoadMessages> {
        (self.summary.files > 0)
            .then(|| LoadMessages { summary: self.summary.clone(), notes: self.notes.clone() })
    }

    /// Prints the load summary to standard error, and the notices about the input after the report.
    pub fn print_report(&self) {
        print_summary_of_report(self.summary.clone());
        for note in &self.notes {
            print_after_report(&format!("schedscope: {note}\n"));
        }
    }
}

/// How a sandbox is used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RunMode {
    /// Interactive use: tracing is enabled, and the console handles signals.
    Console,
    /// Headless use: only the result is printed.
    Headless,
}

/// A recording that is being written.
#[derive(Debug)]
pub(crate) struct Recording {
    recorder: Recorder,
    file: PathBuf,
}

impl Recording {
    /// Waits until the recording is fully written, and prints a summary.
    pub fn finish(self) -> anyhow::Result<()> {
        let file = self.file.display();
        let stats = self.recorder.finish()?;
        let waited = if stats.waits == 0 {
            String::new()
        } else {
            let waited = human_duration(Duration::from_nanos(stats.waited_ns));
            format!("; waited {} times for the file, {waited} in total", stats.waits)
        };
        print_notice(&format!("recorded {} inputs to {file}{waited}", stats.inputs));
        Ok(())
    }
}

/// Builds the sandbox that the arguments describe. Without files, it uses the built-in sample.
pub(crate) fn build(
    args: &InputArgs,
    record: &RecordArgs,
    mode: RunMode,
    program: &Program,
) -> anyhow::Result<Setup> {
    build_with_progress(args, record, mode, program, &progress::start)
}

/// Like `build`, but `progress` shows the progress of loading the files.
pub(crate) fn build_with_progress(
    args: &InputArgs,
    record: &RecordArgs,
    mode: RunMode,
    program: &Program,
    progress: StartProgress<'_>,
) -> anyhow::Result<Setup> {
    // DIVERGES: In the console, each pod of a group in the sample cluster has its own scheduling cycle. Within a
    // pod group cycle, no step would end with the gang waiting at Permit.
    let is_stepped_sample = mode == RunMode::Console && args.is_static_sample();
    let has_own_cycles = is_stepped_sample
        && sample::feature_gates(&args.gates.list, args.gates.select(None).into()) != args.gates.list;

    let preparation = Preparation { start: START, is_grouping: !has_own_cycles, prepare: None, progress };
    let setup = build_prepared(args, record, mode, program, preparation)?;
    let cycle_time = if is_stepped_sample { sample::CYCLE_TIME } else { Duration::ZERO };
    Ok(Setup { sandbox: setup.sandbox.with_cycle_time(cycle_time), ..setup })
}

/// How [`build_prepared`] builds a sandbox. The first three fields are those of [`SandboxInputs`].
pub(crate) struct Preparation<'a> {
    pub start: Time,
    pub is_grouping: bool,
    pub prepare: Option<Box<Prepare<'a>>>,
    pub progress: StartProgress<'a>,
}

/// Like `build`, but as `preparation` describes.
pub(crate) fn build_prepared(
    args: &InputArgs,
    record: &RecordArgs,
    mode: RunMode,
    program: &Program,
    preparation: Preparation<'_>,
) -> anyhow::Result<Setup> {
    let Preparation { start, is_grouping, prepare, progress } = preparation;
    let configuration = read_configuration(args, args.is_static_sample(), program)?;
    let (input, source) = read_input(args, prepare.is_some(), progress)?;

    let inputs = SandboxInputs {
        input,
        source,
        start,
        controllers: args.controllers.settings()?,
        is_grouping,
        prepare,
    };
    assemble(&configuration, inputs, args, record, mode, program)
}

/// Reads the sample, the files, or the sample with the files.
fn read_input(
    args: &InputArgs,
    keeps_text: bool,
    progress: StartProgress<'_>,
) -> anyhow::Result<(LoadedInput, ClusterSource)> {
    let sample = || LoadedInput::from_sources(vec![args.controllers.source()]);
    if args.filenames.is_empty() {
        let mut sample = sample()?;
        // A sample has running pods like a dump, but is complete by definition.
        sample.loaded.inventory = Inventory::default();
        return Ok((sample, ClusterSource::Sample(args.controllers.name())));
    }

    let options = LoadOptions { is_strict: args.strict, seed: args.seed };
    let mut input = LoadedInput::read(&args.filenames, options, keeps_text, progress)?;
    let mut name = source_name(&args.filenames).to_string();

    // Files without objects stay an error.
    if args.has_sample() && input.loaded.report.documents > 0 {
        let sample = sample()?;
        input.loaded.add_to(sample.loaded);
        input.sources.splice(..0, sample.sources);
        name = format!("{name} and the {}", args.controllers.name());
    }
    Ok((input, ClusterSource::Files(name)))
}

/// A callback that modifies the configuration and the cluster before the sandbox is built.
pub(crate) type Prepare<'a> = dyn FnOnce(&mut SchedulerConfig, &mut SandboxApi, &[Source]) + 'a;

/// The inputs for building a sandbox.
pub(crate) struct SandboxInputs<'a> {
    /// The decoded manifests.
    pub input: LoadedInput,
    /// Where the manifests come from.
    pub source: ClusterSource,
    /// The start of simulated time.
    pub start: Time,
    /// The settings of the optional controllers, if they are requested.
    pub controllers: Option<ControllerSettings>,
    /// Whether the pods of a group share one scheduling cycle, as in kube-scheduler.
    pub is_grouping: bool,
    /// The callback that modifies the configuration and the cluster first.
    pub prepare: Option<Box<Prepare<'a>>>,
}

/// Builds a sandbox from manifests and a configuration.
pub(crate) fn assemble(
    request: &ConfigRequest,
    inputs: SandboxInputs<'_>,
    args: &InputArgs,
    record: &RecordArgs,
    mode: RunMode,
    program: &Program,
) -> anyhow::Result<Setup> {
    let SandboxInputs { input, source, start, controllers: settings, is_grouping, prepare } = inputs;
    let name = Str::from(source.short_name());
    let LoadedInput { mut loaded, sources, released, files } = input;
    if loaded.report.documents == 0 {
        // Most likely the command that should have produced the input failed.
        let error = format!("no objects found in {name}. {DUMP_ADVICE}");
        let skipped = files.map(|files| files.first_skipped(args.verbose)).unwrap_or_default();
        bail!([vec![error], skipped].concat().join("\n"));
    }

    let selection = request.with_gates_of(&loaded.dumps).select_supported(&mut loaded.inventory, program)?;
    let ResolvedConfig {
        config: mut configuration,
        version: kubernetes,
        origin: scheduler_configuration,
        source: configuration_source,
        notes: configuration_notes,
        ..
    } = selection.resolve(&ClusterSchedulers::of(&loaded), &mut loaded.inventory, program)?;

    let dump_notes = dump::load_notes(&loaded, args);
    let schedulers = std::mem::take(&mut loaded.schedulers);
    let unused = dump::unused_settings(&schedulers, configuration.gates.release(), &args.gates.list);
    loaded.inventory.unused_settings.extend(unused);

    fail_overflowing_pods(&mut loaded);

    let limit = args.limit.max_objects;
    // Otherwise a workload of a dump is only data, and may have any size.
    if settings.is_some() {
        limit.check_all(&loaded.controller_objects).with_context(|| name.to_string())?;
    }
    let can_add_nodes = settings
        .as_ref()
        .is_some_and(|settings| settings.is_enabled(ControllerKind::Autoscaler))
        && loaded.controller_objects.iter().any(|object| matches!(object, ControllerObject::NodeGroup(_)));
    let (cluster_input, mut input_notes) = take_input(&mut loaded, &args.controllers, settings.is_some())?;

    let mut api = match released {
        Some(released) => {
            SandboxApi::from_loaded_with(&mut loaded, || released.read(&progress::start), start)?
        }
        None => SandboxApi::from_loaded(&mut loaded, &sources, start)?,
    };
    let mut inventory = loaded.inventory;
    let mut report = loaded.report;

    // Without nodes, there is still an answer if a dump records why it has none, or pods have the cluster's verdict
    // or a node.
    let is_explained = !loaded.dumps.is_empty()
        && matches!(inventory.coverage(Kind::Node.as_str()), Coverage::Forbidden | Coverage::Listed);
    let has_verdicts =
        || api.objects().pods.unassigned().values().any(|pod| RecordedVerdict::of(pod, &inventory).is_some());
    let has_bound_pods =
        inventory.is_snapshot && api.objects().pods.unassigned().len() < api.objects().pods.len();
    let lacks_nodes = api.objects().nodes.is_empty()
        && !can_add_nodes
        && !is_explained
        && !has_bound_pods
        && !has_verdicts();
    if files.is_some() && lacks_nodes {
        let error = no_nodes_error(&name, &inventory);
        match mode {
            RunMode::Headless => bail!(with_hints(error, files.as_ref(), &report)),
            // The user can create nodes there.
            RunMode::Console => input_notes.push(error),
        }
    }

    let mut summary = LoadSummary::new(name.clone(), api.objects(), &inventory);
    let mut notes = Vec::new();
    if let Some(files) = &files {
        summary.files = files.files;
        summary.skipped_files = files.skipped.len();
        notes.extend(files.notes(args.verbose));
    }
    if !args.verbose && inventory.is_snapshot {
        // Every cluster has unused kinds and terminated pods.
        report.unknown.clear();
        report.finished_pods = 0;
    } else if !args.verbose {
        notes.extend(summarize_unused_kinds(&mut report));
    }

    api.quota.limit = limit;
    if let Some(prepare) = prepare {
        prepare(&mut configuration, &mut api, &sources);
    }
    // The text is larger than the scheduler's state, and only errors in the manifests refer to it.
    drop((sources, loaded.origins));

    notes.extend(report.notes());
    notes.extend(input_notes);
    notes.extend(orphaned_pods_note(&api));
    notes.extend(rejections::notes(api.rejections()));
    notes.extend(configuration_notes);
    notes.extend(dump_notes);
    let release = configuration.gates.release();
    if request.has_sample && sample::feature_gates("", release).is_empty() {
        notes.push(format!(
            "gang scheduling is not simulated for {release}, so the sample's PodGroup is ignored"
        ));
    } else if mode == RunMode::Console
        && !api.objects().pod_groups.is_empty()
        && !configuration.gates.is_enabled(Gate::GenericWorkload)
    {
        // A report has a warning for each pod that this affects.
        let message = format!(
            "{name}: its PodGroups are ignored, because the feature gate GenericWorkload is disabled"
        );
        inventory.ignored.insert(IgnoredInput {
            part: InputPart::Manifest,
            source: name.to_string(),
            message,
        });
    }

    let options = SchedulerOptions { is_grouping, ..options(&configuration, args.seed, mode) };
    inventory.set_extenders_omitted(configuration.extender_urls(), !request.profiles.allow_extenders);
    // The coverage copies what the Events report, which takes long in a large cluster.
    let may_record = mode == RunMode::Console || record.file.is_some();
    let header = Header::new(&configuration, &options, start, &name)
        .map(|it| it.with_version(inventory.version))
        .map(|it| if may_record { it.with_coverage(&inventory) } else { it });
    let (recorder, input_log) = start_recording(record, &header, mode, program)?.unzip();
    let (input_log, recording_control) = match (mode, header) {
        (RunMode::Console, Ok(header)) => {
            let control = RecordingControl::new(header, masking(record, program), record.file.as_deref());
            let input_log = input_log.unwrap_or_default();
            (Some(input_log), Some(control.with_redaction(record.redact)))
        }
        (RunMode::Console | RunMode::Headless, _) => (input_log, None),
    };

    let mut controllers = controllers(args)?.with_input(cluster_input);
    if let Some(settings) = settings {
        controllers = controllers.with_manager(settings);
    }
    let sandbox = new_sandbox(&configuration, options, api, start, input_log, program)?
        .with_extenders(extender_policy(&configuration, &request.profiles)?)
        .with_inventory(inventory)
        .with_controllers(controllers);
    // A live cluster has all of its pods, and the answer says why a workload has none.
    if !matches!(source, ClusterSource::Context(_)) {
        notes.extend(workload_notes(&sandbox));
    }
    sandbox.api().quota.check().with_context(|| name.to_string())?;

    Ok(Setup {
        sandbox,
        provenance: Provenance { source, kubernetes, scheduler_configuration },
        summary,
        notes,
        configuration_source,
        schedulers,
        recorder,
        recording_control,
    })
}

/// Returns the error for an input without nodes, about which every answer would be meaningless.
fn no_nodes_error(name: &str, inventory: &Inventory) -> String {
    let cause = match inventory.coverage(Kind::Node.as_str()) {
        Coverage::Forbidden => ": listing them was forbidden",
        Coverage::Unavailable => ": listing them failed",
        _ if inventory.is_snapshot => "",
        _ => return format!("{name} has no Nodes. {NO_NODES_ADVICE}"),
    };
    format!("{name} has no Nodes{cause}. {DUMP_ADVICE}")
}

/// Appends what was skipped to an error about missing objects, since that may be the cause.
fn with_hints(error: String, files: Option<&FileReport>, report: &LoadReport) -> String {
    let invalid = (report.skipped.total > 0).then(|| format!("skipped {}", report.skipped));
    let hints = files.map(FileReport::hints).unwrap_or_default();
    [error].into_iter().chain(hints).chain(invalid).collect::<Vec<_>>().join("\n")
}

/// Removes a long list of unused kinds from `report`, and returns the notice that replaces it. A short list
/// stays, because it can reveal a misspelled kind.
fn summarize_unused_kinds(report: &mut LoadReport) -> Option<String> {
    /// Maximum number of kinds listed by name.
    const MAX_LISTED: usize = 6;
    if report.unknown.len() <= MAX_LISTED {
        return None;
    }
    let unused = std::mem::take(&mut report.unknown);
    let objects = counted(unused.values().sum(), "object");
    let kinds = counted(unused.len(), "kind");
    Some(format!("skipped {objects} of {kinds} that no plugin uses (-v lists them)"))
}

/// Returns a notice about pods that are bound to nonexistent nodes, if any.
fn orphaned_pods_note(api: &SandboxApi) -> Option<String> {
    /// Maximum number of pods listed by name.
    const MAX_LISTED: usize = 3;
    let pods = api.objects().pods_on_missing_nodes().into_iter();
    let orphans: Vec<String> = pods.map(|pod| format!("{} on {}", pod.key(), pod.spec.node_name)).collect();
    let more = orphans.len().checked_sub(MAX_LISTED).filter(|more| *more > 0);
    let more = more.map(|more| format!(" and {more} more")).unwrap_or_default();
    let named: Vec<&str> = orphans.iter().take(MAX_LISTED).map(String::as_str).collect();
    (!orphans.is_empty()).then(|| format!("on nodes that are not in the input: {}{more}", named.join(", ")))
}

/// Returns the scheduler options for a configuration.
pub(crate) fn options(configuration: &SchedulerConfig, seed: u64, mode: RunMode) -> SchedulerOptions {
    SchedulerOptions { seed, is_tracing: mode == RunMode::Console, ..SchedulerOptions::default() }
        .configured(configuration)
}

/// Reads the configuration that the arguments select. Fails early if no release accepts it.
pub(crate) fn read_configuration(
    args: &InputArgs,
    has_sample: bool,
    program: &Program,
) -> anyhow::Result<ConfigRequest> {
    let is_stdin = |path: &PathBuf| path.as_os_str() == "-";
    if args.config.as_ref().is_some_and(is_stdin) && args.filenames.iter().any(is_stdin) {
        bail!("--config and --filename cannot both be read from standard input");
    }
    let text = ConfigText::read(args.config.as_deref())?;
    let request = ConfigRequest { has_sample, ..ConfigRequest::new(text, &args.gates, &args.profiles) };
    request.select_any(program)?;
    Ok(request)
}

/// Creates the volume and device controllers, unless the arguments have `--controllers=none`.
fn controllers(args: &InputArgs) -> anyhow::Result<Controllers> {
    if args.controllers.is_scheduler_only() {
        anyhow::ensure!(
            args.device_drivers.is_none(),
            "--device-drivers cannot be used with --controllers=none"
        );
        return Ok(Controllers::default());
    }
    let controllers = Controllers::new(args.seed);
    let Some(path) = &args.device_drivers else { return Ok(controllers) };
    let source = schedscope_input::read_file(path)?;
    let drivers = DeviceDrivers::parse(&source.text, args.limit.max_objects)
        .with_context(|| format!("reading drivers from {}", path.display()))?;
    Ok(controllers.with_drivers(drivers))
}

/// Starts a recording if `--record` was given.
fn start_recording(
    args: &RecordArgs,
    header: &Result<Header, HeaderError>,
    mode: RunMode,
    program: &Program,
) -> anyhow::Result<Option<(Recording, InputLog)>> {
    let Some(file) = &args.file else { return Ok(None) };
    let header = header.as_ref().map_err(|error| anyhow::anyhow!("recording: {error}"))?;

    let recorder_options = RecorderOptions {
        compression: Compression::from_file_name(&file.to_string_lossy()),
        masking: masking(args, program),
        exits_on_signal: mode == RunMode::Headless,
        redact_with: args.redact.then(|| program.registry.clone()),
        ..RecorderOptions::default()
    };

    let (recorder, input_log) = Recorder::create(file, header, recorder_options)?;
    Ok(Some((Recording { recorder, file: file.clone() }, input_log)))
}

/// Returns the projection applied to recorded objects.
pub(crate) fn masking(args: &RecordArgs, program: &Program) -> Masking {
    let read = program.registry.annotations().map(str::to_owned);
    Masking {
        preserved_annotations: args.annotations.iter().cloned().chain(read).collect(),
        ..Masking::default()
    }
}

/// Builds the profiles of a configuration.
pub(crate) fn profiles(configuration: &SchedulerConfig, program: &Program) -> anyhow::Result<Vec<Framework>> {
    let profiles = build_profiles(&configuration.profiles, &program.registry, &configuration.gates);
    Ok(profiles.context("building the profiles")?.into_values().collect())
}

/// Creates a sandbox with the profiles of a configuration.
pub(crate) fn new_sandbox(
    configuration: &SchedulerConfig,
    options: SchedulerOptions,
    api: SandboxApi,
    start: Time,
    recording: Option<InputLog>,
    program: &Program,
) -> anyhow::Result<Sandbox> {
    let profiles = profiles(configuration, program)?;
    Sandbox::recorded(profiles, options, api, start, recording).context("building the scheduler")
}

/// Returns whether a sandbox calls the extenders of a configuration. Reads their TLS files only if it does.
pub(crate) fn extender_policy(
    configuration: &SchedulerConfig,
    flags: &ProfileArgs,
) -> anyhow::Result<ExtenderPolicy> {
    if !flags.allow_extenders {
        return Ok(ExtenderPolicy::Omit);
    }

    let transport = HttpTransport::new(&Extender::all_from_config(&configuration.extenders))?;
    Ok(ExtenderPolicy::Query(Arc::new(transport)))
}

fn source_name(paths: &[PathBuf]) -> Str {
    let first = paths.first().map(|path| match path.file_name() {
        Some(name) => name.to_string_lossy().into_owned(),
        None => path.to_string_lossy().into_owned(),
    });
    let first = first.unwrap_or_default();
    let first = if first == "-" { "stdin".to_owned() } else { first };
    Str::from(if paths.len() > 1 { format!("{first} +{}", paths.len() - 1) } else { first })
}
