//! Applies `--config` and `--preset` to an observed recording, whose own configuration is only the observer's guess.

use schedscope_analysis::provenance::ConfigurationSource;
use schedscope_api::inventory::Inventory;
use schedscope_recording::Header;

use crate::cli::configuration::config_request::{ConfigRequest, ConfigText};
use crate::cli::configuration::profiles::ClusterSchedulers;
use crate::cli::flags::{GateArgs, InputArgs};
use crate::cli::program::Program;

/// The configuration that the command line selects for the scheduler of a recorded cluster.
#[derive(Debug)]
pub(crate) struct ObservedConfig {
    /// The `KubeSchedulerConfiguration`, as JSON.
    pub text: String,
    pub origin: ConfigurationSource,
}

impl ObservedConfig {
    /// Validates the flags for the release and the gates of a recording, and prints what is omitted or approximate.
    pub fn read(args: &InputArgs, header: &Header, program: &Program) -> anyhow::Result<Self> {
        let recorded = header.configuration(&|_| true)?;
        let gates = GateArgs { list: recorded.gates.to_list(), ..GateArgs::default() };
        let request = ConfigRequest::new(ConfigText::read(args.config.as_deref())?, &gates, &args.profiles);

        let schedulers =
            ClusterSchedulers::named(recorded.profiles.into_iter().map(|profile| profile.scheduler_name));
        let mut inventory = Inventory::default();
        let selection = request.select(header.version().map(|version| version.cluster), program)?;
        let resolved = selection.without_extenders().resolve(&schedulers, &mut inventory, program)?;
        resolved.print(&inventory);

        Ok(Self { text: resolved.config.document.to_document().to_string(), origin: resolved.origin })
    }
}
