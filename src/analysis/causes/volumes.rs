//! The causes that concern PersistentVolumeClaims, their classes and their volumes.

use std::sync::Arc;

use schedscope_api::node_selector::ParsedNodeSelector;
use schedscope_api::objects::{NO_PROVISIONER, Node, NodeSelector, PersistentVolume, PersistentVolumeClaim};
use schedscope_api::{NamespacedName, ObjectStore, Quantity, Str};
use schedscope_scheduler::full_evaluation::PodEvaluation;
use schedscope_scheduler::plugins::helper::csi_translation::InTreePlugin;
use schedscope_scheduler::plugins::volume_binding::{
    ClaimExplanation, ClaimOutcome, ClaimRequirements, Mismatch, NotProvisioned, explain_match,
    explain_unbound,
};
use schedscope_scheduler::plugins::volume_restrictions::exclusive_claims;
use schedscope_scheduler::plugins::volume_zone::explain_zones;

use super::assessment::{Assessment, Nodes};
use super::cause::{Cause, ClaimCause, NodeSet, VolumeLocation, VolumeMismatch};
use super::labels::nearest;
use super::outside::provisioner::{is_driver_missing, provisioner_of};
use crate::cluster::dependencies::claim_keys;

/// Maximum number of nodes whose storage capacities are looked up one by one.
const MAX_COMPARED_NODES: usize = 32;
const DEFAULT_CLASS: &str = "storageclass.kubernetes.io/is-default-class";

fn volume_of<'o>(
    objects: &'o ObjectStore,
    claim: &PersistentVolumeClaim,
) -> Option<&'o Arc<PersistentVolume>> {
    objects.persistent_volumes.get(&NamespacedName::cluster(claim.spec.volume_name.clone()))
}

/// Returns the first claim that keeps the pod off every node.
pub(super) fn unusable_claim(objects: &ObjectStore, evaluation: &PodEvaluation) -> Option<Cause> {
    let unbound = explain_unbound(&evaluation.trace.filter_state);
    claim_keys(&evaluation.trace.pod_info.pod).find_map(|key| {
        let detail = match objects.persistent_volume_claims.get(&key) {
            None => {
                let others =
                    objects.persistent_volume_claims.keys().filter(|it| it.namespace == key.namespace);
                ClaimCause::Missing { nearest: nearest(&key.name, others.map(|it| &*it.name)).map(Str::from) }
            }
            Some(claim) if claim.metadata.deletion_timestamp.is_some() => ClaimCause::Terminating,
            Some(claim) if !claim.spec.volume_name.is_empty() && volume_of(objects, claim).is_none() => {
                ClaimCause::VolumeMissing(claim.spec.volume_name.clone())
            }
            Some(claim) if unbound.iter().any(|it| it.claim == key) => why_unbound(objects, claim),
            Some(_) => return None,
        };
        Some(Cause::Claim { claim: key, detail })
    })
}

/// Returns why a claim that binds immediately has no volume.
fn why_unbound(objects: &ObjectStore, claim: &PersistentVolumeClaim) -> ClaimCause {
    let class = Str::from(claim.class());
    let mut classes: Vec<_> = objects.storage_classes.values().collect();
    classes
        .sort_by_key(|it| it.metadata.annotations.get(DEFAULT_CLASS).is_none_or(|value| &**value != "true"));
    let existing: Vec<Str> = classes.iter().map(|it| it.metadata.name.clone()).collect();

    // A class name without a StorageClass is valid for volumes that an administrator creates.
    let is_static = !claim.spec.volume_name.is_empty()
        || objects.persistent_volumes.values().any(|it| *it.class() == class && it.status.phase != "Bound");

    match classes.iter().find(|it| it.metadata.name == class) {
        Some(found) if &*found.provisioner != NO_PROVISIONER && claim.spec.volume_name.is_empty() => {
            let provisioner = provisioner_of(objects, claim).unwrap_or_else(|| found.provisioner.clone());
            let is_driver_missing = is_driver_missing(objects, &provisioner);
            ClaimCause::NotProvisioned { class, provisioner, is_driver_missing }
        }
        None if !is_static && class.is_empty() => {
            ClaimCause::NoClass { existing, is_opted_out: claim.spec.storage_class_name.is_some() }
        }
        None if !is_static => {
            let nearest = nearest(&class, existing.iter().map(|it| &**it)).map(Str::from);
            ClaimCause::ClassMissing { class, nearest, existing }
        }
        _ => no_volume(objects, claim, None),
    }
}

/// Finds the volume that comes closest to matching a claim. `if_matching` is reported for one that does match.
fn no_volume(
    objects: &ObjectStore,
    claim: &PersistentVolumeClaim,
    if_matching: Option<&VolumeMismatch>,
) -> ClaimCause {
    let class = Str::from(claim.class());
    let Ok(requirements) = ClaimRequirements::new(claim) else {
        return ClaimCause::NoVolume { class, closest: None };
    };

    let named = &claim.spec.volume_name;
    let closest = objects
        .persistent_volumes
        .values()
        .filter(|volume| named.is_empty() || volume.name() == named)
        .filter_map(|volume| Some((mismatch(&requirements, &class, volume, if_matching)?, volume.name())))
        .min();

    ClaimCause::NoVolume { closest: closest.map(|(mismatch, name)| (name.clone(), mismatch)), class }
}

/// Returns what keeps a volume from matching a claim, or `None` if the volume is not worth mentioning.
fn mismatch(
    requirements: &ClaimRequirements<'_>,
    class: &Str,
    volume: &PersistentVolume,
    if_matching: Option<&VolumeMismatch>,
) -> Option<VolumeMismatch> {
    let is_in_class = volume.class() == class;
    if !is_in_class && volume.spec.claim_ref.is_some() {
        return None;
    }

    Some(match requirements.check(volume) {
        Err(Mismatch::OtherClaim(other)) => {
            if volume.status.phase == "Released" {
                VolumeMismatch::Released(other)
            } else {
                VolumeMismatch::Bound(other)
            }
        }
        Err(Mismatch::Class(_)) => VolumeMismatch::Class(volume.class().clone()),
        _ if !is_in_class => return None,
        Ok(_) => if_matching?.clone(),
        Err(Mismatch::TooSmall { size, requested }) => {
            VolumeMismatch::TooSmall { capacity: size.to_string(), requested: requested.to_string() }
        }
        Err(Mismatch::AccessModes(modes)) => VolumeMismatch::AccessMode(modes.into_iter().next()?),
        Err(Mismatch::VolumeMode { volume, .. }) => VolumeMismatch::VolumeMode(volume),
        Err(Mismatch::Selector(_)) => VolumeMismatch::Selector,
        Err(_) => return None,
    })
}

/// Describes the claim that waits for its first consumer and gets no volume on some nodes.
pub(super) fn not_bindable(assessment: &Assessment<'_>, nodes: &Nodes<'_>) -> Option<Cause> {
    let objects = assessment.cluster.objects();
    explain_match(&assessment.evaluation.trace.filter_state, nodes.first()?.node)?.into_iter().find_map(
        |explanation| {
            let claim = objects.persistent_volume_claims.get(&explanation.claim)?;
            let class = Str::from(claim.class());
            let detail = match explanation.outcome {
                ClaimOutcome::OtherNode(node) => ClaimCause::SelectedNode(node),
                ClaimOutcome::Unmatched(NotProvisioned::NoProvisioner) => {
                    no_volume(objects, claim, Some(&VolumeMismatch::NodeAffinity))
                }
                ClaimOutcome::Unmatched(NotProvisioned::WrongTopology) => ClaimCause::ClassTopology(class),
                ClaimOutcome::Unmatched(NotProvisioned::NoCapacity) => {
                    let largest = largest_capacity(assessment, nodes, &explanation);
                    let unregistered_driver =
                        provisioner_of(objects, claim).filter(|it| is_driver_missing(objects, it));
                    ClaimCause::Capacity { class, requested: claim.request(), largest, unregistered_driver }
                }
                _ => return None,
            };
            Some(Cause::Claim { claim: explanation.claim, detail })
        },
    )
}

/// Returns the largest volume that the driver can create for a claim on any of `nodes`. `first` is the claim's
/// explanation for the first of those nodes.
fn largest_capacity(
    assessment: &Assessment<'_>,
    nodes: &Nodes<'_>,
    first: &ClaimExplanation,
) -> Option<Quantity> {
    // Each node costs a pass over all capacities. None of these nodes has one that is large enough, which gives a bound.
    if nodes.len() > MAX_COMPARED_NODES {
        return first.capacities.iter().filter(|it| !it.is_large_enough).filter_map(|it| it.limit).max();
    }

    let state = &assessment.evaluation.trace.filter_state;
    let explanations = nodes.iter().filter_map(|it| explain_match(state, it.node)).flatten();
    let capacities = explanations.filter(|it| it.claim == first.claim).flat_map(|it| it.capacities);
    capacities.filter(|it| it.is_accessible).filter_map(|it| it.limit).max()
}

/// Returns the existing volume that an unbound claim of the pod would get on a node, if that has a node affinity.
pub(super) fn matching_location(assessment: &Assessment<'_>, node: &Node) -> Option<VolumeLocation> {
    let objects = assessment.cluster.objects();

    explain_match(&assessment.evaluation.trace.filter_state, node)?.into_iter().find_map(|explanation| {
        let ClaimOutcome::Matched(volume) = explanation.outcome else { return None };
        let spec = &objects.persistent_volumes.get(&NamespacedName::cluster(volume.clone()))?.spec;
        let (key, values) = required_label(spec.node_affinity.as_ref()?.required.as_ref()?)?;

        let values = values.into_iter().map(Str::from).collect();
        let claim = explanation.claim;
        Some(VolumeLocation { claim, volume, is_bound: false, key, values, unlabeled_nodes: Vec::new() })
    })
}

/// Describes the ReadWriteOncePod claim that another pod uses.
pub(super) fn in_use(assessment: &Assessment<'_>) -> Option<Cause> {
    exclusive_claims(&assessment.evaluation.trace.filter_state).into_iter().find_map(|name| {
        let claim = NamespacedName::new(assessment.pod.metadata.namespace.clone(), name);
        let node = assessment.nodes.iter().find(|node| node.info.claims().any(|used| *used == claim))?;
        let user = node.info.pods().iter().find(|pod| pod.claims.contains(&claim))?;
        Some(Cause::Claim { claim, detail: ClaimCause::InUse(user.pod.key()) })
    })
}

/// Describes the driver whose limit the first of `nodes` has reached. Returns `None` if several of the pod's
/// drivers have a limit there, because an evaluation does not record which one is exceeded.
pub(super) fn attach_limit(assessment: &Assessment<'_>, nodes: &Nodes<'_>, set: NodeSet) -> Option<Cause> {
    let objects = assessment.cluster.objects();
    let used: Vec<Str> = claim_keys(assessment.pod).filter_map(|claim| driver_of(objects, &claim)).collect();

    let csi_node = objects.csi_nodes.get(&NamespacedName::cluster(nodes.first()?.info.name().clone()))?;
    let drivers = csi_node.spec.drivers.iter().filter(|driver| used.contains(&driver.name));
    let mut limits = drivers.filter_map(|driver| Some((&driver.name, driver.allocatable.as_ref()?.count?)));

    let (driver, limit) = limits.next()?;
    if limits.next().is_some() {
        return None;
    }
    Some(Cause::AttachLimit { nodes: set, driver: driver.clone(), limit: limit.into() })
}

/// Returns the CSI driver of a claim's volume, or that of its class if it has none yet.
fn driver_of(objects: &ObjectStore, claim: &NamespacedName) -> Option<Str> {
    let claim = objects.persistent_volume_claims.get(claim)?;
    let Some(volume) = volume_of(objects, claim) else {
        let class = objects.storage_classes.get(&NamespacedName::cluster(claim.class()))?;
        let migrated = InTreePlugin::by_name(&class.provisioner).map(|plugin| Str::from(plugin.driver()));
        return Some(migrated.unwrap_or_else(|| class.provisioner.clone()));
    };

    let migrated = InTreePlugin::of_persistent(volume).map(|plugin| Str::from(plugin.driver()));
    volume.spec.csi.as_ref().map(|csi| csi.driver.clone()).or(migrated)
}

/// Returns the pod's bound volumes that some node has no access to, each with the names of the nodes that have.
pub(super) fn locations(assessment: &Assessment<'_>) -> Vec<(VolumeLocation, Vec<Str>)> {
    claim_keys(assessment.pod).filter_map(|claim| locate(assessment, claim)).collect()
}

fn locate(assessment: &Assessment<'_>, claim: NamespacedName) -> Option<(VolumeLocation, Vec<Str>)> {
    let objects = assessment.cluster.objects();
    let volume = volume_of(objects, objects.persistent_volume_claims.get(&claim)?)?;
    let nodes = || assessment.nodes.iter().map(|it| it.node);

    // A volume is restricted by its node affinity, or by its zone labels.
    let required = volume.spec.node_affinity.as_ref().and_then(|affinity| affinity.required.as_ref());
    let selector = required.map(|required| ParsedNodeSelector::lenient(required, ""));
    let is_selected = |node: &Node| selector.as_ref().is_none_or(|selector| selector.matches(node));
    let wrong_zone = |node: &Node| {
        let zones = explain_zones(&assessment.evaluation.trace.filter_state, node)?;
        zones.into_iter().find(|zone| zone.claim == claim && !zone.is_admitted)
    };

    let (key, values) = match required {
        Some(required) if !nodes().all(is_selected) => required_label(required)?,
        _ => nodes().find_map(wrong_zone).map(|zone| (Str::from(zone.key), zone.wanted))?,
    };
    let values: Vec<Str> = values.into_iter().map(Str::from).collect();

    let accessible = nodes()
        .filter(|node| is_selected(node) && wrong_zone(node).is_none())
        .map(|node| node.name().clone())
        .collect();

    // A node that has a wanted value under another key probably only lacks the label.
    let is_key_unused = nodes().all(|node| node.label(&key).is_none());
    let unlabeled_nodes = nodes()
        .filter(|node| node.label(&key).is_none())
        .filter(|node| is_key_unused || node.metadata.labels.values().any(|value| values.contains(value)))
        .map(|node| node.name().clone())
        .collect();

    let location =
        VolumeLocation { claim, volume: volume.name().clone(), is_bound: true, key, values, unlabeled_nodes };
    Some((location, accessible))
}

/// Returns the most specific label key that a volume's node affinity requires, and the values that it accepts.
fn required_label(required: &NodeSelector) -> Option<(Str, Vec<String>)> {
    let expressions = required.node_selector_terms.iter().flat_map(|term| &term.match_expressions);
    let accepting = expressions.filter(|expression| expression.operator == "In");

    // A zonal volume often requires its region too.
    let key = &accepting.clone().min_by_key(|expression| expression.key.ends_with("region"))?.key;
    let values = accepting.filter(|expression| expression.key == *key).flat_map(|it| it.values.clone());
    Some((Str::from(key.as_str()), values.collect()))
}
