//! PreBind: writes the allocation and the pod's reservation to each claim, then waits for the devices to
//! become ready.
//!
//! Follows `PreBind` and `bindClaim` of `dynamicresources.go`. Upstream's calls block; here each is a step of
//! a state machine. Progress is stored in [`Binding`], and PreBind is called again when the result of a write
//! arrives.

use std::sync::Arc;

use super::binding_conditions::{self, Readiness};
use super::extended_resources::generate_name;
use super::pod_claims::{ClaimError, consumer, is_in_memory, is_reserved_for};
use super::reservation::add_finalizer;
use super::state::{StateData, read, read_mut};
use super::{DynamicResources, node_allocatable};
use crate::config::Behavior;
use crate::framework::api_write::{ApiFailure, ApiFailureReason};
use crate::framework::saved::{saved_enum, saved_struct};
use crate::framework::{
    ApiWrite, CycleState, Handle, HandleRequest, Plugin, PodInfo, PreBindPlugin, PreBindPreFlightResult,
    PreBindProgress, Status, WriteResult, WriteVerb,
};
use crate::plugins::helper::devices::{AssumeError, DeviceState};
use schedscope_api::objects::{AllocationResult, Pod, PodExtendedResourceClaimStatus, ResourceClaim};
use schedscope_api::{Duration, Object, Str, Time, Uid};

/// Maximum number of attempts for a write that fails with a conflict (`retry.DefaultRetry`).
const MAX_ATTEMPTS: u32 = 5;
/// The delay before retrying after a conflict.
const RETRY_AFTER: Duration = Duration::from_millis(10);
/// The timeout for a new claim to appear in the watch.
const VISIBLE_WITHIN: Duration = Duration::from_secs(120);
/// The polling interval while waiting for a new claim to appear.
const VISIBLE_INTERVAL: Duration = Duration::from_secs(1);
/// The polling interval for binding conditions.
const CONDITIONS_INTERVAL: Duration = Duration::from_secs(5);

/// The progress of PreBind.
#[derive(Clone, Debug, Default)]
pub(super) struct Binding {
    /// The index of the claim being written.
    index: usize,
    /// The UID under which the claim's allocation is in flight.
    uid: Uid,
    /// The allocations that stay in flight until PreBind has succeeded.
    deferred: Vec<Uid>,
    step: Step,
}

impl Binding {
    /// Ends the in-flight allocations of all written claims. After a failure, Unreserve does that.
    fn remove_deferred(&mut self, handle: &Handle<'_>) {
        for uid in self.deferred.drain(..) {
            handle.change_state(|devices: &mut DeviceState| devices.claims.remove_in_flight(&uid, true));
        }
    }

    /// Returns the deadline and the next poll time, if PreBind is waiting for binding conditions.
    pub(super) const fn wait_for_devices(&self) -> Option<(Time, Time)> {
        match self.step {
            Step::Conditions { until, next } => Some((until, next)),
            _ => None,
        }
    }
}

/// A state of the PreBind state machine.
#[derive(Clone, Debug, Default)]
enum Step {
    /// Start processing the current claim.
    #[default]
    Claim,
    /// The claim for extended resources is being created.
    Created,
    /// The finalizer is being written.
    Finalized { attempt: u32 },
    /// Allocation and reservation are being written.
    Reserved { attempt: u32 },
    /// A write conflicted; retry with the latest version of the claim.
    Retry { attempt: u32, at: Time },
    /// The pod status is being patched.
    PodPatched { claim: Arc<ResourceClaim> },
    /// Waiting for the new claim to appear in the watch. Then continue, or fail with `error` if it is set.
    Visible { claim: Arc<ResourceClaim>, until: Time, next: Time, error: Option<String> },
    /// All claims are written.
    Claims,
    /// The node-allocatable resources that the devices consume are being written to the pod status.
    NodeAllocatable,
    /// Waiting for the devices' binding conditions.
    Conditions { until: Time, next: Time },
}

saved_struct!(Binding { index, uid => Uid, deferred => Uid, step });
saved_enum!(Step {
    Claim,
    Created,
    Finalized { attempt },
    Reserved { attempt },
    Retry { attempt, at },
    PodPatched { claim },
    Visible { claim, until, next, error => Message },
    Claims,
    NodeAllocatable,
    Conditions { until, next },
});

/// The transition that follows a step.
enum Next {
    /// Run the next step immediately.
    Run(Step),
    /// Issue a write and wait for its result.
    Write(Step, ApiWrite),
    /// Wait until the given time or an object change.
    Wait(Step, Time),
    /// Finish with this status.
    End(Status),
}

impl PreBindPlugin for DynamicResources {
    fn pre_bind_pre_flight(
        &self,
        _: &Handle<'_>,
        state: &mut CycleState,
        _: &PodInfo,
        _: &Str,
    ) -> (PreBindPreFlightResult, Status) {
        let status = match read(state) {
            Ok(data) if data.claims.is_empty() => Status::skip(),
            Ok(_) => Status::SUCCESS,
            Err(status) => status,
        };
        (PreBindPreFlightResult { allow_parallel: true }, status)
    }

    fn pre_bind(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        node_name: &Str,
        cancelled: Option<&str>,
    ) -> PreBindProgress {
        loop {
            let result = state.take_write_result(self.name()).map(|(_, result)| result);
            let data = match read_mut(state) {
                Ok(data) => data,
                Err(status) => return PreBindProgress::Done(status),
            };
            if data.claims.is_empty() {
                return PreBindProgress::Done(Status::SUCCESS);
            }
            if data.binding.step.is_write() && result.is_none() {
                return PreBindProgress::Pending { wake_at: None };
            }

            let step = std::mem::take(&mut data.binding.step);
            let next = Binder { plugin: self, handle, pod: &pod.pod, node_name, data }.run(step, result);
            if let Some(reason) = cancelled
                && !matches!(next, Next::End(_))
            {
                return PreBindProgress::Done(Status::error(reason));
            }

            let (step, progress) = match next {
                Next::Run(step) => (step, None),
                Next::Write(step, write) => {
                    let pod = pod.uid().clone();
                    let plugin = self.name();
                    handle.request(HandleRequest::Write { pod, plugin, write });
                    (step, Some(PreBindProgress::Pending { wake_at: None }))
                }
                Next::Wait(step, at) => (step, Some(PreBindProgress::Pending { wake_at: Some(at) })),
                Next::End(status) => {
                    if status.is_success() {
                        data.binding.remove_deferred(handle);
                    }
                    return PreBindProgress::Done(status);
                }
            };

            if let Ok(data) = read_mut(state) {
                data.binding.step = step;
            }
            if let Some(progress) = progress {
                return progress;
            }
        }
    }
}

impl Step {
    /// Whether the step is waiting for the result of a write.
    const fn is_write(&self) -> bool {
        matches!(
            self,
            Self::Created
                | Self::Finalized { .. }
                | Self::Reserved { .. }
                | Self::PodPatched { .. }
                | Self::NodeAllocatable
        )
    }
}

/// The context for executing one PreBind step.
struct Binder<'a> {
    plugin: &'a DynamicResources,
    handle: &'a Handle<'a>,
    pod: &'a Pod,
    node_name: &'a Str,
    data: &'a mut StateData,
}

impl Binder<'_> {
    fn run(&mut self, step: Step, result: Option<WriteResult>) -> Next {
        let result = result.unwrap_or_else(|| {
            let message = "no outcome".to_owned();
            Err(ApiFailure { reason: ApiFailureReason::Other, message })
        });

        match step {
            Step::Claim => self.begin(),
            Step::Created => match as_claim(result) {
                Ok(claim) => {
                    self.update_claim(self.data.binding.index, Arc::clone(&claim));
                    self.prepare(&claim, 1)
                }
                Err(failure) => {
                    let namespace = &self.pod.metadata.namespace;
                    self.fail(format!("create claim for extended resources {namespace}/: {failure}"))
                }
            },
            Step::Finalized { attempt } => match as_claim(result) {
                Ok(claim) => self.reserve(ResourceClaim::clone(&claim), attempt),
                Err(failure) => self.write_failed(&failure, "add finalizer to claim", attempt),
            },
            Step::Reserved { attempt } => match as_claim(result) {
                Ok(claim) => self.reserved(claim),
                Err(failure) if self.allocation().is_some() => {
                    self.write_failed(&failure, "add allocation and reservation to claim", attempt)
                }
                Err(failure) => self.write_failed(&failure, "add reservation to claim", attempt),
            },
            Step::Retry { attempt, at } if self.handle.now < at => {
                Next::Wait(Step::Retry { attempt, at }, at)
            }
            Step::Retry { attempt, .. } => self.retry(attempt),
            Step::PodPatched { claim } => {
                let namespace = &self.pod.metadata.namespace;
                let name = &self.pod.metadata.name;
                let error = result.err().map(|failure| {
                    if self.patches_pod_last() {
                        format!("updating pod {namespace}/{name} status: {failure}")
                    } else {
                        format!("update pod {namespace}/{name} ExtendedResourceClaimStatus: {failure}")
                    }
                });
                self.after_pod_patch(claim, error)
            }
            Step::Visible { claim, until, next, error } => self.poll_for_claim(claim, until, next, error),
            Step::Claims => self.all_written(),
            Step::NodeAllocatable => match result {
                Ok(_) => self.begin_waiting(),
                Err(failure) => {
                    let namespace = &self.pod.metadata.namespace;
                    let name = &self.pod.metadata.name;
                    let field = "NodeAllocatableResourceClaimStatuses";
                    Next::End(Status::error(format!("updating pod {namespace}/{name} {field}: {failure}")))
                }
            },
            Step::Conditions { until, next } => self.poll_binding_conditions(until, next),
        }
    }

    fn allocation(&self) -> Option<&AllocationResult> {
        self.data.claims.get(self.data.binding.index)?.reserved.as_ref()
    }

    fn claim(&self) -> Option<Arc<ResourceClaim>> {
        self.data.claims.get(self.data.binding.index).map(|entry| Arc::clone(&entry.claim))
    }

    fn is_extended(&self) -> bool {
        self.data.claims.get(self.data.binding.index).is_some_and(|entry| entry.is_extended)
    }

    fn update_claim(&mut self, index: usize, claim: Arc<ResourceClaim>) {
        if let Some(entry) = self.data.claims.get_mut(index) {
            entry.claim = claim;
        }
    }

    /// Starts processing the current claim, or skips it if it is already reserved for the pod.
    fn begin(&mut self) -> Next {
        let Some(claim) = self.claim() else { return Next::Run(Step::Claims) };
        let has_no_requests =
            self.is_extended() && self.allocation().is_none() && claim.spec.devices.requests.is_empty();
        if has_no_requests || is_reserved_for(self.pod, &claim) {
            return self.next_claim();
        }

        self.data.binding.uid = claim.metadata.uid.clone();
        if !self.is_extended() || !is_in_memory(&claim) {
            return self.prepare(&claim, 1);
        }

        let on_node = self.data.nodes.get(self.node_name);
        let Some(extended_claim) = on_node.and_then(|on_node| on_node.extended_claim.clone()) else {
            return self.fail(format!("extended resource claim not found for node {}", self.node_name));
        };

        let mut extended_claim = ResourceClaim::clone(&extended_claim);
        extended_claim.status.allocation = None;
        extended_claim.metadata.name = generate_name(self.pod);
        extended_claim.metadata.uid = Uid::from("");
        Next::Write(Step::Created, ApiWrite { verb: WriteVerb::Create, object: extended_claim.into() })
    }

    fn next_claim(&mut self) -> Next {
        self.data.binding.index += 1;
        Next::Run(Step::Claim)
    }

    /// Issues the first write to an existing claim.
    fn prepare(&mut self, claim: &Arc<ResourceClaim>, attempt: u32) -> Next {
        let key = claim.metadata.key();
        if claim.metadata.deletion_timestamp.is_some() {
            return self.fail(format!("claim {key} got deleted in the meantime"));
        }
        if self.allocation().is_none() {
            return self.reserve(ResourceClaim::clone(claim), attempt);
        }
        if claim.status.allocation.is_some() {
            return self.fail(format!("claim {key} got allocated elsewhere in the meantime"));
        }

        let mut claim = ResourceClaim::clone(claim);
        if !add_finalizer(&mut claim) {
            return self.reserve(claim, attempt);
        }
        let write = ApiWrite { verb: WriteVerb::Update, object: claim.into() };
        Next::Write(Step::Finalized { attempt }, write)
    }

    fn reserve(&mut self, mut claim: ResourceClaim, attempt: u32) -> Next {
        if let Some(allocation) = self.allocation() {
            claim.status.allocation = Some(allocation.clone());
        }
        claim.status.reserved_for.push(consumer(self.pod));
        if self.plugin.features.device_binding_and_status {
            let Some(allocation) = &mut claim.status.allocation else {
                let key = claim.metadata.key();
                return self.fail(format!("claim {key} got deallocated elsewhere in the meantime"));
            };
            allocation.allocation_timestamp.get_or_insert(self.handle.now);
        }
        let write = ApiWrite { verb: WriteVerb::UpdateStatus, object: claim.into() };
        Next::Write(Step::Reserved { attempt }, write)
    }

    /// Continues after the claim has been allocated and reserved for the pod.
    fn reserved(&mut self, claim: Arc<ResourceClaim>) -> Next {
        if !self.is_extended() {
            let is_assumed = self.assume(&claim).is_ok();
            self.remove_in_flight(is_assumed);
            self.update_claim(self.data.binding.index, claim);
            return self.next_claim();
        }

        self.update_claim(self.data.binding.index, Arc::clone(&claim));
        if self.patches_pod_last() { self.wait_until_visible(claim, None) } else { self.patch_pod(claim) }
    }

    /// Whether the claim for extended resources is assumed before the pod's status names it.
    const fn patches_pod_last(&self) -> bool {
        self.plugin.gates.has(Behavior::LateExtendedClaimStatus)
    }

    /// Writes the pod's `extendedResourceClaimStatus`.
    fn patch_pod(&mut self, claim: Arc<ResourceClaim>) -> Next {
        let on_node = self.data.nodes.get(self.node_name);
        let mappings = on_node.map(|on_node| on_node.mappings.clone()).unwrap_or_default();
        if mappings.is_empty() {
            let namespace = &self.pod.metadata.namespace;
            let name = &self.pod.metadata.name;
            let error = format!(
                "nil or empty request mappings, no update of pod {namespace}/{name} ExtendedResourceClaimStatus"
            );
            return self.after_pod_patch(claim, Some(error));
        }

        let mut pod = latest_pod(self.handle, self.pod);
        pod.status.extended_resource_claim_status = Some(PodExtendedResourceClaimStatus {
            request_mappings: mappings,
            resource_claim_name: claim.metadata.name.clone(),
        });
        let write = ApiWrite { verb: WriteVerb::PatchStatus, object: pod.into() };
        Next::Write(Step::PodPatched { claim }, write)
    }

    fn after_pod_patch(&mut self, claim: Arc<ResourceClaim>, error: Option<String>) -> Next {
        if !self.patches_pod_last() {
            return self.wait_until_visible(claim, error);
        }
        error.map_or_else(|| self.next_claim(), |error| Next::End(Status::error(error)))
    }

    /// Stores the claim in the assume cache until the watch reports it.
    fn assume(&self, claim: &Arc<ResourceClaim>) -> Result<(), AssumeError> {
        let handle = self.handle;
        let assumed = handle.change_state(|devices: &mut DeviceState| {
            devices.claims.assume(handle.objects, Arc::clone(claim))
        });
        // The watch reports a new claim before it can be assumed. kube-scheduler then reports it once more.
        let repeated = || self.is_extended().then(|| Object::from(Arc::clone(claim)));
        if let Some(change) =
            assumed.transpose()?.flatten().or_else(|| repeated().map(|it| (Some(it.clone()), Some(it))))
        {
            handle.request(HandleRequest::NotifyQueue(change));
        }
        Ok(())
    }

    /// Ends the in-flight allocation of the current claim, unless other pods share it or the release defers that.
    fn remove_in_flight(&mut self, is_assumed: bool) {
        if self.allocation().is_none() {
            return;
        }
        let Binding { uid, deferred, .. } = &mut self.data.binding;
        if self.plugin.gates.has(Behavior::ClaimLifecycleFixes) {
            deferred.push(uid.clone());
        } else {
            self.handle
                .change_state(|devices: &mut DeviceState| devices.claims.remove_in_flight(uid, is_assumed));
        }
    }

    /// Fails with `error`. If the claim for extended resources was already created, first waits for it to
    /// appear in the watch.
    fn fail(&mut self, error: String) -> Next {
        match self.claim().filter(|claim| self.is_extended() && !is_in_memory(claim)) {
            Some(claim) if claim.metadata.uid != self.data.binding.uid => {
                self.wait_until_visible(claim, Some(error))
            }
            _ => {
                self.remove_in_flight(false);
                Next::End(Status::error(error))
            }
        }
    }

    fn write_failed(&mut self, failure: &ApiFailure, action: &str, attempt: u32) -> Next {
        if failure.reason == ApiFailureReason::Conflict && attempt < MAX_ATTEMPTS {
            let at = self.handle.now.saturating_add(RETRY_AFTER);
            return Next::Wait(Step::Retry { attempt: attempt + 1, at }, at);
        }
        let key = self.claim().map(|claim| claim.metadata.key().to_string()).unwrap_or_default();
        self.fail(format!("{action} {key}: {failure}"))
    }

    fn retry(&mut self, attempt: u32) -> Next {
        let Some(claim) = self.claim() else { return Next::Run(Step::Claims) };
        let key = claim.metadata.key();
        match self.handle.objects.resource_claims.get(&key) {
            Some(claim) => self.prepare(claim, attempt),
            None => {
                let name = &key.name;
                self.fail(format!(
                    "get updated claim {key} after conflict: resourceclaims.resource.k8s.io {name:?} not found"
                ))
            }
        }
    }

    fn wait_until_visible(&mut self, claim: Arc<ResourceClaim>, error: Option<String>) -> Next {
        let now = self.handle.now;
        Next::Run(Step::Visible { claim, until: now.saturating_add(VISIBLE_WITHIN), next: now, error })
    }

    /// Polls until the watch has reported the new claim, so that it can be assumed.
    fn poll_for_claim(
        &mut self,
        claim: Arc<ResourceClaim>,
        until: Time,
        next: Time,
        error: Option<String>,
    ) -> Next {
        let now = self.handle.now;
        if now < next {
            return Next::Wait(Step::Visible { claim, until, next, error }, next);
        }

        if self.assume(&claim) == Err(AssumeError::NotFound) && now < until {
            let next = now.saturating_add(VISIBLE_INTERVAL).min(until);
            return Next::Wait(Step::Visible { claim, until, next, error }, next);
        }

        self.remove_in_flight(false);
        self.update_claim(self.data.binding.index, Arc::clone(&claim));
        match error {
            Some(error) => Next::End(Status::error(error)),
            None if self.patches_pod_last() => self.patch_pod(claim),
            None => self.next_claim(),
        }
    }

    fn all_written(&mut self) -> Next {
        let statuses = self.data.nodes.get(self.node_name).map(|on_node| on_node.statuses.clone());
        let statuses = statuses.unwrap_or_default();
        if !self.plugin.node_allocatable || statuses.is_empty() {
            return self.begin_waiting();
        }
        match node_allocatable::status_patch(self.handle, self.pod, statuses) {
            Ok(pod) => {
                let write = ApiWrite { verb: WriteVerb::PatchStatus, object: pod.into() };
                Next::Write(Step::NodeAllocatable, write)
            }
            Err(status) => Next::End(status),
        }
    }

    fn begin_waiting(&mut self) -> Next {
        let has_conditions =
            self.data.claims.iter().any(|entry| binding_conditions::has_conditions(&entry.claim));
        if !self.plugin.features.device_binding_and_status || !has_conditions {
            return Next::End(Status::SUCCESS);
        }
        self.handle.request(HandleRequest::Event {
            pod: self.pod.key(),
            reason: "BindingConditionsPending",
            action: "Scheduling",
            note: format!("waiting for binding conditions for device on node {}", self.node_name),
        });
        let now = self.handle.now;
        let until = now.saturating_add(self.plugin.binding_timeout);
        Next::Run(Step::Conditions { until, next: now })
    }

    /// Polls the binding conditions until all devices are ready, one has failed, or the timeout expires.
    fn poll_binding_conditions(&mut self, until: Time, next: Time) -> Next {
        let now = self.handle.now;
        if now >= until {
            let error = "device binding timeout: context deadline exceeded";
            return Next::End(Status::error(error));
        }
        if now < next {
            return Next::Wait(Step::Conditions { until, next }, next.min(until));
        }
        if let Some(status) = self.refresh_claims() {
            return Next::End(status);
        }
        let next = next.saturating_add(CONDITIONS_INTERVAL);
        Next::Wait(Step::Conditions { until, next }, next.min(until))
    }

    /// Updates the pod's claims from the cache, up to the first that is not ready. Returns the status with which
    /// PreBind ends, or `None` if that claim is pending.
    fn refresh_claims(&mut self) -> Option<Status> {
        let handle = self.handle;
        for entry in &mut self.data.claims {
            let key = entry.claim.metadata.key();
            let cached =
                handle.state(|devices: &DeviceState| devices.claims.get(handle.objects, &key).cloned());
            let Some(claim) = cached.flatten() else {
                return Some(Status::error(ClaimError::NotFound { claim: key }));
            };
            entry.claim = claim;

            match Readiness::of(&entry.claim, self.plugin.binding_timeout, handle.now) {
                Readiness::Ready => {}
                Readiness::Pending => return None,
                Readiness::TimedOut => {
                    return Some(Status::error(format!("device binding timeout: claim={}", key.name)));
                }
                Readiness::Failed(failure) => return Some(Status::error(failure)),
            }
        }
        Some(Status::SUCCESS)
    }
}

fn as_claim(result: WriteResult) -> Result<Arc<ResourceClaim>, ApiFailure> {
    match result? {
        Object::ResourceClaim(claim) => Ok(claim),
        other => {
            let message = format!("expected a ResourceClaim, but got a {}", other.kind());
            Err(ApiFailure { reason: ApiFailureReason::Other, message })
        }
    }
}

/// Returns the latest version of the pod in the informer cache, falling back to `pod`.
pub(super) fn latest_pod(handle: &Handle<'_>, pod: &Pod) -> Pod {
    let cached = handle.objects.pods.get(&pod.key()).filter(|cached| cached.uid() == pod.uid());
    cached.map_or_else(|| pod.clone(), |cached| Pod::clone(cached))
}
