//! schedscope: a terminal console with a complete Kubernetes scheduler inside it.
//!
//! This crate contains the command line, and exports what a plugin needs. To add a plugin, implement the traits in
//! [`framework`] over the Kubernetes objects in [`api`], register it with [`Main`], and test it with [`testkit`].
//!
//! `docs/development/architecture.md` in the repository describes the design and its invariants.

// Public for the tests that check the documentation against `cli::command`.
#[doc(hidden)]
pub mod cli;

#[doc(inline)]
pub use cli::Main;
#[doc(inline)]
pub use schedscope_api as api;
#[doc(inline)]
pub use schedscope_scheduler::framework;

/// Builders and rigs for the tests of a plugin, and the explanation that the console shows for its results.
pub mod testkit {
    #[doc(inline)]
    pub use schedscope_analysis::explain::{ResultPhase, plugin_result};
    #[doc(inline)]
    pub use schedscope_sandbox::testkit::*;
}

/// The plugin author guide, included so that its examples run as doctests.
#[cfg(doctest)]
#[doc = include_str!("../docs/development/plugins.md")]
pub struct PluginGuide;
