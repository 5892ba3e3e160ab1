//! What follows from the other pods that are in a pod's way, or that it needs.

use schedscope_api::NamespacedName;

use crate::causes::{AffinityTargets, Holder, WorkloadName};
use crate::evidence::Evidence;
use crate::instruction::Instruction;
use crate::wording::listed;

/// Maximum number of workloads that are named.
const MAX_NAMES: usize = 3;

/// Names the holders other than the pod's own workload, if there are any.
fn other_workloads(holders: &[Holder]) -> Option<String> {
    let others = holders.iter().filter(|holder| !holder.is_own);
    let names: Vec<String> = others.map(|holder| holder.workload.to_string()).collect();

    (!names.is_empty()).then(|| listed(&names, MAX_NAMES))
}

/// Returns the instruction to move the workloads that a pod's anti-affinity matches. Returns `None` if a controller
/// generates one of them: it would be recreated, and the evidence already names its source.
pub(super) fn for_anti_affinity(holders: &[Holder], evidence: &[Evidence]) -> Option<Instruction> {
    let is_holder =
        |workload: &WorkloadName| holders.iter().any(|holder| !holder.is_own && holder.workload == *workload);
    if evidence.iter().any(|it| matches!(it, Evidence::Generated(object, _) if is_holder(object))) {
        return None;
    }

    let others = other_workloads(holders)?;
    Some(Instruction::owner(format!(
        "Move or remove {others}, or narrow the label selector of the anti-affinity if it was not meant to match that."
    )))
}

pub(super) fn for_existing_anti_affinity(holders: &[Holder]) -> Option<Instruction> {
    let others = other_workloads(holders)?;
    Some(Instruction::owner(format!(
        "The rule is in the template of {others}, and applies until those pods are replaced. Narrow its label selector \
         if it was not meant to match this pod."
    )))
}

pub(super) fn for_affinity(selector: &str, targets: &AffinityTargets) -> Option<Instruction> {
    Some(Instruction::owner(match targets {
        AffinityTargets::Missing => {
            format!("Deploy the pods that match {selector} first, or correct the affinity's label selector.")
        }
        AffinityTargets::Pending(other) => {
            format!("Fix the pod {other} first. This pod must run next to it.")
        }
        AffinityTargets::OtherNamespace(_) | AffinityTargets::Blocked { .. } => return None,
    }))
}

/// Returns what to do about a PodGroup that does not exist, or has too few pods.
pub(super) fn for_gang(
    group: &NamespacedName,
    min_count: Option<usize>,
    n_members: usize,
) -> Option<Instruction> {
    match min_count {
        None => Some(Instruction::owner(format!("Create the PodGroup {group}."))),
        Some(min_count) if n_members < min_count => Some(Instruction::owner(format!(
            "Create the other pods of the PodGroup {group}, or recreate it with a minCount of {n_members}."
        ))),
        Some(_) => None,
    }
}
