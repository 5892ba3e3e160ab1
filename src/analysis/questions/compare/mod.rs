//! Compares runs of the scheduler over their whole length: configurations, recordings or branches.
//!
//! Ties between nodes are broken at random, and on a busy cluster that alone can change a wait by minutes. A
//! configuration is therefore run with several seeds, and a difference counts only if it exceeds their range.

mod figures;
pub mod json;
mod placements;
mod plots;
mod recordings;
mod report;
pub mod sentences;
mod simulation;

pub use figures::{Figures, Measure, Range};
pub use placements::Placements;
pub use recordings::write_difference;
pub use report::{Candidate, ComparisonReport};
pub use simulation::simulate;
