//! The ReplicaSet controller, which maintains a fixed number of pods.
//!
//! Follows `pkg/controller/replicaset/replica_set.go`. The deletion order is that of `ActivePodsWithRanks` in
//! `controller_utils.go`, with exact ages instead of powers of two, except in the varied runs of a prediction.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::workloads::{ReplicaSetSpec, WorkloadKind};
use schedscope_api::{Str, Time};

use super::operations::{create_pod, delete_pod, free_name};
use super::store::Managed;
use super::templates;
use crate::controllers::context::ControllerContext;
use crate::controllers::manager::pods::{annotation, ready_since};
use crate::store::eviction::counts_as_ready;

/// Maximum number of pods created or deleted in one sync (`burstReplicas`).
const BURST: usize = 500;
const DELETION_COST: &str = "controller.kubernetes.io/pod-deletion-cost";

pub(super) fn sync(cx: &mut ControllerContext<'_>, managed: &Managed, spec: &ReplicaSetSpec) {
    let n_active = cx.workloads.count_replicas(cx.api, managed.uid()).active;
    let desired = usize::try_from(spec.replicas.unwrap_or(1)).unwrap_or(0);

    if n_active < desired {
        for _ in 0..(desired - n_active).min(BURST) {
            let name = free_name(cx, managed, "");
            if !create_pod(cx, managed, templates::pod(managed, name)) {
                break;
            }
        }
    } else if n_active > desired {
        let mut active = cx.workloads.active_pods_of(cx.api, managed.uid());
        let related = related_pods(cx, managed, &active);
        sort_for_deletion(cx, &mut active, &related);
        let surplus = active.len().saturating_sub(desired);
        for pod in active.iter().take(surplus.min(BURST)) {
            delete_pod(cx, managed, pod);
        }
    }
}

/// Returns the active pods of all ReplicaSets of the same Deployment, in any order. `own` are those of this one.
fn related_pods(cx: &ControllerContext<'_>, managed: &Managed, own: &[Arc<Pod>]) -> Vec<Arc<Pod>> {
    let mut pods = own.to_vec();
    let Some(owner) = cx.workloads.parent(managed) else { return pods };

    let sets = cx.workloads.owned_by(WorkloadKind::ReplicaSet, owner);
    for set in sets.iter().filter(|set| set.uid() != managed.uid()) {
        pods.append(&mut cx.workloads.active_pods_of(cx.api, set.uid()));
    }
    pods
}

/// Sorts pods into deletion order.
pub(super) fn sort_for_deletion(cx: &ControllerContext<'_>, pods: &mut [Arc<Pod>], related: &[Arc<Pod>]) {
    let mut per_node: BTreeMap<&Str, usize> = BTreeMap::new();
    for pod in related.iter().filter(|pod| pod.is_assigned()) {
        *per_node.entry(&pod.spec.node_name).or_default() += 1;
    }

    let phase = |pod: &Pod| match pod.status.phase.as_str() {
        "Pending" => 0,
        "Running" => 2,
        _ => 1,
    };
    let cost = |pod: &Pod| {
        let cost = pod.metadata.annotations.get(DELETION_COST).map(AsRef::as_ref);
        cost.or_else(|| annotation(pod, "deletion-cost"))
            .and_then(|cost| cost.parse::<i32>().ok())
            .unwrap_or(0)
    };
    let rank = |pod: &Pod| per_node.get(&pod.spec.node_name).copied().unwrap_or(0);

    let variation = cx.api.variation();
    let now = cx.api.time_of_input(cx.now);
    pods.sort_by(|a, b| a.uid().cmp(b.uid()));
    variation.order.apply(pods);
    pods.sort_by_cached_key(|pod| {
        let is_ready = counts_as_ready(cx.api, pod);
        let since = if is_ready { ready_since(pod).unwrap_or(Time::ZERO) } else { Time::ZERO };
        let created = pod.metadata.creation_timestamp.unwrap_or(Time::MAX);
        (
            (pod.is_assigned(), phase(pod), is_ready, cost(pod)),
            Reverse(rank(pod)),
            variation.age_rank(since, now),
            Reverse(cx.restart_count(&pod.key())),
            variation.age_rank(created, now),
        )
    });
}
