//! The simulated Deployment controller: one ReplicaSet per pod template, rollouts and scaling.
//!
//! The behavior is described in the Deployment documentation on kubernetes.io. Restoring an earlier template is a
//! rollback, as in a real cluster.

use std::cmp::Reverse;
use std::sync::Arc;

use schedscope_api::Str;
use schedscope_api::objects::{IntOrString, ObjectMeta};
use schedscope_api::workloads::{DeploymentSpec, ReplicaSetSpec, Workload, WorkloadKind, WorkloadSpec};

use super::availability::count_too_recent;
use super::operations::{add_owned, log_event, remove, update};
use super::ownership::TEMPLATE_HASH;
use super::progress_clock::{PodCounts, ProgressClock};
use super::store::{Managed, WorkloadStore};
use crate::controllers::context::{ControllerContext, Item};
use crate::controllers::event_log::EventMessage;
use crate::store::SandboxApi;

/// Annotation with the rollout revision, on a Deployment and its ReplicaSets.
pub(crate) const REVISION: &str = "deployment.kubernetes.io/revision";
const HISTORY_LIMIT: i32 = 10;

/// `maxSurge` and `maxUnavailable` as numbers of pods.
struct RolloutLimits {
    surge: i32,
    unavailable: i32,
}

fn rollout_limits(spec: &DeploymentSpec) -> RolloutLimits {
    let replicas = spec.replicas.unwrap_or(1);
    let quarter = IntOrString::String("25%".to_owned());
    let rolling = &spec.strategy.rolling_update;
    let surge = rolling.max_surge.as_ref().unwrap_or(&quarter).scaled(replicas, true).unwrap_or(0);
    // Keeps `replicas + surge` within `i32`; the object limit bounds `replicas`.
    let surge = surge.clamp(0, i32::MAX / 2);
    let unavailable = rolling.max_unavailable.as_ref().unwrap_or(&quarter);
    let unavailable = unavailable.scaled(replicas, false).unwrap_or(0).clamp(0, replicas);
    // With both limits at 0, the rollout could not start.
    let unavailable = if surge == 0 && unavailable == 0 { 1 } else { unavailable };
    RolloutLimits { surge, unavailable }
}

pub(super) fn revision_of(set: &Managed) -> i64 {
    let text = set.workload.metadata.annotations.get(REVISION);
    text.and_then(|text| text.parse().ok()).unwrap_or(0)
}

/// The ReplicaSets of a Deployment.
struct ReplicaSets {
    new: Option<Arc<Managed>>,
    /// Ordered oldest first.
    old: Vec<Arc<Managed>>,
}

impl ReplicaSets {
    fn from_store(store: &WorkloadStore, managed: &Managed) -> Self {
        let mut sets = store.owned_by(WorkloadKind::ReplicaSet, managed);
        sets.sort_by_key(|set| (set.created(), set.workload.metadata.name.clone()));
        let at = sets.iter().position(|set| set.revision == managed.revision);
        let new = at.map(|at| sets.remove(at));
        Self { new, old: sets }
    }

    fn all(&self) -> impl Iterator<Item = &Arc<Managed>> {
        self.old.iter().chain(&self.new)
    }
}

fn total(sets: &[Arc<Managed>]) -> i32 {
    sets.iter().map(|set| set.replicas()).sum()
}

/// Counts the available pods of a ReplicaSet, and schedules a sync for when the next one becomes available.
fn available(cx: &mut ControllerContext<'_>, managed: &Managed, set: &Managed) -> i32 {
    let counts = cx.workloads.count_replicas(cx.api, set.uid());
    let count = counts.ready - count_too_recent(cx, managed, &counts.ready_times);
    i32::try_from(count).unwrap_or(i32::MAX)
}

/// Scales a ReplicaSet and returns whether its size changed.
fn scale(cx: &mut ControllerContext<'_>, managed: &Managed, set: &Managed, to: i32) -> bool {
    let key = set.key();
    let desired = managed.replicas();
    let from = set.replicas();
    cx.workloads.edit(&key, |set| set.desired = Some(desired));
    if from == to {
        return false;
    }

    let mut workload = Workload::clone(&set.workload);
    if let WorkloadSpec::ReplicaSet(spec) = &mut workload.spec {
        spec.replicas = Some(to);
    }
    update(cx, &key, workload);

    let direction = if to > from { "up" } else { "down" };
    let note = format!("scaled {direction} replica set {} from {from} to {to}", set.workload.metadata.name);
    log_event(cx, managed, EventMessage::progress("ScalingReplicaSet", note));
    true
}

pub(super) fn sync(cx: &mut ControllerContext<'_>, managed: &Managed, spec: &DeploymentSpec) {
    if managed.is_held {
        return;
    }

    let sets = ReplicaSets::from_store(cx.workloads, managed);
    record_progress(cx, managed, &sets);

    let is_scaled = sets
        .all()
        .any(|set| set.replicas() > 0 && set.desired.is_some_and(|desired| desired != managed.replicas()));
    if spec.paused || is_scaled {
        return resize(cx, managed, spec, &sets);
    }

    if spec.strategy.is_recreate() {
        recreate(cx, managed, spec, &sets);
    } else {
        rolling_update(cx, managed, spec, &sets);
    }
    clean_up(cx, managed, spec);
}

fn record_progress(cx: &mut ControllerContext<'_>, managed: &Managed, sets: &ReplicaSets) {
    let mut counts = PodCounts::default();
    for set in sets.all() {
        counts.available += usize::try_from(available(cx, managed, set)).unwrap_or(0);
        let n_active = cx.workloads.count_replicas(cx.api, set.uid()).active;
        if set.revision == managed.revision {
            counts.updated += n_active;
        } else {
            counts.old += n_active;
        }
    }

    let replicas = usize::try_from(managed.replicas()).unwrap_or(0);
    let now = cx.now;
    cx.workloads.edit(&managed.key(), |managed| {
        if sets.all().next().is_none() {
            managed.progress = ProgressClock::started(now);
        }
        managed.progress.observe(counts, replicas, now);
    });
}

/// Returns the ReplicaSet of the current template, creating it if necessary.
fn new_set(
    cx: &mut ControllerContext<'_>,
    managed: &Managed,
    spec: &DeploymentSpec,
    sets: &ReplicaSets,
) -> Option<Arc<Managed>> {
    let latest = sets.old.iter().map(|set| revision_of(set)).max().unwrap_or(0);
    let hash = managed.revision.clone();

    if let Some(new) = &sets.new {
        let is_current = revision_of(new) > latest || (latest == 0 && revision_of(new) == 0);
        if !is_current {
            // This is a rollback to an earlier template.
            let key = new.key();
            let mut workload = Workload::clone(&new.workload);
            set_revision(&mut workload.metadata, latest + 1);
            update(cx, &key, workload);
            record_revision(cx, managed, latest + 1);
            return cx.workloads.get(&key).cloned();
        }
        return Some(Arc::clone(new));
    }

    let name = Str::from(format!("{}-{hash}", managed.workload.metadata.name));
    let replicas = if spec.strategy.is_recreate() {
        managed.replicas()
    } else {
        new_replicas(spec, total(&sets.old), 0)
    };
    let workload =
        replica_set(spec, &managed.workload.metadata.namespace, name.clone(), &hash, replicas, latest + 1);

    let key = (WorkloadKind::ReplicaSet, workload.key());
    if cx.workloads.get(&key).is_some() {
        // The name belongs to a ReplicaSet of another owner. The next template will have a different hash.
        let note = format!("replica set {name} already exists with another owner");
        log_event(cx, managed, EventMessage::warning("ReplicaSetCreateError", note));
        return None;
    }

    add_owned(cx, managed, workload, Some(hash));
    cx.workloads.get(&key)?;
    cx.workloads.edit(&key, |set| set.desired = Some(managed.replicas()));
    record_revision(cx, managed, latest + 1);
    cx.workloads.get(&key).cloned()
}

fn set_revision(metadata: &mut ObjectMeta, revision: i64) {
    metadata.annotations.insert(Str::from(REVISION), Str::from(revision.to_string()));
}

fn record_revision(cx: &mut ControllerContext<'_>, managed: &Managed, revision: i64) {
    let key = managed.key();
    cx.workloads
        .edit(&key, |managed| set_revision(&mut Arc::make_mut(&mut managed.workload).metadata, revision));
}

/// Returns the size to which `maxSurge` allows the new ReplicaSet to grow, given the `old` and `new` replica counts.
fn new_replicas(spec: &DeploymentSpec, old: i32, new: i32) -> i32 {
    let replicas = spec.replicas.unwrap_or(1);
    (replicas + rollout_limits(spec).surge - old).max(new).min(replicas)
}

/// One step of a rolling update: grows the new ReplicaSet within `maxSurge`, or else shrinks the old ones within
/// `maxUnavailable`.
fn rolling_update(
    cx: &mut ControllerContext<'_>,
    managed: &Managed,
    spec: &DeploymentSpec,
    sets: &ReplicaSets,
) {
    let Some(new) = new_set(cx, managed, spec, sets) else { return };

    let old_total = total(&sets.old);
    if scale(cx, managed, &new, new_replicas(spec, old_total, new.replicas())) {
        // The next sync scales down the old ReplicaSets.
        cx.queue.insert(Item::Workload(managed.key()));
    } else if old_total > 0 {
        // Old replicas are needed only to make up for new ones that are not available yet.
        let needed = managed.replicas() - rollout_limits(spec).unavailable - available(cx, managed, &new);
        if old_total > needed {
            remove_replicas(cx, managed, &sets.old, old_total - needed);
        }
    }
}

/// Removes up to `count` replicas from `sets`: unavailable ones before available ones, each from the first set on.
fn remove_replicas(cx: &mut ControllerContext<'_>, managed: &Managed, sets: &[Arc<Managed>], mut count: i32) {
    let floors: Vec<i32> = sets.iter().map(|set| available(cx, managed, set)).collect();
    let mut sizes: Vec<i32> = sets.iter().map(|set| set.replicas()).collect();
    for floors in [floors, vec![0; sets.len()]] {
        for (size, floor) in sizes.iter_mut().zip(floors) {
            let removed = (*size - floor).clamp(0, count);
            *size -= removed;
            count -= removed;
        }
    }
    for (set, size) in sets.iter().zip(sizes) {
        scale(cx, managed, set, size);
    }
}

fn recreate(cx: &mut ControllerContext<'_>, managed: &Managed, spec: &DeploymentSpec, sets: &ReplicaSets) {
    let mut has_scaled = false;
    for set in sets.old.iter().filter(|set| set.replicas() > 0) {
        has_scaled |= scale(cx, managed, set, 0);
    }
    let has_old_pods = sets.old.iter().any(|set| cx.workloads.has_pods(cx.api, set));
    if has_scaled || has_old_pods {
        return;
    }
    if let Some(new) = new_set(cx, managed, spec, sets) {
        scale(cx, managed, &new, managed.replicas());
    }
}

/// Applies `spec.replicas` to the existing ReplicaSets without advancing the rollout.
fn resize(cx: &mut ControllerContext<'_>, managed: &Managed, spec: &DeploymentSpec, sets: &ReplicaSets) {
    let replicas = managed.replicas();
    // ReplicaSets with zero replicas are not scaled up, except for the newest one if all are at zero.
    let mut targets: Vec<&Arc<Managed>> = sets.all().filter(|set| set.replicas() > 0).collect();
    if targets.is_empty() {
        targets.extend(sets.all().last());
    }

    let current: Vec<i32> = targets.iter().map(|set| set.replicas()).collect();
    let sizes = if targets.len() <= 1 {
        vec![replicas]
    } else if let Some(new) = sets.new.as_ref().filter(|new| is_fully_available(cx, managed, new)) {
        targets.iter().map(|set| if Arc::ptr_eq(set, new) { replicas } else { 0 }).collect()
    } else if spec.strategy.is_recreate() {
        // Proportional scaling applies to rolling updates only.
        current.clone()
    } else {
        let surge = if replicas > 0 { rollout_limits(spec).surge } else { 0 };
        scale_proportionally(&current, replicas.saturating_add(surge))
    };

    for (set, size) in targets.iter().zip(&sizes) {
        scale(cx, managed, set, *size);
    }
    if sizes == current && !spec.paused {
        // No pod event will trigger the sync that continues the rollout.
        cx.queue.insert(Item::Workload(managed.key()));
    }
}

/// Returns whether a ReplicaSet was already scaled to the Deployment's size and all of its replicas are available.
fn is_fully_available(cx: &mut ControllerContext<'_>, managed: &Managed, set: &Managed) -> bool {
    let replicas = managed.replicas();
    set.desired == Some(replicas) && set.replicas() == replicas && available(cx, managed, set) >= replicas
}

/// Divides `total` replicas among ReplicaSets in proportion to their `current` sizes, which are ordered oldest first.
///
/// Implements "Proportional scaling" from the Deployment documentation: each ReplicaSet gets its share, rounded to the
/// nearest integer, and any leftover goes to the one with the most replicas. Ties favor the newer ReplicaSet.
fn scale_proportionally(current: &[i32], total: i32) -> Vec<i32> {
    // DIVERGES: When the sandbox scales a Deployment during a rollout, a leftover replica can go to a different
    // ReplicaSet than with kube-controller-manager. The documentation does not specify the rounding; the total is equal.
    let total = i64::from(total);
    let sum = current.iter().copied().map(i64::from).sum::<i64>().max(1);
    let mut sizes: Vec<i64> = current.iter().map(|size| (i64::from(*size) * total + sum / 2) / sum).collect();

    let mut leftover = total - sizes.iter().sum::<i64>();
    let mut largest_first: Vec<(&mut i64, &i32)> = sizes.iter_mut().zip(current).collect();
    if leftover > 0 {
        largest_first.reverse();
    }
    largest_first.sort_by_key(|(_, size)| Reverse(**size));
    // A negative leftover can exceed the largest share. The rest is then taken from the next largest.
    for (size, _) in largest_first {
        let change = leftover.max(-*size);
        *size += change;
        leftover -= change;
    }

    sizes.into_iter().map(|size| i32::try_from(size).unwrap_or(i32::MAX)).collect()
}

/// Deletes the old ReplicaSets that exceed `revisionHistoryLimit`.
fn clean_up(cx: &mut ControllerContext<'_>, managed: &Managed, spec: &DeploymentSpec) {
    let mut old = ReplicaSets::from_store(cx.workloads, managed).old;
    old.retain(|set| set.replicas() == 0 && !cx.workloads.has_pods(cx.api, set));
    old.sort_by_key(|set| revision_of(set));
    let limit = usize::try_from(spec.revision_history_limit.unwrap_or(HISTORY_LIMIT)).unwrap_or(0);
    let surplus = old.len().saturating_sub(limit);
    for set in old.iter().take(surplus) {
        remove(cx, &set.key());
    }
}

/// Builds a ReplicaSet from a Deployment's template and its hash.
pub(super) fn replica_set(
    spec: &DeploymentSpec,
    namespace: &Str,
    name: Str,
    hash: &Str,
    replicas: i32,
    revision: i64,
) -> Workload {
    let mut selector = spec.selector.clone().unwrap_or_default();
    selector.match_labels.insert(Str::from(TEMPLATE_HASH), hash.clone());

    let mut template = spec.template.clone();
    template.metadata.labels.insert(Str::from(TEMPLATE_HASH), hash.clone());
    let labels = template.metadata.labels.clone();
    let mut metadata = ObjectMeta { name, namespace: namespace.clone(), labels, ..ObjectMeta::default() };
    set_revision(&mut metadata, revision);

    let min_ready_seconds = spec.min_ready_seconds;
    let spec =
        ReplicaSetSpec { replicas: Some(replicas), selector: Some(selector), template, min_ready_seconds };
    Workload::new(metadata, WorkloadSpec::ReplicaSet(Box::new(spec)))
}

/// Counts the pods that use the current template.
pub(super) fn updated(store: &WorkloadStore, api: &SandboxApi, managed: &Managed) -> usize {
    ReplicaSets::from_store(store, managed).new.map_or(0, |set| store.active_pods_of(api, set.uid()).len())
}

/// Describes the progress of a rollout.
pub(super) fn note(
    store: &WorkloadStore,
    api: &SandboxApi,
    managed: &Managed,
    spec: &DeploymentSpec,
) -> String {
    let has_pods = |set: &Arc<Managed>| !store.active_pods_of(api, set.uid()).is_empty();
    if spec.paused {
        "paused".to_owned()
    } else if ReplicaSets::from_store(store, managed).old.iter().any(has_pods) {
        format!("rolling out: {} of {} updated", updated(store, api, managed), managed.replicas())
    } else {
        String::new()
    }
}
