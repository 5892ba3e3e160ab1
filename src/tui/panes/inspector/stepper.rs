//! Steps through the plugin calls of the displayed cycle.

use schedscope_debugger::calls::{CallLog, PluginCall};
use schedscope_debugger::inspect::{Inspect, InspectResult};
use schedscope_scheduler::framework::call_observer::Method;
use schedscope_scheduler::trace::{CycleOutcome, Phase};
use schedscope_session::{NoticeLevel, RunCommand, RunState};

use crate::action::Action;
use crate::panes::cycle::pipeline;
use crate::panes::{Cx, Outcome, Request};

fn result<'a>(cx: &Cx<'a>) -> Option<&'a InspectResult> {
    let inspected = cx.view.inspected.as_ref().filter(|it| it.query == Inspect::Calls)?;
    Some(&inspected.result)
}

/// Returns the calls of the displayed cycle. They are not updated while the session runs.
pub(super) fn call_log<'a>(cx: &Cx<'a>) -> Option<&'a CallLog> {
    let InspectResult::Calls(log) = result(cx)? else { return None };
    let is_displayed = cx.view.scheduler.cycle.as_ref()?.number == log.trace.number;
    (is_displayed && cx.view.run_state == RunState::Paused).then_some(&**log)
}

/// Returns the reason why the session has no calls to show.
pub(super) fn why_unavailable<'a>(cx: &Cx<'a>) -> Option<&'a str> {
    match result(cx)? {
        InspectResult::Unavailable(why) if cx.view.scheduler.cycle.is_some() => Some(why),
        _ => None,
    }
}

/// A call, with its place in the log.
#[derive(Clone, Copy)]
pub(super) struct CurrentCall<'a> {
    pub log: &'a CallLog,
    pub phase: Phase,
    /// The index among the calls of the phase.
    pub index: usize,
    pub call: &'a PluginCall,
}

impl<'a> CurrentCall<'a> {
    /// Returns the call that has `n_before` calls before it in the cycle.
    pub(super) fn at(mut n_before: usize, cx: &Cx<'a>) -> Option<Self> {
        let log = call_log(cx)?;
        for (phase, listed) in &log.phases {
            match listed.calls.get(n_before) {
                Some(call) => return Some(Self { log, phase: *phase, index: n_before, call }),
                None => n_before -= listed.calls.len(),
            }
        }
        None
    }

    /// Returns the calls of the cycle up to and including this one.
    pub(super) fn so_far(self) -> impl DoubleEndedIterator<Item = &'a PluginCall> {
        self.log.calls_until(self.phase, self.index)
    }
}

/// The position among the calls. It only selects what is displayed: the scheduler runs whole phases.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum CallStepper {
    /// Whole phases are displayed.
    #[default]
    Out,
    /// The user has stepped into a phase, and this many calls further, before the log arrived.
    Entering { phase: Option<Phase>, n_steps: usize },
    /// At the stop with this index. If there is none, the last phase called no plugin.
    At { cycle: u64, stop: usize },
}

impl CallStepper {
    /// Brings the position up to date with the view, and returns the number of calls before the current one.
    pub(super) fn sync(&mut self, cx: &Cx<'_>) -> Option<usize> {
        let log = call_log(cx)?;
        let stops = stops(log);

        let stop = match *self {
            Self::Entering { phase, n_steps } => {
                // The last phases of a bound pod have nothing to step into.
                let is_bound =
                    matches!(log.trace.outcome, CycleOutcome::Bound { .. }) && log.trace.phases.is_over();
                let phase = phase
                    .unwrap_or_else(|| if is_bound { Phase::Pop } else { pipeline::current(&log.trace) });
                let n_earlier: usize = log.phases.range(..phase).map(|(_, it)| it.calls.len()).sum();
                Some(stops.partition_point(|n_before| *n_before < n_earlier) + n_steps)
            }
            Self::At { cycle, stop } if cycle == log.trace.number => Some(stop),
            Self::At { .. } | Self::Out => None,
        };

        let stop = stop.map(|stop| stop.min(stops.len()));
        *self = stop.map_or(Self::Out, |stop| Self::At { cycle: log.trace.number, stop });
        stop.map(|stop| stops.get(stop).copied().unwrap_or_else(|| n_calls(log)))
    }

    /// Handles the keys of the stepper. A step into a phase enters `selected`, or else the last phase.
    pub(super) fn handle(&mut self, action: Action, selected: Option<Phase>, cx: &Cx<'_>) -> Outcome {
        let is_in = self.sync(cx).is_some();
        match (action, &mut *self) {
            (Action::StepInto, _) => return self.step_forward(selected, cx),
            (Action::BackPhase, Self::At { stop, .. }) if *stop > 0 => *stop -= 1,
            (Action::BackPhase | Action::StepPhase | Action::Back, _) if is_in => *self = Self::Out,
            (
                Action::StepCycle
                | Action::StepPhase
                | Action::BackCycle
                | Action::BackPhase
                | Action::ToggleRun,
                _,
            ) => {
                *self = Self::Out;
                return Outcome::Ignored;
            }
            _ => return Outcome::Ignored,
        }

        Outcome::Changed
    }

    fn step_forward(&mut self, selected: Option<Phase>, cx: &Cx<'_>) -> Outcome {
        let notice = |text: &str| Outcome::Request(Request::Notice(NoticeLevel::Info, text.to_owned()));
        let next_phase = Outcome::Request(Request::Session(RunCommand::StepPhase.into()));
        if let Some(why) = why_unavailable(cx) {
            return notice(why);
        }

        match self {
            Self::Out => *self = Self::Entering { phase: selected, n_steps: 0 },
            Self::Entering { n_steps, .. } => *n_steps += 1,
            Self::At { stop, .. } => *stop += 1,
        }
        if cx.view.scheduler.cycle.is_none() {
            return next_phase;
        }

        let Some((n_before, log)) = self.sync(cx).zip(call_log(cx)) else { return Outcome::Changed };
        if n_before < n_calls(log) {
            Outcome::Changed
        } else if !log.trace.phases.is_over() {
            next_phase
        } else {
            let last = stops(log).len().checked_sub(1);
            *self = last.map_or(Self::Out, |stop| Self::At { cycle: log.trace.number, stop });
            notice(&format!("Cycle {} has no more calls.", log.trace.number))
        }
    }
}

/// Returns the calls at which a step ends, each as the number of calls before it. Signing the pod is one step.
fn stops(log: &CallLog) -> Vec<usize> {
    let calls = log.phases.values().flat_map(|phase| &phase.calls);
    let signs: Vec<bool> = calls.map(|call| call.method == Method::SignPod).collect();
    (0..signs.len()).filter(|at| !signs[*at..].starts_with(&[true, true])).collect()
}

fn n_calls(log: &CallLog) -> usize {
    log.phases.values().map(|phase| phase.calls.len()).sum()
}
