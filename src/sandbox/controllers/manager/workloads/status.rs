//! Summarizes the observed status of workloads.

use std::sync::Arc;

use schedscope_api::workloads::{Workload, WorkloadKind, WorkloadSpec};
use schedscope_api::{NamespacedName, Str, Time};

use super::job_state::JobState;
use super::ownership::WorkloadKey;
use super::store::{Managed, WorkloadStore};
use super::{cron_jobs, daemon_sets, deployments, jobs};
use crate::controllers::manager::pods::is_active;
use crate::store::eviction::counts_as_ready;
use crate::store::{ApiError, SandboxApi};

/// A summary of a workload for display.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WorkloadRow {
    /// The workload's kind.
    pub kind: WorkloadKind,
    /// Namespace and name.
    pub key: NamespacedName,
    /// Kind and name of the workload's owner, if any.
    pub owner: Option<(String, Str)>,
    /// Desired number of pods.
    pub desired: i32,
    /// Number of active pods.
    pub current: i32,
    /// Number of active pods that are ready.
    pub ready: i32,
    /// Number of active pods that are not bound.
    pub pending: i32,
    /// Additional status text, such as `rolling out: 2 of 4 updated`.
    pub note: String,
    /// The active pods, sorted by name.
    pub pods: Vec<NamespacedName>,
}

/// A workload with its observed status.
pub(crate) struct WorkloadState {
    pub workload: Arc<Workload>,
    pub row: WorkloadRow,
    /// Number of pods with the latest template.
    pub updated: i32,
    /// Why the workload's pods cannot be created.
    pub failure: Option<ApiError>,
    pub job: JobState,
    /// A CronJob's last schedule time.
    pub last_schedule: Option<Time>,
}

/// Returns a workload with its observed status, or `None` if it does not exist.
pub(crate) fn state(store: &WorkloadStore, api: &SandboxApi, key: &WorkloadKey) -> Option<WorkloadState> {
    let managed = store.get(key).filter(|it| it.is_listed())?;
    let row = row(store, api, managed);
    Some(WorkloadState {
        workload: Arc::clone(&managed.workload),
        updated: updated(store, api, managed).unwrap_or(row.current),
        row,
        failure: api.rejections().of_workload(&managed.reference()).map(|it| it.error.clone()),
        job: managed.job.clone(),
        last_schedule: managed.last_schedule,
    })
}

/// Returns the workloads that users see, without the old, empty ReplicaSets of Deployments.
pub(crate) fn listed<'a>(
    store: &'a WorkloadStore,
    api: &'a SandboxApi,
) -> impl Iterator<Item = &'a Arc<Managed>> {
    let is_old_revision = |it: &Managed| {
        it.kind() == WorkloadKind::ReplicaSet
            && it.replicas() <= 0
            && it.workload.metadata.controller().is_some()
            && store.active_pods_of(api, it.uid()).is_empty()
    };
    store.iter().filter(move |it| it.is_listed() && !is_old_revision(it))
}

/// Returns how many of its desired pods a workload lacks.
pub(super) fn n_missing(store: &WorkloadStore, api: &SandboxApi, managed: &Managed) -> usize {
    let row = row(store, api, managed);
    usize::try_from(row.desired.saturating_sub(row.current)).unwrap_or(0)
}

pub(crate) fn row(store: &WorkloadStore, api: &SandboxApi, managed: &Managed) -> WorkloadRow {
    let mut pods = store.all_pods_of(api, managed);
    pods.retain(|pod| is_active(pod));
    let current = count(pods.len());

    let rollout = || match updated(store, api, managed) {
        Some(updated) if updated < current => format!("rolling out: {updated} of {current} updated"),
        _ => String::new(),
    };
    let (desired, note) = match &managed.workload.spec {
        WorkloadSpec::Deployment(spec) => (managed.replicas(), deployments::note(store, api, managed, spec)),
        WorkloadSpec::ReplicaSet(_) | WorkloadSpec::StatefulSet(_) => (managed.replicas(), rollout()),
        WorkloadSpec::DaemonSet(_) => (
            managed.desired.unwrap_or_else(|| count(daemon_sets::eligible_nodes(api, managed).count())),
            rollout(),
        ),
        WorkloadSpec::Job(spec) => (jobs::desired(managed, spec), jobs::note(managed, spec)),
        WorkloadSpec::CronJob(spec) => (0, cron_jobs::note(managed, spec)),
    };

    let note = match &managed.workload.custom {
        Some(custom) if note.is_empty() => custom.kind.clone(),
        Some(custom) => format!("{}; {note}", custom.kind),
        None => note,
    };
    let rejection = api.rejections().of_workload(&managed.reference());
    let note = rejection.map_or(note, |it| format!("FailedCreate: {}", it.error.cause()));

    let owner = managed.workload.metadata.controller();
    WorkloadRow {
        kind: managed.kind(),
        key: managed.workload.key(),
        owner: owner.map(|owner| (owner.kind.clone(), owner.name.as_str().into())),
        desired,
        current,
        ready: count(pods.iter().filter(|pod| counts_as_ready(api, pod)).count()),
        pending: count(pods.iter().filter(|pod| !pod.is_assigned()).count()),
        note,
        pods: pods.iter().map(|pod| pod.key()).collect(),
    }
}

/// Returns the number of pods with the latest template, for kinds that support rollouts.
fn updated(store: &WorkloadStore, api: &SandboxApi, managed: &Managed) -> Option<i32> {
    match managed.workload.spec {
        WorkloadSpec::Deployment(_) => Some(count(deployments::updated(store, api, managed))),
        WorkloadSpec::StatefulSet(_) | WorkloadSpec::DaemonSet(_) => {
            let pods = store.active_pods_of(api, managed.uid());
            Some(count(pods.iter().filter(|pod| managed.is_updated(pod)).count()))
        }
        WorkloadSpec::ReplicaSet(_) | WorkloadSpec::Job(_) | WorkloadSpec::CronJob(_) => None,
    }
}

fn count(n: usize) -> i32 {
    i32::try_from(n).unwrap_or(i32::MAX)
}
