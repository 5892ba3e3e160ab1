//! Upgrade rehearsal: which scheduling decisions another Kubernetes release makes differently, and why.
//!
//! Two runs diverge at the first tie, so their placements cannot be compared. Instead, both releases evaluate each
//! pod on the same cluster state (`timeline`), and their sets of best nodes are compared (`decision`). Whole runs
//! only show the pods that are Pending as a consequence of other placements. Each difference is then reproduced
//! with as few of the releases' feature gates and behaviors as possible (`attribution`).

mod attribution;
mod decision;
mod error;
mod json;
mod query;
mod rehearsal;
mod report;
mod text;
mod timeline;

pub use decision::{DecisionChange, ReleaseDecision};
pub use error::VersionError;
pub use json::document;
pub use query::VersionQuery;
pub use report::{PodRole, RejectedSetting, VersionFinding, VersionReport, VersionVerdict};
pub use text::write;
