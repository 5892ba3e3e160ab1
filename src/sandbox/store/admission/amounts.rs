//! Arithmetic on lists of resource quantities.

use schedscope_api::Quantity;
use schedscope_api::objects::{Container, PodSpec, ResourceList, ResourceRequirements};

/// Scale to which resource quantities are rounded: thousandths.
const MILLI: i32 = -3;

/// Copies the quantities that `list` lacks from `defaults`.
pub(super) fn fill(list: &mut ResourceList, defaults: &ResourceList) {
    for (name, amount) in defaults {
        list.entry(name.clone()).or_insert(*amount);
    }
}

/// Returns the requests or limits of a pod without its overhead: the pod-level values, or else the aggregate of its
/// containers.
pub(super) fn pod_total(
    spec: &PodSpec,
    amounts: impl Fn(&ResourceRequirements) -> &ResourceList,
) -> ResourceList {
    let mut total = spec.resources.as_ref().map(&amounts).cloned().unwrap_or_default();
    fill(&mut total, &aggregate(&spec.containers, &spec.init_containers, amounts));
    total
}

pub(super) fn is_huge_pages(name: &str) -> bool {
    name.starts_with("hugepages-")
}

/// Whether a resource can be set in `spec.resources` of a pod.
pub(super) fn is_pod_level(name: &str) -> bool {
    matches!(name, "cpu" | "memory") || is_huge_pages(name)
}

/// Aggregates container resources (`AggregateContainerRequests`, KEP-753): the larger of the sum over
/// concurrently running containers and the peak of one init container plus the sidecars started before it.
pub(super) fn aggregate(
    containers: &[Container],
    init: &[Container],
    amounts: impl Fn(&ResourceRequirements) -> &ResourceList,
) -> ResourceList {
    let mut total = ResourceList::new();
    for container in containers {
        add(&mut total, amounts(&container.resources));
    }
    let mut sidecars = ResourceList::new();
    let mut init_peak = ResourceList::new();
    for container in init {
        let mut at_start = amounts(&container.resources).clone();
        if container.restart_policy.as_deref() == Some("Always") {
            add(&mut total, &at_start);
            add(&mut sidecars, &at_start);
            at_start = sidecars.clone();
        } else {
            add(&mut at_start, &sidecars);
        }
        max_with(&mut init_peak, at_start);
    }
    max_with(&mut total, init_peak);
    total
}

fn add(list: &mut ResourceList, more: &ResourceList) {
    for (name, amount) in more {
        list.entry(name.clone()).and_modify(|sum| *sum += *amount).or_insert(*amount);
    }
}

fn max_with(list: &mut ResourceList, other: ResourceList) {
    for (name, amount) in other {
        let current = list.entry(name).or_insert(amount);
        // On a tie, keep the existing quantity and its format.
        if amount > *current {
            *current = amount;
        }
    }
}

/// Whether [`round_up`] may change a list.
pub(super) fn needs_rounding(list: &ResourceList) -> bool {
    list.values().any(|amount| amount.is_finer_than(MILLI))
}

/// Rounds quantities up to the precision that the API stores.
pub(super) fn round_up(list: &mut ResourceList) {
    for amount in list.values_mut() {
        *amount = Quantity::round_up(*amount, MILLI);
    }
}
