//! Applies `--kubernetes-version` and `--feature-gates` to a recording, which has its own values for both.

use anyhow::Context as _;
use schedscope_api::SelectedVersion;
use schedscope_debugger::Target;
use schedscope_scheduler::config::v1::KubeSchedulerConfiguration;
use schedscope_scheduler::config::{
    ConfigLoadOptions, FeatureGates, PortableConfig, PortedGates, SchedulerConfig,
};

use crate::cli::configuration::config_file::ConfigError;
use crate::cli::flags::GateArgs;
use crate::cli::output::print_notice;
use crate::cli::program::Program;
use crate::cli::sources::setup::{self, RunMode};

/// Returns the gates of `--feature-gates`, or else those of the `recorded` gates that the release accepts.
pub(crate) fn gates(
    recorded: &FeatureGates,
    version: SelectedVersion,
    args: &GateArgs,
) -> Result<FeatureGates, ConfigError> {
    if !args.list.is_empty() {
        return FeatureGates::parse_for(version.into(), &args.list).map_err(ConfigError::Gates);
    }

    let PortedGates { gates, rejected } = PortedGates::new(version.into(), &recorded.to_list());
    for error in rejected {
        print_notice(&format!(
            "a feature gate of the recording is not used with {}: {error}",
            version.release
        ));
    }

    let Err(unsupported) = gates.check_supported() else { return Ok(gates) };
    let names: Vec<&str> = unsupported.gates.iter().map(|(gate, _)| gate.as_str()).collect();
    print_notice(&format!(
        "the feature gates of the recording are not used, because these are not supported for {}: {}",
        version.release,
        names.join(", ")
    ));
    Ok(FeatureGates::for_release(version.into()))
}

/// Carries a recorded configuration over to the release of `version`.
pub(crate) fn configuration(
    (document, recorded): (&KubeSchedulerConfiguration, &FeatureGates),
    version: SelectedVersion,
    args: &GateArgs,
    program: &Program,
) -> anyhow::Result<SchedulerConfig> {
    let gates = gates(recorded, version, args)?;
    let options = ConfigLoadOptions { gates: &gates, has_plugin: &|name| program.registry.contains(name) };
    let loaded = PortableConfig::new(document, recorded).load(options);
    loaded.with_context(|| format!("the recorded configuration is invalid for {}", version.release))
}

/// Replaces the scheduler at a position of a recording, unless the flags select its own release and gates.
pub(crate) fn restart(target: Target, args: &GateArgs, program: &Program) -> anyhow::Result<Target> {
    let scheduler = target.scheduler();
    let version = args.select(target.inventory().version.map(|version| version.cluster));
    let config = configuration((&scheduler.configuration(), scheduler.gates()), version, args, program)?;
    if config.gates == *scheduler.gates() && version.is_supported() {
        return Ok(target);
    }
    let options = setup::options(&config, scheduler.seed(), RunMode::Headless);
    let restarted = target.to_sandbox().with_new_scheduler(setup::profiles(&config, program)?, options);
    let mut sandbox = restarted.context("building the scheduler")?;
    sandbox.inventory_mut().version = Some(version);
    Ok(sandbox.into())
}
