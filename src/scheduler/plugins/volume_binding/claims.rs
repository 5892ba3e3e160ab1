//! The claims of a pod, grouped by binding state.
//!
//! PreFilter looks up everything that Filter needs, so that the result of Filter depends only on the node. The dry
//! runs of preemption come later, and see the storage objects that have changed since.

use std::fmt;
use std::sync::Arc;

use crate::plugins::helper::ephemeral;
use crate::plugins::helper::volumes::{self, EPHEMERAL, Volume, claim_name, has};
use schedscope_api::objects::{PersistentVolumeClaim, Pod, StorageClass};
use schedscope_api::{NamespacedName, ObjectStore, Str};

use super::annotations::{BIND_COMPLETED, SELECTED_NODE};
use super::assume_cache::{Assumed, VolumeState};
use super::error::{UnmatchableClaim, UnusableClaim, VolumeError};
use super::matching::Candidates;
use super::provisioning::{Provisioning, required_bytes};
use super::volumes::{MigratedPlugins, ParsedVolume, VolumeIndex};

/// A pod's reference to a claim.
struct ClaimRef {
    name: String,
    /// Whether the claim belongs to a generic ephemeral volume.
    is_ephemeral: bool,
}

fn claim_of(pod: &Pod, volume: &Volume) -> Option<ClaimRef> {
    if let Some(name) = claim_name(volume) {
        return Some(ClaimRef { name: name.to_owned(), is_ephemeral: false });
    }
    has(volume, EPHEMERAL)
        .then(|| ClaimRef { name: ephemeral::claim_name(pod, volumes::name(volume)), is_ephemeral: true })
}

impl ClaimRef {
    fn key(&self, pod: &Pod) -> NamespacedName {
        NamespacedName::new(pod.metadata.namespace.clone(), self.name.as_str())
    }

    fn check_owner(&self, pod: &Pod, claim: &PersistentVolumeClaim) -> Result<(), ephemeral::NotOwner> {
        if self.is_ephemeral { ephemeral::check_is_for_pod(pod, claim) } else { Ok(()) }
    }
}

/// Returns the keys of the pod's claims, one for each volume that has a claim.
///
/// # Errors
/// Returns an error for the first claim that is missing, lost, being deleted or owned by another pod. No node
/// can resolve that.
pub(crate) fn usable_claims(pod: &Pod, objects: &ObjectStore) -> Result<Vec<NamespacedName>, UnusableClaim> {
    let usable = |used: ClaimRef| {
        let key = used.key(pod);
        match objects.persistent_volume_claims.get(&key) {
            None if used.is_ephemeral => Err(UnusableClaim::NotCreated(key.name)),
            None => Err(UnusableClaim::NotFound(key.name)),
            Some(claim) if claim.status.phase == "Lost" => {
                Err(UnusableClaim::Lost { claim: key.name, volume: claim.spec.volume_name.clone() })
            }
            Some(claim) if claim.metadata.deletion_timestamp.is_some() => {
                Err(UnusableClaim::Deleting(key.name))
            }
            Some(claim) => used.check_owner(pod, claim).map(|()| key).map_err(UnusableClaim::from),
        }
    };
    pod.spec.volumes.iter().filter_map(|volume| claim_of(pod, volume)).map(usable).collect()
}

/// Whether the controller has finished binding the claim.
pub(crate) fn is_fully_bound(claim: &PersistentVolumeClaim) -> bool {
    !claim.spec.volume_name.is_empty() && claim.metadata.annotations.contains_key(BIND_COMPLETED)
}

/// Whether PreBind has nothing to do for the pod. True for a pod without claims.
pub(crate) fn are_all_bound(pod: &Pod, objects: &ObjectStore, assumed: &Assumed) -> bool {
    pod.spec.volumes.iter().filter_map(|volume| claim_of(pod, volume)).all(|used| {
        let claim = assumed.claim(objects, &used.key(pod));
        claim.is_some_and(|claim| is_fully_bound(claim) && used.check_owner(pod, claim).is_ok())
    })
}

/// A bound claim and its volume.
#[derive(Clone, Debug)]
pub struct BoundClaim {
    pub claim: Arc<PersistentVolumeClaim>,
    /// The volume, or `None` if it does not exist.
    pub volume: Option<Arc<ParsedVolume>>,
}

/// A claim with delayed binding, which is bound once its pod has a node.
#[derive(Clone, Debug)]
pub struct DelayedClaim {
    pub claim: Arc<PersistentVolumeClaim>,
    /// The selected node, if provisioning has already started.
    pub selected_node: Option<Str>,
    /// The candidate volumes, or the error from determining them.
    pub candidates: Result<Candidates, UnmatchableClaim>,
    /// The requirements for provisioning a volume.
    pub provisioning: Provisioning,
    /// The class from which `provisioning` was derived.
    class: Arc<StorageClass>,
    /// The capacity that the driver of the class required then.
    required_bytes: Option<i64>,
}

impl DelayedClaim {
    fn current_class<'a>(&self, objects: &'a ObjectStore) -> Option<&'a Arc<StorageClass>> {
        objects.storage_classes.get(&self.class.metadata.key())
    }

    fn has_same_class_and_driver(&self, objects: &ObjectStore) -> bool {
        self.current_class(objects).is_some_and(|class| Arc::ptr_eq(class, &self.class))
            && required_bytes(&self.claim, &self.class, objects) == self.required_bytes
    }
}

/// An unbound claim with immediate binding, which must be bound before its pod can be scheduled.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnboundClaim {
    /// The claim.
    pub claim: NamespacedName,
    /// The reason why its binding is not delayed.
    pub reason: ImmediateBindingReason,
}

/// The reason why a claim uses immediate binding.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ImmediateBindingReason {
    /// The claim sets `volumeName`.
    NamesVolume(Str),
    /// The claim has no StorageClass.
    NoClass,
    /// The claim's StorageClass does not exist.
    ClassMissing(Str),
    /// The claim's StorageClass has the binding mode `Immediate`.
    Class(Str),
}

impl fmt::Display for UnboundClaim {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let claim = &self.claim;
        match &self.reason {
            ImmediateBindingReason::NamesVolume(volume) => {
                write!(f, "{claim} names volume {volume}, and the binding is not complete")
            }
            ImmediateBindingReason::NoClass => write!(f, "{claim} has no class and no volume"),
            ImmediateBindingReason::ClassMissing(class) => {
                write!(f, "{claim} has no volume, and its class {class} does not exist")
            }
            ImmediateBindingReason::Class(class) => {
                write!(f, "{claim} has no volume, and its class {class} uses Immediate binding")
            }
        }
    }
}

impl UnboundClaim {
    fn of(claim: &PersistentVolumeClaim, objects: &ObjectStore) -> Self {
        let class = Str::from(claim.class());
        let reason = if !claim.spec.volume_name.is_empty() {
            ImmediateBindingReason::NamesVolume(claim.spec.volume_name.clone())
        } else if class.is_empty() {
            ImmediateBindingReason::NoClass
        } else if objects.storage_classes.contains_key(&NamespacedName::cluster(class.clone())) {
            ImmediateBindingReason::Class(class)
        } else {
            ImmediateBindingReason::ClassMissing(class)
        };
        Self { claim: claim.metadata.key(), reason }
    }
}

/// The claims of a pod.
#[derive(Clone, Debug, Default)]
pub struct PodVolumeClaims {
    /// The volumes and capacities at PreFilter, kept for explanations.
    pub index: Arc<VolumeIndex>,
    /// The profile's assume cache at PreFilter, kept for explanations.
    pub assumed: Assumed,
    /// The in-tree plugins that each node has migrated to CSI.
    pub migrated: MigratedPlugins,
    pub bound: Vec<BoundClaim>,
    /// The claims with delayed binding, in the order of the pod's volumes.
    pub delayed: Vec<DelayedClaim>,
    /// Indices into `delayed`, in the order of evaluation: claims with a selected node, then the others by ascending
    /// storage request.
    pub order: Vec<usize>,
    /// The unbound claims with immediate binding.
    pub unbound_immediate: Vec<UnboundClaim>,
}

impl PodVolumeClaims {
    /// Groups the claims named by `keys` by their state, taking the assume cache of `profile` into account.
    ///
    /// # Errors
    /// Returns an error if an unbound claim has a StorageClass without a binding mode.
    pub fn of(
        keys: &[NamespacedName],
        objects: &ObjectStore,
        state: &VolumeState,
        profile: &str,
        has_attributes_classes: bool,
    ) -> Result<Self, VolumeError> {
        let index = &state.index;
        let assumed = state.assumed(profile);

        let (bound, unbound): (Vec<_>, Vec<_>) = keys
            .iter()
            .filter_map(|key| assumed.claim(objects, key))
            .cloned()
            .partition(|claim| is_fully_bound(claim));
        let bound = bound
            .into_iter()
            .map(|claim| BoundClaim { volume: index.volume(&claim.spec.volume_name).cloned(), claim });

        let mut delayed = Vec::new();
        let mut unbound_immediate = Vec::new();
        for claim in unbound {
            let class = Some(claim.class()).filter(|name| !name.is_empty());
            let class = class.and_then(|name| objects.storage_classes.get(&NamespacedName::cluster(name)));
            match class.map(|class| (class, class.volume_binding_mode.as_deref())) {
                Some((_, None)) => return Err(VolumeError::NoBindingMode(claim.class().into())),
                Some((class, Some("WaitForFirstConsumer"))) if claim.spec.volume_name.is_empty() => {
                    delayed.push(DelayedClaim {
                        selected_node: claim.metadata.annotations.get(SELECTED_NODE).cloned(),
                        candidates: Candidates::of(&claim, index, assumed, has_attributes_classes),
                        provisioning: Provisioning::of(&claim, class, objects, index),
                        class: Arc::clone(class),
                        required_bytes: required_bytes(&claim, class, objects),
                        claim,
                    });
                }
                _ => unbound_immediate.push(UnboundClaim::of(&claim, objects)),
            }
        }

        let mut order: Vec<usize> = (0..delayed.len()).collect();
        // DIVERGES: Among more than 12 unbound claims of one pod, kube-scheduler's unstable sort can reorder those of
        // equal size; here they keep the order of the pod's volumes, so they can get different PersistentVolumes.
        order.sort_by_key(|position| {
            let DelayedClaim { claim, selected_node, .. } = &delayed[*position];
            selected_node.is_none().then(|| claim.request().unwrap_or_default())
        });

        Ok(Self {
            index: Arc::clone(index),
            assumed: assumed.clone(),
            migrated: index.migrated.clone(),
            bound: bound.collect(),
            delayed,
            order,
            unbound_immediate,
        })
    }

    /// Returns these claims with the current bound volumes, classes, drivers and capacities, or `None` if none has
    /// changed since PreFilter. As in kube-scheduler, the claims and their candidate volumes stay those of PreFilter.
    pub(super) fn refreshed(&self, objects: &ObjectStore, index: &Arc<VolumeIndex>) -> Option<Self> {
        let has_same_classes = self.delayed.iter().all(|delayed| delayed.has_same_class_and_driver(objects));
        if has_same_classes && Arc::ptr_eq(index, &self.index) {
            return None;
        }

        let mut claims = Self { migrated: index.migrated.clone(), ..self.clone() };
        for bound in &mut claims.bound {
            bound.volume = index.volume(&bound.claim.spec.volume_name).cloned();
        }
        for delayed in &mut claims.delayed {
            delayed.provisioning = match delayed.current_class(objects) {
                Some(class) => Provisioning::of(&delayed.claim, class, objects, index),
                None => Provisioning::ClassDeleted,
            };
        }
        Some(claims)
    }

    /// Drops the copies that only explanations read. While they are held, every change of a volume copies a table.
    pub(crate) fn forget_evidence(&mut self) {
        self.index = Arc::default();
        self.assumed = Assumed::default();
    }
}
