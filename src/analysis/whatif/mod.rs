//! What-if analysis: runs a sandbox until it is idle, with and without changes or under several
//! configurations, and compares the outcomes.

mod budgets;
mod comparison;
mod measures;
pub mod reconfigured_replay;
pub mod recorded;
mod simulation;

pub use budgets::{BlockedEviction, BudgetViolation};
pub use comparison::{PodChange, RemovedPod, WhatIfQuery, WhatIfReport};
pub use measures::{Measures, ResourceMeasure, Totals, Waits};
pub use simulation::Simulation;
