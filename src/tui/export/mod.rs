//! Exports a recording: the console rendered off-screen as a web page ([`html`]), asciicast ([`cast`]) or SVG
//! ([`svg`], [`animation`]), or the cycle traces as a report ([`markdown`]).
//!
//! The output depends only on the recording and the options, not on a clock, the environment or a terminal.
//! The same recording produces the same bytes everywhere.

use std::path::{Path, PathBuf};

use schedscope_api::Duration;
use schedscope_debugger::PositionSpec;
use schedscope_sandbox::job::Canceled;
use schedscope_scheduler::trace::CycleOutcome;
use schedscope_session::SpawnError;

use crate::widgets::text::reading_time;

pub mod animation;
pub mod ansi;
pub mod cast;
pub mod format;
pub mod html;
pub mod markdown;
pub mod offscreen;
pub mod playback;
mod runs;
pub mod svg;

pub use schedscope_recording::ReplayError;

const MAX_FRAMES: usize = 300;

/// The kind of file that an export writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// An interactive web page for stepping through the recording.
    Html,
    /// A report of the cycles.
    Markdown,
    /// An asciicast.
    Cast,
    /// An SVG of one position.
    Svg,
    /// An SVG that plays by itself.
    Animation,
}

impl Format {
    /// Returns the format that a file's extension stands for. An SVG of a part of the recording is animated.
    pub fn of_file(path: &Path, range: &Range) -> Option<Self> {
        Some(match path.extension()?.to_str()?.to_ascii_lowercase().as_str() {
            "html" | "htm" => Self::Html,
            "md" | "markdown" => Self::Markdown,
            "cast" => Self::Cast,
            "svg" if *range == Range::default() => Self::Svg,
            "svg" => Self::Animation,
            _ => return None,
        })
    }

    /// Returns the usual extension, without a dot.
    pub const fn extension(self) -> &'static str {
        match self {
            Self::Html => "html",
            Self::Markdown => "md",
            Self::Cast => "cast",
            Self::Svg | Self::Animation => "svg",
        }
    }
}

/// The arguments of `:export` for a session.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExportRequest {
    /// The file.
    pub path: PathBuf,
    /// Its format.
    pub format: Format,
    /// The part of the current branch.
    pub range: Range,
    /// Whether names become pseudonyms.
    pub redacts: bool,
}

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
    /// The requested branch does not exist.
    #[error("the recording has no branch {0}")]
    BranchNotFound(usize),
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
    /// The range is too long for a web page.
    #[error("too long for one page, which holds about 200 scheduling cycles: select a part with {flags}")]
    PageTooLong {
        /// The flags that select a range, with values that fit if such are known.
        flags: String,
    },
    /// The scan of the recording cannot be started.
    #[error(transparent)]
    Scan(#[from] SpawnError),
    /// The job was canceled.
    #[error(transparent)]
    Canceled(#[from] Canceled),
    /// Writing the output failed. The error of a file names it.
    #[error(transparent)]
    Write(#[from] std::io::Error),
}

/// An inclusive range of positions in a recording.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Range {
    /// The number of the branch, or `None` for the last. A marker on another branch takes precedence.
    pub branch: Option<usize>,
    /// The first position.
    pub from: PositionSpec,
    /// The last position.
    pub to: PositionSpec,
}

impl Range {
    /// Creates a range on the last branch.
    pub const fn new(from: PositionSpec, to: PositionSpec) -> Self {
        Self { branch: None, from, to }
    }
}

impl Default for Range {
    fn default() -> Self {
        Self::new(PositionSpec::Start, PositionSpec::End)
    }
}

/// How long frames are shown. Limits are needed because simulated cycles are microseconds apart, while backoffs
/// take minutes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pacing {
    /// The speedup factor.
    pub speed: u32,
    /// Minimum duration of a frame.
    pub frame_min: Duration,
    /// Maximum duration of a frame, unless its notice takes longer to read.
    pub frame_max: Duration,
}

impl Default for Pacing {
    fn default() -> Self {
        Self { speed: 1, frame_min: Duration::from_millis(500), frame_max: Duration::from_secs(2) }
    }
}

impl Pacing {
    /// Returns the duration in milliseconds of a frame that lasted for `recorded` and has this notice.
    fn frame_millis(self, recorded: Duration, notice: &str) -> u64 {
        let least = millis(self.frame_min);
        let paced =
            (millis(recorded) / u64::from(self.speed.max(1))).clamp(least, millis(self.frame_max).max(least));
        paced.max(millis(reading_time(notice)))
    }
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
        CycleOutcome::ResizeFits { node } => format!("resize fits on {node}"),
        CycleOutcome::Unschedulable { nominated_node: Some(node), .. } => {
            format!("unschedulable, nominated to {node}")
        }
        CycleOutcome::Unschedulable { nominated_node: None, .. } => "unschedulable".to_owned(),
        CycleOutcome::Error { .. } => "error".to_owned(),
        CycleOutcome::Abandoned => "abandoned".to_owned(),
        CycleOutcome::Skipped { .. } => "skipped".to_owned(),
    }
}

/// Converts a duration to whole milliseconds.
fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
