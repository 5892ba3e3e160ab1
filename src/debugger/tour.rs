//! Goes from one marker or note to the next, as their author made them.

use schedscope_recording::MarkKind;

use crate::cursor::{Cursor, Place};
use crate::history::BranchId;
use crate::marks::{MarkGroup, Marks, PlacedMark};

/// Remembers which marks the user has seen at the current place.
#[derive(Debug, Default)]
pub(crate) struct Tour {
    /// The place whose marks were last reported.
    visited: Option<(BranchId, Place)>,
    /// The index of the group that the user has gone to there. `None` after an ordinary step.
    group: Option<usize>,
}

impl Tour {
    /// Records a visit to the cursor's place. Returns whether it is a new one.
    pub fn arrive(&mut self, cursor: &Cursor) -> bool {
        let here = Some((cursor.history.branch(), cursor.place()));
        let is_new = self.visited != here;
        if is_new {
            *self = Self { visited: here, group: None };
        }
        is_new
    }

    /// Shows the group at the cursor's place whose index `choose` returns.
    pub fn show(
        &mut self,
        cursor: &Cursor,
        marks: &Marks,
        choose: impl FnOnce(&[MarkGroup]) -> Option<usize>,
    ) -> Option<MarkGroup> {
        self.arrive(cursor);

        let groups = MarkGroup::split(&marks.at(cursor.place(), &cursor.history));
        let index = choose(&groups)?;
        let group = groups.into_iter().nth(index)?;
        self.group = Some(index);
        Some(group)
    }

    pub fn current(&mut self, cursor: &Cursor, marks: &Marks) -> Option<MarkGroup> {
        self.arrive(cursor);
        let index = self.group.unwrap_or(0);
        self.show(cursor, marks, |_| Some(index))
    }

    pub fn next(&mut self, cursor: &mut Cursor, marks: &Marks) -> Option<MarkGroup> {
        self.arrive(cursor);
        let shown = self.group;
        let unseen = |groups: &[MarkGroup]| match shown {
            Some(index) => Some(index + 1),
            // A step has reported the texts, but not their views.
            None => groups.iter().position(|group| group.own_view().is_some()),
        };
        if let Some(group) = self.show(cursor, marks, unseen) {
            return Some(group);
        }

        let here = rank(cursor, cursor.history.branch(), cursor.place());
        let next = destinations(cursor, marks).into_iter().find(|(rank, _)| *rank > here)?.1;
        self.go_to(cursor, marks, next)
    }

    pub fn previous(&mut self, cursor: &mut Cursor, marks: &Marks) -> Option<MarkGroup> {
        self.arrive(cursor);
        if let Some(index) = self.group.and_then(|index| index.checked_sub(1)) {
            return self.show(cursor, marks, |_| Some(index));
        }

        let here = rank(cursor, cursor.history.branch(), cursor.place());
        let previous = destinations(cursor, marks).into_iter().rfind(|(rank, _)| *rank < here)?.1;
        self.go_to(cursor, marks, previous)
    }

    /// Goes to the first marker with this name, on the current branch if it has one.
    pub fn go_to_marker(&mut self, cursor: &mut Cursor, marks: &Marks, name: &str) -> Option<MarkGroup> {
        let all = destinations(cursor, marks).into_iter().map(|(_, placed)| placed);
        let named =
            all.filter(|it| it.mark.kind == MarkKind::Marker && it.mark.text.eq_ignore_ascii_case(name));
        let marker = named.min_by_key(|placed| !placed.is_on_branch(&cursor.history))?;
        self.go_to(cursor, marks, marker)
    }

    fn go_to(&mut self, cursor: &mut Cursor, marks: &Marks, placed: &PlacedMark) -> Option<MarkGroup> {
        let is_on_branch = placed.is_on_branch(&cursor.history);
        let branch = if is_on_branch { cursor.history.branch() } else { BranchId(placed.branch) };
        if !cursor.go_to_place(branch, placed.place()) {
            return None;
        }

        // The cursor is elsewhere if the replay has diverged, or the cycle has fewer phases than the file states.
        let shown = self.show(cursor, marks, |groups| groups.iter().position(|it| it.marks.contains(placed)));
        Some(shown.unwrap_or_else(|| MarkGroup { marks: vec![placed.clone()], view: None }))
    }
}

/// Orders places as the session first reached them: by the branch that has their operation, and then along it.
type Rank = (Option<BranchId>, Place);

fn rank(cursor: &Cursor, branch: BranchId, place: Place) -> Rank {
    (cursor.history.owner(branch, place.n_started().saturating_sub(1)), place)
}

/// Returns the markers and notes of the current branch, and in a replay those of all recorded branches, in order.
fn destinations<'m>(cursor: &Cursor, marks: &'m Marks) -> Vec<(Rank, &'m PlacedMark)> {
    let history = &cursor.history;

    let mut ranked = Vec::new();
    for placed in marks.all().filter(|placed| placed.is_destination()) {
        let branch = BranchId(placed.branch);
        let is_recorded = history.is_recorded_branch(branch) && placed.position <= history.end_of(branch);
        if placed.is_on_branch(history) {
            ranked.push((rank(cursor, history.branch(), placed.place()), placed));
        } else if is_recorded && history.is_recorded() {
            ranked.push((rank(cursor, branch, placed.place()), placed));
        }
    }

    ranked.sort_by_key(|(rank, _)| *rank);
    ranked
}
