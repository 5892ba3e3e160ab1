//! Dry runs of a scheduling cycle, up to node selection or to the end of PostFilter.

use std::sync::Arc;

use crate::framework::{Framework, NominatingInfo, PodInfo, QueuedPodInfo, Status};
use schedscope_api::Str;
use schedscope_api::objects::Pod;

use super::Scheduler;
use super::cycle::{Cycle, Next, framework_of};

use super::trace::{AfterFailure, CycleOutcome, CycleTrace, Phase, PhaseResult, PoppedFrom, PriorBinding};

impl Scheduler {
    /// Dry-runs a scheduling cycle for the pod on the current cluster state, up to node selection.
    ///
    /// Evaluates every node, without batching, extenders or preemption, and leaves the scheduler unchanged.
    /// Returns `None` if no profile is responsible for the pod.
    ///
    /// Costs one clone of the scheduler, which shares all objects, and one cycle.
    pub fn evaluate(&self, pod: &Arc<Pod>) -> Option<CycleTrace> {
        self.clone().dry_run_in_place(pod, false)
    }

    /// Returns the node that [`Self::evaluate`] selects, without the cost of a trace.
    pub fn evaluated_node(&self, pod: &Arc<Pod>) -> Option<Str> {
        let framework = framework_of(&self.shared.profiles, pod)?;
        let mut scheduler = self.clone();
        scheduler.options.is_tracing = false;

        let (_, outcome) = scheduler.run_dry(framework, pod, false);
        self.shared.states.keep_caches_of(&scheduler.shared.states);
        let CycleOutcome::Tried { node } = outcome else { return None };
        Some(node)
    }

    /// Like `evaluate`, but also runs PostFilter if no node is feasible, to find the preemption victims.
    /// Evicts no pods.
    pub fn evaluate_with_post_filter(&self, pod: &Arc<Pod>) -> Option<CycleTrace> {
        self.clone().dry_run_in_place(pod, true)
    }

    /// Like `evaluate`, but with the plugins of `framework`, which may come from another configuration or release.
    /// The requests of pods and the plugins' shared states remain those of this scheduler.
    pub fn evaluate_with(&self, framework: &Framework, pod: &Arc<Pod>) -> Option<CycleTrace> {
        self.clone().dry_run_with(framework, pod, false)
    }

    /// Like `evaluate_with`, for a pod that a scheduler has bound. Scores are normalized among the nodes of its sample.
    pub fn evaluate_binding(
        &self,
        framework: &Framework,
        pod: &Arc<Pod>,
        binding: PriorBinding,
    ) -> Option<CycleTrace> {
        let mut scheduler = self.clone();
        scheduler.prior_binding = Some(binding);
        scheduler.dry_run_with(framework, pod, false)
    }

    /// Updates the snapshot as the start of a cycle does, so that dry runs and clones do not each repeat it.
    pub fn update_snapshot(&mut self) {
        self.cache.update_snapshot(&mut self.shared.snapshot);
    }

    /// Returns whether extenders are configured. Dry runs never call them.
    pub fn has_extenders(&self) -> bool {
        !self.shared.extenders.is_empty()
    }

    /// Returns the URLs of the extenders, without credentials.
    pub fn extender_urls(&self) -> Vec<String> {
        self.shared.extenders.iter().map(|extender| extender.name().to_owned()).collect()
    }

    /// Removes the extenders from a clone that an analysis runs.
    pub fn remove_extenders(&mut self) {
        self.shared.extenders = Arc::default();
    }

    /// Makes a clone that an analysis runs ignore `percentageOfNodesToScore`.
    pub const fn evaluate_all_nodes(&mut self) {
        self.evaluates_all_nodes = true;
    }

    /// Runs the dry run in place. `self` must be a clone: afterward it is usable only for further queries.
    pub(super) fn dry_run_in_place(&mut self, pod: &Arc<Pod>, has_post_filter: bool) -> Option<CycleTrace> {
        let profiles = Arc::clone(&self.shared.profiles);
        self.dry_run_with(framework_of(&profiles, pod)?, pod, has_post_filter)
    }

    fn dry_run_with(
        &mut self,
        framework: &Framework,
        pod: &Arc<Pod>,
        has_post_filter: bool,
    ) -> Option<CycleTrace> {
        self.options.is_tracing = true;
        let (mut cycle, outcome) = self.run_dry(framework, pod, has_post_filter);
        cycle.update_trace(|trace| {
            trace.outcome = outcome;
            trace.phases.finish();
        });
        cycle.trace.map(Arc::unwrap_or_clone)
    }

    fn run_dry(
        &mut self,
        framework: &Framework,
        pod: &Arc<Pod>,
        has_post_filter: bool,
    ) -> (Cycle, CycleOutcome) {
        self.options.is_batching = false;
        self.evaluate_all_nodes();
        self.remove_extenders();
        if has_post_filter {
            // Plugins look up the latest version of the pod, which may be hypothetical.
            self.shared.objects.pods.insert(pod.key(), Arc::clone(pod));
        }

        self.cache.update_snapshot(&mut self.shared.snapshot);
        let pod_info = PodInfo::with_options(Arc::clone(pod), self.shared.request_options);
        let queued = QueuedPodInfo::new(Arc::new(pod_info), self.shared.now);
        let mut cycle = self.new_cycle(queued, self.counts.cycles);
        // The dry run stands for the pod's next attempt.
        cycle.state.n_earlier_attempts = self.queue.get(pod.uid()).map_or(0, |(queued, _)| queued.attempts);
        self.add_trace(&mut cycle, PoppedFrom::ActiveQ);

        let outcome = loop {
            let is_in_dry_run = match cycle.next {
                Phase::PostFilter => has_post_filter,
                phase => phase <= Phase::Select,
            };
            if !is_in_dry_run {
                break match cycle.host.take() {
                    Some(node) => CycleOutcome::Tried { node },
                    None => unschedulable(self.fit_error(&mut cycle).message(), &NominatingInfo::Noop),
                };
            }

            match self.run_phase(&mut cycle, framework) {
                Next::Phase(_) => {}
                Next::Failed(failure, nominating) if failure.is_rejection() => {
                    break unschedulable(failure.message(), &nominating);
                }
                // With synchronous preemption, the cycle would end after the evictions. A dry run evicts no
                // pods.
                Next::Suspended(nominating) => {
                    cycle.set_result(Phase::PostFilter, || PhaseResult::Ended(Status::SUCCESS));
                    break unschedulable(self.fit_error(&mut cycle).message(), &nominating);
                }
                Next::Failed(failure, _) => {
                    break CycleOutcome::Error { message: failure.message(), then: AfterFailure::Requeued };
                }
                Next::Bind | Next::Tried(_) => cycle.next = Phase::Bind,
            }
        };
        (cycle, outcome)
    }
}

fn unschedulable(message: String, nominating: &NominatingInfo) -> CycleOutcome {
    let nominated_node = nominating.nominated_node().cloned();
    CycleOutcome::Unschedulable { message, nominated_node }
}
