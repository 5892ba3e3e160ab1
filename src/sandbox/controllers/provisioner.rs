//! Simulated CSI provisioning: creates volumes for claims, with a delay and optional failures.
//!
//! Follows the observable behavior of external-provisioner (`sig-storage-lib-external-provisioner`). A
//! volume's node affinity is derived from the driver's topology keys on the selected node. An out-of-space
//! error returns node selection to the scheduler; any other error is retried with exponential backoff.
//! Annotations on the StorageClass control the delay and the number of failures.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::objects::NO_PROVISIONER;
use schedscope_api::objects::{
    CSIPersistentVolumeSource, CSIStorageCapacity, LabelSelector, Labels, NodeSelector,
    NodeSelectorRequirement, NodeSelectorTerm, ObjectMeta, PersistentVolume, PersistentVolumeClaim,
    PersistentVolumeSpec, PersistentVolumeStatus, StorageClass, VolumeNodeAffinity,
};
use schedscope_api::{Digest, Duration, GoDuration, NamespacedName, Quantity, Rng, Selector, Str, Uid};
use schedscope_scheduler::plugins::helper::csi_translation::InTreePlugin;
use schedscope_scheduler::plugins::volume_binding::SELECTED_NODE;

use super::context::ControllerContext;
use super::event_log::EventMessage;
use super::timers::Timer;
use super::volumes::reference_to;

const NAME: &str = "external-provisioner";

/// StorageClass annotation: the provisioning time, such as `5s`.
const PROVISIONING_TIME: &str = "sandbox.schedscope.dev/provisioning-time";
/// StorageClass annotation: the number of attempts that fail for each claim, or `always`.
const PROVISIONING_FAILURES: &str = "sandbox.schedscope.dev/provisioning-failures";
/// StorageClass annotation: the gRPC code of the failures. Defaults to `ResourceExhausted`.
const PROVISIONING_ERROR: &str = "sandbox.schedscope.dev/provisioning-error";

/// PersistentVolume annotation: the driver that provisioned the volume.
const PROVISIONED_BY: &str = "pv.kubernetes.io/provisioned-by";
/// Beta and GA names of the claim annotation that names the provisioning driver.
const PROVISIONER_OF_CLAIM: [&str; 2] =
    ["volume.beta.kubernetes.io/storage-provisioner", "volume.kubernetes.io/storage-provisioner"];
/// The gRPC code that returns node selection to the scheduler.
const EXHAUSTED: &str = "ResourceExhausted";

/// Initial backoff after a failure.
const INITIAL_BACKOFF: Duration = Duration::from_secs(1);
/// Maximum backoff after a failure.
const MAX_BACKOFF: Duration = Duration::from_secs(300);
/// Number of failures after which further retries are not expected to succeed.
const MAX_TRANSIENT_FAILURES: u32 = 5;

/// The provisioners of all drivers.
#[derive(Clone, Debug)]
pub(super) struct Provisioner {
    rng: Rng,
    /// The selected node of each attempt in progress, by claim UID.
    attempts: BTreeMap<Uid, Option<Str>>,
    /// Number of failed attempts, by claim UID.
    failures: BTreeMap<Uid, u32>,
}

/// Whether the volume was dynamically provisioned and has the `Delete` reclaim policy.
pub(super) fn is_dynamic_and_deletable(volume: &PersistentVolume) -> bool {
    volume.metadata.annotations.contains_key(PROVISIONED_BY)
        && volume.spec.persistent_volume_reclaim_policy == "Delete"
}

impl Provisioner {
    pub(super) const fn new(rng: Rng) -> Self {
        Self { rng, attempts: BTreeMap::new(), failures: BTreeMap::new() }
    }

    /// Whether an attempt is in progress for a claim with fewer than `MAX_TRANSIENT_FAILURES` failures.
    pub(super) fn has_pending_work(&self) -> bool {
        self.attempts.keys().any(|uid| self.n_failed(uid) < MAX_TRANSIENT_FAILURES)
    }

    fn n_failed(&self, uid: &Uid) -> u32 {
        self.failures.get(uid).copied().unwrap_or_default()
    }

    /// Starts provisioning a volume. Returns false if the claim has no provisioner.
    pub(super) fn start(&mut self, cx: &mut ControllerContext<'_>, claim: &PersistentVolumeClaim) -> bool {
        let uid = &claim.metadata.uid;
        let key = claim.key();
        let node = claim.metadata.annotations.get(SELECTED_NODE).cloned();
        if self.attempts.get(uid) == Some(&node) {
            return true;
        }

        let name = claim.class();
        let Some(class) = cx.api.objects().storage_classes.get(&NamespacedName::cluster(name)).cloned()
        else {
            let note = format!("storageclass.storage.k8s.io {name:?} not found");
            let event = EventMessage::warning("ProvisioningFailed", note);
            cx.log_event(NAME, "PersistentVolumeClaim", &key, event);
            return false;
        };
        if *class.provisioner == *NO_PROVISIONER {
            return false;
        }

        set_claim_provisioner(cx, claim, &driver_of(&class));
        let due = cx.now.saturating_add(self.attempt_duration(cx, &class));
        self.attempts.insert(uid.clone(), node);
        cx.timers.set(Timer::Provision(uid.clone(), key.clone()), due);

        let note = format!("External provisioner is provisioning volume for claim {:?}", key.to_string());
        let event = EventMessage::normal("Provisioning", note).repeatable();
        cx.log_event(NAME, "PersistentVolumeClaim", &key, event);
        true
    }

    /// Returns the duration of an attempt: the StorageClass annotation, or a random one to three seconds.
    fn attempt_duration(&mut self, cx: &mut ControllerContext<'_>, class: &StorageClass) -> Duration {
        if let Some(text) = class.metadata.annotations.get(&Str::from(PROVISIONING_TIME)) {
            if let Some(nanos) = GoDuration::parse(text).and_then(|duration| u64::try_from(duration.0).ok()) {
                return Duration::from_nanos(nanos);
            }
            let note = format!("{PROVISIONING_TIME}: {text:?} is not a duration such as 5s");
            cx.log_event(
                NAME,
                "StorageClass",
                &class.metadata.key(),
                EventMessage::warning("Misconfigured", note),
            );
        }
        Duration::from_millis(1000 + u64::try_from(self.rng.below(2001)).unwrap_or_default())
    }

    /// Completes the attempt for a claim, with success or failure.
    pub(super) fn complete(&mut self, cx: &mut ControllerContext<'_>, uid: &Uid, key: &NamespacedName) {
        let Some(node) = self.attempts.remove(uid) else { return };

        let objects = cx.api.objects();
        let claim = objects.persistent_volume_claims.get(key).cloned();
        let claim = claim.filter(|claim| {
            claim.metadata.uid == *uid
                && claim.spec.volume_name.is_empty()
                && claim.metadata.annotations.get(SELECTED_NODE) == node.as_ref()
        });
        // The claim was deleted, was bound, or has a different selected node.
        let Some(claim) = claim else { return };
        let class = objects.storage_classes.get(&NamespacedName::cluster(claim.class())).cloned();
        let Some(class) = class else { return };

        match self.injected_failure(uid, &class).map_or_else(|| provision(cx, &claim, &class), Err) {
            Ok(()) => _ = self.failures.remove(uid),
            Err(error) => self.fail(cx, node, &claim, &class, &error),
        }
    }

    /// Returns the failure that the StorageClass annotations inject, if any.
    fn injected_failure(&self, uid: &Uid, class: &StorageClass) -> Option<Failure> {
        let annotation = |key: &str| class.metadata.annotations.get(&Str::from(key)).map(|value| &**value);
        let n_injected = match annotation(PROVISIONING_FAILURES)? {
            "always" => u32::MAX,
            // An invalid number injects no failures.
            text => text.parse().unwrap_or_default(),
        };
        (self.n_failed(uid) < n_injected).then(|| Failure {
            code: annotation(PROVISIONING_ERROR).unwrap_or(EXHAUSTED).to_owned(),
            description: "failure injected by the StorageClass".to_owned(),
        })
    }

    fn fail(
        &mut self,
        cx: &mut ControllerContext<'_>,
        node: Option<Str>,
        claim: &PersistentVolumeClaim,
        class: &StorageClass,
        failure: &Failure,
    ) {
        let uid = &claim.metadata.uid;
        let n_failed = self.failures.entry(uid.clone()).or_default();
        let backoff = INITIAL_BACKOFF.saturating_mul(1 << (*n_failed).min(16)).min(MAX_BACKOFF);
        *n_failed = n_failed.saturating_add(1);

        let note = format!(
            "failed to provision volume with StorageClass {:?}: rpc error: code = {} desc = {}",
            class.metadata.name, failure.code, failure.description
        );
        let event = EventMessage::warning("ProvisioningFailed", note).repeatable();
        cx.log_event(NAME, "PersistentVolumeClaim", &claim.key(), event);

        if node.is_some() && failure.code == EXHAUSTED {
            let mut unselected = claim.clone();
            unselected.metadata.annotations.remove(&Str::from(SELECTED_NODE));
            cx.api.store(unselected.into());
            return;
        }

        let due = cx.now.saturating_add(backoff).saturating_add(self.attempt_duration(cx, class));
        self.attempts.insert(uid.clone(), node);
        cx.timers.set(Timer::Provision(uid.clone(), claim.key()), due);
    }
}

/// A gRPC error from a driver.
#[derive(Clone, Debug)]
struct Failure {
    code: String,
    description: String,
}

/// Annotates the claim with its provisioning driver (`setClaimProvisioner`).
fn set_claim_provisioner(cx: &mut ControllerContext<'_>, claim: &PersistentVolumeClaim, driver: &Str) {
    let mut assigned = claim.clone();
    for annotation in PROVISIONER_OF_CLAIM {
        assigned.metadata.annotations.insert(Str::from(annotation), driver.clone());
    }
    if assigned != *claim {
        cx.api.store(assigned.into());
    }
}

/// Returns the driver of a StorageClass, translating an in-tree plugin to its CSI driver.
fn driver_of(class: &StorageClass) -> Str {
    InTreePlugin::by_name(&class.provisioner)
        .map_or_else(|| class.provisioner.clone(), |plugin| Str::from(plugin.driver()))
}

/// Creates the volume for a claim.
fn provision(
    cx: &mut ControllerContext<'_>,
    claim: &PersistentVolumeClaim,
    class: &StorageClass,
) -> Result<(), Failure> {
    let driver = driver_of(class);
    let node = claim.metadata.annotations.get(SELECTED_NODE);
    let size = claim.request().unwrap_or_default();
    let capacity = consume_capacity(cx, &driver, class, node, size)?;

    let name = Str::from(format!("pvc-{:016x}", Digest::new().str(&claim.metadata.uid).finish()));
    let required = volume_node_affinity(cx, &driver, class, node, capacity.as_deref());
    let volume = PersistentVolume {
        metadata: ObjectMeta {
            name: name.clone(),
            annotations: [(Str::from(PROVISIONED_BY), driver.clone())].into_iter().collect(),
            ..ObjectMeta::default()
        },
        spec: PersistentVolumeSpec {
            capacity: [("storage".into(), size)].into_iter().collect(),
            access_modes: claim.spec.access_modes.clone(),
            claim_ref: Some(reference_to(claim)),
            storage_class_name: class.metadata.name.clone(),
            volume_mode: claim.spec.volume_mode.clone(),
            volume_attributes_class_name: claim.spec.volume_attributes_class_name.clone(),
            persistent_volume_reclaim_policy: class.reclaim_policy.as_deref().unwrap_or("Delete").to_owned(),
            node_affinity: required.map(|required| VolumeNodeAffinity { required: Some(required) }),
            csi: Some(CSIPersistentVolumeSource { driver, volume_handle: name.clone() }),
            ..PersistentVolumeSpec::default()
        },
        status: PersistentVolumeStatus::default(),
    };

    let internal = |error: String| Failure { code: "Internal".to_owned(), description: error };
    cx.api.create(volume.into(), cx.now).map_err(|error| internal(error.to_string()))?;

    let note = format!("Successfully provisioned volume {name}");
    let event = EventMessage::progress("ProvisioningSucceeded", note);
    cx.log_event(NAME, "PersistentVolumeClaim", &claim.key(), event);
    Ok(())
}

/// Returns the CSIStorageCapacity objects of a class that are accessible from `node`, or from any node if
/// `None`.
fn capacities<'a>(
    cx: &'a ControllerContext<'_>,
    class: &'a StorageClass,
    node: Option<&Str>,
) -> impl Iterator<Item = &'a Arc<CSIStorageCapacity>> {
    let labels: Option<&Labels> =
        node.and_then(|name| cx.api.objects().node(name)).map(|node| &node.metadata.labels);
    cx.api.objects().csi_storage_capacities.values().filter(move |capacity| {
        let is_accessible = || {
            let selector = capacity.node_topology.as_ref()?;
            let selector = Selector::from_label_selector(Some(selector)).ok()?;
            Some(labels.is_none_or(|labels| selector.matches(labels)))
        };
        capacity.storage_class_name == class.metadata.name && is_accessible() == Some(true)
    })
}

/// Subtracts `size` from the first capacity that fits. If none fits, fails only if the driver enables storage
/// capacity tracking.
fn consume_capacity(
    cx: &mut ControllerContext<'_>,
    driver: &Str,
    class: &StorageClass,
    node: Option<&Str>,
    size: Quantity,
) -> Result<Option<Arc<CSIStorageCapacity>>, Failure> {
    let fits = |capacity: &&Arc<CSIStorageCapacity>| {
        let is_within = |limit: Option<Quantity>| limit.is_none_or(|limit| size <= limit);
        capacity.capacity.is_some() && is_within(capacity.capacity) && is_within(capacity.maximum_volume_size)
    };
    let found = capacities(cx, class, node).find(fits).cloned();
    let Some(capacity_before) = found else {
        let driver = cx.api.objects().csi_drivers.get(&NamespacedName::cluster(driver.clone()));
        if driver.is_some_and(|driver| driver.spec.storage_capacity == Some(true)) {
            let description = format!("insufficient capacity for {size}");
            return Err(Failure { code: EXHAUSTED.to_owned(), description });
        }
        return Ok(None);
    };

    let mut reduced = CSIStorageCapacity::clone(&capacity_before);
    reduced.capacity = reduced.capacity.map(|capacity| capacity - size);
    cx.api.store(reduced.into());
    Ok(Some(capacity_before))
}

/// Adds a volume's size back to the capacity that it was most likely provisioned from.
pub(super) fn release_capacity(cx: &mut ControllerContext<'_>, volume: &PersistentVolume) {
    let key = NamespacedName::cluster(volume.spec.storage_class_name.clone());
    let Some(class) = cx.api.objects().storage_classes.get(&key).cloned() else { return };

    let affinity = volume.spec.node_affinity.as_ref().and_then(|affinity| affinity.required.as_ref());
    let mut nodes = cx.api.objects().nodes.values();
    let matches_affinity = |labels: &Labels| {
        affinity.is_none_or(|selector| {
            selector.node_selector_terms.iter().any(|term| {
                term.match_expressions.iter().all(|requirement| {
                    let value = labels.get(requirement.key.as_str());
                    value.is_some_and(|value| requirement.values.iter().any(|allowed| **allowed == **value))
                })
            })
        })
    };
    let node = nodes.find(|node| matches_affinity(&node.metadata.labels)).map(|node| node.name().clone());

    let found = capacities(cx, &class, node.as_ref()).find(|capacity| capacity.capacity.is_some()).cloned();
    let Some(capacity) = found else { return };
    let Some(size) = volume.size() else { return };

    let mut increased = CSIStorageCapacity::clone(&capacity);
    increased.capacity = increased.capacity.map(|capacity| capacity + size);
    cx.api.store(increased.into());
}

/// Returns the volume's node affinity, from the first of: the driver's topology keys on the selected node,
/// the class's allowed topologies, the topology of the capacity used. `None` means all nodes.
fn volume_node_affinity(
    cx: &ControllerContext<'_>,
    driver: &Str,
    class: &StorageClass,
    node: Option<&Str>,
    capacity: Option<&CSIStorageCapacity>,
) -> Option<NodeSelector> {
    let requirement = |key: &str, values: Vec<String>| NodeSelectorRequirement {
        key: key.to_owned(),
        operator: "In".to_owned(),
        values,
    };
    let term = |match_expressions| NodeSelectorTerm { match_expressions, match_fields: Vec::new() };

    let from_node = || {
        let name = node?;
        let labels = &cx.api.objects().node(name)?.metadata.labels;
        let csi_node = cx.api.objects().csi_nodes.get(&NamespacedName::cluster(name.clone()))?;
        let driver = csi_node.spec.drivers.iter().find(|it| it.name == *driver)?;
        let on_node = |key: &String| Some(requirement(key, vec![labels.get(key.as_str())?.to_string()]));
        let found: Vec<_> = driver.topology_keys.iter().filter_map(on_node).collect();
        (!found.is_empty()).then(|| vec![term(found)])
    };
    let from_class = || {
        let terms = class.allowed_topologies.iter().map(|allowed| {
            let expressions = allowed.match_label_expressions.iter();
            term(expressions.map(|it| requirement(&it.key, it.values.clone())).collect())
        });
        Some(terms.collect::<Vec<_>>()).filter(|terms| !terms.is_empty())
    };
    let from_capacity = || {
        let LabelSelector { match_labels, .. } = capacity?.node_topology.as_ref()?;
        let labels = match_labels.iter();
        let found: Vec<_> = labels.map(|(key, value)| requirement(key, vec![value.to_string()])).collect();
        (!found.is_empty()).then(|| vec![term(found)])
    };

    let node_selector_terms = from_node().or_else(from_class).or_else(from_capacity)?;
    Some(NodeSelector { node_selector_terms })
}
