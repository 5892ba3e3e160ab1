//! Tracks the branches that rewinds create in a recording.

use std::collections::BTreeMap;
use std::io::BufRead;
use std::ops::RangeInclusive;

use super::header::Header;
use super::reader::{Entry, Open, ReadError, RecordingReader};
use super::record::Record;

/// The tree of a recording's inputs, by number.
#[derive(Debug, Default)]
pub(super) struct InputTree {
    inputs: u64,
    position: u64,
    /// The parent of each input that does not follow its predecessor in the file.
    forks: BTreeMap<u64, u64>,
}

impl InputTree {
    pub(super) const fn inputs(&self) -> u64 {
        self.inputs
    }

    /// Returns the input that led to the current state; 0 is the initial state.
    pub(super) const fn position(&self) -> u64 {
        self.position
    }

    /// Adds an input at the current position.
    pub(super) fn push(&mut self) {
        if self.position != self.inputs {
            self.forks.insert(self.inputs + 1, self.position);
        }
        self.inputs += 1;
        self.position = self.inputs;
    }

    pub(super) fn rewind(&mut self, to: u64) {
        self.position = to;
    }

    /// Returns the ranges of inputs that lead to the current state, latest first.
    pub(super) fn current_branch(&self) -> Vec<RangeInclusive<u64>> {
        let mut ranges = Vec::new();
        let mut last = self.position;
        while last > 0 {
            let fork = self.forks.range(..=last).next_back();
            let (first, parent) = fork.map_or((1, 0), |(child, parent)| (*child, *parent));
            ranges.push(first..=last);
            last = parent;
        }
        ranges
    }
}

/// Returns the inputs on the final branch of a recording, as ranges of input numbers, latest first. Excludes
/// inputs that a rewind undid. A truncated recording is read up to the truncation.
///
/// # Errors
/// Returns an error if the recording cannot be read.
pub fn final_branch<R: BufRead>(reader: R) -> Result<Vec<RangeInclusive<u64>>, ReadError> {
    let mut reader = RecordingReader::new(reader)?;
    let mut tree = InputTree::default();
    while let Some(entry) = reader.skim()? {
        match entry {
            Entry::Input(()) => tree.push(),
            Entry::Other(Record::Rewind { input }) => tree.rewind(input.min(tree.inputs)),
            Entry::Other(_) => {}
        }
    }
    Ok(tree.current_branch())
}

/// Reads the inputs, snapshots and digests on one branch of a recording.
#[derive(Debug)]
pub struct BranchReader<R: BufRead> {
    reader: RecordingReader<R>,
    branch: Vec<RangeInclusive<u64>>,
    inputs_read: u64,
    /// Whether the records returned so far lead to the state at the reader's position.
    is_on_branch: bool,
    /// An input that was read ahead to find out that the snapshot before it is on the branch.
    next_input: Option<Record>,
}

impl<R: BufRead> BranchReader<R> {
    /// Opens the [final branch](final_branch) of a recording.
    ///
    /// # Errors
    /// Returns an error if the recording cannot be read.
    pub fn open(open: Open<'_, R>) -> Result<Self, ReadError> {
        let branch = final_branch(open()?)?;
        Self::new(open()?, branch)
    }

    /// Opens the branch that consists of these ranges of inputs.
    pub(crate) fn new(reader: R, branch: Vec<RangeInclusive<u64>>) -> Result<Self, ReadError> {
        let reader = RecordingReader::new(reader)?;
        Ok(Self { reader, branch, inputs_read: 0, is_on_branch: true, next_input: None })
    }

    /// Returns the header.
    pub fn header(&self) -> &Header {
        self.reader.header()
    }

    /// Returns the number of decompressed bytes read.
    pub const fn bytes_read(&self) -> u64 {
        self.reader.bytes_read()
    }

    /// Returns the number of inputs read, including those of other branches.
    pub const fn inputs_read(&self) -> u64 {
        self.inputs_read
    }

    /// Returns the next input, snapshot or digest on the branch, or `None` at the end or the truncation of the file.
    /// Of consecutive snapshots that are not [continuous](crate::RecordedSnapshot::is_continuous), only the last is
    /// returned.
    ///
    /// # Errors
    /// Returns an error if the recording cannot be read or is corrupt.
    pub fn next_record(&mut self) -> Result<Option<Record>, ReadError> {
        // A snapshot that no input leads to belongs to the branch of the input after it.
        let mut snapshot = None;
        while let Some(record) = self.take_or_read()? {
            match &record {
                Record::Input { .. } => {
                    let number = self.inputs_read + 1;
                    self.is_on_branch = self.branch.iter().any(|range| range.contains(&number));
                    if let Some(snapshot) = snapshot.take()
                        && self.is_on_branch
                    {
                        self.next_input = Some(record);
                        return Ok(Some(snapshot));
                    }
                    self.inputs_read += 1;
                }
                Record::Snapshot(it) if !it.is_continuous() => {
                    snapshot = Some(record);
                    self.is_on_branch = false;
                    continue;
                }
                Record::Rewind { .. } => {
                    snapshot = None;
                    self.is_on_branch = false;
                }
                Record::Snapshot(_) | Record::Digest { .. } => {}
                Record::Mark(_) | Record::End { .. } => continue,
            }

            if self.is_on_branch {
                return Ok(Some(record));
            }
        }
        Ok(snapshot)
    }

    /// Returns the input that was set aside for its snapshot, or else reads a record.
    fn take_or_read(&mut self) -> Result<Option<Record>, ReadError> {
        match self.next_input.take() {
            Some(input) => Ok(Some(input)),
            None => self.reader.next_record(),
        }
    }
}
