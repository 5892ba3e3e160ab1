//! The DaemonSet pods of a node that joins the cluster.
//!
//! A real node has a startup taint until its DaemonSet pods run, so they are placed before any other pending pod.
//! They are created here for every DaemonSet, including those that are only data or are inferred.

use std::cmp::Reverse;
use std::sync::Arc;

use schedscope_api::Str;
use schedscope_api::objects::{Node, Pod};
use schedscope_api::workloads::WorkloadKind;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::trace::CycleOutcome;

use super::daemon_sets::{self, Eligibility};
use super::operations::{create_pod, free_name};
use super::store::{Managed, ObservedNodes, WorkloadStore};
use crate::controllers::context::ControllerContext;
use crate::controllers::event_log::EventMessage;
use crate::controllers::manager::settings::ControllerKind;
use crate::store::admission::default_pod;

fn daemon_sets(store: &WorkloadStore) -> impl Iterator<Item = &Arc<Managed>> {
    store
        .iter_from(WorkloadKind::DaemonSet, "")
        .filter(|it| it.workload.metadata.deletion_timestamp.is_none())
}

/// Makes the inferred DaemonSets treat `node` as they treat `like`, of which it is a copy.
pub(crate) fn inherit(store: &mut WorkloadStore, node: &Node, like: &Node) {
    let inferred = daemon_sets(store).filter(|it| it.observed_nodes.is_some());
    for key in inferred.map(|it| it.key()).collect::<Vec<_>>() {
        store.edit(&key, |managed| {
            let Some(observed) = managed.observed_nodes.as_mut().map(Arc::make_mut) else { return };
            if observed.includes(like) {
                observed.covered.insert(node.name().clone());
            } else {
                observed.skipped.insert(ObservedNodes::labels(node));
            }
        });
    }
}

/// Returns the pods that the DaemonSets would create for a node, with their defaults but before admission.
pub(crate) fn expected_pods(store: &WorkloadStore, node: &Node) -> Vec<Pod> {
    let pod = |managed: &Arc<Managed>| {
        let name = Str::from(format!("{}-{}", managed.workload.metadata.name, node.name()));
        let mut pod = daemon_sets::pod_for(managed, node.name(), name);
        pod.metadata.uid = pod.key().to_string().into();
        default_pod(&mut pod);
        pod
    };
    daemon_sets(store).filter(|it| Eligibility::new(it).should_run(node)).map(pod).collect()
}

/// Creates the DaemonSet pods of a new node, for [`bind_next`] to bind.
pub(crate) fn create_pods(cx: &mut ControllerContext<'_>, node: &Node) {
    if !cx.settings.is_enabled(ControllerKind::Workloads) {
        return;
    }
    let eligible = daemon_sets(cx.workloads).filter(|it| Eligibility::new(it).should_run(node));
    for managed in eligible.cloned().collect::<Vec<_>>() {
        let pod = daemon_sets::pod_for(&managed, node.name(), free_name(cx, &managed, ""));
        let key = pod.key();
        if create_pod(cx, &managed, pod) {
            let priority = cx.pod(&key).map_or(0, |pod| pod.priority());
            cx.workloads.bind_first.insert((Reverse(priority), key));
        }
    }
}

/// Binds the next pod of [`WorkloadStore::bind_first`], if it fits. Returns false if there is none.
/// The scheduler must have received all watch events.
pub(crate) fn bind_next(cx: &mut ControllerContext<'_>, scheduler: &mut Scheduler) -> bool {
    let Some((_, key)) = cx.workloads.bind_first.pop_first() else { return false };

    // Each dry run would rebuild the snapshot for the new node. An update is not an input that a recording could
    // repeat, so only a prediction keeps it.
    if cx.api.prediction.is_some() && !scheduler.is_in_cycle() {
        scheduler.update_snapshot();
    }

    // Only a binding cycle allocates devices and binds volumes.
    let needs_no_cycle = |pod: &Arc<Pod>| {
        pod.spec.resource_claims.is_empty()
            && pod.spec.scheduling_gates.is_empty()
            && pod.claim_names().next().is_none()
            && pod.spec.volumes.iter().all(|volume| !volume.contains_key("ephemeral"))
    };
    if let Some(pod) = cx.pod(&key).filter(needs_no_cycle)
        && let Some(CycleOutcome::Tried { node }) = scheduler.evaluate(&pod).map(|trace| trace.outcome)
        && let Err(error) = cx.api.bind(&key, pod.uid(), &node, cx.now)
    {
        let event = EventMessage::warning("FailedBinding", error.to_string());
        cx.log_event("workload-controller", "Pod", &key, event);
    }

    true
}
