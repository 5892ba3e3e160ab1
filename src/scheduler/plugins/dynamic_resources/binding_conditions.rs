//! Binding conditions, which drivers must report for devices before a pod is bound (KEP-5007).

use schedscope_api::objects::{Condition, DeviceRequestAllocationResult, ResourceClaim};
use schedscope_api::{Duration, Str, Time};

/// Returns the allocated devices of a claim.
pub(super) fn results(claim: &ResourceClaim) -> &[DeviceRequestAllocationResult] {
    claim.status.allocation.as_ref().map_or(&[], |allocation| &allocation.devices.results)
}

/// Whether any allocated device has binding conditions.
pub(super) fn has_conditions(claim: &ResourceClaim) -> bool {
    results(claim).iter().any(|result| !result.binding_conditions.is_empty())
}

/// Returns a device's binding conditions that are not yet true, and its failure conditions that are true.
pub(super) fn missing_and_failed(
    claim: &ResourceClaim,
    result: &DeviceRequestAllocationResult,
) -> (Vec<Str>, Vec<Str>) {
    let conditions = reported_conditions(claim, result);
    let is_true = |type_: &Str| {
        conditions.iter().any(|condition| condition.type_ == **type_ && condition.status == "True")
    };
    let missing = result.binding_conditions.iter().filter(|type_| !is_true(type_));
    let failed = result.binding_failure_conditions.iter().filter(|type_| is_true(type_));
    (missing.cloned().collect(), failed.cloned().collect())
}

/// A binding failure condition of one of a claim's devices is true.
#[derive(Debug, thiserror::Error)]
#[error("device binding failed: claim={claim}, reason={reason}, message={message:?}")]
pub(super) struct BindingFailed {
    claim: Str,
    reason: String,
    message: String,
}

/// Whether the devices of a claim allow a pod to be bound.
#[derive(Debug)]
pub(super) enum Readiness {
    Ready,
    /// The claim is not allocated, or a driver has yet to report a binding condition.
    Pending,
    /// The claim is still pending after the binding timeout.
    TimedOut,
    Failed(BindingFailed),
}

impl Readiness {
    /// Returns the state of the claim's first device that is not ready.
    pub(super) fn of(claim: &ResourceClaim, timeout: Duration, now: Time) -> Self {
        if claim.status.allocation.is_none() {
            return Self::Pending;
        }
        let mut devices = results(claim).iter().map(|device| Self::of_device(claim, device));
        match devices.find(|state| !matches!(state, Self::Ready)) {
            Some(Self::Pending) if has_timed_out(claim, timeout, now) => Self::TimedOut,
            state => state.unwrap_or(Self::Ready),
        }
    }

    fn of_device(claim: &ResourceClaim, device: &DeviceRequestAllocationResult) -> Self {
        if device.binding_conditions.is_empty() {
            return Self::Ready;
        }

        let conditions = reported_conditions(claim, device);
        let if_true = |type_: &Str| {
            let condition = conditions.iter().find(|condition| condition.type_ == **type_);
            condition.filter(|condition| condition.status == "True")
        };
        match device.binding_failure_conditions.iter().find_map(if_true) {
            Some(failure) => Self::Failed(BindingFailed {
                claim: claim.metadata.name.clone(),
                reason: failure.reason.clone(),
                message: failure.message.clone(),
            }),
            None if device.binding_conditions.iter().all(|type_| if_true(type_).is_some()) => Self::Ready,
            None => Self::Pending,
        }
    }
}

/// Returns the conditions that the driver has reported for an allocated device.
fn reported_conditions<'a>(
    claim: &'a ResourceClaim,
    device: &DeviceRequestAllocationResult,
) -> &'a [Condition] {
    let id = (&device.driver, &device.pool, &device.device);
    let report =
        claim.status.devices.iter().find(|report| (&report.driver, &report.pool, &report.device) == id);
    report.map(|report| report.conditions.as_slice()).unwrap_or_default()
}

/// Whether the claim has binding conditions and was allocated more than `timeout` ago.
fn has_timed_out(claim: &ResourceClaim, timeout: Duration, now: Time) -> bool {
    let since = claim.status.allocation.as_ref().and_then(|allocation| allocation.allocation_timestamp);
    has_conditions(claim) && since.is_some_and(|since| since.saturating_add(timeout) < now)
}
