//! The Scheduling Framework: the contracts between the scheduler and its plugins.
//!
//! Mirrors `pkg/scheduler/framework` and `staging/src/k8s.io/kube-scheduler/framework`. An out-of-tree plugin
//! needs only this module and [`schedscope_api`].

pub mod affinity_terms;
pub mod api_write;
pub mod call_observer;
mod cycle_state;
mod diagnosis;
mod events;
pub mod explain;
pub mod extender;
mod external_call;
#[cfg(test)]
pub(crate) mod fake_plugin;
mod filter_batch;
mod filter_evidence;
mod handle;
pub mod index;
mod label_bits;
pub mod meter;
mod node_info;
mod node_list;
mod node_set;
mod plugin;
mod plugin_error;
pub mod plugin_state;
mod pod_class_key;
pub mod pod_group;

mod pod_info;
pub mod pod_resources;
mod pod_summary;
pub mod preemption;
mod reason;
mod rejections;
pub mod resource;
mod rule;
pub mod runtime;
pub mod saved;
mod scheduling_operation;
mod scheduling_properties;
mod score_term;
mod snapshot;
mod state_description;
mod static_name;
mod status;
pub mod testing;
pub mod topology;
pub mod wording;

pub use affinity_terms::{AffinityTerm, PodAffinityTerms, WeightedAffinityTerm};
pub use api_write::{ApiWrite, WriteResult, WriteVerb};
pub use cycle_state::{CycleState, StateData, StateEntry};
pub use diagnosis::{Diagnosis, FitError, NodeToStatus};
pub use events::{
    ActionType, ClusterEvent, ClusterEventWithHint, EventResource, QueueingHint, QueueingHintFn,
};
pub use explain::{About, ExplainContext, ExplainPlugin, HintMeaning, PluginExplanation};
pub use external_call::{CallResult, CallResults, ExternalCall};
pub use filter_batch::FilterBatch;
pub use filter_evidence::{Demand, FilterEvidence};
pub use handle::{Handle, HandleRequest, NoNominations, PodNominator, TieBreak};
pub use label_bits::LabelBits;
pub use node_info::{HostPort, HostPortInfo, ImageStateSummary, NodeInfo, PodsVersion, host_ports};
pub use node_list::NodeList;
pub use node_set::NodeSet;
pub use plugin::{
    BindAction, BindPlugin, EnqueueExtensions, FilterPlugin, MAX_NODE_SCORE, MIN_NODE_SCORE, NodeScores,
    NominatingInfo, PermitPlugin, PlacementGeneratePlugin, PlacementScoreExtensions, PlacementScorePlugin,
    Plugin, PodDependence, PostBindPlugin, PostFilterPlugin, PostFilterResult, PreBindPlugin,
    PreBindPreFlightResult, PreBindProgress, PreEnqueuePlugin, PreFilterExtensions, PreFilterPlugin,
    PreFilterResult, PreScorePlugin, QueueSortPlugin, ReservePlugin, SavePlugin, ScoreExtensions,
    ScorePlugin, SignFragment, SignPlugin, score_each,
};
pub use plugin_error::PluginError;
pub use plugin_state::{ObjectChange, PluginState, PluginStates, QueueUpdate};
pub(crate) use pod_class_key::PodClassInterner;
pub use pod_class_key::PodClassKey;
pub use pod_info::{PodInfo, QueuedPodInfo};
pub use pod_resources::{PodResources, RequestOptions};
pub use pod_summary::PodSummary;
pub use reason::{Reason, ReasonCode};
pub use rejections::Rejections;
pub use resource::Resource;
pub use rule::RulePlugin;
pub use runtime::Framework;
pub use saved::{RestoreError, SaveError, Saved, StateReader, StateWriter, Text};
pub use scheduling_operation::SchedulingOperation;
pub(crate) use scheduling_operation::evaluation_completed;
pub use scheduling_properties::{node_scheduling_properties_change, pod_scheduling_properties_change};
pub use score_term::{PodTerm, ScoreOrigin, ScoreRule, ScoreTerm};
pub use snapshot::Snapshot;
pub use state_description::{StateContext, StateDescription, StateRow};
pub(crate) use static_name::static_name;
pub use status::{Code, Status};

/// How Filter and Score are called. Does not affect any decision.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum Evaluation {
    /// Once for many nodes, with incrementally maintained indexes.
    #[default]
    Batch,
    /// Once for each node, on a snapshot that is rebuilt after every change and searched in full. This is the slow
    /// reference against which `Batch` is tested.
    PerNode,
}
