//! `schedscope import`: converts a kube-scheduler-simulator record or snapshot into a recording.

use anyhow::{Context as _, bail};
use serde_json::Value;

use crate::api::manifest::{Source, load};
use crate::cli::args::{ImportArgs, RecordArgs};
use crate::cli::config_file::ConfigError;
use crate::cli::output::print_notice;
use crate::cli::program::Program;
use crate::cli::setup::{Recording, RunMode};
use crate::cli::{config_file, exit, input, setup};
use crate::config::{FeatureGates, ReadOptions, SchedulerConfig};
use crate::recording::Header;
use crate::recording::files::BaseDirectory;
use crate::recording::recorder::RecorderError;
use crate::sandbox::controllers::Controllers;
use crate::sandbox::import::{ClusterRecord, is_record};
use crate::sandbox::run::run_until_idle;
use crate::sandbox::store::SandboxApi;

/// Imports the file and returns the exit code.
pub(super) fn run(args: &ImportArgs, program: &Program) -> anyhow::Result<u8> {
    if args.output.exists() {
        bail!("{}: the file already exists and is not overwritten", args.output.display());
    }
    let source = input::read_file(&args.file)?;
    let outcome = if is_record(&source.text) {
        record(args, &source, program)
    } else {
        snapshot(args, source, program)
    };
    if let Err(error) = &outcome
        && args.output.exists()
        && !error.is::<RecorderError>()
    {
        // Remove the incomplete output file.
        std::fs::remove_file(&args.output)
            .with_context(|| format!("{error:#}; and removing {}", args.output.display()))?;
    }
    outcome
}

/// Imports a kube-scheduler-simulator record by replaying it.
fn record(args: &ImportArgs, source: &Source, program: &Program) -> anyhow::Result<u8> {
    let record = ClusterRecord::read(&source.name, &source.text)?;
    let configuration = configuration(args, None, program)?;
    let mut api = SandboxApi::new(record.objects.clone(), record.start)
        .with_context(|| format!("{}: loading the initial objects", source.name))?;
    api.quota.limit = args.limit.max_objects;
    for note in record.notes.iter().chain(&setup::configuration_notes(&configuration)) {
        print_notice(note);
    }
    let options = setup::options(&configuration, args.seed, RunMode::Headless);
    let name = setup::source_name(std::slice::from_ref(&args.file));
    let header = Header::new(&configuration, &options, record.start, &name);
    let recording = setup::start_recording(&record_args(args), &header, RunMode::Headless, program)?;
    let (recording, input_log) = recording.unzip();
    let mut sandbox = setup::new_sandbox(&configuration, options, api, record.start, input_log, program)?;
    record.play(&mut sandbox)?;
    sandbox.api().quota.check()?;
    sandbox.finish_recording("the record ends");
    recording.map(Recording::finish).transpose()?;
    Ok(exit::OK)
}

/// Imports a snapshot by scheduling it until idle, by default under its embedded configuration.
fn snapshot(args: &ImportArgs, source: Source, program: &Program) -> anyhow::Result<u8> {
    let embedded_json: Option<Value> = serde_json::from_str::<Value>(&source.text)
        .ok()
        .and_then(|mut snapshot| snapshot.get_mut("schedulerConfig").map(Value::take))
        .filter(|embedded_json| !embedded_json.is_null());
    let configuration = configuration(
        args,
        embedded_json.map(|embedded_json| (source.name.clone(), embedded_json)),
        program,
    )?;
    let name = setup::source_name(std::slice::from_ref(&args.file));
    let sources = [source];
    let loaded = load(&sources)?;
    if loaded.objects.is_empty() {
        bail!("{}: not a record file, and it contains no objects", args.file.display());
    }
    let (mut api, _) = SandboxApi::from_manifests(loaded, &sources, setup::START)?;
    api.quota.limit = args.limit.max_objects;
    for note in setup::configuration_notes(&configuration) {
        print_notice(&note);
    }
    let options = setup::options(&configuration, args.seed, RunMode::Headless);
    let header = Header::new(&configuration, &options, setup::START, &name);
    let recording = setup::start_recording(&record_args(args), &header, RunMode::Headless, program)?;
    let (recording, input_log) = recording.unzip();
    let sandbox = setup::new_sandbox(&configuration, options, api, setup::START, input_log, program)?;
    let mut sandbox = sandbox.with_controllers(Controllers::new(args.seed));
    run_until_idle(&mut sandbox);
    sandbox.api().quota.check()?;
    sandbox.finish_recording("at rest");
    recording.map(Recording::finish).transpose()?;
    Ok(exit::OK)
}

fn record_args(args: &ImportArgs) -> RecordArgs {
    RecordArgs { file: Some(args.output.clone()), ..RecordArgs::default() }
}

/// Returns the configuration from `--config`, or else the snapshot's, or else the default.
fn configuration(
    args: &ImportArgs,
    embedded_json: Option<(String, Value)>,
    program: &Program,
) -> anyhow::Result<SchedulerConfig> {
    let mut configuration = match embedded_json {
        Some((name, mut embedded_json)) if args.config.is_none() => {
            // The exported configuration has no `apiVersion` or `kind`.
            if let Some(fields) = embedded_json.as_object_mut() {
                fields.entry("apiVersion").or_insert_with(|| "kubescheduler.config.k8s.io/v1".into());
                fields.entry("kind").or_insert_with(|| "KubeSchedulerConfiguration".into());
            }
            let gates = FeatureGates::parse(&args.gates.list).map_err(ConfigError::Gates)?;
            let source = format!("{name}: schedulerConfig");
            let catalog = program.registry.catalog(&gates);
            let options = ReadOptions { source: &source, gates: &gates, catalog: &catalog };
            let mut embedded =
                SchedulerConfig::read(&embedded_json.to_string(), options).map_err(|errors| {
                    anyhow::anyhow!("{errors}\n(use --config to specify another configuration)")
                })?;
            args.trust.check_extenders(&mut embedded, &source, &BaseDirectory::containing(&args.file))?;
            embedded
        }
        _ => config_file::load(args.config.as_deref(), &args.gates.list, program)?,
    };
    configuration.drop_unavailable_plugins(&|name| program.registry.contains(name));
    Ok(configuration)
}
