//! The result of an audit.

use schedscope_api::Str;

use super::check::Check;
use super::disruption::DisruptionKind;
use super::finding::AuditFinding;
use super::removal::RemovalPlan;
use super::scope::Acceptance;
use crate::placement::UnmetRule;
use crate::warnings::Warnings;
use crate::whatif::{Startup, Verdict};

/// The result of an audit.
#[derive(Clone, Debug, PartialEq)]
pub struct AuditReport {
    /// One entry for each disruption, sorted by it.
    pub checks: Vec<Check>,
    /// The problems of all checks by cause, worst first.
    pub findings: Vec<AuditFinding>,
    /// The placement rules that are not met without any disruption. They do not affect the verdict.
    pub unmet_rules: Vec<UnmetRule>,
    /// The selected namespaces, or none for all.
    pub namespaces: Vec<Str>,
    /// Which accepted findings match.
    pub acceptance: Acceptance,
    /// The nodes that can be removed. `None` if namespaces are selected.
    pub removal: Option<RemovalPlan>,
    /// Whether the scheduler ran until it was idle before the checks, as it does with `--run`.
    pub has_run_first: bool,
    /// The pods that were started before the checks.
    pub startup: Startup,
    /// The warnings of all checks.
    pub warnings: Warnings,
}

impl AuditReport {
    /// Returns the worst verdict of any problem that counts.
    pub fn verdict(&self) -> Verdict {
        self.checks.iter().map(Check::verdict_in_scope).min().unwrap_or(Verdict::Unknown)
    }

    /// Returns the checks of one kind, sorted by node or zone.
    pub fn checks_of(&self, kind: DisruptionKind) -> impl Iterator<Item = &Check> {
        self.checks.iter().filter(move |check| check.disruption.kind == kind)
    }
}
