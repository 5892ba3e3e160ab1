//! Exports a recording: the console rendered off-screen as asciicast ([`cast`]) or SVG ([`svg`],
//! [`animation`]), or the cycle traces as a report ([`markdown`]).
//!
//! The output depends only on the recording and the options, not on a clock, the environment or a terminal.
//! The same recording produces the same bytes everywhere.

use std::io::BufRead;
use std::ops::ControlFlow;

use schedscope_api::Duration;
use schedscope_debugger::PositionSpec;
use schedscope_scheduler::framework::runtime::Registry;
use schedscope_scheduler::trace::CycleOutcome;
use schedscope_scheduler::view::{CycleSummary, View};
use schedscope_session::{RunState, SessionView, Speed};

use crate::export::playback::{Mark, Outline, PlaybackPoint};

pub mod animation;
pub mod ansi;
pub mod cast;
pub mod markdown;
pub mod offscreen;
pub mod playback;
pub mod svg;

pub use schedscope_recording::ReplayError;

const MAX_FRAMES: usize = 300;

/// An error from exporting a recording.
#[derive(Debug, thiserror::Error)]
pub enum ExportError {
    /// The recording cannot be replayed.
    #[error(transparent)]
    Replay(#[from] ReplayError),
    /// The requested position does not exist.
    #[error("the recording has no {position}: {there}")]
    PositionNotFound {
        /// The requested position.
        position: PositionSpec,
        /// A description of the available positions.
        there: String,
    },
    /// The end of the range precedes its start.
    #[error("{to} is not after {from}")]
    Backwards {
        /// The start of the range.
        from: PositionSpec,
        /// The end of the range.
        to: PositionSpec,
    },
    /// The range is too long for an animation.
    #[error("an animation has at most {MAX_FRAMES} frames: select a part with --from and --to")]
    TooManyFrames,
    /// Writing the output failed.
    #[error("writing: {0}")]
    Write(#[from] std::io::Error),
}

/// An inclusive range of positions in a recording.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Range {
    /// The first position.
    pub from: PositionSpec,
    /// The last position.
    pub to: PositionSpec,
}

impl Default for Range {
    fn default() -> Self {
        Self { from: PositionSpec::Start, to: PositionSpec::End }
    }
}

/// How long frames are shown. Limits are needed because simulated cycles are microseconds apart, while backoffs
/// take minutes.
#[derive(Clone, Copy, Debug)]
pub struct Pacing {
    /// The speedup factor.
    pub speed: u32,
    /// Minimum duration of a frame.
    pub frame_min: Duration,
    /// Maximum duration of a frame.
    pub frame_max: Duration,
}

impl Pacing {
    /// Returns the duration in milliseconds of a frame that lasted for `recorded`.
    fn frame_millis(self, recorded: Duration) -> u64 {
        let least = millis(self.frame_min);
        (millis(recorded) / u64::from(self.speed.max(1))).clamp(least, millis(self.frame_max).max(least))
    }
}

/// Replays a recording and calls `observer` at each position in the range, including both ends.
fn play_range(
    outline: &Outline,
    reader: impl BufRead,
    registry: &Registry,
    range: &Range,
    observer: &mut dyn FnMut(&PlaybackPoint<'_>) -> Result<(), ExportError>,
) -> Result<(), ExportError> {
    let mut has_begun = false;
    let mut has_ended = false;
    let mut is_whole = false;
    let mut cycles = 0;
    let mut failure = None;

    outline.play(reader, registry, &mut |point| {
        cycles = point.scheduler().counts().cycles;
        let is_last = point.has_reached(&range.to);
        has_begun |= point.has_reached(&range.from);
        if has_begun && let Err(error) = observer(point) {
            failure = Some(error);
            return ControlFlow::Break(());
        }

        has_ended |= is_last;
        is_whole |= point.next_at.is_none();
        if is_last { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    })?;
    if let Some(error) = failure {
        return Err(error);
    }

    let missing = |position: &PositionSpec| ExportError::PositionNotFound {
        position: position.clone(),
        there: available_positions(outline, position, cycles),
    };
    match (has_begun, has_ended) {
        (true, true) => Ok(()),
        // If the replay reached the end of the recording, the start position does not exist.
        (false, true) if !is_whole => {
            Err(ExportError::Backwards { from: range.from.clone(), to: range.to.clone() })
        }
        (false, _) => Err(missing(&range.from)),
        (true, false) => Err(missing(&range.to)),
    }
}

/// Describes the available positions, for the error about a missing one.
fn available_positions(outline: &Outline, position: &PositionSpec, cycles: u64) -> String {
    match position {
        PositionSpec::Cycle(_) => format!("it has {cycles} cycles"),
        PositionSpec::Input(_) => format!("it has {} inputs", outline.inputs),
        PositionSpec::Marker(_) => {
            let markers: Vec<&str> = outline.markers().collect();
            if markers.is_empty() {
                "it has no markers".to_owned()
            } else {
                format!("its markers are {}", markers.join(", "))
            }
        }
        PositionSpec::Time(time) if *time < outline.header.start => {
            format!("it starts at {}", outline.header.start.to_rfc3339())
        }
        PositionSpec::TimeOfDay(_) => {
            format!("it covers {} to {}", outline.header.start.to_rfc3339(), outline.last.to_rfc3339())
        }
        _ => "it ends earlier".to_owned(),
    }
}

/// Builds the console's view of a position. Markers and notes become notices, which `number` counts.
fn session_view(point: &PlaybackPoint<'_>, state: RunState, speed: Speed, number: &mut u64) -> SessionView {
    let message: Vec<String> = point
        .marks
        .iter()
        .map(|mark| match mark {
            Mark::Marker(name) => format!("marker {name}"),
            Mark::Note(text) => text.clone(),
        })
        .collect();
    *number += u64::from(!message.is_empty());
    let notice = (!message.is_empty()).then(|| (*number, message.join("; ")));
    point.view(state, speed, notice)
}

/// Returns the summaries of the finished cycles after cycle `number`, in order.
fn attempts_since(view: &View, number: u64) -> Vec<CycleSummary> {
    view.history.iter().filter(|line| line.number > number).cloned().collect()
}

/// Describes an outcome.
fn outcome_text(outcome: &CycleOutcome, is_predicted: bool) -> String {
    match outcome {
        CycleOutcome::Binding { node } | CycleOutcome::Bound { node } if is_predicted => {
            format!("predicted for {node}")
        }
        _ if is_predicted => format!("predicted: {}", outcome_text(outcome, false)),
        CycleOutcome::InProgress => "in progress".to_owned(),
        CycleOutcome::Tried { node } => format!("fits on {node}"),
        CycleOutcome::Waiting { node } => format!("waiting on {node}"),
        CycleOutcome::Binding { node } => format!("is being bound to {node}"),
        CycleOutcome::Bound { node } => format!("bound to {node}"),
        CycleOutcome::Unschedulable { nominated_node: Some(node), .. } => {
            format!("unschedulable, nominated to {node}")
        }
        CycleOutcome::Unschedulable { nominated_node: None, .. } => "unschedulable".to_owned(),
        CycleOutcome::Error { .. } => "error".to_owned(),
        CycleOutcome::Skipped { .. } => "skipped".to_owned(),
    }
}

/// Converts a duration to whole milliseconds.
fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
