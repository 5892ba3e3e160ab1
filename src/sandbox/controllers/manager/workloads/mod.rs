//! The workload controllers, one module per kind.
//!
//! Each sync moves one workload a step toward its desired state, and the resulting changes trigger the next
//! sync. The workloads of the input are [loaded](loading) as data, and a workload is reconciled only once it is
//! [simulated](simulate).

mod availability;
mod cron_jobs;
mod daemon_nodes;
mod daemon_sets;
mod deletion_order;
pub(crate) mod deployments;
mod inference;
mod injected;
pub(crate) mod job_failure;
mod job_state;
pub(crate) mod jobs;
pub(crate) mod loading;
pub(crate) mod neighbors;
pub(crate) mod new_nodes;
pub(crate) mod object_counts;
mod operations;
mod ordinals;
pub(crate) mod ownership;
mod pod_summaries;
pub(crate) mod progress;
mod progress_clock;
mod replica_counts;
mod replica_sets;
pub(crate) mod single_pod;
mod stateful_sets;
pub(crate) mod status;
pub(crate) mod store;
pub(crate) mod templates;
pub(crate) mod updates;

use schedscope_api::objects::Pod;
use schedscope_api::watch::WatchEvent;
use schedscope_api::workloads::{WorkloadKind, WorkloadSpec};
use schedscope_api::{Object, Str};

use super::pods::{changed_pod, collected};
use super::settings::ControllerKind;
use crate::controllers::context::{Controller, ControllerContext, Item};
use crate::controllers::event_log::EventMessage;
use crate::controllers::timers::Timer;
use crate::store::{ApiError, CreateRejection};
pub(crate) use operations::{
    delete, orphan, remove, resource_of, restart, scale, simulate, simulate_all, undo, unstructured_template,
    update,
};
use ownership::{WorkloadKey, controller_key};
use store::Managed;

/// The controllers of all workload kinds. Their state is in the [`store::WorkloadStore`].
#[derive(Clone, Debug, Default)]
pub(crate) struct WorkloadController;

impl Controller for WorkloadController {
    fn observe(&mut self, cx: &mut ControllerContext<'_>, event: &WatchEvent) {
        let is_deleted = matches!(event, WatchEvent::Deleted(_));
        let rejected = cx.api.rejections.affected_by(event).map(|it| &it.object);
        let retries = rejected
            .map(|it| (WorkloadKind::from_name(&it.kind).unwrap_or(WorkloadKind::Custom), it.key.clone()));
        cx.queue.extend(retries.filter(|key| cx.workloads.get(key).is_some()).map(Item::Workload));

        match event.object() {
            Object::Node(node) => observe_node(cx, node.name()),
            Object::ReplicaSet(set) if is_deleted => {
                on_projection_deleted(cx, (WorkloadKind::ReplicaSet, set.metadata.key()));
            }
            Object::StatefulSet(set) if is_deleted => {
                on_projection_deleted(cx, (WorkloadKind::StatefulSet, set.metadata.key()));
            }
            Object::ReplicationController(set) if is_deleted => {
                on_projection_deleted(cx, (WorkloadKind::Custom, set.metadata.key()));
            }
            _ => changed_pod(event).into_iter().for_each(|pod| observe_pod(cx, pod, is_deleted)),
        }
    }

    fn reconcile(&mut self, cx: &mut ControllerContext<'_>, item: &Item) {
        match item {
            Item::Owner(pod) => {
                if let Some(owner) = cx.pod(pod).and_then(|pod| cx.workloads.controller_of(&pod.metadata)) {
                    cx.enqueue_with_parent(owner.key());
                }
            }
            Item::Workload(key) if !cx.api.halted.controllers => reconcile_workload(cx, key),
            _ => {}
        }
    }

    fn on_timer(&mut self, cx: &mut ControllerContext<'_>, timer: &Timer) {
        let key = match timer {
            Timer::Workload(key) | Timer::CreateRetry(key) => key.clone(),
            Timer::JobExpiry(job) => (WorkloadKind::Job, job.clone()),
            _ => return,
        };
        cx.queue.insert(Item::Workload(key));
    }
}

/// Queues a workload for deletion, even if it was only data so far.
fn on_projection_deleted(cx: &mut ControllerContext<'_>, key: WorkloadKey) {
    cx.workloads.edit(&key, |managed| managed.is_simulated = true);
    cx.queue.insert(Item::Workload(key));
}

fn observe_node(cx: &mut ControllerContext<'_>, node: &Str) {
    let daemon_sets = cx.workloads.iter_from(WorkloadKind::DaemonSet, "").filter(|it| it.is_simulated);
    for key in daemon_sets.map(|managed| managed.key()).collect::<Vec<_>>() {
        cx.workloads.edit(&key, |managed| {
            if let Some(nodes) = &mut managed.daemon_nodes {
                nodes.changed.insert(node.clone());
            }
        });
        cx.queue.insert(Item::Workload(key));
    }
}

/// Updates the pod index for a pod event and queues the pod's owners.
fn observe_pod(cx: &mut ControllerContext<'_>, pod: &Pod, is_deleted: bool) {
    cx.workloads.index_pod(pod, is_deleted);
    let Some(owner) = cx.workloads.controller_of(&pod.metadata) else {
        // A StatefulSet that was recreated needs the names of the previous one's pods.
        if is_deleted
            && let Some(namesake) = controller_key(&pod.metadata)
            && cx.workloads.get(&namesake).is_some()
        {
            cx.queue.insert(Item::Workload(namesake));
        }
        return;
    };

    let key = owner.key();
    // A prediction starts the controller of a Job only when it comes close to its limit.
    if is_deleted && key.0 == WorkloadKind::Job && (owner.is_simulated || cx.api.prediction.is_some()) {
        let now = cx.now;
        // Without the garbage collector, the pods of a deleted node are removed at once.
        let is_orphan = pod.is_assigned() && cx.api.objects().node(&pod.spec.node_name).is_none();
        let orphan = is_orphan.then(|| collected(pod, now));
        cx.workloads
            .edit_job(&key, |job, spec| job.on_pod_deleted(spec, orphan.as_ref().unwrap_or(pod), now));
    } else if owner.daemon_nodes.is_some()
        && let Some(node) = daemon_nodes::target(pod)
    {
        cx.workloads.edit(&key, |managed| {
            if let Some(nodes) = &mut managed.daemon_nodes {
                nodes.observe_pod(&node, pod.key(), is_deleted);
            }
        });
    }

    let delay = match cx.api.variation().controller_delay() {
        Some(delay) if is_deleted => delay,
        _ => return cx.enqueue_with_parent(key),
    };
    let parent = cx.workloads.get(&key).and_then(|it| cx.workloads.parent(it)).map(|it| it.key());
    for key in parent.into_iter().chain([key]) {
        cx.timers.set_at_latest(Timer::Workload(key), cx.now + delay);
    }
}

fn reconcile_workload(cx: &mut ControllerContext<'_>, key: &WorkloadKey) {
    if cx.api.is_served() {
        cx.workloads.touch(key.clone());
    }
    let Some(managed) = cx.workloads.get(key).filter(|it| it.is_simulated).cloned() else { return };
    let projection = operations::projection_kind(&managed.workload);
    if projection.is_some_and(|kind| cx.api.objects().get(kind, &key.1).is_none()) {
        // Deleting the projection deletes the workload.
        remove(cx, key);
    } else if cx.settings.is_enabled(ControllerKind::Workloads)
        && managed.workload.metadata.deletion_timestamp.is_none()
    {
        sync_and_report(cx, &managed);
    }
}

/// Syncs a workload, which repeats or lifts its rejection, and logs a rejection that has a new cause.
fn sync_and_report(cx: &mut ControllerContext<'_>, managed: &Managed) {
    let reference = managed.reference();
    let before = cx.api.rejections.remove(&reference).map(|it| it.error.cause());
    sync(cx, managed);

    let rejection = cx.api.rejections.remove(&reference);
    let error = rejection.as_ref().map(|it| it.error.clone());
    if let Some(rejection) = rejection {
        let count = status::n_missing(cx.workloads, cx.api, managed).max(1);
        cx.api.rejections.insert(CreateRejection { count, ..rejection });
    }

    if error.as_ref().map(ApiError::cause) == before {
        return;
    }
    if let Some(error) = error {
        operations::log_event(cx, managed, operations::failed_create(&error));
    }
    if cx.api.is_served()
        && let Some(parent) = cx.workloads.parent(managed).map(|it| it.key())
    {
        cx.workloads.touch(parent);
    }
}

fn sync(cx: &mut ControllerContext<'_>, managed: &Managed) {
    let limit = cx.api.quota.limit;
    // A Job with a huge `backoffLimit` would replace its failed pods without end.
    let failed = usize::try_from(managed.job.failed).unwrap_or(0);
    let check_failed = |()| limit.check(failed, || format!("Job {}: failed pods", managed.workload.key()));
    if let Err(error) = cx.api.quota.record(limit.check_workload(&managed.workload).and_then(check_failed)) {
        let event = EventMessage::warning("FailedCreate", format!("Error creating: {error}"));
        return operations::log_event(cx, managed, event);
    }

    match &managed.workload.spec {
        WorkloadSpec::Deployment(spec) => deployments::sync(cx, managed, spec),
        WorkloadSpec::ReplicaSet(spec) => replica_sets::sync(cx, managed, spec),
        WorkloadSpec::StatefulSet(spec) => stateful_sets::sync(cx, managed, spec),
        WorkloadSpec::DaemonSet(spec) => daemon_sets::sync(cx, managed, spec),
        WorkloadSpec::Job(spec) => jobs::sync(cx, managed, spec),
        WorkloadSpec::CronJob(spec) if cx.has_manager => cron_jobs::sync(cx, managed, spec),
        WorkloadSpec::CronJob(_) => {}
    }
}
