//! The question that follows from a report of `explain`.

use schedscope_api::objects::Pod;

use super::query::ExplainReport;

/// What to ask next about a pod.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum NextQuestion<'a> {
    /// Its Events have the details, and no fix can be simulated.
    Describe(&'a Pod),
    /// What would fix this pod.
    FixPod(&'a Pod),
    /// What would fix the subject that the user has named, for which this pod stands.
    FixSubject(&'a Pod),
}

impl<'a> NextQuestion<'a> {
    /// Returns the question that follows from a report, if it has found something wrong with a pod.
    pub fn after(report: &'a ExplainReport) -> Option<Self> {
        let explanation = report.explanation();
        let cause = explanation.diagnosis.cause.as_ref();
        let is_misplaced = explanation.diagnosis.placement.as_ref().is_some_and(|it| it.cause.is_some());

        let about_cause = |pod: &'a Pod| match cause {
            Some(cause) if cause.is_in_events && pod.is_assigned() => Self::Describe(pod),
            _ if explanation.is_hypothetical => Self::FixSubject(pod),
            _ => Self::FixPod(pod),
        };

        match report {
            ExplainReport::Present(present) if cause.is_some() => present.pod.as_deref().map(about_cause),
            ExplainReport::Present(present) if is_misplaced => present.pod.as_deref().map(Self::FixSubject),
            ExplainReport::Past(past)
                if past.pending.is_some() && (cause.is_some() || past.is_inconclusive) =>
            {
                past.pending.as_deref().map(about_cause)
            }
            ExplainReport::Past(past) if is_misplaced => past.bound.as_deref().map(Self::FixPod),
            ExplainReport::Present(_) | ExplainReport::Past(_) => None,
        }
    }
}
