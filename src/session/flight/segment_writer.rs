//! Passes the segments of the ring to an encoder. Runs on the thread of a reader, never on the scheduler's.

use std::io::{self, BufRead, Cursor, Write};
use std::path::PathBuf;

use schedscope_api::{Duration, Time};
use schedscope_debugger::live::{LiveCheckpoint, LiveEntry};
use schedscope_files::Output;
use schedscope_recording::{
    Compression, EncodeError, Encoder, Gap, Header, Masking, Part, RedactError, join,
};
use schedscope_sandbox::job::JobHandle;
use schedscope_scheduler::framework::runtime::Registry;
use schedscope_scheduler::input::Input;

use super::directory::open_parts;
use super::event::FlightError;
use super::reader::{Batch, Reader, SegmentStart};

/// Maximum time to wait for the scheduler's state. Without it, a digest is omitted.
pub(super) const STATE_TIMEOUT: Duration = Duration::from_secs(1);
/// The reason in the last record of a saved recording.
pub const SAVED: &str = "saved from the history";

/// How the recordings of a session are written.
#[derive(Clone, Debug)]
pub struct RecordingFormat {
    /// The header of the session.
    pub header: Header,
    /// The masking that is applied to objects.
    pub masking: Masking,
    /// If set, names are replaced with pseudonyms. A scheduler with these plugins verifies that no decision changes.
    pub redact_with: Option<Registry>,
}

#[derive(Debug)]
pub(super) struct SegmentWriter<W: Write> {
    pub encoder: Encoder<W>,
    /// Number of inputs before the last snapshot.
    snapshot_at: u64,
}

impl<W: Write> SegmentWriter<W> {
    /// Starts a recording with a segment.
    pub fn new(
        sink: W,
        compression: Compression,
        format: &RecordingFormat,
        start: &SegmentStart,
    ) -> Result<Self, EncodeError> {
        let header =
            Header { start: start.checkpoint.at, ..format.header.clone() }.with_coverage(&start.inventory);
        let redact_with = format.redact_with.as_ref();
        let mut writer = Self {
            encoder: Encoder::new(sink, compression, &header, format.masking.clone(), redact_with)?,
            snapshot_at: 0,
        };

        // The first segment starts with the scheduler that the header describes.
        if start.number > 0 {
            writer.resume(start)?;
        }
        Ok(writer)
    }

    /// Starts another segment. Unless it follows a gap, its snapshot is written only if that makes the recording at most
    /// twice as large.
    pub fn segment(&mut self, start: &SegmentStart) -> Result<(), EncodeError> {
        if start.n_lost > 0 {
            return self.resume(start);
        }
        let n_objects = start.checkpoint.n_objects() as u64;
        if self.encoder.is_redacted() || self.encoder.inputs() - self.snapshot_at <= 2 * n_objects {
            return Ok(self.digest(&start.checkpoint)?);
        }
        self.snapshot_at = self.encoder.inputs();
        Ok(self.encoder.snapshot(start.checkpoint.at, &start.checkpoint.scheduler())?)
    }

    fn resume(&mut self, start: &SegmentStart) -> Result<(), EncodeError> {
        let scheduler = start.checkpoint.scheduler();
        let gap = (start.n_lost > 0).then_some(Gap::Lost(start.n_lost));
        self.snapshot_at = self.encoder.inputs();
        self.encoder.resume(start.checkpoint.at, &scheduler, gap)
    }

    pub fn entry(&mut self, entry: &LiveEntry) -> Result<(), EncodeError> {
        match entry {
            LiveEntry::Inputs { group, .. } => {
                group.timed_inputs().try_for_each(|(at, input, decided)| self.input(at, input, decided))
            }
            LiveEntry::Mark(mark) => Ok(self.encoder.mark(mark)?),
        }
    }

    fn input(&mut self, at: Time, input: &Input, decided: Option<u32>) -> Result<(), EncodeError> {
        match self.encoder.input(at, input, decided) {
            // A live session cannot be repeated, so a gap is better than the end of its recording.
            Err(EncodeError::Redact(RedactError::Diverged { .. })) => self.encoder.skip_diverged_input(at),
            result => result,
        }
    }

    /// Writes the digest of the state after the last entry.
    pub fn digest(&mut self, checkpoint: &LiveCheckpoint) -> io::Result<()> {
        self.encoder.digest(|| checkpoint.scheduler().digest_parts())
    }
}

/// Writes the ring from the position of a new `reader` to its current end. Returns the number of inputs.
pub(super) fn save(
    reader: &Reader,
    format: &RecordingFormat,
    sink: impl Write,
    compression: Compression,
    job: &JobHandle,
) -> Result<u64, FlightError> {
    let state = reader.ring().state(STATE_TIMEOUT);
    let end = state.as_ref().map_or_else(|| reader.ring().end(), |state| state.position);
    let total = state.as_ref().map_or(0, |state| state.checkpoint.n_inputs.saturating_sub(reader.n_inputs()));
    let count = |n: u64| usize::try_from(n).unwrap_or(usize::MAX);

    let mut batches = std::iter::from_fn(|| reader.read(end));
    let Some(Batch { start: Some(start), entries }) = batches.next() else {
        return Err(FlightError::Evicted);
    };
    let mut writer = SegmentWriter::new(sink, compression, format, &start)?;

    for batch in std::iter::once(Batch { start: None, entries }).chain(batches) {
        if let Some(start) = &batch.start {
            writer.segment(start)?;
        }
        for entry in &batch.entries {
            job.report(count(writer.encoder.inputs()), count(total)).map_err(|_| FlightError::Canceled)?;
            writer.entry(entry)?;
        }
    }

    if reader.position() != end {
        return Err(FlightError::Evicted);
    }
    if let Some(state) = state {
        writer.digest(&state.checkpoint)?;
    }
    writer.encoder.end(SAVED)?;
    Ok(writer.encoder.inputs())
}

/// Like [`save`], but compressed, and preceded by the segments in the files `older`.
pub(super) fn save_after(
    older: Vec<Option<PathBuf>>,
    reader: &Reader,
    format: &RecordingFormat,
    sink: impl Write,
) -> Result<u64, FlightError> {
    let job = JobHandle::default();
    if older.is_empty() {
        return save(reader, format, sink, Compression::Zstd, &job);
    }

    // The ring is saved first, because it would be evicted while the files are sent.
    let mut recent = Vec::new();
    save(reader, format, &mut recent, Compression::Zstd, &job)?;
    let recent: Box<dyn BufRead> = Box::new(Cursor::new(recent));
    let recent = Part { name: "the history in memory".to_owned(), source: Ok(recent) };

    let report = join(open_parts(older).chain([recent]), sink, Compression::Zstd, SAVED)?;
    for damage in &report.damage {
        tracing::warn!(target: "live", "a saved recording has a gap: {damage}");
    }
    Ok(report.inputs)
}

/// Like [`save`], to a file.
pub(super) fn save_file(
    reader: &Reader,
    format: &RecordingFormat,
    output: Output,
    job: &JobHandle,
) -> Result<u64, FlightError> {
    let compression = Compression::from_file_name(&output.path().to_string_lossy());
    output.write_with(|sink| save(reader, format, sink, compression, job))
}
