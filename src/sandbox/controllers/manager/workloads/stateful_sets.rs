//! The StatefulSet controller, which manages pods with ordinals, stable names and their own claims.
//!
//! See <https://kubernetes.io/docs/concepts/workloads/controllers/statefulset/>. `OrderedReady` scales up and down
//! one pod at a time, and `Parallel` all at once. A rolling update proceeds one pod at a time from the highest ordinal
//! down to the partition, and `Recreate` creates no pod until all outdated ones are gone (KEP-3541). `maxUnavailable`
//! is ignored, as it is with the default feature gates of v1.36.

use std::ops::Range;
use std::sync::Arc;

use schedscope_api::objects::{PersistentVolumeClaim, Pod, StatefulSet};
use schedscope_api::workloads::{StatefulSetSpec, WorkloadSpec};
use schedscope_api::{Kind, NamespacedName, Str};

use super::availability::{is_available, too_recent};
use super::operations::{create_pod, delete_pod, log_event, on_create_failed};
use super::ordinals::Ordinals;
use super::ownership::REVISION_HASH;
use super::store::Managed;
use super::templates;
use crate::controllers::context::ControllerContext;
use crate::controllers::event_log::EventMessage;
use crate::controllers::pod_replacement::recreated_pod;
use crate::store::ApiError;

/// Reconciles a StatefulSet: scales it and, once no scaling is left to wait for, continues its rolling update.
pub(super) fn sync(cx: &mut ControllerContext<'_>, managed: &Managed, spec: &StatefulSetSpec) {
    update_projection(cx, managed);

    let set = ObservedSet { managed, spec, ordinals: cx.workloads.ordinals(cx.api, managed.uid()) };
    if spec.update_strategy.is_recreate()
        && set.ordinals.highest_outdated(|pod| managed.is_updated(pod)).is_some()
    {
        set.delete_outdated_pods(cx);
        return;
    }

    let scaling = if spec.pod_management_policy == "Parallel" {
        set.scale_in_parallel(cx)
    } else {
        set.scale_in_order(cx)
    };
    let is_rolling = spec.update_strategy.type_ != "OnDelete" && !managed.is_held;
    if scaling == Scaling::Done && is_rolling {
        set.update_next_pod(cx);
    }
}

/// Writes a new scale to the object that the scheduler receives, so that a recording has it.
fn update_projection(cx: &mut ControllerContext<'_>, managed: &Managed) {
    let Some(stored) = cx.api.objects().stateful_sets.get(&managed.workload.key()) else { return };

    // A served API publishes the whole spec, with a new generation.
    if !cx.api.is_served() && stored.spec.replicas.unwrap_or(1) != managed.replicas() {
        let mut scaled = StatefulSet::clone(stored);
        scaled.spec.replicas = Some(managed.replicas());
        cx.api.write(scaled.into());
    }
}

/// Whether scaling still blocks a rolling update.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Scaling {
    InProgress,
    Done,
}

/// A StatefulSet with its pods at the start of a reconciliation. Later writes do not change it.
struct ObservedSet<'a> {
    managed: &'a Managed,
    spec: &'a StatefulSetSpec,
    ordinals: Ordinals,
}

impl ObservedSet<'_> {
    /// Takes one step under `OrderedReady`: a pod is created only if all its predecessors are healthy, and deleted
    /// only if all its successors are gone.
    fn scale_in_order(&self, cx: &mut ControllerContext<'_>) -> Scaling {
        let desired = desired_ordinals(self.spec);
        let missing = self.ordinals.missing(desired.clone()).next();
        let unsettled = self.ordinals.unsettled(too_recent(self.managed, cx.now));
        let before_missing = |number: &&i32| **number < missing.unwrap_or(desired.end);
        if !self.are_healthy(cx, unsettled.range(desired.start..).take_while(before_missing)) {
            return Scaling::InProgress;
        }
        if let Some(number) = missing {
            self.create(cx, number);
            return Scaling::InProgress;
        }

        let Some(highest) = self.surplus_pods().next() else { return Scaling::Done };
        // An unhealthy pod also waits for the unhealthy ones below it, so several Pending pods block a scale-down.
        if self.is_healthy(cx, highest) || self.surplus_pods().skip(1).all(|pod| self.is_healthy(cx, pod)) {
            self.remove(cx, highest);
        }
        Scaling::InProgress
    }

    /// Creates all missing pods and deletes all surplus ones. Stops at the first pod that cannot be created.
    fn scale_in_parallel(&self, cx: &mut ControllerContext<'_>) -> Scaling {
        for number in self.ordinals.missing(desired_ordinals(self.spec)) {
            if !self.create(cx, number) {
                return Scaling::InProgress;
            }
        }
        let mut scaling = Scaling::Done;
        for pod in self.surplus_pods() {
            self.remove(cx, pod);
            scaling = Scaling::InProgress;
        }
        scaling
    }

    /// Deletes the highest outdated pod, so that it is recreated, once all pods above it are healthy.
    fn update_next_pod(&self, cx: &mut ControllerContext<'_>) {
        let partition = partition(self.spec);
        let outdated = self.ordinals.highest_outdated(|pod| self.managed.is_updated(pod));
        let outdated = outdated.filter(|number| *number >= partition);
        let unsettled = self.ordinals.unsettled(too_recent(self.managed, cx.now));
        let above = unsettled.range(partition..).rev().take_while(|number| Some(**number) > outdated);

        if self.are_healthy(cx, above)
            && let Some(next) = outdated.and_then(|number| self.ordinals.pods.get(&number))
            && !next.is_terminating()
        {
            delete_pod(cx, self.managed, next);
        }
    }

    fn delete_outdated_pods(&self, cx: &mut ControllerContext<'_>) {
        let outdated = self.ordinals.pods.iter().filter(|(_, pod)| !self.managed.is_updated(pod));
        for (number, pod) in outdated.filter(|(_, pod)| !pod.is_terminating()) {
            if desired_ordinals(self.spec).contains(number) {
                delete_pod(cx, self.managed, pod);
            } else {
                self.remove(cx, pod);
            }
        }
    }

    /// Iterates over the pods outside the desired ordinals, highest first.
    fn surplus_pods(&self) -> impl Iterator<Item = &Arc<Pod>> {
        let desired = desired_ordinals(self.spec);
        let pods = &self.ordinals.pods;
        pods.range(..desired.start)
            .chain(pods.range(desired.end.max(desired.start)..))
            .rev()
            .map(|(_, pod)| pod)
    }

    /// Whether the pods with these ordinals are healthy. It stops at the first that is not.
    fn are_healthy<'n>(
        &self,
        cx: &mut ControllerContext<'_>,
        numbers: impl Iterator<Item = &'n i32>,
    ) -> bool {
        numbers.filter_map(|number| self.ordinals.pods.get(number)).all(|pod| self.is_healthy(cx, pod))
    }

    /// Whether a pod is available and not terminating. If it lacks only `minReadySeconds`, this sets a timer, so call
    /// it only for a pod that the StatefulSet would wait for.
    fn is_healthy(&self, cx: &mut ControllerContext<'_>, pod: &Pod) -> bool {
        !pod.is_terminating() && is_available(cx, self.managed, pod)
    }

    /// Creates the pod with an ordinal, and its claims. Reports a failure and returns false.
    fn create(&self, cx: &mut ControllerContext<'_>, number: i32) -> bool {
        match new_pod(cx, self.managed, self.spec, number) {
            Ok(pod) => create_pod(cx, self.managed, pod),
            Err(error) => {
                on_create_failed(cx, self.managed, error);
                false
            }
        }
    }

    /// Deletes a surplus pod, and its claims if the retention policy requires it.
    fn remove(&self, cx: &mut ControllerContext<'_>, pod: &Pod) {
        if pod.is_terminating() {
            return;
        }
        delete_pod(cx, self.managed, pod);
        if self.spec.persistent_volume_claim_retention_policy.when_scaled == "Delete" {
            delete_claims(cx, self.managed, self.spec, &pod.metadata.name);
        }
    }
}

/// Returns the ordinals that should have a pod.
fn desired_ordinals(spec: &StatefulSetSpec) -> Range<i32> {
    let start = spec.ordinals.start;
    start..start.saturating_add(spec.replicas.unwrap_or(1))
}

/// Returns the lowest ordinal that a rolling update applies to.
pub(super) fn partition(spec: &StatefulSetSpec) -> i32 {
    spec.ordinals.start.saturating_add(spec.update_strategy.partition())
}

/// Builds the pod with an ordinal, and creates its claims.
pub(super) fn new_pod(
    cx: &mut ControllerContext<'_>,
    managed: &Managed,
    spec: &StatefulSetSpec,
    number: i32,
) -> Result<Pod, ApiError> {
    let name = Str::from(format!("{}-{number}", managed.workload.metadata.name));
    let mut pod = templates::pod(managed, name.clone());
    templates::set_label(&mut pod, REVISION_HASH, managed.revision.clone());
    if number < partition(spec)
        && let Some(old) =
            cx.workloads.pods_of(cx.api, managed.uid()).iter().find(|pod| !managed.is_updated(pod))
    {
        // The template of the old revision is known only from its pods.
        pod = recreated_pod(old, name.clone());
    }
    templates::set_label(&mut pod, "statefulset.kubernetes.io/pod-name", name.clone());
    templates::set_label(&mut pod, "apps.kubernetes.io/pod-index", number.to_string());

    for template in &spec.volume_claim_templates {
        let claim_name = claim_name(template, &name);
        create_claim(cx, managed, template, &claim_name)?;

        let volume = template.metadata.name.to_string();
        pod.spec.volumes.retain(|it| it.get("name").and_then(|name| name.as_str()) != Some(&volume));
        let volume =
            serde_json::json!({"name": volume, "persistentVolumeClaim": {"claimName": &*claim_name}});
        if let serde_json::Value::Object(fields) = volume {
            pod.spec.volumes.push(fields.into_iter().collect());
        }
    }

    Ok(pod)
}

/// Returns the claim name `<template>-<set>-<ordinal>`.
fn claim_name(template: &PersistentVolumeClaim, pod: &str) -> Str {
    Str::from(format!("{}-{pod}", template.metadata.name))
}

/// Creates a claim from a template, unless it already exists.
fn create_claim(
    cx: &mut ControllerContext<'_>,
    managed: &Managed,
    template: &PersistentVolumeClaim,
    name: &Str,
) -> Result<(), ApiError> {
    let namespace = managed.workload.metadata.namespace.clone();
    let key = NamespacedName::new(namespace.clone(), name.clone());
    if cx.api.objects().persistent_volume_claims.contains_key(&key) {
        return Ok(());
    }

    let mut claim = PersistentVolumeClaim::clone(template);
    claim.metadata.name = name.clone();
    claim.metadata.namespace = namespace;
    if let Some(selector) = managed.workload.label_selector() {
        claim.metadata.labels.extend(selector.match_labels.clone());
    }
    cx.api.create(claim.into(), cx.now).map(drop)
}

fn delete_claims(cx: &mut ControllerContext<'_>, managed: &Managed, spec: &StatefulSetSpec, pod: &str) {
    for template in &spec.volume_claim_templates {
        let name = claim_name(template, pod);
        let key = NamespacedName::new(managed.workload.metadata.namespace.clone(), name);
        // The only error is that the claim does not exist.
        if cx.api.delete_object(Kind::PersistentVolumeClaim, &key, cx.now).is_ok() {
            let note = format!("deleted claim {}", key.name);
            log_event(cx, managed, EventMessage::progress("SuccessfulDelete", note));
        }
    }
}

/// Deletes the claims of a deleted StatefulSet if its retention policy requires it.
pub(super) fn release_claims(cx: &mut ControllerContext<'_>, managed: &Managed) {
    let WorkloadSpec::StatefulSet(spec) = &managed.workload.spec else { return };
    if spec.persistent_volume_claim_retention_policy.when_deleted != "Delete" {
        return;
    }
    // A set that exceeds the object limit is not reconciled, so its higher ordinals have no claims.
    for number in desired_ordinals(spec).take(cx.api.quota.limit.get()) {
        let pod = format!("{}-{number}", managed.workload.metadata.name);
        delete_claims(cx, managed, spec, &pod);
    }
}
