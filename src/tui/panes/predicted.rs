//! Identifies decisions that were not written to the cluster.
//!
//! In observe mode, the scheduler proceeds as if its binds had succeeded, so that later decisions account for
//! them. The panes present those decisions as predictions, in the live session and in its recordings.

use ratatui::text::Span;

use schedscope_analysis::explain::CycleSource;
use schedscope_analysis::traces::DecisionMode;
use schedscope_api::NamespacedName;
use schedscope_scheduler::trace::EvaluatedState;
use schedscope_scheduler::view::ObjectEvent;
use schedscope_session::SessionView;

use super::Cx;

/// Returns whether the decision of cycle `number` was applied or is a prediction.
pub fn cycle_decision(number: u64, cx: &Cx<'_>) -> DecisionMode {
    decision_in(cx.view, number)
}

/// Like [`cycle_decision`], for callers without a drawing context.
pub(crate) fn decision_in(view: &SessionView, number: u64) -> DecisionMode {
    let is_predicted = view.scheduler.observed_periods.contains_cycle(number);
    if is_predicted { DecisionMode::Predicted } else { DecisionMode::Applied }
}

/// Returns the name of a cycle in a title, such as `predicted cycle 12`.
pub(crate) fn cycle_name(view: &SessionView, number: u64) -> String {
    match decision_in(view, number) {
        DecisionMode::Applied => reevaluation_name(view, number).unwrap_or_else(|| format!("cycle {number}")),
        DecisionMode::Predicted => format!("predicted cycle {number}"),
    }
}

/// Returns the name of the displayed cycle if it has this number, and examines a decision that was already made.
pub(crate) fn reevaluation_name(view: &SessionView, number: u64) -> Option<String> {
    let trace = view.scheduler.cycle.as_ref().filter(|trace| trace.number == number)?;
    match &view.cycle_source {
        Some(CycleSource::Reconstruction(certainty, _)) => {
            return Some(format!("real decision, {certainty}"));
        }
        Some(CycleSource::Events(certainty, _)) => return Some(format!("from Events, {certainty}")),
        Some(CycleSource::History | CycleSource::DryRun) | None => {}
    }

    Some(String::from(match trace.prior_binding.as_ref()?.state {
        EvaluatedState::Present => "as if scheduled now",
        EvaluatedState::Reconstructed => "on the reconstructed state",
    }))
}

/// Returns the part of a title that marks a history of cycles as predicted, if no cycle was applied.
pub(super) fn history_mark(cx: &Cx<'_>) -> Option<Span<'static>> {
    is_all_predicted(cx.view).then(|| Span::raw(format!(" {} predicted", cx.glyphs.dot)))
}

/// Returns whether the displayed branch has the watch events of a real cluster. A fork has its own.
pub(crate) fn has_real_history(view: &SessionView) -> bool {
    !view.scheduler.observed_periods.is_empty() && view.position.is_recorded
}

/// Returns whether the displayed branch has watch events that are no longer open to change: real ones, or recorded ones.
pub(crate) fn has_recorded_history(view: &SessionView) -> bool {
    has_real_history(view) || view.replay.is_some() && view.position.is_recorded
}

/// Returns whether the input knows a pod that the scheduler does not see: it has finished, or only its Events remain.
pub(crate) fn has_ended(view: &SessionView, pod: &NamespacedName) -> bool {
    let inventory = &view.input.inventory;
    let mut known = inventory.lifecycle.iter().map(|event| &event.pod).chain(inventory.finished_pods.keys());
    !view.scheduler.pods.contains_key(pod) && known.any(|key| key.name == pod.name)
}

/// Returns whether every cycle so far is a prediction.
pub(crate) fn is_all_predicted(view: &SessionView) -> bool {
    view.scheduler.observed_periods.has_only_observed()
}

/// Returns whether the session's current decisions are applied or are predictions.
pub(crate) fn current_decision(cx: &Cx<'_>) -> DecisionMode {
    if observes(cx) { DecisionMode::Predicted } else { DecisionMode::Applied }
}

/// Returns an Event's note, with a marker if the Event was not written.
pub fn note(event: &ObjectEvent, cx: &Cx<'_>) -> String {
    if is_unwritten(event, cx) { format!("(not written) {}", event.note) } else { event.note.clone() }
}

/// Returns whether the Event was not written to the cluster.
pub(crate) fn is_unwritten(event: &ObjectEvent, cx: &Cx<'_>) -> bool {
    cx.view.scheduler.observed_periods.contains_time(event.at)
}

/// Returns whether the scheduler only observes at the displayed position.
pub fn observes(cx: &Cx<'_>) -> bool {
    observes_in(cx.view)
}

/// Like [`observes`], for callers without a drawing context.
pub(crate) fn observes_in(view: &SessionView) -> bool {
    view.scheduler.observed_periods.is_observing()
}

/// Returns whether the nodes of the view hold pods that the cluster has not bound.
pub(super) fn has_predicted_pods(view: &SessionView) -> bool {
    observes_in(view) && view.scheduler.counts.binding > 0
}
