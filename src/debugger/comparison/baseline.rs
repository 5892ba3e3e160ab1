//! Runs the baseline of an experiment: the same session without its changes.

use super::runner::Runner;
use crate::changes::{ChangeState, Experiment};
use crate::operation::Operation;
use crate::script::{ChangeRequest, Player, Request};
use crate::target::Target;

/// Plays on `runner`, which is just before the experiment, the rest of the current branch without it.
pub(super) fn run(runner: &mut Runner<'_>, script: &[Request], experiment: &Experiment) -> Option<()> {
    Baseline { runner, experiment }.play(script)
}

struct Baseline<'a, 'h> {
    runner: &'a mut Runner<'h>,
    experiment: &'a Experiment,
}

impl Player for Baseline<'_, '_> {
    fn target(&self) -> &Target {
        self.runner.target()
    }

    fn apply(&mut self, op: Operation) -> Option<()> {
        self.runner.apply(op)
    }

    fn step(&mut self, op: Operation) -> Option<bool> {
        self.runner.step(op)
    }

    fn change(&mut self, change: &ChangeRequest) -> Option<()> {
        if change.state == ChangeState::Off || change.position.is_some_and(|at| self.experiment.starts_at(at))
        {
            return Some(());
        }

        self.apply(change.first_for(self.target()))?;
        self.play(&change.rest)
    }
}
