//! The record types of a recording.

use std::sync::Arc;

use indexmap::IndexMap;

use schedscope_api::Time;
use schedscope_scheduler::input::{Command, Input};

use super::mark::Mark;
use super::snapshot::RecordedSnapshot;

/// One line of a recording after the first, or the lines of a snapshot.
#[derive(Clone, Debug, PartialEq)]
pub enum Record {
    /// An input to the scheduler.
    Input {
        /// Time of the input.
        at: Time,
        /// The input. Boxed because it is much larger than the other variants.
        input: Box<Input>,
        /// The checksum of the resulting effects, or `None` if there were none. See
        /// [`decisions_checksum`](super::decisions_checksum).
        decided: Option<u32>,
    },
    /// The state of the scheduler after the inputs so far, component by component.
    Digest {
        /// Number of preceding inputs in the file.
        inputs: u64,
        /// The digest of each component.
        parts: IndexMap<String, u64>,
    },
    /// The whole state of the scheduler. It starts a segment.
    Snapshot(Arc<RecordedSnapshot>),
    /// A marker, a note or a change.
    Mark(Mark),
    /// The session was rewound to its state after an earlier input. Later records continue from that state.
    Rewind {
        /// The number of that input in the file, starting at 1. 0 is a scheduler that has no state yet.
        input: u64,
    },
    /// The recording is complete.
    End {
        /// Number of inputs in the file.
        inputs: u64,
        /// Why the recording ended.
        reason: String,
    },
}

/// The kind of an input group, determined by its first record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InputGroupKind {
    /// The initial cluster state, and the arming of a session that operates from the start.
    Load,
    /// A snapshot that no input leads to: the first, or one after a gap. The group has no inputs.
    Restore,
    /// A whole scheduling cycle, or the rest of one.
    Cycle,
    /// One phase of a scheduling cycle.
    Phase,
    /// Another configuration, or the end of observing. The scheduler may then forget its last cycle.
    Reconfigure,
    /// A timeout only.
    Timeout,
    /// A cluster change, a response, or any other command.
    Other,
}

impl InputGroupKind {
    /// Returns the kind of group that `input` starts, before [`Self::at_start`] or [`Self::after_start`].
    pub(crate) const fn from_input(input: &Input) -> Self {
        match input {
            Input::Added(_) => Self::Load,
            Input::Command(Command::Operate | Command::Configure { .. } | Command::SetWeight { .. }) => {
                Self::Reconfigure
            }
            Input::Command(Command::ScheduleOne) => Self::Cycle,
            Input::Command(Command::NextPhase | Command::Pop(_) | Command::Reevaluate(_)) => Self::Phase,
            Input::Timeout => Self::Timeout,
            _ => Self::Other,
        }
    }

    /// Returns the kind of group that the input starts if it is the first of its session.
    #[must_use]
    pub const fn at_start(self) -> Self {
        if matches!(self, Self::Reconfigure) { Self::Load } else { self }
    }

    /// Returns the kind of group that the same input starts later in a session.
    #[must_use]
    pub const fn after_start(self) -> Self {
        if matches!(self, Self::Load) { Self::Other } else { self }
    }
}
