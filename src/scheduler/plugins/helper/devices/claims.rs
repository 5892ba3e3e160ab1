//! Tracks assumed ResourceClaims and in-flight allocations.
//!
//! Follows the claim tracker of `plugins/dynamicresources/dra_manager.go` and `util/assumecache`. A claim
//! that was written is assumed until the watch reports it; watch events for older versions are not forwarded.
//! An allocation that a pod has reserved but not yet written is in flight: its devices count as allocated,
//! and only pods in the same pod group cycle may use the claim.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::allocated::{AllocatedDevices, AllocatedState, DeviceId};
use crate::framework::saved::{RestoreError, StateReader, StateWriter, Value, save_fields, saved_struct};
use crate::framework::{ObjectChange, QueueUpdate};
use schedscope_api::objects::{AllocationResult, ResourceClaim};
use schedscope_api::{Digest, Digestible, NamespacedName, Object, ObjectStore, Uid};

/// The annotation that marks the claim for a pod's extended resources.
pub const EXTENDED_RESOURCE_CLAIM_ANNOTATION: &str = "resource.kubernetes.io/extended-resource-claim";

/// The scheduler's view of the cluster's ResourceClaims.
#[derive(Clone, Debug, Default)]
pub struct Claims {
    /// Whether device shares are tracked individually (DRAConsumableCapacity).
    shares: bool,
    assumed: BTreeMap<NamespacedName, Arc<ResourceClaim>>,
    allocated: Arc<AllocatedDevices>,
    in_flight: BTreeMap<Uid, InFlight>,
    in_flight_devices: Arc<AllocatedDevices>,
    /// The claims for extended resources, by the UID of the owning pod.
    of_pods: BTreeMap<Uid, BTreeSet<NamespacedName>>,
}

/// An allocation that has been reserved but not yet written.
#[derive(Clone, Debug)]
struct InFlight {
    claim: Arc<ResourceClaim>,
    /// The number of pods that have reserved the allocation.
    n_sharers: usize,
    /// The latest pod group cycle in which the allocation was reserved, if any.
    pod_group_cycle: Option<u64>,
}

saved_struct!(InFlight { claim, n_sharers, pod_group_cycle });

fn version(claim: &ResourceClaim) -> Option<u64> {
    claim.metadata.resource_version.parse().ok()
}

impl Claims {
    /// Creates an empty tracker. `shares` is whether DRAConsumableCapacity is enabled.
    pub fn new(shares: bool) -> Self {
        Self { shares, ..Self::default() }
    }

    /// Returns a claim by key, preferring the assumed version (`AssumeCache.Get`).
    pub fn get<'a>(
        &'a self,
        objects: &'a ObjectStore,
        key: &NamespacedName,
    ) -> Option<&'a Arc<ResourceClaim>> {
        let stored = objects.resource_claims.get(key)?;
        Some(self.assumed.get(key).unwrap_or(stored))
    }

    /// Returns whether the claim that an in-flight allocation is for has its devices already. Share IDs are not compared,
    /// because redaction changes them.
    pub(super) fn is_written(&self, objects: &ObjectStore, in_flight: &ResourceClaim) -> bool {
        let devices = |claim: &ResourceClaim| -> Vec<DeviceId> {
            claim
                .status
                .allocation
                .iter()
                .flat_map(|allocation| &allocation.devices.results)
                .map(DeviceId::of)
                .collect()
        };

        // The API server names the claim for a pod's extended resources.
        let stored = match owners(in_flight).next().filter(|_| is_for_extended_resources(in_flight)) {
            Some(pod) => self.of_pod(objects, &pod.name, &pod.uid.as_str().into()),
            None => self.get(objects, &in_flight.metadata.key()),
        };
        stored.is_some_and(|stored| devices(stored) == devices(in_flight))
    }

    /// Returns the claim for a pod's extended resources (`findExtendedResourceClaim`), or the first by name
    /// if there are several.
    pub fn of_pod<'a>(
        &'a self,
        objects: &'a ObjectStore,
        name: &str,
        uid: &Uid,
    ) -> Option<&'a Arc<ResourceClaim>> {
        let mut claims = self.of_pods.get(uid)?.iter().filter_map(|key| self.get(objects, key));
        claims.find(|claim| owners(claim).any(|owner| owner.name == name && owner.uid == uid.as_ref()))
    }

    /// Returns the currently allocated devices.
    pub(crate) fn allocated_state(&self) -> AllocatedState {
        AllocatedState {
            by_claims: Arc::clone(&self.allocated),
            in_flight: Arc::clone(&self.in_flight_devices),
        }
    }

    /// Returns the in-flight allocation of a claim.
    pub(crate) fn pending_allocation(&self, uid: &Uid) -> Option<&AllocationResult> {
        self.in_flight.get(uid)?.claim.status.allocation.as_ref()
    }

    /// Returns the in-flight allocation if it was reserved in the given pod group cycle, in which other
    /// members may share it.
    pub(crate) fn shared_allocation(
        &self,
        uid: &Uid,
        pod_group_cycle: Option<u64>,
    ) -> Option<&AllocationResult> {
        let in_flight = self.in_flight.get(uid)?;
        if pod_group_cycle.is_none() || in_flight.pod_group_cycle != pod_group_cycle {
            return None;
        }
        in_flight.claim.status.allocation.as_ref()
    }

    /// Returns the claims with an in-flight allocation, with the UIDs that they had at Reserve.
    pub fn in_flight(&self) -> impl Iterator<Item = (&Uid, &Arc<ResourceClaim>)> {
        self.in_flight.iter().map(|(uid, in_flight)| (uid, &in_flight.claim))
    }

    /// Returns the assumed claims.
    pub fn assumed(&self) -> impl Iterator<Item = &Arc<ResourceClaim>> {
        self.assumed.values()
    }

    /// Marks an allocation as in flight, or adds a sharer if it already is (`SignalClaimPendingAllocation`).
    pub(crate) fn add_in_flight(
        &mut self,
        uid: Uid,
        claim: Arc<ResourceClaim>,
        pod_group_cycle: Option<u64>,
    ) {
        if let Some(in_flight) = self.in_flight.get_mut(&uid) {
            in_flight.n_sharers += 1;
            in_flight.pod_group_cycle = pod_group_cycle.or(in_flight.pod_group_cycle);
            return;
        }
        Arc::make_mut(&mut self.in_flight_devices).add(&claim, self.shares);
        self.in_flight.insert(uid, InFlight { claim, n_sharers: 1, pod_group_cycle });
    }

    /// Releases one pod's share of an in-flight allocation, and removes the allocation if that was the last
    /// share or `is_written` is set. Returns whether it was removed (`MaybeRemoveClaimPendingAllocation`).
    pub(crate) fn remove_in_flight(&mut self, uid: &Uid, is_written: bool) -> bool {
        let Some(in_flight) = self.in_flight.get_mut(uid) else { return false };
        if in_flight.n_sharers > 1 && !is_written {
            in_flight.n_sharers -= 1;
            return false;
        }
        if let Some(in_flight) = self.in_flight.remove(uid) {
            Arc::make_mut(&mut self.in_flight_devices).remove(&in_flight.claim, self.shares);
        }
        true
    }

    /// Assumes a written claim as the current version (`Assume`). Returns the change to report, if any.
    ///
    /// # Errors
    /// Returns an error if the claim is unknown or a newer version exists.
    pub fn assume(
        &mut self,
        objects: &ObjectStore,
        claim: Arc<ResourceClaim>,
    ) -> Result<Option<ObjectChange>, AssumeError> {
        let key = claim.metadata.key();
        let Some(stored) = self.get(objects, &key).cloned() else { return Err(AssumeError::NotFound) };
        if version(&claim) < version(&stored) {
            return Err(AssumeError::OutOfSync);
        }
        if claim == stored {
            return Ok(None);
        }
        self.update_indexes(Some(&stored), Some(&claim));
        self.assumed.insert(key, Arc::clone(&claim));
        Ok(Some((Some(Object::ResourceClaim(stored)), Some(Object::ResourceClaim(claim)))))
    }

    /// Restores the version of the claim that the watch reported (`Restore`). Returns the change to report,
    /// if any.
    pub fn restore(&mut self, objects: &ObjectStore, key: &NamespacedName) -> Option<ObjectChange> {
        let assumed = self.assumed.remove(key)?;
        let stored = objects.resource_claims.get(key)?;
        self.update_indexes(Some(&assumed), Some(stored));
        Some((Some(Object::ResourceClaim(assumed)), Some(Object::ResourceClaim(Arc::clone(stored)))))
    }

    /// Applies a watch event and returns how it should be forwarded.
    pub fn changed(
        &mut self,
        old: Option<&Arc<ResourceClaim>>,
        new: Option<&Arc<ResourceClaim>>,
    ) -> QueueUpdate {
        let Some(claim) = new.or(old) else { return QueueUpdate::AsReported };
        let key = claim.metadata.key();

        let assumed = self.assumed.get(&key);
        if let Some(assumed) = assumed
            && let Some(new) = new
            && version(new) <= version(assumed)
        {
            if version(new) == version(assumed) {
                let assumed = self.assumed.remove(&key);
                self.update_indexes(assumed.as_ref(), Some(new));
            }
            return QueueUpdate::Instead(Vec::new());
        }

        let latest = self.assumed.remove(&key);
        self.update_indexes(latest.as_ref().or(old), new);

        // Between the two writes that allocate a claim, the watch may report the first, which adds a
        // finalizer. Upstream receives that event only after it has assumed a newer version, and no pod waits
        // for it.
        if latest.is_none()
            && let Some(old) = old
            && let Some(new) = new
            && old.status == new.status
            && old.metadata.finalizers != new.metadata.finalizers
            && self.in_flight.contains_key(&new.metadata.uid)
        {
            return QueueUpdate::Instead(Vec::new());
        }

        match latest {
            None => QueueUpdate::AsReported,
            Some(latest) => {
                let new = new.cloned().map(Object::ResourceClaim);
                QueueUpdate::Instead(vec![(Some(Object::ResourceClaim(latest)), new)])
            }
        }
    }

    /// Saves the tracker. The allocated devices depend on the order of events if two claims have had the same device.
    pub(super) fn save_state(&self, writer: &mut StateWriter) -> Value {
        save_fields!(writer;
            assumed: self.assumed,
            allocated: *self.allocated,
            in_flight: self.in_flight => Uid,
            in_flight_devices: *self.in_flight_devices,
            of_pods: self.of_pods => Uid,
        )
    }

    /// Restores what [`Self::save_state`] returned.
    pub(super) fn restore_state(
        &mut self,
        saved: &Value,
        reader: &StateReader<'_>,
    ) -> Result<(), RestoreError> {
        *self = Self {
            shares: self.shares,
            assumed: reader.field(saved, "assumed")?,
            allocated: Arc::new(reader.field(saved, "allocated")?),
            in_flight: reader.field(saved, "in_flight")?,
            in_flight_devices: Arc::new(reader.field(saved, "in_flight_devices")?),
            of_pods: reader.field(saved, "of_pods")?,
        };
        Ok(())
    }

    /// Updates the allocated devices and the owner index when `new` replaces `old`.
    fn update_indexes(&mut self, old: Option<&Arc<ResourceClaim>>, new: Option<&Arc<ResourceClaim>>) {
        // API servers keep an allocation immutable: it is only added or removed. But a claim may be recreated
        // under the same name while the watch was lost.
        // DIVERGES: kube-scheduler keeps counting the devices of a claim that was recreated while the watch was lost;
        // here they are released.
        let has_allocation = |claim: &&Arc<ResourceClaim>| claim.status.allocation.is_some();
        let before = old.filter(has_allocation);
        let after = new.filter(has_allocation);
        let is_unchanged =
            before.zip(after).is_some_and(|(before, after)| before.metadata.uid == after.metadata.uid);
        if !is_unchanged && (before.is_some() || after.is_some()) {
            let devices = Arc::make_mut(&mut self.allocated);
            if let Some(before) = before {
                devices.remove(before, self.shares);
            }
            if let Some(after) = after {
                devices.add(after, self.shares);
            }
        }

        if let Some(old) = old.filter(|claim| is_for_extended_resources(claim)) {
            for owner in owners(old) {
                let uid = Uid::from(owner.uid.as_str());
                if let Some(keys) = self.of_pods.get_mut(&uid) {
                    keys.remove(&old.metadata.key());
                    if keys.is_empty() {
                        self.of_pods.remove(&uid);
                    }
                }
            }
        }

        if let Some(new) = new.filter(|claim| is_for_extended_resources(claim)) {
            for owner in owners(new) {
                let keys = self.of_pods.entry(Uid::from(owner.uid.as_str())).or_default();
                keys.insert(new.metadata.key());
            }
        }
    }
}

fn is_for_extended_resources(claim: &ResourceClaim) -> bool {
    claim.metadata.annotations.get(EXTENDED_RESOURCE_CLAIM_ANNOTATION).is_some_and(|on| on.as_ref() == "true")
}

fn owners(claim: &ResourceClaim) -> impl Iterator<Item = &schedscope_api::objects::OwnerReference> {
    claim.metadata.owner_references.iter().filter(|owner| owner.controller)
}

/// An error assuming a claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AssumeError {
    /// The watch has not reported the claim yet.
    NotFound,
    /// A newer version of the claim exists.
    OutOfSync,
}

impl Digestible for Claims {
    fn digest(&self, digest: &mut Digest) {
        digest.len(self.assumed.len());
        for claim in self.assumed.values() {
            digest_claim(claim, digest);
        }
        self.allocated.digest(digest);
        digest.len(self.in_flight.len());
        for (uid, in_flight) in &self.in_flight {
            digest.str(uid).len(in_flight.n_sharers);
            digest_claim(&in_flight.claim, digest);
        }
        self.in_flight_devices.digest(digest);
    }
}

fn digest_claim(claim: &ResourceClaim, digest: &mut Digest) {
    digest.str(&claim.metadata.namespace).str(&claim.metadata.name);
    digest.str(&claim.metadata.uid).str(&claim.metadata.resource_version);
}

#[cfg(test)]
mod tests {

    use proptest::prelude::*;

    use super::*;

    fn claim(version: u64, device: Option<&str>) -> Arc<ResourceClaim> {
        let allocation = device.map_or_else(String::new, |device| {
            format!("allocation: {{devices: {{results: [{{driver: d, pool: p, device: {device}}}]}}}}")
        });
        let yaml = format!(
            "{{metadata: {{name: c, namespace: default, uid: c, resourceVersion: '{version}'}}, status: {{{allocation}}}}}"
        );
        Arc::new(serde_saphyr::from_str(&yaml).unwrap())
    }

    /// A claim tracker and the objects reported by the watch.
    #[derive(Default)]
    struct Tracker {
        claims: Claims,
        objects: ObjectStore,
    }

    impl Tracker {
        fn report(&mut self, new: Option<&Arc<ResourceClaim>>) -> QueueUpdate {
            let key = claim(0, None).metadata.key();
            let old = match new {
                Some(new) => self.objects.resource_claims.insert(key, Arc::clone(new)),
                None => self.objects.resource_claims.remove(&key),
            };
            self.claims.changed(old.as_ref(), new)
        }

        fn is_allocated(&self, device: &str) -> bool {
            let id = super::super::PoolId { driver: "d".into(), pool: "p".into() };
            let state = self.claims.allocated_state();
            state.pool(&id).iter().flatten().any(|in_use| in_use.is_allocated(device))
        }
    }

    #[test]
    fn an_assumed_claim_counts_until_a_watch_reports_a_newer_one() {
        let mut fixture = Tracker::default();
        fixture.report(Some(&claim(1, None)));
        let queue_update = fixture.claims.assume(&fixture.objects, claim(3, Some("d0"))).unwrap();
        assert!(queue_update.is_some());
        assert!(fixture.is_allocated("d0"));
        assert_eq!(
            fixture.report(Some(&claim(2, None))),
            QueueUpdate::Instead(Vec::new()),
            "older than the assumed version"
        );
        assert!(fixture.is_allocated("d0"));
        assert_eq!(
            fixture.report(Some(&claim(3, Some("d0")))),
            QueueUpdate::Instead(Vec::new()),
            "already reported"
        );
        let queue_update = fixture.report(Some(&claim(4, None)));
        assert_eq!(queue_update, QueueUpdate::AsReported);
        assert!(!fixture.is_allocated("d0"));
    }

    #[test]
    fn assume_fails_for_unknown_or_outdated_claims() {
        let mut fixture = Tracker::default();
        assert_eq!(fixture.claims.assume(&fixture.objects, claim(1, None)), Err(AssumeError::NotFound));
        fixture.report(Some(&claim(2, None)));
        assert_eq!(fixture.claims.assume(&fixture.objects, claim(1, None)), Err(AssumeError::OutOfSync));
    }

    #[derive(Clone, Debug)]
    enum Operation {
        Report(bool),
        Delete,
        Assume(bool),
        Restore,
        Reserve,
        Unreserve,
        Written,
    }

    fn operations() -> impl Strategy<Value = Vec<Operation>> {
        let operation = prop_oneof![
            any::<bool>().prop_map(Operation::Report),
            Just(Operation::Delete),
            any::<bool>().prop_map(Operation::Assume),
            Just(Operation::Restore),
            Just(Operation::Reserve),
            Just(Operation::Unreserve),
            Just(Operation::Written),
        ];
        prop::collection::vec(operation, 0..30)
    }

    proptest! {
        /// After any sequence of operations, releasing all allocations and deleting the claim leaves the
        /// tracker empty.
        #[test]
        #[ignore = "slow"]
        fn assume_and_restore_leave_no_residual_state(operations in operations()) {
            let mut fixture = Tracker::default();
            let key = claim(0, None).metadata.key();
            let mut n_sharers = 0_usize;
            for (version, operation) in (1..).zip(operations) {
                let with = |is_allocated: bool| claim(version, is_allocated.then_some("d0"));
                match operation {
                    Operation::Report(is_allocated) => drop(fixture.report(Some(&with(is_allocated)))),
                    Operation::Delete => drop(fixture.report(None)),
                    Operation::Assume(is_allocated) => {
                        drop(fixture.claims.assume(&fixture.objects, with(is_allocated)));
                    }
                    Operation::Restore => drop(fixture.claims.restore(&fixture.objects, &key)),
                    Operation::Reserve => {
                        n_sharers += 1;
                        fixture.claims.add_in_flight("c".into(), with(true), None);
                    }
                    Operation::Unreserve => {
                        let was_last = fixture.claims.remove_in_flight(&"c".into(), false);
                        prop_assert_eq!(was_last, n_sharers == 1);
                        n_sharers = n_sharers.saturating_sub(1);
                    }
                    Operation::Written => {
                        let was_in_flight = fixture.claims.remove_in_flight(&"c".into(), true);
                        prop_assert_eq!(was_in_flight, n_sharers > 0);
                        n_sharers = 0;
                    }
                }
                prop_assert_eq!(fixture.claims.pending_allocation(&"c".into()).is_some(), n_sharers > 0);
                let stored = fixture.claims.get(&fixture.objects, &key);
                let has = stored.is_some_and(|claim| claim.status.allocation.is_some())
                    || fixture.claims.pending_allocation(&"c".into()).is_some();
                prop_assert_eq!(fixture.is_allocated("d0"), has);
            }
            fixture.claims.remove_in_flight(&"c".into(), true);
            fixture.report(None);
            let mut clean = Digest::new();
            Claims::default().digest(&mut clean);
            let mut left = Digest::new();
            fixture.claims.digest(&mut left);
            prop_assert_eq!(left.finish(), clean.finish());
        }
    }
}
