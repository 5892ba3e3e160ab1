//! The inputs from which candidate fixes are derived.

use schedscope_api::ObjectStore;
use schedscope_api::objects::Pod;
use schedscope_scheduler::trace::CycleTrace;

/// A pod and its evaluation against the cluster.
pub(super) struct Context<'a> {
    /// The cycle's trace, including the plugins' cycle state.
    pub trace: &'a CycleTrace,
    pub pod: &'a Pod,
    /// All objects before the simulation.
    pub start: &'a ObjectStore,
    /// All objects at the time of the evaluation.
    pub objects: &'a ObjectStore,
}
