//! Joins recordings of consecutive parts of one session into a single recording.

use std::io::{self, BufRead, Write};

use schedscope_api::Time;
use schedscope_api::inventory::{IgnoredInput, InputPart};

use super::header::Header;
use super::mask::Masking;
use super::reader::{Entry, ReadError, RecordingReader};
use super::record::Record;
use super::snapshot::Gap;
use super::writer::{Compression, RecordingWriter};

/// A recording of a part of a session.
#[derive(Debug)]
pub struct Part<R> {
    /// The name in error messages, such as a path.
    pub name: String,
    /// The contents, or the error from opening them.
    pub source: io::Result<R>,
}

/// A part that cannot be read to its end. The last part may be truncated without being damaged.
#[derive(Debug, thiserror::Error)]
#[error("{part}: {error}")]
pub struct Damage {
    /// The name of the part.
    pub part: String,
    /// The cause.
    pub error: ReadError,
}

impl Damage {
    /// Describes the unreadable rest for the warnings of an answer.
    pub fn ignored(&self, part: InputPart) -> IgnoredInput {
        IgnoredInput { part, source: self.part.clone(), message: self.to_string() }
    }
}

/// An error from joining recordings.
#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    /// No input or snapshot can be read, and this part is the first that is damaged.
    #[error(transparent)]
    Read(Damage),
    /// The part with this name was recorded with other settings than the first.
    #[error("{0} has another scheduler configuration than the first segment")]
    HeaderMismatch(String),
    /// The part with this name is not the first, and cannot be replayed alone.
    #[error("{0} does not start with a snapshot")]
    NoSnapshot(String),
    /// No part has a complete header.
    #[error("nothing has been recorded")]
    Empty,
    /// The result cannot be written.
    #[error("writing the recording: {0}")]
    Write(#[from] io::Error),
}

/// The contents of a joined recording.
#[derive(Debug, Default)]
pub struct JoinReport {
    /// The start time of the first part.
    pub start: Time,
    /// The time of the last input or snapshot.
    pub last: Time,
    /// Number of inputs.
    pub inputs: u64,
    /// Number of snapshots.
    pub segments: u64,
    /// Number of gaps.
    pub gaps: u64,
    /// Whether the last part is truncated or damaged.
    pub is_truncated: bool,
    /// The damaged parts.
    pub damage: Vec<Damage>,
}

/// Writes `parts`, oldest first, as one recording that ends with `reason`. Objects are copied without being decoded.
///
/// Each part continues where the previous one ends, unless it starts with a gap. A truncated or damaged part is
/// used as far as it can be read, and is followed by a gap unless it is the last.
///
/// # Errors
/// Returns an error if nothing can be read, if a part does not belong to the others, or if writing fails.
pub fn join<R: BufRead, W: Write>(
    parts: impl IntoIterator<Item = Part<R>>,
    sink: W,
    compression: Compression,
    reason: &str,
) -> Result<JoinReport, JoinError> {
    let mut parts = parts.into_iter();
    let mut damage = Vec::new();
    let first = parts.find_map(|part| open(part, &mut damage));
    let Some((name, reader)) = first else {
        ignore_truncation(&mut damage, 0);
        return Err(damage.into_iter().next().map_or(JoinError::Empty, JoinError::Read));
    };

    let header = reader.header().clone();
    let mut joiner = Joiner {
        writer: RecordingWriter::new(sink, compression, &header, Masking::default())?,
        report: JoinReport { start: header.start, last: header.start, damage, ..JoinReport::default() },
        is_cut: false,
    };
    let mut n_before_last = joiner.report.damage.len();
    joiner.append(name, reader)?;

    let is_same_session = |other: &Header| {
        header == Header { start: header.start, coverage: header.coverage.clone(), ..other.clone() }
    };
    for part in parts {
        match open(part, &mut joiner.report.damage) {
            Some((name, reader)) if is_same_session(reader.header()) => {
                n_before_last = joiner.report.damage.len();
                joiner.append(name, reader)?;
            }
            Some((name, _)) => return Err(JoinError::HeaderMismatch(name)),
            None => joiner.is_cut = true,
        }
    }

    ignore_truncation(&mut joiner.report.damage, n_before_last);
    if joiner.is_empty() && !joiner.report.damage.is_empty() {
        return Err(JoinError::Read(joiner.report.damage.swap_remove(0)));
    }

    joiner.writer.end(reason)?;
    Ok(JoinReport { inputs: joiner.writer.inputs(), is_truncated: joiner.is_cut, ..joiner.report })
}

/// Removes the truncations from index `first` on. They are at the end, where the writer is running or was killed.
fn ignore_truncation(damage: &mut Vec<Damage>, first: usize) {
    damage.extract_if(first.., |it| matches!(it.error, ReadError::Truncated { .. })).for_each(drop);
}

/// Reads the header of a part. Returns `None` if the part is empty, or is added to `damage`.
fn open<R: BufRead>(part: Part<R>, damage: &mut Vec<Damage>) -> Option<(String, RecordingReader<R>)> {
    let reader = part.source.map_err(ReadError::from).and_then(|mut source| {
        if source.fill_buf()?.is_empty() { Ok(None) } else { RecordingReader::new(source).map(Some) }
    });
    match reader {
        Ok(reader) => Some((part.name, reader?)),
        Err(error) => {
            damage.push(Damage { part: part.name, error });
            None
        }
    }
}

struct Joiner<W: Write> {
    writer: RecordingWriter<W>,
    report: JoinReport,
    /// Whether a part has ended early since the last snapshot.
    is_cut: bool,
}

impl<W: Write> Joiner<W> {
    fn is_empty(&self) -> bool {
        self.writer.inputs() == 0 && self.report.segments == 0
    }

    fn append<R: BufRead>(&mut self, part: String, mut reader: RecordingReader<R>) -> Result<(), JoinError> {
        let offset = self.writer.inputs();
        let mut needs_snapshot = !self.is_empty();
        self.is_cut &= needs_snapshot;

        let mut line = Vec::new();
        loop {
            line.clear();
            let entry = match reader.next_encoded(&mut line) {
                Ok(None | Some(Entry::Other(Record::End { .. }))) => return Ok(()),
                Ok(Some(entry)) => entry,
                Err(error) => {
                    self.is_cut = true;
                    self.report.damage.push(Damage { part, error });
                    return Ok(());
                }
            };

            if std::mem::take(&mut needs_snapshot) && !matches!(entry, Entry::Other(Record::Snapshot(_))) {
                return Err(JoinError::NoSnapshot(part));
            }

            match entry {
                Entry::Input((at, _)) => {
                    self.report.last = at;
                    self.writer.copy_input(at, &line)?;
                }
                Entry::Other(Record::Snapshot(snapshot)) => {
                    let gap = snapshot.gap.or(std::mem::take(&mut self.is_cut).then_some(Gap::Unknown));
                    self.report.last = snapshot.at;
                    self.report.segments += 1;
                    self.report.gaps += u64::from(gap.is_some());
                    self.writer.copy_snapshot(&snapshot, gap)?;
                }
                Entry::Other(Record::Rewind { input }) if input > 0 => {
                    self.writer.rewind(input.saturating_add(offset))?;
                }
                Entry::Other(record) => self.writer.record(&record)?,
            }
        }
    }
}
