//! Which problems count: those of the selected namespaces that the user has not accepted.

use std::collections::BTreeSet;
use std::fmt;

use schedscope_api::{ObjectStore, Str};
use serde::{Deserialize, Serialize};

use super::check::{Check, inconclusive};
use crate::analysis::AnalysisError;
use crate::causes::WorkloadName;
use crate::whatif::{Harm, Problem, ProblemCause};

/// An entry of a file of accepted findings. It matches the problems that have all of its fields, as JSON output
/// spells them. `Display` lists those fields, and is not sanitized.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct AcceptedFinding {
    namespace: Option<Str>,
    workload: Option<String>,
    harm: Option<Harm>,
    cause: Option<String>,
    /// Without this, a `harm` or a `cause` does not cover the loss of a quorum.
    #[serde(default)]
    loses_majority: bool,
    /// Why it is accepted, for the readers of the file.
    reason: Option<String>,
}

/// Why a file of accepted findings is invalid.
#[derive(Debug, thiserror::Error)]
#[error(
    "{file}: {detail}. Write a list of entries such as: - {{namespace: shop, workload: deploy/web, cause: single-replica}}"
)]
pub struct AcceptedFindingsError {
    file: String,
    detail: String,
}

impl AcceptedFinding {
    /// Parses the YAML or JSON `text` of a `file`.
    ///
    /// # Errors
    /// Returns an error if the text is not a list of entries, or if an entry is too broad: it has a workload but no
    /// namespace, or none of namespace, harm and cause.
    pub fn parse_all(file: &str, text: &str) -> Result<Vec<Self>, AcceptedFindingsError> {
        let error = |detail| AcceptedFindingsError { file: file.to_owned(), detail };

        let entries: Option<Vec<Self>> =
            serde_saphyr::from_str(text).map_err(|it| error(it.without_snippet().to_string()))?;
        let entries = entries.unwrap_or_default();

        for (entry, number) in entries.iter().zip(1..) {
            if let Some(flaw) = entry.flaw() {
                return Err(error(format!("entry {number} {flaw}")));
            }
        }
        Ok(entries)
    }

    const fn flaw(&self) -> Option<&'static str> {
        match self {
            Self { namespace: None, workload: Some(_), .. } => Some("has a workload but no namespace"),
            Self { namespace: None, harm: None, cause: None, .. } => Some("has no namespace, harm or cause"),
            _ => None,
        }
    }

    fn matches(&self, problem: &Problem) -> bool {
        let workload = problem.workload.as_ref();
        let is_specific = self.harm.is_some() || self.cause.is_some();
        if problem.loses_majority && is_specific && !self.loses_majority {
            return false;
        }

        self.namespace.as_ref().is_none_or(|name| workload.is_some_and(|it| it.key.namespace == *name))
            && self.harm.is_none_or(|harm| harm == problem.harm)
            && self.cause.as_ref().is_none_or(|cause| cause == problem.cause.code())
            && self.workload.as_ref().is_none_or(|name| workload.is_some_and(|it| it.to_string() == *name))
    }
}

impl fmt::Display for AcceptedFinding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let fields = [
            ("namespace", self.namespace.as_deref()),
            ("workload", self.workload.as_deref()),
            ("harm", self.harm.map(Harm::code)),
            ("cause", self.cause.as_deref()),
        ];
        let fields = fields.into_iter().filter_map(|(name, value)| Some(format!("{name}: {}", value?)));
        f.write_str(&Vec::from_iter(fields).join(", "))
    }
}

/// What has become of the accepted findings. Those of namespaces that are not selected are in neither list.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Acceptance {
    /// The entries that hide a problem.
    pub matched: Vec<AcceptedFinding>,
    /// The entries that match no problem.
    pub unmatched: Vec<AcceptedFinding>,
}

/// The problems that an audit reports. The simulations always have all pods.
#[derive(Clone, Debug)]
pub struct AuditScope {
    /// The selected namespaces, or none for all.
    pub namespaces: Vec<Str>,
    /// The problems that do not count.
    pub accepted: Vec<AcceptedFinding>,
}

impl AuditScope {
    /// The scope in which every problem counts.
    pub const ALL: Self = Self { namespaces: Vec::new(), accepted: Vec::new() };

    /// Adds the namespaces of a comma-separated list.
    pub fn select(&mut self, list: &str) {
        self.namespaces.extend(list.split(',').map(|name| Str::from(name.trim())));
    }

    /// Rejects a namespace without pods, since a misspelled one would pass every audit.
    pub(super) fn validate(&self, objects: &ObjectStore) -> Result<(), AnalysisError> {
        match self.namespaces.iter().find(|name| objects.pods_in(name).next().is_none()) {
            Some(name) => Err(AnalysisError::EmptyNamespace(name.clone())),
            None => Ok(()),
        }
    }

    pub(super) fn includes(&self, workload: &WorkloadName) -> bool {
        self.includes_namespace(&workload.key.namespace)
    }

    fn includes_namespace(&self, name: &Str) -> bool {
        self.namespaces.is_empty() || self.namespaces.contains(name)
    }

    /// Removes from the checks what does not count.
    pub(super) fn apply(&self, checks: &mut [Check]) -> Acceptance {
        let mut used = BTreeSet::new();
        let mut counts = |problem: &Problem| {
            let matching: Vec<usize> =
                (0..self.accepted.len()).filter(|at| self.accepted[*at].matches(problem)).collect();
            used.extend(matching.iter().copied());
            matching.is_empty()
        };

        for check in checks {
            check.waiting.retain(|it| self.includes(it));
            check.restarting.retain(|it| self.includes(it));
            self.retain_counting(&mut check.problems, &mut counts);

            // The worst run was chosen for all namespaces, and with the accepted problems.
            if check.problems.is_empty() {
                check.problems = std::mem::take(&mut check.problems_of_other_runs);
                self.retain_counting(&mut check.problems, &mut counts);
            }
            if check.problems.is_empty() {
                check.problems.extend(check.warning.take().map(inconclusive).filter(&mut counts));
            }
        }

        let mut acceptance = Acceptance::default();
        for (at, entry) in self.accepted.iter().enumerate() {
            if used.contains(&at) {
                acceptance.matched.push(entry.clone());
            } else if entry.namespace.as_ref().is_none_or(|name| self.includes_namespace(name)) {
                acceptance.unmatched.push(entry.clone());
            }
        }
        acceptance
    }

    fn retain_counting(&self, problems: &mut Vec<Problem>, counts: &mut impl FnMut(&Problem) -> bool) {
        problems.retain(|it| it.workload.as_ref().is_none_or(|workload| self.includes(workload)));

        // The control plane concerns a namespace only if one of its pods is not replaced without it.
        if !self.namespaces.is_empty() && !problems.iter().any(|it| it.cause.is_due_to_control_plane()) {
            problems.retain(|it| !is_of_control_plane(it));
        }

        problems.retain(|it| it.cause.is_due_to_control_plane() || counts(it));
        if !problems.iter().any(is_of_control_plane) {
            problems.retain(|it| !it.cause.is_due_to_control_plane());
        }
    }
}

const fn is_of_control_plane(problem: &Problem) -> bool {
    matches!(problem.cause, ProblemCause::ControlPlane(_))
}
