//! The interface through which a plugin describes itself and explains its results.
//!
//! A plugin declares its meaning by implementing [`ExplainPlugin`], whether it is in-tree or not. Reports and the
//! console show it in the glossary, the matrix cells and the details. The trait is optional and has no effect on
//! scheduling.

use std::any::Any;
use std::fmt;
use std::sync::Arc;

use schedscope_api::Time;

use super::cycle_state::CycleState;
use super::events::{ActionType, ClusterEvent, EventResource};
use super::filter_evidence::FilterEvidence;
use super::node_info::NodeInfo;
use super::plugin::Plugin;
use super::pod_info::PodInfo;
use super::score_term::ScoreTerm;
use super::snapshot::Snapshot;
use super::state_description::{StateContext, StateDescription};
use super::status::Status;
use crate::config::FeatureGates;

/// The description of a plugin. Generic wording replaces the parts that are not set.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct About {
    /// Two sentences: what the plugin does, and what users should know about it.
    pub text: &'static str,
    /// A reference for further reading, such as the URL of the plugin's documentation. May be empty.
    pub see: &'static str,
    /// The name of an in-tree plugin in a narrow column. Out-of-tree plugins are never abbreviated.
    pub abbreviation: Option<&'static str>,
    /// When PreFilter returns Skip, as a clause: `the pod requests no host ports`.
    pub skips_filter_if: Option<&'static str>,
    /// When PreScore returns Skip, as a clause.
    pub skips_score_if: Option<&'static str>,
    /// The changes that requeue a rejected pod: `a pod that releases the port, a new node`.
    pub requeued_by: Option<&'static str>,
    /// What the plugin's queueing hints mean. The first entry that applies to an event is used.
    pub hints: &'static [HintMeaning],
}

impl About {
    /// Returns the meaning of the plugin's queueing hint for an event.
    pub fn hint_for(&self, event: ClusterEvent) -> Option<&'static HintMeaning> {
        self.hints
            .iter()
            .find(|hint| hint.resource.matches(event.resource) && hint.actions.intersects(event.action_type))
    }
}

/// Why a plugin returns each queueing hint for some events.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HintMeaning {
    /// The resource of the events.
    pub resource: EventResource,
    /// The actions of the events.
    pub actions: ActionType,
    /// The reason for Queue, as a clause.
    pub queue: &'static str,
    /// The reason for Skip, as a clause.
    pub skip: &'static str,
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
    /// The release and the feature gates of the scheduler.
    pub gates: &'a FeatureGates,
}

/// A plugin's explanation of one of its results.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PluginExplanation {
    /// One or two sentences. If it is empty, the status is shown instead.
    pub sentence: String,
    /// The calculation behind the result, line by line.
    pub arithmetic: Vec<String>,
    /// What would change the result. For a rejection, the default states whether preemption can help.
    pub hint: Option<String>,
}

impl PluginExplanation {
    /// Creates an explanation that is only a sentence.
    pub fn new(sentence: impl Into<String>) -> Self {
        Self { sentence: sentence.into(), ..Self::default() }
    }

    /// Creates an explanation that adds a calculation to the status.
    pub fn from_arithmetic(arithmetic: Vec<String>) -> Self {
        Self { arithmetic, ..Self::default() }
    }

    /// Sets the calculation.
    #[must_use]
    pub fn with_arithmetic(self, arithmetic: Vec<String>) -> Self {
        Self { arithmetic, ..self }
    }

    /// Sets the hint.
    #[must_use]
    pub fn with_hint(self, hint: impl Into<String>) -> Self {
        Self { hint: Some(hint.into()), ..self }
    }
}

/// Explains a plugin and its results to the user. Every method must be a pure function of its arguments,
/// because it is called on demand, in any order, and long after the cycle has ended.
pub trait ExplainPlugin: Plugin {
    /// Returns the description of the plugin.
    fn about(&self) -> About;

    /// Describes an entry that the plugin wrote to the `CycleState`. Downcast `data` to the types that the plugin
    /// writes. Return `None` to show the entry's `Debug` output instead.
    fn describe_state(&self, _data: &dyn Any, _context: &StateContext<'_>) -> Option<StateDescription> {
        None
    }

    /// Returns sentences that add details to the plugin's rejection of the pod at PreFilter.
    fn explain_pre_filter(&self, _state: &CycleState) -> Vec<String> {
        Vec::new()
    }

    /// Returns the requests, taints, node requirements or host ports for which Filter rejects the node.
    fn filter_evidence<'a>(&self, _context: &ExplainContext<'a>) -> FilterEvidence<'a> {
        FilterEvidence::default()
    }

    /// Explains why Filter rejected the node with this status or, without a status, why the node passed.
    /// Return `None` to show the reasons of the status instead.
    fn explain_filter(
        &self,
        _context: &ExplainContext<'_>,
        _rejection: Option<&Status>,
    ) -> Option<PluginExplanation> {
        None
    }

    /// Returns the rules behind the plugin's scores in this cycle, each with its origin. Without any, the score is
    /// attributed to the profile that enables the plugin.
    fn score_terms(&self, _context: &ExplainContext<'_>) -> Vec<ScoreTerm> {
        Vec::new()
    }

    /// Returns the calculation of a node's raw score, one line per step.
    fn explain_score(&self, _context: &ExplainContext<'_>, _raw: i64) -> Vec<String> {
        Vec::new()
    }
}

/// The plugins of a profile that provide their own explanations.
#[derive(Clone, Default)]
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

    /// Returns the description of the plugin with this name, which is empty if there is none.
    pub fn about(&self, name: &str) -> About {
        self.get(name).map(|plugin| plugin.about()).unwrap_or_default()
    }

    /// Iterates over the plugins.
    pub fn iter(&self) -> impl Iterator<Item = &dyn ExplainPlugin> {
        self.0.iter().filter_map(|plugin| plugin.as_explain())
    }
}

impl fmt::Debug for Explainers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.0.iter().map(|plugin| plugin.name())).finish()
    }
}
