//! Evidence in the observed cluster against the assumptions of a simulation.
//!
//! Evidence that is also the cause of a stuck pod comes from `causes::outside`, so that all answers agree on it.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::autoscaling::GroupId;
use schedscope_api::control_plane::Component;
use schedscope_api::inventory::{Coverage, Unprocessed};
use schedscope_api::objects::{Pod, PodReadiness, Service};
use schedscope_api::startup::StartupError;
use schedscope_api::webhooks::{CONFIGURATIONS, unreachable_webhook};
use schedscope_api::{Duration, NamespacedName, ObjectStore, Str, Time};
use schedscope_sandbox::{LoadedState, Sandbox};
use schedscope_scheduler::hold;
use serde_json::json;

use super::assumption::{Assumption, PodSource};
use crate::causes::outside::provisioner::is_driver_missing;
use crate::causes::outside::{
    MAX_EVALUATIONS, inactive_controller, is_overdue, reported_rejection, unattempted_pod,
};
use crate::causes::{OutsideCause, TerminationBlock, WorkloadName, outside};
use crate::cluster::ClusterState;
use crate::cluster::control_plane::{ComponentState, Outage, last_created};
use crate::cluster::node_outage::unready_condition;
use crate::cluster::recorded::RecordedVerdict;
use crate::wording::{as_clause, listed};

/// A kubelet keeps reporting a volume that it cannot refresh, but its rate limit allows only one Event in 5 minutes.
const MAX_MOUNT_EVENT_AGE: Duration = Duration::from_secs(15 * 60);

/// An assumption, and what the input shows against it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct DoubtedAssumption {
    assumption: Assumption,
    evidence: Observation,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Observation {
    /// This pod fits, and no scheduler has attempted it or any later pod.
    Unattempted(NamespacedName),
    /// The controller of this workload has not processed a change.
    Unreconciled(Str, NamespacedName, Unprocessed),
    ComponentDown(Component, Outage),
    /// This webhook has `matchConditions`.
    ConditionalWebhook(Str),
    /// The input may lack this Service of a webhook, or its pods.
    UnseenWebhook(NamespacedName),
    FailedCreate(PodSource),
    /// The API server has failed to call this webhook, whose selectors are unknown.
    UnreachableWebhook(Str),
    NodeNotReady(Str),
    /// No running pod of this ReplicaSet is ready.
    NeverReady(PodSource),
    /// This pod is stuck for a cause that the simulation does not reproduce.
    Stuck {
        pod: NamespacedName,
        cause: String,
    },
    /// This running pod mounts a ConfigMap or Secret that has been deleted since it started.
    DeletedObject {
        pod: NamespacedName,
        kind: &'static str,
        name: Str,
    },
    /// This pod fits in the simulation, and the cluster's scheduler rejects it.
    Rejected(NamespacedName),
    DriverUnregistered(Str),
    /// The input looks like the output of kubectl for these namespaces.
    FewNamespaces(Vec<Str>),
    OperatorOwnsBudget {
        budget: NamespacedName,
        owner: WorkloadName,
    },
    /// It is unknown whether this pool adds a node.
    Autoscaler(GroupId),
}

/// Returns the doubts about assumptions. Those with the same evidence share the doubt about the first.
pub(super) fn doubts(
    assumptions: &BTreeSet<Assumption>,
    loaded: &LoadedState,
    sandbox: &Sandbox,
) -> BTreeMap<Assumption, DoubtedAssumption> {
    let cluster = ClusterState {
        scheduler: &loaded.scheduler,
        inventory: &loaded.inventory,
        ..ClusterState::of(sandbox)
    };

    let last_created = LazyCell::new(|| last_created(loaded.scheduler.objects()));

    let mut first_doubted: BTreeMap<Observation, &Assumption> = BTreeMap::new();
    let mut doubts = BTreeMap::new();
    for assumption in assumptions {
        if let Some(evidence) = evidence_against(assumption, cluster, &|| *last_created) {
            let first = *first_doubted.entry(evidence.clone()).or_insert(assumption);
            doubts.insert(assumption.clone(), DoubtedAssumption { assumption: first.clone(), evidence });
        }
    }
    doubts
}

fn evidence_against(
    assumption: &Assumption,
    cluster: ClusterState<'_>,
    last_created: &dyn Fn() -> Option<Time>,
) -> Option<Observation> {
    let objects = cluster.objects();
    let inventory = cluster.inventory;

    match assumption {
        Assumption::SchedulerRuns(name) => {
            let unattempted = unattempted_pod(cluster, name).map(Observation::Unattempted);
            if &**name != "default-scheduler" {
                return unattempted;
            }
            unattempted.or_else(|| component_down(cluster, Component::Scheduler))
        }
        // One process runs the controllers of all workloads. If it has acted since, the fault is that of one workload.
        Assumption::ControllerActs(source) => {
            let is_evidence = |id: &(Str, NamespacedName)| {
                inactive_controller(inventory, id).is_some_and(|it| {
                    source.belongs_to(&id.0, &id.1) || last_created() <= Some(it.silent_since)
                })
            };
            match inventory.unprocessed_workloads.iter().find(|(id, _)| is_evidence(id)) {
                Some(((kind, key), it)) => {
                    Some(Observation::Unreconciled(kind.clone(), key.clone(), it.change))
                }
                None => component_down(cluster, Component::ControllerManager),
            }
        }
        Assumption::AdmittedUnchanged(source) => {
            failed_create(cluster, source).or_else(|| failed_unlisted_webhook(cluster, &source.key.namespace))
        }
        Assumption::WebhookAnswers(name) => failed_call(cluster, name),
        Assumption::WebhookFails(name) => webhook_may_not_fail(cluster, name),
        Assumption::KubeletRuns(name) => {
            let unready = unready_condition(objects, name).map(|_| Observation::NodeNotReady(name.clone()));
            unready.or_else(|| stuck_on_node(cluster, name))
        }
        Assumption::BindingSucceeds(source) => {
            stuck_pod(cluster, source, objects.pods.unassigned_in(&source.key.namespace))
                .or_else(|| rejected_pod(cluster, source))
        }
        Assumption::ContainersStart(source) => {
            deleted_object(cluster, source).or_else(|| unstarted_replica(cluster, source))
        }
        // The pods of other controllers may be of an earlier template.
        Assumption::BecomesReady(source) if &*source.kind != "ReplicaSet" => None,
        Assumption::BecomesReady(source) => {
            never_ready(cluster, source).or_else(|| unstarted_replica(cluster, source))
        }
        Assumption::DriverRuns(name) => {
            is_driver_missing(objects, name).then(|| Observation::DriverUnregistered(name.clone()))
        }
        // Other evidence for missing pods is a gap of the input, which is checked for every answer.
        Assumption::PodsComplete => {
            let is_listed = *inventory.coverage("Pod") == Coverage::Listed;
            (!is_listed && (inventory.omits_namespaces || has_only_system_namespace(objects)))
                .then(|| Observation::FewNamespaces(objects.pods.namespaces().cloned().collect()))
        }
        Assumption::NoOperatorReactsToCordon(budget, owner) => {
            Some(Observation::OperatorOwnsBudget { budget: budget.clone(), owner: owner.clone()? })
        }
        Assumption::NoNodeAdded(pool) => pool.clone().map(Observation::Autoscaler),
    }
}

/// Whether all pods and Services of the input are in `kube-system`, which suggests a dump of that namespace only. A
/// dump of all namespaces has at least the Service `default/kubernetes`.
fn has_only_system_namespace(objects: &ObjectStore) -> bool {
    let mut namespaces = objects.pods.namespaces().chain(objects.services.keys().map(|key| &key.namespace));
    !objects.pods.is_empty() && namespaces.all(|name| &**name == "kube-system")
}

fn component_down(cluster: ClusterState<'_>, component: Component) -> Option<Observation> {
    let state = ComponentState::of(component, cluster.objects(), cluster.inventory, &BTreeMap::new());
    Some(Observation::ComponentDown(component, state.outage?))
}

/// Finds a controller of any workload that has not created a pod since it failed to call a webhook.
fn failed_call(cluster: ClusterState<'_>, webhook: &str) -> Option<Observation> {
    let all = cluster.inventory.failure_events.iter();
    let mut failed = all.filter(|(_, events)| {
        events.iter().any(|event| unreachable_webhook(&event.message) == Some(webhook))
    });
    failed.find_map(|((kind, key), _)| {
        failed_create(cluster, &PodSource { kind: kind.clone(), key: key.clone() })
    })
}

/// Finds a failing webhook whose configuration is not in the input, so that it may select any pod. A later pod in
/// `namespace` shows that it does not, or that it has recovered.
fn failed_unlisted_webhook(cluster: ClusterState<'_>, namespace: &Str) -> Option<Observation> {
    let inventory = cluster.inventory;
    if CONFIGURATIONS
        .iter()
        .all(|(kind, _)| matches!(inventory.coverage(kind), Coverage::Listed | Coverage::Present))
    {
        return None;
    }

    let last_admitted = LazyCell::new(|| {
        cluster.objects().pods_in(namespace).filter_map(|pod| pod.metadata.creation_timestamp).max()
    });
    inventory.failure_events.values().flatten().find_map(|event| {
        let name = unreachable_webhook(&event.message)?;
        let is_listed = inventory.pod_webhooks.values().flatten().any(|webhook| *webhook.name == *name);
        if is_listed || event.last_seen < *last_admitted {
            return None;
        }
        failed_call(cluster, name).map(|_| Observation::UnreachableWebhook(name.into()))
    })
}

fn webhook_may_not_fail(cluster: ClusterState<'_>, name: &Str) -> Option<Observation> {
    let objects = cluster.objects();
    let inventory = cluster.inventory;
    let webhook = inventory.pod_webhooks.values().flatten().find(|webhook| webhook.name == *name)?;
    if webhook.has_match_conditions {
        return Some(Observation::ConditionalWebhook(name.clone()));
    }
    let key = webhook.service.as_ref()?;
    let is_complete = |kind| inventory.coverage(kind).is_complete_in(&key.namespace);
    let is_seen = match objects.services.get(key) {
        Some(service) => {
            is_complete("Pod")
                || objects.pods_in(&key.namespace).any(|pod| service.selects(pod))
                || is_scaled_to_zero(cluster, service)
        }
        None => is_complete("Service"),
    };
    (!is_seen).then(|| Observation::UnseenWebhook(key.clone()))
}

/// Whether the input has a workload behind a Service that explains its lack of pods.
fn is_scaled_to_zero(cluster: ClusterState<'_>, service: &Service) -> bool {
    cluster.workloads.iter().map(|it| it.workload).any(|workload| {
        let labels = &workload.template().metadata.labels;
        workload.metadata.namespace == service.metadata.namespace
            && workload.metadata.controller().is_none()
            && workload.replicas() == Some(0)
            && service.spec.selector.iter().all(|(key, value)| labels.get(key) == Some(value))
    })
}

/// Whether there are pods, and each reports that it is not ready.
fn are_all_unready<'a>(pods: impl Iterator<Item = &'a Arc<Pod>>) -> bool {
    let mut pods = pods.peekable();
    pods.peek().is_some() && pods.all(|pod| pod.readiness() == PodReadiness::NotReady)
}

fn failed_create(cluster: ClusterState<'_>, source: &PodSource) -> Option<Observation> {
    let events = cluster.inventory.failure_events.get(&(source.kind.clone(), source.key.clone()))?;
    let own: Vec<Arc<Pod>> = source.pods(cluster.objects()).cloned().collect();
    let cause = events.iter().find_map(|event| reported_rejection(event, &own))?;
    // Quotas are simulated, so their rejections are part of the result.
    (!cause.is_quota()).then(|| Observation::FailedCreate(source.clone()))
}

fn never_ready(cluster: ClusterState<'_>, source: &PodSource) -> Option<Observation> {
    let own = source.pods(cluster.objects());
    let running = own.filter(|pod| pod.status.phase == "Running" && !pod.is_terminating());
    are_all_unready(running).then(|| Observation::NeverReady(source.clone()))
}

/// Finds a bound pod of `source` that fails to start, and is like the new ones.
fn unstarted_replica(cluster: ClusterState<'_>, source: &PodSource) -> Option<Observation> {
    let pending = cluster.inventory.pending_pods.iter();
    let bound = pending.filter(|(key, it)| !it.node.is_empty() && key.namespace == source.key.namespace);
    let bound = bound.filter_map(|(key, _)| cluster.objects().pods.get(key));

    // The pods of a StatefulSet have their own volumes, and may be of an earlier template.
    let lacks_same_image = |pod: &&Arc<Pod>| {
        let Some(OutsideCause::Image { image, .. }) = outside::find(cluster, pod) else { return false };
        let is_new =
            |it: &&Arc<Pod>| cluster.objects().pods.get(&it.key()).is_none_or(|old| old.uid() != it.uid());
        let new_pods = source.pods(cluster.sandbox.api().objects()).filter(is_new);
        new_pods
            .flat_map(|it| it.spec.init_containers.iter().chain(&it.spec.containers))
            .any(|it| it.image == image)
    };
    match &*source.kind {
        "ReplicaSet" => stuck_pod(cluster, source, bound),
        "StatefulSet" => stuck_pod(cluster, source, bound.filter(lacks_same_image)),
        _ => None,
    }
}

/// Finds a pod of any revision of `source` that runs only because it has mounted its volume before the deletion.
fn deleted_object(cluster: ClusterState<'_>, source: &PodSource) -> Option<Observation> {
    let inventory = cluster.inventory;
    let with_events =
        inventory.failure_events.keys().filter(|(_, key)| key.namespace == source.key.namespace);
    let pods = with_events.filter_map(|(_, key)| cluster.objects().pods.get(key));
    let mut own =
        pods.filter(|pod| pod.status.phase == "Running" && source.has_same_workload(&PodSource::of(pod)));

    own.find_map(|pod| {
        let event =
            inventory.failure_events_of("Pod", &pod.metadata).find(|it| &*it.reason == "FailedMount")?;
        let StartupError::ObjectMissing { kind, name } = event.error.clone()? else { return None };

        // An earlier Event is from a start that has succeeded since.
        let is_current = event.last_seen > pod.condition("Ready")?.last_transition_time
            && inventory.captured_at?.saturating_since(event.last_seen?) <= MAX_MOUNT_EVENT_AGE;
        // A release may refer to another object. Not every source has the names in a pod's volumes.
        let mounts_it = |pod: &Pod| json!(pod.spec.volumes).to_string().contains(&format!("{name:?}"));
        let mut new_pods = source.pods(cluster.sandbox.api().objects());
        let is_needed = !mounts_it(pod) || new_pods.any(|it| mounts_it(it));

        (is_current && is_needed).then(|| Observation::DeletedObject { pod: pod.key(), kind, name })
    })
}

/// Finds a pod of `source` that is stuck in the cluster, although the simulation lets such pods proceed.
fn stuck_pod<'a>(
    cluster: ClusterState<'_>,
    source: &PodSource,
    pods: impl Iterator<Item = &'a Arc<Pod>>,
) -> Option<Observation> {
    let own = pods.filter(|pod| PodSource::of(pod) == *source);
    // A young pod may be on its way, unless an operator holds it.
    let is_waiting = |pod: &&Arc<Pod>| is_overdue(cluster, pod) || hold::reported(pod).is_some();

    own.filter(is_waiting).take(MAX_EVALUATIONS).find_map(|pod| {
        let cause = outside::find(cluster, pod).filter(is_unsimulated)?;
        Some(stuck(pod, &cause))
    })
}

/// Finds a pod of any revision of `source` that the cluster's scheduler rejects although it fits.
fn rejected_pod(cluster: ClusterState<'_>, source: &PodSource) -> Option<Observation> {
    // An evaluation calls no extenders.
    if cluster.calls_extenders() {
        return None;
    }

    let inventory = cluster.inventory;
    let pending = cluster.objects().pods.unassigned_in(&source.key.namespace);
    let own = pending.filter(|pod| source.has_same_workload(&PodSource::of(pod)) && is_overdue(cluster, pod));
    // A nominated pod is about to be bound, and a member of a group may fit alone although its group does not.
    let comparable =
        own.filter(|pod| pod.status.nominated_node_name.is_empty() && pod.pod_group_name().is_none());
    let rejected = comparable.filter(|pod| RecordedVerdict::of(pod, inventory).is_some());
    let pod = rejected
        .take(MAX_EVALUATIONS)
        .find(|pod| cluster.scheduler.evaluate_fully(pod, None).is_some_and(|it| it.n_feasible > 0))?;
    Some(Observation::Rejected(pod.key()))
}

/// Finds a pod that a node fails to stop or to give a sandbox, which is likely to affect its other pods too.
fn stuck_on_node(cluster: ClusterState<'_>, node: &Str) -> Option<Observation> {
    let pods = cluster.objects().pods.on_node(node).into_iter();
    pods.filter(|pod| pod.is_terminating() || is_overdue(cluster, pod)).find_map(|pod| {
        let cause = outside::find(cluster, pod)?;
        let is_due_to_node = matches!(
            cause,
            OutsideCause::Terminating { block: TerminationBlock::Kubelet, .. }
                | OutsideCause::PodSandbox { .. }
        );
        is_due_to_node.then(|| stuck(pod, &cause))
    })
}

fn stuck(pod: &Pod, cause: &OutsideCause) -> Observation {
    Observation::Stuck { pod: pod.key(), cause: as_clause(&cause.to_string()) }
}

/// Whether a simulation lets a pod with this cause proceed, and no other assumption covers it.
const fn is_unsimulated(cause: &OutsideCause) -> bool {
    matches!(
        cause,
        OutsideCause::Provisioning { .. }
            | OutsideCause::Held { .. }
            | OutsideCause::BindingFailed { .. }
            | OutsideCause::Unexplained { .. }
            | OutsideCause::Starved(_)
            | OutsideCause::VolumeAttach { .. }
            | OutsideCause::VolumeMount { .. }
            | OutsideCause::Image { .. }
            | OutsideCause::Configuration { .. }
            | OutsideCause::PodSandbox { .. }
            | OutsideCause::NotStarted { .. }
            | OutsideCause::InitContainer(_)
    )
}

impl DoubtedAssumption {
    /// Whether the evidence is that the cluster's scheduler disagrees with the simulation.
    pub(super) const fn is_disagreement(&self) -> bool {
        matches!(self.evidence, Observation::Rejected(_))
    }

    /// Whether the evidence is that pods may be missing.
    pub(super) const fn is_about_missing_pods(&self) -> bool {
        matches!(self.evidence, Observation::FewNamespaces(_))
    }

    /// Returns a few words for a header.
    pub(super) const fn summary(&self) -> &'static str {
        match self.evidence {
            Observation::Unattempted(_) => "the scheduler may be down",
            Observation::Unreconciled(..) => "the controller manager may be down",
            Observation::ComponentDown(..) => "the control plane is not ready",
            Observation::ConditionalWebhook(_)
            | Observation::UnseenWebhook(_)
            | Observation::UnreachableWebhook(_) => "a webhook may reject pods",
            Observation::FailedCreate(_) => "admission may reject pods",
            Observation::NodeNotReady(_) => "nodes not ready",
            Observation::NeverReady(_) => "pods not ready",
            Observation::DeletedObject { .. } => "a mounted ConfigMap or Secret is gone",
            Observation::Stuck { .. } => "pods are stuck in the cluster",
            Observation::Rejected(_) => "the cluster's scheduler disagrees",
            Observation::DriverUnregistered(_) => "CSI driver not registered",
            Observation::FewNamespaces(_) => "Pods of some namespaces only",
            Observation::OperatorOwnsBudget { .. } => "an operator may lift the budget",
            Observation::Autoscaler(..) => "an autoscaler may add nodes",
        }
    }

    /// Returns the assumption and the evidence in one sentence.
    pub(super) fn message(&self) -> String {
        let evidence = match &self.evidence {
            Observation::Unattempted(pod) => format!("pod {pod} fits and has had no scheduling attempt"),
            Observation::Unreconciled(kind, key, Unprocessed::PodDeletion) => {
                format!("the status of {kind} {key} counts a pod that no longer exists")
            }
            Observation::Unreconciled(kind, key, _) => {
                format!("the status of {kind} {key} is older than its spec")
            }
            Observation::ComponentDown(component, Outage::NotReady) => {
                format!("no {} pod is ready", component.info().name)
            }
            Observation::ComponentDown(component, outage) => {
                format!("{} may be down: {outage}", component.info().name)
            }
            Observation::ConditionalWebhook(name) => {
                format!("the matchConditions of {name} are not evaluated")
            }
            Observation::UnseenWebhook(service) => {
                format!("the input may lack Service {service} or its pods")
            }
            Observation::FailedCreate(source) => format!("{source} has a FailedCreate Event"),
            Observation::UnreachableWebhook(name) => {
                format!("the API server has failed to call webhook {name}")
            }
            Observation::NodeNotReady(node) => format!("node {node} is not ready"),
            Observation::NeverReady(source) => format!("no running pod of {source} is ready"),
            Observation::DeletedObject { pod, kind, name } => {
                format!("a FailedMount Event of the running pod {pod} shows that its {kind} {name} is gone")
            }
            Observation::Stuck { pod, cause } => {
                format!("pod {pod} is stuck: {}", cause.trim_end_matches('.'))
            }
            Observation::Rejected(pod) => format!("the cluster's scheduler rejects pod {pod}, which fits"),
            Observation::FewNamespaces(names) => format!(
                "it has only those of the namespace{} {}",
                if names.len() == 1 { "" } else { "s" },
                listed(names, 3)
            ),
            Observation::DriverUnregistered(driver) => format!("no CSINode lists the driver {driver}"),
            Observation::OperatorOwnsBudget { budget, owner } => {
                format!("{} {} owns PodDisruptionBudget {budget} or its pods", owner.kind, owner.key.name)
            }
            Observation::Autoscaler(pool) => {
                format!("an autoscaler manages the nodes, and {pool} may add one")
            }
        };
        format!("The result assumes that {}, but {evidence}.", self.assumption.clause())
    }

    /// Returns how to find out whether the assumption holds.
    pub(super) const fn remedy(&self) -> &'static str {
        match self.evidence {
            Observation::Unattempted(_) => {
                "Check that the scheduler renews its lease: kubectl get leases -n kube-system -o yaml"
            }
            Observation::Unreconciled(..) => {
                "Check that kube-controller-manager renews its lease: kubectl get leases -n kube-system -o yaml"
            }
            Observation::ConditionalWebhook(_) => {
                "Check whether they exempt these pods: kubectl get mutatingwebhookconfigurations,validatingwebhookconfigurations -o yaml"
            }
            Observation::ComponentDown(..) => {
                "Restore the control plane first. To list its pods: kubectl get pods -n kube-system"
            }
            Observation::FailedCreate(_) | Observation::UnreachableWebhook(_) => {
                "Read the error: kubectl get events -A --field-selector reason=FailedCreate"
            }
            Observation::NodeNotReady(_) => {
                "Restore or delete the node first. To list the nodes: kubectl get nodes"
            }
            Observation::NeverReady(_) => "Check the readiness probes and the logs of these pods first.",
            Observation::DeletedObject { .. } => "Create it again first. No replacement starts without it.",
            Observation::Stuck { .. } => {
                "Resolve that first; the fix command shows the next step for the pod."
            }
            Observation::Rejected(_) => {
                "Create a new dump, and specify the scheduler's configuration with --config."
            }
            Observation::FewNamespaces(_) | Observation::UnseenWebhook(_) => {
                "Create a complete dump with: schedscope dump -o cluster.tar.gz"
            }
            Observation::DriverUnregistered(_) => {
                "Install the driver, or check its node plugin: kubectl get csinodes -o yaml"
            }
            Observation::OperatorOwnsBudget { .. } => {
                "Check in the operator's documentation whether it switches over when a node is cordoned."
            }
            Observation::Autoscaler(..) => {
                "Check that the pool's requirements and limits allow another node for these pods."
            }
        }
    }
}
