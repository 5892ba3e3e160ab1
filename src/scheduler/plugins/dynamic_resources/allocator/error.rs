//! The errors of the allocator. The messages match kube-scheduler.

use super::capacity::CapacityError;
use crate::plugins::helper::devices::{DeviceId, InvalidNodeSelector, PoolId};
use schedscope_api::objects::ResourceClaim;
use schedscope_api::{NamespacedName, Str};
use schedscope_cel::{CompileError, EvalError};

/// Maximum number of devices per claim (`AllocationResultsMaxSize`).
pub const MAX_DEVICES: usize = 32;

/// An allocation error. A lack of suitable devices is not an error.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AllocateError {
    #[error("timed out trying to allocate devices")]
    TimedOut,
    /// Unlike the other errors, this one only rejects the node (`ErrFailedAllocationOnNode`).
    #[error("invalid resource pools were encountered")]
    InvalidPools,
    #[error("pool {pool} is invalid: {reason}")]
    InvalidPool { pool: Str, reason: String },
    #[error(transparent)]
    SliceSelection(#[from] SliceSelectionError),
    #[error(transparent)]
    DeviceSelection(#[from] InvalidNodeSelector),
    #[error("claim {claim}: number of requested devices {total} exceeds the claim limit of {}", MAX_DEVICES)]
    TooManyDevices { claim: NamespacedName, total: usize },
    /// Every alternative needs too many devices, although the claim passed the check of the limit.
    #[error("allocation max size exceeded")]
    MaxSizeExceeded,
    #[error(
        "claim {claim}, request {request}: adding {added} devices exceeds the claim limit of {}, with {previous} \
         already accounted for",
        MAX_DEVICES
    )]
    RequestExceedsLimit { claim: NamespacedName, request: Str, added: usize, previous: usize },
    #[error("claim {claim}, constraint #{index}: empty constraint (unsupported constraint type?)")]
    EmptyConstraint { claim: NamespacedName, index: usize },
    #[error(
        "claim {claim}, request {request}, selector #{index}: CEL expression empty (unsupported selector type?)"
    )]
    EmptySelector { claim: NamespacedName, request: Str, index: usize },
    /// `kind` is `request` or `subrequest`.
    #[error(
        "claim {claim}, {kind} {name}: has capacity requests, but the DRAConsumableCapacity feature is disabled"
    )]
    CapacityDisabled { claim: NamespacedName, kind: &'static str, name: Str },
    #[error("claim {claim}, request {request}: {source}")]
    Request { claim: NamespacedName, request: Str, source: RequestError },
    /// `kind` is `class` or `claim`.
    #[error("{kind} {owner}: selector #{index}: CEL {} error: {source}", .source.phase())]
    Selector { kind: &'static str, owner: NamespacedName, index: usize, source: CelError },
    /// The detailed form of a runtime error in [`Self::Selector`].
    #[error("{kind} {owner}: selector #{index} on device {device}: CEL runtime error: {source}{}", advice(.source))]
    SelectorOnDevice {
        kind: &'static str,
        owner: NamespacedName,
        index: usize,
        device: Box<DeviceId>,
        source: EvalError,
    },
    #[error(
        "create NodeSelector for claim {claim}: unsupported ResourceSlice.NodeSelector with {n_terms} terms"
    )]
    SeveralTerms { claim: Str, n_terms: usize },
}

impl AllocateError {
    /// Whether a request for all devices has met an incomplete or invalid pool.
    pub const fn is_unusable_pool(&self) -> bool {
        matches!(
            self,
            Self::Request { source: RequestError::IncompletePool(_) | RequestError::InvalidPool(_), .. }
        )
    }
}

/// Returns the text that follows the message of a selector's runtime error.
fn advice(error: &EvalError) -> &'static str {
    if !error.to_string().contains("no such key:") {
        return "";
    }
    ". consider using CEL optional chaining (.? followed by orValue()) or guarding the check with has() for \
     optional fields"
}

/// The reason why a request or subrequest cannot be allocated.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RequestError {
    #[error("unknown request type")]
    UnknownType,
    #[error("has subrequests, but the DRAPrioritizedList feature is disabled")]
    PrioritizedListDisabled,
    #[error("admin access is requested, but the feature is disabled")]
    AdminAccessDisabled,
    #[error("missing device class name (unsupported request type?)")]
    NoClassName,
    #[error("could not retrieve device class {0}: deviceclass.resource.k8s.io \"{0}\" not found")]
    ClassNotFound(Str),
    #[error("unsupported count mode {0}")]
    UnsupportedMode(Str),
    #[error("asks for all devices, but resource pool {0} is currently being updated")]
    IncompletePool(PoolId),
    #[error("asks for all devices, but resource pool {0} is currently invalid")]
    InvalidPool(PoolId),
    #[error("cannot add device {0} because a claim constraint would not be satisfied")]
    ConstraintViolated(DeviceId),
    #[error("checking capacity for device {device}: {source}")]
    Capacity { device: String, source: Box<CapacityError> },
}

impl RequestError {
    /// Attributes the error to the named request or subrequest of a claim.
    pub fn at(self, claim: &ResourceClaim, request: &Str) -> AllocateError {
        AllocateError::Request { claim: claim.metadata.key(), request: request.clone(), source: self }
    }
}

/// The node selector of a ResourceSlice, or of one of its devices, cannot be parsed.
// DIVERGES: kube-scheduler prints the whole device, with memory addresses, if its node selector is invalid; here
// the message has the device's name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "gather pool information: failed to perform node selection for {}slice {slice}: {source}",
    .device.as_ref().map(|device| format!("device {device} in ")).unwrap_or_default()
)]
pub struct SliceSelectionError {
    pub(super) slice: Str,
    pub(super) device: Option<Str>,
    pub(super) source: InvalidNodeSelector,
}

/// The failure of a CEL device selector.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CelError {
    /// The expression does not compile.
    #[error(transparent)]
    Compile(CompileError),
    /// The evaluation for a device failed.
    #[error(transparent)]
    Runtime(EvalError),
}

impl CelError {
    const fn phase(&self) -> &'static str {
        match self {
            Self::Compile(_) => "compile",
            Self::Runtime(_) => "runtime",
        }
    }
}
