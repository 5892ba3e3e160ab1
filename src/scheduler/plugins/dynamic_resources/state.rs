//! The plugin's state during one scheduling cycle.
//!
//! Filter cannot modify the cycle state, so it stores its result for each node in [`NodeAllocations`], which all clones of
//! the state share. That is safe because a result depends only on the state and the snapshot of the cycle.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::allocator::Allocator;
use super::binding::Binding;
use crate::framework::{CycleState, Status};
use crate::plugins::helper::devices::ExtendedResources;
use schedscope_api::node_selector::ParsedNodeSelector;
use schedscope_api::objects::{
    AllocationResult, ContainerExtendedResourceRequest, Node, NodeAllocatableResourceClaimStatus,
    ResourceClaim,
};
use schedscope_api::{Str, Uid};

/// The data that PreFilter writes to the cycle state.
#[derive(Clone, Debug, Default)]
pub(super) struct StateData {
    /// The claims that the pod refers to, followed by the claim for its extended resources, if any.
    pub claims: Vec<PodClaim>,
    /// The pod's requests of scalar resources. Empty without a claim for extended resources.
    pub scalar_resources: BTreeMap<Str, i64>,
    /// The DeviceClasses that back extended resources.
    pub extended_resources: Arc<ExtendedResources>,
    /// `None` if all claims are allocated.
    pub allocator: Option<Arc<Allocator>>,
    pub nodes: Arc<NodeAllocations>,
    /// The progress of PreBind.
    pub binding: Binding,
}

/// One claim of the pod.
#[derive(Clone, Debug)]
pub(super) struct PodClaim {
    /// The latest known version of the object.
    pub claim: Arc<ResourceClaim>,
    /// The UID at PreFilter, under which an allocation is in flight. Creating the claim changes the object's UID.
    pub in_flight_uid: Uid,
    /// Whether the claim stands for the pod's extended resources (KEP-5004).
    pub is_extended: bool,
    /// The state at PreFilter.
    pub state: ClaimState,
    /// The allocation that Reserve chose and PreBind writes.
    pub reserved: Option<AllocationResult>,
}

/// The allocation state of a claim.
#[derive(Clone, Debug)]
pub(super) enum ClaimState {
    /// Allocated, and available on the nodes that match the selector, or on all nodes if it is `None`.
    Allocated(Option<ParsedNodeSelector>),
    /// Another member of the pod group has reserved this allocation for the claim in the same cycle.
    Shared(AllocationResult),
    /// Not allocated yet.
    Pending,
}

impl PodClaim {
    /// Whether the claim was allocated at PreFilter.
    pub(super) const fn is_allocated(&self) -> bool {
        matches!(self.state, ClaimState::Allocated(_))
    }
}

impl StateData {
    /// Returns the claims that the pod refers to.
    pub(super) fn named_claims(&self) -> impl Iterator<Item = &Arc<ResourceClaim>> {
        self.claims.iter().filter(|entry| !entry.is_extended).map(|entry| &entry.claim)
    }

    /// Whether a claim has a `firstAvailable` request, which is all that Score reads of an allocation.
    pub(super) fn has_alternatives(&self) -> bool {
        self.claims.iter().flat_map(|entry| &entry.claim.spec.devices.requests).any(|it| it.exactly.is_none())
    }

    /// Returns the claim for the pod's extended resources.
    pub(super) fn extended_claim(&self) -> Option<&PodClaim> {
        self.claims.last().filter(|entry| entry.is_extended)
    }
}

/// The allocations that the pod would receive on one node.
#[derive(Clone, Debug, Default)]
pub(super) struct NodeAllocation {
    /// The allocations of the pending claims, followed by those of the shared claims.
    ///
    /// kube-scheduler assigns them to the unallocated claims by position, so a shared claim that precedes a pending one
    /// swaps allocations with it. Score and Reserve do the same.
    pub results: Vec<AllocationResult>,
    /// The claim for extended resources, with its requests for this node.
    pub extended_claim: Option<Arc<ResourceClaim>>,
    /// Which container uses which request of `extended_claim`.
    pub mappings: Vec<ContainerExtendedResourceRequest>,
    /// The node-allocatable resources that the devices consume (KEP-5517).
    pub statuses: Vec<NodeAllocatableResourceClaimStatus>,
}

/// The Filter results.
#[derive(Debug, Default)]
pub(super) struct NodeAllocations(Mutex<Results>);

#[derive(Debug, Default)]
struct Results {
    by_node: BTreeMap<Str, Arc<NodeAllocation>>,
    deferred: Option<DeferredAllocations>,
}

/// Nodes that are known to have devices for the claims. Most cycles read the allocation of only the selected node.
#[derive(Debug)]
pub(super) struct DeferredAllocations {
    pub allocator: Arc<Allocator>,
    pub claims: Vec<Arc<ResourceClaim>>,
    pub nodes: Vec<Arc<Node>>,
}

impl NodeAllocations {
    fn lock(&self) -> MutexGuard<'_, Results> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn put(&self, node: &Str, allocation: NodeAllocation) {
        self.lock().by_node.insert(node.clone(), Arc::new(allocation));
    }

    /// Adds nodes whose allocations are computed when they are read. All calls of a cycle have the same claims.
    pub(super) fn defer(&self, more: DeferredAllocations) {
        let mut results = self.lock();
        match &mut results.deferred {
            Some(deferred) => deferred.nodes.extend(more.nodes),
            None => results.deferred = Some(more),
        }
    }

    pub(super) fn get(&self, node: &str) -> Option<Arc<NodeAllocation>> {
        let Results { by_node, deferred } = &mut *self.lock();
        if let Some(allocation) = by_node.get(node) {
            return Some(Arc::clone(allocation));
        }

        let DeferredAllocations { allocator, claims, nodes } = deferred.as_ref()?;
        let node = nodes.iter().find(|it| **it.name() == *node)?;
        let results = allocator.allocate(node, claims).ok().flatten()?;

        let allocation = Arc::new(NodeAllocation { results, ..NodeAllocation::default() });
        by_node.insert(node.name().clone(), Arc::clone(&allocation));
        Some(allocation)
    }
}

/// Returns the state written by PreFilter, or an error if it did not run (`fwk.ErrNotFound`).
pub(super) fn read(state: &CycleState) -> Result<&StateData, Status> {
    state.read::<StateData>().ok_or_else(not_found)
}

pub(super) fn read_mut(state: &mut CycleState) -> Result<&mut StateData, Status> {
    state.read_mut::<StateData>().ok_or_else(not_found)
}

fn not_found() -> Status {
    Status::error("not found")
}
