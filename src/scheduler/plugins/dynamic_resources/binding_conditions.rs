//! Binding conditions, which drivers must report for devices before a pod is bound (KEP-5007).
//!
//! Follows `isClaimReadyForBinding` and `isClaimTimeout` of `dynamicresources.go`.

use schedscope_api::objects::{AllocatedDeviceStatus, DeviceRequestAllocationResult, ResourceClaim};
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
    let status = status_of(claim, result);
    let is_true = |type_: &Str| {
        let mut conditions = status.into_iter().flat_map(|status| &status.conditions);
        conditions.any(|condition| condition.type_ == **type_ && condition.status == "True")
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

/// Whether a claim is allocated and its devices are ready.
///
/// # Errors
/// Returns an error if a binding failure condition is true.
pub(super) fn is_ready(claim: &ResourceClaim) -> Result<bool, BindingFailed> {
    if claim.status.allocation.is_none() {
        return Ok(false);
    }
    for result in results(claim).iter().filter(|result| !result.binding_conditions.is_empty()) {
        let Some(status) = status_of(claim, result) else { return Ok(false) };
        let condition = |type_: &str| status.conditions.iter().find(|condition| condition.type_ == type_);
        let mut failed = result.binding_failure_conditions.iter().filter_map(|type_| condition(type_));
        if let Some(failed) = failed.find(|condition| condition.status == "True") {
            let (reason, message) = (failed.reason.clone(), failed.message.clone());
            return Err(BindingFailed { claim: claim.metadata.name.clone(), reason, message });
        }
        let is_true = |type_: &str| condition(type_).is_some_and(|condition| condition.status == "True");
        if !result.binding_conditions.iter().all(|type_| is_true(type_)) {
            return Ok(false);
        }
    }
    Ok(true)
}

fn status_of<'a>(
    claim: &'a ResourceClaim,
    result: &DeviceRequestAllocationResult,
) -> Option<&'a AllocatedDeviceStatus> {
    claim.status.devices.iter().find(|status| {
        status.device == result.device && status.driver == result.driver && status.pool == result.pool
    })
}

/// Whether the claim has binding conditions and was allocated more than `timeout` ago.
pub(super) fn has_timed_out(claim: &ResourceClaim, timeout: Duration, now: Time) -> bool {
    let since = claim.status.allocation.as_ref().and_then(|allocation| allocation.allocation_timestamp);
    has_conditions(claim) && since.is_some_and(|since| since.saturating_add(timeout) < now)
}
