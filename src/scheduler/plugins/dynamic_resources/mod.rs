//! DynamicResources: schedules a pod on a node where its ResourceClaims can be allocated (KEP-4381).
//!
//! Follows `plugins/dynamicresources`. The allocator is in `allocator`, and the cluster state that it uses
//! in [`crate::plugins::helper::devices`]. Claims of pod groups (DRAWorkloadResourceClaims, off by default) are
//! not implemented.

mod about;
mod allocator;
mod binding;
mod binding_conditions;
mod deallocation;
pub mod evidence;
mod extended_resources;
mod filtering;
mod hints;
mod node_allocatable;
mod pod_claims;
mod reservation;
mod saving;
mod scoring;
mod state;
#[cfg(test)]
mod tests;
mod verdicts;

use std::sync::Arc;

use super::names;
use crate::config::plugin_args::DynamicResourcesArgs;
use crate::config::{Behavior, FeatureGates, Gate};
use crate::framework::{
    ClusterEventWithHint, EnqueueExtensions, ExplainPlugin, FilterPlugin, Handle, Plugin, PluginStates,
    PostFilterPlugin, PreBindPlugin, PreEnqueuePlugin, PreFilterPlugin, ReservePlugin, SavePlugin,
    ScorePlugin, SignFragment, SignPlugin, Status,
};
use crate::plugins::helper::devices::{DeviceState, selector_cache};
pub use node_allocatable::node_allocatable_claim_statuses;
pub(crate) use reservation::reserved_devices;
use schedscope_api::Duration;
use schedscope_api::objects::Pod;
use schedscope_cel::SelectorCache;
pub use scoring::{AlternativePoints, explain_points};

use allocator::{Features, steps_within};
use verdicts::VerdictCache;

/// The finalizer that prevents a claim from being deleted while it is in use.
const FINALIZER: &str = "resource.kubernetes.io/delete-protection";

/// Allocates devices to the ResourceClaims of a pod.
#[derive(Clone, Debug)]
pub struct DynamicResources {
    gates: FeatureGates,
    features: Features,
    /// Whether DRANodeAllocatableResources is enabled: devices may count against the node's allocatable
    /// resources.
    node_allocatable: bool,
    /// Whether PodLevelResources is enabled.
    pod_level: bool,
    /// Maximum number of allocator steps per node.
    max_steps: u64,
    binding_timeout: Duration,
    selectors: SelectorCache,
    verdicts: VerdictCache,
}

impl DynamicResources {
    /// Creates the plugin with the given arguments.
    pub fn new(args: DynamicResourcesArgs, gates: &FeatureGates) -> Self {
        let has_timeout = gates.is_enabled(Gate::DRASchedulerFilterTimeout);
        Self {
            gates: *gates,
            features: Features::new(gates),
            node_allocatable: gates.is_enabled(Gate::DRANodeAllocatableResources),
            pod_level: gates.is_enabled(Gate::PodLevelResources),
            max_steps: steps_within(if has_timeout { args.filter_timeout } else { Duration::ZERO }),
            binding_timeout: args.binding_timeout,
            selectors: selector_cache(gates),
            verdicts: VerdictCache::default(),
        }
    }

    /// Whether the plugin does anything. A profile can list it although its feature gate is disabled.
    fn is_enabled(&self) -> bool {
        self.gates.is_enabled(Gate::DynamicResourceAllocation)
    }
}

impl Plugin for DynamicResources {
    fn name(&self) -> &'static str {
        names::DYNAMIC_RESOURCES
    }
    fn add_states(&self, states: &mut PluginStates) {
        states.add(DeviceState::new(&self.gates));
    }
    fn as_score(&self) -> Option<&dyn ScorePlugin> {
        self.gates.has(Behavior::DynamicResourcesScore).then_some(self)
    }
    implements! {
        as_pre_enqueue: PreEnqueuePlugin,
        as_pre_filter: PreFilterPlugin,
        as_filter: FilterPlugin,
        as_post_filter: PostFilterPlugin,
        as_reserve: ReservePlugin,
        as_pre_bind: PreBindPlugin,
        as_enqueue_extensions: EnqueueExtensions,
        as_sign: SignPlugin,
        as_save: SavePlugin,
        as_explain: ExplainPlugin,
    }
}

impl PreEnqueuePlugin for DynamicResources {
    fn pre_enqueue(&self, handle: &Handle<'_>, pod: &Arc<Pod>) -> Status {
        match pod_claims::claims_of(handle, pod) {
            Err(error) if self.is_enabled() => pod_claims::claim_not_ready(error),
            _ => Status::SUCCESS,
        }
    }
}

impl EnqueueExtensions for DynamicResources {
    fn events_to_register(&self) -> Vec<ClusterEventWithHint> {
        if self.is_enabled() { hints::events(&self.gates) } else { Vec::new() }
    }
}

impl SignPlugin for DynamicResources {
    fn sign_pod(&self, pod: &Pod) -> Result<Vec<SignFragment>, Status> {
        if pod.spec.resource_claims.is_empty() {
            return Ok(Vec::new());
        }
        Err(Status::unschedulable("pods with dra resource claims are not signable"))
    }
}
