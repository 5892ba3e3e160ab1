//! What a front end supplies to [`explain_name`](super::explain_name).

use schedscope_api::Time;
use schedscope_api::objects::Pod;
use schedscope_reconstruction::{PodEvent, PodHistory};
use schedscope_sandbox::Sandbox;

use super::decision::RecordedCycle;
use super::history::HistoryError;
use crate::subject::SubjectError;

/// A cluster at one position of a session, a recording or a file.
pub trait Source {
    /// Why it has no answer.
    type Error: From<HistoryError> + From<SubjectError>;

    /// Returns the position, and what the history can answer there.
    fn position(&self) -> SourcePosition;

    /// Returns the cluster at the position, without predictions.
    ///
    /// # Errors
    /// Returns an error if it cannot be loaded.
    fn state(&self) -> Result<Sandbox, Self::Error>;

    /// Returns whether another scheduler has made a decision. Without one, returns whether it has made all.
    fn has_observed(&self, decision: Option<&PodEvent>) -> bool;

    /// Returns the last cycle that the source's own scheduler has recorded for a pod, up to the position.
    ///
    /// # Errors
    /// Returns an error if the recording cannot be replayed.
    fn recorded_cycle(&self, pod: &PodHistory) -> Result<Option<RecordedCycle>, Self::Error>;

    /// Returns the cycle in which a sandbox has bound a pod, if the source has one at hand.
    fn simulated_cycle(&self, _pod: &Pod) -> Option<RecordedCycle> {
        None
    }
}

/// The error of a [`Source`] that has none of its own.
#[derive(Debug, thiserror::Error)]
pub enum ExplainError {
    /// The history has no answer.
    #[error(transparent)]
    History(#[from] HistoryError),
    /// The name has no subject.
    #[error(transparent)]
    Subject(#[from] SubjectError),
}

/// The position of a [`Source`], and what its history can answer there.
#[derive(Clone, Copy, Debug)]
pub struct SourcePosition {
    /// The time of the position, or `None` at the end of a recording, where the last attempt of a pod is its result.
    pub time: Option<Time>,
    /// What the history is good for.
    pub history: HistoryRole,
    /// Whether the state takes a replay, so that it is loaded only if the history has no answer.
    pub needs_replay: bool,
}

/// What the history of a [`Source`] is good for. Each role includes those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum HistoryRole {
    /// It only adds to an answer about the state, because that is not the one that the history has at its time.
    Background,
    /// It has the decisions for single pods.
    Decisions,
    /// It is real or recorded, so that the events of a workload or a node are worth a list.
    Events,
}
