//! The explanation report for a pod: why it is pending or why it is on its node, with text, numbers and
//! reason codes.
//!
//! One model ([`Explanation`]) is built from the scheduler and rendered as text, Markdown or JSON. The JSON
//! has a versioned schema (`docs/explain.schema.json`), and its reason codes are the closed list in
//! `framework::ReasonCode`. Messages of kube-scheduler (`FitError.Error`, plugin reasons) appear verbatim.

mod build;
mod comparison;
mod decision;
mod history;
mod model;
mod render;
mod summary;

pub use build::{EXTENDERS_NOTE, explain, reasons};
pub use decision::RecordedCycle;
pub use history::{FoundPod, HistoryError, HistoryQuery, HistoryReport, explain_workload};
pub use model::*;
pub use render::{TextFormat, escape_markdown, render, render_comparison, render_history, render_summary};
pub use summary::{CauseReport, FunnelReport, Summary};
