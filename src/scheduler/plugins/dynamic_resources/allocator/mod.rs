//! The DRA allocator: finds devices for claims on one node (KEP-4381 and its extensions).
//!
//! Results and error messages match `k8s.io/dynamic-resource-allocation/structured`. kube-scheduler selects one
//! of several implementations by feature gate; [`Features::is_incubating`] covers the differences between them.
//!
//! An allocation has four phases: `pools` and `candidates` list the node's devices, `plan` validates the claims,
//! `search` finds the first solution, and `result` converts it. The search is exhaustive. kube-scheduler limits it by
//! time; the core has no clock, so the limit here is a number of steps ([`STEPS_PER_SECOND`]).

mod candidates;
pub mod capacity;
mod constraints;
mod counters;
mod error;
mod features;
mod picks;
mod plan;
mod pools;
pub mod request;
mod result;
mod search;

use std::fmt;
use std::sync::Arc;

pub use candidates::{CandidateDevice, has_untolerated_taint};
pub use error::{AllocateError, CelError, RequestError, SliceSelectionError};
pub use features::Features;
pub use pools::Pool;

use crate::config::Behavior;
use crate::plugins::helper::devices::{AllocatedState, DeviceClasses, DeviceSlices};
use plan::{ClaimPlan, Context};
use schedscope_api::Duration;
use schedscope_api::objects::{AllocationResult, Node, ResourceClaim};
use schedscope_cel::SelectorCache;

/// The number of search steps (devices examined) that corresponds to one second of upstream's timeout.
pub const STEPS_PER_SECOND: u64 = 100_000;
/// The step limit of a search without a timeout.
const MAX_STEPS: u64 = 200 * STEPS_PER_SECOND;

/// Finds devices for claims. Results depend only on the allocator's fields and the arguments.
#[derive(Clone)]
pub struct Allocator {
    pub features: Features,
    /// The devices and capacity that are already allocated.
    pub allocated: AllocatedState,
    pub slices: Arc<DeviceSlices>,
    pub classes: Arc<DeviceClasses>,
    pub selectors: SelectorCache,
    /// Maximum number of steps per search.
    pub max_steps: u64,
}

impl fmt::Debug for Allocator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Allocator")
            .field("features", &self.features)
            .field("max_steps", &self.max_steps)
            .finish_non_exhaustive()
    }
}

/// Converts a timeout to a step limit. A zero timeout means no timeout and yields `MAX_STEPS`.
pub(crate) fn steps_within(timeout: Duration) -> u64 {
    if timeout.is_zero() {
        return MAX_STEPS;
    }
    let millis = u64::try_from(timeout.as_millis()).unwrap_or(u64::MAX);
    (millis.saturating_mul(STEPS_PER_SECOND) / 1000).clamp(1, MAX_STEPS)
}

impl Allocator {
    /// Allocates the claims on a node. Returns the results in claim order, or `None` if the claims cannot be
    /// satisfied there.
    pub fn allocate(
        &self,
        node: &Node,
        claims: &[Arc<ResourceClaim>],
    ) -> Result<Option<Vec<AllocationResult>>, AllocateError> {
        let pools = self.pools(node)?;
        let candidates = CandidateDevice::list(&pools, &self.allocated);
        let cx = Context { allocator: self, node, pools: &pools, candidates: &candidates };

        let plans = claims.iter().map(|claim| ClaimPlan::new(cx, claim)).collect::<Result<Vec<_>, _>>()?;
        if let Some(solution) = search::solve(cx, &plans)? {
            return result::build(cx, &plans, &solution).map(Some);
        }

        if self.features.has(Behavior::UnusablePoolsSkipped)
            && pools.iter().any(|pool| pool.invalid.is_some())
        {
            return Err(AllocateError::InvalidPools);
        }
        Ok(None)
    }

    /// Returns the pools that have devices for a node.
    ///
    /// # Errors
    /// Returns an error if the node selector of a slice cannot be parsed.
    pub fn pools(&self, node: &Node) -> Result<Vec<Pool<'_>>, SliceSelectionError> {
        pools::gather_pools(&self.slices, node, self.features)
    }
}

#[cfg(test)]
mod tests;
