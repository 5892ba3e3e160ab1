//! The final state of one workload's rollout.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::workloads::{Workload, WorkloadSpec};
use schedscope_api::{Duration, NamespacedName, ObjectStore, Str};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::kubelet_admission::StartFailure;
use schedscope_sandbox::controllers::prediction::{is_exclusive, waits_for_volume};
use schedscope_sandbox::store::CreateRejection;
use schedscope_sandbox::workloads::{JobFailure, RolloutPod, RolloutProgress};

use crate::causes::{Causes, OutsideCause, WorkloadName, find_causes, outside};
use crate::cluster::ClusterState;
use crate::cluster::dependencies::claim_keys;
use crate::cluster::node_outage::unready_condition;

/// The state of a workload once its controller can make no more progress.
#[derive(Clone, Debug, PartialEq)]
pub struct Rollout {
    /// The workload.
    pub workload: WorkloadName,
    /// Whether the rollout has finished.
    pub state: RolloutState,
    /// Where the rollout has stopped.
    pub replicas: Replicas,
    /// The number of bound pods that existed before the change and were deleted.
    pub n_replaced: usize,
    /// The number of pods that were ready before the change.
    pub n_ready_before: usize,
    /// The pods without a node, those of the current template first.
    pub pending: Vec<PendingPods>,
    /// The bound pods whose ReadWriteOnce volume is attached to another node.
    pub waiting_for_volumes: Vec<NamespacedName>,
    /// What the input shows about the pod of a [`Stall::NotReady`].
    pub unready_cause: Option<OutsideCause>,
    /// A node that has one of those volumes and is not ready, so that it cannot release it.
    pub lost_volume_node: Option<Str>,
    /// Why the controller cannot create more pods.
    pub rejection: Option<CreateRejection>,
    /// The `progressDeadlineSeconds` of a Deployment, if they are exceeded. A rollout may finish nevertheless.
    pub exceeded_deadline: Option<Duration>,
}

/// The outcome of a rollout.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RolloutState {
    /// All required pods have the current template and are available. Those of a Job are scheduled.
    Finished,
    /// The workload's spec tells the controller to wait.
    Held(Hold),
    /// The controller waits for something that does not happen.
    Stalled(Stall),
    /// The rollout waits for a scheduler that is not simulated.
    Unknown,
}

/// The setting that keeps a controller from updating or creating pods.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Hold {
    /// `spec.paused` of a Deployment.
    Paused,
    /// The update strategy `OnDelete`.
    OnDelete,
    /// The partition of a StatefulSet.
    Partition(i32),
    /// `spec.suspend` of a Job.
    Suspended,
}

/// What a stalled rollout waits for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Stall {
    /// The pods in [`Rollout::pending`].
    Pending,
    /// The pods that [`Rollout::rejection`] describes.
    Rejected,
    /// This Pending pod has an old template, and its controller replaces it only once it is deleted.
    OldPodPending(NamespacedName),
    /// The input reports this bound pod as not ready.
    NotReady(NamespacedName),
    /// A pod does not start on this node.
    CannotStart(Str, StartFailure),
    /// Its deleted pods on these nodes, which are not ready and so cannot confirm that the pods have stopped.
    UnreadyNodes(Vec<Str>),
    /// Nothing: the Job has failed.
    JobFails(JobFailure),
    /// The scheduler or the controllers are down.
    ControlPlane,
    /// The controller creates no more pods for another reason, such as a name that is in use.
    Other,
}

/// Numbers of pods, as in the status of a Deployment. Terminating pods do not count.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Replicas {
    /// The pods that the workload requires.
    pub desired: usize,
    /// The pods with the current template.
    pub updated: usize,
    /// The available pods of any template.
    pub available: usize,
    /// The available pods with the current template.
    pub updated_available: usize,
    /// The pods with an earlier template.
    pub old: usize,
}

/// Pods of one workload that have no node for the same reason.
#[derive(Clone, Debug, PartialEq)]
pub struct PendingPods {
    /// The pods, sorted by name.
    pub pods: Vec<NamespacedName>,
    /// Whether the pods have the current template.
    pub is_updated: bool,
    /// The causes of the first pod.
    pub causes: Causes,
}

impl Rollout {
    /// Returns the state of a workload in a sandbox that is idle, or `None` if it does not exist or is a CronJob.
    /// `workload` may be an earlier version.
    pub fn of(sandbox: &Sandbox, workload: &Workload) -> Option<Self> {
        let progress = sandbox.workloads().progress(workload)?;
        let count = |matches: fn(&RolloutPod) -> bool| progress.pods.iter().filter(|it| matches(it)).count();
        let replicas = Replicas {
            desired: progress.desired,
            updated: count(|it| it.is_updated),
            available: count(|it| it.is_ready),
            updated_available: count(|it| it.is_updated && it.is_ready),
            old: count(|it| !it.is_updated),
        };

        let state = state(sandbox, &progress, replicas);
        let mut waiting = progress.pods.iter().filter(|it| waits_for_volume(&it.pod));
        let waiting_for_volumes = waiting.clone().map(|it| it.pod.key()).collect();
        let lost_volume_node = waiting.find_map(|it| lost_node_with_volume(sandbox.api().objects(), &it.pod));

        Some(Self {
            workload: WorkloadName { kind: workload.kind_name().into(), key: workload.key() },
            replicas,
            n_replaced: 0,
            n_ready_before: 0,
            waiting_for_volumes,
            lost_volume_node,
            unready_cause: unready_cause(sandbox, &state),
            pending: if sandbox.halted().scheduling {
                Vec::new()
            } else {
                diagnose_pending(sandbox, &progress.pods)
            },
            rejection: progress.rejection,
            exceeded_deadline: if state == RolloutState::Unknown { None } else { progress.exceeded_deadline },
            state,
        })
    }

    /// Whether all required pods have the current template and are available.
    pub fn is_finished(&self) -> bool {
        self.state == RolloutState::Finished
    }

    /// Whether the rollout stalls or exceeds its deadline, so that `kubectl rollout status` does not succeed.
    pub const fn fails(&self) -> bool {
        matches!(self.state, RolloutState::Stalled(_)) || self.exceeded_deadline.is_some()
    }
}

fn unready_cause(sandbox: &Sandbox, state: &RolloutState) -> Option<OutsideCause> {
    let RolloutState::Stalled(Stall::NotReady(key)) = state else { return None };
    outside::find(ClusterState::of(sandbox), sandbox.api().objects().pods.get(key)?)
}

/// Returns a node that is not ready, and on which another pod uses a ReadWriteOnce volume of `pod`.
fn lost_node_with_volume(objects: &ObjectStore, pod: &Pod) -> Option<Str> {
    let exclusive: Vec<NamespacedName> = claim_keys(pod)
        .filter(|key| objects.persistent_volume_claims.get(key).is_some_and(|it| is_exclusive(objects, it)))
        .collect();
    let holder = objects.pods_in(&pod.metadata.namespace).find(|other| {
        other.spec.node_name != pod.spec.node_name
            && unready_condition(objects, &other.spec.node_name).is_some()
            && claim_keys(other).any(|key| exclusive.contains(&key))
    })?;
    Some(holder.spec.node_name.clone())
}

fn state(sandbox: &Sandbox, progress: &RolloutProgress, replicas: Replicas) -> RolloutState {
    // A Job that has failed requires no pods, and would count as finished.
    if progress.has_failed
        && let Some(failure) = sandbox.failed_jobs().get(&progress.workload.key())
    {
        return RolloutState::Stalled(Stall::JobFails(failure.clone()));
    }

    let hold = hold(&progress.workload);
    if replicas.old == 0 && replicas.updated_available >= replicas.desired && hold != Some(Hold::Suspended) {
        return RolloutState::Finished;
    }

    let (evaluated, foreign): (Vec<&RolloutPod>, Vec<&RolloutPod>) = (progress.pods.iter())
        .filter(|it| !it.pod.is_assigned())
        .partition(|it| sandbox.scheduler().has_profile(&it.pod.spec.scheduler_name));
    let keeps_old_pods =
        hold == Some(Hold::OnDelete) || matches!(progress.workload.spec, WorkloadSpec::StatefulSet(_));
    let waits_for_deletion =
        keeps_old_pods && evaluated.iter().all(|it| !it.is_updated && !it.is_below_partition);
    let not_ready = progress.pods.iter().filter(|it| !it.is_ready).min_by_key(|it| !it.is_updated);
    let is_updating = progress.pods.iter().any(|it| !it.is_updated && !it.is_below_partition);
    let is_missing_pods = progress.pods.len() < replicas.desired;

    RolloutState::Stalled(match (evaluated.first(), hold, not_ready) {
        _ if sandbox.halted().controllers => Stall::ControlPlane,
        (Some(_), ..) if sandbox.halted().scheduling => Stall::ControlPlane,
        (Some(first), ..) if waits_for_deletion => Stall::OldPodPending(first.pod.key()),
        (Some(_), ..) => Stall::Pending,
        _ if !foreign.is_empty() => return RolloutState::Unknown,
        _ if progress.rejection.is_some() => Stall::Rejected,
        (_, Some(hold @ (Hold::Paused | Hold::Suspended)), _) => return RolloutState::Held(hold),
        (_, Some(Hold::OnDelete), _) if replicas.old > 0 && !is_missing_pods => {
            return RolloutState::Held(Hold::OnDelete);
        }
        (_, _, Some(first)) => {
            cannot_start(sandbox, progress).unwrap_or_else(|| Stall::NotReady(first.pod.key()))
        }
        (_, Some(hold @ Hold::Partition(_)), _) if !is_updating && !is_missing_pods => {
            return RolloutState::Held(hold);
        }
        _ => unready_nodes(sandbox, &progress.workload).map_or(Stall::Other, Stall::UnreadyNodes),
    })
}

fn cannot_start(sandbox: &Sandbox, progress: &RolloutProgress) -> Option<Stall> {
    progress.pods.iter().find_map(|RolloutPod { pod, .. }| {
        Some(Stall::CannotStart(pod.spec.node_name.clone(), sandbox.start_failure(&pod.key())?.clone()))
    })
}

/// Returns the nodes that are not ready and keep a deleted pod of a workload, if there are any.
fn unready_nodes(sandbox: &Sandbox, workload: &Workload) -> Option<Vec<Str>> {
    let pods = sandbox.workloads().pods(workload);
    let nodes = pods.iter().filter(|pod| pod.is_terminating()).map(|pod| &pod.spec.node_name);
    let unready: BTreeSet<&Str> =
        nodes.filter(|node| unready_condition(sandbox.api().objects(), node).is_some()).collect();

    (!unready.is_empty()).then(|| unready.into_iter().cloned().collect())
}

fn hold(workload: &Workload) -> Option<Hold> {
    match &workload.spec {
        WorkloadSpec::Deployment(spec) => spec.paused.then_some(Hold::Paused),
        WorkloadSpec::Job(spec) => spec.suspend.then_some(Hold::Suspended),
        WorkloadSpec::DaemonSet(spec) => (spec.update_strategy.type_ == "OnDelete").then_some(Hold::OnDelete),
        WorkloadSpec::StatefulSet(spec) if spec.update_strategy.type_ == "OnDelete" => Some(Hold::OnDelete),
        WorkloadSpec::StatefulSet(spec) => {
            let partition = spec.update_strategy.partition();
            (partition > 0).then_some(Hold::Partition(partition))
        }
        WorkloadSpec::ReplicaSet(_) | WorkloadSpec::CronJob(_) => None,
    }
}

/// Diagnoses one pod for each revision and message of the scheduler.
fn diagnose_pending(sandbox: &Sandbox, pods: &[RolloutPod]) -> Vec<PendingPods> {
    let mut groups: BTreeMap<(bool, Option<String>), Vec<&Arc<Pod>>> = BTreeMap::new();
    for it in pods.iter().filter(|it| !it.pod.is_assigned()) {
        let message = sandbox.scheduler().last_message(it.pod.uid()).map(ToString::to_string);
        groups.entry((!it.is_updated, message)).or_default().push(&it.pod);
    }

    let mut pending: Vec<PendingPods> = Vec::new();
    for ((is_old, _), pods) in groups {
        let Some(first) = pods.first() else { continue };
        let causes = find_causes(ClusterState::of(sandbox), first);
        let pods = pods.iter().map(|pod| pod.key());

        // The last attempts of equal pods may have been made at different times.
        match pending.iter_mut().find(|it| it.is_updated != is_old && it.causes.outcome == causes.outcome) {
            Some(same) => {
                same.pods.extend(pods);
                same.pods.sort();
            }
            None => pending.push(PendingPods { pods: pods.collect(), is_updated: !is_old, causes }),
        }
    }
    pending
}
