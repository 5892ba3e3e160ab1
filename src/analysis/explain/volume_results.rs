//! Explains the results of the volume plugins: how each claim matches on a node, why candidate volumes were
//! rejected, and zones, attach limits and conflicts with other pods.

use schedscope_api::NamespacedName;
use schedscope_scheduler::framework::{Code, CycleState, NodeInfo};
use schedscope_scheduler::plugins::node_volume_limits::{DriverUse, explain_limits};
use schedscope_scheduler::plugins::volume_binding::{
    CapacityScore, ClaimExplanation, Mismatch, explain_capacity, explain_match, explain_unbound,
};
use schedscope_scheduler::plugins::volume_restrictions::{DiskConflict, disk_conflicts, exclusive_claims};
use schedscope_scheduler::plugins::volume_zone::{ZoneMatch, explain_zones};
use schedscope_scheduler::trace::CycleTrace;

use super::amount::bytes_short;
use super::text::counted;

/// Maximum number of volumes or capacities listed per claim.
const LISTED_MAX: usize = 12;

/// VolumeBinding: lists the result for each claim.
pub(super) fn binding(trace: &CycleTrace, node: &NodeInfo) -> Option<Vec<String>> {
    let claims = node.node().and_then(|node| explain_match(&trace.filter_state, node));
    Some(claims.unwrap_or_default().iter().flat_map(claim_lines).collect())
}

/// Describes the claims that VolumeBinding found unbound at PreFilter. Each sentence starts with a space.
pub(super) fn unbound(state: &CycleState) -> String {
    let claims = explain_unbound(state).iter().take(LISTED_MAX);
    claims.map(|claim| format!(" Claim {claim}.")).collect()
}

/// VolumeZone: compares the volumes' topology labels with the node's.
pub(super) fn zones(trace: &CycleTrace, node: &NodeInfo, code: Code) -> Option<Vec<String>> {
    let mut zones = explain_zones(&trace.filter_state, node.node()?)?;
    let passes = zones.iter().all(|zone| zone.is_admitted);
    zones.sort_by_key(|zone| zone.is_admitted);
    let lines = if zones.is_empty() {
        vec!["The node has no zone or region label, so any volume matches.".to_owned()]
    } else {
        truncated(zones.iter().map(zone), "label")
    };
    agrees_with_plugin(passes, Code::UnschedulableAndUnresolvable, code).then_some(lines)
}

/// Formats one comparison: `Claim default/data, volume pv-1: topology.kubernetes.io/zone must be a; the node
/// has b.`
fn zone(comparison: &ZoneMatch) -> String {
    let ZoneMatch { claim, volume, key, wanted, .. } = comparison;
    let found = match &comparison.found {
        None => "the node does not have that label".to_owned(),
        Some((label, value)) if label == key => format!("the node has {value}"),
        Some((label, value)) => format!("the node has {label}={value}"),
    };
    let values: Vec<&str> = wanted.iter().map(String::as_str).collect();
    format!("Claim {claim}, volume {volume}: {key} must be {}; {found}.", values.join(" or "))
}

/// NodeVolumeLimits: lists each driver's volume count and limit.
pub(super) fn limits(trace: &CycleTrace, node: &NodeInfo, code: Code) -> Option<Vec<String>> {
    let drivers = explain_limits(&trace.filter_state, node.name())?;
    let passes = !drivers.iter().any(DriverUse::is_exceeded);
    let lines = drivers.iter().flat_map(|driver| driver_lines(driver, node.name()));
    agrees_with_plugin(passes, Code::Unschedulable, code).then(|| lines.collect())
}

/// Formats a driver's volume count against the limit in the node's CSINode, and lists the new volumes.
fn driver_lines(usage: &DriverUse, node: &str) -> Vec<String> {
    let (driver, new) = (&usage.driver, usage.new.len());
    let Some(limit) = usage.limit else {
        return vec![format!(
            "{driver}: CSINode {node} sets no limit, and the pod adds {}",
            counted(new, "volume")
        )];
    };
    let relation = match (usage.is_exceeded(), new) {
        (true, _) => format!("> {limit}, the limit of CSINode {node}"),
        (false, 0) => {
            format!("of {limit} allowed by CSINode {node}; not checked, because the pod adds no volume")
        }
        (false, _) => format!("<= {limit}, the limit of CSINode {node}"),
    };
    let mut lines = vec![format!(
        "{driver}: {} in use + {} other attached + {new} new = {} {relation}",
        usage.used,
        usage.attached,
        usage.total()
    )];
    if usage.shared > 0 {
        lines.push(format!("  {} of the pod already in use on the node", counted(usage.shared, "volume")));
    }
    let new_volumes = usage.new.iter().map(|volume| format!("  new: {volume}"));
    lines.extend(truncated(new_volumes, "volume"));
    lines
}

/// VolumeRestrictions: lists the pods that use the same disks or ReadWriteOncePod claims.
pub(super) fn restrictions(trace: &CycleTrace, node: &NodeInfo, code: Code) -> Option<Vec<String>> {
    let pod = &trace.pod_info.pod;
    let disks = disk_conflicts(pod, node);
    let exclusive = exclusive_claims(&trace.filter_state);
    let namespace = &pod.metadata.namespace;
    let users = exclusive
        .iter()
        .flat_map(|name| users(trace, &NamespacedName::new(namespace.clone(), name.as_str())));
    let users: Vec<String> = users.collect();
    let passes = disks.is_empty() && users.is_empty();
    let mut lines = truncated(disks.iter().map(disk), "disk");
    lines.extend(truncated(users.into_iter(), "pod"));
    agrees_with_plugin(passes, Code::Unschedulable, code).then_some(lines)
}

fn disk(conflict: &DiskConflict) -> String {
    let DiskConflict { volume, disk, holder, both_read_only } = conflict;
    let access = if *both_read_only {
        "although both mounts are read-only"
    } else {
        "and at least one mount is read-write"
    };
    format!("Volume {volume}, {disk}: pod {holder} on this node uses it, {access}.")
}

/// Describes the pods that use a ReadWriteOncePod claim.
fn users(trace: &CycleTrace, claim: &NamespacedName) -> Vec<String> {
    let nodes = trace.nodes().iter().filter(|node| node.claims().any(|used| used == claim));
    let users = nodes.flat_map(|node| node.pods().iter().map(move |pod| (node, pod)));
    let users = users.filter(|(_, pod)| pod.claims.contains(claim));
    users
        .map(|(node, pod)| {
            format!("Claim {claim} is ReadWriteOncePod: pod {} on {} uses it.", pod.pod.key(), node.name())
        })
        .collect()
}

/// Returns whether the recomputed result agrees with the plugin's: Success if `passes`, or else `otherwise`.
fn agrees_with_plugin(passes: bool, otherwise: Code, code: Code) -> bool {
    code == if passes { Code::Success } else { otherwise }
}

/// Describes a claim, followed by its candidate volumes, closest match first.
fn claim_lines(claim: &ClaimExplanation) -> Vec<String> {
    let mut lines = vec![format!("{} {}.", claim.claim, claim.outcome)];
    let mut candidates: Vec<_> = claim.tried.iter().collect();
    candidates.sort_by_key(|candidate| suitability_rank(candidate.mismatch.as_ref()));
    let size =
        |size: Option<schedscope_api::Quantity>| size.map_or_else(String::new, |size| format!(" ({size})"));
    let volumes = candidates.iter().map(|candidate| match &candidate.mismatch {
        Some(mismatch) => format!("  {}{} {mismatch}", candidate.volume, size(candidate.size)),
        None => format!("  {}{} is selected", candidate.volume, size(candidate.size)),
    });
    lines.extend(truncated(volumes, "volume"));
    let capacities = claim.capacities.iter().map(|capacity| format!("  {capacity}"));
    lines.extend(truncated(capacities, "capacity object"));
    lines
}

/// Returns the first lines, followed by a count of the omitted ones.
fn truncated(lines: impl ExactSizeIterator<Item = String>, noun: &str) -> Vec<String> {
    let count = lines.len();
    let mut first: Vec<String> = lines.take(LISTED_MAX).collect();
    if count > first.len() {
        first.push(format!("  and {} more", counted(count - first.len(), noun)));
    }
    first
}

/// Returns a sort key: suitable volumes first, then those unusable on this node, then those unusable on any
/// node.
const fn suitability_rank(mismatch: Option<&Mismatch>) -> u8 {
    match mismatch {
        None => 0,
        Some(Mismatch::NotSmallest | Mismatch::Taken | Mismatch::NotReserved) => 1,
        Some(Mismatch::NodeAffinity) => 2,
        Some(Mismatch::OtherClaim(_)) => 4,
        Some(_) => 3,
    }
}

/// Returns the calculation of VolumeBinding's score for a node, or no lines if it does not reproduce `raw`.
pub(super) fn score(trace: &CycleTrace, node: &NodeInfo, raw: i64) -> Vec<String> {
    let found = node.node().and_then(|node| explain_capacity(&trace.cycle_state, node));
    let Some(CapacityScore { classes, shape }) = found else { return Vec::new() };
    if classes.is_empty() {
        let line = "No claim with a storage request is bound or provisioned on this node: 0 points.";
        return if raw == 0 { vec![line.to_owned()] } else { Vec::new() };
    }
    let n = i64::try_from(classes.len()).unwrap_or(i64::MAX);
    let sum: i64 = classes.iter().map(|class| class.score).sum();
    // Round half away from zero, as upstream does.
    if (sum * 2 + n).div_euclid(n * 2) != raw {
        return Vec::new();
    }
    let points: Vec<String> =
        shape.iter().map(|(utilization, score)| format!("{utilization} % gives {score}")).collect();
    let mut lines = vec![format!("shape: {}, linearly interpolated", points.join(", "))];
    lines.extend(classes.iter().map(|class| {
        let over = if class.requested > class.capacity { ", over capacity" } else { "" };
        format!(
            "class {}: {} requested of {}{over} = {} % used, {} points",
            class.class,
            bytes_short(class.requested),
            bytes_short(class.capacity),
            class.utilization,
            class.score
        )
    }));
    if classes.len() > 1 {
        lines.push(format!("the mean of {} classes: {sum} / {n} = {raw}", classes.len()));
    }
    lines
}
