//! Builds and runs the plugins of a profile. Mirrors `pkg/scheduler/framework/runtime`.

mod dry_run;
mod framework;
mod node_search;
mod outcomes;
mod profile;
mod queueing_hints;
mod registry;
pub mod waiting_pods;

pub use dry_run::{DryRun, Simulation};
pub use framework::{Framework, PluginsByPoint, WeightedPlugin};
pub use node_search::{NodeSearch, SearchOutcome};
pub use outcomes::{
    PermitOutcome, PluginScores, PluginVerdict, PostFilterOutcome, PreFilterOutcome, ScoreOutcome,
};
pub use profile::{ProfileError, build_profiles};
pub use queueing_hints::{QueueingHintFunction, QueueingHintMap};
pub(crate) use registry::extends;
pub use registry::{FactoryContext, PluginDefinition, PluginFactory, Registry, RegistryError};
