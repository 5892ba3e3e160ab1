//! The ReplicaSet controller, which maintains a fixed number of pods.
//!
//! Follows `pkg/controller/replicaset/replica_set.go`.

use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::workloads::{ReplicaSetSpec, WorkloadKind};

use super::deletion_order::{DeletionContext, DeletionOrder, ShrinkingSet};
use super::operations::{create_pod, delete_pod, free_name};
use super::pod_summaries::MAX_RECHECKED;
use super::store::Managed;
use super::templates;
use crate::controllers::context::ControllerContext;

/// Maximum number of pods created or deleted in one sync (`burstReplicas`).
const BURST: usize = 500;

pub(super) fn sync(cx: &mut ControllerContext<'_>, managed: &Managed, spec: &ReplicaSetSpec) {
    let n_active = cx.workloads.count_replicas(cx.api, managed.uid()).active;
    let desired = usize::try_from(spec.replicas.unwrap_or(1)).unwrap_or(0);
    let mut order = cx.workloads.deletion_orders.remove(managed.uid());

    if n_active < desired {
        for _ in 0..(desired - n_active).min(BURST) {
            let name = free_name(cx, managed, "");
            if !create_pod(cx, managed, templates::pod(managed, name)) {
                break;
            }
        }
    } else if n_active > desired {
        let count = (n_active - desired).min(BURST);
        let surplus = surplus_pods(cx, managed, order.get_or_insert_default(), count);
        debug_assert!(
            n_active > MAX_RECHECKED
                || surplus == surplus_pods(cx, managed, &mut DeletionOrder::default(), count),
            "the deletion order of {} has drifted",
            managed.uid()
        );
        surplus.iter().for_each(|pod| delete_pod(cx, managed, pod));
    }

    // An order retains old versions of pods, so it is kept only while a rollout needs it.
    if let Some(order) = order
        && desired > 0
        && cx.workloads.parent(managed).is_some_and(|owner| owner.revision != managed.revision)
    {
        cx.workloads.deletion_orders.insert(managed.uid().clone(), order);
    }
}

fn surplus_pods(
    cx: &ControllerContext<'_>,
    managed: &Managed,
    order: &mut DeletionOrder,
    count: usize,
) -> Vec<Arc<Pod>> {
    let siblings = cx.workloads.parent(managed).into_iter().flat_map(|owner| cx.workloads.dependents(owner));
    let siblings = siblings.filter(|it| it.kind() == WorkloadKind::ReplicaSet).map(|it| it.uid().clone());
    let set = ShrinkingSet { uid: managed.uid(), siblings: siblings.collect(), index: &cx.workloads.pods };
    order.first(DeletionContext { api: cx.api, now: cx.now, restarts: cx.restarts }, &set, count)
}
