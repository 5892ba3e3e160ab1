//! Checks whether a volume that is accessible from a node can be provisioned for a claim.
//!
//! Follows `checkVolumeProvisions` and `hasEnoughCapacity` of `plugins/volumebinding/binder.go`, and
//! `MatchTopologySelectorTerms`.

use std::fmt;
use std::sync::Arc;

use schedscope_api::objects::NO_PROVISIONER;
use schedscope_api::objects::{
    CSIStorageCapacity, Labels, PersistentVolumeClaim, StorageClass, TopologySelectorTerm,
};
use schedscope_api::selector::{Operator, Requirement};
use schedscope_api::{NamespacedName, ObjectStore, Quantity, Selector};

use super::by_label::ByLabel;
use super::volumes::{ParsedCapacity, VolumeIndex};

/// Maximum number of capacity names in `Debug` output.
const MAX_DEBUG_NAMES: usize = 10;

/// The requirements for provisioning a volume for a claim.
#[derive(Clone, Debug)]
pub enum Provisioning {
    /// The class has no provisioner.
    NotSupported,
    /// The class has a provisioner.
    Supported { topologies: Topologies, capacity: CapacityRequirement },
    /// The class was deleted after PreFilter.
    ClassDeleted,
}

/// The parsed `allowedTopologies` of a class. `None` allows all nodes.
#[derive(Clone, Debug)]
pub struct Topologies(Option<Vec<Selector>>);

/// The storage capacity required for a new volume.
#[derive(Clone)]
pub enum CapacityRequirement {
    /// No capacity check applies.
    Unchecked,
    /// At least one of these capacities must be accessible from the node.
    Within {
        /// The requested size in bytes.
        bytes: i64,
        /// The capacities that are large enough.
        capacities: Vec<Arc<ParsedCapacity>>,
        /// The positions in `capacities`, indexed by node label.
        by_label: ByLabel,
    },
}

/// Prints only the size and the names of the capacities.
impl fmt::Debug for CapacityRequirement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unchecked => f.write_str("Unchecked"),
            Self::Within { bytes, capacities, .. } => {
                let listed = capacities.iter().take(MAX_DEBUG_NAMES);
                let names: Vec<_> = listed.map(|parsed| parsed.capacity.metadata.key().to_string()).collect();
                write!(f, "{bytes} bytes in one of {} capacities: {}", capacities.len(), names.join(" "))
            }
        }
    }
}

/// The result of a provisioning check.
#[derive(Clone, Debug, PartialEq)]
pub enum Provisioned {
    /// Provisioning is possible. Holds the matching capacity if a capacity check applies.
    Yes(Option<Arc<CSIStorageCapacity>>),
    /// The class has no provisioner.
    NotSupported,
    /// The node is outside the `allowedTopologies` of the class.
    WrongTopology,
    /// No capacity accessible from the node is large enough.
    NoCapacity,
}

impl Topologies {
    fn new(terms: &[TopologySelectorTerm]) -> Self {
        if terms.is_empty() {
            return Self(None);
        }
        // A term that is empty or cannot be parsed matches nothing.
        let parsed =
            terms.iter().filter(|term| !term.match_label_expressions.is_empty()).filter_map(|term| {
                let requirements = term.match_label_expressions.iter().map(|expression| {
                    Requirement::new(&expression.key, Operator::In, &expression.values, "")
                });
                Some(Selector::new(requirements.collect::<Result<_, _>>().ok()?))
            });
        Self(Some(parsed.collect()))
    }

    fn allow(&self, labels: &Labels) -> bool {
        self.0.as_ref().is_none_or(|terms| terms.iter().any(|term| term.matches(labels)))
    }
}

/// Returns the maximum volume size of a capacity, if it reports one (`volumeLimit`).
pub(crate) fn volume_limit(capacity: &CSIStorageCapacity) -> Option<Quantity> {
    capacity.maximum_volume_size.or(capacity.capacity)
}

/// Rounds a size up to whole bytes. One beyond the range of `i64` stays exact.
// DIVERGES: Since v1.38, kube-scheduler compares storage capacities to a fraction of a byte; here they are rounded up.
pub(super) fn whole_bytes(size: Quantity) -> Quantity {
    Quantity::from_value(size.value()).max(size)
}

/// Whether a capacity fits the volume of a claim.
pub(crate) fn is_large_enough(capacity: &CSIStorageCapacity, claim: &PersistentVolumeClaim) -> bool {
    volume_limit(capacity).is_some_and(|limit| whole_bytes(limit) >= claim.request().unwrap_or_default())
}

/// Returns the free bytes required for the claim, or `None` if it has no storage request or the driver does
/// not publish capacity.
pub(super) fn required_bytes(
    claim: &PersistentVolumeClaim,
    class: &StorageClass,
    objects: &ObjectStore,
) -> Option<i64> {
    let request = claim.request()?;
    let driver = objects.csi_drivers.get(&NamespacedName::cluster(class.provisioner.clone()))?;
    (driver.spec.storage_capacity == Some(true)).then(|| request.value())
}

impl Provisioning {
    /// Determines the requirements for provisioning a volume of the class for the claim.
    pub fn of(
        claim: &PersistentVolumeClaim,
        class: &StorageClass,
        objects: &ObjectStore,
        index: &VolumeIndex,
    ) -> Self {
        if class.provisioner.is_empty() || &*class.provisioner == NO_PROVISIONER {
            return Self::NotSupported;
        }

        let capacity = match required_bytes(claim, class, objects) {
            None => CapacityRequirement::Unchecked,
            Some(bytes) => {
                let class_capacities = index.capacities(&class.metadata.name);
                let large_enough = class_capacities.filter(|parsed| is_large_enough(&parsed.capacity, claim));
                let capacities: Vec<_> = large_enough.cloned().collect();
                let by_label = ByLabel::of(&capacities, |parsed| parsed.nodes.required_label());
                CapacityRequirement::Within { bytes, capacities, by_label }
            }
        };
        Self::Supported { topologies: Topologies::new(&class.allowed_topologies), capacity }
    }

    /// Returns the required capacity in bytes, or `None` if no capacity check applies.
    pub const fn bytes(&self) -> Option<i64> {
        match self {
            Self::Supported { capacity: CapacityRequirement::Within { bytes, .. }, .. } => Some(*bytes),
            Self::Supported { capacity: CapacityRequirement::Unchecked, .. }
            | Self::NotSupported
            | Self::ClassDeleted => None,
        }
    }

    /// Checks whether a volume can be provisioned for a node with these labels.
    pub fn check(&self, labels: &Labels) -> Provisioned {
        let Self::Supported { topologies, capacity } = self else { return Provisioned::NotSupported };
        if !topologies.allow(labels) {
            return Provisioned::WrongTopology;
        }

        match capacity {
            CapacityRequirement::Unchecked => Provisioned::Yes(None),
            CapacityRequirement::Within { capacities, by_label, .. } => {
                let is_accessible = |position: usize| {
                    capacities.get(position).is_some_and(|parsed| parsed.nodes.matches(labels))
                };
                match by_label.first(labels, is_accessible).and_then(|position| capacities.get(position)) {
                    Some(parsed) => Provisioned::Yes(Some(Arc::clone(&parsed.capacity))),
                    None => Provisioned::NoCapacity,
                }
            }
        }
    }
}
