//! Read-only access to the workloads of a sandbox, whether or not their controllers run.

use std::sync::Arc;

use schedscope_api::objects::{Node, OwnerReference, Pod};
use schedscope_api::workloads::{JobSpec, Workload, WorkloadKind, WorkloadSpec};
use schedscope_api::{NamespacedName, Str};

use crate::controllers::manager::WorkloadRow;
pub use crate::controllers::manager::workloads::job_failure::JobFailure;
pub use crate::controllers::manager::workloads::neighbors::UncertainSidecars;
pub use crate::controllers::manager::workloads::progress::{RolloutPod, RolloutProgress};
pub use crate::controllers::manager::workloads::store::WorkloadOrigin;
use crate::controllers::manager::workloads::store::{Managed, WorkloadStore};
use crate::controllers::manager::workloads::{new_nodes, progress, single_pod, status};
use crate::store::SandboxApi;

/// Maximum length of a chain of owners. References in an invalid input can form a cycle.
const MAX_OWNERS: usize = 8;

/// The workloads of the input, the inferred ones, and those created since.
#[derive(Clone, Copy, Debug)]
pub struct Workloads<'a> {
    store: &'a WorkloadStore,
    api: &'a SandboxApi,
}

/// A workload of a sandbox.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct WorkloadRef<'a> {
    /// The current definition.
    pub workload: &'a Workload,
    /// Where the definition comes from.
    pub origin: WorkloadOrigin,
    /// Whether a simulated controller reconciles the workload.
    pub is_simulated: bool,
}

impl<'a> From<&'a Arc<Managed>> for WorkloadRef<'a> {
    fn from(managed: &'a Arc<Managed>) -> Self {
        Self { workload: &managed.workload, origin: managed.origin, is_simulated: managed.is_simulated }
    }
}

/// A direct or indirect controller of a pod.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Owner<'a> {
    /// A workload of the sandbox.
    Workload(WorkloadRef<'a>),
    /// A controller that is only known by this reference, such as an operator's resource.
    Unknown(&'a OwnerReference),
}

impl<'a> Workloads<'a> {
    pub(crate) const fn new(store: &'a WorkloadStore, api: &'a SandboxApi) -> Self {
        Self { store, api }
    }

    /// Returns all workloads, sorted by kind, namespace and name.
    pub fn iter(self) -> impl Iterator<Item = WorkloadRef<'a>> {
        self.store.iter().map(WorkloadRef::from)
    }

    /// Returns the workload with this kind, namespace and name.
    pub fn get(self, kind: WorkloadKind, key: &NamespacedName) -> Option<WorkloadRef<'a>> {
        self.store.get(&(kind, key.clone())).map(WorkloadRef::from)
    }

    /// Returns the workloads that users see, without the old, empty ReplicaSets of Deployments.
    pub fn listed(self) -> impl Iterator<Item = WorkloadRef<'a>> {
        status::listed(self.store, self.api).map(WorkloadRef::from)
    }

    /// Returns the observed status of a workload, unless it is only inferred.
    pub fn status(self, workload: &Workload) -> Option<WorkloadRow> {
        let managed = self.store.get(&(workload.kind(), workload.key())).filter(|it| it.is_listed())?;
        Some(status::row(self.store, self.api, managed))
    }

    /// Returns the workloads that are missing from the input and were reconstructed.
    pub fn inferred(self) -> impl Iterator<Item = WorkloadRef<'a>> {
        self.iter().filter(|it| it.origin == WorkloadOrigin::Inferred)
    }

    /// Returns the workloads with this name in all namespaces. `kind` is a name that kubectl accepts.
    pub fn named(self, kind: &str, name: &str) -> Vec<WorkloadRef<'a>> {
        self.iter()
            .filter(|it| *it.workload.metadata.name == *name && it.workload.has_kind_named(kind))
            .collect()
    }

    /// Returns the controller of a pod, its controller, and so on up to the top one.
    pub fn owners(self, pod: &'a Pod) -> Vec<Owner<'a>> {
        let mut owners = Vec::new();
        let mut metadata = &pod.metadata;
        while owners.len() < MAX_OWNERS
            && let Some(reference) = metadata.controller()
        {
            let Some(managed) = self.store.controller_of(metadata) else {
                owners.push(Owner::Unknown(reference));
                break;
            };
            owners.push(Owner::Workload(managed.into()));
            metadata = &managed.workload.metadata;
        }
        owners
    }

    /// Returns the keys of the pods that a workload controls, directly or through others, or `None` if it does not exist.
    pub fn descendant_pods(self, kind: WorkloadKind, key: &NamespacedName) -> Option<Vec<NamespacedName>> {
        let mut level = vec![self.store.get(&(kind, key.clone()))?];
        let mut pods = Vec::new();
        for _ in 0..MAX_OWNERS {
            pods.extend(
                level.iter().flat_map(|it| self.store.pods.pods(self.api, it.uid())).map(|pod| pod.key()),
            );
            level = level.into_iter().flat_map(|it| self.store.dependents(it)).collect();
        }
        Some(pods)
    }

    /// Returns the Job that controls a pod, with its spec.
    pub fn job_of(self, pod: &Pod) -> Option<(WorkloadRef<'a>, &'a JobSpec)> {
        let managed = self.store.controller_of(&pod.metadata)?;
        let WorkloadSpec::Job(spec) = &managed.workload.spec else { return None };
        Some((managed.into(), spec))
    }

    /// Returns the top-level workloads that were created, applied or edited since `earlier`, the workloads of the
    /// sandbox from which this one was cloned.
    pub fn edited_since(self, earlier: Workloads<'_>) -> Vec<WorkloadRef<'a>> {
        let is_edited = |managed: &&Arc<Managed>| {
            self.store.parent(managed).is_none()
                && earlier
                    .store
                    .get(&managed.key())
                    .is_none_or(|old| !Arc::ptr_eq(&old.workload, &managed.workload))
        };
        self.store.simulated().filter(is_edited).map(WorkloadRef::from).collect()
    }

    /// Returns how far the rollout of a workload has come. Returns `None` if it does not exist or is a CronJob.
    pub fn progress(self, workload: &Workload) -> Option<RolloutProgress> {
        progress::of(self.store, self.api, self.store.get(&(workload.kind(), workload.key()))?)
    }

    /// Returns the pods that the DaemonSets would create for a new node.
    pub fn daemon_pods(self, node: &Node) -> Vec<Pod> {
        new_nodes::expected_pods(self.store, node)
    }

    /// Rebuilds a deleted pod, as it was before its binding to `node`, from the template of the controller with this name.
    /// Returns `None` if there is no such controller.
    pub fn former_pod(self, pod: &NamespacedName, controller: &str, node: &Str) -> Option<Pod> {
        let key = NamespacedName::new(pod.namespace.clone(), controller);
        let kinds =
            [WorkloadKind::ReplicaSet, WorkloadKind::DaemonSet, WorkloadKind::StatefulSet, WorkloadKind::Job];
        let managed = kinds.into_iter().find_map(|kind| self.store.get(&(kind, key.clone())))?;

        self.api.as_once_admitted(single_pod::former(managed, pod.name.clone(), node))
    }

    /// Returns the pods of a workload and of its ReplicaSets or Jobs, sorted by name. Terminating pods are included.
    pub fn pods(self, workload: &Workload) -> Vec<Arc<Pod>> {
        let managed = self.store.get(&(workload.kind(), workload.key()));
        managed.map(|managed| self.store.all_pods_of(self.api, managed)).unwrap_or_default()
    }

    /// Returns whether [`Self::pods`] has any pod.
    pub fn has_pods(self, workload: &Workload) -> bool {
        let managed = self.store.get(&(workload.kind(), workload.key()));
        managed.is_some_and(|managed| self.store.has_pods(self.api, managed))
    }
}
