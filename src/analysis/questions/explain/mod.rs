//! The explanation report for a pod: why it is pending or why it is on its node, with text, numbers and
//! reason codes.
//!
//! One model ([`Explanation`]) is built from the scheduler and written as a document or as JSON. The JSON
//! has a versioned schema (`docs/explain.schema.json`), and its reason codes are the closed list in
//! `framework::ReasonCode`. Messages of kube-scheduler (`FitError.Error`, plugin reasons) appear verbatim.

mod answer;
mod build;
mod choice_reasons;
mod codes;
mod comparison;
mod deciding;
mod decision;
mod document;
mod history;
mod missing_pods;
mod model;
mod next;
mod query;
mod source;
mod summary;
mod turn;

pub use answer::{ExplainAnswer, ExplainOptions, decision_of, explain_name};
pub use build::explain;
pub use codes::*;
pub(crate) use deciding::add_decision;
pub use decision::RecordedCycle;
pub use document::{
    N_EVENTS, write_dry_run, write_evidence, write_explanation, write_funnel, write_headline, write_history,
    write_summary,
};
pub(crate) use document::{write_cluster_reports, write_pools};
pub use history::{
    CycleSource, ExplainedCycle, HistoryError, HistoryQuery, HistoryReport, NotRebuilt, explain_finished,
};
pub use missing_pods::MissingPodsReport;
pub use model::*;
pub use next::NextQuestion;
pub use query::{ExplainQuery, ExplainReport, PresentReport};
pub use source::{ExplainError, HistoryRole, Source, SourcePosition};
pub use summary::{CauseReport, DecidingReport, FunnelReport, Summary};
