//! The flags that load a simulated cluster.

use std::path::PathBuf;

use clap::Args;
use schedscope_api::manifest::limits::DEFAULT_MAX_INPUT_MIB;
use schedscope_sandbox::store::object_limit::ObjectLimit;

use crate::cli::configuration::profiles::ProfileArgs;
use crate::cli::flags::GateArgs;
use crate::cli::flags::controllers::{ControllerArgs, Sample};

/// Flags that load and configure a simulated cluster.
#[derive(Clone, Debug, Default, Args)]
pub struct InputArgs {
    /// Load a cluster dump or manifests from a file, a directory tree, an archive (tar, zip, gzip or zstd), or -
    /// for standard input
    #[arg(short = 'f', long = "filename", value_name = "FILE|DIR|-")]
    pub filenames: Vec<PathBuf>,
    /// Fail if an API server would refuse a handwritten object, or if a file is damaged
    #[arg(long, requires = "filenames")]
    pub strict: bool,
    /// Print more detail, such as every file and kind that is skipped
    #[arg(short = 'v', long)]
    pub verbose: bool,
    /// Seed for random tie-breaking
    #[arg(long, value_name = "N", default_value_t = Self::SEED)]
    pub seed: u64,
    /// Load the devices that simulated drivers publish for each node from this file (see docs/reference/sandbox.md for the
    /// format)
    #[arg(long, value_name = "FILE")]
    pub device_drivers: Option<PathBuf>,
    /// Flags for the simulated controllers.
    #[command(flatten)]
    pub controllers: ControllerArgs,
    /// Use this KubeSchedulerConfiguration, or the one in this ConfigMap, instead of the default
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// Flags that adapt the configuration to the cluster's own scheduler.
    #[command(flatten)]
    pub profiles: ProfileArgs,
    /// Flags that select the Kubernetes release and its feature gates.
    #[command(flatten)]
    pub gates: GateArgs,
    /// The size limit of the simulation.
    #[command(flatten)]
    pub limit: ObjectLimitArgs,
}

/// The flag that limits the size of a simulation.
#[derive(Clone, Copy, Debug, Default, Args)]
pub struct ObjectLimitArgs {
    /// Maximum number of objects to create, in addition to those in the input
    #[arg(long, value_name = "N", default_value_t)]
    pub max_objects: ObjectLimit,
}

/// The flag that limits the size of the input, which every command has.
#[derive(Clone, Copy, Debug, Args)]
pub struct InputLimitArgs {
    /// Maximum size of the input that is loaded into memory, in MiB
    #[arg(long, global = true, value_name = "MIB", default_value_t = DEFAULT_MAX_INPUT_MIB)]
    pub max_input_size: u64,
}

impl InputArgs {
    /// The default random seed.
    pub const SEED: u64 = 1;

    /// Returns whether the arguments select the default sample cluster.
    pub(crate) fn is_static_sample(&self) -> bool {
        self.has_sample() && self.controllers.sample.unwrap_or_default() == Sample::Static
    }

    /// Returns whether the cluster is a built-in sample, to which the files are added.
    pub(crate) const fn has_sample(&self) -> bool {
        self.filenames.is_empty() || self.controllers.sample.is_some()
    }
}

/// The flag that selects a scenario.
#[derive(Clone, Debug, Default, Args)]
pub struct ScenarioArgs {
    /// Run a scenario, which defines its own cluster: a TOML or YAML file, or the name of a built-in scenario
    #[arg(long, value_name = "FILE|NAME", conflicts_with = "filenames")]
    pub scenario: Option<String>,
}
