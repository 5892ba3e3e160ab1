//! A `kubectl patch` of a workload, a pod or a claim, or the commands that recreate the object with the patch.

use serde_json::Value;

use schedscope_api::NamespacedName;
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
