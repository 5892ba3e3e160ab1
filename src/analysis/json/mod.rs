//! The JSON form that all reports share.

pub mod rejections;
#[cfg(test)]
pub(crate) mod tests;

use serde::Serialize;

use crate::provenance::Provenance;
use crate::warnings::WarningsDocument;

/// A report with its provenance and its warnings, as the keys of one JSON object.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct JsonReport<'a, T> {
    /// The keys of the report itself.
    #[serde(flatten)]
    pub report: T,
    /// What the report is based on.
    #[serde(flatten)]
    pub provenance: &'a Provenance,
    /// Why it may not hold.
    #[serde(flatten)]
    pub warnings: WarningsDocument<'a>,
}
