//! Runs the baseline of an experiment: the same session without its changes.
//!
//! The stored operations cannot simply be repeated, because they depend on the changes. If the only Pending pod is
//! deleted, the next `n` stores nothing, but in the baseline it schedules that pod. So the baseline repeats what the user
//! requested: each step, whether or not it had a pod, and each span of time, with the baseline's own timers.

use std::collections::BTreeMap;

use schedscope_api::Duration;

use super::runner::{CYCLES_MAX, Runner};
use crate::changes::Experiment;
use crate::history::{BranchId, History, StoredOperation};
use crate::operation::Operation;
use crate::target::Target;

/// The user's requests in a paused session that the stored operations do not show. The baseline run repeats them.
#[derive(Debug, Default)]
pub(crate) struct ManualMoves {
    /// The steps for which there was no pod, by the place of the request.
    idle_steps: BTreeMap<(BranchId, usize), Vec<Operation>>,
    /// The position at which each advance of the clock ended, by its start. No pod is scheduled meanwhile.
    advances: BTreeMap<(BranchId, usize), usize>,
}

impl ManualMoves {
    pub fn push_idle_step(&mut self, history: &History<Target>, op: Operation) {
        self.idle_steps.entry((history.branch(), history.position())).or_default().push(op);
    }

    /// Adds an advance from the position `from` to the current one.
    pub fn push_advance(&mut self, history: &History<Target>, from: usize) {
        self.advances.insert((history.branch(), from), history.position());
    }

    fn idle_steps_at(&self, history: &History<Target>, position: usize) -> Vec<Operation> {
        // The position of a fork belongs to both branches.
        let mut owners =
            [position.saturating_sub(1), position].map(|at| history.owner(history.branch(), at)).to_vec();
        owners.dedup();

        let steps = owners.into_iter().filter_map(|owner| self.idle_steps.get(&(owner?, position)));
        steps.flatten().cloned().collect()
    }

    fn is_in_advance(&self, history: &History<Target>, position: usize) -> bool {
        let Some(owner) = history.owner(history.branch(), position) else { return false };
        let latest = self.advances.range((owner, 0)..=(owner, position)).next_back();
        latest.is_some_and(|(_, end)| position < *end)
    }
}

/// Repeats on `runner`, which is just before the experiment, the rest of the current branch without it.
pub(super) fn run(
    runner: &mut Runner<'_>,
    history: &History<Target>,
    experiment: &Experiment,
    manual: &ManualMoves,
) -> Option<()> {
    let start = experiment.start();
    let mut before = None;

    for position in start..=history.end() {
        if position > start {
            for step in manual.idle_steps_at(history, position) {
                runner.step(step)?;
            }
        }

        let Some(entry) = history.entry(position) else { break };
        if let Some(before) = before.replace(entry)
            && !experiment.contains(position)
        {
            repeat(runner, before, entry, manual.is_in_advance(history, position))?;
        }
    }
    Some(())
}

/// Repeats the request that led to `entry`. `before` is the entry that precedes it.
fn repeat(
    runner: &mut Runner<'_>,
    before: &StoredOperation<Target>,
    entry: &StoredOperation<Target>,
    is_manual: bool,
) -> Option<()> {
    let span = entry.summary.at.saturating_since(before.summary.at);

    match &entry.op {
        Operation::Fork(_) => Some(()),
        op if op.is_cycle() => runner.step(Operation::StepCycle).map(drop),
        Operation::StepPhase => runner.step(Operation::StepPhase).map(drop),
        Operation::Recorded(group) if group.is_step() => runner.step(Operation::StepPhase).map(drop),
        Operation::NextTimeout | Operation::TimeTo(_) | Operation::Recorded(_) => {
            // A running session that had no pod would have scheduled any that the baseline has.
            let was_waiting = !is_manual && before.summary.is_idle;
            advance(runner, span, was_waiting)
        }
        op => runner.apply(op.clone()),
    }
}

/// Lets `span` pass, one timer at a time. If `is_scheduling`, runs every possible cycle before each of them.
fn advance(runner: &mut Runner<'_>, span: Duration, is_scheduling: bool) -> Option<()> {
    let end = runner.target().now() + span;

    while runner.target().now() < end {
        let mut n_cycles = 0;
        while is_scheduling && n_cycles < CYCLES_MAX && runner.step(Operation::StepCycle)? {
            n_cycles += 1;
        }

        let has_timer = runner.target().next_timeout().is_some_and(|at| at <= end);
        runner.apply(if has_timer { Operation::NextTimeout } else { Operation::TimeTo(end) })?;
    }
    Some(())
}
