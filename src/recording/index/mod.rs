//! Finds the segments of a recording by time and by name, and reads single segments.
//!
//! A compressed recording stores a summary after each segment. A file or a tail without valid summaries is scanned
//! instead, without decoding its objects.

mod segment;
pub(crate) mod summary;

use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, Read, Seek, SeekFrom};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use schedscope_api::Time;
use schedscope_api::fact::HEARTBEAT_TIMEOUT;
use schedscope_files::InputBudget;

pub use self::segment::Segment;

use self::summary::{Summary, read_frames};
use crate::header::Header;
use crate::join::Damage;
use crate::lazy::{LazyRecord, read_lazily};
use crate::reader::{Entry, ReadError, RecordingReader, SeekPoint};
use crate::record::Record;
use crate::snapshot::Gap;

/// The summaries of older formats lack the nodes of pods.
const FIRST_FORMAT_WITH_NODE_NAMES: u64 = 6;

trait Stream: Read + Seek {}

impl<T: Read + Seek> Stream for T {}

#[derive(Debug)]
enum Content {
    File(PathBuf),
    Memory(Arc<[u8]>),
}

impl Content {
    fn open_at(&self, offset: u64) -> io::Result<BufReader<Box<dyn Stream>>> {
        let mut stream: Box<dyn Stream> = match self {
            Self::File(path) => Box::new(File::open(path)?),
            Self::Memory(bytes) => Box::new(Cursor::new(Arc::clone(bytes))),
        };
        stream.seek(SeekFrom::Start(offset))?;
        Ok(BufReader::new(stream))
    }
}

#[derive(Debug)]
struct IndexedFile {
    name: String,
    content: Content,
    header: Header,
}

impl IndexedFile {
    fn reader_at(&self, point: SeekPoint) -> Result<RecordingReader<impl BufRead + use<>>, ReadError> {
        let stream = self.content.open_at(point.offset)?;
        if point.lines == 0 {
            return RecordingReader::new(stream);
        }
        RecordingReader::resume(stream, self.header.clone(), point)
    }
}

/// A segment in a [`RecordingIndex`].
#[derive(Clone, Debug)]
pub struct IndexedSegment {
    /// The time of its snapshot, or else of its first input.
    pub start: Time,
    /// The time of its last input, or else of its snapshot. The present time if it is still being written.
    pub end: Time,
    /// The inputs that are missing just before it, if any.
    pub gap: Option<Gap>,
    /// Whether another process recorded the previous segment. If so, there is a gap, and the header may differ.
    pub is_restart: bool,
    summary: Arc<Summary>,
    file: Arc<IndexedFile>,
    /// The nearest point, at or before the segment, at which reading can start.
    origin: SeekPoint,
    /// The numbers of lines in the file before and after the segment.
    lines: Range<u64>,
}

impl IndexedSegment {
    fn new(file: &Arc<IndexedFile>, origin: SeekPoint, lines: Range<u64>, summary: Summary) -> Self {
        let (start, end) = summary.span().unwrap_or((file.header.start, file.header.start));
        let gap = summary.gap;
        let summary = Arc::new(summary);
        let file = Arc::clone(file);
        Self { start, end, gap, is_restart: false, summary, file, origin, lines }
    }

    /// Returns the header of its file.
    pub fn header(&self) -> &Header {
        &self.file.header
    }

    /// Returns false if no watch event in the segment is about an object that has this name, or whose owner or node has it.
    /// A name also matches the longer ones that continue with a `-`, so `web` finds the pods of `deploy/web`. An outage
    /// mentions every name.
    pub fn may_mention(&self, name: &str) -> bool {
        self.file.header.format < FIRST_FORMAT_WITH_NODE_NAMES || self.summary.may_mention(name)
    }

    /// Reads the segment without decoding its objects.
    ///
    /// # Errors
    /// Returns an error if the segment cannot be read, is damaged, or exceeds `--max-input-size`.
    pub fn read(&self) -> Result<Segment, Damage> {
        let segment = self.reader_until(self.lines.end).and_then(Segment::read);
        segment.map_err(|error| Damage { part: self.file.name.clone(), error })
    }

    /// Returns the part before the first line that cannot be read. `None` if that part is empty, or is the whole segment.
    fn readable_part(&self) -> Option<Self> {
        let mut scanned = Vec::new();
        scan(&self.file, self.origin, &mut scanned).err()?;
        let is_part = |it: &Self| it.lines.start == self.lines.start && it.lines.end < self.lines.end;
        let part = scanned.into_iter().find(is_part).filter(|it| it.summary.span().is_some())?;
        Some(Self { gap: self.gap, is_restart: self.is_restart, ..part })
    }

    fn reader_until(&self, last_line: u64) -> Result<RecordingReader<impl BufRead + use<>>, ReadError> {
        let mut reader = self.file.reader_at(self.origin)?;
        reader.select_lines(self.lines.start..last_line)?;
        Ok(reader)
    }
}

/// Appends the records of consecutive segments to `records`, without decoding their inputs. The first snapshot of each
/// file does not follow from the preceding inputs, so a replay must restore it.
///
/// # Errors
/// Returns the error that ended the reading.
pub fn read_segments(segments: &[IndexedSegment], records: &mut Vec<LazyRecord>) -> Result<(), ReadError> {
    let budget = InputBudget::default();
    for run in segments.chunk_by(|a, b| Arc::ptr_eq(&a.file, &b.file) && a.lines.end == b.lines.start) {
        let Some((first, last)) = run.first().zip(run.last()) else { continue };
        let mut reader = first.reader_until(last.lines.end)?;
        let start = reader.bytes_read();
        let (found, result) = read_lazily(&mut reader);
        records.extend(found);
        result?;
        budget.spend(reader.bytes_read() - start).map_err(io::Error::from)?;
    }
    Ok(())
}

/// The segments of a recording, or of the files of a history. It has at least one segment.
#[derive(Debug)]
pub struct RecordingIndex {
    segments: Vec<IndexedSegment>,
    damage: Vec<Damage>,
}

impl RecordingIndex {
    /// Indexes one file. A pipe is read into memory.
    ///
    /// # Errors
    /// Returns an error if the file cannot be read, has no valid header, or if a part that must be scanned exceeds
    /// `--max-input-size`.
    pub fn of_file(path: &Path) -> Result<Self, ReadError> {
        let name = path.display().to_string();
        if path.metadata()?.is_file() {
            Self::of_content(name, Content::File(path.to_owned()))
        } else {
            Self::of_bytes(&name, schedscope_files::read(path)?.into())
        }
    }

    /// Indexes a recording in memory. `name` is for errors.
    ///
    /// # Errors
    /// See [`Self::of_file`].
    pub fn of_bytes(name: &str, bytes: Arc<[u8]>) -> Result<Self, ReadError> {
        Self::of_content(name.to_owned(), Content::Memory(bytes))
    }

    /// Indexes the files that consecutive processes wrote, oldest first. `None` stands for missing files.
    ///
    /// A file that was removed or ends early is followed by a gap. That is not damage, because a process may be running,
    /// or may have been killed. If the last one has written recently and has not finished, the history lasts until `now`.
    ///
    /// # Errors
    /// Returns an error if no file has an input or a snapshot.
    pub fn of_history(
        processes: impl IntoIterator<Item = Vec<Option<PathBuf>>>,
        now: Time,
    ) -> Result<Self, ReadError> {
        let mut segments = Vec::new();
        let mut damage = Vec::new();
        let mut is_unfinished = false;
        // A file without a readable segment is damaged unless it is the last one, which may just have been created.
        let mut unreadable = Vec::new();

        for paths in processes {
            let n_earlier = segments.len();
            let mut is_cut = true;
            for path in paths {
                let mut file = path.map_or(Self { segments: Vec::new(), damage: Vec::new() }, Self::of_part);
                if is_cut
                    && !segments.is_empty()
                    && let Some(first) = file.segments.first_mut()
                {
                    first.gap = first.gap.or(Some(Gap::Unknown));
                    first.is_restart = segments.len() == n_earlier;
                }
                is_cut = file.segments.is_empty() || !file.damage.is_empty();
                is_unfinished = file.damage.iter().any(|it| matches!(it.error, ReadError::Truncated { .. }));

                damage.append(&mut unreadable);
                for found in file.damage {
                    match &found.error {
                        ReadError::Io(error) if error.kind() == io::ErrorKind::NotFound => {}
                        ReadError::Empty | ReadError::Truncated { .. } if file.segments.is_empty() => {
                            unreadable.push(found)
                        }
                        ReadError::Truncated { .. } => {}
                        _ => damage.push(found),
                    }
                }
                segments.append(&mut file.segments);
            }
        }

        if segments.is_empty() {
            let empty = ReadError::NotARecording("nothing has been recorded yet".to_owned());
            return Err(damage.into_iter().next().map_or(empty, |first| first.error));
        }

        if let Some(last) = segments.last_mut()
            && is_unfinished
            && now.saturating_since(last.end) <= HEARTBEAT_TIMEOUT
        {
            last.end = last.end.max(now);
        }
        Ok(Self { segments, damage })
    }

    /// Indexes one file of a history. The result may have no segments.
    fn of_part(path: PathBuf) -> Self {
        let part = path.display().to_string();
        let mut index = Self::of_content(part.clone(), Content::File(path))
            .unwrap_or_else(|error| Self { segments: Vec::new(), damage: vec![Damage { part, error }] });
        // A file whose snapshot is incomplete would otherwise stand for an empty cluster.
        index.segments.retain(|segment| segment.summary.span().is_some());
        index
    }

    fn of_content(name: String, content: Content) -> Result<Self, ReadError> {
        let mut stream = content.open_at(0)?;
        let header = RecordingReader::new(&mut stream)?.header().clone();
        let file = Arc::new(IndexedFile { name, content, header });
        let mut segments = Vec::new();
        let mut origin = SeekPoint::default();
        for (frame, end) in read_frames(&mut stream)?.into_iter().flatten() {
            segments.push(IndexedSegment::new(&file, origin, origin.lines..frame.lines, frame.segment));
            origin = SeekPoint { offset: end, lines: frame.lines, checksum: frame.checksum };
        }
        let damage = match scan(&file, origin, &mut segments) {
            Ok(()) => Vec::new(),
            Err(error @ ReadError::Io(_)) => return Err(error),
            Err(error) => vec![Damage { part: file.name.clone(), error }],
        };
        Ok(Self { segments, damage })
    }

    /// Returns the segments, oldest first.
    pub fn segments(&self) -> &[IndexedSegment] {
        &self.segments
    }

    /// Returns the files that are indexed only up to an error. Damage in other parts is found when they are read.
    pub fn damage(&self) -> &[Damage] {
        &self.damage
    }

    /// Returns the damage because of which the last segment is not the end of its file, if there is any.
    pub fn damage_at_end(&self) -> Option<&Damage> {
        let last = self.segments.last()?;
        self.damage.iter().rfind(|damage| damage.part == last.file.name)
    }

    /// Shortens a segment that cannot be read to the lines before its damage, or else removes it. A gap follows it.
    /// Returns false, and changes nothing, if no segment would remain.
    pub fn skip_damage(&mut self, segment: usize) -> bool {
        let Some(damaged) = self.segments.get(segment) else { return false };
        let readable = damaged.readable_part();
        let is_restart = damaged.is_restart;
        let is_removed = readable.is_none();
        if is_removed && self.segments.len() == 1 {
            return false;
        }

        if segment + 1 == self.segments.len() {
            self.damage.extend(damaged.read().err());
        }
        if let Some(next) = self.segments.get_mut(segment + 1) {
            next.gap = Some(Gap::Unknown);
            next.is_restart |= is_removed && is_restart;
        }
        self.segments.splice(segment..=segment, readable);
        true
    }

    /// Returns whether the segments contain more than one branch. Their times and events are then not one sequence.
    pub fn has_rewinds(&self) -> bool {
        self.segments.iter().any(|segment| segment.summary.has_rewinds)
    }

    /// Returns the first and the last time.
    pub fn span(&self) -> (Time, Time) {
        let ends = self.segments.first().zip(self.segments.last());
        ends.map(|(first, last)| (first.start, last.end)).unwrap_or_default()
    }

    /// Returns whether the recorded scheduler only observed at a time, so that another one made the decisions.
    pub fn is_observed_at(&self, time: Time) -> bool {
        let segment = self.segments.get(self.segment_at(time));
        segment.is_some_and(|it| it.header().observed && !it.summary.is_operating_at(time))
    }

    /// Returns whether the recorded scheduler never operated, so that all of its cycles are predictions.
    pub fn has_only_observed(&self) -> bool {
        self.segments.iter().all(|it| it.header().observed && !it.summary.has_operated())
    }

    /// Returns the position of the last segment that starts at or before `time`, or else 0.
    pub fn segment_at(&self, time: Time) -> usize {
        self.segments.iter().rposition(|segment| segment.start <= time).unwrap_or(0)
    }
}

/// Appends the segments from `origin` to the end of the file or the first error. Leaves at least one in `segments`.
fn scan(
    file: &Arc<IndexedFile>,
    mut origin: SeekPoint,
    segments: &mut Vec<IndexedSegment>,
) -> Result<(), ReadError> {
    let mut reader = file.reader_at(origin)?;
    let start = reader.bytes_read();
    let budget = InputBudget::default();
    let mut summary = Summary::default();
    let mut lines = origin.lines..origin.lines;
    let mut line = Vec::new();

    let result = loop {
        budget.check(reader.bytes_read() - start).map_err(io::Error::from)?;
        lines.end = reader.lines_read();
        let point = reader.seek_point();
        line.clear();

        match reader.next_encoded(&mut line) {
            Ok(Some(Entry::Input((at, _)))) => summary.add_input(at, &line),
            Ok(Some(Entry::Other(Record::Snapshot(snapshot)))) => {
                if summary.span().is_some() {
                    let finished = std::mem::take(&mut summary);
                    segments.push(IndexedSegment::new(file, origin, lines.clone(), finished));
                    origin = point.unwrap_or(origin);
                    lines.start = lines.end;
                }
                summary.add_snapshot(snapshot.at, snapshot.gap, snapshot.is_operating);
            }
            Ok(Some(Entry::Other(record))) => summary.has_rewinds |= matches!(record, Record::Rewind { .. }),
            end => break end.map(drop),
        }
    };

    if summary.span().is_some() || segments.is_empty() {
        segments.push(IndexedSegment::new(file, origin, lines, summary));
    }
    result
}
