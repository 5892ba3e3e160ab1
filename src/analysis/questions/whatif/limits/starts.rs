//! Finds the limitations of the simulation that apply when it starts a pod.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::node_selector::RequiredNodeAffinity;
use schedscope_api::objects::{Pod, PodReadiness};
use schedscope_api::{Duration, Str};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::kubelet_admission::unlisted_local_image;
use schedscope_sandbox::pod_timing::{StartTime, min_start_time};
use schedscope_sandbox::store::admission::is_safe_sysctl;
use schedscope_sandbox::store::eviction::budgets_of;

use super::{FinishedRun, Limit};
use crate::causes::WorkloadName;
use crate::cluster::ClusterState;
use crate::whatif::{PodEffect, PodOutcome};

/// Few pods take longer than this to start, beyond the delays of their probes.
const USUAL_START: Duration = Duration::from_secs(2 * 60);

/// The time within which a working node lifecycle controller removes the taint of a node that has become ready.
const TAINT_REMOVAL: Duration = Duration::from_secs(60);

pub(super) fn limits(run: FinishedRun<'_>) -> Vec<Limit> {
    let FinishedRun { start, end, report, .. } = run;
    let mut limits = Vec::new();

    let mut updated = BTreeMap::new();
    for (effect, new) in run.started_pods() {
        let workload = &effect.workload;
        limits.extend(local_image(start, end, new).map(|image| Limit::LocalImage(workload.clone(), image)));
        limits.extend(unsafe_sysctl(start, new).map(|name| Limit::UnsafeSysctl(workload.clone(), name)));

        if let Some(StartTime::Estimated(time)) = end.start_time(new)
            && time > min_start_time(new) + USUAL_START
            && effect.from.is_some()
        {
            limits.push(Limit::SlowStart(workload.clone(), time));
        }

        // A release is meant to start a new revision, and so is the deletion of a pod that has never had a node.
        if !effect.is_in_rollout
            && let Some(old) = run.old_pod(effect)
            && old.is_assigned()
            && is_updated(old, new)
        {
            updated.insert(workload, (old, new));
        }
    }

    for (workload, (old, new)) in updated {
        let replicas = ClusterState::of(start).pods_of(workload);
        if !replicas.iter().any(|it| it.readiness() == PodReadiness::Ready && !is_updated(it, new)) {
            limits.push(Limit::UntriedRevision(workload.clone(), new_image(old, new)));
        }
    }

    let effects = &report.pods;
    limits.extend(awaited_workloads(start, end, effects).into_iter().map(Limit::Starting));
    limits.extend(competing_rollout(start, end, effects).map(Limit::RolloutUnderWay));
    if effects.iter().any(|it| it.outcome == PodOutcome::Pending) {
        limits.extend(node_with_lingering_taint(start).map(Limit::LingeringTaint));
    }
    limits
}

/// Returns the workloads of the starting pods that share a workload or a budget with an affected pod.
fn awaited_workloads(start: &Sandbox, end: &Sandbox, effects: &[PodEffect]) -> Vec<WorkloadName> {
    let budgets = |pod: &Arc<Pod>| {
        budgets_of(start.api(), pod).into_iter().map(|it| it.metadata.key()).collect::<Vec<_>>()
    };
    let workloads = LazyCell::new(|| BTreeSet::from_iter(effects.iter().map(|it| &it.workload)));
    let used_budgets = LazyCell::new(|| {
        let affected = effects.iter().filter_map(|it| start.api().objects().pods.get(&it.pod));
        BTreeSet::from_iter(affected.flat_map(budgets))
    });

    let mut awaited = Vec::new();
    for pod in end.starting_pods() {
        let workload = ClusterState::of(start).replica_owner(pod);
        if workloads.contains(&workload) || budgets(pod).iter().any(|it| used_budgets.contains(it)) {
            awaited.push(workload);
        }
    }
    awaited
}

/// Returns a workload whose rollout the run leaves as it is, although it can free the room that another pod lacks.
fn competing_rollout(start: &Sandbox, end: &Sandbox, effects: &[PodEffect]) -> Option<WorkloadName> {
    let cluster = ClusterState::of(start);
    let crowded =
        effects.iter().filter(|it| matches!(it.outcome, PodOutcome::Pending | PodOutcome::Preempted));
    let crowded: BTreeMap<_, _> =
        crowded.filter_map(|it| Some((&it.workload, end.api().objects().pods.get(it.current())?))).collect();

    let mut seen = BTreeSet::new();
    for pod in end.starting_pods() {
        let Some(node) = cluster.objects().node(&pod.spec.node_name) else { continue };
        if !crowded.values().any(|it| RequiredNodeAffinity::of(it).matches(node)) {
            continue;
        }

        let workload = cluster.replica_owner(pod);
        let is_other = seen.insert(workload.clone()) && effects.iter().all(|it| it.workload != workload);
        if is_other && cluster.pods_of(&workload).iter().any(|it| is_updated(it, pod)) {
            return Some(workload);
        }
    }
    None
}

fn node_with_lingering_taint(start: &Sandbox) -> Option<Str> {
    let now = start.inventory().captured_at?;
    let nodes = start.api().objects().nodes.values();
    let mut tainted =
        nodes.filter(|node| node.spec.taints.iter().any(|it| &*it.key == "node.kubernetes.io/not-ready"));

    tainted.find_map(|node| {
        let ready = node.status.conditions.iter().find(|it| it.type_ == "Ready" && it.status == "True")?;
        (now.saturating_since(ready.last_transition_time?) < TAINT_REMOVAL).then(|| node.name().clone())
    })
}

/// Whether two pods of a workload have different revisions.
fn is_updated(old: &Pod, new: &Pod) -> bool {
    let differs = |key| Some(old.metadata.labels.get(key)? != new.metadata.labels.get(key)?);
    // Admission can rewrite an image, so the labels decide if there are any.
    differs("controller-revision-hash")
        .or(differs("pod-template-hash"))
        .unwrap_or_else(|| new_image(old, new).is_some())
}

fn new_image(old: &Pod, new: &Pod) -> Option<Str> {
    let mut images = new.spec.containers.iter().map(|it| &it.image);
    images.find(|image| old.spec.containers.iter().all(|it| it.image != **image)).cloned()
}

fn local_image(start: &Sandbox, end: &Sandbox, pod: &Pod) -> Option<Str> {
    unlisted_local_image(start.api().objects(), end.api().objects().node(&pod.spec.node_name)?, pod)
}

fn unsafe_sysctl(start: &Sandbox, pod: &Pod) -> Option<Str> {
    let mut sysctls = pod.spec.security_context.sysctls.iter().filter(|it| !is_safe_sysctl(&it.name));
    let untried = sysctls.find(|sysctl| {
        let mut neighbors = start.api().objects().pods.on_node(&pod.spec.node_name).into_iter();
        !neighbors.any(|it| it.status.phase == "Running" && it.spec.security_context.sysctls.contains(sysctl))
    })?;
    Some(untried.name.clone())
}
