//! The changes that a user has made in a session, and undoing and redoing them.
//!
//! Nothing is removed from the history. An undo moves to a branch that lacks the change, and creates that branch if there
//! is none.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use schedscope_api::Str;

use crate::change_details::ChangeDetails;
use crate::cursor::{Cursor, Place};
use crate::history::{BranchId, History};
use crate::marks::PlacedMark;
use crate::target::Target;

/// Number of changes between two searches for those that the history no longer retains.
const PRUNE_INTERVAL: usize = 1_024;

/// The branch that stores the first operation of a change, and the position before that operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ChangeId {
    pub branch: BranchId,
    pub position: usize,
}

/// What one command did to the cluster or the scheduler.
#[derive(Clone, Debug)]
pub(crate) struct Change {
    pub id: ChangeId,
    /// The position after its last operation, which may be a cycle that the command ran.
    pub end: usize,
    /// In the past tense, such as `cordoned node-1`.
    pub description: Str,
    pub details: Arc<ChangeDetails>,
    /// Whether it was put before steps that the user had already taken. These separate it from earlier changes.
    pub is_inserted: bool,
}

/// Whether a change is in effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ChangeState {
    /// It is.
    On,
    /// The user has switched it off.
    Off,
    /// It fails with this message since another change was switched.
    Failed(String),
}

/// A change of the current branch, for display.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangeView {
    /// Its place in the list, from 1.
    pub number: usize,
    /// In the past tense, such as `cordoned node-1`.
    pub description: Str,
    /// Whether it is in effect at the end of the branch.
    pub state: ChangeState,
    /// Whether it is part of a recording.
    pub is_recorded: bool,
    /// Whether it comes from a manifest, so that its description does not say what it changes.
    pub is_from_text: bool,
    /// Its diff and its commands.
    pub details: Arc<ChangeDetails>,
    pub(crate) position: usize,
}

impl Change {
    /// Finds the inputs that a recorded change consists of: they precede its mark, at the same instant.
    pub fn of_mark(placed: &PlacedMark, history: &History<Target>) -> Option<Self> {
        let branch = BranchId(placed.branch);
        let is_part = |position: &usize| {
            let group = history.entry_of(branch, *position).and_then(|entry| entry.op.input_group());
            group.is_some_and(|group| group.at == placed.mark.at && !group.is_step())
        };

        // The first group loads the cluster.
        let position = (history.first_of(branch).max(1)..placed.position).rev().take_while(is_part).last()?;
        let description = placed.mark.text.clone();
        Some(Self {
            is_inserted: false,
            id: ChangeId { branch, position },
            end: placed.position,
            description,
            details: Arc::default(),
        })
    }
}

/// Consecutive changes on the current branch, in order. There is at least one.
#[derive(Debug)]
pub(crate) struct Experiment(Vec<Change>);

impl Experiment {
    /// Returns the position before the first change.
    pub fn start(&self) -> usize {
        self.0.first().map_or(0, |change| change.id.position)
    }

    /// Returns whether one of the changes starts at a position.
    pub fn starts_at(&self, position: usize) -> bool {
        self.0.binary_search_by_key(&position, |change| change.id.position).is_ok()
    }

    pub fn descriptions(&self) -> Vec<Str> {
        self.0.iter().map(|change| change.description.clone()).collect()
    }
}

/// A change that was undone, and where the user was at that time.
#[derive(Clone, Copy, Debug)]
struct Undone {
    id: ChangeId,
    branch: BranchId,
    place: Place,
}

/// The changes of all branches.
#[derive(Debug, Default)]
pub(crate) struct Changes {
    /// Includes those that are no longer retained.
    pub n_made: usize,
    by_id: BTreeMap<ChangeId, Change>,
    /// For each change, the position just before it on a branch that does not contain it, if there is such a branch.
    baselines: BTreeMap<ChangeId, (BranchId, Place)>,
    /// The undone changes that can be redone, oldest first.
    undone: Vec<Undone>,
    /// For each branch that was created to leave out a change, the description of that change.
    omitted: BTreeMap<BranchId, Str>,
    /// Explicit names of branches, for those that their changes do not describe.
    names: BTreeMap<BranchId, Str>,
}

impl Changes {
    /// Adds a change. `baseline` is where the user was before it, if it has started a branch.
    pub fn push(&mut self, change: Change, baseline: Option<(BranchId, Place)>, history: &History<Target>) {
        // After an undo that returned to this branch, the next steps would repeat the new change.
        self.baselines.retain(|_, (branch, _)| *branch != change.id.branch);
        self.baselines.extend(baseline.map(|baseline| (change.id, baseline)));

        self.n_made += 1;
        self.undone.clear();
        self.by_id.insert(change.id, change);

        if self.by_id.len().is_multiple_of(PRUNE_INTERVAL) {
            self.by_id.retain(|id, _| history.entry_of(id.branch, id.position).is_some());
        }
    }

    /// Returns the latest change before the current position.
    pub fn latest_mut(&mut self, history: &History<Target>) -> Option<&mut Change> {
        let id = self.before(history, history.branch(), history.position()).next()?.id;
        self.by_id.get_mut(&id)
    }

    /// Makes the operations since the latest change part of it.
    pub fn extend_last(&mut self, history: &History<Target>, description: Option<Str>) {
        let Some(change) = self.latest_mut(history) else { return };

        change.end = history.position();
        if let Some(description) = description {
            change.description = description;
        }
    }

    /// Returns the changes that a branch itself stores at these positions, in order.
    pub fn stored_in(
        &self,
        branch: BranchId,
        positions: Range<usize>,
    ) -> impl DoubleEndedIterator<Item = &Change> {
        let id = |position| ChangeId { branch, position };
        self.by_id.range(id(positions.start.min(positions.end))..id(positions.end)).map(|(_, change)| change)
    }

    /// Returns the retained changes that are in effect at a position of a branch, latest first.
    pub fn before<'a>(
        &'a self,
        history: &'a History<Target>,
        branch: BranchId,
        position: usize,
    ) -> impl Iterator<Item = &'a Change> {
        let lineage = std::iter::successors(Some((branch, position)), |(branch, end)| {
            history.parent_of(*branch).map(|(parent, fork)| (parent, fork.min(*end)))
        });
        lineage.flat_map(|(branch, end)| self.stored_in(branch, history.first_of(branch)..end).rev())
    }

    /// Returns the latest change before the current position, or else the branch's first, together with the changes that
    /// no scheduling step separates from it.
    pub fn experiment(&self, history: &History<Target>) -> Option<Experiment> {
        let mut changes: Vec<&Change> = self.before(history, history.branch(), history.end()).collect();
        changes.reverse();

        let is_step = |position| history.entry(position).is_some_and(|entry| entry.op.is_step());
        let groups: Vec<&[&Change]> =
            changes.chunk_by(|a, b| !b.is_inserted && !(a.end..b.id.position).any(is_step)).collect();
        let n_started = groups.partition_point(|group| group[0].id.position < history.position());
        let (group, later) = groups.get(n_started.saturating_sub(1)..)?.split_first()?;

        // A recording has only the consequences of a change, so a baseline cannot repeat it.
        let recorded = later.iter().copied().flatten().filter(|it| history.is_recorded_branch(it.id.branch));
        Some(Experiment(group.iter().chain(recorded).copied().cloned().collect()))
    }

    /// Returns the branch that has the latest undone change.
    pub fn undone_branch(&self, history: &History<Target>) -> Option<BranchId> {
        Some(self.undone.get(self.next_redo(history)?)?.branch)
    }

    /// Returns the description of the change that a branch was created to leave out.
    pub fn omitted_in(&self, branch: BranchId) -> Option<&Str> {
        self.omitted.get(&branch)
    }

    pub fn name_branch(&mut self, branch: BranchId, name: Str) {
        self.names.insert(branch, name);
    }

    pub fn name_of(&self, branch: BranchId) -> Option<&Str> {
        self.names.get(&branch)
    }

    /// Moves to the state before a change, on a branch without it. Returns false if the job is canceled.
    pub fn undo(&mut self, id: ChangeId, cursor: &mut Cursor) -> bool {
        let undone = Undone { id, branch: cursor.history.branch(), place: cursor.place() };

        let baseline = self.baselines.get(&id).copied();
        let has_returned = baseline.is_some_and(|(branch, place)| cursor.go_to_place(branch, place));
        if !has_returned && !self.branch_off(id, cursor) {
            return false;
        }

        self.undone.push(undone);
        true
    }

    /// Starts a branch just before a change. Returns false if that is not retained, or the job is canceled.
    fn branch_off(&mut self, id: ChangeId, cursor: &mut Cursor) -> bool {
        let Some(change) = self.by_id.get(&id) else { return false };
        if !cursor.seek_in(id.branch, id.position) {
            return false;
        }

        cursor.begin_sandbox_branch();
        self.baselines.insert(id, (cursor.history.branch(), cursor.place()));
        self.omitted.insert(cursor.history.branch(), change.description.clone());
        true
    }

    /// Returns the index of the latest undo whose change the current branch lacks.
    fn next_redo(&self, history: &History<Target>) -> Option<usize> {
        let is_absent = |id: ChangeId| history.owner(history.branch(), id.position) != Some(id.branch);
        self.undone.iter().rposition(|undone| is_absent(undone.id))
    }

    pub fn can_redo(&self, history: &History<Target>) -> bool {
        self.next_redo(history).is_some()
    }

    /// Returns to where the latest undo was made. Returns the description of its change.
    pub fn redo(&mut self, cursor: &mut Cursor) -> Option<Str> {
        let index = self.next_redo(&cursor.history)?;
        let Undone { id, branch, place } = *self.undone.get(index)?;
        let description = self.by_id.get(&id)?.description.clone();
        if !cursor.go_to_place(branch, place) {
            return None;
        }

        self.undone.truncate(index);
        Some(description)
    }
}

/// Lists the first few descriptions, as in `cordoned a; tainted b; cordoned c; and more`.
pub fn summarize<'a>(descriptions: impl IntoIterator<Item = &'a Str>) -> String {
    const LISTED_MAX: usize = 3;

    let mut descriptions = descriptions.into_iter();
    let mut parts: Vec<&str> = descriptions.by_ref().take(LISTED_MAX).map(|text| &**text).collect();
    if descriptions.next().is_some() {
        parts.push("and more");
    }
    parts.join("; ")
}
