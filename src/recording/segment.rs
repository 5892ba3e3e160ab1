//! Groups recorded inputs into segments. A replay applies one segment per operation.

use schedscope_api::{Kind, NamespacedName, Time};
use schedscope_scheduler::framework::extender::ExtenderResponse;
use schedscope_scheduler::input::{Command, Input};

use crate::record::Record;

/// The kind of a segment, determined by its first input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SegmentKind {
    /// The initial cluster state.
    Load,
    /// A whole scheduling cycle, or the rest of one.
    Cycle,
    /// One phase of a scheduling cycle.
    Phase,
    /// A timeout only.
    Timeout,
    /// A cluster change, a response, or any other command.
    Other,
}

impl SegmentKind {
    const fn from_input(input: &Input) -> Self {
        match input {
            Input::Command(Command::ScheduleOne) => Self::Cycle,
            Input::Command(Command::NextPhase | Command::Pop(_)) => Self::Phase,
            Input::Timeout => Self::Timeout,
            _ => Self::Other,
        }
    }
}

/// A segment: related inputs and the state digests recorded between them.
#[derive(Clone, Debug)]
pub struct Segment {
    /// The number of the first input in the file, from 1.
    pub number: u64,
    /// The time of the last input.
    pub at: Time,
    /// The segment kind.
    pub kind: SegmentKind,
    /// Input and digest records only.
    pub records: Vec<Record>,
}

impl PartialEq for Segment {
    fn eq(&self, other: &Self) -> bool {
        // The first input identifies a segment within a recording.
        (self.number, self.records.len()) == (other.number, other.records.len())
    }
}

impl Eq for Segment {}

impl Segment {
    /// Creates an empty segment for `first`, which is input number `number` of the recording.
    pub const fn starting_with(number: u64, at: Time, first: &Input) -> Self {
        let is_load = number == 1 && matches!(first, Input::Added(_));
        let kind = if is_load { SegmentKind::Load } else { SegmentKind::from_input(first) };
        Self { number, at, kind, records: Vec::new() }
    }

    /// Whether the next input of the recording belongs to this segment.
    pub fn continues_with(&self, at: Time, input: &Input) -> bool {
        match self.kind {
            SegmentKind::Load => matches!(input, Input::Added(_)),
            _ => SegmentKind::from_input(input) == SegmentKind::Other && self.at == at,
        }
    }

    /// Appends an input with the checksum of its effects.
    pub fn push_input(&mut self, at: Time, input: Box<Input>, decided: Option<u32>) {
        self.at = at;
        self.records.push(Record::Input { at, input, decided });
    }

    /// Whether the segment runs a scheduling cycle or phase.
    pub const fn is_step(&self) -> bool {
        matches!(self.kind, SegmentKind::Cycle | SegmentKind::Phase)
    }

    /// Returns the extender responses in the segment.
    pub fn extender_responses(&self) -> impl Iterator<Item = &ExtenderResponse> {
        self.inputs().filter_map(|input| match input {
            Input::ExtenderResponded { answer, .. } => Some(answer),
            _ => None,
        })
    }

    /// Returns the segment's inputs.
    pub fn inputs(&self) -> impl Iterator<Item = &Input> {
        self.timed_inputs().map(|(_, input, _)| input)
    }

    /// Returns each input with its time and the checksum of its effects.
    pub fn timed_inputs(&self) -> impl Iterator<Item = (Time, &Input, Option<u32>)> {
        self.records.iter().filter_map(|record| match record {
            Record::Input { at, input, decided } => Some((*at, &**input, *decided)),
            _ => None,
        })
    }

    /// Returns the objects that the segment adds, updates or deletes. Empty for the initial cluster state.
    pub fn changed(&self) -> Vec<(Kind, NamespacedName)> {
        if self.kind == SegmentKind::Load {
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
