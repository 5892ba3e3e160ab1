//! The step from a simulated result to a verdict about the cluster.

use super::list::Warnings;

/// A simulated result that has been compared with the evidence against its assumptions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Checked<V> {
    verdict: Option<V>,
}

impl<V> Checked<V> {
    /// Checks a result, positive or negative, against the warnings of its answer.
    pub fn new(simulated: V, warnings: &Warnings) -> Self {
        Self { verdict: (!warnings.is_inconclusive()).then_some(simulated) }
    }

    /// Returns the verdict, or `None` if it is unknown.
    pub fn verdict(self) -> Option<V> {
        self.verdict
    }
}
