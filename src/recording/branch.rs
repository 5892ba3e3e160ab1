//! Tracks the branches that rewinds create in a recording.

use std::collections::BTreeMap;
use std::io::BufRead;
use std::ops::RangeInclusive;

use schedscope_api::Time;
use schedscope_scheduler::input::Input;

use super::header::Header;
use super::reader::{Open, ReadError, RecordingReader};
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
    /// Returns the number of inputs so far.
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
    while let Some(record) = reader.next_record()? {
        match record {
            Record::Input { .. } => tree.push(),
            Record::Rewind { input } => tree.rewind(input.min(tree.inputs)),
            _ => {}
        }
    }
    Ok(tree.current_branch())
}

/// Reads the inputs on one branch of a recording.
#[derive(Debug)]
pub struct BranchReader<R: BufRead> {
    reader: RecordingReader<R>,
    branch: Vec<RangeInclusive<u64>>,
    inputs_read: u64,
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

    pub(super) fn new(reader: R, branch: Vec<RangeInclusive<u64>>) -> Result<Self, ReadError> {
        Ok(Self { reader: RecordingReader::new(reader)?, branch, inputs_read: 0 })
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
    pub(super) const fn inputs_read(&self) -> u64 {
        self.inputs_read
    }

    /// Returns the next input on the branch with its time, or `None` at the end or the truncation of the file.
    ///
    /// # Errors
    /// Returns an error if the recording cannot be read or is corrupt.
    pub fn next_input(&mut self) -> Result<Option<(Time, Input)>, ReadError> {
        while let Some(record) = self.reader.next_record()? {
            let Record::Input { at, input, .. } = record else { continue };
            self.inputs_read += 1;
            if self.branch.iter().any(|range| range.contains(&self.inputs_read)) {
                return Ok(Some((at, *input)));
            }
        }
        Ok(None)
    }
}
