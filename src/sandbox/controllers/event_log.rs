//! A human-readable log of controller events.

use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;

use schedscope_api::{NamespacedName, Time};

/// Maximum number of events retained.
const CAPACITY: usize = 1_000;

/// A controller event: an action or a failure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ControllerEvent {
    /// Time of the event.
    pub at: Time,
    /// Name of the controller.
    pub controller: &'static str,
    /// Kind of the involved object, as spelled in manifests.
    pub kind: &'static str,
    /// Namespace and name of the involved object.
    pub object: NamespacedName,
    /// Whether the event is a warning.
    pub is_warning: bool,
    /// Reason, such as `ProvisioningSucceeded`. Matches upstream's Event reason where one exists.
    pub reason: &'static str,
    /// Human-readable message.
    pub note: String,
}

impl fmt::Display for ControllerEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { controller, kind, object, note, reason, .. } = self;
        write!(f, "{controller}: {kind} {object}: {note} ({reason})")
    }
}

/// Reason, message and severity of an event.
#[derive(Clone, Debug)]
pub(crate) struct EventMessage {
    is_warning: bool,
    is_progress: bool,
    /// Whether to log the event even if it repeats the object's previous event.
    is_repeatable: bool,
    reason: &'static str,
    note: String,
}

impl EventMessage {
    /// Creates an event for a completed action. It is never deduplicated.
    pub(crate) fn progress(reason: &'static str, note: impl Into<String>) -> Self {
        Self { is_warning: false, is_progress: true, is_repeatable: true, reason, note: note.into() }
    }

    /// Creates an event for an action that has started or is waiting.
    pub(crate) fn normal(reason: &'static str, note: impl Into<String>) -> Self {
        Self { is_progress: false, is_repeatable: false, ..Self::progress(reason, note) }
    }

    /// Creates a warning event.
    pub(crate) fn warning(reason: &'static str, note: impl Into<String>) -> Self {
        Self { is_warning: true, ..Self::normal(reason, note) }
    }

    /// Exempts the event from deduplication.
    pub(crate) fn repeatable(self) -> Self {
        Self { is_repeatable: true, ..self }
    }
}

/// The most recent events of all controllers.
#[derive(Clone, Debug, Default)]
pub struct ControllerEventLog {
    /// Shared with views and snapshots.
    events: Arc<VecDeque<ControllerEvent>>,
    n_events: u64,
    n_progress: u64,
}

impl ControllerEventLog {
    /// Returns the retained events, oldest first.
    pub fn events(&self) -> &VecDeque<ControllerEvent> {
        &self.events
    }

    /// Returns the total number of events, including those no longer retained.
    pub const fn n_events(&self) -> u64 {
        self.n_events
    }

    /// Returns the retained events that follow the first `n_events`.
    pub fn since(&self, n_events: u64) -> impl Iterator<Item = &ControllerEvent> {
        let n_new = usize::try_from(self.n_events.saturating_sub(n_events)).unwrap_or(usize::MAX);
        self.events.iter().skip(self.events.len().saturating_sub(n_new))
    }

    /// Returns the number of events that made progress.
    pub(crate) const fn n_progress(&self) -> u64 {
        self.n_progress
    }

    pub(crate) fn add(
        &mut self,
        at: Time,
        controller: &'static str,
        kind: &'static str,
        object: &NamespacedName,
        message: EventMessage,
    ) {
        let EventMessage { is_warning, is_progress, is_repeatable, reason, note } = message;
        let mut previous =
            self.events.iter().rev().filter(|event| event.kind == kind && event.object == *object);
        if !is_repeatable && previous.next().is_some_and(|last| last.reason == reason && last.note == note) {
            return;
        }

        let event =
            ControllerEvent { at, controller, kind, object: object.clone(), is_warning, reason, note };
        self.n_events += 1;
        self.n_progress += u64::from(is_progress);
        let events = Arc::make_mut(&mut self.events);
        if events.len() == CAPACITY {
            events.pop_front();
        }
        events.push_back(event);
    }
}
