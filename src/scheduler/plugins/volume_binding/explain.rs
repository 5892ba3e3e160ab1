//! Explains which volumes were considered for each claim of a pod on a node, and why each was not selected.
//!
//! For display only, computed on demand from the current scheduler state. Filter and Reserve do not use it.

use std::fmt;

use crate::framework::CycleState;
use schedscope_api::objects::{Node, PersistentVolumeClaim};
use schedscope_api::{NamespacedName, Quantity, Str};

use super::binder::{PodVolumes, evaluate_node};
use super::claims::{BoundClaim, DelayedClaim, PodVolumeClaims, UnboundClaim};
use super::matching::{ClaimRequirements, Match, Mismatch};
use super::provisioning::{Provisioned, is_large_enough, volume_limit};
use super::scoring::{ClassUse, Scoring};
use super::{StateData, UnboundImmediate};

/// The evaluation of a claim for one node.
#[derive(Clone, Debug, PartialEq)]
pub struct ClaimExplanation {
    /// The claim.
    pub claim: NamespacedName,
    /// The outcome for the claim.
    pub outcome: ClaimOutcome,
    /// The volumes of the claim's class, sorted by name, if the claim is unbound.
    pub tried: Vec<VolumeCandidate>,
    /// The capacities of the claim's class, if a volume would be provisioned and a capacity check applies.
    pub capacities: Vec<CapacityCandidate>,
}

/// The outcome for a claim on one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClaimOutcome {
    /// The claim is bound to a volume that is accessible from the node.
    Bound(Str),
    /// The claim is bound to a volume that does not exist.
    VolumeMissing(Str),
    /// The claim is bound to a volume that is not accessible from the node.
    Inaccessible {
        /// The volume name.
        volume: Str,
        /// The reason why the node affinity does not match.
        reason: String,
    },
    /// The claim would be bound to this volume.
    Matched(Str),
    /// A volume would be provisioned for the claim.
    Provisioned {
        /// The StorageClass name.
        class: Str,
        /// The CSIStorageCapacity that fits the volume, if a capacity check applies.
        capacity: Option<NamespacedName>,
    },
    /// The claim already has a different selected node.
    OtherNode(Str),
    /// No volume matches the claim, and none can be provisioned.
    Unmatched(NotProvisioned),
    /// The claim was not evaluated, because another claim of the pod failed first.
    NotReached,
    /// The evaluation failed with this error.
    Failed(String),
}

/// The reason why no volume can be provisioned for a claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NotProvisioned {
    /// The class has no provisioner.
    NoProvisioner,
    /// The node is outside the `allowedTopologies` of the class.
    WrongTopology,
    /// No capacity accessible from the node is large enough.
    NoCapacity,
}

/// A volume that was considered for a claim.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VolumeCandidate {
    /// The volume name.
    pub volume: Str,
    /// The volume's capacity.
    pub size: Option<Quantity>,
    /// The reason why the volume was not selected, or `None` if it was.
    pub mismatch: Option<Mismatch>,
}

/// A CSIStorageCapacity that was considered for a claim.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CapacityCandidate {
    /// The object's namespace and name.
    pub capacity: NamespacedName,
    /// The maximum volume size.
    pub limit: Option<Quantity>,
    /// Whether the limit covers the claim's request.
    pub is_large_enough: bool,
    /// Whether the capacity is accessible from the node.
    pub is_accessible: bool,
}

impl fmt::Display for ClaimOutcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Bound(volume) => write!(f, "is bound to {volume}, which is accessible from the node"),
            Self::VolumeMissing(volume) => write!(f, "is bound to {volume}, which does not exist"),
            Self::Inaccessible { volume, reason } => {
                write!(f, "is bound to {volume}, which is not accessible from the node: {reason}")
            }
            Self::Matched(volume) => write!(f, "gets {volume}"),
            Self::Provisioned { class, capacity: None } => write!(f, "gets a new volume of class {class}"),
            Self::Provisioned { class, capacity: Some(capacity) } => {
                write!(f, "gets a new volume of class {class}, for which {capacity} has enough capacity")
            }
            Self::OtherNode(node) => write!(f, "gets a new volume on {node}, which was selected before"),
            Self::Unmatched(reason) => {
                write!(f, "gets no volume: no volume of its class matches, and {reason}")
            }
            Self::NotReached => {
                f.write_str("was not evaluated, because another claim of the pod gets no volume")
            }
            Self::Failed(error) => f.write_str(error),
        }
    }
}

impl fmt::Display for NotProvisioned {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NoProvisioner => "the class has no provisioner",
            Self::WrongTopology => "the node is outside the allowedTopologies of the class",
            Self::NoCapacity => "no CSIStorageCapacity accessible from the node is large enough",
        })
    }
}

impl fmt::Display for CapacityCandidate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let limit = self.limit.map_or_else(|| "no limit".to_owned(), |limit| limit.to_string());
        write!(f, "{}: {limit}", self.capacity)?;
        match (self.is_accessible, self.is_large_enough) {
            (true, true) => f.write_str(", which is sufficient"),
            (true, false) => f.write_str(", which is insufficient"),
            (false, _) => f.write_str(", which is not accessible from the node"),
        }
    }
}

/// Returns the unbound immediate claims. Empty unless PreFilter rejected the pod because of them.
pub fn explain_unbound(state: &CycleState) -> &[UnboundClaim] {
    state.read::<UnboundImmediate>().map_or(&[], |unbound| &unbound.0)
}

/// Explains each claim of a pod on a node, bound claims first, using the plugin's cycle state. Returns `None`
/// if the plugin's PreFilter did not complete or the pod has no claims. The considered volumes are no longer
/// available after Reserve.
pub fn explain_match(state: &CycleState, node: &Node) -> Option<Vec<ClaimExplanation>> {
    let claims = state.read::<StateData>()?.claims.as_ref()?;
    let bound = claims.bound.iter().map(|bound| explain_bound(claims, bound, node));
    // An error is reported with the claim that caused it.
    let found = evaluate_node(claims, node).ok().map(|found| found.volumes);
    let has_failed = found.is_none();
    let volumes = found.unwrap_or_default();
    let explainer = Explainer { node, claims, volumes: &volumes };
    let delayed = claims.delayed.iter().zip(explainer.outcomes(has_failed));
    Some(bound.chain(delayed.map(|(claim, outcome)| explainer.explain_delayed(claim, outcome))).collect())
}

/// The components of a node's storage capacity score.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CapacityScore {
    /// The contribution of each StorageClass.
    pub classes: Vec<ClassUse>,
    /// The points of the profile's shape: utilization and score, each from 0 to 100.
    pub shape: Vec<(i64, i64)>,
}

/// Returns each StorageClass's contribution to a node's score and the profile's shape, or `None` if storage
/// is not scored.
pub fn explain_capacity(state: &CycleState, node: &Node) -> Option<CapacityScore> {
    let Scoring(scorer) = state.read::<Scoring>()?;
    let claims = state.read::<StateData>()?.claims.as_ref()?;
    let found = evaluate_node(claims, node).ok()?;
    Some(CapacityScore { classes: scorer.classes(&found.volumes), shape: scorer.points() })
}

fn explain_bound(claims: &PodVolumeClaims, bound: &BoundClaim, node: &Node) -> ClaimExplanation {
    let name = bound.claim.spec.volume_name.clone();
    let outcome = match &bound.volume {
        None => ClaimOutcome::VolumeMissing(name),
        Some(volume) => match claims.migrated.node_affinity_on(node.name(), volume) {
            Err(error) => ClaimOutcome::Failed(error.to_string()),
            Ok(affinity) => match affinity.check(&node.metadata.labels) {
                Ok(()) => ClaimOutcome::Bound(name),
                Err(reason) => ClaimOutcome::Inaccessible { volume: name, reason: reason.to_string() },
            },
        },
    };
    ClaimExplanation { claim: bound.claim.key(), outcome, tried: Vec::new(), capacities: Vec::new() }
}

/// The evaluation context for explaining delayed claims.
struct Explainer<'a> {
    node: &'a Node,
    claims: &'a PodVolumeClaims,
    volumes: &'a PodVolumes,
}

impl Explainer<'_> {
    /// Returns the outcome of each delayed claim.
    fn outcomes(&self, has_failed: bool) -> Vec<ClaimOutcome> {
        let node_name = self.node.name();
        let mut outcomes = vec![ClaimOutcome::NotReached; self.claims.delayed.len()];

        let mut has_other_node = false;
        for (delayed, outcome) in self.claims.delayed.iter().zip(&mut outcomes) {
            if let Some(selected) = delayed.selected_node.as_ref().filter(|selected| *selected != node_name) {
                *outcome = ClaimOutcome::OtherNode(selected.clone());
                has_other_node = true;
            }
            if let Err(error) = &delayed.candidates {
                *outcome = ClaimOutcome::Failed(error.to_string());
            }
        }
        if has_other_node || has_failed {
            return outcomes;
        }

        let mut has_failed = false;
        for &index in &self.claims.order {
            let Some(delayed) = self.claims.delayed.get(index) else { continue };
            let Some(outcome) = outcomes.get_mut(index) else { continue };

            let bound =
                self.volumes.bindings.iter().find(|binding| binding.claim.key() == delayed.claim.key());
            if let Some(binding) = bound {
                *outcome = ClaimOutcome::Matched(binding.volume.name().clone());
            } else if !has_failed {
                *outcome = match delayed.provisioning.check(&self.node.metadata.labels) {
                    Provisioned::Yes(capacity) => ClaimOutcome::Provisioned {
                        class: delayed.claim.class().into(),
                        capacity: capacity.map(|capacity| capacity.metadata.key()),
                    },
                    Provisioned::NotSupported => ClaimOutcome::Unmatched(NotProvisioned::NoProvisioner),
                    Provisioned::WrongTopology => ClaimOutcome::Unmatched(NotProvisioned::WrongTopology),
                    Provisioned::NoCapacity => ClaimOutcome::Unmatched(NotProvisioned::NoCapacity),
                };
                has_failed = matches!(outcome, ClaimOutcome::Unmatched(_));
            }
        }
        outcomes
    }

    fn explain_delayed(&self, delayed: &DelayedClaim, outcome: ClaimOutcome) -> ClaimExplanation {
        let tried =
            if delayed.selected_node.is_none() { self.volume_candidates(&delayed.claim) } else { Vec::new() };

        let needs_provisioning = matches!(
            outcome,
            ClaimOutcome::Provisioned { .. } | ClaimOutcome::Unmatched(NotProvisioned::NoCapacity)
        );
        let capacities = match delayed.provisioning.bytes() {
            Some(_) if needs_provisioning => self.capacity_candidates(&delayed.claim),
            _ => Vec::new(),
        };

        ClaimExplanation { claim: delayed.claim.key(), outcome, tried, capacities }
    }

    fn volume_candidates(&self, claim: &PersistentVolumeClaim) -> Vec<VolumeCandidate> {
        let Ok(requirements) = ClaimRequirements::new(claim) else { return Vec::new() };
        let assumed = &self.claims.assumed;
        let volumes = self.claims.index.of_class(claim.class());
        let checked: Vec<_> = volumes
            .map(|parsed| {
                let latest = assumed.volume(&parsed.volume);
                (parsed, latest, requirements.check(latest))
            })
            .collect();

        let has_reserved = checked.iter().any(|(_, _, result)| *result == Ok(Match::Reserved));
        let mut bindings = self.volumes.bindings.iter();
        let selected = bindings.find(|binding| binding.claim.key() == claim.key());
        let selected = selected.map(|binding| binding.volume.name());

        let candidates = checked.into_iter().map(|(parsed, latest, result)| {
            let is_taken =
                |other: &Str| self.volumes.bindings.iter().any(|entry| entry.volume.name() == other);
            let mismatch = match result {
                Err(mismatch) => Some(mismatch),
                Ok(_) if selected == Some(latest.name()) => None,
                Ok(Match::Available) if has_reserved => Some(Mismatch::NotReserved),
                Ok(_) if parsed.affinity.check(&self.node.metadata.labels).is_err() => {
                    Some(Mismatch::NodeAffinity)
                }
                Ok(_) if is_taken(latest.name()) => Some(Mismatch::Taken),
                Ok(_) => Some(Mismatch::NotSmallest),
            };
            VolumeCandidate { volume: latest.name().clone(), size: latest.size(), mismatch }
        });
        candidates.collect()
    }

    fn capacity_candidates(&self, claim: &PersistentVolumeClaim) -> Vec<CapacityCandidate> {
        let class = claim.class();
        let parsed = self.claims.index.capacities(class);
        let tried = parsed.map(|parsed| CapacityCandidate {
            capacity: parsed.capacity.metadata.key(),
            limit: volume_limit(&parsed.capacity),
            is_large_enough: is_large_enough(&parsed.capacity, claim),
            is_accessible: parsed.nodes.matches(&self.node.metadata.labels),
        });
        tried.collect()
    }
}
