//! The history of a state machine, with seeking to any position and branching from it.
//!
//! To step backward, a debugger needs every past state. Storing them all takes too much memory, and computing one
//! from the start takes as long as the session did.
//!
//! A machine changes only through operations and can be cloned. Its history is therefore a list of operations with
//! periodic clones of the machine (checkpoints). A seek restores the nearest earlier checkpoint and re-executes the
//! operations after it.
//!
//! Checkpoints are spaced by the time that re-executing the operations between them takes, since one operation can
//! cost a thousand times as much as another. Their total size, as estimated by the machine, is limited. Above the
//! limit, the checkpoint is dropped whose removal leaves the smallest gap, relative to its distance from the
//! current position. Short steps back then stay fast, and distant positions become slower.
//!
//! # Branches
//!
//! Applying an operation that differs from the next stored one starts a branch and preserves the original. A branch
//! can also be supplied in advance, as from a recording; such a recorded branch is never modified by new
//! operations. Its operations may contain snapshots, from which a seek starts if that is faster than starting from
//! a checkpoint.
//!
//! # Example
//!
//! ```text
//! branch 0   0 ------- 100 ------- 200 ------- 300      checkpoints at 0, 100 and 200
//!                             \
//! branch 1                     150 ---- 180
//! ```
//!
//! A seek to 170 on branch 1 finds no checkpoint on that branch. It clones the one at 100, and executes the
//! operations of branch 0 up to 150 and then 20 of branch 1.
//!
//! # Invariants
//!
//! - Re-executing an operation gives the same state. What it received from outside, such as an extender's response,
//!   is stored with it and used again.
//! - Checkpoints affect only the time of a seek, never its result. That is why their spacing may depend on the
//!   clock.
//! - The first checkpoint of a branch without a parent is never dropped, because nothing can compute it again.

#![expect(
    clippy::disallowed_methods,
    reason = "measures execution time, which only affects the spacing of checkpoints"
)]

mod shared_parts;

use std::collections::{BTreeMap, VecDeque};
use std::fmt::Debug;
use std::ops::Range;
use std::time::{Duration, Instant};

use schedscope_sandbox::job::JobHandle;

pub use shared_parts::SharedPart;
use shared_parts::SharedParts;

/// A deterministic state machine that changes only through operations.
pub trait Machine: Clone {
    /// An operation on the machine.
    type Op: Clone + PartialEq + Debug;
    /// External input received during an operation, such as extender responses.
    type External: Clone + Debug;
    /// A summary of an operation, stored for searching the history.
    type Summary: Clone + Debug;
    /// The result returned to the caller of an operation.
    type Output;

    /// Applies an operation. If `external` is set, the operation is re-executed and uses that input instead of
    /// making external calls.
    fn apply(&mut self, op: &Self::Op, external: Option<&Self::External>) -> Applied<Self>;

    /// Returns the approximate number of bytes that a clone retains exclusively once the machine has changed.
    fn estimated_bytes(&self) -> usize;

    /// Returns the large values that [`Self::estimated_bytes`] omits, because clones from different times share them.
    fn shared_parts(&self) -> Vec<SharedPart> {
        Vec::new()
    }

    /// If `op` contains a snapshot, returns the number of operations that take as long as restoring it.
    fn restore_cost(_op: &Self::Op) -> Option<usize> {
        None
    }

    /// Returns the state after `op` by restoring its snapshot, or `None` if that fails. `self` is any earlier state.
    fn restore(self, _op: &Self::Op) -> Option<Self> {
        None
    }

    /// Sets whether subsequent operations skip collecting data for display, which makes them faster. Does not
    /// affect their results.
    fn set_lean(&mut self, _is_lean: bool) {}

    /// Returns whether this operation produces data that is displayed at later positions.
    fn is_displayed(_op: &Self::Op) -> bool {
        false
    }

    /// Returns whether the displayed operation `last` may continue what the displayed operation `earlier` began.
    fn is_continued(_earlier: &StoredOperation<Self>, _last: &StoredOperation<Self>) -> bool {
        false
    }
}

/// The result of an operation.
pub struct Applied<M: Machine> {
    /// The external input received.
    pub external: M::External,
    /// The summary to store in the history.
    pub summary: M::Summary,
    /// The result for the caller.
    pub output: M::Output,
}

/// An operation in the history.
#[derive(Clone, Debug)]
pub struct StoredOperation<M: Machine> {
    /// The operation.
    pub op: M::Op,
    /// The external input received.
    pub external: M::External,
    /// The operation's summary.
    pub summary: M::Summary,
}

/// The ID of a branch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BranchId(pub usize);

/// A sequence of operations.
#[derive(Clone, Debug)]
struct Branch<M: Machine> {
    /// The parent branch and the position of the fork.
    parent: Option<(BranchId, usize)>,
    /// The position of the first retained entry.
    first: usize,
    entries: VecDeque<StoredOperation<M>>,
    /// Whether the branch is recorded, that is, supplied in advance. `apply` never appends to it.
    is_recorded: bool,
    /// Whether the branch has been discarded. Its ID is not reused.
    is_discarded: bool,
}

impl<M: Machine> Branch<M> {
    fn new(parent: Option<(BranchId, usize)>) -> Self {
        let first = parent.map_or(0, |(_, at)| at);
        Self { parent, first, entries: VecDeque::new(), is_recorded: false, is_discarded: false }
    }

    fn end(&self) -> usize {
        self.first + self.entries.len()
    }
}

/// A clone of the machine at some position.
#[derive(Clone, Debug)]
struct Checkpoint<M> {
    machine: M,
    bytes: usize,
    shared_parts: Vec<SharedPart>,
    /// The execution time from the previous checkpoint to this one.
    cost: Duration,
    /// Whether the checkpoint is exempt from the limits.
    is_pinned: bool,
}

/// Retention limits of a history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HistoryLimits {
    /// Maximum number of checkpoints.
    pub checkpoints_max: usize,
    /// Maximum estimated size of all checkpoints, in bytes. Two checkpoints are always allowed.
    pub checkpoint_bytes_max: usize,
    /// Maximum number of operations in all branches that are not recorded. Inactive branches are discarded first,
    /// then the oldest operations.
    pub entries_max: usize,
    /// Whether the recorded branch grows. If so, checkpoints are densest near its end and the current position.
    pub is_live: bool,
}

/// Default memory limit for checkpoints: 256 MiB.
const CHECKPOINT_BYTES_MAX: usize = 256 << 20;

const BRANCHES_MAX: usize = 256;

impl Default for HistoryLimits {
    fn default() -> Self {
        Self {
            checkpoints_max: 512,
            checkpoint_bytes_max: CHECKPOINT_BYTES_MAX,
            entries_max: 1_000_000,
            is_live: false,
        }
    }
}

/// Minimum execution time between two checkpoints.
const CHECKPOINT_COST_MIN: Duration = Duration::from_millis(20);
/// A checkpoint is taken once the execution time since the last one reaches this multiple of the time to
/// clone.
const COPY_COST_FACTOR: u32 = 4;

/// Returns whether to take a checkpoint, given the execution time since the last one and the time to clone it.
pub(crate) fn is_checkpoint_due(cost: Duration, copy_cost: Duration) -> bool {
    cost >= CHECKPOINT_COST_MIN.max(copy_cost * COPY_COST_FACTOR)
}

/// Number of operations before the last displayed one that always collect display data, because a binding cycle
/// that started in them may still be running.
const TRACED_OPS: usize = 24;
/// Maximum number of operations searched backward for the last displayed one.
const TRACED_OPS_LOOKBACK: usize = 4_096;

/// The state of a history before a seek.
struct SeekOrigin<M> {
    machine: M,
    position: usize,
    branch: BranchId,
    cost: Duration,
}

/// A checkpoint without its machine.
#[derive(Clone, Copy)]
struct CheckpointInfo {
    branch: BranchId,
    position: usize,
    cost: Duration,
    is_pinned: bool,
}

/// A machine with its history.
#[derive(Clone, Debug)]
pub struct History<M: Machine> {
    machine: M,
    branches: Vec<Branch<M>>,
    branch: BranchId,
    /// Number of operations before the current state.
    position: usize,
    checkpoints: BTreeMap<(BranchId, usize), Checkpoint<M>>,
    checkpoint_bytes: usize,
    shared_parts: SharedParts,
    /// Execution time since the last checkpoint.
    cost: Duration,
    copy_cost: Duration,
    limits: HistoryLimits,
    job: JobHandle,
    /// Number of times that the machine was restored from a checkpoint.
    n_restores: u64,
}

impl<M: Machine> History<M> {
    /// Creates an empty history for a machine.
    pub fn new(machine: M, limits: HistoryLimits) -> Self {
        let branch = BranchId(0);
        let mut history = Self {
            machine,
            branches: vec![Branch::new(None)],
            branch,
            position: 0,
            checkpoints: BTreeMap::new(),
            checkpoint_bytes: 0,
            shared_parts: SharedParts::default(),
            cost: Duration::ZERO,
            copy_cost: Duration::ZERO,
            limits,
            job: JobHandle::default(),
            n_restores: 0,
        };

        history.store_checkpoint(branch, 0, history.machine.clone(), Duration::ZERO);
        history
    }

    /// Adds a recorded branch, to which `apply` never appends. Without a parent, it replaces the root branch.
    pub(crate) fn add_recorded_branch(
        &mut self,
        parent: Option<(BranchId, usize)>,
        entries: impl IntoIterator<Item = StoredOperation<M>>,
    ) -> BranchId {
        let branch =
            Branch { entries: entries.into_iter().collect(), is_recorded: true, ..Branch::new(parent) };
        match self.branches.first_mut() {
            Some(root) if parent.is_none() => {
                *root = branch;
                BranchId(0)
            }
            _ => {
                self.branches.push(branch);
                BranchId(self.branches.len() - 1)
            }
        }
    }

    /// Sets the job handle through which long seeks report progress and are canceled.
    pub fn set_job(&mut self, job: JobHandle) {
        self.job = job;
    }

    /// Returns the job handle.
    pub const fn job(&self) -> &JobHandle {
        &self.job
    }

    /// Returns the machine at the current position.
    pub fn machine(&self) -> &M {
        &self.machine
    }

    /// Returns the number of times that the machine was restored from a checkpoint.
    pub const fn n_restores(&self) -> u64 {
        self.n_restores
    }

    /// Returns the machine mutably, for changes that do not affect the results of operations.
    pub(crate) fn machine_mut(&mut self) -> &mut M {
        &mut self.machine
    }

    /// Returns the number of operations before the current state.
    pub fn position(&self) -> usize {
        self.position
    }

    /// Returns the end position of the current branch, which counts its ancestors' operations too.
    pub fn end(&self) -> usize {
        self.end_of(self.branch)
    }

    /// Returns the earliest reachable position of the current branch.
    pub fn start(&self) -> usize {
        self.start_of(self.branch)
    }

    pub(crate) fn start_of(&self, branch: BranchId) -> usize {
        let root = self.owner(branch, 0).and_then(|root| self.branches.get(root.0));
        root.map_or(0, |root| root.first)
    }

    /// Returns the current branch.
    pub fn branch(&self) -> BranchId {
        self.branch
    }

    /// Returns whether the current branch is recorded.
    pub fn is_recorded(&self) -> bool {
        self.is_recorded_branch(self.branch)
    }

    /// Returns whether a branch is recorded.
    pub(crate) fn is_recorded_branch(&self, id: BranchId) -> bool {
        self.branches.get(id.0).is_some_and(|branch| branch.is_recorded)
    }

    /// Returns each retained branch with its parent and fork position, and its end position.
    pub fn branches(&self) -> impl Iterator<Item = (BranchId, Option<(BranchId, usize)>, usize)> + '_ {
        let retained = self.branches.iter().enumerate().filter(|(_, branch)| !branch.is_discarded);
        retained.map(|(index, branch)| (BranchId(index), branch.parent, branch.end()))
    }

    /// Returns the parent of a branch and the position of the fork.
    pub(crate) fn parent_of(&self, branch: BranchId) -> Option<(BranchId, usize)> {
        self.branches.get(branch.0)?.parent
    }

    /// Returns the number of branches ever created.
    pub fn n_branches(&self) -> usize {
        self.branches.len()
    }

    /// Returns the number of checkpoints.
    pub fn n_checkpoints(&self) -> usize {
        self.checkpoints.len()
    }

    /// Returns the estimated size of all checkpoints, in bytes.
    pub fn checkpoint_bytes(&self) -> usize {
        self.checkpoint_bytes + self.shared_parts.bytes()
    }

    /// Returns the entry that leads from `position` to the next position on the current branch.
    pub fn entry(&self, position: usize) -> Option<&StoredOperation<M>> {
        self.entry_of(self.branch, position)
    }

    /// Returns the entry that leads from `position` to the next position on `branch`.
    pub fn entry_of(&self, branch: BranchId, position: usize) -> Option<&StoredOperation<M>> {
        let branch = self.branches.get(self.owner(branch, position)?.0)?;
        branch.entries.get(position.checked_sub(branch.first)?)
    }

    /// Returns the entry that leads from the current position to the next one.
    pub fn next_entry(&self) -> Option<&StoredOperation<M>> {
        self.entry(self.position)
    }

    /// Returns whether the current branch continues after the current position.
    pub fn is_past(&self) -> bool {
        self.position < self.end()
    }

    fn entry_mut(&mut self, branch: BranchId, position: usize) -> Option<&mut StoredOperation<M>> {
        let owner = self.owner(branch, position)?;
        let branch = self.branches.get_mut(owner.0)?;
        branch.entries.get_mut(position.checked_sub(branch.first)?)
    }

    /// Returns the branch, `id` or one of its ancestors, that stores the entry at `position`.
    pub(crate) fn owner(&self, mut id: BranchId, position: usize) -> Option<BranchId> {
        loop {
            match self.branches.get(id.0)?.parent {
                Some((parent, at)) if position < at => id = parent,
                Some(_) | None => return Some(id),
            }
        }
    }

    /// Returns whether a position of `branch` is also on the current branch's lineage.
    pub(crate) fn is_on_lineage(&self, branch: BranchId, position: usize) -> bool {
        // The fork position belongs to both branches.
        let at = position.saturating_sub(1).max(self.start());
        match position {
            // A recorded branch that forks here starts with a snapshot of its own.
            0 if self.is_recorded_branch(branch) => self.owner(self.branch, 0) == self.owner(branch, 0),
            0 => self.start() == 0,
            _ => {
                self.owner(self.branch, at).is_some() && self.owner(self.branch, at) == self.owner(branch, at)
            }
        }
    }

    /// Finds the nearest matching entry before `from` and returns the position before it.
    pub(crate) fn find_back(
        &self,
        from: usize,
        mut predicate: impl FnMut(&StoredOperation<M>) -> bool,
    ) -> Option<usize> {
        (self.start()..from).rev().find(|position| self.entry(*position).is_some_and(&mut predicate))
    }

    /// Finds the nearest matching entry at or after `from` and returns the position after it.
    pub(crate) fn find_forward(
        &self,
        from: usize,
        mut predicate: impl FnMut(&StoredOperation<M>) -> bool,
    ) -> Option<usize> {
        let found = (from..self.end()).find(|position| self.entry(*position).is_some_and(&mut predicate))?;
        Some(found + 1)
    }

    /// Applies an operation at the current position. If it equals the next stored operation, advances along
    /// the current branch; if it differs, starts a new branch.
    pub fn apply(&mut self, op: M::Op) -> M::Output {
        let stored =
            self.entry(self.position).filter(|entry| entry.op == op).map(|entry| entry.external.clone());

        let started = Instant::now();
        let applied = self.machine.apply(&op, stored.as_ref());
        self.cost += started.elapsed();

        if stored.is_none() {
            if self.is_past() || self.is_recorded() {
                self.begin_branch();
            }
            let entry = StoredOperation { op, external: applied.external, summary: applied.summary };
            if let Some(branch) = self.branches.get_mut(self.branch.0) {
                branch.entries.push_back(entry);
            }
            self.position += 1;
            self.enforce_retention();
        } else {
            self.position += 1;
        }

        self.make_checkpoint_if_due();
        applied.output
    }

    /// Seeks to a position on the current branch. Returns `false` if the position is unavailable or the job
    /// is canceled.
    pub fn seek(&mut self, position: usize) -> bool {
        self.seek_in(self.branch, position)
    }

    /// Seeks to a position on the current branch, ignoring cancellation.
    pub(crate) fn seek_uncancelable(&mut self, position: usize) -> bool {
        let job = std::mem::take(&mut self.job);
        let has_moved = self.seek(position);
        self.job = job;
        has_moved
    }

    /// Seeks to a position on a branch. Returns `false` and leaves the machine unchanged if the position is
    /// unavailable or the job is canceled.
    pub(crate) fn seek_in(&mut self, branch: BranchId, position: usize) -> bool {
        let Some(found) = self.branches.get(branch.0).filter(|branch| !branch.is_discarded) else {
            return false;
        };
        if position > found.end() || position < self.start_of(branch) || self.job.check().is_err() {
            return false;
        }

        let tracing_start =
            self.tracing_start(branch, position.saturating_sub(TRACED_OPS_LOOKBACK), position);
        let Some((owner, from)) = self.nearest_checkpoint(branch, tracing_start) else { return false };
        let is_ahead = branch == self.branch && (from..=position).contains(&self.position);
        // A canceled seek returns to this state.
        let origin = self.job.is_running().then(|| SeekOrigin {
            machine: self.machine.clone(),
            position: self.position,
            branch: self.branch,
            cost: self.cost,
        });

        let earlier = if is_ahead { self.position } else { from };
        if let Some((at, machine)) = self.restore_snapshot(branch, (owner, from), earlier..tracing_start) {
            let snapshot_owner = self.owner(branch, at - 1).unwrap_or(branch);
            self.store_checkpoint(snapshot_owner, at, machine.clone(), Duration::ZERO);
            self.machine = machine;
            self.position = at;
            self.cost = Duration::ZERO;
            self.n_restores += 1;
        } else if !is_ahead {
            let Some(checkpoint) = self.checkpoints.get(&(owner, from)) else { return false };
            self.machine = checkpoint.machine.clone();
            self.n_restores += 1;
            self.position = from;
            self.cost = Duration::ZERO;
        }

        self.branch = branch;
        let first = self.position;
        let tracing_start = tracing_start.min(self.tracing_start(branch, first, position));
        while self.position < position {
            if self.job.report(self.position - first, position - first).is_err()
                && let Some(origin) = origin
            {
                self.machine = origin.machine;
                self.position = origin.position;
                self.branch = origin.branch;
                self.cost = origin.cost;
                return false;
            }

            let is_lean = self.position < tracing_start;
            self.machine.set_lean(is_lean);
            let Some(entry) = self.entry(self.position) else { break };
            let op = entry.op.clone();
            let external = entry.external.clone();

            let started = Instant::now();
            let applied = self.machine.apply(&op, Some(&external));
            self.cost += started.elapsed();

            // The summaries of a recorded branch are computed by executing its operations.
            self.set_summary(branch, self.position, applied.summary);
            self.position += 1;
            self.make_checkpoint_if_due();
        }

        self.machine.set_lean(false);
        self.position == position
    }

    /// Restores the last snapshot in the operations at `positions`, if that is faster than executing them. Returns the
    /// position after its operation and the machine there. `checkpoint` is any checkpoint before those operations.
    fn restore_snapshot(
        &self,
        branch: BranchId,
        checkpoint: (BranchId, usize),
        positions: Range<usize>,
    ) -> Option<(usize, M)> {
        let first = positions.start;
        let (at, op, cost) = positions.rev().find_map(|at| {
            let op = &self.entry_of(branch, at)?.op;
            Some((at, op, M::restore_cost(op)?))
        })?;
        if at - first <= cost {
            return None;
        }
        Some((at + 1, self.checkpoints.get(&checkpoint)?.machine.clone().restore(op)?))
    }

    /// Returns the position from which operations must collect display data for the view at `position` to be
    /// complete. Searches no further back than `first`.
    fn tracing_start(&self, branch: BranchId, first: usize, position: usize) -> usize {
        let start = self.start_of(branch);
        let entries = (first..position).rev().filter_map(|at| Some((at, self.entry_of(branch, at)?)));
        let mut displayed = entries.filter(|(_, entry)| M::is_displayed(&entry.op));
        let Some((last_at, last)) = displayed.next() else {
            return position.saturating_sub(TRACED_OPS).max(start);
        };

        // Any number of timers and edits can be between two phases of a cycle.
        let beginning = displayed.take_while(|(_, earlier)| M::is_continued(earlier, last)).last();
        beginning.map_or(last_at, |(at, _)| at).min(last_at.saturating_sub(TRACED_OPS)).max(start)
    }

    /// Stores the computed summary of an operation on a recorded branch.
    pub(crate) fn set_summary(&mut self, branch: BranchId, position: usize, summary: M::Summary) {
        if let Some(entry) = self.entry_mut(branch, position) {
            entry.summary = summary;
        }
    }

    /// Stores a checkpoint for a position on a recorded branch. `cost` is the execution time since the
    /// previous checkpoint.
    pub(crate) fn insert_checkpoint(
        &mut self,
        branch: BranchId,
        position: usize,
        machine: M,
        cost: Duration,
    ) {
        let is_retained = self.branches.get(branch.0).is_some_and(|branch| !branch.is_discarded);
        let is_pinned = self.checkpoints.get(&(branch, position)).is_some_and(|it| it.is_pinned);
        if is_retained && !is_pinned && position >= self.start_of(branch) {
            self.store_checkpoint(branch, position, machine, cost);
        }
    }

    /// Stores a checkpoint that stays until its position is trimmed. The caller accounts for its memory.
    pub(crate) fn pin_checkpoint(&mut self, branch: BranchId, position: usize, machine: M) {
        self.drop_checkpoint((branch, position));
        let checkpoint =
            Checkpoint { machine, bytes: 0, shared_parts: Vec::new(), cost: Duration::ZERO, is_pinned: true };
        self.checkpoints.insert((branch, position), checkpoint);
    }

    /// Truncates a recorded branch at `position`, discarding later entries and checkpoints.
    pub fn truncate(&mut self, branch: BranchId, position: usize) {
        if let Some(branch) = self.branches.get_mut(branch.0) {
            branch.entries.truncate(position.saturating_sub(branch.first));
        }
        self.drop_checkpoints(branch, self.end_of(branch) + 1..usize::MAX);
    }

    /// Returns the last checkpoint at or before a position, searching ancestors too.
    fn nearest_checkpoint(&self, mut branch: BranchId, mut position: usize) -> Option<(BranchId, usize)> {
        loop {
            let parent = self.branches.get(branch.0)?.parent;
            let begin = parent.map_or(0, |(_, at)| at);
            if begin <= position {
                let mut range = self.checkpoints.range((branch, begin)..=(branch, position));
                if let Some((key, _)) = range.next_back() {
                    return Some(*key);
                }
            }
            let (parent, at) = parent?;
            branch = parent;
            position = position.min(at);
        }
    }

    /// Returns the position and a clone of the last checkpoint or snapshot at or before `position` on a branch.
    pub(crate) fn copy_before(&self, branch: BranchId, position: usize) -> Option<(usize, M)> {
        if position < self.start_of(branch) || position > self.branches.get(branch.0)?.end() {
            return None;
        }
        let (owner, from) = self.nearest_checkpoint(branch, position)?;
        let restored = self.restore_snapshot(branch, (owner, from), from..position);
        restored.or_else(|| Some((from, self.checkpoints.get(&(owner, from))?.machine.clone())))
    }

    /// Returns a clone of the machine at a position of a branch.
    pub(crate) fn copy_at(&self, branch: BranchId, position: usize) -> Option<M> {
        let (from, mut copy) = self.copy_before(branch, position)?;
        for position in from..position {
            self.reexecute(&mut copy, branch, position)?;
        }
        Some(copy)
    }

    /// Re-executes the entry at a position of a branch on `copy`. Returns the entry, or `None` if there is
    /// none.
    pub(crate) fn reexecute(
        &self,
        copy: &mut M,
        branch: BranchId,
        position: usize,
    ) -> Option<&StoredOperation<M>> {
        let entry = self.entry_of(branch, position)?;
        copy.apply(&entry.op, Some(&entry.external));
        Some(entry)
    }

    /// Appends an entry to a recorded branch without changing the current position.
    pub fn append(&mut self, branch: BranchId, entry: StoredOperation<M>) {
        if let Some(branch) = self.branches.get_mut(branch.0).filter(|branch| branch.is_recorded) {
            branch.entries.push_back(entry);
        }
    }

    /// Returns the end position of a branch.
    pub(crate) fn end_of(&self, branch: BranchId) -> usize {
        self.branches.get(branch.0).map_or(0, Branch::end)
    }

    /// Returns the first retained position of a branch, excluding its ancestors.
    pub fn first_of(&self, branch: BranchId) -> usize {
        self.branches.get(branch.0).map_or(0, |branch| branch.first)
    }

    /// Trims a recorded branch up to its first checkpoint at or after `target`, creating one at `target` if
    /// there is none. Branches that forked before the cut are kept and start at their fork position. If the
    /// current position is trimmed, seeks to the cut and returns `true`.
    pub(crate) fn trim_before(&mut self, recorded: BranchId, target: usize) -> bool {
        let first = self.first_of(recorded);
        let end = self.end_of(recorded);
        let target = target.clamp(first, end);

        let existing =
            self.checkpoints.range((recorded, target)..=(recorded, end)).next().map(|((_, at), _)| *at);
        if existing.is_none() {
            self.store_initial_checkpoint(recorded, recorded, target);
        }
        let new_first = existing.unwrap_or(target);
        if !self.checkpoints.contains_key(&(recorded, new_first)) {
            // The new checkpoint was dropped because of the limits; a later call will retry.
            return false;
        }

        // Branches that forked before the cut lose their prefix, so each gets a checkpoint at its fork
        // position.
        let forks: Vec<(BranchId, usize)> = self
            .branches()
            .filter_map(|(id, parent, _)| {
                parent.filter(|(parent, at)| *parent == recorded && *at < new_first).map(|(_, at)| (id, at))
            })
            .collect();
        for (id, at) in forks {
            self.store_initial_checkpoint(recorded, id, at);
        }

        if let Some(branch) = self.branches.get_mut(recorded.0) {
            branch.entries.drain(..(new_first - first).min(branch.entries.len()));
            branch.first = new_first;
        }
        self.drop_checkpoints(recorded, 0..new_first);

        let has_moved = self.branch == recorded && self.position < new_first;
        if has_moved {
            self.seek_uncancelable(new_first);
        }
        has_moved
    }

    /// Stores the state of `source` at position `at` as the initial checkpoint of `branch`.
    fn store_initial_checkpoint(&mut self, source: BranchId, branch: BranchId, at: usize) {
        let Some(copy) = self.copy_at(source, at) else { return };
        if branch != source
            && let Some(branch) = self.branches.get_mut(branch.0)
        {
            branch.parent = None;
        }
        self.store_checkpoint(branch, at, copy, Duration::ZERO);
    }

    /// Returns whether a checkpoint starts a parentless branch, so that it cannot be recomputed.
    fn is_root_checkpoint(&self, id: BranchId, at: usize) -> bool {
        self.branches.get(id.0).is_some_and(|branch| branch.parent.is_none() && branch.first == at)
    }

    /// Starts a new branch at the current position, even at the end of the current branch.
    pub fn begin_branch(&mut self) {
        // If the current branch forked at or after this position, fork from its parent instead.
        let mut base = self.branch;
        while let Some((parent, at)) = self.branches.get(base.0).and_then(|branch| branch.parent)
            && at >= self.position
        {
            base = parent;
        }
        self.branches.push(Branch::new(Some((base, self.position))));
        self.branch = BranchId(self.branches.len() - 1);
    }

    fn make_checkpoint_if_due(&mut self) {
        if !is_checkpoint_due(self.cost, self.copy_cost) {
            return;
        }
        let cost = std::mem::take(&mut self.cost);
        if self.checkpoints.contains_key(&(self.branch, self.position)) {
            return;
        }
        let started = Instant::now();
        let copy = self.machine.clone();
        self.store_checkpoint(self.branch, self.position, copy, cost);
        // Dropping other checkpoints counts toward the cost, and dominates it when clones share their tables.
        self.copy_cost = started.elapsed();
    }

    /// Stores a checkpoint and drops others if a limit is exceeded.
    fn store_checkpoint(&mut self, branch: BranchId, position: usize, machine: M, cost: Duration) {
        let bytes = machine.estimated_bytes();
        let shared_parts = machine.shared_parts();
        self.drop_checkpoint((branch, position));
        self.checkpoint_bytes += bytes;
        self.shared_parts.hold(&shared_parts);
        let checkpoint = Checkpoint { machine, bytes, shared_parts, cost, is_pinned: false };
        self.checkpoints.insert((branch, position), checkpoint);

        while self.checkpoints.len() > 2
            && (self.checkpoints.len() > self.limits.checkpoints_max
                || self.checkpoint_bytes() > self.limits.checkpoint_bytes_max)
        {
            if !self.evict_checkpoint() {
                break;
            }
        }
    }

    /// Drops a checkpoint and adds its cost to the next one.
    fn drop_checkpoint(&mut self, key: (BranchId, usize)) {
        let Some(dropped) = self.checkpoints.remove(&key) else { return };
        self.checkpoint_bytes -= dropped.bytes;
        self.shared_parts.release(&dropped.shared_parts);
        let mut later = self.checkpoints.range_mut((key.0, key.1 + 1)..=(key.0, usize::MAX));
        if let Some((_, next)) = later.next() {
            next.cost += dropped.cost;
        }
    }

    fn drop_checkpoints(&mut self, branch: BranchId, positions: Range<usize>) {
        let range = self.checkpoints.range((branch, positions.start)..(branch, positions.end));
        for key in range.map(|(key, _)| *key).collect::<Vec<_>>() {
            self.drop_checkpoint(key);
        }
    }

    /// Drops the checkpoint whose removal leaves the smallest gap. Gaps are weighted by closeness to the
    /// current position, except on a recorded branch, where all positions count equally. Returns `false` if
    /// no checkpoint can be dropped.
    fn evict_checkpoint(&mut self) -> bool {
        let checkpoints: Vec<CheckpointInfo> = self
            .checkpoints
            .iter()
            .map(|(&(branch, position), checkpoint)| CheckpointInfo {
                branch,
                position,
                cost: checkpoint.cost,
                is_pinned: checkpoint.is_pinned,
            })
            .collect();

        let gaps = checkpoints.iter().enumerate().filter_map(|(index, checkpoint)| {
            if checkpoint.is_pinned || self.is_root_checkpoint(checkpoint.branch, checkpoint.position) {
                return None;
            }
            let neighbor = |index: usize| {
                checkpoints.get(index).copied().filter(|other| other.branch == checkpoint.branch)
            };
            let gap =
                self.weighted_gap(index.checked_sub(1).and_then(neighbor), *checkpoint, neighbor(index + 1));
            Some((gap, (checkpoint.branch, checkpoint.position)))
        });
        let Some((_, least)) = gaps.min() else { return false };

        self.drop_checkpoint(least);
        true
    }

    /// Returns the gap that dropping `checkpoint` would leave between its neighbors on its branch.
    fn weighted_gap(
        &self,
        previous: Option<CheckpointInfo>,
        checkpoint: CheckpointInfo,
        next: Option<CheckpointInfo>,
    ) -> u128 {
        let CheckpointInfo { branch, position, cost, .. } = checkpoint;
        if !self.is_recorded_branch(branch) {
            // Nothing was measured after the last checkpoint, so use its own cost as an estimate.
            let cost = cost + next.map_or(cost, |next| next.cost);
            return cost.as_nanos() * u128::from(u32::MAX) / (self.position.abs_diff(position) + 1) as u128;
        }

        // Count operations rather than time, so that load on the host does not cause large gaps.
        let start = previous.map_or(0, |previous| previous.position);
        let end = next.map_or(position * 2 - start, |next| next.position);
        let gap = (end - start) as u128;
        if !self.limits.is_live {
            return gap;
        }

        let distance = self.position.abs_diff(position).min(self.end_of(branch).saturating_sub(position));
        gap * u128::from(u32::MAX) / (distance + 1) as u128
    }

    /// Enforces the retention limits. Discards inactive branches first, oldest first, then the start of the
    /// current lineage up to a checkpoint. Recorded branches are kept.
    fn enforce_retention(&mut self) {
        let applied = self.branches.iter().filter(|branch| !branch.is_recorded);
        let total: usize = applied.map(|branch| branch.entries.len()).sum();
        let n_retained = self.branches.iter().filter(|branch| !branch.is_discarded).count();
        if total <= self.limits.entries_max && n_retained <= BRANCHES_MAX {
            return;
        }

        let lineage = self.lineage();
        let inactive = (0..self.branches.len()).map(BranchId).find(|id| {
            let branch = self.branches.get(id.0);
            !lineage.contains(id) && branch.is_some_and(|branch| !branch.is_discarded && !branch.is_recorded)
        });
        if let Some(inactive) = inactive {
            self.discard_branch(inactive);
        } else if total > self.limits.entries_max {
            self.trim_start();
        }
    }

    /// Returns the current branch followed by its ancestors.
    fn lineage(&self) -> Vec<BranchId> {
        let parent = |id: &BranchId| Some(self.branches.get(id.0)?.parent?.0);
        std::iter::successors(Some(self.branch), parent).collect()
    }

    /// Discards a branch and its descendants.
    fn discard_branch(&mut self, id: BranchId) {
        let mut pending = vec![id];
        while let Some(id) = pending.pop() {
            self.discard_single_branch(id);
            let is_child = |branch: &Branch<M>| branch.parent.is_some_and(|(parent, _)| parent == id);
            let children =
                (0..self.branches.len()).filter(|index| self.branches.get(*index).is_some_and(is_child));
            pending.extend(children.map(BranchId));
        }
    }

    /// Discards at least a tenth of `entries_max` operations from the start of the current lineage, up to a
    /// checkpoint, along with the ancestor branches before it. Recorded ancestors are only detached.
    fn trim_start(&mut self) {
        let mut lineage = self.lineage();
        lineage.retain(|id| !self.is_recorded_branch(*id));
        let target = lineage.last().map_or(0, |root| self.first_of(*root)) + self.limits.entries_max / 10;
        let is_on_lineage = |(id, at): &(BranchId, usize)| {
            // Positions of an ancestor after the fork are not on the lineage.
            lineage.contains(id) && self.owner(self.branch, at.saturating_sub(1)) == Some(*id)
        };
        let candidates = self
            .checkpoints
            .keys()
            .filter(|key| (target..=self.position).contains(&key.1) && is_on_lineage(key));
        let Some(first) = candidates.map(|(_, at)| *at).min() else { return };

        let root = self.owner(self.branch, first.saturating_sub(1)).unwrap_or(self.branch);
        // Inactive branches have already been discarded, so only ancestors remain.
        for id in lineage.into_iter().filter(|id| *id < root) {
            self.discard_single_branch(id);
        }

        if let Some(branch) = self.branches.get_mut(root.0) {
            branch.entries.drain(..(first - branch.first).min(branch.entries.len()));
            branch.first = first;
            branch.parent = None;
        }
        self.drop_checkpoints(root, 0..first);
    }

    /// Discards a branch but not its descendants.
    fn discard_single_branch(&mut self, id: BranchId) {
        if let Some(branch) = self.branches.get_mut(id.0) {
            branch.entries = VecDeque::new();
            branch.is_discarded = true;
            branch.parent = None;
        }
        self.drop_checkpoints(id, 0..usize::MAX);
    }
}

#[cfg(test)]
mod tests;
