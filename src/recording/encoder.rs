//! Turns the inputs of a running scheduler into a recording, which is optionally compressed and redacted.
//!
//! The recorder of a sandbox and the flight recorder differ in how inputs reach another thread. On that thread, both
//! use an [`Encoder`].

use std::io::{self, Write};

use schedscope_api::Time;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::framework::runtime::Registry;
use schedscope_scheduler::input::Input;

use crate::header::Header;
use crate::mark::Mark;
use crate::mask::Masking;
use crate::redact::{RedactError, SessionRedaction};
use crate::snapshot::Gap;
use crate::writer::{Compression, RecordingWriter, SnapshotError};

/// An error from encoding a recording.
#[derive(Debug, thiserror::Error)]
pub enum EncodeError {
    /// Writing to the sink failed.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// A snapshot cannot be written.
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    /// An input or a state cannot be redacted. It was not written.
    #[error(transparent)]
    Redact(#[from] RedactError),
}

/// Writes one recording of a session.
#[derive(Debug)]
pub struct Encoder<W: Write> {
    writer: RecordingWriter<W>,
    /// Set if the recording is redacted. The digests and snapshots are then those of the verifier's scheduler.
    redaction: Option<SessionRedaction>,
}

impl<W: Write> Encoder<W> {
    /// Writes the header. With `redact_with`, names are replaced with pseudonyms, and a second scheduler with these
    /// plugins verifies that no decision changes.
    ///
    /// # Errors
    /// Returns an error if that scheduler cannot be built or writing to the sink fails.
    pub fn new(
        sink: W,
        compression: Compression,
        header: &Header,
        masking: Masking,
        redact_with: Option<&Registry>,
    ) -> Result<Self, EncodeError> {
        let redaction = redact_with.map(|registry| SessionRedaction::new(header, registry));
        let (redaction, redacted_header) = redaction.transpose()?.unzip();
        let header = redacted_header.as_ref().unwrap_or(header);
        let writer = RecordingWriter::new(sink, compression, header, masking)?;
        Ok(Self { writer, redaction })
    }

    /// Prepares a new encoder for [`Self::rewind`]. A redacted recording then keeps all of its inputs in memory.
    pub(crate) fn with_rewinds(self) -> Self {
        Self { redaction: self.redaction.map(SessionRedaction::with_rewinds), ..self }
    }

    /// Returns the number of inputs written.
    pub fn inputs(&self) -> u64 {
        self.writer.inputs()
    }

    /// Returns the number of bytes written, before compression.
    pub fn bytes(&self) -> u64 {
        self.writer.bytes()
    }

    /// Writes an input. `decided` is the checksum of its effects.
    ///
    /// # Errors
    /// Returns an error if redaction fails or changes the effects, or writing to the sink fails.
    pub fn input(&mut self, at: Time, input: &Input, decided: Option<u32>) -> Result<(), EncodeError> {
        match &mut self.redaction {
            Some(redaction) => redaction.input(&mut self.writer, at, input)?,
            None => self.writer.input(at, input, decided)?,
        }
        Ok(())
    }

    /// Continues after a gap, in place of an input whose decisions redaction has changed.
    ///
    /// # Errors
    /// See [`Self::resume`].
    pub fn skip_diverged_input(&mut self, at: Time) -> Result<(), EncodeError> {
        let Some(redaction) = &self.redaction else { return Ok(()) };
        self.resume(at, &redaction.original().clone(), Some(Gap::Lost(1)))
    }

    /// Returns whether names are replaced with pseudonyms.
    pub const fn is_redacted(&self) -> bool {
        self.redaction.is_some()
    }

    fn end_loading(&mut self) -> io::Result<()> {
        let Some(redaction) = &mut self.redaction else { return Ok(()) };
        redaction.end_loading(&mut self.writer).map_err(io::Error::other)
    }

    /// Writes the digest of the state that the inputs lead to. A redacted recording does not call `parts`.
    ///
    /// # Errors
    /// Returns an error if writing to the sink fails.
    pub fn digest(&mut self, parts: impl FnOnce() -> Vec<(&'static str, u64)>) -> io::Result<()> {
        match &mut self.redaction {
            Some(redaction) => redaction.digest(&mut self.writer),
            None => self.writer.digest(&parts()),
        }
    }

    /// Writes a snapshot of the state that the inputs lead to. The recording is complete without it, so a state that
    /// cannot be saved is written as a digest.
    ///
    /// # Errors
    /// Returns an error if writing to the sink fails.
    pub fn snapshot(&mut self, at: Time, scheduler: &Scheduler) -> io::Result<()> {
        self.end_loading()?;
        let scheduler = self.redaction.as_ref().map_or(scheduler, |redaction| redaction.verifier.scheduler());
        match self.writer.snapshot(at, scheduler, None) {
            Ok(()) => Ok(()),
            Err(SnapshotError::Save(_)) => self.writer.digest(&scheduler.digest_parts()),
            Err(SnapshotError::Io(error)) => Err(error),
        }
    }

    /// Writes a snapshot to continue the recording from a state that replaying the earlier inputs would not produce,
    /// such as the state after a gap.
    ///
    /// # Errors
    /// Returns an error if the state cannot be saved or redacted, or writing to the sink fails.
    pub fn resume(&mut self, at: Time, scheduler: &Scheduler, gap: Option<Gap>) -> Result<(), EncodeError> {
        match &mut self.redaction {
            Some(redaction) => redaction.resume(&mut self.writer, at, scheduler, gap)?,
            None => self.writer.snapshot(at, scheduler, gap)?,
        }
        Ok(())
    }

    /// Writes a mark, or what redaction leaves of it.
    ///
    /// # Errors
    /// Returns an error if writing to the sink fails.
    pub fn mark(&mut self, mark: &Mark) -> io::Result<()> {
        self.end_loading()?;

        let Some(redaction) = &mut self.redaction else { return self.writer.mark(mark) };
        redaction.verifier.redact_mark(mark).map_or(Ok(()), |redacted| self.writer.mark(&redacted))
    }

    /// Writes a rewind to the state after input number `input`. Requires [`Self::with_rewinds`].
    pub(crate) fn rewind(&mut self, input: u64) -> io::Result<()> {
        self.end_loading()?;
        if let Some(redaction) = &mut self.redaction {
            redaction.rewind(input);
        }
        self.writer.rewind(input)
    }

    /// Flushes the sink, so that all written records are readable.
    ///
    /// # Errors
    /// Returns an error if flushing the sink fails.
    pub fn flush(&mut self) -> io::Result<()> {
        self.writer.flush()
    }

    /// Writes the end record and flushes the sink.
    ///
    /// # Errors
    /// Returns an error if writing to the sink fails.
    pub fn end(&mut self, reason: &str) -> io::Result<()> {
        self.end_loading()?;
        self.writer.end(reason)
    }
}
