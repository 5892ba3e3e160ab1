//! Formats amounts, counts, lists and selectors for the explanations of plugins and analyses.
//!
//! None of this is part of a `Status` message, so it does not have to match kube-scheduler.

pub mod amount;
pub mod selectors;
pub mod text;
