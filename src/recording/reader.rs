//! Reads recordings, including truncated and corrupt ones.
//!
//! The reader streams: it holds one line, that line's objects, the cluster's objects and the text of one snapshot
//! in memory. No file content can make it panic.

use std::collections::BTreeSet;
use std::io::{self, BufRead};
use std::ops::Range;
use std::sync::Arc;

use schedscope_api::manifest::limits::DecodeBudget;
use schedscope_api::{ObjectStore, Time};
use schedscope_files::InputBudget;

use super::checksum::{Chain, Mismatch};
use super::decode::{self, DecodeError, Line};
use super::frames::{FrameError, FrameReader, ZSTD_MAGIC};
use super::header::{FORMAT_VERSION, Header, MAGIC, OLDEST_FORMAT_VERSION};
use super::migration;
use super::record::{InputGroupKind, Record};
use super::snapshot::{Gap, RecordedSnapshot};

const LINE_BYTES_MAX: usize = 64 << 20;
const READ_BYTES: usize = 1 << 16;

/// A function that opens a recording from its start.
pub type Open<'a, R> = &'a mut dyn FnMut() -> Result<R, ReadError>;

/// An error from reading a recording.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// An I/O error.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The file is not a recording.
    #[error("it is not a recording: {0}")]
    NotARecording(String),
    /// The file has an unsupported format version.
    #[error(
        "its format version is {found}, but this binary supports only {OLDEST_FORMAT_VERSION} to {FORMAT_VERSION}"
    )]
    Format {
        /// The format version of the file.
        found: u64,
    },
    /// The file is truncated. All records before the truncation were read.
    #[error("it is truncated at byte {at}, after line {lines}")]
    Truncated {
        /// Number of complete lines.
        lines: u64,
        /// File offset of the truncation, in bytes.
        at: u64,
    },
    /// The file has no content.
    #[error("it is not a recording: it is empty")]
    Empty,
    /// The file is corrupt.
    #[error("line {line} is damaged {location}: {reason}")]
    Corrupt {
        /// The line number, starting at 1.
        line: u64,
        /// The location of the corruption.
        location: Location,
        /// A description of the problem.
        reason: String,
    },
}

/// The location of corrupt data in a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Location {
    /// The offset of the byte in which a single flipped bit explains the corruption.
    Byte(u64),
    /// A range of offsets that contains the corruption.
    Bytes(u64, u64),
}

impl std::fmt::Display for Location {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Byte(at) => write!(f, "at byte {at}"),
            Self::Bytes(from, to) => write!(f, "between bytes {from} and {to}"),
        }
    }
}

/// A record with its line number.
#[derive(Clone, Debug, PartialEq)]
pub struct RecordLine {
    /// The number of the record's last line, starting at 1 for the header.
    pub line: u64,
    /// The record.
    pub record: Record,
}

/// A record whose input, if it is one, has the representation `I`.
pub(super) enum Entry<I> {
    Input(I),
    Other(Record),
}

/// A position between two records at which reading can start.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct SeekPoint {
    /// The file offset.
    pub offset: u64,
    /// Number of lines before it.
    pub lines: u64,
    /// The checksum of the last of them.
    pub checksum: u32,
}

enum Source<R: BufRead> {
    Plain(R),
    Zstd(FrameReader<R>),
}

/// An undecoded line, as a range in the buffer.
enum RawLine {
    /// A line that is terminated by a line feed.
    Terminated(Range<usize>),
    /// The unterminated remainder at the end of the file.
    Unterminated(Range<usize>),
}

/// Reads lines and tracks their position and running checksum.
struct Lines<R: BufRead> {
    source: Source<R>,
    /// The read buffer.
    buffer: Vec<u8>,
    /// Offset of the next line in `buffer`.
    at: usize,
    /// Offset of the next line in the uncompressed recording.
    offset: u64,
    /// Number of lines consumed.
    count: u64,
    chain: Chain,
}

impl<R: BufRead> Lines<R> {
    fn new(mut reader: R, SeekPoint { offset, lines, checksum }: SeekPoint) -> io::Result<Self> {
        let prefix = reader.fill_buf()?;
        let is_zstd =
            !prefix.is_empty() && prefix.iter().zip(ZSTD_MAGIC).all(|(actual, expected)| *actual == expected);
        let source =
            if is_zstd { Source::Zstd(FrameReader::new(reader, offset)) } else { Source::Plain(reader) };
        Ok(Self { source, buffer: Vec::new(), at: 0, offset, count: lines, chain: Chain(checksum) })
    }

    /// Returns the next line. Its bytes stay in the buffer until `advance`.
    fn next(&mut self) -> Result<RawLine, ReadError> {
        let mut searched = self.at;
        loop {
            let unread = self.buffer.get(searched..).unwrap_or_default();
            if let Some(found) = memchr::memchr(b'\n', unread) {
                return Ok(RawLine::Terminated(self.at..searched + found));
            }

            searched = self.buffer.len();
            if searched - self.at > LINE_BYTES_MAX {
                let reason = format!("it is longer than {LINE_BYTES_MAX} bytes");
                return Err(self.corrupt_at_unknown_offset(searched - self.at, reason));
            }

            // Discard consumed lines.
            self.buffer.drain(..self.at);
            searched -= self.at;
            self.at = 0;

            let old_len = self.buffer.len();
            // In an unoptimized build, `resize` writes one byte at a time.
            self.buffer.extend_from_slice(&[0; READ_BYTES]);
            let free = self.buffer.get_mut(old_len..).unwrap_or_default();
            let read = match &mut self.source {
                Source::Plain(reader) => read_retrying(reader, free).map_err(ReadError::Io),
                Source::Zstd(frames) => frames.read(free).map_err(|error| frame_error(error, self.count)),
            };
            self.buffer.truncate(old_len + read.as_ref().copied().unwrap_or(0));
            if read? == 0 {
                return Ok(RawLine::Unterminated(self.at..self.buffer.len()));
            }
        }
    }

    fn text(&self, line: Range<usize>) -> &[u8] {
        self.buffer.get(line).unwrap_or_default()
    }

    /// Consumes the line that ends at buffer offset `to`.
    fn advance(&mut self, to: usize) {
        self.offset += (to - self.at) as u64;
        self.at = to;
        self.count += 1;
    }

    /// Returns the error for a file that ends `n_bytes` into the next line.
    fn truncated(&self, n_bytes: usize) -> ReadError {
        let at = match &self.source {
            Source::Plain(_) => self.offset + n_bytes as u64,
            Source::Zstd(frames) => frames.span().1,
        };
        ReadError::Truncated { lines: self.count, at }
    }

    /// Returns the error for corruption at an unknown position in the next line, which is `n_bytes` long.
    fn corrupt_at_unknown_offset(&self, n_bytes: usize, reason: String) -> ReadError {
        let location = match &self.source {
            Source::Plain(_) => Location::Bytes(self.offset, self.offset + n_bytes as u64),
            Source::Zstd(frames) => Location::Bytes(frames.span().0, frames.span().1),
        };
        ReadError::Corrupt { line: self.count + 1, location, reason }
    }

    /// Returns the error for a checksum mismatch in the next line, which is `n_bytes` long.
    fn checksum_error(&mut self, n_bytes: usize, mismatch: Mismatch) -> ReadError {
        let flipped = match (mismatch, &mut self.source) {
            (Mismatch::Flipped(at), Source::Plain(_)) => Some(self.offset + at as u64),
            (Mismatch::Unknown, Source::Plain(_)) => None,
            (_, Source::Zstd(frames)) => frames.flipped(),
        };

        match flipped {
            Some(at) => ReadError::Corrupt {
                line: self.count + 1,
                location: Location::Byte(at),
                reason: "one bit of it was flipped".to_owned(),
            },
            None => {
                let reason = "its checksum does not match, or preceding lines are missing".to_owned();
                self.corrupt_at_unknown_offset(n_bytes, reason)
            }
        }
    }
}

/// Reads a recording record by record.
pub struct RecordingReader<R: BufRead> {
    lines: Lines<R>,
    header: Header,
    objects: ObjectStore,
    state: State,
    /// Whether no input or snapshot leads to the current position.
    is_at_origin: bool,
    /// The number of the line after which reading ends.
    last_line: u64,
    /// Each line is deducted when it is read, which may be long before it is decoded.
    budget: DecodeBudget,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    /// More records are expected.
    Reading,
    /// The end record was read.
    Ended,
    /// The end of the file or an error was returned.
    Done,
}

impl<R: BufRead> std::fmt::Debug for RecordingReader<R> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RecordingReader").field("lines", &self.lines.count).finish_non_exhaustive()
    }
}

impl<R: BufRead> RecordingReader<R> {
    /// Creates a reader and reads the header.
    ///
    /// # Errors
    /// Returns an error if the file is not a recording, has another format version, or has a corrupt or
    /// truncated header.
    pub fn new(mut reader: R) -> Result<Self, ReadError> {
        let prefix = reader.fill_buf()?;
        if let Some(at) = corrupt_magic_offset(prefix) {
            let reason = "one bit of the zstd frame header is corrupted".to_owned();
            return Err(ReadError::Corrupt { line: 1, location: Location::Byte(at), reason });
        }
        let mut lines = Lines::new(reader, SeekPoint::default())?;
        let header = read_header(&mut lines)?;
        Ok(Self::of_lines(lines, header))
    }

    /// Creates a reader for a file that is positioned at `point`.
    pub(super) fn resume(reader: R, header: Header, point: SeekPoint) -> Result<Self, ReadError> {
        Ok(Self::of_lines(Lines::new(reader, point)?, header))
    }

    fn of_lines(lines: Lines<R>, header: Header) -> Self {
        let objects = ObjectStore::default();
        Self {
            lines,
            header,
            objects,
            state: State::Reading,
            is_at_origin: true,
            last_line: u64::MAX,
            budget: DecodeBudget::default(),
        }
    }

    /// Returns the position of the next record, or `None` if the file is compressed.
    pub(super) fn seek_point(&self) -> Option<SeekPoint> {
        let Lines { source, offset, count, chain, .. } = &self.lines;
        matches!(source, Source::Plain(_)).then_some(SeekPoint {
            offset: *offset,
            lines: *count,
            checksum: chain.0,
        })
    }

    /// Restricts reading to the lines after the first `lines.start`, as if they were a whole recording.
    pub(super) fn select_lines(&mut self, lines: Range<u64>) -> Result<(), ReadError> {
        while self.lines.count < lines.start && self.next_with(|_, _, _| Ok(()))?.is_some() {}
        self.is_at_origin = true;
        self.last_line = lines.end;
        Ok(())
    }

    /// Returns the header.
    pub fn header(&self) -> &Header {
        &self.header
    }

    /// Returns the number of decompressed bytes read.
    pub const fn bytes_read(&self) -> u64 {
        self.lines.offset
    }

    /// Returns the number of lines read, including the header.
    pub(crate) const fn lines_read(&self) -> u64 {
        self.lines.count
    }

    /// Returns the next record, or `None` after the end record.
    ///
    /// # Errors
    /// Returns an error if the recording is truncated or corrupt at this point. Later calls return `None`.
    pub fn next_entry(&mut self) -> Result<Option<RecordLine>, ReadError> {
        let entry = self.next_with(|text, _, objects| decode::input(text, objects))?;
        let line = self.lines.count;
        Ok(entry.map(|(Entry::Input(record) | Entry::Other(record))| RecordLine { line, record }))
    }

    /// Like `next_entry`, but appends the line of an input to `text` instead of decoding it, and returns its time and
    /// the kind of input group that it would start. A reader cannot use both methods.
    pub(super) fn next_encoded(
        &mut self,
        text: &mut Vec<u8>,
    ) -> Result<Option<Entry<(Time, InputGroupKind)>>, ReadError> {
        self.next_with(|line, summary, _| {
            text.extend_from_slice(line);
            Ok(summary)
        })
    }

    /// Like `next_record`, but skips the content of inputs. A reader cannot use both methods.
    pub(super) fn skim(&mut self) -> Result<Option<Entry<()>>, ReadError> {
        match self.next_with(|_, _, _| Ok(())) {
            Err(ReadError::Truncated { .. }) => Ok(None),
            result => result,
        }
    }

    /// Like `next_entry`, but treats a truncation as the end of the recording.
    ///
    /// # Errors
    /// Returns an error if the recording cannot be read or is corrupt at this point.
    pub fn next_record(&mut self) -> Result<Option<Record>, ReadError> {
        match self.next_entry() {
            Err(ReadError::Truncated { .. }) => Ok(None),
            result => Ok(result?.map(|entry| entry.record)),
        }
    }

    fn next_with<I>(
        &mut self,
        read_input: impl FnOnce(&[u8], (Time, InputGroupKind), &mut ObjectStore) -> Result<I, DecodeError>,
    ) -> Result<Option<Entry<I>>, ReadError> {
        if self.state == State::Done || self.lines.count >= self.last_line {
            return Ok(None);
        }

        let entry = self.read_entry(read_input);
        match &entry {
            Ok(Some(Entry::Input(_))) => self.is_at_origin = false,
            Ok(Some(Entry::Other(Record::Snapshot(_)))) => {
                self.objects = ObjectStore::default();
                self.is_at_origin = false;
            }
            Ok(Some(Entry::Other(Record::Rewind { input }))) => {
                self.objects = ObjectStore::default();
                self.is_at_origin = *input == 0;
            }
            Ok(Some(Entry::Other(_))) => {}
            Ok(None) | Err(_) => self.state = State::Done,
        }
        entry
    }

    fn read_entry<I>(
        &mut self,
        read_input: impl FnOnce(&[u8], (Time, InputGroupKind), &mut ObjectStore) -> Result<I, DecodeError>,
    ) -> Result<Option<Entry<I>>, ReadError> {
        let mut input = None;
        let line = self.read_line(|text, objects| {
            let line = decode::line(text)?;
            if let Line::Input(at, kind) = line {
                input = Some(read_input(text, (at, kind), objects)?);
            }
            Ok(line)
        })?;

        let record = match line {
            None => return Ok(None),
            Some((Line::Input(..), _)) => return Ok(input.map(Entry::Input)),
            Some((Line::Snapshot(first_line), _)) => self.read_snapshot(first_line, None)?,
            Some((Line::Gap(gap), _)) => {
                let next = self.read_line(|text, _| match decode::line(text)? {
                    Line::Snapshot(first_line) => Ok(first_line),
                    _ => Err(DecodeError::GapWithoutSnapshot),
                })?;
                let Some((first_line, _)) = next else { return Ok(None) };
                self.read_snapshot(first_line, Some(gap))?
            }
            Some((Line::Other(record), is_terminated)) => {
                if is_terminated && matches!(record, Record::End { .. }) {
                    self.state = State::Ended;
                }
                record
            }
        };
        Ok(Some(Entry::Other(record)))
    }

    /// Reads the lines that follow the first line of a snapshot.
    fn read_snapshot(&mut self, first_line: RecordedSnapshot, gap: Option<Gap>) -> Result<Record, ReadError> {
        let line = self.lines.count;
        let budget = InputBudget::default();
        let mut body = Vec::new();

        // Each snapshot repeats the cluster, and replaces the state when it is restored.
        let budget_of_inputs = std::mem::take(&mut self.budget);
        for _ in 0..first_line.n_lines {
            self.read_line(|text, _| {
                body.extend_from_slice(text);
                body.push(b'\n');
                Ok(())
            })?;
            budget.check(body.len() as u64).map_err(io::Error::from)?;
        }

        self.budget = budget_of_inputs;
        body.shrink_to_fit();
        let is_first = self.is_at_origin;
        Ok(Record::Snapshot(Arc::new(RecordedSnapshot { gap, is_first, line, body, ..first_line })))
    }

    /// Verifies the next line and passes it to `parse`. Returns the result and whether the line has its line feed,
    /// or `None` after the end record.
    fn read_line<T>(
        &mut self,
        parse: impl FnOnce(&[u8], &mut ObjectStore) -> Result<T, DecodeError>,
    ) -> Result<Option<(T, bool)>, ReadError> {
        let (line, is_terminated) = match self.lines.next()? {
            RawLine::Terminated(line) => (line, true),
            RawLine::Unterminated(line) => (line, false),
        };

        let chain = self.lines.chain;
        let text = self.lines.text(line.clone());
        if self.state == State::Ended {
            if text.is_empty() && !is_terminated {
                return Ok(None);
            }
            let reason = "unexpected data after the end of the recording".to_owned();
            return Err(self.lines.corrupt_at_unknown_offset(text.len(), reason));
        }

        let chain = match chain.check(text) {
            Ok(chain) => chain,
            Err(Mismatch::Flipped(at)) if is_terminated || at < text.len() => {
                return Err(self.lines.checksum_error(line.len(), Mismatch::Flipped(at)));
            }
            Err(Mismatch::Unknown) if is_terminated => {
                return Err(self.lines.checksum_error(line.len(), Mismatch::Unknown));
            }
            Err(_) => return Err(self.lines.truncated(text.len())),
        };

        charge(&self.budget, text, self.lines.count + 1)?;
        let parsed = parse(text, &mut self.objects)
            .map_err(|error| self.lines.corrupt_at_unknown_offset(text.len(), error.to_string()))?;

        self.lines.chain = chain;
        // Accept a line that lacks only its line feed. The next call reports the truncation.
        self.lines.advance(if is_terminated { line.end + 1 } else { line.end });
        Ok(Some((parsed, is_terminated)))
    }
}

/// Deducts the memory that line `number` may take once it is decoded. The text inside strings counts too, because a
/// snapshot's state, a configuration and an extender's response are JSON in a string.
fn charge(budget: &DecodeBudget, line: &[u8], number: u64) -> io::Result<()> {
    const VALUE: usize = 32;
    const LIST: usize = 96;
    // An element of a list may become a struct, whatever its text is.
    const STRUCT: usize = 384;
    let is_element = |at: &usize| line.get(..*at).is_some_and(|before| !before.ends_with(b":"));
    let memory = memchr::memchr_iter(b',', line).count() * VALUE
        + memchr::memchr_iter(b'[', line).count() * LIST
        + memchr::memchr_iter(b'{', line).filter(is_element).skip(1).count().saturating_mul(STRUCT);
    budget.spend(memory, line.len());
    budget
        .check()
        .map_err(|error| io::Error::new(io::ErrorKind::FileTooLarge, format!("line {number}: {error}")))
}

fn read_header<R: BufRead>(lines: &mut Lines<R>) -> Result<Header, ReadError> {
    let line = match lines.next()? {
        RawLine::Terminated(line) => line,
        RawLine::Unterminated(rest) => {
            let text = lines.text(rest);
            let has_magic_prefix =
                text.iter().zip(MAGIC.as_bytes()).all(|(actual, expected)| actual == expected);
            return Err(match (text.is_empty(), has_magic_prefix) {
                (true, _) => ReadError::Empty,
                (false, true) => lines.truncated(text.len()),
                (false, false) => unknown_format_error(text),
            });
        }
    };

    let text = lines.text(line.clone());
    let format = parse_format_version(text);
    let supported = OLDEST_FORMAT_VERSION..=FORMAT_VERSION;
    let chain = match (lines.chain.check(text), format) {
        (Ok(chain), Some(found)) if supported.contains(&found) => chain,
        (Ok(_) | Err(Mismatch::Unknown), Some(found)) if !supported.contains(&found) => {
            return Err(ReadError::Format { found });
        }
        (Err(Mismatch::Flipped(at)), None) if at == text.len() => return Err(unknown_format_error(text)),
        (Ok(_) | Err(Mismatch::Unknown), None) => return Err(unknown_format_error(text)),
        (Err(mismatch), _) => return Err(lines.checksum_error(line.len(), mismatch)),
        (Ok(_), Some(found)) => return Err(ReadError::Format { found }),
    };

    charge(&DecodeBudget::default(), text, 1)?;
    let header = serde_json::from_slice(text)
        .map_err(|error| lines.corrupt_at_unknown_offset(text.len(), error.to_string()))?;

    lines.chain = chain;
    lines.advance(line.end + 1);
    Ok(migration::header(header))
}

fn unknown_format_error(text: &[u8]) -> ReadError {
    let excerpt: String = String::from_utf8_lossy(text).chars().take(40).collect();
    ReadError::NotARecording(format!("its first line begins with {excerpt:?}"))
}

fn read_retrying(reader: &mut impl BufRead, free: &mut [u8]) -> io::Result<usize> {
    loop {
        match reader.read(free) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            other => return other,
        }
    }
}

fn frame_error(error: FrameError, lines: u64) -> ReadError {
    match error {
        FrameError::Io(error) => ReadError::Io(error),
        FrameError::Truncated { at } => ReadError::Truncated { lines, at },
        FrameError::Corrupt { from, to, flipped, reason } => {
            let location = flipped.map_or(Location::Bytes(from, to), Location::Byte);
            ReadError::Corrupt { line: lines + 1, location, reason }
        }
    }
}

/// Returns the offset of the corrupt byte if the file starts with the zstd magic number with one bit flipped.
fn corrupt_magic_offset(prefix: &[u8]) -> Option<u64> {
    let prefix = prefix.get(..ZSTD_MAGIC.len())?;
    let mut differences =
        prefix.iter().zip(ZSTD_MAGIC).enumerate().filter(|(_, (actual, expected))| **actual != *expected);
    let (at, (actual, expected)) = differences.next()?;
    (differences.next().is_none() && (actual ^ expected).count_ones() == 1).then_some(at as u64)
}

fn parse_format_version(line: &[u8]) -> Option<u64> {
    let rest = line.strip_prefix(MAGIC.as_bytes())?;
    let digits = rest.iter().position(|byte| !byte.is_ascii_digit())?;
    std::str::from_utf8(rest.get(..digits)?).ok()?.parse().ok()
}

/// Returns the input numbers that a recording rewinds to. A truncated recording is read up to the truncation.
pub(super) fn read_rewind_targets<R: BufRead>(reader: R) -> Result<BTreeSet<u64>, ReadError> {
    let mut reader = RecordingReader::new(reader)?;
    let mut targets = BTreeSet::new();
    while let Some(entry) = reader.skim()? {
        if let Entry::Other(Record::Rewind { input }) = entry {
            targets.insert(input);
        }
    }
    Ok(targets)
}
