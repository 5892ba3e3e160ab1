//! One step of a fix: the command that the user runs, and its effect on a sandbox.

use serde_json::json;

use schedscope_api::backup::Backup;
use schedscope_api::objects::Taint;
use schedscope_api::shell::ShellCommand;
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Kind, NamespacedName, Str};
use schedscope_sandbox::edit::patch::{Patch, PatchMode, PatchTarget, require_pending};
use schedscope_sandbox::edit::{Edit, WorkloadSelector, command};
use schedscope_sandbox::store::requests::patch::PatchKind;

use super::pool_edit::PoolEdit;
use crate::causes::WorkloadName;

/// One step of a fix.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FixStep {
    /// Patches an object, or recreates it with a patch.
    Patch {
        /// The object's kind in manifests.
        kind: Str,
        /// The patch.
        patch: Patch,
        /// Whether the object is in the sandbox. A CronJob may be known only from its Job.
        is_simulated: bool,
    },
    /// Restarts a Deployment or a StatefulSet.
    Restart(WorkloadKind, NamespacedName),
    /// Changes the scheduler's configuration, with this effect. There is no command for it.
    Reconfigure(Edit),
    /// Resumes a paused Deployment.
    Resume(NamespacedName),
    /// Returns a Deployment to an earlier revision.
    Undo {
        /// The Deployment.
        deployment: NamespacedName,
        /// The number of the revision.
        revision: i64,
        /// The name of its ReplicaSet.
        replica_set: Str,
    },
    /// Deletes a Pending pod, because its controller of this kind does not replace it.
    DeletePod(NamespacedName, WorkloadKind),
    /// Deletes a Job that has only Pending pods.
    DeleteJob(NamespacedName),
    /// Deletes an unbound claim that a StatefulSet creates again.
    DeleteClaim(NamespacedName),
    /// Deletes a bound claim that a StatefulSet creates again, and retains its volume.
    ReleaseClaim {
        /// The claim.
        claim: NamespacedName,
        /// Its PersistentVolume.
        volume: Str,
        /// The pod, which must still be Pending.
        pod: NamespacedName,
    },
    /// Uncordons a node.
    Uncordon(Str),
    /// Adds a label to a node: the node, the key and the value.
    Label(Str, Str, Str),
    /// Removes a taint from a node.
    RemoveTaint(Str, Taint),
    /// Creates a PriorityClass with this name and value.
    CreatePriorityClass(Str, i32),
    /// Sets the replicas of a workload.
    Scale(WorkloadKind, NamespacedName, usize),
    /// Evicts a pod. Its namespace and name must be safe in a URL.
    Evict(NamespacedName),
    /// Adds nodes. There is no command for it.
    AddNodes {
        /// The node to copy.
        like: Str,
        /// The number of nodes.
        count: usize,
        /// The labels in which they differ from `like`.
        labels: Vec<(Str, Str)>,
    },
    /// Changes an autoscaled pool, which is not an object of a sandbox.
    EditPool(PoolEdit),
    /// Edits an object for which no patch can be given.
    EditManually {
        /// The object.
        object: WorkloadName,
        /// What its controller is assumed to do in response.
        simulated: Vec<Edit>,
    },
}

impl FixStep {
    /// Returns the step's command, or `None` if the user must do it in another way.
    pub fn command(&self) -> Option<ShellCommand> {
        Some(match self {
            Self::Patch { kind, patch, .. } => patch.command(kind),
            Self::Restart(..)
            | Self::Uncordon(_)
            | Self::Label(..)
            | Self::RemoveTaint(..)
            | Self::Scale(..)
            | Self::Evict(_) => {
                return command::of_edit(self.edits().first()?);
            }
            Self::Resume(key) => {
                let resume = ShellCommand::kubectl("rollout").arg("resume");
                resume.object("deployment", &key.name).namespace(&key.namespace)
            }
            Self::Undo { deployment, revision, .. } => ShellCommand::kubectl("rollout")
                .arg("undo")
                .object("deployment", &deployment.name)
                .namespace(&deployment.namespace)
                .flag("--to-revision", &revision.to_string()),
            Self::DeletePod(pod, _) => {
                ShellCommand::kubectl("delete").object("pod", &pod.name).namespace(&pod.namespace)
            }
            Self::DeleteJob(job) => Backup::new("Job", job).save_and_delete(),
            Self::DeleteClaim(claim) => {
                let kind = PatchTarget::Claim.as_str();
                require_pending(kind, claim).and_then(Backup::new(kind, claim).save_and_delete())
            }
            Self::ReleaseClaim { claim, volume, pod } => {
                let policy = json!({"spec": {"persistentVolumeReclaimPolicy": "Retain"}}).to_string();
                let retain =
                    ShellCommand::kubectl("patch").object("persistentvolume", volume).flag("-p", &policy);
                let delete = Backup::new(PatchTarget::Claim.as_str(), claim).save_and_delete();
                require_pending("pod", pod).and_then(retain).and_then(delete)
            }
            Self::CreatePriorityClass(name, value) => ShellCommand::kubectl("create")
                .object("priorityclass", name)
                .flag("--value", &value.to_string()),
            Self::EditPool(edit) => return edit.command(),
            Self::AddNodes { .. } | Self::Reconfigure(_) | Self::EditManually { .. } => return None,
        })
    }

    /// Returns whether the step deletes an object and creates it again.
    pub(super) fn recreates(&self) -> bool {
        matches!(self, Self::Patch { patch, .. } if patch.mode != PatchMode::Update)
    }

    /// Returns whether the step deletes an object other than a pod that a controller replaces.
    pub(super) fn is_destructive(&self) -> bool {
        self.recreates()
            || matches!(self, Self::DeleteJob(_) | Self::DeleteClaim(_) | Self::ReleaseClaim { .. })
    }

    /// Returns the step's effect on a sandbox.
    pub fn edits(&self) -> Vec<Edit> {
        vec![match self {
            Self::Patch { is_simulated: false, .. } | Self::EditPool(_) => return Vec::new(),
            Self::Patch { patch, .. } => Edit::Patch(Box::new(patch.clone())),
            Self::Undo { deployment, replica_set, .. } => {
                Edit::UndoRollout { deployment: deployment.clone(), replica_set: replica_set.clone() }
            }
            Self::Restart(kind, key) => {
                Edit::RestartWorkload(WorkloadSelector::Simulated(*kind, key.clone()))
            }
            Self::Reconfigure(edit) => edit.clone(),
            Self::Resume(key) => Edit::Patch(Box::new(Patch {
                target: PatchTarget::Workload(WorkloadKind::Deployment),
                key: key.clone(),
                kind: PatchKind::Strategic,
                document: json!({"spec": {"paused": null}}),
                mode: PatchMode::Update,
            })),
            Self::DeletePod(pod, _) => Edit::DeletePod(pod.clone()),
            Self::DeleteJob(key) => Edit::DeleteWorkload { kind: WorkloadKind::Job, key: key.clone() },
            Self::DeleteClaim(key) | Self::ReleaseClaim { claim: key, .. } => {
                Edit::Delete { kind: Kind::PersistentVolumeClaim, key: key.clone() }
            }
            Self::Uncordon(node) => Edit::Uncordon(node.clone()),
            Self::Label(node, key, value) => {
                Edit::Label { node: node.clone(), label: format!("{key}={value}") }
            }
            Self::RemoveTaint(node, taint) => Edit::Taint { node: node.clone(), taint: removal(taint) },
            Self::CreatePriorityClass(name, value) => {
                let class = json!({
                    "apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass",
                    "metadata": {"name": &**name}, "value": value,
                });
                Edit::Apply { source: format!("priorityclass/{name}"), text: class.to_string() }
            }
            Self::Scale(kind, key, replicas) => {
                Edit::Scale { workload: WorkloadSelector::Simulated(*kind, key.clone()), replicas: *replicas }
            }
            Self::Evict(pod) => Edit::Evict(pod.clone()),
            Self::AddNodes { like, count, labels } => {
                return vec![Edit::AddNode { like: like.clone(), labels: labels.clone() }; *count];
            }
            Self::EditManually { simulated, .. } => return simulated.clone(),
        }]
    }
}

/// Returns the argument of `kubectl taint` that removes a taint.
fn removal(taint: &Taint) -> String {
    format!("{}:{}-", taint.key, taint.effect.as_str())
}
