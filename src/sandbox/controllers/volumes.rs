//! The PV controller: binds claims to volumes and releases volumes.
//!
//! Follows `pkg/controller/volume/persistentvolume/pv_controller.go`. A `WaitForFirstConsumer` claim is bound
//! only to a volume that is pre-bound to it, manually or by a provisioner or the scheduler. Not implemented:
//! recycling, migration annotations and the handling of failed volumes.

use std::collections::BTreeSet;
use std::sync::Arc;

use schedscope_api::objects::{ObjectReference, PersistentVolume, PersistentVolumeClaim};
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Kind, NamespacedName, Object, Rng, Str};
use schedscope_scheduler::plugins::volume_binding::{
    BIND_COMPLETED, BOUND_BY_CONTROLLER, ClaimRequirements, Match, SELECTED_NODE, is_bound_to,
};

use super::context::{Controller, ControllerContext, Item};
use super::event_log::EventMessage;
use super::provisioner::{self, Provisioner};
use super::timers::Timer;
use crate::store::admission::default_class_for;

const NAME: &str = "persistentvolume-controller";

/// The result of reconciling a claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    /// The claim is waiting for a volume or a StorageClass.
    Pending,
    /// There is nothing to do until the claim itself changes.
    Done,
}

#[derive(Clone, Debug)]
pub(super) struct VolumeController {
    pub provisioner: Provisioner,
    /// Claims that no volume matches and no provisioner serves. Retried when volumes or StorageClasses change.
    waiting: BTreeSet<NamespacedName>,
}

impl VolumeController {
    pub(super) fn new(seed: u64) -> Self {
        Self { provisioner: Provisioner::new(Rng::new(seed)), waiting: BTreeSet::new() }
    }

    /// Queues the waiting claims after a change to a class or to one of its volumes. A settled claim is queued
    /// only if it has that class, or none.
    fn retry_waiting(&mut self, cx: &mut ControllerContext<'_>, class: &str) {
        for key in std::mem::take(&mut self.waiting) {
            let claim = cx.api.objects().persistent_volume_claims.get(&key);
            if claim.is_some_and(|claim| claim.class() == class || claim.spec.storage_class_name.is_none()) {
                cx.settled.release(Kind::PersistentVolumeClaim, &key);
            }
            cx.queue.insert(Item::VolumeClaim(key));
        }
    }
}

impl Controller for VolumeController {
    fn observe(&mut self, cx: &mut ControllerContext<'_>, event: &WatchEvent) {
        match (event.object(), matches!(event, WatchEvent::Deleted(_))) {
            (Object::PersistentVolumeClaim(claim), is_deleted) => {
                if is_deleted {
                    self.waiting.remove(&claim.key());
                }
                if !matches!(event, WatchEvent::Added(_)) {
                    cx.settled.release(Kind::PersistentVolumeClaim, &claim.key());
                }
                cx.queue.insert(Item::VolumeClaim(claim.key()));
            }
            (Object::PersistentVolume(volume), is_deleted) => {
                let key = volume.metadata.key();
                if !matches!(event, WatchEvent::Added(_)) {
                    cx.settled.release(Kind::PersistentVolume, &key);
                }

                match (&volume.spec.claim_ref, is_deleted) {
                    (Some(claim), true) => wake_claim(cx, claim.key()),
                    (None, false) => self.retry_waiting(cx, volume.class()),
                    (Some(_), false) | (None, true) => {}
                }
                cx.queue.insert(Item::Volume(key));
            }
            (Object::StorageClass(class), false) => self.retry_waiting(cx, &class.metadata.name),
            _ => {}
        }
    }

    fn reconcile(&mut self, cx: &mut ControllerContext<'_>, item: &Item) {
        match item {
            Item::Volume(key) if !cx.settled.contains(Kind::PersistentVolume, key) => sync_volume(cx, key),
            Item::VolumeClaim(key) if sync_claim(cx, &mut self.provisioner, key) == Outcome::Pending => {
                self.waiting.insert(key.clone());
            }
            _ => {}
        }
    }

    fn on_timer(&mut self, cx: &mut ControllerContext<'_>, timer: &Timer) {
        if let Timer::Provision(uid, claim) = timer {
            self.provisioner.complete(cx, uid, claim);
        }
    }
}

/// Queues a claim, even if it is settled.
fn wake_claim(cx: &mut ControllerContext<'_>, key: NamespacedName) {
    cx.settled.release(Kind::PersistentVolumeClaim, &key);
    cx.queue.insert(Item::VolumeClaim(key));
}

fn sync_claim(
    cx: &mut ControllerContext<'_>,
    provisioner: &mut Provisioner,
    key: &NamespacedName,
) -> Outcome {
    let Some(claim) = cx.api.objects().persistent_volume_claims.get(key).cloned() else {
        release_volumes_of(cx, key);
        return Outcome::Done;
    };

    let is_bound = claim.metadata.annotations.contains_key(BIND_COMPLETED);
    if cx.settled.contains(Kind::PersistentVolumeClaim, key) {
        return if is_bound { Outcome::Done } else { Outcome::Pending };
    }
    if is_bound {
        sync_bound(cx, &claim);
        return Outcome::Done;
    }
    if claim.metadata.deletion_timestamp.is_some() {
        return Outcome::Done;
    }

    if claim.spec.volume_name.is_empty() {
        sync_unbound(cx, provisioner, &claim)
    } else {
        sync_prebound(cx, &claim)
    }
}

/// Reconciles a claim whose binding has completed.
fn sync_bound(cx: &mut ControllerContext<'_>, claim: &Arc<PersistentVolumeClaim>) {
    let key = NamespacedName::cluster(claim.spec.volume_name.clone());
    let volume = cx.api.objects().persistent_volumes.get(&key).cloned();
    let (reason, note) = match volume {
        None if claim.spec.volume_name.is_empty() => {
            ("ClaimLost", "Bound claim has lost reference to PersistentVolume. Data on the volume is lost!")
        }
        None => ("ClaimLost", "Bound claim has lost its PersistentVolume. Data on the volume is lost!"),
        Some(volume) if volume.spec.claim_ref.is_some() && !is_bound_to(&volume, claim) => {
            ("ClaimMisbound", "Two claims are bound to the same volume, this one is bound incorrectly")
        }
        Some(volume) => return bind(cx, &volume, claim),
    };

    if claim.status.phase != "Lost" {
        let mut lost = PersistentVolumeClaim::clone(claim);
        lost.status.phase = "Lost".to_owned();
        cx.api.store(lost.into());
        cx.log_event(NAME, "PersistentVolumeClaim", &claim.key(), EventMessage::warning(reason, note));
    }
}

/// Reconciles an unbound claim that does not name a volume.
fn sync_unbound(
    cx: &mut ControllerContext<'_>,
    provisioner: &mut Provisioner,
    claim: &Arc<PersistentVolumeClaim>,
) -> Outcome {
    let key = claim.key();
    let is_delayed = is_delayed(cx, claim);
    match ClaimRequirements::new(claim).map(|requirements| best_match(cx, &requirements, is_delayed)) {
        Ok(Some(volume)) => {
            bind(cx, &volume, claim);
            return Outcome::Done;
        }
        Ok(None) => {}
        Err(error) => {
            let event = EventMessage::warning("FailedBinding", error.to_string());
            cx.log_event(NAME, "PersistentVolumeClaim", &key, event);
            return Outcome::Done;
        }
    }

    if let Some(class) = default_class_for(cx.api.objects(), claim) {
        let mut with_class = PersistentVolumeClaim::clone(claim);
        with_class.spec.storage_class_name = Some(class.clone());
        cx.api.store(with_class.into());
        let note = format!("gets the default class {class}");
        cx.log_event(NAME, "PersistentVolumeClaim", &key, EventMessage::progress("Classified", note));
        return Outcome::Done;
    }

    let has_node = claim.metadata.annotations.contains_key(SELECTED_NODE);
    if is_delayed && !has_node {
        // Wait for the scheduler to select a node.
        return Outcome::Pending;
    }
    if claim.class().is_empty() {
        let note = "no persistent volumes available for this claim and no storage class is set";
        cx.log_event(NAME, "PersistentVolumeClaim", &key, EventMessage::normal("FailedBinding", note));
        return Outcome::Pending;
    }

    if provisioner.start(cx, claim) { Outcome::Done } else { Outcome::Pending }
}

/// Reconciles an unbound claim that names a volume.
fn sync_prebound(cx: &mut ControllerContext<'_>, claim: &Arc<PersistentVolumeClaim>) -> Outcome {
    let name = &claim.spec.volume_name;
    let key = NamespacedName::cluster(name.clone());
    let Some(volume) = cx.api.objects().persistent_volumes.get(&key).cloned() else {
        return Outcome::Pending;
    };

    let mismatch = match &volume.spec.claim_ref {
        Some(_) if is_bound_to(&volume, claim) => None,
        Some(_) => Some(("FailedBinding", format!("volume {name:?} already bound to a different claim."))),
        None => volume_mismatch(&volume, claim)
            .map(|cause| ("VolumeMismatch", format!("Cannot bind to requested volume {name:?}: {cause}"))),
    };
    if let Some((reason, note)) = mismatch {
        cx.log_event(NAME, "PersistentVolumeClaim", &claim.key(), EventMessage::warning(reason, note));
        return Outcome::Pending;
    }

    bind(cx, &volume, claim);
    Outcome::Done
}

/// Returns why the named volume does not satisfy the claim (`checkVolumeSatisfyClaim`).
fn volume_mismatch(volume: &PersistentVolume, claim: &PersistentVolumeClaim) -> Option<String> {
    let volume_mode = volume.spec.volume_mode.as_deref().unwrap_or("Filesystem");
    let claim_mode = claim.spec.volume_mode.as_deref().unwrap_or("Filesystem");
    let has_mode = |mode: &String| volume.spec.access_modes.contains(mode);

    if volume.metadata.deletion_timestamp.is_some() {
        Some(format!("the volume is marked for deletion {:?}", volume.metadata.name))
    } else if volume.size().unwrap_or_default() < claim.request().unwrap_or_default() {
        Some("requested PV is too small".to_owned())
    } else if &**volume.class() != claim.class() {
        Some("storageClassName does not match".to_owned())
    } else if volume.spec.volume_attributes_class_name.as_deref().unwrap_or_default()
        != claim.spec.volume_attributes_class_name.as_deref().unwrap_or_default()
    {
        Some("volumeAttributesClassName does not match".to_owned())
    } else if volume_mode != claim_mode {
        Some("incompatible volumeMode".to_owned())
    } else if !claim.spec.access_modes.iter().all(has_mode) {
        Some("incompatible accessMode".to_owned())
    } else {
        None
    }
}

/// Whether the claim's StorageClass uses `WaitForFirstConsumer`.
fn is_delayed(cx: &ControllerContext<'_>, claim: &PersistentVolumeClaim) -> bool {
    let class = cx.api.objects().storage_classes.get(&NamespacedName::cluster(claim.class()));
    class.is_some_and(|class| class.volume_binding_mode.as_deref() == Some("WaitForFirstConsumer"))
}

/// Returns the volume that is pre-bound to the claim. Otherwise, unless binding is delayed, returns the
/// smallest of the matching volumes with the fewest access modes.
fn best_match(
    cx: &ControllerContext<'_>,
    requirements: &ClaimRequirements<'_>,
    is_delayed: bool,
) -> Option<Arc<PersistentVolume>> {
    let mut available = Vec::new();
    for volume in cx.api.objects().persistent_volumes.values() {
        match requirements.check(volume) {
            Ok(Match::Reserved) => return Some(Arc::clone(volume)),
            Ok(Match::Available) if !is_delayed => available.push(volume),
            Ok(Match::Available) | Err(_) => {}
        }
    }

    available
        .into_iter()
        .min_by_key(|it| (it.spec.access_modes.len(), it.size().unwrap_or_default()))
        .cloned()
}

/// Binds a volume and a claim to each other. Writes only the objects that change.
fn bind(cx: &mut ControllerContext<'_>, volume: &Arc<PersistentVolume>, claim: &Arc<PersistentVolumeClaim>) {
    let mut bound = PersistentVolume::clone(volume);
    let was_reserved = is_bound_to(volume, claim);
    let is_complete =
        volume.spec.claim_ref.as_ref().is_some_and(|reference| reference.uid == claim.metadata.uid);
    if !is_complete {
        bound.spec.claim_ref = Some(reference_to(claim));
    }
    if !was_reserved {
        annotate(&mut bound.metadata.annotations, BOUND_BY_CONTROLLER, "yes");
    }
    "Bound".clone_into(&mut bound.status.phase);

    let mut bound_claim = PersistentVolumeClaim::clone(claim);
    if bound_claim.spec.volume_name != volume.metadata.name {
        bound_claim.spec.volume_name = volume.metadata.name.clone();
        annotate(&mut bound_claim.metadata.annotations, BOUND_BY_CONTROLLER, "yes");
    }
    annotate(&mut bound_claim.metadata.annotations, BIND_COMPLETED, "yes");
    "Bound".clone_into(&mut bound_claim.status.phase);
    bound_claim.status.access_modes.clone_from(&volume.spec.access_modes);
    bound_claim.status.capacity.clone_from(&volume.spec.capacity);

    if bound != **volume {
        cx.api.store(bound.into());
    }
    if bound_claim != **claim {
        let is_first_binding = !claim.metadata.annotations.contains_key(BIND_COMPLETED);
        cx.api.store(bound_claim.into());
        if is_first_binding {
            let note = format!("is bound to volume {}", volume.metadata.name);
            cx.log_event(NAME, "PersistentVolumeClaim", &claim.key(), EventMessage::progress("Bound", note));
        }
    }
}

/// Returns the `claimRef` for a claim.
pub(super) fn reference_to(claim: &PersistentVolumeClaim) -> ObjectReference {
    ObjectReference {
        kind: "PersistentVolumeClaim".to_owned(),
        api_version: "v1".to_owned(),
        namespace: claim.metadata.namespace.clone(),
        name: claim.metadata.name.clone(),
        uid: claim.metadata.uid.clone(),
        resource_version: claim.metadata.resource_version.clone(),
    }
}

fn annotate(annotations: &mut schedscope_api::objects::Labels, key: &str, value: &str) {
    annotations.entry(Str::from(key)).or_insert_with(|| Str::from(value));
}

/// Queues the volumes that were bound to a deleted claim.
fn release_volumes_of(cx: &mut ControllerContext<'_>, claim: &NamespacedName) {
    let volumes = cx.api.objects().persistent_volumes.iter();
    let bound =
        volumes.filter(|(_, volume)| volume.spec.claim_ref.as_ref().is_some_and(|it| it.key() == *claim));
    for (key, _) in bound {
        cx.settled.release(Kind::PersistentVolume, key);
        cx.queue.insert(Item::Volume(key.clone()));
    }
}

fn sync_volume(cx: &mut ControllerContext<'_>, key: &NamespacedName) {
    let Some(volume) = cx.api.objects().persistent_volumes.get(key).cloned() else { return };
    let Some(reference) = volume.spec.claim_ref.clone() else { return set_phase(cx, &volume, "Available") };
    let claim_key = reference.key();

    if reference.uid.is_empty() {
        set_phase(cx, &volume, "Available");
        // A claim that is created later finds the volume in its own sync.
        if cx.api.objects().persistent_volume_claims.contains_key(&claim_key) {
            wake_claim(cx, claim_key);
        }
        return;
    }

    let claim = cx.api.objects().persistent_volume_claims.get(&claim_key);
    match claim.filter(|claim| claim.metadata.uid == reference.uid) {
        None => release(cx, &volume),
        Some(claim) if claim.spec.volume_name.is_empty() => wake_claim(cx, claim_key),
        Some(claim) if claim.spec.volume_name == volume.metadata.name => set_phase(cx, &volume, "Bound"),
        Some(_) if provisioner::is_dynamic_and_deletable(&volume) => release(cx, &volume),
        Some(_) => unbind(cx, &volume),
    }
}

fn set_phase(cx: &mut ControllerContext<'_>, volume: &Arc<PersistentVolume>, phase: &str) {
    if volume.status.phase != phase {
        let mut volume = PersistentVolume::clone(volume);
        phase.clone_into(&mut volume.status.phase);
        cx.api.store(volume.into());
    }
}

/// Unbinds a volume whose claim is bound to another volume. A `claimRef` that the user set keeps the claim's
/// name.
fn unbind(cx: &mut ControllerContext<'_>, volume: &Arc<PersistentVolume>) {
    let mut free = PersistentVolume::clone(volume);
    if free.metadata.annotations.remove(&Str::from(BOUND_BY_CONTROLLER)).is_some() {
        free.spec.claim_ref = None;
    } else if let Some(reference) = &mut free.spec.claim_ref {
        reference.uid = Str::from("");
        reference.resource_version.clear();
    }
    "Available".clone_into(&mut free.status.phase);
    cx.api.store(free.into());
    let key = volume.metadata.key();
    let event = EventMessage::progress("Unbound", "is available again: its claim is bound to another volume");
    cx.log_event(NAME, "PersistentVolume", &key, event);
}

/// Handles a volume whose claim is gone: deletes it, or marks it Released and retains its data.
fn release(cx: &mut ControllerContext<'_>, volume: &Arc<PersistentVolume>) {
    let key = volume.metadata.key();
    if provisioner::is_dynamic_and_deletable(volume) {
        provisioner::release_capacity(cx, volume);
        cx.api.remove(Kind::PersistentVolume, &key);
        let event = EventMessage::progress("Deleted", "is deleted: its claim was deleted");
        cx.log_event(NAME, "PersistentVolume", &key, event);
    } else if volume.status.phase != "Released" && volume.status.phase != "Failed" {
        set_phase(cx, volume, "Released");
        let note = "is released: its claim was deleted, the data is retained";
        cx.log_event(NAME, "PersistentVolume", &key, EventMessage::progress("Released", note));
    }
}
