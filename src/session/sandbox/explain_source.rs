//! A session as the source of an explanation.

use schedscope_analysis::explain::{ExplainError, HistoryRole, RecordedCycle, Source, SourcePosition};
use schedscope_api::objects::Pod;
use schedscope_debugger::Debugger;
use schedscope_debugger::decision::{RecordedDecision, find_decision, find_simulated_decision};
use schedscope_reconstruction::{PodEvent, PodHistory};
use schedscope_sandbox::Sandbox;
use schedscope_scheduler::trace::{CycleOutcome, CycleTrace, Phase};

/// The current position of a debugger.
pub(super) struct SessionSource<'a>(pub &'a Debugger);

impl Source for SessionSource<'_> {
    type Error = ExplainError;

    fn position(&self) -> SourcePosition {
        let position = self.0.position();
        let is_real = !self.0.target().scheduler().observed_periods().is_empty();
        let is_final = position.is_recorded && !position.is_past();

        SourcePosition {
            time: (!is_final).then(|| self.0.target().now()),
            history: if is_real || position.is_recorded {
                HistoryRole::Events
            } else {
                HistoryRole::Decisions
            },
            needs_replay: false,
        }
    }

    fn state(&self) -> Result<Sandbox, ExplainError> {
        let mut cluster = self.0.target().clone().into_reported();
        cluster.scheduler_mut().disable_metrics();
        Ok(cluster)
    }

    fn has_observed(&self, decision: Option<&PodEvent>) -> bool {
        let periods = self.0.target().scheduler().observed_periods();
        periods.has_only_observed() || decision.is_some_and(|it| periods.contains_time(it.at))
    }

    fn recorded_cycle(&self, pod: &PodHistory) -> Result<Option<RecordedCycle>, ExplainError> {
        Ok(cycle_in_replay(self.0, &pod.pod))
    }

    fn simulated_cycle(&self, pod: &Pod) -> Option<RecordedCycle> {
        find_simulated_decision(self.0, pod).map(into_cycle)
    }
}

/// Returns the last cycle of a pod before the position of a replay. Predictions do not count, and neither does a binding
/// that never took effect. `pod` is the last version.
pub fn cycle_in_replay(replay: &Debugger, pod: &Pod) -> Option<RecordedCycle> {
    let is_unanswered = |trace: &CycleTrace| {
        trace.phases.last() == Phase::Bind && matches!(trace.outcome, CycleOutcome::Binding { .. })
    };
    find_decision(replay, pod).filter(|it| pod.is_assigned() || !is_unanswered(&it.trace)).map(into_cycle)
}

fn into_cycle(RecordedDecision { before, trace, preemption }: RecordedDecision) -> RecordedCycle {
    // A replay has no workloads, but its fork infers them.
    let sandbox = before.to_sandbox_without_controllers();
    RecordedCycle { scheduler: before.scheduler().clone(), sandbox, trace, preemption }
}
