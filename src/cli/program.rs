//! The program builder, which combines kube-scheduler's plugins with out-of-tree plugins.
//!
//! This is the composition root: the only place where the plugin registry is assembled. Every subcommand gets
//! the registry from here and passes it to the frameworks, schedulers and sessions that it builds. Follows
//! `app.NewSchedulerCommand` with `app.WithPlugin` of `cmd/kube-scheduler/app`.

use std::ffi::OsString;
use std::process::ExitCode;

use crate::cli::{exit, run, tell};
use crate::framework::runtime::{PluginDefinition, Registry};
use crate::plugins::registry::in_tree_registry;

/// The schedscope program, extensible with out-of-tree plugins:
///
/// ```no_run
/// use std::process::ExitCode;
///
/// use schedscope::cli::Main;
/// use schedscope::framework::{CycleState, FilterPlugin, Handle, NodeInfo, Plugin, PodInfo, Status};
///
/// #[derive(Debug)]
/// struct EvenNames;
///
/// impl Plugin for EvenNames {
///     fn name(&self) -> &'static str {
///         "EvenNames"
///     }
///     fn as_filter(&self) -> Option<&dyn FilterPlugin> {
///         Some(self)
///     }
/// }
///
/// impl FilterPlugin for EvenNames {
///     fn filter(&self, _: &Handle<'_>, _: &CycleState, _: &PodInfo, node: &NodeInfo) -> Status {
///         if node.name().len() % 2 == 0 { Status::SUCCESS } else { Status::unresolvable("node name is odd") }
///     }
/// }
///
/// fn main() -> ExitCode {
///     Main::new().with_plugin("EvenNames", |_, _| Ok(EvenNames)).run()
/// }
/// ```
#[derive(Clone, Debug)]
pub struct Main {
    registry: Registry,
    configuration: Option<String>,
    problems: Vec<String>,
}

impl Default for Main {
    fn default() -> Self {
        Self::new()
    }
}

impl Main {
    /// Creates a program with kube-scheduler's in-tree plugins.
    pub fn new() -> Self {
        Self { registry: in_tree_registry(), configuration: None, problems: Vec::new() }
    }

    /// Registers a plugin that `factory` builds from its `args`. As in kube-scheduler, a configuration must
    /// enable it.
    #[must_use]
    pub fn with_plugin<P: crate::framework::Plugin + 'static>(
        self,
        name: &str,
        factory: impl Fn(
            Option<&serde_json::Value>,
            &crate::framework::runtime::FactoryContext<'_>,
        ) -> Result<P, crate::framework::PluginError>
        + Send
        + Sync
        + 'static,
    ) -> Self {
        self.with(PluginDefinition::new(name, factory))
    }

    /// Registers a plugin from a full definition, which can also declare the annotations that the plugin
    /// reads.
    #[must_use]
    pub fn with(mut self, plugin: PluginDefinition) -> Self {
        if let Err(error) = self.registry.add(plugin) {
            self.problems.push(error.to_string());
        }
        self
    }

    /// Sets the text of the `KubeSchedulerConfiguration` to use when `--config` is not given.
    #[must_use]
    pub fn with_configuration(mut self, text: impl Into<String>) -> Self {
        self.configuration = Some(text.into());
        self
    }

    /// Parses the command line, runs the subcommand, prints any error and returns the exit code.
    pub fn run(self) -> ExitCode {
        self.run_from(std::env::args_os())
    }

    /// Like `run`, but with the given arguments. The first argument is the program name.
    pub fn run_from<W: Into<OsString> + Clone>(self, words: impl IntoIterator<Item = W>) -> ExitCode {
        if !self.problems.is_empty() {
            tell(&self.problems.join("\n"));
            return ExitCode::from(exit::INVALID_INPUT);
        }
        match run(words, &self) {
            Ok(code) => code,
            Err(error) => {
                tell(&format!("{error:#}"));
                ExitCode::from(exit::INVALID_INPUT)
            }
        }
    }

    /// Returns the plugin registry.
    pub fn registry(&self) -> &Registry {
        &self.registry
    }

    /// Returns the program's default configuration, or `None` to use kube-scheduler's.
    pub(super) fn configuration(&self) -> Option<&str> {
        self.configuration.as_deref()
    }
}
