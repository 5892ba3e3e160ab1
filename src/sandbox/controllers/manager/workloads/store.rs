//! The workloads of a sandbox, with their controllers' state and an index of their pods.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::label::HOSTNAME;
use schedscope_api::objects::{Labels, Node, ObjectMeta, Pod};
use schedscope_api::workloads::{JobSpec, Workload, WorkloadKind, WorkloadSpec};
use schedscope_api::{NamespacedName, SharedHashMap, SharedMap, SharedSet, Str, Time, Uid};

use super::daemon_nodes::DaemonNodes;
use super::deletion_order::DeletionOrder;
use super::injected::Injected;
use super::job_state::JobState;
use super::neighbors::Neighbors;
use super::ordinals::Ordinals;
use super::ownership::{REVISION_HASH, WorkloadKey, controller_uid, generated_uid, owned_pods};
use super::pod_summaries::PodSummaries;
use super::progress_clock::ProgressClock;
use super::replica_counts::ReplicaCounts;
use crate::controllers::manager::pods::is_active;
use crate::controllers::pod_index::PodIndex;
use crate::store::{ObjectRef, SandboxApi};

/// Where the definition of a workload comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WorkloadOrigin {
    /// It was read from a cluster.
    Cluster,
    /// It was written by hand, or created in the sandbox.
    Manifest,
    /// It is missing from the input, and was reconstructed from its pods or ReplicaSets.
    Inferred,
}

/// Stands in for the node affinity of an inferred DaemonSet, which its pods do not show.
#[derive(Clone, Debug)]
pub(crate) struct ObservedNodes {
    /// The nodes that have a pod.
    pub covered: BTreeSet<Str>,
    /// The labels of the other nodes that would be eligible, without the hostname.
    pub skipped: BTreeSet<Labels>,
}

impl ObservedNodes {
    pub fn labels(node: &Node) -> Labels {
        let mut labels = node.metadata.labels.clone();
        labels.remove(HOSTNAME);
        labels
    }

    /// Whether the DaemonSet is assumed to select a node: the node had one of its pods, or has other labels than every
    /// eligible node that had none.
    pub fn includes(&self, node: &Node) -> bool {
        self.covered.contains(node.name()) || !self.skipped.contains(&Self::labels(node))
    }
}

/// A workload with its controller's state.
#[derive(Clone, Debug)]
pub(crate) struct Managed {
    pub workload: Arc<Workload>,
    /// The revision label value for pods of the current template.
    pub revision: Str,
    /// For a ReplicaSet, its Deployment's replica count when it was last scaled. For a DaemonSet, the number
    /// of eligible nodes.
    pub desired: Option<i32>,
    pub job: JobState,
    /// A CronJob's last schedule time.
    pub last_schedule: Option<Time>,
    pub origin: WorkloadOrigin,
    /// Whether its controller reconciles it. Otherwise it is only data.
    pub is_simulated: bool,
    /// Whether its old pods are kept until it is updated, because its strategy is unknown.
    pub is_held: bool,
    /// Whether the caller manages the pods, so that a prediction must not start the controller.
    pub is_suspended: bool,
    /// What admission has added to its pods, if it has had any.
    pub injected: Option<Arc<Injected>>,
    /// Otherwise, what admission has added to those of its neighbors.
    pub presumed: Option<Arc<Injected>>,
    /// For a DaemonSet, the node selector of its OpenShift project, outside of which the controller creates no pods.
    pub project_selector: Labels,
    pub observed_nodes: Option<Arc<ObservedNodes>>,
    /// For a DaemonSet. If it is `None`, the next sync visits all nodes.
    pub daemon_nodes: Option<DaemonNodes>,
    /// For a Deployment.
    pub progress: ProgressClock,
}

impl Managed {
    /// Creates the state of a workload that is not simulated yet.
    pub fn new(workload: Workload, revision: Str, origin: WorkloadOrigin, now: Time) -> Self {
        Self {
            revision,
            desired: None,
            job: JobState::from_status(&workload, now),
            last_schedule: None,
            origin,
            is_simulated: false,
            is_held: false,
            is_suspended: false,
            injected: None,
            presumed: None,
            project_selector: Labels::default(),
            observed_nodes: None,
            daemon_nodes: None,
            progress: ProgressClock::default(),
            workload: Arc::new(workload),
        }
    }

    /// Whether the workload manages its pods through ReplicaSets.
    pub(crate) fn has_replica_sets(&self) -> bool {
        matches!(self.workload.spec, WorkloadSpec::Deployment(_))
    }

    /// Whether the workload is shown to users and API clients. An inferred one is once it is simulated.
    pub fn is_listed(&self) -> bool {
        self.is_simulated || self.origin != WorkloadOrigin::Inferred
    }

    pub fn key(&self) -> WorkloadKey {
        (self.kind(), self.workload.key())
    }

    pub fn reference(&self) -> ObjectRef {
        ObjectRef::new(self.workload.kind_name(), self.workload.key())
    }

    pub fn uid(&self) -> &Uid {
        &self.workload.metadata.uid
    }

    pub fn kind(&self) -> WorkloadKind {
        self.workload.kind()
    }

    pub fn created(&self) -> Time {
        self.workload.metadata.creation_timestamp.unwrap_or(Time::ZERO)
    }

    pub fn replicas(&self) -> i32 {
        self.workload.replicas().unwrap_or(0)
    }

    /// Whether a pod of this StatefulSet or DaemonSet has the current revision.
    pub fn is_updated(&self, pod: &Pod) -> bool {
        pod.metadata.labels.get(REVISION_HASH).map_or("", AsRef::as_ref) == &*self.revision
    }
}

/// What determines the entries of a workload in the indexes of the store.
#[derive(Default)]
struct Filing {
    owner: Option<Uid>,
    is_simulated: bool,
}

impl Filing {
    fn of(managed: &Managed) -> Self {
        let owner = controller_uid(&managed.workload.metadata).map(|uid| Uid::from(&*uid));
        Self { owner, is_simulated: managed.is_simulated }
    }
}

/// All workloads.
#[derive(Clone, Debug, Default)]
pub(crate) struct WorkloadStore {
    items: SharedMap<WorkloadKey, Arc<Managed>>,
    by_uid: SharedHashMap<Uid, WorkloadKey>,
    /// The workloads that have a controller, by its UID.
    by_owner: SharedHashMap<Uid, Arc<BTreeSet<WorkloadKey>>>,
    /// The workloads whose controllers run. In a dump, they are few.
    simulated: SharedSet<WorkloadKey>,
    /// Pods by the UID of their controller.
    pub pods: PodIndex,
    replica_counts: PodSummaries<ReplicaCounts>,
    ordinals: PodSummaries<Ordinals>,
    /// For the ReplicaSets that a rollout is scaling down.
    pub(super) deletion_orders: SharedHashMap<Uid, DeletionOrder>,
    pub neighbors: Neighbors,
    /// The pods that are bound before the scheduler runs, highest priority first: the DaemonSet pods of new nodes,
    /// and the pods of the Helm hooks that precede a release.
    pub bind_first: BTreeSet<(Reverse<i32>, NamespacedName)>,
    /// Number of deleted workloads per key.
    n_deleted: BTreeMap<WorkloadKey, u32>,
    /// Workloads whose state may have changed since it was last published. Only used if the API is served.
    touched: BTreeSet<WorkloadKey>,
}

impl WorkloadStore {
    pub fn get(&self, key: &WorkloadKey) -> Option<&Arc<Managed>> {
        self.items.get(key)
    }

    pub fn iter(&self) -> impl Iterator<Item = &Arc<Managed>> {
        self.items.values()
    }

    /// Returns the workloads from the given kind and namespace on, in key order.
    pub(crate) fn iter_from<'a>(
        &'a self,
        kind: WorkloadKind,
        namespace: &str,
    ) -> impl Iterator<Item = &'a Arc<Managed>> + use<'a> {
        self.items.range((kind, NamespacedName::new(namespace, ""))..).map(|(_, managed)| managed)
    }

    /// Adds a pod to the index, or removes it if it is deleted.
    pub(crate) fn index_pod(&mut self, pod: &Pod, is_deleted: bool) {
        if let Some(uid) = controller_uid(&pod.metadata) {
            self.pods.update(&uid, pod.key(), is_deleted);
        }
    }

    /// Adds pods that have the same controller to the index.
    pub(crate) fn index_siblings(&mut self, pods: &[&Arc<Pod>]) {
        if let Some(uid) = pods.first().and_then(|pod| controller_uid(&pod.metadata)) {
            self.pods.extend(&uid, pods.iter().map(|pod| pod.key()));
        }
    }

    /// Returns the workload that controls an object.
    pub fn controller_of(&self, metadata: &ObjectMeta) -> Option<&Arc<Managed>> {
        self.get(self.by_uid.get(&*controller_uid(metadata)?)?)
    }

    /// Returns the Deployment of a ReplicaSet or the CronJob of a Job.
    pub fn parent(&self, managed: &Managed) -> Option<&Arc<Managed>> {
        self.controller_of(&managed.workload.metadata)
    }

    /// Returns the workloads of a kind that `owner` controls.
    pub fn owned_by(&self, kind: WorkloadKind, owner: &Managed) -> Vec<Arc<Managed>> {
        self.dependents(owner).filter(|it| it.kind() == kind).cloned().collect()
    }

    /// Returns the workloads that `owner` controls, in key order.
    pub(crate) fn dependents<'a>(&'a self, owner: &'a Managed) -> impl Iterator<Item = &'a Arc<Managed>> {
        let keys = self.by_owner.get(owner.uid()).into_iter().flat_map(|keys| keys.iter());
        keys.filter(|(_, key)| key.namespace == owner.workload.metadata.namespace)
            .filter_map(|key| self.get(key))
    }

    /// Returns the ReplicaSets and Jobs that `owner` controls.
    pub fn children(&self, owner: &Managed) -> Vec<Arc<Managed>> {
        [WorkloadKind::ReplicaSet, WorkloadKind::Job].map(|kind| self.owned_by(kind, owner)).concat()
    }

    /// Returns the pods of the controller with this UID, sorted by name.
    pub fn pods_of(&self, api: &SandboxApi, uid: &Uid) -> Vec<Arc<Pod>> {
        owned_pods(api, &self.pods, uid).cloned().collect()
    }

    /// Returns whether [`Self::all_pods_of`] has any pod.
    pub(crate) fn has_pods(&self, api: &SandboxApi, managed: &Managed) -> bool {
        let has_own = |it: &Managed| owned_pods(api, &self.pods, it.uid()).next().is_some();
        let has_children = managed.has_replica_sets() || managed.kind() == WorkloadKind::CronJob;
        has_own(managed) || has_children && self.children(managed).iter().any(|child| has_own(child))
    }

    /// Returns the pods of a workload and of its ReplicaSets or Jobs, sorted by name.
    pub(crate) fn all_pods_of(&self, api: &SandboxApi, managed: &Managed) -> Vec<Arc<Pod>> {
        let mut pods = self.pods_of(api, managed.uid());
        if managed.has_replica_sets() || managed.kind() == WorkloadKind::CronJob {
            pods.extend(self.children(managed).iter().flat_map(|child| self.pods_of(api, child.uid())));
            pods.sort_by(|a, b| a.metadata.name.cmp(&b.metadata.name));
        }
        pods
    }

    pub(crate) fn active_pods_of(&self, api: &SandboxApi, uid: &Uid) -> Vec<Arc<Pod>> {
        owned_pods(api, &self.pods, uid).filter(|pod| is_active(pod)).cloned().collect()
    }

    pub(super) fn count_replicas(&mut self, api: &SandboxApi, uid: &Uid) -> ReplicaCounts {
        self.replica_counts.get(api, &self.pods, uid)
    }

    pub(super) fn ordinals(&mut self, api: &SandboxApi, uid: &Uid) -> Ordinals {
        self.ordinals.get(api, &self.pods, uid)
    }

    /// Returns the UID and scale of a pod's controller. For a ReplicaSet owned by a Deployment, returns the
    /// Deployment's.
    pub fn scale_of(&self, pod: &Pod) -> Option<(Uid, i32)> {
        let managed = self.controller_of(&pod.metadata)?;
        let top = self.parent(managed).filter(|it| it.has_replica_sets()).unwrap_or(managed);

        // As upstream, DaemonSets and Jobs have no scale.
        if top.kind() == WorkloadKind::Job {
            return None;
        }
        Some((top.uid().clone(), top.workload.replicas()?))
    }

    /// Generates a UID such as `job/shop/import`, or `job/shop/import#2` for the second one with that name.
    pub(crate) fn next_uid(&self, key: &WorkloadKey) -> Uid {
        let name = generated_uid(key);
        match self.n_deleted.get(key) {
            None => Uid::from(name),
            Some(n_deleted) => Uid::from(format!("{name}#{}", n_deleted + 1)),
        }
    }

    pub fn insert(&mut self, managed: Managed) {
        let key = managed.key();
        let new = Filing::of(&managed);
        self.by_uid.insert(managed.uid().clone(), key.clone());

        let old = self.items.insert(key.clone(), Arc::new(managed));
        self.refile(&key, old.as_deref().map(Filing::of).unwrap_or_default(), new);
    }

    pub fn edit(&mut self, key: &WorkloadKey, change: impl FnOnce(&mut Managed)) {
        let Some(managed) = self.items.get_mut(key) else { return };
        let old = Filing::of(managed);
        change(Arc::make_mut(managed));
        let new = Filing::of(managed);
        self.refile(key, old, new);
    }

    /// Moves a workload in the indexes that depend on its state.
    fn refile(&mut self, key: &WorkloadKey, old: Filing, new: Filing) {
        match (old.is_simulated, new.is_simulated) {
            (false, true) => _ = self.simulated.insert(key.clone()),
            (true, false) => _ = self.simulated.remove(key),
            _ => {}
        }
        if old.owner == new.owner {
            return;
        }

        if let Some(owner) = old.owner
            && let Some(siblings) = self.by_owner.get_mut(&owner).map(Arc::make_mut)
        {
            siblings.remove(key);
            if siblings.is_empty() {
                self.by_owner.remove(&owner);
            }
        }
        if let Some(owner) = new.owner {
            Arc::make_mut(self.by_owner.entry(owner).or_default()).insert(key.clone());
        }
    }

    /// Returns the workloads whose controllers run, in key order.
    pub fn simulated(&self) -> impl Iterator<Item = &Arc<Managed>> {
        self.simulated.iter().filter_map(|key| self.get(key))
    }

    /// Stops reconciling the workloads that control a pod, directly or indirectly.
    pub fn suspend_owners(&mut self, pod: &Pod) {
        let owner = self.controller_of(&pod.metadata);
        let owners = [owner, owner.and_then(|owner| self.parent(owner))];
        for key in owners.map(|owner| owner.map(|owner| owner.key())).into_iter().flatten() {
            self.edit(&key, |managed| {
                managed.is_simulated = false;
                managed.is_suspended = true;
            });
        }
    }

    pub fn remove(&mut self, key: &WorkloadKey) -> Option<Arc<Managed>> {
        let managed = self.items.remove(key)?;
        self.by_uid.remove(managed.uid());
        self.refile(key, Filing::of(&managed), Filing::default());
        self.replica_counts.forget(managed.uid());
        self.ordinals.forget(managed.uid());
        self.deletion_orders.remove(managed.uid());
        *self.n_deleted.entry(key.clone()).or_default() += 1;
        Some(managed)
    }

    /// Counts a pod in a terminal phase if it belongs to a Job. Returns the pod's owner.
    pub(crate) fn record_finished_pod(&mut self, pod: &Pod, now: Time) -> Option<WorkloadKey> {
        let key = self.controller_of(&pod.metadata)?.key();
        self.edit_job(&key, |job, spec| job.on_pod_finished(spec, pod, now));
        Some(key)
    }

    /// Changes the counters of a workload if it is a Job.
    pub(super) fn edit_job(&mut self, key: &WorkloadKey, change: impl FnOnce(&mut JobState, &JobSpec)) {
        if key.0 == WorkloadKind::Job {
            self.edit(key, |managed| {
                if let WorkloadSpec::Job(spec) = &managed.workload.spec {
                    change(&mut managed.job, spec);
                }
            });
        }
    }

    /// Marks a workload as possibly changed.
    pub fn touch(&mut self, key: WorkloadKey) {
        self.touched.insert(key);
    }

    pub(crate) fn touch_all(&mut self) {
        self.touched.extend(self.items.keys().cloned());
    }

    /// Drains the workloads marked as possibly changed.
    pub(crate) fn take_touched(&mut self) -> BTreeSet<WorkloadKey> {
        std::mem::take(&mut self.touched)
    }
}
