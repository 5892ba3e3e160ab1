//! Joins recordings of consecutive parts of one session into a single recording.

use std::io::{self, BufRead, Write};

use schedscope_api::Time;

use super::header::Header;
use super::mask::Masking;
use super::reader::{Entry, ReadError, RecordingReader};
use super::record::Record;
use super::snapshot::Gap;
use super::writer::{Compression, RecordingWriter};

/// An error from joining recordings. Parts are numbered from 0.
#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    /// A part cannot be read.
    #[error("part {part} of the recording: {source}")]
    Read {
        /// The index of the part.
        part: usize,
        /// The cause.
        source: ReadError,
    },
    /// A part was recorded with other settings than the first.
    #[error("part {part} of the recording has another scheduler configuration than the first")]
    HeaderMismatch {
        /// The index of the part.
        part: usize,
    },
    /// A part other than the first cannot be replayed alone.
    #[error("part {part} of the recording does not start with a snapshot")]
    NoSnapshot {
        /// The index of the part.
        part: usize,
    },
    /// No part has a complete header.
    #[error("nothing has been recorded")]
    Empty,
    /// The result cannot be written.
    #[error("writing the recording: {0}")]
    Write(#[from] io::Error),
}

/// The contents of a joined recording.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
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
    /// Whether the last part is truncated.
    pub is_truncated: bool,
}

/// Writes `parts`, oldest first, as one recording that ends with `reason`. Objects are copied without being decoded.
///
/// Each part continues where the previous one ends, unless it starts with a gap. A truncated part is used up to the
/// truncation, and is followed by a gap unless it is the last.
///
/// # Errors
/// Returns an error if a part is corrupt or does not belong to the others, or if writing fails.
pub fn join<R: BufRead, W: Write>(
    parts: impl IntoIterator<Item = io::Result<R>>,
    sink: W,
    compression: Compression,
    reason: &str,
) -> Result<JoinReport, JoinError> {
    let mut parts = parts.into_iter().enumerate().map(|(part, source)| {
        open(source).map(|reader| (part, reader)).map_err(|source| JoinError::Read { part, source })
    });
    let (first, reader) = loop {
        if let (part, Some(reader)) = parts.next().ok_or(JoinError::Empty)?? {
            break (part, reader);
        }
    };
    let header = reader.header().clone();
    let mut joiner = Joiner {
        writer: RecordingWriter::new(sink, compression, &header, Masking::default())?,
        report: JoinReport { start: header.start, last: header.start, ..JoinReport::default() },
        is_cut: false,
    };
    joiner.append(first, reader)?;
    for opened in parts {
        match opened? {
            (part, Some(reader)) if header == (Header { start: header.start, ..reader.header().clone() }) => {
                joiner.append(part, reader)?;
            }
            (part, Some(_)) => return Err(JoinError::HeaderMismatch { part }),
            (_, None) => joiner.is_cut = true,
        }
    }
    joiner.writer.end(reason)?;
    Ok(JoinReport { inputs: joiner.writer.inputs(), is_truncated: joiner.is_cut, ..joiner.report })
}

/// Reads the header of a part. Returns `None` if the part ends before the header does.
fn open<R: BufRead>(source: io::Result<R>) -> Result<Option<RecordingReader<R>>, ReadError> {
    let mut source = source?;
    if source.fill_buf()?.is_empty() {
        return Ok(None);
    }
    match RecordingReader::new(source) {
        Err(ReadError::Truncated { .. }) => Ok(None),
        result => result.map(Some),
    }
}

struct Joiner<W: Write> {
    writer: RecordingWriter<W>,
    report: JoinReport,
    /// Whether a truncation has been passed since the last snapshot.
    is_cut: bool,
}

impl<W: Write> Joiner<W> {
    fn append<R: BufRead>(&mut self, part: usize, mut reader: RecordingReader<R>) -> Result<(), JoinError> {
        let offset = self.writer.inputs();
        let mut needs_snapshot = offset > 0 || self.report.segments > 0;
        self.is_cut &= needs_snapshot;
        let mut line = Vec::new();
        loop {
            line.clear();
            let entry = match reader.next_encoded(&mut line) {
                Ok(None | Some(Entry::Other(Record::End { .. }))) => return Ok(()),
                Ok(Some(entry)) => entry,
                Err(ReadError::Truncated { .. }) => {
                    self.is_cut = true;
                    return Ok(());
                }
                Err(source) => return Err(JoinError::Read { part, source }),
            };
            if std::mem::take(&mut needs_snapshot) && !matches!(entry, Entry::Other(Record::Snapshot(_))) {
                return Err(JoinError::NoSnapshot { part });
            }
            match entry {
                Entry::Input((at, _)) => {
                    self.report.last = at;
                    self.writer.copy_input(&line)?;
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
