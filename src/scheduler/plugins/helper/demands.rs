//! Reads and lists amounts by the name of their resource.

use crate::framework::resource::names as resources;
use crate::framework::{PodInfo, Resource};

use crate::framework::wording::amount::short;

/// Returns the amount of a named resource, in its base unit.
pub fn amount_of(amounts: &Resource, resource: &str) -> i64 {
    match resource {
        resources::CPU => amounts.milli_cpu,
        resources::MEMORY => amounts.memory,
        resources::EPHEMERAL_STORAGE => amounts.ephemeral_storage,
        _ => amounts.scalar_resources.get(resource).copied().unwrap_or_default(),
    }
}

/// Returns a pod's positive requests in the order in which NodeResourcesFit checks them.
pub fn requested(requests: &Resource) -> impl Iterator<Item = (&str, i64)> {
    let standard = [resources::CPU, resources::MEMORY, resources::EPHEMERAL_STORAGE];
    let names = standard.into_iter().chain(requests.scalar_resources.keys().map(|name| &**name));
    names.map(|name| (name, amount_of(requests, name))).filter(|(_, amount)| *amount > 0)
}

/// Lists a pod's requests by resource: `cpu 0.5`.
pub fn requests(pod: &PodInfo) -> Vec<String> {
    requested(&pod.resources.requests)
        .map(|(name, amount)| format!("{name} {}", short(name, amount)))
        .collect()
}
