//! A recording loaded into memory for the console, split into segments that form a history.
//!
//! A segment's result is only known after executing it. A background thread ([`scan`]) executes all segments
//! ahead of the user, compares them with the recording, and creates checkpoints so that seeking is fast.

pub mod bundled;
pub mod scan;

use std::collections::{BTreeMap, BTreeSet};
use std::io::BufRead;
use std::sync::Arc;

use schedscope_api::{Str, Time};
use schedscope_recording::files::InputBudget;
use schedscope_recording::segment::{Segment, SegmentKind};
use schedscope_recording::{Header, HeaderError, MarkKind, ReadError, Record, RecordingReader};
use schedscope_scheduler::framework::runtime::Registry;

use crate::history::{BranchId, Entry, History, HistoryLimits};
use crate::marks::Mark;
use crate::operation::{ExternalInput, Operation, OperationSummary};
use crate::replay::Replay;
use crate::target::Target;

/// How a recording ends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ending {
    /// Ended normally, with the reason.
    Complete(String),
    /// Truncated, with the read error.
    Truncated(String),
    /// Corrupt, with the read error. The preceding records were loaded.
    Corrupt(String),
}

/// A branch of a recording: the initial one, or one that starts where the session rewound to.
#[derive(Clone, Debug)]
pub struct RecordedBranch {
    /// The parent branch and the position, in segments, of the fork.
    pub parent: Option<(usize, usize)>,
    /// The branch's segments.
    pub segments: Vec<Arc<Segment>>,
}

impl RecordedBranch {
    fn end(&self) -> usize {
        self.parent.map_or(0, |(_, at)| at) + self.segments.len()
    }
}

/// A recording in memory.
#[derive(Clone, Debug)]
pub struct RecordedSession {
    /// The recording's header.
    pub header: Header,
    /// Branches, in order of creation.
    pub branches: Vec<RecordedBranch>,
    /// Markers and notes, in file order.
    pub marks: Vec<Mark>,
    /// How the recording ends.
    pub ending: Ending,
    /// Number of inputs in the file.
    pub n_inputs: u64,
}

impl RecordedSession {
    /// Reads a recording. A truncated or corrupt one is read up to the error.
    ///
    /// # Errors
    /// Returns an error if the input is not a recording, has an unsupported version, or cannot be read.
    pub fn read(reader: impl BufRead) -> Result<Self, ReadError> {
        let mut reader = RecordingReader::new(reader)?;
        let mut records = Vec::new();
        let budget = InputBudget::default();
        let ending = loop {
            budget.check(reader.bytes_read()).map_err(|error| ReadError::Io(error.into()))?;
            match reader.next_entry() {
                Ok(Some(entry)) => records.push(entry.record),
                Ok(None) => break Ending::Complete(String::new()),
                Err(error @ ReadError::Truncated { .. }) => break Ending::Truncated(error.to_string()),
                Err(error @ ReadError::Io(_)) => return Err(error),
                Err(error) => break Ending::Corrupt(error.to_string()),
            }
        };
        let rewind_targets = records.iter().filter_map(|record| match record {
            Record::Rewind { input } => Some(*input),
            _ => None,
        });
        let mut segmenter = Segmenter::new(rewind_targets.collect());
        let mut session_end = None;
        for record in records {
            if let Record::End { reason, .. } = &record {
                session_end = Some(reason.clone());
            }
            segmenter.push(record);
        }
        segmenter.close();
        let Segmenter { branches, marks, number: n_inputs, .. } = segmenter;
        let ending = match (ending, session_end) {
            (Ending::Complete(_), Some(reason)) => Ending::Complete(reason),
            (ending, _) => ending,
        };
        Ok(Self { header: reader.header().clone(), branches, marks, ending, n_inputs })
    }

    /// Returns a replay that is positioned before the first input.
    pub(crate) fn initial_target(&self, registry: &Registry) -> Result<Target, HeaderError> {
        Ok(Target::Replay(Replay::new(self.header.scheduler(registry, true)?, &self.header)))
    }

    /// Builds a history that contains all segments. It is positioned on the final branch, just after the initial
    /// cluster is loaded.
    pub(crate) fn history(
        &self,
        registry: &Registry,
        limits: HistoryLimits,
    ) -> Result<History<Target>, HeaderError> {
        let mut history = History::new(self.initial_target(registry)?, limits);
        for branch in &self.branches {
            let parent = branch.parent.map(|(branch, at)| (BranchId(branch), at));
            let entries = branch.segments.iter().map(|segment| Entry {
                op: Operation::Recorded(Arc::clone(segment)),
                external: ExternalInput::default(),
                // The other fields are set when the segment is executed.
                summary: OperationSummary {
                    at: segment.at,
                    changed: segment.changed().into(),
                    ..OperationSummary::default()
                },
            });
            history.add_recorded_branch(parent, entries);
        }
        let first = self.branches.first().and_then(|branch| branch.segments.first());
        let position = usize::from(first.is_some_and(|segment| segment.kind == SegmentKind::Load));
        history.seek_in(BranchId(self.branches.len().saturating_sub(1)), position);
        Ok(history)
    }
}

/// Splits records into segments and branches.
#[derive(Default)]
struct Segmenter {
    rewind_targets: BTreeSet<u64>,
    /// Branch and position of each input that is the target of a rewind.
    positions: BTreeMap<u64, (usize, usize)>,
    branches: Vec<RecordedBranch>,
    marks: Vec<Mark>,
    open: Option<Segment>,
    /// Whether the next input starts a new segment.
    must_split: bool,
    /// Target of the latest rewind, until the next input.
    pending_rewind: Option<(usize, usize)>,
    number: u64,
}

impl Segmenter {
    fn new(rewind_targets: BTreeSet<u64>) -> Self {
        Self {
            rewind_targets,
            positions: BTreeMap::from([(0, (0, 0))]),
            branches: vec![RecordedBranch { parent: None, segments: Vec::new() }],
            ..Self::default()
        }
    }

    fn close(&mut self) {
        self.must_split = false;
        let (Some(segment), Some(branch)) = (self.open.take(), self.branches.last_mut()) else { return };
        branch.segments.push(Arc::new(segment));
    }

    /// Returns the current branch and position, counting the open segment.
    fn position(&self) -> (usize, usize) {
        self.pending_rewind.unwrap_or_else(|| {
            let end = self.branches.last().map_or(0, RecordedBranch::end);
            (self.branches.len().saturating_sub(1), end + usize::from(self.open.is_some()))
        })
    }

    fn push(&mut self, record: Record) {
        match record {
            Record::Input { at, input, decided } => {
                let is_open = !self.must_split && self.pending_rewind.is_none();
                if !(is_open && self.open.as_ref().is_some_and(|open| open.continues_with(at, &input))) {
                    self.close();
                }
                if let Some(parent) = self.pending_rewind.take() {
                    self.branches.push(RecordedBranch { parent: Some(parent), segments: Vec::new() });
                }
                self.number += 1;
                let number = self.number;
                let segment = self.open.get_or_insert_with(|| Segment::starting_with(number, at, &input));
                segment.push_input(at, input, decided);
                if self.rewind_targets.contains(&number) {
                    let position = self.position();
                    self.positions.insert(number, position);
                    self.must_split = true;
                }
            }
            Record::Digest { .. } => {
                if let (Some(open), None) = (&mut self.open, self.pending_rewind) {
                    open.records.push(record);
                }
            }
            Record::Marker { at, name } => self.mark(at, &name, MarkKind::Marker),
            Record::Note { at, text } => self.mark(at, &text, MarkKind::Note),
            Record::Rewind { input } => {
                self.pending_rewind = self.positions.get(&input).copied().filter(|_| input != self.number);
                self.must_split = true;
            }
            Record::End { .. } => {}
        }
    }

    fn mark(&mut self, at: Time, text: &str, kind: MarkKind) {
        let (branch, position) = self.position();
        self.must_split = true;
        self.marks.push(Mark { branch, position, at, text: Str::from(text), kind });
    }
}
