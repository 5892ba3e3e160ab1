//! Reports the end of each attempt to the history and the timeline.
//!
//! Binding cycles overlap, so attempts do not end in the order in which they began. An attempt is identified by the
//! number of its cycle and the UID of its pod, because the members of a pod group share a number.

use crate::Scheduler;
use crate::cycle::{BindingStage, Cycle};
use crate::pod_stages::PodStage;
use crate::recent_attempts::RecentAttempts;
use crate::trace::CycleOutcome;
use crate::view::CycleSummary;

impl Scheduler {
    /// Forgets the attempts that have ended, because a cycle begins.
    pub(crate) fn begin_attempts(&mut self) {
        let oldest = self.binding_cycles.iter().next().map(|binding| binding.cycle.number);
        self.log.attempts.begin(oldest.unwrap_or(self.counts.cycles + 1));
    }

    /// Returns the lowest number of a cycle of which a view can have a trace.
    pub const fn oldest_recent_cycle(&self) -> u64 {
        self.log.attempts.oldest_cycle()
    }

    /// Ends an attempt, whose trace has the result of its last phase.
    pub(crate) fn finish_attempt(&mut self, mut cycle: Cycle, outcome: CycleOutcome) {
        self.n_outcomes += 1;
        if !self.options.is_tracing && !self.log.is_lean && cycle.trace.is_none() {
            return;
        }

        if !matches!(outcome, CycleOutcome::Bound { .. }) {
            self.record_stage_after(&cycle);
        }
        cycle.update_trace(|trace| {
            trace.phases.finish();
            trace.outcome = outcome.clone();
        });
        self.log.add_history(summary(&cycle, outcome, self));

        if let Some(trace) = cycle.trace {
            self.log.pods.end_attempt(&trace);
            self.log.attempts.add(trace);
        }
    }

    /// Records where a pod is after an attempt that did not bind it. The queue reports the pods that it receives.
    fn record_stage_after(&mut self, cycle: &Cycle) {
        let uid = cycle.queued.uid();
        // The attempt of a pod that is still assumed from an earlier one is skipped, or fails at Assume.
        let stage = match self.binding_cycles.get(uid) {
            _ if self.is_queued(uid) => return,
            Some(earlier)
                if earlier.stage <= BindingStage::WaitOnPermit && self.waiting_pods().get(uid).is_some() =>
            {
                PodStage::Permit
            }
            Some(_) => PodStage::Binding,
            None => PodStage::Removed,
        };
        self.record_attempt_stage(cycle, stage);
    }

    /// Records the stage of a cycle's pod, unless a new pod has its name.
    pub(crate) fn record_attempt_stage(&mut self, cycle: &Cycle, stage: PodStage) {
        if !self.options.is_tracing && !self.log.is_lean {
            return;
        }

        let key = cycle.queued.pod().key();
        if self.objects().pods.get(&key).is_none_or(|pod| pod.uid() == cycle.queued.uid()) {
            self.record_stage(&key, stage);
        }
    }

    /// Reports the attempts that `old` has left open, which this scheduler replaces.
    pub(crate) fn abandon_attempts_of(&mut self, old: &Self) {
        // The traces name the old plugins.
        self.log.attempts = RecentAttempts::default();
        if !self.options.is_tracing && !self.log.is_lean {
            return;
        }

        let members = old.group.iter().flat_map(|group| {
            group
                .members
                .iter()
                .skip(group.n_submitted)
                .map(|info| Cycle::new(info.clone(), group.number, Default::default()))
        });
        let suspended = old.suspended.iter().map(|suspended| &suspended.cycle);
        let scheduling = old.cycle.iter().chain(suspended).filter(|_| old.group.is_none());
        let binding = old.binding_cycles.iter().map(|binding| (&binding.cycle, binding.stage));

        let binding = binding.map(|(cycle, stage)| match stage {
            BindingStage::PostBind => {
                (cycle.clone(), CycleOutcome::Bound { node: cycle.host.clone().unwrap_or_default() })
            }
            _ => (cycle.clone(), CycleOutcome::Abandoned),
        });
        let others = scheduling.cloned().chain(members).map(|cycle| (cycle, CycleOutcome::Abandoned));
        for (cycle, outcome) in binding.chain(others) {
            self.log.add_history(summary(&cycle, outcome, old));

            // A pending pod is queued again.
            if old.objects().pods.get(&cycle.queued.pod().key()).is_none_or(|pod| pod.is_assigned()) {
                self.record_stage(&cycle.queued.pod().key(), PodStage::Removed);
            }
        }
    }
}

fn summary(cycle: &Cycle, outcome: CycleOutcome, scheduler: &Scheduler) -> CycleSummary {
    CycleSummary {
        number: cycle.number,
        started: cycle.started.unwrap_or(scheduler.now()),
        pod: cycle.queued.pod().key(),
        uid: cycle.queued.uid().clone(),
        host: cycle.host.clone(),
        outcome,
    }
}
