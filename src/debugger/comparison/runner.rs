//! Runs a copy of a branch: first its stored operations, and then new ones.

use std::ops::ControlFlow;

use schedscope_recording::comparison::{RunLog, RunResult};
use schedscope_recording::object_changes;
use schedscope_sandbox::Sandbox;
use schedscope_scheduler::trace::CycleTrace;

use crate::history::{BranchId, History};
use crate::operation::Operation;
use crate::phases::{group_stepping_copy, visit_traces};
use crate::target::Target;

/// Maximum number of scheduling cycles in a run until the scheduler is idle.
pub const CYCLES_MAX: usize = 2_000;

/// Receives the latest trace after each step, with the position after that step.
type Visitor<'a> = &'a mut dyn FnMut(&CycleTrace, usize) -> ControlFlow<()>;

/// A copy that reports its cycles. A method returns `None` if the job is canceled, or the visitor breaks.
pub(super) struct Runner<'a> {
    history: &'a History<Target>,
    branch: BranchId,
    target: Target,
    position: usize,
    /// The position from which cycles are reported.
    first: usize,
    visit: Visitor<'a>,
    applied: Vec<Operation>,
    /// Set once the position `first` is reached.
    log: Option<RunLog>,
}

impl<'a> Runner<'a> {
    /// Starts at the nearest checkpoint before the position `first` of a branch.
    pub fn new(
        history: &'a History<Target>,
        branch: BranchId,
        first: usize,
        visit: Visitor<'a>,
    ) -> Option<Self> {
        let (position, mut target) = history.copy_before(branch, first)?;
        // The checkpoint may be from the lean part of a seek.
        target.scheduler_mut().set_lean(false);
        target.scheduler_mut().set_tracing(true);

        Some(Self { history, branch, target, position, first, visit, applied: Vec::new(), log: None })
    }

    pub const fn target(&self) -> &Target {
        &self.target
    }

    /// Returns the final state, the operations that were not stored ones, and the result from the position `first` on.
    pub fn finish(mut self) -> (Target, Vec<Operation>, RunResult) {
        let log = self.log.take().unwrap_or_else(|| self.new_log());
        let result = log.finish(self.target.scheduler(), self.target.now());
        (self.target, self.applied, result)
    }

    fn new_log(&self) -> RunLog {
        RunLog::new(self.target.scheduler(), self.target.now())
    }

    /// Executes an operation with `execute`, and logs the changes to the cluster.
    fn logged(&mut self, op: &Operation, execute: impl FnOnce(&mut Target) -> Option<()>) -> Option<()> {
        if self.position < self.first {
            return execute(&mut self.target);
        }
        let mut log = self.log.take().unwrap_or_else(|| self.new_log());

        let has_snapshot = op.input_group().is_some_and(|group| group.split_at_snapshot().is_some());
        let before = has_snapshot.then(|| self.target.scheduler().objects().clone());
        execute(&mut self.target)?;

        let now = self.target.now();
        if let Some(before) = before {
            let changes = object_changes(&before, self.target.scheduler().objects());
            changes.iter().for_each(|change| log.on_input(now, change));
        } else if let Some(group) = op.input_group() {
            group.timed_inputs().for_each(|(at, input, _)| log.on_input(at, input));
        } else {
            log.on_events(now, self.target.last_events());
        }
        self.log = Some(log);
        Some(())
    }

    /// Executes the stored operations up to the position `end`.
    pub fn follow_to(&mut self, end: usize) -> Option<()> {
        while self.position < end {
            let Self { history, branch, position, .. } = *self;
            let entry = history.entry_of(branch, position)?;
            let is_reported = self.position >= self.first && entry.op.is_step();
            let group_copy = if is_reported { group_stepping_copy(&self.target, entry) } else { None };

            self.logged(&entry.op, |target| history.reexecute(target, branch, position).map(drop))?;
            self.end_operation(is_reported, group_copy)?;
        }
        Some(())
    }

    /// Executes a new operation.
    pub fn apply(&mut self, op: Operation) -> Option<()> {
        let sandbox = self.target.fork();
        let has_groups = !sandbox.scheduler().objects().pod_groups.is_empty();
        let group_copy = (has_groups && op.is_cycle()).then(|| sandbox.clone());
        let is_step = op.is_step();

        self.logged(&op, |target| {
            op.apply_to(target.fork());
            Some(())
        })?;
        self.applied.push(op);
        self.end_operation(is_step, group_copy)
    }

    fn end_operation(&mut self, is_reported: bool, group_copy: Option<Sandbox>) -> Option<()> {
        self.position += 1;
        // The total is unknown, because it includes the cycles past the end.
        self.history.job().report(self.position.saturating_sub(self.first), 0).ok()?;
        if !is_reported {
            return Some(());
        }

        // All members of a pod group are scheduled in one step, which keeps only the last trace.
        let mut visit = |trace: &CycleTrace| (self.visit)(trace, self.position).is_continue();
        let should_continue = match group_copy {
            Some(mut sandbox) => visit_traces(&mut sandbox, &mut visit),
            None => self.target.scheduler().newest_trace().is_none_or(visit),
        };
        should_continue.then_some(())
    }

    /// Turns a replay into a sandbox.
    pub fn fork(&mut self) -> Option<()> {
        if self.target.sandbox().is_none() {
            self.apply(Operation::Fork(None))?;
        }
        Some(())
    }

    /// Takes a step if there is a pod for it. Returns whether there was one.
    pub fn step(&mut self, op: Operation) -> Option<bool> {
        let can_step = self.target.sandbox().is_some_and(Sandbox::can_step);
        if can_step {
            self.apply(op)?;
        }
        Some(can_step)
    }

    /// Runs cycles and timers until the sandbox is settled. Returns the number of cycles.
    pub fn settle(&mut self) -> Option<usize> {
        let mut n_cycles = 0;
        while n_cycles < CYCLES_MAX {
            if self.step(Operation::StepCycle)? {
                n_cycles += 1;
            } else if self.target.fork().is_settled() || self.target.next_timeout().is_none() {
                break;
            } else {
                self.apply(Operation::NextTimeout)?;
            }
        }
        Some(n_cycles)
    }
}
