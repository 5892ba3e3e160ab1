//! The snapshots of a recording: the scheduler's state, at the start of each segment.
//!
//! A snapshot has a first line with the digests, and then one line for each object, text, command and input, and
//! for each part of the state. It is kept as text until it is restored, because most readers skip it.

use std::fmt;

use indexmap::IndexMap;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use schedscope_api::{ObjectStore, Time};
use schedscope_files::InputBudget;
use schedscope_scheduler::input::Input;
use schedscope_scheduler::state::StateSnapshot;

use super::decode;

/// Upper bound of the memory for parsed JSON, as a multiple of the length of its text.
const PARSED_SIZE_FACTOR: u64 = 32;

/// Inputs that are missing from a recording.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Gap {
    /// This number of inputs was lost.
    Lost(u64),
    /// The number is unknown, for example because the process was killed.
    Unknown,
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Lost(1) => f.write_str("1 input lost"),
            Self::Lost(count) => write!(f, "{count} inputs lost"),
            Self::Unknown => f.write_str("an unknown number of inputs lost"),
        }
    }
}

/// A line with a valid checksum whose content cannot be used.
#[derive(Clone, Debug, Default, PartialEq, Eq, thiserror::Error)]
#[error("line {line} is damaged: {reason}")]
pub struct InvalidRecord {
    /// The line number, starting at 1.
    pub line: u64,
    /// A description of the problem.
    pub reason: String,
}

/// A snapshot in a recording.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordedSnapshot {
    /// The time of the snapshot.
    pub at: Time,
    /// Number of preceding inputs in the file.
    pub inputs: u64,
    /// The digest of each component of the state.
    pub digest: IndexMap<String, u64>,
    /// The inputs that were lost just before the snapshot, if any.
    pub gap: Option<Gap>,
    /// Whether no input and no other snapshot leads to this one.
    pub is_first: bool,
    /// Whether a scheduler that started by observing operates the cluster. An index needs this without decoding the state.
    pub(crate) is_operating: bool,
    /// The number of its first line.
    pub line: u64,
    /// Number of lines after the first.
    pub n_lines: u64,
    /// Those lines, each with its checksum and its line feed.
    pub(crate) body: Vec<u8>,
}

impl RecordedSnapshot {
    /// Returns whether replaying the preceding inputs leads to this state. If not, a replay must restore it.
    pub const fn is_continuous(&self) -> bool {
        self.gap.is_none() && !self.is_first
    }

    /// Returns the name of the marker that shows the gap before this snapshot, if there is one.
    pub fn gap_marker(&self) -> Option<String> {
        self.gap.map(|gap| format!("gap: {gap}"))
    }

    /// Decodes the state.
    ///
    /// # Errors
    /// Returns an error if a line is invalid, or the parsed state would exceed `--max-input-size`.
    pub fn decode(&self) -> Result<StateSnapshot, InvalidRecord> {
        let mut snapshot = StateSnapshot::default();
        let mut state = String::new();
        for (line, text) in (self.line + 1..).zip(self.lines()) {
            decode::snapshot_line(text, &mut snapshot, &mut state)
                .map_err(|error| InvalidRecord { line, reason: error.to_string() })?;
        }
        let parsed_size = (state.len() as u64).saturating_mul(PARSED_SIZE_FACTOR);
        InputBudget::default().check(parsed_size).map_err(|error| self.invalid(&error))?;
        snapshot.state = serde_json::from_str(&state).map_err(|error| self.invalid(&error))?;
        Ok(snapshot)
    }

    /// Decodes the objects as the watches last reported them, without the other versions that the state refers to.
    pub(crate) fn objects(&self) -> Result<ObjectStore, InvalidRecord> {
        let StateSnapshot { objects, state, inputs, .. } = self.decode()?;
        let invalid = || self.invalid(&"its list of objects is invalid");

        let mut store = ObjectStore::default();
        for index in state.get("objects").and_then(Value::as_array).ok_or_else(invalid)? {
            let object = index.as_u64().and_then(|index| objects.get(usize::try_from(index).ok()?));
            store.insert(object.ok_or_else(invalid)?.clone());
        }

        // The state is that at the start of an unfinished cycle.
        for (_, input) in inputs {
            match input {
                Input::Added(object) | Input::Updated { new: object, .. } => store.insert(object),
                Input::Deleted(object) => store.remove(object.kind(), &object.key()),
                _ => None,
            };
        }
        Ok(store)
    }

    /// Returns the lines after the first, without their line feeds.
    pub(crate) fn lines(&self) -> impl Iterator<Item = &[u8]> {
        self.body.split(|byte| *byte == b'\n').filter(|line| !line.is_empty())
    }

    pub(crate) fn invalid(&self, cause: &dyn fmt::Display) -> InvalidRecord {
        InvalidRecord { line: self.line, reason: format!("its snapshot cannot be restored: {cause}") }
    }
}
