//! Plays a recording from start to end and calls an observer at each position.
//!
//! Unlike a session, playback is forward-only and non-interactive. The recording is read twice: once to find
//! its rewinds and its end, and once to play it. If it contains rewinds, only the final branch is played.
//! Every decision is compared with the recorded one.
//!
//! The observer receives a `PlaybackPoint`: the state after all inputs that share a timestamp and do not start a new
//! step.

use std::collections::BTreeMap;
use std::io::BufRead;
use std::ops::{ControlFlow, RangeInclusive};
use std::sync::Arc;

use schedscope_api::{Duration, Str, Time};
use schedscope_debugger::timeline::TimelineBuilder;
use schedscope_debugger::{Position, PositionSpec};
use schedscope_recording::input_group::InputGroup;
use schedscope_recording::{BranchReader, Record, RecordingReader, Replayer};
use schedscope_sandbox::ClusterSnapshot;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::framework::runtime::Registry;
use schedscope_scheduler::input::Input;

pub use schedscope_recording::{Header, ReadError, ReplayError};

use schedscope_session::{Diagnoser, InputView, Notice, NoticeLevel, RunState, SessionView, Speed};

/// An annotation at a position in a recording.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Mark {
    /// A named position.
    Marker(String),
    /// A free-text note.
    Note(String),
}

impl Mark {
    /// Returns the marker's name or the note's text.
    pub fn text(&self) -> &str {
        match self {
            Self::Marker(text) | Self::Note(text) => text,
        }
    }
}

/// The structure of a recording, read without replaying it.
#[derive(Clone, Debug)]
pub struct Outline {
    /// The recording's header.
    pub header: Header,
    /// Number of inputs in the file.
    pub inputs: u64,
    /// Why the recording ended; `None` if it is truncated.
    pub end: Option<String>,
    /// The read error message, if the recording is truncated.
    pub cut: Option<String>,
    /// The latest time of an input or a snapshot.
    pub(super) last: Time,
    /// Ranges of the inputs on the final branch, in order.
    final_branch: Vec<RangeInclusive<u64>>,
    /// The first input of each input group on the final branch, which is what a percentage counts.
    group_starts: Vec<u64>,
    /// Marks, keyed by the number of the preceding input.
    marks: BTreeMap<u64, Vec<Mark>>,
}

impl Outline {
    /// Reads a recording without playing it.
    ///
    /// # Errors
    /// Returns an error if the recording cannot be read. Truncation is not an error.
    pub fn read(reader: impl BufRead) -> Result<Self, ReadError> {
        let mut reader = RecordingReader::new(reader)?;
        let mut outline = Self {
            header: reader.header().clone(),
            inputs: 0,
            end: None,
            cut: None,
            last: reader.header().start,
            final_branch: Vec::new(),
            group_starts: Vec::new(),
            marks: BTreeMap::new(),
        };

        // Maps each input that follows a rewind to the input that it continues from.
        let mut forks: BTreeMap<u64, u64> = BTreeMap::new();
        let mut previous = 0;
        let mut group_starts = Vec::new();
        let mut group = None::<InputGroup>;
        loop {
            let record = match reader.next_entry() {
                Ok(Some(entry)) => entry.record,
                Ok(None) => break,
                Err(error @ ReadError::Truncated { .. }) => {
                    outline.cut = Some(error.to_string());
                    break;
                }
                Err(error) => return Err(error),
            };

            if matches!(record, Record::Rewind { .. } | Record::Marker { .. } | Record::Note { .. }) {
                group = None;
            }
            match record {
                Record::Input { at, input, .. } => {
                    if !group.as_ref().is_some_and(|group| group.continues_with(at, &input)) {
                        group = Some(InputGroup::starting_with(outline.inputs + 1, at, &input));
                        group_starts.push(outline.inputs + 1);
                    }
                    if previous != outline.inputs {
                        forks.insert(outline.inputs + 1, previous);
                    }

                    outline.last = outline.last.max(at);
                    outline.inputs += 1;
                    previous = outline.inputs;
                }
                Record::Rewind { input } => previous = input.min(outline.inputs),
                Record::Marker { name, .. } => outline.mark(previous, Mark::Marker(name)),
                Record::Note { text, .. } => outline.mark(previous, Mark::Note(text)),
                Record::End { reason, .. } => outline.end = Some(reason),
                Record::Snapshot(snapshot) => {
                    if !snapshot.is_continuous() {
                        group = None;
                        group_starts.push(outline.inputs + 1);
                    }
                    // The marker belongs to the state after the gap, which the next input continues.
                    if let Some(name) = snapshot.gap_marker() {
                        outline.mark(outline.inputs + 1, Mark::Marker(name));
                    }
                }
                Record::Digest { .. } => {}
            }
        }

        // Follow the forks back from the last input to find the ranges of the final branch.
        while previous > 0 {
            let fork = forks.range(..=previous).next_back();
            let (first, before) = fork.map_or((1, 0), |(child, parent)| (*child, *parent));
            outline.final_branch.push(first..=previous);
            previous = before;
        }
        outline.final_branch.reverse();

        group_starts.retain(|input| outline.is_on_final_branch(*input));
        outline.group_starts = group_starts;
        Ok(outline)
    }

    fn mark(&mut self, previous: u64, mark: Mark) {
        self.marks.entry(previous).or_default().push(mark);
    }

    /// Whether input number `input` is on the final branch.
    fn is_on_final_branch(&self, input: u64) -> bool {
        let range = self.final_branch.partition_point(|range| *range.end() < input);
        self.final_branch.get(range).is_some_and(|range| range.contains(&input))
    }

    /// Returns the names of the markers on the final branch, in order.
    pub fn markers(&self) -> impl Iterator<Item = &str> {
        self.marks.iter().filter(|(input, _)| **input == 0 || self.is_on_final_branch(**input)).flat_map(
            |(_, marks)| {
                marks.iter().filter_map(|mark| match mark {
                    Mark::Marker(name) => Some(name.as_str()),
                    Mark::Note(_) => None,
                })
            },
        )
    }

    /// Plays the recording and calls `observer` at every position, until `observer` breaks.
    ///
    /// # Errors
    /// Returns an error if the recording cannot be read or the replay diverges from it.
    pub fn play(
        &self,
        reader: impl BufRead,
        registry: &Registry,
        observer: &mut dyn FnMut(&PlaybackPoint<'_>) -> ControlFlow<()>,
    ) -> Result<(), ReplayError> {
        let mut reader = BranchReader::new(reader, self.final_branch.clone())?;
        let mut replay = Replayer::new(reader.header(), registry, true)?;
        let timeline = TimelineBuilder::default();
        let mut player = Player { outline: self, timeline, at: 0, last_observed: None, has_started: false };

        while let Some(record) = reader.next_record()? {
            let (next, next_number) = match &record {
                Record::Input { at, input, .. } => {
                    let is_command = matches!(**input, Input::Command(_));
                    ((is_command || *at != replay.now()).then_some((*at, is_command)), reader.inputs_read())
                }
                Record::Snapshot(snapshot) if !snapshot.is_continuous() => {
                    ((!snapshot.is_first).then_some((snapshot.at, false)), reader.inputs_read() + 1)
                }
                _ => (None, reader.inputs_read() + 1),
            };

            if next.is_some() && player.observe(&replay, next, observer).is_break() {
                return Ok(());
            }

            if let Record::Input { at, input, .. } = &record {
                player.at = next_number;
                if replay.scheduler().observed_periods().is_observing() {
                    player.timeline.add_cluster_input(*at, input);
                }
            }
            replay.skip_to(next_number);
            replay.apply(record)?;
        }

        let _ = player.observe(&replay, None, observer);
        Ok(())
    }
}

struct Player<'a> {
    outline: &'a Outline,
    timeline: TimelineBuilder,
    /// The number of the last input.
    at: u64,
    /// The input after which the observer was last called.
    last_observed: Option<u64>,
    /// Whether the first step has been reached.
    has_started: bool,
}

impl Player<'_> {
    fn observe(
        &mut self,
        replay: &Replayer,
        next: Option<(Time, bool)>,
        observer: &mut dyn FnMut(&PlaybackPoint<'_>) -> ControlFlow<()>,
    ) -> ControlFlow<()> {
        let from = self.last_observed.map_or(0, |input| input + 1);
        let marks: Vec<&Mark> =
            self.outline.marks.range(from..self.at + 1).flat_map(|(_, marks)| marks).collect();
        let is_first_step = !self.has_started && next.is_none_or(|(_, is_command)| is_command);

        self.timeline.observe(replay.scheduler(), self.outline.header.start, replay.now());
        let point = PlaybackPoint {
            timeline: &self.timeline,
            outline: self.outline,
            replay,
            input: self.at,
            marks,
            next_at: next.map(|(at, _)| at),
            is_before_steps: is_first_step,
            is_setup: !self.has_started && !is_first_step,
        };

        self.last_observed = Some(self.at);
        self.has_started |= is_first_step;
        observer(&point)
    }
}

/// The state of a replay at one position.
#[derive(Debug)]
pub struct PlaybackPoint<'a> {
    outline: &'a Outline,
    replay: &'a Replayer,
    timeline: &'a TimelineBuilder,
    /// The number of the last input.
    pub input: u64,
    /// Markers and notes since the previous position.
    pub marks: Vec<&'a Mark>,
    /// Time of the next input; `None` at the end.
    pub next_at: Option<Time>,
    /// Whether the first step is next: the cluster is loaded and nothing has been scheduled.
    pub is_before_steps: bool,
    /// Whether the initial cluster is still being loaded.
    pub is_setup: bool,
}

impl PlaybackPoint<'_> {
    /// Returns the scheduler.
    pub fn scheduler(&self) -> &Scheduler {
        self.replay.scheduler()
    }

    /// Returns the current replay time.
    pub fn now(&self) -> Time {
        self.replay.now()
    }

    /// Returns the time since the start of the recording.
    pub fn elapsed(&self) -> Duration {
        self.now() - self.outline.header.start
    }

    /// Whether this point is at or after a position. For a marker, whether it is at it.
    pub(super) fn has_reached(&self, position: &PositionSpec) -> bool {
        let start = self.outline.header.start;
        match position {
            PositionSpec::Marker(name) => self
                .marks
                .iter()
                .any(|mark| matches!(mark, Mark::Marker(it) if it.eq_ignore_ascii_case(name))),
            _ if self.is_setup => false,
            PositionSpec::Start => true,
            PositionSpec::End => self.next_at.is_none(),
            PositionSpec::Cycle(number) => {
                self.scheduler().counts().cycles >= *number && !self.scheduler().is_in_cycle()
            }
            PositionSpec::Input(number) => self.input >= *number,
            PositionSpec::Elapsed(elapsed) => self.next_at.is_none_or(|next| next > start + *elapsed),
            PositionSpec::Time(_) | PositionSpec::TimeOfDay(_) => position
                .time_within((start, self.outline.last))
                .is_some_and(|time| self.next_at.map_or(time <= self.now(), |next| next > time)),
            PositionSpec::Percent(percent) => {
                let starts = &self.outline.group_starts;
                let next = starts.get(starts.len() * usize::from(*percent) / 100);
                self.next_at.is_none() || next.is_some_and(|next| self.input + 1 >= *next)
            }
        }
    }

    /// Builds a session view of this position. `notice` is a sequence number and a message.
    pub fn view(&self, run_state: RunState, speed: Speed, notice: Option<(u64, String)>) -> SessionView {
        let scheduler = self.scheduler();
        let now = self.now();
        let timeline = Arc::new(self.timeline.timeline());
        let index = timeline.end.position;
        let inventory = Arc::new(self.outline.header.inventory());
        let view =
            SessionView::new(Str::from(self.outline.header.source.as_str()), Arc::new(scheduler.view()));

        SessionView {
            position: Position { index, end: index, ..view.position },
            timeline,
            // The keys of an export can open the inspector, but there is no session to query.
            internals: Some(Arc::new(scheduler.internals())),
            now,
            run_state,
            speed,
            elapsed: self.elapsed(),
            next_timeout: scheduler.next_timeout_reason().map(|(at, reason)| (at - now, reason)),
            notice: notice.map(|(number, text)| Notice { number, level: NoticeLevel::Info, text }),
            diagnoser: Some(Diagnoser::new(ClusterSnapshot::new(scheduler, Arc::clone(&inventory), now))),
            input: Arc::new(InputView::of_objects(scheduler.objects(), inventory)),
            ..view
        }
    }
}
