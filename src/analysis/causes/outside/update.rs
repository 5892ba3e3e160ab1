//! Running pods that their StatefulSet fails to change. No other controller updates existing pods.

use schedscope_api::Duration;
use schedscope_api::objects::Pod;
use schedscope_api::reported::{Channel, ObjectId};

use super::cause::OutsideCause;
use crate::cluster::ClusterState;

/// A controller retries after at most 1,000 s, so an older failure has not recurred.
const MAX_AGE: Duration = Duration::from_secs(1200);

/// Returns the cause for a pod whose StatefulSet's newest Event is a recent failure that may be about the pod.
pub(super) fn find(cluster: ClusterState<'_>, pod: &Pod) -> Option<OutsideCause> {
    let owner = pod.metadata.controller().filter(|it| it.kind == "StatefulSet" && !pod.is_terminating())?;
    if pod.status.phase != "Running" {
        return None;
    }

    let inventory = cluster.inventory;
    let set = inventory.reported.get(&ObjectId::new(&owner.kind, &pod.metadata.namespace, &owner.name))?;
    let event = set.observations.iter().filter(|it| it.channel != Channel::Status).max_by_key(|it| it.at)?;
    let is_current = event.at > pod.metadata.creation_timestamp
        && inventory.captured_at?.saturating_since(event.at?) <= MAX_AGE;
    // A dump may omit the message.
    let is_about_pod =
        event.message.is_empty() || event.message.split(' ').any(|word| *word == *pod.metadata.name);
    (matches!(&*event.reason, "FailedUpdate" | "FailedDelete") && is_current && is_about_pod)
        .then(|| OutsideCause::UpdateFailed { reason: event.reason.clone() })
}
