//! Handlers for added, updated and deleted objects.
//!
//! Mirrors `pkg/scheduler/eventhandlers.go`. Terminal pods are ignored: kube-scheduler's watch filters them
//! out, so an update that makes a pod terminal is handled as a deletion.

use std::sync::Arc;

use crate::config::{Behavior, Gate};
use crate::framework::meter::{Measurement, Stamp};
use crate::framework::{
    ActionType, ClusterEvent, EventResource, QueueUpdate, node_scheduling_properties_change,
    pod_scheduling_properties_change,
};
use schedscope_api::objects::{Node, Pod};
use schedscope_api::{Kind, Object};

use super::pod_stages::PodStage;
use super::{Scheduler, deferred_resize};

impl Scheduler {
    /// Handles an added object.
    pub(super) fn object_added(&mut self, object: Object) {
        if let Object::Pod(pod) = &object
            && pod.is_terminal()
        {
            return;
        }
        self.shared.objects.insert(object.clone());
        match object {
            Object::Node(node) => self.add_node_to_cache(&node),
            Object::Pod(pod) => {
                self.log.pod_names.insert(&pod);
                self.add_pod(pod);
            }
            other => self.object_changed(None, Some(&other)),
        }
    }

    /// Handles an updated object.
    pub(super) fn object_updated(&mut self, old: Object, new: Object) {
        match (&old, &new) {
            (Object::Pod(old_pod), Object::Pod(new_pod)) => {
                match (old_pod.is_terminal(), new_pod.is_terminal()) {
                    (true, true) => return,
                    (false, true) => return self.object_deleted(old),
                    (true, false) => return self.object_added(new),
                    (false, false) if old_pod.uid() != new_pod.uid() => {
                        // A watch that missed the deletion in between reports a replacement as an update.
                        // DIVERGES: kube-scheduler before v1.35.11, v1.36.7 and v1.37.3 treats the two pods as one.
                        self.object_deleted(old);
                        return self.object_added(new);
                    }
                    (false, false) => {}
                }

                self.shared.objects.insert(new.clone());
                self.log.pod_names.insert(new_pod);
                self.update_pod(old_pod, Arc::clone(new_pod));
            }
            (Object::Node(old_node), Object::Node(new_node)) => {
                self.shared.objects.insert(new.clone());
                self.update_node_in_cache(old_node, new_node);
            }
            _ => {
                self.shared.objects.insert(new.clone());
                self.object_changed(Some(&old), Some(&new));
            }
        }
    }

    /// Handles a deleted object.
    pub(super) fn object_deleted(&mut self, object: Object) {
        if self.shared.objects.remove(object.kind(), &object.key()).is_none() && object.kind() == Kind::Pod {
            // The pod was already removed when it became terminal.
            return;
        }
        match object {
            Object::Node(node) => self.delete_node_from_cache(&node),
            Object::Pod(pod) => {
                self.log.pod_names.remove(&pod);
                self.shared.preemption.protected.remove(pod.uid());
                self.delete_pod(&pod);
            }
            other => self.object_changed(Some(&other), None),
        }
    }

    /// Handles the addition, update or deletion of an object that is neither a node nor a pod.
    fn object_changed(&mut self, old: Option<&Object>, new: Option<&Object>) {
        match self.shared.states.object_changed(&self.shared.objects, old, new) {
            QueueUpdate::AsReported => self.notify_queue_of_change(old, new),
            QueueUpdate::Instead(changes) => {
                for (old, new) in changes {
                    self.notify_queue_of_change(old.as_ref(), new.as_ref());
                }
            }
        }
    }

    /// Passes a change to an object other than a node or a pod to the queue, if a plugin registered the
    /// event. Most kinds produce no events: plugins look them up on demand.
    pub(super) fn notify_queue_of_change(&mut self, old: Option<&Object>, new: Option<&Object>) {
        let action = match (old, new) {
            (None, _) => ActionType::ADD,
            (Some(_), Some(_)) => ActionType::UPDATE,
            (Some(_), None) => ActionType::DELETE,
        };
        let resource = match old.or(new).map(Object::kind) {
            Some(Kind::PersistentVolume) => EventResource::PersistentVolume,
            Some(Kind::PersistentVolumeClaim) => EventResource::PersistentVolumeClaim,
            Some(Kind::StorageClass) => EventResource::StorageClass,
            Some(Kind::CSINode) => EventResource::CsiNode,
            Some(Kind::CSIDriver) => EventResource::CsiDriver,
            Some(Kind::CSIStorageCapacity) => EventResource::CsiStorageCapacity,
            Some(Kind::VolumeAttachment) => EventResource::VolumeAttachment,
            Some(Kind::DeviceClass) => EventResource::DeviceClass,
            Some(Kind::ResourceClaim) => EventResource::ResourceClaim,
            Some(Kind::ResourceSlice) => EventResource::ResourceSlice,
            Some(Kind::PodGroup) if self.options.gates.is_enabled(Gate::GenericWorkload) => {
                EventResource::PodGroup
            }
            _ => return,
        };

        let event = ClusterEvent::new(resource, action);
        if self.shared.profiles.values().any(|profile| profile.hints.is_registered_event(&event)) {
            self.dispatch_event_to_queue(event, old, new, None);
        }
    }

    /// Passes a watch event to the queue and records the handling latency.
    fn dispatch_event_to_queue(
        &mut self,
        event: ClusterEvent,
        old: Option<&Object>,
        new: Option<&Object>,
        pre_check: Option<&dyn Fn(&Pod) -> bool>,
    ) {
        let since = self.shared.metering().stamp();
        self.move_all(event, old, new, pre_check);
        self.record_event_latency(&event, since);
    }

    /// Records the latency of handling an event.
    fn record_event_latency(&self, event: &ClusterEvent, since: Option<Stamp>) {
        if let Some(since) = since {
            self.shared.metering().take(Measurement::EventHandled { event, since });
        }
    }

    /// Requeues the unschedulable pods that an event may help, and updates the nominator.
    pub(super) fn move_all(
        &mut self,
        event: ClusterEvent,
        old: Option<&Object>,
        new: Option<&Object>,
        pre_check: Option<&dyn Fn(&Pod) -> bool>,
    ) {
        let env = self.shared.queue_env();
        let changes = self.queue.move_all_to_active_or_backoff_queue(&env, event, old, new, pre_check);
        if !changes.is_empty() {
            self.shared.nominator.apply(&self.shared.objects, changes);
        }
    }

    fn add_node_to_cache(&mut self, node: &Arc<Node>) {
        self.cache.put_node(Arc::clone(node));
        let object = Object::Node(Arc::clone(node));
        self.dispatch_event_to_queue(ClusterEvent::NODE_ADD, None, Some(&object), None);
    }

    fn update_node_in_cache(&mut self, old: &Arc<Node>, new: &Arc<Node>) {
        self.cache.put_node(Arc::clone(new));
        let old_object = Object::Node(Arc::clone(old));
        let new_object = Object::Node(Arc::clone(new));
        for event in node_scheduling_properties_change(new, old) {
            self.dispatch_event_to_queue(event, Some(&old_object), Some(&new_object), None);
        }
    }

    fn delete_node_from_cache(&mut self, node: &Arc<Node>) {
        let object = Object::Node(Arc::clone(node));
        self.dispatch_event_to_queue(ClusterEvent::NODE_DELETE, Some(&object), None, None);
        let removed = self.cache.remove_node(node);
        self.record_cache_error(removed);
    }

    fn add_pod(&mut self, pod: Arc<Pod>) {
        if pod.is_assigned() {
            self.add_assigned_pod_to_cache(Arc::clone(&pod));
            deferred_resize::update_queue(self, None, Some(&pod));
        } else if self.is_responsible_for(&pod) {
            self.add_pod_to_scheduling_queue(pod);
        } else {
            self.log.foreign_pods.insert(pod.key(), pod);
        }
    }

    fn update_pod(&mut self, old: &Arc<Pod>, new: Arc<Pod>) {
        if old.is_assigned() {
            self.update_assigned_pod_in_cache(old, Arc::clone(&new));
            deferred_resize::update_queue(self, Some(old), Some(&new));
        } else if new.is_assigned() {
            self.handle_pod_assigned(old, new);
        } else if self.is_responsible_for(old) {
            self.update_pod_in_scheduling_queue(old, &new);
        } else {
            self.log.foreign_pods.insert(new.key(), new);
        }
    }

    /// Moves a pod that was bound from the queue to the cache.
    fn handle_pod_assigned(&mut self, old: &Arc<Pod>, new: Arc<Pod>) {
        let was_pending = self.is_queued(old.uid()) || self.queue.is_in_flight(old.uid());
        if !self.is_responsible_for(old) {
            self.add_assigned_pod_to_cache(new);
            self.log.foreign_pods.remove(&old.key());
        } else if self.options.gates.has(Behavior::SinglePodEventHandler) {
            self.add_assigned_pod_to_cache(new);
            self.remove_from_queue_and_nominator(old);
        } else {
            // Upstream's two handlers run concurrently. The queue's handler receives a deletion.
            self.handle_unscheduled_pod_removal(old);
            self.add_assigned_pod_to_cache(new);
        }

        // The event of its own assignment can still move the pod in the queue.
        if was_pending {
            self.collect_moves();
            self.record_stage(&old.key(), PodStage::Removed);
        }
    }

    /// Handles a pod that is no longer unscheduled, without distinguishing a binding from a deletion. The cache is
    /// not changed.
    fn handle_unscheduled_pod_removal(&mut self, pod: &Arc<Pod>) {
        self.remove_from_queue_and_nominator(pod);
        if self.shared.waiting_pods.reject(pod.uid(), "", "removed").is_some() {
            let object = Object::Pod(Arc::clone(pod));
            self.dispatch_event_to_queue(ClusterEvent::ASSIGNED_POD_DELETE, Some(&object), None, None);
        } else if !pod.status.nominated_node_name.is_empty() {
            self.requeue_after_nomination_removed(pod);
        }
    }

    /// Removes a deleted pod from the cache if it is still assumed and no cycle remains that could forget it. This
    /// happens if the watch missed a successful binding.
    pub(super) fn release_orphaned_assumption(&mut self, pod: &Pod) {
        let uid = pod.uid();
        let exists = self.shared.objects.pods.get(&pod.key()).is_some_and(|current| current.uid() == uid);
        let has_cycle = self.binding_cycles.get(uid).is_some() || self.queue.is_in_flight(uid);
        if !exists && !has_cycle && self.cache.is_assumed_pod(pod) {
            self.handle_assumed_pod_deletion(pod);
        }
    }

    fn delete_pod(&mut self, pod: &Arc<Pod>) {
        self.log.pods.forget(&pod.key());
        self.log.foreign_pods.remove(&pod.key());
        if pod.is_assigned() {
            self.delete_assigned_pod_from_cache(pod);
            deferred_resize::update_queue(self, Some(pod), None);
        } else if self.is_responsible_for(pod) {
            self.record_stage(&pod.key(), PodStage::Removed);
            self.delete_pod_from_scheduling_queue(pod);
        }
    }

    /// Returns whether a profile matches the pod's `schedulerName`.
    fn is_responsible_for(&self, pod: &Pod) -> bool {
        self.shared.profile(&pod.spec.scheduler_name).is_some()
    }

    fn add_pod_to_scheduling_queue(&mut self, pod: Arc<Pod>) {
        self.put_pod_group_member(&pod);
        let pod_info = self.shared.pod_info(Arc::clone(&pod));
        let since = self.shared.metering().stamp();
        let changes = self.queue.add(&self.shared.queue_env(), pod_info);
        self.shared.nominator.apply(&self.shared.objects, changes);
        let event = ClusterEvent::unscheduled_pod(self.gates(), ActionType::ADD);
        self.record_event_latency(&event, since);
        if self.options.gates.is_enabled(Gate::GangScheduling) {
            let object = Object::Pod(pod);
            self.dispatch_event_to_queue(event, None, Some(&object), None);
        }
    }

    fn update_pod_in_scheduling_queue(&mut self, old: &Arc<Pod>, new: &Arc<Pod>) {
        let old_version = &old.metadata.resource_version;
        let new_version = &new.metadata.resource_version;
        if old_version == new_version && !new_version.is_empty() {
            return;
        }

        self.put_pod_group_member(new);
        if self.cache.is_assumed_pod(new) {
            let is_deleted = new.is_terminating() && !old.is_terminating();
            if is_deleted && self.options.gates.has(Behavior::SinglePodEventHandler) {
                self.handle_assumed_pod_deletion(new);
            }
            return;
        }

        let queued = self.queue.get(new.uid()).map(|(queued, _)| &*queued.pod_info);
        let pod_info = self.shared.updated_pod_info(Arc::clone(new), queued);
        let since = self.shared.metering().stamp();
        let changes = self.queue.update(&self.shared.queue_env(), Some(old), pod_info);
        self.shared.nominator.apply(&self.shared.objects, changes);
        self.record_event_latency(&ClusterEvent::unscheduled_pod(self.gates(), ActionType::UPDATE), since);

        let nominated = &old.status.nominated_node_name;
        if !nominated.is_empty() && *nominated != new.status.nominated_node_name {
            self.requeue_after_nomination_removed(old);
        }
    }

    /// Requeues pods after a nomination ends. A nominated pod occupies its node for pods of lower or equal
    /// priority, so they receive an assigned pod deletion event.
    fn requeue_after_nomination_removed(&mut self, pod: &Arc<Pod>) {
        let priority = pod.priority();
        let object = Object::Pod(Arc::clone(pod));
        let is_lower_or_equal = move |other: &Pod| other.priority() <= priority;
        self.dispatch_event_to_queue(
            ClusterEvent::ASSIGNED_POD_DELETE,
            Some(&object),
            None,
            Some(&is_lower_or_equal),
        );
    }

    pub(super) fn remove_from_queue_and_nominator(&mut self, pod: &Arc<Pod>) {
        let since = self.shared.metering().stamp();
        let changes = self.queue.delete(pod);
        self.shared.nominator.apply(&self.shared.objects, changes);
        self.record_event_latency(&ClusterEvent::unscheduled_pod(self.gates(), ActionType::DELETE), since);
        self.last_messages.remove(pod.uid());
    }

    fn delete_pod_from_scheduling_queue(&mut self, pod: &Arc<Pod>) {
        if !self.options.gates.has(Behavior::SinglePodEventHandler) {
            self.handle_unscheduled_pod_removal(pod);
            return self.release_orphaned_assumption(pod);
        }
        self.remove_from_queue_and_nominator(pod);
        self.shared.pod_groups.remove(pod);
        if self.cache.is_assumed_pod(pod) {
            self.handle_assumed_pod_deletion(pod);
        } else if !pod.status.nominated_node_name.is_empty() {
            self.requeue_after_nomination_removed(pod);
        }
    }

    /// Releases the resources of a pod that is deleted between Assume and the end of its binding cycle.
    fn handle_assumed_pod_deletion(&mut self, pod: &Pod) {
        let Ok(assumed) = self.cache.get_pod(pod) else { return };
        let assumed = Arc::clone(assumed);
        let uid = assumed.uid().clone();
        // The binding cycle of a rejected pod forgets it.
        let is_rejected =
            self.shared.waiting_pods.reject(&uid, "", "removed").is_some_and(|is_first| {
                is_first || !self.options.gates.has(Behavior::PreemptionCancelsBinding)
            });
        if !is_rejected {
            let forgotten = self.cache.forget_pod(&assumed.pod);
            self.record_cache_error(forgotten);
            self.forget_pod_group_member(&assumed.pod);
        }
        let object = Object::Pod(Arc::clone(&assumed.pod));
        self.dispatch_event_to_queue(ClusterEvent::ASSIGNED_POD_DELETE, Some(&object), None, None);
    }

    /// Updates the pod group state for an added or updated pod.
    pub(super) fn put_pod_group_member(&mut self, pod: &Arc<Pod>) {
        if self.options.gates.is_enabled(Gate::GenericWorkload) {
            self.shared.pod_groups.put(pod);
        }
    }

    /// Updates the pod group state for a pod that is no longer assumed.
    pub(super) fn forget_pod_group_member(&mut self, assumed: &Pod) {
        if let Some(current) = self.shared.objects.pods.get(&assumed.key()) {
            self.shared.pod_groups.forget(current);
        }
    }

    fn add_assigned_pod_to_cache(&mut self, pod: Arc<Pod>) {
        self.put_pod_group_member(&pod);
        let added = self.cache.add_pod(self.shared.pod_info(Arc::clone(&pod)));
        self.record_cache_error(added);
        self.dispatch_event_to_queue(ClusterEvent::ASSIGNED_POD_ADD, None, Some(&Object::Pod(pod)), None);
    }

    fn update_assigned_pod_in_cache(&mut self, old: &Arc<Pod>, new: Arc<Pod>) {
        self.put_pod_group_member(&new);
        let cached = self.cache.get_pod(old).ok().map(Arc::as_ref);
        let pod_info = self.shared.updated_pod_info(Arc::clone(&new), cached);
        let updated = self.cache.update_pod(old, pod_info);
        self.record_cache_error(updated);
        let events = pod_scheduling_properties_change(&new, old, self.gates());
        let old_object = Object::Pod(Arc::clone(old));
        let new_object = Object::Pod(new);
        for event in events {
            self.dispatch_event_to_queue(event, Some(&old_object), Some(&new_object), None);
        }
    }

    fn delete_assigned_pod_from_cache(&mut self, pod: &Arc<Pod>) {
        self.shared.pod_groups.remove(pod);
        let removed = self.cache.remove_pod(pod);
        self.record_cache_error(removed);
        let object = Object::Pod(Arc::clone(pod));
        self.dispatch_event_to_queue(ClusterEvent::ASSIGNED_POD_DELETE, Some(&object), None, None);
    }
}
