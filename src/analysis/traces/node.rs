//! Summarizes a node: its scarcest resource and which pods it rejects.

use std::borrow::Cow;

use schedscope_scheduler::framework::NodeInfo;
use schedscope_scheduler::framework::resource::names as resources;
use schedscope_scheduler::view::View;

use crate::wording::amount::{comparable, percent, short};
use crate::wording::text::{counted, listed};

/// The requested and allocatable amounts of one resource on a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResourceUse {
    /// The resource.
    pub resource: Cow<'static, str>,
    /// The sum of the requests, in the resource's base unit (millicores, bytes or a count).
    pub requested: i64,
    /// The allocatable amount, in the same unit.
    pub allocatable: i64,
}

impl ResourceUse {
    const fn new((resource, requested, allocatable): (&'static str, i64, i64)) -> Self {
        Self { resource: Cow::Borrowed(resource), requested, allocatable }
    }

    /// Returns the free amount, which is negative if requests exceed the allocatable amount.
    pub const fn free(&self) -> i64 {
        self.allocatable.saturating_sub(self.requested)
    }

    /// Returns the requests as a percentage of the allocatable amount, or `None` if that is zero.
    pub fn percent(&self) -> Option<i64> {
        percent(self.requested, self.allocatable)
    }
}

/// Returns the usage of CPU, memory and pods, then ephemeral storage if requested, then extended resources by
/// name.
pub fn resource_uses(node: &NodeInfo) -> Vec<ResourceUse> {
    main_uses(node).into_iter().chain(other_uses(node)).collect()
}

/// Returns the usage of the resources that every node has: CPU, memory and pods.
pub fn main_uses(node: &NodeInfo) -> [ResourceUse; 3] {
    let used = node.requested();
    let allocatable = node.allocatable();
    let n_pods = i64::try_from(node.pods().len()).unwrap_or(i64::MAX);
    [
        (resources::CPU, used.milli_cpu, allocatable.milli_cpu),
        (resources::MEMORY, used.memory, allocatable.memory),
        (resources::PODS, n_pods, allocatable.allowed_pod_number),
    ]
    .map(ResourceUse::new)
}

/// Returns the usage of ephemeral storage, if requested, and of extended resources.
fn other_uses(node: &NodeInfo) -> impl Iterator<Item = ResourceUse> {
    let used = node.requested();
    let allocatable = node.allocatable();
    let storage = (resources::EPHEMERAL_STORAGE, used.ephemeral_storage, allocatable.ephemeral_storage);
    let storage = (used.ephemeral_storage > 0).then(|| ResourceUse::new(storage));
    let extended = allocatable.scalar_resources.iter().filter(|(_, amount)| **amount > 0);
    storage.into_iter().chain(extended.map(|(name, amount)| ResourceUse {
        resource: Cow::Owned(name.to_string()),
        requested: used.scalar_resources.get(name).copied().unwrap_or_default(),
        allocatable: *amount,
    }))
}

/// Returns the free CPU and memory that are unusable because another resource of the node is exhausted.
pub fn stranded(node: &NodeInfo) -> (i64, i64) {
    /// The usage in percent at which a resource counts as exhausted.
    const EXHAUSTED: i64 = 95;
    let uses = main_uses(node);
    let [cpu, memory, _] = uses.each_ref().map(|used| used.free().max(0));
    let [no_cpu, no_memory, no_pod_slots] = uses.map(|used| used.percent() >= Some(EXHAUSTED));
    (if no_memory || no_pod_slots { cpu } else { 0 }, if no_cpu || no_pod_slots { memory } else { 0 })
}

/// A summary of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeSummary {
    /// The scarcest resource.
    pub headline: String,
    /// What restricts scheduling on the node, one line each: cordon, taints, free capacity and host ports.
    pub restrictions: Vec<String>,
}

/// Summarizes a node, or returns `None` if it does not exist.
pub fn node_summary(view: &View, name: &str) -> Option<NodeSummary> {
    let index = view.nodes.binary_search_by(|node| node.name().as_ref().cmp(name)).ok()?;
    let info = view.nodes.get(index)?;
    Some(NodeSummary { headline: scarcest(info), restrictions: restrictions(info) })
}

fn scarcest(info: &NodeInfo) -> String {
    let uses = resource_uses(info);
    let Some(scarcest) = uses.iter().filter(|used| used.allocatable > 0).max_by_key(|used| {
        // Among equally scarce resources, report the first.
        (used.percent(), std::cmp::Reverse(uses.iter().position(|other| other == *used)))
    }) else {
        return String::from("The node has no allocatable resources.");
    };
    let [free, allocatable] = comparable(&scarcest.resource, &[scarcest.free(), scarcest.allocatable]);
    let taken = scarcest.percent().unwrap_or_default();
    if scarcest.free() <= 0 {
        return format!("{} is exhausted: all of {allocatable} is requested.", scarcest.resource);
    }
    format!("{} is the scarcest: {free} free of {allocatable}, {taken}% requested.", scarcest.resource)
}

fn restrictions(info: &NodeInfo) -> Vec<String> {
    let mut lines = Vec::new();
    if let Some(node) = info.node() {
        if node.spec.unschedulable {
            lines.push(String::from("Cordoned: rejects every pod that does not tolerate it."));
        }
        for taint in &node.spec.taints {
            lines.push(match taint.effect.as_str() {
                "PreferNoSchedule" => format!("Taint {taint}: avoided by pods without a toleration."),
                "NoExecute" => format!("Taint {taint}: rejects and evicts pods without a toleration."),
                _ => format!("Taint {taint}: rejects pods without a toleration."),
            });
        }
    }

    let uses = resource_uses(info);
    let free: Vec<String> = uses
        .iter()
        .filter(|used| used.resource != resources::PODS)
        .map(|used| format!("{} {}", used.resource, short(&used.resource, used.free().max(0))))
        .collect();
    let pod_slots = uses.iter().find(|used| used.resource == resources::PODS).map_or(0, ResourceUse::free);
    if pod_slots <= 0 {
        lines.push(String::from("Full: rejects every pod (too many pods)."));
    } else {
        let pod_slots = counted(usize::try_from(pod_slots).unwrap_or(usize::MAX), "more pod");
        lines.push(format!("Capacity for {pod_slots}, with total requests of up to {}.", listed(&free, 6)));
    }

    if !info.used_ports().is_empty() {
        let ports: Vec<String> =
            info.used_ports().iter().map(|port| format!("{}/{}", port.port, port.protocol)).collect();
        lines.push(format!("Host ports in use: {}.", listed(&ports, 6)));
    }
    lines
}
