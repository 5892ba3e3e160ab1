//! Loads and validates a KubeSchedulerConfiguration.

use std::path::Path;

use crate::api::manifest::Source;
use crate::cli::input;
use crate::cli::input::InputError;
use crate::cli::program::Program;
use crate::config::{Diagnostics, FeatureGates, GateErrors, ReadOptions, SchedulerConfig};
use crate::framework::runtime::{ProfileError, build_profiles};

/// An error loading a configuration. The message lists all validation errors.
#[derive(Debug, thiserror::Error)]
pub(super) enum ConfigError {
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
pub(super) fn load(
    file: Option<&Path>,
    gates: &str,
    program: &Program,
) -> Result<SchedulerConfig, ConfigError> {
    let gates = FeatureGates::parse(gates).map_err(ConfigError::Gates)?;
    let source = match (file, &program.configuration) {
        (Some(file), _) => input::read_file(file)?,
        (None, Some(text)) => Source { name: "the program's configuration".to_owned(), text: text.clone() },
        (None, None) => return Ok(SchedulerConfig::default_for_gates(&gates)),
    };
    parse(&source, &gates, program)
}

/// Parses and validates a configuration against the program's plugins.
pub(super) fn parse(
    source: &Source,
    gates: &FeatureGates,
    program: &Program,
) -> Result<SchedulerConfig, ConfigError> {
    let catalog = program.registry.catalog(gates);
    let options = ReadOptions { source: &source.name, gates, catalog: &catalog };
    let config = SchedulerConfig::read(&source.text, options)?;
    // Only an out-of-tree plugin's factory can validate its args, so build the profiles.
    if catalog.has_out_of_tree_plugins() {
        build_profiles(&config.profiles, &program.registry, gates)
            .map_err(|error| ConfigError::Profiles { name: source.name.clone(), error })?;
    }
    Ok(config)
}
