//! Finds the object that the user must change for a pod.

use std::sync::Arc;

use schedscope_api::objects::{ObjectMeta, OwnerReference, Pod, PodSpec};
use schedscope_api::workloads::{Workload, WorkloadKind};
use schedscope_api::{NamespacedName, Str};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::declared_spec::declared_spec;
use schedscope_sandbox::workloads::{Owner, WorkloadOrigin, WorkloadRef};

use super::consequence::Manager;
use crate::causes::WorkloadName;
use crate::evidence::labeled_source;

const ARGO_ROLLOUT_HASH: &str = "rollouts-pod-template-hash";

/// The controllers of a pod.
pub(super) struct Ownership<'a> {
    pub pod: &'a Arc<Pod>,
    /// The top controller, or the pod if it has none.
    pub top: WorkloadName,
    /// The highest simulated controller whose replicas must run. For a CronJob, this is the pod's Job.
    pub workload: Option<WorkloadRef<'a>>,
    pub access: Access<'a>,
}

/// How the pod's template is changed.
#[derive(Clone, Copy)]
pub(super) enum Access<'a> {
    /// The pod has no controller.
    Pod,
    /// The workload is the top controller, and its schema is known.
    Workload,
    /// The workload is a Job of a CronJob, which may be missing from the input.
    CronJob(Option<WorkloadRef<'a>>),
    /// The schema of the top controller is unknown, or it manages a workload in an unknown way.
    Unknown,
    /// The pod was created for the analysis, so there is only a manifest to change.
    Manifest,
}

impl<'a> Ownership<'a> {
    pub fn of(sandbox: &'a Sandbox, pod: &'a Arc<Pod>, is_hypothetical: bool) -> Self {
        let name = |kind: &str, name: &str| WorkloadName {
            kind: kind.into(),
            key: NamespacedName::new(pod.metadata.namespace.clone(), name),
        };

        let owners = sandbox.workloads().owners(pod);
        let known = owners.iter().filter_map(|owner| match owner {
            Owner::Workload(it) if it.workload.kind() != WorkloadKind::CronJob => Some(*it),
            Owner::Workload(_) | Owner::Unknown(_) => None,
        });
        let workload = known.rev().find(|it| has_known_schema(it.workload));
        let is_job = workload.is_some_and(|it| it.workload.kind() == WorkloadKind::Job);

        let (top, access) = match owners.last() {
            None => (name("Pod", &pod.metadata.name), Access::Pod),
            Some(Owner::Unknown(it)) if is_job && is_cron_job(it) => {
                (name(&it.kind, &it.name), Access::CronJob(None))
            }
            Some(Owner::Unknown(it)) => (name(&it.kind, &it.name), Access::Unknown),
            Some(Owner::Workload(it)) => {
                let top = name(it.workload.kind_name(), &it.workload.metadata.name);
                match (it.workload.kind(), argo_rollout_of(it.workload, pod)) {
                    (_, Some(rollout)) => (name("Rollout", rollout), Access::Unknown),
                    (WorkloadKind::CronJob, _) if is_job => (top, Access::CronJob(Some(*it))),
                    (WorkloadKind::CronJob, _) => (top, Access::Unknown),
                    _ if has_known_schema(it.workload) => (top, Access::Workload),
                    _ => (top, Access::Unknown),
                }
            }
        };

        if is_hypothetical {
            return Self { pod, top, workload: None, access: Access::Manifest };
        }

        // The controller that generates the workload would revert a patch.
        let (top, access) = labeled_source(pod).map_or((top, access), |source| (source, Access::Unknown));
        Self { pod, top, workload, access }
    }

    /// Returns the pod spec that the user has written, if it is known exactly.
    pub fn template(&self) -> Option<PodSpec> {
        match self.access {
            Access::Pod | Access::Manifest => Some(self.pod.spec.clone()),
            Access::Workload | Access::CronJob(_) | Access::Unknown => {
                self.workload.filter(|it| it.origin != WorkloadOrigin::Inferred).map(declared_spec)
            }
        }
    }

    /// Returns the pods that a fix must schedule, in any state of the cluster. Terminating pods are left out.
    pub fn pods(&self, sandbox: &Sandbox) -> Vec<Arc<Pod>> {
        let objects = sandbox.api().objects();
        let mut pods = match (self.workload, self.pod.metadata.controller(), self.access) {
            (Some(it), ..) => sandbox.workloads().pods(it.workload),
            (None, None, _) | (None, _, Access::Manifest) => {
                objects.pods.get(&self.pod.key()).cloned().into_iter().collect()
            }
            (None, owner, _) => {
                let pods = objects.pods_in(&self.pod.metadata.namespace);
                pods.filter(|pod| pod.metadata.controller() == owner).cloned().collect()
            }
        };
        pods.retain(|pod| !pod.is_terminating() && !pod.is_terminal());
        pods
    }

    /// Returns those of [`Self::pods`] that have no node.
    pub fn pending_pods(&self, sandbox: &Sandbox) -> Vec<Arc<Pod>> {
        self.pods(sandbox).into_iter().filter(|pod| !pod.is_assigned()).collect()
    }

    /// Returns the label whose value differs between the revisions of the workload.
    pub(crate) fn revision_label(&self) -> &'static str {
        let labels = [ARGO_ROLLOUT_HASH, "controller-revision-hash"];
        labels
            .into_iter()
            .find(|it| self.pod.metadata.labels.contains_key(*it))
            .unwrap_or("pod-template-hash")
    }

    /// Returns the tool that deploys the workload, if its labels or annotations show one.
    pub fn manager(&self) -> Option<Manager> {
        let cron_job = if let Access::CronJob(it) = self.access { it } else { None };
        let workloads = cron_job.into_iter().chain(self.workload).map(|it| &it.workload.metadata);
        workloads.chain([&self.pod.metadata]).find_map(manager_of)
    }
}

/// Whether the workload is of a built-in kind or an Argo Rollout. Another custom resource with a pod template may
/// use it in any way.
fn has_known_schema(workload: &Workload) -> bool {
    workload.custom.as_ref().is_none_or(|custom| {
        matches!(
            (custom.api_version.split('/').next(), custom.kind.as_str()),
            (Some("v1"), "ReplicationController") | (Some("argoproj.io"), "Rollout")
        )
    })
}

fn is_cron_job(owner: &OwnerReference) -> bool {
    WorkloadKind::of_owner(owner) == WorkloadKind::CronJob
}

/// Returns the name of the Argo Rollout that created a ReplicaSet, whose owner reference the input lacks.
fn argo_rollout_of<'a>(set: &'a Workload, pod: &Pod) -> Option<&'a str> {
    if set.kind() != WorkloadKind::ReplicaSet {
        return None;
    }
    let hash = pod.metadata.labels.get(ARGO_ROLLOUT_HASH)?;
    set.metadata.name.strip_suffix(&**hash)?.strip_suffix('-')
}

fn manager_of(metadata: &ObjectMeta) -> Option<Manager> {
    let get = |key: &str| metadata.labels.get(key).or_else(|| metadata.annotations.get(key));
    let has = |keys: &[&str]| keys.iter().any(|key| get(key).is_some());
    let managed_by: Option<&Str> = get("app.kubernetes.io/managed-by");

    // Argo CD and Flux also render Helm charts, so they come first.
    if has(&["argocd.argoproj.io/instance", "argocd.argoproj.io/tracking-id"]) {
        Some(Manager::ArgoCd)
    } else if has(&["kustomize.toolkit.fluxcd.io/name", "helm.toolkit.fluxcd.io/name"]) {
        Some(Manager::Flux)
    } else if has(&["meta.helm.sh/release-name", "helm.sh/chart"])
        || managed_by.is_some_and(|it| **it == *"Helm")
    {
        Some(Manager::Helm)
    } else if get("addonmanager.kubernetes.io/mode").is_some_and(|mode| **mode == *"Reconcile") {
        Some(Manager::Other("the add-on manager".into()))
    } else {
        managed_by.cloned().map(Manager::Other)
    }
}
