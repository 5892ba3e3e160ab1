//! Reconstructs built-in workloads that are missing from the input.
//!
//! The template is that of the newest pod, the selector is made of the labels that all pods share, and the scale
//! is the number of pods. Everything else has its default, so that reconciling the result changes nothing.

use std::collections::BTreeSet;
use std::sync::Arc;

use schedscope_api::objects::{LabelSelector, Labels, ObjectMeta, PersistentVolumeClaim, Pod};
use schedscope_api::workloads::{
    CustomType, DaemonSetSpec, DeploymentSpec, JobSpec, Ordinals, PodTemplate, ReplicaSetSpec,
    StatefulSetSpec, Workload, WorkloadKind, WorkloadSpec,
};
use schedscope_api::{NamespacedName, ObjectStore, Str};

use super::daemon_sets::Eligibility;
use super::job_state::INDEX;
use super::ownership::{REVISION_HASH, TEMPLATE_GENERATION, TEMPLATE_HASH, WorkloadKey};
use super::store::{Managed, ObservedNodes};
use super::{daemon_nodes, ownership};
use crate::controllers::manager::pods::is_active;
use crate::controllers::pod_replacement::{own_claims, unbound_copy};

/// Labels that a controller sets on each pod, and that are not in its template.
const CONTROLLER_LABELS: [&str; 5] = [
    REVISION_HASH,
    TEMPLATE_GENERATION,
    INDEX,
    "statefulset.kubernetes.io/pod-name",
    "apps.kubernetes.io/pod-index",
];

/// Annotation of a ReplicaSet with the scale of its Deployment.
const DESIRED_REPLICAS: &str = "deployment.kubernetes.io/desired-replicas";

/// Returns the controller of `pods`, without a UID, or `None` if its kind does not manage pods in a known way.
pub(super) fn from_pods(
    objects: &ObjectStore,
    (kind, key): &WorkloadKey,
    pods: &[Arc<Pod>],
) -> Option<Workload> {
    let newest = pods
        .iter()
        .max_by_key(|pod| (is_active(pod), pod.metadata.creation_timestamp, !pod.is_assigned()))?;
    let owner = newest.metadata.controller()?;

    let mut template = template_of(newest, pods);
    let labels = template.metadata.labels.clone();
    let selector = Some(LabelSelector { match_labels: labels.clone(), ..LabelSelector::default() });
    let replicas = i32::try_from(pods.iter().filter(|pod| is_active(pod)).count()).ok();
    let is_replication_controller = owner.kind == "ReplicationController";

    let spec = match kind {
        WorkloadKind::Custom if !is_replication_controller => return None,
        WorkloadKind::Deployment | WorkloadKind::CronJob => return None,
        WorkloadKind::ReplicaSet | WorkloadKind::Custom => {
            let spec = ReplicaSetSpec { replicas, selector, template, min_ready_seconds: 0 };
            WorkloadSpec::ReplicaSet(Box::new(spec))
        }
        WorkloadKind::Job => {
            WorkloadSpec::Job(Box::new(JobSpec { parallelism: replicas, template, ..JobSpec::default() }))
        }
        WorkloadKind::DaemonSet => {
            // The controller has replaced the required node affinity with the name of the pod's node.
            if let Some(affinity) = template.spec.affinity.as_mut().and_then(|it| it.node_affinity.as_mut()) {
                affinity.required = None;
            }
            let spec = DaemonSetSpec { selector, template, ..DaemonSetSpec::default() };
            WorkloadSpec::DaemonSet(Box::new(spec))
        }
        WorkloadKind::StatefulSet => {
            let volume_claim_templates = claim_templates(objects, newest);
            let spec = StatefulSetSpec { selector, template, volume_claim_templates, ..ordinals(key, pods)? };
            WorkloadSpec::StatefulSet(Box::new(spec))
        }
    };

    let creation_timestamp = pods.iter().filter_map(|pod| pod.metadata.creation_timestamp).min();
    let custom = is_replication_controller
        .then(|| CustomType { api_version: "v1".to_owned(), kind: owner.kind.clone() });
    Some(Workload {
        custom,
        ..Workload::new(ObjectMeta { labels, creation_timestamp, ..metadata(key) }, spec)
    })
}

fn metadata(key: &NamespacedName) -> ObjectMeta {
    ObjectMeta { name: key.name.clone(), namespace: key.namespace.clone(), ..ObjectMeta::default() }
}

fn template_of(pod: &Pod, siblings: &[Arc<Pod>]) -> PodTemplate {
    let labels = shared_labels(pod, siblings);
    let mut annotations = pod.metadata.annotations.clone();
    annotations.remove(INDEX);
    let mut spec = pod.spec.clone();
    spec.node_name = Str::from("");
    PodTemplate { metadata: ObjectMeta { labels, annotations, ..ObjectMeta::default() }, spec }
}

/// Returns the labels that a pod has in common with all of its siblings, apart from those that their controller sets.
pub(super) fn shared_labels(pod: &Pod, siblings: &[Arc<Pod>]) -> Labels {
    let is_shared = |(name, value): &(&Str, &Str)| {
        !CONTROLLER_LABELS.contains(&&***name)
            && siblings.iter().all(|other| other.metadata.labels.get(*name) == Some(*value))
    };
    let labels = pod.metadata.labels.iter().filter(is_shared);
    labels.map(|(name, value)| (name.clone(), value.clone())).collect()
}

/// Returns the fields of a StatefulSet that follow from the names and states of its pods.
fn ordinals(key: &NamespacedName, pods: &[Arc<Pod>]) -> Option<StatefulSetSpec> {
    let ordinal = |pod: &Arc<Pod>| ownership::ordinal(&key.name, &pod.metadata.name).filter(|n| *n >= 0);
    let start = pods.iter().filter_map(ordinal).min()?;
    let last = pods.iter().filter_map(ordinal).max()?;
    // `OrderedReady` creates no pod while an earlier one is pending.
    let is_parallel = pods.iter().any(|pod| !pod.is_assigned() && ordinal(pod) != Some(last));
    Some(StatefulSetSpec {
        replicas: Some((last - start).checked_add(1)?),
        ordinals: Ordinals { start },
        pod_management_policy: if is_parallel { "Parallel" } else { "" }.to_owned(),
        ..StatefulSetSpec::default()
    })
}

fn claim_templates(objects: &ObjectStore, pod: &Pod) -> Vec<PersistentVolumeClaim> {
    let template = |(volume, claim): (Str, NamespacedName)| {
        let claim = objects.persistent_volume_claims.get(&claim).cloned().unwrap_or_default();
        unbound_copy(&claim, volume)
    };
    own_claims(pod).map(template).collect()
}

/// Returns the Deployment of `sets`, without a UID. Of two ReplicaSets of the same age, the one that `is_waiting`
/// for a pod to be scheduled counts as newer.
pub(super) fn from_replica_sets(
    key: &NamespacedName,
    sets: &[&Workload],
    is_waiting: impl Fn(&Workload) -> bool,
) -> Option<Workload> {
    let size = |set: &&Workload| set.replicas().unwrap_or(0);
    let newest =
        sets.iter().max_by_key(|set| (size(set) > 0, set.metadata.creation_timestamp, is_waiting(set)))?;

    let mut template = newest.template().clone();
    template.metadata.labels.remove(TEMPLATE_HASH);
    let mut selector = newest.label_selector().cloned().unwrap_or_default();
    selector.match_labels.remove(TEMPLATE_HASH);

    // During a rollout, the ReplicaSets have up to 25% more pods than the Deployment's scale, rounded up.
    let total: i64 = sets.iter().map(|set| i64::from(size(set))).sum();
    let without_surge = i32::try_from((total - 1) * 4 / 5 + 1).unwrap_or(i32::MAX);
    let estimate = if total == 0 { 0 } else { without_surge.max(sets.iter().map(size).max()?) };
    let recorded = newest.metadata.annotations.get(DESIRED_REPLICAS).and_then(|text| text.parse().ok());
    let replicas = Some(recorded.filter(|replicas: &i32| *replicas >= 0).unwrap_or(estimate));

    let spec = DeploymentSpec { replicas, selector: Some(selector), template, ..DeploymentSpec::default() };
    let template_digest = newest.template_digest;
    Some(Workload {
        template_digest,
        ..Workload::new(metadata(key), WorkloadSpec::Deployment(Box::new(spec)))
    })
}

/// Records which nodes have a pod of an inferred DaemonSet, and which have none although its tolerations and node
/// selector allow one. The latter indicate a node affinity that the pods do not show.
pub(super) fn observed_nodes(objects: &ObjectStore, managed: &Managed, pods: &[Arc<Pod>]) -> ObservedNodes {
    let covered: BTreeSet<Str> = pods.iter().filter_map(|pod| daemon_nodes::target(pod)).collect();
    let eligibility = Eligibility::new(managed);
    let skipped =
        objects.nodes.values().filter(|node| !covered.contains(node.name()) && eligibility.should_run(node));
    ObservedNodes { skipped: skipped.map(|node| ObservedNodes::labels(node)).collect(), covered }
}
