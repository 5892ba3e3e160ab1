//! Compares two recordings.
//!
//! Both are replayed for their results. Only if those differ are they replayed again, to trace the decisions.

use std::io::BufRead;

use schedscope_scheduler::effect::EffectKind;
use schedscope_scheduler::framework::runtime::Registry;

use super::decision::CycleDecision;
use super::difference::{PodDifference, RunDifference};
use super::run_log::{RunLog, RunResult};
use crate::branch::BranchReader;
use crate::reader::Open;
use crate::record::Record;
use crate::replay::{ReplayError, Replayer};

/// Compares two recordings, and returns the result of each too. A truncated recording is read up to the truncation.
///
/// # Errors
/// Returns an error if a recording cannot be read or this build cannot create its scheduler.
pub fn compare<R: BufRead>(
    open_a: Open<'_, R>,
    open_b: Open<'_, R>,
    registry: &Registry,
) -> Result<(RunDifference, [RunResult; 2]), ReplayError> {
    let a = read_run(open_a, registry)?;
    let b = read_run(open_b, registry)?;

    let mut difference = RunDifference::new([&a.outcome, &b.outcome]);
    if !difference.pods.is_empty() {
        trace_decisions(open_a, registry, 0, &mut difference.pods)?;
        trace_decisions(open_b, registry, 1, &mut difference.pods)?;
    }
    Ok((difference, [a, b]))
}

/// Replays the final branch of a recording, without checking for divergence. What changed in a gap counts as changed at
/// its end, and the cycles in it are not counted.
///
/// # Errors
/// Returns an error if the recording cannot be read or this build cannot create its scheduler.
pub fn read_run<R: BufRead>(open: Open<'_, R>, registry: &Registry) -> Result<RunResult, ReplayError> {
    let mut branch = BranchReader::open(open)?;
    let mut replayer = Replayer::new(branch.header(), registry, false)?;
    let mut log = RunLog::new(replayer.scheduler(), replayer.now());

    while let Some(record) = branch.next_record()? {
        match record {
            Record::Input { at, input, .. } => {
                log.on_input(at, &input);
                replayer.input(at, *input);
            }
            Record::Snapshot(snapshot) if !snapshot.is_continuous() => {
                let before = replayer.scheduler().counts();
                for change in replayer.restore_with_changes(&snapshot)? {
                    log.on_input(snapshot.at, &change);
                }
                log.skip_cycles(before, replayer.scheduler().counts());
            }
            _ => {}
        }
    }
    Ok(log.finish(replayer.scheduler(), replayer.now()))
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
