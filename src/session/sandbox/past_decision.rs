//! Opens the scheduling cycle of a pod that is already bound, so that it can be stepped.

use std::sync::Arc;

use schedscope_analysis::explain::{CycleSource, ExplainedCycle, HistoryReport};
use schedscope_api::{NamespacedName, ObjectStore};
use schedscope_debugger::{CannotStep, Debugger, StepSize};
use schedscope_sandbox::reevaluation::Reevaluation;
use schedscope_scheduler::trace::{CycleTrace, EvaluatedState};

use super::explained::{bound_pod, decision};
use crate::error::CommandError;
use crate::reply::Reply;

/// Moves to the Pop phase of the cycle that best explains the node of a bound or deleted pod.
///
/// A cycle of the session's own scheduler is in the history. Any other is run on a new branch: on the state before the
/// binding if that can be reconstructed, and otherwise on the present.
pub(super) fn open(debugger: &mut Debugger, key: &NamespacedName) -> Result<Reply, CommandError> {
    let HistoryReport { cycle, profile, .. } = decision(debugger, key)?;
    let from = debugger.position().branch;

    // The report on a victim can have the cycle of its preemptor.
    let state = match cycle.filter(|cycle| cycle.trace.pod_key() == *key) {
        Some(ExplainedCycle { trace, source: CycleSource::History }) => {
            return rewind(debugger, key, trace.number);
        }
        Some(ExplainedCycle { trace, source: CycleSource::Reconstruction(_, objects) }) => {
            let configuration = profile.as_ref().map(|best| best.configuration.clone());
            debugger.reevaluate(
                in_past(&trace, objects)?.with_configuration(configuration),
                Some(trace.started),
            )?;
            EvaluatedState::Reconstructed
        }
        Some(ExplainedCycle { trace, source: CycleSource::Events(_, objects) }) => {
            debugger.reevaluate(in_past(&trace, objects)?, None)?;
            EvaluatedState::Reconstructed
        }
        Some(ExplainedCycle { source: CycleSource::DryRun, .. }) | None => {
            let pod = bound_pod(debugger, key).ok_or_else(|| CannotStep::NotFound(key.clone()))?;
            debugger.reevaluate(Reevaluation::in_present(pod), None)?;
            EvaluatedState::Present
        }
    };

    Ok(Reply::Reevaluating { state, profile: profile.map(|best| best.choice), from })
}

fn in_past(trace: &CycleTrace, objects: Arc<ObjectStore>) -> Result<Reevaluation, CannotStep> {
    let binding = trace.prior_binding.clone().ok_or_else(|| CannotStep::NotFound(trace.pod_key()))?;
    Ok(Reevaluation::in_past(Arc::clone(&trace.pod_info.pod), binding, Arc::unwrap_or_clone(objects)))
}

fn rewind(debugger: &mut Debugger, key: &NamespacedName, cycle: u64) -> Result<Reply, CommandError> {
    if !debugger.back_to_cycle(cycle) {
        return Err(CannotStep::NotRetained(key.clone()).into());
    }

    debugger.step_unchecked(StepSize::Phase);
    Ok(Reply::RewoundToDecision { cycle })
}
