//! Compressed recordings: zstd frames, each followed by a checksum of its bytes.
//!
//! A frame holds about 1 MiB of lines. Flushed data is readable even if its frame is unfinished. The checksum
//! is stored in a skippable frame, so any zstd tool can read the file. It detects corruption that does not
//! change the decompressed data. The index of a segment is a skippable frame with a checksum of its own, so reading
//! verifies it like a frame without lines.

use std::io::{self, BufRead, Read, Write};

use crc32fast::Hasher;
use schedscope_files::InputBudget;
use zstd::stream::read::Decoder;
use zstd::stream::write::Encoder;

use super::checksum::flipped_byte;

pub(super) const ZSTD_MAGIC: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];
/// The header of the skippable frame that holds the checksum: magic number and length.
const CHECKSUM_FRAME_HEADER: [u8; 8] = [0x50, 0x2a, 0x4d, 0x18, 4, 0, 0, 0];
/// Length in bytes of that frame.
const CHECKSUM_FRAME_BYTES: u64 = 12;
/// The magic number of the other skippable frames.
const SKIPPABLE_MAGIC: [u8; 4] = [0x51, 0x2a, 0x4d, 0x18];
/// Uncompressed size in bytes after which a frame ends, at the next line boundary.
const FRAME_BYTES: u64 = 1 << 20;
/// The compression level: fast, and within a few percent of higher levels in size.
const LEVEL: i32 = 3;
/// Maximum number of bytes of a frame that are searched for a flipped bit.
const SEARCHED_BYTES_MAX: usize = 4 << 20;
/// Base-2 logarithm of the largest accepted window size. Bounds memory use.
const WINDOW_LOG_MAX: u32 = 23;

/// A reader or writer that computes the checksum of the bytes that pass through it.
struct Checked<T> {
    inner: T,
    hasher: Hasher,
    /// The bytes read from the current frame, for locating a flipped bit. An oversized frame is not searched.
    frame_bytes: Vec<u8>,
    /// The current byte offset in the file.
    offset: u64,
}

impl<T> Checked<T> {
    fn new(inner: T, offset: u64) -> Self {
        Self { inner, hasher: Hasher::new(), frame_bytes: Vec::new(), offset }
    }
}

impl<W: Write> Write for Checked<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let n = self.inner.write(bytes)?;
        self.hasher.update(bytes.get(..n).unwrap_or_default());
        self.offset += n as u64;
        Ok(n)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.inner.flush()
    }
}

impl<R: BufRead> Read for Checked<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let available = self.inner.fill_buf()?;
        let n = available.len().min(buffer.len());
        if let Some(to) = buffer.get_mut(..n)
            && let Some(from) = available.get(..n)
        {
            to.copy_from_slice(from);
        }
        self.consume(n);
        Ok(n)
    }
}

impl<R: BufRead> BufRead for Checked<R> {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        self.inner.fill_buf()
    }

    fn consume(&mut self, n: usize) {
        if let Ok(buffered) = self.inner.fill_buf() {
            let consumed = buffered.get(..n).unwrap_or_default();
            self.hasher.update(consumed);
            let capacity = SEARCHED_BYTES_MAX.saturating_sub(self.frame_bytes.len());
            self.frame_bytes.extend_from_slice(consumed.get(..n.min(capacity)).unwrap_or_default());
        }
        self.inner.consume(n);
        self.offset += n as u64;
    }
}

pub(super) struct FrameWriter<W: Write> {
    state: Option<WriterState<W>>,
    in_frame: u64,
    /// The file offset after the last finished frame.
    offset: u64,
}

enum WriterState<W: Write> {
    BetweenFrames(W),
    InFrame(Box<Encoder<'static, Checked<W>>>),
}

impl<W: Write> FrameWriter<W> {
    pub(super) fn new(inner: W) -> Self {
        Self { state: Some(WriterState::BetweenFrames(inner)), in_frame: 0, offset: 0 }
    }

    pub(super) fn write_line(&mut self, line: &[u8]) -> io::Result<()> {
        let mut encoder = match self.state.take() {
            Some(WriterState::InFrame(encoder)) => encoder,
            Some(WriterState::BetweenFrames(inner)) => {
                let checked = Checked::new(inner, self.offset);
                let mut encoder = Encoder::new(checked, LEVEL)?;
                encoder.include_checksum(true)?;
                Box::new(encoder)
            }
            None => return Err(earlier_failure()),
        };
        encoder.write_all(line)?;
        self.in_frame += line.len() as u64;
        self.state = Some(WriterState::InFrame(encoder));
        if self.in_frame >= FRAME_BYTES { self.end_frame() } else { Ok(()) }
    }

    pub(super) fn flush(&mut self) -> io::Result<()> {
        match &mut self.state {
            Some(WriterState::InFrame(encoder)) => encoder.flush(),
            Some(WriterState::BetweenFrames(inner)) => inner.flush(),
            None => Err(earlier_failure()),
        }
    }

    /// Finishes the frame and writes its checksum.
    pub(super) fn end_frame(&mut self) -> io::Result<()> {
        match self.state.take() {
            Some(WriterState::InFrame(encoder)) => {
                let Checked { mut inner, hasher, offset, .. } = encoder.finish()?;
                inner.write_all(&checksum_frame(hasher.finalize()))?;
                inner.flush()?;
                self.in_frame = 0;
                self.offset = offset + CHECKSUM_FRAME_BYTES;
                self.state = Some(WriterState::BetweenFrames(inner));
                Ok(())
            }
            Some(state) => {
                self.state = Some(state);
                self.flush()
            }
            None => Err(earlier_failure()),
        }
    }

    /// Finishes the frame, and writes a skippable one with `content`. Returns the file offset of that frame.
    pub(super) fn write_skippable(&mut self, content: &[u8]) -> io::Result<u64> {
        self.end_frame()?;
        let Some(WriterState::BetweenFrames(mut inner)) = self.state.take() else {
            return Err(earlier_failure());
        };
        let size = u32::try_from(content.len()).map_err(io::Error::other)?;
        let mut frame = [SKIPPABLE_MAGIC.as_slice(), size.to_le_bytes().as_slice(), content].concat();
        let checksum = checksum_frame(crc32fast::hash(&frame));
        frame.extend(checksum);
        inner.write_all(&frame)?;
        let start = self.offset;
        self.offset += frame.len() as u64;
        self.state = Some(WriterState::BetweenFrames(inner));
        Ok(start)
    }
}

fn checksum_frame(checksum: u32) -> Vec<u8> {
    CHECKSUM_FRAME_HEADER.into_iter().chain(checksum.to_le_bytes()).collect()
}

/// Reads a frame of [`FrameWriter::write_skippable`] and its checksum. Returns its content, or `None` if it is
/// invalid or exceeds the budget.
pub(super) fn read_skippable(file: &mut impl Read, budget: &InputBudget) -> io::Result<Option<Vec<u8>>> {
    let mut read = |n_bytes: u64| {
        let mut bytes = Vec::new();
        file.by_ref().take(n_bytes).read_to_end(&mut bytes).map(|_| bytes)
    };
    let header = read(8)?;
    let size = header.strip_prefix(&SKIPPABLE_MAGIC).and_then(|size| <[u8; 4]>::try_from(size).ok());
    let size = size.map(|size| u64::from(u32::from_le_bytes(size)));
    let Some(size) = size.filter(|size| budget.spend(*size).is_ok()) else { return Ok(None) };
    let content = read(size)?;
    let mut hasher = Hasher::new_with_initial(crc32fast::hash(&header));
    hasher.update(&content);
    Ok((read(CHECKSUM_FRAME_BYTES)? == checksum_frame(hasher.finalize())).then_some(content))
}

/// Returns the error for writes that follow a partially failed write.
fn earlier_failure() -> io::Error {
    io::Error::other("an earlier write failed")
}

#[derive(Debug)]
pub(super) enum FrameError {
    /// An I/O error.
    Io(io::Error),
    /// The file ends in the middle of a frame, or of its checksum.
    Truncated {
        /// The file size in bytes.
        at: u64,
    },
    /// A frame is corrupt.
    Corrupt {
        /// File offset of the start of the frame.
        from: u64,
        /// File offset up to which the frame was read.
        to: u64,
        /// File offset of a single flipped bit that explains the corruption, if there is one.
        flipped: Option<u64>,
        /// The error from the decompressor or the checksum verification.
        reason: String,
    },
}

pub(super) struct FrameReader<R: BufRead> {
    state: Option<ReaderState<R>>,
    frame_start: u64,
    /// Number of bytes read from the file.
    end: u64,
}

enum ReaderState<R: BufRead> {
    BetweenFrames(Checked<R>),
    InFrame(Box<Decoder<'static, Checked<R>>>),
}

impl<R: BufRead> FrameReader<R> {
    /// Creates a reader for a file that is positioned at `offset`, between two frames.
    pub(super) fn new(inner: R, offset: u64) -> Self {
        let checked = Checked::new(inner, offset);
        Self { state: Some(ReaderState::BetweenFrames(checked)), frame_start: offset, end: offset }
    }

    /// Reads decompressed bytes. Returns 0 at the end of the file and after any error.
    pub(super) fn read(&mut self, buffer: &mut [u8]) -> Result<usize, FrameError> {
        loop {
            match self.state.take() {
                None => return Ok(0),
                Some(ReaderState::BetweenFrames(mut inner)) => {
                    if inner.fill_buf().map_err(FrameError::Io)?.is_empty() {
                        return Ok(0);
                    }

                    self.frame_start = inner.offset;
                    inner.hasher = Hasher::new();
                    inner.frame_bytes.clear();
                    let mut decoder = Decoder::with_buffer(inner).map_err(FrameError::Io)?.single_frame();
                    decoder.window_log_max(WINDOW_LOG_MAX).map_err(FrameError::Io)?;
                    self.state = Some(ReaderState::InFrame(Box::new(decoder)));
                }
                Some(ReaderState::InFrame(mut decoder)) => match decoder.read(buffer) {
                    Ok(0) => {
                        let mut inner = decoder.finish();
                        self.check_frame(&mut inner)?;
                        self.end = inner.offset;
                        self.state = Some(ReaderState::BetweenFrames(inner));
                    }
                    Ok(n) => {
                        self.end = decoder.get_ref().offset;
                        self.state = Some(ReaderState::InFrame(decoder));
                        return Ok(n);
                    }
                    Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
                        return Err(FrameError::Truncated { at: decoder.get_ref().offset });
                    }
                    Err(error) => {
                        let from = self.frame_start;
                        let to = decoder.get_ref().offset;
                        let flipped = find_flipped(decoder.get_mut(), from);
                        let reason = error.to_string();
                        return Err(FrameError::Corrupt { from, to, flipped, reason });
                    }
                },
            }
        }
    }

    /// Returns the file offsets of the start of the current frame and of the read position.
    pub(super) fn span(&self) -> (u64, u64) {
        (self.frame_start, self.end)
    }

    /// Returns the file offset of a single flipped bit that explains the frame's corrupt content. Ends
    /// reading.
    pub(super) fn flipped(&mut self) -> Option<u64> {
        match self.state.take()? {
            ReaderState::InFrame(mut decoder) => find_flipped(decoder.get_mut(), self.frame_start),
            ReaderState::BetweenFrames(_) => None,
        }
    }

    fn check_frame(&self, inner: &mut Checked<R>) -> Result<(), FrameError> {
        let expected = checksum_frame(std::mem::take(&mut inner.hasher).finalize());
        let start = inner.offset;
        let mut found = Vec::new();
        inner.by_ref().take(CHECKSUM_FRAME_BYTES).read_to_end(&mut found).map_err(FrameError::Io)?;
        if found == expected {
            return Ok(());
        }
        if expected.starts_with(&found) {
            return Err(FrameError::Truncated { at: inner.offset });
        }

        let from = self.frame_start;
        let to = inner.offset;
        let flipped_bits: Vec<u32> = found.iter().zip(&expected).map(|(a, b)| (a ^ b).count_ones()).collect();
        let flipped = if found.len() == expected.len() && flipped_bits.iter().sum::<u32>() == 1 {
            flipped_bits.iter().position(|n_bits| *n_bits == 1).map(|index| start + index as u64)
        } else {
            find_flipped(inner, from)
        };

        let reason = if found.starts_with(&CHECKSUM_FRAME_HEADER) {
            "the frame checksum does not match"
        } else {
            "the frame checksum is missing"
        };
        Err(FrameError::Corrupt { from, to, flipped, reason: reason.to_owned() })
    }
}

/// Reads ahead to the checksum of the frame at offset `start` and searches for a single flipped bit that
/// explains the mismatch. `inner` holds the bytes read so far.
fn find_flipped<R: BufRead>(inner: &mut Checked<R>, start: u64) -> Option<u64> {
    let mut from = 0;
    loop {
        let bytes = &inner.frame_bytes;
        let mut windows = bytes.get(from..)?.windows(CHECKSUM_FRAME_HEADER.len());
        if let Some(distance) = windows.position(|window| window == CHECKSUM_FRAME_HEADER)
            && let Some(checksum) = bytes.get(from + distance + CHECKSUM_FRAME_HEADER.len()..)
            && let Some(checksum) = checksum.first_chunk::<4>()
        {
            let frame_end = from + distance;
            if let Some(index) = flipped_in_frame(bytes.get(..frame_end)?, *checksum) {
                return Some(start + index as u64);
            }
            // The compressed data may contain the bytes of the header by coincidence.
            from = frame_end + 1;
            continue;
        }

        // A header and its checksum may start in the last bytes, so those are searched again.
        from = from.max(bytes.len().saturating_sub(CHECKSUM_FRAME_HEADER.len() + 4));
        let n_buffered = inner.fill_buf().ok()?.len();
        if n_buffered == 0 || inner.frame_bytes.len() >= SEARCHED_BYTES_MAX {
            return None;
        }
        inner.consume(n_buffered);
    }
}

/// Returns the index, from the start of `frame`, of a single flipped bit's byte in it or in its `checksum`.
fn flipped_in_frame(frame: &[u8], checksum: [u8; 4]) -> Option<usize> {
    let difference = crc32fast::hash(frame) ^ u32::from_le_bytes(checksum);
    if difference.count_ones() == 1
        && let Some(index) = difference.to_le_bytes().iter().position(|byte| *byte != 0)
    {
        return Some(frame.len() + CHECKSUM_FRAME_HEADER.len() + index);
    }
    flipped_byte(frame, difference)
}
