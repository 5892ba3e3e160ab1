//! Adds the pods that already have a node when a scheduler starts. They are most of the objects of a cluster.

use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{Object, PodTable, Time};

use crate::framework::PodResources;
use crate::input::Input;
use crate::internals_builder::EVENTS_MAX;
use crate::{Scheduler, deferred_resize};

impl Scheduler {
    /// Has the effect of an [`Input::Added`] for each assigned pod of `table`, in order.
    ///
    /// If the scheduler has no pods yet and none is queued for a resize, no event can affect its queue. It then shares
    /// the table's memory and updates each node once.
    pub fn add_assigned_pods(&mut self, now: Time, table: &PodTable) {
        let (mut pods, others): (Vec<_>, Vec<_>) =
            table.values().partition(|pod| pod.is_assigned() && !pod.is_terminal());

        let has_resizes = || pods.iter().any(|pod| deferred_resize::is_waiting(self, pod));
        // Metrics count each event.
        if self.shared.objects.pods.is_empty() && !has_resizes() && !self.shared.metering().is_enabled() {
            // The last events are displayed, so they are handled one by one.
            let last = pods.split_off(pods.len().saturating_sub(EVENTS_MAX));
            self.shared.objects.pods = table.clone();
            for pod in others.iter().chain(&last) {
                self.shared.objects.pods.remove(&pod.key());
            }
            self.add_stored_pods(&pods);
            pods = last;
        }

        for pod in pods {
            self.handle(now, Input::Added(Object::Pod(Arc::clone(pod))));
        }
    }

    fn add_stored_pods(&mut self, pods: &[&Arc<Pod>]) {
        let resources =
            PodResources::of_each(pods.iter().map(|pod| pod.as_ref()), self.shared.request_options);
        let mut infos = Vec::with_capacity(pods.len());
        for (&pod, resources) in pods.iter().zip(resources) {
            self.log.pod_names.insert(pod);
            self.put_pod_group_member(pod);
            infos.push(self.shared.pod_info_with(Arc::clone(pod), resources));
        }
        self.log.n_watch_events += pods.len() as u64;
        for error in self.cache.add_pods(infos) {
            self.record_internal_error(&error.to_string());
        }
    }
}
