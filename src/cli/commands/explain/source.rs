//! The cluster that the flags select, as the source of an explanation.

use std::cell::OnceCell;

use schedscope_analysis::explain::{HistoryRole, RecordedCycle, Source, SourcePosition};
use schedscope_analysis::subject::SubjectName;
use schedscope_debugger::{Debugger, PositionSpec};
use schedscope_reconstruction::{PodEvent, PodHistory};
use schedscope_sandbox::Sandbox;
use schedscope_session::cycle_in_replay;

use crate::cli::program::Program;
use crate::cli::sources::analysis_target::{AnalysisArgs, AnalysisTarget};
use crate::cli::sources::recorded_state::RecordedPosition;

/// Files, a live cluster or a position in a recording. It is loaded only if the answer needs its state.
pub(super) struct FlagSource<'a> {
    args: &'a AnalysisArgs,
    program: &'a Program,
    recording: Option<&'a RecordedPosition>,
    position: SourcePosition,
    /// The recording at its position, if it took a replay to find the time of that.
    pub replay: Option<Debugger>,
    pub loaded: OnceCell<&'static AnalysisTarget>,
}

impl<'a> FlagSource<'a> {
    pub fn new(
        args: &'a AnalysisArgs,
        recording: Option<&'a RecordedPosition>,
        name: &SubjectName,
        program: &'a Program,
    ) -> anyhow::Result<Self> {
        let mut position =
            SourcePosition { time: None, history: HistoryRole::Background, needs_replay: true };
        let mut replay = None;

        if let Some(recording) = recording
            && is_as_recorded(args, recording, name)
        {
            replay = recording.time.is_none().then(|| recording.replay(program)).transpose()?;
            if recording.position != PositionSpec::End {
                position.time = recording.time.or_else(|| Some(replay.as_ref()?.target().now()));
            }
            position.history = HistoryRole::Events;
        }
        Ok(Self { args, program, recording, position, replay, loaded: OnceCell::new() })
    }
}

/// Returns whether the state at the position is the one that the watch events have at its time.
fn is_as_recorded(args: &AnalysisArgs, recording: &RecordedPosition, name: &SubjectName) -> bool {
    // In a simulation, many steps have one time. A position among them selects a state.
    let has_own_time =
        recording.time.is_some() || recording.position == PositionSpec::End || recording.is_observed();
    !args.run && !args.input.gates.is_set() && (has_own_time || name.as_node().is_some())
}

impl Source for FlagSource<'_> {
    type Error = anyhow::Error;

    fn position(&self) -> SourcePosition {
        self.position
    }

    fn state(&self) -> anyhow::Result<Sandbox> {
        let target = AnalysisTarget::load_at(self.args, self.recording, self.program)?;
        Ok(self.loaded.get_or_init(|| target).cluster.clone().into_reported())
    }

    fn has_observed(&self, decision: Option<&PodEvent>) -> bool {
        self.recording.is_some_and(|RecordedPosition { index, .. }| {
            index.has_only_observed() || decision.is_some_and(|it| index.is_observed_at(it.received))
        })
    }

    fn recorded_cycle(&self, pod: &PodHistory) -> anyhow::Result<Option<RecordedCycle>> {
        Ok(match (&self.replay, self.recording) {
            (Some(replay), _) => cycle_in_replay(replay, &pod.pod),
            (None, Some(recording)) => {
                cycle_in_replay(&replay_while_pending(recording, pod, self.program)?, &pod.pod)
            }
            (None, None) => None,
        })
    }
}

/// Replays the segments from a pod's first event to the one that settled it, or else to the end.
fn replay_while_pending(
    recording: &RecordedPosition,
    pod: &PodHistory,
    program: &Program,
) -> anyhow::Result<Debugger> {
    let segments = recording.index.segments();
    let last = pod
        .settled()
        .map_or(segments.len().saturating_sub(1), |event| recording.index.segment_at(event.received));
    let first = pod.events.first().and_then(|event| segments.iter().position(|it| it.end >= event.at));
    // The cycle of a pod that was already pending can precede its first event.
    let first = first.unwrap_or(0).min(last).saturating_sub(1);
    let (_, replay) = recording.replay_segments(first..=last, PositionSpec::End, program)?;
    Ok(replay)
}
