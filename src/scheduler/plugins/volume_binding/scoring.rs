//! Scores nodes by storage utilization. Requires the StorageCapacityScoring feature gate.
//!
//! Follows `plugins/volumebinding/scorer.go` and `Score` of `volume_binding.go`.

use std::collections::BTreeMap;

use crate::config::plugin_args::UtilizationShapePoint;
use crate::plugins::helper::shape_score::{FunctionShapePoint, broken_linear, scale_shape};

use super::binder::PodVolumes;

const MAX_UTILIZATION: i64 = 100;

/// The requested bytes and the capacity of one StorageClass.
#[derive(Clone, Copy, Debug, Default)]
struct StorageResource {
    requested: i64,
    capacity: i64,
}

/// The function that maps storage utilization to a score.
#[derive(Clone, Debug)]
pub struct CapacityScorer {
    shape: Vec<FunctionShapePoint>,
}

/// The utilization and score of one StorageClass on a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClassUse {
    /// The StorageClass name.
    pub class: String,
    /// The bytes requested by the pod's claims.
    pub requested: i64,
    /// The capacity in bytes.
    pub capacity: i64,
    /// The utilization used for scoring, in percent.
    pub utilization: i64,
    /// The score that the shape assigns to the utilization.
    pub score: i64,
}

/// The scorer, stored in the cycle state for explanations.
#[derive(Clone, Debug)]
pub(super) struct Scoring(pub(super) CapacityScorer);

impl CapacityScorer {
    /// Creates a scorer from the points of a shape.
    pub fn new(shape: &[UtilizationShapePoint]) -> Self {
        Self { shape: scale_shape(shape) }
    }

    /// Returns the score of a node with this volume plan: the mean over the classes.
    pub fn score(&self, volumes: &PodVolumes) -> i64 {
        let classes = by_class(volumes);
        if classes.is_empty() {
            return 0;
        }
        let sum: i64 = classes.values().map(|resource| self.score_class(*resource)).sum();
        (sum as f64 / classes.len() as f64).round() as i64
    }

    /// Returns the points of the shape as utilization and score, each from 0 to 100.
    pub fn points(&self) -> Vec<(i64, i64)> {
        self.shape.iter().map(|point| (point.utilization, point.score)).collect()
    }

    /// Returns each class's contribution to the score.
    pub fn classes(&self, volumes: &PodVolumes) -> Vec<ClassUse> {
        let class_use = |(class, resource): (&str, StorageResource)| ClassUse {
            class: class.to_owned(),
            requested: resource.requested,
            capacity: resource.capacity,
            utilization: utilization(resource),
            score: self.score_class(resource),
        };
        by_class(volumes).into_iter().map(class_use).collect()
    }

    fn score_class(&self, resource: StorageResource) -> i64 {
        broken_linear(&self.shape, utilization(resource))
    }
}

fn utilization(StorageResource { requested, capacity }: StorageResource) -> i64 {
    if capacity == 0 || requested > capacity {
        MAX_UTILIZATION
    } else {
        requested.wrapping_mul(MAX_UTILIZATION) / capacity
    }
}

/// Sums requests and capacity by class, over the static bindings or, if there are none, over the provisions
/// that have a capacity.
fn by_class(volumes: &PodVolumes) -> BTreeMap<&str, StorageResource> {
    let mut classes: BTreeMap<&str, StorageResource> = BTreeMap::new();
    for binding in &volumes.bindings {
        let resource = classes.entry(&*binding.volume.spec.storage_class_name).or_default();
        resource.requested += binding.claim.request().unwrap_or_default().value();
        resource.capacity += binding.volume.size().unwrap_or_default().value();
    }
    if !volumes.bindings.is_empty() {
        return classes;
    }

    for provision in &volumes.provisions {
        let Some(capacity) = &provision.capacity else { continue };
        let resource = classes.entry(provision.claim.class()).or_default();
        // All volumes of a class are provisioned from the same capacity, so it is not summed.
        // DIVERGES: kube-scheduler exits when it scores a CSIStorageCapacity that has only a `maximumVolumeSize`; here
        // the class counts as full.
        resource.capacity = capacity.capacity.unwrap_or_default().value();
        resource.requested += provision.claim.request().unwrap_or_default().value();
    }
    classes
}
