//! Runs, pauses and steps a debugger, and paces simulated time against the wall clock.
//!
//! This module reads no clock. The caller passes in the elapsed wall-clock time.

use schedscope_api::{Duration, NamespacedName, Time};
use schedscope_debugger::{Debugger, Operation, StepOutcome, StepSize};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::job::JobHandle;
use schedscope_scheduler::deferred_resize;

use super::{navigation, past_decision};
use crate::command::{Advance, RunCommand, Speed};
use crate::error::CommandError;
use crate::reply::Reply;
use crate::view::RunState;

/// Simulated time between scheduling cycles while running, so that the user can follow them.
const CYCLE_INTERVAL: Duration = Duration::from_millis(100);
/// Minimum interval between two ticks at a limited speed.
const MIN_TICK_INTERVAL: Duration = Duration::from_millis(16);

#[derive(Debug)]
pub(super) struct Playback {
    pub run_state: RunState,
    pub speed: Speed,
    /// Earliest start of the next scheduling cycle while running.
    next_cycle_at: Time,
    /// Number of outcomes when the run to an outcome started.
    outcomes_at_start: u64,
    /// Simulated time that has elapsed while playing the history but has not been consumed by operations yet.
    credit: Duration,
}

impl Playback {
    pub(crate) const PAUSED: Self = Self {
        run_state: RunState::Paused,
        speed: Speed::Times(1),
        next_cycle_at: Time::ZERO,
        outcomes_at_start: 0,
        credit: Duration::ZERO,
    };

    pub fn execute(&mut self, debugger: &mut Debugger, job: &JobHandle, command: RunCommand) -> Reply {
        match command {
            RunCommand::StepPhase => return self.step(debugger, StepSize::Phase),
            RunCommand::StepPlacement => return self.step(debugger, StepSize::Placement),
            RunCommand::StepCycle => return self.step(debugger, StepSize::Cycle),
            RunCommand::Advance(advance) => return self.advance(debugger, job, advance),
            RunCommand::ToOutcome => self.start(debugger, RunState::RunningToOutcome),
            RunCommand::Continue => self.start(debugger, RunState::Running),
            RunCommand::Pause => self.pause(),
            RunCommand::SetSpeed(speed) => self.speed = speed,
            RunCommand::Faster => self.speed = self.speed.faster(),
            RunCommand::Slower => self.speed = self.speed.slower(),
        }
        Reply::Done
    }

    pub fn is_running(&self) -> bool {
        self.run_state != RunState::Paused
    }

    pub fn start(&mut self, debugger: &Debugger, run_state: RunState) {
        self.run_state = run_state;
        self.next_cycle_at = debugger.target().now();
        self.outcomes_at_start = debugger.target().scheduler().n_outcomes();
        self.credit = Duration::ZERO;
    }

    pub const fn pause(&mut self) {
        self.run_state = RunState::Paused;
    }

    /// Pauses at the breakpoint that the debugger has just hit.
    pub(crate) fn pause_at_breakpoint(&mut self, debugger: &Debugger) -> Reply {
        self.pause();
        debugger.stop().cloned().map_or(Reply::Done, Reply::Stopped)
    }

    /// Takes a step in the cycle of one pod. Reports the fork if that creates one.
    pub fn step_pod(
        &mut self,
        debugger: &mut Debugger,
        pod: &NamespacedName,
        step: StepSize,
    ) -> Result<Reply, CommandError> {
        let scheduler = debugger.target().scheduler();
        let current = scheduler.objects().pods.get(pod);
        if current.is_none_or(|pod| pod.is_assigned() && !deferred_resize::is_queued(scheduler, pod)) {
            let opened = past_decision::open(debugger, pod)?;
            self.pause();

            let is_stopped = step == StepSize::Cycle && debugger.step(step) == StepOutcome::Stopped;
            return Ok(if is_stopped { self.pause_at_breakpoint(debugger) } else { opened });
        }

        let before = debugger.position();
        let is_from_live = debugger.is_on_live_branch();
        let outcome = debugger.step_pod(pod, step)?;
        self.pause();

        let branch = debugger.position().branch;
        Ok(match self.report(debugger, outcome) {
            Reply::Done if is_from_live => Reply::ForkedLive { branch },
            Reply::Done if before.is_recorded => Reply::ForkedReplay { branch },
            Reply::Done if branch != before.branch => Reply::Branched { branch },
            reply => reply,
        })
    }

    fn step(&mut self, debugger: &mut Debugger, step: StepSize) -> Reply {
        self.pause();
        let outcome = debugger.step_manually(step);
        self.report(debugger, outcome)
    }

    fn report(&mut self, debugger: &Debugger, outcome: StepOutcome) -> Reply {
        match outcome {
            StepOutcome::Moved => Reply::Done,
            StepOutcome::Stopped => self.pause_at_breakpoint(debugger),
            StepOutcome::Idle if debugger.is_at_end_of_recording() => navigation::end_of_recording(debugger),
            StepOutcome::Idle => Reply::NothingToSchedule {
                next_timer: debugger.target().next_timeout_reason().map(|(_, timer)| timer),
            },
        }
    }

    fn advance(&mut self, debugger: &mut Debugger, job: &JobHandle, advance: Advance) -> Reply {
        self.pause();
        if debugger.is_at_end_of_recording() {
            return navigation::end_of_recording(debugger);
        }

        let from = debugger.target().now();
        let to = match (advance, debugger.target().next_timeout()) {
            (Advance::By(by), _) => from + by,
            (Advance::ToNextTimeout, Some(at)) => at,
            (Advance::ToNextTimeout, None) => return Reply::NoTimers,
        };

        debugger.clear_stop();
        // The rest of a paused cycle takes no time, so following the history would only finish the cycle.
        let is_in_own_cycle = debugger.target().sandbox().is_some_and(|it| it.scheduler().is_in_cycle());
        if debugger.is_past() && !is_in_own_cycle {
            debugger.go_to_time(to);
        } else if debugger.advance_manually(to) {
            return self.pause_at_breakpoint(debugger);
        }

        Reply::TimeAdvanced { by: debugger.target().now() - from, is_interrupted: job.has_stopped() }
    }

    /// Returns the ratio of simulated to wall-clock time, or `None` to run as fast as possible. Running to an
    /// outcome or a condition ignores the speed setting.
    fn rate(&self, debugger: &Debugger) -> Option<u32> {
        match (self.run_state, self.speed) {
            (RunState::Running, Speed::Times(n)) if !debugger.breakpoints().is_running_to() => Some(n),
            _ => None,
        }
    }

    /// Returns the wall-clock time until the next tick is due, or `None` if paused.
    pub(crate) fn next_tick(&self, debugger: &Debugger) -> Option<Duration> {
        let interval = |rate: u32| (CYCLE_INTERVAL / rate.max(1)).max(MIN_TICK_INTERVAL);
        self.is_running().then(|| self.rate(debugger).map_or(Duration::ZERO, interval))
    }

    /// Advances a running simulation by `elapsed` of wall-clock time, or until `should_yield` returns `true`.
    pub fn tick(
        &mut self,
        debugger: &mut Debugger,
        elapsed: Duration,
        should_yield: impl FnMut() -> bool,
    ) -> Reply {
        if !self.is_running() {
            return Reply::Done;
        }

        let budget = self.rate(debugger).map(|rate| elapsed.saturating_mul(rate));
        if debugger.is_past() || debugger.is_at_end_of_recording() {
            return self.play_history(debugger, budget, should_yield);
        }
        match budget {
            Some(budget) => self.run_for(debugger, budget, should_yield),
            None => self.run_at_max_speed(debugger, should_yield),
        }
    }

    fn run_for(
        &mut self,
        debugger: &mut Debugger,
        span: Duration,
        mut should_yield: impl FnMut() -> bool,
    ) -> Reply {
        let end = debugger.target().now() + span;
        while !should_yield() {
            let now = debugger.target().now();
            let is_stopped = if debugger.target().scheduler().can_schedule() && self.next_cycle_at <= now {
                self.next_cycle_at = now + CYCLE_INTERVAL;
                debugger.apply_checked(Operation::StepCycle)
            } else if now < end {
                let to = if self.next_cycle_at > now { end.min(self.next_cycle_at) } else { end };
                debugger.advance_to(to, |target| !target.scheduler().can_schedule() && !should_yield())
            } else {
                break;
            };
            if is_stopped {
                return self.pause_at_breakpoint(debugger);
            }
        }

        Reply::Done
    }

    fn run_at_max_speed(&mut self, debugger: &mut Debugger, mut should_yield: impl FnMut() -> bool) -> Reply {
        while self.is_running() && !should_yield() {
            let is_stopped = match debugger.step(StepSize::Cycle) {
                StepOutcome::Moved => false,
                StepOutcome::Stopped => true,
                StepOutcome::Idle if debugger.target().sandbox().is_some_and(Sandbox::is_settled) => {
                    if self.advance_toward_flush(debugger) {
                        continue;
                    }
                    self.pause();
                    debugger.breakpoints_mut().run_to(None);
                    return Reply::Idle;
                }
                StepOutcome::Idle if debugger.target().next_timeout().is_none() => break,
                StepOutcome::Idle => debugger.apply_checked(Operation::NextTimeout),
            };

            if is_stopped {
                return self.pause_at_breakpoint(debugger);
            }
            self.pause_at_outcome(debugger);
        }

        Reply::Done
    }

    /// Advances to the next timeout when running to an outcome, so that the flush of unschedulable pods can
    /// produce one. Returns whether a pod can then be scheduled.
    fn advance_toward_flush(&self, debugger: &mut Debugger) -> bool {
        self.run_state == RunState::RunningToOutcome
            && debugger.target().next_timeout().is_some()
            && !debugger.apply_checked(Operation::NextTimeout)
            && debugger.target().scheduler().can_schedule()
    }

    /// Plays the existing history for `budget` of simulated time, or as fast as possible if it is `None`.
    fn play_history(
        &mut self,
        debugger: &mut Debugger,
        budget: Option<Duration>,
        mut should_yield: impl FnMut() -> bool,
    ) -> Reply {
        self.credit = self.credit.saturating_add(budget.unwrap_or_default());

        let mut reply = Reply::Done;
        while self.is_running() && !should_yield() {
            let Some(entry) = debugger.next_entry() else { break };
            if budget.is_some() {
                let gap = entry.summary.at - debugger.target().now();
                // A scheduling cycle takes a minimum time, even if it was recorded as instantaneous.
                let duration = if entry.op.is_step() { gap.max(CYCLE_INTERVAL) } else { gap };
                let Some(credit) = self.credit.checked_sub(duration) else { break };
                self.credit = credit;
            }

            match debugger.step(StepSize::Operation) {
                StepOutcome::Idle => break,
                StepOutcome::Stopped => reply = self.pause_at_breakpoint(debugger),
                StepOutcome::Moved => reply = navigation::report_position(debugger).unwrap_or(reply),
            }
            self.pause_at_outcome(debugger);
        }

        self.next_cycle_at = debugger.target().now();
        if self.is_running() && debugger.is_at_end_of_recording() {
            self.pause();
            return navigation::end_of_recording(debugger);
        }
        reply
    }

    fn pause_at_outcome(&mut self, debugger: &Debugger) {
        if self.run_state == RunState::RunningToOutcome
            && debugger.target().scheduler().n_outcomes() > self.outcomes_at_start
        {
            self.pause();
        }
    }
}
