//! The preemption executor: evicts the victims of the candidate that DefaultPreemption selected.
//!
//! Mirrors `pkg/scheduler/framework/preemption/executor.go` (KEP-4832). Eviction normally runs concurrently
//! with scheduling cycles. The last victim is evicted only after all others, so that the preemptor's gate can
//! distinguish a running preemption from a finished one. Without `SchedulerAsyncPreemption`, the cycle waits
//! for the evictions.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use crate::config::Behavior;
use crate::framework::meter::Measurement;
use crate::framework::preemption::{Candidate, PendingVictim};
use schedscope_api::objects::{Pod, PodCondition};
use schedscope_api::{Str, Uid};

use super::Scheduler;
use super::cycle::BindingStage;
use super::effect::{ApiFailure, ApiFailureReason, EffectId, EffectKind};
use super::failure::is_new_condition;
use super::pending_effect::PendingEffect;
use super::preemption_run::{PreemptionRun, Victim};
use super::preemptor::Preemptor;
use super::tasks::TaskMode;
use super::view::ObjectEvent;

impl Scheduler {
    /// Registers the preemption for a candidate. If `is_async` is set, the API calls start after the cycle
    /// and the preemptor is gated until they finish. Otherwise the cycle waits for them.
    pub(super) fn prepare_candidate(
        &mut self,
        preemptor: Preemptor,
        candidate: Candidate,
        plugin: Str,
        is_async: bool,
    ) {
        let victims = candidate.victims.pods.iter().map(|victim| &victim.pod);
        let skips_terminating = self.options.gates.has(Behavior::SkipTerminatingVictims);
        let mut queued_victims: VecDeque<Arc<Pod>> =
            victims.filter(|victim| !(skips_terminating && victim.is_terminating())).cloned().collect();

        let last = if is_async { queued_victims.pop_back() } else { None };
        if is_async {
            if last.is_none() {
                return;
            }
            self.shared.preemption.preempting.insert(preemptor.uid.clone());
        }

        // Look up lower-priority nominations before the cycle ends, as kube-scheduler's goroutine does, so
        // that the cycle's own nomination is not included.
        let to_clear =
            if is_async { self.lower_nominations(&preemptor, &candidate.node_name) } else { VecDeque::new() };

        self.n_preemption_runs += 1;
        self.log.last_preemptor = preemptor.pods.first().map(|pod| pod.key());
        self.shared.metering().record_with(|meter| {
            let preemptor = preemptor.pods.first().map(|pod| pod.key().to_string()).unwrap_or_default();
            let node = &*candidate.node_name;
            let n = candidate.victims.pods.len();
            meter.take(Measurement::PreemptionVictims { preemptor: &preemptor, node, n });
        });

        self.preemption_runs.push(PreemptionRun {
            number: self.n_preemption_runs,
            preemptor,
            node: candidate.node_name,
            plugin,
            is_async,
            queued_victims,
            last,
            evicting: BTreeMap::new(),
            clearing: Vec::new(),
            to_clear,
            has_started_clearing: false,
            failure: None,
            should_activate_preemptor: false,
            is_started: false,
            ready_since: None,
            stamp: self.shared.metering().stamp(),
        });
    }

    /// Starts the registered preemptions.
    pub(super) fn start_preemptions(&mut self) {
        while let Some(index) = self.preemption_runs.iter().position(|run| !run.is_started) {
            let mut run = self.preemption_runs.remove(index);
            run.is_started = true;
            if run.is_async {
                run.has_started_clearing = true;
                self.clear_next_nomination(&mut run);
            }
            self.advance_preemption(run, index);
        }
    }

    /// Returns the lower-priority pods that are nominated to the node. They may no longer fit and need
    /// another node.
    fn lower_nominations(&self, preemptor: &Preemptor, node: &str) -> VecDeque<Arc<Pod>> {
        use crate::framework::PodNominator as _;
        let nominated = self.shared.nominator.nominated_pods_for_node(node).iter();
        nominated
            .filter(|other| other.pod.priority() < preemptor.priority)
            .filter(|other| !other.pod.status.nominated_node_name.is_empty())
            .map(|other| Arc::clone(&other.pod))
            .collect()
    }

    /// Removes a preemption for modification and returns it with its index.
    fn take_preemption(&mut self, number: u64) -> Option<(usize, PreemptionRun)> {
        let index = self.preemption_runs.iter().position(|run| run.number == number)?;
        Some((index, self.preemption_runs.remove(index)))
    }

    fn clear_next_nomination(&mut self, run: &mut PreemptionRun) {
        let Some(pod) = run.to_clear.pop_front() else { return };
        let id = self.emit(EffectKind::PatchPodStatus {
            pod: pod.key(),
            uid: pod.uid().clone(),
            condition: None,
            nominated_node_name: Some(Str::from("")),
            base: pod,
        });
        run.clearing.push(id);
        self.pending_effects.insert(id, PendingEffect::ClearNomination { run: run.number });
    }

    /// Handles the result of clearing a nomination.
    pub(super) fn nomination_cleared(&mut self, id: EffectId, number: u64, result: Result<(), ApiFailure>) {
        let Some((index, mut run)) = self.take_preemption(number) else { return };
        run.clearing.retain(|pending| *pending != id);
        if let Err(failure) = result {
            self.record_internal_error(&format!("clearing a nomination: {failure}"));
            run.should_activate_preemptor = true;
        }
        self.clear_next_nomination(&mut run);
        self.advance_preemption(run, index);
    }

    /// Advances a preemption as far as possible and finishes it if no work remains.
    fn advance_preemption(&mut self, mut run: PreemptionRun, index: usize) {
        let parallelism = self.options.parallelism;
        if run.is_started
            && run.clearing.is_empty()
            && run.queued_victims.is_empty()
            && run.evicting.is_empty()
        {
            self.publish_last_victim(&run);
        }

        let is_automatic = self.options.task_mode == TaskMode::AtOnce || !run.is_async;
        while is_automatic && run.can_evict_next(parallelism) {
            self.preempt_next(&mut run);
        }
        if !run.can_evict_next(parallelism) {
            run.ready_since = None;
        } else if run.ready_since.is_none() {
            run.ready_since = Some(self.wait_clock_now());
        }

        let has_victims = !run.queued_victims.is_empty() || run.last.is_some();
        let is_finished =
            run.is_started && run.evicting.is_empty() && run.clearing.is_empty() && !has_victims;
        if !is_finished {
            self.preemption_runs.insert(index.min(self.preemption_runs.len()), run);
            return;
        }
        if !run.is_async {
            return self.finish_sync_preemption(run, index);
        }

        let is_success = run.failure.is_none();
        self.shared.metering().take(Measurement::PreemptionEnded { is_success, since: run.stamp });
        let uid = &run.preemptor.uid;
        if self.gates_until_evicted() {
            self.shared.preemption.preempting.remove(uid);
            self.shared.preemption.last_victims_pending_preemption.remove(uid);
        }

        if run.should_activate_preemptor || run.failure.is_some() {
            // Without the evictions, no event may arrive that requeues the preemptor.
            self.queue.activate(&self.shared.queue_env(), &run.preemptor.pods);
        }
    }

    /// Finishes a synchronous preemption, which clears nominations after the victims are evicted.
    fn finish_sync_preemption(&mut self, mut run: PreemptionRun, index: usize) {
        if let Some(failure) = run.failure {
            return self.resume_after_preemption(Err(failure));
        }
        if !run.has_started_clearing {
            run.has_started_clearing = true;
            run.to_clear = self.lower_nominations(&run.preemptor, &run.node);
            self.clear_next_nomination(&mut run);
            if !run.clearing.is_empty() {
                self.preemption_runs.insert(index.min(self.preemption_runs.len()), run);
                return;
            }
        }
        self.resume_after_preemption(Ok(()));
    }

    /// Returns whether a preemptor stays gated while its last victim is being evicted.
    const fn gates_until_evicted(&self) -> bool {
        self.options.gates.has(Behavior::PreemptorGatedUntilEvicted)
    }

    /// Once all other victims are evicted, publishes the last one for the preemptor's gate, or lifts the gate.
    fn publish_last_victim(&mut self, run: &PreemptionRun) {
        let Some(last) = &run.last else { return };
        if !self.gates_until_evicted() {
            self.shared.preemption.preempting.remove(&run.preemptor.uid);
            return;
        }
        self.shared.preemption.last_victims_pending_preemption.insert(
            run.preemptor.uid.clone(),
            PendingVictim {
                namespace: last.metadata.namespace.clone(),
                name: last.metadata.name.clone(),
                uid: last.uid().clone(),
            },
        );
    }

    fn preempt_next(&mut self, run: &mut PreemptionRun) {
        // A victim can be protected after it was selected. Without it, evicting the others would not make room.
        let mut remaining = run.queued_victims.iter().chain(&run.last);
        if let Some(victim) = remaining.find(|victim| self.shared.preemption.is_protected(victim.uid())) {
            let message = format!("the operator has protected {}", victim.key());
            run.failure.get_or_insert(ApiFailure { reason: ApiFailureReason::Other, message });
            run.queued_victims.clear();
            run.last = None;
            return;
        }

        let victim = run.queued_victims.pop_front();
        let is_last = victim.is_none();
        let Some(victim) = victim.or_else(|| if run.evicting.is_empty() { run.last.take() } else { None })
        else {
            return;
        };
        self.preempt_pod(run, victim);
        // A victim that needs no API call may release its node before the preemptor is ungated.
        let is_in_memory = run.evicting.is_empty();
        run.should_activate_preemptor |=
            is_last && is_in_memory && self.gates().has(Behavior::InMemoryPreemptionActivation);
        if run.queued_victims.is_empty() && run.evicting.is_empty() {
            self.publish_last_victim(run);
        }
    }

    /// Starts evicting the preemptor's next victim.
    pub(super) fn evict_next_victim(&mut self, preemptor: &Uid) {
        let parallelism = self.options.parallelism;
        let runs = self.preemption_runs.iter().enumerate();
        let ready =
            runs.filter(|(_, run)| run.preemptor.uid == *preemptor && run.can_evict_next(parallelism));
        let Some((index, _)) = ready.min_by_key(|(_, run)| (run.ready_since, run.number)) else {
            return;
        };
        let mut run = self.preemption_runs.remove(index);
        run.ready_since = None;
        self.preempt_next(&mut run);
        self.advance_preemption(run, index);
    }

    /// Stops the binding cycle of a victim that is not bound yet. Returns the end of the Event's note, or `None` if
    /// the victim must be deleted.
    fn preempt_in_memory(&mut self, victim: &Pod, plugin: &str) -> Option<&'static str> {
        let waiting_pods = &mut self.shared.waiting_pods;
        if !self.options.gates.has(Behavior::PreemptionCancelsBinding) {
            return waiting_pods.reject(victim.uid(), plugin, "preempted").map(|_| "");
        }
        waiting_pods
            .preempt(victim.uid(), plugin, "preempted")
            .unwrap_or_else(|| self.cancel_in_pre_bind(victim, plugin))
            .then_some(" (in kube-scheduler memory).")
    }

    /// Evicts one victim: in memory if possible, otherwise by marking it with `DisruptionTarget` and deleting it.
    fn preempt_pod(&mut self, run: &mut PreemptionRun, victim: Arc<Pod>) {
        if let Some(suffix) = self.preempt_in_memory(&victim, &run.plugin) {
            self.record_preempted(run, &victim, suffix);
            return;
        }

        let condition = PodCondition {
            type_: "DisruptionTarget".to_owned(),
            status: "True".to_owned(),
            reason: "PreemptionByScheduler".to_owned(),
            message: format!(
                "{}: preempting to accommodate a higher priority {}",
                run.preemptor.scheduler_name, run.preemptor.kind
            ),
            last_transition_time: None,
            observed_generation: self.observed_generation(&victim, "DisruptionTarget"),
        };

        let is_marked = !is_new_condition(&victim, &condition);
        let kind = if is_marked {
            delete_effect(&victim)
        } else {
            EffectKind::PatchPodStatus {
                pod: victim.key(),
                uid: victim.uid().clone(),
                condition: Some(condition),
                nominated_node_name: None,
                base: Arc::clone(&victim),
            }
        };

        self.emit_for_victim(run, kind, victim.uid());
        run.evicting.insert(victim.uid().clone(), Victim { pod: victim, is_deleting: is_marked });
    }

    fn emit_for_victim(&mut self, run: &PreemptionRun, kind: EffectKind, victim: &Uid) {
        let id = self.emit(kind);
        self.pending_effects
            .insert(id, PendingEffect::Preemption { run: run.number, victim: victim.clone() });
    }

    /// Cancels the victim's binding cycle if it is in PreBind. Returns `false` otherwise.
    fn cancel_in_pre_bind(&mut self, victim: &Pod, plugin: &str) -> bool {
        let binding = self.binding_cycles.get_mut(victim.uid());
        match binding.filter(|binding| binding.stage == BindingStage::PreBind && binding.has_pre_bind_work) {
            Some(binding) => {
                binding.cancelled.get_or_insert_with(|| format!("preempted by {plugin}"));
                self.binding_cycles.wake(victim.uid());
                true
            }
            None => false,
        }
    }

    /// Handles the result of marking or deleting a victim.
    pub(super) fn handle_eviction_result(
        &mut self,
        number: u64,
        victim: &Uid,
        result: Result<(), ApiFailure>,
    ) {
        let Some((index, mut run)) = self.take_preemption(number) else { return };
        if let Some(mut entry) = run.evicting.remove(victim) {
            match result {
                Ok(()) if entry.is_deleting => {
                    self.counts.preempted += 1;
                    self.record_preempted(&run, &entry.pod, "");
                }
                Ok(()) => {
                    entry.is_deleting = true;
                    self.emit_for_victim(&run, delete_effect(&entry.pod), victim);
                    run.evicting.insert(victim.clone(), entry);
                }
                // The victim is already deleted, which counts as success.
                Err(failure)
                    if failure.reason == ApiFailureReason::NotFound
                        && (entry.is_deleting || self.gates_until_evicted()) =>
                {
                    let is_last = run.last.is_none();
                    run.should_activate_preemptor |=
                        is_last && self.gates().has(Behavior::MissingVictimActivation);
                }
                Err(failure) => {
                    self.record_internal_error(&format!("preempting pod {}: {failure}", entry.pod.key()));
                    if run.is_async {
                        self.log.attempts.add_eviction_error(&run.preemptor.uid, victim, &failure);
                    }
                    run.fail(failure, self.options.parallelism);
                    if self.options.gates.has(Behavior::PreemptionCancelsBinding) {
                        run.last = None;
                    }
                }
            }
        }

        self.advance_preemption(run, index);
    }

    fn record_preempted(&mut self, run: &PreemptionRun, victim: &Pod, suffix: &str) {
        let Preemptor { kind, uid, .. } = &run.preemptor;
        let note = format!("Preempted by {kind} {uid} on node {}{suffix}", run.node);
        let event = ObjectEvent::normal(self.shared.now, "Preempted", "Preempting", victim.key(), note);
        self.record_event(ObjectEvent { related: run.preemptor.pod_key(), ..event });
    }
}

fn delete_effect(victim: &Pod) -> EffectKind {
    EffectKind::DeletePod { pod: victim.key(), uid: victim.uid().clone() }
}
