//! Plans the volumes of a pod on one node, and reserves that plan in the assume cache.
//!
//! A bound claim only restricts the nodes. A claim with `volumeBindingMode: WaitForFirstConsumer` gets an existing
//! PersistentVolume if one matches and a dynamically provisioned one otherwise ("Volume binding mode" and "Storage
//! Capacity" in the Kubernetes documentation).

use std::sync::Arc;

use crate::framework::saved::saved_struct;
use crate::framework::{Reason, ReasonCode};
use schedscope_api::objects::{
    CSIStorageCapacity, Labels, Node, ObjectReference, PersistentVolume, PersistentVolumeClaim,
};
use schedscope_api::{Kind, ObjectStore, Str};

use super::annotations::{BOUND_BY_CONTROLLER, SELECTED_NODE};
use super::assume_cache::Assumed;
use super::claims::{BoundClaim, DelayedClaim, PodVolumeClaims};
use super::error::VolumeError;
use super::matching::is_bound_to;
use super::provisioning::{Provisioned, Provisioning};

/// The node affinity of a bound volume excludes the node.
pub(crate) const NODE_CONFLICT: &str = "node(s) didn't match PersistentVolume's node affinity";
/// No existing volume matches a claim, and none can be provisioned.
pub(crate) const BIND_CONFLICT: &str = "node(s) didn't find available persistent volumes to bind";
/// No CSIStorageCapacity is large enough for a new volume.
pub(crate) const NOT_ENOUGH_SPACE: &str = "node(s) did not have enough free storage";
/// A claim is bound to a volume that does not exist.
pub(crate) const VOLUME_MISSING: &str =
    "node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)";

/// The reason why a claim cannot be used on a node. Conflicts are reported in the order of the variants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Conflict {
    NodeAffinity,
    NoVolume,
    NoCapacity,
    VolumeMissing,
}

impl Conflict {
    const fn reason(self) -> Reason {
        match self {
            Self::NodeAffinity => Reason::fixed(ReasonCode::VolumeNodeConflict, NODE_CONFLICT),
            Self::NoVolume => Reason::fixed(ReasonCode::NoVolumeToBind, BIND_CONFLICT),
            Self::NoCapacity => Reason::fixed(ReasonCode::NotEnoughStorage, NOT_ENOUGH_SPACE),
            Self::VolumeMissing => Reason::fixed(ReasonCode::VolumeMissing, VOLUME_MISSING),
        }
    }
}

/// An existing volume chosen for a claim.
#[derive(Clone, Debug, PartialEq)]
pub struct Binding {
    /// The volume. After Reserve, its `claimRef` refers to the claim.
    pub volume: Arc<PersistentVolume>,
    pub claim: Arc<PersistentVolumeClaim>,
}

/// A claim whose volume is provisioned dynamically.
#[derive(Clone, Debug, PartialEq)]
pub struct Provision {
    /// The claim. After Reserve, it has the selected-node annotation.
    pub claim: Arc<PersistentVolumeClaim>,
    /// The capacity that the volume fits in, if the driver publishes capacities. Reserve clears it.
    pub capacity: Option<Arc<CSIStorageCapacity>>,
}

/// The plan for the unbound claims of a pod on one node.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct PodVolumes {
    /// Claims that get an existing volume.
    pub bindings: Vec<Binding>,
    /// Claims that get a new volume.
    pub provisions: Vec<Provision>,
}

/// The result of Filter for one node.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct VolumeEvaluation {
    /// The reasons for rejecting the node. Empty if it is feasible.
    pub reasons: Vec<Reason>,
    /// The plan. For a rejected node it can be incomplete.
    pub volumes: PodVolumes,
}

/// The source of the volume for one unbound claim.
enum Source {
    Existing(Binding),
    New(Provision),
    Unavailable(Conflict),
}

/// Chooses the source on a node with these labels. `taken` names the volumes chosen for the pod's other claims.
fn choose_source(delayed: &DelayedClaim, labels: &Labels, taken: &[Str]) -> Result<Source, VolumeError> {
    let claim = Arc::clone(&delayed.claim);
    // Provisioning has already started for a claim with a selected node.
    if delayed.selected_node.is_none()
        && let Some(candidate) = delayed.candidates.as_ref().map_err(Clone::clone)?.find(labels, taken)
    {
        return Ok(Source::Existing(Binding { volume: Arc::clone(&candidate.volume), claim }));
    }

    if matches!(delayed.provisioning, Provisioning::ClassDeleted) {
        return Err(VolumeError::ClassDeleted(claim.class().into()));
    }
    Ok(match delayed.provisioning.check(labels) {
        Provisioned::Yes(capacity) => Source::New(Provision { claim, capacity }),
        Provisioned::NotSupported | Provisioned::WrongTopology => Source::Unavailable(Conflict::NoVolume),
        Provisioned::NoCapacity => Source::Unavailable(Conflict::NoCapacity),
    })
}

/// Evaluates the claims on a node. At most two reasons are reported: the first conflict of a bound claim and the
/// first of an unbound one.
///
/// # Errors
/// Returns an error if a volume cannot be translated to CSI or a claim's selector cannot be parsed.
pub(crate) fn evaluate_node(claims: &PodVolumeClaims, node: &Node) -> Result<VolumeEvaluation, VolumeError> {
    let from_bound =
        claims.bound.iter().find_map(|bound| bound_conflict(claims, bound, node).transpose()).transpose()?;
    let (volumes, from_unbound) = plan_unbound(claims, node)?;
    let mut conflicts = [from_bound, from_unbound];
    conflicts.sort_unstable();
    Ok(VolumeEvaluation { reasons: conflicts.into_iter().flatten().map(Conflict::reason).collect(), volumes })
}

/// Returns whether [`evaluate_node`] reads nothing of the node, because no claim has a volume or can get one anywhere.
pub(crate) fn is_same_on_all_nodes(claims: &PodVolumeClaims) -> bool {
    let has_no_source = |delayed: &DelayedClaim| {
        delayed.selected_node.is_none()
            && delayed.candidates.as_ref().is_ok_and(|candidates| candidates.n_volumes() == 0)
            && matches!(delayed.provisioning, Provisioning::NotSupported)
    };
    claims.bound.is_empty() && !claims.delayed.is_empty() && claims.delayed.iter().all(has_no_source)
}

fn bound_conflict(
    claims: &PodVolumeClaims,
    bound: &BoundClaim,
    node: &Node,
) -> Result<Option<Conflict>, VolumeError> {
    let Some(volume) = &bound.volume else { return Ok(Some(Conflict::VolumeMissing)) };
    let affinity = claims.migrated.node_affinity_on(node.name(), volume)?;
    Ok(affinity.check(&node.metadata.labels).is_err().then_some(Conflict::NodeAffinity))
}

/// Chooses a source for every unbound claim, and returns the plan with the first conflict.
fn plan_unbound(
    claims: &PodVolumeClaims,
    node: &Node,
) -> Result<(PodVolumes, Option<Conflict>), VolumeError> {
    let mut plan = PodVolumes::default();
    let mut selected_nodes = claims.delayed.iter().filter_map(|delayed| delayed.selected_node.as_ref());
    if selected_nodes.any(|selected| selected != node.name()) {
        return Ok((plan, Some(Conflict::NoVolume)));
    }

    let mut taken = Vec::new();
    let mut first_conflict = None;
    for delayed in claims.order.iter().filter_map(|index| claims.delayed.get(*index)) {
        match choose_source(delayed, &node.metadata.labels, &taken)? {
            Source::Existing(binding) => {
                taken.push(binding.volume.name().clone());
                plan.bindings.push(binding);
            }
            Source::New(provision) => plan.provisions.push(provision),
            Source::Unavailable(conflict) => first_conflict = first_conflict.or(Some(conflict)),
        }
    }

    if first_conflict.is_some() {
        plan.provisions.clear();
    }
    Ok((plan, first_conflict))
}

impl Binding {
    /// Returns the binding with the volume's `claimRef` set, and stores a changed volume in the assume cache.
    fn reserve(&self, objects: &ObjectStore, assumed: &mut Assumed) -> Result<Self, VolumeError> {
        let claim = &self.claim.metadata;
        let is_pre_bound = is_bound_to(&self.volume, &self.claim);
        if is_pre_bound && self.volume.spec.claim_ref.as_ref().is_some_and(|target| target.uid == claim.uid) {
            return Ok(self.clone());
        }

        let mut reserved = self.clone();
        let volume = Arc::make_mut(&mut reserved.volume);
        volume.spec.claim_ref = Some(ObjectReference {
            kind: Kind::PersistentVolumeClaim.as_str().to_owned(),
            api_version: Kind::PersistentVolumeClaim.api_version().to_owned(),
            namespace: claim.namespace.clone(),
            name: claim.name.clone(),
            uid: claim.uid.clone(),
            resource_version: claim.resource_version.clone(),
        });

        // The annotation distinguishes an automatic binding from one that a user wrote.
        if !is_pre_bound {
            let annotations = &mut volume.metadata.annotations;
            annotations.entry(Str::from(BOUND_BY_CONTROLLER)).or_insert_with(|| Str::from("yes"));
        }

        assumed.volumes.assume(objects, Arc::clone(&reserved.volume))?;
        Ok(reserved)
    }
}

impl Provision {
    /// Returns the provision with the node selected in the claim, and stores that claim in the assume cache.
    fn reserve(
        &self,
        node_name: &Str,
        objects: &ObjectStore,
        assumed: &mut Assumed,
    ) -> Result<Self, VolumeError> {
        let mut claim = Arc::clone(&self.claim);
        Arc::make_mut(&mut claim).metadata.annotations.insert(Str::from(SELECTED_NODE), node_name.clone());
        assumed.claims.assume(objects, Arc::clone(&claim))?;
        Ok(Self { claim, capacity: None })
    }
}

impl PodVolumes {
    /// Stores the plan in the assume cache, and replaces its objects by the versions that PreBind will write.
    ///
    /// # Errors
    /// Returns an error if a volume or claim was deleted or updated after Filter. The plan is then unchanged,
    /// and none of it is assumed.
    pub fn assume(
        &mut self,
        node_name: &Str,
        objects: &ObjectStore,
        assumed: &mut Assumed,
    ) -> Result<(), VolumeError> {
        *self = self.reserve(node_name, objects, assumed).inspect_err(|_| self.revert(assumed))?;
        Ok(())
    }

    fn reserve(
        &self,
        node_name: &Str,
        objects: &ObjectStore,
        assumed: &mut Assumed,
    ) -> Result<Self, VolumeError> {
        let bindings = self.bindings.iter().map(|binding| binding.reserve(objects, assumed));
        let bindings = bindings.collect::<Result<_, _>>()?;
        let provisions =
            self.provisions.iter().map(|provision| provision.reserve(node_name, objects, assumed));
        Ok(Self { bindings, provisions: provisions.collect::<Result<_, _>>()? })
    }

    /// Removes the plan's volumes and claims from the assume cache.
    pub fn revert(&self, assumed: &mut Assumed) {
        for binding in &self.bindings {
            assumed.volumes.restore(&binding.volume);
        }
        for provision in &self.provisions {
            assumed.claims.restore(&provision.claim);
        }
    }
}

saved_struct!(Binding { volume, claim });
saved_struct!(Provision { claim, capacity });
saved_struct!(PodVolumes { bindings, provisions });
