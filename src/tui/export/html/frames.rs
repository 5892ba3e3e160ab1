//! Draws the frames of a page, one for each phase and each note, and lists its timeline.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use schedscope_debugger::marks::{MarkGroup, PlacedMark};
use schedscope_debugger::{Operation, Place, PositionSpec};
use schedscope_recording::MarkKind;
use schedscope_scheduler::trace::Phase;
use schedscope_scheduler::view::View;
use schedscope_session::{Reply, marks_text};

use super::moves::{Arrival, Move, Note, Positions, Step};
use super::screens::{Screen, Screens};
use crate::export::offscreen::{OffscreenConsole, RenderOptions};
use crate::export::playback::{Caption, Playback, Player, Stops};
use crate::export::{ExportError, Pacing, outcome_text};

/// The size of the console on a phone.
const NARROW: (u16, u16) = (48, 36);
/// Maximum number of steps that the operations of a range are expected to have.
const MAX_EXPECTED_STEPS: usize = 200 * Phase::ALL.len();
/// Maximum number of frames. Notes and the members of pod groups add to the expected steps.
const MAX_FRAMES: usize = 3 * MAX_EXPECTED_STEPS;

#[derive(Debug, Serialize)]
struct Frame {
    /// The fragment of the link to this frame.
    id: String,
    /// The index of the step that this frame shows.
    step: usize,
    /// How long the frame stays while the page plays.
    millis: u64,
    moves: BTreeMap<Move, usize>,
    /// The wide screen and the narrow one.
    screens: [Screen; 2],
}

/// A line of the timeline.
#[derive(Debug)]
pub(super) struct Entry {
    pub kind: EntryKind,
    /// The ID of the frame that it links to.
    pub frame: String,
    pub title: String,
    pub body: String,
}

#[derive(Clone, Copy, Debug, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub(super) enum EntryKind {
    Cycle,
    Change,
    Note,
}

/// What `player.js` reads.
#[derive(Debug, Serialize)]
pub(super) struct Frames {
    frames: Vec<Frame>,
    /// The index of the frame with which the page opens.
    opening: usize,
    #[serde(flatten)]
    screens: Screens,
    #[serde(skip)]
    timeline: Vec<Entry>,
}

impl Frames {
    pub(super) fn draw(
        playback: &Playback<'_>,
        render: &RenderOptions,
        pacing: Pacing,
    ) -> Result<Self, ExportError> {
        check_length(playback)?;

        let mut builder = Builder {
            sizes: [render.clone(), RenderOptions { columns: NARROW.0, rows: NARROW.1, ..render.clone() }],
            pacing,
            screens: Screens::new(render.colors()),
            positions: Positions::default(),
            steps: Vec::new(),
            notes: Vec::new(),
            repeats: Repeats::default(),
            ids: BTreeSet::new(),
            timeline: Vec::new(),
        };

        let mut consoles = None;
        playback.play(Stops::Phases, |player| {
            let open = |size| OffscreenConsole::open(player, size, true).without_controls();
            let consoles = consoles.get_or_insert_with(|| builder.sizes.each_ref().map(open));
            builder.add_stop(player, consoles)
        })?;
        Ok(builder.finish(&playback.earlier_changes()))
    }

    pub(super) fn timeline(&self) -> &[Entry] {
        &self.timeline
    }

    pub(super) fn styles(&self) -> String {
        self.screens.styles()
    }
}

/// Rejects a range that is too long before anything is drawn, and proposes the part of it that fits.
fn check_length(playback: &Playback<'_>) -> Result<(), ExportError> {
    let first = playback.first_cycle();
    let mut last = first;
    let mut inputs = None;
    let mut n_steps = 0;

    for operation in playback.operations().iter().filter(|operation| !operation.is_clock_only()) {
        n_steps += if operation.is_cycle() { Phase::ALL.len() } else { 1 };
        if n_steps > MAX_EXPECTED_STEPS {
            let flags = match inputs {
                Some((from, to)) if last == first => format!("--from input:{from} --to input:{to}"),
                _ if playback.range().from == PositionSpec::Start => format!("--from start --to {last}"),
                _ => format!("--from {} --to {last}", first + 1),
            };
            return Err(ExportError::PageTooLong { flags: format!("a range, such as {flags}") });
        }

        last += u64::from(operation.is_cycle());
        if let Operation::Recorded(group) = operation {
            inputs.get_or_insert((group.number, group.number)).1 = group.number;
        }
    }
    Ok(())
}

/// Copies of the frames at the ends of cycles, for a jump to the next cycle. Their notices list the changes that the
/// jump has skipped over.
#[derive(Default)]
struct Repeats {
    frames: Vec<Frame>,
    /// For a step, the index in `frames` to which the next cycle leads.
    by_origin: BTreeMap<usize, usize>,
    /// The steps since the end of the last cycle, each with its position in the history.
    origins: Vec<(usize, usize)>,
}

struct Builder {
    sizes: [RenderOptions; 2],
    pacing: Pacing,
    screens: Screens,
    positions: Positions,
    steps: Vec<Frame>,
    notes: Vec<Frame>,
    repeats: Repeats,
    ids: BTreeSet<String>,
    timeline: Vec<Entry>,
}

impl Builder {
    fn add_stop(
        &mut self,
        player: &mut Player<'_>,
        consoles: &mut [OffscreenConsole; 2],
    ) -> Result<(), ExportError> {
        let marks = player.marks();
        let arrival = arrival(player);

        // No key stops between two advances of the clock.
        let is_waiting = arrival == Arrival::Clock
            && player.debugger().next_entry().is_some_and(|next| next.op.is_clock_only());
        let is_at_an_end = self.steps.is_empty() || player.is_last();
        if is_waiting && marks.is_empty() && !is_at_an_end {
            return Ok(());
        }

        let view = consoles[0].view_of(player);
        for console in &mut *consoles {
            console.show(view.clone());
        }
        self.screens.set_cycle(view.scheduler.cycle.as_deref());

        let id = self.name_step(player, &view.scheduler, arrival);
        for change in marks.iter().filter(|placed| !placed.is_destination()) {
            self.timeline.push(change_entry(&id, "Change", &change.mark.text));
        }

        self.positions.steps.push(Step {
            arrival,
            cycles: view.scheduler.counts.cycles,
            has_marks: !marks.is_empty(),
        });
        let frame = self.frame(id, &Caption::of_marks(&marks), player, consoles)?;
        self.steps.push(frame);

        if arrival == Arrival::Cycle || player.is_last() {
            self.add_repeats(&marks, player, consoles)?;
        }
        self.repeats.origins.push((self.steps.len() - 1, player.debugger().place().position));

        for group in MarkGroup::split(&marks) {
            if group.marks.iter().any(PlacedMark::is_destination) {
                self.add_note(&group, player, consoles)?;
            }
        }
        Ok(())
    }

    fn add_repeats(
        &mut self,
        marks: &[PlacedMark],
        player: &mut Player<'_>,
        consoles: &mut [OffscreenConsole; 2],
    ) -> Result<(), ExportError> {
        let mut n_drawn = 0;
        for (step, position) in std::mem::take(&mut self.repeats.origins) {
            let changes = player.debugger().changes_since(position);
            if changes.is_empty() {
                break;
            }

            if std::mem::replace(&mut n_drawn, changes.len()) != changes.len() {
                let then = if marks.is_empty() { Reply::Done } else { Reply::PassingMarks(marks.to_vec()) };
                let text = Reply::Repeated { changes, then: Box::new(then) }.to_string();
                let id = format!("after-change-{}", self.repeats.frames.len() + 1);
                let frame =
                    self.frame(id, &Caption { text, ..Caption::of_marks(marks) }, player, consoles)?;
                self.repeats.frames.push(frame);
            }
            self.repeats.by_origin.insert(step, self.repeats.frames.len() - 1);
        }
        Ok(())
    }

    fn add_note(
        &mut self,
        group: &MarkGroup,
        player: &mut Player<'_>,
        consoles: &mut [OffscreenConsole; 2],
    ) -> Result<(), ExportError> {
        let id = format!("note-{}", self.notes.len() + 1);
        let text_of = |kind| {
            let marks: Vec<PlacedMark> =
                group.marks.iter().filter(|it| it.mark.kind == kind).cloned().collect();
            marks_text(&marks)
        };
        self.timeline.push(Entry {
            kind: EntryKind::Note,
            frame: id.clone(),
            title: text_of(MarkKind::Marker),
            body: text_of(MarkKind::Note),
        });

        let frame = self.frame(id, &Caption::of_group(group), player, consoles)?;
        self.positions.notes.push(Note { step: frame.step, has_own_view: group.own_view().is_some() });
        self.notes.push(frame);
        Ok(())
    }

    /// Draws a frame of the latest step.
    fn frame(
        &mut self,
        id: String,
        caption: &Caption,
        player: &mut Player<'_>,
        consoles: &mut [OffscreenConsole; 2],
    ) -> Result<Frame, ExportError> {
        if self.steps.len() + self.notes.len() == MAX_FRAMES {
            return Err(ExportError::PageTooLong { flags: "--from and --to".to_owned() });
        }

        let screens = std::array::from_fn(|size| {
            let of_note = OffscreenConsole::of_note(player, caption, &self.sizes[size]);
            let mut of_note = of_note.map(OffscreenConsole::without_controls);
            let console = of_note.as_mut().unwrap_or(&mut consoles[size]);
            console.set_caption(caption);
            self.screens.capture(console)
        });
        let millis = self.pacing.frame_millis(player.duration(), &caption.text);
        Ok(Frame { id, step: self.positions.steps.len() - 1, millis, moves: BTreeMap::new(), screens })
    }

    /// Returns an unused ID, such as `cycle-3` or `cycle-3-filter`, and adds a cycle that is over to the timeline.
    fn name_step(&mut self, player: &Player<'_>, view: &View, arrival: Arrival) -> String {
        if let Some(trace) = &view.cycle
            && !matches!(arrival, Arrival::Clock | Arrival::Other)
        {
            let of_cycle = format!("cycle-{}", trace.number);
            if arrival == Arrival::Cycle && self.ids.insert(of_cycle.clone()) {
                let outcome =
                    outcome_text(&trace.outcome, view.observed_periods.contains_cycle(trace.number));
                self.timeline.push(Entry {
                    kind: EntryKind::Cycle,
                    frame: of_cycle.clone(),
                    title: format!("Cycle {}", trace.number),
                    body: format!("{} {outcome}", trace.pod_key()),
                });
                return of_cycle;
            }

            let of_phase = format!("{of_cycle}-{}", trace.phases.last().as_str().to_lowercase());
            if self.ids.insert(of_phase.clone()) {
                return of_phase;
            }
        }

        match player.debugger().place() {
            Place { position, phases: 0 } => format!("step-{position}"),
            Place { position, phases } => format!("step-{position}-{phases}"),
        }
    }

    fn finish(self, earlier_changes: &[&str]) -> Frames {
        let mut frames = self.steps;
        frames.extend(self.notes);
        let first_repeat = frames.len();
        frames.extend(self.repeats.frames);

        for (index, frame) in frames.iter_mut().enumerate() {
            frame.moves = self.positions.moves(if index < first_repeat { index } else { frame.step });
            if let Some(repeat) = self.repeats.by_origin.get(&frame.step) {
                frame.moves.insert(Move::Cycle, first_repeat + repeat);
            }
        }

        let first = frames.first().map_or("", |frame| &frame.id);
        let earlier = earlier_changes.iter().map(|text| change_entry(first, "Earlier change", text));
        let timeline = earlier.chain(self.timeline).collect();
        Frames { frames, opening: self.positions.presentation(0), screens: self.screens, timeline }
    }
}

fn change_entry(frame: &str, title: &str, text: &str) -> Entry {
    Entry { kind: EntryKind::Change, frame: frame.to_owned(), title: title.to_owned(), body: text.to_owned() }
}

fn arrival(player: &Player<'_>) -> Arrival {
    let debugger = player.debugger();
    let last =
        debugger.place().position.checked_sub(1).and_then(|position| debugger.history().entry(position));

    match last.map(|entry| &entry.op) {
        _ if debugger.is_mid_cycle() => Arrival::InnerPhase,
        Some(operation) if operation.is_clock_only() => Arrival::Clock,
        Some(operation) if operation.is_step() && player.scheduler().is_in_cycle() => Arrival::Phase,
        Some(operation) if operation.is_step() => Arrival::Cycle,
        _ => Arrival::Other,
    }
}
