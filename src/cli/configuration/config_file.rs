//! Loads and validates a KubeSchedulerConfiguration.

use std::path::Path;

use schedscope_api::manifest::Source;
use schedscope_input::InputError;
use schedscope_scheduler::config::{
    ConfigReadOptions, Diagnostics, FeatureGates, GateErrors, SchedulerConfig,
};
use schedscope_scheduler::framework::runtime::{ProfileError, build_profiles};

use crate::cli::flags::GateArgs;
use crate::cli::program::Program;

/// An error loading a configuration. The message lists all validation errors.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ConfigError {
    #[error(transparent)]
    Input(#[from] InputError),
    #[error("{}", gate_lines(.0))]
    Gates(GateErrors),
    #[error(transparent)]
    Invalid(#[from] Diagnostics),
    #[error("{name}: {error}")]
    Profiles { name: String, error: ProfileError },
}

fn gate_lines(errors: &GateErrors) -> String {
    errors.0.iter().map(|error| format!("--feature-gates: {error}")).collect::<Vec<_>>().join("\n")
}

/// Loads a configuration, or the program's default if `file` is `None`.
pub(crate) fn load(
    file: Option<&Path>,
    gates: &GateArgs,
    program: &Program,
) -> Result<SchedulerConfig, ConfigError> {
    let gates =
        FeatureGates::parse_for(gates.select(None).into(), &gates.list).map_err(ConfigError::Gates)?;
    match file {
        Some(file) => parse(&schedscope_input::read_file(file)?, &gates, program),
        None => default(&gates, program),
    }
}

/// Returns the program's default configuration.
pub(crate) fn default(gates: &FeatureGates, program: &Program) -> Result<SchedulerConfig, ConfigError> {
    let Some(text) = program.configuration.clone() else {
        return Ok(SchedulerConfig::default_for_gates(gates));
    };
    parse(&Source { name: "the program's configuration".to_owned(), text }, gates, program)
}

/// Parses and validates a configuration against the program's plugins.
pub(crate) fn parse(
    source: &Source,
    gates: &FeatureGates,
    program: &Program,
) -> Result<SchedulerConfig, ConfigError> {
    let catalog = program.registry.catalog(gates);
    let options = ConfigReadOptions { source: &source.name, gates, catalog: &catalog };
    let config = SchedulerConfig::read(&source.text, options)?;
    check_profiles(&config, &source.name, program)?;
    Ok(config)
}

/// Returns the name of an enabled rule, if there is one.
pub(crate) fn first_rule(config: &SchedulerConfig) -> Option<&str> {
    config.profiles.iter().find_map(|profile| profile.rule_names().next())
}

/// Fails if a configuration for a scheduler that writes to a cluster has a rule.
pub(crate) fn refuse_rules(config: &SchedulerConfig) -> anyhow::Result<()> {
    let Some(name) = first_rule(config) else { return Ok(()) };
    anyhow::bail!(
        "the configuration enables the rule {name}, and rules never schedule pods in a cluster: remove it, or \
         write it as a plugin"
    )
}

/// Validates rules and the args of out-of-tree plugins, which only their factories can do, by building the profiles.
pub(crate) fn check_profiles(
    config: &SchedulerConfig,
    name: &str,
    program: &Program,
) -> Result<(), ConfigError> {
    // Unsupported gates are valid in a configuration. They are reported when a scheduler is built.
    if config.gates.check_supported().is_ok()
        && (first_rule(config).is_some() || program.registry.catalog(&config.gates).has_out_of_tree_plugins())
    {
        build_profiles(&config.profiles, &program.registry, &config.gates)
            .map_err(|error| ConfigError::Profiles { name: name.to_owned(), error })?;
    }
    Ok(())
}
