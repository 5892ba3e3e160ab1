//! Writes recordings.

use std::io::{self, Write};

use schedscope_api::{ObjectStore, Time};
use schedscope_scheduler::input::Input;

use super::checksum::Chain;
use super::encode::Line;
use super::frames::FrameWriter;
use super::header::Header;
use super::mask::Masking;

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
        self.line.input(at, input, decided, &mut self.objects, &self.masking);
        self.write_line()?;
        self.inputs += 1;
        Ok(())
    }

    /// Writes the scheduler's component digests after the inputs so far.
    ///
    /// # Errors
    /// Returns an error if writing to the sink fails.
    pub fn digest(&mut self, parts: &[(&'static str, u64)]) -> io::Result<()> {
        self.line.digest(self.inputs, parts);
        self.write_line()
    }

    /// Writes a marker.
    ///
    /// # Errors
    /// Returns an error if writing to the sink fails.
    pub fn marker(&mut self, at: Time, name: &str) -> io::Result<()> {
        self.line.marker(at, name);
        self.write_line()
    }

    /// Writes a note.
    ///
    /// # Errors
    /// Returns an error if writing to the sink fails.
    pub fn note(&mut self, at: Time, text: &str) -> io::Result<()> {
        self.line.note(at, text);
        self.write_line()
    }

    /// Writes a rewind to the state after input number `input`.
    ///
    /// # Errors
    /// Returns an error if writing to the sink fails.
    pub fn rewind(&mut self, input: u64) -> io::Result<()> {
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
        self.line.end(self.inputs, reason);
        self.write_line()?;
        match &mut self.sink {
            Sink::Plain(sink) => sink.flush(),
            Sink::Zstd(frames) => frames.end_frame(),
        }
    }

    fn write_line(&mut self) -> io::Result<()> {
        self.chain.seal(&mut self.line.bytes);
        self.bytes += self.line.bytes.len() as u64;
        match &mut self.sink {
            Sink::Plain(sink) => sink.write_all(&self.line.bytes),
            Sink::Zstd(frames) => frames.write_line(&self.line.bytes),
        }
    }
}
