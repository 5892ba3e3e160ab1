//! Reads the ring from another thread, and counts the inputs that were evicted before they were read.

use std::sync::{Arc, Mutex};

use schedscope_api::inventory::Inventory;
use schedscope_api::{Duration, Time};
use schedscope_debugger::live::{LiveCheckpoint, LiveEntry};

use super::ring::{Position, Ring, Segment, Segments, lock};

/// The inputs that a reader has missed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Loss {
    /// Number of gaps.
    pub gaps: u64,
    /// Number of inputs in all gaps.
    pub inputs: u64,
}

#[derive(Debug)]
pub(crate) struct SegmentStart {
    pub number: u64,
    pub checkpoint: Arc<LiveCheckpoint>,
    /// The coverage when the segment is read. That of the first checkpoint precedes the lists.
    pub inventory: Arc<Inventory>,
    /// Number of inputs that the reader has missed just before the segment.
    pub n_lost: u64,
}

/// Consecutive entries of one segment.
#[derive(Debug)]
pub(crate) struct Batch {
    /// Set if the entries are the first of their segment.
    pub start: Option<SegmentStart>,
    pub entries: Vec<Arc<LiveEntry>>,
}

#[derive(Debug)]
struct Cursor {
    position: Position,
    /// Whether the start of the segment has been read.
    has_started: bool,
    /// Number of inputs before the position.
    n_inputs: u64,
    /// Number of inputs in the gap that ends at the position.
    n_lost: u64,
    loss: Loss,
}

impl Cursor {
    fn move_to(&mut self, segment: &Segment) {
        let n_lost = segment.start.n_inputs.saturating_sub(self.n_inputs);
        self.loss.gaps += u64::from(n_lost > 0 && self.n_lost == 0);
        self.loss.inputs += n_lost;
        self.n_lost += n_lost;
        self.position = Position { segment: segment.number, n_entries: 0 };
        self.has_started = false;
        self.n_inputs = segment.start.n_inputs;
    }

    fn skip_evicted(&mut self, segments: &Segments) {
        if self.position.segment < segments.oldest().number {
            self.move_to(segments.oldest());
        }
    }
}

/// A position in the ring. Clones share it, so that the loss of a blocked reader can be counted.
#[derive(Clone, Debug)]
pub(crate) struct Reader {
    ring: Ring,
    cursor: Arc<Mutex<Cursor>>,
}

impl Reader {
    /// Starts at the last segment that began at least `since` before `now`, or else at the oldest.
    pub fn since(ring: &Ring, now: Time, since: Duration) -> Self {
        let segments = ring.lock();
        let covering = segments.iter().rfind(|segment| now.saturating_since(segment.start.at) >= since);
        let Segment { number, start, .. } = covering.unwrap_or_else(|| segments.oldest());
        let position = Position { segment: *number, n_entries: 0 };
        let cursor = Cursor {
            position,
            has_started: false,
            n_inputs: start.n_inputs,
            n_lost: 0,
            loss: Loss::default(),
        };
        Self { ring: ring.clone(), cursor: Arc::new(Mutex::new(cursor)) }
    }

    /// Starts at the oldest segment.
    pub fn oldest(ring: &Ring) -> Self {
        Self::since(ring, Time::ZERO, Duration::MAX)
    }

    /// Starts at the open segment.
    pub fn newest(ring: &Ring) -> Self {
        Self::since(ring, Time::ZERO, Duration::ZERO)
    }

    pub const fn ring(&self) -> &Ring {
        &self.ring
    }

    pub fn position(&self) -> Position {
        lock(&self.cursor).position
    }

    /// Returns the number of inputs before the position.
    pub fn n_inputs(&self) -> u64 {
        lock(&self.cursor).n_inputs
    }

    /// Returns what has been missed so far.
    pub fn loss(&self) -> Loss {
        let mut cursor = lock(&self.cursor);
        cursor.skip_evicted(&self.ring.lock());
        cursor.loss
    }

    /// Returns the next batch, or `None` at `end`.
    pub fn read(&self, end: Position) -> Option<Batch> {
        let mut cursor = lock(&self.cursor);
        let segments = self.ring.lock();
        cursor.skip_evicted(&segments);

        let first = cursor.position.segment;
        for segment in segments.iter().filter(|segment| (first..=end.segment).contains(&segment.number)) {
            if segment.number > cursor.position.segment {
                cursor.move_to(segment);
            }

            let to = if segment.number == end.segment { end.n_entries } else { segment.entries.len() };
            let entries = segment.entries.get(cursor.position.n_entries..to).unwrap_or_default().to_vec();
            let has_started = std::mem::replace(&mut cursor.has_started, true);
            let start = (!has_started).then(|| SegmentStart {
                number: segment.number,
                checkpoint: Arc::clone(&segment.start),
                inventory: Arc::clone(segments.inventory()),
                n_lost: std::mem::take(&mut cursor.n_lost),
            });
            if start.is_none() && entries.is_empty() {
                continue;
            }

            cursor.position.n_entries += entries.len();
            let last_input = entries.iter().rev().find_map(|entry| match &**entry {
                LiveEntry::Inputs { group, .. } => Some(group.number + group.records.len() as u64 - 1),
                LiveEntry::Mark(..) => None,
            });
            cursor.n_inputs = last_input.unwrap_or(cursor.n_inputs);
            return Some(Batch { start, entries });
        }
        None
    }
}
