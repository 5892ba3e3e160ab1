//! Decides whether the details pane shows the cycle being stepped or the selection.

use crate::panes::Subject;

/// What the details pane shows.
#[derive(Debug, Default)]
pub(super) enum Following {
    /// The current cycle.
    Cycle,
    /// The row that happens to be selected in the focused pane, until the next step.
    #[default]
    Focus,
    /// What the user selected.
    Choice,
    /// What the user selected before a step. The step may remove its row, which moves the selection to a row
    /// that the user did not choose.
    ChoiceBeforeStep(Subject),
}

impl Following {
    /// Handles a step to another phase or cycle. `selected` is the selection before it.
    pub(super) fn on_step(&mut self, selected: Option<&Subject>) {
        *self = match (&*self, selected) {
            (Self::Choice | Self::ChoiceBeforeStep(_), Some(subject)) => {
                Self::ChoiceBeforeStep(subject.clone())
            }
            _ => Self::Cycle,
        };
    }

    /// Handles the selection that the focused pane reports.
    pub(super) fn on_selection(&mut self, selected: &Subject) {
        if matches!(self, Self::ChoiceBeforeStep(chosen) if chosen != selected) {
            *self = Self::Cycle;
        }
    }

    pub(super) const fn is_cycle(&self) -> bool {
        matches!(self, Self::Cycle)
    }
}
