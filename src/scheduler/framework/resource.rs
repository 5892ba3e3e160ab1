//! Amounts of the compute resources, as the scheduler counts them.
//!
//! Mirrors `framework.Resource` of `pkg/scheduler/framework/types.go`.

use std::collections::BTreeMap;

use schedscope_api::objects::ResourceList;
use schedscope_api::{Str, label};

/// Well-known resource names.
pub mod names {
    /// CPU, counted in millicores.
    pub const CPU: &str = "cpu";
    /// Memory, counted in bytes.
    pub const MEMORY: &str = "memory";
    /// Local ephemeral storage, counted in bytes.
    pub const EPHEMERAL_STORAGE: &str = "ephemeral-storage";
    /// The number of pods.
    pub const PODS: &str = "pods";
    /// The prefix of huge page resources.
    pub const HUGEPAGES_PREFIX: &str = "hugepages-";
}

/// CPU that BalancedAllocation and the scoring strategies assume for a container without a request, in
/// millicores (`schedutil.DefaultMilliCPURequest`).
pub const DEFAULT_MILLI_CPU_REQUEST: i64 = 100;
/// Memory assumed for a container without a request, in bytes (`schedutil.DefaultMemoryRequest`).
pub const DEFAULT_MEMORY_REQUEST: i64 = 200 * 1024 * 1024;

/// Amounts by resource.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct Resource {
    /// CPU in millicores.
    pub milli_cpu: i64,
    /// Memory in bytes.
    pub memory: i64,
    /// Ephemeral storage in bytes.
    pub ephemeral_storage: i64,
    /// Maximum number of pods on the node. 0 in a request.
    pub allowed_pod_number: i64,
    /// Extended resources, huge pages and attachable volumes by name, in whole units.
    pub scalar_resources: BTreeMap<Str, i64>,
}

impl Resource {
    /// Converts a resource list (`NewResource`).
    pub fn from_list(list: &ResourceList) -> Self {
        let mut resource = Self::default();
        for (name, quantity) in list {
            match name.as_ref() {
                names::CPU => resource.milli_cpu += quantity.milli_value(),
                names::MEMORY => resource.memory += quantity.value(),
                names::EPHEMERAL_STORAGE => resource.ephemeral_storage += quantity.value(),
                names::PODS => resource.allowed_pod_number += quantity.value(),
                _ if is_scalar_resource_name(name) => {
                    *resource.scalar_resources.entry(name.clone()).or_default() += quantity.value();
                }
                _ => {}
            }
        }
        resource
    }

    /// Subtracts `other`, resource by resource.
    pub(crate) fn subtract(&mut self, other: &Self) {
        self.milli_cpu = self.milli_cpu.saturating_sub(other.milli_cpu);
        self.memory = self.memory.saturating_sub(other.memory);
        self.ephemeral_storage = self.ephemeral_storage.saturating_sub(other.ephemeral_storage);
        for (name, amount) in &other.scalar_resources {
            let rest = self.scalar_resources.entry(name.clone()).or_default();
            *rest = rest.saturating_sub(*amount);
        }
    }

    /// Adds `other`, resource by resource.
    pub fn add(&mut self, other: &Self) {
        self.milli_cpu = self.milli_cpu.saturating_add(other.milli_cpu);
        self.memory = self.memory.saturating_add(other.memory);
        self.ephemeral_storage = self.ephemeral_storage.saturating_add(other.ephemeral_storage);
        for (name, amount) in &other.scalar_resources {
            let sum = self.scalar_resources.entry(name.clone()).or_default();
            *sum = sum.saturating_add(*amount);
        }
    }
}

/// Returns whether a resource is a scalar resource (`schedutil.IsScalarResourceName`): an extended resource,
/// huge pages, a prefixed native resource or attachable volumes.
pub fn is_scalar_resource_name(name: &str) -> bool {
    is_extended_resource_name(name)
        || name.starts_with(names::HUGEPAGES_PREFIX)
        || is_prefixed_native_resource(name)
        || name.starts_with("attachable-volumes-")
}

fn is_prefixed_native_resource(name: &str) -> bool {
    name.contains("kubernetes.io/")
}

fn is_native_resource(name: &str) -> bool {
    !name.contains('/') || is_prefixed_native_resource(name)
}

/// Returns whether a resource is an extended resource, named with a domain outside `kubernetes.io`
/// (`v1helper.IsExtendedResourceName`).
pub fn is_extended_resource_name(name: &str) -> bool {
    !is_native_resource(name)
        && !name.starts_with("requests.")
        && label::key_errors(&format!("requests.{name}")).is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn extended_resources_have_a_non_kubernetes_domain() {
        assert!(is_extended_resource_name("example.com/gpu"));
        assert!(!is_extended_resource_name("cpu"));
        assert!(!is_extended_resource_name("kubernetes.io/thing"));
        assert!(!is_extended_resource_name("requests.example.com/gpu"));
    }

    #[test]
    fn huge_pages_count_as_scalar() {
        assert!(is_scalar_resource_name("hugepages-2Mi"));
        assert!(!is_scalar_resource_name("memory"));
    }
}
