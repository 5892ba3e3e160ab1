//! Compares a pod's requests with a node's free capacity, as NodeResourcesFit does.

use crate::framework::resource::names as resources;
use crate::framework::{NodeInfo, PodInfo, Reason, Resource, Status};

use super::amount::{Scale, comparable, short};
use super::text::counted;

/// A pod's request for one resource, with the node's usage and allocatable amount.
#[derive(Clone, Debug)]
pub struct Demand {
    /// The name of the resource.
    pub resource: String,
    /// The pod's request.
    pub requested: i64,
    /// The sum of the requests of the node's pods.
    pub used: i64,
    /// The node's allocatable amount.
    pub allocatable: i64,
    /// Number of pods on the node that request the resource.
    n_pods: usize,
}

impl Demand {
    /// Returns the amount that is not requested, which is negative on an overcommitted node.
    pub const fn free(&self) -> i64 {
        self.allocatable.saturating_sub(self.used)
    }

    /// Returns the request minus the free amount.
    pub const fn shortfall(&self) -> i64 {
        self.requested.saturating_sub(self.free())
    }

    /// Whether the request is within the free amount.
    pub const fn fits(&self) -> bool {
        self.requested <= self.free()
    }

    /// Whether NodeResourcesFit returned `rejection` because of this demand. It does not compare ignored resources,
    /// or those that DRA provides.
    pub(crate) fn causes(&self, rejection: &Status) -> bool {
        !self.fits() && rejection.reasons().contains(&Reason::insufficient(&self.resource))
    }

    /// Formats a shortage: `cpu 1.5 requested, 1.2 free of 4 (2.8 requested by 9 pods)`.
    pub fn shortage(&self) -> String {
        if self.resource == resources::PODS {
            let (pods, verb) = (counted(self.n_pods, "pod"), if self.n_pods == 1 { "is" } else { "are" });
            return format!("{pods} {verb} here, and the node allows {}", self.allocatable);
        }
        let [requested, free, allocatable, used] =
            comparable(&self.resource, &[self.requested, self.free().max(0), self.allocatable, self.used]);
        let resource = &self.resource;
        if self.allocatable == 0 {
            return format!("{resource} {requested} requested, and the node has none");
        }
        let free = if self.free() <= 0 { "none" } else { &free };
        let by = if self.n_pods == 0 {
            String::from("nothing requested")
        } else {
            format!("{used} requested by {}", counted(self.n_pods, "pod"))
        };
        format!("{resource} {requested} requested, {free} free of {allocatable} ({by})")
    }

    /// Formats the headroom: `cpu 0.5 of 1.2 free`.
    pub(crate) fn headroom(&self) -> String {
        let [requested, free] = comparable(&self.resource, &[self.requested, self.free()]);
        if self.resource == resources::PODS {
            let slots = if self.free() == 1 { "slot" } else { "slots" };
            return format!("{} pod {slots} of {} left", self.free(), self.allocatable);
        }
        format!("{} {requested} of {free} free", self.resource)
    }

    /// Formats the calculation: `cpu: 1.5 > 4 - 2.8 = 1.2, short by 0.3`.
    pub(crate) fn equation(&self) -> String {
        let amounts = [self.requested, self.allocatable, self.used, self.free(), self.shortfall().max(0)];
        let scale =
            Scale::such_that(&self.resource, &amounts, |[requested, allocatable, used, free, short]| {
                allocatable - used == free && (requested - free).max(0) == short
            });
        let [requested, allocatable, used, free, short] = amounts.map(|amount| scale.show(amount));
        let (relation, end) =
            if self.fits() { ("<=", String::new()) } else { (">", format!(", short by {short}")) };
        format!("{}: {requested} {relation} {allocatable} - {used} = {free}{end}", self.resource)
    }
}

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
fn requested(requests: &Resource) -> impl Iterator<Item = (&str, i64)> {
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

/// Returns the demands of a pod's requests on a node, starting with the pod count.
pub fn demands(requests: &Resource, node: &NodeInfo) -> Vec<Demand> {
    let pod_count = Demand {
        resource: String::from(resources::PODS),
        requested: 1,
        used: i64::try_from(node.pods().len()).unwrap_or(i64::MAX),
        allocatable: node.allocatable().allowed_pod_number,
        n_pods: node.pods().len(),
    };
    let others = requested(requests).map(|(name, requested)| Demand {
        resource: name.to_owned(),
        requested,
        used: amount_of(node.requested(), name),
        allocatable: amount_of(node.allocatable(), name),
        n_pods: node.pods().iter().filter(|pod| amount_of(&pod.resources.requests, name) > 0).count(),
    });
    std::iter::once(pod_count).chain(others).collect()
}

/// Returns the demands that the node cannot satisfy, among those for which NodeResourcesFit returned `rejection`.
pub fn shortages(pod: &PodInfo, node: &NodeInfo, rejection: &Status) -> Vec<Demand> {
    demands(&pod.resources.requests, node).into_iter().filter(|demand| demand.causes(rejection)).collect()
}
