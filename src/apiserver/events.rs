//! Publishes the pod events of the sandbox's built-in scheduler as Event objects.

use std::collections::BTreeMap;

use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Time};
use schedscope_sandbox::store::SandboxApi;
use schedscope_sandbox::store::requests::patch::{PatchKind, patched};
use schedscope_sandbox::store::resources::ResourceId;
use schedscope_sandbox::store::unstructured::key_of;
use schedscope_scheduler::event_recorder::{EventRecorder, EventWrite};
use schedscope_scheduler::view::ObjectEvent;

use crate::events_and_leases;
use crate::watch_cache::Changes;

/// Writes Events as kube-scheduler does, including event series.
#[derive(Debug)]
pub(super) struct EventWriter {
    recorder: EventRecorder,
    /// Event keys by the time of their first write.
    written: BTreeMap<Time, Vec<NamespacedName>>,
}

impl Default for EventWriter {
    fn default() -> Self {
        Self { recorder: EventRecorder::new("schedscope"), written: BTreeMap::new() }
    }
}

fn resource() -> Option<ResourceId> {
    ResourceId::of("events.k8s.io", "events")
}

impl EventWriter {
    /// Records an event and writes the resulting Event object, if any.
    pub(super) fn record(&mut self, event: &ObjectEvent, api: &SandboxApi, changes: &mut Changes<'_>) {
        let now = event.at;
        let pod = |key: &NamespacedName| api.objects().pods.get(key).map(AsRef::as_ref);
        let regarding: Option<&Pod> = pod(&event.regarding);
        let related = event.related.as_ref().and_then(pod);
        let profile = regarding.map(|pod| pod.spec.scheduler_name.clone()).unwrap_or_default();
        if let Some(write) = self.recorder.record(event, &profile, regarding, related, now) {
            self.write(write, now, changes);
        }
    }

    /// Writes the Event updates that are due at `now`.
    pub(super) fn refresh(&mut self, now: Time, changes: &mut Changes<'_>) {
        for write in self.recorder.refresh(now) {
            self.write(write, now, changes);
        }
    }

    fn write(&mut self, write: EventWrite, now: Time, changes: &mut Changes<'_>) {
        let Some(id) = resource() else { return };
        let key = key_of(&write.event);

        let mut event = match (changes.get(id, &key), &write.patch) {
            (Some(old), Some(patch)) => {
                patched(&old.to_value(), PatchKind::Strategic, patch).unwrap_or_default()
            }
            _ => {
                self.written.entry(now).or_default().push(key.clone());
                write.event
            }
        };

        if event["metadata"].get("uid").is_none() {
            event["metadata"]["uid"] = format!("event/{key}").into();
            event["metadata"]["creationTimestamp"] = now.truncate_to_second().to_rfc3339().into();
        }
        events_and_leases::put(changes, id, &event);
    }

    /// Removes the Events created after `now` and resets the recorder. Called when the sandbox is rewound.
    pub(super) fn remove_after(&mut self, now: Time, changes: &mut Changes<'_>) {
        let Some(id) = resource() else { return };
        self.recorder = EventRecorder::new("schedscope");
        let later: Vec<Time> = self.written.range(now..).map(|(at, _)| *at).filter(|at| *at > now).collect();
        for key in later.iter().filter_map(|at| self.written.remove(at)).flatten() {
            events_and_leases::remove(changes, id, &key);
        }
    }
}
