//! The history of a live session: a recorded branch that grows at its end and is trimmed at its start.
//!
//! [`LiveCapture`] turns the live scheduler's inputs into [`LiveEntry`]s and [`LiveCheckpoint`]s. The flight recorder
//! stores them, and a [`Debugger`](crate::Debugger) on another thread shares them through [`LiveUpdate`]s. Rewinding
//! works on clones, so it never blocks the live scheduler and does not repeat its effects. A fork is an independent
//! sandbox.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use schedscope_api::inventory::Inventory;
use schedscope_api::{Duration, Time};
use schedscope_recording::input_group::InputGroup;
use schedscope_recording::{Header, Mark, decisions_checksum};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::effect::Effect;
use schedscope_scheduler::input::Input;

use crate::cursor::Cursor;
use crate::history::{BranchId, History, HistoryLimits, StoredOperation};
use crate::marks::{Marks, PlacedMark};
use crate::operation::{ExternalInput, LogLengths, Operation, OperationSummary};
use crate::replay::{PendingEffects, Replay};
use crate::target::Target;

pub(crate) const LIVE: BranchId = BranchId(0);

/// A part of the history of a live scheduler.
#[derive(Debug)]
pub enum LiveEntry {
    /// A group of inputs.
    Inputs {
        /// The inputs.
        group: Arc<InputGroup>,
        /// What the inputs resulted in.
        summary: OperationSummary,
        /// The coverage of the informers.
        inventory: Arc<Inventory>,
    },
    /// A marker, a note or a change.
    Mark(Mark),
}

/// The state of a live scheduler between two entries. It shares all unchanged data with the scheduler.
#[derive(Debug)]
pub struct LiveCheckpoint {
    /// The time of the checkpoint.
    pub at: Time,
    /// Number of inputs since the start of the session.
    pub n_inputs: u64,
    /// In a mutex only because `Scheduler` is not `Sync`.
    scheduler: Mutex<Scheduler>,
    pending: PendingEffects,
    inventory: Arc<Inventory>,
}

impl LiveCheckpoint {
    /// Returns a clone of the scheduler, whose work is not counted in the metrics of the live one.
    pub fn scheduler(&self) -> Scheduler {
        let mut scheduler = self.scheduler.lock().unwrap_or_else(PoisonError::into_inner).clone();
        scheduler.disable_metrics();
        scheduler
    }

    /// Returns the number of objects in the cluster.
    pub fn n_objects(&self) -> usize {
        self.scheduler.lock().unwrap_or_else(PoisonError::into_inner).objects().len()
    }

    fn target(&self, header: &Header) -> Target {
        let mut scheduler = self.scheduler();
        // A headless scheduler does not trace its cycles.
        scheduler.set_lean(false);
        scheduler.set_tracing(true);
        let mut replay = Replay::new(scheduler, header);
        replay.now = self.at;
        replay.pending = self.pending.clone();
        replay.inventory = Arc::clone(&self.inventory);
        Target::Replay(replay)
    }
}

/// Groups the inputs of a live scheduler into entries.
#[derive(Debug)]
pub struct LiveCapture {
    /// The group being captured, and the lengths of the logs before it.
    open: Option<(InputGroup, LogLengths)>,
    /// The input that the scheduler is handling.
    current: Option<(Time, Box<Input>)>,
    n_inputs: u64,
    pending: PendingEffects,
    inventory: Arc<Inventory>,
}

impl LiveCapture {
    /// Creates a capture for a scheduler that has received no input yet.
    pub fn new(inventory: Arc<Inventory>) -> Self {
        Self { open: None, current: None, n_inputs: 0, pending: PendingEffects::default(), inventory }
    }

    /// Returns the current coverage.
    pub const fn inventory(&self) -> &Arc<Inventory> {
        &self.inventory
    }

    /// Sets the coverage of the open entry and of all later ones.
    pub fn set_inventory(&mut self, inventory: Arc<Inventory>) {
        self.inventory = inventory;
    }

    /// Captures an input that `scheduler` is about to handle. Returns the previous entry if the input starts a new one.
    pub fn begin_input(&mut self, at: Time, input: &Input, scheduler: &Scheduler) -> Option<LiveEntry> {
        let continues = self.open.as_ref().is_some_and(|(group, _)| group.continues_with(at, input));
        let closed = if continues { None } else { self.close(scheduler) };
        self.n_inputs += 1;
        let number = self.n_inputs;
        self.open
            .get_or_insert_with(|| (InputGroup::starting_with(number, at, input), LogLengths::of(scheduler)));
        self.current = Some((at, Box::new(input.clone())));
        closed
    }

    /// Completes the current input with its effects.
    pub fn end_input(&mut self, effects: &[Effect]) {
        if let Some((at, input)) = self.current.take()
            && let Some((group, _)) = &mut self.open
        {
            self.pending.update(&input, effects);
            group.push_input(at, input, decisions_checksum(effects));
        }
    }

    /// Returns the open entry, if there is one. After a panic, it ends with the input that caused the panic.
    pub fn close(&mut self, scheduler: &Scheduler) -> Option<LiveEntry> {
        self.end_input(&[]);
        let (mut group, before) = self.open.take()?;
        group.records.shrink_to_fit();
        let summary = OperationSummary::new(scheduler, group.at, before, group.changed());
        Some(LiveEntry::Inputs { group: Arc::new(group), summary, inventory: Arc::clone(&self.inventory) })
    }

    /// Returns a checkpoint of `scheduler`. No entry may be open.
    pub fn checkpoint(&self, at: Time, scheduler: &Scheduler) -> LiveCheckpoint {
        LiveCheckpoint {
            at,
            n_inputs: self.n_inputs,
            scheduler: Mutex::new(scheduler.clone()),
            pending: self.pending.clone(),
            inventory: Arc::clone(&self.inventory),
        }
    }
}

/// A change to the live branch.
#[derive(Clone, Copy, Debug)]
pub enum LiveUpdate<'a> {
    /// Appends an entry.
    Entry(&'a LiveEntry),
    /// Starts a segment, which can later become the start of the branch.
    Segment {
        /// The number of the segment. Numbers increase.
        number: u64,
        /// The state at the start of the segment.
        checkpoint: &'a LiveCheckpoint,
        /// Whether inputs are missing before the segment. If so, all earlier segments are discarded.
        is_after_gap: bool,
    },
    /// Adds a checkpoint at the end, which only shortens seeks.
    Checkpoint(&'a LiveCheckpoint),
    /// Discards the segments before the one with this number.
    Trim(u64),
}

#[derive(Debug)]
pub(crate) struct LiveBranch {
    header: Header,
    /// The position of each retained segment, by number.
    segments: BTreeMap<u64, usize>,
}

impl LiveBranch {
    /// Creates an empty live branch that starts at `start`, and its history.
    pub fn new(start: &LiveCheckpoint, header: &Header, limits: HistoryLimits) -> (Self, History<Target>) {
        let mut history = History::new(start.target(header), HistoryLimits { is_live: true, ..limits });
        history.add_recorded_branch(None, []);
        (Self { header: header.clone(), segments: BTreeMap::new() }, history)
    }

    /// Applies an update. Returns whether the cursor's position was trimmed.
    pub fn update(&mut self, update: LiveUpdate<'_>, cursor: &mut Cursor, marks: &mut Marks) -> bool {
        let history = &mut cursor.history;
        let position = history.end_of(LIVE);
        match update {
            LiveUpdate::Entry(LiveEntry::Inputs { group, summary, inventory }) => {
                let external =
                    ExternalInput { inventory: Some(Arc::clone(inventory)), ..ExternalInput::default() };
                let op = Operation::Recorded(Arc::clone(group));
                history.append(LIVE, StoredOperation { op, external, summary: summary.clone() });
            }
            LiveUpdate::Entry(LiveEntry::Mark(mark)) => {
                marks.push(PlacedMark { branch: LIVE.0, position, mark: mark.clone(), is_gap: false });
            }
            LiveUpdate::Segment { number, checkpoint, is_after_gap } => {
                if is_after_gap {
                    // The states before and after the gap need different positions. The entry is trimmed at once.
                    let group = InputGroup::starting_with(1, checkpoint.at, &Input::Timeout);
                    let op = Operation::Recorded(Arc::new(group));
                    let external = ExternalInput::default();
                    let summary = OperationSummary::default();
                    history.append(LIVE, StoredOperation { op, external, summary });
                }

                let position = history.end_of(LIVE);
                history.pin_checkpoint(LIVE, position, checkpoint.target(&self.header));
                self.segments.insert(number, position);
                return is_after_gap && self.trim(number, cursor, marks);
            }
            LiveUpdate::Checkpoint(checkpoint) => {
                history.insert_checkpoint(LIVE, position, checkpoint.target(&self.header), Duration::ZERO);
            }
            LiveUpdate::Trim(number) => return self.trim(number, cursor, marks),
        }
        false
    }

    fn trim(&mut self, number: u64, cursor: &mut Cursor, marks: &mut Marks) -> bool {
        let Some(first) = self.segments.get(&number).copied() else { return false };
        self.segments = self.segments.split_off(&number);
        if first == cursor.history.first_of(LIVE) {
            return false;
        }
        let has_moved = cursor.history.trim_before(LIVE, first);
        marks.retain(|mark| mark.branch != LIVE.0 || mark.position >= first);
        if has_moved {
            cursor.mid_cycle = None;
        }
        has_moved
    }
}
