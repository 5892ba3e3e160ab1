//! Detects a rollout whose new pod is blocked by the pods of the previous revision.

use schedscope_api::NamespacedName;
use schedscope_api::objects::{IntOrString, Pod};
use schedscope_api::workload_name::controller_of;
use schedscope_api::workloads::WorkloadSpec;

use super::cause::{Cause, ClaimCause, RevisionConflict, Skew, SkewReason};
use super::describe::Describer;
use crate::cluster::ClusterState;

/// The labels that identify the revision of a pod of a Deployment, an Argo Rollout and a DaemonSet.
const REVISION_LABELS: [&str; 3] =
    ["pod-template-hash", "rollouts-pod-template-hash", "controller-revision-hash"];

/// A [`Cause::OldRevision`], and whether it is more fundamental than what the plugins report.
pub(super) struct RevisionBlock {
    pub cause: Cause,
    pub is_root: bool,
}

/// Evaluates the pod without the running pods of older revisions, and returns the cause if it then fits.
pub(super) fn find(describer: Describer<'_>) -> Option<RevisionBlock> {
    let assessment = describer.assessment;
    let cluster = assessment.cluster;
    let pod = assessment.pod;

    // A StatefulSet deletes a pod before it creates the replacement.
    if controller_of(pod).0 == "StatefulSet" {
        return None;
    }

    let revision = revision_of(pod)?;
    let workload = cluster.replica_owner(pod);
    let mut old = cluster.pods_of(&workload);
    old.retain(|other| {
        other.is_assigned()
            && revision_of(other).is_some_and(|it| it != revision)
            && !is_newer(cluster, other, pod)
    });

    let node = assessment.node_without(&old)?;
    let is_deadlock = keeps_all_old_pods(cluster, pod);
    let (conflict, is_root) = match describer.cause(node.obstacles.first()?, &[node], 1) {
        Cause::AntiAffinity { topology_key, .. } | Cause::ExistingAntiAffinity { topology_key, .. } => {
            (RevisionConflict::AntiAffinity(topology_key), true)
        }
        Cause::HostPort { port, .. } => (RevisionConflict::HostPort(port), true),
        Cause::Claim { claim, detail: ClaimCause::InUse(_) } => (RevisionConflict::Claim(claim), true),
        // A rollout that may remove old pods makes room by itself, so the cluster is simply full.
        Cause::Full(shortage) | Cause::Fragmented(shortage) => {
            (RevisionConflict::Resource(shortage.resource), is_deadlock != Some(false))
        }
        Cause::PodLimit { .. } => (RevisionConflict::Resource("pods".into()), is_deadlock != Some(false)),
        // With a domain that can never be used, the skew returns as soon as new pods have replaced the old ones.
        Cause::Spread(Skew { topology_key, reason, .. }) => {
            (RevisionConflict::Spread(topology_key), matches!(reason, SkewReason::BlockedDomains { .. }))
        }
        _ => return None,
    };

    if controller_of(pod).0 == "DaemonSet" {
        old.retain(|other| other.spec.node_name == *node.info.name());
    }
    let old_pods = old.iter().map(|other| other.key()).collect();
    let cause = Cause::OldRevision { workload, conflict, old_pods, is_deadlock: is_deadlock == Some(true) };
    Some(RevisionBlock { cause, is_root })
}

fn revision_of(pod: &Pod) -> Option<&str> {
    REVISION_LABELS.iter().find_map(|key| pod.metadata.labels.get(*key)).map(|value| &**value)
}

/// Compares the revision numbers of the pods' ReplicaSets, or else the ages of the pods.
fn is_newer(cluster: ClusterState<'_>, pod: &Pod, than: &Pod) -> bool {
    let number = |pod: &Pod| {
        let key = NamespacedName::new(pod.metadata.namespace.clone(), controller_of(pod).1);
        let annotations = &cluster.objects().replica_sets.get(&key)?.metadata.annotations;
        annotations.get("deployment.kubernetes.io/revision")?.parse::<i64>().ok()
    };
    match (number(pod), number(than)) {
        (None, None) => pod.metadata.creation_timestamp > than.metadata.creation_timestamp,
        // The controller counts a missing number as 0.
        (number, other) => number > other,
    }
}

/// Returns whether the workload's `maxUnavailable` amounts to 0, or `None` if its strategy is not in the input.
fn keeps_all_old_pods(cluster: ClusterState<'_>, pod: &Pod) -> Option<bool> {
    let workload = cluster.declared_workload(pod, true).filter(|it| it.custom.is_none())?;
    match &workload.spec {
        WorkloadSpec::Deployment(spec) => {
            let default = IntOrString::String("25%".to_owned());
            let unavailable = spec.strategy.rolling_update.max_unavailable.as_ref().unwrap_or(&default);
            Some(!spec.strategy.is_recreate() && unavailable.scaled(workload.replicas()?, false)? == 0)
        }
        WorkloadSpec::DaemonSet(spec) => {
            let surge = spec.update_strategy.rolling_update.max_surge.as_ref();
            Some(surge.and_then(|surge| surge.scaled(1, true)).is_some_and(|surge| surge > 0))
        }
        _ => None,
    }
}
