//! How far the rollout of a workload has come.

use std::collections::BTreeSet;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::workloads::{Workload, WorkloadKind, WorkloadSpec};
use schedscope_api::{Duration, Str};

use super::daemon_nodes::target;
use super::store::{Managed, WorkloadStore};
use super::{daemon_sets, jobs, ownership, stateful_sets};
use crate::controllers::manager::pods::is_active;
use crate::store::eviction::counts_as_ready;
use crate::store::{CreateRejection, SandboxApi};

/// The default of `progressDeadlineSeconds`.
const DEFAULT_DEADLINE: i32 = 600;

/// The state of a workload's rollout.
#[derive(Clone, Debug, PartialEq)]
pub struct RolloutProgress {
    /// The current definition.
    pub workload: Arc<Workload>,
    /// The number of pods that the workload requires.
    pub desired: usize,
    /// The pods that are neither terminating nor finished, sorted by name.
    pub pods: Vec<RolloutPod>,
    /// Whether the workload is a Job that has failed.
    pub has_failed: bool,
    /// Why the controller cannot create more pods.
    pub rejection: Option<CreateRejection>,
    /// The `progressDeadlineSeconds` of a Deployment, if its latest rollout has paused for longer, or is incomplete
    /// and will do so unless something changes.
    pub exceeded_deadline: Option<Duration>,
}

/// A pod of a workload.
#[derive(Clone, Debug, PartialEq)]
pub struct RolloutPod {
    /// The pod.
    pub pod: Arc<Pod>,
    /// Whether the pod was created from the current template.
    pub is_updated: bool,
    /// Whether the pod is ready. Without kubelets, a bound pod is unless the input reports otherwise.
    pub is_ready: bool,
    /// Whether the pod's ordinal is below the partition of its StatefulSet, so that it keeps its revision.
    pub is_below_partition: bool,
}

/// Returns the state of a workload's rollout, or `None` for a CronJob, which has none.
pub(crate) fn of(store: &WorkloadStore, api: &SandboxApi, managed: &Managed) -> Option<RolloutProgress> {
    let workload = &managed.workload;
    let mut pods = store.all_pods_of(api, managed);
    pods.retain(|pod| is_active(pod));

    let desired = match &workload.spec {
        WorkloadSpec::CronJob(_) => return None,
        WorkloadSpec::Job(spec) => usize::try_from(jobs::desired(managed, spec)).unwrap_or(0),
        WorkloadSpec::DaemonSet(_) => {
            // As in the DaemonSet's status, a pod that remains on a node with a new taint does not count.
            let nodes: BTreeSet<&Str> = daemon_sets::eligible_nodes(api, managed).collect();
            pods.retain(|pod| target(pod).is_some_and(|node| nodes.contains(&node)));
            nodes.len()
        }
        _ => usize::try_from(managed.replicas()).unwrap_or(0),
    };

    let describe = |pod: Arc<Pod>| RolloutPod {
        is_updated: match &workload.spec {
            WorkloadSpec::Deployment(_) => {
                store.controller_of(&pod.metadata).is_some_and(|set| set.revision == managed.revision)
            }
            WorkloadSpec::StatefulSet(_) | WorkloadSpec::DaemonSet(_) => managed.is_updated(&pod),
            _ => true,
        },
        is_ready: counts_as_ready(api, &pod),
        is_below_partition: matches!(&workload.spec, WorkloadSpec::StatefulSet(spec)
            if ownership::ordinal(&workload.metadata.name, &pod.metadata.name)
                .is_some_and(|ordinal| ordinal < stateful_sets::partition(spec))),
        pod,
    };
    let pods: Vec<RolloutPod> = pods.into_iter().map(describe).collect();

    Some(RolloutProgress {
        workload: Arc::clone(workload),
        desired,
        has_failed: managed.job.finished.as_ref().is_some_and(|result| !result.is_success),
        rejection: api.rejections().of_workload(&managed.reference()).cloned(),
        exceeded_deadline: exceeded_deadline(managed, &pods),
        pods,
    })
}

fn exceeded_deadline(managed: &Managed, pods: &[RolloutPod]) -> Option<Duration> {
    let WorkloadSpec::Deployment(spec) = &managed.workload.spec else { return None };
    let seconds = spec.progress_deadline_seconds.unwrap_or(DEFAULT_DEADLINE);
    // The largest value disables the deadline.
    if managed.kind() != WorkloadKind::Deployment || spec.paused || seconds == i32::MAX {
        return None;
    }
    let deadline = Duration::from_secs(u64::try_from(seconds).ok()?);
    let is_incomplete = managed.progress.is_running() || pods.iter().any(|pod| !pod.is_updated);
    (is_incomplete || managed.progress.longest_pause() > deadline).then_some(deadline)
}
