//! Determines the frame to which each key of the console leads.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::action::{Action, Context};
use crate::keymap::load::built_in;

/// A button of the page.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, strum::IntoStaticStr)]
#[serde(rename_all = "camelCase")]
#[strum(serialize_all = "camelCase")]
pub(super) enum Move {
    BackNote,
    BackCycle,
    BackPhase,
    Play,
    Phase,
    Cycle,
    Note,
}

impl Move {
    pub(super) const ALL: [Self; 7] =
        [Self::BackNote, Self::BackCycle, Self::BackPhase, Self::Play, Self::Phase, Self::Cycle, Self::Note];

    /// Returns the text of the button, and its description.
    pub(super) const fn labels(self) -> (&'static str, &'static str) {
        match self {
            Self::BackNote => ("‹ Note", "Previous note"),
            Self::BackCycle => ("‹ Cycle", "Back to the start of the cycle"),
            Self::BackPhase => ("‹ Phase", "Back one phase"),
            Self::Play => ("Run", "Run or pause"),
            Self::Phase => ("Phase ›", "Next phase"),
            Self::Cycle => ("Cycle ›", "Next cycle"),
            Self::Note => ("Note ›", "Next note"),
        }
    }

    /// Returns the console's default key.
    pub(super) fn key(self) -> Option<String> {
        let action = match self {
            Self::BackNote => return None,
            Self::BackCycle => Action::BackCycle,
            Self::BackPhase => Action::BackPhase,
            Self::Play => Action::ToggleRun,
            Self::Phase => Action::StepPhase,
            Self::Cycle => Action::StepCycle,
            Self::Note => Action::NextMarker,
        };
        built_in().key_for(action, &[Context::Stepper])
    }
}

/// What has led to a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Arrival {
    /// Only time has passed.
    Clock,
    /// A phase of a cycle that is recorded as a whole.
    InnerPhase,
    /// A recorded phase, after which the scheduling cycle continues.
    Phase,
    /// The scheduling cycle is over.
    Cycle,
    /// A change of the cluster, or a response.
    Other,
}

/// A position of the recording that has a frame.
#[derive(Clone, Copy, Debug)]
pub(super) struct Step {
    pub arrival: Arrival,
    /// The number of cycles that have started.
    pub cycles: u64,
    pub has_marks: bool,
}

/// A marker or a note, which has a frame of its own.
#[derive(Clone, Copy, Debug)]
pub(super) struct Note {
    /// The index of its step.
    pub step: usize,
    pub has_own_view: bool,
}

/// The positions of a page. Frames are numbered with all steps first, and then all notes.
#[derive(Debug, Default)]
pub(super) struct Positions {
    pub steps: Vec<Step>,
    pub notes: Vec<Note>,
}

impl Positions {
    /// Returns the frame with which a step is presented: its first note, or else its own.
    pub(super) fn presentation(&self, step: usize) -> usize {
        let note = self.notes.iter().position(|note| note.step == step);
        note.map_or(step, |note| self.steps.len() + note)
    }

    /// Returns the moves that lead away from a frame.
    pub(super) fn moves(&self, frame: usize) -> BTreeMap<Move, usize> {
        Move::ALL.into_iter().filter_map(|it| Some((it, self.target(frame, it)?))).collect()
    }

    fn target(&self, frame: usize, direction: Move) -> Option<usize> {
        let n_steps = self.steps.len();
        let note = frame.checked_sub(n_steps);
        let step = note.map_or(frame, |note| self.notes[note].step);
        let next_note = note.and_then(|note| self.notes.get(note + 1));

        match (direction, note) {
            (Move::Phase, _) => self.next(step, |it| it.arrival != Arrival::Clock),
            (Move::Cycle, _) => self.next(step, |it| it.arrival == Arrival::Cycle),
            (Move::BackPhase | Move::BackCycle, _) if step == 0 => None,
            (Move::BackPhase, _) => {
                Some(self.last_until(step, |it| it.arrival != Arrival::Clock).saturating_sub(1))
            }
            (Move::BackCycle, _) => {
                let cycles = self.steps[step].cycles;
                Some(self.last_until(step - 1, |it| it.arrival != Arrival::InnerPhase && it.cycles < cycles))
            }

            (Move::Note, Some(_)) => next_note.map(|_| frame + 1),
            (Move::Note, None) => {
                let is_unseen = |it: &Note| it.step > step || it.step == step && it.has_own_view;
                Some(n_steps + self.notes.iter().position(is_unseen)?)
            }
            (Move::BackNote, Some(note)) => Some(n_steps + note.checked_sub(1)?),
            (Move::BackNote, None) => Some(n_steps + self.notes.iter().rposition(|it| it.step < step)?),

            (Move::Play, _) if next_note.is_some_and(|it| it.step == step) => Some(frame + 1),
            (Move::Play, _) => {
                let next = self.next(step, |it| {
                    it.has_marks || !matches!(it.arrival, Arrival::Clock | Arrival::InnerPhase)
                })?;
                Some(self.presentation(next))
            }
        }
    }

    /// Returns the next matching step, or else the last one. Returns `None` at the last one.
    fn next(&self, step: usize, matches: impl Fn(&Step) -> bool) -> Option<usize> {
        (step + 1..self.steps.len()).find(|at| matches(&self.steps[*at]) || at + 1 == self.steps.len())
    }

    /// Returns the last matching step up to and including `step`, or else the first one.
    fn last_until(&self, step: usize, matches: impl Fn(&Step) -> bool) -> usize {
        self.steps[..=step].iter().rposition(matches).unwrap_or(0)
    }
}
