//! The parts of a plan.

use std::fmt;
use std::sync::Arc;

use schedscope_api::objects::{OwnerReference, Pod};
use schedscope_api::{Kind, NamespacedName, Object, ObjectStore, Str, Uid};

use crate::config::FeatureGates;
use crate::cycle::Cycle;
use crate::effect::EffectKind;
use crate::framework::{ApiWrite, WriteVerb};
use crate::plugins::default_preemption::DisruptionBudgets;
use crate::plugins::{dynamic_resources, volume_binding};

/// A change to the cluster that a scheduling cycle has decided on.
#[derive(Clone, Debug, PartialEq)]
pub enum PlannedChange {
    /// Deletes a preemption victim.
    Evict {
        /// The victim.
        pod: NamespacedName,
        /// Its UID.
        uid: Uid,
        /// The node on which it makes room.
        node: Str,
        /// Its controller. Without one, nothing recreates the pod.
        controller: Option<OwnerReference>,
        /// Whether a PodDisruptionBudget does not allow this eviction after the preceding ones.
        violates_budget: bool,
    },
    /// Binds a pod, once Permit and PreBind have succeeded.
    Bind {
        /// The pod.
        pod: NamespacedName,
        /// Its UID.
        uid: Uid,
        /// The selected node.
        node: Str,
    },
    /// Gives a PersistentVolumeClaim of the preceding pod a volume.
    Volume {
        /// The claim.
        claim: NamespacedName,
        /// An existing PersistentVolume, or `None` to provision one for the pod's node.
        volume: Option<Str>,
    },
    /// Reserves a ResourceClaim for the preceding pod.
    Devices {
        /// The claim.
        claim: NamespacedName,
        /// The devices to allocate, as `driver/pool/device`. Empty if the claim is already allocated.
        devices: Vec<String>,
    },
    /// Any other write of a plugin, such as the deallocation of a ResourceClaim in PostFilter.
    Write(ApiWrite),
}

impl PlannedChange {
    /// Returns the effect that makes this change, if it is known before PreBind.
    pub fn effect(&self) -> Option<EffectKind> {
        match self.clone() {
            Self::Evict { pod, uid, .. } => Some(EffectKind::DeletePod { pod, uid }),
            Self::Bind { pod, uid, node } => Some(EffectKind::Bind { pod, uid, node }),
            Self::Write(write) => Some(EffectKind::Write(write)),
            Self::Volume { .. } | Self::Devices { .. } => None,
        }
    }

    /// Returns whether an effect makes this change or a part of it.
    pub fn is_made_by(&self, effect: &EffectKind) -> bool {
        let (kind, key) = match self {
            Self::Volume { volume: Some(volume), .. } => {
                (Kind::PersistentVolume, &NamespacedName::cluster(volume.clone()))
            }
            Self::Volume { claim, volume: None } => (Kind::PersistentVolumeClaim, claim),
            Self::Devices { claim, .. } => (Kind::ResourceClaim, claim),
            _ => return self.effect().as_ref() == Some(effect),
        };
        matches!(effect, EffectKind::Write(write) if write.object.kind() == kind && write.object.key() == *key)
    }

    /// Returns the changes of a cycle that has passed Reserve.
    pub(super) fn of_reserved(cycle: &Cycle) -> Vec<Self> {
        let pod = cycle.queued.pod();
        let node = cycle.host.clone().unwrap_or_default();
        let mut changes = vec![Self::Bind { pod: pod.key(), uid: pod.uid().clone(), node }];
        for (claim, volume) in volume_binding::reserved_volumes(&cycle.state) {
            changes.push(Self::Volume { claim, volume });
        }
        for (claim, devices) in dynamic_resources::reserved_devices(&cycle.state) {
            changes.push(Self::Devices { claim, devices });
        }
        changes
    }

    /// Returns one eviction for each victim. Several members of a pod group can select the same one.
    pub(super) fn evictions<'a>(
        victims: impl Iterator<Item = &'a Arc<Pod>>,
        objects: &ObjectStore,
        gates: &FeatureGates,
    ) -> Vec<Self> {
        let mut victims: Vec<&Arc<Pod>> = victims.collect();
        victims.sort_by_key(|victim| victim.key());
        victims.dedup_by_key(|victim| victim.key());

        let mut spending =
            DisruptionBudgets::new(objects, gates).stopping_at_first_violation(false).spending();
        let mut evictions = Vec::new();
        for victim in victims {
            let latest = objects.pods.get(&victim.key()).unwrap_or(victim);
            evictions.push(Self::Evict {
                pod: victim.key(),
                uid: victim.uid().clone(),
                node: victim.spec.node_name.clone(),
                controller: latest.metadata.controller().cloned(),
                violates_budget: spending.evict(latest),
            });
        }
        evictions
    }
}

impl fmt::Display for PlannedChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Evict { pod, node, controller, violates_budget, .. } => {
                let budget = if *violates_budget { ", violating its PodDisruptionBudget" } else { "" };
                write!(f, "evict {pod} from {node}{budget}")?;
                match controller {
                    Some(owner) => write!(f, " (controlled by {} {})", owner.kind, owner.name),
                    None => f.write_str(" (NOTHING RECREATES IT)"),
                }
            }
            Self::Bind { pod, node, .. } => write!(f, "bind {pod} to {node}"),
            Self::Volume { claim, volume: Some(volume) } => {
                write!(f, "bind claim {claim} to volume {volume}")
            }
            Self::Volume { claim, volume: None } => write!(f, "provision a volume for claim {claim}"),
            Self::Devices { claim, devices } if devices.is_empty() => {
                write!(f, "reserve ResourceClaim {claim}")
            }
            Self::Devices { claim, devices } => {
                write!(f, "allocate {} to ResourceClaim {claim}", devices.join(", "))
            }
            Self::Write(ApiWrite { verb: WriteVerb::UpdateStatus, object: Object::ResourceClaim(claim) })
                if claim.status.allocation.is_none() =>
            {
                write!(f, "deallocate ResourceClaim {}", claim.metadata.key())
            }
            Self::Write(ApiWrite { verb, object }) => {
                write!(f, "{} {} {}", verb.as_str(), object.kind(), object.key())
            }
        }
    }
}
