//! Turns the inputs of a running scheduler into a recording, which is optionally compressed and redacted.
//!
//! The recorder of a sandbox and the flight recorder differ in how inputs reach another thread. On that thread, both
//! use an [`Encoder`].

use std::io::{self, Write};

use schedscope_api::{Object, Time};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::effect::Effect;
use schedscope_scheduler::framework::runtime::Registry;
use schedscope_scheduler::input::Input;

use crate::header::Header;
use crate::mark::Mark;
use crate::mask::Masking;
use crate::redact::{RedactError, RedactionVerifier, RewindLog};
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

/// A record of a redacted recording that is not written yet.
#[derive(Debug)]
enum Held {
    Input(Time, Box<Input>),
    Digest,
}

/// Writes one recording of a session.
#[derive(Debug)]
pub struct Encoder<W: Write> {
    writer: RecordingWriter<W>,
    /// Set if the recording is redacted. The digests and snapshots are then those of the verifier's scheduler.
    verifier: Option<RedactionVerifier>,
    /// Set if the recording is redacted and may be rewound.
    rewind_log: Option<RewindLog>,
    /// The records since the first device, while a redacted recording loads its cluster. The claims that follow
    /// determine which attributes the devices keep. `None` after loading.
    held: Option<Vec<Held>>,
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
        let redaction = redact_with.map(|registry| RedactionVerifier::for_session(header, registry));
        let (verifier, redacted_header) = redaction.transpose()?.unzip();
        let header = redacted_header.as_ref().unwrap_or(header);
        let writer = RecordingWriter::new(sink, compression, header, masking)?;
        Ok(Self { writer, held: verifier.as_ref().map(|_| Vec::new()), verifier, rewind_log: None })
    }

    /// Prepares a new encoder for [`Self::rewind`]. A redacted recording then keeps all of its inputs in memory.
    pub(crate) fn with_rewinds(self) -> Self {
        let rewind_log = self.verifier.as_ref().map(|verifier| RewindLog::new(verifier.replayer.clone()));
        Self { rewind_log, ..self }
    }

    /// Returns the number of inputs written.
    pub fn inputs(&self) -> u64 {
        self.writer.inputs()
    }

    /// Returns the number of bytes written, before compression.
    pub fn bytes(&self) -> u64 {
        self.writer.bytes()
    }

    /// Writes an input. `decided` is the checksum of its effects. Only a redacted recording requires the `effects`.
    ///
    /// # Errors
    /// Returns an error if redaction fails or changes the effects, or writing to the sink fails.
    pub fn input(
        &mut self,
        at: Time,
        input: &Input,
        decided: Option<u32>,
        effects: &[Effect],
    ) -> Result<(), EncodeError> {
        if !matches!(input, Input::Added(_) | Input::Timeout) || !effects.is_empty() {
            self.end_loading()?;
        }

        let Some(verifier) = &mut self.verifier else { return Ok(self.writer.input(at, input, decided)?) };
        if let Some(held) = &mut self.held
            && (!held.is_empty() || matches!(input, Input::Added(Object::ResourceSlice(_))))
        {
            held.push(Held::Input(at, Box::new(input.clone())));
            return Ok(verifier.announce(input)?);
        }

        if let Some(gap) = verifier.revise_devices(at, input)? {
            self.writer.snapshot(at, verifier.scheduler(), Some(gap))?;
            if let Some(log) = &mut self.rewind_log {
                log.push_state(verifier.replayer.clone());
            }
        }

        let (redacted, decided) = verifier.input(at, input, effects)?;
        self.writer.input(at, &redacted, decided)?;
        if let Some(log) = &mut self.rewind_log {
            log.push_input(at, redacted);
        }
        Ok(())
    }

    /// Writes the held records.
    fn end_loading(&mut self) -> io::Result<()> {
        for record in self.held.take().unwrap_or_default() {
            match record {
                Held::Input(at, input) => self.input(at, &input, None, &[]).map_err(io::Error::other)?,
                Held::Digest => self.digest(Vec::new)?,
            }
        }
        Ok(())
    }

    /// Writes the digest of the state that the inputs lead to. A redacted recording does not call `parts`.
    ///
    /// # Errors
    /// Returns an error if writing to the sink fails.
    pub fn digest(&mut self, parts: impl FnOnce() -> Vec<(&'static str, u64)>) -> io::Result<()> {
        if let Some(held) = self.held.as_mut().filter(|held| !held.is_empty()) {
            held.push(Held::Digest);
            return Ok(());
        }
        let parts = self.verifier.as_ref().map_or_else(parts, |verifier| verifier.scheduler().digest_parts());
        self.writer.digest(&parts)
    }

    /// Writes a snapshot of the state that the inputs lead to. The recording is complete without it, so a state that
    /// cannot be saved is written as a digest.
    ///
    /// # Errors
    /// Returns an error if writing to the sink fails.
    pub fn snapshot(&mut self, at: Time, scheduler: &Scheduler) -> io::Result<()> {
        self.end_loading()?;
        let scheduler = self.verifier.as_ref().map_or(scheduler, RedactionVerifier::scheduler);
        match self.writer.snapshot(at, scheduler, None) {
            Ok(()) => Ok(()),
            Err(SnapshotError::Save(_)) => self.writer.digest(&scheduler.digest_parts()),
            Err(SnapshotError::Io(error)) => Err(error),
        }
    }

    /// Continues from a state that the inputs do not lead to, by writing a snapshot.
    ///
    /// # Errors
    /// Returns an error if the state cannot be saved or redacted, or writing to the sink fails.
    pub fn resume(&mut self, at: Time, scheduler: &Scheduler, gap: Option<Gap>) -> Result<(), EncodeError> {
        // A live session starts with a snapshot, and may load its cluster after that.
        if self.held.as_ref().is_some_and(|held| !held.is_empty()) {
            self.end_loading()?;
        }
        let Some(verifier) = &mut self.verifier else { return Ok(self.writer.snapshot(at, scheduler, gap)?) };
        verifier.restore(at, scheduler)?;
        if let Some(log) = &mut self.rewind_log {
            log.push_state(verifier.replayer.clone());
        }
        Ok(self.writer.snapshot(at, verifier.scheduler(), gap)?)
    }

    /// Writes a mark, or what redaction leaves of it.
    ///
    /// # Errors
    /// Returns an error if writing to the sink fails.
    pub fn mark(&mut self, mark: &Mark) -> io::Result<()> {
        self.end_loading()?;

        let Some(verifier) = &mut self.verifier else { return self.writer.mark(mark) };
        verifier.redact_mark(mark).map_or(Ok(()), |redacted| self.writer.mark(&redacted))
    }

    /// Writes a rewind to the state after input number `input`. Requires [`Self::with_rewinds`].
    pub(crate) fn rewind(&mut self, input: u64) -> io::Result<()> {
        self.end_loading()?;
        if let Some(verifier) = &mut self.verifier
            && let Some(log) = &mut self.rewind_log
        {
            verifier.rewind(log.rewind(input));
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
