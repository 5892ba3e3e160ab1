//! Pods that have ended, and the workloads whose pods a kubelet rejects or evicts.

use std::sync::Arc;

use schedscope_api::finished_pod::{FinishedPod, KubeletRejection, PodEnd, kubelet_events};
use schedscope_api::objects::Pod;
use schedscope_api::workloads::{Workload, WorkloadKind, WorkloadSpec};

use super::cause::OutsideCause;
use crate::cluster::ClusterState;
use crate::cluster::control_plane::MAX_SILENCE;

/// Returns the cause for a finished pod, unless it has succeeded.
pub(super) fn find(cluster: ClusterState<'_>, pod: &Pod) -> Option<OutsideCause> {
    cause_of(cluster, pod, &cluster.inventory.finished_pods.get(&pod.key())?.end)
}

/// Returns the cause for a bound pod without a status that its kubelet has rejected, or is about to reject.
pub(super) fn imminent_rejection(cluster: ClusterState<'_>, pod: &Pod) -> Option<OutsideCause> {
    let mut events = kubelet_events(&cluster.inventory.reported, pod);
    if let Some(rejection) = events.find_map(|it| KubeletRejection::parse(&it.reason, &it.message)) {
        return cause_of(cluster, pod, &PodEnd::Rejected(rejection));
    }

    // A controller that replaces each rejected pod at once always has one that the kubelet has not seen yet.
    let created = cluster.inventory.pending_pod(pod)?.created?;
    let previous = siblings_on_node(cluster, pod).max_by_key(|it| it.at)?;
    let is_retry = created.saturating_since(previous.at?) < MAX_SILENCE;
    if !is_retry || !matches!(previous.end, PodEnd::Rejected(_)) {
        return None;
    }
    cause_of(cluster, pod, &previous.end)
}

pub(super) fn cause_of(cluster: ClusterState<'_>, pod: &Pod, end: &PodEnd) -> Option<OutsideCause> {
    let node = pod.spec.node_name.clone();
    let n_others = siblings_on_node(cluster, pod).filter(|it| it.end == *end).count();

    Some(match end.clone() {
        PodEnd::Succeeded => return None,
        PodEnd::Failed(failure) => OutsideCause::PodFailed(failure),
        PodEnd::Evicted(eviction) => OutsideCause::KubeletEvicted { node, eviction, n_others },
        PodEnd::Rejected(rejection) => {
            let template = cluster.declared_workload(pod, false).map(Workload::template);
            let is_pinned = template.map(|it| !it.spec.node_name.is_empty());
            OutsideCause::KubeletRejected { node, rejection, n_others, is_pinned }
        }
    })
}

/// Returns the other finished pods that have the controller and the node of `pod`.
fn siblings_on_node<'a>(cluster: ClusterState<'a>, pod: &'a Pod) -> impl Iterator<Item = &'a FinishedPod> {
    cluster.inventory.finished_pods_in(&pod.metadata.namespace).filter(
        move |FinishedPod { pod: other, .. }| {
            other.spec.node_name == pod.spec.node_name
                && other.metadata.name != pod.metadata.name
                && pod.metadata.controller().is_some_and(|owner| other.metadata.controller() == Some(owner))
        },
    )
}

/// Returns the finished pods that a workload controls directly.
fn finished_pods_of<'a>(
    cluster: ClusterState<'a>,
    workload: &'a Workload,
) -> impl Iterator<Item = &'a FinishedPod> {
    cluster.inventory.finished_pods_in(&workload.metadata.namespace).filter(move |it| {
        let owner = it.pod.metadata.controller();
        owner.is_some_and(|it| *it.name == *workload.metadata.name && it.kind == workload.kind_name())
    })
}

/// Returns the pod that has ended last, if the workload is a Job that is not suspended. A failed Job is not
/// explained by a pod that has succeeded.
pub fn last_pod_of_job<'a>(cluster: ClusterState<'a>, workload: &'a Workload) -> Option<&'a Arc<Pod>> {
    if !matches!(&workload.spec, WorkloadSpec::Job(spec) if !spec.suspend) {
        return None;
    }

    let has_failed = workload.status.conditions.iter().any(|it| it.type_ == "Failed" && it.status == "True");
    let decisive =
        finished_pods_of(cluster, workload).filter(|it| !has_failed || it.end != PodEnd::Succeeded);
    Some(&decisive.max_by_key(|it| it.at)?.pod)
}

/// Returns the last pod of a workload that a kubelet has rejected or evicted, unless it has been replaced.
pub(super) fn unreplaced_pod<'a>(
    cluster: ClusterState<'a>,
    workload: &'a Workload,
) -> Option<&'a FinishedPod> {
    let active = cluster.workloads.pods(workload);
    let mut stopped: Vec<&FinishedPod> =
        finished_pods_of(cluster, workload).filter(|it| it.end.is_by_kubelet()).collect();

    if workload.kind() == WorkloadKind::DaemonSet {
        stopped.retain(|ended| active.iter().all(|it| it.spec.node_name != ended.pod.spec.node_name));
    } else {
        let others =
            finished_pods_of(cluster, workload).filter(|it| !it.end.is_by_kubelet()).map(|it| &it.pod);
        let last_created = others.chain(&active).filter_map(|it| it.metadata.creation_timestamp).max();
        stopped.retain(|ended| ended.at > last_created);
    }
    stopped.into_iter().max_by_key(|it| it.at)
}
