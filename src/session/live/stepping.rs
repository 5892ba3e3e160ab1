//! Runs, pauses and steps the live scheduler, and stops it at breakpoints.

use std::time::{Duration, Instant};

use schedscope_api::NamespacedName;
use schedscope_cluster::clock::now;
use schedscope_cluster::engine::Engine;
use schedscope_cluster::supervision::{Pace, StopConditions as _};
use schedscope_debugger::breakpoints::Condition;
use schedscope_debugger::{Readiness, StepSize, readiness};
use schedscope_scheduler::input::Command;

use super::stop_conditions::LiveBreakpoints;
use crate::command::RunCommand;
use crate::error::CommandError;
use crate::reply::Reply;
use crate::view::RunState;

/// Maximum time that the scheduler runs, or handles reports, before the session checks for other events.
pub(super) const TIME_SLICE: Duration = Duration::from_millis(8);

#[derive(Default)]
pub(super) struct Stepping {
    pub breakpoints: LiveBreakpoints,
}

impl Stepping {
    pub fn execute(&self, engine: &mut Engine, command: RunCommand) -> Result<Reply, CommandError> {
        match command {
            RunCommand::StepPhase | RunCommand::StepPlacement => {
                return self.step(engine, Command::NextPhase);
            }
            RunCommand::StepCycle => return self.step(engine, Command::ScheduleOne),
            RunCommand::Continue => self.enter(engine, Pace::Free),
            RunCommand::ToOutcome => self.enter(engine, Pace::ToOutcome),
            RunCommand::Pause => engine.set_pace(Pace::Paused),
            RunCommand::SetSpeed(_) | RunCommand::Faster | RunCommand::Slower | RunCommand::Advance(_) => {
                return Err(CommandError::LiveTime);
            }
        }
        Ok(Reply::Done)
    }

    /// Returns whether the scheduler is paused, or can pause by itself.
    pub fn is_active(&self, engine: &Engine) -> bool {
        engine.pace() != Pace::Free || self.breakpoints.is_active()
    }

    pub const fn run_state(engine: &Engine) -> RunState {
        match engine.pace() {
            Pace::Paused => RunState::Paused,
            Pace::ToOutcome => RunState::RunningToOutcome,
            Pace::ToCondition | Pace::Free => RunState::Running,
        }
    }

    pub fn enter(&self, engine: &mut Engine, pace: Pace) {
        engine.set_pace(pace);

        let mut breakpoints = self.breakpoints.lock();
        breakpoints.stop = None;
        breakpoints.list.run_to(None);
    }

    /// Runs until a condition is true.
    pub fn run_to(&self, engine: &mut Engine, condition: Condition) {
        self.enter(engine, Pace::ToCondition);
        self.breakpoints.lock().list.run_to(Some(condition));
    }

    /// Takes a step in the cycle of one pod, whatever its position in the queues.
    pub fn step_pod(
        &self,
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
            if size != StepSize::Cycle
                || self.breakpoints.lock().stop.is_some()
                || !engine.scheduler().is_in_cycle()
            {
                return Ok(reply);
            }
        }

        self.step(engine, if size == StepSize::Cycle { Command::ScheduleOne } else { Command::NextPhase })
    }

    fn step(&self, engine: &mut Engine, command: Command) -> Result<Reply, CommandError> {
        self.enter(engine, Pace::Paused);
        if engine.proposal().is_some() {
            return Err(CommandError::PlanWaiting);
        }
        if engine.step(command, now()) {
            Ok(self.take_stop())
        } else if engine.informers().can_evaluate() {
            Ok(Reply::LiveQueueEmpty)
        } else if engine.informers().has_started() {
            Err(CommandError::NodesNotListed)
        } else {
            Err(CommandError::NotSynced)
        }
    }

    /// Runs scheduling cycles for one time slice.
    pub fn run(&self, engine: &mut Engine) {
        let start = Instant::now();
        while engine.can_run() && start.elapsed() < TIME_SLICE {
            // A prediction stops in the phase of a breakpoint too.
            let command =
                if self.breakpoints.is_active() { Command::NextPhase } else { Command::ScheduleOne };
            if !engine.step(command, now()) {
                break;
            }
        }
    }

    /// Returns the reply for a breakpoint at which the scheduler has stopped since the last call.
    pub fn take_stop(&self) -> Reply {
        self.breakpoints.lock().unreported.take().map_or(Reply::Done, Reply::LiveStopped)
    }
}
