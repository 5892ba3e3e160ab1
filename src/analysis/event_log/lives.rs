//! Sorts Events into the lives of pods, and completes each life from the objects and from the other lives.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::inventory::Inventory;
use schedscope_api::lifecycle::{LifecycleEvent, LifecycleStep};
use schedscope_api::objects::Pod;
use schedscope_api::{Duration, NamespacedName, ObjectStore, Time, Uid};
use schedscope_sandbox::controllers::pod_replacement::recreated_pod;
use schedscope_sandbox::workloads::Workloads;

use super::life::{PodLife, Rejection, just_before};

/// How far apart two reports of one moment can be.
pub(super) const MAX_SKEW: Duration = Duration::from_secs(2);

/// Returns the pods that have Events or have finished lately. Pods with one name are adjacent, oldest first.
/// `objects` are those of the input.
pub(crate) fn lives(inventory: &Inventory, objects: &ObjectStore, workloads: Workloads<'_>) -> Vec<PodLife> {
    let mut by_name: BTreeMap<&NamespacedName, Vec<&LifecycleEvent>> = BTreeMap::new();
    for event in inventory.lifecycle.iter() {
        by_name.entry(&event.pod).or_default().push(event);
    }
    let finished: BTreeMap<NamespacedName, &Arc<Pod>> =
        inventory.finished_pods.iter().map(|(key, it)| (key.clone(), &it.pod)).collect();

    // A Job can outlast the Event of its binding.
    let start = inventory.lifecycle.first().map(|event| event.at).unwrap_or_default();
    let mut lives = Vec::new();
    for (key, pod) in finished.iter().filter(|(key, pod)| pod.is_assigned() && !by_name.contains_key(key)) {
        let mut life =
            PodLife { key: key.clone(), uid: pod.uid().clone(), first_seen: start, ..PodLife::default() };
        adopt(&mut life, pod);
        if life.deleted > Some(start) && !objects.pods.contains_key(key) {
            lives.push(life);
        }
    }

    for (key, events) in by_name {
        let current = objects.pods.get(key).or_else(|| finished.get(key).copied());
        for mut life in namesakes(&events, current) {
            match current {
                Some(pod) if *pod.uid() == life.uid => adopt(&mut life, pod),
                namesake => restore(&mut life, namesake, workloads),
            }
            lives.push(life);
        }
    }

    order_first_attempts(&mut lives);
    link_preemptions(&mut lives);
    order_replacements(&mut lives);
    limit_ends(&mut lives, objects);
    lives
}

/// Divides the Events for one name among the pods that had it, oldest first. A StatefulSet reuses names.
fn namesakes(events: &[&LifecycleEvent], current: Option<&Arc<Pod>>) -> Vec<PodLife> {
    let is_of_controller =
        |event: &&LifecycleEvent| matches!(event.step, LifecycleStep::Created(_) | LifecycleStep::Deleted(_));
    let (of_controller, of_pod): (Vec<&LifecycleEvent>, Vec<_>) =
        events.iter().copied().partition(is_of_controller);

    let mut by_uid: BTreeMap<&Uid, PodLife> = BTreeMap::new();
    for event in of_pod {
        let uid = match current {
            Some(pod) if event.uid.is_empty() => pod.uid(),
            _ => &event.uid,
        };
        by_uid
            .entry(uid)
            .or_insert_with(|| PodLife { uid: uid.clone(), ..PodLife::new(event) })
            .record(event);
    }
    let mut lives: Vec<PodLife> = by_uid.into_values().collect();
    lives.sort_by_key(|life| life.first_seen);
    if lives.is_empty() && current.is_none() {
        lives.extend(of_controller.first().map(|event| PodLife::new(event)));
    }

    // A controller names no UID. Between two pods, it deletes the earlier one and creates the later one.
    for event in of_controller {
        let n_earlier = lives.partition_point(|life| life.first_seen <= event.at);
        let position = match event.step {
            LifecycleStep::Created(_) => n_earlier.min(lives.len().saturating_sub(1)),
            _ => n_earlier.saturating_sub(1),
        };
        if let Some(life) = lives.get_mut(position) {
            life.record(event);
        }
    }
    lives
}

/// Completes the life of a pod of the input, which takes precedence over its Events.
fn adopt(life: &mut PodLife, pod: &Arc<Pod>) {
    life.bound.take_if(|_| life.node != pod.spec.node_name);
    life.node = pod.spec.node_name.clone();
    life.exists = !pod.is_terminal();
    life.pod = Some(Arc::clone(pod));

    if pod.is_terminal() {
        let last_transition = pod.status.conditions.iter().filter_map(|it| it.last_transition_time).max();
        life.gone_by = last_transition;
        life.deleted = life.deleted.or(last_transition);
    } else if !pod.is_terminating() {
        life.deleted = None;
        life.preempted = None;
    }
}

/// Rebuilds a deleted pod. The successor in a StatefulSet also has its claims, which the template lacks.
fn restore(life: &mut PodLife, namesake: Option<&Arc<Pod>>, workloads: Workloads<'_>) {
    let pod = match namesake.filter(|pod| pod.metadata.controller().is_some()) {
        Some(successor) => Some(recreated_pod(successor, life.key.name.clone())),
        None => workloads.former_pod(&life.key, life.controller_name(), &life.node),
    };
    if life.uid.is_empty() {
        life.uid = life.key.to_string().as_str().into();
    }

    life.pod = pod.map(|mut pod| {
        pod.metadata.uid = life.uid.clone();
        pod.metadata.creation_timestamp = life.created.map(Time::truncate_to_second);
        Arc::new(pod)
    });
}

/// Adjusts the creation times of the pods that were bound in their first attempt to match the order of their bindings.
/// Pods are created and bound concurrently, so the timestamps of their Events can be out of order.
fn order_first_attempts(lives: &mut [PodLife]) {
    let mut queue: Vec<&mut PodLife> =
        lives.iter_mut().filter(|life| life.version.is_some() && life.rejections.is_empty()).collect();
    queue.sort_by_key(|life| life.version);

    let mut next = Time::MAX;
    for life in queue.into_iter().rev() {
        let reported = life.created.unwrap_or(life.first_seen);
        // A larger difference is no race. The later pod had a scheduling gate, for example.
        let is_race = reported.saturating_since(next) <= MAX_SKEW;
        next = if is_race { reported.min(just_before(next)) } else { reported };
        life.created = Some(next);
    }
}

/// Gives each preemptor its nominations, and makes its victims leave before it takes their place.
fn link_preemptions(lives: &mut [PodLife]) {
    let positions: BTreeMap<Uid, usize> = lives.iter().map(|life| life.uid.clone()).zip(0..).collect();

    for victim in 0..lives.len() {
        let Some((at, preemption)) = lives[victim].preempted.clone() else { continue };
        let Some(preemptor) = positions.get(&preemption.preemptor_uid).map(|position| &mut lives[*position])
        else {
            continue;
        };

        // A pod that already has the node preempts for its resize, without a nomination.
        if preemptor.node == preemption.node
            && preemptor.bound.is_some_and(|bound| bound.saturating_add(MAX_SKEW) < at)
        {
            continue;
        }

        let rejections = &mut preemptor.rejections;
        let first_near = rejections.partition_point(|it| it.at.saturating_add(MAX_SKEW) < at);
        let nominated = Some(preemption.node.clone());
        match rejections.get_mut(first_near).filter(|it| it.at.saturating_since(at) <= MAX_SKEW) {
            Some(rejection) => rejection.nominated = nominated,
            // A repeated rejection has no Event of its own.
            None => {
                let message =
                    rejections[..first_near].last().map(|it| it.message.clone()).unwrap_or_default();
                rejections.insert(first_near, Rejection { at: just_before(at), message, nominated });
            }
        }

        if preemptor.node == preemption.node {
            let replaced = preemptor.bound.map(just_before);
            let victim = &mut lives[victim];
            victim.gone_by = victim.gone_by.into_iter().chain(replaced).min();
        }
    }
}

/// Makes an evicted pod leave before its replacement is created. Its controller is faster than its kubelet and
/// than a scheduler, which report the eviction.
fn order_replacements(lives: &mut [PodLife]) {
    let mut creations: BTreeMap<NamespacedName, BTreeSet<Time>> = BTreeMap::new();
    for life in lives.iter() {
        creations.entry(controller_key(life)).or_default().extend(life.created);
    }

    let is_evicted = |life: &&mut PodLife| !life.exists && !life.is_scaled_down;
    let mut evicted: Vec<&mut PodLife> = lives.iter_mut().filter(is_evicted).collect();
    evicted.sort_by_key(|life| life.deleted);

    for life in evicted {
        let Some(unused) = creations.get_mut(&controller_key(life)) else { continue };
        let mut later =
            unused.iter().copied().filter(|created| Some(*created) > life.bound.max(life.created));

        // Without a kubelet's report, the newest pod is the most likely replacement.
        let replaced = match life.deleted {
            Some(deleted) => later.find(|created| deleted.saturating_since(*created) <= MAX_SKEW),
            None => later
                .next_back()
                .filter(|created| Some(*created) > life.bound.map(|it| it.saturating_add(MAX_SKEW))),
        };
        let Some(created) = replaced else { continue };

        unused.remove(&created);
        match &mut life.deleted {
            Some(deleted) => *deleted = just_before(created).min(*deleted),
            None => life.gone_by = life.gone_by.or(Some(just_before(created))),
        }
    }
}

fn controller_key(life: &PodLife) -> NamespacedName {
    NamespacedName::new(life.key.namespace.clone(), life.controller_name())
}

/// Sets the latest time at which each deleted pod was gone: before another pod took its name and, if no Event shows the
/// deletion, no later than the last binding or deletion among the pods of its controller.
fn limit_ends(lives: &mut [PodLife], objects: &ObjectStore) {
    let mut last_changes: BTreeMap<NamespacedName, Option<Time>> = BTreeMap::new();
    for life in lives.iter() {
        let last = last_changes.entry(controller_key(life)).or_default();
        *last = life.bound.max(life.deleted).max(*last);
    }

    for position in 0..lives.len() {
        let life = &lives[position];
        let reused = match lives.get(position + 1).filter(|next| next.key == life.key) {
            Some(next) => Some(next.created.unwrap_or(next.first_seen)),
            None => objects.pods.get(&life.key).and_then(|pod| pod.metadata.creation_timestamp),
        };
        let assumed = if life.deleted.is_none() { last_changes[&controller_key(life)] } else { None };

        let life = &mut lives[position];
        let latest = reused.map(just_before);
        life.gone_by = [life.gone_by, latest, assumed].into_iter().flatten().min();
        if !life.exists {
            life.deleted = life.deleted.map(|deleted| latest.map_or(deleted, |latest| latest.min(deleted)));
        }
    }
}
