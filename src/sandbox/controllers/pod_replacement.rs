//! Pod replacement: recreates a controller's pod when it is evicted or loses its node.
//!
//! Stands in for the ReplicaSet, StatefulSet and Job controllers when they are not simulated,
//! using the pod's `ownerReferences`. As upstream, a ReplicaSet or Job pod is replaced under a new name as
//! soon as it is terminating, and a StatefulSet pod under the same name once it is gone. DaemonSet pods,
//! mirror pods and pods without a controller are not replaced.

use std::collections::BTreeMap;

use schedscope_api::digest::fnv1a;
use schedscope_api::names::random_suffix;
use schedscope_api::namespace_selector::NamespaceSelector;
use schedscope_api::objects::{ObjectMeta, PersistentVolumeClaim, Pod, PodStatus};
use schedscope_api::watch::WatchEvent;
use schedscope_api::{NamespacedName, Object, Rng, Str, Time, Uid};

use super::context::{Controller, ControllerContext, Item};
use super::event_log::EventMessage;
use super::manager::workloads::store::WorkloadOrigin;
use crate::store::{ApiError, CreateRejection, ObjectRef, SandboxApi};

/// What happens to a pod that is removed from its node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EvictionOutcome {
    /// The pod's controller creates a replacement.
    Recreated,
    /// The pod is tied to its node: a DaemonSet pod or a mirror pod.
    NodeBound,
    /// The pod has no controller and is not replaced.
    Lost,
}

/// Returns what happens to `pod` if it is removed from its node.
pub fn eviction_outcome(pod: &Pod) -> EvictionOutcome {
    if pod.is_tied_to_node() {
        EvictionOutcome::NodeBound
    } else if pod.metadata.controller().is_some() {
        EvictionOutcome::Recreated
    } else {
        EvictionOutcome::Lost
    }
}

/// Whether the pod's controller has this kind.
pub fn is_controlled_by(pod: &Pod, kind: &str) -> bool {
    pod.metadata.controller().is_some_and(|owner| owner.kind == kind)
}

/// Whether a replacement of the pod has the same name.
pub fn is_stateful(pod: &Pod) -> bool {
    is_controlled_by(pod, "StatefulSet")
}

/// Replaces the pods that [`ControllerContext::replace_on_deletion`] has marked.
#[derive(Clone, Debug, Default)]
pub(super) struct PodReplacement {
    /// Pods whose replacement is due.
    due: Vec<Pod>,
    /// Pods whose replacement admission has rejected, by controller.
    rejected: BTreeMap<ObjectRef, Vec<Pod>>,
    /// Maps each replacement pod to the pod that it replaces.
    pub replaced: BTreeMap<NamespacedName, NamespacedName>,
}

impl Controller for PodReplacement {
    fn observe(&mut self, cx: &mut ControllerContext<'_>, event: &WatchEvent) {
        for rejection in cx.api.rejections.affected_by(event) {
            if let Some(pods) = self.rejected.remove(&rejection.object) {
                self.due.extend(pods);
                cx.queue.insert(Item::Replacements);
            }
        }

        let pod = match event {
            WatchEvent::Modified { new: Object::Pod(pod), .. }
                if pod.is_terminating() && !is_stateful(pod) =>
            {
                pod
            }
            WatchEvent::Deleted(Object::Pod(pod)) => pod,
            _ => return,
        };

        if cx.to_replace.remove(pod.uid()) {
            self.due.push(Pod::clone(pod));
            cx.queue.insert(Item::Replacements);
        }
    }

    fn reconcile(&mut self, cx: &mut ControllerContext<'_>, item: &Item) {
        if !matches!(item, Item::Replacements) || cx.api.halted.controllers {
            return;
        }

        if let Some(variation) = cx.api.prediction {
            // Any controller may be the one that gets the rest of a quota.
            self.due.sort_by_key(Pod::key);
            variation.order.apply(&mut self.due);
        }

        for old in self.due.drain(..) {
            let name = if is_stateful(&old) { old.metadata.name.clone() } else { free_name(cx.api, &old) };
            let mut new = recreated_pod(&old, name);
            restore_declared_placement(cx, &mut new);
            let key = new.key();
            let controller = controller_reference(&old);

            match cx.api.create(new.into(), cx.now) {
                Ok(_) => {
                    self.replaced.insert(key, old.key());
                    if !self.rejected.contains_key(&controller) {
                        cx.api.rejections.remove(&controller);
                    }
                }
                Err(error) if error.is_rejection() => {
                    let cause = Some(error.cause());
                    if cx.api.rejections.get(&controller).map(|it| it.error.cause()) != cause {
                        let event =
                            EventMessage::warning("FailedCreate", format!("is not replaced: {error}"));
                        cx.log_event("pod-replacement", "Pod", &old.key(), event);
                    }

                    let pods = self.rejected.entry(controller).or_default();
                    cx.api.rejections.insert(rejected_copies(&old, pods.len() + 1, error));
                    pods.push(old);
                }
                Err(error) => {
                    let event = EventMessage::warning("FailedCreate", format!("is not replaced: {error}"));
                    cx.log_event("pod-replacement", "Pod", &old.key(), event);
                }
            }
        }
    }
}

/// Gives a copy the `nodeName` of its template, and removes the labels that admission takes from its namespace, whose
/// selector may have changed. An inferred ReplicaSet does not show either, but its Deployment may.
fn restore_declared_placement(cx: &ControllerContext<'_>, copy: &mut Pod) {
    let owner = cx.workloads.controller_of(&copy.metadata);
    let owner = owner.and_then(|it| {
        if it.origin == WorkloadOrigin::Inferred { cx.workloads.parent(it) } else { Some(it) }
    });
    let Some(declared) = owner.map(|it| &it.workload.template().spec) else { return };

    copy.spec.node_name = declared.node_name.clone();
    if let Some(selector) = NamespaceSelector::of(cx.api.objects(), &copy.metadata.namespace) {
        for key in selector.labels.keys().filter(|key| !declared.node_selector.contains_key(*key)) {
            copy.spec.node_selector.remove(key);
        }
    }
}

/// Returns the controller of a pod, or the pod if it has none.
pub fn controller_reference(pod: &Pod) -> ObjectRef {
    match pod.metadata.controller() {
        Some(owner) => ObjectRef::new(
            &owner.kind,
            NamespacedName::new(pod.metadata.namespace.clone(), owner.name.as_str()),
        ),
        None => ObjectRef::new("Pod", pod.key()),
    }
}

/// Returns the rejection of `count` copies of a pod.
pub(crate) fn rejected_copies(pod: &Pod, count: usize, error: ApiError) -> CreateRejection {
    let object = controller_reference(pod);

    // A Deployment's ReplicaSets are named after it, with the hash of their template.
    let hash =
        if is_controlled_by(pod, "ReplicaSet") { pod.metadata.labels.get("pod-template-hash") } else { None };
    let deployment = hash.and_then(|hash| object.key.name.strip_suffix(&**hash)?.strip_suffix('-'));
    let workload = deployment.map_or_else(
        || object.clone(),
        |name| ObjectRef::new("Deployment", NamespacedName::new(object.key.namespace.clone(), name)),
    );
    CreateRejection { object, workload, count, error }
}

/// Returns a copy of the pod as its controller would recreate it.
pub fn recreated_pod(pod: &Pod, name: Str) -> Pod {
    let mut new = pod.clone();
    new.metadata.name = name;
    new.metadata.uid = Uid::from("");
    new.metadata.resource_version.clear();
    new.metadata.creation_timestamp = None;
    new.metadata.deletion_timestamp = None;
    new.metadata.finalizers.clear();
    new.spec.node_name = "".into();
    new.status = PodStatus::default().into();
    new
}

/// Returns the volumes that a StatefulSet has created for the pod from claim templates, each with its claim.
pub(super) fn own_claims(pod: &Pod) -> impl Iterator<Item = (Str, NamespacedName)> {
    pod.spec.volumes.iter().filter_map(|volume| {
        let name = volume.get("name")?.as_str()?;
        let claim = volume.get("persistentVolumeClaim")?.get("claimName")?.as_str()?;
        (is_stateful(pod) && claim == format!("{name}-{}", pod.metadata.name))
            .then(|| (Str::from(name), NamespacedName::new(pod.metadata.namespace.clone(), claim)))
    })
}

/// Returns a new claim with the same requirements.
pub(super) fn unbound_copy(claim: &PersistentVolumeClaim, name: Str) -> PersistentVolumeClaim {
    let namespace = claim.metadata.namespace.clone();
    let labels = claim.metadata.labels.clone();
    let mut spec = claim.spec.clone();
    spec.volume_name = Str::from("");
    let metadata = ObjectMeta { name, namespace, labels, ..ObjectMeta::default() };
    PersistentVolumeClaim { metadata, spec, ..PersistentVolumeClaim::default() }
}

/// Gives a copy of a StatefulSet's pod new claims in place of those that belong to `original`.
///
/// # Errors
/// Returns the API's error if a claim cannot be created.
pub fn copy_own_claims(
    api: &mut SandboxApi,
    original: &Pod,
    copy: &mut Pod,
    now: Time,
) -> Result<(), ApiError> {
    for (volume, key) in own_claims(original) {
        let Some(claim) = api.objects().persistent_volume_claims.get(&key) else { continue };
        let name = format!("{volume}-{}", copy.metadata.name);
        let claim = unbound_copy(claim, name.as_str().into());
        api.create(claim.into(), now)?;

        let sources = copy.spec.volumes.iter_mut().filter_map(|it| it.get_mut("persistentVolumeClaim"));
        for source in sources.filter(|source| source["claimName"] == *key.name) {
            source["claimName"] = name.as_str().into();
        }
    }
    Ok(())
}

/// Returns an unused name for a copy of the pod, with a new `generateName`-style suffix.
pub fn free_name(api: &SandboxApi, pod: &Pod) -> Str {
    let key = pod.key();
    let base = match key.name.rsplit_once('-') {
        Some((base, _)) if pod.metadata.controller().is_some() => base,
        _ => &key.name,
    };
    // Seed from the pod's identity, so that the name is the same in every run.
    let mut rng = Rng::new(fnv1a(&format!("{key}/{}", pod.metadata.uid)));
    loop {
        let name = Str::from(format!("{base}-{}", random_suffix(&mut rng)));
        if !api.objects().pods.contains_key(&NamespacedName::new(key.namespace.clone(), name.clone())) {
            return name;
        }
    }
}
