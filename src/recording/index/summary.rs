//! The summary of a segment, and the skippable frame that stores it in a compressed recording.
//!
//! Each frame has the offset of the previous one, so the writer keeps nothing of earlier segments.

use std::collections::BTreeSet;
use std::io::{self, Read, Seek, SeekFrom};

use memchr::memmem;
use serde::{Deserialize, Serialize};

use schedscope_api::Time;
use schedscope_files::InputBudget;

use crate::decode;
use crate::frames::read_skippable;
use crate::snapshot::Gap;

/// The start of the content of an index frame. It cannot occur in the text of a recording.
const TAG: &[u8] = b"schedscope-index\n";
/// Length of the magic number and the size that precede the content of a skippable frame.
const FRAME_HEADER_BYTES: u64 = 8;
/// Number of bytes that are searched for the last frame at a time.
const SEARCH_BYTES: u64 = 1 << 16;
/// Maximum number of names in a summary. It bounds the writer's memory in a recording without snapshots.
const NAMES_MAX: usize = 1 << 18;
/// Maximum line number in a valid frame. Counting on from it cannot overflow.
const LINES_MAX: u64 = 1 << 48;

/// What a segment contains.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Summary {
    /// The first and the last time, in nanoseconds. `None` without a snapshot or an input.
    times: Option<(u64, u64)>,
    pub gap: Option<Gap>,
    pub has_rewinds: bool,
    /// The times, in nanoseconds, at which the scheduler starts and stops operating, in turn.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    operating: Vec<u64>,
    /// The CRC-32 of the names in watch events, and of each prefix that ends before a `-`.
    names: BTreeSet<u32>,
    has_more_names: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    has_outage: bool,
}

impl Summary {
    /// Returns the first and the last time, or `None` if there is no snapshot and no input.
    pub fn span(&self) -> Option<(Time, Time)> {
        self.times.map(|(start, end)| (Time::from_nanos(start), Time::from_nanos(end)))
    }

    pub fn may_mention(&self, name: &str) -> bool {
        self.has_outage || self.has_more_names || self.names.contains(&crc32fast::hash(name.as_bytes()))
    }

    pub fn is_operating_at(&self, at: Time) -> bool {
        self.operating.iter().filter(|change| **change <= at.as_nanos()).count() % 2 == 1
    }

    pub fn has_operated(&self) -> bool {
        !self.operating.is_empty()
    }

    fn set_operating(&mut self, at: Time, is_operating: bool) {
        if is_operating != (self.operating.len() % 2 == 1) {
            self.operating.push(at.as_nanos());
        }
    }

    pub fn add_snapshot(&mut self, at: Time, gap: Option<Gap>, is_operating: bool) {
        self.add_time(at);
        self.set_operating(at, is_operating);
        self.gap = gap;
    }

    pub fn add_input(&mut self, at: Time, line: &[u8]) {
        self.add_time(at);
        if let Some(is_operating) = decode::sets_operating(line) {
            self.set_operating(at, is_operating);
        }

        self.has_outage |= decode::is_outage(line);
        if !decode::may_be_watch_event(line) {
            return;
        }
        for name in metadata_names(line).chain(values_of(line, br#""nodeName":""#).take(1)) {
            for end in memchr::memchr_iter(b'-', name).chain([name.len()]) {
                if self.names.len() >= NAMES_MAX {
                    self.has_more_names = true;
                    return;
                }
                if let Some(prefix) = name.get(..end) {
                    self.names.insert(crc32fast::hash(prefix));
                }
            }
        }
    }

    fn add_time(&mut self, at: Time) {
        let at = at.as_nanos();
        self.times = Some(self.times.map_or((at, at), |(start, end)| (start, end.max(at))));
    }
}

/// Returns the name of the object in the line of a watch event, followed by those of its owners.
pub(super) fn metadata_names(line: &[u8]) -> impl Iterator<Item = &[u8]> {
    let metadata = memmem::find(line, br#""spec":{"#).and_then(|end| line.get(..end)).unwrap_or(line);
    values_of(metadata, br#""name":""#)
}

/// Returns the JSON strings that follow `key`, which ends with their opening quote.
fn values_of<'t>(text: &'t [u8], key: &'static [u8]) -> impl Iterator<Item = &'t [u8]> {
    memmem::find_iter(text, key).filter_map(move |at| {
        let value = text.get(at + key.len()..)?;
        value.get(..memchr::memchr(b'"', value)?)
    })
}

/// The frame that follows a segment.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct IndexFrame {
    /// The file offset of the frame of the previous segment.
    pub previous: Option<u64>,
    /// Number of lines in the file so far.
    pub lines: u64,
    /// The checksum of the last line.
    pub checksum: u32,
    pub segment: Summary,
}

impl IndexFrame {
    pub fn encode(&self) -> io::Result<Vec<u8>> {
        let mut content = TAG.to_vec();
        serde_json::to_writer(&mut content, self)?;
        Ok(content)
    }
}

/// Returns the frames of a file in order, each with the offset of its end. Returns `None` if it has none, or if any
/// is invalid.
pub(super) fn read_frames(file: &mut (impl Read + Seek)) -> io::Result<Option<Vec<(IndexFrame, u64)>>> {
    let mut frames = Vec::new();
    let budget = InputBudget::default();
    let mut next = find_last_frame(file)?;
    // The frames are read from the last to the first.
    let mut later_offset = u64::MAX;
    let mut later_lines = LINES_MAX;

    while let Some(offset) = next {
        file.seek(SeekFrom::Start(offset))?;
        let Some(content) = read_skippable(file, &budget)? else { return Ok(None) };
        let json = content.strip_prefix(TAG).unwrap_or_default();
        let Ok(frame) = serde_json::from_slice::<IndexFrame>(json) else { return Ok(None) };

        let end = file.stream_position()?;
        let is_in_order = end < later_offset && frame.lines < later_lines && frame.previous < Some(offset);
        if !is_in_order {
            return Ok(None);
        }

        next = frame.previous;
        later_offset = offset;
        later_lines = frame.lines;
        frames.push((frame, end));
    }

    if frames.is_empty() {
        return Ok(None);
    }
    frames.reverse();
    Ok(Some(frames))
}

/// Searches backward, because an unfinished segment or the end record follows the last frame.
fn find_last_frame(file: &mut (impl Read + Seek)) -> io::Result<Option<u64>> {
    let mut start = file.seek(SeekFrom::End(0))?;
    let mut block = Vec::new();
    while start > 0 {
        start = start.saturating_sub(SEARCH_BYTES);
        file.seek(SeekFrom::Start(start))?;
        block.clear();
        file.by_ref().take(SEARCH_BYTES + TAG.len() as u64).read_to_end(&mut block)?;
        if let Some(at) = memmem::rfind(&block, TAG) {
            return Ok((start + at as u64).checked_sub(FRAME_HEADER_BYTES));
        }
    }
    Ok(None)
}
