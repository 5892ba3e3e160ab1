//! Searches the history for a marker, a pod's next scheduling cycle, a failure, a preemption or a text.

use schedscope_api::NamespacedName;
use schedscope_scheduler::trace::CycleOutcome;
use schedscope_scheduler::view::CycleSummary;

use crate::cursor::Cursor;
use crate::history::{History, StoredOperation};
use crate::marks::{MarkGroup, Marks};
use crate::operation::OperationSummary;
use crate::position_spec::PositionSpec;
use crate::target::Target;

/// What to search for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SearchQuery {
    /// A marker or a note.
    Mark,
    /// The end of a scheduling cycle for the pod.
    CycleOf(NamespacedName),
    /// A preemption.
    Preemption,
    /// A failed scheduling cycle.
    Failure,
    /// A case-insensitive text in the name of a changed object, in a cycle's pod or outcome (node, plugins,
    /// message), or in a marker or note.
    Text(String),
}

/// A seek destination in the history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SeekTo {
    /// The next match.
    Next(SearchQuery),
    /// The previous match.
    Previous(SearchQuery),
    /// A position that the user specifies, anywhere on the current branch.
    At(PositionSpec),
    /// The position after this many retained operations.
    Position(usize),
}

/// The result of a seek.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SeekResult {
    /// The seek succeeded. Contains a description of the match, if there is one.
    Found(Option<String>),
    /// The seek has reached a marker or a note.
    AtMarks(MarkGroup),
    /// No match.
    NotFound,
    /// No match in the part scanned so far, which is given in percent.
    Pending(u8),
}

/// Returns the position of a destination. Forward searches end at `scanned_to`. The cursor may move if there is one.
pub(crate) fn find(cursor: &mut Cursor, marks: &Marks, scanned_to: usize, to: &SeekTo) -> Option<usize> {
    let history = &cursor.history;
    let start = history.start();
    let current = history.position();
    let end = history.end();

    let marked = |query: &SearchQuery| -> Vec<usize> {
        let matching = marks.on_branch(history).filter(|placed| mark_matches(query, &placed.mark.text));
        matching.map(|placed| placed.place().n_started()).collect()
    };
    // Cancellation ends a search like a match, and `go_to` does not move then.
    let is_canceled = |done: usize, total: usize| history.job().report(done, total).is_err();

    match to {
        SeekTo::Next(query) => {
            let total = scanned_to.saturating_sub(current);
            let entry = (current..scanned_to)
                .find(|at| is_canceled(at - current, total) || operation_matches(history, query, *at));
            marked(query).into_iter().filter(|at| *at > current).chain(entry.map(|at| at + 1)).min()
        }
        SeekTo::Previous(query) => {
            let from = cursor.search_back_from();
            let total = from.saturating_sub(start);
            let entry = (start..from)
                .rfind(|at| is_canceled(from - at, total) || operation_matches(history, query, *at));
            marked(query).into_iter().filter(|at| *at < current).chain(entry.map(|at| at + 1)).max()
        }
        SeekTo::At(spec) => resolve(cursor, spec),
        SeekTo::Position(index) => Some(start.saturating_add(*index).min(end)),
    }
}

/// Returns the position that `spec` names, but none before the initial cluster is loaded.
fn resolve(cursor: &mut Cursor, spec: &PositionSpec) -> Option<usize> {
    let history = &cursor.history;
    let start = history.start();
    let end = history.end();

    let position = match spec {
        PositionSpec::Start | PositionSpec::Cycle(0) => start,
        PositionSpec::End => end,
        PositionSpec::Percent(percent) => start + (end - start) * usize::from(*percent.min(&100)) / 100,
        PositionSpec::Elapsed(elapsed) => cursor.position_at(cursor.target().start() + *elapsed),
        PositionSpec::Time(_) | PositionSpec::TimeOfDay(_) => {
            cursor.position_at(spec.time_within(cursor.time_span())?)
        }
        PositionSpec::Input(number) => {
            let starts_by = |entry: &StoredOperation<Target>| {
                entry.op.input_group().is_some_and(|group| group.number <= *number)
            };
            let at = history.find_back(end, starts_by)?;
            let group = history.entry(at)?.op.input_group()?;
            if *number - group.number >= group.inputs().count() as u64 {
                return None;
            }
            at + 1
        }
        // A marker also has a branch and a phase, so `Tour` finds it.
        PositionSpec::Marker(_) => return None,
        PositionSpec::Cycle(number) => cursor.position_after_cycle(*number)?,
    };

    Some(position.max(cursor.loaded_position()))
}

/// Returns whether a backward search that ended at `found` has passed operations that have no summary yet.
pub(crate) fn has_passed_unscanned(cursor: &Cursor, found: Option<usize>) -> bool {
    let history = &cursor.history;
    // A match may depend on the summary of the operation before it.
    let from = found.map_or(0, |position| position.saturating_sub(2)).max(history.start());
    (from..history.position()).any(|at| history.entry(at).is_some_and(|entry| !entry.summary.is_executed))
}

/// Seeks to a position that `find` returned.
pub(crate) fn go_to(cursor: &mut Cursor, position: usize) -> SeekResult {
    if cursor.history.job().check().is_err() || !cursor.go_to_position(position) {
        return SeekResult::NotFound;
    }
    let summary = summary_before(&cursor.history, position);
    let text = summary.and_then(|summary| summary.attempt.as_deref()).map(cycle_text);
    let is_predicted = summary.is_some_and(|summary| summary.is_predicted);
    SeekResult::Found(text.map(|text| if is_predicted { format!("predicted {text}") } else { text }))
}

fn summary_before(history: &History<Target>, position: usize) -> Option<&OperationSummary> {
    Some(&history.entry(position.checked_sub(1)?)?.summary)
}

fn operation_matches(history: &History<Target>, query: &SearchQuery, position: usize) -> bool {
    let Some(summary) = summary_before(history, position + 1) else { return false };
    let is_restore = history.entry(position).is_some_and(|entry| entry.op.is_restore());
    let before = || if is_restore { Some(summary) } else { summary_before(history, position) };
    match query {
        SearchQuery::Mark => false,
        SearchQuery::CycleOf(pod) => summary.attempt.as_ref().is_some_and(|attempt| attempt.pod == *pod),
        SearchQuery::Preemption => summary.preempted > before().map_or(0, |before| before.preempted),
        SearchQuery::Failure => summary.failed > before().map_or(0, |before| before.failed),
        SearchQuery::Text(text) => mentions(summary, text),
    }
}

fn mark_matches(query: &SearchQuery, text: &str) -> bool {
    matches!(query, SearchQuery::Text(query) if contains_ignoring_case(text, query))
}

fn mentions(summary: &OperationSummary, query: &str) -> bool {
    let in_cycle = |attempt: &CycleSummary| {
        contains_ignoring_case(&attempt.pod.to_string(), query)
            || contains_ignoring_case(&outcome_text(&attempt.outcome), query)
    };
    summary.attempt.as_deref().is_some_and(in_cycle)
        || summary.changed.iter().any(|(_, key)| contains_ignoring_case(&key.to_string(), query))
}

fn contains_ignoring_case(text: &str, query: &str) -> bool {
    text.to_lowercase().contains(&query.to_lowercase())
}

fn cycle_text(attempt: &CycleSummary) -> String {
    format!("cycle {}: {} {}", attempt.number, attempt.pod, outcome_text(&attempt.outcome))
}

fn outcome_text(outcome: &CycleOutcome) -> String {
    match outcome {
        CycleOutcome::InProgress => "is being scheduled".to_owned(),
        CycleOutcome::Tried { node } => format!("fits on {node} in a trial"),
        CycleOutcome::Waiting { node } => format!("waits at Permit for {node}"),
        CycleOutcome::Binding { node } => format!("is assigned to {node}"),
        CycleOutcome::ResizeFits { node } => format!("has room for its resize on {node}"),
        CycleOutcome::Bound { node } => format!("is bound to {node}"),
        CycleOutcome::Unschedulable { message, nominated_node: None } => {
            format!("is unschedulable: {message}")
        }
        CycleOutcome::Unschedulable { message, nominated_node: Some(node) } => {
            format!("is nominated to {node}: {message}")
        }
        CycleOutcome::Error { message, .. } => format!("has failed: {message}"),
        CycleOutcome::Abandoned => "is abandoned by a restart".to_owned(),
        CycleOutcome::Skipped { reason } => format!("is skipped: {reason}"),
    }
}
