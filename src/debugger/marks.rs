//! The markers, notes and recorded changes of a history.

use std::collections::BTreeMap;

use schedscope_recording::{Mark, MarkKind, SavedView};

use crate::cursor::Place;
use crate::history::{BranchId, History, Machine};

/// A mark with its position in the history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlacedMark {
    /// Index of the branch on which the mark was made.
    pub branch: usize,
    /// Number of operations before the mark.
    pub position: usize,
    /// The contents.
    pub mark: Mark,
    /// Whether the marker stands for a gap in a recording.
    pub is_gap: bool,
}

impl PlacedMark {
    /// Returns the position and the phase.
    pub const fn place(&self) -> Place {
        Place { position: self.position, phases: self.mark.phases }
    }

    /// Whether navigation between marks stops here. It stops at markers and notes, but not at changes.
    pub fn is_destination(&self) -> bool {
        self.mark.kind != MarkKind::Change
    }

    pub(crate) fn is_on_branch<M: Machine>(&self, history: &History<M>) -> bool {
        let reach = self.place().n_started();
        (history.start()..=history.end()).contains(&reach)
            && history.is_on_lineage(BranchId(self.branch), reach)
    }
}

/// Consecutive marks at one place that are shown together, because they have at most one view.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MarkGroup {
    /// The marks, in order of creation.
    pub marks: Vec<PlacedMark>,
    /// What their author's console showed.
    pub view: Option<SavedView>,
}

impl MarkGroup {
    /// Groups the marks of one place. A marker is the title of the note that follows it.
    pub fn split(marks: &[PlacedMark]) -> Vec<Self> {
        let mut groups: Vec<Self> = Vec::new();
        for titled in marks.split_inclusive(|placed| placed.mark.kind == MarkKind::Note) {
            let view = titled.last().and_then(|note| note.mark.view.as_deref());
            match groups.last_mut() {
                Some(group) if view.is_none() || view == group.view.as_ref() => {
                    group.marks.extend_from_slice(titled)
                }
                _ => groups.push(Self { marks: titled.to_vec(), view: view.cloned() }),
            }
        }
        groups
    }

    /// Returns the saved view, unless it is the default Step view.
    pub fn own_view(&self) -> Option<&SavedView> {
        self.view.as_ref().filter(|view| **view != SavedView::default())
    }
}

/// The marks of all branches.
#[derive(Debug, Default)]
pub(crate) struct Marks {
    by_place: BTreeMap<Place, Vec<PlacedMark>>,
    /// Identifies the state of the marks for caching.
    pub version: u64,
}

impl Marks {
    pub fn push(&mut self, placed: PlacedMark) {
        self.by_place.entry(placed.place()).or_default().push(placed);
        self.version += 1;
    }

    pub fn retain(&mut self, keeps: impl Fn(&PlacedMark) -> bool) {
        self.by_place.retain(|_, marks| {
            marks.retain(&keeps);
            !marks.is_empty()
        });
        self.version += 1;
    }

    /// Returns all marks, by place and then in order of creation.
    pub fn all(&self) -> impl Iterator<Item = &PlacedMark> {
        self.by_place.values().flatten()
    }

    /// Returns the marks at the retained positions of the current branch, in order.
    pub(crate) fn on_branch<'a, M: Machine>(
        &'a self,
        history: &'a History<M>,
    ) -> impl Iterator<Item = &'a PlacedMark> {
        self.all().filter(|placed| placed.is_on_branch(history))
    }

    /// Returns the marks at one place of the current branch.
    pub fn at<M: Machine>(&self, place: Place, history: &History<M>) -> Vec<PlacedMark> {
        let marks = self.by_place.get(&place).into_iter().flatten();
        marks.filter(|placed| placed.is_on_branch(history)).cloned().collect()
    }
}
