//! A `kubectl patch` of a workload, a pod or a claim, or the commands that recreate the object with the patch.

use serde_json::Value;

use schedscope_api::NamespacedName;
use schedscope_api::backup::{Backup, Dependents};
use schedscope_api::shell::ShellCommand;
use schedscope_api::workloads::WorkloadKind;

use crate::store::requests::patch::PatchKind;

/// A patch of one object. For a pod or a claim, the caller must change only fields that `mode` allows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Patch {
    /// The kind of the object.
    pub target: PatchTarget,
    /// The object's namespace and name.
    pub key: NamespacedName,
    /// The format of `document`.
    pub kind: PatchKind,
    /// The patch.
    pub document: Value,
    /// How the result is stored.
    pub mode: PatchMode,
}

impl Patch {
    /// Returns the commands that apply the patch. `kind` is the object's kind in manifests.
    pub fn command(&self, kind: &str) -> ShellCommand {
        let command =
            ShellCommand::kubectl("patch").object(kind, &self.key.name).namespace(&self.key.namespace);
        let command = match self.kind {
            PatchKind::Json => command.flag("--type", "json"),
            PatchKind::Merge => command.flag("--type", "merge"),
            PatchKind::Strategic => command,
        };
        let command = command.flag("-p", &self.document.to_string());

        let dependents = match self.mode {
            PatchMode::Update => return command,
            PatchMode::Recreate => Dependents::Deleted,
            PatchMode::RecreateOrphaning => Dependents::Orphaned,
        };
        let recreate = Backup::new(kind, &self.key).save_and_recreate(command, dependents);
        match self.target {
            PatchTarget::Pod | PatchTarget::Claim => require_pending(kind, &self.key).and_then(recreate),
            PatchTarget::Workload(_) => recreate,
        }
    }
}

/// Returns a command that fails unless a pod or a claim is Pending. No file preserves a running pod or a volume, which
/// the object may have by the time that the user runs a deletion.
pub fn require_pending(kind: &str, key: &NamespacedName) -> ShellCommand {
    let wait = ShellCommand::kubectl("wait").object(kind, &key.name).namespace(&key.namespace);
    wait.flag("--for", "jsonpath={.status.phase}=Pending").flag("--timeout", "0")
}

/// The kinds that a [`Patch`] applies to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PatchTarget {
    /// A workload. Its controller is started.
    Workload(WorkloadKind),
    /// A pod.
    Pod,
    /// A PersistentVolumeClaim.
    Claim,
}

impl PatchTarget {
    /// Returns the `kind` name used in manifests.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Workload(kind) => kind.as_str(),
            Self::Pod => "Pod",
            Self::Claim => "PersistentVolumeClaim",
        }
    }
}

/// How a patched object replaces the stored one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PatchMode {
    /// The object is updated.
    Update,
    /// The object and its dependents are deleted, and it is created again (`kubectl replace --force`).
    Recreate,
    /// As `Recreate`, but the new workload adopts the pods of the old one (`--cascade=orphan`).
    RecreateOrphaning,
}
