//! Runs a lesson once and records the operations that lead to each question and its answer.
//!
//! These are the same operations that a user performs in the console, so a session can reach any of these
//! points by replaying them.

use std::sync::Arc;

use schedscope_api::manifest::{ManifestErrors, load};
use schedscope_api::{Duration, NamespacedName, Time};
use schedscope_debugger::calls::call_log;
use schedscope_debugger::{Debugger, Operation, OperationResult};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::Controllers;
use schedscope_sandbox::edit::EditError;
use schedscope_sandbox::run::{PreemptionLoop, RunStep, run_with_observer};
use schedscope_sandbox::store::SandboxApi;
use schedscope_scheduler::config::{
    ConfigReadOptions, Diagnostics, FeatureGates, GateErrors, Release, SchedulerConfig,
};
use schedscope_scheduler::framework::runtime::{ProfileError, Registry, build_profiles};
use schedscope_scheduler::pod_group_trace::PlacementTrace;
use schedscope_scheduler::trace::{CycleTrace, Phase};
use schedscope_scheduler::{SchedulerError, SchedulerOptions};

use super::answer::Answer;
use super::expression::LessonState;
use super::file::{Lesson, LessonError, Question, Setup};
use super::script::{ScriptStep, Until};

/// The start of simulated time.
const START: Time = Time::from_secs(1_767_225_600);
const OPS_MAX: usize = 2_000;

/// An error running a lesson.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PlayError {
    /// The lesson's cluster or configuration is invalid.
    #[error("{file}: {reason}")]
    Setup {
        /// The file name.
        file: String,
        /// The cause, whose message may span several lines.
        reason: Box<SetupError>,
    },
    /// A question could not be evaluated.
    #[error(transparent)]
    Question(#[from] LessonError),
}

/// An error building a lesson's sandbox.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SetupError {
    /// The feature gates are invalid.
    #[error("gates: {0}")]
    Gates(GateErrors),
    /// The scheduler configuration is invalid.
    #[error("{0}")]
    Config(Diagnostics),
    /// The manifests are invalid.
    #[error("{0}")]
    Manifests(ManifestErrors),
    /// A profile cannot be built.
    #[error(transparent)]
    Profile(#[from] ProfileError),
    /// The scheduler cannot be created.
    #[error(transparent)]
    Scheduler(#[from] SchedulerError),
}

/// An error running a step or reaching a stop condition.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
enum RunError {
    #[error("the simulation did not finish within {OPS_MAX} operations: set a limit with `until`")]
    TooManyOperations,
    #[error("cycle {0} is never reached")]
    AttemptNotReached(u64),
    #[error("pod {0} is never attempted")]
    PodNotAttempted(NamespacedName),
    #[error("phase {0} is never reached")]
    PhaseNotReached(Phase),
    #[error(transparent)]
    Edit(#[from] EditError),
    #[error(transparent)]
    PreemptionLoop(#[from] PreemptionLoop),
}

/// The result of running a lesson.
#[derive(Clone, Debug)]
pub struct Played {
    /// The initial sandbox.
    pub initial: Sandbox,
    /// All operations of the run, in order.
    pub ops: Vec<Operation>,
    /// The questions in order.
    pub questions: Vec<PlayedQuestion>,
}

/// A question's computed answer and its position in the run.
#[derive(Clone, Debug)]
pub struct PlayedQuestion {
    /// The number of operations before the question is posed.
    pub posed_at: usize,
    /// The number of operations before the answer is evaluated.
    pub answered_at: usize,
    /// The scheduler's digests at these two positions.
    pub(crate) digests: [u64; 2],
    /// The correct answer.
    pub answer: Answer,
    /// The state from which the answer was computed. `None` for a literal answer.
    pub(super) state: Option<LessonState>,
}

fn build_sandbox(setup: &Setup, registry: &Registry) -> Result<Sandbox, SetupError> {
    let gates =
        FeatureGates::parse_for(Release::fallback(), setup.gates.trim()).map_err(SetupError::Gates)?;

    let mut config = match &setup.config {
        None => SchedulerConfig::default_for_gates(&gates),
        Some(source) => {
            let catalog = registry.catalog(&gates);
            let options = ConfigReadOptions { source: &source.name, gates: &gates, catalog: &catalog };
            SchedulerConfig::read(&source.text, options).map_err(SetupError::Config)?
        }
    };
    config.drop_unavailable_plugins(&|name| registry.contains(name));

    let loaded = load(&setup.manifests).map_err(SetupError::Manifests)?;
    let (api, _) =
        SandboxApi::from_manifests(loaded, &setup.manifests, START).map_err(SetupError::Manifests)?;

    let profiles = build_profiles(&config.profiles, registry, &gates)?;
    let options = SchedulerOptions { seed: setup.seed, is_tracing: true, ..SchedulerOptions::default() };
    let options = options.configured(&config);

    let sandbox = Sandbox::new(profiles.into_values().collect(), options, api, START)?;
    Ok(if setup.controllers { sandbox.with_controllers(Controllers::new(setup.seed)) } else { sandbox })
}

/// Stores the trace of the latest cycle, and the traces of all members of a pod group that was scheduled
/// together.
fn store_latest_traces(attempts: &mut Vec<Arc<CycleTrace>>, sandbox: &Sandbox) {
    let group = sandbox.scheduler().group_trace();
    let run = group.as_ref().and_then(|group| group.schedule_run());
    let placements = run.iter().flat_map(|run| {
        let is_match =
            |placement: &&PlacementTrace| run.chosen.as_ref().is_none_or(|name| *name == placement.name);
        run.placements.iter().filter(is_match)
    });

    let members =
        placements.flat_map(|placement| &placement.members).filter_map(|member| member.trace.as_ref());
    for trace in members {
        if find_trace(attempts, trace).is_err() {
            store_trace(attempts, Arc::clone(trace));
        }
    }

    if let Some(trace) = sandbox.scheduler().newest_trace() {
        store_trace(attempts, Arc::new(trace.clone()));
    }
}

/// Returns the index of this trace, or `Err` with its insertion point. The members of a pod group share a
/// cycle number.
fn find_trace(attempts: &[Arc<CycleTrace>], trace: &CycleTrace) -> Result<usize, usize> {
    let begin = attempts.partition_point(|stored| stored.number < trace.number);
    let end = attempts.partition_point(|stored| stored.number <= trace.number);
    let pod = trace.pod_key();
    (begin..end).find(|at| attempts.get(*at).is_some_and(|stored| stored.pod_key() == pod)).ok_or(end)
}

fn store_trace(attempts: &mut Vec<Arc<CycleTrace>>, trace: Arc<CycleTrace>) {
    match find_trace(attempts, &trace) {
        Ok(at) => attempts[at] = trace,
        Err(at) => attempts.insert(at, trace),
    }
}

struct Run {
    initial: Sandbox,
    sandbox: Sandbox,
    ops: Vec<Operation>,
    attempts: Vec<Arc<CycleTrace>>,
}

impl Run {
    fn apply(&mut self, op: Operation) -> Result<OperationResult, RunError> {
        if self.ops.len() >= OPS_MAX {
            return Err(RunError::TooManyOperations);
        }
        let result = op.apply_to(&mut self.sandbox);
        if op.is_step() {
            store_latest_traces(&mut self.attempts, &self.sandbox);
        }
        self.ops.push(op);
        Ok(result)
    }

    /// Runs one scheduling cycle if possible, and returns whether one ran.
    fn attempt(&mut self) -> Result<bool, RunError> {
        if !self.sandbox.can_step() {
            return Ok(false);
        }
        self.apply(Operation::StepCycle)?;
        Ok(true)
    }

    fn script_step(&mut self, script_step: &ScriptStep) -> Result<(), RunError> {
        match script_step {
            ScriptStep::Wait(time) => self.advance_to(self.sandbox.now() + *time),
            ScriptStep::Run(until) => self.run_until(until),
            ScriptStep::Edit(edit) => match self.apply(Operation::Edit(edit.clone()))? {
                OperationResult::Edited(result) => result.map(drop).map_err(RunError::Edit),
                OperationResult::Moved(_) | OperationResult::Responded(_) => Ok(()),
            },
        }
    }

    /// Advances time without running scheduling cycles.
    fn advance_to(&mut self, to: Time) -> Result<(), RunError> {
        while self.sandbox.next_timeout().is_some_and(|at| at <= to) {
            self.apply(Operation::NextTimeout)?;
        }
        if to > self.sandbox.now() {
            self.apply(Operation::TimeTo(to))?;
        }
        Ok(())
    }

    fn run_until(&mut self, until: &Until) -> Result<(), RunError> {
        match until {
            Until::Now => {}
            Until::Settled => while self.attempt()? {},
            Until::Rest => self.run_until_idle()?,
            Until::Attempt(number) => {
                while self.sandbox.scheduler().counts().cycles < *number {
                    self.attempt_or_wait(RunError::AttemptNotReached(*number))?;
                }
            }
            Until::Tried(pod) => loop {
                let before = self.sandbox.scheduler().counts().cycles;
                self.attempt_or_wait(RunError::PodNotAttempted(pod.clone()))?;
                let is_match = |trace: &Arc<CycleTrace>| trace.number > before && trace.pod_key() == *pod;
                if self.attempts.iter().any(is_match) {
                    break;
                }
            },
            Until::Phase(phase) => loop {
                if !self.sandbox.can_step() {
                    return Err(RunError::PhaseNotReached(*phase));
                }
                self.apply(Operation::StepPhase)?;
                if self.sandbox.scheduler().newest_trace().is_some_and(|trace| trace.phases.last() == *phase)
                {
                    break;
                }
            },
            Until::Elapsed(time) => {
                let to = self.sandbox.start() + *time;
                loop {
                    while self.attempt()? {}
                    match self.sandbox.next_timeout() {
                        Some(at) if at <= to => self.apply(Operation::NextTimeout)?,
                        _ => break,
                    };
                }
                self.advance_to(to)?;
            }
        }

        Ok(())
    }

    fn attempt_or_wait(&mut self, otherwise: RunError) -> Result<(), RunError> {
        if self.attempt()? {
            return Ok(());
        }
        if self.sandbox.next_timeout().is_none() {
            return Err(otherwise);
        }
        self.apply(Operation::NextTimeout).map(drop)
    }

    /// Runs until the simulation is idle. Repeated retries that change nothing also count as idle.
    fn run_until_idle(&mut self) -> Result<(), RunError> {
        let Self { sandbox, ops, attempts, .. } = self;
        let has_ended = run_with_observer(sandbox, Duration::ZERO, &mut |sandbox, step| {
            if step == RunStep::Cycle {
                store_latest_traces(attempts, sandbox);
            }
            ops.push(Operation::from(step));
            ops.len() < OPS_MAX
        })?;
        if has_ended { Ok(()) } else { Err(RunError::TooManyOperations) }
    }

    fn state(&self) -> LessonState {
        let view = self.sandbox.scheduler().view();
        let mut attempts = self.attempts.clone();
        if let Some(trace) = &view.cycle
            && let Ok(at) = find_trace(&attempts, trace)
        {
            attempts[at] = Arc::clone(trace);
        }

        let mut debugger = Debugger::new(self.initial.clone());
        for op in &self.ops {
            debugger.apply(op.clone());
        }

        LessonState {
            calls: call_log(&debugger).map(Arc::new),
            start: self.sandbox.start(),
            view: Arc::new(view),
            internals: self.sandbox.scheduler().internals(),
            objects: self.sandbox.api().objects().clone(),
            attempts,
        }
    }

    fn question(
        &mut self,
        lesson: &Lesson,
        number: usize,
        question: &Question,
    ) -> Result<PlayedQuestion, LessonError> {
        let error = |field: &str, reason: &dyn std::error::Error| {
            lesson.diagnostic(
                question.answer_location,
                format!("question {number}, {field}"),
                reason.to_string(),
            )
        };

        for script_step in &question.script_steps {
            self.script_step(script_step).map_err(|reason| error("do", &reason))?;
        }
        let posed_at = self.ops.len();
        let posed = self.sandbox.scheduler().digest();

        for script_step in &question.learner_steps {
            self.script_step(script_step).map_err(|reason| error("then", &reason))?;
        }
        self.run_until(&question.until).map_err(|reason| error("until", &reason))?;

        let state = question.answer.as_ref().map(|_| self.state());
        let answer = match question.answer.as_ref().zip(state.as_ref()) {
            Some((expression, state)) => {
                expression.evaluate(state).map_err(|reason| error("answer", &reason))?
            }
            None => Answer::Name(question.expect.clone()),
        };

        let digests = [posed, self.sandbox.scheduler().digest()];
        Ok(PlayedQuestion { posed_at, answered_at: self.ops.len(), digests, answer, state })
    }
}

/// Runs a lesson from start to end.
///
/// # Errors
/// Returns an error if the cluster cannot be built, a step fails, or a question cannot be evaluated.
pub fn play(lesson: &Lesson, registry: &Registry) -> Result<Played, PlayError> {
    let initial = build_sandbox(&lesson.setup, registry)
        .map_err(|reason| PlayError::Setup { file: lesson.file.clone(), reason: Box::new(reason) })?;
    let mut run = Run { sandbox: initial.clone(), initial, ops: Vec::new(), attempts: Vec::new() };
    let mut questions = Vec::new();
    for (i, question) in lesson.questions.iter().enumerate() {
        questions.push(run.question(lesson, i + 1, question)?);
    }
    Ok(Played { initial: run.initial, ops: run.ops, questions })
}
