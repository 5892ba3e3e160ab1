//! Builds human-readable explanations from scheduling traces.
//!
//! These are pure functions of [`CycleTrace`](schedscope_scheduler::trace::CycleTrace) and
//! [`View`](schedscope_scheduler::view::View). They make no decisions and do not rerun plugins. What a plugin holds
//! against a node comes from its own evidence. A derived value, such as a formula,
//! is shown only if it agrees with the plugin's result. Otherwise only the
//! plugin's message is shown.

mod attempts;
pub(crate) mod cycle;
mod devices;
mod evaluation;
mod extender_results;
pub(crate) mod filter_summary;
mod gang;
pub mod glossary;
mod node;
mod node_outcome;
mod objects;
mod phase;
pub(crate) mod plugin_result;
mod pod_group_cycle;
mod pod_state;
mod preemption_criteria;
pub(crate) mod preemption_victims;
mod registered_events;
mod rejections;
mod result_explanation;
mod rules;
mod score_origins;
mod score_results;
mod topology_domains;

use schedscope_scheduler::plugins::helper::demands;

pub use attempts::{
    AttemptDescription, AttemptDifference, EventLine, attempt_and_previous, describe_attempt,
    since_last_attempt, triggered_by, verdict,
};
pub use cycle::{
    DecisionMode, cycle_status_line, leader, margins, n_nodes_after_pre_filter, popped, preemption,
    selection, victims,
};
pub use demands::requests;
pub use devices::{ClaimEvaluation, DeviceEvaluation, RequestEvaluation, allocates_devices, devices};
pub(crate) use evaluation::failure_message;
pub use evaluation::{
    OneChange, PluginVerdict, evaluation_headline, explain_rejection, nearest_node, node_headline,
    one_change_away, plugin_verdicts, rejection_counts, score_comparison,
};
pub use extender_results::{describe_extender_call, extenders_code};
pub use filter_summary::{FilterSummary, PluginRejections, ReasonRejections, RejectedNodes};
pub use gang::{Gang, GangMember, GangMemberState, gang, gang_headline};
pub use node::{NodeSummary, ResourceUse, main_uses, node_summary, resource_uses, stranded};
pub use node_outcome::{Behind, Gap, NodeOutcome, node_outcome};
pub use objects::{ObjectDescription, RelatedObject, describe_object, kind_label};
pub use phase::{bypass_text, status_text, wait_text, why_not_run};
pub use plugin_result::{ResultPhase, no_filter, plugin_result, skip_reason};
pub use pod_group_cycle::{group_status_line, member_verdict, placement_verdict};
pub use pod_state::{
    PodDescription, PodLocation, backoff_end, backoff_left, describe_pod, first_in_queue, locate_pod,
};
pub use preemption_criteria::{CriterionResult, CriterionRole, ReprieveLine, criterion_results, reprieves};
pub use preemption_victims::{
    CandidateNumbers, Evictable, candidate_numbers, evictable, ignored_budget, matching_budgets,
};
pub use registered_events::{RegisteredEvents, registered_events};
pub use rejections::{NodeRejections, PluginActivity, node_rejections, plugin_activity};
pub use result_explanation::ResultExplanation;
pub use rules::{Rule, rules};
pub use score_origins::{OriginKind, OriginReport, score_origins};
pub use score_results::no_scores;
pub use topology_domains::{AffinityKind, AffinityView, DomainRow, SpreadView, affinities, spreads};
