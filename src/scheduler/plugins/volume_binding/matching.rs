//! Matches an unbound claim to an existing PersistentVolume.
//!
//! A volume that is reserved for the claim is its only candidate; otherwise the smallest matching volume is chosen (see
//! "Binding" in the documentation of Persistent Volumes). Checks that do not depend on the node run once for all nodes.

use std::fmt;
use std::sync::Arc;

use schedscope_api::objects::{Labels, PersistentVolume, PersistentVolumeClaim};
use schedscope_api::{NamespacedName, Quantity, Selector, Str};

use super::assume_cache::Assumed;
use super::by_label::ByLabel;
use super::error::{InvalidClaimSelector, UnmatchableClaim};
use super::volumes::{ParsedVolume, VolumeIndex};

/// What a volume must offer to be bound to a claim.
#[derive(Clone, Debug)]
pub struct ClaimRequirements<'a> {
    claim: &'a PersistentVolumeClaim,
    selector: Option<Selector>,
}

/// The reason why a volume is not selected for a claim.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Mismatch {
    /// The volume is bound to or reserved for another claim.
    OtherClaim(NamespacedName),
    /// The volume is smaller than the request.
    TooSmall {
        /// The volume's capacity.
        size: Quantity,
        /// The claim's request.
        requested: Quantity,
    },
    /// The volume modes (`Filesystem` or `Block`) differ.
    VolumeMode {
        /// The volume's mode.
        volume: String,
        /// The claim's mode.
        claim: String,
    },
    /// The VolumeAttributesClasses differ.
    AttributesClass {
        /// The volume's class.
        volume: String,
        /// The claim's class.
        claim: String,
    },
    /// The volume is being deleted.
    Deleting,
    /// The volume's phase is not Available.
    Phase(String),
    /// The claim's selector does not match the volume's labels.
    Selector(String),
    /// The volume has a different StorageClass.
    Class(String),
    /// The volume lacks these requested access modes.
    AccessModes(Vec<String>),
    /// The volume's node affinity does not match the node.
    NodeAffinity,
    /// The volume was selected for another claim of the same pod.
    Taken,
    /// The volume matches, but another match is smaller, or has the same size and sorts first by name.
    NotSmallest,
    /// The volume matches, but another volume is reserved for the claim.
    NotReserved,
}

impl fmt::Display for Mismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OtherClaim(claim) => write!(f, "belongs to claim {claim}"),
            Self::TooSmall { size, requested } => write!(f, "has {size}, the claim requests {requested}"),
            Self::VolumeMode { volume, claim } => {
                write!(f, "has the mode {volume}, the claim requests {claim}")
            }
            Self::AttributesClass { volume, claim } => {
                let named = |class: &str| {
                    if class.is_empty() { "no VolumeAttributesClass".to_owned() } else { class.to_owned() }
                };
                write!(f, "has {}, the claim requests {}", named(volume), named(claim))
            }
            Self::Deleting => f.write_str("is being deleted"),
            Self::Phase(phase) => write!(f, "is {phase}, not Available"),
            Self::Selector(selector) => write!(f, "its labels do not match {selector}"),
            Self::Class(class) => write!(f, "is of class {class:?}"),
            Self::AccessModes(missing) => write!(f, "does not offer {}", missing.join(", ")),
            Self::NodeAffinity => f.write_str("is not accessible from this node"),
            Self::Taken => f.write_str("is selected for another claim of the pod"),
            Self::NotSmallest => f.write_str("matches, but is not the smallest match"),
            Self::NotReserved => f.write_str("matches, but another volume is reserved for the claim"),
        }
    }
}

/// The kind of match between a volume and a claim, regardless of the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Match {
    /// The volume is reserved for or bound to the claim.
    Reserved,
    /// The volume is available and satisfies the claim.
    Available,
}

/// A volume that matches a claim, subject to its node affinity.
#[derive(Clone, Debug)]
pub struct CandidateVolume {
    /// The volume, in its assumed version if there is one.
    pub volume: Arc<PersistentVolume>,
    /// The volume with its selectors parsed.
    pub parsed: Arc<ParsedVolume>,
}

/// The volumes that match a claim.
#[derive(Clone, Debug, Default)]
pub struct Candidates {
    /// The volumes reserved for the claim, sorted by name.
    reserved: Vec<CandidateVolume>,
    /// The available volumes, smallest first.
    available: Vec<CandidateVolume>,
    by_label: ByLabel,
}

impl<'a> ClaimRequirements<'a> {
    /// Parses the requirements of a claim.
    ///
    /// # Errors
    /// Returns an error if the claim's selector cannot be parsed.
    pub fn new(claim: &'a PersistentVolumeClaim) -> Result<Self, InvalidClaimSelector> {
        let selector = claim.spec.selector.as_ref();
        let selector = selector.map(|selector| Selector::from_label_selector(Some(selector)));
        let selector =
            selector.transpose().map_err(|source| InvalidClaimSelector { claim: claim.key(), source })?;
        Ok(Self { claim, selector })
    }

    /// Matches a volume against the claim, ignoring node affinity.
    ///
    /// # Errors
    /// Returns the reason if the volume does not match.
    pub fn check(&self, volume: &PersistentVolume) -> Result<Match, Mismatch> {
        let (kind, mismatch) = match &volume.spec.claim_ref {
            Some(_) if is_bound_to(volume, self.claim) => (Match::Reserved, self.unusable(volume)),
            Some(other) => return Err(Mismatch::OtherClaim(other.key())),
            None => (Match::Available, self.unusable(volume).or_else(|| self.not_selected(volume))),
        };
        mismatch.map_or(Ok(kind), Err)
    }

    /// Returns a mismatch that applies even if the volume is reserved for the claim.
    fn unusable(&self, volume: &PersistentVolume) -> Option<Mismatch> {
        let offered = &volume.spec;
        let requested = &self.claim.spec;

        let size = volume.size().unwrap_or_default();
        let request = self.claim.request().unwrap_or_default();
        if size < request {
            return Some(Mismatch::TooSmall { size, requested: request });
        }

        let volume_mode = offered.volume_mode.as_deref().unwrap_or("Filesystem");
        let claim_mode = requested.volume_mode.as_deref().unwrap_or("Filesystem");
        if volume_mode != claim_mode {
            return Some(Mismatch::VolumeMode {
                volume: volume_mode.to_owned(),
                claim: claim_mode.to_owned(),
            });
        }

        let volume_class = offered.volume_attributes_class_name.as_deref().unwrap_or_default();
        let claim_class = requested.volume_attributes_class_name.as_deref().unwrap_or_default();
        if volume_class != claim_class {
            return Some(Mismatch::AttributesClass {
                volume: volume_class.to_owned(),
                claim: claim_class.to_owned(),
            });
        }

        volume.metadata.deletion_timestamp.map(|_| Mismatch::Deleting)
    }

    /// Returns a mismatch that applies only to a volume that is not reserved.
    fn not_selected(&self, volume: &PersistentVolume) -> Option<Mismatch> {
        let phase = &volume.status.phase;
        let failed_selector =
            self.selector.as_ref().filter(|selector| !selector.matches(&volume.metadata.labels));
        let missing_modes =
            self.claim.spec.access_modes.iter().filter(|mode| !volume.spec.access_modes.contains(mode));
        (phase != "Available")
            .then(|| Mismatch::Phase(phase.clone()))
            .or_else(|| failed_selector.map(|selector| Mismatch::Selector(selector.to_string())))
            .or_else(|| {
                (**volume.class() != *self.claim.class()).then(|| Mismatch::Class(volume.class().to_string()))
            })
            .or_else(|| {
                let missing: Vec<String> = missing_modes.cloned().collect();
                (!missing.is_empty()).then_some(Mismatch::AccessModes(missing))
            })
    }
}

/// Whether the volume is reserved for the claim or bound to it (`IsVolumeBoundToClaim`).
pub fn is_bound_to(volume: &PersistentVolume, claim: &PersistentVolumeClaim) -> bool {
    volume.spec.claim_ref.as_ref().is_some_and(|reference| {
        reference.name == claim.metadata.name
            && reference.namespace == claim.metadata.namespace
            && (reference.uid.is_empty() || reference.uid == claim.metadata.uid)
    })
}

impl Candidates {
    pub(super) const fn n_volumes(&self) -> usize {
        self.reserved.len() + self.available.len()
    }

    /// Collects the volumes that match the claim.
    ///
    /// # Errors
    /// Returns an error if the claim's selector cannot be parsed, or if the claim has a VolumeAttributesClass and
    /// `has_attributes_classes` is not set.
    pub fn of(
        claim: &PersistentVolumeClaim,
        index: &VolumeIndex,
        assumed: &Assumed,
        has_attributes_classes: bool,
    ) -> Result<Self, UnmatchableClaim> {
        let attributes_class = claim.spec.volume_attributes_class_name.as_deref().unwrap_or_default();
        if !has_attributes_classes && !attributes_class.is_empty() {
            return Err(UnmatchableClaim::AttributesClass(claim.key()));
        }
        let requirements = ClaimRequirements::new(claim)?;

        let mut found = Self::default();
        for volume in index.of_class(claim.class()) {
            let latest = assumed.volume(&volume.volume);
            let list = match requirements.check(latest) {
                Ok(Match::Reserved) => &mut found.reserved,
                Ok(Match::Available) => &mut found.available,
                Err(_) => continue,
            };
            list.push(CandidateVolume { volume: Arc::clone(latest), parsed: Arc::clone(volume) });
        }

        // The sort is stable, so volumes of equal size keep their order.
        found.available.sort_by_cached_key(|candidate| candidate.volume.size().unwrap_or_default());
        found.by_label =
            ByLabel::of(&found.available, |candidate| candidate.parsed.affinity.required_label());
        Ok(found)
    }

    /// Returns the volume for the claim on a node with these labels. `taken` names the volumes chosen for the
    /// pod's other claims.
    pub fn find(&self, labels: &Labels, taken: &[Str]) -> Option<&CandidateVolume> {
        let mut reserved = self.reserved.iter().filter(|candidate| !candidate.is_in(taken));
        if let Some(reserved) = reserved.next() {
            return reserved.is_accessible(labels).then_some(reserved);
        }
        let is_usable =
            |candidate: &CandidateVolume| !candidate.is_in(taken) && candidate.is_accessible(labels);
        let is_usable = |position: usize| self.available.get(position).is_some_and(is_usable);
        self.by_label.first(labels, is_usable).and_then(|position| self.available.get(position))
    }
}

impl CandidateVolume {
    fn is_in(&self, taken: &[Str]) -> bool {
        taken.contains(self.volume.name())
    }

    fn is_accessible(&self, labels: &Labels) -> bool {
        self.parsed.affinity.check(labels).is_ok()
    }
}
