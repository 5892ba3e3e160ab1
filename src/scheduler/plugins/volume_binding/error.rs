//! The errors of VolumeBinding. The messages match kube-scheduler.

use crate::framework::{Reason, ReasonCode};
use crate::plugins::helper::csi_translation::TranslationError;
use crate::plugins::helper::ephemeral::NotOwner;
use schedscope_api::field::FieldErrors;
use schedscope_api::selector::SelectorError;
use schedscope_api::{Kind, NamespacedName, Str};

/// The reason why a pod cannot use one of its claims on any node.
#[derive(Debug, thiserror::Error)]
pub enum UnusableClaim {
    #[error("waiting for ephemeral volume controller to create the persistentvolumeclaim {0:?}")]
    NotCreated(Str),
    #[error("persistentvolumeclaim {0:?} not found")]
    NotFound(Str),
    #[error("persistentvolumeclaim {claim:?} bound to non-existent persistentvolume {volume:?}")]
    Lost { claim: Str, volume: Str },
    #[error("persistentvolumeclaim {0:?} is being deleted")]
    Deleting(Str),
    #[error(transparent)]
    NotOwner(#[from] NotOwner),
}

impl UnusableClaim {
    pub(super) fn reason(&self) -> Reason {
        match self {
            Self::NotFound(_) => Reason::new(ReasonCode::VolumeClaimMissing, self.to_string()),
            _ => Reason::from(self.to_string()),
        }
    }
}

/// The label selector of a PersistentVolumeClaim cannot be parsed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("error creating internal label selector for claim: {claim}: {source}")]
pub struct InvalidClaimSelector {
    pub(super) claim: NamespacedName,
    pub(super) source: SelectorError,
}

/// The reason why no volume can be matched to a claim.
#[derive(Clone, Debug, thiserror::Error)]
pub enum UnmatchableClaim {
    #[error(transparent)]
    Selector(#[from] InvalidClaimSelector),
    #[error(
        "unsupported volumeAttributesClassName is set on claim {0} when the feature-gate VolumeAttributesClass is disabled"
    )]
    AttributesClass(NamespacedName),
}

/// The reason why a node does not satisfy the node affinity of a volume.
#[derive(Debug, thiserror::Error)]
pub enum AffinityMismatch {
    #[error("no matching NodeSelectorTerms")]
    NoMatchingTerms,
    #[error(transparent)]
    Invalid(#[from] FieldErrors),
}

/// An error planning or assuming the volumes of a pod.
#[derive(Debug, thiserror::Error)]
pub enum VolumeError {
    #[error("VolumeBinding: no state was added for the plugin")]
    NoState,
    #[error("VolumeBindingMode not set for StorageClass {0:?}")]
    NoBindingMode(Str),
    #[error("failed to find storage class {0:?}")]
    ClassDeleted(Str),
    #[error(transparent)]
    Unmatchable(#[from] UnmatchableClaim),
    #[error("could not translate pv: {0}")]
    Translation(TranslationError),
    #[error("{} {:?} not found", .kind.resource(), .key.to_string())]
    NotFound { kind: Kind, key: NamespacedName },
    #[error("could not find v1.{kind} {:?}", .key.to_string())]
    NotCached { kind: Kind, key: NamespacedName },
    #[error("{:?} is out of sync (stored: {stored}, assume: {assumed})", .key.to_string())]
    OutOfSync { key: NamespacedName, stored: String, assumed: String },
}

/// The reason why the bindings that PreBind wrote will not complete.
#[derive(Debug, thiserror::Error)]
pub enum BindError {
    #[error("context deadline exceeded")]
    TimedOut,
    #[error("failed to get node {0:?}: node {0:?} not found")]
    NodeNotFound(Str),
    #[error("pod does not exist any more: pod {0:?} not found")]
    PodNotFound(Str),
    #[error("failed to check binding: {0}")]
    CheckBinding(VolumeError),
    #[error("failed to check provisioning pvc: {0}")]
    CheckProvisioning(VolumeError),
    #[error("failed to translate pv to csi: {0}")]
    Translation(VolumeError),
    #[error("pv {volume:?} node affinity doesn't match node {node:?}: {source}")]
    NodeAffinity { volume: Str, node: Str, source: AffinityMismatch },
    #[error("ClaimRef got reset for pv {0:?}")]
    ClaimRefReset(Str),
    #[error("selectedNode annotation reset for PVC {0:?}")]
    SelectedNodeReset(Str),
    #[error("provisioning failed for PVC {0:?}")]
    ProvisioningFailed(Str),
    #[error(transparent)]
    Other(VolumeError),
}
