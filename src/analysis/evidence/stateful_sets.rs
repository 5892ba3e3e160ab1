//! Pods that their StatefulSet does not update, or waits for.

use schedscope_api::objects::Pod;
use schedscope_api::workloads::{StatefulSetSpec, Workload, WorkloadSpec};
use schedscope_sandbox::workloads::{Owner, WorkloadOrigin};

use super::search::Evidence;
use crate::causes::{Cause, OutsideCause, outside};
use crate::cluster::ClusterState;

/// Returns the evidence that a pod keeps an old revision until it is deleted. `cause` is what blocks it.
pub(super) fn outdated_pod(cluster: ClusterState<'_>, pod: &Pod, cause: Option<&Cause>) -> Option<Evidence> {
    if pod.is_terminating() || pod.is_terminal() {
        return None;
    }
    if !pod.is_assigned() {
        return cause.filter(|it| it.may_be_in_template()).and_then(|_| outdated_unbound_pod(cluster, pod));
    }
    let (set, spec) = stateful_set(cluster, pod)?;
    if spec.update_strategy.is_recreate() {
        return None;
    }

    let is_on_delete = spec.update_strategy.type_ == "OnDelete";
    let applies = cause.map_or(is_on_delete, Cause::may_be_in_template) && is_outdated(set, spec, pod);
    applies.then_some(Evidence::OldRevision { is_on_delete })
}

/// Returns whether a StatefulSet fails to update this Running pod, or has work that waits for it to become ready.
pub(crate) fn blocks_stateful_set(cluster: ClusterState<'_>, pod: &Pod) -> bool {
    match pod.is_assigned().then(|| outside::find(cluster, pod)).flatten() {
        Some(OutsideCause::UpdateFailed { .. }) => return true,
        Some(OutsideCause::NotReady { .. }) => {}
        _ => return false,
    }
    let Some((set, spec)) = stateful_set(cluster, pod) else { return false };
    let pods = cluster.workloads.pods(set);
    let lacks_pods = pods.len() < usize::try_from(set.replicas().unwrap_or(0)).unwrap_or(0);
    let is_updating =
        spec.update_strategy.type_ != "OnDelete" && pods.iter().any(|it| is_outdated(set, spec, it));
    is_updating || (lacks_pods && spec.pod_management_policy != "Parallel")
}

/// Returns the StatefulSet that controls a pod, if it was read from a cluster.
fn stateful_set<'a>(cluster: ClusterState<'a>, pod: &'a Pod) -> Option<(&'a Workload, &'a StatefulSetSpec)> {
    let Owner::Workload(owner) = cluster.workloads.owners(pod).into_iter().next()? else { return None };
    let set: &'a Workload = owner.workload;
    let WorkloadSpec::StatefulSet(spec) = &set.spec else { return None };
    let spec: &'a StatefulSetSpec = spec;
    (owner.origin == WorkloadOrigin::Cluster).then_some((set, spec))
}

/// Returns whether a pod would be recreated from another revision than its own.
fn is_outdated(set: &Workload, spec: &StatefulSetSpec, pod: &Pod) -> bool {
    let current = set.status.update_revision.as_str();
    let is_known = !current.is_empty() && set.status.observed_generation >= set.metadata.generation;
    let ordinal = pod.metadata.name.rsplit_once('-').and_then(|(_, it)| it.parse::<i32>().ok());
    // A pod below the partition is recreated from the old revision.
    let first_updated = spec.ordinals.start.saturating_add(spec.update_strategy.partition());
    is_known
        && ordinal.is_some_and(|it| it >= first_updated)
        && pod.metadata.labels.get("controller-revision-hash").is_some_and(|it| **it != *current)
}

/// Returns the evidence that an unbound pod has an old revision that its StatefulSet or DaemonSet does not replace by
/// itself. The revision is checked with the simulated controller, as `fix` does before it replaces Pending pods.
fn outdated_unbound_pod(cluster: ClusterState<'_>, pod: &Pod) -> Option<Evidence> {
    let workload = cluster.declared_workload(pod, false)?;
    let is_on_delete = match &workload.spec {
        WorkloadSpec::StatefulSet(spec) if !spec.update_strategy.is_recreate() => {
            spec.update_strategy.type_ == "OnDelete"
        }
        WorkloadSpec::DaemonSet(spec) if spec.update_strategy.type_ == "OnDelete" => true,
        _ => return None,
    };
    let own = cluster.workloads.progress(workload)?.pods.into_iter().find(|it| it.pod.uid() == pod.uid())?;
    (!own.is_updated && !own.is_below_partition).then_some(Evidence::OldRevision { is_on_delete })
}
