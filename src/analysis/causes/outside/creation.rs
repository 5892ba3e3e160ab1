//! Workloads that lack pods because the API server or a kubelet rejects them, or their controller does not act.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::control_plane::Component;
use schedscope_api::inventory::{Coverage, FailureEvent, Inventory, Unprocessed, UnprocessedWorkload};
use schedscope_api::node_selector::RequiredNodeAffinity;
use schedscope_api::objects::{Labels, ObjectMeta, Pod, PodReadiness};
use schedscope_api::workloads::{Workload, WorkloadKind, WorkloadSpec};
use schedscope_api::{Kind, NamespacedName, Str, Time};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::store::{ApiError, ObjectRef};
use schedscope_sandbox::workloads::WorkloadOrigin;
use schedscope_scheduler::plugins::helper::taints::untolerated;

use super::cause::{CreateFailure, OutsideCause};
use super::finished;
use crate::analysis::scratch_copy;
use crate::causes::cause::WorkloadName;
use crate::cluster::ClusterState;
use crate::cluster::control_plane::MAX_SILENCE;

/// The pods of a workload that are not created.
#[derive(Clone, Debug, PartialEq)]
pub struct MissingPods {
    /// The top controller, or the pod of a manifest.
    pub workload: WorkloadName,
    /// The labels of the pod template. Empty for the pod of a manifest.
    pub labels: Labels,
    /// The number of pods.
    pub count: usize,
    /// [`OutsideCause::NotCreated`], [`OutsideCause::ControllerInactive`], [`OutsideCause::ReplicasMissing`], or what
    /// a kubelet did with the last pod.
    pub cause: OutsideCause,
    /// When the cluster first reported the failure, if the input shows it.
    pub since: Option<Time>,
}

/// Returns the workloads in a namespace, or in all of them, whose pods are not created, sorted by kind and key.
///
/// The evidence is a rejection in the sandbox, a ReplicaFailure condition, a FailedCreate Event, or else a simulated
/// attempt to create a missing replica, or a status that lags behind the workload. Missing replicas alone are not
/// reported: the input may lack their pods.
pub fn missing_pods(sandbox: &Sandbox, namespace: Option<&str>) -> Vec<MissingPods> {
    let is_selected = |name: &Str| namespace.is_none_or(|it| *it == **name);
    let workloads = sandbox.workloads().iter().filter(|it| is_selected(&it.workload.metadata.namespace));
    let by_name: BTreeMap<ObjectRef, _> =
        workloads.map(|it| (ObjectRef::new(it.workload.kind_name(), it.workload.key()), it)).collect();

    let mut found: BTreeMap<WorkloadName, MissingPods> = BTreeMap::new();
    let rejections = sandbox.api().rejections();
    for rejection in rejections.iter().filter(|it| it.missing_kind() == Kind::Pod) {
        let ObjectRef { kind, key } = rejection.workload.clone();
        let count = rejection.count;
        if is_selected(&key.namespace) {
            let template = by_name.get(&rejection.object).map(|it| it.workload.template());
            let labels = template.map(|it| it.metadata.labels.clone()).unwrap_or_default();
            let workload = WorkloadName { kind, key };
            let cause = failure(&rejection.error.cause(), true);
            found.insert(workload.clone(), MissingPods { workload, labels, count, cause, since: None });
        }
    }

    let loaded = by_name.values().filter(|it| it.origin == WorkloadOrigin::Cluster && !it.is_simulated);
    let loaded: Vec<&Workload> = loaded.map(|it| it.workload).collect();
    // A Deployment creates no pods itself, but stands in for its ReplicaSets if the input lacks them.
    let owners: BTreeSet<(&str, &str, &str)> = loaded
        .iter()
        .filter_map(|it| Some((&*it.metadata.namespace, it.metadata.controller()?)))
        .map(|(namespace, owner)| (namespace, owner.kind.as_str(), owner.name.as_str()))
        .collect();

    let by_kubelet = sandbox.inventory().finished_pods.values().filter(|it| it.end.is_by_kubelet());
    let with_stopped_pods: BTreeSet<(&str, &str)> = by_kubelet
        .filter_map(|it| Some((&*it.pod.metadata.namespace, it.pod.metadata.controller()?.name.as_str())))
        .collect();

    for workload in loaded {
        let ObjectMeta { namespace, name, .. } = &workload.metadata;
        let creates_pods = !owners.contains(&(&**namespace, workload.kind_name(), &**name));
        let stopped = || {
            if with_stopped_pods.contains(&(&**namespace, &**name)) {
                stopped_by_kubelet(sandbox, workload)
            } else {
                None
            }
        };
        let rejected = if creates_pods { of_workload(sandbox, workload) } else { None };
        if let Some(missing) = rejected.or_else(|| unprocessed(sandbox, workload)).or_else(stopped) {
            found.entry(missing.workload.clone()).or_insert(missing);
        }
    }
    found.into_values().collect()
}

/// Returns the replicas that a workload of a real cluster lacks, if [`missing_pods`] has no reason for that.
pub fn unexplained_missing_pods(sandbox: &Sandbox, workload: &Workload) -> Option<MissingPods> {
    let has_replicas = matches!(
        workload.kind(),
        WorkloadKind::Deployment | WorkloadKind::ReplicaSet | WorkloadKind::StatefulSet
    );
    let mut namesakes = sandbox.workloads().iter().filter(|it| it.workload.key() == workload.key());
    let is_loaded =
        namesakes.any(|it| it.workload.kind() == workload.kind() && it.origin == WorkloadOrigin::Cluster);
    if !has_replicas || !is_loaded || workload.metadata.deletion_timestamp.is_some() {
        return None;
    }

    let count = n_missing(sandbox, workload, &sandbox.workloads().pods(workload));
    let top = top_controller(sandbox, workload);
    if count == 0 || missing_pods(sandbox, Some(&*top.key.namespace)).iter().any(|it| it.workload == top) {
        return None;
    }

    let labels = workload.template().metadata.labels.clone();
    Some(MissingPods { workload: top, labels, count, cause: OutsideCause::ReplicasMissing, since: None })
}

fn of_workload(sandbox: &Sandbox, workload: &Workload) -> Option<MissingPods> {
    let inventory = sandbox.inventory();
    let condition =
        workload.status.conditions.iter().find(|it| it.type_ == "ReplicaFailure" && it.status == "True");
    let event = inventory.failure_events_of(workload.kind_name(), &workload.metadata).next();

    let namespace = &workload.metadata.namespace;
    let objects = sandbox.api().objects();
    let has_policy = objects
        .resource_quotas
        .keys()
        .chain(objects.limit_ranges.keys())
        .any(|it| it.namespace == *namespace);
    let may_fail =
        condition.is_some() || !lacks_pods(inventory, namespace) && (event.is_some() || has_policy);
    if !may_fail || workload.metadata.deletion_timestamp.is_some() {
        return None;
    }

    let mut pods = sandbox.workloads().pods(workload);
    pods.retain(|pod| !pod.is_terminating() || workload.kind() == WorkloadKind::StatefulSet);
    // A Deployment has all of its replicas while only the surge pod of a rollout is rejected.
    let is_surge = condition.is_some() && workload.kind() == WorkloadKind::Deployment;
    let count = n_missing(sandbox, workload, &pods).max(usize::from(is_surge));
    if count == 0 {
        return None;
    }

    let (cause, since) = match (condition, event.and_then(|event| reported_rejection(event, &pods))) {
        (Some(condition), _) => (failure(&condition.message, false), condition.last_transition_time),
        (None, Some(cause)) => (cause, None),
        (None, None) if waits_for_predecessor(workload, &pods) => return None,
        (None, None) => match scratch_copy(sandbox).create_pod_of(workload.clone()) {
            Err(error @ ApiError::Forbidden { .. }) => (failure(&error.cause(), true), None),
            _ => return None,
        },
    };

    let labels = workload.template().metadata.labels.clone();
    Some(MissingPods { workload: top_controller(sandbox, workload), labels, count, cause, since })
}

/// Returns the rejection in a FailedCreate Event, unless one of its controller's `pods` was created since.
pub(crate) fn reported_rejection(event: &FailureEvent, pods: &[Arc<Pod>]) -> Option<OutsideCause> {
    let newest_pod = pods.iter().filter_map(|pod| pod.metadata.creation_timestamp).max();
    let is_current = event.last_seen.is_none() || event.last_seen >= newest_pod;
    (&*event.reason == "FailedCreate" && is_current).then(|| failure(&event.message, false))
}

/// Returns the evidence that the controller of the workload with this kind and key does not act.
pub(crate) fn inactive_controller(
    inventory: &Inventory,
    id: &(Str, NamespacedName),
) -> Option<UnprocessedWorkload> {
    let workload = *inventory.unprocessed_workloads.get(id)?;
    let is_silent = inventory.captured_at?.saturating_since(workload.silent_since) >= MAX_SILENCE;
    // Pods and workloads are listed at different times, which is the likelier reason while the Lease is renewed.
    let is_race = workload.change == Unprocessed::PodDeletion
        && inventory.lease_of(Component::ControllerManager).is_some_and(|lease| lease.age <= lease.duration);
    (is_silent && !is_race && !lacks_pods(inventory, &id.1.namespace)).then_some(workload)
}

/// Returns the missing pods of a workload whose controller does not act.
fn unprocessed(sandbox: &Sandbox, workload: &Workload) -> Option<MissingPods> {
    let kind = Str::from(workload.kind_name());
    let UnprocessedWorkload { change, silent_since } =
        inactive_controller(sandbox.inventory(), &(kind.clone(), workload.key()))?;
    let count = n_missing(sandbox, workload, &sandbox.workloads().pods(workload));
    (count > 0).then(|| MissingPods {
        workload: top_controller(sandbox, workload),
        labels: workload.template().metadata.labels.clone(),
        count,
        cause: OutsideCause::ControllerInactive { kind, change },
        since: (change == Unprocessed::Creation).then_some(silent_since),
    })
}

/// Returns the missing pods of a workload that has not replaced a pod which a kubelet has rejected or evicted.
fn stopped_by_kubelet(sandbox: &Sandbox, workload: &Workload) -> Option<MissingPods> {
    let cluster = ClusterState::of(sandbox);
    let last = finished::unreplaced_pod(cluster, workload)?;
    let count = n_missing(sandbox, workload, &sandbox.workloads().pods(workload));
    if count == 0 || workload.metadata.deletion_timestamp.is_some() {
        return None;
    }

    Some(MissingPods {
        workload: top_controller(sandbox, workload),
        labels: workload.template().metadata.labels.clone(),
        count,
        cause: finished::find(cluster, &last.pod)?,
        since: last.at,
    })
}

/// Returns whether pods were listed only in other namespaces.
fn lacks_pods(inventory: &Inventory, namespace: &Str) -> bool {
    matches!(inventory.coverage(Kind::Pod.as_str()), Coverage::Namespaces(it) if !it.contains(namespace))
}

/// Returns the name under which [`missing_pods`] reports a workload: that of its top controller.
pub fn top_controller(sandbox: &Sandbox, workload: &Workload) -> WorkloadName {
    if workload.metadata.controller().is_none() {
        return WorkloadName { kind: workload.kind_name().into(), key: workload.key() };
    }
    // The chain of owners depends only on the metadata.
    ClusterState::of(sandbox).workload_of(&Pod { metadata: workload.metadata.clone(), ..Pod::default() })
}

/// Returns how many more pods a workload requires than `pods`.
fn n_missing(sandbox: &Sandbox, workload: &Workload, pods: &[Arc<Pod>]) -> usize {
    let status = &workload.status;
    let desired = match &workload.spec {
        WorkloadSpec::CronJob(_) => 0,
        WorkloadSpec::DaemonSet(spec) => {
            return n_uncovered_nodes(
                sandbox,
                &Pod { spec: spec.template.spec.clone(), ..Pod::default() },
                pods,
            );
        }
        WorkloadSpec::Job(spec) => {
            let has_ended = status.conditions.iter().any(|it| it.status == "True" && it.type_ != "Suspended");
            let remaining = match spec.completions {
                _ if spec.suspend || has_ended => 0,
                Some(completions) => completions.saturating_sub(status.succeeded),
                None if status.succeeded > 0 => 0,
                None => i32::MAX,
            };
            spec.parallelism.unwrap_or(1).min(remaining)
        }
        _ => workload.replicas().unwrap_or(0),
    };

    usize::try_from(desired).unwrap_or(0).saturating_sub(pods.len())
}

/// Returns the number of nodes that a DaemonSet selects and tolerates, and on which it has no pod.
fn n_uncovered_nodes(sandbox: &Sandbox, template: &Pod, pods: &[Arc<Pod>]) -> usize {
    let affinity = RequiredNodeAffinity::of(template);
    let eligible = sandbox.api().objects().nodes.values().filter(|node| {
        // The controller adds the tolerations for node conditions.
        affinity.matches(node)
            && untolerated(&node.spec.taints, &template.spec.tolerations, true)
                .all(|it| it.key.starts_with("node.kubernetes.io/"))
    });
    eligible.count().saturating_sub(pods.len())
}

/// Returns whether a StatefulSet creates no further pod because one of its pods is not ready.
fn waits_for_predecessor(workload: &Workload, pods: &[Arc<Pod>]) -> bool {
    let is_unready =
        |pod: &Arc<Pod>| pod.status.phase != "Running" || pod.readiness() == PodReadiness::NotReady;
    matches!(&workload.spec, WorkloadSpec::StatefulSet(spec) if spec.pod_management_policy != "Parallel")
        && pods.iter().any(is_unready)
}

/// Returns the cause for a message such as `Error creating: pods "web-x7k2p" is forbidden: exceeded quota: ...`.
fn failure(message: &str, is_predicted: bool) -> OutsideCause {
    let message = message.split_once(" is forbidden: ").map_or(message, |(_, reason)| reason);
    let message = message.trim_start_matches("Error creating: ").to_owned();
    OutsideCause::NotCreated(CreateFailure { message, is_predicted })
}
