//! The Events on which verdicts depend, with codes in place of their messages.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use schedscope_api::autoscaling::Autoscaler;
use schedscope_api::finished_pod::KubeletRejection;
use schedscope_api::inventory::{FailureEvent, Inventory, SchedulingEvent};
use schedscope_api::label::{name_errors, value_errors};
use schedscope_api::reported::{ObjectId, Observation};
use schedscope_api::startup::StartupError;
use schedscope_api::webhooks::unreachable_webhook;
use schedscope_api::{NamespacedName, Str, Time};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct RecordedEvents {
    /// The UID of each pod, and the time of its last Event.
    failed_scheduling: BTreeMap<NamespacedName, (Str, Option<Time>)>,
    failures: Vec<RecordedFailure>,
    others: Vec<(ObjectId, Observation)>,
}

/// A [`FailureEvent`] with its object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct RecordedFailure {
    kind: Str,
    key: NamespacedName,
    uid: Str,
    reason: Str,
    error: Option<StartupError>,
    rejected_by: Option<RejectedBy>,
    last_seen: Option<Time>,
}

/// What the message of a `FailedCreate` Event blames.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
enum RejectedBy {
    Quota,
    UnreachableWebhook(Str),
}

impl RejectedBy {
    fn parse(message: &str) -> Option<Self> {
        if message.contains("exceeded quota") || message.contains("failed quota") {
            return Some(Self::Quota);
        }
        let name = unreachable_webhook(message)?;
        name_errors(name).is_empty().then(|| Self::UnreachableWebhook(name.into()))
    }

    fn into_message(self) -> String {
        match self {
            Self::Quota => "exceeded quota".to_owned(),
            Self::UnreachableWebhook(name) => format!("failed calling webhook {name:?}"),
        }
    }
}

impl RecordedEvents {
    pub fn of(inventory: &Inventory) -> Self {
        let mut recorded = Self::default();
        for (pod, event) in &inventory.scheduling_events {
            recorded.failed_scheduling.insert(pod.clone(), (event.pod_uid.clone(), event.last_seen));
        }

        for ((kind, key), events) in &inventory.failure_events {
            recorded.failures.extend(events.iter().map(|event| RecordedFailure {
                kind: kind.clone(),
                key: key.clone(),
                uid: event.uid.clone(),
                reason: event.reason.clone(),
                error: match &event.error {
                    // That the object of a running pod is gone decides a what-if, whatever its name.
                    Some(StartupError::ObjectMissing { kind, .. })
                        if !inventory.pending_pods.contains_key(key) =>
                    {
                        Some(StartupError::ObjectMissing { kind, name: "redacted".into() })
                    }
                    error => error.clone().filter(|error| !has_private_name(error)),
                },
                rejected_by: RejectedBy::parse(&event.message),
                last_seen: event.last_seen,
            }));
        }

        for (id, observation) in inventory.reported.observations() {
            // The others are only quoted, and say little without their messages.
            let (kind, key) = id.parts();
            let is_ahead_of_status = &*observation.reporter == "kubelet"
                && inventory.pending_pods.contains_key(key)
                && (&*observation.reason == "Started"
                    || KubeletRejection::parse(&observation.reason, "").is_some());
            let decides = kind == "StatefulSet" && value_errors(&observation.reporter).is_empty()
                || Autoscaler::of_reporter(&observation.reporter).is_some()
                || is_ahead_of_status;
            // The API server accepts any text as a reason.
            if decides && value_errors(&observation.reason).is_empty() {
                recorded
                    .others
                    .push((id.clone(), Observation { message: String::new(), ..observation.clone() }));
            }
        }
        recorded
    }

    /// Returns an inventory that has only these Events.
    pub fn into_inventory(self) -> Inventory {
        let mut inventory = Inventory { reported: self.others.into_iter().collect(), ..Inventory::default() };
        for (pod, (pod_uid, last_seen)) in self.failed_scheduling {
            inventory
                .scheduling_events
                .insert(pod, SchedulingEvent { pod_uid, message: String::new(), last_seen });
        }

        for RecordedFailure { kind, key, uid, reason, error, rejected_by, last_seen } in self.failures {
            let message = rejected_by.map(RejectedBy::into_message).unwrap_or_default();
            let event = FailureEvent { uid, reason, error, message, last_seen };
            inventory.failure_events.entry((kind, key)).or_default().push(event);
        }
        inventory
    }
}

/// Returns whether an error names a Secret or a ConfigMap, which no recording does.
pub(super) fn has_private_name(error: &StartupError) -> bool {
    match error {
        StartupError::ObjectMissing { .. } | StartupError::KeyMissing { .. } => true,
        StartupError::NetworkPlugin { error, .. } => error.as_deref().is_some_and(has_private_name),
        _ => false,
    }
}
