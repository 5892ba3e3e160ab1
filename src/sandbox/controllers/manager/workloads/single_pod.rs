//! Creates one pod of a workload as its controller would, to analyze a workload that has no pods.

use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::workloads::{Workload, WorkloadKind, WorkloadSpec};
use schedscope_api::{NamespacedName, Str};
use schedscope_scheduler::Scheduler;

use super::operations::{create_projection, free_name};
use super::store::{Managed, WorkloadOrigin};
use super::{cron_jobs, daemon_sets, deployments, jobs, stateful_sets, templates};
use crate::controllers::context::ControllerContext;
use crate::store::ApiError;

/// Creates a pod from the template of `workload`, which may be a new version of a stored one. The pod's owners
/// are stored if they are missing, and are no longer reconciled, because they would delete a surplus pod.
pub(crate) fn create(
    cx: &mut ControllerContext<'_>,
    scheduler: &Scheduler,
    mut workload: Workload,
) -> Result<NamespacedName, ApiError> {
    templates::default_template(workload.template_mut());
    let managed = store_version(cx, workload, None);
    let pod = new_pod(cx, scheduler, &managed)?;
    let key = pod.key();
    cx.workloads.suspend_owners(&pod);
    cx.api.create(pod.into(), cx.now)?;
    Ok(key)
}

/// Returns a pod that a controller has had on `node`, as its template gives it now. Nothing is stored.
pub(crate) fn former(managed: &Managed, name: Str, node: &Str) -> Pod {
    match managed.kind() {
        WorkloadKind::DaemonSet => daemon_sets::pod_for(managed, node, name),
        _ => templates::pod(managed, name),
    }
}

/// Returns the state for a version of a workload, and stores it unless there is a workload with its name.
fn store_version(cx: &mut ControllerContext<'_>, mut workload: Workload, owner: Option<&Managed>) -> Managed {
    let key = (workload.kind(), workload.key());
    let old = cx.workloads.get(&key).cloned();
    workload.metadata.uid = old.as_ref().map_or_else(|| cx.workloads.next_uid(&key), |old| old.uid().clone());
    workload.metadata.owner_references.extend(owner.map(|owner| templates::owner_reference(&owner.workload)));
    let unchanged = old.as_ref().filter(|old| old.workload.template() == workload.template());
    let revision = unchanged.map_or_else(|| templates::revision(&workload), |old| old.revision.clone());
    let mut managed = Managed::new(workload, revision, WorkloadOrigin::Manifest, cx.now);
    managed.injected = owner.or(old.as_deref()).and_then(|it| it.injected.clone());
    cx.workloads.neighbors.presume(cx.api, &mut managed);
    if old.is_none() {
        create_projection(cx, &managed);
        cx.workloads.insert(managed.clone());
    }
    managed
}

fn new_pod(
    cx: &mut ControllerContext<'_>,
    scheduler: &Scheduler,
    managed: &Managed,
) -> Result<Pod, ApiError> {
    let metadata = &managed.workload.metadata;
    match &managed.workload.spec {
        WorkloadSpec::Deployment(spec) => {
            let sets = cx.workloads.owned_by(WorkloadKind::ReplicaSet, managed);
            if let Some(current) = sets.iter().find(|set| set.revision == managed.revision) {
                return new_pod(cx, scheduler, current);
            }

            let name = Str::from(format!("{}-{}", metadata.name, managed.revision));
            let set = deployments::replica_set(spec, &metadata.namespace, name, &managed.revision, 1, 0);
            let set = store_version(cx, set, Some(managed));
            new_pod(cx, scheduler, &set)
        }
        WorkloadSpec::CronJob(spec) => {
            let job = cron_jobs::job_at(managed, spec, cx.now);
            let job = store_version(cx, job, Some(managed));
            new_pod(cx, scheduler, &job)
        }
        WorkloadSpec::ReplicaSet(_) => Ok(templates::pod(managed, free_name(cx, managed, ""))),
        WorkloadSpec::Job(spec) => {
            Ok(jobs::new_pod(cx, managed, (spec.completion_mode == "Indexed").then_some(0)))
        }
        WorkloadSpec::StatefulSet(spec) => {
            let key =
                |n: &i32| NamespacedName::new(metadata.namespace.clone(), format!("{}-{n}", metadata.name));
            let ordinal = (spec.ordinals.start..=i32::MAX).find(|n| cx.pod(&key(n)).is_none());
            stateful_sets::new_pod(cx, managed, spec, ordinal.unwrap_or(i32::MAX))
        }
        WorkloadSpec::DaemonSet(_) => {
            let name = free_name(cx, managed, "");
            Ok(daemon_pod(cx, scheduler, managed, name))
        }
    }
}

/// Returns the pod for an eligible node, preferring one that rejects it, because a DaemonSet must fit on all of
/// them. Without an eligible node, the pod keeps the template's node affinity, which shows the cause.
fn daemon_pod(cx: &ControllerContext<'_>, scheduler: &Scheduler, managed: &Managed, name: Str) -> Pod {
    let pod = Arc::new(daemon_sets::pod_for_any_node(managed, name.clone()));
    let eligibility = daemon_sets::Eligibility::new(managed);
    let is_eligible =
        |node: &&Str| cx.api.objects().node(node).is_some_and(|node| eligibility.should_run(node));
    let results = scheduler.evaluate_fully(&pod, None).map(|evaluation| evaluation.nodes).unwrap_or_default();
    let rejecting = results.iter().filter(|it| !it.rejections.is_empty()).map(|it| &it.node);
    let all = cx.api.objects().nodes.values().map(|node| node.name());
    match rejecting.chain(all).find(is_eligible) {
        Some(node) => daemon_sets::pod_for(managed, node, name),
        None => Arc::unwrap_or_clone(pod),
    }
}
