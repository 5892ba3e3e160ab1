//! Stream adapters for reading untrusted archives.

use std::cell::Cell;
use std::io::{self, BufRead, Read, Seek, SeekFrom};

use flate2::bufread::GzDecoder;

/// How many times `--max-input-size` may be decompressed. Skipped files use time, but no memory.
const EXPANSION_FACTOR: u64 = 32;

/// A limit that protects against decompression bombs was exceeded.
#[derive(Clone, Copy, Debug, thiserror::Error)]
pub(super) enum LimitExceeded {
    #[error(
        "the input expands to more than {mib} MiB, including skipped files; raise the limit with --max-input-size"
    )]
    Expansion { mib: u64 },
    #[error("the input has more than {0} files; name a subdirectory, or only the manifests")]
    Files(usize),
}

impl From<LimitExceeded> for io::Error {
    fn from(error: LimitExceeded) -> Self {
        Self::new(io::ErrorKind::FileTooLarge, error)
    }
}

/// The number of bytes that all decompressors of one input may still produce.
#[derive(Debug)]
pub(super) struct ExpansionBudget {
    mib: u64,
    remaining: Cell<u64>,
}

impl ExpansionBudget {
    pub const fn new(max_input_mib: u64) -> Self {
        let mib = max_input_mib.saturating_mul(EXPANSION_FACTOR);
        Self { mib, remaining: Cell::new(mib.saturating_mul(1 << 20)) }
    }

    /// Deducts everything that is read from `decompressor`.
    pub const fn meter<R: Read>(&self, decompressor: R) -> Metered<'_, R> {
        Metered { budget: self, decompressor }
    }
}

/// A decompressor whose output is deducted from an [`ExpansionBudget`].
pub(super) struct Metered<'a, R> {
    budget: &'a ExpansionBudget,
    decompressor: R,
}

impl<R: Read> Read for Metered<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.decompressor.read(buffer)?;
        let remaining = self.budget.remaining.get().checked_sub(length as u64);
        self.budget.remaining.set(remaining.ok_or(LimitExceeded::Expansion { mib: self.budget.mib })?);
        Ok(length)
    }
}

/// Decompresses all members of a gzip file. Unlike `MultiGzDecoder`, it accepts the zeros with which bsdtar
/// pads its output to a pipe.
pub(super) struct Gunzip<R>(Option<GzDecoder<R>>);

impl<R: BufRead> Gunzip<R> {
    pub fn new(compressed: R) -> Self {
        Self(Some(GzDecoder::new(compressed)))
    }
}

impl<R: BufRead> Read for Gunzip<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while let Some(member) = &mut self.0 {
            let length = member.read(buffer)?;
            if length > 0 || buffer.is_empty() {
                return Ok(length);
            }

            let has_more = member.get_mut().fill_buf()?.first().is_some_and(|byte| *byte != 0);
            self.0 = match self.0.take() {
                Some(finished) if has_more => Some(GzDecoder::new(finished.into_inner())),
                _ => None,
            };
        }
        Ok(0)
    }
}

/// The bytes of a tar archive.
///
/// The tar crate holds extended headers of any size in memory, and accepts an archive that is cut off between
/// two files. Both are errors here.
pub(super) struct TarStream<'a> {
    inner: &'a mut dyn Read,
    position: u64,
    /// The position at which the contents of the current file end.
    file_end: &'a Cell<u64>,
}

impl<'a> TarStream<'a> {
    /// Maximum size of the headers of one file, in bytes.
    const MAX_HEADERS: u64 = 1 << 20;

    pub const fn new(inner: &'a mut dyn Read, file_end: &'a Cell<u64>) -> Self {
        Self { inner, position: 0, file_end }
    }
}

impl Read for TarStream<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.position > self.file_end.get().saturating_add(Self::MAX_HEADERS) {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "a tar header is larger than 1 MiB"));
        }
        match self.inner.read(buffer)? {
            0 if !buffer.is_empty() => {
                Err(io::Error::new(io::ErrorKind::UnexpectedEof, "the archive is truncated"))
            }
            length => {
                self.position += length as u64;
                Ok(length)
            }
        }
    }
}

/// The number of bytes that have been read from a zip archive, and the number that may be.
///
/// A valid archive is read about once. False end records or overlapping files can make the zip crate read the same
/// bytes again and again.
pub(super) struct ReadQuota {
    pub read: Cell<u64>,
    pub max: Cell<u64>,
}

impl ReadQuota {
    /// Returns the number of bytes that are enough to read a valid archive of `size` bytes.
    pub(crate) const fn for_archive(size: u64) -> u64 {
        size.saturating_mul(4).saturating_add(4096)
    }

    pub fn check(&self) -> io::Result<()> {
        if self.read.get() <= self.max.get() {
            return Ok(());
        }
        let reason = "the zip archive has false end records or overlapping files; create it again";
        Err(io::Error::new(io::ErrorKind::InvalidData, reason))
    }
}

/// A file whose reads fail once they exceed a [`ReadQuota`].
pub(super) struct QuotaReader<'a, R> {
    pub file: R,
    pub quota: &'a ReadQuota,
}

impl<R: Read> Read for QuotaReader<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.quota.check()?;
        let length = self.file.read(buffer)?;
        self.quota.read.set(self.quota.read.get().saturating_add(length as u64));
        Ok(length)
    }
}

impl<R: Seek> Seek for QuotaReader<'_, R> {
    fn seek(&mut self, position: SeekFrom) -> io::Result<u64> {
        self.file.seek(position)
    }

    // Unlike the default, this keeps the buffer of a `BufReader`.
    fn stream_position(&mut self) -> io::Result<u64> {
        self.file.stream_position()
    }
}
