//! Candidate fixes before verification.

use super::advice::Advice;
use crate::fix::change::{Change, Risk, TemplateEdit};
use crate::instruction::NextStep;
use crate::next_steps;

/// The candidate fixes for a pod, and the advice that accompanies them.
#[derive(Debug, Default)]
pub(crate) struct Remedies {
    /// The candidates, best first.
    pub proposals: Vec<Proposal>,
    /// What the user should know or do, whether or not a candidate holds.
    pub advice: Vec<Advice>,
    /// The next step for each cause.
    pub next_steps: Vec<NextStep>,
    /// The step for what blocks the pod once its root cause is removed.
    pub further_step: Option<NextStep>,
}

/// Changes that are applied together.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Proposal {
    pub changes: Vec<Change>,
    /// The risk that is known without a simulation.
    pub min_risk: Risk,
    /// What to check before applying the changes.
    pub notes: Vec<Advice>,
}

impl Proposal {
    pub(super) fn new(min_risk: Risk, changes: impl IntoIterator<Item = Change>) -> Self {
        Self { changes: changes.into_iter().collect(), min_risk, notes: Vec::new() }
    }

    pub(super) fn edit(min_risk: Risk, edit: TemplateEdit) -> Self {
        Self::new(min_risk, [Change::Template(edit)])
    }

    pub(super) fn with_notes(mut self, notes: impl IntoIterator<Item = Advice>) -> Self {
        self.notes.extend(notes);
        self
    }
}

impl Remedies {
    /// Adds a proposal, unless it is empty or an earlier one has the same changes.
    pub(super) fn add(&mut self, proposal: Proposal) {
        if !proposal.changes.is_empty() && self.proposals.iter().all(|it| it.changes != proposal.changes) {
            self.proposals.push(proposal);
        }
    }

    /// Returns the steps to report. A verified fix also resolves the further cause.
    pub fn steps_to_report(&self, has_fix: bool) -> Vec<NextStep> {
        let mut steps = self.next_steps.clone();
        if !has_fix {
            steps.extend(self.further_step.clone());
        }

        next_steps::select(steps, has_fix)
    }

    pub(super) fn advise(&mut self, advice: Advice) {
        if !self.advice.contains(&advice) {
            self.advice.push(advice);
        }
    }
}
