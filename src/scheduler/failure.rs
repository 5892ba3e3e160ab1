//! Handles a failed cycle: requeues the pod, updates its nomination, records an Event and sets the condition.
//!
//! Mirrors `handleSchedulingFailure` and `updatePod` of `pkg/scheduler/schedule_one.go`, in the same order.

use std::sync::Arc;

use crate::config::{Behavior, Gate};
use crate::framework::meter::Measurement;
use crate::framework::{Diagnosis, NominatingInfo, PodInfo, QueuedPodInfo};
use schedscope_api::objects::{Pod, PodCondition};
use schedscope_api::{Str, Uid};

use super::cycle::{Cycle, Failure};
use super::effect::{EffectId, EffectKind};
use super::pending_effect::PendingEffect;
use super::tasks::TaskMode;
use super::trace::{AfterFailure, CycleOutcome};
use super::view::ObjectEvent;
use super::{Scheduler, deferred_resize};

/// Maximum length of an Event's note in bytes (`validation.NoteLengthLimit`).
const NOTE_LENGTH_LIMIT: usize = 1024;

impl Scheduler {
    /// Finishes a failed cycle. Returns the ID of the status patch, or `None` if no patch is needed.
    pub(super) fn handle_scheduling_failure(
        &mut self,
        mut cycle: Cycle,
        failure: Failure,
        nominating_info: &NominatingInfo,
    ) -> Option<EffectId> {
        if cycle.is_resize() {
            deferred_resize::fail(self, cycle, failure);
            return None;
        }

        self.counts.failed += 1;
        let message = failure.message();
        let is_rejection = failure.is_rejection();
        let is_skip = matches!(&failure, Failure::Status(status) if status.is_skip());
        let queued = &cycle.queued;

        let current = self.shared.objects.pods.get(&queued.pod().key()).cloned();
        let mut pod_info = Arc::clone(&queued.pod_info);
        let mut is_dropped = false;
        match current {
            // The pod was recreated with the same name, and the new pod is queued separately.
            Some(current) if !current.is_assigned() && current.uid() != queued.uid() => {
                // DIVERGES: kube-scheduler v1.34 and older keep the old pod in flight forever, and queue the new pod a
                // second time if it is being scheduled.
                self.queue.done(queued.uid());
                if self.options.gates.has(Behavior::StaleFailureStateFix) {
                    self.finish_failed(cycle, message, is_rejection, nominating_info);
                    return None;
                }
                pod_info = self.shared.pod_info(current);
            }
            Some(current)
                if !current.is_assigned()
                    || current.uid() == queued.uid() && deferred_resize::is_waiting(self, &current) =>
            {
                if !Arc::ptr_eq(&current, &pod_info.pod) {
                    pod_info = self.shared.pod_info(current);
                }
                self.return_to_queue(&cycle, Arc::clone(&pod_info), failure);
            }
            // The pod was deleted, or bound by another component.
            Some(_) | None => is_dropped = true,
        }
        self.shared.nominator.add_nominated_pod(&self.shared.objects, Arc::clone(&pod_info), nominating_info);

        // If every Bind plugin skips the pod, there is no error to report.
        if is_skip {
            self.finish_failed(cycle, message, is_rejection, nominating_info);
            return None;
        }

        let uses_latest = self.options.gates.has(Behavior::StatusPatchFromLatestPod);
        let pod = if uses_latest { &pod_info.pod } else { cycle.queued.pod() };
        let note = truncate_message(&message);
        self.record_event(ObjectEvent::failed_scheduling(self.shared.now, pod.key(), note));
        let condition = PodCondition {
            type_: "PodScheduled".to_owned(),
            status: "False".to_owned(),
            reason: if is_rejection { "Unschedulable" } else { "SchedulerError" }.to_owned(),
            message: message.clone(),
            last_transition_time: None,
            observed_generation: self.observed_generation(pod, "PodScheduled"),
        };
        let patch = self.patch_pod(pod, Some(condition), nominating_info);
        if is_dropped {
            self.drop_in_flight_pod(cycle.queued.uid(), patch);
        }
        let is_repeated = self.last_messages.get(pod_info.uid()).is_some_and(|last| **last == *message);
        if !is_repeated && self.shared.objects.pods.contains_key(&pod.key()) {
            self.last_messages.insert(pod_info.uid().clone(), Str::from(message.as_str()));
        }
        if pod_info.uid() == cycle.queued.uid() {
            cycle.queued.pod_info = pod_info;
        }
        self.finish_failed(cycle, message, is_rejection, nominating_info);
        patch
    }

    /// Requeues the latest version of a cycle's pod, with the plugins that have rejected it.
    pub(super) fn return_to_queue(&mut self, cycle: &Cycle, pod_info: Arc<PodInfo>, failure: Failure) {
        let Diagnosis { unschedulable_plugins, pending_plugins, .. } = match failure {
            Failure::Fit(fit_error) => fit_error.diagnosis,
            Failure::NoNodes | Failure::Status(_) => Diagnosis::default(),
        };
        let queued =
            QueuedPodInfo { pod_info, unschedulable_plugins, pending_plugins, ..cycle.queued.clone() };

        if let Err(error) = self.queue.add_unschedulable_pod_if_not_present(&self.shared.queue_env(), queued)
        {
            self.record_internal_error(&error.to_string());
        }
    }

    /// Ends the attempt of a failed pod that is not requeued. kube-scheduler does so after the status patch, which
    /// affects no decision, so the delay is reproduced only where the order of tasks is controlled.
    fn drop_in_flight_pod(&mut self, uid: &Uid, patch: Option<EffectId>) {
        match patch {
            Some(id) if self.options.task_mode == TaskMode::OnCommand => {
                self.done_after_patch.insert(id, uid.clone());
            }
            _ => self.queue.done(uid),
        }
    }

    /// Returns the change to the nomination after a failure that PostFilter did not handle.
    pub(super) fn nomination_after_failure(&self) -> NominatingInfo {
        let gates = &self.options.gates;
        // In its alpha form, the feature leaves the field to the components that may have set it.
        let is_shared = gates.is_enabled(Gate::NominatedNodeNameForExpectation)
            && !gates.has(Behavior::StaleFailureStateFix);
        if is_shared { NominatingInfo::Noop } else { NominatingInfo::clear() }
    }

    /// Returns the `observedGeneration` for a condition of the pod, or 0 if the field is disabled and not in use
    /// (KEP-5067).
    pub(super) fn observed_generation(&self, pod: &Pod, type_: &str) -> i64 {
        let is_tracked = self.options.gates.is_enabled(Gate::PodObservedGenerationTracking)
            || pod.condition(type_).is_some_and(|condition| condition.observed_generation != 0);
        if is_tracked { pod.metadata.generation } else { 0 }
    }

    pub(super) fn finish_failed(
        &mut self,
        cycle: Cycle,
        message: String,
        is_rejection: bool,
        nominating_info: &NominatingInfo,
    ) {
        self.shared.metering().record_with(|meter| {
            // The metrics of attempts count only initial placements.
            if cycle.is_resize() {
                return;
            }

            let profile = &*cycle.profile_name;
            let pod = &cycle.queued.pod().key();
            let message = message.as_str();
            if cycle.host.is_none()
                && let Some(since) = cycle.stamp
            {
                meter.take(Measurement::Algorithm { since });
            }
            meter.take(Measurement::Failed { profile, pod, is_rejection, message, since: cycle.stamp });
        });

        let outcome = if is_rejection {
            let nominated_node = nominating_info.nominated_node().cloned();
            CycleOutcome::Unschedulable { message, nominated_node }
        } else {
            let is_queued = self.is_queued(cycle.queued.uid());
            CycleOutcome::Error {
                message,
                then: if is_queued { AfterFailure::Requeued } else { AfterFailure::Dropped },
            }
        };
        self.finish_attempt(cycle, outcome);
    }

    /// Patches the pod's condition and nomination if they differ from its status (`updatePod`). Returns
    /// `None` if neither differs.
    pub(super) fn patch_pod(
        &mut self,
        pod: &Arc<Pod>,
        condition: Option<PodCondition>,
        nominating_info: &NominatingInfo,
    ) -> Option<EffectId> {
        let condition = condition.filter(|new| is_new_condition(pod, new));
        let nominated_node_name = match nominating_info {
            NominatingInfo::Override(node) if *node != pod.status.nominated_node_name => Some(node.clone()),
            NominatingInfo::Override(_) | NominatingInfo::Noop => None,
        };
        if condition.is_none() && nominated_node_name.is_none() {
            return None;
        }

        let id = self.emit(EffectKind::PatchPodStatus {
            pod: pod.key(),
            uid: pod.uid().clone(),
            condition,
            nominated_node_name,
            base: Arc::clone(pod),
        });

        let context = Str::from(format!("updating the status of pod {}", pod.key()));
        self.pending_effects.insert(id, PendingEffect::Report { context });
        Some(id)
    }
}

/// Returns whether setting the condition would change the pod (`podutil.UpdatePodCondition`).
pub(super) fn is_new_condition(pod: &Pod, new: &PodCondition) -> bool {
    pod.condition(&new.type_).is_none_or(|old| !old.has_same_state(new))
}

pub(super) fn truncate_message(message: &str) -> String {
    const SUFFIX: &str = " ...";
    if message.len() <= NOTE_LENGTH_LIMIT {
        return message.to_owned();
    }
    let mut end = NOTE_LENGTH_LIMIT - SUFFIX.len();
    while !message.is_char_boundary(end) {
        end -= 1;
    }
    let prefix = message.get(..end).unwrap_or_default();
    format!("{prefix}{SUFFIX}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_notes_are_truncated_with_an_ellipsis() {
        assert_eq!(truncate_message("short"), "short");
        let long = truncate_message(&"x".repeat(2000));
        assert_eq!(long.len(), NOTE_LENGTH_LIMIT);
        assert!(long.ends_with("x ..."));
    }
}
