//! The workload controllers, one module per kind, and their shared state.
//!
//! - [`deployments`], [`replica_sets`], [`stateful_sets`], [`daemon_sets`], [`jobs`], [`cron_jobs`]
//! - [`cron`] parses schedules
//! - [`templates`] builds and names pods from templates
//!
//! Each sync moves one workload a step toward its desired state, and the resulting changes trigger the next
//! sync. Existing pods are adopted with the revision in their labels.

pub(super) mod cron;
pub(super) mod cron_jobs;
pub(super) mod daemon_sets;
pub(super) mod deployments;
pub(super) mod jobs;
pub(super) mod replica_sets;
pub(super) mod stateful_sets;
pub(super) mod templates;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::objects::{LabelSelectorSpec, OwnerReference, Pod, ReplicaSet, StatefulSet};
use schedscope_api::workloads::{ReplicaSetSpec, Workload, WorkloadKind, WorkloadSpec};
use schedscope_api::{Kind, NamespacedName, Object, Str, Time, Uid};

use super::kubelets::{Ended, Kubelets};
use super::pods::{counts_as_ready, is_active};
use super::{ControllerContext, Item};
use crate::controllers::EventMessage;
use crate::store::SandboxApi;
use crate::store::resources::ResourceId;
use crate::store::unstructured::{self, is_owned_by};
use jobs::JobState;

/// Label on the pods and ReplicaSets of a Deployment.
const TEMPLATE_HASH: &str = "pod-template-hash";
/// Label on the pods of a StatefulSet or DaemonSet.
const REVISION_HASH: &str = "controller-revision-hash";
/// Annotation with the rollout revision, on a Deployment and its ReplicaSets.
const REVISION: &str = "deployment.kubernetes.io/revision";

/// The kind, namespace and name of a workload.
pub(super) type Key = (WorkloadKind, NamespacedName);

/// A workload with its controller's state.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Managed {
    pub workload: Arc<Workload>,
    /// The revision label value for pods of the current template.
    pub revision: Str,
    /// For a ReplicaSet, its Deployment's replica count when it was last scaled. For a DaemonSet, the number
    /// of eligible nodes.
    pub desired: Option<i32>,
    pub job: JobState,
    /// A CronJob's last schedule time.
    pub last_schedule: Option<Time>,
}

impl Managed {
    pub(super) fn uid(&self) -> &Uid {
        &self.workload.metadata.uid
    }

    pub(super) fn kind(&self) -> WorkloadKind {
        self.workload.kind()
    }

    fn created(&self) -> Time {
        self.workload.metadata.creation_timestamp.unwrap_or(Time::ZERO)
    }

    fn replicas(&self) -> i32 {
        self.workload.replicas().unwrap_or(0)
    }
}

/// All workloads.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Workloads {
    items: BTreeMap<Key, Arc<Managed>>,
    by_uid: BTreeMap<Uid, Key>,
    /// Pod keys by the UID of their controller.
    pods: BTreeMap<Uid, BTreeSet<NamespacedName>>,
    /// Number of deleted workloads per key.
    gone: BTreeMap<Key, u32>,
    /// Workloads whose state may have changed since it was last published. Only used if the API is served.
    touched: BTreeSet<Key>,
}

/// A summary of a workload for display.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WorkloadRow {
    /// The workload's kind.
    pub kind: WorkloadKind,
    /// Namespace and name.
    pub key: NamespacedName,
    /// Kind and name of the workload's owner, if any.
    pub owner: Option<(String, Str)>,
    /// Desired number of pods.
    pub desired: i32,
    /// Number of active pods.
    pub current: i32,
    /// Number of active pods that are ready.
    pub ready: i32,
    /// Number of active pods that are not bound.
    pub pending: i32,
    /// Additional status text, such as `rolling out: 2 of 4 updated`.
    pub note: String,
    /// The active pods, sorted by name.
    pub pods: Vec<NamespacedName>,
}

/// A workload with its observed status.
#[derive(Clone, Debug, PartialEq)]
pub struct WorkloadState {
    /// The workload object.
    pub workload: Arc<Workload>,
    /// Pod counts.
    pub row: WorkloadRow,
    /// Number of pods with the latest template.
    pub updated: i32,
    /// For a Job, the numbers of succeeded and failed pods.
    pub ended: (i32, i32),
    /// A Job's start time.
    pub started: Option<Time>,
    /// Once a Job has finished: the time, whether it succeeded, and the reason.
    pub finished: Option<(Time, bool, Str)>,
    /// A CronJob's last schedule time.
    pub last_schedule: Option<Time>,
}

/// Whether a workload parsed from an unstructured object has, after defaulting, the same spec as the
/// controller's copy.
pub(crate) fn has_same_spec(own: &Workload, mut written: Workload) -> bool {
    templates::default_template(written.template_mut());
    written.spec == own.spec
}

impl Workloads {
    pub(super) fn get(&self, key: &Key) -> Option<&Arc<Managed>> {
        self.items.get(key)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&Key, &Arc<Managed>)> {
        self.items.iter()
    }

    /// Returns the workload that an owner reference points to.
    pub(super) fn owner_of(&self, owner: &OwnerReference) -> Option<&Key> {
        self.by_uid.get(owner.uid.as_str())
    }

    fn edit(&mut self, key: &Key, change: impl FnOnce(&mut Managed)) {
        if let Some(item) = self.items.get_mut(key) {
            change(Arc::make_mut(item));
        }
    }

    /// Returns the workloads of a kind that `owner` controls.
    fn owned_by(&self, kind: WorkloadKind, owner: &Managed) -> Vec<Arc<Managed>> {
        let namespace = &owner.workload.metadata.namespace;
        let first = (kind, NamespacedName::new(namespace.clone(), ""));
        let in_namespace = self.items.range(first..);
        let in_namespace =
            in_namespace.take_while(|((of_kind, key), _)| *of_kind == kind && key.namespace == *namespace);
        let is_owned = |item: &&Arc<Managed>| {
            item.workload.metadata.controller().is_some_and(|own| *own.uid == **owner.uid())
        };
        in_namespace.map(|(_, item)| item).filter(is_owned).cloned().collect()
    }

    /// Returns the pods of the controller with this UID, sorted by name.
    fn pods_of(&self, api: &SandboxApi, uid: &Uid) -> Vec<Arc<Pod>> {
        let keys = self.pods.get(uid).into_iter().flatten();
        keys.filter_map(|key| api.objects().pods.get(key))
            .filter(|pod| pod.metadata.controller().is_some_and(|owner| *owner.uid == **uid))
            .cloned()
            .collect()
    }

    fn active_pods_of(&self, api: &SandboxApi, uid: &Uid) -> Vec<Arc<Pod>> {
        let mut pods = self.pods_of(api, uid);
        pods.retain(|pod| is_active(pod));
        pods
    }

    /// Returns a workload's pods, including those of its ReplicaSets and Jobs.
    fn all_pods_of(&self, api: &SandboxApi, item: &Managed) -> Vec<Arc<Pod>> {
        let mut pods = self.pods_of(api, item.uid());
        if matches!(item.kind(), WorkloadKind::Deployment | WorkloadKind::CronJob) {
            for kind in [WorkloadKind::ReplicaSet, WorkloadKind::Job] {
                for owned in self.owned_by(kind, item) {
                    pods.extend(self.pods_of(api, owned.uid()));
                }
            }
        }
        pods
    }

    /// Returns the desired number of pods.
    fn desired(&self, api: &SandboxApi, item: &Managed) -> i32 {
        match &item.workload.spec {
            // Use the count from the last sync.
            WorkloadSpec::DaemonSet(_) => item.desired.unwrap_or_else(|| daemon_sets::desired(api, item)),
            WorkloadSpec::Job(spec) => jobs::desired(item, spec),
            WorkloadSpec::CronJob(_) => 0,
            _ => item.replicas(),
        }
    }

    /// Returns the UID and scale of a pod's controller. For a ReplicaSet owned by a Deployment, returns the
    /// Deployment's.
    pub(super) fn scale_of(
        &self,
        api: &SandboxApi,
        namespace: &Str,
        owner: &OwnerReference,
    ) -> Option<(Uid, i32)> {
        if let Some(item) = self.owner_of(owner).and_then(|key| self.items.get(key)) {
            let above = item.workload.metadata.controller().and_then(|above| self.owner_of(above));
            let top = above
                .and_then(|key| self.items.get(key))
                .filter(|top| top.kind() == WorkloadKind::Deployment);
            let top = top.unwrap_or(item);
            // As upstream, DaemonSets and Jobs have no scale.
            return top
                .workload
                .replicas()
                .filter(|_| top.kind() != WorkloadKind::Job)
                .map(|scale| (top.uid().clone(), scale));
        }
        let key = NamespacedName::new(namespace.clone(), owner.name.as_str());
        let controller = api.objects().replication_controllers.get(&key);
        controller
            .filter(|known| *known.metadata.uid == *owner.uid)
            .map(|known| (known.metadata.uid.clone(), 1))
    }

    /// Updates the pod index for a pod event and queues the pod's owners.
    pub(super) fn observe_pod(&mut self, pod: &Pod, is_gone: bool, due: &mut BTreeSet<Item>) {
        let Some(owner) = pod.metadata.controller() else { return };
        let (uid, key) = (Uid::from(owner.uid.as_str()), pod.key());
        if is_gone {
            if let Some(keys) = self.pods.get_mut(&uid) {
                keys.remove(&key);
                if keys.is_empty() {
                    self.pods.remove(&uid);
                }
            }
        } else {
            self.pods.entry(uid.clone()).or_default().insert(key);
        }
        let Some(own) = self.by_uid.get(&uid).cloned() else { return };
        if is_gone && own.0 == WorkloadKind::Job {
            self.edit(&own, |item| item.job.on_pod_deleted(pod));
        }
        let above = self.items.get(&own).and_then(|item| item.workload.metadata.controller());
        let above = above.and_then(|above| self.owner_of(above)).cloned();
        due.extend(above.map(|(kind, key)| Item::Workload(kind, key)));
        due.insert(Item::Workload(own.0, own.1));
    }

    /// Queues all DaemonSets after a node event.
    pub(super) fn observe_node(&self, due: &mut BTreeSet<Item>) {
        let first = (WorkloadKind::DaemonSet, NamespacedName::new("", ""));
        let keys = self.items.range(first..).map(|((kind, key), _)| Item::Workload(*kind, key.clone()));
        due.extend(keys);
    }

    /// Notifies the owner of a pod that reached a terminal phase.
    pub(super) fn ended(&mut self, cx: &mut ControllerContext<'_>, ended: &Ended) {
        let owner = ended.pod.metadata.controller().and_then(|owner| self.owner_of(owner)).cloned();
        let Some(key) = owner else { return };
        if key.0 == WorkloadKind::Job {
            let now = cx.now;
            self.edit(&key, |item| item.job.on_pod_finished(ended, now));
        }
        cx.due.insert(Item::Workload(key.0, key.1));
    }

    /// Creates or updates a workload. Returns the word that kubectl prints.
    pub(super) fn apply(&mut self, cx: &mut ControllerContext<'_>, mut workload: Workload) -> &'static str {
        let key = (workload.kind(), workload.key());
        templates::default_template(workload.template_mut());
        let Some(old) = self.items.get(&key).cloned() else {
            self.add(cx, workload, None);
            return "created";
        };
        let metadata = &mut workload.metadata;
        metadata.uid = old.uid().clone();
        metadata.creation_timestamp = old.workload.metadata.creation_timestamp;
        metadata.generation = old.workload.metadata.generation;
        metadata.owner_references.clone_from(&old.workload.metadata.owner_references);
        for (name, value) in &old.workload.metadata.annotations {
            metadata.annotations.entry(name.clone()).or_insert_with(|| value.clone());
        }
        workload.status.clone_from(&old.workload.status);
        if workload == *old.workload {
            return "unchanged";
        }
        self.change(cx, &key, workload);
        "configured"
    }

    /// Stores an updated workload. A changed template creates a new revision.
    fn change(&mut self, cx: &mut ControllerContext<'_>, key: &Key, mut workload: Workload) {
        let Some(old) = self.items.get(key) else { return };
        workload.metadata.generation += 1;
        let has_new_template = old.workload.template() != workload.template();
        let revision = has_new_template.then(|| templates::revision(&workload));
        self.edit(key, |item| {
            item.workload = Arc::new(workload);
            if let Some(revision) = revision {
                item.revision = revision;
            }
        });
        cx.due.insert(Item::Workload(key.0, key.1.clone()));
    }

    /// Adds a new workload.
    fn add(&mut self, cx: &mut ControllerContext<'_>, mut workload: Workload, revision: Option<Str>) {
        let key = (workload.kind(), workload.key());
        let now = cx.now;
        let created = workload.metadata.creation_timestamp.filter(|created| *created <= now);
        workload.metadata.creation_timestamp = Some(created.unwrap_or_else(|| now.truncate_to_second()));
        workload.metadata.generation = workload.metadata.generation.max(1);
        if workload.metadata.uid.is_empty() {
            workload.metadata.uid = self.next_uid(&key);
        }
        self.mirror(cx, &mut workload);
        let uid = workload.metadata.uid.clone();
        let revision = revision.unwrap_or_else(|| templates::revision(&workload));
        let job = JobState::of(&workload, now);
        let last_schedule = workload.status.last_schedule_time.map(|at| at.min(now));
        let managed = Managed { workload: Arc::new(workload), revision, desired: None, job, last_schedule };
        self.by_uid.insert(uid, key.clone());
        self.items.insert(key.clone(), Arc::new(managed));
        self.adopt_orphans(cx, &key);
        self.adopt_revision(cx, &key);
        cx.due.insert(Item::Workload(key.0, key.1));
    }

    /// Creates the projection that the scheduler reads for a ReplicaSet or StatefulSet, or adopts the UID of
    /// an existing one.
    fn mirror(&self, cx: &mut ControllerContext<'_>, workload: &mut Workload) {
        let spec = LabelSelectorSpec { selector: workload.label_selector().cloned() };
        let metadata = workload.metadata.clone();
        let object: Object = match workload.kind() {
            WorkloadKind::ReplicaSet => ReplicaSet { metadata, spec }.into(),
            WorkloadKind::StatefulSet => StatefulSet { metadata, spec }.into(),
            _ => return,
        };
        if let Some(known) = cx.api.objects().get(object.kind(), &object.key()) {
            workload.metadata.uid = known.metadata().uid.clone();
            return;
        }
        // The object does not exist, and admission has nothing to reject.
        let _ = cx.api.create(object, cx.now);
    }

    fn next_uid(&self, key: &Key) -> Uid {
        let name = format!("{}/{}/{}", key.0.as_str().to_lowercase(), key.1.namespace, key.1.name);
        match self.gone.get(key) {
            None => Uid::from(name),
            Some(gone) => Uid::from(format!("{name}#{}", gone + 1)),
        }
    }

    /// Adopts the pods that match the selector and have no controller (`ControllerRefManager`).
    fn adopt_orphans(&mut self, cx: &mut ControllerContext<'_>, key: &Key) {
        let Some(item) = self.items.get(key).cloned() else { return };
        let is_direct =
            matches!(key.0, WorkloadKind::ReplicaSet | WorkloadKind::StatefulSet | WorkloadKind::DaemonSet);
        if !is_direct {
            return;
        }
        let selector = item.workload.selector();
        let orphans: Vec<Arc<Pod>> = cx
            .api
            .objects()
            .pods_in(&key.1.namespace)
            .filter(|pod| pod.metadata.controller().is_none() && is_active(pod))
            .filter(|pod| selector.matches(&pod.metadata.labels))
            .filter(|pod| {
                key.0 != WorkloadKind::StatefulSet
                    || stateful_sets::ordinal(&key.1.name, &pod.metadata.name).is_some()
            })
            .cloned()
            .collect();
        for pod in orphans {
            let mut own = Pod::clone(&pod);
            own.metadata.owner_references.push(templates::owner_reference(&item.workload));
            self.pods.entry(item.uid().clone()).or_default().insert(pod.key());
            cx.update(&pod, own);
        }
    }

    /// Takes the current revision from the labels of existing pods, so that loading a workload does not
    /// trigger a rollout.
    fn adopt_revision(&mut self, cx: &ControllerContext<'_>, key: &Key) {
        let Some(item) = self.items.get(key).cloned() else { return };
        if !matches!(key.0, WorkloadKind::StatefulSet | WorkloadKind::DaemonSet) {
            return;
        }
        let mut counts: BTreeMap<Option<Str>, usize> = BTreeMap::new();
        for pod in self.active_pods_of(cx.api, item.uid()) {
            *counts.entry(pod.metadata.labels.get(REVISION_HASH).cloned()).or_default() += 1;
        }
        let most = counts.into_iter().max_by_key(|(_, count)| *count);
        if let Some((label, _)) = most {
            // The empty revision matches pods without the label, so they all count as current.
            self.edit(key, |item| item.revision = label.unwrap_or_else(|| Str::from("")));
        }
    }

    /// Adopts the loaded workloads with their ReplicaSets and pods.
    pub(super) fn adopt_existing(&mut self, cx: &mut ControllerContext<'_>, workloads: Vec<Workload>) {
        let pods: Vec<Arc<Pod>> = cx.api.objects().pods.values().cloned().collect();
        let mut unused = BTreeSet::new();
        for pod in &pods {
            self.observe_pod(pod, false, &mut unused);
        }
        let (deployments, others): (Vec<_>, Vec<_>) =
            workloads.into_iter().partition(|workload| workload.kind() == WorkloadKind::Deployment);
        for mut workload in others {
            templates::default_template(workload.template_mut());
            let key = (workload.kind(), workload.key());
            if self.items.contains_key(&key) {
                self.apply(cx, workload);
                continue;
            }
            let hash = workload.metadata.labels.get(TEMPLATE_HASH).cloned();
            self.add(cx, workload, hash);
        }
        for mut deployment in deployments {
            templates::default_template(deployment.template_mut());
            if self.items.contains_key(&(WorkloadKind::Deployment, deployment.key())) {
                self.apply(cx, deployment);
                continue;
            }
            let revision = deployments::adopt_existing(self, cx, &mut deployment, &pods);
            self.add(cx, deployment, revision);
        }
    }

    /// Stops managing a workload.
    fn forget(&mut self, cx: &mut ControllerContext<'_>, key: &Key) -> Option<Arc<Managed>> {
        let item = self.items.remove(key)?;
        self.by_uid.remove(item.uid());
        *self.gone.entry(key.clone()).or_default() += 1;
        cx.timer_queue.cancel(&super::timers::Timer::Workload(key.0, key.1.clone()));
        if cx.api.is_served() {
            self.touch(key.clone());
        }
        Some(item)
    }

    /// Handles the deletion of a workload with orphan propagation: removes the owner reference from its
    /// dependent workloads. The pods lost theirs when the object was deleted.
    pub(super) fn orphan(&mut self, cx: &mut ControllerContext<'_>, key: &Key) {
        let Some(item) = self.forget(cx, key) else { return };
        for kind in [WorkloadKind::ReplicaSet, WorkloadKind::Job] {
            for owned in self.owned_by(kind, &item) {
                self.edit(&(kind, owned.workload.key()), |owned| {
                    let metadata = &mut Arc::make_mut(&mut owned.workload).metadata;
                    metadata.owner_references.retain(|own| *own.uid != **item.uid());
                });
            }
        }
    }

    /// Deletes a workload, with background deletion of its dependents.
    ///
    /// # Errors
    /// Returns an error if the workload does not exist.
    pub(super) fn delete(&mut self, cx: &mut ControllerContext<'_>, key: &Key) -> Result<String, String> {
        let Some(item) = self.forget(cx, key) else {
            let resource = format!("{}s", key.0.as_str().to_lowercase());
            return Err(format!("{resource} {:?} not found", &*key.1.name));
        };
        for kind in [WorkloadKind::ReplicaSet, WorkloadKind::Job] {
            for owned in self.owned_by(kind, &item) {
                let _ = self.delete(cx, &(kind, owned.workload.key()));
            }
        }
        for pod in self.active_pods_of(cx.api, item.uid()) {
            let _ = cx.api.delete_pod(&pod.key(), cx.now);
        }
        cx.api.remove_terminal_pods(|pod| is_owned_by(pod, item.uid()));
        if key.0 == WorkloadKind::StatefulSet {
            stateful_sets::release_claims(cx, &item);
        }
        let slim = match key.0 {
            WorkloadKind::ReplicaSet => Some(Kind::ReplicaSet),
            WorkloadKind::StatefulSet => Some(Kind::StatefulSet),
            _ => None,
        };
        if let Some(kind) = slim {
            cx.api.remove(kind, &key.1);
        }
        Ok(format!("{} {:?} deleted", key.0.as_str().to_lowercase(), &*key.1.name))
    }

    /// Scales a workload, like `kubectl scale`.
    ///
    /// # Errors
    /// Returns an error if the workload does not exist or cannot be scaled.
    pub(super) fn scale(
        &mut self,
        cx: &mut ControllerContext<'_>,
        key: &Key,
        replicas: i32,
    ) -> Result<String, String> {
        let mut workload = Workload::clone(&self.found(key)?.workload);
        match &mut workload.spec {
            WorkloadSpec::Deployment(spec) => spec.replicas = Some(replicas),
            WorkloadSpec::ReplicaSet(spec) => spec.replicas = Some(replicas),
            WorkloadSpec::StatefulSet(spec) => spec.replicas = Some(replicas),
            WorkloadSpec::Job(spec) => spec.parallelism = Some(replicas),
            WorkloadSpec::CronJob(_) | WorkloadSpec::DaemonSet(_) => {
                return Err(format!("a {} cannot be scaled", key.0));
            }
        }
        if self.found(key)?.workload.replicas() != Some(replicas) {
            self.change(cx, key, workload);
        }
        Ok(format!("{}/{} scaled", key.0.as_str().to_lowercase(), key.1.name))
    }

    /// Restarts a workload, like `kubectl rollout restart`.
    ///
    /// # Errors
    /// Returns an error if the workload does not exist or its kind does not support rollouts.
    pub(super) fn restart(&mut self, cx: &mut ControllerContext<'_>, key: &Key) -> Result<String, String> {
        let mut workload = Workload::clone(&self.found(key)?.workload);
        if !matches!(key.0, WorkloadKind::Deployment | WorkloadKind::StatefulSet | WorkloadKind::DaemonSet) {
            return Err(format!("a {} does not support rollouts", key.0));
        }
        let at = Str::from(cx.now.to_rfc3339_nanos());
        workload
            .template_mut()
            .metadata
            .annotations
            .insert(Str::from("kubectl.kubernetes.io/restartedAt"), at);
        self.change(cx, key, workload);
        Ok(format!("{}/{} restarted", key.0.as_str().to_lowercase(), key.1.name))
    }

    fn found(&self, key: &Key) -> Result<&Arc<Managed>, String> {
        let resource = || format!("{}s", key.0.as_str().to_lowercase());
        self.items.get(key).ok_or_else(|| format!("{} {:?} not found", resource(), &*key.1.name))
    }

    /// Reconciles a workload.
    pub(super) fn sync(&mut self, cx: &mut ControllerContext<'_>, kubelets: &Kubelets, key: &Key) {
        let Some(item) = self.items.get(key).cloned() else { return };
        let limit = cx.api.quota.limit;
        // A Job with a huge `backoffLimit` would replace its failed pods without end.
        let failed = usize::try_from(item.job.failed).unwrap_or(0);
        let checked = limit.check_workload(&item.workload);
        let checked = checked.and_then(|()| limit.check(failed, || format!("Job {}: failed pods", key.1)));
        if let Err(error) = cx.api.quota.record(checked) {
            let event = EventMessage::failed("FailedCreate", format!("Error creating: {error}"));
            return cx.log_event(controller_name(item.kind()), item.kind().as_str(), &key.1, event);
        }
        match &item.workload.spec {
            WorkloadSpec::Deployment(spec) => deployments::sync(self, cx, &item, spec),
            WorkloadSpec::ReplicaSet(spec) => replica_sets::sync(self, cx, kubelets, &item, spec),
            WorkloadSpec::StatefulSet(spec) => stateful_sets::sync(self, cx, &item, spec),
            WorkloadSpec::DaemonSet(spec) => daemon_sets::sync(self, cx, &item, spec),
            WorkloadSpec::Job(spec) => jobs::sync(self, cx, kubelets, &item, spec),
            WorkloadSpec::CronJob(spec) => cron_jobs::sync(self, cx, &item, spec),
        }
    }

    /// Creates a pod for a workload. If the API rejects it, schedules a retry and returns false.
    fn create_pod(&mut self, cx: &mut ControllerContext<'_>, item: &Managed, pod: Pod) -> bool {
        let key = pod.key();
        match cx.api.create(pod.into(), cx.now) {
            Ok(_) => {
                if let Some(template) = self.unstructured_template(cx.api, item) {
                    unstructured::store_pod_from_template(cx.api, &key, &template);
                }
                self.pods.entry(item.uid().clone()).or_default().insert(key.clone());
                let said = EventMessage::done("SuccessfulCreate", format!("created pod {}", key.name));
                cx.log_event(controller_name(item.kind()), item.kind().as_str(), &item.workload.key(), said);
                true
            }
            Err(error) => {
                let said = EventMessage::failed("FailedCreate", format!("Error creating: {error}"));
                cx.log_event(controller_name(item.kind()), item.kind().as_str(), &item.workload.key(), said);
                let alarm = super::timers::Timer::Workload(item.kind(), item.workload.key());
                cx.timer_queue.set_by(alarm, cx.now + schedscope_api::Duration::from_secs(15));
                false
            }
        }
    }

    /// Returns the unstructured pod template of a workload or its owner, if the API is served.
    fn unstructured_template(&self, api: &SandboxApi, item: &Managed) -> Option<serde_json::Value> {
        if !api.is_served() {
            return None;
        }
        template_in(api, item).or_else(|| {
            let owner = self.owner_of(item.workload.metadata.controller()?)?;
            template_in(api, self.items.get(owner)?)
        })
    }

    fn delete_pod(&self, cx: &mut ControllerContext<'_>, item: &Managed, pod: &Pod) {
        if cx.api.delete_pod(&pod.key(), cx.now).is_ok() {
            let said = EventMessage::done("SuccessfulDelete", format!("deleted pod {}", pod.metadata.name));
            cx.log_event(controller_name(item.kind()), item.kind().as_str(), &item.workload.key(), said);
        }
    }

    /// Adds a ReplicaSet or Job that `owner` controls.
    fn add_owned(
        &mut self,
        cx: &mut ControllerContext<'_>,
        owner: &Managed,
        mut workload: Workload,
        revision: Option<Str>,
    ) {
        workload.metadata.owner_references = vec![templates::owner_reference(&owner.workload)];
        let (kind, name) = (workload.kind(), workload.metadata.name.clone());
        self.add(cx, workload, revision);
        let said = EventMessage::done(
            "SuccessfulCreate",
            format!("created {} {name}", kind.as_str().to_lowercase()),
        );
        cx.log_event(controller_name(owner.kind()), owner.kind().as_str(), &owner.workload.key(), said);
    }

    /// Marks a workload as possibly changed.
    pub(super) fn touch(&mut self, key: Key) {
        self.touched.insert(key);
    }

    /// Drains the workloads marked as possibly changed.
    pub(super) fn take_touched(&mut self) -> BTreeSet<Key> {
        std::mem::take(&mut self.touched)
    }

    /// Returns a workload with its observed status.
    pub(super) fn state(&self, key: &Key, api: &SandboxApi) -> Option<WorkloadState> {
        let item = self.items.get(key)?;
        let row = self.row(item, api);
        Some(WorkloadState {
            workload: Arc::clone(&item.workload),
            updated: self.updated(api, item).unwrap_or(row.current),
            row,
            ended: (item.job.succeeded, item.job.failed),
            started: item.job.started(),
            finished: item.job.finished.clone(),
            last_schedule: item.last_schedule,
        })
    }

    /// Returns the summaries of the workloads to display.
    pub(super) fn rows(&self, api: &SandboxApi) -> Vec<WorkloadRow> {
        let rows = self.items.values().map(|item| self.row(item, api));
        // Hide a Deployment's old, empty ReplicaSets.
        rows.filter(|row| {
            row.kind != WorkloadKind::ReplicaSet || row.desired > 0 || row.current > 0 || row.owner.is_none()
        })
        .collect()
    }

    fn row(&self, item: &Managed, api: &SandboxApi) -> WorkloadRow {
        let mut pods = self.all_pods_of(api, item);
        pods.retain(|pod| is_active(pod));
        pods.sort_by(|a, b| a.metadata.name.cmp(&b.metadata.name));
        let owner = item.workload.metadata.controller();
        WorkloadRow {
            kind: item.kind(),
            key: item.workload.key(),
            owner: owner.map(|own| (own.kind.clone(), own.name.as_str().into())),
            desired: self.desired(api, item),
            current: count(pods.len()),
            ready: count(pods.iter().filter(|pod| counts_as_ready(api, pod)).count()),
            pending: count(pods.iter().filter(|pod| !pod.is_assigned()).count()),
            note: self.note(api, item),
            pods: pods.iter().map(|pod| pod.key()).collect(),
        }
    }

    /// Returns the number of pods with the latest template, for kinds that support rollouts.
    fn updated(&self, api: &SandboxApi, item: &Managed) -> Option<i32> {
        match &item.workload.spec {
            WorkloadSpec::Deployment(_) => Some(deployments::updated(self, api, item)),
            WorkloadSpec::StatefulSet(_) | WorkloadSpec::DaemonSet(_) => {
                let pods = self.active_pods_of(api, item.uid());
                Some(count(pods.iter().filter(|pod| is_of_revision(item, pod)).count()))
            }
            WorkloadSpec::ReplicaSet(_) | WorkloadSpec::Job(_) | WorkloadSpec::CronJob(_) => None,
        }
    }

    fn note(&self, api: &SandboxApi, item: &Managed) -> String {
        match &item.workload.spec {
            WorkloadSpec::Deployment(spec) => deployments::note(self, api, item, spec),
            WorkloadSpec::Job(spec) => jobs::note(item, spec),
            WorkloadSpec::CronJob(spec) => cron_jobs::note(item, spec),
            WorkloadSpec::StatefulSet(_) | WorkloadSpec::DaemonSet(_) => {
                let there = count(self.active_pods_of(api, item.uid()).len());
                match self.updated(api, item) {
                    Some(updated) if updated < there => format!("rolling out: {updated} of {there} updated"),
                    _ => String::new(),
                }
            }
            WorkloadSpec::ReplicaSet(_) => String::new(),
        }
    }
}

/// Returns the pod template from a workload's unstructured object.
fn template_in(api: &SandboxApi, item: &Managed) -> Option<serde_json::Value> {
    let id = ResourceId::of_kind(item.kind().api_version(), item.kind().as_str())?;
    unstructured::last_written(api, id, &item.workload.key())?.pointer(template_pointer(item.kind())).cloned()
}

/// Returns the JSON pointer to the pod template of a workload kind.
pub(crate) const fn template_pointer(kind: WorkloadKind) -> &'static str {
    match kind {
        WorkloadKind::CronJob => "/spec/jobTemplate/spec/template",
        _ => "/spec/template",
    }
}

fn count(n: usize) -> i32 {
    i32::try_from(n).unwrap_or(i32::MAX)
}

/// Whether a StatefulSet or DaemonSet pod has the current revision.
fn is_of_revision(item: &Managed, pod: &Pod) -> bool {
    pod.metadata.labels.get(REVISION_HASH).map_or("", AsRef::as_ref) == &*item.revision
}

/// Returns the controller name used in a kind's Events.
const fn controller_name(kind: WorkloadKind) -> &'static str {
    match kind {
        WorkloadKind::CronJob => "cronjob-controller",
        WorkloadKind::Job => "job-controller",
        WorkloadKind::Deployment => "deployment-controller",
        WorkloadKind::ReplicaSet => "replicaset-controller",
        WorkloadKind::StatefulSet => "statefulset-controller",
        WorkloadKind::DaemonSet => "daemonset-controller",
    }
}

/// Builds a ReplicaSet spec from a Deployment's template and its hash.
fn replica_set_spec(
    spec: &schedscope_api::workloads::DeploymentSpec,
    hash: &Str,
    replicas: i32,
) -> ReplicaSetSpec {
    let mut selector = spec.selector.clone().unwrap_or_default();
    selector.match_labels.insert(Str::from(TEMPLATE_HASH), hash.clone());
    let mut template = spec.template.clone();
    template.metadata.labels.insert(Str::from(TEMPLATE_HASH), hash.clone());
    ReplicaSetSpec {
        replicas: Some(replicas),
        selector: Some(selector),
        template,
        min_ready_seconds: spec.min_ready_seconds,
    }
}
