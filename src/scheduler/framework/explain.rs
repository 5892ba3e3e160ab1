//! The interface through which a plugin describes itself and explains its results.
//!
//! Explanations of in-tree plugins are built in. An out-of-tree plugin provides its own by implementing
//! [`ExplainPlugin`], and the console shows them in the glossary, the matrix cells and the details. The trait
//! is optional and has no effect on scheduling.

use std::sync::Arc;

use schedscope_api::Time;

use super::cycle_state::CycleState;
use super::node_info::NodeInfo;
use super::plugin::Plugin;
use super::pod_info::PodInfo;
use super::snapshot::Snapshot;
use super::status::Status;

/// The description of a plugin.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct About {
    /// Two sentences: what the plugin does, and what users should know about it.
    pub text: &'static str,
    /// A reference for further reading, such as the URL of the plugin's documentation. May be empty.
    pub see: &'static str,
}

/// The inputs from which a plugin computed the result to explain.
#[derive(Clone, Copy, Debug)]
pub struct ExplainContext<'a> {
    /// The start time of the scheduling cycle.
    pub now: Time,
    /// The cycle state at the end of the extension point.
    pub state: &'a CycleState,
    /// The cycle's snapshot of the nodes.
    pub snapshot: &'a Snapshot,
    /// The pod.
    pub pod: &'a PodInfo,
    /// The node that the result applies to.
    pub node: &'a NodeInfo,
}

/// A plugin's explanation of one of its results.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PluginExplanation {
    /// One or two sentences.
    pub sentence: String,
    /// The calculation behind the result, line by line.
    pub arithmetic: Vec<String>,
    /// What would change the result.
    pub hint: Option<String>,
}

/// Explains a plugin and its results to the user. Every method must be a pure function of its arguments,
/// because it is called on demand, in any order, and long after the cycle has ended.
pub trait ExplainPlugin: Plugin {
    /// Returns the description of the plugin.
    fn about(&self) -> About;

    /// Explains why Filter rejected the node with this status or, without a status, why the node passed.
    /// Return `None` to show the reasons of the status instead.
    fn explain_filter(
        &self,
        _context: &ExplainContext<'_>,
        _rejection: Option<&Status>,
    ) -> Option<PluginExplanation> {
        None
    }

    /// Returns the calculation of a node's raw score, one line per step.
    fn explain_score(&self, _context: &ExplainContext<'_>, _raw: i64) -> Vec<String> {
        Vec::new()
    }
}

/// The plugins of a profile that provide their own explanations.
#[derive(Clone, Debug, Default)]
pub struct Explainers(Arc<[Arc<dyn Plugin>]>);

impl Explainers {
    /// Collects the plugins that implement `ExplainPlugin`.
    pub fn of(plugins: &[Arc<dyn Plugin>]) -> Self {
        Self(plugins.iter().filter(|plugin| plugin.as_explain().is_some()).cloned().collect())
    }

    /// Returns the plugin with this name, if any.
    pub fn get(&self, name: &str) -> Option<&dyn ExplainPlugin> {
        self.0.iter().find(|plugin| plugin.name() == name)?.as_explain()
    }
}
