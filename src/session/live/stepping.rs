//! Runs, pauses and steps the live scheduler, and stops it at breakpoints.

use std::time::{Duration, Instant};

use schedscope_api::NamespacedName;
use schedscope_cluster::clock::now;
use schedscope_cluster::engine::Engine;
use schedscope_debugger::breakpoints::{Breakpoints, SchedulerProgress, Stop};
use schedscope_debugger::{Readiness, StepSize, readiness};
use schedscope_recording::MarkKind;
use schedscope_scheduler::input::Command;

use crate::command::RunCommand;
use crate::error::CommandError;
use crate::reply::Reply;
use crate::view::RunState;

/// Maximum time that the scheduler runs, or handles reports, before the session checks for other events.
pub(super) const TIME_SLICE: Duration = Duration::from_millis(8);

#[derive(Default)]
pub(super) struct Stepping {
    /// Whether a running engine is paused when the next pod is bound or rejected.
    stops_at_outcome: bool,
    pub breakpoints: Breakpoints,
    /// The breakpoint hit at which the session is paused.
    pub stop: Option<Stop>,
}

impl Stepping {
    pub fn execute(&mut self, engine: &mut Engine, command: RunCommand) -> Result<Reply, CommandError> {
        match command {
            RunCommand::StepPhase | RunCommand::StepPlacement => {
                return self.step(engine, Command::NextPhase);
            }
            RunCommand::StepCycle => return self.step(engine, Command::ScheduleOne),
            RunCommand::Continue => self.enter(engine, RunState::Running),
            RunCommand::ToOutcome => self.enter(engine, RunState::RunningToOutcome),
            RunCommand::Pause => engine.set_paused(true),
            RunCommand::SetSpeed(_) | RunCommand::Faster | RunCommand::Slower | RunCommand::Advance(_) => {
                return Err(CommandError::LiveTime);
            }
        }
        Ok(Reply::Done)
    }

    /// Returns whether the scheduler is paused, or can pause by itself.
    pub fn is_active(&self, engine: &Engine) -> bool {
        self.run_state(engine) != RunState::Running || !self.breakpoints.is_idle()
    }

    pub const fn run_state(&self, engine: &Engine) -> RunState {
        match (engine.control().is_paused, self.stops_at_outcome) {
            (true, _) => RunState::Paused,
            (false, true) => RunState::RunningToOutcome,
            (false, false) => RunState::Running,
        }
    }

    pub fn enter(&mut self, engine: &mut Engine, run_state: RunState) {
        engine.set_paused(run_state == RunState::Paused);
        self.stops_at_outcome = run_state == RunState::RunningToOutcome;
        self.stop = None;
        self.breakpoints.run_to(None);
    }

    /// Takes a step in the cycle of one pod, whatever its position in the queues.
    pub fn step_pod(
        &mut self,
        engine: &mut Engine,
        key: &NamespacedName,
        size: StepSize,
    ) -> Result<Reply, CommandError> {
        if engine.proposal().is_some() {
            return Err(CommandError::PlanWaiting);
        }

        let scheduler = engine.scheduler();
        if readiness(scheduler, key)? == Readiness::Queued {
            // Finishing that cycle would write for a pod that the operator has not selected.
            let is_busy = scheduler.is_in_cycle() || scheduler.has_stepped_binding_cycle();
            if is_busy && let Some(trace) = scheduler.newest_trace() {
                return Err(CommandError::OtherCycle(trace.pod_key()));
            }

            let pod =
                scheduler.objects().pods.get(key).ok_or_else(|| CommandError::PodNotFound(key.clone()))?;
            let reply = self.step(engine, Command::Pop(pod.uid().clone()))?;
            if size != StepSize::Cycle || self.stop.is_some() || !engine.scheduler().is_in_cycle() {
                return Ok(reply);
            }
        }

        self.step(engine, if size == StepSize::Cycle { Command::ScheduleOne } else { Command::NextPhase })
    }

    fn step(&mut self, engine: &mut Engine, command: Command) -> Result<Reply, CommandError> {
        self.enter(engine, RunState::Paused);
        if engine.proposal().is_some() {
            return Err(CommandError::PlanWaiting);
        }
        let before = self.begin_move(engine);
        if engine.step(command, now()) {
            Ok(self.check_breakpoints(engine, before))
        } else if engine.informers().can_evaluate() {
            Ok(Reply::LiveQueueEmpty)
        } else if engine.informers().has_started() {
            Err(CommandError::NodesNotListed)
        } else {
            Err(CommandError::NotSynced)
        }
    }

    /// Runs scheduling cycles for one time slice.
    pub fn run(&mut self, engine: &mut Engine) -> Reply {
        let start = Instant::now();
        let mut reply = Reply::Done;
        while engine.can_run() && start.elapsed() < TIME_SLICE {
            let n_outcomes = engine.scheduler().n_outcomes();
            // With breakpoints, step phase by phase, so that the session stops before anything is bound.
            let before = self.begin_move(engine);
            let command = if before.is_some() { Command::NextPhase } else { Command::ScheduleOne };
            if !engine.step(command, now()) {
                break;
            }

            reply = self.check_breakpoints(engine, before);
            if self.stops_at_outcome && engine.scheduler().n_outcomes() > n_outcomes {
                engine.set_paused(true);
            }
        }
        reply
    }

    /// Captures the scheduler's progress before an input. Returns `None` if no breakpoint is active.
    pub fn begin_move(&self, engine: &mut Engine) -> Option<SchedulerProgress> {
        let is_active = !self.breakpoints.is_idle();
        engine.collect_events(is_active);
        is_active.then(|| SchedulerProgress::of(engine.scheduler()))
    }

    /// Pauses if a breakpoint was hit since `before`. No pod is scheduled or bound until the user resumes.
    pub fn check_breakpoints(&mut self, engine: &mut Engine, before: Option<SchedulerProgress>) -> Reply {
        let Some(before) = before else { return Reply::Done };
        let matches = self.breakpoints.matches(&before, engine.scheduler(), engine.events());
        let Some(stop) = matches.iter().find_map(|hit| self.breakpoints.count(hit)) else {
            return Reply::Done;
        };
        engine.set_paused(true);
        engine.mark(MarkKind::Marker, &stop.to_string(), None);
        self.stop = Some(stop.clone());
        Reply::LiveStopped(stop)
    }
}
