//! What-if analysis: runs a sandbox until it is idle, with and without changes, and compares the outcomes.

mod actions;
mod availability;
mod budgets;
mod certainty;
mod changes;
mod comparison;
pub mod document;
mod drain;
mod effect;
mod growth;
pub mod json;
mod limits;
mod lineage;
mod measures;
mod order;
mod other_cases;
mod peers;
mod problem;
mod problem_cause;
pub(crate) mod problem_text;
mod query;
mod readiness;
pub mod recorded;
mod repair;
mod report;
mod runs;
mod simulation;
mod start;
mod summary;
pub mod text;
pub mod version;

pub use availability::{Availability, Impact, ReadyCount};
pub use budgets::{Blocker, BudgetRefusal, BudgetShortage, BudgetViolation};
pub use drain::{BlockedPods, DrainFlag, DrainNote, DrainReport, UpgradeProgress};
pub(crate) use drain::{autoscaler_annotations, has_host_data};
pub use effect::{PodEffect, PodOutcome};
pub use growth::Growth;
pub(crate) use growth::GrowthScope;
pub use measures::{LazyMeasures, Measures, ResourceMeasure, Totals};
pub use other_cases::{Condition, OtherCase};
pub(crate) use peers::services_of;
pub use problem::{Certainty, Harm, Problem};
pub use problem_cause::ProblemCause;
pub use query::WhatIfQuery;
pub(crate) use query::{
    MAX_BACKLOG, Sampling, effects_since, limits_of_copies, simulate, warnings_on_success,
};
pub use repair::RepairOutcome;
pub use report::{Verdict, WhatIfReport};
pub use runs::{Chance, Runs};
pub(crate) use simulation::Run;
pub(crate) use start::StartedCluster;
pub use start::Startup;
