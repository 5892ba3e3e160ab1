//! Registered events and queueing hints of DynamicResources.
//!
//! Follows `EventsToRegister` and the hints of `dynamicresources.go`. Deallocating any claim requeues every
//! rejected pod whose own claims all exist.

use super::pod_claims::claims_of;
use crate::config::{Behavior, FeatureGates, Gate};
use crate::framework::{ActionType, ClusterEventWithHint, EventResource, PluginError, QueueingHint};
use crate::plugins::helper::devices::can_skip_operations;
use crate::plugins::helper::hints::{Event, Hint, UnexpectedObject, always, hinted, queue_if};

use schedscope_api::objects::{Node, Pod, ResourceClaim};

/// Returns the events that the plugin registers.
pub(super) fn events(gates: &FeatureGates) -> Vec<ClusterEventWithHint> {
    let node = ActionType::ADD | ActionType::UPDATE_NODE_LABEL | ActionType::UPDATE_NODE_ALLOCATABLE;
    let change = ActionType::ADD | ActionType::UPDATE;
    let claim = if gates.has(Behavior::ClaimLifecycleFixes) { change | ActionType::DELETE } else { change };
    let generated = ActionType::UPDATE_POD_GENERATED_RESOURCE_CLAIM;
    let mut events = vec![
        always(EventResource::Node, node),
        hinted(EventResource::ResourceClaim, claim, after_claim_change),
        hinted(EventResource::Pod, generated, after_pod_change).for_target_pod(),
        always(EventResource::DeviceClass, change),
        always(EventResource::ResourceSlice, change),
    ];

    if gates.is_enabled(Gate::DRAOptionalNodeOperations) {
        events.push(hinted(
            EventResource::Node,
            ActionType::UPDATE_NODE_DECLARED_FEATURE,
            after_features_change,
        ));
    }
    events
}

fn after_features_change(_: &Pod, event: Event<'_>) -> Hint {
    let (old, new) = event.changed::<Node>()?;
    queue_if(can_skip_operations(new) && !old.is_some_and(|old| can_skip_operations(old)))
}

fn unexpected(error: UnexpectedObject) -> PluginError {
    format!("unexpected object in isSchedulableAfterClaimChange: {error}").into()
}

fn after_claim_change(pod: &Pod, event: Event<'_>) -> Hint {
    let (old, new) = event.objects::<ResourceClaim>().map_err(unexpected)?;
    let was_allocated = old.is_some_and(|old| old.status.allocation.is_some());
    let Some(new) = new else { return queue_if(was_allocated) };
    let Ok(claims) = claims_of(event.handle, pod) else { return Ok(QueueingHint::QueueSkip) };
    let is_deallocated = was_allocated && new.status.allocation.is_none();
    let is_referenced = claims.iter().any(|(_, claim)| claim.metadata.uid == new.metadata.uid);
    queue_if(is_deallocated || is_referenced && old.is_none_or(|old| old.status != new.status))
}

fn after_pod_change(pod: &Pod, event: Event<'_>) -> Hint {
    let (_, changed) = event.changed::<Pod>().map_err(unexpected)?;
    queue_if(pod.uid() == changed.uid() && claims_of(event.handle, changed).is_ok())
}
