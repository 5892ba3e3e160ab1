//! Compares the workloads of an input with its pods and its autoscalers.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use rustc_hash::{FxHashMap, FxHashSet};

use super::item::Autoscaler;
use super::loaded::Loaded;
use crate::inventory::{Coverage, Unprocessed, UnprocessedWorkload, WorkloadWithoutPods};
use crate::objects::ObjectMeta;
use crate::workloads::{ControllerObject, Workload, WorkloadKind, WorkloadStatus};
use crate::{Kind, NamespacedName, Object, Str, Time};

fn workloads(loaded: &Loaded) -> impl Iterator<Item = &Workload> {
    loaded.controller_objects.iter().filter_map(|object| match object {
        ControllerObject::Workload(workload) => Some(&**workload),
        ControllerObject::NodeGroup(_) => None,
    })
}

/// Returns the number of ready pods in a workload's status, unless it is zero.
fn ready_pods(Workload { status, .. }: &Workload) -> Option<usize> {
    let ready = status.ready_replicas.max(status.available_replicas).max(status.number_ready);
    usize::try_from(ready).ok().filter(|ready| *ready > 0)
}

/// Returns the first workload whose status counts ready pods that the input does not have.
///
/// A dump is taken kind by kind, so a namespace whose pods were listed completely is no evidence. Neither is a
/// ReplicaSet without pods whose Deployment is in the input, because it may be at the end of a rollout.
pub(super) fn find_workload_without_pods(loaded: &Loaded) -> Option<WorkloadWithoutPods> {
    let coverage = loaded.inventory.coverage(Kind::Pod.as_str());
    if *coverage == Coverage::Listed || workloads(loaded).all(|workload| ready_pods(workload).is_none()) {
        return None;
    }

    let mut pods: FxHashMap<&str, Vec<&ObjectMeta>> = FxHashMap::default();
    // The owner references spare most workloads the search by selector.
    let mut owners = FxHashSet::default();
    let mut n_owned: FxHashMap<(&str, &str, &str), usize> = FxHashMap::default();
    for pod in loaded.objects.iter().filter(|object| object.kind() == Kind::Pod).map(Object::metadata) {
        pods.entry(&pod.namespace).or_default().push(pod);
        if let Some(owner) = pod.controller() {
            owners.insert((&*pod.namespace, owner.name.as_str()));
            *n_owned.entry((&*pod.namespace, owner.kind.as_str(), owner.name.as_str())).or_default() += 1;
            if owner.kind == "ReplicaSet"
                && let Some((deployment, _hash)) = owner.name.rsplit_once('-')
            {
                owners.insert((&*pod.namespace, deployment));
            }
        }
    }

    let known: FxHashSet<(&str, &str)> =
        workloads(loaded).map(|it| (&*it.metadata.namespace, &*it.metadata.name)).collect();
    workloads(loaded).find_map(|workload| {
        let metadata = &workload.metadata;
        let namespace = &*metadata.namespace;
        let ready = ready_pods(workload)?;
        if matches!(coverage, Coverage::Namespaces(listed) if listed.contains(namespace)) {
            return None;
        }

        let lacking = |found: usize| WorkloadWithoutPods {
            kind: workload.kind_name().into(),
            key: workload.key(),
            ready,
            found,
        };

        // The status of a custom resource follows no common rule.
        if workload.custom.is_none()
            && let Some(&found) = n_owned.get(&(namespace, workload.kind_name(), &*metadata.name))
        {
            return (found < ready).then(|| lacking(found));
        }

        if owners.contains(&(namespace, &*metadata.name))
            || metadata.controller().is_some_and(|owner| known.contains(&(namespace, owner.name.as_str())))
        {
            return None;
        }

        let selector = workload.selector();
        let has_pods = pods.get(namespace).into_iter().flatten().any(|pod| selector.matches(&pod.labels));
        (!has_pods).then(|| lacking(0))
    })
}

/// Returns the workloads whose current generation their controller has not processed, by kind and key.
pub(super) fn find_unprocessed_workloads(
    loaded: &Loaded,
) -> BTreeMap<(Str, NamespacedName), UnprocessedWorkload> {
    let mut pods: FxHashMap<&str, Vec<&ObjectMeta>> = FxHashMap::default();
    let mut n_owned: FxHashMap<(&str, &str, &str), i32> = FxHashMap::default();
    let mut last_created: Option<Time> = None;
    for pod in loaded.objects.iter().filter(|object| object.kind() == Kind::Pod).map(Object::metadata) {
        pods.entry(&*pod.namespace).or_default().push(pod);
        if let Some(owner) = pod.controller().filter(|owner| owner.kind != "Node") {
            *n_owned.entry((&*pod.namespace, owner.kind.as_str(), owner.name.as_str())).or_default() += 1;
            last_created = last_created.max(pod.creation_timestamp);
        }
    }

    let by_label = LazyCell::new(|| by_label(pods.values().flatten().copied()));

    // A status may have been removed from the input, so its absence counts only if the pods are absent too.
    let lacks_all_pods = |workload: &Workload| {
        if workload.kind() == WorkloadKind::CronJob || workload.replicas() == Some(0) {
            return false;
        }

        let (namespace, selector) = (&*workload.metadata.namespace, workload.selector());
        let has_match = |pods: Option<&Vec<&ObjectMeta>>| {
            pods.into_iter().flatten().any(|it| selector.matches(&it.labels))
        };
        match selector.required_label() {
            Some((key, values)) => !values.iter().any(|it| has_match(by_label.get(&(namespace, key, &**it)))),
            None => !has_match(pods.get(namespace)),
        }
    };
    let counts_deleted_pod = |workload: &Workload| {
        let ObjectMeta { namespace, name, .. } = &workload.metadata;
        let n_pods = n_owned.get(&(&**namespace, workload.kind_name(), &**name)).copied().unwrap_or(0);
        matches!(workload.kind(), WorkloadKind::ReplicaSet | WorkloadKind::StatefulSet)
            && loaded.inventory.coverage(Kind::Pod.as_str()).is_complete_in(namespace)
            && loaded.inventory.skipped_objects.is_empty()
            && n_pods < workload.status.ready_replicas.min(workload.replicas().unwrap_or(0))
    };

    // The status of a custom resource follows no common rule.
    let tracked =
        workloads(loaded).filter(|it| it.custom.is_none() && it.metadata.deletion_timestamp.is_none());
    let found = tracked.filter_map(|workload| {
        let Workload { metadata, status, .. } = workload;
        let last_sign = metadata.creation_timestamp.max(last_created);
        let (change, silent_since) = if *status == WorkloadStatus::default() {
            let created = metadata.creation_timestamp?;
            if !lacks_all_pods(workload) {
                return None;
            }
            (Unprocessed::Creation, created)
        } else if (1..metadata.generation).contains(&status.observed_generation) {
            (Unprocessed::Update, last_sign?)
        } else if counts_deleted_pod(workload) {
            (Unprocessed::PodDeletion, last_sign?)
        } else {
            return None;
        };

        let id = (Str::from(workload.kind_name()), workload.key());
        Some((id, UnprocessedWorkload { change, silent_since }))
    });
    found.collect()
}

/// Groups objects by their namespace and by the key and the value of each label.
fn by_label<'a>(
    objects: impl Iterator<Item = &'a ObjectMeta>,
) -> FxHashMap<(&'a str, &'a str, &'a str), Vec<&'a ObjectMeta>> {
    let mut groups: FxHashMap<_, Vec<_>> = FxHashMap::default();
    for object in objects {
        for (key, value) in object.labels.iter() {
            groups.entry((&*object.namespace, &**key, &**value)).or_default().push(object);
        }
    }
    groups
}

/// Returns the ReplicaSets and StatefulSets whose pods differ from their workload in number or revision, by kind and key.
pub(super) fn find_changing_controllers(loaded: &Loaded) -> BTreeSet<(Str, NamespacedName)> {
    let mut by_workload: FxHashMap<_, Vec<_>> = FxHashMap::default();
    for pod in loaded.objects.iter().filter(|object| object.kind() == Kind::Pod).map(Object::metadata) {
        if pod.deletion_timestamp.is_some() {
            continue;
        }
        let Some(owner) = pod.controller() else { continue };
        let (kind, name) = match (owner.kind.as_str(), owner.name.rsplit_once('-')) {
            ("ReplicaSet", Some((deployment, _))) => ("Deployment", deployment),
            ("StatefulSet", _) => ("StatefulSet", owner.name.as_str()),
            _ => continue,
        };
        by_workload.entry((kind, &*pod.namespace, name)).or_default().push((pod, owner));
    }

    let mut changing = BTreeSet::new();
    for workload in workloads(loaded) {
        let ObjectMeta { namespace, name, .. } = &workload.metadata;
        let Some(pods) = by_workload.get(&(workload.kind_name(), &**namespace, &**name)) else { continue };
        let owners: BTreeSet<_> =
            pods.iter().map(|(_, owner)| (owner.kind.as_str(), owner.name.as_str())).collect();

        let wanted = workload.status.update_revision.as_str();
        let mut revisions = pods.iter().filter_map(|(pod, _)| pod.labels.get("controller-revision-hash"));
        let is_outdated = !wanted.is_empty() && revisions.any(|revision| **revision != *wanted);
        if is_outdated || owners.len() > 1 || workload.replicas() != i32::try_from(pods.len()).ok() {
            changing.extend(
                owners.into_iter().map(|(kind, name)| (kind.into(), NamespacedName::new(&**namespace, name))),
            );
        }
    }
    changing
}

/// Returns whether an autoscaler would scale up a handwritten workload at once.
pub(super) fn scales_up(autoscaler: &Autoscaler, loaded: &Loaded) -> bool {
    workloads(loaded).any(|workload| {
        workload.kind_name() == autoscaler.target_kind
            && workload.key() == autoscaler.target
            && workload.is_handwritten()
            && workload
                .replicas()
                .is_some_and(|replicas| (1..autoscaler.limits.min_replicas).contains(&replicas))
    })
}
