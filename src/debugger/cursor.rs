//! Steps through a history by phase, scheduling cycle, time or object update.
//!
//! At a past position, stepping follows the history. A cycle that ran as a single operation can still be
//! stepped phase by phase: the phases run on a copy and the history is unchanged.

use schedscope_api::watch::WatchEvent;
use schedscope_api::{Kind, NamespacedName, Time};
use schedscope_recording::input_group::InputGroupKind;
use schedscope_recording::recorder::{InputLog, SharedInputLog};
use schedscope_sandbox::Sandbox;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::pod_group_trace::GroupStep;

use crate::breakpoints::matching::{Match, SchedulerProgress, find_matches};
use crate::breakpoints::{Condition, Hit};
use crate::history::{BranchId, History};
use crate::operation::{Operation, OperationResult};
use crate::phases::{group_stepping_copy, is_cycle_over, last_match, step_until, stepping_copy};
use crate::target::Target;

/// A position in a history and its branches.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct Position {
    /// Number of retained operations before this position.
    pub index: usize,
    /// Number of retained operations on this branch.
    pub end: usize,
    /// Number of phases stepped into a cycle that is stored as one operation.
    pub phases_inside: usize,
    /// Index of the branch, starting at 0.
    pub branch: usize,
    /// Number of branches.
    pub n_branches: usize,
    /// Whether this branch is a recording.
    pub is_recorded: bool,
}

impl Position {
    /// Whether the history continues after this position.
    pub const fn is_past(&self) -> bool {
        self.index < self.end
    }
}

/// A position on one branch, down to the phase. Places compare in the order in which they are reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// Number of operations before the place, including those that are no longer retained.
    pub position: usize,
    /// Number of phases stepped into the next operation.
    pub phases: usize,
}

impl Place {
    /// Returns the number of operations that have at least started.
    pub fn n_started(self) -> usize {
        self.position + usize::from(self.phases > 0)
    }
}

/// The size of a forward step. At a past position, a step follows the history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepSize {
    /// One phase.
    Phase,
    /// Until a pod group has been tried in a placement or has reached the next step of its cycle. One phase
    /// outside a pod group cycle.
    Placement,
    /// The rest of the current scheduling cycle, or a whole one.
    Cycle,
    /// The next stored operation, if there is one.
    Operation,
}

/// A copy that has stepped into a cycle. The history position is before that cycle.
#[derive(Debug)]
pub(crate) struct MidCycle {
    target: Target,
    /// Number of phases completed.
    n_phases: usize,
}

/// A history with a position that may be inside an operation.
#[derive(Debug)]
pub(crate) struct Cursor {
    pub history: History<Target>,
    pub mid_cycle: Option<MidCycle>,
}

impl Cursor {
    pub fn target(&self) -> &Target {
        self.mid_cycle.as_ref().map_or_else(|| self.history.machine(), |mid_cycle| &mid_cycle.target)
    }

    pub fn target_mut(&mut self) -> &mut Target {
        match &mut self.mid_cycle {
            Some(mid_cycle) => &mut mid_cycle.target,
            None => self.history.machine_mut(),
        }
    }

    pub fn position(&self) -> Position {
        let start = self.history.start();
        Position {
            index: self.history.position() - start,
            end: self.history.end() - start,
            phases_inside: self.mid_cycle.as_ref().map_or(0, |mid_cycle| mid_cycle.n_phases),
            branch: self.history.branch().0,
            n_branches: self.history.n_branches(),
            is_recorded: self.history.is_recorded(),
        }
    }

    pub fn place(&self) -> Place {
        Place { position: self.history.position(), phases: self.position().phases_inside }
    }

    /// Whether this is the last position of the current branch.
    pub fn is_at_end(&self) -> bool {
        self.mid_cycle.is_none() && !self.history.is_past()
    }

    /// Returns the position before which a backward search starts. It skips the operation that ends at the
    /// current position, so that repeating the search finds an earlier match.
    pub(crate) fn search_back_from(&self) -> usize {
        self.history.position().saturating_sub(usize::from(self.mid_cycle.is_none()))
    }

    /// Discards the copy that has stepped into a cycle, and returns the operations that repeat its phases.
    pub fn take_stepped_phases(&mut self) -> Vec<Operation> {
        let Some(MidCycle { target, n_phases }) = self.mid_cycle.take() else { return Vec::new() };

        // A fork has discarded the predictions, so another pod may be first in its queue.
        let scheduler = target.scheduler();
        let pop = match scheduler.newest_trace() {
            Some(predicted) if scheduler.observed_periods().is_observing() => {
                Some(Operation::Pop(predicted.pod_key()))
            }
            _ => None,
        };
        pop.into_iter().chain(std::iter::repeat(Operation::StepPhase)).take(n_phases).collect()
    }

    /// Leaves a recorded branch for a new one, which is a sandbox with an input log of its own.
    pub fn fork_recording(&mut self) -> OperationResult {
        self.history.apply(Operation::Fork(Some(SharedInputLog::new(InputLog::default()))))
    }

    /// Starts a new branch at the current position, which is a sandbox.
    pub fn begin_sandbox_branch(&mut self) {
        if !self.history.is_recorded() {
            self.history.begin_branch();
        }
        if self.history.machine().sandbox().is_none() {
            self.fork_recording();
        }
    }

    /// Truncates the branch at a divergence, because the rest of the recording is meaningless.
    pub(crate) fn stop_at_divergence(&mut self) {
        if self.mid_cycle.is_some() || (self.history.is_recorded() && self.is_at_end()) {
            return;
        }
        let Some(number) = self.history.machine().divergence().map(|divergence| divergence.input()) else {
            return;
        };
        let diverged = self.history.find_back(self.history.position(), |entry| {
            entry.op.input_group().is_some_and(|group| group.number <= number)
        });
        if let Some(at) = diverged {
            self.history.truncate(self.history.branch(), at + 1);
            self.history.seek_uncancelable(at + 1);
        }
    }

    /// Seeks to a position on a branch. Returns false if it is unavailable or the job is canceled.
    pub(crate) fn seek_in(&mut self, branch: BranchId, position: usize) -> bool {
        let has_moved = self.history.seek_in(branch, position);
        if has_moved {
            self.mid_cycle = None;
        }
        has_moved
    }

    pub fn go_to_position(&mut self, position: usize) -> bool {
        let has_moved = self.seek_in(self.history.branch(), position.min(self.history.end()));
        if has_moved {
            self.stop_at_divergence();
        }
        has_moved
    }

    /// Seeks to a place on a branch, or to the end of its cycle if that has fewer phases.
    pub(crate) fn go_to_place(&mut self, branch: BranchId, place: Place) -> bool {
        if !self.seek_in(branch, place.position) {
            return false;
        }
        self.stop_at_divergence();

        while self.place() < place && self.history.is_past() && self.history.job().check().is_ok() {
            self.step_phase();
        }
        true
    }

    pub fn go_to_time(&mut self, at: Time) {
        self.go_to_position(self.position_at(at));
    }

    /// Returns the position before the first operation that ends after `at`, or the end of the branch.
    pub(crate) fn position_at(&self, at: Time) -> usize {
        let after = self.history.find_forward(self.history.start(), |entry| entry.summary.at > at);
        after.map_or(self.history.end(), |position| position - 1)
    }

    /// Returns the times after the first and the last operation of the current branch.
    pub(crate) fn time_span(&self) -> (Time, Time) {
        let history = &self.history;
        let time = |position| history.entry(position).map_or(self.target().now(), |entry| entry.summary.at);
        (time(history.start()), time(history.end().saturating_sub(1)))
    }

    /// Returns the position at which the cycle with this number is over. Stays in place if there is no such cycle.
    pub(crate) fn position_after_cycle(&mut self, number: u64) -> Option<usize> {
        let origin = self.history.position();
        let found = self.bisect_cycles(number);
        if found.is_none() && self.history.position() != origin {
            self.history.seek_uncancelable(origin.min(self.history.end()));
        }
        found
    }

    fn bisect_cycles(&mut self, number: u64) -> Option<usize> {
        let mut before = self.history.start();
        let mut after = self.history.end();
        while before + 1 < after {
            let middle = before.midpoint(after);
            if self.cycles_at(middle)? < number {
                before = middle;
            } else {
                after = middle;
            }
        }

        // The history of a live session may start after the cycle.
        if self.cycles_at(after)? < number || self.cycles_at(before)? > number {
            return None;
        }

        let mut has_moved = self.go_to_position(after);
        while has_moved && self.target().scheduler().is_in_cycle() {
            has_moved = self.step_operation();
        }
        Some(self.history.position())
    }

    /// Returns the number of cycles that have started before a position. Seeks there unless a summary has it.
    fn cycles_at(&mut self, position: usize) -> Option<u64> {
        let previous = position.checked_sub(1).and_then(|at| self.history.entry(at));
        if let Some(entry) = previous.filter(|entry| entry.summary.is_executed) {
            return Some(entry.summary.cycles);
        }
        self.go_to_position(position).then(|| self.target().scheduler().counts().cycles)
    }

    /// Takes a step. Returns false if there is nothing to do.
    pub fn step(&mut self, step: StepSize) -> bool {
        match step {
            StepSize::Phase => self.step_phase(),
            StepSize::Placement => self.step_placement(),
            StepSize::Cycle => self.step_cycle(),
            StepSize::Operation => self.step_operation(),
        }
    }

    fn step_operation(&mut self) -> bool {
        self.mid_cycle = None;
        let has_moved = self.history.is_past() && self.history.seek(self.history.position() + 1);
        self.stop_at_divergence();
        has_moved
    }

    /// Runs a step at the end of the history. A step with nothing to do is not stored.
    fn step_at_end(&mut self, op: Operation) -> bool {
        self.target().sandbox().is_some_and(Sandbox::can_step)
            && self.history.apply(op) == OperationResult::Moved(true)
    }

    fn step_phase(&mut self) -> bool {
        if let Some(MidCycle { target, n_phases }) = &mut self.mid_cycle {
            *n_phases += 1;
            if !target.fork().step_phase() || is_cycle_over(target.scheduler()) {
                self.step_operation();
            }
            return true;
        }

        if !self.history.is_past() {
            return self.step_at_end(Operation::StepPhase);
        }

        while let Some(op) = self.history.next_entry().map(|entry| &entry.op) {
            if !op.is_clock_only() {
                return (op.is_cycle() && self.step_into_cycle(1)) || self.step_operation();
            }
            if !self.step_operation() {
                break;
            }
        }
        true
    }

    fn step_placement(&mut self) -> bool {
        let mut has_moved = false;
        while self.step_phase() {
            has_moved = true;
            let scheduler = self.target().scheduler();
            let is_in_member = scheduler.next_cycle_phase().is_some() && scheduler.is_in_group_cycle();
            let next = scheduler.next_group_step();
            if !is_in_member && !matches!(next, Some(GroupStep::Members | GroupStep::EndPlacement)) {
                break;
            }
        }
        has_moved
    }

    fn step_cycle(&mut self) -> bool {
        if self.mid_cycle.is_some() {
            return self.step_operation();
        }
        if !self.history.is_past() {
            return self.step_at_end(Operation::StepCycle);
        }

        // The result of a recorded step is only certain after executing it.
        while let Some(is_step) = self.history.next_entry().map(|entry| entry.op.is_step()) {
            if !self.step_operation() || (is_step && !self.target().scheduler().is_in_cycle()) {
                return true;
            }
        }

        // The history has ended before or within the cycle.
        self.step_at_end(Operation::StepCycle);
        true
    }

    pub fn back_phase(&mut self) -> bool {
        let n_phases = match self.mid_cycle.take() {
            Some(mid_cycle) => mid_cycle.n_phases,
            None => {
                let last = self.history.find_back(self.history.position(), |entry| !entry.op.is_clock_only());
                let to = match last {
                    Some(to) if to >= self.loaded_position() => to,
                    _ => return self.back_to_start(),
                };
                let copy = self.history.seek(to).then(|| self.copy_for_next_cycle()).flatten();
                copy.map_or(0, |mut copy| step_until(&mut copy, |_, _| false).0)
            }
        };
        if n_phases > 1 {
            self.step_into_cycle(n_phases - 1);
        }
        true
    }

    pub fn back_cycle(&mut self) -> bool {
        // The operation that was stepped into can be the rest of a cycle that began with single phases.
        if self.mid_cycle.take().is_some() && is_cycle_over(self.target().scheduler()) {
            return true;
        }

        let cycles = self.target().scheduler().counts().cycles;
        if cycles == 0 {
            return self.back_to_start();
        }
        self.back_to_cycle(cycles)
    }

    /// Rewinds to before the cycle with this number.
    pub fn back_to_cycle(&mut self, number: u64) -> bool {
        self.mid_cycle = None;

        let mut before = self.history.position();
        let before = loop {
            let found = self.history.find_back(before, |entry| entry.summary.cycles < number);
            let is_skipped =
                |at: &usize| self.history.entry(*at).is_some_and(|entry| !entry.summary.is_executed);
            // A seek that starts from a snapshot skips the operations before it, and executing them summarizes them.
            let Some(skipped) = found.filter(is_skipped) else { break found };
            if !self.history.seek(skipped) || !self.history.seek(skipped + 1) {
                return false;
            }
            before = skipped + 1;
        };

        // Start after the last operation before that cycle; only the clock may have advanced since.
        let from = before.map_or(self.history.start(), |position| position + 1);
        let to =
            self.history.find_forward(from, |entry| entry.op.is_step()).map_or(from, |position| position - 1);
        self.history.seek(to)
    }

    pub fn back_to_change(&mut self, kind: Kind, key: &NamespacedName) -> Option<Operation> {
        let object = (kind, key.clone());
        let from = self.search_back_from();
        let to = self.history.find_back(from, |entry| match entry.op.input_group() {
            Some(group) if !entry.summary.is_executed => group.changed().contains(&object),
            _ => entry.summary.changed.contains(&object),
        })?;
        let op = self.history.entry(to)?.op.clone();
        self.seek_in(self.history.branch(), to + 1).then_some(op)
    }

    /// Returns the first position at which the initial cluster is loaded.
    pub(crate) fn loaded_position(&self) -> usize {
        let start = self.history.start();
        let first_group = self.history.entry(start).and_then(|entry| entry.op.input_group());
        let is_loading = first_group
            .is_some_and(|group| matches!(group.kind, InputGroupKind::Load | InputGroupKind::Restore));
        start + usize::from(is_loading)
    }

    fn back_to_start(&mut self) -> bool {
        let start = self.loaded_position().min(self.history.position());
        let is_elsewhere = self.mid_cycle.is_some() || self.history.position() > start;
        self.seek_in(self.history.branch(), start);
        is_elsewhere
    }

    /// Re-executes the operations since `from`, stepping whole cycles phase by phase, and stops as soon as
    /// `should_stop` returns true. If it never does, ends at the original position.
    pub(crate) fn reexecute_until(
        &mut self,
        from: usize,
        mut should_stop: impl FnMut(&SchedulerProgress, &Scheduler, &[WatchEvent]) -> bool,
    ) {
        let to = self.history.position();
        self.mid_cycle = None;
        self.history.seek(from.min(to));

        for position in self.history.position()..to {
            let is_stopped = if let Some(mut copy) = self.copy_for_next_cycle() {
                let (n_phases, is_stopped) =
                    step_until(&mut copy, |before, scheduler| should_stop(before, scheduler, &[]));
                if is_stopped && !is_cycle_over(copy.scheduler()) {
                    self.mid_cycle = Some(MidCycle { target: copy.into(), n_phases });
                    return;
                }
                !self.history.seek(position + 1) || is_stopped
            } else {
                let before = SchedulerProgress::of(self.target().scheduler());
                !self.history.seek(position + 1)
                    || should_stop(&before, self.target().scheduler(), self.target().last_events())
            };

            if is_stopped {
                return;
            }
        }
    }

    /// Moves back to the phase of `found`, a match in the operations since `from`, unless it is the last one.
    pub(crate) fn back_to_match(&mut self, from: usize, found: &Match) {
        if found.phase.is_some() && !found.is_last {
            self.reexecute_until(from, |_, scheduler, _| {
                SchedulerProgress::of(scheduler).phase == found.phase
            });
        }
    }

    /// Rewinds to the most recent earlier position at which `condition` held. Returns `None` and does not
    /// move if there is none.
    pub fn back_to_condition(&mut self, condition: &Condition) -> Option<Hit> {
        if let Some(hit) = self.back_to_condition_in_cycle(condition) {
            return Some(hit);
        }
        let (position, found) = self.find_last_match(condition)?;
        if !self.seek_in(self.history.branch(), position + 1) {
            return None;
        }
        self.back_to_match(position, &found);
        found.hit_of(condition).cloned()
    }

    /// Returns the latest earlier match and the position before its operation. Re-executes the history on copies,
    /// one checkpoint interval at a time, latest first.
    fn find_last_match(&self, condition: &Condition) -> Option<(usize, Match)> {
        let history = &self.history;
        let current = history.position();
        let branch = history.branch();

        let mut end = current;
        while end > history.start() {
            let (from, mut copy) = history.copy_before(branch, end - 1)?;
            // The checkpoint may be from the lean part of a seek, and conditions are evaluated on traces.
            copy.scheduler_mut().set_lean(false);

            let mut last = None;
            for position in from..end {
                history.job().report(current - end + position - from, current - history.start()).ok()?;
                let before = SchedulerProgress::of(copy.scheduler());
                let group_copy = group_stepping_copy(&copy, history.entry(position)?);
                history.reexecute(&mut copy, branch, position)?;

                let is_current = self.mid_cycle.is_none() && position + 1 == current;
                let in_group = match group_copy {
                    Some(sandbox) if before.needs_phases(copy.scheduler()) => {
                        last_match(sandbox, condition, is_current)
                    }
                    _ => None,
                };
                let found = in_group.or_else(|| {
                    let matches = find_matches(&[condition], &before, copy.scheduler(), copy.last_events());
                    matches.into_iter().rfind(|found| !(is_current && found.is_last))
                });
                if let Some(found) = found {
                    last = Some((position, found));
                }
            }

            if last.is_some() {
                return last;
            }
            end = from;
        }
        None
    }

    /// Like `back_to_condition`, but only within the cycle that has been stepped into.
    fn back_to_condition_in_cycle(&mut self, condition: &Condition) -> Option<Hit> {
        let n_done = self.mid_cycle.as_ref()?.n_phases;
        let mut copy = self.copy_for_next_cycle()?;
        let mut last = None;
        for n_phases in 1..n_done {
            let before = SchedulerProgress::of(copy.scheduler());
            copy.step_phase();
            let matches = find_matches(&[condition], &before, copy.scheduler(), &[]);
            if let Some(hit) = matches.last().and_then(|found| found.hit_of(condition)) {
                last = Some((n_phases, hit.clone()));
            }
        }
        let (n_phases, hit) = last?;
        self.step_into_cycle(n_phases);
        Some(hit)
    }

    /// Returns a copy in which the next operation can be stepped phase by phase, if it is a whole cycle.
    fn copy_for_next_cycle(&self) -> Option<Sandbox> {
        stepping_copy(self.history.machine(), self.history.next_entry().filter(|entry| entry.op.is_cycle())?)
    }

    /// Steps `n_phases` phases into the next cycle. Returns false if there is no cycle, or that would finish it.
    fn step_into_cycle(&mut self, n_phases: usize) -> bool {
        let Some(mut copy) = self.copy_for_next_cycle() else { return false };
        for _ in 0..n_phases {
            copy.step_phase();
        }
        if is_cycle_over(copy.scheduler()) {
            return false;
        }

        self.mid_cycle = Some(MidCycle { target: copy.into(), n_phases });
        true
    }
}
