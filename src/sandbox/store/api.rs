//! The object store, with the pod lifecycle of kube-apiserver (`pkg/registry/core/pod`).
//!
//! Every write gets a new resourceVersion and emits a watch event. Without simulated kubelets, a deleted pod
//! is removed when its grace period expires. Finalizers are ignored if no controllers are running, because
//! nothing would remove them.
//!
//! Terminal pods have no projection, because the scheduler's watch excludes them. If the API is served, their
//! unstructured form remains until it is deleted or garbage collected (`pkg/controller/podgc`).

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::Value;

use schedscope_api::control_plane::Halted;
use schedscope_api::inventory::Inventory;
use schedscope_api::manifest::{LoadReport, Loaded, ManifestErrors, Segment, Source};
use schedscope_api::node_registration::CompletedNodes;
use schedscope_api::objects::{Condition, Pod, PodCondition, PodGroup, PodStatus};
use schedscope_api::watch::WatchEvent;
use schedscope_api::webhooks::PodRequest;
use schedscope_api::{
    Duration, Kind, NamespacedName, Object, ObjectStore, SharedMap, Str, Time, Uid, is_generated_uid,
};
use schedscope_scheduler::config::{FeatureGates, Release};

use super::admission::chain::{AdmissionChain, in_creation_order, is_handwritten, is_new};
use super::admission::webhooks::Webhooks;
use super::admission::{DEFAULT_GRACE_PERIOD, quota};
use super::denial::Denial;
use super::error::{AdmissionError, AdmissionErrors, ApiError, deletion_conflict, not_found, resource_name};
use super::node_state::keeps_terminating_pods;
use super::object_limit::{ObjectQuota, pod_weight};
use super::preserved_fields::keep_server_fields;
use super::rejections::{CreateRejection, CreateRejections, ObjectRef};
use super::resources::ResourceId;
use super::stuck_pods::StuckPods;
use super::unstructured::fields::{set_field, string_at};
use super::unstructured::storage::{UnstructuredChange, UnstructuredStore, generate_uid};
use crate::deadlines::Deadlines;
use crate::variation::Variation;

/// Maximum number of terminal pods (`--terminated-pod-gc-threshold`). The oldest are removed first.
const MAX_TERMINAL_PODS: usize = 12_500;

/// The result of an `apply`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum Applied {
    /// The object was created.
    Created,
    /// The object was updated.
    Configured,
    /// The object was deleted and created again.
    Replaced,
    /// The object already matched.
    Unchanged,
    /// The object is a pod in a terminal phase and is not stored.
    Ended,
}

impl Applied {
    /// Returns the word that kubectl prints.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// The API of a simulated cluster.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SandboxApi {
    objects: ObjectStore,
    events: Vec<WatchEvent>,
    version: u64,
    /// Number of deleted objects per kind and name.
    deletions: SharedMap<(Kind, NamespacedName), u32>,
    /// When each terminating pod stops.
    pub(super) terminating: Deadlines<NamespacedName>,
    stuck_pods: StuckPods,
    /// Whether controllers are running that eventually remove finalizers.
    has_controllers: bool,
    pub(super) unstructured: UnstructuredStore,
    has_kubelets: bool,
    admission: AdmissionChain,
    /// The pods and claims that should exist but were not admitted.
    pub(crate) rejections: CreateRejections,
    is_served: bool,
    /// Terminating namespaces, which are removed once they are empty.
    pub(super) terminating_namespaces: BTreeSet<Str>,
    /// Set if the sandbox predicts what a real cluster does.
    pub(crate) prediction: Option<Variation>,
    /// How far the start times of the initial pods are ahead of the simulated clock.
    start_time_offset: Duration,
    /// The work that a prediction leaves undone, because a component is down.
    pub(crate) halted: Halted,
    /// Apply only in a prediction.
    webhooks: Webhooks,
    /// The limit on created objects.
    pub quota: ObjectQuota,
}

impl SandboxApi {
    /// Creates a cluster from `objects`, of which only handwritten pods and claims are subject to admission. Those
    /// that a policy forbids become [`Self::rejections`]. Emits no watch events, because a watch starts with a list.
    ///
    /// # Errors
    /// Returns an error that lists every invalid object.
    pub fn new(objects: Vec<Object>, now: Time) -> Result<Self, AdmissionErrors> {
        let mut api = Self::default();
        let errors = api.load(objects, now);
        if errors.is_empty() { Ok(api) } else { Err(AdmissionErrors { errors }) }
    }

    /// Stores the initial objects. Returns the errors of the invalid ones, in input order.
    fn load(&mut self, objects: Vec<Object>, now: Time) -> Vec<AdmissionError> {
        let mut errors = Vec::new();
        objects.iter().for_each(|object| self.admission.observe(object));

        for (index, object) in in_creation_order(objects) {
            let kind = object.kind();
            let key = object.key();
            let needs_admission = is_handwritten(&object);
            match self.insert(object, needs_admission, now) {
                Ok(_) => {}
                Err(error @ ApiError::Forbidden { .. }) => {
                    self.rejections.insert(CreateRejection::of_manifest(kind, key, error));
                }
                Err(error) => errors.push(AdmissionError { index, kind, key, error }),
            }
            self.events.clear();
        }

        self.objects.pods.index_labels();
        self.quota.start(self.objects.len());
        errors.sort_by_key(|error| error.index);
        errors
    }

    /// Creates a cluster from an existing store, without admission. Terminating pods are removed at their
    /// deletion timestamp.
    pub(crate) fn resumed(mut objects: ObjectStore, mut quota: ObjectQuota, now: Time) -> Self {
        let version_of = |object: &Object| object.metadata().resource_version.parse().unwrap_or(0);
        let version = objects.iter().map(|object| version_of(&object)).max().unwrap_or(0);
        let due = |pod: &Arc<Pod>| Some((pod.key(), pod.metadata.deletion_timestamp?.max(now)));
        let terminating = objects.pods.values().filter_map(due).collect();
        quota.start(objects.len());
        objects.pods.index_labels();
        Self { objects, version, terminating, quota, ..Self::default() }
    }

    /// Creates a cluster from loaded manifests and returns it with the load report.
    ///
    /// # Errors
    /// Returns the errors of [`Self::from_loaded`].
    pub fn from_manifests(
        mut loaded: Loaded,
        sources: &[Source],
        now: Time,
    ) -> Result<(Self, LoadReport), ManifestErrors> {
        Ok((Self::from_loaded(&mut loaded, sources, now)?, loaded.report))
    }

    /// Creates a cluster from the objects of `loaded`, which it takes. Invalid objects with a lenient origin are
    /// recorded in `loaded` as skipped, and handwritten nodes as completed.
    ///
    /// # Errors
    /// Returns an error that lists every other invalid object with its source location.
    pub fn from_loaded(loaded: &mut Loaded, sources: &[Source], now: Time) -> Result<Self, ManifestErrors> {
        Self::from_loaded_with(loaded, || sources, now)
    }

    /// Like [`Self::from_loaded`], but calls `read_sources` only if an object is invalid.
    ///
    /// # Errors
    /// Returns the errors of [`Self::from_loaded`].
    pub fn from_loaded_with<S: AsRef<[Source]>>(
        loaded: &mut Loaded,
        read_sources: impl FnOnce() -> S,
        now: Time,
    ) -> Result<Self, ManifestErrors> {
        let sources = LazyCell::new(read_sources);
        let mut api = Self::default();
        api.set_inventory(&loaded.inventory);
        if let Some(selected) = loaded.inventory.version {
            api.set_release(Release::nearest(selected.release));
        }
        loaded.report.completed_nodes = CompletedNodes::complete(&mut loaded.objects, &api.objects);

        let mut errors = Vec::new();
        for AdmissionError { index, kind, key, error } in api.load(std::mem::take(&mut loaded.objects), now) {
            // A warning names the field already.
            if loaded
                .inventory
                .invalid_objects
                .get(&(kind.as_str().into(), key.clone()))
                .is_some_and(|it| it.is_decisive)
            {
                api.rejections.insert(CreateRejection::of_manifest(kind, key, error));
                continue;
            }

            let Some(origin) = loaded.origins.get(index) else { continue };
            let (path, reason) = error
                .invalid_field()
                .map_or_else(|| ("", error.to_string()), |(field, reason)| (field, reason.to_owned()));
            let error = origin.error(S::as_ref(&sources), kind, &key, &Segment::path(path), reason);
            if origin.is_lenient {
                loaded.skip(kind, key, error);
            } else {
                errors.push(error);
            }
        }

        if errors.is_empty() { Ok(api) } else { Err(errors.into_iter().collect()) }
    }

    /// Returns the current objects.
    pub const fn objects(&self) -> &ObjectStore {
        &self.objects
    }

    /// Returns the pods without a node, in the order in which they reach a scheduler that starts now. Those of a cluster
    /// are sorted by name, as in a list. The others follow in the order in which they were written.
    pub fn initial_queue(&self) -> Vec<Arc<Pod>> {
        let mut pods: Vec<_> =
            self.objects.pods.unassigned().values().filter(|pod| !pod.is_terminal()).cloned().collect();
        pods.sort_by_cached_key(|pod| {
            is_generated_uid(pod.uid()).then(|| pod.metadata.resource_version.parse::<u64>().ok())
        });
        pods
    }

    /// Returns the pods and claims that should exist but were not admitted.
    pub const fn rejections(&self) -> &CreateRejections {
        &self.rejections
    }

    /// Sets what is known about the input, which determines whether a missing class is an error.
    pub(crate) fn set_inventory(&mut self, inventory: &Inventory) {
        self.admission.set_inventory(inventory);
        self.webhooks = Webhooks::new(inventory);
    }

    /// Enables the admission plugin ExtendedResourceToleration.
    pub(crate) const fn tolerate_extended_resources(&mut self) {
        self.admission.tolerates_extended_resources = true;
    }

    /// Whether a webhook may add containers or labels to a new pod.
    pub fn may_inject_into(&self, pod: &Pod) -> bool {
        self.webhooks.may_inject_into(&self.objects, pod)
    }

    /// Binds a pod for the scheduler, unless a webhook for bindings cannot answer.
    pub(crate) fn admit_and_bind(
        &mut self,
        key: &NamespacedName,
        uid: &Uid,
        node: &Str,
        now: Time,
    ) -> Result<(), ApiError> {
        let pod = self.pod_with_uid(key, uid)?;
        self.check_webhooks(PodRequest::Binding, &pod)
            .map_err(|denial| ApiError::forbidden(Kind::Pod, &key.name, denial))?;
        self.bind(key, uid, node, now)
    }

    /// Checks that the webhooks for a request can answer.
    ///
    /// # Errors
    /// In a prediction, returns the denial by a webhook that has no serving pod.
    pub fn check_webhooks(&self, request: PodRequest, pod: &Pod) -> Result<(), Denial> {
        if self.prediction.is_none() {
            return Ok(());
        }
        self.webhooks.check(request, &self.objects, pod)
    }

    /// Sets the release whose defaults and admission apply, with its default feature gates.
    pub(crate) fn set_release(&mut self, release: Release) {
        self.admission.gates = FeatureGates::for_release(release);
    }

    /// Lets the pods that are bound from now on start later than the existing ones, because preemption takes the
    /// youngest pod. The simulated clock is unrelated to that of a dump.
    pub fn start_pods_after_existing(&mut self, now: Time) {
        let newest = self.objects().pods.values().filter_map(|pod| pod.status.start_time).max();
        self.start_time_offset = newest.unwrap_or(now).saturating_since(now);
    }

    /// Converts a simulated time to one that can be compared with the timestamps of the initial pods.
    pub(crate) fn time_of_input(&self, now: Time) -> Time {
        now.saturating_add(self.start_time_offset)
    }

    /// Marks controllers as running, so that finalizers are honored.
    pub(crate) const fn set_has_controllers(&mut self) {
        self.has_controllers = true;
    }

    /// Whether the API is served to clients, which requires storing unstructured objects.
    pub(crate) const fn is_served(&self) -> bool {
        self.is_served
    }

    /// Whether simulated kubelets are running, which terminate pods themselves.
    pub const fn has_kubelets(&self) -> bool {
        self.has_kubelets
    }

    /// Whether pods of deleted nodes are eventually garbage collected.
    pub(crate) const fn collects_pods(&self) -> bool {
        self.admission.has_node_controllers
    }

    /// Returns the orders and timings of this run.
    pub(crate) fn variation(&self) -> Variation {
        self.prediction.unwrap_or_default()
    }

    pub(crate) const fn set_served(&mut self) {
        self.is_served = true;
    }

    /// Sets whether kubelets are running. If so, a terminating pod stays until it is [removed](Self::remove).
    pub const fn set_has_kubelets(&mut self, has_kubelets: bool) {
        self.has_kubelets = has_kubelets;
    }

    /// Sets whether pods are evicted from lost nodes.
    pub(crate) const fn set_has_node_controllers(&mut self, has_node_controllers: bool) {
        self.admission.has_node_controllers = has_node_controllers;
    }

    /// Whether something has changed since [`Self::take_events`] was last called.
    pub(crate) const fn has_events(&self) -> bool {
        !self.events.is_empty() || !self.unstructured.changes.is_empty()
    }

    /// Whether a pod has changed since [`Self::take_events`] was last called.
    pub(crate) fn has_pod_events(&self) -> bool {
        self.events.iter().any(|event| event.object().kind() == Kind::Pod)
    }

    /// Drains the watch events since the last call, in order.
    pub fn take_events(&mut self) -> Vec<WatchEvent> {
        std::mem::take(&mut self.events)
    }

    /// Drains the changes to unstructured objects that have no projection.
    pub(crate) fn take_unstructured_changes(&mut self) -> Vec<UnstructuredChange> {
        std::mem::take(&mut self.unstructured.changes)
    }

    /// Creates an object. A pod or claim is subject to admission unless it has a UID or a creation timestamp.
    ///
    /// # Errors
    /// Returns `AlreadyExists` or an admission error.
    pub fn create(&mut self, object: Object, now: Time) -> Result<Applied, ApiError> {
        let needs_admission = is_new(&object);
        self.insert(object, needs_admission, now)
    }

    /// Returns the UID that an object gets if it is created without one.
    pub fn next_uid(&self, kind: Kind, key: &NamespacedName) -> Uid {
        generate_uid(kind.as_str(), key, self.deletions.get(&(kind, key.clone()))).into()
    }

    /// Applies admission to a pod that existed in the past, or returns `None` if it is invalid. A denial is ignored,
    /// because a quota that is exhausted now may not have been then.
    pub(crate) fn as_once_admitted(&self, pod: Pod) -> Option<Pod> {
        let object = Object::from(pod);
        let admitted = self.admission.admit(&self.objects, None, object.clone(), Time::ZERO);

        match admitted.or_else(|_| self.admission.restore(&self.objects, object, Time::ZERO)) {
            Ok(Object::Pod(pod)) => Some(Arc::unwrap_or_clone(pod)),
            _ => None,
        }
    }

    fn insert(&mut self, object: Object, needs_admission: bool, now: Time) -> Result<Applied, ApiError> {
        let kind = object.kind();
        let key = object.key();
        if self.objects.get(kind, &key).is_some() {
            return Err(ApiError::AlreadyExists { resource: resource_name(kind), name: key.name });
        }

        let mut object = if needs_admission {
            if let Object::Pod(pod) = &object {
                self.check_webhooks(PodRequest::Creation, pod)
                    .map_err(|denial| ApiError::forbidden(kind, &key.name, denial))?;
            }
            self.admission.admit(&self.objects, None, object, now)?
        } else {
            self.admission.restore(&self.objects, object, now)?
        };

        if matches!(&object, Object::Pod(pod) if pod.is_terminal()) {
            return Ok(Applied::Ended);
        }
        let weight = if let Object::Pod(pod) = &object { pod_weight(&pod.spec) } else { 1 };
        self.quota.admit(self.objects.len(), weight, || format!("creating {kind} {key}"))?;

        if kind == Kind::Pod && self.unstructured.terminal_pods.contains(&key) {
            // A terminal pod with the same name is replaced.
            self.remove_unstructured(ResourceId::PODS, &key);
        }
        if needs_admission {
            self.rejections.remove(&ObjectRef::new(kind.as_str(), key.clone()));
        }

        let metadata = object.metadata_mut();
        if metadata.uid.is_empty() {
            metadata.uid = self.next_uid(kind, &key);
        }
        metadata.creation_timestamp.get_or_insert(now.truncate_to_second());

        if let Object::Pod(pod) = &object
            && let Some(timestamp) = pod.metadata.deletion_timestamp
        {
            // A dump has its own clock, so a timestamp outside the grace period is meaningless here.
            let latest = now + grace_period(pod);
            let due = if timestamp > now && timestamp < latest { timestamp } else { latest };
            self.terminating.set_at_latest(key, due);
        }

        self.write(object);
        Ok(Applied::Created)
    }

    /// Creates or replaces an object. A replaced object keeps its UID and creation timestamp. A pod also
    /// keeps its node, its deletion timestamp and the status fields that the new object omits.
    ///
    /// # Errors
    /// Returns an error if admission rejects the object.
    pub fn apply(&mut self, object: Object, now: Time) -> Result<Applied, ApiError> {
        let Some(old) = self.objects.get(object.kind(), &object.key()) else {
            return self.create(object, now);
        };

        // Without admission, the manifest would remove what admission added to the old object.
        let needs_admission = is_handwritten(&object);
        let object = keep_server_fields(&old, object);
        let mut new = if needs_admission {
            self.admission.admit(&self.objects, Some(&old), object, now)?
        } else {
            self.admission.with_defaults(&self.objects, object, now)?
        };

        if let Object::Pod(pod) = &new
            && pod.is_terminal()
        {
            self.end_pod(Pod::clone(pod), None);
            return Ok(Applied::Ended);
        }

        let metadata = new.metadata_mut();
        metadata.uid = old.metadata().uid.clone();
        metadata.creation_timestamp = old.metadata().creation_timestamp;
        metadata.resource_version.clone_from(&old.metadata().resource_version);
        if new == old {
            return Ok(Applied::Unchanged);
        }

        self.write(new);
        Ok(Applied::Configured)
    }

    /// Deletes an object: a pod after its grace period ([`Self::delete_pod`]), anything else once its
    /// finalizers are removed ([`Self::delete_object`]).
    ///
    /// # Errors
    /// Returns `NotFound` if the object does not exist.
    pub fn delete(&mut self, kind: Kind, key: &NamespacedName, now: Time) -> Result<(), ApiError> {
        match kind {
            Kind::Pod => self.delete_pod(key, now),
            _ => self.delete_object(kind, key, now),
        }
    }

    /// Deletes an object other than a pod, immediately or once its finalizers are removed. Repeated calls
    /// have no effect.
    ///
    /// # Errors
    /// Returns `NotFound` if the object does not exist.
    pub fn delete_object(&mut self, kind: Kind, key: &NamespacedName, now: Time) -> Result<(), ApiError> {
        let mut object = self.get(kind, key)?;
        if !self.has_controllers || object.metadata().finalizers.is_empty() {
            self.remove(kind, key);
        } else if object.metadata().deletion_timestamp.is_none() {
            object.metadata_mut().deletion_timestamp = Some(now.truncate_to_second());
            self.write(object);
        }
        Ok(())
    }

    /// Deletes a pod gracefully. A bound pod terminates until its grace period expires; an unbound pod is
    /// removed immediately. Deleting a terminating pod has no effect.
    ///
    /// # Errors
    /// Returns `NotFound` if the pod does not exist.
    pub fn delete_pod(&mut self, key: &NamespacedName, now: Time) -> Result<(), ApiError> {
        let pod = self.pod(key)?;
        if pod.is_terminating() {
            return Ok(());
        }
        let grace = grace_period(&pod);
        self.delete_pod_within(key, grace, now)
    }

    /// Deletes a pod with the given grace period. A shorter period speeds up a deletion in progress.
    ///
    /// # Errors
    /// Returns `NotFound` if the pod does not exist.
    pub(crate) fn delete_pod_within(
        &mut self,
        key: &NamespacedName,
        grace: Duration,
        now: Time,
    ) -> Result<(), ApiError> {
        let pod = self.pod(key)?;
        if pod.metadata.deletion_timestamp.is_some_and(|due| due <= now + grace) {
            return Ok(());
        }
        if grace.is_zero() || !pod.is_assigned() {
            self.remove(Kind::Pod, key);
            return Ok(());
        }

        let due = now + grace;
        self.terminating.set(key.clone(), now + self.variation().stop_time(&pod, grace));

        let mut pod = Arc::unwrap_or_clone(pod);
        pod.metadata.deletion_timestamp = Some(due);
        self.write(pod.into());
        Ok(())
    }

    /// Deletes a pod with a UID precondition, as DefaultPreemption does.
    ///
    /// # Errors
    /// Returns `NotFound`, or `Conflict` if the UID does not match.
    pub fn evict_pod(&mut self, key: &NamespacedName, uid: &Uid, now: Time) -> Result<(), ApiError> {
        let found = self.pod(key)?.metadata.uid.clone();
        if found != *uid {
            return Err(deletion_conflict("Pod".to_owned(), &key.name, "UID", uid, &found));
        }
        self.delete_pod(key, now)
    }

    /// Binds a pod to a node, without checking that the node exists.
    ///
    /// # Errors
    /// Returns `NotFound`, or `Conflict` if the UID does not match or the pod is bound, gated or terminating.
    pub fn bind(&mut self, key: &NamespacedName, uid: &Uid, node: &Str, now: Time) -> Result<(), ApiError> {
        let pod = self.pod_with_uid(key, uid)?;

        let name = &key.name;
        let conflict = if pod.is_terminating() {
            Some(format!("pod {name} is being deleted, cannot be assigned to a host"))
        } else if pod.is_assigned() {
            Some(format!("pod {name} is already assigned to node {:?}", pod.spec.node_name))
        } else if !pod.spec.scheduling_gates.is_empty() {
            Some(format!("pod {name} has non-empty .spec.schedulingGates"))
        } else {
            None
        };
        if let Some(reason) = conflict {
            return Err(ApiError::conflict("pods/binding", name, reason));
        }

        let mut pod = Arc::unwrap_or_clone(pod);
        pod.spec.node_name = node.clone();
        pod.status.nominated_node_name = Str::from("");
        // The kubelet would set this shortly; preemption compares pod start times.
        pod.status.start_time.get_or_insert(self.time_of_input(now));
        set_condition(&mut pod.status, pod_condition("PodScheduled", "True", "", ""), now);
        self.write(pod.into());
        Ok(())
    }

    /// Patches a pod's status as the scheduler does: sets a condition, the nominated node (empty clears it),
    /// or both.
    ///
    /// # Errors
    /// Returns `NotFound`, or `Conflict` if the UID does not match.
    pub fn patch_pod_status(
        &mut self,
        key: &NamespacedName,
        uid: &Uid,
        condition: Option<PodCondition>,
        nominated_node_name: Option<Str>,
        now: Time,
    ) -> Result<(), ApiError> {
        let old = self.pod_with_uid(key, uid)?;
        let mut pod = Pod::clone(&old);
        if let Some(condition) = condition {
            set_condition(&mut pod.status, condition, now);
        }
        if let Some(node) = nominated_node_name {
            pod.status.nominated_node_name = node;
        }

        if pod != *old {
            self.write(pod.into());
        }
        Ok(())
    }

    /// Sets a condition in a pod group's status, as the scheduler does.
    ///
    /// # Errors
    /// Returns `NotFound` if the pod group does not exist.
    pub fn patch_pod_group_status(
        &mut self,
        key: &NamespacedName,
        mut condition: Condition,
        now: Time,
    ) -> Result<(), ApiError> {
        let old = self.objects.pod_groups.get(key).ok_or_else(|| not_found(Kind::PodGroup, key))?;
        let mut group = PodGroup::clone(old);

        let conditions = &mut group.status.conditions;
        let existing = conditions.iter_mut().find(|existing| existing.type_ == condition.type_);
        let unchanged = existing.as_ref().filter(|existing| existing.status == condition.status);
        condition.last_transition_time = unchanged.map_or(Some(now), |it| it.last_transition_time);
        match existing {
            Some(existing) => *existing = condition,
            None => conditions.push(condition),
        }

        self.write(group.into());
        Ok(())
    }

    /// Whether a pod is within its grace period.
    pub(crate) fn has_terminating_pods(&self) -> bool {
        self.terminating.first().is_some()
    }

    /// Returns the time at which the next terminating pod is removed, or released from its quotas.
    pub fn next_timeout(&self) -> Option<Time> {
        if self.has_kubelets {
            return None;
        }

        let removal = self.terminating.first().map(|(due, _)| *due);
        removal.into_iter().chain(self.stuck_pods.next_release()).min()
    }

    /// Removes the pods whose grace period has expired. In a prediction, those of an unreachable node stay.
    pub fn advance(&mut self, now: Time) {
        self.finalize_namespaces();
        if self.has_kubelets {
            return;
        }

        while let Some(entry) = self.terminating.first().filter(|(due, _)| *due <= now).cloned() {
            let node = self.objects.pods.get(&entry.1).and_then(|pod| self.objects.node(&pod.spec.node_name));
            let is_unconfirmed =
                self.prediction.is_some() && node.is_some_and(|it| keeps_terminating_pods(it));
            if !is_unconfirmed {
                self.remove(Kind::Pod, &entry.1);
            } else if let Some(pod) = self.objects.pods.get(&entry.1)
                && self.objects.resource_quotas.in_namespace(&entry.1.namespace).next().is_some()
            {
                self.stuck_pods.insert(pod, grace_period(pod), entry.0);
            }
            self.terminating.cancel(&entry.1);
        }

        while let Some(pod) = self.stuck_pods.release_next(&self.objects.pods, now) {
            self.release_quota(&Object::Pod(pod), |resource| resource != quota::POD_COUNT);
        }
        self.finalize_namespaces();
    }

    /// Returns an object, or `NotFound`.
    pub(crate) fn get(&self, kind: Kind, key: &NamespacedName) -> Result<Object, ApiError> {
        self.objects.get(kind, key).ok_or_else(|| not_found(kind, key))
    }

    /// Returns a pod, or `NotFound`.
    pub(crate) fn pod(&self, key: &NamespacedName) -> Result<Arc<Pod>, ApiError> {
        self.objects.pods.get(key).cloned().ok_or_else(|| not_found(Kind::Pod, key))
    }

    fn pod_with_uid(&self, key: &NamespacedName, uid: &Uid) -> Result<Arc<Pod>, ApiError> {
        let pod = self.pod(key)?;
        if pod.metadata.uid == *uid {
            return Ok(pod);
        }
        let reason = format!(
            "StorageError: invalid object, Code: 4, Key: /registry/pods/{key}, ResourceVersion: 0, \
             AdditionalErrorMsg: Precondition failed: UID in precondition: {uid}, UID in object meta: {}",
            pod.metadata.uid
        );
        Err(ApiError::conflict("pods", &key.name, reason))
    }

    pub(crate) const fn next_version(&self) -> u64 {
        self.version + 1
    }

    /// Stores an object with a new resourceVersion, emits a watch event and updates the usage of quotas.
    pub(crate) fn write(&mut self, mut object: Object) {
        if let Object::ResourceQuota(new) = &mut object {
            quota::count(&self.objects, Arc::make_mut(new), self.admission.request_options());
        }
        let mut quotas = Vec::new();
        if !self.objects.resource_quotas.is_empty() {
            let old = self.objects.get(object.kind(), &object.key());
            let options = self.admission.request_options();
            quotas = quota::charged(&self.objects, old.as_ref(), Some(&object), options, |_| true);
        }
        self.put(object);
        quotas.into_iter().for_each(|quota| self.put(quota.into()));
    }

    fn put(&mut self, mut object: Object) {
        self.version += 1;
        object.metadata_mut().resource_version = self.version.to_string();
        let event = match self.objects.insert(object.clone()) {
            None => WatchEvent::Added(object),
            Some(old) => WatchEvent::Modified { old, new: object },
        };
        self.events.push(event);
    }

    /// Stores an updated object, or removes it if it is terminating and has no finalizers left.
    pub(crate) fn store(&mut self, object: Object) {
        let kind = object.kind();
        let metadata = object.metadata();
        // A pod remains until its grace period expires, a namespace until its contents are deleted.
        let is_removed_later = matches!(kind, Kind::Pod | Kind::Namespace);
        if !is_removed_later && metadata.deletion_timestamp.is_some() && metadata.finalizers.is_empty() {
            self.remove(kind, &object.key());
        } else {
            self.write(object);
        }
    }

    /// Removes an object immediately, regardless of its grace period and finalizers. Returns false if it does
    /// not exist.
    pub fn remove(&mut self, kind: Kind, key: &NamespacedName) -> bool {
        let Some(object) = self.objects.remove(kind, key) else { return false };
        self.unstructured.forget(kind, key);

        if kind == Kind::Pod {
            self.terminating.cancel(key);
        }

        self.version += 1;
        *self.deletions.entry((kind, key.clone())).or_default() += 1;
        self.events.push(WatchEvent::Deleted(object.clone()));

        let was_released = self.stuck_pods.remove(&object.metadata().uid);
        self.release_quota(&object, |resource| !was_released || resource == quota::POD_COUNT);
        true
    }

    /// Stops charging an object for the selected resources.
    fn release_quota(&mut self, object: &Object, is_selected: impl Fn(&str) -> bool) {
        for quota in
            quota::charged(&self.objects, Some(object), None, self.admission.request_options(), is_selected)
        {
            self.put(quota.into());
        }
    }

    /// Removes the pods of a deleted node, unless pod garbage collection is enabled. Returns the number of
    /// pods that the node had.
    pub(crate) fn remove_pods_on_node(&mut self, node: &Str) -> usize {
        let orphans: Vec<NamespacedName> =
            self.objects.pods.on_node(node).into_iter().map(|pod| pod.key()).collect();
        if !self.collects_pods() {
            for pod in &orphans {
                self.remove(Kind::Pod, pod);
            }
            self.remove_terminal_pods(|pod| pod["spec"]["nodeName"] == **node);
        }
        orphans.len()
    }

    /// Handles a pod that reached a terminal phase. `containers` holds the container statuses from its
    /// kubelet, if any.
    pub(crate) fn end_pod(&mut self, pod: Pod, containers: Option<Value>) {
        let key = pod.key();
        let value = self.is_served.then(|| self.unstructured.merge_projection(&pod.into()));
        self.remove(Kind::Pod, &key);

        let Some(mut value) = value else { return };
        if containers.is_some()
            && let Some(status) = value.get_mut("status")
        {
            set_field(status, "containerStatuses", containers);
        }
        self.store_terminal_pod(key, value);
    }

    /// Stores the unstructured form of a terminal pod, unless it is being deleted. Its projection must already
    /// be removed.
    pub(super) fn store_terminal_pod(&mut self, key: NamespacedName, pod: Value) {
        if !self.is_served || pod.pointer("/metadata/deletionTimestamp").is_some() {
            return;
        }
        self.write_unstructured(ResourceId::PODS, key.clone(), pod);
        self.unstructured.terminal_pods.insert(key);
        if self.unstructured.terminal_pods.len() > MAX_TERMINAL_PODS {
            let oldest =
                self.terminal_pods().min_by_key(|&(_, pod)| string_at(pod, "/metadata/creationTimestamp"));
            if let Some(key) = oldest.map(|(key, _)| key.clone()) {
                self.remove_unstructured(ResourceId::PODS, &key);
            }
        }
    }

    /// Returns the terminal pods, sorted by key.
    pub(crate) fn terminal_pods(&self) -> impl Iterator<Item = (&NamespacedName, &Arc<Value>)> {
        let keys = self.unstructured.terminal_pods.iter();
        keys.filter_map(|key| Some((key, self.unstructured.get(ResourceId::PODS, key)?)))
    }

    pub(crate) fn remove_terminal_pods(&mut self, matches: impl Fn(&Value) -> bool) {
        let pods = self.terminal_pods().filter(|(_, pod)| matches(pod));
        for key in pods.map(|(key, _)| key.clone()).collect::<Vec<_>>() {
            self.remove_unstructured(ResourceId::PODS, &key);
        }
    }

    /// Stores an object that has no projection with a new resourceVersion.
    pub(super) fn write_unstructured(
        &mut self,
        id: ResourceId,
        key: NamespacedName,
        value: Value,
    ) -> Arc<Value> {
        self.version += 1;
        self.unstructured.write(id, key, value, self.version)
    }

    /// Removes an object that has no projection.
    pub(super) fn remove_unstructured(&mut self, id: ResourceId, key: &NamespacedName) {
        self.version += 1;
        self.unstructured.remove(id, key);
    }

    /// Returns the keys of a resource's objects in a namespace, including those of terminal pods.
    pub(super) fn keys_in(&self, id: ResourceId, namespace: &Str) -> Vec<NamespacedName> {
        let mut keys: Vec<NamespacedName> = match id.get().projection {
            Some(kind) => self.objects.of_kind(kind).iter().map(Object::key).collect(),
            None => Vec::new(),
        };
        keys.extend(self.unstructured.without_projection(id).map(|(key, _)| key.clone()));
        keys.retain(|key| key.namespace == *namespace);
        keys
    }

    pub(super) fn is_namespace_empty(&self, namespace: &Str) -> bool {
        ResourceId::namespaced().all(|id| self.keys_in(id, namespace).is_empty())
    }

    fn finalize_namespaces(&mut self) {
        for namespace in self.terminating_namespaces.clone() {
            if self.is_namespace_empty(&namespace) {
                self.remove(Kind::Namespace, &NamespacedName::cluster(namespace.clone()));
                self.terminating_namespaces.remove(&namespace);
            }
        }
    }
}

/// Copies the metadata that an update cannot change from `old` to `new`.
pub(super) fn keep_identity(old: &Object, new: &mut Object) {
    let old = old.metadata();
    let new = new.metadata_mut();
    new.uid = old.uid.clone();
    new.creation_timestamp = old.creation_timestamp;
    new.deletion_timestamp = old.deletion_timestamp;
}

/// Returns the pod's termination grace period (`CheckGracefulDelete`).
pub fn grace_period(pod: &Pod) -> Duration {
    if !pod.is_assigned() {
        return Duration::ZERO;
    }
    let seconds = pod.spec.termination_grace_period_seconds.unwrap_or(DEFAULT_GRACE_PERIOD);
    Duration::from_secs(u64::try_from(seconds).unwrap_or(1))
}

/// Sets a condition like `UpdatePodCondition`: `lastTransitionTime` changes only if the status does.
pub(crate) fn set_condition(status: &mut PodStatus, mut condition: PodCondition, now: Time) {
    let existing = status.conditions.iter_mut().find(|existing| existing.type_ == condition.type_);
    let unchanged = existing.as_ref().filter(|existing| existing.status == condition.status);
    condition.last_transition_time = unchanged.map_or(Some(now), |it| it.last_transition_time);
    match existing {
        Some(existing) => *existing = condition,
        None => status.conditions.push(condition),
    }
}

/// Returns a pod condition without timestamps.
pub(crate) fn pod_condition(type_: &str, status: &str, reason: &str, message: &str) -> PodCondition {
    let [type_, status, reason, message] = [type_, status, reason, message].map(str::to_owned);
    PodCondition { type_, status, reason, message, ..PodCondition::default() }
}
