//! Finds where conditions matched between two positions: in the phases of a cycle first, then in its results.
//!
//! A scheduling cycle leaves a complete trace, so a cycle that ran in one step is evaluated afterward, phase
//! by phase, using only the data available at each phase. A condition that stays true over several phases
//! matches once, at the first.

use schedscope_api::NamespacedName;
use schedscope_api::watch::WatchEvent;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::trace::{CycleTrace, Phase};

use super::condition::Condition;
use super::context::{EvalContext, SharedContext, phases_done};
use super::eval::Hit;

/// A cycle number, the cycle's pod, and the phase that it has reached.
pub(crate) type CyclePhase = (u64, NamespacedName, Phase);

/// A snapshot of the scheduler's progress, used to detect what is new.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SchedulerProgress {
    n_moves: u64,
    n_outcomes: u64,
    /// The latest cycle and the phase that it had reached.
    pub(crate) phase: Option<CyclePhase>,
    is_in_group: bool,
}

impl SchedulerProgress {
    /// Captures the current progress of a scheduler.
    pub fn of(scheduler: &Scheduler) -> Self {
        Self {
            n_moves: scheduler.n_moves(),
            n_outcomes: scheduler.n_outcomes(),
            phase: scheduler.newest_trace().map(|trace| (trace.number, trace.pod_key(), trace.phases.last())),
            is_in_group: scheduler.is_in_group_cycle(),
        }
    }

    /// Returns whether a phase of `trace` ran after this snapshot.
    fn is_new(&self, trace: &CycleTrace, phase: Phase) -> bool {
        match &self.phase {
            Some((number, _, _)) if *number > trace.number => false,
            // The members of a pod group share a cycle number, and each may be tried in several placements.
            Some((number, pod, done))
                if *number == trace.number && *done <= trace.phases.last() && *pod == trace.pod_key() =>
            {
                phase > *done
            }
            Some(_) | None => true,
        }
    }

    /// Returns whether traces may have been overwritten since this snapshot, because the members of a pod
    /// group are scheduled in one step.
    pub(crate) fn needs_phases(&self, scheduler: &Scheduler) -> bool {
        let last = self.phase.as_ref().map_or(0, |(number, ..)| *number);
        self.is_in_group
            || scheduler.is_in_group_cycle()
            || scheduler.newest_trace().is_some_and(|trace| trace.number > last + 1)
    }
}

/// A location at which conditions matched.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Match {
    /// The cycle and phase. `None` if the match is in the operation's results rather than in a phase.
    pub(crate) phase: Option<CyclePhase>,
    /// Whether no further phase of the operation follows.
    pub(crate) is_last: bool,
    /// The conditions that matched, each with its hit.
    pub(crate) hits: Vec<(Condition, Hit)>,
}

impl Match {
    /// Returns the hit for a condition, if it matched here.
    pub fn hit_of(&self, condition: &Condition) -> Option<&Hit> {
        self.hits.iter().find(|(matched, _)| matched == condition).map(|(_, hit)| hit)
    }
}

/// Returns every location since `before` at which any of the conditions matched, in order. `events` holds the
/// watch events received since then.
pub fn find_matches(
    conditions: &[&Condition],
    before: &SchedulerProgress,
    scheduler: &Scheduler,
    events: &[WatchEvent],
) -> Vec<Match> {
    let shared = SharedContext::new(scheduler);
    let trace = scheduler.newest_trace();

    let mut found = Vec::new();
    let phases: Vec<Phase> = trace.into_iter().flat_map(phases_done).collect();
    let mut last_phase = None;
    for (index, phase) in phases.iter().enumerate() {
        let Some(trace) = trace.filter(|trace| before.is_new(trace, *phase)) else { continue };

        let context = EvalContext::phase(trace, *phase, shared);
        let earlier =
            phases.iter().take(index).next_back().map(|phase| EvalContext::phase(trace, *phase, shared));
        let was_true =
            |condition: &Condition| earlier.as_ref().is_some_and(|context| condition.is_true(context));
        let hits: Vec<_> = conditions
            .iter()
            .filter_map(|condition| Some(((*condition).clone(), condition.hit(&context)?)))
            .filter(|(condition, _)| !was_true(condition))
            .collect();

        let is_last = index + 1 == phases.len();
        if !hits.is_empty() {
            found.push(Match { phase: Some((trace.number, trace.pod_key(), *phase)), is_last, hits });
            last_phase = is_last.then_some(found.len() - 1);
        }
    }

    let after = after_phases(conditions, before, scheduler, events);
    match last_phase.and_then(|at| found.get_mut(at)) {
        // The results of the last phase belong to the same location.
        Some(last) => {
            for (condition, hit) in after {
                if last.hit_of(&condition).is_none() {
                    last.hits.push((condition, hit));
                }
            }
        }
        None if !after.is_empty() => found.push(Match { phase: None, is_last: true, hits: after }),
        None => {}
    }

    found
}

/// Evaluates conditions against an operation's results: cycle outcomes, queue moves and cluster events.
fn after_phases(
    conditions: &[&Condition],
    before: &SchedulerProgress,
    scheduler: &Scheduler,
    events: &[WatchEvent],
) -> Vec<(Condition, Hit)> {
    let shared = SharedContext::new(scheduler);
    let trace = scheduler.newest_trace();
    let history = scheduler.history();

    let n_new = scheduler.n_outcomes().saturating_sub(before.n_outcomes);
    let skipped = history.len().saturating_sub(usize::try_from(n_new).unwrap_or(usize::MAX));

    let ends = history.iter().skip(skipped).map(|record| EvalContext::outcome(record, trace, shared));
    let moves = scheduler.moves_after(before.n_moves).map(|record| EvalContext::queue_move(record, shared));
    let changes = events.iter().map(|event| EvalContext::change(event, shared));
    let contexts: Vec<EvalContext<'_>> = changes.chain(moves).chain(ends).collect();

    let first_hit = |condition: &Condition| contexts.iter().find_map(|context| condition.hit(context));
    conditions
        .iter()
        .filter_map(|condition| first_hit(condition).map(|hit| ((*condition).clone(), hit)))
        .collect()
}

/// Returns the evaluation contexts of the latest cycle so far, for watches.
pub(super) fn current_contexts(scheduler: &Scheduler) -> Vec<EvalContext<'_>> {
    let shared = SharedContext::new(scheduler);
    let Some(trace) = scheduler.newest_trace() else { return Vec::new() };
    let ends = scheduler.history().back().filter(|record| record.number == trace.number);
    let ends = ends.map(|record| EvalContext::outcome(record, Some(trace), shared));
    phases_done(trace).map(|phase| EvalContext::phase(trace, phase, shared)).chain(ends).collect()
}
