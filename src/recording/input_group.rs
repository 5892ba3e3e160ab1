//! Groups related inputs. A replay applies one input group per operation.

use schedscope_api::{Duration, Kind, NamespacedName, Time};
use schedscope_scheduler::framework::extender::ExtenderResponse;
use schedscope_scheduler::input::Input;

use crate::lazy::LazyRecord;
pub use crate::record::InputGroupKind;
use crate::record::Record;
use crate::snapshot::RecordedSnapshot;

/// The pause after which a new object is a change of the cluster, and no longer part of its initial state.
const MAX_LOAD_PAUSE: Duration = Duration::from_millis(100);

/// Related inputs, and the digests and snapshots that were recorded between them.
#[derive(Clone, Debug)]
pub struct InputGroup {
    /// The number of the first input in the file, from 1. For a group without inputs, that of the preceding input.
    pub number: u64,
    /// The time of the last input.
    pub at: Time,
    /// The kind.
    pub kind: InputGroupKind,
    /// Inputs, digests and snapshots only.
    pub records: Vec<LazyRecord>,
}

impl PartialEq for InputGroup {
    fn eq(&self, other: &Self) -> bool {
        // The first input identifies a group within a recording.
        (self.number, self.kind, self.records.len()) == (other.number, other.kind, other.records.len())
    }
}

impl Eq for InputGroup {}

impl InputGroup {
    /// Creates an empty group for `first`, which is input number `number` of the session.
    pub const fn starting_with(number: u64, at: Time, first: &Input) -> Self {
        let kind = InputGroupKind::from_input(first);
        Self {
            number,
            at,
            kind: if number == 1 { kind.at_start() } else { kind.after_start() },
            records: Vec::new(),
        }
    }

    /// Whether the next input belongs to this group.
    pub fn continues_with(&self, at: Time, input: &Input) -> bool {
        self.continues_with_kind(at, InputGroupKind::from_input(input))
    }

    /// Like `continues_with`, for an input of which only the [kind](crate::lazy::LazyInput::kind) is decoded.
    pub fn continues_with_kind(&self, at: Time, kind: InputGroupKind) -> bool {
        match self.kind {
            // A sandbox's controllers update objects, such as a budget's status, before they create the initial pods.
            InputGroupKind::Load if kind == InputGroupKind::Other => self.at == at,
            InputGroupKind::Load => {
                kind.at_start() == InputGroupKind::Load && at.saturating_since(self.at) < MAX_LOAD_PAUSE
            }
            InputGroupKind::Restore => false,
            _ => kind.after_start() == InputGroupKind::Other && self.at == at,
        }
    }

    /// Appends an input with the checksum of its effects.
    pub fn push_input(&mut self, at: Time, input: Box<Input>, decided: Option<u32>) {
        self.at = at;
        self.records.push(LazyRecord::Decoded(Record::Input { at, input, decided }));
    }

    /// Whether the group runs a scheduling cycle or phase.
    pub const fn is_step(&self) -> bool {
        matches!(self.kind, InputGroupKind::Cycle | InputGroupKind::Phase)
    }

    /// Returns the last snapshot in the group, and the records after it.
    pub fn split_at_snapshot(&self) -> Option<(&RecordedSnapshot, &[LazyRecord])> {
        self.records.iter().enumerate().rev().find_map(|(index, record)| match record {
            LazyRecord::Decoded(Record::Snapshot(snapshot)) => {
                Some((&**snapshot, self.records.get(index + 1..)?))
            }
            _ => None,
        })
    }

    /// Returns the extender responses in the group.
    pub fn extender_responses(&self) -> impl Iterator<Item = &ExtenderResponse> {
        self.inputs().filter_map(|input| match input {
            Input::ExtenderResponded { answer, .. } => Some(answer),
            _ => None,
        })
    }

    /// Returns the inputs.
    pub fn inputs(&self) -> impl DoubleEndedIterator<Item = &Input> {
        self.timed_inputs().map(|(_, input, _)| input)
    }

    /// Returns each input with its time and the checksum of its effects. An input that cannot be decoded is omitted:
    /// replaying the group reports it.
    pub fn timed_inputs(&self) -> impl DoubleEndedIterator<Item = (Time, &Input, Option<u32>)> {
        self.records.iter().filter_map(|record| match record.get() {
            Ok(Record::Input { at, input, decided }) => Some((*at, &**input, *decided)),
            _ => None,
        })
    }

    /// Returns the objects that the group adds, updates or deletes. Empty for the initial cluster state.
    pub fn changed(&self) -> Vec<(Kind, NamespacedName)> {
        if self.kind == InputGroupKind::Load {
            Vec::new()
        } else {
            self.inputs().filter_map(changed_object).collect()
        }
    }
}

/// Returns the object that `input` adds, updates or deletes.
pub fn changed_object(input: &Input) -> Option<(Kind, NamespacedName)> {
    match input {
        Input::Added(object) | Input::Updated { new: object, .. } | Input::Deleted(object) => {
            Some((object.kind(), object.key()))
        }
        _ => None,
    }
}
