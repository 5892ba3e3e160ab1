//! Lists the branches of a session.

use schedscope_api::Duration;

use crate::changes::{Changes, summarize};
use crate::history::{BranchId, History};
use crate::operation::Operation;
use crate::target::Target;

/// A summary of a branch for display.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BranchView {
    /// The branch number.
    pub number: usize,
    /// The branch that this one forked from. `None` for the root.
    pub parent: Option<usize>,
    /// Number of operations before the fork point.
    pub from: usize,
    /// Elapsed simulated time at the fork point.
    pub from_elapsed: Duration,
    /// What sets the branch apart: its own changes, or else what started it.
    pub change: String,
    /// Number of operations after the fork point.
    pub n_ops: usize,
    /// Numbers of bound pods and failed cycles at the end of the branch, without predictions.
    pub totals: (u64, u64),
}

/// Returns a summary of every branch. `is_live` is whether the first branch is a live cluster.
pub(crate) fn views(history: &History<Target>, changes: &Changes, is_live: bool) -> Vec<BranchView> {
    let start = history.machine().start();
    let parents: Vec<Option<(BranchId, usize)>> = history.branches().map(|(_, parent, _)| parent).collect();

    // A branch that forks at the start of another branch is shown with that branch's parent.
    let displayed_parent = |mut parent: BranchId, at: usize| loop {
        match parents.get(parent.0).copied().flatten() {
            Some((before, first)) if at <= first => parent = before,
            Some(_) | None => return parent,
        }
    };

    history
        .branches()
        .map(|(id, parent, end)| {
            let from = parent.map_or(history.start(), |(_, at)| at);
            let before = from.checked_sub(1).and_then(|position| history.entry_of(id, position));
            let last = end.checked_sub(1).and_then(|position| history.entry_of(id, position));
            let change = describe_branch(history, changes, id, is_live);

            BranchView {
                number: id.0,
                parent: parent.map(|(parent, at)| displayed_parent(parent, at).0),
                from: from - history.start().min(from),
                from_elapsed: before.map_or(Duration::ZERO, |entry| entry.summary.at - start),
                change,
                n_ops: end - from.min(end),
                totals: last.map(|entry| entry.summary.applied).unwrap_or_default(),
            }
        })
        .collect()
}

/// Returns the changes of a branch, or else what started it.
fn describe_branch(history: &History<Target>, changes: &Changes, id: BranchId, is_live: bool) -> String {
    let positions = history.first_of(id)..history.end_of(id);
    let own = summarize(changes.stored_in(id, positions.clone()).map(|change| &change.description));

    if let Some(name) = changes.name_of(id) {
        // The name of a recorded branch lists its changes.
        let is_complete = own.is_empty() || history.is_recorded_branch(id);
        return if is_complete { name.to_string() } else { format!("{name}; {own}") };
    }
    if history.parent_of(id).is_none() {
        let root = if is_live && id.0 == 0 {
            "the live cluster"
        } else if history.is_recorded_branch(id) {
            "the recording"
        } else {
            "the session"
        };
        return if own.is_empty() { root.to_owned() } else { format!("{root}: {own}") };
    }
    match changes.omitted_in(id) {
        Some(omitted) if own.is_empty() => return format!("back to before: {omitted}"),
        Some(omitted) => return format!("{own} (instead of: {omitted})"),
        None if !own.is_empty() => return own,
        None => {}
    }

    // A branch forked mid-cycle starts with the phase steps up to that point, so prefer its first edit.
    let ops =
        || positions.clone().filter_map(|position| history.entry_of(id, position)).map(|entry| &entry.op);
    let first_edit = ops().find(|op| matches!(op, Operation::Edit(_) | Operation::Reevaluate(_)));
    first_edit.or_else(|| ops().next()).map(Operation::past_tense).unwrap_or_default()
}
