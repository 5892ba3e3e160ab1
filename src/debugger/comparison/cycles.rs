//! Opens the cycles of a comparison in the debugger.
//!
//! A baseline, and what follows the end of a branch, have only run on a copy. They become a branch when one of their
//! cycles is opened, unless a branch already has the same operations.

use schedscope_api::NamespacedName;

use super::run::{Path, Positions};
use super::sides::Sides;
use crate::changes::summarize;
use crate::cursor::Place;
use crate::debugger::Debugger;
use crate::history::{BranchId, History};
use crate::operation::Operation;
use crate::target::Target;

/// The operations and positions needed to open each cycle of a comparison in the debugger.
#[derive(Debug)]
pub struct ComparedCycles {
    sides: Sides,
    paths: [Path; 2],
    positions: Positions,
    /// Where the user was before opening a cycle.
    origin: Option<(BranchId, Place)>,
}

impl ComparedCycles {
    pub(super) const fn new(sides: Sides, paths: [Path; 2], positions: Positions) -> Self {
        Self { sides, paths, positions, origin: None }
    }

    /// Moves to the end of the cycle that explains a pod's difference on one side. Returns false if that side has no such
    /// cycle, or the job is canceled.
    pub fn open(&mut self, debugger: &mut Debugger, pod: &NamespacedName, side: usize) -> bool {
        let Some(position) = self.positions.get(pod).and_then(|both| *both.get(side)?) else { return false };
        let here = (debugger.history().branch(), debugger.place());
        self.origin.get_or_insert(here);

        let found = find_branch(debugger.history(), &self.paths[side], position);
        let branch = found.or_else(|| self.create_branch(debugger, side));
        let is_open =
            branch.is_some_and(|branch| debugger.go_to_place(branch, Place { position, phases: 0 }));
        if !is_open {
            debugger.return_to(here.0, here.1);
        }
        is_open
    }

    /// Returns to where the first cycle was opened from.
    pub fn leave(&mut self, debugger: &mut Debugger) {
        if let Some((branch, place)) = self.origin.take() {
            debugger.return_to(branch, place);
        }
    }

    fn create_branch(&self, debugger: &mut Debugger, side: usize) -> Option<BranchId> {
        let Path { branch, stored, added } = &self.paths[side];
        let name = match &self.sides {
            Sides::Experiment { changes, .. } if side == 0 => {
                format!("baseline without: {}", summarize(changes))
            }
            _ => format!("branch {} run on for a comparison", branch.0),
        };
        let created = debugger.begin_named_branch(*branch, stored.end, name.into())?;

        // Leaving a recording has been the fork with which the operations start.
        let n_applied = debugger.history().position() - stored.end;
        for (index, op) in added.iter().enumerate().skip(n_applied) {
            debugger.history().job().report(index, added.len()).ok()?;
            debugger.change(op);
        }
        Some(created)
    }
}

/// Returns a branch that has the operations of a path up to a position.
fn find_branch(history: &History<Target>, path: &Path, position: usize) -> Option<BranchId> {
    let fork = path.stored.end;
    if position <= fork {
        return Some(path.branch);
    }

    let shares_start =
        |id| fork.checked_sub(1).is_none_or(|at| history.owner(id, at) == history.owner(path.branch, at));
    let has = |id, at, op: &Operation| match (history.entry_of(id, at).map(|entry| &entry.op), op) {
        (Some(Operation::Fork(_)), Operation::Fork(_)) => true,
        (stored, _) => stored == Some(op),
    };

    let mut branches = history.branches().map(|(id, ..)| id);
    branches
        .find(|id| shares_start(*id) && (fork..position).zip(&path.added).all(|(at, op)| has(*id, at, op)))
}
