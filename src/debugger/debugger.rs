//! The debugger: a target with its history, breakpoints, marks and timeline.

use std::sync::Arc;

use schedscope_api::{Duration, Kind, NamespacedName, Str, Time};
use schedscope_recording::{Divergence, Header, HeaderError, Mark, MarkKind, SavedView};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::{Edit, EditError};
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::reevaluation::Reevaluation;
use schedscope_scheduler::framework::runtime::Registry;

use crate::branches::{self, BranchView};
use crate::breakpoints::{
    BreakpointChange, BreakpointError, Breakpoints, Condition, DebugCommand, DebugView, SchedulerProgress,
    Stop,
};
use crate::change_details::{ChangeDetails, Observation};
use crate::changes::{Change, ChangeId, ChangeView, Changes};
use crate::comparison::{self, BranchComparison, ComparedCycles};
use crate::cursor::{Cursor, Place, Position, StepSize};
use crate::history::{BranchId, History, HistoryLimits, StoredOperation};
use crate::live::{LIVE, LiveBranch, LiveCheckpoint, LiveUpdate};
use crate::marks::{MarkGroup, Marks, PlacedMark};
use crate::operation::{Operation, OperationResult};
use crate::pod_step::{self, CannotStep, Readiness};
use crate::position_spec::PositionSpec;
use crate::recorded::scan::{ScanProgress, ScanResult};
use crate::recorded::{Ending, RecordedSession};
use crate::script::{self, Request, UnstoredRequests};
use crate::search::{self, SearchQuery, SeekResult, SeekTo};
use crate::switch::{self, SwitchError, Switched};
use crate::target::Target;
use crate::timeline::{Timeline, TimelineCache};
use crate::tour::Tour;

/// The result of a forward step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepOutcome {
    /// There was nothing to do.
    Idle,
    /// The step completed.
    Moved,
    /// A breakpoint was hit. See [`Debugger::stop`].
    Stopped,
}

/// The state before a forward move, against which breakpoints are evaluated after it.
#[derive(Debug)]
pub struct MoveStart {
    position: usize,
    progress: SchedulerProgress,
}

/// A place on a branch, to which an undo can return.
#[derive(Clone, Copy, Debug)]
pub struct Bookmark(BranchId, Place);

/// Steps, rewinds and branches a sandbox, a recording or the history of a live session.
///
/// Every operation is stored in a history; for a recording, the history also contains the future. Applying an
/// operation at a past position, or on a recorded branch, starts a new branch. The debugger reads no wall clock
/// to decide when to move: its owner sets the pace.
#[derive(Debug)]
pub struct Debugger {
    cursor: Cursor,
    breakpoints: Breakpoints,
    /// The breakpoint hit that ended the last move, if any.
    stop: Option<Stop>,
    /// The position that the last forward move reached. A breakpoint can stop inside a cycle that is already stored,
    /// and this keeps such a stop from being mistaken for a rewind.
    furthest: Option<Position>,
    marks: Marks,
    changes: Changes,
    unstored: UnstoredRequests,
    tour: Tour,
    timeline: TimelineCache,
    last_search: Option<SearchQuery>,
    /// The seek that waits for the background scan, with the branch and position at which it started.
    pending_seek: Option<(SeekTo, (BranchId, usize))>,
    /// Set if the history was loaded from a recording.
    scan: Option<ScanProgress>,
    /// Set if this is the history of a live session.
    live: Option<LiveBranch>,
}

impl Debugger {
    /// Creates a debugger for a sandbox, with an empty history.
    pub fn new(sandbox: Sandbox) -> Self {
        Self::with_history(History::new(sandbox.into(), HistoryLimits::default()))
    }

    /// Opens a recording on its final branch, just after the initial cluster is loaded.
    ///
    /// # Errors
    /// Returns an error if this build cannot create a scheduler from the recording's header.
    pub fn of_recording(
        recorded: &RecordedSession,
        registry: &Registry,
        limits: HistoryLimits,
    ) -> Result<Self, HeaderError> {
        let mut debugger = Self::with_history(recorded.history(registry, limits)?);
        debugger.scan = Some(ScanProgress::new(recorded));
        for placed in &recorded.marks {
            debugger.marks.push(placed.clone());
            if placed.mark.kind == MarkKind::Change
                && let Some(change) = Change::of_mark(placed, debugger.history())
            {
                debugger.changes.push(change, None, &debugger.cursor.history);
            }
        }
        for (index, branch) in recorded.branches.iter().enumerate() {
            if let Some(label) = &branch.label {
                debugger.changes.name_branch(BranchId(index), label.text.clone());
            }
        }

        debugger.cursor.stop_at_divergence();
        Ok(debugger)
    }

    /// Creates the history of a live session, which starts at `start`. `limits` apply to the debugger's own
    /// checkpoints and to forks.
    pub fn of_live(start: &LiveCheckpoint, header: &Header, limits: HistoryLimits) -> Self {
        let (live, history) = LiveBranch::new(start, header, limits);
        Self { live: Some(live), ..Self::with_history(history) }
    }

    fn with_history(history: History<Target>) -> Self {
        let timeline = TimelineCache::new(history.machine());
        Self {
            cursor: Cursor { history, mid_cycle: None },
            breakpoints: Breakpoints::default(),
            stop: None,
            furthest: None,
            marks: Marks::default(),
            changes: Changes::default(),
            unstored: UnstoredRequests::default(),
            tour: Tour::default(),
            timeline,
            last_search: None,
            pending_seek: None,
            scan: None,
            live: None,
        }
    }

    /// Replaces the target and discards the history. Keeps the breakpoints and the job handle.
    pub fn reset(&mut self, sandbox: Sandbox) {
        let job = self.history().job().clone();
        *self = Self { breakpoints: std::mem::take(&mut self.breakpoints), ..Self::new(sandbox) };
        self.set_job(job);
    }

    /// Sets the handle through which long moves report progress and are canceled.
    pub fn set_job(&mut self, job: JobHandle) {
        self.cursor.history.set_job(job);
    }

    /// Returns the target at the current position. In the middle of a stored cycle, this is a copy.
    pub fn target(&self) -> &Target {
        self.cursor.target()
    }

    /// Returns the target mutably, for changes that do not affect the results of operations.
    pub fn target_mut(&mut self) -> &mut Target {
        self.cursor.target_mut()
    }

    /// Returns the history's own sandbox, which writes the recording, or `None` in a replay.
    pub fn sandbox(&self) -> Option<&Sandbox> {
        self.history().machine().sandbox()
    }

    /// Returns the history's own sandbox mutably, to end its recording or drain its change feed.
    pub fn sandbox_mut(&mut self) -> Option<&mut Sandbox> {
        self.cursor.history.machine_mut().sandbox_mut()
    }

    /// Returns the operations and checkpoints of all branches.
    pub const fn history(&self) -> &History<Target> {
        &self.cursor.history
    }

    /// Returns the current position.
    pub fn position(&self) -> Position {
        self.cursor.position()
    }

    /// Returns the current position and phase.
    pub fn place(&self) -> Place {
        self.cursor.place()
    }

    /// Returns the current branch and place.
    pub fn bookmark(&self) -> Bookmark {
        Bookmark(self.history().branch(), self.place())
    }

    fn branch_and_position(&self) -> (BranchId, usize) {
        (self.history().branch(), self.history().position())
    }

    /// Whether the history continues after the current position.
    pub fn is_past(&self) -> bool {
        self.history().is_past()
    }

    /// Whether the user has been further on this branch than the current position.
    pub fn is_rewound(&self) -> bool {
        self.is_past() && self.furthest != Some(self.position())
    }

    /// Whether the current position is inside a cycle that is stored as one operation.
    pub const fn is_mid_cycle(&self) -> bool {
        self.cursor.mid_cycle.is_some()
    }

    /// Whether this is the last position of a recorded branch.
    pub fn is_at_end_of_recording(&self) -> bool {
        self.history().is_recorded() && self.cursor.is_at_end()
    }

    /// Whether an operation would extend the current branch rather than start a new one.
    fn is_at_end_of_sandbox(&self) -> bool {
        !self.history().is_recorded() && self.cursor.is_at_end()
    }

    /// Returns the next stored operation.
    pub fn next_entry(&self) -> Option<&StoredOperation<Target>> {
        self.history().next_entry()
    }

    /// Returns how the recording ends, or `None` if the history was not loaded from one.
    pub fn ending(&self) -> Option<&Ending> {
        self.scan.as_ref().map(|scan| &scan.recorded.ending)
    }

    /// Returns whether the history has only the branches of a recording in which a scheduler of this program ran.
    pub fn is_unforked_replay(&self) -> bool {
        let recorded = self.scan.as_ref().map(|scan| &scan.recorded);
        recorded.is_some_and(|it| !it.header.observed && it.branches.len() == self.history().n_branches())
    }

    /// Returns the recording that is being replayed, with the marks that were added to it. `None` in a fork.
    pub fn annotated_recording(&self) -> Option<RecordedSession> {
        if !self.history().is_recorded() {
            return None;
        }

        let recorded = &self.scan.as_ref()?.recorded;
        let marks = self.marks.all().filter(|placed| placed.branch < recorded.branches.len());
        let final_branch = self.history().branch().0;
        Some(RecordedSession { marks: marks.cloned().collect(), final_branch, ..recorded.clone() })
    }

    /// Returns the divergence from the recording, if the replay diverged at this position.
    pub fn divergence(&self) -> Option<&Arc<Divergence>> {
        self.history().machine().divergence()
    }

    /// Returns the percentage of the recording that has been scanned.
    pub fn percent_scanned(&self) -> u8 {
        self.scan.as_ref().map_or(100, ScanProgress::percent)
    }

    fn scanned_to(&self) -> usize {
        let scanned_to = self.scan.as_ref().and_then(|scan| scan.scanned_to(self.history().branch()));
        scanned_to.unwrap_or(usize::MAX).min(self.history().end())
    }

    /// Merges a result of the background scan into the history.
    pub fn apply_scan_result(&mut self, result: ScanResult) {
        if let Some(scan) = &mut self.scan {
            scan.apply(result, &mut self.cursor);
        }
    }

    /// Returns the timeline of the current branch, updating it incrementally.
    pub fn timeline(&mut self) -> Arc<Timeline> {
        let scanned_to = self.scanned_to();
        self.timeline.update(&self.cursor.history, scanned_to, &self.marks)
    }

    /// Returns the branches, or an empty list if there is only one.
    pub fn branch_views(&self) -> Arc<[BranchView]> {
        let has_branches = self.history().n_branches() > 1;
        if has_branches {
            branches::views(self.history(), &self.changes, self.is_live()).into()
        } else {
            Arc::from([])
        }
    }

    /// Compares two branches. Returns `None` if either does not exist or the job is canceled.
    pub fn compare_branches(&self, branches: [usize; 2]) -> Option<(BranchComparison, ComparedCycles)> {
        comparison::of_branches(self.history(), branches)
    }

    /// Compares the latest experiment with its baseline. A branch without changes is compared with the one that has an
    /// undone change, or else with its parent or the newest branch. Returns `None` if there is no other branch either, or
    /// the job is canceled.
    pub fn compare_with_baseline(&self) -> Option<(BranchComparison, ComparedCycles)> {
        let history = self.history();
        if let Some(experiment) = self.changes.experiment(history) {
            return comparison::of_experiment(history, &experiment, &self.script_from(experiment.start()));
        }

        let current = history.branch();
        let parent = history.parent_of(current).map(|(parent, _)| parent);
        let newest = || history.branches().map(|(id, ..)| id).filter(|id| *id != current).last();
        let other = self.changes.undone_branch(history).or(parent).or_else(newest)?;
        self.compare_branches([current.min(other).0, current.max(other).0])
    }

    /// Like [`Self::step`], for a step that the user requested. A step that finds no pod is remembered, because the
    /// baseline run without the user's changes may have a pod to schedule at that point.
    pub fn step_manually(&mut self, step: StepSize) -> StepOutcome {
        let outcome = self.step(step);
        if outcome == StepOutcome::Idle && self.is_at_end_of_sandbox() && self.n_changes() > 0 {
            let op = if step == StepSize::Cycle { Operation::StepCycle } else { Operation::StepPhase };
            self.push_unstored(Request::Step(op));
        }
        outcome
    }

    /// Like [`Self::advance_to`], for an advance that the user requested. It is remembered, so that the baseline run
    /// without the user's changes also schedules no pod during that time.
    pub fn advance_manually(&mut self, to: Time) -> bool {
        let from = self.history().position();
        let is_stopped = self.advance_to(to, |_| true);
        if self.n_changes() > 0 {
            self.push_manual_advance(from);
        }
        is_stopped
    }

    pub(crate) fn push_unstored(&mut self, request: Request) {
        self.unstored.push(&self.cursor.history, request);
    }

    pub(crate) fn push_manual_advance(&mut self, from: usize) {
        self.unstored.push_advance(&self.cursor.history, from);
    }

    pub(crate) fn script_from(&self, position: usize) -> Vec<Request> {
        script::read(self.history(), &self.changes, &self.unstored, position)
    }

    /// Takes a step, and stops inside it if a breakpoint is hit.
    pub fn step(&mut self, step: StepSize) -> StepOutcome {
        let start = self.begin_move();
        let was_rewound = self.is_rewound();
        if !self.cursor.step(step) {
            return StepOutcome::Idle;
        }

        if !was_rewound {
            self.furthest = Some(self.position());
        }
        if self.check_breakpoints(start) { StepOutcome::Stopped } else { StepOutcome::Moved }
    }

    /// Takes a step in the cycle of one pod. If the pod is in a queue, finishes the current cycle and pops the pod
    /// first, which counts as a phase. That forks a replay, and starts a branch at a past position.
    ///
    /// # Errors
    /// Returns an error if the scheduler cannot attempt the pod.
    pub fn step_pod(&mut self, pod: &NamespacedName, step: StepSize) -> Result<StepOutcome, CannotStep> {
        // A fork completes the pending bindings, so it may have bound a pod that is in flight in the replay.
        let fork = self.target().sandbox().is_none().then(|| self.target().to_sandbox_without_controllers());
        let scheduler = fork.as_ref().map_or_else(|| self.target().scheduler(), Sandbox::scheduler);
        if pod_step::readiness(scheduler, pod)? == Readiness::Queued && scheduler.is_in_cycle() {
            self.apply(Operation::StepCycle);
        } else if fork.is_some() {
            self.fork();
        }

        if pod_step::readiness(self.target().scheduler(), pod)? == Readiness::Queued {
            if self.target().scheduler().is_in_cycle() {
                return Err(CannotStep::Blocked);
            }
            if self.apply_checked(Operation::Pop(pod.clone())) {
                return Ok(StepOutcome::Stopped);
            }
            if step != StepSize::Cycle || !self.target().scheduler().is_in_cycle() {
                return Ok(StepOutcome::Moved);
            }
        }

        Ok(self.step(step))
    }

    /// Starts a new cycle for a bound pod on a new branch, which forks at the time `at` or else at the current
    /// position. Runs only the Pop phase.
    ///
    /// # Errors
    /// Returns an error if the scheduler cannot attempt the pod. The position is unchanged in that case.
    pub fn reevaluate(&mut self, reevaluation: Reevaluation, at: Option<Time>) -> Result<(), CannotStep> {
        pod_step::validate(self.target().to_sandbox_without_controllers(), &reevaluation)?;
        if at.is_some_and(|at| !self.go_to_position(self.cursor.position_at(at))) {
            return Err(CannotStep::NotRetained(reevaluation.pod().key()));
        }

        self.stop = None;
        self.begin_branch();
        self.fork();
        if self.target().scheduler().is_in_cycle() {
            self.apply(Operation::StepCycle);
        }
        self.apply(Operation::Reevaluate(Arc::new(reevaluation)));
        Ok(())
    }

    /// Takes a step, ignoring breakpoints. Returns false if there is nothing to do.
    pub fn step_unchecked(&mut self, step: StepSize) -> bool {
        self.cursor.step(step)
    }

    /// Applies an operation, ignoring breakpoints. Starts a new branch if it differs from the next stored one.
    pub fn apply(&mut self, op: Operation) -> OperationResult {
        match self.prepare_for(&op) {
            Some(result) => result,
            None => self.cursor.history.apply(op),
        }
    }

    /// Like [`Self::apply`], and also returns what an edit or a request has changed.
    fn apply_observed(&mut self, op: &Operation) -> (OperationResult, ChangeDetails) {
        if !matches!(op, Operation::Edit(_) | Operation::Request(_)) {
            return (self.apply(op.clone()), ChangeDetails::default());
        }

        self.prepare_for(op);
        let observation = self.sandbox().map(|sandbox| Observation::begin(op, sandbox));
        let result = self.cursor.history.apply(op.clone());
        let details = observation.zip(self.sandbox()).map(|(it, sandbox)| it.finish(op, sandbox));
        (result, details.unwrap_or_default())
    }

    /// Makes the history's own target a sandbox at the current place. Returns a result if `op` was only that.
    fn prepare_for(&mut self, op: &Operation) -> Option<OperationResult> {
        let Place { position, phases } = self.place();
        let marks_by_phase: Vec<Vec<PlacedMark>> =
            (1..=phases).map(|phases| self.marks.at(Place { position, phases }, self.history())).collect();

        // A fork is a replay too, where it has been rewound to before its start.
        if self.sandbox().is_none() {
            let result = self.cursor.fork_recording();
            if matches!(op, Operation::Fork(_)) && !self.is_mid_cycle() {
                return Some(result);
            }
        }

        // The new branch repeats the phases that were stepped on a copy, so it gets their marks too.
        for (phase, marks) in self.cursor.take_stepped_phases().into_iter().zip(marks_by_phase) {
            self.cursor.history.apply(phase);
            for PlacedMark { mark, .. } in marks {
                self.mark(mark.kind, &mark.text, mark.view);
            }
        }
        None
    }

    /// Applies a user's edit or a client's request. If it succeeds, it is a change, which can be undone.
    pub fn change(&mut self, op: &Operation) -> OperationResult {
        self.change_from(self.bookmark(), op)
    }

    /// Like [`Self::change`], for a command that has moved away from `origin` first. An undo returns there.
    pub fn change_from(&mut self, Bookmark(branch, place): Bookmark, op: &Operation) -> OperationResult {
        let origin = (branch, place);
        let is_inserted = origin != (self.cursor.history.branch(), self.cursor.place());
        if self.next_entry().is_some_and(|entry| entry.op == *op) {
            self.cursor.history.begin_branch();
        }

        let (result, details) = self.apply_observed(op);
        let description = match (op, &result) {
            (Operation::Edit(edit), OperationResult::Edited(Ok(outcome))) => edit.recorded_text(outcome),
            (Operation::Request(request), OperationResult::Responded(Ok(_))) => request.text(),
            _ => return result,
        };

        let history = &self.cursor.history;
        let end = history.position();
        let id = ChangeId { branch: history.branch(), position: end - 1 };
        let baseline = match history.parent_of(id.branch) {
            _ if origin.0 != id.branch => Some(origin),
            Some((parent, fork)) if fork == id.position && fork == history.end_of(parent) => {
                Some((parent, origin.1))
            }
            _ => None,
        };

        let change =
            Change { id, end, description: description.into(), details: Arc::new(details), is_inserted };
        self.changes.push(change, baseline, history);
        result
    }

    /// Applies a further edit or request of the latest change, whose diff and commands then include it.
    pub fn continue_change(&mut self, op: &Operation) -> OperationResult {
        let (result, later) = self.apply_observed(op);
        if let Some(details) = self.latest_change_mut() {
            details.append(later);
        }
        result
    }

    /// Returns the details of the latest change in effect.
    pub fn latest_change(&self) -> Option<&ChangeDetails> {
        self.changes_in_effect().next().map(|change| &*change.details)
    }

    /// Like [`Self::latest_change`], to add a verdict.
    pub fn latest_change_mut(&mut self) -> Option<&mut ChangeDetails> {
        self.changes.latest_mut(&self.cursor.history).map(|change| Arc::make_mut(&mut change.details))
    }

    /// Returns the changes of the current branch in order, including those that are switched off or now fail.
    pub fn change_views(&self) -> Arc<[ChangeView]> {
        script::list(self.history(), &self.changes, &self.unstored).into()
    }

    /// Switches the change with a number of [`Self::change_views`] off or on, and repeats on a new branch all that the
    /// user has requested since. Ignores breakpoints.
    ///
    /// # Errors
    /// Returns an error if the change cannot be switched, or the job is canceled. The position is unchanged in that case.
    pub fn switch_change(&mut self, number: usize, is_on: bool) -> Result<Switched, SwitchError> {
        let n_made = self.changes.n_made;
        let result = switch::run(self, number, is_on);
        // The repeated changes are not new ones.
        self.changes.n_made = n_made + usize::from(result.is_ok());
        result
    }

    /// Starts a branch on which a script is played from a position. Returns `None` if the job is canceled.
    pub(crate) fn begin_played_branch(&mut self, position: usize, name: Str) -> Option<()> {
        let branch = self.begin_named_branch(self.history().branch(), position, name)?;
        self.stop = None;
        self.unstored.begin_playing(branch);
        Some(())
    }

    pub(crate) fn return_to_bookmark(&mut self, Bookmark(branch, place): Bookmark) {
        self.return_to(branch, place);
    }

    /// Makes the operations since the latest change part of it, so that they are undone together. `description` replaces
    /// that of its first operation.
    pub fn extend_change(&mut self, description: Option<Str>) {
        self.changes.extend_last(&self.cursor.history, description);
    }

    fn changes_in_effect(&self) -> impl Iterator<Item = &Change> {
        self.changes.before(self.history(), self.history().branch(), self.history().position())
    }

    /// Returns the descriptions of the changes between `from` and the current position, in order. It omits a recorded
    /// change whose mark is at the current position.
    pub fn changes_since(&self, from: usize) -> Vec<Str> {
        let has_mark_here = |change: &Change| {
            self.history().is_recorded_branch(change.id.branch)
                && self.place() <= Place { position: change.end, phases: 0 }
        };

        let passed = self.changes_in_effect().take_while(|change| change.id.position >= from);
        let mut descriptions: Vec<Str> =
            passed.filter(|change| !has_mark_here(change)).map(|change| change.description.clone()).collect();
        descriptions.reverse();
        descriptions
    }

    /// Whether the current position is the end of a sandbox branch and no step of this size follows the last change. A
    /// step back then undoes the change.
    pub fn is_just_after_change(&self, step: StepSize) -> bool {
        let history = self.history();
        let Some(change) = self.changes_in_effect().next() else { return false };
        if !self.is_at_end_of_sandbox() || history.is_recorded_branch(change.id.branch) {
            return false;
        }

        let is_passed =
            |op: &Operation| op.is_step() || (step != StepSize::Cycle && *op == Operation::NextTimeout);
        history.find_forward(change.end, |entry| is_passed(&entry.op)).is_none()
    }

    /// Returns the number of changes that have been made, on all branches.
    pub const fn n_changes(&self) -> usize {
        self.changes.n_made
    }

    /// Whether a change is in effect at the current position.
    pub fn can_undo(&self) -> bool {
        self.changes_in_effect().next().is_some()
    }

    /// Whether a change was undone, and no other has been made since.
    pub fn can_redo(&self) -> bool {
        self.changes.can_redo(self.history())
    }

    /// Moves to just before the latest change in effect, on a branch that continues without it. Returns its
    /// description, or `None` if there is none or the job is canceled.
    pub fn undo(&mut self) -> Option<Str> {
        let Change { id, description, .. } = self.changes_in_effect().next()?.clone();
        self.stop = None;
        self.changes.undo(id, &mut self.cursor).then_some(description)
    }

    /// Returns to where the latest undo was made. Returns the description of its change, or `None` if there is none or
    /// the job is canceled.
    pub fn redo(&mut self) -> Option<Str> {
        let description = self.changes.redo(&mut self.cursor)?;
        self.stop = None;
        Some(description)
    }

    /// Applies an operation. Returns whether a breakpoint was hit.
    pub fn apply_checked(&mut self, op: Operation) -> bool {
        let start = self.begin_move();
        self.apply(op);
        self.check_breakpoints(start)
    }

    /// Advances time to `to`, one timer at a time. Returns early if the job is canceled, if `should_continue`
    /// returns false after a timer, or, with `true`, if a breakpoint is hit.
    pub fn advance_to(&mut self, to: Time, mut should_continue: impl FnMut(&Target) -> bool) -> bool {
        let millis = |duration: Duration| usize::try_from(duration.as_millis()).unwrap_or(usize::MAX);
        let from = self.target().now();
        while self.target().next_timeout().is_some_and(|at| at <= to) {
            let done = millis(self.target().now() - from);
            let total = millis(to.saturating_since(from));
            if self.history().job().report(done, total).is_err() {
                return false;
            }
            let is_stopped = self.apply_checked(Operation::NextTimeout);
            if is_stopped || !should_continue(self.target()) {
                return is_stopped;
            }
        }
        to > self.target().now() && self.apply_checked(Operation::TimeTo(to))
    }

    /// Tries an edit on a copy if it would start a branch, because a failed edit must not create one.
    ///
    /// # Errors
    /// Returns the edit's error.
    pub fn validate_edit(&self, edit: &Edit) -> Result<(), EditError> {
        if self.is_at_end_of_sandbox() {
            return Ok(());
        }
        self.target().clone().fork().edit(edit).map(drop)
    }

    /// Makes the next operation the first of a branch.
    pub fn begin_branch(&mut self) {
        let (branch, position) = self.branch_and_position();
        let is_unused = self.history().parent_of(branch).is_some_and(|(_, fork)| fork == position);
        if self.is_at_end_of_sandbox() && !is_unused {
            self.cursor.history.begin_branch();
        }
    }

    /// Starts a sandbox on a new branch at a position of another. Returns `None` if the job is canceled.
    pub(crate) fn begin_named_branch(
        &mut self,
        from: BranchId,
        position: usize,
        name: Str,
    ) -> Option<BranchId> {
        if !self.cursor.seek_in(from, position) {
            return None;
        }

        self.cursor.begin_sandbox_branch();
        self.changes.name_branch(self.history().branch(), name);
        Some(self.history().branch())
    }

    /// Forks the current position into a sandbox on a new branch.
    pub fn fork(&mut self) {
        self.apply(Operation::Fork(None));
    }

    /// Rewinds by one phase. Returns false at the start of the history.
    pub fn back_phase(&mut self) -> bool {
        self.stop = None;
        self.cursor.back_phase()
    }

    /// Rewinds to before the current or most recent cycle. Returns false at the start of the history.
    pub fn back_cycle(&mut self) -> bool {
        self.stop = None;
        self.cursor.back_cycle()
    }

    /// Rewinds to before an earlier cycle. Returns false if it is not in the history.
    pub fn back_to_cycle(&mut self, number: u64) -> bool {
        self.stop = None;
        self.cursor.back_to_cycle(number) && self.target().scheduler().counts().cycles + 1 == number
    }

    /// Rewinds to just after the last change of an object, or to the change before that if already there.
    /// Returns the operation that made the change, or `None` if there is none.
    pub fn back_to_change(&mut self, kind: Kind, key: &NamespacedName) -> Option<Operation> {
        self.stop = None;
        self.cursor.back_to_change(kind, key)
    }

    /// Rewinds to the most recent earlier position at which `condition` held. Returns `None` and does not
    /// move if there is none.
    pub fn back_to_condition(&mut self, condition: &Condition) -> Option<&Stop> {
        let hit = self.cursor.back_to_condition(condition)?;
        // A marker at this position would repeat the stop.
        self.tour.arrive(&self.cursor);
        Some(self.stop.insert(Stop { number: None, condition: condition.text().to_owned(), hit }))
    }

    /// Seeks to a position on the current branch. Returns false if it is unavailable or the job is canceled.
    pub fn go_to_position(&mut self, position: usize) -> bool {
        self.cursor.go_to_position(position)
    }

    /// Seeks to a place on a branch. Returns false if it is unavailable or the job is canceled.
    pub(crate) fn go_to_place(&mut self, branch: BranchId, place: Place) -> bool {
        self.stop = None;
        self.cursor.go_to_place(branch, place)
    }

    /// Like [`Self::go_to_place`], but cannot be canceled.
    pub(crate) fn return_to(&mut self, branch: BranchId, place: Place) {
        let job = self.history().job().clone();
        self.set_job(JobHandle::default());
        self.go_to_place(branch, place);
        self.set_job(job);
    }

    /// Seeks to the start of a branch, just after the initial cluster is loaded. Returns false if it does not exist.
    pub fn go_to_start_of(&mut self, branch: usize) -> bool {
        let is_on_branch = branch == self.history().branch().0 || self.cursor.seek_in(BranchId(branch), 0);
        is_on_branch && self.search(&SeekTo::At(PositionSpec::Start)) != SeekResult::NotFound
    }

    /// Seeks to the end of the current branch. Returns false if already there.
    pub fn go_to_end(&mut self) -> bool {
        let is_elsewhere = !self.cursor.is_at_end();
        self.go_to_position(self.history().end());
        is_elsewhere
    }

    /// Seeks to just before the first operation that ends after `at`, or to the end of the branch.
    pub fn go_to_time(&mut self, at: Time) {
        self.cursor.go_to_time(at);
    }

    /// Returns the times after the first and the last operation of the current branch.
    pub fn time_span(&self) -> (Time, Time) {
        self.cursor.time_span()
    }

    /// Seeks to the end of a branch. Returns false if the branch does not exist or the job is canceled.
    pub fn go_to_branch(&mut self, branch: usize) -> bool {
        self.cursor.seek_in(BranchId(branch), self.history().end_of(BranchId(branch)))
    }

    /// Seeks to a destination. Does not move if it is not found.
    pub fn seek(&mut self, to: &SeekTo) -> SeekResult {
        self.pending_seek = None;

        let Self { cursor, marks, tour, .. } = self;
        let group = match to {
            SeekTo::Next(SearchQuery::Mark) => tour.next(cursor, marks),
            SeekTo::Previous(SearchQuery::Mark) => tour.previous(cursor, marks),
            SeekTo::At(PositionSpec::Marker(name)) => tour.go_to_marker(cursor, marks, name),
            _ => return self.search(to),
        };
        group.map_or(SeekResult::NotFound, SeekResult::AtMarks)
    }

    fn search(&mut self, to: &SeekTo) -> SeekResult {
        if let SeekTo::Next(query) | SeekTo::Previous(query) = to {
            self.last_search = Some(query.clone());
        }

        let scanned_to = self.scanned_to();
        let found = search::find(&mut self.cursor, &self.marks, scanned_to, to);

        let must_wait = match to {
            SeekTo::Next(_) => {
                found.is_none() && scanned_to.max(self.history().position()) < self.history().end()
            }
            SeekTo::Previous(_) => {
                scanned_to < self.history().position() && search::has_passed_unscanned(&self.cursor, found)
            }
            _ => false,
        };

        if !must_wait {
            return match found {
                Some(position) => search::go_to(&mut self.cursor, position),
                None => SeekResult::NotFound,
            };
        }

        self.pending_seek = Some((to.clone(), self.branch_and_position()));
        SeekResult::Pending(self.percent_scanned())
    }

    /// Returns the most recent search, other than for marks.
    pub const fn last_search(&self) -> Option<&SearchQuery> {
        self.last_search.as_ref()
    }

    /// Returns whether a seek waits for the background scan.
    pub const fn has_pending_seek(&self) -> bool {
        self.pending_seek.is_some()
    }

    /// Takes the seek that last returned [`SeekResult::Pending`], unless the position has changed since.
    pub fn take_pending_seek(&mut self) -> Option<SeekTo> {
        let (to, start) = self.pending_seek.take()?;
        (start == self.branch_and_position()).then_some(to)
    }

    /// Adds a marker or note at the current position and to the recording, unless it is already there. The
    /// position's marks count as reported.
    pub fn mark(&mut self, kind: MarkKind, text: &str, view: Option<Box<SavedView>>) {
        let Place { position, phases } = self.place();
        let mark = Mark { phases, view, ..Mark::new(self.target().now(), kind, text) };

        if !self.marks_here().iter().any(|placed| placed.mark == mark) {
            if let Some(sandbox) = self.sandbox_mut() {
                sandbox.log_mark(mark.clone());
            }
            self.marks.push(PlacedMark { branch: self.history().branch().0, position, mark, is_gap: false });
        }
        self.tour.show(&self.cursor, &self.marks, |groups| groups.len().checked_sub(1));
    }

    /// Returns the marks on the current branch, in order.
    pub fn marks(&self) -> impl Iterator<Item = &PlacedMark> {
        self.marks.on_branch(self.history())
    }

    /// Returns the marks of all branches, by place.
    pub(crate) fn all_marks(&self) -> impl Iterator<Item = &PlacedMark> {
        self.marks.all()
    }

    /// Returns whether the recording that is being replayed has a mark.
    pub(crate) fn is_from_file(&self, placed: &PlacedMark) -> bool {
        self.scan.as_ref().is_some_and(|scan| scan.recorded.marks.contains(placed))
    }

    /// Returns the marks at the current position and phase.
    pub fn marks_here(&self) -> Vec<PlacedMark> {
        self.marks.at(self.place(), self.history())
    }

    /// Returns the marks at the current position, or `None` if they were already reported during this visit.
    pub fn take_unreported_marks(&mut self) -> Option<Vec<PlacedMark>> {
        self.tour.arrive(&self.cursor).then(|| self.marks_here())
    }

    /// Returns the marks with which a console opens: those of the last seek, or else the first at the current position.
    pub fn opening_marks(&mut self) -> Option<MarkGroup> {
        self.tour.current(&self.cursor, &self.marks)
    }

    /// Returns the breakpoints and watches.
    pub const fn breakpoints(&self) -> &Breakpoints {
        &self.breakpoints
    }

    /// Returns the breakpoints and watches mutably.
    pub const fn breakpoints_mut(&mut self) -> &mut Breakpoints {
        &mut self.breakpoints
    }

    /// Sets, toggles or deletes breakpoints and watches.
    ///
    /// # Errors
    /// Returns an error if the command's number does not exist.
    pub fn change_breakpoints(&mut self, command: DebugCommand) -> Result<BreakpointChange, BreakpointError> {
        self.breakpoints.change(command, self.cursor.target().scheduler())
    }

    /// Re-evaluates the watches.
    pub fn update_watches(&mut self) {
        self.breakpoints.update_watches(self.cursor.target().scheduler());
    }

    /// Returns the breakpoints, the watches and the stop for display.
    pub fn debug_view(&self) -> Arc<DebugView> {
        self.breakpoints.view(self.stop.as_ref())
    }

    /// Returns the breakpoint hit that ended the last move, if any.
    pub const fn stop(&self) -> Option<&Stop> {
        self.stop.as_ref()
    }

    /// Clears the breakpoint hit.
    pub fn clear_stop(&mut self) {
        self.stop = None;
    }

    /// Clears the breakpoint hit and captures the state for [`Self::check_breakpoints`]. Returns `None` if there
    /// are no breakpoints to evaluate.
    pub fn begin_move(&mut self) -> Option<MoveStart> {
        self.stop = None;
        let position = self.history().position();
        (!self.breakpoints.is_idle())
            .then(|| MoveStart { position, progress: SchedulerProgress::of(self.target().scheduler()) })
    }

    /// Evaluates the breakpoints over the move since `start`. On a hit, moves back to its phase, adds a marker
    /// there and returns true.
    pub fn check_breakpoints(&mut self, start: Option<MoveStart>) -> bool {
        let Some(MoveStart { position, progress }) = start else { return false };
        let is_mid_cycle = self.is_mid_cycle();
        let was_rewound = self.is_rewound();

        let Self { cursor, breakpoints, .. } = self;
        let mut stop = None;
        if progress.needs_phases(cursor.target().scheduler()) && !is_mid_cycle {
            // A cycle's trace is only available while that cycle runs.
            cursor.reexecute_until(position, |before, scheduler, events| {
                let matches = breakpoints.matches(before, scheduler, events);
                stop = matches.iter().find_map(|found| breakpoints.count(found));
                stop.is_some()
            });
        } else {
            let matches =
                breakpoints.matches(&progress, cursor.target().scheduler(), cursor.target().last_events());
            if let Some((found, hit)) =
                matches.iter().find_map(|found| Some((found, breakpoints.count(found)?)))
            {
                stop = Some(hit);
                if !is_mid_cycle {
                    cursor.back_to_match(position, found);
                }
            }
        }

        let Some(stop) = stop else { return false };
        if !was_rewound {
            self.furthest = Some(self.position());
        }
        self.mark(MarkKind::Marker, &stop.to_string(), None);
        self.stop = Some(stop);
        true
    }

    /// Whether this history belongs to a live session, on any branch.
    pub const fn is_live(&self) -> bool {
        self.live.is_some()
    }

    /// Whether the current branch is the live branch rather than a fork.
    pub fn is_on_live_branch(&self) -> bool {
        self.is_live() && self.history().branch() == LIVE
    }

    /// Whether the current position is the end of the live branch.
    pub fn is_at_live(&self) -> bool {
        self.is_live() && self.is_at_end_of_recording()
    }

    /// Seeks to the end of the live branch.
    pub fn go_to_live(&mut self) {
        self.cursor.mid_cycle = None;
        self.go_to_branch(LIVE.0);
    }

    /// Extends the live branch without changing the current position. Returns true if that position was
    /// discarded to make room, in which case it moves to the oldest retained one.
    pub fn update_live(&mut self, update: LiveUpdate<'_>) -> bool {
        self.live.as_mut().is_some_and(|live| live.update(update, &mut self.cursor, &mut self.marks))
    }
}
