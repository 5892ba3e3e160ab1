//! Parses scenario files in TOML (if the name ends in `.toml`) or YAML, as described in `docs/reference/scenarios.md`.
//!
//! Parsing is strict: all unknown, duplicate and invalid fields are reported together, each with file, line
//! and field. Manifests are fully validated when they are loaded. Referenced files are read through callbacks
//! from the caller.

mod arrivals;
mod expect;
mod fields;
mod steps;

use std::sync::Arc;

use schedscope_api::Duration;
use schedscope_api::manifest::Source;

use super::plan::Plan;
use crate::controllers::manager::ControllerSettings;
use crate::edit::parse::{ReadFile, ReadFileError};
use crate::generate::GenerateOptions;
use crate::store::object_limit::ObjectLimit;
use crate::{generate, sample};
use fields::{Field, SourceText};

pub use fields::{ScenarioError, ScenarioErrors};

/// A callback that returns the pod arrivals of a recording, with their offsets from its start.
pub type ReadArrivals<'a> =
    &'a dyn Fn(&str) -> Result<Vec<(Duration, schedscope_api::Object)>, ReadFileError>;

/// Callbacks and limits for a scenario's external inputs.
#[derive(Clone, Copy)]
pub struct ExternalSources<'a> {
    /// Returns the contents of a file.
    pub file: ReadFile<'a>,
    /// Returns the pod arrivals of a recording, with their offsets from its start.
    pub recording: ReadArrivals<'a>,
    /// The limit on the size of a generated cluster.
    pub object_limit: ObjectLimit,
}

impl std::fmt::Debug for ExternalSources<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ExternalSources").finish_non_exhaustive()
    }
}

/// A parsed scenario file.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ScenarioFile {
    /// Manifests of the initial cluster.
    pub manifests: Vec<Source>,
    /// The scheduler configuration; `None` for the default.
    pub config: Option<Source>,
    /// The scheduler's feature gates.
    pub feature_gates: String,
    /// Whether the cluster includes the sample, which requires [further gates](sample::feature_gates).
    pub has_sample: bool,
    /// The scheduler's random seed.
    pub seed: u64,
    /// Settings of the simulated controllers, if they are enabled.
    pub controllers: Option<ControllerSettings>,
    /// Steps, arrivals and expectations.
    pub plan: Arc<Plan>,
}

const DEFAULT_CYCLE_TIME: Duration = Duration::from_millis(10);

/// Default time that a scenario continues after its last step, to let pods be scheduled.
const DEFAULT_SETTLE_TIME: Duration = Duration::from_secs(60);

/// Parses a scenario file.
///
/// # Errors
/// Returns all errors found in the file.
pub fn read(name: &str, text: &str, sources: ExternalSources<'_>) -> Result<ScenarioFile, ScenarioErrors> {
    let source = SourceText::new(name, text);
    let tree = source.tree();
    let file = tree.as_ref().map(|root| {
        let root = Field { source: &source, node: root, offset: root.offset, path: String::new() };
        read_root(&root, name, sources)
    });
    let mut errors = source.errors.into_inner();
    match file.flatten() {
        Some(file) if errors.is_empty() => Ok(file),
        _ => {
            errors.sort_by_key(|error| error.line);
            Err(ScenarioErrors(errors))
        }
    }
}

fn read_root(root: &Field<'_>, name: &str, sources: ExternalSources<'_>) -> Option<ScenarioFile> {
    let table = root.table()?;
    let stem = name.rsplit(['/', '\\']).next().unwrap_or(name);
    let stem = stem.rsplit_once('.').map_or(stem, |(stem, _)| stem);

    let text = |key| table.get(key).and_then(|field| field.text());
    let name = text("name").unwrap_or_else(|| stem.to_owned());
    let about = text("about").unwrap_or_default();
    let seed = table.get("seed").and_then(|field| field.number()).unwrap_or(1);
    let lasts = table.get("lasts").and_then(|field| field.duration());
    let attempt = table.get("attempt").and_then(|field| field.duration()).unwrap_or(DEFAULT_CYCLE_TIME);
    let feature_gates = text("featureGates").unwrap_or_default();

    let mut has_sample = false;
    let config = table.get("config").and_then(|field| config(&field, sources));
    let manifests = table.require("cluster", "files, objects, generate or sample");
    let manifests =
        manifests.map(|field| cluster(&field, seed, &mut has_sample, sources)).unwrap_or_default();
    let controllers = table.get("controllers").and_then(|field| controllers(&field));

    let steps = table.get("steps").map(|field| steps::read(&field, lasts, sources)).unwrap_or_default();
    let end_of_steps = steps.last().map_or(Duration::ZERO, |step| step.at);
    let arrivals =
        table.get("arrivals").map(|field| arrivals::read(&field, lasts, sources)).unwrap_or_default();
    let end_of_arrivals = arrivals.iter().filter_map(|plan| plan.until).max().unwrap_or_default();
    let finally =
        table.get("finally").map(|field| field.one_or_more().iter().filter_map(expect::read).collect());
    table.finish();

    let plan = Plan {
        name: name.into(),
        about: about.into(),
        steps,
        arrivals: arrivals.into_iter().map(Arc::new).collect(),
        finally: finally.unwrap_or_default(),
        attempt,
        lasts: lasts.unwrap_or(end_of_steps.max(end_of_arrivals) + DEFAULT_SETTLE_TIME),
        seed,
    };
    Some(ScenarioFile {
        manifests,
        config,
        feature_gates,
        has_sample,
        seed,
        controllers,
        plan: Arc::new(plan),
    })
}

/// Reads the scheduler configuration, given as a file name or inline.
fn config(field: &Field<'_>, sources: ExternalSources<'_>) -> Option<Source> {
    if !field.is_text() {
        field.table()?;
        return Some(Source { name: format!("{}:{}", field.source.file, field.line()), text: field.json() });
    }
    let name = field.text()?;
    let text = read_file(field, &name, sources)?;
    Some(Source { name, text })
}

fn read_file(field: &Field<'_>, name: &str, sources: ExternalSources<'_>) -> Option<String> {
    (sources.file)(name).map_err(|error| field.report(error)).ok()
}

/// Reads the initial cluster, and sets `has_sample` if it includes the sample.
fn cluster(field: &Field<'_>, seed: u64, has_sample: &mut bool, sources: ExternalSources<'_>) -> Vec<Source> {
    let Some(table) = field.table() else { return Vec::new() };

    let mut manifests = Vec::new();
    if table.get("sample").and_then(|field| field.flag()).unwrap_or(false) {
        manifests.push(sample::source());
        *has_sample = true;
    }
    for file in table.get("files").map(|field| field.one_or_more()).unwrap_or_default() {
        if let Some(name) = file.text()
            && let Some(text) = read_file(&file, &name, sources)
        {
            manifests.push(Source { name, text });
        }
    }
    if let Some(options) =
        table.get("generate").and_then(|field| generate_options(&field, seed, sources.object_limit))
    {
        let text = generate::manifests(&options).concat();
        manifests.push(Source { name: "generated".to_owned(), text });
    }
    manifests.extend(table.get("objects").and_then(|objects| manifest(&objects)));

    if manifests.is_empty() && field.source.errors.borrow().is_empty() {
        table.report("no objects: specify files, objects, generate or sample");
    }
    table.finish();
    manifests
}

/// Parses a manifest given as text, an object, or a list of either.
fn manifest(field: &Field<'_>) -> Option<Source> {
    let mut parts = Vec::new();
    for part in field.one_or_more() {
        if part.is_text() {
            parts.push(part.text()?);
        } else {
            part.table()?;
            parts.push(part.json());
        }
    }
    let name = format!("{}:{}", field.source.file, field.line());
    Some(Source { name, text: parts.join("\n---\n") })
}

/// Parses the controller settings: `all`, controller names as on the command line, or a mapping with `enabled`
/// and durations.
fn controllers(field: &Field<'_>) -> Option<ControllerSettings> {
    let enabled = |field: &Field<'_>, settings: ControllerSettings| {
        let text = field.text()?;
        settings.with_enabled(&text).map_err(|error| field.report(error)).ok()
    };
    if field.is_text() {
        return enabled(field, ControllerSettings::default());
    }

    let table = field.table()?;
    let mut settings = ControllerSettings::default();
    if let Some(field) = table.get("enabled") {
        settings = enabled(&field, settings)?;
    }

    let duration = |key, default: Duration| table.get(key).and_then(|it| it.duration()).unwrap_or(default);
    settings.start_time = duration("startTime", settings.start_time);
    settings.stop_time = duration("stopTime", settings.stop_time);
    settings.job_time = duration("jobTime", settings.job_time);
    settings.node_monitor_grace = duration("nodeMonitorGrace", settings.node_monitor_grace);
    if let Some(bytes) = table.get("pullBytesPerSecond").and_then(|field| field.number()) {
        settings.pull_bytes_per_second = bytes.max(1);
    }

    table.finish();
    Some(settings)
}

fn generate_options(field: &Field<'_>, seed: u64, limit: ObjectLimit) -> Option<GenerateOptions> {
    let table = field.table()?;
    let mut options = GenerateOptions { seed, ..GenerateOptions::default() };

    let number = |key| table.get(key).and_then(|field| field.number());
    let to_usize = |n: u64| usize::try_from(n).unwrap_or(usize::MAX);
    options.nodes = number("nodes").map_or(options.nodes, to_usize);
    options.pods = number("pods").map_or(options.pods, to_usize);
    options.zones = number("zones").map_or(options.zones, to_usize);
    options.seed = number("seed").unwrap_or(options.seed);
    options.utilization = table.get("utilization").and_then(|it| it.share()).unwrap_or(options.utilization);
    options.pending = number("pending").map_or(options.pending, to_usize);

    if let Some(field) = table.get("mix") {
        let names: Vec<String> = field.one_or_more().iter().filter_map(|name| name.text()).collect();
        match generate::parse_mix(&names.join(",")) {
            Ok(mix) => options.mix = mix,
            Err(error) => field.report(error),
        }
    }

    let checked = options.check(limit).map_err(|error| table.report(error));
    table.finish();
    checked.ok().map(|()| options)
}
