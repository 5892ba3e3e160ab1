//! Writes recordings.

use std::io::{self, Write};

use indexmap::IndexMap;

use schedscope_api::{ObjectStore, Time};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::input::Input;
use schedscope_scheduler::state::{SaveError, StateSnapshot};

use super::checksum::Chain;
use super::encode::Line;
use super::frames::FrameWriter;
use super::header::Header;
use super::index::summary::{IndexFrame, Summary};
use super::mark::Mark;
use super::mask::Masking;
use super::record::Record;
use super::snapshot::{Gap, RecordedSnapshot};

/// Maximum length of the part of a snapshot's state that one line holds, in bytes.
const STATE_PART_BYTES: usize = 1 << 16;

/// An error from writing a snapshot.
#[derive(Debug, thiserror::Error)]
pub enum SnapshotError {
    /// The scheduler's state cannot be saved. Nothing was written, and the recording can continue.
    #[error(transparent)]
    Save(#[from] SaveError),
    /// Writing to the sink failed.
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// The compression of a recording.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum Compression {
    /// Plain JSON Lines.
    #[default]
    None,
    /// zstd.
    Zstd,
}

impl Compression {
    /// Returns the compression for a file name: zstd if it ends with `.zst`.
    pub fn from_file_name(name: &str) -> Self {
        if name.ends_with(".zst") { Self::Zstd } else { Self::None }
    }
}

enum Sink<W: Write> {
    Plain(W),
    Zstd(FrameWriter<W>),
}

/// Writes a recording line by line. After an error nothing more can be written.
pub struct RecordingWriter<W: Write> {
    sink: Sink<W>,
    chain: Chain,
    line: Line,
    /// The last recorded version of each object, which allows updates to omit the old version.
    objects: ObjectStore,
    masking: Masking,
    inputs: u64,
    bytes: u64,
    lines: u64,
    /// The summary of the current segment.
    summary: Summary,
    /// The file offset of the index of the previous segment.
    last_index: Option<u64>,
}

impl<W: Write> std::fmt::Debug for RecordingWriter<W> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RecordingWriter").field("inputs", &self.inputs).finish_non_exhaustive()
    }
}

impl<W: Write> RecordingWriter<W> {
    /// Creates a writer and writes the header.
    ///
    /// # Errors
    /// Returns an error if writing to the sink fails.
    pub fn new(sink: W, compression: Compression, header: &Header, masking: Masking) -> io::Result<Self> {
        let sink = match compression {
            Compression::None => Sink::Plain(sink),
            Compression::Zstd => Sink::Zstd(FrameWriter::new(sink)),
        };

        let mut writer = Self {
            sink,
            chain: Chain::default(),
            line: Line::default(),
            objects: ObjectStore::default(),
            masking,
            inputs: 0,
            bytes: 0,
            lines: 0,
            summary: Summary::default(),
            last_index: None,
        };

        writer.line.bytes = header.line();
        writer.write_line()?;
        writer.flush()?;
        Ok(writer)
    }

    /// Returns the number of inputs written.
    pub fn inputs(&self) -> u64 {
        self.inputs
    }

    /// Returns the number of bytes written, before compression.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Writes an input with the checksum of its effects.
    ///
    /// # Errors
    /// Returns an error if writing to the sink fails.
    pub fn input(&mut self, at: Time, input: &Input, decided: Option<u32>) -> io::Result<()> {
        self.line.input(at, input, decided, &mut self.objects, &mut self.masking);
        self.write_input(at)
    }

    fn write_input(&mut self, at: Time) -> io::Result<()> {
        self.summary.add_input(at, &self.line.bytes);
        self.write_line()?;
        self.inputs += 1;
        Ok(())
    }

    /// Writes the scheduler's component digests after the inputs so far.
    ///
    /// # Errors
    /// Returns an error if writing to the sink fails.
    pub fn digest(&mut self, parts: &[(&str, u64)]) -> io::Result<()> {
        self.line.digest(self.inputs, parts);
        self.write_line()
    }

    /// Starts a segment with a snapshot of `scheduler`. `gap` is set if inputs were lost since the last record.
    ///
    /// This takes time in proportion to the cluster.
    ///
    /// # Errors
    /// Returns an error if the state cannot be saved or writing to the sink fails.
    pub fn snapshot(
        &mut self,
        at: Time,
        scheduler: &Scheduler,
        gap: Option<Gap>,
    ) -> Result<(), SnapshotError> {
        let StateSnapshot { commands, objects, texts, state, inputs, has_plugin_data } = scheduler.save()?;
        let state_text = state.to_string();
        drop(state);
        let parts = split_text(&state_text);

        let n_lines = commands.len()
            + objects.len()
            + texts.len()
            + parts.len()
            + inputs.len()
            + usize::from(has_plugin_data);
        let periods = scheduler.observed_periods();
        let is_operating = !periods.is_empty() && !periods.is_observing();
        self.begin_snapshot(at, gap, n_lines as u64, &scheduler.digest_parts(), is_operating)?;

        for command in commands {
            self.line.snapshot_input("command", at, &Input::Command(command), &mut self.masking);
            self.write_line()?;
        }
        for object in &objects {
            self.line.snapshot_object(object, &mut self.masking);
            self.write_line()?;
        }
        for text in &texts {
            self.line.snapshot_text(text);
            self.write_line()?;
        }
        for part in parts {
            self.line.snapshot_state(part);
            self.write_line()?;
        }
        for (at, input) in &inputs {
            self.line.snapshot_input("input", *at, input, &mut self.masking);
            self.write_line()?;
        }
        if has_plugin_data {
            self.line.snapshot_plugin_data();
            self.write_line()?;
        }
        Ok(())
    }

    fn begin_snapshot(
        &mut self,
        at: Time,
        gap: Option<Gap>,
        n_lines: u64,
        digest: &[(&str, u64)],
        is_operating: bool,
    ) -> io::Result<()> {
        self.end_segment()?;
        self.summary.add_snapshot(at, gap, is_operating);

        if let Some(gap) = gap {
            self.line.gap(at, gap);
            self.write_line()?;
        }

        // A segment must not refer to the objects of earlier ones.
        self.objects = ObjectStore::default();
        self.line.snapshot(at, n_lines, self.inputs, digest, is_operating);
        self.write_line()
    }

    /// Writes the index of the current segment, unless it is empty or the recording is not compressed.
    fn end_segment(&mut self) -> io::Result<()> {
        if self.summary.span().is_none() {
            return Ok(());
        }
        let segment = std::mem::take(&mut self.summary);
        if let Sink::Zstd(frames) = &mut self.sink {
            let frame =
                IndexFrame { previous: self.last_index, lines: self.lines, checksum: self.chain.0, segment };
            self.last_index = Some(frames.write_skippable(&frame.encode()?)?);
        }
        Ok(())
    }

    /// Writes a record that was read from a recording. Counts of inputs become those of this recording.
    ///
    /// # Errors
    /// Returns an error if writing to the sink fails.
    pub fn record(&mut self, record: &Record) -> io::Result<()> {
        match record {
            Record::Input { at, input, decided } => self.input(*at, input, *decided),
            Record::Digest { parts, .. } => self.digest(&borrowed(parts)),
            Record::Snapshot(snapshot) => self.copy_snapshot(snapshot, snapshot.gap),
            Record::Mark(mark) => self.mark(mark),
            Record::Rewind { input } => self.rewind(*input),
            Record::End { reason, .. } => self.end(reason),
        }
    }

    /// Writes the lines of a snapshot from another recording, after `gap`.
    pub(super) fn copy_snapshot(&mut self, snapshot: &RecordedSnapshot, gap: Option<Gap>) -> io::Result<()> {
        self.begin_snapshot(
            snapshot.at,
            gap,
            snapshot.n_lines,
            &borrowed(&snapshot.digest),
            snapshot.is_operating,
        )?;
        snapshot.lines().try_for_each(|line| {
            self.line.copy(line);
            self.write_line()
        })
    }

    /// Writes the line of an input from another recording. All inputs of its segment must be written this way.
    pub(super) fn copy_input(&mut self, at: Time, line: &[u8]) -> io::Result<()> {
        self.line.copy(line);
        self.write_input(at)
    }

    /// Writes a marker, a note or a change.
    ///
    /// # Errors
    /// Returns an error if writing to the sink fails.
    pub fn mark(&mut self, mark: &Mark) -> io::Result<()> {
        self.line.mark(mark);
        self.write_line()
    }

    /// Writes a rewind to the state after input number `input`.
    ///
    /// # Errors
    /// Returns an error if writing to the sink fails.
    pub fn rewind(&mut self, input: u64) -> io::Result<()> {
        self.summary.has_rewinds = true;
        self.line.rewind(input);
        self.write_line()?;
        self.objects = ObjectStore::default();
        Ok(())
    }

    /// Flushes the sink, so that all written records are readable.
    ///
    /// # Errors
    /// Returns an error if flushing the sink fails.
    pub fn flush(&mut self) -> io::Result<()> {
        match &mut self.sink {
            Sink::Plain(sink) => sink.flush(),
            Sink::Zstd(frames) => frames.flush(),
        }
    }

    /// Writes the end record and flushes the sink.
    ///
    /// # Errors
    /// Returns an error if writing to the sink fails.
    pub fn end(&mut self, reason: &str) -> io::Result<()> {
        // The end record follows the last index, so a file that is cut anywhere is recognized as truncated.
        self.end_segment()?;
        self.line.end(self.inputs, reason);
        self.write_line()?;
        match &mut self.sink {
            Sink::Plain(sink) => sink.flush(),
            Sink::Zstd(frames) => frames.end_frame(),
        }
    }

    fn write_line(&mut self) -> io::Result<()> {
        self.chain.seal(&mut self.line.bytes);
        self.lines += 1;
        self.bytes += self.line.bytes.len() as u64;
        match &mut self.sink {
            Sink::Plain(sink) => sink.write_all(&self.line.bytes),
            Sink::Zstd(frames) => frames.write_line(&self.line.bytes),
        }
    }
}

fn borrowed(digest: &IndexMap<String, u64>) -> Vec<(&str, u64)> {
    digest.iter().map(|(name, digest)| (name.as_str(), *digest)).collect()
}

fn split_text(mut text: &str) -> Vec<&str> {
    let mut parts = Vec::new();
    while let Some((part, rest)) = (1..=STATE_PART_BYTES).rev().find_map(|at| text.split_at_checked(at)) {
        parts.push(part);
        text = rest;
    }
    parts
}
