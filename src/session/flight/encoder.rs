//! Serializes the ring as a recording. Runs on the thread of a reader, never on the scheduler's.

use std::io::{BufWriter, Write};
use std::path::Path;

use schedscope_api::{Duration, Time};
use schedscope_debugger::live::{LiveCheckpoint, LiveEntry};
use schedscope_recording::recorder::{RecorderStats, remove_partial_file};
use schedscope_recording::{
    Compression, Gap, Header, MarkKind, Masking, RecordingWriter, RedactError, RedactionVerifier,
    SnapshotError,
};
use schedscope_sandbox::job::JobHandle;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::framework::runtime::Registry;
use schedscope_scheduler::input::Input;

use super::directory::create_file;
use super::event::FlightError;
use super::reader::{Reader, SegmentStart};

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
struct Redaction {
    verifier: RedactionVerifier,
    /// Repeats the live scheduler's work, because the ring does not store the effects that are compared.
    original: Scheduler,
}

/// Writes segments to one recording.
#[derive(Debug)]
pub(super) struct Encoder<W: Write> {
    writer: RecordingWriter<W>,
    redaction: Option<Redaction>,
    /// Number of inputs before the last snapshot.
    snapshot_at: u64,
}

impl<W: Write> Encoder<W> {
    /// Starts a recording with a segment.
    pub fn new(
        sink: W,
        compression: Compression,
        format: &RecordingFormat,
        start: &SegmentStart,
    ) -> Result<Self, FlightError> {
        let mut header = Header { start: start.checkpoint.at, ..format.header.clone() };
        let mut redaction = None;
        if let Some(registry) = &format.redact_with {
            let verifier;
            (verifier, header) = RedactionVerifier::for_session(&header, registry)?;
            redaction = Some(Redaction { verifier, original: start.checkpoint.scheduler() });
        }
        let writer = RecordingWriter::new(sink, compression, &header, format.masking.clone())?;
        let mut encoder = Self { writer, redaction, snapshot_at: 0 };
        // The first segment starts with the scheduler that the header describes.
        if start.number > 0 {
            encoder.snapshot(start)?;
        }
        Ok(encoder)
    }

    /// Starts another segment. Unless it follows a gap, its snapshot is written only if that makes the recording at most
    /// twice as large.
    pub fn segment(&mut self, start: &SegmentStart) -> Result<(), FlightError> {
        if start.n_lost > 0 {
            return self.snapshot(start);
        }
        let n_objects = start.checkpoint.n_objects() as u64;
        if self.redaction.is_some() || self.writer.inputs() - self.snapshot_at <= 2 * n_objects {
            return self.digest(&start.checkpoint);
        }
        match self.snapshot(start) {
            Err(FlightError::Snapshot(SnapshotError::Save(_))) => self.digest(&start.checkpoint),
            result => result,
        }
    }

    fn snapshot(&mut self, start: &SegmentStart) -> Result<(), FlightError> {
        let (at, scheduler) = (start.checkpoint.at, start.checkpoint.scheduler());
        let gap = (start.n_lost > 0).then_some(Gap::Lost(start.n_lost));
        self.snapshot_at = self.writer.inputs();
        let Some(Redaction { verifier, original }) = &mut self.redaction else {
            return Ok(self.writer.snapshot(at, &scheduler, gap)?);
        };
        verifier.restore(at, &scheduler)?;
        *original = scheduler;
        Ok(self.writer.snapshot(at, verifier.scheduler(), gap)?)
    }

    pub fn entry(&mut self, entry: &LiveEntry) -> Result<(), FlightError> {
        match (entry, &mut self.redaction) {
            (LiveEntry::Inputs { group, .. }, _) => {
                group.timed_inputs().try_for_each(|(at, input, decided)| self.input(at, input, decided))?;
            }
            (LiveEntry::Mark(at, MarkKind::Marker, name), None) => self.writer.marker(*at, name)?,
            (LiveEntry::Mark(at, MarkKind::Note, text), None) => self.writer.note(*at, text)?,
            (LiveEntry::Mark(at, MarkKind::Marker, _), Some(redaction)) => {
                self.writer.marker(*at, &redaction.verifier.next_marker_name())?;
            }
            // Free text may contain names.
            (LiveEntry::Mark(_, MarkKind::Note, _), Some(_)) => {}
        }
        Ok(())
    }

    fn input(&mut self, at: Time, input: &Input, decided: Option<u32>) -> Result<(), FlightError> {
        let Some(Redaction { verifier, original }) = &mut self.redaction else {
            return Ok(self.writer.input(at, input, decided)?);
        };
        original.handle(at, input.clone());
        let effects: Vec<_> = std::iter::from_fn(|| original.poll_effect()).collect();
        match verifier.input(at, input, &effects) {
            Ok((redacted, decided)) => Ok(self.writer.input(at, &redacted, decided)?),
            // The usual cause is a pod's condition from before the session, whose message had no equivalent yet.
            Err(RedactError::Diverged { .. }) => {
                verifier.restore(at, original)?;
                Ok(self.writer.snapshot(at, verifier.scheduler(), Some(Gap::Lost(1)))?)
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Writes the digest of the state after the last entry.
    pub fn digest(&mut self, checkpoint: &LiveCheckpoint) -> Result<(), FlightError> {
        let parts = match &self.redaction {
            None => checkpoint.scheduler().digest_parts(),
            Some(redaction) => redaction.verifier.scheduler().digest_parts(),
        };
        Ok(self.writer.digest(&parts)?)
    }

    pub fn flush(&mut self) -> Result<(), FlightError> {
        Ok(self.writer.flush()?)
    }

    pub fn end(&mut self, reason: &str) -> Result<(), FlightError> {
        Ok(self.writer.end(reason)?)
    }

    pub fn stats(&self) -> RecorderStats {
        RecorderStats { inputs: self.writer.inputs(), bytes: self.writer.bytes(), ..RecorderStats::default() }
    }
}

/// Writes the ring from the position of `reader` to its current end. Returns the number of inputs.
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
    let (mut sink, mut encoder) = (Some(sink), None);
    while let Some(batch) = reader.read(end) {
        if let Some(start) = batch.start {
            match (sink.take(), &mut encoder) {
                (Some(sink), _) => encoder = Some(Encoder::new(sink, compression, format, &start)?),
                (None, encoder) => encoder.iter_mut().try_for_each(|encoder| encoder.segment(&start))?,
            }
        }
        let Some(encoder) = &mut encoder else { continue };
        for entry in batch.entries {
            job.report(count(encoder.stats().inputs), count(total)).map_err(|_| FlightError::Canceled)?;
            encoder.entry(&entry)?;
        }
    }
    let Some(mut encoder) = encoder.filter(|_| reader.position() == end) else {
        return Err(FlightError::Evicted);
    };
    state.map(|state| encoder.digest(&state.checkpoint)).transpose()?;
    encoder.end(SAVED)?;
    Ok(encoder.stats().inputs)
}

/// Like [`save`], to a new file, which is removed after an error.
pub(super) fn save_file(
    reader: &Reader,
    format: &RecordingFormat,
    path: &Path,
    job: &JobHandle,
) -> Result<u64, FlightError> {
    let sink = BufWriter::with_capacity(1 << 16, create_file(path)?);
    let compression = Compression::from_file_name(&path.to_string_lossy());
    save(reader, format, sink, compression, job).inspect_err(|_| remove_partial_file(path))
}
