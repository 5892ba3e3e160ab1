//! Compares two recordings.
//!
//! The outcomes are read from the inputs, and from the snapshots that the inputs do not lead to. Only if they differ
//! are the recordings replayed, to trace the decisions.

use std::io::BufRead;

use schedscope_api::{ObjectStore, Time};
use schedscope_scheduler::effect::EffectKind;
use schedscope_scheduler::framework::RequestOptions;
use schedscope_scheduler::framework::runtime::Registry;
use schedscope_scheduler::input::Input;

use super::decision::CycleDecision;
use super::difference::{PodDifference, RunDifference};
use super::outcome::RunOutcome;
use crate::branch::BranchReader;
use crate::reader::Open;
use crate::record::Record;
use crate::replay::{ReplayError, Replayer, object_changes};

/// Compares two recordings. A truncated recording is read up to the truncation.
///
/// # Errors
/// Returns an error if a recording cannot be read or this build cannot create its scheduler.
pub fn compare<R: BufRead>(
    open_a: Open<'_, R>,
    open_b: Open<'_, R>,
    registry: &Registry,
) -> Result<RunDifference, ReplayError> {
    let a = read_outcome(open_a, registry)?;
    let b = read_outcome(open_b, registry)?;
    let mut difference = RunDifference::new([&a, &b]);
    if !difference.pods.is_empty() {
        trace_decisions(open_a, registry, 0, &mut difference.pods)?;
        trace_decisions(open_b, registry, 1, &mut difference.pods)?;
    }
    Ok(difference)
}

/// Reads the final branch of a recording. What changed in a gap counts as changed at its end.
fn read_outcome<R: BufRead>(open: Open<'_, R>, registry: &Registry) -> Result<RunOutcome, ReplayError> {
    let mut branch = BranchReader::open(open)?;
    let mut outcome = RunOutcome::default();
    let mut objects = ObjectStore::default();

    while let Some(record) = branch.next_record()? {
        match record {
            Record::Input { at, input, .. } => apply(at, *input, &mut outcome, &mut objects),
            Record::Snapshot(snapshot) if !snapshot.is_continuous() => {
                let mut replayer = Replayer::new(branch.header(), registry, false)?;
                replayer.restore(&snapshot)?;
                for change in object_changes(&objects, replayer.scheduler().objects()) {
                    apply(snapshot.at, change, &mut outcome, &mut objects);
                }
            }
            _ => {}
        }
    }

    // A header with unknown gates does not prevent the comparison of what was recorded.
    let gates = branch.header().feature_gates().unwrap_or_default();
    outcome.measure_loads(&objects, RequestOptions::from_gates(&gates));
    Ok(outcome)
}

fn apply(at: Time, input: Input, outcome: &mut RunOutcome, objects: &mut ObjectStore) {
    outcome.on_input(at, &input);
    match input {
        Input::Added(object) | Input::Updated { new: object, .. } => {
            objects.insert(object);
        }
        Input::Deleted(object) => {
            objects.remove(object.kind(), &object.key());
        }
        _ => {}
    }
}

/// Replays the recording of one side, and stores the last cycle of each of `pods`, which are sorted by name.
fn trace_decisions<R: BufRead>(
    open: Open<'_, R>,
    registry: &Registry,
    side: usize,
    pods: &mut [PodDifference],
) -> Result<(), ReplayError> {
    let mut branch = BranchReader::open(open)?;
    let mut replayer = Replayer::new(branch.header(), registry, true)?;

    while let Some(record) = branch.next_record()? {
        match record {
            Record::Input { at, input, .. } => replayer.input(at, *input),
            Record::Snapshot(snapshot) if !snapshot.is_continuous() => replayer.restore(&snapshot)?,
            _ => continue,
        }

        for effect in replayer.effects() {
            if let EffectKind::Bind { pod, .. } | EffectKind::PatchPodStatus { pod, .. } = &effect.kind
                && let Ok(index) = pods.binary_search_by(|difference| difference.pod.cmp(pod))
                && let Some(trace) = replayer.scheduler().trace_of(pod)
            {
                let difference = &mut pods[index];
                let decision =
                    CycleDecision::new(trace, difference.final_node(side), difference.final_node(1 - side));
                let is_predicted = replayer.scheduler().observed_periods().contains_cycle(trace.number);
                difference.decisions[side] = Some(CycleDecision { is_predicted, ..decision });
            }
        }
    }
    Ok(())
}
