//! The ring: the recent inputs of a live scheduler, in segments that each start with a checkpoint.
//!
//! The scheduler's thread appends and evicts, and never waits for a reader. Readers copy references while they hold the
//! lock, and do their work without it.

use std::collections::VecDeque;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

use tokio::sync::Notify;

use schedscope_api::inventory::{Coverage, Inventory};
use schedscope_api::{Duration, Time};
use schedscope_debugger::live::{LiveCapture, LiveCheckpoint, LiveEntry};
use schedscope_recording::{InputSink, Mark};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::effect::Effect;
use schedscope_scheduler::input::Input;

use super::size::SegmentSize;

/// A segment ends when it has this fraction of the ring's age limit, or when it is [full](SegmentSize::is_full) for
/// this fraction of the size limit.
const SEGMENTS: u32 = 8;
/// How long the last complete segment outlasts the size limit. If two checkpoints exceed the limit, it would otherwise
/// be evicted as it ends, before the outputs have read its last entries.
const READ_GRACE: Duration = Duration::from_secs(2);

/// Locks a mutex even if a thread panicked while holding it: the ring is saved after a panic.
pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A position between two entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Position {
    pub segment: u64,
    /// Number of preceding entries in that segment.
    pub n_entries: usize,
}

/// The state of the scheduler at a position.
#[derive(Debug)]
pub(crate) struct State {
    pub position: Position,
    pub checkpoint: LiveCheckpoint,
}

#[derive(Debug)]
pub(super) struct Segment {
    /// Segments are numbered from 0, which starts before the first input.
    pub number: u64,
    pub start: Arc<LiveCheckpoint>,
    pub entries: Vec<Arc<LiveEntry>>,
    size: SegmentSize,
}

impl Segment {
    fn new(number: u64, capture: &LiveCapture, at: Time, scheduler: &Scheduler) -> Self {
        let start = Arc::new(capture.checkpoint(at, scheduler));
        Self { number, start, entries: Vec::new(), size: SegmentSize::new(scheduler) }
    }
}

#[derive(Debug)]
pub(super) struct Segments {
    capture: LiveCapture,
    /// The complete segments, oldest first.
    sealed: VecDeque<Segment>,
    pub open: Segment,
    /// Number of threads that wait for `state`.
    n_waiting: usize,
    /// The latest state while threads wait for it, or the final state.
    state: Option<Arc<State>>,
    is_closed: bool,
}

impl Segments {
    pub const fn inventory(&self) -> &Arc<Inventory> {
        self.capture.inventory()
    }

    /// Iterates over the segments, oldest first.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &Segment> {
        self.sealed.iter().chain([&self.open])
    }

    pub fn oldest(&self) -> &Segment {
        self.sealed.front().unwrap_or(&self.open)
    }

    pub fn end(&self) -> Position {
        Position { segment: self.open.number, n_entries: self.open.entries.len() }
    }

    /// Returns the estimated size.
    pub fn bytes(&self) -> usize {
        self.iter().map(|segment| segment.size.total()).sum()
    }

    /// Returns when the oldest segment ended, or `None` if it is the open one.
    fn end_of_oldest(&self) -> Option<Time> {
        self.iter().nth(1).map(|second| second.start.at)
    }

    fn push(&mut self, entry: Option<LiveEntry>, scheduler: &Scheduler) {
        if let Some(entry) = entry {
            self.open.size.add(&entry, scheduler);
            self.open.entries.push(Arc::new(entry));
        }
    }

    fn close_entry(&mut self, scheduler: &Scheduler) {
        let entry = self.capture.close(scheduler);
        self.push(entry, scheduler);
    }

    fn start_segment(&mut self, at: Time, scheduler: &Scheduler) {
        self.close_entry(scheduler);
        let next = Segment::new(self.open.number + 1, &self.capture, at, scheduler);
        self.sealed.push_back(std::mem::replace(&mut self.open, next));
    }

    fn store_state(&mut self, at: Time, scheduler: &Scheduler) {
        let checkpoint = self.capture.checkpoint(at, scheduler);
        self.state = Some(Arc::new(State { position: self.end(), checkpoint }));
    }
}

#[derive(Debug)]
struct Shared {
    segments: Mutex<Segments>,
    bytes_max: usize,
    age_max: Duration,
    state_stored: Condvar,
    /// Wakes the scheduler's thread.
    poll_requested: Notify,
}

#[derive(Clone, Debug)]
pub(crate) struct Ring(Arc<Shared>);

impl Ring {
    /// Creates the ring of a scheduler that has received no input yet.
    pub fn new(
        start: Time,
        scheduler: &Scheduler,
        inventory: Arc<Inventory>,
        bytes_max: usize,
        age_max: Duration,
    ) -> Self {
        let capture = LiveCapture::new(inventory);
        let open = Segment::new(0, &capture, start, scheduler);
        let segments =
            Segments { capture, sealed: VecDeque::new(), open, n_waiting: 0, state: None, is_closed: false };
        let segments = Mutex::new(segments);
        let state_stored = Condvar::new();
        let poll_requested = Notify::new();
        Self(Arc::new(Shared { segments, bytes_max, age_max, state_stored, poll_requested }))
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Segments> {
        lock(&self.0.segments)
    }

    /// Returns the position after the last entry.
    pub fn end(&self) -> Position {
        self.lock().end()
    }

    /// Returns whether nothing has been captured because the informers are still listing.
    pub(super) fn awaits_lists(&self) -> bool {
        let segments = self.lock();
        segments.end() == Position { segment: 0, n_entries: 0 }
            && *segments.inventory().coverage("Pod") == Coverage::Unavailable
    }

    /// Returns the number of the oldest segment.
    pub(crate) fn oldest_segment(&self) -> u64 {
        self.lock().oldest().number
    }

    /// Sets the coverage of the open entry and of all later ones.
    pub fn set_inventory(&self, inventory: Arc<Inventory>) {
        self.lock().capture.set_inventory(inventory);
    }

    /// Makes the captured inputs readable, and enforces the limits. Returns whether segments were evicted.
    pub fn poll(&self, now: Time, scheduler: &Scheduler) -> bool {
        let Shared { bytes_max, age_max, .. } = *self.0;
        let mut segments = self.lock();
        segments.close_entry(scheduler);

        let Segment { start, size, .. } = &segments.open;
        if now.saturating_since(start.at) >= age_max / SEGMENTS || size.is_full(bytes_max / SEGMENTS as usize)
        {
            segments.start_segment(now, scheduler);
        }

        if segments.n_waiting > 0 && segments.state.is_none() {
            segments.store_state(now, scheduler);
            self.0.state_stored.notify_all();
        }

        let mut evicted = Vec::new();
        while let Some(age) = segments.end_of_oldest().map(|ended| now.saturating_since(ended)) {
            let may_be_unread = segments.sealed.len() == 1 && age < READ_GRACE;
            if age < age_max && (may_be_unread || segments.bytes() <= bytes_max) {
                break;
            }
            evicted.extend(segments.sealed.pop_front());
        }
        drop(segments);

        if evicted.is_empty() {
            return false;
        }
        // Freeing a segment takes tens of milliseconds. If no thread can be spawned, it is freed here.
        let _ = std::thread::Builder::new().name("evict".to_owned()).spawn(move || drop(evicted));
        true
    }

    /// Returns the time until [`Self::poll`] must start a segment.
    pub fn next_poll(&self, now: Time) -> Duration {
        (self.0.age_max / SEGMENTS).saturating_sub(now.saturating_since(self.lock().open.start.at))
    }

    /// Makes [`Self::poll_requested`] return.
    pub(crate) fn request_poll(&self) {
        self.0.poll_requested.notify_one();
    }

    /// Waits until another thread requires a poll. Cancel safe.
    pub async fn poll_requested(&self) {
        self.0.poll_requested.notified().await;
    }

    /// Ends the open segment.
    pub fn start_segment(&self, now: Time, scheduler: &Scheduler) {
        self.lock().start_segment(now, scheduler);
    }

    /// Returns the scheduler's current state. Returns `None` if its thread does not poll in time, or has panicked.
    pub fn state(&self, timeout: Duration) -> Option<Arc<State>> {
        let mut segments = self.lock();
        if segments.is_closed {
            return segments.state.clone();
        }

        segments.n_waiting += 1;
        segments.state = None;
        self.request_poll();

        let is_pending = |segments: &mut Segments| segments.state.is_none() && !segments.is_closed;
        let waited = self.0.state_stored.wait_timeout_while(segments, timeout, is_pending);
        let (mut segments, _) = waited.unwrap_or_else(PoisonError::into_inner);
        segments.n_waiting -= 1;

        // While a clone exists, the scheduler copies whatever it changes.
        if segments.n_waiting == 0 && !segments.is_closed {
            segments.state.take()
        } else {
            segments.state.clone()
        }
    }

    /// Ends the ring. `is_intact` is false if the scheduler has panicked, which makes its state meaningless.
    pub fn close(&self, now: Time, scheduler: &Scheduler, is_intact: bool) {
        let mut segments = self.lock();
        segments.close_entry(scheduler);
        segments.state = None;
        if is_intact {
            segments.store_state(now, scheduler);
        }
        segments.is_closed = true;
        self.0.state_stored.notify_all();
    }
}

impl InputSink for Ring {
    fn before_input(&mut self, at: Time, input: &Input, scheduler: &Scheduler) {
        let mut segments = self.lock();
        let entry = segments.capture.begin_input(at, input, scheduler);
        segments.push(entry, scheduler);
    }

    fn record(&mut self, _: Time, _: &Input, effects: &[Effect], _: &Scheduler) {
        self.lock().capture.end_input(effects);
    }

    fn mark(&mut self, mark: Mark, scheduler: &Scheduler) {
        let mut segments = self.lock();
        segments.close_entry(scheduler);
        segments.push(Some(LiveEntry::Mark(mark)), scheduler);
    }
}
