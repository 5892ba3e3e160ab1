//! The pods that never become ready in a prediction: those that fail in the input, and their identical replacements.
//!
//! A pod fails if its containers report an error. If no pod of its controller is ready, a pod that is overdue to become
//! ready also counts as failing, and the pod template is assumed to be at fault. Every pod of that template then fails,
//! also after `kubectl rollout restart`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::inventory::Inventory;
use schedscope_api::objects::Pod;
use schedscope_api::template_digest::{RESTARTED_AT, have_same_template};
use schedscope_api::watch::WatchEvent;
use schedscope_api::workloads::{Workload, WorkloadKind};
use schedscope_api::{Object, Str, Uid};

use super::context::ControllerContext;
use super::manager::workloads::ownership::WorkloadKey;
use super::manager::workloads::store::Managed;
use super::pod_replacement::{controller_reference, is_stateful};
use crate::pod_timing::is_progress;
use crate::store::ObjectRef;
use crate::store::eviction::is_ready;
use crate::store::node_state::is_down;

/// The key that matches a deleted pod with its replacement. It changes if the pod template does.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Replica {
    controller: ObjectRef,
    revision: Option<Str>,
    stable_name: Option<Str>,
}

impl Replica {
    fn of(pod: &Pod) -> Self {
        Self {
            controller: controller_reference(pod),
            revision: pod.metadata.labels.get("controller-revision-hash").cloned(),
            stable_name: is_stateful(pod).then(|| pod.metadata.name.clone()),
        }
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct FailingPods {
    pods: BTreeSet<Uid>,
    /// The number of failing pods that were deleted and have no replacement yet.
    unreplaced: BTreeMap<Replica, usize>,
    /// The controllers that have a failing pod and no ready pod in the input, keyed by their top-level workload.
    templates: BTreeMap<WorkloadKey, Vec<Arc<Workload>>>,
}

impl FailingPods {
    /// Adds the pods that fail according to the input. Those in `starting` only need time.
    pub(super) fn add_reported(
        &mut self,
        cx: &ControllerContext<'_>,
        inventory: &Inventory,
        starting: &BTreeMap<Uid, Arc<Pod>>,
    ) {
        let objects = cx.api.objects();
        let mut examined = BTreeSet::new();

        for (key, columns) in &inventory.pod_columns {
            let Some(pod) = objects.pods.get(key) else { continue };
            let is_reported = columns.uid.is_empty() || columns.uid == *pod.uid();
            let has_working_node = objects.node(&pod.spec.node_name).is_some_and(|node| !is_down(node));
            if !is_reported
                || !has_working_node
                || is_ready(pod)
                || pod.is_terminating()
                || starting.contains_key(pod.uid())
            {
                continue;
            }

            if !is_progress(&columns.status) {
                self.pods.insert(pod.uid().clone());
            }

            // The pod of a Job need not become ready.
            if let Some(owner) = cx.workloads.controller_of(&pod.metadata)
                && owner.kind() != WorkloadKind::Job
                && (owner.kind() == WorkloadKind::ReplicaSet || owner.is_updated(pod))
                && examined.insert(owner.uid())
                && !cx.workloads.pods_of(cx.api, owner.uid()).iter().any(|it| is_ready(it))
            {
                self.templates
                    .entry(top_controller(cx, owner))
                    .or_default()
                    .push(Arc::clone(&owner.workload));
            }
        }
    }

    pub(super) fn contains(&self, cx: &ControllerContext<'_>, pod: &Pod) -> bool {
        self.pods.contains(pod.uid()) || self.has_failing_template(cx, pod)
    }

    fn has_failing_template(&self, cx: &ControllerContext<'_>, pod: &Pod) -> bool {
        let Some(owner) = cx.workloads.controller_of(&pod.metadata) else { return false };
        let mut failing = self.templates.get(&top_controller(cx, owner)).into_iter().flatten();

        failing.any(|it| {
            have_same_template(&without_restart(it), &without_restart(&owner.workload), "pod-template-hash")
        })
    }

    pub(super) fn observe(&mut self, event: &WatchEvent) {
        let Object::Pod(pod) = event.object() else { return };
        let is_leaving = pod.is_terminating() || matches!(event, WatchEvent::Deleted(_));
        if is_leaving && self.pods.remove(pod.uid()) {
            *self.unreplaced.entry(Replica::of(pod)).or_default() += 1;
        } else if matches!(event, WatchEvent::Added(_))
            && let Some(count @ 1..) = self.unreplaced.get_mut(&Replica::of(pod))
        {
            *count -= 1;
            self.pods.insert(pod.uid().clone());
        }
    }
}

fn top_controller(cx: &ControllerContext<'_>, owner: &Managed) -> WorkloadKey {
    cx.workloads.parent(owner).map_or_else(|| owner.key(), |parent| parent.key())
}

fn without_restart(workload: &Workload) -> Workload {
    let mut workload = workload.clone();
    workload.template_mut().metadata.annotations.remove(RESTARTED_AT);
    workload
}
