//! Loads a scenario from a file or by its bundled name, and builds its sandbox.

use std::path::Path;

use schedscope_analysis::provenance::ClusterSource;
use schedscope_analysis::whatif::recorded::recorded_arrivals;
use schedscope_api::summary::counted;
use schedscope_api::text::clean;
use schedscope_api::time::human_duration;
use schedscope_api::{Duration, Object, Time};
use schedscope_bundled::{recordings, scenarios};
use schedscope_files::BaseDirectory;
use schedscope_input::{ConfinedReader, InputError, LoadedInput};
use schedscope_sandbox::edit::parse::ReadFileError;
use schedscope_sandbox::scenario::Scenario;
use schedscope_sandbox::scenario::file::{ExternalSources, ScenarioFile, read};
use serde_json::{Value, json};

use crate::cli::configuration::config_request::{ConfigRequest, ConfigText};
use crate::cli::flags::{InputArgs, RecordArgs};
use crate::cli::program::Program;
use crate::cli::sources::recording_source::RecordingSource;
use crate::cli::sources::setup::{self, Prepare, RunMode, START, SandboxInputs, Setup};

/// A scenario and the directory that confines the files that it names.
pub(crate) struct LoadedScenario {
    pub file: ScenarioFile,
    directory: BaseDirectory,
}

/// Reads a scenario from a file, or a bundled one by name.
pub(crate) fn load(name: &str, args: &InputArgs) -> anyhow::Result<LoadedScenario> {
    let path = Path::new(name);
    let (source, text) = if path.exists() {
        (name.to_owned(), schedscope_input::read_file(path)?.text)
    } else if let Some(bundled) = scenarios::find(name) {
        (format!("{name}.toml"), bundled.text.to_owned())
    } else {
        let available: Vec<String> = scenarios::ALL
            .iter()
            .map(|bundled| format!("  {:14} {}", bundled.name, bundled.description))
            .collect();
        anyhow::bail!(
            "{name}: no such file or built-in scenario. Built-in scenarios:\n{}",
            available.join("\n")
        );
    };

    let reader = ConfinedReader::new(BaseDirectory::containing(path));
    let file = |name: &str| reader.read(name).map_err(Into::into);
    let recording = |name: &str| -> Result<Vec<(Duration, Object)>, ReadFileError> {
        let recorded = match (reader.directory.resolve(name), recordings::find(name)) {
            (Ok(path), _) => RecordingSource::File(path),
            (Err(_), Some(bundled)) => RecordingSource::Bundled(bundled),
            (Err(error), None) => return Err(InputError::Unreadable { name: name.to_owned(), error }.into()),
        };
        recorded_arrivals(&mut || recorded.open())
            .map_err(|error| InputError::Recording { name: name.to_owned(), error }.into())
    };

    let object_limit = args.limit.max_objects;
    let file = read(&source, &text, ExternalSources { file: &file, recording: &recording, object_limit })?;
    Ok(LoadedScenario { file, directory: reader.directory })
}

/// Returns the scenario's configuration. Command-line flags take precedence.
fn configuration(
    LoadedScenario { file, directory }: &LoadedScenario,
    args: &InputArgs,
) -> anyhow::Result<ConfigRequest> {
    let text = match (&args.config, &file.config) {
        (Some(_), _) | (None, None) => ConfigText::read(args.config.as_deref())?,
        (None, Some(source)) => ConfigText::Embedded(source.clone(), directory.clone()),
    };
    let mut request = ConfigRequest::new(text, &args.gates, &args.profiles);
    if args.gates.list.is_empty() {
        request.gates.list.clone_from(&file.feature_gates);
        request.has_sample = file.has_sample;
    }
    Ok(request)
}

/// Builds the sandbox for a scenario.
pub(crate) fn build(
    scenario: &LoadedScenario,
    args: &InputArgs,
    record: &RecordArgs,
    mode: RunMode,
    program: &Program,
) -> anyhow::Result<Setup> {
    build_prepared(scenario, args, record, mode, program, START, None)
}

/// Like `build`, but starts at `start` and first calls `prepare` on the configuration and the cluster.
pub(crate) fn build_prepared(
    scenario: &LoadedScenario,
    args: &InputArgs,
    record: &RecordArgs,
    mode: RunMode,
    program: &Program,
    start: Time,
    prepare: Option<Box<Prepare<'_>>>,
) -> anyhow::Result<Setup> {
    let configuration = configuration(scenario, args)?;
    let file = &scenario.file;

    // A seed on the command line overrides the scenario's seed everywhere.
    let mut args = args.clone();
    let mut plan = (*file.plan).clone();
    if args.seed == InputArgs::SEED {
        args.seed = plan.seed;
    } else {
        plan.seed = args.seed;
    }

    let source = ClusterSource::Scenario(plan.name.to_string());
    let manifests = file.manifests.clone();
    // `--controllers` takes precedence; without it, the simulated controllers run only if the scenario enables
    // them.
    let controllers = match &args.controllers.controllers {
        Some(_) => args.controllers.settings()?,
        None => file.controllers.clone(),
    };
    let inputs = SandboxInputs {
        input: LoadedInput::from_sources(manifests)?,
        source,
        start,
        controllers,
        is_grouping: true,
        prepare,
    };

    let mut setup = setup::assemble(&configuration, inputs, &args, record, mode, program)?;
    setup.sandbox = setup.sandbox.with_scenario(plan.into());
    setup.sandbox.api().quota.check()?;
    Ok(setup)
}

/// Returns whether every step has run and every expectation is met.
pub(crate) const fn has_passed(scenario: &Scenario) -> bool {
    scenario.n_failed() == 0 && scenario.n_failed_steps() == 0
}

/// Formats the result of a scenario, including unmet expectations and failed steps.
pub(crate) fn report(scenario: &Scenario) -> String {
    let mut text = String::new();
    for (arrivals, n) in scenario.arrival_counts() {
        text.push_str(&format!("  {}: arrived {n} times\n", clean(arrivals)));
    }
    for entry in scenario.log().filter(|entry| entry.is_error) {
        text.push_str(&format!("  at {}: {}\n", human_duration(entry.at), clean(&entry.text)));
    }

    let n_results = scenario.results().len();
    let verdict = match (scenario.n_failed_steps(), n_results, scenario.n_failed()) {
        (n @ 1.., _, 0) => format!("{} failed", counted(n, "step")),
        (n @ 1.., _, unmet) => {
            format!("{} failed, and {unmet} of {n_results} expectations are not met", counted(n, "step"))
        }
        (0, 0, _) => "no expectations are defined".to_owned(),
        (0, _, 0) => format!("all {n_results} expectations are met"),
        (0, _, unmet) => format!("{unmet} of {n_results} expectations are not met"),
    };
    text.push_str(&format!("{}: {verdict}\n", clean(&scenario.plan().name)));
    text
}

/// Returns the result of a scenario as JSON.
pub(crate) fn document(scenario: &Scenario) -> Value {
    let expectations = scenario.results().iter().map(|result| {
        let message = result.mismatch.as_ref().map(ToString::to_string);
        json!({"line": result.line, "met": message.is_none(), "message": message})
    });

    json!({
        "name": &*scenario.plan().name,
        "passed": has_passed(scenario),
        "failedSteps": scenario.n_failed_steps(),
        "expectations": expectations.collect::<Value>(),
    })
}
