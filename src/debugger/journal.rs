//! Writes a session as a recording while it goes on, so that its changes and notes survive the process.
//!
//! A [`JournalFeed`] runs beside the debugger, and turns what is new in its history into [`JournalStep`]s. Those are
//! cheap to make, and can go to another thread. There, a [`JournalWriter`] executes them on copies, as a save does.
//!
//! Every change and note is written. The operations that lead to them, or follow them, are written only if they are few:
//! otherwise the recording continues from a snapshot, on a new branch.

use std::collections::{BTreeMap, BTreeSet};

use schedscope_api::Str;
use schedscope_recording::recorder::{InputLog, SharedInputLog};
use schedscope_recording::{Gap, InputSink as _, Mark, MarkKind};

use crate::debugger::Debugger;
use crate::history::{BranchId, History, StoredOperation};
use crate::marks::PlacedMark;
use crate::operation::Operation;
use crate::save::Writer;
use crate::target::Target;

/// Maximum number of operations that are written only to connect one position to another. On 5,000 nodes, executing them
/// takes about as long as a snapshot.
const MAX_CONNECTION: usize = 1000;

/// A position, with the oldest branch that has it.
type Point = (BranchId, usize);

fn point(history: &History<Target>, mut branch: BranchId, position: usize) -> Point {
    while let Some((parent, fork)) = history.parent_of(branch)
        && position <= fork
    {
        branch = parent;
    }
    (branch, position)
}

/// One thing to write.
#[derive(Debug)]
pub struct JournalStep(Step);

#[derive(Debug)]
enum Step {
    /// Moves to a position, which has this state.
    Seek {
        to: Point,
        target: Box<Target>,
        branch_name: Str,
        begins_branch: bool,
    },
    /// Executes an operation, which leads to a position.
    Execute {
        entry: Box<StoredOperation<Target>>,
        to: Point,
    },
    Mark(Mark),
}

impl JournalStep {
    /// Returns the state with which a journal starts, if this is its first step.
    pub fn start(&self) -> Option<&Target> {
        let Step::Seek { target, .. } = &self.0 else { return None };
        Some(target)
    }
}

/// How far a branch has been examined and written.
#[derive(Clone, Copy, Debug)]
struct BranchProgress {
    searched: usize,
    written: usize,
    has_begun: bool,
}

/// Finds what a journal lacks.
#[derive(Debug, Default)]
pub struct JournalFeed {
    branches: BTreeMap<BranchId, BranchProgress>,
    /// The positions that the journal has.
    points: BTreeSet<Point>,
    /// Where the last step has ended, on the branch that it was written for.
    tail: Option<(BranchId, usize)>,
    /// The marks that have been written, by position.
    marks: BTreeMap<usize, Vec<PlacedMark>>,
    steps: Vec<JournalStep>,
}

impl JournalFeed {
    /// Returns the steps for the new changes and marks. With `follows_branches`, also those up to the end of each branch.
    pub fn next_steps(&mut self, debugger: &Debugger, follows_branches: bool) -> Vec<JournalStep> {
        let mut unwritten: BTreeMap<usize, Vec<&PlacedMark>> = BTreeMap::new();
        // A gap is written with its snapshot.
        for placed in debugger.all_marks().filter(|placed| !placed.is_gap && !self.has_mark(placed)) {
            unwritten.entry(placed.branch).or_default().push(placed);
        }

        for (branch, ..) in debugger.history().branches() {
            let marks = unwritten.remove(&branch.0).unwrap_or_default();
            self.feed_branch(&BranchSource { debugger, branch, marks }, follows_branches);
        }
        std::mem::take(&mut self.steps)
    }

    fn has_mark(&self, placed: &PlacedMark) -> bool {
        self.marks.get(&placed.position).is_some_and(|written| written.contains(placed))
    }

    fn progress(&mut self, source: &BranchSource<'_>) -> &mut BranchProgress {
        let first = source.history().first_of(source.branch);
        let progress = BranchProgress { searched: first, written: first, has_begun: false };
        let progress = self.branches.entry(source.branch).or_insert(progress);

        // The start of a long history is discarded.
        progress.written = progress.written.max(first);
        progress
    }

    fn feed_branch(&mut self, source: &BranchSource<'_>, follows_branches: bool) {
        let end = source.history().end_of(source.branch);
        let searched = std::mem::replace(&mut self.progress(source).searched, end);

        for (start, stop) in source.work(searched) {
            let written = self.progress(source).written;
            if start < written {
                self.feed_earlier_mark(source, start, stop);
            } else {
                self.feed(source, if start - written <= MAX_CONNECTION { written } else { start }, stop);
            }
        }

        let BranchProgress { written, has_begun, .. } = *self.progress(source);
        let is_near = (written..=written + MAX_CONNECTION).contains(&end);
        if follows_branches && is_near && (written < end || !has_begun) && self.may_follow(source, written) {
            self.feed(source, written, end);
        }
    }

    /// Returns whether a branch is worth continuing from a position, although no work is there.
    fn may_follow(&self, source: &BranchSource<'_>, from: usize) -> bool {
        let history = source.history();
        if !history.is_recorded_branch(source.branch) {
            return true;
        }

        // A live cluster goes on forever, and a recording has its own file.
        let is_first = history.parent_of(source.branch).is_none() && from == 0;
        !source.debugger.is_live() && (is_first || self.points.contains(&point(history, source.branch, from)))
    }

    /// Writes the marks at a position that the journal has passed or skipped.
    fn feed_earlier_mark(&mut self, source: &BranchSource<'_>, position: usize, stop: usize) {
        // A mark inside a cycle requires that cycle.
        let has_cycle = self.points.contains(&point(source.history(), source.branch, stop));
        self.feed(source, position, if has_cycle { position } else { stop });
    }

    /// Writes the operations between two positions of a branch, and the marks at those positions.
    fn feed(&mut self, source: &BranchSource<'_>, start: usize, stop: usize) {
        let is_unwritten = |placed: &&PlacedMark| placed.position == start && !self.has_mark(placed);
        let has_marks = source.marks.iter().copied().any(|placed| is_unwritten(&placed));
        let is_own = start >= source.history().first_of(source.branch);
        let begins_branch = is_own && !self.progress(source).has_begun;
        if start == stop && !has_marks && !begins_branch || !self.seek(source, start, begins_branch) {
            return;
        }
        self.progress(source).has_begun |= begins_branch;

        for position in start..=stop {
            self.feed_marks(source, position);
            if position == stop {
                break;
            }
            let Some(entry) = source.history().entry_of(source.branch, position) else { break };

            let to = point(source.history(), source.branch, position + 1);
            self.points.insert(to);
            self.tail = Some((source.branch, position + 1));
            self.steps.push(JournalStep(Step::Execute { entry: Box::new(entry.clone()), to }));
        }

        let progress = self.progress(source);
        progress.written = progress.written.max(stop);
    }

    fn feed_marks(&mut self, source: &BranchSource<'_>, position: usize) {
        let first = source.marks.partition_point(|placed| placed.position < position);
        for placed in source.marks.iter().skip(first).take_while(|placed| placed.position == position) {
            if !self.has_mark(placed) {
                self.marks.entry(position).or_default().push((*placed).clone());
                self.steps.push(JournalStep(Step::Mark(placed.mark.clone())));
            }
        }
    }

    /// Returns false if the position is no longer retained.
    fn seek(&mut self, source: &BranchSource<'_>, position: usize, begins_branch: bool) -> bool {
        let BranchSource { debugger, branch, .. } = *source;
        if self.tail == Some((branch, position)) && !begins_branch {
            return true;
        }

        let history = debugger.history();
        let to = point(history, branch, position);
        let is_current = to == point(history, history.branch(), history.position());
        let target =
            if is_current { Some(history.machine().clone()) } else { history.copy_at(branch, position) };
        let Some(target) = target else { return false };

        let views = debugger.branch_views();
        let branch_name =
            views.iter().find(|view| view.number == branch.0).map(|view| Str::from(&*view.change));
        let branch_name = branch_name.unwrap_or_default();
        self.steps.push(JournalStep(Step::Seek { to, target: Box::new(target), branch_name, begins_branch }));
        self.points.insert(to);
        self.tail = Some((branch, position));
        true
    }
}

/// A branch, with its marks that the journal lacks, by position.
struct BranchSource<'a> {
    debugger: &'a Debugger,
    branch: BranchId,
    marks: Vec<&'a PlacedMark>,
}

impl BranchSource<'_> {
    const fn history(&self) -> &History<Target> {
        self.debugger.history()
    }

    /// Returns the positions before and after each of the user's marks, and of the changes from `searched` on, in order.
    fn work(&self, searched: usize) -> BTreeSet<(usize, usize)> {
        let history = self.history();
        let is_change = |position: &usize| {
            let entry = history.entry_of(self.branch, *position);
            entry.is_some_and(|entry| matches!(entry.op, Operation::Edit(_) | Operation::Request(_)))
        };
        let changes = (searched..history.end_of(self.branch)).filter(is_change);

        let is_own = |placed: &&&PlacedMark| {
            placed.mark.kind != MarkKind::Change && !self.debugger.is_from_file(placed)
        };
        let marks =
            self.marks.iter().filter(is_own).map(|placed| (placed.position, placed.place().n_started()));
        changes.map(|position| (position, position + 1)).chain(marks).collect()
    }
}

/// Executes the steps of a [`JournalFeed`], and writes their inputs.
pub struct JournalWriter {
    writer: Writer,
    /// The number of the input that leads to each position, and the gap that follows that input.
    inputs: BTreeMap<Point, (u64, Option<Gap>)>,
}

impl std::fmt::Debug for JournalWriter {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("JournalWriter").finish_non_exhaustive()
    }
}

impl JournalWriter {
    /// Creates a writer for a `log` that has recorded the [start](JournalStep::start) of the first step.
    pub fn new(start: Target, log: InputLog) -> Self {
        Self {
            writer: Writer { target: start, log: SharedInputLog::new(log), gap: None },
            inputs: BTreeMap::new(),
        }
    }

    /// Writes the next step.
    pub fn write(&mut self, step: JournalStep) {
        let writer = &mut self.writer;
        match step.0 {
            Step::Seek { to, target, branch_name, begins_branch } => {
                let is_first = self.inputs.is_empty();
                writer.target = *target;
                writer.target.scheduler_mut().set_lean(true);
                (writer.log.position, writer.gap) = *self.inputs.entry(to).or_insert((0, None));

                // A rewind returns to an input, so a position without one needs a snapshot and a branch of its own.
                if !is_first && (begins_branch || writer.log.position == 0 || writer.gap.is_some()) {
                    let Writer { target, log, gap } = writer;
                    log.lock().begin_branch(target.now(), &branch_name, target.scheduler(), *gap);
                }
            }
            Step::Execute { entry, to } => {
                writer.execute(&entry);
                self.inputs.insert(to, (writer.log.position, writer.gap));
                // No client reads the events of this copy.
                writer.target.sandbox_mut().map(|sandbox| sandbox.drain_change_feed());
            }
            Step::Mark(mark) => writer.log.mark(mark, writer.target.scheduler()),
        }
    }

    /// Ends the recording.
    pub fn finish(self, reason: &str) {
        self.writer.log.lock().finish(self.writer.target.scheduler(), reason);
    }
}
