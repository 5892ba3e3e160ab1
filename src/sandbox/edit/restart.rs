//! Edits that restart the scheduler with another configuration.

use schedscope_api::inventory::Approximation;
use schedscope_recording::without_connection_settings;
use schedscope_scheduler::config::v1::DEFAULT_SCHEDULER_NAME;
use schedscope_scheduler::config::{
    ConfigReadOptions, ImportedConfig, Preset, SchedulerConfig, UnknownPlugins,
};

use super::outcome::{EditError, EditOutcome};
use crate::sandbox::Sandbox;

/// Restarts the scheduler with the configuration in `text`.
pub(super) fn with_configuration(
    sandbox: &mut Sandbox,
    source: &str,
    text: &str,
) -> Result<EditOutcome, EditError> {
    let gates = sandbox.scheduler().gates();
    let catalog = sandbox.scheduler().registry().catalog(gates);
    let options = ConfigReadOptions { source, gates, catalog: &catalog };
    let ImportedConfig { config, notes, .. } = ImportedConfig::read(text, options, UnknownPlugins::Reject)?;
    let mut warnings: Vec<String> = notes.iter().map(ToString::to_string).collect();
    warnings.extend((!config.warnings.is_empty()).then(|| config.warnings.to_string()));
    restart(sandbox, config)?;
    let warnings = (!warnings.is_empty()).then(|| warnings.join("; "));
    Ok(EditOutcome::Configured { source: source.to_owned(), warnings })
}

/// Like [`with_configuration`] for an edited copy of the current configuration, whose approximate profiles remain
/// approximate.
pub(super) fn with_edited_configuration(
    sandbox: &mut Sandbox,
    source: &str,
    text: &str,
) -> Result<EditOutcome, EditError> {
    let mut approximations = sandbox.inventory().approximations.clone();
    let outcome = with_configuration(sandbox, source, text)?;
    approximations.retain(|name, _| sandbox.scheduler().profiles().any(|it| *it.profile_name == **name));
    sandbox.inventory_mut().approximations = approximations;
    Ok(outcome)
}

/// Restarts the scheduler with a preset as the profile of `default-scheduler`.
pub(super) fn with_preset(sandbox: &mut Sandbox, preset: Preset) -> Result<EditOutcome, EditError> {
    let gates = sandbox.scheduler().gates();
    let mut config = SchedulerConfig::default_for_gates(gates);
    config.set_profile(
        DEFAULT_SCHEDULER_NAME,
        preset.profile(),
        &sandbox.scheduler().registry().catalog(gates),
    )?;
    restart(sandbox, config)?;
    let mut source = format!("the preset {preset}");
    if preset.is_approximate() {
        let approximation = Approximation::Preset(preset.as_str().into());
        sandbox.inventory_mut().approximations.insert(DEFAULT_SCHEDULER_NAME.into(), approximation);
        source.push_str(" (approximate)");
    }
    Ok(EditOutcome::Configured { source, warnings: None })
}

/// Restarts the scheduler. Presets and substitute profiles remain in use for the names that `config` lacks.
fn restart(sandbox: &mut Sandbox, mut config: SchedulerConfig) -> Result<(), EditError> {
    if !config.extenders.is_empty() && sandbox.depends_on_extenders() {
        return Err(EditError::ConfigurationHasExtenders);
    }

    let scheduler = sandbox.scheduler();
    let catalog = scheduler.registry().catalog(scheduler.gates());
    let mut approximations = sandbox.inventory().approximations.clone();
    approximations.retain(|name, _| config.profile(name).is_none());
    for (name, Approximation::Preset(profile) | Approximation::Substitute(profile)) in &approximations {
        if let Some(profile) = config.resolve_profile(profile) {
            config.set_profile(name, profile, &catalog)?;
        }
    }
    approximations.retain(|name, _| config.profile(name).is_some());

    config.drop_unavailable_plugins(&|name| scheduler.registry().contains(name));
    let configuration = without_connection_settings(config.document.to_document()).to_string();
    if scheduler.read_configuration(&configuration)?.profiles != config.profiles {
        return Err(EditError::LossyConfiguration);
    }

    sandbox.inventory_mut().approximations = approximations;
    sandbox.restart_scheduler(configuration);
    Ok(())
}
