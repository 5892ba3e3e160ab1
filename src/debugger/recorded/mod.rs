//! A recording loaded into memory for the console, split into input groups that form a history.
//!
//! An input group's result is only known after executing it. A background thread ([`scan`]) executes all groups
//! ahead of the user, compares them with the recording, and creates checkpoints. Until it has, a seek starts from the
//! nearest snapshot, and decodes only the inputs of that segment.

pub mod scan;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead, Write};
use std::sync::Arc;

use schedscope_api::Time;
use schedscope_api::inventory::{IgnoredInput, InputPart};
use schedscope_recording::input_group::{InputGroup, InputGroupKind};
use schedscope_recording::lazy::{LazyRecord, read_lazily};
use schedscope_recording::{
    Compression, Header, HeaderError, IndexedSegment, Mark, MarkKind, Masking, ReadError, Record,
    RecordingReader, RecordingWriter, read_segments,
};
use schedscope_sandbox::job::JobHandle;
use schedscope_scheduler::framework::runtime::Registry;

use crate::history::{BranchId, History, HistoryLimits, StoredOperation};
use crate::marks::PlacedMark;
use crate::operation::{ExternalInput, Operation, OperationSummary};
use crate::replay::Replay;
use crate::target::Target;

/// Upper bound of the input number in a snapshot. Counting on from it cannot overflow.
const INPUTS_MAX: u64 = 1 << 48;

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
    /// The parent branch and the position, in input groups, of the fork.
    pub parent: Option<(usize, usize)>,
    /// The mark with which a saved session starts each branch but the first.
    pub label: Option<Mark>,
    /// The branch's input groups.
    pub groups: Vec<Arc<InputGroup>>,
}

impl RecordedBranch {
    fn start(&self) -> usize {
        self.parent.map_or(0, |(_, at)| at)
    }

    fn end(&self) -> usize {
        self.start() + self.groups.len()
    }
}

/// A recording in memory.
#[derive(Clone, Debug)]
pub struct RecordedSession {
    /// The recording's header.
    pub header: Header,
    /// Branches, in order of creation.
    pub branches: Vec<RecordedBranch>,
    /// The index of the branch on which the recording ends.
    pub final_branch: usize,
    /// Markers, notes and changes. Those at one position are in file order.
    pub marks: Vec<PlacedMark>,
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
        let (records, result) = read_lazily(&mut reader);
        Self::of_records(reader.header(), records, result)
    }

    /// Like [`Self::read`], but only truncation is tolerated.
    ///
    /// # Errors
    /// Also returns an error if the recording is corrupt.
    pub fn read_intact(reader: impl BufRead) -> Result<Self, ReadError> {
        let mut reader = RecordingReader::new(reader)?;
        match read_lazily(&mut reader) {
            (records, result @ (Ok(()) | Err(ReadError::Truncated { .. }))) => {
                Self::of_records(reader.header(), records, result)
            }
            (_, Err(error)) => Err(error),
        }
    }

    /// Reads consecutive segments of an index. If they contain a restart, only those of the last process are read.
    ///
    /// # Errors
    /// Returns an error if there is no segment, or the segments cannot be read or exceed `--max-input-size`.
    pub fn of_segments(segments: &[IndexedSegment]) -> Result<Self, ReadError> {
        let last_process = segments.chunk_by(|_, next| !next.is_restart).next_back().unwrap_or_default();
        let first = last_process.first().ok_or(ReadError::Empty)?;
        let mut records = Vec::new();
        let result = read_segments(last_process, &mut records);
        Self::of_records(first.header(), records, result)
    }

    /// Groups the records that were read until `result`.
    fn of_records(
        header: &Header,
        records: Vec<LazyRecord>,
        result: Result<(), ReadError>,
    ) -> Result<Self, ReadError> {
        let ending = match result {
            Ok(()) => Ending::Complete(String::new()),
            Err(error @ ReadError::Truncated { .. }) => Ending::Truncated(error.to_string()),
            Err(error @ ReadError::Io(_)) => return Err(error),
            Err(error) => Ending::Corrupt(error.to_string()),
        };

        let rewind_targets = records.iter().filter_map(|record| match record {
            LazyRecord::Decoded(Record::Rewind { input }) => Some(*input),
            _ => None,
        });
        let mut grouper = InputGrouper::new(rewind_targets.collect());
        let mut session_end = None;
        for record in records {
            if let LazyRecord::Decoded(Record::End { reason, .. }) = &record {
                session_end = Some(reason.clone());
            }
            grouper.push(record);
        }
        grouper.close();

        let final_branch = grouper.final_branch();
        let InputGrouper { branches, marks, number: n_inputs, .. } = grouper;
        let ending = match (ending, session_end) {
            (Ending::Complete(_), Some(reason)) => Ending::Complete(reason),
            (ending, _) => ending,
        };
        Ok(Self { header: header.clone(), branches, final_branch, marks, ending, n_inputs })
    }

    /// Writes all branches and marks, and returns the number of inputs. Nothing is executed, so the copy has the
    /// recorded decisions and digests even if this build diverges from them.
    ///
    /// # Errors
    /// Returns an error if an input cannot be decoded, writing fails or the job is canceled.
    pub fn write(&self, sink: impl Write, compression: Compression, job: &JobHandle) -> io::Result<u64> {
        let masking = Masking { is_already_applied: true, ..Masking::default() };
        let mut writer = RecordingWriter::new(sink, compression, &self.header, masking)?;

        let mut marks: BTreeMap<(usize, usize), Vec<&Mark>> = BTreeMap::new();
        // A gap is written with its snapshot.
        for placed in self.marks.iter().filter(|placed| !placed.is_gap) {
            let branch = self.owner(placed.branch, placed.place().n_started());
            marks.entry((branch, placed.position)).or_default().push(&placed.mark);
        }

        let mut inputs_at = BTreeMap::new();
        let n_positions = self.branches.iter().map(|branch| branch.groups.len() + 1).sum();
        for (index, branch) in self.branches.iter().enumerate() {
            if let Some(fork) = branch.parent {
                writer.rewind(inputs_at.get(&fork).copied().unwrap_or(0))?;
            }
            if let Some(label) = &branch.label {
                writer.mark(label)?;
            }

            let mut groups = branch.groups.iter();
            for position in branch.start()..=branch.end() {
                job.report(inputs_at.len(), n_positions).map_err(io::Error::other)?;
                inputs_at.insert((index, position), writer.inputs());

                for mark in marks.get(&(index, position)).into_iter().flatten() {
                    writer.mark(mark)?;
                }
                for record in groups.next().into_iter().flat_map(|group| &group.records) {
                    writer.record(record.get().map_err(io::Error::other)?)?;
                }
            }
        }

        let final_end = self.branches.get(self.final_branch).map(|branch| (self.final_branch, branch.end()));
        if let Some(input) = final_end.and_then(|end| inputs_at.get(&end))
            && (1..writer.inputs()).contains(input)
        {
            writer.rewind(*input)?;
        }

        match &self.ending {
            Ending::Complete(reason) => writer.end(reason)?,
            // Without an end record, the copy is known to be incomplete too.
            Ending::Truncated(_) | Ending::Corrupt(_) => writer.flush()?,
        }
        Ok(writer.inputs())
    }

    /// Returns `branch`, or the ancestor with which it shares its first `n_groups` input groups.
    fn owner(&self, mut branch: usize, n_groups: usize) -> usize {
        while let Some((parent, fork)) = self.branches.get(branch).and_then(|branch| branch.parent)
            && n_groups <= fork
        {
            branch = parent;
        }
        branch
    }

    /// Returns a replay that is positioned before the first input.
    pub(crate) fn initial_target(&self, registry: &Registry) -> Result<Target, HeaderError> {
        let mut replay = Replay::new(self.header.scheduler(registry, true)?, &self.header);
        Arc::make_mut(&mut replay.inventory).ignored.extend(self.unread_rest());
        Ok(Target::Replay(replay))
    }

    /// Describes the part after the truncation or the damage, if there is one.
    fn unread_rest(&self) -> Option<IgnoredInput> {
        let (Ending::Truncated(reason) | Ending::Corrupt(reason)) = &self.ending else { return None };

        // No record marks the end of the list, so only another kind of input shows that it is complete.
        let mut groups = self.branches.iter().flat_map(|branch| &branch.groups);
        let is_loading = groups.all(|group| group.kind == InputGroupKind::Load);
        let part = if is_loading { InputPart::InitialList } else { InputPart::RecordingEnd };
        Some(IgnoredInput { part, source: self.header.source.clone(), message: reason.clone() })
    }

    /// Builds a history that contains all input groups. It is positioned on the final branch, just after the initial
    /// cluster is loaded.
    pub(crate) fn history(
        &self,
        registry: &Registry,
        limits: HistoryLimits,
    ) -> Result<History<Target>, HeaderError> {
        let mut history = History::new(self.initial_target(registry)?, limits);
        for branch in &self.branches {
            let parent = branch.parent.map(|(branch, at)| (BranchId(branch), at));
            let entries = branch.groups.iter().map(|group| StoredOperation {
                op: Operation::Recorded(Arc::clone(group)),
                external: ExternalInput::default(),
                // The other fields are set when the input group is executed.
                summary: OperationSummary { at: group.at, ..OperationSummary::default() },
            });
            history.add_recorded_branch(parent, entries);
        }

        let last = BranchId(self.final_branch);
        let first = history.entry_of(last, 0).and_then(|entry| entry.op.input_group());
        let is_loading =
            first.is_some_and(|group| matches!(group.kind, InputGroupKind::Load | InputGroupKind::Restore));
        history.seek_in(last, usize::from(is_loading));
        Ok(history)
    }
}

/// Splits records into input groups and branches.
#[derive(Default)]
struct InputGrouper {
    rewind_targets: BTreeSet<u64>,
    /// Branch and position of each input that is the target of a rewind.
    positions: BTreeMap<u64, (usize, usize)>,
    branches: Vec<RecordedBranch>,
    marks: Vec<PlacedMark>,
    open: Option<InputGroup>,
    /// Whether the next input starts a new input group.
    must_split: bool,
    /// Target of the latest rewind, until the next input.
    pending_rewind: Option<(usize, usize)>,
    number: u64,
}

impl InputGrouper {
    fn new(rewind_targets: BTreeSet<u64>) -> Self {
        Self {
            rewind_targets,
            positions: BTreeMap::from([(0, (0, 0))]),
            branches: vec![RecordedBranch { parent: None, label: None, groups: Vec::new() }],
            ..Self::default()
        }
    }

    fn close(&mut self) {
        self.must_split = false;
        let Some(group) = self.open.take() else { return };
        let Some(branch) = self.branches.last_mut() else { return };
        branch.groups.push(Arc::new(group));
    }

    /// Returns the current branch and position, counting the open input group.
    fn position(&self) -> (usize, usize) {
        self.pending_rewind.unwrap_or_else(|| {
            let end = self.branches.last().map_or(0, RecordedBranch::end);
            (self.branches.len().saturating_sub(1), end + usize::from(self.open.is_some()))
        })
    }

    /// Closes the open group and starts an empty one, on a new branch if a rewind precedes it.
    fn begin(&mut self, at: Time, kind: InputGroupKind) {
        self.close();
        if let Some(parent) = self.pending_rewind.take() {
            // A mark inside a cycle belongs to the new branch if only that continues with a cycle.
            if kind == InputGroupKind::Cycle && !self.continues_with_cycle(parent) {
                let at_fork = self.marks.iter_mut().rev().take_while(|it| (it.branch, it.position) == parent);
                for placed in at_fork.filter(|placed| placed.mark.phases > 0) {
                    placed.branch = self.branches.len();
                }
            }
            self.branches.push(RecordedBranch { parent: Some(parent), label: None, groups: Vec::new() });
        }
        let kind = if self.position().1 == 0 { kind.at_start() } else { kind.after_start() };
        self.open = Some(InputGroup { number: self.number, at, kind, records: Vec::new() });
    }

    fn begin_labeled_branch(&mut self, label: Mark) {
        let parent = Some(self.position());
        self.close();
        self.pending_rewind = None;
        self.branches.push(RecordedBranch { parent, label: Some(label), groups: Vec::new() });
    }

    /// Returns the branch to whose end a final rewind has returned, or else the last one.
    fn final_branch(&self) -> usize {
        let is_at_end =
            |(branch, at): &(usize, usize)| self.branches.get(*branch).is_some_and(|it| it.end() == *at);
        self.pending_rewind
            .filter(is_at_end)
            .map_or(self.branches.len().saturating_sub(1), |(branch, _)| branch)
    }

    fn continues_with_cycle(&self, (branch, position): (usize, usize)) -> bool {
        let Some(branch) = self.branches.get(branch) else { return false };
        let next = position.checked_sub(branch.start()).and_then(|index| branch.groups.get(index));
        next.is_some_and(|group| group.kind == InputGroupKind::Cycle)
    }

    fn push(&mut self, record: LazyRecord) {
        let mut gap = None;
        match &record {
            LazyRecord::Encoded(input) => {
                self.number += 1;
                let may_continue = !self.must_split && self.pending_rewind.is_none();
                match &mut self.open {
                    Some(open) if may_continue && open.continues_with_kind(input.at, input.kind) => {
                        open.at = input.at
                    }
                    _ => self.begin(input.at, input.kind),
                }

                if self.rewind_targets.contains(&self.number) {
                    let position = self.position();
                    self.positions.insert(self.number, position);
                    self.must_split = true;
                }
            }
            LazyRecord::Decoded(Record::Snapshot(snapshot)) if !snapshot.is_continuous() => {
                if snapshot.is_first {
                    // The preceding segments may not have been read.
                    self.number = snapshot.inputs.min(INPUTS_MAX);
                }
                self.begin(snapshot.at, InputGroupKind::Restore);
                gap = snapshot.gap_marker().map(|text| (snapshot.at, text));
            }
            LazyRecord::Decoded(Record::Digest { .. } | Record::Snapshot(_)) => {}
            LazyRecord::Decoded(Record::Mark(mark)) if mark.kind == MarkKind::Branch => {
                return self.begin_labeled_branch(mark.clone());
            }
            LazyRecord::Decoded(Record::Mark(mark)) => return self.mark(mark.clone(), false),
            LazyRecord::Decoded(Record::Rewind { input }) => {
                self.pending_rewind = None;
                self.pending_rewind = self.positions.get(input).copied().filter(|to| *to != self.position());
                self.must_split = true;
                return;
            }
            // `read_lazily` decodes no input.
            LazyRecord::Decoded(Record::End { .. } | Record::Input { .. }) => return,
        }

        if let Some(open) = &mut self.open
            && self.pending_rewind.is_none()
        {
            open.records.push(record);
        }
        if let Some((at, text)) = gap {
            self.mark(Mark::new(at, MarkKind::Marker, &text), true);
        }
    }

    fn mark(&mut self, mark: Mark, is_gap: bool) {
        let (branch, position) = self.position();
        self.must_split = true;
        self.marks.push(PlacedMark { branch, position, mark, is_gap });
    }
}
