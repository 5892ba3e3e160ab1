//! Loads the workloads of the input as data, and changes none of its objects.
//!
//! Missing owners are [inferred](super::inference). Each workload takes its current revision from its ReplicaSets
//! or pods, because the sandbox's template hashes differ from a cluster's.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::workloads::{PodTemplate, Workload, WorkloadKind, WorkloadSpec};
use schedscope_api::{NamespacedName, ObjectStore, Str, Uid, is_generated_uid};

use super::injected::{Injected, not_in, shows_extended_resource_toleration};
use super::ownership::{ROLLOUT_HASH, TEMPLATE_HASH, WorkloadKey, controller_key, controller_uid};
use super::store::{Managed, WorkloadOrigin};
use super::{deployments, inference, operations, templates};
use crate::controllers::context::ControllerContext;
use crate::controllers::manager::pods::is_active;

/// The workloads that are being loaded.
type Loading = BTreeMap<WorkloadKey, (Box<Workload>, WorkloadOrigin)>;

/// Stores `workloads` and the missing owners of the cluster's pods. Returns the handwritten workloads that have
/// no pods yet.
///
/// If the input `is_snapshot`, the missing owners exist in its cluster, so the scheduler also receives them.
pub(crate) fn load(
    cx: &mut ControllerContext<'_>,
    workloads: impl IntoIterator<Item = Box<Workload>>,
    is_snapshot: bool,
) -> Vec<WorkloadKey> {
    let objects = cx.api.objects();
    let mut pods: BTreeMap<WorkloadKey, Vec<Arc<Pod>>> = BTreeMap::new();
    let in_order: Vec<&Arc<Pod>> = objects.pods.values().collect();
    for siblings in in_order.chunk_by(|a, b| have_same_owners(a, b)) {
        cx.workloads.index_siblings(siblings);
        if let Some(key) = siblings.first().and_then(|pod| controller_key(&pod.metadata)) {
            pods.entry(key).or_default().extend(siblings.iter().copied().cloned());
        }
    }

    let mut all = Loading::new();
    for mut workload in workloads {
        templates::default_template(workload.template_mut());
        let origin =
            if workload.is_handwritten() { WorkloadOrigin::Manifest } else { WorkloadOrigin::Cluster };
        all.insert((workload.kind(), workload.key()), (workload, origin));
    }
    for (key, pods) in &pods {
        if !all.contains_key(key)
            && let Some(workload) = inference::from_pods(objects, key, pods)
        {
            all.insert(key.clone(), (Box::new(workload), WorkloadOrigin::Inferred));
        }
    }

    let inferred_parents = infer_deployments(objects, &mut all, &pods);
    assign_uids(cx, &mut all, &pods);
    for (set, parent) in inferred_parents {
        let owner = all.get(&parent).map(|(parent, _)| templates::owner_reference(parent));
        all.entry(set).and_modify(|(set, _)| set.metadata.owner_references.extend(owner));
    }

    let keys: Vec<WorkloadKey> = all.keys().cloned().collect();
    for (workload, origin) in all.into_values() {
        let revision = (workload.kind() == WorkloadKind::ReplicaSet)
            .then(|| template_hash(&workload).unwrap_or(&workload.metadata.name).clone());
        operations::store(cx, *workload, revision, origin);
    }

    keys.iter().for_each(|key| adopt(cx, key, is_snapshot));
    keys.into_iter().filter(|key| cx.workloads.get(key).is_some_and(|it| is_new(cx, it))).collect()
}

/// Gives its recorded scale to each inferred StatefulSet that a sandbox was scaling when it was recorded. Returns
/// those StatefulSets, whose controllers have to continue.
///
/// A set whose pods are all from a cluster stays as it is, as it does in a dump.
pub(crate) fn restore_scales(cx: &mut ControllerContext<'_>) -> Vec<WorkloadKey> {
    let unreached_scale = |managed: &Arc<Managed>| {
        let recorded = cx.api.objects().stateful_sets.get(&managed.workload.key())?.spec.replicas?;
        let is_unreached = managed.kind() == WorkloadKind::StatefulSet
            && managed.origin == WorkloadOrigin::Inferred
            && managed.replicas() != recorded
            && cx.workloads.pods_of(cx.api, managed.uid()).iter().any(|pod| is_generated_uid(pod.uid()));
        is_unreached.then(|| (managed.key(), recorded))
    };
    let scales: Vec<_> = cx.workloads.iter().filter_map(unreached_scale).collect();

    for (key, recorded) in &scales {
        cx.workloads.edit(key, |managed| {
            if let WorkloadSpec::StatefulSet(spec) = &mut Arc::make_mut(&mut managed.workload).spec {
                spec.replicas = Some(*recorded);
            }
        });
    }
    scales.into_iter().map(|(key, _)| key).collect()
}

/// Whether two pods have the same owners. Such pods have similar names, so they are mostly adjacent in the store.
fn have_same_owners(a: &Pod, b: &Pod) -> bool {
    a.metadata.owner_references == b.metadata.owner_references && a.metadata.namespace == b.metadata.namespace
}

/// Returns the hash that distinguishes a ReplicaSet from the others of its owner.
fn template_hash(set: &Workload) -> Option<&Str> {
    let labels = &set.template().metadata.labels;
    labels.get(TEMPLATE_HASH).or_else(|| labels.get(ROLLOUT_HASH))
}

/// Adds the missing Deployments of ReplicaSets. Returns the owner of each inferred ReplicaSet that has one.
fn infer_deployments(
    objects: &ObjectStore,
    all: &mut Loading,
    pods: &BTreeMap<WorkloadKey, Vec<Arc<Pod>>>,
) -> Vec<(WorkloadKey, WorkloadKey)> {
    let mut inferred_parents = Vec::new();
    let mut missing: BTreeMap<NamespacedName, Vec<&Workload>> = BTreeMap::new();
    for (key, (set, origin)) in all.iter().filter(|((kind, _), _)| *kind == WorkloadKind::ReplicaSet) {
        let parent = if *origin == WorkloadOrigin::Inferred {
            // A ReplicaSet without a template, as in a recording, still names its owner.
            let projection = objects.replica_sets.get(&key.1);
            let parent =
                projection.and_then(|it| controller_key(&it.metadata)).or_else(|| owner_by_name(set));
            if let Some(parent) = &parent {
                inferred_parents.push((key.clone(), parent.clone()));
            }
            parent
        } else {
            controller_key(&set.metadata)
        };
        if let Some(parent) = parent.filter(|it| it.0 == WorkloadKind::Deployment && !all.contains_key(it)) {
            missing.entry(parent.1).or_default().push(set);
        }
    }

    let is_waiting = |set: &Workload| {
        pods.get(&(set.kind(), set.key())).into_iter().flatten().any(|pod| !pod.is_assigned())
    };
    let inferred =
        missing.iter().filter_map(|(key, sets)| inference::from_replica_sets(key, sets, is_waiting));
    for deployment in inferred.collect::<Vec<_>>() {
        all.insert(
            (WorkloadKind::Deployment, deployment.key()),
            (Box::new(deployment), WorkloadOrigin::Inferred),
        );
    }

    inferred_parents
}

/// Returns the owner of a ReplicaSet that is named `OWNER-HASH`.
fn owner_by_name(set: &Workload) -> Option<WorkloadKey> {
    let hash = template_hash(set)?;
    let name = set.metadata.name.strip_suffix(&**hash)?.strip_suffix('-')?;
    let is_deployment = set.template().metadata.labels.contains_key(TEMPLATE_HASH);
    let kind = if is_deployment { WorkloadKind::Deployment } else { WorkloadKind::Custom };
    Some((kind, NamespacedName::new(set.metadata.namespace.clone(), name)))
}

/// Gives each workload a UID by which its dependents refer to it, even if the input omits or confuses UIDs.
fn assign_uids(cx: &ControllerContext<'_>, all: &mut Loading, pods: &BTreeMap<WorkloadKey, Vec<Arc<Pod>>>) {
    let mut referenced: BTreeMap<WorkloadKey, Vec<Uid>> = BTreeMap::new();
    let siblings = pods.values().flat_map(|pods| pods.chunk_by(|a, b| have_same_owners(a, b)));
    let pods = siblings.filter_map(<[_]>::first).map(|pod| &pod.metadata);
    for metadata in pods.chain(all.values().map(|(workload, _)| &workload.metadata)) {
        let Some((key, uid)) = controller_key(metadata).zip(controller_uid(metadata)) else { continue };
        let uids = referenced.entry(key).or_default();
        if uids.last().is_none_or(|last| **last != *uid) {
            uids.push(Uid::from(&*uid));
        }
    }

    for (key, (workload, _)) in all {
        let uids = referenced.remove(key).unwrap_or_default();
        let own = Some(workload.metadata.uid.clone()).filter(|uid| !uid.is_empty());
        let own = own.filter(|uid| uids.is_empty() || uids.contains(uid));
        workload.metadata.uid =
            own.or_else(|| uids.first().cloned()).unwrap_or_else(|| cx.workloads.next_uid(key));
    }
}

/// Derives the state of a workload's controller from its dependents.
fn adopt(cx: &mut ControllerContext<'_>, key: &WorkloadKey, is_snapshot: bool) {
    operations::adopt_revision(cx, key);
    let Some(mut managed) = cx.workloads.get(key).map(|it| Managed::clone(it)) else { return };

    if managed.has_replica_sets() {
        let sets = cx.workloads.owned_by(WorkloadKind::ReplicaSet, &managed);
        let is_waiting =
            |set: &Managed| cx.workloads.pods_of(cx.api, set.uid()).iter().any(|pod| !pod.is_assigned());
        if let Some(current) = sets.iter().max_by_key(|set| (rank(&managed, set), is_waiting(set))) {
            managed.revision = current.revision.clone();
            // A canary may be paused on purpose, and the real strategy of an inferred Deployment is unknown.
            managed.is_held =
                managed.kind() == WorkloadKind::Custom || managed.origin == WorkloadOrigin::Inferred;
        }
    }

    if managed.origin == WorkloadOrigin::Inferred {
        if matches!(key.0, WorkloadKind::StatefulSet | WorkloadKind::DaemonSet) {
            managed.is_held = true;
        }
        if key.0 == WorkloadKind::DaemonSet {
            let pods = cx.workloads.pods_of(cx.api, managed.uid());
            managed.observed_nodes =
                Some(Arc::new(inference::observed_nodes(cx.api.objects(), &managed, &pods)));
        }
        if is_snapshot {
            operations::create_projection(cx, &managed);
        }
    }

    // The status of a Job in a cluster already counts such pods as failed.
    if managed.origin == WorkloadOrigin::Cluster
        && matches!(&managed.workload.spec, WorkloadSpec::Job(spec) if !spec.waits_for_termination())
    {
        let terminating =
            cx.workloads.pods_of(cx.api, managed.uid()).into_iter().filter(|pod| pod.is_terminating());
        managed.job.counted.extend(terminating.map(|pod| pod.uid().clone()));
    }

    managed.injected = find_injected(cx, &managed);
    cx.workloads.edit(key, |stored| *stored = managed);
}

/// Returns what was injected into the pods of a workload, or else into those of an earlier revision.
fn find_injected(cx: &mut ControllerContext<'_>, managed: &Managed) -> Option<Arc<Injected>> {
    if !managed.has_replica_sets() && managed.kind() != WorkloadKind::CronJob {
        let own = compare_with_pod(cx, managed, managed);
        return own.or_else(|| cx.workloads.parent(managed)?.injected.clone());
    }

    let mut children = cx.workloads.children(managed);
    children.sort_by_key(|child| (child.revision == managed.revision, child.created()));
    // The template of an inferred ReplicaSet is that of a pod, so it has what was injected.
    children.iter().rev().find_map(|child| {
        compare_with_pod(cx, child, if child.origin == WorkloadOrigin::Inferred { managed } else { child })
    })
}

/// Compares the newest pod of `controller` with the template of `definition`, and records what that shows of admission.
fn compare_with_pod(
    cx: &mut ControllerContext<'_>,
    controller: &Managed,
    definition: &Managed,
) -> Option<Arc<Injected>> {
    let pods = cx.workloads.pods_of(cx.api, controller.uid());
    let pod = pods.iter().max_by_key(|pod| (controller.is_updated(pod), pod.metadata.creation_timestamp))?;
    let template = &definition.workload.template().spec;

    // If the pod lacks a container of the template, the two are not comparable.
    if not_in(&template.containers, &pod.spec.containers).next().is_some() {
        return None;
    }

    let has_fixed_template = matches!(controller.kind(), WorkloadKind::ReplicaSet | WorkloadKind::Job);
    let is_from_template = definition.origin == WorkloadOrigin::Cluster
        && controller.revision == definition.revision
        && (has_fixed_template || definition.is_updated(pod));
    if !is_from_template {
        return Some(Arc::new(Injected::containers(template, &pod.spec)));
    }

    if shows_extended_resource_toleration(template, &pod.spec) {
        cx.api.tolerate_extended_resources();
    }
    let mut injected = Injected::between(template, pod, cx.api.objects());
    if cx.api.may_inject_into(pod) {
        let declared = &definition.workload.template().metadata.labels;
        injected.add_labels(inference::shared_labels(pod, &pods), declared);
    }

    // Injectors skip the pods in the host's network.
    if controller.kind() != WorkloadKind::DaemonSet && !template.host_network {
        cx.workloads.neighbors.observe(&pod.metadata.namespace, &injected);
    }
    Some(Arc::new(injected))
}

/// Ranks the evidence that a ReplicaSet has the current template of its owner.
fn rank(owner: &Managed, set: &Managed) -> impl Ord + use<> {
    let wanted = owner.workload.template();
    let found = set.workload.template();
    let revision = |it: &Managed| it.workload.metadata.annotations.get(deployments::REVISION).cloned();
    let has_images = |template: &PodTemplate| {
        let containers = &template.spec.containers;
        wanted.spec.containers.iter().all(|wanted| containers.iter().any(|it| it.image == wanted.image))
    };
    (
        revision(owner).is_some() && revision(owner) == revision(set),
        set.replicas() > 0,
        wanted.spec == found.spec,
        has_images(found),
        deployments::revision_of(set),
        set.created(),
    )
}

/// Whether a workload is handwritten, and the input has nothing that its controller would have created or adopted.
fn is_new(cx: &ControllerContext<'_>, managed: &Managed) -> bool {
    let workload = &managed.workload;
    let adopts_pods = !matches!(workload.spec, WorkloadSpec::Deployment(_));
    let selected = || cx.api.objects().pods.matching(&workload.metadata.namespace, &workload.selector());
    let is_orphan = |pod: &Arc<Pod>| pod.metadata.controller().is_none() && is_active(pod);

    managed.origin == WorkloadOrigin::Manifest
        && cx.workloads.pods_of(cx.api, managed.uid()).is_empty()
        && cx.workloads.children(managed).is_empty()
        && !(adopts_pods && selected().into_iter().any(is_orphan))
}
