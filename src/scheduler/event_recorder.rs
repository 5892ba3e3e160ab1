//! Converts the scheduler's Events to API objects like `client-go/tools/events`, for a driver to write.
//!
//! An Event that repeats within six minutes becomes a series on the first Event. The second occurrence is
//! written immediately; later ones are counted and written when the series is refreshed or ends.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use schedscope_api::objects::Pod;
use schedscope_api::{Duration, NamespacedName, Str, Time};

use crate::view::ObjectEvent;

/// Time without an occurrence after which a series ends (`finishTime`).
const FINISH_TIME: Duration = Duration::from_secs(6 * 60);
/// Interval at which active series are rewritten (`refreshTime`).
const REFRESH_TIME: Duration = Duration::from_secs(30 * 60);
/// The longest name of an object.
const MAX_NAME_LENGTH: usize = 253;
/// Maximum number of tracked Events. A repetition of one that is not tracked becomes a new Event.
const MAX_RECORDED: usize = 16_384;

/// The fields that identify repetitions of an Event.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct EventKey {
    type_: &'static str,
    reason: &'static str,
    action: &'static str,
    controller: Str,
    regarding: NamespacedName,
    uid: Str,
    version: Str,
    related: Option<NamespacedName>,
}

#[derive(Clone, Debug)]
struct RecordedEvent {
    /// The Event as it was created. As JSON text, it takes a fraction of the memory of a `Value`.
    body: Box<str>,
    last: Time,
    count: u64,
}

impl RecordedEvent {
    /// Returns the write that updates the Event's series.
    fn series(&self) -> EventWrite {
        let series = json!({"count": self.count, "lastObservedTime": self.last.to_rfc3339_micros()});
        let mut event: Value = serde_json::from_str(&self.body).unwrap_or_default();
        event["series"] = series.clone();
        EventWrite { event, patch: Some(json!({"series": series})) }
    }
}

/// The creation or update of an Event object.
#[derive(Clone, Debug, PartialEq)]
pub struct EventWrite {
    /// The object to create, unless there is a patch and the Event still exists.
    pub event: Value,
    /// The strategic merge patch for an Event that was written before.
    pub patch: Option<Value>,
}

/// Tracks recent Events to aggregate repetitions into series.
#[derive(Clone, Debug)]
pub struct EventRecorder {
    /// The host name, which identifies the reporting instance.
    host: String,
    recorded: BTreeMap<EventKey, RecordedEvent>,
    refreshed: Time,
}

impl EventRecorder {
    /// Creates a recorder for an instance on `host`.
    pub fn new(host: &str) -> Self {
        Self { host: host.to_owned(), recorded: BTreeMap::new(), refreshed: Time::ZERO }
    }

    /// Records an Event about `regarding` and returns the write to send, or `None` if it is only counted. The
    /// profile's name is the reporting controller.
    pub fn record(
        &mut self,
        event: &ObjectEvent,
        profile: &Str,
        regarding: Option<&Pod>,
        related: Option<&Pod>,
        now: Time,
    ) -> Option<EventWrite> {
        let metadata = regarding.map(|pod| &pod.metadata);
        let key = EventKey {
            type_: event.type_,
            reason: event.reason,
            action: event.action,
            controller: profile.clone(),
            regarding: event.regarding.clone(),
            uid: metadata.map_or_else(|| "".into(), |metadata| metadata.uid.clone()),
            version: metadata.map_or_else(|| "".into(), |metadata| Str::from(&*metadata.resource_version)),
            related: related.map(Pod::key),
        };

        if let Some(recorded) = self.recorded.get_mut(&key) {
            recorded.count += 1;
            recorded.last = now;
            return (recorded.count == 2).then(|| recorded.series());
        }

        let namespace = &event.regarding.namespace;
        let namespace: Str = if namespace.is_empty() { "default".into() } else { namespace.clone() };
        let mut name = format!("{}.{:x}", event.regarding.name, now.as_nanos());
        // The API server would reject the Event of a pod with a very long name.
        if name.len() > MAX_NAME_LENGTH {
            name = format!("{}.{:x}", metadata.map_or("pod", |metadata| &metadata.uid), now.as_nanos());
        }
        let mut body = json!({
            "apiVersion": "events.k8s.io/v1",
            "kind": "Event",
            "metadata": {"name": name, "namespace": &*namespace},
            "eventTime": now.to_rfc3339_micros(),
            "reportingController": &**profile,
            "reportingInstance": format!("{profile}-{}", self.host),
            "action": event.action,
            "reason": event.reason,
            "regarding": reference(&event.regarding, regarding),
            "note": event.note,
            "type": event.type_,
        });

        // kube-scheduler v1.36 sets no related object for an eviction: the value that it passes to its
        // recorder is not an API object (`Obj` in `preemption/executor.go`), so the recorder omits it.
        if let Some(related) = related
            && event.reason != "Preempted"
        {
            body["related"] = reference(&related.key(), Some(related));
        }

        // A pod is bound only once.
        if event.reason != "Scheduled" && self.recorded.len() < MAX_RECORDED {
            self.recorded.insert(key, RecordedEvent { body: body.to_string().into(), last: now, count: 1 });
        }
        Some(EventWrite { event: body, patch: None })
    }

    /// Returns the writes for series that have ended or are due for a refresh, and drops expired entries.
    pub fn refresh(&mut self, now: Time) -> Vec<EventWrite> {
        let is_due = now - self.refreshed >= REFRESH_TIME;
        if is_due {
            self.refreshed = now;
        }
        let mut writes = Vec::new();
        self.recorded.retain(|_, recorded| {
            let has_ended = now - recorded.last > FINISH_TIME;
            let is_series = recorded.count > 1;
            if is_series && (has_ended || is_due) {
                writes.push(recorded.series());
            }
            !has_ended
        });
        writes
    }
}

/// Builds an object reference to a pod (`reference.GetReference`).
fn reference(key: &NamespacedName, pod: Option<&Pod>) -> Value {
    let mut reference = json!({
        "apiVersion": "v1",
        "kind": "Pod",
        "namespace": &*key.namespace,
        "name": &*key.name,
    });
    if let Some(pod) = pod {
        reference["uid"] = Value::from(&**pod.uid());
        if !pod.metadata.resource_version.is_empty() {
            reference["resourceVersion"] = Value::from(&*pod.metadata.resource_version);
        }
    }
    reference
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(note: &str) -> ObjectEvent {
        ObjectEvent {
            at: Time::ZERO,
            type_: "Warning",
            reason: "FailedScheduling",
            action: "Scheduling",
            regarding: NamespacedName::new("ns", "p"),
            related: None,
            note: note.to_owned(),
        }
    }

    #[test]
    fn events_beyond_the_limit_are_written_but_not_tracked() {
        let mut recorder = EventRecorder::new("host");
        for i in 0..MAX_RECORDED + 10 {
            let event = ObjectEvent { regarding: NamespacedName::new("ns", format!("p{i}")), ..event("") };
            assert!(recorder.record(&event, &Str::from("s"), None, None, Time::ZERO).is_some());
        }
        assert_eq!(recorder.recorded.len(), MAX_RECORDED);
    }

    #[test]
    fn event_repeated_within_six_minutes_becomes_a_series() {
        let mut recorder = EventRecorder::new("host");
        let profile = Str::from("default-scheduler");
        let at = |secs: u64| Time::from_secs(1_000_000 + secs);
        let record = |recorder: &mut EventRecorder, secs| {
            recorder.record(&event("0/1 nodes are available"), &profile, None, None, at(secs))
        };
        let first = record(&mut recorder, 0).unwrap();
        assert_eq!(first.event["reportingInstance"], "default-scheduler-host");
        assert_eq!(first.patch, None);
        let second = record(&mut recorder, 10).unwrap();
        assert_eq!(second.patch.unwrap()["series"]["count"], 2);
        assert_eq!(record(&mut recorder, 20), None, "the third is only counted");
        recorder.refreshed = at(0);
        assert_eq!(recorder.refresh(at(300)), []);
        assert_eq!(recorder.refresh(at(400))[0].patch.as_ref().unwrap()["series"]["count"], 3);
        assert_eq!(record(&mut recorder, 410).map(|write| write.patch), Some(None));
    }
}
