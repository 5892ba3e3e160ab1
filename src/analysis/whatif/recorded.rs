//! Outcome metrics and pod arrivals of a recorded session.

use std::collections::BTreeSet;
use std::io::BufRead;

use schedscope_api::{Duration, Object};
use schedscope_files::InputBudget;
use schedscope_recording::comparison::RunOutcome;
use schedscope_recording::{BranchReader, Open, ReadError, Record, ReplayError, Replayer};
use schedscope_sandbox::controllers::pod_replacement::recreated_pod;
use schedscope_scheduler::framework::runtime::Registry;
use schedscope_scheduler::input::Input;

use super::measures::{SimulationSummary, Totals, measure};

/// Replays a recording to its end, without checking for divergence, and returns its totals and placements. Cycles
/// before the recording or in a gap are not counted.
///
/// # Errors
/// Returns an error if the recording cannot be read or this build cannot create a scheduler from its header.
pub fn recorded_summary<R: BufRead>(
    open: Open<'_, R>,
    registry: &Registry,
) -> Result<SimulationSummary, ReplayError> {
    let mut branch = BranchReader::open(open)?;
    let mut replay = Replayer::new(branch.header(), registry, false)?;

    let start = branch.header().start;
    let mut last = start;
    let mut outcome = RunOutcome::default();
    let mut cycles = 0;
    let mut failed = 0;
    let mut preempted = 0;

    while let Some(record) = branch.next_record()? {
        match record {
            Record::Input { at, input, .. } => {
                outcome.on_input(at, &input);
                let before = replay.scheduler().counts();
                replay.input(at, *input);
                let after = replay.scheduler().counts();
                cycles += after.cycles.saturating_sub(before.cycles);
                failed += after.failed.saturating_sub(before.failed);
                preempted += after.preempted.saturating_sub(before.preempted);
            }
            Record::Snapshot(snapshot) if !snapshot.is_continuous() => {
                for change in replay.restore_with_changes(&snapshot)? {
                    outcome.on_input(snapshot.at, &change);
                }
            }
            _ => {}
        }
        last = last.max(replay.now());
    }

    let scheduler = replay.scheduler();
    let pods = scheduler.objects().pods.values().filter(|pod| !pod.is_terminal());
    let (placed, pending): (Vec<_>, Vec<_>) = pods.partition(|pod| pod.is_assigned());
    let not_evaluated = pending.iter().filter(|pod| !scheduler.has_profile(&pod.spec.scheduler_name)).count();
    let totals = Totals {
        placed: placed.len(),
        pending: pending.len() - not_evaluated,
        not_evaluated,
        preempted: usize::try_from(preempted).unwrap_or(usize::MAX),
        attempts: (cycles, failed),
        waits: outcome.waits(),
        measures: measure(&scheduler.view().nodes).into(),
        simulated: last - start,
    };
    Ok(SimulationSummary { totals, outcome, ignored: BTreeSet::new() })
}

/// Returns the pods created during a recording, in their initial state and with their offset from the start,
/// for use as scenario arrivals. Pods that existed at the start or were created in a gap are excluded.
///
/// # Errors
/// Returns an error if the recording cannot be read.
pub fn recorded_arrivals<R: BufRead>(open: Open<'_, R>) -> Result<Vec<(Duration, Object)>, ReadError> {
    let mut branch = BranchReader::open(open)?;
    let start = branch.header().start;

    let mut pods = Vec::new();
    let mut has_started = false;
    let budget = InputBudget::default();

    while let Some(record) = branch.next_record()? {
        budget.check(branch.bytes_read()).map_err(|error| ReadError::Io(error.into()))?;
        has_started |= matches!(record, Record::Snapshot(_));
        let Record::Input { at, input, .. } = record else { continue };
        match *input {
            Input::Added(Object::Pod(pod)) if has_started && !pod.is_assigned() => {
                pods.push((at - start, recreated_pod(&pod, pod.metadata.name.clone()).into()));
            }
            Input::Command(_) => has_started = true,
            _ => {}
        }
    }
    Ok(pods)
}
