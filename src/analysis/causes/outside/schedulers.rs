//! Pods that their scheduler does not attempt, or has attempted and not yet bound.

use std::collections::BTreeSet;
use std::sync::Arc;

use schedscope_api::control_plane::{Component, OWN_HOLDER_PREFIX};
use schedscope_api::inventory::Inventory;
use schedscope_api::objects::{Node, Pod, PodReadiness};
use schedscope_api::{Duration, NamespacedName, ObjectStore, Str, Time};
use schedscope_scheduler::trace::CycleTrace;
use schedscope_scheduler::{hold, protection};

use super::cause::{OutsideCause, PERIODIC_RETRY};
use super::provisioner::{is_driver_missing, provisioner_of};
use super::queue::Starvation;
use crate::causes::labels::nearest;
use crate::cluster::ClusterState;
use crate::cluster::control_plane::{MAX_SILENCE, last_attempts, lease_expiry};
use crate::cluster::dependencies::claim_keys;
use crate::cluster::recorded::RecordedVerdict;

const DEFAULT_SCHEDULER: &str = "default-scheduler";
const KUBE_SCHEDULER: &str = "kube-scheduler";
const SELECTED_NODE: &str = "volume.kubernetes.io/selected-node";
/// How long a schedscope leader may go without a scheduling attempt before it is assumed to be paused. The time is
/// short because the scheduler already holds the Lease, so no leader election can cause the delay.
const MAX_LEADER_SILENCE: Duration = Duration::from_secs(5);
/// Maximum number of pods that are evaluated in search of one with a given cause.
pub(crate) const MAX_EVALUATIONS: usize = 8;

/// Returns the cause for an ungated pod without a node, if it lies with the pod's scheduler or provisioner.
pub(super) fn find(cluster: ClusterState<'_>, pod: &Pod) -> Option<OutsideCause> {
    if let Some(message) = hold::reported(pod) {
        return Some(OutsideCause::Held { message: message.to_owned(), victim: None });
    }

    let objects = cluster.objects();
    if !cluster.scheduler.has_profile(&pod.spec.scheduler_name) {
        let unevaluated = || without_profile(objects, cluster.inventory, pod);
        return Some(paused_leader(cluster, pod).unwrap_or_else(unevaluated));
    }
    let inventory = cluster.inventory;
    let created = inventory.pending_pod(pod)?.created;
    // A scheduler need not infer its own state from its silence.
    let silence = || match inventory.own_bindings {
        Some(_) => None,
        None => paused_leader(cluster, pod).or_else(|| unattempted(cluster, pod, created?)),
    };
    let cause = provisioning(objects, pod).or_else(|| binding_failure(inventory, pod)).or_else(silence);
    let Some(cause) = cause else { return not_retried(cluster, pod) };
    // A pod that fits nowhere would stay Pending anyway, which is the better answer.
    let evaluation = cluster.scheduler.evaluate_fully(&Arc::new(pod.clone()), None)?;
    (evaluation.n_feasible > 0).then_some(cause)
}

/// Returns the cause for a pod that was rejected without a nomination, if its preemption needs a protected victim.
pub(crate) fn protected_victim(
    cluster: ClusterState<'_>,
    pod: &Pod,
    trace: &CycleTrace,
) -> Option<OutsideCause> {
    if pod.condition("PodScheduled").is_none() || !pod.status.nominated_node_name.is_empty() {
        return None;
    }

    let evidence = trace.preemption()?;
    let selected = evidence.selected_candidate().into_iter().flat_map(|it| &it.victims.pods);
    let mut victims = selected.map(|victim| victim.pod.key()).chain(evidence.protected.iter().cloned());
    victims.find_map(|victim| {
        let message = protection::reported(cluster.objects().pods.get(&victim)?)?.to_owned();
        Some(OutsideCause::Held { message, victim: Some(victim) })
    })
}

fn not_retried(cluster: ClusterState<'_>, pod: &Pod) -> Option<OutsideCause> {
    if pod.pod_group_name().is_some() {
        return None;
    }

    let inventory = cluster.inventory;
    let verdict = RecordedVerdict::of(pod, inventory)?;
    let age = verdict.age?;
    let time_ready = |node: &Node| {
        let ready = node.status.conditions.iter().find(|it| it.type_ == "Ready" && it.status == "True")?;
        let waited = inventory.captured_at?.saturating_since(ready.last_transition_time?);
        (PERIODIC_RETRY < waited && waited < age).then_some(waited)
    };
    cluster.objects().nodes.values().find_map(|node| time_ready(node))?;
    // A simulation may have changed a node, or removed a pod from it.
    let loaded = cluster.sandbox.as_loaded()?;
    let evaluation =
        loaded.scheduler.evaluate_fully(loaded.scheduler.objects().pods.get(&pod.key())?, None)?;
    // Repeating a message does not always update its time, so the message itself has to be obsolete.
    let is_obsolete = verdict.n_nodes().is_some_and(|n| n < evaluation.nodes.len())
        || verdict.compare(&evaluation).unmatched.iter().any(|reason| reason.contains("taint"));
    evaluation.nodes.iter().filter(|it| is_obsolete && it.rejections.is_empty()).find_map(|it| {
        let waited = time_ready(cluster.objects().node(&it.node)?)?;
        Some(OutsideCause::NotRetried { node: it.node.clone(), waited })
    })
}

/// Returns a pod whose cause is that the scheduler with this name is down or paused.
pub(crate) fn unattempted_pod(cluster: ClusterState<'_>, scheduler: &Str) -> Option<NamespacedName> {
    let inventory = cluster.inventory;
    let pods = cluster.objects().pods.unassigned().values();
    let own = pods.filter(|pod| pod.spec.scheduler_name == *scheduler && !pod.is_terminating());
    let mut overdue: Vec<(Duration, &Arc<Pod>)> =
        own.filter_map(|pod| Some((time_unattempted(inventory, pod)?, pod))).collect();
    // The scheduler may have attempted other pods since the older ones were created.
    overdue.sort_by_key(|(waited, _)| *waited);
    let mut candidates = overdue.into_iter().map(|(_, pod)| pod).take(MAX_EVALUATIONS);
    let pod = candidates.find(|pod| {
        matches!(
            find(cluster, pod),
            Some(OutsideCause::SchedulerDown { .. } | OutsideCause::SchedulerPaused { .. })
        )
    })?;
    Some(pod.key())
}

/// Returns whether a pod has been Pending for longer than its start normally takes.
pub(crate) fn is_overdue(cluster: ClusterState<'_>, pod: &Pod) -> bool {
    time_pending(cluster.inventory, pod) >= Some(MAX_SILENCE)
}

fn time_pending(inventory: &Inventory, pod: &Pod) -> Option<Duration> {
    Some(inventory.captured_at?.saturating_since(inventory.pending_pod(pod)?.created?))
}

/// Returns the age of a pod whose first attempt is overdue.
fn time_unattempted(inventory: &Inventory, pod: &Pod) -> Option<Duration> {
    time_pending(inventory, pod)
        .filter(|waited| *waited >= MAX_SILENCE && awaits_first_attempt(inventory, pod))
}

fn awaits_first_attempt(inventory: &Inventory, pod: &Pod) -> bool {
    // PreEnqueue plugins hold back such pods without setting a condition.
    let may_be_held = pod.pod_group_name().is_some()
        || !pod.spec.resource_claims.is_empty()
        || !pod.spec.scheduling_gates.is_empty();
    let is_attempted = pod.condition("PodScheduled").is_some()
        || !pod.status.nominated_node_name.is_empty()
        || RecordedVerdict::of(pod, inventory).is_some();
    !may_be_held && !is_attempted
}

/// Returns the pods that the scheduler with this name is responsible for. Static pods have no scheduler.
fn pods_for<'a>(objects: &'a ObjectStore, name: &'a Str) -> impl Iterator<Item = &'a Arc<Pod>> {
    objects.pods.values().filter(move |pod| pod.spec.scheduler_name == *name && !pod.is_static())
}

fn without_profile(objects: &ObjectStore, inventory: &Inventory, pod: &Pod) -> OutsideCause {
    let name = pod.spec.scheduler_name.clone();
    let verdict = RecordedVerdict::of(pod, inventory);
    let has_worked = verdict.is_some()
        || inventory
            .finished_pods
            .values()
            .any(|it| it.pod.spec.scheduler_name == name && it.pod.is_assigned())
        || pods_for(objects, &name)
            .any(|it| it.is_assigned() || RecordedVerdict::of(it, inventory).is_some());

    if !has_worked && *name != *DEFAULT_SCHEDULER {
        let bound = || objects.pods.values().filter(|it| it.is_assigned());
        let names: BTreeSet<&str> =
            bound().map(|it| &*it.spec.scheduler_name).chain([DEFAULT_SCHEDULER]).collect();
        let is_alias = matches!(&*name, "default" | KUBE_SCHEDULER);
        let nearest = if is_alias { Some(DEFAULT_SCHEDULER) } else { nearest(&name, names) };

        let has_pod = || bound().any(|it| it.status.phase == "Running" && may_be_scheduler(it, &name));
        // Handwritten manifests do not define which schedulers run.
        if is_alias || (nearest.is_some() || inventory.is_snapshot) && !has_pod() {
            return OutsideCause::SchedulerMissing { nearest: nearest.map(Str::from), name };
        }
    }

    let message = verdict.map(|it| it.message).filter(|it| !it.is_empty());
    OutsideCause::OtherScheduler { name, message }
}

/// Returns whether a pod is named after a scheduler, as `volcano-scheduler-0` is after `volcano`.
fn may_be_scheduler(pod: &Pod, scheduler: &str) -> bool {
    let name = &pod.metadata.name;
    let stem = scheduler.trim_end_matches("-scheduler");
    name.contains("scheduler") && name.contains(stem)
}

fn provisioning(objects: &ObjectStore, pod: &Pod) -> Option<OutsideCause> {
    claim_keys(pod).find_map(|key| {
        let claim = objects.persistent_volume_claims.get(&key).filter(|it| it.spec.volume_name.is_empty())?;
        let node = claim.metadata.annotations.get(SELECTED_NODE)?.clone();
        let provisioner = provisioner_of(objects, claim);
        let is_driver_missing = provisioner.as_ref().is_some_and(|it| is_driver_missing(objects, it));
        Some(OutsideCause::Provisioning { claim: key, node, provisioner, is_driver_missing })
    })
}

fn binding_failure(inventory: &Inventory, pod: &Pod) -> Option<OutsideCause> {
    let verdict = RecordedVerdict::of(pod, inventory).filter(RecordedVerdict::is_binding_failure)?;
    Some(OutsideCause::BindingFailed { name: pod.spec.scheduler_name.clone(), message: verdict.message })
}

fn last_attempt(cluster: ClusterState<'_>, scheduler: &str) -> Option<Time> {
    match cluster.last_attempts {
        Some(known) => known.get(scheduler).copied(),
        None => last_attempts(cluster.objects(), cluster.inventory).remove(scheduler),
    }
}

/// Returns the holder of a scheduler's unexpired Lease. By convention, a second scheduler's Lease has its name.
fn leader<'a>(inventory: &'a Inventory, scheduler: &str) -> Option<&'a Str> {
    let lease = match scheduler {
        DEFAULT_SCHEDULER => inventory.lease_of(Component::Scheduler)?,
        // No scheduler serves this name, although there is such a Lease.
        KUBE_SCHEDULER => return None,
        _ => inventory.leases.get(scheduler)?,
    };
    (lease.age <= lease.duration && !lease.holder.is_empty()).then_some(&lease.holder)
}

fn paused_leader(cluster: ClusterState<'_>, pod: &Pod) -> Option<OutsideCause> {
    let inventory = cluster.inventory;
    let name = &pod.spec.scheduler_name;
    let leader = leader(inventory, name)?;
    if !leader.starts_with(OWN_HOLDER_PREFIX) || !awaits_first_attempt(inventory, pod) {
        return None;
    }

    // A leader that works through a backlog keeps attempting other pods.
    let created = inventory.pending_pod(pod)?.created?;
    let silent_since = last_attempt(cluster, name).map_or(created, |at| at.max(created));
    let is_silent = inventory.captured_at?.saturating_since(silent_since) >= MAX_LEADER_SILENCE;
    is_silent.then(|| OutsideCause::SchedulerPaused { name: name.clone(), leader: leader.clone() })
}

fn unattempted(cluster: ClusterState<'_>, pod: &Pod, created: Time) -> Option<OutsideCause> {
    let objects = cluster.objects();
    let inventory = cluster.inventory;
    let name = &pod.spec.scheduler_name;
    let waited = time_unattempted(inventory, pod).or_else(|| {
        let is_concerned = **name == *DEFAULT_SCHEDULER && awaits_first_attempt(inventory, pod);
        is_concerned.then(|| lease_expiry(Component::Scheduler, objects, inventory))?
    })?;

    if last_attempt(cluster, name) > Some(created) {
        let unexplained = OutsideCause::Unexplained { name: name.clone() };
        return Some(
            Starvation::in_cluster(cluster.scheduler, inventory, pod, waited)
                .map_or(unexplained, OutsideCause::Starved),
        );
    }

    let is_ready = |pod: &Pod| pod.readiness() == PodReadiness::Ready;
    let following = objects.pods.range(NamespacedName::new("kube-system", KUBE_SCHEDULER)..);
    let named = following
        .take_while(|(key, _)| &*key.namespace == "kube-system" && key.name.starts_with(KUBE_SCHEDULER));
    let instances: Vec<&Arc<Pod>> = named.map(|(_, pod)| pod).collect();
    let unready = if instances.iter().any(|it| is_ready(it)) { None } else { instances.first() };
    Some(OutsideCause::SchedulerDown {
        name: name.clone(),
        waited,
        pod: unready.map(|it| it.key()),
        leader: leader(inventory, name).cloned(),
    })
}
