//! Answers `fix` for any subject, in every front end.

use std::num::NonZeroUsize;

use schedscope_api::shell::ConnectionFlags;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::job::JobHandle;
use serde_json::Value;

use super::report::{FixQuery, FixReport};
use super::search::find_fixes;
use super::{document, json};
use crate::analysis::AnalysisError;
use crate::document::Document;
use crate::explain::MissingPodsReport;
use crate::past::Past;
use crate::subject::Subject;
use crate::warnings::{Checked, Warnings};

/// The answer of `fix`.
#[derive(Clone, Debug, PartialEq)]
pub enum FixAnswer {
    /// The fixes that were found, if any.
    Searched(Box<FixReport>),
    /// Why the pods of a workload are not created. No fix can be simulated for that.
    MissingPods(Box<MissingPodsReport>),
}

/// Searches for fixes for a subject that was resolved in `cluster`.
///
/// # Errors
/// See [`Analysis::run`](crate::Analysis::run).
pub fn fix(
    cluster: &Sandbox,
    past: &Past<'_>,
    subject: &Subject,
    max_fixes: NonZeroUsize,
    job: &JobHandle,
) -> Result<FixAnswer, AnalysisError> {
    let pod = match subject {
        Subject::Pod(pod) | Subject::Replica(pod) | Subject::Ended(pod) | Subject::Hypothetical(pod) => pod,
        Subject::Missing(missing) => {
            let report = MissingPodsReport::new(cluster, missing.as_ref().clone());
            return Ok(FixAnswer::MissingPods(Box::new(report)));
        }
    };

    let is_hypothetical = matches!(subject, Subject::Hypothetical(_));
    let query = FixQuery { pod: pod.clone(), is_hypothetical, max_fixes: max_fixes.get() };
    Ok(FixAnswer::Searched(Box::new(find_fixes(&query, cluster, past, job)?)))
}

impl FixAnswer {
    /// Returns why the answer may not hold in the cluster.
    pub fn warnings(&self) -> &Warnings {
        match self {
            Self::Searched(report) => &report.warnings,
            Self::MissingPods(report) => &report.warnings,
        }
    }

    /// Returns whether a fix was found or none is needed, or `None` if that is inconclusive.
    pub fn passes(&self) -> Option<bool> {
        let is_resolvable = match self {
            Self::Searched(report) => {
                report.cause().is_none() || report.only_waits() || !report.fixes.is_empty()
            }
            Self::MissingPods(_) => false,
        };
        Checked::new(is_resolvable, self.warnings()).verdict()
    }

    /// Adds the answer to a document, without its warnings.
    pub fn write(&self, out: &mut Document, kubectl: &ConnectionFlags) {
        match self {
            Self::Searched(report) => document::write(out, report, kubectl),
            Self::MissingPods(report) => document::write_missing_pods(out, report, kubectl),
        }
    }

    /// Returns the answer as JSON, without its warnings.
    pub fn to_json(&self, kubectl: &ConnectionFlags) -> Value {
        match self {
            Self::Searched(report) => json::document(report, kubectl),
            Self::MissingPods(report) => json::missing_pods_document(report, kubectl),
        }
    }
}
